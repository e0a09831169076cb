#include "governance/rules/recipes/recipes.h"

#include <inttypes.h>
#include <stdio.h>

#include "crypto/hash.h"
#include "governance/policy/policy_recipe.h"
#include "governance/rules/authorisation.h"
#include "governance/rules/failures.h"
#include "governance/rules/recipes/match.h"
#include "governance/rules/release/twins.h"
#include "governance/rules/release/votes.h"

static struct match match_of(const struct govern *govern, const struct event *event,
                             struct facts *facts)
{
    return (struct match){
        .govern = govern,
        .entries = &govern->entries,
        .event = event,
        .facts = facts,
        .recipe = facts->recipe == NULL ? NULL : &facts->recipe->proposal.recipe,
        .inquiry = inquiry_of(&govern->entries, &facts->governance, govern->time_ms)};
}

static enum tally_err match_end(const struct match *match, enum tally_err err)
{
    return err == TALLY_OK && match->inquiry.out_of_memory ? TALLY_E_NO_MEMORY : err;
}

/* ---- proposals and approvals ---- */

static enum tally_err check_proposal(struct match *match)
{
    const struct recipe *recipe = &match->event->recipe;
    const uint64_t now_ms = match->govern->time_ms;
    struct principal *service = &match->facts->view.person;
    bool found = false, known = false;
    enum tally_err err = principal_get(match->entries, recipe->service, &found, service);

    if (err == TALLY_OK)
        err = subject_environment(match->entries, match->event->environment, &known);
    if (!known)
        MATCH_FAULT(match, RULE_RECIPE_INVALID, "environment/%s is not registered",
                    match->event->environment);
    if (!found || service->kind == POLICY_ACTOR_HUMAN)
        MATCH_FAULT(match, RULE_RECIPE_INVALID, "%s is not a registered service or robot",
                    recipe->service);
    if (recipe->expires_ms <= now_ms ||
        recipe->expires_ms - now_ms > RECIPE_DAYS_MAX * UINT64_C(86400000))
        MATCH_FAULT(match, RULE_RECIPE_INVALID, "the recipe must expire within %d days",
                    RECIPE_DAYS_MAX);
    return err;
}

/* facts->recipe stays NULL if there is no such recipe. */
static enum tally_err load(struct match *match, const char *path)
{
    const struct entries *entries = match->entries;
    struct recipe_facts *recipe = arena_zalloc(entries->arena, 1, sizeof *recipe);
    bool found;

    if (recipe == NULL) return TALLY_E_NO_MEMORY;
    recipe->path = path;
    enum tally_err err = recipe_entry_get(entries, path, &recipe->entry);
    if (err != TALLY_OK || recipe->entry.proposal.size == 0) return err;
    err = event_decode(recipe->entry.proposal, entries->arena, &recipe->proposal, NULL);
    if (err == TALLY_E_NO_MEMORY) return err;
    if (err != TALLY_OK || recipe->proposal.type != EVENT_RECIPE_PROPOSED)
        return entry_damaged(entries, "recipe");
    match->facts->recipe = recipe;
    match->recipe = &recipe->proposal.recipe;
    return principal_get(entries, match->recipe->service, &found, &recipe->service);
}

static void check_expiry(struct match *match)
{
    if (match->govern->time_ms < match->recipe->expires_ms) return;
    MATCH_FAULT(match, RULE_RECIPE_OVER, "%s expired at %s", match->facts->recipe->path,
                inquiry_date(&match->inquiry, match->recipe->expires_ms));
}

/* A person's new approval replaces that person's earlier one. */
static void check_approval(struct match *match)
{
    struct recipe_facts *recipe = match->facts->recipe;
    const struct recipe_entry *entry = &recipe->entry;
    const struct bytes actor = text_bytes(match->event->actor);

    check_expiry(match);
    while (recipe->position < entry->approvals_count &&
           !bytes_equal(entry->approvals[recipe->position].by, actor))
        recipe->position++;
    if (match->facts->actor.kind != POLICY_ACTOR_HUMAN)
        MATCH_FAULT(match, RULE_RECIPE_APPROVER, "only a person can approve a recipe");
    if (bytes_equal(recipe->service.responsible, actor))
        MATCH_FAULT(match, RULE_RECIPE_APPROVER, "%s is responsible for %s",
                    match->event->actor, match->recipe->service);
    if (recipe->position == RECIPE_APPROVALS_MAX)
        MATCH_FAULT(match, RULE_RECIPE_APPROVER, "%d other people have approved the recipe",
                    RECIPE_APPROVALS_MAX);
}

/* The rules about subjects deny an event about a recipe that is absent or withdrawn. */
static enum tally_err check_answer(struct match *match)
{
    const struct event *event = match->event;
    const enum tally_err err = load(match, event->subject);

    if (err != TALLY_OK || match->facts->recipe == NULL) return err;
    if (!hash_equal(&event->recipe_answer.proposal, &match->facts->subject.registration))
        MATCH_FAULT(match, RULE_RECIPE_OTHER, "%s was proposed by another event",
                    event->subject);
    if (event->type == EVENT_RECIPE_APPROVED) check_approval(match);
    return TALLY_OK;
}

static enum tally_err check_named(struct match *match)
{
    const char *path =
        inquiry_text(&match->inquiry, RECIPE_PREFIX "%s", match->event->transition.recipe);
    struct subject_state state = {.ended = false};
    bool found;

    if (match->inquiry.out_of_memory) return TALLY_E_NO_MEMORY;
    enum tally_err err = load(match, path);
    if (err != TALLY_OK) return err;
    if (match->facts->recipe == NULL) {
        MATCH_FAULT(match, RULE_RECIPE_ABSENT, "%s was never proposed", path);
        return TALLY_OK;
    }
    err = subject_state_find(match->entries, path, strlen(path), &found, &state);
    if (state.ended)
        MATCH_FAULT(match, RULE_RECIPE_OVER, "%s was withdrawn (record %" PRIu64 ")", path,
                    state.head_index);
    check_expiry(match);
    return err;
}

enum tally_err recipes_gather(const struct govern *govern, const struct event *event,
                              struct facts *facts)
{
    const bool answers =
        event->type == EVENT_RECIPE_APPROVED || event->type == EVENT_RECIPE_WITHDRAWN;

    if (!answers && event->type != EVENT_RECIPE_PROPOSED && event_recipe(event) == NULL)
        return TALLY_OK;
    struct match match = match_of(govern, event, facts);
    if (event->type == EVENT_RECIPE_PROPOSED) return match_end(&match, check_proposal(&match));
    return match_end(&match, answers ? check_answer(&match) : check_named(&match));
}

/* ---- the policy's view ---- */

/* Does this person answer for the service, or for this transition? */
static bool is_interested(const struct facts *facts, struct bytes person)
{
    for (uint32_t i = 0; i < facts->parties.count; i++)
        if (bytes_equal(facts->parties.items[i], person)) return true;
    return bytes_equal(facts->recipe->service.responsible, person);
}

static enum tally_err view_approval(struct view_maker *maker, const struct approval *approval,
                                    struct policy_recipe_approval *to)
{
    struct ledger_key key;
    bool found = false, compromised = false;
    enum tally_err err = key_get(maker->entries, approval->key_id.bytes, &found, &key);

    *to = (struct policy_recipe_approval){.time_ms = approval->time_ms};
    if (err == TALLY_OK)
        err = compromise_check_record(maker->entries, &maker->facts->compromises,
                                      approval->index, &compromised);
    if (err == TALLY_OK) err = view_person(maker, (const char *)approval->by.data, &to->person);
    if (err != TALLY_OK || to->person == POLICY_NOBODY || !found || compromised ||
        (key.revoked && !key.rotated) || is_interested(maker->facts, approval->by))
        return err;
    return votes_roles_kept(maker, approval, to->person, &to->roles);
}

enum tally_err recipes_view(struct view_maker *maker)
{
    struct recipe_facts *recipe = maker->facts->recipe;
    struct policy_view *view = &maker->to->view;
    enum tally_err err = TALLY_OK;

    if (recipe == NULL || event_recipe(maker->event) == NULL) return TALLY_OK;
    for (uint32_t i = 0; i < recipe->entry.approvals_count && err == TALLY_OK; i++)
        err = view_approval(maker, &recipe->entry.approvals[i], &recipe->approvals[i]);
    if (err != TALLY_OK) return err;
    view->by_recipe = true;
    view->recipe_approvals = recipe->approvals;
    view->recipe_approvals_count = recipe->entry.approvals_count;
    return view_parties(maker, recipe->entry.by.items, recipe->entry.by.count,
                        &view->requesters);
}

/* ---- automatic approvals ---- */

static void check_scope(struct match *match, const struct policy_view *view)
{
    const struct recipe *recipe = match->recipe;
    const struct event *event = match->event;
    const char *environment = match->facts->recipe->proposal.environment;

    if (strcmp(event->actor, recipe->service) != 0)
        MATCH_FAULT(match, RULE_RECIPE_SCOPE, "only %s may use the recipe", recipe->service);
    if (strcmp(event->environment, environment) != 0)
        MATCH_FAULT(match, RULE_RECIPE_SCOPE, "the recipe is for environment/%s", environment);
    if (!recipe_patterns_match(&recipe->models, "", match->model))
        MATCH_FAULT(match, RULE_RECIPE_SCOPE, "the recipe does not cover model/%s",
                    match->model);
    if (view->tier == 0 || (uint32_t)view->tier > recipe->tier)
        MATCH_FAULT(match, RULE_RECIPE_SCOPE,
                    "the version has the risk tier %s, but the recipe's highest tier is %s",
                    policy_word_text(POLICY_WORD_TIER, view->tier),
                    policy_word_text(POLICY_WORD_TIER, recipe->tier));
}

static enum tally_err check_approvers(struct match *match,
                                      const struct decide_governed *governed)
{
    struct recipe_facts *recipe = match->facts->recipe;
    char why[POLICY_TEXT_SIZE];
    enum tally_err err = TALLY_OK;

    recipe->counted = policy_recipe_counted(governed->policy, governed->view, why);
    if (recipe->counted == 0) MATCH_FAULT(match, RULE_RECIPE_UNAPPROVED, "%s", why);
    for (uint32_t i = 0; i < recipe->entry.approvals_count && err == TALLY_OK; i++)
        if ((recipe->counted >> i & 1) != 0)
            err = authorisation_add_record(match->entries, match->facts,
                                           recipe->entry.approvals[i].index);
    return err;
}

/* A renewal would otherwise let the service replace a result that somebody else retracted. */
static enum tally_err check_retractions(struct match *match, const struct registration *version,
                                        const struct terms *terms)
{
    const struct tally_hash *list = registration_results(version);
    uint32_t count = 0;
    enum tally_err err = TALLY_OK;

    if (terms->passes_count > 0) err = results_count(match->entries, list, &count);
    for (uint32_t i = 0; i < count && err == TALLY_OK; i++) {
        struct result result;

        err = result_get(match->entries, list, i, &result);
        if (err != TALLY_OK || result.retractor[0] == '\0' ||
            strcmp(result.retractor, match->event->actor) == 0)
            continue;
        for (uint32_t k = 0; k < terms->passes_count; k++)
            if (hash_equal(&terms->passes[k].event, &result.event))
                MATCH_FAULT(match, RULE_RECIPE_HISTORY,
                            "%s retracted a result that the version's approval depends on "
                            "(record %" PRIu64 ")",
                            result.retractor, result.index);
    }
    return err;
}

/* A recipe never reverses what people have decided or reported about the version. */
static enum tally_err check_history(struct match *match, const struct registration *version,
                                    const struct concerns *concerns)
{
    static const char *const reports[FINDING_KIND_LAST + 1] = {
        [FINDING_DEPRECATION] = "a deprecation",
        [FINDING_REJECTION] = "a rejection",
        [FINDING_ROLLBACK] = "a rollback",
        [FINDING_BREACH] = "a monitoring breach",
        [FINDING_INCIDENT] = "an open incident"};
    const struct event *event = match->event;
    struct terms terms;
    uint64_t withdrawal = 0;
    enum tally_err err =
        terms_get(match->entries, event->subject, text_bytes(event->environment), &terms);

    if (err == TALLY_OK)
        err =
            twins_newest_finding(match->entries, event->subject, text_bytes(event->environment),
                                 1U << FINDING_APPROVAL_WITHDRAWN, &withdrawal);
    if (err == TALLY_OK) err = check_retractions(match, version, &terms);
    if (err == TALLY_OK && terms.changed_index != 0 && !terms_automatic(&terms))
        MATCH_FAULT(match, RULE_RECIPE_HISTORY,
                    "the version's approval was %s (record %" PRIu64 ")",
                    match->facts->stage.approved ? "given without a recipe" : "withdrawn",
                    terms.changed_index);
    if (withdrawal != 0)
        MATCH_FAULT(match, RULE_RECIPE_HISTORY,
                    "the approval of a version with the same behaviour was withdrawn (record "
                    "%" PRIu64 ")",
                    withdrawal);
    for (uint32_t i = 0; i < concerns->count; i++) {
        const struct finding *finding = concerns->items[i].finding;

        if (concerns->items[i].item == concerns->provenance.items &&
            reports[finding->kind] != NULL)
            MATCH_FAULT(match, RULE_RECIPE_HISTORY,
                        "%s concerns the version's weights (record %" PRIu64 ")",
                        reports[finding->kind], finding->index);
    }
    return err;
}

static enum tally_err check_version(struct match *match, const struct decide_governed *governed)
{
    const char *version = match->event->subject, *model = version + strlen("model/");
    struct registration registration;
    struct concerns concerns = {.count = 0};
    enum tally_err err = registration_get(match->entries, version, &registration);

    (void)snprintf(match->model, sizeof match->model, "%.*s", (int)strcspn(model, "/"), model);
    check_scope(match, governed->view);
    if (err == TALLY_OK)
        err = concerns_find(&match->inquiry, version, &registration, &concerns);
    if (err == TALLY_OK) err = check_approvers(match, governed);
    if (err == TALLY_OK) err = match_origin(match, concerns.provenance.items);
    if (err == TALLY_OK) err = match_results(match);
    return err == TALLY_OK ? check_history(match, &registration, &concerns) : err;
}

enum tally_err recipes_gather_match(const struct govern *govern, const struct event *event,
                                    struct facts *facts)
{
    const struct decide_governed *governed = &facts->facts.governed;

    if (facts->recipe == NULL || event_recipe(event) == NULL || !facts->subject.registered)
        return TALLY_OK;
    struct match match = match_of(govern, event, facts);
    if (governed->policy != NULL && !governed->too_many)
        return match_end(&match, check_version(&match, governed));
    match_fault(&match, RULE_RECIPE_UNAPPROVED, "no policy decides the event");
    return TALLY_OK;
}

bool recipes_matched(const struct decide_recipe *recipe)
{
    for (uint32_t i = 0; i < RECIPE_RULES; i++)
        if (recipe->faults[i] != NULL) return false;
    return true;
}

void recipes_decide(const struct decide_recipe *recipe, struct failures *failures)
{
    for (uint32_t i = 0; i < RECIPE_RULES; i++)
        fail_if(failures, recipe->faults[i] != NULL, (enum rule)(RULE_RECIPE_ABSENT + i));
}

/* ---- state changes ---- */

enum tally_err recipes_terms(const struct govern *govern, const struct facts *facts,
                             struct terms *terms)
{
    struct recipe_facts *recipe = facts->recipe;

    if (recipe == NULL) return TALLY_OK;
    terms->recipe = recipe->path;
    terms->voters =
        arena_zalloc(govern->entries.arena, RECIPE_APPROVALS_MAX, sizeof *terms->voters);
    if (terms->voters == NULL) return TALLY_E_NO_MEMORY;
    for (uint32_t i = 0; i < recipe->entry.approvals_count; i++) {
        const struct approval *approval = &recipe->entry.approvals[i];

        if ((recipe->counted >> i & 1) != 0)
            terms->voters[terms->voters_count++] =
                (struct voter){(const char *)approval->by.data, approval->index};
    }
    for (uint32_t i = 0; i < recipe->proposal.recipe.suites_count; i++) {
        /* Each suite adds one requirement. */
        recipe->passes[i].requirement = (uint16_t)(terms->requirements.count + i + 1);
        if (terms_add_pass(govern->entries.arena, terms, &recipe->passes[i]) != TALLY_OK)
            return TALLY_E_NO_MEMORY;
    }
    return match_requirements(govern, &recipe->proposal.recipe, &terms->requirements);
}

enum tally_err recipes_change(const struct govern *govern, const struct event *event,
                              struct facts *facts)
{
    struct recipe_facts *recipe = facts->recipe;

    if (event->type == EVENT_RECIPE_PROPOSED) {
        const struct recipe_entry entry = {.proposal = event->bytes, .by = facts->parties};

        return recipe_entry_put(&govern->entries, event->subject, &entry);
    }
    if (event->type != EVENT_RECIPE_APPROVED) return match_store_origin(govern, event, facts);
    recipe->entry.approvals[recipe->position] =
        (struct approval){.event = event->hash,
                          .key_id = facts->actor_key,
                          .time_ms = govern->time_ms,
                          .index = govern->index,
                          .by = text_bytes(event->actor)};
    if (recipe->position == recipe->entry.approvals_count) recipe->entry.approvals_count++;
    return recipe_entry_put(&govern->entries, event->subject, &recipe->entry);
}
