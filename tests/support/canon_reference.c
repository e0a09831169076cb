#include "support/canon_reference.h"

#include <string.h>

#include "base/assert.h"
#include "base/limits.h"
#include "formats/event/canon.h"

/* An arena as protobuf-c's allocator, with the limit of canon_unpack. */
struct budget {
    struct arena *arena;
    size_t left;
    bool exhausted;
};

static void *budget_alloc(void *context, size_t size)
{
    struct budget *budget = context;

    budget->exhausted = budget->exhausted || size > budget->left;
    if (budget->exhausted) return NULL;
    budget->left -= size;
    return arena_alloc(budget->arena, size);
}

static void budget_free(void *context, void *pointer)
{
    (void)context;
    (void)pointer; /* the arena frees all at once */
}

/* A string must be UTF-8 (a NUL shows in the length that is packed), an enum value must be
 * registered. */
static bool scalar_valid(const ProtobufCFieldDescriptor *field, const void *at)
{
    if (field->type == PROTOBUF_C_TYPE_STRING) {
        const char *text = *(char *const *)at;

        return text == NULL || bytes_utf8(text, strlen(text));
    }
    if (field->type == PROTOBUF_C_TYPE_ENUM) {
        return protobuf_c_enum_descriptor_get_value(field->descriptor, *(const int *)at) !=
               NULL;
    }
    return true;
}

static bool field_present(const ProtobufCMessage *message,
                          const ProtobufCFieldDescriptor *field)
{
    if (field->flags & PROTOBUF_C_FIELD_FLAG_ONEOF) {
        const void *which = (const uint8_t *)message + field->quantifier_offset;

        return *(const uint32_t *)which == field->id;
    }
    if (field->label != PROTOBUF_C_LABEL_REPEATED && field->type == PROTOBUF_C_TYPE_MESSAGE) {
        return *(void *const *)((const uint8_t *)message + field->offset) != NULL;
    }
    return true;
}

static bool is_valid(const ProtobufCMessage *message)
{
    if (message->n_unknown_fields > 0) return false;
    for (unsigned i = 0; i < message->descriptor->n_fields; i++) {
        const ProtobufCFieldDescriptor *field = &message->descriptor->fields[i];
        const uint8_t *at = (const uint8_t *)message + field->offset;
        size_t count = 1;

        if (!field_present(message, field)) continue;
        if (field->label == PROTOBUF_C_LABEL_REPEATED) {
            count = *(const size_t *)((const uint8_t *)message + field->quantifier_offset);
            at = *(uint8_t *const *)at;
        }
        for (size_t k = 0; k < count; k++, at += canon_value_size(field)) {
            if (!scalar_valid(field, at)) return false;
            if (field->type == PROTOBUF_C_TYPE_MESSAGE &&
                !is_valid(*(ProtobufCMessage *const *)at)) {
                return false;
            }
        }
    }
    return true;
}

enum tally_err canon_reference(const ProtobufCMessageDescriptor *descriptor, struct bytes bytes,
                               struct arena *arena)
{
    struct budget budget = {.arena = arena,
                            .left = LIMIT_ARENA_FLAT + LIMIT_ARENA_FACTOR * bytes.size};
    ProtobufCAllocator allocator = {
        .alloc = budget_alloc, .free = budget_free, .allocator_data = &budget};
    const ProtobufCMessage *message =
        protobuf_c_message_unpack(descriptor, &allocator, bytes.size, bytes.data);

    if (budget.exhausted) return TALLY_E_TOO_LARGE;
    if (message == NULL || !is_valid(message)) return TALLY_E_MALFORMED;
    return bytes_equal(canon_pack(message, arena), bytes) ? TALLY_OK : TALLY_E_MALFORMED;
}

/* canon_find() must give what decoding gives, for each byte string at every depth. */
static void check_find(const ProtobufCMessage *message, struct bytes bytes)
{
    for (unsigned i = 0; i < message->descriptor->n_fields; i++) {
        const ProtobufCFieldDescriptor *field = &message->descriptor->fields[i];
        const void *at = (const uint8_t *)message + field->offset;
        const struct bytes found = canon_find(bytes, field->id);

        if (field->label == PROTOBUF_C_LABEL_REPEATED) continue;
        if (!field_present(message, field))
            ASSERT(found.size == 0);
        else if (field->type == PROTOBUF_C_TYPE_BYTES)
            ASSERT(bytes_equal(found, canon_bytes(*(const ProtobufCBinaryData *)at)));
        else if (field->type == PROTOBUF_C_TYPE_MESSAGE)
            check_find(*(ProtobufCMessage *const *)at, found);
    }
}

bool canon_reference_agrees(const ProtobufCMessageDescriptor *descriptor, struct bytes bytes,
                            struct arena *arena)
{
    const enum tally_err want = canon_reference(descriptor, bytes, arena);
    ProtobufCMessage *message = NULL;
    const enum tally_err got = canon_unpack(descriptor, bytes, arena, &message, NULL);

    ASSERT(got == want || want == TALLY_E_TOO_LARGE);
    ASSERT(got != TALLY_OK || bytes_equal(canon_pack(message, arena), bytes));
    if (got == TALLY_OK) check_find(message, bytes);
    return got == TALLY_OK;
}
