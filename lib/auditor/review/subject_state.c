#include "auditor/review/subject_state.h"

#include <jansson.h>
#include <string.h>

#include "base/count.h"
#include "base/text/text.h"
#include "client/read/catalog.h"
#include "client/read/mistakes.h"
#include "client/workflow/defaults/defaults.h"
#include "formats/event/event_values.h"
#include "formats/event/outcome.h"
#include "output/out.h"

#define DEPRECATED  "deprecated"
#define QUARANTINED "in quarantine"
#define REVOKED     "revoked"
#define WITHDRAWN   "consent withdrawn"

static bool is_released(const struct history *history, const struct event *quarantine)
{
    return history_is_answered(history, &quarantine->hash, EVENT_VERSION_RELEASED) ||
           history_is_answered(history, &quarantine->hash, EVENT_DATASET_RELEASED) ||
           history_is_answered(history, &quarantine->hash, EVENT_BASE_MODEL_STATUS);
}

/* Returns the state that an event asserts as a finding, or NULL. */
static const char *finding_of(const struct history *history, const struct event *event,
                              struct region *region)
{
    if (event_quarantines(event)) return is_released(history, event) ? NULL : QUARANTINED;
    if (event_releases(event)) return NULL;
    switch (event->type) {
    case EVENT_BASE_MODEL_STATUS:
        return event_value_text(event->bytes, "status", region_arena(region));
    case EVENT_VERSION_REVOKED:
        return REVOKED;
    case EVENT_DATASET_CONSENT_WITHDRAWN:
        return WITHDRAWN;
    default:
        return NULL;
    }
}

const char *subject_state_text(const struct history *history, bool checked,
                               struct region *region)
{
    const char *state = SUBJECT_FINE;
    const char *overridden = NULL; /* only the node knows whether the override is valid */
    bool is_quarantined = false;

    if (history->count == 0) return "not registered";
    for (uint32_t i = 0; i < history->count; i++) {
        const struct event *event = &history->events[i].event;
        const char *finding = finding_of(history, event, region);

        if (event->type == EVENT_VERSION_DEPRECATED) state = DEPRECATED;
        /* No override returns a revoked version to service. */
        if (event->type == EVENT_VERSION_RETIRED || event->type == EVENT_VERSION_REVOKED)
            state = SUBJECT_RETIRED;
        if (finding == NULL) continue;
        if (!find_has_ended(history, event))
            state = finding;
        else if (!checked || text_same(finding, DEPRECATED)) /* which the node never reports */
            overridden = finding;
        if (text_same(state, REVOKED)) return state;
        is_quarantined |= text_same(state, QUARANTINED);
    }
    if (is_quarantined) return QUARANTINED;
    if (overridden == NULL || text_same(overridden, state)) return state;
    if (text_same(state, SUBJECT_FINE))
        return region_printf(region, "%s unless its override is valid", overridden);
    return region_printf(region, "%s, and %s unless its override is valid", state, overridden);
}

const char *subject_state_for(const char *reason)
{
    static const struct {
        const char *reason, *state;
    } states[] = {
        {"input_revoked", REVOKED},
        {"input_quarantined", QUARANTINED},
        {"data_quarantined", QUARANTINED},
        {"data_withdrawn", WITHDRAWN},
        {"evaluation_failed", "failed an evaluation"},
    };

    for (size_t i = 0; i < COUNT(states); i++)
        if (strcmp(states[i].reason, reason) == 0) return states[i].state;
    return reason;
}

/* Adds the state of a version in each environment where it differs from `own`. */
static enum tally_err add_environments(struct records records, const char *version,
                                       const char *own, struct region *region,
                                       struct dossier_texts *states)
{
    const struct catalog_query query = {.subject = version};
    struct catalog catalog;
    const enum tally_err err =
        catalog_read(records.cluster, &query, records.arena, &catalog, records.diag);

    if (err != TALLY_OK) return err;
    const struct catalog_version *listed = MAP_GET(&catalog.versions, version);

    for (size_t i = 0; i < listed->states_count; i++) {
        const struct catalog_state *state = &listed->states[i];

        if (!text_same(own, state->word))
            dossier_texts_add(states, region, "%s in %s", state->word, state->environment);
    }
    return TALLY_OK;
}

static enum tally_err add_states(struct records records, const char *subject,
                                 struct region *region, struct dossier_texts *states)
{
    const struct event *registered = NULL;
    struct history history;
    const enum tally_err err = records_of_subject(records, subject, &history, &registered);

    if (err != TALLY_OK) return err;
    const char *own = subject_state_text(&history, false, region);

    if (mistakes_have(&history, subject)) dossier_texts_add(states, region, SUBJECT_RETRACTED);
    if (!text_same(own, SUBJECT_FINE)) dossier_texts_add(states, region, "%s", own);
    if (event_subject_kind(subject, NULL) != SUBJECT_VERSION) return TALLY_OK;
    return add_environments(records, subject, own, region, states);
}

struct dossier_texts subject_states(struct records records, const char *subject,
                                    struct region *region)
{
    const enum event_subject_kind kind = event_subject_kind(subject, NULL);
    struct dossier_texts states = {0};

    if (kind != SUBJECT_VERSION && kind != SUBJECT_BASE && kind != SUBJECT_DATASET)
        return states;
    const enum tally_err err = add_states(records, subject, region, &states);

    if (kind != SUBJECT_VERSION)
        dossier_texts_add(&states, region,
                          "findings under other names are not included; 'tally show "
                          "MODEL/VERSION' says whether a version may run");
    if (err != TALLY_OK) dossier_texts_add(&states, region, "unknown");
    return states;
}

json_t *subject_states_json(const char *subject, const struct tally_subject_result *result,
                            const struct dossier_texts *states)
{
    json_t *object = out_json_subject(subject, result);

    if (states->count > 0)
        out_put(object, "state", out_json_texts(states->items, states->count));
    return object;
}
