/* version - as which versions some bytes are approved in an environment. All approvals are
 * kept: who gets the same bytes approved under another name takes nothing away. */
#ifndef STANDING_VERSION_H
#define STANDING_VERSION_H

#include "governance/eligibility/legacy/standing.h"
#include "governance/state/stage.h"

struct version {
    const char *name; /* model/<m>/version/<v>; NULL: there is none */
    uint64_t house;   /* house_of() */
    bool ended;
    struct stage stage; /* there */
};
/* The version that the question names, if it has these bytes. */
TALLY_NODISCARD enum tally_err version_named(const struct entries *entries,
                                             const struct standing_question *question,
                                             struct version *ret_version);
/* The one that was approved before *version, of the model that the question names; the newest
 * when *version is none. */
TALLY_NODISCARD enum tally_err version_next(const struct entries *entries,
                                            const struct standing_question *question,
                                            struct version *version);

#endif
