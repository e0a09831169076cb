/* roots - the root keys of the ledger, and root.rotated.
 *
 * They sign the genesis; from feature level 2 on they also speak for the ledger later, when so
 * many of them as must sign together do: events without an actor are theirs. No policy and no
 * theft of another key stands above them, so they are the way back when those who administer
 * the ledger have lost it. */
#ifndef GOVERN_ROOTS_H
#define GOVERN_ROOTS_H

#include <stdbool.h>
#include <stdint.h>
#include <tally/err.h>

#include "governance/state/entry.h"

struct batch;
struct event;
struct facts;
struct failures;
struct govern;

struct decide_root {
    bool speaks;        /* any event: it has no actor, and enough root keys signed it */
    uint32_t level;     /* any event: the feature level in force */
    bool previous_is;   /* root.rotated: it names what set the present keys */
    bool signed_by_new; /* and enough of the new keys signed it, too */
    bool supported;     /* ledger.upgraded: every voter said that it knows the level */
};

/* The public key behind a signature on an event without an actor. */
TALLY_NODISCARD enum tally_err roots_find_key(const struct entries *entries,
                                              const struct event *event,
                                              const struct tally_hash *key_id, bool *ret_found,
                                              uint8_t ret_public_key[32]);
/* Is this event without an actor signed by so many root keys as must sign together, and by
 * nobody else? Error: TALLY_E_SIGNERS. */
TALLY_NODISCARD enum tally_err roots_authentic(const struct entries *entries,
                                               const struct event *event,
                                               const struct batch *batch);

TALLY_NODISCARD enum tally_err roots_gather(const struct entries *entries,
                                            const struct batch *batch,
                                            const struct event *event,
                                            struct decide_root *ret_facts);
/* Root keys do what admins may, and change themselves. No role and no policy is asked. */
void roots_decide_may(const struct event *event, struct failures *failures);
/* The rules of root.rotated and ledger.upgraded. */
void roots_decide(const struct decide_root *root, const struct event *event,
                  struct failures *failures);
TALLY_NODISCARD enum tally_err roots_change(struct govern *govern, const struct event *event);

#endif
