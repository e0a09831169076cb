/* bridge - Converts the eligibility answers of feature levels 1 to 3 (legacy.h) to the types
 * of eligibility.h. Texts live in entries->arena; errors are those of the entries. */
#ifndef GOVERNANCE_ELIGIBILITY_LEGACY_BRIDGE_H
#define GOVERNANCE_ELIGIBILITY_LEGACY_BRIDGE_H

#include "governance/eligibility/concerns.h"
#include "governance/eligibility/eligibility.h"
#include "governance/eligibility/legacy/legacy.h"

struct bridge_answer {
    struct tally_check_result check;
    enum reason reason;
    uint64_t valid_until_ms; /* of a yes; 0: no end is known */
};
/* Reads exactly the entries that a released verifier reads for the same question. */
TALLY_NODISCARD enum tally_err bridge_answer(const struct entries *entries,
                                             const struct eligibility_question *question,
                                             struct bridge_answer *ret_answer);
/* As eligibility_obstacle(), for the artifact with this root. */
TALLY_NODISCARD enum tally_err bridge_obstacle(const struct entries *entries,
                                               const struct tally_hash *root,
                                               const char **ret_text, bool *ret_final);
enum reason bridge_reason(enum legacy_answer answer);

#endif
