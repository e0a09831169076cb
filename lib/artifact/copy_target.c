#include "artifact/copy_target.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <fts.h>
#include <limits.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "artifact/leftovers.h"
#include "base/os/file.h"
#include "base/os/own_file.h"

static const char prefix[] = ".tally-unfinished-copy";

bool copy_target_is_marker(const char *name)
{
    return strncmp(name, prefix, sizeof prefix - 1) == 0;
}

bool copy_target_ignores(const struct tally_manifest *original, const char *name)
{
    const size_t size = strlen(name);

    if (!file_belongs_to_volume(name)) return copy_target_is_marker(name);
    for (size_t i = 0; i < original->files_count; i++) {
        const char *path = original->files[i].path;

        if (strncmp(path, name, size) == 0 && (path[size] == '/' || path[size] == '\0'))
            return false;
    }
    return true;
}

/* A failure is harmless, because safety does not depend on locks. */
static void lock(int fd)
{
    while (flock(fd, LOCK_EX) != 0 && errno == EINTR) continue;
}

/* NFS shares the lock of a file between machines, but not the lock of a directory. */
static bool wait_for(int directory, const char *marker)
{
    const int fd = openat(directory, marker, O_RDWR | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);

    if (fd < 0) return errno != ENOENT;
    lock(fd);
    (void)flock(fd, LOCK_UN); /* a forked child may share the descriptor */
    (void)close(fd);
    return faccessat(directory, marker, F_OK, 0) == 0;
}

static bool take_over(int directory, const char *marker)
{
    return unlinkat(directory, marker, 0) == 0;
}

/* Calls `visit` for each marker of another process. *ret_any is set if a call returns true. */
static bool each_marker(const struct copy_target *target, bool (*visit)(int, const char *),
                        bool *ret_any)
{
    DIR *directory = opendir(target->path);
    const struct dirent *entry;

    *ret_any = false;
    if (directory == NULL) return false;
    while ((entry = readdir(directory)) != NULL) {
        if (copy_target_is_marker(entry->d_name) &&
            strcmp(entry->d_name, target->marker) != 0 && visit(target->fd, entry->d_name))
            *ret_any = true;
    }
    (void)closedir(directory);
    return true;
}

bool copy_target_open(const char *path, struct copy_target *ret_target, bool *ret_unfinished)
{
    *ret_target = (struct copy_target){.path = path, .fd = -1, .marker_fd = -1};
    if (mkdir(path, 0755) != 0 && errno != EEXIST) return false;
    ret_target->fd = own_file_open(path, O_RDONLY | O_DIRECTORY, 0);
    if (ret_target->fd < 0) return false;
    lock(ret_target->fd);
    return each_marker(ret_target, wait_for, ret_unfinished);
}

void copy_target_close(struct copy_target *target)
{
    own_file_close(target->marker_fd);
    own_file_close(target->fd);
}

bool copy_target_claim(struct copy_target *target, bool *ret_taken_over)
{
    char path[PATH_MAX + sizeof target->marker + 1];

    (void)snprintf(target->marker, sizeof target->marker, "%s-%016llx", prefix,
                   (unsigned long long)file_unique_number());
    (void)snprintf(path, sizeof path, "%s/%s", target->path, target->marker);
    /* A bucket shows a new file to other machines only after it is closed. */
    const int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0666);
    if (fd < 0 || close(fd) != 0) return false;
    target->marker_fd = own_file_open(path, O_RDWR, 0);
    if (target->marker_fd >= 0) lock(target->marker_fd);
    return each_marker(target, take_over, ret_taken_over);
}

bool copy_target_owned(const struct copy_target *target)
{
    return faccessat(target->fd, target->marker, F_OK, 0) == 0;
}

bool copy_target_release(struct copy_target *target)
{
    /* NFS and FUSE would keep a removed file that is open under another name. */
    own_file_close(target->marker_fd);
    target->marker_fd = -1;
    return unlinkat(target->fd, target->marker, 0) == 0;
}

static bool is_kept(const char *name)
{
    return file_belongs_to_volume(name) || copy_target_is_marker(name) || leftover_always(name);
}

bool copy_target_empty(const struct copy_target *target)
{
    char *const roots[] = {(char *)(uintptr_t)target->path, NULL};
    FTS *tree = fts_open(roots, FTS_PHYSICAL | FTS_COMFOLLOW | FTS_NOCHDIR, NULL);
    FTSENT *entry;
    int error = 0;

    if (tree == NULL) return false;
    while (error == 0 && (entry = fts_read(tree)) != NULL) {
        if (entry->fts_level == 1 && is_kept(entry->fts_name))
            (void)fts_set(tree, entry, FTS_SKIP);
        else if (entry->fts_level > 0 && entry->fts_info != FTS_D &&
                 (!copy_target_owned(target) || remove(entry->fts_path) != 0))
            error = errno;
    }
    (void)fts_close(tree);
    errno = error;
    return error == 0;
}
