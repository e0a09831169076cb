#include "governance/rules/authorisation.h"

#include "formats/event/level.h"
#include "governance/authority/person.h"
#include "governance/policy/policy_gate.h"
#include "governance/rules/artifacts/evidence.h"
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

/* The context for gathering an authorisation chain. */
struct rest {
    const struct entries *entries;
    const struct event *event;
    const struct policy *policy; /* NULL: the table of roles decides */
    uint64_t asked;              /* bits of the roles that the policy's rules require */
    struct facts *facts;
    struct principal principal; /* of the signer being examined */
};

static enum tally_err add_record(struct rest *rest, uint64_t index)
{
    return authorisation_add_record(rest->entries, rest->facts, index);
}

/* Could the role be why the event is allowed? */
static bool is_asked(const struct rest *rest, const struct held_role *role)
{
    if (!role_covers(role->scope, rest->event->subject)) return false;
    if (rest->policy == NULL) return role_may(role->role, rest->event->type);
    return (role_bit(rest->policy, role) & rest->asked) != 0;
}

/* The roles that signers can need beyond the policy's rules for this type: those that a
 * promotion requires for a vote or a result, and the right to revoke for an override. */
static uint64_t asked_elsewhere(const struct policy *policy, const struct event *event)
{
    uint64_t roles = 0;

    if (event->type == EVENT_CORRECTION_RECORDED)
        return policy_gate_roles(policy, policy_event_of(EVENT_VERSION_REVOKED));
    if (event->type == EVENT_APPROVAL_GRANTED || event->type == EVENT_RECIPE_APPROVED)
        return policy_gate_roles(policy, policy_event_of(EVENT_STAGE_TRANSITIONED));
    for (uint32_t i = 0; evidence_adds(event) && i < policy->rules_count; i++)
        for (uint32_t k = 0; k < policy->rules[i].clauses_count; k++)
            if (policy->rules[i].clauses[k].type == POLICY_CLAUSE_EVIDENCE)
                roles |= policy->rules[i].clauses[k].evidence.by_roles;
    return roles;
}

static enum tally_err add_signer(struct rest *rest, const struct tally_hash *key_id)
{
    const struct compromises *compromises = &rest->facts->compromises;
    struct auth_chain_item own = {.index = rest->facts->facts.index};
    struct ledger_key key;
    bool found, known = true;
    enum tally_err err = key_get(rest->entries, key_id->bytes, &found, &key);

    if (err != TALLY_OK || !found) return err;
    own.line = key.line;
    if (!add_item(rest->facts->auth_chain, &own)) rest->facts->facts.trust.too_deep = true;
    err = add_record(rest, key.enrolled_index);
    if (err == TALLY_OK)
        err = principal_get(rest->entries, key.principal, &found, &rest->principal);
    if (err == TALLY_OK)
        err = compromise_check_principal(rest->entries, compromises, &rest->principal, &known);
    if (!known) rest->facts->facts.trust.unconfirmed = true;
    if (err == TALLY_OK) err = add_record(rest, rest->principal.registered_index);
    for (uint32_t i = 0; i < rest->principal.roles_count && err == TALLY_OK; i++) {
        if (is_asked(rest, &rest->principal.roles[i]))
            err = add_record(rest, rest->principal.roles[i].granted_index);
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
    case EVENT_VERSION_RELEASED:
    case EVENT_DATASET_RELEASED:
        return true;
    default:
        return evidence_adds(event) || event_type_info(event->type)->effect == EFFECT_RETRACTS;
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
    return facts->governance.level < LEVEL_ELIGIBILITY &&
           (event->type == EVENT_VERSION_RELEASED || event->type == EVENT_DATASET_RELEASED);
}

enum tally_err authorisation_gather(struct govern *govern, const struct batch *batch,
                                    const struct event *event, struct facts *facts)
{
    const struct decide_trust trust = facts->facts.trust;
    struct rest *rest;
    enum tally_err err = TALLY_OK;

    facts->auth_chain = NULL; /* the root keys depend on no other key */
    if (facts->facts.root.authorised || !is_looked_at(event)) return TALLY_OK;
    facts->auth_chain = arena_alloc(govern->entries.arena, sizeof *facts->auth_chain);
    rest = arena_alloc(govern->entries.arena, sizeof *rest);
    if (facts->auth_chain == NULL || rest == NULL) return TALLY_E_NO_MEMORY;
    facts->auth_chain->count = 0;
    rest->entries = &govern->entries;
    rest->event = event;
    rest->policy = govern->policy.version == 0 ? NULL : &govern->policy.policy;
    rest->asked = rest->policy == NULL
                      ? 0
                      : policy_gate_roles(rest->policy, policy_event_of(event->type));
    if (rest->policy != NULL && facts->governance.level >= LEVEL_APPLICATIONS)
        rest->asked |= asked_elsewhere(rest->policy, event);
    rest->facts = facts;
    for (uint32_t i = 0; i < batch->signers_count && err == TALLY_OK; i++)
        err = add_signer(rest, &batch->signers[i].key_id);
    for (uint32_t i = 0; i < facts->approvals_count && err == TALLY_OK; i++)
        err = add_record(rest, facts->approvals[i].index); /* the votes of a transition */
    if (err == TALLY_OK && facts->facts.delegation.used_index != 0)
        err = add_record(rest, facts->facts.delegation.used_index);
    if (err == TALLY_OK && event->type == EVENT_DELEGATION_GRANTED)
        err = add_record(rest, facts->target.updated_index); /* it named the giver */
    if (is_early_release(event, facts) ||
        (!was_looked_at(event) && facts->governance.level < LEVEL_STATUS_PROOFS))
        facts->facts.trust = trust;
    return err;
}

void authorisation_add_signature(struct facts *facts, const struct auth_chain_item *signature)
{
    if (facts->auth_chain != NULL && !add_item(facts->auth_chain, signature))
        facts->facts.trust.too_deep = true;
}

enum tally_err authorisation_add_record(const struct entries *entries, struct facts *facts,
                                        uint64_t index)
{
    struct auth_chain other;
    const enum tally_err err = auth_chain_get(entries, CHAIN_OF_RECORD, index, &other);

    for (uint32_t i = 0; err == TALLY_OK && i < other.count; i++)
        authorisation_add_signature(facts, &other.items[i]);
    return err;
}

enum tally_err authorisation_change(const struct govern *govern, const struct event *event,
                                    const struct facts *facts)
{
    if (facts->auth_chain == NULL) return TALLY_OK;
    return auth_chain_put(&govern->entries,
                          is_early_release(event, facts) ? CHAIN_OF_EARLY_RELEASE
                                                         : CHAIN_OF_RECORD,
                          govern->index, facts->auth_chain);
}
