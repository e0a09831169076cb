/* late - Searches the log for an attempt at an event that the ledger denied as late.
 *
 * A new attempt would have a new claimed time, and would lift the restriction that the denial
 * protected. The result is an unverified response. One thread. */
#ifndef READ_LATE_H
#define READ_LATE_H

#include "client/read/cluster.h"
#include "formats/event/event.h"

struct late_attempt {
    uint64_t index; /* of its record; 0 if there is none */
    struct tally_hash ledger_id;
    bool truncated; /* the record has no payload, so it may be that of another result */
};

/* Finds a denial of the same statement as `wanted` (event_same.h). A truncated denial counts
 * for every large result of its actor and version, except in the suites for which that actor
 * has since recorded a result that is not stated as a failure.
 * Errors: those of newest_read(). */
TALLY_NODISCARD enum tally_err late_find_attempt(struct cluster cluster,
                                                 const struct event *wanted,
                                                 struct late_attempt *ret_attempt,
                                                 struct tally_diag *diag);

#endif
