/* Notices changed files by their stamps, and hashes only those whose stamps differ.
 *
 * Invariant: each of `stamps` was taken before that file was last found to have the manifest's
 * digest. A write at any later time therefore shows as a difference. */
#include "artifact/changes.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "artifact/leftovers.h"
#include "artifact/location.h"
#include "artifact/manifest.h"
#include "artifact/ollama.h"
#include "base/count.h"
#include "base/fail.h"
#include "base/os/clock.h"
#include "base/scoped.h"
#include "crypto/hash.h"

enum {
    LISTING_FACTOR = 200, /* the pause after a listing is this much longer than the listing */
    PAUSE_MS_MAX = 10000,
};

struct tally_changes {
    struct arena *arena;
    const char *location;
    struct tally_manifest manifest; /* without files if they are not known */
    struct file_stamp *stamps;      /* one for each of them; zeros: it is not known */
    bool ignores_inodes;            /* the file system does not keep them stable */

    struct tally_hash judged; /* the listing to which `differs` applies */
    bool differs;
    struct tally_hash seen;     /* the last other listing */
    bool is_waiting;            /* for the folder to become quiet */
    uint64_t first_ms, last_ms; /* the first and the last difference of that wait */
    uint64_t next_ms, hashed;
};

/* ---- listings ---- */

/* Release 0.1.0 recorded ignored files, so a manifest may have some. */
static bool counts(const struct tally_manifest_file *file)
{
    return !leftover_covers(file->path, file->size);
}

static struct tally_hash digest_listing(const struct tally_manifest *files,
                                        const struct file_stamp *stamps, bool ignores_inodes)
{
    struct tally_hash digest;
    struct hash_state state;

    hash_begin(&state);
    for (size_t i = 0; i < files->files_count; i++) {
        struct file_stamp stamp = stamps[i];

        if (!counts(&files->files[i])) continue;
        if (ignores_inodes) stamp.inode = 0;
        hash_update(&state, files->files[i].path, strlen(files->files[i].path) + 1);
        hash_update(&state, &stamp, sizeof stamp);
    }
    hash_finish(&state, &digest);
    return digest;
}

/* After an error, the result has no files. TALLY_E_NOT_FOUND: nothing can be loaded there. */
static enum tally_err list(const char *location, struct tally_manifest *ret_files)
{
    const struct manifest_options options = {.how.directory = location, .only_lists = true};
    const enum tally_err err = manifest_read(&options, ret_files, nullptr);

    if (err != TALLY_E_IO) return err;
    const int root = location_open_root(location);

    if (root >= 0) (void)close(root);
    return root >= 0 || errno == EACCES ? err : TALLY_E_NOT_FOUND; /* as in a server's outage */
}

struct tally_hash changes_listing_of(const struct tally_manifest *manifest)
{
    const struct file_stamp *stamps = manifest_stamps(manifest);

    return stamps == nullptr ? (struct tally_hash){} : digest_listing(manifest, stamps, false);
}

struct tally_hash changes_listing_now(const char *location)
{
    SCOPED(tally_manifest_free) struct tally_manifest files = {};

    (void)list(location, &files);
    return digest_listing(&files, manifest_stamps(&files), false);
}

/* Takes the stamps of the files that both have. */
static void adopt_stamps(struct tally_changes *changes, const struct tally_manifest *from)
{
    const struct file_stamp *stamps = manifest_stamps(from);

    for (size_t i = 0; stamps != nullptr && i < from->files_count; i++) {
        const struct tally_manifest_file *own =
            manifest_find(&changes->manifest, from->files[i].path);

        if (own != nullptr) changes->stamps[own - changes->manifest.files] = stamps[i];
    }
    changes->judged =
        digest_listing(&changes->manifest, changes->stamps, changes->ignores_inodes);
}

/* ---- comparing ---- */

static bool has_same_sizes(const struct tally_manifest *manifest,
                           const struct tally_manifest *listed)
{
    size_t count = 0;

    for (size_t i = 0; i < manifest->files_count; i++) {
        const struct tally_manifest_file *own = &manifest->files[i];
        const struct tally_manifest_file *now = manifest_find(listed, own->path);

        if (!counts(own)) continue;
        if (now == nullptr || now->size != own->size) return false;
        count++;
    }
    return count == listed->files_count;
}

/* Lists the files whose stamps are unchanged, with their digests. */
static enum tally_err find_untouched(const struct tally_changes *changes,
                                     const struct tally_manifest *listed, struct arena *arena,
                                     struct tally_manifest *ret_untouched)
{
    struct tally_manifest_file *files = arena_zalloc(arena, listed->files_count, sizeof *files);

    if (files == nullptr) return TALLY_E_NO_MEMORY;
    *ret_untouched = (struct tally_manifest){.files = files};
    for (size_t i = 0; i < listed->files_count; i++) {
        const struct tally_manifest_file *own =
            manifest_find(&changes->manifest, listed->files[i].path);
        const struct file_stamp *before = &changes->stamps[own - changes->manifest.files];
        struct file_stamp now = manifest_stamps(listed)[i];

        if (changes->ignores_inodes) now.inode = before->inode;
        if (memcmp(&now, before, sizeof now) == 0) files[ret_untouched->files_count++] = *own;
    }
    return TALLY_OK;
}

static enum tally_err compare(struct tally_changes *changes,
                              const struct tally_manifest *listed, bool *ret_differs)
{
    struct tally_manifest untouched;
    const struct manifest_options options = {.how.directory = changes->location,
                                             .known = &untouched};
    SCOPED(tally_manifest_free) struct tally_manifest now = {};

    *ret_differs = !has_same_sizes(&changes->manifest, listed);
    if (*ret_differs) return TALLY_OK;
    SCOPED_ARENA(arena, nullptr);
    TRY(find_untouched(changes, listed, arena, &untouched));
    changes->hashed += listed->files_count - untouched.files_count;
    TRY(manifest_read(&options, &now, nullptr));
    *ret_differs = !has_same_sizes(&changes->manifest, &now);
    for (size_t i = 0; i < now.files_count && !*ret_differs; i++)
        *ret_differs =
            !hash_equal(&now.files[i].digest,
                        &manifest_find(&changes->manifest, now.files[i].path)->digest);
    return TALLY_OK;
}

static bool has_same_listing(const struct tally_changes *changes,
                             const struct tally_manifest *listed, bool ignores_inodes)
{
    const struct tally_hash before =
        digest_listing(&changes->manifest, changes->stamps, ignores_inodes);
    const struct tally_hash now =
        digest_listing(listed, manifest_stamps(listed), ignores_inodes);

    return hash_equal(&before, &now);
}

/* The same files under other inodes, but with their old change times, show a file system that
 * invents inodes. */
static void accept_files(struct tally_changes *changes, const struct tally_manifest *listed)
{
    if (has_same_listing(changes, listed, true) && !has_same_listing(changes, listed, false))
        changes->ignores_inodes = true;
    adopt_stamps(changes, listed);
}

/* ---- looking ---- */

static bool is_overdue(const struct tally_changes *changes, uint64_t now_ms)
{
    return now_ms - changes->first_ms >= CHANGES_PATIENCE_MS;
}

/* Takes a listing that has not been judged. Returns true if that is due. */
static bool has_waited(struct tally_changes *changes, const struct tally_hash *listing,
                       uint64_t now_ms)
{
    if (!changes->is_waiting) changes->first_ms = now_ms;
    if (!changes->is_waiting || !hash_equal(listing, &changes->seen)) changes->last_ms = now_ms;
    changes->is_waiting = true;
    changes->seen = *listing;
    return now_ms - changes->last_ms >= CHANGES_QUIET_MS || is_overdue(changes, now_ms);
}

bool changes_look_at(struct tally_changes *changes, uint64_t now_ms)
{
    SCOPED(tally_manifest_free) struct tally_manifest listed = {};
    enum tally_err err = list(changes->location, &listed);
    const struct tally_hash listing =
        digest_listing(&listed, manifest_stamps(&listed), changes->ignores_inodes);
    bool differs = true;

    if (err == TALLY_E_NOT_FOUND || hash_equal(&listing, &changes->judged)) {
        changes->is_waiting = false;
        return changes->differs;
    }
    if (!has_waited(changes, &listing, now_ms)) return changes->differs;
    if (err == TALLY_OK) err = compare(changes, &listed, &differs);
    changes->last_ms = now_ms;
    if (err != TALLY_OK && !is_overdue(changes, now_ms)) return changes->differs;
    changes->is_waiting = false;
    changes->differs = differs || err != TALLY_OK;
    changes->judged = listing;
    if (!changes->differs) accept_files(changes, &listed);
    return changes->differs;
}

bool tally_changes_look(struct tally_changes *changes)
{
    const uint64_t began_ms = clock_monotonic_ms();

    if (began_ms < changes->next_ms) return changes->differs;
    const bool differs = changes_look_at(changes, began_ms);
    const uint64_t now_ms = clock_monotonic_ms();

    /* An idle gate spends little time even on a folder of very many files. */
    changes->next_ms =
        changes->is_waiting
            ? 0
            : now_ms + min_u64(LISTING_FACTOR * (now_ms - began_ms), PAUSE_MS_MAX);
    return differs;
}

/* ---- opening ---- */

const char *changes_anchor(const char *location, struct arena *arena)
{
    char here[PATH_MAX];

    if (location[0] == '/' || ollama_is_named(location) || getcwd(here, sizeof here) == nullptr)
        return arena_strdup(arena, location);
    return arena_printf(arena, "%s/%s", here, location);
}

static enum tally_err keep_origin(struct tally_changes *changes,
                                  const struct changes_origin *origin)
{
    SCOPED(tally_manifest_free) struct tally_manifest copy = {};

    changes->judged = origin->listing;
    if (origin->manifest == nullptr || origin->manifest->files_count == 0) return TALLY_OK;
    changes->stamps =
        arena_zalloc(changes->arena, origin->manifest->files_count, sizeof *changes->stamps);
    if (changes->stamps == nullptr) return TALLY_E_NO_MEMORY;
    TRY(manifest_keep(origin->manifest, changes->arena, &changes->manifest));
    if (origin->is_copy) (void)list(changes->location, &copy);
    adopt_stamps(changes, origin->is_copy ? &copy : origin->manifest);
    return TALLY_OK;
}

enum tally_err changes_open(const char *location, const struct changes_origin *origin,
                            struct tally_changes **ret_changes)
{
    SCOPED_ARENA(arena, nullptr);
    struct tally_changes *changes = arena_zalloc(arena, 1, sizeof *changes);

    if (changes == nullptr) return TALLY_E_NO_MEMORY;
    changes->arena = arena;
    changes->location = changes_anchor(location, arena);
    if (changes->location == nullptr) return TALLY_E_NO_MEMORY;
    TRY(keep_origin(changes, origin));
    arena = nullptr; /* the caller owns it now */
    *ret_changes = changes;
    return TALLY_OK;
}

enum tally_err tally_changes_open(const struct tally_gate_files *files,
                                  struct tally_changes **ret_changes, struct tally_diag *diag)
{
    if (files->directory == nullptr || files->manifest == nullptr)
        return fail(diag, TALLY_E_INVALID, "files need a directory and a manifest");
    const struct changes_origin origin = {
        files->manifest,
        .is_copy = manifest_is_from_elsewhere(files->manifest, files->directory)};

    return changes_open(files->directory, &origin, ret_changes);
}

const struct tally_manifest *changes_manifest(const struct tally_changes *changes)
{
    return changes->manifest.files_count > 0 ? &changes->manifest : nullptr;
}

uint64_t changes_hashed(const struct tally_changes *changes)
{
    return changes->hashed;
}

bool changes_ignores_inodes(const struct tally_changes *changes)
{
    return changes->ignores_inodes;
}

void tally_changes_close(struct tally_changes *changes)
{
    if (changes != nullptr) arena_close(changes->arena);
}
