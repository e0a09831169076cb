/* requirements - Reduces a policy's requirements for an approval to a list that can be stored
 * with the approval. Pure and thread-safe. */
#ifndef GOVERNANCE_ELIGIBILITY_REQUIREMENTS_H
#define GOVERNANCE_ELIGIBILITY_REQUIREMENTS_H

#include "governance/policy/policy_decide.h"
#include "governance/state/terms.h"

/* The approvals, recipe, evidence, licences, delay and valid_for clauses of the require rules
 * that match the view. Suites borrow from the policy. Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err requirements_of(const struct policy *policy,
                                               const struct policy_view *view,
                                               struct arena *arena,
                                               struct requirements *ret_requirements);
/* Add the evidence clauses of the permit rule with this id, or only those with thresholds. An
 * approval had to meet them, too. Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err requirements_add_permit(const struct policy *policy,
                                                       uint16_t permit, bool only_thresholds,
                                                       struct arena *arena,
                                                       struct requirements *requirements);
/* Is it an evidence clause about results of this kind and suite? */
bool requirement_about(const struct requirement *requirement, uint8_t kind, struct bytes suite);
/* Does it name this test digest, or none? */
bool requirement_accepts_tests(const struct requirement *requirement,
                               const struct tally_hash *digest);
/* Does the requirement have thresholds for evaluations of this kind and suite? */
bool requirement_limits(const struct requirement *requirement, uint8_t kind,
                        struct bytes suite);
/* Add one clause to such a list, if it is of those types. Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err requirements_add(const struct policy *policy,
                                                const struct policy_clause *clause,
                                                struct arena *arena, struct requirements *to);
/* The shortest valid_for among them; 0 if there is none. */
uint64_t requirements_lifetime_ms(const struct requirements *requirements);

#endif
