/* event_same - Compares two attempts to record the same statement.
 *
 * Attempts differ in their id, time, signing keys and expected head, and in their commitments,
 * whose salts differ. An artifact is compared by its manifest root, which covers the digests
 * and documents that are made from its files. Equality does not show that the recorded event is
 * still in force. Thread-safe. */
#ifndef EVENT_EVENT_SAME_H
#define EVENT_EVENT_SAME_H

#include "formats/event/event.h"

/* Sets *ret_difference to NULL if the encoded event `recorded` states what `wanted` does, and
 * otherwise to a text such as "other files", which may live in the arena.
 * Errors: those of event_decode(). */
TALLY_NODISCARD enum tally_err event_compare(struct bytes recorded, struct bytes wanted,
                                             struct arena *arena, const char **ret_difference);

#endif
