#include "governance/eligibility/concerns.h"

#include <inttypes.h>

#include "crypto/hash.h"
#include "governance/eligibility/exempt_data.h"
#include "governance/eligibility/failures.h"
#include "governance/eligibility/legacy/passes.h"
#include "governance/policy/policy_words.h"

struct search {
    struct inquiry *inquiry;
    struct concerns *concerns;
    const struct provenance_item *version; /* the first item of the provenance */
    const struct terms *terms;
    struct evidence evidence; /* opened for the first failure */
};

/* ---- the effect of a finding on an item ---- */

static bool applies(const struct search *search, const struct provenance_item *item,
                    const struct finding *finding)
{
    const bool itself = item == search->version;

    switch (finding->kind) {
    case FINDING_REVOCATION:
    case FINDING_QUARANTINE:
    case FINDING_WITHDRAWAL:
        return true;
    case FINDING_FAILURE:
        return item->what == ITEM_VERSION;
    case FINDING_ADVISORY:
    case FINDING_DEPRECATION:
        if (itself) return strcmp(finding->subject, item->subject) == 0;
        return item->link == LINK_DECLARED && item->what == ITEM_BASE &&
               bytes_begin_with(text_bytes(finding->subject), text_bytes("base/"));
    case FINDING_INCIDENT:
        return item->link == LINK_DECLARED;
    case FINDING_ASSESSMENT:
    case FINDING_REJECTION:
        return itself || (inquiry_at_level_5(search->inquiry) && provenance_is_ancestor(item));
    case FINDING_APPROVAL_WITHDRAWN:
        return false;
    case FINDING_ROLLBACK:
    case FINDING_BREACH:
        break;
    }
    return itself;
}

static enum reason reason_of(const struct search *search, const struct provenance_item *item,
                             const struct finding *finding)
{
    const bool itself = item == search->version;

    switch (finding->kind) {
    case FINDING_REVOCATION:
        return itself ? REASON_REVOKED : REASON_INPUT_REVOKED;
    case FINDING_QUARANTINE:
        if (itself) return REASON_QUARANTINED;
        return item->what == ITEM_DATA ? REASON_DATA_QUARANTINED : REASON_INPUT_QUARANTINED;
    case FINDING_WITHDRAWAL:
        return REASON_DATA_WITHDRAWN;
    case FINDING_FAILURE:
        return REASON_EVALUATION_FAILED;
    default:
        return REASON_NONE;
    }
}

static bool is_binding(const struct search *search, const struct provenance_item *item,
                       const struct authority *authority)
{
    if (item->link == LINK_DECLARED)
        return provenance_covered(&search->concerns->provenance, authority);
    return item->link == LINK_BY_MAKER && authority_covers(authority, search->version->subject);
}

/* ---- how a finding ends ---- */

static enum tally_err is_cleared(struct search *search, struct concern *concern,
                                 bool *ret_cleared)
{
    enum tally_err err = TALLY_OK;

    if (!inquiry_at_level_5(search->inquiry))
        return legacy_failure_cleared(search->inquiry, search->version, concern, ret_cleared);
    if (search->evidence.inquiry == NULL)
        err = evidence_open(search->inquiry, &search->concerns->provenance, search->terms,
                            &search->evidence);
    if (err == TALLY_OK) err = failure_find_remedy(&search->evidence, concern);
    *ret_cleared = concern->remedy.found;
    search->concerns->cleared |= concern->remedy.found;
    return err;
}

/* Where a quarantine is binding, a release ends it only if the release is binding, too. */
static enum tally_err is_released(const struct search *search, const struct concern *concern,
                                  bool *ret_released)
{
    const struct inquiry *inquiry = search->inquiry;
    const struct finding *quarantine = concern->finding;
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; i < quarantine->endings_count && err == TALLY_OK && !*ret_released;
         i++) {
        const struct ending *release = &quarantine->endings[i];
        bool compromised = false;

        if (release->extent != ENDING_IN_SCOPE ||
            (concern->binding && !is_binding(search, concern->item, &release->authority)))
            continue;
        err = compromise_check_ending(inquiry->entries, &inquiry->compromises, release->index,
                                      &compromised);
        *ret_released = !compromised;
    }
    return err;
}

static enum tally_err has_ended(struct search *search, struct concern *concern, bool *ret_ended)
{
    struct inquiry *inquiry = search->inquiry;
    const struct finding *finding = concern->finding;
    enum tally_err err = inquiry_ended(inquiry, finding, ENDING_ENTIRELY, "", ret_ended);

    for (uint32_t i = 0; i < finding->endings_count; i++)
        inquiry_note(inquiry, finding->endings[i].index);
    if (err == TALLY_OK && !*ret_ended)
        err = inquiry_ended(inquiry, finding, ENDING_FOR_VERSION, search->version->subject,
                            ret_ended);
    if (err == TALLY_OK && !*ret_ended)
        err = exempt_data(inquiry, &search->concerns->provenance, concern->item, finding,
                          ret_ended);
    if (err != TALLY_OK || *ret_ended) return err;
    if (finding->kind == FINDING_FAILURE) return is_cleared(search, concern, ret_ended);
    if (finding->kind == FINDING_QUARANTINE) return is_released(search, concern, ret_ended);
    return inquiry_ended(inquiry, finding, ENDING_FOR_SERVED, "", &concern->spares_served);
}

/* ---- collecting concerns ---- */

/* A result or a rejection is about behaviour; every other finding is about weights. */
static enum tally_err compare_behaviour(const struct search *search, struct concern *concern)
{
    const struct finding *finding = concern->finding;
    struct registration other;

    if (!inquiry_at_level_5(search->inquiry) ||
        (finding->kind != FINDING_FAILURE && finding->kind != FINDING_REJECTION))
        return TALLY_OK;
    const enum tally_err err =
        registration_get(search->inquiry->entries, finding->subject, &other);

    concern->of_other_behaviour =
        registration_behaves_differently(&other, &concern->item->registration) ||
        (finding->kind == FINDING_REJECTION && concern->item != search->version);
    if (concern->of_other_behaviour) concern->binding = false;
    return err;
}

static enum tally_err add_concern(struct search *search, const struct provenance_item *item,
                                  const struct finding *finding)
{
    struct concerns *concerns = search->concerns;
    struct concern concern = {.finding = finding,
                              .item = item,
                              .reason = reason_of(search, item, finding),
                              .binding = is_binding(search, item, &finding->authority)};
    struct concern *items;
    bool ended = false;
    enum tally_err err = has_ended(search, &concern, &ended);

    if (err == TALLY_OK && !ended) err = compare_behaviour(search, &concern);
    inquiry_note(search->inquiry, finding->index);
    if (err != TALLY_OK || ended) return err;
    items = arena_grow(search->inquiry->entries->arena, concerns->items, concerns->count,
                       sizeof *items);
    if (items == NULL) return TALLY_E_NO_MEMORY;
    items[concerns->count++] = concern;
    concerns->items = items;
    return TALLY_OK;
}

/* A finding is stored under each key of its subject. Was it under an earlier key of this item?
 */
static bool is_repeated(const struct provenance_item *item, uint32_t key, uint64_t index)
{
    for (uint32_t i = 0; i < key; i++)
        if (findings_at(&item->contents[i].findings, index) != NULL) return true;
    return false;
}

static enum tally_err add_concerns_of(struct search *search, const struct provenance_item *item)
{
    enum tally_err err = TALLY_OK;

    inquiry_note(search->inquiry, item->registration.index);
    for (uint32_t key = 0; key < item->registration.keys.count; key++) {
        const struct findings *findings = &item->contents[key].findings;

        for (uint32_t i = 0; i < findings->count && err == TALLY_OK; i++) {
            const struct finding *finding = &findings->items[i];

            if (applies(search, item, finding) && !is_repeated(item, key, finding->index))
                err = add_concern(search, item, finding);
        }
    }
    return err;
}

enum tally_err concerns_find(struct inquiry *inquiry, const char *subject,
                             const struct registration *registration,
                             struct concerns *ret_concerns)
{
    static const struct terms none;

    return concerns_find_for(inquiry, subject, registration, &none, ret_concerns);
}

enum tally_err concerns_find_for(struct inquiry *inquiry, const char *subject,
                                 const struct registration *registration,
                                 const struct terms *terms, struct concerns *ret_concerns)
{
    struct search search = {.inquiry = inquiry, .concerns = ret_concerns, .terms = terms};
    const struct provenance *provenance = &ret_concerns->provenance;
    enum tally_err err;

    *ret_concerns = (struct concerns){.count = 0};
    err = provenance_read(inquiry->entries, subject, registration, inquiry->found,
                          &ret_concerns->provenance);
    search.version = provenance->items;
    for (uint32_t i = 0; i < provenance->count && err == TALLY_OK; i++)
        err = add_concerns_of(&search, &provenance->items[i]);
    return err;
}

uint32_t concerns_reasons(const struct concerns *concerns, uint64_t time_ms, bool binding_only)
{
    uint32_t reasons = 0;

    for (uint32_t i = 0; i < concerns->count; i++) {
        const struct concern *concern = &concerns->items[i];

        if (concern->reason != REASON_NONE && concern_in_effect(concern, time_ms) &&
            (concern->binding || !binding_only))
            reasons |= UINT32_C(1) << concern->reason;
    }
    return reasons;
}

/* ---- texts ---- */

/* What happened to the item, as the predicate of a sentence. */
static const char *predicate_of(struct inquiry *inquiry, const struct finding *finding)
{
    switch (finding->kind) {
    case FINDING_REVOCATION:
        return "is revoked";
    case FINDING_QUARANTINE:
        return "is in quarantine";
    case FINDING_WITHDRAWAL:
        return inquiry_text(inquiry, "is withdrawn with effect from %s",
                            inquiry_date(inquiry, finding->effective_ms));
    case FINDING_FAILURE:
        return inquiry_text(inquiry, "failed the %s test%s%s%s%s",
                            policy_word_text(POLICY_WORD_EVIDENCE, finding->detail),
                            finding->label[0] == '\0' ? "" : " ", finding->label,
                            finding->miss[0] == '\0' ? "" : ": ", finding->miss);
    case FINDING_ADVISORY:
        return "has an advisory";
    default:
        return "is deprecated";
    }
}

const char *concern_text(struct inquiry *inquiry, const struct concerns *concerns,
                         const struct concern *concern)
{
    const struct finding *finding = concern->finding;
    const struct provenance_item *item = concern->item;
    const bool itself = item == concerns->provenance.items;
    const bool same_name = !itself && strcmp(finding->subject, item->subject) == 0;
    const char *relation = item->link == LINK_DECLARED
                               ? ", which it is built from,"
                               : ", which another model names as an input of these weights,";

    if (!itself && !same_name &&
        item->registration.shared.count + item->registration.overlaps.count > 0)
        relation = inquiry_text(inquiry, "%s has data of a data set that", relation);
    if (concern->of_other_behaviour)
        return inquiry_text(
            inquiry,
            "%s, which has the weights of %s and other files, %s (record %" PRIu64 ")%s",
            finding->subject, itself ? "this artifact" : item->subject,
            predicate_of(inquiry, finding), finding->index,
            remedy_text(inquiry, &concern->remedy));
    return inquiry_text(inquiry, "%s%s %s (record %" PRIu64 "%s%s)%s",
                        itself ? "this artifact" : item->subject, itself ? "" : relation,
                        predicate_of(inquiry, finding), finding->index,
                        same_name ? "" : ", about ", same_name ? "" : finding->subject,
                        remedy_text(inquiry, &concern->remedy));
}
