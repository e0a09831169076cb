/* event_text - Provides example events as editable JSON, and encodes and decodes them.
 *
 * A failure is a bug in the test, and aborts it. Not thread-safe. */
#ifndef SUPPORT_EVENT_TEXT_H
#define SUPPORT_EVENT_TEXT_H

#include <jansson.h>
#include <tally/err.h>

#include "base/arena.h"
#include "formats/event/event.h"

/* The example of a type with its envelope filled in; json_decref() it. */
json_t *event_text_example(enum event_type type, struct arena *arena);
/* Set (or with NULL: remove) what a path like "alias_set.version" or "refs[0].rel" names; takes
 * the value. */
void event_text_set(json_t *event, const char *path, json_t *value);
/* Encode a complete event. Errors: as draft_parse and event_json_decode. */
enum tally_err event_text_encode(struct bytes text, struct arena *arena,
                                 struct bytes *ret_event, struct tally_diag *diag);
/* Encode and decode. Errors: as event_json_decode and event_decode. */
enum tally_err event_text_decode(const json_t *event, struct arena *arena,
                                 struct event *ret_event, struct tally_diag *diag);

#endif
