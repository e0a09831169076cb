/* Goal: people bring a version to production, and take it back, with names alone; the ledger's
 * own rules decide. Method: commands against a real ledger in memory with a policy in force. */
#include <check.h>
#include <string.h>
#include <sys/stat.h>

#include "cli/cli.h"
#include "support/check_main.h"
#include "support/command/cli_people.h"
#include "support/command/cli_run.h"
#include "support/command/ledger_cluster.h"
#include "support/ledger/policy_run.h"
#include "support/ledger/trust_run.h"
#include "support/weights.h"

static const char policy[] =
    "name: test\n"
    "roles: [admin, approver, author, deployer, evaluator]\n"
    "environments: [production, staging]\n"
    "rules:\n"
    "  - id: 1200\n"
    "    permit: anybody\n"
    "  - id: 1300\n"
    "    require: two_approve\n"
    "    events: [stage.transitioned]\n"
    "    environments: [production]\n"
    "    clauses:\n"
    "      - approvals: {role: [approver], count: 2, exclude: [author, requester]}\n";

static void setup(void)
{
    static const struct {
        const char *who, *line;
    } before[] = {
        {"admin", "environment register --environment=production --kind=production"},
        {"admin", "environment register --environment=staging --kind=staging"},
        {"everyone", "endpoint register --endpoint=e --environment=production --kind=online"},
    };

    cli_people_open();
    ledger_run_version(&ledger_cluster.run, NULL, NULL);
    for (size_t i = 0; i < COUNT(before); i++) cli_as(before[i].who, 0, before[i].line);
    policy_run_publish(&ledger_cluster.run, 1, policy_run_compile(&ledger_cluster.run, policy),
                       NULL);
    ck_assert_int_eq(ledger_flush(ledger_cluster.run.ledger, NULL), TALLY_OK);
}

#define REQUEST "request --version=m/1 --environment=production"
#define APPROVE "approve --version=m/1 --environment=production"
#define PROMOTE "promote --version=m/1 --environment=production"

static void reach_production(void)
{
    cli_as("author", 0, REQUEST);
    cli_as("approver", 0, APPROVE);
    cli_as("everyone", 0, APPROVE);
    cli_as("everyone", 0, PROMOTE);
}

START_TEST(to_production)
{
    cli_as(
        "evaluator", 0,
        "evaluate --version=m/1 --category=quality --suite=s --tests=report --result=passed");
    cli_as("author", 0, REQUEST " --expires=14d");
    cli_must_print(
        "Next: 2 approvals are missing, so an approver reviews it: tally pending m/1\n");
    cli_as("author", 0, APPROVE);
    cli_must_print("2 approvals are missing");
    cli_as("approver", 0, "approve --version=m/1");
    cli_must_print("1 approval is missing");
    cli_as("everyone", TALLY_E_DENIED, PROMOTE " --record-denial");
    cli_must_print("denied (two_approve)\n");
    cli_must_say("'tally policy explain --index=");
    cli_must_say("denied: the policy requires 2 votes by people with role approver, excluding "
                 "any requester or author");
    cli_as("everyone", 0, APPROVE);
    cli_must_print("runs: tally promote m/1 --environment=production");
    cli_as("everyone", 0, PROMOTE);
    cli_must_print("Next: tally deploy start m/1 --endpoint=ENDPOINT");
    cli_as("everyone", TALLY_E_DENIED, PROMOTE);
    cli_must_say("is already approved for production");
}
END_TEST

/* Goal: when the newest policy rests on a stolen key, commands go by the one that holds in its
 * place. */
START_TEST(a_policy_of_thieves)
{
    struct ledger_run *run = &ledger_cluster.run;
    const struct bytes first = policy_run_compile(run, policy);
    const uint64_t key_compromise = ledger_size(run->ledger);

    policy_run_publish(run, 2,
                       policy_run_compile(run, "name: test\nroles: [admin, approver]\n"
                                               "environments: [production]\nrules:\n"
                                               "  - {id: 1200, permit: anybody}\n"),
                       &first);
    trust_run(run, FIXTURE_EVERYONE, FIXTURE_PEOPLE,
              trust_run_compromised(run, FIXTURE_ADMIN, FIXTURE_ADMIN, key_compromise), 0);
    ck_assert_int_eq(ledger_flush(run->ledger, NULL), TALLY_OK);
    cli_as("author", 0, REQUEST);
    cli_must_print("2 approvals are missing");
    cli_as("everyone", TALLY_E_DENIED, PROMOTE);
    cli_must_say("failed rules: two_approve (1300)\n");
}
END_TEST

START_TEST(nothing_is_asked_for)
{
    cli_as("approver", TALLY_E_NOT_FOUND, APPROVE);
    cli_must_say("'tally request m/1 --environment=NAME' opens one");
    cli_as("approver", TALLY_E_NOT_FOUND, "reject --version=m/1 --cause=safety");
    cli_as("approver", TALLY_E_NOT_FOUND, "withdraw --version=m/1");
    cli_as("everyone", TALLY_E_NOT_FOUND, "promote --version=m/9 --environment=production");
    cli_must_say("model/m/version/9");
    /* An environment whose policy asks for nobody. */
    cli_as("everyone", 0, "promote --version=m/1 --environment=staging");
}
END_TEST

START_TEST(one_has_to_choose)
{
    cli_as("author", 0, REQUEST);
    cli_as("author", 0, "request --version=m/1 --environment=staging");
    cli_as("approver", TALLY_E_INVALID, "approve --version=m/1");
    cli_must_say(": approval.requested for production by principal/author at ");
    cli_must_say(": approval.requested for staging by principal/author at ");
    cli_must_say("2 events match; select one with one of the options listed above");
    cli_as("approver", 0, "reject --version=m/1 --cause=safety --environment=staging");
    cli_as("approver", 0, "approve --version=m/1");
    cli_must_print("1 approval is missing");
}
END_TEST

START_TEST(taken_back)
{
    cli_as("author", 0, REQUEST);
    cli_as("approver", 0, APPROVE);
    cli_as("approver", 0, "withdraw --version=m/1");
    cli_as("everyone", 0, APPROVE);
    cli_must_print("1 approval is missing");
    cli_as("author", 0, "withdraw --version=m/1");
    cli_as("everyone", TALLY_E_NOT_FOUND, APPROVE);
}
END_TEST

START_TEST(deployments)
{
    char activate[256], hex[65];
    const struct tally_hash root = fixture_hash(1);

    cli_as("everyone", TALLY_E_NOT_FOUND, "deploy start --endpoint=e --version=m/1");
    cli_must_say("model/m/version/1 is not approved for production");
    reach_production();
    cli_as("everyone", 0, "deploy start --endpoint=e --version=m/1");
    cli_as("everyone", 0, "deploy fail --endpoint=e --cause=health");
    cli_as("everyone", TALLY_E_NOT_FOUND, "deploy activate --endpoint=e --root=report");
    cli_as("everyone", 0, "deploy start --endpoint=e --version=m/1 --deployment=second");
    cli_as("everyone", TALLY_E_DENIED, "deploy activate --endpoint=e --root=report");
    bytes_hex(root.bytes, sizeof root.bytes, hex);
    (void)snprintf(activate, sizeof activate, "deploy activate --endpoint=e --root=%s", hex);
    cli_as("everyone", 0, activate);
    cli_as("everyone", TALLY_E_NOT_FOUND, "deploy rollback --endpoint=e --cause=safety");
    cli_must_say("nothing was live at endpoint/e before");
    cli_as("everyone", 0, "deploy retire --endpoint=e");
    cli_as("everyone", TALLY_E_NOT_FOUND, "deploy retire --endpoint=e");
}
END_TEST

/* This ledger is at level 2, whose nodes would refuse these events or ignore their meaning. */
START_TEST(options_of_level_4_are_refused)
{
    static const char *const lines[] = {
        "withdraw --version=m/1 --environment=production --approval",
        "deploy activate --endpoint=e --root=report --add",
        "observe --endpoint=e --method=files --root=report --add",
        "override --subject=model/m/version/1 --file=report --entirely",
        "override --subject=model/m/version/1 --file=report --for=m/1",
    };

    for (size_t i = 0; i < COUNT(lines); i++) {
        cli_as("everyone", TALLY_E_LEVEL, lines[i]);
        cli_must_say("needs feature level 4, but the ledger is at level 2");
    }
}
END_TEST

START_TEST(names)
{
    cli_as("author", 0, "alias set --model=m --alias=champion --version=m/1");
    cli_as("author", TALLY_E_MALFORMED, "alias set --model=m --alias=champion --version=m/1");
    cli_must_say("new_root must differ from old_root");
    cli_as("author", 0, "alias remove --model=m --alias=champion");
    cli_as("author", 0, "alias set --model=m --alias=champion --version=m/1");
}
END_TEST

START_TEST(blocked_bytes)
{
    cli_as("evaluator", 0, "quarantine --version=m/1 --cause=safety");
    cli_must_print("to end the quarantine, run: tally release m/1 ");
    cli_as("author", TALLY_E_DENIED, REQUEST);
    cli_as("approver", 0, "release --version=m/1 --report=report");
    cli_as("approver", TALLY_E_NOT_FOUND, "release --version=m/1 --report=report");
    cli_as("author", 0, "base status --base=b --status=deprecated");
    cli_as("author", 0, "deprecate --version=m/1 --cause=age");
    cli_as("approver", TALLY_E_DENIED, "revoke --version=m/1 --cause=safety");
    cli_as("approver", 0, "revoke --version=m/1 --cause=safety --with=author");
    cli_as("author", TALLY_E_DENIED, "retire --version=m/1 --cause=age");
}
END_TEST

/* ---- what waits for me --------------------------------------------------------------- */

static void attest_signature_alone(void)
{
    struct ledger_run *run = &ledger_cluster.run;
    const struct tally_hash root = fixture_hash(1), key = fixture_hash(7);

    const struct fixture_spec attest = {
        .type = EVENT_ATTESTATION_ATTACHED,
        .who = FIXTURE_AUTHOR,
        .subject = "model/m/version/1",
        .payload = fixture_payload(
            &run->fixture,
            "{\"attestation_attached\": {\"kind\": \"ATTESTATION_KIND_OMS\", \"digest\": "
            "\"%H\", \"verdict\": \"ATTESTATION_VERDICT_TIME_UNPROVEN\", \"verifier\": "
            "\"tally-1-signature-only\", \"trust_digest\": \"%H\", \"manifest_root\": \"%H\"}}",
            &key, &key, &root)};

    ck_assert(ledger_run_event(run, &attest, NULL)->allowed);
}

START_TEST(inbox)
{
    cli_as("approver", 0, "pending");
    cli_must_print("nothing is pending for principal/approver");
    cli_as("evaluator", 0,
           "evaluate --version=m/1 --category=quality --suite=s --tests=report --result=passed "
           "--metrics=accuracy=0.93");
    attest_signature_alone();
    cli_as("author", TALLY_E_INVALID, REQUEST " --expires=2023-11-15");
    cli_must_say("--expires=2023-11-15 is in the past");
    cli_as("author", TALLY_E_INVALID, REQUEST " --expires=-1h");
    cli_as("author", 0, REQUEST " --expires=14d");
    cli_as("approver", 0, "pending");
    cli_must_print("request    model/m/version/1 for production");
    cli_must_print("  base     base/b, fine");
    cli_must_print("  result   quality s: recorded as passed, by principal/evaluator at ");
    cli_must_print("; accuracy 0.93");
    cli_must_print("  result   oms: not-compared, by principal/author at ");
    cli_must_print("  in use   no other version");
    cli_must_print("  policy   requires 2 approvals");
    cli_must_print("  answer   tally approve m/1 --environment=production");
    ck_assert_int_eq(cli_run("pending --cluster=u --principal=approver"), 0);
    cli_must_print("  answer   tally approve m/1 --environment=production");
    ck_assert_int_eq(cli_run("pending --cluster=u"), 0); /* for anybody: nothing is hidden */
    cli_must_print("  answer   tally approve m/1 --environment=production");
    cli_as("approver", TALLY_E_INVALID, "pending --principal=approver");
    cli_must_say("give either --key or --principal, but not both");
    cli_as("approver", 0, "status");
    cli_must_say("approval requests that are waiting for you: 1");
    cli_as("approver", 0, APPROVE);
    cli_as("approver", 0, "status");
    ck_assert(strstr(cli_run_err, "waiting for you") == NULL);
    cli_as("approver", 0, "pending");
    cli_must_print(
        "nothing is pending for principal/approver; 1 other request is not waiting for you");
    cli_as("approver", 0, "pending --all");
    cli_must_print("  note     you have already approved it");
    cli_as("author", 0, "pending --all");
    cli_must_print("  note     you made this request");
    cli_as("evaluator", 0, "pending --all");
    cli_must_print("  note     your approval would not count");
    cli_as("everyone", 0, "pending --json");
    cli_must_print("\"approvals_missing\": 1");
}
END_TEST

/* Goal: a request that nothing can complete any more is not among those that wait, and whoever
 * asked hears why. */
START_TEST(stuck)
{
    struct ledger_run *run = &ledger_cluster.run;
    const struct bytes first = policy_run_compile(run, policy);

    cli_as("author", 0, REQUEST);
    policy_run_publish(run, 2,
                       policy_run_compile(run, "name: test\nroles: [admin, approver]\n"
                                               "environments: [production]\nrules:\n"
                                               "  - {id: 1200, permit: anybody}\n"),
                       &first);
    ck_assert_int_eq(ledger_flush(run->ledger, NULL), TALLY_OK);
    cli_as("approver", 0, "pending");
    cli_must_print(
        "nothing is pending for principal/approver; 1 other request is not waiting for you");
    cli_as("author", 0, "pending");
    cli_must_print("request    model/m/version/1 for ");
    ck_assert_ptr_null(strstr(cli_run_out, "nothing is pending"));
    cli_must_print("  stuck    the policy changed after the request was made");
    cli_must_print("  next     request again: tally request m/1 --environment=production ");
    cli_as("approver", TALLY_E_NOT_FOUND, APPROVE);
    cli_must_say("cannot be completed: the policy changed after the request was made");
    cli_as("author", 0, REQUEST);
    cli_as("author", 0, "pending --json");
    cli_must_print("\"stuck\": []");
    cli_must_print("\"ready\": true"); /* that policy asks for nobody's approval */
}
END_TEST

/* Asking anew would not help here. */
START_TEST(stuck_for_good)
{
    cli_as("author", 0, REQUEST);
    cli_as("approver", 0, "revoke --version=m/1 --cause=safety --with=author");
    cli_as("author", 0, "pending");
    cli_must_print("  stuck    the artifact is revoked");
    cli_must_print("the requester can withdraw it: tally withdraw m/1 "
                   "--environment=production --key=author --cluster=u\n");
    cli_as("author", 0, "withdraw --version=m/1 --environment=production");
    cli_as("author", 0, "pending --json");
    cli_must_print("\"stuck\": []");
}
END_TEST

static void write_adapter(const char *folder, const char *config)
{
    char path[64];

    (void)snprintf(path, sizeof path, "%s/adapter_model.safetensors", folder);
    weights_write_honest(path);
    (void)snprintf(path, sizeof path, "%s/adapter_config.json", folder);
    cli_run_write_text(path, config);
}

#define REGISTER "register --model=m --base=base/b adapter --trained-on="

/* The version in use, and what the next one changes. */
START_TEST(changes)
{
    ck_assert_int_eq(mkdir("adapter", 0755), 0);
    ck_assert_int_eq(mkdir("served", 0755), 0);
    cli_as("author", 0, "dataset register --dataset=old bytes");
    ck_assert_int_eq(mkdir("rows", 0755), 0);
    cli_run_write_text("rows/new.txt", "other rows");
    cli_as("author", 0, "dataset register --dataset=new rows");
    write_adapter("adapter", "{\"peft_type\": \"LORA\", \"r\": 8, \"lora_alpha\": 16}");
    write_adapter("served", "{\"peft_type\": \"LORA\", \"r\": 8, \"lora_alpha\": 16}");
    cli_as("author", 0, REGISTER "old --version=2 --out=2");
    write_adapter("adapter", "{\"peft_type\": \"LORA\", \"r\": 16, \"lora_alpha\": 16}");
    /* With the same weights, each version would have the data of both. */
    FILE *weights = fopen("adapter/adapter_model.safetensors", "r+");
    ck_assert(weights != NULL && fseek(weights, -2, SEEK_END) == 0);
    ck_assert(fputs("!?", weights) >= 0 && fclose(weights) == 0);
    cli_as("author", 0, REGISTER "dataset/new --version=3 --out=3");
    cli_as("evaluator", 0,
           "evaluate --version=m/2 --category=quality --suite=s --tests=report --result=passed "
           "--metrics=accuracy=0.93");
    cli_as("evaluator", 0,
           "evaluate --version=m/3 --category=quality --suite=s --tests=report --result=failed "
           "--metrics=accuracy=0.871");
    cli_as("author", 0, "request --version=m/2 --environment=production");
    cli_as("approver", 0, "approve --version=m/2");
    cli_as("everyone", 0, "approve --version=m/2");
    cli_as("everyone", 0, "promote --version=m/2 --environment=production");
    cli_as("everyone", 0, "deploy start --endpoint=e --version=m/2");
    cli_as("everyone", 0, "deploy activate --endpoint=e --root=served");
    cli_as("author", 0, "request --version=m/3 --environment=production");
    cli_as("evaluator", 0, "dataset quarantine --dataset=new --cause=privacy");
    cli_as("approver", 0, "pending");
    cli_must_print("  in use   model/m/version/2 at endpoint/e");
    cli_must_print("  changes  trained on dataset/new");
    cli_must_print("  changes  no longer trained on dataset/old");
    cli_must_print("  changes  different weights\n  changes  files: 2 changed\n");
    cli_must_print("  changes  rank: 8 -> 16");
    cli_must_print("  changes  quality s: passed -> failed");
    cli_must_print("  changes  accuracy of s: 0.93 -> 0.871");
    cli_must_print("  data     dataset/new, in quarantine");
}
END_TEST

static Suite *make_suite(void)
{
    Suite *suite = suite_create("cli approval");
    TCase *all = tcase_create("all");

    tcase_add_checked_fixture(all, setup, cli_people_close);
    tcase_add_test(all, to_production);
    tcase_add_test(all, a_policy_of_thieves);
    tcase_add_test(all, nothing_is_asked_for);
    tcase_add_test(all, one_has_to_choose);
    tcase_add_test(all, taken_back);
    tcase_add_test(all, deployments);
    tcase_add_test(all, options_of_level_4_are_refused);
    tcase_add_test(all, names);
    tcase_add_test(all, blocked_bytes);
    tcase_add_test(all, inbox);
    tcase_add_test(all, stuck);
    tcase_add_test(all, stuck_for_good);
    tcase_add_test(all, changes);
    suite_add_tcase(suite, all);
    return suite;
}

int main(void)
{
    return check_main(make_suite());
}
