/* batch_cache - A cache of batches that were decoded for verification, so that apply need not
 * hash and decode them again.
 *
 * A lookup compares the whole encoded batch and a miss is simply decoded, so the cache never
 * changes a result. It holds at most its share of the memory budget; batches that are never
 * applied are evicted by later ones. Any thread may insert, but only one may look up and
 * sweep. */
#ifndef APPLY_BATCH_CACHE_H
#define APPLY_BATCH_CACHE_H

#include "base/buffer.h"
#include "formats/record/body.h"

enum { BATCH_CACHE_SLOTS = 128 };

struct batch_cache;

struct batch_cache *batch_cache_open(void);              /* NULL without memory */
void batch_cache_close(struct batch_cache *batch_cache); /* NULL is accepted */

/* Cache valid parts, which live in `arena` and borrow from `bytes`. Takes ownership of the
 * arena and adds a reference to the buffer. The caller must not use the parts afterwards. */
void batch_cache_put(struct batch_cache *batch_cache, const struct body_part *parts,
                     uint32_t count, struct arena *arena, struct buffer *bytes);
/* Look up a part; the context is the cache. Each part is returned once, and the parts of one
 * batch_cache_put() in their order. The result is valid until the next sweep. */
body_find batch_cache_find;
void batch_cache_sweep(struct batch_cache *batch_cache);

#endif
