#include "governance/state/delegation.h"

#include "governance/state/value.h"

/* A list is a u16 count, followed by strings that include their terminating zero byte. */
static enum tally_err get_texts(struct bytes_reader *reader, struct arena *arena,
                                const char *const **ret_texts, uint32_t *ret_count)
{
    const uint32_t count = bytes_get_u16(reader);
    const char **texts = arena_zalloc(arena, count + 1, sizeof *texts);

    if (texts == NULL) return TALLY_E_NO_MEMORY;
    for (uint32_t i = 0; i < count; i++) {
        const struct bytes text = entry_text_get(reader);

        if (reader->bad || text.size == 0 || text.data[text.size - 1] != 0)
            return TALLY_E_CORRUPT;
        texts[i] = (const char *)text.data;
    }
    *ret_texts = texts;
    *ret_count = count;
    return TALLY_OK;
}

static void put_texts(struct bytes_writer *writer, const char *const *texts, uint32_t count)
{
    bytes_put_u16(writer, (uint16_t)count);
    for (uint32_t i = 0; i < count; i++)
        entry_text_put(writer, bytes_of(texts[i], strlen(texts[i]) + 1));
}

static enum tally_err get_item(struct bytes_reader *reader, struct arena *arena,
                               struct delegation *ret_item)
{
    struct event_delegation *terms = &ret_item->terms;

    bytes_get_copy(reader, ret_item->event.bytes, sizeof ret_item->event.bytes);
    ret_item->index = bytes_get_u64(reader);
    terms->expires_ms = bytes_get_u64(reader);
    const enum tally_err err = get_texts(reader, arena, &terms->scopes, &terms->scopes_count);
    return err == TALLY_OK ? get_texts(reader, arena, &terms->types, &terms->types_count) : err;
}

enum tally_err delegations_get(const struct entries *entries, const char *service,
                               struct delegations *ret_delegations)
{
    struct bytes value;

    ret_delegations->count = 0;
    enum tally_err err = entry_get(entries, KEY_OF_TEXT('D', service), &value);
    if (err != TALLY_OK || value.data == NULL) return err;
    struct bytes_reader reader = bytes_reader(value.data, value.size);
    const uint32_t count = bytes_get_u8(&reader);

    if (count > DELEGATIONS_MAX) err = TALLY_E_CORRUPT;
    for (uint32_t i = 0; i < count && err == TALLY_OK; i++)
        err = get_item(&reader, entries->arena, &ret_delegations->items[i]);
    if (err == TALLY_E_NO_MEMORY) return err;
    if (err != TALLY_OK || !bytes_reader_done(&reader))
        return entry_damaged(entries, "list of delegations");
    ret_delegations->count = count;
    return TALLY_OK;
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
