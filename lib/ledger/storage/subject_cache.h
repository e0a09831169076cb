/* subject_cache - A cache of decoded subject states and their record lists for apply.
 *
 * Each event is added to about five lists, and most events share the same ones. Those are
 * therefore modified in place and encoded once per flush. Only state.c calls this
 * module, on the thread that owns the state. */
#ifndef STORAGE_SUBJECT_CACHE_H
#define STORAGE_SUBJECT_CACHE_H

#include <stdint.h>
#include <tally/err.h>

#include "base/bytes.h"
#include "ledger/storage/state.h"
#include "store/store.h"

struct subject_cache;

TALLY_NODISCARD enum tally_err subject_cache_open(struct subject_cache **ret_cache);
void subject_cache_close(struct subject_cache *subject_cache); /* NULL is accepted */

/* Find the subject state for `key`, whose hash is `hash`. A miss reads it from the store.
 * Errors: TALLY_E_CORRUPT, TALLY_E_IO, TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err subject_cache_find(struct subject_cache *subject_cache,
                                                  struct store *store, struct bytes key,
                                                  uint64_t hash,
                                                  struct state_subject **ret_subject_state,
                                                  struct tally_diag *diag);
void subject_cache_changed(struct subject_cache *subject_cache,
                           struct state_subject *subject_state, bool told);
/* Like state_written(), for subject states that changed with `told` set. */
void subject_cache_told(struct subject_cache *subject_cache, state_visit *visit, void *context);
/* Visit each subject state that changed since the last flush. */
void subject_cache_pending(const struct subject_cache *subject_cache, state_visit *visit,
                           void *context);
/* Write the changed subject states with state_add(). Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err subject_cache_put(struct subject_cache *subject_cache,
                                                 struct ledger_state *state);
/* Call this after a flush. It invalidates pointers to subject states, and empties the cache if
 * it has grown large. */
void subject_cache_flushed(struct subject_cache *subject_cache);

#endif
