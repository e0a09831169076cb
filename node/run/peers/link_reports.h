/* link_reports - The exchange of reports on the links between members.
 *
 * Each member sends its report to all others once a second, and at once when it changes. The
 * receiver answers immediately, which measures the round-trip time. Any one node can therefore
 * describe the links of all members that it hears. The reports serve only the status and the
 * metrics, so a false one cannot affect consensus. */
#ifndef PEERS_LINK_REPORTS_H
#define PEERS_LINK_REPORTS_H

#include <pthread.h>
#include <stdint.h>

#include "core/node.h"
#include "formats/receipt/links.h"
#include "net/peer_codec.h"

enum { LINK_REPORTS_SAMPLES = 5 }; /* round trips, of which the shortest is reported */

/* What this node has received from one other member. Times are monotonic, and 0 means never. */
struct link_reports_peer {
    struct links_report report; /* `report.member` is 0 if the slot is free */
    uint64_t reported_ms, echoed_ms;
    uint32_t samples_us[LINK_REPORTS_SAMPLES]; /* newest first; 0: none */
};

struct link_reports {
    pthread_mutex_t lock;
    /* Under the lock. The loop keeps them in the order of the current members. */
    struct link_reports_peer peers[LIMIT_MEMBERS];
    struct links_report own; /* the newest; this and the rest are the loop's */
    uint64_t look_at_ms, send_at_ms;
};

struct run;

/* On the event loop, send this node's report if it is due. `now_ms` is monotonic. */
void link_reports_send(struct run *run, uint64_t now_ms);
/* On the event loop, handle another member's message. */
void link_reports_receive(struct run *run, const struct peer_links *message);
/* Get this node's report, followed by the recent ones of the members in `status`.
 * Any thread. */
void link_reports_collect(struct run *run, const struct node_status *status,
                          struct link_set *ret_links);

#endif
