/* Deletes erased documents from a store, and says what stays.
 *
 * A document is deleted only if every record that names it has been erased. Each registration
 * has its own salted copy of a text, so the hashes of the documents do not show that two of
 * them share it. Their file lists do, and the user is warned of such copies. */
#include "client/build/erase.h"

#include <jansson.h>
#include <stdio.h>
#include <string.h>

#include "base/text/inert.h"
#include "base/text/out_values.h"
#include "client/build/register/contents.h"
#include "client/build/workflow.h"
#include "client/build/workflow_documents.h"
#include "client/documents/documents.h"
#include "client/documents/inventory.h"
#include "client/read/history.h"
#include "crypto/hash.h"

/* ---- copies of the texts in other registrations ------------------------------------------ */

enum { COPIES_SHOWN = 10, PATH_SHOWN_SIZE = 200 };

struct search {
    const struct workflow_run *run;
    const struct documents *store;
    const struct tally_hash *hashes;
    size_t hashes_count;
    struct erasure_index erasures;
    json_t *erased; /* its keys are the SHA-256 of the erased texts */
    size_t copies;  /* registrations that hold one of them */
};

static bool is_target(const struct search *search, const struct event *event)
{
    for (uint32_t i = 0; i < event->commitments_count; i++)
        for (size_t k = 0; k < search->hashes_count; k++)
            if (hash_equal(&event->commitments[i].hash, &search->hashes[k])) return true;
    return false;
}

static enum tally_err add_erased(void *context, const struct history_event *item)
{
    struct search *search = context;
    const struct erasure_index none = {0};
    const struct tally_manifest_file *files = NULL;
    struct contents *contents = NULL;
    char hex[OUT_HEX_SIZE];
    struct bytes text;
    size_t count = 0;

    if (!is_target(search, &item->event)) return TALLY_OK;
    enum tally_err err = contents_open(&item->event, search->store, &none, &contents);
    if (err == TALLY_OK) (void)contents_files(contents, &files, &count);
    for (size_t i = 0; err == TALLY_OK && i < count; i++)
        if (files[i].size > 0 &&
            contents_text(contents, files[i].path, &text) == CONTENT_PRESENT &&
            json_object_set_new(search->erased, out_hex(files[i].digest.bytes, hex),
                                json_true()) != 0)
            err = TALLY_E_NO_MEMORY;
    contents_close(contents);
    return err;
}

static enum tally_err add_erasure(void *context, const struct history_event *item)
{
    return erasure_index_add(&((struct search *)context)->erasures, item->index, &item->event);
}

static enum tally_err warn_of_copy(void *context, const struct history_event *item)
{
    struct search *search = context;
    const struct tally_manifest_file *files = NULL;
    struct contents *contents = NULL;
    char hex[OUT_HEX_SIZE], paths[PATH_SHOWN_SIZE] = "";
    struct bytes text;
    size_t count = 0;

    if (is_target(search, &item->event)) return TALLY_OK;
    const enum tally_err err =
        contents_open(&item->event, search->store, &search->erasures, &contents);
    if (err != TALLY_OK) return err;
    (void)contents_files(contents, &files, &count);
    for (size_t i = 0; i < count; i++) {
        const size_t at = strlen(paths);

        if (json_object_get(search->erased, out_hex(files[i].digest.bytes, hex)) != NULL &&
            contents_text(contents, files[i].path, &text) == CONTENT_PRESENT &&
            (size_t)snprintf(paths + at, sizeof paths - at, "%s%s", at == 0 ? "" : ", ",
                             files[i].path) >= sizeof paths - at)
            memcpy(paths + sizeof paths - sizeof "...", "...", sizeof "...");
    }
    contents_close(contents);
    if (paths[0] == '\0' || search->copies++ >= COPIES_SHOWN) return TALLY_OK;
    (void)inert_copy(bytes_of(paths, strlen(paths)), false, paths);
    context_note(search->run->context,
                 "warning: the text of %s stays in the store, because record %llu stores it "
                 "too; to erase it there, run: tally erase request --subject=%s --target=%s",
                 paths, (unsigned long long)item->index, item->event.subject,
                 out_hex(item->event.hash.bytes, hex));
    return TALLY_OK;
}

static enum tally_err scan_two_types(struct search *search, enum event_type first,
                                     enum event_type second, history_visit *visit,
                                     struct tally_diag *diag)
{
    const struct cluster cluster = search->run->cluster;
    const enum tally_err err = history_scan_type(cluster, first, visit, search, diag);

    return err == TALLY_OK ? history_scan_type(cluster, second, visit, search, diag) : err;
}

/* Call this before the documents with these hashes are deleted. The erasure does not depend on
 * the result, so a failure is only a further warning. */
static void warn_of_copies(const struct workflow_run *run, const struct documents *store,
                           const struct tally_hash *hashes, size_t count)
{
    struct search search = {run, store, hashes, count, .erased = json_object()};
    struct tally_diag diag = {""};
    enum tally_err err = scan_two_types(&search, EVENT_VERSION_REGISTERED,
                                        EVENT_BASE_MODEL_REGISTERED, add_erased, &diag);
    const bool any = json_object_size(search.erased) > 0;

    if (err == TALLY_OK && any)
        err = scan_two_types(&search, EVENT_ERASURE_REQUESTED, EVENT_ERASURE_EXECUTED,
                             add_erasure, &diag);
    if (err == TALLY_OK && any)
        err = scan_two_types(&search, EVENT_VERSION_REGISTERED, EVENT_BASE_MODEL_REGISTERED,
                             warn_of_copy, &diag);
    if (search.copies > COPIES_SHOWN)
        context_note(run->context, "warning: %zu further registrations store some of the texts",
                     search.copies - COPIES_SHOWN);
    if (err != TALLY_OK)
        context_note(run->context,
                     "warning: cannot check whether other registrations store the same "
                     "texts: %s",
                     diag.text);
    erasure_index_free(&search.erasures);
    json_decref(search.erased);
}

/* ---- deleting ---------------------------------------------------------------------------- */

static enum tally_err add_event(void *inventory, const struct history_event *event)
{
    return inventory_add(inventory, event->index, &event->event);
}

static enum tally_err erase_one(const struct command_context *context,
                                const struct documents *store,
                                const struct inventory_entry *entry, uint32_t *deleted)
{
    struct tally_diag diag = {""};
    char hex[OUT_HEX_SIZE], event[OUT_HEX_SIZE];

    if (!documents_has(store, &entry->id)) return TALLY_OK;
    if (!entry->erased) {
        context_note(
            context,
            "warning: document %s stays in the store, because record %llu names it "
            "too; to erase it there, run: tally erase request --subject=%s --target=%s",
            out_hex(entry->id.hash.bytes, hex), (unsigned long long)entry->index,
            entry->subject, out_hex(entry->event.bytes, event));
        return TALLY_OK;
    }
    const enum tally_err err = documents_remove(store, &entry->id, NULL, &diag);
    if (err != TALLY_OK) return context_fail(context, err, &diag);
    ++*deleted;
    return TALLY_OK;
}

static enum tally_err erase_in_folder(struct workflow_run *run, const struct documents *store,
                                      const struct tally_hash *hashes, size_t count,
                                      uint32_t *deleted)
{
    struct inventory inventory = {.only = hashes, .only_count = count};
    struct tally_diag diag = {""};
    bool any = false;

    for (size_t i = 0; i < count && !any; i++)
        any = documents_has(store, &(struct document_id){hashes[i], false}) ||
              documents_has(store, &(struct document_id){hashes[i], true});
    /* A default store that this user cannot reach never received anything. */
    if (!any || (!store->configured && !disk_exists(store->path))) return TALLY_OK;
    enum tally_err err = history_scan(run->cluster, add_event, &inventory, &diag);
    if (err != TALLY_OK) (void)cluster_refused(run->context, err, &diag);
    inventory_finish(&inventory);
    for (uint32_t i = 0; err == TALLY_OK && i < inventory.count; i++)
        err = erase_one(run->context, store, &inventory.entries[i], deleted);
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
    struct documents store, own;
    uint32_t own_deleted = 0;
    enum tally_err err = workflow_store(run, &store, &diag);

    *ret_deleted = 0;
    if (err == TALLY_E_INVALID && !store.configured) return TALLY_OK; /* there is no store */
    if (err != TALLY_OK) return context_fail(run->context, err, &diag);
    warn_of_copies(run, &store, hashes, count);
    /* The private folder has the originals of uploads, and what a stop could not upload. */
    if (store.configured && workflow_default_store(run, &own, NULL) == TALLY_OK)
        err = erase_in_folder(run, &own, hashes, count, &own_deleted);
    if (err != TALLY_OK) return err;
    return (store.server == NULL ? erase_in_folder : erase_on_server)(run, &store, hashes,
                                                                      count, ret_deleted);
}
