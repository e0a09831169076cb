#include "governance/state/delegation.h"

#include "base/assert.h"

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

static size_t texts_size(const char *const *texts, uint32_t count)
{
    size_t size = 2;

    for (uint32_t i = 0; i < count; i++) size += 2 + strlen(texts[i]) + 1;
    return size;
}

static enum tally_err get_item(struct bytes_reader *reader, struct arena *arena,
                               struct delegation *ret_item)
{
    struct event_delegation *terms = &ret_item->terms;
    enum tally_err err;

    bytes_get_copy(reader, ret_item->event.bytes, sizeof ret_item->event.bytes);
    ret_item->index = bytes_get_u64(reader);
    terms->expires_ms = bytes_get_u64(reader);
    err = get_texts(reader, arena, &terms->scopes, &terms->scopes_count);
    return err == TALLY_OK ? get_texts(reader, arena, &terms->types, &terms->types_count) : err;
}

enum tally_err delegations_get(const struct entries *entries, const char *service,
                               struct delegations *ret_delegations)
{
    struct entry_key key;
    struct bytes value;
    enum tally_err err;

    ret_delegations->count = 0;
    entry_key_make('D', service, strlen(service), &key);
    err = entry_get(entries, &key, &value);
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

enum tally_err delegations_put(const struct entries *entries, const char *service,
                               const struct delegations *delegations)
{
    struct entry_key key;
    size_t size = 1;

    for (uint32_t i = 0; i < delegations->count; i++) {
        const struct event_delegation *terms = &delegations->items[i].terms;

        size += TALLY_HASH_BYTES + 8 + 8 + texts_size(terms->scopes, terms->scopes_count) +
                texts_size(terms->types, terms->types_count);
    }
    uint8_t *value = arena_alloc(entries->arena, size);
    struct bytes_writer writer = bytes_writer(value, size);

    if (value == NULL) return TALLY_E_NO_MEMORY;
    bytes_put_u8(&writer, (uint8_t)delegations->count);
    for (uint32_t i = 0; i < delegations->count; i++) {
        const struct delegation *item = &delegations->items[i];

        bytes_put(&writer, item->event.bytes, sizeof item->event.bytes);
        bytes_put_u64(&writer, item->index);
        bytes_put_u64(&writer, item->terms.expires_ms);
        put_texts(&writer, item->terms.scopes, item->terms.scopes_count);
        put_texts(&writer, item->terms.types, item->terms.types_count);
    }
    ASSERT(!writer.bad && writer.at == size);
    entry_key_make('D', service, strlen(service), &key);
    return entry_put(entries, &key, bytes_of(value, size));
}

static void keyless_key(const char *person, struct entry_key *ret_key)
{
    const struct bytes parts[] = {text_bytes("k"), text_bytes(person)};

    entry_key_parts('H', parts, 2, ret_key);
}

enum tally_err keyless_get(const struct entries *entries, const char *person,
                           uint64_t *ret_index)
{
    struct entry_key key;

    *ret_index = 0;
    keyless_key(person, &key);
    return entry_read(entries, &key, "record of an enrolment", entry_decode_number, ret_index,
                      NULL);
}

enum tally_err keyless_put(const struct entries *entries, const char *person, uint64_t index)
{
    struct entry_key key;

    keyless_key(person, &key);
    return entry_put_number(entries, &key, index);
}
