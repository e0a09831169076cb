#include "client/workflow/result_file.h"

#include <jansson.h>
#include <stdio.h>
#include <string.h>

#include "artifact/results/results.h"
#include "base/text/text.h"
#include "client/workflow/find/find.h"
#include "client/workflow/metrics.h"
#include "formats/event/level.h"
#include "formats/event/metric.h"

enum { NAMES_SIZE = 600 };

struct report {
    struct workflow_run *run;
    const struct command_context *context; /* receives the errors that the file causes */
    const char *path;
    struct arena *arena;
    struct results results;
    const struct results_task *task; /* the selected one */
    bool is_failure;    /* the user typed a verdict that can never count as a pass */
    const char *remedy; /* the option for such a verdict */
    uint32_t level;
};

/* ---- names --------------------------------------------------------------------------- */

/* Percent-encodes what an event cannot hold, such as non-ASCII letters. Returns false if the
 * result is empty or too long. */
static bool encode_name(const char *name, char to[LIMIT_METRIC_NAME_SIZE + 1])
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

static enum tally_err read_report(struct report *report)
{
    const char *hex = json_string_value(json_object_get(report->run->payload, "report_digest"));
    struct results *results = &report->results;
    struct tally_hash recorded;

    if (strcmp(hex, report->path) == 0) {
        (void)snprintf(results->why, sizeof results->why, "it is a digest, not a file");
        return TALLY_OK;
    }
    if (arena_open(RESULTS_MEMORY_MAX, &report->arena) != TALLY_OK)
        return context_fail(report->context, TALLY_E_NO_MEMORY, NULL);
    const enum tally_err err = results_read(report->path, report->arena, results);

    if (err != TALLY_OK)
        return context_failf(report->context, err, "cannot read results from %s: %s",
                             report->path, results->why);
    if (results->format != RESULTS_OTHER && !hash_is_zero(&results->file_digest) &&
        bytes_unhex(hex, strlen(hex), recorded.bytes, sizeof recorded.bytes) &&
        !hash_equal(&recorded, &results->file_digest))
        return context_failf(report->context, TALLY_E_INVALID,
                             "%s changed while it was read; wait until the tool has finished",
                             report->path);
    return TALLY_OK;
}

static enum tally_err list_tasks(const struct report *report, const char *wanted)
{
    const struct results *results = &report->results;
    char names[NAMES_SIZE], suite[LIMIT_NAME_SIZE + 1];
    struct text text = text_begin(names, sizeof names);
    uint32_t shown = 0;

    for (; shown < results->tasks_count && text.at + 2 * sizeof suite < sizeof names; shown++)
        text_put(&text, "%s%s", shown == 0 ? "" : ", ",
                 suite_of(results->tasks[shown].name, suite));
    if (shown < results->tasks_count)
        text_put(&text, " and %u more", results->tasks_count - shown);
    if (wanted != NULL)
        return context_failf(report->context, TALLY_E_INVALID,
                             "--suite=%.64s does not select one of the tasks in %s: %s", wanted,
                             report->path, names);
    return context_failf(
        report->context, TALLY_E_INVALID,
        "%s has %u tasks; run the command for each of them with --suite=TASK: %s", report->path,
        results->tasks_count, names);
}

/* Selects the only task, the one of --suite, or the group that aggregates all the others. */
static enum tally_err select_task(struct report *report)
{
    const struct results *results = &report->results;
    const char *wanted = context_text(report->run->context, "suite");
    uint32_t found = 0;

    for (uint32_t i = 0; i < results->tasks_count; i++) {
        const struct results_task *task = &results->tasks[i];
        char suite[LIMIT_NAME_SIZE + 1];

        if (results->tasks_count == 1 ||
            (wanted == NULL ? task->covers_all
                            : strcmp(wanted, suite_of(task->name, suite)) == 0)) {
            report->task = task;
            found++;
        }
    }
    if (found != 1) return list_tasks(report, wanted);
    if (report->task->incomplete == NULL) return TALLY_OK;
    char why[LIMIT_METRIC_NAME_SIZE + 1];

    (void)encode_name(report->task->incomplete, why);
    if (!report->is_failure)
        return context_failf(report->context, TALLY_E_INVALID,
                             "%s is not a complete result: %s; repeat the whole run, or record "
                             "this one with %s",
                             report->path, why, report->remedy);
    context_note(report->context, "%s is not a complete result: %s", report->path, why);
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

static enum tally_err leave_out(const struct report *report,
                                const struct results_metric *metric, const char *label)
{
    const bool missing = metric->kind == RESULTS_MISSING;
    char written[LIMIT_METRIC_NAME_SIZE + 1];

    (void)encode_name(missing ? "missing" : metric->number, written);
    if (missing && !other_group_has(report->task, metric)) {
        if (metric->group[0] == '\0')
            context_note(report->context, "%s: %s has no overall value", report->path, label);
        return TALLY_OK;
    }
    if (!report->is_failure)
        return context_failf(report->context, TALLY_E_INVALID,
                             "%s: %s is %s, and only finite numbers can pass; correct the "
                             "measurement, or record the other metrics with %s",
                             report->path, label, written, report->remedy);
    context_note(report->context, "%s: %s is %s, and is left out", report->path, label,
                 written);
    return TALLY_OK;
}

static enum tally_err add_metric(const struct report *report,
                                 const struct results_metric *metric, json_t *list)
{
    char name[LIMIT_METRIC_NAME_SIZE + 1], group[sizeof name] = "", label[3 * sizeof name];
    const bool overall = metric->group[0] == '\0';

    /* The code page is unknown, and a policy would not match the name under a wrong guess. */
    if (!bytes_utf8(metric->name, strlen(metric->name)) ||
        !bytes_utf8(metric->group, strlen(metric->group)))
        return context_failf(report->context, TALLY_E_INVALID,
                             "%s has a metric name or a group that is not UTF-8; save the file "
                             "as UTF-8 (in Excel, as the file type 'CSV UTF-8')",
                             report->path);
    if (!encode_name(metric->name, name) || (!overall && !encode_name(metric->group, group)))
        return context_failf(report->context, TALLY_E_INVALID,
                             "%s: the name and group of the metric '%.40s' must have 1 to %d "
                             "characters each",
                             report->path, name, LIMIT_METRIC_NAME_SIZE);
    (void)snprintf(label, sizeof label, "%s%s%s", name, overall ? "" : " for ", group);
    if (metric->kind != RESULTS_FINITE) return leave_out(report, metric, label);
    if (report->level < LEVEL_ELIGIBILITY && (!overall || !event_segment_valid(name)))
        return context_failf(report->context, TALLY_E_LEVEL,
                             "%s: the metric '%s' needs feature level %d, and this ledger has "
                             "level %u; an admin can raise it with 'tally cluster upgrade'",
                             report->path, label, LEVEL_ELIGIBILITY, report->level);
    json_t *value = metrics_decimal(metric->number);

    if (value == NULL)
        return context_failf(report->context, TALLY_E_INVALID,
                             "%s: %s is %s, but a value has at most %d significant digits and "
                             "an exponent of at most %d; round it",
                             report->path, label, metric->number, METRIC_DIGITS_MAX,
                             METRIC_EXPONENT_MAX);
    return json_array_append_new(list, json_pack("{s:s, s:o, s:s*}", "name", name, "value",
                                                 value, "group", overall ? NULL : group)) == 0
               ? TALLY_OK
               : context_fail(report->context, TALLY_E_NO_MEMORY, NULL);
}

/* A long table with unknown column titles reads as one metric, with a group for each row. */
static void note_only_groups(const struct report *report, const json_t *list)
{
    const json_t *first = json_array_get(list, 0);

    for (size_t i = 0; i < json_array_size(list); i++)
        if (json_object_get(json_array_get(list, i), "group") == NULL) return;
    if (first != NULL)
        context_note(report->context,
                     "%s has no overall values, only values of groups, such as the metric '%s' "
                     "for the group '%s'; if its rows are metrics, name the columns 'metric' "
                     "and 'value'",
                     report->path, json_string_value(json_object_get(first, "name")),
                     json_string_value(json_object_get(first, "group")));
}

/* Sets the metrics and the tool. After an error the payload is unchanged. */
static enum tally_err take_metrics(struct report *report)
{
    struct workflow_run *run = report->run;
    char tool[LIMIT_METRIC_NAME_SIZE + 1];
    json_t *list = json_array();
    enum tally_err err = select_task(report);

    for (uint32_t i = 0; err == TALLY_OK && i < report->task->metrics_count; i++)
        err = add_metric(report, &report->task->metrics[i], list);
    if (err == TALLY_OK && json_array_size(list) > LIMIT_REPEATED)
        err = context_failf(report->context, TALLY_E_TOO_LARGE,
                            "%s has %zu values, and an event holds at most %d; split it into "
                            "several files",
                            report->path, json_array_size(list), LIMIT_REPEATED);
    if (err == TALLY_OK && json_array_size(list) == 0 && !report->is_failure)
        err = context_failf(report->context, TALLY_E_INVALID, "%s has no metric with a value",
                            report->path);
    if (err == TALLY_OK) note_only_groups(report, list);
    if (err == TALLY_OK && json_array_size(list) > 0)
        err = workflow_set(run, "metrics", json_incref(list));
    json_decref(list);
    if (err == TALLY_OK && report->level >= LEVEL_ELIGIBILITY && !workflow_has(run, "tool") &&
        encode_name(report->results.tool, tool))
        err = workflow_set(run, "tool", json_string(tool));
    return err;
}

/* ---- the commands -------------------------------------------------------------------- */

/* `failures` are the typed verdicts, separated by spaces, that never count as a pass. */
static struct report report_of(struct workflow_run *run, const char *field,
                               const char *failures, const char *remedy)
{
    const char *verdict = json_string_value(json_object_get(run->payload, field));

    return (struct report){.run = run,
                           .context = run->context,
                           .path = context_text(run->context, "report"),
                           .is_failure = verdict != NULL && workflow_word_in(failures, verdict),
                           .remedy = remedy};
}

static enum tally_err missing(const struct report *report, const char *option)
{
    if (report->path == NULL)
        return context_failf(report->run->context, TALLY_E_INVALID,
                             "--%s is missing; give it, or give a result file with --report",
                             option);
    return context_failf(report->run->context, TALLY_E_INVALID,
                         "--%s is missing, and %s is not a result file: %s", option,
                         report->path, report->results.why);
}

/* Without a typed verdict, the ledger compares the metrics with the policy's thresholds. */
static enum tally_err default_verdict(const struct report *report, const char *field,
                                      const char *measured)
{
    struct workflow_run *run = report->run;
    char action[64];

    if (workflow_has(run, field)) return TALLY_OK;
    if (!workflow_has(run, "metrics")) return missing(report, field);
    (void)snprintf(action, sizeof action, "leaving out --%s", field);
    const enum tally_err err = find_require_level(run, LEVEL_ELIGIBILITY, action);

    return err == TALLY_OK ? workflow_set(run, field, json_string(measured)) : err;
}

static enum tally_err take_test(const struct report *report)
{
    struct workflow_run *run = report->run;
    const struct results_task *task = report->task;
    const char *name =
        task->name[0] != '\0' ? task->name : context_text(run->context, "category");
    enum tally_err err = TALLY_OK;
    char suite[LIMIT_NAME_SIZE + 1];

    if (!workflow_has(run, "suite")) {
        if (!event_segment_valid(suite_of(name, suite)))
            return context_failf(run->context, TALLY_E_INVALID,
                                 "the task in %s has no usable name; give one with --suite",
                                 report->path);
        err = workflow_set(run, "suite", json_string(suite));
    }
    if (err != TALLY_OK || workflow_has(run, "suite_digest")) return err;
    if (task->digest_weak)
        context_note(run->context,
                     "%s does not describe its tests, so the test digest covers only the names "
                     "of the metrics; give the tests with --tests",
                     report->path);
    return workflow_set_hash(run, "suite_digest", task->digest.bytes);
}

static enum tally_err take_evaluation_file(struct report *report)
{
    struct workflow_run *run = report->run;
    enum tally_err err = read_report(report);

    if (err == TALLY_OK) err = find_level(run, &report->level);
    if (err != TALLY_OK) return err;
    if (report->results.format == RESULTS_OTHER) {
        if (!workflow_has(run, "metrics") && workflow_has(run, "result"))
            context_note(run->context, "no metrics were read from %s: %s", report->path,
                         report->results.why);
        return find_require_level(run, LEVEL_ELIGIBILITY, "--report without a result file");
    }
    if (workflow_has(run, "metrics"))
        return context_failf(
            run->context, TALLY_E_INVALID,
            "--metrics cannot be combined with the metrics in %s; leave it out", report->path);
    err = take_metrics(report);
    if (err == TALLY_OK) err = take_test(report);
    if (report->level < LEVEL_ELIGIBILITY) (void)json_object_del(run->payload, "report_digest");
    return err;
}

/* A released node would only report that such an event is malformed. */
static enum tally_err check_typed_level(struct workflow_run *run, const char *field)
{
    const char *verdict = json_string_value(json_object_get(run->payload, field));

    if (workflow_has(run, "tool")) return find_require_level(run, LEVEL_ELIGIBILITY, "--tool");
    return verdict != NULL && workflow_ends(verdict, "_MEASURED")
               ? find_require_level(run, LEVEL_ELIGIBILITY, "the verdict 'measured'")
               : TALLY_OK;
}

enum tally_err take_evaluation(struct workflow_run *run)
{
    struct report report = report_of(run, "result", "RESULT_FAILED RESULT_INCONCLUSIVE",
                                     "--result=failed or --result=inconclusive");
    enum tally_err err = check_typed_level(run, "result");

    if (err == TALLY_OK && report.path != NULL) err = take_evaluation_file(&report);
    if (err == TALLY_OK && !workflow_has(run, "suite")) err = missing(&report, "suite");
    if (err == TALLY_OK && !workflow_has(run, "suite_digest")) err = missing(&report, "tests");
    if (err == TALLY_OK) err = default_verdict(&report, "result", "RESULT_MEASURED");
    arena_close(report.arena);
    return err;
}

/* Reports the faults of a file that is certainly meant as results, and ignores all others. */
static void say_as_note(void *context, enum tally_err err, const char *text)
{
    const struct report *report = context;

    if (report->results.certain)
        context_note(report->run->context, "%s%s",
                     err == TALLY_OK ? "" : "no metrics are recorded: ", text);
}

/* With a typed outcome the report may be any file. It must then neither cause an error, nor
 * have its content copied into the ledger because it happens to be a table. */
static enum tally_err take_monitoring_file(struct report *report)
{
    struct workflow_run *run = report->run;
    const char *outcome = json_string_value(json_object_get(run->payload, "outcome"));
    const bool typed = outcome != NULL && strcmp(outcome, "MONITORING_OUTCOME_MEASURED") != 0;
    const struct command_context notes = {.say = say_as_note, .context = report};
    enum tally_err err = find_level(run, &report->level);

    if (err != TALLY_OK || (typed && report->level < LEVEL_ELIGIBILITY)) return err;
    if (typed) report->context = &notes;
    err = read_report(report);
    if (err == TALLY_OK && report->results.format != RESULTS_OTHER) {
        if (!typed || report->results.certain)
            err = take_metrics(report);
        else
            context_note(run->context,
                         "no metrics are recorded; to read them from %s, leave out --outcome",
                         report->path);
    }
    report->context = run->context;
    return typed ? TALLY_OK : err;
}

enum tally_err take_monitoring(struct workflow_run *run)
{
    struct report report =
        report_of(run, "outcome", "MONITORING_OUTCOME_BREACH", "--outcome=breach");
    enum tally_err err = check_typed_level(run, "outcome");

    if (err == TALLY_OK) err = take_version(run);
    if (err == TALLY_OK && !workflow_has(run, "metrics")) err = take_monitoring_file(&report);
    if (err == TALLY_OK)
        err = default_verdict(&report, "outcome", "MONITORING_OUTCOME_MEASURED");
    arena_close(report.arena);
    return err;
}
