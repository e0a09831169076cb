#include "auditor/log/export_dir.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/count.h"
#include "base/fail.h"
#include "base/os/disk.h"
#include "base/os/file.h"
#include "base/text/text.h"

static enum tally_err join(const char *directory, const char *path, char to[DISK_PATH_MAX],
                           struct tally_diag *diag)
{
    const int size = snprintf(to, DISK_PATH_MAX, "%s/%s", directory, path);

    if (size > 0 && size < DISK_PATH_MAX) return TALLY_OK;
    return fail(diag, TALLY_E_IO,
                "a path in the export directory is longer than the limit of %d characters",
                DISK_PATH_MAX);
}

/* ---- reading ------------------------------------------------------------------------- */

/* A service deletes a partial file once a wider one exists, so an ascending search finds one
 * even while the log grows. *width becomes the width of the file. */
static enum tally_err read_file(const char *directory, int level, uint64_t index,
                                uint32_t *width, uint8_t **ret_data, size_t *ret_size,
                                struct tally_diag *diag)
{
    const size_t size_max = level == TILES_BUNDLE ? TILES_BUNDLE_SIZE_MAX : TILES_TILE_SIZE_MAX;
    char name[TILES_PATH_SIZE], path[DISK_PATH_MAX];

    tiles_path(level, index, *width, name);
    enum tally_err err = join(directory, name, path, diag);

    if (err == TALLY_OK) err = file_read(path, size_max, ret_data, ret_size, diag);
    while (err == TALLY_E_NOT_FOUND && *width < TILES_WIDTH) {
        tiles_path(level, index, ++*width, name);
        if (join(directory, name, path, NULL) == TALLY_OK &&
            file_read(path, size_max, ret_data, ret_size, NULL) == TALLY_OK)
            return TALLY_OK;
    }
    return err == TALLY_E_TOO_LARGE ? TALLY_E_MALFORMED : err;
}

enum tally_err export_tile_read(const char *directory, uint32_t level, uint64_t index,
                                uint32_t width, struct tally_hash *ret_hashes,
                                struct tally_diag *diag)
{
    uint32_t found = width;
    char name[TILES_PATH_SIZE];
    uint8_t *data = NULL;
    size_t size = 0;
    enum tally_err err = read_file(directory, (int)level, index, &found, &data, &size, diag);

    if (err != TALLY_OK) return err;
    const size_t expected = (size_t)found * TALLY_HASH_BYTES;

    if (size == expected) {
        memcpy(ret_hashes, data, (size_t)width * TALLY_HASH_BYTES);
    } else {
        tiles_path((int)level, index, found, name);
        err = fail(diag, TALLY_E_MALFORMED,
                   "tile %s has %zu bytes, but a tile of %u hashes must have %zu", name, size,
                   (unsigned)found, expected);
    }
    free(data);
    return err;
}

enum tally_err export_bundle_read(const char *directory, uint64_t index, uint32_t width,
                                  uint8_t **ret_data, struct bytes *ret_leaves,
                                  struct tally_diag *diag)
{
    struct tally_diag why = {""};
    char name[TILES_PATH_SIZE];
    uint8_t *data = NULL;
    size_t size = 0;
    struct bytes leaves[TILES_WIDTH];
    uint32_t found = width;
    enum tally_err err = read_file(directory, TILES_BUNDLE, index, &found, &data, &size, diag);

    if (err != TALLY_OK) return err;
    err = tiles_bundle_split(bytes_of(data, size), found, leaves, &why);
    if (err == TALLY_OK) {
        memcpy(ret_leaves, leaves, width * sizeof *leaves);
        *ret_data = data;
        return TALLY_OK;
    }
    free(data);
    tiles_path(TILES_BUNDLE, index, found, name);
    return fail(diag, err, "%s: %s", name, why.text);
}

enum tally_err export_resume(const char *directory, uint64_t size, uint64_t stored,
                             struct tiles_builder *ret_builder, struct tally_diag *diag)
{
    ret_builder->size = size;
    for (uint32_t level = 0; level < TILES_LEVELS; level++) {
        const uint64_t index = (size >> level * 8) / TILES_WIDTH;

        if (tiles_width((int)level, index, size) == 0) continue;
        const enum tally_err err =
            export_tile_read(directory, level, index, tiles_width((int)level, index, stored),
                             ret_builder->hashes[level], diag);
        if (err != TALLY_OK) return err;
    }
    return TALLY_OK;
}

/* ---- writing ------------------------------------------------------------------------- */

enum tally_err export_dir_make(const char *directory, struct tally_diag *diag)
{
    if (mkdir(directory, 0755) == 0) return file_sync_directory(directory, diag);
    if (errno == EEXIST) return TALLY_OK;
    return fail(diag, TALLY_E_IO, "cannot create directory '%s': %s%s", directory,
                strerror(errno), file_remedy(errno));
}

static bool part_of_export(const char *name)
{
    static const char *const parts[] = {
        ".",         "..",     "tile",       "chain",    "checkpoint",    "checkpoint.new",
        "documents", "latest", "restricted", "evidence", "snapshot.json", "server-state",
        "tail"};

    return text_among(name, parts, COUNT(parts)) || disk_is_stray(name) ||
           file_is_temporary(name);
}

enum tally_err export_dir_check(const char *directory, struct tally_diag *diag)
{
    DIR *open = opendir(directory);
    const struct dirent *entry;
    enum tally_err err = TALLY_OK;

    if (open == NULL)
        return fail(diag, TALLY_E_IO, "cannot open directory '%s': %s", directory,
                    strerror(errno));
    while (err == TALLY_OK && (entry = readdir(open)) != NULL)
        if (!part_of_export(entry->d_name))
            err = fail(
                diag, TALLY_E_INVALID,
                "'%s' is not an export directory and contains '%s'; use an empty directory",
                directory, entry->d_name);
    (void)closedir(open);
    return err;
}

enum tally_err export_make_above(const char *directory, char *path, struct tally_diag *diag)
{
    for (char *slash = strchr(path + strlen(directory) + 1, '/'); slash != NULL;
         slash = strchr(slash + 1, '/')) {
        *slash = '\0';
        const enum tally_err err = export_dir_make(path, diag);
        *slash = '/';
        if (err != TALLY_OK) return err;
    }
    return TALLY_OK;
}

enum tally_err export_file_write(const char *directory, const char *path, struct bytes data,
                                 struct tally_diag *diag)
{
    char whole[DISK_PATH_MAX];
    enum tally_err err = join(directory, path, whole, diag);

    if (err == TALLY_OK) err = export_make_above(directory, whole, diag);
    return err == TALLY_OK ? file_write_unsynced(whole, data, 0644, diag) : err;
}

enum tally_err export_file_write_synced(const char *directory, const char *path,
                                        struct bytes data, struct tally_diag *diag)
{
    char whole[DISK_PATH_MAX];
    enum tally_err err = join(directory, path, whole, diag);

    if (err == TALLY_OK) err = export_make_above(directory, whole, diag);
    return err == TALLY_OK ? file_write(whole, data, 0644, diag) : err;
}

bool export_file_equals(const char *directory, const char *name, struct bytes data)
{
    char path[DISK_PATH_MAX];
    uint8_t *stored = NULL;
    size_t size = 0;
    const bool equal = join(directory, name, path, NULL) == TALLY_OK &&
                       file_read(path, data.size, &stored, &size, NULL) == TALLY_OK &&
                       bytes_equal(data, bytes_of(stored, size));

    free(stored);
    return equal;
}

void export_link_name(uint32_t position, char ret_name[TILES_PATH_SIZE])
{
    (void)snprintf(ret_name, TILES_PATH_SIZE, "chain/%u.tlog-proof", (unsigned)position + 1);
}

enum tally_err export_chain_write(const char *directory, struct links links,
                                  struct tally_diag *diag)
{
    char name[TILES_PATH_SIZE];
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; i < links.count && err == TALLY_OK; i++) {
        export_link_name(i, name);
        if (!export_file_equals(directory, name, links.list[i]))
            err = export_file_write_synced(directory, name, links.list[i], diag);
    }
    return err;
}

struct links export_chain_read(const char *directory, struct arena *arena)
{
    struct links links = {.list = arena_alloc(arena, LINKS_MAX * sizeof *links.list)};
    char name[TILES_PATH_SIZE], path[DISK_PATH_MAX];

    for (size_t size = 0;
         links.list != NULL && links.count < LINKS_MAX && size < LINKS_SIZE_MAX;
         size += links.list[links.count++].size) {
        export_link_name(links.count, name);
        if (join(directory, name, path, NULL) != TALLY_OK ||
            disk_read(path, LIMIT_PROOF_FILE_SIZE, arena, &links.list[links.count], NULL) !=
                TALLY_OK)
            break;
    }
    return links;
}

/* Syncs the whole file system, because an fsync for each of thousands of files would take
 * longer than the rest of the export. */
enum tally_err export_dir_sync(const char *directory, struct tally_diag *diag)
{
    const int fd = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    const bool synced = fd >= 0 && (syncfs(fd) == 0 || file_unsupported(errno));

    if (!synced)
        tally_diag_set(diag, "cannot sync directory '%s' to disk: %s", directory,
                       strerror(errno));
    if (fd >= 0) (void)close(fd);
    return synced ? TALLY_OK : TALLY_E_IO;
}
