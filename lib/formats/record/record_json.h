/* record_json - Converts a record to JSON, with the conventions of event_json. Thread-safe. */
#ifndef RECORD_RECORD_JSON_H
#define RECORD_RECORD_JSON_H

#include <stdbool.h>
#include <stdint.h>
#include <tally/err.h>

#include "base/arena.h"
#include "base/bytes.h"

/* Convert an encoded record to NUL-terminated JSON; `data` is NULL on error. The event is shown
 * decoded. `leaf_hash` is added and, for an event, `event_hash`, `type` and
 * `failed_rule_names`, whose names come from `rule_name`. Errors: TALLY_E_MALFORMED,
 * TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err record_json_encode(struct bytes record, bool pretty,
                                                  const char *(*rule_name)(uint16_t number),
                                                  struct arena *arena, struct bytes *ret_json,
                                                  struct tally_diag *diag);

#endif
