/* Reads the log of a node in pages, and searches the events that were read.
 *
 * A history has only allowed events, in the order of their records, and each is copied into the
 * arena before its page is freed. It shows what was recorded. Whether something still counts is
 * a question for the node's rules, and must not be derived from a history. */
#include "client/read/history.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/count.h"
#include "base/fail.h"
#include "client/read/cursor.h"
#include "client/read/search.h"
#include "crypto/hash.h"
#include "formats/event/outcome.h"
#include "formats/record/record.h"

/* ---- reading and searching ---- */

enum { PAGE = 500, RANGES_MAX = 64 };

struct reading {
    struct arena *arena;
    struct history *history;
    history_visit *visit; /* if set, it receives the events instead of `history` */
    void *context;
};

enum tally_err history_decode(const struct tally_bytes *leaf, struct arena *arena,
                              struct history_event *ret_event, struct tally_diag *diag)
{
    const struct bytes bytes = arena_copy(arena, bytes_of(leaf->data, leaf->size));
    struct record *record = arena_zalloc(arena, 1, sizeof *record);

    if (bytes.data == NULL || record == NULL) return TALLY_E_NO_MEMORY;
    enum tally_err err = record_decode(bytes, arena, record, diag);
    if (err != TALLY_OK) return err;
    if (record->kind != RECORD_EVENT || !record->event.decision.allowed)
        return fail(diag, TALLY_E_NOT_FOUND, "record %llu is not an allowed event",
                    (unsigned long long)record->index);
    ret_event->index = record->index;
    ret_event->time_ms = record->time_ms;
    return record_event(record, arena, &ret_event->event, diag);
}

static enum tally_err take_record(struct reading *reading, uint32_t type,
                                  const struct tally_bytes *leaf, struct tally_diag *diag)
{
    struct history *history = reading->history;
    struct history_event event;

    if (reading->visit != NULL) arena_reset(reading->arena);
    const enum tally_err err = history_decode(leaf, reading->arena, &event, diag);
    if (err != TALLY_OK) return err == TALLY_E_NOT_FOUND ? TALLY_OK : err;
    /* Callers read the payload of the type that they asked for, whatever the node sends. */
    if (type != 0 && (uint32_t)event.event.type != type) return TALLY_OK;
    if (reading->visit != NULL) return reading->visit(reading->context, &event);
    return ARENA_APPEND(reading->arena, history->events, history->count, event);
}

enum tally_err history_read(struct cluster cluster, const char *subject, uint32_t type,
                            struct arena *arena, struct history *ret_history,
                            struct tally_diag *diag)
{
    const struct tally_log_query query = {.subject = subject, .type = type};

    return history_query(cluster, &query, arena, ret_history, diag);
}

/* Reads one page and advances query->from. *ret_left is the number of records after it that the
 * query may still match. */
static enum tally_err read_page(struct cluster cluster, struct tally_log_query *query,
                                struct reading *reading, uint64_t *ret_left,
                                struct tally_diag *diag)
{
    const struct tally_log_result *result = NULL;
    enum tally_err err = cluster.calls->log(cluster.client, query, &result, diag);

    if (err != TALLY_OK) return err;
    for (size_t i = 0; i < result->records_count && err == TALLY_OK; i++)
        err = take_record(reading, query->type, &result->records[i], diag);
    const uint64_t end = query->to == 0 ? result->size : min_u64(query->to, result->size);

    *ret_left = result->next > query->from && result->next < end ? end - result->next : 0;
    query->from = result->next;
    cluster.calls->free_result(result);
    return err;
}

static enum tally_err read_range(struct cluster cluster, struct tally_log_query query,
                                 struct reading *reading, struct tally_diag *diag)
{
    enum tally_err err = TALLY_OK;

    for (uint64_t left = 1; err == TALLY_OK && left > 0;)
        err = read_page(cluster, &query, reading, &left, diag);
    return err;
}

/* Each page depends on the one before it, but ranges of the log do not depend on each other.
 * The first page shows how long a range may be if it is to fit into a page. */
static enum tally_err read_pages(struct cluster cluster, struct tally_log_query query,
                                 struct reading *reading, struct tally_diag *diag)
{
    const uint64_t from = query.from;
    uint64_t left = 0;

    query.limit = PAGE;
    enum tally_err err = read_page(cluster, &query, reading, &left, diag);

    if (err != TALLY_OK || left == 0) return err;
    const uint64_t length = max_u64((query.from - from) / 2, left / RANGES_MAX) + 1;

    for (; err == TALLY_OK && left > length && cluster_pipelines(cluster); left -= length) {
        struct tally_log_query range = query;

        query.from += length;
        range.to = query.from;
        err = read_range(cluster, range, reading, diag);
    }
    return err == TALLY_OK ? read_range(cluster, query, reading, diag) : err;
}

static int compare_indexes(const void *a, const void *b)
{
    const uint64_t x = ((const struct history_event *)a)->index;
    const uint64_t y = ((const struct history_event *)b)->index;

    return x < y ? -1 : x > y;
}

void history_sort(struct history *history)
{
    uint32_t kept = 1;

    if (history->count < 2) return;
    qsort(history->events, history->count, sizeof *history->events, compare_indexes);
    for (uint32_t i = 1; i < history->count; i++)
        if (history->events[i].index != history->events[kept - 1].index)
            history->events[kept++] = history->events[i];
    history->count = kept;
}

enum tally_err history_read_types(struct cluster cluster, const char *subject,
                                  const enum event_type *types, struct arena *arena,
                                  struct history *ret_history, struct tally_diag *diag)
{
    struct reading reading = {.arena = arena, .history = ret_history};
    enum tally_err err = TALLY_OK;

    *ret_history = (struct history){0};
    for (; *types != 0 && err == TALLY_OK; types++)
        err = read_pages(cluster, (struct tally_log_query){.subject = subject, .type = *types},
                         &reading, diag);
    history_sort(ret_history);
    return err;
}

enum tally_err history_query(struct cluster cluster, const struct tally_log_query *query,
                             struct arena *arena, struct history *ret_history,
                             struct tally_diag *diag)
{
    *ret_history = (struct history){0};
    return read_pages(cluster, *query,
                      &(struct reading){.arena = arena, .history = ret_history}, diag);
}

enum tally_err history_scan_type(struct cluster cluster, uint32_t type, history_visit *visit,
                                 void *context, struct tally_diag *diag)
{
    return history_scan_query(cluster, &(struct tally_log_query){.type = type}, visit, context,
                              diag);
}

enum tally_err history_scan_query(struct cluster cluster, const struct tally_log_query *query,
                                  history_visit *visit, void *context, struct tally_diag *diag)
{
    struct reading reading = {.visit = visit, .context = context};
    enum tally_err err = arena_open(0, &reading.arena);

    if (err == TALLY_OK) err = read_pages(cluster, *query, &reading, diag);
    arena_close(reading.arena);
    return err;
}

enum tally_err history_event(struct cluster cluster, const struct tally_hash *event_hash,
                             struct arena *arena, struct history_event *ret_event,
                             struct tally_diag *diag)
{
    const struct tally_get_result *result = NULL;
    enum tally_err err = cluster.calls->event(cluster.client, event_hash->bytes, &result, diag);

    if (err != TALLY_OK) return err;
    err = history_decode(&result->record, arena, ret_event, diag);
    cluster.calls->free_result(result);
    return err;
}

/* Fetches the time of a record and the number of records. */
static enum tally_err read_time(struct cluster cluster, uint64_t index, struct arena *arena,
                                uint64_t *ret_time_ms, uint64_t *ret_size,
                                struct tally_diag *diag)
{
    const struct tally_log_query query = {.from = index, .limit = 1};
    const struct tally_log_result *result = NULL;
    struct record *record = arena_zalloc(arena, 1, sizeof *record);

    if (record == NULL) return TALLY_E_NO_MEMORY;
    enum tally_err err = cluster.calls->log(cluster.client, &query, &result, diag);
    if (err != TALLY_OK) return err;
    if (result->records_count == 0)
        err = TALLY_E_NOT_FOUND;
    else
        err = record_decode(bytes_of(result->records[0].data, result->records[0].size), arena,
                            record, diag);
    *ret_time_ms = record->time_ms;
    *ret_size = result->size;
    cluster.calls->free_result(result);
    return err;
}

/* The search relies on record times never decreasing. */
enum tally_err history_since(struct cluster cluster, uint64_t time_ms, struct arena *arena,
                             uint64_t *ret_index, struct tally_diag *diag)
{
    uint64_t low = 0, count = 0, found_ms = 0, ignored = 0;
    enum tally_err err = read_time(cluster, 0, arena, &found_ms, &count, diag);

    for (uint64_t high = count; err == TALLY_OK && low < high;) {
        const uint64_t middle = low + (high - low) / 2;

        err = read_time(cluster, middle, arena, &found_ms, &ignored, diag);
        if (found_ms < time_ms)
            low = middle + 1;
        else
            high = middle;
    }
    if (err == TALLY_OK && low == count) err = TALLY_E_NOT_FOUND;
    *ret_index = low;
    return err;
}

const struct history_event *history_find(const struct history *history,
                                         const struct tally_hash *event_hash)
{
    for (uint32_t i = 0; i < history->count; i++)
        if (hash_equal(&history->events[i].event.hash, event_hash)) return &history->events[i];
    return NULL;
}

const struct history_event *history_newest(const struct history *history, enum event_type type)
{
    for (uint32_t i = history->count; i > 0; i--)
        if (history->events[i - 1].event.type == type) return &history->events[i - 1];
    return NULL;
}

const struct tally_hash *history_answered(const struct event *event)
{
    switch (event->type) {
    case EVENT_PRINCIPAL_REINSTATED:
        return &event->principal_reinstated.suspension;
    case EVENT_DATASET_RELEASED:
    case EVENT_VERSION_RELEASED:
        return &event->bytes_changed.quarantine;
    case EVENT_BASE_MODEL_STATUS:
        return event_releases(event) ? &event->bytes_changed.quarantine : NULL;
    case EVENT_BREAKGLASS_CLOSED:
    case EVENT_BREAKGLASS_REVIEWED:
        return &event->breakglass.opening;
    case EVENT_APPROVAL_REJECTED:
    case EVENT_APPROVAL_WITHDRAWN:
        return &event->transition.request;
    case EVENT_ERASURE_EXECUTED:
        return &event->erasure.event;
    default:
        return NULL;
    }
}

bool history_is_answered(const struct history *history, const struct tally_hash *event_hash,
                         enum event_type type)
{
    for (uint32_t i = 0; i < history->count; i++) {
        const struct event *event = &history->events[i].event;
        const struct tally_hash *answered = history_answered(event);

        if (event->type == type && answered != NULL && hash_equal(answered, event_hash))
            return true;
    }
    return false;
}

bool history_is_retracted(const struct history *history, const struct tally_hash *hash)
{
    for (uint32_t i = 0; i < history->count; i++) {
        const struct event *event = &history->events[i].event;
        const struct event_ref *ref = event_ref(event, REL_CORRECTS);

        if (ref != NULL && hash_equal(&ref->event_hash, hash) &&
            (event->type == EVENT_EVALUATION_RETRACTED ||
             event->type == EVENT_ATTESTATION_RETRACTED))
            return true;
    }
    return false;
}

enum tally_err history_policies(struct cluster cluster, struct arena *arena,
                                struct history *ret_history, struct tally_diag *diag)
{
    enum tally_err err =
        history_read(cluster, NULL, EVENT_POLICY_PUBLISHED, arena, ret_history, diag);
    const struct history_event *first = ret_history->events;
    struct history genesis;

    if (err != TALLY_OK ||
        (ret_history->count > 0 && first->event.policy_published.version == 1))
        return err;
    err = history_read(cluster, NULL, EVENT_LEDGER_GENESIS, arena, &genesis, diag);
    if (err != TALLY_OK || genesis.count == 0) return err;
    const struct bytes policy = genesis.events[0].event.genesis.policy;
    struct history_event *all = arena_zalloc(arena, ret_history->count + 1, sizeof *all);

    if (policy.size == 0) return TALLY_OK;
    if (all == NULL) return TALLY_E_NO_MEMORY;
    all[0] = (struct history_event){.index = 0, .time_ms = genesis.events[0].time_ms};
    all[0].event.type = EVENT_POLICY_PUBLISHED;
    all[0].event.policy_published.version = 1;
    all[0].event.policy_published.policy = policy;
    if (ret_history->count > 0)
        memcpy(all + 1, ret_history->events, ret_history->count * sizeof *all);
    ret_history->events = all;
    ret_history->count++;
    return TALLY_OK;
}

static bool has_version(void *version, const struct history_event *item)
{
    return item->event.policy_published.version == *(const uint64_t *)version;
}

enum tally_err history_policy(struct cluster cluster, uint64_t version, struct arena *arena,
                              struct history_policy *ret_policy, struct tally_diag *diag)
{
    const struct history_search published = {.types = SEARCH_TYPES(EVENT_POLICY_PUBLISHED),
                                             .accept = has_version,
                                             .context = &version};
    const struct history_search genesis = {.types = SEARCH_TYPES(EVENT_LEDGER_GENESIS)};
    const struct history_event *item = NULL;

    *ret_policy = (struct history_policy){0};
    if (version == 0) return TALLY_OK;
    enum tally_err err = search_first(cluster, &published, arena, &item, diag);

    if (err == TALLY_OK && item == NULL && version == 1)
        err = search_first(cluster, &genesis, arena, &item, diag);
    if (err != TALLY_OK) return err;
    if (item == NULL) return TALLY_E_NOT_FOUND;
    const struct bytes policy = item->event.type == EVENT_LEDGER_GENESIS
                                    ? item->event.genesis.policy
                                    : item->event.policy_published.policy;

    if (policy.size == 0) return TALLY_E_NOT_FOUND;
    ret_policy->is_any = true;
    ret_policy->version = version;
    policy_digest(policy, &ret_policy->digest);
    return policy_decode(policy, arena, &ret_policy->policy, diag);
}

enum tally_err history_policy_now(struct cluster cluster, struct arena *arena,
                                  struct history_policy *ret_policy, struct tally_diag *diag)
{
    const struct tally_status_result *status = NULL;
    const enum tally_err err = cluster.calls->status(cluster.client, &status, diag);

    if (err != TALLY_OK) return err;
    const uint64_t version = status->policy_version;
    cluster.calls->free_result(status);
    return history_policy(cluster, version, arena, ret_policy, diag);
}

/* ---- following the log across recoveries ---- */

/* The recoveries of a node's log, compared with a cursor. */
struct survey {
    uint64_t known_ms;         /* the cursor's `recovered_ms` */
    bool has_known;            /* the log has that recovery */
    uint64_t first, following; /* the indexes of the first one, and of the one after it; or 0 */
    uint64_t newest_ms;
    struct recovery_check check;
};

static enum tally_err note_recovery(void *context, const struct history_event *recovery)
{
    struct survey *survey = context;

    if (survey->first == 0) survey->first = recovery->index;
    if (survey->has_known && survey->following == 0) survey->following = recovery->index;
    survey->newest_ms = recovery->event.recovered.time_ms;
    survey->has_known |= survey->newest_ms == survey->known_ms;
    return survey->check.visit == NULL ? TALLY_OK
                                       : survey->check.visit(survey->check.context, recovery);
}

/* Makes the client's reads linearizable, and returns the terms to restore. */
static struct client_terms require_quorum(struct cluster cluster)
{
    const struct client_terms terms = cluster_terms(cluster);

    cluster_set_terms(cluster, (struct client_terms){terms.timeout_ms, true});
    return terms;
}

/* A node may lag, so only a linearizable read shows that the log is shorter than `index`. */
static enum tally_err is_beyond_end(struct cluster cluster, uint64_t index, bool *ret_beyond,
                                    struct tally_diag *diag)
{
    const struct tally_log_query query = {.from = index, .limit = 1};
    const struct client_terms terms = cluster_terms(cluster);
    enum tally_err err = TALLY_OK;

    *ret_beyond = true;
    for (int attempt = 0; attempt < 2 && *ret_beyond && err == TALLY_OK; attempt++) {
        const struct tally_log_result *result = NULL;

        if (attempt > 0) (void)require_quorum(cluster);
        err = cluster.calls->log(cluster.client, &query, &result, diag);
        if (err != TALLY_OK) break;
        *ret_beyond = index > result->size;
        cluster.calls->free_result(result);
    }
    cluster_set_terms(cluster, terms);
    return err;
}

/* Moves the cursor into the node's history. TALLY_E_LOST: it had to move back. */
static enum tally_err join_history(struct cluster cluster, struct recovery_check check,
                                   struct tally_log_cursor *cursor, struct tally_diag *diag)
{
    struct survey survey = {.known_ms = cursor->recovered_ms,
                            .has_known = cursor->recovered_ms == 0,
                            .check = check};
    enum tally_err err =
        history_scan_type(cluster, EVENT_LEDGER_RECOVERED, note_recovery, &survey, diag);
    uint64_t shared = cursor->next; /* the records that both histories certainly have */

    if (err != TALLY_OK || survey.newest_ms == cursor->recovered_ms) return err;
    if (cursor->recovered_ms == UINT64_MAX) {
        bool beyond = false;

        if (survey.first != 0 && cursor->next > survey.first)
            err = is_beyond_end(cluster, cursor->next, &beyond, diag);
        if (err != TALLY_OK) return err;
        if (beyond) shared = survey.first;
    } else if (survey.has_known) {
        shared = survey.following;
    } else if (survey.newest_ms > cursor->recovered_ms) { /* its recovery was lost as well */
        shared = survey.first < cursor->first_recovery ? survey.first : cursor->first_recovery;
    } else {
        cluster_next_node(cluster);
        return fail(diag, TALLY_E_STALE,
                    "the node lacks a recovery that this follower has seen, so it is "
                    "a former member; use the nodes of the recovered ledger");
    }
    cursor->recovered_ms = survey.newest_ms;
    cursor->first_recovery = survey.first;
    if (cursor->next <= shared) return TALLY_OK;
    tally_diag_set(diag,
                   "the ledger was recovered, and position %" PRIu64
                   " belongs to the lost log; discard the records from index %" PRIu64
                   " on, and continue there",
                   cursor->next, shared);
    cursor->next = shared;
    return TALLY_E_LOST;
}

/* The client may change nodes with any request, so the history is compared before and after
 * each page. A former member has no quorum, and must not pass for an idle ledger. */
enum tally_err cursor_read_checked(struct cluster cluster, const struct tally_log_query *query,
                                   struct recovery_check check, struct tally_log_cursor *cursor,
                                   const struct tally_log_result **ret_result,
                                   struct tally_diag *diag)
{
    struct tally_log_query asked = *query;
    enum tally_err err = join_history(cluster, check, cursor, diag);

    asked.from = cursor->next;
    while (err == TALLY_OK) {
        const uint64_t recovered_ms = cursor->recovered_ms;
        const struct tally_log_result *result = NULL;

        err = cluster.calls->log(cluster.client, &asked, &result, diag);
        if (err != TALLY_OK) break;
        const bool idle = result->records_count == 0 && asked.wait_ms > 0;
        const struct client_terms terms =
            idle ? require_quorum(cluster) : cluster_terms(cluster);

        err = join_history(cluster, check, cursor, diag);
        cluster_set_terms(cluster, terms);
        if (err == TALLY_OK && cursor->recovered_ms == recovered_ms) {
            if (result->next > cursor->next) cursor->next = result->next;
            *ret_result = result;
            break;
        }
        cluster.calls->free_result(result);
    }
    return err;
}

enum tally_err cursor_read(struct cluster cluster, const struct tally_log_query *query,
                           struct tally_log_cursor *cursor,
                           const struct tally_log_result **ret_result, struct tally_diag *diag)
{
    return cursor_read_checked(cluster, query, (struct recovery_check){0}, cursor, ret_result,
                               diag);
}

enum tally_err tally_client_follow(struct tally_client *client,
                                   const struct tally_log_query *query,
                                   struct tally_log_cursor *cursor,
                                   const struct tally_log_result **ret_result,
                                   struct tally_diag *diag)
{
    return cursor_read((struct cluster){&cluster_client_calls, client}, query, cursor,
                       ret_result, diag);
}
