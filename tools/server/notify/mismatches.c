/* After each batch, the open mismatches of an endpoint are exactly those of the replayed state.
 *
 * A message is built from the last record of the batch that changed the endpoint, so its id and
 * its text are the same whether the notifier followed the log or resumed from a mirror. To
 * resume, it searches backwards for the batch with which each mismatch began. */
#include "server/notify/mismatches.h"

#include <inttypes.h>
#include <jansson.h>
#include <stdlib.h>

#include "base/alloc.h"
#include "base/text/out_values.h"
#include "crypto/hash.h"
#include "governance/eligibility/mismatch.h"
#include "ledger/views/place.h"
#include "program/allocated.h"
#include "server/runtime/plain.h"

/* The comparison of one endpoint after a batch. */
struct comparison {
    struct notify_log *log;
    const struct replay_item *item;
    struct endpoint_mismatches *known;
    struct arena *arena;     /* holds `place` */
    struct place place;      /* the endpoint in the log's replay */
    mismatches_visit *visit; /* may be NULL */
    void *context;
};

/* A filter that passes the beginning of a mismatch must also pass its end, so the topic does
 * not depend on the event that caused either. */
static struct notify_topic topic_of(const char *endpoint)
{
    return (struct notify_topic){NOTIFY_MISMATCH, event_type_name(EVENT_DEPLOYMENT_OBSERVED),
                                 endpoint};
}

static bool is_deployment(uint32_t type)
{
    return type >= EVENT_DEPLOYMENT_STARTED && type <= EVENT_DEPLOYMENT_OBSERVED;
}

static bool changes_endpoint(const struct replay_item *item)
{
    return report_allowed(item) && is_deployment(item->event.type);
}

enum tally_err mismatches_learn(struct mismatches *mismatches, const struct replay_item *item)
{
    if (!changes_endpoint(item)) return TALLY_OK;
    struct endpoint_mismatches *known =
        MAP_PUT(mismatches->arena, &mismatches->endpoints, item->event.subject);

    if (known == NULL) return TALLY_E_NO_MEMORY;
    known->changed = item->record.index;
    known->deployed |= item->event.type == EVENT_DEPLOYMENT_STARTED;
    return TALLY_OK;
}

void mismatches_close(struct mismatches *mismatches)
{
    MAP_EACH (&mismatches->endpoints, known) {
        for (size_t i = 0; i < known->count; i++) json_decref(known->open[i].message);
        free(known->open);
    }
}

/* ---- messages ---- */

/* Returns a new message, or NULL without memory. `version` is "" if the artifact has none. */
static json_t *message_of(const struct comparison *comparison,
                          const struct tally_hash *artifact, const char *version, bool ended)
{
    const struct replay_item *item = comparison->item;
    const char *endpoint = item->event.subject;
    char line[DELIVERY_TEXT_SIZE], id[NOTIFY_ID_SIZE], hex[OUT_HEX_SIZE];
    const char *root = out_hex(artifact->bytes, hex);
    struct text text = text_begin(line, sizeof line);

    delivery_put_quoted(&text, ended ? "Mismatch ended: " : "Mismatch: ", endpoint);
    delivery_put_quoted(&text,
                        ended ? " is no longer observed to serve " : " was observed to serve ",
                        version[0] != '\0' ? version : root);
    text_put(&text, "%s; record %" PRIu64,
             ended ? " without a deployment" : ", which is not deployed there",
             item->record.index);
    (void)snprintf(id, sizeof id, "mismatch-%" PRIu64 "-%.16s-%s", item->record.index,
                   OUT_HEX(item->hash.bytes), root);
    const struct notify_head head = {id, NOTIFY_MISMATCH, item->record.time_ms, line,
                                     .subject = endpoint};

    return notify_message_new(comparison->log, &head,
                              json_pack("{s:s, s:s, s:s, s:s, s:b, s:o}", "subject", endpoint,
                                        "environment", comparison->place.environment,
                                        "manifest_root", root, "version", version, "ended",
                                        ended, "index", out_json_number(item->record.index)));
}

static enum tally_err announce(const struct comparison *comparison, const json_t *message)
{
    const struct notify_topic topic = topic_of(comparison->item->event.subject);

    if (message == NULL) return TALLY_E_NO_MEMORY;
    return comparison->visit == NULL
               ? TALLY_OK
               : comparison->visit(comparison->context, &topic, comparison->item->record.index,
                                   message);
}

/* Adds a mismatch that begins with the comparison's record. */
static enum tally_err begin_mismatch(const struct comparison *comparison,
                                     const struct tally_hash *root)
{
    struct report *report = &comparison->log->report;
    struct endpoint_mismatches *known = comparison->known;
    const struct record *record = &comparison->item->record;
    const struct eligibility_question question = {
        .root = *root,
        .environment = text_bytes(comparison->place.environment),
        .endpoint = place_endpoint(&comparison->place),
        .time_ms = record->time_ms};
    struct eligibility eligibility;
    const enum tally_err err =
        replay_eligibility(report->replay, &question, &eligibility, &report->refusal);

    if (err != TALLY_OK) return err;
    if (!ARRAY_RESERVE(known->open, known->capacity, known->count + 1))
        return TALLY_E_NO_MEMORY;
    json_t *message = message_of(comparison, root, eligibility.answer.check.version, false);
    size_t at = known->count++;

    for (; at > 0 && known->open[at - 1].index > record->index; at--)
        known->open[at] = known->open[at - 1];
    known->open[at] = (struct mismatch){*root, record->index, message};
    return announce(comparison, message);
}

/* Releases the first message. */
static enum tally_err end_mismatch(const struct comparison *comparison,
                                   const struct mismatch *open)
{
    const char *version = out_text_in(json_object_get(open->message, "data"), "version");
    json_t *message = message_of(comparison, &open->root, version, true);
    const enum tally_err err = announce(comparison, message);

    json_decref(message);
    json_decref(open->message);
    return err;
}

/* ---- comparing ---- */

/* Opens comparison->arena, which the caller closes even after an error. */
static enum tally_err read_place(struct comparison *comparison, const char *endpoint)
{
    struct entries entries = *report_entries(&comparison->log->report);

    entries.arena = comparison->arena = arena_or_stop();
    return place_of_endpoint(&entries, endpoint, &comparison->place);
}

static bool has_ended(const struct comparison *comparison, const struct mismatch *open)
{
    const struct endpoint *served = &comparison->place.served;
    const struct served *seen = endpoint_find(served, SERVED_OBSERVED, &open->root);

    return seen == NULL || !mismatch_is(served, comparison->known->deployed, seen);
}

/* Is the item a mismatch that is not yet open? */
static bool is_new(const struct comparison *comparison, const struct served *item)
{
    const struct endpoint_mismatches *known = comparison->known;

    for (size_t i = 0; i < known->count; i++)
        if (hash_equal(&known->open[i].root, &item->manifest_root)) return false;
    return mismatch_is(&comparison->place.served, known->deployed, item);
}

enum tally_err mismatches_compare(struct mismatches *mismatches, struct notify_log *log,
                                  const struct replay_item *item, mismatches_visit *visit,
                                  void *context)
{
    struct endpoint_mismatches *known =
        changes_endpoint(item) ? MAP_GET(&mismatches->endpoints, item->event.subject) : NULL;

    if (known == NULL || known->changed != item->record.index) return TALLY_OK;
    struct comparison comparison = {
        .log = log, .item = item, .known = known, .visit = visit, .context = context};
    const struct endpoint *served = &comparison.place.served;
    enum tally_err err = read_place(&comparison, item->event.subject);
    size_t kept = 0;

    for (size_t i = 0; i < known->count; i++) {
        if (err == TALLY_OK && has_ended(&comparison, &known->open[i]))
            err = end_mismatch(&comparison, &known->open[i]);
        else
            known->open[kept++] = known->open[i];
    }
    known->count = kept;
    for (uint32_t i = 0; err == TALLY_OK && i < served->count; i++)
        if (is_new(&comparison, &served->items[i]))
            err = begin_mismatch(&comparison, &served->items[i].manifest_root);
    arena_close(comparison.arena);
    return err;
}

static int oldest_first(const void *a, const void *b)
{
    const struct endpoint_mismatches *x = *(const void *const *)a, *y = *(const void *const *)b;

    return (x->open->index > y->open->index) - (x->open->index < y->open->index);
}

enum tally_err mismatches_each(const struct mismatches *mismatches, mismatches_visit *visit,
                               void *context)
{
    const void **sorted =
        (const void **)calloc(mismatches->endpoints.map.count + 1, sizeof *sorted);
    enum tally_err err = TALLY_OK;
    size_t count = 0;

    if (sorted == NULL) return TALLY_E_NO_MEMORY;
    MAP_EACH (&mismatches->endpoints, known)
        if (known->count > 0) sorted[count++] = known;
    qsort((void *)sorted, count, sizeof *sorted, oldest_first);
    for (size_t i = 0; i < count; i++) {
        const struct endpoint_mismatches *known = sorted[i];
        const struct notify_topic topic = topic_of(map_key(known));

        for (size_t k = 0; k < known->count && err == TALLY_OK; k++)
            err = visit(context, &topic, known->open[k].index, known->open[k].message);
    }
    free((void *)sorted);
    return err;
}

/* ---- resuming ---- */

/* The search for the batch with which a mismatch began. */
struct search {
    struct mirror_reader *reader;
    struct tally_diag *diag;
    struct arena *arena, *scratch;
    const char *endpoint;
    uint64_t started;
    struct mirror_matches records; /* the allowed ones of the endpoint */
    struct tally_hash root;
    uint64_t last; /* the last record of a batch that changed the endpoint */
};

/* Finds the artifact's oldest observation, which lives in the search's arena. Its name is NULL
 * unless the replay has the mismatch. */
static enum tally_err find_observation(const struct search *search,
                                       struct ledger_replay *replay, struct served *ret_item)
{
    struct entries entries = *replay_entries(replay, search->diag);
    struct endpoint endpoint = {.count = 0};

    entries.arena = search->scratch;
    arena_reset(search->scratch);
    const enum tally_err err = endpoint_get(&entries, search->endpoint, &endpoint);

    ret_item->name = NULL;
    for (uint32_t i = 0; err == TALLY_OK && i < endpoint.count; i++) {
        if (!hash_equal(&endpoint.items[i].manifest_root, &search->root) ||
            !mismatch_is(&endpoint, search->started < replay_size(replay), &endpoint.items[i]))
            continue;
        *ret_item = endpoint.items[i];
        ret_item->name = arena_strdup(search->arena, ret_item->name);
        return ret_item->name == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;
    }
    return err;
}

/* Finds a record since which the mismatch has lasted until `size`: the last deployment event,
 * or the first of the observations that the item's replica has repeated since. */
static enum tally_err find_since(const struct search *search, const struct served *item,
                                 uint64_t size, uint64_t *ret_index)
{
    *ret_index = item->index;
    for (size_t i = search->records.count; i-- > 0;) {
        const struct mirror_match *match = &search->records.items[i];
        struct replay_item record;

        if (match->index >= size || !is_deployment(match->type)) continue;
        if (match->type != EVENT_DEPLOYMENT_OBSERVED) {
            if (match->index > item->index) *ret_index = match->index;
            break;
        }
        if (match->index >= item->index) continue;
        arena_reset(search->scratch);
        const enum tally_err err =
            mirror_record(search->reader, match->index, search->scratch, &record, search->diag);
        const struct event_deployment *seen = &record.event.deployment;

        if (err != TALLY_OK) return err;
        if (strcmp(seen->replica, item->name) != 0) continue;
        if (seen->stopped || !hash_equal(&seen->manifest_root, &search->root)) break;
        *ret_index = match->index;
    }
    return TALLY_OK;
}

static enum tally_err note_last(void *context, const struct replay_item *item)
{
    struct search *search = context;

    if (changes_endpoint(item) && strcmp(item->event.subject, search->endpoint) == 0)
        search->last = item->record.index;
    return TALLY_OK;
}

/* Goes back from `now` until the mismatch is absent, and builds its first message again. */
static enum tally_err resume_root(struct search *search, struct comparison comparison)
{
    struct ledger_replay *const now = comparison.log->report.replay, *replay = NULL;
    uint64_t size = replay_size(now), since = 0;
    struct replay_item record;
    struct served item;
    enum tally_err err = find_observation(search, now, &item);

    while (err == TALLY_OK && item.name != NULL) {
        replay_close(replay);
        replay = NULL;
        err = find_since(search, &item, size, &since);
        if (err == TALLY_OK)
            err = mirror_replay_at(search->reader, since, NULL, &replay, search->diag);
        if (err == TALLY_OK) size = replay_size(replay);
        if (err == TALLY_OK) err = find_observation(search, replay, &item);
    }
    if (err == TALLY_OK)
        err = mirror_replay_to(search->reader, replay, since + 1, note_last, search,
                               search->diag);
    if (err == TALLY_OK)
        err = mirror_record(search->reader, search->last, search->arena, &record, search->diag);
    comparison.item = &record;
    comparison.log->report.replay = replay;
    if (err == TALLY_OK) err = begin_mismatch(&comparison, &search->root);
    comparison.log->report.replay = now;
    replay_close(replay);
    return err;
}

enum tally_err mismatches_resume(struct mismatches *mismatches, struct notify_log *log,
                                 const char *endpoint, uint64_t started)
{
    const struct mirror_query query = {MIRROR_SUBJECT, .text = endpoint, .allowed = true,
                                       .to = replay_size(log->report.replay)};
    struct comparison comparison = {
        .log = log, .known = MAP_PUT(mismatches->arena, &mismatches->endpoints, endpoint)};
    const struct endpoint *served = &comparison.place.served;

    if (comparison.known == NULL) return TALLY_E_NO_MEMORY;
    comparison.known->deployed = true;
    enum tally_err err = read_place(&comparison, endpoint);
    struct search search = {.reader = log->reader,
                            .diag = &log->report.refusal,
                            .arena = comparison.arena,
                            .endpoint = endpoint,
                            .started = started};

    if (err == TALLY_OK) err = arena_open(0, &search.scratch);
    for (uint32_t i = 0; err == TALLY_OK && i < served->count; i++) {
        if (!is_new(&comparison, &served->items[i])) continue;
        search.root = served->items[i].manifest_root;
        if (search.records.count == 0)
            err = mirror_find(log->reader, &query, search.arena, &search.records, search.diag);
        if (err == TALLY_OK) err = resume_root(&search, comparison);
    }
    arena_close(search.scratch);
    arena_close(comparison.arena);
    return err;
}
