/* input_licences - Collects the licences that apply to the inputs of a version or a run.
 *
 * A licence belongs to content, not to a name. An input therefore has the licence of its own
 * registration and the first licence that was stated for each piece of its content. Results
 * live in entries->arena; errors are those of the entries. */
#ifndef GOVERNANCE_ELIGIBILITY_INPUT_LICENCES_H
#define GOVERNANCE_ELIGIBILITY_INPUT_LICENCES_H

#include "governance/eligibility/provenance.h"
#include "governance/policy/policy_decide.h"

/* In the order of the provenance. A base or data set has at least one item. */
struct input_licences {
    uint32_t count;
    struct policy_licence *items;
    uint32_t former_count;
    struct former_licence { /* that would apply without the correction in the record `index` */
        struct policy_licence licence;
        uint64_t index;
    } *former;
};
TALLY_NODISCARD enum tally_err input_licences_find(const struct entries *entries,
                                                   const struct provenance *provenance,
                                                   struct input_licences *ret_licences);

#endif
