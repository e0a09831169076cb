/* lineage - What the reports `bundle` and `derived` share: maps of subjects and hashes, and the
 * origins of a version. The default error is TALLY_E_NO_MEMORY. One thread. */
#ifndef REPORT_LINEAGE_H
#define REPORT_LINEAGE_H

#include "report/needs.h"
#include "report/report.h"

/* A map is a JSON object whose values are texts. A hash is a key in hexadecimal. */
bool lineage_has(const struct json_t *map, const char *key);
TALLY_NODISCARD enum tally_err lineage_note(struct json_t *map, const char *key,
                                            const char *value);
TALLY_NODISCARD enum tally_err lineage_note_hash(struct json_t *map,
                                                 const struct tally_hash *hash,
                                                 const char *value);
/* Returns NULL if `map` lacks the hash. */
const char *lineage_at_hash(const struct json_t *map, const struct tally_hash *hash);

/* Calls `each` for every origin that a run or version names. `maps[0]` maps events to their
 * subjects. Errors: also those of `each`. */
TALLY_NODISCARD enum tally_err
lineage_each_origin(struct report *report, const struct replay_item *item,
                    enum tally_err (*each)(struct report *, const char *, const char *));
/* Selects the events that a run or version refers to as origins, as needs_event() does. */
void lineage_need_references(struct needs *needs, const struct event *event, needs_visit *visit,
                             void *context);

#endif
