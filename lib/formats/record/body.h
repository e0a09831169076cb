/* body - Decodes and verifies all batches of an EVENTS block together.
 *
 * This is faster than processing them one by one. Thread-safe; a struct body borrows from its
 * arena and from its encoding. */
#ifndef RECORD_BODY_H
#define RECORD_BODY_H

#include "formats/record/batch.h"

struct body_part {
    /* The encoded events, even if they are invalid. A part from body_find may lack them. */
    const struct bytes *events;
    uint32_t events_count;
    enum batch_fault fault;
    struct batch batch; /* valid if `fault` is BATCH_FAULT_NONE */
};

struct body {
    struct body_part *parts;
    uint32_t parts_count, events_count;
};

/* Return the cached part for an identical batch of the same ledger, or NULL. */
typedef const struct body_part *body_find(void *context, struct bytes batch);

/* Decode each batch as batch_decode() does. An invalid batch gets a `fault`, and the diag
 * describes the last one. `find` may be NULL. Errors: TALLY_E_MALFORMED, TALLY_E_TOO_LARGE (the
 * body as a whole), TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err body_decode(struct bytes bytes, body_find *find, void *context,
                                           const struct tally_hash *ledger_id,
                                           struct arena *arena, struct body *ret_body,
                                           struct tally_diag *diag);
/* Call batch_verify() on each part that has no fault yet. A part with an invalid signature gets
 * BATCH_FAULT_SIGNATURE. Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err body_verify(struct body *body,
                                           const struct tally_hash *ledger_id,
                                           struct tally_diag *diag);

#endif
