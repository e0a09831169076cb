/* page - Generates the HTML page of an evidence pack; internal to the page*.c files.
 *
 * The output depends only on struct pack, including its edition (page_edition.h). All text that
 * comes from the ledger is escaped with html.h. One thread. */
#ifndef PAGE_PAGE_H
#define PAGE_PAGE_H

#include "base/text/out_values.h"
#include "evidence/pack/pack.h"
#include "evidence/page/page_edition.h"
#include "formats/event/event.h"
#include "formats/event/event_values.h"
#include "report/report.h"

struct page_event {
    uint64_t index, time_ms;
    enum event_type type; /* 0: it was cut */
    enum page_group group;
    bool allowed;
    const char *subject;
    uint64_t compromised_since; /* of a key.revoked: the first compromised record */

    /* From edition 2 on; zeros before. */
    const struct page_words *words;        /* NULL: the sentence of its type */
    const char *named;                     /* the value of {named} in `words` */
    const char *environment;               /* of a request or a stage.transitioned */
    const struct event_artifact *artifact; /* of a version.registered that was allowed */
    const char *model;                     /* of a change.requested */
    const char *recipe;             /* of an automatic stage.transitioned: recipe/<name> */
    uint32_t kind;                  /* AttestationKind, or EnvironmentKind */
    const struct event *delegation; /* of a delegation.granted that was allowed */
    uint64_t revoked_by;            /* of such a delegation: the record that revoked it, or 0 */
    bool publishes;                 /* it puts a policy into force; also set in edition 1 */
    bool retracted;                 /* a later record retracted it */
    bool refuted;          /* of an attestation.attached: its signature did not verify */
    bool withdrawn;        /* of a stage.transitioned: a later record withdrew this approval */
    bool corrects_licence; /* of a correction.recorded that was allowed */
    bool decides;          /* it is a decision, although not every event of its type is */
};

struct page {
    FILE *to;
    const struct pack *pack;
    const struct page_edition *edition;
    struct report names;       /* the owners of keys and the names of rules */
    struct arena *scratch;     /* for one record */
    struct page_event *events; /* pack->count */
    struct json_t *hashes;     /* event hash -> position in `events` */
    struct json_t *roots;      /* manifest root -> its version, base model or data set */
    struct json_t *policies;   /* digest -> record that published it */
    struct json_t
        *compromised;      /* key id -> position of the event that reports it compromised */
    struct json_t *people; /* principal -> name */
    uint32_t level;        /* feature level of the record that is being read */
};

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
void page_details(struct page *page, const struct replay_item *item,
                  const struct json_t *details);

/* ---- page_fields.c ---- */

/* Write an enum value or an identifier as words: "roll back" for ROLL_BACK. */
void page_word(FILE *to, const char *word);
void page_count(FILE *to, uint64_t number);                    /* "35,278" */
void page_amount(FILE *to, uint64_t number, const char *unit); /* "35,278 bytes" */
/* Write value * 10^exponent exactly, as a power of ten only if it is very large or small. */
void page_decimal(FILE *to, int64_t value, int64_t exponent);
/* Write a field of the payload or the envelope with its label; `value` is its event JSON. */
void page_field(struct page *page, enum event_type type, const char *name,
                const struct json_t *value);
/* Write a scalar of the payload without a label. */
void page_scalar(struct page *page, enum event_type type, const struct event_value *value);

/* ---- page_meaning.c ---- */

/* Fill the fields of edition 2, for each record in order. Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err page_learn_meaning(struct page *page, const struct event *event,
                                                  struct page_event *to);
/* Return the newest delegation that covers a record which a service signed alone, or NULL. */
const struct page_event *page_delegation_of(const struct page *page,
                                            const struct replay_item *item);
/* Return whether `subject` is another version whose weights the pack's version contains. */
bool page_shares_weights(const struct page *page, const char *subject);

/* ---- page_documents.c ---- */

/* Fill page->people, after all records are indexed. Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err page_learn_names(struct page *page);
enum page_document page_document_kind(const struct page *page,
                                      const struct pack_document *document);
/* Write a link to the document's entry, such as "model card". */
void page_document_link(struct page *page, const struct pack_document *document);
/* Quote the reasons and comments of a record, and link to its other documents. */
void page_quotes(struct page *page, uint32_t position);

/* ---- page.c ---- */

/* Return whether the pack reports that a key was compromised when it signed this record. */
bool page_is_compromised(const struct page *page, const struct record *record);
/* Return an event's position in page->events, or UINT32_MAX if the pack lacks it. */
uint32_t page_find(const struct page *page, const struct tally_hash *event);
/* The same for the record with this index. */
uint32_t page_position(const struct page *page, uint64_t index);
/* Write a record's number as a link to its row. */
void page_number(struct page *page, uint64_t index);
/* Write that link as a reference after a sentence. */
void page_mark(struct page *page, uint64_t index);
/* Write the names of the rules that denied a record; `row` comes from report_event(). */
void page_rules(struct page *page, const struct json_t *row);
/* Decode a record into page->scratch, which is emptied first. */
TALLY_NODISCARD enum tally_err page_item(struct page *page, uint32_t position,
                                         struct replay_item *ret_item);
/* "2026-12-19 22:44:16" */
char *page_time(uint64_t time_ms, char to[OUT_TIME_SIZE]);

/* ---- the parts of the page ---- */

TALLY_NODISCARD enum tally_err page_opening(struct page *page);   /* page_opening.c */
void page_recoveries(struct page *page);                          /* page_opening.c */
TALLY_NODISCARD enum tally_err page_changes(struct page *page);   /* page_changes.c */
void page_documents(struct page *page);                           /* page_documents.c */
TALLY_NODISCARD enum tally_err page_results(struct page *page);   /* page_results.c */
void page_style(const struct page *page);                         /* page_style.c */
TALLY_NODISCARD enum tally_err page_decisions(struct page *page); /* page_decisions.c */
TALLY_NODISCARD enum tally_err page_lineage(struct page *page);   /* page_lineage.c */
void page_timeline(struct page *page);                            /* page_timeline.c */
void page_requirements(struct page *page);                        /* page_requirements.c */

#endif
