#include "server/notify/mismatches.h"

#include <inttypes.h>
#include <jansson.h>
#include <string.h>

#include "crypto/hash.h"
#include "governance/eligibility/mismatch.h"
#include "governance/state/subject.h"
#include "output/out.h"
#include "server/runtime/plain.h"

/* The comparison of one endpoint after a batch. */
struct comparison {
    struct notify_log *log;
    const struct replay_item *item;
    char environment[LIMIT_SUBJECT_SIZE + 1];
    mismatches_visit *visit; /* may be NULL */
    void *context;
};

/* A filter that passes the beginning of a mismatch must also pass its end, so the topic does
 * not depend on the event that caused either. */
static struct notify_topic topic_of(const char *endpoint)
{
    return (struct notify_topic){NOTIFY_MISMATCH,
                                 event_type_info(EVENT_DEPLOYMENT_OBSERVED)->name, endpoint};
}

static bool is_deployment(uint32_t type)
{
    return type >= EVENT_DEPLOYMENT_STARTED && type <= EVENT_DEPLOYMENT_OBSERVED;
}

static bool changes_endpoint(const struct replay_item *item)
{
    return report_allowed(item) && is_deployment(item->event.type);
}

/* Returns the endpoint's object in *objects, and adds what is missing. NULL without memory. */
static json_t *object_of(json_t **objects, const char *endpoint)
{
    if (*objects == NULL) *objects = json_object();
    if (json_object_get(*objects, endpoint) == NULL)
        (void)json_object_set_new(*objects, endpoint, json_object());
    return json_object_get(*objects, endpoint);
}

enum tally_err mismatches_learn(struct mismatches *mismatches, const struct replay_item *item)
{
    if (!changes_endpoint(item)) return TALLY_OK;
    json_t *known = object_of(&mismatches->endpoints, item->event.subject);
    int status = json_object_set_new(known, "changed", out_json_number(item->record.index));

    if (item->event.type == EVENT_DEPLOYMENT_STARTED)
        status |= json_object_set_new(known, "deployed", json_true());
    return status == 0 ? TALLY_OK : TALLY_E_NO_MEMORY;
}

void mismatches_close(struct mismatches *mismatches)
{
    json_decref(mismatches->endpoints);
    json_decref(mismatches->open);
    *mismatches = (struct mismatches){.open = NULL};
}

/* ---- messages ---- */

/* Returns a new message, or NULL without memory. `version` is "" if the artifact has none. */
static json_t *message_of(const struct comparison *comparison, const char *root,
                          const char *version, bool ended)
{
    const struct replay_item *item = comparison->item;
    const char *endpoint = item->event.subject;
    char line[DELIVERY_TEXT_SIZE], id[NOTIFY_ID_SIZE], leaf[OUT_HEX_SIZE];
    struct text text = text_begin(line, sizeof line);

    delivery_put_quoted(&text, ended ? "Mismatch ended: " : "Mismatch: ", endpoint);
    delivery_put_quoted(&text, ended ? " is no longer observed to serve " : " serves ",
                        version[0] != '\0' ? version : root);
    text_put(&text, "%s; record %" PRIu64,
             ended ? " without a deployment" : ", which is not deployed there",
             item->record.index);
    (void)snprintf(id, sizeof id, "mismatch-%" PRIu64 "-%.16s-%s", item->record.index,
                   out_hex(item->hash.bytes, leaf), root);
    const struct notify_head head = {.id = id,
                                     .type = NOTIFY_MISMATCH,
                                     .time_ms = item->record.time_ms,
                                     .text = line,
                                     .subject = endpoint};

    return notify_message_new(comparison->log, &head,
                              json_pack("{s:s, s:s, s:s, s:s, s:b, s:o}", "subject", endpoint,
                                        "environment", comparison->environment, "manifest_root",
                                        root, "version", version, "ended", ended, "index",
                                        out_json_number(item->record.index)));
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

/* Adds the first message of a mismatch to `open`. */
static enum tally_err begin(const struct comparison *comparison, const char *root, json_t *open)
{
    struct report *report = &comparison->log->report;
    struct eligibility_question question = {.environment = text_bytes(comparison->environment),
                                            .time_ms = comparison->item->record.time_ms};
    struct eligibility eligibility;

    (void)bytes_unhex(root, strlen(root), question.root.bytes, TALLY_HASH_BYTES);
    const enum tally_err err =
        replay_eligibility(report->replay, &question, &eligibility, &report->refusal);

    if (err != TALLY_OK) return err;
    json_t *message = message_of(comparison, root, eligibility.answer.check.version, false);

    return json_object_set_new(open, root, message) == 0 ? announce(comparison, message)
                                                         : TALLY_E_NO_MEMORY;
}

static enum tally_err end(const struct comparison *comparison, const char *root,
                          const json_t *first)
{
    json_t *message = message_of(comparison, root,
                                 out_text_in(json_object_get(first, "data"), "version"), true);
    const enum tally_err err = announce(comparison, message);

    json_decref(message);
    return err;
}

/* ---- comparing ---- */

static enum tally_err find_environment(struct comparison *comparison, const char *endpoint)
{
    struct report *report = &comparison->log->report;
    struct about about;
    const enum tally_err err = about_get(replay_entries(report->replay, &report->refusal),
                                         endpoint, strlen(endpoint), &about);

    if (err == TALLY_OK)
        (void)snprintf(comparison->environment, sizeof comparison->environment, "%.*s",
                       (int)about.environment.size, (const char *)about.environment.data);
    return err;
}

/* Sets a key of `roots` for each artifact that is a mismatch now. */
static enum tally_err find_roots(struct report *report, const char *subject, bool ever,
                                 json_t *roots)
{
    struct endpoint endpoint;
    char hex[OUT_HEX_SIZE];
    enum tally_err err =
        endpoint_get(replay_entries(report->replay, &report->refusal), subject, &endpoint);

    for (uint32_t i = 0; err == TALLY_OK && i < endpoint.count; i++)
        if (mismatch_is(&endpoint, ever, &endpoint.items[i]) &&
            json_object_set_new(roots, out_hex(endpoint.items[i].manifest_root.bytes, hex),
                                json_true()) != 0)
            err = TALLY_E_NO_MEMORY;
    return err;
}

/* Announces the differences between `open` and `roots`, and makes `open` follow them. */
static enum tally_err follow_roots(const struct comparison *comparison, json_t *roots,
                                   json_t *open)
{
    enum tally_err err = TALLY_OK;
    const char *root;
    json_t *value;
    void *next;

    json_object_foreach_safe(open, next, root, value)
    {
        if (err != TALLY_OK || json_object_get(roots, root) != NULL) continue;
        err = end(comparison, root, value);
        (void)json_object_del(open, root);
    }
    json_object_foreach(roots, root, value)
    {
        if (err == TALLY_OK && json_object_get(open, root) == NULL)
            err = begin(comparison, root, open);
    }
    return err;
}

enum tally_err mismatches_compare(struct mismatches *mismatches, struct notify_log *log,
                                  const struct replay_item *item, mismatches_visit *visit,
                                  void *context)
{
    if (!changes_endpoint(item)) return TALLY_OK;
    const char *endpoint = item->event.subject;
    const json_t *known = json_object_get(mismatches->endpoints, endpoint);
    struct comparison comparison = {
        .log = log, .item = item, .visit = visit, .context = context};

    if (report_number(json_object_get(known, "changed")) != item->record.index) return TALLY_OK;
    json_t *roots = json_object(), *open = object_of(&mismatches->open, endpoint);
    enum tally_err err =
        open == NULL ? TALLY_E_NO_MEMORY : find_environment(&comparison, endpoint);

    if (err == TALLY_OK)
        err = find_roots(&log->report, endpoint, out_true_in(known, "deployed"), roots);
    if (err == TALLY_OK) err = follow_roots(&comparison, roots, open);
    if (err == TALLY_OK && json_object_size(open) == 0)
        (void)json_object_del(mismatches->open, endpoint);
    json_decref(roots);
    return err;
}

enum tally_err mismatches_each(const struct mismatches *mismatches, mismatches_visit *visit,
                               void *context)
{
    enum tally_err err = TALLY_OK;
    const char *endpoint, *root;
    json_t *open, *message;

    json_object_foreach(mismatches->open, endpoint, open)
    {
        const struct notify_topic topic = topic_of(endpoint);

        json_object_foreach(open, root, message)
        {
            const json_t *index = json_object_get(json_object_get(message, "data"), "index");

            if (err == TALLY_OK) err = visit(context, &topic, report_number(index), message);
        }
    }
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
    arena_reset(search->scratch, 0);
    const enum tally_err err = endpoint_get(&entries, search->endpoint, &endpoint);

    ret_item->name = NULL;
    for (uint32_t i = 0; err == TALLY_OK && i < endpoint.count; i++) {
        if (!hash_equal(&endpoint.items[i].manifest_root, &search->root) ||
            !mismatch_is(&endpoint, search->started < replay_size(replay), &endpoint.items[i]))
            continue;
        *ret_item = endpoint.items[i];
        ret_item->name =
            (const char *)arena_copy(search->arena, text_bytes(ret_item->name)).data;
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
        arena_reset(search->scratch, 0);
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
static enum tally_err resume_root(struct search *search, struct comparison comparison,
                                  const char *root, json_t *open)
{
    struct ledger_replay *const now = comparison.log->report.replay, *replay = NULL;
    uint64_t size = replay_size(now), since = 0;
    struct replay_item record;
    struct served item;

    (void)bytes_unhex(root, strlen(root), search->root.bytes, TALLY_HASH_BYTES);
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
    if (err == TALLY_OK) err = begin(&comparison, root, open);
    comparison.log->report.replay = now;
    replay_close(replay);
    return err;
}

/* Returns the record with which a mismatch began, or the first mismatch of an endpoint. */
static uint64_t begin_of(json_t *value)
{
    if (json_object_get(value, "data") == NULL)
        value = json_object_iter_value(json_object_iter(value));
    return report_number(json_object_get(json_object_get(value, "data"), "index"));
}

/* Orders the members by begin_of(). The order of an object is that of insertion. */
static enum tally_err sort(json_t **object)
{
    json_t *sorted = json_object(), *value;
    const char *key;

    while (json_object_size(*object) > 0) {
        const char *first = NULL;

        json_object_foreach(*object, key, value)
        {
            if (first == NULL || begin_of(value) < begin_of(json_object_get(*object, first)))
                first = key;
        }
        if (json_object_set(sorted, first, json_object_get(*object, first)) != 0) break;
        (void)json_object_del(*object, first);
    }
    const bool done = json_object_size(*object) == 0;

    json_decref(*object);
    *object = sorted;
    return done ? TALLY_OK : TALLY_E_NO_MEMORY;
}

enum tally_err mismatches_sort(struct mismatches *mismatches)
{
    return sort(&mismatches->open);
}

static enum tally_err resume_roots(struct search *search, struct notify_log *log, json_t *roots,
                                   json_t *open)
{
    const struct mirror_query query = {.index = MIRROR_SUBJECT,
                                       .text = search->endpoint,
                                       .allowed = true,
                                       .to = replay_size(log->report.replay)};
    struct comparison comparison = {.log = log};
    enum tally_err err = open == NULL ? TALLY_E_NO_MEMORY : arena_open(0, &search->arena);
    const char *root;
    json_t *unused;

    if (err == TALLY_OK) err = arena_open(0, &search->scratch);
    if (err == TALLY_OK) err = find_environment(&comparison, search->endpoint);
    if (err == TALLY_OK)
        err =
            mirror_find(search->reader, &query, search->arena, &search->records, search->diag);
    json_object_foreach(roots, root, unused)
    {
        if (err == TALLY_OK) err = resume_root(search, comparison, root, open);
    }
    arena_close(search->scratch);
    arena_close(search->arena);
    return err;
}

enum tally_err mismatches_resume(struct mismatches *mismatches, struct notify_log *log,
                                 struct mirror_reader *reader, const char *endpoint,
                                 uint64_t started)
{
    struct search search = {.reader = reader,
                            .diag = &log->report.refusal,
                            .endpoint = endpoint,
                            .started = started};

    if (json_object_set_new(object_of(&mismatches->endpoints, endpoint), "deployed",
                            json_true()) != 0)
        return TALLY_E_NO_MEMORY;
    json_t *roots = json_object();
    enum tally_err err = find_roots(&log->report, endpoint, true, roots);

    if (err == TALLY_OK && json_object_size(roots) > 0) {
        json_t *open = json_object();

        err = resume_roots(&search, log, roots, open);
        if (err == TALLY_OK) err = sort(&open);
        if (err == TALLY_OK &&
            json_object_update(object_of(&mismatches->open, endpoint), open) != 0)
            err = TALLY_E_NO_MEMORY;
        json_decref(open);
    }
    json_decref(roots);
    return err;
}
