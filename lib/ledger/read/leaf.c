/* Rebuilds records from their blocks and locators, and finds their signers' keys and paths.
 *
 * A rebuilt record is returned only if it has the stored leaf hash. */
#include <inttypes.h>

#include "base/assert.h"
#include "base/fail.h"
#include "crypto/hash.h"
#include "formats/merkle/merkle.h"
#include "formats/record/block.h"
#include "formats/record/record.h"
#include "formats/record/recovered_genesis.h"
#include "governance/state/governance.h"
#include "ledger/apply/drill.h"
#include "ledger/read/read.h"
#include "ledger/storage/entries.h"
#include "ledger/storage/locators.h"

static enum tally_err lost(uint64_t index, const char *why, struct tally_diag *diag)
{
    return fail(diag, TALLY_E_CORRUPT, "record %" PRIu64 " cannot be rebuilt: %s", index, why);
}

/* A decoding error in a block that was already applied means that the store is damaged. */
static enum tally_err as_damage(enum tally_err err)
{
    return err == TALLY_OK || err == TALLY_E_NO_MEMORY || err == TALLY_E_IO ? err
                                                                            : TALLY_E_CORRUPT;
}

/* Copy the block's body into the arena, as the leaf's cached one. */
static enum tally_err read_body(struct store *store, uint64_t block, struct arena *arena,
                                struct ledger_leaf *leaf, struct tally_diag *diag)
{
    struct buffer *held = NULL;
    struct block_header header;
    enum tally_err err = store_hold(store, block, &held, diag);

    if (err == TALLY_E_NOT_FOUND) return TALLY_E_CORRUPT; /* it was applied */
    if (err != TALLY_OK) return err;
    err = block_header_decode(buffer_bytes(held), &header, diag);
    if (err == TALLY_OK) {
        leaf->history =
            header.kind == BLOCK_HISTORY || header.kind == BLOCK_GENESIS ? store : NULL;
        leaf->body = arena_copy(arena, block_body(buffer_bytes(held)));
        if (leaf->body.data == NULL) err = TALLY_E_NO_MEMORY;
    }
    buffer_release(held);
    return as_damage(err);
}

/* A batch of the current block. */
struct ledger_batch {
    uint32_t number; /* in the block */
    uint32_t events_count, signers_count;
    const struct bytes *events;
    const struct batch_signer *signers;
};

static enum tally_err split(uint32_t number, struct arena *arena, struct ledger_leaf *leaf,
                            struct tally_diag *diag)
{
    struct ledger_batch *batch = arena_zalloc(arena, 1, sizeof *batch);
    const struct bytes *batches = NULL;
    uint32_t count = 0;
    enum tally_err err = batch == NULL
                             ? TALLY_E_NO_MEMORY
                             : block_body_split(leaf->body, arena, &batches, &count, diag);

    if (err != TALLY_OK) return as_damage(err);
    if (number >= count) return lost(leaf->index, "its batch is missing from the block", diag);
    err = batch_split(batches[number], arena, &batch->events, &batch->events_count,
                      &batch->signers, &batch->signers_count, diag);
    batch->number = number;
    leaf->batch = batch;
    return as_damage(err);
}

/* Rebuild the record with the same encoder that apply used (ledger/apply/event.c). */
static enum tally_err encode_event(const struct locator *locator, struct arena *arena,
                                   struct ledger_leaf *leaf)
{
    const struct ledger_batch *batch = leaf->batch;
    struct record record = {
        .index = leaf->index, .time_ms = locator->time_ms, .kind = RECORD_EVENT};

    record.event.event = batch->events[leaf->position];
    record.event.decision = locator->decision;
    record.event.decision.has_policy_digest = leaf->policy > 0;
    record.event.decision.policy_digest = leaf->policy_digest;
    record.event.signers_count = batch->signers_count;
    for (uint32_t i = 0; i < batch->signers_count; i++)
        record.event.signers[i] =
            batch_signer_record(&batch->signers[i], batch->events_count, leaf->position);
    leaf->record = record_encode(&record, arena);
    return leaf->record.data == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;
}

/* The digest of the policy that decided; zeros when none did. */
static enum tally_err find_policy(struct store *store, uint64_t version, struct arena *arena,
                                  struct ledger_leaf *leaf, struct tally_diag *diag)
{
    const struct entries entries = entries_stored(store, arena, diag);
    struct bytes policy;

    if (version == leaf->policy) return TALLY_OK;
    leaf->policy = version;
    leaf->policy_digest = (struct tally_hash){{0}};
    return version == 0 ? TALLY_OK
                        : policy_get(&entries, version, &leaf->policy_digest, &policy);
}

static enum tally_err rebuild_event(struct store *store, const struct locator *locator,
                                    struct arena *arena, struct ledger_leaf *leaf,
                                    struct tally_diag *diag)
{
    enum tally_err err = TALLY_OK;

    if (leaf->batch == NULL || leaf->batch->number != locator->batch)
        err = split(locator->batch, arena, leaf, diag);
    if (err != TALLY_OK) return err;
    ASSERT(leaf->batch != NULL);
    if (locator->position >= leaf->batch->events_count)
        return lost(leaf->index, "its event is missing from the batch", diag);
    leaf->position = locator->position;
    err = find_policy(store, locator->decision.policy_version, arena, leaf, diag);
    return err == TALLY_OK ? encode_event(locator, arena, leaf) : err;
}

static enum tally_err rebuild(struct store *store, const struct locator *locator,
                              struct arena *arena, struct ledger_leaf *leaf,
                              struct tally_diag *diag)
{
    if (locator->form == LOCATOR_INLINE) {
        leaf->batch = NULL;
        leaf->record = locator->record;
        return TALLY_OK;
    }
    if (leaf->block != locator->block) {
        const enum tally_err err = read_body(store, locator->block, arena, leaf, diag);

        if (err != TALLY_OK) return err;
        leaf->block = locator->block;
        leaf->batch = NULL;
    }
    if (locator->form == LOCATOR_BODY) {
        leaf->record = leaf->body;
        return TALLY_OK;
    }
    if (leaf->history == NULL) return rebuild_event(store, locator, arena, leaf, diag);
    struct bytes_reader records = bytes_reader(leaf->body.data, leaf->body.size);
    for (uint32_t i = 0; i <= locator->position; i++) leaf->record = history_next(&records);
    return leaf->record.data != NULL ? TALLY_OK
                                     : lost(leaf->index, "it is missing from the block", diag);
}

/* The prefetched locators of one page. A missing one is looked up separately, which also
 * reports any damage. */
struct ledger_ahead {
    uint64_t page;
    struct bytes locators[LOCATORS_PAGE];
    struct arena *arena;
};

static void take_locator(void *context, uint32_t position, struct bytes locator)
{
    struct ledger_ahead *ahead = context;

    ahead->locators[position] = arena_copy(ahead->arena, locator);
}

static bool is_ahead(const struct ledger_leaf *leaf, uint64_t index)
{
    return leaf->ahead != NULL && leaf->ahead->page == index / LOCATORS_PAGE;
}

static void look_ahead(struct store *store, uint64_t index, struct arena *arena,
                       struct ledger_leaf *leaf)
{
    struct ledger_ahead *ahead = arena_alloc(arena, sizeof *ahead);

    if (ahead == NULL) return;
    *ahead = (struct ledger_ahead){.page = index / LOCATORS_PAGE, .arena = arena};
    if (locators_read(store, index, take_locator, ahead, NULL) == TALLY_OK) leaf->ahead = ahead;
}

/* `follows` is true if `index` directly follows the previously read record. */
static enum tally_err locate(struct store *store, uint64_t index, bool follows,
                             struct arena *arena, struct ledger_leaf *leaf,
                             struct locator *ret_locator, struct tally_diag *diag)
{
    const struct entries entries = entries_stored(store, arena, diag);
    uint64_t size = 0;

    if (follows && !is_ahead(leaf, index)) look_ahead(store, index, arena, leaf);
    if (is_ahead(leaf, index) && codec_locator_get(leaf->ahead->locators[index % LOCATORS_PAGE],
                                                   arena, ret_locator) == TALLY_OK)
        return TALLY_OK;
    const enum tally_err err = locators_get(&entries, index, ret_locator);

    if (err != TALLY_E_CORRUPT || ledger_read_size(store, &size, NULL) != TALLY_OK ||
        index < size)
        return err;
    return fail(diag, TALLY_E_NOT_FOUND,
                "no such record: the ledger has %" PRIu64 " records, numbered from 0", size);
}

enum tally_err ledger_read_leaf(struct store *store, uint64_t index, struct arena *arena,
                                struct ledger_leaf *ret_leaf, struct tally_diag *diag)
{
    *ret_leaf = (struct ledger_leaf){.block = 0};
    return ledger_read_next_leaf(store, index, arena, ret_leaf, diag);
}

enum tally_err ledger_read_next_leaf(struct store *store, uint64_t index, struct arena *arena,
                                     struct ledger_leaf *ret_leaf, struct tally_diag *diag)
{
    struct ledger_leaf leaf = *ret_leaf;
    const bool follows = ret_leaf->record.data != NULL && index == ret_leaf->index + 1;
    struct locator locator;

    leaf.index = index;
    leaf.batch_path_count = leaf.public_keys_count = 0;
    enum tally_err err = locate(store, index, follows, arena, &leaf, &locator, diag);

    if (err == TALLY_OK) err = rebuild(store, &locator, arena, &leaf, diag);
    if (err != TALLY_OK) return err;
    hash_leaf(leaf.record.data, leaf.record.size, &leaf.hash);
    if (!hash_equal(&leaf.hash, &locator.hash))
        return lost(index, "the result does not match the stored leaf hash", diag);
    *ret_leaf = leaf;
    return TALLY_OK;
}

enum tally_err ledger_read_event(struct store *store, uint64_t index, struct arena *scratch,
                                 struct event *ret_event, struct tally_diag *diag)
{
    struct record record;
    struct ledger_leaf leaf;

    arena_reset(scratch);
    enum tally_err err = ledger_read_leaf(store, index, scratch, &leaf, diag);
    if (err == TALLY_OK) err = record_decode(leaf.record, scratch, &record, diag);
    return err == TALLY_OK ? record_event(&record, scratch, ret_event, diag) : err;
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

/* The hashes of the events of one batch, whose records are adjacent. */
struct ledger_siblings {
    uint64_t first, count;
    struct tally_hash hashes[]; /* `count` event hashes, and then the inner nodes */
};

/* Hash the events of the records from `first` on. */
static enum tally_err hash_recorded(struct store *store, uint64_t first, uint64_t count,
                                    struct tally_hash *ret_hashes)
{
    struct ledger_leaf sibling = {.block = 0};
    struct arena *scratch = NULL;
    enum tally_err err = arena_open(0, &scratch);

    for (uint64_t i = 0; i < count && err == TALLY_OK; i++) {
        struct record record = {.kind = RECORD_EVENT};

        err = read_record(store, first + i, scratch, &sibling, &record, NULL);
        if (err != TALLY_OK) break;
        ret_hashes[i] = record.event.event_hash;
        if (!record.event.cut) event_hash(record.event.event, &ret_hashes[i]);
    }
    arena_close(scratch);
    return err;
}

/* The leaf's event is number `position` of the `count` in its batch. */
static enum tally_err find_path(struct ledger_leaf *leaf, uint64_t position, uint64_t count,
                                struct arena *arena)
{
    const uint64_t first = leaf->index - position;
    struct merkle_proof *proof = arena_alloc(arena, sizeof *proof);
    struct ledger_siblings *siblings = leaf->siblings;
    enum tally_err err = proof == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;

    if (count > LIMIT_BLOCK_EVENTS || position >= count) return TALLY_E_CORRUPT;
    if (err != TALLY_OK || count == 1) return err;
    if (siblings == NULL || siblings->first != first || siblings->count != count) {
        siblings =
            arena_alloc(arena, sizeof *siblings + 2 * (size_t)count * sizeof *siblings->hashes);
        if (siblings == NULL) return TALLY_E_NO_MEMORY;
        *siblings = (struct ledger_siblings){first, count};
        if (leaf->batch != NULL)
            hash_leaves(leaf->batch->events, (size_t)count, siblings->hashes);
        else
            err = hash_recorded(leaf->history, first, count, siblings->hashes);
        if (err != TALLY_OK) return err;
        merkle_inner_nodes(siblings->hashes, (size_t)count, siblings->hashes + count);
        leaf->siblings = siblings;
    }
    merkle_path(siblings->hashes, siblings->hashes + count, (size_t)count, (size_t)position,
                proof);
    leaf->batch_path = proof->hashes;
    leaf->batch_path_count = proof->count;
    return TALLY_OK;
}

/* For a leaf from the genesis block or a HISTORY block, which hold no batches. */
static enum tally_err history_leaf_signers(struct arena *arena, struct ledger_leaf *leaf)
{
    struct record record;
    struct event event;
    enum tally_err err = record_decode(leaf->record, arena, &record, NULL);

    if (err != TALLY_OK || record.kind != RECORD_EVENT) return as_damage(err);
    const struct record_signer *signers = record.event.signers;
    const uint32_t count = record.event.signers_count;
    struct ledger_key *copies = arena_zalloc(arena, count, sizeof *copies);
    struct bytes *keys = arena_zalloc(arena, count, sizeof *keys);

    err = copies == NULL || keys == NULL ? TALLY_E_NO_MEMORY
                                         : record_event(&record, arena, &event, NULL);
    for (uint32_t i = 0; i < count && err == TALLY_OK; i++) {
        const struct tally_hash *id = &signers[i].key_id;

        err = event.actor[0] == '\0'
                  ? find_root_key(leaf->history, &event, id, arena, &copies[i].public_key)
                  : ledger_read_key(leaf->history, id->bytes, &copies[i], NULL);
        keys[i] = pubkey_bytes(&copies[i].public_key);
    }
    if (err == TALLY_OK)
        err = find_path(leaf, signers->batch_index, signers->batch_size, arena);
    leaf->public_keys = keys;
    leaf->public_keys_count = count;
    return as_damage(err);
}

enum tally_err ledger_leaf_signers(struct arena *arena, struct ledger_leaf *leaf)
{
    struct ledger_batch *batch = leaf->batch;

    if (leaf->history != NULL) return history_leaf_signers(arena, leaf);
    if (batch == NULL) return TALLY_OK;
    struct bytes *keys = arena_alloc(arena, batch->signers_count * sizeof *keys);

    if (keys == NULL) return TALLY_E_NO_MEMORY;
    for (uint32_t i = 0; i < batch->signers_count; i++) keys[i] = batch->signers[i].public_key;
    leaf->public_keys = keys;
    leaf->public_keys_count = batch->signers_count;
    return find_path(leaf, leaf->position, batch->events_count, arena);
}
