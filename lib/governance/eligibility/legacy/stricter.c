#include "governance/eligibility/legacy/stricter.h"

#include <inttypes.h>
#include <strings.h>

#include "formats/event/feature.h"
#include "governance/authority/in_force.h"
#include "governance/eligibility/ancestry.h"
#include "governance/eligibility/corrected.h"
#include "governance/eligibility/input_classes.h"
#include "governance/eligibility/input_licences.h"
#include "governance/eligibility/premises.h"
#include "governance/eligibility/requirements.h"

/* ---- comparing clauses ----------------------------------------------------------------- */

static const char *next_line(const char *line)
{
    line += strcspn(line, "\n");
    return *line == '\0' ? line : line + 1;
}

/* Is each line of `some` also a line of `all`, ignoring case? */
static bool lines_among(const char *some, const char *all)
{
    for (; *some != '\0'; some = next_line(some)) {
        const size_t size = (size_t)(next_line(some) - some);
        const char *line = all;

        while (*line != '\0' && strncasecmp(line, some, size) != 0) line = next_line(line);
        if (*line == '\0') return false;
    }
    return true;
}

static bool is_as_strict(const struct requirement *met, const struct requirement *wanted)
{
    if (met->type != wanted->type || met->fingerprint != wanted->fingerprint) return false;
    if (met->type == POLICY_CLAUSE_LICENCES) return lines_among(met->suite, wanted->suite);
    if (met->test_data < wanted->test_data) return false;
    if (!thresholds_imply(&met->thresholds, &wanted->thresholds)) return false;
    if (met->type == POLICY_CLAUSE_DELAY) return met->span_ms >= wanted->span_ms;
    if (met->count < wanted->count) return false;
    if (wanted->span_ms == 0) return true; /* it sets no time limit */
    return met->span_ms != 0 && met->span_ms <= wanted->span_ms;
}

/* Count the seats of the clauses that are at least as strict as this approvals clause. */
static uint32_t count_seats(const struct requirements *all, const struct requirement *clause)
{
    uint32_t seats = 0;

    for (uint32_t i = 0; i < all->count; i++)
        if (is_as_strict(&all->items[i], clause)) seats += all->items[i].count;
    return seats;
}

/* A person fills only one seat, so the seats of like clauses add up. Each size is compared,
 * because the seats of smaller clauses need not have gone to different units or sites. */
static bool lacks_seats(const struct requirements *wanted, const struct requirements *met,
                        struct requirement clause)
{
    for (; clause.type == POLICY_CLAUSE_APPROVALS && clause.count > 0; clause.count--)
        if (count_seats(wanted, &clause) > count_seats(met, &clause)) return true;
    return false;
}

/* The first requirement of `wanted` that demands more than `met`; or NULL. */
static const struct requirement *requirements_unmet(const struct inquiry *inquiry,
                                                    const struct requirements *wanted,
                                                    const struct requirements *met)
{
    for (uint32_t i = 0; i < wanted->count; i++) {
        bool found = false;

        for (uint32_t k = 0; k < met->count && !found; k++)
            found = is_as_strict(&met->items[k], &wanted->items[i]);
        if (!found || (inquiry_has(inquiry, FEATURE_PREMISES) &&
                       lacks_seats(wanted, met, wanted->items[i])))
            return &wanted->items[i];
    }
    return NULL;
}

/* ---- the warnings ---------------------------------------------------------------------- */

static enum tally_err add_tier(struct inquiry *inquiry, const struct verdict *verdict,
                               struct warnings *warnings)
{
    const char *cause = "its model now has the tier";
    struct setting *models;
    uint32_t count = 0;
    uint64_t index = 0;
    uint8_t tier = 0;
    const enum tally_err err =
        ancestry_settings(inquiry, &verdict->concerns.provenance, false, &models, &count);

    for (uint32_t i = 0; i < count && err == TALLY_OK; i++) {
        if (models[i].grade <= tier) continue;
        tier = models[i].grade;
        if (i > 0) cause = "the model of a source version has the tier";
    }
    for (uint32_t i = 0; i < verdict->concerns.count; i++) {
        const struct finding *finding = verdict->concerns.items[i].finding;

        if (finding->kind != FINDING_ASSESSMENT || finding->detail <= tier) continue;
        tier = finding->detail;
        index = finding->index;
        cause = "a risk assessment gives it the tier";
    }
    if (tier <= verdict->terms.tier) return err;
    const char *text =
        inquiry_text(inquiry, "the version was approved at the risk tier %s, but %s %s",
                     policy_word_text(POLICY_WORD_TIER, verdict->terms.tier), cause,
                     policy_word_text(POLICY_WORD_TIER, tier));

    warnings_add(inquiry, warnings, CAUSE("stricter_tier", index, .unmet = text), text);
    return err;
}

/* Read the requirements that this version of the policy would set for the same approval. */
static enum tally_err read_requirements(struct inquiry *inquiry, const struct verdict *verdict,
                                        uint64_t policy_version, uint8_t environment_kind,
                                        struct requirements *ret_requirements)
{
    const struct policy_person somebody = {
        .kind = terms_automatic(&verdict->terms) ? POLICY_ACTOR_SERVICE : POLICY_ACTOR_HUMAN};
    struct arena *arena = inquiry->entries->arena;
    struct policy_view view = {.environment =
                                   (const char *)arena_copy(arena, verdict->environment).data,
                               .environment_kind = environment_kind_word(environment_kind),
                               .tier = (enum policy_tier)verdict->terms.tier,
                               .persons = &somebody,
                               .persons_count = 1};
    struct policy policy;
    enum tally_err err = in_force_decode(inquiry->entries, policy_version, &policy);

    if (view.environment == NULL) return TALLY_E_NO_MEMORY;
    if (err == TALLY_OK)
        err = ancestry_view_promotion(inquiry, &verdict->concerns.provenance, &view);
    if (err == TALLY_OK)
        err = input_classes_view_approved(inquiry, &verdict->concerns.provenance,
                                          &verdict->terms, &policy, &view, NULL);
    return err == TALLY_OK ? requirements_of(&policy, &view, arena, ret_requirements) : err;
}

/* Name the first threshold of a requirement that the approval did not have to meet. */
static const char *stricter_threshold(struct inquiry *inquiry, const struct requirement *wanted,
                                      const struct requirements *met)
{
    char text[THRESHOLD_TEXT_SIZE];

    for (uint32_t i = 0; i < wanted->thresholds.count; i++) {
        const struct thresholds one = {1, &wanted->thresholds.items[i]};
        bool implied = false;

        for (uint32_t k = 0; k < met->count && !implied; k++)
            implied = met->items[k].evidence_kind == wanted->evidence_kind &&
                      thresholds_imply(&met->items[k].thresholds, &one);
        if (!implied) return inquiry_text(inquiry, " (%s)", threshold_text(one.items, text));
    }
    return "";
}

static const char *requirement_text(struct inquiry *inquiry,
                                    const struct requirement *requirement,
                                    const struct requirements *met)
{
    switch (requirement->type) {
    case POLICY_CLAUSE_APPROVALS:
        return "further approvals";
    case POLICY_CLAUSE_EVIDENCE:
        return inquiry_text(inquiry, "further %s evidence%s",
                            policy_word_text(POLICY_WORD_EVIDENCE, requirement->evidence_kind),
                            stricter_threshold(inquiry, requirement, met));
    case POLICY_CLAUSE_RECIPE:
        return "further approvals of the recipe";
    case POLICY_CLAUSE_LICENCES:
        return "a narrower choice of licences";
    case POLICY_CLAUSE_DELAY:
        return "a longer waiting time";
    default:
        return "a shorter approval lifetime";
    }
}

/* Can further rules match the environment by its kind, since a correction or the upgrade to
 * feature level 4? */
static bool gained_rules(const struct verdict *verdict, const struct setting *environment)
{
    if (environment->corrections.count > 0) return true;
    if (verdict->terms.by_kind) return false;
    return !bytes_equal(verdict->environment,
                        text_bytes(environment_kind_word(environment->grade)));
}

/* Warn if the kind of the environment is nearer to production than at the approval. */
static enum tally_err add_kind(struct inquiry *inquiry, const struct verdict *verdict,
                               const struct setting *environment, uint8_t *ret_kind,
                               struct warnings *warnings)
{
    uint64_t index = 0;
    uint8_t earlier = 0;
    enum tally_err err = corrected_kind(inquiry->entries, environment, UINT64_MAX, ret_kind);

    if (err == TALLY_OK)
        err = corrected_kind(inquiry->entries, environment, verdict->stage.index, &earlier);
    for (uint32_t i = 0; i < environment->corrections.count; i++) {
        const struct correction *correction = &environment->corrections.items[i];

        inquiry_note(inquiry, correction->index);
        if (correction->kind == *ret_kind) index = correction->index;
    }
    if (err != TALLY_OK || *ret_kind <= earlier) return err;
    const char *text =
        inquiry_text(inquiry,
                     "the version was approved by the rules for an environment of the "
                     "kind %s, but the kind was corrected to %s (record %" PRIu64 ")",
                     environment_kind_word(earlier), environment_kind_word(*ret_kind), index);

    warnings_add(inquiry, warnings, CAUSE("stricter_policy", index, .unmet = text), text);
    return TALLY_OK;
}

/* Did a record after this one name an input for the item's weights under the item's model? */
static bool gained_input(const struct provenance_item *item, uint64_t index)
{
    for (uint32_t i = 0; i < item->registration.keys.count; i++) {
        const struct content *content = &item->contents[i];

        for (uint32_t k = 0; k < content->claims_count; k++)
            if (content->claims[k].index > index &&
                subject_same_top(content->claims[k].model, item->subject))
                return true;
    }
    return false;
}

/* Can further rules match the version by its ancestors, since the upgrade to feature level 5 or
 * since an input was declared after the approval? */
static bool inherited_rules(const struct inquiry *inquiry, const struct verdict *verdict)
{
    const struct provenance *provenance = &verdict->concerns.provenance;
    bool derived = false, changed = !verdict->terms.complete;

    if (!inquiry_has(inquiry, FEATURE_SOURCE_VERSIONS_INHERITED)) return false;
    for (uint32_t i = 0; i < provenance->count; i++) {
        if (!provenance_is_ancestor(&provenance->items[i])) continue;
        derived = i > 0;
        changed = changed || gained_input(&provenance->items[i], verdict->stage.index);
    }
    return derived && changed;
}

/* Compare with the policy in force. *requirements become those of that policy. */
static enum tally_err add_policy(struct inquiry *inquiry, const struct verdict *verdict,
                                 const struct setting *environment,
                                 struct requirements *requirements, struct warnings *warnings)
{
    const struct requirement *unmet;
    struct policy_note note;
    uint64_t version = 0;
    uint8_t environment_kind = 0;
    enum tally_err err = add_kind(inquiry, verdict, environment, &environment_kind, warnings);

    if (err == TALLY_OK) err = in_force_version(inquiry->entries, inquiry->time_ms, &version);
    inquiry_expect(inquiry, inquiry->governance.effective_ms);
    if (err != TALLY_OK || version == 0) return err;
    if (version == verdict->stage.policy && !gained_rules(verdict, environment) &&
        !inherited_rules(inquiry, verdict)) {
        bool has_class;

        err = premises_class_changed(inquiry, verdict, &has_class);
        if (err != TALLY_OK || !has_class) return err;
    }
    err = policy_note_get(inquiry->entries, version, &note);
    if (err == TALLY_OK)
        err = read_requirements(inquiry, verdict, version, environment_kind, requirements);
    if (err != TALLY_OK) return err;
    unmet = requirements_unmet(inquiry, requirements, &verdict->terms.requirements);
    if (unmet == NULL) return TALLY_OK;
    const char *text = requirement_text(inquiry, unmet, &verdict->terms.requirements);

    WARNINGS_PRINTF(inquiry, warnings, CAUSE("stricter_policy", note.index, .unmet = text),
                    "the policy in force (version %" PRIu64
                    ") is stricter than the terms of this approval: it requires %s",
                    version, text);
    return TALLY_OK;
}

/* ---- at feature level 6 ---------------------------------------------------------------- */

static bool is_about_inputs(const struct policy_clause *clause)
{
    if (clause->type == POLICY_CLAUSE_STATE)
        return clause->state.states == 1U << POLICY_STATE_UNTRACED;
    return clause->type == POLICY_CLAUSE_LICENCES || clause->type == POLICY_CLAUSE_BASE_OK ||
           clause->type == POLICY_CLAUSE_DATA_OK;
}

enum tally_err legacy_stricter_relax(struct arena *arena, bool knows_class,
                                     struct policy *policy)
{
    struct policy_rule *rules = arena_zalloc(arena, policy->rules_count, sizeof *rules);
    uint32_t count = 0;

    if (rules == NULL) return TALLY_E_NO_MEMORY;
    for (uint32_t i = 0; i < policy->rules_count; i++) {
        const struct policy_rule *whole = &policy->rules[i];
        struct policy_clause *left = arena_zalloc(arena, whole->clauses_count, sizeof *left);
        struct policy_rule rule = *whole;

        if (left == NULL) return TALLY_E_NO_MEMORY;
        rule.clauses = left;
        rule.clauses_count = rule.match.actors = 0;
        if (!knows_class) rule.match.classes = 0;
        for (uint32_t k = 0; k < whole->clauses_count; k++)
            if (is_about_inputs(&whole->clauses[k]))
                left[rule.clauses_count++] = whole->clauses[k];
        const bool matches_more =
            whole->match.actors != 0 || whole->match.classes != rule.match.classes;

        if (matches_more && rule.effect != POLICY_EFFECT_PERMIT) continue;
        if (rule.effect != POLICY_EFFECT_FORBID || rule.clauses_count == whole->clauses_count)
            rules[count++] = rule;
    }
    policy->rules = rules;
    policy->rules_count = count;
    return TALLY_OK;
}

/* Can the policy in force judge the inputs differently than the approval did? */
static enum tally_err may_differ(struct inquiry *inquiry, const struct verdict *verdict,
                                 const struct setting *environment, bool *ret_may)
{
    const struct provenance *provenance = &verdict->concerns.provenance;
    const struct requirements *met = &verdict->terms.requirements;
    struct input_licences licences = {.count = 0};
    uint64_t version = 0;
    uint8_t tier = 0;
    bool licensed = false;
    enum tally_err err = in_force_version(inquiry->entries, inquiry->time_ms, &version);

    if (err == TALLY_OK)
        err = ancestry_provable_tier(inquiry, &verdict->concerns, verdict->terms.tier, &tier);
    *ret_may = version != verdict->stage.policy || tier != verdict->terms.tier ||
               gained_rules(verdict, environment) || inherited_rules(inquiry, verdict) ||
               gained_input(provenance->items, verdict->stage.index);
    for (uint32_t i = 0; i < met->count; i++)
        licensed = licensed || met->items[i].type == POLICY_CLAUSE_LICENCES;
    if (err == TALLY_OK && licensed && !*ret_may) {
        err = input_licences_find(inquiry->entries, provenance, &licences);
        *ret_may = inquiry->compromises.from != 0;
    }
    for (uint32_t i = 0; i < licences.former_count; i++)
        *ret_may = *ret_may || licences.former[i].index > verdict->stage.index;
    if (err == TALLY_OK && !*ret_may) err = premises_class_changed(inquiry, verdict, ret_may);
    *ret_may = *ret_may && version != 0;
    return err;
}

enum tally_err legacy_stricter_warn(struct inquiry *inquiry, const struct verdict *verdict,
                                    struct requirements *requirements,
                                    struct warnings *warnings)
{
    const uint32_t count = warnings->count;
    struct setting environment;
    bool may = false;
    enum tally_err err =
        setting_of_environment(inquiry->entries, verdict->environment, &environment);

    if (err == TALLY_OK) err = add_tier(inquiry, verdict, warnings);
    if (err == TALLY_OK)
        err = add_policy(inquiry, verdict, &environment, requirements, warnings);
    if (err == TALLY_OK && inquiry_has(inquiry, FEATURE_PREMISES) && warnings->count == count)
        err = may_differ(inquiry, verdict, &environment, &may);
    if (err != TALLY_OK || !may) return err;
    return premises_warn_of_inputs(inquiry, verdict, warnings);
}
