#include "server/notify/read_sets.h"

#include <stdlib.h>

#include "crypto/hash.h"

enum { SLOTS_FIRST = 1024 };

/* One key of one reader. It is in two lists, which end with the number 0. */
struct link {
    uint64_t key;
    uint32_t reader;
    uint32_t older_of_key, older_of_reader;
};

struct slot {
    uint64_t key;
    uint32_t newest;  /* 0: the slot is free */
    uint32_t reading; /* equal to sets->reading: the present reader has the key */
};

struct read_sets {
    struct slot *slots; /* open addressing; at most half are used */
    size_t slots_count, keys_count;
    struct link *links; /* from 1 */
    size_t links_count, links_capacity;
    struct entries from;
    struct read_set *set;
    uint32_t reading;
};

enum tally_err read_sets_open(struct read_sets **ret_sets)
{
    struct read_sets *sets = calloc(1, sizeof *sets);

    if (sets != NULL) sets->slots = calloc(SLOTS_FIRST, sizeof *sets->slots);
    if (sets == NULL || sets->slots == NULL) {
        free(sets);
        return TALLY_E_NO_MEMORY;
    }
    sets->slots_count = SLOTS_FIRST;
    sets->links_count = 1;
    *ret_sets = sets;
    return TALLY_OK;
}

void read_sets_close(struct read_sets *sets)
{
    if (sets == NULL) return;
    free(sets->slots);
    free(sets->links);
    free(sets);
}

static uint64_t hash_of(struct bytes key)
{
    struct tally_hash hash;
    uint64_t number;

    hash_leaf(key.data, key.size, &hash);
    memcpy(&number, hash.bytes, sizeof number);
    return number;
}

/* Returns the slot of the key, or the free one where it belongs. */
static struct slot *find(const struct read_sets *sets, uint64_t key)
{
    for (size_t at = key;; at++) {
        struct slot *slot = &sets->slots[at & (sets->slots_count - 1)];

        if (slot->newest == 0 || slot->key == key) return slot;
    }
}

/* Makes room for one more key and one more link. */
static bool reserve(struct read_sets *sets)
{
    if (sets->links_count >= sets->links_capacity) {
        const size_t capacity = 2 * sets->links_count;
        struct link *links =
            capacity > UINT32_MAX ? NULL : realloc(sets->links, capacity * sizeof *links);

        if (links == NULL) return false;
        sets->links = links;
        sets->links_capacity = capacity;
    }
    if (2 * sets->keys_count < sets->slots_count) return true;
    struct slot *old = sets->slots, *slots = calloc(2 * sets->slots_count, sizeof *slots);
    const size_t count = sets->slots_count;

    if (slots == NULL) return false;
    sets->slots = slots;
    sets->slots_count = 2 * count;
    for (size_t i = 0; i < count; i++)
        if (old[i].newest != 0) *find(sets, old[i].key) = old[i];
    free(old);
    return true;
}

static bool add(struct read_sets *sets, const struct entry_key *entry_key)
{
    const uint64_t key = hash_of(bytes_of(entry_key->data, entry_key->size));

    if (!reserve(sets)) return false;
    struct slot *slot = find(sets, key);
    const uint32_t number = (uint32_t)sets->links_count;

    if (slot->reading == sets->reading) return true;
    sets->links[sets->links_count++] =
        (struct link){key, sets->set->reader, slot->newest, sets->set->newest};
    sets->keys_count += slot->newest == 0;
    *slot = (struct slot){key, number, sets->reading};
    sets->set->newest = number;
    return true;
}

static enum tally_err get(void *context, const struct entry_key *key, struct arena *arena,
                          struct bytes *ret_value, struct tally_diag *diag)
{
    struct read_sets *sets = context;

    if (!add(sets, key)) return TALLY_E_NO_MEMORY;
    return sets->from.get(sets->from.context, key, arena, ret_value, diag);
}

static enum tally_err get_subject(void *context, const struct entry_key *key, bool *ret_found,
                                  struct subject_state *ret_subject_state,
                                  struct tally_diag *diag)
{
    struct read_sets *sets = context;

    if (!add(sets, key)) return TALLY_E_NO_MEMORY;
    return sets->from.subject(sets->from.context, key, ret_found, ret_subject_state, diag);
}

struct entries read_sets_record(struct read_sets *sets, struct read_set *set,
                                const struct entries *from)
{
    if (++sets->reading == 0) {
        for (size_t i = 0; i < sets->slots_count; i++) sets->slots[i].reading = 0;
        sets->reading = 1;
    }
    sets->from = *from;
    sets->set = set;
    for (uint32_t at = set->newest; at != 0; at = sets->links[at].older_of_reader)
        find(sets, sets->links[at].key)->reading = sets->reading;
    return (struct entries){.get = get,
                            .subject = get_subject,
                            .context = sets,
                            .arena = from->arena,
                            .diag = from->diag};
}

bool read_sets_have(const struct read_sets *sets, struct bytes key)
{
    return sets->keys_count > 0 && find(sets, hash_of(key))->newest != 0;
}

void read_sets_each(const struct read_sets *sets, struct bytes key,
                    void (*visit)(void *context, uint32_t reader), void *context)
{
    if (sets->keys_count == 0) return;
    for (uint32_t at = find(sets, hash_of(key))->newest; at != 0;
         at = sets->links[at].older_of_key)
        visit(context, sets->links[at].reader);
}
