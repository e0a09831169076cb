/* `tally help`, `tally man` and `tally version`, and the table of the options that commands
 * share. All help is generated from the tables that the parser and the rules use, so it
 * cannot disagree with them. */
#include <jansson.h>
#include <string.h>

#include "auditor/explain/policy_load.h"
#include "base/build_id.h"
#include "base/text/text.h"
#include "cli/cli_help.h"
#include "command/options.h"
#include "command/workflow_command.h"
#include "governance/eligibility/adverse.h"
#include "governance/rule_table/rules.h"

/* The table behind cli_common_at(). No two entries have the same name. */

static const struct cli_option common[] = {
    /* connecting */
    CLI_CLUSTER,
    SOURCE_FROM_LOG,
    CLI_CA,
    CLI_TIMEOUT,
    /* recording an event */
    CLI_KEY,
    SIGNERS_WITH,
    SIGNERS_AS_ROOT,
    WORKFLOW_COMMIT,
    WORKFLOW_DRAFT,
    SUBMIT_DENIAL,
    SUBMIT_DRY_RUN,
    SUBMIT_ACK,
    SUBMIT_RECEIPT,
    SUBMIT_TRUST,
    /* others */
    CLI_DOCUMENTS,
    STORE_CREDENTIALS,
    AUDIT_JOBS,
    CLI_JSON,
};

const struct cli_option *cli_common_at(size_t n)
{
    return n < COUNT(common) ? &common[n] : NULL;
}

/* ---- the signatures that commands need ------------------------------------------------- */

enum { LINE_SIZE = 1024 };

/* Print the event that each command records, and the signatures that a policy requires. */
static enum tally_err print_table(struct cli *cli, const char *path)
{
    struct policy_load load;
    const enum tally_err err = policy_load_open(cli->output, path, &load);

    if (err == TALLY_OK) workflow_table(cli->output->out, &load.file.policy);
    policy_load_close(&load);
    return err;
}

/* ---- rules --------------------------------------------------------------------------- */

/* Print a rule as a Markdown list item, in the form of docs/spec/rules.md. */
static void print_rule(const struct rule_info *rule, FILE *out)
{
    char line[LINE_SIZE];
    struct text text = text_begin(line, sizeof line);

    text_put(&text, "**%u %s**: %s", rule->number, rule->name, rule->text);
    for (size_t i = 0; i < COUNT(rule->unless) && rule->unless[i] != 0; i++)
        text_put(&text, "%s %u", i == 0 ? " (unless" : " or", rule->unless[i]);
    if (rule->unless[0] != 0) text_put(&text, " fails)");
    if (rule->since > 0) text_put(&text, "; since feature level %u", rule->since);
    text_put(&text, rule->kind == PRECONDITION ? "." : ". The denial is always recorded.");
    if (rule->remedy != NULL) text_put(&text, "\nRemedy: %s.", rule->remedy);
    (void)fputs("- ", out);
    cli_wrap(out, line, 2, 2);
}

/* Print all rules, or the one with this name or number. */
static enum tally_err print_rules(struct cli *cli, const char *which)
{
    size_t count = 0, found = 0;
    const struct rule_info *rules = rules_all(&count);

    for (size_t i = 0; i < count; i++) {
        char number[8];

        (void)snprintf(number, sizeof number, "%u", rules[i].number);
        if (which != NULL && strcmp(which, rules[i].name) != 0 && strcmp(which, number) != 0)
            continue;
        print_rule(&rules[i], cli->output->out);
        found++;
    }
    if (found > 0) return TALLY_OK;
    return cli_failf(cli, TALLY_E_NOT_FOUND,
                     "there is no built-in rule '%s'; 'tally help rules' lists the built-in "
                     "rules, and the rules of a policy are in its YAML file",
                     which);
}

/* Print the table of adverse records in Markdown, for docs/reference/adverse-records.md. */
static void print_adverse(FILE *out)
{
    static const char *const effects[] = {
        [ADVERSE_STOPS] = "The answer is no",
        [ADVERSE_STOPS_LATER] = "The answer is no after the deadline",
        [ADVERSE_STOPS_THERE] = ("The answer is no at its endpoint, or in its environment if "
                                 "its signers had that authority; elsewhere a warning"),
        [ADVERSE_WARNS] = "A warning",
        [ADVERSE_WARNS_OTHERS] = "A warning for its copies and applications",
        [ADVERSE_WARNS_APPLICATIONS] = "A warning for its applications"};
    static const char *const reaches[] = {
        [REACH_NONE] = "No",      [REACH_ANCESTORS] = "No", [REACH_BASES] = "From a base",
        [REACH_DECLARED] = "Yes", [REACH_VERSIONS] = "Yes", [REACH_ALL] = "Yes"};
    /* In the order of enum adverse_end. */
    static const char *const ends[] = {
        "release",
        "a pass that clears it; retraction",
        "closing",
        "a good report of the same kind about a later period, normally at the same endpoint",
        "a newer approval",
        "a newer approval of the weights or the application in that environment",
        "a newer approval in that environment for which the rejecter voted",
        "override"};

    (void)fputs("| Record | Effect on a check | Reaches what was built from it | Ends by "
                "|\n|---|---|---|---|\n",
                out);
    for (const struct adverse_row *row = adverse_table; row < adverse_table + ADVERSE_ROWS;
         row++) {
        if (row->record == NULL) continue;
        (void)fprintf(out, "| %s | %s | %s |", row->record, effects[row->effect],
                      reaches[row->reach]);
        for (uint32_t i = 0; i < COUNT(ends); i++)
            if ((row->ends >> i & 1) != 0)
                (void)fprintf(out, " %s%s", ends[i], row->ends >> i > 1 ? ";" : "");
        (void)fputs(row->ends == 0 ? " nothing |\n" : " |\n", out);
    }
}

/* ---- variables and exit statuses ------------------------------------------------------- */

static const char variables[] =
    "An option overrides its variable, which overrides the context.\n\n"
    "  TALLY_CONTEXT          saved settings: a name, an absolute folder, or none (--context)\n"
    "  TALLY_CLUSTER          the server's address, or the nodes' (--cluster, --from-log)\n"
    "  TALLY_GATEWAY          the same, if TALLY_CLUSTER is not set\n"
    "  TALLY_TRUST            trust file (--trust)\n"
    "  TALLY_KEY              your secret key, or a signer's URL (--key); see below\n"
    "  TALLY_VERBOSE          1 prints the details of every result (--verbose)\n"
    "  NO_COLOR               any value turns off the colour of yes, no and warnings\n"
    "  TALLY_RECEIPTS         folder for receipts and .pending files, unless --out is given\n"
    "  TALLY_DOCUMENTS        folder or server of the document store (--documents)\n"
    "  TALLY_TOKEN            token for that server; TALLY_TOKEN_FILE names a file with it\n"
    "  TALLY_DIGESTS          absolute path of the folder where checks keep digests, or off\n"
    "  TALLY_CA               certificates of the nodes (--ca)\n"
    "  TALLY_CERT             your reader certificate (--cert); TALLY_CERT_KEY is its key\n"
    "  TALLY_LOG_CA           certificate authorities for https:// addresses\n"
    "  TALLY_LOG_TOKEN_FILE   file with the token for an https:// log\n"
    "  TALLY_TILE_SERVERS     further tile servers for a gate (--tile-servers)\n"
    "  TALLY_ENFORCEMENT      a gate's mode; TALLY_ENFORCEMENT_FILE can change it\n"
    "  TALLY_CACHE            proof cache of exec (--cache); needs TALLY_MAX_AGE (--max-age)\n"
    "  TALLY_PASSPHRASE_FILE  file with the passphrase of an encrypted key\n"
    "  TALLY_SIGNER_TOKEN     a job's token for its signer; or use TALLY_SIGNER_TOKEN_FILE\n"
    "  TALLY_SIGNER_TIMEOUT   seconds to wait for an external signer\n"
    "  TALLY_SANDBOX          the sandbox's directory, where --key=bob finds its key\n\n"
    "TALLY_KEY signs events, and opens the document store's server. It never stands for a\n"
    "root key, and does not replace --key in exec, gateway, bench, status,\n"
    "policy explain, or the append of an event that lists its signers.\n";

#define X(name, value, retry, text) "  " #value "\t" text "\n"
static const char exit_codes[] =
    TALLY_ERR_TABLE(X) "  64\tthe command line is invalid\n\n"
                       "Denied dry runs and failed preconditions give 16, but no record.\n"
                       "'tally help COMMAND' gives the cases of one command.\n";
#undef X

/* ---- the commands ---------------------------------------------------------------------- */

static enum tally_err run_help(struct cli *cli)
{
    const char *policy = cli_text(cli, "signatures"), *topic = cli->arguments[0];
    FILE *out = cli->output->out;
    char why[OUTPUT_MESSAGE_SIZE];
    int words = 0;
    const struct cli_command *command =
        cli_find((int)cli->arguments_count, cli->arguments, &words);
    const int choices = (policy != NULL || cli->arguments_count > 0) + cli_flag(cli, "all") +
                        cli_flag(cli, "markdown");

    if (choices > 1)
        return cli_invalid(
            cli, "--all and --markdown cannot be combined with other options or arguments");
    if (policy != NULL) return print_table(cli, policy);
    if (text_same(topic, "rules")) return print_rules(cli, cli->arguments[1]);
    if (cli_flag(cli, "markdown"))
        cli_markdown(variables, out);
    else if (topic == NULL)
        cli_help_all(cli_flag(cli, "all"), out);
    else if (command != NULL)
        cli_help_command(command, out);
    else if (text_same(topic, "adverse"))
        print_adverse(out);
    else if (text_same(topic, "options"))
        cli_help_common(out);
    else if (text_same(topic, "variables"))
        (void)fputs(variables, out);
    else if (text_same(topic, "exit-codes"))
        (void)fputs(exit_codes, out);
    else if (!cli_help_group(topic, out))
        return cli_failf(cli, TALLY_E_NOT_FOUND, "%s", cli_unknown(topic, NULL, NULL, why));
    return TALLY_OK;
}

static const struct cli_option help_options[] = {
    OPTION_FLAG("all", "list every command with its summary"),
    OPTION_FLAG("markdown", "print the complete command-line reference as Markdown"),
    OPTION_TEXT(
        "signatures", "POLICY",
        "print a Markdown table of the event that each command records and the signatures "
        "that this YAML policy requires for it"),
};
static const struct cli_exit help_exits[] = {
    {TALLY_E_INVALID, "--all or --markdown is combined with another option or an argument"},
    {TALLY_E_MALFORMED, "the policy is invalid; errors are listed as file:line:column"},
    {TALLY_E_NOT_FOUND, "the command, rule or file does not exist"},
};
const struct cli_command command_help = {
    .name = "help",
    .arguments = "[COMMAND | GROUP | TOPIC | adverse | rules [RULE]]",
    CLI_OPTIONS(help_options),
    .summary = "describe the commands, or the rules that can deny an event",
    .description =
        "Without arguments, lists the everyday commands and the groups of the others. "
        "The first word of several commands, such as 'report', is a group too. The "
        "topics are 'options', which many commands share, 'variables' and "
        "'exit-codes'. 'tally help adverse' prints the adverse records in Markdown.\n\n"
        "'tally help rules' lists the built-in rules that can deny an event. Add a "
        "rule's name or number to see only that rule. docs/spec/rules.md "
        "defines the terms that the rules use.",
    .examples = "tally help genesis new\n"
                "tally help options\n"
                "tally help --all\n"
                "tally help rules head_mismatch\n"
                "tally help --signatures=default.yaml\n"
                "tally help --markdown >cli.md",
    CLI_EXITS(help_exits),
    .run = run_help,
};

static enum tally_err run_man(struct cli *cli)
{
    cli_help_man(cli->output->out);
    return TALLY_OK;
}

const struct cli_command command_man = {
    .name = "man",
    .summary = "print the manual page tally(1)",
    .description = "Prints the manual page in roff format. The page is generated from the same "
                   "tables as the command-line parser.",
    .examples = "tally man | man -l -",
    .run = run_man,
};

static enum tally_err run_version(struct cli *cli)
{
    if (cli_flag(cli, "json")) return cli_json(cli, "{s:s}", "version", build_id());
    cli_printf(cli, "tally %s\n", build_id());
    return TALLY_OK;
}

static const struct cli_option version_options[] = {CLI_JSON};
const struct cli_command command_version = {
    .name = "version",
    CLI_OPTIONS(version_options),
    .summary = "print the version of this program",
    .description = "Prints the version of the tally program and the commit from which it was "
                   "built. 'tally cluster status' shows the same for each node.",
    .examples = "tally version",
    .run = run_version,
};
