#include "ledger/effects/overlay.h"

#include <stdlib.h>

#include "crypto/hash.h"
#include "formats/event/feature.h"
#include "governance/eligibility/concerns.h"
#include "governance/rules/govern.h"
#include "governance/rules/subjects.h"
#include "governance/state/key_text.h"
#include "governance/state/shown.h"
#include "ledger/answers/check.h"
#include "ledger/read/read.h"
#include "ledger/storage/answer_reads.h"
#include "ledger/storage/entries.h"

const struct overlay_write *overlay_find(const struct overlay *overlay,
                                         const struct entry_key *key)
{
    char text[KEY_TEXT_SIZE];
    const size_t *at = MAP_GET(&overlay->positions, key_text(key, text));

    return at == NULL ? NULL : &overlay->writes[*at];
}

static enum tally_err copy_value(struct bytes value, struct arena *arena,
                                 struct bytes *ret_value)
{
    *ret_value = value.data == NULL ? value : arena_copy(arena, value);
    return value.data != NULL && ret_value->data == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;
}

/* ---- what answers depend on ---- */

/* Every event changes the list, the counters and the hash chain of its subject. No answer
 * depends on those. */
static bool same_subject_state(struct bytes a, struct bytes b)
{
    struct subject_state x = {.count = 0}, y = {.count = 0};

    if ((a.data != NULL && !subject_state_decode(a, &x)) ||
        (b.data != NULL && !subject_state_decode(b, &y)))
        return false;
    return x.has_head == y.has_head && x.head_index == y.head_index &&
           x.registered == y.registered && x.has_bytes == y.has_bytes && x.ended == y.ended &&
           x.failed == y.failed;
}

static bool same_for_answers(const struct entry_key *key, struct bytes a, struct bytes b)
{
    if (key->family == ENTRY_STATE && key->data[0] == 's') return same_subject_state(a, b);
    return a.data == NULL || b.data == NULL ? a.data == b.data : bytes_equal(a, b);
}

static bool is_shown(const struct entry_key *key)
{
    return key->family == ENTRY_STATE && shown(codec_bytes(key));
}

/* From feature level 4 on, an answer reads only entries that a status proof can contain. */
static enum tally_err find_readable(struct overlay *overlay, uint32_t level,
                                    struct arena *arena)
{
    overlay->readable = arena_zalloc(arena, overlay->count, sizeof *overlay->readable);
    if (overlay->readable == NULL) return TALLY_E_NO_MEMORY;
    for (uint32_t i = 0; i < overlay->count; i++) {
        const struct overlay_write *write = &overlay->writes[i];

        if ((!level_has(level, FEATURE_COMPLETE_STATUS_PROOFS) || is_shown(&write->key)) &&
            !same_for_answers(&write->key, write->before, write->after))
            overlay->readable[overlay->readable_count++] =
                answer_reads_fingerprint(codec_bytes(&write->key));
    }
    return TALLY_OK;
}

/* ---- applying the event ---- */

struct building {
    struct overlay *overlay;
    struct store *store;
    struct entries stored;
    struct applied applied;
    bool outlasts_flushes; /* the event reads too much to fit between two of them */
};

/* The rules rely on a consistent state, so a flush ends the attempt at once. */
static enum tally_err get_unflushed(const struct building *building,
                                    const struct entry_key *key, struct arena *arena,
                                    struct bytes *ret_value)
{
    const struct entries *stored = &building->stored;
    struct applied now = {0};
    enum tally_err err = stored->get(stored->context, key, arena, ret_value, stored->diag);

    if (building->outlasts_flushes) return err;
    if (err == TALLY_OK) err = ledger_read_applied(building->store, &now, stored->diag);
    return err == TALLY_OK && now.block != building->applied.block ? TALLY_E_BUSY : err;
}

static enum tally_err get_pending(void *context, const struct entry_key *key,
                                  struct arena *arena, struct bytes *ret_value,
                                  struct tally_diag *diag)
{
    const struct building *building = context;
    const struct overlay_write *write = overlay_find(building->overlay, key);

    (void)diag;
    return write != NULL ? copy_value(write->after, arena, ret_value)
                         : get_unflushed(building, key, arena, ret_value);
}

static enum tally_err put_pending(void *context, const struct entry_key *key,
                                  struct bytes value)
{
    const struct building *building = context;
    struct overlay *overlay = building->overlay;
    struct arena *arena = building->stored.arena;
    const struct overlay_write *earlier = overlay_find(overlay, key);
    const size_t at = earlier == NULL ? overlay->count : (size_t)(earlier - overlay->writes);

    if (earlier == NULL) {
        struct overlay_write write = {.key = *key};
        const enum tally_err err = get_unflushed(building, key, arena, &write.before);

        if (err != TALLY_OK) return err;
        if (ARENA_APPEND(arena, overlay->writes, overlay->count, write) != TALLY_OK)
            return TALLY_E_NO_MEMORY;
        char text[KEY_TEXT_SIZE];
        size_t *position = MAP_PUT(arena, &overlay->positions, key_text(key, text));

        if (position == NULL) return TALLY_E_NO_MEMORY;
        *position = at;
    }
    overlay->writes[at].after = arena_copy(arena, value);
    return overlay->writes[at].after.data == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;
}

/* No event lists keys that it has added itself. */
static enum tally_err list_keys(void *context, struct bytes prefix, struct arena *arena,
                                struct entry_keys *ret_keys, struct tally_diag *diag)
{
    const struct entries *stored = &((const struct building *)context)->stored;

    return stored->keys(stored->context, prefix, arena, ret_keys, diag);
}

/* The steps of effects_put() in ledger/apply, without the lists of records and the event id.
 * The event's hash stands in for that of its leaf. */
static enum tally_err apply_allowed(struct govern *govern, const struct applied *applied,
                                    const struct event *event, struct facts *facts)
{
    uint8_t value[SUBJECT_STATE_SIZE_MAX];
    struct entry_key key;

    if (!facts->subject_found) facts->subject.list = applied->lists;
    const struct event_position position = {.index = govern->index,
                                            .allowed = true,
                                            .type = (uint16_t)event->type,
                                            .list = facts->subject.list};
    enum tally_err err = event_position_put(&govern->entries, &event->hash, &position);

    subject_state_add_leaf(&facts->subject, &event->hash);
    subjects_change_state(event, govern->index, &facts->subject);
    subject_state_key(event->subject, strlen(event->subject), &key);
    if (err == TALLY_OK)
        err = entry_put(&govern->entries, &key,
                        bytes_of(value, subject_state_encode(&facts->subject, value)));
    return err == TALLY_OK ? govern_change(govern, event, facts) : err;
}

static struct entries entries_of(struct building *building)
{
    return (struct entries){.get = get_pending,
                            .put = put_pending,
                            .keys = list_keys,
                            .context = building,
                            .arena = building->stored.arena,
                            .diag = building->stored.diag};
}

/* govern->entries must be entries_of(building). */
static enum tally_err fill_overlay(struct building *building, struct govern *govern,
                                   const struct event *event, struct facts *facts)
{
    struct overlay *overlay = building->overlay;
    const struct governance before = facts->governance;
    struct governance after;
    enum tally_err err = apply_allowed(govern, &building->applied, event, facts);

    if (err == TALLY_OK) err = governance_get(&govern->entries, &after);
    if (err != TALLY_OK) return err;
    if (after.newest != before.newest && after.effective_ms > overlay->time_ms)
        overlay->later_ms = after.effective_ms;
    return find_readable(overlay, before.level, govern->entries.arena);
}

/* The facts point into themselves, so the original is changed and the copy restores it. */
static enum tally_err fill_and_restore(struct building *building, struct govern *govern,
                                       const struct event *event, struct facts *facts)
{
    struct facts *unchanged = arena_alloc(govern->entries.arena, sizeof *unchanged);

    if (unchanged == NULL) return TALLY_E_NO_MEMORY;
    *unchanged = *facts;
    govern->entries = entries_of(building);
    const enum tally_err err = fill_overlay(building, govern, event, facts);

    govern->entries = building->stored;
    *facts = *unchanged;
    return err;
}

enum tally_err overlay_of_decision(struct store *store, const struct applied *applied,
                                   struct govern *govern, const struct event *event,
                                   struct facts *facts, struct overlay *ret_overlay)
{
    struct building building = {.overlay = ret_overlay,
                                .store = store,
                                .stored = govern->entries,
                                .applied = *applied,
                                .outlasts_flushes = event_retracts_registration(event)};

    *ret_overlay = (struct overlay){.time_ms = govern->time_ms, .block = applied->block};
    const enum tally_err err =
        facts == NULL ? TALLY_OK : fill_and_restore(&building, govern, event, facts);

    ret_overlay->is_reusable = err == TALLY_OK;
    return err;
}

static enum tally_err decide_and_apply(struct building *building, struct govern *govern,
                                       const struct batch *batch)
{
    struct arena *arena = govern->entries.arena;
    struct facts *facts = arena_zalloc(arena, 1, sizeof *facts);
    struct decide_verdict *verdict = arena_zalloc(arena, 1, sizeof *verdict);
    enum tally_err err = TALLY_E_NO_MEMORY;

    if (facts != NULL && verdict != NULL)
        err = govern_gather(govern, batch, batch->events, facts);
    if (err != TALLY_OK) return err;
    decide(&facts->facts, batch->events, verdict);
    return verdict->allowed ? fill_overlay(building, govern, batch->events, facts) : TALLY_OK;
}

enum tally_err overlay_build(struct store *store, const struct batch *batch,
                             const struct overlay *decided, uint64_t time_ms,
                             struct arena *arena, struct overlay *ret_overlay,
                             struct tally_diag *diag)
{
    struct building building = {.overlay = ret_overlay,
                                .store = store,
                                .stored = entries_stored(store, arena, diag),
                                .outlasts_flushes = event_retracts_registration(batch->events)};
    struct ledger_event_result earlier;
    struct govern govern;
    bool known = false;
    enum tally_err err = ledger_read_applied(store, &building.applied, diag);

    if (err == TALLY_OK && decided != NULL && decided->is_reusable &&
        decided->block == building.applied.block) {
        *ret_overlay = *decided;
        return TALLY_OK;
    }
    if (time_ms < building.applied.time_ms) time_ms = building.applied.time_ms;
    *ret_overlay = (struct overlay){.time_ms = time_ms};
    if (err == TALLY_OK) err = ledger_ingress(store, batch, arena, &known, &earlier, diag);
    if (err != TALLY_OK || known) return err;
    err = govern_open(&govern);
    if (err != TALLY_OK) return err;
    govern.entries = entries_of(&building);
    govern.ledger_id = batch->events->ledger_id;
    govern.index = building.applied.size;
    govern.time_ms = time_ms;
    err = decide_and_apply(&building, &govern, batch);
    govern_close(&govern);
    return err;
}

/* ---- views ---- */

static void note_read(struct overlay_view *view, const struct entry_key *key)
{
    const uint32_t fingerprint = answer_reads_fingerprint(codec_bytes(key));

    if (ARENA_APPEND(view->stored->arena, view->reads, view->reads_count, fingerprint) !=
        TALLY_OK)
        view->uncacheable = true;
}

static int compare_fingerprints(const void *a, const void *b)
{
    const uint32_t x = *(const uint32_t *)a, y = *(const uint32_t *)b;

    return x < y ? -1 : x > y;
}

static void drop_repeated_reads(struct overlay_view *view)
{
    uint32_t kept = 1;

    if (view->reads_count == 0) return;
    qsort(view->reads, view->reads_count, sizeof *view->reads, compare_fingerprints);
    for (uint32_t i = 1; i < view->reads_count; i++)
        if (view->reads[i] != view->reads[kept - 1]) view->reads[kept++] = view->reads[i];
    view->reads_count = kept;
}

static enum tally_err get_viewed(void *context, const struct entry_key *key,
                                 struct arena *arena, struct bytes *ret_value,
                                 struct tally_diag *diag)
{
    struct overlay_view *view = context;
    const struct overlay_write *write = overlay_find(view->overlay, key);
    struct bytes now = {0};
    const enum tally_err err = view->stored->get(view->stored->context, key, arena, &now, diag);

    view->uncacheable |= !is_shown(key);
    if (!view->uncacheable) note_read(view, key);
    *ret_value = now;
    if (err != TALLY_OK || write == NULL) return err;
    view->touched = true;
    view->stale |= !same_for_answers(key, now, write->before);
    return copy_value(view->after ? write->after : write->before, arena, ret_value);
}

struct entries overlay_entries(struct overlay_view *view)
{
    return (struct entries){.get = get_viewed,
                            .context = view,
                            .arena = view->stored->arena,
                            .diag = view->stored->diag};
}

/* ---- answers ---- */

struct reading {
    struct answer_pairs *pairs;
    struct eligibility_question question;
    struct overlay_view before, after;
    uint64_t changes_ms; /* of the answer without the event */
};

/* The root of a version never changes, so only a question that is not cached reads it. */
static enum tally_err find_root(const struct entries *stored,
                                struct eligibility_question *question)
{
    struct subject_state state;

    if (question->version == NULL) return TALLY_OK;
    const enum tally_err err = subject_state_of(stored, question->version, &state);

    if (err == TALLY_OK) question->root = state.manifest_root;
    return err;
}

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
    enum tally_err err = find_root(stored, &reading->question);

    if (err == TALLY_OK) err = eligibility_answer(&before, &reading->question, &found);
    if (err != TALLY_OK) return err;
    found.answer.check.size = applied->size;
    pair->before = pair->after = found.answer;
    reading->changes_ms = found.changes_ms;
    pair->touched = reading->before.touched;
    if (!pair->touched) return TALLY_OK;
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

    arena_reset(pairs->arena);
    struct reading *reading = arena_zalloc(pairs->arena, 1, sizeof *reading);

    if (reading == NULL) return TALLY_E_NO_MEMORY;
    reading->pairs = pairs;
    reading->question = *question;
    const enum tally_err err =
        consistent_read(pairs->store, pairs->arena, read_pair, reading, pairs->diag);

    if (reading->before.stale || reading->after.stale) return TALLY_E_BUSY;
    if (err != TALLY_OK) return err;
    pairs->pair.computed = true;
    if (cache == NULL || reading->before.uncacheable) return TALLY_OK;
    drop_repeated_reads(&reading->before);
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
    const char *as = question->version != NULL ? question->version : question->model;
    struct hash_state state;

    hash_begin(&state);
    hash_update(&state, question->root.bytes, sizeof question->root.bytes);
    hash_update(&state, question->environment.data, question->environment.size);
    hash_update(&state, "", 1);
    if (as != NULL) hash_update(&state, as, strlen(as));
    hash_finish(&state, ret_hash);
}

/* The entries that an answer reads never depend on its endpoint, and the answer itself only
 * through a rollback. */
static bool has_rollback(const struct tally_answer *answer)
{
    const char *word = reason_word(REASON_ROLLED_BACK);

    for (size_t i = 0; i < answer->warnings_count; i++)
        if (strcmp(answer->warnings[i].type, word) == 0) return true;
    return strcmp(answer->reason, word) == 0;
}

static bool is_reusable(const struct answer_pair *pair, bool always)
{
    if (!pair->computed) return !always;
    return !has_rollback(&pair->before) && !has_rollback(&pair->after);
}

enum tally_err answer_pairs_find(struct answer_pairs *pairs,
                                 const struct eligibility_question *question, bool always)
{
    const struct overlay *overlay = pairs->overlay;
    struct tally_hash id;

    identify(question, &id);
    if (hash_equal(&id, &pairs->question) && question->time_ms == pairs->time_ms &&
        is_reusable(&pairs->pair, always))
        return TALLY_OK;
    pairs->question = id;
    pairs->time_ms = question->time_ms;
    pairs->pair.computed = pairs->pair.touched = false;
    if (!always && (overlay->readable_count == 0 ||
                    (pairs->answer_reads != NULL &&
                     answer_reads_disjoint(pairs->answer_reads, &id, question->time_ms,
                                           overlay->readable, overlay->readable_count))))
        return TALLY_OK;
    return compute(pairs, question);
}
