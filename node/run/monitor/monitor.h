/* monitor - Computes a node's liveness and readiness, and formats its Prometheus metrics.
 *
 * Metric names follow etcd's where there is an equivalent. The metrics contain no subjects or
 * principals. The functions are pure; endpoint.c supplies the clock and I/O. */
#ifndef MONITOR_MONITOR_H
#define MONITOR_MONITOR_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/limits.h"
#include "base/text/text.h"
#include "core/node.h"

enum {
    WATCH_DEAD_MS = 5000,   /* the loop is dead if it stalls for this long */
    WATCH_BEHIND_MS = 5000, /* how long a ready node may lag behind the leader */
    WATCH_SETTLE_MS = 2500, /* time for a starting node to learn the leader's size */
    WATCH_SYNC_BOUNDS = 14, /* histogram buckets, doubling from 1 ms */
};

/* The event loop's latest status snapshot. */
struct watch {
    struct node_status status;
    uint64_t looked_ms;      /* monotonic */
    uint64_t leader_changes; /* since the start */
    uint64_t led_term, led_since_ms;
    uint64_t goal;              /* records that the leader had signed; 0: not known */
    uint64_t caught_ms;         /* when we last reached `goal`; 0: not since startup */
    uint64_t published_wall_ms; /* when the newest checkpoint came */
};
void watch_look(struct watch *watch, const struct node_status *status, uint64_t now_ms,
                uint64_t wall_ms);

/* Check liveness (the loop responds) and readiness (the node also has a leader and is not
 * behind). Both write an explanation to `to`. */
bool watch_lives(const struct watch *watch, uint64_t now_ms, struct text *to);
bool watch_ready(const struct watch *watch, uint64_t now_ms, struct text *to);

enum watch_verdict { WATCH_ALLOW, WATCH_DENY, WATCH_VOID, WATCH_VERDICTS };
enum watch_queue {
    WATCH_LOOP,
    WATCH_WRITES,
    WATCH_APPLIES,
    WATCH_CHECKS,
    WATCH_ASKS,
    WATCH_READS,
    WATCH_QUEUES,
};

struct watch_figures {
    bool reachable[LIMIT_MEMBERS]; /* indexed like status.members */
    uint64_t syncs[WATCH_SYNC_BOUNDS + 1], syncs_us;
    uint64_t verdicts[WATCH_VERDICTS];
    uint64_t requests, queues[WATCH_QUEUES];
    uint64_t checkpoint_age_s, scrub_age_s;
    uint64_t free_size, memory_size; /* bytes */
    uint64_t certificate_end_s;      /* since 1970; 0: no certificate ends */
    uint64_t started_s;
};
/* Return the histogram bucket in `syncs` for a duration in microseconds. */
size_t watch_sync_place(uint64_t us);
void watch_metrics(const struct watch *watch, const struct watch_figures *figures,
                   struct text *to);

#endif
