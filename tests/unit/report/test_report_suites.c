/* Goal: the inventory shows a suite as passed only if the ledger counts the pass.
 * Method: commands against a real ledger in memory, then the report on its export. */
#include <check.h>

#include "base/count.h"
#include "support/check_main.h"
#include "support/command/cli_fleet.h"
#include "support/command/cli_people.h"
#include "support/command/cli_run.h"

#define EVALUATE "evaluate --tests=report --category=quality --suite=holdout "
#define FULL     "--metrics=acc=0.9 --samples=5000"
#define MISS     "--metrics=acc=0.7 --samples=5000"
#define SMALL    "--metrics=acc=1 --samples=10 --result=passed"

static const char policy[] =
    "name: own\nroles: [evaluator]\nrules:\n  - {id: 1100, permit: all}\n"
    "  - {id: 1200, require: gate, events: [stage.transitioned], clauses: [{evidence:\n"
    "      {kind: quality, min_samples: 500, metrics: [{name: acc, at_least: 0.8}]}}]}\n";

/* What is recorded after a/1 was approved with a full run. a/2 has the same weights. */
static const struct {
    const char *runs[2];
    const char *shown;
} histories[] = {
    {{"--version=a/1 " MISS, "--version=a/1 " SMALL}, "\"failed\""},
    {{"--version=a/2 " MISS, "--version=a/1 " SMALL}, "\"failed\""},
    {{"--version=a/1 " MISS, "--version=a/1 " FULL}, "\"measured\""},
    {{"--version=a/1 " SMALL}, "\"measured\""},
};

START_TEST(a_suite_is_shown_as_the_ledger_judges_it)
{
    cli_run_write_text("own.yaml", policy);
    cli_fleet_as("admin", 0, "policy publish --policy=own --file=own.yaml");
    cli_fleet_register("a/1", 1, "");
    cli_fleet_register("a/2", 1, "");
    cli_fleet_as("evaluator", 0, EVALUATE "--version=a/1 " FULL);
    cli_fleet_approve("a/1");
    for (size_t i = 0; i < 2 && histories[_i].runs[i] != NULL; i++)
        cli_fleet_as("evaluator", 0, EVALUATE "%s", histories[_i].runs[i]);
    cli_fleet_export();
    ck_assert_int_eq(cli_run("report inventory --from-log=log --trust=trust --jobs=1 --json"),
                     0);
    cli_must_print(histories[_i].shown);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("report_suites");
    TCase *all = tcase_create("all");

    tcase_add_checked_fixture(all, cli_fleet_open, cli_people_close);
    tcase_add_loop_test(all, a_suite_is_shown_as_the_ledger_judges_it, 0, COUNT(histories));
    suite_add_tcase(suite, all);
    return check_main(suite);
}
