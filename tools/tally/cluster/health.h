/* health - Determines from the nodes' status responses whether the ledger accepts events and,
 * if it does not, the reason and the remedy.
 *
 * `tally cluster status` and `tally cluster watch` both use it. It does no I/O and keeps no
 * state. */
#ifndef CLUSTER_HEALTH_H
#define CLUSTER_HEALTH_H

#include "cluster/nodes.h"
#include "cluster/publication.h"

struct health {
    /* TALLY_OK: the ledger accepts events. TALLY_E_QUORUM: there is no quorum or no leader.
     * TALLY_E_BUSY: the leader has a problem, such as a full disk. Any other value: no node
     * responded, and this is the first node's error. */
    enum tally_err err;
    char why[512];                    /* the diagnosis: one line without a full stop */
    char todo[512];                   /* the remedy, in the same form; "" if there is none */
    struct publication_margin margin; /* `voters` is 0 if it is unknown */
};

void health_of(const struct nodes *nodes, struct health *ret_health);
/* If no node responded, returns the one whose error explains most. */
const struct node *health_failed(const struct nodes *nodes);

#endif
