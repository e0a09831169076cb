/* Tests the conventions that the options of all commands follow: durations, and one name
 * for one meaning. A command line that ends with --help is parsed but not run. */
#include <stdio.h>
#include <string.h>

#include "cli/cli.h"
#include "support/check_main.h"
#include "support/command/cli_people.h"
#include "support/command/cli_run.h"
#include "support/command/report_story.h"

static void for_each_option(void (*check)(const struct cli_command *,
                                          const struct cli_option *))
{
    const struct cli_command *command = NULL;

    for (size_t n = 0; (command = cli_command_at(n)) != NULL; n++)
        for (size_t i = 0; i < command->options_count; i++)
            check(command, &command->options[i]);
}

static bool is(const char *text, const char *wanted)
{
    return text != NULL && strcmp(text, wanted) == 0;
}

/* Count the options of the command that have this name. */
static int spelled(const struct cli_command *command, const char *spelling)
{
    int count = 0;

    for (size_t i = 0; i < command->options_count; i++)
        count += is(command->options[i].name, spelling);
    return count;
}

/* ---- durations ---- */

static void check_duration(const struct cli_command *command, const struct cli_option *option)
{
    static const char *const words[] = {"time", "seconds", "minutes", "interval", "duration"};

    for (size_t i = 0; option->type == CLI_NUMBER && i < COUNT(words); i++)
        ck_assert_msg(strstr(option->name, words[i]) == NULL &&
                          (strstr(option->text, words[i]) == NULL || is(option->argument, "N")),
                      "%s --%s takes a time, but only as a number", command->name,
                      option->name);
    ck_assert(!is(option->argument, "SECONDS") && !is(option->argument, "SPAN"));
    if (!is(option->argument, "DURATION")) {
        ck_assert(option->type != CLI_DURATION && !is(option->name, "timeout"));
        return;
    }
    ck_assert_int_eq(cli_run("%s --%s=30s --help", command->name, option->name), 0);
    if (option->type != CLI_DURATION) return;
    ck_assert_int_eq(cli_run("%s --%s=30 --help", command->name, option->name), 0);
    ck_assert_int_eq(cli_run("%s --%s=30x --help", command->name, option->name), CLI_USAGE);
}

START_TEST(no_option_refuses_a_duration)
{
    for_each_option(check_duration);
}
END_TEST

static const struct {
    const char *value;
    uint64_t ms; /* 0: refused */
} timeouts[] = {
    {"1", 1000},      {"3600", 3600000},
    {"1s", 1000},     {"1500ms", 1500},
    {"1m30s", 90000}, {"1h", 3600000},
    {"0", 0},         {"3601", 0},
    {"999ms", 0},     {"1h1ms", 0},
    {"-5s", 0},       {"1.5s", 0},
    {"s", 0},         {"18446744073709552", 0},
};

START_TEST(a_number_means_seconds)
{
    const int status = cli_run("check --timeout=%s --help", timeouts[_i].value);
    const struct cli_option option = CLI_TIMEOUT;
    const struct cli_command command = {.options = &option, .options_count = 1};
    const struct cli cli = {.command = &command, .options = {{"timeout", timeouts[_i].value}}};

    ck_assert_int_eq(status, timeouts[_i].ms == 0 ? CLI_USAGE : 0);
    if (status == 0)
        ck_assert_uint_eq(cli_duration_ms(&cli, "timeout", 7), timeouts[_i].ms);
    else
        cli_must_say("must be a duration from 1s to 1h");
}
END_TEST

/* ---- spellings ---- */

static void check_spellings(const struct cli_command *command, const struct cli_option *option)
{
    const char *value = option->type == CLI_FLAG ? "" : "=1";
    char part[64];

    ck_assert_msg(spelled(command, option->name) == 1, "%s --%s", command->name, option->name);
    (void)snprintf(part, sizeof part, "%.*s", (int)strlen(option->name) - 1, option->name);
    if (part[0] == '\0' || spelled(command, part) > 0) return;
    ck_assert_msg(cli_run("%s --%s%s --help", command->name, part, value) == CLI_USAGE,
                  "%s takes the abbreviation --%s", command->name, part);
}

START_TEST(an_option_has_one_spelling)
{
    for_each_option(check_spellings);
}
END_TEST

static void check_server(const struct cli_command *command, const struct cli_option *option)
{
    if (!is(option->name, "listen")) return;
    ck_assert_msg(cli_run("%s --tls-cert=a --tls-key=b --help", command->name) == 0, "%s",
                  cli_run_err);
}

START_TEST(every_server_has_the_same_tls_options)
{
    for_each_option(check_server);
}
END_TEST

/* A command line and its error. No hint may offer --cert or --cert-key for HTTPS. */
static const char *const refused[][2] = {
    {"console --certificate=a", "no such option; did you mean --tls-cert?"},
    {"console --key=a", "no such option; did you mean --tls-key?"},
    {"gateway --certificate=a", "no such option; did you mean --tls-cert?"},
    {"tiles --certificate-key=a", "no such option; did you mean --tls-key?"},
    {"witness run --certificate-key=a", "no such option; did you mean --tls-key?"},
    {"gateway -key=a", "no such option; did you mean --key?"},
    {"check --certificate=a", "no such option; did you mean --cert?"},
    {"report pack --subject=m/1", "--subject=m/1: no such option"},
    {"bench --seconds=1", "--seconds=1: no such option"},
    {"trust update --believe-admins", "--believe-admins: no such option"},
    {"set aside --subject=base/b", "'set' is not a command"},
};

START_TEST(other_spellings_are_refused)
{
    ck_assert_int_eq(cli_run("%s --help", refused[_i][0]), CLI_USAGE);
    cli_must_say(refused[_i][1]);
}
END_TEST

/* ---- reports ---- */

/* The story ends years before the present. */
static const char *const reports[][2] = {
    {"bundle --version=m/1", "bundle --version=model/m/version/1"},
    {"times --threshold=1s", "times --threshold=1"},
    {"changes --csv --to=-1h", "changes --csv"},
    {"changes --csv --to=+1h", "changes --csv"},
    {"changes --csv --from=-1h", "changes --csv --from=2025-01-01"},
};

START_TEST(both_forms_make_the_same_report)
{
    static char first[sizeof cli_run_out];

    for (size_t i = 0; i < 2; i++) {
        ck_assert_msg(cli_run("report %s --from-log=log --trust=trust", reports[_i][i]) == 0,
                      "%s", cli_run_err);
        if (i == 0) memcpy(first, cli_run_out, sizeof first);
    }
    ck_assert_str_eq(cli_run_out, first);
}
END_TEST

START_TEST(a_report_does_not_guess_the_direction_of_a_duration)
{
    ck_assert_int_eq(cli_run("report denied --from=30d --from-log=log"), TALLY_E_INVALID);
    cli_must_say("-30d");
    ck_assert_int_eq(cli_run("report denied --from=-99999d --from-log=log"), TALLY_E_INVALID);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("cli options");
    TCase *table = tcase_create("table");
    TCase *report = tcase_create("report");

    tcase_add_test(table, no_option_refuses_a_duration);
    tcase_add_loop_test(table, a_number_means_seconds, 0, (int)COUNT(timeouts));
    tcase_add_test(table, an_option_has_one_spelling);
    tcase_add_test(table, every_server_has_the_same_tls_options);
    tcase_add_loop_test(table, other_spellings_are_refused, 0, (int)COUNT(refused));
    suite_add_tcase(suite, table);
    tcase_add_checked_fixture(report, report_story_open, report_story_close);
    tcase_add_loop_test(report, both_forms_make_the_same_report, 0, (int)COUNT(reports));
    tcase_add_test(report, a_report_does_not_guess_the_direction_of_a_duration);
    suite_add_tcase(suite, report);
    return check_main(suite);
}
