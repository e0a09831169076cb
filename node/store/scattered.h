/* scattered - keys that are hashes wait for their neighbours.
 *
 * What it is    To find the place of a key far from the one before, RocksDB misses the cache
 *               some twenty times. So such keys gather in memory, in bins by their beginning,
 *               and one bin after the other is written, in order. Until then the disk has those
 *               of each put as one value of STORE_META, a heap.
 * Invariant     A key is in its family, or in a heap and in its bin. A heap is erased together
 *               with the last bin that may have a key of it.
 * Memory        some 64 bytes for each of SCATTERED_BINS * SCATTERED_STEP keys. Running out of
 *               it stops the process.
 * Threads       As the store: one puts, any get. */
#ifndef STORE_SCATTERED_H
#define STORE_SCATTERED_H

#include "store/store.h"

enum {
    SCATTERED_BINS = 128,
    SCATTERED_STEP = 512, /* after so many keys the next bin is written */
    SCATTERED_MIN = 8,    /* in a put; fewer are not worth a heap */
};

struct scattered;

struct scattered *scattered_open(void);
void scattered_close(struct scattered *scattered); /* NULL is accepted */
/* At a start: fill the bins from the heaps. Where that fails the store is not whole: its blocks
 * still count. */
void scattered_load(struct scattered *scattered, struct store *store);
/* The families were cleared. */
void scattered_clear(struct scattered *scattered);

/* store_put(): one write of the store, with what stands for these. */
TALLY_NODISCARD enum tally_err scattered_put(struct scattered *scattered, struct store *store,
                                             const struct store_put *puts, size_t count,
                                             struct tally_diag *diag);
/* The value of a key of STORE_STATE that waits. False: ask the family, afterwards. */
bool scattered_get(struct scattered *scattered, struct bytes key,
                   struct store_value *ret_value);

#endif
