#include "formats/event/event_documents.h"

#include <string.h>

#include "event.pb-c.h"
#include "formats/event/canon.h"
#include "formats/event/event_fields.h"

enum tally_err event_documents(const struct event *event, struct arena *arena,
                               struct event_documents *ret_documents)
{
    ProtobufCMessage *message = NULL;
    size_t count_max = event->commitments_count;
    uint32_t count = 0;

    *ret_documents = (struct event_documents){0};
    if (event_type_info(event->type) == NULL) return TALLY_OK;
    const struct event_message *rows = event_payload(event->type);
    for (size_t i = 0; i < rows->fields_count; i++)
        if (rows->fields[i].document) count_max++;
    if (count_max == 0) return TALLY_OK;

    struct event_document *items = arena_zalloc(arena, count_max, sizeof *items);
    /* Apply calls this for every event, so only the kinds of commitments need decoding. */
    if (items == NULL ||
        (event->commitments_count > 0 && canon_unpack(&tally__event__descriptor, event->bytes,
                                                      arena, &message, NULL) != TALLY_OK))
        return TALLY_E_NO_MEMORY; /* the bytes were decoded before */
    const Tally__Event *from = (const Tally__Event *)message;
    const struct bytes payload = canon_find(event->bytes, event->type);

    for (size_t i = 0; i < rows->fields_count; i++) {
        if (!rows->fields[i].document) continue;
        const struct bytes value = canon_find(payload, rows->descriptor->fields[i].id);

        if (value.size == 0) continue;
        items[count].role = rows->fields[i].name;
        canon_hash(&items[count++].id.hash, canon_data(value.data, value.size));
    }
    for (uint32_t i = 0; from != NULL && i < event->commitments_count; i++)
        items[count++] = (struct event_document){.id = {event->commitments[i].hash, true},
                                                 .role = from->commitments[i]->kind};
    *ret_documents = (struct event_documents){count, items};
    return TALLY_OK;
}

const struct event_document *event_document(const struct event_documents *documents,
                                            const char *role)
{
    for (uint32_t i = 0; i < documents->count; i++)
        if (strcmp(documents->items[i].role, role) == 0) return &documents->items[i];
    return NULL;
}
