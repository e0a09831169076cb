/* page - Generates the HTML page of an evidence pack; private to this folder.
 *
 * A verifier generates a page again and compares it byte for byte, so the output depends only
 * on struct pack, including its edition. A string that is written directly in a .c file is
 * shared by all editions and must not change; to reword one, move it into struct page_texts.
 * The strings of an edition are HTML. All text that comes from the ledger is escaped with
 * html.h. One thread. */
#ifndef PAGE_PAGE_H
#define PAGE_PAGE_H

#include "auditor/evidence/pack/pack.h"
#include "auditor/evidence/pack/pack_service.h"
#include "auditor/evidence/pack/pack_terms.h"
#include "base/text/out_values.h"
#include "client/documents/documents.h"
#include "formats/event/erasure_index.h"
#include "formats/event/event.h"
#include "formats/event/event_values.h"
#include "governance/policy/policy.h"
#include "ledger/replay/replay.h"
#include "program/region.h"

/* ---- the wording of an edition ----------------------------------------------------------- */

enum {
    PAGE_COLUMNS = 4,   /* of the lineage diagram: inputs, runs, versions, endpoints */
    PAGE_TABLES = 3,    /* one for each law or standard */
    PAGE_TYPES_MAX = 6, /* event types for one requirement */
};

/* The category of a record. Each one before PAGE_PEOPLE is a lane of the timeline. */
enum page_group {
    PAGE_MADE,    /* inputs, runs, versions */
    PAGE_JUDGED,  /* tests, assessments, attestations */
    PAGE_DECIDED, /* requests, approvals, stages */
    PAGE_USED,    /* deployments, observations, monitoring */
    PAGE_TROUBLE, /* incidents, emergencies, quarantines, corrections */
    PAGE_PEOPLE,  /* principals, keys, roles, policies */
    PAGE_GROUPS,
};

/* The sentence template for an event type. `did` is the verb for an allowed event, and `wanted`
 * is its infinitive, for a denied one. In `what`, {name} is a field of the payload, "subject"
 * or "named"; a part in [] is omitted when its field is absent. {@name} is a field of
 * page_artifacts_of(). */
struct page_words {
    enum event_type type;
    enum page_group group;
    const char *did, *wanted, *what;
};

/* What a document is, according to the record that names it. The page quotes the first
 * three. */
enum page_document {
    PAGE_REASON,
    PAGE_COMMENT,
    PAGE_RATIONALE,
    PAGE_NAME,
    PAGE_MODEL_CARD,
    PAGE_DATA_SHEET,
    PAGE_ANNEX_IV,
    PAGE_IMPACT,
    PAGE_CONFORMITY,
    PAGE_CONFIGURATION,
    PAGE_TEST_REPORT,
    PAGE_RISK_REPORT,
    PAGE_MONITORING_REPORT,
    PAGE_OTHER_DOCUMENT,
};

/* The documents that are evidence for the requirement with this `where`. */
struct page_documented {
    const char *where;
    uint32_t kinds; /* a set of 1 << enum page_document */
    /* Replaces that of the requirement if the pack has such a document; NULL: it does not. */
    const char *lacks;
};

struct page_requirement {
    const char *where;                     /* the article or section */
    const char *asks;                      /* a summary of the requirement */
    const char *here;                      /* the evidence that records provide */
    const char *lacks;                     /* the evidence that they cannot provide */
    enum event_type types[PAGE_TYPES_MAX]; /* of those records; unused elements are 0 */
};

struct page_table {
    const char *title;
    const struct page_requirement *rows;
    size_t count;
};

/* Headings, labels and paragraphs. */
struct page_texts {
    /* The summary at the top. */
    const char *lead;
    const char *period;
    const char *period_note;
    const char *size;
    const char *contents;
    const char *including;
    const char *completeness;
    const char *completeness_link;
    const char *verify_hint;

    /* pack_tell_complete(); the last two surround "3 of 5". */
    const char *version_complete;
    const char *version_incomplete;
    const char *partly_before;
    const char *partly_after;

    /* The decisions. */
    const char *decisions;
    const char *request;
    const char *evidence;
    const char *approvals;
    const char *no_decisions;
    const char *rules_hint;
    const char *denied_by;

    /* The lineage diagram and the timeline. */
    const char *lineage;
    const char *columns[PAGE_COLUMNS];
    const char *timeline;
    const char *hollow;
    const char *single_columns;
    const char *span_columns;
    const char *lanes[PAGE_PEOPLE];

    /* The records. */
    const char *records;
    const char *times;
    const char *governance;
    const char *compromised;
    const char *decided;
    const char *attempted;
    const char *same_policy;
    const char *same_artifact;
    const char *founders;

    /* The requirements. */
    const char *requirements;
    const char *requirements_note;
    const char *table_head;
    const char *no_such_record;

    /* Completeness and the checkpoint. */
    const char *complete;
    const char *none_complete;
    const char *listed_complete;
    const char *proves;
    const char *findings; /* NULL if the edition has no such paragraph */
    const char *selection;
    const char *checkpoint;
    const char *checkpoint_note;
};

struct page_edition {
    const struct page_words *sentences;
    size_t sentences_count;
    struct page_table tables[PAGE_TABLES];
    const struct page_documented *documented;
    size_t documented_count;
    struct page_texts texts;
};

extern const struct page_edition page_edition_1, page_edition_2;

/* Return the wording of an edition, from 1 to PACK_EDITION. Later editions share the tables of
 * edition 2. */
static inline const struct page_edition *page_edition(uint32_t number)
{
    if (!edition_has(number, EDITION_REVISED_WORDING)) return &page_edition_1;
    return &page_edition_2;
}

/* Return the edition's sentence for an event type, or NULL (page_sentences.c). */
const struct page_words *page_words_of(const struct page_edition *edition,
                                       enum event_type type);

/* ---- the records ------------------------------------------------------------------------- */

/* How a record relates to the pack's version. */
enum page_part {
    PART_NONE,
    PART_OWN,
    PART_RUN,
    PART_INPUT,
    PART_TEST_DATA,
    PART_CHANGE,
    PART_DEPLOYS
};

struct page_event {
    const struct replay_item *item; /* borrowed from the pack */
    uint64_t index, time_ms;
    enum event_type type; /* 0: it was cut */
    enum page_group group;
    bool allowed;
    const char *subject;
    const struct policy *policy; /* that it publishes; or NULL */
    uint64_t policy_version;

    /* From edition 2 on; zeros before. */
    const struct page_words *words;        /* NULL: the sentence of its type */
    const char *named;                     /* the value of {named} in `words` */
    const char *environment;               /* of a request or a stage.transitioned */
    const struct event_artifact *artifact; /* of a version.registered that was allowed */
    const char *recipe;             /* of an automatic stage.transitioned: recipe/<name> */
    uint32_t kind;                  /* AttestationKind, or EnvironmentKind */
    const struct event *delegation; /* of a delegation.granted that was allowed */
    const struct page_event *last_delegation; /* the newest earlier one; or NULL */
    uint64_t revoked_by;   /* of such a delegation: the record that revoked it, or 0 */
    enum page_part part;   /* set by the summary */
    bool publishes;        /* it puts a policy into force; also set in edition 1 */
    bool retracted;        /* a later record retracted it */
    bool refuted;          /* of an attestation.attached: its signature did not verify */
    bool withdrawn;        /* of a stage.transitioned: a later record withdrew this approval */
    bool corrects_licence; /* of a correction.recorded that was allowed */
    bool corrects_class;   /* likewise, from edition 5 on */
    bool decides;          /* it is a decision, although not every event of its type is */

    /* From edition 5 on; NULL before. */
    const struct page_event *retraction; /* of a registration: its newest retraction */
    const struct pack_terms *terms;      /* of an approval, if a status proof has them */
};

struct page {
    FILE *to;
    const struct pack *pack;
    const struct page_edition *edition;
    struct region *region;           /* for the whole page */
    struct arena *scratch;           /* for one record */
    struct page_event *events, *end; /* one for each of pack->records */
    struct json_t *keys;             /* key id -> its owner */
    struct json_t *hashes;           /* event hash -> position in `events` */
    struct json_t *roots;            /* manifest root -> its version, base model or data set */
    struct json_t *policies;         /* digest -> record that published it */
    struct json_t
        *compromised;      /* key id -> position of the event that reports it compromised */
    struct json_t *people; /* principal -> name */
    const struct page_event *last_delegation; /* among the records that were read */
    uint32_t level; /* feature level of the record that is being read */
    /* An error discards the page. TALLY_E_NOT_FOUND discards only the current comparison. */
    enum tally_err err;

    /* While page_changes() runs. */
    struct documents store;
    struct erasure_index erasures;
};

/* Does the page's edition have this behaviour? */
static inline bool page_has(const struct page *page, enum edition_difference difference)
{
    return pack_has(page->pack, difference);
}

/* ---- page_words.c ---- */

enum page_group page_group_of(const struct page *page, const struct event *event);
/* "p7", or "Ada Example (p7)" if the pack has the name; "the root keys" for "". */
void page_actor(struct page *page, const char *actor);
/* "author registered model/m/version/1, built on base/b." */
void page_sentence(struct page *page, const struct replay_item *item);
/* Fill a template, as in struct page_words, with the fields of a record. */
void page_phrase(struct page *page, const struct replay_item *item, const char *what);
bool page_has_field(struct page *page, const struct replay_item *item, const char *name);
/* Write a hash, or the record or subject on this page that it identifies. The manifest root
 * of the subject `about` is written in full. */
void page_hash(struct page *page, const char *hex, const char *about);
/* Write the fields that the sentence omits as a paragraph, if there are any. */
void page_details(struct page *page, const struct replay_item *item);

/* ---- page_fields.c ---- */

/* Write an enum value or an identifier as words: "roll back" for ROLL_BACK. */
void page_word(FILE *to, const char *word);
void page_count(FILE *to, uint64_t number);                    /* "35,278" */
void page_amount(FILE *to, uint64_t number, const char *unit); /* "35,278 bytes" */
/* Write value * 10^exponent exactly, as a power of ten only if it is very large or small. */
void page_decimal(FILE *to, int64_t value, int64_t exponent);
/* Write "auc for sex=female". The group may be empty. Both are decoded from edition 5 on. */
void page_metric_name(struct page *page, const char *name, const char *group);
/* Write a field of the payload or the envelope with its label; `value` is its event JSON. */
void page_field(struct page *page, enum event_type type, const char *name,
                const struct json_t *value);
/* Write a scalar of the payload without a label. */
void page_scalar(struct page *page, enum event_type type, const struct event_value *value);

/* ---- page_meaning.c ---- */

/* Fill the fields of edition 2, for each record in order. */
void page_learn_meaning(struct page *page, const struct event *event, struct page_event *to);
/* Return the newest delegation that covers a record which a service signed alone, or NULL. */
const struct page_event *page_delegation_of(const struct page_event *entry);
/* Return whether `subject` is another version whose weights the pack's version contains. */
bool page_shares_weights(const struct page *page, const char *subject);

/* ---- page_deployments.c, from edition 5 on ---- */

/* Choose the sentences of deployments and aliases, after all records are indexed. */
void page_learn_deployments(struct page *page);
/* Return a subject that has this artifact, or NULL if the pack names none. */
const char *page_version_of(const struct page *page, const struct pack_artifact *artifact);
/* "model/m/version/1", or "the files of model/m/version/1" if that version is not proven. */
void page_artifact(struct page *page, const struct pack_artifact *artifact);
/* Write artifacts of a record. `field` begins with "@named", "@restored" or "@replaced", as in
 * struct pack_change, or with "@former" for the old target of an alias. */
void page_artifacts_of(struct page *page, const struct page_event *entry, const char *field);

/* ---- page_approvals.c, from edition 5 on ---- */

/* Set the terms of approvals and the sentences of votes, after all records are indexed. */
void page_learn_approvals(struct page *page);
/* Write who approved and on which results, as items of a <dl>. */
void page_approval(struct page *page, const char *label, const struct page_event *approval);

/* ---- page_history.c, from edition 7 on ---- */

/* Write a clause of pack_outcome.h as a sentence. */
void page_clause(struct page *page, const char *clause);

/* ---- page_decisions.c ---- */

/* Does such a record change what may run, if it is allowed? */
bool page_is_decision(const struct page_event *event);

/* ---- page_documents.c ---- */

/* Fill page->people, after all records are indexed. */
void page_learn_names(struct page *page);
enum page_document page_document_kind(const struct page *page,
                                      const struct pack_document *document);
/* Write a link to the document's entry, such as "model card". */
void page_document_link(struct page *page, const struct pack_document *document);
/* Quote the reasons and comments of a record, and link to its other documents. */
void page_quotes(struct page *page, const struct page_event *event);

/* ---- page_changes.c, page_artifacts.c ---- */

/* Write two values with an arrow between them, and `absent` for one that is NULL. */
void page_pair(FILE *to, const char *old, const char *new, const char *absent);
/* Return the allowed event that a reference names. If the pack lacks it, set page->err and
 * return NULL. */
const struct event *page_referred(struct page *page, const struct event_ref *ref);
/* Write the comparison of two registered versions, or only its part about their inputs and
 * their training. `from` may be NULL. An error is left in page->err. */
void page_compare(struct page *page, const struct event *from, const struct event *to);
void page_origins(struct page *page, const struct event *from, const struct event *to);
/* Write what a registration and its run claimed, as sentences. */
void page_claims(struct page *page, const struct page_event *registration);

/* ---- page.c ---- */

/* Write a paragraph that names the signers of a record. */
void page_signers(struct page *page, const struct page_event *event);
/* Return whether the pack reports that a key was compromised when it signed this record. */
bool page_is_compromised(const struct page *page, const struct record *record);
/* Return the entry of the event with this hash or index, or NULL if the pack lacks it. */
struct page_event *page_entry(const struct page *page, const struct tally_hash *event);
struct page_event *page_record(const struct page *page, uint64_t index);
/* A loop that declares `each` and points it at every entry, in the order of the log. */
#define PAGE_EACH(page, each)                                                                  \
    for (struct page_event * (each) = (page)->events; (each) < (page)->end; (each)++)
/* Write HTML as printf() does. Nothing is escaped. */
#define page_put(page, ...) ((void)fprintf((page)->to, __VA_ARGS__))
/* Write a record's number as a link to its row, between two pieces of HTML. */
void page_number(struct page *page, const char *before, uint64_t index, const char *after);
/* Write that link as a reference after a sentence. */
void page_mark(struct page *page, uint64_t index);
/* Write what precedes an item of a list in a sentence: nothing, ", " or " and ". */
void page_separator(struct page *page, size_t position, size_t count);
/* Write the names of the rules that denied a record. */
void page_rules(struct page *page, const struct record_decision *decision);
/* Return the record that published this version of the policy, or NULL. */
const struct page_event *page_policy(const struct page *page, uint64_t version);
/* "2026-12-19 22:44:16" */
char *page_time(uint64_t time_ms, char to[OUT_TIME_SIZE]);
/* The same, for a text that lives until the end of the enclosing block. */
#define PAGE_TIME(time_ms) page_time(time_ms, (char[OUT_TIME_SIZE]){""})

/* ---- the parts of the page ---- */

void page_opening(struct page *page);        /* page_opening.c */
void page_styles(struct page *page);         /* page_styles.c */
void page_recoveries(struct page *page);     /* page_opening.c */
void page_history(struct page *page);        /* page_history.c */
void page_account(struct page *page);        /* page_account.c */
void page_other_periods(struct page *page);  /* page_account.c */
void page_service(struct page *page);        /* page_service.c */
void page_changes(struct page *page);        /* page_changes.c */
void page_documents(struct page *page);      /* page_documents.c */
void page_results(struct page *page);        /* page_results.c */
void page_decisions(struct page *page);      /* page_decisions.c */
void page_lineage(struct page *page);        /* page_lineage.c */
void page_timeline(struct page *page);       /* page_timeline.c */
void page_omissions(struct page *page);      /* page_omissions.c */
void page_omissions_hint(struct page *page); /* page_omissions.c */
void page_requirements(struct page *page);   /* page_requirements.c */

#endif
