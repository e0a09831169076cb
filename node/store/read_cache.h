/* read_cache - Keeps the small values that were read from a database.
 *
 * Every check reads the same governance entries and tree nodes, and a lookup in RocksDB costs
 * many times as much as one here. Invariant: the cache returns exactly what the database would
 * return at that moment. Each write therefore removes its keys first, and the cache takes no
 * value whose read may have overlapped a write. It needs 8 MiB, and starts again when it is
 * full. Thread-safe. */
#ifndef STORE_READ_CACHE_H
#define STORE_READ_CACHE_H

#include "store/store.h"

struct read_cache;

/* Running out of memory ends the process. */
struct read_cache *read_cache_open(void);
void read_cache_close(struct read_cache *cache); /* NULL is accepted */

/* Call these before and after every change of the database. If `puts` is NULL, any key may
 * change. */
void read_cache_begin_write(struct read_cache *cache, const struct store_put *puts,
                            size_t count);
void read_cache_end_write(struct read_cache *cache);

/* Reads a key from the database, like store_get(). */
typedef enum tally_err read_cache_source(struct store *store, enum store_family family,
                                         struct bytes key, struct store_value *ret_value,
                                         struct tally_diag *diag);
/* Works like `source`, which it calls unless it has the key's value or knows that there is
 * none. */
TALLY_NODISCARD enum tally_err read_cache_get(struct read_cache *cache,
                                              read_cache_source *source, struct store *store,
                                              enum store_family family, struct bytes key,
                                              struct store_value *ret_value,
                                              struct tally_diag *diag);

#endif
