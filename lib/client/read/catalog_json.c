#include "client/read/catalog_json.h"

#include <jansson.h>
#include <tally/workflow.h>

#include "base/fail.h"
#include "base/text/json_tree.h"
#include "base/text/out_values.h"
#include "client/read/cause_json.h"
#include "client/read/confirmation_output.h"
#include "formats/event/event.h"

/* These two add a value and release it. If memory runs out, they release the container and set
 * it to NULL, so that no incomplete list is returned. */
static void put(json_t **object, const char *key, json_t *value)
{
    if (json_object_set_new(*object, key, value) == 0) return;
    json_decref(*object);
    *object = NULL;
}

static void push(json_t **list, json_t *value)
{
    if (json_array_append_new(*list, value) == 0) return;
    json_decref(*list);
    *list = NULL;
}

static json_t *names_json(const struct catalog_names *names)
{
    json_t *list = json_array();

    for (size_t i = 0; i < names->count; i++) push(&list, json_string(names->items[i]));
    return list;
}

/* ---- versions ---- */

static json_t *request_json(const struct catalog_request *request)
{
    json_t *object = json_object();

    put(&object, "approvals_missing", out_json_number(request->approvals_missing));
    put(&object, "unmet", json_boolean(request->is_unmet));
    put(&object, "stuck", json_string(request->stuck == NULL ? "" : request->stuck));
    return object;
}

static json_t *rejection_json(const struct catalog_rejection *rejection)
{
    return json_pack("{s:s, s:s*}", "by", rejection->by, "cause", rejection->cause);
}

static json_t *serving_json(const struct catalog_serving *serving)
{
    json_t *object = json_object();

    put(&object, "how", json_string(tally_serving_how_name(serving->how)));
    put(&object, "at", json_string(serving->at));
    put(&object, "may_run", json_boolean(serving->may_run));
    if (serving->how != TALLY_SERVING_OBSERVED) return object;
    put(&object, "replica", json_string(serving->replica));
    if (confirmation_put_json(object, serving->confirmation)) return object;
    json_decref(object);
    return NULL;
}

json_t *catalog_reviews_json(const struct catalog_state *state)
{
    json_t *object = json_object();

    if (state->has_request) put(&object, "request", request_json(&state->request));
    if (state->has_rejection) put(&object, "rejection", rejection_json(&state->rejection));
    return object;
}

json_t *catalog_state_json(const struct catalog_state *state)
{
    json_t *object = json_object();
    json_t *serving = json_array();

    for (size_t i = 0; i < state->serving_count; i++)
        push(&serving, serving_json(&state->serving[i]));
    put(&object, "serving", serving);
    if (state->has_rejection) put(&object, "rejection", rejection_json(&state->rejection));
    if (state->has_request) put(&object, "request", request_json(&state->request));
    if (state->word != NULL) {
        put(&object, "state", json_string(state->word));
        put(&object, "may_run", json_boolean(state->may_run));
        put(&object, "cause", cause_json(&state->cause));
        put(&object, "why", json_string(state->why));
    }
    return object;
}

json_t *catalog_version_json(const struct catalog_version *version, json_t *states)
{
    json_t *object = json_object();

    put(&object, "version", json_string(version->subject));
    put(&object, "manifest_root", json_string(OUT_HEX(version->manifest_root.bytes)));
    put(&object, "registered", out_json_time(version->registered_ms));
    put(&object, "environments", states);
    return object;
}

static json_t *versions_json(const struct catalog *catalog)
{
    json_t *list = json_array();

    MAP_EACH (&catalog->versions, version) {
        if (version->is_hidden) continue;
        json_t *states = json_object();

        for (size_t i = 0; i < version->states_count; i++)
            put(&states, version->states[i].environment,
                catalog_state_json(&version->states[i]));
        push(&list, catalog_version_json(version, states));
    }
    return list;
}

/* ---- models ---- */

json_t *catalog_model_json(const struct catalog_model *model)
{
    json_t *object = json_object();

    put(&object, "model", json_string(model->subject));
    put(&object, "owner", json_string(model->owner));
    put(&object, "tier", json_string(model->tier));
    put(&object, "state", json_string(catalog_model_state(model)));
    return object;
}

static json_t *summary_json(const struct catalog_summary *summary)
{
    json_t *object = json_object();

    put(&object, "approved", names_json(&summary->approved));
    put(&object, "must_stop", names_json(&summary->must_stop));
    return object;
}

static json_t *models_json(const struct catalog *catalog)
{
    json_t *list = json_array();

    MAP_EACH (&catalog->models, model) {
        json_t *object = catalog_model_json(model);
        json_t *summaries = json_object();

        for (size_t i = 0; i < catalog->environments.count; i++)
            put(&summaries, catalog->environments.items[i], summary_json(&model->summaries[i]));
        put(&object, "versions", out_json_number(model->versions_count));
        put(&object, "environments", summaries);
        push(&list, object);
    }
    return list;
}

/* ---- the catalog ---- */

json_t *catalog_json(const struct catalog *catalog)
{
    json_t *object = json_object();

    put(&object, "verified", json_false());
    put(&object, "environments", names_json(&catalog->environments));
    put(&object, "models", models_json(catalog));
    if (!catalog->of_all_models) put(&object, "versions", versions_json(catalog));
    return object;
}

enum tally_err tally_models_list(struct tally_client *client, const char *model,
                                 const char *environment, char **ret_json,
                                 struct tally_diag *diag)
{
    const struct cluster cluster = {&cluster_client_calls, client};
    const struct catalog_query query = {model, environment, .with_serving = true};
    struct arena *arena = NULL;
    struct catalog catalog;

    if (model != NULL && event_subject_kind(model, NULL) != SUBJECT_MODEL)
        return fail(diag, TALLY_E_INVALID, "'%.200s' is not the subject of a model", model);
    enum tally_err err = arena_open(0, &arena);

    if (err == TALLY_OK) err = catalog_read(cluster, &query, arena, &catalog, diag);
    if (err == TALLY_OK) {
        json_t *list = catalog_json(&catalog);

        *ret_json = json_tree_text(list, JSON_COMPACT);
        json_decref(list);
        if (*ret_json == NULL) err = TALLY_E_NO_MEMORY;
    }
    arena_close(arena);
    return err;
}
