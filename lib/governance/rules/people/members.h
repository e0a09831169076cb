/* members - ledger.member_changed and ledger.upgraded: who carries the ledger, and by which
 * feature level.
 *
 * An event authorises a change, and works out the Config that follows from it; a CONFIG block
 * with exactly that Config puts it in force. */
#ifndef GOVERN_MEMBERS_H
#define GOVERN_MEMBERS_H

#include <stdbool.h>
#include <stdint.h>

#include "governance/state/entry.h"

struct event;
struct facts;
struct failures;
struct govern;

/* ledger.member_changed: what the change would come to. */
struct decide_change {
    bool version_next; /* it is for the Config after the present one */
    bool pending;      /* another change waits to be carried out */
    bool valid;        /* the members that result are ones a ledger can have */
    bool policy_valid; /* and so is the publication policy for them */
};

TALLY_NODISCARD enum tally_err members_gather(struct govern *govern, const struct event *event,
                                              struct facts *facts);
void members_decide(const struct decide_change *change, struct failures *failures);
/* The Config waits for the leader. */
TALLY_NODISCARD enum tally_err members_change(struct govern *govern, const struct event *event,
                                              const struct facts *facts);
/* This Config is in force, if it is, byte for byte, the one that waits. */
TALLY_NODISCARD enum tally_err members_carry_out(const struct entries *entries,
                                                 struct bytes config, bool *ret_done);
/* The id that the next new member gets: none is ever used again. */
TALLY_NODISCARD enum tally_err members_next(const struct entries *entries, uint32_t *ret_id);

/* ledger.upgraded: did every voter sign that its tallyd knows the level? */
TALLY_NODISCARD enum tally_err members_gather_support(struct govern *govern,
                                                      const struct event *event,
                                                      bool *ret_supported);

#endif
