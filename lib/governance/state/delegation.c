#include "governance/state/delegation.h"

#include "governance/state/value.h"

/* A list is a u16 count, followed by strings that include their terminating zero byte. */
static const char *const *get_texts(struct value_reader *reader, uint32_t *ret_count)
{
    *ret_count = bytes_get_u16(&reader->bytes);
    const char **texts = arena_zalloc(reader->arena, *ret_count + 1, sizeof *texts);

    if (texts == NULL) reader->out_of_memory = reader->bytes.bad = true;
    for (uint32_t i = 0; i < *ret_count && !reader->bytes.bad; i++) {
        const struct bytes text = bytes_get_sized(&reader->bytes, 2);

        if (text.size == 0 || text.data[text.size - 1] != 0) reader->bytes.bad = true;
        texts[i] = (const char *)text.data;
    }
    return texts;
}

static void put_texts(struct bytes_writer *writer, const char *const *texts, uint32_t count)
{
    bytes_put_u16(writer, (uint16_t)count);
    for (uint32_t i = 0; i < count; i++)
        bytes_put_sized(writer, bytes_of(texts[i], strlen(texts[i]) + 1), 2);
}

static void decode_delegations(struct value_reader *reader, void *ret)
{
    struct delegations *delegations = ret;
    const uint32_t count = bytes_get_u8(&reader->bytes);

    if (count > DELEGATIONS_MAX) reader->bytes.bad = true;
    for (uint32_t i = 0; i < count && !reader->bytes.bad; i++) {
        struct delegation *item = &delegations->items[i];

        value_hash(reader, &item->event);
        item->index = bytes_get_u64(&reader->bytes);
        item->terms.expires_ms = bytes_get_u64(&reader->bytes);
        item->terms.scopes = get_texts(reader, &item->terms.scopes_count);
        item->terms.types = get_texts(reader, &item->terms.types_count);
    }
    if (bytes_reader_done(&reader->bytes)) delegations->count = count;
}

enum tally_err delegations_get(const struct entries *entries, const char *service,
                               struct delegations *ret_delegations)
{
    ret_delegations->count = 0;
    return value_get(entries, KEY_OF_TEXT('D', service), "list of delegations",
                     decode_delegations, ret_delegations);
}

static void encode_delegations(struct bytes_writer *writer, const void *from)
{
    const struct delegations *delegations = from;

    bytes_put_u8(writer, (uint8_t)delegations->count);
    for (uint32_t i = 0; i < delegations->count; i++) {
        const struct delegation *item = &delegations->items[i];

        bytes_put(writer, item->event.bytes, sizeof item->event.bytes);
        bytes_put_u64(writer, item->index);
        bytes_put_u64(writer, item->terms.expires_ms);
        put_texts(writer, item->terms.scopes, item->terms.scopes_count);
        put_texts(writer, item->terms.types, item->terms.types_count);
    }
}

enum tally_err delegations_put(const struct entries *entries, const char *service,
                               const struct delegations *delegations)
{
    return value_put(entries, KEY_OF_TEXT('D', service), encode_delegations, delegations);
}

#define KEYLESS_KEY(person) KEY_OF_PARTS('H', text_bytes("k"), text_bytes(person))

enum tally_err keyless_get(const struct entries *entries, const char *person,
                           uint64_t *ret_index)
{
    *ret_index = 0;
    return entry_read(entries, KEYLESS_KEY(person), "record of an enrolment",
                      entry_decode_number, ret_index, NULL);
}

enum tally_err keyless_put(const struct entries *entries, const char *person, uint64_t index)
{
    return entry_put_number(entries, KEYLESS_KEY(person), index);
}
