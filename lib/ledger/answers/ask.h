/* ask - The part of a dry run that ledger_ask() and ledger_effects() share. */
#ifndef LEDGER_ANSWERS_ASK_H
#define LEDGER_ANSWERS_ASK_H

#include "formats/event/event.h"
#include "store/store.h"

/* Decode a client's event into `arena`. Errors: those of event_decode() and of the store, and
 * TALLY_E_WRONG_LEDGER. */
TALLY_NODISCARD enum tally_err ask_decode(struct store *store, struct bytes bytes,
                                          struct arena *arena, struct event *event,
                                          struct tally_diag *diag);

#endif
