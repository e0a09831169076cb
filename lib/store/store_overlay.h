/* store_overlay - A store that reads another one, and keeps its own writes in memory.
 *
 * It is for private replays. It cannot erase keys or write blocks, and a visitor must not write
 * to it. It belongs to one thread at a time. */
#ifndef STORE_STORE_OVERLAY_H
#define STORE_STORE_OVERLAY_H

#include "store/store.h"

/* On success the overlay owns `base`. Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err store_overlay_open(struct store *base, struct store **ret_store);
/* Forget the values that were last written before the previous call. The base must have them by
 * now. */
void store_overlay_age(struct store *store);

#endif
