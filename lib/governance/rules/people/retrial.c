/* Each policy gets a copy of the facts and the real decide(). Most policy versions have the
 * same rules for the frequent events, and such versions share one decision. */
#include "governance/rules/people/retrial.h"

#include "crypto/hash.h"
#include "governance/authority/lapse.h"
#include "governance/rules/artifacts/evidence.h"
#include "governance/rules/artifacts/findings.h"
#include "governance/rules/authorisation.h"
#include "governance/rules/release/approval_terms.h"

struct other_policy {
    struct other_policy *next;
    struct in_force loaded;
    struct tally_hash rules[POLICY_EVENTS_COUNT]; /* of hash_rules(); zeros: not yet known */
};

struct retrial {
    struct govern *govern;
    const struct event *event;
    const struct facts *facts;
    struct facts *copy; /* NULL until it is needed */
    struct policy_condition *condition;
    uint32_t tried_count; /* the policy in force comes first */
    struct tried_policy {
        struct tally_hash rules;
        struct policy_outcome outcome;
    } tried[1 + RETRIALS_MAX];
};

/* ---- the cache of policies ---- */

static enum tally_err load(struct govern *govern, uint64_t version,
                           const struct tally_hash *digest, struct other_policy **ret_policy)
{
    struct other_policy *policy = govern->policy.others;

    while (policy != NULL &&
           (policy->loaded.version != version || !hash_equal(&policy->loaded.digest, digest)))
        policy = policy->next;
    *ret_policy = policy;
    if (policy != NULL) return TALLY_OK;
    policy = arena_zalloc(govern->policy.arena, 1, sizeof *policy);
    if (policy == NULL) return TALLY_E_NO_MEMORY;
    policy->loaded.arena = govern->policy.arena;
    const enum tally_err err = in_force_load(&govern->entries, version, &policy->loaded);

    if (err != TALLY_OK) return err;
    policy->next = govern->policy.others;
    *ret_policy = govern->policy.others = policy;
    return TALLY_OK;
}

/* Hash the parts of a policy on which a result, a vote or a promotion can depend. */
static enum tally_err hash_rules(struct arena *arena, const struct policy *policy,
                                 const struct event *event, struct tally_hash *ret_hash)
{
    const uint64_t roles = authorisation_roles(policy, event);
    struct policy_rule *rules = arena_zalloc(arena, policy->rules_count, sizeof *rules);
    struct policy part = *policy;
    struct hash_state state;

    if (rules == NULL) return TALLY_E_NO_MEMORY;
    part.rules = rules;
    part.rules_count = 0;
    part.keep_withdrawn_ms = 0;
    for (uint32_t i = 0; i < policy->rules_count; i++) {
        const struct policy_match *match = &policy->rules[i].match;

        if (policy_names_event(match, policy_event_of(event->type)) ||
            policy_names_event(match, policy_event_of(EVENT_DELEGATION_GRANTED)))
            rules[part.rules_count++] = policy->rules[i];
    }
    const struct bytes encoded = policy_encode(&part, arena);

    if (encoded.data == NULL) return TALLY_E_NO_MEMORY;
    hash_begin(&state);
    hash_update(&state, &roles, sizeof roles);
    hash_update(&state, encoded.data, encoded.size);
    hash_finish(&state, ret_hash);
    return TALLY_OK;
}

/* Policies with the same *ret_rules decide the event in the same way. */
static enum tally_err identify(const struct retrial *retrial, struct other_policy *policy,
                               struct tally_hash *ret_rules)
{
    const struct event *event = retrial->event;
    struct tally_hash *known = &policy->rules[policy_event_of(event->type)];
    enum tally_err err = TALLY_OK;

    if (!evidence_adds(event) && !stages_about(event->type))
        *known = policy->loaded.digest;
    else if (hash_is_zero(known))
        err = hash_rules(retrial->facts->entries->arena, &policy->loaded.policy, event, known);
    *ret_rules = *known;
    return err;
}

/* ---- one decision ---- */

static enum tally_err keeps_delegation(const struct event *event, const struct facts *facts,
                                       bool *ret_keeps)
{
    enum tally_lapse lapse = TALLY_LAPSE_NONE;

    *ret_keeps = true;
    if (facts->facts.delegation.used_index == 0) return TALLY_OK;
    const struct lapse_question question = {
        .entries = facts->entries,
        .governance = &facts->governance,
        .policy = facts->in_force,
        .subject = event->actor,
        .giver = (const char *)arena_copy(facts->entries->arena, facts->actor.responsible).data,
        .time_ms = facts->govern->time_ms};

    if (question.giver == NULL) return TALLY_E_NO_MEMORY;
    const enum tally_err err =
        lapse_find(&question, facts->facts.delegation.used_index, &lapse);

    *ret_keeps = lapse == TALLY_LAPSE_NONE;
    return err;
}

/* Would the signers of a release or a pass have had all the authority that the record needs? */
static enum tally_err keeps_authority(const struct retrial *retrial, bool *ret_keeps)
{
    const struct event *event = retrial->event;
    const struct facts *copy = retrial->copy;
    const struct finding *quarantine = NULL;
    struct findings findings;
    bool matters = true;

    *ret_keeps = authority_includes(&copy->authority, &retrial->facts->authority);
    if (*ret_keeps) return TALLY_OK;
    enum tally_err err = authorisation_uses_authority(event, retrial->facts, &matters);

    *ret_keeps = !matters;
    if (err != TALLY_OK || evidence_adds(event)) return err;
    err = findings_of_subject(copy->entries, event, copy, &findings);
    if (err == TALLY_OK)
        err = findings_of_event(copy->entries, &findings, &event->bytes_changed.quarantine,
                                &quarantine);
    *ret_keeps =
        quarantine != NULL && authority_includes(&copy->authority, &quarantine->authority);
    return err;
}

/* Add the items of the copy's chain that the record's own chain does not imply. */
static enum tally_err add_grounds(const struct retrial *retrial, struct grounds *grounds)
{
    const struct auth_chain *own = retrial->facts->auth_chain,
                            *other = retrial->copy->auth_chain;
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; i < other->count && err == TALLY_OK; i++)
        if (!authorisation_implies(own, &other->items[i]))
            err = ARENA_APPEND(retrial->facts->entries->arena, grounds->items, grounds->count,
                               other->items[i]);
    return err;
}

static enum tally_err decide_under(struct retrial *retrial, const struct in_force *policy,
                                   struct policy_outcome *ret_outcome)
{
    const struct event *event = retrial->event;
    const bool promotes = event->type == EVENT_STAGE_TRANSITIONED;
    struct arena *arena = retrial->facts->entries->arena;
    struct decide_verdict verdict = {.allowed = false};

    *ret_outcome =
        (struct policy_outcome){.version = policy->version, .kind = POLICY_WOULD_DENY};
    if (promotes && policy->version == 0) return TALLY_OK;
    struct govern *govern = arena_alloc(arena, sizeof *govern);

    if (retrial->copy == NULL) retrial->copy = arena_alloc(arena, sizeof *retrial->copy);
    if (govern == NULL || retrial->copy == NULL) return TALLY_E_NO_MEMORY;
    *govern = *retrial->govern;
    govern->policy = *policy;
    *retrial->copy = *retrial->facts;
    facts_bind(retrial->copy, govern);
    enum tally_err err = govern_gather_again(event, retrial->copy);

    if (err == TALLY_OK) decide(&retrial->copy->facts, event, &verdict);
    if (verdict.allowed) err = keeps_delegation(event, retrial->copy, &verdict.allowed);
    if (err == TALLY_OK && verdict.allowed) err = keeps_authority(retrial, &verdict.allowed);
    if (err != TALLY_OK || !verdict.allowed) return err;
    ret_outcome->kind = POLICY_WOULD_ALLOW;
    err = add_grounds(retrial, &ret_outcome->grounds);
    if (err != TALLY_OK || !promotes) return err;
    ret_outcome->terms = arena_alloc(arena, sizeof *ret_outcome->terms);
    if (ret_outcome->terms == NULL) return TALLY_E_NO_MEMORY;
    return approval_terms_make(event, retrial->copy, ret_outcome->terms);
}

/* ---- the versions ---- */

static enum tally_err add_outcome(const struct retrial *retrial, struct policy_outcome outcome)
{
    struct policy_condition *condition = retrial->condition;

    return ARENA_APPEND(retrial->facts->entries->arena, condition->items, condition->count,
                        outcome);
}

static enum tally_err try_version(struct retrial *retrial, uint64_t version,
                                  const struct tally_hash *digest)
{
    const struct in_force *in_force = &retrial->govern->policy;
    struct tried_policy *next = &retrial->tried[retrial->tried_count++];
    const struct tried_policy *same = retrial->tried;
    struct other_policy *policy;
    enum tally_err err = load(retrial->govern, in_force->version, &in_force->digest, &policy);

    if (err == TALLY_OK) err = identify(retrial, policy, &retrial->tried[0].rules);
    if (err == TALLY_OK) err = load(retrial->govern, version, digest, &policy);
    if (err == TALLY_OK) err = identify(retrial, policy, &next->rules);
    if (err != TALLY_OK) return err;
    while (!hash_equal(&same->rules, &next->rules)) same++;
    if (same == next)
        err = decide_under(retrial, &policy->loaded, &next->outcome);
    else
        next->outcome = same->outcome;
    next->outcome.version = version;
    return err == TALLY_OK ? add_outcome(retrial, next->outcome) : err;
}

/* Add the outcome of a version that comes into force at `due_ms` unless it is replaced. */
static enum tally_err add_version(struct retrial *retrial, uint64_t version,
                                  const struct policy_note *note, uint64_t due_ms)
{
    const struct facts *facts = retrial->facts;
    const uint64_t in_force = facts->in_force->version;
    bool is_forged = false;
    const enum tally_err err =
        compromise_check_record(facts->entries, &facts->compromises, note->index, &is_forged);

    if (err != TALLY_OK || is_forged) return err;
    if (version == in_force) return add_outcome(retrial, retrial->tried[0].outcome);
    if (due_ms <= facts->govern->time_ms) return try_version(retrial, version, &note->digest);
    const struct policy_outcome pending = {
        .version = version,
        .kind = POLICY_WAS_PENDING,
        .instead = version > in_force ? in_force : version - 1 - note->replaced};

    return add_outcome(retrial, pending);
}

/* Add the versions from *version down to the one above `floor`, as far as the limits permit.
 * *version becomes the next one, and *ret_note is the note of the last that was added. */
static enum tally_err add_versions(struct retrial *retrial, uint64_t *version, uint64_t floor,
                                   struct policy_note *ret_note)
{
    const struct facts *facts = retrial->facts;
    enum tally_err err = TALLY_OK;

    *ret_note = (struct policy_note){.replaced_ms = facts->governance.effective_ms};
    for (int i = 0; i < POLICIES_BACK_MAX && *version > floor && err == TALLY_OK; i++) {
        const uint64_t due_ms = ret_note->replaced_ms;

        if (i > 0 && retrial->tried_count > RETRIALS_MAX) break;
        err = policy_note_get(facts->entries, *version, ret_note);
        if (err == TALLY_OK) err = add_version(retrial, *version, ret_note, due_ms);
        --*version;
    }
    return err;
}

enum tally_err retrial_run(struct govern *govern, const struct event *event,
                           const struct facts *facts, struct policy_condition *ret_condition,
                           bool *ret_is_complete)
{
    static const struct in_force table_of_roles;
    uint64_t newer = facts->governance.newest, older = govern->policy.version, scheduled = 0;
    struct retrial retrial = {
        .govern = govern,
        .event = event,
        .facts = facts,
        .condition = ret_condition,
        .tried_count = 1,
        .tried[0].outcome = {.version = older, .kind = POLICY_WOULD_ALLOW}};
    struct policy_note last = {.index = 0};
    struct policy_outcome without;
    enum tally_err err =
        in_force_scheduled(facts->entries, &facts->governance, govern->time_ms, &scheduled);

    *ret_condition = (struct policy_condition){.honest = older};
    /* A pending policy can have replaced one that would be in force by now. */
    if (err == TALLY_OK) err = add_versions(&retrial, &newer, scheduled, &last);
    if (err == TALLY_OK) err = add_versions(&retrial, &older, 0, &last);
    *ret_is_complete = older == 0;
    if (err != TALLY_OK || older != 0 || last.index == 0) return err; /* 0: of the genesis */
    err = decide_under(&retrial, &table_of_roles, &without);
    return err == TALLY_OK ? add_outcome(&retrial, without) : err;
}
