/* follow - The main loop of `tally witness run`: it copies the log, audits the copy, and sends
 * the alerts.
 *
 * Whatever the network or the log's server does wrong is only a reason to try again. The
 * witness stops signing only for what a quorum of the members signed. One thread. */
#ifndef WITNESS_FOLLOW_H
#define WITNESS_FOLLOW_H

#include "client/remote_log.h"
#include "log/audit/audit.h"
#include "server/witness/alerts.h"

/* ---- verify ---------------------------------------------------------------------------- */

/* Audits the new records of the witness's copy, and advances the audited tree.
 *
 * Only the thread that follows the log uses it. */

/* Set the first two members, and zero the others. */
struct witness_verifier {
    struct witness *witness;
    struct witness_alerts *alerts;
    struct source source; /* the copy */
    struct audit_sink sink;
    struct audit_options options;
    struct audit_result result;
    struct audit *audit; /* NULL: the next step resumes from the saved state */
    char state[DISK_PATH_MAX];
    struct tally_diag diag; /* of the sink */
};

/* ---- follow ---------------------------------------------------------------------------- */

/* Set the members up to `patience_ms`, and zero the others. */
struct witness_follower {
    struct witness *witness;
    struct witness_alerts *alerts;
    struct remote_log *log;
    uint64_t interval_ms; /* between two polls */
    uint64_t patience_ms; /* before the alerts `unreachable` and `unproven` */

    struct witness_verifier verifier;
    struct arena *arena;       /* reset in each round */
    uint64_t polled_ms;        /* monotonic: when the last poll began */
    uint64_t reached_ms;       /* likewise, for the last poll that succeeded */
    bool unreachable;          /* that alert has been sent, and no poll has succeeded since */
    struct tally_diag trouble; /* why the last round failed, or "" */
};

/* Returns only if the folder cannot be used any more. Errors: TALLY_E_CORRUPT, TALLY_E_IO,
 * TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err witness_follow(struct witness_follower *follower,
                                              struct tally_diag *diag);

#endif
