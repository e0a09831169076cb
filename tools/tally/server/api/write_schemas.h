/* write_schemas - The schemas of the routes that record events. command_schemas.h has those of
 * the individual commands. */
#ifndef API_WRITE_SCHEMAS_H
#define API_WRITE_SCHEMAS_H

#include "server/api/schema.h"
#include "server/api/write_request.h"

enum { WRITE_BATCH_EVENTS_MAX = 64 };

extern const struct api_schema command_request_schema, command_result_schema,
    draft_request_schema, named_draft_request_schema, draft_result_schema, batch_request_schema,
    batch_result_schema, dry_run_request_schema, expected_schema, denial_schema,
    command_dry_run_schema, batch_dry_run_schema, attached_schema;

/* ---- command --------------------------------------------------------------------------- */

/* Generates the JSON Schemas of each command from its workflow row.
 *
 * These schemas only describe; the workflow checks the options. Thread-safe. */

enum { COMMAND_IDENTIFIER_SIZE = 2 * WRITE_NAME_SIZE };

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
