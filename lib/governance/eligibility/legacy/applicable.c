#include "governance/eligibility/legacy/applicable.h"

#include "crypto/hash.h"
#include "governance/authority/compromise.h"

/* An assertion counts again if its override depends on a compromised key. */
static void count_again(const struct override *override, struct owner_assertion *by_owner)
{
    struct assertion *assertion = &by_owner->assertion;

    if (override->withdrawn) assertion->withdrawals++;
    if (override->quarantined) assertion->quarantines++;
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
    struct override *overrides = NULL;
    uint32_t count = 0;
    struct compromises compromises;
    enum tally_err err = governance_get(entries, &governance);

    compromises = compromises_of(&governance);
    if (err == TALLY_OK && compromises.from > 0)
        err = overrides_get(entries, weights, &count, &overrides);
    for (uint32_t i = 0; i < count && err == TALLY_OK; i++) {
        bool compromised = false;

        if (reach == REACH_OWNER && overrides[i].owning_subject != owning_subject) continue;
        err = compromise_check_record(entries, &compromises, overrides[i].index, &compromised);
        if (compromised) count_again(&overrides[i], by_owner);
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
    return err == TALLY_OK && ret_by_owner->assertion.answered
               ? count_answers(entries, &weights, reach, owning_subject, ret_by_owner)
               : err;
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
