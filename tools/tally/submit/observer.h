/* observer - Records the start, the mode and the stop of one replica, on its own thread.
 *
 * It reports a failure as a note and tries again, so the ledger never delays its caller. One
 * thread at a time may call these functions. */
#ifndef SUBMIT_OBSERVER_H
#define SUBMIT_OBSERVER_H

#include <stdbool.h>
#include <tally/enforcement.h>
#include <tally/verify.h>

#include "auditor/log/cluster.h"
#include "base/bytes.h"
#include "output/output.h"

/* The note of a gate that records nothing, with the cause. */
#define OBSERVER_RECORDS_NOTHING "this gate does not record what it runs: %s"

/* The strings are borrowed until observer_close(). */
struct observer_options {
    struct cluster_options cluster;
    const char *key_file;
    const char *endpoint;
    const char *replica; /* or NULL for a name that is derived from the host's */
    /* The settings are those of tally_replica_settings_find(). The thread then opens the key,
     * and keeps trying after every failure. */
    bool by_context;
    const char *server;      /* which the key opens, in place of `cluster`; or NULL */
    const char *environment; /* nothing is recorded unless the endpoint is in it; or NULL */
};

struct observer;

/* Reads the key and $TALLY_RENEW_WITHIN, and contacts no node. Errors: TALLY_E_INVALID,
 * and those of tally_signer_open(), tally_replica_name_claim() and cluster_connect(). */
TALLY_NODISCARD enum tally_err observer_open(struct output *output,
                                             const struct observer_options *options,
                                             struct observer **ret_observer,
                                             struct tally_diag *diag);

/* Starts the thread. `cache` is that of the gate, or NULL. `trust` is the content of the
 * trust file, or empty. A repeated call has no effect. */
void observer_begin(struct observer *observer, struct bytes trust, const char *cache);
/* Begins to record the changes of mode that a predecessor has left in the cache, although the
 * replica may serve nothing. A repeated call has no effect. */
void observer_catch_up(struct observer *observer);
/* Takes note of the gate's mode. A change may write a file in the cache. NULL is accepted. */
void observer_set_mode(struct observer *observer, enum tally_enforcement mode);
/* Begins to record that the replica serves exactly these roots, at most
 * TALLY_REPLICA_ROOTS_MAX. The first `tolerated` have no yes. A repeated call has no effect.
 * Call observer_begin() first. */
void observer_serve(struct observer *observer, const struct tally_hash *roots, size_t count,
                    size_t tolerated);
/* Names an artifact that runs without being observed, or with NULL none. If that began in an
 * outage, the gate's modes are kept, and recorded with its next observation or when it stops.
 * Call observer_begin() first, and this after observer_serve(). */
void observer_tolerate(struct observer *observer, const struct tally_hash *root,
                       bool in_outage);
/* Begins to record that the replica serves nothing. NULL is accepted. */
void observer_stop(struct observer *observer);
/* Would the ledger still list the replica if the process ended now? NULL is accepted. */
bool observer_owes_stop(struct observer *observer);

enum {
    OBSERVER_CLOSE_MS = 5000,
    OBSERVER_URGENT_CLOSE_MS = 500, /* if the model runs until the process has ended */
};

/* Records the stop, for at most `wait_ms`. NULL is accepted. Returns false if the thread is
 * still waiting for a node or a signer. It then prints nothing more, but the process must end
 * with _exit(), because it still uses the libraries and what it borrowed. */
TALLY_NODISCARD bool observer_close(struct observer *observer, uint32_t wait_ms);

#endif
