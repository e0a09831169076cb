/* write_schemas - The schemas of the routes that record events. command_schemas.h has those of
 * the individual commands. */
#ifndef API_WRITE_SCHEMAS_H
#define API_WRITE_SCHEMAS_H

#include "server/api/schema.h"

enum { WRITE_BATCH_EVENTS_MAX = 64 };

extern const struct api_schema command_request_schema, command_result_schema,
    draft_request_schema, named_draft_request_schema, draft_result_schema, batch_request_schema,
    batch_result_schema, dry_run_request_schema, expected_schema, denial_schema,
    command_dry_run_schema, batch_dry_run_schema, attached_schema;

#endif
