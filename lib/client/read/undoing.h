/* undoing - Searches for an event that can have undone a recorded stop or permission.
 *
 * The ledger answers a repeated event with its first outcome, which does not show that a stop
 * is still in force. The search errs towards finding an event, and uses unverified responses.
 * One thread. */
#ifndef READ_UNDOING_H
#define READ_UNDOING_H

#include "client/read/cluster.h"
#include "formats/event/event.h"

/* The message for a stop that may have been undone. Its argument is the index. */
#define UNDOING_FORMAT                                                                         \
    "nothing was stopped now, because this stop is already record %llu and may have been "     \
    "undone; check 'tally status', and to stop again, record a new event"

/* Returns TALLY_E_CONFLICT, without a message, if a later event can have undone the stop with
 * this index. `looked_up` says that the caller has just looked up what is live. Other errors:
 * those of history_read(). */
TALLY_NODISCARD enum tally_err stop_find_undoing(struct cluster cluster,
                                                 const struct event *stop, uint64_t index,
                                                 bool looked_up, struct tally_diag *diag);
/* The same for an event that is a stop only by its metrics. Returns TALLY_E_CONFLICT only if
 * it is a failure or a breach that may have ended, or if a better result has replaced a
 * possible miss (rivals.h). Other errors: those of the client. */
TALLY_NODISCARD enum tally_err stop_find_ended_miss(struct cluster cluster,
                                                    const struct event *result, uint64_t index,
                                                    struct arena *arena,
                                                    struct tally_diag *diag);
/* Calls whichever of these two fits the event. For one that is no stop, it returns TALLY_OK. */
TALLY_NODISCARD enum tally_err stop_find_end(struct cluster cluster, const struct event *event,
                                             uint64_t index, struct arena *arena,
                                             struct tally_diag *diag);
/* Returns TALLY_E_CONFLICT, without a message, if the event with this index is a grant, a
 * reinstatement or a release, and a later stop has undone it. Other errors: those of
 * history_read(). */
TALLY_NODISCARD enum tally_err permission_find_undoing(struct cluster cluster,
                                                       const struct event *permission,
                                                       uint64_t index, struct tally_diag *diag);

#endif
