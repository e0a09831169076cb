/* Goal: the JSON of a review lists each concern with its kind, its severity and its facts, and
 * the text shows the same concerns. Method: commands against a ledger in memory. */
#include <jansson.h>
#include <string.h>

#include "base/text/out_values.h"
#include "formats/event/level.h"
#include "support/check_main.h"
#include "support/command/cli_people.h"
#include "support/command/cli_run.h"
#include "support/command/cli_shared.h"
#include "support/command/cli_team.h"

#define EVALUATE "evaluate --category=quality --suite=holdout --tests=report --version=m/2 "
#define REQUEST  "request --version=m/2 --environment=production"
#define PENDING  "pending --cluster=u --version=m/2"

static json_t *review;

static void setup(void)
{
    team_open(LEVEL_NEWEST);
    team_adapter("a", 1, "");
    team_register("m/1", "a", "");
    team_adapter("b", 2, "");
    team_register("m/2", "b", "");
}

static void read_review(void)
{
    ck_assert_int_eq(cli_run(PENDING " --json"), 0);
    json_decref(review);
    review = json_loads(cli_run_out, 0, NULL);
    ck_assert_ptr_nonnull(review);
}

/* Returns the first concern of this kind, or NULL. */
static const json_t *find(const char *kind)
{
    const json_t *request = json_array_get(json_object_get(review, "requests"), 0);
    const json_t *concerns = json_object_get(request, "concerns");

    ck_assert_msg(json_is_array(concerns), "%s", cli_run_out);
    JSON_EACH (concerns, concern)
        if (out_is(concern, "kind", kind)) return concern;
    return NULL;
}

static const json_t *must_find(const char *kind, const char *severity)
{
    const json_t *concern = find(kind);

    ck_assert_msg(concern != NULL, "no %s in %s", kind, cli_run_out);
    ck_assert_str_eq(out_text_in(concern, "severity"), severity);
    ck_assert_str_ne(out_text_in(concern, "text"), "");
    return concern;
}

START_TEST(a_missed_threshold_is_a_danger_and_missing_votes_are_no_concern)
{
    cli_run_write_text("own.yaml",
                       "name: own\nroles: [approver]\nrules:\n  - {id: 1100, permit: all}\n"
                       "  - {id: 1200, require: gate, events: [stage.transitioned], clauses: "
                       "[{approvals: {count: 2, role: [approver]}}, {evidence: {kind: quality, "
                       "metrics: [{name: auc, at_least: 0.8}]}}]}\n");
    team_do("admin+everyone", "policy publish --policy=own --file=own.yaml");
    team_wait(2 * TEAM_DAY_MS);
    team_do("eve", EVALUATE "--result=passed --metrics=auc=0.5");
    team_do("ann", REQUEST);
    read_review();
    ck_assert_str_eq(out_text_in(must_find("missed_threshold", "danger"), "metric"), "auc");
    ck_assert_str_eq(out_text_in(find("missed_threshold"), "suite"), "holdout");
    ck_assert_ptr_nonnull(
        strstr(out_text_in(must_find("unmet_requirement", "warning"), "requirement"), "auc"));

    team_do("eve", EVALUATE "--result=passed --metrics=auc=0.9");
    read_review();
    ck_assert_ptr_null(find("missed_threshold"));
    ck_assert_ptr_null(find("unmet_requirement"));
    const json_t *warning = must_find("named_warning", "warning");

    ck_assert_str_eq(out_text_in(warning, "type"), "passed_after_misses");
    ck_assert_str_eq(out_text_in(warning, "suite"), "holdout");
}
END_TEST

START_TEST(a_failure_and_a_quarantine_are_dangers)
{
    team_do("ann", REQUEST);
    team_do("eve", EVALUATE "--result=failed");
    read_review();
    ck_assert_str_eq(out_text_in(must_find("blocking_result", "danger"), "suite"), "holdout");
    ck_assert_uint_eq(strlen(out_text_in(find("blocking_result"), "event")), 64);
    ck_assert_ptr_null(find("failed_evaluation"));

    team_do("ria", "quarantine --version=m/2 --cause=safety");
    read_review();
    (void)must_find("finding", "danger");
    ck_assert_int_eq(
        json_integer_value(json_object_get(must_find("setbacks", "warning"), "count")), 1);
}
END_TEST

START_TEST(the_text_shows_a_listed_warning)
{
    cli_run_write_text(
        "results.json",
        "{\"results\": {\"holdout\": {\"acc,none\": 0.9}}, \"configs\": {\"holdout\": {}}, "
        "\"versions\": {\"holdout\": 1}, \"config\": {\"model\": \"hf\", "
        "\"model_args\": \"pretrained=acme/llama,peft=a\"}}");
    team_do("eve", EVALUATE "--result=passed --report=results.json");
    team_do("ann", REQUEST);
    read_review();
    cli_must_print("\"may_be_other_model\": true");
    const json_t *concern = must_find("other_model", "warning");

    ck_assert_str_eq(out_text_in(concern, "suite"), "holdout");
    ck_assert_int_eq(cli_run(PENDING), 0);
    cli_must_print(out_text_in(concern, "text"));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("cli concerns");
    TCase *all = tcase_create("all");

    cli_shared_fixture(all, setup, team_close);
    tcase_add_test(all, a_missed_threshold_is_a_danger_and_missing_votes_are_no_concern);
    tcase_add_test(all, a_failure_and_a_quarantine_are_dangers);
    tcase_add_test(all, the_text_shows_a_listed_warning);
    suite_add_tcase(suite, all);
    return check_main(suite);
}
