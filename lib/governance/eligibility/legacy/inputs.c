#include "governance/eligibility/legacy/inputs.h"

/* Convert an input's status assertions to the worst status among them. */
static enum policy_input input_of(const struct assertion *assertion)
{
    if (assertion->status == ASSERTION_REVOKED) return POLICY_INPUT_REVOKED;
    if (assertion->withdrawals > 0) return POLICY_INPUT_CONSENT_WITHDRAWN;
    if (assertion->quarantines > 0) return POLICY_INPUT_QUARANTINED;
    if (assertion->status == ASSERTION_DEPRECATED) return POLICY_INPUT_DEPRECATED;
    return assertion->status == ASSERTION_ADVISORY ? POLICY_INPUT_ADVISORY : POLICY_INPUT_FINE;
}

enum tally_err inputs_judge(const struct entries *entries, enum assertion_reach reach,
                            struct inputs *inputs)
{
    enum tally_err err = TALLY_OK;

    inputs->base = inputs->data = (enum policy_input)0;
    inputs->deprecated = false;
    for (uint32_t i = 0; i < inputs->lineage.count && err == TALLY_OK; i++) {
        const struct ancestor *ancestor = &inputs->lineage.items[i];
        enum policy_input *worst = ancestor->data ? &inputs->data : &inputs->base;
        struct owner_assertion own_assertions;

        err = applicable_assertions(entries, &ancestor->root, reach, ancestor->owning_subject,
                                    &own_assertions);
        if (err != TALLY_OK) return err;
        if (input_of(&own_assertions.assertion) > *worst)
            *worst = input_of(&own_assertions.assertion);
        if (own_assertions.assertion.status == ASSERTION_DEPRECATED) inputs->deprecated = true;
    }
    return err;
}

enum tally_err inputs_of(const struct entries *entries, const struct tally_hash *root,
                         enum assertion_reach reach, uint64_t owning_subject,
                         struct inputs *ret_inputs)
{
    const enum tally_err err =
        applicable_lineage(entries, root, reach, owning_subject, &ret_inputs->lineage);

    return err == TALLY_OK ? inputs_judge(entries, reach, ret_inputs) : err;
}

bool inputs_tainted(const struct inputs *inputs)
{
    /* Only bases and versions can be revoked, but their artifact can also be registered as a
     * data set. */
    return inputs->base == POLICY_INPUT_REVOKED || inputs->data == POLICY_INPUT_REVOKED;
}

bool inputs_withdrawn(const struct inputs *inputs)
{
    return inputs->base == POLICY_INPUT_QUARANTINED ||
           inputs->data == POLICY_INPUT_QUARANTINED ||
           inputs->base == POLICY_INPUT_CONSENT_WITHDRAWN ||
           inputs->data == POLICY_INPUT_CONSENT_WITHDRAWN;
}
