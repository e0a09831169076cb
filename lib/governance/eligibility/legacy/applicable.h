/* applicable - Reads the status assertions (revocations, quarantines and the like) that apply
 * to an artifact, at feature levels 1 to 3.
 *
 * Up to level 2, an assertion applies to one exact artifact, regardless of who recorded it and
 * under which name. At level 3 it applies to the weights in the artifact, so that changing a
 * README does not evade it. It then ends an existing approval only if it comes from the owning
 * subject (owning_subject_of()) of the version, or of a base or data set that the version
 * names. Otherwise an attacker could register another team's live artifact under a new name and
 * stop it. */
#ifndef LEGACY_APPLICABLE_H
#define LEGACY_APPLICABLE_H

#include "formats/event/level.h"
#include "governance/state/legacy/weights.h"

enum assertion_reach {
    REACH_ARTIFACT, /* levels 1 and 2: all assertions about exactly this artifact */
    REACH_ANYWHERE, /* about the weights, under any name; for new approvals */
    REACH_OWNER,    /* about the weights, by the owning subject; for existing approvals */
};

/* Return `reach`, or REACH_ARTIFACT at a feature level that does not track weights. */
static inline enum assertion_reach reach_at(uint32_t level, enum assertion_reach reach)
{
    return level < LEVEL_STATUS_PROOFS ? REACH_ARTIFACT : reach;
}

/* Combine all assertions within `reach` into *ret_by_owner. `owning_subject` is used for
 * REACH_OWNER. Errors: those of the entries. */
TALLY_NODISCARD enum tally_err applicable_assertions(const struct entries *entries,
                                                     const struct tally_hash *root,
                                                     enum assertion_reach reach,
                                                     uint64_t owning_subject,
                                                     struct owner_assertion *ret_by_owner);
/* Read the inputs of the artifact that count within `reach`; see lineage_add_of(). */
TALLY_NODISCARD enum tally_err applicable_lineage(const struct entries *entries,
                                                  const struct tally_hash *root,
                                                  enum assertion_reach reach,
                                                  uint64_t owning_subject,
                                                  struct lineage *ret_lineage);

#endif
