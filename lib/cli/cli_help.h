/* cli_help - Prints the help texts, the manual page and the Markdown reference from the
 * command tables. Thread-safe after the first lookup of each command. */
#ifndef CLI_CLI_HELP_H
#define CLI_CLI_HELP_H

#include <stdbool.h>
#include <stddef.h>
#include <stdio.h>

#include "cli/cli.h"

enum { CLI_SYNTAX_SIZE = 128, CLI_SENTENCE_SIZE = 256 };

/* List the everyday commands and the other sections in at most 45 lines, or else `all`. */
void cli_help_all(bool all, FILE *out);
/* List the section with this topic, or else the two-word commands that start with `word`.
 * Returns false if there are none. */
bool cli_help_group(const char *word, FILE *out);
/* The same for -h, after a usage line and one example. */
bool cli_help_group_brief(const char *word, FILE *out);
/* Return the command that a noun and a verb describe, such as "users" and "add"; or NULL. */
const struct cli_command *cli_guess(const char *noun, const char *verb);
/* Say that the words name no command, and suggest some. Only `first` must not be NULL.
 * Returns `to`. */
const char *cli_unknown(const char *first, const char *second, const char *third,
                        char to[OUTPUT_MESSAGE_SIZE]);
/* Say that the command has no such option as `word`, and suggest one. Returns `to`. */
const char *cli_unknown_option(const struct cli_command *command, const char *word,
                               char to[OUTPUT_MESSAGE_SIZE]);
/* Suggest another value for an option after the command has returned `err`. The program defines
 * this function, as it does cli_command_at(). */
void cli_hint(struct cli *cli, enum tally_err err);
/* Print the right command if the words that follow the command's name call for another one. The
 * parser calls it with TALLY_OK once the options are known, and the command runs only if it
 * returns 0. It is called again if the command fails. The program defines this function too. */
int cli_redirect(struct cli *cli, int count, const char *const *words, enum tally_err err);
/* Replace names in --key and --with by the paths of a sandbox's keys, in cli->region. The
 * program defines this function too. */
void cli_find_keys(struct cli *cli);
/* Describe one command: usage, examples, description, options and exit statuses. */
void cli_help_command(const struct cli_command *command, FILE *out);
/* The same for -h: usage, one example and options. */
void cli_help_brief(const struct cli_command *command, FILE *out);
/* Describe the common options. */
void cli_help_common(FILE *out);
/* Print the manual page tally(1) as roff. */
void cli_help_man(FILE *out);

/* Print `text` wrapped at 92 columns. The cursor is at `column`, and further lines start at
 * `indent`. Newlines in `text` are kept. */
void cli_wrap(FILE *out, const char *text, size_t column, size_t indent);

/* Find the command that `argv` starts with, or return NULL. *ret_words is the number of words
 * in its name. */
const struct cli_command *cli_find(int argc, const char *const *argv, int *ret_words);
/* Return the command, or a command's option, with this name; or NULL. */
const struct cli_command *cli_named(const char *name);
const struct cli_option *cli_option_named(const struct cli_command *command, const char *name);
/* Does a value that the help calls `form`, such as "DIR|URL", name a path? */
bool cli_takes_path(const char *form);
/* Return the option that an argument MODEL/VERSION can replace, or NULL. */
const struct cli_option *cli_version_option(const struct cli_command *command);
/* Is `word` the first word of a two-word command? */
bool cli_is_group(const char *word);

/* Print the Markdown reference, with the help text on `variables`. Lines outside tables and
 * code blocks have at most 120 columns. */
void cli_markdown(const char *variables, FILE *out);

/* ---- sections -------------------------------------------------------------------------- */

/* The table that sorts the commands into sections by task.
 *
 * `tally help`, the manual page and the Markdown reference list the commands in this order.
 * Every command must be in exactly one section. */

struct cli_section {
    const char
        *topic; /* for `tally help TOPIC`; NULL: `tally help` lists the commands itself */
    const char *title;
    const char *commands; /* their names, separated by ", " */
};

/* Return the n-th section, or NULL after the last one. */
const struct cli_section *cli_section_at(size_t n);
/* Return the section with this topic, or NULL. */
const struct cli_section *cli_section_named(const char *topic);
/* Return the n-th command of a section, or NULL after the last one. */
const struct cli_command *cli_section_command(const struct cli_section *section, size_t n);

/* ---- common ---------------------------------------------------------------------------- */

/* The options that many commands share, and that the help describes only once.
 *
 * A command's option is common if it equals an entry of the table in everything that the help
 * shows, except whether it is required. An option with the same name but another text is the
 * command's own. Thread-safe. */

/* Return the n-th common option, or NULL after the last one. The program defines the table, as
 * it does for cli_command_at(). */
const struct cli_option *cli_common_at(size_t n);

bool cli_is_common(const struct cli_option *option);

/* The parser accepts it for every command, although no table has it. */
extern const struct cli_option cli_verbose_option;

#endif
