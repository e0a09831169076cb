/* deadlines - Decides which deadline a record has, for the notifier, the overdue report, the
 * pending tasks and the console. Times are in milliseconds since 1970. Thread-safe if each
 * thread has its own arena. */
#ifndef VIEWS_DEADLINES_H
#define VIEWS_DEADLINES_H

#include "formats/record/validity.h"
#include "governance/state/entry.h"

/* The only types of events that set a deadline, followed by 0: stage.transitioned,
 * delegation.granted, recipe.proposed, breakglass.opened and erasure.requested. A reader of a
 * log needs only their allowed records, because the state shows what became of them. */
extern const enum event_type deadline_event_types[];
bool deadline_is_set_by(enum event_type type);

/* Finds the deadline of the allowed event in record `index`. `now_ms` must not be earlier than
 * the state's newest record. Errors: those of the entries. */
TALLY_NODISCARD enum tally_err deadline_of_record(const struct entries *entries,
                                                  const struct event *event, uint64_t index,
                                                  uint64_t now_ms,
                                                  struct deadline *ret_deadline);
/* Tells with one read whether the event is an approval that certainly has not expired, which
 * saves the answer that deadline_of_record() computes. Errors: those of the entries. */
TALLY_NODISCARD enum tally_err deadline_expires_later(const struct entries *entries,
                                                      const struct event *event,
                                                      uint64_t now_ms, bool *ret_later);

#endif
