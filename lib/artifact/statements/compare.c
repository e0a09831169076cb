#include "artifact/statements/compare.h"

#include <stdlib.h>
#include <string.h>

#include "artifact/leftovers.h"
#include "artifact/manifest.h"
#include "crypto/hash.h"

/* One comparison. */
struct beside {
    const struct attest_view *view;
    const struct tally_manifest *manifest;
    const struct tally_manifest_file **by_digest; /* sorted by digest, then by base name */
    bool *matched, *named;                        /* indexed like the manifest's files */
};

/* ---- finding a file ------------------------------------------------------------------ */

/* Return the path's index in the manifest, which is in raw byte order, or files_count if it is
 * absent. */
static size_t find_path(const struct tally_manifest *manifest, const char *path)
{
    size_t low = 0, high = manifest->files_count;

    while (low < high) {
        const size_t middle = low + (high - low) / 2;
        const int order = strcmp(manifest->files[middle].path, path);

        if (order == 0) return middle;
        if (order < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return manifest->files_count;
}

/* "b" of "a/b". */
static const char *last_name(const char *path)
{
    const char *slash = strrchr(path, '/');

    return slash == NULL ? path : slash + 1;
}

static int order_of(const struct tally_manifest_file *file, const struct tally_hash *digest,
                    const char *name)
{
    const int order = memcmp(file->digest.bytes, digest->bytes, TALLY_HASH_BYTES);

    return order != 0 ? order : strcmp(last_name(file->path), name);
}

static int compare_digests(const void *a, const void *b)
{
    const struct tally_manifest_file *const *x = a, *const *y = b;

    return order_of(*x, &(*y)->digest, last_name((*y)->path));
}

/* Find the index of a file with this digest and, unless `name` is "", the same base name. */
static size_t find_digest(const struct beside *beside, const struct tally_hash *digest,
                          const char *name)
{
    const size_t count = beside->manifest->files_count;
    size_t low = 0, high = count;

    while (low < high) {
        const size_t middle = low + (high - low) / 2;

        if (order_of(beside->by_digest[middle], digest, name) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    if (low == count || !hash_equal(&beside->by_digest[low]->digest, digest)) return count;
    if (name[0] != '\0' && strcmp(last_name(beside->by_digest[low]->path), name) != 0)
        return count;
    return (size_t)(beside->by_digest[low] - beside->manifest->files);
}

/* ---- one file of the statement ------------------------------------------------------- */

static enum compare_match match_at(const struct beside *beside,
                                   const struct statement_file *file, size_t position)
{
    const struct tally_manifest_file *own = &beside->manifest->files[position];

    if (file->is_sha256)
        return hash_equal(&file->sha256, &own->digest) ? COMPARE_MATCHES : COMPARE_DIFFERS;
    if (file->size > 0 && file->size != own->size) return COMPARE_DIFFERS;
    if (file->claim == NULL) return COMPARE_NOT_COMPARED;
    return file->claim->holds ? COMPARE_MATCHES : COMPARE_DIFFERS;
}

/* Is the path, or one of its parent folders, a leftover (leftovers.h)? */
static bool is_leftover(const char *path)
{
    char above[MANIFEST_PATH_MAX];

    for (const char *slash = strchr(path, '/'); slash != NULL; slash = strchr(slash + 1, '/')) {
        const size_t size = (size_t)(slash - path);

        if (size >= sizeof above) return false;
        memcpy(above, path, size);
        above[size] = '\0';
        if (leftover(above, true, 0)) return true;
    }
    return leftover(path, false, 0);
}

static enum compare_match match(const struct beside *beside, const struct statement_file *file)
{
    const size_t count = beside->manifest->files_count;
    const bool is_model = beside->view->statement.is_model;
    const bool alone = strcmp(file->name, ".") == 0; /* a model that is one file */
    size_t position = find_path(beside->manifest, file->name);
    enum compare_match found = COMPARE_MISSING;

    if (position < count) {
        beside->named[position] = true;
        found = match_at(beside, file, position);
    } else if (is_model && is_leftover(file->name)) {
        return COMPARE_NO_PART;
    } else if (!file->is_sha256 && (alone || (file->claim == NULL && !is_model))) {
        found = COMPARE_NOT_COMPARED;
    }
    if (found != COMPARE_MATCHES && file->is_sha256 && (!is_model || alone)) {
        /* Search by digest. If the file at that path has other content, accept only a file with
         * the same base name. Empty files never count as a match. */
        position =
            find_digest(beside, &file->sha256, position < count ? last_name(file->name) : "");
        if (position < count && beside->manifest->files[position].size > 0)
            found = COMPARE_MATCHES;
    }
    if (found == COMPARE_MATCHES) beside->matched[position] = beside->named[position] = true;
    return found;
}

/* ---- files that it does not name ----------------------------------------------------- */

/* Is it this path, or below it? */
static bool is_below(const char *path, const char *folder)
{
    size_t size = strlen(folder);

    while (size > 0 && folder[size - 1] == '/') size--;
    return size > 0 && strncmp(path, folder, size) == 0 &&
           (path[size] == '\0' || path[size] == '/');
}

/* Do model signers exclude this file? They exclude git's files, the paths that the statement
 * ignores, and the signature itself. A statement in pieces also excludes empty files, which
 * have no pieces. */
static bool left_out(const struct beside *beside, const struct tally_manifest_file *file)
{
    static const char *const always[] = {".github", ".gitignore"}; /* and two leftovers */
    const struct statement *statement = &beside->view->statement;

    for (size_t i = 0; i < sizeof always / sizeof always[0]; i++)
        if (is_below(file->path, always[i])) return true;
    for (uint32_t i = 0; i < statement->ignored_count; i++)
        if (is_below(file->path, statement->ignored[i])) return true;
    return hash_equal(&file->digest, &beside->view->digest) ||
           (file->size == 0 && statement->in_pieces);
}

/* ---- all ----------------------------------------------------------------------------- */

static enum compare_answer answer(const struct beside *beside, const struct compared *compared)
{
    const uint32_t *counts = compared->counts;
    bool all_matched = !beside->view->statement.is_model;

    for (size_t i = 0; i < beside->manifest->files_count; i++)
        all_matched = all_matched && beside->matched[i];
    if (counts[COMPARE_DIFFERS] > 0) return COMPARE_OTHER;
    if (all_matched) return COMPARE_SAME; /* the other named files are stored elsewhere */
    if (counts[COMPARE_MISSING] > 0) return COMPARE_OTHER;
    if (compared->unsigned_count > 0) return COMPARE_OTHER;
    return counts[COMPARE_NOT_COMPARED] > 0 ? COMPARE_UNSURE : COMPARE_SAME;
}

enum tally_err compare_directory(const struct attest_view *view,
                                 const struct tally_manifest *manifest, struct arena *arena,
                                 struct compared *ret_compared)
{
    const struct statement *statement = &view->statement;
    const size_t count = manifest->files_count;
    struct beside beside = {.view = view, .manifest = manifest};
    struct compared compared = {.answer = COMPARE_SAME};
    enum compare_match *matches = arena_zalloc(arena, statement->files_count, sizeof *matches);

    beside.by_digest = arena_zalloc(arena, count, sizeof *beside.by_digest);
    beside.matched = arena_zalloc(arena, count, sizeof *beside.matched);
    beside.named = arena_zalloc(arena, count, sizeof *beside.named);
    if (matches == NULL || beside.by_digest == NULL || beside.matched == NULL ||
        beside.named == NULL)
        return TALLY_E_NO_MEMORY;
    for (size_t i = 0; i < count; i++) beside.by_digest[i] = &manifest->files[i];
    qsort(beside.by_digest, count, sizeof *beside.by_digest, compare_digests);
    for (uint32_t i = 0; i < statement->files_count; i++) {
        matches[i] = match(&beside, &statement->files[i]);
        compared.counts[matches[i]]++;
    }
    for (size_t i = 0; i < count; i++) {
        if (beside.named[i]) continue;
        compared.unnamed++;
        if (statement->is_model && !left_out(&beside, &manifest->files[i]))
            compared.unsigned_count++;
    }
    compared.matches = matches;
    compared.named = beside.named;
    if (statement->files_count > 0) compared.answer = answer(&beside, &compared);
    *ret_compared = compared;
    return TALLY_OK;
}
