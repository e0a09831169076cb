/* mode_log - The changes of a gate's mode that the ledger does not have yet.
 *
 * It implements struct tally_replica_modes of tally/replica.h. Thread-safe. */
#ifndef REPLICA_MODE_LOG_H
#define REPLICA_MODE_LOG_H

#include <tally/replica.h>

struct mode_change {
    uint64_t number;  /* rises with each change that this process knows */
    uint64_t time_ms; /* since 1970 */
    enum tally_enforcement mode;
    struct tally_hash root; /* of an artifact that was served at that time */
};

/* What a gate has to state at one moment. */
struct mode_statement {
    enum tally_enforcement mode; /* the present one */
    uint64_t renew_within_ms;
    bool is_due; /* the observations need a renewal, even without a change */
    struct mode_change changes[TALLY_REPLICA_CHANGES_MAX]; /* the oldest first */
    size_t count;
    size_t ended_count; /* the replica has stopped since so many of the first changes */
};

void mode_log_read(struct tally_replica_modes *log, struct mode_statement *ret_statement);
/* Forgets the first `count` changes of a statement. With `renewed`, a new interval begins. */
void mode_log_settle(struct tally_replica_modes *log, const struct mode_statement *statement,
                     size_t count, bool renewed);

#endif
