#include "client/build/result_file.h"

#include <jansson.h>
#include <stdio.h>
#include <string.h>

#include "base/text/text.h"
#include "client/build/defaults/find.h"
#include "client/build/defaults/test_digest.h"
#include "client/build/measured_run.h"
#include "client/build/metrics.h"
#include "client/build/result_values.h"
#include "client/option_words.h"
#include "formats/event/level.h"

struct report {
    struct workflow_run *run;
    struct result_values file;
};

/* ---- the file ------------------------------------------------------------------------ */

static enum tally_err read_report(struct report *report)
{
    const char *hex = json_string_value(json_object_get(report->run->payload, "report_digest"));
    struct results *results = &report->file.results;
    struct tally_hash recorded;

    if (strcmp(hex, report->file.path) == 0) {
        if (report->file.select != NULL)
            return context_failf(
                report->file.context, TALLY_E_INVALID,
                "--select needs the content of the report, but --report is only a digest");
        (void)snprintf(results->why, sizeof results->why, "it is a digest, not a file");
        return TALLY_OK;
    }
    const enum tally_err err = result_values_read(&report->file);

    if (err != TALLY_OK) return err;
    if (results->format != RESULTS_OTHER && !hash_is_zero(&results->file_digest) &&
        bytes_unhex(hex, strlen(hex), recorded.bytes, sizeof recorded.bytes) &&
        !hash_equal(&recorded, &results->file_digest))
        return context_failf(report->file.context, TALLY_E_INVALID,
                             "%s changed while it was read; wait until the tool has finished",
                             report->file.path);
    return TALLY_OK;
}

/* Sets the metrics and the tool. After an error the payload is unchanged. */
static enum tally_err take_metrics(struct report *report)
{
    struct workflow_run *run = report->run;
    char tool[LIMIT_METRIC_NAME_SIZE + 1];
    json_t *list = NULL;
    enum tally_err err = result_values_metrics(&report->file, &list);

    if (err == TALLY_OK) err = measured_run_samples(run, &report->file);
    if (err == TALLY_OK && json_array_size(list) > 0)
        err = workflow_set(run, "metrics", json_incref(list));
    json_decref(list);
    if (err == TALLY_OK && report->file.level >= LEVEL_ELIGIBILITY &&
        !workflow_has(run, "tool") && result_name_encode(report->file.results.tool, tool))
        err = workflow_set(run, "tool", json_string(tool));
    return err;
}

/* ---- a report beside typed values ---------------------------------------------------- */

static void say_nothing(void *context, enum tally_err err, const char *text)
{
    (void)context;
    (void)err;
    (void)text;
}

static void compare_typed(const struct report *report, const struct results_metric *metric)
{
    const json_t *list = json_object_get(report->run->payload, "metrics");

    for (size_t i = 0; i < json_array_size(list); i++) {
        const json_t *typed = json_array_get(list, i);
        const char *name = json_string_value(json_object_get(typed, "name"));

        if (metric->group[0] == '\0' && metric->kind != RESULTS_MISSING &&
            strcmp(name, metric->name) == 0 &&
            !metrics_equal(json_object_get(typed, "value"), metric->number))
            context_note(
                report->run->context,
                "%s has another value of %s than --metrics; the typed value is recorded",
                report->file.path, name);
    }
}

/* Takes nothing from the report, but says where it contradicts what is recorded. */
static void attach(struct report *report)
{
    const struct command_context quiet = {.say = say_nothing};
    struct result_values *file = &report->file;
    char why[LIMIT_METRIC_NAME_SIZE + 1];
    json_t *list = NULL;

    file->context = &quiet;
    if (read_report(report) == TALLY_OK && file->results.format != RESULTS_OTHER)
        (void)result_values_metrics(file, &list);
    json_decref(list);
    file->context = report->run->context;
    const char *incomplete =
        file->task != NULL ? file->task->incomplete : file->results.incomplete;

    if (incomplete != NULL) {
        (void)result_name_encode(incomplete, why);
        context_note(file->context, "%s is not a complete result: %s", file->path, why);
    }
    for (uint32_t i = 0; file->task != NULL && i < file->task->metrics_count; i++)
        compare_typed(report, &file->task->metrics[i]);
    file->task = NULL;
    file->results = (struct results){.format = RESULTS_OTHER};
}

static enum tally_err check_options(const struct report *report)
{
    struct workflow_run *run = report->run;
    const bool attached = context_flag(run->context, "attach");

    if (report->file.path == NULL && (attached || report->file.select != NULL))
        return context_failf(run->context, TALLY_E_INVALID, "--%s needs --report",
                             attached ? "attach" : "select");
    if (report->file.select != NULL && (attached || workflow_has(run, "metrics")))
        return context_failf(
            run->context, TALLY_E_INVALID,
            "--select reads the metrics from the report, so it cannot be combined with --%s",
            attached ? "attach" : "metrics");
    return TALLY_OK;
}

/* ---- the commands -------------------------------------------------------------------- */

/* `failures` are the typed verdicts, separated by spaces, that never count as a pass. */
static struct report report_of(struct workflow_run *run, const char *field,
                               const char *failures, const char *remedy)
{
    const char *verdict = json_string_value(json_object_get(run->payload, field));

    return (struct report){
        .run = run,
        .file = {.context = run->context,
                 .path = run->report,
                 .suite = context_text(run->context, "suite"),
                 .select = context_text(run->context, "select"),
                 .is_failure = verdict != NULL && workflow_word_in(failures, verdict),
                 .remedy = remedy}};
}

/* `options` begins with "--", and `several` says whether it names more than one. */
static enum tally_err missing(const struct report *report, const char *options, bool several)
{
    const struct command_context *context = report->run->context;
    const char *verb = several ? "are" : "is", *pronoun = several ? "them" : "it";

    options = OPTION_WORDS(context, options);
    if (report->file.path == NULL)
        return context_failf(context, TALLY_E_INVALID,
                             "%s %s missing; give %s, or give a result file with --report",
                             options, verb, pronoun);
    if (context_flag(context, "attach"))
        return context_failf(context, TALLY_E_INVALID,
                             "%s %s missing, because --attach takes nothing from %s", options,
                             verb, report->file.path);
    return context_failf(
        context, TALLY_E_INVALID,
        "%s %s missing; give %s to attach %s as it is, because it is not a result file: %s",
        options, verb, pronoun, report->file.path, report->file.results.why);
}

/* Name everything that an evaluation still lacks at once. */
static enum tally_err check_complete(const struct report *report)
{
    struct workflow_run *run = report->run;
    const char *lacking[3];
    char options[64];
    struct text text = text_begin(options, sizeof options);
    uint32_t count = 0;

    if (!workflow_has(run, "suite")) lacking[count++] = "--suite";
    if (!workflow_has(run, "suite_digest")) lacking[count++] = "--tests";
    if (!workflow_has(run, "result") && !workflow_has(run, "metrics"))
        lacking[count++] = "--result (or --metrics)";
    for (uint32_t i = 0; i < count; i++)
        text_put(&text, "%s%s", i == 0 ? "" : i + 1 == count ? " and " : ", ", lacking[i]);
    return count == 0 ? TALLY_OK : missing(report, options, count > 1);
}

/* Without a typed verdict, the ledger compares the metrics with the policy's thresholds. */
static enum tally_err default_verdict(const struct report *report, const char *field,
                                      const char *measured)
{
    struct workflow_run *run = report->run;
    char action[64];

    if (workflow_has(run, field)) return TALLY_OK;
    (void)snprintf(action, sizeof action, "leaving out --%s", field);
    if (!workflow_has(run, "metrics")) return missing(report, strchr(action, '-'), false);
    const enum tally_err err = find_require_level(run, LEVEL_ELIGIBILITY, action);

    return err == TALLY_OK ? workflow_set(run, field, json_string(measured)) : err;
}

static enum tally_err take_test(const struct report *report)
{
    struct workflow_run *run = report->run;
    const struct results_task *task = report->file.task;
    enum tally_err err = TALLY_OK;
    char suite[LIMIT_NAME_SIZE + 1];

    if (!workflow_has(run, "suite")) {
        err = result_values_suite(&report->file, context_text(run->context, "category"), suite);
        if (err == TALLY_OK) err = workflow_set(run, "suite", json_string(suite));
    }
    if (err != TALLY_OK || workflow_has(run, "suite_digest")) return err;
    if (task->digest_weak)
        context_note(run->context,
                     "%s does not describe its tests, so the test digest covers only the names "
                     "of the metrics; give the tests with --tests",
                     report->file.path);
    return result_values_of_tool(&report->file)
               ? find_test_digest(run, task)
               : workflow_set_hash(run, "suite_digest", task->digest.bytes);
}

static enum tally_err take_evaluation_file(struct report *report)
{
    struct workflow_run *run = report->run;
    const char *result = json_string_value(json_object_get(run->payload, "result"));
    const bool attached = context_flag(run->context, "attach");
    enum tally_err err = TALLY_OK;

    report->file.may_attach = workflow_has(run, "metrics") ||
                              (result != NULL && strcmp(result, "RESULT_MEASURED") != 0);
    if (attached)
        attach(report);
    else
        err = read_report(report);
    if (err == TALLY_OK) err = find_level(run, &report->file.level);
    if (err != TALLY_OK) return err;
    if (report->file.results.format == RESULTS_OTHER) {
        if (!attached && !workflow_has(run, "metrics") && workflow_has(run, "result"))
            context_note(run->context, "no metrics were read from %s: %s", report->file.path,
                         report->file.results.why);
        return find_require_level(run, LEVEL_ELIGIBILITY, "--report without a result file");
    }
    if (workflow_has(run, "metrics"))
        return context_failf(
            run->context, TALLY_E_INVALID,
            "--metrics cannot be combined with the metrics in %s; leave it out, or add "
            "--attach to record the typed values in place of the file's",
            report->file.path);
    err = take_metrics(report);
    if (err == TALLY_OK) err = take_test(report);
    if (err == TALLY_OK) err = measured_run_model(run, &report->file);
    if (report->file.level < LEVEL_ELIGIBILITY)
        (void)json_object_del(run->payload, "report_digest");
    return err;
}

/* A released node would only report that such an event is malformed. */
static enum tally_err check_typed_level(struct workflow_run *run, const char *field)
{
    const char *verdict = json_string_value(json_object_get(run->payload, field));

    if (workflow_has(run, "samples"))
        return find_require_level(run, LEVEL_EVIDENCE, "--samples");
    if (workflow_has(run, "measured_model"))
        return find_require_level(run, LEVEL_EVIDENCE, "--measured-model");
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

    if (err == TALLY_OK) err = check_options(&report);
    if (err == TALLY_OK && report.file.path != NULL) err = take_evaluation_file(&report);
    if (err == TALLY_OK) err = check_complete(&report);
    if (err == TALLY_OK) err = default_verdict(&report, "result", "RESULT_MEASURED");
    result_values_close(&report.file);
    return err;
}

/* Reports the faults of a file that is certainly meant as results, and ignores all others. */
static void say_as_note(void *context, enum tally_err err, const char *text)
{
    const struct report *report = context;

    if (report->file.results.certain || report->file.results.incomplete != NULL)
        context_note(report->run->context, "%s%s",
                     err == TALLY_OK ? "" : "no metrics are recorded: ", text);
}

/* With a typed outcome the report may be any file. It must then neither cause an error, nor
 * have its content copied into the ledger because it happens to be a table. */
static enum tally_err take_monitoring_file(struct report *report)
{
    struct workflow_run *run = report->run;
    const char *outcome = json_string_value(json_object_get(run->payload, "outcome"));
    const bool typed = report->file.select == NULL && outcome != NULL &&
                       strcmp(outcome, "MONITORING_OUTCOME_MEASURED") != 0;
    const struct command_context notes = {.say = say_as_note, .context = report};
    enum tally_err err = find_level(run, &report->file.level);

    if (err != TALLY_OK || (typed && report->file.level < LEVEL_ELIGIBILITY)) return err;
    if (typed) report->file.context = &notes;
    err = read_report(report);
    if (err == TALLY_OK && report->file.results.format != RESULTS_OTHER) {
        if (!typed || report->file.results.certain)
            err = take_metrics(report);
        else
            context_note(run->context,
                         "no metrics are recorded; to read them from %s, leave out --outcome",
                         report->file.path);
    }
    report->file.context = run->context;
    return typed ? TALLY_OK : err;
}

enum tally_err take_monitoring(struct workflow_run *run)
{
    struct report report =
        report_of(run, "outcome", "MONITORING_OUTCOME_BREACH", "--outcome=breach");
    enum tally_err err = check_typed_level(run, "outcome");

    if (err == TALLY_OK) err = take_version(run);
    if (err == TALLY_OK) err = check_options(&report);
    if (err == TALLY_OK &&
        (workflow_has(run, "metrics") || context_flag(run->context, "attach")))
        attach(&report);
    else if (err == TALLY_OK)
        err = take_monitoring_file(&report);
    if (err == TALLY_OK)
        err = default_verdict(&report, "outcome", "MONITORING_OUTCOME_MEASURED");
    result_values_close(&report.file);
    return err;
}
