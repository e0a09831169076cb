/* May these bytes run here, now? Rules of feature level 3
 * (governance/eligibility/legacy/legacy.h) as stories: what stops a new approval, and what
 * ends one that is there. */
#include <check.h>

#include "formats/event/level.h"
#include "governance/rule_table/rules.h"
#include "governance/state/subject.h"
#include "ledger/ledger.h"
#include "support/check_main.h"
#include "support/ledger/legacy_run.h"
#include "support/ledger/trust_run.h"

enum { DAY_MS = 24 * 60 * 60 * 1000 };

static struct stage_run run;
static struct tally_hash root, weights; /* of model/m/version/1 */
static const enum fixture_who second[] = {FIXTURE_APPROVER, FIXTURE_PEOPLE};

static void open_at(uint32_t level)
{
    stage_run_open_level(&run, level);
    root = fixture_hash(1);
    weights = fixture_hash(200);
}

static void setup(void)
{
    open_at(3);
}

static void teardown(void)
{
    ledger_run_audit(&run.run);
    stage_run_close(&run);
}

/* ---- the stories ---- */

/* A changed README under another model's name washes no failed test off. */
START_TEST(failed_weights)
{
    const struct tally_hash other = fixture_hash(31);
    const struct stage_step low = {.version = "model/low/version/1", .root = &other};

    ck_assert_uint_eq(legacy_run_version(&run, "model/m/version/2", 30, &weights), 0);
    ck_assert_uint_eq(legacy_run_test(&run, "model/m/version/2", 30, true, NULL), 0);
    ck_assert_uint_eq(legacy_run_model(&run, "model/low", 1), 0);
    ck_assert_uint_eq(legacy_run_version(&run, low.version, 31, &weights), 0);
    ck_assert_uint_eq(legacy_run_approve(&run, low, NULL), RULE_BYTES_FAILED);
    ck_assert_uint_eq(legacy_run_test(&run, low.version, 31, false, NULL), 0);
    ck_assert_uint_eq(legacy_run_approve(&run, low, NULL), 0);
}
END_TEST

/* Who registers a public base under a name of his own, and revokes it, stops new approvals; not
 * what others have live, nor their work. */
START_TEST(a_stranger_revokes_a_base)
{
    const struct tally_hash base = fixture_hash(STAGE_BASE_BYTES), newer = fixture_hash(32);
    const struct tally_hash approved = stage_run_reach(&run, (struct stage_step){0});

    ck_assert_uint_eq(
        legacy_run_append(&run,
                          (struct fixture_spec){.type = EVENT_BASE_MODEL_REGISTERED,
                                                .who = FIXTURE_AUTHOR,
                                                .subject = "base/other",
                                                .manifest_root = &base},
                          NULL),
        0);
    legacy_run_revoke_base(&run, "base/other", STAGE_BASE_BYTES);
    ck_assert_uint_eq(legacy_run_deploy(&run, &root, &approved), 0);
    ck_assert_int_eq(legacy_run_look(&run, &root).answer, REASON_NONE);
    auto const warned = legacy_run_look(&run, &root);
    ck_assert_str_ne(warned.warning, "");
    ck_assert_uint_eq(legacy_run_version(&run, "model/m/version/2", 32, NULL), 0);
    ck_assert_uint_eq(
        legacy_run_approve(
            &run, (struct stage_step){.version = "model/m/version/2", .root = &newer}, NULL),
        RULE_BYTES_TAINTED);
    legacy_run_revoke_base(&run, "base/b",
                           STAGE_BASE_BYTES); /* its steward: at once, for all */
    ck_assert_uint_eq(legacy_run_deploy(&run, &root, &approved), RULE_BYTES_TAINTED);
    ck_assert_int_eq(legacy_run_look(&run, &root).answer, REASON_INPUT_REVOKED);
}
END_TEST

/* Two persons with a role over everything answer it, and new work goes on. */
START_TEST(override)
{
    static const char form[] =
        "{\"correction_recorded\": {\"field\": \"set_aside\", \"digest\": \"%H\"}}";
    const struct tally_hash base = fixture_hash(STAGE_BASE_BYTES);
    struct event_ref ref = {.rel = REL_CORRECTS};
    struct subject_state found;
    struct fixture_spec answer = {.type = EVENT_CORRECTION_RECORDED,
                                  .who = FIXTURE_EVERYONE,
                                  .subject = "base/other",
                                  .refs = &ref,
                                  .refs_count = 1,
                                  .payload = fixture_payload(&run.run.fixture, form, &base)};

    ck_assert_uint_eq(
        legacy_run_append(&run,
                          (struct fixture_spec){.type = EVENT_BASE_MODEL_REGISTERED,
                                                .who = FIXTURE_AUTHOR,
                                                .subject = "base/other",
                                                .manifest_root = &base},
                          &ref.event_hash),
        0);
    policy_run_expect(&run.run, answer, second, (const uint16_t[]){RULE_OBJECTION_ABSENT, 0});
    legacy_run_revoke_base(&run, "base/other", STAGE_BASE_BYTES);
    ck_assert_uint_eq(legacy_run_approve(&run, (struct stage_step){0}, NULL),
                      RULE_BYTES_TAINTED);
    ck_assert_int_eq(ledger_flush(run.run.ledger, NULL), TALLY_OK);
    ck_assert_int_eq(ledger_read_subject(run.run.store, "base/other", &found, NULL), TALLY_OK);
    ref.event_hash = found.head;
    policy_run_expect(&run.run, answer, NULL, (const uint16_t[]){RULE_SET_ASIDE_BY_TWO, 0});
    policy_run_expect(&run.run, answer, second, NULL);
    policy_run_expect(&run.run, answer, second, (const uint16_t[]){RULE_OBJECTION_ABSENT, 0});
    ck_assert_uint_eq(legacy_run_approve(&run, (struct stage_step){0}, NULL), 0);
}
END_TEST

/* The same with a quarantine of bytes that others have live. */
START_TEST(a_stranger_quarantines)
{
    const struct tally_hash approved = stage_run_reach(&run, (struct stage_step){0});

    ck_assert_uint_eq(legacy_run_model(&run, "model/other", 1), 0);
    ck_assert_uint_eq(legacy_run_version(&run, "model/other/version/1", 1, NULL), 0);
    ck_assert_uint_eq(legacy_run_quarantine(&run, "model/other/version/1", 1, NULL), 0);
    ck_assert_uint_eq(legacy_run_deploy(&run, &root, &approved), 0);
    ck_assert_uint_eq(legacy_run_version(&run, "model/m/version/2", 1, NULL), 0);
    ck_assert_uint_eq(
        legacy_run_approve(&run, (struct stage_step){.version = "model/m/version/2"}, NULL),
        RULE_BYTES_QUARANTINED);
    ck_assert_uint_eq(legacy_run_quarantine(&run, "model/m/version/1", 1, NULL), 0);
    ck_assert_uint_eq(legacy_run_deploy(&run, &root, &approved), RULE_BYTES_QUARANTINED);
}
END_TEST

/* Once a transition has used the votes, a person may change jobs and a test may grow old. */
START_TEST(an_approval_stands)
{
    const struct tally_hash approved = stage_run_reach(&run, (struct stage_step){0});

    trust_run(&run.run, FIXTURE_ADMIN, FIXTURE_EVERYONE,
              trust_run_take(FIXTURE_APPROVER, "approver"), 0);
    run.run.chain.time_ms += UINT64_C(400) * DAY_MS;
    ck_assert_uint_eq(legacy_run_deploy(&run, &root, &approved), 0);
}
END_TEST

/* A vote is asked for its ground when it is given, and loses it for good. */
START_TEST(votes)
{
    struct stage_step step = {.who = FIXTURE_AUTHOR};
    struct tally_hash request, approval;

    ck_assert_uint_eq(stage_run_request(&run, step, &request), 0);
    step.request = &request;
    step.who = FIXTURE_EVALUATOR; /* no approver */
    ck_assert_uint_eq(stage_run_approve(&run, step, NULL), RULE_VOTE_VOID);
    step.who = FIXTURE_APPROVER;
    ck_assert_uint_eq(stage_run_approve(&run, step, &approval), 0);
    trust_run(&run.run, FIXTURE_ADMIN, FIXTURE_EVERYONE,
              trust_run_take(FIXTURE_APPROVER, "approver"), 0);
    trust_run(&run.run, FIXTURE_ADMIN, FIXTURE_EVERYONE,
              trust_run_grant(FIXTURE_APPROVER, "approver"), 0);
    step.who = FIXTURE_EVERYONE;
    step.approvals[0] = &approval;
    ck_assert_uint_eq(stage_run_promote(&run, step, NULL), STAGE_NOT_APPROVED_RULE);
    step.who = FIXTURE_APPROVER;
    ck_assert_uint_eq(stage_run_approve(&run, step, &approval), 0);
    trust_run(&run.run, FIXTURE_ADMIN, FIXTURE_EVERYONE, /* renewed before its end */
              trust_run_grant(FIXTURE_APPROVER, "approver"), 0);
    step.who = FIXTURE_EVERYONE;
    ck_assert_uint_eq(stage_run_promote(&run, step, NULL), 0);
}
END_TEST

/* Who trained the weights does not vote for them when a colleague registers them. */
START_TEST(the_author_under_another_name)
{
    const struct tally_hash other = fixture_hash(34);
    struct stage_step step = {
        .who = FIXTURE_EVERYONE, .version = "model/m/version/3", .root = &other};
    struct tally_hash request;

    trust_run(&run.run, FIXTURE_ADMIN, FIXTURE_EVERYONE,
              trust_run_grant(FIXTURE_AUTHOR, "approver"), 0);
    ck_assert_uint_eq(legacy_run_version(&run, "model/m/version/2", 33, &weights), 0);
    ck_assert_uint_eq(legacy_run_append(&run,
                                        (struct fixture_spec){.type = EVENT_VERSION_REGISTERED,
                                                              .who = FIXTURE_EVERYONE,
                                                              .subject = step.version,
                                                              .base = &run.base,
                                                              .manifest_root = &other,
                                                              .weights = &weights},
                                        NULL),
                      0);
    ck_assert_uint_eq(stage_run_request(&run, step, &request), 0);
    step.request = &request;
    step.who = FIXTURE_AUTHOR;
    ck_assert_uint_eq(stage_run_approve(&run, step, NULL), RULE_VOTE_VOID);
    step.who = FIXTURE_APPROVER;
    ck_assert_uint_eq(stage_run_approve(&run, step, NULL), 0);
}
END_TEST

/* Data that are withdrawn stop what is new at once; what is live has 30 days. */
START_TEST(withdrawn_data)
{
    const struct tally_hash data = fixture_hash(50), learned = fixture_hash(51);
    const struct stage_step step = {.version = "model/m/version/2", .root = &learned};
    struct event_ref ref = {.rel = REL_TRAINED_ON};
    struct tally_hash transition;
    struct fixture_spec version = {.type = EVENT_VERSION_REGISTERED,
                                   .who = FIXTURE_AUTHOR,
                                   .subject = step.version,
                                   .base = &run.base,
                                   .manifest_root = &learned,
                                   .refs = &ref,
                                   .refs_count = 1};

    ck_assert_uint_eq(legacy_run_append(&run,
                                        (struct fixture_spec){.type = EVENT_DATASET_REGISTERED,
                                                              .who = FIXTURE_AUTHOR,
                                                              .subject = "dataset/d",
                                                              .manifest_root = &data},
                                        &ref.event_hash),
                      0);
    ck_assert_uint_eq(legacy_run_append(&run, version, NULL), 0);
    ck_assert_uint_eq(legacy_run_approve(&run, step, &transition), 0);
    ck_assert_uint_eq(stage_run_append(&run, EVENT_DATASET_CONSENT_WITHDRAWN, FIXTURE_EVERYONE,
                                       "dataset/d", NULL,
                                       "{\"dataset_consent_withdrawn\": {\"manifest_root\": "
                                       "\"%H\", \"scope\": \"CONSENT_SCOPE_ALL\", "
                                       "\"effective_ms\": 1700000000000}}",
                                       &data),
                      0);
    root = learned;
    ck_assert_int_eq(legacy_run_look(&run, &root).answer, REASON_NONE);
    auto const warned = legacy_run_look(&run, &root);
    ck_assert_str_ne(warned.warning, "");
    version.subject = "model/m/version/3";
    ck_assert_uint_eq(legacy_run_append(&run, version, NULL), 0);
    ck_assert_uint_eq(
        legacy_run_approve(
            &run, (struct stage_step){.version = "model/m/version/3", .root = &learned}, NULL),
        RULE_INPUT_WITHDRAWN);
    run.run.chain.time_ms += UINT64_C(30) * DAY_MS;
    ck_assert_uint_eq(legacy_run_model(&run, "model/later", 1), 0);
    ck_assert_int_eq(legacy_run_look(&run, &root).answer, REASON_DATA_WITHDRAWN);
}
END_TEST

/* A theft reaches the deployments that rest on a transition that rests on a stolen vote. */
START_TEST(a_compromised_vote)
{
    const uint64_t key_compromise = ledger_size(run.run.ledger);
    const struct tally_hash approved = stage_run_reach(&run, (struct stage_step){0});

    ck_assert_uint_eq(legacy_run_deploy(&run, &root, &approved), 0);
    trust_run(
        &run.run, FIXTURE_ADMIN, FIXTURE_EVERYONE,
        trust_run_compromised(&run.run, FIXTURE_APPROVER, FIXTURE_APPROVER, key_compromise), 0);
    ck_assert_uint_eq(legacy_run_deploy(&run, &root, &approved), RULE_APPROVAL_STOLEN);
    ck_assert_int_eq(legacy_run_look(&run, &root).answer, REASON_KEY_COMPROMISED);
}
END_TEST

/* The same when a thief carried the transition out, and honest people voted. */
START_TEST(a_compromised_transition)
{
    const uint64_t key_compromise = ledger_size(run.run.ledger);

    (void)stage_run_reach(&run, (struct stage_step){0});
    ck_assert_int_eq(legacy_run_look(&run, &root).answer, REASON_NONE);
    trust_run(
        &run.run, FIXTURE_ADMIN, FIXTURE_APPROVER,
        trust_run_compromised(&run.run, FIXTURE_EVERYONE, FIXTURE_EVERYONE, key_compromise), 0);
    ck_assert_int_eq(legacy_run_look(&run, &root).answer, REASON_KEY_COMPROMISED);
}
END_TEST

/* Who gets the same bytes approved under another name and retires them takes nothing away. */
START_TEST(all_approvals_are_kept)
{
    struct subject_state found;

    (void)stage_run_reach(&run, (struct stage_step){0});
    ck_assert_uint_eq(legacy_run_model(&run, "model/other", 1), 0);
    ck_assert_uint_eq(legacy_run_version(&run, "model/other/version/1", 1, NULL), 0);
    (void)stage_run_reach(&run, (struct stage_step){.version = "model/other/version/1"});
    ck_assert_str_eq(legacy_run_look(&run, &root).version, "model/other/version/1");
    ck_assert_int_eq(ledger_read_subject(run.run.store, "model/other/version/1", &found, NULL),
                     TALLY_OK);
    ck_assert_uint_eq(stage_run_append(&run, EVENT_VERSION_RETIRED, FIXTURE_AUTHOR,
                                       "model/other/version/1", NULL,
                                       "{\"version_retired\": {\"manifest_root\": \"%H\", "
                                       "\"cause\": \"END_CAUSE_REPLACED\"}}",
                                       &root),
                      0);
    ck_assert_int_eq(legacy_run_look(&run, &root).answer, REASON_NONE);
    ck_assert_str_eq(legacy_run_look(&run, &root).version, "model/m/version/1");
}
END_TEST

/* Below level 3 the ledger decides as it did, and keeps what level 3 will ask for. */
START_TEST(before_and_after_the_upgrade)
{
    const struct stage_step two = {.version = "model/m/version/2"};
    struct tally_hash approved;

    stage_run_close(&run);
    open_at(2);
    approved = stage_run_reach(&run, (struct stage_step){0});
    ck_assert_uint_eq(legacy_run_model(&run, "model/other", 1), 0);
    ck_assert_uint_eq(legacy_run_version(&run, "model/other/version/1", 1, NULL), 0);
    ck_assert_uint_eq(legacy_run_test(&run, "model/other/version/1", 1, true, NULL), 0);
    ck_assert_uint_eq(legacy_run_version(&run, two.version, 1, NULL), 0);
    ck_assert_uint_eq(legacy_run_quarantine(&run, "model/other/version/1", 1, NULL), 0);
    ck_assert_uint_eq(legacy_run_deploy(&run, &root, &approved), RULE_BYTES_QUARANTINED);
    legacy_run_upgrade(&run);
    ck_assert_uint_eq(legacy_run_deploy(&run, &root, &approved), 0);
    ck_assert_uint_eq(legacy_run_approve(&run, two, NULL), RULE_BYTES_QUARANTINED);
}
END_TEST

static Suite *make_suite(void)
{
    Suite *suite = suite_create("standing");
    TCase *tc = tcase_create("all");

    tcase_add_checked_fixture(tc, setup, teardown);
    tcase_add_test(tc, failed_weights);
    tcase_add_test(tc, a_stranger_revokes_a_base);
    tcase_add_test(tc, override);
    tcase_add_test(tc, a_stranger_quarantines);
    tcase_add_test(tc, an_approval_stands);
    tcase_add_test(tc, votes);
    tcase_add_test(tc, the_author_under_another_name);
    tcase_add_test(tc, withdrawn_data);
    tcase_add_test(tc, a_compromised_vote);
    tcase_add_test(tc, a_compromised_transition);
    tcase_add_test(tc, all_approvals_are_kept);
    tcase_add_test(tc, before_and_after_the_upgrade);
    suite_add_tcase(suite, tc);
    return suite;
}

int main(void)
{
    return check_main(make_suite());
}
