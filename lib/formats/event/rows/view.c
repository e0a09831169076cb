/* Copies payload fields into the members of struct event that their rows name (INTO). */
#include "formats/event/rows/view.h"

#include <string.h>

#include "base/assert.h"
#include "event.pb-c.h"
#include "formats/event/canon.h"
#include "formats/event/event_fields.h"

void event_view_hash(struct tally_hash *to, ProtobufCBinaryData from)
{
    if (from.len == sizeof to->bytes) memcpy(to->bytes, from.data, sizeof to->bytes);
}

static void put_number(const struct event_field *row, uint64_t value, void *to)
{
    const uint32_t low = (uint32_t)value;

    if (row->into_size == sizeof low)
        memcpy(to, &low, sizeof low);
    else
        memcpy(to, &value, sizeof value);
}

static void put_value(const struct event_field *row, const ProtobufCFieldDescriptor *field,
                      const void *at, void *to)
{
    bool is_there;

    switch (row->form) {
    case FORM_HASH:
    case FORM_KEY:
    case FORM_BYTES:
        if (row->form == FORM_BYTES || row->any_key)
            *(struct bytes *)to = canon_bytes(*(const ProtobufCBinaryData *)at);
        else
            event_view_hash(to, *(const ProtobufCBinaryData *)at);
        return;
    case FORM_SEGMENT:
    case FORM_TEXT:
    case FORM_SUBJECT:
    case FORM_SCOPE:
        memcpy(to, at, sizeof(char *));
        return;
    case FORM_ENUM:
    case FORM_NUMBER:
    case FORM_TIME:
        put_number(row,
                   canon_value_size(field) == 4 ? *(const uint32_t *)at : *(const uint64_t *)at,
                   to);
        return;
    case FORM_FLAG:
    case FORM_PART:
        is_there = row->form == FORM_FLAG ? *(const protobuf_c_boolean *)at != 0
                                          : *(void *const *)at != NULL;
        memcpy(to, &is_there, sizeof is_there);
        return;
    }
    UNREACHABLE("enum field_form");
}

/* Store enums as a bit set, strings in place, and hashes and keys as a new array. Returns false
 * if out of memory. */
static bool put_list(const struct event_field *row, const ProtobufCFieldDescriptor *field,
                     const ProtobufCMessage *message, struct arena *arena, struct event *event)
{
    size_t count;
    const void *items = canon_values(message, field, &count);
    uint8_t *to = (uint8_t *)event + row->into;
    const uint32_t count_32 = (uint32_t)count;
    struct tally_hash *copy;
    uint32_t bits = 0;

    if (row->form == FORM_ENUM) {
        for (size_t i = 0; i < count; i++) bits |= UINT32_C(1) << ((const int *)items)[i];
        memcpy(to, &bits, sizeof bits);
        return true;
    }
    memcpy((uint8_t *)event + row->into_count, &count_32, sizeof count_32);
    if (field->type == PROTOBUF_C_TYPE_STRING) {
        memcpy(to, &items, sizeof items);
        return true;
    }
    copy = arena_zalloc(arena, count, sizeof *copy);
    for (size_t i = 0; copy != NULL && i < count; i++)
        event_view_hash(&copy[i], ((const ProtobufCBinaryData *)items)[i]);
    memcpy(to, &copy, sizeof copy);
    return copy != NULL;
}

/* Returns false if out of memory. */
static bool view_metrics(const ProtobufCFieldDescriptor *field, const ProtobufCMessage *message,
                         struct arena *arena, struct event *event)
{
    size_t count;
    Tally__Metric *const *metrics = canon_values(message, field, &count);

    ASSERT(field->label == PROTOBUF_C_LABEL_REPEATED);
    if (count == 0) return true;
    struct metric *items = arena_zalloc(arena, count, sizeof *items);

    if (items == NULL) return false;
    for (size_t i = 0; i < count; i++)
        items[i] = (struct metric){metrics[i]->name,
                                   metrics[i]->group,
                                   {metrics[i]->value->value, metrics[i]->value->exponent}};
    event->metrics.count = (uint32_t)count;
    event->metrics.items = items;
    return true;
}

static bool view_fields(const ProtobufCMessage *message, const struct event_message *rows,
                        struct arena *arena, struct event *to)
{
    for (size_t i = 0; i < rows->fields_count; i++) {
        const struct event_field *row = &rows->fields[i];
        const ProtobufCFieldDescriptor *field = &rows->descriptor->fields[i];
        const void *at = (const uint8_t *)message + field->offset;

        if (row->part == &event_part_metric && !view_metrics(field, message, arena, to))
            return false;
        if (row->into == 0) continue;
        if (field->label == PROTOBUF_C_LABEL_REPEATED) {
            if (!put_list(row, field, message, arena, to)) return false;
            continue;
        }
        put_value(row, field, at, (uint8_t *)to + row->into);
        if (row->form == FORM_PART && *(void *const *)at != NULL &&
            !view_fields(*(ProtobufCMessage *const *)at, row->part, arena, to))
            return false;
    }
    return true;
}

bool event_view(const Tally__Event *from, struct arena *arena, struct event *to)
{
    const struct event_type_info *info = event_type_info(to->type);
    const ProtobufCMessage *payload = &from->ledger_genesis->base; /* whichever it is */

    return view_fields(payload, info->payload, arena, to) &&
           (info->view == NULL || info->view(from, arena, to));
}
