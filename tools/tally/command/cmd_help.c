#include <jansson.h>
#include <string.h>

#include "base/text.h"
#include "cli/cli_help.h"
#include "cli/out.h"
#include "command/commands.h"
#include "command/workflow_table.h"
#include "explain/policy_load.h"
#include "governance/rules/rules.h"

enum { LINE_SIZE = 1024 };

/* What the commands record, and who signs under a policy. */
static enum tally_err print_table(struct cli *cli, const char *path)
{
    struct policy_load load;
    const enum tally_err err = policy_load_open(cli, path, &load);

    if (err == TALLY_OK) workflow_table(cli->out, &load.file.policy);
    policy_load_close(&load);
    return err;
}

/* ---- rules --------------------------------------------------------------------------- */

/* A list of Markdown: docs/rules.md has it. */
static void print_rule(const struct rule_info *rule, FILE *out)
{
    char line[LINE_SIZE];
    struct text text = text_begin(line, sizeof line);

    text_put(&text, "**%u %s**: %s", rule->number, rule->name,
             rule->when == NULL ? rule->text : rule->when);
    for (size_t i = 0; i < CLI_COUNT(rule->unless) && rule->unless[i] != 0; i++)
        text_put(&text, "%s %u", i == 0 ? " (unless" : " or", rule->unless[i]);
    if (rule->unless[0] != 0) text_put(&text, " fails)");
    if (rule->since > 0) text_put(&text, "; since feature level %u", rule->since);
    text_put(&text, rule->kind == SLIP ? "." : ". Always on record.");
    if (rule->remedy != NULL) text_put(&text, "\nRemedy: %s.", rule->remedy);
    (void)fputs("- ", out);
    cli_wrap(out, line, 2, 2);
}

/* All rules, or the one with this name or number. */
static enum tally_err print_rules(struct cli *cli, const char *which)
{
    size_t count = 0, found = 0;
    const struct rule_info *rules = rules_all(&count);

    for (size_t i = 0; i < count; i++) {
        char number[8];

        (void)snprintf(number, sizeof number, "%u", rules[i].number);
        if (which != NULL && strcmp(which, rules[i].name) != 0 && strcmp(which, number) != 0)
            continue;
        print_rule(&rules[i], cli->out);
        found++;
    }
    if (found > 0) return TALLY_OK;
    return cli_failf(cli, TALLY_E_NOT_FOUND,
                     "no rule '%s' of the ledger; the policy in force has its own", which);
}

static enum tally_err run_help(struct cli *cli)
{
    const char *policy = cli_text(cli, "signatures");
    int words = 0;

    if (policy != NULL) return print_table(cli, policy);

    if (cli->arguments_count == 0) {
        cli_help_all(cli->out);
        return TALLY_OK;
    }
    if (strcmp(cli->arguments[0], "rules") == 0)
        return print_rules(cli, cli->arguments_count > 1 ? cli->arguments[1] : NULL);
    const struct cli_command *command =
        cli_find((int)cli->arguments_count, cli->arguments, &words);
    if (command != NULL) {
        cli_help_command(command, cli->out);
        return TALLY_OK;
    }
    if (!cli_is_group(cli->arguments[0]))
        return cli_failf(cli, TALLY_E_NOT_FOUND, "no command '%s'", cli->arguments[0]);
    cli_help_group(cli->arguments[0], cli->out);
    return TALLY_OK;
}

static const struct cli_option help_options[] = {
    {.name = "signatures",
     .type = CLI_TEXT,
     .argument = "POLICY",
     .text = "print which command records what, and whose signatures this policy (YAML) wants"},
};
static const struct cli_exit help_exits[] = {
    {TALLY_E_MALFORMED, "the YAML; all its faults are listed as file:line:column"},
    {TALLY_E_NOT_FOUND, "no such command, rule or file"},
};
const struct cli_command command_help = {
    .name = "help",
    .arguments = "[COMMAND | rules [RULE]]",
    .arguments_max = 2,
    .options = help_options,
    .options_count = CLI_COUNT(help_options),
    .summary = "explain the commands, or one of them; or why events are denied",
    .description =
        "Prints to standard output. The rules of the ledger stand in docs/rules.md, which "
        "defines their words. The table of --signatures is Markdown; that of the default "
        "policy stands in docs/governance.md.",
    .examples = "tally help genesis new\ntally help rules\ntally help rules "
                "head_mismatch\ntally help --signatures=default.yaml",
    .exits = help_exits,
    .exits_count = CLI_COUNT(help_exits),
    .run = run_help,
};

static enum tally_err run_man(struct cli *cli)
{
    cli_help_man(cli->out);
    return TALLY_OK;
}

const struct cli_command command_man = {
    .name = "man",
    .arguments = "",
    .summary = "print the manual page tally(1)",
    .description = "The page is roff text made from the same tables as the parser.",
    .examples = "tally man | man -l -",
    .run = run_man,
};

static enum tally_err run_version(struct cli *cli)
{
    if (cli_flag(cli, "json"))
        return out_json(cli, json_pack("{s:s}", "version", TALLY_VERSION));
    (void)fprintf(cli->out, "tally %s\n", TALLY_VERSION);
    return TALLY_OK;
}

static const struct cli_option version_options[] = {CLI_JSON};
const struct cli_command command_version = {
    .name = "version",
    .arguments = "",
    .options = version_options,
    .options_count = CLI_COUNT(version_options),
    .summary = "print the version",
    .description = "The nodes of a cluster say theirs in 'tally cluster status'.",
    .examples = "tally version",
    .run = run_version,
};
