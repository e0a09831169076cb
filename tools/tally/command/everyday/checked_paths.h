/* checked_paths - Resolves the paths of 'tally exec' once, before the check, so that the check
 * and the server use the same folders even if a symbolic link is moved. One thread. */
#ifndef EVERYDAY_CHECKED_PATHS_H
#define EVERYDAY_CHECKED_PATHS_H

#include <limits.h>

#include "cli/cli.h"

/* The paths of the artifact or of its base. It must not be copied, and must outlive the use of
 * the command line. */
struct checked_path {
    const char *served; /* what the server loads: the copy or the source; NULL: no path */

    /* The other fields are private. */
    char source[PATH_MAX], copy[PATH_MAX], file[PATH_MAX];
};

struct checked_paths {
    struct checked_path artifact, base;
};

/* Resolves DIR, --base, --copy and --copy-base, and replaces them in `cli`. */
void checked_paths_resolve(struct cli *cli, struct checked_paths *ret_paths);
/* Call it after the check. A .gguf file is checked under the name that was given, so a link to
 * a file with another name cannot be replaced. Errors, which it reports: TALLY_E_MISMATCH if
 * that link has moved. */
TALLY_NODISCARD enum tally_err checked_paths_confirm(struct cli *cli,
                                                     const struct checked_paths *paths);

#endif
