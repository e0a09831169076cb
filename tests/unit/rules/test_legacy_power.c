/* What people with some power, or with a stolen key, would try against the rules of feature
 * level 3 (governance/eligibility/legacy/legacy.h). test_legacy_abuse.c has those who have
 * none. */
#include <check.h>
#include <stdio.h>
#include <tally/client.h>

#include "formats/event/level.h"
#include "governance/rule_table/rules.h"
#include "ledger/ledger.h"
#include "support/check_main.h"
#include "support/ledger/legacy_run.h"
#include "support/ledger/trust_run.h"

#define MINE "model/m/version/1"
#define NEXT "model/m/version/2"

static struct stage_run run;
static struct tally_hash root; /* of both */

static void setup(void)
{
    stage_run_open_level(&run, 3);
    root = fixture_hash(1);
    ck_assert_uint_eq(legacy_run_version(&run, NEXT, 1, NULL), 0);
}

static void teardown(void)
{
    ledger_run_audit(&run.run);
    stage_run_close(&run);
}

static uint16_t approve(const char *version)
{
    return legacy_run_approve(&run, (struct stage_step){.version = version}, NULL);
}

/* ---- a stolen key ---- */

/* The evaluator's key is stolen; since which record, the ledger hears now. */
static void tell_key_compromise(uint64_t since)
{
    trust_run(&run.run, FIXTURE_ADMIN, FIXTURE_EVERYONE,
              trust_run_compromised(&run.run, FIXTURE_EVALUATOR, FIXTURE_EVALUATOR, since), 0);
}

/* What a thief set aside counts again, until honest people set it aside. */
START_TEST(attacker_overrides)
{
    static const uint16_t rules[] = {RULE_BYTES_FAILED, RULE_BYTES_QUARANTINED,
                                     RULE_BYTES_TAINTED};
    const char *subject = _i == 2 ? "base/b" : MINE;
    struct tally_hash said;
    uint64_t key_compromise;

    if (_i == 0) ck_assert_uint_eq(legacy_run_test(&run, MINE, 1, true, &said), 0);
    if (_i == 1) ck_assert_uint_eq(legacy_run_quarantine(&run, MINE, 1, &said), 0);
    if (_i == 2) said = legacy_run_revoke_base(&run, subject, STAGE_BASE_BYTES);
    key_compromise = ledger_size(run.run.ledger);
    ck_assert_uint_eq(legacy_run_override(&run, subject, &said, FIXTURE_EVALUATOR), 0);
    ck_assert_uint_eq(approve(MINE), 0);
    tell_key_compromise(key_compromise);
    ck_assert_int_ne(legacy_run_look(&run, &root).answer, REASON_NONE);
    ck_assert_uint_eq(approve(NEXT), rules[_i]);
    ck_assert_uint_eq(legacy_run_override(&run, subject, &said, FIXTURE_APPROVER), 0);
    ck_assert_int_eq(legacy_run_look(&run, &root).answer, REASON_NONE);
    ck_assert_uint_eq(legacy_run_override(&run, subject, &said, FIXTURE_APPROVER),
                      RULE_OBJECTION_ABSENT);
    ck_assert_uint_eq(approve(NEXT), 0);
}
END_TEST

static uint16_t retract(const struct tally_hash *result, enum fixture_who who)
{
    const struct event_ref ref = {.rel = REL_CORRECTS, .event_hash = *result};

    return legacy_run_append(&run,
                             (struct fixture_spec){.type = EVENT_EVALUATION_RETRACTED,
                                                   .who = who,
                                                   .subject = MINE,
                                                   .refs = &ref,
                                                   .refs_count = 1},
                             NULL);
}

/* The same for a result that he took back; others can take it back. */
START_TEST(attacker_retracts)
{
    struct tally_hash failed;
    uint64_t key_compromise;

    ck_assert_uint_eq(legacy_run_test(&run, MINE, 1, true, &failed), 0);
    key_compromise = ledger_size(run.run.ledger);
    ck_assert_uint_eq(retract(&failed, FIXTURE_EVALUATOR), 0);
    ck_assert_uint_eq(approve(MINE), 0);
    tell_key_compromise(key_compromise);
    ck_assert_int_eq(legacy_run_look(&run, &root).answer, REASON_EVALUATION_FAILED);
    ck_assert_uint_eq(approve(NEXT), RULE_BYTES_FAILED);
    ck_assert_uint_eq(retract(&failed, FIXTURE_EVERYONE), 0);
    ck_assert_uint_eq(retract(&failed, FIXTURE_EVERYONE), RULE_REF_RETRACTED);
    ck_assert_uint_eq(approve(NEXT), 0);
}
END_TEST

/* ---- what something is built on ---- */

static struct tally_hash add(struct fixture_spec spec, enum fixture_who who)
{
    struct tally_hash hash;

    spec.who = who;
    ck_assert_uint_eq(legacy_run_append(&run, spec, &hash), 0);
    return hash;
}

/* Whoever registers the bytes of a public base as a version first, built on as much as a
 * lineage holds, stops nobody who builds on the base. */
START_TEST(claims_a_public_base)
{
    const struct tally_hash public = fixture_hash(70), bytes = fixture_hash(71);
    struct event_ref *refs = arena_zalloc(run.run.fixture.arena, LINEAGE_MAX, sizeof *refs);
    struct tally_hash base, data, root_of;
    char name[32];

    ck_assert_ptr_nonnull(refs);
    for (uint32_t i = 0; i < LINEAGE_MAX - 1; i++) {
        (void)snprintf(name, sizeof name, "dataset/d%u", (unsigned)i);
        root_of = fixture_hash(1000 + i);
        refs[i] = (struct event_ref){REL_TRAINED_ON,
                                     add((struct fixture_spec){.type = EVENT_DATASET_REGISTERED,
                                                               .subject = name,
                                                               .manifest_root = &root_of},
                                         FIXTURE_AUTHOR)};
    }
    (void)add((struct fixture_spec){.type = EVENT_VERSION_REGISTERED,
                                    .subject = "model/m/version/3",
                                    .manifest_root = &public,
                                    .base = &run.base,
                                    .refs = refs,
                                    .refs_count = LINEAGE_MAX - 1},
              FIXTURE_AUTHOR);
    base = add((struct fixture_spec){.type = EVENT_BASE_MODEL_REGISTERED,
                                     .subject = "base/public",
                                     .manifest_root = &public},
               FIXTURE_EVERYONE);
    root_of = fixture_hash(72);
    data = add((struct fixture_spec){.type = EVENT_DATASET_REGISTERED,
                                     .subject = "dataset/mine",
                                     .manifest_root = &root_of},
               FIXTURE_EVERYONE);
    (void)add((struct fixture_spec){.type = EVENT_VERSION_REGISTERED,
                                    .subject = "model/m/version/4",
                                    .manifest_root = &bytes,
                                    .base_subject = "base/public",
                                    .base = &base,
                                    .refs = &(struct event_ref){REL_TRAINED_ON, data},
                                    .refs_count = 1},
              FIXTURE_EVERYONE);
}
END_TEST

/* Another README makes weights that learned from a revoked base no better: neither as a version
 * on another base, nor as a base to build on. */
START_TEST(readme_washes_a_taint_off)
{
    const struct tally_hash weights = fixture_hash(200), clean = fixture_hash(60);
    const struct tally_hash again = fixture_hash(62), built = fixture_hash(63);
    const struct stage_step step = {.version = "model/m/version/4",
                                    .root = _i == 0 ? &again : &built};
    struct tally_hash base;

    ck_assert_uint_eq(legacy_run_version(&run, "model/m/version/3", 61, &weights), 0);
    legacy_run_revoke_base(&run, "base/b", STAGE_BASE_BYTES);
    base = add((struct fixture_spec){.type = EVENT_BASE_MODEL_REGISTERED,
                                     .subject = "base/clean",
                                     .manifest_root = _i == 0 ? &clean : &again,
                                     .weights = _i == 0 ? NULL : &weights},
               FIXTURE_AUTHOR);
    (void)add((struct fixture_spec){.type = EVENT_VERSION_REGISTERED,
                                    .subject = step.version,
                                    .manifest_root = step.root,
                                    .weights = _i == 0 ? &weights : NULL,
                                    .base_subject = "base/clean",
                                    .base = &base},
              FIXTURE_AUTHOR);
    ck_assert_uint_eq(legacy_run_approve(&run, step, NULL), RULE_BYTES_TAINTED);
}
END_TEST

/* ---- little power ---- */

/* Four evaluators have taken all places for results: that a test failed finds one. */
START_TEST(fills_the_results)
{
    static const enum fixture_who four[] = {FIXTURE_ADMIN, FIXTURE_AUTHOR, FIXTURE_APPROVER,
                                            FIXTURE_EVERYONE};
    struct fixture_spec spec = {.type = EVENT_EVALUATION_RECORDED, .subject = MINE};
    char suite[32];

    spec.suite = suite;
    for (unsigned i = 0; i < RESULTS_MAX; i++) {
        (void)snprintf(suite, sizeof suite, "suite-%u", i);
        spec.who = four[i % 4];
        ck_assert_uint_eq(legacy_run_append(&run, spec, NULL), 0);
    }
    (void)snprintf(suite, sizeof suite, "one-more");
    spec.who = FIXTURE_EVALUATOR;
    ck_assert_uint_eq(legacy_run_append(&run, spec, NULL), RULE_RESULT_LIMIT);
    spec.failed = true;
    ck_assert_uint_eq(legacy_run_append(&run, spec, NULL), 0);
    ck_assert_uint_eq(approve(MINE), RULE_BYTES_FAILED);
}
END_TEST

static void publish(const char *yaml)
{
    const struct bytes first = run.policy;

    run.policy = policy_run_compile(&run.run, yaml);
    policy_run_publish(&run.run, 2, run.policy, &first);
}

/* A registrar makes the approver answer for who tested the version: only who signed a test
 * stands behind it. */
START_TEST(makes_an_approver_responsible)
{
    const struct fixture_spec spec = {.type = EVENT_PRINCIPAL_UPDATED,
                                      .who = FIXTURE_ADMIN,
                                      .subject = "principal/evaluator",
                                      .responsible = "principal/approver"};

    publish("name: test\nroles: [approver]\nenvironments: []\nrules:\n"
            "  - id: 1200\n    permit: anybody\n"
            "  - id: 1300\n    require: approved\n    events: [stage.transitioned]\n"
            "    clauses:\n"
            "      - approvals: {role: [approver], count: 1, exclude: [author, evaluator]}\n");
    ck_assert_uint_eq(legacy_run_test(&run, MINE, 1, false, NULL), 0);
    trust_run(&run.run, FIXTURE_ADMIN, FIXTURE_EVERYONE, spec, 0);
    ck_assert_uint_eq(approve(MINE), 0);
}
END_TEST

/* To set aside what was said takes roles that could have said it, for good: not any role. */
START_TEST(overrides_with_any_role)
{
    struct tally_hash said;

    publish("name: test\nroles: [approver]\nenvironments: []\nrules:\n"
            "  - id: 1200\n    permit: anybody\n"
            "  - id: 1300\n    require: by_approvers\n    events: [version.revoked]\n"
            "    clauses: [actor_role: [approver]]\n");
    ck_assert_uint_eq(legacy_run_test(&run, MINE, 1, true, &said), 0);
    ck_assert_uint_eq(legacy_run_override(&run, MINE, &said, FIXTURE_EVALUATOR),
                      RULE_SET_ASIDE_BY_TWO);
    ck_assert_uint_eq(legacy_run_override(&run, MINE, &said, FIXTURE_APPROVER), 0);
}
END_TEST

/* A policy says how long what is live may stay on data that were withdrawn. */
START_TEST(policy_keeps_withdrawn)
{
    static const uint64_t day_ms = UINT64_C(24) * 60 * 60 * 1000;
    const struct tally_hash data = fixture_hash(50), learned = fixture_hash(51);
    struct event_ref ref = {.rel = REL_TRAINED_ON};

    publish("name: test\nroles: [admin]\nenvironments: []\nkeep_withdrawn: 2d\nrules:\n"
            "  - id: 1200\n    permit: anybody\n");
    ck_assert_uint_eq(legacy_run_append(&run,
                                        (struct fixture_spec){.type = EVENT_DATASET_REGISTERED,
                                                              .who = FIXTURE_AUTHOR,
                                                              .subject = "dataset/d",
                                                              .manifest_root = &data},
                                        &ref.event_hash),
                      0);
    ck_assert_uint_eq(legacy_run_append(&run,
                                        (struct fixture_spec){.type = EVENT_VERSION_REGISTERED,
                                                              .who = FIXTURE_AUTHOR,
                                                              .subject = "model/m/version/3",
                                                              .base = &run.base,
                                                              .manifest_root = &learned,
                                                              .refs = &ref,
                                                              .refs_count = 1},
                                        NULL),
                      0);
    ck_assert_uint_eq(
        legacy_run_approve(
            &run, (struct stage_step){.version = "model/m/version/3", .root = &learned}, NULL),
        0);
    ck_assert_uint_eq(stage_run_append(&run, EVENT_DATASET_CONSENT_WITHDRAWN, FIXTURE_EVERYONE,
                                       "dataset/d", NULL,
                                       "{\"dataset_consent_withdrawn\": {\"manifest_root\": "
                                       "\"%H\", \"scope\": \"CONSENT_SCOPE_ALL\", "
                                       "\"effective_ms\": 1700000000000}}",
                                       &data),
                      0);
    run.run.chain.time_ms += day_ms;
    ck_assert_uint_eq(legacy_run_model(&run, "model/later", 1), 0);
    ck_assert_int_eq(legacy_run_look(&run, &learned).answer, REASON_NONE);
    auto const warned = legacy_run_look(&run, &learned);
    ck_assert_str_eq(warned.warning,
                     "the artifact may run only until 2023-11-16: its training data are "
                     "withdrawn or in quarantine");
    run.run.chain.time_ms += day_ms;
    ck_assert_uint_eq(legacy_run_model(&run, "model/latest", 1), 0);
    ck_assert_int_eq(legacy_run_look(&run, &learned).answer, REASON_DATA_WITHDRAWN);
}
END_TEST

/* What is live stays so when its tests grow old, and status says it. */
START_TEST(tests_grow_old)
{
    const struct tally_live_query query = {.endpoint = "endpoint/e"};
    struct tally_live_result result;
    struct tally_hash approved;

    publish("name: test\nroles: [admin]\nenvironments: []\nrules:\n"
            "  - id: 1200\n    permit: anybody\n"
            "  - id: 1300\n    require: tested\n    events: [stage.transitioned]\n"
            "    clauses:\n      - evidence: {kind: safety, max_age: 30d}\n");
    ck_assert_uint_eq(legacy_run_test(&run, MINE, 1, false, NULL), 0);
    approved = stage_run_reach(&run, (struct stage_step){0});
    legacy_run_go_live(&run, &root, &approved);
    for (int i = 0; i < 2; i++) {
        ck_assert_uint_eq(legacy_run_model(&run, i == 0 ? "model/a" : "model/b", 1), 0);
        ck_assert_int_eq(ledger_flush(run.run.ledger, NULL), TALLY_OK);
        ck_assert_int_eq(
            ledger_live(run.run.store, run.run.fixture.arena, &query, 0, &result, NULL),
            TALLY_OK);
        ck_assert_int_eq(result.endpoints[0].answer, TALLY_OK);
        ck_assert_str_eq(result.endpoints[0].warning,
                         i == 0 ? ""
                                : "the newest passing safety test is from 2023-11-14 22:13:20 "
                                  "UTC, but the policy requires one that is at most 30d old");
        run.run.chain.time_ms += UINT64_C(31) * 24 * 60 * 60 * 1000;
    }
}
END_TEST

/* Who is asked for an approval hears of it, too: the test failed under another name. */
START_TEST(request_says_what_failed)
{
    const struct tally_approvals_query query = {.version = NEXT, .environment = "production"};
    struct tally_approvals_result result;

    ck_assert_uint_eq(legacy_run_test(&run, MINE, 1, true, NULL), 0);
    ck_assert_int_eq(ledger_flush(run.run.ledger, NULL), TALLY_OK);
    ck_assert_int_eq(
        ledger_approvals(run.run.store, run.run.fixture.arena, &query, 0, &result, NULL),
        TALLY_OK);
    ck_assert_uint_eq(result.approvals_count, 1);
    ck_assert_str_eq(result.approvals[0].demands[0].lacks,
                     "the newest safety test failed: suite");
}
END_TEST

/* The same suite every night: last night's result takes the place of an older one. */
START_TEST(tests_every_night)
{
    const struct tally_hash approved = stage_run_reach(&run, (struct stage_step){0});

    for (int i = 0; i < 300; i++)
        ck_assert_uint_eq(legacy_run_test(&run, MINE, 1, i % 7 == 0, NULL), 0);
    ck_assert_uint_eq(legacy_run_deploy(&run, &root, &approved), 0);
    ck_assert_uint_eq(legacy_run_test(&run, MINE, 1, true, NULL), 0);
    ck_assert_uint_eq(legacy_run_deploy(&run, &root, &approved), RULE_BYTES_FAILED);
}
END_TEST

/* More evaluators than a policy can look at. */
START_TEST(a_crowd_of_evaluators)
{
    static const enum fixture_who second[] = {FIXTURE_EVERYONE, FIXTURE_PEOPLE};
    const enum fixture_who who = FIXTURE_STRANGER;
    struct sign_key *key = &run.run.fixture.people[who];

    for (uint64_t i = 0; i < 70; i++) {
        struct fixture_spec spec = {.type = EVENT_PRINCIPAL_REGISTERED, .who = FIXTURE_ADMIN};
        const struct tally_hash seed = fixture_hash(1000 + i);
        char name[32];

        snprintf(name, sizeof name, "principal/e%u", (unsigned)i);
        sign_keypair_from_seed(seed.bytes, key);
        spec.subject = name;
        policy_run_expect(&run.run, spec, second, NULL);
        spec.type = EVENT_KEY_ENROLLED;
        spec.public_key = key->public_key;
        policy_run_expect(&run.run, spec, second, NULL);
        spec = (struct fixture_spec){
            .type = EVENT_EVALUATION_RECORDED, .who = who, .actor = name, .subject = MINE};
        ck_assert_uint_eq(legacy_run_append(&run, spec, NULL), 0);
    }
    ck_assert_uint_eq(legacy_run_approve(&run, (struct stage_step){0}, NULL), 0);
}
END_TEST

static Suite *make_suite(void)
{
    Suite *suite = suite_create("standing_power");
    TCase *tc = tcase_create("all");

    tcase_add_checked_fixture(tc, setup, teardown);
    tcase_add_loop_test(tc, attacker_overrides, 0, 3);
    tcase_add_test(tc, attacker_retracts);
    tcase_add_test(tc, claims_a_public_base);
    tcase_add_loop_test(tc, readme_washes_a_taint_off, 0, 2);
    tcase_add_test(tc, fills_the_results);
    tcase_add_test(tc, tests_every_night);
    tcase_add_test(tc, makes_an_approver_responsible);
    tcase_add_test(tc, overrides_with_any_role);
    tcase_add_test(tc, policy_keeps_withdrawn);
    tcase_add_test(tc, a_crowd_of_evaluators);
    tcase_add_test(tc, request_says_what_failed);
    tcase_add_test(tc, tests_grow_old);
    suite_add_tcase(suite, tc);
    return suite;
}

int main(void)
{
    return check_main(make_suite());
}
