/* Goal: the console and the overdue report list the expiry of a recipe by the notifier's rule.
 * Method: commands on a ledger in memory, under a policy that needs two approvals. */
#include <jansson.h>
#include <stdio.h>
#include <string.h>

#include "base/os/clock.h"
#include "formats/event/level.h"
#include "output/out.h"
#include "status/deadlines.h"
#include "support/check_main.h"
#include "support/command/cli_fleet.h"
#include "support/command/cli_people.h"
#include "support/command/cli_run.h"
#include "support/command/cli_team.h"
#include "support/command/ledger_cluster.h"
#include "support/folder.h"

#define ADMINS "admin+everyone"

static void open_pipeline(void)
{
    static const char *const people[] = {"ann", "val", "eve"};

    cli_people_open_level(LEVEL_NEWEST);
    ledger_cluster.run.chain.time_ms = clock_wall_ms();
    team_do("admin", "environment register --environment=production --kind=production");
    team_do(ADMINS, "policy publish --policy=pipeline");
    for (size_t i = 0; i < sizeof people / sizeof people[0]; i++) {
        ck_assert_int_eq(cli_run("keygen --name=%s --out=%s", people[i], people[i]), 0);
        team_do(ADMINS, "principal register --principal=%s --kind=human", people[i]);
        team_do(ADMINS, "key enrol --principal=%s --public-key=%s.pub", people[i], people[i]);
        team_do(ADMINS, "role grant --principal=%s --role=%s", people[i],
                i == 0 ? "author" : "approver");
    }
    team_do(ADMINS, "principal register --principal=ci --kind=service");
    team_whole("base", 1);
    team_do("ann", "base register --base=b base");
    team_do("ann", "code register --code=t bytes");
    team_do("ann", "dataset register --dataset=d bytes");
    cli_run_write_text("s.yaml", "models: [m]\nenvironment: production\nbases: [b]\ncode: [t]\n"
                                 "data: [d]\nservice: ci\nexpires: 10d\n"
                                 "suites: [{category: quality, suite: s, tests: report,\n"
                                 "          metrics: [{name: auc, at_least: 0.8}]}]\n");
}

/* Returns what the console lists about recipe/s in so many days. */
static const char *console_lists(uint64_t days)
{
    static char listed[64];
    json_t *list = NULL, *row;
    size_t i;

    listed[0] = '\0';
    ledger_cluster.run.chain.time_ms += days * TEAM_DAY_MS;
    ck_assert_int_eq(deadlines_ask(NULL, clock_wall_ms() + days * TEAM_DAY_MS, &list, NULL), 0);
    ledger_cluster.run.chain.time_ms -= days * TEAM_DAY_MS;
    json_array_foreach(list, i, row)
    {
        const size_t at = strlen(listed);

        if (strcmp(out_text_in(row, "subject"), "recipe/s") == 0)
            (void)snprintf(listed + at, sizeof listed - at, "%s;", out_text_in(row, "what"));
    }
    json_decref(list);
    return listed;
}

static bool is_overdue(uint64_t days)
{
    char time[OUT_TIME_SIZE];

    if (cli_run_exists("log")) folder_remove("log");
    cli_fleet_export();
    ck_assert_msg(cli_run("report overdue --from-log=log --at=%s",
                          out_time_s((clock_wall_ms() + days * TEAM_DAY_MS) / 1000, time)) == 0,
                  "%s", cli_run_err);
    return strstr(cli_run_out, "recipe/s") != NULL;
}

START_TEST(the_expiry_of_a_recipe_is_listed_once)
{
    open_pipeline();
    team_do("ann", "recipe propose --recipe=s --file=s.yaml");
    ck_assert_str_eq(console_lists(0), "proposal;");
    ck_assert(!is_overdue(11));
    team_do("val", "recipe approve --recipe=s");
    ck_assert_str_eq(console_lists(0), "proposal;");
    team_do("eve", "recipe approve --recipe=s");
    ck_assert_str_eq(console_lists(0), "recipe;");
    ck_assert(!is_overdue(9));
    ck_assert_str_eq(console_lists(11), "recipe;");
    ck_assert(is_overdue(11));
    ck_assert_str_eq(console_lists(25), "");
    ck_assert(!is_overdue(25));
    team_do("val", "recipe withdraw --recipe=s");
    ck_assert_str_eq(console_lists(11), "");
    ck_assert(!is_overdue(11));
    team_close();
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("recipe deadlines");
    TCase *tests = tcase_create("recipes");

    tcase_add_test(tests, the_expiry_of_a_recipe_is_listed_once);
    suite_add_tcase(suite, tests);
    return check_main(suite);
}
