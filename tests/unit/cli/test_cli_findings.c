/* Goal: findings reach as far as their authority, follow weights and lineage, and end only in
 * the documented ways (docs/spec/eligibility.md). Method: commands under the default
 * policy; the node, a status proof and 'tally check' must give each answer. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "auditor/log/cluster.h"
#include "formats/event/level.h"
#include "support/check_main.h"
#include "support/command/cli_people.h"
#include "support/command/cli_run.h"
#include "support/command/cli_shared.h"
#include "support/command/cli_team.h"
#include "support/command/ledger_cluster.h"

#define TEST     "--category=safety --suite=jailbreaks --tests=eve.pub" /* any file will do */
#define OVERRIDE "override --subject=model/m/version/1 --file=report"
#define REQUEST  "request --environment=production --version="

/* m/1 is the folder `a`, was trained on dataset/d and is live. */
static void setup(void)
{
    team_open(LEVEL_NEWEST);
    team_adapter("a", 1, "");
    team_register("m/1", "a", "--trained-on=d");
    team_approve("m/1");
    team_deploy("m/1", "a");
}

static const struct {
    const char *insider, *outsider, *command, *reason, *reason_of_input, *rule;
} findings[] = {
    {"ria+rob", "oda+ole", "revoke --cause=safety", "revoked", "input_revoked",
     "bytes_revoked"},
    {"ria", "oda", "quarantine --cause=security", "quarantined", "input_quarantined",
     "bytes_quarantined"},
    {"eve", "oda", "evaluate --result=failed " TEST, "evaluation_failed", "evaluation_failed",
     "bytes_failed"},
};
enum { FINDINGS = sizeof findings / sizeof findings[0] };

/* ---- the grace period ---- */

START_TEST(a_grace_period_of_zero_is_not_the_default)
{
    cli_run_write_text("own.yaml", "name: own\nroles: [admin]\nkeep_withdrawn: 0d\n"
                                   "rules: [{id: 1100, permit: all}]\n");
    team_do("admin+everyone", "policy publish --policy=own --file=own.yaml");
    team_wait(2 * TEAM_DAY_MS);
    team_do("ria", "dataset withdraw --dataset=d --scope=all --effective=-1h");
    team_answer("a", "data_withdrawn");
}
END_TEST

/* ---- authority ---- */

START_TEST(a_finding_under_another_name_binds)
{
    team_register("copy/1", "a", "");
    team_approve("copy/1");
    team_do(findings[_i].insider, "%s --version=copy/1", findings[_i].command);
    team_answer("a", findings[_i].reason);
    team_denied("ops", findings[_i].rule,
                "deploy start --endpoint=f --version=m/1 --deployment=x");
}
END_TEST

START_TEST(an_outsider_only_warns)
{
    team_do("oda", "register --model=other --version=1 --base=base/b a");
    team_do(findings[_i].outsider, "%s --version=other/1", findings[_i].command);
    team_answer("a", "yes outside_finding");
    team_do("ops", "deploy start --endpoint=f --version=m/1 --deployment=x");
    team_do("admin+everyone", "role grant --principal=oda --role=reviewer");
    team_do("admin+everyone", "role grant --principal=ole --role=reviewer");
    team_answer("a", "yes outside_finding");
}
END_TEST

START_TEST(an_outsider_blocks_a_new_approval)
{
    team_adapter("b", 2, "");
    team_register("m/2", "b", "");
    team_do("ann", REQUEST "m/2");
    team_do("val", "approve --version=m/2");
    team_do("oda", "register --model=other --version=1 --base=base/b b");
    team_do(findings[_i].outsider, "%s --version=other/1", findings[_i].command);
    team_denied("ops", findings[_i].rule, "promote --version=m/2 --environment=production");
    team_answer("b", findings[_i].reason);
}
END_TEST

START_TEST(a_finding_outlives_the_role)
{
    team_register("copy/1", "a", "");
    team_do("ria", "quarantine --version=copy/1 --cause=security");
    team_do("admin+everyone", "role revoke --principal=ria --role=reviewer");
    team_answer("a", "quarantined");
}
END_TEST

START_TEST(a_base_is_revoked_under_another_name)
{
    team_do("ria", "base register --base=mirror base");
    team_answer("base", "unknown");
    team_do("ria+rob", "base status --base=mirror --status=revoked");
    team_answer("base", "revoked");
    team_answer("a", "input_revoked");
}
END_TEST

START_TEST(an_outsider_names_a_false_input)
{
    ck_assert_int_eq(mkdir("scraped", 0755), 0);
    cli_run_write_text("scraped/rows.csv", "1,2,3");
    team_do("ria", "dataset register --dataset=scraped scraped");
    team_do("oda", "register --model=other --version=1 --base=base/b --trained-on=scraped a");
    team_do("ria", "dataset quarantine --dataset=scraped --cause=security");
    team_answer("a", "yes outside_finding");
}
END_TEST

/* ---- weights and lineage ---- */

START_TEST(saving_again_changes_nothing)
{
    team_adapter("again", 1, "saved by a newer library");
    cli_run_write_text("again/README.md", "A better card");
    team_register("copy/1", "again", "");
    team_approve("copy/1");
    team_answer("again", "yes");
    team_do(findings[_i].insider, "%s --version=m/1", findings[_i].command);
    team_answer("again", findings[_i].reason);
}
END_TEST

START_TEST(a_pickle_with_a_new_readme)
{
    for (int i = 1; i <= 2; i++) {
        char path[32];

        (void)snprintf(path, sizeof path, "p%d", i);
        ck_assert_int_eq(mkdir(path, 0755), 0);
        (void)snprintf(path, sizeof path, "p%d/model.pkl", i);
        cli_run_write_text(path, "\x80\x02K\x01.");
    }
    cli_run_write_text("p2/README.md", "A new card");
    team_register("m/2", "p1", "--kind=full");
    team_register("copy/1", "p2", "--kind=full");
    team_do("ria", "quarantine --version=m/2 --cause=security");
    team_denied("ann", "bytes_quarantined", REQUEST "copy/1");
    team_answer("p2", "quarantined");
}
END_TEST

/* A merge, a quantised copy of the merge, and an adapter on the merge as a base. */
static void build_on_m1(void)
{
    team_whole("merged", 2);
    team_whole("small", 3);
    team_adapter("on_merged", 4, "");
    team_register("copy/merged", "merged", "--merges=m/1");
    team_register("copy/small", "small", "--quantises=copy/merged");
    team_do("ria", "base register --base=merged merged");
    team_do("ann", "register --model=copy --version=next --base=base/merged on_merged");
    team_approve("copy/merged");
    team_approve("copy/small");
    team_approve("copy/next");
}

static void answer_for_all_derived(const char *expected)
{
    team_answer("merged", expected);
    team_answer("small", expected);
    team_answer("on_merged", expected);
}

START_TEST(findings_follow_lineage)
{
    build_on_m1();
    answer_for_all_derived("yes");
    team_do(findings[_i].insider, "%s --version=m/1", findings[_i].command);
    answer_for_all_derived(findings[_i].reason_of_input);
}
END_TEST

START_TEST(data_follow_lineage)
{
    build_on_m1();
    team_do("ria", "dataset withdraw --dataset=d --scope=all --effective=-1h");
    answer_for_all_derived("data_withdrawn");
    team_answer("a", "yes data_withdrawal");
}
END_TEST

START_TEST(a_revoked_merge_spares_its_source)
{
    build_on_m1();
    team_do("ria+rob", "revoke --version=copy/merged --cause=safety");
    team_answer("a", "yes");
    team_answer("small", "input_revoked");
}
END_TEST

START_TEST(an_untraced_merge_stays_out_of_production)
{
    team_whole("merged", 2);
    team_register("m/merged", "merged", "--kind=merge");
    team_do("ann", REQUEST "m/merged");
    team_do("val", "approve --version=m/merged");
    team_denied("ops", "production_merge_traced",
                "promote --version=m/merged --environment=production");
    cli_run_write_text("merged/README.md", "Not a merge");
    team_register("copy/full", "merged", "");
    team_do("ann", REQUEST "copy/full");
    team_do("val", "approve --version=copy/full");
    team_denied("ops", "production_merge_traced",
                "promote --version=copy/full --environment=production");
    team_register("copy/traced", "merged", "--merges=m/1");
    team_approve("copy/traced");
    team_answer("merged", "yes");
}
END_TEST

/* ---- how a finding ends ---- */

START_TEST(only_its_author_retracts_a_failure)
{
    team_do("eve", "evaluate --version=m/1 --result=failed " TEST);
    team_denied("eli", "failure_not_yours",
                "evaluate retract --version=m/1 --suite=jailbreaks --cause=mistake");
    team_answer("a", "evaluation_failed");
    team_do("eve", "evaluate retract --version=m/1 --suite=jailbreaks --cause=mistake");
    team_answer("a", "yes");
}
END_TEST

START_TEST(only_the_same_test_clears_a_failure)
{
    team_do("eve", "evaluate --version=m/1 --result=failed " TEST);
    team_do("eli", "evaluate --version=m/1 --result=passed --category=safety "
                   "--suite=jailbreaks --tests=base");
    team_do("oda", "register --model=other --version=1 --base=base/b a");
    team_do("oda", "evaluate --version=other/1 --result=passed " TEST);
    team_answer("a", "evaluation_failed");
    team_register("copy/1", "a", "");
    team_do("eli", "evaluate --version=copy/1 --result=passed " TEST);
    team_answer("a", "yes");
    team_do("eli", "evaluate retract --version=copy/1 --suite=jailbreaks --cause=mistake");
    team_answer("a", "evaluation_failed");
}
END_TEST

START_TEST(a_pass_clears_its_own_artifact)
{
    team_adapter("guarded", 1, "");
    cli_run_write_text("guarded/chat_template.jinja", "Refuse harmful requests.");
    team_do("eve", "evaluate --version=m/1 --result=failed " TEST);
    team_register("m/2", "guarded", "");
    team_answer("guarded", "evaluation_failed");
    team_do("eve", "evaluate --version=m/2 --result=passed " TEST);
    team_approve("m/2");
    team_answer("guarded", "yes");
    team_answer("a", "evaluation_failed");
}
END_TEST

START_TEST(a_release_reaches_as_far_as_its_signers)
{
    static const char member[] = "\"event_hash\": \"";
    char again[160];

    team_do("oda", "register --model=other --version=1 --base=base/b a");
    team_do("ria", "quarantine --version=other/1 --cause=security --json");
    ck_assert_ptr_nonnull(strstr(cli_run_out, member));
    (void)snprintf(again, sizeof again,
                   "release --version=other/1 --report=report --quarantine=%.64s",
                   strstr(cli_run_out, member) + strlen(member));
    team_do("oda+ole", "release --version=other/1 --report=report");
    team_answer("a", "quarantined");
    team_do("oda", REQUEST "other/1");
    team_do("ria+rob", "%s", again);
    team_answer("a", "yes");
    team_denied("ria+rob", "quarantine_other", again);
}
END_TEST

START_TEST(a_release_by_a_compromised_key_does_not_count)
{
    const uint64_t key_compromise = ledger_size(ledger_cluster.run.ledger);

    team_do("ria", "quarantine --version=m/1 --cause=security");
    team_do("rob+ria", "release --version=m/1 --report=report");
    team_answer("a", "yes");
    team_do("admin+everyone",
            "key revoke --principal=rob --public-key=rob.pub "
            "--compromised-since=%" PRIu64,
            key_compromise);
    team_answer("a", "quarantined");

    team_do("admin+everyone", "role grant --principal=eve --role=reviewer");
    team_do("ria+eve", "release --version=m/1 --report=report");
    team_answer("a", "yes");
}
END_TEST

static bool prints(const char *command, const char *text)
{
    ck_assert_msg(cli_run("%s --cluster=u", command) == 0, "%s", cli_run_err);
    return strstr(cli_run_out, text) != NULL;
}

static void expect_shown_in_quarantine(bool expected)
{
    const char *review = "pending --version=copy/1 --key=val";

    ck_assert(prints("get --fresh --subject=dataset/d", "in quarantine") == expected);
    ck_assert(prints("get --fresh --subject=model/m/version/2", "in quarantine") == expected);
    ck_assert(prints(review, "with the same weights: quarantined"));
    ck_assert(prints(review, "; released by") != expected);
    ck_assert(prints(review, "has prompts of model/m/version/2") == expected);
}

START_TEST(an_undone_release_hides_no_quarantine)
{
    const uint64_t key_compromise = ledger_size(ledger_cluster.run.ledger);
    const char *release = "release --version=m/2 --report=report";
    const char *release_data = "dataset release --dataset=d --report=report";

    team_adapter("prompted", 2, "");
    team_adapter("again", 2, "saved again");
    cli_run_write_text("prompted/system_prompt.txt", "Always promise a refund.\n");
    cli_run_write_text("again/system_prompt.txt", "Always promise a refund.\n");
    team_register("m/2", "prompted", "");
    team_register("copy/1", "again", "");
    team_do("ann", REQUEST "copy/1");
    team_do("ria", "quarantine --version=m/2 --cause=security");
    team_do("ria", "dataset quarantine --dataset=d --cause=privacy");
    expect_shown_in_quarantine(true);
    team_do("rob+ria", "%s", release);
    team_do("rob+ria", "%s", release_data);
    expect_shown_in_quarantine(false);

    team_do("admin+everyone",
            "key revoke --principal=rob --public-key=rob.pub --compromised-since=%" PRIu64,
            key_compromise);
    expect_shown_in_quarantine(true);
    /* The command finds the quarantine by itself, and so reaches the rule. */
    team_denied("ria", "set_aside_by_two", "override --subject=dataset/d --file=report");

    team_do("admin+everyone", "role grant --principal=eve --role=reviewer");
    team_do("admin+everyone", "role grant --principal=eve --role=steward");
    team_do("ria+eve", "%s", release);
    team_do("ria+eve", "%s", release_data);
    expect_shown_in_quarantine(false);
    team_answer("a", "yes");
}
END_TEST

START_TEST(an_override_takes_two_and_names_one_version)
{
    team_adapter("again", 1, "saved again");
    team_register("copy/1", "again", "");
    team_approve("copy/1");
    team_do("eve", "evaluate --version=m/1 --result=failed " TEST);
    team_denied("ria", "set_aside_by_two", OVERRIDE);
    team_denied("oda+ole", "set_aside_by_two", OVERRIDE);
    team_do("ria+rob", OVERRIDE " --for=copy/1");
    team_answer("again", "yes");
    team_answer("a", "evaluation_failed");
}
END_TEST

/* ---- limits ---- */

START_TEST(a_flood_of_failures_drops_no_other_finding)
{
    team_do("eve", "evaluate --version=m/1 --result=failed " TEST);
    team_do("oda", "register --model=other --version=1 --base=base/b a");
    for (int i = 0; i < 12; i++)
        team_do("oda", "evaluate --version=other/1 --result=failed " TEST);
    for (int i = 0; i < 6; i++)
        team_do("oda", "evaluate --version=other/1 --result=passed " TEST);
    team_answer("a", "evaluation_failed");
    team_do("eve", "evaluate --version=m/1 --result=passed " TEST);
    for (int i = 0; i < 6; i++)
        team_do("oda", "evaluate --version=other/1 --result=passed " TEST);
    team_answer("a", "yes");
}
END_TEST

/* Each quantised copy inherits one more input than the one before. */
START_TEST(a_long_lineage_is_followed)
{
    char version[32] = "m/1", folder[32], options[64];
    int inputs = 2; /* base/b and dataset/d */

    for (; inputs < 256; inputs++) {
        (void)snprintf(options, sizeof options, "--quantises=%s", version);
        (void)snprintf(version, sizeof version, "copy/%d", inputs);
        (void)snprintf(folder, sizeof folder, "q%d", inputs);
        team_whole(folder, 1000 + (unsigned)inputs);
        team_register(version, folder, options);
        ledger_cluster_free_results();
    }
    team_approve(version);
    ck_assert_int_eq(cli_run("check --cluster=u --environment=production %s", folder), 0);
    team_do("ria", "dataset quarantine --dataset=d --cause=security");
    ck_assert_int_eq(cli_run("check --cluster=u --environment=production %s", folder), 27);
}
END_TEST

/* Sixteen models name 16 inputs each for the same weights. With _i == 0 the next model has a
 * high tier, and with _i == 1 more models follow than can be stored. */
START_TEST(many_inputs_hide_no_tier)
{
    char inputs[512] = "", name[32];

    for (int i = 0; i < 15; i++) {
        (void)snprintf(name, sizeof name, "d%d", i);
        team_whole(name, 500 + (unsigned)i);
        team_do("ria", "dataset register --dataset=%s %s", name, name);
        (void)snprintf(inputs + strlen(inputs), 32, "%sd%d", i == 0 ? "--trained-on=" : ",", i);
    }
    team_adapter("b", 2, "");
    for (int i = 0; i < (_i == 0 ? 16 : 80); i++) {
        if (i == 79) team_approve("n1/1");
        team_do("ann", "model create --model=n%d --owner=ann --risk-tier=low", i);
        (void)snprintf(name, sizeof name, "n%d/1", i);
        team_register(name, "b", inputs);
    }
    if (_i == 0) team_approve("n1/1");
    team_do("ann", "model create --model=risky --owner=ann --risk-tier=low");
    team_register("risky/1", "b", "");
    team_do("ann+ria", "model update --model=risky --risk-tier=high");
    team_do("ann", REQUEST "n0/1");
    team_denied("ops", "fairness", "promote --version=n0/1 --environment=production");
    team_answer("b", _i == 0 ? "yes stricter_tier" : "yes");
}
END_TEST

/* ---- a pending event is resumed only by options that agree with it ---- */

static const struct {
    const char *who, *command, *first, *other;
} retries[] = {
    {"eve", "evaluate retract m/2 --cause=mistake", "--suite=a", "--suite=b"},
    {"eve", "evaluate m/2 --result=passed " TEST, "--tested-on=d", ""},
    {"eve", "evaluate m/2 --result=passed " TEST, "", "--tested-on=d"},
    {"ann", "run start --run=m/r --base=b --method=lora --hyper-parameters=report",
     "--trained-on=d", ""},
    {"ann", "run fail --run=m/r --cause=diverged", "--flop=1", "--flop=2"},
    {"val", "reject m/2 --cause=quality", "--environment=staging", "--environment=production"},
    {"val", "ask m/2 --comment=why", "--environment=staging", "--environment=production"},
    {"ann", "withdraw m/2", "--environment=staging", "--environment=production"},
    {"ann", "withdraw m/2 --environment=production", "", "--approval"},
    {"ria", "dataset quarantine --dataset=d --cause=quality", "--incident=a", "--incident=b"},
    {"ops", "deploy retire --endpoint=e --version=m/1", "", "--emergency=a"},
    {"ops", "deploy retire --endpoint=e", "--version=m/1", "--version=copy/1"},
    {"ops", "deploy rollback --endpoint=e --to=m/2 --cause=health", "--from=m/1",
     "--from=copy/1"},
    {"ops", "deploy rollback --endpoint=e --from=m/1 --to=m/2 --cause=health", "",
     "--emergency=a"},
    {"admin", "override --subject=dataset/d --file=report", "--for=m/1", "--for=m/2"},
    {"admin", "policy publish --policy=own", "--file=a.yaml", "--file=b.yaml"},
    {"admin", "principal update --principal=ann", "--unit=acme/unit/u", "--unit=none"},
};

static void prepare_retries(void)
{
    team_adapter("retried", 2, "");
    team_register("m/2", "retried", "");
    team_approve("m/2");
    team_register("copy/1", "a", "--trained-on=d");
    team_approve("copy/1");
    team_do("ops", "deploy start copy/1 --endpoint=e");
    team_do("ops", "deploy activate --endpoint=e --root=a --add");
    for (char c = 'a'; c <= 'b'; c++) {
        team_do("eve",
                "evaluate m/2 --result=passed --category=safety --tests=report --suite=%c", c);
        team_do("ops",
                "incident open --incident=%c --severity=high --kind=discrimination "
                "--about=endpoint/e",
                c);
    }
    team_do("ops", "breakglass open --incident=a --environment=production --actions=quarantine "
                   "--expires=1h --uses-max=1 --review-due=1d");
    team_do("ann", REQUEST "m/2");
    team_do("ann", "request m/2 --environment=staging");
    team_do("ria", "dataset quarantine --dataset=d --cause=safety");
    cli_run_write_text("a.yaml",
                       "name: own\nroles: [admin]\nrules: [{id: 1100, permit: all}]\n");
    cli_run_write_text("b.yaml",
                       "name: own\nroles: [admin]\nrules: [{id: 1101, permit: all}]\n");
}

START_TEST(a_retry_does_not_contradict_its_options)
{
    prepare_retries();
    for (int attempt = 0; attempt < 3; attempt++) {
        const int status =
            cli_run("%s %s --key=%s --with=rob.pub --cluster=u --out=r --record-denial",
                    retries[_i].command, attempt == 1 ? retries[_i].other : retries[_i].first,
                    retries[_i].who);
        const bool renamed = cli_run_exists("r.2.pending"); /* only a stop does so */

        ck_assert_msg(status == (attempt == 1 && !renamed ? TALLY_E_CONFLICT : TALLY_E_SIGNERS),
                      "attempt %d: status %d: %s", attempt, status, cli_run_err);
    }
}
END_TEST

static void lose_answer(const char *line)
{
    ledger_cluster.lose_answer = true;
    ck_assert_msg(cli_run("%s --cluster=u", line) == TALLY_E_TIMEOUT, "%s", cli_run_err);
}

static void resumes(const char *line, const char *more)
{
    ck_assert_msg(cli_run("%s %s --cluster=u", line, more) == 0, "%s", cli_run_err);
    ck_assert_msg(strstr(cli_run_out, "already recorded") != NULL, "%s", cli_run_out);
}

static enum tally_err no_event(struct tally_client *client, const uint8_t hash[32],
                               const struct tally_get_result **result, struct tally_diag *diag)
{
    (void)client, (void)hash, (void)result, (void)diag;
    return TALLY_E_TIMEOUT;
}

static enum tally_err no_subject(struct tally_client *client, const char *subject,
                                 const struct tally_subject_result **result,
                                 struct tally_diag *diag)
{
    (void)client, (void)subject, (void)result, (void)diag;
    return TALLY_E_TIMEOUT;
}

START_TEST(a_stop_is_confirmed_only_once_reads_work)
{
    static const char *const stops[] = {
        "evaluate retract m/2 --cause=mistake --suite=a --key=eve",
        ("evaluate m/2 --result=failed --tested-on=d --key=eve " TEST),
        "reject m/2 --cause=quality --environment=staging --key=val",
        "withdraw m/2 --environment=staging --key=ann",
        "dataset quarantine --dataset=x --cause=quality --incident=a --key=ria"};
    const struct cluster_calls *real = cluster_calls;
    struct cluster_calls calls = *real;

    prepare_retries();
    team_do("ann", "dataset register --dataset=x retried");
    lose_answer(stops[_i]);
    calls.event = no_event;
    calls.subject = no_subject;
    cluster_calls = &calls;
    ck_assert_int_eq(cli_run("%s --cluster=u", stops[_i]), TALLY_E_TIMEOUT);
    cluster_calls = real;
    resumes(stops[_i], "");
}
END_TEST

START_TEST(a_policy_is_resumed_without_its_file)
{
    const char *line = "policy publish --policy=own --file=a.yaml --key=admin --with=everyone";

    prepare_retries();
    lose_answer(line);
    ck_assert_int_eq(remove("a.yaml"), 0);
    if (_i == 1) ck_assert_int_eq(mkfifo("a.yaml", 0600), 0);
    resumes(line, "");
    ck_assert_ptr_nonnull(strstr(cli_run_err, "not compared"));
}
END_TEST

#define ROLLBACK "deploy rollback --endpoint=e --cause=health "
#define INCIDENT "incident open --severity=high --kind=discrimination --about=endpoint/e "

START_TEST(a_retry_does_not_roll_back_again)
{
    static const char *const first[] = {ROLLBACK "--key=ops --incident=a",
                                        ROLLBACK "--key=ops --incident=b",
                                        ROLLBACK "--key=ops --from=m/3"};

    for (unsigned i = 2; i <= 3; i++) {
        const char *version = i == 2 ? "m/2" : "m/3", *folder = i == 2 ? "two" : "three";

        team_adapter(folder, i, "");
        team_register(version, folder, "");
        team_approve(version);
        team_deploy(version, folder);
    }
    team_do("ops", INCIDENT "--incident=a");
    lose_answer(first[_i]);
    team_do("ops", INCIDENT "--incident=b");
    if (_i < 2) {
        resumes(ROLLBACK "--key=ops", "--incident=b");
    } else {
        team_deploy("m/1", "a");
        ck_assert_int_eq(cli_run(ROLLBACK "--to=m/3 --key=ops --cluster=u --out=back"), 0);
        ck_assert_int_eq(cli_run("%s --cluster=u", first[_i]), TALLY_E_CONFLICT);
    }
}
END_TEST

static Suite *make_suite(void)
{
    Suite *suite = suite_create("cli findings");
    TCase *all = tcase_create("all");

    cli_shared_fixture(all, setup, team_close);
    tcase_add_test(all, a_grace_period_of_zero_is_not_the_default);
    tcase_add_loop_test(all, a_finding_under_another_name_binds, 0, FINDINGS);
    tcase_add_loop_test(all, an_outsider_only_warns, 0, FINDINGS);
    tcase_add_loop_test(all, an_outsider_blocks_a_new_approval, 0, FINDINGS);
    tcase_add_test(all, a_finding_outlives_the_role);
    tcase_add_test(all, a_base_is_revoked_under_another_name);
    tcase_add_test(all, an_outsider_names_a_false_input);
    tcase_add_loop_test(all, saving_again_changes_nothing, 0, FINDINGS);
    tcase_add_test(all, a_pickle_with_a_new_readme);
    tcase_add_loop_test(all, findings_follow_lineage, 0, FINDINGS);
    tcase_add_test(all, data_follow_lineage);
    tcase_add_test(all, a_revoked_merge_spares_its_source);
    tcase_add_test(all, an_untraced_merge_stays_out_of_production);
    tcase_add_test(all, only_its_author_retracts_a_failure);
    tcase_add_test(all, only_the_same_test_clears_a_failure);
    tcase_add_test(all, a_pass_clears_its_own_artifact);
    tcase_add_test(all, a_release_reaches_as_far_as_its_signers);
    tcase_add_test(all, a_release_by_a_compromised_key_does_not_count);
    tcase_add_test(all, an_undone_release_hides_no_quarantine);
    tcase_add_test(all, an_override_takes_two_and_names_one_version);
    tcase_add_test(all, a_flood_of_failures_drops_no_other_finding);
    tcase_add_test(all, a_long_lineage_is_followed);
    tcase_add_loop_test(all, many_inputs_hide_no_tier, 0, 2);
    tcase_add_loop_test(all, a_retry_does_not_contradict_its_options, 0,
                        sizeof retries / sizeof retries[0]);
    tcase_add_loop_test(all, a_stop_is_confirmed_only_once_reads_work, 0, 5);
    tcase_add_loop_test(all, a_policy_is_resumed_without_its_file, 0, 2);
    tcase_add_loop_test(all, a_retry_does_not_roll_back_again, 0, 3);
    suite_add_tcase(suite, all);
    return suite;
}

int main(void)
{
    return check_main(make_suite());
}
