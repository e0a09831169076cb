/* policy_inputs - Evaluates the `input_evidence` clause, which requires an attestation of each
 * base or each data set that a promotion examines. Pure and thread-safe.
 *
 * An input meets the clause if it has an attestation that the clause accepts, and no open
 * failure. A failure counts whoever recorded it. It is open until it is retracted, or until the
 * same check passes in a later record by its own recorder or by one whom the clause accepts.
 * Removing a pass can therefore never allow an event. */
#ifndef POLICY_POLICY_INPUTS_H
#define POLICY_POLICY_INPUTS_H

#include "base/text/text.h"
#include "governance/policy/policy_decide.h"

/* Sort the attestations as the other functions need them, so that a binary search finds the
 * passes of a check. */
void policy_input_sort(struct policy_attested *input);

/* Is the input of the sort that the clause examines? */
static inline bool policy_input_is_examined(const struct policy_input_need *need,
                                            const struct policy_attested *input)
{
    return input->is_data == need->of_data;
}

/* The oldest attestation of the input that the clause accepts, or NULL. */
const struct policy_attestation *policy_input_accepted(const struct policy_input_need *need,
                                                       const struct policy_attested *input);
/* The oldest pass that clears this failure of the input, or NULL. */
const struct policy_attestation *
policy_input_clearing(const struct policy_input_need *need, const struct policy_attested *input,
                      const struct policy_attestation *failure);
/* Is the attestation a failure of the clause's kind? It may be cleared or retracted. */
static inline bool policy_input_is_failure(const struct policy_input_need *need,
                                           const struct policy_attestation *attestation)
{
    return attestation->kind == need->kind && attestation->verdict == POLICY_VERDICT_FAILED;
}

/* Do all these inputs meet the clause? If not, the `lack`, `have` and `need` of *miss are set.
 * An input with a failure is named in preference to one that only lacks evidence. */
bool policy_inputs_hold(const struct policy_input_need *need,
                        const struct policy_attested *inputs, uint32_t count,
                        struct policy_miss *miss);

/* Append why the input that `miss` names does not meet the clause. */
void policy_inputs_put_lack(struct text *text, const struct policy_input_need *need,
                            const struct policy_view *view, const struct policy_miss *miss);

#endif
