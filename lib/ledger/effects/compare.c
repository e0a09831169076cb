#include "ledger/effects/compare.h"

#include "governance/eligibility/mismatch.h"
#include "governance/eligibility/verdict.h"
#include "ledger/answers/check.h"
#include "ledger/effects/place.h"
#include "ledger/storage/entries.h"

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
        .model = row->model,
        .time_ms = time_ms};

    return answer_pairs_find(pairs, &question, always);
}

static bool same_text(const char *a, const char *b)
{
    return a == NULL || b == NULL ? a == b : strcmp(a, b) == 0;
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
        rows[0].mismatch == rows[1].mismatch && same_text(rows[0].model, rows[1].model)) {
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
    if (err == TALLY_OK && is_effect(&now)) err = effect_list_add(&comparison->list, &now);
    if (err != TALLY_OK || overlay->later_ms == 0 || now.kind != TALLY_EFFECT_CHANGES)
        return err;
    struct tally_effect later = {.item = now.item, .from_ms = overlay->later_ms};

    err = find_answers(sides, &comparison->later, rows, later.from_ms, &later.item);
    if (err != TALLY_OK || !is_effect(&later) ||
        (is_effect(&now) && eligibility_same(now.item.next_answer, later.item.next_answer)))
        return err;
    return effect_list_add(&comparison->list, &later);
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

enum tally_err compare_place(struct comparison *comparison, const struct entry_key *key)
{
    const struct answer_pairs *pairs = &comparison->now;
    const bool written = overlay_find(pairs->overlay, key) != NULL;
    struct sides sides = {.comparison = comparison,
                          .stored =
                              entries_stored(pairs->store, comparison->arena, pairs->diag)};
    const struct place *before = &sides.before.place, *after = &sides.after.place;

    arena_reset(comparison->arena, 0);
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
