/* restriction - Determines from the nodes' status responses who may read the ledger.
 *
 * Reading counts as restricted only if every member has confirmed it. It does no I/O. */
#ifndef CLUSTER_RESTRICTION_H
#define CLUSTER_RESTRICTION_H

#include "cluster/nodes.h"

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

/* At least one node must have responded. */
void restriction_of(const struct nodes *nodes, struct restriction *ret_restriction);

#endif
