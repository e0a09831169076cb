#include "report/serving.h"

#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "base/text/text.h"

/* In report->maps: endpoint -> [environment, whether a deployment was ever started];
 * "model@alias environment" -> [environment, model, alias]. */
enum { ENDPOINTS, ALIASES };

enum tally_err report_serving_learn(struct report *report, const struct replay_item *item)
{
    const struct event *event = &item->event;
    char key[3 * LIMIT_SUBJECT_SIZE];
    int status = 0;

    if (!report_allowed(item)) return TALLY_OK;
    if (event->type == EVENT_ENDPOINT_REGISTERED) {
        status = json_object_set_new(report->maps[ENDPOINTS], event->subject,
                                     json_pack("[s, b]", event->environment, 0));
    } else if (event->type == EVENT_DEPLOYMENT_STARTED) {
        status = json_array_set_new(json_object_get(report->maps[ENDPOINTS], event->subject), 1,
                                    json_true());
    } else if (event->type == EVENT_ALIAS_SET && event->environment[0] != '\0') {
        (void)snprintf(key, sizeof key, "%s@%s %s", event->subject, event->alias.alias,
                       event->environment);
        status = json_object_set_new(
            report->maps[ALIASES], key,
            json_pack("[s, s, s]", event->environment, event->subject, event->alias.alias));
    }
    return status == 0 ? TALLY_OK : TALLY_E_NO_MEMORY;
}

static const char *keep(struct report *report, const char *text, size_t size)
{
    return (const char *)arena_copy(report->arena, bytes_of(text, size)).data;
}

/* Copy the items out of the replay's memory, which the next question reuses. */
static enum tally_err keep_items(struct report *report, const struct served *items,
                                 uint32_t count, struct endpoint *ret_copy)
{
    struct served *copy = arena_zalloc(report->arena, count, sizeof *copy);

    if (copy == NULL) return TALLY_E_NO_MEMORY;
    for (uint32_t i = 0; i < count; i++) {
        copy[i] = items[i];
        copy[i].version = keep(report, items[i].version, strlen(items[i].version));
        copy[i].name = keep(report, items[i].name, strlen(items[i].name));
        if (copy[i].version == NULL || copy[i].name == NULL) return TALLY_E_NO_MEMORY;
    }
    *ret_copy = (struct endpoint){.count = count, .items = copy};
    return TALLY_OK;
}

static enum tally_err read_target(struct report *report, struct ledger_replay *replay, int map,
                                  const char *key, struct report_target *ret_target)
{
    const struct entries *entries = replay_entries(replay, &report->refusal);
    const json_t *names = json_object_get(report->maps[map], key);
    const char *environment = json_string_value(json_array_get(names, 0));
    struct endpoint endpoint;
    struct served target;
    enum tally_err err;

    *ret_target =
        (struct report_target){.endpoint = "", .alias = "", .environment = environment};
    if (map == ENDPOINTS) {
        ret_target->endpoint = key;
        ret_target->ever_deployed = json_is_true(json_array_get(names, 1));
        err = endpoint_get(entries, key, &endpoint);
        return err == TALLY_OK
                   ? keep_items(report, endpoint.items, endpoint.count, &ret_target->served)
                   : err;
    }
    ret_target->alias = keep(report, key, strcspn(key, " "));
    if (ret_target->alias == NULL) return TALLY_E_NO_MEMORY;
    err = alias_get(entries, json_string_value(json_array_get(names, 1)), environment,
                    json_string_value(json_array_get(names, 2)), &target);
    if (err != TALLY_OK || target.version[0] == '\0') return err;
    return keep_items(report, &target, 1, &ret_target->served);
}

static enum tally_err visit_map(struct report *report, struct ledger_replay *replay, int map,
                                report_target_visitor *visit)
{
    const char **keys =
        arena_zalloc(report->arena, json_object_size(report->maps[map]), sizeof *keys);
    enum tally_err err = TALLY_OK;
    const char *key;
    json_t *value;
    size_t count = 0;

    if (keys == NULL) return TALLY_E_NO_MEMORY;
    json_object_foreach(report->maps[map], key, value) keys[count++] = key;
    qsort(keys, count, sizeof *keys, text_compare);
    for (size_t i = 0; i < count && err == TALLY_OK; i++) {
        struct report_target target;

        err = read_target(report, replay, map, keys[i], &target);
        if (err == TALLY_OK && (map == ENDPOINTS || target.served.count > 0))
            err = visit(report, replay, &target);
    }
    return err;
}

enum tally_err report_serving_visit(struct report *report, struct ledger_replay *replay,
                                    report_target_visitor *visit)
{
    const enum tally_err err = visit_map(report, replay, ENDPOINTS, visit);

    return err == TALLY_OK ? visit_map(report, replay, ALIASES, visit) : err;
}

enum tally_err report_serving_answer(struct report *report, struct ledger_replay *replay,
                                     const struct report_target *target,
                                     const struct served *item,
                                     struct eligibility *ret_eligibility)
{
    struct eligibility_question question = {.root = item->manifest_root,
                                            .environment = text_bytes(target->environment),
                                            .time_ms = report_moment(report)};
    const struct served *deployed = item;
    char model[LIMIT_SUBJECT_SIZE + 1];

    if (item->how == SERVED_OBSERVED)
        deployed = endpoint_find(&target->served, SERVED_LIVE, &item->manifest_root);
    if (deployed == NULL)
        deployed = endpoint_find(&target->served, SERVED_ROLLOUT, &item->manifest_root);
    if (deployed != NULL) question.model = report_model_of(deployed->version, model);
    return replay_eligibility(replay, &question, ret_eligibility, &report->refusal);
}
