/* store_mark - Tells without a read whether a store's families may have changed. Only changes
 * through this handle of the store count. Thread-safe. */
#ifndef STORE_STORE_MARK_H
#define STORE_STORE_MARK_H

#include "store/store.h"

/* Return a mark for the present contents. */
uint64_t store_mark(const struct store *store);
/* Was no store_put() or store_clear() running at any moment since the mark was taken? */
bool store_is_unchanged(const struct store *store, uint64_t mark);

#endif
