/* cli - The table-driven command-line parser of tally.
 *
 * Each command is one `struct cli_command`. The parser, the help texts, the manual page and the
 * Markdown reference all read these tables, so they cannot disagree.
 *
 * Grammar       tally COMMAND [--option=value ...] [ARGUMENT ...]. A repeated option, an empty
 *               value, a number outside its range and an unknown or abbreviated option make the
 *               command line invalid, with exit status 64. Any other exit status is an enum
 *               tally_err.
 * Versions      A leading argument MODEL/VERSION may replace --version or --subject.
 * Output        Results go to `out`; errors and notes go to `err`.
 * Threads       Read-only commands may run concurrently after the first command lookup. */
#ifndef CLI_CLI_H
#define CLI_CLI_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <tally/err.h>
#include <tally/workflow.h>

#include "base/arena.h"
#include "base/count.h"
#include "base/os/disk.h"
#include "client/read/cluster.h"
#include "crypto/keys/keyfile.h"
#include "formats/event/event.h"
#include "output/out.h"
#include "program/region.h"

enum {
    CLI_USAGE = 64, /* exit status of an invalid command line */
    CLI_OPTIONS_MAX = 40,
    CLI_ARGUMENTS_MAX = 7,
};

enum cli_type {
    CLI_FLAG,     /* --json */
    CLI_TEXT,     /* --out=FILE: not empty */
    CLI_URLS,     /* the same, as a comma-separated list */
    CLI_NUMBER,   /* --limit=N: decimal, min..max */
    CLI_DURATION, /* --timeout=DURATION: such as 1m30s, or a number of seconds; min..max s */
};

struct cli_option {
    const char *name;
    enum cli_type type;
    bool required;
    bool from_trust;      /* an optional address defaults to the trust file's server too */
    uint64_t min, max;    /* CLI_NUMBER and CLI_DURATION */
    const char *argument; /* the value's name in help, such as "FILE"; NULL for a flag */
    const char *text;     /* one line, without a full stop */
    const char *variable; /* the environment variable that supplies a default, or NULL */
    /* If not NULL, the option is required unless one of these options is given. */
    const char *const *unless; /* ends with NULL */
};

/* The rows of a table of options. The last argument is `text`; other members may follow:
 *
 *     OPTION_TEXT("out", "FILE", "write the result to this file", .required = true) */
#define OPTION_FLAG(name, ...)           OPTION_ROW(CLI_FLAG, name, NULL, 0, 0, __VA_ARGS__)
#define OPTION_TEXT(name, argument, ...) OPTION_ROW(CLI_TEXT, name, argument, 0, 0, __VA_ARGS__)
#define OPTION_URLS(name, argument, ...) OPTION_ROW(CLI_URLS, name, argument, 0, 0, __VA_ARGS__)
#define OPTION_NUMBER(...)               OPTION_ROW(CLI_NUMBER, __VA_ARGS__)
#define OPTION_DURATION(...)             OPTION_ROW(CLI_DURATION, __VA_ARGS__)
#define OPTION_ROW(type_, name_, argument_, min_, max_, ...)                                   \
    {.name = (name_),                                                                          \
     .type = (type_),                                                                          \
     .argument = (argument_),                                                                  \
     .min = (min_),                                                                            \
     .max = (max_),                                                                            \
     .text = __VA_ARGS__}

struct cli_exit {
    enum tally_err err;
    const char *text; /* when the command exits with this status */
};

struct cli;
struct saved_context;

struct cli_command {
    const char *name;      /* "genesis new": one or two words */
    const char *arguments; /* as in the usage line, which cli_arity() reads; NULL for none */
    bool takes_program;    /* "--" and the command line of another program must follow */
    bool is_stop;          /* it always records a stop, so no key in --comment refuses it */
    bool runs_long;        /* it may outlast the saved credential of a key, as --watch does */
    bool needs_nodes;      /* its --cluster cannot be a server's address */
    const struct cli_option *options;
    size_t options_count;
    const char *summary;     /* one line, without a full stop */
    const char *description; /* paragraphs, with a blank line between them */
    const char *examples;    /* one command per line */
    const struct cli_exit *exits;
    size_t exits_count;
    size_t arena_size_max; /* the limit of cli->arena in bytes; 0: none */
    /* Returns the exit status, after printing any error through cli_fail. sign_init() has
     * run. */
    enum tally_err (*run)(struct cli *cli);
};

/* Set an array of a command together with its count. */
#define CLI_OPTIONS(array) .options = (array), .options_count = COUNT(array)
#define CLI_EXITS(array)   .exits = (array), .exits_count = COUNT(array)

/* One parsed command line. Only the parser and command/ may use it; other code receives the
 * output and the plain structures of command/options.h. */
struct cli {
    struct output *output;
    const struct cli_command *command;
    struct arena *arena;   /* for the command's own thread; freed when the command returns */
    struct region *region; /* likewise, but without the limit */
    /* In the order of command->options. The value of an absent option is NULL. */
    struct tally_option options[CLI_OPTIONS_MAX];
    const char *arguments[CLI_ARGUMENTS_MAX];
    uint32_t arguments_count;
    /* With `takes_program`, the words after "--", unchanged. There is at least one. */
    const char *const *program;
    size_t program_count;
    int program_status;             /* the exit status if the command returns TALLY_OK */
    uint64_t expiry_look_ms;        /* monotonic: when cli_expiry_warn() next reads the files */
    struct command_context context; /* the same options, for lib/client/workflow */
    const char *context_option;     /* the value of --context, or NULL */
    const struct saved_context *saved; /* the context that supplies defaults, or NULL */

    /* What a command may acquire, mostly with command/options.h. It lasts until the return. */
    struct cluster cluster;      /* after options_connect() */
    struct user_key key;         /* secret; after options_load_key() */
    char receipt[DISK_PATH_MAX]; /* the default of --out, after options_name_receipt() */
    struct json_t *kept;         /* the values of cli_keep() */
};

/* Return the n-th command, or NULL after the last one. */
const struct cli_command *cli_command_at(size_t n);

/* How many arguments a usage line allows. Words in brackets are optional, and " | " separates
 * alternatives there. "..." repeats a word, and what follows "--" is another program's. */
struct cli_arity {
    uint32_t min, max;
};
struct cli_arity cli_arity(const char *arguments);

/* Run one command line. Returns the exit status. */
int cli_main(int argc, const char *const *argv, FILE *out, FILE *err);

/* Does the command have this option? */
bool cli_has(const struct cli *cli, const char *name);
/* Use `value`, which must outlive the command, for an option that was not given. */
void cli_default(struct cli *cli, const char *name, const char *value);
/* Return the value of an option, or NULL if it was not given. The command must have it. */
const char *cli_text(const struct cli *cli, const char *name);
/* The same with a value for an option that was not given. */
const char *cli_text_or(const struct cli *cli, const char *name, const char *absent);
/* Like cli_text(), for code that several commands share: NULL also if the command lacks the
 * option. */
const char *cli_text_if_any(const struct cli *cli, const char *name);
/* Was the option, of any type, given? The command must have it. */
bool cli_flag(const struct cli *cli, const char *name);
/* Return the first of the named options that the command has and that was given, or NULL. */
#define cli_first_given(cli, ...) cli_first_of(cli, (const char *const[]){__VA_ARGS__, NULL})
#define cli_any(...)              (cli_first_given(__VA_ARGS__) != NULL)
const char *cli_first_of(const struct cli *cli, const char *const *names);
/* Read the option that is named after a kind of subject, such as --model, as a whole subject in
 * the arena. The result is NULL without the option. Errors: those of workflow_subject(). */
TALLY_NODISCARD enum tally_err cli_subject(struct cli *cli, enum event_subject_kind kind,
                                           const char **ret_subject);
/* Take over a reference to a JSON value until the command returns. Returns `value`. */
struct json_t *cli_keep(struct cli *cli, struct json_t *value);
/* Returns `absent` if the option was not given. */
uint64_t cli_number(const struct cli *cli, const char *name, uint64_t absent);
/* Return a CLI_DURATION option in milliseconds, or `absent_s` seconds if it was not given. */
uint64_t cli_duration_ms(const struct cli *cli, const char *name, uint64_t absent_s);
/* Parse an option, which must be present, as a future date (2027-12-31) or a duration from now
 * (400d). The result is in milliseconds since 1970. Errors, printed: TALLY_E_INVALID. */
TALLY_NODISCARD enum tally_err cli_time(struct cli *cli, const char *name,
                                        uint64_t *ret_time_ms);

/* Completes the output and the workflow context, after the options are parsed. */
void cli_begin(struct cli *cli);
/* Returns false unless the text is a duration or a number of seconds in the option's range. */
bool cli_parse_duration(const struct cli_option *option, const char *text, uint64_t *ret_ms);

/* Returns `err`, after printing it as cli_fail() does unless it is TALLY_OK. */
static inline enum tally_err cli_status(struct cli *cli, enum tally_err err,
                                        const struct tally_diag *diag)
{
    return err == TALLY_OK ? err : output_fail(cli->output, err, diag);
}

/* Abbreviations of output_fail(), output_failf() and output_note(). */
#define cli_fail(cli, ...)  output_fail((cli)->output, __VA_ARGS__)
#define cli_failf(cli, ...) output_failf((cli)->output, __VA_ARGS__)
#define cli_note(cli, ...)  output_note((cli)->output, __VA_ARGS__)
/* Prints why the command refuses its input, and yields TALLY_E_INVALID. */
#define cli_invalid(cli, ...) cli_failf(cli, TALLY_E_INVALID, __VA_ARGS__)
/* Abbreviations of the functions of out.h. cli_json() takes the arguments of json_pack(). */
#define cli_line(cli, ...)   out_line((cli)->output, __VA_ARGS__)
#define cli_detail(cli, ...) out_detail((cli)->output, __VA_ARGS__)
#define cli_next(cli, ...)   out_next((cli)->output, __VA_ARGS__)
#define cli_json(cli, ...)   out_json((cli)->output, json_pack(__VA_ARGS__))
/* Prints a result as it is: unlike cli_line(), it replaces no control characters. */
#define cli_printf(cli, ...) ((void)fprintf((cli)->output->out, __VA_ARGS__))
/* Prints why a command line is invalid, and yields the status CLI_USAGE. */
#define cli_usage(cli, ...) (cli_note(cli, __VA_ARGS__), (enum tally_err)CLI_USAGE)

/* Options that several commands share. */
#define CLI_JSON OPTION_FLAG("json", "print the result as JSON")
#define CLI_CLUSTER_AS(...)                                                                    \
    OPTION_URLS("cluster", "URL[,URL]",                                                        \
                "the server's https:// address, or the nodes' as tls+tcp://host:port",         \
                .variable = "TALLY_CLUSTER", __VA_ARGS__)
#define CLI_CLUSTER    CLI_CLUSTER_AS(.required = true)
#define CLI_TRUST(...) OPTION_TEXT("trust", "FILE", __VA_ARGS__, .variable = "TALLY_TRUST")
/* The key of a command that always signs. Where --key is optional, its absence has a meaning,
 * which the variable must not change. */
#define CLI_KEY                                                                                \
    OPTION_TEXT("key", "FILE", "your secret key", .required = true, .variable = "TALLY_KEY")
#define CLI_CERT                                                                               \
    OPTION_TEXT("cert", "FILE",                                                                \
                "PEM file with your reader certificate, for nodes that restrict access",       \
                .variable = "TALLY_CERT")
#define CLI_CERT_KEY                                                                           \
    OPTION_TEXT("cert-key", "FILE",                                                            \
                "PEM file with the certificate's private key, unless it is in the same file",  \
                .variable = "TALLY_CERT_KEY")
/* The three TLS options of a client. */
#define CLI_CA                                                                                 \
    OPTION_TEXT("ca", "FILE",                                                                  \
                "PEM file with the nodes' certificates, or a trust file with their keys; if "  \
                "none is set, the file of --trust or $TALLY_TRUST is used",                    \
                .variable = "TALLY_CA"),                                                       \
        CLI_CERT, CLI_CERT_KEY
#define CLI_DOCUMENTS                                                                          \
    OPTION_TEXT("documents", "DIR|URL",                                                        \
                "folder or server of the document store (default: the server that the trust "  \
                "file names, or a folder below ~/.local/share/tally)",                         \
                .variable = "TALLY_DOCUMENTS")
/* The same for a command that has no --key of its own. */
#define CLI_DOCUMENTS_AND_KEY                                                                  \
    CLI_DOCUMENTS,                                                                             \
        OPTION_TEXT(                                                                           \
            "key", "FILE",                                                                     \
            "enrolled key for the document store's server, unless $TALLY_TOKEN is set",        \
            .variable = "TALLY_KEY")
#define CLI_FRESH                                                                              \
    OPTION_FLAG("fresh",                                                                       \
                "fail without a quorum, instead of warning that the answer is unconfirmed")
#define CLI_TIMEOUT                                                                            \
    OPTION_DURATION("timeout", "DURATION", 1, 3600,                                            \
                    "give up after this time, such as 90s or 5m (default 30s)")
/* The last options of most commands that contact a node. */
#define CLI_CLIENT CLI_CA, CLI_TIMEOUT, CLI_JSON

/* Warns of credentials that expire soon. It looks at the trust file and, if the command can
 * contact nodes, at the reader certificate and --ca. A command that runs for long calls it
 * repeatedly, on its own thread: the files are read at most every ten minutes, and each warning
 * is printed once a day. */
void cli_expiry_warn(struct cli *cli);

#endif
