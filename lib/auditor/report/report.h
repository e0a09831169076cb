/* report - Produces audit reports from records that were verified.
 *
 * A kind of report receives records in order (report_pass.c), keeps the ones that it needs and
 * produces rows, which are structures of its own (rows/layout.h). It gets every record of an
 * audit, or those that it selects from a mirror. The rows are printed only if the log has no
 * fault. Until then, the rows and the kept records are in spools (spool.h). Times are in
 * milliseconds since 1970. The text of an error is in report->refusal, unless a function says
 * that it reports the error. One thread. */
#ifndef REPORT_REPORT_H
#define REPORT_REPORT_H

#include <stdbool.h>
#include <stdint.h>
#include <tally/err.h>

#include "auditor/log/mirror/mirror.h"
#include "auditor/log/recoveries.h"
#include "auditor/report/csv.h"
#include "auditor/report/inventory/filter.h"
#include "auditor/report/rows/event_row.h"
#include "auditor/report/spool.h"
#include "auditor/report/table.h"
#include "base/arena.h"
#include "base/limits.h"
#include "base/map.h"
#include "client/documents/documents_client.h"
#include "client/read/history.h"
#include "ledger/replay/replay.h"
#include "ledger/views/incidents.h"
#include "ledger/views/naming.h"
#include "output/output.h"
#include "program/region.h"

/* ---- documents ------------------------------------------------------------------------- */

/* The store from which the rows of a report get names and documents.
 *
 * The rows are completed only when they are printed, because a later record may rename a
 * principal or erase a document. Without a document store, a row stays as it is. One thread. */

struct json_t;

/* Zero it, and set `wanted` and `folder` before the first record. */
struct report_documents {
    bool wanted;
    const char *folder;              /* the value of --documents, or NULL */
    struct documents_client *client; /* NULL: the store must be a folder */
    bool tried, exists;              /* the store was opened; its folder exists */
    struct documents store;
    struct naming_index naming;
};

/* Take note of a record. Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err report_documents_learn(struct report_documents *documents,
                                                      const struct replay_item *item);

/* ---- report ---------------------------------------------------------------------------- */

/* The filter of --model or --environment (report_scope.c). */
struct report_scope {
    char subject[LIMIT_SUBJECT_SIZE + 1]; /* model/m, environment/e; "": everything */
    struct table *table;                  /* the report's */
    /* In it: its events and roots in hexadecimal, endpoints, requests and incidents. */
    int section;
    /* The versions of a model, and the environments and endpoints in which it has appeared,
     * each with the first record that did so. */
    MAP_OF(uint64_t) uses;
    bool found; /* the ledger has it */
};
enum { REPORT_MODEL, REPORT_ENVIRONMENT, REPORT_SCOPES };

struct export_checkpoint;
struct mirror_reader;
struct needs;
struct report;
struct row;
struct row_table_form;
struct source;
/* Receives a kept record, which is valid during the call. */
typedef enum tally_err report_item_fn(struct report *report, const struct replay_item *item);

struct report {
    struct output *output;
    const struct export_checkpoint *checkpoint; /* that the report covers */
    struct source *source;        /* the log; NULL in a server, which has only a reader */
    struct mirror_reader *reader; /* NULL if the report audits the source from genesis */
    struct needs *needs;          /* during a pass over the reader */
    struct ledger_replay *replay; /* during the kind's `needs` and `state` */
    /* Returns true if nobody waits for the report any more; or NULL. */
    bool (*abandoned)(void *context);
    void *context;
    const struct report_kind *kind;
    struct region *region; /* lives as long as the report */
    struct arena *arena;   /* that of `region` */
    struct region *of_row; /* for the texts of one row; report_add() resets it */
    struct spool rows;     /* until they are printed */
    struct spool further;  /* the rows that follow them; see `further_key` */
    uint64_t printed;      /* rows of both kinds; in JSON, those of the present list */
    /* A kind without a layout fills this as it adds its rows. NULL for the other kinds. */
    struct summary *summary;

    /* Options; those that the kind does not have are zero. */
    bool has_from, has_to;
    uint64_t from_ms, to_ms;                     /* records with from_ms <= time < to_ms */
    bool of_moment;                              /* the report describes report_moment() */
    const char *subject;                         /* a version, or any input */
    char subject_buffer[LIMIT_SUBJECT_SIZE + 1]; /* storage for `subject` */
    uint64_t threshold_ms, max_age_ms;
    bool has_max_age; /* false: max_age_ms is the default */
    struct report_scope scopes[REPORT_SCOPES];
    struct model_filter_options filter_options; /* of the inventory */
    bool csv;                                   /* print CSV in place of text */
    enum csv_form csv_form;
    const char *trust_file;             /* that the source is opened with, or NULL */
    const char *mirror;                 /* the folder of --state, or NULL */
    const char *pack_folder;            /* to create for an evidence pack */
    const struct documents *pack_store; /* replaces the store of `documents`; or NULL */
    uint32_t pack_out_of_scope; /* receives the number of documents omitted for that reason */
    const char *pack_without;   /* the documents to omit: "personal", "documents" or NULL */

    uint64_t inside, last_ms;        /* records in the interval; time of the newest record */
    uint64_t clock_ms;               /* wall time when the report was opened */
    void *state;                     /* in the arena; the kind's own */
    struct spool kept;               /* leaves, numbered by their index */
    struct table table;              /* the passes and the printing check it */
    struct report_policy *policies;  /* that were published, the newest first */
    MAP_OF(const char *) key_owners; /* by key id in hexadecimal */
    MAP_OF(bool) environments;       /* the names of the registered ones */
    struct recoveries recoveries;    /* of the log */
    struct incidents incidents;      /* of the ledger, for --model and for a bundle */
    bool found;                      /* the subject is named by an event */
    struct tally_diag refusal;       /* why the kind refused to produce a report */
    struct report_documents documents;
    struct mirror_matches adverse; /* see `lists_adverse`; only the indexes are set */
    const struct read_credentials *credentials; /* of `report access`; or NULL */
    const char *reading, *unseen; /* its sentences: who may read, and what it cannot list */
    struct pack_work *work;       /* of `report pack` */
    struct mlbom *mlbom;          /* of `report mlbom` */
};

struct report_kind {
    const char *command; /* "report changes" */
    /* Of the rows that it gives to report_add(); NULL if it formats its rows itself. */
    const struct row_layout *layout;
    /* The table that replaces the text of those rows without --verbose; or NULL. */
    const struct row_table_form *table_form;
    /* The JSON key of the rows of report_add_further(), which a reader of the released `rows`
     * would misunderstand; or NULL. Text and CSV print them last. */
    const char *further_key;
    const char *omits;   /* what even a complete report leaves out; or NULL */
    bool uncut;          /* rows are not filtered by scope or interval */
    bool applies_scopes; /* it uses only the subjects of the scopes, which learn nothing */
    bool needs_mirror;   /* without --state, it reads a temporary one */
    size_t state_size;   /* report_open() sets report->state to so many zero bytes */
    /* Before `state`, report->adverse lists the log's failures and breaches. */
    bool lists_adverse;
    /* Allowed events of these types, which end with 0, matter only inside the interval. The
     * others reach no scope, and are not read from a mirror. Or NULL. */
    const enum event_type *interval_types;
    /* Validate the options before the log is read, and report errors; or NULL. */
    enum tally_err (*begin)(struct report *report);
    /* `record` receives only the allowed events of these types, which end with 0; or NULL. */
    const enum event_type *types;
    /* Refuses the report by the indexes of a mirror, before the pass; or NULL. */
    void (*precheck)(struct report *report, struct needs *needs);
    /* Selects the records that `record` must receive from a mirror. NULL: those of `types`. */
    void (*needs)(struct report *report, struct needs *needs);
    /* Errors, here and below: TALLY_E_NO_MEMORY, or others with a text in `refusal`. */
    enum tally_err (*record)(struct report *report, const struct replay_item *item);
    /* Reads report->replay after the last record or, with `state_of_moment`, after the last
     * record in the interval; or NULL. */
    enum tally_err (*state)(struct report *report);
    bool state_of_moment;
    /* `state` is called before the interval instead. In an audit, report->replay then stays
     * valid until the last record. With a mirror, `state` may advance it. */
    bool state_of_start;
    /* Only in an audit: receives each record before report->replay does; or NULL. */
    enum tally_err (*before)(struct report *report, const struct replay_item *item);
    /* Called after the last record; or NULL. */
    enum tally_err (*end)(struct report *report);
    /* Of a kind that prints one document and no rows: returns it as a new object. `unproven`
     * says why the report may be incomplete, or is NULL. */
    struct json_t *(*document)(struct report *report, const char *unproven);
    /* Of a kind whose output has a form of its own: replaces all of report_print(). */
    enum tally_err (*print)(struct report *report);
    void (*print_csv_header)(struct csv *csv); /* of a kind without a layout */
    void (*close)(struct report *report);      /* NULL: nothing is left to free */
};

extern const struct report_kind report_changes, report_denied, report_exports, report_times;
extern const struct report_kind report_bundle, report_derived;
extern const struct report_kind report_access, report_compromised, report_compute;
extern const struct report_kind report_live, report_overdue, report_breakglass, report_pack;
extern const struct report_kind report_inventory, report_periods, report_mlbom;
extern const struct report_kind report_statement;

/* ---- for the kinds ---- */

typedef MAP_OF(bool) text_set;
/* Add a subject, a hash or another short text. Returns whether it is new. */
bool text_set_add(struct region *region, text_set *set, const char *text);
/* Return whether a reference of this kind names an origin of a run or version. */
bool report_is_origin(enum event_rel rel);
/* Add the other origins of a data set or a version, which its payload names. */
void report_add_origins(const struct event *event, struct region *region, text_set *origins);
/* Write the subject of the recipe by which the event approves a version; false if none. */
bool report_recipe(const struct event *event, char to[LIMIT_SUBJECT_SIZE + 1]);
/* Keep a copy of a record until the end of the audit. Errors: those of spool_add(). */
TALLY_NODISCARD enum tally_err report_keep(struct report *report,
                                           const struct replay_item *item);
/* Collect the names that later rows need: those of policy rules, key owners and environments,
 * and the recoveries. Errors: TALLY_E_MALFORMED, TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err report_learn(struct report *report,
                                            const struct replay_item *item);
extern const enum event_type report_learn_types[]; /* that it reads; they end with 0 */
/* Return the principal that owns a key, "root", or NULL if it is not known. */
const char *report_key_owner(const struct report *report, const struct tally_hash *key_id);
/* Return the name of a built-in rule, or of a rule in this version of the policy. */
const char *report_rule_name(const struct report *report, uint64_t policy_version, uint16_t id);
/* The record that published this version of the policy; false: it is not known. */
bool report_policy_record(const struct report *report, uint64_t version, uint64_t *ret_index);
/* Visit the kept records in order. Errors: those of spool_each(). */
TALLY_NODISCARD enum tally_err report_each_kept(struct report *report, report_item_fn *visit);
/* Likewise, but decode only the events of these types. The list ends with 0. */
TALLY_NODISCARD enum tally_err report_each_kept_of(struct report *report,
                                                   const enum event_type *types,
                                                   report_item_fn *visit);
/* Visit the records of the bundle, after the last record. Errors: those of spool_each(). */
TALLY_NODISCARD enum tally_err report_bundle_each(struct report *report, report_item_fn *visit);

/* Append a copy of an event's record to a history in `arena`. Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err report_history_add(struct history *history, struct arena *arena,
                                                  const struct replay_item *item);

/* The state of report->replay, as from replay_entries(). Its errors go to `refusal`. */
const struct entries *report_entries(struct report *report);
/* The time that a report is about: that of --at or --on, or else report_now(). */
uint64_t report_moment(const struct report *report);
/* The clock when the command began, but never earlier than the newest record. */
uint64_t report_now(const struct report *report);

/* Errors: TALLY_E_TIMEOUT (the report was abandoned), with a text in `refusal`. */
TALLY_NODISCARD enum tally_err report_continues(struct report *report);
bool report_inside(const struct report *report, uint64_t time_ms);
bool report_allowed(const struct replay_item *item); /* is it an event that was allowed? */
/* Is this record in report->adverse? */
bool report_is_adverse(const struct report *report, uint64_t index);

/* Append a copy of a row, which is the structure of the kind's layout. Errors, here and below:
 * TALLY_E_IO, TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err report_add(struct report *report, const void *row);
TALLY_NODISCARD enum tally_err report_add_further(struct report *report, const void *row);
/* For a kind without a layout: append a row in the report's format, which is printed as it is.
 * report_add_json() releases the row, and takes NULL for a lack of memory. */
TALLY_NODISCARD enum tally_err report_add_printed(struct report *report, struct bytes text);
TALLY_NODISCARD enum tally_err report_add_json(struct report *report, struct json_t *row);

/* ---- for the command ---- */

/* Open a report. `kind` may be NULL if the caller only needs names. Close the report even after
 * an error. Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err report_open(struct output *output,
                                           const struct report_kind *kind,
                                           struct report *report);
void report_close(struct report *report);
/* Update the scopes with a record. Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err report_scope_learn(struct report *report,
                                                  const struct replay_item *item);
/* Add the incidents that concern the model to its scope, from report->replay. Errors: those of
 * incidents_find(). */
TALLY_NODISCARD enum tally_err report_scope_add_incidents(struct report *report);
/* Does that function need the replay? */
bool report_filters_by_model(const struct report *report);
/* Select the records that belong to the scopes, in a set that is still empty. */
void report_scope_needs(struct report *report, struct needs *needs);
/* Return whether a scope has learnt this subject, or this hash in hexadecimal. */
bool report_scope_knows(const struct report_scope *scope, const char *text);
bool report_has_scope(const struct report *report);
/* Return whether a row is inside the scopes and the interval, after the last record. */
bool report_scope_has(const struct report *report, const struct row *row);

struct audit_result;
/* The passes give records and the ledger's state to the kind, from an audit of the whole log or
 * from a mirror. Either way the kind produces the same rows. */

/* Audit report->source from genesis. Errors: those of audit_run(); if *ret_result has no fault,
 * the text is in report->refusal. */
TALLY_NODISCARD enum tally_err report_pass_audit(struct report *report, uint32_t threads,
                                                 struct audit_result *ret_result);
/* Read the records that the kind needs from report->reader, up to report->checkpoint, which
 * must be of the reader's tree. Errors, with a text in report->refusal: those of the kind and
 * of the reader. */
TALLY_NODISCARD enum tally_err report_pass_mirror(struct report *report);
/* Complete the rows after either pass has succeeded. Errors, with a text in report->refusal:
 * TALLY_E_NOT_FOUND (the log lacks the subject or a scope), and those of the kind. */
TALLY_NODISCARD enum tally_err report_pass_end(struct report *report);

/* Return the object `covers` of the report's JSON, which is new; NULL without memory. */
struct json_t *report_covers(const struct report *report, const struct source *source,
                             const struct audit_result *result);
/* Print the rows and the part of the log that they cover, as text, JSON or CSV. Errors,
 * reported: TALLY_E_IO, TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err report_print(struct report *report, const struct source *source,
                                            const struct audit_result *result);

#endif
