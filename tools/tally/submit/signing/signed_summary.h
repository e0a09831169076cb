/* signed_summary - Tells a signer who does what to whom, and why.
 *
 * The summary is computed from the signed bytes. It begins with the whole event, and removes a
 * field only when a line has stated it; what remains is printed as it is. A new field or type
 * of event is therefore never hidden. Only the fields that identify the event, rather than say
 * what it does, are left to `verbose`: its id, its claimed time, the ledger's id, and the ids
 * of the signers' keys. One thread. */
#ifndef SIGNING_SIGNED_SUMMARY_H
#define SIGNING_SIGNED_SUMMARY_H

#include "output/output.h"
#include "pending/batch_file.h"
#include "submit/event_phrase.h"
#include "submit/signing/signed_documents.h"

struct signed_events {
    const struct event *events;
    uint32_t count;
    const struct event *sequel; /* which the last signer also records; or NULL */
};

static inline struct signed_events signed_events_of(const struct batch_file *file)
{
    return (struct signed_events){file->events, file->count,
                                  file->sequel == NULL ? NULL : file->sequel->events};
}

/* All members are borrowed, and may be zero. */
struct signed_sources {
    struct tally_client *client; /* of the events' ledger, for its policy and earlier events */
    const char *why_unconnected; /* a clause that says why there is none */
    const char *trust_file;
    struct signed_store store;
    bool with_requests; /* name those that a policy ends; the remarks of a dry run do so too */
    bool verbose;       /* also list every field as it is */
};

/* Returns a new JSON array with the lines. It cannot fail: a line says what is unavailable. */
struct json_t *signed_summary(struct signed_events signing,
                              const struct signed_sources *sources, struct region *region);
/* Prints such lines without truncating them. `label` precedes the first, and may be NULL. */
void signed_summary_print(struct output *output, const char *label, const struct json_t *lines);

/* Says in one phrase what the events do, for the messages before and after a signature. */
struct event_phrase signed_headline(const struct event *events, uint32_t count,
                                    struct region *region);

#endif
