/* rollback_target - Finds the default target of a rollback.
 *
 * The target is the artifact that became live at the endpoint before the one that is rolled
 * back. If the endpoint has ever served several versions at once, other models are skipped, and
 * so are artifacts whose last deployment there ended in a rollback. If the target may not
 * run, the newest such artifact before it that may run is preferred. One thread. */
#ifndef DEFAULTS_ROLLBACK_TARGET_H
#define DEFAULTS_ROLLBACK_TARGET_H

#include "client/read/history.h"

struct rollback_target {
    bool found;
    bool same_model; /* only versions of the same model were considered */
    bool skipped;    /* a newer target may not run */
    struct tally_hash manifest_root;
    const char *version; /* in the arena; "" if it is not known */
};

/* Find the target in the events of the endpoint at which `from` is live. Errors: as
 * history_read. */
TALLY_NODISCARD enum tally_err rollback_target_find(struct cluster cluster,
                                                    const struct tally_serving *from,
                                                    struct arena *arena,
                                                    struct rollback_target *ret_target,
                                                    struct tally_diag *diag);

#endif
