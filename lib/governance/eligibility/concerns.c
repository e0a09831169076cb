/* Finds the concerns of a version: the findings on its provenance that apply to it and have
 * not ended.
 *
 * A finding ends by a retraction, an override, a release or a newer pass, and none of these
 * counts if it depends on a compromised key. A concern that is not binding only blocks a new
 * approval. */
#include "governance/eligibility/concerns.h"

#include <inttypes.h>

#include "base/count.h"
#include "base/work.h"
#include "formats/event/feature.h"
#include "formats/event/outcome.h"
#include "governance/eligibility/adverse.h"
#include "governance/eligibility/input_findings.h"
#include "governance/eligibility/legacy/passes.h"
#include "governance/policy/policy_words.h"

/* ---- the effect of a finding on an item ------------------------------------------------ */

struct search {
    struct inquiry *inquiry;
    struct concerns *concerns;
    const struct provenance_item *version; /* the first item of the provenance */
    const struct terms *terms;
    struct evidence evidence; /* opened for the first failure */
    struct input_findings findings;
    bool only_assessments;
    struct indexes stated; /* positions in the provenance; filled by list_stated() */
};

static bool is_binding(const struct search *search, const struct provenance_item *item,
                       const struct authority *authority)
{
    if (item->link == LINK_DECLARED)
        return provenance_covered(&search->concerns->provenance, authority);
    return item->link == LINK_BY_MAKER && authority_covers(authority, search->version->subject);
}

/* ---- how a finding ends ---------------------------------------------------------------- */

static enum tally_err is_cleared(struct search *search, struct concern *concern,
                                 bool *ret_cleared)
{
    enum tally_err err = TALLY_OK;

    if (!inquiry_has(search->inquiry, FEATURE_EVIDENCE_BY_CLAUSES))
        return legacy_failure_cleared(search->inquiry, search->version, concern, ret_cleared);
    if (search->evidence.inquiry == NULL)
        err = evidence_open(search->inquiry, &search->concerns->provenance, search->terms,
                            &search->evidence);
    if (err == TALLY_OK) err = evidence_clears_failure(&search->evidence, concern);
    *ret_cleared = concern->remedy.found;
    search->concerns->cleared |= concern->remedy.found;
    if (err != TALLY_OK || !*ret_cleared) return err;
    return ARENA_APPEND(search->inquiry->entries->arena, search->concerns->clearings,
                        search->concerns->clearings_count, *concern);
}

/* List the version and, recursively, the inputs with which each item was registered. */
static enum tally_err list_stated(struct search *search)
{
    const struct provenance *provenance = &search->concerns->provenance;
    struct arena *arena = search->inquiry->entries->arena;
    struct indexes *stated = &search->stated;
    bool *is_listed = arena_zalloc(arena, provenance->count, sizeof *is_listed);

    if (is_listed == NULL) return TALLY_E_NO_MEMORY;
    enum tally_err err = indexes_add(arena, stated, 0);

    for (uint32_t i = 0; i < stated->count && err == TALLY_OK; i++) {
        const struct names *inputs = &provenance->items[stated->items[i]].registration.inputs;

        for (uint32_t k = 0; k < inputs->count && err == TALLY_OK; k++) {
            const struct provenance_item *input = provenance_find(provenance, inputs->items[k]);
            const uint64_t position = input == NULL ? 0 : (uint64_t)(input - provenance->items);

            if (position == 0 || is_listed[position]) continue;
            is_listed[position] = true;
            err = ARENA_APPEND(arena, stated->items, stated->count, position);
        }
    }
    return err;
}

/* One author can give an approved version further inputs. From feature level 7 on, those do not
 * widen a release, unless it covers every input that makes the quarantine binding. */
static enum tally_err release_suffices(struct search *search, const struct concern *concern,
                                       const struct authority *release, bool *ret_suffices)
{
    const struct provenance *provenance = &search->concerns->provenance;

    *ret_suffices = is_binding(search, concern->item, release);
    if (!*ret_suffices || !inquiry_has(search->inquiry, FEATURE_RELEASES_NOT_WIDENED) ||
        authority_covers(release, concern->item->subject))
        return TALLY_OK;
    const enum tally_err err = search->stated.count == 0 ? list_stated(search) : TALLY_OK;

    for (uint32_t i = 0; i < search->stated.count && err == TALLY_OK; i++)
        if (authority_covers(release, provenance->items[search->stated.items[i]].subject))
            return TALLY_OK;
    for (uint32_t i = 0; i < provenance->declared_count && *ret_suffices; i++)
        *ret_suffices =
            authority_covers(release, provenance->items[i].subject) ||
            !authority_covers(&concern->finding->authority, provenance->items[i].subject);
    return err;
}

/* Where a quarantine is binding, a release ends it only if the release is binding, too. */
static enum tally_err is_released(struct search *search, const struct concern *concern,
                                  bool *ret_released)
{
    const struct inquiry *inquiry = search->inquiry;
    const struct finding *quarantine = concern->finding;
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; i < quarantine->endings_count && err == TALLY_OK && !*ret_released;
         i++) {
        const struct ending *release = &quarantine->endings[i];
        bool compromised = false, suffices = true;

        if (release->extent != ENDING_IN_SCOPE) continue;
        if (concern->binding)
            err = release_suffices(search, concern, &release->authority, &suffices);
        if (err != TALLY_OK || !suffices) continue;
        err = compromise_check_ending(inquiry->entries, &inquiry->compromises, release->index,
                                      &compromised);
        *ret_released = !compromised;
    }
    return err;
}

/* A retired experiment does not concern other behaviours of its weights. One that is registered
 * afterwards is not spared, or a changed setting would remove the warning. */
static enum tally_err is_spared(const struct inquiry *inquiry, const struct concern *concern,
                                bool *ret_spared)
{
    const struct finding *retirement = concern->finding;
    const struct registration *own = &concern->item->registration;
    struct registration retired;

    if (!retirement_for_behaviour(retirement->detail) || own->index > retirement->index)
        return TALLY_OK;
    const enum tally_err err =
        registration_get(inquiry->entries, retirement->subject, &retired);

    *ret_spared = err == TALLY_OK && registration_behaves_differently(&retired, own);
    return err;
}

static enum tally_err has_ended(struct search *search, struct concern *concern,
                                struct exemption *exemption, bool *ret_ended)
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
        err = exempt_data_has(&search->findings.exempt, exemption, concern->item, finding,
                              ret_ended);
    if (err != TALLY_OK || *ret_ended) return err;
    if (adverse_ends_by(finding, ENDS_BY_PASS)) return is_cleared(search, concern, ret_ended);
    if (adverse_ends_by(finding, ENDS_BY_RELEASE))
        return is_released(search, concern, ret_ended);
    if (finding->kind == FINDING_RETIREMENT) return is_spared(inquiry, concern, ret_ended);
    return inquiry_ended(inquiry, finding, ENDING_FOR_SERVED, "", &concern->spares_served);
}

/* ---- collecting concerns --------------------------------------------------------------- */

/* Is it the rejection of an input other than the weights that the version runs on? */
static bool rejects_mere_input(const struct search *search, const struct concern *concern)
{
    if (concern->finding->kind != FINDING_REJECTION) return false;
    return concern->item != search->version &&
           !provenance_runs_on(&search->concerns->provenance, concern->item);
}

static enum tally_err compare_behaviour(const struct search *search, struct concern *concern)
{
    const struct finding *finding = concern->finding;
    struct registration other;

    if (!inquiry_has(search->inquiry, FEATURE_BEHAVIOUR) ||
        !adverse_table[finding->kind].about_behaviour)
        return TALLY_OK;
    const enum tally_err err =
        registration_get(search->inquiry->entries, finding->subject, &other);

    concern->of_other_behaviour =
        registration_behaves_differently(&other, &concern->item->registration) ||
        rejects_mere_input(search, concern);
    if (concern->of_other_behaviour) concern->binding = false;
    return err;
}

static enum tally_err add_concern(struct search *search, const struct provenance_item *item,
                                  struct input_finding found)
{
    const struct finding *finding = found.finding;
    struct concerns *concerns = search->concerns;
    struct concern concern = {.finding = finding,
                              .item = item,
                              .reason = adverse_reason(&concerns->provenance, item, finding),
                              .binding = item->link == LINK_DECLARED
                                             ? found.facts->covers_declared
                                             : is_binding(search, item, &finding->authority)};
    bool ended = false;
    enum tally_err err = has_ended(search, &concern, &found.facts->exemption, &ended);

    if (err == TALLY_OK && !ended) err = compare_behaviour(search, &concern);
    inquiry_note(search->inquiry, finding->index);
    if (err != TALLY_OK || ended) return err;
    if (!input_findings_is_news(&search->findings, item, found, concern.binding))
        return TALLY_OK;
    return ARENA_APPEND(search->inquiry->entries->arena, concerns->items, concerns->count,
                        concern);
}

static enum tally_err add_concerns_of(struct search *search, const struct provenance_item *item)
{
    struct input_finding_list list;
    enum tally_err err = input_findings_of(&search->findings, item, &list);

    inquiry_note(search->inquiry, item->registration.index);
    for (uint32_t i = 0; i < list.count && err == TALLY_OK; i++) {
        const struct finding *finding = list.items[i].finding;

        if (search->only_assessments && finding->kind != FINDING_ASSESSMENT) continue;
        if (adverse_reaches(search->inquiry, &search->concerns->provenance, item, finding))
            err = add_concern(search, item, list.items[i]);
    }
    return err;
}

/* Read the provenance and its findings, but not those that the concerns' summary skips. */
static enum tally_err open_search(struct search *search, const char *subject,
                                  const struct registration *registration,
                                  const struct found_keys *found)
{
    struct inquiry *inquiry = search->inquiry;
    struct provenance *provenance = &search->concerns->provenance;
    struct current_findings *current = &search->concerns->current;
    enum tally_err err = provenance_read_current(inquiry->entries, inquiry->governance.level,
                                                 subject, registration, found, provenance);

    search->version = provenance->items;
    if (err == TALLY_OK)
        err = current_findings_read(inquiry, provenance, search->terms->changed_index, current);
    if (err == TALLY_OK) err = input_findings_open(inquiry, provenance, &search->findings);
    search->findings.summary = &current->summary;
    return err;
}

static enum tally_err find(struct inquiry *inquiry, const char *subject,
                           const struct registration *registration, const struct terms *terms,
                           struct concerns *concerns)
{
    struct search search = {.inquiry = inquiry, .concerns = concerns, .terms = terms};
    enum tally_err err = open_search(&search, subject, registration, inquiry->found);

    for (uint32_t i = 0; i < concerns->provenance.count && err == TALLY_OK; i++)
        err = add_concerns_of(&search, &concerns->provenance.items[i]);
    return err;
}

static const struct terms no_terms;

enum tally_err concerns_find(struct inquiry *inquiry, const char *subject,
                             const struct registration *registration,
                             struct concerns *ret_concerns)
{
    return concerns_find_for(inquiry, subject, registration, &no_terms, ret_concerns);
}

enum tally_err concerns_find_for(struct inquiry *inquiry, const char *subject,
                                 const struct registration *registration,
                                 const struct terms *terms, struct concerns *ret_concerns)
{
    *ret_concerns = (struct concerns){.count = 0};
    return find(inquiry, subject, registration, terms, ret_concerns);
}

enum tally_err concerns_find_assessments(struct inquiry *inquiry, const char *subject,
                                         const struct registration *registration,
                                         struct concerns *ret_concerns)
{
    struct search search = {.inquiry = inquiry,
                            .concerns = ret_concerns,
                            .terms = &no_terms,
                            .only_assessments = true};

    *ret_concerns = (struct concerns){.count = 0};
    enum tally_err err = open_search(&search, subject, registration, inquiry->found);

    for (uint32_t i = 0; i < ret_concerns->provenance.count && err == TALLY_OK; i++)
        err = add_concerns_of(&search, &ret_concerns->provenance.items[i]);
    return err;
}

uint32_t concern_effect(const struct inquiry *inquiry, const struct terms *terms,
                        const struct concerns *concerns, const struct concern *concern)
{
    const struct finding *finding = concern->finding;

    if (finding->kind == FINDING_ASSESSMENT && finding->detail < CONCERN_EFFECTS - 2)
        return (uint32_t)EFFECT_OF_TIER << finding->detail;
    if (concern->reason == REASON_NONE || concern->binding) return 0;
    /* A check of unlisted digests must know each finding that precedes the approval. */
    if (finding_since(finding) < terms->changed_index) return 0;
    if (!concern_in_effect(concern, inquiry->time_ms)) return 0;
    /* Only a verdict knows whether a quarantine under an emergency is binding. */
    if (finding->kind == FINDING_QUARANTINE && finding->label[0] != '\0') return 0;
    if (concerns_bind(concerns, finding)) return 0;
    return concern->spares_served ? EFFECT_OF_SPARING : EFFECT_OF_OUTSIDE_FINDING;
}

enum tally_err concerns_of_approval(struct inquiry *inquiry, const char *version,
                                    const struct registration *registration,
                                    struct bytes environment, const struct terms *terms,
                                    struct concerns *ret_concerns)
{
    struct concerns *concerns = ret_concerns;
    enum tally_err err = TALLY_OK;

    *concerns = (struct concerns){.count = 0};
    if (inquiry_has(inquiry, FEATURE_FINDING_SUMMARIES) && terms->approved &&
        !inquiry->with_history)
        err = finding_summary_get(inquiry->entries, registration, environment,
                                  &concerns->current.summary);
    if (err == TALLY_OK) err = find(inquiry, version, registration, terms, concerns);
    uint32_t missing = concerns->current.summary.omitted_effects;

    for (uint32_t i = 0; i < concerns->count && missing != 0; i++)
        missing &= ~concern_effect(inquiry, terms, concerns, &concerns->items[i]);
    if (err != TALLY_OK || missing == 0) return err;
    /* The findings that stood for the omitted ones have all ended. */
    return concerns_find_for(inquiry, version, registration, terms, concerns);
}

/* Only data sets are searched. The failures of a version that they were derived from would lead
 * back to its passes and their data. */
enum tally_err concerns_of_test_data(struct inquiry *inquiry, const char *data_set,
                                     struct concerns *ret_concerns)
{
    struct search search = {.inquiry = inquiry, .concerns = ret_concerns, .terms = &no_terms};
    const struct provenance *provenance = &ret_concerns->provenance;

    *ret_concerns = (struct concerns){.count = 0};
    enum tally_err err = open_search(&search, data_set, NULL, NULL);

    for (uint32_t i = 0; i < provenance->count && err == TALLY_OK; i++)
        if (provenance->items[i].what == ITEM_DATA)
            err = add_concerns_of(&search, &provenance->items[i]);
    return err;
}

bool concerns_bind(const struct concerns *concerns, const struct finding *finding)
{
    work_compare(concerns->count);
    for (uint32_t i = 0; i < concerns->count; i++)
        if (concerns->items[i].binding && concerns->items[i].finding->index == finding->index)
            return true;
    return false;
}

uint32_t concerns_reasons(const struct concerns *concerns, uint64_t time_ms, bool binding_only)
{
    uint32_t reasons = 0;

    for (uint32_t i = 0; i < concerns->count; i++) {
        const struct concern *concern = &concerns->items[i];

        if (binding_only && !concern->binding) continue;
        if (concern->reason != REASON_NONE && concern_in_effect(concern, time_ms))
            reasons |= UINT32_C(1) << concern->reason;
    }
    return reasons;
}

struct tally_cause concern_cause(const struct concern *concern, const char *kind)
{
    const struct finding *finding = concern->finding;

    return CAUSE(kind, finding->index, .subject = finding->subject,
                 .suite = finding->kind == FINDING_FAILURE ? finding->label : NULL);
}

/* ---- texts ----------------------------------------------------------------------------- */

const char *finding_fault_word(const struct finding *rollback)
{
    /* DeploymentFault of event.proto. */
    static const char *const faults[] = {"",          "mismatch", "health", "capacity",
                                         "cancelled", "quality",  "safety", "fairness"};

    return rollback->detail < COUNT(faults) ? faults[rollback->detail] : "other";
}

/* What happened to the item, as the predicate of a sentence. */
static const char *predicate_of(struct inquiry *inquiry, const struct finding *finding)
{
    switch (finding->kind) {
    case FINDING_REVOCATION:
        return "is revoked";
    case FINDING_QUARANTINE:
        if (finding->label[0] == '\0') return "is in quarantine";
        return inquiry_text(inquiry, "is in quarantine under an emergency for %s",
                            finding->label);
    case FINDING_WITHDRAWAL:
        return inquiry_text(inquiry, "is withdrawn with effect from %s",
                            inquiry_date(inquiry, finding->effective_ms));
    case FINDING_FAILURE:
        return inquiry_text(inquiry, "failed the %s test%s%s%s%s",
                            policy_word_text(POLICY_WORD_EVIDENCE, finding->detail),
                            finding->label[0] == '\0' ? "" : " ", finding->label,
                            finding->miss[0] == '\0' ? "" : ": ", finding->miss);
    case FINDING_STOPPING_ROLLBACK:
        return inquiry_text(inquiry, "was rolled back for %s", finding_fault_word(finding));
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

    if (names_have(&concerns->provenance.items[0].registration.located_on, item->subject))
        relation = ", the base of the newest approval of its identifier,";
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

const char *concern_denial_text(struct inquiry *inquiry, const struct concerns *concerns,
                                const struct concern *concern)
{
    const struct finding *failure = concern->finding;
    const char *text = concern_text(inquiry, concerns, concern);

    if (failure->kind != FINDING_FAILURE || concern->item == concerns->provenance.items)
        return text;
    return inquiry_text(
        inquiry,
        "%s; if that test is no longer run, two people can end the failure with "
        "'tally override --subject=%s --event=%" PRIu64 "'",
        text, failure->subject, failure->index);
}
