/* Judges the approvals of a recipe as the rules do (governance/rules/recipes/recipes.c).
 *
 * The rules judge them again for each version, because roles have scopes and rules match
 * subjects, tiers and kinds. This file therefore gives the rules' own functions a transition by
 * the recipe's service for each class of versions that the recipe covers. An approval counts if
 * it counts for one of them. Only the authors and evaluators of a future version are unknown,
 * and a clause can still exclude them. The causes in explain_loss() decide nothing. */
#include "ledger/views/recipes.h"

#include <stdlib.h>

#include "base/count.h"
#include "base/text/text.h"
#include "formats/event/feature.h"
#include "governance/authority/person.h"
#include "governance/eligibility/corrected.h"
#include "governance/policy/policy_clauses.h"
#include "governance/rules/view.h"
#include "governance/state/recipe.h"

enum { SUBJECTS_MAX = 64 }; /* the classes of models that are tried */

static const char model_prefix[] = "model/";

struct trial {
    const struct entries *entries;
    const struct policy *policy;
    const struct recipe *recipe;
    struct recipe_entry entry;
    struct recipe_approval *approvals; /* as in the entry; `lost` is NULL until it is judged */
    struct recipe_view *view;
};

/* ---- the subjects to try ---- */

/* Adds a scope that singles out models which the recipe covers. */
static enum tally_err add_scope(const struct trial *trial, struct bytes scope,
                                struct names *subjects)
{
    const char *subject = (const char *)arena_copy(trial->entries->arena, scope).data;
    char model[LIMIT_SUBJECT_SIZE + 1];

    if (subject == NULL) return TALLY_E_NO_MEMORY;
    if (!text_begins(subject, model_prefix) || subjects->count >= SUBJECTS_MAX) return TALLY_OK;
    const char *name = subject + strlen(model_prefix);
    struct text text = text_begin(model, sizeof model);

    text_put(&text, "%.*s", (int)strcspn(name, "/"), name);
    if (!recipe_patterns_match(&trial->recipe->models, "", model)) return TALLY_OK;
    return names_add(trial->entries->arena, subjects, subject);
}

/* A pattern stands for the models that no role and no rule singles out. */
static enum tally_err find_subjects(const struct trial *trial, struct names *subjects)
{
    const struct recipe_texts *patterns = &trial->recipe->models;
    struct arena *arena = trial->entries->arena;
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; i < patterns->count && i < SUBJECTS_MAX && err == TALLY_OK; i++) {
        const char *subject = arena_printf(arena, "%s%s", model_prefix, patterns->items[i]);

        err = subject == NULL ? TALLY_E_NO_MEMORY : names_add(arena, subjects, subject);
    }
    for (uint32_t i = 0; i < trial->policy->rules_count; i++) {
        const struct policy_match *match = &trial->policy->rules[i].match;

        for (uint32_t k = 0; k < match->subjects_count && err == TALLY_OK; k++)
            err = add_scope(trial, text_bytes(match->subjects[k]), subjects);
    }
    for (uint32_t i = 0; i < trial->entry.approvals_count && err == TALLY_OK; i++) {
        struct principal approver;
        bool found = false;

        err = principal_get(trial->entries, trial->approvals[i].by, &found, &approver);
        for (uint32_t k = 0; err == TALLY_OK && k < approver.roles_count; k++)
            err = add_scope(trial, approver.roles[k].scope, subjects);
    }
    return err;
}

/* ---- one class of versions ---- */

static enum tally_err explain_loss(const struct trial *trial, const struct facts *facts,
                                   const struct policy_recipe_need *need, uint32_t number)
{
    const struct approval *approval = &trial->entry.approvals[number];
    const struct policy_view *view = &facts->view.view;
    const struct policy_recipe_approval *given = &view->recipe_approvals[number];
    struct recipe_approval *to = &trial->approvals[number];
    struct ledger_key key = {.revoked = true};
    bool found = false, compromised = false;
    enum tally_err err = key_get(trial->entries, approval->key_id.bytes, &found, &key);

    if (err == TALLY_OK)
        err = compromise_check_record(trial->entries, &facts->compromises, approval->index,
                                      &compromised);
    if (given->person == POLICY_NOBODY || !view->persons[given->person].active) {
        struct principal approver = {.suspended = false};

        if (err == TALLY_OK) err = principal_get(trial->entries, to->by, &found, &approver);
        to->lost = approver.suspended
                       ? "the approver is suspended"
                       : "the approver was registered or reinstated with a compromised key";
    } else if (bytes_equal(approval->by, text_bytes(facts->view.responsible[view->actor]))) {
        to->lost = "the approver is responsible for the service";
    } else if ((view->persons[given->person].roles & need->roles) == 0) {
        to->lost =
            "the approver lacks the role that the policy requires for the recipe's models";
    } else {
        if (compromised)
            to->lost = "it depends on a compromised key";
        else if (key.revoked && !key.rotated)
            to->lost = "the key that signed it was revoked";
        else if ((given->roles & need->roles) == 0)
            to->lost = "the approver was suspended or lacked the role after approving";
        else if (need->max_age_ms != 0 && view->now_ms - given->time_ms > need->max_age_ms)
            to->lost = "it is older than the policy permits";
        to->again = to->lost != NULL;
        if (!to->again) to->lost = "the policy excludes the approver as proposer or owner";
    }
    return err;
}

/* Judges each approval alone by the clause, and counts how many the clause lacks. */
static enum tally_err try_clause(const struct trial *trial, const struct facts *facts,
                                 const struct policy_clause *clause, uint32_t *ret_missing)
{
    const struct policy_view *view = &facts->view.view;
    struct policy_view alone = *view;
    enum tally_err err = TALLY_OK;

    *ret_missing = clause->recipe.count;
    alone.recipe_approvals_count = 1;
    for (uint32_t i = 0; i < view->recipe_approvals_count && err == TALLY_OK; i++) {
        struct policy_miss miss = {.have = 0};

        alone.recipe_approvals = &view->recipe_approvals[i];
        (void)policy_clause_holds(clause, POLICY_EFFECT_REQUIRE, &alone, &miss);
        if (miss.have > 0) {
            trial->approvals[i].lost = "";
            trial->approvals[i].again = false;
            if (*ret_missing > 0) --*ret_missing;
        } else if (trial->approvals[i].lost == NULL) {
            err = explain_loss(trial, facts, &clause->recipe, i);
        }
    }
    if (*ret_missing > 0) trial->view->wanted_roles |= clause->recipe.roles;
    return err;
}

/* At least one recipe clause must hold, and so must those of every `require` and of one
 * `permit` that the service can use alone. */
static enum tally_err try_rules(const struct trial *trial, const struct facts *facts)
{
    struct recipe_validity *validity = &trial->view->validity;
    uint64_t required = 0, fewest = UINT64_MAX, permitted = UINT64_MAX;
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; i < trial->policy->rules_count; i++) {
        const struct policy_rule *rule = &trial->policy->rules[i];
        bool permits = rule->effect == POLICY_EFFECT_PERMIT;
        uint64_t most = 0;

        if (rule->effect == POLICY_EFFECT_FORBID ||
            !policy_matches(trial->policy, rule, &facts->view.view))
            continue;
        for (uint32_t k = 0; k < rule->clauses_count && err == TALLY_OK; k++) {
            const struct policy_clause *clause = &rule->clauses[k];
            struct policy_miss miss = {.have = 0};
            uint32_t missing = 0;

            if (clause->type == POLICY_CLAUSE_APPROVALS) permits = false;
            if (clause->type == POLICY_CLAUSE_ACTOR_ROLE)
                permits &= policy_clause_holds(clause, rule->effect, &facts->view.view, &miss);
            if (clause->type != POLICY_CLAUSE_RECIPE) continue;
            err = try_clause(trial, facts, clause, &missing);
            fewest = min_u64(fewest, missing);
            most = max_u64(most, missing);
        }
        if (rule->effect == POLICY_EFFECT_REQUIRE) required = max_u64(required, most);
        if (permits) permitted = min_u64(permitted, most);
    }
    if (fewest == UINT64_MAX) return err;
    if (permitted != UINT64_MAX) required = max_u64(required, permitted);
    const uint32_t missing = (uint32_t)max_u64(required, fewest);

    if (!validity->accepted || missing < validity->missing) validity->missing = missing;
    validity->accepted = true;
    return err;
}

/* The data of a recipe's versions can have any class. */
static enum tally_err try_classes(const struct trial *trial, struct view_maker *maker)
{
    enum tally_err err = TALLY_OK;

    if (!level_has(maker->facts->governance.level, FEATURE_DATA_CLASSES) ||
        !input_classes_matter(trial->policy))
        return try_rules(trial, maker->facts);
    for (uint32_t each = POLICY_CLASS_PUBLIC; each <= POLICY_CLASS_PERSONAL && err == TALLY_OK;
         each++) {
        maker->to->view.data_class = (enum policy_class)each;
        err = try_rules(trial, maker->facts);
    }
    return err;
}

/* Builds the policy's view of the transition for its subject, and tries each tier and kind. */
static enum tally_err try_subject(const struct trial *trial, struct view_maker *maker,
                                  uint8_t environment_kind)
{
    static const enum policy_kind kinds[] = {POLICY_KIND_ADAPTER, POLICY_KIND_FULL};
    const struct event *transition = maker->event;
    const size_t model_size =
        strlen(model_prefix) + strcspn(transition->subject + strlen(model_prefix), "/");
    struct policy_view *view = &maker->to->view;

    *view = (struct policy_view){.event = policy_event_of(transition->type),
                                 .subject = transition->subject,
                                 .environment = transition->environment,
                                 .environment_kind = environment_kind_word(environment_kind),
                                 .persons = maker->to->persons,
                                 .now_ms = maker->facts->govern->time_ms};
    maker->to->authors = (struct names){.count = 0};
    enum tally_err err = view_person(maker, transition->actor, &view->actor);

    if (err == TALLY_OK && view->actor == POLICY_NOBODY)
        err = entry_damaged(trial->entries, "service of a recipe");
    if (err == TALLY_OK) err = recipes_view(maker);
    if (err == TALLY_OK)
        err = about_get(trial->entries, transition->subject, model_size, &maker->model);
    if (err == TALLY_OK && maker->model.owner.size > 0)
        err = view_parties(maker, &maker->model.owner, 1, &view->owners);
    for (uint32_t tier = POLICY_TIER_LOW; tier <= trial->recipe->tier; tier++) {
        for (size_t i = 0; i < COUNT(kinds) && err == TALLY_OK; i++) {
            view->tier = (enum policy_tier)tier;
            view->kind = kinds[i];
            err = try_classes(trial, maker);
        }
    }
    return err;
}

/* ---- the recipe ---- */

static enum tally_err try_recipe(const struct trial *trial,
                                 const struct approval_check *checker,
                                 const struct event *proposal)
{
    struct govern govern = checker->govern;
    struct facts *facts = checker->facts;
    struct event transition = {.type = EVENT_STAGE_TRANSITIONED,
                               .actor = trial->recipe->service,
                               .environment = proposal->environment,
                               .transition.recipe = text_last_segment(proposal->subject)};
    struct view_maker maker = {.entries = trial->entries,
                               .event = &transition,
                               .policy = trial->policy,
                               .facts = facts,
                               .to = &facts->view};
    struct names subjects = {.count = 0};
    struct setting environment;
    uint8_t kind = 0;

    govern.entries = *trial->entries;
    facts->governance = checker->governance;
    facts->compromises = compromises_of(&checker->governance);
    facts->parties.count = 0;
    facts->recipe = NULL;
    facts_bind(facts, &govern);
    enum tally_err err = recipes_gather(&transition, facts);

    if (err == TALLY_OK)
        err = setting_of_environment(trial->entries, text_bytes(proposal->environment),
                                     &environment);
    if (err == TALLY_OK) err = corrected_kind(trial->entries, &environment, UINT64_MAX, &kind);
    if (err == TALLY_OK) err = find_subjects(trial, &subjects);
    for (uint32_t i = 0; i < subjects.count && err == TALLY_OK; i++) {
        transition.subject = subjects.items[i];
        err = try_subject(trial, &maker, kind);
    }
    return err;
}

static int compare_approvals(const void *left, const void *right)
{
    const struct recipe_approval *a = left, *b = right;

    return (a->index > b->index) - (a->index < b->index);
}

enum tally_err recipe_view(const struct approval_check *checker, const struct entries *entries,
                           const struct event *proposal, struct recipe_view *ret_view)
{
    static const char *const unjudged[] = {
        [RECIPE_OPEN] = "no rule of the policy in force accepts the recipe",
        [RECIPE_EXPIRED] = "the recipe has expired",
        [RECIPE_WITHDRAWN] = "the recipe was withdrawn"};
    struct trial trial = {entries, &checker->govern.policy.policy, &proposal->recipe,
                          .view = ret_view};
    struct recipe_validity *validity = &ret_view->validity;
    struct subject_state state;
    enum tally_err err = subject_state_of(entries, proposal->subject, &state);

    if (err == TALLY_OK) err = recipe_entry_get(entries, proposal->subject, &trial.entry);
    if (err != TALLY_OK) return err;
    const uint32_t count = trial.entry.approvals_count;

    trial.approvals = arena_zalloc(entries->arena, count, sizeof *trial.approvals);
    if (trial.approvals == NULL) return TALLY_E_NO_MEMORY;
    for (uint32_t i = 0; i < count; i++) {
        const struct approval *from = &trial.entry.approvals[i];

        trial.approvals[i] = (struct recipe_approval){(const char *)from->by.data, from->index,
                                                      from->time_ms, .lost = NULL};
    }
    *ret_view = (struct recipe_view){
        .validity = {.judged = true, .approvals = trial.approvals, .approvals_count = count}};
    if (state.ended)
        validity->state = RECIPE_WITHDRAWN;
    else if (checker->govern.time_ms >= proposal->recipe.expires_ms)
        validity->state = RECIPE_EXPIRED;
    else if (checker->govern.policy.version > 0)
        err = try_recipe(&trial, checker, proposal);
    for (uint32_t i = 0; i < count; i++)
        if (trial.approvals[i].lost == NULL)
            trial.approvals[i].lost = unjudged[validity->state];
    qsort(trial.approvals, count, sizeof *trial.approvals, compare_approvals);
    return err;
}

/* A recipe also waits for a person whose approval must be repeated. */
enum tally_err ledger_recipe_waits(const struct approval_check *checker,
                                   const struct entries *entries, const struct event *proposal,
                                   bool *ret_waiting)
{
    struct recipe_view view;
    struct principal service;
    bool found = false;
    enum tally_err err = recipe_view(checker, entries, proposal, &view);

    *ret_waiting = err == TALLY_OK && view.wanted_roles != 0;
    if (!*ret_waiting || checker->person == NULL) return err;
    for (size_t i = 0; i < view.validity.approvals_count; i++) {
        const struct recipe_approval *approval = &view.validity.approvals[i];

        if (!approval->again && strcmp(approval->by, checker->person) == 0)
            *ret_waiting = false;
    }
    err = principal_get(entries, proposal->recipe.service, &found, &service);
    if (err != TALLY_OK) return err;
    const uint64_t roles = roles_over(&checker->govern.policy.policy, &checker->principal,
                                      proposal->subject, checker->govern.time_ms);

    if (checker->principal.suspended || (roles & view.wanted_roles) == 0 ||
        bytes_equal(service.responsible, text_bytes(checker->person)))
        *ret_waiting = false;
    return TALLY_OK;
}
