#include "report/inventory/survey.h"

#include <jansson.h>

#include "output/out.h"

bool survey_ok(struct survey *survey, enum tally_err err)
{
    if (survey->err == TALLY_OK) survey->err = err;
    return survey->err == TALLY_OK;
}

bool survey_has(struct survey *survey, const void *allocation)
{
    return survey_ok(survey, allocation == NULL ? TALLY_E_NO_MEMORY : TALLY_OK) &&
           allocation != NULL;
}

void survey_set(struct survey *survey, json_t *object, const char *name, json_t *value)
{
    if (json_object_set_new(object, name, value) != 0) (void)survey_has(survey, NULL);
}

void survey_merge(struct survey *survey, json_t *object, json_t *members)
{
    if (json_object_update_new(object, members) != 0) (void)survey_has(survey, NULL);
}

void survey_append(struct survey *survey, json_t *array, json_t *value)
{
    if (json_array_append_new(array, value) != 0) (void)survey_has(survey, NULL);
}

const char *survey_copy(struct survey *survey, struct arena *arena, struct bytes text)
{
    const char *copy = text.size == 0 ? "" : (const char *)arena_copy(arena, text).data;

    return survey_has(survey, copy) ? copy : "";
}

const struct entries *survey_entries(struct survey *survey)
{
    arena_reset(survey->entries.arena, 0);
    return &survey->entries;
}

void survey_scan(struct survey *survey, char tag, const char *prefix, store_visit *visit,
                 void *context)
{
    struct report *report = survey->report;
    struct entry_key key;

    entry_key_make(tag, prefix, strlen(prefix), &key);
    if (survey->err == TALLY_OK)
        (void)survey_ok(survey, replay_scan(report->replay, bytes_of(key.data, key.size), visit,
                                            context, &report->refusal));
}

struct keys {
    struct survey *survey;
    struct names names;
};

static bool take_key(void *context, struct bytes key, struct bytes value)
{
    struct keys *keys = context;
    struct survey *survey = keys->survey;
    struct arena *arena = survey->report->arena;
    const char **items = (const char **)arena_grow(arena, (void *)keys->names.items,
                                                   keys->names.count, sizeof *items);

    (void)value;
    if (!survey_has(survey, (const void *)items)) return false;
    items[keys->names.count++] =
        survey_copy(survey, arena, bytes_of(key.data + 1, key.size - 1));
    keys->names.items = items;
    return survey->err == TALLY_OK;
}

struct names survey_keys(struct survey *survey, char tag, const char *prefix)
{
    struct keys keys = {.survey = survey};

    survey_scan(survey, tag, prefix, take_key, &keys);
    if (survey->err != TALLY_OK) keys.names.count = 0;
    return keys.names;
}

struct mirror_matches survey_find(struct survey *survey, struct mirror_query query)
{
    struct report *report = survey->report;
    struct mirror_matches matches = {.count = 0};

    query.allowed = true;
    if (query.to == 0) query.to = survey->size;
    if (survey->err != TALLY_OK ||
        !survey_ok(survey, mirror_find(report->reader, &query, survey->entries.arena, &matches,
                                       &report->refusal)))
        matches.count = 0;
    return matches;
}

const struct replay_item *survey_record(struct survey *survey, uint64_t index)
{
    struct report *report = survey->report;
    struct arena *arena = survey->entries.arena;
    struct replay_item *item = arena_alloc(arena, sizeof *item);

    return survey_has(survey, item) &&
                   survey_ok(survey, mirror_record(report->reader, index, arena, item,
                                                   &report->refusal))
               ? item
               : NULL;
}

const struct replay_item *survey_event(struct survey *survey, const struct tally_hash *hash)
{
    struct report *report = survey->report;
    uint64_t index = 0;

    if (survey->err != TALLY_OK) return NULL;
    enum tally_err err = mirror_find_event(report->reader, hash, &index, &report->refusal);

    if (err == TALLY_E_NOT_FOUND) err = entry_damaged(&survey->entries, "hash of an event");
    return survey_ok(survey, err) ? survey_record(survey, index) : NULL;
}

json_t *survey_time(uint64_t time_ms)
{
    return time_ms == 0 ? json_null() : out_json_time(time_ms);
}
