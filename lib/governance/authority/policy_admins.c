#include "governance/authority/policy_admins.h"

#include <stdio.h>

#include "base/assert.h"
#include "governance/policy/policy_gate.h"

/* ---- rosters ---- */

/* Does a role with this scope hold for some policy? */
static bool holds_for_policies(struct bytes scope)
{
    static const char first[] = "policy";
    const size_t size = sizeof first - 1;

    if (scope.size == 0) return true;
    return scope.size >= size && memcmp(scope.data, first, size) == 0 &&
           (scope.size == size || scope.data[size] == '/');
}

static bool belongs(const struct principal *principal, struct bytes role)
{
    for (uint32_t i = 0; i < principal->roles_count; i++) {
        if (bytes_equal(principal->roles[i].name, role) &&
            holds_for_policies(principal->roles[i].scope))
            return principal->kind == POLICY_ACTOR_HUMAN;
    }
    return false;
}

static void forget(struct roster *roster, uint32_t place)
{
    roster->count--;
    memmove(&roster->persons[place], &roster->persons[place + 1],
            (roster->count - place) * sizeof *roster->persons);
}

enum tally_err officers_keep(const struct entries *entries, const char *subject,
                             const struct principal *principal, struct bytes role)
{
    const struct bytes person = text_bytes(subject);
    struct roster *roster = arena_alloc(entries->arena, sizeof *roster);
    uint32_t place = 0;
    enum tally_err err;

    if (roster == NULL) return TALLY_E_NO_MEMORY;
    err = roster_get(entries, role, roster);
    if (err != TALLY_OK) return err;
    while (place < roster->count && !bytes_equal(roster->persons[place], person)) place++;
    if (belongs(principal, role) == (place < roster->count)) return TALLY_OK;
    if (place < roster->count) {
        forget(roster, place);
    } else {
        /* An attacker may have filled the roster, so drop the oldest. */
        if (place == ROSTER_MAX) forget(roster, 0);
        roster->persons[roster->count++] = person;
    }
    return roster_put(entries, role, roster);
}

/* ---- who is on them ---- */

struct officers {
    const struct entries *entries;
    const struct officers_change *change; /* is tried; NULL: nothing is */
    const struct policy *policy;          /* NULL: admins of everything */
    char subject[sizeof "policy/" + LIMIT_NAME_SIZE];
    struct doubts doubts;
    uint64_t now_ms; /* UINT64_MAX: only roles that never expire hold */
    uint32_t count;
    struct policy_person persons[POLICY_PERSONS_MAX];
    struct principal principal; /* the one that is looked at */
};

static uint64_t roles_of(const struct officers *officers)
{
    uint64_t roles = 0;

    for (uint32_t i = 0; i < officers->principal.roles_count; i++) {
        const struct held_role *role = &officers->principal.roles[i];

        if (role->expires_ms != 0 && officers->now_ms >= role->expires_ms) continue;
        if (officers->policy == NULL) {
            if (role->role == ROLE_ADMIN && role->scope.size == 0) roles = 1;
            continue;
        }
        if (!role_covers(role->scope, officers->subject)) continue;
        roles |= role_bit(officers->policy, role);
    }
    return roles;
}

static char *copy_text(const struct officers *officers, struct bytes text)
{
    char *copy = arena_zalloc(officers->entries->arena, 1, text.size + 1);

    if (copy != NULL && text.size > 0) memcpy(copy, text.data, text.size);
    return copy;
}

/* Has the one that is looked at a key that counts? */
static enum tally_err has_key(const struct officers *officers, bool *ret_has)
{
    const struct principal *principal = &officers->principal;
    enum tally_err err = TALLY_OK;

    *ret_has = officers->doubts.from == 0 && principal->keys_count > 0;
    for (uint32_t i = 0; i < principal->keys_count && !*ret_has && err == TALLY_OK; i++) {
        struct ledger_key key;
        bool found = false, in_doubt = false;

        err = key_get(officers->entries, principal->keys[i].bytes, &found, &key);
        if (err == TALLY_OK && found)
            err = doubt_record(officers->entries, &officers->doubts, key.enrolled_index,
                               &in_doubt);
        *ret_has = err == TALLY_OK && found && !in_doubt;
    }
    return err;
}

static enum tally_err add_officer(struct officers *officers, struct bytes person)
{
    struct principal *principal = &officers->principal;
    struct policy_person *to = &officers->persons[officers->count];
    const char *id = copy_text(officers, person);
    enum tally_err err;
    bool found, known = true, key = false;

    if (id == NULL) return TALLY_E_NO_MEMORY;
    for (uint32_t i = 0; i < officers->count; i++) {
        if (strcmp(officers->persons[i].id, id) == 0) return TALLY_OK;
    }
    err = principal_get(officers->entries, id, &found, principal);
    if (err == TALLY_OK && found)
        err = doubt_principal(officers->entries, &officers->doubts, principal, &known);
    if (err != TALLY_OK || !found || !known) return err;
    if (officers->change != NULL && strcmp(officers->change->event->subject, id) == 0)
        person_change(officers->change->event, officers->change->index, principal);
    err = has_key(officers, &key);
    if (err != TALLY_OK) return err;
    *to = (struct policy_person){.id = id,
                                 .unit = copy_text(officers, principal->unit),
                                 .site = copy_text(officers, principal->site),
                                 .roles = roles_of(officers),
                                 .kind = POLICY_ACTOR_HUMAN,
                                 .active = key && !principal->suspended};
    if (to->unit == NULL || to->site == NULL) return TALLY_E_NO_MEMORY;
    if (to->active && to->roles != 0) officers->count++;
    return TALLY_OK;
}

/* One person of each roster after the other, so that none is left out for a long one. */
static enum tally_err add_officers(struct officers *officers, const struct bytes *roles,
                                   uint32_t count)
{
    struct roster *rosters = arena_alloc(officers->entries->arena, count * sizeof *rosters);
    enum tally_err err = rosters == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;

    for (uint32_t i = 0; i < count && err == TALLY_OK; i++)
        err = roster_get(officers->entries, roles[i], &rosters[i]);
    for (uint32_t place = 0; place < ROSTER_MAX; place++) {
        for (uint32_t i = 0; i < count && err == TALLY_OK; i++) {
            if (place >= rosters[i].count || officers->count == POLICY_PERSONS_MAX) continue;
            err = add_officer(officers, rosters[i].persons[place]);
        }
    }
    return err;
}

static enum tally_err find_officers(struct officers *officers)
{
    struct bytes roles[POLICY_NAMES_MAX];
    const struct policy *policy = officers->policy;
    uint32_t count = 0;

    if (policy == NULL) {
        roles[0] = text_bytes(role_name(ROLE_ADMIN));
        return add_officers(officers, roles, 1);
    }
    (void)snprintf(officers->subject, sizeof officers->subject, "policy/%s", policy->name);
    for (uint32_t i = 0; i < policy->roles_count; i++) {
        if ((policy_gate_publishers(policy) >> i & 1) != 0)
            roles[count++] = text_bytes(policy->roles[i]);
    }
    return add_officers(officers, roles, count);
}

/* ---- questions ---- */

static struct officers *officers_of(const struct entries *entries, const struct doubts *doubts,
                                    const struct policy *policy)
{
    struct officers *officers = arena_zalloc(entries->arena, 1, sizeof *officers);

    if (officers == NULL) return NULL;
    officers->entries = entries;
    officers->doubts = *doubts;
    officers->policy = policy;
    officers->now_ms = UINT64_MAX;
    return officers;
}

enum tally_err officers_admins(const struct entries *entries, const struct doubts *doubts,
                               uint64_t time_ms, uint32_t *ret_count)
{
    struct officers *officers = officers_of(entries, doubts, NULL);
    enum tally_err err;

    if (officers == NULL) return TALLY_E_NO_MEMORY;
    officers->now_ms = time_ms;
    err = find_officers(officers);
    *ret_count = officers->count;
    return err;
}

enum tally_err officers_could_publish(const struct entries *entries,
                                      const struct doubts *doubts, const struct policy *policy,
                                      const struct officers_change *change, bool *ret_could)
{
    struct officers *officers = officers_of(entries, doubts, policy);
    struct policy_findings *findings = arena_alloc(entries->arena, sizeof *findings);
    enum tally_err err;

    if (officers == NULL || findings == NULL) return TALLY_E_NO_MEMORY;
    officers->change = change;
    *ret_could = policy != NULL && policy_gate_publishers(policy) == 0; /* anybody can */
    if (*ret_could) return TALLY_OK;
    err = find_officers(officers);
    *ret_could = officers->count > 0;
    if (err != TALLY_OK || policy == NULL || officers->count == 0) return err;
    findings->count = findings->lost = 0;
    *ret_could = policy_gate_publishable(policy, officers->persons, officers->count, findings);
    return TALLY_OK;
}

bool officers_has(const struct in_force *policy, const struct principal *principal)
{
    const uint64_t publishers =
        policy->version == 0 ? 0 : policy_gate_publishers(&policy->policy);

    if (principal->kind != POLICY_ACTOR_HUMAN) return false;
    for (uint32_t i = 0; i < principal->roles_count; i++) {
        const struct held_role *role = &principal->roles[i];

        if (!holds_for_policies(role->scope)) continue;
        if (policy->version == 0 && role->role == ROLE_ADMIN) return true;
        if (policy->version > 0 && (role_bit(&policy->policy, role) & publishers) != 0)
            return true;
    }
    return false;
}
