#include "artifact/location.h"

#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "artifact/manifest.h"
#include "artifact/ollama.h"
#include "base/arena.h"
#include "base/fail.h"
#include "base/os/disk.h"
#include "base/text/text.h"
#include "crypto/hash.h"

static bool is_gguf(const char *path)
{
    struct stat status;

    return fnmatch("*.gguf", path, FNM_CASEFOLD) == 0 && stat(path, &status) == 0 &&
           S_ISREG(status.st_mode);
}

bool location_is_virtual(const char *location)
{
    return ollama_is_named(location) || is_gguf(location);
}

bool location_is_given(const char *location)
{
    return ollama_is_named(location) || disk_exists(location);
}

/* ---- one file ---- */

static int blob_path(const char *location, const char *name, char *to, size_t capacity)
{
    struct ollama_model model;
    const struct ollama_file *file = ollama_find(location, &model, NULL) == TALLY_OK
                                         ? ollama_file_named(&model, name)
                                         : NULL;

    return file == NULL ? -1 : snprintf(to, capacity, "%s/%s", model.blobs, file->blob);
}

bool location_path(const char *location, const char *name, char *to, size_t capacity)
{
    int size = -1;

    if (ollama_is_named(location))
        size = blob_path(location, name, to, capacity);
    else if (!is_gguf(location))
        size = snprintf(to, capacity, "%s/%s", location, name);
    else if (strcmp(text_last_segment(location), name) == 0)
        size = snprintf(to, capacity, "%s", location);
    if (size >= 0 && (size_t)size < capacity) return true;
    to[0] = '\0';
    return false;
}

int location_open_root(const char *location)
{
    struct ollama_model model;

    if (!ollama_is_named(location))
        return open(location,
                    O_CLOEXEC | (is_gguf(location) ? O_PATH : O_RDONLY | O_DIRECTORY));
    if (ollama_find(location, &model, NULL) == TALLY_OK)
        return open(model.manifest, O_PATH | O_CLOEXEC);
    errno = ENOENT;
    return -1;
}

int location_open(int root, const char *location, const char *name)
{
    const int flags = O_RDONLY | O_NONBLOCK | O_CLOEXEC;
    const int fd = openat(root, name, flags);
    char path[PATH_MAX];

    if (fd >= 0 || errno != ENOTDIR) return fd;
    (void)location_path(location, name, path, sizeof path);
    return open(path, flags);
}

/* ---- the manifest ---- */

static int compare_names(const void *a, const void *b)
{
    return strcmp(((const struct ollama_file *)a)->name, ((const struct ollama_file *)b)->name);
}

static enum tally_err check_gguf(const char *location, struct tally_diag *diag)
{
    const char *name = text_last_segment(location), *why = NULL;

    if (!bytes_utf8(name, strlen(name)))
        why = "the file name is not valid UTF-8; rename the file";
    /* A loader that is given one part also loads the others, which nothing would cover. */
    else if (fnmatch("*-[0-9][0-9][0-9][0-9][0-9]-of-[0-9][0-9][0-9][0-9][0-9].gguf", name,
                     FNM_CASEFOLD) == 0 &&
             fnmatch("*-00001-of-00001.gguf", name, FNM_CASEFOLD) != 0)
        why = "this is one part of a split model; pass a folder that contains all parts";
    if (why == NULL) return TALLY_OK;
    return fail(diag, TALLY_E_INVALID, "%.150s: %s", location, why);
}

/* Hashes the files of `model`, or without it the one file. */
static enum tally_err hash_files(struct manifest_hash *how, const struct ollama_model *model,
                                 const char *only, struct tally_manifest *manifest,
                                 struct tally_diag *diag)
{
    const size_t count = model != NULL ? model->count : 1;
    struct tally_manifest_file *files = arena_zalloc(manifest->memory, count, sizeof *files);
    char path[PATH_MAX];
    struct stat status;

    if (files == NULL) return TALLY_E_NO_MEMORY;
    for (size_t i = 0; i < count; i++) {
        const char *name = model != NULL ? model->files[i].name : only;

        files[i].path = arena_strdup(manifest->memory, name);
        if (files[i].path == NULL) return TALLY_E_NO_MEMORY;
        if (location_path(how->directory, name, path, sizeof path) && stat(path, &status) == 0)
            files[i].size = (uint64_t)status.st_size;
        how->size += files[i].size;
    }
    const enum tally_err err = manifest_hash(how, files, count, diag);

    if (err != TALLY_OK) return err;
    for (size_t i = 0; i < count; i++) {
        manifest->size += files[i].size;
        if (model == NULL || hash_equal(&files[i].digest, &model->files[i].stated)) continue;
        return fail(diag, TALLY_E_MISMATCH,
                    "%.60s: the blob of %s, %s, does not have the digest in its name; pull "
                    "or create the model again",
                    how->directory, files[i].path, model->files[i].blob);
    }
    manifest->files = files;
    manifest->files_count = count;
    manifest_root(files, count, &manifest->root);
    return TALLY_OK;
}

enum tally_err location_read(struct manifest_hash how, struct tally_manifest *ret_manifest,
                             struct tally_diag *diag)
{
    const bool stored = ollama_is_named(how.directory);
    struct ollama_model model;
    enum tally_err err =
        stored ? ollama_find(how.directory, &model, diag) : check_gguf(how.directory, diag);

    if (err != TALLY_OK) return err;
    if (stored) qsort(model.files, model.count, sizeof *model.files, compare_names);
    how.size = 0;
    how.root = location_open_root(how.directory);
    return location_hash(how, stored ? &model : NULL, text_last_segment(how.directory),
                         ret_manifest, diag);
}

enum tally_err location_hash(struct manifest_hash how, const struct ollama_model *model,
                             const char *only, struct tally_manifest *ret_manifest,
                             struct tally_diag *diag)
{
    struct arena *arena = NULL;

    if (how.root < 0)
        return fail(diag, TALLY_E_IO, "%.150s: %s", how.directory, strerror(errno));
    enum tally_err err = arena_open(0, &arena);
    struct tally_manifest manifest = {.memory = arena};

    if (err == TALLY_OK) err = hash_files(&how, model, only, &manifest, diag);
    (void)close(how.root);
    if (err == TALLY_OK)
        *ret_manifest = manifest;
    else
        arena_close(arena);
    return err;
}
