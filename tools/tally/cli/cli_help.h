/* cli_help - Prints the help texts, the manual page and the Markdown reference from the
 * command tables. Thread-safe after the first lookup of each command. */
#ifndef CLI_CLI_HELP_H
#define CLI_CLI_HELP_H

#include <stdbool.h>
#include <stddef.h>
#include <stdio.h>

#include "cli/cli.h"

enum { CLI_SYNTAX_SIZE = 128, CLI_SENTENCE_SIZE = 256 };

/* List the commands by task. Everyday commands always have their summary; the others have it
 * only with `all_summaries`. */
void cli_help_all(bool all_summaries, FILE *out);
/* List the two-word commands that start with `word`. */
void cli_help_group(const char *word, FILE *out);
/* Describe one command: usage, description, options, examples and exit statuses. */
void cli_help_command(const struct cli_command *command, FILE *out);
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
/* Is `word` the first word of a two-word command? */
bool cli_is_group(const char *word);

/* Print the Markdown reference. Lines outside tables and code blocks have at most 120
 * columns. */
void cli_markdown(FILE *out);

/* ---- sections -------------------------------------------------------------------------- */

/* The table that sorts the commands into sections by task.
 *
 * `tally help`, the manual page and the Markdown reference list the commands in this order.
 * Every command must be in exactly one section. */

enum cli_section_kind {
    CLI_SECTION_EVERYDAY, /* `tally help` shows each command with its summary */
    CLI_SECTION_OTHER,    /* `tally help` shows the names; --all adds the summaries */
    CLI_SECTION_ALIASES,  /* only the manual page lists these */
};

struct cli_section {
    const char *title;
    enum cli_section_kind kind;
    const char *commands; /* their names, separated by ", " */
};

/* Return the n-th section, or NULL after the last one. */
const struct cli_section *cli_section_at(size_t n);
/* Return the n-th command of a section, or NULL after the last one. */
const struct cli_command *cli_section_command(const struct cli_section *section, size_t n);

/* ---- common ---------------------------------------------------------------------------- */

/* The options that many commands share, and that the help describes only once.
 *
 * A command's option is common if it equals an entry of the table in everything that the help
 * shows, except whether it is required. An option with the same name but another text is the
 * command's own. Thread-safe. */

/* Room for the names of all common options. */
enum { CLI_COMMON_NAMES_SIZE = 512 };

/* The paragraph that introduces the common options. */
#define CLI_COMMON_INTRODUCTION                                                                \
    "Many commands share these options. Each command names those that it accepts, and marks "  \
    "the required ones. If a command describes an option of the same name itself, that "       \
    "description applies."

/* The paragraph that explains the placeholder DURATION. */
#define CLI_DURATION_INTRODUCTION                                                              \
    "A DURATION consists of whole numbers with the units d, h, m, s and ms, largest first, "   \
    "such "                                                                                    \
    "as 30s or 1h30m. For --timeout, for the --duration of 'tally bench' and for the "         \
    "--threshold of 'tally report times', a number without a unit means seconds."

/* Return the n-th common option, or NULL after the last one. The program defines the table, as
 * it does for cli_command_at(). */
const struct cli_option *cli_common_at(size_t n);

bool cli_is_common(const struct cli_option *option);

#endif
