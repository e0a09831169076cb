/* review - The open approval requests, with everything that an approver needs to decide on
 * them.
 *
 * The facts are unverified responses of a node. A review owns all that it points to, and
 * borrows its client and its document store until it is closed. review_json.h makes the
 * released JSON, and review_print.h the text. One thread for each client. */
#ifndef REVIEW_REVIEW_H
#define REVIEW_REVIEW_H

#include <stdbool.h>
#include <tally/client.h>
#include <tally/eligibility.h>
#include <tally/err.h>

#include "auditor/review/document_view.h"
#include "auditor/review/dossier.h"
#include "auditor/review/expiring_approvals.h"
#include "auditor/review/expiring_grants.h"
#include "auditor/review/jobs.h"
#include "auditor/review/renewal.h"

struct json_t;
struct review_names;

/* ---- what the ledger says about a request ---- */

/* An approval that has not been withdrawn. */
struct review_vote {
    struct dossier_act act; /* the approval.granted event */
    const char *lost;       /* why it has stopped counting, or NULL */
};

/* A requirement of the policy in force. */
struct review_demand {
    const char *text;  /* such as "2 approvals (approve) by people with role approver" */
    const char *lacks; /* such as "1 of 2 found"; NULL if the requirement is met */
    struct tally_demand_facts facts;
};

struct review_warning {
    const char *type; /* such as "other_base"; a newer node may send unknown ones */
    const char *text; /* a sentence for people */
    bool has_index;
    uint64_t index;                  /* of the record that causes the warning */
    const struct tally_cause *cause; /* its further facts, if it comes from the node; or NULL */
    const char *suite; /* of the results that one without `cause` is about; or NULL */
};

/* The outcome of a relative limit that had nothing to be compared with. */
#define REVIEW_NOT_JUDGED "not_judged"

/* The table of metrics, as the node has judged them. */
struct review_metrics {
    struct tally_metric *items; /* the thresholds first; an absent member is "" */
    size_t count;
    uint32_t omitted;           /* at most this many more did not fit into the response */
    const char *version_in_use; /* the version that they are compared with, or NULL */
};

/* Does a request wait for the person who asks? */
enum review_turn {
    REVIEW_WAITS, /* also if the query names nobody */
    REVIEW_ALREADY_APPROVED,
    REVIEW_OWN_REQUEST,
    REVIEW_WOULD_NOT_COUNT,
};

/* ---- questions and answers ---- */

enum review_message_kind {
    REVIEW_OPEN_QUESTION, /* nobody but its writer has answered it */
    REVIEW_ANSWERED_QUESTION,
    REVIEW_ANSWER,
};

struct review_message {
    enum review_message_kind kind;
    struct dossier_act act;     /* the approval.commented event */
    uint64_t index;             /* of its record */
    struct tally_hash question; /* the event to which a REVIEW_ANSWER replies */
    const char *file;           /* the file of the artifact that it is about, or NULL */
    const struct document_view *comment; /* its text; NULL unless the request has `documents` */
};

struct review_discussion {
    struct review_message *items; /* the oldest first */
    size_t count;
    size_t unanswered; /* the number of open questions */
    /* The person who asks made the request or registered the version, and somebody else's
     * question is open. */
    bool to_answer;
};

/* ---- the version in use ---- */

/* The other version that is in use in the request's environment. */
struct review_active {
    const struct dossier *facts; /* without its history */
    const char *endpoint;        /* where it is live; NULL if it is only known to be approved */
    struct dossier_texts changes; /* from it to the requested version; see dossier_changes() */
};

/* ---- documents ---- */

struct review_card {
    const struct document_view *view; /* NULL if the registration names no model card */
    bool is_proven;   /* it is present, and verified as a file of the artifact */
    bool is_template; /* nobody has added text to a generated card */
};

/* A comment on an event of the version, outside the request's own discussion. */
struct review_comment {
    struct dossier_act act;           /* that event */
    enum event_type type;             /* of that event */
    const struct document_view *view; /* the comment */
};

/* The change request that an approval request names as its cause. */
struct review_change {
    const char *subject;    /* change/<id> */
    struct dossier_act act; /* the change.requested event */
    const char *model;      /* or NULL; the ledger does not check that it is the version's */
    const char *kind;       /* the word for the kind of change, or NULL */
    const struct document_view *rationale; /* or NULL */
};

/* What people have written about a request and its version. */
struct review_documents {
    struct document_views attached;  /* to the request, apart from its reason */
    struct review_card card;         /* of the version */
    struct review_comment *comments; /* the oldest first */
    size_t comments_count;
    const struct review_change *change; /* or NULL */
    struct review_jobs jobs;            /* empty with `only_concerns` */
};

/* ---- advice, which review_advise() adds for the text ---- */

struct review_people {
    struct dossier_texts names; /* without "principal/" */
    bool is_complete;           /* there is nobody else */
};

enum review_wait { REVIEW_FOR_NOBODY, REVIEW_FOR_VOTES, REVIEW_FOR_PROMOTION };

/* A command is a whole line, or NULL if it is not advised. */
struct review_advice {
    const char *review, *approve, *reject, *promote, *answer;
    const char *approve_group, *promote_group; /* only in the first request of a group */
    /* The vote would count, but the ledger would deny it. This says why, or is "". Otherwise it
     * is NULL. */
    const char *denial;
    enum review_wait waits_for;  /* the next step, if it is another person's */
    struct review_people others; /* who can take it */
};

/* ---- the review ---- */

/* What open and stuck requests have in common. */
struct review_heading {
    struct dossier_act act;    /* the request; zeros and "" for a promotion without one */
    const char *version;       /* model/<name>/version/<version> */
    const char *environment;   /* its name */
    const char *arguments;     /* both as commands take them: "m/1 --environment=production" */
    uint64_t expires_ms;       /* 0 if the request does not expire */
    struct review_vote *votes; /* in the node's order */
    size_t votes_count;
};

/* Requests for one environment, which a command with --conversions answers together. */
struct review_group {
    const char *source; /* MODEL/VERSION that the command names; it may have no request */
    size_t count;       /* at least 2; they are adjacent in the review */
};

/* A request that can still be completed. */
struct review_request {
    struct review_heading heading;
    enum review_turn turn;
    bool is_past;    /* it is described as it was at a decision (decided.h) */
    bool is_renewal; /* it would replace an approval of the version in that environment */
    uint32_t votes_missing;        /* that the policy still requires */
    const char *tier;              /* the risk tier that selects the demands, or NULL */
    struct review_demand *demands; /* met and unmet */
    size_t demands_count;
    struct review_warning *warnings; /* the node's, and then those that follow from `facts` */
    size_t warnings_count;
    bool has_metrics; /* otherwise `metrics` is empty */
    struct review_metrics metrics;
    struct review_discussion discussion;
    const struct review_group *group; /* or NULL; only a list of a `brief` query has groups */
    struct review_advice advice;

    /* These take several queries each, so they are all NULL in a brief review. */
    struct dossier *facts;               /* of the requested version */
    const struct renewal *last_approval; /* NULL if the version was never approved there */
    const struct review_active *active;  /* NULL if no other version is in use */
    /* The diff (diff/diff.h) from the version in use, or from nothing. That of an unchanged
     * renewal compares the version with itself. */
    struct json_t *diff;

    /* These are NULL unless the query is `with_documents`. */
    const struct document_view *reason;       /* NULL if the request gives none */
    const struct review_documents *documents; /* NULL without `facts` */
};

/* A request that can never be completed. */
struct review_stuck {
    struct review_heading heading;
    const char *why;    /* a clause for people */
    bool may_ask_again; /* a new request could succeed */
    const char *advice; /* the command that replaces or withdraws it, or NULL */
};

/* An emergency to review, an erasure that is due, or a recipe to approve. */
struct review_duty {
    enum event_type type; /* of the event that created the task */
    const char *subject;  /* of that event */
    const char *by;       /* its actor; "" for the root keys */
    uint64_t due_ms;      /* when the task is due */
    const char *command;  /* the start of the command line that completes it */
    const char *advice;   /* the whole line, or NULL if it is not advised */
    const char *denial;   /* why the ledger would deny it for now; NULL or "": not known */
};

/* How a kind of task is completed. */
struct review_duty_form {
    enum event_type type, completed_by;
    const char *command, *subject_option;
    const char *required; /* the further options, each after a space */
};

struct review {
    struct review_request *requests; /* the oldest first, but a group stays together */
    size_t requests_count;
    struct review_stuck *stuck; /* the oldest first */
    size_t stuck_count;
    struct review_duty *duties; /* in the node's order */
    size_t duties_count;
    size_t hidden; /* requests that are left out, because the person need not act on them */
    /* Those of them that are not stuck, without facts and documents. */
    struct review_request *unlisted;
    size_t unlisted_count;
    struct expiring_approvals expiring; /* empty unless the caller sets it */
    struct expiring_grants grants;      /* likewise */
    const char *status_command;         /* the caller sets it with `expiring` */
    size_t hidden_tasks;        /* duties and expiries that need nothing from the person */
    struct review_names *names; /* NULL unless the query is `with_documents` */
    struct region *region;      /* holds the review */
};

struct forms;

struct review_query {
    const char *person;      /* principal/<id> of the approver; NULL or "": anyone */
    const char *version;     /* only the requests for this version; or NULL */
    const char *environment; /* only the requests for the environment of this name; or NULL */
    bool all; /* also requests that do not wait for `person`; implied by `version` */
    /* If `version` has no open request in `environment`, list one for promoting it there. */
    bool unrequested;
    /* The review is not shown, and only its warnings, remarks and questions are used. It may
     * then lack the inputs other than the base, and the records since the last approval. */
    bool only_concerns;
    bool without_facts; /* always make a brief review */
    bool brief;         /* make one if several requests are listed, and no version is given */
    /* The review is for a summary. A page then examines more runs, so that it can count them. A
     * list has `only_concerns` instead of being brief, unless it is very long. */
    bool summarised;
    /* The versions of the model, or NULL. With them, `active` is the most similar form of the
     * version in use that may run too. The metrics are still those of the version in use. */
    const struct forms *forms;
    /* Add documents and names. Do not set it for a reader who may not read the document
     * store. */
    bool with_documents;
    const struct documents *store; /* replaces the next two members; or NULL */
    const char *documents;         /* the store's folder; NULL: see documents_choose() */
    struct documents_client *documents_client; /* NULL: the store must be a folder */
};

/* Read a review, which the caller closes. *ret_review is NULL after an error.
 * Errors: those of the client, TALLY_E_NOT_FOUND (the version is not registered),
 * TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err review_read(struct tally_client *client,
                                           const struct review_query *query,
                                           struct review **ret_review, struct tally_diag *diag);
/* Free a review. NULL is accepted. */
void review_close(struct review *review);

/* Return a version and an environment as commands take them. */
const char *review_arguments(const char *version, const char *environment,
                             struct region *region);
/* Return NULL for a task of a newer node. */
const struct review_duty_form *review_duty_form(enum event_type type);
/* Does each request get a review page, instead of an entry in a list? */
bool review_has_pages(const struct review_query *query, const struct review *review);
/* Is it the person's own request in a list, on which only others can vote? */
bool review_is_own_entry(const struct review_query *query,
                         const struct review_request *request);
/* Does the request meet every requirement? */
bool review_meets_policy(const struct review_request *request);
/* Return why a request does not wait for the person who asks, or NULL if it does. */
const char *review_turn_text(enum review_turn turn);
/* Is this the built-in requirement that a node lists only while a finding stops the version? */
bool review_demand_is_finding(const struct review_demand *demand);
/* Does the requirement ask for a number of approvals? */
bool review_demand_is_of_votes(const struct review_demand *demand);
/* Return the vote of principal/<id> on a request, or NULL. */
const struct review_vote *review_vote_of(const struct review_heading *heading,
                                         const char *person);
/* Does the request renew the approval of files that are still in use? See renewal.h. */
bool review_is_unchanged(const struct review_request *request);

#endif
