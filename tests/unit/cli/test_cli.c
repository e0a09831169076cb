/* Goal: a wrong command line is refused with 64 and a reason, and help says what the parser
 * accepts. Method: command lines, and every entry of the command table. */
#include <check.h>
#include <string.h>

#include "cli/cli.h"
#include "client/workflow/workflow.h"
#include "support/check_main.h"
#include "support/command/cli_run.h"

static bool said(const char *text)
{
    return strstr(cli_run_err, text) != NULL;
}

static bool printed(const char *text)
{
    return strstr(cli_run_out, text) != NULL;
}

static const struct {
    const char *line, *reason;
} wrong[] = {
    {"nonsense", "'nonsense' is not a command"},
    {"genesis", "'genesis' is not a command; 'tally help genesis' lists"},
    {"genesis old", "'genesis old' is not a command; 'tally help genesis' lists"},
    {"log", "--cluster=URL[,URL] is missing; give the option or set $TALLY_CLUSTER"},
    {"keygen", "--name=NAME is missing"},
    {"keygen --name=a", "--out=FILE is missing"},
    {"keygen --name= --out=f", "--name needs a value: --name=NAME"},
    {"keygen --name=a --name=b --out=f", "--name is given twice"},
    {"keygen --json --json --name=a --out=f", "--json is given twice"},
    {"keygen --nam=a --out=f", "--nam=a: no such option; did you mean --name?"},
    {"check --env=production", "did you mean --environment?"},
    {"check -environment production", "did you mean --environment?"},
    {"model create --tier=low", "did you mean --risk-tier?"},
    {"check --colour", "--colour: no such option\n"},
    {"ls", "did you mean 'tally list'?"},
    {"keygen --name=a --out", "--out: "},
    {"keygen --name=a --out=f more", "unexpected argument 'more'"},
    {"keygen -n a", "-n: no such option"},
    {"adapter root", "DIR is missing"},
    {"log --cluster=u --limit=", "--limit needs a value: --limit=N"},
    {"log --cluster=u --limit=0", "--limit=0: the value must be a whole number from 1 to"},
    {"log --cluster=u --limit=-1", "--limit=-1: the value must be a whole number from 1 to"},
    {"log --cluster=u --limit=1k", "--limit=1k: the value must be a whole number from 1 to"},
    {"get --cluster=u --index=99999999999999999999", "a whole number from 0 to"},
    {"bench --cluster=u --key=k --batch=4097",
     "--batch=4097: the value must be a whole number from 1 to 4096"},
    {"genesis new --config=c --out=o --stolen-keys=7", "a whole number from 0 to 6"},
    {"genesis new --config=c --out=o", "--stolen-keys=F is missing"},
};

START_TEST(wrong_lines)
{
    ck_assert_int_eq(cli_run("%s", wrong[_i].line), 64);
    ck_assert_msg(said(wrong[_i].reason), "%s: %s", wrong[_i].line, cli_run_err);
    ck_assert_msg(said("Try 'tally help"), "%s", cli_run_err);
    ck_assert_str_eq(cli_run_out, "");
}
END_TEST

START_TEST(no_words)
{
    ck_assert_int_eq(cli_run("%s", ""), 64);
    ck_assert(said("usage: tally COMMAND"));
}
END_TEST

/* Control characters of the command line do not reach the terminal. */
START_TEST(clean_messages)
{
    ck_assert_int_eq(cli_run("x\033[31m\ny"), 64);
    ck_assert(said("'x?[31m?y' is not a command"));
    ck_assert_int_eq(cli_run("x\xe2\x80\xaey\xc2\x9bz"), 64); /* U+202E and U+009B */
    ck_assert(said("'x?y?z' is not a command"));
}
END_TEST

START_TEST(both_forms)
{
    ck_assert_int_eq(cli_run("keygen --name a --out=/nowhere/at/all --json"), TALLY_E_IO);
}
END_TEST

START_TEST(versions)
{
    ck_assert_int_eq(cli_run("version"), 0);
    ck_assert_str_eq(cli_run_out, "tally " TALLY_VERSION "+unknown\n");
    ck_assert_int_eq(cli_run("--version"), 0);
    ck_assert_str_eq(cli_run_out, "tally " TALLY_VERSION "+unknown\n");
    ck_assert_int_eq(cli_run("version --json"), 0);
    ck_assert(printed("\"version\": \"" TALLY_VERSION "+unknown\""));
}
END_TEST

START_TEST(help_of_a_group)
{
    ck_assert_int_eq(cli_run("witness --help"), 0);
    ck_assert_ptr_nonnull(strstr(cli_run_out, "witness run"));
    ck_assert_int_eq(cli_run("help genesis"), 0);
    ck_assert(printed("genesis new") && printed("genesis sign") && printed("genesis seal"));
    ck_assert(!printed("keygen"));
    ck_assert_int_eq(cli_run("help nonsense"), TALLY_E_NOT_FOUND);
}
END_TEST

START_TEST(help_of_rules)
{
    ck_assert_int_eq(cli_run("help rules held"), 0);
    ck_assert_int_eq(strncmp(cli_run_out, "- **70 held**: ", 15), 0);
    ck_assert(!printed("**71"));
    ck_assert_int_eq(cli_run("help rules 70"), 0);
    ck_assert_int_eq(strncmp(cli_run_out, "- **70 held**: ", 15), 0);
    ck_assert_int_eq(cli_run("help rules"), 0);
    ck_assert(printed("- **1 key_revoked**: ") && printed("- **1023 policy_permits_not**: "));
    ck_assert_int_eq(cli_run("help rules hold"), TALLY_E_NOT_FOUND);
}
END_TEST

static const struct {
    const char *arguments;
    uint32_t min, max;
} arities[] = {
    {"", 0, 0},
    {"DIR|ROOT", 1, 1},
    {"[DIR|ROOT]", 0, 1},
    {"POLICY CASES", 2, 2},
    {"[POLICY CASES]", 0, 2},
    {"[OLD] NEW", 1, 2},
    {"[PROOF [DIR]]", 0, 2},
    {"[COMMAND | options | rules [RULE]]", 0, 2},
    {"FILE...", 1, CLI_ARGUMENTS_MAX},
    {"[HASH...]", 0, CLI_ARGUMENTS_MAX},
    {"[DIR] -- COMMAND...", 0, 1},
};

START_TEST(usage_gives_arity)
{
    const struct cli_arity arity = cli_arity(arities[_i].arguments);

    ck_assert_uint_eq(arity.min, arities[_i].min);
    ck_assert_uint_eq(arity.max, arities[_i].max);
}
END_TEST

/* What every entry of the table must have, and what help and the manual page make of it. */
static void check_command(const struct cli_command *command)
{
    ck_assert(command->run != NULL);
    ck_assert_str_ne(command->summary, "");
    ck_assert(command->summary[strlen(command->summary) - 1] != '.');
    ck_assert_str_ne(command->description, "");
    ck_assert_str_ne(command->examples, "");
    ck_assert_uint_le(command->options_count, CLI_OPTIONS_MAX);
    const struct cli_arity arity = cli_arity(command->arguments);

    ck_assert_uint_le(arity.max, CLI_ARGUMENTS_MAX);
    ck_assert_uint_le(arity.min, arity.max);
    ck_assert_int_eq(command->arguments == NULL, arity.max == 0);
    for (size_t i = 0; i < command->options_count; i++) {
        const struct cli_option *option = &command->options[i];
        char text[128];

        (void)snprintf(text, sizeof text, "--%s", option->name);
        ck_assert_msg(printed(text), "%s %s", command->name, text);
        ck_assert_int_eq(option->argument == NULL, option->type == CLI_FLAG);
        ck_assert(option->type != CLI_NUMBER || option->min < option->max);
        for (size_t k = 0; k < i; k++) ck_assert_str_ne(option->name, command->options[k].name);
    }
    for (size_t i = 1; i < command->exits_count; i++)
        ck_assert_int_lt(command->exits[i - 1].err, command->exits[i].err);
}

START_TEST(every_command)
{
    const struct cli_command *command = NULL;

    for (size_t n = 0; (command = cli_command_at(n)) != NULL; n++) {
        char first[sizeof cli_run_out];

        ck_assert_int_eq(cli_run("help %s", command->name), 0);
        check_command(command);
        memcpy(first, cli_run_out, sizeof first);
        ck_assert_int_eq(cli_run("%s --help", command->name), 0);
        ck_assert_str_eq(first, cli_run_out);
        for (const char *line = first; *line != '\0';) {
            const size_t size = strcspn(line, "\n");

            ck_assert_msg(size <= 96 || strstr(first, "Examples:") < line, "%.*s", (int)size,
                          line);
            line += size + (line[size] == '\n');
        }
    }
}
END_TEST

/* tally_workflow_make() takes options that this command has, in the same form. */
START_TEST(register_in_library)
{
    const struct cli_command *command = NULL;
    struct workflow_option option;

    for (size_t n = 0; command == NULL || strcmp(command->name, "register") != 0; n++)
        command = cli_command_at(n);
    for (size_t n = 0; workflow_option_at(&workflow_register, n, &option); n++) {
        size_t i = 0;

        while (i < command->options_count && strcmp(command->options[i].name, option.name) != 0)
            i++;
        ck_assert_msg(i < command->options_count, "%s", option.name);
        ck_assert_int_eq(command->options[i].type, option.flag ? CLI_FLAG : CLI_TEXT);
        ck_assert_int_eq(command->options[i].required, option.required);
        /* The API describes an option without a text as the subject. */
        ck_assert_msg(n == 0 || option.field != NULL || option.text != NULL, "%s", option.name);
    }
}
END_TEST

START_TEST(manual_page)
{
    ck_assert_int_eq(cli_run("man"), 0);
    ck_assert(strncmp(cli_run_out, ".TH TALLY 1", 11) == 0);
    for (size_t n = 0; cli_command_at(n) != NULL; n++) {
        char text[128];

        (void)snprintf(text, sizeof text, ".SS %s", cli_command_at(n)->name);
        ck_assert_msg(printed(text), "%s", text);
    }
}
END_TEST

static Suite *make_suite(void)
{
    Suite *suite = suite_create("cli");
    TCase *all = tcase_create("all");

    tcase_add_loop_test(all, wrong_lines, 0, (int)(sizeof wrong / sizeof wrong[0]));
    tcase_add_loop_test(all, usage_gives_arity, 0, (int)COUNT(arities));
    tcase_add_test(all, no_words);
    tcase_add_test(all, clean_messages);
    tcase_add_test(all, both_forms);
    tcase_add_test(all, versions);
    tcase_add_test(all, help_of_a_group);
    tcase_add_test(all, help_of_rules);
    tcase_add_test(all, every_command);
    tcase_add_test(all, register_in_library);
    tcase_add_test(all, manual_page);
    suite_add_tcase(suite, all);
    return suite;
}

int main(void)
{
    return check_main(make_suite());
}
