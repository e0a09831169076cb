/* budget - The division of a node's memory budget among its caches and buffers.
 *
 * There is one budget per process, because it limits the process and not one of its stores. No
 * result depends on it. Set it before the first store is opened; after that, any thread may
 * read it. All sizes are in bytes.
 *
 * A command has no RocksDB. Its temporary replay uses `write_buffers` to cache its entries, and
 * a quarter as much for pending writes. The tables of a report use `block_cache`. */
#ifndef STORE_BUDGET_H
#define STORE_BUDGET_H

#include <stddef.h>

enum { BUDGET_MIB_MIN = 256, BUDGET_MIB_DEFAULT = 512 };

struct budget {
    size_t total;
    size_t block_cache;   /* RocksDB's cache, which includes indexes and filters */
    size_t write_buffers; /* RocksDB's memtables, over all column families */
    size_t state_tree;    /* the tree, its retained versions and the copy that is being saved */
    size_t recent_blocks; /* each of the caches of Raft blocks and of decoded batches */
    size_t value_cache; /* the limit of a ledger's cache of state entries, without its index */
};

/* Divide `mib` MiB, which must be at least BUDGET_MIB_MIN. */
struct budget budget_divide(size_t mib);
void budget_set(struct budget budget);
/* Return the budget that was set, or else the default one. */
struct budget budget_get(void);

#endif
