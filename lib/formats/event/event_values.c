#include "formats/event/event_values.h"

#include <ctype.h>
#include <protobuf-c/protobuf-c.h>
#include <string.h>

#include "event.pb-c.h"
#include "formats/event/canon.h"
#include "formats/event/event_fields.h"

/* "lora" of RUN_METHOD_LORA: the first value of every enum is <prefix>UNSPECIFIED. */
static const char *word_of(const ProtobufCEnumDescriptor *values, int value,
                           struct arena *arena)
{
    const ProtobufCEnumValue *found = protobuf_c_enum_descriptor_get_value(values, value);
    const ProtobufCEnumValue *none = protobuf_c_enum_descriptor_get_value(values, 0);
    const size_t prefix = strlen(none->name) - strlen("UNSPECIFIED");
    char *lower = arena_strdup(arena, found->name + prefix);

    for (char *c = lower; c != NULL && *c != '\0'; c++) *c = (char)tolower((unsigned char)*c);
    return lower;
}

static bool is_signed(const ProtobufCFieldDescriptor *field)
{
    return field->type == PROTOBUF_C_TYPE_SINT32 || field->type == PROTOBUF_C_TYPE_SINT64;
}

/* Returns false if the field is absent, or has a form that rules cannot match. */
static bool value_of(const struct event_field *row, const ProtobufCFieldDescriptor *field,
                     const void *at, struct arena *arena, struct event_value *ret_value,
                     enum tally_err *ret_err)
{
    *ret_value = (struct event_value){.name = row->name};
    switch (row->form) {
    case FORM_ENUM:
        if (*(const int *)at == 0) return false;
        ret_value->text = word_of(field->descriptor, *(const int *)at, arena);
        if (ret_value->text == NULL) *ret_err = TALLY_E_NO_MEMORY;
        return true;
    case FORM_SEGMENT:
    case FORM_TEXT:
    case FORM_SUBJECT:
    case FORM_SCOPE:
        ret_value->text = *(char *const *)at;
        return ret_value->text[0] != '\0';
    case FORM_NUMBER:
    case FORM_TIME:
        if (is_signed(field)) return false;
        ret_value->number =
            canon_value_size(field) == 4 ? *(const uint32_t *)at : *(const uint64_t *)at;
        return true;
    case FORM_FLAG:
        ret_value->number = *(const protobuf_c_boolean *)at ? 1 : 0;
        return true;
    default:
        return false;
    }
}

enum tally_err event_values(struct bytes event, struct arena *arena,
                            struct event_value *ret_values, uint32_t max, uint32_t *ret_count)
{
    ProtobufCMessage *message = NULL;
    enum tally_err err = canon_unpack(&tally__event__descriptor, event, arena, &message, NULL);

    *ret_count = 0;
    if (err != TALLY_OK) return err;
    const unsigned type = (unsigned)((const Tally__Event *)message)->payload_case;

    if (event_type_info(type) == NULL) return TALLY_E_MALFORMED;
    /* The payloads share one pointer. */
    const void *payload = ((const Tally__Event *)message)->ledger_genesis;
    const struct event_message *rows = event_payload((enum event_type)type);
    for (size_t i = 0; i < rows->fields_count && *ret_count < max && err == TALLY_OK; i++) {
        const ProtobufCFieldDescriptor *field = &rows->descriptor->fields[i];

        if (field->label == PROTOBUF_C_LABEL_REPEATED || rows->fields[i].no_policy) continue;
        if (value_of(&rows->fields[i], field, (const uint8_t *)payload + field->offset, arena,
                     &ret_values[*ret_count], &err))
            ++*ret_count;
    }
    return err;
}

static bool has_word(const ProtobufCEnumDescriptor *values, const char *word)
{
    const size_t prefix = strlen(values->values[0].name) - strlen("UNSPECIFIED");

    for (unsigned i = 1; i < values->n_values; i++) {
        const char *name = values->values[i].name + prefix;
        size_t at = 0;

        while (name[at] != '\0' && tolower((unsigned char)name[at]) == (unsigned char)word[at])
            at++;
        if (name[at] == '\0' && word[at] == '\0') return true;
    }
    return false;
}

bool event_value_possible(enum event_type type, const struct event_value *value)
{
    const struct event_message *rows = event_payload(type);

    for (size_t i = 0; i < rows->fields_count; i++) {
        const ProtobufCFieldDescriptor *field = &rows->descriptor->fields[i];

        if (rows->fields[i].no_policy || strcmp(rows->fields[i].name, value->name) != 0)
            continue;
        if (field->label == PROTOBUF_C_LABEL_REPEATED)
            return value->text == NULL && strcmp(value->name, EVENT_VALUE_AUTHORS) == 0;
        switch (rows->fields[i].form) {
        case FORM_ENUM:
            return value->text != NULL &&
                   (value->text[0] == '\0' || has_word(field->descriptor, value->text));
        case FORM_SEGMENT:
        case FORM_TEXT:
        case FORM_SUBJECT:
        case FORM_SCOPE:
            return value->text != NULL;
        case FORM_NUMBER:
        case FORM_TIME:
        case FORM_FLAG:
            return value->text == NULL && !is_signed(field);
        default:
            return false;
        }
    }
    return false;
}

const char *event_value_text(struct bytes event, const char *name, struct arena *arena)
{
    enum { VALUES_MAX = 32 };
    struct event_value values[VALUES_MAX];
    uint32_t count = 0;

    if (event_values(event, arena, values, VALUES_MAX, &count) != TALLY_OK) return NULL;
    for (uint32_t i = 0; i < count; i++)
        if (strcmp(values[i].name, name) == 0) return values[i].text;
    return NULL;
}
