#include "governance/eligibility/shortlisted.h"

#include "crypto/hash.h"
#include "governance/state/subject.h"

enum tally_err shortlisted_versions(const struct entries *entries,
                                    const struct tally_hash *root, struct bytes environment,
                                    const char *named, struct shortlist *ret_shortlist)
{
    struct registration version;
    struct stage stage;
    enum tally_err err = shortlist_get(entries, root, environment, ret_shortlist);

    if (err != TALLY_OK) return err;
    if (!ret_shortlist->is_stored)
        return verdict_versions(entries, root, environment, &ret_shortlist->versions);
    if (named == NULL || strlen(named) > VERSION_SIZE_MAX) return TALLY_OK;
    err = registration_get(entries, named, &version);
    if (err != TALLY_OK || version.kind == 0 || !hash_equal(&version.root, root)) return err;
    err = stage_get(entries, named, environment, &stage);
    if (err != TALLY_OK || stage.index == 0) return err;
    return names_add(entries->arena, &ret_shortlist->versions, named);
}

static bool is_overridden_in_model(const struct finding *finding, const char *version)
{
    for (uint32_t i = 0; i < finding->endings_count; i++)
        if (finding->endings[i].extent == ENDING_FOR_VERSION &&
            subject_same_top(finding->endings[i].version, version))
            return true;
    return false;
}

/* The versions of one model with one artifact share their findings, the archiving of the model
 * and the withdrawal of an approval. Could such a version run although this one may not? */
static bool is_refused_alone(const struct verdict *verdict)
{
    uint32_t own = REASON(RETIRED) | REASON(APPROVAL_EXPIRED) | REASON(KEY_COMPROMISED) |
                   REASON(EVIDENCE_RETRACTED) | REASON(ROLLED_BACK);

    for (uint32_t reason = 0; reason < REASON_NONE; reason++)
        if (verdict->causes[reason] != NULL &&
            is_overridden_in_model(verdict->causes[reason]->finding, verdict->version))
            own |= UINT32_C(1) << reason;
    return (verdict->reasons & ~own) == 0;
}

bool shortlisted_needs_others(const struct shortlist *shortlist, const struct verdicts *listed,
                              uint64_t time_ms)
{
    bool has_chance = false;

    if (shortlist->omitted_until_ms <= time_ms) return false;
    for (uint32_t i = 0; i < listed->count; i++) {
        if (listed->items[i].reasons == 0) return false;
        has_chance |= is_refused_alone(&listed->items[i]);
    }
    return has_chance;
}
