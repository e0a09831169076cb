/* Goal: natural input to a recording command works, or gets the right command.
 * Method: commands against a real ledger in memory; suggested commands are run as printed. */
#include <check.h>
#include <stdio.h>
#include <string.h>

#include "base/text/out_values.h"
#include "base/text/text.h"
#include "cli/cli_help.h"
#include "client/documents/document.h"
#include "client/workflow/notes.h"
#include "formats/event/level.h"
#include "support/check_main.h"
#include "support/command/cli_people.h"
#include "support/command/cli_run.h"
#include "support/command/cli_team.h"

#define CONNECTION " --cluster=u --ack=committed"

enum { LINE_SIZE = 512 };

static void set_up(void)
{
    team_open(LEVEL_NEWEST);
    team_adapter("a", 1, "");
    team_register("m/1", "a", "");
    team_approve("m/1");
}

static void replace(char line[LINE_SIZE], const char *placeholder, const char *value)
{
    char *at = strstr(line, placeholder), rest[LINE_SIZE];

    if (at == nullptr) return;
    (void)snprintf(rest, sizeof rest, "%s", at + strlen(placeholder));
    (void)snprintf(at, LINE_SIZE - (size_t)(at - line), "%s%s", value, rest);
}

/* Returns the suggested command without "tally", and with a value for each placeholder. */
static const char *suggested(char line[LINE_SIZE])
{
    const char *next = strstr(cli_run_err, "next: tally ");
    const char *causes = strstr(cli_run_err, "CAUSE is one of ");
    char cause[LINE_SIZE] = "";

    ck_assert_msg(next != nullptr, "%s", cli_run_err);
    (void)sscanf(next, "next: tally %511[^\n]", line);
    if (causes != nullptr) (void)sscanf(causes, "CAUSE is one of %511[a-z]", cause);
    replace(line, "CAUSE", cause);
    replace(line, "SCOPE", "all");
    replace(line, "VERSION", "1");
    replace(line, "TEXT", "Reviewed.");
    return line;
}

/* ---- a subject of another kind ---- */

static const struct {
    const char *typed, *meant;
    const char *answer; /* about m/1 afterwards, or nullptr */
} stops[] = {
    {"revoke base/b --cause=security", "base status b --status=revoked", "input_revoked"},
    {"revoke b", "base status b --status=revoked", "input_revoked"},
    {"revoke --version base/b", "base status b --status=revoked", "input_revoked"},
    {"revoke model/m --cause=safety", "revoke m/1 --cause=safety", "revoked"},
    {"dataset quarantine m/1 --cause=safety", "quarantine m/1 --cause=safety", "quarantined"},
    {"dataset quarantine b --cause=safety", "quarantine base/b --cause=safety", nullptr},
    {"quarantine dataset/d --cause=privacy", "dataset quarantine d --cause=privacy", nullptr},
    {"withdraw dataset/d --scope=all", "dataset withdraw d --scope=all", nullptr},
    {"deprecate base/b --cause=age", "base status b --status=deprecated", nullptr},
};

START_TEST(a_stop_of_another_kind_gets_its_command)
{
    char line[LINE_SIZE];

    ck_assert_int_ne(cli_run("%s --key=ria --with=rob" CONNECTION, stops[_i].typed), 0);
    ck_assert_ptr_null(strstr(cli_run_err, "model/base/"));
    ck_assert_msg(text_begins(suggested(line), stops[_i].meant), "%s", cli_run_err);
    team_answer("a", "yes");
    ck_assert_msg(cli_run("%s", line) == 0, "%s: %s", line, cli_run_err);
    if (stops[_i].answer != nullptr) team_answer("a", stops[_i].answer);
}
END_TEST

/* The suggestion may be denied, or find nothing to end. It must never be invalid, get advice
 * itself, lose --dry-run, or answer a stop with a release. */
START_TEST(every_command_and_kind_gets_a_command_that_runs)
{
    static const char *const commands[] = {"quarantine",
                                           "release",
                                           "revoke",
                                           "retire",
                                           "deprecate",
                                           "withdraw",
                                           "model archive",
                                           "dataset quarantine",
                                           "dataset release",
                                           "dataset withdraw",
                                           "principal suspend",
                                           "principal reinstate",
                                           "hold release",
                                           "recipe withdraw"};
    static const char *const subjects[] = {
        "base/b",     "dataset/d",          "model/m", "model/m/version/1", "principal/eve",
        "endpoint/e", "environment/staging"};
    char line[LINE_SIZE];

    for (size_t i = 0; i < COUNT(commands); i++)
        for (size_t k = 0; k < COUNT(subjects); k++) {
            const struct workflow *row = workflow_named(commands[i]);
            const enum event_subject_kind kind = event_subject_kind(subjects[k], nullptr);

            if (kind == event_type_info(row->type)->subject ||
                (kind == SUBJECT_BASE && workflow_word_in("quarantine release", row->name)))
                continue;
            ck_assert_int_ne(cli_run("%s %s --key=ria --with=rob --dry-run" CONNECTION,
                                     row->name, subjects[k]),
                             0);
            if (text_begins(suggested(line), "show ")) {
                ck_assert_ptr_nonnull(strstr(line, subjects[k]));
                continue;
            }
            ck_assert_ptr_nonnull(strstr(line, " --dry-run"));
            ck_assert_int_eq(cli_named(row->name)->is_stop,
                             strstr(line, "release") == nullptr &&
                                 strstr(line, "reinstate") == nullptr);
            const int status = cli_run("%s", line);

            ck_assert_msg(
                (status == 0 || status == TALLY_E_DENIED || status == TALLY_E_NOT_FOUND) &&
                    strstr(cli_run_err, "this command takes") == nullptr,
                "%s: %d %s", line, status, cli_run_err);
        }
}
END_TEST

/* Another command that permits something is suggested only if it is the typed verb, with the
 * subject's kind before it. */
START_TEST(no_suggestion_permits_more_than_the_typed_command)
{
    static const char *const subjects[] = {
        "base/b",    "b",    "dataset/d",  "d", "model/m",       "m",   "m/1",
        "hold/case", "case", "endpoint/e", "e", "principal/eve", "eve", "model/m/version/1"};
    const struct workflow *row = nullptr;
    char line[LINE_SIZE], own[LINE_SIZE];

    team_do("everyone", "hold place case --scope=model/m --authority=court --comment=Ordered.");
    for (size_t n = 0; (row = workflow_row(n)) != nullptr; n++)
        for (size_t k = 0; k < COUNT(subjects); k++) {
            (void)cli_run("%s %s --key=ria --dry-run" CONNECTION, row->name, subjects[k]);
            if (strstr(cli_run_err, "this command takes") == nullptr) continue;
            (void)suggested(line);
            (void)snprintf(own, sizeof own, "%s ", row->name);
            const bool permits = strstr(line, "release") != nullptr ||
                                 strstr(line, "reinstate") != nullptr ||
                                 strstr(line, "approve") != nullptr;

            if (!permits || text_begins(line, own)) continue;
            ck_assert_msg(text_same(row->name, "release") &&
                              (text_begins(line, "dataset release d") ||
                               text_same(subjects[k], "hold/case")),
                          "%s %s: %s", row->name, subjects[k], line);
        }
}
END_TEST

START_TEST(a_compromise_is_not_left_out_of_a_revocation)
{
    static const char *const options[] = {"--compromised", "--cause=compromised"};

    ck_assert_int_eq(
        cli_run("revoke rob --public-key=rob.pub %s --key=admin" CONNECTION, options[_i]),
        CLI_USAGE);
    cli_must_say("next: tally key revoke rob --public-key=rob.pub --compromised-since=TIME ");
    ck_assert_ptr_null(strstr(cli_run_err, "left out"));
}
END_TEST

START_TEST(a_verb_after_a_kind_gets_a_command_that_runs)
{
    static const char signers[] = "--key=ria --with=rob --dry-run";
    static const char *const guesses[][3] = {
        {"base show b", "show base/b", ""},
        {"user get ann", "show principal/ann", ""},
        {"dataset show dataset/d", "show dataset/d", ""},
        {"dataset retract d", "retract dataset/d", signers},
        {"base quarantine b", "quarantine base/b", signers},
        {"base revoke b", "base status b --status=revoked", signers},
        {"role list", "principal list", ""},
    };
    char line[LINE_SIZE];

    for (size_t i = 0; i < COUNT(guesses); i++) {
        ck_assert_int_eq(cli_run("%s", guesses[i][0]), CLI_USAGE);
        const char *meant = strstr(cli_run_err, "mean 'tally ");

        ck_assert_msg(meant != nullptr && sscanf(meant, "mean 'tally %511[^']", line) == 1 &&
                          text_begins(line, guesses[i][1]),
                      "%s", cli_run_err);
        replace(line, "CAUSE", "safety");
        ck_assert_msg(cli_run("%s --cluster=u %s", line, guesses[i][2]) == 0, "%s: %s", line,
                      cli_run_err);
    }
}
END_TEST

START_TEST(a_guessed_option_or_argument_gets_the_real_one)
{
    static const char *const guesses[][2] = {
        {"log --since=yesterday", "did you mean --from?"},
        {"log --until=2026-03-01", "did you mean --to?"},
        {"report approvals --month=2026-12", "did you mean --from=2026-12 --to=2027-01?"},
        {"key revoke rob --compromised", "did you mean --compromised-since?"},
        {"get dd6c5399", "--event=HASH"},
    };

    for (size_t i = 0; i < COUNT(guesses); i++) {
        ck_assert_int_eq(cli_run("%s --cluster=u", guesses[i][0]), CLI_USAGE);
        cli_must_say(guesses[i][1]);
    }
    cli_as("ann", TALLY_E_INVALID,
           "delegation grant ops --scope=model --events=register --expires=1d");
    cli_must_say("did you mean train?");
}
END_TEST

START_TEST(an_option_for_any_subject_takes_a_short_version)
{
    team_do("ops", "incident open 17 --severity=low --kind=harm --about=m/1");
    ck_assert_int_eq(cli_run("show incident/17 --cluster=u"), 0);
    cli_must_print("model/m/version/1");
    team_do("ria", "annotate --subject=m/1 --kind=minutes --comment=Seen.");
    cli_as("ops", TALLY_E_NOT_FOUND,
           "incident open 18 --severity=low --kind=harm --about=endpont/e");
}
END_TEST

START_TEST(a_model_may_have_the_name_of_a_kind)
{
    team_do("ann", "model create dataset --owner=ann --risk-tier=low");
    team_adapter("other", 2, "");
    team_register("dataset/d", "other", "");
    team_do("ria", "quarantine dataset/d --cause=safety");
    team_answer("other", "quarantined");
}
END_TEST

START_TEST(a_name_of_two_kinds_gets_both_commands)
{
    team_do("ann", "model create b --owner=ann --risk-tier=low");
    cli_as("ria", CLI_USAGE, "revoke b --cause=safety");
    cli_must_say("next: tally revoke b/VERSION");
    cli_must_say("next: tally base status b");
    cli_as("ria", TALLY_E_NOT_FOUND, "revoke base/typo --cause=safety");
    cli_must_say(": base/typo is not registered");
}
END_TEST

START_TEST(a_kind_in_place_of_a_model_gets_its_list)
{
    ck_assert_int_eq(cli_run("list bases --cluster=u"), TALLY_E_NOT_FOUND);
    cli_must_say("'tally base list'");
}
END_TEST

/* ---- a sentence ---- */

START_TEST(every_written_reason_may_be_a_comment)
{
    const struct workflow *row = nullptr;
    char name[WORKFLOW_OPTION_SIZE];

    for (size_t n = 0; (row = workflow_row(n)) != nullptr; n++) {
        if (notes_document(row) == nullptr) continue;
        const struct cli_command *command = cli_named(row->name);

        ck_assert_ptr_nonnull(cli_option_named(command, "comment"));
        ck_assert(!cli_option_named(command, workflow_option(notes_document(row)->name, name))
                       ->required);
    }
}
END_TEST

static const char *const reasons[][2] = {
    {"quarantine m/1 --cause=safety", "release m/1"},
    {"quarantine base/b --cause=safety", "release base/b"},
    {"dataset quarantine d --cause=privacy", "dataset release d"},
    {"quarantine m/1 --cause=safety", "override m/1"},
    {nullptr, "retract dataset/d"},
    {nullptr, "correct dataset/d --licence=mit"},
    {nullptr, "annotate model/m --kind=minutes"},
};

/* Each later run resumes the event that waits for rob, and so must find the same salt. */
START_TEST(a_comment_is_stored_as_the_document_and_cannot_be_guessed)
{
    static const char command[] =
        "%s --comment=Mistaken. --documents=store --key=ria --with=%s "
        "--out=receipt --cluster=u";
    static const char key[] = "digest\": \"";
    char digest[2 * TALLY_HASH_BYTES + 1];
    struct document guess;

    if (reasons[_i][0] != nullptr) team_do("rob", "%s", reasons[_i][0]);
    cli_as("ria", CLI_USAGE, reasons[_i][1]);
    cli_must_say("--comment=TEXT");
    ck_assert_int_eq(cli_run(command, reasons[_i][1], "rob.pub"), TALLY_E_SIGNERS);
    ck_assert_int_eq(cli_run(command, reasons[_i][1], "rob.pub --draft"), 0);
    const char *field = strstr(cli_run_out, key);

    ck_assert_msg(field != nullptr, "%s", cli_run_out);
    (void)snprintf(digest, sizeof digest, "%.64s", field + strlen(key));
    ck_assert_msg(cli_run(command, reasons[_i][1], "rob") == 0, "%s", cli_run_err);
    ck_assert_int_eq(document_of(text_bytes("Mistaken."), nullptr, &guess, nullptr), TALLY_OK);
    ck_assert_str_ne(digest, OUT_HEX(guess.id.hash.bytes));
    document_free(&guess);
    ck_assert_msg(cli_run("documents get %s --documents=store", digest) == 0, "%s",
                  cli_run_err);
    cli_must_print("Mistaken.\nsalt ");
}
END_TEST

/* cli_run() would split the value at its spaces. */
static void retract_with(const char *option)
{
    const char *const words[] = {"tally", "retract",   "dataset/d",
                                 option,  "--key=ria", "--cluster=u"};
    FILE *err = fmemopen(cli_run_err, sizeof cli_run_err, "w");

    ck_assert_int_eq(cli_main(COUNT(words), words, stdout, err), TALLY_E_NOT_FOUND);
    ck_assert_int_eq(fclose(err), 0);
}

START_TEST(a_sentence_in_place_of_a_file_gets_the_command)
{
    retract_with("--file=It's the wrong folder.");
    cli_must_say(
        "next: tally retract dataset/d --comment='It'\\''s the wrong folder.' --key=ria");
    retract_with("--file=my reasons.pdf");
    ck_assert_ptr_null(strstr(cli_run_err, "--comment"));
}
END_TEST

/* ---- environments and signers ---- */

START_TEST(the_only_environment_needs_no_option)
{
    static const char endpoint[] = "endpoint register chat --kind=online --draft";

    cli_people_open();
    cli_as("admin", CLI_USAGE, endpoint);
    cli_must_say("the ledger has none");
    team_do("admin", "environment register live --kind=production");
    team_do("admin", "%s", endpoint);
    cli_must_print("\"live\"");
    ck_assert_int_eq(cli_run("check bytes --cluster=u"), TALLY_E_INVALID);
    cli_people_close();
}
END_TEST

START_TEST(several_environments_are_listed)
{
    cli_as("ann", CLI_USAGE, "request m/1");
    cli_must_say("give one of production, staging");
    cli_as("ria", TALLY_E_INVALID, "withdraw m/1 --approval");
    cli_must_say("give one of production, staging");
}
END_TEST

START_TEST(a_signer_with_two_keys_gets_the_choices)
{
    static const char revoke[] = "revoke m/1 --cause=safety --key=ria --cluster=u --out=r";
    char option[LINE_SIZE];

    ck_assert_int_eq(cli_run("keygen --name=spare --out=spare"), 0);
    team_do("admin+everyone,rob", "key enrol rob --public-key=spare.pub");
    ck_assert_int_eq(rename("rob", "laptop"), 0);
    ck_assert_int_eq(cli_run("%s --with=robb", revoke), TALLY_E_NOT_FOUND);
    cli_must_say("principal/robb: it is not registered");
    ck_assert_int_eq(cli_run("%s --with=rob", revoke), TALLY_E_INVALID);
    const char *first = strstr(cli_run_err, "give --with=rob+");

    ck_assert_msg(first != nullptr && strstr(first + 1, "give --with=rob+") != nullptr, "%s",
                  cli_run_err);
    (void)sscanf(first, "give %511s", option);
    ck_assert_msg(cli_run("%s %s", revoke, option) == TALLY_E_SIGNERS, "%s", cli_run_err);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("natural input");
    TCase *team = tcase_create("team"), *alone = tcase_create("alone");

    tcase_add_checked_fixture(team, set_up, team_close);
    tcase_set_timeout(team, 120);
    tcase_add_loop_test(team, a_stop_of_another_kind_gets_its_command, 0, COUNT(stops));
    tcase_add_test(team, every_command_and_kind_gets_a_command_that_runs);
    tcase_add_test(team, no_suggestion_permits_more_than_the_typed_command);
    tcase_add_loop_test(team, a_compromise_is_not_left_out_of_a_revocation, 0, 2);
    tcase_add_test(team, a_verb_after_a_kind_gets_a_command_that_runs);
    tcase_add_test(team, a_guessed_option_or_argument_gets_the_real_one);
    tcase_add_test(team, an_option_for_any_subject_takes_a_short_version);
    tcase_add_test(team, a_model_may_have_the_name_of_a_kind);
    tcase_add_test(team, a_name_of_two_kinds_gets_both_commands);
    tcase_add_loop_test(team, a_comment_is_stored_as_the_document_and_cannot_be_guessed, 0,
                        COUNT(reasons));
    tcase_add_test(team, a_sentence_in_place_of_a_file_gets_the_command);
    tcase_add_test(team, a_kind_in_place_of_a_model_gets_its_list);
    tcase_add_test(team, several_environments_are_listed);
    tcase_add_test(team, a_signer_with_two_keys_gets_the_choices);
    tcase_add_test(alone, every_written_reason_may_be_a_comment);
    tcase_add_test(alone, the_only_environment_needs_no_option);
    suite_add_tcase(suite, team);
    suite_add_tcase(suite, alone);
    return check_main(suite);
}
