/* The staff and the services: arrivals, departures, keys, roles and delegations. */
#include <inttypes.h>
#include <stdio.h>

#include "ageing/organisation.h"

enum { TURNOVER_PERCENT = 15 };

struct actor staff[PEOPLE_MAX];
static unsigned staff_count;

static const char *subject_of(const struct actor *principal)
{
    return text("principal/%s", principal->name);
}

static const char *role_at(unsigned position)
{
    if (position >= TEAMS) return (position - TEAMS) % 2 == 0 ? "author" : "approver";
    if (position == TESTER) return "evaluator";
    if (position == CONSULTANT) return "auditor";
    if (position == STEWARD) return "author";
    if (position == ADMINS || position == ADMINS + 1) return "admin";
    if (position == REVIEWERS || position == REVIEWERS + 1) return "approver";
    return "deployer";
}

static void make_key(struct actor *principal)
{
    static unsigned keys;
    struct tally_hash id;

    sign_keypair_from_seed(hash_of(text("key %u", keys++)).bytes, &principal->key);
    sign_key_id(principal->key.public_key, &id);
    bytes_hex(id.bytes, sizeof id.bytes, principal->key_id);
}

static struct actor newcomer(unsigned position)
{
    static unsigned arrivals;
    struct actor principal = {0};

    (void)snprintf(principal.name, NAME_SIZE, "%s-%u", role_at(position), arrivals++);
    make_key(&principal);
    return principal;
}

static void admit(const struct actor *principal, unsigned position)
{
    const char *subject = subject_of(principal);

    record_by_two("principal.registered", &staff[ADMINS], subject,
                  "{'kind': 'PRINCIPAL_KIND_%s'}", position <= PIPELINE ? "SERVICE" : "HUMAN");
    record_by_two("key.enrolled", &staff[ADMINS], subject, "{'public_key': '%s'}",
                  hex(principal->key.public_key, SIGN_PUBLIC_BYTES));
    record_by_two("role.granted", &staff[ADMINS], subject, "{'role': '%s'}", role_at(position));
    if (position == PIPELINE || position == REVIEWERS) /* to train, and to release data */
        record_by_two("role.granted", &staff[ADMINS], subject, "{'role': 'author'}");
}

void staff_name(unsigned count)
{
    staff_count = count;
    for (unsigned i = 0; i < count; i++) staff[i] = newcomer(i);
}

void staff_register(void)
{
    for (unsigned i = 0; i < staff_count; i++)
        if (i != ADMINS && i != ADMINS + 1) admit(&staff[i], i);
    staff_delegate();
}

struct actor *staff_author(unsigned team)
{
    return &staff[TEAMS + 2 * (team % ((staff_count - TEAMS) / 2))];
}

struct actor *staff_approver(unsigned team)
{
    return staff_author(team) + 1;
}

static void delegate(enum position service, const char *scope, const char *types)
{
    const char *subject = subject_of(&staff[service]);

    record_by_two("principal.updated", &staff[ADMINS], subject, "{'responsible': '%s'}",
                  subject_of(&staff[STEWARD]));
    record("delegation.granted", &staff[STEWARD], subject,
           "{'scopes': ['%s'], 'types': [%s], 'expires_ms': %" PRIu64 "}", scope, types,
           now_ms() + (YEAR_DAYS + 1) * DAY_MS);
}

void staff_delegate(void)
{
    delegate(TESTER, "model", "'evaluation.recorded'");
    delegate(MONITOR, "endpoint", "'deployment.observed', 'monitoring.reported'");
    delegate(PIPELINE, "model",
             "'run.completed', 'run.started', 'stage.transitioned', 'version.registered'");
}

void staff_replace(struct actor *person)
{
    const unsigned position = (unsigned)(person - staff);
    const struct actor successor = newcomer(position);
    const char *leaver = subject_of(person);

    admit(&successor, position);
    *person = successor;
    record_by_two("principal.suspended", &staff[ADMINS], leaver,
                  "{'cause': 'SUSPENSION_CAUSE_DEPARTURE'}");
    if (position == STEWARD) staff_delegate();
}

static void rotate_key(struct actor *principal)
{
    const struct actor before = *principal;

    make_key(principal);
    record("key.rotated", &before, subject_of(principal),
           "{'old_key_id': '%s', 'public_key': '%s'}", before.key_id,
           hex(principal->key.public_key, SIGN_PUBLIC_BYTES));
}

/* A service cannot be delegated the rotation of its key, so the admins replace the key. */
static void replace_key(struct actor *service)
{
    record("key.revoked", &staff[ADMINS], subject_of(service), "{'key_id': '%s'}",
           service->key_id);
    make_key(service);
    record_by_two("key.enrolled", &staff[ADMINS], subject_of(service), "{'public_key': '%s'}",
                  hex(service->key.public_key, SIGN_PUBLIC_BYTES));
}

void staff_change(unsigned month)
{
    static unsigned departures;

    for (; departures < (month + 1) * staff_count * TURNOVER_PERCENT / (100 * MONTHS);
         departures++)
        staff_replace(&staff[ADMINS + departures % (staff_count - ADMINS)]);
    for (unsigned i = month % MONTHS; i < staff_count; i += MONTHS) {
        if (i <= PIPELINE)
            replace_key(&staff[i]);
        else
            rotate_key(&staff[i]);
    }
    record_by_two("role.granted", &staff[ADMINS], subject_of(&staff[CONSULTANT]),
                  "{'role': 'author', 'scope': 'model/project-%u', 'expires_ms': %" PRIu64 "}",
                  month, now_ms() + 20 * DAY_MS);
}
