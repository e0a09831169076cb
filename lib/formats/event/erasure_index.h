/* erasure_index - An index of the erasures in a log. It decides whether a document is erased.
 *
 * An erasure applies to one event's reference to a document, as it does in the ledger's rules.
 * The reference is erased if an erasure.requested targets the event, and an erasure.executed of
 * that request lists the document's hash. Other events that name the same document are not
 * affected. All three events have the same subject. One thread at a time. */
#ifndef EVENT_ERASURE_INDEX_H
#define EVENT_ERASURE_INDEX_H

#include "formats/event/event.h"

struct json_t;

/* A zeroed struct is an empty index. */
struct erasure_index {
    struct json_t *requests;   /* target event -> the array of its requests, all in hex */
    struct json_t *executions; /* "REQUEST DOCUMENT" in hex -> the index of the record */
};

/* Adds an allowed event and the index of its record, in any order. Events other than erasures
 * are ignored. Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err erasure_index_add(struct erasure_index *erasures,
                                                 uint64_t record, const struct event *event);
/* Is the event's reference to the document erased? If so, and `ret_record` is not NULL, it
 * receives the index of the erasure.executed record. */
bool erasure_index_find(const struct erasure_index *erasures, const struct tally_hash *event,
                        const struct tally_hash *document, uint64_t *ret_record);
void erasure_index_free(struct erasure_index *erasures);

#endif
