/* item - What the inventory states about one model, and its forms as JSON, text and CSV.
 *
 * model_inventory_read() fills the structures, and owns their memory. Times are in milliseconds
 * since 1970, and an index is that of a record. Thread-safe: no shared state. */
#ifndef INVENTORY_ITEM_H
#define INVENTORY_ITEM_H

#include <stdio.h>
#include <tally/eligibility.h>

#include "auditor/review/people.h"
#include "governance/eligibility/provenance.h"
#include "governance/policy/policy_words.h"
#include "output/output.h"

struct json_t;

/* ---- a version ---- */

enum model_input_kind { MODEL_INPUT_VERSION, MODEL_INPUT_BASE, MODEL_INPUT_DATASET };

/* Something that a version is built from. */
struct model_input {
    const char *subject;        /* of the version, base or data set */
    enum model_input_kind kind; /* which of those it is */
    enum provenance_link link;  /* who named it as an input */
    struct names licences;      /* that apply to it; "" is one that is not stated */
};

/* The result that represents an evaluation suite (ledger/views/judged_results.h). */
struct model_evaluation {
    enum policy_evidence_kind category; /* of the suite */
    const char *suite;                  /* its name */
    const char *outcome;                /* as in struct judged_suite */
    const char *missed_threshold;       /* as text, or NULL */
    uint64_t index, time_ms;            /* of its record */
};

/* A monitoring breach that has not ended. */
struct model_breach {
    enum policy_monitoring kind;  /* what was monitored */
    const char *endpoint;         /* where it was reported */
    const char *missed_threshold; /* as text, or NULL */
    uint64_t index;               /* of the report */
};

/* What the rules find for the version that a use is checked as. */
struct model_facts {
    bool known;                   /* false: no version has the artifact, and the rest is zero */
    uint64_t approval_expires_ms; /* it may have passed; 0: there is no expiry or no approval */
    enum policy_tier tier;        /* the highest of its model, assessments and sources */
    uint8_t data_class;           /* enum policy_class; 0: unknown */
    const char *hosted;           /* the identifier of a hosted model, or NULL */

    struct model_input *inputs; /* in the order of its provenance */
    uint32_t inputs_count;
    struct model_evaluation *evaluations; /* one for each suite */
    uint32_t evaluations_count;
    struct model_breach *breaches; /* of its weights, at any endpoint */
    uint32_t breaches_count;
};

/* ---- a use ---- */

/* The monitoring of an artifact at an endpoint (report/monitoring.h). */
struct model_monitoring {
    uint64_t due_ms; /* when the next report is due; 0: the use is not at an endpoint */
    bool overdue;    /* that time has passed */

    bool has_report;             /* the members below describe the newest one */
    enum policy_monitoring kind; /* what was monitored */
    uint32_t outcome;            /* MonitoringOutcome, as the ledger judges it */
    uint64_t period_end_ms;      /* the end of the period that it covers */
    uint64_t index, time_ms;     /* of its record */
};

enum model_use_kind {
    MODEL_USE_SERVING,
    MODEL_USE_APPROVED,   /* for an environment in which it does not serve */
    MODEL_USE_REGISTERED, /* the newest version of a model that has no other use */
};

/* A version or an artifact in one place. */
struct model_use {
    enum model_use_kind kind;        /* why it is listed */
    const char *version;             /* NULL: no version has the artifact */
    struct tally_hash manifest_root; /* of the artifact */
    struct model_facts facts;        /* about the version */
    struct names incidents;          /* the subjects of the open ones that concern this use */
    bool ended;                      /* it is only registered, and is revoked or retired */

    /* These are NULL or zero if it is only registered. */
    const char *environment;           /* its name */
    uint64_t since_ms;                 /* of its deployment, observation, alias or approval */
    const struct tally_answer *answer; /* of `tally check` */
    uint64_t approved_ms;              /* of the approval that the answer names; 0: none */

    /* These are NULL or zero unless it serves. */
    enum tally_serving_how how; /* the way in which it serves */
    const char *endpoint;       /* endpoint/<name>; NULL for an alias */
    const char *alias;          /* model/<name>@<alias>; NULL for an endpoint */
    uint64_t observed_ms;       /* of its newest observation there; 0: none */
    uint64_t overdue_since_ms;  /* since when every observation there is overdue; or 0 */
    uint64_t stopped_ms;        /* since when a refused deployment is observed stopped; or 0 */
    bool differs;               /* the endpoint serves something that is not deployed */
    struct model_monitoring monitoring; /* at the endpoint */
};

/* ---- a model ---- */

enum model_status {
    MODEL_REFUSED,    /* it serves something that may not run */
    MODEL_SERVING,    /* everything that it serves may run */
    MODEL_APPROVED,   /* nothing serves, but a version may run */
    MODEL_INELIGIBLE, /* nothing serves, and none of its approved versions may run */
    MODEL_REGISTERED, /* it has versions, but no approval */
    MODEL_EMPTY,      /* it has no version */
};

/* Whether somebody can act as a model's owner, or else why not. */
enum model_owner_state {
    MODEL_OWNER_ACTIVE,
    MODEL_OWNER_UNREGISTERED,
    MODEL_OWNER_SUSPENDED,
    MODEL_OWNER_KEYS_REVOKED,
};

enum model_purpose_state {
    MODEL_PURPOSE_NONE,
    MODEL_PURPOSE_PRESENT,
    MODEL_PURPOSE_ERASED,
    MODEL_PURPOSE_OUT_OF_SCOPE, /* the document is not for this reader */
    MODEL_PURPOSE_UNAVAILABLE,
};

/* The newest note of the kind `purpose` about a model. */
struct model_purpose {
    enum model_purpose_state state; /* whether it has a text, or else why not */
    const char *text;               /* inert (base/text/inert.h); NULL unless it is present */
    bool truncated;                 /* the document is longer */
    bool has_hash;                  /* a note was found */
    struct tally_hash hash;         /* of its document */
};

/* An open incident. */
struct model_incident {
    const char *subject;       /* incident/<name> */
    const char *about;         /* a subject, or NULL */
    uint8_t severity;          /* its newest Severity */
    uint64_t index, opened_ms; /* of the record that opened it */
};

/* An owner or an approver. */
struct model_person {
    const char *principal;        /* principal/<id> */
    enum people_name_state state; /* whether it has a name, or else why not */
    const char *name;             /* NULL unless it is present */
};

/* Something that somebody must do. */
struct model_action {
    const char *cause; /* one of the words of InventoryAction in docs/reference/openapi.json */
    const char *subject;     /* the version, endpoint, incident or model that it concerns */
    const char *command;     /* the user replaces the words in capitals */
    const char *purpose;     /* what the command achieves */
    const char *verb;        /* the name of that command, such as "request" */
    const char *environment; /* of the use that it concerns; NULL if it concerns none */
};
struct model_actions {
    uint32_t count;
    struct model_action *items;
};

/* A model, or the artifacts that serve but belong to no model. */
struct model_item {
    /* These are NULL or zero for the artifacts of no model. */
    const char *model;                  /* model/<name> */
    const char *name;                   /* its display name */
    const char *owner;                  /* principal/<id> */
    enum model_owner_state owner_state; /* at the inventory's moment */
    enum policy_tier tier;              /* its own; a higher one can apply to a use */
    uint64_t created_ms;                /* of the record that created it */
    bool archived;                      /* a record has ended it */
    struct model_purpose purpose;       /* from the document store */
    uint32_t versions_count;            /* including those that have ended */

    enum model_status status; /* a summary of all its uses */
    uint32_t serving_count;   /* the uses that serve, including omitted ones */
    uint32_t refused_count;   /* those of them that may not run */
    uint32_t older_approvals; /* superseded approvals that may not run, which are no uses */
    uint32_t uses_omitted;    /* the uses beyond the limit of the page */

    struct model_actions actions; /* it needs attention if it has any */

    struct model_use *uses; /* those that serve but may not run come first */
    uint32_t uses_count;
    struct model_incident *incidents; /* that concern the model or any of its uses */
    uint32_t incidents_count;
    struct model_person *people; /* its owner and the approvers of `uses`, each once */
    uint32_t people_count;
};

/* ---- item.c: what the three forms share ---- */

/* Returns the element of `people` for this principal, or NULL. */
const struct model_person *model_item_person(const struct model_item *item,
                                             const char *principal);
/* Has it an answer, and is that a yes? */
bool model_use_may_run(const struct model_use *use);
/* Returns its answer as a sentence, or that the version has ended, or else "". */
const char *model_use_why(const struct model_use *use);

/* These return the released words, which are static. */
const char *model_use_word(const struct model_use *use);
const char *model_owner_word(enum model_owner_state state);
const char *model_purpose_word(enum model_purpose_state state);
const char *model_severity_word(uint8_t severity);
const char *model_outcome_word(uint32_t outcome);

/* ---- item_json.c ---- */

/* Return a new InventoryModel of docs/reference/openapi.json, or only its array `uses`. They
 * return NULL if any part cannot be made. */
struct json_t *model_item_json(const struct model_item *item);
struct json_t *model_item_uses_json(const struct model_item *item);

/* ---- item_print.c ---- */

/* Prints an item for people. */
void model_item_print(struct output *output, const struct model_item *item);

/* ---- item_csv.c ---- */

struct csv;

/* Write the beginning of the file, and the rows of an item. Errors stay in the stream. */
void model_item_csv_header(struct csv *csv);
void model_item_csv(struct csv *csv, const struct model_item *item, uint64_t moment_ms);

#endif
