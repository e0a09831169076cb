/* Reads purposes and names from the document store. As in the other reports, erasures and names
 * are those of the whole log, whatever the moment is. */
#include <jansson.h>

#include "output/out.h"
#include "report/inventory/survey.h"
#include "review/document_view.h"

enum { PURPOSE_SIZE_MAX = 4000 }; /* bytes; a cell of a spreadsheet holds 32,767 characters */
enum { NOTES_READ_MAX = 200 };

static void add_erasure(struct survey *survey, struct erasure_index *erasures,
                        const struct replay_item *item)
{
    if (item != NULL)
        (void)survey_ok(survey, erasure_index_add(erasures, item->record.index, &item->event));
}

static bool is_erased(struct survey *survey, const struct event *event,
                      const struct tally_hash *document)
{
    const struct mirror_matches found = survey_find(
        survey, (struct mirror_query){MIRROR_DOCUMENT, .hash = document,
                                      .type = EVENT_ERASURE_EXECUTED, .to = UINT64_MAX});
    struct erasure_index erasures = {0};

    for (size_t i = 0; i < found.count; i++) {
        const struct replay_item *executed = survey_record(survey, found.items[i].index);

        add_erasure(survey, &erasures, executed);
        if (executed != NULL)
            add_erasure(survey, &erasures,
                        survey_event(survey, &executed->event.erasure.event));
    }
    const bool erased = erasure_index_find(&erasures, &event->hash, document, NULL);

    erasure_index_free(&erasures);
    return erased || survey->err != TALLY_OK;
}

static const struct event_document *named_in(struct survey *survey,
                                             const struct replay_item *item, const char *role)
{
    struct event_documents named;

    return item != NULL && survey_ok(survey, event_documents(&item->event,
                                                             survey->entries.arena, &named))
               ? event_document(&named, role)
               : NULL;
}

/* ---- purposes ---- */

static json_t *purpose_json(const char *state, const char *text, size_t size, bool truncated,
                            const struct tally_hash *hash)
{
    return json_pack("{s:s, s:s%, s:b, s:o}", "state", state, "text", text, size, "truncated",
                     truncated, "hash",
                     hash == NULL ? json_null() : out_json_hex(hash->bytes, TALLY_HASH_BYTES));
}

static json_t *purpose_of_note(struct survey *survey, const struct replay_item *note)
{
    const struct event_document *named = named_in(survey, note, "digest");

    if (named == NULL) return purpose_json("unavailable", "", 0, false, NULL);
    const bool erased = is_erased(survey, &note->event, &named->id.hash);
    json_t *view =
        document_view(survey->store, &(struct event_document){named->id, "purpose"}, erased);
    const char *text = out_text_in(view, "text");
    size_t size = strnlen(text, PURPOSE_SIZE_MAX);

    while (size > 0 && ((unsigned char)text[size] & 0xc0) == 0x80) size--;
    const bool truncated = text[size] != '\0';

    while (size > 0 && strchr(" \n", text[size - 1]) != NULL) size--;
    json_t *purpose = purpose_json(erased     ? "erased"
                                   : size > 0 ? "present"
                                              : "unavailable",
                                   text, size, truncated, &named->id.hash);

    (void)survey_has(survey, view);
    json_decref(view);
    return purpose;
}

static bool states_purpose(struct survey *survey, const struct replay_item *note)
{
    json_t *payload = note == NULL ? NULL : report_payload(note);
    const bool states =
        survey_has(survey, payload) && strcmp(out_text_in(payload, "kind"), "purpose") == 0;

    json_decref(payload);
    return states;
}

/* The state has no authorisation chain for a note. As for a name, every key of its actor is
 * suspect from the start of a compromise until its declaration. */
static bool is_compromised(struct survey *survey, const struct replay_item *note)
{
    const struct mirror_matches revoked = survey_find(
        survey, (struct mirror_query){MIRROR_SUBJECT, .text = note->event.actor,
                                      .type = EVENT_KEY_REVOKED, .from = note->record.index});

    for (size_t i = 0; i < revoked.count; i++) {
        const struct replay_item *item = survey_record(survey, revoked.items[i].index);

        if (item != NULL && item->event.key_revoked.compromised &&
            item->event.key_revoked.compromised_since <= note->record.index)
            return true;
    }
    return false;
}

/* No index has the kinds of notes, so they are read from the newest on. */
json_t *texts_purpose(struct survey *survey, const char *model, bool bounded)
{
    const struct mirror_query query = {MIRROR_SUBJECT, .text = model,
                                       .type = EVENT_ANNOTATION_ADDED, .allowed = true,
                                       .to = survey->size};
    struct report *report = survey->report;
    struct mirror_matches notes = {.count = 0};

    (void)survey_ok(survey, mirror_find(report->reader, &query, survey->of_model, &notes,
                                        &report->refusal));
    for (size_t seen = 0; seen < notes.count && survey->err == TALLY_OK; seen++) {
        if (bounded && seen == NOTES_READ_MAX)
            return purpose_json("unavailable", "", 0, false, NULL);
        (void)survey_entries(survey);
        const struct replay_item *note =
            survey_record(survey, notes.items[notes.count - 1 - seen].index);

        if (states_purpose(survey, note) && !is_compromised(survey, note))
            return purpose_of_note(survey, note);
    }
    return purpose_json("none", "", 0, false, NULL);
}

/* ---- names ---- */

static struct mirror_matches events_about(struct survey *survey, const char *principal,
                                          enum event_type type, uint64_t from)
{
    return survey_find(survey,
                       (struct mirror_query){MIRROR_SUBJECT, .text = principal, .type = type,
                                             .from = from, .to = UINT64_MAX});
}

static void learn(struct survey *survey, struct name_directory *names,
                  const struct replay_item *item)
{
    if (item != NULL)
        (void)survey_ok(survey, names_learn(names, &item->event, item->record.index,
                                            survey->entries.arena));
}

/* Returns the state of the name. One that a compromised key recorded does not count. */
static const char *find_name(struct survey *survey, const char *principal,
                             char ret_name[NAMES_SIZE_MAX + 1])
{
    static const struct erasure_index none;
    const struct mirror_matches all = events_about(survey, principal, EVENT_PRINCIPAL_NAMED, 0);
    const struct replay_item *named =
        all.count == 0 ? NULL : survey_record(survey, all.items[all.count - 1].index);
    const struct event_document *document = named_in(survey, named, NAMES_KIND);
    struct name_directory names = {0};
    const char *state = "unavailable";

    if (document == NULL) return "none";
    const struct mirror_matches revoked =
        events_about(survey, named->event.actor, EVENT_KEY_REVOKED, named->record.index);

    learn(survey, &names, named);
    for (size_t i = 0; i < revoked.count; i++)
        learn(survey, &names, survey_record(survey, revoked.items[i].index));
    if (names_actor(&names, principal) == NULL)
        state = "none";
    else if (is_erased(survey, &named->event, &document->id.hash))
        state = "erased";
    else if (names_find(&names, &none, survey->store, principal, ret_name))
        state = "present";
    names_free(&names);
    return state;
}

json_t *texts_person(struct survey *survey, const char *principal)
{
    char name[NAMES_SIZE_MAX + 1] = "";

    if (json_object_get(survey->people, principal) == NULL) {
        (void)survey_entries(survey);
        const char *state = find_name(survey, principal, name);

        survey_set(
            survey, survey->people, principal,
            json_pack("{s:s, s:s, s:s}", "principal", principal, "state", state, "name", name));
    }
    return json_incref(json_object_get(survey->people, principal));
}
