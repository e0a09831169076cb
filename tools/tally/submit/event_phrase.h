/* event_phrase - The table of phrases that say what an allowed event did, such as "registered
 * scorer/1", with the step that follows it.
 *
 * A phrase states only what follows from the event at every feature level. It never says what
 * may run, which depends on other records (summary.h). One thread for each region. */
#ifndef SUBMIT_EVENT_PHRASE_H
#define SUBMIT_EVENT_PHRASE_H

#include "formats/event/event.h"
#include "program/region.h"

struct json_t;

/* What an event names only by a hash. A member is NULL if it is unknown. */
struct event_referents {
    const struct event *answered; /* what a withdrawal or a rejection ends */
    const char *live;             /* the version that an activation or a rollback made live */
};

struct event_phrase {
    const char *past;    /* "withdrew a vote ...", without a full stop */
    const char *perfect; /* "withdrawn a vote ...", to follow "have" */
    const char *present; /* "withdraws a vote ..." */
    const char *gerund;  /* "withdrawing a vote ..." */
    const char *next;    /* NULL if no step follows, or if the command's row has it */
};

/* The texts are in the region. They can contain users' text, so print them with out_line(). */
struct event_phrase event_phrase_of(const struct event *event,
                                    const struct event_referents *referents,
                                    struct region *region);
/* Returns the phrase for a signer, which rounds no time and shortens no subject whose kind is
 * not evident. `unsaid` is the event as JSON (event_json_tree()). The function removes from it
 * the fields whose exact values follow from the phrase. */
struct event_phrase event_phrase_exact(const struct event *event,
                                       const struct event_referents *referents,
                                       struct json_t *unsaid, struct region *region);
/* Returns the other forms of a phrase that begins with a verb of the table. */
struct event_phrase event_phrase_from_past(const char *past, struct region *region);

#endif
