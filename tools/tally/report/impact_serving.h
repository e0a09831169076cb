/* impact_serving - Tells where the versions of an impact serve, and their present answers. The
 * errors are those of impact.h. */
#ifndef REPORT_IMPACT_SERVING_H
#define REPORT_IMPACT_SERVING_H

#include "report/impact.h"

/* Sets impact->places, which maps each version that is deployed or behind an alias, and the
 * manifest root of each artifact that is only observed, to a list of places. */
TALLY_NODISCARD enum tally_err impact_serving_read(struct impact *impact);
bool impact_serves(const struct impact *impact, const char *version,
                   const struct tally_hash *root);
/* Adds to `item` the lists `serving`, of {environment, name, how}, and `answers`. That has one
 * answer for each environment in which the version serves or was ever approved. */
TALLY_NODISCARD enum tally_err impact_serving_add(struct impact *impact, const char *version,
                                                  const struct tally_hash *root,
                                                  uint64_t time_ms, struct json_t *item);

#endif
