/* Finds the open incidents, and the models and versions that each of them concerns. */
#include <jansson.h>

#include "base/count.h"
#include "governance/eligibility/ancestry.h"
#include "output/out.h"
#include "report/inventory/survey.h"

/* Notes that the incident is about this subject, or about its model. */
static void link_to(struct survey *survey, const char *incident, const char *about)
{
    char model[LIMIT_SUBJECT_SIZE + 1];

    if (strncmp(about, "model/", strlen("model/")) == 0) about = report_model_of(about, model);
    if (json_object_get(survey->incidents_of, about) == NULL)
        survey_set(survey, survey->incidents_of, about, json_object());
    survey_set(survey, json_object_get(survey->incidents_of, about), incident,
               json_incref(json_object_get(survey->incidents, incident)));
}

/* An incident also concerns a model if the quarantine or revocation of a version names it. */
static void add_open(struct survey *survey, const struct tally_hash *opening)
{
    static const char *const severities[] = {"", "low", "medium", "high", "serious"};
    const struct entries *entries = survey_entries(survey);
    const struct replay_item *opened = survey_event(survey, opening);
    struct about about;

    if (opened == NULL || opened->event.type != EVENT_INCIDENT_OPENED) return;
    const char *incident = opened->event.subject;

    if (!survey_ok(survey, about_get(entries, incident, strlen(incident), &about))) return;
    survey_set(
        survey, survey->incidents, incident,
        json_pack("{s:s, s:s, s:s, s:o, s:o}", "incident", incident, "about",
                  opened->event.incident.about, "severity",
                  severities[about.severity < CLI_COUNT(severities) ? about.severity : 0],
                  "opened", out_json_time(opened->record.time_ms), "index",
                  out_json_number(opened->record.index)));
    link_to(survey, incident, opened->event.incident.about);
    const struct mirror_matches named =
        survey_find(survey, (struct mirror_query){MIRROR_INPUT_SUBJECT, .text = incident});

    for (size_t i = 0; i < named.count; i++) {
        const uint16_t type = named.items[i].type;
        const struct replay_item *item =
            type == EVENT_VERSION_QUARANTINED || type == EVENT_VERSION_REVOKED
                ? survey_record(survey, named.items[i].index)
                : NULL;

        if (item != NULL) link_to(survey, incident, item->event.subject);
    }
}

struct openings {
    struct survey *survey;
    uint32_t count;
    struct tally_hash *items;
};

static bool take_incident(void *context, struct bytes key, struct bytes value)
{
    struct openings *open = context;
    struct survey *survey = open->survey;
    struct subject_state state = {0};

    (void)key;
    if (!subject_state_decode(value, &state))
        return survey_ok(survey, entry_damaged(&survey->entries, "state of an incident"));
    if (!state.registered || state.ended) return true;
    open->items =
        arena_grow(survey->report->arena, open->items, open->count, sizeof *open->items);
    if (!survey_has(survey, open->items)) return false;
    open->items[open->count++] = state.registration;
    return true;
}

void incidents_read_open(struct survey *survey)
{
    struct openings open = {.survey = survey};

    survey_scan(survey, 's', "incident/", take_incident, &open);
    for (uint32_t i = 0; i < open.count && survey->err == TALLY_OK; i++)
        add_open(survey, &open.items[i]);
}

static void add_about(struct survey *survey, const char *subject, json_t *set)
{
    json_t *about = subject[0] == '\0' ? NULL : json_object_get(survey->incidents_of, subject);

    if (about != NULL) survey_merge(survey, set, json_incref(about));
}

static void add_findings(struct survey *survey, const struct findings *findings, json_t *set)
{
    for (uint32_t i = 0; i < findings->count; i++) {
        const struct finding *finding = &findings->items[i];
        json_t *open = json_object_get(survey->incidents, finding->subject);

        if (finding->kind == FINDING_INCIDENT && open != NULL)
            survey_set(survey, set, finding->subject, json_incref(open));
    }
}

/* These are the incidents about which a yes warns, and those about attributed inputs. */
static void add_of_lineage(struct survey *survey, const char *version, json_t *set)
{
    const struct entries *entries = survey_entries(survey);
    struct registration registration;
    struct provenance provenance;
    struct setting *settings = NULL;
    struct inquiry inquiry;
    uint32_t count = 0;

    if (!survey_ok(survey, inquiry_open(entries, report_moment(survey->report), &inquiry)) ||
        !survey_ok(survey, registration_get(entries, version, &registration)) ||
        !survey_ok(survey,
                   provenance_read(entries, version, &registration, NULL, &provenance)) ||
        !survey_ok(survey, ancestry_settings(&inquiry, &provenance, true, &settings, &count)))
        return;
    for (uint32_t i = 0; i < provenance.count; i++) {
        const struct provenance_item *item = &provenance.items[i];

        for (uint32_t k = 0; k < item->registration.keys.count && provenance_by_makers(item);
             k++)
            add_findings(survey, &item->contents[k].findings, set);
    }
    for (uint32_t i = 0; i < count; i++) add_findings(survey, &settings[i].incidents, set);
}

void incidents_of_use(struct survey *survey, const struct use *use, json_t *set)
{
    char environment[sizeof "environment/" + LIMIT_SUBJECT_SIZE];

    if (json_object_size(set) == json_object_size(survey->incidents)) return;
    (void)snprintf(environment, sizeof environment, "environment/%s", use->environment);
    add_about(survey, environment, set);
    if (use->target != NULL) add_about(survey, use->target->endpoint, set);
    if (use->version[0] != '\0') add_of_lineage(survey, use->version, set);
}

void incidents_of_model(struct survey *survey, const struct model_uses *model, json_t *set)
{
    add_about(survey, model->model, set);
    for (uint32_t i = 0; i < model->uses.count && survey->err == TALLY_OK; i++)
        incidents_of_use(survey, &model->uses.items[i], set);
}
