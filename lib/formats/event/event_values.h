/* event_values - Lists the scalar fields of a payload by name, for policy rules to test.
 *
 * Thread-safe: no shared state. */
#ifndef EVENT_EVENT_VALUES_H
#define EVENT_EVENT_VALUES_H

#include <stdbool.h>
#include <stdint.h>
#include <tally/err.h>

#include "base/arena.h"
#include "base/bytes.h"
#include "formats/event/event_types.h"

struct event_value {
    const char *name; /* as in proto/event.proto */
    const char *text; /* texts, subjects, and of an enum the word in lower case without the
                       * enum's prefix: "lora" for RUN_METHOD_LORA; NULL: a number */
    uint64_t number;  /* numbers and times; flags: 0 or 1 */
};

/* The values of a valid event, `max` at most; lists, parts, bytes, hashes and what is absent
 * are left out, and so are `no_policy` fields. They borrow from the arena. Errors: as
 * event_decode. */
TALLY_NODISCARD enum tally_err event_values(struct bytes event, struct arena *arena,
                                            struct event_value *ret_values, uint32_t max,
                                            uint32_t *ret_count);

/* From feature level 8 on, a policy also sees the length of the list with this name. */
#define EVENT_VALUE_AUTHORS "authors"

/* Can a policy see such a value in an event of this type? The number is not compared, the text
 * only for an enum, and the text "" stands for any. */
bool event_value_possible(enum event_type type, const struct event_value *value);
/* The `text` of one of those values, or NULL if it is absent or cannot be read. */
const char *event_value_text(struct bytes event, const char *name, struct arena *arena);

#endif
