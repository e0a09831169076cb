/* Reads the Merkle tree from flushed data, on any thread.
 *
 * A record and a tree node never change once they are written, so
 * readers need no snapshot. Each read is bounded by the applied size, and a missing key
 * below that size is damage. The lowest levels of the tree are not stored, but computed from
 * the leaf hashes in a page of locators. */
#include <inttypes.h>
#include <string.h>

#include "base/assert.h"
#include "base/count.h"
#include "base/fail.h"
#include "ledger/ledger.h"
#include "ledger/read/read.h"
#include "ledger/storage/codec.h"
#include "ledger/storage/locators.h"

enum tally_err ledger_read_fixed(struct store *store, enum store_family family,
                                 struct bytes key, void *to, size_t size,
                                 struct tally_diag *diag)
{
    struct store_value value;
    const enum tally_err err = store_get(store, family, key, &value, diag);

    if (err != TALLY_OK) return err == TALLY_E_NOT_FOUND ? TALLY_E_CORRUPT : err;
    const bool whole = value.size == size;
    if (whole) memcpy(to, value.data, size);
    store_value_free(&value);
    return whole ? TALLY_OK : TALLY_E_CORRUPT;
}

/* ---- the tree -------------------------------------------------------------------------- */

static enum tally_err node_is_lost(uint32_t level, uint64_t index, struct tally_diag *diag)
{
    return fail(diag, TALLY_E_CORRUPT, "Merkle tree node %u/%" PRIu64 " is missing or damaged",
                (unsigned)level, index);
}

enum tally_err ledger_read_node(struct store *store, uint32_t level, uint64_t index,
                                struct tally_hash *ret_hash, struct tally_diag *diag)
{
    const struct bytes key = codec_bytes(codec_key_node(level, index, NEW_KEY));
    const enum tally_err err =
        ledger_read_fixed(store, STORE_NODES, key, ret_hash, sizeof *ret_hash, diag);
    return err == TALLY_E_CORRUPT ? node_is_lost(level, index, diag) : err;
}

struct node_source {
    struct store *store;
    struct tally_diag *diag;
    struct ledger_nodes *nodes;
};

static void note_leaf_hash(void *context, uint32_t position, struct bytes locator)
{
    struct ledger_nodes *nodes = context;

    _Static_assert(sizeof nodes->leaves == LOCATORS_PAGE * sizeof nodes->leaves[0], "a page");
    if (locator.size < TALLY_HASH_BYTES) return;
    memcpy(nodes->leaves[position].bytes, locator.data, TALLY_HASH_BYTES);
    nodes->known |= UINT32_C(1) << position;
}

/* Read a stored node, or compute one that lies within a page. */
static enum tally_err find_node(const struct node_source *source, uint32_t level,
                                uint64_t index, struct tally_hash *ret_hash)
{
    if (level >= LOCATORS_LEVEL)
        return ledger_read_node(source->store, level, index, ret_hash, source->diag);
    struct ledger_nodes *nodes = source->nodes;
    const uint64_t first = index << level;
    const uint32_t count = UINT32_C(1) << level, position = first % LOCATORS_PAGE;
    const uint32_t needed = ((UINT32_C(1) << count) - 1) << position;

    if ((nodes->known & needed) != needed || nodes->page != first / LOCATORS_PAGE) {
        nodes->page = first / LOCATORS_PAGE;
        nodes->known = 0;
        const enum tally_err err =
            locators_read(source->store, first, note_leaf_hash, nodes, source->diag);

        if (err != TALLY_OK) return err;
    }
    if ((nodes->known & needed) != needed) return node_is_lost(level, index, source->diag);
    merkle_root(&nodes->leaves[position], count, ret_hash);
    return TALLY_OK;
}

static enum tally_err read_node(void *ctx, uint32_t level, uint64_t index,
                                struct tally_hash *ret_hash)
{
    const struct node_source *source = ctx;
    struct ledger_nodes *nodes = source->nodes;

    /* A path has two nodes of a level at most. */
    struct ledger_node *node =
        &nodes->slots[(index % 8 + UINT64_C(8) * level) % (COUNT(nodes->slots))];
    if (!node->known || node->level != level || node->index != index) {
        node->known = false;
        const enum tally_err err = find_node(source, level, index, &node->hash);

        if (err != TALLY_OK) return err;
        node->known = true;
        node->level = level;
        node->index = index;
    }
    *ret_hash = node->hash;
    return TALLY_OK;
}

enum tally_err ledger_read_frontier(struct store *store, uint64_t size,
                                    struct merkle_frontier *ret_frontier,
                                    struct tally_diag *diag)
{
    struct ledger_nodes nodes = {.size = 0};
    struct node_source source = {.store = store, .diag = diag, .nodes = &nodes};
    const struct merkle_reader reader = {.ctx = &source, .read = read_node};
    const enum tally_err err = merkle_restore(&reader, size, ret_frontier);

    return err == TALLY_E_INVALID ? TALLY_E_CORRUPT : err;
}

enum tally_err ledger_read_applied(struct store *store, struct applied *ret_applied,
                                   struct tally_diag *diag)
{
    struct store_value value;
    enum tally_err err = store_get(store, STORE_META, CODEC_KEY_APPLIED, &value, diag);

    if (err != TALLY_OK) return err;
    if (!codec_applied_get(bytes_of(value.data, value.size), ret_applied))
        err = fail(diag, TALLY_E_CORRUPT, "the stored applied index is damaged");
    store_value_free(&value);
    return err;
}

enum tally_err ledger_read_size(struct store *store, uint64_t *ret_size,
                                struct tally_diag *diag)
{
    struct applied applied = {0};
    const enum tally_err err = ledger_read_applied(store, &applied, diag);

    if (err != TALLY_OK && err != TALLY_E_NOT_FOUND) return err;
    *ret_size = applied.size;
    return TALLY_OK;
}

static enum tally_err check_size(struct store *store, uint64_t size, struct tally_diag *diag)
{
    uint64_t records = 0;
    const enum tally_err err = ledger_read_size(store, &records, diag);

    if (err != TALLY_OK) return err;
    if (size >= 1 && size <= records) return TALLY_OK;
    return fail(diag, TALLY_E_INVALID,
                "tree size %" PRIu64 " is out of range: the ledger has %" PRIu64 " records",
                size, records);
}

static enum tally_err copy_proof(enum tally_err err, const struct merkle_proof *proof,
                                 struct tally_hash *ret_proof, uint32_t *ret_count)
{
    if (err != TALLY_OK) return err;
    ASSERT(proof->count <= LIMIT_PROOF_HASHES);
    memcpy(ret_proof, proof->hashes, proof->count * sizeof proof->hashes[0]);
    *ret_count = proof->count;
    return TALLY_OK;
}

enum tally_err ledger_read_inclusion(struct store *store, uint64_t index, uint64_t size,
                                     struct ledger_nodes *nodes, struct tally_hash *ret_proof,
                                     uint32_t *ret_count, struct tally_diag *diag)
{
    if (nodes == NULL)
        return ledger_read_inclusion(store, index, size, &(struct ledger_nodes){.size = 0},
                                     ret_proof, ret_count, diag);
    struct node_source source = {.store = store, .diag = diag, .nodes = nodes};
    const struct merkle_reader reader = {.ctx = &source, .read = read_node};
    struct merkle_proof proof;
    enum tally_err err =
        size > 0 && size <= nodes->size ? TALLY_OK : check_size(store, size, diag);

    if (err != TALLY_OK) return err;
    nodes->size = size;
    err = merkle_prove_inclusion(&reader, index, size, &proof);
    return copy_proof(err, &proof, ret_proof, ret_count);
}

enum tally_err ledger_read_consistency(struct store *store, uint64_t old_size,
                                       uint64_t new_size, struct tally_hash *ret_proof,
                                       uint32_t *ret_count, struct tally_diag *diag)
{
    struct ledger_nodes nodes = {.size = 0};
    struct node_source source = {.store = store, .diag = diag, .nodes = &nodes};
    const struct merkle_reader reader = {.ctx = &source, .read = read_node};
    struct merkle_proof proof;
    enum tally_err err = check_size(store, new_size, diag);

    if (err == TALLY_OK) err = merkle_prove_consistency(&reader, old_size, new_size, &proof);
    return copy_proof(err, &proof, ret_proof, ret_count);
}

enum tally_err ledger_read_root(struct store *store, uint64_t size, struct tally_hash *ret_root,
                                struct tally_diag *diag)
{
    struct ledger_nodes nodes = {.size = 0};
    struct node_source source = {.store = store, .diag = diag, .nodes = &nodes};
    const struct merkle_reader reader = {.ctx = &source, .read = read_node};
    const enum tally_err err = check_size(store, size, diag);

    return err != TALLY_OK ? err : merkle_root_at(&reader, size, ret_root);
}
