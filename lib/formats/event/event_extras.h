/* event_extras - Reads the informational parts of a payload, which struct event omits because
 * no rule uses them. A function that takes an event decodes it again. Thread-safe. */
#ifndef EVENT_EVENT_EXTRAS_H
#define EVENT_EVENT_EXTRAS_H

#include "base/limits.h"
#include "formats/event/event.h"

/* What a training run has used. */
struct event_effort {
    struct decimal compute_flop;
    uint64_t energy_wh;
    uint64_t duration_ms;
};

/* A member is zero or "" if the event does not state it. */
struct event_extras {
    struct event_effort effort;                   /* run.completed, run.failed */
    uint64_t cumulative_ratio_ppm;                /* risk.assessed */
    char claimed_version[LIMIT_SUBJECT_SIZE + 1]; /* deployment.observed */
};

/* Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err event_extras_read(const struct event *event,
                                                 struct event_extras *ret_extras);

/* Receives a text, which is valid during the call. */
typedef void event_text_fn(void *context, const char *text);
/* Visit the texts at any depth of the payload that are not empty, and its values of 32 bytes in
 * hexadecimal. A truncated event has no payload. Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err event_payload_texts(const struct event *event,
                                                   event_text_fn *visit, void *context);

/* Return the static name that a value has in proto/event.proto, such as
 * "MONITORING_KIND_DRIFT". The value must come from a decoded event. */
const char *event_breakglass_action_name(uint32_t action);
const char *event_finding_name(uint32_t finding);
const char *event_monitoring_kind_name(uint32_t kind);

#endif
