/* Compares the files of two versions. */
#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "artifact/faults_internal.h"
#include "crypto/hash.h"
#include "diff/diff.h"
#include "diff/diff_side.h"
#include "output/out.h"

/* A path on both sides; a file is NULL on a side that lacks it. */
struct pair {
    const struct diff_side *sides[2];
    const struct tally_manifest_file *files[2];
};

struct json_t *diff_unknown(const struct diff_side *side, enum content_state state)
{
    const bool unread = side->restricted && state == CONTENT_MISSING;

    return json_pack("{s:s, s:s, s:s}", "state", "unknown", "reason",
                     unread ? "restricted" : content_state_word(state), "side", side->name);
}

static int by_path(const void *path, const void *file)
{
    return strcmp(path, ((const struct content_tensor_file *)file)->path);
}

const struct content_tensor_file *diff_tensor_file(const struct diff_side *side,
                                                   const char *path)
{
    return side->tensors.count == 0 ? NULL
                                    : bsearch(path, side->tensors.files, side->tensors.count,
                                              sizeof *side->tensors.files, by_path);
}

/* ---- one file ------------------------------------------------------------------------ */

/* If only the old text is unknown, the new one is still worth reading. */
static json_t *content_of(const struct pair *pair, const char *path)
{
    struct bytes texts[2] = {0};

    for (int i = 1; i >= 0; i--) {
        const struct diff_side *side = pair->sides[i];

        if (pair->files[i] == NULL) continue;
        const enum content_state state = contents_text(side->contents, path, &texts[i]);
        if (state == CONTENT_PRESENT) continue;
        json_t *unknown =
            diff_unknown(side, diff_tensor_file(side, path) != NULL ? CONTENT_BINARY : state);

        if (i == 0 && pair->files[1] != NULL)
            (void)json_object_set_new(unknown, "new_text",
                                      json_stringn((const char *)texts[1].data, texts[1].size));
        return unknown;
    }
    json_t *content = json_pack("{s:s, s:o}", "state", "shown", "hunks",
                                diff_lines.hunks(NULL, texts[0], texts[1]));

    if (pair->files[0] != NULL && pair->files[1] != NULL && faults_ends(path, ".json"))
        (void)json_object_update_new(content, compare_json(texts[0], texts[1], diff_lines));
    return content;
}

static json_t *metadata_of(const struct pair *pair)
{
    const json_t *values[2] = {NULL, NULL};

    for (int i = 1; i >= 0; i--) {
        const struct diff_side *side = pair->sides[i];

        if (pair->files[i] == NULL) continue;
        const struct content_tensor_file *file = diff_tensor_file(side, pair->files[i]->path);
        const enum content_state state = file != NULL ? file->metadata_state
                                         : side->tensors_state == CONTENT_PRESENT
                                             ? CONTENT_NOT_STORED
                                             : side->tensors_state;
        if (state != CONTENT_PRESENT) return diff_unknown(side, state);
        values[i] = file->metadata;
    }
    json_t *keys = compare_metadata(values[0], values[1], diff_lines);

    return keys == NULL ? diff_unknown(pair->sides[1], CONTENT_TOO_LARGE)
                        : json_pack("{s:s, s:o}", "state", "shown", "keys", keys);
}

static json_t *entry_of(const struct tally_manifest_file *file)
{
    return file == NULL ? NULL
                        : json_pack("{s:o, s:o}", "size", out_json_number(file->size), "sha256",
                                    out_json_hex(file->digest.bytes, TALLY_HASH_BYTES));
}

static json_t *change_of(const struct pair *pair)
{
    const char *path = pair->files[pair->files[0] == NULL ? 1 : 0]->path;
    const bool has_header = faults_ends(path, ".gguf") || faults_ends(path, ".safetensors") ||
                            diff_tensor_file(pair->sides[0], path) != NULL ||
                            diff_tensor_file(pair->sides[1], path) != NULL;

    return json_pack("{s:s, s:s, s:o*, s:o*, s:o, s:o*}", "path", path, "change",
                     compare_change(pair->files[0] != NULL, pair->files[1] != NULL), "from",
                     entry_of(pair->files[0]), "to", entry_of(pair->files[1]), "content",
                     content_of(pair, path), "metadata", has_header ? metadata_of(pair) : NULL);
}

/* ---- all files ----------------------------------------------------------------------- */

/* The name of a model's only tensor file often contains the version. Its header is then
 * compared with that of the file that it replaces. */
static void compare_renamed(const struct diff_side *from, const struct diff_side *to,
                            json_t *changes)
{
    if (from->tensors.count != 1 || to->tensors.count != 1) return;
    const struct tally_manifest_file old = {.path = from->tensors.files->path},
                                     new = {.path = to->tensors.files->path};
    json_t *added = NULL, *removed = NULL, *file = NULL;
    size_t i = 0;

    json_array_foreach(changes, i, file)
    {
        const char *path = out_text_in(file, "path");

        if (strcmp(path, old.path) == 0 && json_object_get(file, "to") == NULL) removed = file;
        if (strcmp(path, new.path) == 0 && json_object_get(file, "from") == NULL) added = file;
    }
    if (added == NULL || removed == NULL) return;
    json_t *metadata = metadata_of(&(struct pair){{from, to}, {&old, &new}});

    (void)json_object_set_new(metadata, "compared_with", json_string(old.path));
    (void)json_object_set_new(added, "metadata", metadata);
    (void)json_object_del(removed, "metadata");
}

struct json_t *diff_files(const struct diff_side *from, const struct diff_side *to)
{
    const struct diff_side *unknown = to->files_state != CONTENT_PRESENT ? to : from;
    const struct tally_manifest *old = &from->manifest, *new = &to->manifest;
    size_t i = 0, k = 0, unchanged = 0;

    if (from->artifact != NULL &&
        hash_equal(&from->artifact->files_root, &to->artifact->files_root))
        return json_pack("{s:s, s:o, s:[]}", "state", "same", "unchanged",
                         out_json_number(to->artifact->file_count), "changes");
    json_t *changes = json_array();

    if (unknown->files_state != CONTENT_PRESENT) {
        json_t *files = diff_unknown(unknown, unknown->files_state);

        (void)json_object_set_new(files, "changes", changes);
        return files;
    }
    while (i < old->files_count || k < new->files_count) {
        const int order = i == old->files_count ? 1
                          : k == new->files_count
                              ? -1
                              : strcmp(old->files[i].path, new->files[k].path);
        const struct pair pair = {
            {from, to},
            {order <= 0 ? &old->files[i++] : NULL, order >= 0 ? &new->files[k++] : NULL}};

        if (order == 0 && pair.files[0]->size == pair.files[1]->size &&
            memcmp(&pair.files[0]->digest, &pair.files[1]->digest, TALLY_HASH_BYTES) == 0) {
            unchanged++;
        } else if (json_array_append_new(changes, change_of(&pair)) != 0) {
            json_decref(changes);
            return NULL;
        }
    }
    compare_renamed(from, to, changes);
    return json_pack("{s:s, s:o, s:o}", "state", "different", "unchanged",
                     out_json_number(unchanged), "changes", changes);
}
