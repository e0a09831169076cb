/* late_marks - Stores when restrictions were made, so that the rules can deny an event that was
 * drafted earlier (entry.h, rules/late.h).
 *
 *   key                            value
 *   'J' "late", 0, topic             struct late_mark: the latest mark of the topic
 *   'J' "late", 0, topic, 0, place   the same for one content key or list of results
 *
 * A topic is a hash that names what is restricted, such as one role of one principal. The
 * entries exist from feature level 8 on, and are never removed. No answer reads them, so the
 * state tree does not hold them. */
#ifndef GOVERNANCE_STATE_LATE_MARKS_H
#define GOVERNANCE_STATE_LATE_MARKS_H

#include "governance/state/entry.h"

struct late_mark {
    uint64_t time_ms; /* since 1970 */
    uint64_t index;   /* of the record; 0: there is no mark */
};

/* `place` may be NULL. *ret_mark is zeros if there is no mark. */
TALLY_NODISCARD enum tally_err late_mark_get(const struct entries *entries,
                                             const struct tally_hash *topic,
                                             const struct tally_hash *place,
                                             struct late_mark *ret_mark);
/* Store a mark, unless the stored one is later. */
TALLY_NODISCARD enum tally_err late_mark_raise(const struct entries *entries,
                                               const struct tally_hash *topic,
                                               const struct tally_hash *place,
                                               struct late_mark mark);

#endif
