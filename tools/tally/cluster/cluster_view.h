/* cluster_view - Collects what `tally cluster status` shows: the status of each node, whether
 * the ledger accepts events, and who may read it. One thread. */
#ifndef CLUSTER_CLUSTER_VIEW_H
#define CLUSTER_CLUSTER_VIEW_H

#include "cluster/health.h"

struct cluster_view {
    struct nodes nodes;
    struct health health;
    struct json_t *recovery; /* the notice of an unacknowledged recovery, or NULL */
};

/* Waits up to `timeout_ms` for each node, and as long for a leader. Nodes that do not respond
 * are no error. Call cluster_view_free() after success. Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err cluster_view_read(const struct cluster_options *cluster,
                                                 uint32_t timeout_ms,
                                                 struct cluster_view *ret_view);
void cluster_view_free(struct cluster_view *view);

/* Returns the output of `tally cluster status --json`, or NULL if memory runs out. At least one
 * node must have responded. */
struct json_t *cluster_view_json(const struct cluster_view *view);

#endif
