#include "client/build/readable.h"

#include "base/text/out_values.h"
#include "client/build/workflow_documents.h"
#include "client/documents/inventory.h"
#include "client/read/history.h"

enum { LISTED_MAX = 5 };

static enum tally_err add_subject(struct workflow_run *run, const char *subject,
                                  struct inventory *inventory, struct tally_diag *diag)
{
    struct history history;
    enum tally_err err = history_read(run->cluster, subject, 0, run->arena, &history, diag);

    for (uint32_t i = 0; err == TALLY_OK && i < history.count; i++)
        err = inventory_add(inventory, history.events[i].index, &history.events[i].event);
    return err;
}

static void warn_lacking(const struct workflow_run *run, const struct documents *store,
                         const struct inventory_entry *entry, bool missing)
{
    char hex[OUT_HEX_SIZE];

    context_note(run->context,
                 "warning: approvers cannot read the %s of record %llu, because it is %s the "
                 "document store %s (%s)",
                 entry->role, (unsigned long long)entry->index,
                 missing ? "not in" : "damaged in", store->path,
                 out_hex(entry->id.hash.bytes, hex));
}

static enum tally_err warn(struct workflow_run *run, const struct inventory *inventory,
                           struct tally_diag *diag)
{
    uint32_t stored = run->staged == NULL ? 0 : 1, lacking = 0;
    struct documents store;
    enum tally_err err = workflow_store(run, &store, diag);

    for (uint32_t i = 0; err == TALLY_OK && i < inventory->count; i++) {
        const struct inventory_entry *entry = &inventory->entries[i];

        if (entry->erased) continue;
        err = documents_verify(&store, &entry->id, diag);
        stored += err == TALLY_OK;
        if (err != TALLY_E_NOT_FOUND && err != TALLY_E_CORRUPT) continue;
        if (lacking++ < LISTED_MAX) warn_lacking(run, &store, entry, err == TALLY_E_NOT_FOUND);
        err = TALLY_OK;
    }
    if (err != TALLY_OK) return err;
    if (lacking > 0)
        context_note(run->context,
                     "to supply the %u lacking document%s, run 'tally documents upload' where "
                     "the events were recorded, 'tally documents restore DIR' if another "
                     "folder has them, or 'tally documents add FILE'",
                     lacking, lacking == 1 ? "" : "s");
    if (stored > 0 && !store.configured)
        context_note(run->context,
                     "warning: approvers cannot read this request's documents, because they "
                     "are only in your private folder; name the team's store with "
                     "%s, and run 'tally documents upload'",
                     DOCUMENTS_VARIABLE);
    return TALLY_OK;
}

void readable_warn(struct workflow_run *run, const struct history_event *change)
{
    struct inventory inventory = {0};
    struct tally_diag diag = {""};

    if (run->context->remote != NULL) return; /* the warnings would name the server's files */
    enum tally_err err = add_subject(run, run->subject, &inventory, &diag);
    if (err == TALLY_OK && change != NULL)
        err = add_subject(run, change->event.subject, &inventory, &diag);
    inventory_finish(&inventory);
    if (err == TALLY_OK && (inventory.count > 0 || run->staged != NULL))
        err = warn(run, &inventory, &diag);
    inventory_close(&inventory);
    if (err == TALLY_OK) return;
    context_note(run->context,
                 "warning: cannot check that approvers can read the documents: %s", diag.text);
    if (run->context->documents != NULL) run->context->documents->warned = true;
}
