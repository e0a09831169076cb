/* recent_ids - which event ids are surely new, without asking the store.
 *
 * Ids begin with the time of their making, but an actor's clients overtake each other. So the
 * newest few thousand are remembered by a hash; of all older ones, the largest beginning. An id
 * above that whose hash is unknown was never used. One from the far future ends the gain, and
 * nothing else. Pure; one thread. */
#ifndef LEDGER_RECENT_IDS_H
#define LEDGER_RECENT_IDS_H

#include <stdbool.h>
#include <stdint.h>

enum { RECENT_IDS = 8192, RECENT_IDS_WORDS = RECENT_IDS / 2 }; /* one in 16 is taken for used */

/* Begins with zeros, and `older`. */
struct recent_ids {
    uint64_t older; /* no id begins with more, but for those of the two halves */
    uint64_t count;
    struct {
        uint64_t largest;
        uint64_t bits[RECENT_IDS_WORDS];
    } halves[2]; /* of up to RECENT_IDS each, filled in turn */
};

/* `beginning`: the id's first 8 bytes, big-endian. */
void recent_ids_add(struct recent_ids *ids, uint64_t beginning, uint64_t hash);
/* False: it may have been used. */
bool recent_ids_new(const struct recent_ids *ids, uint64_t beginning, uint64_t hash);

#endif
