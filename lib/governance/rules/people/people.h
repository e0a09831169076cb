/* people - principals, their keys and their roles: principal.*, key.*, role.*; and whether
 * those may act whose event it is, whatever it is about. */
#ifndef GOVERN_PEOPLE_H
#define GOVERN_PEOPLE_H

#include <stdbool.h>
#include <tally/err.h>

#include "governance/state/people.h"

struct decide_facts;
struct event;
struct facts;
struct failures;
struct govern;

struct decide_key {
    bool enrolled, revoked;
    bool of_subject;  /* its principal is the subject of the event */
    bool unconfirmed; /* and rests on a stolen one */
    uint64_t enrolled_index, revoked_index;
    uint64_t stolen_since; /* the record from which on it is said to be; UINT64_MAX: none */
};

/* A principal that the event speaks of. */
struct decide_principal {
    bool registered;
    const struct held_role *roles;
    uint32_t roles_count;
};

struct decide_trust {
    bool suspended;     /* any event: its actor is, or who it acts for */
    bool subject_is;    /* principal.suspended, .reinstated: its subject is suspended, ... */
    bool subject_by_it; /* ... by the event that principal.reinstated names */
    bool new_key_known; /* key.rotated: the new key is enrolled already */
    bool keys_full;     /* key.enrolled: the principal has all the keys that one can have */
    bool unasked;       /* key.enrolled: of a person who had one, and who does not sign */
    bool lock_out;      /* too few would be left who can publish policies */
    bool unconfirmed;   /* any event: its actor, or a key that signed, rests on a stolen key */
    bool too_deep;      /* it rests on more keys than are kept */
};

/* May those act whose event it is? What rests on a stolen key does not count. */
TALLY_NODISCARD enum tally_err people_gather_parties(const struct entries *entries,
                                                     const struct event *event,
                                                     struct facts *facts);
/* The principal that an event speaks of is facts->target. */
TALLY_NODISCARD enum tally_err people_gather_target(const struct entries *entries,
                                                    const char *principal, struct facts *facts);
TALLY_NODISCARD enum tally_err people_gather(const struct entries *entries,
                                             const struct event *event, struct facts *facts);
/* Does an event that takes something from an officer leave enough of them? After the others. */
TALLY_NODISCARD enum tally_err people_gather_left(struct govern *govern,
                                                  const struct event *event,
                                                  struct facts *facts);
/* The rules of principal.suspended and .reinstated, key.* and role.*. */
void people_decide(const struct decide_facts *facts, const struct event *event,
                   struct failures *failures);
TALLY_NODISCARD enum tally_err people_change(struct govern *govern, const struct event *event,
                                             struct facts *facts);

#endif
