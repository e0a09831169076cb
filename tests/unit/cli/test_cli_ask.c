/* Goal: a slip is said and leaves no record; what somebody may not do goes on record. Method:
 * commands against a real ledger in memory, whose records are counted. */
#include <check.h>
#include <string.h>

#include "cli/cli.h"
#include "support/check_main.h"
#include "support/command/cli_people.h"
#include "support/command/cli_run.h"
#include "support/command/ledger_cluster.h"
#include "support/ledger/policy_run.h"

static const char policy[] = "name: test\n"
                             "roles: [admin, approver, author, evaluator]\n"
                             "environments: [production]\n"
                             "rules:\n"
                             "  - id: 1200\n"
                             "    permit: anybody\n"
                             "  - id: 1300\n"
                             "    require: approved\n"
                             "    events: [stage.transitioned]\n"
                             "    clauses:\n"
                             "      - approvals: {role: [approver], count: 1}\n"
                             "  - id: 1301\n"
                             "    require: safe\n"
                             "    events: [stage.transitioned]\n"
                             "    clauses:\n"
                             "      - evidence: {kind: safety}\n"
                             "  - id: 1302\n"
                             "    require: by_authors\n"
                             "    events: [version.deprecated]\n"
                             "    clauses:\n"
                             "      - actor_role: [author]\n"
                             "  - id: 1303\n"
                             "    forbid: aliases\n"
                             "    events: [alias.set]\n";

static void setup(void)
{
    cli_people_open();
    ledger_run_version(&ledger_cluster.run, NULL, NULL);
    cli_as("admin", 0, "environment register --environment=production --kind=production");
}

static void publish(void)
{
    struct ledger_run *run = &ledger_cluster.run;

    policy_run_publish(run, 1, policy_run_compile(run, policy), NULL);
    ck_assert_int_eq(ledger_flush(run->ledger, NULL), TALLY_OK);
}

/* It is denied, and so many records come of it. */
static void denied(const char *who, uint64_t records, const char *line)
{
    const uint64_t before = ledger_size(ledger_cluster.run.ledger);

    cli_as(who, TALLY_E_DENIED, line);
    ck_assert_msg(ledger_size(ledger_cluster.run.ledger) - before == records, "%s\n%s%s", line,
                  cli_run_out, cli_run_err);
}

#define CREATE "model create --model=m --owner=author --risk-tier=low"

START_TEST(a_slip)
{
    denied("author", 0, CREATE);
    ck_assert_str_eq(cli_run_out, "");
    cli_must_say("denied: model/m is already registered");
    cli_must_say("next: choose another name; 'tally log --subject=model/m'");
    ck_assert(!cli_run_exists("model-m.model.created.tlog-proof.pending"));
    denied("author", 0, CREATE " --json");
    cli_must_print("\"sent\": false");
    cli_must_print("\"name\": \"subject_exists\"");
    denied("author", 1, CREATE " --record-denial");
    cli_must_print("denied (subject_exists: ");
}
END_TEST

START_TEST(a_missing_signature)
{
    denied("approver", 1, "revoke --version=m/1 --cause=safety"); /* only its quarantine */
    cli_must_say("next: add the signature of a second person");
    cli_as("approver", 0, "revoke --version=m/1 --cause=safety --with=everyone");
}
END_TEST

START_TEST(no_authority)
{
    denied("author", 1, "organisation register --organisation=acme");
    cli_must_say("the denial is record ");
    /* A slip beside it makes it no better. */
    denied("evaluator", 1, CREATE);
    cli_as("evaluator", 0, "quarantine --version=m/1 --cause=safety");
    denied("author", 1, "request --version=m/1 --environment=production");
    cli_must_print("bytes_quarantined: ");
}
END_TEST

#define PROMOTE "promote --version=m/1 --environment=production"

START_TEST(by_a_policy)
{
    publish();
    cli_as("author", 0, "request --version=m/1 --environment=production");
    denied("everyone", 0, PROMOTE);
    cli_must_say("the policy requires 1 vote");
    cli_must_say("failed rules: approved (1300), safe (1301)");
    ck_assert_ptr_null(strstr(cli_run_err, "tally policy explain"));
    cli_as("approver", 0, "approve --version=m/1");
    cli_as("evaluator", 0,
           "evaluate --version=m/1 --category=safety --suite=s --tests=report --result=failed");
    denied("everyone", 1, PROMOTE); /* with bytes that failed */
    denied("evaluator", 1, "deprecate --version=m/1 --cause=age");
    denied("author", 1, "alias set --model=m --alias=champion --version=m/1");
}
END_TEST

/* What others sign later is asked about when it is made, and when it is sent. */
START_TEST(signed_later)
{
    cli_as("author", TALLY_E_SIGNERS,
           "model create --model=n --owner=author --risk-tier=low --with=everyone.pub --out=n");
    ck_assert_int_eq(cli_run("sign --key=everyone n.pending"), 0);
    cli_as("author", 0, "model create --model=n --owner=author --risk-tier=low --out=first");
    ck_assert_int_eq(cli_run("append --cluster=u --out=n n.pending"), TALLY_E_DENIED);
    cli_must_say("subject_exists");
    cli_must_say("the event is kept in n.pending; delete that file to abandon the event");
}
END_TEST

/* Somebody spoke of a version that nobody registered. */
START_TEST(not_registered)
{
    publish();
    cli_as("author", 0, "annotate --subject=model/m/version/9 --kind=note --file=report");
    cli_as("author", TALLY_E_NOT_FOUND, "request --version=m/9 --environment=production");
    cli_must_say("model/m/version/9 is not registered");
    cli_as("author", TALLY_E_NOT_FOUND, "promote --version=m/9 --environment=production");
    cli_must_say("model/m/version/9 is not registered");
}
END_TEST

static Suite *make_suite(void)
{
    Suite *suite = suite_create("cli ask");
    TCase *all = tcase_create("all");

    tcase_add_checked_fixture(all, setup, cli_people_close);
    tcase_add_test(all, a_slip);
    tcase_add_test(all, a_missing_signature);
    tcase_add_test(all, no_authority);
    tcase_add_test(all, by_a_policy);
    tcase_add_test(all, signed_later);
    tcase_add_test(all, not_registered);
    suite_add_tcase(suite, all);
    return suite;
}

int main(void)
{
    return check_main(make_suite());
}
