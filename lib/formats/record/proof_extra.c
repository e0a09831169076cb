#include "formats/record/proof_extra.h"

#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/fail.h"
#include "formats/event/canon.h"
#include "ledger.pb-c.h"

static enum tally_err too_large(struct tally_diag *diag)
{
    return fail(diag, TALLY_E_TOO_LARGE,
                "the proof's extra data exceeds its limit of %d bytes (%d with state entries), "
                "or of %d bytes and %d links for its chain",
                PROOF_EXTRA_SIZE_MAX, PROOF_EXTRA_STATUS_SIZE_MAX, PROOF_EXTRA_CHAIN_SIZE_MAX,
                PROOF_EXTRA_CHAIN_MAX);
}

/* ---- entries ---- */

enum {
    SMALL_SHOWN_MAX = 2048,
    STATE_RECORD_SIZE_MAX = 1024, /* of the record that a status proof is for */
};

size_t proof_extra_entry_size(const struct shown_entry *entry)
{
    const size_t size = entry->key.size + entry->part.size;
    const bool has_short_lengths = entry->key.size < 128 && size < 128 * 127;

    return size + (has_short_lengths ? 8 : 16);
}

enum tally_err proof_extra_check_limit(enum proof_limit limit, uint32_t count, size_t size,
                                       struct tally_diag *diag)
{
    size += STATE_RECORD_SIZE_MAX;
    if (limit == PROOF_LIMIT_SMALL && (count > SMALL_SHOWN_MAX || size > PROOF_EXTRA_SIZE_MAX))
        return fail(
            diag, TALLY_E_TOO_LARGE,
            "the status proof exceeds 72 KiB, and the request does not accept a large one");
    if (count > PROOF_EXTRA_SHOWN_MAX || size > PROOF_EXTRA_STATUS_SIZE_MAX)
        return fail(diag, TALLY_E_TOO_LARGE,
                    "the answer depends on too many state entries for a status proof, whose "
                    "limits are %d entries and %d KiB; approve a version with fewer inputs",
                    PROOF_EXTRA_SHOWN_MAX, PROOF_EXTRA_STATUS_SIZE_MAX / 1024);
    return TALLY_OK;
}

/* Most keys are one type byte and a hash or a path, and many share the same hash. */
enum { NAME_SIZE = 32 };

static bool same_name(struct bytes a, struct bytes b)
{
    return a.size > NAME_SIZE && b.size > NAME_SIZE &&
           memcmp(a.data + 1, b.data + 1, NAME_SIZE) == 0;
}

/* Copy the key, replacing the `skip` bytes after its type byte with `name`. `data` is NULL if
 * out of memory. */
static struct bytes key_with(struct bytes key, struct bytes name, size_t skip,
                             struct arena *arena)
{
    const size_t size = key.size + name.size - skip;
    uint8_t *made = arena_alloc(arena, size);
    struct bytes_writer writer = bytes_writer(made, made == NULL ? 0 : size);

    bytes_put(&writer, key.data, 1);
    bytes_put(&writer, name.data, name.size);
    bytes_put(&writer, key.data + 1 + skip, key.size - 1 - skip);
    return bytes_of(made, size);
}

static int compare_names(const void *a, const void *b)
{
    const struct shown_entry *x = a, *y = b;
    const int order = bytes_compare(bytes_of(x->key.data + 1, x->key.size - 1),
                                    bytes_of(y->key.data + 1, y->key.size - 1));

    return order != 0 ? order : x->key.data[0] - y->key.data[0];
}

/* NULL without memory. */
static Tally__ShownEntry **put_shown(const struct proof_extra *extra, struct arena *arena)
{
    Tally__ShownEntry *items = arena_zalloc(arena, extra->shown_count, sizeof *items);
    Tally__ShownEntry **list = arena_zalloc(arena, extra->shown_count, sizeof *list);
    struct shown_entry *shown = arena_zalloc(arena, extra->shown_count, sizeof *shown);

    if (items == NULL || list == NULL || shown == NULL) return NULL;
    if (extra->shown_count > 0) memcpy(shown, extra->shown, extra->shown_count * sizeof *shown);
    qsort(shown, extra->shown_count, sizeof *shown, compare_names);
    for (uint32_t i = 0; i < extra->shown_count; i++) {
        struct bytes key = shown[i].key;

        tally__shown_entry__init(&items[i]);
        items[i].same = i > 0 && same_name(key, shown[i - 1].key);
        if (items[i].same) key = key_with(key, (struct bytes){0}, NAME_SIZE, arena);
        if (key.data == NULL) return NULL;
        items[i].key = canon_data(key.data, key.size);
        items[i].value = canon_data(shown[i].part.data, shown[i].part.size);
        items[i].absent = shown[i].part.data == NULL;
        list[i] = &items[i];
    }
    return list;
}

/* ---- lists of byte strings ---- */

/* Both functions return NULL without memory. */
static ProtobufCBinaryData *put_strings(const struct bytes *from, size_t count,
                                        struct arena *arena)
{
    ProtobufCBinaryData *list = arena_zalloc(arena, count, sizeof *list);

    for (size_t i = 0; list != NULL && i < count; i++)
        list[i] = canon_data(from[i].data, from[i].size);
    return list;
}

static struct bytes *take_strings(const ProtobufCBinaryData *from, size_t count,
                                  struct arena *arena)
{
    struct bytes *list = arena_zalloc(arena, count, sizeof *list);

    for (size_t i = 0; list != NULL && i < count; i++) list[i] = canon_bytes(from[i]);
    return list;
}

/* ---- the chain ---- */

/* The encoded size of a link: its tag, its length and its content. */
static size_t framed_size(struct bytes link)
{
    return link.size + (link.size < 128 ? 2 : link.size < 128 * 128 ? 3 : 4);
}

uint32_t proof_extra_chain_fits(const struct bytes *links, size_t count)
{
    uint32_t fits = 0;

    for (size_t size = 0; fits < count && fits < PROOF_EXTRA_CHAIN_MAX; fits++) {
        size += framed_size(links[count - 1 - fits]);
        if (size > PROOF_EXTRA_CHAIN_SIZE_MAX) break;
    }
    return fits;
}

/* Take the links, and check the limits of the chain and of the other `size` bytes. */
static enum tally_err take_chain(const Tally__ProofExtra *message, size_t size,
                                 struct arena *arena, struct proof_extra *extra,
                                 struct tally_diag *diag)
{
    const struct bytes *chain = take_strings(message->chain, message->n_chain, arena);
    const size_t size_max =
        message->n_shown > 0 ? PROOF_EXTRA_STATUS_SIZE_MAX : PROOF_EXTRA_SIZE_MAX;

    if (chain == NULL) return TALLY_E_NO_MEMORY;
    for (size_t i = 0; i < message->n_chain; i++) size -= framed_size(chain[i]);
    extra->chain = chain;
    extra->chain_count = proof_extra_chain_fits(chain, message->n_chain);
    if (size <= size_max && extra->chain_count == message->n_chain) return TALLY_OK;
    return too_large(diag);
}

/* ---- the message ---- */

struct bytes proof_extra_encode(const struct proof_extra *extra, struct arena *arena)
{
    Tally__ProofExtra message = TALLY__PROOF_EXTRA__INIT;
    ProtobufCBinaryData path[PROOF_EXTRA_PATH_MAX];

    ASSERT(extra->chain_count <= PROOF_EXTRA_CHAIN_MAX);
    ASSERT(extra->public_keys_count <= LIMIT_GENESIS_SIGNERS);
    ASSERT(extra->batch_path_count <= PROOF_EXTRA_PATH_MAX);
    ASSERT(extra->shown_count <= PROOF_EXTRA_SHOWN_MAX);
    for (uint32_t i = 0; i < extra->batch_path_count; i++)
        path[i] = canon_data(extra->batch_path[i].bytes, TALLY_HASH_BYTES);
    message.n_chain = extra->chain_count;
    message.chain = put_strings(extra->chain, extra->chain_count, arena);
    message.record = canon_data(extra->record.data, extra->record.size);
    message.n_public_keys = extra->public_keys_count;
    message.public_keys = put_strings(extra->public_keys, extra->public_keys_count, arena);
    message.n_batch_path = extra->batch_path_count;
    message.batch_path = path;
    message.n_shown = extra->shown_count;
    message.shown = put_shown(extra, arena);
    message.map_proof = canon_data(extra->map_proof.data, extra->map_proof.size);
    message.n_root_history = extra->root_history_count;
    message.root_history = put_strings(extra->root_history, extra->root_history_count, arena);
    if (message.public_keys == NULL || message.chain == NULL || message.shown == NULL ||
        message.root_history == NULL)
        return (struct bytes){0};
    return canon_pack(&message, arena);
}

static bool sizes_valid(const Tally__ProofExtra *message)
{
    for (size_t i = 0; i < message->n_public_keys; i++)
        if (pubkey_type(canon_bytes(message->public_keys[i])) == PUBKEY_UNKNOWN) return false;
    for (size_t i = 0; i < message->n_batch_path; i++)
        if (message->batch_path[i].len != TALLY_HASH_BYTES) return false;
    return true;
}

static enum tally_err take_shown(const Tally__ProofExtra *message, struct arena *arena,
                                 struct shown_entry **ret_shown, struct tally_diag *diag)
{
    struct shown_entry *shown = arena_zalloc(arena, message->n_shown, sizeof *shown);

    *ret_shown = shown;
    if (shown == NULL) return TALLY_E_NO_MEMORY;
    for (size_t i = 0; i < message->n_shown; i++) {
        const Tally__ShownEntry *from = message->shown[i];

        shown[i].key = canon_bytes(from->key);
        if (from->key.len == 0 ||
            (from->same && (i == 0 || shown[i - 1].key.size <= NAME_SIZE)))
            return fail(diag, TALLY_E_MALFORMED,
                        "the proof's extra data has a state entry without a key");
        if (from->same)
            shown[i].key = key_with(shown[i].key,
                                    bytes_of(shown[i - 1].key.data + 1, NAME_SIZE), 0, arena);
        if (shown[i].key.data == NULL) return TALLY_E_NO_MEMORY;
        if (from->absent) continue;
        shown[i].part = canon_bytes(from->value);
        if (shown[i].part.data == NULL)
            shown[i].part.data = (const uint8_t *)""; /* the entry exists */
    }
    return TALLY_OK;
}

enum tally_err proof_extra_decode(struct bytes bytes, struct arena *arena,
                                  struct proof_extra *ret_extra, struct tally_diag *diag)
{
    ProtobufCMessage *unpacked = NULL;

    if (bytes.size > PROOF_EXTRA_STATUS_SIZE_MAX + PROOF_EXTRA_CHAIN_SIZE_MAX)
        return too_large(diag);
    enum tally_err err =
        canon_unpack(&tally__proof_extra__descriptor, bytes, arena, &unpacked, diag);
    if (err != TALLY_OK) return err;
    const Tally__ProofExtra *message = (const Tally__ProofExtra *)unpacked;

    if (message->record.len == 0 || message->record.len > LIMIT_RECORD_SIZE ||
        message->n_public_keys > LIMIT_GENESIS_SIGNERS ||
        message->n_batch_path > PROOF_EXTRA_PATH_MAX ||
        message->n_shown > PROOF_EXTRA_SHOWN_MAX)
        return fail(
            diag, TALLY_E_MALFORMED,
            "the proof's extra data has no record, or one of its fields exceeds a limit");
    if (!sizes_valid(message))
        return fail(diag, TALLY_E_MALFORMED,
                    "the proof's extra data has a key of an unknown type, or a hash "
                    "that is not 32 bytes long");
    struct tally_hash *path = arena_zalloc(arena, message->n_batch_path, sizeof *path);
    struct shown_entry *shown = NULL;

    err = path == NULL ? TALLY_E_NO_MEMORY : take_shown(message, arena, &shown, diag);
    if (err != TALLY_OK) return err;
    for (size_t i = 0; i < message->n_batch_path; i++)
        canon_hash(&path[i], message->batch_path[i]);
    *ret_extra = (struct proof_extra){
        .record = canon_bytes(message->record),
        .public_keys_count = (uint32_t)message->n_public_keys,
        .batch_path_count = (uint32_t)message->n_batch_path,
        .public_keys = take_strings(message->public_keys, message->n_public_keys, arena),
        .batch_path = path,
        .shown = shown,
        .shown_count = (uint32_t)message->n_shown,
        .map_proof = canon_bytes(message->map_proof),
        .root_history = take_strings(message->root_history, message->n_root_history, arena),
        .root_history_count = (uint32_t)message->n_root_history,
    };
    if (ret_extra->public_keys == NULL || ret_extra->root_history == NULL)
        return TALLY_E_NO_MEMORY;
    err = take_chain(message, bytes.size, arena, ret_extra, diag);
    if (err != TALLY_OK || ret_extra->shown_count == 0) return err;
    /* Require the canonical form of the entries: sorted, without a repeated name, and without a
     * value for an absent entry. */
    const struct bytes again = proof_extra_encode(ret_extra, arena);

    if (again.data == NULL) return TALLY_E_NO_MEMORY;
    if (bytes_equal(again, bytes)) return TALLY_OK;
    return fail(diag, TALLY_E_MALFORMED,
                "the state entries in the proof's extra data are not in canonical form");
}
