/* Tests that the help sections cover every command exactly once, and that the Markdown
 * reference is complete and well formed. */
#include <check.h>
#include <stdarg.h>
#include <string.h>

#include "base/count.h"
#include "cli/cli_help.h"
#include "support/check_main.h"
#include "support/command/cli_run.h"

/* Find a formatted text in the output, at or after `from`. */
__attribute__((format(printf, 2, 3))) static const char *find(const char *from,
                                                              const char *format, ...)
{
    char text[256];
    va_list arguments;

    va_start(arguments, format);
    (void)vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    return strstr(from, text);
}

START_TEST(every_command_is_in_one_section)
{
    const struct cli_command *command = NULL, *member = NULL;
    const struct cli_section *section = NULL;

    for (size_t n = 0; (command = cli_command_at(n)) != NULL; n++) {
        int count = 0;

        for (size_t i = 0; (section = cli_section_at(i)) != NULL; i++) {
            for (size_t k = 0; (member = cli_section_command(section, k)) != NULL; k++)
                count += member == command;
        }
        ck_assert_msg(count == 1, "'%s' is in %d sections of cli_help.c", command->name, count);
    }
}
END_TEST

/* Every command is in the overview, or in a group that the overview names. */
START_TEST(overview)
{
    const struct cli_command *command = NULL;
    const struct cli_section *section = NULL;
    int lines = 0;

    ck_assert_int_eq(cli_run("help"), 0);
    for (const char *at = cli_run_out; *at != '\0'; at++) lines += *at == '\n';
    ck_assert_int_le(lines, 45);
    for (size_t i = 0; (section = cli_section_at(i)) != NULL; i++) {
        ck_assert_int_eq(cli_run("help"), 0);
        if (section->topic != NULL) {
            ck_assert_ptr_nonnull(find(cli_run_out, "\n  %s  ", section->topic));
            ck_assert_int_eq(cli_run("help %s", section->topic), 0);
        }
        for (size_t n = 0; (command = cli_section_command(section, n)) != NULL; n++)
            ck_assert_msg(find(cli_run_out, "\n  %s ", command->name), "%s", command->name);
    }
}
END_TEST

START_TEST(a_group_names_its_commands_and_examples_come_first)
{
    const struct cli_command *command = NULL;

    for (size_t n = 0; (command = cli_command_at(n)) != NULL; n++) {
        const size_t first = strcspn(command->name, " ");

        ck_assert_int_eq(cli_run("help %s", command->name), 0);
        const char *summary = find(cli_run_out, "\n\n");
        ck_assert_ptr_eq(find(summary + 1, "\n\n"), find(cli_run_out, "\n\nExamples:\n  "));
        if (command->name[first] == '\0') continue;
        ck_assert_int_eq(cli_run("help %.*s", (int)first, command->name), 0);
        ck_assert_msg(find(cli_run_out, "  %s ", command->name), "%s", command->name);
    }
}
END_TEST

START_TEST(suggestions)
{
    static const char *const typos[][2] = {
        {"aprove m/1", "approve"},        {"help regsiter", "register"},
        {"rollback", "deploy rollback"},  {"deploy rolback", "deploy rollback"},
        {"help backup", "snapshot save"}, {"clustr status", "cluster status"}};

    for (size_t i = 0; i < COUNT(typos); i++) {
        ck_assert_int_ne(cli_run("%s", typos[i][0]), 0);
        ck_assert_msg(find(cli_run_err, "mean 'tally %s'", typos[i][1]), "%s", cli_run_err);
    }
    ck_assert_int_eq(cli_run("nonsense"), CLI_USAGE);
    ck_assert_ptr_null(find(cli_run_err, "did you mean"));
}
END_TEST

START_TEST(a_natural_guess_gets_the_command)
{
    static const char *const guesses[][2] = {{"user add bob", "principal onboard"},
                                             {"add user", "principal onboard"},
                                             {"service add", "principal onboard"},
                                             {"principal add", "principal onboard"},
                                             {"user remove bob", "principal offboard"},
                                             {"dataset add", "dataset register"},
                                             {"env create", "environment register"},
                                             {"people", "principal list"},
                                             {"services", "principal list"},
                                             {"bases", "base list"},
                                             {"models", "list"},
                                             {"approvals", "report approvals"},
                                             {"undo", "retract"},
                                             {"expiring", "pending"}};

    for (size_t i = 0; i < COUNT(guesses); i++) {
        ck_assert_int_eq(cli_run("%s", guesses[i][0]), CLI_USAGE);
        ck_assert_msg(find(cli_run_err, "mean 'tally %s'", guesses[i][1]), "%s", cli_run_err);
    }
}
END_TEST

static void must_have_one_example(const char *name)
{
    const char *example = find(cli_run_out, "\nExample:\n  ");

    ck_assert_msg(example != NULL && find(cli_run_out, "usage: tally ") == cli_run_out, "%s",
                  name);
    ck_assert_ptr_eq(strchr(example + strlen("\nExample:\n"), '\n'), find(example, "\n\n"));
    const char *call = find(example, "tally %s", name);

    ck_assert_msg(call != NULL && call < find(example, "\n\n"), "%s", name);
}

START_TEST(the_brief_help_has_the_usage_one_example_and_the_options)
{
    const struct cli_command *command = NULL;
    char group[CLI_SYNTAX_SIZE];

    for (size_t n = 0; (command = cli_command_at(n)) != NULL; n++) {
        ck_assert_int_eq(cli_run("%s -h", command->name), 0);
        must_have_one_example(command->name);
        ck_assert_ptr_nonnull(find(cli_run_out, "--verbose"));
        ck_assert_ptr_null(find(cli_run_out, "Exit status:"));
        for (size_t i = 0; i < command->options_count; i++)
            ck_assert_ptr_nonnull(find(cli_run_out, "--%s", command->options[i].name));
        (void)snprintf(group, sizeof group, "%.*s", (int)strcspn(command->name, " "),
                       command->name);
        ck_assert_int_eq(cli_run("%s -h", group), 0);
        ck_assert_msg(find(cli_run_out, " %s", command->name), "%s", command->name);
    }
    ck_assert_int_eq(cli_run("people -h"), 0);
    must_have_one_example("");
    ck_assert_int_eq(cli_run("-h"), 0);
    ck_assert_int_eq(cli_run("revoke m/1 --cause=safety -h"), 0);
    must_have_one_example("revoke");
}
END_TEST

START_TEST(topics)
{
    const struct cli_command *command = NULL;

    ck_assert_int_eq(cli_run("help exit-codes"), 0);
    ck_assert_ptr_nonnull(find(cli_run_out, "  21\tthe artifact is revoked\n"));
    ck_assert_int_eq(cli_run("help variables"), 0);
    for (size_t n = 0; (command = cli_command_at(n)) != NULL; n++)
        for (size_t i = 0; i < command->options_count; i++)
            if (command->options[i].variable != NULL)
                ck_assert_ptr_nonnull(find(cli_run_out, " %s ", command->options[i].variable));
}
END_TEST

START_TEST(all_summaries)
{
    const struct cli_command *command = NULL;

    ck_assert_int_eq(cli_run("help --all"), 0);
    for (size_t n = 0; (command = cli_command_at(n)) != NULL; n++) {
        const bool listed =
            find(cli_run_out, "\n  %-22s %.20s", command->name, command->summary) != NULL;

        ck_assert_msg(listed, "%s", command->name);
    }
    ck_assert_int_eq(cli_run("help --all check"), TALLY_E_INVALID);
    ck_assert_int_eq(cli_run("help --all --markdown"), TALLY_E_INVALID);
}
END_TEST

/* A command names a common option, says whether it is required, and does not describe it. */
static void check_named(const struct cli_option *option, const char *begin, const char *end)
{
    const char *list = find(begin, "\n[Common options](#common-options):");
    const char *row =
        find(begin, "\n| `--%s%s", option->name, option->argument == NULL ? "`" : "=");

    ck_assert(list != NULL && list < end && (row == NULL || row > end));
    const char *name = find(list, "`--%s`", option->name);
    ck_assert(name != NULL && name < find(list, "\n\n"));
    const char *after = name + strlen(option->name) + strlen("`--` ");
    ck_assert_int_eq(strncmp(after, "(required)", strlen("(required)")) == 0, option->required);
}

/* Return the section that the link at `link` leads to. */
static const char *target_of(const char *link)
{
    const char *anchor = find(link, "](#tally-") + strlen("](#tally-");
    const size_t size = strcspn(anchor, ")");
    char name[64];

    (void)snprintf(name, sizeof name, "%.*s", (int)size, anchor);
    if (strchr(name, '-') != NULL) *strchr(name, '-') = ' ';
    const char *section = find(cli_run_out, "\n### tally %s\n", name);

    ck_assert_ptr_nonnull(section);
    return section;
}

static void check_reference(const struct cli_command *command, const char *begin)
{
    const char *const end = find(begin + 1, "\n##");

    ck_assert_ptr_nonnull(find(cli_run_out, "[`tally %s`](#tally-", command->name));
    for (size_t i = 0; i < command->options_count; i++) {
        const struct cli_option *option = &command->options[i];
        const bool common = cli_is_common(option);
        const char *link = find(begin, "[`--%s`](#tally-", option->name);
        const char *section = link != NULL && link < end ? target_of(link) : begin;
        const char *row = find(common ? cli_run_out : section, "\n| `--%s%s", option->name,
                               option->argument == NULL ? "`" : "=");

        if (common) check_named(option, begin, end);
        ck_assert_msg(row != NULL && row < find(section + 1, "\n##"), "%s --%s", command->name,
                      option->name);
        if (option->variable != NULL)
            ck_assert(find(row, "| `%s` |\n", option->variable) + strlen(option->variable) +
                          strlen("| `` |") ==
                      strchr(row + 1, '\n'));
    }
    const char *shared = find(begin, "): the exit statuses.\n");

    if (shared != NULL && shared < end)
        begin = target_of(memrchr(begin, '\n', (size_t)(shared - begin)));
    for (size_t i = 0; i < command->exits_count; i++) {
        const char *row = find(begin, "\n| %d | ", (int)command->exits[i].err);

        ck_assert_msg(row != NULL && row < find(begin + 1, "\n##"), "%s: status %d",
                      command->name, (int)command->exits[i].err);
    }
}

START_TEST(markdown_is_complete)
{
    const struct cli_command *command = NULL;

    ck_assert_int_eq(cli_run("help --markdown"), 0);
    ck_assert_ptr_nonnull(find(cli_run_out, "\n| 21 | `TALLY_E_REVOKED` | "));
    for (size_t n = 0; (command = cli_command_at(n)) != NULL; n++) {
        const char *begin = find(cli_run_out, "\n### tally %s\n", command->name);

        ck_assert_msg(begin != NULL, "%s", command->name);
        check_reference(command, begin);
    }
}
END_TEST

START_TEST(common_options_are_described_once)
{
    static const char *const pages[] = {"help options", "help --markdown", "man"};
    const struct cli_option *option = NULL;

    for (size_t i = 0; i < COUNT(pages); i++) {
        ck_assert_int_eq(cli_run("%s", pages[i]), 0);
        const char *first = find(cli_run_out, "print the result as JSON");
        ck_assert(first != NULL && find(first + 1, "print the result as JSON") == NULL);
    }
    ck_assert_int_eq(cli_run("help options"), 0);
    for (size_t n = 0; (option = cli_common_at(n)) != NULL; n++) {
        ck_assert_ptr_nonnull(find(cli_run_out, "\n  --%s", option->name));
        for (size_t k = 0; k < n; k++) ck_assert_str_ne(option->name, cli_common_at(k)->name);
    }
}
END_TEST

START_TEST(a_command_describes_only_its_own_options)
{
    ck_assert_int_eq(cli_run("help check"), 0);
    ck_assert_ptr_nonnull(find(
        cli_run_out,
        "'tally help options'):\n  --cluster (required unless $TALLY_CLUSTER is set), --ca,"));
    ck_assert_ptr_null(find(cli_run_out, "print the result as JSON"));
    /* --trust has another meaning here than in the commands that record an event. */
    ck_assert_ptr_nonnull(find(cli_run_out, "\n  --trust=FILE "));
    ck_assert_ptr_null(find(find(cli_run_out, "\nCommon options"), "--trust"));
}
END_TEST

/* Check that no code span stays open and no text looks like HTML. Returns the number of
 * bars. */
static int check_markup(const char *line)
{
    bool in_code = false;
    int bars = 0;

    for (const char *at = line; *at != '\0'; at++) {
        if (at > line && at[-1] == '\\') continue;
        if (*at == '`') in_code = !in_code;
        if (*at == '|') bars++;
        if (!in_code && (*at == '<' || *at == '*')) ck_abort_msg("unescaped markup: %s", line);
    }
    ck_assert_msg(!in_code, "%s", line);
    return bars;
}

START_TEST(markdown_is_well_formed)
{
    bool in_block = false;
    int table_bars = 0;

    ck_assert_int_eq(cli_run("help --markdown"), 0);
    for (char *rest = cli_run_out, *line; (line = strsep(&rest, "\n")) != NULL;) {
        const bool fence = strncmp(line, "```", 3) == 0;

        in_block ^= fence;
        if (in_block || fence) continue;
        const int bars = check_markup(line);
        if (line[0] == '|')
            ck_assert_msg(table_bars == 0 || bars == table_bars, "%s", line);
        else
            ck_assert_msg(strlen(line) <= 120, "%s", line);
        table_bars = line[0] == '|' ? bars : 0;
    }
    ck_assert(!in_block);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("cli help");
    TCase *all = tcase_create("all");

    tcase_add_test(all, every_command_is_in_one_section);
    tcase_add_test(all, overview);
    tcase_add_test(all, a_group_names_its_commands_and_examples_come_first);
    tcase_add_test(all, suggestions);
    tcase_add_test(all, a_natural_guess_gets_the_command);
    tcase_add_test(all, the_brief_help_has_the_usage_one_example_and_the_options);
    tcase_add_test(all, topics);
    tcase_add_test(all, all_summaries);
    tcase_add_test(all, markdown_is_complete);
    tcase_add_test(all, common_options_are_described_once);
    tcase_add_test(all, a_command_describes_only_its_own_options);
    tcase_add_test(all, markdown_is_well_formed);
    suite_add_tcase(suite, all);
    return check_main(suite);
}
