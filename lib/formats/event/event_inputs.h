/* event_inputs - Lists the hashes, subjects and keys that an event refers to. Thread-safe. */
#ifndef EVENT_EVENT_INPUTS_H
#define EVENT_EVENT_INPUTS_H

#include "formats/event/event.h"

/* The same value may be passed several times. */
struct event_inputs_visitor {
    void *context;
    void (*hash)(void *context, const struct tally_hash *hash);
    void (*subject)(void *context, const char *subject);
};

/* Visits the hashes of the event's references; the manifest roots of its artifacts, and the
 * content keys (content_key.h) of their primary weights; its environment; and the hashes and
 * subjects at any depth of its payload, also in fields for free text. The hashes of documents
 * (event_documents.h) are left out. A truncated event has no inputs. The arena is scratch
 * space. Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err event_inputs(const struct event *event, struct arena *arena,
                                            const struct event_inputs_visitor *visitor);

/* Visits the public keys that an event introduces. The owner is a principal or "root". */
typedef enum tally_err event_key_fn(void *context, const char *owner, struct bytes key);
TALLY_NODISCARD enum tally_err event_each_key(const struct event *event, event_key_fn *visit,
                                              void *context);

#endif
