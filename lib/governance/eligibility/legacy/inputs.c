/* Reads the status assertions and the lineage that apply to an artifact at feature levels 1 to
 * 3, and reduces its inputs to their worst status (inputs.h).
 *
 * The reach selects the entries: those of the artifact, of its weights, or of one owning
 * subject. An override has already been subtracted from the stored status, so the assertion is
 * added again here if that override depends on a compromised key. */
#include "governance/eligibility/legacy/inputs.h"

#include "crypto/hash.h"
#include "governance/authority/compromise.h"

/* ---- assertions that apply ------------------------------------------------------------- */

/* An assertion counts again if its override depends on a compromised key. */
static void count_again(const struct override *override, struct owner_assertion *by_owner)
{
    struct assertion *assertion = &by_owner->assertion;

    if (override->what == OVERRIDES_WITHDRAWAL) assertion->withdrawals++;
    if (override->what == OVERRIDES_QUARANTINE) assertion->quarantines++;
    if (override->status > assertion->status) assertion->status = override->status;
    if (by_owner->withdrawn_ms == 0 || override->withdrawn_ms < by_owner->withdrawn_ms)
        by_owner->withdrawn_ms = override->withdrawn_ms;
}

static enum tally_err count_answers(const struct entries *entries,
                                    const struct tally_hash *weights,
                                    enum assertion_reach reach, uint64_t owning_subject,
                                    struct owner_assertion *by_owner)
{
    struct governance governance = {0};
    struct overrides overrides = {.count = 0};
    struct compromises compromises;
    enum tally_err err = governance_get(entries, &governance);

    compromises = compromises_of(&governance);
    if (err == TALLY_OK && compromises.from > 0)
        err = overrides_get(entries, weights, &overrides);
    for (uint32_t i = 0; i < overrides.count && err == TALLY_OK; i++) {
        bool compromised = false;

        if (reach == REACH_OWNER && overrides.items[i].owning_subject != owning_subject)
            continue;
        err = compromise_check_record(entries, &compromises, overrides.items[i].index,
                                      &compromised);
        if (compromised) count_again(&overrides.items[i], by_owner);
    }
    return err;
}

enum tally_err applicable_assertions(const struct entries *entries,
                                     const struct tally_hash *root, enum assertion_reach reach,
                                     uint64_t owning_subject,
                                     struct owner_assertion *ret_by_owner)
{
    struct tally_hash weights;
    enum tally_err err;

    *ret_by_owner = (struct owner_assertion){.withdrawn_ms = 0};
    if (reach == REACH_ARTIFACT) return assertion_get(entries, root, &ret_by_owner->assertion);
    err = weights_in(entries, root, &weights);
    if (err != TALLY_OK) return err;
    err = reach == REACH_OWNER
              ? owner_assertion_get(entries, &weights, owning_subject, ret_by_owner)
              : assertion_get(entries, &weights, &ret_by_owner->assertion);
    if (err != TALLY_OK || !ret_by_owner->assertion.answered) return err;
    return count_answers(entries, &weights, reach, owning_subject, ret_by_owner);
}

enum tally_err applicable_lineage(const struct entries *entries, const struct tally_hash *root,
                                  enum assertion_reach reach, uint64_t owning_subject,
                                  struct lineage *ret_lineage)
{
    bool full = false; /* the lineage was stored, so it fits */

    struct tally_hash weights = *root;
    enum tally_err err = TALLY_OK;

    ret_lineage->count = 0;
    if (reach == REACH_OWNER && owning_subject == 0)
        return TALLY_OK; /* it has declared nothing yet */
    if (reach == REACH_ANYWHERE) err = weights_in(entries, root, &weights);
    if (err == TALLY_OK && !hash_equal(&weights, root))
        err = lineage_add_of(entries, &weights, 0, ret_lineage, &full);
    if (err != TALLY_OK) return err;
    return lineage_add_of(entries, root, reach == REACH_OWNER ? owning_subject : 0, ret_lineage,
                          &full);
}

/* ---- inputs ---------------------------------------------------------------------------- */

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
