/* typed_options - Repeats the user's options in a suggested command, so that it finds the same
 * ledger as this one. */
#ifndef COMMAND_TYPED_OPTIONS_H
#define COMMAND_TYPED_OPTIONS_H

#include "cli/cli.h"

/* Returns " --NAME=VALUE" for --context, and for each of the comma-separated `names` whose
 * value no variable or context supplies. The text lives in the command's region. */
const char *typed_options(const struct cli *cli, const char *names);

#endif
