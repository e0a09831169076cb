/* Prints the command tables in three forms: as help for a terminal, as the manual page, and
 * as the Markdown reference.
 *
 * The tables hold plain text, which each form escapes in its own way. All three list the
 * commands in the order of `sections`, and describe an option that many commands share only
 * once. docs/reference/cli.md is the Markdown form, and a test keeps it current. */
#include "cli/cli_help.h"

#include <ctype.h>
#include <string.h>

#include "base/assert.h"
#include "base/text/text.h"
#include "cli/cli_subject.h"

/* ---- sections -------------------------------------------------------------------------- */

static const struct cli_section sections[] = {
    {NULL, "Try Tally", "sandbox start, sandbox stop"},
    {NULL, "Everyday commands",
     "register, evaluate, request, pending, approve, promote, check, exec, status, revoke, "
     "log, verify, audit"},
    {"models", "List, show, import and register models and inputs",
     "list, show, import, "
     "model create, model update, model archive, base register, base list, "
     "dataset register, dataset list, "
     "code register, adapter show, adapter root, change request, run start, run complete, "
     "run fail"},
    {"review", "Review versions and their evidence",
     "diff, console, evaluate retract, assess, attest, annotate, ask, answer, reject, "
     "withdraw"},
    {"deployment", "Deploy and monitor",
     "environment register, environment list, "
     "endpoint register, endpoint list, deploy start, deploy activate, deploy fail, "
     "deploy rollback, deploy retire, alias set, alias remove, observe, monitor, anchor"},
    {"blocking", "Quarantine, retire, or take back a wrong registration",
     "quarantine, release, deprecate, retire, base status, dataset quarantine, "
     "dataset release, dataset withdraw, override, correct, retract"},
    {"incidents", "Handle incidents and emergencies",
     "incident open, incident update, incident close, incident list, "
     "breakglass open, breakglass close, "
     "breakglass review, enforcement, notify"},
    {"documents", "Read, retain and erase documents",
     "documents get, documents check, documents add, documents upload, documents restore, "
     "documents purge, retention set, hold place, hold release, erase request, erase execute"},
    {"auditing", "Audit the log, and open it to auditors",
     "export, export record, prove, trust update, console link, tiles, witness init, "
     "witness run, witness status, witness accept"},
    {"reports", "Report on past approvals, changes, access and more",
     "report inventory, report pack, report bundle, report mlbom, report live, "
     "report approvals, report changes, "
     "report denied, report derived, report overdue, report access, report breakglass, "
     "report compromised, report compute, report exports, report times, "
     "report statement"},
    {"people", "Add and remove people, services, keys and roles",
     "invite, join, context, keygen, key passphrase, principal onboard, "
     "principal list, principal register, principal update, principal name, "
     "principal suspend, principal reinstate, principal offboard, "
     "organisation register, key invite, key show, "
     "key enrol, key rotate, key revoke, role grant, role revoke, delegation grant, "
     "delegation revoke, delegation list, signer add, root rotate"},
    {"policies", "Change the policy and its thresholds, and write recipes",
     "policy export, policy check, policy test, policy explain, policy compile, "
     "policy publish, "
     "recipe propose, recipe show, recipe list, recipe approve, recipe withdraw"},
    {"ledger", "Set up a ledger, and run its server",
     "setup, serve init, genesis new, genesis sign, genesis seal, trust, trust require, "
     "trust witness, trust documents, serve, gateway, gateway token, signer"},
    {"readers", "Restrict who may read",
     "reader init, reader issue, reader renew, reader revoke, reader list, reader restrict, "
     "reader open, login, account bind, account erase, account block"},
    {"nodes", "Operate, back up and recover a cluster",
     "cluster status, cluster watch, cluster add, cluster promote, cluster remove, "
     "cluster move, cluster transfer, cluster upgrade, snapshot save, snapshot status, "
     "snapshot drill, snapshot restore, cluster recover, cluster acknowledge, bench"},
    {"other", "Sign or read events, and get help or shell completion",
     "append, sign, outbox, get, events, events describe, schema, help, completion, man, "
     "version"},
};

const struct cli_section *cli_section_at(size_t n)
{
    return n < COUNT(sections) ? &sections[n] : NULL;
}

const struct cli_section *cli_section_named(const char *topic)
{
    for (size_t n = 0; n < COUNT(sections); n++)
        if (text_same(sections[n].topic, topic)) return &sections[n];
    return NULL;
}

const struct cli_command *cli_section_command(const struct cli_section *section, size_t n)
{
    const struct cli_command *command = NULL;
    const char *name = section->commands;

    for (; n > 0; n--) {
        name = strchr(name, ',');
        if (name == NULL) return NULL;
        name += strlen(", ");
    }
    const size_t size = strcspn(name, ",");
    for (size_t i = 0; (command = cli_command_at(i)) != NULL; i++)
        if (strncmp(command->name, name, size) == 0 && command->name[size] == '\0') break;
    ASSERT(command != NULL);
    return command;
}

/* ---- common options -------------------------------------------------------------------- */

enum { NAMES_SIZE = 512 }; /* room for the names of a command's options */

static const char common_introduction[] =
    "Many commands share these options. Each command names those that it accepts, and marks "
    "the required ones. If a command describes an option of the same name itself, that "
    "description applies.\n\n"
    "The current context supplies the address, the trust file and your key, unless an option "
    "or "
    "a variable gives an address or a trust file. --context=NAME or $TALLY_CONTEXT selects "
    "another context, an absolute folder, or none. See 'tally help context'.\n\n"
    "Every command takes --verbose; warnings and effects are printed without it. At a "
    "terminal, yes, no and warnings have colour, unless $NO_COLOR is set or $TERM is dumb.\n\n"
    "A first argument MODEL/VERSION replaces --version or --subject, and in 'tally register' "
    "also --model. The only argument of check and exec, and each one of verify, is always a "
    "path, so that a missing directory is never taken for a version.\n\n"
    "A DURATION consists of whole numbers with the units d, h, m, s and ms, largest first, "
    "such as 30s or 1h30m. For --timeout, for the --duration of 'tally bench' and for the "
    "--threshold of 'tally report times', a number without a unit means seconds.";

const struct cli_option cli_verbose_option = OPTION_FLAG(
    "verbose", "add details to the result, such as the event's hash and the receipt's file");

const struct cli_option *cli_option_named(const struct cli_command *command, const char *name)
{
    for (size_t i = 0; i < command->options_count; i++)
        if (text_same(command->options[i].name, name)) return &command->options[i];
    return NULL;
}

static bool same_option(const struct cli_option *a, const struct cli_option *b)
{
    return text_same(a->name, b->name) && text_same(a->argument, b->argument) &&
           text_same(a->text, b->text) && text_same(a->variable, b->variable);
}

bool cli_is_common(const struct cli_option *option)
{
    for (size_t n = 0; cli_common_at(n) != NULL; n++)
        if (same_option(option, cli_common_at(n))) return true;
    return false;
}

/* List the common options that a command accepts, as in "--key (required), --json".
 * With `variables`, it names those that replace a required option.
 * Returns `to`. */
static const char *common_names(const struct cli_command *command, bool variables,
                                char to[NAMES_SIZE])
{
    struct text text = text_begin(to, NAMES_SIZE);
    const struct cli_option *common = NULL;

    for (size_t n = 0; (common = cli_common_at(n)) != NULL; n++)
        for (size_t i = 0; i < command->options_count; i++) {
            const struct cli_option *option = &command->options[i];

            if (!same_option(option, common)) continue;
            text_put(&text, "%s--%s", text.at == 0 ? "" : ", ", common->name);
            if (option->required && variables && option->variable != NULL)
                text_put(&text, " (required unless $%s is set)", option->variable);
            else if (option->required)
                text_put(&text, " (required)");
        }
    if (cli_option_named(command, cli_verbose_option.name) == NULL)
        text_put(&text, "%s--%s", text.at == 0 ? "" : ", ", cli_verbose_option.name);
    return to;
}

/* ---- help for a terminal --------------------------------------------------------------- */

enum { WIDTH = 92, SUMMARY_COLUMN = 25, SHORT_COLUMN = 17 };

/* Is this a two-word command whose first word is `word`? */
static bool in_group(const struct cli_command *command, const char *word)
{
    return text_begins(command->name, word) && command->name[strlen(word)] == ' ';
}

bool cli_is_group(const char *word)
{
    for (size_t n = 0; cli_command_at(n) != NULL; n++)
        if (in_group(cli_command_at(n), word)) return true;
    return false;
}

void cli_wrap(FILE *out, const char *text, size_t column, size_t indent)
{
    while (*text != '\0') {
        if (*text == '\n') {
            (void)fputc('\n', out);
            column = 0;
        }
        if (*text == '\n' || *text == ' ') {
            text++;
            continue;
        }
        const size_t size = strcspn(text, " \n");

        if (column > indent && column + 1 + size > WIDTH) {
            (void)fputc('\n', out);
            column = 0;
        }
        if (column == 0) {
            (void)fprintf(out, "%*s", (int)indent, "");
            column = indent;
        } else if (column > indent) {
            (void)fputc(' ', out);
            column++;
        }
        (void)fwrite(text, 1, size, out);
        column += size;
        text += size;
    }
    (void)fputc('\n', out);
}

static void summary_line(const char *name, const char *summary, size_t column, FILE *out)
{
    (void)fprintf(out, "  %-*s ", (int)column - 3, name);
    cli_wrap(out, summary, column, column);
}

static void list_section(const struct cli_section *section, size_t column, FILE *out)
{
    const struct cli_command *command = NULL;

    (void)fprintf(out, "%s:\n", section->title);
    for (size_t n = 0; (command = cli_section_command(section, n)) != NULL; n++)
        summary_line(command->name, command->summary, column, out);
}

void cli_help_all(bool all, FILE *out)
{
    size_t n = 0;

    (void)fputs("usage: tally COMMAND [--option=value ...] [ARGUMENT ...]\n"
                "Tally is an append-only audit ledger for changes to AI models.\n\n",
                out);
    for (; n < COUNT(sections) && (all || sections[n].topic == NULL); n++) {
        list_section(&sections[n], all ? SUMMARY_COLUMN : SHORT_COLUMN, out);
        (void)fputc('\n', out);
    }
    if (!all) (void)fputs("More commands, which 'tally help GROUP' lists:\n", out);
    for (; n < COUNT(sections); n++)
        summary_line(sections[n].topic, sections[n].title, SHORT_COLUMN, out);
    (void)fprintf(
        out,
        "%s'tally COMMAND -h' shows an example, --help says more, and 'tally help "
        "--all' lists all.\n'tally help TOPIC' explains options, variables, exit-codes or "
        "rules.\n",
        all ? "" : "\n");
}

bool cli_help_group(const char *word, FILE *out)
{
    const struct cli_command *command = NULL;

    if (cli_section_named(word) != NULL) {
        list_section(cli_section_named(word), SUMMARY_COLUMN, out);
        return true;
    }
    for (size_t n = 0; (command = cli_command_at(n)) != NULL; n++)
        if (in_group(command, word))
            summary_line(command->name, command->summary, SUMMARY_COLUMN, out);
    return cli_is_group(word);
}

/* ---- one command ------------------------------------------------------------------------- */

/* Format a command's summary with a capital letter and a full stop. Returns `to`. */
static const char *summary_sentence(const struct cli_command *command,
                                    char to[CLI_SENTENCE_SIZE])
{
    (void)snprintf(to, CLI_SENTENCE_SIZE, "%s.", command->summary);
    to[0] = (char)toupper((unsigned char)to[0]);
    return to;
}

/* Format an option's description, followed by its environment variable. */
static const char *option_help(const struct cli_option *option, char *to, size_t size)
{
    struct text text = text_begin(to, size);

    text_put(&text, "%s", option->text);
    if (option->variable != NULL) text_put(&text, " (default: $%s)", option->variable);
    return to;
}

/* Format an option as it is typed: "--json" or "--out=FILE". */
static const char *option_syntax(const struct cli_option *option, char to[CLI_SYNTAX_SIZE])
{
    if (option->argument == NULL)
        (void)snprintf(to, CLI_SYNTAX_SIZE, "--%s", option->name);
    else
        (void)snprintf(to, CLI_SYNTAX_SIZE, "--%s=%s", option->name, option->argument);
    return to;
}

/* Print a command's usage line, with only those common options that must be typed. If it
 * `is_brief`, the command's own options also appear only if they must be typed. */
static void print_usage(const struct cli_command *command, bool is_brief, FILE *out)
{
    char line[1024];
    struct text usage = text_begin(line, sizeof line);
    const struct cli_option *version = cli_version_option(command);
    const bool leads =
        version != NULL && version->required && text_same(version->name, "version");
    const struct cli_option *subject = leads ? NULL : cli_subject_option(command);
    char name[CLI_SYNTAX_SIZE];
    bool omitted = false;

    text_put(&usage, "tally %s%s", command->name, leads ? " MODEL/VERSION" : "");
    if (subject != NULL)
        text_put(&usage, subject->required ? " %s" : " [%s]",
                 cli_subject_placeholder(command, name, sizeof name));
    for (size_t i = 0; i < command->options_count; i++) {
        const struct cli_option *option = &command->options[i];
        char text[CLI_SYNTAX_SIZE];

        if (option == subject) continue;
        if (cli_subject_follows_version(command) && option == cli_subject_option(command))
            continue;
        if (leads && (option == version || text_same(option->argument, "M"))) continue;
        if ((is_brief || cli_is_common(option)) &&
            (!option->required || option->variable != NULL))
            omitted = true;
        else
            text_put(&usage, option->required ? " %s" : " [%s]", option_syntax(option, text));
    }
    text_put(&usage, "%s %s",
             is_brief  ? " [options]"
             : omitted ? " [common-options]"
                       : "",
             command->arguments == NULL ? "" : command->arguments);
    (void)fputs("usage: ", out);
    cli_wrap(out, line, 7, 7);
}

static void option_lines(const struct cli_option *option, FILE *out)
{
    char text[CLI_SYNTAX_SIZE], help[1024];

    if (strlen(option_syntax(option, text)) > 24)
        (void)fprintf(out, "  %s\n%27s", text, "");
    else
        (void)fprintf(out, "  %-24s ", text);
    cli_wrap(out, option_help(option, help, sizeof help), 27, 27);
}

void cli_help_common(FILE *out)
{
    cli_wrap(out, common_introduction, 0, 0);
    (void)fputs("\nCommon options:\n", out);
    for (size_t n = 0; cli_common_at(n) != NULL; n++) option_lines(cli_common_at(n), out);
    option_lines(&cli_verbose_option, out);
}

/* Describe the command's own options, and name the common ones. */
static void help_options(const struct cli_command *command, FILE *out)
{
    size_t own = 0;
    char names[NAMES_SIZE];

    for (size_t i = 0; i < command->options_count; i++) {
        if (cli_is_common(&command->options[i])) continue;
        if (own++ == 0) (void)fputs("\nOptions:\n", out);
        option_lines(&command->options[i], out);
    }
    if (common_names(command, true, names)[0] == '\0') return;
    (void)fputs("\nCommon options (see 'tally help options'):\n", out);
    cli_wrap(out, names, 0, 2);
}

/* Print those of a command's exit statuses that are above CLI_USAGE, or else the others. */
static void help_exits(const struct cli_command *command, bool above, FILE *out)
{
    for (size_t i = 0; i < command->exits_count; i++) {
        if (((int)command->exits[i].err > CLI_USAGE) != above) continue;
        (void)fprintf(out, "  %3d  ", (int)command->exits[i].err);
        cli_wrap(out, command->exits[i].text, 7, 7);
    }
}

static void help_subcommands(const struct cli_command *command, FILE *out)
{
    if (!cli_is_group(command->name)) return;
    (void)fputs("\nSubcommands:\n", out);
    (void)cli_help_group(command->name, out);
}

/* Print the first example that runs the command itself. Earlier ones may prepare for it. */
static void help_example(const struct cli_command *command, FILE *out)
{
    char call[CLI_SYNTAX_SIZE];

    (void)snprintf(call, sizeof call, "tally %s", command->name);
    const char *line = strstr(command->examples, call);

    if (line == NULL) line = command->examples;
    while (line > command->examples && line[-1] != '\n') line--;
    (void)fprintf(out, "\nExample:\n  %.*s\n", (int)strcspn(line, "\n"), line);
}

void cli_help_brief(const struct cli_command *command, FILE *out)
{
    char summary[CLI_SENTENCE_SIZE];

    print_usage(command, true, out);
    (void)fputc('\n', out);
    cli_wrap(out, summary_sentence(command, summary), 0, 0);
    help_example(command, out);
    help_options(command, out);
    help_subcommands(command, out);
    (void)fprintf(out, "\n'tally %s --help' has the full description.\n", command->name);
}

/* Return the first command that the help lists of those that start with `word`, or NULL. */
static const struct cli_command *first_in_group(const char *word)
{
    const struct cli_command *command = NULL;

    for (size_t i = 0; i < COUNT(sections); i++)
        for (size_t n = 0; (command = cli_section_command(&sections[i], n)) != NULL; n++)
            if (in_group(command, word)) return command;
    return NULL;
}

bool cli_help_group_brief(const char *word, FILE *out)
{
    const struct cli_section *section = cli_section_named(word);
    const struct cli_command *first =
        section != NULL ? cli_section_command(section, 0) : first_in_group(word);

    if (first == NULL) return false;
    (void)fprintf(out, "usage: tally %s%sCOMMAND [options] [ARGUMENT ...]\n",
                  section != NULL ? "" : word, section != NULL ? "" : " ");
    help_example(first, out);
    (void)fputs(section != NULL ? "\n" : "\nCommands:\n", out);
    return cli_help_group(word, out);
}

void cli_help_command(const struct cli_command *command, FILE *out)
{
    char summary[CLI_SENTENCE_SIZE];

    print_usage(command, false, out);
    (void)fputc('\n', out);
    cli_wrap(out, summary_sentence(command, summary), 0, 0);
    (void)fputs("\nExamples:\n", out);
    for (const char *line = command->examples; *line != '\0';) {
        const size_t size = strcspn(line, "\n");

        (void)fprintf(out, "  %.*s\n", (int)size, line);
        line += size + (line[size] == '\n' ? 1 : 0);
    }
    (void)fputc('\n', out);
    cli_wrap(out, command->description, 0, 0);
    help_options(command, out);
    help_subcommands(command, out);
    (void)fputs("\nExit status:\n    0  success\n", out);
    help_exits(command, false, out);
    (void)fprintf(out, "  %3d  the command line is invalid\n", CLI_USAGE);
    help_exits(command, true, out);
}

/* ---- the manual page ------------------------------------------------------------------- */

/* Print text between two pieces of roff. Escape its backslashes, its dashes, and control
 * characters that start a line. */
static void roff(FILE *out, const char *before, const char *text, const char *after)
{
    bool begin = true;

    (void)fputs(before, out);
    for (; *text != '\0'; text++) {
        if (begin && (*text == '.' || *text == '\'')) (void)fputs("\\&", out);
        begin = *text == '\n';
        if (*text == '\\')
            (void)fputs("\\e", out);
        else if (*text == '-')
            (void)fputs("\\-", out);
        else if (*text == '\n' && text[1] == '\n')
            (void)fputs("\n.PP", out);
        else
            (void)fputc(*text, out);
    }
    (void)fputs(after, out);
}

static void man_option(const struct cli_option *option, bool required, FILE *out)
{
    char text[CLI_SYNTAX_SIZE], help[1024];

    roff(out, ".TP\n.B ", option_syntax(option, text), "\n");
    roff(out, "", option_help(option, help, sizeof help), required ? " (required)\n" : "\n");
}

static void man_command(const struct cli_command *command, FILE *out)
{
    char summary[CLI_SENTENCE_SIZE], names[NAMES_SIZE];

    roff(out, ".SS ", command->name, " ");
    roff(out, "", command->arguments == NULL ? "" : command->arguments, "\n");
    roff(out, "", summary_sentence(command, summary), "\n");
    roff(out, ".PP\n", command->description, "\n");
    for (size_t i = 0; i < command->options_count; i++)
        if (!cli_is_common(&command->options[i]))
            man_option(&command->options[i], command->options[i].required, out);
    if (common_names(command, false, names)[0] != '\0')
        roff(out, ".PP\nCommon options: ", names, "\n");
    roff(out, ".PP\nExamples:\n.PP\n.nf\n", command->examples, "\n.fi\n");
}

static void man_section(const struct cli_section *section, FILE *out)
{
    const struct cli_command *command = NULL;

    (void)fputs(".SH ", out);
    for (const char *at = section->title; *at != '\0'; at++)
        (void)fputc(toupper((unsigned char)*at), out);
    (void)fputc('\n', out);
    for (size_t n = 0; (command = cli_section_command(section, n)) != NULL; n++)
        man_command(command, out);
}

void cli_help_man(FILE *out)
{
    (void)fputs(".TH TALLY 1 \"\" \"tally " TALLY_VERSION "\"\n.SH NAME\n"
                "tally \\- an append\\-only audit ledger for changes to AI models\n"
                ".SH SYNOPSIS\n.B tally\n.I COMMAND\n[\\-\\-option=value ...] [ARGUMENT ...]\n",
                out);
    roff(out, ".SH COMMON OPTIONS\n", common_introduction, "\n");
    for (size_t n = 0; cli_common_at(n) != NULL; n++) man_option(cli_common_at(n), false, out);
    man_option(&cli_verbose_option, false, out);
    for (size_t n = 0; n < COUNT(sections); n++) man_section(&sections[n], out);
    (void)fputs(".SH EXIT STATUS\nThe status is 64 if the command line is invalid. Otherwise "
                "it is one of these:\n",
                out);
#define X(name, value, retry, text) (void)fprintf(out, ".TP\n%d\n%s\n", value, text);
    TALLY_ERR_TABLE(X)
#undef X
}

enum { MARKDOWN_WIDTH = 120, WORD_SIZE = 1024 };

/* ---- help text as Markdown ----------------------------------------------------------- */

/* If code starts at `text`, return its length. Code is a quoted command such as 'tally log', an
 * option, or an environment variable. */
static size_t code_size(const char *text)
{
    if (text_begins(text, "'tally")) {
        const size_t size = 1 + strcspn(text + 1, "'\n");

        return text[size] == '\'' ? size + 1 : 0;
    }
    const bool option = text_begins(text, "--") && islower((unsigned char)text[2]);
    if (!option && !(text[0] == '$' && isupper((unsigned char)text[1]))) return 0;
    size_t size = strcspn(text, " \n'");
    while (strchr(".,;:)", text[size - 1]) != NULL) size--;
    return size;
}

static void put_code(struct text *word, const char *code, size_t size, bool in_table)
{
    text_put(word, "`");
    for (size_t i = 0; i < size; i++)
        text_put(word, "%s%c", in_table && code[i] == '|' ? "\\" : "", code[i]);
    text_put(word, "`");
}

/* Convert the word at *text, and move *text past it. A quoted command counts as one word. */
static void take_word(const char **text, bool in_table, struct text *word)
{
    const char *const first = *text, *at = first;

    while (*at != '\0' && *at != ' ' && *at != '\n') {
        const bool inside = at > first && isalnum((unsigned char)at[-1]);
        const size_t size = inside ? 0 : code_size(at);

        if (size > 0) {
            const size_t quote = *at == '\'' ? 1 : 0;

            put_code(word, at + quote, size - 2 * quote, in_table);
            at += size;
            continue;
        }
        const bool markup = strchr("\\`*<>[]|~", *at) != NULL || (*at == '_' && !inside);
        text_put(word, "%s%c", markup ? "\\" : "", *at++);
    }
    *text = at;
}

/* At the start of a line, would this word begin a list or a heading? */
static bool starts_block(const char *word)
{
    const size_t digits = strspn(word, "0123456789");

    if (digits > 0) return strcmp(word + digits, ".") == 0 || strcmp(word + digits, ")") == 0;
    return word[strspn(word, "-+#=")] == '\0';
}

/* Print `size` characters as a paragraph, after `column` characters on the current line. */
static void print_paragraph(FILE *out, size_t column, const char *text, size_t size)
{
    for (const char *end = text + size; text < end; text += strspn(text, " ")) {
        char buffer[WORD_SIZE];
        struct text word = text_begin(buffer, sizeof buffer);

        take_word(&text, false, &word);
        if (column > 0) {
            const bool fits = column + 1 + word.at <= MARKDOWN_WIDTH;

            (void)fputc(fits ? ' ' : '\n', out);
            column = fits ? column + 1 : 0;
        }
        if (column == 0 && starts_block(buffer)) {
            (void)fprintf(out, "%.*s\\%c", (int)word.at - 1, buffer, buffer[word.at - 1]);
            column++;
        } else {
            (void)fputs(buffer, out);
        }
        column += word.at;
    }
    (void)fputs("\n\n", out);
}

static void print_paragraphs(FILE *out, const char *text)
{
    for (; *(text += strspn(text, " \n")) != '\0'; text += strcspn(text, "\n"))
        print_paragraph(out, 0, text, strcspn(text, "\n"));
}

/* Print `text` as a table cell, with the bar that ends it. */
static void print_cell(FILE *out, const char *text)
{
    for (text += strspn(text, " \n"); *text != '\0'; text += strspn(text, " \n")) {
        char buffer[WORD_SIZE];
        struct text word = text_begin(buffer, sizeof buffer);

        take_word(&text, true, &word);
        (void)fprintf(out, " %s", buffer);
    }
    (void)fputs(" |", out);
}

/* Print the part of a link that points to the heading `prefix` + `heading`. */
static void print_anchor(FILE *out, const char *prefix, const char *heading)
{
    (void)fprintf(out, "(#%s", prefix);
    for (; *heading != '\0'; heading++) {
        if (*heading == ' ' || *heading == '-')
            (void)fputc('-', out);
        else if (isalnum((unsigned char)*heading))
            (void)fputc(tolower((unsigned char)*heading), out);
    }
    (void)fputc(')', out);
}

/* ---- the Markdown reference ------------------------------------------------------------ */

static const char options_head[] =
    "| Option | Description | Environment variable |\n|---|---|---|\n";

static void print_option(FILE *out, const struct cli_option *option, bool required)
{
    char syntax[CLI_SYNTAX_SIZE], buffer[WORD_SIZE];
    struct text code = text_begin(buffer, sizeof buffer);

    (void)option_syntax(option, syntax);
    put_code(&code, syntax, strlen(syntax), true);
    (void)fprintf(out, "| %s%s |", buffer, required ? " (required)" : "");
    print_cell(out, option->text);
    if (option->variable != NULL) (void)fprintf(out, " `%s`", option->variable);
    (void)fputs(" |\n", out);
}

/* A paragraph, an option or a table of exit statuses that several commands share. */
struct shared {
    struct bytes paragraph;
    const struct cli_option *option;
    const struct cli_exit *exits;
};

/* Return the first command that has the text. The reference prints it only there. */
static const struct cli_command *owner_of(struct shared text)
{
    for (size_t n = 0;; n++) {
        const struct cli_command *command = cli_command_at(n);

        if (text.exits != NULL && text.exits == command->exits) return command;
        if (text.paragraph.size > 0 &&
            memmem(command->description, strlen(command->description), text.paragraph.data,
                   text.paragraph.size) != NULL)
            return command;
        for (size_t i = 0; text.option != NULL && i < command->options_count; i++)
            if (same_option(text.option, &command->options[i])) return command;
    }
}

/* Start a paragraph with a link to `owner`. Returns the column. */
static size_t print_owner(FILE *out, const struct cli_command *owner)
{
    (void)fprintf(out, "As in [`tally %s`]", owner->name);
    print_anchor(out, "tally-", owner->name);
    (void)fputc(':', out);
    return strlen("As in [`tally `](#tally-):") + 2 * strlen(owner->name);
}

/* Of a paragraph that an earlier command has, print only the first sentence. */
static void print_description(FILE *out, const struct cli_command *command)
{
    for (const char *at = command->description; *(at += strspn(at, " \n")) != '\0';) {
        const size_t size = strcspn(at, "\n");
        const struct cli_command *owner =
            owner_of((struct shared){.paragraph = bytes_of(at, size)});
        const char *stop = memmem(at, size, ". ", 2);

        if (owner == command || stop == NULL)
            print_paragraph(out, 0, at, size);
        else
            print_paragraph(out, print_owner(out, owner), at, (size_t)(stop - at) + 1);
        at += size;
    }
}

/* Describe the required options and the command's own, and link to the others. */
static void print_options(FILE *out, const struct cli_command *command)
{
    static const char link[] = "[Common options](#common-options):";
    const struct cli_command *owners[CLI_OPTIONS_MAX] = {NULL};
    char names[NAMES_SIZE];
    size_t rows = 0, links = 0;

    for (size_t i = 0; i < command->options_count; i++) {
        const struct cli_option *option = &command->options[i];

        if (cli_is_common(option)) continue;
        owners[i] = option->required ? command : owner_of((struct shared){.option = option});
        if (owners[i] != command) continue;
        if (rows++ == 0) (void)fputs(options_head, out);
        print_option(out, option, option->required);
    }
    if (rows > 0) (void)fputc('\n', out);
    for (size_t i = 0; i < command->options_count; i++) {
        if (owners[i] == NULL || owners[i] == command) continue;
        (void)fprintf(out, "%s[`--%s`]", links++ == 0 ? "Shared options: " : ",\n",
                      command->options[i].name);
        print_anchor(out, "tally-", owners[i]->name);
    }
    if (links > 0) (void)fputs("\n\n", out);
    if (common_names(command, false, names)[0] == '\0') return;
    (void)fputs(link, out);
    print_paragraph(out, strlen(link), names, strlen(names));
}

static void print_command(FILE *out, const struct cli_command *command)
{
    char summary[CLI_SENTENCE_SIZE];

    (void)fprintf(out, "### tally %s\n\n", command->name);
    print_paragraphs(out, summary_sentence(command, summary));
    (void)fputs("```text\n", out);
    print_usage(command, false, out);
    (void)fputs("```\n\n", out);
    (void)fprintf(out, "```sh\n%s\n```\n\n", command->examples);
    print_description(out, command);
    print_options(out, command);
    if (command->exits_count == 0) return;
    const struct cli_command *owner = owner_of((struct shared){.exits = command->exits});

    if (owner != command) {
        (void)print_owner(out, owner);
        (void)fputs(" the exit statuses.\n\n", out);
        return;
    }
    (void)fputs("| Exit status | Meaning |\n|---|---|\n", out);
    for (size_t i = 0; i < command->exits_count; i++) {
        (void)fprintf(out, "| %d |", (int)command->exits[i].err);
        print_cell(out, command->exits[i].text);
        (void)fputc('\n', out);
    }
    (void)fputc('\n', out);
}

static void print_section(FILE *out, const struct cli_section *section)
{
    const struct cli_command *command = NULL;

    (void)fprintf(out, "## %s\n\n| Command | Purpose |\n|---|---|\n", section->title);
    for (size_t n = 0; (command = cli_section_command(section, n)) != NULL; n++) {
        (void)fprintf(out, "| [`tally %s`]", command->name);
        print_anchor(out, "tally-", command->name);
        (void)fputs(" |", out);
        print_cell(out, command->summary);
        (void)fputc('\n', out);
    }
    (void)fputc('\n', out);
    for (size_t n = 0; (command = cli_section_command(section, n)) != NULL; n++)
        print_command(out, command);
}

static void print_exit_statuses(FILE *out)
{
    (void)fputs("## Exit statuses\n\n", out);
    print_paragraphs(
        out, "A status has the same general meaning in every command. The table "
             "under a command describes the cases that are specific to it. "
             "Status 16 does not say whether the denial was recorded: a dry run records "
             "nothing, and by default neither does a failed precondition.");
    (void)fputs("| Exit status | Name | Meaning |\n|---|---|---|\n", out);
#define X(name, value, retry, text)                                                            \
    (void)fprintf(out, "| %d | `TALLY_%s` | %s |\n", value, #name, text);
    TALLY_ERR_TABLE(X)
#undef X
    (void)fprintf(out, "| %d | | the command line is invalid |\n", CLI_USAGE);
}

void cli_markdown(const char *variables, FILE *out)
{
    (void)fputs("# Command-line reference\n\n", out);
    print_paragraphs(
        out,
        "This page describes every command of the tally program. It is the output of 'tally "
        "help --markdown'; to change it, edit the command tables.\n"
        "A command line consists of a command of one or two words, options, and arguments. An "
        "option may appear only once. If an option has an environment variable, the variable "
        "supplies the value when the option is absent, even if the option is required. Results "
        "go to standard output, and errors and notes go to standard error. Every command exits "
        "with status 0 on success and 64 if the command line is invalid.\n"
        "The first argument may replace the option that names a command's subject, so 'tally "
        "model create scorer' means 'tally model create --model=scorer'. A command that reads "
        "a folder takes the name before the folder. If the name is also the path of another "
        "folder, give it as the option.\n"
        "In an option that takes a path, and in its variable, a leading ~/ means the home "
        "folder. This holds for each path of a list, and never for a text such as a comment.");
    (void)fputs("- [Common options](#common-options)\n- [Variables](#variables)\n", out);
    for (size_t n = 0; n < COUNT(sections); n++) {
        (void)fprintf(out, "- [%s]", sections[n].title);
        print_anchor(out, "", sections[n].title);
        (void)fputc('\n', out);
    }
    (void)fputs("- [Exit statuses](#exit-statuses)\n\n", out);
    (void)fputs("## Common options\n\n", out);
    print_paragraphs(out, common_introduction);
    (void)fputs(options_head, out);
    for (size_t n = 0; cli_common_at(n) != NULL; n++)
        print_option(out, cli_common_at(n), false);
    print_option(out, &cli_verbose_option, false);
    (void)fputc('\n', out);
    (void)fprintf(out, "## Variables\n\n```text\n%s```\n\n", variables);
    for (size_t n = 0; n < COUNT(sections); n++) print_section(out, &sections[n]);
    print_exit_statuses(out);
}
