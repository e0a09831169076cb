/* version - Iterates over the versions as which an artifact is approved in an environment, at
 * feature levels 1 to 3. All approvals are kept, so approving the same artifact under another
 * name does not displace an earlier approval. */
#ifndef STANDING_VERSION_H
#define STANDING_VERSION_H

#include "governance/eligibility/legacy/legacy.h"
#include "governance/state/stage.h"

struct version {
    const char *name;        /* model/<m>/version/<v>; NULL: there is none */
    uint64_t owning_subject; /* owning_subject_of() */
    bool ended;
    struct stage stage; /* in the environment */
};
/* Find the version that the question names, if it was registered with this artifact. */
TALLY_NODISCARD enum tally_err version_named(const struct entries *entries,
                                             const struct legacy_question *question,
                                             struct version *ret_version);
/* Advance to the version that was approved before *version, within the model that the question
 * names. If *version is empty, start with the newest. */
TALLY_NODISCARD enum tally_err version_next(const struct entries *entries,
                                            const struct legacy_question *question,
                                            struct version *version);

#endif
