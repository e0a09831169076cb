/* effect_list - Counts the effects of an event, and keeps the most important ones for a
 * response. It belongs to one thread. */
#ifndef LEDGER_EFFECTS_EFFECT_LIST_H
#define LEDGER_EFFECTS_EFFECT_LIST_H

#include <tally/effects.h>

#include "ledger/answers/answer_copy.h"

enum effect_rank { EFFECT_RANK_REFUSED, EFFECT_RANK_STOPS, EFFECT_RANK_OTHER, EFFECT_RANKS };

/* Set copier.arena, which receives the result, and zero the rest. */
struct effect_list {
    struct answer_copier copier;
    struct effect_group {
        struct tally_effect *items;
        uint32_t count;
        size_t size;    /* bytes of the copies */
        uint64_t total; /* including the effects that were not kept */
    } groups[EFFECT_RANKS];
};

/* Count the effect, and copy it if there is space. Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err effect_list_add(struct effect_list *list,
                                               const struct tally_effect *effect);
/* Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err effect_list_finish(const struct effect_list *list, bool complete,
                                                  struct tally_effects *ret_effects);

#endif
