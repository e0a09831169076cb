/* Detects unfinished downloads of huggingface_hub. A file appears in its folder only when it is
 * complete, so the evidence lies outside the manifest. hub.c shows the layout of the cache. */
#include <dirent.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "artifact/faults_internal.h"
#include "artifact/formats/pickle.h"
#include "artifact/kind.h"
#include "base/os/disk.h"
#include "base/os/file.h"

enum { METADATA_SIZE_MAX = 4096 };

/* Reports whether another attempt has finished the download whose temporary file is `name`. */
typedef bool finished(const char *directory, const char *name);

/* In the cache, ETAG[.RANDOM].incomplete becomes the blob ETAG. */
static bool blob_exists(const char *directory, const char *name)
{
    char path[DISK_PATH_MAX];

    return snprintf(path, sizeof path, "%s/%.*s", directory, (int)strcspn(name, "."), name) <
               DISK_PATH_MAX &&
           disk_exists(path);
}

/* With --local-dir, HASH.ETAG[.RANDOM].incomplete results in a FILE.metadata with that ETAG. */
static bool metadata_exists(const char *directory, const char *name)
{
    const char *etag = name + strcspn(name, ".") + 1;
    DIR *entries = opendir(directory);
    char path[DISK_PATH_MAX];
    bool found = false;

    if (entries == NULL) return false;
    for (const struct dirent *entry; !found && (entry = readdir(entries)) != NULL;) {
        uint8_t *data = NULL;
        size_t size = 0;

        found =
            faults_ends(entry->d_name, ".metadata") &&
            snprintf(path, sizeof path, "%s/%s", directory, entry->d_name) < DISK_PATH_MAX &&
            file_read(path, METADATA_SIZE_MAX, &data, &size, NULL) == TALLY_OK &&
            memmem(data, size, etag, strcspn(etag, ".")) != NULL;
        free(data);
    }
    (void)closedir(entries);
    return found;
}

static void look_for_incomplete(struct search *search, const char *directory,
                                finished *is_finished)
{
    DIR *entries = opendir(directory);
    char path[DISK_PATH_MAX];

    if (entries == NULL) return;
    for (const struct dirent *entry; (entry = readdir(entries)) != NULL;) {
        if (!faults_ends(entry->d_name, ".incomplete") ||
            is_finished(directory, entry->d_name) ||
            snprintf(path, sizeof path, "%s/%s", directory, entry->d_name) >= DISK_PATH_MAX)
            continue;
        faults_add(search, TALLY_E_INVALID, path,
                   "a download from the hub is unfinished, so files may be missing; finish it "
                   "with 'hf download', or remove this file if it is not needed");
    }
    (void)closedir(entries);
}

static bool has_model_file(const struct tally_manifest *manifest)
{
    for (size_t i = 0; i < manifest->files_count; i++) {
        const char *path = manifest->files[i].path;

        if (faults_are_weights(path) || kind_is_standard_name(path) ||
            pickle_by_name(path) != PICKLE_NONE || faults_ends(path, ".skops") ||
            faults_ends(path, ".npz"))
            return true;
    }
    return false;
}

/* `real` is the folder's absolute path without links. */
static void look_at_snapshot(struct search *search, const char *real)
{
    static const char inner[] = "/snapshots/";
    const char *model = strstr(real, "/models--");
    const char *repository = model != NULL ? model : strstr(real, "/datasets--");
    const char *end = repository == NULL ? NULL : strchr(repository + 1, '/');
    char blobs[DISK_PATH_MAX];

    if (end == NULL || strncmp(end, inner, sizeof inner - 1) != 0) return;
    if (snprintf(blobs, sizeof blobs, "%.*s/blobs", (int)(end - real), real) < DISK_PATH_MAX)
        look_for_incomplete(search, blobs, blob_exists);
    if (model != NULL && strchr(end + sizeof inner - 1, '/') == NULL &&
        !has_model_file(search->manifest))
        faults_add(search, TALLY_E_INVALID, real,
                   "this snapshot of the hub has no weights, so its download is unfinished; "
                   "finish it with 'hf download'");
}

void faults_hub(struct search *search)
{
    char *real = realpath(search->directory, NULL);
    char downloads[DISK_PATH_MAX];

    if (real != NULL) look_at_snapshot(search, real);
    free(real);
    if (snprintf(downloads, sizeof downloads, "%s/.cache/huggingface/download",
                 search->directory) < DISK_PATH_MAX)
        look_for_incomplete(search, downloads, metadata_exists);
}
