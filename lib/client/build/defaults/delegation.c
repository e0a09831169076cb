/* The fields of `tally delegation grant` and `tally delegation revoke`. */
#include "formats/event/delegation.h"

#include <jansson.h>
#include <string.h>

#include "base/text/text.h"
#include "client/build/defaults/find.h"
#include "client/read/delegations.h"
#include "formats/event/level.h"

/* The words that --events accepts for the types of a whole task. */
static const char *const tasks[][2] = {
    {"train", "base_model.registered dataset.registered code.registered model.created "
              "run.started run.completed run.failed version.registered attestation.attached"},
    {"evaluate", "evaluation.recorded"},
    {"release", "change.requested approval.requested stage.transitioned alias.set "
                "alias.removed"},
    {"deploy", "deployment.started deployment.activated deployment.failed "
               "deployment.rolled_back deployment.retired"},
    {"monitor", "deployment.observed monitoring.reported oplog.anchored incident.opened"},
    {"retire", "version.deprecated version.retired model.archived"},
};

/* Insert a text into an ascending list, unless the list has it. */
static void insert_sorted(json_t *list, const char *text)
{
    size_t at = 0;
    int order = 1;

    while (at < json_array_size(list) &&
           (order = strcmp(json_string_value(json_array_get(list, at)), text)) < 0)
        at++;
    if (order != 0) (void)json_array_insert_new(list, at, json_string(text));
}

static enum tally_err add_types(struct workflow_run *run, const char *word, json_t *list)
{
    const char *names = word;
    bool found = false;

    for (size_t i = 0; i < sizeof tasks / sizeof tasks[0]; i++)
        if (strcmp(word, tasks[i][0]) == 0) names = tasks[i][1];
    for (size_t i = 0; i < EVENT_TYPES_COUNT; i++) {
        if (!workflow_word_in(names, event_types[i]->name)) continue;
        if (!delegation_type_allowed(event_types[i]))
            return context_failf(run->context, TALLY_E_INVALID,
                                 "--events: %s cannot be delegated; a person must sign each "
                                 "such event",
                                 event_types[i]->name);
        insert_sorted(list, event_types[i]->name);
        found = true;
    }
    if (found) return TALLY_OK;
    return context_failf(run->context, TALLY_E_INVALID,
                         "--events: '%.200s' is neither an event type nor one of train, "
                         "evaluate, release, deploy, monitor, retire",
                         word);
}

static enum tally_err add_scope(struct workflow_run *run, const char *scope, json_t *list)
{
    if (!delegation_scope_valid(scope))
        return context_failf(run->context, TALLY_E_INVALID,
                             "--scope: '%.200s' is not the start of a subject, such as "
                             "dataset, model/credit-scorer or model/support-*",
                             scope);
    insert_sorted(list, scope);
    if (json_array_size(list) <= DELEGATION_SCOPES_MAX) return TALLY_OK;
    return context_failf(run->context, TALLY_E_INVALID,
                         "--scope: a delegation has at most %d scopes; use a wider scope or a "
                         "second delegation",
                         DELEGATION_SCOPES_MAX);
}

static enum tally_err take_list(struct workflow_run *run, const char *option, const char *field,
                                enum tally_err (*add)(struct workflow_run *, const char *,
                                                      json_t *))
{
    const char *text = context_text(run->context, option);
    char one[2 * LIMIT_SUBJECT_SIZE];
    json_t *list = json_array();
    enum tally_err err = TALLY_OK;

    while (err == TALLY_OK && text_part(&text, one, sizeof one)) err = add(run, one, list);
    if (err == TALLY_OK) return workflow_set(run, field, list);
    json_decref(list);
    return err;
}

enum tally_err take_delegation(struct workflow_run *run)
{
    enum tally_err err = take_list(run, "scope", "scopes", add_scope);

    if (err == TALLY_OK) err = take_list(run, "events", "types", add_types);
    return err == TALLY_OK ? find_require_level(run, LEVEL_ELIGIBILITY, "a delegation") : err;
}

enum tally_err find_delegation(struct workflow_run *run)
{
    const struct history_event *chosen = NULL;
    struct find_choice choice = {.count = 0};
    struct tally_diag diag = {""};
    struct delegation_list list;
    enum tally_err err;

    if (workflow_has(run, "delegation")) return TALLY_OK;
    err =
        delegation_list_read(run->cluster, run->subject, run->now_ms, run->arena, &list, &diag);
    if (err != TALLY_OK) return cluster_refused(run->context, err, &diag);
    for (uint32_t i = 0; i < list.count; i++)
        if (!delegation_has_ended(&list.items[i])) find_add(&choice, list.items[i].grant);
    err = find_choose(run, &choice, "delegation", "it has no current delegation", &chosen);
    return err == TALLY_OK ? workflow_set_hash(run, "delegation", chosen->event.hash.bytes)
                           : err;
}
