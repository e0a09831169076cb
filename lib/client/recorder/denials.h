/* denials - Keeps a report of each event of an outbox that was denied, refused or held back,
 * until somebody acknowledges it.
 *
 * A report is a JSON file in the folder OUTBOX.denied, named by the event's hash. Its members
 * are event_hash, type, subject, is_stop, why and, if the denial has a record, index. `outbox`
 * is the path without the ending .refused. Any thread or process may call these functions. */
#ifndef RECORDER_DENIALS_H
#define RECORDER_DENIALS_H

#include <tally/service.h>

#include "formats/event/event_types.h"

struct json_t;

/* Writes a report durably. Errors: TALLY_E_IO, TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err denials_add(const char *outbox, enum event_type type,
                                           const char *subject, bool is_stop,
                                           const struct tally_recorded *recorded);
/* Returns the reports as a new array, or NULL without memory. */
struct json_t *denials_list(const char *outbox);
/* Removes a report. Returns false if there is none, or if it cannot be removed. */
bool denials_remove(const char *outbox, const uint8_t event_hash[32]);

#endif
