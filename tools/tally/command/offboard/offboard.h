/* offboard - The parts of `tally principal offboard`.
 *
 * The command keeps no state of its own. Each run compares the ledger and the files with the
 * goal, so a repetition does only what is left. A step that fails becomes a finding, and does
 * not prevent the others. One thread. */
#ifndef OFFBOARD_OFFBOARD_H
#define OFFBOARD_OFFBOARD_H

#include "auditor/status/staff.h"
#include "client/read/validity.h"
#include "command/options.h"

/* In the order of the output. */
enum finding_state {
    FINDING_DONE,      /* by this run */
    FINDING_ALREADY,   /* done before this run */
    FINDING_PLANNED,   /* by a dry run */
    FINDING_DEPENDS,   /* somebody must take it over */
    FINDING_UNCHECKED, /* access that the command can neither see nor end */
    FINDING_LEFT,      /* a step that is not complete, so the command fails */
    FINDING_STATES
};

struct finding {
    enum finding_state state;
    const char *what; /* a word such as "key" */
    const char *name; /* of the key, role, model or file; or NULL */
    const char *text;
    const char *command;    /* that completes or repairs it; or NULL */
    const char *pending;    /* the file that awaits signatures; or NULL */
    uint64_t index;         /* of the record; or 0 */
    struct json_t *effects; /* borrowed, from effects_json(); or NULL */
    enum tally_err err;     /* of FINDING_LEFT */
    bool is_standing;       /* the help says it, so the text has it only with --verbose */
};

struct offboard {
    struct cli *cli;
    struct region *region;
    const char *subject, *name; /* principal/<id> and <id> */
    const char *again;          /* the command line, without its optional parts */
    bool dry_run;
    struct signer with[LIMIT_EVENT_SIGNERS - 1]; /* secret; the actor's key is cli->key */
    uint32_t with_count;
    bool unwitnessed; /* a receipt lacks the outside cosignatures */
    bool unreachable; /* an event timed out, so no further one is tried */
    struct json_t *findings[FINDING_STATES];
    enum tally_err err; /* of the first FINDING_LEFT */
};

#define OFFBOARD_TEXT(offboard, ...) region_printf((offboard)->region, __VA_ARGS__)

/* ---- findings.c ---- */

/* Adds a finding. A step that succeeded is printed at once if it has effects, in a dry run, and
 * with --verbose. */
void offboard_add(struct offboard *offboard, struct finding finding);
#define OFFBOARD_ADD(offboard, ...)                                                            \
    offboard_add(offboard, (struct finding){.state = __VA_ARGS__})
/* Adds that the facts about `what` could not be read from the ledger, unless `err` is TALLY_OK.
 * Returns whether they were read. */
bool offboard_has_read(struct offboard *offboard, const char *what, enum tally_err err,
                       const struct tally_diag *diag);
/* Reads the delegations that `subject` has received, at a node of any release, because their
 * revocation is a stop. Errors: those of validity_read(). */
TALLY_NODISCARD enum tally_err offboard_read_delegations(const struct offboard *offboard,
                                                         const char *subject,
                                                         struct validity_list *ret_list,
                                                         struct tally_diag *diag);
/* Prints the remaining findings, and returns the command's exit status. */
TALLY_NODISCARD enum tally_err offboard_finish(struct offboard *offboard);

/* ---- recording.c ---- */

struct offboard_step {
    enum event_type type;
    const char *what, *name; /* of the finding; the receipt is named after `name` too */
    const char *action;      /* such as "revoke the role author" */
    struct json_t *draft;    /* offboard_record() releases it */
};

/* Loads --key and --with once for all events. Errors, printed: those of key files. Wipe the
 * keys even after an error. */
TALLY_NODISCARD enum tally_err offboard_load_keys(struct offboard *offboard);
void offboard_wipe_keys(struct offboard *offboard);
/* Records the event, or predicts its decision in a dry run. Adds and returns the finding. */
struct finding offboard_record(struct offboard *offboard, struct offboard_step step);

/* ---- credentials.c ---- */

void offboard_tokens(struct offboard *offboard);
/* `state` is that of the suspension. */
void offboard_accounts(struct offboard *offboard, enum finding_state state);
void offboard_certificates(struct offboard *offboard);

/* ---- dependants.c ---- */

/* Lists what others must take over. The staff must have the person. */
void offboard_dependants(struct offboard *offboard, const struct staff *staff);

/* ---- cmd_offboard.c ---- */

/* Names the access that remains after a plain suspension of `subject`. */
void offboard_tell_remaining(struct cli *cli, struct tally_client *client, const char *subject);

#endif
