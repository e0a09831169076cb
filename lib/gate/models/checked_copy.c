#include "gate/models/checked_copy.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <libgen.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "artifact/location.h"
#include "artifact/manifest.h"
#include "base/assert.h"
#include "base/fail.h"
#include "base/os/file.h"
#include "base/os/scratch.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "crypto/hash.h"
#include "program/allocated.h"

#define OWN         ".tally"
#define LOCK        OWN "/checked-copy"
#define BLOBS       OWN "/blobs"
#define UNVERIFIED  OWN "/unverified"
#define NOTES       OWN "/served"
#define WORK        OWN "/work"
#define PARTIAL     WORK "/partial"
#define BLOB_PREFIX "sha256-"

enum { PART_SIZE = 256 * 1024 };

/* ---- paths within the copy ---- */

struct path {
    char text[PATH_MAX];
};

/* A path that is too long becomes empty, which no system call accepts. */
static struct path join(const char *folder, const char *name)
{
    struct path to;

    if (snprintf(to.text, PATH_MAX, "%s/%s", folder, name) >= PATH_MAX) to.text[0] = '\0';
    return to;
}

static struct path beside_work(uint64_t number, const char *suffix)
{
    struct path to;

    (void)snprintf(to.text, PATH_MAX, WORK "/%" PRIu64 "%s", number, suffix);
    return to;
}

static struct path work_path(uint64_t number)
{
    return beside_work(number, "");
}

static enum tally_err refuse(const struct checked_copy *copy, const char *verb,
                             const char *path, struct tally_diag *diag)
{
    return fail(diag, TALLY_E_IO, "cannot %s %.80s/%.80s: %s%s", verb, copy->path, path,
                strerror(errno), file_remedy(errno));
}

/* Returns false if something is left. */
static bool remove_tree(const struct checked_copy *copy, const char *path)
{
    struct stat status;

    scratch_remove(join(copy->path, path).text);
    return fstatat(copy->fd, path, &status, AT_SYMLINK_NOFOLLOW) != 0 && errno == ENOENT;
}

static bool is_folder(const struct checked_copy *copy, const char *path)
{
    struct stat status;

    return fstatat(copy->fd, path, &status, AT_SYMLINK_NOFOLLOW) == 0 &&
           S_ISDIR(status.st_mode);
}

/* Returns NULL for a symbolic link. */
static DIR *open_folder(const struct checked_copy *copy, const char *path)
{
    return is_folder(copy, path) ? opendir(join(copy->path, path).text) : NULL;
}

/* Returns the next name. At the end it closes the folder, which may be NULL. */
static const char *next_name(DIR *folder)
{
    if (folder == NULL) return NULL;
    for (const struct dirent *entry; (entry = readdir(folder)) != NULL;)
        if (strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0)
            return entry->d_name;
    (void)closedir(folder);
    return NULL;
}

/* ---- opening ---- */

static enum tally_err take_lock(struct checked_copy *copy, struct tally_diag *diag)
{
    /* A process that was killed may have made only the folder. */
    (void)unlinkat(copy->fd, OWN, AT_REMOVEDIR);
    const bool is_copy = is_folder(copy, OWN) && faccessat(copy->fd, LOCK, F_OK, 0) == 0;
    char why[DISK_OBSTACLE_SIZE];

    if (!is_copy && disk_obstacle(copy->path, file_belongs_to_volume, why) != NULL)
        return fail(
            diag, TALLY_E_CONFLICT,
            "%.90s has other files, which the gate would remove (%s); give --copy a new or "
            "empty folder",
            copy->path, why);
    /* Recovered files must be neither served nor removed. */
    if (faccessat(copy->fd, "lost+found", X_OK, 0) == 0 &&
        !disk_is_empty(join(copy->path, "lost+found").text))
        return fail(diag, TALLY_E_CONFLICT, "%.130s/lost+found has files; move them elsewhere",
                    copy->path);
    if (!manifest_make_parents(copy->fd, LOCK)) return refuse(copy, "create", OWN, diag);
    copy->lock_fd = openat(copy->fd, LOCK, O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
    if (copy->lock_fd < 0) return refuse(copy, "open", LOCK, diag);
    if (flock(copy->lock_fd, LOCK_EX | LOCK_NB) == 0) return TALLY_OK;
    if (errno != EWOULDBLOCK) return refuse(copy, "lock", LOCK, diag);
    return fail(diag, TALLY_E_BUSY, "another gate uses %.130s; give each its own --copy",
                copy->path);
}

/* A blob that cannot be kept is copied again. */
static void set_blobs_aside(const struct checked_copy *copy)
{
    if (!is_folder(copy, UNVERIFIED)) (void)remove_tree(copy, UNVERIFIED);
    (void)mkdirat(copy->fd, UNVERIFIED, 0700);
    DIR *blobs = open_folder(copy, copy->blobs);

    for (const char *name; (name = next_name(blobs)) != NULL;)
        (void)renameat(dirfd(blobs), name, copy->fd, join(UNVERIFIED, name).text);
}

static enum tally_err clear_folder(const struct checked_copy *copy, const char *path,
                                   struct tally_diag *diag)
{
    DIR *folder = open_folder(copy, path);
    enum tally_err err = folder == NULL ? refuse(copy, "list", path, diag) : TALLY_OK;

    for (const char *name; (name = next_name(folder)) != NULL;) {
        const struct path entry = join(path, name);

        if (text_among(entry.text, (const char *const[]){"./" OWN, LOCK, UNVERIFIED}, 3))
            continue;
        if (strcmp(entry.text, NOTES) == 0 && is_folder(copy, NOTES)) continue;
        if (file_belongs_to_volume(name)) continue;
        if (!remove_tree(copy, entry.text)) err = refuse(copy, "remove", entry.text, diag);
    }
    return err;
}

/* Ollama 0.40 fails each request unless it can create `manifests-v2`, or that exists. The
 * folder stays empty, because every release finds the names in `manifests`. */
static bool make_ollama_folders(const struct checked_copy *copy)
{
    return mkdirat(copy->fd, "manifests", 0755) == 0 &&
           mkdirat(copy->fd, "manifests-v2", 0755) == 0;
}

enum tally_err checked_copy_open(const char *path, bool is_ollama,
                                 struct checked_copy *ret_copy, struct tally_diag *diag)
{
    const struct checked_copy *copy = ret_copy;

    *ret_copy = (struct checked_copy){.path = path,
                                      .is_ollama = is_ollama,
                                      .fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC),
                                      .blobs = is_ollama ? "blobs" : BLOBS};
    enum tally_err err =
        copy->fd < 0 ? refuse(copy, "open", "", diag) : take_lock(ret_copy, diag);

    if (err != TALLY_OK) return err;
    set_blobs_aside(copy);
    err = clear_folder(copy, ".", diag);
    if (err == TALLY_OK) err = clear_folder(copy, OWN, diag);
    if (err != TALLY_OK) return err;
    if (mkdirat(copy->fd, WORK, 0700) != 0 || mkdirat(copy->fd, copy->blobs, 0755) != 0 ||
        (mkdirat(copy->fd, NOTES, 0700) != 0 && errno != EEXIST) ||
        (is_ollama && !make_ollama_folders(copy)))
        return refuse(copy, "create a folder in", "", diag);
    return TALLY_OK;
}

/* ---- blobs ---- */

/* One file on its way from the source. */
struct blob {
    const struct checked_copy *copy;
    const struct tally_manifest_file *file;
    struct path source, path;
    mode_t mode;
};

/* Reads a file, and writes it to `to` unless that is -1. Errors: TALLY_E_IO (see errno),
 * TALLY_E_MISMATCH. */
static enum tally_err verify_bytes(const struct tally_manifest_file *file, int from, int to)
{
    uint8_t *part = alloc_or_stop(PART_SIZE);
    struct hash_state state;
    struct tally_hash digest;
    uint64_t total = 0;
    ssize_t size = 0;

    hash_begin(&state);
    while (total <= file->size && (size = file_read_on(from, part, PART_SIZE)) > 0) {
        if (to >= 0 && !file_write_on(to, bytes_of(part, (size_t)size))) break;
        hash_update(&state, part, (size_t)size);
        total += (uint64_t)size;
    }
    free(part);
    hash_finish(&state, &digest);
    if (size != 0 && total <= file->size) return TALLY_E_IO;
    return total == file->size && hash_equal(&digest, &file->digest) ? TALLY_OK
                                                                     : TALLY_E_MISMATCH;
}

/* Takes over the blob of an earlier process, if it is intact and nobody else can change it. */
static bool reuse_blob(const struct blob *blob)
{
    const int folder = blob->copy->fd;
    const struct path old = join(UNVERIFIED, text_last_segment(blob->path.text));
    const int fd = openat(folder, old.text, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    struct stat status;

    if (fd < 0) return false;
    const bool reused = fstat(fd, &status) == 0 && S_ISREG(status.st_mode) &&
                        status.st_nlink == 1 && status.st_uid == geteuid() &&
                        (status.st_mode & 0222) == 0 &&
                        verify_bytes(blob->file, fd, -1) == TALLY_OK &&
                        renameat(folder, old.text, folder, blob->path.text) == 0;

    (void)close(fd);
    if (!reused) (void)remove_tree(blob->copy, old.text);
    return reused;
}

/* A copy that cannot fit would fill the disk again at each attempt. */
static bool has_space(const struct blob *blob)
{
    struct statvfs disk;
    const bool fits = fstatvfs(blob->copy->fd, &disk) != 0 || disk.f_blocks == 0 ||
                      blob->file->size <= (uint64_t)disk.f_bavail * disk.f_frsize;

    if (!fits) errno = ENOSPC;
    return fits;
}

static enum tally_err copy_blob(const struct blob *blob, struct tally_diag *diag)
{
    ASSERT((blob->mode & 0222) == 0); /* a blob is hashed only once, so it must stay as it is */
    const int folder = blob->copy->fd;
    const int from = has_space(blob)
                         ? open(blob->source.text, O_RDONLY | O_NONBLOCK | O_NOCTTY | O_CLOEXEC)
                         : -1;
    const int to =
        from < 0 ? -1
                 : openat(folder, PARTIAL, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, blob->mode);
    enum tally_err err = to < 0 ? TALLY_E_IO : verify_bytes(blob->file, from, to);

    if (to >= 0 && close(to) != 0) err = TALLY_E_IO;
    if (err == TALLY_OK && renameat(folder, PARTIAL, folder, blob->path.text) != 0)
        err = TALLY_E_IO;
    if (err == TALLY_E_IO)
        tally_diag_set(diag, "cannot copy %.80s to %.80s: %s", blob->file->path,
                       blob->copy->path, strerror(errno));
    else if (err != TALLY_OK)
        tally_diag_set(diag,
                       "%.170s is damaged, or changed after it was checked; write it again",
                       blob->source.text);
    if (from >= 0) (void)close(from);
    (void)unlinkat(folder, PARTIAL, 0);
    return err;
}

/* Links share their mode, so an executable file has a blob of its own. */
static void name_blob(struct blob *blob, bool is_executable)
{
    blob->mode = is_executable ? 0555 : 0444;
    (void)snprintf(blob->path.text, PATH_MAX, "%s/" BLOB_PREFIX "%s%s", blob->copy->blobs,
                   OUT_HEX(blob->file->digest.bytes), is_executable ? "-x" : "");
}

static enum tally_err provide_blob(struct blob *blob, const char *location,
                                   struct tally_diag *diag)
{
    const struct checked_copy *copy = blob->copy;
    struct stat status;

    (void)location_path(location, blob->file->path, blob->source.text, PATH_MAX);
    name_blob(blob, !copy->is_ollama && stat(blob->source.text, &status) == 0 &&
                        (status.st_mode & S_IXUSR) != 0);
    if (faccessat(copy->fd, blob->path.text, F_OK, 0) == 0 || reuse_blob(blob)) return TALLY_OK;
    return copy_blob(blob, diag);
}

bool checked_copy_recover(const struct checked_copy *copy, struct tally_manifest_file *file,
                          bool is_executable, char ret_path[PATH_MAX])
{
    struct blob blob = {copy, .file = file};
    struct stat status;

    name_blob(&blob, is_executable);
    const char *name = text_last_segment(blob.path.text);
    const bool is_hashed = fstatat(copy->fd, blob.path.text, &status, 0) == 0;

    if (!is_hashed && fstatat(copy->fd, join(UNVERIFIED, name).text, &status, 0) != 0)
        return false;
    file->size = (uint64_t)status.st_size;
    (void)snprintf(ret_path, PATH_MAX, "%s", join(copy->path, blob.path.text).text);
    return is_hashed || reuse_blob(&blob);
}

static void collect_in(const struct checked_copy *copy, const char *path,
                       const struct tally_hash *kept, size_t count)
{
    const size_t digits = (size_t)2 * TALLY_HASH_BYTES;
    DIR *folder = open_folder(copy, path);
    struct tally_hash digest;

    for (const char *name; (name = next_name(folder)) != NULL;) {
        const char *hex = text_begins(name, BLOB_PREFIX) ? name + strlen(BLOB_PREFIX) : "";

        if (count == 0 ||
            !bytes_unhex(hex, strnlen(hex, digits), digest.bytes, TALLY_HASH_BYTES) ||
            bsearch(&digest, kept, count, sizeof *kept, hash_compare) == NULL)
            (void)remove_tree(copy, join(path, name).text);
    }
}

void checked_copy_collect(const struct checked_copy *copy, struct tally_hash *kept,
                          size_t count)
{
    if (count > 0) qsort(kept, count, sizeof *kept, hash_compare);
    collect_in(copy, copy->blobs, kept, count);
    collect_in(copy, UNVERIFIED, kept, count);
}

/* ---- models ---- */

enum tally_err checked_copy_assemble(const struct checked_copy *copy, uint64_t number,
                                     const char *location, const struct source_files *files,
                                     struct tally_diag *diag)
{
    const struct path work = work_path(number), absolute = join(copy->path, work.text);
    const bool is_file = location_is_virtual(location) && files->manifest.files_count == 1;
    enum tally_err err = TALLY_OK;

    for (size_t i = 0; err == TALLY_OK && i < files->manifest.files_count; i++) {
        struct blob blob = {copy, .file = &files->manifest.files[i]};
        const struct path link = is_file ? work : join(work.text, blob.file->path);

        err = provide_blob(&blob, location, diag);
        if (err != TALLY_OK || copy->is_ollama) continue;
        if (!manifest_make_parents(copy->fd, link.text) ||
            linkat(copy->fd, blob.path.text, copy->fd, link.text, 0) != 0)
            err = refuse(copy, "create the hard link", link.text, diag);
    }
    if (err == TALLY_OK && copy->is_ollama)
        err = file_write_unsynced(absolute.text, files->ollama_manifest, 0444, diag);
    else if (err == TALLY_OK && !is_file)
        err = manifest_copy_empty_folders(location, absolute.text, diag);
    return err;
}

const char *checked_copy_assembled(const struct checked_copy *copy, uint64_t number,
                                   struct region *region)
{
    return region_strdup(region, join(copy->path, work_path(number).text).text);
}

void checked_copy_discard(const struct checked_copy *copy, uint64_t number)
{
    (void)remove_tree(copy, work_path(number).text);
    (void)unlinkat(copy->fd, beside_work(number, "-note").text, 0);
}

const char *checked_copy_make_folder(const struct checked_copy *copy, uint64_t number,
                                     const char *name, struct region *region)
{
    const struct path parent = beside_work(number, "-files"), folder = join(parent.text, name);

    (void)mkdirat(copy->fd, parent.text, 0700);
    (void)mkdirat(copy->fd, folder.text, 0700);
    return region_strdup(region, join(copy->path, folder.text).text);
}

void checked_copy_remove_folders(const struct checked_copy *copy, uint64_t number)
{
    (void)remove_tree(copy, beside_work(number, "-files").text);
}

/* Exchanges a manifest and an empty folder. Not every file system can. */
static bool exchange(const struct checked_copy *copy, const char *work, const char *path)
{
    return renameat2(copy->fd, work, copy->fd, path, RENAME_EXCHANGE) == 0;
}

enum tally_err checked_copy_publish(const struct checked_copy *copy, uint64_t number,
                                    const char *path, struct tally_diag *diag)
{
    const struct path work = work_path(number);

    if (copy->keeps_names && is_folder(copy, path) && exchange(copy, work.text, path)) {
        (void)unlinkat(copy->fd, work.text, AT_REMOVEDIR);
        return TALLY_OK;
    }
    if (manifest_make_parents(copy->fd, path) &&
        renameat(copy->fd, work.text, copy->fd, path) == 0)
        return TALLY_OK;
    return refuse(copy, "create", path, diag);
}

enum tally_err checked_copy_withdraw(const struct checked_copy *copy, uint64_t number,
                                     const char *path, struct tally_diag *diag)
{
    const struct path work = work_path(number);
    struct path folder = join(".", path);

    if (copy->keeps_names && mkdirat(copy->fd, work.text, 0755) == 0) {
        if (exchange(copy, work.text, path)) return TALLY_OK;
        (void)unlinkat(copy->fd, work.text, AT_REMOVEDIR);
    }
    if (renameat(copy->fd, path, copy->fd, work.text) != 0)
        return refuse(copy, "remove", path, diag);
    /* Ollama has a folder for the tags of each model. */
    if (copy->is_ollama) (void)unlinkat(copy->fd, dirname(folder.text), AT_REMOVEDIR);
    return TALLY_OK;
}

/* ---- notes ---- */

/* A note is named like a blob, after the digest of the model's name. */
static struct path note_path(const char *name)
{
    struct tally_hash digest;
    struct path to;

    hash_sha256(name, strlen(name), &digest);
    (void)snprintf(to.text, PATH_MAX, NOTES "/" BLOB_PREFIX "%s", OUT_HEX(digest.bytes));
    return to;
}

enum tally_err checked_copy_prepare_note(const struct checked_copy *copy, uint64_t number,
                                         struct bytes note, struct tally_diag *diag)
{
    return file_write_unsynced(join(copy->path, beside_work(number, "-note").text).text, note,
                               0444, diag);
}

void checked_copy_note(const struct checked_copy *copy, uint64_t number, const char *name)
{
    (void)renameat(copy->fd, beside_work(number, "-note").text, copy->fd, note_path(name).text);
}

enum tally_err checked_copy_read_note(const struct checked_copy *copy, const char *name,
                                      size_t size_max, uint8_t **ret_data, size_t *ret_size)
{
    return file_read(join(copy->path, note_path(name).text).text, size_max, ret_data, ret_size,
                     NULL);
}

void checked_copy_drop_note(const struct checked_copy *copy, const char *name)
{
    (void)unlinkat(copy->fd, note_path(name).text, 0);
}

void checked_copy_collect_notes(const struct checked_copy *copy, const struct source_list *kept)
{
    struct tally_hash *digests = alloc_or_stop((kept->count + 1) * sizeof *digests);

    for (size_t i = 0; i < kept->count; i++)
        hash_sha256(kept->entries[i].name, strlen(kept->entries[i].name), &digests[i]);
    qsort(digests, kept->count, sizeof *digests, hash_compare);
    collect_in(copy, NOTES, digests, kept->count);
    free(digests);
}
