/* shelf - batches that were decoded to be checked wait here, so that apply need not hash and
 * decode them again.
 *
 * Never does    change a result: a batch is found by all of its bytes, and what is not here is
 *               decoded.
 * Memory        SHELF_SIZE. What is never applied makes room for what comes later.
 * Threads       Any may put; one finds and sweeps. */
#ifndef LEDGER_SHELF_H
#define LEDGER_SHELF_H

#include "base/buffer.h"
#include "record/body.h"

enum { SHELF_PLACES = 128, SHELF_SIZE = 16 << 20 };

struct shelf;

struct shelf *shelf_open(void);        /* NULL without memory */
void shelf_close(struct shelf *shelf); /* NULL is accepted */

/* Parts without a fault, which live in `arena` and borrow from `bytes`. Takes the arena, and
 * holds the buffer: the caller looks at the parts no more. */
void shelf_put(struct shelf *shelf, const struct body_part *parts, uint32_t count,
               struct arena *arena, struct buffer *bytes);
/* The context is a shelf. Each part is found once, those of one put in their order. It lives
 * until the next sweep. */
body_find shelf_find;
void shelf_sweep(struct shelf *shelf);

#endif
