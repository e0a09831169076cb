/* Builds a manifest from a list of files instead of a folder. */
#include <stdlib.h>
#include <string.h>

#include "artifact/leftovers.h"
#include "artifact/manifest.h"
#include "base/bytes.h"

/* Returns why no folder can contain this path, or NULL. */
static const char *fault_of(const char *path)
{
    if (strlen(path) > MANIFEST_PATH_MAX) return "it is too long";
    if (!bytes_utf8(path, strlen(path))) return "it is not valid UTF-8";
    for (size_t depth = 0; depth <= MANIFEST_DEPTH_MAX + 1; depth++) {
        const size_t size = strcspn(path, "/");

        if (size <= 2 && strspn(path, ".") >= size)
            return "it must be relative, and have no empty, '.' or '..' part";
        if (path[size] == '\0') return NULL;
        path += size + 1;
    }
    return "its directories are nested too deeply";
}

typedef bool folder_test(const char *folder, const struct tally_manifest *manifest);

static bool is_ignored(const char *folder, const struct tally_manifest *manifest)
{
    (void)manifest;
    return leftover(folder, true, 0);
}

static bool is_file(const char *folder, const struct tally_manifest *manifest)
{
    return manifest_find(manifest, folder) != NULL;
}

/* Returns whether `test` holds for one of the folders that lead to `path`. */
static bool any_folder(const char *path, folder_test *test,
                       const struct tally_manifest *manifest)
{
    char folder[MANIFEST_PATH_MAX + 1];

    for (const char *end = strchr(path, '/'); end != NULL; end = strchr(end + 1, '/')) {
        memcpy(folder, path, (size_t)(end - path));
        folder[end - path] = '\0';
        if (test(folder, manifest)) return true;
    }
    return false;
}

static enum tally_err refuse(const char *path, const char *why, struct tally_diag *diag)
{
    tally_diag_set(diag, "the path '%.120s' is invalid: %s", path, why);
    return TALLY_E_INVALID;
}

static int compare_paths(const void *a, const void *b)
{
    const struct tally_manifest_file *x = a, *y = b;

    return strcmp(x->path, y->path);
}

static int compare_folded(const void *a, const void *b)
{
    const struct tally_manifest_file *x = a, *y = b;

    return manifest_compare_folded(&x->path, &y->path);
}

enum tally_err manifest_of_list(struct tally_manifest_file *files, size_t count,
                                struct tally_manifest *ret_manifest, struct tally_diag *diag)
{
    struct tally_manifest manifest = {.files = files};

    for (size_t i = 0; i < count; i++) {
        const struct tally_manifest_file file = files[i];
        const char *fault = fault_of(file.path);

        if (fault != NULL) return refuse(file.path, fault, diag);
        if (leftover(file.path, false, file.size) || any_folder(file.path, is_ignored, NULL))
            continue;
        if (file.size > INT64_MAX - manifest.size)
            return refuse(file.path, "the total size exceeds 2^63 - 1 bytes", diag);
        manifest.size += file.size;
        files[manifest.files_count++] = file;
    }
    if (manifest.files_count == 0) {
        tally_diag_set(diag, "the list contains no files other than ignored ones");
        return TALLY_E_INVALID;
    }
    qsort(files, manifest.files_count, sizeof *files, compare_folded);
    for (size_t i = 1; i < manifest.files_count; i++)
        if (compare_folded(&files[i - 1], &files[i]) == 0)
            return refuse(files[i].path, "it is listed twice, perhaps in another letter case",
                          diag);
    qsort(files, manifest.files_count, sizeof *files, compare_paths);
    for (size_t i = 0; i < manifest.files_count; i++)
        if (any_folder(files[i].path, is_file, &manifest))
            return refuse(files[i].path, "one of its folders is listed as a file", diag);
    manifest_root(files, manifest.files_count, &manifest.root);
    *ret_manifest = manifest;
    return TALLY_OK;
}
