/* cluster_view - Collects what `tally cluster status` shows: the status of each node, whether
 * the ledger accepts events, and who may read it. One thread. */
#ifndef CLUSTER_CLUSTER_VIEW_H
#define CLUSTER_CLUSTER_VIEW_H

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

/* Determines whether the ledger accepts events and, if it does not, the reason and the remedy.
 * It does no I/O. */
void health_of(const struct nodes *nodes, struct health *ret_health);
/* If no node responded, returns the one whose error explains most. */
const struct node *health_failed(const struct nodes *nodes);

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

enum reading {
    READING_OPEN,
    READING_RESTRICTED,
    READING_UNCONFIRMED,
    READING_PARTLY_OPEN,
    READING_DIFFERS,
};

struct restriction {
    enum reading reading;
    const char *name; /* of `reading`, for JSON */
    uint32_t flags;   /* the bits of enum tally_reading that any node has set */
    char text[768];   /* one line, which names the nodes that are open or have not confirmed */
    const char *todo; /* how to record what only the nodes' files say; "" if nothing */
};

/* Determines who may read the ledger, without I/O. At least one node must have responded. */
void restriction_of(const struct nodes *nodes, struct restriction *ret_restriction);

#endif
