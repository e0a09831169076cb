/* cli_subject - Decides whether an argument names the subject of a command, as NAME does in
 * `tally model create NAME`.
 *
 * An argument replaces the option only if it is a valid name, and cannot be meant as a path.
 * Thread-safe. */
#ifndef CLI_CLI_SUBJECT_H
#define CLI_CLI_SUBJECT_H

#include "base/text/spelling.h"
#include "cli/cli.h"

/* Return the option that a name as an argument can replace, or NULL. The option for a version
 * is cli_version_option(). */
const struct cli_option *cli_subject_option(const struct cli_command *command);

/* Format the placeholder of that argument, such as NAME or ENDPOINT. Returns `to`. */
const char *cli_subject_placeholder(const struct cli_command *command, char *to, size_t size);

enum cli_subject_reading {
    CLI_SUBJECT_OTHER,   /* the word is another argument, or an unexpected one */
    CLI_SUBJECT_NAME,    /* it names the subject */
    CLI_SUBJECT_INVALID, /* it stands where the name belongs, but is none */
    CLI_SUBJECT_PATH,    /* it is a valid name, but may be meant as a path */
};

/* Classify an argument that precedes the command's own. `next` is the following one, or
 * NULL. */
enum cli_subject_reading cli_subject_read(const struct cli *cli, const char *word,
                                          const char *next);

/* Return the remedy for an argument that is CLI_SUBJECT_INVALID, or "". */
const char *cli_subject_remedy(const struct cli_command *command, const char *word,
                               char to[SPELLING_REMEDY_SIZE]);

/* Return whether the command's subject is by default the model of its version. */
bool cli_subject_follows_version(const struct cli_command *command);

#endif
