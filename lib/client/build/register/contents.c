#include "client/build/register/contents.h"

#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "artifact/file_list.h"
#include "artifact/manifest.h"
#include "base/text/json_scan.h"
#include "client/build/register/contents_tensors.h"
#include "client/build/register/model_card.h"
#include "crypto/hash.h"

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
    const struct erasure_index *erasures;
    struct arena *arena;
    struct event_documents named;
    struct part list, card, texts, tensors;
    struct tally_manifest manifest; /* only its files */
    struct content_tensors listed;
};

const char *content_state_word(enum content_state state)
{
    static const char *const words[] = {"present",   "missing",    "erased",
                                        "damaged",   "unreadable", "withheld",
                                        "too_large", "binary",     "not_stored"};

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

/* ---- documents ----------------------------------------------------------------------- */

static enum content_state fetch(const struct contents *contents, const char *kind,
                                struct document *ret_document)
{
    const struct event_document *named = event_document(&contents->named, kind);

    if (named == NULL || contents->artifact == NULL) return CONTENT_NOT_STORED;
    if (erasure_index_find(contents->erasures, &contents->event->hash, &named->id.hash, NULL))
        return CONTENT_ERASED;
    if (contents->store == NULL) return CONTENT_MISSING;
    const enum tally_err err = documents_get(contents->store, &named->id, ret_document, NULL);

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
    part->state = fetch(contents, kind, &part->document);
    return part->state == CONTENT_PRESENT;
}

/* A value takes up to a hundred times its bytes in a tree, so the values are counted first. */
static enum content_state screen(const struct document *document)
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
static void parse(struct part *part)
{
    json_error_t error;

    part->state = screen(&part->document);
    if (part->state != CONTENT_PRESENT) {
        document_free(&part->document);
        return;
    }
    part->json = json_loadb((const char *)part->document.data, (size_t)part->document.size,
                            JSON_REJECT_DUPLICATES, &error);
    document_free(&part->document);
    if (part->json == NULL && json_error_code(&error) == json_error_out_of_memory)
        part->state = CONTENT_UNREADABLE;
    else if (json_integer_value(json_object_get(part->json, "format")) != 1)
        part->state = CONTENT_DAMAGED;
    else if (!json_is_object(json_object_get(part->json, "files")))
        part->state = contents_stated(part->json);
}

/* ---- files --------------------------------------------------------------------------- */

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
    const struct tally_manifest_file *files = NULL;
    size_t count = 0;

    if (!read_once(contents, MODEL_CARD_FILES, part)) return part->state;
    if (part->document.size > MODEL_CARD_SIZE_MAX) {
        part->state = CONTENT_TOO_LARGE;
        return part->state;
    }
    const enum tally_err err = file_list_parse(
        bytes_of(part->document.data, (size_t)part->document.size),
        contents->artifact->files_root.bytes, contents->arena, &files, &count, NULL);

    if (err == TALLY_OK && is_ordered(files, count))
        contents->manifest = (struct tally_manifest){.files = files, .files_count = count};
    else
        part->state = err == TALLY_E_NO_MEMORY ? CONTENT_UNREADABLE : CONTENT_DAMAGED;
    return part->state;
}

enum content_state contents_files(struct contents *contents,
                                  const struct tally_manifest_file **ret_files,
                                  size_t *ret_count)
{
    const enum content_state state = read_list(contents);

    *ret_files = contents->manifest.files;
    *ret_count = contents->manifest.files_count;
    return state;
}

/* ---- texts --------------------------------------------------------------------------- */

static enum content_state find_text(struct contents *contents,
                                    const struct tally_manifest_file *file,
                                    struct bytes *ret_text)
{
    const struct tally_manifest *manifest = &contents->manifest;
    struct part *card = &contents->card, *texts = &contents->texts;

    if (file == model_card_find(manifest->files, manifest->files_count)) {
        (void)read_once(contents, MODEL_CARD_KIND, card);
        *ret_text = bytes_of(card->document.data, (size_t)card->document.size);
        if (card->state != CONTENT_NOT_STORED) return card->state;
    }
    if (read_once(contents, CONTENTS_TEXTS, texts)) parse(texts);
    if (texts->state != CONTENT_PRESENT) return texts->state;
    const json_t *entry = json_object_get(json_object_get(texts->json, "files"), file->path);
    const json_t *text = json_object_get(entry, "text");

    if (entry == NULL) return CONTENT_NOT_STORED;
    if (!json_is_string(text)) return contents_stated(entry);
    *ret_text = bytes_of(json_string_value(text), json_string_length(text));
    return CONTENT_PRESENT;
}

enum content_state contents_text(struct contents *contents, const char *path,
                                 struct bytes *ret_text)
{
    enum content_state state = read_list(contents);
    struct bytes text = {0};
    struct tally_hash digest;

    *ret_text = bytes_of("", 0);
    if (state != CONTENT_PRESENT) return state;
    const struct tally_manifest_file *file = manifest_find(&contents->manifest, path);
    state = file == NULL ? CONTENT_NOT_STORED : find_text(contents, file, &text);
    if (state != CONTENT_PRESENT) return state;
    hash_sha256(text.data, text.size, &digest);
    if (text.size != file->size || !hash_equal(&digest, &file->digest)) return CONTENT_DAMAGED;
    if (!bytes_utf8(text.data, text.size)) return CONTENT_BINARY;
    *ret_text = text;
    return CONTENT_PRESENT;
}

/* ---- tensors ------------------------------------------------------------------------- */

enum content_state contents_tensors(struct contents *contents,
                                    struct content_tensors *ret_tensors)
{
    const enum content_state state = read_list(contents);
    struct part *part = &contents->tensors;

    *ret_tensors = (struct content_tensors){0};
    if (state != CONTENT_PRESENT) return state;
    if (read_once(contents, CONTENTS_TENSORS, part)) {
        parse(part);
        if (part->state == CONTENT_PRESENT)
            part->state = contents_tensors_parse(json_object_get(part->json, "files"),
                                                 &contents->manifest, contents->artifact,
                                                 contents->arena, &contents->listed);
    }
    if (part->state == CONTENT_PRESENT) *ret_tensors = contents->listed;
    return part->state;
}
