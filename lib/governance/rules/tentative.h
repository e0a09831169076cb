/* tentative - A write buffer over the state, on which a rule tries the effect of an event
 * before it decides. The writes live in the arena of the state, and are never stored. */
#ifndef GOVERNANCE_RULES_TENTATIVE_H
#define GOVERNANCE_RULES_TENTATIVE_H

#include "base/map.h"
#include "governance/state/entry.h"

/* Set `state`, which is borrowed, and zero the rest. */
struct tentative {
    const struct entries *state;
    MAP_OF(struct bytes) writes; /* by key_text() */
};

/* Entries that read through the buffer and write to it. They borrow it, and list no keys. */
struct entries tentative_entries(struct tentative *tentative);

#endif
