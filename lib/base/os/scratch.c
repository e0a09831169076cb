#include "base/os/scratch.h"

#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/fail.h"

const char *scratch_directory(void)
{
    const char *path = getenv("TMPDIR");

    return path == NULL || path[0] == '\0' ? "/tmp" : path;
}

static bool name_template(const char *directory, char path[DISK_PATH_MAX])
{
    const int size = snprintf(path, DISK_PATH_MAX, "%s/tally.XXXXXX", directory);

    if (size >= 0 && size < DISK_PATH_MAX) return true;
    errno = ENAMETOOLONG;
    return false;
}

int scratch_named_file(const char *directory, char ret_path[DISK_PATH_MAX])
{
    return name_template(directory, ret_path) ? mkostemp(ret_path, O_CLOEXEC) : -1;
}

int scratch_file(const char *directory)
{
    char path[DISK_PATH_MAX];
    const int fd = scratch_named_file(directory, path);

    if (fd < 0 || unlink(path) == 0) return fd;
    const int cause = errno;
    (void)close(fd);
    errno = cause;
    return -1;
}

enum tally_err scratch_folder(char ret_path[DISK_PATH_MAX], struct tally_diag *diag)
{
    if (name_template(scratch_directory(), ret_path) && mkdtemp(ret_path) != NULL)
        return TALLY_OK;
    return fail(diag, TALLY_E_IO,
                "cannot create a temporary folder in '%.80s': %s; set TMPDIR to a writable "
                "directory",
                scratch_directory(), strerror(errno));
}

static int remove_entry(const char *path, const struct stat *status, int type,
                        struct FTW *position)
{
    (void)status;
    (void)type;
    (void)position;
    (void)remove(path);
    return 0;
}

void scratch_remove(const char *path)
{
    (void)nftw(path, remove_entry, 16, FTW_DEPTH | FTW_PHYS);
}
