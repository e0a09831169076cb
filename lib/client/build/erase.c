/* Deletes erased documents and their copies from a store, and says what stays.
 *
 * The same content can be stored under several names: as an upload, with another salt, or among
 * the texts of another registration. Copies are therefore recognised by the SHA-256 of their
 * content. The ledger and the store keep no such hash of a salted document, because it would
 * confirm a guess. It is read from the erased document, which is therefore deleted last. */
#include "client/build/erase.h"

#include <jansson.h>
#include <stdio.h>
#include <string.h>

#include "base/count.h"
#include "base/text/inert.h"
#include "base/text/json_scan.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "client/build/register/contents.h"
#include "client/build/register/model_card.h"
#include "client/build/workflow_documents.h"
#include "client/read/history.h"
#include "crypto/hash.h"

enum { KEPT_SHOWN = 10, NAMES_SIZE = 200 };

struct sweep {
    struct erasing *erasing;
    const struct documents *store; /* the one that is being worked on */
    json_t *erased;                /* hash in hex -> name, of all that is erased */
    bool has_texts;                /* that includes texts of a registration */
    struct tally_diag *diag;
};

/* ---- recognising content ----------------------------------------------------------------- */

static bool add_hash(json_t *hashes, const struct tally_hash *hash, struct bytes name)
{
    char hex[OUT_HEX_SIZE];

    return json_object_set_new(hashes, out_hex(hash->bytes, hex),
                               json_stringn_nocheck((const char *)name.data, name.size)) == 0;
}

static bool add_content(json_t *hashes, struct bytes content, struct bytes name)
{
    struct tally_hash digest;

    hash_sha256(content.data, content.size, &digest);
    return content.size == 0 || add_hash(hashes, &digest, name);
}

/* Adds the SHA-256 of a stored document and, according to its role, those of the files that it
 * contains or lists. A missing or damaged document adds nothing. */
static enum tally_err read_hashes(const struct sweep *sweep, const struct document_id *id,
                                  const char *role, json_t *hashes)
{
    struct bytes name = bytes_of(role, strlen(role));
    struct document document;
    struct tally_hash digest;
    struct json_item item;
    const enum tally_err err = documents_get(sweep->store, id, &document, sweep->diag);

    if (err == TALLY_E_NOT_FOUND || err == TALLY_E_CORRUPT) return TALLY_OK;
    if (err != TALLY_OK) return err;
    const struct bytes content = bytes_of(document.data, (size_t)document.size);
    const char *line = strcmp(role, MODEL_CARD_FILES) == 0 ? (const char *)content.data : "";
    struct json_scan scan = json_scan(content);
    bool good = add_content(hashes, content, name);

    for (const char *end; good && (end = strchr(line, '\n')) != NULL; line = end + 1)
        if (end - line > OUT_HEX_SIZE && !text_begins(line + OUT_HEX_SIZE, "0 ") &&
            bytes_unhex(line, OUT_HEX_SIZE - 1, digest.bytes, sizeof digest.bytes))
            good = add_hash(hashes, &digest, name);
    while (good && strcmp(role, CONTENTS_TEXTS) == 0 &&
           json_scan_next(&scan, &item) > JSON_KIND_DONE) {
        if (item.kind == JSON_KIND_OBJECT && item.key.size > 0) name = item.key;
        if (item.kind != JSON_KIND_STRING || !json_string_is(item.key, "text")) continue;
        uint8_t *text = document.data + (item.text.data - content.data);

        good = add_content(hashes, bytes_of(text, json_string_decode(item.text, text)), name);
    }
    document_free(&document);
    return good ? TALLY_OK : TALLY_E_NO_MEMORY;
}

/* Names the erased content in a document, which is read only if there is a `role`. The result
 * is empty if it has none. */
static enum tally_err find_erased(const struct sweep *sweep, const struct document_id *id,
                                  const char *role, char ret_names[NAMES_SIZE])
{
    json_t *held = json_object(), *name;
    char hex[OUT_HEX_SIZE];
    const char *hash;
    size_t at = 0;
    const enum tally_err err = role == NULL ? TALLY_OK : read_hashes(sweep, id, role, held);

    ret_names[0] = '\0';
    if (json_object_get(sweep->erased, out_hex(id->hash.bytes, hex)) != NULL)
        at = (size_t)snprintf(ret_names, NAMES_SIZE, "document %s", hex);
    json_object_foreach(held, hash, name) if (at < NAMES_SIZE &&
                                              json_object_get(sweep->erased, hash) != NULL)
        at += (size_t)snprintf(ret_names + at, NAMES_SIZE - at, "%s%s",
                               at == 0 ? "the text of " : ", ", json_string_value(name));
    json_decref(held);
    return err;
}

/* ---- deleting ---------------------------------------------------------------------------- */

static bool is_chosen(const struct erasing *erasing, const struct inventory_entry *entry)
{
    for (size_t i = 0; i < erasing->only_count; i++)
        if (hash_equal(&erasing->only[i], &entry->id.hash)) return true;
    return erasing->only == NULL;
}

static enum tally_err learn(struct sweep *sweep, const struct inventory_entry *entry)
{
    sweep->has_texts |= workflow_word_in(CONTENTS_TEXTS " " MODEL_CARD_KIND, entry->role);
    if (!add_hash(sweep->erased, &entry->id.hash, bytes_of("", 0))) return TALLY_E_NO_MEMORY;
    if (!entry->id.salted || sweep->store->server != NULL) return TALLY_OK;
    return read_hashes(sweep, &entry->id, entry->role, sweep->erased);
}

static enum tally_err delete_document(struct sweep *sweep, const struct document_id *id)
{
    if (!documents_has(sweep->store, id)) return TALLY_OK;
    sweep->erasing->deleted += sweep->store == sweep->erasing->stores[0];
    return documents_remove(sweep->store, id, NULL, sweep->diag);
}

static enum tally_err delete_if_copy(void *context, const struct document_id *id)
{
    struct sweep *sweep = context;
    const struct erasing *erasing = sweep->erasing;
    /* In an older log, the documents of newer events would count as copies. */
    const char *role = id->salted && erasing->inventory->current ? CONTENTS_TEXTS : NULL;
    bool named = inventory_find(erasing->inventory, id) != NULL;
    char names[NAMES_SIZE] = "";
    enum tally_err err = TALLY_OK;

    if (erasing->is_named != NULL)
        err = erasing->is_named(erasing->log, id, &named, sweep->diag);
    if (err == TALLY_OK && !named) err = find_erased(sweep, id, role, names);
    return err == TALLY_OK && names[0] != '\0' ? delete_document(sweep, id) : err;
}

enum step { LEARN, DELETE_COPIES, DELETE_ERASED, STEPS };

static enum tally_err take_step(struct sweep *sweep, enum step step)
{
    const struct inventory *inventory = sweep->erasing->inventory;
    enum tally_err err = TALLY_OK;

    if (step == DELETE_COPIES) {
        if (sweep->store->server != NULL || json_object_size(sweep->erased) == 0)
            return TALLY_OK;
        documents_tidy(sweep->store);
        return documents_list(sweep->store, delete_if_copy, sweep, sweep->diag);
    }
    for (uint32_t i = 0; err == TALLY_OK && i < inventory->count; i++) {
        const struct inventory_entry *entry = &inventory->entries[i];

        if (entry->erased && is_chosen(sweep->erasing, entry))
            err = step == LEARN ? learn(sweep, entry) : delete_document(sweep, &entry->id);
    }
    return err;
}

/* The erasure does not depend on the result, so a failure is only a further warning. */
static void warn_of_kept(struct sweep *sweep, const struct command_context *context)
{
    const struct inventory *inventory = sweep->erasing->inventory;
    char names[NAMES_SIZE], event[OUT_HEX_SIZE];
    enum tally_err err = TALLY_OK;
    size_t kept = 0;

    for (uint32_t i = 0; i < inventory->count; i++) {
        const struct inventory_entry *entry = &inventory->entries[i];
        const bool read = sweep->has_texts &&
                          workflow_word_in(CONTENTS_TEXTS " " MODEL_CARD_KIND, entry->role);

        if (entry->erased) continue;
        if (find_erased(sweep, &entry->id, read ? entry->role : NULL, names) != TALLY_OK)
            err = TALLY_E_IO;
        if (is_chosen(sweep->erasing, entry))
            (void)snprintf(names, sizeof names, "document %s",
                           out_hex(entry->id.hash.bytes, event));
        if (names[0] == '\0' || !documents_has(sweep->store, &entry->id) ||
            kept++ >= KEPT_SHOWN)
            continue;
        (void)inert_copy(bytes_of(names, strlen(names)), false, names);
        context_note(context,
                     "warning: %s stays in the store, because record %llu names it too; to "
                     "erase it there, run: tally erase request --subject=%s --target=%s",
                     names, (unsigned long long)entry->index, entry->subject,
                     out_hex(entry->event.bytes, event));
    }
    if (kept > KEPT_SHOWN)
        context_note(context, "warning: %zu further documents keep erased content",
                     kept - KEPT_SHOWN);
    if (err != TALLY_OK)
        context_note(
            context,
            "warning: cannot check whether other registrations store the same texts: %s",
            sweep->diag->text);
}

enum tally_err erase_stored(struct erasing *erasing, struct tally_diag *diag)
{
    struct sweep sweep = {erasing, .erased = json_object(), .diag = diag};
    enum tally_err err = TALLY_OK;

    for (int step = LEARN; step < STEPS; step++)
        for (size_t n = 0; err == TALLY_OK && n < COUNT(erasing->stores); n++) {
            sweep.store = erasing->stores[n];
            if (sweep.store != NULL) err = take_step(&sweep, (enum step)step);
        }
    sweep.store = erasing->stores[0];
    if (err == TALLY_OK && erasing->context != NULL) warn_of_kept(&sweep, erasing->context);
    json_decref(sweep.erased);
    return err;
}

/* ---- after an erasure was recorded ------------------------------------------------------- */

static enum tally_err add_event(void *inventory, const struct history_event *event)
{
    return inventory_add(inventory, event->index, &event->event);
}

static enum tally_err erase_in_folders(struct workflow_run *run, struct erasing *erasing)
{
    struct inventory inventory = {.current = true};
    struct tally_diag diag = {""};
    enum tally_err err = history_scan(run->cluster, add_event, &inventory, &diag);

    inventory_finish(&inventory);
    erasing->inventory = &inventory;
    if (err != TALLY_OK)
        (void)cluster_refused(run->context, err, &diag);
    else if ((err = erase_stored(erasing, &diag)) != TALLY_OK)
        (void)context_fail(run->context, err, &diag);
    erasing->inventory = NULL;
    inventory_close(&inventory);
    return err;
}

/* The server decides for itself which documents the ledger has erased. */
static enum tally_err erase_on_server(struct workflow_run *run, const struct documents *store,
                                      const struct tally_hash *hashes, size_t count,
                                      uint32_t *deleted)
{
    for (size_t i = 0; i < count; i++) {
        struct tally_diag diag = {""};
        char hex[OUT_HEX_SIZE];
        bool gone = false;
        const enum tally_err err =
            documents_remove(store, &(struct document_id){.hash = hashes[i]}, &gone, &diag);

        if (err == TALLY_E_CONFLICT)
            context_note(run->context, "warning: document %s stays on the server: %s",
                         out_hex(hashes[i].bytes, hex), diag.text);
        else if (err != TALLY_OK)
            return context_fail(run->context, err, &diag);
        *deleted += gone;
    }
    return TALLY_OK;
}

enum tally_err erase_documents(struct workflow_run *run, const struct tally_hash *hashes,
                               size_t count, uint32_t *ret_deleted)
{
    struct tally_diag diag = {""};
    struct erasing erasing = {.only = hashes, .only_count = count, .context = run->context};
    struct documents store, own;
    size_t folders = 0;
    enum tally_err err = workflow_store(run, &store, &diag);

    *ret_deleted = 0;
    if (err == TALLY_E_INVALID && !store.configured) return TALLY_OK; /* there is no store */
    if (err != TALLY_OK) return context_fail(run->context, err, &diag);
    if (store.configured && store.server == NULL) erasing.stores[folders++] = &store;
    /* The private folder has the originals of uploads, and what a stop could not upload. */
    if (workflow_default_store(run, &own, NULL) == TALLY_OK && disk_exists(own.path))
        erasing.stores[folders++] = &own;
    if (folders > 0 && count > 0) err = erase_in_folders(run, &erasing);
    if (store.server == NULL) *ret_deleted = (uint32_t)erasing.deleted;
    if (err != TALLY_OK || store.server == NULL) return err;
    return erase_on_server(run, &store, hashes, count, ret_deleted);
}
