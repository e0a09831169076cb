#include "server/notify/resume.h"

#include <stdlib.h>
#include <string.h>

#include "base/count.h"
#include "base/os/clock.h"
#include "governance/state/terms.h"
#include "ledger/views/deadlines.h"
#include "ledger/views/place.h"

enum { PAGE = 1024 }; /* matches of an index that are read at a time */

/* A key of the state, and the record with which it was first written. */
struct key {
    struct bytes bytes; /* followed by a NUL */
    uint64_t first;
};

struct resuming {
    struct mirror_reader *reader;
    struct notify_log *log;
    struct deadlines *deadlines;
    struct mismatches *mismatches;
    struct tally_diag *diag;
    uint64_t size, now_ms;
    struct arena *arena, *scratch; /* for the keys; for one of them */
    struct key *keys;
    uint32_t keys_count;
    bool no_memory;
};

enum tally_err resume_each(struct mirror_reader *reader, enum event_type type, uint64_t size,
                           mirror_visit *visit, void *context, struct tally_diag *diag)
{
    struct mirror_query query = {
        .index = MIRROR_TYPE, .type = type, .allowed = true, .to = size, .limit = PAGE};
    struct mirror_matches matches = {.count = PAGE};
    struct arena *arena = NULL;
    enum tally_err err = arena_open(0, &arena);

    while (err == TALLY_OK && matches.count == PAGE && query.from < size) {
        arena_reset(arena, 0);
        err = mirror_find(reader, &query, arena, &matches, diag);
        for (size_t i = 0; err == TALLY_OK && i < matches.count; i++) {
            struct replay_item item;

            query.from = matches.items[i].index + 1;
            err = mirror_record(reader, matches.items[i].index, arena, &item, diag);
            if (err == TALLY_OK) err = visit(context, &item);
        }
    }
    arena_close(arena);
    return err;
}

static bool add_key(void *context, struct bytes key, struct bytes value)
{
    struct resuming *resuming = context;
    const struct bytes copy = arena_copy(resuming->arena, key);

    (void)value;
    resuming->keys = arena_grow(resuming->arena, resuming->keys, resuming->keys_count,
                                sizeof *resuming->keys);
    resuming->no_memory = copy.data == NULL || resuming->keys == NULL;
    if (!resuming->no_memory) resuming->keys[resuming->keys_count++] = (struct key){copy, 0};
    return !resuming->no_memory;
}

/* Replaces the keys by those that begin with one of the tags. */
static enum tally_err find_keys(struct resuming *resuming, const char *tags)
{
    enum tally_err err = TALLY_OK;

    arena_reset(resuming->arena, 0);
    resuming->keys = NULL;
    resuming->keys_count = 0;
    for (; *tags != '\0' && err == TALLY_OK && !resuming->no_memory; tags++)
        err = replay_scan(resuming->log->report.replay, bytes_of(tags, 1), add_key, resuming,
                          resuming->diag);
    return resuming->no_memory ? TALLY_E_NO_MEMORY : err;
}

static const struct entries *entries_of(const struct resuming *resuming)
{
    return replay_entries(resuming->log->report.replay, resuming->diag);
}

/* ---- names ---- */

static enum tally_err learn_names(void *context, const struct replay_item *item)
{
    return notify_log_learn(context, item);
}

static enum tally_err resume_names(const struct resuming *resuming)
{
    static const enum event_type types[] = {
        EVENT_LEDGER_GENESIS,         EVENT_PRINCIPAL_REGISTERED, EVENT_ROOT_ROTATED,
        EVENT_KEY_ENROLLED,           EVENT_KEY_ROTATED,          EVENT_POLICY_PUBLISHED,
        EVENT_APPROVAL_REJECTED,      EVENT_APPROVAL_WITHDRAWN,   EVENT_RECIPE_WITHDRAWN,
        EVENT_DEPLOYMENT_ROLLED_BACK, EVENT_KEY_REVOKED,          EVENT_DELEGATION_REVOKED};
    enum tally_err err = TALLY_OK;

    for (size_t i = 0; i < COUNT(types) && err == TALLY_OK; i++)
        err = resume_each(resuming->reader, types[i], resuming->size, learn_names,
                          resuming->log, resuming->diag);
    return err;
}

/* ---- deadlines ---- */

static enum tally_err learn_deadline(void *context, const struct replay_item *item)
{
    const struct resuming *resuming = context;

    return deadlines_resume(resuming->deadlines, resuming->log, item, resuming->now_ms);
}

/* The terms name the only approval of a version in an environment that can have a deadline. */
static enum tally_err resume_approval(struct resuming *resuming, const struct key *key)
{
    const char *version = (const char *)key->bytes.data + 1;
    const size_t skipped = 1 + strlen(version) + 1;
    struct replay_item item;
    struct terms terms;

    if (skipped > key->bytes.size) return entry_damaged(entries_of(resuming), "key of terms");
    enum tally_err err =
        terms_get(entries_of(resuming), version,
                  bytes_of(key->bytes.data + skipped, key->bytes.size - skipped), &terms);

    if (err != TALLY_OK || deadlines_forget(terms.expires_ms, resuming->now_ms)) return err;
    arena_reset(resuming->scratch, 0);
    err = mirror_record(resuming->reader, terms.changed_index, resuming->scratch, &item,
                        resuming->diag);
    return err == TALLY_OK && item.event.type == EVENT_STAGE_TRANSITIONED
               ? learn_deadline(resuming, &item)
               : err;
}

static enum tally_err resume_deadlines(struct resuming *resuming)
{
    enum tally_err err = find_keys(resuming, "T");

    for (uint32_t i = 0; i < resuming->keys_count && err == TALLY_OK; i++)
        err = resume_approval(resuming, &resuming->keys[i]);
    for (const enum event_type *type = deadline_event_types; *type != 0; type++)
        if (err == TALLY_OK && *type != EVENT_STAGE_TRANSITIONED)
            err = resume_each(resuming->reader, *type, resuming->size, learn_deadline, resuming,
                              resuming->diag);
    deadlines_sort(resuming->deadlines);
    return err;
}

/* ---- endpoints and aliases ---- */

static enum tally_err find_first(const struct resuming *resuming, const char *subject,
                                 enum event_type type, uint32_t limit,
                                 struct mirror_matches *ret_matches)
{
    const struct mirror_query query = {.index = MIRROR_SUBJECT,
                                       .text = subject,
                                       .type = type,
                                       .allowed = true,
                                       .to = resuming->size,
                                       .limit = limit};

    return mirror_find(resuming->reader, &query, resuming->scratch, ret_matches,
                       resuming->diag);
}

static enum tally_err resume_endpoint(const struct resuming *resuming, struct key *key)
{
    const char *endpoint = (const char *)key->bytes.data + 1;
    struct mirror_matches started, observed;
    enum tally_err err = find_first(resuming, endpoint, EVENT_DEPLOYMENT_STARTED, 1, &started);

    if (err == TALLY_OK)
        err = find_first(resuming, endpoint, EVENT_DEPLOYMENT_OBSERVED, 1, &observed);
    if (err != TALLY_OK) return err;
    key->first = observed.count > 0 ? observed.items[0].index : resuming->size;
    if (started.count == 0) return TALLY_OK;
    if (started.items[0].index < key->first) key->first = started.items[0].index;
    return mismatches_resume(resuming->mismatches, resuming->log, resuming->reader, endpoint,
                             started.items[0].index);
}

/* Only the order of messages depends on the result, so the search is bounded. */
static enum tally_err resume_alias(const struct resuming *resuming, struct key *key)
{
    struct mirror_matches sets = {.count = 0};
    struct entries entries = *entries_of(resuming);
    struct entry_key name;
    struct place place;

    entries.arena = resuming->scratch;
    entry_key_make('j', key->bytes.data + 1, key->bytes.size - 1, &name);
    enum tally_err err = place_read(&entries, &name, &place);

    if (err != TALLY_OK || place.served.count == 0) return err;
    key->first = place.served.items[0].index;
    err = find_first(resuming, place.subject, EVENT_ALIAS_SET, 64, &sets);
    for (size_t i = 0; err == TALLY_OK && i < sets.count && sets.items[i].index < key->first;
         i++) {
        struct replay_item item;

        err = mirror_record(resuming->reader, sets.items[i].index, resuming->scratch, &item,
                            resuming->diag);
        if (err == TALLY_OK && strcmp(item.event.alias.alias, place.alias) == 0 &&
            strcmp(item.event.environment, place.environment) == 0)
            key->first = item.record.index;
    }
    return err;
}

static int compare_keys(const void *a, const void *b)
{
    const uint64_t left = ((const struct key *)a)->first,
                   right = ((const struct key *)b)->first;

    return (left > right) - (left < right);
}

/* The messages that one record causes follow the order in which their places began to serve. */
static enum tally_err resume_places(struct resuming *resuming, struct answers *answers)
{
    enum tally_err err = find_keys(resuming, place_tags);

    for (uint32_t i = 0; i < resuming->keys_count && err == TALLY_OK; i++) {
        struct key *key = &resuming->keys[i];

        arena_reset(resuming->scratch, 0);
        err = key->bytes.data[0] == 'j' ? resume_alias(resuming, key)
                                        : resume_endpoint(resuming, key);
    }
    if (err != TALLY_OK || resuming->keys_count == 0) return err;
    qsort(resuming->keys, resuming->keys_count, sizeof *resuming->keys, compare_keys);
    for (uint32_t i = 0; i < resuming->keys_count; i++)
        answers_add_place(answers, resuming->keys[i].bytes);
    return TALLY_OK;
}

enum tally_err resume_all(struct mirror_reader *reader, struct notify_log *log,
                          struct deadlines *deadlines, struct mismatches *mismatches,
                          struct answers *answers)
{
    struct resuming resuming = {.reader = reader,
                                .log = log,
                                .deadlines = deadlines,
                                .mismatches = mismatches,
                                .diag = &log->report.refusal,
                                .size = replay_size(log->report.replay),
                                .now_ms = clock_wall_ms()};
    enum tally_err err = arena_open(0, &resuming.arena);

    if (err == TALLY_OK) err = arena_open(0, &resuming.scratch);
    if (err == TALLY_OK) err = resume_names(&resuming);
    if (err == TALLY_OK) err = resume_deadlines(&resuming);
    if (err == TALLY_OK) err = resume_places(&resuming, answers);
    arena_close(resuming.scratch);
    arena_close(resuming.arena);
    return err;
}
