#include "governance/rules/people/policies.h"

#include <stdio.h>

#include "base/assert.h"
#include "crypto/hash.h"
#include "formats/event/feature.h"
#include "governance/authority/person.h"
#include "governance/authority/policy_admins.h"
#include "governance/policy/policy_gate.h"
#include "governance/policy/policy_renewal.h"
#include "governance/rules/govern.h"
#include "governance/rules/legacy/pending_policy.h"
#include "governance/rules/view.h"

/* Do only FIELD clauses fail, which depend on the content of the event? */
static bool only_fields(const struct policy *policy, const struct policy_decision *decision,
                        const struct policy_misses *misses)
{
    bool permitted = decision->permitted_by != 0;

    for (uint32_t i = 0; i < decision->failed_count; i++) {
        const struct policy_rule *rule = policy_rule_of(policy, decision->failed[i]);
        uint32_t fields = 0, others = 0;

        if (rule == NULL || rule->effect == POLICY_EFFECT_FORBID) return false;
        for (uint32_t k = 0; k < misses->count; k++) {
            const struct policy_miss *miss = &misses->items[k];

            if (&policy->rules[miss->rule] != rule) continue;
            if (miss->lack == POLICY_LACK_FIELD || miss->lack == POLICY_LACK_FIELD_NONE)
                fields++;
            else
                others++;
        }
        const bool by_fields_alone = fields > 0 && others == 0;

        if (by_fields_alone && rule->effect == POLICY_EFFECT_PERMIT) permitted = true;
        if (!by_fields_alone && rule->effect == POLICY_EFFECT_REQUIRE) return false;
    }
    return permitted;
}

/* Could this event's signers publish another policy under `policy`? */
static enum tally_err could_publish(const struct event *event, struct facts *facts,
                                    const struct policy *policy, bool *ret_could)
{
    char subject[sizeof "policy/" + LIMIT_NAME_SIZE];
    struct event publish = *event;
    struct policy_misses *misses = arena_alloc(facts->entries->arena, sizeof *misses);
    struct policy_decision decision;
    enum tally_err err;

    *ret_could = false;
    if (misses == NULL) return TALLY_E_NO_MEMORY;
    misses->count = 0;
    (void)snprintf(subject, sizeof subject, "policy/%s", policy->name);
    publish.type = EVENT_POLICY_PUBLISHED;
    publish.subject = subject;
    publish.refs_count = 0;
    publish.bytes = (struct bytes){0};
    err = view_gather(&publish, facts, policy);
    if (err != TALLY_OK || facts->facts.governed.too_many) return err;
    policy_decide(policy, &facts->view.view, &decision, misses);
    *ret_could = decision.allowed || only_fields(policy, &decision, misses);
    return TALLY_OK;
}

/* Can this person take responsibility for an event? */
static bool answers(const struct policy_person *person)
{
    return person->kind == POLICY_ACTOR_HUMAN && person->active;
}

/* Count the signers who are admins without a scope. */
static uint32_t admins_of(const struct facts_view *facts)
{
    uint64_t admins = 0;

    for (uint32_t i = 0; i < facts->view.approvals_count; i++) {
        const struct policy_approval *approval = &facts->approvals[i];
        const bool consents = approval->meaning == POLICY_MEANING_AUTHOR ||
                              approval->meaning == POLICY_MEANING_APPROVE;

        if (consents && facts->is_admin[approval->person] &&
            answers(&facts->persons[approval->person]))
            admins |= UINT64_C(1) << approval->person;
    }
    return (uint32_t)__builtin_popcountll(admins);
}

/* Is the new policy valid, and could the administrators replace it? */
static enum tally_err gather_content(const struct event *event, struct facts *facts)
{
    const struct governance *governance = &facts->governance;
    struct decide_publish *publish = &facts->facts.publish;
    struct policy policy;
    bool lasting = false;
    enum tally_err err;

    err = policy_decode(event->policy_published.policy, facts->entries->arena, &policy, NULL);
    if (err == TALLY_E_NO_MEMORY) return err;
    publish->valid = err == TALLY_OK && policy_level(&policy) <= governance->level;
    if (!publish->valid) return TALLY_OK;
    publish->named = strcmp(event->subject + strlen("policy/"), policy.name) == 0;
    err = policy_admins_count_admin_role(facts->entries, &facts->compromises,
                                         facts->govern->time_ms, &publish->admins_all);
    if (facts->facts.root.authorised) {
        publish->admins = publish->admins_all;
        publish->renewable = true;
    } else if (err == TALLY_OK) {
        err = could_publish(event, facts, &policy, &publish->renewable);
        publish->admins = admins_of(&facts->view);
    }
    if (err == TALLY_OK && level_has(governance->level, FEATURE_POLICIES_STAY_RENEWABLE))
        err = policy_admins_can_renew(facts->entries, &facts->compromises, &policy, NULL,
                                      facts->govern->time_ms, &lasting);
    else if (err == TALLY_OK)
        err = policy_admins_could_publish(facts->entries, &facts->compromises, &policy, NULL,
                                          &lasting);
    publish->renewable = publish->renewable && lasting;
    return err;
}

static enum tally_err gather_publish(const struct event *event, struct facts *facts)
{
    const struct governance *governance = &facts->governance;
    struct decide_publish *publish = &facts->facts.publish;

    publish->version_next = event->policy_published.version == governance->newest + 1;
    publish->previous_known =
        hash_equal(&event->policy_published.previous_digest, &governance->digest);
    publish->late = event->policy_published.delay_ms > POLICY_DELAY_MAX_MS;
    const enum tally_err err = gather_content(event, facts);

    if (err != TALLY_OK) return err;
    if (!level_has(governance->level, FEATURE_PENDING_POLICY_REPLACED))
        return legacy_pending_policy_gather(facts);
    /* The event replaces a pending policy. If none is in force yet, it therefore needs the
     * signatures of a first policy. */
    publish->pending = false;
    publish->first = facts->in_force->version == 0;
    return TALLY_OK;
}

static bool approves(const struct in_force *policy, const struct principal *principal)
{
    for (uint32_t i = 0; i < principal->roles_count; i++) {
        if ((role_bit(&policy->policy, &principal->roles[i]) & policy->quorum_roles) != 0)
            return true;
    }
    return false;
}

/* Does the event change who can read, publish policies or approve? Then its signers must be
 * able to publish a policy. Otherwise one registrar could create a quorum, put one person into
 * two units, or remove everyone who could prevent this. A member reads every record, and its
 * key can sign checkpoints. */
static bool asks_quorum(const struct event *event, const struct facts *facts)
{
    const struct in_force *policy = facts->in_force;
    const struct principal *target = &facts->target;
    const bool other = strcmp(event->subject, event->actor) != 0;

    switch (event->type) {
    case EVENT_READING_CHANGED:
    case EVENT_PRINCIPAL_REGISTERED:
    case EVENT_PRINCIPAL_REINSTATED:
        return true;
    case EVENT_LEDGER_MEMBER_CHANGED:
        return level_has(facts->governance.level, FEATURE_MEMBERS_NEED_QUORUM);
    case EVENT_PRINCIPAL_UPDATED:
        return approves(policy, target);
    case EVENT_KEY_ENROLLED:
        return other;
    case EVENT_PRINCIPAL_SUSPENDED:
        return other && policy_admins_has(policy, target);
    case EVENT_KEY_REVOKED: /* reporting a compromise affects others too */
        return event->key_revoked.compromised || (other && policy_admins_has(policy, target));
    case EVENT_ROLE_REVOKED:
        return other && (policy_role_bit(&policy->policy, event->role.role) &
                         policy_gate_publishers(&policy->policy)) != 0;
    case EVENT_ROLE_GRANTED:
        return (policy_role_bit(&policy->policy, event->role.role) & policy->quorum_roles) != 0;
    default:
        return false;
    }
}

/* A service or robot acts on a person's responsibility. */
static bool machine_alone(const struct facts_view *facts)
{
    if (facts->persons[facts->view.actor].kind == POLICY_ACTOR_HUMAN) return false;
    for (uint32_t i = 0; i < facts->view.approvals_count; i++) {
        const struct policy_approval *approval = &facts->approvals[i];

        if (approval->meaning == POLICY_MEANING_RESPONSIBILITY &&
            answers(&facts->persons[approval->person]))
            return false;
    }
    return true;
}

/* An emergency action bypasses the policy, so no delegation covers it. */
static bool is_delegated(const struct decide_facts *facts)
{
    return facts->delegation.used_index != 0 && !facts->emergency.used;
}

enum tally_err policies_gather(const struct event *event, struct facts *facts)
{
    const struct in_force *policy = facts->in_force;
    struct decide_governed *governed = &facts->facts.governed;
    enum tally_err err = TALLY_OK;

    if (event->type == EVENT_POLICY_PUBLISHED) {
        err = gather_publish(event, facts);
    }
    governed->machine_names = event->type == EVENT_PRINCIPAL_NAMED && event->actor[0] != '\0' &&
                              facts->actor.kind != POLICY_ACTOR_HUMAN;
    if (err != TALLY_OK || policy->version == 0) return err;
    if (event->type == EVENT_ROLE_GRANTED) {
        governed->role_known = policy_role_bit(&policy->policy, event->role.role) != 0;
    }
    if (facts->facts.root.authorised) return TALLY_OK; /* the policy does not apply */
    if (asks_quorum(event, facts)) {
        bool could;

        err = could_publish(event, facts, &policy->policy, &could);
        governed->quorum_missing = !could;
    }
    if (err != TALLY_OK || event_type_info(event->type)->by_role) return err;
    governed->policy = &policy->policy;
    governed->view = &facts->view.view;
    err = view_gather(event, facts, &policy->policy);
    if (err == TALLY_OK && !governed->too_many)
        governed->machine_alone = machine_alone(&facts->view) && !is_delegated(&facts->facts);
    return err;
}

/* ---- the rules ---- */

void policies_decide_publish(const struct decide_publish *publish, struct failures *failures)
{
    const uint32_t needed = publish->admins_all < 2 ? publish->admins_all : 2;

    deny_if(failures, !publish->version_next, RULE_POLICY_VERSION);
    deny_if(failures, publish->version_next && !publish->previous_known, RULE_POLICY_PREVIOUS);
    deny_if(failures, !publish->valid, RULE_POLICY_MALFORMED);
    deny_if(failures, publish->valid && !publish->named, RULE_POLICY_NAME);
    deny_if(failures, publish->pending, RULE_POLICY_PENDING);
    deny_if(failures, publish->late, RULE_POLICY_DELAY);
    deny_if(failures, publish->valid && publish->first && publish->admins < needed,
            RULE_POLICY_ADMINS);
    deny_if(failures, publish->valid && !publish->renewable, RULE_POLICY_LOCK_OUT);
}

/* Check the built-in rules that apply in addition to a policy. */
void policies_decide(const struct decide_governed *governed, struct failures *failures)
{
    deny_if(failures, governed->too_many, RULE_FACTS_LIMIT);
    deny_if(failures, governed->machine_names, RULE_PERSON_REQUIRED);
    deny_if(failures, governed->quorum_missing, RULE_QUORUM);
    deny_if(failures, governed->only_forged, RULE_POLICY_FORGED);
    if (governed->policy == NULL) return;
    deny_if(failures, governed->machine_alone, RULE_RESPONSIBILITY);
}

/* ---- state changes ---- */

/* Complete the note of the next version with the versions that never take effect. */
static enum tally_err note_replaced(const struct facts *facts, struct policy_note *note)
{
    const struct in_force *in_force = facts->in_force;
    struct policy_note current;
    uint64_t previous = 0;
    enum tally_err err = in_force_scheduled(facts->entries, &facts->governance,
                                            facts->govern->time_ms, &previous);

    if (err != TALLY_OK) return err;
    note->replaced = facts->governance.newest - previous;
    if (note->replaced > 0) note->replaced_ms = facts->governance.effective_ms;
    if (previous == 0) {
        note->replaced_at_start = note->replaced;
        return TALLY_OK;
    }
    err = policy_note_get(facts->entries, in_force->version, &current);
    if (err != TALLY_OK) return err;
    note->replaced_at_start = current.replaced_at_start;
    if (note->replaced > 0 && hash_equal(&note->digest, &in_force->digest))
        note->unchanged_for = note->index - current.index + current.unchanged_for;
    return TALLY_OK;
}

enum tally_err policies_change(const struct event *event, struct facts *facts)
{
    const struct entries *entries = facts->entries;
    struct governance *governance = &facts->governance;
    const struct bytes encoded = event->policy_published.policy;
    struct policy policy;
    enum tally_err err = policy_decode(encoded, entries->arena, &policy, entries->diag);

    ASSERT(err == TALLY_OK || err == TALLY_E_NO_MEMORY); /* the decision already decoded it */
    if (err != TALLY_OK) return err;
    struct policy_note note = {.index = facts->govern->index,
                               .keep_withdrawn_ms = policy.keep_withdrawn_ms};

    policy_digest(encoded, &note.digest);
    if (level_has(governance->level, FEATURE_PENDING_POLICY_REPLACED))
        err = note_replaced(facts, &note);
    if (err != TALLY_OK) return err;
    governance->newest++;
    governance->previous = governance->digest;
    governance->digest = note.digest;
    governance->effective_ms = facts->govern->time_ms + event->policy_published.delay_ms;
    err = policy_put(entries, governance->newest, &note, encoded);
    return err == TALLY_OK ? governance_put(entries, governance) : err;
}
