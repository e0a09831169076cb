/* The records name the models, versions and environments. The node's lists then add requests,
 * answers and deployments, so the number of queries grows by pages and not by versions. */
#include "client/read/catalog.h"

#include <jansson.h>
#include <stdio.h>
#include <string.h>
#include <tally/workflow.h>

#include "base/count.h"
#include "base/fail.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "client/read/history.h"
#include "client/read/search.h"
#include "formats/event/event_values.h"
#include "governance/policy/policy_words.h"

struct catalog {
    struct cluster cluster;
    struct tally_diag *diag;
    const char *subject, *environment; /* NULL: all */
    bool of_version;
    json_t *environments;      /* their names */
    json_t *models, *versions; /* by subject, oldest first */
    struct arena *arena;       /* scratch */
};

static enum tally_err stored(int status)
{
    return status == 0 ? TALLY_OK : TALLY_E_NO_MEMORY;
}

/* NULL if the version or the environment is not listed. */
static json_t *state_in(const json_t *row, const char *environment)
{
    return json_object_get(json_object_get(row, "environments"), environment);
}

static json_t *model_of(const struct catalog *catalog, const char *subject)
{
    return json_object_getn(catalog->models, subject,
                            strlen("model/") + strcspn(subject + strlen("model/"), "/"));
}

/* ---- records ---- */

/* Adds a row, with a copy of `state` for each environment, and releases `state`. */
static enum tally_err add_row(const struct catalog *catalog, json_t *rows, const char *subject,
                              json_t *row, json_t *state)
{
    json_t *states = json_object();
    int status = 0;

    JSON_EACH (catalog->environments, name)
        status |= json_object_set_new(states, json_string_value(name), json_deep_copy(state));
    json_decref(state);
    status |= json_object_set_new(row, "environments", states);
    return stored(status | json_object_set_new(rows, subject, row));
}

static enum tally_err take_environment(void *context, const struct history_event *item)
{
    const struct catalog *catalog = context;
    const char *name = text_last_segment(item->event.subject);

    if (catalog->environment != NULL && strcmp(name, catalog->environment) != 0)
        return TALLY_OK;
    return stored(json_array_append_new(catalog->environments, json_string(name)));
}

static enum tally_err take_model(void *context, const struct history_event *item)
{
    const struct catalog *catalog = context;
    const struct event *event = &item->event;
    enum tally_err err = TALLY_OK;

    if (event->type == EVENT_MODEL_CREATED)
        err = add_row(catalog, catalog->models, event->subject,
                      json_pack("{s:s, s:s, s:s, s:s, s:i}", "model", event->subject, "owner",
                                "", "tier", "", "state", "active", "versions", 0),
                      json_pack("{s:[], s:[]}", "approved", "must_stop"));
    json_t *row = model_of(catalog, event->subject);

    if (event->type == EVENT_MODEL_ARCHIVED) {
        out_set_text(row, "state", "archived");
        return err;
    }
    out_set_text(row, "owner", event->model.owner);
    if (event->model.tier != 0)
        out_set_text(row, "tier", policy_word_text(POLICY_WORD_TIER, event->model.tier));
    return err;
}

static bool is_in_environment(void *request, const struct history_event *item)
{
    return strcmp(item->event.environment, ((const struct event *)request)->environment) == 0;
}

/* A rejection is reported until the version is next approved in that environment. */
static enum tally_err take_rejection(void *context, const struct history_event *item)
{
    const struct catalog *catalog = context;
    const struct event *event = &item->event;
    const json_t *row = json_object_get(catalog->versions, event->subject);
    const struct history_event *approval = NULL;
    struct history_event asked;
    const struct history_search later = {.subject = event->subject,
                                         .types = SEARCH_TYPES(EVENT_STAGE_TRANSITIONED),
                                         .from = item->index,
                                         .accept = is_in_environment,
                                         .context = &asked.event};

    arena_reset(catalog->arena);
    enum tally_err err = history_event(catalog->cluster, history_answered(event),
                                       catalog->arena, &asked, catalog->diag);

    if (err != TALLY_OK || asked.event.type != EVENT_APPROVAL_REQUESTED)
        return err == TALLY_E_NOT_FOUND ? TALLY_OK : err;
    err = search_first(catalog->cluster, &later, catalog->arena, &approval, catalog->diag);
    if (err == TALLY_OK && approval == NULL)
        (void)json_object_set_new(
            state_in(row, asked.event.environment), "rejection",
            json_pack("{s:s, s:s*}", "by", event->actor, "cause",
                      event_value_text(event->bytes, "cause", catalog->arena)));
    return err;
}

static enum tally_err take_version(void *context, const struct history_event *item)
{
    const struct catalog *catalog = context;
    const struct event *event = &item->event;
    const json_t *row = json_object_get(catalog->versions, event->subject);

    if (event->type != EVENT_VERSION_REGISTERED || row != NULL) return TALLY_OK;
    const struct event_artifact *artifact = event_artifact(event, "adapter");

    if (artifact == NULL) return TALLY_E_MALFORMED;
    return add_row(catalog, catalog->versions, event->subject,
                   json_pack("{s:s, s:s, s:o}", "version", event->subject, "manifest_root",
                             OUT_HEX(artifact->manifest_root.bytes), "registered",
                             out_json_time(item->time_ms)),
                   json_pack("{s:[]}", "serving"));
}

static enum tally_err scan(struct catalog *catalog, const char *subject, uint32_t type,
                           history_visit *visit)
{
    const struct tally_log_query query = {.subject = subject, .type = type};

    return history_scan_query(catalog->cluster, &query, visit, catalog, catalog->diag);
}

static enum tally_err read_records(struct catalog *catalog)
{
    static const uint32_t types[] = {EVENT_MODEL_CREATED, EVENT_MODEL_UPDATED,
                                     EVENT_MODEL_ARCHIVED};
    const char *subject = catalog->subject;
    char model[LIMIT_SUBJECT_SIZE + 1] = "";
    enum tally_err err = scan(catalog, NULL, EVENT_ENVIRONMENT_REGISTERED, take_environment);

    if (subject != NULL)
        (void)snprintf(model, sizeof model, "model/%.*s%.0s", CATALOG_SHORT(subject));
    for (size_t i = 0; i < COUNT(types) && err == TALLY_OK; i++)
        err = scan(catalog, model, types[i], take_model);
    if (err == TALLY_OK) err = scan(catalog, subject, EVENT_VERSION_REGISTERED, take_version);
    if (err == TALLY_OK && subject != NULL)
        err = scan(catalog, subject, EVENT_APPROVAL_REJECTED, take_rejection);
    if (err != TALLY_OK) return err;
    if (catalog->environment != NULL && json_array_size(catalog->environments) == 0)
        return fail(catalog->diag, TALLY_E_NOT_FOUND, "the environment '%s' is not registered",
                    catalog->environment);
    if (subject != NULL && json_object_size(catalog->models) == 0)
        return fail(catalog->diag, TALLY_E_NOT_FOUND,
                    "%s is not registered; 'tally list' shows the models", model);
    if (catalog->of_version && json_object_size(catalog->versions) == 0)
        return fail(catalog->diag, TALLY_E_NOT_FOUND,
                    "%s is not registered; 'tally list %s' shows the versions", subject,
                    text_last_segment(model));
    return TALLY_OK;
}

/* ---- the node's lists ---- */

static void take_request(const struct catalog *catalog, const struct tally_approval *item)
{
    json_t *state =
        state_in(json_object_get(catalog->versions, item->version), item->environment);
    bool unmet = false;

    /* A request that can be completed takes precedence over one that cannot. */
    if (item->stuck[0] != '\0' && json_object_get(state, "request") != NULL) return;
    for (size_t i = 0; i < item->demands_count; i++) unmet |= item->demands[i].lacks[0] != '\0';
    (void)json_object_set_new(state, "request",
                              json_pack("{s:i, s:b, s:s}", "approvals_missing",
                                        (int)item->votes_missing, "unmet", unmet, "stuck",
                                        item->stuck));
}

/* The list of all requests is ordered by version, so those of a model are consecutive. */
static enum tally_err read_requests(const struct catalog *catalog)
{
    struct pages pages = {catalog->cluster, .diag = catalog->diag};
    char after[2 * LIMIT_SUBJECT_SIZE] = "";
    const struct tally_approvals_query query = {
        .version = catalog->of_version ? catalog->subject : NULL, .after = after};

    if (!catalog->of_version)
        (void)snprintf(after, sizeof after, "%s/version/", catalog->subject);
    while (pages_approvals(&pages, query)) {
        for (size_t i = 0; i < pages.approvals->approvals_count; i++)
            take_request(catalog, &pages.approvals->approvals[i]);
        if (!text_is_below(pages.next, catalog->subject)) pages.next[0] = '\0';
    }
    return pages.err;
}

enum tally_err catalog_put_answer(json_t *state, const struct tally_answer *answer)
{
    const json_t *request = json_object_get(state, "request");
    const bool may_run = answer->check.answer == TALLY_OK;
    const char *word = may_run ? "approved" : answer->reason;

    if (strcmp(word, "not_approved") == 0) {
        if (json_object_get(state, "rejection") != NULL) word = "rejected";
        if (request != NULL && out_is(request, "stuck", "")) word = "requested";
    }
    return stored(
        json_object_update_new(state, json_pack("{s:s, s:b, s:s}", "state", word, "may_run",
                                                may_run, "why", answer->check.why)));
}

/* A place has the answer of `tally status`, which is a yes if the artifact may run there as
 * another version. That answer also names the version of an observation. */
static enum tally_err take_item(const struct catalog *catalog, const struct tally_serving *item)
{
    if (item->answer == NULL) return TALLY_E_MALFORMED;
    const char *version =
        item->version[0] != '\0' ? item->version : item->answer->check.version;
    json_t *state = state_in(json_object_get(catalog->versions, version), item->environment);

    if (state == NULL) return TALLY_OK;
    if (item->how == TALLY_SERVING_APPROVED) return catalog_put_answer(state, item->answer);
    return stored(json_array_append_new(
        json_object_get(state, "serving"),
        json_pack("{s:s, s:s, s:b}", "how", tally_serving_how_name(item->how), "at",
                  item->how == TALLY_SERVING_ALIAS ? item->name : item->subject, "may_run",
                  item->answer->check.answer == TALLY_OK)));
}

static enum tally_err read_items(const struct catalog *catalog,
                                 struct tally_serving_query query)
{
    struct pages pages = {catalog->cluster, .diag = catalog->diag};

    while (pages_serving(&pages, query))
        for (size_t i = 0; i < pages.serving->items_count && pages.err == TALLY_OK; i++)
            pages.err = take_item(catalog, &pages.serving->items[i]);
    return pages.err;
}

/* Note the endpoints that serve the artifact of the catalog's only version, as the keys of
 * `endpoints`, and whether an alias points to it. */
static enum tally_err find_places(const struct catalog *catalog, json_t *endpoints,
                                  bool *ret_aliased)
{
    const json_t *row = json_object_get(catalog->versions, catalog->subject);
    const struct tally_serving_query query = {catalog->environment, .after = "",
                                              .without_answers = true};
    struct pages pages = {catalog->cluster, .diag = catalog->diag};

    *ret_aliased = false;
    while (pages_serving(&pages, query)) {
        for (size_t i = 0; i < pages.serving->items_count && pages.err == TALLY_OK; i++) {
            const struct tally_serving *item = &pages.serving->items[i];

            if (!out_is(row, "manifest_root", OUT_HEX(item->manifest_root))) continue;
            if (item->how == TALLY_SERVING_ALIAS)
                *ret_aliased = true;
            else
                pages.err = stored(json_object_set_new(endpoints, item->subject, json_true()));
        }
    }
    return pages.err;
}

/* For one version, the node is not made to judge what other endpoints serve. */
static enum tally_err read_places(const struct catalog *catalog)
{
    struct tally_serving_query query = {catalog->environment, .after = ""};
    bool aliased;

    if (!catalog->of_version) return read_items(catalog, query);
    json_t *endpoints = json_object(), *unused = NULL;
    enum tally_err err = find_places(catalog, endpoints, &aliased);

    json_object_foreach(endpoints, query.endpoint, unused)
    {
        if (err == TALLY_OK) err = read_items(catalog, query);
    }
    json_decref(endpoints);
    if (err != TALLY_OK || !aliased) return err;
    /* The aliases follow the endpoints, and this position precedes them all. */
    return read_items(catalog,
                      (struct tally_serving_query){catalog->environment, .after = "model/"});
}

/* The list of models needs only the versions that were ever approved. A node of an earlier
 * release has neither list, and is asked about each version. */
static enum tally_err read_answers(const struct catalog *catalog, const char *environment)
{
    const struct cluster cluster = catalog->cluster;
    char first[2 * LIMIT_SUBJECT_SIZE] = TALLY_SERVING_APPROVALS;
    struct tally_question question = {.check.environment = environment};
    enum tally_err err = TALLY_OK;
    json_t *row = NULL;

    if (catalog->subject != NULL)
        (void)snprintf(first, sizeof first, TALLY_SERVING_VERSIONS "%s/version/",
                       catalog->subject);
    if (!catalog->of_version) {
        err = read_items(catalog, (struct tally_serving_query){environment, .after = first});
        if (err != TALLY_E_INVALID && err != TALLY_E_LEVEL && err != TALLY_E_MALFORMED)
            return err;
    }
    json_object_foreach(catalog->versions, question.check.version, row)
    {
        const struct tally_answer *answer = NULL;

        err = cluster.calls->answer(cluster.client, &question, &answer, catalog->diag);
        if (err != TALLY_OK) return err;
        err = catalog_put_answer(state_in(row, environment), answer);
        cluster.calls->free_result(answer);
        if (err != TALLY_OK) return err;
    }
    return TALLY_OK;
}

/* ---- the result ---- */

static const json_t *refused_place(const json_t *state)
{
    JSON_EACH (json_object_get(state, "serving"), place)
        if (!out_true_in(place, "may_run")) return place;
    return NULL;
}

/* A retracted version stays in the list only while it serves and must be stopped. */
static enum tally_err hide_retracted(void *context, const struct history_event *item)
{
    const struct catalog *catalog = context;
    const json_t *row = json_object_get(catalog->versions, item->event.subject);
    const char *environment = NULL;
    json_t *state = NULL;

    if (!event_retracts_registration(&item->event)) return TALLY_OK;
    json_object_foreach(json_object_get(row, "environments"), environment, state)
    {
        if (refused_place(state) != NULL) return TALLY_OK;
    }
    (void)json_object_del(catalog->versions, item->event.subject);
    return TALLY_OK;
}

/* Enters each version into the row of its model. */
static void sum_up(const struct catalog *catalog)
{
    const char *version = NULL, *environment = NULL;
    json_t *row = NULL, *state = NULL;

    json_object_foreach(catalog->versions, version, row)
    {
        const json_t *model = model_of(catalog, version);
        json_t *count = json_object_get(model, "versions");

        (void)json_integer_set(count, json_integer_value(count) + 1);
        json_object_foreach(json_object_get(row, "environments"), environment, state)
        {
            json_t *sum = state_in(model, environment);

            if (out_true_in(state, "may_run"))
                out_append(sum, "approved", json_string(version));
            if (refused_place(state) != NULL)
                out_append(sum, "must_stop", json_string(version));
        }
    }
}

static json_t *values_of(json_t *object)
{
    json_t *list = json_array(), *value = NULL;
    const char *key = NULL;

    json_object_foreach(object, key, value)(void) json_array_append(list, value);
    return list;
}

enum tally_err catalog_read(struct cluster cluster, const char *subject,
                            const char *environment, bool with_serving, json_t **ret_list,
                            struct tally_diag *diag)
{
    const bool of_version =
        subject != NULL && event_subject_kind(subject, NULL) == SUBJECT_VERSION;
    struct catalog catalog = {cluster,       diag,          subject,
                              environment,   of_version,    json_array(),
                              json_object(), json_object(), NULL};
    enum tally_err err = arena_open(0, &catalog.arena);

    if (err == TALLY_OK) err = read_records(&catalog);
    if (err == TALLY_OK && subject != NULL) err = read_requests(&catalog);
    JSON_EACH (catalog.environments, name)
        if (err == TALLY_OK) err = read_answers(&catalog, json_string_value(name));
    if (err == TALLY_OK && with_serving) err = read_places(&catalog);
    if (err == TALLY_OK && !of_version)
        err = scan(&catalog, subject, EVENT_CORRECTION_RECORDED, hide_retracted);
    if (err == TALLY_OK) {
        sum_up(&catalog);
        *ret_list = json_pack("{s:b, s:O, s:o, s:o*}", "verified", 0, "environments",
                              catalog.environments, "models", values_of(catalog.models),
                              "versions", subject == NULL ? NULL : values_of(catalog.versions));
        if (*ret_list == NULL) err = TALLY_E_NO_MEMORY;
    }
    json_decref(catalog.environments);
    json_decref(catalog.models);
    json_decref(catalog.versions);
    arena_close(catalog.arena);
    return err;
}

enum tally_err catalog_add_reviews(struct cluster cluster, const char *version, json_t *states,
                                   struct tally_diag *diag)
{
    struct catalog catalog = {cluster, diag, version, .of_version = true,
                              .versions =
                                  json_pack("{s:{s:O}}", version, "environments", states)};
    enum tally_err err = arena_open(0, &catalog.arena);

    if (err == TALLY_OK) err = read_requests(&catalog);
    if (err == TALLY_OK) err = scan(&catalog, version, EVENT_APPROVAL_REJECTED, take_rejection);
    json_decref(catalog.versions);
    arena_close(catalog.arena);
    return err;
}

enum tally_err tally_models_list(struct tally_client *client, const char *model,
                                 const char *environment, char **ret_json,
                                 struct tally_diag *diag)
{
    json_t *list = NULL;

    if (model != NULL && event_subject_kind(model, NULL) != SUBJECT_MODEL)
        return fail(diag, TALLY_E_INVALID, "'%.200s' is not the subject of a model", model);
    const enum tally_err err = catalog_read((struct cluster){&cluster_client_calls, client},
                                            model, environment, true, &list, diag);

    if (err != TALLY_OK) return err;
    *ret_json = json_dumps(list, JSON_COMPACT);
    json_decref(list);
    return *ret_json == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;
}
