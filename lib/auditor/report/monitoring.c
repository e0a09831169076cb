/* A report is never younger than its record, and record times do not decrease. The search in a
 * mirror therefore goes backwards, and ends at the first record that is not later than the best
 * time so far. */
#include "auditor/report/monitoring.h"

#include <stdio.h>

#include "base/count.h"
#include "base/limits.h"
#include "base/text/out_values.h"
#include "crypto/hash.h"
#include "formats/event/feature.h"
#include "governance/state/governance.h"
#include "ledger/views/observed_periods.h"
#include "program/allocated.h"

/* ---- renewals ---- */

enum { KEY_SIZE = LIMIT_SUBJECT_SIZE + LIMIT_NAME_SIZE + 2 * TALLY_HASH_BYTES + 3 };

/* `root` may be NULL. */
static const char *key_of(const char *endpoint, const char *replica,
                          const struct tally_hash *root, char to[KEY_SIZE])
{
    (void)snprintf(to, KEY_SIZE, "%s %s %s", endpoint, replica,
                   root == NULL ? "" : OUT_HEX(root->bytes));
    return to;
}

/* Returns the start of an open observation, or NULL. */
static const struct monitoring *find_start(const struct monitoring_starts *starts,
                                           const char *endpoint, const char *replica,
                                           const struct tally_hash *root)
{
    char key[KEY_SIZE];
    const uint64_t *cleared = MAP_GET(&starts->cleared, key_of(endpoint, replica, NULL, key));
    const struct monitoring *start =
        MAP_GET(&starts->records, key_of(endpoint, replica, root, key));

    if (start == NULL || start->index == 0) return NULL;
    return cleared != NULL && start->index < *cleared ? NULL : start;
}

enum tally_err monitoring_starts_add(struct monitoring_starts *starts,
                                     const struct replay_item *item)
{
    struct arena *arena = starts->arena;
    const struct event_deployment *seen = &item->event.deployment;
    const struct tally_hash *root = &seen->manifest_root;
    const char *endpoint = item->event.subject;
    struct monitoring start = {.since_ms = item->record.time_ms, .index = item->record.index};
    char key[KEY_SIZE];

    if (item->event.type != EVENT_DEPLOYMENT_OBSERVED || seen->replica[0] == '\0')
        return TALLY_OK;
    const struct monitoring *renewed =
        observed_is_renewal(seen) ? find_start(starts, endpoint, seen->replica, root) : NULL;

    if (seen->stopped ? hash_is_zero(root) : seen->mode == 0) {
        uint64_t *cleared =
            MAP_PUT(arena, &starts->cleared, key_of(endpoint, seen->replica, NULL, key));

        if (cleared == NULL) return TALLY_E_NO_MEMORY;
        /* A renewal that replaces the replica's other artifacts keeps its own start. */
        *cleared = renewed != NULL ? renewed->index : start.index;
    }
    if (renewed != NULL) return TALLY_OK;
    if (seen->stopped) start.index = 0;
    struct monitoring *stored =
        MAP_PUT(arena, &starts->records, key_of(endpoint, seen->replica, root, key));

    if (stored == NULL) return TALLY_E_NO_MEMORY;
    *stored = start;
    return TALLY_OK;
}

/* ---- the rule ---- */

const struct served *monitoring_item(const struct endpoint *served, const struct served *item)
{
    if (item->how == SERVED_LIVE) return item;
    const struct tally_hash *root = &item->manifest_root;
    const struct served *first = endpoint_find(served, SERVED_LIVE, root);

    if (first == NULL) first = endpoint_find(served, SERVED_ROLLOUT, root);
    return first != NULL ? first : endpoint_find(served, SERVED_OBSERVED, root);
}

struct monitoring monitoring_begin(const struct monitoring_starts *starts, const char *endpoint,
                                   const struct endpoint *served, const struct served *item)
{
    struct monitoring newest = {.index = 0};

    for (uint32_t i = 0; i < served->count && item->how == SERVED_OBSERVED; i++) {
        const struct served *other = &served->items[i];

        if (other->how != SERVED_OBSERVED ||
            !hash_equal(&other->manifest_root, &item->manifest_root))
            continue;
        const struct monitoring own = {.since_ms = other->time_ms, .index = other->index};
        const struct monitoring *start =
            find_start(starts, endpoint, other->name, &other->manifest_root);

        if (start == NULL) start = &own;
        if (start->index > newest.index) newest = *start;
    }
    if (newest.index != 0) return newest;
    return (struct monitoring){.since_ms = item->time_ms, .index = item->index};
}

/* From feature level 5 on, a report is as old as its period. */
uint64_t monitoring_report_ms(uint32_t level, const struct event *report, uint64_t recorded_ms)
{
    return level_has(level, FEATURE_MONITORING_PERIODS)
               ? min_u64(report->monitoring.to_ms, recorded_ms)
               : recorded_ms;
}

bool monitoring_add(struct monitoring *monitoring, uint64_t index, uint64_t report_ms)
{
    monitoring->newest = max_u64(monitoring->newest, index);
    if (monitoring->reported && report_ms <= monitoring->since_ms) return false;
    monitoring->since_ms = report_ms;
    monitoring->index = index;
    monitoring->reported = true;
    return true;
}

uint64_t monitoring_due_ms(const struct monitoring *monitoring, uint64_t max_age_ms)
{
    return monitoring->since_ms + max_age_ms;
}

/* ---- the search in a mirror ---- */

enum { WINDOW_MIN = 4096, WINDOW_FACTOR = 8 }; /* records that one step of a search covers */

struct search {
    struct mirror_reader *reader;
    const struct entries *entries;
    struct arena *record; /* for one record at a time */
    uint32_t level;
    struct monitoring *found;
    bool complete; /* no earlier record can change the result */
};

static enum tally_err read_report(struct search *search, uint64_t index)
{
    struct replay_item item;

    arena_reset(search->record);
    const enum tally_err err =
        mirror_record(search->reader, index, search->record, &item, search->entries->diag);

    if (err != TALLY_OK) return err;
    (void)monitoring_add(search->found, index,
                         monitoring_report_ms(search->level, &item.event, item.record.time_ms));
    search->complete = item.record.time_ms <= search->found->since_ms;
    return TALLY_OK;
}

/* Reads the records that have both the hash and the subject of the query. */
static enum tally_err read_window(struct search *search, struct mirror_query query)
{
    const struct entries *entries = search->entries;
    struct mirror_matches on, at;

    query.index = MIRROR_INPUT_HASH;
    enum tally_err err =
        mirror_find(search->reader, &query, entries->arena, &on, entries->diag);

    if (err != TALLY_OK || on.count == 0) return err;
    query.index = MIRROR_SUBJECT;
    query.from = on.items[0].index;
    query.to = on.items[on.count - 1].index + 1;
    err = mirror_find(search->reader, &query, entries->arena, &at, entries->diag);
    while (err == TALLY_OK && !search->complete && on.count > 0 && at.count > 0) {
        const uint64_t a = on.items[on.count - 1].index, b = at.items[at.count - 1].index;

        if (a == b) err = read_report(search, a);
        if (a >= b)
            on.count--;
        else
            at.count--;
    }
    return err;
}

static enum tally_err read_observations(const struct monitoring_source *source,
                                        const char *endpoint)
{
    const struct entries *entries = source->entries;
    const struct mirror_query query = {.index = MIRROR_SUBJECT,
                                       .text = endpoint,
                                       .type = EVENT_DEPLOYMENT_OBSERVED,
                                       .allowed = true,
                                       .to = source->size};
    bool *is_read = MAP_PUT(source->starts->arena, &source->starts->read, endpoint);
    struct mirror_matches matches = {.count = 0};

    if (is_read == NULL) return TALLY_E_NO_MEMORY;
    if (*is_read) return TALLY_OK;
    *is_read = true;
    struct arena *scratch = arena_or_stop();
    enum tally_err err =
        mirror_find(source->reader, &query, entries->arena, &matches, entries->diag);

    for (size_t i = 0; i < matches.count && err == TALLY_OK; i++) {
        struct replay_item record;

        arena_reset(scratch);
        err = mirror_record(source->reader, matches.items[i].index, scratch, &record,
                            entries->diag);
        if (err == TALLY_OK) err = monitoring_starts_add(source->starts, &record);
    }
    arena_close(scratch);
    return err;
}

enum tally_err monitoring_read_start(const struct monitoring_source *source,
                                     const char *endpoint, const struct served *item,
                                     struct monitoring *ret_start)
{
    struct governance governance = {.level = 0};
    struct endpoint served;

    *ret_start = (struct monitoring){.since_ms = item->time_ms, .index = item->index};
    if (item->how != SERVED_OBSERVED) return TALLY_OK;
    enum tally_err err = governance_get(source->entries, &governance);

    if (err != TALLY_OK || !level_has(governance.level, FEATURE_OBSERVED_GATE_MODE)) return err;
    err = read_observations(source, endpoint);
    if (err == TALLY_OK) err = endpoint_get(source->entries, endpoint, &served);
    if (err == TALLY_OK) *ret_start = monitoring_begin(source->starts, endpoint, &served, item);
    return err;
}

enum tally_err monitoring_read(const struct monitoring_source *source, const char *endpoint,
                               const struct served *item, struct monitoring *ret_monitoring)
{
    struct mirror_query query = {.text = endpoint,
                                 .hash = &item->manifest_root,
                                 .type = EVENT_MONITORING_REPORTED,
                                 .allowed = true,
                                 .to = source->size};
    struct governance governance = {.level = 0};
    enum tally_err err = governance_get(source->entries, &governance);
    struct search search = {.reader = source->reader,
                            .entries = source->entries,
                            .record = arena_or_stop(),
                            .level = governance.level,
                            .found = ret_monitoring};

    *ret_monitoring = (struct monitoring){.since_ms = item->time_ms, .index = item->index};
    for (uint64_t window = WINDOW_MIN; err == TALLY_OK && !search.complete && query.to > 0;
         window *= WINDOW_FACTOR) {
        query.from = query.to > window ? query.to - window : 0;
        err = read_window(&search, query);
        query.to = query.from;
    }
    if (err == TALLY_OK && !ret_monitoring->reported)
        err = monitoring_read_start(source, endpoint, item, ret_monitoring);
    arena_close(search.record);
    return err;
}
