/* late - Finds and explains the records of events that the ledger denied as late.
 *
 * A new attempt at such an event would have a new claimed time, and would lift the restriction
 * that the denial protected. The results are unverified responses. One thread. */
#ifndef READ_LATE_H
#define READ_LATE_H

#include <tally/receipt.h>

#include "client/read/cluster.h"
#include "formats/event/event.h"

bool late_is_among(const uint16_t *failed_rules, size_t count);

/* Returns a sentence about the receipt of a late event, which the caller frees, or NULL if an
 * allocation fails. It has the restriction's time too if a dry run can repeat the denial. */
char *late_explain(struct cluster cluster, const struct tally_receipt *receipt);

struct late_attempt {
    uint64_t index; /* of its record; 0 if there is none */
    struct tally_hash ledger_id;
};

/* Finds a denial of the same statement as `wanted` (event_same.h).
 * Errors: those of newest_read(). */
TALLY_NODISCARD enum tally_err late_find_attempt(struct cluster cluster,
                                                 const struct event *wanted,
                                                 struct late_attempt *ret_attempt,
                                                 struct tally_diag *diag);

#endif
