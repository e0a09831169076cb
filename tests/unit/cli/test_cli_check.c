/* Goal: "may these bytes run here, now?" has the right answer after everything that can happen
 * to them, whatever name they have. Method: commands against a real ledger in memory; each step
 * is followed by the question. */
#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/cli.h"
#include "crypto/hash.h"
#include "support/check_main.h"
#include "support/command/cli_people.h"
#include "support/command/cli_run.h"
#include "support/command/ledger_cluster.h"
#include "support/ledger/policy_run.h"
#include "support/ledger/trust_run.h"
#include "support/weights.h"

static const char policy[] = "name: test\n"
                             "roles: [admin, approver, author, deployer, evaluator]\n"
                             "environments: [production, staging]\n"
                             "rules:\n"
                             "  - id: 1200\n"
                             "    permit: anybody\n"
                             "  - id: 1300\n"
                             "    require: one_approves\n"
                             "    events: [stage.transitioned]\n"
                             "    clauses:\n"
                             "      - approvals: {role: [approver], count: 1}\n";

#define CHECK   "check --environment=production --any-base adapter"
#define TEST    "evaluate --version=m/2 --category=safety --tests=report "
#define APPROVE "approve --version=m/2 --environment=production"

static void setup(void)
{
    static const struct {
        const char *who, *line;
    } before[] = {
        {"admin", "environment register --environment=production --kind=production"},
        {"admin", "environment register --environment=staging --kind=staging"},
        {"everyone", "endpoint register --endpoint=e --environment=production --kind=online"},
        {"author", "dataset register --dataset=d bytes"},
        {"author",
         "register --model=m --version=2 --base=base/b --trained-on=d --out=2 adapter"},
    };

    cli_people_open();
    ledger_run_version(&ledger_cluster.run, NULL, NULL);
    ck_assert_int_eq(mkdir("adapter", 0755), 0);
    weights_write_honest("adapter/adapter_model.safetensors");
    cli_run_write_text("adapter/adapter_config.json", "{\"peft_type\": \"LORA\", \"r\": 8}");
    for (size_t i = 0; i < COUNT(before); i++) cli_as(before[i].who, 0, before[i].line);
    policy_run_publish(&ledger_cluster.run, 1, policy_run_compile(&ledger_cluster.run, policy),
                       NULL);
    ck_assert_int_eq(ledger_flush(ledger_cluster.run.ledger, NULL), TALLY_OK);
}

static void ask(int want, const char *line)
{
    const int status = cli_run("%s --cluster=u", line);

    ck_assert_msg(status == want, "%s: %d instead of %d\n%s%s", line, status, want, cli_run_out,
                  cli_run_err);
}

static void approve(void)
{
    cli_as("author", 0, "request --version=m/2 --environment=production");
    cli_as("approver", 0, APPROVE);
    cli_as("everyone", 0, "promote --version=m/2 --environment=production");
}

/* ---- an answer ---- */

/* `override` finds what there is to answer, once. What follows from it begins with level 3:
 * test_legacy_power. */
START_TEST(overrides)
{
    cli_run_verbose();
    static const char line[] = "override --subject=model/m/version/2 --file=report --out=";

    cli_run_write_text("report", "why");
    cli_as("approver", TALLY_E_NOT_FOUND, "override --subject=model/m/version/2 --file=report");
    cli_must_say("no finding is open here");
    cli_as("evaluator", 0, TEST "--suite=a --result=failed --out=a");
    cli_as("evaluator", 0, TEST "--suite=b --result=passed --out=b");
    (void)cli_run("%s%s --key=approver --cluster=u", line, "one");
    cli_must_print("correction.recorded of model/m/version/2");
    ck_assert_int_eq(cli_run("%s%s --key=approver --cluster=u", line, "two"),
                     TALLY_E_NOT_FOUND);
}
END_TEST

/* ---- yes ---- */

START_TEST(approved)
{
    ask(TALLY_E_NOT_APPROVED, CHECK);
    cli_must_print("no         not approved for this environment\n");
    cli_must_say("an approval needs 'tally request', 'tally approve' and then 'tally promote'");
    approve();
    ask(0, CHECK);
    cli_must_print("yes        approved as model/m/version/2\nbase ");
    ask(0, "check --endpoint=e --model=m --version=m/2 --quiet");
    ck_assert_str_eq(cli_run_out, "");
    ask(0, CHECK " --json");
    cli_must_print("\"approved\": true");
    ask(TALLY_E_NOT_APPROVED, "check --environment=staging adapter");
}
END_TEST

/* A later check asks about the same artifact without its files. */
START_TEST(saved_roots)
{
    static const char later[] = "check --environment=production --roots=roots";
    char text[1024];

    ask(TALLY_E_NOT_APPROVED, CHECK " --save-roots=roots");
    ck_assert_int_ne(access("roots", F_OK), 0);
    approve();
    ask(TALLY_E_IO, CHECK " --save-roots=absent/roots");
    cli_run_write_text("kept.trust", "# tally ledger 00\n");
    ask(TALLY_E_CONFLICT, CHECK " --save-roots=kept.trust");
    ask(TALLY_E_CONFLICT, CHECK " --save-roots=other --report-roots=kept.trust");
    ask(TALLY_E_INVALID, CHECK " --roots=roots");
    ask(TALLY_E_INVALID, "check --environment=production --version=m/2 --save-roots=roots");
    ck_assert_int_eq(mkdir("adapter/__pycache__", 0755), 0);
    cli_run_write_text("adapter/__pycache__/a.pyc", "code");
    ask(TALLY_E_WARNING, CHECK " --save-roots=roots");
    ck_assert_ptr_null(strstr(cli_run_err, "strict"));
    ck_assert_int_ne(access("roots", F_OK), 0);
    ask(0, CHECK " --copy=live --save-roots=roots --report-roots=report");
    ask(TALLY_E_MALFORMED, "check --environment=production --roots=report");
    ask(0, later);
    cli_must_print("yes        approved as model/m/version/2\n");
    cli_as("everyone", 0, "quarantine --version=m/2 --cause=safety");
    ask(TALLY_E_BLOCKED, later);

    FILE *file = fopen("roots", "re");

    ck_assert_ptr_nonnull(file);
    const size_t size = fread(text, 1, sizeof text, file);

    ck_assert_int_eq(fclose(file), 0);
    ck_assert_uint_gt(size, 0);
    for (size_t cut = 0; cut < size; cut++) { /* every incomplete file is refused */
        cli_run_write("roots", bytes_of(text, cut), 0644);
        ask(TALLY_E_MALFORMED, later);
    }
}
END_TEST

/* What servers load is what was checked, and nothing before a yes. */
START_TEST(copied)
{
    ask(TALLY_E_NOT_APPROVED, CHECK " --copy=live");
    ck_assert_int_ne(access("live", F_OK), 0);
    approve();
    ask(0, CHECK " --copy=live");
    cli_must_say("the 2 checked files are in live");
    ask(0, "check --environment=production live");
    ask(0, CHECK " --copy=live --quiet");
    cli_run_write_text("live/other", "x");
    ask(TALLY_E_CONFLICT, CHECK " --copy=live");
    ck_assert_str_eq(cli_run_out, ""); /* no yes without a complete copy */
    ask(TALLY_E_INVALID, "check --environment=production --version=m/2 --copy=live");
}
END_TEST

START_TEST(a_named_trust_file_is_used_and_an_unverified_yes_is_announced)
{
    static const char *const options[] = {"", "--quiet", "--json", "--copy=live", "--strict"};

    approve();
    cli_run_write_text("empty", "");
    for (size_t i = 0; i < COUNT(options); i++) {
        ck_assert_int_eq(cli_run(CHECK " --cluster=u --trust=gone %s", options[i]),
                         TALLY_E_NOT_FOUND);
        ck_assert_int_ne(cli_run(CHECK " --cluster=u --trust=empty %s", options[i]), TALLY_OK);
        ck_assert_int_ne(cli_run(CHECK " --cluster=u --trust= %s", options[i]), TALLY_OK);
    }
    ck_assert_int_eq(setenv("TALLY_TRUST", "gone", 1), 0);
    ask(TALLY_E_NOT_FOUND, CHECK " --quiet --copy=live");
    ck_assert_int_ne(access("live", F_OK), 0);
    ck_assert_int_eq(setenv("TALLY_TRUST", "", 1), 0);
    for (size_t i = 0; i < COUNT(options); i++) {
        ck_assert_int_eq(cli_run(CHECK " --cluster=u %s", options[i]), TALLY_OK);
        ck_assert(strstr(cli_run_out, "no trust file") != NULL ||
                  strstr(cli_run_err, "the yes is unverified") != NULL);
    }
    ck_assert_int_eq(unsetenv("TALLY_TRUST"), 0);
}
END_TEST

/* The same bytes under another model: whoever is asked for by name gets his own answer. */
START_TEST(as_another_model)
{
    cli_as("author", 0, "model create --model=other --owner=author --risk-tier=low");
    cli_as("author", 0, "register --model=other --version=1 --base=base/b --out=o adapter");
    approve();
    ask(TALLY_E_NOT_APPROVED, CHECK " --model=other");
    cli_as("author", 0, "request --version=other/1 --environment=production");
    cli_as("approver", 0, "approve --version=other/1");
    cli_as("everyone", 0, "promote --version=other/1 --environment=production");
    ask(0, CHECK " --model=other");
    ask(0, CHECK " --model=m");
    cli_must_print("approved as model/m/version/2");
    cli_as("everyone", 0, "retire --version=other/1 --cause=age");
    ask(0, CHECK " --model=m");
}
END_TEST

/* ---- no ---- */

/* After an approval, one step more, and what takes it back, if anything does. */
static const struct {
    const char *who, *line;
    enum tally_err want;
    const char *why;
    const char *who_ends, *end; /* NULL: nothing does */
} rows[] = {
    {"evaluator", TEST "--suite=harm --result=failed", TALLY_E_FAILED,
     "no         the newest safety test failed: harm\n", "evaluator",
     TEST "--suite=harm --result=passed"},
    {"evaluator", "quarantine --version=m/2 --cause=safety", TALLY_E_BLOCKED,
     "no         this artifact is in quarantine\n", "approver",
     "release --version=m/2 --report=report"},
    {"approver", "revoke --version=m/2 --cause=safety --with=author", TALLY_E_REVOKED,
     "no         this artifact is revoked\n", NULL, NULL},
    {"everyone", "retire --version=m/2 --cause=age", TALLY_E_NOT_APPROVED,
     "no         model/m/version/2 is retired\n", NULL, NULL},
    {"author", "base status --base=b --status=revoked --with=everyone", TALLY_E_BLOCKED,
     "no         this artifact is built from a revoked input: ", NULL, NULL},
    {"evaluator", "dataset quarantine --dataset=d --cause=privacy", TALLY_E_WITHDRAWN,
     "no         this artifact was trained on data that are withdrawn or in quarantine: ",
     "author", "dataset release --dataset=d --report=report"},
};

START_TEST(after)
{
    approve();
    cli_as(rows[_i].who, 0, rows[_i].line);
    ask((int)rows[_i].want, CHECK);
    cli_must_print(rows[_i].why);
    if (rows[_i].end == NULL) return;
    cli_as(rows[_i].who_ends, 0, rows[_i].end);
    ask(0, CHECK);
}
END_TEST

/* A pass of another suite, or of another kind, says nothing about the one that failed. */
START_TEST(failed_in_one_suite)
{
    approve();
    cli_as("evaluator", 0, TEST "--suite=harm --result=failed");
    cli_as("evaluator", 0, TEST "--suite=other --result=passed");
    cli_as("evaluator", 0,
           "evaluate --version=m/2 --category=quality --suite=harm --tests=report "
           "--result=passed");
    ask(TALLY_E_FAILED, CHECK);
}
END_TEST

START_TEST(a_compromised_vote)
{
    struct ledger_run *run = &ledger_cluster.run;
    const uint64_t key_compromise = ledger_size(run->ledger);

    approve();
    trust_run(run, FIXTURE_EVERYONE, FIXTURE_PEOPLE,
              trust_run_compromised(run, FIXTURE_APPROVER, FIXTURE_APPROVER, key_compromise),
              0);
    ask(TALLY_E_IN_DOUBT, CHECK);
    cli_must_print(
        "no         a vote for model/m/version/2 was signed with a compromised key\n");
}
END_TEST

/* ---- what is live ---- */

static void deploy(const char *endpoint)
{
    char line[128];

    (void)snprintf(line, sizeof line, "deploy start --endpoint=%s --version=m/2", endpoint);
    cli_as("everyone", 0, line);
    (void)snprintf(line, sizeof line, "deploy activate --endpoint=%s --root=adapter", endpoint);
    cli_as("everyone", 0, line);
}

#define HASH "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"

/* Where are the weights live that are in this file alone? */
static void find_file(const char *path, const char *want)
{
    const struct bytes file = cli_run_read(path);
    struct tally_hash digest;
    char hex[65], line[128];

    hash_sha256(file.data, file.size, &digest);
    bytes_hex(digest.bytes, sizeof digest.bytes, hex);
    (void)snprintf(line, sizeof line, "status --file=%s", hex);
    ask(0, line);
    if (want[0] == '\0')
        ck_assert_str_eq(cli_run_out, "");
    else
        cli_must_print(want);
}

START_TEST(status)
{
    cli_as("author", 0, "request --version=m/2 --environment=staging");
    ask(0, "status");
    cli_must_say("approval requests that are open: 1; run 'tally pending' to list yours");
    cli_must_say("nothing is live");
    cli_as("everyone", 0, "endpoint register --endpoint=a --environment=staging --kind=online");
    approve();
    deploy("e");
    ask(0, "status");
    cli_must_print("yes        e  m/2  production  live");
    ask(0, "status --environment=staging");
    cli_must_say("nothing is live");
    find_file("adapter/adapter_model.safetensors", "e  m/2");
    find_file("adapter/adapter_config.json", "");
    ask(TALLY_E_INVALID, "status --file=adapter/adapter_model.safetensors");
    cli_must_say("give the SHA-256 of each weights file");
    ask(TALLY_E_INVALID, "status --file=" HASH ",no-hash");
    cli_as("approver", 0, "revoke --version=m/2 --cause=safety --with=author");
    ask(TALLY_E_REVOKED, "status");
    cli_must_print("no         e  m/2  production  live\n"
                   "           this artifact is revoked\n");
    cli_must_say("1 of 1 entries should not be serving");
    ask(TALLY_E_REVOKED, "status --json");
    cli_must_print("\"may_run\": false");
    cli_as("everyone", 0, "deploy retire --endpoint=e");
    ask(0, "status");
}
END_TEST

/* More endpoints than one answer looks at; each shows once. */
START_TEST(status_of_many)
{
    enum { MANY = 300 };
    const char *at;
    uint32_t found = 0;

    approve();
    for (uint32_t i = 0; i < MANY; i++) {
        char line[128];

        (void)snprintf(
            line, sizeof line,
            "endpoint register --endpoint=x%u --environment=production --kind=online", i);
        cli_as("everyone", 0, line);
    }
    deploy("x0");
    deploy("x299");
    deploy("e");
    ask(0, "status");
    for (at = cli_run_out; (at = strstr(at, "yes ")) != NULL; at++) found++;
    ck_assert_uint_eq(found, 3);
}
END_TEST

/* ---- nothing was found out ---- */

static const struct {
    const char *line;
    enum tally_err want;
    const char *say;
} wrong[] = {
    {"check --environment=production "
     "--root=1f825aa2f0020ef7cf91dfa30da4668d791c5d4824fc8e41354b89ec05795ab3",
     TALLY_E_ABSENT, "to register it as a version, run 'tally register'"},
    {"check --environment=nowhere adapter", TALLY_E_NOT_FOUND,
     "the environment 'nowhere' is not registered"},
    {"check --endpoint=nowhere adapter", TALLY_E_NOT_FOUND,
     "endpoint/nowhere is not registered"},
    {"check --environment=production --version=m/9", TALLY_E_NOT_FOUND,
     "model/m/version/9 is not registered"},
    {"check adapter", TALLY_E_INVALID, "give exactly one of --environment and --endpoint"},
    {"check --environment=production", TALLY_E_INVALID, "no artifact was given"},
    {"check --environment=production --root=12", TALLY_E_INVALID, "64 hexadecimal digits"},
};

START_TEST(no_answer)
{
    ask((int)wrong[_i].want, wrong[_i].line);
    cli_must_say(wrong[_i].say);
}
END_TEST

static Suite *make_suite(void)
{
    Suite *suite = suite_create("cli check");
    TCase *all = tcase_create("all");

    tcase_add_checked_fixture(all, setup, cli_people_close);
    tcase_add_test(all, overrides);
    tcase_add_test(all, approved);
    tcase_add_test(all, copied);
    tcase_add_test(all, a_named_trust_file_is_used_and_an_unverified_yes_is_announced);
    tcase_add_test(all, saved_roots);
    tcase_add_test(all, as_another_model);
    tcase_add_loop_test(all, after, 0, COUNT(rows));
    tcase_add_test(all, failed_in_one_suite);
    tcase_add_test(all, a_compromised_vote);
    tcase_add_test(all, status);
    tcase_add_test(all, status_of_many);
    tcase_add_loop_test(all, no_answer, 0, COUNT(wrong));
    suite_add_tcase(suite, all);
    return suite;
}

int main(void)
{
    return check_main(make_suite());
}
