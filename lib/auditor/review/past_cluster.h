/* past_cluster - A substitute for the nodes that responds as they did at an earlier moment.
 *
 * It answers questions about the state from a replay, with the node's own functions, and asks
 * the real nodes for the records up to that moment. A review that reads through it therefore
 * cannot depend on a later record, or on the clock.
 *
 * It has only the calls that a review makes: `log`, `search`, `event`, `status` (the feature
 * level), `approvals` (of one version), `answer` (without an endpoint), `serving` (without
 * answers) and `validity` (of releases and attestations). One thread. */
#ifndef REVIEW_PAST_CLUSTER_H
#define REVIEW_PAST_CLUSTER_H

#include "client/read/cluster.h"

struct store;

struct past {
    struct cluster nodes;
    struct store *store;       /* from replay_flushed_store() */
    uint64_t size;             /* the number of records of that replay */
    uint64_t time_ms;          /* takes the place of the node's clock */
    struct tally_hash request; /* the only request that `approvals` lists, or zeros */
};

/* The result borrows `past`. Its client is valid only for its own table of calls. */
struct cluster past_cluster(struct past *past);

#endif
