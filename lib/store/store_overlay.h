/* store_overlay - A store that keeps its writes in memory, and reads the rest from a base.
 *
 * It is for replays. It cannot erase keys or truncate the log, and a visitor must not write to
 * it. Several threads may read it while none writes. */
#ifndef STORE_STORE_OVERLAY_H
#define STORE_STORE_OVERLAY_H

#include "store/store_changes.h"

/* `base` is a store of store_sqlite.h, which the overlay owns on success. Errors:
 * TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err store_overlay_open(struct store *base, struct store **ret_store);
/* Put `changes` between a new overlay and its base, which must be at their mark. The overlay
 * holds them until the first store_overlay_age(). */
void store_overlay_share(struct store *store, struct store_changes *changes);
/* Forget the values that were last written before the previous call. The base must have them by
 * now. */
void store_overlay_age(struct store *store);

#endif
