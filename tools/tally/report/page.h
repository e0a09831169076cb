/* page - what the records of a pack say, written as HTML: for the files page_*.c.
 *
 * Everything is made of struct pack alone, and the same each time. All that comes from the
 * ledger goes through html.h. What these files write is fixed by pack->edition. One thread. */
#ifndef REPORT_PAGE_H
#define REPORT_PAGE_H

#include "event/event.h"
#include "report/pack.h"
#include "report/report.h"
#include "workflow/out_values.h"

/* What a record is about, for people. */
enum page_group {
    PAGE_MADE,    /* inputs, runs, versions */
    PAGE_JUDGED,  /* tests, assessments, documents */
    PAGE_DECIDED, /* requests, approvals, stages */
    PAGE_USED,    /* deployments, and what was seen of them */
    PAGE_TROUBLE, /* incidents, emergencies, quarantines, corrections */
    PAGE_PEOPLE,  /* who may do what, and the rules */
    PAGE_GROUPS,
};

/* The sentence about a record: `did` of what was allowed, "wanted to `wanted`" of what was
 * denied. In `what`, {name} is a field of the payload, "subject" or "named"; a part in [] is
 * left out when its field is absent. */
struct page_words {
    enum event_type type;
    enum page_group group;
    const char *did, *wanted, *what;
};

struct page_event {
    uint64_t index, time_ms;
    enum event_type type; /* 0: it was cut */
    enum page_group group;
    bool allowed;
    const char *subject;
    uint64_t stolen_since; /* of a key.revoked: the first record that a thief may have signed */

    /* From edition 2 on; zeros before. */
    const struct page_words *words;        /* NULL: the sentence of its type */
    const char *named;                     /* what `words` say for {named} */
    const char *environment;               /* of a stage.transitioned */
    const struct event_artifact *artifact; /* of a version.registered that was allowed */
    bool withdrawn; /* of a stage.transitioned: a later record withdrew this approval */
    bool decides;   /* it is a decision, although not every event of its type is */
};

struct page {
    FILE *to;
    const struct pack *pack;
    struct report names;       /* whose keys are which, and what rules are called */
    struct arena *scratch;     /* for one record */
    struct page_event *events; /* pack->count */
    struct json_t *hashes;     /* event hash -> place in `events` */
    struct json_t *roots; /* manifest root -> the version, base or data set with these bytes */
    struct json_t *policies; /* digest -> record that published it */
    struct json_t *stolen;   /* key id -> place of the event that says so */
    uint32_t level;          /* feature level of the record that is being learnt */
};

/* ---- page_words.c ---- */

enum page_group page_group_of(const struct event *event);
/* "author", without "principal/"; "the root keys" for "". */
void page_actor(FILE *to, const char *actor);
/* "author registered model/m/version/1, built on base/b." */
void page_sentence(struct page *page, const struct replay_item *item);
/* The rest of what it says: names and values, in a paragraph; nothing when there is no more. */
void page_details(struct page *page, const struct replay_item *item,
                  const struct json_t *details);

/* ---- page_meaning.c ---- */

/* Fill the fields of edition 2, for each record in order. Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err page_learn_meaning(struct page *page, const struct event *event,
                                                  struct page_event *to);
/* Is it another version, whose weights the version that the pack is about contains? */
bool page_shares_weights(const struct page *page, const char *subject);

/* ---- page.c ---- */

/* The place of an event in page->events; UINT32_MAX: it is not here. */
uint32_t page_find(const struct page *page, const struct tally_hash *event);
/* The number of a record as a link to its row. */
void page_number(struct page *page, uint64_t index);
/* The same behind a sentence. */
void page_mark(struct page *page, uint64_t index);
/* The names of the rules that denied it, of a row of report_event(). */
void page_rules(struct page *page, const struct json_t *row);
/* Decode a record into page->scratch, which is emptied first. */
TALLY_NODISCARD enum tally_err page_item(struct page *page, uint32_t place,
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
