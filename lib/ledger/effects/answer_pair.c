#include "ledger/effects/answer_pair.h"

#include "crypto/hash.h"
#include "ledger/answers/consistent.h"
#include "ledger/storage/answer_reads.h"

struct reading {
    struct answer_pairs *pairs;
    struct eligibility_question question;
    struct overlay_view before, after;
    uint64_t changes_ms; /* of the answer without the event */
};

static enum tally_err read_pair(const struct entries *stored, const struct applied *applied,
                                void *context)
{
    struct reading *reading = context;
    struct answer_pair *pair = &reading->pairs->pair;
    const struct overlay *overlay = reading->pairs->overlay;
    struct eligibility found;

    reading->before = (struct overlay_view){.overlay = overlay, .stored = stored};
    reading->after = (struct overlay_view){.overlay = overlay, .stored = stored, .after = true};
    const struct entries before = overlay_entries(&reading->before);
    const struct entries after = overlay_entries(&reading->after);

    if (reading->question.time_ms < applied->time_ms)
        reading->question.time_ms = applied->time_ms;
    enum tally_err err = eligibility_answer(&before, &reading->question, &found);

    if (err != TALLY_OK) return err;
    found.answer.check.size = applied->size;
    pair->before = pair->after = found.answer;
    reading->changes_ms = found.changes_ms;
    if (!reading->before.touched) return TALLY_OK;
    err = eligibility_answer(&after, &reading->question, &found);
    found.answer.check.size = applied->size;
    pair->after = found.answer;
    return err;
}

static enum tally_err compute(struct answer_pairs *pairs,
                              const struct eligibility_question *question)
{
    struct answer_reads *cache =
        pairs->time_ms == pairs->overlay->time_ms ? pairs->answer_reads : NULL;
    const uint32_t flushes = cache == NULL ? 0 : answer_reads_begin(cache);

    arena_reset(pairs->arena, 0);
    struct reading *reading = arena_zalloc(pairs->arena, 1, sizeof *reading);

    if (reading == NULL) return TALLY_E_NO_MEMORY;
    reading->pairs = pairs;
    reading->question = *question;
    const enum tally_err err =
        consistent_read(pairs->store, pairs->arena, read_pair, reading, pairs->diag);

    if (reading->before.stale || reading->after.stale) return TALLY_E_BUSY;
    if (err != TALLY_OK) return err;
    pairs->pair.computed = true;
    if (cache != NULL && !reading->before.uncacheable)
        answer_reads_keep(cache, &(struct cached_reads){.question = pairs->question,
                                                        .flushes = flushes,
                                                        .from_ms = question->time_ms,
                                                        .until_ms = reading->changes_ms,
                                                        .keys = reading->before.reads,
                                                        .count = reading->before.reads_count});
    return TALLY_OK;
}

static void identify(const struct eligibility_question *question, struct tally_hash *ret_hash)
{
    struct hash_state state;

    hash_begin(&state);
    hash_update(&state, question->root.bytes, sizeof question->root.bytes);
    hash_update(&state, question->environment.data, question->environment.size);
    hash_update(&state, "", 1);
    if (question->model != NULL) hash_update(&state, question->model, strlen(question->model));
    hash_finish(&state, ret_hash);
}

enum tally_err answer_pairs_find(struct answer_pairs *pairs,
                                 const struct eligibility_question *question, bool always)
{
    const struct overlay *overlay = pairs->overlay;
    struct tally_hash id;

    identify(question, &id);
    if (hash_equal(&id, &pairs->question) && question->time_ms == pairs->time_ms &&
        (pairs->pair.computed || !always))
        return TALLY_OK;
    pairs->question = id;
    pairs->time_ms = question->time_ms;
    pairs->pair.computed = false;
    if (!always && (overlay->readable_count == 0 ||
                    (pairs->answer_reads != NULL &&
                     answer_reads_disjoint(pairs->answer_reads, &id, question->time_ms,
                                           overlay->readable, overlay->readable_count))))
        return TALLY_OK;
    return compute(pairs, question);
}
