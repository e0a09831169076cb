/* body - the batches of an EVENTS block, decoded and checked together: side by side that is
 * faster than one after the other.
 *
 * Thread-safe; a struct body borrows from its arena and from the bytes it was decoded from. */
#ifndef RECORD_BODY_H
#define RECORD_BODY_H

#include "record/batch.h"

struct body_part {
    /* Encoded, whatever is wrong with them. A part that was found need not have them. */
    const struct bytes *events;
    uint32_t events_count;
    enum batch_fault fault;
    struct batch batch; /* fault NONE */
};

struct body {
    struct body_part *parts;
    uint32_t parts_count, events_count;
};

/* The part of exactly these bytes if it was decoded before, for the same ledger; or NULL. */
typedef const struct body_part *body_find(void *context, struct bytes batch);

/* Decode each batch as batch_decode does. What is wrong with one is its fault; the diag says it
 * of the last such one. `find` may be NULL. Errors: TALLY_E_MALFORMED, TALLY_E_TOO_LARGE (the
 * body as a whole), TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err body_decode(struct bytes bytes, body_find *find, void *context,
                                           const struct tally_hash *ledger_id,
                                           struct arena *arena, struct body *ret_body,
                                           struct tally_diag *diag);
/* Verify the signatures of all parts without a fault, as batch_verify does; it becomes
 * BATCH_FAULT_SIGNATURE where one is wrong. Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err body_verify(struct body *body,
                                           const struct tally_hash *ledger_id,
                                           struct arena *arena, struct tally_diag *diag);

#endif
