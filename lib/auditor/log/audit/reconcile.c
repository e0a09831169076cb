#include "auditor/log/audit/reconcile.h"

#include <jansson.h>
#include <string.h>
#include <unistd.h>

#include "auditor/log/audit/audit.h"
#include "base/os/scratch.h"
#include "base/text/text.h"
#include "client/documents/documents_client.h"
#include "client/workflow/erase.h"
#include "output/out.h"
#include "store/budget.h"

#define UNLIMITED ((size_t)1 << 40) /* bytes */

static const char *const words[STORED_STATES] = {"intact",      "erased",      "withheld",
                                                 "missing",     "damaged",     "unreadable",
                                                 "not_deleted", "unreferenced"};

/* ---- opening ------------------------------------------------------------------------- */

static enum tally_err see(void *inventory, const struct replay_item *item)
{
    if (item->record.kind != RECORD_EVENT || !item->record.event.decision.allowed)
        return TALLY_OK;
    return inventory_add(inventory, item->record.index, &item->event);
}

enum tally_err reconcile_read_log(struct output *output, struct source *source,
                                  uint32_t threads, struct inventory *inventory,
                                  struct tally_hash *ret_ledger_id)
{
    const struct audit_sink sink = {.context = inventory, .record = see};
    const struct audit_options options = {
        .output = output, .source = source, .threads = threads, .sink = &sink};
    struct audit_result result;
    const struct budget budget = budget_get();

    /* A scheduled backup on a read-only root must not begin to fail as the log grows. */
    if (access(scratch_disk_directory(), W_OK) != 0)
        budget_set((struct budget){
            .total = UNLIMITED, .write_buffers = UNLIMITED, .state_tree = UNLIMITED});
    const enum tally_err err = audit_run(&options, &result);

    budget_set(budget);
    if (err != TALLY_OK) return output_fail(output, err, &result.diag);
    inventory_finish(inventory);
    inventory->current = source_is_current(source);
    *ret_ledger_id = result.ledger_id;
    return TALLY_OK;
}

enum tally_err reconcile_open_store(const struct command_context *context, const char *location,
                                    const struct tally_hash *ledger_id,
                                    struct documents *ret_store)
{
    struct tally_diag diag = {""};
    const enum tally_err err =
        documents_choose(context->documents, location, ledger_id, ret_store, &diag);

    return err == TALLY_OK ? err : context_fail(context, err, &diag);
}

bool reconcile_open_export(const char *directory, struct documents *ret_store)
{
    *ret_store = (struct documents){.configured = true};
    (void)snprintf(ret_store->path, sizeof ret_store->path, "%s/documents", directory);
    return disk_exists(ret_store->path);
}

/* ---- checking ------------------------------------------------------------------------ */

/* A server or a bucket that cannot be asked is an error, and not a state of the document. */
static enum tally_err state_of(const struct documents *store,
                               const struct inventory_entry *entry,
                               enum stored_state *ret_state, struct tally_diag *diag)
{
    enum tally_err err =
        entry->erased ? documents_probe(store, &entry->id, diag) : TALLY_E_NOT_FOUND;
    const bool kept = err == TALLY_OK;

    if (kept || err == TALLY_E_NOT_FOUND) err = documents_verify(store, &entry->id, diag);
    *ret_state = kept                       ? STORED_NOT_DELETED
                 : err == TALLY_OK          ? STORED_INTACT
                 : err == TALLY_E_CORRUPT   ? STORED_DAMAGED
                 : err != TALLY_E_NOT_FOUND ? STORED_UNREADABLE
                 : entry->erased            ? STORED_ERASED
                 : entry->withheld          ? STORED_WITHHELD
                                            : STORED_MISSING;
    return store->backend == NULL || err == TALLY_E_NOT_FOUND || err == TALLY_E_CORRUPT
               ? TALLY_OK
               : err;
}

static void count(struct reconciliation *comparison, enum stored_state state,
                  const struct inventory_entry *entry)
{
    comparison->counts[state]++;
    if (state == STORED_INTACT) return;
    json_t *object = json_pack("{s:s, s:o, s:b}", "state", words[state], "hash",
                               out_json_hash(entry->id.hash.bytes), "salted", entry->id.salted);
    if (state != STORED_UNREFERENCED)
        (void)json_object_update_new(object, json_pack("{s:o, s:s, s:s, s:s}", "index",
                                                       out_json_number(entry->index), "event",
                                                       event_type_name(entry->type), "subject",
                                                       entry->subject, "role", entry->role));
    out_push(comparison->listed, object);
}

struct listing {
    const struct documents *store;
    const struct inventory *inventory;
    struct reconciliation *comparison;
};

static enum tally_err see_stored(void *context, const struct document_id *id)
{
    const struct listing *listing = context;
    struct document document = {0};
    struct document_id about;

    if (inventory_find(listing->inventory, id) != NULL) return TALLY_OK;
    const bool is_note = id->salted &&
                         documents_get(listing->store, id, &document, NULL) == TALLY_OK &&
                         erase_is_note(&document, &about);

    document_free(&document);
    if (!is_note || !documents_has(listing->store, &about))
        count(listing->comparison, STORED_UNREFERENCED, &(struct inventory_entry){.id = *id});
    return TALLY_OK;
}

enum tally_err reconcile_check(struct output *output, const struct inventory *inventory,
                               const struct documents *store, struct reconciliation *comparison)
{
    struct progress progress = output_progress(output, PROGRESS_RECORDS);
    struct tally_diag diag = {""};
    enum tally_err err = TALLY_OK;

    comparison->listed = json_array();
    for (uint32_t i = 0; err == TALLY_OK && i < inventory->count; i++) {
        enum stored_state state;

        err = state_of(store, &inventory->entries[i], &state, &diag);
        if (err == TALLY_OK) count(comparison, state, &inventory->entries[i]);
        progress_show(&progress, i + 1, inventory->count);
    }
    progress_end(&progress);
    if (err == TALLY_OK && store->server != NULL)
        output_note(output, "a server does not list its documents; to find unreferenced ones, "
                            "run this command on its machine with --server-config");
    else if (err == TALLY_OK)
        err = documents_list(store, see_stored, &(struct listing){store, inventory, comparison},
                             &diag);
    return err == TALLY_OK ? err : output_fail(output, err, &diag);
}

void reconcile_print(struct output *output, const struct reconciliation *comparison)
{
    char line[256];
    struct text text = text_begin(line, sizeof line);

    JSON_EACH (comparison->listed, one) {
        const char *state = out_text_or_null(one, "state");

        if (out_text_or_null(one, "role") == NULL)
            out_line(output, state, "%s: no allowed event names it",
                     out_text_or_null(one, "hash"));
        else if (strcmp(state, words[STORED_ERASED]) != 0)
            out_line(output, state, "%s: %s in record %lld, %s of %s",
                     out_text_or_null(one, "hash"), out_text_or_null(one, "role"),
                     (long long)out_number_in(one, "index"), out_text_or_null(one, "event"),
                     out_text_or_null(one, "subject"));
    }
    for (size_t i = 0; i < STORED_STATES; i++)
        if (i == STORED_INTACT || comparison->counts[i] > 0)
            text_put(&text, "%s%llu %s", text.at == 0 ? "" : ", ",
                     (unsigned long long)comparison->counts[i],
                     i == STORED_NOT_DELETED ? "not deleted" : words[i]);
    out_line(output, "documents", "%s", line);
}

json_t *reconcile_json(const struct reconciliation *comparison)
{
    json_t *object = json_object();

    for (size_t i = 0; i < STORED_STATES; i++)
        out_put(object, words[i], out_json_number(comparison->counts[i]));
    (void)json_object_set(object, "documents", comparison->listed);
    return object;
}

enum tally_err reconcile_verdict(struct output *output, const struct reconciliation *comparison,
                                 const struct documents *store, bool complete)
{
    const uint64_t *counts = comparison->counts;

    if (counts[STORED_DAMAGED] > 0)
        return output_failf(output, TALLY_E_CORRUPT,
                            "the store '%s' has damaged documents; replace them with 'tally "
                            "documents add' or 'tally documents restore'",
                            store->path);
    if (counts[STORED_UNREADABLE] > 0)
        return output_failf(
            output, TALLY_E_IO,
            "documents in the store '%s' cannot be read; check their permissions", store->path);
    if (counts[STORED_NOT_DELETED] > 0)
        return output_failf(
            output, TALLY_E_CONFLICT,
            "the store '%s' still has documents that were erased; delete them with "
            "'tally documents purge'",
            store->path);
    if (complete && counts[STORED_MISSING] > 0)
        return output_failf(output, TALLY_E_NOT_FOUND,
                            "the store '%s' lacks documents; supply them with 'tally documents "
                            "upload' where they were recorded, 'tally documents add' with the "
                            "file or the registered folder, or 'tally documents restore'",
                            store->path);
    return TALLY_OK;
}

/* ---- copying and deleting ------------------------------------------------------------ */

static enum tally_err update_one(const struct inventory_entry *entry,
                                 const struct documents *from, const struct documents *to,
                                 struct reconcile_changes *changes, struct tally_diag *diag)
{
    struct document document;
    enum stored_state state;
    enum tally_err err = state_of(to, entry, &state, diag);

    if (err != TALLY_OK || state == STORED_INTACT) return err;
    err = documents_get(from, &entry->id, &document, diag);
    if (err == TALLY_E_NOT_FOUND || err == TALLY_E_CORRUPT) {
        changes->missing += !entry->withheld || err == TALLY_E_CORRUPT;
        return TALLY_OK;
    }
    if (err == TALLY_OK) err = documents_put(to, &document, diag);
    document_free(&document);
    changes->copied++;
    return err;
}

enum tally_err reconcile_copy(struct output *output, const struct inventory *inventory,
                              const struct documents *from, const struct documents *to,
                              struct reconcile_changes *ret_changes)
{
    struct progress progress = output_progress(output, PROGRESS_RECORDS);
    struct tally_diag diag = {""};
    enum tally_err err = TALLY_OK;

    *ret_changes = (struct reconcile_changes){0};
    for (uint32_t i = 0; err == TALLY_OK && from != NULL && i < inventory->count; i++) {
        if (!inventory->entries[i].erased)
            err = update_one(&inventory->entries[i], from, to, ret_changes, &diag);
        progress_show(&progress, i + 1, inventory->count);
    }
    progress_end(&progress);
    if (err == TALLY_OK) return TALLY_OK;
    if (!documents_out_of_scope(from, err)) return output_fail(output, err, &diag);
    output_note(output, "%s", diag.text); /* the text of the error code would blame a node */
    return err;
}

enum tally_err reconcile_update(struct output *output, const struct inventory *inventory,
                                const struct documents *from, const struct documents *to,
                                struct reconcile_changes *ret_changes)
{
    struct tally_diag diag = {""};
    struct erasing erasing = {{to}, .inventory = inventory, .context = &output->reporter};
    enum tally_err err = erase_stored(&erasing, &diag);

    *ret_changes = (struct reconcile_changes){0};
    err = err == TALLY_OK ? reconcile_copy(output, inventory, from, to, ret_changes)
                          : output_fail(output, err, &diag);
    ret_changes->deleted = erasing.deleted;
    return err;
}

void reconcile_print_changes(struct output *output, const struct reconcile_changes *changes)
{
    out_line(output, "documents",
             "%llu copied, %llu deleted because they were erased, %llu missing",
             (unsigned long long)changes->copied, (unsigned long long)changes->deleted,
             (unsigned long long)changes->missing);
}

json_t *reconcile_json_changes(const struct reconcile_changes *changes)
{
    return json_pack("{s:o, s:o, s:o}", "copied", out_json_number(changes->copied), "deleted",
                     out_json_number(changes->deleted), "missing",
                     out_json_number(changes->missing));
}
