/* index_buffer - Buffers hash-keyed index writes and flushes them to RocksDB in key order.
 *
 * Inserting a key far from the previous one costs RocksDB about twenty cache misses. Such keys
 * are therefore collected in memory, in bins by prefix, and the bins are written in turn, each
 * sorted. Until then, the keys of each put are stored together as one value in STORE_META,
 * called a heap.
 *
 * Every key is either in its column family, or in both a heap and its bin. A heap is erased in
 * the same write as the last bin that may contain one of its keys.
 *
 * The buffer uses about 64 bytes for each of INDEX_BUFFER_BINS * INDEX_BUFFER_STEP keys.
 * Running out of memory ends the process. As with the store, one thread writes and any thread
 * may read. */
#ifndef STORE_INDEX_BUFFER_H
#define STORE_INDEX_BUFFER_H

#include "store/store.h"

enum {
    INDEX_BUFFER_BINS = 128,
    INDEX_BUFFER_STEP = 512, /* one bin is written per this many keys */
    INDEX_BUFFER_MIN = 8,    /* puts with fewer such keys bypass the buffer */
};

struct index_buffer;

struct index_buffer *index_buffer_open(void);
void index_buffer_close(struct index_buffer *index_buffer); /* NULL is accepted */
/* At startup, fill the bins from the heaps. If that fails, store_whole() reports an error, but
 * the blocks remain valid. */
void index_buffer_load(struct index_buffer *index_buffer, struct store *store);
/* Empty the buffer after the families were cleared. */
void index_buffer_clear(struct index_buffer *index_buffer);

/* Implement store_put() as one write, with the hash-keyed entries replaced by a heap. */
TALLY_NODISCARD enum tally_err index_buffer_put(struct index_buffer *index_buffer,
                                                struct store *store,
                                                const struct store_put *puts, size_t count,
                                                struct tally_diag *diag);
/* Look up a buffered STORE_STATE key. If this returns false, read the family afterwards. */
bool index_buffer_get(struct index_buffer *index_buffer, struct bytes key,
                      struct store_value *ret_value);

#endif
