/* Copies the files of a manifest. The target contains a marker file until the copy is complete,
 * so that the next call can recognise an interrupted copy. */
#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <tally/manifest.h>
#include <unistd.h>

#include "artifact/manifest.h"
#include "base/os/file.h"
#include "crypto/hash.h"

enum { PART_SIZE = 256 * 1024 };

static const char unfinished[] = ".tally-unfinished-copy";

struct copying {
    const char *from_name, *to_name;
    int from, to; /* open directories */
    uint8_t *part;
    uint64_t done, total;
    tally_manifest_progress *progress;
    void *context;
    struct tally_diag *diag;
};

static enum tally_err refuse(struct copying *copying, enum tally_err err, const char *directory,
                             const char *path, const char *why)
{
    tally_diag_set(copying->diag, "%.100s/%.80s: %s", directory, path, why);
    return err;
}

/* Copy a file to its end, hashing it at the same time. */
static enum tally_err copy_bytes(struct copying *copying, int from, int to, const char *path,
                                 struct tally_hash *ret_digest)
{
    struct hash_state state;

    hash_begin(&state);
    for (;;) {
        const ssize_t size = read(from, copying->part, PART_SIZE);

        if (size < 0 && errno == EINTR) continue;
        if (size < 0)
            return refuse(copying, TALLY_E_IO, copying->from_name, path, strerror(errno));
        if (size == 0) break;
        hash_update(&state, copying->part, (size_t)size);
        if (!file_write_on(to, bytes_of(copying->part, (size_t)size)))
            return refuse(copying, TALLY_E_IO, copying->to_name, path, strerror(errno));
        copying->done += (uint64_t)size;
        if (copying->progress != NULL)
            copying->progress(copying->context, copying->done, copying->total);
    }
    hash_finish(&state, ret_digest);
    return TALLY_OK;
}

/* Create the parent directories of a file. */
static bool make_directories(int to, const char *path)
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
    const int from = openat(copying->from, file->path, O_RDONLY | O_CLOEXEC);
    struct tally_hash digest = {{0}};
    enum tally_err err = TALLY_OK;
    struct stat status;

    if (from < 0 || fstat(from, &status) != 0) {
        if (from >= 0) (void)close(from);
        return refuse(copying, TALLY_E_IO, copying->from_name, file->path, strerror(errno));
    }
    const mode_t mode = (status.st_mode & S_IXUSR) != 0 ? 0755 : 0644;
    const int to =
        !make_directories(copying->to, file->path)
            ? -1
            : openat(copying->to, file->path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, mode);
    if (to < 0)
        err = refuse(copying, TALLY_E_IO, copying->to_name, file->path, strerror(errno));
    if (err == TALLY_OK) err = copy_bytes(copying, from, to, file->path, &digest);
    if (to >= 0 && close(to) != 0 && err == TALLY_OK)
        err = refuse(copying, TALLY_E_IO, copying->to_name, file->path, strerror(errno));
    (void)close(from);
    if (err == TALLY_OK && !hash_equal(&digest, &file->digest))
        err = refuse(copying, TALLY_E_MISMATCH, copying->from_name, file->path,
                     "the file changed after it was checked");
    return err;
}

static int remove_one(const char *path, const struct stat *status, int type, struct FTW *entry)
{
    const bool kept = entry->level == 0 ||
                      (entry->level == 1 && strcmp(path + entry->base, "lost+found") == 0);

    (void)status;
    return kept || remove(path) == 0 || type == FTW_DNR ? 0 : -1;
}

/* Remove the target's content but not the target, which may be the root of a volume. */
static void empty(const char *directory)
{
    (void)nftw(directory, remove_one, 16, FTW_DEPTH | FTW_PHYS);
}

/* Check that the target is usable. *ret_there is set if it already holds exactly these
 * files. */
static enum tally_err look(const struct tally_manifest *manifest, const char *to,
                           bool *ret_there, struct tally_diag *diag)
{
    struct tally_manifest found = {0};
    char mark[MANIFEST_PATH_MAX + sizeof unfinished + 1];

    *ret_there = false;
    (void)snprintf(mark, sizeof mark, "%.*s/%s", MANIFEST_PATH_MAX, to, unfinished);
    if (access(mark, F_OK) == 0) empty(to);
    const enum tally_err err = tally_manifest_read(to, NULL, NULL, &found, NULL);
    if (err == TALLY_E_NOT_FOUND) return TALLY_OK; /* it holds no files */
    *ret_there = err == TALLY_OK && hash_equal(&found.root, &manifest->root);
    tally_manifest_free(&found);
    if (*ret_there) return TALLY_OK;
    tally_diag_set(diag, "%.200s: the target folder already contains different files", to);
    return TALLY_E_CONFLICT;
}

static enum tally_err copy_all(struct copying *copying, const struct tally_manifest *manifest)
{
    const int mark =
        openat(copying->to, unfinished, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    enum tally_err err = TALLY_OK;

    if (mark < 0)
        return refuse(copying, TALLY_E_IO, copying->to_name, unfinished, strerror(errno));
    (void)close(mark);
    for (size_t i = 0; i < manifest->files_count && err == TALLY_OK; i++)
        err = copy_file(copying, &manifest->files[i]);
    /* Sync the files before removing the marker. Otherwise a power failure could leave an
     * incomplete copy that is not marked as one. */
    if (err == TALLY_OK &&
        (syncfs(copying->to) != 0 || unlinkat(copying->to, unfinished, 0) != 0))
        err = refuse(copying, TALLY_E_IO, copying->to_name, unfinished, strerror(errno));
    if (err != TALLY_OK) empty(copying->to_name);
    return err;
}

enum tally_err tally_manifest_copy(const struct tally_manifest *manifest, const char *directory,
                                   const char *to, tally_manifest_progress *progress,
                                   void *context, struct tally_diag *diag)
{
    struct copying copying = {.from_name = directory,
                              .to_name = to,
                              .total = manifest->size,
                              .progress = progress,
                              .context = context,
                              .diag = diag};
    bool there = false;

    if (mkdir(to, 0755) != 0 && errno != EEXIST) {
        tally_diag_set(diag, "%.150s: %s", to, strerror(errno));
        return TALLY_E_IO;
    }
    enum tally_err err = look(manifest, to, &there, diag);
    if (err != TALLY_OK || there) return err;
    copying.part = malloc(PART_SIZE);
    copying.from = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    copying.to = open(to, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (copying.part == NULL) err = TALLY_E_NO_MEMORY;
    if (err == TALLY_OK && (copying.from < 0 || copying.to < 0))
        err = refuse(&copying, TALLY_E_IO, copying.from < 0 ? directory : to, "",
                     strerror(errno));
    if (err == TALLY_OK) err = copy_all(&copying, manifest);
    if (copying.from >= 0) (void)close(copying.from);
    if (copying.to >= 0) (void)close(copying.to);
    free(copying.part);
    return err;
}
