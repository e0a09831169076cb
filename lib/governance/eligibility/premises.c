/* Decides the promotion of an approved version again (premises.h).
 *
 * The policy is neither read nor decoded while it is the one that decided the promotion, and
 * the tier, the data class and the digest of the inputs are the same. An approval from below
 * feature level 7 also needs the policy once any class is stated. Findings, deprecations and
 * archiving have warnings of their own, so the policy does not see newer ones.
 *
 * After an approval, evidence_counts() decides which results a clause counts. The evidence
 * clauses that hold in that way are removed from the decoded policy. The view has no results,
 * so the others fail. It has no attested inputs either, so `input_evidence` clauses hold. */
#include "governance/eligibility/premises.h"

#include <inttypes.h>

#include "crypto/hash.h"
#include "formats/event/feature.h"
#include "governance/authority/in_force.h"
#include "governance/eligibility/ancestry.h"
#include "governance/eligibility/corrected.h"
#include "governance/eligibility/input_classes.h"
#include "governance/eligibility/input_licences.h"
#include "governance/eligibility/legacy/stricter.h"
#include "governance/eligibility/requirements.h"
#include "governance/eligibility/training_data.h"
#include "governance/policy/policy_clauses.h"
#include "governance/policy/policy_text.h"
#include "governance/state/classes.h"

struct retrial {
    struct inquiry *inquiry;
    const struct verdict *verdict;
    struct evidence evidence;
    uint64_t version; /* of the policy */
    struct policy policy;
    struct policy_view view;
    struct policy_field fields[4];
    uint64_t corrected_index; /* the newest correction that was read; or 0 */
    struct policy_decision decision;
    const char *why; /* the promotion would be denied; or NULL */
};

static void hash_text(struct hash_state *state, const char *text)
{
    hash_update(state, text, strlen(text) + 1);
}

void premises_inputs_digest(const struct provenance *provenance, const struct policy_view *view,
                            bool licensed, struct tally_hash *ret_digest)
{
    struct hash_state state;

    hash_begin(&state);
    hash_text(&state, view->environment_kind == NULL ? "" : view->environment_kind);
    for (uint32_t i = 0; i < provenance->count; i++)
        if (provenance_by_makers(&provenance->items[i]))
            hash_text(&state, provenance->items[i].subject);
    hash_text(&state, "");
    for (uint32_t i = 0; licensed && i < view->licences_count; i++) {
        hash_text(&state, view->licences[i].input);
        hash_text(&state, view->licences[i].text);
    }
    hash_finish(&state, ret_digest);
}

static void hash_keys(struct hash_state *state, struct hashes keys)
{
    for (uint32_t i = 0; i < keys.count; i++) {
        hash_text(state, "key");
        hash_update(state, keys.items[i].bytes, sizeof keys.items[i].bytes);
    }
    hash_text(state, "");
}

void premises_digest(const struct provenance *provenance, const struct policy_view *view,
                     bool licensed, struct tally_hash *ret_digest)
{
    struct hash_state state;

    premises_inputs_digest(provenance, view, licensed, ret_digest);
    hash_begin(&state);
    hash_update(&state, ret_digest->bytes, sizeof ret_digest->bytes);
    for (uint32_t i = 0; i < provenance->count; i++) {
        const struct provenance_item *item = &provenance->items[i];
        const uint8_t use[] = {item->link == LINK_DECLARED, item->is_source_only};

        if (!provenance_by_makers(item)) continue;
        hash_update(&state, use, sizeof use);
        hash_keys(&state, item->registration.shared);
        hash_keys(&state, item->registration.overlaps);
    }
    hash_finish(&state, ret_digest);
}

/* ---- today's facts --------------------------------------------------------------------- */

static void note_correction(struct retrial *retrial, uint64_t index)
{
    inquiry_note(retrial->inquiry, index);
    if (index > retrial->corrected_index) retrial->corrected_index = index;
}

static enum tally_err put_licences(struct retrial *retrial)
{
    struct input_licences licences;
    const enum tally_err err = input_licences_find(
        retrial->inquiry->entries, &retrial->verdict->concerns.provenance, &licences);

    retrial->view.licences = licences.items;
    retrial->view.licences_count = licences.count;
    for (uint32_t i = 0; i < licences.former_count; i++)
        note_correction(retrial, licences.former[i].index);
    return err;
}

static enum tally_err put_class(struct retrial *retrial, const struct policy *policy)
{
    const struct verdict *verdict = retrial->verdict;
    uint64_t index;
    const enum tally_err err =
        input_classes_view_approved(retrial->inquiry, &verdict->concerns.provenance,
                                    &verdict->terms, policy, &retrial->view, &index);

    if (index != 0) note_correction(retrial, index);
    return err;
}

enum tally_err premises_class_changed(struct inquiry *inquiry, const struct verdict *verdict,
                                      bool *ret_changed)
{
    const struct terms *terms = &verdict->terms;
    const struct premises *then = &terms->premises;
    struct policy_view view = {.event = 0};
    struct policy policy;
    bool matters = then->is_classed;
    enum tally_err err = TALLY_OK;

    *ret_changed = false;
    if (!terms->of_level_7 && inquiry_has(inquiry, FEATURE_DATA_CLASSES) &&
        verdict->stage.policy != 0) {
        err = classes_exist(inquiry->entries, &matters);
        if (err == TALLY_OK && matters)
            err = in_force_decode(inquiry->entries, verdict->stage.policy, &policy);
        if (err == TALLY_OK && matters) matters = input_classes_matter(&policy);
    }
    if (err != TALLY_OK || !matters) return err;
    err = input_classes_view_approved(inquiry, &verdict->concerns.provenance, terms, NULL,
                                      &view, NULL);
    *ret_changed =
        (uint8_t)view.data_class != (then->is_classed ? then->applied_class : then->data_class);
    return err;
}

/* Read what tells whether anything has changed. */
static enum tally_err begin(struct inquiry *inquiry, const struct verdict *verdict,
                            struct retrial *ret_retrial)
{
    const struct entries *entries = inquiry->entries;
    struct setting environment;
    uint8_t kind = 0, tier = 0;
    enum tally_err err = setting_of_environment(entries, verdict->environment, &environment);

    *ret_retrial = (struct retrial){.inquiry = inquiry, .verdict = verdict};
    if (err == TALLY_OK) err = corrected_kind(entries, &environment, UINT64_MAX, &kind);
    for (uint32_t i = 0; err == TALLY_OK && i < environment.corrections.count; i++)
        note_correction(ret_retrial, environment.corrections.items[i].index);
    if (err == TALLY_OK)
        err = ancestry_provable_tier(inquiry, &verdict->concerns, verdict->terms.tier, &tier);
    ret_retrial->view.environment_kind = environment_kind_word(kind);
    ret_retrial->view.tier = (enum policy_tier)tier;
    inquiry_expect(inquiry, inquiry->governance.effective_ms);
    return err == TALLY_OK ? in_force_version(entries, inquiry->time_ms, &ret_retrial->version)
                           : err;
}

/* Read the policy, and the facts by which its rules match. */
static enum tally_err read_policy(struct retrial *retrial)
{
    const struct verdict *verdict = retrial->verdict;
    const struct provenance *provenance = &verdict->concerns.provenance;
    const char *recipe =
        terms_automatic(&verdict->terms) ? strchr(verdict->terms.recipe, '/') : NULL;
    struct policy_view *view = &retrial->view;
    enum tally_err err =
        in_force_decode(retrial->inquiry->entries, retrial->version, &retrial->policy);

    view->environment = inquiry_text(retrial->inquiry, "%.*s", (int)verdict->environment.size,
                                     (const char *)verdict->environment.data);
    view->states = verdict->terms.premises.states;
    if (ancestry_untraced(retrial->inquiry, provenance) != NULL)
        view->states |= 1U << POLICY_STATE_UNTRACED;
    for (uint32_t i = 1; i < provenance->declared_count; i++)
        *(provenance->items[i].what == ITEM_DATA ? &view->data : &view->base) =
            POLICY_INPUT_FINE;
    retrial->fields[0] = (struct policy_field){"environment", view->environment, 0};
    retrial->fields[1] = (struct policy_field){"from_stage", "registered", 0};
    retrial->fields[2] = (struct policy_field){"to_stage", "approved", 0};
    retrial->fields[3] = (struct policy_field){"recipe", recipe == NULL ? "" : recipe + 1, 0};
    view->fields = retrial->fields;
    view->by_recipe = recipe != NULL;
    view->fields_count = view->by_recipe ? 4 : 3;
    if (err == TALLY_OK) err = put_class(retrial, &retrial->policy);
    return err == TALLY_OK ? ancestry_view_promotion(retrial->inquiry, provenance, view) : err;
}

/* ---- the circumstances of the promotion ------------------------------------------------ */

static struct policy_person person_of(const struct retrial *retrial,
                                      const struct kept_signer *signer)
{
    struct policy_person person = {
        .id = signer->principal,
        .unit = signer->unit == 0 ? "" : inquiry_text(retrial->inquiry, "%u", signer->unit),
        .site = signer->site == 0 ? "" : inquiry_text(retrial->inquiry, "%u", signer->site),
        .kind = (enum policy_actor)signer->kind,
        .active = signer->active};

    for (uint32_t i = 0; i < signer->roles.count; i++)
        person.roles |= policy_role_bit(&retrial->policy, signer->roles.items[i]);
    return person;
}

static enum tally_err put_circumstances(struct retrial *retrial)
{
    const struct premises *then = &retrial->verdict->terms.premises;
    struct arena *arena = retrial->inquiry->entries->arena;
    struct policy_person *persons = arena_zalloc(arena, then->signers_count, sizeof *persons);
    struct policy_approval *votes = arena_zalloc(arena, then->consents_count, sizeof *votes);
    struct policy_recipe_approval *of_recipe =
        arena_zalloc(arena, then->consents_count, sizeof *of_recipe);
    struct policy_view *view = &retrial->view;

    if (persons == NULL || votes == NULL || of_recipe == NULL) return TALLY_E_NO_MEMORY;
    view->authors = then->authors;
    for (uint32_t i = 0; i < then->signers_count && i < POLICY_PERSONS_MAX; i++) {
        persons[i] = person_of(retrial, &then->signers[i]);
        if (evidence_is_author(&retrial->evidence, text_bytes(persons[i].id)))
            view->authors |= UINT64_C(1) << i;
    }
    for (uint32_t i = 0; i < then->consents_count; i++) {
        const struct kept_consent *given = &then->consents[i];

        if (given->meaning == 0)
            of_recipe[view->recipe_approvals_count++] = (struct policy_recipe_approval){
                given->signer, persons[given->signer].roles, given->time_ms};
        else
            votes[view->approvals_count++] =
                (struct policy_approval){.person = given->signer,
                                         .meaning = (enum policy_meaning)given->meaning,
                                         .time_ms = given->time_ms};
    }
    view->persons = persons;
    view->persons_count = then->signers_count;
    view->approvals = votes;
    view->recipe_approvals = of_recipe;
    view->requesters = then->requesters;
    view->evaluators = then->evaluators;
    view->deployers = then->deployers;
    view->owners = then->owners;
    view->incidents = then->incidents;
    view->unreviewed_breakglass = then->unreviewed_breakglass;
    view->requested_ms = then->requested_ms;
    view->now_ms = retrial->verdict->stage.time_ms;
    return TALLY_OK;
}

/* ---- evidence -------------------------------------------------------------------------- */

static bool has_relative_limit(const struct requirement *clause)
{
    for (uint32_t i = 0; i < clause->thresholds.count; i++)
        if (threshold_is_relative(clause->thresholds.items[i].kind)) return true;
    return false;
}

/* Mark the results that the clause counts, whatever their age, and count their suites. The
 * approval may have counted one on data that were declared as training data only later. */
static enum tally_err find_passes(const struct evidence *evidence,
                                  const struct requirement *clause, bool *passes,
                                  uint32_t *ret_suites)
{
    const struct result *results = evidence->results.items;
    struct test_data_list data = {.count = 0};
    enum tally_err err = TALLY_OK;

    if (clause->test_data != 0 && evidence->results.count > 0)
        err = test_data_get(evidence->inquiry->entries, &results[0].list, &data);
    for (uint32_t i = 0; i < evidence->results.count && err == TALLY_OK; i++) {
        const char *trained = NULL;

        if (results[i].owning_subject != evidence->model) test_data_bound(&data, i);
        err = training_data_find(evidence->inquiry->entries, FEATURE_LEVEL(FEATURE_TEST_SPLITS),
                                 evidence->provenance, &data, i, &trained);
        if (err == TALLY_OK && trained == NULL)
            err = evidence_counts(evidence, clause, i, &passes[i]);
        bool first = passes[i];

        for (uint32_t k = 0; k < i && first; k++)
            first = !passes[k] || !result_same_suite(&results[k], &results[i]);
        *ret_suites += first;
    }
    return err;
}

/* Does the clause count results of enough suites, and has a pass ended every miss? */
static enum tally_err evidence_holds(const struct evidence *evidence,
                                     const struct requirement *clause, bool *ret_holds)
{
    struct arena *arena = evidence->inquiry->entries->arena;
    const uint32_t count = evidence->results.count;
    bool *passes = arena_zalloc(arena, count, sizeof *passes);
    struct policy_view baselines = {.event = 0};
    uint32_t suites = 0;

    if (passes == NULL) return TALLY_E_NO_MEMORY;
    enum tally_err err = evidence_baselines(arena, evidence->terms, clause, &baselines);

    if (err == TALLY_OK) err = find_passes(evidence, clause, passes, &suites);
    const bool lacks_baseline = baselines.version_in_use == NULL &&
                                has_relative_limit(clause) &&
                                evidence->terms->premises.had_predecessor;

    *ret_holds = suites >= clause->count && !lacks_baseline;
    for (uint32_t i = 0; i < count && *ret_holds && err == TALLY_OK; i++) {
        struct threshold_miss miss;

        if (passes[i]) continue;
        err = evidence_misses(evidence, clause, i, &miss);
        *ret_holds = miss.outcome != THRESHOLD_MISSED;
        for (uint32_t k = 0; k < count && !*ret_holds && err == TALLY_OK; k++)
            if (passes[k]) err = evidence_ends_miss(evidence, clause, k, i, ret_holds);
    }
    return err;
}

/* ---- the decision ---------------------------------------------------------------------- */

/* Remove the evidence clauses that hold from a rule, and read the licences if it needs them. */
static enum tally_err settle(struct retrial *retrial, struct policy_rule *rule)
{
    struct arena *arena = retrial->inquiry->entries->arena;
    const struct policy_rule whole = *rule;
    struct policy_clause *left = arena_zalloc(arena, whole.clauses_count, sizeof *left);
    enum tally_err err = left == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;

    rule->clauses = left;
    rule->clauses_count = 0;
    for (uint32_t i = 0; i < whole.clauses_count && err == TALLY_OK; i++) {
        const struct policy_clause *clause = &whole.clauses[i];
        struct requirements wanted = {.count = 0};
        bool holds = false;

        if (clause->type == POLICY_CLAUSE_LICENCES && retrial->view.licences == NULL)
            err = put_licences(retrial);
        if (clause->type == POLICY_CLAUSE_EVIDENCE)
            err = requirements_add(&retrial->policy, clause, arena, &wanted);
        if (wanted.count > 0) err = evidence_holds(&retrial->evidence, wanted.items, &holds);
        if (!holds) left[rule->clauses_count++] = *clause;
    }
    return err;
}

/* Word the first rule that fails, as what the policy does. */
static const char *denial_text(const struct retrial *retrial, const struct policy *settled,
                               const struct policy_misses *found)
{
    const struct policy_rule *rule = policy_rule_of(settled, retrial->decision.failed[0]);
    char text[POLICY_TEXT_SIZE];

    if (rule == NULL) return "no rule permits it";
    for (uint32_t i = 0; i < found->count; i++) {
        const struct policy_miss *miss = &found->items[i];

        if (&settled->rules[miss->rule] != rule) continue;
        const struct policy_clause *clause = &rule->clauses[miss->clause];

        if (miss->lack == POLICY_LACK_LICENCE)
            return inquiry_text(retrial->inquiry, "for the rule %s, %s", rule->name,
                                policy_text_lack(clause, &retrial->view, miss, text));
        return inquiry_text(retrial->inquiry, "the rule %s requires %s", rule->name,
                            policy_text_clause(settled, clause, text));
    }
    return inquiry_text(retrial->inquiry, "the rule %s forbids it", rule->name);
}

/* Word the class, if the first rule that fails can have matched because of it. */
static const char *class_text(const struct retrial *retrial)
{
    const struct policy_rule *rule =
        policy_rule_of(&retrial->policy, retrial->decision.failed[0]);
    const struct policy_view *view = &retrial->view;

    if (retrial->decision.allowed || (rule != NULL && rule->match.classes == 0)) return "";
    if (view->data_class_of == NULL)
        return (view->unknown & FACT_DATA_CLASS) == 0
                   ? ""
                   : "; the version declares no data, so its data class is unknown";
    return inquiry_text(retrial->inquiry, "; the data class of %s is %s", view->data_class_of,
                        class_word((uint8_t)view->data_class));
}

static enum tally_err decide_again(struct retrial *retrial)
{
    struct arena *arena = retrial->inquiry->entries->arena;
    struct policy settled = retrial->policy;
    struct policy_rule *rules = arena_zalloc(arena, settled.rules_count, sizeof *rules);
    struct policy_misses *found = arena_alloc(arena, sizeof *found);
    enum tally_err err = TALLY_OK;

    if (rules == NULL || found == NULL) return TALLY_E_NO_MEMORY;
    if (!policy_view_valid(&retrial->view))
        return entry_damaged(retrial->inquiry->entries, "entry with the terms of an approval");
    settled.rules = rules;
    settled.rules_count = 0;
    for (uint32_t i = 0; i < retrial->policy.rules_count && err == TALLY_OK; i++) {
        struct policy_rule rule = retrial->policy.rules[i];

        if (!policy_matches(&settled, &rule, &retrial->view)) continue;
        err = settle(retrial, &rule);
        rules[settled.rules_count++] = rule;
    }
    if (err != TALLY_OK) return err;
    policy_decide(&settled, &retrial->view, &retrial->decision, found);
    if (!retrial->decision.allowed) retrial->why = denial_text(retrial, &settled, found);
    return TALLY_OK;
}

/* The warning names the newer policy, or else a newer correction. */
static enum tally_err warn(const struct retrial *retrial, struct warnings *warnings)
{
    const struct verdict *verdict = retrial->verdict;
    struct inquiry *inquiry = retrial->inquiry;
    const bool riskier = retrial->view.tier > verdict->terms.tier;
    const char *change = "";
    struct policy_note note = {.index = 0};
    enum tally_err err = TALLY_OK;

    if (retrial->why == NULL) return TALLY_OK;
    if (retrial->corrected_index > verdict->stage.index) {
        note.index = retrial->corrected_index;
        change = inquiry_text(inquiry, " after the correction in record %" PRIu64, note.index);
    }
    if (retrial->version != verdict->stage.policy)
        err = policy_note_get(inquiry->entries, retrial->version, &note);
    if (riskier)
        change = inquiry_text(inquiry, " now that the risk tier is %s and not %s",
                              policy_word_text(POLICY_WORD_TIER, retrial->view.tier),
                              policy_word_text(POLICY_WORD_TIER, verdict->terms.tier));
    const char *unmet = inquiry_text(inquiry, "would not give this approval%s: %s%s", change,
                                     retrial->why, class_text(retrial));

    WARNINGS_PRINTF(inquiry, warnings,
                    CAUSE(riskier ? "stricter_tier" : "stricter_policy", note.index,
                          .unmet = inquiry_text(inquiry, "the policy in force %s", unmet)),
                    "the policy in force (version %" PRIu64 ") %s", retrial->version, unmet);
    return err;
}

/* Does the policy accept recipes for some classes, but not this recipe for today's class? */
static bool class_excludes_recipe(const struct retrial *retrial)
{
    const struct policy_view *view = &retrial->view;
    const bool has_class = view->data_class != 0 || (view->unknown & FACT_DATA_CLASS) != 0;
    char why[POLICY_TEXT_SIZE];

    if (!inquiry_has(retrial->inquiry, FEATURE_DATA_CLASSES) || !view->by_recipe || !has_class)
        return false;
    for (uint32_t i = 0; i < retrial->policy.rules_count; i++) {
        const struct policy_rule *rule = &retrial->policy.rules[i];

        for (uint32_t k = 0; rule->match.classes != 0 && k < rule->clauses_count; k++)
            if (rule->clauses[k].type == POLICY_CLAUSE_RECIPE)
                return policy_recipe_counted(&retrial->policy, view, why) == 0;
    }
    return false;
}

enum tally_err premises_warn(struct inquiry *inquiry, const struct verdict *verdict,
                             struct requirements *requirements, struct warnings *warnings)
{
    const struct provenance *provenance = &verdict->concerns.provenance;
    const struct terms *terms = &verdict->terms;
    struct arena *arena = inquiry->entries->arena;
    struct retrial retrial;
    struct tally_hash inputs;
    bool changed = true;
    enum tally_err err = begin(inquiry, verdict, &retrial);

    if (err == TALLY_OK && retrial.version == verdict->stage.policy)
        err = premises_class_changed(inquiry, verdict, &changed);
    if (err == TALLY_OK && !changed) {
        if (terms->premises.licensed) err = put_licences(&retrial);
        premises_digest(provenance, &retrial.view, terms->premises.licensed, &inputs);
        if (retrial.view.tier == terms->tier && hash_equal(&inputs, &terms->premises.inputs))
            return err;
    }
    if (err == TALLY_OK) err = read_policy(&retrial);
    if (err == TALLY_OK) err = evidence_open(inquiry, provenance, terms, &retrial.evidence);
    if (err == TALLY_OK) err = put_circumstances(&retrial);
    if (err == TALLY_OK) err = decide_again(&retrial);
    if (err == TALLY_OK)
        err = requirements_of(&retrial.policy, &retrial.view, arena, requirements);
    if (err == TALLY_OK)
        err = requirements_add_permit(&retrial.policy, retrial.decision.permitted_by, false,
                                      arena, requirements);
    if (err != TALLY_OK) return err;
    const uint64_t lifetime_ms = requirements_lifetime_ms(requirements);

    if (retrial.why == NULL && lifetime_ms != 0 &&
        time_earlier(terms->expires_ms, time_after(verdict->stage.time_ms, lifetime_ms)) !=
            terms->expires_ms)
        retrial.why = "it requires a shorter approval lifetime";
    if (retrial.why == NULL && terms_automatic(terms) &&
        retrial.view.tier > terms->premises.tier_max)
        retrial.why = "the recipe does not cover that tier";
    if (retrial.why == NULL && class_excludes_recipe(&retrial))
        retrial.why = inquiry_text(
            inquiry, "no rule accepts the recipe for this version, whose data class is %s",
            class_word((uint8_t)retrial.view.data_class));
    return warn(&retrial, warnings);
}

/* The tier stays that of the approval, because another team can raise it. */
static enum tally_err decide_by_honest(struct inquiry *inquiry, struct verdict *verdict,
                                       uint64_t version)
{
    struct terms *terms = &verdict->terms;
    struct retrial retrial;
    enum tally_err err = begin(inquiry, verdict, &retrial);

    retrial.version = version;
    retrial.view.tier = (enum policy_tier)terms->tier;
    if (err == TALLY_OK) err = read_policy(&retrial);
    if (err == TALLY_OK)
        err = evidence_open(inquiry, &verdict->concerns.provenance, terms, &retrial.evidence);
    if (err == TALLY_OK) err = put_circumstances(&retrial);
    if (err == TALLY_OK) err = decide_again(&retrial);
    if (err != TALLY_OK) return err;
    const uint64_t lifetime_ms = policy_valid_for_ms(&retrial.policy, &retrial.view);

    if (!retrial.decision.allowed)
        verdict->reasons |= REASON(KEY_COMPROMISED);
    else if (lifetime_ms != 0)
        terms->expires_ms =
            time_earlier(terms->expires_ms, time_after(verdict->stage.time_ms, lifetime_ms));
    return TALLY_OK;
}

enum tally_err premises_judge_forged(struct inquiry *inquiry, struct verdict *verdict)
{
    const struct compromises *compromises = &inquiry->compromises;
    uint64_t version = verdict->stage.policy;
    bool is_forged = false;

    if (!inquiry_has(inquiry, FEATURE_FORGED_POLICIES) || verdict->terms.of_level_7)
        return TALLY_OK;
    if (version == 0) return TALLY_OK; /* no policy decided the approval */
    if (compromises->from == 0 || verdict->stage.index < compromises->from) return TALLY_OK;
    enum tally_err err = in_force_stand_in(inquiry->entries, compromises, &version);

    if (err == TALLY_OK)
        err = in_force_compromise(inquiry->entries, compromises, version, &is_forged);
    if (err != TALLY_OK || (!is_forged && version == verdict->stage.policy)) return err;
    if (!is_forged && terms_have_premises(&verdict->terms) &&
        verdict->stage.policy - version < POLICIES_BACK_MAX)
        return decide_by_honest(inquiry, verdict, version);
    verdict->reasons |= REASON(KEY_COMPROMISED);
    return TALLY_OK;
}

enum tally_err premises_warn_of_inputs(struct inquiry *inquiry, const struct verdict *verdict,
                                       struct warnings *warnings)
{
    static const struct policy_person somebody = {"", "", "", 0, POLICY_ACTOR_HUMAN, true};
    struct retrial retrial;
    enum tally_err err = begin(inquiry, verdict, &retrial);

    retrial.view.persons = &somebody;
    retrial.view.persons_count = 1;
    if (err == TALLY_OK) err = read_policy(&retrial);
    if (err == TALLY_OK)
        err = legacy_stricter_relax(inquiry->entries->arena, retrial.view.data_class != 0,
                                    &retrial.policy);
    if (err == TALLY_OK) err = decide_again(&retrial);
    return err == TALLY_OK ? warn(&retrial, warnings) : err;
}
