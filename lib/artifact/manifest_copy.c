/* Copies the files of a manifest into a directory, and verifies each while it is written.
 * A staged file (stage.h) was hashed when it was written, and only gets its name.
 *
 * A process locks the directory, and keeps a marker file with a unique name in it until its
 * copy is complete. The next process that finds a marker takes the directory over by removing
 * it. The lock only makes processes wait for each other, because a shared file system may
 * ignore it. Safety rests on the marker: a copy is complete only if its owner removed the
 * marker itself. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <fts.h>
#include <libgen.h>
#include <limits.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <tally/manifest.h>
#include <unistd.h>

#include "artifact/leftovers.h"
#include "artifact/location.h"
#include "artifact/manifest.h"
#include "artifact/stage.h"
#include "base/fail.h"
#include "base/os/file.h"
#include "base/os/own_file.h"
#include "base/text/text.h"
#include "crypto/hash.h"

/* ---- ownership of the target ----------------------------------------------------------- */

/* The functions of a target set errno when they return false. */
struct copy_target {
    const char *path; /* borrowed */
    int fd;           /* of the directory */
    int marker_fd;
    char marker[48]; /* "" without a marker */
};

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
        if (text_begins(entry->d_name, MANIFEST_MARKER) &&
            strcmp(entry->d_name, target->marker) != 0 && visit(target->fd, entry->d_name))
            *ret_any = true;
    }
    (void)closedir(directory);
    return true;
}

/* Creates and opens the directory, and waits for other copies into it. *ret_unfinished is set
 * if it contains a marker. Close both descriptors even after a failure. */
static bool open_target(struct copy_target *target, bool *ret_unfinished)
{
    if (mkdir(target->path, 0755) != 0 && errno != EEXIST) return false;
    target->fd = own_file_open(target->path, O_RDONLY | O_DIRECTORY, 0);
    if (target->fd < 0) return false;
    lock(target->fd);
    return each_marker(target, wait_for, ret_unfinished);
}

/* Creates this process's marker and removes all others. *ret_taken_over is set if it removed
 * one, which means that the files in the directory belong to an unfinished copy. */
static bool claim_target(struct copy_target *target, bool *ret_taken_over)
{
    char path[PATH_MAX + sizeof target->marker + 1];

    (void)snprintf(target->marker, sizeof target->marker, "%s-%016llx", MANIFEST_MARKER,
                   (unsigned long long)file_unique_number());
    (void)snprintf(path, sizeof path, "%s/%s", target->path, target->marker);
    /* A bucket shows a new file to other machines only after it is closed. */
    const int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0666);
    if (fd < 0 || close(fd) != 0) return false;
    target->marker_fd = own_file_open(path, O_RDWR, 0);
    if (target->marker_fd >= 0) lock(target->marker_fd);
    return each_marker(target, take_over, ret_taken_over);
}

/* Returns false if another process has taken the directory over. */
static bool owns_target(const struct copy_target *target)
{
    return faccessat(target->fd, target->marker, F_OK, 0) == 0;
}

/* Removes the marker. It fails with ENOENT if another process has taken the directory over. */
static bool release_target(struct copy_target *target)
{
    /* NFS and FUSE would keep a removed file that is open under another name. */
    own_file_close(target->marker_fd);
    target->marker_fd = -1;
    return unlinkat(target->fd, target->marker, 0) == 0;
}

static bool is_kept(const char *name)
{
    return file_belongs_to_volume(name) || text_begins(name, MANIFEST_MARKER) ||
           leftover_always(name);
}

/* Removes the files of a copy, but not markers, lost+found, receipts or git's files. */
static bool empty_target(const struct copy_target *target)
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
                 (!owns_target(target) || remove(entry->fts_path) != 0))
            error = errno;
    }
    (void)fts_close(tree);
    errno = error;
    return error == 0;
}

/* ---- copying --------------------------------------------------------------------------- */

enum { PART_SIZE = 256 * 1024 };

struct copying {
    const struct tally_manifest *manifest;
    const char *from_name;
    int from; /* its open root */
    struct copy_target target;
    struct tally_stage *stage; /* may be NULL */
    uint8_t *part;
    uint64_t done;
    tally_manifest_progress *progress;
    void *context;
    struct tally_diag *diag;
};

static enum tally_err refuse_path(struct copying *copying, enum tally_err err,
                                  const char *directory, const char *path, const char *why)
{
    return fail(copying->diag, err, "%.100s/%.80s: %s", directory, path, why);
}

static enum tally_err refuse_target(struct copying *copying, const char *path)
{
    return refuse_path(copying, TALLY_E_IO, copying->target.path, path, strerror(errno));
}

static void add_done(struct copying *copying, uint64_t size)
{
    copying->done += size;
    if (copying->progress != NULL)
        copying->progress(copying->context, copying->done, copying->manifest->size);
}

/* Copy a file to its end, hashing it at the same time. */
static enum tally_err copy_bytes(struct copying *copying, int from, int to, const char *path,
                                 struct tally_hash *ret_digest)
{
    struct hash_state state;

    hash_begin(&state);
    for (;;) {
        const ssize_t size = file_read_on(from, copying->part, PART_SIZE);

        if (size < 0)
            return refuse_path(copying, TALLY_E_IO, copying->from_name, path, strerror(errno));
        if (size == 0) break;
        hash_update(&state, copying->part, (size_t)size);
        if (!file_write_on(to, bytes_of(copying->part, (size_t)size)))
            return refuse_target(copying, path);
        add_done(copying, (uint64_t)size);
    }
    hash_finish(&state, ret_digest);
    return TALLY_OK;
}

bool manifest_make_parents(int to, const char *path)
{
    char part[MANIFEST_PATH_MAX + 1];

    for (const char *slash = strchr(path, '/'); slash != NULL; slash = strchr(slash + 1, '/')) {
        (void)snprintf(part, sizeof part, "%.*s", (int)(slash - path), path);
        if (mkdirat(to, part, 0755) != 0 && errno != EEXIST) return false;
    }
    return true;
}

static enum tally_err copy_file(struct copying *copying, const struct tally_manifest_file *file)
{
    if (!manifest_make_parents(copying->target.fd, file->path))
        return refuse_target(copying, file->path);
    if (stage_link(copying->stage, file, copying->target.fd)) {
        add_done(copying, file->size);
        return TALLY_OK;
    }
    const int from = location_open(copying->from, copying->from_name, file->path);
    struct tally_hash digest = {{0}};
    enum tally_err err = TALLY_OK;
    struct stat status;

    if (from < 0 || fstat(from, &status) != 0) {
        if (from >= 0) (void)close(from);
        return refuse_path(copying, TALLY_E_IO, copying->from_name, file->path,
                           strerror(errno));
    }
    const int to = openat(copying->target.fd, file->path,
                          O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, stage_mode(status.st_mode));
    if (to < 0) err = refuse_target(copying, file->path);
    if (err == TALLY_OK) err = copy_bytes(copying, from, to, file->path, &digest);
    if (to >= 0 && close(to) != 0 && err == TALLY_OK) err = refuse_target(copying, file->path);
    (void)close(from);
    if (err == TALLY_OK && !hash_equal(&digest, &file->digest))
        err = refuse_path(copying, TALLY_E_MISMATCH, copying->from_name, file->path,
                          "the file changed after it was checked");
    return err;
}

static enum tally_err refuse_taken_over(struct copying *copying)
{
    return fail(copying->diag, TALLY_E_BUSY,
                "%.100s: another process has taken over the copy, because this file system "
                "does not share locks; try again when that process has finished",
                copying->target.path);
}

/* Creates the source's empty folders, which a manifest does not list but a server may need. */
static enum tally_err copy_empty_folders(struct copying *copying)
{
    if (location_is_virtual(copying->from_name)) return TALLY_OK;
    char root[PATH_MAX + 3], path[MANIFEST_PATH_MAX + 2];
    char *const roots[] = {root, NULL};
    const size_t skipped = (size_t)snprintf(root, sizeof root, "%s/.", copying->from_name) + 1;
    FTS *tree = fts_open(roots, FTS_PHYSICAL | FTS_NOCHDIR, NULL);
    enum tally_err err = tree == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;
    struct stat target = {0};
    bool entered = false; /* the previous entry began a folder */
    FTSENT *entry;

    (void)fstat(copying->target.fd, &target);
    while (err == TALLY_OK && (entry = fts_read(tree)) != NULL) {
        const bool empty = entered && entry->fts_info == FTS_DP;

        entered = entry->fts_info == FTS_D;
        if (entry->fts_level == 0) continue;
        const char *name = entry->fts_path + skipped;
        if (entered && (leftover(name, true, 0) || text_begins(name, "..") ||
                        (entry->fts_statp->st_ino == target.st_ino &&
                         entry->fts_statp->st_dev == target.st_dev))) {
            (void)fts_set(tree, entry, FTS_SKIP);
            entered = false;
        }
        if (!empty) continue;
        (void)snprintf(path, sizeof path, "%s/", name);
        if (!manifest_make_parents(copying->target.fd, path))
            err = refuse_target(copying, path);
    }
    if (tree != NULL) (void)fts_close(tree);
    return err;
}

enum tally_err manifest_copy_empty_folders(const char *directory, const char *to,
                                           struct tally_diag *diag)
{
    const int fd = open(to, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    struct copying copying = {
        .from_name = directory, .target = {.path = to, .fd = fd}, .diag = diag};

    if (fd < 0) return refuse_target(&copying, "");
    const enum tally_err err = copy_empty_folders(&copying);

    (void)close(fd);
    return err;
}

/* The content behind a symbolic or hard link can be changed from outside the target, and a
 * loader may use weights in an entry that the comparison ignores. */
static enum tally_err refuse_unchecked(struct copying *copying)
{
    char *const roots[] = {(char *)(uintptr_t)copying->target.path, NULL};
    FTS *tree = fts_open(roots, FTS_PHYSICAL | FTS_COMFOLLOW | FTS_NOCHDIR, NULL);
    enum tally_err err = tree == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;
    char file[DISK_PATH_MAX];
    FTSENT *entry;

    while (err == TALLY_OK && (entry = fts_read(tree)) != NULL) {
        if (entry->fts_level == 1 &&
            (manifest_copy_ignores(copying->manifest, entry->fts_name) ||
             leftover_always(entry->fts_name))) {
            (void)fts_set(tree, entry, FTS_SKIP);
            if (leftover_is_used(copying->target.path, entry->fts_name, file))
                err = fail(copying->diag, TALLY_E_CONFLICT,
                           "%.140s is not part of the artifact, but a loader may use it; "
                           "remove it, or choose another target",
                           file);
        } else if (entry->fts_info == FTS_SL || entry->fts_info == FTS_SLNONE ||
                   (entry->fts_info == FTS_F && entry->fts_statp->st_nlink > 1)) {
            err = fail(copying->diag, TALLY_E_CONFLICT,
                       "%.130s is a %s link, so the target is not a separate copy; empty "
                       "the target, or choose another folder",
                       entry->fts_path, entry->fts_info == FTS_F ? "hard" : "symbolic");
        }
    }
    if (tree != NULL) (void)fts_close(tree);
    return err;
}

/* Returns TALLY_OK if the target holds exactly these files, TALLY_E_NOT_FOUND if it holds no
 * files, and otherwise the reason why it cannot be used. */
static enum tally_err compare_target(struct copying *copying)
{
    const struct manifest_options options = {
        .how.directory = copying->target.path, .whole = true, .copy = copying->manifest};
    struct tally_manifest found = {0};
    struct tally_diag why = {""};
    enum tally_err err = refuse_unchecked(copying);

    if (err != TALLY_OK) return err;
    err = manifest_read(&options, &found, &why);
    const bool same = err == TALLY_OK && hash_equal(&found.root, &copying->manifest->root);

    tally_manifest_free(&found);
    if (same || err == TALLY_E_NOT_FOUND) return err;
    return fail(copying->diag, TALLY_E_CONFLICT,
                "%.200s: the target folder already contains different files%s%s",
                copying->target.path, err == TALLY_OK ? "" : ": ", why.text);
}

static enum tally_err claim_and_copy(struct copying *copying)
{
    struct copy_target *target = &copying->target;
    bool taken_over = false;

    if (!claim_target(target, &taken_over)) return refuse_target(copying, "");
    /* Without locks, another process may have completed a copy since the first look. */
    enum tally_err err = compare_target(copying);
    if (err == TALLY_E_CONFLICT && taken_over) {
        if (!empty_target(target))
            return owns_target(target) ? refuse_target(copying, "")
                                       : refuse_taken_over(copying);
        err = compare_target(copying);
    }
    const bool writes = err == TALLY_E_NOT_FOUND;
    if (writes) err = TALLY_OK;
    for (size_t i = 0; writes && err == TALLY_OK && i < copying->manifest->files_count; i++)
        err = owns_target(target) ? copy_file(copying, &copying->manifest->files[i])
                                  : refuse_taken_over(copying);
    if (err == TALLY_OK) err = copy_empty_folders(copying);
    /* Sync the files before removing the marker. Otherwise a power failure could leave an
     * incomplete copy that is not marked as one. */
    if (err == TALLY_OK && syncfs(copying->target.fd) != 0 && !file_unsupported(errno))
        err = refuse_target(copying, "");
    /* Files that cannot be removed stay marked as unfinished. */
    if (err != TALLY_OK && writes && !empty_target(target) && owns_target(target)) return err;
    if (release_target(target)) return err;
    return errno == ENOENT ? refuse_taken_over(copying) : refuse_target(copying, "");
}

/* Is `location`, which need not exist yet, the file `top` or below it? */
static bool is_within(const char *location, const struct stat *top)
{
    char path[PATH_MAX];
    struct stat status;

    if (!file_resolve(location, false, path)) return false; /* it cannot be opened either */
    for (char *at = path;; at = dirname(at)) {
        if (stat(at, &status) == 0 && status.st_dev == top->st_dev &&
            status.st_ino == top->st_ino)
            return true;
        if (strcmp(at, "/") == 0) return false;
    }
}

enum tally_err tally_manifest_check_apart(const struct tally_manifest *manifest,
                                          const char *directory, const char *to,
                                          struct tally_diag *diag)
{
    char path[PATH_MAX], twin[PATH_MAX + MANIFEST_PATH_MAX + 2];
    struct stat top, file;

    if (stat(directory, &top) == 0 && is_within(to, &top))
        return fail(diag, TALLY_E_INVALID,
                    "%.70s: the target is the folder %.70s or inside it, so it would not "
                    "be a separate copy; choose another folder",
                    to, directory);
    if (stat(to, &top) != 0) return TALLY_OK;
    for (size_t i = 0; i < manifest->files_count; i++) {
        if (!location_path(directory, manifest->files[i].path, path, sizeof path)) continue;
        /* A bind mount puts a file into the target without a link. */
        (void)snprintf(twin, sizeof twin, "%s/%s", to, manifest->files[i].path);
        if (!is_within(path, &top) && (stat(path, &file) != 0 || !is_within(twin, &file)))
            continue;
        return fail(diag, TALLY_E_CONFLICT,
                    "%.70s: the target contains %.90s or shares its content, so it "
                    "would not be a separate copy; choose another folder",
                    to, path);
    }
    return TALLY_OK;
}

static enum tally_err copy_all(struct copying *copying)
{
    bool unfinished = false;

    if (!open_target(&copying->target, &unfinished))
        return fail(copying->diag, TALLY_E_IO, "cannot copy to '%.150s': %s%s",
                    copying->target.path, strerror(errno), file_remedy(errno));
    const enum tally_err err = unfinished ? TALLY_E_NOT_FOUND : compare_target(copying);
    if (err == TALLY_E_NOT_FOUND) return claim_and_copy(copying);
    return err == TALLY_OK ? copy_empty_folders(copying) : err;
}

enum tally_err tally_manifest_copy(const struct tally_manifest *manifest, const char *directory,
                                   const char *to, tally_manifest_progress *progress,
                                   void *context, struct tally_diag *diag)
{
    return tally_stage_copy(NULL, manifest, directory, to, progress, context, diag);
}

enum tally_err tally_stage_copy(struct tally_stage *stage,
                                const struct tally_manifest *manifest, const char *directory,
                                const char *to, tally_manifest_progress *progress,
                                void *context, struct tally_diag *diag)
{
    struct copying copying = {.from_name = directory,
                              .stage = stage,
                              .target = {.path = to, .fd = -1, .marker_fd = -1},
                              .manifest = manifest,
                              .progress = progress,
                              .context = context,
                              .diag = diag};
    enum tally_err err = tally_manifest_check_apart(manifest, directory, to, diag);

    if (err != TALLY_OK) return err;
    for (size_t i = 0; i < manifest->files_count; i++) {
        if (text_begins(manifest->files[i].path, MANIFEST_MARKER))
            return refuse_path(&copying, TALLY_E_CONFLICT, directory, manifest->files[i].path,
                               "this file marks the source as an unfinished copy");
    }
    copying.from = location_open_root(directory);
    if (copying.from < 0)
        return refuse_path(&copying, TALLY_E_IO, directory, "", strerror(errno));
    copying.part = malloc(PART_SIZE);
    err = copying.part == NULL ? TALLY_E_NO_MEMORY : copy_all(&copying);
    own_file_close(copying.target.marker_fd);
    own_file_close(copying.target.fd);
    (void)close(copying.from);
    free(copying.part);
    return err;
}
