/* observations - Describes what was observed in a time of service, for rows and responses.
 *
 * A time without an end is measured up to the newest record, so its durations depend on no
 * clock. Its state is that of the present, because a replica falls silent without a record.
 * Times are in milliseconds since 1970. One thread. */
#ifndef REPORT_OBSERVATIONS_H
#define REPORT_OBSERVATIONS_H

#include "auditor/log/mirror/mirror.h"
#include "auditor/report/rows/layout.h"
#include "governance/state/serving.h"
#include "ledger/views/observed_periods.h"
#include "program/region.h"

struct observations {
    const struct observed_periods *view;
    uint64_t newest_ms;    /* the time of the log's newest record */
    uint64_t now_ms;       /* the present */
    struct region *region; /* for the sentences */
};

/* `endpoint` is NULL for an alias. An `until_ms` of UINT64_MAX: the time has not ended. */
struct row_observed observations_describe(const struct observations *observations,
                                          const char *endpoint, const struct tally_hash *root,
                                          uint64_t from_ms, uint64_t until_ms);

/* Finds the newest word about an artifact among the items of an endpoint, and reads only the
 * records that they name. Errors: those of the reader. */
TALLY_NODISCARD enum tally_err observations_read_last(struct mirror_reader *reader,
                                                      const struct endpoint *served,
                                                      const struct tally_hash *root,
                                                      struct observed_last *ret_last,
                                                      struct tally_diag *diag);

#endif
