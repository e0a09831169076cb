/* Goal: a command that misses its purpose, names something that is not registered, or changes
 * an approval or a request says so at every feature level, and other commands stay silent.
 * Method: commands against a real ledger in memory under the default policy. */
#include <check.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "auditor/log/cluster.h"
#include "formats/event/feature.h"
#include "formats/event/level.h"
#include "support/check_main.h"
#include "support/command/cli_people.h"
#include "support/command/cli_run.h"
#include "support/command/cli_team.h"
#include "support/command/ledger_cluster.h"

#define REQUEST "request --version=m/1 --environment=production"
#define SAFETY  "evaluate --version=m/1 --category=safety --suite=attacks"
#define ADMINS  "admin+everyone"

/* The command must succeed, and have the remark on standard error and in its JSON. */
static void remarked(const char *who, const char *line, const char *remark)
{
    team_do(who, "%s --json", line);
    cli_must_say(remark);
    cli_must_print("\"notes\"");
    cli_must_print(remark);
}

/* The same for a dry run, which has the remark only in its JSON. */
static void foreseen(const char *who, const char *line, const char *remark)
{
    team_do(who, "%s --dry-run --json", line);
    cli_must_print(remark);
}

static void silent(const char *who, const char *line)
{
    team_do(who, "%s --json", line);
    ck_assert_msg(strstr(cli_run_out, "\"notes\"") == NULL, "%s: %s", line, cli_run_out);
}

static void open_with_version(int level)
{
    team_open((uint32_t)level);
    team_adapter("a", 1, "");
    team_register("m/1", "a", "--trained-on=d");
}

static void add_approved(const char *version, const char *folder, unsigned weights)
{
    team_adapter(folder, weights, "");
    team_register(version, folder, "");
    team_approve(version);
}

static void publish(const char *rules)
{
    char text[1024] = "name: own\nroles: [admin, approver, auditor, evaluator]\n"
                      "environments: [production]\nrules:\n  - {id: 1200, permit: anybody}\n";

    strncat(text, rules, sizeof text - strlen(text) - 1);
    cli_run_write_text("own.yaml", text);
    team_do(ADMINS, "policy publish --policy=own --file=own.yaml");
}

START_TEST(the_main_path_is_silent)
{
    open_with_version(_i);
    silent("eve", SAFETY " --tests=report --result=passed");
    silent("ann", REQUEST);
    silent("val", "approve --version=m/1");
    silent("ops", "promote --version=m/1 --environment=production");
    team_deploy("m/1", "a");
    add_approved("m/2", "b", 2);
    silent("ops", "deploy start --endpoint=e --version=m/2");
    silent("ops", "deploy activate --endpoint=e --root=b");
    silent("ops", "deploy rollback --endpoint=e --cause=health");
    silent("ria", "quarantine --version=m/1 --cause=safety");
    silent("ria+rob", "release --version=m/1 --report=report");
    team_close();
}
END_TEST

START_TEST(a_rollback_prefers_a_version_that_may_run)
{
    open_with_version(_i);
    add_approved("m/0", "z", 9);
    team_deploy("m/0", "z");
    team_approve("m/1");
    team_deploy("m/1", "a");
    add_approved("m/2", "b", 2);
    team_deploy("m/2", "b");
    team_do("eve", SAFETY " --tests=report --result=failed");
    team_do("ops", "deploy rollback --endpoint=e --cause=health");
    cli_must_say("so the target is an earlier one, model/m/version/0");
    remarked("ops", "deploy rollback --endpoint=e --cause=health --to=m/1",
             "model/m/version/1 may not run in production");
    team_close();
}
END_TEST

START_TEST(an_activation_drops_other_models)
{
    open_with_version(_i);
    team_approve("m/1");
    team_deploy("m/1", "a");
    add_approved("copy/1", "b", 2);
    team_do("ops", "deploy start --endpoint=e --version=copy/1");
    remarked("ops", "deploy activate --endpoint=e --root=b",
             "ends the deployment of model/m/version/1");
    team_close();
}
END_TEST

START_TEST(the_artifact_still_runs)
{
    open_with_version(_i);
    team_approve("m/1");
    team_register("copy/1", "a", "--trained-on=d");
    team_approve("copy/1");
    remarked("val", "withdraw --version=m/1 --environment=production --approval",
             "still may run in production, because model/copy/version/1 is approved");
    team_do("ann", "request --version=copy/1 --environment=production");
    remarked("val", "reject --version=copy/1 --cause=quality", "still may run in production");
    team_do("val", "withdraw --version=copy/1 --environment=production --approval");
    ck_assert_ptr_null(strstr(cli_run_err, "still may run"));
    team_close();
}
END_TEST

START_TEST(the_answer_is_still_no)
{
    open_with_version(_i);
    team_approve("m/1");
    team_deploy("m/1", "a");
    team_do("eve", SAFETY " --tests=report --result=failed");
    team_do("ria", "quarantine --version=m/1 --cause=safety");
    remarked("ria+rob", "release --version=m/1 --report=report",
             "still may not run in production");
    team_do("ria", "dataset quarantine --dataset=d --cause=privacy");
    remarked("ria+rob", "dataset release --dataset=d --report=report",
             "model/m/version/1 still may not run");
    remarked("eve", SAFETY " --tests=bytes --result=passed",
             "only if its category, suite and tests are the same");
    silent("eve", SAFETY " --tests=report --result=passed");
    team_answer("a", "yes");
    team_close();
}
END_TEST

START_TEST(a_request_cannot_lead_to_a_promotion)
{
    open_with_version(_i);
    team_do("ann", REQUEST);
    team_do("val", "reject --version=m/1 --cause=safety");
    remarked("ann", REQUEST, "principal/val rejected model/m/version/1");
    remarked("val", "approve --version=m/1", "an earlier request was rejected");
    publish(
        "  - {id: 1300, require: many, events: [stage.transitioned], clauses: [{approvals: "
        "{role: [approver], count: 9}}]}\n"
        "  - {id: 1301, require: wait, events: [stage.transitioned], clauses: [{delay: 2d}]}\n"
        "  - {id: 1302, require: safe, events: [stage.transitioned], clauses: [{evidence: "
        "{kind: safety, suite: attacks, max_age: 1d}}]}\n");
    cli_must_say("ends the open request of model/m/version/1 for production, with its 1 vote "
                 "by principal/val");
    remarked("eve", SAFETY "z --tests=report --result=passed", "did you mean attacks?");
    team_do("eve", SAFETY " --tests=report --result=passed");
    team_wait(2 * TEAM_DAY_MS);
    remarked("ann", REQUEST " --expires=3d", "too few people could give these approvals");
    cli_must_say("the request expires before that");
    cli_must_say("the rule safe requires");
    team_close();
}
END_TEST

START_TEST(a_finding_blocks_the_request)
{
    open_with_version(_i);
    team_do("ann", REQUEST);
    publish("");
    team_do("ann", REQUEST);
    team_do("eve", SAFETY " --tests=report --result=failed");
    remarked("val", "approve --version=m/1", "cannot lead to a promotion at present");
    team_close();
}
END_TEST

START_TEST(the_yes_of_an_undeployed_version_ends)
{
    open_with_version(_i);
    team_approve("m/1");
    team_do("ria", "quarantine --version=m/1 --cause=safety --dry-run");
    cli_must_say("is approved for production, and after this event it may not run there");
    cli_must_print("Stops m/1 in production. No gate reports it, but it may be running.");
    remarked("eve", SAFETY " --tests=report --result=failed",
             "after this event it may not run");
    silent("eve", SAFETY " --tests=report --result=failed");
    team_close();
}
END_TEST

START_TEST(a_renewal_that_shortens_a_yes_is_an_unseen_stop)
{
    open_with_version(LEVEL_NEWEST);
    team_approve("m/1");
    publish("  - {id: 1300, require: brief, events: [stage.transitioned], clauses: "
            "[{approvals: {role: [approver], count: 1}}, {valid_for: 30d}]}\n");
    team_do("ann", REQUEST);
    team_do("val", "approve --version=m/1 --environment=production");
    team_do("ann", "promote --version=m/1 --environment=production --dry-run");
    cli_must_print("Stops m/1 in production at ");
    team_close();
}
END_TEST

#define APPROVED "model/m/version/1 is approved for production, and after this event it "
#define OPEN     "the open request of model/m/version/1 for production"

START_TEST(an_input_changes_an_undeployed_version)
{
    open_with_version(_i);
    team_approve("m/1");
    foreseen("ria", "dataset withdraw --dataset=d --scope=all --effective=-1h",
             APPROVED "may not run there: dataset/d");
    foreseen("ria", "dataset withdraw --dataset=d --scope=all --effective=+2d",
             APPROVED "may run there until ");
    remarked("ria+rob", "base status --base=b --status=revoked", APPROVED "may not run there");
    remarked("ria+rob", "override --subject=base/b --file=report",
             APPROVED "may run there again");
    remarked("ops", "incident open --incident=1 --severity=low --kind=harm --about=model/m",
             APPROVED "has a warning there");
    team_close();
}
END_TEST

static bool at_once(void *context)
{
    (void)context;
    return true;
}

static enum tally_err without_time(struct tally_client *client, const uint8_t *event,
                                   size_t size, const struct tally_ask_result **ret_result,
                                   struct tally_diag *diag)
{
    static const struct tally_effects no_effects = {.complete = true, .searches_unseen = true};
    static struct tally_ask_result result = {
        .outcome.allowed = true, .why = "", .miss = "none"};
    struct ledger_run *run = &ledger_cluster.run;
    struct ledger_event_result said = {0};

    (void)client;
    ck_assert_int_eq(ledger_flush(run->ledger, NULL), TALLY_OK);
    const enum tally_err err = ledger_ask(run->store, bytes_of(event, size), run->chain.time_ms,
                                          &(struct ledger_effects_options){.expired = at_once},
                                          run->fixture.arena, &said, &result.slip, diag);

    result.effects = &no_effects;
    result.remarks = said.remarks;
    result.remark_facts = said.remark_facts;
    result.remarks_count = said.remarks_count;
    *ret_result = &result;
    return err;
}

START_TEST(a_search_without_time_says_so)
{
    static struct cluster_calls limited;

    open_with_version(LEVEL_NEWEST);
    team_approve("m/1");
    limited = *cluster_calls;
    limited.effects = without_time;
    cluster_calls = &limited;
    foreseen("ria", "dataset withdraw --dataset=d --scope=all", "had no time to examine");
    foreseen("ria", "quarantine --version=m/1 --cause=safety", APPROVED "may not run there");
    team_close();
}
END_TEST

START_TEST(a_forecast_is_uncertain_after_a_search_without_time)
{
    static const char stop[] = "quarantine --version=m/1 --cause=safety";
    static struct cluster_calls limited;

    open_with_version(LEVEL_NEWEST);
    team_approve("m/1");
    add_approved("m/1-onnx", "b", 2);
    foreseen("ria", stop, "would still be allowed to run");
    limited = *cluster_calls;
    limited.effects = without_time;
    cluster_calls = &limited;
    foreseen("ria", stop, "might still be allowed to run");
    team_close();
}
END_TEST

START_TEST(an_event_changes_an_open_request)
{
    open_with_version(_i);
    team_do("ann", REQUEST);
    team_do("val", "approve --version=m/1");
    remarked("ria", "dataset quarantine --dataset=d --cause=privacy", "blocks " OPEN);
    remarked("ria+rob", "dataset release --dataset=d --report=report",
             "ends the finding that blocked " OPEN);
    foreseen(ADMINS, "role revoke --principal=val --role=approver", "takes a vote from " OPEN);
    foreseen("ann+ria", "model update --model=m --risk-tier=high",
             _i < 6 ? OPEN " lacks " : "takes a vote from " OPEN);
    remarked("ria", "dataset withdraw --dataset=d --scope=all --effective=+2d",
             "will later block " OPEN);
    foreseen("val", "approve --version=m/1", "a finding will later block");
    team_register("copy/1", "a", "");
    remarked("ria+rob", "revoke --version=copy/1 --cause=safety",
             "ends " OPEN ", with its 1 vote by principal/val");
    team_close();
}
END_TEST

START_TEST(a_policy_is_coming)
{
    static const char lapses[] = "a new policy takes effect at ";

    open_with_version(_i);
    team_do("ann", "request --version=m/1 --environment=staging --expires=10m");
    silent(ADMINS, "policy publish --policy=pipeline --delay=1h");
    remarked("ann", REQUEST, lapses);
    ck_assert_int_eq(cli_run("pending --cluster=u --version=m/1 --json"), 0);
    cli_must_print("coming_policy");
    remarked("val", "approve --version=m/1 --environment=production", lapses);
    team_wait(TEAM_DAY_MS);
    team_do("ann", REQUEST);
    ck_assert_ptr_null(strstr(cli_run_err, lapses));
    team_close();
}
END_TEST

START_TEST(a_review_undoes_nothing)
{
    open_with_version(_i);
    team_approve("m/1");
    team_deploy("m/1", "a");
    add_approved("m/2", "b", 2);
    team_deploy("m/2", "b");
    team_do("ops", "incident open --incident=1 --severity=low --kind=harm");
    team_do("ops", "breakglass open --incident=1 --environment=production --uses-max=3 "
                   "--actions=quarantine,roll-back --expires=4h --review-due=3d");
    team_do("ops", "deploy rollback --endpoint=e --cause=health --emergency=1");
    team_do("ops", "quarantine --version=m/1 --cause=safety --emergency=1");
    team_do("ops", "quarantine --version=m/2 --cause=safety --emergency=1");
    team_do("ria+rob", "release --version=m/2 --report=report");
    silent("ria",
           "breakglass review --incident=1 --finding=justified --report=report --dry-run");
    remarked("ria", "breakglass review --incident=1 --finding=unjustified --report=report",
             "does not end the quarantine of model/m/version/1");
    cli_must_say("does not undo the rollback at endpoint/e");
    ck_assert_ptr_null(strstr(cli_run_err, "version/2"));
    team_close();
}
END_TEST

START_TEST(a_useless_pass_gets_its_own_cause)
{
    open_with_version(5);
    publish("  - {id: 1300, require: safe, events: [stage.transitioned], clauses: [{evidence: "
            "{kind: safety, suite: attacks, metrics: [{name: auc, at_least: 0.8}]}}]}\n");
    remarked("eve", SAFETY " --tests=report --metrics=acu=0.9", "lacks the metric auc");
    silent("eve", SAFETY " --tests=report --metrics=auc=0.9");
    team_approve("m/1");
    team_do("eve", SAFETY " --tests=report --metrics=auc=0.5");
    remarked("ann", SAFETY " --tests=report --metrics=auc=0.9", "is by an author");
    remarked("eli", SAFETY " --tests=report --metrics=acu=0.9",
             "still may not run in production: the result lacks the metric auc");
    ck_assert_ptr_null(strstr(cli_run_err, "author"));
    remarked("eli", SAFETY " --tests=report --result=inconclusive", "is inconclusive");
    remarked("eli", SAFETY " --tests=report --metrics=auc=0.9", "may run there again");
    team_close();
}
END_TEST

START_TEST(an_author_does_not_replace_a_retracted_pass)
{
    open_with_version(5);
    publish("  - {id: 1300, require: safe, events: [stage.transitioned], clauses: [{evidence: "
            "{kind: safety, suite: attacks}}]}\n");
    team_do("eve", SAFETY " --tests=report --result=passed");
    team_approve("m/1");
    remarked("eve", "evaluate retract --version=m/1 --cause=mistake", "it may not run there");
    remarked("ann", SAFETY " --tests=report --result=passed", "is by an author");
    remarked("eli", SAFETY " --tests=report --result=passed", "may run there again");
    team_close();
}
END_TEST

#define RETRACT "evaluate retract --version=m/1 --cause=mistake"

START_TEST(a_retraction_takes_a_record_number)
{
    open_with_version(4);
    team_do("eve", SAFETY " --tests=report --result=passed");
    team_do("eve", SAFETY " --tests=report --result=failed --metrics=auc=0.5");
    ck_assert_int_eq(cli_run(RETRACT " --cluster=u --key=eve --event=2bb90f33"),
                     TALLY_E_NOT_FOUND);
    cli_must_say("--event takes the number of its record");
    ck_assert_int_eq(cli_run(RETRACT " --cluster=u --key=eve"), TALLY_E_INVALID);
    const char *at = strstr(cli_run_err, ", suite attacks, recorded as failed, auc 0.5");

    ck_assert_ptr_nonnull(at);
    while (at[-1] != ' ') at--;
    team_do("eve", RETRACT " --event=%lu", strtoul(at, NULL, 10));
    remarked("ann", REQUEST, "repeat that test, and then make a new request");
    team_do("eve", SAFETY " --tests=report --result=passed");
    team_approve("m/1");
    team_close();
}
END_TEST

START_TEST(a_warning_needs_no_rollback)
{
    open_with_version(LEVEL_NEWEST);
    team_approve("m/1");
    team_deploy("m/1", "a");
    team_adapter("draft", 1, "");
    cli_run_write_text("draft/chat_template.jinja", "Be brief.");
    team_register("m/2", "draft", "--trained-on=d");
    team_do("eve", "evaluate --version=m/2 --category=safety --suite=attacks --tests=report "
                   "--result=failed");
    ck_assert_int_eq(cli_run("status --cluster=u --strict"), TALLY_E_WARNING);
    cli_must_print("to clear it, repeat that test on this version");
    cli_must_say("1 of 1 entries fail only --strict");
    ck_assert_ptr_null(strstr(cli_run_err, "rollback"));
    team_do("eve", SAFETY " --tests=report --result=passed");
    team_answer("a", "yes");
    team_close();
}
END_TEST

START_TEST(data_sets_are_named)
{
    open_with_version(LEVEL_NEWEST);
    team_do("ria", "dataset quarantine --dataset=d --cause=privacy");
    team_adapter("b", 2, "");
    team_register("m/2", "b", "--trained-on=d");
    cli_must_say("model/m/version/2 cannot be approved at present: dataset/d,");
    team_denied(
        "ann", "input_withdrawn",
        "run start --run=m/r --base=b --trained-on=d --method=lora --hyper-parameters=report");
    cli_must_say("dataset/d, which it is built from,");
    team_denied("ria", "dataset_unknown",
                "dataset register --dataset=x --derived-from=dd report");
    cli_must_say("dataset/dd is not registered; did you mean dataset/d?");
    team_close();
}
END_TEST

START_TEST(an_environment_becomes_less_strict)
{
    open_with_version(LEVEL_NEWEST);
    remarked("ria+rob", "correct --subject=environment/production --kind=test --file=report",
             "lowers the kind of environment/production from production to test");
    silent("ria+rob", "correct --subject=environment/production --kind=staging --file=report");
    team_close();
}
END_TEST

#define MONITOR "monitor --endpoint=e --from=-1d --report=report "

START_TEST(a_breach_remains)
{
    open_with_version(LEVEL_NEWEST);
    team_approve("m/1");
    team_deploy("m/1", "a");
    silent("ops", MONITOR "--kind=drift --outcome=within");
    silent("ops", MONITOR "--kind=fairness --outcome=breach");
    remarked("ops", MONITOR "--kind=drift --outcome=within", "does not end this breach");
    team_close();
}
END_TEST

START_TEST(a_repeated_request)
{
    open_with_version(5);
    team_do("ann", REQUEST);
    remarked("ann", REQUEST, "principal/ann has already requested this");
    team_close();
}
END_TEST

#define HOLD "hold place --authority=court --order=report --hold="

START_TEST(names)
{
    open_with_version(_i);
    publish(
        "  - {id: 1300, forbid: frozen, subjects: [model/othre], events: [model.archived]}\n");
    cli_must_say("the subjects of the rule frozen: model/othre is not registered");
    remarked("ria", HOLD "1 --scope=model/coyp", "did you mean model/copy?");
    remarked("ria", HOLD "2 --scope=model/m/version/77", "did you mean model/m/version/1?");
    silent("ria", HOLD "3 --scope=dataset");
    silent("ria", HOLD "4 --scope=model/m/version");
    remarked("ria", HOLD "5 --scope=model/m --until=-1d", "has already passed");
    remarked("ops",
             "incident open --incident=1 --severity=serious --kind=harm --about=endpoint/noe",
             "about: endpoint/noe is not registered");
    team_denied("ria", "subject_absent",
                "retention set --subject=dataset/dd --retention=ten-years");
    remarked("ann", "model archive --model=copy --cause=replaced --successor=later",
             "model/later is not registered");
    remarked(ADMINS, "role grant --principal=val --role=approver --scope=model/n",
             "model/n is not");
    remarked(ADMINS, "role revoke --principal=val --role=approver --scope=model/n",
             "keeps the role approver");
    silent("ann", "annotate --subject=principal/admin --kind=note --file=report");
    remarked("ann", "annotate --subject=principal/amdin --kind=note --file=report",
             "did you mean principal/admin?");
    team_close();
}
END_TEST

/* ---- stops that nobody can record, and pending policies ---- */

static bool status_has(const char *text)
{
    (void)cli_run("status --cluster=u --json");
    return strstr(cli_run_out, text) != NULL;
}

static void write_policy(const char *rules)
{
    char text[1024] = "name: own\nroles: [admin, evaluator, officer, reviewer]\n"
                      "environments: [production]\nrules:\n  - {id: 1200, permit: anybody}\n";

    strncat(text, rules, sizeof text - strlen(text) - 1);
    cli_run_write_text("own.yaml", text);
}

#define PUBLISH "policy publish --policy=own --file=own.yaml"

START_TEST(a_policy_leaves_a_stop_to_nobody)
{
    static const char *const stops[][2] = {
        {"version.revoked", "nobody can revoke a version: "},
        {"version.quarantined", "nobody can quarantine a version: "},
        {"approval.withdrawn", "nobody can withdraw the approval of a version: "},
        {"evaluation.recorded", "nobody can record a failed test of a version: "},
        {"base_model.status", "nobody can revoke a base: "},
        {"dataset.quarantined", "nobody can quarantine a data set: "},
        {"dataset.consent_withdrawn", "nobody can withdraw a data set: "},
        {"principal.suspended", "nobody can suspend a principal: "},
        {"role.revoked", "nobody can revoke a role: "},
        {"key.revoked", "nobody can revoke a key: "},
    };
    char rule[256];

    team_open(LEVEL_NEWEST);
    ck_assert(!status_has("impossible_stops"));
    for (size_t i = 0; i < sizeof stops / sizeof stops[0]; i++) {
        (void)snprintf(
            rule, sizeof rule,
            "  - {id: 1300, require: r, events: [%s], clauses: [{actor_role: [officer]}]}\n",
            stops[i][0]);
        write_policy(rule);
        foreseen(ADMINS, PUBLISH, stops[i][1]);
        remarked(ADMINS, PUBLISH, stops[i][1]);
        ck_assert_msg(status_has(stops[i][1]), "%s", cli_run_out);
        cli_must_say("officer");
    }
    team_do(ADMINS, "role grant --principal=ria --role=officer --expires=1d");
    ck_assert(!status_has("impossible_stops"));
    write_policy("  - {id: 1300, require: later, events: [key.revoked], clauses: [{actor_role: "
                 "[officer]}]}\n");
    remarked(ADMINS, PUBLISH " --delay=2d", "nobody can revoke a key");
    team_close();
}
END_TEST

START_TEST(a_change_of_people_leaves_a_stop_to_nobody)
{
    static const char *const changes[] = {
        "role revoke --principal=rob --role=reviewer",
        "principal suspend --principal=rob --cause=departure",
        "key revoke --principal=rob --public-key=rob.pub",
    };
    /* Two other reviewers can still revoke the versions of model/other. */
    static const char gap[] = "or of 1 more model: the rule released_or_revoked_by_reviewers";

    open_with_version(LEVEL_NEWEST);
    remarked(ADMINS, changes[_i], gap);
    cli_must_say("after this event, nobody can revoke a version of model/");
    ck_assert_ptr_null(strstr(cli_run_err, "nobody can quarantine"));
    ck_assert_msg(status_has(gap), "%s", cli_run_out);
    silent(ADMINS, "role revoke --principal=eli --role=evaluator");
    team_do(ADMINS, "role grant --principal=val --role=reviewer");
    ck_assert(!status_has("nobody can revoke a version"));
    team_do("ria+val", "revoke --version=m/1 --cause=safety");
    team_close();
}
END_TEST

START_TEST(the_status_shows_a_pending_policy)
{
    team_open(LEVEL_NEWEST);
    ck_assert(!status_has("pending_policy"));
    write_policy("");
    team_do(ADMINS, PUBLISH " --delay=1d");
    ck_assert(status_has("\"tally policy publish --policy=default --cancel\""));
    cli_must_say("policy/own (version 2) is pending, and takes effect at ");
    team_do(ADMINS, "policy publish --policy=default --cancel");
    cli_must_say("cancels the pending version 2");
    ck_assert(!status_has("pending_policy"));
    ck_assert_int_eq(
        cli_run("policy publish --policy=default --cancel --key=admin --with=everyone "
                "--cluster=u --ack=committed"),
        TALLY_E_NOT_FOUND);

    write_policy(
        "  - {id: 1300, require: notice, events: [policy.published], clauses: [{field: "
        "{name: delay_ms, at_least: 3600000}}]}\n");
    team_do(ADMINS, PUBLISH);
    team_do(ADMINS, "policy publish --policy=default --delay=2h");
    ck_assert(status_has("\"tally policy publish --policy=own --cancel --delay=2h\""));
    team_do(ADMINS, "policy publish --policy=own --cancel --delay=2h");
    ck_assert(!status_has("pending_policy"));
    team_close();
}
END_TEST

/* A forged policy never takes effect, and the one that it replaced is pending again. */
START_TEST(the_status_passes_over_a_forged_policy)
{
    team_open(LEVEL_NEWEST);
    team_do(ADMINS, "role grant --principal=ann --role=admin");
    write_policy("");
    team_do(ADMINS, PUBLISH " --delay=1d");
    const unsigned long long since = ledger_size(ledger_cluster.run.ledger);

    write_policy("  - {id: 1201, permit: again}\n");
    team_do("ann+admin", PUBLISH " --delay=2d");
    ck_assert(status_has("pending_policy"));
    cli_must_say("(version 3) is pending");
    team_do(ADMINS, "key revoke --principal=ann --public-key=ann.pub --compromised-since=%llu",
            since);
    ck_assert(status_has("pending_policy"));
    cli_must_say("(version 2) is pending");
    team_close();
}
END_TEST

START_TEST(a_rule_for_some_subjects_leaves_no_gap)
{
    team_open(LEVEL_NEWEST);
    cli_run_write_text("own.yaml",
                       "name: own\nroles: [admin]\nenvironments: [production]\nrules:\n"
                       "  - {id: 1200, permit: admins, events: [policy.published]}\n"
                       "  - {id: 1201, permit: data, subjects: [dataset/d]}\n");
    remarked(ADMINS, PUBLISH, "nobody can revoke a base");
    ck_assert_msg(strstr(cli_run_out, "a data set") == NULL, "%s", cli_run_out);
    team_close();
}
END_TEST

START_TEST(a_publication_checks_the_policy)
{
    open_with_version(LEVEL_NEWEST);
    team_approve("m/1");
    write_policy(
        "  - {id: 1300, forbid: idle, events: [key.enrolled], tiers: [high]}\n"
        "  - {id: 1301, require: many, events: [stage.transitioned], clauses: [{approvals: "
        "{role: [reviewer], count: 9}}]}\n");
    foreseen(ADMINS, PUBLISH, "rule 'idle' can never match");
    cli_must_print("nobody can satisfy rule 'many'");
    remarked(ADMINS, PUBLISH, "has a warning there");
    write_policy(
        "  - {id: 1301, require: many, events: [stage.transitioned], clauses: [{approvals: "
        "{role: [reviewer], count: 9}}]}\n");
    team_do(ADMINS, PUBLISH " --dry-run --json");
    ck_assert_ptr_null(strstr(cli_run_out, "no longer has this warning"));
    team_close();
}
END_TEST

/* ---- what the rules allow unexpectedly ---- */

START_TEST(a_voter_has_completed_the_run)
{
    static const char remark[] = "principal/val completed model/m/run/r";

    team_open(FEATURE_LEVEL(FEATURE_NAMED_AUTHORS) - 1);
    team_adapter("a", 1, "");
    team_do(ADMINS, "role grant --principal=val --role=author");
    team_do(
        "ann",
        "run start --run=m/r --method=lora --hyper-parameters=report --base=b --trained-on=d");
    team_do("val", "run complete --run=m/r --output-root=a --flop=1e9");
    team_do("ann", "register --model=m --version=1 --base=base/b a --dry-run");
    cli_must_say("the authors of these weights (val) may be able to vote");
    team_register("m/1", "a", "--run=r");
    silent("ann", REQUEST);
    remarked("val", "approve --version=m/1", remark);
    ck_assert_int_eq(cli_run("pending --cluster=u --version=m/1 --json"), 0);
    cli_must_print("voter_completed_run");
    remarked("ops", "promote --version=m/1 --environment=production", remark);
    team_close();
}
END_TEST

START_TEST(a_miss_under_another_model_is_ignored)
{
    open_with_version(LEVEL_NEWEST);
    team_register("other/1", "a", "--trained-on=d");
    publish("  - {id: 1300, require: safe, events: [stage.transitioned], subjects: [model/m], "
            "clauses: [{evidence: "
            "{kind: safety, suite: attacks, by: [evaluator], metrics: [{name: auc, at_least: "
            "0.8}]}}]}\n");
    team_do("oda",
            "evaluate --version=other/1 --category=safety --suite=attacks --tests=report "
            "--result=measured --metrics=auc=0.1");
    team_do("eve", SAFETY " --tests=bytes --result=measured --metrics=auc=0.9");
    remarked("ann", REQUEST, "the same files missed a limit of the suite attacks");
    remarked("ops", "promote --version=m/1 --environment=production", "the same files missed");
    team_close();
}
END_TEST

START_TEST(a_release_escapes_a_rule)
{
    open_with_version(LEVEL_NEWEST);
    team_do("ann", "model create --model=risky --owner=ann --risk-tier=high");
    team_register("risky/1", "a", "--trained-on=d");
    publish("  - {id: 1300, forbid: high, events: [version.released], tiers: [high]}\n"
            "  - {id: 1301, require: tested, events: [version.released], clauses: [{evidence: "
            "{kind: safety}}]}\n");
    team_do("ria", "quarantine --version=m/1 --cause=safety");
    team_do("eve", SAFETY " --tests=report --result=passed");
    const unsigned long long pass = ledger_size(ledger_cluster.run.ledger) - 1;

    remarked("ria+rob", "release --version=m/1 --report=report",
             "judged by the rules for the tier low, although the tier high");
    team_do("eve", "evaluate retract --version=m/1 --event=%llu --cause=mistake", pass);
    cli_must_say("the retraction does not undo the later release");
    team_close();
}
END_TEST

START_TEST(a_data_set_lists_stopped_weights)
{
    team_open(LEVEL_NEWEST);
    ck_assert_int_eq(mkdir("a", 0755) + mkdir("listing", 0755), 0);
    cli_run_write_text("a/model.pkl", "\x80\x02K\x01.");
    cli_run_write_text("listing/model.pkl", "\x80\x02K\x01.");
    cli_run_write_text("listing/rows.csv", "a,b\n1,2\n");
    team_do("ann", "dataset register --dataset=mixed listing");
    team_register("m/1", "a", "");
    remarked("ria", "quarantine --version=m/1 --cause=safety", "dataset/mixed lists a file");
    team_close();
}
END_TEST

static Suite *make_suite(void)
{
    Suite *suite = suite_create("cli_remarks");
    TCase *cases = tcase_create("remarks");
    const int end = LEVEL_NEWEST + 1;

    tcase_add_loop_test(cases, the_main_path_is_silent, 3, end);
    tcase_add_loop_test(cases, a_rollback_prefers_a_version_that_may_run, 4, end);
    tcase_add_loop_test(cases, an_activation_drops_other_models, 3, end);
    tcase_add_loop_test(cases, the_artifact_still_runs, 4, end);
    tcase_add_loop_test(cases, the_answer_is_still_no, 4, end);
    tcase_add_loop_test(cases, a_request_cannot_lead_to_a_promotion, 4, end);
    tcase_add_loop_test(cases, a_finding_blocks_the_request, 4, end);
    tcase_add_loop_test(cases, the_yes_of_an_undeployed_version_ends, 4, end);
    tcase_add_test(cases, a_renewal_that_shortens_a_yes_is_an_unseen_stop);
    tcase_add_loop_test(cases, an_input_changes_an_undeployed_version, 4, end);
    tcase_add_loop_test(cases, an_event_changes_an_open_request, 4, end);
    tcase_add_loop_test(cases, a_policy_is_coming, 4, end);
    tcase_add_loop_test(cases, a_review_undoes_nothing, 4, end);
    tcase_add_test(cases, a_search_without_time_says_so);
    tcase_add_test(cases, a_forecast_is_uncertain_after_a_search_without_time);
    tcase_add_test(cases, a_useless_pass_gets_its_own_cause);
    tcase_add_test(cases, an_author_does_not_replace_a_retracted_pass);
    tcase_add_test(cases, a_retraction_takes_a_record_number);
    tcase_add_test(cases, a_warning_needs_no_rollback);
    tcase_add_test(cases, data_sets_are_named);
    tcase_add_test(cases, an_environment_becomes_less_strict);
    tcase_add_test(cases, a_breach_remains);
    tcase_add_test(cases, a_repeated_request);
    tcase_add_loop_test(cases, names, 4, end);
    tcase_add_test(cases, a_policy_leaves_a_stop_to_nobody);
    tcase_add_test(cases, the_status_shows_a_pending_policy);
    tcase_add_test(cases, the_status_passes_over_a_forged_policy);
    tcase_add_test(cases, a_rule_for_some_subjects_leaves_no_gap);
    tcase_add_test(cases, a_publication_checks_the_policy);
    tcase_add_test(cases, a_voter_has_completed_the_run);
    tcase_add_test(cases, a_miss_under_another_model_is_ignored);
    tcase_add_test(cases, a_release_escapes_a_rule);
    tcase_add_test(cases, a_data_set_lists_stopped_weights);
    tcase_add_loop_test(cases, a_change_of_people_leaves_a_stop_to_nobody, 0, 3);
    suite_add_tcase(suite, cases);
    return suite;
}

int main(void)
{
    return check_main(make_suite());
}
