/* facts_json - Writes the typed facts of dry runs and of requirements as JSON, for the commands
 * and for the HTTP API. Thread-safe. */
#ifndef STATUS_FACTS_JSON_H
#define STATUS_FACTS_JSON_H

#include <tally/client.h>

struct json_t;

/* Set `miss`, `miss_of_approval` and any `late` in `object`, which may be NULL. Returns
 * `object`. */
struct json_t *facts_json_put_miss(struct json_t *object,
                                   const struct tally_ask_result *dry_run);
/* Return a new list with an object for each remark. NULL: out of memory. */
struct json_t *facts_json_remarks(const struct tally_ask_result *dry_run);
/* Set the keys that apply to a requirement in `object`, which may be NULL. Returns `object`. */
struct json_t *facts_json_put_demand(struct json_t *object,
                                     const struct tally_demand_facts *facts);

#endif
