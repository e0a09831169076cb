/* command_schemas - Generates the JSON Schemas of each command from its workflow row.
 *
 * These schemas only describe; the workflow checks the options. Thread-safe. */
#ifndef API_COMMAND_SCHEMAS_H
#define API_COMMAND_SCHEMAS_H

#include "server/api/schema.h"
#include "server/api/write_request.h"

enum { COMMAND_IDENTIFIER_SIZE = 2 * WRITE_NAME_SIZE };

/* The options of any command, in every form that the gateway accepts. */
extern const struct api_schema options_schema;

/* Writes the command's name in camel case between two words, as in "recordModelCreate", and
 * returns `to`. */
const char *command_identifier(const char *prefix, const struct workflow *row,
                               const char *suffix, char to[COMMAND_IDENTIFIER_SIZE]);
/* Narrows `general`, a request with the members `options` and `artifact`, to one command. Adds
 * the result to `components`, under the command's name followed by `suffix`, and returns a new
 * reference object. */
struct json_t *command_request_describe(const struct workflow *row,
                                        const struct api_schema *general, const char *suffix,
                                        struct json_t *components);

#endif
