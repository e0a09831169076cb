#include "governance/rules/authorisation.h"

#include "crypto/hash.h"
#include "formats/event/feature.h"
#include "formats/event/outcome.h"
#include "governance/authority/person.h"
#include "governance/policy/policy_clauses.h"
#include "governance/policy/policy_gate.h"
#include "governance/policy/policy_thresholds.h"
#include "governance/rules/artifacts/endings.h"
#include "governance/rules/artifacts/evidence.h"
#include "governance/rules/artifacts/input_evidence.h"
#include "governance/rules/artifacts/result_uses.h"
#include "governance/rules/artifacts/signers_authority.h"
#include "governance/rules/govern.h"

/* Returns false if the chain is full. */
static bool add_item(struct auth_chain *auth_chain, const struct auth_chain_item *item)
{
    uint32_t at = 0;

    while (at < auth_chain->count && auth_chain->items[at].line < item->line) at++;
    if (at < auth_chain->count && auth_chain->items[at].line == item->line) {
        if (auth_chain->items[at].index < item->index)
            auth_chain->items[at].index = item->index;
        return true;
    }
    if (auth_chain->count == AUTH_CHAIN_MAX) return false;
    memmove(&auth_chain->items[at + 1], &auth_chain->items[at],
            (auth_chain->count - at) * sizeof *auth_chain->items);
    auth_chain->items[at] = *item;
    auth_chain->count++;
    return true;
}

bool authorisation_implies(const struct auth_chain *chain, const struct auth_chain_item *item)
{
    for (uint32_t i = 0; i < chain->count; i++)
        if (chain->items[i].line == item->line) return chain->items[i].index >= item->index;
    return false;
}

uint64_t authorisation_recorder_roles(const struct policy *policy)
{
    uint64_t roles = 0;

    for (uint32_t i = 0; i < policy->rules_count; i++)
        for (uint32_t k = 0; k < policy->rules[i].clauses_count; k++)
            if (policy->rules[i].clauses[k].type == POLICY_CLAUSE_EVIDENCE)
                roles |= policy->rules[i].clauses[k].evidence.by_roles;
    return roles;
}

/* The roles that signers can need beyond the policy's rules for this type: those that a
 * promotion requires for a vote or a result, and the right to revoke for an override. */
static uint64_t asked_elsewhere(const struct policy *policy, const struct event *event)
{
    if (event->type == EVENT_CORRECTION_RECORDED)
        return policy_gate_roles(policy, policy_event_of(EVENT_VERSION_REVOKED));
    if (event->type == EVENT_APPROVAL_GRANTED || event->type == EVENT_RECIPE_APPROVED)
        return policy_gate_roles(policy, policy_event_of(EVENT_STAGE_TRANSITIONED));
    return evidence_adds(event) ? authorisation_recorder_roles(policy) : 0;
}

uint64_t authorisation_roles(const struct policy *policy, const struct event *event)
{
    return policy_gate_roles(policy, policy_event_of(event->type)) |
           asked_elsewhere(policy, event);
}

static bool is_asked(const struct event *event, const struct facts *facts,
                     const struct held_role *role, uint64_t asked)
{
    if (facts->in_force->version == 0) return role_may(role->role, event->type);
    /* Any role can be the reason why a signer counts for the release of a base. */
    return event_sets_base_status(event, STATUS_RELEASED) ||
           (role_bit(&facts->in_force->policy, role) & asked) != 0;
}

/* Depend on the signer's key and registration, and on each role that could be why the event is
 * allowed. `asked` has the bits of the roles that the policy requires, if one is in force. */
static enum tally_err add_signer(const struct event *event, const struct ledger_key *key,
                                 uint64_t asked, struct facts *facts)
{
    const struct auth_chain_item own = {.line = key->line, .index = facts->facts.index};
    struct principal signer;
    bool found, known = true;
    enum tally_err err = principal_get(facts->entries, key->principal, &found, &signer);

    authorisation_add_signature(facts, &own);
    if (err == TALLY_OK) err = authorisation_add_record(facts, key->enrolled_index);
    if (err == TALLY_OK)
        err = compromise_check_principal(facts->entries, &facts->compromises, &signer, &known);
    if (!known) facts->facts.trust.unconfirmed = true;
    if (err == TALLY_OK) err = authorisation_add_record(facts, signer.registered_index);
    if (err == TALLY_OK &&
        level_has(facts->governance.level, FEATURE_CHAIN_HAS_REINSTATEMENTS) &&
        signer.reinstated_index != 0 && !signer.suspended)
        err = authorisation_add_record(facts, signer.reinstated_index);
    for (uint32_t i = 0; err == TALLY_OK && i < signer.roles_count; i++) {
        const struct held_role *role = &signer.roles[i];

        if (!role_covers(role->scope, event->subject)) continue;
        if (is_asked(event, facts, role, asked))
            err = authorisation_add_record(facts, role->granted_index);
    }
    return err;
}

/* An approval keeps its clauses, so it can accept a result through a role that the policy in
 * force does not ask for. Depend on the grants of such roles too. */
static enum tally_err add_roles_of_approvals(const struct event *event, uint64_t asked,
                                             struct facts *facts)
{
    struct names accepted = {.count = 0};
    bool is_read = false;
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; i < facts->actor.roles_count && err == TALLY_OK; i++) {
        const struct held_role *role = &facts->actor.roles[i];

        if (role->granted_index == 0 || !role_covers(role->scope, event->subject) ||
            is_asked(event, facts, role, asked))
            continue;
        if (!is_read) err = result_uses_roles(event, facts, &accepted);
        is_read = true;
        for (uint32_t k = 0; k < accepted.count && err == TALLY_OK; k++)
            if (bytes_equal(role->name, text_bytes(accepted.items[k])))
                err = authorisation_add_record(facts, role->granted_index);
    }
    return err;
}

/* Do later decisions need this event's authorisation chain? */
static bool is_looked_at(const struct event *event)
{
    switch (event->type) {
    case EVENT_POLICY_PUBLISHED:
    case EVENT_PRINCIPAL_REGISTERED:
    case EVENT_PRINCIPAL_UPDATED:
    case EVENT_PRINCIPAL_REINSTATED:
    case EVENT_KEY_ENROLLED:
    case EVENT_KEY_ROTATED:
    case EVENT_ROLE_GRANTED:
    case EVENT_DELEGATION_GRANTED:
    case EVENT_APPROVAL_GRANTED:
    case EVENT_RECIPE_APPROVED:
    case EVENT_STAGE_TRANSITIONED:
    case EVENT_CORRECTION_RECORDED:
        return true;
    default:
        return event_releases(event) || evidence_adds(event) ||
               event_type_info(event->type)->effect == EFFECT_RETRACTS;
    }
}

/* False for the events whose authorisation chain is not checked below feature level 3. */
static bool was_looked_at(const struct event *event)
{
    return event->type != EVENT_STAGE_TRANSITIONED &&
           event->type != EVENT_CORRECTION_RECORDED &&
           event_type_info(event->type)->effect != EFFECT_RETRACTS;
}

/* Below feature level 4 the authorisation chain of a release has no effect. It is stored for
 * the upgrade. */
static bool is_early_release(const struct event *event, const struct facts *facts)
{
    return !level_has(facts->governance.level, FEATURE_COMPROMISE_UNDOES_RELEASES) &&
           event_releases(event);
}

/* Older feature levels allow some events whatever their chains contain. */
static bool chain_never_denies(const struct event *event, const struct facts *facts)
{
    if (is_early_release(event, facts)) return true;
    return !was_looked_at(event) &&
           !level_has(facts->governance.level, FEATURE_COMPROMISE_REACHES_DECISIONS);
}

enum tally_err authorisation_gather(const struct event *event, struct facts *facts)
{
    const struct decide_trust trust = facts->facts.trust;
    const struct policy *policy =
        facts->in_force->version == 0 ? NULL : &facts->in_force->policy;
    enum tally_err err = TALLY_OK;

    facts->auth_chain = NULL; /* the root keys depend on no other key */
    if (facts->facts.root.authorised) return TALLY_OK;
    if (!is_looked_at(event) && !input_evidence_helps(event, facts)) return TALLY_OK;
    facts->auth_chain = arena_alloc(facts->entries->arena, sizeof *facts->auth_chain);
    if (facts->auth_chain == NULL) return TALLY_E_NO_MEMORY;
    facts->auth_chain->count = 0;
    uint64_t asked =
        policy == NULL ? 0 : policy_gate_roles(policy, policy_event_of(event->type));

    if (policy != NULL && level_has(facts->governance.level, FEATURE_CHAIN_HAS_INDIRECT_ROLES))
        asked |= asked_elsewhere(policy, event);
    for (uint32_t i = 0; i < facts->signers_count && err == TALLY_OK; i++)
        err = add_signer(event, &facts->signers[i].key, asked, facts);
    for (uint32_t i = 0; i < facts->approvals_count && err == TALLY_OK; i++)
        err = authorisation_add_record(facts, facts->approvals[i].index); /* a vote */
    if (err == TALLY_OK && facts->facts.delegation.used_index != 0)
        err = authorisation_add_record(facts, facts->facts.delegation.used_index);
    if (err == TALLY_OK &&
        level_has(facts->governance.level, FEATURE_CHAIN_HAS_RECORDER_GRANTS) &&
        evidence_adds(event))
        err = add_roles_of_approvals(event, asked, facts);
    /* The service's last update named the giver. */
    if (err == TALLY_OK && event->type == EVENT_DELEGATION_GRANTED)
        err = authorisation_add_record(facts, facts->target.updated_index);
    if (chain_never_denies(event, facts)) facts->facts.trust = trust;
    return err;
}

static bool compares_units(const struct policy *policy, const struct policy_view *view)
{
    for (uint32_t i = 0; i < policy->rules_count; i++) {
        const struct policy_rule *rule = &policy->rules[i];

        for (uint32_t k = 0; k < rule->clauses_count; k++)
            if (rule->clauses[k].type == POLICY_CLAUSE_APPROVALS &&
                rule->clauses[k].approvals.distinct != POLICY_DISTINCT_PERSON &&
                policy_matches(policy, rule, view))
                return true;
    }
    return false;
}

enum tally_err authorisation_gather_units(struct facts *facts)
{
    const struct policy *policy = facts->facts.governed.policy;
    const struct policy_view *view = &facts->view.view;
    struct principal *principal = &facts->view.person;
    enum tally_err err = TALLY_OK;

    if (!level_has(facts->governance.level, FEATURE_CHAIN_HAS_UNITS) ||
        facts->auth_chain == NULL || policy == NULL || !compares_units(policy, view))
        return TALLY_OK;
    for (uint32_t i = 0; i < view->approvals_count && err == TALLY_OK; i++) {
        const struct policy_person *person = &view->persons[view->approvals[i].person];
        bool found;

        if (person->unit[0] == '\0' && person->site[0] == '\0') continue;
        err = principal_get(facts->entries, person->id, &found, principal);
        if (err == TALLY_OK) err = authorisation_add_record(facts, principal->updated_index);
    }
    return err;
}

static bool may_have_failure(const struct content *content)
{
    for (uint32_t i = 0; i < content->findings.count; i++)
        if (content->findings.items[i].kind == FINDING_FAILURE) return true;
    return content->older != NULL && content->older->newest_index != 0;
}

enum tally_err authorisation_uses_authority(const struct event *event,
                                            const struct facts *facts, bool *ret_uses)
{
    struct provenance provenance;

    *ret_uses = event_releases(event);
    if (!evidence_adds(event) || !evidence_clears(event, facts)) return TALLY_OK;
    const enum tally_err err = provenance_read_current(facts->entries, facts->governance.level,
                                                       event->subject, NULL, NULL, &provenance);

    for (uint32_t i = 0; err == TALLY_OK && i < provenance.count; i++)
        for (uint32_t k = 0; k < provenance.items[i].registration.keys.count; k++)
            *ret_uses |= may_have_failure(&provenance.items[i].contents[k]);
    return err;
}

enum tally_err authorisation_gather_scopes(const struct event *event, struct facts *facts)
{
    const struct policy *policy = facts->facts.governed.policy;
    struct principal *signer = &facts->view.person;
    struct indexes grants = {.count = 0};
    bool matters = false;
    enum tally_err err = TALLY_OK;

    /* A single scope covers the subject, and so do its grants. */
    if (!level_has(facts->governance.level, FEATURE_CHAIN_HAS_OTHER_SCOPES) ||
        facts->auth_chain == NULL || facts->authority.count < 2)
        return TALLY_OK;
    const uint64_t asked =
        policy == NULL ? 0 : policy_gate_roles(policy, policy_event_of(event->type));

    for (uint32_t i = 0; i < facts->signers_count && err == TALLY_OK; i++) {
        err = compromise_principal_get(facts->entries, &facts->compromises,
                                       facts->signers[i].key.principal, signer);
        for (uint32_t k = 0; err == TALLY_OK && k < signer->roles_count; k++) {
            const struct held_role *role = &signer->roles[k];

            if (!role_covers(role->scope, event->subject) &&
                is_asked(event, facts, role, asked))
                err = indexes_add(facts->entries->arena, &grants, role->granted_index);
        }
    }
    if (err == TALLY_OK && grants.count > 0)
        err = authorisation_uses_authority(event, facts, &matters);
    for (uint32_t i = 0; matters && i < grants.count && err == TALLY_OK; i++)
        err = authorisation_add_record(facts, grants.items[i]);
    return err;
}

/* Would the event have been allowed, with the same authority, if there were no results? */
static enum tally_err needs_no_result(const struct event *event, struct facts *facts,
                                      bool *ret_needs_none)
{
    struct policy_view *view = &facts->view.view;
    const uint32_t results_count = view->results_count;
    struct policy_decision decision;
    struct authority authority = {.count = 0};
    enum tally_err err = TALLY_OK;

    view->results_count = 0;
    policy_decide(facts->facts.governed.policy, view, &decision, NULL);
    if (decision.allowed && event->type == EVENT_VERSION_RELEASED)
        err = authority_of_signers(event, facts, &authority);
    view->results_count = results_count;
    *ret_needs_none = decision.allowed && authority_includes(&authority, &facts->authority);
    return err;
}

static bool is_pass(const struct policy_evidence_need *need, const struct policy_view *view,
                    const struct policy_result *result)
{
    return policy_evidence_about(need, result) &&
           policy_evidence_read(need, view, result) == READING_PASS;
}

/* A clause counts the newest pass of each suite. With thresholds, the newest pass of another
 * test matters too, because only such a pass replaces a miss of that test. */
static bool is_accepted(const struct policy_evidence_need *need, const struct policy_view *view,
                        const struct policy_result *result)
{
    if (!is_pass(need, view, result)) return false;
    for (uint32_t i = 0; i < view->results_count; i++) {
        const struct policy_result *other = &view->results[i];
        const bool is_same_test = need->thresholds.count == 0 ||
                                  hash_equal(&other->test_digest, &result->test_digest);

        if (policy_result_newer(other, result) && is_same_test &&
            strcmp(other->suite, result->suite) == 0 && is_pass(need, view, other))
            return false;
    }
    return true;
}

/* A clause asks for the roles that a recorder has now, so their grants can be newer than the
 * result and missing from its chain. */
static enum tally_err add_result(const struct policy_evidence_need *need,
                                 const struct policy_result *result, struct facts *facts)
{
    const struct policy_view *view = &facts->view.view;
    struct principal *recorder = &facts->view.person;
    enum tally_err err = authorisation_add_record(facts, result->index);

    if (err != TALLY_OK || need->by_roles == 0 || result->by == POLICY_NOBODY) return err;
    err = compromise_principal_get(facts->entries, &facts->compromises,
                                   view->persons[result->by].id, recorder);
    for (uint32_t i = 0; err == TALLY_OK && i < recorder->roles_count; i++) {
        const struct held_role *role = &recorder->roles[i];

        if ((role_bit(facts->facts.governed.policy, role) & need->by_roles) != 0 &&
            role_is_live(role, view->now_ms) && role_covers(role->scope, view->subject))
            err = authorisation_add_record(facts, role->granted_index);
    }
    return err;
}

static enum tally_err add_results_of_rule(const struct policy_rule *rule, struct facts *facts)
{
    const struct policy_view *view = &facts->view.view;
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; i < rule->clauses_count; i++) {
        if (rule->clauses[i].type != POLICY_CLAUSE_EVIDENCE) continue;
        const struct policy_evidence_need *need = &rule->clauses[i].evidence;

        for (uint32_t k = 0; k < view->results_count && err == TALLY_OK; k++)
            if (is_accepted(need, view, &view->results[k]))
                err = add_result(need, &view->results[k], facts);
    }
    return err;
}

enum tally_err authorisation_gather_results(const struct event *event, struct facts *facts)
{
    const struct policy *policy = facts->facts.governed.policy;
    const struct policy_view *view = &facts->view.view;
    bool needs_none = false;

    if (!level_has(facts->governance.level, FEATURE_ENDINGS_DEPEND_ON_RESULTS)) return TALLY_OK;
    if (event->type != EVENT_VERSION_RELEASED && !endings_is_override(event)) return TALLY_OK;
    if (facts->auth_chain == NULL || policy == NULL || facts->facts.governed.too_many ||
        view->results_count == 0)
        return TALLY_OK;
    enum tally_err err = needs_no_result(event, facts, &needs_none);

    for (uint32_t i = 0; i < policy->rules_count && !needs_none && err == TALLY_OK; i++) {
        const struct policy_rule *rule = &policy->rules[i];

        if (rule->effect != POLICY_EFFECT_FORBID && policy_matches(policy, rule, view))
            err = add_results_of_rule(rule, facts);
    }
    return err;
}

void authorisation_add_signature(struct facts *facts, const struct auth_chain_item *signature)
{
    if (facts->auth_chain != NULL && !add_item(facts->auth_chain, signature))
        facts->facts.trust.too_deep = true;
}

static enum tally_err add_chain(struct facts *facts, enum auth_chain_tag tag, uint64_t index)
{
    struct auth_chain other;
    const enum tally_err err = auth_chain_get(facts->entries, tag, index, &other);

    for (uint32_t i = 0; err == TALLY_OK && i < other.count; i++)
        authorisation_add_signature(facts, &other.items[i]);
    return err;
}

enum tally_err authorisation_add_record(struct facts *facts, uint64_t index)
{
    return add_chain(facts, CHAIN_OF_RECORD, index);
}

enum tally_err authorisation_add_ending(struct facts *facts, uint64_t index)
{
    const enum tally_err err = add_chain(facts, CHAIN_OF_RECORD, index);

    return err == TALLY_OK ? add_chain(facts, CHAIN_OF_EARLY_RELEASE, index) : err;
}

enum tally_err authorisation_change(const struct event *event, const struct facts *facts)
{
    if (facts->auth_chain == NULL) return TALLY_OK;
    return auth_chain_put(facts->entries,
                          is_early_release(event, facts) ? CHAIN_OF_EARLY_RELEASE
                                                         : CHAIN_OF_RECORD,
                          facts->govern->index, facts->auth_chain);
}
