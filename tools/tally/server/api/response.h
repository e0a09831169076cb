/* response - Builds the JSON responses of the HTTP API, and its RFC 9457 problems.
 * Thread-safe. */
#ifndef API_RESPONSE_H
#define API_RESPONSE_H

#include <tally/err.h>

#include "http_server/message.h"
#include "server/api/schema.h"

#define PROBLEM_TYPE "application/problem+json"

extern const struct api_schema problem_schema;

/* Returns the usual HTTP status of an error. It is never below 400, even for TALLY_OK. */
unsigned problem_status(enum tally_err err);
/* Returns a response with `object` as its body, and releases the object. */
struct http_response json_response(unsigned status, struct json_t *object);
/* Returns a problem. `detail` may contain any bytes; "" selects the text of `err`. `members`
 * (NULL: none) is an object with further members, and is released. */
struct http_response problem_response(unsigned status, enum tally_err err, const char *detail,
                                      struct json_t *members);
/* Formats the HTTP server's own refusals; see `refuse` in http_server/server.h. */
struct http_response problem_refuse(void *context, unsigned status, const char *text);

#endif
