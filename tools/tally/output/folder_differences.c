#include "output/folder_differences.h"

#include <stdio.h>
#include <string.h>

#include "artifact/file_list.h"
#include "base/os/disk.h"

enum { DIFFERENCES_MAX = 20 };

struct difference {
    const char *what, *path;
};

/* Merges the two lists, which are sorted by path. Returns the number of differences, and stores
 * the first DIFFERENCES_MAX of them in `found`. */
static size_t find_differences(const struct tally_manifest_file *recorded, size_t count,
                               const struct tally_manifest *manifest,
                               struct difference found[DIFFERENCES_MAX])
{
    size_t differences = 0, i = 0, j = 0;

    while (i < count || j < manifest->files_count) {
        const struct tally_manifest_file *then = &recorded[i], *now = &manifest->files[j];
        const int order = i == count                   ? 1
                          : j == manifest->files_count ? -1
                                                       : strcmp(then->path, now->path);
        struct difference one = {order < 0 ? "is missing"
                                           : "is not part of the recorded artifact",
                                 order < 0 ? then->path : now->path};

        i += order <= 0 ? 1 : 0;
        j += order >= 0 ? 1 : 0;
        if (order == 0) {
            if (memcmp(then->digest.bytes, now->digest.bytes, TALLY_HASH_BYTES) == 0) continue;
            one.what = now->size < then->size ? "is shorter than the recorded file"
                       : now->size > then->size
                           ? "is longer than the recorded file"
                           : "has different content from the recorded file";
        }
        if (differences < DIFFERENCES_MAX) found[differences] = one;
        differences++;
    }
    return differences;
}

void folder_differences(struct output *output, const char *receipt,
                        const struct event_artifact *recorded,
                        const struct tally_manifest *manifest)
{
    const struct tally_manifest_file *files = NULL;
    struct difference found[DIFFERENCES_MAX];
    struct tally_diag diag = {""};
    struct arena *arena = NULL;
    char path[DISK_PATH_MAX];
    size_t count = 0;

    (void)snprintf(path, sizeof path, "%s.files", receipt);
    enum tally_err err = arena_open(0, &arena);
    if (err == TALLY_OK)
        err = file_list_read(path, recorded->files_root.bytes, arena, &files, &count, &diag);
    if (err == TALLY_OK) {
        const size_t differences = find_differences(files, count, manifest, found);

        for (size_t i = 0; i < differences && i < DIFFERENCES_MAX; i++)
            output_note(output, "%.400s %s", found[i].path, found[i].what);
        if (differences > DIFFERENCES_MAX)
            output_note(output, "and %zu more files", differences - DIFFERENCES_MAX);
    } else {
        output_note(
            output,
            "the recorded artifact has %llu files with %llu bytes, and the directory has "
            "%zu files with %llu bytes; the files that differ cannot be named without the "
            "file list that 'tally register' wrote: %s",
            (unsigned long long)recorded->file_count, (unsigned long long)recorded->size,
            manifest->files_count, (unsigned long long)manifest->size, diag.text);
    }
    arena_close(arena);
}
