/* dossier - The facts about a version that an approver needs.
 *
 * The facts are unverified responses of a node. A dossier, with everything that it points to,
 * lives in the caller's region. A "word" is the name of a value in proto/event.proto or in a
 * node's response, such as "quality"; a newer node may send words that are unknown here.
 * dossier_json.h makes the released JSON, and dossier_print.h the text. One thread. */
#ifndef REVIEW_DOSSIER_H
#define REVIEW_DOSSIER_H

#include <tally/client.h>
#include <tally/err.h>

#include "auditor/diff/records.h"
#include "auditor/review/document_view.h"
#include "formats/event/event_registration.h"
#include "program/region.h"

/* A list of texts. */
struct dossier_texts {
    const char **items;
    size_t count;
};

/* Who recorded an event, and when. */
struct dossier_act {
    const char *by;          /* principal/<id>; "" for the root keys */
    uint64_t time_ms;        /* the time of the record */
    struct tally_hash event; /* the hash of the event */
    struct tally_hash job;   /* its commitment to a job document, or zeros; see jobs.h */
};

/* An act whose event states a cause. */
struct dossier_decision {
    struct dossier_act act;
    const char *cause; /* a word, or NULL */
};

/* ---- inputs ---- */

/* How a version comes to have an input. */
enum dossier_link {
    DOSSIER_LINK_DIRECT,     /* the version or its run names it */
    DOSSIER_LINK_SOURCE,     /* it is an input of `from`, which the version is made from */
    DOSSIER_LINK_DERIVED,    /* the data set `from` is derived from it */
    DOSSIER_LINK_ATTRIBUTED, /* the ledger attributes it to these weights, or to an input's */
};

/* An attestation of a data set or a base. */
struct dossier_attestation {
    struct dossier_act act;
    const char *kind;         /* a word, such as "data_quality" */
    const char *check;        /* the name of a quality check; NULL for the other kinds */
    const char *result;       /* the word for a check's result, or else for the verdict */
    bool has_failed;          /* the check, or the verification of the signature */
    struct tally_hash digest; /* of the attested document */
};

/* The attestations that input_evidence.h selects, the newest first. */
struct dossier_evidence {
    struct dossier_attestation *items;
    size_t count;
    bool is_partial; /* older ones were not read */
};

/* A base, a data set or a source version. */
struct dossier_input {
    const char *subject;
    const char *state;                /* as text for people (subject_state.h) */
    enum dossier_link link;           /* its shortest connection to the version */
    const char *from;                 /* the input through which it is inherited, or NULL */
    struct dossier_evidence evidence; /* empty for a version, and with `only_base` */
};

/* Inputs, the nearest first. */
struct dossier_inputs {
    struct dossier_input *items;
    size_t count;
};

/* What is stated about an input: its licence, or its data class. */
struct dossier_statement {
    const char *input;     /* its subject */
    const char *value;     /* NULL if no licence is recorded */
    const char *stated_by; /* the subject whose registration states the value, or NULL */
};

/* A retracted registration that has content of the version or of an input. */
struct dossier_retraction {
    const char *subject;          /* the retracted subject */
    const char *content_of;       /* the version or the input that has its content */
    struct dossier_act act;       /* the retraction */
    uint64_t index;               /* of the retraction's record */
    struct dossier_texts signers; /* the principals who signed the retraction */
    bool is_void;                 /* it depends on a compromised key, so the claims apply */

    /* What the registration claimed. A text is NULL if it made no such claim. */
    const char *model, *licence, *data_class;
    struct dossier_texts inputs;
    struct dossier_texts input_states; /* "SUBJECT: STATE" for those that are not fine */

    struct tally_hash reason_digest;    /* of the document that gives the reason */
    const struct document_view *reason; /* NULL until dossier_retractions_explain() */
};

/* ---- results ---- */

/* The overall value of a metric. */
struct dossier_metric {
    const char *name;
    struct decimal value;
};

/* An evaluation, a risk assessment or an attestation. */
struct dossier_result {
    struct dossier_act act;
    const char *version;  /* the other name under which it was recorded, or NULL */
    const char *kind;     /* the word for the category or the kind of attestation, or "risk" */
    const char *recorded; /* the word for the result, the verdict or the tier in the event */

    /* Only an evaluation has these. */
    const char *suite;              /* NULL for other results */
    struct tally_hash suite_digest; /* of its tests */
    uint64_t samples;               /* that were scored; 0 if unknown */
    const char *measured_model;     /* as the result file names it, or NULL */
    bool may_be_other_model;        /* the recorder's client doubted that it is this version */
    struct dossier_metric *metrics;
    size_t metrics_count;

    /* The node's judgement, as in struct tally_version_result, but with NULL for "". Only an
     * evaluation has an `outcome`. */
    const char *artifact, *note, *outcome;
    bool counts, blocks;

    /* The event's documents, which only a review looks up. */
    bool has_documents;
    struct document_views documents;

    /* The signer of an attestation with a valid signature, which only a review looks up. The
     * names are those of crypto/x509/holder.h. */
    struct dossier_texts signer_identities;
    const char *signer_issuer; /* NULL if no signer is named */
    const char *signer_note;   /* why none is named; or NULL */
};

/* Results, the oldest first. */
struct dossier_results {
    struct dossier_result *items;
    size_t count;
};

/* ---- the history of the weights ---- */

/* One evaluation in the history of a suite. */
struct dossier_run {
    struct dossier_result result;
    const char *missed; /* why it is a miss, as text for people; NULL if it is none */
    bool is_retracted;
    struct dossier_decision retraction; /* if `is_retracted` */
};

/* The evaluations of the version's artifact and of its weights with one suite. */
struct dossier_suite {
    const char *kind, *name;  /* the `kind` and the `suite` of its results */
    struct dossier_run *runs; /* the oldest first; at least one */
    size_t runs_count;
    size_t omitted;           /* older runs that were examined, but are not listed */
    size_t misses;            /* among the listed and the omitted runs */
    const char *last_miss;    /* `missed` of the newest miss, or NULL */
    bool last_miss_is_stated; /* only its recorded verdict makes it a miss */
    bool passed_after_misses; /* a run that can be taken for a pass follows a miss */
    bool is_partial;          /* it may have still older runs, which no number includes */
};

enum dossier_setback_type {
    DOSSIER_REJECTED,
    DOSSIER_REQUEST_WITHDRAWN,
    DOSSIER_APPROVAL_WITHDRAWN,
    DOSSIER_QUARANTINED,
    DOSSIER_REVOKED,
};

/* An earlier decision against the version, or against another with its weights. */
struct dossier_setback {
    enum dossier_setback_type type;
    struct dossier_decision decision;
    const char *environment;    /* of the request or the approval that it ended, or NULL */
    const char *version;        /* the other name under which it was recorded, or NULL */
    bool is_released;           /* it is a quarantine that has ended */
    struct dossier_act release; /* if `is_released` */
};

/* Another version with the same weights, or with the weights that prompts are for. */
struct dossier_relative {
    const char *version;
    struct tally_hash manifest_root;
};

struct dossier_history {
    struct dossier_relative *same_weights; /* the other names that both lists below cover */
    size_t same_weights_count;
    struct dossier_setback *setbacks; /* the oldest first */
    size_t setbacks_count;
    struct dossier_suite *suites; /* sorted by kind and name */
    size_t suites_count;
};

/* ---- the dossier ---- */

/* See struct tally_named_author. */
struct dossier_named_author {
    const char *principal;
    const char *named_by; /* NULL: it is a party to the completion of a run */
};

struct dossier {
    const char *version;                        /* model/<name>/version/<version> */
    struct dossier_act registration;            /* the event that registered it */
    struct dossier_texts authors;               /* the principals that count as its authors */
    struct dossier_named_author *named_authors; /* those among them who are only named */
    size_t named_authors_count;

    struct tally_hash manifest_root;   /* of its artifact */
    const char *kind;                  /* a word, such as "adapter" */
    const char *run;                   /* the subject of the run that it names, or NULL */
    const char *hosted;                /* its identifier at a provider, or NULL */
    const char *location;              /* from where its author fetched it, or NULL */
    bool has_pickle;                   /* a file can run code when it is loaded */
    const struct event_config *config; /* of an adapter, or NULL */
    bool inherits_config; /* `config` is that of the version that its prompts are for */

    const struct dossier_input *base;   /* the base that it names, or NULL */
    struct dossier_inputs sources;      /* the source versions and the other bases */
    struct dossier_inputs data;         /* the data sets */
    const char *inputs_incomplete;      /* why it may have further inputs, or NULL */
    struct dossier_statement *licences; /* of the bases and data sets */
    size_t licences_count;
    const char *data_class;                 /* the word for the class of all its data */
    struct dossier_statement *data_classes; /* of each data set */
    size_t data_classes_count;
    struct dossier_retraction *retractions; /* the oldest first */
    size_t retractions_count;

    struct dossier_results results;       /* the one that represents each kind and suite */
    struct dossier_results other_results; /* the rest, which can include blocking failures */
    size_t results_omitted;               /* older results that are in neither list */
    uint64_t judged_size; /* the lists have all open failures before this record */
    struct dossier_decision *rejections; /* of its own requests, the oldest first */
    size_t rejections_count;

    bool has_history; /* otherwise `history` is empty */
    struct dossier_history history;

    struct dossier_texts limits; /* sentences that say which lists may be incomplete, and why */
    const char *limit_of_runs;   /* the one among them about old runs, or NULL */
};

/* Read the dossier of a version, with its results judged for `environment`, which may be NULL.
 * `with_history` takes a search of the ledger, which the older version of a comparison does not
 * need. The arena of `records` may be reset afterwards. *ret_dossier is NULL after an error.
 * Errors: those of the client, TALLY_E_NOT_FOUND, TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err dossier_read(struct records records, const char *version,
                                            const char *environment, bool with_history,
                                            struct region *region,
                                            struct dossier **ret_dossier);

struct dossier_query {
    const char *version, *environment;
    bool with_history;
    bool only_base;   /* leave `sources` and `data` empty, which take requests for each input */
    bool counts_runs; /* examine thousands of the version's runs, instead of hundreds */
    /* The node's response for this version and environment, if the caller has it; or NULL. */
    const struct tally_approvals_result *known;
};
/* Like dossier_read(), with more options. */
TALLY_NODISCARD enum tally_err dossier_read_query(struct records records,
                                                  const struct dossier_query *query,
                                                  struct region *region,
                                                  struct dossier **ret_dossier);

/* Append a printf-style text to a list. */
#define dossier_texts_add(texts, region, ...)                                                  \
    REGION_APPEND(region, (texts)->items, (texts)->count, region_printf(region, __VA_ARGS__))

/* Return the act of a record. */
struct dossier_act dossier_act_of(const struct history_event *item, struct region *region);

/* Return a text such as "quality nightly: 370 runs, 5 misses". */
const char *dossier_suite_counts(const struct dossier_suite *suite, struct region *region);
/* Return the warning about a suite that has `passed_after_misses`. */
const char *dossier_suite_warning(const struct dossier_suite *suite, struct region *region);

/* Return the result that represents a kind and a suite, or NULL. `suite` may be NULL. */
const struct dossier_result *dossier_result_find(const struct dossier *dossier,
                                                 const char *kind, const char *suite);
/* Return a static remark if the event is a failure that does not block the version, or NULL. It
 * is also NULL unless the event is before `judged_size`. */
const char *dossier_ended_failure_note(const struct dossier *dossier,
                                       const struct history_event *item);
/* Return the result's metric with this name, or NULL. */
struct dossier_metric *dossier_metric_find(const struct dossier_result *result,
                                           const char *name);

enum { DOSSIER_DECIMAL_SIZE = 96 };
/* Print a number as "0.93", or as "12e3" if its exponent is positive or it is tiny. Returns
 * `to`. */
const char *dossier_decimal(struct decimal number, char to[DOSSIER_DECIMAL_SIZE]);
/* The same as an expression, for a text that lives until the end of the enclosing block. */
#define DOSSIER_DECIMAL(number) dossier_decimal(number, (char[DOSSIER_DECIMAL_SIZE]){""})

#endif
