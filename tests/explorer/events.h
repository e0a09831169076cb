/* events - A cache of the encoded and decoded events of actions.
 *
 * Encoding an event costs more than deciding it, and a search needs the same ones again and
 * again. An error ends the process. A cache belongs to one thread at a time. */
#ifndef EXPLORER_EVENTS_H
#define EXPLORER_EVENTS_H

#include "explorer/undo_map.h"
#include "explorer/world.h"
#include "support/ledger/ledger_fixture.h"

enum { LISTED_MAX = 6 };

/* All that an event takes from its history. The bytes are the key of the cache, so the struct
 * has no padding, and members that the event does not need are zero. */
struct particulars {
    uint32_t action;     /* its number */
    uint32_t repetition; /* how often the history already has this action */
    uint32_t rotated;    /* the people whose second key it uses */
    uint32_t listed_count;
    uint64_t number; /* a feature level, the version of a policy, or the index of a record */
    uint64_t drafted_ms, until_ms;
    struct tally_hash target, head, policy_digest;
    struct tally_hash listed[LISTED_MAX]; /* votes or registrations */
};

struct events {
    const struct world *world;
    const struct fixture *fixture;
    struct undo_map *cached;
    struct arena *arena, *scratch;
};

/* The world and the fixture are borrowed. */
void events_open(const struct world *world, const struct fixture *fixture,
                 struct events *ret_events);
void events_close(struct events *events);

/* The event is valid until the next call. */
const struct event *events_get(struct events *events, const struct particulars *particulars);

#endif
