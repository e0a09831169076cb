/* Goal: a target that is told of a protection is told of its end or weakening, whether it has
 * the default types or only the type of the protection; ordinary work is not announced. Method:
 * a table of command lines on a ledger in memory, whose leaves are then replayed. */
#include <check.h>
#include <jansson.h>
#include <string.h>

#include "base/count.h"
#include "base/text/out_values.h"
#include "formats/event/level.h"
#include "server/notify/message.h"
#include "support/check_main.h"
#include "support/command/cli_run.h"
#include "support/command/cli_team.h"
#include "support/command/ledger_cluster.h"

#define ADMINS   "admin+everyone"
#define SAFETY   "evaluate --version=m/1 --category=safety --suite=attacks --tests=report "
#define MONITOR  "monitor --endpoint=e --report=report --kind=drift "
#define DELEGATE "delegation grant --principal=ci --scope=model --events=train --expires=3d"
#define REQUEST  "request --version=m/3 --environment=production"

static const struct step {
    const char *who, *line;
    enum notify_type type;
    enum notify_type reverses; /* for NOTIFY_REVERSAL */
} steps[] = {
#define STEP(who, line, type)     {who, line, NOTIFY_##type, NOTIFY_##type}
#define REVERSAL(who, line, type) {who, line, NOTIFY_REVERSAL, NOTIFY_##type}
    STEP("ria", "base status --base=b --status=quarantined --cause=safety", FINDING),
    REVERSAL("ria+rob", "base status --base=b --status=released", FINDING),
    STEP("ria+rob", "base status --base=b --status=revoked", FINDING),
    REVERSAL("ria+rob", "override --subject=base/b --file=report", FINDING),
    STEP("ria", "quarantine --version=m/1 --cause=safety", FINDING),
    REVERSAL("ria+rob", "release --version=m/1 --report=report", FINDING),
    STEP("ria", "dataset quarantine --dataset=d --cause=privacy", FINDING),
    REVERSAL("ria+rob", "dataset release --dataset=d --report=report", FINDING),
    STEP("ria", "dataset withdraw --dataset=d --scope=all", FINDING),
    REVERSAL("ria+rob", "override --subject=dataset/d --file=report", FINDING),

    STEP("eve", SAFETY "--result=passed", RECORD),
    STEP("eve", SAFETY "--result=failed", FAILURE),
    STEP("eve", SAFETY "--result=inconclusive", RECORD),
    REVERSAL("eve", SAFETY "--result=passed", FAILURE),
    STEP("eve", SAFETY "--result=passed", RECORD),
    STEP("eve",
         "evaluate --version=m/2 --category=safety --suite=s --tests=report "
         "--result=failed",
         FAILURE),
    REVERSAL("eve", "evaluate retract --version=m/2 --cause=mistake", FAILURE),
    STEP("ops", MONITOR "--outcome=within --from=-6d --to=-5d", RECORD),
    STEP("ops", MONITOR "--outcome=breach --from=-4d --to=-3d", BREACH),
    STEP("ops", MONITOR "--outcome=within --from=-6d --to=-5d", RECORD),
    REVERSAL("ops", MONITOR "--outcome=within --from=-2d --to=-1d", BREACH),

    STEP("ann", REQUEST, REQUEST),
    STEP("val", "reject --version=m/3 --cause=quality", FINDING),
    STEP("ann", REQUEST, REQUEST),
    STEP("val", "approve --version=m/3", RECORD),
    REVERSAL("ops", "promote --version=m/3 --environment=production", FINDING),
    STEP("ops", "deploy rollback --endpoint=e --cause=health", FINDING),
    STEP("ops", "deploy start --endpoint=e --version=m/3 --deployment=x", RECORD),
    STEP("ops", "deploy activate --endpoint=e --root=c", RECORD),
    STEP("ops", "deploy start --endpoint=e --version=m/2 --deployment=y", RECORD),
    REVERSAL("ops", "deploy activate --endpoint=e --root=b", FINDING),
    STEP("ops", MONITOR "--outcome=breach --from=-4d --to=-3d", BREACH),
    STEP("ops", "deploy retire --endpoint=e", RECORD),
    STEP("ops", "deploy start --endpoint=f --version=m/2", RECORD),
    STEP("ops", "deploy activate --endpoint=f --root=b", RECORD),
    REVERSAL("ops",
             "monitor --endpoint=f --report=report --kind=drift --outcome=within --from=-1d",
             BREACH),
    STEP("ops", "deploy start --endpoint=f --version=m/1", RECORD),
    STEP("ops", "deploy activate --endpoint=f --root=a", RECORD),
    STEP("ops", "deploy start --endpoint=f --version=m/2 --deployment=z", RECORD),
    STEP("ops", "deploy activate --endpoint=f --root=b", RECORD),
    STEP("ops", "deploy rollback --endpoint=f --cause=safety", FINDING),
    STEP("ann", "request --version=m/2 --environment=production", REQUEST),
    STEP("val", "approve --version=m/2", RECORD),
    REVERSAL("ops", "promote --version=m/2 --environment=production", FINDING),
    STEP("ann", "retire --version=m/1 --cause=safety", FINDING),
    REVERSAL("ria+rob", "override --subject=model/m/version/1 --file=report", FINDING),
    STEP("ann", "retire --version=m/3 --cause=replaced", RECORD),
    STEP("ria", "base register --base=mistake --hosted=openai:gpt-4o-2024-08-06", RECORD),
    REVERSAL("ria+rob", "retract --subject=base/mistake --file=report", FINDING),

    STEP("ops", "incident open --incident=1 --severity=medium --kind=harm", FINDING),
    STEP("ops", "incident update --incident=1 --severity=high --status=contained", RECORD),
    REVERSAL("ops", "incident update --incident=1 --severity=low --status=contained", FINDING),
    STEP("ops",
         "breakglass open --incident=1 --environment=production --uses-max=1 "
         "--actions=quarantine --expires=4h --review-due=3d",
         FINDING),
    REVERSAL("ops", "breakglass close --incident=1", FINDING),
    REVERSAL("ria", "breakglass review --incident=1 --finding=justified --report=report",
             FINDING),
    REVERSAL("ops", "incident close --incident=1 --resolution=fixed --report=report", FINDING),

    STEP(ADMINS, "principal suspend --principal=eli --cause=investigation", FINDING),
    REVERSAL(ADMINS, "principal reinstate --principal=eli", FINDING),
    STEP(ADMINS, "key enrol --principal=ci --public-key=ci.pub", RECORD),
    STEP("ann", DELEGATE, RECORD),
    STEP("ann", "delegation revoke --principal=ci", FINDING),
    REVERSAL("ann", DELEGATE, FINDING),
    STEP(ADMINS, "key revoke --principal=ci --public-key=ci.pub", FINDING),
    REVERSAL(ADMINS, "key enrol --principal=ci --public-key=new.pub", FINDING),

    STEP("ria", "hold place --hold=1 --authority=court --order=report --scope=dataset",
         GOVERNANCE),
    REVERSAL("ria+rob", "hold release --hold=1 --order=report", GOVERNANCE),
    STEP("ria+rob", "correct --subject=environment/staging --kind=test --file=report",
         GOVERNANCE),
    STEP(ADMINS, "policy publish --policy=default", GOVERNANCE),
};

static struct ledger_run *const run = &ledger_cluster.run;
static struct notify_log followed;

static enum tally_err take_signature(void *context, const struct replay_signature *signature)
{
    (void)context;
    (void)signature;
    return TALLY_OK;
}

static enum tally_err prepare(void *context, const struct replay_item *item)
{
    return notify_log_prepare(context, item);
}

static void ignore_key(void *context, struct bytes key)
{
    (void)context;
    (void)key;
}

static void check_step(const struct step *step, const struct replay_item *item)
{
    struct config_text only = {.text = notify_type_names[step->reverses]};
    const struct notify_target plain = {.types.count = 0};
    const struct notify_target narrow = {.types = {.count = 1, .items = &only}};
    struct notify_topic topic;
    struct announcement how;
    json_t *message = NULL;

    ck_assert_int_eq(notify_topic_of(&followed, item, &topic, &how), TALLY_OK);
    ck_assert_int_eq(notify_message_of(&followed, item, &topic, how.words, &message), TALLY_OK);
    ck_assert_msg(topic.type == step->type, "%s: %s", step->line, out_text_in(message, "text"));
    ck_assert_msg(notify_wants_any(&plain, topic, how.also) == (step->type != NOTIFY_RECORD) &&
                      notify_wants_any(&narrow, topic, how.also),
                  "%s", step->line);
    if (item->event.type == EVENT_DEPLOYMENT_ROLLED_BACK) {
        ck_assert_ptr_nonnull(
            strstr(out_text_in(message, "text"), "m/2 was taken out of service"));
        ck_assert_ptr_nonnull(strstr(out_text_in(message, "text"), "m/1 was restored"));
    }
    json_decref(message);
}

/* Replays the new records, of which one is the step's. `step` may be NULL. */
static void follow(const struct step *step)
{
    struct ledger_replay *replay = followed.report.replay;
    struct arena *arena = run->fixture.arena;
    struct ledger_leaf leaf = {0};
    struct replay_item item;
    uint64_t size = 0;

    ledger_run_batches(run, NULL, 0, true);
    ck_assert_int_eq(ledger_read_size(run->store, &size, NULL), TALLY_OK);
    for (uint64_t i = replay_size(replay); i < size; i++) {
        ck_assert_int_eq(ledger_read_next_leaf(run->store, i, arena, &leaf, NULL), TALLY_OK);
        ck_assert_int_eq(replay_decode(leaf.record, i, arena, &item, NULL), TALLY_OK);
        ck_assert_int_eq(replay_push(replay, &item, NULL), TALLY_OK);
        ck_assert_int_eq(service_replay_after(&followed.service, replay, NULL), TALLY_OK);
        ck_assert_int_eq(notify_log_learn(&followed, &item), TALLY_OK);
        if (step != NULL && item.record.kind == RECORD_EVENT) check_step(step, &item);
    }
}

START_TEST(each_protection_has_its_reversal)
{
    static const struct notify_settings settings;
    const struct replay_sink sink = {.signature = take_signature};
    struct output output = {.out = stdout, .err = stderr};
    struct ledger_replay *replay = NULL;

    team_open(LEVEL_NEWEST);
    ck_assert_int_eq(cli_run("keygen --name=ci --out=ci"), 0);
    ck_assert_int_eq(cli_run("keygen --name=ci --out=new"), 0);
    team_do(ADMINS, "principal register --principal=ci --kind=service");
    team_do(ADMINS, "principal update --principal=ci --responsible=ann");
    team_do(ADMINS, "role grant --principal=ria --role=auditor");
    team_do(ADMINS, "role grant --principal=rob --role=auditor");
    team_adapter("a", 1, "");
    team_adapter("b", 2, "");
    team_adapter("c", 3, "");
    team_register("m/1", "a", "");
    team_register("m/2", "b", "");
    team_register("m/3", "c", "");
    team_approve("m/1");
    team_approve("m/2");
    team_deploy("m/1", "a");
    team_deploy("m/2", "b");
    ck_assert_int_eq(notify_log_open(&output, &settings, &followed), TALLY_OK);
    ck_assert_int_eq(replay_open(&sink, &replay), TALLY_OK);
    replay_observe(replay, &(struct replay_observer){&followed, prepare, ignore_key});
    followed.report.replay = replay;
    follow(NULL);
    for (size_t i = 0; i < COUNT(steps); i++) {
        team_do(steps[i].who, "%s", steps[i].line);
        follow(&steps[i]);
    }
    notify_log_close(&followed);
    replay_close(replay);
    team_close();
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("notify_protections");
    TCase *tc = tcase_create("protections");

    tcase_add_test(tc, each_protection_has_its_reversal);
    suite_add_tcase(suite, tc);
    return check_main(suite);
}
