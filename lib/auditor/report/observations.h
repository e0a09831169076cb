/* observations - Describes what was observed in a time of service, for rows and responses.
 *
 * A time without an end is measured up to the newest record, so the result depends on no clock.
 * Times are in milliseconds since 1970. One thread. */
#ifndef REPORT_OBSERVATIONS_H
#define REPORT_OBSERVATIONS_H

#include "auditor/report/rows/layout.h"
#include "ledger/views/observed_periods.h"
#include "program/region.h"

struct observations {
    const struct observed_periods *view;
    uint64_t newest_ms;    /* the time of the log's newest record */
    struct region *region; /* for the sentences */
};

/* `endpoint` is NULL for an alias. An `until_ms` of UINT64_MAX: the time has not ended. */
struct row_observed observations_describe(const struct observations *observations,
                                          const char *endpoint, const struct tally_hash *root,
                                          uint64_t from_ms, uint64_t until_ms);

#endif
