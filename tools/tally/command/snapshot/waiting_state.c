#include "command/snapshot/waiting_state.h"

#include <jansson.h>

#include "auditor/log/audit/reconcile.h"
#include "output/out.h"
#include "server/signatures/signature_entry.h"
#include "server/signatures/signature_requests.h"

static const char *events_folder(const char *copy, char to[DISK_PATH_MAX])
{
    (void)snprintf(to, DISK_PATH_MAX, "%s/signature-requests", copy);
    return to;
}

static enum tally_err read_events(const char *folder, json_t **ret_entries,
                                  struct tally_diag *diag)
{
    struct signature_requests *store = signature_requests_open(folder);
    const enum tally_err err = signature_requests_peek(store, ret_entries, diag);

    signature_requests_close(store);
    return err;
}

static enum tally_err write_events(const char *folder, const json_t *entries,
                                   struct tally_diag *diag)
{
    struct signature_requests *store = signature_requests_open(folder);
    const enum tally_err err = signature_requests_fill(store, entries, diag);

    signature_requests_close(store);
    return err;
}

/* Copies those documents of one event that `from` has and `except`, if any, does not list. */
static enum tally_err copy_event_documents(const struct event *event, struct arena *arena,
                                           const struct documents *from,
                                           const struct documents *to,
                                           const struct inventory *except,
                                           struct tally_diag *diag)
{
    struct event_documents named = {0};
    enum tally_err err = event_documents(event, arena, &named);

    for (uint32_t i = 0; i < named.count && err == TALLY_OK; i++) {
        const struct document_id *id = &named.items[i].id;
        struct document document = {0};

        if (except != NULL && inventory_find(except, id) != NULL) continue;
        err = documents_get(from, id, &document, diag);
        if (err == TALLY_OK) err = documents_put(to, &document, diag);
        if (err == TALLY_E_NOT_FOUND) err = TALLY_OK;
        document_free(&document);
    }
    return err;
}

static enum tally_err copy_documents(const json_t *entry, const struct documents *from,
                                     const struct documents *to, const struct inventory *except,
                                     struct tally_diag *diag)
{
    struct region *region = region_open();
    struct batch_file file;
    enum tally_err err = TALLY_OK;

    /* The server deletes an entry that it cannot parse. */
    if (signature_entry_parse(entry, region, &file, NULL) != TALLY_OK) file.count = 0;
    for (uint32_t i = 0; i < file.count && err == TALLY_OK; i++)
        err =
            copy_event_documents(&file.events[i], region_arena(region), from, to, except, diag);
    region_close(region);
    return err;
}

enum tally_err waiting_state_save(struct output *output, const struct server_settings *server,
                                  const char *copy, struct tally_diag *diag)
{
    char folder[DISK_PATH_MAX];
    struct tally_diag why = {""};
    struct documents store, saved;
    json_t *entries = NULL;
    enum tally_err err = read_events(server->signature_requests, &entries, diag);

    if (err == TALLY_OK) err = write_events(events_folder(copy, folder), entries, diag);
    if (err == TALLY_OK && server->api.documents != NULL && json_array_size(entries) > 0) {
        enum tally_err copied = api_store_open(&server->api, &store, &why);

        (void)reconcile_open_export(copy, &saved);
        for (size_t i = 0; i < json_array_size(entries) && copied == TALLY_OK; i++)
            copied = copy_documents(json_array_get(entries, i), &store, &saved, NULL, &why);
        if (copied != TALLY_OK)
            output_note(output,
                        "warning: documents of the events that wait for a signature are not "
                        "saved: %s",
                        why.text);
    }
    json_decref(entries);
    return err;
}

static enum tally_err put_back(const char *copy, const json_t *entries,
                               const struct server_settings *server,
                               const struct inventory *inventory, struct tally_diag *diag)
{
    struct documents store, saved;
    enum tally_err err = write_events(server->signature_requests, entries, diag);

    if (err != TALLY_OK || server->api.documents == NULL) return err;
    err = api_store_open(&server->api, &store, diag);
    (void)reconcile_open_export(copy, &saved);
    for (size_t i = 0; i < json_array_size(entries) && err == TALLY_OK; i++)
        err = copy_documents(json_array_get(entries, i), &saved, &store, inventory, diag);
    return err;
}

enum tally_err waiting_state_restore(struct output *output, const char *copy,
                                     const struct server_settings *server,
                                     const struct inventory *inventory, size_t *ret_count)
{
    char folder[DISK_PATH_MAX];
    struct tally_diag diag = {""};
    json_t *live = NULL, *entries = NULL;
    enum tally_err err = read_events(server->signature_requests, &live, &diag);

    if (json_array_size(live) > 0)
        output_note(
            output,
            "'%s' has events that wait for a signature, so those of the snapshot are not "
            "restored",
            server->signature_requests);
    else if (err == TALLY_OK)
        err = read_events(events_folder(copy, folder), &entries, &diag);
    if (err == TALLY_OK) err = put_back(copy, entries, server, inventory, &diag);
    *ret_count = json_array_size(entries);
    json_decref(entries);
    json_decref(live);
    return err == TALLY_OK ? err : output_fail(output, err, &diag);
}

/* ---- showing a copy ---- */

json_t *waiting_state_json(const char *copy)
{
    char folder[DISK_PATH_MAX];
    json_t *entries = NULL;

    if (read_events(events_folder(copy, folder), &entries, NULL) != TALLY_OK) return NULL;
    JSON_EACH (entries, entry) {
        (void)json_object_del(entry, "pending");
        (void)json_object_del(entry, "sequel");
        (void)json_object_del(entry, "comment");
    }
    return entries;
}

static void print_event(struct output *output, const char *label, const json_t *event)
{
    out_line(output, label, "%s of %s", out_text_in(event, "type"),
             out_text_in(event, "subject"));
}

void waiting_state_print(struct output *output, const json_t *entries)
{
    JSON_EACH (entries, entry) {
        const json_t *events = json_object_get(entry, "events");

        if (events == NULL)
            print_event(output, "waiting", entry);
        else
            out_line(output, "waiting", "a batch of %zu events:", json_array_size(events));
        JSON_EACH (events, event) print_event(output, "", event);
    }
}
