/* file_replace - Replaces the content of a file that may belong to another user.
 * Thread-safe. */
#ifndef OS_FILE_REPLACE_H
#define OS_FILE_REPLACE_H

#include <tally/err.h>

#include "base/bytes.h"

/* As file_write(), for an existing regular file. The new file has the old one's owner, mode and
 * access control list before it gets its name, so a service never loses access to it. Errors:
 * TALLY_E_IO. */
TALLY_NODISCARD enum tally_err file_replace(const char *path, struct bytes data,
                                            struct tally_diag *diag);
/* The same, but fails where file_replace() would empty the file and write it in place, as for a
 * mount point. */
TALLY_NODISCARD enum tally_err file_replace_by_rename(const char *path, struct bytes data,
                                                      struct tally_diag *diag);

#endif
