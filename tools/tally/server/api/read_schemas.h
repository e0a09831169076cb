/* read_schemas - The schemas of the JSON that the read routes share with the commands. */
#ifndef API_READ_SCHEMAS_H
#define API_READ_SCHEMAS_H

#include "server/api/schema.h"

extern const struct api_schema answer_schema, brief_answer_schema, live_schema, status_schema,
    pending_schema, diff_schema, subject_schema, rule_schema, effects_schema,
    environment_answer_schema;

#endif
