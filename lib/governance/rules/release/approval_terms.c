/* Computes and stores the terms of a new approval (approval_terms.h).
 *
 * The terms are what later checks compare with the state: its voters, its tier and expiry, the
 * requirements of the policy and of a recipe, and the results that it depends on. Below feature
 * level 5 these are the results that the request lists or that met the recipe. From level 5 on
 * they include the newest result that each clause counts in each suite, with the baselines that
 * it was compared with, and the newest pass of every other suite.
 *
 * From level 5 on the terms are also computed before the decision, because a failure that they
 * do not clear denies the approval. */
#include "governance/rules/release/approval_terms.h"

#include "crypto/hash.h"
#include "formats/event/feature.h"
#include "governance/authority/person.h"
#include "governance/eligibility/concerns.h"
#include "governance/eligibility/corrected.h"
#include "governance/eligibility/premises.h"
#include "governance/eligibility/requirements.h"
#include "governance/policy/policy_clauses.h"
#include "governance/policy/policy_gate.h"
#include "governance/policy/policy_thresholds.h"
#include "governance/rules/authorisation.h"
#include "governance/rules/legacy/listed_passes.h"
#include "governance/state/application.h"
#include "governance/state/in_use.h"

/* ---- the results that count ------------------------------------------------------------ */

/* A metric can have several values, of which the least favourable one counts. */
static enum tally_err add_values(struct arena *arena, const struct metrics *from,
                                 const struct threshold *threshold, struct metric **items,
                                 uint32_t *count)
{
    const char *name = metrics_name(from, threshold->name);

    for (uint32_t i = 0; i < from->count; i++) {
        if (strcmp(from->items[i].name, name) != 0 ||
            strcmp(from->items[i].group, threshold->group) != 0)
            continue;
        if (ARENA_APPEND(arena, *items, *count, from->items[i]) != TALLY_OK)
            return TALLY_E_NO_MEMORY;
    }
    return TALLY_OK;
}

enum tally_err counted_results_keep_baselines(struct arena *arena,
                                              const struct policy_evidence_need *need,
                                              const struct policy_view *view,
                                              const struct policy_result *result,
                                              struct approval_pass *pass)
{
    struct metric *items = NULL;
    uint32_t count = 0;
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; i < need->thresholds.count && err == TALLY_OK; i++) {
        const struct threshold *threshold = &need->thresholds.items[i];
        const struct policy_result *baseline =
            threshold_is_relative(threshold->kind)
                ? policy_strictest_baseline(need, view, result, threshold)
                : NULL;

        if (baseline != NULL)
            err = add_values(arena, &baseline->metrics, threshold, &items, &count);
    }
    pass->compared = count > 0;
    pass->tests = result->test_digest;
    pass->baseline = (struct metrics){.count = count, .items = items};
    return err;
}

/* Without a clause (`requirement` is 0), a pass by the limits of any environment counts. */
static bool counts(const struct policy_evidence_need *need, uint32_t requirement,
                   const struct facts_view *facts, uint32_t position)
{
    struct policy_result result = facts->view.results[position];

    if (requirement == 0 && result.limits == POLICY_LIMITS_NONE &&
        facts->result_passed[position])
        result.limits = POLICY_LIMITS_MET;
    return policy_evidence_about(need, &result) &&
           policy_evidence_read(need, &facts->view, &result) == READING_PASS;
}

/* Depend on the result at `position` if it is the newest that the clause counts in its
 * suite. */
static enum tally_err add_if_newest(struct arena *arena, const struct facts_view *facts,
                                    const struct policy_evidence_need *need,
                                    uint32_t requirement, uint32_t position,
                                    struct terms *terms)
{
    const struct policy_view *view = &facts->view;
    const struct policy_result *result = &view->results[position];
    struct approval_pass pass = {.event = facts->result_events[position],
                                 .index = result->index,
                                 .kind = (uint8_t)result->kind,
                                 .suite = result->suite,
                                 .requirement = (uint16_t)requirement};

    if (!counts(need, requirement, facts, position)) return TALLY_OK;
    for (uint32_t i = 0; i < view->results_count; i++) {
        const struct policy_result *other = &view->results[i];

        if (other->index > result->index && strcmp(other->suite, result->suite) == 0 &&
            counts(need, requirement, facts, i))
            return TALLY_OK;
    }
    const enum tally_err err = counted_results_keep_baselines(arena, need, view, result, &pass);

    return err == TALLY_OK ? terms_add_pass(arena, terms, &pass) : err;
}

/* Add the newest result that each evidence clause of the terms counts in each suite, and the
 * newest pass of every other suite. */
static enum tally_err counted_results_add(struct arena *arena, const struct facts_view *view,
                                          struct terms *terms)
{
    const uint32_t count = view->view.results_count;
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; i < terms->requirements.count; i++) {
        const struct policy_evidence_need *need = terms->requirements.items[i].need;

        for (uint32_t k = 0; need != NULL && k < count && err == TALLY_OK; k++)
            err = add_if_newest(arena, view, need, i + 1, k, terms);
    }
    for (uint32_t i = 0; i < count && err == TALLY_OK; i++) {
        const struct policy_result *result = &view->results[i];
        const struct policy_evidence_need any_pass = {
            .kind = result->kind, .suite = "", .at_least = POLICY_VERDICT_PASSED};

        if (!terms_depend_on(terms, (uint8_t)result->kind, text_bytes(result->suite)))
            err = add_if_newest(arena, view, &any_pass, 0, i, terms);
    }
    return err;
}

/* ---- the terms ------------------------------------------------------------------------- */

static enum tally_err add_voters(const struct entries *entries, const struct event *event,
                                 const struct request *request, struct terms *terms)
{
    enum tally_err err = TALLY_OK;

    terms->voters =
        arena_zalloc(entries->arena, request->approvals_count, sizeof *terms->voters);
    if (terms->voters == NULL) return TALLY_E_NO_MEMORY;
    for (uint32_t i = 0; i < request->approvals_count && err == TALLY_OK; i++) {
        struct approval vote;
        bool withdrawn = false;

        if (request_vote_uncounted(request, i)) continue;
        err = approval_at(entries, &event->transition.request, i, &vote);
        if (err == TALLY_OK) err = retracted_get(entries, &vote.event, &withdrawn, NULL);
        if (err != TALLY_OK || withdrawn) continue;
        const char *principal = (const char *)arena_copy(entries->arena, vote.by).data;

        if (principal == NULL) return TALLY_E_NO_MEMORY;
        terms->voters[terms->voters_count++] = (struct voter){principal, vote.index};
    }
    return err;
}

enum tally_err approval_terms_make(const struct event *event, const struct facts *facts,
                                   struct terms *ret_terms)
{
    const struct decide_governed *governed = &facts->facts.governed;
    const bool requested = !hash_is_zero(&event->transition.request);
    struct terms *terms = ret_terms;
    enum tally_err err = TALLY_OK;

    *terms = (struct terms){
        .changed_index = facts->govern->index,
        .by_kind = level_has(facts->governance.level, FEATURE_ENVIRONMENT_KINDS),
        .complete = level_has(facts->governance.level, FEATURE_EVIDENCE_BY_CLAUSES),
        .of_level_7 = level_has(facts->governance.level, FEATURE_MARKED_APPROVAL_TERMS)};
    if (governed->policy != NULL) {
        struct policy_decision decision;

        policy_decide(governed->policy, governed->view, &decision, NULL);
        terms->tier = (uint8_t)governed->view->tier;
        err = requirements_of(governed->policy, governed->view, facts->entries->arena,
                              &terms->requirements);
        if (err == TALLY_OK)
            err = requirements_add_permit(governed->policy, decision.permitted_by,
                                          !terms->complete, facts->entries->arena,
                                          &terms->requirements);
    }
    const uint64_t lifetime_ms = requirements_lifetime_ms(&terms->requirements);

    if (lifetime_ms != 0) terms->expires_ms = time_after(facts->govern->time_ms, lifetime_ms);
    if (err == TALLY_OK && requested && !terms->complete)
        err = legacy_terms_add_listed(facts->entries, event, &facts->request, terms);
    if (err == TALLY_OK) err = recipes_terms(facts, terms);
    if (err != TALLY_OK || !terms->complete || governed->policy == NULL) return err;
    return counted_results_add(facts->entries->arena, &facts->view, terms);
}

enum tally_err approval_terms_gather(const struct event *event, struct facts *facts)
{
    struct inquiry inquiry = facts_inquiry(facts);
    struct concerns concerns;
    struct terms terms;

    if (event->type != EVENT_STAGE_TRANSITIONED ||
        !inquiry_has(&inquiry, FEATURE_EVIDENCE_BY_CLAUSES))
        return TALLY_OK;
    /* Without a failure, whether cleared or open, there is nothing to judge again. */
    if (!facts->usage.cleared && !facts->facts.assertion.failed) return TALLY_OK;
    if (facts->recipe != NULL && !recipes_matched(&facts->facts.recipe)) return TALLY_OK;
    enum tally_err err = approval_terms_make(event, facts, &terms);

    if (err == TALLY_OK)
        err = concerns_find_for(&inquiry, event->subject,
                                &facts->usage.provenance.items[0].registration, &terms,
                                &concerns);
    for (uint32_t i = 0; err == TALLY_OK && i < concerns.count; i++) {
        if (concerns.items[i].reason != REASON_EVALUATION_FAILED) continue;
        facts->facts.assertion.failed = true;
        facts->failure_text = concern_denial_text(&inquiry, &concerns, &concerns.items[i]);
    }
    return err;
}

/* ---- premises --------------------------------------------------------------------------- */

static bool keeps_premises(const struct facts *facts)
{
    return level_has(facts->governance.level, FEATURE_PREMISES) &&
           facts->facts.governed.policy != NULL;
}

/* ---- corrections and grants ------------------------------------------------------------ */

static bool is_denied(const struct govern *govern, const struct policy_view *uncorrected)
{
    struct policy_decision decision;

    policy_decide(&govern->policy.policy, uncorrected, &decision, NULL);
    return !decision.allowed;
}

bool approval_is_permitted(const struct govern *govern, const struct policy_view *view)
{
    char why[POLICY_TEXT_SIZE];

    if (is_denied(govern, view)) return false;
    return !view->by_recipe || policy_recipe_counted(&govern->policy.policy, view, why) != 0;
}

/* Take the role from the voter, and from its `person` in the view, if the promotion is still
 * allowed without it. Returns whether it was taken. */
static bool drop_if_needless(const struct govern *govern, const struct policy_view *view,
                             const struct principal *voter, struct held_role *role,
                             struct policy_person *person)
{
    const struct policy *policy = &govern->policy.policy;
    const uint64_t expires_ms = role->expires_ms;

    role->expires_ms = view->now_ms;
    person->roles = roles_over(policy, voter, view->subject, view->now_ms);
    if (approval_is_permitted(govern, view)) return true;
    role->expires_ms = expires_ms;
    person->roles |= role_bit(policy, role);
    return false;
}

/* Depend on a grant and those that it renewed, back to the one in force at record `index`. */
static enum tally_err add_grants_since(uint64_t grant, uint64_t index, struct facts *facts)
{
    enum tally_err err = authorisation_add_record(facts, grant);

    while (err == TALLY_OK && grant > index) {
        err = role_renewed_get(facts->entries, grant, &grant);
        if (err == TALLY_OK) err = authorisation_add_record(facts, grant);
    }
    return err;
}

/* Depend on the grants of the roles that the voter needs. The roles that began after the vote
 * are tried first, because they do not keep it from lapsing. */
static enum tally_err gather_grants(const struct policy_view *view, const struct approval *vote,
                                    struct policy_person *person, struct facts *facts)
{
    const struct policy *policy = &facts->in_force->policy;
    const uint64_t asked = policy_gate_roles(policy, view->event);
    struct principal *voter = &facts->view.person;
    bool kept[PRINCIPAL_ROLES_MAX] = {false};
    enum tally_err err =
        compromise_principal_get(facts->entries, &facts->compromises, person->id, voter);

    for (uint32_t i = 0; err == TALLY_OK && i < voter->roles_count; i++) {
        struct held_role *role = &voter->roles[i];

        if ((role_bit(policy, role) & asked) == 0 || !role_is_live(role, view->now_ms) ||
            !role_covers(role->scope, view->subject))
            continue;
        err = compromise_role_kept(facts->entries, &facts->compromises, vote->by, role,
                                   vote->index, true, &kept[i]);
        if (err == TALLY_OK && !kept[i] &&
            !drop_if_needless(facts->govern, view, voter, role, person))
            err = authorisation_add_record(facts, role->granted_index);
    }
    for (uint32_t i = 0; err == TALLY_OK && i < voter->roles_count; i++) {
        struct held_role *role = &voter->roles[i];
        /* The vote itself depends on the older grants that cover its subject. */
        const bool in_vote =
            role->granted_index <= vote->index && (!view->by_recipe || role->scope.size == 0);

        if (kept[i] && (in_vote || !drop_if_needless(facts->govern, view, voter, role, person)))
            err = add_grants_since(role->granted_index, vote->index, facts);
    }
    return err;
}

/* The roles through which the terms' clauses accept this result. Without them, the approval
 * would depend on other results. If a failure was cleared, any result can have done that. */
static uint64_t roles_behind_result(const struct terms *terms,
                                    const struct policy_result *result, bool may_clear)
{
    uint64_t roles = 0;

    for (uint32_t i = 0; i < terms->requirements.count; i++) {
        const struct policy_evidence_need *need = terms->requirements.items[i].need;

        if (need == NULL) continue; /* a recipe's test has no clause */
        if (may_clear && policy_evidence_about(need, result)) roles |= need->by_roles;
        for (uint32_t k = 0; k < terms->passes_count; k++)
            if (terms->passes[k].index == result->index &&
                terms->passes[k].requirement == i + 1)
                roles |= need->by_roles;
    }
    return roles;
}

/* List the positions of the person's results that do not depend on the grant. */
static enum tally_err find_independent(const struct entries *entries,
                                       const struct policy_view *view,
                                       const struct policy_person *person, uint64_t grant,
                                       struct indexes *positions)
{
    struct auth_chain of_grant, of_result;
    enum tally_err err = auth_chain_get(entries, CHAIN_OF_RECORD, grant, &of_grant);

    for (uint32_t i = 0; i < view->results_count && err == TALLY_OK; i++) {
        const struct policy_result *result = &view->results[i];
        bool depends = true;

        if (result->by != person - view->persons || result->retracted) continue;
        err = auth_chain_get(entries, CHAIN_OF_RECORD, result->index, &of_result);
        for (uint32_t k = 0; err == TALLY_OK && k < of_grant.count && depends; k++)
            depends = authorisation_implies(&of_result, &of_grant.items[k]);
        if (!depends) err = indexes_add(entries->arena, positions, i);
    }
    return err;
}

/* A clause asks for the roles that a recorder has now. A result depends only on the earlier
 * grants that were asked for at its time. From feature level 7 on, depend on others that the
 * promotion or its terms need. They are rare, so `terms` is all zeros until the first one. */
static enum tally_err gather_recorder_grants(const struct event *event,
                                             const struct policy_view *view,
                                             struct policy_person *person, struct terms *terms,
                                             struct facts *facts)
{
    const struct policy *policy = facts->facts.governed.policy;
    struct principal *recorder = &facts->view.person;
    bool has_result = false;

    for (uint32_t i = 0; i < view->results_count; i++)
        has_result |=
            view->results[i].by == person - view->persons && !view->results[i].retracted;
    if (!has_result || !level_has(facts->governance.level, FEATURE_CHAIN_HAS_RECORDER_GRANTS))
        return TALLY_OK;
    if (facts->recipe != NULL && !recipes_matched(&facts->facts.recipe)) return TALLY_OK;
    const uint64_t asked = authorisation_recorder_roles(policy);
    enum tally_err err =
        compromise_principal_get(facts->entries, &facts->compromises, person->id, recorder);

    for (uint32_t i = 0; err == TALLY_OK && i < recorder->roles_count; i++) {
        struct held_role *role = &recorder->roles[i];
        struct indexes results = {.count = 0};
        uint64_t needed = 0;

        if (role->granted_index != 0 && (role_bit(policy, role) & asked) != 0 &&
            role_is_live(role, view->now_ms) && role_covers(role->scope, view->subject))
            err = find_independent(facts->entries, view, person, role->granted_index, &results);
        if (err != TALLY_OK || results.count == 0) continue;
        if (terms->changed_index == 0) err = approval_terms_make(event, facts, terms);
        if (err != TALLY_OK) return err;
        for (uint32_t k = 0; k < results.count; k++)
            needed |= roles_behind_result(terms, &view->results[results.items[k]],
                                          facts->usage.cleared);
        if ((role_bit(policy, role) & needed) != 0 ||
            !drop_if_needless(facts->govern, view, recorder, role, person))
            err = authorisation_add_record(facts, role->granted_index);
    }
    return err;
}

/* A policy can be stricter for any kind. A former kind is replaced by the newest correction
 * that is not compromised, or by the next one if all later ones are. */
static enum tally_err gather_kind(struct policy_view view, struct facts *facts)
{
    const struct entries *entries = facts->entries;
    struct setting environment;
    uint8_t kind = 0;
    uint64_t replaced_by = 0;
    bool compromised = true;
    enum tally_err err =
        setting_of_environment(entries, text_bytes(view.environment), &environment);
    const struct corrections *all = &environment.corrections;

    if (err == TALLY_OK) err = corrected_kind(entries, &environment, UINT64_MAX, &kind);
    for (uint32_t i = all->count; err == TALLY_OK && i-- > 0;) {
        const uint8_t former = i == 0 ? environment.grade : all->items[i - 1].kind;

        view.environment_kind = environment_kind_word(former);
        if (compromised) replaced_by = all->items[i].index;
        err = compromise_check_record(entries, &facts->compromises, replaced_by, &compromised);
        if (err == TALLY_OK && former != kind && is_denied(facts->govern, &view))
            err = authorisation_add_record(facts, replaced_by);
    }
    return err;
}

/* Depend on the corrections without which the data could have a class that the policy
 * refuses. */
static enum tally_err gather_classes(const struct event *event, struct policy_view view,
                                     struct facts *facts)
{
    struct indexes needed;
    uint32_t refused = 0;

    if (facts->view.classes.corrected_index == 0 || is_denied(facts->govern, &view))
        return TALLY_OK;
    for (uint32_t each = 0; each <= POLICY_CLASS_PERSONAL; each++) {
        view.unknown &= ~(uint32_t)FACT_DATA_CLASS;
        view.data_class = (enum policy_class)event->data_class;
        input_classes_view(&(struct class_value){.highest = (uint8_t)each}, &view);
        if (!approval_is_permitted(facts->govern, &view)) refused |= 1U << each;
    }
    enum tally_err err = input_classes_needed(&facts->view.classes, refused, &needed);

    for (uint32_t i = 0; i < needed.count && err == TALLY_OK; i++)
        err = authorisation_add_record(facts, needed.items[i]);
    return err;
}

/* The policy must allow the promotion without all the grants and corrections on which it does
 * not depend, so each trial keeps the changes that the earlier ones made to the view. */
enum tally_err approval_premises_gather(const struct event *event, struct facts *facts)
{
    const struct input_licences *licences = &facts->view.licences;

    if (event->type != EVENT_STAGE_TRANSITIONED || !keeps_premises(facts)) return TALLY_OK;
    struct policy_view view = facts->view.view;
    struct policy_licence *all = arena_zalloc(
        facts->entries->arena, licences->count + licences->former_count, sizeof *all);
    struct policy_person persons[POLICY_PERSONS_MAX];
    struct terms terms = {.changed_index = 0};
    enum tally_err err = TALLY_OK;

    if (all == NULL) return TALLY_E_NO_MEMORY;
    view.persons = memcpy(persons, view.persons, view.persons_count * sizeof *persons);
    for (uint32_t i = 0; i < facts->approvals_count + view.recipe_approvals_count; i++) {
        const struct approval *vote =
            i < facts->approvals_count
                ? &facts->approvals[i]
                : recipes_counted(facts->recipe, i - facts->approvals_count);

        for (uint32_t k = 0; vote != NULL && k < view.persons_count && err == TALLY_OK; k++)
            if (bytes_equal(vote->by, text_bytes(persons[k].id)))
                err = gather_grants(&view, vote, &persons[k], facts);
    }
    for (uint32_t i = 0; i < view.persons_count && err == TALLY_OK; i++)
        err = gather_recorder_grants(event, &view, &persons[i], &terms, facts);
    for (uint32_t i = 0; i < licences->count; i++) all[i] = licences->items[i];
    view.licences = all;
    for (uint32_t i = 0; i < licences->former_count && err == TALLY_OK; i++) {
        all[view.licences_count++] = licences->former[i].licence;
        if (!is_denied(facts->govern, &view)) continue;
        view.licences_count--;
        err = authorisation_add_record(facts, licences->former[i].index);
    }
    if (err == TALLY_OK) err = gather_classes(event, view, facts);
    return err == TALLY_OK ? gather_kind(view, facts) : err;
}

/* ---- circumstances --------------------------------------------------------------------- */

/* Roles are kept by name, because a later policy can name further ones. */
static enum tally_err put_signer(const struct facts *facts, uint32_t position,
                                 struct principal *scratch, struct kept_signer *to)
{
    const struct entries *entries = facts->entries;
    const struct policy_view *view = &facts->view.view;
    const struct policy_person *person = &view->persons[position];
    enum tally_err err =
        compromise_principal_get(entries, &facts->compromises, person->id, scratch);

    *to = (struct kept_signer){
        .principal = person->id, .kind = (uint8_t)person->kind, .active = person->active};
    for (uint8_t i = (uint8_t)(position + 1); i > 0; i--) {
        const struct policy_person *other = &view->persons[i - 1];

        if (person->unit[0] != '\0' && strcmp(person->unit, other->unit) == 0) to->unit = i;
        if (person->site[0] != '\0' && strcmp(person->site, other->site) == 0) to->site = i;
    }
    if (err != TALLY_OK) return err;
    return role_names_over(entries->arena, scratch, view->subject, view->now_ms, &to->roles);
}

/* The view lists those who consent before all other persons. */
static void add_consent(struct premises *premises, struct kept_consent consent)
{
    premises->consents[premises->consents_count++] = consent;
    if (consent.signer >= premises->signers_count)
        premises->signers_count = consent.signer + 1U;
}

static enum tally_err put_signers(const struct facts *facts, struct premises *premises)
{
    const struct policy_view *view = &facts->view.view;
    struct principal *scratch = arena_alloc(facts->entries->arena, sizeof *scratch);
    enum tally_err err = TALLY_OK;

    premises->signers_count = 1;
    premises->signers =
        arena_zalloc(facts->entries->arena, view->persons_count, sizeof *premises->signers);
    premises->consents = arena_zalloc(facts->entries->arena,
                                      view->approvals_count + view->recipe_approvals_count,
                                      sizeof *premises->consents);
    if (scratch == NULL || premises->signers == NULL || premises->consents == NULL)
        return TALLY_E_NO_MEMORY;
    for (uint32_t i = 0; i < view->approvals_count; i++) {
        const struct policy_approval *given = &view->approvals[i];

        if (!given->stale)
            add_consent(premises, (struct kept_consent){given->person, (uint8_t)given->meaning,
                                                        given->time_ms});
    }
    for (uint32_t i = 0; i < view->recipe_approvals_count; i++) {
        const struct policy_recipe_approval *given = &view->recipe_approvals[i];

        if (given->roles != 0)
            add_consent(premises, (struct kept_consent){given->person, 0, given->time_ms});
    }
    for (uint32_t i = 0; i < premises->signers_count && err == TALLY_OK; i++)
        err = put_signer(facts, i, scratch, &premises->signers[i]);
    return err;
}

/* Fill in everything but tier_max, for an allowed promotion. */
static enum tally_err make_premises(const struct event *event, const struct facts *facts,
                                    struct premises *premises)
{
    const struct policy_view *view = &facts->view.view;

    if (!keeps_premises(facts)) return TALLY_OK;
    *premises =
        (struct premises){.licensed = (facts->in_force->asks[view->event] & ASKS_LICENCES) != 0,
                          .had_predecessor = view->version_in_use != NULL,
                          .unreviewed_breakglass = view->unreviewed_breakglass,
                          .tier_max = premises->tier_max,
                          .data_class = (uint8_t)event->data_class,
                          .applied_class = (uint8_t)view->data_class,
                          .states = view->states,
                          .incidents = view->incidents,
                          .requesters = view->requesters,
                          .authors = view->authors | view->named_authors,
                          .evaluators = view->evaluators,
                          .deployers = view->deployers,
                          .owners = view->owners,
                          .requested_ms = view->requested_ms};
    premises->is_classed = level_has(facts->governance.level, FEATURE_DATA_CLASSES) &&
                           (facts->in_force->asks[view->event] & ASKS_CLASSES) != 0;
    premises_digest(&facts->usage.provenance, view, premises->licensed, &premises->inputs);
    return put_signers(facts, premises);
}

/* ---- storing the terms ----------------------------------------------------------------- */

enum tally_err approval_terms_put(const struct event *event, const struct facts *facts)
{
    const struct entries *entries = facts->entries;
    const struct bytes environment = text_bytes(event->environment);
    struct terms terms;
    enum tally_err err = approval_terms_make(event, facts, &terms);

    if (err == TALLY_OK && !hash_is_zero(&event->transition.request))
        err = add_voters(entries, event, &facts->request, &terms);
    if (err == TALLY_OK) err = make_premises(event, facts, &terms.premises);
    if (err == TALLY_OK) err = transition_environment_put(entries, &event->hash, environment);
    if (err == TALLY_OK) err = terms_put(entries, event->subject, environment, &terms);
    if (err != TALLY_OK) return err;
    if (!terms.complete) return legacy_terms_index(entries, event, &terms);
    const struct registration *version = &facts->usage.provenance.items[0].registration;

    if (!level_has(facts->governance.level, FEATURE_HOSTED_LISTS_PER_MODEL))
        err = hosted_index_add(entries, version->hosted, environment, event->subject);
    if (err != TALLY_OK) return err;
    return approved_artifacts_add(entries, event->subject, version, event->environment);
}
