/* dossier_schemas - The schemas of the JSON of review/dossier.h and review/document_view.h. */
#ifndef API_DOSSIER_SCHEMAS_H
#define API_DOSSIER_SCHEMAS_H

#include "server/api/schema.h"

extern const struct api_schema document_view_schema, facts_schema, version_in_use_schema,
    diff_inputs_schema, diff_training_schema;

#endif
