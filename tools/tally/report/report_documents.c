#include "report/report_documents.h"

#include <jansson.h>

#include "crypto/hash.h"
#include "output/out.h"
#include "report/report.h"
#include "review/document_view.h"

const enum event_type report_documents_types[] = {EVENT_PRINCIPAL_NAMED, EVENT_KEY_REVOKED,
                                                  EVENT_ERASURE_REQUESTED,
                                                  EVENT_ERASURE_EXECUTED, 0};

enum tally_err report_documents_learn(struct report_documents *documents,
                                      const struct replay_item *item)
{
    const struct event *event = &item->event;

    /* The genesis does not contain the ledger's id, which selects the default store. */
    if (!documents->wanted || item->record.kind != RECORD_EVENT ||
        hash_is_zero(&event->ledger_id))
        return TALLY_OK;
    if (!documents->tried) {
        documents->tried = true;
        if (arena_open(0, &documents->scratch) != TALLY_OK) return TALLY_E_NO_MEMORY;
        documents->exists =
            documents_choose(documents->client, documents->folder, &event->ledger_id,
                             &documents->store, NULL) == TALLY_OK &&
            (documents->store.configured || disk_exists(documents->store.path));
    }
    if (!documents->exists || !report_allowed(item)) return TALLY_OK;
    if (erasure_index_add(&documents->erasures, item->record.index, event) != TALLY_OK)
        return TALLY_E_NO_MEMORY;
    arena_reset(documents->scratch, 0);
    return names_learn(&documents->names, event, item->record.index, documents->scratch);
}

void report_documents_list(const struct report_documents *documents,
                           const struct replay_item *item, struct json_t *row)
{
    struct event_documents named;

    if (!documents->exists || !report_allowed(item)) return;
    arena_reset(documents->scratch, 0);
    if (event_documents(&item->event, documents->scratch, &named) != TALLY_OK ||
        named.count == 0)
        return;
    json_t *list = json_array();
    for (uint32_t i = 0; i < named.count; i++)
        (void)json_array_append_new(
            list, json_pack("{s:s, s:o, s:b, s:o}", "role", named.items[i].role, "hash",
                            out_json_hex(named.items[i].id.hash.bytes, TALLY_HASH_BYTES),
                            "salted", named.items[i].id.salted, "event",
                            out_json_hex(item->event.hash.bytes, TALLY_HASH_BYTES)));
    (void)json_object_set_new(row, "documents", list);
}

static void add_names(const struct report_documents *documents, json_t *row)
{
    json_t *people = json_object(), *names = json_object(), *unused;
    char name[NAMES_SIZE_MAX + 1];
    const char *principal;

    document_view_people(row, people);
    json_object_foreach(people, principal, unused)
    {
        if (names_find(&documents->names, &documents->erasures, &documents->store, principal,
                       name))
            (void)json_object_set_new(names, principal, json_string(name));
    }
    if (json_object_size(names) > 0) (void)json_object_set(row, "names", names);
    json_decref(names);
    json_decref(people);
}

void report_documents_complete(const struct report_documents *documents, struct json_t *row)
{
    json_t *list = json_object_get(row, "documents");

    if (!documents->exists) return;
    if (json_object_size(documents->names.newest) > 0) add_names(documents, row);
    for (size_t i = 0; i < json_array_size(list); i++) {
        const json_t *listed = json_array_get(list, i);
        struct tally_hash event;
        struct event_document named = {.id.salted =
                                           json_is_true(json_object_get(listed, "salted")),
                                       .role = out_text_in(listed, "role")};

        if (!out_hash_in(listed, "hash", &named.id.hash) ||
            !out_hash_in(listed, "event", &event))
            continue;
        const bool erased =
            erasure_index_find(&documents->erasures, &event, &named.id.hash, NULL);
        (void)json_array_set_new(list, i, document_view(&documents->store, &named, erased));
    }
}

void report_documents_close(struct report_documents *documents)
{
    names_free(&documents->names);
    erasure_index_free(&documents->erasures);
    arena_close(documents->scratch);
}
