/* Goal: one command of few words makes the event that is meant, the ledger's own rules decide
 * on it, and people hear what it did and what comes next. Method: commands against a real
 * ledger in memory. */
#include <check.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "cli/cli.h"
#include "command/workflow_command.h"
#include "crypto/hash.h"
#include "formats/record/record_json.h"
#include "governance/rule_table/rules.h"
#include "output/out.h"
#include "support/check_main.h"
#include "support/command/cli_people.h"
#include "support/command/cli_run.h"
#include "support/command/ledger_cluster.h"

/* ---- the folder ---------------------------------------------------------------------- */

static void setup(void)
{
    cli_people_open();
    cli_run_write_text("small.yaml", "name: small\nroles: [admin]\nenvironments: []\nrules:\n"
                                     "  - id: 1100\n    permit: anybody\n");
    cli_run_write_text("later.yaml", "name: small\nroles: [admin]\nenvironments: []\nrules:\n"
                                     "  - id: 1101\n    permit: everybody\n");
}

static bool printed(const char *text)
{
    return strstr(cli_run_out, text) != NULL;
}

/* The newest record, as JSON on one line; valid until the next call. */
static const char *recorded(void)
{
    static char text[64 * 1024];
    const uint64_t index = ledger_size(ledger_cluster.run.ledger) - 1;
    struct arena *arena = ledger_cluster.run.fixture.arena;
    struct ledger_leaf leaf;
    struct bytes json;

    ck_assert_int_eq(ledger_read_leaf(ledger_cluster.run.store, index, arena, &leaf, NULL), 0);
    ck_assert_int_eq(record_json_encode(leaf.record, false, rule_name, arena, &json, NULL), 0);
    ck_assert_uint_lt(json.size, sizeof text);
    memcpy(text, json.data, json.size + 1);
    return text;
}

/* ---- every command ------------------------------------------------------------------- */

/* A short life of everything: each line is allowed, and the next ones build on it. */
static const struct {
    const char *who, *line;
} story[] = {
    {"admin", "organisation register --organisation=acme --country=no"},
    {"admin", "organisation register --organisation=acme/unit/credit"},
    {"admin", "organisation register --organisation=acme/site/oslo"},
    {"admin", "principal register --principal=p1 --kind=human"},
    {"admin", "principal update --principal=p1 --unit=acme/unit/credit --site=acme/site/oslo"},
    {"admin", "key enrol --principal=p1 --public-key=stranger.pub"},
    {"admin", "role grant --principal=p1 --role=deployer --scope=endpoint --expires=30d"},
    {"admin", "environment register --environment=production --kind=production"},
    {"everyone", "endpoint register --endpoint=e --environment=production --kind=online"},
    {"author", "base register --base=b bytes"},
    {"author", "dataset register --dataset=d --licence=cc0-1.0 bytes"},
    {"author", "code register --code=c --revision=1 bytes"},
    {"author", "model create --model=m --owner=author --risk-tier=high"},
    {"author", "model update --model=m --risk-tier=low"},
    {"author", "run start --run=m/r --base=b --trained-on=d --code=c --method=lora "
               "--hyper-parameters=report --seed=42"},
    {"author", "run complete --run=m/r --output-root=bytes --flop=1.2e18 --energy=5 "
               "--duration=3h20m --metrics=loss=0.31"},
    {"author", "run start --run=m/r2 --base=b --method=lora --hyper-parameters=report"},
    {"author", "run fail --run=m/r2 --cause=diverged --flop=3"},
    {"evaluator", "incident open --incident=i --severity=low --kind=quality --about=model/m "
                  "--occurred=-2h --report=report"},
    {"evaluator", "incident update --incident=i --severity=high --status=contained"},
    {"approver", "incident close --incident=i --resolution=fixed --report=report"},
    {"everyone", "observe --endpoint=e --method=files --root=bytes"},
    {"everyone", "monitor --endpoint=e --kind=drift --outcome=within --from=-1d --root=bytes "
                 "--report=report --metrics=psi=0.04"},
    {"everyone", "anchor --endpoint=e --kind=inference --root=bytes --from=-2d --to=-1d "
                 "--entries-count=2"},
    {"everyone", "anchor --endpoint=e --kind=inference --root=report --from=-1d "
                 "--entries-count=1"},
    {"author", "annotate --subject=model/m --kind=minutes --file=report"},
    {"author", "change request --request=1 --model=m --kind=new-data --rationale=report"},
    {"admin", "principal suspend --principal=p1 --cause=investigation"},
    {"admin", "principal reinstate --principal=p1"},
    {"admin", "role revoke --principal=p1 --role=deployer --scope=endpoint"},
    {"admin", "key revoke --principal=p1 --public-key=stranger.pub"},
    {"author", "model archive --model=m --cause=unused"},
    {"admin", "policy publish --policy=small --file=small.yaml --with=everyone"},
    {"admin", "policy publish --policy=small --file=later.yaml --delay=1d"},
};

START_TEST(whole_story)
{
    cli_run_verbose();
    for (size_t i = 0; i < COUNT(story); i++) {
        cli_as(story[i].who, 0, story[i].line);
        ck_assert_msg(printed("allowed\nreceipt in ") && printed(".\nevent      "), "%s",
                      cli_run_out);
    }
    ck_assert_uint_eq(ledger_cluster.appends, COUNT(story));
}
END_TEST

/* ---- what is recorded ---------------------------------------------------------------- */

/* What options and a look into the ledger make of an event. */
static const struct {
    const char *who, *line, *part;
} parts[] = {
    {"admin", "organisation register --organisation=organisation/acme",
     "\"organisation_registered\":{\"kind\":\"ORGANISATION_KIND_ORGANISATION\"}"},
    {"author", "base register --base=b --name=Acme/B bytes",
     "\"base_model_registered\":{\"name\":\"Acme/B\"}"},
    {"author", "base register --base=b bytes", "\"size\":10,\"file_count\":1"},
    {"author",
     "dataset register --dataset=d "
     "1f825aa2f0020ef7cf91dfa30da4668d791c5d4824fc8e41354b89ec05795ab3",
     "\"manifest_root\":\"1f825aa2f0020ef7cf91dfa30da4668d791c5d4824fc8e41354b89ec05795ab3\"}"
     "]"},
    {"author", "model create --model=m --owner=principal/author --risk-tier=low",
     "\"model_created\":{\"name\":\"m\",\"owner\":\"principal/author\",\"risk_tier\":"
     "\"RISK_TIER_LOW\"}"},
    {"evaluator",
     "incident open --incident=i --severity=low --kind=quality --occurred=2023-11-01 "
     "--report=report",
     "\"occurred_ms\":1698796800000,\"report_digest\":"
     "\"90bd35df60f1e27d2236245a4a49f73e1dfb01936f2c2159c70a2bde93eb2977\""},
};

START_TEST(recorded_part)
{
    cli_as(parts[_i].who, 0, parts[_i].line);
    ck_assert_msg(strstr(recorded(), parts[_i].part) != NULL, "%s: %s", parts[_i].line,
                  recorded());
}
END_TEST

/* A version to judge: model/m/version/1 with fixture_hash(1). */
START_TEST(evaluation)
{
    ledger_run_version(&ledger_cluster.run, NULL, NULL);
    cli_as("author", 0, "dataset register --dataset=d bytes");
    cli_as(
        "evaluator", 0,
        "evaluate --version=m/1 --category=fairness --suite=bias --tests=bytes --result=passed "
        "--metrics=parity=0.97,drift=-12,n=1000 --tested-on=d");
    ck_assert_msg(strstr(recorded(), "\"subject\":\"model/m/version/1\"") != NULL &&
                      strstr(recorded(), "{\"name\":\"parity\",\"value\":{\"value\":97,"
                                         "\"exponent\":-2}}") != NULL &&
                      strstr(recorded(), "{\"value\":-12}") != NULL &&
                      strstr(recorded(), "\"REL_TESTED_ON\"") != NULL,
                  "%s", recorded());
    cli_as("evaluator", 0, "evaluate retract --version=m/1 --cause=mistake");
    ck_assert_msg(strstr(recorded(), "\"REL_CORRECTS\"") != NULL, "%s", recorded());
    cli_as("evaluator", TALLY_E_NOT_FOUND, "evaluate retract --version=m/1 --cause=mistake");
    cli_as("evaluator", 0,
           "assess --version=model/m/version/1 --tier=low --substantial-modification=no "
           "--report=report");
    cli_as("evaluator", TALLY_E_NOT_FOUND,
           "assess --version=m/2 --tier=low --substantial-modification=no --report=report");
    cli_must_say("model/m/version/2 is not registered");
}
END_TEST

/* principal.updated says all of its facts anew; people name the one that changes. */
START_TEST(facts_stay)
{
    cli_as("admin", 0, "organisation register --organisation=acme");
    cli_as("admin", 0, "organisation register --organisation=acme/site/oslo");
    cli_as("admin", 0, "principal update --principal=author --unit=acme --site=acme/site/oslo");
    cli_as("admin", 0, "principal update --principal=author --site=none");
    ck_assert_msg(strstr(recorded(), "\"principal_updated\":{\"unit\":\"organisation/acme\"}"),
                  "%s", recorded());
    cli_as("admin", 0, "principal update --principal=author --responsible=admin");
    ck_assert_msg(strstr(recorded(), "{\"unit\":\"organisation/acme\",\"responsible\":"
                                     "\"principal/admin\"}"),
                  "%s", recorded());
}
END_TEST

/* Who misses a key knows the day, and not the number of a record. */
START_TEST(compromised_since)
{
    char time[OUT_TIME_SIZE], text[256];

    cli_as("admin", 0, "organisation register --organisation=acme");
    const uint64_t index = ledger_size(ledger_cluster.run.ledger);
    ledger_cluster.run.chain.time_ms += 1000;
    cli_as("admin", 0, "organisation register --organisation=acme/site/oslo");
    out_time_ms(ledger_time_ms(ledger_cluster.run.ledger), time);
    cli_as("admin", 0, "organisation register --organisation=acme/site/rome");
    snprintf(text, sizeof text,
             "key revoke --principal=author --public-key=author.pub --compromised-since=%s",
             time);
    cli_as("admin", 0, text);
    snprintf(text, sizeof text, "\"compromised_since\":{\"index\":%llu}",
             (unsigned long long)index);
    ck_assert_msg(strstr(recorded(), text) != NULL, "no %s in %s", text, recorded());
    cli_as("admin", TALLY_E_NOT_FOUND,
           "key revoke --principal=approver --public-key=approver.pub "
           "--compromised-since=2999-01-01");
    cli_must_say("the ledger has no record at or after 2999-01-01");
}
END_TEST

/* The directory says which log it is. */
START_TEST(exported)
{
    ck_assert_int_eq(mkdir("log", 0755), 0);
    cli_run_write_text("log/checkpoint", "acme.example/log\n1\n"
                                         "BBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBE=\n\n"
                                         "\xE2\x80\x94 n1 AAAAAAA=\n");
    cli_as("admin", 0, "export record --ledger=test-ledger --log=log --purpose=archive");
    ck_assert_msg(strstr(recorded(), "\"audit_exported\":{\"to_size\":1,\"root\":"
                                     "\"041041041041041041041041041041041041041041041041041041"
                                     "0410410411\"") != NULL,
                  "%s", recorded());
    cli_as("admin", TALLY_E_NOT_FOUND,
           "export record --ledger=test-ledger --log=bytes --purpose=archive");

    /* A retry resumes its event although the export has grown. */
    const char *line = "export record --ledger=test-ledger --log=log --purpose=archive "
                       "--key=admin --cluster=u --out=grown";

    ledger_cluster.lose_answer = true;
    ck_assert_int_eq(cli_run("%s", line), TALLY_E_TIMEOUT);
    cli_run_write_text("log/checkpoint", "acme.example/log\n2\n"
                                         "BBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBE=\n\n"
                                         "\xE2\x80\x94 n1 AAAAAAA=\n");
    ck_assert_msg(cli_run("%s", line) == 0, "%s", cli_run_err);
}
END_TEST

/* ---- what is refused ----------------------------------------------------------------- */

static const struct {
    const char *line, *reason;
    int want;
} wrong[] = {
    {"model create --model=m --owner=author --risk-tier=huge",
     "--risk-tier=huge: the value must be one of low, medium, high", TALLY_E_INVALID},
    {"model create --model=m --owner=author --risk-tier=low,high", "--risk-tier=low,high",
     TALLY_E_INVALID},
    {"model create --model=m/version/1 --owner=author --risk-tier=low",
     "--model=m/version/1: the value must be model/<name>", TALLY_E_INVALID},
    {"model create --model=M --owner=author --risk-tier=low",
     "--model=M: the value must be model/<name>", TALLY_E_INVALID},
    {"model create --model=m --owner=base/b --risk-tier=low",
     "--owner=base/b: the value must be principal/<id>", TALLY_E_INVALID},
    {"model create --owner=author --risk-tier=low", "--model=NAME is missing", 64},
    {"model create --model=m --risk-tier=low", "--owner=NAME is missing", 64},
    {"base register --base=b nothing", "nothing", TALLY_E_NOT_FOUND},
    {"base register --base=b", "DIR|ROOT is missing", 64},
    {"incident close --incident=i --resolution=fixed --report=no", "no: No such file",
     TALLY_E_NOT_FOUND},
    {"incident open --incident=i --severity=low --kind=quality --occurred=soon",
     "--occurred=soon: the value must be a time, such as 2026-03-01T12:00Z or",
     TALLY_E_INVALID},
    {"key enrol --principal=p --public-key=report", "report", TALLY_E_MALFORMED},
    {"principal reinstate --principal=p", "principal/p has no open suspension",
     TALLY_E_NOT_FOUND},
    {"principal reinstate --principal=p --suspension=last", "the hash of an event",
     TALLY_E_INVALID},
    {"evaluate --version=m/1 --category=quality --suite=s --tests=report --result=passed "
     "--metrics=x",
     "such as accuracy=0.93", TALLY_E_INVALID},
    {"evaluate --version=m/1 --category=quality --suite=s --tests=report --result=passed "
     "--metrics=x=1.",
     "such as accuracy=0.93", TALLY_E_INVALID},
    {"model archive --model=m --cause=unused --with=missing", "--with=missing names no file",
     TALLY_E_NOT_FOUND},
};

START_TEST(refused)
{
    cli_as("author", wrong[_i].want, wrong[_i].line);
    cli_must_say(wrong[_i].reason);
    ck_assert_uint_eq(ledger_cluster.appends, 0);
}
END_TEST

/* A denial says what can be done. */
START_TEST(denied)
{
    cli_as("author", TALLY_E_DENIED, "organisation register --organisation=acme");
    ck_assert_msg(printed("denied (role_missing: ") && !printed("next"), "%s", cli_run_out);
    cli_must_say("next: ask an admin for 'tally role grant'");
    cli_as("author", TALLY_E_DENIED, "organisation register --organisation=acme --json");
    ck_assert_msg(printed("\"remedy\": \"run 'tally events' to") &&
                      printed("\"event\": \"organisation.registered\""),
                  "%s", cli_run_out);
}
END_TEST

/* A draft is what 'tally append' takes. */
START_TEST(draft)
{
    cli_as("admin", 0, "organisation register --organisation=acme --draft");
    ck_assert_uint_eq(ledger_cluster.appends, 0);
    cli_run_write_text("event.json", cli_run_out);
    cli_as("admin", 0, "append --ack=committed event.json");
    ck_assert(strstr(recorded(), "\"organisation_registered\"") != NULL);
    ck_assert(!cli_run_exists("organisation-acme.organisation.registered.tlog-proof.pending"));
}
END_TEST

/* ---- again --------------------------------------------------------------------------- */

#define UPDATE "principal update --principal=author --responsible=admin"

/* The answer is lost, and the facts that the command looked up are others meanwhile: the same
 * command still ends with the one record. */
START_TEST(once)
{
    cli_as("admin", 0, "organisation register --organisation=acme");
    ledger_cluster.lose_answer = true;
    cli_as("admin", TALLY_E_TIMEOUT, UPDATE);
    const uint64_t size = ledger_size(ledger_cluster.run.ledger);

    cli_as("admin", 0, "principal update --principal=author --unit=acme --out=other");
    cli_as("admin", 0, UPDATE);
    ck_assert(printed("already recorded earlier"));
    ck_assert_uint_eq(ledger_size(ledger_cluster.run.ledger), size + 1);
    /* And then it is a new one, with a receipt of its own. */
    cli_as("admin", 0, UPDATE);
    ck_assert_uint_eq(ledger_size(ledger_cluster.run.ledger), size + 2);
    ck_assert(cli_run_exists("principal-author.principal.updated.tlog-proof"));
    ck_assert(cli_run_exists("principal-author.principal.updated.2.tlog-proof"));
}
END_TEST

START_TEST(another_one_is_refused)
{
    ledger_cluster.refuse = TALLY_E_TIMEOUT;
    cli_as("admin", TALLY_E_TIMEOUT, UPDATE);
    cli_as("admin", TALLY_E_CONFLICT,
           "principal update --principal=author --responsible=author");
    cli_must_say("contains a different event");
}
END_TEST

/* A script that publishes the policy at every start leaves no record each time, and no approval
 * goes stale. One that waits for its day is not in force. */
START_TEST(policy_in_force)
{
    cli_as("admin", 0, "policy publish --policy=small --file=small.yaml --with=everyone");
    cli_as("admin", 0, "policy publish --policy=small --file=small.yaml --out=again");
    cli_must_print(
        "unchanged  this policy is already in force as version 1; nothing was recorded");
    cli_as("admin", 0, "policy publish --policy=small --file=small.yaml --json");
    cli_must_print("\"sent\": false");
    ck_assert(!cli_run_exists("again") && !cli_run_exists("again.pending"));
    ck_assert_uint_eq(ledger_cluster.appends, 1);
    cli_as("admin", 0, "policy publish --policy=small --file=later.yaml --delay=1d");
    cli_as("admin", TALLY_E_DENIED, "policy publish --policy=small --file=small.yaml");
    cli_must_say("policy_pending");
}
END_TEST

/* ---- what stays off the ledger ------------------------------------------------------- */

START_TEST(commitments)
{
    struct tally_hash hash;
    uint8_t message[20 + 32 + 8];
    char hex[65];

    cli_as("evaluator", 0,
           "incident open --incident=i --severity=low --kind=harm --commit=report");
    ck_assert(cli_run_exists("report.salt"));
    memcpy(message, "tally/commitment/v1", 20);
    ck_assert(
        bytes_unhex((const char *)cli_run_read("report.salt").data, 64, message + 20, 32));
    memcpy(message + 52, "a report", 8);
    hash_sha256(message, sizeof message, &hash);
    bytes_hex(hash.bytes, sizeof hash.bytes, hex);
    ck_assert_msg(strstr(recorded(), hex) != NULL, "%s", recorded());
    /* The same text again is the same commitment. */
    cli_as("evaluator", 0,
           "incident update --incident=i --severity=low --status=reported "
           "--commit=report");
    ck_assert_msg(strstr(recorded(), hex) != NULL, "%s", recorded());
    cli_as("evaluator", TALLY_E_NOT_FOUND,
           "incident update --incident=i --severity=low --status=reported --commit=nothing");
    cli_run_write_text("bytes/data.salt", "pepper");
    cli_as("evaluator", TALLY_E_MALFORMED,
           "incident update --incident=i --severity=low --status=reported --commit=bytes/data");
}
END_TEST

/* ---- several signers ----------------------------------------------------------------- */

#define OPEN "incident open --incident=i --severity=low --kind=outage --out=r"

START_TEST(signs_at_once)
{
    cli_as("author", 0, OPEN " --with=approver,evaluator:review");
    ck_assert_msg(strstr(recorded(), "\"meaning\":\"MEANING_APPROVE\"") != NULL &&
                      strstr(recorded(), "\"meaning\":\"MEANING_REVIEW\"") != NULL,
                  "%s", recorded());
}
END_TEST

START_TEST(signs_elsewhere)
{
    cli_as("author", TALLY_E_SIGNERS, OPEN " --with=approver.pub --json");
    ck_assert_msg(printed("\"sent\": false") && printed("\"pending\": \"r.pending\"") &&
                      printed("\"meaning\": \"approve\""),
                  "%s", cli_run_out);
    ck_assert_int_eq(cli_run("sign --key=approver r.pending"), 0);
    cli_as("author", 0, OPEN " --with=approver.pub");
    ck_assert_uint_eq(ledger_cluster.appends, 1);
}
END_TEST

/* ---- help ---------------------------------------------------------------------------- */

/* Every example is a command line that the parser takes; the cluster and the key come from the
 * environment. */
START_TEST(examples)
{
    const struct cli_command *command = NULL;

    ck_assert_int_eq(setenv("TALLY_CLUSTER", "u", 1), 0);
    ck_assert_int_eq(setenv("TALLY_KEY", "alice", 1), 0);
    cli_run_write_text("policy.yaml", "{name: p, roles: [], rules: []}"); /* gives the name */
    for (size_t n = 0; (command = workflow_command(n)) != NULL; n++) {
        char line[1024];
        bool quoted = false;

        (void)snprintf(line, sizeof line, "%s", command->examples + strlen("tally "));
        for (char *at = line; *at != '\0'; at++) { /* cli_run() splits at every space */
            quoted ^= *at == '\'';
            if (quoted && *at == ' ') *at = '_';
        }
        const int status = cli_run("%s", line);

        ck_assert_msg(status == TALLY_E_NOT_FOUND && strstr(cli_run_err, "alice") != NULL,
                      "%s: %d %s", command->examples, status, cli_run_err);
    }
    ck_assert_int_eq(unsetenv("TALLY_KEY"), 0);
    ck_assert_int_eq(unsetenv("TALLY_CLUSTER"), 0);
}
END_TEST

static Suite *make_suite(void)
{
    Suite *suite = suite_create("cli workflow");
    TCase *all = tcase_create("all");

    tcase_add_checked_fixture(all, setup, cli_people_close);
    tcase_add_test(all, whole_story);
    tcase_add_loop_test(all, recorded_part, 0, (int)COUNT(parts));
    tcase_add_test(all, evaluation);
    tcase_add_test(all, facts_stay);
    tcase_add_test(all, compromised_since);
    tcase_add_test(all, exported);
    tcase_add_loop_test(all, refused, 0, (int)COUNT(wrong));
    tcase_add_test(all, denied);
    tcase_add_test(all, draft);
    tcase_add_test(all, once);
    tcase_add_test(all, another_one_is_refused);
    tcase_add_test(all, policy_in_force);
    tcase_add_test(all, commitments);
    tcase_add_test(all, signs_at_once);
    tcase_add_test(all, signs_elsewhere);
    tcase_add_test(all, examples);
    suite_add_tcase(suite, all);
    return suite;
}

int main(void)
{
    return check_main(make_suite());
}
