#include "governance/authority/compromise.h"

#include "governance/policy/policy.h"
#include "governance/state/auth_chain.h"
#include "governance/state/subject.h"

static enum tally_err is_stolen(const struct entries *entries, const struct doubts *doubts,
                                const struct basis_item *item, bool *ret_stolen)
{
    uint64_t since;
    enum tally_err err;

    *ret_stolen = item->line == doubts->line && item->index >= doubts->since;
    if (*ret_stolen || item->index < doubts->from) return TALLY_OK;
    err = theft_get(entries, item->line, &since);
    *ret_stolen = err == TALLY_OK && item->index >= since;
    return err;
}

static enum tally_err has_stolen(const struct entries *entries, const struct doubts *doubts,
                                 const struct basis *basis, bool *ret_stolen)
{
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; i < basis->count && err == TALLY_OK && !*ret_stolen; i++)
        err = is_stolen(entries, doubts, &basis->items[i], ret_stolen);
    return err;
}

enum tally_err doubt_record(const struct entries *entries, const struct doubts *doubts,
                            uint64_t index, bool *ret_in_doubt)
{
    struct basis basis;
    enum tally_err err;

    *ret_in_doubt = false;
    if (doubts->from == 0 || index < doubts->from) return TALLY_OK;
    err = basis_get(entries, index, &basis);
    return err == TALLY_OK ? has_stolen(entries, doubts, &basis, ret_in_doubt) : err;
}

enum tally_err doubt_ending(const struct entries *entries, const struct doubts *doubts,
                            uint64_t index, bool *ret_in_doubt)
{
    struct basis basis;
    enum tally_err err;

    *ret_in_doubt = false;
    if (doubts->from == 0 || index < doubts->from) return TALLY_OK;
    err = basis_get(entries, index, &basis);
    if (err == TALLY_OK && basis.count == 0)
        err = basis_of_early_release_get(entries, index, &basis);
    return err == TALLY_OK ? has_stolen(entries, doubts, &basis, ret_in_doubt) : err;
}

enum tally_err doubt_principal(const struct entries *entries, const struct doubts *doubts,
                               struct principal *principal, bool *ret_known)
{
    uint32_t kept = 0;
    bool in_doubt;
    enum tally_err err;

    *ret_known = true;
    if (doubts->from == 0) return TALLY_OK;
    err = doubt_record(entries, doubts, principal->registered_index, &in_doubt);
    *ret_known = !in_doubt;
    if (err == TALLY_OK)
        err = doubt_record(entries, doubts, principal->updated_index, &in_doubt);
    if (err == TALLY_OK && in_doubt) principal->unit = principal->site = (struct bytes){0};
    if (err == TALLY_OK)
        err = doubt_record(entries, doubts, principal->reinstated_index, &in_doubt);
    if (err == TALLY_OK && in_doubt) principal->suspended = true;
    for (uint32_t i = 0; i < principal->roles_count && err == TALLY_OK; i++) {
        err = doubt_record(entries, doubts, principal->roles[i].granted_index, &in_doubt);
        if (!in_doubt) principal->roles[kept++] = principal->roles[i];
    }
    principal->roles_count = kept;
    return err;
}

enum tally_err doubt_retracted(const struct entries *entries, const struct doubts *doubts,
                               const struct tally_hash *event, bool *ret_retracted)
{
    uint64_t by = 0;
    bool in_doubt = false;
    enum tally_err err = retracted_get(entries, event, ret_retracted, &by);

    if (err == TALLY_OK && *ret_retracted && doubts->answers)
        err = doubt_record(entries, doubts, by, &in_doubt);
    if (in_doubt) *ret_retracted = false;
    return err;
}

enum tally_err doubt_result(const struct entries *entries, const struct doubts *doubts,
                            const struct tally_hash *root, uint32_t number,
                            struct result *ret_result, bool *ret_retracted)
{
    enum tally_err err = result_get(entries, root, number, ret_result);

    if (err != TALLY_OK) return err;
    if (doubts->keeps_pass_retractions && ret_result->verdict == POLICY_VERDICT_PASSED)
        err = retracted_get(entries, &ret_result->event, ret_retracted, NULL);
    else
        err = doubt_retracted(entries, doubts, &ret_result->event, ret_retracted);
    /* A failure counts, whoever gave it: taking it away would allow something. */
    if (err != TALLY_OK || *ret_retracted || ret_result->verdict != POLICY_VERDICT_PASSED)
        return err;
    return doubt_record(entries, doubts, ret_result->index, ret_retracted);
}
