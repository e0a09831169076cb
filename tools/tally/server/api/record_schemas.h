/* record_schemas - The schemas of a record as JSON, and of the parts of events that other
 * responses repeat. */
#ifndef API_RECORD_SCHEMAS_H
#define API_RECORD_SCHEMAS_H

#include "server/api/schema.h"

extern const struct api_schema record_schema, adapter_config_schema;

#endif
