#include "support/ledger/trust_run.h"

#include <stdarg.h>
#include <stdio.h>

#include "base/assert.h"
#include "support/ledger/policy_run.h"

__attribute__((format(printf, 2, 3))) static const char *text(struct ledger_run *run,
                                                              const char *format, ...)
{
    enum { TEXT_SIZE = 512 };
    char *made = arena_zalloc(run->fixture.arena, 1, TEXT_SIZE);
    va_list values;

    ASSERT(made != NULL);
    va_start(values, format);
    ASSERT(vsnprintf(made, TEXT_SIZE, format, values) < TEXT_SIZE);
    va_end(values);
    return made;
}

static const struct tally_hash *key_id(struct ledger_run *run, enum fixture_who whose)
{
    struct tally_hash *id = arena_zalloc(run->fixture.arena, 1, sizeof *id);

    ASSERT(id != NULL);
    fixture_key_id(&run->fixture, whose, id);
    return id;
}

struct tally_hash trust_run(struct ledger_run *run, enum fixture_who who,
                            enum fixture_who other, struct fixture_spec spec, uint16_t rule)
{
    const enum fixture_who others[] = {other, FIXTURE_PEOPLE};
    const uint16_t rules[] = {rule, 0};
    struct tally_hash hash;

    spec.who = who;
    policy_run_expect_hash(run, spec, others, rules, &hash);
    return hash;
}

struct fixture_spec trust_run_suspend(enum fixture_who whom)
{
    return (struct fixture_spec){.type = EVENT_PRINCIPAL_SUSPENDED,
                                 .subject = fixture_actor(whom)};
}

struct fixture_spec trust_run_reinstate(struct ledger_run *run, enum fixture_who whom,
                                        const struct tally_hash *suspension)
{
    char hex[65];

    bytes_hex(suspension->bytes, sizeof suspension->bytes, hex);
    return (struct fixture_spec){
        .type = EVENT_PRINCIPAL_REINSTATED,
        .subject = fixture_actor(whom),
        .payload = text(run, "{\"principal_reinstated\": {\"suspension\": \"%s\"}}", hex)};
}

struct fixture_spec trust_run_register(enum fixture_who whom)
{
    return (struct fixture_spec){.type = EVENT_PRINCIPAL_REGISTERED,
                                 .subject = fixture_actor(whom)};
}

struct fixture_spec trust_run_enroll(struct ledger_run *run, enum fixture_who whom,
                                     enum fixture_who whose)
{
    return (struct fixture_spec){.type = EVENT_KEY_ENROLLED,
                                 .subject = fixture_actor(whom),
                                 .public_key = run->fixture.people[whose].public_key};
}

struct fixture_spec trust_run_rotate(struct ledger_run *run, enum fixture_who whom,
                                     enum fixture_who from, enum fixture_who to)
{
    char old[65], next[65];

    bytes_hex(key_id(run, from)->bytes, 32, old);
    bytes_hex(run->fixture.people[to].public_key, 32, next);
    return (struct fixture_spec){
        .type = EVENT_KEY_ROTATED,
        .subject = fixture_actor(whom),
        .actor = fixture_actor(whom),
        .payload =
            text(run, "{\"key_rotated\": {\"old_key_id\": \"%s\", \"public_key\": \"%s\"}}",
                 old, next)};
}

struct fixture_spec trust_run_revoke(struct ledger_run *run, enum fixture_who whom,
                                     enum fixture_who whose)
{
    return (struct fixture_spec){.type = EVENT_KEY_REVOKED,
                                 .subject = fixture_actor(whom),
                                 .key_id = key_id(run, whose)};
}

struct fixture_spec trust_run_compromised(struct ledger_run *run, enum fixture_who whom,
                                          enum fixture_who whose, uint64_t since)
{
    struct fixture_spec spec = trust_run_revoke(run, whom, whose);

    spec.compromised = true;
    spec.compromised_since = since;
    return spec;
}

struct fixture_spec trust_run_grant(enum fixture_who whom, const char *role)
{
    return (struct fixture_spec){
        .type = EVENT_ROLE_GRANTED, .subject = fixture_actor(whom), .role = role};
}

struct fixture_spec trust_run_take(enum fixture_who whom, const char *role)
{
    return (struct fixture_spec){
        .type = EVENT_ROLE_REVOKED, .subject = fixture_actor(whom), .role = role};
}

struct fixture_spec trust_run_note(void)
{
    return (struct fixture_spec){.type = EVENT_ANNOTATION_ADDED, .subject = "model/m"};
}
