#include "ledger/storage/recent_ids.h"

#include <string.h>

void recent_ids_add(struct recent_ids *ids, uint64_t beginning, uint64_t hash)
{
    const size_t half = ids->count / RECENT_IDS % 2;

    if (ids->count++ % RECENT_IDS == 0) {
        if (ids->halves[half].largest > ids->older) ids->older = ids->halves[half].largest;
        memset(&ids->halves[half], 0, sizeof ids->halves[half]);
    }
    if (beginning > ids->halves[half].largest) ids->halves[half].largest = beginning;
    ids->halves[half].bits[hash / 64 % RECENT_IDS_WORDS] |= UINT64_C(1) << hash % 64;
}

bool recent_ids_new(const struct recent_ids *ids, uint64_t beginning, uint64_t hash)
{
    const size_t word = hash / 64 % RECENT_IDS_WORDS;
    const uint64_t bits = ids->halves[0].bits[word] | ids->halves[1].bits[word];

    return beginning > ids->older && (bits >> hash % 64 & 1) == 0;
}
