#include "artifact/weights/behaviour.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "artifact/faults_internal.h"
#include "artifact/manifest.h"
#include "artifact/weights/documentation.h"
#include "crypto/hash.h"

enum { PATH_CAPACITY = 2 * MANIFEST_PATH_MAX, SHARDS_MAX = 99999 };

/* One file of the manifest. A set is represented by its first file. */
struct part {
    const struct tensor_file *tensors; /* NULL: the file counts byte for byte */
    bool omitted;       /* documentation, the index of a set, or a later file of a set */
    struct bytes label; /* the path under which the file or its set counts */
    bool is_set;
    struct tally_hash weights; /* of the set */
};

struct behaviour {
    const struct tally_manifest *manifest;
    struct arena *arena;
    struct part *parts; /* in the order of the manifest */
    size_t *chosen;     /* the positions of the files that may form the next set */
    size_t chosen_count;
    bool has_loose_index; /* a file that is named like an index describes no set */
};

struct behaviour *behaviour_begin(const struct tally_manifest *manifest, struct arena *arena)
{
    struct behaviour *behaviour = arena_alloc(arena, sizeof *behaviour);
    struct part *parts = arena_zalloc(arena, manifest->files_count, sizeof *parts);
    size_t *chosen = arena_zalloc(
        arena, SHARDS_MAX < manifest->files_count ? SHARDS_MAX : manifest->files_count,
        sizeof *chosen);

    if (behaviour == NULL || parts == NULL || chosen == NULL) return NULL;
    *behaviour = (struct behaviour){
        .manifest = manifest, .arena = arena, .parts = parts, .chosen = chosen};
    return behaviour;
}

void behaviour_add_file(struct behaviour *behaviour, const struct tally_manifest_file *file,
                        enum file_class class, const struct tensor_file *tensors)
{
    struct part *part = &behaviour->parts[file - behaviour->manifest->files];

    part->label = bytes_of(file->path, strlen(file->path));
    part->omitted = class == CLASS_OTHER && documentation_path(file->path);
    /* Under another name, a loader may read the bytes that the tensor digests leave out. */
    if (tensors != NULL && tensors->count > 0 &&
        (faults_ends(file->path, ".safetensors") || faults_ends(file->path, ".gguf")))
        part->tensors = tensors;
}

/* ---- sets ---------------------------------------------------------------------------- */

static int compare_hashes(const void *a, const void *b)
{
    return memcmp(a, b, sizeof(struct tally_hash));
}

static int compare_positions(const void *a, const void *b)
{
    const size_t x = *(const size_t *)a, y = *(const size_t *)b;

    return (x > y) - (x < y);
}

/* Sort the hashes and remove duplicates. Returns the number that remain. */
static size_t make_distinct(struct tally_hash *hashes, size_t all)
{
    size_t count = 0;

    qsort(hashes, all, sizeof *hashes, compare_hashes);
    for (size_t i = 0; i < all; i++)
        if (count == 0 || !hash_equal(&hashes[i], &hashes[count - 1]))
            hashes[count++] = hashes[i];
    return count;
}

/* Return the position of a tensor file that is in no set yet, or SIZE_MAX. */
static size_t find_free(const struct behaviour *behaviour, const char *path)
{
    const struct tally_manifest_file *file = manifest_find(behaviour->manifest, path);

    if (file == NULL) return SIZE_MAX;
    const size_t at = (size_t)(file - behaviour->manifest->files);
    const struct part *part = &behaviour->parts[at];

    return part->tensors != NULL && !part->omitted && !part->is_set ? at : SIZE_MAX;
}

static size_t count_tensors(const struct behaviour *behaviour)
{
    size_t count = 0;

    for (size_t i = 0; i < behaviour->chosen_count; i++)
        count += behaviour->parts[behaviour->chosen[i]].tensors->count;
    return count;
}

/* Make the chosen files a set, unless it could matter which of them holds what: two have a
 * tensor of the same name, or a later one has other settings than the first. */
static enum tally_err join_chosen(struct behaviour *behaviour)
{
    struct part *first = &behaviour->parts[behaviour->chosen[0]];
    const size_t all = count_tensors(behaviour);
    struct tally_hash *digests = malloc((2 * all + 1) * sizeof *digests);
    bool agree = true;

    if (digests == NULL) return TALLY_E_NO_MEMORY;
    for (size_t i = 0, at = 0; i < behaviour->chosen_count; i++) {
        const struct tensor_file *file = behaviour->parts[behaviour->chosen[i]].tensors;

        memcpy(digests + at, file->digests, file->count * sizeof *digests);
        memcpy(digests + all + at, file->names, file->count * sizeof *digests);
        at += file->count;
        agree = agree && (hash_is_zero(&file->settings) ||
                          hash_equal(&file->settings, &first->tensors->settings));
    }
    if (agree && make_distinct(digests + all, all) == all) {
        hash_tagged("tally/weights/v2", digests, make_distinct(digests, all) * sizeof *digests,
                    &first->weights);
        first->is_set = true;
        for (size_t i = 1; i < behaviour->chosen_count; i++)
            behaviour->parts[behaviour->chosen[i]].omitted = true;
    }
    free(digests);
    return TALLY_OK;
}

static bool has_only(const struct object *object, const char *one, const char *other)
{
    for (uint32_t i = 0; i < object->count; i++)
        if (strcmp(object->members[i].name, one) != 0 &&
            strcmp(object->members[i].name, other) != 0)
            return false;
    return true;
}

/* Returns TALLY_E_MALFORMED if the index states more than its map and sizes. */
static enum tally_err check_members(const struct object *root)
{
    const struct member *member = object_find(root, "metadata");
    struct object metadata = {0};

    if (!has_only(root, "metadata", "weight_map")) return TALLY_E_MALFORMED;
    if (member == NULL) return TALLY_OK;
    if (member->kind != JSON_KIND_OBJECT) return TALLY_E_MALFORMED;
    const enum tally_err err = object_read(member->text, root->arena, &metadata, NULL);

    if (err != TALLY_OK) return err;
    return has_only(&metadata, "total_size", "total_parameters") ? TALLY_OK : TALLY_E_MALFORMED;
}

/* Choose the file of one entry of a weight_map. TALLY_E_MALFORMED: it lacks that tensor. */
static enum tally_err choose_entry(struct behaviour *behaviour, const char *index,
                                   const struct member *entry, struct arena *arena)
{
    char path[PATH_CAPACITY];
    struct tally_hash tensor;

    if (entry->kind != JSON_KIND_STRING) return TALLY_E_MALFORMED;
    const char *name = object_string(entry->text, arena);

    if (name == NULL) return TALLY_E_NO_MEMORY;
    (void)snprintf(path, sizeof path, "%.*s%s", (int)(classify_name(index) - index), index,
                   name);
    const size_t at = strchr(name, '/') == NULL ? find_free(behaviour, path) : SIZE_MAX;

    if (at == SIZE_MAX) return TALLY_E_MALFORMED;
    const struct tensor_file *file = behaviour->parts[at].tensors;

    hash_sha256(entry->name, strlen(entry->name), &tensor);
    if (bsearch(&tensor, file->names, file->count, sizeof tensor, compare_hashes) == NULL)
        return TALLY_E_MALFORMED;
    for (size_t i = behaviour->chosen_count; i-- > 0;)
        if (behaviour->chosen[i] == at) return TALLY_OK;
    if (behaviour->chosen_count == SHARDS_MAX) return TALLY_E_MALFORMED;
    behaviour->chosen[behaviour->chosen_count++] = at;
    return TALLY_OK;
}

enum tally_err behaviour_add_index(struct behaviour *behaviour,
                                   const struct tally_manifest_file *index,
                                   const struct object *root, const struct object *map)
{
    static const char end[] = ".index.json";
    char label[PATH_CAPACITY];

    if (map->count == 0 || !faults_ends(index->path, ".safetensors.index.json"))
        return TALLY_OK;
    const size_t size = strlen(index->path) - (sizeof end - 1);
    enum tally_err err = check_members(root);

    behaviour->chosen_count = 0;
    for (uint32_t i = 0; i < map->count && err == TALLY_OK; i++)
        err = choose_entry(behaviour, index->path, &map->members[i], map->arena);
    if (err != TALLY_OK) return err == TALLY_E_NO_MEMORY ? err : TALLY_OK;
    qsort(behaviour->chosen, behaviour->chosen_count, sizeof *behaviour->chosen,
          compare_positions);
    (void)snprintf(label, sizeof label, "%.*s", (int)size, index->path);
    /* A loader prefers a file with the name of the set to the index. */
    const bool hidden =
        manifest_find(behaviour->manifest, label) != NULL &&
        (behaviour->chosen_count > 1 || find_free(behaviour, label) != behaviour->chosen[0]);
    struct part *first = &behaviour->parts[behaviour->chosen[0]];

    if (hidden || count_tensors(behaviour) != map->count) return TALLY_OK;
    err = join_chosen(behaviour);
    if (!first->is_set) return err;
    first->label = bytes_of(index->path, size);
    behaviour->parts[index - behaviour->manifest->files].omitted = true;
    return err;
}

/* Choose all shards if `path` is NAME-00001-of-NNNNN.SUFFIX and the others are present. */
static bool choose_numbered(struct behaviour *behaviour, const char *path)
{
    static const char first[] = "-00001-of-";
    enum { WIDTH = 5, SIZE = sizeof first - 1 + WIDTH };
    const char *name = classify_name(path), *dot = strrchr(name, '.');
    char shard[PATH_CAPACITY];

    if (dot - name < SIZE || strncmp(dot - SIZE, first, sizeof first - 1) != 0 ||
        strspn(dot - WIDTH, "0123456789") != WIDTH)
        return false;
    const size_t total = strtoul(dot - WIDTH, NULL, 10);

    for (behaviour->chosen_count = 0; behaviour->chosen_count < total;) {
        (void)snprintf(shard, sizeof shard, "%.*s-%05zu-of-%s", (int)(dot - SIZE - path), path,
                       behaviour->chosen_count + 1, dot - WIDTH);
        const size_t at = find_free(behaviour, shard);

        if (at == SIZE_MAX) return false;
        behaviour->chosen[behaviour->chosen_count++] = at;
    }
    return total > 0;
}

/* Put the remaining tensor files into sets. An index that describes no set may refer to any
 * file by its name, so each file then stays on its own. */
static enum tally_err join_remaining(struct behaviour *behaviour)
{
    const struct tally_manifest *manifest = behaviour->manifest;
    enum tally_err err = TALLY_OK;

    for (size_t i = 0; i < manifest->files_count; i++)
        if (!behaviour->parts[i].omitted && faults_is_index(manifest->files[i].path))
            behaviour->has_loose_index = true;
    for (size_t i = 0; i < manifest->files_count && err == TALLY_OK; i++) {
        const struct part *part = &behaviour->parts[i];

        if (part->tensors == NULL || part->omitted || part->is_set) continue;
        if (!behaviour->has_loose_index && choose_numbered(behaviour, manifest->files[i].path))
            err = join_chosen(behaviour);
        if (err != TALLY_OK || part->is_set) continue;
        behaviour->chosen[0] = i;
        behaviour->chosen_count = 1;
        err = join_chosen(behaviour);
    }
    return err;
}

/* ---- the digest ---------------------------------------------------------------------- */

/* The file name of a model's only weights selects nothing, so only their folder counts. */
static void drop_only_name(struct behaviour *behaviour, const struct weight_digests *weights)
{
    struct part *only = NULL;

    if (weights->primary_count != 1 || behaviour->has_loose_index) return;
    for (size_t i = 0; i < behaviour->manifest->files_count; i++) {
        struct part *part = &behaviour->parts[i];

        if (!part->is_set || !hash_equal(&part->weights, &weights->digests[0])) continue;
        if (only != NULL) return;
        only = part;
    }
    while (only != NULL && only->label.size > 0 &&
           only->label.data[only->label.size - 1] != '/')
        only->label.size--;
}

static void hash_part(const struct part *part, const struct tally_manifest_file *file,
                      struct tally_hash *ret_entry)
{
    struct tally_hash fields[3] = {[1] = part->is_set ? part->weights : file->digest};

    hash_sha256(part->label.data, part->label.size, &fields[0]);
    if (part->is_set) {
        fields[2] = part->tensors->settings;
        hash_tagged("tally/behaviour-set/v1", fields, sizeof fields, ret_entry);
    } else {
        hash_tagged("tally/behaviour-file/v1", fields, 2 * sizeof *fields, ret_entry);
    }
}

enum tally_err behaviour_finish(struct behaviour *behaviour, struct weight_digests *weights)
{
    const struct tally_manifest *manifest = behaviour->manifest;
    struct tally_hash *entries =
        arena_zalloc(behaviour->arena, manifest->files_count, sizeof *entries);
    size_t count = 0;

    if (entries == NULL) return TALLY_E_NO_MEMORY;
    const enum tally_err err = join_remaining(behaviour);

    if (err != TALLY_OK) return err;
    drop_only_name(behaviour, weights);
    for (size_t i = 0; i < manifest->files_count; i++)
        if (!behaviour->parts[i].omitted)
            hash_part(&behaviour->parts[i], &manifest->files[i], &entries[count++]);
    hash_tagged("tally/behaviour/v1", entries, make_distinct(entries, count) * sizeof *entries,
                &weights->behaviour);
    return TALLY_OK;
}
