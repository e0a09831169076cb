#include "command/enforcement/mode_file.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/fail.h"
#include "base/os/clock.h"
#include "base/os/file.h"
#include "base/os/file_replace.h"
#include "base/text/text.h"

enum {
    LINKS_MAX = 40,
    /* Any reader of the file can hold its lock, and must not be able to prevent a change. */
    LOCK_WAIT_MS = 5000,
    LOCK_RETRY_MS = 10,
};

/* ---- opening ---- */

/* Follows symbolic links, even to a file that does not exist. Returns 0 or an errno value. */
static int resolve(const char *path, char to[PATH_MAX])
{
    char target[PATH_MAX], next[2 * PATH_MAX];
    struct stat status;

    /* The kernel decides whether this user may follow the links. */
    if (stat(path, &status) != 0 && errno != ENOENT) return errno;
    if (!file_resolve(path, false, to)) return ENOENT;
    for (int links = 0; links < LINKS_MAX; links++) {
        const ssize_t size = readlink(to, target, sizeof target);

        if (size <= 0) return 0;
        const int folder_size = target[0] == '/' ? 0 : (int)(text_last_segment(to) - to);

        (void)snprintf(next, sizeof next, "%.*s%.*s", folder_size, to, (int)size, target);
        if (!file_resolve(next, false, to)) return ENOENT;
    }
    return ELOOP;
}

static bool is_at_path(const struct mode_file *file)
{
    struct stat opened, named;

    return fstat(file->fd, &opened) == 0 && stat(file->path, &named) == 0 &&
           opened.st_dev == named.st_dev && opened.st_ino == named.st_ino;
}

/* Returns 0, EWOULDBLOCK with an open file that is not locked, or another errno value. */
static int open_and_lock(struct mode_file *file)
{
    const int flags = O_CLOEXEC | O_NONBLOCK | O_NOFOLLOW;

    file->fd = open(file->path, O_RDWR | flags);
    file->writable = file->fd >= 0;
    if (!file->writable) file->fd = open(file->path, O_RDONLY | flags);
    if (file->fd < 0) return errno == ENOENT ? 0 : errno;
    /* Any other failure means that the file system has no locks. */
    if (flock(file->fd, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK) return EWOULDBLOCK;
    /* The previous holder of the lock may have replaced the file. */
    return is_at_path(file) ? 0 : EWOULDBLOCK;
}

enum tally_err mode_file_open(const char *path, struct mode_file *ret_file,
                              struct tally_diag *diag)
{
    const uint64_t end_ms = clock_monotonic_ms() + LOCK_WAIT_MS;
    struct mode_file file = {.fd = -1};
    struct stat status;
    int error = resolve(path, file.path);

    if (error == ENOENT)
        return fail(diag, TALLY_E_IO,
                    "%.140s: its folder does not exist; give the path that the gates use",
                    path);
    if (error == 0 && stat(file.path, &status) == 0 && !S_ISREG(status.st_mode))
        return fail(diag, TALLY_E_IO,
                    "%.140s: not a regular file; give the path that the gates use", path);
    if (error == 0) error = open_and_lock(&file);
    while (error == EWOULDBLOCK && clock_monotonic_ms() < end_ms) {
        mode_file_close(&file);
        (void)poll(NULL, 0, LOCK_RETRY_MS);
        error = open_and_lock(&file);
    }
    file.contended = error == EWOULDBLOCK;
    if (error != 0 && !file.contended)
        return fail(diag, TALLY_E_IO, "%.140s: %s%s", path, strerror(error),
                    error == EACCES ? "; run the command as the file's owner" : "");
    *ret_file = file;
    return TALLY_OK;
}

void mode_file_close(struct mode_file *file)
{
    if (file->fd >= 0) close(file->fd);
    file->fd = -1;
}

/* ---- writing ---- */

/* The file is never empty, and has no remains of its old lines: one write covers them with
 * newlines, which are cut off afterwards. */
static enum tally_err overwrite(const struct mode_file *file, size_t old_size,
                                struct bytes content, struct tally_diag *diag)
{
    const size_t size = old_size > content.size ? old_size : content.size;
    uint8_t *padded = malloc(size + 1);

    if (padded == NULL) return TALLY_E_NO_MEMORY;
    memset(padded, '\n', size);
    memcpy(padded, content.data, content.size);
    const bool written = file_write_on(file->fd, bytes_of(padded, size)) &&
                         ftruncate(file->fd, (off_t)content.size) == 0 &&
                         (fsync(file->fd) == 0 || file_unsupported(errno));
    const int error = errno;

    free(padded);
    if (written) return TALLY_OK;
    return fail(diag, TALLY_E_IO, "%.140s: cannot write the file: %s; check its content",
                file->path, strerror(error));
}

enum tally_err mode_file_write(const struct mode_file *file, struct bytes content,
                               struct tally_diag *diag)
{
    struct stat status;

    if (file->fd < 0) return file_create(file->path, content, 0644, diag);
    if (fstat(file->fd, &status) != 0)
        return fail(diag, TALLY_E_IO, "%.140s: %s", file->path, strerror(errno));
    /* A rename would leave the old content under the file's other names. It fails for a mount
     * point, on a full disk, and for a user who may write the file but does not own it. */
    if (status.st_nlink <= 1 && file_replace_by_rename(file->path, content, NULL) == TALLY_OK)
        return TALLY_OK;
    if (file->writable) return overwrite(file, (size_t)status.st_size, content, diag);
    return fail(diag, TALLY_E_IO,
                "%.100s: cannot write the file; run the command as its owner, and outside any "
                "container that mounts it read-only",
                file->path);
}
