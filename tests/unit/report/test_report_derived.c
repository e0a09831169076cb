/* Goal: `report derived` lists the users of an input, and tells how each uses it. Method:
 * commands against a ledger in memory, then reports on its export. The property Impact of
 * tests/eligibility checks that the list is complete. */
#include <check.h>
#include <jansson.h>
#include <string.h>

#include "formats/event/level.h"
#include "support/check_main.h"
#include "support/command/cli_fleet.h"
#include "support/command/cli_people.h"
#include "support/command/cli_run.h"
#include "support/command/cli_serving.h"

#define AS cli_fleet_as

static json_t *report;

static void teardown(void)
{
    json_decref(report);
    report = NULL;
    cli_people_close();
}

/* Returns the number of rows. */
static size_t ask(const char *words)
{
    const int status = cli_run("report %s --from-log=log --trust=trust --jobs=1 --json", words);

    ck_assert_msg(status == 0, "%s: %d: %s", words, status, cli_run_err);
    json_decref(report);
    report = json_loads(cli_run_out, 0, NULL);
    return json_array_size(json_object_get(report, "rows"));
}

static void expect(size_t row, const char *column, const char *want)
{
    const char *text = json_string_value(
        json_object_get(json_array_get(json_object_get(report, "rows"), row), column));

    ck_assert_msg(text != NULL && strcmp(text, want) == 0, "row %zu has no %s '%s':\n%.3000s",
                  row, column, want, cli_run_out);
}

START_TEST(derived_follows_merges)
{
    cli_fleet_register("a/1", 1, "--trained-on=d");
    cli_fleet_register("a/2", 2, "--merges=a/1");
    AS("author", 0, "base register --base=merged a2");
    cli_fleet_register("c/1", 3, "");
    cli_serving_write("c2", 4);
    AS("author", 0, "register --model=c --version=2 --base=base/merged c2");
    cli_fleet_export();
    ck_assert_uint_eq(ask("derived --dataset=dataset/d"), 3);
    expect(1, "subject", "model/a/version/2");
    expect(2, "subject", "model/c/version/2");
}
END_TEST

static void expect_first(size_t row, const char *column, const char *want)
{
    const json_t *cell =
        json_object_get(json_array_get(json_object_get(report, "rows"), row), column);

    ck_assert_pstr_eq(json_string_value(json_array_get(cell, 0)), want);
}

/* c/1 has the weights of a/1, and does not name its data. Only c/1 serves. */
START_TEST(derived_follows_weights_and_shows_what_serves)
{
    cli_fleet_register("a/1", 1, "--trained-on=d");
    cli_fleet_register("a/2", 2, "");
    cli_fleet_register("c/1", 1, "");
    cli_fleet_wait(1);
    cli_fleet_approve("c/1");
    cli_fleet_deploy("c/1", "");
    AS("everyone", 0, "dataset quarantine --dataset=d --cause=privacy");
    cli_fleet_export();
    ck_assert_uint_eq(ask("derived --dataset=d"), 2);
    expect(1, "subject", "model/c/version/1");
    expect(1, "use", "it has weights that were built from dataset/d");
    expect(1, "link", "by_maker");
    expect_first(1, "serving", "production:endpoint/e");
    expect_first(1, "answers", "production:data_quarantined");
    expect(0, "use", "it was trained on dataset/d");
    ck_assert_uint_eq(ask("derived --dataset=d --on=2023-11-14"), 2);
    expect(1, "subject", "model/c/version/1");
    expect_first(1, "serving", NULL);
    /* A finding against the later registration stops the earlier one, too. */
    ck_assert_uint_eq(ask("derived --version=c/1"), 1);
    expect(0, "use", "it has weights of model/c/version/1");
    ck_assert_int_eq(cli_run("report derived --base=b --from-log=log --trust=trust --csv"), 0);
    ck_assert_ptr_nonnull(strstr(cli_run_out, ",manifest_root,tests,signers,use,"));
    ck_assert_int_eq(cli_run("report derived --base=b --from-log=log --at=-1d --to=-1d"),
                     TALLY_E_INVALID);
}
END_TEST

/* The withdrawal blocks new approvals of a/1, so both directions must show it. */
START_TEST(data_that_are_named_later_count)
{
    cli_fleet_register("a/1", 1, "");
    cli_fleet_register("c/1", 1, "--trained-on=d");
    AS("everyone", 0, "dataset withdraw --dataset=d --scope=all --records-count=1");
    cli_fleet_export();
    ck_assert_uint_eq(ask("derived --dataset=d"), 2);
    expect(0, "link", "by_others");
    expect(ask("bundle --version=a/1") - 1, "event", "dataset.consent_withdrawn");
    ck_assert_int_eq(cli_run("report pack --version=a/1 --from-log=log --trust=trust --out=p"),
                     0);
    ck_assert_int_eq(cli_run("verify --trust=trust p"), 0);
}
END_TEST

/* An audit and a mirror find the weaker relations in different ways. */
static size_t ask_either(int mode, const char *words)
{
    char line[128];

    (void)snprintf(line, sizeof line, "%s%s", words, mode == 0 ? "" : " --state=s");
    return ask(line);
}

START_TEST(a_retracted_claim_and_its_weights_are_listed)
{
    cli_fleet_register("a/1", 1, "--trained-on=d");
    cli_fleet_register("a/3", 3, "");
    AS("everyone", 0,
       "retract --subject=model/a/version/1 --file=a1/README.md --with=approver");
    cli_fleet_register("a/2", 1, "");
    cli_fleet_register("c/1", 2, "--merges=a/2");
    cli_fleet_export();
    ck_assert_uint_eq(ask_either(_i, "derived --dataset=d"), 3);
    expect(0, "relation", "retracted");
    expect(1, "relation", "retracted_weights");
    expect(1, "use",
           "it has weights of model/a/version/1, which has a retracted claim to use dataset/d");
    expect(2, "subject", "model/c/version/1");
    expect(2, "relation", "retracted_weights");
}
END_TEST

START_TEST(versions_that_were_only_tested_are_listed)
{
    static const char evaluate[] = "evaluate --category=quality --suite=s --result=passed";

    cli_serving_write("part", 8);
    cli_serving_write("other", 9);
    AS("everyone", 0, "dataset register --dataset=part --derived-from=d part");
    cli_fleet_register("a/1", 1, "--trained-on=d");
    cli_fleet_register("a/2", 2, "");
    cli_fleet_register("a/3", 3, "");
    cli_fleet_register("a/4", 4, "");
    AS("everyone", 0, "%s --version=a/1 --tests=other --tested-on=d", evaluate);
    AS("everyone", 0, "%s --version=a/2 --tests=other --tested-on=d", evaluate);
    AS("everyone", 0, "%s --version=a/4 --tests=other/adapter_model.safetensors", evaluate);
    cli_fleet_wait(1);
    AS("everyone", 0, "%s --version=a/3 --tests=part", evaluate);
    cli_fleet_export();
    ck_assert_uint_eq(ask_either(_i, "derived --dataset=d"), 3);
    expect(0, "relation", "");
    expect(1, "relation", "tested");
    expect(1, "use", "it was tested on dataset/d");
    expect(2, "use", "it was tested on dataset/part, which is derived from dataset/d");
    ck_assert_uint_eq(ask_either(_i, "derived --dataset=d --on=2023-11-14"), 2);
    ck_assert_uint_eq(ask_either(_i, "derived --dataset=part"), 1);
}
END_TEST

static void open_older(void)
{
    cli_people_open_level(4);
}

/* Below feature level 5, only the records connect a run with its code. */
START_TEST(code_has_users_at_an_older_level)
{
    AS("author", 0, "base register --base=b %064x", 1U);
    AS("author", 0, "model create --model=a --owner=author --risk-tier=low");
    AS("author", 0, "code register --code=train bytes");
    AS("author", 0,
       "run start --run=a/r --base=b --code=train --method=lora --hyper-parameters=report");
    cli_serving_write("a1", 1);
    AS("author", 0, "run complete --run=a/r --flop=1 --output-root=a1");
    AS("author", 0, "register --model=a --version=1 --base=b --run=r a1");
    cli_fleet_register("a/2", 2, "--merges=a/1");
    cli_fleet_register("a/3", 3, "");
    cli_fleet_export();
    ck_assert_uint_eq(ask(_i == 0 ? "derived --code=train" : "derived --code=train --state=s"),
                      2);
    expect(1, "use",
           "it is made from model/a/version/1, which was produced by model/a/run/r, which "
           "executed code/train");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("report_derived");
    TCase *all = tcase_create("all"), *older = tcase_create("older");

    tcase_add_checked_fixture(all, cli_fleet_open, teardown);
    tcase_add_test(all, derived_follows_merges);
    tcase_add_test(all, derived_follows_weights_and_shows_what_serves);
    tcase_add_test(all, data_that_are_named_later_count);
    tcase_add_loop_test(all, a_retracted_claim_and_its_weights_are_listed, 0, 2);
    tcase_add_loop_test(all, versions_that_were_only_tested_are_listed, 0, 2);
    suite_add_tcase(suite, all);
    tcase_add_checked_fixture(older, open_older, teardown);
    tcase_add_loop_test(older, code_has_users_at_an_older_level, 0, 2);
    suite_add_tcase(suite, older);
    return check_main(suite);
}
