/* store_rocksdb - The private state of the RocksDB store, for tests that damage its files.
 * store/store.h declares its functions. */
#ifndef STORE_STORE_ROCKSDB_H
#define STORE_STORE_ROCKSDB_H

#include <rocksdb/c.h>

#include "store/read_cache.h"
#include "store/store_internal.h"

enum {
    STORE_DEFAULT_FAMILY,
    STORE_BLOCKS_FAMILY,
    STORE_FIRST_FAMILY, /* of enum store_family */
    STORE_ROCKSDB_FAMILIES = STORE_FIRST_FAMILY + STORE_FAMILIES
};
enum { STORE_BLOCK_KEY_SIZE = 8 };
enum { STORE_FLUSH_THREADS = 1, STORE_MERGE_THREADS = 1 };

struct store_rocksdb {
    struct store store;
    rocksdb_t *db;
    rocksdb_cache_t *cache;
    struct read_cache *read_cache; /* of the families of enum store_family */
    rocksdb_options_t *options[STORE_ROCKSDB_FAMILIES];
    rocksdb_column_family_handle_t *families[STORE_ROCKSDB_FAMILIES];
    rocksdb_writeoptions_t *synced, *unsynced;
    rocksdb_readoptions_t *read, *verify;
    uint64_t puts; /* sequence number of the last put */
};

#endif
