/* mode_file - Locks an enforcement file, and changes its content but not who can read it.
 *
 * One thread owns a struct mode_file. */
#ifndef ENFORCEMENT_MODE_FILE_H
#define ENFORCEMENT_MODE_FILE_H

#include <limits.h>
#include <tally/err.h>

#include "base/bytes.h"

struct mode_file {
    char path[PATH_MAX]; /* without symbolic links */
    int fd;              /* -1 if the file does not exist */
    bool writable;       /* through `fd` */
    bool contended;      /* another process did not release its lock in time */
};

/* Opens the file, which need not exist, and waits a few seconds for its lock. After success,
 * call mode_file_close(). Errors: TALLY_E_IO. */
TALLY_NODISCARD enum tally_err mode_file_open(const char *path, struct mode_file *ret_file,
                                              struct tally_diag *diag);
/* Replaces the file atomically, or overwrites it where a new file could not take its place. A
 * missing file is created with the mode 0644. Errors: TALLY_E_CONFLICT if another process has
 * created it meanwhile, TALLY_E_IO. */
TALLY_NODISCARD enum tally_err mode_file_write(const struct mode_file *file,
                                               struct bytes content, struct tally_diag *diag);
void mode_file_close(struct mode_file *file);

#endif
