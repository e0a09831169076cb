/* unmerged - Finds a version whose new weights only lie beside the ones that a server loads.
 *
 * An export may have the unchanged base at the top level, and the adapter in a subfolder. The
 * primary digests cover both, so the version as a whole has no holder (known_weights.h). A
 * registration and a review use the same search. One thread. */
#ifndef REGISTER_UNMERGED_H
#define REGISTER_UNMERGED_H

#include "client/workflow/register/contents.h"
#include "client/workflow/register/origins.h"

struct unmerged {
    const char *holder;  /* the earlier subject with those weights; NULL: there is none */
    const char *warning; /* for the author and the approvers */
};

/* `files` and `tensors` are those of origins->version, and are empty if they are unknown. The
 * search then compares only with the base. The result lives in the arena of `origins`. Errors,
 * not reported: those of search_add(). */
TALLY_NODISCARD enum tally_err unmerged_find(const struct origins *origins,
                                             const struct tally_manifest *files,
                                             const struct content_tensors *tensors,
                                             struct unmerged *ret_found);

#endif
