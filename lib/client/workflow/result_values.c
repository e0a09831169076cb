#include "client/workflow/result_values.h"

#include <stdio.h>
#include <string.h>

#include "base/text/text.h"
#include "client/workflow/metrics.h"
#include "formats/event/event_types.h"
#include "formats/event/level.h"
#include "formats/event/metric.h"

enum { NAMES_SIZE = 600 };

/* ---- names --------------------------------------------------------------------------- */

bool result_name_encode(const char *name, char to[LIMIT_METRIC_NAME_SIZE + 1])
{
    char encoded[2 * LIMIT_METRIC_NAME_SIZE];
    struct text text = text_begin(encoded, sizeof encoded);

    for (const char *at = name; *at != '\0'; at++) {
        const bool at_edge = at == name || at[1] == '\0';

        if ((*at > ' ' && *at <= '~') || (*at == ' ' && !at_edge))
            text_put(&text, "%c", *at);
        else
            text_put(&text, "%%%02X", (unsigned)(unsigned char)*at);
    }
    (void)snprintf(to, LIMIT_METRIC_NAME_SIZE + 1, "%.*s", LIMIT_METRIC_NAME_SIZE, encoded);
    return encoded[0] != '\0' && strlen(encoded) <= LIMIT_METRIC_NAME_SIZE;
}

/* Turns a task's name into a path segment: "inspect_evals/GPQA Diamond" is gpqa-diamond. */
static const char *suite_of(const char *name, char to[LIMIT_NAME_SIZE + 1])
{
    const char *slash = strrchr(name, '/');

    (void)snprintf(to, LIMIT_NAME_SIZE + 1, "%s", slash == NULL ? name : slash + 1);
    for (char *c = to; *c != '\0'; c++) {
        if (*c >= 'A' && *c <= 'Z') *c = (char)(*c - 'A' + 'a');
        if (strchr("abcdefghijklmnopqrstuvwxyz0123456789._", *c) == NULL) *c = '-';
    }
    return to;
}

/* ---- the task ------------------------------------------------------------------------ */

enum tally_err result_values_read(struct result_values *values)
{
    if (arena_open(RESULTS_MEMORY_MAX, &values->arena) != TALLY_OK)
        return context_fail(values->context, TALLY_E_NO_MEMORY, NULL);
    const enum tally_err err = results_read(values->path, values->arena, &values->results);

    return err == TALLY_OK
               ? err
               : context_failf(values->context, err, "cannot read results from %s: %s",
                               values->path, values->results.why);
}

void result_values_close(struct result_values *values)
{
    arena_close(values->arena);
    values->arena = NULL;
}

static enum tally_err list_tasks(const struct result_values *values, const char *wanted)
{
    const struct results *results = &values->results;
    char names[NAMES_SIZE], suite[LIMIT_NAME_SIZE + 1];
    struct text text = text_begin(names, sizeof names);
    uint32_t shown = 0;

    for (; shown < results->tasks_count && text.at + 2 * sizeof suite < sizeof names; shown++)
        text_put(&text, "%s%s", shown == 0 ? "" : ", ",
                 suite_of(results->tasks[shown].name, suite));
    if (shown < results->tasks_count)
        text_put(&text, " and %u more", results->tasks_count - shown);
    if (wanted != NULL)
        return context_failf(values->context, TALLY_E_INVALID,
                             "--suite=%.64s does not select one of the tasks in %s: %s", wanted,
                             values->path, names);
    if (results->choice != NULL)
        return context_failf(values->context, TALLY_E_INVALID,
                             "%s: %s; select the result of this version with --suite=TASK: %s",
                             values->path, results->choice, names);
    return context_failf(
        values->context, TALLY_E_INVALID,
        "%s has %u tasks; run the command for each of them with --suite=TASK: %s", values->path,
        results->tasks_count, names);
}

/* Selects the only task, the one of --suite, or the group that aggregates all the others. */
static enum tally_err select_task(struct result_values *values)
{
    const struct results *results = &values->results;
    const char *wanted = values->suite;
    uint32_t found = 0;

    for (uint32_t i = 0; i < results->tasks_count; i++) {
        const struct results_task *task = &results->tasks[i];
        char suite[LIMIT_NAME_SIZE + 1];

        if (results->tasks_count == 1 ||
            (wanted == NULL ? task->covers_all
                            : strcmp(wanted, suite_of(task->name, suite)) == 0)) {
            values->task = task;
            found++;
        }
    }
    if (found != 1) return list_tasks(values, wanted);
    if (values->task->model != NULL) values->results.model = values->task->model;
    if (values->task->remark != NULL)
        context_note(values->context, "%s: %s", values->path, values->task->remark);
    if (values->task->incomplete == NULL) return TALLY_OK;
    char why[LIMIT_METRIC_NAME_SIZE + 1];

    (void)result_name_encode(values->task->incomplete, why);
    if (!values->is_failure)
        return context_failf(values->context, TALLY_E_INVALID,
                             "%s is not a complete result: %s; repeat the whole run, or record "
                             "this one with %s",
                             values->path, why, values->remedy);
    context_note(values->context, "%s is not a complete result: %s", values->path, why);
    return TALLY_OK;
}

/* ---- metrics ------------------------------------------------------------------------- */

/* Leaving out one group could hide the largest gap between groups. */
static bool other_group_has(const struct results_task *task,
                            const struct results_metric *metric)
{
    for (uint32_t i = 0; metric->group[0] != '\0' && i < task->metrics_count; i++)
        if (task->metrics[i].kind != RESULTS_MISSING && task->metrics[i].group[0] != '\0' &&
            strcmp(task->metrics[i].name, metric->name) == 0)
            return true;
    return false;
}

static enum tally_err leave_out(const struct result_values *values,
                                const struct results_metric *metric, const char *label)
{
    const bool missing = metric->kind == RESULTS_MISSING;
    char written[LIMIT_METRIC_NAME_SIZE + 1];

    (void)result_name_encode(missing ? "missing" : metric->number, written);
    if (missing && !other_group_has(values->task, metric)) {
        if (metric->group[0] == '\0')
            context_note(values->context, "%s: %s has no overall value", values->path, label);
        return TALLY_OK;
    }
    if (!values->is_failure)
        return context_failf(values->context, TALLY_E_INVALID,
                             "%s: %s is %s, and only finite numbers can pass; correct the "
                             "measurement, or record the other metrics with %s",
                             values->path, label, written, values->remedy);
    context_note(values->context, "%s: %s is %s, and is left out", values->path, label,
                 written);
    return TALLY_OK;
}

static enum tally_err add_metric(const struct result_values *values,
                                 const struct results_metric *metric, json_t *list)
{
    char name[LIMIT_METRIC_NAME_SIZE + 1], group[sizeof name] = "", label[3 * sizeof name];
    const bool overall = metric->group[0] == '\0';

    /* The code page is unknown, and a policy would not match the name under a wrong guess. */
    if (!bytes_utf8(metric->name, strlen(metric->name)) ||
        !bytes_utf8(metric->group, strlen(metric->group)))
        return context_failf(values->context, TALLY_E_INVALID,
                             "%s has a metric name or a group that is not UTF-8; save the file "
                             "as UTF-8 (in Excel, as the file type 'CSV UTF-8')",
                             values->path);
    if (!result_name_encode(metric->name, name) ||
        (!overall && !result_name_encode(metric->group, group)))
        return context_failf(values->context, TALLY_E_INVALID,
                             "%s: the name and group of the metric '%.40s' must have 1 to %d "
                             "characters each",
                             values->path, name, LIMIT_METRIC_NAME_SIZE);
    (void)snprintf(label, sizeof label, "%s%s%s", name, overall ? "" : " for ", group);
    if (metric->kind != RESULTS_FINITE) return leave_out(values, metric, label);
    if (values->level < LEVEL_ELIGIBILITY && (!overall || !event_segment_valid(name)))
        return context_failf(values->context, TALLY_E_LEVEL,
                             "%s: the metric '%s' needs feature level %d, and this ledger has "
                             "level %u; an admin can raise it with 'tally cluster upgrade'",
                             values->path, label, LEVEL_ELIGIBILITY, values->level);
    json_t *value = metrics_decimal(metric->number);

    if (value == NULL)
        return context_failf(values->context, TALLY_E_INVALID,
                             "%s: %s is %s, but a value has at most %d significant digits and "
                             "an exponent of at most %d; round it",
                             values->path, label, metric->number, METRIC_DIGITS_MAX,
                             METRIC_EXPONENT_MAX);
    return json_array_append_new(list, json_pack("{s:s, s:o, s:s*}", "name", name, "value",
                                                 value, "group", overall ? NULL : group)) == 0
               ? TALLY_OK
               : context_fail(values->context, TALLY_E_NO_MEMORY, NULL);
}

/* A long table with unknown column titles reads as one metric, with a group for each row. */
static void note_only_groups(const struct result_values *values, const json_t *list)
{
    const json_t *first = json_array_get(list, 0);

    for (size_t i = 0; i < json_array_size(list); i++)
        if (json_object_get(json_array_get(list, i), "group") == NULL) return;
    if (first != NULL)
        context_note(values->context,
                     "%s has no overall values, only values of groups, such as the metric '%s' "
                     "for the group '%s'; if its rows are metrics, name the columns 'metric' "
                     "and 'value'",
                     values->path, json_string_value(json_object_get(first, "name")),
                     json_string_value(json_object_get(first, "group")));
}

enum tally_err result_values_metrics(struct result_values *values, json_t **ret_metrics)
{
    json_t *list = json_array();
    enum tally_err err = select_task(values);

    for (uint32_t i = 0; err == TALLY_OK && i < values->task->metrics_count; i++)
        err = add_metric(values, &values->task->metrics[i], list);
    if (err == TALLY_OK && json_array_size(list) > LIMIT_REPEATED)
        err = context_failf(values->context, TALLY_E_TOO_LARGE,
                            "%s has %zu values, and an event holds at most %d; split it into "
                            "several files",
                            values->path, json_array_size(list), LIMIT_REPEATED);
    if (err == TALLY_OK && json_array_size(list) == 0 && !values->is_failure)
        err = context_failf(values->context, TALLY_E_INVALID, "%s has no metric with a value",
                            values->path);
    if (err == TALLY_OK) note_only_groups(values, list);
    if (err != TALLY_OK) json_decref(list);
    *ret_metrics = err == TALLY_OK ? list : NULL;
    return err;
}

enum tally_err result_values_suite(const struct result_values *values, const char *unnamed,
                                   char ret_suite[LIMIT_NAME_SIZE + 1])
{
    const char *name = values->task->name[0] != '\0' ? values->task->name : unnamed;

    if (event_segment_valid(suite_of(name, ret_suite))) return TALLY_OK;
    return context_failf(values->context, TALLY_E_INVALID,
                         "the task in %s has no usable name; give one with --suite",
                         values->path);
}
