/* The command-line parser, and the only file of tally that uses popt.
 *
 * A run finds the command by its one or two words, parses the options against its table, fills
 * absent ones from their environment variables and the saved context, and calls the command. By
 * then every required option is present, every number is in its range, and "~" in a path is
 * expanded.
 *
 * A secret key is sometimes pasted where a path belongs. The parser refuses its text in any
 * word or variable, and shortens values that may be a seed in every message, so that no key
 * reaches a log or an event. A stop is not refused for its comment, which loses the key. */
#include "cli/cli.h"

#include <jansson.h>
#include <limits.h>
#include <popt.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/os/clock.h"
#include "base/os/home.h"
#include "base/os/setting.h"
#include "base/text/decimal.h"
#include "base/text/duration.h"
#include "base/text/leak.h"
#include "base/text/redact.h"
#include "base/text/text.h"
#include "cli/cli_complete.h"
#include "cli/cli_context.h"
#include "cli/cli_help.h"
#include "cli/cli_subject.h"
#include "client/documents/documents_client.h"
#include "client/workflow/missing.h"
#include "crypto/sign.h"
#include "output/expiring.h"
#include "wire/http/server_address.h"

enum {
    WORDS_MAX = 256,
    /* What popt returns: CODE_NAME plus the position of an option, or one of the others. */
    CODE_NAME = 1,
    CODE_CONTEXT = CODE_NAME + CLI_OPTIONS_MAX,
    CODE_VERBOSE,
    CODE_HELP,
    TABLE_ROWS = CODE_HELP + 1, /* including the row that ends the table */
    /* What the parser returns in place of an exit status. */
    WANTS_HELP = -1,
    WANTS_BRIEF_HELP = -2,
};

/* ---- messages ------------------------------------------------------------------------ */

/* `form` is the value's name in help, which tells whether a hash or a path is expected. */
static void shorten_value(char *text, const char *value, const char *form)
{
    static const char *const hashes[] = {"HASH", "HEX", "ROOT", "SHA256"};

    if (form == NULL) return;
    for (size_t i = 0; i < COUNT(hashes); i++)
        if (strstr(form, hashes[i]) != NULL) return;
    redact_shorten(text, value, strstr(form, "FILE") != NULL || strstr(form, "DIR") != NULL);
}

/* Shorten the values that may be the seed of a key. Hashes from other sources stay whole. */
static void shorten_values(const void *context, char *text)
{
    const struct cli *cli = context;

    for (size_t i = 0; i < cli->command->options_count; i++)
        shorten_value(text, cli->options[i].value, cli->command->options[i].argument);
    for (size_t i = 0; i < cli->arguments_count; i++)
        shorten_value(text, cli->arguments[i], cli->command->arguments);
}

/* Every hash in a usage error comes from the command line. */
static void shorten_hashes(const void *context, char *text)
{
    char whole[OUTPUT_MESSAGE_SIZE];

    (void)context;
    redact_shorten(text, memcpy(whole, text, sizeof whole), false);
}

/* End the report of an invalid command line. cli->command is NULL if none was recognised. */
static int refer_to_help(const struct cli *cli)
{
    (void)fprintf(cli->output->err, "Try 'tally help%s%s'.\n", cli->command == NULL ? "" : " ",
                  cli->command == NULL ? "" : cli->command->name);
    return CLI_USAGE;
}

__attribute__((format(printf, 2, 3))) static int usage(struct cli *cli, const char *format, ...)
{
    struct output output = *cli->output;
    char text[OUTPUT_MESSAGE_SIZE];
    va_list arguments;

    va_start(arguments, format);
    (void)vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    output.shorten = shorten_hashes;
    output_note(&output, "%s", text);
    return refer_to_help(cli);
}

/* ---- parsing ------------------------------------------------------------------------- */

struct cli_arity cli_arity(const char *arguments)
{
    struct cli_arity arity = {0, 0};
    uint32_t words = 0, brackets = 0;

    if (arguments == NULL) return arity;
    for (const char *at = arguments; *at != '\0' && !text_begins(at, "--"); at++) {
        const bool begins_word = at == arguments || at[-1] == ' ';

        if (*at == '[') brackets++;
        if (*at == ']') brackets--;
        if (text_begins(at, "...")) arity.max = CLI_ARGUMENTS_MAX;
        if (!begins_word) continue;
        words = *at == '|' ? 0 : words + 1;
        if (words > arity.max) arity.max = words;
        if (brackets == 0) arity.min++;
    }
    return arity;
}

const struct cli_option *cli_version_option(const struct cli_command *command)
{
    for (size_t i = 0; i < command->options_count; i++)
        if (text_same(command->options[i].name, "version") ||
            text_same(command->options[i].name, "subject"))
            return &command->options[i];
    return NULL;
}

/* Returns the number of words of argv that name `command`, or 0 if they do not. */
static int words_match(const struct cli_command *command, int argc, const char *const *argv)
{
    const char *rest = command->name + strcspn(command->name, " ");
    const struct bytes first = bytes_of(command->name, (size_t)(rest - command->name));

    if (argc >= 1 && text_same(argv[0], "whoami"))
        return text_same(command->name, "key show") ? 1 : 0;
    if (argc < 1 || !bytes_equal(first, text_bytes(argv[0]))) return 0;
    if (*rest == '\0') return 1;
    return argc >= 2 && strcmp(argv[1], rest + 1) == 0 ? 2 : 0;
}

const struct cli_command *cli_find(int argc, const char *const *argv, int *ret_words)
{
    const struct cli_command *command = NULL, *found = NULL;

    *ret_words = 0;
    for (size_t n = 0; (command = cli_command_at(n)) != NULL; n++) {
        const int words = words_match(command, argc, argv);

        if (words <= *ret_words) continue; /* "evaluate retract" before "evaluate" */
        *ret_words = words;
        found = command;
    }
    return found;
}

static void popt_table(const struct cli_command *command, struct poptOption table[TABLE_ROWS])
{
    size_t count = 0;

    ASSERT(command->options_count <= CLI_OPTIONS_MAX);
    for (size_t i = 0; i < command->options_count; i++) {
        const struct cli_option *option = &command->options[i];
        const unsigned kind = option->type == CLI_FLAG ? POPT_ARG_NONE : POPT_ARG_STRING;

        table[count++] = (struct poptOption){
            .longName = option->name, .argInfo = kind, .val = CODE_NAME + (int)i};
    }
    if (cli_takes_context(command))
        table[count++] = (struct poptOption){
            .longName = "context", .argInfo = POPT_ARG_STRING, .val = CODE_CONTEXT};
    table[count++] = (struct poptOption){
        .longName = "verbose", .argInfo = POPT_ARG_NONE, .val = CODE_VERBOSE};
    table[count++] =
        (struct poptOption){.longName = "help", .argInfo = POPT_ARG_NONE, .val = CODE_HELP};
    table[count] = (struct poptOption){0};
}

/* Check and store one option's value, which must outlive the command. Returns 0 or
 * CLI_USAGE. */
static int take_option(struct cli *cli, size_t position, const char *value)
{
    const struct cli_option *option = &cli->command->options[position];
    const char *name = option->name;
    uint64_t number = 0;

    if (cli->options[position].value != NULL) return usage(cli, "--%s is given twice", name);
    if (option->type != CLI_FLAG && (value == NULL || value[0] == '\0'))
        return usage(cli, "--%s needs a value: --%s=%s", name, name, option->argument);
    cli->options[position].value = option->type == CLI_FLAG ? "" : value;
    if (option->type == CLI_DURATION && !cli_parse_duration(option, value, &number))
        return usage(cli,
                     "--%s=%s: the value must be a duration from %s to %s, such as 30s, or a "
                     "whole number of seconds",
                     name, value, DURATION_TEXT(option->min * 1000),
                     DURATION_TEXT(option->max * 1000));
    if (option->type == CLI_NUMBER &&
        (!decimal_parse(value, strlen(value), option->max, &number) || number < option->min))
        return usage(cli, "--%s=%s: the value must be a whole number from %llu to %llu", name,
                     value, (unsigned long long)option->min, (unsigned long long)option->max);
    return 0;
}

/* The values of options, and the arguments. */
struct texts {
    size_t count;
    char *items[WORDS_MAX + 2 * CLI_OPTIONS_MAX];
    char subject[2 * LIMIT_SUBJECT_SIZE]; /* made from the argument MODEL/VERSION */
    char unknown[OUTPUT_MESSAGE_SIZE];    /* the error about the first unknown option, or "" */
};

/* Keep a value until the command has run. */
static const char *keep_text(struct texts *texts, enum cli_type type, char *text)
{
    text_cut_end(text);
    if (type == CLI_URLS) text_tidy_list(text);
    texts->items[texts->count++] = text;
    return text;
}

/* libtally itself reads the variables for the certificate and the tile servers, so such an
 * option sets its variable. No other thread exists yet. Returns false if no memory is left. */
static bool share_option(const char *variable, const char *value)
{
    const bool shared = variable != NULL && (text_begins(variable, "TALLY_CERT") ||
                                             text_same(variable, "TALLY_TILE_SERVERS"));

    return !shared || setenv(variable, value, 1) == 0;
}

/* $TALLY_GATEWAY replaces an empty $TALLY_CLUSTER. A command that cannot use a server ignores
 * it, unless it would otherwise fail with a less helpful message. */
static const char *variable_value(const struct cli *cli, const struct cli_option *option)
{
    const char *value = option->variable == NULL ? NULL : setting(option->variable);

    if (!text_same(option->variable, "TALLY_CLUSTER") || value != NULL ||
        (cli->command->needs_nodes && !option->required))
        return value;
    return setting("TALLY_GATEWAY");
}

/* Read absent options from their environment variables. Errors: TALLY_E_NO_MEMORY. */
static enum tally_err take_variables(struct cli *cli, struct texts *texts)
{
    for (size_t i = 0; i < cli->command->options_count; i++) {
        const char *variable = cli->command->options[i].variable,
                   *given = cli->options[i].value;
        const char *value = variable_value(cli, &cli->command->options[i]);
        const enum cli_type type = cli->command->options[i].type;

        ASSERT(variable == NULL || type == CLI_TEXT || type == CLI_URLS);
        if (given != NULL && !share_option(variable, given)) return TALLY_E_NO_MEMORY;
        if (given != NULL || value == NULL) continue;
        if (text_same(variable, "TALLY_KEY") && cli_any(cli, "as-root")) continue;
        char *copy = strdup(value);
        if (copy == NULL) return TALLY_E_NO_MEMORY;
        value = keep_text(texts, type, copy);
        if (value[0] != '\0') cli->options[i].value = value;
    }
    return TALLY_OK;
}

static const char *trust_path(const struct cli *cli)
{
    return cli_has(cli, "trust") ? cli_text(cli, "trust") : setting("TALLY_TRUST");
}

/* Returns true if `address` has the origin of `other`. */
static bool is_same_server(const char *address, const char *other)
{
    struct server_address one, two;

    return server_address_parse(address, &one, NULL) == TALLY_OK &&
           server_address_parse(other, &two, NULL) == TALLY_OK &&
           http_url_same_origin(&one.url, &two.url);
}

/* The server that --cluster names also gets the user's token for its log. The option of
 * `export` may name any copy of any log, so it counts only as the trust file's server, and only
 * if the token does not belong to a variable's address. */
static void choose_server(const struct cli *cli)
{
    static const char *const owners[] = {"TALLY_CLUSTER", "TALLY_GATEWAY", "TALLY_DOCUMENTS"};
    const char *address = cli_text_if_any(cli, "cluster");
    char named[LIMIT_URL_SIZE + 1];

    if (!server_is_address(address)) return;
    if (text_same(cli->command->name, "export")) {
        for (size_t i = 0; i < COUNT(owners); i++) {
            const char *value = setting(owners[i]);

            if (value != NULL && strstr(value, "://") != NULL) return;
        }
        if (!server_address_of_trust(trust_path(cli), named) || !is_same_server(address, named))
            return;
    }
    server_address_choose(address);
}

/* If nothing else gives a required address, it is that of the server in the trust file.
 * Errors: TALLY_E_NO_MEMORY. */
static enum tally_err take_address_of_trust(struct cli *cli, struct texts *texts)
{
    char address[LIMIT_URL_SIZE + 1];
    const char *trust = trust_path(cli);

    for (size_t i = 0; i < cli->command->options_count; i++) {
        const struct cli_option *option = &cli->command->options[i];

        if (!text_same(option->variable, "TALLY_CLUSTER") ||
            !(option->required || option->from_trust) || cli->options[i].value != NULL ||
            !server_address_of_trust(trust, address))
            continue;
        /* A log's URL needs no mark, because it gets a token only if the user names it. */
        char *copy =
            strdup(text_same(option->name, "cluster") ? address : server_address_url(address));

        if (copy == NULL) return TALLY_E_NO_MEMORY;
        cli->options[i].value = keep_text(texts, CLI_URLS, copy);
    }
    return TALLY_OK;
}

/* Refuses a secret key in a variable before any message or event can contain it. */
static int check_variables(struct cli *cli)
{
    for (size_t i = 0; i < cli->command->options_count; i++) {
        const char *variable = cli->command->options[i].variable,
                   *value = cli->options[i].value;

        if (variable != NULL && value != NULL && redact_find(value) != NULL)
            return usage(cli, "$%s contains the text of a secret key; %s", variable,
                         REDACT_REMEDY);
        /* A report about the nodes would list it as a URL. */
        if (cli->command->options[i].type == CLI_URLS && value != NULL && redact_is_seed(value))
            return usage(cli,
                         "invalid URL '%s': expected tls+tcp://HOST:PORT or tcp://HOST:PORT",
                         value);
    }
    return 0;
}

bool cli_takes_path(const char *form)
{
    static const char paths[] = "DIR EVENT FILE PEM POLICY PROGRAM RECIPE SOURCE TO WHO YAML";

    while (form != NULL && *form != '\0') {
        const size_t size = strspn(form, "ABCDEFGHIJKLMNOPQRSTUVWXYZ");

        if (size > 0 && text_word_in(paths, form, size)) return true;
        form += size > 0 ? size : 1;
    }
    return false;
}

/* Returns 0, CLI_USAGE or TALLY_E_NO_MEMORY. */
static int expand_paths(struct cli *cli, struct texts *texts)
{
    for (size_t i = 0; i < cli->command->options_count; i++) {
        const struct cli_option *option = &cli->command->options[i];
        const char *value = cli->options[i].value;
        struct tally_diag diag = {""};
        char *path = NULL;

        if (value == NULL || !cli_takes_path(option->argument)) continue;
        const enum tally_err err =
            home_expand(value, strchr(option->argument, ',') != NULL, &path, &diag);

        if (err == TALLY_E_INVALID)
            return usage(cli, "--%s=%s: %s", option->name, value, diag.text);
        if (err != TALLY_OK) return cli_fail(cli, err, &diag);
        cli->options[i].value = keep_text(texts, CLI_TEXT, path);
        if (strcmp(path, value) != 0 && !share_option(option->variable, path))
            return cli_fail(cli, TALLY_E_NO_MEMORY, NULL);
    }
    return 0;
}

static bool is_required(const struct cli *cli, const struct cli_option *option)
{
    return option->unless == NULL ? option->required
                                  : cli_first_of(cli, option->unless) == NULL;
}

/* Says how else the option can be given, or else what it means and which values it takes. */
static void note_missing(struct cli *cli, const struct cli_option *option)
{
    const struct cli_command *command = cli->command;
    char advice[OUTPUT_MESSAGE_SIZE], name[CLI_SYNTAX_SIZE];
    struct text text = text_begin(advice, sizeof advice);

    if (option->variable != NULL)
        text_put(&text, "; give the option or set $%s%s", option->variable,
                 text_same(option->variable, "TALLY_CLUSTER")
                     ? ", or get a context with 'tally join' or 'tally context NAME'"
                     : "");
    else if (option == cli_version_option(command))
        text_put(&text, "; give the option, or MODEL/VERSION as the first argument");
    else if (option == cli_subject_option(command))
        text_put(&text, "; give the option, or %s as the first argument",
                 cli_subject_placeholder(command, name, sizeof name));
    else if (option->unless != NULL && text_same(option->unless[0], "comment"))
        text_put(&text, "; give the option, or the text itself as --comment=TEXT");
    else if (option->unless != NULL && text_same(option->unless[0], "report"))
        text_put(&text, "; give the option, or a result file with --report");
    else
        text_put(&text, ": %s", option->text);
    cli_note(cli, "--%s=%s is missing%s", option->name, option->argument, advice);
}

/* Names everything that the command line lacks, if it lacks anything. */
static int check_complete(struct cli *cli)
{
    const struct cli_command *command = cli->command;
    const struct workflow *row = workflow_named(command->name);
    const struct command_context given = {.options = cli->options,
                                          .options_count = command->options_count,
                                          .directory = cli->arguments[0]};
    const bool lacks_argument = cli->arguments_count < cli_arity(command->arguments).min;
    const bool lacks_directory = row != NULL && missing_directory(&given, row);
    bool complete = !lacks_argument && !lacks_directory;

    for (size_t i = 0; i < command->options_count; i++)
        if (cli->options[i].value == NULL && is_required(cli, &command->options[i]))
            complete = false;
    if (complete) return 0;
    for (size_t i = 0; i < command->options_count; i++) {
        const struct cli_option *option = &command->options[i];

        if (cli->options[i].value == NULL &&
            (is_required(cli, option) ||
             (row != NULL && missing_is_needed(&given, row, option->name))))
            note_missing(cli, option);
    }
    if (lacks_argument) return usage(cli, "the argument %s is missing", command->arguments);
    if (lacks_directory)
        return usage(cli, "the argument %s is missing; only --hosted makes it optional",
                     row == &workflow_register ? "DIR" : "DIR|ROOT");
    return refer_to_help(cli);
}

/* Returns the model of MODEL/VERSION or of a version's subject, which contains a slash. */
static const char *model_of(const char *version, struct texts *texts)
{
    const bool is_subject = event_subject_kind(version, NULL) == SUBJECT_VERSION;
    const int size =
        (int)(strrchr(version, '/') - version) - (is_subject ? (int)strlen("/version") : 0);

    (void)snprintf(texts->subject, sizeof texts->subject, "%.*s", size, version);
    return texts->subject;
}

/* A misspelled subject, such as dataset/Loans, is no version of a model named "dataset". */
static bool is_meant_as_subject(const char *word)
{
    char spelling[LIMIT_SUBJECT_SIZE + 1];

    return event_subject_kind(spelling_of_path(word, spelling) ? spelling : word, NULL) !=
           SUBJECT_NONE;
}

/* Returns a hint for a first argument that the command cannot take. */
static const char *argument_hint(const struct cli *cli, const char *word)
{
    if (cli_has(cli, "index") && cli_has(cli, "event") &&
        word[strspn(word, "0123456789abcdef")] == '\0')
        return "; give a record as --index=N, or an event as --event=HASH with all 64 digits";
    return cli_version_option(cli->command) != NULL && strchr(word, '/') == NULL
               ? "; a version is written MODEL/VERSION"
               : "";
}

/* Take a leading argument as --version, --subject, or --model and --version, if it can mean
 * nothing else. The only argument of 'tally check' is always DIR: if a missing directory
 * scorer/7 became a version, the answer would be a yes about files that nobody has read. */
static bool take_version(struct cli *cli, const char *word, bool alone, struct texts *texts)
{
    const struct cli_option *option = cli_version_option(cli->command);
    const char *slash = strrchr(word, '/');

    if (option == NULL || slash == NULL || cli_flag(cli, option->name)) return false;
    if (cli_arity(cli->command->arguments).max > (alone ? 0U : 1U) &&
        (!option->required || disk_exists(word)))
        return false;
    if (strcmp(option->argument, "V") == 0) {
        if (cli_flag(cli, "model")) return false;
        cli_default(cli, "model", model_of(word, texts));
        word = slash + 1;
    } else if (strcmp(option->name, "subject") == 0 && !is_meant_as_subject(word)) {
        (void)snprintf(texts->subject, sizeof texts->subject, "model/%.*s/version%s",
                       (int)(slash - word), word, slash);
        word = texts->subject;
    }
    cli_default(cli, option->name, word);
    return true;
}

/* Take one argument. The version and the subject, in either order, precede the command's own
 * arguments. `next` is the following argument, or NULL. Returns 0 or CLI_USAGE. */
static int take_argument(struct cli *cli, const char *word, const char *next, bool first,
                         struct texts *texts)
{
    const struct cli_option *subject = cli_subject_option(cli->command);
    const bool leads = cli->arguments_count == 0;
    const enum cli_subject_reading reading =
        leads ? cli_subject_read(cli, word, next) : CLI_SUBJECT_OTHER;

    if (leads && reading != CLI_SUBJECT_NAME && take_version(cli, word, next == NULL, texts))
        return 0;
    switch (reading) {
    case CLI_SUBJECT_NAME:
        cli_default(cli, subject->name, word);
        return 0;
    case CLI_SUBJECT_INVALID:
        return usage(cli,
                     "unexpected argument '%s'; the first argument stands for --%s=%s, and a "
                     "name has 1 to %d of the characters a-z 0-9 . _ -%s",
                     word, subject->name, subject->argument, LIMIT_NAME_SIZE,
                     cli_subject_remedy(cli->command, word, (char[SPELLING_REMEDY_SIZE]){0}));
    case CLI_SUBJECT_PATH:
        if (cli_has(cli, "file") && text_same(subject->name, "policy"))
            return usage(cli,
                         "unexpected argument '%s', which is a file; run 'tally %s --file=%s', "
                         "or give a name as --%s=%s",
                         word, cli->command->name, word, subject->name, subject->argument);
        return usage(cli,
                     "unexpected argument '%s', which can be a name or %s; give the name as "
                     "--%s=%s",
                     word, cli_has(cli, "file") ? "meant for --file" : "an artifact",
                     subject->name, subject->argument);
    case CLI_SUBJECT_OTHER:
        break;
    }
    if (cli->arguments_count == cli_arity(cli->command->arguments).max)
        return usage(cli, "unexpected argument '%s'%s", word,
                     first ? argument_hint(cli, word) : "");
    if (word[0] == '\0') return usage(cli, "an argument is empty");
    cli->arguments[cli->arguments_count++] = word;
    return 0;
}

/* Returns 0, CLI_USAGE or TALLY_E_NO_MEMORY. */
static int take_arguments(struct cli *cli, poptContext context, struct texts *texts)
{
    const char *word = NULL;
    int status = 0;

    for (bool first = true; status == 0 && (word = poptGetArg(context)) != NULL;
         first = false) {
        char *copy = strdup(word);

        if (copy == NULL) return cli_fail(cli, TALLY_E_NO_MEMORY, NULL);
        status = take_argument(cli, keep_text(texts, CLI_TEXT, copy), poptPeekArg(context),
                               first, texts);
    }
    if (cli_subject_follows_version(cli->command) && cli_flag(cli, "version") &&
        !cli_flag(cli, "model") && strchr(cli_text(cli, "version"), '/') != NULL)
        cli_default(cli, "model", model_of(cli_text(cli, "version"), texts));
    return status;
}

/* An unknown option is only noted, because it may belong to the command that the user has
 * meant. Returns 0, CLI_USAGE or WANTS_BRIEF_HELP. */
static int refuse_option(struct cli *cli, poptContext context, int error, struct texts *texts)
{
    const char *word = poptBadOption(context, POPT_BADOPTION_NOALIAS);

    if (error != POPT_ERROR_BADOPT) return usage(cli, "%s: %s", word, poptStrerror(error));
    if (text_same(word, "-h")) return WANTS_BRIEF_HELP;
    if (texts->unknown[0] == '\0') (void)cli_unknown_option(cli->command, word, texts->unknown);
    return 0;
}

/* Returns 0, CLI_USAGE, WANTS_HELP or WANTS_BRIEF_HELP. */
static int take_options(struct cli *cli, poptContext context, struct texts *texts)
{
    int status = 0;

    for (int value; status == 0 && (value = poptGetNextOpt(context)) != -1;) {
        if (value < 0) {
            status = refuse_option(cli, context, value, texts);
            continue;
        }
        if (value == CODE_HELP)
            return texts->unknown[0] == '\0' ? WANTS_HELP : usage(cli, "%s", texts->unknown);
        if (value == CODE_VERBOSE) {
            cli->output->verbose = true;
            continue;
        }
        const size_t position = (size_t)(value - CODE_NAME);
        char *text = poptGetOptArg(context);

        if (value == CODE_CONTEXT) {
            if (cli->context_option != NULL) status = usage(cli, "--context is given twice");
            cli->context_option = text == NULL ? "" : keep_text(texts, CLI_TEXT, text);
            continue;
        }
        if (text != NULL) (void)keep_text(texts, cli->command->options[position].type, text);
        status = take_option(cli, position, text);
    }
    return status;
}

/* Fills absent options from the variables and the context, after which a node can be asked.
 * Returns 0, CLI_USAGE or an error. */
static int take_settings(struct cli *cli, struct texts *texts)
{
    int status = (int)cli_context_select(cli);

    if (status != 0) return status;
    if (take_variables(cli, texts) != TALLY_OK) return cli_fail(cli, TALLY_E_NO_MEMORY, NULL);
    choose_server(cli);
    if (take_address_of_trust(cli, texts) != TALLY_OK)
        return cli_fail(cli, TALLY_E_NO_MEMORY, NULL);
    status = check_variables(cli);
    if (status == 0) status = expand_paths(cli, texts);
    if (status != 0) return status;
    if (sign_init() != TALLY_OK) return cli_fail(cli, TALLY_E_IO, NULL);
    cli_find_keys(cli);
    cli_context_take_key(cli);
    return 0;
}

/* `words` are those that popt reads. Returns 0, the exit status of a failure, WANTS_HELP or
 * WANTS_BRIEF_HELP. */
static int parse(struct cli *cli, poptContext context, int count, const char *const *words,
                 struct texts *texts)
{
    int status = take_options(cli, context, texts);

    if (status == 0) status = take_settings(cli, texts);
    if (status == 0) status = cli_redirect(cli, count, words, TALLY_OK);
    if (status != 0) return status;
    if (texts->unknown[0] != '\0') return usage(cli, "%s", texts->unknown);
    if (cli->command->takes_program && cli->program_count == 0)
        return usage(cli, "no command was given; end the line with -- COMMAND...");
    status = take_arguments(cli, context, texts);
    if (status != 0) return status;
    if (cli->command->needs_nodes && server_is_address(cli_text_if_any(cli, "cluster")))
        return usage(cli, "this command " SERVER_NEEDS_NODES);
    return check_complete(cli);
}

/* Returns the number of words before another program's command line. `command` may be NULL. */
static int own_words(const struct cli_command *command, int argc, const char *const *argv)
{
    int count = 0;

    if (command == NULL || !command->takes_program) return argc;
    while (count < argc && strcmp(argv[count], "--") != 0) count++;
    return count;
}

/* ---- running --------------------------------------------------------------------------- */

json_t *cli_keep(struct cli *cli, json_t *value)
{
    out_push(cli->kept, value);
    return value;
}

void cli_expiry_warn(struct cli *cli)
{
    enum { INTERVAL_MS = 10 * 60 * 1000 };

    if (clock_monotonic_ms() < cli->expiry_look_ms) return;
    const struct expiring expiring = {.files = {[EXPIRY_TRUST] = cli_text_if_any(cli, "trust"),
                                                [EXPIRY_NODES_CA] = cli_text_if_any(cli, "ca")},
                                      .reads_nodes =
                                          cli_has(cli, "cluster") || cli_has(cli, "from-log")};

    cli->expiry_look_ms = clock_monotonic_ms() + INTERVAL_MS;
    expiring_warn(cli->output, &expiring, false);
}

/* Returns the URLs for documents_client.address. A URL from which the command reads the log may
 * be that of any copy, so it does not replace a server that the trust file names. */
static const char *documents_address(const struct cli *cli)
{
    const char *urls = cli_text_if_any(cli, "cluster");
    char named[LIMIT_URL_SIZE + 1];
    struct server_address given;

    if (urls != NULL && !text_same(cli->command->name, "export")) return urls;
    if (urls == NULL) urls = setting("TALLY_CLUSTER");
    if (urls == NULL) urls = setting("TALLY_GATEWAY");
    if (!server_is_address(urls) || server_address_parse(urls, &given, NULL) != TALLY_OK)
        return NULL;
    if (!server_address_of_trust(trust_path(cli), named)) return urls;
    return is_same_server(urls, named) ? urls : NULL;
}

/* Runs the command with its arena, and with cli->context.documents set from its options. If the
 * command succeeds although it could not use the store's server, a warning gives the cause. */
static enum tally_err run_parsed(struct cli *cli, int count, const char *const *words)
{
    struct documents_client client = {.trust_file = cli_text_if_any(cli, "trust"),
                                      .ca_file = cli_text_if_any(cli, "ca"),
                                      .address = documents_address(cli),
                                      .timeout_ms =
                                          cli_has(cli, "documents") && cli_has(cli, "timeout")
                                              ? (uint32_t)cli_duration_ms(cli, "timeout", 0)
                                              : 0};
    struct tally_diag diag = {""};

    if (arena_open(cli->command->arena_size_max, &cli->arena) != TALLY_OK)
        return cli_fail(cli, TALLY_E_NO_MEMORY, NULL);
    /* Root keys are not enrolled, so the server does not know them. */
    if (!cli_any(cli, "as-root")) client.key_file = cli_text_if_any(cli, "key");
    cli->context.documents = &client;
    cli->kept = json_array();
    const enum tally_err err = cli->command->run(cli);
    cli_hint(cli, err);
    if (err != TALLY_OK) (void)cli_redirect(cli, count, words, err);
    if (err == TALLY_OK && !client.warned &&
        documents_client_failure(&client, &diag) != TALLY_OK)
        cli_note(cli, "warning: documents and names are left out: %s", diag.text);
    cli->context.documents = NULL;
    documents_client_close(&client);
    if (cli->cluster.client != NULL) cli->cluster.calls->close(cli->cluster.client);
    keyfile_user_wipe(&cli->key);
    json_decref(cli->kept);
    arena_close(cli->arena);
    return err;
}

static void omit_note(void *, const char *)
{
}

/* Routine notes need --verbose, except in a preview, which shows every choice that the command
 * has made. The verifier's module has no parser, so its callers get all notes. */
static void choose_detail(struct cli *cli)
{
    if (text_same(setting("TALLY_VERBOSE"), "1")) cli->output->verbose = true;
    if (cli->output->verbose || cli_any(cli, "dry-run", "draft", "describe")) return;
    cli->context.say_routine = cli->output->reporter.say_routine = omit_note;
}

static int run_command(const struct cli_command *command, const char *name, int all_count,
                       const char *const *argv, FILE *out, FILE *err)
{
    const int argc = own_words(command, all_count, argv);
    struct output output = {.out = out, .err = err, .command = name, .shorten = shorten_values};
    struct cli cli = {.output = &output, .command = command};
    struct poptOption table[TABLE_ROWS];
    struct texts texts = {0};
    const char *words[WORDS_MAX] = {"tally"};

    if (argc > WORDS_MAX - 2)
        return usage(&cli, "the command line has more than %d options and arguments",
                     WORDS_MAX - 2);
    output.shorten_context = &cli;
    if (argc < all_count) {
        cli.program = argv + argc + 1;
        cli.program_count = (size_t)(all_count - argc - 1);
    }
    for (int i = 0; i < argc; i++) words[i + 1] = argv[i];
    for (size_t i = 0; i < command->options_count; i++)
        cli.options[i].name = command->options[i].name;
    popt_table(command, table);
    poptContext context = poptGetContext(NULL, argc + 1, words, table, 0);
    if (context == NULL) return cli_fail(&cli, TALLY_E_NO_MEMORY, NULL);

    cli.region = region_open();
    int status = parse(&cli, context, argc, argv, &texts);
    if (status == WANTS_HELP || status == WANTS_BRIEF_HELP) {
        (status == WANTS_HELP ? cli_help_command : cli_help_brief)(command, out);
        status = 0;
    } else if (status == 0) {
        cli_begin(&cli);
        choose_detail(&cli);
        cli_expiry_warn(&cli);
        status = (int)run_parsed(&cli, argc, argv);
        if (status == 0 || status == OUTPUT_DONE) status = cli.program_status;
    }
    for (size_t i = 0; i < texts.count; i++) free(texts.items[i]);
    poptFreeContext(context);
    /* The last write can succeed even though an earlier one failed. */
    if ((fflush(out) != 0 || ferror(out) != 0) && status == 0)
        status = (int)cli_failf(&cli, TALLY_E_IO, "cannot write to standard output");
    region_close(cli.region);
    return status;
}

/* Returns a copy of the word at argv[at], cut where its secret key begins, for free(). NULL: it
 * is not a comment, or the shell has split the key, whose other words an error would quote. */
static char *cut_comment(int argc, const char *const *argv, int at)
{
    const char *word = argv[at], *key = redact_find(word);
    const size_t name = text_begins(word, "--comment=") ? strlen("--comment=") : 0;
    char *cut = NULL;

    if (key == NULL || (name == 0 && !text_same(argv[at - 1], "--comment"))) return NULL;
    if (at + 1 < argc && argv[at + 1][0] != '-' && redact_suspects(argv[at + 1])) return NULL;
    if (text_begins(key, "PRIVATE")) key = word + name; /* PEM without its first line */
    return asprintf(&cut, "%.*s" LEAK_MARKER, (int)(key - word), word) < 0 ? NULL : cut;
}

int cli_main(int argc, const char *const *argv, FILE *out, FILE *err)
{
    struct cli unknown = {.output = &(struct output){.err = err}};
    char why[OUTPUT_MESSAGE_SIZE];
    int words = 0;

    if (argc < 2) {
        cli_help_all(false, err);
        return CLI_USAGE;
    }
    if (text_same(argv[1], CLI_COMPLETE)) {
        cli_complete(argc - 2, argv + 2, out);
        return 0;
    }
    const struct cli_command *command = cli_find(argc - 1, argv + 1, &words);
    const int secret = redact_find_word(own_words(command, argc, argv), argv);
    char *comment = secret > 0 && command != NULL && command->is_stop && argc <= WORDS_MAX
                        ? cut_comment(argc, argv, secret)
                        : NULL;
    if (comment != NULL) {
        const char *line[WORDS_MAX];

        for (int i = 0; i < argc; i++) line[i] = i == secret ? comment : argv[i];
        (void)fputs("tally: warning: the comment was cut where a secret key begins\n", err);
        const int status = cli_main(argc, line, out, err);
        free(comment);
        return status;
    }
    if (secret >= 0)
        return usage(&unknown, "argument %d contains the text of a secret key; %s", secret,
                     REDACT_REMEDY);
    if (text_same(argv[1], "--help") || text_same(argv[1], "-h")) {
        cli_help_all(false, out);
        return 0;
    }
    if (strcmp(argv[1], "--version") == 0)
        return cli_main(2, (const char *[]){"tally", "version"}, out, err);
    if (command == NULL && argc == 3 && strcmp(argv[2], "--help") == 0 &&
        cli_help_group(argv[1], out))
        return 0;
    if (command == NULL && argc == 3 && text_same(argv[2], "-h") &&
        cli_help_group_brief(argv[1], out))
        return 0;
    if (command == NULL)
        return usage(
            &unknown, "%s",
            cli_unknown(argv[1], argc > 2 ? argv[2] : NULL, argc > 3 ? argv[3] : NULL, why));
    const char *name = text_same(argv[1], "whoami") ? argv[1] : command->name;

    return run_command(command, name, argc - 1 - words, argv + 1 + words, out, err);
}
