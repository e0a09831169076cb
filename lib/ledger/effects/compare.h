/* compare - Finds the effects of an event at one endpoint or alias. It belongs to one
 * thread. */
#ifndef LEDGER_EFFECTS_COMPARE_H
#define LEDGER_EFFECTS_COMPARE_H

#include "ledger/effects/answer_pair.h"
#include "ledger/effects/effect_list.h"
#include "ledger/ledger.h"

struct comparison {
    struct ledger_effects_options options;
    struct answer_pairs now;   /* at the time of the event */
    struct answer_pairs later; /* at overlay.later_ms */
    struct arena *arena;       /* holds one place, and is reset for the next */
    struct effect_list list;
};

/* Add the effects at the place with this key (place.h) to comparison->list. Errors: those of
 * answer_pairs_find(). */
TALLY_NODISCARD enum tally_err compare_place(struct comparison *comparison,
                                             const struct entry_key *key);

#endif
