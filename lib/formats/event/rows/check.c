/* Validates a message of any payload type against its field rows. */
#include <inttypes.h>
#include <protobuf-c/protobuf-c.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/assert.h"
#include "base/fail.h"
#include "base/limits.h"
#include "crypto/pubkey.h"
#include "formats/event/canon.h"
#include "formats/event/event.h"
#include "formats/event/event_check.h"
#include "formats/event/event_fields.h"

enum { DEPTH_MAX = 6, KEY_PATH_SIZE = 128 }; /* payloads nest less deep */

/* A key path in the event, for error messages: "evaluation_recorded.metrics.name". */
struct key_path {
    const struct key_path *above;
    const char *name;
    struct tally_diag *diag;
};

__attribute__((format(printf, 2, 3))) static enum tally_err
wrong(const struct key_path *key_path, const char *format, ...)
{
    const char *names[DEPTH_MAX];
    char text[KEY_PATH_SIZE] = "", what[128];
    size_t depth = 0, size = 0;
    va_list arguments;

    va_start(arguments, format);
    (void)vsnprintf(what, sizeof what, format, arguments);
    va_end(arguments);

    names[depth++] = key_path->name;
    for (const struct key_path *at = key_path->above; at != NULL && depth < DEPTH_MAX;
         at = at->above) {
        names[depth++] = at->name;
    }
    while (depth > 0 && size < sizeof text) {
        depth--;
        size += (size_t)snprintf(text + size, sizeof text - size, "%s%s", names[depth],
                                 depth > 0 ? "." : "");
    }
    return fail(key_path->diag, TALLY_E_MALFORMED, "%s %s", text, what);
}

static enum tally_err check_bytes(const struct event_field *row, struct bytes value,
                                  const struct key_path *key_path)
{
    if (value.size == 0 && row->optional) return TALLY_OK;
    switch (row->form) {
    case FORM_HASH:
        if (value.size != 32) return wrong(key_path, "must have 32 bytes");
        if (event_hash_plausible(value)) return TALLY_OK;
        return wrong(key_path, "is a placeholder; give the SHA-256 of the real data");
    case FORM_KEY:
        if (value.size == EVENT_KEY_BYTES) return TALLY_OK;
        if (!row->any_key) return wrong(key_path, "must be a 32-byte Ed25519 key");
        if (pubkey_type(value) != PUBKEY_UNKNOWN) return TALLY_OK;
        return wrong(
            key_path,
            "must be a 32-byte Ed25519 key, the byte 01 and an uncompressed P-256 point, "
            "or a passkey with a valid origin");
    default:
        ASSERT(row->form == FORM_BYTES);
        if (value.size >= row->min && value.size <= row->max) return TALLY_OK;
        return wrong(key_path, "must have %" PRIu64 " to %" PRIu64 " bytes", row->min,
                     row->max);
    }
}

static enum tally_err check_string(const struct event_field *row, const char *value,
                                   const struct key_path *key_path)
{
    const uint64_t max = row->max > 0 ? row->max : LIMIT_TEXT_SIZE;

    if (value[0] == '\0') return row->optional ? TALLY_OK : wrong(key_path, "is missing");
    switch (row->form) {
    case FORM_SEGMENT:
        if (event_segment_valid(value)) return TALLY_OK;
        return wrong(key_path,
                     "must be 1 to 64 characters from a-z 0-9 . _ - (and not . or ..)");
    case FORM_SUBJECT:
        if (event_subject_fits(row->kind, event_subject_kind(value, NULL))) return TALLY_OK;
        return wrong(key_path, "must be %s",
                     row->kind == SUBJECT_ANY ? "a subject, such as model/m"
                                              : event_subject_form(row->kind));
    case FORM_SCOPE:
        if (event_scope_valid(value)) return TALLY_OK;
        return wrong(key_path, "must be a subject or its leading segments, such as model/m");
    default:
        ASSERT(row->form == FORM_TEXT);
        if (row->printable && !event_text_printable(value))
            return wrong(key_path, "must be printable ASCII, without a space at either end");
        if (strlen(value) <= max) return TALLY_OK;
        return wrong(key_path, "is longer than %" PRIu64 " bytes", max);
    }
}

enum tally_err event_field_check_text(const struct event_field *field, const char *value,
                                      struct tally_diag *diag)
{
    return check_string(field, value, &(struct key_path){.name = "the value", .diag = diag});
}

static enum tally_err check_enum(const struct event_field *row,
                                 const ProtobufCFieldDescriptor *field, int value,
                                 const struct key_path *key_path)
{
    const ProtobufCEnumDescriptor *values = field->descriptor;

    if (value != 0 || row->optional) return TALLY_OK; /* canon.c checked that it is defined */
    return wrong(key_path, "is missing; give a value of %s, such as %s", values->short_name,
                 values->values[1].name);
}

static enum tally_err check_number(const struct event_field *row,
                                   const ProtobufCFieldDescriptor *field, const void *at,
                                   const struct key_path *key_path)
{
    uint64_t value;

    if (field->type == PROTOBUF_C_TYPE_SINT32 || field->type == PROTOBUF_C_TYPE_SINT64) {
        return TALLY_OK; /* a Decimal's digits and exponent may have any value */
    }
    value = canon_value_size(field) == 4 ? *(const uint32_t *)at : *(const uint64_t *)at;
    if (value == 0 && row->optional) return TALLY_OK;
    if (value >= row->min && (row->max == 0 || value <= row->max)) return TALLY_OK;
    if (row->max == 0) return wrong(key_path, "must be %" PRIu64 " or more", row->min);
    return wrong(key_path, "must be %" PRIu64 " to %" PRIu64, row->min, row->max);
}

static enum tally_err check_message(const ProtobufCMessage *message,
                                    const struct event_message *rows,
                                    const struct key_path *key_path);

static enum tally_err check_value(const struct event_field *row,
                                  const ProtobufCFieldDescriptor *field, const void *at,
                                  const struct key_path *key_path)
{
    switch (row->form) {
    case FORM_HASH:
    case FORM_KEY:
    case FORM_BYTES:
        return check_bytes(row, canon_bytes(*(const ProtobufCBinaryData *)at), key_path);
    case FORM_SEGMENT:
    case FORM_TEXT:
    case FORM_SUBJECT:
    case FORM_SCOPE:
        return check_string(row, *(char *const *)at, key_path);
    case FORM_ENUM:
        return check_enum(row, field, *(const int *)at, key_path);
    case FORM_NUMBER:
    case FORM_TIME:
        return check_number(row, field, at, key_path);
    case FORM_FLAG:
        return TALLY_OK;
    case FORM_PART:
        if (*(void *const *)at == NULL)
            return row->optional ? TALLY_OK : wrong(key_path, "is missing");
        return check_message(*(ProtobufCMessage *const *)at, row->part, key_path);
    }
    UNREACHABLE("enum field_form");
}

/* Does `next` come after `last` in a list that ascends? */
static bool ascends(const ProtobufCFieldDescriptor *field, const void *last, const void *next)
{
    if (field->type == PROTOBUF_C_TYPE_STRING) {
        return strcmp(*(char *const *)last, *(char *const *)next) < 0;
    }
    if (field->type == PROTOBUF_C_TYPE_BYTES) {
        const ProtobufCBinaryData a = *(const ProtobufCBinaryData *)last;
        const ProtobufCBinaryData b = *(const ProtobufCBinaryData *)next;

        ASSERT(a.len == 32 && b.len == 32); /* hashes and keys */
        return memcmp(a.data, b.data, 32) < 0;
    }
    ASSERT(field->type == PROTOBUF_C_TYPE_ENUM);
    return *(const int *)last < *(const int *)next;
}

static enum tally_err check_list(const struct event_field *row,
                                 const ProtobufCFieldDescriptor *field,
                                 const ProtobufCMessage *message,
                                 const struct key_path *key_path)
{
    const size_t count = *(const size_t *)((const uint8_t *)message + field->quantifier_offset);
    const uint8_t *items = *(uint8_t *const *)((const uint8_t *)message + field->offset);
    const size_t size = canon_value_size(field);
    struct event_field element = *row;

    element.optional = false; /* a list may be empty, but its elements may not */
    if (count == 0 && !row->optional) return wrong(key_path, "is missing");
    if (count > LIMIT_REPEATED) return wrong(key_path, "has more than 256 elements");
    for (size_t i = 0; i < count; i++) {
        const enum tally_err err = check_value(&element, field, items + i * size, key_path);

        if (err != TALLY_OK) return err;
        if (i > 0 && row->sorted && !ascends(field, items + (i - 1) * size, items + i * size)) {
            return wrong(key_path, "must be sorted in ascending order, without duplicates");
        }
    }
    return TALLY_OK;
}

/* The recursion is bounded: payloads nest a few levels and have no cycles. */
static enum tally_err check_message(const ProtobufCMessage *message,
                                    const struct event_message *rows,
                                    const struct key_path *key_path)
{
    ASSERT(message->descriptor == rows->descriptor);
    for (size_t i = 0; i < rows->fields_count; i++) {
        const struct event_field *row = &rows->fields[i];
        const ProtobufCFieldDescriptor *field = &rows->descriptor->fields[i];
        const struct key_path here = {key_path, row->name, key_path->diag};
        const enum tally_err err =
            field->label == PROTOBUF_C_LABEL_REPEATED
                ? check_list(row, field, message, &here)
                : check_value(row, field, (const uint8_t *)message + field->offset, &here);

        if (err != TALLY_OK) return err;
    }
    return TALLY_OK;
}

enum tally_err event_check_fields(const struct ProtobufCMessage *message,
                                  const struct event_message *rows, const char *name,
                                  struct tally_diag *diag)
{
    const struct key_path top = {NULL, name, diag};

    return check_message(message, rows, &top);
}
