/* recent_ids - A filter that recognises most new event ids without reading the store.
 *
 * Ids start with their creation time, but an actor's clients can submit them out of order. The
 * filter keeps three hash bits for each of the newest few thousand ids, and the largest prefix
 * of all older ones. An id with a larger prefix and an unknown hash has never been used. An id
 * from the far future makes the filter ineffective, but not incorrect. The functions are pure
 * and not thread-safe. */
#ifndef STORAGE_RECENT_IDS_H
#define STORAGE_RECENT_IDS_H

#include <stdbool.h>
#include <stdint.h>

enum { RECENT_IDS = 8192, RECENT_IDS_WORDS = RECENT_IDS / 2 }; /* 1 in 300 false positives */

/* Initialise it with zeros, then set `older`. */
struct recent_ids {
    uint64_t older; /* the largest prefix of any id that is not in `halves` */
    uint64_t count;
    struct {
        uint64_t largest;
        uint64_t bits[RECENT_IDS_WORDS];
    } halves[2]; /* of up to RECENT_IDS each, filled in turn */
};

/* `beginning`: the id's first 8 bytes, big-endian. */
void recent_ids_add(struct recent_ids *ids, uint64_t beginning, uint64_t hash);
/* Return true if the id is certainly new, and false if it may have been used. */
bool recent_ids_new(const struct recent_ids *ids, uint64_t beginning, uint64_t hash);

#endif
