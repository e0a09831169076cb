/* store_internal - The backend interface that each kind of store implements. */
#ifndef STORE_STORE_INTERNAL_H
#define STORE_STORE_INTERNAL_H

#include <pthread.h>
#include <stdatomic.h>

#include "store/store.h"

struct store_collect;

/* The stores of a replay have no `repair` and no `clear`. */
struct store_ops {
    void (*close)(struct store *store);
    /* `last` is the index of the last block before this step. */
    enum tally_err (*append)(struct store *store, const struct store_append *append,
                             uint64_t last, struct tally_diag *diag);
    enum tally_err (*repair)(struct store *store, const struct store_block *block,
                             struct tally_diag *diag);
    /* Pass blocks from collect->from on to store_collect_add(), until it is full. */
    enum tally_err (*read)(struct store *store, struct store_collect *collect,
                           struct tally_diag *diag);
    enum tally_err (*put)(struct store *store, const struct store_put *puts, size_t puts_count,
                          struct tally_diag *diag);
    enum tally_err (*clear)(struct store *store, struct tally_diag *diag);
    enum tally_err (*get)(struct store *store, enum store_family family, struct bytes key,
                          struct store_value *ret_value, struct tally_diag *diag);
    /* `from` is not below `prefix`. With `back`, both are equal and the order is descending. */
    enum tally_err (*scan)(struct store *store, enum store_family family, struct bytes prefix,
                           struct bytes from, bool back, store_visit *visit, void *context,
                           struct tally_diag *diag);
    void (*forget)(struct store *store);                  /* NULL: it has no cache of its own */
    void (*spare_space)(struct store *store, bool spare); /* NULL: it has no compactions */
};

enum { STORE_KEY_SIZE_MAX = 512 };
enum { STORE_HELD = 32 }; /* blocks of store_keep() and store_hold() */

/* The first member of each implementation. Only the writer changes `last` and `hard_state`.
 * `last` decreases before a truncation and increases after an append, so readers are never
 * ahead of the log. The `truncations` counter lets a reader distinguish a concurrently
 * truncated block from a missing one. */
struct store {
    const struct store_ops *ops;
    _Atomic uint64_t last, truncations;
    struct store_hard_state hard_state;
    atomic_bool new_forms; /* store_new_forms() was called */
    const char *lacks;     /* why store_whole() fails, as found when it was opened; or NULL */
    struct index_buffer *index_buffer; /* NULL if there is no index write buffer */
    char *path;                        /* store_path() */
    pthread_rwlock_t puts_lock;        /* store_pause_puts() takes it for reading */
    /* A cache of recent blocks. A truncation invalidates its entries. */
    pthread_mutex_t held_lock;
    struct {
        uint64_t index, truncations;
        struct buffer *block;
    } held[STORE_HELD];
    uint32_t held_next; /* the next slot to evict */
};

/* For an implementation that was allocated with zeros. */
void store_begin(struct store *store, const struct store_ops *ops);

/* A stored block is framed as version u8, index u64, an 8-byte checksum of the index and data,
 * and then the data. This detects damaged and misplaced blocks. The checksum is truncated
 * SHA-256 in version 1 and SipHash in version 2. */
enum { STORE_FRAME_SIZE = 1 + 8 + 8 };
void store_frame(const struct store *store, uint64_t index, struct bytes data,
                 uint8_t ret_frame[STORE_FRAME_SIZE]);
/* Return the key of a block, which is its index in big-endian order. */
struct bytes store_block_key(uint64_t index, uint8_t ret_key[8]);

/* Consecutive blocks that are being read. */
struct store_collect {
    struct buffer **blocks;
    size_t count, capacity;
    size_t size; /* total bytes */
    uint64_t from;
    size_t count_max, size_max;
};
/* Add one framed block. *ret_more is true if another one may fit. */
TALLY_NODISCARD enum tally_err store_collect_add(struct store_collect *collect,
                                                 struct bytes framed, bool *ret_more,
                                                 struct tally_diag *diag);

/* `append` and `read` for a store whose `put` and `get` also accept STORE_FAMILIES as a family,
 * in which these keep the blocks. Such a log cannot be truncated, and has no hard state. */
TALLY_NODISCARD enum tally_err store_rows_append(struct store *store,
                                                 const struct store_append *append,
                                                 uint64_t last, struct tally_diag *diag);
TALLY_NODISCARD enum tally_err store_rows_read(struct store *store,
                                               struct store_collect *collect,
                                               struct tally_diag *diag);
/* Return a copy of `value`, as `get` does. Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err store_value_copy(struct bytes value,
                                                struct store_value *ret_value);

#endif
