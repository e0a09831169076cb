/* event_registration - Decodes the parts of a version's registration that no rule uses, and
 * that struct event therefore leaves out.
 *
 * Thread-safe: no shared state. */
#ifndef EVENT_EVENT_REGISTRATION_H
#define EVENT_EVENT_REGISTRATION_H

#include "formats/event/event.h"

/* The summary of an adapter's configuration file. A text is NULL if it is absent. */
struct event_config {
    const char *schema;                    /* the format of the file, such as "peft" */
    struct tally_hash raw_digest;          /* the SHA-256 of the file */
    const char *method;                    /* as written in the file, such as "LORA" */
    const char *base_name, *base_revision; /* hints, which do not identify the base */
    uint32_t rank;                         /* 0 if it is absent */
    bool has_alpha;
    struct decimal alpha;              /* the scaling parameter */
    const char *const *target_modules; /* the adapted modules, sorted */
    size_t target_modules_count;
    const char *target_pattern; /* a regular expression in place of that list */
};

struct event_registration {
    const struct event_config *config; /* NULL if the event has none */
    const char *location;              /* from where the artifact was fetched, or NULL */
};

/* Decode a version.registered event. The result lives in the arena, and borrows nothing from
 * the event. Errors: those of event_decode(). */
TALLY_NODISCARD enum tally_err event_registration(const struct event *event,
                                                  struct arena *arena,
                                                  struct event_registration *ret_registration);

#endif
