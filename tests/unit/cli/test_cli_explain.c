/* Goal: of every decision of a ledger people hear why, and what was missing in that moment; of
 * an event that nobody has signed they hear the same before. Method: transitions of a version
 * under a policy that wants approvals, an evaluation and a delay, and the story of test_report
 * without one; command lines over exports. */
#include <check.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <tally/err.h>

#include "governance/policy/policy.h"
#include "governance/state/subject.h"
#include "support/check_main.h"
#include "support/command/audit_rows.h"
#include "support/command/cli_run.h"
#include "support/command/report_story.h"
#include "support/ledger/log_dir.h"
#include "support/ledger/stage_run.h"

static const char policy[] =
    "name: test\n"
    "roles: [approver, author, evaluator]\n"
    "environments: [production]\n"
    "rules:\n"
    "  - id: 1200\n"
    "    permit: anybody\n"
    "  - id: 1300\n"
    "    require: approved\n"
    "    events: [stage.transitioned]\n"
    "    clauses:\n"
    "      - approvals: {role: [approver], count: 2, exclude: [requester]}\n"
    "  - id: 1301\n"
    "    require: tested\n"
    "    events: [stage.transitioned]\n"
    "    clauses:\n"
    "      - evidence: {kind: safety}\n"
    "  - id: 1302\n"
    "    require: slow\n"
    "    events: [stage.transitioned]\n"
    "    clauses:\n"
    "      - delay: 1h\n";

static struct stage_run run;
static struct log_dir dir;
/* Records. */
static uint64_t early, other_head, large, done;
static struct tally_hash request, approvals[2];

static bool printed(const char *text)
{
    return strstr(cli_run_out, text) != NULL;
}

static bool said(const char *text)
{
    return strstr(cli_run_err, text) != NULL;
}

static uint64_t last_index(void)
{
    return run.run.result.events[0].index;
}

static void approve(enum fixture_who who, struct tally_hash *ret_approval)
{
    const struct stage_step step = {.who = who, .request = &request};

    ck_assert_uint_eq(stage_run_approve(&run, step, ret_approval), 0);
}

/* Too early and with half of what it takes; then with all of it. */
static void tell(void)
{
    struct stage_step step = {.who = FIXTURE_AUTHOR};
    const struct fixture_spec note = {.type = EVENT_ANNOTATION_ADDED,
                                      .who = FIXTURE_NOBODY,
                                      .subject = "model/none/version/1",
                                      .expected_head = &run.base,
                                      .padding = 5000};

    ck_assert_uint_eq(stage_run_request(&run, step, &request), 0);
    approve(FIXTURE_APPROVER, &approvals[0]);
    run.run.chain.time_ms += 20 * 60 * 1000;
    step = (struct stage_step){
        .who = FIXTURE_NOBODY, .request = &request, .approvals = {&approvals[0]}};
    ck_assert_uint_eq(stage_run_promote(&run, step, NULL), 1300);
    early = last_index();
    ck_assert(!ledger_run_event(&run.run, &note, NULL)->allowed);
    large = last_index();
    ck_assert(!ledger_run_event(&run.run,
                                &(struct fixture_spec){.type = EVENT_ANNOTATION_ADDED,
                                                       .who = FIXTURE_AUTHOR,
                                                       .expected_head = &run.base},
                                NULL)
                   ->allowed);
    other_head = last_index();
    ck_assert(ledger_run_event(&run.run,
                               &(struct fixture_spec){.type = EVENT_EVALUATION_RECORDED,
                                                      .who = FIXTURE_EVALUATOR},
                               NULL)
                  ->allowed);
    approve(FIXTURE_EVERYONE, &approvals[1]);
    run.run.chain.time_ms += 40 * 60 * 1000;
}

/* As "log", ending in a StateRoot. */
static void export_log(void)
{
    ledger_run_batches(&run.run, NULL, 0, true);
    ck_assert_int_eq(ledger_flush(run.run.ledger, NULL), TALLY_OK);
    log_dir_take(&run.run.fixture, run.run.store, &dir);
    ck_assert_int_eq(mkdir("log", 0755), 0);
    log_dir_write(&dir, "log");
}

static void setup(void)
{
    struct bytes next;

    cli_run_open();
    stage_run_open(&run);
    next = policy_run_compile(&run.run, policy);
    policy_run_publish(&run.run, 2, next, &run.policy);
    run.policy = next;
    tell();
}

static void teardown(void)
{
    stage_run_close(&run);
    cli_run_close();
}

static struct stage_step full_step(void)
{
    struct stage_step step = {.who = FIXTURE_NOBODY, .request = &request};
    const bool first = memcmp(&approvals[0], &approvals[1], sizeof approvals[0]) < 0;

    step.approvals[0] = &approvals[first ? 0 : 1];
    step.approvals[1] = &approvals[first ? 1 : 0];
    return step;
}

static void explain(uint64_t index, const char *options)
{
    const int status = cli_run("policy explain --index=%llu --from-log=log --jobs=1 %s",
                               (unsigned long long)index, options);

    ck_assert_msg(status == 0, "%d: %s", status, cli_run_err);
}

START_TEST(missing)
{
    export_log();
    explain(early, "");
    ck_assert(printed("event      stage.transitioned model/m/version/1 by principal/nobody\n"
                      "decision   denied\npolicy     test, version 2, "));
    ck_assert(printed("permits    permit 1200 anybody\n"));
    ck_assert(printed("failed     require 1300 approved\n"));
    ck_assert(printed("  missing  1 of 2 found\n"));
    ck_assert(printed("principal/approver (approve): the approval counts\n"));
    ck_assert(printed("failed     require 1301 tested\n"));
    ck_assert(printed("there is no result of this kind\n"));
    ck_assert(printed(
        "  needs    a wait of 1h after the request\n  missing  the wait ends in 40m\n"));
    ck_assert(printed("run 'tally audit' to verify that no record is missing\n"));
    explain(early, "--json");
    ck_assert(printed("\"permitted_by\": \"anybody\"") && printed("\"allowed\": false"));
    ck_assert(printed("\"missing\": \"1 of 2 found\"") && printed("\"root_checked\": false"));
}
END_TEST

START_TEST(held)
{
    ck_assert_uint_eq(stage_run_promote(&run, full_step(), NULL), 0);
    done = last_index();
    export_log();
    explain(done, "");
    ck_assert(printed("decision   allowed\n"));
    ck_assert(printed("held       require 1300 approved\n"));
    ck_assert(printed("principal/everyone (approve): the approval counts\n"));
    ck_assert(printed("safety, suite suite: passed, 40m"));
    ck_assert(!printed("  missing "));
}
END_TEST

START_TEST(ledger_rules)
{
    export_log();
    explain(other_head, "");
    ck_assert(printed("failed     head_mismatch: expected_head is not the subject's head"));
    ck_assert(printed("  found    the event expects the head ") &&
              printed(", but the subject's newest change is "));
    ck_assert(printed("  remedy   the subject has changed; review the change"));
    explain(other_head, "--json");
    ck_assert(printed("\"name\": \"head_mismatch\"") &&
              printed("\"found\": \"the event expects the head "));
    explain(large, "");
    ck_assert(printed("event      (cut) model/none/version/1 by principal/nobody\n"));
    ck_assert(printed("the facts behind the decision are not available\n"));
    ck_assert(printed("failed     head_mismatch: "));
    ck_assert(printed(", but the subject has no change yet\n"));
}
END_TEST

/* What comes after the record does not matter; what comes before does. */
START_TEST(faults)
{
    struct record record;

    export_log();
    record = log_dir_record(&dir, large);
    record.event.signers[0].signature[5] ^= 1;
    log_dir_put(&dir, large, &record);
    log_dir_write(&dir, "log");
    explain(early, "");
    ck_assert_int_eq(
        cli_run("policy explain --index=%llu --from-log=log", (unsigned long long)other_head),
        TALLY_E_SIGNATURE);
    ck_assert_str_eq(cli_run_out, "");
    ck_assert(said("the log failed verification at record "));
}
END_TEST

/* ---- before it is signed ---- */

static void write_draft(const char *actor)
{
    const struct stage_step step = full_step();
    const struct tally_hash root = fixture_hash(1);
    struct tally_hash digest, head;
    struct subject_state subject;
    char text[2048], hex[6][65];

    ck_assert_int_eq(ledger_read_subject(run.run.store, "model/m/version/1", &subject, NULL),
                     TALLY_OK);
    head = subject.head;
    policy_digest(run.policy, &digest);
    bytes_hex(head.bytes, 32, hex[0]);
    bytes_hex(root.bytes, 32, hex[1]);
    bytes_hex(digest.bytes, 32, hex[2]);
    bytes_hex(request.bytes, 32, hex[3]);
    bytes_hex(step.approvals[0]->bytes, 32, hex[4]);
    bytes_hex(step.approvals[1]->bytes, 32, hex[5]);
    snprintf(
        text, sizeof text,
        "{\"subject\": \"model/m/version/1\", %s \"expected_head\": \"%s\", "
        "\"stage_transitioned\": {\"environment\": \"production\", \"manifest_root\": "
        "\"%s\", \"from_stage\": \"registered\", \"to_stage\": \"approved\", "
        "\"policy_digest\": \"%s\", \"request\": \"%s\", \"approvals\": [\"%s\", \"%s\"]}}",
        actor, hex[0], hex[1], hex[2], hex[3], hex[4], hex[5]);
    cli_run_write_text("event.json", text);
}

static int dry_run(const char *options)
{
    return cli_run("policy explain --dry-run event.json --from-log=log %s", options);
}

START_TEST(draft)
{
    export_log();
    write_draft("\"actor\": \"principal/nobody\",");
    ck_assert_msg(dry_run("") == 0, "%s", cli_run_err);
    ck_assert(printed("record     it would be ") && printed("decision   allowed\n"));
    ck_assert(printed("their Merkle root matches the checkpoint\n"));
    write_draft("\"actor\": \"principal/nobody\", \"on_behalf_of\": \"principal/author\",");
    ck_assert_int_eq(dry_run(""), TALLY_E_SIGNERS);
    write_draft("\"actor\": \"principal/stranger\",");
    ck_assert_int_eq(dry_run(""), TALLY_E_UNKNOWN_KEY);
    ck_assert(said("principal/stranger is not registered"));
    write_draft("");
    ck_assert_int_eq(dry_run(""), TALLY_E_INVALID);
    ck_assert(said("has no actor of the form principal/<id>; add one, or give --key"));
}
END_TEST

START_TEST(draft_with_the_default_key)
{
    export_log();
    cli_run_write_key("own", "approver", &run.run.fixture.people[FIXTURE_APPROVER]);
    write_draft("");
    ck_assert_int_eq(setenv("TALLY_KEY", "own", 1), 0);
    ck_assert_msg(dry_run("--json") == 0, "%s", cli_run_err);
    ck_assert(printed("\"actor\": \"principal/approver\""));
    write_draft("\"actor\": \"principal/nobody\",");
    ck_assert_msg(dry_run("") == 0, "%s", cli_run_err);
    ck_assert_int_eq(unsetenv("TALLY_KEY"), 0);
}
END_TEST

/* Root keys are no principal: one of them is named by --key. */
START_TEST(draft_of_the_root_keys)
{
    export_log();
    write_draft("\"actor\": \"\",");
    ck_assert_int_eq(dry_run(""), TALLY_E_INVALID);
    ck_assert(said("has no actor of the form principal/<id>; add one, or give --key"));
    cli_run_write_key("root", "root", &run.run.fixture.root);
    ck_assert_msg(dry_run("--key=root") == 0, "%s", cli_run_err);
    ck_assert(printed("by root keys\ndecision   denied\n"));
    ck_assert(printed("approver or deployer may record this event; the root keys may do only "
                      "what an admin may do\n"));
    cli_run_write_text("event.json",
                       "{\"actor\": \"\", \"subject\": \"principal/eve\", "
                       "\"principal_registered\": {\"kind\": \"PRINCIPAL_KIND_HUMAN\"}}");
    ck_assert_msg(dry_run("--key=root") == 0, "%s", cli_run_err);
    ck_assert(
        printed("permits    the root keys signed, so roles and the policy are not checked\n"));
    ck_assert_msg(dry_run("--key=root --json") == 0, "%s", cli_run_err);
    ck_assert(printed("\"permitted_by\": \"the root keys signed, "));
}
END_TEST

/* The secret key and its public half do the same; nothing is signed. */
START_TEST(draft_with_key)
{
    static const char *const files[] = {"approver", "approver.pub"};

    export_log();
    write_draft("");
    cli_run_write_key("approver", "approver", &run.run.fixture.people[FIXTURE_APPROVER]);
    for (size_t i = 0; i < 2; i++) {
        char option[32];

        snprintf(option, sizeof option, "--json --key=%s", files[i]);
        ck_assert_msg(dry_run(option) == 0, "%s", cli_run_err);
        ck_assert(printed("\"actor\": \"principal/approver\"") && printed("\"dry_run\": true"));
    }
}
END_TEST

/* ---- without a policy ---- */

START_TEST(roles)
{
    explain(DENIED, "--trust=trust");
    ck_assert(printed("policy     no policy was in force, so roles alone decide\n"));
    ck_assert(printed("failed     role_missing: "));
    ck_assert(
        printed("  found    author may record this event; principal/approver has approver\n"));
    ck_assert(printed("failed     subject_exists: the subject is already registered\n  found   "
                      " it was registered by event "));
    explain(MODEL, "");
    ck_assert(printed("decision   allowed\n") && printed("permits    role author\n"));
}
END_TEST

START_TEST(nothing_decided)
{
    static const struct {
        uint32_t index;
        const char *text;
    } rows[] = {{GENESIS, "is the genesis event"},
                {STATE, "(state)"},
                {RECORDS, "the log has 25 records"}};

    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        ck_assert_int_eq(cli_run("policy explain --index=%u --from-log=log", rows[i].index),
                         TALLY_E_NOT_FOUND);
        ck_assert_msg(said(rows[i].text), "%s", cli_run_err);
    }
}
END_TEST

/* ---- any decision ---- */

/* What is told is what the ledger decided. */
static void check_told(const struct record *record)
{
    const struct record_decision *want = &record->event.decision;
    json_t *told, *failed;

    explain(record->index, "--json");
    told = json_loads(cli_run_out, 0, NULL);
    failed = json_object_get(told, "failed");
    ck_assert_int_eq(json_is_true(json_object_get(told, "allowed")), want->allowed);
    ck_assert_msg(json_array_size(failed) == want->failed_rules_count, "%s", cli_run_out);
    for (uint32_t i = 0; i < want->failed_rules_count; i++) {
        const json_t *id = json_object_get(json_array_get(failed, i), "id");

        ck_assert_int_eq(json_integer_value(id), want->failed_rules[i]);
    }
    json_decref(told);
}

/* Every seventh record of a history that meets every outcome: batches, cut events, denials. */
START_TEST(any_decision)
{
    uint32_t denied = 0, cut = 0;

    log_dir_write(&audit_rows.log, "log");
    for (uint64_t i = 1 + (uint64_t)_i; i < audit_rows.log.count; i += 7) {
        const struct record record = log_dir_record(&audit_rows.log, i);

        if (record.kind != RECORD_EVENT) continue;
        check_told(&record);
        denied += record.event.decision.allowed ? 0 : 1;
        cut += record.event.cut ? 1 : 0;
    }
    ck_assert_uint_gt(denied, 1);
    ck_assert_uint_gt(cut, 0);
}
END_TEST

START_TEST(options)
{
    static const char *const lines[] = {"", "p.yaml", "--index=1", "--index=1 a b",
                                        "--index=1 --dry-run=e --from-log=log"};

    for (size_t i = 0; i < sizeof lines / sizeof lines[0]; i++)
        ck_assert_int_eq(cli_run("policy explain %s", lines[i]), TALLY_E_INVALID);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("cli_explain");
    TCase *governed = tcase_create("policy"), *plain = tcase_create("roles"),
          *any = tcase_create("any");

    tcase_add_checked_fixture(governed, setup, teardown);
    tcase_add_test(governed, missing);
    tcase_add_test(governed, held);
    tcase_add_test(governed, ledger_rules);
    tcase_add_test(governed, faults);
    tcase_add_test(governed, draft);
    tcase_add_test(governed, draft_with_key);
    tcase_add_test(governed, draft_with_the_default_key);
    tcase_add_test(governed, draft_of_the_root_keys);
    suite_add_tcase(suite, governed);
    tcase_add_checked_fixture(plain, report_story_open, report_story_close);
    tcase_add_test(plain, roles);
    tcase_add_test(plain, nothing_decided);
    tcase_add_test(plain, options);
    suite_add_tcase(suite, plain);
    tcase_add_checked_fixture(any, audit_rows_open, audit_rows_close);
    tcase_add_loop_test(any, any_decision, 5, 6);
    suite_add_tcase(suite, any);
    return check_main(suite);
}
