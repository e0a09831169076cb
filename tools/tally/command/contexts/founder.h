/* founder - Saves the context of the first person of a new ledger. One thread. */
#ifndef CONTEXTS_FOUNDER_H
#define CONTEXTS_FOUNDER_H

#include "cli/cli.h"

struct founder {
    const char *ledger, *cluster;
    struct bytes trust;
    const char *key, *cert; /* files that are copied; or NULL */
    const char *https;      /* the server's certificate file, or NULL */
};

/* Returns the context's folder. It is NULL if $TALLY_CONTEXT is "none", or after a warning: the
 * ledger exists by now, so nothing here is a failure. */
const char *founder_save(struct cli *cli, const struct founder *founder);

#endif
