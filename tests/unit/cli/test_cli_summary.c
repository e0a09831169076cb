/* Goal: a recording command first says what its event did, and never contradicts `tally check`.
 * Method: the example of every event type, and commands against a real ledger in memory. */
#include <check.h>
#include <string.h>

#include "auditor/log/cluster.h"
#include "base/count.h"
#include "base/text/text.h"
#include "formats/event/event_fields.h"
#include "formats/event/json/event_describe.h"
#include "formats/event/level.h"
#include "submit/event_phrase.h"
#include "support/check_main.h"
#include "support/command/cli_people.h"
#include "support/command/cli_run.h"
#include "support/command/cli_team.h"
#include "support/command/ledger_cluster.h"
#include "support/event_text.h"

/* Returns false if the event is invalid. */
static bool check_phrase(const json_t *json, struct region *region)
{
    struct tally_diag diag = {""};
    struct event event;

    if (event_text_decode(json, region_arena(region), &event, &diag) != TALLY_OK) return false;
    const struct event_phrase phrase =
        event_phrase_of(&event, &(struct event_referents){0}, region);

    ck_assert_msg(!text_same(phrase.past, "recorded the event"), "%s has no phrase",
                  event_type_name(event.type));
    ck_assert_msg(strpbrk(phrase.past, "?{}[]") == NULL, "%s", phrase.past);
    ck_assert_msg(phrase.next == NULL || strpbrk(phrase.next, "?{}[]") == NULL, "%s",
                  phrase.next);
    ck_assert_ptr_null(strstr(phrase.past, "record "));
    ck_assert_msg(
        text_begins(phrase.perfect + strcspn(phrase.perfect, " ") - 2, "ed ") ||
            text_word_in("set withdrawn", phrase.perfect, strcspn(phrase.perfect, " ")),
        "would have %s", phrase.perfect);
    return true;
}

START_TEST(every_type_has_a_phrase_without_each_optional_field)
{
    struct region *region = region_open();

    for (size_t i = 0; i < EVENT_TYPES_COUNT; i++) {
        const struct event_type_info *info = event_types[i];
        json_t *example = event_text_example(info->type, region_arena(region));

        if (info->type == EVENT_LEDGER_GENESIS) event_text_set(example, "actor", NULL);
        ck_assert_msg(check_phrase(example, region), "%s", info->name);
        for (size_t k = 0; k < info->payload->fields_count; k++) {
            json_t *copy = json_deep_copy(example);

            (void)json_object_del(json_object_get(copy, event_payload_name(info->type)),
                                  info->payload->fields[k].name);
            (void)check_phrase(copy, region);
            json_decref(copy);
        }
        json_decref(example);
    }
    region_close(region);
}
END_TEST

static void first_line_is(const char *line)
{
    ck_assert_msg(text_begins(cli_run_out, line) && cli_run_out[strlen(line)] == '\n',
                  "the first line is not '%s':\n%s", line, cli_run_out);
}

static void open_with_version(uint32_t level)
{
    team_open(level);
    team_adapter("a", 1, "");
    team_register("m/1", "a", "--trained-on=d");
}

#define REQUEST    "request m/1 --environment=production"
#define QUARANTINE "quarantine m/1 --cause=safety"
#define RELEASE    "release m/1 --report=report"
#define REVOKE     "revoke m/1 --cause=safety"
#define EVALUATE   "evaluate m/1 --category=safety --suite=s --tests=report --result="

static const struct {
    const char *who, *command, *line;
} life[] = {
    {"ann", REQUEST, "Requested approval of m/1 for production. It is not approved there yet."},
    {"val", "approve m/1",
     "Voted to approve m/1 for production. It is not approved there yet."},
    {"ops", "promote m/1 --environment=production --dry-run",
     "This dry run changed nothing. The command would have approved m/1 for production."},
    {"ops", "promote m/1 --environment=production", "Approved m/1 for production."},
    {"ops", "deploy start m/1 --endpoint=e",
     "Recorded the start of a deployment of m/1 to the endpoint e."},
    {"ops", "deploy activate --endpoint=e --root=a",
     "Recorded that m/1 is live at the endpoint e."},
    {"ann", "register m/2 --base=b --trained-on=d a",
     "Registered m/2. It is not approved yet."},
    {"ria", QUARANTINE, "Quarantined m/1. It may not run in any environment."},
    {"ria+rob", RELEASE,
     "Released m/1 from one quarantine. It may run in production (unverified)."},
    {"ria+rob", REVOKE, "Revoked m/1. It may not run in any environment."},
};

START_TEST(the_life_of_a_version_at_each_level)
{
    open_with_version((uint32_t)_i);
    first_line_is("Registered m/1. It is not approved yet.");
    cli_must_print(": tally show m/1\n");
    cli_must_print("\nunverified ");
    for (size_t i = 0; i < COUNT(life); i++) {
        team_do(life[i].who, "%s", life[i].command);
        first_line_is(life[i].line);
        if (strstr(life[i].command, "--dry-run") == NULL) cli_must_print("\nrecord ");
    }
    team_close();
}
END_TEST

static const struct {
    const char *who, *command, *cause;
} other_stops[] = {
    {"eve", EVALUATE "failed", "because a failed result applies to it."},
    {"ria", "dataset quarantine --dataset=d --cause=privacy",
     "because it depends on data that are in quarantine."},
    {"ria+rob", "base status --base=b --status=revoked",
     "because one of its inputs is revoked."},
    {"ria", "quarantine copy/1 --cause=security", "because a quarantine applies to it."},
    {"ria+rob", "revoke copy/1 --cause=security", "because a revocation applies to it."},
};

START_TEST(a_release_and_a_retry_name_the_stop_that_remains)
{
    open_with_version(LEVEL_NEWEST);
    team_register("copy/1", "a", "");
    team_approve("m/1");
    team_do("ria", QUARANTINE);
    team_do(other_stops[_i].who, "%s", other_stops[_i].command);
    team_do("ria+rob", RELEASE);
    cli_must_print("Released m/1 from one quarantine. It may not run in any environment, ");
    cli_must_print(other_stops[_i].cause);
    cli_must_print("what to do: tally show m/1\n");
    team_register("m/1", "a", "--trained-on=d --once");
    cli_must_print("An earlier attempt already registered m/1. It may not run in any ");
    cli_must_print(other_stops[_i].cause);
    team_close();
}
END_TEST

START_TEST(a_new_version_with_failed_weights_is_not_sent_to_approval)
{
    open_with_version(LEVEL_NEWEST);
    team_do("eve", EVALUATE "failed");
    team_adapter("saved", 1, "again");
    team_register("m/2", "saved", "");
    first_line_is("Registered m/2. It may not run in any environment, because a failed result "
                  "applies to it.");
    ck_assert_ptr_null(strstr(cli_run_out, "tally request"));
    team_close();
}
END_TEST

#define STILL " for production. It may run there under an existing approval (unverified)."

START_TEST(the_end_of_a_renewal_leaves_the_approval)
{
    open_with_version(LEVEL_NEWEST);
    team_approve("m/1");
    team_do("ann", REQUEST);
    first_line_is("Requested approval of m/1" STILL);
    team_do("val", "approve m/1");
    team_do("val", "withdraw m/1");
    first_line_is("Withdrew a vote to approve m/1" STILL);
    team_do("ann", "withdraw m/1");
    first_line_is("Withdrew a request to approve m/1" STILL);
    team_do("ann", REQUEST);
    team_do("val", "reject m/1 --cause=quality");
    first_line_is("Rejected the request to approve m/1" STILL);
    team_do("val", "withdraw m/1 --approval --environment=production");
    first_line_is("Withdrew an approval of m/1 for production. It is not approved there.");
    team_close();
}
END_TEST

static enum tally_err time_out(struct tally_client *client,
                               const struct tally_question *question,
                               const struct tally_answer **ret_answer, struct tally_diag *diag)
{
    (void)client;
    (void)question;
    (void)ret_answer;
    (void)diag;
    return TALLY_E_TIMEOUT;
}

START_TEST(a_stop_succeeds_although_its_state_is_unknown)
{
    static struct cluster_calls calls;

    open_with_version(LEVEL_NEWEST);
    calls = *cluster_calls;
    calls.answer = time_out;
    cluster_calls = &calls;
    team_do("ria+rob", REVOKE);
    first_line_is("Revoked m/1. Its current state could not be read; see 'tally show m/1'.");
    team_close();
}
END_TEST

static const struct cluster_calls *reliable;
static bool has_appended, searched_early;

static enum tally_err append_and_note(struct tally_client *client, const uint8_t *batch,
                                      size_t size, enum tally_ack ack,
                                      const struct tally_append_result **ret_result,
                                      struct tally_diag *diag)
{
    has_appended = true;
    return reliable->append(client, batch, size, ack, ret_result, diag);
}

static enum tally_err search_in_vain(struct tally_client *client,
                                     const struct tally_log_query *query,
                                     const struct log_filter *filter,
                                     const struct tally_log_result **ret_result,
                                     struct tally_diag *diag)
{
    if (query->type != EVENT_VERSION_REGISTERED)
        return reliable->search(client, query, filter, ret_result, diag);
    searched_early |= !has_appended;
    return TALLY_E_TIMEOUT;
}

START_TEST(a_stop_precedes_the_search_for_forms_and_survives_its_failure)
{
    static struct cluster_calls calls;

    open_with_version(LEVEL_NEWEST);
    reliable = cluster_calls;
    calls = *reliable;
    calls.append = append_and_note;
    calls.search = search_in_vain;
    cluster_calls = &calls;
    has_appended = searched_early = false;
    team_do("ria+rob", REVOKE " --json");
    ck_assert(has_appended && !searched_early);
    cli_must_say("other forms of m/1 may still run, because the search for them is incomplete");
    cli_must_print("\"remark\": \"other forms");
    team_close();
}
END_TEST

START_TEST(only_a_confirmed_record_is_announced)
{
    open_with_version(LEVEL_NEWEST);
    cli_as("ann", 0, REQUEST " --draft");
    ck_assert_int_eq(cli_run_out[0], '{');
    ledger_cluster.lose_answer = true;
    cli_as("ann", TALLY_E_TIMEOUT, REQUEST);
    ck_assert_ptr_null(strstr(cli_run_out, "Requested"));
    cli_as("ann", 0, REQUEST);
    first_line_is("An earlier attempt already requested approval of m/1 for production. It is "
                  "not approved there yet.");
    cli_as("ann", TALLY_E_DENIED, "approve m/1");
    ck_assert_ptr_null(strstr(cli_run_out, "Voted"));
    cli_as("ria", TALLY_E_SIGNERS, REVOKE " --with=rob.pub");
    ck_assert_ptr_null(strstr(cli_run_out, "Revoked"));
    team_close();
}
END_TEST

START_TEST(the_effects_of_an_unconfirmed_stop_are_only_expected)
{
    open_with_version(LEVEL_NEWEST);
    team_approve("m/1");
    team_do("ops", "deploy start m/1 --endpoint=e");
    team_do("ops", "deploy activate --endpoint=e --root=a");
    cli_as("ria", TALLY_E_SIGNERS, QUARANTINE " --with=rob.pub");
    cli_must_print("only if the event is recorded and allowed\nchanges ");
    ledger_cluster.lose_answer = true;
    cli_as("ria", TALLY_E_TIMEOUT, QUARANTINE);
    cli_must_print("only if the event is recorded and allowed\nchanges ");
    team_do("ria+rob", REVOKE);
    cli_must_print("environment.\nchanges ");
    team_close();
}
END_TEST

START_TEST(a_second_vote_counts_once)
{
    open_with_version(LEVEL_NEWEST);
    team_do("ann", REQUEST);
    team_do("val", "approve m/1");
    ck_assert_ptr_null(strstr(cli_run_err, "already voted"));
    team_do("val", "approve m/1");
    cli_must_say("this adds no vote, because you have already voted for this request");
    team_close();
}
END_TEST

START_TEST(a_second_promotion_blames_no_rule)
{
    open_with_version(LEVEL_NEWEST);
    team_approve("m/1");
    cli_as("ann", TALLY_E_DENIED, "promote m/1 --environment=production");
    cli_must_say("is already approved");
    ck_assert_msg(strstr(cli_run_err, "failed rules") == NULL, "%s", cli_run_err);
    team_close();
}
END_TEST

START_TEST(a_repeated_quarantine_is_recorded_and_says_so)
{
    open_with_version(LEVEL_NEWEST);
    team_do("rob", "quarantine m/1 --cause=safety");
    team_do("ria", "quarantine m/1 --cause=privacy");
    team_do("ria", "quarantine m/1 --cause=safety");
    ck_assert_ptr_null(strstr(cli_run_out, "repeats"));
    team_do("ria", "quarantine m/1 --cause=safety");
    cli_must_print("This repeats the quarantine for safety by principal/ria at ");
    cli_must_print(": allowed\n");
    team_do("ria", "dataset quarantine d --cause=privacy");
    team_do("ria", "dataset quarantine d --cause=privacy");
    cli_must_print("This repeats ");
    team_do("ria+rob", "dataset release d --comment=Reviewed.");
    team_do("ria", "dataset quarantine d --cause=privacy");
    ck_assert_ptr_null(strstr(cli_run_out, "repeats"));
    team_close();
}
END_TEST

START_TEST(a_retracted_version_is_not_called_retired)
{
    open_with_version(LEVEL_NEWEST);
    team_do("ria+rob", "retract m/1 --comment=Mistaken.");
    cli_must_print("because its registration is retracted.");
    team_close();
}
END_TEST

START_TEST(a_revoked_artifact_is_not_sent_to_a_new_registration)
{
    open_with_version(LEVEL_NEWEST);
    team_approve("m/1");
    team_do("ria+rob", REVOKE);
    cli_as("ops", TALLY_E_DENIED, "deploy start m/1 --endpoint=e");
    cli_must_say("next: replace the weights");
    ck_assert_ptr_null(strstr(cli_run_err, "register the artifact"));
    team_close();
}
END_TEST

START_TEST(a_list_counts_its_recorded_rows)
{
    open_with_version(LEVEL_NEWEST);
    cli_run_write_text("list.csv", "version,environment\nm/1,production\nm/9,production\n");
    cli_as("ann", TALLY_E_DENIED, "request --list=list.csv --dry-run");
    first_line_is("No request has been added.");
    cli_as("ann", TALLY_E_DENIED, "request --list=list.csv --ack=committed");
    first_line_is("Recorded the request for 1 of 2 rows (unverified).");
    team_close();
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("cli summary");
    TCase *all = tcase_create("all");

    tcase_add_test(all, every_type_has_a_phrase_without_each_optional_field);
    tcase_add_loop_test(all, the_life_of_a_version_at_each_level, 1, LEVEL_NEWEST + 1);
    tcase_add_loop_test(all, a_release_and_a_retry_name_the_stop_that_remains, 0,
                        COUNT(other_stops));
    tcase_add_test(all, a_new_version_with_failed_weights_is_not_sent_to_approval);
    tcase_add_test(all, the_end_of_a_renewal_leaves_the_approval);
    tcase_add_test(all, a_stop_succeeds_although_its_state_is_unknown);
    tcase_add_test(all, a_stop_precedes_the_search_for_forms_and_survives_its_failure);
    tcase_add_test(all, only_a_confirmed_record_is_announced);
    tcase_add_test(all, the_effects_of_an_unconfirmed_stop_are_only_expected);
    tcase_add_test(all, a_second_vote_counts_once);
    tcase_add_test(all, a_second_promotion_blames_no_rule);
    tcase_add_test(all, a_repeated_quarantine_is_recorded_and_says_so);
    tcase_add_test(all, a_retracted_version_is_not_called_retired);
    tcase_add_test(all, a_revoked_artifact_is_not_sent_to_a_new_registration);
    tcase_add_test(all, a_list_counts_its_recorded_rows);
    suite_add_tcase(suite, all);
    return check_main(suite);
}
