/* Turns one task of a result file into the suite and the metrics of an event.
 *
 * Invariants: different tasks never share a suite without the user's choice, and a value that
 * is incomplete or not finite is left out only of a failure, never of a pass. The same
 * holds for a value whose name may be free text.
 *
 * The usual suite is the name after its last "/", in lower case, with "-" for a space. If that
 * would lose more of the name, or another task has the same one, the task's suite ends in a
 * hash of its whole name, and the user must confirm a name with --suite. */
#include "client/workflow/result_values.h"

#include <jansson.h>
#include <stdio.h>
#include <string.h>

#include "artifact/results/free_text.h"
#include "base/scoped.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "client/command_context.h"
#include "client/workflow/group_limits.h"
#include "client/workflow/workflow.h"
#include "formats/event/event_types.h"
#include "formats/event/feature.h"
#include "formats/event/metric.h"

enum {
    NAMES_SIZE = 600,
    SUITE_NAMES_SIZE = 700,
    SUITE_SIZE = LIMIT_NAME_SIZE + 1,
    HASH_DIGITS = 8,
    SHOWN_SIZE = 61
};

static const char kept[] = "abcdefghijklmnopqrstuvwxyz0123456789._";
static const char inspect_evals[] = "inspect_evals/";

/* ---- names of suites --------------------------------------------------------------------- */

static char character_of(char c)
{
    if (c >= 'A' && c <= 'Z') return (char)(c - 'A' + 'a');
    return strchr(kept, c) == NULL ? '-' : c;
}

/* "inspect_evals/GPQA Diamond" is gpqa-diamond. */
static const char *usual_suite(const char *name, char to[SUITE_SIZE])
{
    (void)snprintf(to, SUITE_SIZE, "%s", text_last_segment(name));
    for (char *c = to; *c != '\0'; c++) *c = character_of(*c);
    return to;
}

/* "x/test" is x-test, followed by digits that depend on the exact name. */
static const char *distinct_suite(const char *name, char to[SUITE_SIZE])
{
    struct tally_hash hash;
    size_t size = 0;

    for (const char *at = name; *at != '\0' && size < LIMIT_NAME_SIZE - HASH_DIGITS - 1; at++) {
        const char c = character_of(*at);

        if (c != '-' || (size > 0 && to[size - 1] != '-')) to[size++] = c;
    }
    while (size > 0 && to[size - 1] == '-') size--;
    hash_sha256(name, strlen(name), &hash);
    (void)snprintf(to + size, SUITE_SIZE - size, "%s-%.*s", size == 0 ? "suite" : "",
                   HASH_DIGITS, OUT_HEX(hash.bytes));
    return to;
}

static bool has_own_prefix(const char *name)
{
    const size_t size = (size_t)(text_last_segment(name) - name);

    return size > 0 &&
           (size != strlen(inspect_evals) || strncmp(name, inspect_evals, size) != 0);
}

/* Returns whether the usual suite identifies the name, whatever other files contain. In a
 * tool's file a prefix is a package, and ":" and "|" separate the parts of a name. */
static bool keeps_meaning(const struct results *results, const char *name)
{
    const bool of_tool = results->format == RESULTS_TOOL;
    const char *last = text_last_segment(name);
    char suite[SUITE_SIZE];

    if (strlen(last) > LIMIT_NAME_SIZE || !event_segment_valid(usual_suite(name, suite)))
        return false;
    if (last[0] == ' ' || last[strlen(last) - 1] == ' ') return false;
    for (const char *c = last; *c != '\0'; c++)
        if (character_of(*c) == '-' && strchr(of_tool ? " -:|" : " -", *c) == NULL)
            return false;
    return !has_own_prefix(name) ||
           (of_tool && strlen(suite) > 2 &&
            !workflow_word_in("test tests dev val validation train eval task main default all",
                              suite));
}

/* The name under which --suite selects a task. */
static const char *suite_of(const struct results *results, uint32_t index, char to[SUITE_SIZE])
{
    const char *name = results->tasks[index].name;
    bool usual = keeps_meaning(results, name);
    char other[SUITE_SIZE];

    if (usual && strcmp(usual_suite(name, to), name) == 0) return to;
    for (uint32_t i = 0; usual && i < results->tasks_count; i++)
        usual = i == index || strcmp(usual_suite(results->tasks[i].name, other), to) != 0;
    return usual ? to : distinct_suite(name, to);
}

/* Returns a task's name for a message, which must have no control characters. */
static const char *shown(const char *name, char to[LIMIT_METRIC_NAME_SIZE + 1])
{
    bool plain = strlen(name) < SHOWN_SIZE && bytes_utf8(name, strlen(name));

    for (const unsigned char *c = (const unsigned char *)name; *c != '\0'; c++)
        plain &= *c >= ' ' && *c != 0x7f && *c != 0xe2 && (*c != 0xc2 || c[1] >= 0xa0);
    if (plain) return name;
    (void)result_name_encode(name, to);
    return to;
}

/* ---- selecting a task -------------------------------------------------------------------- */

static bool is_usual(const struct results_task *task, const char *wanted)
{
    char suite[SUITE_SIZE];

    return strcmp(wanted, usual_suite(task->name, suite)) == 0;
}

static bool resembles(const struct results_task *task, const char *wanted)
{
    char suite[SUITE_SIZE];

    return is_usual(task, wanted) || strstr(distinct_suite(task->name, suite), wanted) != NULL;
}

/* Lists the tasks that resemble --suite, so that each task of a long list can be found. */
static enum tally_err list_tasks(const struct result_values *values)
{
    const struct results *results = &values->results;
    char names[SUITE_NAMES_SIZE], suite[SUITE_SIZE], written[LIMIT_METRIC_NAME_SIZE + 1];
    struct text text = text_begin(names, sizeof names);
    uint32_t more = 0;
    bool filter = false;

    for (uint32_t i = 0; values->suite != NULL && !filter && i < results->tasks_count; i++)
        filter = resembles(&results->tasks[i], values->suite);
    for (uint32_t i = 0; i < results->tasks_count; i++) {
        const struct results_task *task = &results->tasks[i];

        if (filter && !resembles(task, values->suite)) continue;
        if (text.at + 2 * sizeof suite + sizeof written >= sizeof names) {
            more++;
            continue;
        }
        text_put(&text, "%s%s", text.at == 0 ? "" : ", ", suite_of(results, i, suite));
        if (!is_usual(task, suite)) text_put(&text, " (for '%s')", shown(task->name, written));
    }
    if (more > 0) text_put(&text, " and %u more", more);
    if (values->suite != NULL)
        return context_failf(values->context, TALLY_E_INVALID,
                             "--suite=%.64s does not select one of the tasks in %s%s: %s",
                             values->suite, values->path, filter ? "; these are similar" : "",
                             names);
    if (results->choice != NULL)
        return context_failf(values->context, TALLY_E_INVALID,
                             "%s: %s; select the result of this version with --suite=TASK: %s",
                             values->path, results->choice, names);
    return context_failf(
        values->context, TALLY_E_INVALID,
        "%s has %u tasks; run the command for each of them with --suite=TASK: %s", values->path,
        results->tasks_count, names);
}

/* Find the only task, the one of --suite, or the group that aggregates all the others. Errors,
 * reported: TALLY_E_INVALID. */
static enum tally_err find_task(const struct result_values *values, uint32_t *ret_index)
{
    const struct results *results = &values->results;
    const char *wanted = values->suite;
    uint32_t found = 0;

    for (uint32_t i = 0; i < results->tasks_count; i++) {
        const struct results_task *task = &results->tasks[i];
        char suite[SUITE_SIZE];

        if (results->tasks_count == 1 ||
            (wanted != NULL && (strcmp(wanted, task->name) == 0 ||
                                strcmp(wanted, distinct_suite(task->name, suite)) == 0))) {
            *ret_index = i;
            return TALLY_OK;
        }
        if (wanted == NULL ? task->covers_all : is_usual(task, wanted)) {
            *ret_index = i;
            found++;
        }
    }
    return found == 1 ? TALLY_OK : list_tasks(values);
}

static bool fails(const struct result_values *values)
{
    return values->is_failure || values->omits_faults ||
           (values->turns_out_failed != NULL && values->turns_out_failed(values->owner));
}

enum tally_err result_values_suite(const struct result_values *values, const char *unnamed,
                                   char ret_suite[LIMIT_NAME_SIZE + 1])
{
    const struct results *results = &values->results;
    const char *name = values->task->name;
    char usual[SUITE_SIZE], written[LIMIT_METRIC_NAME_SIZE + 1];
    const bool is_text =
        values->screens_names && (values->task->name_guessed ? free_text_in_guessed_suite(name)
                                                             : free_text_in_name(name));

    if (is_text && !fails(values))
        return context_failf(
            values->context, TALLY_E_INVALID,
            "%s: the name of the task may be free text, and a record can never "
            "be erased; name the suite with --suite",
            values->path);
    if (is_text)
        context_note(values->context,
                     "warning: %s: the name of the task may be free text, so the suite is "
                     "named after the category",
                     values->path);
    if (name[0] == '\0' || is_text) {
        (void)usual_suite(unnamed, ret_suite);
        return TALLY_OK;
    }
    if (!is_usual(values->task,
                  suite_of(results, (uint32_t)(values->task - results->tasks), ret_suite)))
        return context_failf(values->context, TALLY_E_INVALID,
                             "the task '%s' in %s would share the suite '%s' with other names; "
                             "choose its suite with --suite, such as --suite=%s",
                             shown(name, written), values->path, usual_suite(name, usual),
                             ret_suite);
    if (has_own_prefix(name))
        context_routine(
            values->context,
            "the task '%s' is recorded as the suite %s; if another package has a task "
            "of that name, choose a suite with --suite",
            shown(name, written), ret_suite);
    return TALLY_OK;
}

/* ---- names of metrics -------------------------------------------------------------------- */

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

/* ---- the task ---------------------------------------------------------------------------- */

static enum tally_err refuse_incomplete(const struct result_values *values, const char *cause)
{
    char why[LIMIT_METRIC_NAME_SIZE + 1];

    (void)result_name_encode(cause, why);
    return context_failf(
        values->context, TALLY_E_INVALID,
        "%s is not a complete result: %s; repeat the whole run, or record this one with %s%s",
        values->path, why, OPTION_WORDS(values->context, values->remedy),
        values->results.format == RESULTS_TOOL
            ? ""
            : OPTION_WORDS(
                  values->context,
                  ". If the run is complete, type its values with --metrics and --attach"));
}

/* A cell that is no number, or another encoding, refuses the file only if the values that can
 * be read prove no failure. */
static bool reads_with_gaps(struct result_values *values, const char *select_name)
{
    struct results rest = {0};
    const bool is_attached = values->is_failure && values->may_attach && values->select == NULL;

    if (!values->results.has_other_encoding &&
        (values->results.format == RESULTS_TOOL || is_attached))
        return false;
    if (results_read_with_gaps(values->path, values->select, select_name, values->is_for_remote,
                               values->arena, &rest) != TALLY_OK ||
        rest.format == RESULTS_OTHER || !fails(values))
        return false;
    context_note(values->context, "%s: %s", values->path, values->results.why);
    values->results = rest;
    return true;
}

enum tally_err result_values_read(struct result_values *values)
{
    if (arena_open(RESULTS_MEMORY_MAX, &values->arena) != TALLY_OK)
        return context_fail(values->context, TALLY_E_NO_MEMORY, NULL);
    struct results *results = &values->results;
    const char *select_name = values->context->remote == NULL ? "--select" : "'select'";
    const enum tally_err err =
        (values->is_for_remote ? results_read_without_attributes : results_read_selected)(
            values->path, values->select, select_name, values->arena, results);

    if ((err == TALLY_E_INVALID ||
         (err == TALLY_OK && results->format == RESULTS_OTHER && !values->is_failure)) &&
        reads_with_gaps(values, select_name))
        return TALLY_OK;
    if (err == TALLY_OK) return err;
    const bool unreadable = values->may_attach && values->select == NULL &&
                            (err == TALLY_E_INVALID || err == TALLY_E_TOO_LARGE);
    /* Typed values must not pass off such a file as a success. */
    const bool may_hide_failure = results->format == RESULTS_TOOL ||
                                  results->has_other_encoding || results->incomplete != NULL;

    if (unreadable && (values->is_failure || !may_hide_failure)) {
        results->format = RESULTS_OTHER;
        return TALLY_OK;
    }
    if (unreadable && results->incomplete != NULL)
        return refuse_incomplete(values, results->incomplete);
    return context_failf(
        values->context, err, "cannot read results from %s: %s%s", values->path, results->why,
        unreadable ? OPTION_WORDS(values->context,
                                  "; --attach records the file without reading values from it")
                   : "");
}

static enum tally_err select_task(struct result_values *values)
{
    struct results *results = &values->results;
    char why[LIMIT_METRIC_NAME_SIZE + 1];
    uint32_t index = 0;
    enum tally_err err = find_task(values, &index);

    if (err != TALLY_OK) return err;
    values->task = &results->tasks[index];
    if (values->task->model != NULL) results->model = values->task->model;
    if (values->task->remark != NULL)
        context_note(values->context, "%s: %s", values->path, values->task->remark);
    if (values->task->incomplete != NULL) {
        if (values->is_monitoring ? !fails(values) : !values->is_failure)
            return refuse_incomplete(values, values->task->incomplete);
        (void)result_name_encode(values->task->incomplete, why);
        context_note(values->context, "%s is not a complete result: %s", values->path, why);
    }
    if (results->is_ambiguous)
        TRY(context_failf(values->context, fails(values) ? TALLY_OK : TALLY_E_INVALID, "%s: %s",
                          values->path, results->doubt));
    err = results_narrow(results, index, values->select, values->arena);
    if (err == TALLY_OK) return err;
    return context_failf(values->context, err, "%s: %s", values->path, results->why);
}

/* Says what the file contains but the event will not, and what the parser had to assume. */
static void note_ignored(const struct result_values *values)
{
    const struct results *results = &values->results;
    const struct results_task *task = values->task;
    char names[NAMES_SIZE];
    struct text text = text_begin(names, sizeof names);

    for (uint32_t i = 0; i < results->notes_count; i++)
        context_note(values->context, "%s: %s", values->path, results->notes[i]);
    for (uint32_t i = 0; i < results->ignored_count && i < RESULTS_IGNORED_MAX; i++)
        text_put(&text, "%s%s", i == 0 ? "" : ", ", results->ignored[i]);
    if (results->ignored_count > RESULTS_IGNORED_MAX)
        text_put(&text, " and %u more", results->ignored_count - RESULTS_IGNORED_MAX);
    if (text.at > 0)
        context_routine(values->context, "%s: these parts are ignored: %s", values->path,
                        names);
    text = text_begin(names, sizeof names);
    for (uint32_t i = 0; i < task->metrics_count; i++) {
        const char *name = task->metrics[i].name;
        char encoded[LIMIT_METRIC_NAME_SIZE + 1];

        if (task->metrics[i].is_setting &&
            (i == 0 || strcmp(name, task->metrics[i - 1].name) != 0) &&
            result_name_encode(name, encoded))
            text_put(&text, "%s%s", text.at == 0 ? "" : ", ", encoded);
    }
    if (text.at > 0)
        context_routine(
            values->context,
            "%s: these settings are ignored: %s; --select=. records them as metrics",
            values->path, names);
}

/* ---- free text --------------------------------------------------------------------------- */

/* If one name is the text of a sample, then so are the others of its kind. */
enum recorded { RECORDED_ALL, RECORDED_OVERALL, RECORDED_NONE };

static bool metric_is_text(const struct result_values *values, const char *name)
{
    if (values->select != NULL && strstr(values->select, name) != NULL) return false;
    return values->results.certain ? free_text_in_name(name)
                                   : free_text_in_guessed_metric(name, values->select);
}

/* Says where the text is, but quotes only its beginning, because a job's output is kept too. */
static enum recorded find_free_text(const struct result_values *values, struct text *where)
{
    const struct results_task *task = values->task;
    char encoded[LIMIT_METRIC_NAME_SIZE + 1];
    const char *group = NULL;

    for (uint32_t i = 0; i < task->metrics_count; i++) {
        const struct results_metric *metric = &task->metrics[i];

        if (!metric->is_setting && metric_is_text(values, metric->name)) {
            (void)result_name_encode(metric->name, encoded);
            text_put(where, "the metric name '%.12s...'", encoded);
            return RECORDED_NONE;
        }
        if (group == NULL && free_text_in_name(metric->group)) group = metric->group;
    }
    if (task->text_column != NULL && task->text_column[0] == '\0') {
        text_put(where, "the column without a title");
    } else if (task->text_column != NULL) {
        text_put(where, "the column '%s'", shown(task->text_column, encoded));
    } else if (group != NULL) {
        (void)result_name_encode(group, encoded);
        text_put(where, "the group '%.12s...'", encoded);
    }
    return where->at == 0 ? RECORDED_ALL : RECORDED_OVERALL;
}

static enum tally_err screen_names(const struct result_values *values,
                                   enum recorded *ret_recorded)
{
    char where[NAMES_SIZE];
    struct text text = text_begin(where, sizeof where);

    *ret_recorded = find_free_text(values, &text);
    if (*ret_recorded == RECORDED_ALL) return TALLY_OK;
    if (!fails(values))
        return context_failf(
            values->context, TALLY_E_INVALID,
            "%s: %s may hold free text or identify a person, and a record can never be erased; "
            "give a file with aggregated metrics, or type them with --metrics and --attach. If "
            "these are names of %s, add --record-names",
            values->path, where, *ret_recorded == RECORDED_NONE ? "metrics" : "groups");
    context_note(values->context,
                 "warning: %s: %s may hold free text or identify a person, so %s are left out; "
                 "--record-names keeps them",
                 values->path, where,
                 *ret_recorded == RECORDED_NONE ? "the metrics" : "the values of groups");
    return TALLY_OK;
}

bool result_omits_name(const struct result_values *file, const char *what, const char *name)
{
    if (!file->screens_names || !free_text_in_name(name)) return false;
    context_note(file->context,
                 "warning: %s: the name of the %s may be free text, and is left out; "
                 "--record-names records it",
                 file->path, what);
    return true;
}

/* ---- metrics ----------------------------------------------------------------------------- */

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
    if (!fails(values))
        return context_failf(values->context, TALLY_E_INVALID,
                             "%s: %s is %s, and only finite numbers can pass; correct the "
                             "measurement, or record the other metrics with %s",
                             values->path, label, written,
                             OPTION_WORDS(values->context, values->remedy));
    context_note(values->context, "%s: %s is %s, and is left out", values->path, label,
                 written);
    return TALLY_OK;
}

static enum tally_err add_metric(const struct result_values *values,
                                 const struct results_metric *metric, struct group_values *list)
{
    char name[LIMIT_METRIC_NAME_SIZE + 1], group[sizeof name] = "", label[3 * sizeof name];
    const bool overall = metric->group[0] == '\0';

    if (!result_name_encode(metric->name, name) ||
        (!overall && !result_name_encode(metric->group, group)))
        return context_failf(values->context, TALLY_E_INVALID,
                             "%s: the name and group of the metric '%.40s' must have 1 to %d "
                             "characters each",
                             values->path, name, LIMIT_METRIC_NAME_SIZE);
    (void)snprintf(label, sizeof label, "%s%s%s", name, overall ? "" : " for ", group);
    struct group_value value = {
        {arena_strdup(values->arena, name), arena_strdup(values->arena, group), {0, 0}},
        .is_left_out = metric->kind != RESULTS_FINITE};

    if (metric->former_group != NULL && result_name_encode(metric->former_group, group))
        value.former_group = arena_strdup(values->arena, group);
    if (value.is_left_out) {
        const enum tally_err err = leave_out(values, metric, label);

        return err == TALLY_OK ? group_values_append(list, value) : err;
    }
    if (!level_has(values->level, FEATURE_FREE_METRIC_NAMES) &&
        (!overall || !event_segment_valid(name)))
        return context_failf(values->context, TALLY_E_LEVEL,
                             "%s: the metric '%s' needs feature level %d, and this ledger has "
                             "level %u; an admin can raise it with 'tally cluster upgrade'",
                             values->path, label, FEATURE_LEVEL(FEATURE_FREE_METRIC_NAMES),
                             values->level);
    if (!metric_number_parse(metric->number, &value.metric.value))
        return context_failf(values->context, TALLY_E_INVALID,
                             "%s: %s is %s, but a value has at most %d significant digits and "
                             "an exponent of at most %d; round it",
                             values->path, label, metric->number, METRIC_DIGITS_MAX,
                             METRIC_EXPONENT_MAX);
    return group_values_append(list, value);
}

static bool can_derive(const struct result_values *values, const struct group_values *list)
{
    const struct command_context quiet = {.say = NULL};
    struct group_values trial = *list;

    trial.context = &quiet;
    return values->derive == NULL || group_values_derive(&trial, values->derive) == TALLY_OK;
}

/* Adds what --derive and the limits ask for. */
static enum tally_err derive_values(struct result_values *values, struct group_values *list)
{
    enum tally_err err = TALLY_OK;
    bool has_groups = false;

    for (uint32_t i = 0; i < list->count; i++)
        has_groups |= list->items[i].metric.group[0] != '\0';
    const bool has_limits = values->find_limits != NULL && (has_groups || !values->is_failure);
    const struct group_limits limits = has_limits ? values->find_limits(values->owner, values)
                                                  : (struct group_limits){.is_unknown = true};
    const struct near_name near = group_limits_respell(&limits, list);

    values->has_near_name = near.found != NULL && !fails(values);
    if (values->has_near_name) return metric_names_refuse(list, near);
    list->is_partial = values->omits_faults;
    list->is_failure = values->is_failure || values->omits_faults ||
                       (!can_derive(values, list) && fails(values));
    if (values->derive != NULL) err = group_values_derive(list, values->derive);
    if (err != TALLY_OK || !has_groups || !has_limits) return err;
    (void)group_limits_respell(&limits, list); /* for the names of --derive */
    return group_limits_apply(&limits, list);
}

/* Appends the known values to the JSON of a payload. */
static enum tally_err put_values(const struct group_values *values, json_t *list)
{
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; err == TALLY_OK && i < values->count; i++) {
        const struct metric *metric = &values->items[i].metric;

        if (values->items[i].is_left_out) continue;
        err = workflow_append(values->context, list,
                              json_pack("{s:s, s:{s:I, s:I}, s:s*}", "name", metric->name,
                                        "value", "value", (json_int_t)metric->value.value,
                                        "exponent", (json_int_t)metric->value.exponent, "group",
                                        metric->group[0] == '\0' ? NULL : metric->group));
    }
    return err;
}

/* A name that is already percent-encoded can equal the encoded form of another one. */
static enum tally_err refuse_collision(const struct result_values *values,
                                       const struct group_values *list)
{
    json_t *seen = json_object();
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; err == TALLY_OK && i < list->count; i++) {
        const struct metric *metric = &list->items[i].metric;
        char key[2 * (LIMIT_METRIC_NAME_SIZE + 1)];

        if (list->items[i].is_left_out) continue;
        (void)snprintf(key, sizeof key, "%s\n%s", metric->name, metric->group);
        if (json_object_get(seen, key) != NULL)
            err = context_failf(values->context, TALLY_E_INVALID,
                                "%s: two names are both recorded as %s%s%s, because "
                                "non-ASCII characters are percent-encoded; rename one",
                                values->path, metric->name,
                                metric->group[0] == '\0' ? "" : " for ", metric->group);
        else if (json_object_set_new(seen, key, json_true()) != 0)
            err = context_fail(values->context, TALLY_E_NO_MEMORY, NULL);
    }
    json_decref(seen);
    return err;
}

/* Returns the first name that can be typed between single quotes. */
static const char *first_selector(const struct result_values *values)
{
    for (uint32_t i = 0; i < values->task->metrics_count; i++) {
        const char *name = values->task->metrics[i].name;
        char encoded[LIMIT_METRIC_NAME_SIZE + 1];

        if (result_name_encode(name, encoded) && strcmp(name, encoded) == 0 &&
            strchr(name, '\'') == NULL)
            return name;
    }
    return "NAME";
}

/* A long table with unknown column titles reads as one metric, with a group for each row. */
static void note_only_groups(const struct result_values *values, const json_t *list)
{
    const json_t *first = json_array_get(list, 0);

    JSON_EACH (list, item)
        if (json_object_get(item, "group") == NULL) return;
    if (first != NULL)
        context_note(
            values->context,
            "%s has no overall values, only values of groups, such as the metric '%s' "
            "for the group '%s'; a threshold without a group needs a row 'overall'%s, and "
            "rows that are metrics need the columns 'metric' and 'value'",
            values->path, out_text_or_null(first, "name"), out_text_or_null(first, "group"),
            values->is_for_remote ? "" : " or --derive");
}

enum tally_err result_values_metrics(struct result_values *values, json_t **ret_metrics)
{
    json_t *list = json_array();
    /* A path, which the reader has applied by now, names no metric. */
    struct group_values read = {.context = values->context,
                                .path = values->path,
                                .arena = values->arena,
                                .doubt = values->results.doubt,
                                .is_ambiguous = values->results.is_ambiguous,
                                .is_selected = values->select != NULL &&
                                               strcmp(values->select, ".") != 0 &&
                                               !values->results.is_selected};
    enum recorded recorded = RECORDED_ALL;
    enum tally_err err = select_task(values);

    if (err == TALLY_OK && values->screens_names) err = screen_names(values, &recorded);
    if (err == TALLY_OK && recorded == RECORDED_ALL) note_ignored(values);
    for (uint32_t i = 0; err == TALLY_OK && i < values->task->metrics_count; i++) {
        const struct results_metric *metric = &values->task->metrics[i];

        if (metric->is_setting || recorded == RECORDED_NONE) continue;
        if (recorded == RECORDED_ALL || metric->group[0] == '\0')
            err = add_metric(values, metric, &read);
    }
    if (err == TALLY_OK) err = refuse_collision(values, &read);
    if (err == TALLY_OK) err = derive_values(values, &read);
    values->list = read;
    if (err == TALLY_OK) err = put_values(&read, list);
    if (err == TALLY_OK && json_array_size(list) > LIMIT_REPEATED)
        err = context_failf(values->context, TALLY_E_TOO_LARGE,
                            "%s has %zu values, and an event holds at most %d; name the "
                            "metrics to record, as in --select='%s'",
                            values->path, json_array_size(list), LIMIT_REPEATED,
                            first_selector(values));
    if (err == TALLY_OK && json_array_size(list) == 0 && !values->is_failure)
        err = context_failf(values->context, TALLY_E_INVALID, "%s has no metric with a value",
                            values->path);
    if (err == TALLY_OK) note_only_groups(values, list);
    if (err != TALLY_OK) json_decref(list);
    *ret_metrics = err == TALLY_OK ? list : NULL;
    return err;
}
