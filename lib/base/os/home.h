/* home - Finds Tally's folders below the user's home, and expands "~" in the path of an option,
 * which a shell does not do after "--name=".
 *
 * Thread-safe while no thread changes the environment. */
#ifndef OS_HOME_H
#define OS_HOME_H

#include <limits.h>
#include <stdbool.h>
#include <tally/err.h>

/* These write the path of `name` in the folder "tally" of $XDG_CONFIG_HOME or $XDG_DATA_HOME,
 * or of their defaults below $HOME. They return false if there is no home folder, or the path
 * is too long. */
bool home_config(const char *name, char ret_path[PATH_MAX]);
bool home_data(const char *folder, const char *name, char ret_path[PATH_MAX]);

/* Copy a path, with $HOME in place of a first component "~". With `is_list`, `text` is a
 * comma-separated list of paths. free() the copy, which is NULL after an error. Errors:
 * TALLY_E_INVALID ($HOME is needed and not set, or a path begins with "~NAME/" and no such
 * folder exists), TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err home_expand(const char *text, bool is_list, char **ret_text,
                                           struct tally_diag *diag);

#endif
