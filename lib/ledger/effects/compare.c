/* Implements ledger_effects(): applies an event to an overlay, and compares what is serving
 * without and with it. unseen.c adds the stops of what is not listed there. Nothing here
 * depends on the event's type.
 *
 * The places that the event writes are always compared. The others are scanned until the time
 * limit, and the cache of reads lets the scan skip each answer that the event cannot change.
 * If a flush changes an entry that the event writes, the search starts again. Every effect is
 * counted, but only the most important ones are copied, so a response has a bounded size. */
#include <tally/effects.h>

#include "base/count.h"
#include "base/limits.h"
#include "base/scoped.h"
#include "base/text/text.h"
#include "governance/eligibility/eligibility.h"
#include "governance/eligibility/mismatch.h"
#include "governance/eligibility/verdict.h"
#include "ledger/answers/check.h"
#include "ledger/effects/overlay.h"
#include "ledger/effects/unseen.h"
#include "ledger/ledger.h"
#include "ledger/read/read.h"
#include "ledger/storage/codec.h"
#include "ledger/storage/entries.h"
#include "ledger/views/place.h"
#include "ledger/views/serving.h"

/* ---- the list of effects ---- */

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

/* Count the effect, and copy it if there is space. Errors: TALLY_E_NO_MEMORY. */
static enum tally_err effect_list_add(struct effect_list *list,
                                      const struct tally_effect *effect)
{
    struct effect_group *group = &list->groups[rank_of(effect)];
    struct answer_copier *copier = &list->copier;
    const size_t used = arena_used(copier->arena);

    group->total++;
    if (group->count == ITEMS_MAX || group->size >= GROUP_SIZE_MAX) return TALLY_OK;
    if (ARENA_APPEND(copier->arena, group->items, group->count, *effect) != TALLY_OK)
        return TALLY_E_NO_MEMORY;
    struct tally_serving *item = &group->items[group->count - 1].item;

    item->subject = answer_copy_text(copier, item->subject);
    item->name = answer_copy_text(copier, item->name);
    item->environment = answer_copy_text(copier, item->environment);
    item->version = answer_copy_text(copier, item->version);
    if (item->answer != NULL) item->answer = answer_copy(copier, item->answer);
    if (item->next_answer != NULL) item->next_answer = answer_copy(copier, item->next_answer);
    group->size += arena_used(copier->arena) - used;
    return copier->no_memory ? TALLY_E_NO_MEMORY : TALLY_OK;
}

/* Errors: TALLY_E_NO_MEMORY. */
static enum tally_err effect_list_finish(const struct effect_list *list,
                                         const struct unseen_search *unseen, bool complete,
                                         struct tally_effects *ret_effects)
{
    struct tally_effect *items = arena_zalloc(list->copier.arena, ITEMS_MAX, sizeof *items);

    if (items == NULL) return TALLY_E_NO_MEMORY;
    *ret_effects = (struct tally_effects){.items = items,
                                          .refused = list->groups[EFFECT_RANK_REFUSED].total,
                                          .complete = complete,
                                          .total = unseen->total,
                                          .unseen = unseen->items,
                                          .unseen_count = unseen->count,
                                          .unseen_total = unseen->total,
                                          .searches_unseen = true};
    for (size_t rank = 0; rank < EFFECT_RANKS; rank++) {
        const struct effect_group *group = &list->groups[rank];

        ret_effects->total += group->total;
        for (uint32_t i = 0; i < group->count && ret_effects->items_count < ITEMS_MAX; i++)
            items[ret_effects->items_count++] = group->items[i];
    }
    return TALLY_OK;
}

/* ---- one endpoint or alias ---- */

enum { TRIES = 16, PAGE_KEYS = 256 };

struct comparison {
    struct ledger_effects_options options;
    struct answer_pairs now;   /* at the time of the event */
    struct answer_pairs later; /* at overlay.later_ms */
    struct arena *arena;       /* holds one place, and is reset for the next */
    struct effect_list list;
    struct unseen_search unseen;
    struct overlay overlay;
    struct arena *overlay_arena;
    bool expired;
    struct entry_key page[PAGE_KEYS]; /* of the places that are compared next */
    uint32_t page_count;
};

/* A place without or with the event. */
struct side {
    struct place place;
    bool ever_deployed; /* as mismatch_is() needs it */
};

struct sides {
    struct comparison *comparison;
    struct entries stored;
    struct side before, after;
};

/* One item on one side. `served` is NULL if the side lacks the item. */
struct row {
    const struct served *served;
    const char *model; /* of its question */
    bool mismatch;
};

static enum tally_err row_of(const struct sides *sides, const struct side *side,
                             const struct served *served, struct row *ret_row)
{
    const struct endpoint *endpoint = &side->place.served;

    *ret_row = (struct row){.served = served};
    if (served == NULL) return TALLY_OK;
    ret_row->mismatch = mismatch_is(endpoint, side->ever_deployed, served);
    return check_model_of(&sides->stored, endpoint, served, &ret_row->model);
}

static enum tally_err find_pair(const struct sides *sides, struct answer_pairs *pairs,
                                const struct row *row, uint64_t time_ms, bool always)
{
    const struct eligibility_question question = {
        .root = row->served->manifest_root,
        .environment = text_bytes(sides->before.place.environment),
        .endpoint = place_endpoint(&sides->before.place),
        .model = row->model,
        .time_ms = time_ms};

    return answer_pairs_find(pairs, &question, always);
}

/* Copy the row's answer into the place's arena, with the warning about a mismatch that
 * 'tally status' adds. */
static enum tally_err shown_answer(const struct sides *sides, const struct row *row,
                                   struct tally_answer answer,
                                   const struct tally_answer **ret_answer)
{
    struct answer_copier copier = {.arena = sides->stored.arena};

    if (row->mismatch) {
        const enum tally_err err =
            mismatch_warn(sides->before.place.subject, row->served, copier.arena, &answer);

        if (err != TALLY_OK) return err;
    }
    *ret_answer = answer_copy(&copier, &answer);
    return copier.no_memory ? TALLY_E_NO_MEMORY : TALLY_OK;
}

/* Set the answers of `item` for the rows that exist. Both stay NULL if they are the same. */
static enum tally_err find_answers(const struct sides *sides, struct answer_pairs *pairs,
                                   const struct row rows[2], uint64_t time_ms,
                                   struct tally_serving *item)
{
    const struct answer_pair *pair = &pairs->pair;
    enum tally_err err = TALLY_OK;

    item->answer = item->next_answer = NULL;
    if (rows[0].served != NULL && rows[1].served != NULL &&
        rows[0].mismatch == rows[1].mismatch && text_same(rows[0].model, rows[1].model)) {
        err = find_pair(sides, pairs, &rows[0], time_ms, false);
        if (err != TALLY_OK || !pair->computed || eligibility_same(&pair->before, &pair->after))
            return err;
    }
    if (rows[0].served != NULL) {
        err = find_pair(sides, pairs, &rows[0], time_ms, true);
        if (err == TALLY_OK) err = shown_answer(sides, &rows[0], pair->before, &item->answer);
    }
    if (err == TALLY_OK && rows[1].served != NULL) {
        err = find_pair(sides, pairs, &rows[1], time_ms, true);
        if (err == TALLY_OK)
            err = shown_answer(sides, &rows[1], pair->after, &item->next_answer);
    }
    return err;
}

static bool is_effect(const struct tally_effect *effect)
{
    const struct tally_answer *before = effect->item.answer, *after = effect->item.next_answer;

    if (after == NULL) return before != NULL;
    if (before == NULL) return after->check.answer != TALLY_OK || after->warnings_count > 0;
    return !eligibility_same(before, after);
}

static enum tally_err add_effect(struct comparison *comparison,
                                 const struct tally_effect *effect)
{
    const struct tally_serving *item = &effect->item;

    if (item->answer != NULL && item->answer->check.answer == TALLY_OK)
        TRY(unseen_exclude(&comparison->unseen, item->answer->check.version,
                           item->environment));
    return effect_list_add(&comparison->list, effect);
}

/* At least one of `before` and `after` is not NULL. */
static enum tally_err compare_item(const struct sides *sides, const struct served *before,
                                   const struct served *after)
{
    struct comparison *comparison = sides->comparison;
    const struct overlay *overlay = comparison->now.overlay;
    struct tally_effect now = {
        .kind = before == NULL  ? TALLY_EFFECT_STARTS
                : after == NULL ? TALLY_EFFECT_STOPS
                                : TALLY_EFFECT_CHANGES,
        .item = place_item(&sides->before.place, after != NULL ? after : before)};
    struct row rows[2];
    enum tally_err err = row_of(sides, &sides->before, before, &rows[0]);

    if (err == TALLY_OK) err = row_of(sides, &sides->after, after, &rows[1]);
    if (err == TALLY_OK)
        err = find_answers(sides, &comparison->now, rows, overlay->time_ms, &now.item);
    if (err == TALLY_OK && is_effect(&now)) err = add_effect(comparison, &now);
    if (err != TALLY_OK || overlay->later_ms == 0 || now.kind != TALLY_EFFECT_CHANGES)
        return err;
    struct tally_effect later = {.item = now.item, .from_ms = overlay->later_ms};

    err = find_answers(sides, &comparison->later, rows, later.from_ms, &later.item);
    if (err != TALLY_OK || !is_effect(&later) ||
        (is_effect(&now) && eligibility_same(now.item.next_answer, later.item.next_answer)))
        return err;
    return add_effect(comparison, &later);
}

/* A rollout or an observation does not stop if the event makes its artifact live. */
static bool becomes_live(const struct sides *sides, const struct served *item)
{
    const struct served *live =
        endpoint_find(&sides->after.place.served, SERVED_LIVE, &item->manifest_root);

    return item->how != SERVED_LIVE && live != NULL &&
           (item->how == SERVED_ROLLOUT || place_find(&sides->before.place, live) == NULL);
}

static enum tally_err read_side(const struct sides *sides, const struct entry_key *key,
                                bool after, struct side *ret_side)
{
    const struct answer_pairs *pairs = &sides->comparison->now;
    const struct ledger_effects_options *options = &sides->comparison->options;
    const struct endpoint *served = &ret_side->place.served;
    struct overlay_view view = {
        .overlay = pairs->overlay, .stored = &sides->stored, .after = after};
    const struct entries entries = overlay_entries(&view);
    const enum tally_err err = place_read(&entries, key, &ret_side->place);

    /* Only an endpoint that has nothing but observations needs its history. */
    ret_side->ever_deployed = true;
    if (err != TALLY_OK || ret_side->place.alias != NULL) return err;
    if (endpoint_count(served, SERVED_OBSERVED) < served->count || served->count == 0)
        return TALLY_OK;
    if (options->ever_deployed != NULL) {
        ret_side->ever_deployed =
            options->ever_deployed(options->context, ret_side->place.subject);
        return TALLY_OK;
    }
    return check_ever_deployed(pairs->store, &sides->stored, ret_side->place.subject,
                               &ret_side->ever_deployed);
}

/* Add the effects at the place with this key (place.h) to comparison->list. Errors: those of
 * answer_pairs_find(). */
static enum tally_err compare_place(struct comparison *comparison, const struct entry_key *key)
{
    const struct answer_pairs *pairs = &comparison->now;
    const bool written = overlay_find(pairs->overlay, key) != NULL;
    struct sides sides = {.comparison = comparison,
                          .stored =
                              entries_stored(pairs->store, comparison->arena, pairs->diag)};
    const struct place *before = &sides.before.place, *after = &sides.after.place;

    arena_reset(comparison->arena);
    enum tally_err err = read_side(&sides, key, false, &sides.before);

    sides.after = sides.before;
    if (err == TALLY_OK && written) err = read_side(&sides, key, true, &sides.after);
    for (uint32_t i = 0; err == TALLY_OK && i < before->served.count; i++) {
        const struct served *item = &before->served.items[i];
        const struct served *kept = written ? place_find(after, item) : item;

        if (!written || kept != NULL || !becomes_live(&sides, item))
            err = compare_item(&sides, item, kept);
    }
    for (uint32_t i = 0; err == TALLY_OK && written && i < after->served.count; i++)
        if (place_find(before, &after->served.items[i]) == NULL)
            err = compare_item(&sides, NULL, &after->served.items[i]);
    return err;
}

/* ---- all places ---- */

static bool add_key(void *context, struct bytes key, struct bytes value)
{
    struct comparison *comparison = context;

    (void)value;
    entry_key_make((char)key.data[0], key.data + 1, key.size - 1,
                   &comparison->page[comparison->page_count++]);
    return comparison->page_count < PAGE_KEYS;
}

/* Compare the places with this tag that the event does not write. The last key of a full page
 * is the first of the next. */
static enum tally_err compare_others(struct comparison *comparison, const char *tag,
                                     struct tally_diag *diag)
{
    const struct ledger_effects_options *options = &comparison->options;
    struct entry_key from = {.size = 0};
    enum tally_err err;

    do {
        comparison->page_count = 0;
        err = store_scan(comparison->now.store, STORE_STATE, bytes_of(tag, 1),
                         codec_bytes(&from), add_key, comparison, diag);
        for (uint32_t i = 0; i < comparison->page_count && err == TALLY_OK; i++) {
            from = comparison->page[i];
            if (i == PAGE_KEYS - 1 || overlay_find(&comparison->overlay, &from) != NULL)
                continue;
            comparison->expired = comparison->expired || (options->expired != NULL &&
                                                          options->expired(options->context));
            if (!comparison->expired) err = compare_place(comparison, &from);
        }
    } while (err == TALLY_OK && comparison->page_count == PAGE_KEYS && !comparison->expired);
    return err;
}

/* The places that the event writes come first, so that the time limit never hides them. */
static enum tally_err compare_all(struct comparison *comparison, struct tally_diag *diag)
{
    const struct overlay *overlay = &comparison->overlay;
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; i < overlay->count && err == TALLY_OK; i++) {
        const struct entry_key *key = &overlay->writes[i].key;

        if (key->family == ENTRY_STATE &&
            memchr(place_tags, key->data[0], sizeof place_tags - 1) != NULL)
            err = compare_place(comparison, key);
    }
    if (overlay->readable_count == 0) return err;
    for (const char *tag = place_tags; *tag != '\0' && err == TALLY_OK; tag++)
        err = compare_others(comparison, tag, diag);
    return err;
}

enum tally_err ledger_effects(struct store *store, struct bytes event, uint64_t time_ms,
                              const struct ledger_effects_options *options, struct arena *arena,
                              struct tally_effects *ret_effects, struct tally_diag *diag)
{
    struct comparison *comparison = arena_zalloc(arena, 1, sizeof *comparison);
    struct batch batch;

    if (comparison == NULL) return TALLY_E_NO_MEMORY;
    struct arena **const arenas[] = {&comparison->overlay_arena, &comparison->arena,
                                     &comparison->now.arena, &comparison->later.arena};
    enum tally_err err = ask_decode(store, event, arena, &batch, diag);

    if (options != NULL) comparison->options = *options;
    for (size_t i = 0; i < COUNT(arenas) && err == TALLY_OK; i++)
        err = arena_open(0, arenas[i]);
    if (err == TALLY_OK) err = TALLY_E_BUSY;
    for (int i = 0; i < TRIES && err == TALLY_E_BUSY; i++) {
        struct answer_pairs pairs = {.store = store,
                                     .overlay = &comparison->overlay,
                                     .answer_reads = comparison->options.answer_reads,
                                     .arena = comparison->now.arena,
                                     .diag = diag};

        comparison->now = pairs;
        pairs.arena = comparison->later.arena;
        comparison->later = pairs;
        comparison->list = (struct effect_list){.copier.arena = arena};
        comparison->unseen = (struct unseen_search){.pairs = &comparison->now,
                                                    .options = &comparison->options,
                                                    .arena = arena,
                                                    .scratch = comparison->arena};
        arena_reset(comparison->overlay_arena);
        err = overlay_build(store, &batch, comparison->options.decided, time_ms,
                            comparison->overlay_arena, &comparison->overlay, diag);
        if (err == TALLY_OK) err = compare_all(comparison, diag);
        if (err == TALLY_OK && !comparison->expired)
            err = unseen_find(&comparison->unseen, batch.events->subject);
    }
    for (size_t i = 0; i < COUNT(arenas); i++) arena_close(*arenas[i]);
    if (err == TALLY_E_BUSY)
        tally_diag_set(diag, "the ledger kept changing while the event's effects were being "
                             "computed; try again");
    if (err != TALLY_OK) return err;
    return effect_list_finish(&comparison->list, &comparison->unseen,
                              !comparison->expired && !comparison->unseen.expired, ret_effects);
}
