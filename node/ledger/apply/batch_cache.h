/* batch_cache - A cache of batches that were decoded for verification, so that apply need not hash
 * and decode them again.
 *
 * A lookup compares the whole encoded batch and a miss is simply decoded, so the cache never
 * changes a result. It holds at most SHELF_SIZE bytes; batches that are never applied are
 * evicted by later ones. Any thread may insert, but only one may look up and sweep. */
#ifndef APPLY_BATCH_CACHE_H
#define APPLY_BATCH_CACHE_H

#include "base/buffer.h"
#include "formats/record/body.h"

enum { SHELF_PLACES = 128, SHELF_SIZE = 16 << 20 };

struct shelf;

struct shelf *shelf_open(void);        /* NULL without memory */
void shelf_close(struct shelf *shelf); /* NULL is accepted */

/* Cache valid parts, which live in `arena` and borrow from `bytes`. Takes ownership of the
 * arena and adds a reference to the buffer. The caller must not use the parts afterwards. */
void shelf_put(struct shelf *shelf, const struct body_part *parts, uint32_t count,
               struct arena *arena, struct buffer *bytes);
/* Look up a part; the context is the cache. Each part is returned once, and the parts of one
 * shelf_put() in their order. The result is valid until the next sweep. */
body_find shelf_find;
void shelf_sweep(struct shelf *shelf);

#endif
