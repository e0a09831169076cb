/* event_json - Converts events to and from JSON. It also converts any other protobuf message
 * to JSON.
 *
 * Field names are those of proto/event.proto. Byte strings are lower-case hex, and enums are
 * names. 64-bit integers are JSON integers, or decimal strings above 2^63 - 1. As in protobuf,
 * an absent value equals zero. A round trip through JSON preserves the encoding.
 * Thread-safe. */
#ifndef JSON_EVENT_JSON_H
#define JSON_EVENT_JSON_H

#include <protobuf-c/protobuf-c.h>
#include <stdbool.h>
#include <tally/err.h>

#include "base/arena.h"
#include "base/bytes.h"

struct json_t; /* of jansson */

/* Encode an event from a JSON object. Nothing is filled in, and only the types are checked;
 * event_decode() validates the rest. Errors: TALLY_E_MALFORMED (an unknown key, a wrong type,
 * or a number that is fractional or out of range; the diag gives the location),
 * TALLY_E_TOO_LARGE, TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err event_json_decode(const struct json_t *json, struct arena *arena,
                                                 struct bytes *ret_event,
                                                 struct tally_diag *diag);

struct event;
/* Return an event, or only its payload, as a new JSON value; NULL after an error. */
struct json_t *event_json_tree(struct bytes event, struct arena *arena);
struct json_t *event_json_payload(const struct event *event, struct arena *arena);

/* ---- message --------------------------------------------------------------------------- */

/* Converts protobuf messages to JSON, for event_json and record_json.
 *
 * The caller releases a returned json_t or passes it to message_json_text(). NULL means out of
 * memory. Thread-safe. */

struct json_t *message_json(const ProtobufCMessage *message);
/* Serialise `json` with a terminating NUL, and release it. With `pretty` the text is indented
 * by two spaces; otherwise it is one line. Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err message_json_text(struct json_t *json, bool pretty,
                                                 struct arena *arena, struct bytes *ret_json);

#endif
