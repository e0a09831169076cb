#include "run/jobs/recovery.h"

#include <stdlib.h>
#include <string.h>

#include "base/alloc.h"
#include "base/fail.h"
#include "crypto/hash.h"
#include "formats/note/checkpoint.h"
#include "formats/receipt/receipt.h"
#include "formats/record/block.h"
#include "ledger/apply/drill.h"
#include "ledger/read/history.h"
#include "run/jobs/jobs.h"

/* ---- repair ---------------------------------------------------------------------------- */

/* Repairs a damaged block with a copy from another member. That member need not be trusted,
 * because the following block contains the hash. */

/* Read the predecessor hash in the header of block `index`. */
static enum tally_err previous_of(struct store *store, uint64_t index,
                                  struct tally_hash *ret_hash, struct tally_diag *diag)
{
    struct block_header header;
    const enum tally_err err = job_header(store, index, &header, diag);

    if (err == TALLY_OK) *ret_hash = header.previous;
    return err;
}

bool job_block_is(struct bytes block, const struct tally_hash *want)
{
    struct block_header header;
    struct tally_hash hash;

    if (block_header_decode(block, &header, NULL) != TALLY_OK) return false;
    block_hash(&header, &hash);
    if (!hash_equal(&hash, want)) return false;
    hash_sha256(block_body(block).data, block_body(block).size, &hash);
    return hash_equal(&hash, &header.body_hash);
}

static enum tally_err repair_one(struct store *store, uint64_t index, job_ask *ask,
                                 void *context, struct tally_diag *diag)
{
    struct tally_hash hash;
    enum tally_err err = previous_of(store, index + 1, &hash, diag);

    if (err != TALLY_OK) return err;
    struct buffer *found = ask(context, index, &hash);
    if (found != NULL && job_block_is(buffer_bytes(found), &hash)) {
        const struct store_block block = {index, buffer_bytes(found)};
        err = store_repair(store, &block, diag);
    } else {
        err =
            fail(diag, TALLY_E_NOT_FOUND, "no other member supplied a valid copy of block %llu",
                 (unsigned long long)index);
    }
    buffer_release(found);
    return err;
}

enum tally_err job_repair(struct store *store, uint64_t index, job_ask *ask, void *context,
                          uint64_t *ret_last, struct tally_diag *diag)
{
    struct tally_hash hash;
    uint64_t last = index;
    enum tally_err err;

    while ((err = previous_of(store, last + 1, &hash, diag)) == TALLY_E_CORRUPT) last++;
    for (uint64_t at = last; at >= index && err == TALLY_OK; at--)
        err = repair_one(store, at, ask, context, diag);
    *ret_last = last;
    return err;
}

/* ---- restore --------------------------------------------------------------------------- */

/* Restores blocks from the safety file's journal. A power failure can remove the end of the
 * log, or a part just before the end; see docs/internals/storage.md. */

struct chained {
    struct store_block block;
    struct tally_hash hash, previous;
};

/* Collect the block with hash `wanted` and its predecessors in the journal, newest first. The
 * hash covers only the header. If two blocks have the same hash, the older was rejected and
 * truncated. */
static size_t find_chain(struct safety_file_blocks carried, struct tally_hash wanted,
                         struct chained *ret_chain)
{
    size_t count = 0;

    for (size_t i = carried.count; i-- > 0;) {
        struct block_header header;
        struct tally_hash hash;

        if (block_header_decode(carried.items[i], &header, NULL) != TALLY_OK) continue;
        block_hash(&header, &hash);
        if (!hash_equal(&hash, &wanted)) continue;
        ret_chain[count++] =
            (struct chained){{header.index, carried.items[i]}, hash, header.previous};
        wanted = header.previous;
    }
    return count;
}

/* Check that the log has the block with this hash. Errors: TALLY_E_MISMATCH (it has a different
 * block), and those of job_header. */
static enum tally_err has(struct store *store, uint64_t index, const struct tally_hash *hash)
{
    struct tally_hash stored;
    const enum tally_err err = job_block_hash(store, index, &stored, NULL);

    if (err != TALLY_OK) return err;
    return hash_equal(&stored, hash) ? TALLY_OK : TALLY_E_MISMATCH;
}

/* Return true if the newest comparable block of the log is on the chain or directly precedes
 * it. */
static bool continues(struct store *store, const struct chained *chain, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        const enum tally_err err = has(store, chain[i].block.index, &chain[i].hash);

        if (err == TALLY_OK || err == TALLY_E_MISMATCH) return err == TALLY_OK;
    }
    return count > 0 &&
           has(store, chain[count - 1].block.index - 1, &chain[count - 1].previous) == TALLY_OK;
}

bool job_restorable(struct store *store, const struct safety_file_log *recorded,
                    struct safety_file_blocks carried)
{
    if (recorded->last_index == 0) return false;
    if (has(store, recorded->last_index, &recorded->last_hash) == TALLY_OK) return true;
    struct chained *chain = calloc(carried.count + 1, sizeof *chain);
    const bool restorable =
        chain != NULL &&
        continues(store, chain, find_chain(carried, recorded->last_hash, chain));

    free(chain);
    return restorable;
}

enum tally_err job_restore(struct store *store, const struct safety_file_log *recorded,
                           struct safety_file_blocks carried, size_t *ret_restored,
                           struct tally_diag *diag)
{
    struct chained *chain = calloc(carried.count + 1, sizeof *chain);
    enum tally_err err = TALLY_OK;

    ALLOCATED(chain != NULL);
    size_t count = find_chain(carried, recorded->last_hash, chain);
    if (!continues(store, chain, count)) count = 0;
    for (*ret_restored = 0; count > 0 && err == TALLY_OK; count--) {
        const struct store_block *block = &chain[count - 1].block;
        const struct store_append append = {.blocks = block, .blocks_count = 1};

        if (has(store, block->index, &chain[count - 1].hash) == TALLY_OK) continue;
        err = block->index > store_last(store) ? store_append(store, &append, diag)
                                               : store_repair(store, block, diag);
        ++*ret_restored;
    }
    free(chain);
    return err;
}

/* ---- recovery -------------------------------------------------------------------------- */

enum {
    HISTORY_MAX = 256,
    FRAMING_SIZE = 4,     /* of one entry */
    RESERVED_SIZE = 1024, /* for the keys of the recovery's signers */
};

/* The records that set the root keys, oldest first. */
struct root_history {
    uint32_t count;
    size_t size; /* of the encoded entries */
    struct bytes entries[HISTORY_MAX];
    struct event_rotation keys[HISTORY_MAX];
};

static void set_roots(struct trust *trust, uint32_t threshold, uint32_t count,
                      const uint8_t (*keys)[SIGN_PUBLIC_BYTES])
{
    trust->roots_threshold = threshold;
    trust->roots_count = count;
    for (uint32_t i = 0; i < count; i++) sign_key_id(keys[i], &trust->roots[i]);
}

enum tally_err job_recovery_trust(struct store *store, struct arena *arena,
                                  struct trust *ret_trust, struct tally_diag *diag)
{
    struct ledger_identity identity;
    struct root_keys roots;
    enum tally_err err = ledger_read_identity(store, arena, &identity, diag);

    if (err == TALLY_OK) err = ledger_read_roots(store, arena, &roots, diag);
    if (err != TALLY_OK) return err;
    ret_trust->has_ledger = true;
    ret_trust->ledger_id = identity.ledger_id;
    set_roots(ret_trust, roots.threshold, roots.count,
              (const uint8_t(*)[SIGN_PUBLIC_BYTES])roots.keys);
    return TALLY_OK;
}

static enum tally_err read_extra(struct store *store, uint64_t index, struct arena *arena,
                                 struct proof_extra *ret_extra, struct tally_diag *diag)
{
    struct ledger_leaf leaf = {.block = 0};
    enum tally_err err = ledger_read_leaf(store, index, arena, &leaf, diag);

    if (err == TALLY_OK) err = ledger_leaf_signers(arena, &leaf);
    *ret_extra = (struct proof_extra){.record = leaf.record,
                                      .public_keys = leaf.public_keys,
                                      .public_keys_count = leaf.public_keys_count,
                                      .batch_path = leaf.batch_path,
                                      .batch_path_count = leaf.batch_path_count};
    return err;
}

/* Append an entry, and drop the oldest ones until the history has at most `size_max` bytes. */
static void add(struct root_history *history, struct bytes entry, const struct event *event,
                size_t size_max)
{
    const struct event_genesis *genesis = &event->genesis;

    history->entries[history->count] = entry;
    history->keys[history->count++] =
        event->type == EVENT_ROOT_ROTATED
            ? event->root_rotated
            : (struct event_rotation){.keys_count = genesis->root_keys_count,
                                      .threshold = genesis->root_threshold,
                                      .keys = genesis->root_keys};
    history->size += entry.size + FRAMING_SIZE;
    while (history->count > 1 && (history->size > size_max || history->count == HISTORY_MAX)) {
        history->size -= history->entries[0].size + FRAMING_SIZE;
        history->count--;
        memmove(history->entries, history->entries + 1, history->count * sizeof entry);
        memmove(history->keys, history->keys + 1, history->count * sizeof history->keys[0]);
    }
}

static enum tally_err read_history(struct store *store, uint64_t before, size_t size_max,
                                   struct arena *arena, struct root_history *history,
                                   struct tally_diag *diag)
{
    for (uint64_t index = 0;; index++) {
        const enum event_type type = index == 0 ? EVENT_LEDGER_GENESIS : EVENT_ROOT_ROTATED;
        struct proof_extra extra;
        struct event event;
        enum tally_err err = ledger_read_allowed(store, type, &index, arena, &event, diag);

        if (err == TALLY_E_NOT_FOUND || (err == TALLY_OK && index > before))
            return history->count > 0 ? TALLY_OK : TALLY_E_CORRUPT;
        if (err == TALLY_OK) err = read_extra(store, index, arena, &extra, diag);
        if (err != TALLY_OK) return err;
        const struct bytes entry = proof_extra_encode(&extra, arena);
        if (entry.data == NULL) return TALLY_E_NO_MEMORY;
        add(history, entry, &event, size_max);
    }
}

/* The checkpoint has no signatures, so that the proof exists before the new members have
 * published anything, and is the same on all of them. */
static enum tally_err format(struct store *store, struct receipt_parts parts,
                             struct arena *arena, struct bytes *ret_proof,
                             struct tally_diag *diag)
{
    struct checkpoint checkpoint = {.size = parts.index + RECOVERY_RECORDS};
    struct tally_hash path[LIMIT_PROOF_HASHES];
    uint8_t text[CHECKPOINT_TEXT_MAX + 1];
    struct bytes_writer writer = bytes_writer(text, sizeof text);
    struct ledger_identity identity;
    enum tally_err err = ledger_read_identity(store, arena, &identity, diag);

    if (err == TALLY_OK) err = ledger_read_root(store, checkpoint.size, &checkpoint.root, diag);
    if (err == TALLY_OK)
        err = ledger_read_inclusion(store, parts.index, checkpoint.size, NULL, path,
                                    &parts.path_count, diag);
    if (err != TALLY_OK) return err;
    checkpoint.origin = bytes_of(identity.origin, strlen(identity.origin));
    checkpoint_put(&writer, &checkpoint);
    parts.path = path;
    parts.checkpoint = bytes_of(text, writer.at);
    return receipt_format(&parts, arena, ret_proof);
}

enum tally_err job_recovery_next(struct store *store, uint64_t *index, struct arena *arena,
                                 struct recovery *ret_recovery, struct bytes *ret_proof,
                                 struct tally_diag *diag)
{
    struct event event;
    enum tally_err err =
        ledger_read_allowed(store, EVENT_LEDGER_RECOVERED, index, arena, &event, diag);

    if (err != TALLY_OK) return err;
    struct root_history *history = arena_zalloc(arena, 1, sizeof *history);
    struct trust *known = arena_zalloc(arena, 1, sizeof *known);
    struct receipt_parts parts = {.index = *index};

    if (history == NULL || known == NULL) return TALLY_E_NO_MEMORY;
    err = read_extra(store, *index, arena, &parts.extra, diag);
    if (err == TALLY_OK)
        err = read_history(store, *index,
                           PROOF_EXTRA_SIZE_MAX - RESERVED_SIZE - parts.extra.record.size,
                           arena, history, diag);
    if (err == TALLY_OK) err = job_recovery_trust(store, arena, known, diag);
    if (err != TALLY_OK) return err;
    if (drill_is_recovery(&event))
        history->count = 0; /* `known` has the drill's key, to which no rotation leads */
    else
        set_roots(known, history->keys[0].threshold, history->keys[0].keys_count,
                  history->keys[0].keys);
    parts.extra.root_history = history->entries;
    parts.extra.root_history_count = history->count > 1 ? history->count : 0;
    err = format(store, parts, arena, ret_proof, diag);
    return err == TALLY_OK ? recovery_proof_check(known, *ret_proof, arena, ret_recovery, diag)
                           : err;
}
