#include "governance/authority/compromise.h"

#include "governance/policy/policy.h"
#include "governance/state/auth_chain.h"
#include "governance/state/finding.h"
#include "governance/state/subject.h"

static enum tally_err check_items(const struct entries *entries,
                                  const struct compromises *compromises,
                                  const struct auth_chain_item *items, uint32_t count,
                                  bool *ret_compromised)
{
    struct key_compromises listed = {.count = 0};
    enum tally_err err =
        compromises->may_be_listed ? key_compromises_get(entries, &listed) : TALLY_OK;
    /* The list only tells whether any policy condition has failed. */
    const bool reads_conditions = err == TALLY_OK && listed.count > 0 &&
                                  listed.items[listed.count - 1].line == LINE_OF_CONDITIONS;

    *ret_compromised = compromises->of_every_key && count > 0;
    for (uint32_t i = 0; i < count && err == TALLY_OK && !*ret_compromised; i++) {
        const struct auth_chain_item *item = &items[i];
        uint64_t since = UINT64_MAX;

        *ret_compromised = item->line == compromises->line && item->index >= compromises->since;
        if (*ret_compromised || item->index < compromises->from) continue;
        for (uint32_t k = 0; k < listed.count; k++)
            if (listed.items[k].line == item->line) since = listed.items[k].index;
        if (listed.count == 0 || (reads_conditions && item->line > LINE_OF_CONDITIONS))
            err = key_compromise_get(entries, item->line, &since);
        *ret_compromised = err == TALLY_OK && item->index >= since;
    }
    return err;
}

enum tally_err compromise_check_grounds(const struct entries *entries,
                                        const struct compromises *compromises,
                                        const struct grounds *grounds, bool *ret_compromised)
{
    *ret_compromised = false;
    if (compromises->from == 0 || grounds->count == 0) return TALLY_OK;
    return check_items(entries, compromises, grounds->items, grounds->count, ret_compromised);
}

/* With `is_ending`, the record may be a release that was stored below feature level 4. */
static enum tally_err check_chain(const struct entries *entries,
                                  const struct compromises *compromises, uint64_t index,
                                  bool is_ending, bool *ret_compromised)
{
    struct auth_chain auth_chain;

    *ret_compromised = false;
    if (compromises->from == 0 || index < compromises->from) return TALLY_OK;
    enum tally_err err = auth_chain_get(entries, CHAIN_OF_RECORD, index, &auth_chain);

    if (err == TALLY_OK && is_ending && auth_chain.count == 0)
        err = auth_chain_get(entries, CHAIN_OF_EARLY_RELEASE, index, &auth_chain);
    if (err != TALLY_OK) return err;
    return check_items(entries, compromises, auth_chain.items, auth_chain.count,
                       ret_compromised);
}

enum tally_err compromise_check_signers(const struct entries *entries,
                                        const struct compromises *compromises,
                                        const struct result *result, bool *ret_compromised)
{
    if (result->chain.count == 0 || compromises->from == 0 || result->index < compromises->from)
        return check_chain(entries, compromises, result->index, false, ret_compromised);
    return check_items(entries, compromises, result->chain.items, result->chain.count,
                       ret_compromised);
}

enum tally_err compromise_check_record(const struct entries *entries,
                                       const struct compromises *compromises, uint64_t index,
                                       bool *ret_compromised)
{
    return check_chain(entries, compromises, index, false, ret_compromised);
}

enum tally_err compromise_check_ending(const struct entries *entries,
                                       const struct compromises *compromises, uint64_t index,
                                       bool *ret_compromised)
{
    return check_chain(entries, compromises, index, true, ret_compromised);
}

enum tally_err compromise_check_principal(const struct entries *entries,
                                          const struct compromises *compromises,
                                          struct principal *principal, bool *ret_known)
{
    uint32_t kept = 0;
    bool compromised;
    enum tally_err err;

    *ret_known = true;
    if (compromises->from == 0) return TALLY_OK;
    err = compromise_check_record(entries, compromises, principal->registered_index,
                                  &compromised);
    *ret_known = !compromised;
    if (err == TALLY_OK)
        err = compromise_check_record(entries, compromises, principal->updated_index,
                                      &compromised);
    if (err == TALLY_OK && compromised) principal->unit = principal->site = (struct bytes){0};
    if (err == TALLY_OK)
        err = compromise_check_record(entries, compromises, principal->reinstated_index,
                                      &compromised);
    if (err == TALLY_OK && compromised) principal->suspended = true;
    for (uint32_t i = 0; i < principal->roles_count && err == TALLY_OK; i++) {
        err = compromise_check_record(entries, compromises, principal->roles[i].granted_index,
                                      &compromised);
        if (!compromised) principal->roles[kept++] = principal->roles[i];
    }
    principal->roles_count = kept;
    return err;
}

enum tally_err compromise_principal_get(const struct entries *entries,
                                        const struct compromises *compromises,
                                        const char *subject, struct principal *ret_principal)
{
    bool found = false, known = false;
    enum tally_err err = principal_get(entries, subject, &found, ret_principal);

    if (err == TALLY_OK && found)
        err = compromise_check_principal(entries, compromises, ret_principal, &known);
    ret_principal->suspended |= !known;
    return err;
}

enum tally_err compromise_role_kept(const struct entries *entries,
                                    const struct compromises *compromises,
                                    struct bytes principal, const struct held_role *role,
                                    uint64_t index, bool is_vote, bool *ret_kept)
{
    const bool follows = is_vote || compromises->from != 0;
    uint64_t since = 0, grant = role->granted_index;
    enum tally_err err =
        grant > index ? role_since_get(entries, principal, role, &since) : TALLY_OK;
    bool interrupted = since > index;

    for (uint32_t i = 0; err == TALLY_OK && follows && !interrupted && grant > index; i++) {
        err = role_renewed_get(entries, grant, &grant);
        if (err == TALLY_OK)
            err = compromise_check_record(entries, compromises, grant, &interrupted);
        if (i == RENEWALS_MAX) interrupted = true;
    }
    *ret_kept = !interrupted;
    return err;
}

enum tally_err compromise_check_retracted(const struct entries *entries,
                                          const struct compromises *compromises,
                                          const struct tally_hash *event, bool *ret_retracted)
{
    uint64_t by = 0;
    bool compromised = false;
    enum tally_err err = retracted_get(entries, event, ret_retracted, &by);

    if (err == TALLY_OK && *ret_retracted && compromises->answers)
        err = compromise_check_record(entries, compromises, by, &compromised);
    if (compromised) *ret_retracted = false;
    return err;
}

enum tally_err compromise_check_result(const struct entries *entries,
                                       const struct compromises *compromises,
                                       const struct tally_hash *root, uint32_t number,
                                       struct result *ret_result, bool *ret_retracted)
{
    enum tally_err err = result_get(entries, root, number, ret_result);

    if (err != TALLY_OK) return err;
    const bool may_pass = ret_result->verdict == POLICY_VERDICT_PASSED || ret_result->measured;

    if (compromises->keeps_pass_retractions && may_pass)
        err = retracted_get(entries, &ret_result->event, ret_retracted, NULL);
    else
        err =
            compromise_check_retracted(entries, compromises, &ret_result->event, ret_retracted);
    /* A failure counts even if its key is compromised, because ignoring it would allow
     * something. */
    if (err != TALLY_OK || *ret_retracted || !may_pass) return err;
    return compromise_check_signers(entries, compromises, ret_result, ret_retracted);
}
