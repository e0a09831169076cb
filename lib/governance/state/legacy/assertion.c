#include "governance/state/legacy/assertion.h"

#include "base/assert.h"
#include "crypto/hash.h"

enum {
    MARK_VERSION = 4,
    ASIDE_SIZE = 32 + 3 * 8 + 2,
    SAID_SIZE = 2 * 32 + 1,
    ANCESTOR_SIZE = 32 + 2 + 8
};

/* ---- marks ---- */

void mark_decode(struct bytes_reader *reader, struct mark *ret_mark)
{
    const uint8_t version = bytes_get_u8(reader), status = bytes_get_u8(reader);

    ret_mark->status = (enum mark_status)status;
    ret_mark->withdrawals = bytes_get_u32(reader);
    ret_mark->quarantines = bytes_get_u32(reader);
    ret_mark->subjects[MARK_NONE] = 0;
    for (int i = MARK_ADVISORY; i <= MARK_REVOKED; i++)
        ret_mark->subjects[i] = bytes_get_u32(reader);
    ret_mark->answered = bytes_get_u8(reader) == 1;
    if (version != MARK_VERSION || status > MARK_REVOKED) reader->bad = true;
}

void mark_encode(struct bytes_writer *writer, const struct mark *mark)
{
    bytes_put_u8(writer, MARK_VERSION);
    bytes_put_u8(writer, (uint8_t)mark->status);
    bytes_put_u32(writer, mark->withdrawals);
    bytes_put_u32(writer, mark->quarantines);
    for (int i = MARK_ADVISORY; i <= MARK_REVOKED; i++)
        bytes_put_u32(writer, mark->subjects[i]);
    bytes_put_u8(writer, mark->answered ? 1 : 0);
}

static bool decode_mark(struct bytes value, void *ret)
{
    struct bytes_reader reader = bytes_reader(value.data, value.size);

    mark_decode(&reader, ret);
    return bytes_reader_done(&reader);
}

enum tally_err mark_get(const struct entries *entries, const struct tally_hash *root,
                        struct mark *ret_mark)
{
    struct entry_key key;

    *ret_mark = (struct mark){.status = MARK_NONE};
    entry_key_make('a', root->bytes, sizeof root->bytes, &key);
    return entry_read(entries, &key, "status of an artifact", decode_mark, ret_mark, NULL);
}

enum tally_err mark_put(const struct entries *entries, const struct tally_hash *root,
                        const struct mark *mark)
{
    uint8_t value[MARK_SIZE];
    struct bytes_writer writer = bytes_writer(value, sizeof value);
    struct entry_key key;

    mark_encode(&writer, mark);
    ASSERT(!writer.bad && writer.at == sizeof value);
    entry_key_make('a', root->bytes, sizeof root->bytes, &key);
    return entry_put(entries, &key, bytes_of(value, sizeof value));
}

static bool decode_said(struct bytes value, void *ret)
{
    struct bytes_reader reader = bytes_reader(value.data, value.size);
    struct said *said = ret;

    bytes_get_copy(&reader, said->quarantine.bytes, sizeof said->quarantine.bytes);
    bytes_get_copy(&reader, said->stated.bytes, sizeof said->stated.bytes);
    said->status = (enum mark_status)bytes_get_u8(&reader);
    return bytes_reader_done(&reader) && said->status <= MARK_REVOKED;
}

enum tally_err said_get(const struct entries *entries, const struct tally_hash *root,
                        uint64_t list, struct said *ret_said)
{
    struct entry_key key;

    *ret_said = (struct said){.status = MARK_NONE};
    entry_key_numbered('a', root->bytes, sizeof root->bytes, list, 8, &key);
    return entry_read(entries, &key, "status assertion about an artifact", decode_said,
                      ret_said, NULL);
}

enum tally_err said_put(const struct entries *entries, const struct tally_hash *root,
                        uint64_t list, const struct said *said)
{
    uint8_t value[SAID_SIZE];
    struct bytes_writer writer = bytes_writer(value, sizeof value);
    struct entry_key key;

    bytes_put(&writer, said->quarantine.bytes, sizeof said->quarantine.bytes);
    bytes_put(&writer, said->stated.bytes, sizeof said->stated.bytes);
    bytes_put_u8(&writer, (uint8_t)said->status);
    ASSERT(!writer.bad && writer.at == sizeof value);
    entry_key_numbered('a', root->bytes, sizeof root->bytes, list, 8, &key);
    return entry_put(entries, &key, bytes_of(value, sizeof value));
}

/* ---- overrides ---- */

static bool decode_aside(struct bytes_reader *reader, struct aside *ret_aside)
{
    uint8_t said, status;

    bytes_get_copy(reader, ret_aside->event.bytes, sizeof ret_aside->event.bytes);
    ret_aside->index = bytes_get_u64(reader);
    ret_aside->house = bytes_get_u64(reader);
    ret_aside->withdrawn_ms = bytes_get_u64(reader);
    said = bytes_get_u8(reader);
    status = bytes_get_u8(reader);
    ret_aside->withdrawn = (said & 1) != 0;
    ret_aside->quarantined = (said & 2) != 0;
    ret_aside->status = (enum mark_status)status;
    return !reader->bad && said <= 2 && status <= MARK_REVOKED;
}

static void key_of_asides(const struct tally_hash *weights, struct entry_key *ret_key)
{
    entry_key_numbered('a', weights->bytes, sizeof weights->bytes, 0, 1, ret_key);
}

enum tally_err asides_get(const struct entries *entries, const struct tally_hash *weights,
                          uint32_t *ret_count, struct aside **ret_asides)
{
    struct entry_key key;
    struct bytes value;
    struct bytes_reader reader;
    enum tally_err err;

    key_of_asides(weights, &key);
    err = entry_get(entries, &key, &value);
    if (err != TALLY_OK) return err;
    *ret_count = (uint32_t)(value.size / ASIDE_SIZE);
    /* With place for one more. */
    *ret_asides = arena_zalloc(entries->arena, *ret_count + 1, sizeof **ret_asides);
    if (*ret_asides == NULL) return TALLY_E_NO_MEMORY;
    reader = bytes_reader(value.data, value.size);
    for (uint32_t i = 0; i < *ret_count; i++) {
        if (!decode_aside(&reader, &(*ret_asides)[i]))
            return entry_damaged(entries, "list of overrides for a set of weights");
    }
    return bytes_reader_done(&reader)
               ? TALLY_OK
               : entry_damaged(entries, "list of overrides for a set of weights");
}

enum tally_err asides_put(const struct entries *entries, const struct tally_hash *weights,
                          const struct aside *asides, uint32_t count)
{
    const size_t size = (size_t)count * ASIDE_SIZE;
    uint8_t *value = arena_alloc(entries->arena, size);
    struct bytes_writer writer = bytes_writer(value, size);
    struct entry_key key;

    if (value == NULL) return TALLY_E_NO_MEMORY;
    for (uint32_t i = 0; i < count; i++) {
        const struct aside *aside = &asides[i];

        bytes_put(&writer, aside->event.bytes, sizeof aside->event.bytes);
        bytes_put_u64(&writer, aside->index);
        bytes_put_u64(&writer, aside->house);
        bytes_put_u64(&writer, aside->withdrawn_ms);
        bytes_put_u8(&writer,
                     (uint8_t)((aside->withdrawn ? 1 : 0) + (aside->quarantined ? 2 : 0)));
        bytes_put_u8(&writer, (uint8_t)aside->status);
    }
    ASSERT(!writer.bad && writer.at == size);
    key_of_asides(weights, &key);
    return entry_put(entries, &key, bytes_of(value, size));
}

/* ---- lineage ---- */

/* The keys cannot collide: a path has no zero bytes, and an owning subject's number begins with
 * one. */
static void key_of_lineage(char letter, const void *name, size_t size, uint64_t house,
                           struct entry_key *ret_key)
{
    entry_key_numbered(letter, name, size, house, house == 0 ? 0 : 8, ret_key);
}

static bool decode_ancestor(struct bytes value, void *ret)
{
    struct bytes_reader reader = bytes_reader(value.data, value.size);
    struct ancestor *ancestor = ret;
    uint8_t data, made;

    bytes_get_copy(&reader, ancestor->root.bytes, sizeof ancestor->root.bytes);
    data = bytes_get_u8(&reader);
    made = bytes_get_u8(&reader);
    ancestor->data = data == 1;
    ancestor->made = made == 1;
    ancestor->house = bytes_get_u64(&reader);
    return bytes_reader_done(&reader) && data <= 1 && made <= 1;
}

static void encode_ancestor(const struct ancestor *ancestor, struct bytes_writer *writer)
{
    bytes_put(writer, ancestor->root.bytes, sizeof ancestor->root.bytes);
    bytes_put_u8(writer, ancestor->data ? 1 : 0);
    bytes_put_u8(writer, ancestor->made ? 1 : 0);
    bytes_put_u64(writer, ancestor->house);
}

enum tally_err registered_get(const struct entries *entries, const struct tally_hash *event,
                              bool *ret_found, struct ancestor *ret_ancestor)
{
    struct entry_key key;

    entry_key_make('b', event->bytes, sizeof event->bytes, &key);
    return entry_read(entries, &key, "artifact of a registration event", decode_ancestor,
                      ret_ancestor, ret_found);
}

enum tally_err registered_put(const struct entries *entries, const struct tally_hash *event,
                              const struct ancestor *ancestor)
{
    uint8_t value[ANCESTOR_SIZE];
    struct bytes_writer writer = bytes_writer(value, sizeof value);
    struct entry_key key;

    encode_ancestor(ancestor, &writer);
    entry_key_make('b', event->bytes, sizeof event->bytes, &key);
    return entry_put(entries, &key, bytes_of(value, sizeof value));
}

void lineage_add(struct lineage *lineage, const struct ancestor *ancestor, bool *ret_full)
{
    for (uint32_t i = 0; i < lineage->count; i++) {
        if (hash_equal(&lineage->items[i].root, &ancestor->root) &&
            lineage->items[i].data == ancestor->data)
            return;
    }
    if (lineage->count == LINEAGE_MAX)
        *ret_full = true;
    else
        lineage->items[lineage->count++] = *ancestor;
}

static enum tally_err add_stored(const struct entries *entries, const struct entry_key *key,
                                 struct lineage *lineage, bool *ret_full)
{
    struct bytes value;
    const enum tally_err err = entry_get(entries, key, &value);

    if (err != TALLY_OK) return err;
    if (value.size % ANCESTOR_SIZE != 0)
        return entry_damaged(entries, "lineage of an artifact");
    for (size_t at = 0; at < value.size; at += ANCESTOR_SIZE) {
        struct ancestor ancestor;

        if (!decode_ancestor(bytes_of(value.data + at, ANCESTOR_SIZE), &ancestor))
            return entry_damaged(entries, "lineage of an artifact");
        lineage_add(lineage, &ancestor, ret_full);
    }
    return TALLY_OK;
}

enum tally_err lineage_add_of(const struct entries *entries, const struct tally_hash *root,
                              uint64_t house, struct lineage *lineage, bool *ret_full)
{
    struct entry_key key;

    key_of_lineage('l', root->bytes, sizeof root->bytes, house, &key);
    return add_stored(entries, &key, lineage, ret_full);
}

enum tally_err lineage_add_run(const struct entries *entries, const char *run, uint64_t house,
                               struct lineage *lineage, bool *ret_full)
{
    struct entry_key key;

    key_of_lineage('n', run, strlen(run), house, &key);
    return add_stored(entries, &key, lineage, ret_full);
}

enum tally_err lineage_known(const struct entries *entries, const struct tally_hash *root,
                             bool *ret_known)
{
    struct entry_key key;
    struct bytes value;
    enum tally_err err;

    entry_key_make('l', root->bytes, sizeof root->bytes, &key);
    err = entry_get(entries, &key, &value);
    *ret_known = value.data != NULL;
    return err;
}

static enum tally_err put_lineage(const struct entries *entries, const struct entry_key *key,
                                  const struct lineage *lineage)
{
    const size_t size = (size_t)lineage->count * ANCESTOR_SIZE;
    uint8_t *value = arena_alloc(entries->arena, size);
    struct bytes_writer writer = bytes_writer(value, size);

    if (value == NULL) return TALLY_E_NO_MEMORY;
    ASSERT(lineage->count <= LINEAGE_MAX);
    for (uint32_t i = 0; i < lineage->count; i++) encode_ancestor(&lineage->items[i], &writer);
    ASSERT(!writer.bad && writer.at == size);
    return entry_put(entries, key, bytes_of(value, size));
}

enum tally_err lineage_put(const struct entries *entries, const struct tally_hash *root,
                           uint64_t house, const struct lineage *lineage)
{
    struct entry_key key;

    key_of_lineage('l', root->bytes, sizeof root->bytes, house, &key);
    return put_lineage(entries, &key, lineage);
}

enum tally_err lineage_put_run(const struct entries *entries, const char *run, uint64_t house,
                               const struct lineage *lineage)
{
    struct entry_key key;

    key_of_lineage('n', run, strlen(run), house, &key);
    return put_lineage(entries, &key, lineage);
}
