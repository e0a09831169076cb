/* report - an auditor's questions, answered from records that were checked in the same pass.
 *
 * What it is    A kind of report takes every record of an audit (audit.h, struct audit_sink),
 * keeps what it needs, and gives rows. Rows are printed when the audit has found no fault, and
 * never otherwise. Memory    rows, and what a kind keeps, until the end. One thread. */
#ifndef REPORT_REPORT_H
#define REPORT_REPORT_H

#include <stdbool.h>
#include <stdint.h>
#include <tally/err.h>

#include "base/arena.h"
#include "cli/cli.h"
#include "ledger/replay.h"
#include "workflow/history.h"

struct json_t;

/* What --model or --environment leave: report_scope.c. */
struct report_scope {
    char subject[LIMIT_SUBJECT_SIZE + 1]; /* model/m, environment/e; "": everything */
    struct json_t *known; /* its events, bytes, endpoints, requests, incidents; a set */
    bool found;           /* the ledger has it */
};
enum { REPORT_MODEL, REPORT_ENVIRONMENT, REPORT_SCOPES };

struct report_kept;
struct source;
struct report {
    struct cli *cli;
    struct source *source; /* the log, while it is read */
    const struct report_kind *kind;
    struct arena *arena;
    struct json_t *rows; /* objects with the kind's columns */

    /* Options; those that the kind does not have are zero. */
    bool has_from, has_to;
    uint64_t from_ms, to_ms; /* records with from_ms <= time < to_ms */
    bool of_moment;          /* it is about report_moment(), and says so */
    const char *subject;     /* a version, base or data set */
    uint64_t threshold_ms, max_age_ms;
    struct report_scope scopes[REPORT_SCOPES];

    uint64_t inside, last_ms; /* records in the interval; time of the newest record */
    uint64_t clock_ms;        /* wall time when the report was opened */
    struct json_t *maps[4];   /* objects, the kind's own */
    void *state;              /* in the arena; the kind's own */
    struct report_kept *kept, **kept_end;
    struct report_policy *policies; /* that were published, the newest first */
    struct json_t *keys;            /* key id -> whose it is */
    bool found;                     /* the subject is named by an event */
    struct tally_diag refusal;      /* why there is no report, when a kind says so */
    struct pack_work *work;         /* of `report pack` */
};

struct report_kind {
    const char *command;        /* "report changes" */
    const char *const *columns; /* ends with NULL */
    uint32_t head;              /* so many of them make the first line of a row */
    bool uncut;                 /* rows are no records: scopes and intervals leave them */
    /* Look at the options before anything is read; NULL: nothing is special. Errors are said.
     */
    enum tally_err (*begin)(struct report *report);
    /* Errors: TALLY_E_NO_MEMORY. */
    enum tally_err (*record)(struct report *report, const struct replay_item *item);
    /* The state behind the last record, or, of a moment, behind the last one that is inside;
     * NULL: it is not asked. Errors: TALLY_E_NO_MEMORY. */
    enum tally_err (*state)(struct report *report, struct ledger_replay *replay);
    bool state_of_moment;
    /* NULL: nothing is left to do. Errors: TALLY_E_NO_MEMORY. */
    enum tally_err (*end)(struct report *report);
    void (*close)(struct report *report); /* NULL: nothing is left to free */
};

extern const struct report_kind report_changes, report_denied, report_exports, report_times;
extern const struct report_kind report_bundle, report_derived;
extern const struct report_kind report_access, report_compromised, report_compute;
extern const struct report_kind report_live, report_overdue, report_breakglass, report_pack;

/* ---- for the kinds ---- */

/* A copy of a record for the end. */
struct report_kept {
    struct report_kept *next;
    struct bytes leaf;
    uint64_t index;
    bool in_doubt; /* the kind's own */
};
TALLY_NODISCARD enum tally_err report_keep(struct report *report,
                                           const struct replay_item *item);
/* Learn the names that later rows need: of a policy's rules, and of those who have keys.
 * Errors: TALLY_E_MALFORMED, TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err report_learn(struct report *report,
                                            const struct replay_item *item);
/* The record that published this version of the policy; false: it is not known. */
bool report_policy_record(const struct report *report, uint64_t version, uint64_t *ret_index);
/* Decode one again; it borrows from `arena`. */
TALLY_NODISCARD enum tally_err report_item(const struct report_kept *kept, struct arena *arena,
                                           struct replay_item *ret_item);

/* All that was kept, which must be events. Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err report_history(struct report *report,
                                              struct history *ret_history);

/* The time that a report is about: that of --at or --on, or else report_now(). */
uint64_t report_moment(const struct report *report);
/* The clock when the command began, but never earlier than the newest record. */
uint64_t report_now(const struct report *report);
/* model/m of model/m/version/1 or of model/m/run/r. Returns `to`. */
const char *report_model_of(const char *subject, char to[LIMIT_SUBJECT_SIZE + 1]);

bool report_inside(const struct report *report, uint64_t time_ms);
bool report_allowed(const struct replay_item *item); /* is it an event that was allowed? */

/* The columns of an event, and a new row with them; the caller may add to it. NULL without
 * memory. */
#define REPORT_EVENT_COLUMNS                                                                   \
    "index", "time", "decision", "event", "subject", "failed_rules", "policy_version",         \
        "actor", "on_behalf_of", "signed_by", REPORT_SIGNERS, "claimed_time", "event_hash",    \
        "details"
#define REPORT_SIGNERS "signers" /* who they are whose key ids signed_by has */
enum { REPORT_EVENT_HEAD = 5 };
struct json_t *report_event(const struct report *report, const struct replay_item *item);
/* What the payload of an event says, as JSON; NULL without memory. */
struct json_t *report_payload(const struct replay_item *item);
/* An unsigned number of event JSON, 0 when it is absent. */
uint64_t report_number(const struct json_t *value);
/* Append a row; it is given away. Errors: TALLY_E_NO_MEMORY (also when it is NULL). */
TALLY_NODISCARD enum tally_err report_add(struct report *report, struct json_t *row);

/* ---- for the command ---- */

/* `kind` may be NULL for who only wants names. Close it also after an error, TALLY_E_NO_MEMORY.
 */
TALLY_NODISCARD enum tally_err report_open(struct cli *cli, const struct report_kind *kind,
                                           struct report *ret_report);
void report_close(struct report *report);
/* Learn from every record what belongs to the scopes. Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err report_scope_learn(struct report *report,
                                                  const struct replay_item *item);
/* Drop the rows that are not about them, or whose records are not in the interval. Errors:
 * TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err report_scope_cut(struct report *report);

struct audit_result;
/* Rows and what they cover, as text, JSON or CSV. Errors, said: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err report_print(struct report *report, const struct source *source,
                                            const struct audit_result *result);
/* One field of CSV, quoted, such that no spreadsheet takes it for a formula. */
void report_csv_field(FILE *out, const char *text);

#endif
