/* Describes one version, with its state in each environment and its inputs, or one data set. */
#include <jansson.h>
#include <string.h>

#include "base/limits.h"
#include "client/read/history.h"
#include "formats/event/event_types.h"
#include "review/dossier.h"
#include "server/console/models.h"
#include "status/answer.h"

static enum tally_err find_version(const struct models_source *source,
                                   const struct http_request *request, const char **ret_version)
{
    *ret_version = http_query(request, "version");
    if (*ret_version != NULL && event_subject_kind(*ret_version, NULL) == SUBJECT_VERSION)
        return TALLY_OK;
    tally_diag_set(source->diag, "'version' must have the form model/NAME/version/VERSION");
    return TALLY_E_INVALID;
}

/* Writes the object unless `err` is an error, and releases it. */
static enum tally_err finish(enum tally_err err, json_t *object, FILE *out)
{
    if (err == TALLY_OK && json_dumpf(object, out, JSON_COMPACT) != 0) err = TALLY_E_NO_MEMORY;
    json_decref(object);
    return err;
}

/* ---- states ---- */

static enum tally_err add_answer(const struct models_source *source, const char *version,
                                 const char *environment, json_t *states)
{
    const struct cluster cluster = source->cluster;
    const struct tally_question question = {
        .check = {.version = version, .environment = environment}};
    const struct tally_answer *answer = NULL;
    const enum tally_err err =
        cluster.calls->answer(cluster.client, &question, &answer, source->diag);

    if (answer == NULL) return err;
    const struct tally_gate_result result = answer_of_node(answer);
    json_t *state = json_pack("{s:o}", "answer", answer_json(&result, NULL));
    cluster.calls->free_result(answer);
    return json_object_set_new(states, environment, state) == 0 ? TALLY_OK : TALLY_E_NO_MEMORY;
}

static bool has_unmet_demand(const struct tally_approval *item)
{
    for (size_t i = 0; i < item->demands_count; i++)
        if (item->demands[i].lacks[0] != '\0') return true;
    return false;
}

static enum tally_err add_requests(const struct models_source *source, const char *version,
                                   json_t *states)
{
    static const uint8_t none[TALLY_HASH_BYTES];
    const struct cluster cluster = source->cluster;
    const struct tally_approvals_query query = {.version = version};
    const struct tally_approvals_result *result = NULL;
    const enum tally_err err =
        cluster.calls->approvals(cluster.client, &query, &result, source->diag);

    if (err != TALLY_OK) return err;
    for (size_t i = 0; i < result->approvals_count; i++) {
        const struct tally_approval *item = &result->approvals[i];
        json_t *state = json_object_get(states, item->environment);

        /* A request that can be completed takes precedence over one that cannot. */
        if (memcmp(item->request, none, sizeof none) == 0 ||
            (item->stuck[0] != '\0' && json_object_get(state, "request") != NULL))
            continue;
        (void)json_object_set_new(state, "request",
                                  json_pack("{s:i, s:b, s:s}", "approvals_missing",
                                            (int)item->votes_missing, "unmet",
                                            has_unmet_demand(item), "stuck", item->stuck));
    }
    cluster.calls->free_result(result);
    return TALLY_OK;
}

/* A rejection is reported until the version is next approved in that environment. */
static enum tally_err add_rejections(const struct models_source *source, const char *version,
                                     json_t *states)
{
    struct history history;
    const enum tally_err err =
        history_read(source->cluster, version, 0, source->arena, &history, source->diag);

    for (uint32_t i = 0; err == TALLY_OK && i < history.count; i++) {
        const struct event *event = &history.events[i].event;

        if (event->type == EVENT_STAGE_TRANSITIONED)
            (void)json_object_del(json_object_get(states, event->environment), "rejection");
        if (event->type != EVENT_APPROVAL_REJECTED) continue;
        const struct history_event *asked = history_find(&history, history_answered(event));
        if (asked != NULL && asked->event.type == EVENT_APPROVAL_REQUESTED)
            (void)json_object_set_new(json_object_get(states, asked->event.environment),
                                      "rejection",
                                      json_pack("{s:s, s:s*}", "by", event->actor, "cause",
                                                dossier_word(event, "cause", source->arena)));
    }
    return err;
}

enum tally_err models_states(const struct models_source *source,
                             const struct http_request *request, FILE *out)
{
    const char *names = http_query(request, "environments"), *version = NULL;
    json_t *states = json_object();
    enum tally_err err = find_version(source, request, &version);

    while (err == TALLY_OK && names != NULL && names[0] != '\0') {
        const size_t size = strcspn(names, ",");
        char name[LIMIT_SUBJECT_SIZE + 1];

        (void)snprintf(name, sizeof name, "%.*s", (int)size, names);
        err = add_answer(source, version, name, states);
        names += size + (names[size] == ',');
    }
    if (err == TALLY_OK) err = add_requests(source, version, states);
    if (err == TALLY_OK) err = add_rejections(source, version, states);
    return finish(err, states, out);
}

/* ---- facts ---- */

enum tally_err models_version(const struct models_source *source,
                              const struct http_request *request, FILE *out)
{
    struct tally_client *client = source->cluster.client;
    const char *version = NULL;
    json_t *facts = NULL;
    enum tally_err err = find_version(source, request, &version);

    if (err == TALLY_OK)
        err = dossier_read(client, version, NULL, source->arena, &facts, source->diag);
    return finish(err, facts, out);
}

enum tally_err models_inherited(const struct models_source *source,
                                const struct http_request *request, FILE *out)
{
    const struct cluster cluster = source->cluster;
    const struct tally_approvals_query query = {.version = http_query(request, "subject")};
    const struct tally_approvals_result *result = NULL;

    if (query.version == NULL || event_subject_kind(query.version, NULL) != SUBJECT_DATASET) {
        tally_diag_set(source->diag, "'subject' must have the form dataset/NAME");
        return TALLY_E_INVALID;
    }
    enum tally_err err =
        cluster.calls->approvals(cluster.client, &query, &result, source->diag);

    if (err != TALLY_OK) return err;
    json_t *list = json_array();

    for (size_t i = 0; i < result->inputs_count && err == TALLY_OK; i++)
        if (json_array_append_new(list,
                                  json_pack("{s:s, s:s}", "subject", result->inputs[i].subject,
                                            "reason", result->inputs[i].reason)) != 0)
            err = TALLY_E_NO_MEMORY;
    cluster.calls->free_result(result);
    return finish(err, json_pack("{s:o}", "inherited", list), out);
}
