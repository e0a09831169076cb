#include "ledger/effects/effect_list.h"

#include "base/limits.h"

enum {
    ITEMS_MAX = 256,
    GROUP_SIZE_MAX = LIMIT_RESPONSE_SIZE / (EFFECT_RANKS + 1), /* before the last item */
};

static bool is_no(const struct tally_answer *answer)
{
    return answer != NULL && answer->check.answer != TALLY_OK;
}

static enum effect_rank rank_of(const struct tally_effect *effect)
{
    if (effect->kind == TALLY_EFFECT_STOPS) return EFFECT_RANK_STOPS;
    return is_no(effect->item.next_answer) && !is_no(effect->item.answer) ? EFFECT_RANK_REFUSED
                                                                          : EFFECT_RANK_OTHER;
}

enum tally_err effect_list_add(struct effect_list *list, const struct tally_effect *effect)
{
    struct effect_group *group = &list->groups[rank_of(effect)];
    struct answer_copier *copier = &list->copier;
    const size_t used = arena_used(copier->arena);

    group->total++;
    if (group->count == ITEMS_MAX || group->size >= GROUP_SIZE_MAX) return TALLY_OK;
    group->items = arena_grow(copier->arena, group->items, group->count, sizeof *effect);
    if (group->items == NULL) return TALLY_E_NO_MEMORY;
    group->items[group->count] = *effect;
    struct tally_serving *item = &group->items[group->count++].item;

    item->subject = answer_copy_text(copier, item->subject);
    item->name = answer_copy_text(copier, item->name);
    item->environment = answer_copy_text(copier, item->environment);
    item->version = answer_copy_text(copier, item->version);
    if (item->answer != NULL) item->answer = answer_copy(copier, item->answer);
    if (item->next_answer != NULL) item->next_answer = answer_copy(copier, item->next_answer);
    group->size += arena_used(copier->arena) - used;
    return copier->no_memory ? TALLY_E_NO_MEMORY : TALLY_OK;
}

enum tally_err effect_list_finish(const struct effect_list *list, bool complete,
                                  struct tally_effects *ret_effects)
{
    struct tally_effect *items = arena_zalloc(list->copier.arena, ITEMS_MAX, sizeof *items);

    if (items == NULL) return TALLY_E_NO_MEMORY;
    *ret_effects = (struct tally_effects){.items = items,
                                          .refused = list->groups[EFFECT_RANK_REFUSED].total,
                                          .complete = complete};
    for (size_t rank = 0; rank < EFFECT_RANKS; rank++) {
        const struct effect_group *group = &list->groups[rank];

        ret_effects->total += group->total;
        for (uint32_t i = 0; i < group->count && ret_effects->items_count < ITEMS_MAX; i++)
            items[ret_effects->items_count++] = group->items[i];
    }
    return TALLY_OK;
}
