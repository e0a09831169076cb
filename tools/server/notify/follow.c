/* Replays the mirror's new records, and stages their messages in the feeds that want them.
 *
 * One replay serves all feeds, and each feed skips the records that it has had. The records of
 * a batch are examined together, because the state exists only after the last one. A round ends
 * with what time has caused, and then commits each feed's messages with its position. After an
 * error the staged messages are discarded, so every message is queued exactly once. */
#include "server/notify/follow.h"

#include <inttypes.h>
#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "base/count.h"
#include "base/os/clock.h"
#include "base/scoped.h"
#include "base/text/text.h"
#include "governance/state/terms.h"
#include "ledger/replay/replay.h"
#include "ledger/views/deadlines.h"
#include "ledger/views/keys.h"
#include "ledger/views/place.h"
#include "output/out.h"
#include "program/allocated.h"
#include "server/notify/deadlines.h"
#include "server/notify/message.h"
#include "server/notify/mismatches.h"
#include "server/notify/overdue_monitoring.h"
#include "server/notify/settings.h"
#include "server/notify/signatures.h"
#include "server/notify/stops.h"
#include "server/runtime/plain.h"
#include "server/signatures/signature_requests.h"

/* ---- filters that match nothing ---- */

static bool is_known(struct mirror_reader *reader, const char *subject, struct arena *arena)
{
    char below[LIMIT_SUBJECT_SIZE + 2];
    struct mirror_query query = {MIRROR_SUBJECT, .text = subject, .limit = 1};
    struct mirror_matches found = {0};
    struct replay_item item;
    struct tally_diag diag = {""};

    if (strchr(subject, '/') == NULL) return true; /* the settings' check knows the kinds */
    if (mirror_find(reader, &query, arena, &found, &diag) != TALLY_OK || found.count > 0)
        return true;
    (void)snprintf(below, sizeof below, "%s/", subject);
    query.text = below;
    query.prefix = true;
    if (mirror_find(reader, &query, arena, &found, &diag) != TALLY_OK || found.count > 0)
        return true;
    /* The principals of the genesis need not have a record of their own. */
    if (!text_begins(subject, "principal/")) return false;
    if (mirror_record(reader, 0, arena, &item, &diag) != TALLY_OK) return true;
    for (uint32_t i = 0; i < item.event.genesis.principals_count; i++)
        if (strcmp(item.event.genesis.principals[i].id, subject + strlen("principal/")) == 0)
            return true;
    return false;
}

/* Warns of each entry of `subjects` and `waiting_for` that the ledger does not know, because a
 * misspelt name would suppress messages silently. A name that cannot be looked up is
 * skipped. */
static void warn_of_unknown_names(struct output *output, const struct notify_settings *settings,
                                  struct mirror_reader *reader, struct arena *arena)
{
    for (size_t n = 0; n < settings->targets.count; n++) {
        const struct notify_target *target = notify_target_at(settings, n);
        const uint32_t subjects = target->subjects.count;

        for (uint32_t i = 0; i < subjects + target->waiting_for.count; i++) {
            const char *name = i < subjects ? target->subjects.items[i].text
                                            : target->waiting_for.items[i - subjects].text;
            const bool bare = i >= subjects && strchr(name, '/') == NULL;
            char subject[LIMIT_SUBJECT_SIZE + 1];

            (void)snprintf(subject, sizeof subject, "%s%s", bare ? "principal/" : "", name);
            arena_reset(arena);
            if (is_known(reader, subject, arena)) continue;
            output_note(output,
                        "warning: the target %s lists %s in '%s', but the ledger has no such "
                        "name yet; check the spelling",
                        target->delivery.name.text, name,
                        i < subjects ? "subjects" : "waiting_for");
        }
    }
}

/* ---- the state of the rounds ---- */

enum {
    SCAN_EVERY_MS = 1000,
    SCAN_SHARE = 50, /* scans for deadlines take at most one part in this many of the time */
};

struct follow {
    struct follow_options options;
    struct feed *feeds, *end;
    struct mirror_reader *reader; /* NULL before the first round */
    struct ledger_replay *replay;
    struct notify_log log;
    struct deadlines deadlines;
    struct mismatches mismatches;
    struct answers *answers;
    struct stops stops;
    struct feed_position replayed;
    const struct replay_item *batch[LIMIT_BLOCK_EVENTS]; /* that is not complete */
    uint32_t batch_count;
    uint64_t now_ms, scan_ms; /* wall time of a scan or the start; monotonic, of the next */
    uint64_t monitoring_ms;   /* monotonic time of the next scan for overdue monitoring */
    bool behind;              /* it was reported that a feed is ahead of the log */
    bool fatal;
    struct arena *keys, *scratch; /* only while it resumes: for all keys; for one of them */
};

/* Every error is described here. */
static struct tally_diag *diag_of(struct follow *follow)
{
    return &follow->log.report.refusal;
}

/* Passes on the result of a feed, and notes that an error is not the mirror's. */
static enum tally_err of_feed(struct follow *follow, enum tally_err err)
{
    follow->fatal |= err != TALLY_OK;
    return err;
}

static enum tally_err stage_message(struct follow *follow, struct feed *feed,
                                    const json_t *message)
{
    return of_feed(follow, message == NULL
                               ? TALLY_E_NO_MEMORY
                               : delivery_queue_stage(feed->queue, message, diag_of(follow)));
}

/* ---- records ---- */

static enum tally_err on_mismatch(void *context, const struct notify_topic *topic,
                                  uint64_t index, const json_t *message)
{
    struct follow *follow = context;
    enum tally_err err = TALLY_OK;

    for (struct feed *feed = follow->feeds; feed < follow->end && err == TALLY_OK; feed++) {
        if (index >= feed->next && !feed->diverged && notify_wants(feed->target, topic))
            err = stage_message(follow, feed, message);
    }
    return err;
}

/* The filter `subjects` may name the version or the place at which it serves. */
static bool wants_change(const struct notify_target *target, const struct answer_change *change)
{
    const enum notify_type type =
        change->answer->check.answer == TALLY_OK ? NOTIFY_ELIGIBLE : NOTIFY_INELIGIBLE;
    const struct notify_topic version = {type, "", change->version},
                              endpoint = {type, "", change->item->endpoint};

    return notify_wants_any(target, version, NOTIFY_BIT(INELIGIBLE)) ||
           notify_wants_any(target, endpoint, NOTIFY_BIT(INELIGIBLE));
}

static enum tally_err on_change(void *context, const struct answer_change *change)
{
    struct follow *follow = context;
    json_t *message = NULL;
    enum tally_err err = TALLY_OK;

    for (struct feed *feed = follow->feeds; feed < follow->end && err == TALLY_OK; feed++) {
        if (!feed_lacks(feed, change) || !wants_change(feed->target, change)) continue;
        if (message == NULL) message = notify_message_change(&follow->log, change);
        err = stage_message(follow, feed, message);
    }
    json_decref(message);
    return err;
}

static enum tally_err before_record(void *context, const struct replay_item *item)
{
    struct follow *follow = context;

    return notify_log_prepare(&follow->log, item);
}

/* Stages the message about a record, with the versions that it has stopped. */
static enum tally_err stage_record(struct follow *follow, struct feed *feed,
                                   const struct notify_topic *topic, uint64_t index,
                                   json_t *message)
{
    json_t *own = stops_add_to(&follow->stops, feed->target, topic, index, message);
    const enum tally_err err = stage_message(follow, feed, own);

    json_decref(own);
    return err;
}

static enum tally_err announce_record(struct follow *follow, const struct replay_item *item)
{
    struct notify_log *log = &follow->log;
    struct notify_topic topic = {.subject = NULL};
    struct announcement how = {.words = NULL};
    json_t *message = NULL;
    enum tally_err err = notify_log_learn(log, item);

    if (err == TALLY_OK) err = deadlines_learn(&follow->deadlines, item);
    if (report_allowed(item) && item->event.type == EVENT_LEDGER_RECOVERED)
        follow->replayed.recovered_ms = item->record.time_ms;
    for (struct feed *feed = follow->feeds; feed < follow->end && err == TALLY_OK; feed++) {
        if (!feed_advance(feed, item, log->report.replay) || item->record.kind != RECORD_EVENT)
            continue;
        if (topic.subject == NULL) err = notify_topic_of(log, item, &topic, &how);
        if (err != TALLY_OK) break;
        if (!notify_wants_any(feed->target, topic, how.also) &&
            !stops_select(&follow->stops, feed->target, topic, how.also, item->record.index))
            continue;
        if (message == NULL) err = notify_message_of(log, item, &topic, how.words, &message);
        const json_t *waiting =
            json_object_get(json_object_get(message, "data"), "waiting_for");

        if (err == TALLY_OK && (waiting == NULL || notify_wants_request(feed->target, waiting)))
            err = stage_record(follow, feed, &topic, item->record.index, message);
    }
    json_decref(message);
    return err == TALLY_OK
               ? mismatches_compare(&follow->mismatches, log, item, on_mismatch, follow)
               : err;
}

/* The state can be read only after the last record of a batch. */
static enum tally_err on_record(void *context, const struct replay_item *item)
{
    struct follow *follow = context;

    enum tally_err err = TALLY_OK;

    if (*follow->options.stop) return TALLY_E_BUSY;
    if (follow->batch_count == LIMIT_BLOCK_EVENTS) return TALLY_E_TOO_LARGE;
    follow->batch[follow->batch_count++] = item;
    if (replay_waits(follow->replay)) return TALLY_OK;
    err = service_replay_after(&follow->log.service, follow->replay, diag_of(follow));
    for (uint32_t i = 0; i < follow->batch_count && err == TALLY_OK; i++)
        err = mismatches_learn(&follow->mismatches, follow->batch[i]);
    if (err == TALLY_OK) err = stops_follow(&follow->stops, follow->batch, follow->batch_count);
    for (uint32_t i = 0; i < follow->batch_count && err == TALLY_OK; i++)
        err = announce_record(follow, follow->batch[i]);
    follow->batch_count = 0;
    return err == TALLY_OK ? answers_follow(follow->answers, item) : err;
}

/* ---- resuming ---- */

/* Rebuilds what is kept in memory, as following the log from its first record would leave it.
 * It reads the state and the indexes, and only the records about principals, keys, policies,
 * deadlines and the endpoints that have a mismatch. */

enum { PAGE = 1024 }; /* matches of an index that are read at a time */

/* The key of an endpoint or an alias, and the record with which it was first written. */
struct key {
    char tag;
    struct bytes name; /* followed by a NUL */
    uint64_t first;
};

/* Visits the allowed records of one type among the first `size`, in order. */
static enum tally_err resume_each(struct follow *follow, enum event_type type, uint64_t size,
                                  enum tally_err (*visit)(struct follow *,
                                                          const struct replay_item *))
{
    struct mirror_reader *reader = follow->reader;
    struct tally_diag *diag = diag_of(follow);
    struct mirror_query query = {
        .index = MIRROR_TYPE, .type = type, .allowed = true, .to = size, .limit = PAGE};
    struct mirror_matches matches = {.count = PAGE};
    struct arena *arena = arena_or_stop();
    enum tally_err err = TALLY_OK;

    while (err == TALLY_OK && matches.count == PAGE && query.from < size) {
        arena_reset(arena);
        err = mirror_find(reader, &query, arena, &matches, diag);
        for (size_t i = 0; err == TALLY_OK && i < matches.count; i++) {
            struct replay_item item;

            query.from = matches.items[i].index + 1;
            err = mirror_record(reader, matches.items[i].index, arena, &item, diag);
            if (err == TALLY_OK) err = visit(follow, &item);
        }
    }
    arena_close(arena);
    return err;
}

/* ---- resuming: names, and the time of the last recovery ---- */

static enum tally_err learn_record(struct follow *follow, const struct replay_item *item)
{
    if (item->event.type != EVENT_LEDGER_RECOVERED) return notify_log_learn(&follow->log, item);
    follow->replayed.recovered_ms = item->record.time_ms;
    return TALLY_OK;
}

static enum tally_err resume_names(struct follow *follow)
{
    static const enum event_type types[] = {
        EVENT_LEDGER_GENESIS,         EVENT_PRINCIPAL_REGISTERED, EVENT_ROOT_ROTATED,
        EVENT_KEY_ENROLLED,           EVENT_KEY_ROTATED,          EVENT_POLICY_PUBLISHED,
        EVENT_APPROVAL_REJECTED,      EVENT_APPROVAL_WITHDRAWN,   EVENT_RECIPE_WITHDRAWN,
        EVENT_DEPLOYMENT_ROLLED_BACK, EVENT_KEY_REVOKED,          EVENT_DELEGATION_REVOKED,
        EVENT_LEDGER_RECOVERED};
    enum tally_err err = TALLY_OK;

    for (size_t i = 0; i < COUNT(types) && err == TALLY_OK; i++)
        err = resume_each(follow, types[i], follow->replayed.size, learn_record);
    return err;
}

/* ---- resuming: deadlines ---- */

static enum tally_err learn_deadline(struct follow *follow, const struct replay_item *item)
{
    return deadlines_resume(&follow->deadlines, &follow->log, item, follow->now_ms);
}

/* The terms name the only approval of a version in an environment that can have a deadline. */
static enum tally_err resume_approval(struct follow *follow, struct bytes key)
{
    const char *version = (const char *)key.data;
    const size_t skipped = strlen(version) + 1;
    struct replay_item item;
    struct terms terms;

    if (skipped > key.size)
        return entry_damaged(report_entries(&follow->log.report), "key of terms");
    enum tally_err err = terms_get(report_entries(&follow->log.report), version,
                                   bytes_of(key.data + skipped, key.size - skipped), &terms);

    if (err != TALLY_OK || deadlines_forget(terms.expires_ms, follow->now_ms)) return err;
    arena_reset(follow->scratch);
    err = mirror_record(follow->reader, terms.changed_index, follow->scratch, &item,
                        diag_of(follow));
    return err == TALLY_OK && item.event.type == EVENT_STAGE_TRANSITIONED
               ? learn_deadline(follow, &item)
               : err;
}

static enum tally_err resume_deadlines(struct follow *follow)
{
    struct state_keys keys;
    enum tally_err err = state_keys_read(follow->replay, 'T', text_bytes(""), follow->keys,
                                         &keys, diag_of(follow));

    for (uint32_t i = 0; i < keys.count && err == TALLY_OK; i++)
        err = resume_approval(follow, keys.items[i]);
    for (const enum event_type *type = deadline_event_types; *type != 0; type++)
        if (err == TALLY_OK && *type != EVENT_STAGE_TRANSITIONED)
            err = resume_each(follow, *type, follow->replayed.size, learn_deadline);
    deadlines_sort(&follow->deadlines);
    return err;
}

/* ---- resuming: endpoints and aliases ---- */

static enum tally_err find_first(struct follow *follow, const char *subject,
                                 enum event_type type, uint32_t limit,
                                 struct mirror_matches *ret_matches)
{
    const struct mirror_query query = {.index = MIRROR_SUBJECT,
                                       .text = subject,
                                       .type = type,
                                       .allowed = true,
                                       .to = follow->replayed.size,
                                       .limit = limit};

    return mirror_find(follow->reader, &query, follow->scratch, ret_matches, diag_of(follow));
}

static enum tally_err resume_endpoint(struct follow *follow, struct key *key)
{
    const char *endpoint = (const char *)key->name.data;
    struct mirror_matches started, observed;
    enum tally_err err = find_first(follow, endpoint, EVENT_DEPLOYMENT_STARTED, 1, &started);

    if (err == TALLY_OK)
        err = find_first(follow, endpoint, EVENT_DEPLOYMENT_OBSERVED, 1, &observed);
    if (err != TALLY_OK) return err;
    key->first = observed.count > 0 ? observed.items[0].index : follow->replayed.size;
    if (started.count == 0) return TALLY_OK;
    if (started.items[0].index < key->first) key->first = started.items[0].index;
    return mismatches_resume(&follow->mismatches, &follow->log, endpoint,
                             started.items[0].index);
}

/* Only the order of messages depends on the result, so the search is bounded. */
static enum tally_err resume_alias(struct follow *follow, struct key *key)
{
    struct mirror_matches sets = {.count = 0};
    struct entries entries = *report_entries(&follow->log.report);
    struct entry_key name;
    struct place place;

    entries.arena = follow->scratch;
    entry_key_make('j', key->name.data, key->name.size, &name);
    enum tally_err err = place_read(&entries, &name, &place);

    if (err != TALLY_OK || place.served.count == 0) return err;
    key->first = place.served.items[0].index;
    err = find_first(follow, place.subject, EVENT_ALIAS_SET, 64, &sets);
    for (size_t i = 0; err == TALLY_OK && i < sets.count && sets.items[i].index < key->first;
         i++) {
        struct replay_item item;

        err = mirror_record(follow->reader, sets.items[i].index, follow->scratch, &item,
                            diag_of(follow));
        if (err == TALLY_OK && strcmp(item.event.alias.alias, place.alias) == 0 &&
            strcmp(item.event.environment, place.environment) == 0)
            key->first = item.record.index;
    }
    return err;
}

static int compare_keys(const void *a, const void *b)
{
    const struct key *left = a, *right = b;

    return (left->first > right->first) - (left->first < right->first);
}

/* The messages that one record causes follow the order in which their places began to serve. */
static enum tally_err resume_places(struct follow *follow)
{
    struct key *keys = NULL;
    uint32_t count = 0;
    enum tally_err err = TALLY_OK;

    arena_reset(follow->keys);
    for (const char *tag = place_tags; *tag != '\0' && err == TALLY_OK; tag++) {
        struct state_keys names;

        err = state_keys_read(follow->replay, *tag, text_bytes(""), follow->keys, &names,
                              diag_of(follow));
        for (uint32_t i = 0; i < names.count && err == TALLY_OK; i++) {
            struct key key = {*tag, names.items[i], 0};

            arena_reset(follow->scratch);
            err = *tag == 'j' ? resume_alias(follow, &key) : resume_endpoint(follow, &key);
            if (err == TALLY_OK) err = ARENA_APPEND(follow->keys, keys, count, key);
        }
    }
    if (err != TALLY_OK || count == 0) return err;
    qsort(keys, count, sizeof *keys, compare_keys);
    for (uint32_t i = 0; i < count; i++) {
        struct entry_key key;

        entry_key_make(keys[i].tag, keys[i].name.data, keys[i].name.size, &key);
        answers_add_place(follow->answers, bytes_of(key.data, key.size));
    }
    return TALLY_OK;
}

/* ---- the start ---- */

static enum tally_err rewind_feeds(struct follow *follow, const struct replay_item *recovery)
{
    for (struct feed *feed = follow->feeds; feed < follow->end; feed++)
        feed_rewind(feed, recovery);
    return TALLY_OK;
}

static uint64_t earliest_next(const struct follow *follow)
{
    uint64_t next = UINT64_MAX;

    for (struct feed *feed = follow->feeds; feed < follow->end; feed++)
        next = min_u64(next, feed->next);
    return next;
}

/* Continues as if the records of the replay had just been pushed. No feed needs a message about
 * them, unless the replay has only the genesis. */
static enum tally_err resume(struct follow *follow)
{
    const uint64_t size = follow->replayed.size = replay_size(follow->replay);
    struct replay_item last;
    enum tally_err err = mirror_record(follow->reader, size - 1, follow->log.report.arena,
                                       &last, diag_of(follow));

    /* NOLINTNEXTLINE(clang-analyzer-core.StackAddressEscape): on_record() empties the batch */
    if (err != TALLY_OK || size == 1) return err == TALLY_OK ? on_record(follow, &last) : err;
    follow->log.report.last_ms = last.record.time_ms;
    for (struct feed *feed = follow->feeds; feed < follow->end; feed++)
        (void)feed_advance(feed, &last, follow->replay);
    follow->now_ms = clock_wall_ms();
    err = resume_names(follow);
    if (err == TALLY_OK) err = resume_deadlines(follow);
    if (err == TALLY_OK) err = resume_places(follow);
    if (err == TALLY_OK) err = stops_resume(&follow->stops, last.record.time_ms);
    if (err == TALLY_OK) err = answers_advance(follow->answers, last.record.time_ms);
    return err == TALLY_OK ? answers_follow(follow->answers, &last) : err;
}

static enum tally_err start_replay(struct follow *follow)
{
    struct tally_diag *diag = diag_of(follow);
    enum tally_err err = mirror_reader_open(follow->options.mirror, &follow->reader, diag);

    if (err != TALLY_OK) return err;
    const uint64_t size = mirror_reader_size(follow->reader);

    follow->keys = arena_or_stop();
    follow->scratch = arena_or_stop();
    warn_of_unknown_names(follow->options.output, follow->options.settings, follow->reader,
                          follow->scratch);
    for (struct feed *feed = follow->feeds; feed < follow->end; feed++)
        feed_restart(feed, size);
    const struct answers_options answers = {on_change, before_record, follow,
                                            earliest_next(follow), .diag = diag};

    err = resume_each(follow, EVENT_LEDGER_RECOVERED, size, rewind_feeds);
    const uint64_t first = max_u64(min_u64(earliest_next(follow), size), 1);

    if (err == TALLY_OK)
        err = mirror_replay_at(follow->reader, first, NULL, &follow->replay, diag);
    follow->log.report.replay = follow->replay;
    follow->log.reader = follow->reader;
    if (err == TALLY_OK) follow->answers = answers_open(follow->replay, &answers);
    if (err == TALLY_OK) stops_open(&follow->log, follow->answers, &follow->stops);
    if (err == TALLY_OK) err = resume(follow);
    arena_close(follow->scratch);
    arena_close(follow->keys);
    return err;
}

/* ---- deadlines and positions ---- */

/* `people` is the list of principals that the message is for, or NULL if it is for all. */
static enum tally_err announce(struct follow *follow, const struct notify_topic *topic,
                               bool passed, const json_t *message, const json_t *people)
{
    enum tally_err err = message == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;

    for (struct feed *feed = follow->feeds; feed < follow->end && err == TALLY_OK; feed++) {
        if (feed->next <= follow->replayed.size && notify_wants(feed->target, topic) &&
            (people == NULL || notify_wants_request(feed->target, people)))
            err = feed_announce(feed, message,
                                !passed || !feed->is_new || feed_wants_history(feed),
                                follow->now_ms, diag_of(follow));
    }
    return of_feed(follow, err);
}

static enum tally_err announce_pending(void *context, const struct notify_topic *topic,
                                       bool passed, const json_t *message)
{
    return announce(context, topic, passed, message, NULL);
}

static struct notify_topic topic_of_request(const json_t *item)
{
    return (struct notify_topic){NOTIFY_SIGNATURE, out_text_in(item, "type"),
                                 out_text_in(item, "subject")};
}

/* An unreadable folder must not delay the other messages. The API reports it to its callers. */
static enum tally_err announce_requests(struct follow *follow)
{
    struct signature_requests *store = follow->options.signature_requests;
    json_auto_t *entries = nullptr, *notices = nullptr;

    if (signature_requests_peek(store, &entries, NULL) != TALLY_OK ||
        signature_requests_notices(store, &notices, NULL) != TALLY_OK)
        return TALLY_OK;
    JSON_EACH (entries, entry) {
        const struct notify_topic topic = topic_of_request(entry);
        json_auto_t *message = signatures_requested(&follow->log, entry, follow->now_ms);

        TRY(announce(follow, &topic, false, message, json_object_get(entry, "waiting_for")));
    }
    JSON_EACH (notices, notice) {
        const struct notify_topic topic = topic_of_request(notice);
        json_auto_t *message = signatures_dropped(&follow->log, notice);
        json_auto_t *signers = allocated(json_array());

        (void)json_array_extend(signers, json_object_get(notice, "signed_by"));
        (void)json_array_extend(signers, json_object_get(notice, "missing"));
        TRY(announce(follow, &topic, true, message, signers));
    }
    return TALLY_OK;
}

/* Returns the monotonic time at which a scan that has just ended is repeated. */
static uint64_t next_scan_ms(uint64_t begin_ms)
{
    return begin_ms + SCAN_EVERY_MS + SCAN_SHARE * (clock_monotonic_ms() - begin_ms);
}

static enum tally_err scan(struct follow *follow)
{
    const uint64_t begin_ms = clock_monotonic_ms();

    if (begin_ms < follow->scan_ms) return TALLY_OK;
    follow->now_ms = clock_wall_ms();
    enum tally_err err = deadlines_scan(&follow->deadlines, &follow->log, follow->now_ms,
                                        announce_pending, follow);

    if (err == TALLY_OK) err = announce_requests(follow);
    follow->scan_ms = next_scan_ms(begin_ms);
    return err;
}

/* The condition lasts, so even a new target learns of it. */
static enum tally_err on_overdue_monitoring(void *context, const struct notify_topic *topic,
                                            const json_t *message)
{
    return announce_pending(context, topic, false, message);
}

/* It has its own schedule, so that a large fleet does not delay the other deadlines. */
static enum tally_err scan_monitoring(struct follow *follow)
{
    const uint64_t begin_ms = clock_monotonic_ms();

    if (begin_ms < follow->monitoring_ms) return TALLY_OK;
    const enum tally_err err =
        overdue_monitoring_scan(&follow->log, clock_wall_ms(), on_overdue_monitoring, follow);

    follow->monitoring_ms = next_scan_ms(begin_ms);
    return err;
}

/* A target also learns of a mismatch that began before the target wanted to know. If its
 * record is new to the target, the replay has staged the message. It precedes every commit. */
static enum tally_err on_open_mismatch(void *context, const struct notify_topic *topic,
                                       uint64_t index, const json_t *message)
{
    struct follow *follow = context;
    enum tally_err err = TALLY_OK;

    for (struct feed *feed = follow->feeds; feed < follow->end && err == TALLY_OK; feed++) {
        if (feed->next <= follow->replayed.size && notify_wants(feed->target, topic))
            err = feed_announce(feed, message, index < feed->next, follow->now_ms,
                                diag_of(follow));
    }
    return of_feed(follow, err);
}

static enum tally_err check_feeds(struct follow *follow)
{
    bool behind = false;

    for (struct feed *feed = follow->feeds; feed < follow->end; feed++) {
        const char *name = feed->target->delivery.name.text;

        if (feed->diverged) {
            tally_diag_set(diag_of(follow),
                           "the first %" PRIu64 " records are not those that target %s has "
                           "processed, and no recovery explains it; keep the state folder as "
                           "evidence, and tell the ledger's operator",
                           feed->position.size, name);
            return of_feed(follow, TALLY_E_SPLIT_VIEW);
        }
        if (feed->next <= follow->replayed.size) continue;
        behind = true;
        if (!follow->behind)
            output_note(follow->options.output,
                        "target %s has processed %" PRIu64
                        " records, but the log has only %" PRIu64
                        "; waiting for the nodes to catch up",
                        name, feed->next, follow->replayed.size);
    }
    follow->behind = behind;
    return TALLY_OK;
}

static enum tally_err commit_feeds(struct follow *follow)
{
    enum tally_err err = TALLY_OK;

    for (struct feed *feed = follow->feeds; feed < follow->end && err == TALLY_OK; feed++) {
        const bool is_new = feed->is_new;
        const uint64_t first = feed->next;

        err = feed_commit(feed, &follow->replayed, *follow->options.stop, diag_of(follow));
        if (is_new && !feed->is_new)
            output_note(follow->options.output,
                        "target %s is new, and starts at record %" PRIu64,
                        feed->target->delivery.name.text, first);
    }
    return of_feed(follow, err);
}

static enum tally_err end_round(struct follow *follow)
{
    enum tally_err err = check_feeds(follow);
    const uint64_t now_ms = clock_wall_ms();

    /* While the mirror is behind every feed, the clock must stay with its records. The answers
 * at a feed's position would otherwise include later changes, and not report them. */
    if (err == TALLY_OK && follow->replayed.size >= earliest_next(follow)) {
        follow->replayed.clock_ms = max_u64(follow->replayed.clock_ms, now_ms);
        err = answers_advance(follow->answers, now_ms);
    }
    if (err != TALLY_OK) return err;
    err = scan(follow);
    if (err == TALLY_OK) err = scan_monitoring(follow);
    if (err == TALLY_OK) err = mismatches_each(&follow->mismatches, on_open_mismatch, follow);
    if (follow->fatal) return err;
    /* If the mirror failed during the scan, the feeds stay open. They have noted the deadlines
     * so far as announced, so those messages must not be discarded. */
    const enum tally_err committed = commit_feeds(follow);

    return committed == TALLY_OK ? err : committed;
}

/* ---- rounds ---- */

struct follow *notify_follow_open(const struct follow_options *options)
{
    struct follow *follow = allocated(calloc(1, sizeof *follow));

    follow->options = *options;
    follow->feeds = options->feeds;
    follow->end = options->feeds + options->settings->targets.count;
    ALLOCATED(notify_log_open(options->output, options->settings, &follow->log) == TALLY_OK);
    follow->mismatches.arena = follow->log.report.arena;
    return follow;
}

void notify_follow_close(struct follow *follow)
{
    if (follow == NULL) return;
    deadlines_close(&follow->deadlines);
    mismatches_close(&follow->mismatches);
    notify_log_close(&follow->log); /* its arena holds the mismatches */
    replay_close(follow->replay);
    stops_close(&follow->stops);
    answers_close(follow->answers);
    mirror_reader_close(follow->reader);
    free(follow);
}

enum tally_err notify_follow_round(struct follow *follow, struct tally_diag *diag)
{
    enum tally_err err = follow->reader == NULL
                             ? start_replay(follow)
                             : mirror_reader_refresh(follow->reader, diag_of(follow));

    if (err == TALLY_OK)
        err =
            mirror_replay_to(follow->reader, follow->replay, mirror_reader_size(follow->reader),
                             on_record, follow, diag_of(follow));
    if (err == TALLY_OK) {
        follow->replayed.size = replay_size(follow->replay);
        replay_root(follow->replay, &follow->replayed.root);
        err = end_round(follow);
    }
    if (err != TALLY_OK) *diag = *diag_of(follow);
    return err;
}

enum tally_err notify_follow_finish(struct follow *follow, struct tally_diag *diag)
{
    const enum tally_err err = commit_feeds(follow);

    if (err != TALLY_OK) *diag = *diag_of(follow);
    return err;
}

struct follow_status notify_follow_status(const struct follow *follow)
{
    return (struct follow_status){follow->replayed.size, follow->behind, follow->fatal};
}
