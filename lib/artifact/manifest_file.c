#include "artifact/manifest_file.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <tally/inputs.h>
#include <unistd.h>

#include "artifact/manifest.h"
#include "base/arena.h"
#include "base/bytes.h"

bool manifest_is_file(const char *path, char ret_directory[DISK_PATH_MAX])
{
    const char *slash = strrchr(path, '/');
    struct stat status;

    if (stat(path, &status) != 0 || !S_ISREG(status.st_mode)) return false;
    if (slash == NULL) return snprintf(ret_directory, DISK_PATH_MAX, ".") > 0;
    return snprintf(ret_directory, DISK_PATH_MAX, "%.*s",
                    slash == path ? 1 : (int)(slash - path), path) < DISK_PATH_MAX;
}

static enum tally_err hash_into(const struct manifest_hash *how, const char *name,
                                struct tally_manifest *manifest, struct tally_diag *diag)
{
    struct tally_manifest_file *file = arena_zalloc(manifest->memory, 1, sizeof *file);
    const struct bytes copy = arena_copy(manifest->memory, bytes_of(name, strlen(name)));

    if (file == NULL || copy.data == NULL) return TALLY_E_NO_MEMORY;
    *file = (struct tally_manifest_file){.path = (const char *)copy.data, .size = how->size};
    const enum tally_err err = manifest_hash(how, file, 1, diag);

    if (err != TALLY_OK) return err;
    manifest->files = file;
    manifest->files_count = 1;
    manifest->size = file->size;
    manifest_root(file, 1, &manifest->root);
    return TALLY_OK;
}

enum tally_err tally_manifest_read_file(const char *path, tally_manifest_progress *progress,
                                        void *context, struct tally_manifest *ret_manifest,
                                        struct tally_diag *diag)
{
    const char *slash = strrchr(path, '/'), *name = slash == NULL ? path : slash + 1;
    char directory[DISK_PATH_MAX];
    struct arena *arena = NULL;
    struct stat status;

    if (stat(path, &status) != 0) {
        const int error = errno;

        tally_diag_set(diag, "%.150s: %s", path, strerror(error));
        return error == ENOENT || error == ENOTDIR ? TALLY_E_NOT_FOUND : TALLY_E_IO;
    }
    if (!manifest_is_file(path, directory) || !bytes_utf8(name, strlen(name))) {
        tally_diag_set(diag, "%.150s: this is not a regular file with a name in UTF-8", path);
        return TALLY_E_INVALID;
    }
    const struct manifest_hash how = {.root = open(directory, O_PATH | O_DIRECTORY | O_CLOEXEC),
                                      .directory = directory,
                                      .size = (uint64_t)status.st_size,
                                      .progress = progress,
                                      .context = context};
    if (how.root < 0) {
        tally_diag_set(diag, "%.150s: %s", directory, strerror(errno));
        return TALLY_E_IO;
    }
    enum tally_err err = arena_open(0, &arena);
    struct tally_manifest manifest = {.memory = arena};

    if (err == TALLY_OK) err = hash_into(&how, name, &manifest, diag);
    (void)close(how.root);
    if (err == TALLY_OK)
        *ret_manifest = manifest;
    else
        arena_close(arena);
    return err;
}
