/* pack_work - Holds the records that `tally report pack` has selected so far; private to this
 * folder.
 *
 * A function that returns no error keeps the first one in work->err, with its text in
 * work->diag, and does nothing after it. Everything lives until the report is closed. One
 * thread. */
#ifndef WRITE_PACK_WORK_H
#define WRITE_PACK_WORK_H

#include "auditor/evidence/pack/pack.h"
#include "auditor/evidence/pack/pack_in_use.h"
#include "auditor/evidence/pack/pack_restored.h"
#include "auditor/evidence/write/prover.h"
#include "auditor/report/report.h"
#include "formats/event/erasure_index.h"
#include "formats/record/proof_extra.h"
#include "ledger/views/service_periods.h"
#include "ledger/views/undeployed_periods.h"

enum { PACK_CHANGES_MAX = 8 }; /* change requests that precede a version */

/* A question of `tally check` that the pack answers. */
struct pack_asked {
    const char *version, *environment;
    struct tally_hash root;
    bool was_stopped; /* pack_choose_failures() holds for it or for an input */
};

/* The registration and the deployment events of an endpoint, in order. A mirror passes all of
 * them only for the endpoints that the pack lists. */
struct pack_chain {
    const char *environment;
    struct pack_link *links;
    uint32_t count;
    MAP_OF(uint32_t) rollouts; /* manifest root -> the position of its newest rollout */
};

struct pack_work {
    struct report *report;
    struct prover *prover;
    const char *folder;                  /* into which the files are written */
    uint64_t records[PACK_RECORDS_MAX];  /* in the order in which they were found */
    const char *about[PACK_RECORDS_MAX]; /* their subjects, once their support is chosen */
    uint32_t count;
    uint64_t from, to;        /* the records of the interval: from <= index < to */
    bool has_interval_record; /* one of them concerns the pack */
    uint64_t certain;         /* records so far that a version's pack is certain to contain */
    text_set environments;    /* the names of all of them */
    uint64_t *upgrades;       /* a list of the records that set the feature level */
    uint64_t authors_since;   /* see pack_authors_add_run() */
    /* The records of the newest policy, which may not be in force yet, and of the last one
     * before it that took effect; 0 is the genesis. */
    uint64_t policies[2];
    uint64_t policy_effective_ms; /* of the newest */
    text_set expanded;            /* subjects whose describing records were selected */
    uint16_t *marks;              /* for each record of the log; see pack_choice.c */
    uint64_t *recoveries;         /* the indexes of recoveries and their acknowledgements */
    uint64_t changes[PACK_CHANGES_MAX]; /* the model's latest change requests */
    uint32_t upgrades_count, recoveries_count, changes_count;
    bool changes_used;               /* another version was registered after them */
    bool registered;                 /* the pack's version was registered */
    struct tally_hash root;          /* its manifest root from then on */
    struct service_periods periods;  /* until the interval began */
    MAP_OF(uint64_t) aliases;        /* the record that had set each by then; 0: removed */
    MAP_OF(struct pack_asked) asked; /* by status file */
    struct spool proofs; /* the status files, numbered by their position in `proof_names` */
    const char **proof_names;
    uint32_t proofs_count;
    MAP_OF(const char *) incidents; /* opened in the interval -> the subject that it is about */
    MAP_OF(bool) stopped;           /* the results of pack_choose_failures() */
    bool has_links;
    struct links links;               /* the changes of membership, once they were read */
    struct service_periods service;   /* of the whole log */
    MAP_OF(struct pack_chain) chains; /* by endpoint */
    struct pack_restored restored;    /* complete for the rollbacks of the listed endpoints */
    struct undeployed_periods undeployed; /* until the interval ended */
    MAP_OF(struct pack_slots *) slots;    /* by endpoint or model; see pack_undeployed.c */
    uint32_t observations_count;          /* that were added for those slots */
    struct erasure_index erasures;
    struct pack_in_use uses; /* of a version's pack */
    struct arena *item, *other;
    struct proof_extra extra; /* for the newest record: the completeness proof */
    enum tally_err err; /* the first one of the selection, after which nothing is chosen */
    struct tally_diag diag;
};

/* ---- pack_needs.c ---- */

/* As in struct report_kind. */
void pack_precheck(struct report *report, struct needs *needs);
void pack_needs(struct report *report, struct needs *needs);

/* ---- pack_choice.c ---- */

/* Keep `err` if it is the first error. Returns whether there was none so far. */
bool pack_work_ok(struct pack_work *work, enum tally_err err);
/* Read a record into `arena`, which it resets. Returns false after any error. */
bool pack_work_read(struct pack_work *work, uint64_t index, struct arena *arena,
                    struct replay_item *ret_item);
/* Put the remedy into report->refusal. Returns TALLY_E_TOO_LARGE. */
enum tally_err pack_refuse_size(struct report *report);

/* Is such a record of the interval optional, unless it is a failure or a breach? */
bool pack_is_routine(enum event_type type, bool allowed);
bool pack_is_chosen(const struct pack_work *work, uint64_t index);
/* Add records, unless they are chosen already. Errors: TALLY_E_TOO_LARGE. */
void pack_choose(struct pack_work *work, uint64_t index);
void pack_choose_listed(struct pack_work *work, const uint64_t *indexes, size_t count);
/* Add a record about `subject` that concerns the pack if it is required, or else put it into
 * its class. Outside the interval, call it only after the pass. */
void pack_offer(struct pack_work *work, const char *subject, struct mirror_match record);
/* Put a deployment into the class of those that prove service periods, unless it is chosen. */
void pack_offer_link(struct pack_work *work, uint64_t index);
/* Is it chosen, or in that class? */
bool pack_has_link(const struct pack_work *work, uint64_t index);
/* Was it chosen only as such a proof? */
bool pack_is_only_link(const struct pack_work *work, uint64_t index);
/* Add a record that an answer has read. An evaluation is only put into a class. */
void pack_cite(struct pack_work *work, uint64_t index);
/* Add the records that describe a subject. If it is the pack's version, or any version in an
 * environment's pack, offer all its other records, because none may refer to a failure. */
void pack_choose_subject(struct pack_work *work, const char *subject);
/* Add the failures and breaches among the offered records of the interval. */
void pack_choose_adverse(struct pack_work *work);
/* Add the offered records of the interval that end a series, or follow a failure in it. */
void pack_choose_series(struct pack_work *work);
/* Add the optional records. `support` must add whatever the records from a position on refer
 * to. Nothing may be chosen afterwards. */
void pack_choose_optional(struct pack_work *work,
                          void (*support)(struct pack_work *work, uint32_t first));
/* Tell the user how many optional records were left out. */
void pack_note_omitted(const struct pack_work *work);
/* Tell the user where the page counts overdue observations as running (pack_undeployed.c). */
void pack_note_overdue(const struct pack_work *work);

/* ---- pack_answers.c ---- */

/* Take the allowed events of the pack's environment before the interval, in order. */
void pack_learn_live(struct pack_work *work, const struct replay_item *item);
/* Add the records that had made an artifact live when the interval began. */
void pack_choose_live(struct pack_work *work);
/* Find the pack's questions, and add the records on which their answers depend. */
void pack_choose_answers(struct pack_work *work);
/* Add the version of an artifact that was observed in the pack's environment, if it has one. */
void pack_choose_observed(struct pack_work *work, const struct tally_hash *root);
/* If the artifact of the pack's version was approved in an environment only as other versions,
 * add the first of those, so that its observations there do not seem to lack an approval. */
void pack_choose_twin(struct pack_work *work, const char *environment);
/* Keep a status proof of each answer, if the ledger can give one. */
void pack_prove_answers(struct pack_work *work);

/* ---- pack_failures.c ---- */

/* Add the failures of a version that applied in the interval, and the passes that ended them.
 * Returns whether there are any, or a quarantine that may have applied. */
bool pack_choose_failures(struct pack_work *work, const char *version);

/* ---- pack_periods.c ---- */

/* Take the allowed events for which pack_service_is_link() holds, in order. Errors:
 * TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err pack_learn_link(struct pack_work *work,
                                               const struct replay_item *item);
/* Does the page list the periods of this endpoint? */
bool pack_lists_chain(const struct pack_work *work, const struct pack_chain *chain);
/* Add the version's newest approval in the environment before a record. Returns whether it has
 * one. */
bool pack_choose_approval(struct pack_work *work, const char *version, const char *environment,
                          uint64_t before);
/* Add the beginning, the end, the approval and the observations of each period that the pack is
 * asked for. */
void pack_choose_periods(struct pack_work *work);
/* Offer the deployments that prove these periods complete, once the required records are
 * chosen. */
void pack_offer_proofs(struct pack_work *work);

/* ---- pack_undeployed.c ---- */

/* Take the allowed events in order. Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err pack_learn_undeployed(struct pack_work *work,
                                                     const struct replay_item *item);
/* Does the pack cover a period of an alias or of an observation? */
bool pack_has_undeployed(const struct pack_work *work);
/* Add the records of these periods. */
void pack_choose_undeployed(struct pack_work *work);
/* Add what may have ended the alias or the observation of a chosen record. */
void pack_complete_slot(struct pack_work *work, const struct replay_item *item);
/* Add the observations that show what ran in the part of a period that is in the interval. */
void pack_choose_observations(struct pack_work *work, const struct service_period *period);

/* ---- pack_write.c ---- */

/* Return the version or the environment that the pack is for. */
const char *pack_subject_of(const struct report *report);
/* Add the chain of membership changes, with which a verifier follows an older trust file.
 * Errors: those of source_read_links(). */
TALLY_NODISCARD enum tally_err pack_add_chain(struct pack_work *work,
                                              struct proof_extra *extra);
/* Create the folder with the receipts and the status proofs. Errors: TALLY_E_IO and those of
 * prover_receipt(), with a text in work->diag. */
TALLY_NODISCARD enum tally_err pack_write_files(struct pack_work *work);
/* Add the other files to that folder, and the rows to the report. Errors: those of pack_read()
 * and documents_get(), with a text in report->refusal. */
TALLY_NODISCARD enum tally_err pack_write_page(struct report *report, const char *out);
/* Create the zip file of that folder atomically. Errors: those of pack_archive_write() and
 * file_create(). */
TALLY_NODISCARD enum tally_err pack_write_zip(const char *folder, const char *path,
                                              struct tally_diag *diag);
/* Of the rows that pack_write_page() adds to the report. */
extern const struct row_layout pack_row_layout;

#endif
