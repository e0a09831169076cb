#include "client/build/erase.h"

#include "base/text/out_values.h"
#include "client/build/register/contents_copies.h"
#include "client/build/workflow_documents.h"
#include "client/documents/inventory.h"
#include "client/read/history.h"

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
    contents_copies_warn(run, &store, hashes, count);
    /* The private folder has the originals of uploads, and what a stop could not upload. */
    if (store.configured && workflow_default_store(run, &own, NULL) == TALLY_OK)
        err = erase_in_folder(run, &own, hashes, count, &own_deleted);
    if (err != TALLY_OK) return err;
    return (store.server == NULL ? erase_in_folder : erase_on_server)(run, &store, hashes,
                                                                      count, ret_deleted);
}
