/* alerts - Builds the alerts of the auditor's witness, and queues them durably for standard
 * output and for the command of --exec (docs/reference/witness.md).
 *
 * Alerts about records are staged during the audit, and committed with the audited size once
 * all signatures have been verified. Each is therefore queued once, and sent at least once.
 *
 * Errors are those of server/delivery/courier.h. Only the thread that follows the log calls
 * these functions, unless a comment says otherwise. */
#ifndef WITNESS_ALERTS_H
#define WITNESS_ALERTS_H

#include "ledger/replay/replay.h"
#include "server/witness/witness.h"

/* ---- watch ----------------------------------------------------------------------------- */

/* The filter of `tally witness run --watch`. A parsed filter is thread-safe. */

enum { WITNESS_WATCH_MAX = 256 };

struct witness_watch {
    uint32_t count;
    struct witness_watched {
        char text[LIMIT_SUBJECT_SIZE + 1];
        bool is_key; /* otherwise `text` is a subject, or the first segments of one */
        struct tally_hash key_id;
    } items[WITNESS_WATCH_MAX];
};

/* ---- alerts ---------------------------------------------------------------------------- */

struct witness_alerts;

/* Returns a new alert, dated now, and takes ownership of `data`. `id` is unique among the
 * alerts of this type, and `text` is one line. NULL if `data` is NULL. Thread-safe. */
struct json_t *witness_alert_new(const struct witness *witness, const char *type,
                                 const char *id, const char *text, struct json_t *data);

/* Opens the queues, and starts to deliver. `watch` is the value of --watch and `exec` the
 * absolute path of a program; each may be NULL. Records before `first` cause no alerts. Close
 * the result even after an error. Errors: also TALLY_E_INVALID. */
TALLY_NODISCARD enum tally_err witness_alerts_open(struct witness *witness, const char *watch,
                                                   const char *exec, uint64_t first,
                                                   struct witness_alerts **ret_alerts,
                                                   struct tally_diag *diag);
void witness_alerts_close(struct witness_alerts *alerts); /* NULL is accepted */

/* Stages the alerts about a record that `replay` has just been given. */
TALLY_NODISCARD enum tally_err witness_alerts_record(struct witness_alerts *alerts,
                                                     struct ledger_replay *replay,
                                                     const struct replay_item *item,
                                                     struct tally_diag *diag);
/* Forgets the staged alerts, because their records were not verified. */
void witness_alerts_discard(struct witness_alerts *alerts);
/* Commits them. From now on, only records from index `size` on cause alerts. */
TALLY_NODISCARD enum tally_err witness_alerts_commit(struct witness_alerts *alerts,
                                                     uint64_t size, struct tally_diag *diag);
/* Lets the records from index `size` on cause alerts again, after a recovery replaced them. */
TALLY_NODISCARD enum tally_err witness_alerts_rewind(struct witness_alerts *alerts,
                                                     uint64_t size, struct tally_diag *diag);
/* Commits one alert that is not about a record, unless the previous such alert had its id.
 * Nothing may be staged. It takes ownership of `alert`, and NULL means that memory ran out. */
TALLY_NODISCARD enum tally_err witness_alerts_send(struct witness_alerts *alerts,
                                                   struct json_t *alert,
                                                   struct tally_diag *diag);
/* Has the last such alert this type? It may be from before a restart. */
bool witness_alerts_sent_last(const struct witness_alerts *alerts, const char *type);
/* Prints some of the committed alerts as JSON lines. *ret_more tells whether others wait. */
TALLY_NODISCARD enum tally_err witness_alerts_print(struct witness_alerts *alerts,
                                                    bool *ret_more, struct tally_diag *diag);

/* Writes the metrics of the queues in Prometheus's text format. Thread-safe. */
void witness_alerts_metrics(struct witness_alerts *alerts, FILE *out);

#endif
