/* inputs - Evaluates the status of the inputs that an artifact is built from, at feature levels
 * 1 to 3.
 *
 * A status is looked up when needed and never propagated: to learn whether an artifact is
 * tainted, the ledger reads the status of each of its inputs. Revoking a base with a million
 * adapters is therefore one write, and it takes effect with the next record. */
#ifndef STANDING_INPUTS_H
#define STANDING_INPUTS_H

#include "governance/eligibility/legacy/applicable.h"
#include "governance/policy/policy_decide.h"
#include "governance/state/legacy/assertion.h"

struct inputs {
    struct lineage lineage;
    enum policy_input base, data; /* the worst status of each kind; 0: no such input */
    bool deprecated;              /* at least one input is deprecated */
};

/* Evaluate inputs->lineage, using the status assertions within `reach`. */
TALLY_NODISCARD enum tally_err inputs_judge(const struct entries *entries,
                                            enum assertion_reach reach, struct inputs *inputs);
/* Read and evaluate all inputs of an artifact. `owning_subject` is used for REACH_OWNER. */
TALLY_NODISCARD enum tally_err inputs_of(const struct entries *entries,
                                         const struct tally_hash *root,
                                         enum assertion_reach reach, uint64_t owning_subject,
                                         struct inputs *ret_inputs);
/* Is any input revoked? */
bool inputs_tainted(const struct inputs *inputs);
/* Is any input withdrawn or in quarantine? */
bool inputs_withdrawn(const struct inputs *inputs);

#endif
