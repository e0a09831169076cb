/* exec_paths - Resolves the paths of 'tally exec' before a check, so that the check and the
 * server use the same folders even if a symbolic link is moved. Only the main thread may use
 * it. */
#ifndef EVERYDAY_EXEC_PATHS_H
#define EVERYDAY_EXEC_PATHS_H

#include <limits.h>

#include "cli/cli.h"

/* The paths of the artifact or of its base. It must not be copied, and must outlive the use of
 * the command line. */
struct checked_path {
    const char *given;  /* on the command line, or NULL */
    const char *served; /* what the server loads: the copy or the source; NULL: no path */

    char source[PATH_MAX], copy[PATH_MAX], file[PATH_MAX];
};

/* Resolves the given paths and the copies, and replaces them in `cli`, from which the check
 * reads them. */
void exec_paths_resolve(struct cli *cli, struct checked_path *artifact,
                        struct checked_path *base);
/* Call it after the check. A .gguf file is checked under the name that was given, so a link to
 * a file with another name cannot be replaced. Errors, which it reports: TALLY_E_MISMATCH if
 * that link has moved. */
TALLY_NODISCARD enum tally_err exec_paths_confirm(struct cli *cli,
                                                  const struct checked_path *path);

#endif
