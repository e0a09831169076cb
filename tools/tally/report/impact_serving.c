#include "report/impact_serving.h"

#include <jansson.h>

#include "governance/state/serving.h"
#include "governance/state/stage.h"
#include "governance/state/subject.h"
#include "output/out.h"
#include "status/serving_list.h"

/* The keys with one prefix, without that prefix. */
struct keys {
    size_t prefix_size;
    json_t *list;
    bool no_memory;
};

static bool add_key(void *context, struct bytes key, struct bytes value)
{
    struct keys *keys = context;

    (void)value;
    keys->no_memory =
        json_array_append_new(keys->list,
                              json_stringn_nocheck((const char *)key.data + keys->prefix_size,
                                                   key.size - keys->prefix_size)) != 0;
    return !keys->no_memory;
}

/* Appends the keys to `list`. Zero bytes separate the parts of a key. */
static enum tally_err list_keys(const struct impact *impact, struct bytes prefix, json_t *list)
{
    struct keys keys = {.prefix_size = prefix.size, .list = list};
    const enum tally_err err =
        replay_scan(impact->query.replay, prefix, add_key, &keys, impact->query.diag);

    return keys.no_memory ? TALLY_E_NO_MEMORY : err;
}

/* ---- places ---- */

/* Several replicas of an endpoint are one place. */
static enum tally_err add_place(struct impact *impact, const struct served *served,
                                struct bytes environment, const char *name)
{
    char hex[OUT_HEX_SIZE];
    const char *key = served->how == SERVED_OBSERVED ? out_hex(served->manifest_root.bytes, hex)
                                                     : served->version;

    if (json_object_get(impact->places, key) == NULL &&
        json_object_set_new(impact->places, key, json_array()) != 0)
        return TALLY_E_NO_MEMORY;
    json_t *list = json_object_get(impact->places, key),
           *place = json_pack("{s:s%, s:s, s:s}", "environment", environment.data,
                              environment.size, "name", name, "how",
                              tally_serving_how_name((enum tally_serving_how)served->how));

    if (!json_equal(place, json_array_get(list, json_array_size(list) - 1)))
        return json_array_append_new(list, place) == 0 ? TALLY_OK : TALLY_E_NO_MEMORY;
    json_decref(place);
    return TALLY_OK;
}

static enum tally_err add_endpoint(struct impact *impact, const char *name)
{
    const struct entries *entries = replay_entries(impact->query.replay, impact->query.diag);
    struct endpoint endpoint = {.count = 0};
    struct about about;
    enum tally_err err = about_get(entries, name, strlen(name), &about);

    if (err == TALLY_OK) err = endpoint_get(entries, name, &endpoint);
    for (uint32_t i = 0; i < endpoint.count && err == TALLY_OK; i++) {
        const struct served *served = &endpoint.items[i];

        /* The observation of a deployed artifact is about the deployed version. */
        if (served->how != SERVED_OBSERVED ||
            (endpoint_find(&endpoint, SERVED_LIVE, &served->manifest_root) == NULL &&
             endpoint_find(&endpoint, SERVED_ROLLOUT, &served->manifest_root) == NULL))
            err = add_place(impact, served, about.environment, name);
    }
    return err;
}

static enum tally_err add_alias(struct impact *impact, const json_t *key)
{
    const struct entries *entries = replay_entries(impact->query.replay, impact->query.diag);
    const char *model = json_string_value(key), *end = model + json_string_length(key),
               *environment = model + strlen(model) + 1,
               *alias = environment > end ? NULL : environment + strlen(environment) + 1;
    char name[2 * LIMIT_SUBJECT_SIZE];
    struct served target;

    if (alias == NULL || alias > end) return entry_damaged(entries, "key of an alias");
    const enum tally_err err = alias_get(entries, model, environment, alias, &target);

    if (err != TALLY_OK || environment[0] == '\0' || target.version[0] == '\0') return err;
    (void)snprintf(name, sizeof name, "%s@%s", model, alias);
    return add_place(impact, &target, text_bytes(environment), name);
}

enum tally_err impact_serving_read(struct impact *impact)
{
    json_t *keys = json_array();
    enum tally_err err = list_keys(impact, text_bytes("d"), keys);
    const size_t endpoints = json_array_size(keys);

    impact->places = json_object();
    if (err == TALLY_OK) err = list_keys(impact, text_bytes("j"), keys);
    for (size_t i = 0; i < json_array_size(keys) && err == TALLY_OK; i++)
        err = i < endpoints ? add_endpoint(impact, json_string_value(json_array_get(keys, i)))
                            : add_alias(impact, json_array_get(keys, i));
    json_decref(keys);
    return err;
}

static json_t *observed_at(const struct impact *impact, const struct tally_hash *root)
{
    char hex[OUT_HEX_SIZE];

    return json_object_get(impact->places, out_hex(root->bytes, hex));
}

bool impact_serves(const struct impact *impact, const char *version,
                   const struct tally_hash *root)
{
    return json_object_get(impact->places, version) != NULL ||
           observed_at(impact, root) != NULL;
}

/* ---- answers ---- */

static enum tally_err add_answer(struct impact *impact, struct eligibility_question question,
                                 const char *environment, json_t *answers)
{
    struct eligibility eligibility;

    for (size_t i = 0; i < json_array_size(answers); i++)
        if (strcmp(out_text_in(json_array_get(answers, i), "environment"), environment) == 0)
            return TALLY_OK;
    question.environment = text_bytes(environment);
    const enum tally_err err =
        replay_eligibility(impact->query.replay, &question, &eligibility, impact->query.diag);

    if (err != TALLY_OK) return err;
    json_t *answer = json_pack("{s:s}", "environment", environment);
    const int status = json_object_update_new(answer, serving_answer_json(&eligibility.answer));

    return (status | json_array_append_new(answers, answer)) == 0 ? TALLY_OK
                                                                  : TALLY_E_NO_MEMORY;
}

static enum tally_err add_approved(struct impact *impact,
                                   const struct eligibility_question *question, json_t *answers)
{
    json_t *environments = json_array();
    struct entry_key prefix;

    entry_key_make('x', question->version, strlen(question->version) + 1, &prefix);
    enum tally_err err = list_keys(impact, bytes_of(prefix.data, prefix.size), environments);

    for (size_t i = 0; i < json_array_size(environments) && err == TALLY_OK; i++) {
        const char *environment = json_string_value(json_array_get(environments, i));
        struct stage stage;

        err = stage_get(replay_entries(impact->query.replay, impact->query.diag),
                        question->version, text_bytes(environment), &stage);
        if (err == TALLY_OK && stage.index != 0)
            err = add_answer(impact, *question, environment, answers);
    }
    json_decref(environments);
    return err;
}

enum tally_err impact_serving_add(struct impact *impact, const char *version,
                                  const struct tally_hash *root, uint64_t time_ms, json_t *item)
{
    const struct eligibility_question question = {
        .root = *root, .version = version, .time_ms = time_ms};
    json_t *deployed = json_object_get(impact->places, version),
           *observed = observed_at(impact, root);

    if (json_object_update_new(item, json_pack("{s:[], s:[]}", "serving", "answers")) != 0)
        return TALLY_E_NO_MEMORY;
    json_t *serving = json_object_get(item, "serving"),
           *answers = json_object_get(item, "answers");
    enum tally_err err = TALLY_OK;

    if ((deployed != NULL && json_array_extend(serving, deployed) != 0) ||
        (observed != NULL && json_array_extend(serving, observed) != 0))
        return TALLY_E_NO_MEMORY;
    for (size_t i = 0; i < json_array_size(serving) && err == TALLY_OK; i++)
        err = add_answer(impact, question,
                         out_text_in(json_array_get(serving, i), "environment"), answers);
    return err == TALLY_OK ? add_approved(impact, &question, answers) : err;
}
