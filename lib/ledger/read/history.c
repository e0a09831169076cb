#include "ledger/read/history.h"

#include "crypto/hash.h"
#include "formats/merkle/merkle.h"
#include "formats/record/record.h"
#include "ledger/apply/drill.h"
#include "ledger/storage/entries.h"

static enum tally_err as_damage(enum tally_err err)
{
    return err == TALLY_OK || err == TALLY_E_NO_MEMORY || err == TALLY_E_IO ? err
                                                                            : TALLY_E_CORRUPT;
}

/* *leaf is as for ledger_read_next_leaf(). */
static enum tally_err read_record(struct store *store, uint64_t index, struct arena *arena,
                                  struct ledger_leaf *leaf, struct record *ret_record,
                                  struct tally_diag *diag)
{
    enum tally_err err = ledger_read_next_leaf(store, index, arena, leaf, diag);

    if (err == TALLY_OK) err = record_decode(leaf->record, arena, ret_record, diag);
    if (err == TALLY_OK && ret_record->kind != RECORD_EVENT) err = TALLY_E_CORRUPT;
    return as_damage(err);
}

enum tally_err ledger_read_allowed(struct store *store, enum event_type type, uint64_t *index,
                                   struct arena *arena, struct event *ret_event,
                                   struct tally_diag *diag)
{
    uint64_t size = 0;
    enum tally_err err = ledger_read_size(store, &size, diag);

    while (err == TALLY_OK && *index < size) {
        struct ledger_leaf leaf = {.block = 0};
        struct record record = {.kind = RECORD_EVENT};
        uint64_t found = 0, next = 0;
        uint32_t count = 0;

        err = ledger_read_list(store, "", type, *index, size, 1, &found, &count, &next, diag);
        if (err != TALLY_OK || count == 0) break;
        err = read_record(store, found, arena, &leaf, &record, diag);
        *index = found;
        if (err == TALLY_OK && record.event.decision.allowed)
            return as_damage(record_event(&record, arena, ret_event, diag));
        ++*index;
    }
    return err == TALLY_OK ? TALLY_E_NOT_FOUND : err;
}

enum tally_err ledger_read_roots(struct store *store, struct arena *arena,
                                 struct root_keys *ret_roots, struct tally_diag *diag)
{
    const struct entries entries = entries_stored(store, arena, diag);

    return root_keys_get(&entries, ret_roots);
}

/* ---- signers ---- */

static bool take_key(const uint8_t (*keys)[SIGN_PUBLIC_BYTES], uint32_t count,
                     const struct tally_hash *key_id, struct pubkey *ret_key)
{
    for (uint32_t i = 0; i < count; i++) {
        struct tally_hash id;

        sign_key_id(keys[i], &id);
        if (!hash_equal(&id, key_id)) continue;
        *ret_key = pubkey_of_ed25519(keys[i]);
        return true;
    }
    return false;
}

/* A root key comes from the event itself, from the genesis or from a rotation. */
static enum tally_err find_root_key(struct store *store, const struct event *signed_event,
                                    const struct tally_hash *key_id, struct arena *arena,
                                    struct pubkey *ret_key)
{
    struct event event = *signed_event;
    uint64_t index = 0;
    enum tally_err err = TALLY_OK;

    if (drill_is_recovery(&event) && take_key(event.recovered.keys, 1, key_id, ret_key))
        return TALLY_OK;
    for (; err == TALLY_OK; index++) {
        if ((event.type == EVENT_ROOT_ROTATED &&
             take_key(event.root_rotated.keys, event.root_rotated.keys_count, key_id,
                      ret_key)) ||
            (event.type == EVENT_LEDGER_GENESIS &&
             take_key(event.genesis.root_keys, event.genesis.root_keys_count, key_id, ret_key)))
            return TALLY_OK;
        err = ledger_read_allowed(store, index == 0 ? EVENT_LEDGER_GENESIS : EVENT_ROOT_ROTATED,
                                  &index, arena, &event, NULL);
    }
    return err;
}

static enum tally_err find_key(struct store *store, const struct event *event,
                               const struct tally_hash *key_id, struct arena *arena,
                               struct pubkey *ret_key)
{
    struct ledger_key key;

    if (event->actor[0] == '\0') return find_root_key(store, event, key_id, arena, ret_key);
    const enum tally_err err = ledger_read_key(store, key_id->bytes, &key, NULL);
    if (err == TALLY_OK) *ret_key = key.public_key;
    return err;
}

/* The hashes of the events of one batch, whose records are adjacent. */
struct ledger_siblings {
    uint64_t first, count;
    struct tally_hash hashes[]; /* `count` event hashes, and then the inner nodes */
};

static enum tally_err read_siblings(struct ledger_leaf *leaf, uint64_t first, uint64_t count,
                                    struct arena *arena)
{
    struct ledger_siblings *siblings =
        arena_alloc(arena, sizeof *siblings + 2 * count * sizeof siblings->hashes[0]);
    struct ledger_leaf sibling = {.block = 0};
    struct arena *scratch = NULL;
    enum tally_err err = siblings == NULL ? TALLY_E_NO_MEMORY : arena_open(0, &scratch);

    for (uint64_t i = 0; i < count && err == TALLY_OK; i++) {
        struct record record = {.kind = RECORD_EVENT};

        err = read_record(leaf->history, first + i, scratch, &sibling, &record, NULL);
        if (err != TALLY_OK) break;
        siblings->hashes[i] = record.event.event_hash;
        if (!record.event.cut) event_hash(record.event.event, &siblings->hashes[i]);
    }
    arena_close(scratch);
    if (err != TALLY_OK) return err;
    merkle_inner_nodes(siblings->hashes, count, siblings->hashes + count);
    siblings->first = first;
    siblings->count = count;
    leaf->siblings = siblings;
    return TALLY_OK;
}

static enum tally_err find_path(struct ledger_leaf *leaf, const struct record_signer *signer,
                                struct arena *arena)
{
    const uint64_t first = leaf->index - signer->batch_index, count = signer->batch_size;
    struct merkle_proof *proof = arena_alloc(arena, sizeof *proof);
    enum tally_err err = proof == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;

    if (count > LIMIT_BLOCK_EVENTS || signer->batch_index >= count) return TALLY_E_CORRUPT;
    if (count == 1) return TALLY_OK;
    if (err == TALLY_OK && (leaf->siblings == NULL || leaf->siblings->first != first ||
                            leaf->siblings->count != count))
        err = read_siblings(leaf, first, count, arena);
    if (err != TALLY_OK) return err;
    merkle_path(leaf->siblings->hashes, leaf->siblings->hashes + count, count,
                signer->batch_index, proof);
    leaf->batch_path = proof->hashes;
    leaf->batch_path_count = proof->count;
    return TALLY_OK;
}

enum tally_err history_leaf_signers(struct arena *arena, struct ledger_leaf *leaf)
{
    struct record record;
    struct event event;
    enum tally_err err = record_decode(leaf->record, arena, &record, NULL);

    if (err != TALLY_OK || record.kind != RECORD_EVENT) return as_damage(err);
    const uint32_t count = record.event.signers_count;
    struct pubkey *copies = arena_zalloc(arena, count, sizeof *copies);
    struct bytes *keys = arena_zalloc(arena, count, sizeof *keys);

    err = copies == NULL || keys == NULL ? TALLY_E_NO_MEMORY
                                         : record_event(&record, arena, &event, NULL);
    for (uint32_t i = 0; i < count && err == TALLY_OK; i++) {
        err =
            find_key(leaf->history, &event, &record.event.signers[i].key_id, arena, &copies[i]);
        keys[i] = pubkey_bytes(&copies[i]);
    }
    if (err == TALLY_OK) err = find_path(leaf, &record.event.signers[0], arena);
    leaf->public_keys = keys;
    leaf->public_keys_count = count;
    return as_damage(err);
}
