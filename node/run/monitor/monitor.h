/* monitor - Computes a node's liveness and readiness, and formats its Prometheus metrics.
 *
 * Metric names follow etcd's where there is an equivalent. The metrics contain no subjects or
 * principals. The functions are pure; endpoint.c supplies the clock and I/O. */
#ifndef MONITOR_MONITOR_H
#define MONITOR_MONITOR_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <tally/eligibility.h>

#include "base/limits.h"
#include "base/text/text.h"
#include "core/node.h"
#include "crypto/x509/expiry.h"
#include "formats/event/ledger_config.h"
#include "formats/receipt/links.h"

enum {
    MONITOR_DEAD_MS = 5000,    /* the loop is dead if it stalls for this long */
    MONITOR_BEHIND_MS = 5000,  /* how long a ready node may lag behind the leader */
    MONITOR_SETTLE_MS = 2500,  /* time for a starting node to learn the leader's size */
    MONITOR_SYNC_BOUNDS = 14,  /* histogram buckets, doubling from 1 ms */
    MONITOR_CHECK_SERIES = 18, /* each reason of a no, and then the yes */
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
    /* The commit index at `sampled_ms`, and at the sample before. A voter that lacks the older
     * one is not keeping up. */
    uint64_t sampled_ms, sampled_commit, older_commit;
    struct ledger_config config; /* in force; it has no members while it is unknown */
    uint32_t stolen_keys;        /* compromised keys that the genesis tolerates */
};
void monitor_look(struct watch *watch, const struct node_status *status, uint64_t now_ms,
                  uint64_t wall_ms);

/* Check liveness (the loop responds) and readiness (the node also has a leader and is not
 * behind). Both write an explanation to `to`. */
bool monitor_lives(const struct watch *watch, uint64_t now_ms, struct text *to);
bool monitor_ready(const struct watch *watch, uint64_t now_ms, struct text *to);

enum monitor_verdict { MONITOR_ALLOW, MONITOR_DENY, MONITOR_VOID, MONITOR_VERDICTS };
enum monitor_fault { MONITOR_FAULT_APPEND, MONITOR_FAULT_QUERY, MONITOR_FAULTS };
enum monitor_queue {
    MONITOR_LOOP,
    MONITOR_WRITES,
    MONITOR_APPLIES,
    MONITOR_CHECKS,
    MONITOR_ASKS,
    MONITOR_READS,
    MONITOR_QUERIES,
    MONITOR_QUEUES,
};

enum monitor_expiry {
    MONITOR_READER_IN_USE,
    MONITOR_READERS_AUTHORITY,
    MONITOR_REVOCATION_LIST,
    MONITOR_EXPIRIES,
};

struct monitor_values {
    uint64_t now_ms, wall_ms; /* monotonic, and since 1970 */
    struct expiry expiries[MONITOR_EXPIRIES];
    bool reachable[LIMIT_MEMBERS]; /* indexed like status.members */
    struct link_set links;         /* this node's report comes first */
    uint64_t syncs[MONITOR_SYNC_BOUNDS + 1], syncs_us;
    uint64_t verdicts[MONITOR_VERDICTS];
    uint64_t faults[MONITOR_FAULTS];
    uint64_t checks[MONITOR_CHECK_SERIES];
    uint64_t unchecked; /* requests whose reader the node could not check */
    uint64_t requests, queues[MONITOR_QUEUES];
    uint64_t checkpoint_age_s, scrub_age_s;
    uint64_t free_size, memory_size;                                             /* bytes */
    uint64_t budget_size, block_cache_size, write_buffers_size, state_tree_size; /* bytes */
    uint64_t certificate_end_s; /* since 1970; 0: no certificate ends */
    uint64_t started_s;
};
/* Return the histogram bucket in `syncs` for a duration in microseconds. */
size_t monitor_sync_bucket(uint64_t us);
/* Return the index in `checks` for an answer. */
size_t monitor_check_series(const struct tally_answer *answer);
void monitor_metrics(const struct watch *watch, const struct monitor_values *metrics,
                     struct text *to);

#endif
