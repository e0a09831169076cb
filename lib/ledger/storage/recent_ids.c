#include "ledger/storage/recent_ids.h"

#include <string.h>

/* The three bits of an id are in one word, so that a lookup reads one word of each half. */
static uint64_t bits_of(uint64_t hash)
{
    return UINT64_C(1) << hash % 64 | UINT64_C(1) << (hash >> 32) % 64 |
           UINT64_C(1) << (hash >> 38) % 64;
}

void recent_ids_add(struct recent_ids *ids, uint64_t beginning, uint64_t hash)
{
    const size_t half = ids->count / RECENT_IDS % 2;

    if (ids->count++ % RECENT_IDS == 0) {
        if (ids->halves[half].largest > ids->older) ids->older = ids->halves[half].largest;
        memset(&ids->halves[half], 0, sizeof ids->halves[half]);
    }
    if (beginning > ids->halves[half].largest) ids->halves[half].largest = beginning;
    ids->halves[half].bits[hash / 64 % RECENT_IDS_WORDS] |= bits_of(hash);
}

bool recent_ids_new(const struct recent_ids *ids, uint64_t beginning, uint64_t hash)
{
    const size_t word = hash / 64 % RECENT_IDS_WORDS;
    const uint64_t bits = bits_of(hash);

    return beginning > ids->older && (ids->halves[0].bits[word] & bits) != bits &&
           (ids->halves[1].bits[word] & bits) != bits;
}
