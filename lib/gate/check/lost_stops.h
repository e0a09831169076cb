/* lost_stops - Keeps a stop in force at a gate although a recovery of the ledger has lost it.
 *
 * Invariant: a gate keeps every binding stop that stood in its latest verified answer to a
 * question, whichever was the cause of the no. No answer of a recovered ledger lets anything
 * run that such a stop concerns, unless the recovery kept the stop, or the ledger has recorded
 * one of the same kind, subject and cause again. An acknowledgement of the recovery changes
 * nothing. The cause of a no is kept even without a proof, because a watch ends before it gets
 * one. Thread-safe. */
#ifndef GATE_LOST_STOPS_H
#define GATE_LOST_STOPS_H

#include "gate/check/result.h"
#include "gate/check/seen_stop.h"

/* The functions use only the trust file and the cache of `gate`, and do nothing without a trust
 * file. They take the answer to one question, before files or another identity count. */

/* Remembers the answer's stops, and forgets those that have ended. An answer that is no stop
 * becomes a no with the cause "lost_stop" if a lost stop concerns it. Errors:
 * TALLY_E_NO_MEMORY, but never for a stop. A failure to store one sets the result's warning. */
TALLY_NODISCARD enum tally_err lost_stops_apply(const struct tally_gate *gate,
                                                struct gate_result *result);

/* Returns true if a node's unproven answer is a stop. It does no I/O, so a caller can act on
 * the no before it passes the stop to lost_stops_keep(), which may fail silently. */
bool lost_stops_hear(const struct tally_gate *gate, const struct tally_question *question,
                     const struct tally_answer *answer, struct seen_stop *ret_stop);
void lost_stops_keep(const char *cache, const struct seen_stop *stop);

#endif
