/* Goal: whatever lists a delegation, the approvals of a recipe or their deadlines agrees with
 * the rules. Method: commands against a
 * ledger in memory. After each step of a seeded history, the service tries to use every
 * delegation and the recipe, and the lists must predict the decisions. */
#include <jansson.h>
#include <stdio.h>
#include <string.h>

#include "auditor/status/deadlines.h"
#include "base/count.h"
#include "formats/event/level.h"
#include "output/out.h"
#include "support/check_main.h"
#include "support/command/cli_fleet.h"
#include "support/command/cli_people.h"
#include "support/command/cli_run.h"
#include "support/command/cli_team.h"
#include "support/command/ledger_cluster.h"
#include "support/ledger/policy_run.h"

#define ADMINS    "admin+everyone"
#define SENT      " --cluster=u --ack=committed"
#define BY_ADMINS " --key=admin --with=everyone" SENT

enum { SEEDS = 6, STEPS = 36 };

static const char *const people[] = {"ann", "val", "eve", "ria"};

static struct {
    uint64_t random;
    unsigned names; /* makes every new name unique */
    const char *responsible;
    unsigned long long granted; /* the record of the newest attempt to delegate */
} story;

static unsigned below(size_t limit)
{
    story.random = story.random * 6364136223846793005U + 1442695040888963407U;
    return (unsigned)((story.random >> 33) % limit);
}

static unsigned long long records(void)
{
    return ledger_size(ledger_cluster.run.ledger);
}

static void publish(const char *giver_role, const char *recipe_clause)
{
    char text[1024];

    (void)snprintf(text, sizeof text,
                   "name: own\nroles: [approver, owner]\nrules:\n"
                   "  - {id: 1100, permit: all}\n"
                   "  - {id: 1200, require: giver, events: [delegation.granted], clauses: "
                   "[{actor_role: [%s]}]}\n"
                   "  - {id: 1300, require: recipe, events: [stage.transitioned], actors: "
                   "[service], clauses: [{recipe: {role: [approver], %s}}]}\n"
                   "# %u\n",
                   giver_role, recipe_clause, story.names++);
    cli_run_write_text("own.yaml", text);
    team_do(ADMINS, "policy publish --policy=own --file=own.yaml");
}

static void open_service(uint32_t level)
{
    team_open(level);
    publish("owner", "count: 2");
    ck_assert_int_eq(cli_run("keygen --name=ci --out=ci"), 0);
    team_do(ADMINS, "principal register --principal=ci --kind=service");
    team_do(ADMINS, "key enrol --principal=ci --public-key=ci.pub");
    team_do(ADMINS, "principal update --principal=ci --responsible=ann");
    story.responsible = "ann";
    for (size_t i = 0; i < COUNT(people); i++) {
        team_do(ADMINS, "role grant --principal=%s --role=owner", people[i]);
        team_do(ADMINS, "role grant --principal=%s --role=approver", people[i]);
    }
    team_adapter("one", 1, "");
    team_register("m/1", "one", "");
    team_do("ann", "code register --code=t bytes");
    cli_run_write_text("s.yaml", "models: [m]\nenvironment: production\nbases: [b]\ncode: [t]\n"
                                 "data: [d]\nservice: ci\nexpires: 300d\n"
                                 "suites: [{category: quality, suite: s, tests: report,\n"
                                 "          metrics: [{name: auc, at_least: 0.8}]}]\n");
    team_do("ann", "recipe propose --recipe=s --file=s.yaml");
    team_do("val", "recipe approve --recipe=s");
    team_do("eve", "recipe approve --recipe=s");
}

/* Each delegation has a scope of its own, so that an event can use no other. */
static void delegate(const char *scope)
{
    story.granted = records();
    (void)cli_run("delegation grant --principal=ci --scope=model/%s-* --events=train "
                  "--expires=20d --key=%s" SENT,
                  scope, story.responsible);
}

static json_t *ask(const char *command)
{
    ck_assert_msg(cli_run("%s --cluster=u --json", command) == 0, "%s", cli_run_err);
    return json_loads(cli_run_out, 0, NULL);
}

static void must_list(const char *status)
{
    json_t *list = ask("delegation list --all");

    ck_assert_str_eq(
        out_text_in(json_array_get(json_object_get(list, "delegations"), 0), "status"), status);
    json_decref(list);
}

/* ---- examples ---- */

START_TEST(a_further_suspension_does_not_postpone_an_interruption)
{
    open_service(LEVEL_NEWEST);
    delegate("a");
    team_do(ADMINS, "principal suspend --principal=ci --cause=investigation");
    json_auto_t *before = ask("delegation list --all");

    team_wait(TEAM_DAY_MS);
    team_do(ADMINS, "principal suspend --principal=ci --cause=misuse");
    json_auto_t *after = ask("delegation list --all");

    must_list("service_suspended");
    ck_assert(json_equal(json_object_get(before, "delegations"),
                         json_object_get(after, "delegations")));
    team_close();
}
END_TEST

START_TEST(a_delegation_ends_with_the_key_that_named_its_giver)
{
    open_service(LEVEL_NEWEST);
    const unsigned long long since = records();

    team_do("val", "principal update --principal=ci --responsible=ann");
    delegate("d");
    must_list("active");
    team_do(ADMINS, "key revoke --principal=val --public-key=val.pub --compromised-since=%llu",
            since);
    team_denied("ci", "an admin must repeat",
                "model create --model=d-1 --owner=ann --risk-tier=low");
    must_list("compromised");
    cli_must_print("\"since\"");
    team_close();
}
END_TEST

/* The service meets rule 1100 only in run 1. */
START_TEST(a_recipe_needs_the_approvals_of_a_permit_too)
{
    char text[1024];

    open_service(LEVEL_NEWEST);
    (void)snprintf(text, sizeof text,
                   "name: own\nroles: [approver, owner]\nrules:\n"
                   "- {id: 1100, permit: others%s}\n"
                   "- {id: 1101, permit: policies, events: [policy.published]}\n"
                   "- {id: 1200, permit: three, events: [stage.transitioned],\n"
                   "   clauses: [{recipe: {role: [approver], count: 3}}]}\n"
                   "- {id: 1300, require: one, events: [stage.transitioned],\n"
                   "   clauses: [{recipe: {role: [approver], count: 1}}]}\n",
                   _i == 0 ? ", clauses: [{actor_role: [owner]}]" : "");
    cli_run_write_text("own.yaml", text);
    team_do(ADMINS, "policy publish --policy=own --file=own.yaml");
    team_wait(2 * TEAM_DAY_MS);
    ck_assert_int_eq(cli_run("recipe show --recipe=s --cluster=u"), 0);
    ck_assert_int_eq(strstr(cli_run_out, "it needs 1 more approval") != NULL, _i == 0);
    team_close();
}
END_TEST

START_TEST(a_recipe_shows_and_asks_for_the_approval_that_it_lost)
{
    open_service(LEVEL_NEWEST);
    team_do(ADMINS, "principal suspend --principal=eve --cause=investigation");
    ck_assert_int_eq(cli_run("recipe show --recipe=s --cluster=u"), 0);
    cli_must_print("open; it needs 1 more approval");
    cli_must_print("it does not count, because the approver is suspended");
    ck_assert_ptr_null(strstr(cli_run_out, "compromised"));
    team_do(ADMINS, "principal reinstate --principal=eve");
    ck_assert_int_eq(cli_run("recipe show --recipe=s --cluster=u"), 0);
    cli_must_print("was suspended or lacked the role after approving");
    ck_assert_int_eq(cli_run("recipe list --cluster=u"), 0);
    cli_must_print("1 approval; it needs 1 more");
    ck_assert_int_eq(cli_run("pending --key=eve --cluster=u"), 0);
    cli_must_print("recipe/s");
    ck_assert_int_eq(cli_run("pending --key=val --cluster=u"), 0);
    ck_assert_ptr_null(strstr(cli_run_out, "recipe/s"));
    team_close();
}
END_TEST

START_TEST(a_command_says_which_consents_it_ends)
{
    static const struct {
        const char *command, *remark; /* NULL: it ends nothing */
    } cases[] = {
        {"principal suspend --principal=eve --cause=investigation",
         "recipe/s by principal/eve no longer counts, because the approver is suspended; a "
         "reinstatement does not restore it"},
        {"principal suspend --principal=ann --cause=investigation",
         "to principal/ci no longer counts, because its giver was suspended; a reinstatement"},
        {"principal suspend --principal=ci --cause=investigation", "ci is interrupted"},
        {"role revoke --principal=eve --role=approver",
         "after this event, recipe/s is no longer approved for production"},
        {"role revoke --principal=ann --role=owner", "its giver has kept no role"},
        {"key revoke --principal=eve --public-key=eve.pub", "that signed it was revoked"},
        {"key revoke --principal=ann --public-key=ann.pub", "its giver lost every key"},
        {"principal update --principal=ci --responsible=ria", "is no longer responsible"},
        {"principal suspend --principal=ria --cause=investigation", NULL},
        {"delegation revoke --principal=ci", NULL}};

    open_service(LEVEL_NEWEST);
    delegate("d");
    for (size_t i = 0; i < COUNT(cases); i++) {
        team_do(ADMINS, "%s --dry-run", cases[i].command);
        const char *wanted = cases[i].remark == NULL ? "after this event" : cases[i].remark;

        ck_assert_msg((strstr(cli_run_err, wanted) != NULL) == (cases[i].remark != NULL),
                      "%s:\n%s", cases[i].command, cli_run_err);
    }
    team_do(ADMINS, "key revoke --principal=ann --public-key=ann.pub --compromised-since=%llu",
            story.granted);
    cli_must_say("because it depends on a compromised key");
    cli_run_write_text("none.yaml",
                       "name: none\nroles: [owner]\nrules: [{id: 1100, permit: all}]\n");
    team_do(ADMINS, "policy publish --policy=none --file=none.yaml --delay=1h --dry-run");
    cli_must_say("when the policy takes effect, recipe/s is no longer approved for production, "
                 "because no rule");
    publish("owner", "count: 3");
    cli_must_say("recipe/s is no longer approved");
    ck_assert_ptr_null(strstr(cli_run_err, "the delegation of"));
    team_close();
}
END_TEST

START_TEST(a_stop_is_recorded_although_its_remarks_are_incomplete)
{
    open_service(LEVEL_NEWEST);
    for (unsigned i = 0; i < 21; i++) {
        team_do("ann", "recipe propose --recipe=s%u --file=s.yaml", i);
        team_do("val", "recipe approve --recipe=s%u", i);
        team_do("eve", "recipe approve --recipe=s%u", i);
    }
    team_do(ADMINS, "principal suspend --principal=eve --cause=investigation");
    cli_must_say("did not examine every recipe and delegation");
    cli_people_close();
}
END_TEST

START_TEST(a_long_list_comes_in_pages)
{
    open_service(LEVEL_NEWEST);
    for (unsigned i = 0; i < 260; i++) {
        delegate("d");
        team_do("ann", "delegation revoke --principal=ci");
        ledger_cluster_free_results();
    }
    json_t *list = ask("delegation list --all");

    ck_assert_uint_eq(json_array_size(json_object_get(list, "delegations")), 260);
    json_decref(list);
    cli_people_close();
}
END_TEST

/* ---- generated histories ---- */

static void replace_key(const char *person)
{
    char public[16];

    if (below(3) == 0)
        (void)cli_run("key revoke --principal=%s --public-key=%s.pub" BY_ADMINS, person,
                      person);
    else
        (void)cli_run(
            "key revoke --principal=%s --public-key=%s.pub --compromised-since=%llu" BY_ADMINS,
            person, person, story.granted - below(3));
    (void)snprintf(public, sizeof public, "%s.pub", person);
    ck_assert(remove(person) == 0 && remove(public) == 0);
    ck_assert_int_eq(cli_run("keygen --name=%s --out=%s", person, person), 0);
    (void)cli_run("key enrol --principal=%s --public-key=%s" BY_ADMINS, person, public);
}

/* The ledger may deny a step. */
static void take_step(void)
{
    static const char *const roles[] = {"owner", "approver"},
                             *const clauses[] = {"count: 1", "count: 2, max_age: 10d",
                                                 "count: 2, exclude: [requester]"};
    const char *person = people[below(COUNT(people))], *role = roles[below(2)];
    char scope[16];

    switch (below(14)) {
    case 0:
        if (cli_run("principal update --principal=ci --responsible=%s --key=%s" SENT, person,
                    people[below(COUNT(people))]) == 0)
            story.responsible = person;
        break;
    case 1:
        (void)cli_run("delegation revoke --principal=ci --key=%s" SENT, story.responsible);
        break;
    case 2:
        person = below(4) == 0 ? "ci" : person;
        (void)cli_run("principal suspend --principal=%s --cause=investigation" BY_ADMINS,
                      person);
        break;
    case 3:
        for (size_t i = 0; i <= COUNT(people); i++)
            (void)cli_run("principal reinstate --principal=%s" BY_ADMINS,
                          i == 0 ? "ci" : people[i - 1]);
        break;
    case 4:
        (void)cli_run("role revoke --principal=%s --role=%s" BY_ADMINS, person, role);
        break;
    case 5:
        (void)cli_run("role grant --principal=%s --role=%s %s --key=%s" SENT, person, role,
                      below(2) == 0 ? "--scope=model/m" : "--expires=15d",
                      people[below(COUNT(people))]);
        break;
    case 6:
        replace_key(below(2) == 0 ? story.responsible : person);
        break;
    case 7:
        team_wait(8 * TEAM_DAY_MS);
        break;
    case 8:
        publish(role, clauses[below(COUNT(clauses))]);
        break;
    case 9:
    case 10:
        (void)cli_run("recipe approve --recipe=s --key=%s" SENT, person);
        break;
    default:
        (void)snprintf(scope, sizeof scope, "d%u", story.names++);
        delegate(scope);
    }
}

static void compare_delegations(void)
{
    json_t *list = ask("delegation list --all"), *row;
    size_t i;

    json_array_foreach(json_object_get(list, "delegations"), i, row)
    {
        const char *scope =
            json_string_value(json_array_get(json_object_get(row, "scopes"), 0));
        const bool allowed =
            cli_run("model create --model=%.*s%u --owner=admin --risk-tier=low --key=ci" SENT,
                    (int)strlen(scope) - 1, scope, story.names++) == 0;

        ck_assert_msg(allowed == out_is(row, "status", "active"), "%s is %s:\n%s", scope,
                      out_text_in(row, "status"), cli_run_err);
    }
    json_decref(list);
}

/* The version does not match the recipe, but a denial names every rule that fails. */
static void compare_recipe(void)
{
    json_t *recipe = ask("recipe show --recipe=s"), *status = ask("status");
    const bool approved = out_true_in(recipe, "approved");

    ck_assert_int_eq(
        cli_run("promote --version=m/1 --environment=production --recipe=s --key=ci" SENT),
        TALLY_E_DENIED);
    ck_assert_msg(approved == (strstr(cli_run_out, "recipe_unapproved") == NULL &&
                               strstr(cli_run_err, "recipe_unapproved") == NULL),
                  "%s%s", cli_run_out, cli_run_err);
    ck_assert_uint_eq(json_array_size(json_object_get(status, "due")), approved ? 0 : 1);
    json_decref(recipe);
    json_decref(status);
}

static size_t count_delegations(const json_t *rows)
{
    size_t count = 0;

    for (size_t i = 0; i < json_array_size(rows); i++) {
        const json_t *row = json_array_get(rows, i);

        count += out_is(row, "what", "delegation") &&
                 strstr(out_text_in(row, "note"), "lapsed") == NULL;
    }
    return count;
}

/* The console and the overdue report must announce the same expiries. */
static void compare_deadlines(void)
{
    const uint64_t now_ms = ledger_cluster.run.chain.time_ms + TEAM_DAY_MS;
    char time[OUT_TIME_SIZE];
    json_t *console = NULL;

    team_wait(TEAM_DAY_MS);
    ck_assert_int_eq(deadlines_ask(NULL, now_ms, &console, NULL), TALLY_OK);
    cli_fleet_export();
    ck_assert_msg(cli_run("report overdue --from-log=log --json --at=%s",
                          out_time_ms(now_ms + 1000, time)) == 0,
                  "%s", cli_run_err);
    json_t *report = json_loads(cli_run_out, 0, NULL);

    ck_assert_uint_eq(count_delegations(console),
                      count_delegations(json_object_get(report, "rows")));
    json_decref(report);
    json_decref(console);
}

START_TEST(the_lists_predict_the_decisions)
{
    story.random = (uint64_t)_i;
    open_service(_i % 2 == 0 ? LEVEL_NEWEST : 4);
    delegate("first");
    for (unsigned step = 0; step < STEPS; step++) {
        if (_i % 4 == 1 && step == STEPS / 2) policy_run_upgrade(&ledger_cluster.run, 5);
        take_step();
        compare_delegations();
        compare_recipe();
        ledger_cluster_free_results();
    }
    compare_deadlines();
    team_close();
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("cli validity");
    TCase *tests = tcase_create("validity");

    tcase_set_timeout(tests, 60);
    tcase_add_test(tests, a_delegation_ends_with_the_key_that_named_its_giver);
    tcase_add_test(tests, a_recipe_shows_and_asks_for_the_approval_that_it_lost);
    tcase_add_test(tests, a_command_says_which_consents_it_ends);
    tcase_add_test(tests, a_stop_is_recorded_although_its_remarks_are_incomplete);
    tcase_add_test(tests, a_further_suspension_does_not_postpone_an_interruption);
    tcase_add_test(tests, a_long_list_comes_in_pages);
    tcase_add_loop_test(tests, the_lists_predict_the_decisions, 0, SEEDS);
    tcase_add_loop_test(tests, a_recipe_needs_the_approvals_of_a_permit_too, 0, 2);
    suite_add_tcase(suite, tests);
    return check_main(suite);
}
