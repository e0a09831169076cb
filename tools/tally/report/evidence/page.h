/* page - Generates the HTML page of an evidence pack; internal to the page*.c files.
 *
 * The output depends only on struct pack, including its edition (page_edition.h). All text that
 * comes from the ledger is escaped with html.h. One thread. */
#ifndef EVIDENCE_PAGE_H
#define EVIDENCE_PAGE_H

#include "client/workflow/out_values.h"
#include "formats/event/event.h"
#include "report/evidence/pack.h"
#include "report/evidence/page_edition.h"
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
    const char *environment;               /* of a stage.transitioned */
    const struct event_artifact *artifact; /* of a version.registered that was allowed */
    bool withdrawn; /* of a stage.transitioned: a later record withdrew this approval */
    bool decides;   /* it is a decision, although not every event of its type is */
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
        *compromised; /* key id -> position of the event that reports it compromised */
    uint32_t level;   /* feature level of the record that is being read */
};

/* ---- page_words.c ---- */

enum page_group page_group_of(const struct page *page, const struct event *event);
/* "author", without "principal/"; "the root keys" for "". */
void page_actor(FILE *to, const char *actor);
/* "author registered model/m/version/1, built on base/b." */
void page_sentence(struct page *page, const struct replay_item *item);
/* Write the fields that the sentence omits as a paragraph, if there are any. */
void page_details(struct page *page, const struct replay_item *item,
                  const struct json_t *details);

/* ---- page_meaning.c ---- */

/* Fill the fields of edition 2, for each record in order. Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err page_learn_meaning(struct page *page, const struct event *event,
                                                  struct page_event *to);
/* Return whether `subject` is another version whose weights the pack's version contains. */
bool page_shares_weights(const struct page *page, const char *subject);

/* ---- page.c ---- */

/* Return an event's position in page->events, or UINT32_MAX if the pack lacks it. */
uint32_t page_find(const struct page *page, const struct tally_hash *event);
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

void page_style(FILE *to);                                        /* page_style.c */
TALLY_NODISCARD enum tally_err page_decisions(struct page *page); /* page_decisions.c */
TALLY_NODISCARD enum tally_err page_lineage(struct page *page);   /* page_lineage.c */
void page_timeline(struct page *page);                            /* page_timeline.c */
void page_requirements(struct page *page);                        /* page_requirements.c */

#endif
