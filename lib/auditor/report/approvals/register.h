/* register - Collects the register of approvals in a report's interval, and the times in which
 * something served while it was not allowed to run.
 *
 * The interval selects the rows. What became of an approval is followed to the end of the log,
 * so a later revocation or key compromise shows in its row. --model and --environment apply.
 * The collector reads no clock, and gives the same rows from an audit and from a mirror.
 *
 * A kind of report embeds it. That kind sets `state_of_start`, `applies_scopes` and `uncut`,
 * leaves `types` NULL, and calls the function of the same name from each of its own. The
 * collector becomes the observer of report->replay, and advances a mirror's replay to the end.
 *
 * Times are in milliseconds since 1970. Errors are those of a kind (report.h). One thread. */
#ifndef APPROVALS_REGISTER_H
#define APPROVALS_REGISTER_H

#include "auditor/report/approvals/timeline.h"
#include "auditor/report/report.h"
#include "auditor/report/rows/layout.h"

enum register_kind {
    REGISTER_APPROVAL,
    REGISTER_RENEWAL, /* an approval of a version whose earlier one there was not withdrawn */
    /* The other rows are no approvals, and each has an exception. */
    REGISTER_SERVICE,   /* a time in which an artifact served without an approval */
    REGISTER_EMERGENCY, /* a rollback, quarantine or retirement that an emergency covered */
    REGISTER_OVERRIDE,
};

/* Did the authors and the approvers differ? */
enum separation {
    SEPARATION_UNASKED, /* the row is no approval */
    SEPARATION_YES,
    SEPARATION_NO,
    SEPARATION_NOT_KNOWN,
};

enum register_exception {
    EXCEPTION_EMERGENCY,       /* an action under an emergency concerned the version there */
    EXCEPTION_OVERRIDE,        /* a finding that concerns the version was overridden */
    EXCEPTION_NO_APPROVAL,     /* it served with no approval, or a withdrawn or expired one */
    EXCEPTION_COMPROMISED_KEY, /* the approval rests on a compromised key */
    EXCEPTION_NOT_ALLOWED,     /* it served while another reason for a no applied */
    REGISTER_EXCEPTIONS,
};

enum register_end {
    REGISTER_NOT_ENDED,
    REGISTER_END_ORDINARY, /* replaced, renewed, or retired for replacement or age */
    REGISTER_END_OTHER,
};

/* By the values of those four types. */
extern const char *const register_kind_words[], *const separation_words[];
extern const char *const register_exception_words[], *const register_end_words[];

/* A text that does not apply is NULL. People are principal/<id>; row_read_store() adds their
 * names. Texts are untrusted. */
struct register_row {
    uint64_t time_ms; /* of the record; for REGISTER_SERVICE, at which that time began */
    enum register_kind kind;
    const char *version;     /* model/<m>/version/<v>; NULL for an unregistered artifact */
    const char *environment; /* its name; NULL for an override */
    enum separation separation;
    const char *separation_why;  /* a sentence, unless it is a plain yes */
    uint32_t exception_set;      /* 1 << enum register_exception; it is no column */
    struct row_texts exceptions; /* their words */
    struct row_texts notes;      /* sentences about them */
    enum register_exception *note_exceptions; /* which one each note is about; no column */

    struct row_texts authors, requesters;
    const char *reason;            /* the text of the request's reason, if it can be shown */
    const char *reason_state;      /* document_view_state_word(); NULL: there is no reason */
    struct row_texts approvers;    /* whose votes counted, or who approved the recipe */
    const char *recipe;            /* recipe/<name> */
    const char *rule;              /* in words, such as "two approvers, neither an author" */
    struct row_texts rules;        /* the names of the policy's rules that applied */
    struct optional_number policy; /* its version */
    struct row_texts results;      /* that counted, as "<record>:<kind>:<suite>" */
    struct row_texts promoters;    /* the parties of the promotion */
    struct row_texts by;           /* of an action under an emergency, or of an override */
    uint64_t expires_ms;           /* 0: never */

    struct row_texts served_at;               /* endpoint/<name> or model/<name>@<alias> */
    uint64_t served_from_ms, served_until_ms; /* the latter is 0 while it serves */
    struct observed_last served_last;         /* of that lasting service; it is no column */
    struct row_texts service;                 /* a sentence for each period */
    struct row_refusals not_allowed;          /* the parts of them in which a check said no */

    enum register_end end;
    const char *ended; /* a word, such as "replaced", "withdrawn" or "revoked" */
    const char *why;   /* a sentence about that */
    uint64_t ended_ms; /* 0: it has not ended, or the time is not known */

    struct tally_hash manifest_root;
    struct optional_number index, request_index; /* of the records */
};
extern const struct row_layout register_layout;

static inline bool register_is_approval(const struct register_row *row)
{
    return row->kind == REGISTER_APPROVAL || row->kind == REGISTER_RENEWAL;
}

/* An unbroken time in the interval in which an artifact served at one place without an
 * approval, or while a stop applied, whenever it was approved. Times of the two kinds can
 * overlap, and together they are those of `report live --periods`. */
struct register_refusal {
    const char *place;       /* endpoint/<name> or model/<name>@<alias> */
    const char *environment; /* its name */
    const char *version;     /* NULL for an unregistered artifact */
    struct tally_hash manifest_root;
    bool is_only_observed; /* it was neither recorded as deployed nor behind an alias */
    /* It is cut to the interval. `until_ms` is UINT64_MAX if it lasts at the log's end. `why`
     * has every cause, and the other members have the first. */
    struct row_refusal refusal;
    bool lacks_approval; /* as in a row of the kind REGISTER_SERVICE; otherwise a stop */
    struct timeline_observed observed;
};

struct approval_register;

/* The collector lives in the report's region, and must be closed before the report is. */
struct approval_register *register_open(struct report *report);
void register_close(struct approval_register *collector); /* NULL is accepted */
void register_needs(struct approval_register *collector, struct needs *needs);
TALLY_NODISCARD enum tally_err register_record(struct approval_register *collector,
                                               const struct replay_item *item);
TALLY_NODISCARD enum tally_err register_state(struct approval_register *collector);

/* The argument of a visitor is valid during the call. Its error ends the visit. */
typedef enum tally_err register_row_fn(void *context, const struct register_row *row);
typedef enum tally_err register_refusal_fn(void *context,
                                           const struct register_refusal *refusal);
/* These visit in the order of time. Call them from the kind's `end` on, as often as needed. */
TALLY_NODISCARD enum tally_err register_each_row(struct approval_register *collector,
                                                 register_row_fn *visit, void *context);
TALLY_NODISCARD enum tally_err register_each_refusal(struct approval_register *collector,
                                                     register_refusal_fn *visit, void *context);
/* Visits the approvals before the interval under which a version served in it. Such a row has
 * only its record, version and environment, and the exceptions `override` and
 * `compromised_key`. */
TALLY_NODISCARD enum tally_err register_each_earlier(struct approval_register *collector,
                                                     register_row_fn *visit, void *context);
/* Returns the subject of the override in this record, or NULL. */
const char *register_overridden(const struct approval_register *collector, uint64_t index);
/* Older feature levels record the events of an override as ordinary corrections. */
bool register_is_override(const struct event *event, uint32_t level);
/* Returns what served. Its periods are complete from the kind's `end` on. */
const struct timeline *register_timeline(const struct approval_register *collector);

extern const struct report_kind report_approvals;

#endif
