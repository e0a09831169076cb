#include "client/build/register/contents_tensors.h"

#include <ctype.h>
#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "artifact/weights/digests.h"
#include "base/text/out_values.h"
#include "crypto/hash.h"

/* A listed file, with the members that it adds to a weight digest. */
struct member {
    struct content_tensor_file *file;
    struct tally_hash *digests;
};

enum content_state contents_stated(const struct json_t *object)
{
    const char *word = json_string_value(json_object_get(object, "state"));

    for (int state = CONTENT_WITHHELD; word != NULL && state <= CONTENT_BINARY; state++)
        if (strcmp(word, content_state_word((enum content_state)state)) == 0)
            return (enum content_state)state;
    return CONTENT_DAMAGED;
}

/* ---- parsing ------------------------------------------------------------------------- */

static enum content_state parse_tensor(const json_t *json, struct arena *arena,
                                       struct content_tensor *tensor,
                                       struct tally_hash *ret_digest)
{
    const json_t *dimensions = json_object_get(json, "shape");
    struct tally_hash description;

    tensor->name = json_string_value(json_object_get(json, "name"));
    tensor->dtype = json_string_value(json_object_get(json, "dtype"));
    if (tensor->name == NULL || tensor->dtype == NULL || !json_is_array(dimensions) ||
        json_array_size(dimensions) > TENSOR_RANK_MAX ||
        !out_hash_in(json, "data", &tensor->data))
        return CONTENT_DAMAGED;
    struct tensor_entry entry = {.name = bytes_of(tensor->name, strlen(tensor->name)),
                                 .dtype = bytes_of(tensor->dtype, strlen(tensor->dtype)),
                                 .rank = (uint32_t)json_array_size(dimensions)};
    uint64_t *shape = arena_zalloc(arena, entry.rank, sizeof *shape);

    if (shape == NULL) return CONTENT_UNREADABLE;
    for (uint32_t i = 0; i < entry.rank; i++) {
        const json_t *dimension = json_array_get(dimensions, i);

        if (!json_is_integer(dimension) || json_integer_value(dimension) < 0)
            return CONTENT_DAMAGED;
        shape[i] = entry.shape[i] = (uint64_t)json_integer_value(dimension);
    }
    tensor->rank = entry.rank;
    tensor->shape = shape;
    tensors_describe(&entry, &description);
    tensors_digest(&description, &tensor->data, ret_digest);
    return CONTENT_PRESENT;
}

static enum content_state parse_file(const json_t *json, struct arena *arena,
                                     struct member *member)
{
    struct content_tensor_file *file = member->file;
    const json_t *list = json_object_get(json, "tensors");
    const json_t *metadata = json_object_get(json, "metadata");
    struct content_tensor *tensors =
        arena_zalloc(arena, json_array_size(list), sizeof *tensors);

    file->format = json_string_value(json_object_get(json, "format"));
    file->count = json_array_size(list);
    file->tensors = tensors;
    file->metadata = json_is_object(metadata) ? metadata : NULL;
    file->metadata_state = file->metadata != NULL ? CONTENT_PRESENT : contents_stated(json);
    member->digests = arena_zalloc(arena, file->count, sizeof *member->digests);
    if (tensors == NULL || member->digests == NULL) return CONTENT_UNREADABLE;
    if (!json_is_array(list) || file->format == NULL ||
        (strcmp(file->format, "gguf") != 0 && strcmp(file->format, "safetensors") != 0))
        return CONTENT_DAMAGED;
    for (size_t i = 0; i < file->count; i++) {
        const enum content_state state =
            parse_tensor(json_array_get(list, i), arena, &tensors[i], &member->digests[i]);

        if (state != CONTENT_PRESENT) return state;
        if (i > 0 && strcmp(tensors[i - 1].name, tensors[i].name) >= 0) return CONTENT_DAMAGED;
    }
    return CONTENT_PRESENT;
}

/* ---- weight digests ------------------------------------------------------------------ */

/* Orders files by their paths without the digits, so that the shards of a set are adjacent. */
static int by_set(const void *a, const void *b)
{
    const unsigned char *x = (const unsigned char *)((const struct member *)a)->file->path;
    const unsigned char *y = (const unsigned char *)((const struct member *)b)->file->path;

    for (;; x++, y++) {
        while (isdigit(*x)) x++;
        while (isdigit(*y)) y++;
        if (*x != *y || *x == '\0') return (int)*x - (int)*y;
    }
}

/* Marks the files and the event's digest if they agree. Returns false without memory. */
static bool match(const struct member *members, size_t count,
                  const struct event_artifact *artifact, bool *matched)
{
    struct weight_digests weights = {0};
    struct digests digests = {0};

    for (size_t i = 0; i < count; i++)
        digests_add(&digests, &(struct tally_manifest_file){.path = members[i].file->path},
                    &(struct tensor_file){.digests = members[i].digests,
                                          .count = members[i].file->count},
                    RANK_LOADED);
    digests_close_set(&digests);
    if (digests_finish(&digests, &weights) != TALLY_OK) return false;
    for (uint32_t k = 0; weights.count > 0 && k < artifact->digests_count; k++) {
        if (!hash_equal(&artifact->digests[k], &weights.digests[0])) continue;
        matched[k] = true;
        for (size_t i = 0; i < count; i++) members[i].file->matches_digest = true;
    }
    return true;
}

static bool match_all(struct member *members, const struct event_artifact *artifact,
                      struct arena *arena, struct content_tensors *tensors)
{
    bool *matched = arena_zalloc(arena, artifact->digests_count, sizeof *matched);
    const size_t count = tensors->count;
    bool good = matched != NULL;

    qsort(members, count, sizeof *members, by_set);
    for (size_t first = 0, end = 0; good && first < count; first = end) {
        for (; good && end < count && by_set(&members[first], &members[end]) == 0; end++)
            good = match(&members[end], 1, artifact, matched);
        if (good && end - first > 1)
            good = match(&members[first], end - first, artifact, matched);
    }
    tensors->complete = good && artifact->primary_count > 0;
    for (uint32_t k = 0; tensors->complete && k < artifact->primary_count; k++)
        tensors->complete = matched[k];
    for (size_t i = 0; tensors->complete && i < count; i++)
        tensors->complete = members[i].file->matches_digest;
    return good;
}

enum content_state contents_tensors_parse(const struct json_t *files,
                                          const struct tally_manifest *manifest,
                                          const struct event_artifact *artifact,
                                          struct arena *arena,
                                          struct content_tensors *ret_tensors)
{
    const size_t count = json_object_size(files);
    struct content_tensor_file *listed = arena_zalloc(arena, count, sizeof *listed);
    struct member *members = arena_zalloc(arena, count, sizeof *members);
    size_t found = 0;

    if (listed == NULL || members == NULL) return CONTENT_UNREADABLE;
    for (size_t i = 0; i < manifest->files_count && found < count; i++) {
        const json_t *json = json_object_get(files, manifest->files[i].path);

        if (json == NULL) continue;
        listed[found].path = manifest->files[i].path;
        members[found].file = &listed[found];
        const enum content_state state = parse_file(json, arena, &members[found++]);
        if (state != CONTENT_PRESENT) return state;
    }
    if (found != count) return CONTENT_DAMAGED;
    *ret_tensors = (struct content_tensors){.count = count, .files = listed};
    return match_all(members, artifact, arena, ret_tensors) ? CONTENT_PRESENT
                                                            : CONTENT_UNREADABLE;
}
