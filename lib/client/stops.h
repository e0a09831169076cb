/* stops - Classifies the events that take a permission away (event_is_stop()), for the clients
 * that must retry them. Thread-safe. */
#ifndef CLIENT_STOPS_H
#define CLIENT_STOPS_H

#include <stdbool.h>
#include <tally/err.h>

#include "formats/event/event.h"

/* Can an event of this type be a stop? */
bool stop_is_possible(enum event_type type);
/* Must a repeat of this event show that it still stands? That holds for a stop, and for the
 * removal of an alias, which the ledger's rules do not count as one. */
bool stop_must_stand(const struct event *event);
/* Does that hold whatever the ledger makes of its metrics? */
bool stop_is_stated(const struct event *event);
/* May this event wait for its signatures although its dry run has failed with `err`? A stop may
 * if the nodes are too old. It needs an actor, because only a dry run recognises a root key. */
bool stop_waits_untried(const struct event *event, enum tally_err err);
/* Is it a stop that a retry builds from the ledger again? The other stops must not be recorded
 * twice: a second rollback replaces what the first one restored, and metrics may be a pass,
 * whose second record would clear a later failure. */
bool stop_is_rebuilt(const struct event *event);

/* Returns a static text for a stop of this type that failed with TALLY_E_FAULT. It says that
 * nothing was stopped, and names a way that needs no event of that type. */
const char *stop_fault_remedy(enum event_type type);

#endif
