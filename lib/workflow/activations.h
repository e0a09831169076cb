/* activations - every time that an artifact became live at an endpoint, read from its events.
 *
 * Commands use it for their defaults, such as the target of a rollback. The ledger decides
 * whether the resulting event is allowed. One thread. */
#ifndef WORKFLOW_ACTIVATIONS_H
#define WORKFLOW_ACTIVATIONS_H

#include "workflow/history.h"

/* An activation, or the return of an artifact by a rollback. */
struct activation {
    const char *deployment; /* its name */
    const char *version;    /* "": a rollback chose an artifact that was never deployed here */
    const char *model_of;   /* a version of the same model */
    struct tally_hash manifest_root;
    bool live;        /* it still is */
    bool rolled_back; /* a rollback ended it */
};

struct activations {
    uint32_t count;
    struct activation *items; /* the oldest first */
    bool added;               /* a version was once added beside the others */
};

/* The result lives in the arena. Errors: as history_read. */
TALLY_NODISCARD enum tally_err activations_read(struct cluster cluster, const char *endpoint,
                                                struct arena *arena,
                                                struct activations *ret_all,
                                                struct tally_diag *diag);

/* The default target of a rollback from `item`, or NULL. It is the artifact that was activated
 * before. If versions were ever added to the endpoint, other models are skipped, and so are
 * artifacts whose last activation ended in a rollback. */
const struct activation *activations_before(const struct activations *all,
                                            const struct activation *item);

#endif
