/* Reads the documents that describe an artifact's contents, which contents_take.c stores.
 *
 * What is read comes from a registrant and is checked before it is returned: the file list
 * against the manifest root, a text against the file list, and the tensors against the event's
 * weight digests. */
#include "client/workflow/register/contents.h"

#include <ctype.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "artifact/file_list.h"
#include "artifact/manifest.h"
#include "artifact/texts.h"
#include "artifact/weights/digests.h"
#include "base/text/base64.h"
#include "base/text/encoding.h"
#include "base/text/json_scan.h"
#include "base/text/json_tree.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "client/workflow/workflow_documents.h"
#include "crypto/hash.h"

/* A listed file, with the members that it adds to a weight digest. */
struct member {
    struct content_tensor_file *file;
    struct tally_hash *digests;
};

/* The member `state` of an object, if a registrant may state it; otherwise CONTENT_DAMAGED. */
static enum content_state stated_state(const struct json_t *object)
{
    if (out_is(object, "reason", content_state_word(CONTENT_CREDENTIAL)))
        return CONTENT_CREDENTIAL;
    for (int state = CONTENT_WITHHELD; state <= CONTENT_BINARY; state++)
        if (out_is(object, "state", content_state_word((enum content_state)state)))
            return (enum content_state)state;
    return CONTENT_DAMAGED;
}

/* ---- the model card -------------------------------------------------------------------- */

const struct tally_manifest_file *model_card_find(const struct tally_manifest *manifest)
{
    for (size_t i = 0; i < manifest->files_count; i++)
        if (strcasecmp(manifest->files[i].path, "README.md") == 0) return &manifest->files[i];
    return NULL;
}

bool model_card_is_proven(const struct document *card, const struct document *files,
                          const struct tally_hash *manifest_root, struct arena *arena)
{
    struct tally_manifest list;
    struct tally_hash digest;

    if (files->size > MODEL_CARD_SIZE_MAX ||
        file_list_parse(bytes_of(files->data, (size_t)files->size), manifest_root->bytes, arena,
                        &list, NULL) != TALLY_OK)
        return false;
    const struct tally_manifest_file *file = model_card_find(&list);
    hash_sha256(card->data, (size_t)card->size, &digest);
    return file != NULL && hash_equal(&file->digest, &digest);
}

/* ---- the list of tensors ----------------------------------------------------------------- */

static enum content_state parse_tensor(const json_t *json, struct arena *arena,
                                       struct content_tensor *tensor,
                                       struct tally_hash *ret_digest)
{
    const json_t *dimensions = json_object_get(json, "shape");
    struct tally_hash description;

    tensor->name = out_text_or_null(json, "name");
    tensor->dtype = out_text_or_null(json, "dtype");
    if (tensor->name == NULL || tensor->dtype == NULL || !json_is_array(dimensions) ||
        json_array_size(dimensions) > TENSOR_RANK_MAX ||
        !out_hash_in(json, "data", &tensor->data))
        return CONTENT_DAMAGED;
    struct tensor_entry entry = {.name = text_bytes(tensor->name),
                                 .dtype = text_bytes(tensor->dtype),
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

    file->format = out_text_or_null(json, "format");
    file->count = json_array_size(list);
    file->tensors = tensors;
    file->metadata = json_is_object(metadata) ? metadata : NULL;
    file->metadata_state = file->metadata != NULL ? CONTENT_PRESENT : stated_state(json);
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

/* ---- weight digests ---------------------------------------------------------------------- */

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

/* C libraries order ties differently. */
static int by_set_and_path(const void *a, const void *b)
{
    const struct member *x = a, *y = b;
    const int order = by_set(a, b);

    return order != 0 ? order : strcmp(x->file->path, y->file->path);
}

/* Marks the files and the event's digest if they agree. Returns false without memory. */
static bool match_digest(const struct member *members, size_t count,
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
        for (size_t i = 0; i < count; i++) {
            struct content_tensor_file *file = members[i].file;

            if (!file->matches_digest || k < artifact->primary_count)
                file->digest = artifact->digests[k];
            file->matches_digest = true;
        }
    }
    return true;
}

static bool match_all(struct member *members, const struct event_artifact *artifact,
                      struct arena *arena, struct content_tensors *tensors)
{
    bool *matched = arena_zalloc(arena, artifact->digests_count, sizeof *matched);
    const size_t count = tensors->count;
    bool good = matched != NULL;

    qsort(members, count, sizeof *members, by_set_and_path);
    for (size_t first = 0, end = 0; good && first < count; first = end) {
        for (; good && end < count && by_set(&members[first], &members[end]) == 0; end++)
            good = match_digest(&members[end], 1, artifact, matched);
        if (good && end - first > 1)
            good = match_digest(&members[first], end - first, artifact, matched);
    }
    tensors->complete = good && artifact->primary_count > 0;
    for (uint32_t k = 0; tensors->complete && k < artifact->primary_count; k++)
        tensors->complete = matched[k];
    for (size_t i = 0; tensors->complete && i < count; i++)
        tensors->complete = members[i].file->matches_digest;
    return good;
}

/* Parse the member `files` of the document. The result borrows from it, from `manifest` and
 * from the arena, and is valid only with CONTENT_PRESENT. */
static enum content_state parse_tensors(const struct json_t *files,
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

/* ---- the state of a reader --------------------------------------------------------------- */

/* One document, which is read at most once. */
struct part {
    bool read;
    enum content_state state;
    struct document document;
    json_t *json;
};

struct contents {
    const struct event *event;
    const struct event_artifact *artifact; /* or NULL */
    const struct documents *store;
    const struct erasure_index *erasures; /* NULL: the documents are `staged` */
    const struct workflow_staged *staged;
    struct arena *arena;
    struct event_documents named;
    struct part list, card, texts, tensors;
    struct tally_manifest manifest; /* only its root and files */
    struct content_tensors listed;
};

const char *content_state_word(enum content_state state)
{
    static const char *const words[] = {
        "present",  "missing",   "erased", "damaged",    "unreadable", DOCUMENTS_OUT_OF_SCOPE,
        "withheld", "too_large", "binary", "credential", "not_stored"};

    return words[state];
}

enum tally_err contents_open(const struct event *registered, const struct documents *store,
                             const struct erasure_index *erasures,
                             struct contents **ret_contents)
{
    const bool base = registered->type == EVENT_BASE_MODEL_REGISTERED;
    struct contents *contents = calloc(1, sizeof *contents);

    if (contents == NULL) return TALLY_E_NO_MEMORY;
    *contents =
        (struct contents){.event = registered,
                          .artifact = event_artifact(registered, base ? "weights" : "adapter"),
                          .store = store,
                          .erasures = erasures};
    if (arena_open(0, &contents->arena) != TALLY_OK ||
        event_documents(registered, contents->arena, &contents->named) != TALLY_OK) {
        contents_close(contents);
        return TALLY_E_NO_MEMORY;
    }
    *ret_contents = contents;
    return TALLY_OK;
}

enum tally_err contents_open_staged(const struct event *registration,
                                    const struct workflow_staged *staged,
                                    struct contents **ret_contents)
{
    const enum tally_err err = contents_open(registration, NULL, NULL, ret_contents);

    if (err == TALLY_OK) (*ret_contents)->staged = staged;
    return err;
}

void contents_close(struct contents *contents)
{
    if (contents == NULL) return;
    document_free(&contents->list.document);
    document_free(&contents->card.document);
    json_decref(contents->texts.json);
    json_decref(contents->tensors.json);
    arena_close(contents->arena);
    free(contents);
}

/* ---- documents --------------------------------------------------------------------------- */

static enum content_state copy_staged(const struct workflow_staged *staged,
                                      const struct document_id *id,
                                      struct document *ret_document)
{
    while (staged != NULL && !hash_equal(&staged->document.id.hash, &id->hash))
        staged = staged->next;
    if (staged == NULL || staged->document.data == NULL) return CONTENT_MISSING;
    const struct bytes content = bytes_of(staged->document.data, (size_t)staged->document.size);

    return document_of(content, NULL, ret_document, NULL) == TALLY_OK ? CONTENT_PRESENT
                                                                      : CONTENT_UNREADABLE;
}

static enum content_state fetch_document(const struct contents *contents, const char *kind,
                                         struct document *ret_document)
{
    const struct event_document *named = event_document(&contents->named, kind);

    if (named == NULL || contents->artifact == NULL) return CONTENT_NOT_STORED;
    if (contents->erasures == NULL)
        return copy_staged(contents->staged, &named->id, ret_document);
    if (erasure_index_find(contents->erasures, &contents->event->hash, &named->id.hash, NULL))
        return CONTENT_ERASED;
    if (contents->store == NULL) return CONTENT_MISSING;
    const enum tally_err err = documents_get(contents->store, &named->id, ret_document, NULL);

    if (documents_out_of_scope(contents->store, err)) return CONTENT_OUT_OF_SCOPE;
    return err == TALLY_OK            ? CONTENT_PRESENT
           : err == TALLY_E_NOT_FOUND ? CONTENT_MISSING
           : err == TALLY_E_CORRUPT   ? CONTENT_DAMAGED
                                      : CONTENT_UNREADABLE;
}

/* Returns true if this call has read the document, and it is present. */
static bool read_once(const struct contents *contents, const char *kind, struct part *part)
{
    if (part->read) return false;
    part->read = true;
    part->state = fetch_document(contents, kind, &part->document);
    return part->state == CONTENT_PRESENT;
}

/* A value takes up to a hundred times its bytes in a tree, so the values are counted first. */
static enum content_state count_values(const struct document *document)
{
    enum { VALUES_MAX = 1024 * 1024 };
    struct json_scan scan = json_scan(bytes_of(document->data, (size_t)document->size));
    struct json_item item;

    for (size_t count = 0; count <= VALUES_MAX; count += item.kind != JSON_KIND_END) {
        const enum json_kind kind = json_scan_next(&scan, &item);

        if (kind == JSON_KIND_DONE) return CONTENT_PRESENT;
        if (kind == JSON_KIND_BAD) return CONTENT_DAMAGED;
    }
    return CONTENT_TOO_LARGE;
}

/* Replaces the part's document with its JSON. */
static void parse_part(struct part *part)
{
    enum tally_err err = TALLY_OK;

    part->state = count_values(&part->document);
    if (part->state == CONTENT_PRESENT)
        err = json_tree_parse(bytes_of(part->document.data, (size_t)part->document.size),
                              &part->json, NULL);
    document_free(&part->document);
    if (part->state != CONTENT_PRESENT) return;
    if (err == TALLY_E_NO_MEMORY)
        part->state = CONTENT_UNREADABLE;
    else if (out_number_in(part->json, "format") != 1)
        part->state = CONTENT_DAMAGED;
    else if (!json_is_object(json_object_get(part->json, "files")))
        part->state = stated_state(part->json);
}

/* ---- the list of files ------------------------------------------------------------------- */

/* A root can be computed over any order, and over a path that occurs twice. */
static bool is_ordered(const struct tally_manifest_file *files, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (!bytes_utf8(files[i].path, strlen(files[i].path)) ||
            (i > 0 && strcmp(files[i - 1].path, files[i].path) >= 0))
            return false;
    return true;
}

static enum content_state read_list(struct contents *contents)
{
    struct part *part = &contents->list;
    struct tally_manifest list;

    if (!read_once(contents, MODEL_CARD_FILES, part)) return part->state;
    if (part->document.size > MODEL_CARD_SIZE_MAX) {
        part->state = CONTENT_TOO_LARGE;
        return part->state;
    }
    const enum tally_err err =
        file_list_parse(bytes_of(part->document.data, (size_t)part->document.size),
                        contents->artifact->files_root.bytes, contents->arena, &list, NULL);

    if (err == TALLY_OK && is_ordered(list.files, list.files_count))
        contents->manifest = list;
    else
        part->state = err == TALLY_E_NO_MEMORY ? CONTENT_UNREADABLE : CONTENT_DAMAGED;
    return part->state;
}

enum content_state contents_files(struct contents *contents, struct tally_manifest *ret_list)
{
    const enum content_state state = read_list(contents);

    *ret_list = contents->manifest;
    return state;
}

/* ---- texts ------------------------------------------------------------------------------- */

static enum content_state decode_base64(const char *text, struct arena *arena,
                                        struct bytes *ret_file)
{
    const size_t size = base64_decoded_size(text, strlen(text));
    uint8_t *data = arena_alloc(arena, size + 1);

    if (data == NULL) return CONTENT_UNREADABLE;
    *ret_file = bytes_of(data, size);
    return base64_decode(text, strlen(text), data) ? CONTENT_PRESENT : CONTENT_DAMAGED;
}

static enum content_state find_text(struct contents *contents,
                                    const struct tally_manifest_file *file, bool any_encoding,
                                    struct bytes *ret_text)
{
    struct part *card = &contents->card, *texts = &contents->texts;

    if (file == model_card_find(&contents->manifest)) {
        (void)read_once(contents, MODEL_CARD_KIND, card);
        *ret_text = bytes_of(card->document.data, (size_t)card->document.size);
        if (card->state != CONTENT_NOT_STORED) return card->state;
    }
    if (read_once(contents, CONTENTS_TEXTS, texts)) parse_part(texts);
    if (texts->state != CONTENT_PRESENT) return texts->state;
    const json_t *entry = json_object_get(json_object_get(texts->json, "files"), file->path);
    const json_t *text = json_object_get(entry, "text");

    if (entry == NULL) return CONTENT_NOT_STORED;
    if (any_encoding && !json_is_string(text) && stated_state(entry) == CONTENT_BINARY &&
        !out_is(entry, "base64", ""))
        return decode_base64(out_text_in(entry, "base64"), contents->arena, ret_text);
    if (!json_is_string(text)) return stated_state(entry);
    *ret_text = bytes_of(json_string_value(text), json_string_length(text));
    return CONTENT_PRESENT;
}

static enum content_state read_text(struct contents *contents, const char *path,
                                    bool any_encoding, struct bytes *ret_text)
{
    enum content_state state = read_list(contents);
    struct bytes text = {0};
    struct tally_hash digest;

    *ret_text = bytes_of("", 0);
    if (state != CONTENT_PRESENT) return state;
    const struct tally_manifest_file *file = manifest_find(&contents->manifest, path);
    state = file == NULL ? CONTENT_NOT_STORED : find_text(contents, file, any_encoding, &text);
    if (state != CONTENT_PRESENT) return state;
    hash_sha256(text.data, text.size, &digest);
    if (text.size != file->size || !hash_equal(&digest, &file->digest)) return CONTENT_DAMAGED;
    if (!any_encoding && !bytes_utf8(text.data, text.size)) return CONTENT_BINARY;
    *ret_text = text;
    return CONTENT_PRESENT;
}

enum content_state contents_text(struct contents *contents, const char *path,
                                 struct bytes *ret_text)
{
    return read_text(contents, path, false, ret_text);
}

enum content_state contents_bytes(struct contents *contents, const char *path,
                                  struct bytes *ret_file)
{
    return read_text(contents, path, true, ret_file);
}

enum content_state contents_tensors(struct contents *contents,
                                    struct content_tensors *ret_tensors)
{
    const enum content_state state = read_list(contents);
    struct part *part = &contents->tensors;

    *ret_tensors = (struct content_tensors){0};
    if (state != CONTENT_PRESENT) return state;
    if (read_once(contents, CONTENTS_TENSORS, part)) {
        parse_part(part);
        if (part->state == CONTENT_PRESENT)
            part->state =
                parse_tensors(json_object_get(part->json, "files"), &contents->manifest,
                              contents->artifact, contents->arena, &contents->listed);
    }
    if (part->state == CONTENT_PRESENT) *ret_tensors = contents->listed;
    return part->state;
}
