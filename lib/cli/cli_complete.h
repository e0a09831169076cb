/* cli_complete - Completes a command line from the command tables, for the scripts that
 * `tally completion` prints. It reads no file and asks no server. Thread-safe after the first
 * lookup of each command. */
#ifndef CLI_CLI_COMPLETE_H
#define CLI_CLI_COMPLETE_H

#include <stdio.h>

#include "cli/cli.h"
#include "client/workflow/workflow.h"

#define CLI_COMPLETE       "__complete" /* the hidden command */
#define CLI_COMPLETE_FILES ":files"

/* Complete the last of the words that follow "tally"; it may be empty. Each line has a whole
 * word, and optionally a tab and its description. If the shell should complete a path instead,
 * the only line is CLI_COMPLETE_FILES. */
void cli_complete(int count, const char *const *words, FILE *out);

/* Write the values that an option allows, as in "low, medium, high"; or "" if the tables do not
 * list them. Returns `to`. */
const char *cli_choices(const struct cli_command *command, const struct cli_option *option,
                        char to[WORKFLOW_WORDS_SIZE]);

#endif
