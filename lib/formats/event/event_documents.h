/* event_documents - Lists the documents that an event names.
 *
 * A document is a file that stays off the ledger, such as a report. An event names it by its
 * SHA-256, in a payload field whose row has DOCUMENT, or by a salted commitment.
 * Thread-safe. */
#ifndef EVENT_EVENT_DOCUMENTS_H
#define EVENT_EVENT_DOCUMENTS_H

#include "formats/event/event.h"

struct document_id {
    struct tally_hash hash;
    bool salted; /* the hash is a commitment, and not the SHA-256 of the content */
};

struct event_document {
    struct document_id id;
    /* The name of the payload field, such as "report_digest", or the kind of the commitment,
     * such as "file". */
    const char *role;
};

struct event_documents {
    uint32_t count;
    struct event_document *items; /* the payload's fields, followed by the commitments */
};

/* Lists the documents in the arena. A truncated event has none. Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err event_documents(const struct event *event, struct arena *arena,
                                               struct event_documents *ret_documents);
/* Returns the first document with this role, or NULL. */
const struct event_document *event_document(const struct event_documents *documents,
                                            const char *role);

#endif
