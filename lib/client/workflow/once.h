/* once - The option --once, with which a job can be repeated: a command records nothing if its
 * actor has already recorded the same event.
 *
 * Concurrent attempts derive the same event id. The ledger records one of them, and refuses the
 * others with TALLY_E_CONFLICT and without a record. Their callers then start again, and find
 * the recorded event.
 *
 * The search uses unverified responses, so the caller verifies the receipt of the event that it
 * finds. One thread. */
#ifndef WORKFLOW_ONCE_H
#define WORKFLOW_ONCE_H

#include "client/workflow/workflow.h"

#define ONCE_TEXT "record nothing, and succeed, if you have already recorded the same event"

enum { ONCE_ATTEMPTS_MAX = 16 };

/* Return whether the command that records this type has the option. */
bool once_is_offered(enum event_type type);
/* With --once, look for an allowed event that equals run->event. If there is one, set
 * run->repeated and run->unchanged, unless it is a failure that has ended, a possible miss that
 * a better result has replaced, or the promotion of a version that may not run. Otherwise
 * give run->event the shared id, if one can be derived. A result or promotion that was denied
 * as late is TALLY_E_INVALID, unless it is a failure now.
 *
 * Requests are compared by actor, version and environment. One that has expired is made again.
 * For one that was rejected, withdrawn or ended by a stop, run->repeated is set, and the error
 * is the status of tally/decision.h, or TALLY_E_CONFLICT in a remote context. A rollback is
 * compared by what it replaces, whoever has recorded it.
 *
 * Errors, reported: TALLY_E_INVALID, TALLY_E_NO_MEMORY, and those of the client. If the subject
 * was recorded differently or retracted, a remote context or one with "detect-races" gets
 * TALLY_E_CONFLICT. Others get a note, and the ledger denies their event. */
TALLY_NODISCARD enum tally_err once_find(struct workflow_run *run);

struct tally_recorded;
/* Has another event overtaken this attempt, which must be built again? NULL is accepted. */
bool once_has_lost_race(const struct tally_recorded *recorded);

#endif
