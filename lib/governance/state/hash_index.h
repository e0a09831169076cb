/* hash_index - An index over a list of hashes, for code that searches one list many times.
 *
 * The results and the order of the list are those of hashes_have() and hashes_add(). The index
 * is built only once linear searches have cost more than it does, so a short list needs no
 * memory. It lives in the arena and borrows the list, which may grow meanwhile but must not
 * change otherwise. It belongs to one thread at a time. */
#ifndef GOVERNANCE_STATE_HASH_INDEX_H
#define GOVERNANCE_STATE_HASH_INDEX_H

#include "governance/state/value.h"

struct hash_index {
    struct arena *arena;
    struct hashes *list;
    uint64_t scanned;        /* the items of all linear searches so far */
    uint32_t count;          /* of the items that have a node */
    struct hash_node *nodes; /* node n belongs to item n */
};

static inline struct hash_index hash_index_of(struct arena *arena, struct hashes *list)
{
    return (struct hash_index){.arena = arena, .list = list};
}

/* Without memory for the index, this searches linearly. */
bool hash_index_has(struct hash_index *index, const struct tally_hash *hash);
/* Append the hashes that the list lacks. Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err hash_index_add(struct hash_index *index,
                                              const struct tally_hash *hash);
TALLY_NODISCARD enum tally_err hash_index_add_all(struct hash_index *index, struct hashes from);

#endif
