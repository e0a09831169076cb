#include "base/os/state_folder.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>

#include "base/fail.h"
#include "base/os/file.h"
#include "base/os/own_file.h"

static enum tally_err failed(const char *action, const char *path, struct tally_diag *diag)
{
    return fail(diag, TALLY_E_IO, "cannot %s '%s': %s%s", action, path, strerror(errno),
                file_remedy(errno));
}

/* The folder may be new, or a killed process may have created it without syncing its parent. In
 * the second case a failure is ignored, because a service need not be able to read the
 * parent. */
enum tally_err state_folder_create(const char *folder, struct tally_diag *diag)
{
    char path[PATH_MAX];

    errno = ENAMETOOLONG;
    const bool fits = snprintf(path, sizeof path, "%s/../.", folder) < (int)sizeof path;
    const bool made = fits && mkdir(folder, 0700) == 0;

    if (!made && errno != EEXIST) return failed("create the folder", folder, diag);
    const enum tally_err err = file_sync_directory(path, made ? diag : NULL);

    return made ? err : TALLY_OK;
}

enum tally_err state_folder_lock(const char *folder, const char *file, int *ret_fd,
                                 struct tally_diag *diag)
{
    char path[PATH_MAX];
    enum tally_err err = state_folder_create(folder, diag);

    *ret_fd = -1;
    if (err != TALLY_OK) return err;
    errno = ENAMETOOLONG;
    if (file == NULL)
        *ret_fd = own_file_open(folder, O_RDONLY | O_DIRECTORY, 0);
    else if (snprintf(path, sizeof path, "%s/%s", folder, file) < (int)sizeof path)
        *ret_fd = own_file_open(path, O_RDWR | O_CREAT, 0600);
    if (*ret_fd < 0) return failed("open", file == NULL ? folder : path, diag);
    if (flock(*ret_fd, LOCK_EX | LOCK_NB) == 0) return TALLY_OK;
    if (errno == EWOULDBLOCK) {
        err = fail(diag, TALLY_E_BUSY,
                   "another process is using '%s'; stop it, or use another folder", folder);
    } else {
        err = failed("lock", folder, diag);
    }
    own_file_close(*ret_fd);
    *ret_fd = -1;
    return err;
}
