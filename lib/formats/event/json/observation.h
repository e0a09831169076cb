/* observation - Builds the event with which an observation starts or stops. Thread-safe. */
#ifndef JSON_OBSERVATION_H
#define JSON_OBSERVATION_H

#include <stdbool.h>
#include <stdint.h>

#include "base/arena.h"

struct observation_change {
    const char *ledger_id, *manifest_root; /* in hexadecimal */
    const char *endpoint;                  /* a subject */
    const char *replica;                   /* "" if the observation names none */
    uint64_t observed_ms;
    bool stopped;
    bool from_files; /* the caller has hashed the artifact's files */
    /* These are omitted below level 8, and if they are 0 or NULL. */
    const char *gate_mode; /* the name of a GateMode */
    uint64_t renew_within_ms, claimed_time_ms;
};

/* Return the event for tally_batch_sign() as JSON text in the arena, or NULL without memory.
 * It has only the fields that this feature level knows. A stop needs level 5. */
const char *observation_event(const struct observation_change *change, uint32_t level,
                              struct arena *arena);

#endif
