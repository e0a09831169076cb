/* store_internal - what the two stores implement. */
#ifndef STORE_STORE_INTERNAL_H
#define STORE_STORE_INTERNAL_H

#include <pthread.h>
#include <stdatomic.h>

#include "store/store.h"

struct store_collect;

struct store_ops {
    void (*close)(struct store *store);
    /* `last` is the index of the last block before this step. */
    enum tally_err (*append)(struct store *store, const struct store_append *append,
                             uint64_t last, struct tally_diag *diag);
    enum tally_err (*mend)(struct store *store, const struct store_block *block,
                           struct tally_diag *diag);
    /* Give store_collect_add() the blocks from collect->from on, while it has room. */
    enum tally_err (*read)(struct store *store, struct store_collect *collect,
                           struct tally_diag *diag);
    enum tally_err (*put)(struct store *store, const struct store_put *puts, size_t puts_count,
                          struct tally_diag *diag);
    enum tally_err (*clear)(struct store *store, struct tally_diag *diag);
    enum tally_err (*get)(struct store *store, enum store_family family, struct bytes key,
                          struct store_value *ret_value, struct tally_diag *diag);
    enum tally_err (*scan)(struct store *store, enum store_family family, struct bytes prefix,
                           struct bytes from, store_visit *visit, void *context,
                           struct tally_diag *diag);
    enum tally_err (*scan_back)(struct store *store, enum store_family family,
                                struct bytes prefix, store_visit *visit, void *context,
                                struct tally_diag *diag);
    void (*forget)(struct store *store);
    void (*spare_space)(struct store *store, bool spare);
};

enum { STORE_HELD = 32 }; /* blocks of store_keep() and store_hold() */

/* First member of each implementation. `last` and `hard_state` are the writer's; readers of the
 * log may be behind it, never ahead: before a truncation `last` falls, after an append it
 * rises. `truncations` counts, so that a reader can tell a block that was truncated under its
 * hands from one that is missing. */
struct store {
    const struct store_ops *ops;
    _Atomic uint64_t last, truncations;
    struct store_hard_state hard_state;
    atomic_bool new_forms; /* store_new_forms() was called */
    const char *lacks;     /* why store_whole() fails, as found when it was opened; or NULL */
    struct scattered *scattered; /* NULL: no key waits, as in memory */
    char *path;                  /* store_path() */
    /* What was written or read last. One of before a truncation counts no more. */
    pthread_mutex_t held_lock;
    struct {
        uint64_t index, truncations;
        struct buffer *block;
    } held[STORE_HELD];
    uint32_t held_next; /* the place that is given up next */
};

/* For an implementation that was allocated with zeros. */
void store_begin(struct store *store, const struct store_ops *ops);

/* A stored block is framed: version u8, index u64, a check of 8 bytes over index and data, then
 * the data. A block that was damaged, or stands where another belongs, is noticed. The check is
 * the beginning of SHA-256 (version 1), or SipHash (2). */
enum { STORE_FRAME_SIZE = 1 + 8 + 8 };
void store_frame(const struct store *store, uint64_t index, struct bytes data,
                 uint8_t ret_frame[STORE_FRAME_SIZE]);
TALLY_NODISCARD enum tally_err store_unframe(uint64_t index, struct bytes framed,
                                             struct bytes *ret_data, struct tally_diag *diag);

/* Consecutive blocks that are being read. */
struct store_collect {
    struct buffer **blocks;
    size_t count, room;
    size_t size; /* of all together */
    uint64_t from;
    size_t count_max, size_max;
};
/* Take one framed block. *ret_more: there is room for another. */
TALLY_NODISCARD enum tally_err store_collect_add(struct store_collect *collect,
                                                 struct bytes framed, bool *ret_more,
                                                 struct tally_diag *diag);

#endif
