/* home - Expands "~" in the path of an option, which a shell does not do after "--name=".
 *
 * Thread-safe while no thread changes the environment. */
#ifndef OS_HOME_H
#define OS_HOME_H

#include <stdbool.h>
#include <tally/err.h>

/* Copy a path, with $HOME in place of a first component "~". With `is_list`, `text` is a
 * comma-separated list of paths. free() the copy, which is NULL after an error. Errors:
 * TALLY_E_INVALID ($HOME is needed and not set, or a path begins with "~NAME/" and no such
 * folder exists), TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err home_expand(const char *text, bool is_list, char **ret_text,
                                           struct tally_diag *diag);

#endif
