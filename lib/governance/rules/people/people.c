#include "governance/rules/people/people.h"

#include "crypto/hash.h"
#include "formats/event/feature.h"
#include "governance/authority/policy_admins.h"
#include "governance/rules/govern.h"
#include "governance/rules/people/passkeys.h"

/* principal.suspended, principal.reinstated, key.*, role.* */
static bool is_about_trust(enum event_type type)
{
    switch (type) {
    case EVENT_PRINCIPAL_SUSPENDED:
    case EVENT_PRINCIPAL_REINSTATED:
    case EVENT_KEY_ENROLLED:
    case EVENT_KEY_ROTATED:
    case EVENT_KEY_REVOKED:
    case EVENT_ROLE_GRANTED:
    case EVENT_ROLE_REVOKED:
        return true;
    default:
        return false;
    }
}

/* Anything that depends on a compromised key is removed from facts->actor. */
enum tally_err people_gather_parties(const struct event *event, struct facts *facts)
{
    const struct entries *entries = facts->entries;
    struct decide_trust *trust = &facts->facts.trust;
    bool found, known = true;

    facts->actor = (struct principal){0};
    facts->facts.actor_roles = facts->actor.roles;
    if (facts->facts.root.authorised) return TALLY_OK;
    enum tally_err err = principal_get(entries, event->actor, &found, &facts->actor);

    if (err == TALLY_OK)
        err = compromise_check_principal(entries, &facts->compromises, &facts->actor, &known);
    facts->facts.actor_roles_count = facts->actor.roles_count;
    if (!known) trust->unconfirmed = true;
    trust->suspended = facts->actor.suspended;
    if (err != TALLY_OK || event->on_behalf_of[0] == '\0') return err;
    err = principal_get(entries, event->on_behalf_of, &found, &facts->target);
    if (err == TALLY_OK)
        err = compromise_check_principal(entries, &facts->compromises, &facts->target, &known);
    if (!known) trust->unconfirmed = true;
    if (facts->target.suspended) trust->suspended = true;
    return err;
}

enum tally_err people_gather_target(const char *principal, struct facts *facts)
{
    bool found;
    const enum tally_err err = principal_get(facts->entries, principal, &found, &facts->target);

    if (err != TALLY_OK) return err;
    facts->facts.principal.registered = found;
    facts->facts.principal.roles = facts->target.roles;
    facts->facts.principal.roles_count = facts->target.roles_count;
    return TALLY_OK;
}

/* Look up the key facts->key_id. */
static enum tally_err gather_key(const struct event *event, struct facts *facts)
{
    struct decide_key *key = &facts->facts.key;
    bool found;
    enum tally_err err = key_get(facts->entries, facts->key_id.bytes, &found, &facts->key);

    if (err != TALLY_OK || !found) return err;
    *key = (struct decide_key){.enrolled = true,
                               .revoked = facts->key.revoked,
                               .of_subject = strcmp(facts->key.principal, event->subject) == 0,
                               .enrolled_index = facts->key.enrolled_index,
                               .revoked_index = facts->key.revoked_index};
    err = compromise_check_record(facts->entries, &facts->compromises, key->enrolled_index,
                                  &key->unconfirmed);
    if (err != TALLY_OK || event->type != EVENT_KEY_REVOKED) return err;
    return key_compromise_get(facts->entries, facts->key.line, &key->compromised_since);
}

/* Did one of these keys sign? */
static bool signed_by(const struct event *event, const struct tally_hash *keys, uint32_t count)
{
    for (uint32_t i = 0; i < event->signers_count; i++)
        if (hash_among(&event->signers[i].key_id, keys, count)) return true;
    return false;
}

/* Decoding checked only the shape of the new key. */
static enum tally_err gather_new_key(const struct event *event, struct decide_trust *trust)
{
    if (event->type != EVENT_KEY_ENROLLED && event->type != EVENT_KEY_ROTATED) return TALLY_OK;
    const enum tally_err err = pubkey_check(event->key_enrolled.public_key);

    trust->new_key_invalid = err == TALLY_E_INVALID;
    return trust->new_key_invalid ? TALLY_OK : err;
}

static enum tally_err gather_rotated(const struct event *event, struct facts *facts)
{
    struct tally_hash next;
    struct ledger_key key;
    enum tally_err err;

    pubkey_id(event->key_enrolled.public_key, &next);
    err = key_get(facts->entries, next.bytes, &facts->facts.trust.new_key_known, &key);
    if (err == TALLY_OK && !facts->facts.trust.new_key_known)
        err = passkeys_key_reused(facts->entries, event->key_enrolled.public_key,
                                  &facts->facts.trust.new_key_known);
    if (err != TALLY_OK) return err;
    facts->key_id = event->key_enrolled.old_key_id;
    return gather_key(event, facts);
}

enum tally_err people_gather(const struct event *event, struct facts *facts)
{
    struct decide_trust *trust = &facts->facts.trust;
    bool compromised;
    enum tally_err err;

    if (event->type != EVENT_PRINCIPAL_REGISTERED && !is_about_trust(event->type))
        return TALLY_OK;
    err = people_gather_target(event->subject, facts);
    if (err == TALLY_OK) err = gather_new_key(event, trust);
    if (err != TALLY_OK) return err;
    switch (event->type) {
    case EVENT_PRINCIPAL_REGISTERED: /* repeating a registration confirms it */
        err = compromise_check_record(facts->entries, &facts->compromises,
                                      facts->target.registered_index, &compromised);
        if (compromised && facts->target.kind == event->principal_registered.kind)
            facts->facts.subject.registered = false;
        return err;
    case EVENT_PRINCIPAL_SUSPENDED:
    case EVENT_PRINCIPAL_REINSTATED:
        err = compromise_check_record(facts->entries, &facts->compromises,
                                      facts->target.reinstated_index, &compromised);
        if (err != TALLY_OK) return err;
        trust->subject_is = facts->target.suspended || compromised;
        trust->subject_by_it =
            trust->subject_is &&
            hash_equal(&facts->target.suspension, &event->principal_reinstated.suspension);
        return TALLY_OK;
    case EVENT_KEY_ENROLLED:
        pubkey_id(event->key_enrolled.public_key, &facts->key_id);
        err = gather_key(event, facts);
        if (err == TALLY_OK && !facts->facts.key.enrolled)
            err = passkeys_key_reused(facts->entries, event->key_enrolled.public_key,
                                      &trust->new_key_known);
        trust->keys_full =
            !facts->facts.key.enrolled && facts->target.keys_count == LIMIT_PRINCIPAL_KEYS;
        trust->unasked = !facts->facts.key.enrolled && facts->target.had_key &&
                         facts->target.kind == POLICY_ACTOR_HUMAN &&
                         !signed_by(event, facts->target.keys, facts->target.keys_count);
        return err;
    case EVENT_KEY_ROTATED:
        return gather_rotated(event, facts);
    case EVENT_KEY_REVOKED:
        facts->key_id = event->key_revoked.key_id;
        return gather_key(event, facts);
    default:
        return TALLY_OK; /* role.*: the principal is enough */
    }
}

/* ---- lock-out protection ---- */

/* The compromised keys as they would be after the event. */
static struct compromises compromises_after(const struct event *event,
                                            const struct facts *facts)
{
    const uint64_t since = event->key_revoked.compromised_since;
    struct compromises compromises = facts->compromises;

    if (event->type != EVENT_KEY_REVOKED || !event->key_revoked.compromised) return compromises;
    compromises.line = facts->facts.key.enrolled ? facts->key.line : 0;
    compromises.since = since;
    if (compromises.from == 0 || since < compromises.from)
        compromises.from = since == 0 ? 1 : since;
    return compromises;
}

/* An event must not end the administrators' ability to publish. If they have lost it already,
 * an event must not fail the weaker test of level 6 either, unless that fails without it too.
 * Otherwise no stop and no repair would be possible. */
static enum tally_err keeps_renewable(const struct facts *facts, const struct policy *policy,
                                      const struct compromises *after,
                                      const struct policy_admins_change *change,
                                      bool *ret_keeps)
{
    const struct entries *entries = facts->entries;
    const uint64_t time_ms = facts->govern->time_ms;
    bool before = false;
    enum tally_err err =
        policy_admins_can_renew(entries, after, policy, change, time_ms, ret_keeps);

    if (err != TALLY_OK || *ret_keeps || after->line != 0) return err;
    err = policy_admins_can_renew(entries, after, policy, NULL, time_ms, &before);
    if (err != TALLY_OK || before) return err;
    err = policy_admins_could_publish(entries, after, policy, NULL, &before);
    *ret_keeps = !before;
    if (err != TALLY_OK || !before) return err;
    return policy_admins_could_publish(entries, after, policy, change, ret_keeps);
}

/* Could a policy be published after the event, if this version or its fallback is in force? */
static enum tally_err is_left(const struct facts *facts, const struct event *event,
                              const struct compromises *compromises, uint64_t version,
                              bool *ret_left)
{
    const struct govern *govern = facts->govern;
    const struct policy_admins_change change = {.event = event, .index = govern->index};
    const struct entries *entries = &govern->entries;
    const struct policy *policy = &govern->policy.policy;
    struct policy other;
    enum tally_err err = in_force_stand_in(entries, compromises, &version);

    if (err == TALLY_OK && version == 0) policy = NULL;
    if (err == TALLY_OK && version != 0 && version != govern->policy.version) {
        err = in_force_decode(entries, version, &other);
        policy = &other;
    }
    if (err != TALLY_OK) return err;
    if (level_has(facts->governance.level, FEATURE_POLICIES_STAY_RENEWABLE))
        return keeps_renewable(facts, policy, compromises, &change, ret_left);
    return policy_admins_could_publish(entries, compromises, policy, &change, ret_left);
}

/* Could the event take something from an administrator of the policy in force? */
static bool may_affect_admins(const struct facts *facts, const struct compromises *after)
{
    /* A compromised key may have been used to appoint administrators. */
    if (after->line != 0) return true;
    if (policy_admins_has(facts->in_force, &facts->target)) return true;
    return level_has(facts->governance.level, FEATURE_POLICIES_STAY_RENEWABLE) &&
           person_is_admin(&facts->target, UINT64_MAX);
}

enum tally_err people_gather_left(const struct event *event, struct facts *facts)
{
    const uint64_t now = facts->in_force->version, newest = facts->governance.newest;
    const struct compromises compromises = compromises_after(event, facts);
    bool left = true;
    enum tally_err err = TALLY_OK;

    /* The root keys can always appoint new administrators. Without this exemption, an attacker
     * could remove the others and so make a compromised key irrevocable. */
    if (facts->facts.root.authorised) return TALLY_OK;
    switch (event->type) {
    case EVENT_PRINCIPAL_UPDATED:
    case EVENT_PRINCIPAL_SUSPENDED:
    case EVENT_KEY_REVOKED:
    case EVENT_ROLE_GRANTED: /* it may add an expiry to a held role */
    case EVENT_ROLE_REVOKED:
        break;
    case EVENT_KEY_ROTATED: /* a passkey cannot sign a policy */
        if (pubkey_is_passkey(event->key_enrolled.public_key)) break;
        return TALLY_OK;
    default:
        return TALLY_OK;
    }
    bool affects = may_affect_admins(facts, &compromises);

    if (affects)
        err = is_left(facts, event, &compromises, now, &left);
    else if (level_has(facts->governance.level, FEATURE_LOCK_OUT_OF_PENDING_POLICY))
        err = policy_admins_has_pending(facts->entries, facts->in_force, newest, &facts->target,
                                        &affects);
    if (err == TALLY_OK && affects && left && newest != now)
        err = is_left(facts, event, &compromises, newest, &left);
    facts->facts.trust.lock_out = !left;
    return err;
}

/* ---- the rules ---- */

/* A key that is already revoked can still be reported as compromised, or as compromised earlier
 * than was known. */
static void check_revoked(const struct decide_facts *facts, const struct event *event,
                          struct failures *failures)
{
    const struct decide_key *key = &facts->key;
    const uint64_t since = event->key_revoked.compromised_since;
    const uint64_t last = key->revoked ? key->revoked_index : facts->index;
    const bool compromised = event->key_revoked.compromised;
    const bool ours = key->enrolled && key->of_subject;
    const bool extends_compromise = compromised && since < key->compromised_since;
    const bool in_lifetime = since >= key->enrolled_index && since <= last;

    deny_if(failures, !ours, RULE_KEY_ABSENT);
    deny_if(failures, ours && key->revoked && !extends_compromise, RULE_KEY_GONE);
    deny_if(failures, ours && compromised && !in_lifetime, RULE_SINCE_RANGE);
}

/* Enrolling a key again confirms it, although it was first enrolled with a compromised key. */
static bool confirms(const struct decide_key *key)
{
    return key->unconfirmed && key->of_subject && !key->revoked;
}

/* Only the old key itself can name its successor. */
static void check_rotated(const struct decide_facts *facts, const struct event *event,
                          struct failures *failures)
{
    const struct decide_key *old = &facts->key;
    const bool ours = old->enrolled && old->of_subject;
    const bool signed_by_it = signed_by(event, &event->key_enrolled.old_key_id, 1);

    deny_if(failures, !ours, RULE_KEY_ABSENT);
    deny_if(failures, ours && old->revoked, RULE_KEY_GONE);
    deny_if(failures, facts->trust.new_key_known, RULE_KEY_EXISTS);
    deny_if(failures, !signed_by_it || strcmp(event->actor, event->subject) != 0,
            RULE_ROTATED_BY);
}

static bool is_held(const struct decide_facts *facts, const struct event *event)
{
    return role_find(facts->principal.roles, facts->principal.roles_count, event->role.role,
                     event->role.scope) != NULL;
}

/* Is the event the grant of a further role to a principal whose list of roles is full? */
static bool needs_space(const struct decide_facts *facts, const struct event *event)
{
    return event->type == EVENT_ROLE_GRANTED && !is_held(facts, event) &&
           facts->principal.roles_count >= PRINCIPAL_ROLES_MAX;
}

/* From feature level 7 on, such a grant replaces the role that expired first. NULL: none. */
static const struct held_role *find_replaceable(const struct decide_facts *facts)
{
    const struct held_role *first = NULL;

    if (!level_has(facts->root.level, FEATURE_EXPIRED_ROLES_REPLACED)) return NULL;
    for (uint32_t i = 0; i < facts->principal.roles_count; i++) {
        const struct held_role *role = &facts->principal.roles[i];

        if (role_is_live(role, facts->time_ms)) continue;
        if (first == NULL || role->expires_ms < first->expires_ms) first = role;
    }
    return first;
}

void people_decide(const struct decide_facts *facts, const struct event *event,
                   struct failures *failures)
{
    const struct decide_trust *trust = &facts->trust;

    if (!is_about_trust(event->type)) return;
    deny_if(failures, !facts->principal.registered, RULE_PRINCIPAL_ABSENT);
    deny_if(failures, trust->new_key_invalid, RULE_KEY_INVALID);
    switch (event->type) {
    case EVENT_PRINCIPAL_SUSPENDED:
        /* A further one becomes the current suspension, which a reinstatement must name. */
        deny_if(failures,
                trust->subject_is && !level_has(facts->root.level, FEATURE_FURTHER_STOPS),
                RULE_SUSPENDED_ALREADY);
        return;
    case EVENT_PRINCIPAL_REINSTATED:
        deny_if(failures, !trust->subject_is || !trust->subject_by_it, RULE_SUSPENSION_ABSENT);
        return;
    case EVENT_KEY_ENROLLED:
        deny_if(failures, facts->key.enrolled && !confirms(&facts->key), RULE_KEY_EXISTS);
        deny_if(failures, trust->new_key_known, RULE_KEY_EXISTS);
        deny_if(failures, trust->keys_full, RULE_KEY_LIMIT);
        /* An administrator must not be able to obtain a key that signs as another person. */
        deny_if(failures, trust->unasked && facts->governed.policy != NULL, RULE_KEY_UNASKED);
        return;
    case EVENT_KEY_ROTATED:
        check_rotated(facts, event, failures);
        return;
    case EVENT_KEY_REVOKED:
        check_revoked(facts, event, failures);
        return;
    case EVENT_ROLE_GRANTED:
        deny_if(failures,
                role_named(event->role.role, strlen(event->role.role)) == ROLE_NONE &&
                    !facts->governed.role_known,
                RULE_ROLE_UNKNOWN);
        deny_if(failures, needs_space(facts, event) && find_replaceable(facts) == NULL,
                RULE_ROLE_LIMIT);
        return;
    case EVENT_ROLE_REVOKED:
        deny_if(failures, !is_held(facts, event), RULE_ROLE_ABSENT);
        return;
    default:
        return;
    }
}

/* ---- state changes ---- */

static enum tally_err put_new_key(const struct govern *govern, const struct event *event,
                                  uint32_t line)
{
    struct ledger_key key = {.line = line, .enrolled_index = govern->index};
    struct tally_hash key_id;

    key.public_key = pubkey_of(event->key_enrolled.public_key);
    memcpy(key.principal, event->subject, strlen(event->subject));
    pubkey_id(event->key_enrolled.public_key, &key_id);
    const enum tally_err err =
        passkeys_note_key(&govern->entries, event->key_enrolled.public_key, govern->index);
    return err == TALLY_OK ? key_put(&govern->entries, key_id.bytes, &key) : err;
}

static enum tally_err revoke_key(bool rotated, struct facts *facts)
{
    if (facts->key.revoked) return TALLY_OK; /* only a compromise is newly reported */
    facts->key.revoked = true;
    facts->key.rotated = rotated;
    facts->key.revoked_index = facts->govern->index;
    return key_put(facts->entries, facts->key_id.bytes, &facts->key);
}

static enum tally_err change_key(const struct event *event, struct facts *facts)
{
    struct governance *governance = &facts->governance;
    enum tally_err err;

    if (event->type == EVENT_KEY_ENROLLED) {
        err = put_new_key(facts->govern, event, ++governance->lines);
        return err == TALLY_OK ? governance_put(facts->entries, governance) : err;
    }
    err = revoke_key(event->type == EVENT_KEY_ROTATED, facts);
    if (err != TALLY_OK) return err;
    if (event->type == EVENT_KEY_ROTATED)
        return put_new_key(facts->govern, event, facts->key.line);
    if (!event->key_revoked.compromised) return TALLY_OK;
    uint64_t since = event->key_revoked.compromised_since;

    if (level_has(governance->level,
                  FEATURE_EARLIEST_COMPROMISE_KEPT)) /* rotated keys share the entry */
        since = min_u64(since, facts->facts.key.compromised_since);
    if (since == 0) since = 1; /* genesis was not signed with such a key */
    err = key_compromise_put(facts->entries, facts->key.line, since);
    governance->key_compromises++;
    if (governance->compromised_from == 0 || since < governance->compromised_from)
        governance->compromised_from = since;
    return err == TALLY_OK ? governance_put(facts->entries, governance) : err;
}

/* A role that is renewed before it expires keeps its original start. From feature level 6 on,
 * the replaced grant stays known, because it can turn out to depend on a compromised key. */
static enum tally_err keep_beginning(const struct event *event, const struct facts *facts)
{
    const struct entries *entries = facts->entries;
    const struct held_role *held = role_find(facts->target.roles, facts->target.roles_count,
                                             event->role.role, event->role.scope);
    const struct held_role role = {.name = text_bytes(event->role.role),
                                   .scope = text_bytes(event->role.scope)};

    if (held == NULL || !role_is_live(held, facts->govern->time_ms))
        return role_since_put(entries, text_bytes(event->subject), &role, facts->govern->index);
    if (!level_has(facts->governance.level, FEATURE_ROLE_RENEWALS_TRACKED)) return TALLY_OK;
    return role_renewed_put(entries, facts->govern->index, held->granted_index);
}

static enum tally_err remove_expired_role(const struct event *event, struct facts *facts)
{
    struct principal *principal = &facts->target;
    const struct held_role *expired = find_replaceable(&facts->facts);

    if (expired == NULL) return TALLY_OK;
    const struct bytes name = expired->name;
    const size_t at = (size_t)(expired - facts->facts.principal.roles);

    principal->roles_count--;
    memmove(&principal->roles[at], &principal->roles[at + 1],
            (principal->roles_count - at) * sizeof *principal->roles);
    return policy_admins_keep(facts->entries, facts->governance.level, event->subject,
                              principal, name);
}

enum tally_err people_change(const struct event *event, struct facts *facts)
{
    const struct entries *entries = facts->entries;
    enum tally_err err = TALLY_OK;

    if (!is_about_trust(event->type) && event->type != EVENT_PRINCIPAL_REGISTERED &&
        event->type != EVENT_PRINCIPAL_UPDATED)
        return TALLY_OK;
    if (event->type == EVENT_KEY_ENROLLED || event->type == EVENT_KEY_ROTATED ||
        event->type == EVENT_KEY_REVOKED)
        err = change_key(event, facts);
    if (event->type == EVENT_ROLE_GRANTED) err = keep_beginning(event, facts);
    if (err == TALLY_OK && needs_space(&facts->facts, event))
        err = remove_expired_role(event, facts);
    if (err != TALLY_OK) return err;
    person_change(event, facts->govern->index, &facts->target);
    if (event->type == EVENT_ROLE_GRANTED || event->type == EVENT_ROLE_REVOKED)
        err = policy_admins_keep(entries, facts->governance.level, event->subject,
                                 &facts->target, text_bytes(event->role.role));
    return err == TALLY_OK ? principal_put(entries, event->subject, &facts->target) : err;
}
