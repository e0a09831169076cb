/* catalog_json - Encodes a catalog as the JSON that docs/reference/check.md defines.
 *
 * Each function returns a new reference, or NULL without memory. One thread. */
#ifndef READ_CATALOG_JSON_H
#define READ_CATALOG_JSON_H

#include "client/read/catalog.h"

struct json_t;

/* The output of `tally list --json`. */
struct json_t *catalog_json(const struct catalog *catalog);
/* A model without the summaries of its versions. */
struct json_t *catalog_model_json(const struct catalog_model *model);
/* A version whose member `environments` is `states`, which the function releases. */
struct json_t *catalog_version_json(const struct catalog_version *version,
                                    struct json_t *states);
/* The state of a version in one environment. */
struct json_t *catalog_state_json(const struct catalog_state *state);
/* Only the `request` and the `rejection` of a state. */
struct json_t *catalog_reviews_json(const struct catalog_state *state);

#endif
