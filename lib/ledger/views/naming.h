/* naming - The index that decides what a principal is called, and whether a document is erased.
 *
 * The event principal.named commits to a salted document that holds only the name. The newest
 * such event of a principal counts, and an older name is never used instead. It does not count
 * if a key of its actor was later declared compromised since that record or an earlier one.
 *
 * The ledger has only the commitment, so the text comes from a document store
 * (review/people.h). The index reads no state, and needs only the events of a subject.
 * One thread at a time. */
#ifndef VIEWS_NAMING_H
#define VIEWS_NAMING_H

#include "base/map.h"
#include "formats/event/erasure_index.h"
#include "formats/event/event_documents.h"

/* What the events about one subject say. */
struct naming_facts {
    bool loaded;
    /* Of its newest principal.named: */
    const char *actor; /* NULL: there is none */
    uint64_t index;
    struct tally_hash event, document;
    struct naming_compromise *compromises; /* of its keys, as a linked list */
};

/* A zeroed struct is an empty index, to which the caller adds the events of the whole log. A
 * caller that has a record index sets `load` instead, and only what a question needs is
 * read. */
struct naming_index {
    /* Passes the allowed events about this subject to naming_add(). */
    enum tally_err (*load)(void *context, struct naming_index *index, const char *subject);
    void *context;
    /* The first failure of a question. After it, nobody has a name and every document is
     * erased. */
    enum tally_err err;

    MAP_OF(struct naming_facts) subjects;
    struct erasure_index erasures;
    struct arena *arena; /* NULL until it is needed */
};
void naming_free(struct naming_index *index);

/* The types of the events that the index reads. They end with 0. */
extern const enum event_type naming_types[];
/* Adds an allowed event and the index of its record, in any order. Events of other types are
 * ignored. Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err naming_add(struct naming_index *index, uint64_t record,
                                          const struct event *event);

struct naming {
    enum { NAMING_NONE, NAMING_ERASED, NAMING_RECORDED } state;
    struct document_id document; /* that holds a recorded name */
};
/* What is principal/<id> called? */
struct naming naming_find(struct naming_index *index, const char *principal);
/* Is this event's reference to the document erased? See erasure_index.h. */
bool naming_is_erased(struct naming_index *index, const struct event *event,
                      const struct tally_hash *document);
/* Do the first `size` records say that a key of `actor` was compromised at `record`? */
bool naming_is_compromised(struct naming_index *index, const char *actor, uint64_t record,
                           uint64_t size);

#endif
