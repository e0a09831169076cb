/* registration - The module's command that describes a folder for a registration. */
#ifndef VERIFIER_REGISTRATION_H
#define VERIFIER_REGISTRATION_H

#include "cli/cli.h"

/* Print what `tally adapter root --describe` prints. `words` are the options and then the
 * folder; they end with NULL, and are changed. Errors, reported: CLI_USAGE, and those of
 * description_make(). */
TALLY_NODISCARD enum tally_err registration_describe(struct cli *cli, char **words);
/* Print the manifest root and the files of a folder, or of one file. Errors are reported. */
TALLY_NODISCARD enum tally_err registration_root(struct cli *cli, const char *path);

#endif
