#include "governance/state/legacy/assertion.h"

#include "base/assert.h"
#include "crypto/hash.h"
#include "governance/state/value.h"

enum { ASSERTION_VERSION = 4, OVERRIDE_SIZE = 32 + 3 * 8 + 2 };

/* ---- status assertions ---- */

void assertion_decode(struct bytes_reader *reader, struct assertion *ret_assertion)
{
    const uint8_t version = bytes_get_u8(reader), status = bytes_get_u8(reader);

    ret_assertion->status = (enum assertion_status)status;
    ret_assertion->withdrawals = bytes_get_u32(reader);
    ret_assertion->quarantines = bytes_get_u32(reader);
    ret_assertion->subjects[ASSERTION_NONE] = 0;
    for (int i = ASSERTION_ADVISORY; i <= ASSERTION_REVOKED; i++)
        ret_assertion->subjects[i] = bytes_get_u32(reader);
    ret_assertion->answered = bytes_get_u8(reader) == 1;
    if (version != ASSERTION_VERSION || status > ASSERTION_REVOKED) reader->bad = true;
}

void assertion_encode(struct bytes_writer *writer, const struct assertion *assertion)
{
    bytes_put_u8(writer, ASSERTION_VERSION);
    bytes_put_u8(writer, (uint8_t)assertion->status);
    bytes_put_u32(writer, assertion->withdrawals);
    bytes_put_u32(writer, assertion->quarantines);
    for (int i = ASSERTION_ADVISORY; i <= ASSERTION_REVOKED; i++)
        bytes_put_u32(writer, assertion->subjects[i]);
    bytes_put_u8(writer, assertion->answered ? 1 : 0);
}

static bool decode_assertion(struct bytes value, void *ret)
{
    struct bytes_reader reader = bytes_reader(value.data, value.size);

    assertion_decode(&reader, ret);
    return bytes_reader_done(&reader);
}

enum tally_err assertion_get(const struct entries *entries, const struct tally_hash *root,
                             struct assertion *ret_assertion)
{
    *ret_assertion = (struct assertion){.status = ASSERTION_NONE};
    return entry_read(entries, KEY_OF_HASH('a', root), "status of an artifact",
                      decode_assertion, ret_assertion, NULL);
}

enum tally_err assertion_put(const struct entries *entries, const struct tally_hash *root,
                             const struct assertion *assertion)
{
    uint8_t value[ASSERTION_SIZE];
    struct bytes_writer writer = bytes_writer(value, sizeof value);

    assertion_encode(&writer, assertion);
    ASSERT(!writer.bad && writer.at == sizeof value);
    return entry_put(entries, KEY_OF_HASH('a', root), bytes_of(value, sizeof value));
}

static void code_own_assertions(struct codec *codec, void *value)
{
    struct own_assertions *own_assertions = value;

    value_hash(codec, &own_assertions->quarantine);
    value_hash(codec, &own_assertions->stated);
    VALUE_NUMBER(codec, own_assertions->status, 1);
    value_check(codec, own_assertions->status <= ASSERTION_REVOKED);
}

enum tally_err own_assertions_get(const struct entries *entries, const struct tally_hash *root,
                                  uint64_t list, struct own_assertions *ret_own_assertions)
{
    *ret_own_assertions = (struct own_assertions){.status = ASSERTION_NONE};
    return value_get(entries, KEY_OF_HASH_AND('a', root, list, 8),
                     "status assertion about an artifact", code_own_assertions,
                     ret_own_assertions);
}

enum tally_err own_assertions_put(const struct entries *entries, const struct tally_hash *root,
                                  uint64_t list, const struct own_assertions *own_assertions)
{
    return value_put(entries, KEY_OF_HASH_AND('a', root, list, 8), code_own_assertions,
                     own_assertions);
}

/* ---- overrides ---- */

static void decode_override(struct bytes_reader *reader, struct override *ret_override)
{
    uint8_t flags, status;

    bytes_get_copy(reader, ret_override->event.bytes, sizeof ret_override->event.bytes);
    ret_override->index = bytes_get_u64(reader);
    ret_override->owning_subject = bytes_get_u64(reader);
    ret_override->withdrawn_ms = bytes_get_u64(reader);
    flags = bytes_get_u8(reader);
    status = bytes_get_u8(reader);
    ret_override->withdrawn = (flags & 1) != 0;
    ret_override->quarantined = (flags & 2) != 0;
    ret_override->status = (enum assertion_status)status;
    if (flags > 2 || status > ASSERTION_REVOKED) reader->bad = true;
}

#define OVERRIDES_KEY(weights) KEY_OF_HASH_AND('a', weights, 0, 1)

enum tally_err overrides_get(const struct entries *entries, const struct tally_hash *weights,
                             uint32_t *ret_count, struct override **ret_overrides)
{
    struct bytes value;
    const enum tally_err err = entry_get(entries, OVERRIDES_KEY(weights), &value);

    if (err != TALLY_OK) return err;
    *ret_count = (uint32_t)(value.size / OVERRIDE_SIZE);
    /* Allocate capacity for one more. */
    *ret_overrides = arena_zalloc(entries->arena, *ret_count + 1, sizeof **ret_overrides);
    if (*ret_overrides == NULL) return TALLY_E_NO_MEMORY;
    struct bytes_reader reader = bytes_reader(value.data, value.size);
    for (uint32_t i = 0; i < *ret_count && !reader.bad; i++)
        decode_override(&reader, &(*ret_overrides)[i]);
    return bytes_reader_done(&reader)
               ? TALLY_OK
               : entry_damaged(entries, "list of overrides for a set of weights");
}

enum tally_err overrides_put(const struct entries *entries, const struct tally_hash *weights,
                             const struct override *overrides, uint32_t count)
{
    const size_t size = (size_t)count * OVERRIDE_SIZE;
    uint8_t *value = arena_alloc(entries->arena, size);
    struct bytes_writer writer = bytes_writer(value, size);

    if (value == NULL) return TALLY_E_NO_MEMORY;
    for (uint32_t i = 0; i < count; i++) {
        const struct override *override = &overrides[i];

        bytes_put(&writer, override->event.bytes, sizeof override->event.bytes);
        bytes_put_u64(&writer, override->index);
        bytes_put_u64(&writer, override->owning_subject);
        bytes_put_u64(&writer, override->withdrawn_ms);
        bytes_put_u8(&writer, (uint8_t)((override->withdrawn ? 1 : 0) +
                                        (override->quarantined ? 2 : 0)));
        bytes_put_u8(&writer, (uint8_t) override->status);
    }
    ASSERT(!writer.bad && writer.at == size);
    return entry_put(entries, OVERRIDES_KEY(weights), bytes_of(value, size));
}

/* ---- lineage ---- */

/* The keys cannot collide: a path has no zero bytes, and an owning subject's number begins with
 * one. */
#define LINEAGE_KEY(tag, name, owner)                                                          \
    entry_key_numbered(tag, (name).data, (name).size, owner, (owner) == 0 ? 0 : 8, NEW_KEY)

static void code_ancestor(struct codec *codec, void *value)
{
    struct ancestor *ancestor = value;

    value_hash(codec, &ancestor->root);
    value_flag(codec, &ancestor->data);
    value_flag(codec, &ancestor->made);
    VALUE_NUMBER(codec, ancestor->owning_subject, 8);
}

enum tally_err registered_get(const struct entries *entries, const struct tally_hash *event,
                              bool *ret_found, struct ancestor *ret_ancestor)
{
    return value_find(entries, KEY_OF_HASH('b', event), "artifact of a registration event",
                      code_ancestor, ret_ancestor, ret_found);
}

enum tally_err registered_put(const struct entries *entries, const struct tally_hash *event,
                              const struct ancestor *ancestor)
{
    return value_put(entries, KEY_OF_HASH('b', event), code_ancestor, ancestor);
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
    struct codec codec = {.reads = true, .in = bytes_reader(value.data, value.size)};

    while (!bytes_reader_done(&codec.in)) {
        struct ancestor ancestor;

        code_ancestor(&codec, &ancestor);
        if (codec.in.bad) return entry_damaged(entries, "lineage of an artifact");
        lineage_add(lineage, &ancestor, ret_full);
    }
    return TALLY_OK;
}

enum tally_err lineage_add_of(const struct entries *entries, const struct tally_hash *root,
                              uint64_t owning_subject, struct lineage *lineage, bool *ret_full)
{
    return add_stored(entries, LINEAGE_KEY('l', hash_bytes(root), owning_subject), lineage,
                      ret_full);
}

enum tally_err lineage_add_run(const struct entries *entries, const char *run,
                               uint64_t owning_subject, struct lineage *lineage, bool *ret_full)
{
    return add_stored(entries, LINEAGE_KEY('n', text_bytes(run), owning_subject), lineage,
                      ret_full);
}

enum tally_err lineage_known(const struct entries *entries, const struct tally_hash *root,
                             bool *ret_known)
{
    struct bytes value;
    const enum tally_err err = entry_get(entries, KEY_OF_HASH('l', root), &value);

    *ret_known = value.data != NULL;
    return err;
}

/* Only for writing; add_stored() reads a lineage. */
static void code_lineage(struct codec *codec, void *value)
{
    struct lineage *lineage = value;

    ASSERT(!codec->reads && lineage->count <= LINEAGE_MAX);
    for (uint32_t i = 0; i < lineage->count; i++) code_ancestor(codec, &lineage->items[i]);
}

enum tally_err lineage_put(const struct entries *entries, const struct tally_hash *root,
                           uint64_t owning_subject, const struct lineage *lineage)
{
    return value_put(entries, LINEAGE_KEY('l', hash_bytes(root), owning_subject), code_lineage,
                     lineage);
}

enum tally_err lineage_put_run(const struct entries *entries, const char *run,
                               uint64_t owning_subject, const struct lineage *lineage)
{
    return value_put(entries, LINEAGE_KEY('n', text_bytes(run), owning_subject), code_lineage,
                     lineage);
}
