/* subject_cache - A cache of decoded topics (per-subject state and record lists) for apply.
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

struct topics;

TALLY_NODISCARD enum tally_err topics_open(struct topics **ret_topics);
void topics_close(struct topics *topics); /* NULL is accepted */

/* The topic of this key, whose hash is `hash`; read from the store when it is not here. Errors:
 * TALLY_E_CORRUPT, TALLY_E_IO, TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err topics_find(struct topics *topics, struct store *store,
                                           struct bytes key, uint64_t hash,
                                           struct state_topic **ret_topic,
                                           struct tally_diag *diag);
void topics_changed(struct topics *topics, struct state_topic *topic, bool told);
/* Like state_written(), for topics that changed with `told` set. */
void topics_told(struct topics *topics, state_visit *visit, void *context);
/* Write the changed topics with state_add(). Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err topics_put(struct topics *topics, struct ledger_state *state);
/* Call this after a flush. It invalidates pointers to topics, and empties the cache if it has
 * grown large. */
void topics_flushed(struct topics *topics);

#endif
