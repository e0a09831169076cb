/* Goal: the effects that a command reports are the difference between 'tally status' before and
 * after it, and --dry-run changes nothing. Method: commands against a ledger in memory. */
#include <jansson.h>
#include <stdio.h>
#include <string.h>

#include "auditor/log/cluster.h"
#include "formats/event/level.h"
#include "output/out.h"
#include "support/check_main.h"
#include "support/command/cli_people.h"
#include "support/command/cli_run.h"
#include "support/command/cli_serving.h"
#include "support/command/ledger_cluster.h"

static json_t *printed(void)
{
    json_t *json = json_loads(cli_run_out, 0, NULL);

    ck_assert_msg(json != NULL, "no JSON in\n%.1500s%s", cli_run_out, cli_run_err);
    return json;
}

/* ---- the difference between two lists ---- */

static const char *place_of(const json_t *row)
{
    static char text[512];
    const bool observed = strcmp(out_text_in(row, "how"), "observed") == 0;

    (void)snprintf(text, sizeof text, "%s %s%s %s %.8s", out_text_in(row, "how"),
                   out_text_in(row, "endpoint"), out_text_in(row, "alias"),
                   out_text_in(row, observed ? "replica" : "version"),
                   out_text_in(row, "manifest_root"));
    return text;
}

static json_t *answer_of(const json_t *row)
{
    if (!json_is_object(row)) return json_null();
    json_t *warnings = json_array(), *warning;
    size_t i;

    json_array_foreach(json_object_get(row, "warnings"), i, warning)(void)
        json_array_append(warnings, json_object_get(warning, "text"));
    return json_pack("[O, O, O, o]", json_object_get(row, "may_run"),
                     json_object_get(row, "reason"), json_object_get(row, "valid_until_ms"),
                     warnings);
}

/* The rows of 'tally status' by their places. */
static json_t *read_status(void)
{
    (void)cli_run("status --json --cluster=u");
    json_t *status = printed(), *rows = json_object(), *row;
    size_t i;

    ck_assert(json_is_array(json_object_get(status, "serving")));
    json_array_foreach(json_object_get(status, "serving"), i, row)(void)
        json_object_set(rows, place_of(row), row);
    json_decref(status);
    return rows;
}

static bool same_member(const json_t *a, const json_t *b, const char *name)
{
    return json_equal(json_object_get(a, name), json_object_get(b, name));
}

static bool became_live(const json_t *row, const json_t *before, json_t *after)
{
    const char *place;
    json_t *other;

    json_object_foreach(after, place,
                        other) if (strcmp(out_text_in(other, "how"), "live") == 0 &&
                                   strcmp(out_text_in(row, "how"), "live") != 0 &&
                                   json_object_get(before, place) == NULL &&
                                   same_member(row, other, "endpoint") &&
                                   same_member(row, other, "manifest_root")) return true;
    return false;
}

static json_t *difference(json_t *before, json_t *after)
{
    json_t *found = json_object(), *row;
    const char *place;

    json_object_foreach(before, place, row)
    {
        const json_t *kept = json_object_get(after, place);
        json_t *pair = json_pack("[s, o, o]", kept == NULL ? "stops" : "changes",
                                 answer_of(row), answer_of(kept));

        if (kept == NULL ? !became_live(row, before, after)
                         : !json_equal(json_array_get(pair, 1), json_array_get(pair, 2)))
            (void)json_object_set(found, place, pair);
        json_decref(pair);
    }
    json_object_foreach(after, place,
                        row) if (json_object_get(before, place) == NULL &&
                                 (json_is_false(json_object_get(row, "may_run")) ||
                                  json_array_size(json_object_get(row, "warnings")) > 0))(void)
        json_object_set_new(found, place, json_pack("[s, n, o]", "starts", answer_of(row)));
    return found;
}

/* The immediate effects that the last command printed, in the form of difference(). */
static json_t *read_effects(void)
{
    json_t *output = printed(), *found = json_object(), *item;
    const json_t *effects = json_object_get(output, "effects");
    size_t i;

    ck_assert_msg(json_is_true(json_object_get(effects, "complete")), "%.1500s", cli_run_out);
    json_array_foreach(json_object_get(effects, "items"), i,
                       item) if (json_is_null(json_object_get(item, "from")))(void)
        json_object_set_new(found, place_of(item),
                            json_pack("[O, o, o]", json_object_get(item, "effect"),
                                      answer_of(json_object_get(item, "before")),
                                      answer_of(json_object_get(item, "after"))));
    json_decref(output);
    return found;
}

static void must_equal(const char *line, json_t *reported, const json_t *expected)
{
    static char texts[2][1800];

    if (!json_equal(reported, expected)) {
        (void)json_dumpb(reported, texts[0], sizeof texts[0] - 1, 0);
        (void)json_dumpb(expected, texts[1], sizeof texts[1] - 1, 0);
        ck_abort_msg("%s\nreported %s\nexpected %s", line, texts[0], texts[1]);
    }
    json_decref(reported);
}

/* ---- a history ---- */

struct step {
    const char *who, *line;
    bool has_effects; /* at the newest level */
};

static void take(const struct step *step, uint32_t level)
{
    const uint32_t appends = ledger_cluster.appends;
    json_t *before = read_status();
    const int status =
        cli_run("%s --key=%s --cluster=u --json --dry-run", step->line, step->who);

    ck_assert_uint_eq(ledger_cluster.appends, appends);
    ck_assert_msg(status == 0 || level < LEVEL_NEWEST, "%s: %s", step->line, cli_run_err);
    if (status == 0) {
        json_t *foreseen = read_effects();

        ck_assert_int_eq(cli_run("%s --key=%s --cluster=u --json", step->line, step->who), 0);
        json_t *reported = read_effects(), *after = read_status();
        json_t *expected = difference(before, after);

        /* An event can contain the time of its command, so the dry run's details may differ. */
        ck_assert_uint_eq(json_object_size(foreseen), json_object_size(expected));
        json_decref(foreseen);
        must_equal(step->line, reported, expected);
        ck_assert_msg(level < LEVEL_NEWEST ||
                          step->has_effects == (json_object_size(expected) > 0),
                      "%s has %zu effects", step->line, json_object_size(expected));
        json_decref(expected);
        json_decref(after);
    }
    json_decref(before);
}

#define RESULT " --category=safety --suite=s --tests=bytes --result="
static const struct step steps[] = {
    {"everyone", "alias set --model=m --alias=a --environment=production --version=m/1", false},
    {"everyone", "observe --endpoint=f --method=files --root=three", true},
    {"author", "register --model=m --version=3 --base=base/b --trained-on=d three", true},
    {"author", "request --version=m/3 --environment=production", false},
    {"everyone", "promote --version=m/3 --environment=production", true},
    {"author", "annotate --subject=model/m --kind=minutes --file=report", false},
    {"everyone", "deploy start --endpoint=f --version=m/2 --deployment=f1", true},
    {"everyone", "deploy fail --endpoint=f --cause=health", true},
    {"everyone", "observe --endpoint=e --method=files --root=adapter --replica=r1", false},
    {"everyone", "deploy start --endpoint=e --version=m/2 --deployment=e2", false},
    {"everyone", "deploy activate --endpoint=e --root=two", true},
    {"evaluator", "evaluate --version=m/1" RESULT "failed", true},
    {"everyone", "deploy rollback --endpoint=e --cause=safety", true},
    {"everyone", "override --subject=endpoint/e --file=report --with=admin", false},
    {"evaluator", "evaluate retract --version=m/1 --suite=s --cause=contamination", true},
    {"approver", "quarantine --version=m/3 --cause=safety", true},
    {"everyone", "release --version=m/3 --report=report --with=approver", true},
    {"everyone", "incident open --incident=1 --severity=serious --kind=harm --about=model/m",
     true},
    {"everyone", "incident close --incident=1 --resolution=fixed --report=report", true},
    {"everyone",
     "monitor --endpoint=e --kind=safety --outcome=breach --from=-1h --report=report", true},
    {"everyone", "base status --base=b --status=advisory --advisory=report", true},
    {"everyone", "dataset quarantine --dataset=d --cause=privacy", true},
    {"everyone", "override --subject=dataset/d --entirely --file=report --with=admin", true},
    {"everyone", "dataset withdraw --dataset=d --scope=part --records-count=3", true},
    {"admin", "policy publish --policy=test --file=shorter.yaml --with=everyone", true},
    {"approver", "revoke --version=m/3 --cause=safety --with=author", true},
    {"everyone", "alias set --model=m --alias=a --environment=production --version=m/2", true},
    {"everyone", "withdraw --version=m/2 --environment=production --approval", true},
    {"everyone", "alias remove --model=m --alias=a --environment=production", true},
    {"everyone", "deploy retire --endpoint=e", true},
    {"admin",
     "key revoke --principal=everyone --public-key=everyone.pub --compromised-since=1 "
     "--with=everyone",
     true},
};

static void open_ledger(uint32_t level)
{
    cli_serving_open(level);
    cli_serving_deploy("e", "m/1", "adapter", "");
    cli_serving_write("two", 2);
    cli_serving_write("three", 3);
    cli_serving_approve("m", "2", "two");
    cli_run_write_text("shorter.yaml", "name: test\nkeep_withdrawn: 12h\n"
                                       "roles: [admin, approver, author, deployer, evaluator]\n"
                                       "environments: [production, staging]\n"
                                       "rules:\n  - id: 1200\n    permit: anybody\n");
}

START_TEST(effects_are_the_difference_of_status)
{
    open_ledger((uint32_t)_i);
    for (size_t i = 0; i < sizeof steps / sizeof steps[0]; i++) take(&steps[i], (uint32_t)_i);
}
END_TEST

/* ---- commands ---- */

#define REVOKE "revoke --version=m/1 --cause=safety"
static const char revoked[] =
    "changes    endpoint/e  model/m/version/1  environment/production\n"
    "           before: yes: ";

START_TEST(a_dry_run_writes_nothing)
{
    cli_run_verbose();
    open_ledger(LEVEL_NEWEST);
    cli_as("approver", 0,
           REVOKE " --with=author --comment=why --documents=store --out=r --dry-run");
    cli_must_print("dry run    the event would be allowed\n");
    cli_must_print(revoked);
    cli_must_print("after:  no: ");
    ck_assert(!cli_run_exists("r") && !cli_run_exists("r.pending") && !cli_run_exists("store"));
    cli_as("author", 0, "annotate --subject=model/m --kind=minutes --file=report --dry-run");
    cli_must_print("effects    none on what is serving");
    cli_as("author", TALLY_E_DENIED,
           "model create --model=m --owner=author --risk-tier=low --record-denial --dry-run");
    cli_must_print("dry run    the event would be denied");
    cli_as("approver", 0, REVOKE " --with=author --draft");
    cli_run_write_text("event.json", cli_run_out);
    cli_as("approver", 0, "append event.json --dry-run");
    cli_must_print(revoked);
    cli_serving_ask(0, "status");
}
END_TEST

#define UNSEEN(version)                                                                        \
    "effects    Stops " version " in production. No gate reports it, but it may be running.\n"

/* m/1 is live, and m/2 is only approved. */
START_TEST(a_stop_names_what_may_be_running_unseen)
{
    open_ledger(LEVEL_NEWEST);
    cli_as("approver", 0, "quarantine --version=m/2 --cause=safety --dry-run");
    cli_must_print(UNSEEN("m/2"));
    ck_assert_ptr_null(strstr(cli_run_out, "none on"));
    ck_assert_ptr_null(strstr(cli_run_out, "not listed"));

    cli_as("everyone", 0, "dataset quarantine --dataset=d --cause=privacy --dry-run --json");
    json_t *output = printed();
    const json_t *effects = json_object_get(output, "effects");
    const json_t *unseen = json_object_get(effects, "unseen");

    ck_assert_uint_eq(json_array_size(unseen), 1);
    ck_assert_str_eq(out_text_in(json_array_get(unseen, 0), "subject"), "model/m/version/2");
    ck_assert_int_eq(out_number_in(effects, "total"), 2);
    json_decref(output);

    cli_as("everyone", 0,
           "dataset withdraw --dataset=d --scope=all --effective=2100-01-01 --dry-run");
    cli_must_print("Stops m/2 in production at 2100-01-01T00:00:00Z. No gate");

    cli_as("everyone", 0, "observe --endpoint=f --method=files --root=two --replica=r1");
    cli_as("approver", 0, "quarantine --version=m/2 --cause=safety --dry-run");
    ck_assert_ptr_null(strstr(cli_run_out, "No gate reports"));
}
END_TEST

START_TEST(ending_the_key_of_a_gate_stops_its_models)
{
    cli_run_verbose();
    open_ledger(LEVEL_NEWEST);
    ck_assert_int_eq(cli_run("keygen gate --out=gate"), 0);
    cli_as("admin", 0, "principal register --principal=gate --kind=service");
    cli_as("admin", 0, "key enrol --principal=gate --public-key=gate.pub");
    cli_as("admin", 0, "role grant --principal=gate --role=deployer --scope=endpoint/e");
    cli_as("admin", 0,
           _i == 0 ? "principal suspend --principal=gate --cause=misuse --dry-run"
                   : "key revoke --principal=gate --public-key=gate.pub --dry-run");
    cli_must_print("effects    Stops the models of the gate principal/gate at endpoint/e, if");
    cli_as("admin", 0, "principal suspend --principal=author --cause=misuse --dry-run");
    cli_must_print("none on what is serving");
}
END_TEST

START_TEST(every_signer_sees_the_effects)
{
    /* The first signer's command records a quarantine. */
    static const char later[] =
        "changes    endpoint/e  model/m/version/1  environment/production\n"
        "           before: no: this artifact is in quarantine";

    open_ledger(LEVEL_NEWEST);
    cli_as("approver", TALLY_E_SIGNERS, REVOKE " --with=author.pub --out=r");
    cli_must_print("environment/production\n           after:  no: ");
    cli_serving_ask(0, "sign r.pending --dry-run");
    cli_must_print(later);
    cli_serving_ask(TALLY_E_SIGNERS, "append r.pending --out=r");
    cli_as("author", 0, "sign r.pending");
    cli_must_print(later);
    ck_assert_int_eq(cli_run("sign r.pending --key=author"), 0);
    cli_must_print("effects    unknown: ");
    cli_serving_ask(0, "append r.pending --out=r");
    cli_must_print(later);
}
END_TEST

START_TEST(a_delayed_policy_states_its_time)
{
    open_ledger(LEVEL_NEWEST);
    cli_run_write_text("strict.yaml",
                       "name: test\nroles: [admin, approver, author, deployer, evaluator]\n"
                       "environments: [production, staging]\n"
                       "rules:\n  - id: 1200\n    permit: anybody\n"
                       "  - id: 1201\n    require: approved\n    events: [stage.transitioned]\n"
                       "    clauses:\n      - approvals: {role: [approver], count: 1}\n");
    cli_as(
        "admin", 0,
        "policy publish --policy=test --file=strict.yaml --delay=1d --with=everyone --dry-run");
    cli_must_print("changes    endpoint/e  model/m/version/1  environment/production\n"
                   "           when the policy takes effect, at ");
}
END_TEST

START_TEST(a_long_list_is_counted)
{
    char line[128];

    open_ledger(LEVEL_NEWEST);
    for (unsigned i = 0; i < 300; i++) {
        (void)snprintf(line, sizeof line,
                       "alias set --model=m --alias=a%u --environment=production --version=m/1 "
                       "--ack=committed",
                       i);
        cli_as("everyone", 0, line);
    }
    cli_as("approver", 0, REVOKE " --with=author --dry-run");
    cli_must_print("effects    45 more are not listed; 301 of all 301 are a new no\n");
}
END_TEST

/* ---- nodes that cannot tell ---- */

static const struct cluster_calls *real;
static struct cluster_calls limited;

static bool at_once(void *context)
{
    (void)context;
    return true;
}

static enum tally_err without_time(struct tally_client *client, const uint8_t *event,
                                   size_t size, const struct tally_ask_result **ret_result,
                                   struct tally_diag *diag)
{
    static struct tally_ask_result result;
    static struct tally_effects effects;
    struct ledger_run *run = &ledger_cluster.run;

    ck_assert_int_eq(real->ask(client, event, size, ret_result, diag), TALLY_OK);
    result = **ret_result;
    result.effects = &effects;
    *ret_result = &result;
    return ledger_effects(run->store, bytes_of(event, size), run->chain.time_ms,
                          &(struct ledger_effects_options){.expired = at_once},
                          run->fixture.arena, &effects, diag);
}

static enum tally_err as_released(struct tally_client *client, const uint8_t *event,
                                  size_t size, const struct tally_ask_result **ret_result,
                                  struct tally_diag *diag)
{
    static struct tally_ask_result result;
    static const struct tally_effects effects = {.complete = true};

    ck_assert_int_eq(real->ask(client, event, size, ret_result, diag), TALLY_OK);
    result = **ret_result;
    result.effects = &effects;
    *ret_result = &result;
    return TALLY_OK;
}

START_TEST(an_older_node_rules_out_no_unseen_stop)
{
    open_ledger(LEVEL_NEWEST);
    real = cluster_calls;
    limited = *real;
    cluster_calls = &limited;
    limited.effects = as_released;
    cli_as("approver", 0, "quarantine --version=m/2 --cause=safety --dry-run");
    cli_must_print("does not search for what may be running unseen");
    ck_assert_ptr_null(strstr(cli_run_out, "none on what is serving"));
    cli_as("approver", 0, "quarantine --version=m/2 --cause=safety --dry-run --json");
    cli_must_print("\"unseen_unknown\": true");
}
END_TEST

START_TEST(unknown_effects_are_not_none)
{
    open_ledger(LEVEL_NEWEST);
    real = cluster_calls;
    limited = *real;
    cluster_calls = &limited;
    limited.effects = without_time;
    cli_as("everyone", 0, "deploy retire --endpoint=e --dry-run");
    cli_must_print("stops      endpoint/e  model/m/version/1");
    cli_as("approver", 0, REVOKE " --with=author --dry-run");
    cli_must_print("effects    not all are known");
    ck_assert_ptr_null(strstr(cli_run_out, "none"));
    limited.effects = real->ask;
    cli_as("approver", 0, REVOKE " --with=author --dry-run --json");
    cli_must_print("\"total\": null");
    cli_as("approver", 0, REVOKE " --with=author");
    cli_must_print("effects    unknown");
}
END_TEST

static Suite *make_suite(void)
{
    Suite *suite = suite_create("cli effects");
    TCase *all = tcase_create("all");

    tcase_add_checked_fixture(all, NULL, cli_people_close);
    tcase_add_loop_test(all, effects_are_the_difference_of_status, 3, LEVEL_NEWEST + 1);
    tcase_add_test(all, a_dry_run_writes_nothing);
    tcase_add_test(all, a_stop_names_what_may_be_running_unseen);
    tcase_add_loop_test(all, ending_the_key_of_a_gate_stops_its_models, 0, 2);
    tcase_add_test(all, every_signer_sees_the_effects);
    tcase_add_test(all, a_delayed_policy_states_its_time);
    tcase_add_test(all, a_long_list_is_counted);
    tcase_add_test(all, unknown_effects_are_not_none);
    tcase_add_test(all, an_older_node_rules_out_no_unseen_stop);
    suite_add_tcase(suite, all);
    return suite;
}

int main(void)
{
    return check_main(make_suite());
}
