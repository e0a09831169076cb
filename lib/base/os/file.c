#include "base/os/file.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static enum tally_err refuse(const char *path, const char *why, struct tally_diag *diag)
{
    tally_diag_set(diag, "%s: %s", path, why);
    return TALLY_E_IO;
}

/* Read `size` bytes, or up to the end of the file. Returns the count, or -1. */
static ssize_t read_fully(int fd, uint8_t *to, size_t size)
{
    size_t done = 0;

    while (done < size) {
        const ssize_t got = read(fd, to + done, size - done);

        if (got < 0 && errno == EINTR) continue;
        if (got < 0) return -1;
        if (got == 0) break;
        done += (size_t)got;
    }
    return (ssize_t)done;
}

static enum tally_err check_private(const char *path, const struct stat *status,
                                    struct tally_diag *diag)
{
    const bool by_root = status->st_uid == 0 && geteuid() != 0;
    const mode_t mode = status->st_mode & 0777;
    const bool volume = status->st_uid == 0 && mode == 0440; /* as secrets are mounted */
    const mode_t allowed = S_IRWXU | (by_root || volume ? S_IRGRP : 0);

    if (S_ISREG(status->st_mode) && (mode & ~allowed) == 0) return TALLY_OK;
    if (!S_ISREG(status->st_mode))
        tally_diag_set(diag, "%s: not a regular file", path);
    else
        tally_diag_set(
            diag, "%s: other users can access this secret key (mode %03o); run %s %s", path,
            (unsigned)mode, by_root ? "this as root: chmod 440" : "chmod 600", path);
    return TALLY_E_INVALID;
}

static enum tally_err read_open(int fd, const char *path, bool secret, size_t size_max,
                                uint8_t **ret_data, size_t *ret_size, struct tally_diag *diag)
{
    struct stat status;
    uint8_t *data;
    ssize_t size;

    if (fstat(fd, &status) != 0) return refuse(path, strerror(errno), diag);
    if (secret) {
        const enum tally_err err = check_private(path, &status, diag);

        if (err != TALLY_OK) return err;
    }
    if (!S_ISREG(status.st_mode)) return refuse(path, "not a regular file", diag);
    if ((uint64_t)status.st_size > size_max) {
        tally_diag_set(diag, "%s: the file has %lld bytes, over the limit of %zu", path,
                       (long long)status.st_size, size_max);
        return TALLY_E_TOO_LARGE;
    }
    /* Read one extra byte to detect a file that has grown. */
    data = malloc((size_t)status.st_size + 2);
    if (data == NULL) return TALLY_E_NO_MEMORY;
    size = read_fully(fd, data, (size_t)status.st_size + 1);
    if (size < 0 || size > status.st_size) {
        const char *why = size < 0 ? strerror(errno) : "the file grew while it was being read";

        free(data);
        return refuse(path, why, diag);
    }
    data[size] = 0;
    *ret_data = data;
    *ret_size = (size_t)size;
    return TALLY_OK;
}

static enum tally_err read_path(const char *path, bool secret, size_t size_max,
                                uint8_t **ret_data, size_t *ret_size, struct tally_diag *diag)
{
    const int fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    enum tally_err err;

    if (fd < 0) {
        tally_diag_set(diag, "%s: %s", path, strerror(errno));
        return errno == ENOENT ? TALLY_E_NOT_FOUND : TALLY_E_IO;
    }
    err = read_open(fd, path, secret, size_max, ret_data, ret_size, diag);
    close(fd);
    return err;
}

enum tally_err file_read(const char *path, size_t size_max, uint8_t **ret_data,
                         size_t *ret_size, struct tally_diag *diag)
{
    return read_path(path, false, size_max, ret_data, ret_size, diag);
}

enum tally_err file_read_private(const char *path, size_t size_max, uint8_t **ret_data,
                                 size_t *ret_size, struct tally_diag *diag)
{
    return read_path(path, true, size_max, ret_data, ret_size, diag);
}

bool file_read_at(int fd, uint8_t *to, size_t size, uint64_t at)
{
    size_t done = 0;

    while (done < size) {
        const ssize_t got = pread(fd, to + done, size - done, (off_t)(at + done));

        if (got < 0 && errno == EINTR) continue;
        if (got <= 0) return false;
        done += (size_t)got;
    }
    return true;
}

bool file_write_on(int fd, struct bytes data)
{
    size_t done = 0;

    while (done < data.size) {
        const ssize_t put = write(fd, data.data + done, data.size - done);

        if (put < 0 && errno == EINTR) continue;
        if (put <= 0) return false;
        done += (size_t)put;
    }
    return true;
}

enum tally_err file_sync_directory(const char *path, struct tally_diag *diag)
{
    char directory[PATH_MAX];
    const char *slash = strrchr(path, '/');
    const size_t size = slash == NULL ? 0 : (size_t)(slash - path);
    int fd;

    if (size >= sizeof directory) return refuse(path, "the path is too long", diag);
    memcpy(directory, path, size);
    directory[size] = '\0';
    fd = open(slash == NULL ? "."
              : size == 0   ? "/"
                            : directory,
              O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0 || fsync(fd) != 0) {
        const char *why = strerror(errno);

        if (fd >= 0) close(fd);
        return refuse(path, why, diag);
    }
    close(fd);
    return TALLY_OK;
}

static enum tally_err write_new(const char *path, struct bytes data, uint32_t mode, bool sync,
                                struct tally_diag *diag)
{
    const int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    const char *why = NULL;

    if (fd < 0) {
        tally_diag_set(diag, "%s: %s", path, strerror(errno));
        return errno == EEXIST ? TALLY_E_CONFLICT : TALLY_E_IO;
    }
    if (!file_write_on(fd, data) || fchmod(fd, (mode_t)mode) != 0 || (sync && fsync(fd) != 0)) {
        why = strerror(errno);
    }
    if (close(fd) != 0 && why == NULL) why = strerror(errno);
    if (why == NULL) return TALLY_OK;
    unlink(path);
    return refuse(path, why, diag);
}

enum tally_err file_create(const char *path, struct bytes data, uint32_t mode,
                           struct tally_diag *diag)
{
    const enum tally_err err = write_new(path, data, mode, true, diag);

    return err == TALLY_OK ? file_sync_directory(path, diag) : err;
}

static enum tally_err replace(const char *path, struct bytes data, uint32_t mode, bool sync,
                              struct tally_diag *diag)
{
    char beside[PATH_MAX];
    enum tally_err err;

    if (snprintf(beside, sizeof beside, "%s.new", path) >= (int)sizeof beside) {
        return refuse(path, "the path is too long", diag);
    }
    unlink(beside); /* left by an interrupted run */
    err = write_new(beside, data, mode, sync, diag);
    if (err == TALLY_E_CONFLICT) err = TALLY_E_IO;
    if (err != TALLY_OK) return err;
    if (rename(beside, path) != 0) {
        err = refuse(path, strerror(errno), diag);
        unlink(beside);
        return err;
    }
    return sync ? file_sync_directory(path, diag) : TALLY_OK;
}

enum tally_err file_write(const char *path, struct bytes data, uint32_t mode,
                          struct tally_diag *diag)
{
    return replace(path, data, mode, true, diag);
}

enum tally_err file_write_unsynced(const char *path, struct bytes data, uint32_t mode,
                                   struct tally_diag *diag)
{
    return replace(path, data, mode, false, diag);
}
