/* Files change in an order that leaves a valid export after a crash at any point: tiles
 * become durable, then the note that covers them is replaced, and then the partial files of
 * the previous note are deleted.
 *
 * `checkpoint` is never larger than `latest`. A full tile never changes, and a narrower
 * partial tile is a prefix of a wider one, so readers are served from the files of `latest`
 * alone. */
#include "auditor/log/mirror/folder.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdckdint.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "auditor/log/export/exporter.h"
#include "base/count.h"
#include "base/fail.h"
#include "base/os/disk.h"
#include "base/os/file.h"
#include "base/os/own_file.h"
#include "base/os/state_folder.h"
#include "base/text/text.h"
#include "program/allocated.h"

/* ---- paths of tiles -------------------------------------------------------------------- */

/* Reads the digits of an index, whatever separates them. */
static uint64_t read_digits(const char *from, const char *to)
{
    uint64_t number = 0;

    for (; from < to; from++) {
        if (*from < '0' || *from > '9') continue;
        if (ckd_mul(&number, number, 10) || ckd_add(&number, number, *from - '0')) return 0;
    }
    return number;
}

/* The numbers are read leniently, because only a path that they reproduce is accepted. */
bool tiles_path_parse(const char *path, int *ret_level, uint64_t *ret_index,
                      uint32_t *ret_width)
{
    char canonical[TILES_PATH_SIZE];

    if (!text_begins(path, "tile/")) return false;
    const char *level = path + strlen("tile/"), *index = strchr(level, '/');
    if (index == NULL) return false;
    const char *partial = index + strcspn(index, ".");
    const uint64_t width =
        *partial == '\0' ? TILES_WIDTH : read_digits(partial, partial + strlen(partial));
    const uint64_t number = read_digits(level, index);

    if (width < 1 || width > TILES_WIDTH || number >= TILES_LEVELS) return false;
    *ret_level = *level == 'e' ? TILES_BUNDLE : (int)number;
    *ret_index = read_digits(index, partial);
    *ret_width = (uint32_t)width;
    tiles_path(*ret_level, *ret_index, *ret_width, canonical);
    return strcmp(path, canonical) == 0;
}

/* Returns the index of the level's first tile that a tree of `size` leaves does not fill. */
static uint64_t tiles_partial_index(int level, uint64_t size)
{
    return (size >> (level == TILES_BUNDLE ? 0 : level * 8)) / TILES_WIDTH;
}

/* ---- deleting partial files ------------------------------------------------------------ */

/* Deletes the partial tiles and bundles that the notes of an export no longer need.
 *
 * `folder` is a descriptor of the export directory, and `latest` and `checkpoint` are the sizes
 * of the trees to keep. Failures are ignored, because they only waste space. */

static bool is_needed(int level, uint64_t index, uint32_t width, uint64_t latest,
                      uint64_t checkpoint)
{
    return width == TILES_WIDTH || width == tiles_width(level, index, latest) ||
           width == tiles_width(level, index, checkpoint);
}

/* Deletes the partial files of a tree of `size` leaves. Another thread may be writing the files
 * of a tree that is larger than `latest`. */
static void tiles_prune_size(int folder, uint64_t size, uint64_t latest, uint64_t checkpoint)
{
    for (int level = TILES_BUNDLE; level < TILES_LEVELS; level++) {
        const uint64_t index = tiles_partial_index(level, size);
        const uint32_t width = tiles_width(level, index, size);
        char path[TILES_PATH_SIZE];

        if (width == 0 || is_needed(level, index, width, latest, checkpoint)) continue;
        tiles_path(level, index, width, path);
        (void)unlinkat(folder, path, 0);
        /* A larger tree has no partial file of a full tile, so nobody is creating one. */
        if (tiles_width(level, index, latest) < TILES_WIDTH) continue;
        path[strlen(path) - strlen(strrchr(path, '/'))] = '\0';
        (void)unlinkat(folder, path, AT_REMOVEDIR);
    }
}

/* Deletes all other partial files, and the temporary files of a killed process. It reads every
 * directory, and nobody may be writing. `path` is "" or ends in a slash. The size of a path
 * limits the depth. */
// NOLINTNEXTLINE(misc-no-recursion)
static void prune_below(int folder, const char *path, uint64_t latest, uint64_t checkpoint)
{
    const int fd =
        openat(folder, path[0] == '\0' ? "." : path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    DIR *open = fd < 0 ? NULL : fdopendir(fd);
    const struct dirent *entry;

    if (open == NULL && fd >= 0) (void)close(fd);
    if (open == NULL) return;
    while ((entry = readdir(open)) != NULL) {
        const char *name = entry->d_name;
        char below[TILES_PATH_SIZE + 1];
        uint64_t index;
        uint32_t width;
        int level;

        if (file_is_temporary(name)) (void)unlinkat(fd, name, 0);
        const int size = snprintf(below, sizeof below - 1, "%s%s", path, name);
        if (name[0] == '.' || size < 0 || size >= TILES_PATH_SIZE) continue;
        if (tiles_path_parse(below, &level, &index, &width)) {
            if (!is_needed(level, index, width, latest, checkpoint))
                (void)unlinkat(fd, name, 0);
        } else if (entry->d_type != DT_LNK && (path[0] != '\0' || strcmp(name, "tile") == 0 ||
                                               strcmp(name, "chain") == 0)) {
            memcpy(below + size, "/", sizeof "/");
            prune_below(folder, below, latest, checkpoint);
            (void)unlinkat(fd, name, AT_REMOVEDIR); /* it fails unless it is empty */
        }
    }
    (void)closedir(open);
}

/* ---- the folder ------------------------------------------------------------------------ */

const char *const tile_note_names[TILE_NOTES] = {"latest", "checkpoint"};

#define LOST "lost" /* the subfolder of tile_folder_set_aside() */

struct tile_folder {
    char directory[DISK_PATH_MAX];
    int fd;              /* of the directory; it holds the lock */
    bool tidy;           /* what a killed process left has been dealt with */
    atomic_bool suspect; /* a file may be damaged */
    uint64_t scrubbed;   /* bundles, since the folder was opened */
    /* A thread holds `writing` to replace a note and to delete files. It also holds `reading`
     * while it changes `notes`, and a reader holds `reading` until its file is open. A file is
     * deleted only after the change, so a reader never looks for a deleted file. */
    pthread_mutex_t writing, reading;
    struct export_checkpoint notes[TILE_NOTES]; /* zeroed, or with a note from malloc() */
};

/* ---- notes ----------------------------------------------------------------------------- */

static enum tally_err copy_note(struct bytes note, struct export_checkpoint *ret_copy,
                                struct tally_diag *diag)
{
    uint8_t *data = malloc(note.size + 1);

    if (data == NULL) return TALLY_E_NO_MEMORY;
    if (note.size > 0) memcpy(data, note.data, note.size);
    const enum tally_err err =
        export_checkpoint_parse(bytes_of(data, note.size), ret_copy, diag);
    if (err != TALLY_OK) free(data);
    return err;
}

static uint64_t size_of(const struct tile_folder *folder, enum tile_note which)
{
    return folder->notes[which].checkpoint.size;
}

/* Stores a note, shows it to readers, and deletes the partial files of the previous one. The
 * caller holds `writing`. */
static enum tally_err replace_note(struct tile_folder *folder, enum tile_note which,
                                   struct bytes note, struct tally_diag *diag)
{
    const struct export_checkpoint old = folder->notes[which];
    struct export_checkpoint copy;

    if (bytes_equal(old.note, note)) return TALLY_OK;
    enum tally_err err = copy_note(note, &copy, diag);
    if (err != TALLY_OK) return err;
    err = export_file_write_synced(folder->directory, tile_note_names[which], note, diag);
    if (err != TALLY_OK) {
        free((void *)copy.note.data);
        return err;
    }
    (void)pthread_mutex_lock(&folder->reading);
    folder->notes[which] = copy;
    (void)pthread_mutex_unlock(&folder->reading);
    tiles_prune_size(folder->fd, old.checkpoint.size, size_of(folder, TILE_LATEST),
                     size_of(folder, TILE_CHECKPOINT));
    free((void *)old.note.data);
    return TALLY_OK;
}

uint64_t tile_folder_size(struct tile_folder *folder, enum tile_note which)
{
    (void)pthread_mutex_lock(&folder->reading);
    const uint64_t size = size_of(folder, which);
    (void)pthread_mutex_unlock(&folder->reading);
    return size;
}

enum tally_err tile_folder_note(struct tile_folder *folder, enum tile_note which,
                                struct arena *arena, struct export_checkpoint *ret_note)
{
    (void)pthread_mutex_lock(&folder->reading);
    const bool exists = folder->notes[which].note.data != NULL;
    const struct bytes note =
        exists ? arena_copy(arena, folder->notes[which].note) : (struct bytes){0};
    (void)pthread_mutex_unlock(&folder->reading);

    if (!exists) return TALLY_E_NOT_FOUND;
    return note.data == NULL ? TALLY_E_NO_MEMORY
                             : export_checkpoint_parse(note, ret_note, NULL);
}

/* ---- opening --------------------------------------------------------------------------- */

static enum tally_err load_note(struct tile_folder *folder, enum tile_note which,
                                struct arena *arena, struct tally_diag *diag)
{
    char path[DISK_PATH_MAX + TILES_PATH_SIZE];
    struct tally_diag why = {""};
    struct export_checkpoint copy;
    struct bytes note = {0};

    (void)snprintf(path, sizeof path, "%s/%s", folder->directory, tile_note_names[which]);
    enum tally_err err = disk_read_note(path, LIMIT_NOTE_SIZE, arena, &note, &why);
    if (err == TALLY_E_NOT_FOUND) return TALLY_OK;
    if (err == TALLY_OK) err = copy_note(note, &copy, &why);
    if (err == TALLY_OK)
        folder->notes[which] = copy;
    else
        tally_diag_set(diag, "cannot use '%s': %s", path, why.text);
    return err;
}

static enum tally_err load_notes(struct tile_folder *folder, struct arena *arena,
                                 struct tally_diag *diag)
{
    enum tally_err err = load_note(folder, TILE_LATEST, arena, diag);

    if (err == TALLY_OK) err = load_note(folder, TILE_CHECKPOINT, arena, diag);
    /* A killed process may have left a note whose name is not durable yet. */
    if (err == TALLY_OK && fsync(folder->fd) != 0 && !file_unsupported(errno))
        err = fail(diag, TALLY_E_IO, "cannot sync directory '%s' to disk: %s",
                   folder->directory, strerror(errno));
    if (err == TALLY_OK && size_of(folder, TILE_CHECKPOINT) > size_of(folder, TILE_LATEST))
        err = replace_note(folder, TILE_LATEST, folder->notes[TILE_CHECKPOINT].note, diag);
    if (err == TALLY_OK && size_of(folder, TILE_LATEST) == 0 &&
        faccessat(folder->fd, LOST, F_OK, 0) != 0)
        err = export_dir_check(folder->directory, diag);
    return err;
}

enum tally_err tile_folder_open(const char *directory, struct tile_folder **ret_folder,
                                struct tally_diag *diag)
{
    struct tile_folder *folder = allocated(calloc(1, sizeof *folder));
    struct arena *arena = arena_or_stop();
    folder->fd = -1;
    (void)pthread_mutex_init(&folder->writing, NULL);
    (void)pthread_mutex_init(&folder->reading, NULL);
    (void)snprintf(folder->directory, sizeof folder->directory, "%s", directory);
    enum tally_err err = export_dir_make(directory, diag);
    if (err == TALLY_OK) err = state_folder_lock(directory, NULL, &folder->fd, diag);
    if (err == TALLY_OK) err = load_notes(folder, arena, diag);
    arena_close(arena);
    if (err != TALLY_OK) {
        tile_folder_close(folder);
        return err;
    }
    *ret_folder = folder;
    return TALLY_OK;
}

void tile_folder_close(struct tile_folder *folder)
{
    if (folder == NULL) return;
    own_file_close(folder->fd);
    for (size_t i = 0; i < TILE_NOTES; i++) free((void *)folder->notes[i].note.data);
    (void)pthread_mutex_destroy(&folder->writing);
    (void)pthread_mutex_destroy(&folder->reading);
    free(folder);
}

const char *tile_folder_directory(const struct tile_folder *folder)
{
    return folder->directory;
}

/* ---- reading --------------------------------------------------------------------------- */

/* Finds the end of the first `width` hashes or entries in a file. */
static bool measure_prefix(int fd, int level, uint32_t width, size_t *ret_size)
{
    struct stat status;
    size_t size = level == TILES_BUNDLE ? 0 : (size_t)width * TALLY_HASH_BYTES;

    for (uint32_t i = 0; level == TILES_BUNDLE && i < width; i++) {
        uint8_t length[2];

        if (!file_read_at(fd, length, sizeof length, size)) return false;
        size += tiles_leaf_size((size_t)length[0] << 8 | length[1]);
    }
    *ret_size = size;
    return fstat(fd, &status) == 0 && size <= (size_t)status.st_size;
}

enum tally_err tile_folder_file(struct tile_folder *folder, int level, uint64_t index,
                                uint32_t width, int *ret_fd, size_t *ret_size,
                                struct tally_diag *diag)
{
    char path[TILES_PATH_SIZE];

    (void)pthread_mutex_lock(&folder->reading);
    const uint32_t stored = tiles_width(level, index, size_of(folder, TILE_LATEST));
    tiles_path(level, index, width > stored ? width : stored, path);
    const int fd = width > stored ? -1 : openat(folder->fd, path, O_RDONLY | O_CLOEXEC);
    const int error = errno;
    (void)pthread_mutex_unlock(&folder->reading);

    if (width > stored)
        return fail(diag, TALLY_E_NOT_FOUND, "%s is beyond the newest note", path);
    if (fd < 0 && error == ENOENT) folder->suspect = true;
    if (fd < 0)
        return fail(diag, error == ENOENT ? TALLY_E_CORRUPT : TALLY_E_IO, "cannot open %s: %s",
                    path, strerror(error));
    if (!measure_prefix(fd, level, width, ret_size)) {
        (void)close(fd);
        folder->suspect = true;
        return fail(diag, TALLY_E_CORRUPT, "%s is truncated or cannot be read", path);
    }
    *ret_fd = fd;
    return TALLY_OK;
}

enum tally_err tile_folder_read(struct tile_folder *folder, int level, uint64_t index,
                                uint32_t width, uint8_t **ret_data, size_t *ret_size,
                                struct tally_diag *diag)
{
    int fd = -1;
    enum tally_err err = tile_folder_file(folder, level, index, width, &fd, ret_size, diag);

    if (err != TALLY_OK) return err;
    uint8_t *data = malloc(*ret_size + 1);
    if (data == NULL) err = TALLY_E_NO_MEMORY;
    if (err == TALLY_OK && !file_read_at(fd, data, *ret_size, 0))
        err = fail(diag, TALLY_E_IO, "cannot read a tile in '%s'", folder->directory);
    (void)close(fd);
    if (err == TALLY_OK)
        *ret_data = data;
    else
        free(data);
    return err;
}

/* ---- writing --------------------------------------------------------------------------- */

enum tally_err tile_folder_tidy(struct tile_folder *folder, struct tally_diag *diag)
{
    (void)pthread_mutex_lock(&folder->writing);
    prune_below(folder->fd, "", size_of(folder, TILE_LATEST), size_of(folder, TILE_CHECKPOINT));
    (void)pthread_mutex_unlock(&folder->writing);
    /* A directory may exist without being durable. */
    const enum tally_err err = export_dir_sync(folder->directory, diag);

    folder->tidy = err == TALLY_OK;
    return err;
}

enum tally_err tile_folder_update(struct tile_folder *folder, struct source *source,
                                  const atomic_bool *stop, struct tally_diag *diag)
{
    const struct export_checkpoint *latest = &folder->notes[TILE_LATEST];
    struct export_job job = {.directory = folder->directory,
                             .old = latest->note.data == NULL ? NULL : &latest->checkpoint,
                             .source = source,
                             .reuse = true,
                             .repeated = true,
                             .stop = stop};
    enum tally_err err = folder->tidy ? TALLY_OK : tile_folder_tidy(folder, diag);

    if (err == TALLY_OK) err = export_extend(&job, diag);
    if (err == TALLY_E_CORRUPT && job.reused > 0) { /* they were left by another history */
        job.reuse = false;
        err = export_extend(&job, diag);
    }
    if (err != TALLY_OK) return err;
    (void)pthread_mutex_lock(&folder->writing);
    err = replace_note(folder, TILE_LATEST, source->checkpoint.note, diag);
    (void)pthread_mutex_unlock(&folder->writing);
    return err;
}

/* Writes the partial files of a tree that neither note has, by truncating those of `latest`. */
static enum tally_err write_partials(struct tile_folder *folder, uint64_t size,
                                     struct tally_diag *diag)
{
    enum tally_err err = TALLY_OK;

    for (int level = TILES_BUNDLE; level < TILES_LEVELS && err == TALLY_OK; level++) {
        const uint64_t index = tiles_partial_index(level, size);
        const uint32_t width = tiles_width(level, index, size);
        char path[TILES_PATH_SIZE];
        uint8_t *data = NULL;
        size_t length = 0;

        if (width == 0 || is_needed(level, index, width, size_of(folder, TILE_LATEST),
                                    size_of(folder, TILE_CHECKPOINT)))
            continue;
        tiles_path(level, index, width, path);
        err = tile_folder_read(folder, level, index, width, &data, &length, diag);
        if (err == TALLY_OK)
            err =
                export_file_write_synced(folder->directory, path, bytes_of(data, length), diag);
        free(data);
    }
    return err;
}

enum tally_err tile_folder_publish(struct tile_folder *folder, struct bytes note,
                                   struct tally_diag *diag)
{
    struct export_checkpoint parsed;
    enum tally_err err = export_checkpoint_parse(note, &parsed, diag);

    if (err != TALLY_OK) return err;
    const uint64_t size = parsed.checkpoint.size;
    (void)pthread_mutex_lock(&folder->writing);
    if (size < size_of(folder, TILE_CHECKPOINT) || size > size_of(folder, TILE_LATEST))
        err =
            fail(diag, TALLY_E_STALE,
                 "cannot publish a checkpoint of %llu records, because %llu are "
                 "published and %llu are stored",
                 (unsigned long long)size, (unsigned long long)size_of(folder, TILE_CHECKPOINT),
                 (unsigned long long)size_of(folder, TILE_LATEST));
    if (err == TALLY_OK) err = write_partials(folder, size, diag);
    if (err == TALLY_OK) err = replace_note(folder, TILE_CHECKPOINT, note, diag);
    (void)pthread_mutex_unlock(&folder->writing);
    return err;
}

/* `latest` moves after `checkpoint` and before its tiles, so that the folder is valid after a
 * crash. The next call then continues. */
enum tally_err tile_folder_set_aside(struct tile_folder *folder, const char *name,
                                     struct tally_diag *diag)
{
    static const char *const parts[] = {"checkpoint", "latest", "tile", "chain"};
    char path[DISK_PATH_MAX];
    int error = 0;

    (void)snprintf(path, sizeof path, LOST "/%s", name);
    (void)mkdirat(folder->fd, LOST, 0755);
    (void)mkdirat(folder->fd, path, 0755);
    (void)pthread_mutex_lock(&folder->writing);
    (void)pthread_mutex_lock(&folder->reading);
    for (size_t i = 0; i < COUNT(parts) && error == 0; i++) {
        (void)snprintf(path, sizeof path, LOST "/%s/%s", name, parts[i]);
        if (renameat(folder->fd, parts[i], folder->fd, path) != 0 &&
            faccessat(folder->fd, parts[i], F_OK, 0) == 0)
            error = errno;
        if (error != 0 || i >= TILE_NOTES) continue;
        struct export_checkpoint *note = &folder->notes[i == 0 ? TILE_CHECKPOINT : TILE_LATEST];

        free((void *)note->note.data);
        *note = (struct export_checkpoint){0};
    }
    (void)pthread_mutex_unlock(&folder->reading);
    (void)pthread_mutex_unlock(&folder->writing);
    if (error == 0) return export_dir_sync(folder->directory, diag);
    return fail(diag, TALLY_E_IO, "cannot create '%s/%s': %s", folder->directory, path,
                strerror(error));
}

/* ---- damage ---------------------------------------------------------------------------- */

void tile_folder_suspect(struct tile_folder *folder)
{
    folder->suspect = true;
}

enum tally_err tile_folder_hashes(void *folder, uint32_t level, uint64_t index, uint32_t width,
                                  struct tally_hash *ret_hashes, struct tally_diag *diag)
{
    return export_tile_read(tile_folder_directory(folder), level, index, width, ret_hashes,
                            diag);
}

static bool is_intact(struct tile_folder *folder, struct tile_tree *tree, uint64_t index)
{
    const struct checkpoint *latest = &folder->notes[TILE_LATEST].checkpoint;
    struct tally_hash hashes[TILES_WIDTH];
    struct source_page page;
    const bool matches =
        source_page_of_directory(folder->directory, latest->size, index * TILES_WIDTH, &page,
                                 NULL) == TALLY_OK &&
        source_page_hash(&page, hashes) == page.count;

    source_page_free(&page);
    return matches && tile_tree_check(tree, &latest->root, index, hashes) == TALLY_OK;
}

bool tile_folder_scrub(struct tile_folder *folder)
{
    const uint64_t bundles = (size_of(folder, TILE_LATEST) + TILES_WIDTH - 1) / TILES_WIDTH;
    struct tile_tree tree = {
        .read = tile_folder_hashes, .context = folder, .size = size_of(folder, TILE_LATEST)};

    if (bundles == 0) return false;
    do {
        if (!is_intact(folder, &tree, folder->scrubbed++ % bundles)) folder->suspect = true;
    } while (folder->scrubbed < bundles && folder->scrubbed < TILES_WIDTH);
    return folder->suspect;
}

enum tally_err tile_folder_repair(struct tile_folder *folder, struct source *source,
                                  const atomic_bool *stop, bool *ret_changed,
                                  struct tally_diag *diag)
{
    const uint64_t published = tile_folder_size(folder, TILE_CHECKPOINT);
    struct export_job job = {.directory = folder->directory,
                             .old = &folder->notes[TILE_LATEST].checkpoint,
                             .source = source,
                             .reuse = true,
                             .stop = stop};
    enum tally_err err = job.old->size == 0 ? TALLY_OK : export_repair(&job, published, diag);

    if (err == TALLY_E_SPLIT_VIEW) { /* a bundle and its tile may agree, and both be wrong */
        job.reuse = false;
        err = export_repair(&job, published, diag);
    }
    folder->suspect = err != TALLY_OK;
    *ret_changed = err == TALLY_OK && job.written > 0;
    return err;
}
