/* state - A write buffer and cache between apply and the store.
 *
 * It holds the writes since the last flush and makes them visible to reads. It also caches the
 * values that were recently read or written (value_cache.h), and decoded subject states. A
 * flush writes everything in one store_put(), with only the last value of each key.
 *
 * Results never depend on what is cached or how writes are grouped. The hash seed is random so
 * that an attacker cannot choose colliding event ids, but it affects no result.
 *
 * One thread at a time uses it: the apply thread, or that of a trial, which discards its
 * writes. codec.h defines the keys and values. */
#ifndef STORAGE_STATE_H
#define STORAGE_STATE_H

#include <stdbool.h>
#include <tally/err.h>

#include "base/arena.h"
#include "base/bytes.h"
#include "ledger/storage/codec.h"
#include "store/store.h"

struct ledger_state;

/* Errors: TALLY_E_NO_MEMORY, TALLY_E_IO (no seed from the operating system). */
TALLY_NODISCARD enum tally_err state_open(struct store *store, struct ledger_state **ret_state);
/* The bytes of cached values. A process can have many trials and views at once. */
enum state_cache_size {
    STATE_CACHE_SMALL = 2 << 20, /* a trial, or a view of the past */
    STATE_CACHE_FULL = 8 << 20,  /* that of state_open(); it grows to its share of the budget */
};
TALLY_NODISCARD enum tally_err state_open_sized(struct store *store,
                                                enum state_cache_size cache_size,
                                                struct ledger_state **ret_state);
/* Return about how many bytes the pending writes and the cached subject states take. */
size_t state_pending_size(const struct ledger_state *state);
/* Drop the pending writes and all cached values, so that the next reads see the store. */
void state_discard(struct ledger_state *state);
enum { RECENT_IDS = 8192 }; /* the filter remembers at least this many */
/* Find the largest event id in the store, so that a filter can recognise most new ids without a
 * read. Call it before the first write. */
void state_filter_ids(struct ledger_state *state);
/* From now on, discard writes to families other than STORE_STATE and STORE_META. A replay uses
 * this because it serves no receipts or lists. */
void state_decisions_only(struct ledger_state *state);
/* The cache that the flushes of this state keep valid (answer_reads.h). Thread-safe. */
struct answer_reads *state_answer_reads(const struct ledger_state *state);
struct store *state_store(const struct ledger_state *state);
void state_close(struct ledger_state *state); /* drops pending writes; NULL is accepted */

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
/* The current state of a subject. Its key must not be accessed through the other functions. */
struct state_subject {
    struct subject_state subject_state; /* zeros when it was never written */
    bool found;
};
/* The subject state is valid until the next flush. Errors: as state_get, except
 * TALLY_E_NOT_FOUND. */
TALLY_NODISCARD enum tally_err state_subject(struct ledger_state *state, struct bytes key,
                                             struct state_subject **ret_subject_state,
                                             struct tally_diag *diag);
/* Call this after modifying a subject state in place; it also sets `found`. `told` is true if
 * more than its record list changed. */
void state_subject_changed(struct ledger_state *state, struct state_subject *subject_state,
                           bool told);
/* Called for keys of STORE_STATE with their values as of now. */
typedef void state_visit(void *context, struct bytes key, struct bytes value);
/* Visit the entries written since the last call or flush. A key may be visited several
 * times. */
void state_written(struct ledger_state *state, state_visit *visit, void *context);
/* Visit each key of STORE_STATE written since the last flush once. */
void state_pending(struct ledger_state *state, state_visit *visit, void *context);
/* From now on, pass each key of STORE_STATE to `observe` when it is written. The observer must
 * not use the state during the call. */
typedef void state_observer(void *context, struct bytes key);
void state_observe(struct ledger_state *state, state_observer *observe, void *context);
/* The same for a cache of derived results, but without subject states. NULL ends it. */
void state_invalidate_with(struct ledger_state *state, state_observer *invalidate,
                           void *context);
/* Pass a key to the observer, if there is one. Call it for a subject state that was `told`. */
void state_report(const struct ledger_state *state, struct bytes key);
/* Store all pending writes. Errors: as store_put; the state must then be closed. */
TALLY_NODISCARD enum tally_err state_flush(struct ledger_state *state, struct tally_diag *diag);

#endif
