#include "ledger/ledger.h"

#include <inttypes.h>
#include <string.h>

#include "base/assert.h"
#include "ledger/read/read.h"
#include "ledger/storage/locators.h"

/* ---- the tree ---- */

static enum tally_err lost(uint32_t level, uint64_t index, struct tally_diag *diag)
{
    tally_diag_set(diag, "Merkle tree node %u/%" PRIu64 " is missing or damaged",
                   (unsigned)level, index);
    return TALLY_E_CORRUPT;
}

enum tally_err ledger_read_node(struct store *store, uint32_t level, uint64_t index,
                                struct tally_hash *ret_hash, struct tally_diag *diag)
{
    struct store_value value;
    struct entry_key key;

    codec_key_node(level, index, &key);
    const enum tally_err err = store_get(store, STORE_NODES, codec_bytes(&key), &value, diag);
    if (err == TALLY_E_NOT_FOUND || err == TALLY_E_CORRUPT) return lost(level, index, diag);
    if (err != TALLY_OK) return err;
    const bool whole = entry_decode_hash(bytes_of(value.data, value.size), ret_hash);
    store_value_free(&value);
    return whole ? TALLY_OK : lost(level, index, diag);
}

struct node_source {
    struct store *store;
    struct tally_diag *diag;
    struct ledger_nodes *nodes;
};

static void take_leaf(void *context, uint32_t position, struct bytes locator)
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
            locators_read(source->store, first, take_leaf, nodes, source->diag);

        if (err != TALLY_OK) return err;
    }
    if ((nodes->known & needed) != needed) return lost(level, index, source->diag);
    merkle_root(&nodes->leaves[position], count, ret_hash);
    return TALLY_OK;
}

static enum tally_err read_node(void *ctx, uint32_t level, uint64_t index,
                                struct tally_hash *ret_hash)
{
    const struct node_source *source = ctx;
    struct ledger_nodes *nodes = source->nodes;

    /* A path has two nodes of a level at most. */
    struct ledger_node *node = &nodes->slots[(index % 8 + UINT64_C(8) * level) %
                                             (sizeof nodes->slots / sizeof nodes->slots[0])];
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
    enum tally_err err = store_get(store, STORE_META, codec_key_applied(), &value, diag);

    if (err != TALLY_OK) return err;
    if (!codec_applied_get(bytes_of(value.data, value.size), ret_applied)) {
        tally_diag_set(diag, "the stored applied index is damaged");
        err = TALLY_E_CORRUPT;
    }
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
    tally_diag_set(diag,
                   "tree size %" PRIu64 " is out of range: the ledger has %" PRIu64 " records",
                   size, records);
    return TALLY_E_INVALID;
}

static enum tally_err give(enum tally_err err, const struct merkle_proof *proof,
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
    return give(err, &proof, ret_proof, ret_count);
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
    return give(err, &proof, ret_proof, ret_count);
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
