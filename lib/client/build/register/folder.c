#include "client/build/register/folder.h"

#include <stdio.h>
#include <string.h>
#include <tally/inputs.h>

#include "artifact/faults.h"
#include "artifact/leftovers.h"
#include "artifact/location.h"
#include "artifact/manifest.h"

enum { SHOWN_MAX = 8, LIST_SIZE = 1024 };

/* Write the leftovers as a comma-separated list, and return their number. */
static size_t list_leftovers(const struct tally_manifest *manifest, char to[LIST_SIZE])
{
    size_t count = 0, at = 0;

    to[0] = '\0';
    for (size_t i = 0; i < manifest->ignored_count; i++) {
        if (leftover_always(manifest->ignored[i])) continue;
        if (count++ >= SHOWN_MAX || at >= LIST_SIZE) continue;
        at += (size_t)snprintf(to + at, LIST_SIZE - at, "%s%.100s", at == 0 ? "" : ", ",
                               manifest->ignored[i]);
    }
    if (count > SHOWN_MAX && at < LIST_SIZE)
        (void)snprintf(to + at, LIST_SIZE - at, " and %zu more", count - SHOWN_MAX);
    return count;
}

enum tally_err folder_read(const struct command_context *context, const char *directory,
                           const struct claims *claims, struct tally_manifest *ret_manifest)
{
    struct tally_diag diag = {""};
    const enum tally_err err = manifest_read_claims(directory, claims, context->progress,
                                                    context->context, ret_manifest, &diag);

    if (context->progress != NULL) context->progress(context->context, 0, 0);
    return err == TALLY_OK ? TALLY_OK : context_fail(context, err, &diag);
}

enum tally_err folder_or_file_read(const struct command_context *context, const char *path,
                                   struct tally_manifest *ret_manifest)
{
    struct tally_diag diag = {""};
    char directory[DISK_PATH_MAX];

    if (!manifest_is_file(path, directory))
        return folder_read(context, path, NULL, ret_manifest);
    const enum tally_err err = tally_manifest_read_file(path, context->progress,
                                                        context->context, ret_manifest, &diag);

    if (context->progress != NULL) context->progress(context->context, 0, 0);
    return err == TALLY_OK ? TALLY_OK : context_fail(context, err, &diag);
}

void folder_tell(const struct command_context *context, const struct tally_manifest *manifest)
{
    char list[LIST_SIZE];

    if (list_leftovers(manifest, list) == 0) return;
    context_note(context, "ignoring files that other programs left in the folder: %s", list);
    for (size_t i = 0; i < manifest->ignored_count; i++) {
        if (!leftover_runs(manifest->ignored[i])) continue;
        context_note(
            context,
            "warning: Python may run %.200s instead of the source files beside it; remove it",
            manifest->ignored[i]);
        return;
    }
}

bool folder_with_leftovers(const char *directory, const struct tally_manifest *manifest,
                           struct tally_manifest *ret_whole)
{
    char list[LIST_SIZE];

    return list_leftovers(manifest, list) > 0 &&
           manifest_read_whole(directory, manifest, ret_whole, NULL) == TALLY_OK;
}

const struct tally_manifest *folder_recorded(const struct command_context *context,
                                             const char *directory,
                                             const struct tally_manifest *manifest,
                                             const uint8_t *recorded,
                                             struct tally_manifest *ret_whole)
{
    char list[LIST_SIZE];

    if (memcmp(manifest->root.bytes, recorded, TALLY_HASH_BYTES) == 0) return manifest;
    if (!folder_with_leftovers(directory, manifest, ret_whole) ||
        memcmp(ret_whole->root.bytes, recorded, TALLY_HASH_BYTES) != 0)
        return NULL;
    (void)list_leftovers(manifest, list);
    context_note(
        context,
        "an older release recorded this artifact and included these files, so they are "
        "included here too: %s",
        list);
    return ret_whole;
}

/* ---- faults -------------------------------------------------------------------------- */

enum tally_err folder_check(const struct command_context *context, const char *directory,
                            const struct tally_manifest *manifest, bool note)
{
    const bool any = context_flag(context, "any-files");
    struct faults *faults = NULL;
    struct tally_diag diag = {""};
    struct arena *arena = NULL;
    enum tally_err refused = TALLY_OK;
    uint32_t told = 0;
    char parent[DISK_PATH_MAX];

    if (!location_is_virtual(directory) && manifest_is_file(directory, parent))
        directory = parent;
    enum tally_err err = arena_open(0, &arena);
    if (err == TALLY_OK) faults = arena_alloc(arena, sizeof *faults);
    err = faults == NULL ? TALLY_E_NO_MEMORY
                         : faults_find(directory, manifest, arena, faults, &diag);
    for (uint32_t i = 0; err == TALLY_OK && i < faults->count; i++) {
        const struct fault *fault = &faults->list[i];
        const bool refuse = !note && refused == TALLY_OK && fault->err != TALLY_OK &&
                            (fault->err == TALLY_E_MALFORMED || !any);

        if (refuse)
            refused = context_failf(context, fault->err, "%.400s: %s", fault->path, fault->why);
        else if (told++ < SHOWN_MAX)
            context_note(context, "%.400s: %s", fault->path, fault->why);
    }
    if (told > SHOWN_MAX)
        context_note(context, "more files have problems; only the first %d are shown",
                     SHOWN_MAX);
    arena_close(arena);
    return err == TALLY_OK ? refused : context_fail(context, err, &diag);
}
