/* Reads small files and pipes whole, and writes files atomically (file.h).
 *
 * A file is opened without blocking and is examined through its descriptor, so a pipe or a
 * device in the place of a regular file is refused at once. A write goes to a temporary file
 * with a unique name beside the target, which is synced and then renamed, so concurrent
 * writers each publish a whole file. The target is written directly only where it cannot be
 * renamed or linked. */
#include "base/os/file.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <poll.h>
#include <pthread.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <tally/err.h>
#include <time.h>
#include <unistd.h>

#include "base/fail.h"
#include "base/text/redact.h"

/* ---- pipes ----------------------------------------------------------------------------- */

/* A pipe delivers its content once, but several modules read the same trust file. Its content
 * is therefore remembered until the process ends. */

enum { WRITER_WAIT_MS = 1000 };

struct content {
    struct content *next;
    dev_t device;
    ino_t inode;
    size_t size;
    uint8_t data[];
};

/* Held during a read, so that two threads cannot each get a part of one pipe. */
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct content *contents; /* the newest first */

static void remember(const struct stat *status, const uint8_t *data, size_t size)
{
    struct content *content = malloc(sizeof *content + size);

    if (content == NULL) return; /* a later read reports an empty pipe */
    content->next = contents;
    content->device = status->st_dev;
    content->inode = status->st_ino;
    content->size = size;
    memcpy(content->data, data, size);
    contents = content;
}

/* Reads at most `capacity` bytes. Returns the count, or -1 and sets errno. */
static ssize_t read_or_recall(int fd, bool secret, uint8_t *to, size_t capacity)
{
    const struct content *known = contents;
    struct pollfd ready = {.fd = fd, .events = POLLIN};
    struct stat status;

    if (fstat(fd, &status) != 0 || fcntl(fd, F_SETFL, 0) != 0) return -1;
    while (known != NULL && (known->device != status.st_dev || known->inode != status.st_ino))
        known = known->next;
    if (known == NULL) (void)poll(&ready, 1, WRITER_WAIT_MS);
    const ssize_t size = file_read_on(fd, to, capacity);

    if (size > 0 && !secret) remember(&status, to, (size_t)size);
    if (size != 0 || known == NULL) return size;
    if (known->size < capacity) capacity = known->size;
    memcpy(to, known->data, capacity);
    return (ssize_t)capacity;
}

/* Reads the pipe `fd` to its end, with results as for file_read(). It waits one second for a
 * writer to appear, and then for as long as the writer keeps the pipe open. A `secret` is not
 * remembered. Errors: TALLY_E_INVALID if the pipe is empty, TALLY_E_TOO_LARGE, TALLY_E_IO,
 * TALLY_E_NO_MEMORY. */
static enum tally_err read_pipe(int fd, const char *path, bool secret, size_t size_max,
                                uint8_t **ret_data, size_t *ret_size, struct tally_diag *diag)
{
    uint8_t *data = malloc(size_max + 2);

    if (data == NULL) return TALLY_E_NO_MEMORY;
    pthread_mutex_lock(&lock);
    const ssize_t size = read_or_recall(fd, secret, data, size_max + 1);
    const int error = errno;
    pthread_mutex_unlock(&lock);

    if (size > 0 && (size_t)size <= size_max) {
        data[size] = 0;
        *ret_data = data;
        *ret_size = (size_t)size;
        return TALLY_OK;
    }
    explicit_bzero(data, size_max + 2);
    free(data);
    if (size > 0)
        return fail(diag, TALLY_E_TOO_LARGE,
                    "%s: the pipe delivers more than the limit of %zu bytes", path, size_max);
    tally_diag_set(diag, "%s: %s", path,
                   size < 0 ? strerror(error)
                            : "the pipe is empty; its writer failed, or it was already read");
    return size < 0 ? TALLY_E_IO : TALLY_E_INVALID;
}

/* ---- reading --------------------------------------------------------------------------- */

static const char temporary_prefix[] = ".tally-";

static enum tally_err fail_io(const char *path, const char *why, struct tally_diag *diag)
{
    return fail(diag, TALLY_E_IO, "%s: %s", path, why);
}

ssize_t file_read_on(int fd, uint8_t *to, size_t size)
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

    if (!S_ISREG(status->st_mode))
        return fail(diag, TALLY_E_INVALID, "%s: not a regular file", path);
    if ((mode & ~allowed) == 0) return TALLY_OK;
    return fail(diag, TALLY_E_INVALID,
                "%s: other users can access this secret file (mode %03o); run %s %s, or "
                "pass the secret through a pipe",
                path, (unsigned)mode, by_root ? "this as root: chmod 440" : "chmod 600", path);
}

static enum tally_err read_open(int fd, const char *path, bool secret, size_t size_max,
                                uint8_t **ret_data, size_t *ret_size, struct tally_diag *diag)
{
    struct stat status;
    uint8_t *data;
    ssize_t size;

    if (fstat(fd, &status) != 0) return fail_io(path, strerror(errno), diag);
    if (secret && check_private(path, &status, diag) != TALLY_OK) return TALLY_E_INVALID;
    if (!S_ISREG(status.st_mode)) return fail_io(path, "not a regular file", diag);
    if ((uint64_t)status.st_size > size_max)
        return fail(diag, TALLY_E_TOO_LARGE,
                    "%s: the file has %lld bytes, over the limit of %zu", path,
                    (long long)status.st_size, size_max);
    /* Read one extra byte to detect a file that has grown. */
    data = malloc((size_t)status.st_size + 2);
    if (data == NULL) return TALLY_E_NO_MEMORY;
    size = file_read_on(fd, data, (size_t)status.st_size + 1);
    if (size < 0 || size > status.st_size) {
        const char *why = size < 0 ? strerror(errno) : "the file grew while it was being read";

        free(data);
        return fail_io(path, why, diag);
    }
    data[size] = 0;
    *ret_data = data;
    *ret_size = (size_t)size;
    return TALLY_OK;
}

enum source { REGULAR, INPUT, SECRET };

static enum tally_err read_path(const char *path, enum source source, size_t size_max,
                                uint8_t **ret_data, size_t *ret_size, struct tally_diag *diag)
{
    const int fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    struct stat status;
    enum tally_err err;

    if (fd < 0) {
        const int error = errno;

        if (source == SECRET ? redact_suspects(path) : redact_is_seed(path))
            tally_diag_set(diag,
                           "cannot open a file, whose name is not shown because it may "
                           "be a secret key: %s; %s",
                           strerror(error), REDACT_REMEDY);
        else
            tally_diag_set(diag, "%s: %s", path, strerror(error));
        return error == ENOENT ? TALLY_E_NOT_FOUND : TALLY_E_IO;
    }
    if (source != REGULAR && fstat(fd, &status) == 0 && S_ISFIFO(status.st_mode))
        err = read_pipe(fd, path, source == SECRET, size_max, ret_data, ret_size, diag);
    else
        err = read_open(fd, path, source == SECRET, size_max, ret_data, ret_size, diag);
    close(fd);
    return err;
}

enum tally_err file_read(const char *path, size_t size_max, uint8_t **ret_data,
                         size_t *ret_size, struct tally_diag *diag)
{
    return read_path(path, REGULAR, size_max, ret_data, ret_size, diag);
}

enum tally_err file_read_input(const char *path, size_t size_max, uint8_t **ret_data,
                               size_t *ret_size, struct tally_diag *diag)
{
    return read_path(path, INPUT, size_max, ret_data, ret_size, diag);
}

enum tally_err file_read_private(const char *path, size_t size_max, uint8_t **ret_data,
                                 size_t *ret_size, struct tally_diag *diag)
{
    return read_path(path, SECRET, size_max, ret_data, ret_size, diag);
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

/* ---- names and errors ------------------------------------------------------------------ */

bool file_resolve(const char *path, bool keep_name, char *ret_path)
{
    char given[PATH_MAX];

    if (!keep_name && realpath(path, ret_path) != NULL) return true;
    if (path[0] == '\0' || strlen(path) >= sizeof given) return false;
    if (realpath(dirname(strcpy(given, path)), ret_path) == NULL) return false;
    const size_t used = ret_path[1] == '\0' ? 0 : strlen(ret_path), left = PATH_MAX - used;

    return (size_t)snprintf(ret_path + used, left, "/%s", basename(strcpy(given, path))) < left;
}

void file_make_parents(const char *path)
{
    char folder[PATH_MAX];

    for (const char *slash = strchr(path + 1, '/'); slash != NULL;
         slash = strchr(slash + 1, '/')) {
        (void)snprintf(folder, sizeof folder, "%.*s", (int)(slash - path), path);
        (void)mkdir(folder, 0700);
    }
}

bool file_unsupported(int error)
{
    return error == ENOSYS || error == EOPNOTSUPP || error == EINVAL || error == EPERM;
}

const char *file_remedy(int error)
{
    if (error == ENOENT) return "; create its parent folder first";
    return error == EACCES || error == EROFS ? "; choose a path in a writable folder" : "";
}

bool file_belongs_to_volume(const char *name)
{
    return strcmp(name, "lost+found") == 0;
}

bool file_is_temporary(const char *name)
{
    return strncmp(name, temporary_prefix, sizeof temporary_prefix - 1) == 0 &&
           name[strlen(name) - 1] == '~';
}

uint64_t file_unique_number(void)
{
    struct timespec now = {0};
    uint64_t number = 0;

    if (getrandom(&number, sizeof number, GRND_NONBLOCK) == sizeof number) return number;
    (void)clock_gettime(CLOCK_REALTIME, &now);
    return (uint64_t)getpid() << 32 | (uint64_t)now.tv_nsec;
}

/* ---- writing --------------------------------------------------------------------------- */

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

static bool synced(int fd)
{
    return fsync(fd) == 0 || file_unsupported(errno);
}

enum tally_err file_sync_directory(const char *path, struct tally_diag *diag)
{
    char directory[PATH_MAX];
    const char *slash = strrchr(path, '/');
    const size_t size = slash == NULL ? 0 : (size_t)(slash - path);
    int fd;

    if (size >= sizeof directory) return fail_io(path, "the path is too long", diag);
    memcpy(directory, path, size);
    directory[size] = '\0';
    fd = open(slash == NULL ? "."
              : size == 0   ? "/"
                            : directory,
              O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    const int error = fd >= 0 && synced(fd) ? 0 : errno;
    if (fd >= 0) close(fd);
    return error == 0 ? TALLY_OK : fail_io(path, strerror(error), diag);
}

struct writing {
    struct bytes data;
    uint32_t mode;
    bool sync, replace;
};

/* Returns 0 or an errno value. After a failure, a file that the call created is removed. */
static int write_directly(const char *path, const struct writing *writing, bool replace)
{
    const int flags = O_WRONLY | O_CREAT | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK;
    const int fd = open(path, flags | (replace ? O_TRUNC : O_EXCL), (mode_t)writing->mode);
    int error = 0;

    if (fd < 0) return errno;
    /* This only overrides the umask. Buckets and shares refuse it in various ways. */
    (void)fchmod(fd, (mode_t)writing->mode);
    if (!file_write_on(fd, writing->data) || (writing->sync && !synced(fd))) error = errno;
    if (close(fd) != 0 && error == 0) error = errno;
    if (error != 0 && !replace) unlink(path);
    return error;
}

/* Gives the complete file `temporary` its name, by the best means that the file system has.
 * Returns 0 or an errno value. */
static int publish(const char *temporary, const char *path, const struct writing *writing)
{
    if (writing->replace) {
        if (rename(temporary, path) == 0) return 0;
        /* EBUSY means that the file itself is a mount point. */
        if (!file_unsupported(errno) && errno != EXDEV && errno != EBUSY) return errno;
    } else {
        if (renameat2(AT_FDCWD, temporary, AT_FDCWD, path, RENAME_NOREPLACE) == 0) return 0;
        if (errno != EEXIST && link(temporary, path) == 0) return 0;
        if (errno == EEXIST) return EEXIST;
    }
    return write_directly(path, writing, writing->replace);
}

static enum tally_err write_whole(const char *path, const struct writing *writing,
                                  struct tally_diag *diag)
{
    char temporary[PATH_MAX];
    const char *slash = strrchr(path, '/');
    struct stat status;
    int error = EEXIST;

    /* The final ~ keeps the file out of the manifest of a model folder. */
    if (snprintf(temporary, sizeof temporary, "%.*s%s%016llx~",
                 slash == NULL ? 0 : (int)(slash - path) + 1, path, temporary_prefix,
                 (unsigned long long)file_unique_number()) >= (int)sizeof temporary)
        return fail_io(path, "the path is too long", diag);
    if (writing->replace || lstat(path, &status) != 0)
        error = write_directly(temporary, writing, false);
    if (error == 0) {
        error = publish(temporary, path, writing);
        unlink(temporary);
    }
    if (error == 0) return writing->sync ? file_sync_directory(path, diag) : TALLY_OK;
    tally_diag_set(diag, "%s: %s%s", path, strerror(error), file_remedy(error));
    return error == EEXIST && !writing->replace ? TALLY_E_CONFLICT : TALLY_E_IO;
}

enum tally_err file_create(const char *path, struct bytes data, uint32_t mode,
                           struct tally_diag *diag)
{
    return write_whole(path, &(struct writing){.data = data, .mode = mode, .sync = true}, diag);
}

enum tally_err file_write(const char *path, struct bytes data, uint32_t mode,
                          struct tally_diag *diag)
{
    return write_whole(
        path, &(struct writing){.data = data, .mode = mode, .sync = true, .replace = true},
        diag);
}

enum tally_err file_write_unsynced(const char *path, struct bytes data, uint32_t mode,
                                   struct tally_diag *diag)
{
    return write_whole(path, &(struct writing){.data = data, .mode = mode, .replace = true},
                       diag);
}
