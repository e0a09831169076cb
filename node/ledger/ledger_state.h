/* ledger_state - what apply wrote since the last flush, over what the store holds.
 *
 * What it is    Pending puts with read-your-writes, a cache of the few values that most events
 *               look at (keys, principals), and topics in decoded form. Flushing writes all
 *               pending puts in one store_put; a key written twice is put once, with its last
 *               value.
 * Never does    decide anything: what it returns never depends on what is cached or how puts
 *               are grouped. The one random number (a hash seed, so that nobody can choose
 *               event ids that collide) reaches no result.
 * Who calls it  The apply thread, through ledger.c. Keys and values: ledger_codec.h. */
#ifndef LEDGER_LEDGER_STATE_H
#define LEDGER_LEDGER_STATE_H

#include <stddef.h>
#include <tally/err.h>

#include "base/arena.h"
#include "base/bytes.h"
#include "ledger/ledger_codec.h"
#include "store/store.h"

struct ledger_state;

/* Errors: TALLY_E_NO_MEMORY, TALLY_E_IO (no seed from the operating system). */
TALLY_NODISCARD enum tally_err state_open(struct store *store, struct ledger_state **ret_state);
/* Keep only what decisions need, STORE_STATE and STORE_META: puts to the other families are
 * dropped from now on. For a replay, which gives nobody receipts or lists. */
void state_decisions_only(struct ledger_state *state);
void state_close(struct ledger_state *state); /* drops what is pending; NULL is accepted */

/* The value of a key now; the copy lives in `arena`.
 * Errors: TALLY_E_NOT_FOUND, TALLY_E_CORRUPT, TALLY_E_IO, TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err state_get(struct ledger_state *state, enum store_family family,
                                         struct bytes key, struct arena *arena,
                                         struct bytes *ret_value, struct tally_diag *diag);
/* Write a key; later state_gets see it. Key and value are copied. Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err state_set(struct ledger_state *state, enum store_family family,
                                         struct bytes key, struct bytes value);
/* Write a key that was never written before and is not read before the next flush. */
TALLY_NODISCARD enum tally_err state_add(struct ledger_state *state, enum store_family family,
                                         struct bytes key, struct bytes value);
/* Remove a key that is neither read nor written before the next flush; not of STORE_STATE. */
TALLY_NODISCARD enum tally_err state_erase(struct ledger_state *state, enum store_family family,
                                           struct bytes key);
/* A topic as it is now. Its key is neither read nor written otherwise. */
struct state_topic {
    struct topic topic; /* zeros when it was never written */
    bool found;
};
/* Valid until the next flush. Errors: as state_get, but TALLY_E_NOT_FOUND. */
TALLY_NODISCARD enum tally_err state_topic(struct ledger_state *state, struct bytes key,
                                           struct state_topic **ret_topic,
                                           struct tally_diag *diag);
/* To be called after the topic was changed in place: it is found from now on. `told`: more than
 * its list changed. */
void state_topic_changed(struct ledger_state *state, struct state_topic *topic, bool told);
/* Called for keys of STORE_STATE with their values as of now. */
typedef void state_visit(void *context, struct bytes key, struct bytes value);
/* What was written since the last call, or the last flush; a key may come several times. */
void state_written(struct ledger_state *state, state_visit *visit, void *context);
/* Every put since the last flush, each key once; topics are left out. */
void state_pending(struct ledger_state *state, state_visit *visit, void *context);
/* Write them all. Errors: as store_put; the state must then be closed. */
TALLY_NODISCARD enum tally_err state_flush(struct ledger_state *state, struct tally_diag *diag);

#endif
