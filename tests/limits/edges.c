/* The recursion is bounded: payloads nest a few levels and have no cycles. */
// NOLINTBEGIN(misc-no-recursion)
#include "limits/edges.h"

#include <string.h>

#include "base/assert.h"
#include "formats/event/canon.h"
#include "formats/event/json/event_describe.h"
#include "limits/world.h"

enum { ITEM_NUMBER_SIZE = 3 }; /* of an expanded # */

static const struct event_field *row_of(struct field_step step)
{
    return &step.message->fields[step.number];
}

static const ProtobufCFieldDescriptor *descriptor_of(struct field_step step)
{
    return &step.message->descriptor->fields[step.number];
}

static bool is_list(struct field_step step)
{
    return descriptor_of(step)->label == PROTOBUF_C_LABEL_REPEATED;
}

/* ---- fields ---- */

static void add_fields(const struct event_message *message, struct field *field,
                       struct fields *to)
{
    ASSERT(field->depth < FIELD_DEPTH_MAX);
    for (size_t i = 0; i < message->fields_count; i++) {
        /* Only enrolled keys reach the rules, so the member "by" varies the signers. */
        if (strcmp(message->fields[i].name, "required_signers") == 0) continue;
        ASSERT(to->count < FIELDS_MAX);
        field->path[field->depth] = (struct field_step){message, i};
        to->items[to->count++] = *field;
        if (message->fields[i].form != FORM_PART) continue;
        field->depth++;
        add_fields(message->fields[i].part, field, to);
        field->depth--;
    }
}

void edges_list_fields(enum event_type type, struct fields *ret_fields)
{
    ret_fields->count = 0;
    add_fields(&event_envelope, &(struct field){.payload = NULL}, ret_fields);
    add_fields(event_payload(type), &(struct field){.payload = event_payload_name(type)},
               ret_fields);
}

static unsigned values_count(struct field_step step)
{
    const ProtobufCEnumDescriptor *values = descriptor_of(step)->descriptor;

    return row_of(step)->form == FORM_ENUM ? values->n_values - 1 : 0;
}

unsigned edges_count(const struct field *field)
{
    return EDGES + values_count(field->path[field->depth]);
}

bool edges_is_list(const struct field *field)
{
    return is_list(field->path[field->depth]);
}

/* ---- values ---- */

static json_t *number_at(struct field_step step, unsigned edge)
{
    const struct event_field *row = row_of(step);
    const ProtobufCType type = descriptor_of(step)->type;
    const bool is_wide = canon_value_size(descriptor_of(step)) == sizeof(uint64_t);
    const json_int_t signed_max = is_wide ? INT64_MAX : INT32_MAX;

    if (type == PROTOBUF_C_TYPE_SINT32 || type == PROTOBUF_C_TYPE_SINT64)
        return json_integer(edge == EDGE_LEAST ? -signed_max - 1 : signed_max);
    if (edge == EDGE_LEAST) return json_integer((json_int_t)row->min);
    if (row->max != 0) return json_integer((json_int_t)row->max);
    if (edge == EDGE_OTHER) return json_integer(signed_max);
    return is_wide ? json_string("18446744073709551615") : json_integer(UINT32_MAX);
}

/* The form of the subject, with `segment` for each <name>. */
static json_t *subject_with(enum event_subject_kind kind, const char *segment)
{
    char text[LIMIT_SUBJECT_SIZE];
    struct bytes_writer writer = bytes_writer(text, sizeof text);

    for (const char *at = event_subject_form(kind == SUBJECT_ANY ? SUBJECT_VERSION : kind);
         *at != '\0'; at++) {
        if (*at == '<') {
            bytes_put_text(&writer, segment);
            at += strcspn(at, ">");
        } else {
            bytes_put(&writer, at, 1);
        }
    }
    return json_stringn(text, writer.at);
}

static json_t *value_at(struct field_step step, unsigned edge);

/* A part with its required fields at this edge. */
static json_t *part_at(const struct event_message *part, unsigned edge)
{
    /* An event that refers to an unknown one is denied. */
    if (part == &event_part_ref)
        return json_pack("{s:s, s:s}", "rel", "REL_SUPERSEDES", "event_hash", "@dataset/d#~");
    json_t *object = json_object();

    for (struct field_step step = {part, 0}; step.number < part->fields_count; step.number++) {
        if (row_of(step)->optional) continue;
        json_t *value = value_at(step, edge);

        (void)json_object_set_new(object, row_of(step)->name,
                                  is_list(step) ? json_pack("[o]", value) : value);
    }
    return object;
}

/* One value, or one item of a list. */
static json_t *value_at(struct field_step step, unsigned edge)
{
    const struct event_field *row = row_of(step);
    const char *segment = edge == EDGE_LEAST ? "s#" : "s#~";

    switch (row->form) {
    case FORM_HASH:
    case FORM_KEY:
        return edge == EDGE_OTHER ? world_any_hash() : json_sprintf("=%s#", row->name);
    case FORM_BYTES:
        return json_sprintf("%%%u #", (unsigned)(edge == EDGE_LEAST ? row->min : row->max));
    case FORM_ENUM:
        return json_string(
            event_field_value(step.message, row, edge < EDGES ? 0 : edge - EDGES, NULL));
    case FORM_TEXT:
        if (edge != EDGE_MOST) return json_string(segment);
        return json_sprintf(
            "%0*d#", (row->max != 0 ? (int)row->max : LIMIT_TEXT_SIZE) - ITEM_NUMBER_SIZE, 0);
    case FORM_SEGMENT:
        return json_string(segment);
    case FORM_SUBJECT:
    case FORM_SCOPE:
        if (edge == EDGE_OTHER) return world_any_subject();
        return subject_with(row->form == FORM_SCOPE ? SUBJECT_ANY : row->kind, segment);
    case FORM_NUMBER:
    case FORM_TIME:
        return number_at(step, edge);
    case FORM_FLAG:
        return json_true();
    case FORM_PART:
        return part_at(row->part, edge);
    }
    UNREACHABLE("enum field_form");
}

/* ---- lists ---- */

static bool is_numbered(const json_t *value)
{
    return json_is_string(value) && strchr(json_string_value(value), '#') != NULL;
}

static size_t items_count(const json_t *list)
{
    const size_t size = json_array_size(list);

    return size > 0 && json_object_get(json_array_get(list, size - 1), "times") != NULL
               ? size - 1
               : size;
}

/* The last item of a list, if repeating it gives distinct items; otherwise NULL. */
static json_t *pattern_of(const json_t *list)
{
    json_t *last = json_array_get(list, items_count(list) - 1), *member;
    const char *key;

    json_object_foreach(last, key, member) if (is_numbered(member)) return last;
    return is_numbered(last) ? last : NULL;
}

/* The part whose fields are changed: that of a field, or one item of a list. */
static json_t *part_in(json_t *value)
{
    if (!json_is_array(value)) return value;
    return pattern_of(value) != NULL ? pattern_of(value) : json_array_get(value, 0);
}

static json_t *list_at(struct field_step step, const json_t *old, unsigned edge, size_t length)
{
    if (edge == EDGE_LEAST || edge >= EDGES) return json_pack("[o]", value_at(step, edge));
    json_t *list = json_array();

    for (unsigned i = 0; i < values_count(step); i++)
        (void)json_array_append_new(list, value_at(step, EDGES + i));
    if (values_count(step) > 0) return list;
    for (size_t i = 0; i < items_count(old); i++)
        (void)json_array_append(list, json_array_get(old, i));
    if (edge == EDGE_OTHER || pattern_of(list) == NULL)
        (void)json_array_append_new(
            list, value_at(step, edge == EDGE_OTHER ? EDGE_MOST : EDGE_LEAST));
    const size_t others = json_array_size(list) - 1;

    (void)json_array_append_new(
        list, json_pack("{s:i}", "times", length > others ? (int)(length - others) : 1));
    return list;
}

/* ---- templates ---- */

bool edges_can_grow(const struct field *field, json_t *stated)
{
    const struct event_field *row = row_of(field->path[field->depth]);
    json_t *value = field->payload == NULL ? stated : json_object_get(stated, field->payload);

    for (unsigned i = 0; i <= field->depth; i++)
        value = json_object_get(part_in(value), row_of(field->path[i])->name);
    if (edges_is_list(field)) return value == NULL || pattern_of(value) != NULL;
    return value == NULL && (row->form == FORM_TEXT || row->form == FORM_SEGMENT ||
                             (row->form == FORM_BYTES && row->min < row->max));
}

json_t *edges_set(const json_t *template, const struct field *field, unsigned edge,
                  size_t length)
{
    const struct field_step last = field->path[field->depth];
    const char *name = row_of(last)->name;
    json_t *changed = json_deep_copy(template);
    json_t *object =
        field->payload == NULL ? changed : json_object_get(changed, field->payload);

    for (unsigned i = 0; i < field->depth; i++) {
        const struct field_step step = field->path[i];
        json_t *part = part_in(json_object_get(object, row_of(step)->name));

        if (!json_is_object(part)) {
            part = value_at(step, EDGE_LEAST);
            (void)json_object_set_new(object, row_of(step)->name,
                                      is_list(step) ? json_pack("[o]", part) : part);
        }
        object = part;
    }
    if (edge == EDGE_LEAST && row_of(last)->optional)
        (void)json_object_del(object, name);
    else if (is_list(last))
        (void)json_object_set_new(object, name,
                                  list_at(last, json_object_get(object, name), edge, length));
    else
        (void)json_object_set_new(object, name, value_at(last, edge));
    return changed;
}
// NOLINTEND(misc-no-recursion)
