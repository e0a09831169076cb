/* Goal: a denial gives each cause once, then a remedy, then the rules; a mistyped environment
 * gets a suggestion; and a key's owner can be found. Method: commands against a ledger in
 * memory. */
#include <check.h>
#include <stdlib.h>
#include <string.h>

#include "base/text/text.h"
#include "cli/cli.h"
#include "formats/event/level.h"
#include "support/check_main.h"
#include "support/command/cli_people.h"
#include "support/command/cli_run.h"
#include "support/command/ledger_cluster.h"
#include "support/ledger/policy_run.h"

static const char policy[] =
    "name: test\n"
    "roles: [admin, approver, author, evaluator]\n"
    "environments: [production]\n"
    "rules:\n"
    "  - id: 1200\n"
    "    permit: anybody\n"
    "    events: [policy.published, approval.requested, stage.transitioned, alias.set,\n"
    "             evaluation.recorded, version.revoked, model.created, model.archived]\n"
    "  - id: 1201\n"
    "    permit: approvers\n"
    "    events: [approval.granted, version.deprecated, version.retired]\n"
    "    clauses: [{actor_role: [approver]}]\n"
    "  - id: 1202\n"
    "    permit: admins\n"
    "    events: [version.deprecated]\n"
    "    clauses: [{actor_role: [admin]}]\n"
    "  - id: 1203\n"
    "    permit: reviewed\n"
    "    events: [version.retired]\n"
    "    clauses:\n"
    "      - actor_role: [author]\n"
    "      - approvals: {role: [evaluator], count: 1, meaning: [review]}\n"
    "  - id: 1300\n"
    "    require: gate\n"
    "    events: [stage.transitioned]\n"
    "    clauses:\n"
    "      - approvals: {role: [approver], count: 1, exclude: [author, requester]}\n"
    "      - evidence: {kind: safety}\n"
    "  - id: 1301\n"
    "    require: by_two\n"
    "    events: [version.revoked]\n"
    "    clauses: [{approvals: {role: [approver], count: 2, meaning: [author, approve]}}]\n"
    "  - {id: 1302, forbid: archives, events: [model.archived]}\n";

static void setup(void)
{
    cli_people_open_level(7);
    ledger_run_version(&ledger_cluster.run, NULL, NULL);
    cli_as("admin", 0, "environment register --environment=production --kind=production");
}

static void govern(void)
{
    struct ledger_run *run = &ledger_cluster.run;

    policy_run_publish(run, 1, policy_run_compile(run, policy), NULL);
    ck_assert_int_eq(ledger_flush(run->ledger, NULL), TALLY_OK);
    cli_as("evaluator", 0,
           "evaluate m/1 --category=safety --suite=s --tests=report --result=passed");
    cli_as("everyone", 0, "request m/1 --environment=production");
}

static const struct {
    const char *who, *line, *reason, *remedy;
} denials[] = {
    {"author", "approve m/1", "author is an author of m/1", "ask someone else"},
    {"everyone", "approve m/1", "everyone requested the approval of m/1", "ask someone else"},
    {"evaluator", "approve m/1", "evaluator does not have the role approver for m/1",
     "ask someone with"},
    {"author", "deprecate m/1 --cause=age", "author does not have the role admin or approver",
     "ask someone with"},
    {"author", "retire m/1 --cause=age",
     "the policy requires 1 further signature by people with role evaluator; or else an actor "
     "with role approver",
     "add each missing signer with --with=NAME:review"},
    {"author", "promote m/1 --environment=production",
     "the policy requires 1 vote by people with role approver, excluding any requester or "
     "author: 0 of 1 found",
     "ask the missing voters to run 'tally approve m/1'"},
    {"approver", "revoke m/1 --cause=safety", "the policy requires 2 signatures", "add each"},
    {"author", "model archive --model=m --cause=unused", "the policy forbids this",
     "ask the policy"},
    {"admin", "organisation register --organisation=o",
     "no rule of the policy permits organisation.registered", "ask the policy"},
    {"author", "model create --model=m --owner=author --risk-tier=low",
     "model/m is already registered", "choose another name"},
    {"author", "alias set --model=m --alias=a --version=m/1 --environment=prod",
     "environment/prod is not registered", "did you mean the environment 'production'?"},
    {"author", "promote m/1 --environment=prod", "environment/prod is not registered",
     "did you mean the environment 'production'?"},
};

/* Requires that the note at `line` begins with the label and the text. Returns the next
 * line. */
static const char *expect_note(const char *line, const char *label, const char *text)
{
    const char *note = strstr(line, ": ");

    ck_assert_msg(note != NULL && text_begins(note, label) &&
                      text_begins(note + strlen(label), text),
                  "expected%s%s in:\n%s", label, text, cli_run_err);
    return line + strcspn(line, "\n") + 1;
}

START_TEST(one_reason_then_one_remedy_then_the_rules)
{
    static const char *const modes[] = {"", " --dry-run", " --json", " --record-denial"};
    char line[256];

    govern();
    for (size_t i = 0; i < COUNT(modes); i++) {
        (void)snprintf(line, sizeof line, "%s%s", denials[_i].line, modes[i]);
        cli_as(denials[_i].who, TALLY_E_DENIED, line);
        const char *at = cli_run_err;

        if (text_begins(at, "tally approve: using the only open request"))
            at += strcspn(at, "\n") + 1;
        /* The warnings come first if the event is sent. */
        while (text_begins(strstr(at, ": "), ": warning: ")) at += strcspn(at, "\n") + 1;
        at = expect_note(at, ": denied: ", denials[_i].reason);
        at = expect_note(at, ": next: ", denials[_i].remedy);
        (void)expect_note(at, ": failed rules: ", "");
    }
}
END_TEST

START_TEST(a_denied_row_of_a_list_has_the_same_reason)
{
    govern();
    cli_run_write_text("list.csv", "version,environment\nm/1,production\n");
    cli_as("author", TALLY_E_DENIED, "promote --list=list.csv");
    cli_must_print("\n  reason   the policy requires 1 vote by people with role approver");
    cli_must_print("\n  next     ask the missing voters");
    cli_as("author", TALLY_E_DENIED, "promote --list=list.csv --record-denial --ack=committed");
    cli_must_print("\n  reason   the policy requires 1 vote by people with role approver");
    cli_as("author", TALLY_E_DENIED, "promote --list=list.csv --json");
    cli_must_print("\"why\": \"denied (gate)\"");
    ck_assert_ptr_null(strstr(cli_run_out, "the policy requires"));
}
END_TEST

START_TEST(a_missing_signer_is_named)
{
    ck_assert_int_eq(
        cli_run("revoke m/1 --cluster=u --key=approver --cause=safety --with=everyone.pub"),
        TALLY_E_SIGNERS);
    cli_must_say("Revoking m/1 is not in force yet: it waits for everyone to sign.\n");
    cli_must_say("only a file, which 'tally pending' does not list");
}
END_TEST

START_TEST(a_mistyped_environment)
{
    static const char *const lines[] = {"list", "show m/1", "status", "check --version=m/1",
                                        "approve m/1 --key=approver"};

    for (size_t i = 0; i < COUNT(lines); i++) {
        ck_assert_int_ne(cli_run("%s --cluster=u --environment=Production", lines[i]), 0);
        cli_must_say("did you mean the environment 'production'");
        ck_assert_int_eq(cli_run("%s --cluster=u --environment=moon", lines[i]),
                         TALLY_E_NOT_FOUND);
        cli_must_say("'moon' is not among the environments: production\n");
    }
    ck_assert_int_eq(cli_run("pending --cluster=u --environment=prodution --json"),
                     TALLY_E_NOT_FOUND);
    cli_must_say("did you mean the environment 'production'");
    ck_assert_ptr_null(strstr(cli_run_out, "did you mean"));
    ck_assert_int_eq(cli_run("show m/9 --cluster=u --environment=production"),
                     TALLY_E_NOT_FOUND);
    ck_assert_ptr_null(strstr(cli_run_err, "environment"));
}
END_TEST

START_TEST(whoami_follows_keys_and_roles)
{
    ck_assert_int_eq(cli_run("keygen --name=author --out=new"), 0);
    ck_assert_int_eq(cli_run("whoami --cluster=u --key=new"), TALLY_E_UNKNOWN_KEY);
    cli_as("new", TALLY_E_UNKNOWN_KEY, "deprecate m/1 --cause=age");
    cli_must_say("the key in 'new' is not enrolled");
    ck_assert_int_eq(cli_run("whoami --cluster=u --key=author"), 0);
    cli_must_print("This key signs as principal/author (unverified).\nrole       author\nkey ");

    cli_as("author", 0, "key rotate --principal=author --public-key=new.pub");
    cli_as("admin", 0, "role grant --principal=author --role=deployer --scope=model/m");
    cli_as("admin", 0, "role revoke --principal=author --role=author");
    ck_assert_int_eq(cli_run("key show --cluster=u --key=new.pub"), 0);
    cli_must_print("This key signs as principal/author (unverified).\nrole       deployer for "
                   "model/m\nkey ");
    ck_assert_int_eq(cli_run("whoami --cluster=u --key=author"), 0);
    cli_must_print("can no longer sign");

    cli_as("admin", 0, "principal suspend --principal=author --cause=misuse");
    ck_assert_int_eq(cli_run("whoami --cluster=u --key=new --json"), 0);
    cli_must_print("\"suspended\": true");
}
END_TEST

/* The JSON, without its spaces and line breaks, must contain the fragment. Single quotes in the
 * fragment stand for double ones. */
static void json_has(const char *fragment)
{
    char *compact = strdup(cli_run_out);
    size_t size = 0;

    ck_assert_ptr_nonnull(compact);
    for (const char *at = cli_run_out; *at != '\0'; at++)
        if (*at != ' ' && *at != '\n') compact[size++] = *at == '"' ? '\'' : *at;
    compact[size] = '\0';
    ck_assert_msg(strstr(compact, fragment) != NULL, "no %s in %.3000s", fragment, compact);
    free(compact);
}

START_TEST(a_dry_run_marks_the_unmet_clauses_of_a_permit)
{
    govern();
    cli_as("author", TALLY_E_DENIED, "retire m/1 --cause=age --dry-run --json");
    json_has("'effect':'permit','clauses':[{'kind':'actor_role','roles':['approver'],'unmet':"
             "true}]");
    json_has("'clauses':[{'kind':'actor_role','roles':['author']},{'kind':'approvals','unmet':"
             "true}]");
    json_has("'miss':'none','miss_of_approval':false");
}
END_TEST

START_TEST(requirements_and_remarks_have_facts)
{
    govern();
    ck_assert_int_eq(cli_run("pending --cluster=u --version=m/1 --json"), 0);
    json_has("'policy_facts':[{'kind':'approvals','lack':'count','found':0,'needed':1},{'kind':"
             "'evidence'}]");
    cli_as("approver", 0, "retire m/1 --cause=age --dry-run --json");
    json_has("'remark_facts':[{'kind':'request_change','stops':true,'subject':'model/m/version/"
             "1','environment':'production'}]");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("cli denials");
    TCase *all = tcase_create("all");

    tcase_add_checked_fixture(all, setup, cli_people_close);
    tcase_add_loop_test(all, one_reason_then_one_remedy_then_the_rules, 0, COUNT(denials));
    tcase_add_test(all, a_denied_row_of_a_list_has_the_same_reason);
    tcase_add_test(all, a_missing_signer_is_named);
    tcase_add_test(all, a_mistyped_environment);
    tcase_add_test(all, whoami_follows_keys_and_roles);
    tcase_add_test(all, a_dry_run_marks_the_unmet_clauses_of_a_permit);
    tcase_add_test(all, requirements_and_remarks_have_facts);
    suite_add_tcase(suite, all);
    return check_main(suite);
}
