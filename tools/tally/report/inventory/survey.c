/* Reads the state, the records and the documents for an inventory.
 *
 * Nothing here scans the log. Every record is found through an index or a hash in the state, so
 * the cost of an item does not depend on the length of the log. */
#include "report/inventory/survey.h"

#include <jansson.h>

#include "output/out.h"
#include "program/region.h"
#include "review/document_view.h"

/* ---- survey ---------------------------------------------------------------------------- */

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

const char *survey_copy(struct region *region, struct bytes text)
{
    return text.size == 0 ? "" : (const char *)region_copy(region, text).data;
}

const struct entries *survey_entries(struct survey *survey)
{
    arena_reset(survey->entries.arena);
    return &survey->entries;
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

    if (item == NULL) survey->err = TALLY_E_NO_MEMORY;
    if (survey->err == TALLY_OK)
        survey->err = mirror_record(report->reader, index, arena, item, &report->refusal);
    return survey->err == TALLY_OK ? item : NULL;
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

static void learn_incident(struct survey *survey, const struct replay_item *item)
{
    if (item != NULL) (void)survey_ok(survey, incidents_learn(&survey->incidents, item));
}

void survey_read_incidents(struct survey *survey)
{
    struct report *report = survey->report;

    (void)survey_ok(survey,
                    incidents_read(&survey->incidents, report->replay, true, &report->refusal));
    MAP_EACH (&survey->incidents.all, incident) {
        (void)survey_entries(survey);
        learn_incident(survey, survey_event(survey, &incident->opening));
        const struct mirror_matches named = survey_find(
            survey, (struct mirror_query){MIRROR_INPUT_SUBJECT, .text = map_key(incident)});

        for (size_t i = 0; i < named.count; i++)
            if (named.items[i].type == EVENT_VERSION_QUARANTINED ||
                named.items[i].type == EVENT_VERSION_REVOKED)
                learn_incident(survey, survey_record(survey, named.items[i].index));
    }
}

/* ---- texts ----------------------------------------------------------------------------- */

/* Reads purposes and names from the document store. As in the other reports, erasures and names
 * are those of the whole log, whatever the moment is. */

enum { PURPOSE_SIZE_MAX = 4000 }; /* bytes; a cell of a spreadsheet holds 32,767 characters */
enum { NOTES_READ_MAX = 200 };

enum tally_err texts_load_subject(void *context, struct naming_index *index,
                                  const char *subject)
{
    struct survey *survey = context;
    const struct mirror_matches found = survey_find(
        survey, (struct mirror_query){MIRROR_SUBJECT, .text = subject, .to = UINT64_MAX});

    for (size_t i = 0; i < found.count; i++)
        for (const enum event_type *type = naming_types; *type != 0; type++) {
            const struct replay_item *item = found.items[i].type == *type
                                                 ? survey_record(survey, found.items[i].index)
                                                 : NULL;

            if (item != NULL)
                (void)survey_ok(survey, naming_add(index, item->record.index, &item->event));
        }
    return survey->err;
}

/* ---- purposes ---- */

static json_t *purpose_json(const char *state, const char *text, size_t size, bool truncated,
                            const struct tally_hash *hash)
{
    return json_pack("{s:s, s:s%, s:b, s:o}", "state", state, "text", text, size, "truncated",
                     truncated, "hash",
                     hash == NULL ? json_null() : out_json_hash(hash->bytes));
}

static json_t *purpose_of_note(struct survey *survey, const struct replay_item *note)
{
    struct event_documents all;
    const bool listed =
        survey_ok(survey, event_documents(&note->event, survey->entries.arena, &all));
    const struct event_document *named = listed ? event_document(&all, "digest") : NULL;

    if (named == NULL) return purpose_json("unavailable", "", 0, false, NULL);
    const bool erased = naming_is_erased(&survey->naming, &note->event, &named->id.hash);
    json_t *view =
        document_view(survey->store, &(struct event_document){named->id, "purpose"}, erased);
    const char *text = out_text_in(view, "text");
    size_t size = strnlen(text, PURPOSE_SIZE_MAX);

    while (size > 0 && ((unsigned char)text[size] & 0xc0) == 0x80) size--;
    const bool truncated = text[size] != '\0';

    while (size > 0 && strchr(" \n", text[size - 1]) != NULL) size--;
    json_t *purpose =
        purpose_json(erased                                          ? "erased"
                     : size > 0                                      ? "present"
                     : out_is(view, "state", DOCUMENTS_OUT_OF_SCOPE) ? DOCUMENTS_OUT_OF_SCOPE
                                                                     : "unavailable",
                     text, size, truncated, &named->id.hash);

    (void)survey_has(survey, view);
    json_decref(view);
    return purpose;
}

static bool states_purpose(struct survey *survey, const struct replay_item *note)
{
    json_t *payload = note == NULL ? NULL : report_payload(note);
    const bool states = survey_has(survey, payload) && out_is(payload, "kind", "purpose");

    json_decref(payload);
    return states;
}

/* No index has the kinds of notes, so they are read from the newest on. The state has no
 * authorisation chain for a note, so a compromise affects it as it affects a name. */
json_t *texts_purpose(struct survey *survey, const char *model, bool bounded)
{
    const struct mirror_query query = {MIRROR_SUBJECT, .text = model,
                                       .type = EVENT_ANNOTATION_ADDED, .allowed = true,
                                       .to = survey->size};
    struct report *report = survey->report;
    struct mirror_matches notes = {.count = 0};

    (void)survey_ok(survey, mirror_find(report->reader, &query, region_arena(survey->of_model),
                                        &notes, &report->refusal));
    for (size_t seen = 0; seen < notes.count && survey->err == TALLY_OK; seen++) {
        if (bounded && seen == NOTES_READ_MAX)
            return purpose_json("unavailable", "", 0, false, NULL);
        (void)survey_entries(survey);
        const struct replay_item *note =
            survey_record(survey, notes.items[notes.count - 1 - seen].index);

        if (states_purpose(survey, note) &&
            !naming_is_compromised(&survey->naming, note->event.actor, note->record.index,
                                   survey->size))
            return purpose_of_note(survey, note);
    }
    return purpose_json("none", "", 0, false, NULL);
}

/* ---- names ---- */

json_t *texts_person(struct survey *survey, const char *principal)
{
    char name[NAMES_SIZE_MAX + 1] = "";

    if (json_object_get(survey->people, principal) == NULL) {
        (void)survey_entries(survey);
        const char *state = document_view_name(&survey->naming, survey->store, principal, name);

        survey_set(
            survey, survey->people, principal,
            json_pack("{s:s, s:s, s:s}", "principal", principal, "state", state, "name", name));
    }
    return json_incref(json_object_get(survey->people, principal));
}
