/* cause_json - The JSON of the cause of a no and of a warning, for every output that has an
 * answer. docs/spec/eligibility.md defines the keys.
 *
 * The caller owns the results, which are NULL without memory. Thread-safe. */
#ifndef READ_CAUSE_JSON_H
#define READ_CAUSE_JSON_H

#include <tally/eligibility.h>

struct json_t;

/* Returns the value of the key "cause", which is null for a yes. */
struct json_t *cause_json(const struct tally_cause *cause);
/* Returns a warning with those members of its cause that apply. */
struct json_t *cause_warning_json(const struct tally_warning *warning,
                                  const struct tally_cause *cause);

#endif
