/* The index is a trie whose root is the first item. Each level consumes two bits of the hash,
 * so even hashes that an event chooses freely cannot make it deeper than 128 levels. */
#include "governance/state/hash_index.h"

#include "base/work.h"
#include "crypto/hash.h"

/* The index is built after so many comparisons, plus so many linear searches. */
enum { LINEAR_COMPARISONS_MAX = 2048, LINEAR_SEARCHES_MAX = 8 };

struct hash_node {
    uint32_t children[4]; /* positions in the list; 0: none */
};

/* Returns the empty link at which the hash belongs, or NULL if the trie has the hash. */
static uint32_t *find_link(const struct hash_index *index, const struct tally_hash *hash)
{
    uint32_t at = 0;

    for (uint32_t bit = 0;; bit += 2) {
        work_compare(1);
        if (hash_equal(&index->list->items[at], hash)) return NULL;
        uint32_t *link = &index->nodes[at].children[hash->bytes[bit / 8] >> bit % 8 & 3];

        if (*link == 0) return link;
        at = *link;
    }
}

static enum tally_err add_nodes(struct hash_index *index)
{
    while (index->count < index->list->count) {
        const uint32_t position = index->count;
        const enum tally_err err =
            ARENA_APPEND(index->arena, index->nodes, index->count, (struct hash_node){{0}});

        if (err != TALLY_OK) return err;
        uint32_t *link = find_link(index, &index->list->items[position]);

        if (link != NULL) *link = position;
    }
    return TALLY_OK;
}

bool hash_index_has(struct hash_index *index, const struct tally_hash *hash)
{
    const uint64_t count = index->list->count;
    const bool is_due = index->count > 0 ||
                        index->scanned > LINEAR_COMPARISONS_MAX + LINEAR_SEARCHES_MAX * count;

    if (count == 0) return false;
    if (is_due && add_nodes(index) == TALLY_OK) return find_link(index, hash) == NULL;
    index->scanned += count;
    return hashes_have(index->list, hash);
}

enum tally_err hash_index_add(struct hash_index *index, const struct tally_hash *hash)
{
    if (hash_index_has(index, hash)) return TALLY_OK;
    return ARENA_APPEND(index->arena, index->list->items, index->list->count, *hash);
}

enum tally_err hash_index_add_all(struct hash_index *index, struct hashes from)
{
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; i < from.count && err == TALLY_OK; i++)
        err = hash_index_add(index, &from.items[i]);
    return err;
}
