/* scratch - Temporary files and folders in $TMPDIR (default: /tmp), which only their owner can
 * read. Thread-safe. */
#ifndef OS_SCRATCH_H
#define OS_SCRATCH_H

#include <tally/err.h>

#include "base/os/disk.h"

/* Return the directory for temporary files. */
const char *scratch_directory(void);
/* Open an empty file that has no name, so that closing it removes it. Returns -1 and sets errno
 * on failure. */
int scratch_file(void);
/* Create an empty folder. Errors: TALLY_E_IO. */
TALLY_NODISCARD enum tally_err scratch_folder(char ret_path[DISK_PATH_MAX],
                                              struct tally_diag *diag);
/* Remove such a folder with its content, as far as possible. No symbolic link is followed. */
void scratch_remove(const char *path);

#endif
