/* event_describe - Generates descriptions, examples and JSON Schemas of event types.
 *
 * They come from the tables in event_types.h and event_fields.h, so they always agree with
 * validation. Thread-safe. */
#ifndef JSON_EVENT_DESCRIBE_H
#define JSON_EVENT_DESCRIBE_H

#include "formats/event/event_types.h"

struct json_t;

/* "model.created" as its payload is called in JSON: "model_created". The name is static. */
const char *event_payload_name(enum event_type type);

/* These return a new JSON value, or NULL without memory. */

/* Generate an example for `tally append`, with the subject, the payload, and the artifacts,
 * references and expected_head that the type requires. Its hashes are invented, so event hashes
 * must be replaced before a ledger will allow it. */
struct json_t *event_example(enum event_type type);
/* {name, number, text, open, closed, subject, actor_signs_as, may_append[], expected_head,
 * becomes_head, subject_must_be, effect, artifact, refs[], payload, fields[], example}. */
struct json_t *event_description(enum event_type type);
/* Generate the JSON Schema (2020-12) of the input that `tally append` accepts for this type. */
struct json_t *event_schema(enum event_type type);

#endif
