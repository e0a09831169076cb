/* scratch - Temporary files and folders in $TMPDIR (default: /tmp), which only their owner can
 * read. Thread-safe. */
#ifndef OS_SCRATCH_H
#define OS_SCRATCH_H

#include <tally/err.h>

#include "base/os/disk.h"

/* Return the directory for temporary files. */
const char *scratch_directory(void);
/* Return the directory for data that is too large for memory. It is the same one, except that
 * the default is /var/tmp if that is writable and /tmp is a tmpfs or is not writable. */
const char *scratch_disk_directory(void);
/* Open an empty file in `directory` that has no name, so that closing it removes it. Returns -1
 * and sets errno on failure. */
int scratch_file(const char *directory);
/* Likewise, but the caller must unlink the file. */
int scratch_named_file(const char *directory, char ret_path[DISK_PATH_MAX]);
/* Describe why a file in scratch_disk_directory() is unusable, and return TALLY_E_IO. */
enum tally_err scratch_failed(const char *cause, struct tally_diag *diag);
/* Create an empty folder. Errors: TALLY_E_IO. */
TALLY_NODISCARD enum tally_err scratch_folder(char ret_path[DISK_PATH_MAX],
                                              struct tally_diag *diag);
/* Remove such a folder with its content, as far as possible. No symbolic link is followed. */
void scratch_remove(const char *path);

#endif
