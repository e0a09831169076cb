/* Deletes erased documents and their copies from a store, and says what stays.
 *
 * The same content can be stored under several names: as an upload, with another salt, or among
 * the texts of another registration. Copies are therefore recognised by the SHA-256 of their
 * content. The ledger and the store keep no such hash of a salted document, because it would
 * confirm a guess. It is read from the erased document, which is therefore deleted last.
 *
 * The documents of a registration that is not yet recorded look like copies if they share a
 * file with an erased one. Their list of files shows that they are of another artifact. */
#include "client/workflow/erase.h"

#include <jansson.h>
#include <string.h>

#include "artifact/file_list.h"
#include "base/count.h"
#include "base/text/base64.h"
#include "base/text/inert.h"
#include "base/text/json_scan.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "client/workflow/register/contents.h"
#include "client/workflow/workflow_documents.h"
#include "crypto/hash.h"

enum { KEPT_SHOWN = 10, NAMES_SIZE = 200, WARNING_SIZE = 512 };

struct sweep {
    struct erasing *erasing;
    const struct documents *store; /* the one that is being worked on */
    json_t *erased;                /* hash in hex -> name, of all that is erased */
    bool has_texts;                /* that includes texts of a registration */
    json_t *suspects; /* commitment in hex -> the erased content in that document */
    json_t *waiting;  /* like `erased`, for the files of unrecorded artifacts */
    struct tally_diag *diag;
};

/* ---- recognising content ----------------------------------------------------------------- */

static bool has(const json_t *hashes, const struct tally_hash *hash)
{
    return json_object_get(hashes, OUT_HEX(hash->bytes)) != NULL;
}

static bool add_hash(json_t *hashes, const struct tally_hash *hash, struct bytes name)
{
    return json_object_set_new(hashes, OUT_HEX(hash->bytes),
                               json_stringn_nocheck((const char *)name.data, name.size)) == 0;
}

static bool add_content(json_t *hashes, struct bytes content, struct bytes name)
{
    struct tally_hash digest;

    hash_sha256(content.data, content.size, &digest);
    return content.size == 0 || add_hash(hashes, &digest, name);
}

/* Adds the files of a document that is a list of files, unless `except` has its root. */
static bool add_listed(json_t *hashes, const struct document *list, const json_t *except)
{
    struct tally_manifest listed = {0};
    struct arena *arena = NULL;
    bool good = arena_open(0, &arena) == TALLY_OK &&
                file_list_parse(bytes_of(list->data, (size_t)list->size), NULL, arena, &listed,
                                NULL) != TALLY_E_NO_MEMORY;

    if (has(except, &listed.root)) listed.files_count = 0;
    for (size_t i = 0; good && i < listed.files_count; i++)
        if (listed.files[i].size > 0)
            good = add_hash(hashes, &listed.files[i].digest, text_bytes(listed.files[i].path));
    arena_close(arena);
    return good;
}

/* Adds the SHA-256 of a document and, according to its role, those of the files that it
 * contains or lists. Texts are decoded in place. */
static bool add_document(json_t *hashes, struct document *document, const char *role)
{
    const struct bytes content = bytes_of(document->data, (size_t)document->size);
    struct json_scan scan = json_scan(content);
    struct bytes name = text_bytes(role);
    struct json_item item;
    bool good = add_content(hashes, content, name) &&
                (strcmp(role, MODEL_CARD_FILES) != 0 || add_listed(hashes, document, NULL));

    while (good && strcmp(role, CONTENTS_TEXTS) == 0 &&
           json_scan_next(&scan, &item) > JSON_KIND_DONE) {
        if (item.kind == JSON_KIND_OBJECT && item.key.size > 0) name = item.key;
        if (item.kind != JSON_KIND_STRING) continue;
        const bool encoded = json_string_is(item.key, "base64");

        if (!encoded && !json_string_is(item.key, "text")) continue;
        uint8_t *text = document->data + (item.text.data - content.data);
        const size_t size = json_string_decode(item.text, text);
        const size_t decoded = encoded ? base64_decoded_size((char *)text, size) : size;

        if (!encoded || base64_decode((char *)text, size, text))
            good = add_content(hashes, bytes_of(text, decoded), name);
    }
    return good;
}

/* Adds the erased content in a document to `found`, which is like sweep->erased. */
static bool find_erased(const struct sweep *sweep, struct document *document, const char *role,
                        json_t *found)
{
    const bool good = add_document(found, document, role);
    const char *hash;
    json_t *name;
    void *next;

    json_object_foreach_safe(found, next, hash, name)
    {
        if (json_object_get(sweep->erased, hash) == NULL) (void)json_object_del(found, hash);
    }
    return good;
}

/* Returns false if the document was not read. If it is missing or damaged, that is no error. */
static bool was_read(const struct sweep *sweep, const struct document_id *id,
                     struct document *ret_document, enum tally_err *ret_err)
{
    const enum tally_err err = documents_get(sweep->store, id, ret_document, sweep->diag);

    *ret_err = err == TALLY_E_NOT_FOUND || err == TALLY_E_CORRUPT ? TALLY_OK : err;
    return err == TALLY_OK;
}

bool erase_is_note(const struct document *document, struct document_id *ret_about)
{
    const char *text = (const char *)document->data;

    *ret_about = (struct document_id){.salted = false};
    return document->size >= strlen(ERASE_NOTE) + OUT_HEX_SIZE &&
           text_begins(text, ERASE_NOTE) &&
           bytes_unhex(text + strlen(ERASE_NOTE), OUT_HEX_SIZE - 1, ret_about->hash.bytes,
                       TALLY_HASH_BYTES);
}

/* ---- deleting ---------------------------------------------------------------------------- */

static bool is_chosen(const struct erasing *erasing, const struct inventory_entry *entry)
{
    return erasing->only == NULL ||
           hash_among(&entry->id.hash, erasing->only, erasing->only_count);
}

static enum tally_err learn(struct sweep *sweep, const struct inventory_entry *entry)
{
    enum tally_err err = TALLY_OK;
    struct document document = {0};
    bool good = add_hash(sweep->erased, &entry->id.hash, text_bytes(""));

    sweep->has_texts |= workflow_word_in(CONTENTS_TEXTS " " MODEL_CARD_KIND, entry->role);
    if (good && entry->id.salted && sweep->store->server == NULL &&
        was_read(sweep, &entry->id, &document, &err))
        good = add_hash(sweep->erased, &entry->files_root, text_bytes("")) &&
               add_document(sweep->erased, &document, entry->role);
    document_free(&document);
    return good ? err : TALLY_E_NO_MEMORY;
}

void erase_warn_of_bucket(struct erasing *erasing, const struct documents *store)
{
    json_t *warnings = erasing->warned ? NULL : documents_purge_warnings(store);

    for (size_t i = 0; i < json_array_size(warnings) && i < KEPT_SHOWN; i++) {
        const char *warning = json_string_value(json_array_get(warnings, i));
        char text[WARNING_SIZE];

        if (warning == NULL) continue;
        (void)snprintf(text, sizeof text, "%s", warning);
        (void)inert_copy(text_bytes(text), false, text);
        context_note(erasing->context, "warning: %s", text);
        erasing->warned = true;
    }
    json_decref(warnings);
}

static enum tally_err delete_document(struct sweep *sweep, const struct document_id *id)
{
    if (!documents_has(sweep->store, id)) return TALLY_OK;
    sweep->erasing->deleted += sweep->store == sweep->erasing->stores[0];
    const enum tally_err err = documents_remove(sweep->store, id, NULL, sweep->diag);

    if (err == TALLY_OK) erase_warn_of_bucket(sweep->erasing, sweep->store);
    return err;
}

static enum tally_err is_named(const struct sweep *sweep, const struct document_id *id,
                               bool *ret_named)
{
    const struct erasing *erasing = sweep->erasing;

    *ret_named = inventory_find(erasing->inventory, id) != NULL;
    return erasing->is_named == NULL
               ? TALLY_OK
               : erasing->is_named(erasing->log, id, ret_named, sweep->diag);
}

/* Deletes the holder's note `id`, if the document that it is about is deleted. */
static enum tally_err see_note(struct sweep *sweep, const struct document_id *id,
                               const struct document_id *about)
{
    const struct inventory_entry *entry = inventory_find(sweep->erasing->inventory, about);
    bool stays = entry != NULL && !entry->erased;

    if (!has(sweep->erased, &about->hash)) return TALLY_OK;
    const enum tally_err err = entry == NULL ? is_named(sweep, about, &stays) : TALLY_OK;

    return err != TALLY_OK || stays ? err : delete_document(sweep, id);
}

/* Remembers the files that an unreferenced document lists, and its erased content. */
static bool see_salted(struct sweep *sweep, struct document *document)
{
    json_t *found = json_object();
    const bool good =
        (document->size > MODEL_CARD_SIZE_MAX ||
         add_listed(sweep->waiting, document, sweep->erased)) &&
        find_erased(sweep, document, CONTENTS_TEXTS, found) &&
        (json_object_size(found) == 0 ||
         json_object_set(sweep->suspects, OUT_HEX(document->id.hash.bytes), found) == 0);

    json_decref(found);
    return good;
}

static enum tally_err see_stored(void *context, const struct document_id *id)
{
    struct sweep *sweep = context;
    struct document_id about;
    struct document document;
    bool named = true;
    enum tally_err err = is_named(sweep, id, &named);

    if (err != TALLY_OK || named) return err;
    if (has(sweep->erased, &id->hash)) return delete_document(sweep, id);
    if (!id->salted || !was_read(sweep, id, &document, &err)) return err;
    /* In an older log, the documents of newer events would count as copies. */
    if (erase_is_note(&document, &about))
        err = see_note(sweep, id, &about);
    else if (sweep->erasing->inventory->current && !see_salted(sweep, &document))
        err = TALLY_E_NO_MEMORY;
    document_free(&document);
    return err;
}

/* Can an unrecorded artifact have all of this content? A list does not show which documents
 * `texts` and `tensors` belong to it. */
static bool may_be_waiting(const struct sweep *sweep, json_t *found)
{
    const char *hash;
    json_t *name;

    json_object_foreach(found, hash, name)
    {
        if (json_object_get(sweep->waiting, hash) == NULL &&
            !workflow_word_in(CONTENTS_TEXTS " " CONTENTS_TENSORS,
                              out_text_in(sweep->erased, hash)))
            return false;
    }
    return json_object_size(sweep->waiting) > 0;
}

static enum tally_err delete_copies(struct sweep *sweep)
{
    const char *hex;
    json_t *found;

    documents_tidy(sweep->store);
    sweep->suspects = json_object();
    enum tally_err err = documents_list(sweep->store, see_stored, sweep, sweep->diag);
    json_t *suspects = sweep->suspects;

    sweep->suspects = json_object();
    /* A registration stores its list after its texts, so one listing can see only the texts. */
    if (err == TALLY_OK && json_object_size(suspects) > 0)
        err = documents_list(sweep->store, see_stored, sweep, sweep->diag);
    json_object_foreach(suspects, hex, found)
    {
        struct document_id id = {.salted = true};

        if (err != TALLY_OK || !bytes_unhex(hex, strlen(hex), id.hash.bytes, TALLY_HASH_BYTES))
            break;
        if (!may_be_waiting(sweep, found))
            err = delete_document(sweep, &id);
        else
            context_note(sweep->erasing->context,
                         "warning: a document with erased content stays, because it may belong "
                         "to the unrecorded registration of other files; if no such event "
                         "waits, run on the store itself: tally documents purge %s",
                         hex);
    }
    json_decref(sweep->suspects);
    json_decref(suspects);
    return err;
}

enum step { LEARN, DELETE_COPIES, DELETE_ERASED, STEPS };

static enum tally_err take_step(struct sweep *sweep, enum step step)
{
    const struct inventory *inventory = sweep->erasing->inventory;
    enum tally_err err = TALLY_OK;

    if (step == DELETE_COPIES)
        return sweep->store->server != NULL || json_object_size(sweep->erased) == 0
                   ? TALLY_OK
                   : delete_copies(sweep);
    for (uint32_t i = 0; err == TALLY_OK && i < inventory->count; i++) {
        const struct inventory_entry *entry = &inventory->entries[i];

        if (entry->erased && is_chosen(sweep->erasing, entry))
            err = step == LEARN ? learn(sweep, entry) : delete_document(sweep, &entry->id);
    }
    return err;
}

/* Names the erased content in a document that is not erased. It is empty if there is none. */
static enum tally_err name_erased(const struct sweep *sweep,
                                  const struct inventory_entry *entry,
                                  char ret_names[NAMES_SIZE])
{
    struct text names = text_begin(ret_names, NAMES_SIZE);
    struct document document = {0};
    json_t *found = json_object(), *name;
    enum tally_err err = TALLY_OK;
    const char *hash;

    if (is_chosen(sweep->erasing, entry) || has(sweep->erased, &entry->id.hash))
        text_put(&names, "document %s", OUT_HEX(entry->id.hash.bytes));
    else if (sweep->has_texts &&
             workflow_word_in(CONTENTS_TEXTS " " MODEL_CARD_KIND, entry->role) &&
             was_read(sweep, &entry->id, &document, &err) &&
             !find_erased(sweep, &document, entry->role, found))
        err = TALLY_E_NO_MEMORY;
    json_object_foreach(found, hash, name)
    {
        text_put(&names, "%s%s", names.at == 0 ? "the text of " : ", ",
                 json_string_value(name));
    }
    (void)inert_copy(text_bytes(ret_names), false, ret_names);
    json_decref(found);
    document_free(&document);
    return err;
}

/* The erasure does not depend on the result, so a failure is only a further warning. */
static void warn_of_kept(const struct sweep *sweep)
{
    const struct command_context *context = sweep->erasing->context;
    const struct inventory *inventory = sweep->erasing->inventory;
    enum tally_err err = TALLY_OK;
    char names[NAMES_SIZE];
    size_t kept = 0;

    for (uint32_t i = 0; i < inventory->count; i++) {
        const struct inventory_entry *entry = &inventory->entries[i];

        if (entry->erased) continue;
        if (name_erased(sweep, entry, names) != TALLY_OK) err = TALLY_E_IO;
        if (names[0] != '\0' && documents_has(sweep->store, &entry->id) && kept++ < KEPT_SHOWN)
            context_note(context,
                         "warning: %s stays in the store, because record %llu names it too; to "
                         "erase it there, run: tally erase request --subject=%s --target=%s "
                         "--commitments=%s",
                         names, (unsigned long long)entry->index, entry->subject,
                         OUT_HEX(entry->event.bytes), OUT_HEX(entry->id.hash.bytes));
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
    struct sweep sweep = {erasing, .erased = json_object(), .waiting = json_object(),
                          .diag = diag};
    enum tally_err err = TALLY_OK;

    for (int step = LEARN; step < STEPS; step++)
        for (size_t n = 0; err == TALLY_OK && n < COUNT(erasing->stores); n++) {
            sweep.store = erasing->stores[n];
            if (sweep.store != NULL) err = take_step(&sweep, (enum step)step);
        }
    sweep.store = erasing->stores[0];
    if (err == TALLY_OK && erasing->only != NULL) warn_of_kept(&sweep);
    json_decref(sweep.waiting);
    json_decref(sweep.erased);
    return err;
}

/* ---- after an erasure was recorded ------------------------------------------------------- */

static enum tally_err erase_in_folders(struct workflow_run *run, const struct erase_log *log,
                                       struct erasing *erasing)
{
    struct inventory inventory = {.current = true};
    struct tally_diag diag = {""};
    enum tally_err err = TALLY_OK;

    if (log != NULL)
        err = log->read(log->context, &inventory);
    else if ((err = inventory_read(&inventory, run->cluster, 0, &diag)) != TALLY_OK)
        (void)cluster_refused(run->context, err, &diag);
    erasing->inventory = &inventory;
    if (err == TALLY_OK && (err = erase_stored(erasing, &diag)) != TALLY_OK)
        (void)context_fail(run->context, err, &diag);
    erasing->inventory = NULL;
    inventory_close(&inventory);
    return err;
}

/* The server decides for itself which documents the ledger has erased. */
static enum tally_err erase_on_server(struct erasing *erasing, const struct documents *store,
                                      uint32_t *deleted)
{
    const struct tally_hash *hashes = erasing->only;

    for (size_t i = 0; i < erasing->only_count; i++) {
        struct tally_diag diag = {""};
        bool gone = false;
        const enum tally_err err =
            documents_remove(store, &(struct document_id){.hash = hashes[i]}, &gone, &diag);

        if (err == TALLY_E_CONFLICT)
            context_note(erasing->context, "warning: document %s stays on the server: %s",
                         OUT_HEX(hashes[i].bytes), diag.text);
        else if (err != TALLY_OK)
            return context_fail(erasing->context, err, &diag);
        else
            erase_warn_of_bucket(erasing, store);
        *deleted += gone;
    }
    return TALLY_OK;
}

enum tally_err erase_documents(struct workflow_run *run, const struct erase_log *log,
                               const struct tally_hash *hashes, size_t count,
                               uint32_t *ret_deleted)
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
    if (folders > 0 && count > 0) err = erase_in_folders(run, log, &erasing);
    if (store.server == NULL) *ret_deleted = (uint32_t)erasing.deleted;
    if (err != TALLY_OK || store.server == NULL) return err;
    return erase_on_server(&erasing, &store, ret_deleted);
}
