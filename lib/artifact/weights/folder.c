/* Computes the weight digests and the behaviour digest of a model folder, as
 * docs/spec/formats.md defines them.
 *
 * A weight digest covers one set of files: those that an index names, numbered shards, or the
 * files of one format in one directory. The behaviour digest covers everything that can affect
 * the model's output. A gate refuses files whose digest differs from the registered one, so
 * the result for a folder must never change. Indexes, and files that are read a second time,
 * are compared with their digests in the manifest. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "artifact/file_names.h"
#include "artifact/formats/onnx.h"
#include "artifact/location.h"
#include "artifact/manifest.h"
#include "artifact/object.h"
#include "artifact/weights.h"
#include "artifact/weights/classify.h"
#include "artifact/weights/digests.h"
#include "artifact/weights/reuse.h"
#include "base/count.h"
#include "base/fail.h"
#include "base/os/file.h"
#include "base/text/text.h"
#include "crypto/hash.h"

/* ---- the behaviour digest: files ------------------------------------------------------- */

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
    uint32_t *chosen;   /* the positions of the files that may form the next set */
    size_t chosen_count;
    bool has_loose_index; /* a file that is named like an index describes no set */
};

/* ---- the behaviour digest: sets -------------------------------------------------------- */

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
    if (agree && digests_distinct(digests + all, all) == all) {
        hash_tagged("tally/weights/v2", digests,
                    digests_distinct(digests, all) * sizeof *digests, &first->weights);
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
    struct object metadata = {0};

    if (!has_only(root, "metadata", "weight_map")) return TALLY_E_MALFORMED;
    if (object_find(root, "metadata") == NULL) return TALLY_OK;
    const enum tally_err err = object_child(root, "metadata", &metadata);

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
    (void)snprintf(path, sizeof path, "%.*s%s", (int)file_folder_size(index), index, name);
    const size_t at = strchr(name, '/') == NULL ? find_free(behaviour, path) : SIZE_MAX;

    if (at == SIZE_MAX) return TALLY_E_MALFORMED;
    const struct tensor_file *file = behaviour->parts[at].tensors;

    hash_sha256(entry->name, strlen(entry->name), &tensor);
    if (bsearch(&tensor, file->names, file->count, sizeof tensor, hash_compare) == NULL)
        return TALLY_E_MALFORMED;
    for (size_t i = behaviour->chosen_count; i-- > 0;)
        if (behaviour->chosen[i] == at) return TALLY_OK;
    if (behaviour->chosen_count == SHARDS_MAX) return TALLY_E_MALFORMED;
    behaviour->chosen[behaviour->chosen_count++] = (uint32_t)at;
    return TALLY_OK;
}

/* Describe each index that has a weight_map, in the order of the manifest. `root` is the whole
 * index. Errors: TALLY_E_NO_MEMORY. */
static enum tally_err behaviour_add_index(struct behaviour *behaviour,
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
    qsort(behaviour->chosen, behaviour->chosen_count, sizeof *behaviour->chosen, compare_u32);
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
    const char *name = text_last_segment(path), *dot = strrchr(name, '.');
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
        behaviour->chosen[behaviour->chosen_count++] = (uint32_t)at;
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
        behaviour->chosen[0] = (uint32_t)i;
        behaviour->chosen_count = 1;
        err = join_chosen(behaviour);
    }
    return err;
}

/* ---- the behaviour digest: the result -------------------------------------------------- */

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

/* Set weights->behaviour; the weight digests must be complete. Errors: TALLY_E_NO_MEMORY. */
static enum tally_err behaviour_finish(struct behaviour *behaviour,
                                       struct weight_digests *weights)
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
    hash_tagged("tally/behaviour/v1", entries,
                digests_distinct(entries, count) * sizeof *entries, &weights->behaviour);
    return TALLY_OK;
}

/* ---- weight digests: files ------------------------------------------------------------- */

enum { INDEX_SIZE_MAX = 256 * 1024 * 1024, GRAPH_SIZE_MAX = 64 * 1024 * 1024 };

/* One file of the manifest. */
struct item {
    const struct tally_manifest_file *file;
    const struct tensor_file *tensors;       /* NULL: its SHA-256 stands for it */
    const struct tally_manifest_file *index; /* the last index that named it, or NULL */
    const char *group; /* equal for files that form a set; NULL: it holds no weights */
    enum file_class class;
    enum digest_rank rank;
    bool shard; /* the group is a set of numbered shards */
};

struct folder {
    const char *directory;
    const struct tally_manifest *manifest;
    struct tally_diag *diag;
    int root;
    struct arena *arena;
    struct item *items; /* in the order of the manifest, until add_groups() sorts them */
    struct digests digests;
    struct behaviour behaviour;
    bool follows;   /* graphs are told from their weights */
    bool has_graph; /* one was found */
};

static enum tally_err fail_changed(const struct folder *folder, const char *path)
{
    return fail(folder->diag, TALLY_E_MISMATCH,
                "%s/%s: the file changed while the folder was being read; try again",
                folder->directory, path);
}

/* Fill the table, and confirm that the files are still those of the manifest. A tensor file
 * that is remembered is not read. */
static enum tally_err read_tensors(struct folder *folder, struct tensors *tensors,
                                   struct manifest_hash how)
{
    const struct tally_manifest *manifest = folder->manifest;
    struct tally_manifest_file *files =
        arena_zalloc(folder->arena, manifest->files_count, sizeof *files);
    struct tally_hash *expected =
        arena_zalloc(folder->arena, manifest->files_count, sizeof *expected);
    size_t count = 0;

    if (files == NULL || expected == NULL) return TALLY_E_NO_MEMORY;
    for (size_t i = 0; i < manifest->files_count; i++) {
        const struct tally_manifest_file *file = &manifest->files[i];

        if (reuse_recall(file, tensors)) continue;
        how.size += file->size;
        expected[count] = file->digest;
        files[count++] = *file;
    }
    how.root = folder->root;
    how.directory = folder->directory;
    const enum tally_err err =
        count == 0 ? TALLY_OK : manifest_hash(&how, files, count, folder->diag);

    for (size_t i = 0; err == TALLY_OK && i < count; i++) {
        if (!hash_equal(&files[i].digest, &expected[i]))
            return fail_changed(folder, files[i].path);
        reuse_remember(&files[i], tensors);
    }
    return err;
}

/* Give a file its rank and its group, if it can hold weights. Files that are not numbered
 * shards are grouped by directory, format and rank. */
static enum tally_err assign_group(struct folder *folder, struct item *item)
{
    const char *path = item->file->path;
    size_t at = 0, width = 0;

    if (item->tensors != NULL ? item->tensors->count == 0 : item->class == CLASS_OTHER)
        return TALLY_OK;
    const bool checkpoint = classify_is_checkpoint(path);
    const bool auxiliary = classify_is_auxiliary(folder->manifest, path);

    if (checkpoint && auxiliary && item->tensors == NULL) return TALLY_OK;
    item->rank = auxiliary                                   ? RANK_AUXILIARY
                 : checkpoint || item->class == CLASS_BINARY ? RANK_CONTAINED
                                                             : RANK_LOADED;
    item->shard = classify_is_shard(folder->manifest, path, &at, &width);
    if (item->shard) /* no path has two slashes in a row */
        item->group = arena_printf(folder->arena, "%.*s//%s", (int)at, path, path + at + width);
    else
        item->group = arena_printf(folder->arena, "%.*s%d%d", (int)file_folder_size(path), path,
                                   (int)item->class, (int)item->rank);
    return item->group == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;
}

/* ---- weight digests: sets -------------------------------------------------------------- */

/* Return the item that `by` names, relative to itself, unless `by` has named it before. */
static struct item *named_item(const struct folder *folder,
                               const struct tally_manifest_file *by, struct bytes name)
{
    char path[PATH_CAPACITY];

    (void)snprintf(path, sizeof path, "%.*s%.*s", (int)file_folder_size(by->path), by->path,
                   (int)name.size, (const char *)name.data);
    const struct tally_manifest_file *file = manifest_find(folder->manifest, path);
    struct item *item = file == NULL ? NULL : &folder->items[file - folder->manifest->files];

    return item == NULL || item->index == by ? NULL : item;
}

/* Add the files that the weight_map of an index names, as one set. */
static enum tally_err add_weight_map(struct folder *folder,
                                     const struct tally_manifest_file *index,
                                     const struct object *map)
{
    for (uint32_t i = 0; i < map->count; i++) {
        if (map->members[i].kind != JSON_KIND_STRING) continue;
        const char *name = object_string(map->members[i].text, map->arena);

        if (name == NULL) return TALLY_E_NO_MEMORY;
        struct item *item = named_item(folder, index, text_bytes(name));

        if (item == NULL || item->group == NULL) continue;
        item->index = index;
        digests_add(&folder->digests, item->file, item->tensors, item->rank);
    }
    digests_close_set(&folder->digests);
    return TALLY_OK;
}

/* The caller frees *ret_data, also after an error. */
static enum tally_err read_file(const struct folder *folder,
                                const struct tally_manifest_file *file, size_t size_max,
                                uint8_t **ret_data, size_t *ret_size)
{
    char path[PATH_CAPACITY];
    struct tally_hash digest;

    (void)snprintf(path, sizeof path, "%s/%s", folder->directory, file->path);
    const enum tally_err err = file_read(path, size_max, ret_data, ret_size, folder->diag);

    if (err != TALLY_OK) return err == TALLY_E_NOT_FOUND ? TALLY_E_IO : err;
    hash_sha256(*ret_data, *ret_size, &digest);
    return hash_equal(&digest, &file->digest) ? TALLY_OK : fail_changed(folder, file->path);
}

/* An index that cannot be parsed names no set. */
static enum tally_err add_index(struct folder *folder, const struct tally_manifest_file *index)
{
    struct object root = {0}, map = {0};
    struct arena *arena = NULL;
    uint8_t *data = NULL;
    size_t size = 0;
    enum tally_err err = read_file(folder, index, INDEX_SIZE_MAX, &data, &size);

    if (err == TALLY_OK) err = arena_open(0, &arena);
    if (err == TALLY_OK) err = object_read(bytes_of(data, size), arena, &root, NULL);
    if (err == TALLY_OK) err = object_child(&root, "weight_map", &map);
    if (err == TALLY_OK) err = add_weight_map(folder, index, &map);
    if (err == TALLY_OK) err = behaviour_add_index(&folder->behaviour, index, &root, &map);
    free(data);
    arena_close(arena);
    return err == TALLY_E_MALFORMED || err == TALLY_E_TOO_LARGE ? TALLY_OK : err;
}

static void set_aside(struct folder *folder, struct item *graph)
{
    graph->rank = RANK_AUXILIARY;
    folder->has_graph = true;
}

/* A file that is larger than all others together, or very large, holds weights itself. */
static bool may_name_data(const struct tally_manifest *manifest,
                          const struct tally_manifest_file *file)
{
    return faults_ends(file->path, ".onnx") && file->size > 0 && file->size <= GRAPH_SIZE_MAX &&
           file->size < manifest->size - file->size;
}

/* Add the external data of an ONNX graph as one set. They replace the graph only if they are
 * larger, so that a token file cannot stand for weights that the graph holds. */
static enum tally_err add_external_data(struct folder *folder, struct item *graph)
{
    const char *name = graph->file->path;
    const enum digest_rank rank = classify_is_checkpoint(name) ? RANK_CONTAINED : RANK_LOADED;
    uint8_t *data = NULL;
    size_t size = 0;
    const enum tally_err err = read_file(folder, graph->file, GRAPH_SIZE_MAX, &data, &size);
    struct bytes rest = bytes_of(data, size), place;

    while (err == TALLY_OK && (place = onnx_next_location(&rest, false)).size > 0) {
        struct item *item = named_item(folder, graph->file, place);

        if (item == NULL) continue;
        item->index = graph->file;
        digests_add(&folder->digests, item->file, item->tensors, rank);
    }
    if (folder->digests.open.size > graph->file->size) set_aside(folder, graph);
    digests_close_set(&folder->digests);
    free(data);
    return err;
}

static enum tally_err add_graphs(struct folder *folder)
{
    enum tally_err err = TALLY_OK;

    for (size_t i = 0; err == TALLY_OK && i < folder->manifest->files_count; i++) {
        struct item *item = &folder->items[i];

        if (classify_is_graph(folder->manifest, item->file->path))
            set_aside(folder, item);
        else if (may_name_data(folder->manifest, item->file))
            err = add_external_data(folder, item);
    }
    return err;
}

/* Files that an index names are covered by the index's digest. Numbered sets and all other
 * files among them are still listed as parts, so that an added index cannot hide them. */
static enum digest_rank rank_beside_index(const struct item *item)
{
    const bool has_digit = strpbrk(text_last_segment(item->file->path), "0123456789") != NULL;

    if (item->index == NULL) return item->rank;
    return has_digit && !item->shard ? RANK_INDEXED : RANK_PART;
}

static void add_group(struct digests *digests, const struct item *items, size_t count)
{
    const bool shards = items[0].shard;

    for (size_t i = 0; i < count; i++) {
        const struct item *item = &items[i];

        digests_add(digests, item->file, item->tensors, rank_beside_index(item));
        if (!shards) digests_close_set(digests);
    }
    /* Other model files in one directory may be shards that were renamed. */
    for (size_t i = 0; !shards && i < count; i++)
        if (items[i].index == NULL && items[i].rank != RANK_AUXILIARY &&
            items[i].class != CLASS_BINARY)
            digests_add(digests, items[i].file, items[i].tensors, items[i].rank);
    digests_close_set(digests);
}

static int compare_groups(const void *a, const void *b)
{
    const struct item *x = a, *y = b;
    const int order = strcmp(x->group, y->group);

    /* C libraries order ties differently. */
    return order != 0 ? order : strcmp(x->file->path, y->file->path);
}

static void add_groups(struct folder *folder)
{
    struct item *items = folder->items;
    size_t count = 0;

    for (size_t i = 0; i < folder->manifest->files_count; i++)
        if (items[i].group != NULL) items[count++] = items[i];
    qsort(items, count, sizeof *items, compare_groups);
    for (size_t first = 0, end = 0; first < count; first = end) {
        while (end < count && strcmp(items[first].group, items[end].group) == 0) end++;
        add_group(&folder->digests, items + first, end - first);
    }
}

static bool is_content(const struct tally_manifest_file *file)
{
    return file->size > 0 && !classify_is_documentation(file->path);
}

bool weights_have_content(const struct tally_manifest *manifest)
{
    for (size_t i = 0; i < manifest->files_count; i++)
        if (is_content(&manifest->files[i])) return true;
    return false;
}

/* One digest over all files but documentation, or over all files if there are no others. */
static void add_contents(struct digests *digests, const struct tally_manifest *manifest)
{
    const bool any = weights_have_content(manifest);

    for (size_t i = 0; i < manifest->files_count; i++)
        if (!any || is_content(&manifest->files[i]))
            digests_add(digests, &manifest->files[i], NULL, RANK_LOADED);
    digests_close_set(digests);
}

/* ---- the folder ------------------------------------------------------------------------ */

/* A registration may use a manifest with leftovers, which the table's pass has not read. */
static enum tally_err find_class(const struct folder *folder, struct tensors *tensors,
                                 struct item *item)
{
    const enum file_class *known = tensors_class(tensors, item->file->path);

    if (known != NULL)
        item->class = *known;
    else if (classify_file(folder->root, folder->directory, item->file, &item->class) !=
             TALLY_OK)
        return fail(folder->diag, TALLY_E_IO,
                    "%s/%s: the file cannot be read or has changed; try again",
                    folder->directory, item->file->path);
    return TALLY_OK;
}

static enum tally_err add_model(struct folder *folder, struct tensors *tensors)
{
    const struct tally_manifest *manifest = folder->manifest;
    enum tally_err err = TALLY_OK;

    folder->behaviour = (struct behaviour){
        .manifest = manifest,
        .arena = folder->arena,
        .parts = arena_zalloc(folder->arena, manifest->files_count, sizeof(struct part)),
        .chosen = arena_zalloc(folder->arena, manifest->files_count, sizeof(uint32_t))};
    if (folder->behaviour.parts == NULL || folder->behaviour.chosen == NULL)
        return TALLY_E_NO_MEMORY;
    for (size_t i = 0; err == TALLY_OK && i < manifest->files_count; i++) {
        struct item *item = &folder->items[i];
        struct part *part = &folder->behaviour.parts[i];
        const char *path = manifest->files[i].path;

        item->file = &manifest->files[i];
        err = find_class(folder, tensors, item);
        if (err != TALLY_OK) return err;
        item->tensors = tensors_find(tensors, path);
        part->label = text_bytes(path);
        part->omitted = item->class == CLASS_OTHER && classify_outside_behaviour(path);
        /* Under another name, a loader may read the bytes that the tensor digests leave out. */
        if (item->tensors != NULL && item->tensors->count > 0 &&
            faults_ends(path, ".safetensors .gguf"))
            part->tensors = item->tensors;
        err = assign_group(folder, item);
    }
    if (err == TALLY_OK && folder->follows) err = add_graphs(folder);
    for (size_t i = 0; err == TALLY_OK && i < manifest->files_count; i++)
        if (faults_is_index(manifest->files[i].path))
            err = add_index(folder, &manifest->files[i]);
    if (err != TALLY_OK) return err;
    add_groups(folder);
    if (folder->digests.count > 0) return TALLY_OK;
    /* No file was recognised, so any of them can be the model. */
    add_contents(&folder->digests, manifest);
    for (size_t i = 0; i < manifest->files_count; i++) {
        if (!is_content(&manifest->files[i])) continue;
        digests_add(&folder->digests, &manifest->files[i], NULL, RANK_PART);
        digests_close_set(&folder->digests);
    }
    return TALLY_OK;
}

/* Compute the weight digests. `second_pass`: how to fill `tensors`; NULL if that is done. */
static enum tally_err compute(struct folder *folder, struct tensors *tensors,
                              const struct manifest_hash *second_pass,
                              struct weight_digests *ret_weights)
{
    const struct tally_manifest *manifest = folder->manifest;
    enum tally_err err = TALLY_OK;

    folder->digests = (struct digests){0};
    folder->items = arena_zalloc(folder->arena, manifest->files_count, sizeof *folder->items);
    if (folder->items == NULL) return TALLY_E_NO_MEMORY;
    if (second_pass != NULL) {
        struct reuse_claim claim;

        reuse_claim(folder->manifest, &claim);
        err = read_tensors(folder, tensors, *second_pass);
        reuse_release(&claim);
    }
    if (err == TALLY_OK) err = add_model(folder, tensors);
    const enum tally_err finished = digests_finish(&folder->digests, ret_weights);

    return err != TALLY_OK ? err : finished;
}

/* Is no file with weights of the model's own among those that the alias "weights" covers? */
static bool is_name_shared(const struct folder *folder)
{
    bool found = false;

    for (size_t i = 0; i < folder->manifest->files_count; i++) {
        const struct item *item = &folder->items[i];

        if (item->group == NULL || item->rank == RANK_AUXILIARY) continue;
        if (faults_are_weights(item->file->path)) return false;
        found = true;
    }
    return found;
}

/* Compute the digests again if the folder may have a graph, and keep the primary ones. */
static enum tally_err follow_graphs(struct folder *folder, struct tensors *tensors,
                                    struct weight_digests *weights)
{
    const struct tally_manifest *manifest = folder->manifest;
    struct weight_digests again = {0};

    for (size_t i = 0; i < manifest->files_count && !folder->follows; i++)
        folder->follows = may_name_data(manifest, &manifest->files[i]) ||
                          classify_is_graph(manifest, manifest->files[i].path);
    weights->name_is_shared = is_name_shared(folder);
    if (!folder->follows) return TALLY_OK;
    const enum tally_err err = compute(folder, tensors, NULL, &again);

    weights->name_is_shared |= folder->has_graph;
    if (again.primary_count <= WEIGHTS_FOLLOWED_MAX)
        weights->followed_count = again.primary_count;
    memcpy(weights->followed, again.digests, weights->followed_count * sizeof *again.digests);
    return err;
}

static enum tally_err read_model(struct folder *folder, struct tensors *tensors,
                                 const struct manifest_hash *second_pass,
                                 struct weight_digests *ret_weights)
{
    folder->root = location_open_root(folder->directory);
    if (folder->root < 0)
        return fail(folder->diag, TALLY_E_IO, "%s: %s", folder->directory, strerror(errno));
    enum tally_err err = arena_open(0, &folder->arena);

    *ret_weights = (struct weight_digests){0};
    (void)weights_name(folder->manifest, &ret_weights->name);
    if (err == TALLY_OK) err = compute(folder, tensors, second_pass, ret_weights);
    if (err == TALLY_OK) err = behaviour_finish(&folder->behaviour, ret_weights);
    if (err == TALLY_OK) err = follow_graphs(folder, tensors, ret_weights);
    arena_close(folder->arena);
    (void)close(folder->root);
    return err;
}

enum tally_err weights_of_model(const char *directory, const struct tally_manifest *manifest,
                                struct tensors *tensors, struct weight_digests *ret_weights,
                                struct tally_diag *diag)
{
    struct folder folder = {.directory = directory, .manifest = manifest, .diag = diag};

    return read_model(&folder, tensors, NULL, ret_weights);
}

enum tally_err weights_read(const char *directory, const struct tally_manifest *manifest,
                            tally_manifest_progress *progress, void *context,
                            struct weight_digests *ret_weights, struct tally_diag *diag)
{
    struct folder folder = {.directory = directory, .manifest = manifest, .diag = diag};
    struct tensors *tensors = NULL;
    enum tally_err err = tensors_open(false, &tensors);

    if (err != TALLY_OK) return err;
    const struct manifest_hash how = {
        .reader = tensors_reader(tensors), .progress = progress, .context = context};

    err = read_model(&folder, tensors, &how, ret_weights);
    tensors_close(tensors);
    return err;
}

enum tally_err weights_read_folder(const char *directory, tally_manifest_progress *progress,
                                   void *context, struct tally_manifest *ret_manifest,
                                   struct weight_digests *ret_weights, struct tally_diag *diag)
{
    struct tally_manifest manifest = {0};
    struct tensors *tensors = NULL;
    enum tally_err err = tensors_open(false, &tensors);

    if (err != TALLY_OK) return err;
    err = manifest_read_with(directory, tensors_reader(tensors), progress, context, &manifest,
                             diag);
    if (err == TALLY_OK)
        err = weights_of_model(directory, &manifest, tensors, ret_weights, diag);
    tensors_close(tensors);
    if (err == TALLY_OK)
        *ret_manifest = manifest;
    else
        tally_manifest_free(&manifest);
    return err;
}

enum tally_err weights_of_data(const struct tally_manifest *manifest,
                               struct weight_digests *ret_weights)
{
    struct digests digests = {0};

    add_contents(&digests, manifest);
    *ret_weights = (struct weight_digests){0};
    (void)weights_name(manifest, &ret_weights->name);
    return digests_finish(&digests, ret_weights);
}
