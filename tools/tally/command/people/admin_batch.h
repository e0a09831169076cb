/* admin_batch - Records several administrative events with one signature from each signer.
 *
 * A command opens the batch, reads the ledger, adds the events that are still needed, checks
 * them and records them. They form one Batch, so either all or none get a record. The ledger
 * decides each in turn, however, and may deny one if it has changed since the check. Events
 * that need no further signer can precede or follow, in batches that only the actor signs.
 *
 * The pending file (batch_file.h) is written before the batch is sent, and is removed after the
 * receipts are saved. The same command can therefore be repeated after any interruption.
 * A batch that lacks a signature also waits on the server (submit/absent_signers.h).
 *
 * The command must have --key, --with, --trust, --dry-run and the options of a client. Errors
 * are printed. One thread. */
#ifndef PEOPLE_ADMIN_BATCH_H
#define PEOPLE_ADMIN_BATCH_H

#include "command/options.h"
#include "pending/batch_file.h"

struct admin_step {
    enum event_type type;
    struct json_t *draft; /* kept by the command */
    const char *action;   /* such as "grant the role author" */
    bool is_actors_own;   /* nobody else signs it */
    bool is_sequel;       /* it is last, and waits on the server with the steps before it */
    uint64_t index;       /* of its record, once that is known to be allowed; otherwise 0 */
};

struct admin_batch {
    struct cli *cli;
    struct submit submit; /* has the client, the actor's key and the ledger's id */
    const char *subject;  /* of the events, unless a step's draft is changed */
    const char *path;     /* of the pending file */
    struct admin_step *steps;
    uint32_t steps_count;
    struct event *events;    /* of the steps, after admin_batch_check() */
    struct json_t *warnings; /* about those events; or NULL */
    bool unwitnessed;        /* a receipt lacks its outside cosignatures */

    struct batch_file file; /* the events that are being signed and sent */

    /* Private: */
    uint64_t now_ms;
    bool has_file;  /* `path` holds `file` */
    bool owns_file; /* which is removed when the receipts are saved */
};

/* Opens the keys and the client. If an earlier attempt was recorded, it saves the receipts of
 * that attempt. `label` ends the name of the pending file. Close the batch even after an
 * error. */
TALLY_NODISCARD enum tally_err admin_batch_open(struct cli *cli, const char *subject,
                                                const char *label,
                                                struct admin_batch *ret_batch);
void admin_batch_close(struct admin_batch *batch);

/* Returns the first event of this type in the pending file of an earlier attempt, or NULL. */
const struct event *admin_batch_earlier(const struct admin_batch *batch, enum event_type type);
/* Returns the time that an event of this type will claim. Derive any expiry from it, so that a
 * repeated command builds the same event. */
uint64_t admin_batch_time_ms(const struct admin_batch *batch, enum event_type type);
/* Adds an event, and takes over `payload`. `action` must outlive the batch. The step can be
 * changed until the next call. Only one run of steps may need further signers. */
struct admin_step *admin_batch_add(struct admin_batch *batch, enum event_type type,
                                   struct json_t *payload, const char *action);
/* Encodes the events, asks a node about them and prints their warnings; it signs and writes
 * nothing. Errors: TALLY_E_DENIED, TALLY_E_CONFLICT (the pending file has other events),
 * TALLY_E_INVALID, and those of draft_encode() and of the client. */
TALLY_NODISCARD enum tally_err admin_batch_check(struct admin_batch *batch);
/* Signs and sends the events that were checked, and saves their receipts. Errors:
 * TALLY_E_DENIED, TALLY_E_IO, those of the client, and TALLY_E_SIGNERS, above all if
 * admin_batch_waits(). */
TALLY_NODISCARD enum tally_err admin_batch_record(struct admin_batch *batch);
/* After admin_batch_record(): does the pending file wait for an absent signer? */
bool admin_batch_waits(const struct admin_batch *batch);
/* Will the last signer also record the last step? */
bool admin_batch_has_left_sequel(const struct admin_batch *batch);
/* Says what a complete batch did. With --dry-run or --verbose, it lists the steps. */
void admin_batch_print(const struct admin_batch *batch);
/* Returns a new object with the steps as `events`, any `warnings`, and what is missing if the
 * batch waits. NULL: out of memory. */
struct json_t *admin_batch_json(const struct admin_batch *batch);

/* Records a batch that another command has drafted, and any sequel, saves the receipts and
 * prints the result, with the members of `extra`, which may be NULL. It needs no open batch,
 * --key or --with. The file at `path` is kept; it is NULL only for a complete batch. Errors:
 * those of admin_batch_record(), and TALLY_E_QUORUM. */
TALLY_NODISCARD enum tally_err admin_batch_submit(struct cli *cli,
                                                  const struct batch_file *file,
                                                  const char *path, struct json_t *extra);

/* Asks a node how it would decide the events in their order, and prints their remarks, their
 * effects and the first denial. Errors: TALLY_E_DENIED, and, not printed, those of the
 * client. */
TALLY_NODISCARD enum tally_err admin_batch_foresee(struct cli *cli, struct tally_client *client,
                                                   const struct event *events, uint32_t count,
                                                   struct tally_diag *diag);
/* Prints the warnings of the events, and returns their list, which the command keeps. */
struct json_t *admin_batch_warn(struct cli *cli, struct tally_client *client,
                                const struct event *events, uint32_t count);

#endif
