/* Fills an evaluation or a monitoring report from a tool's result file.
 *
 * result_values.c reads the suite and the metrics without a ledger. The test digest that
 * earlier results use (result_digest.h) and the measured model (result_model.h) need one.
 *
 * Typed options have priority over the file, but must not pass off an incomplete run as a
 * success. Below feature level 5, the samples are not recorded. */
#include "client/workflow/result_file.h"

#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>
#include <string.h>

#include "artifact/results/results.h"
#include "base/scoped.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "client/command_context.h"
#include "client/read/history.h"
#include "client/workflow/defaults/defaults.h"
#include "client/workflow/metrics.h"
#include "client/workflow/remote.h"
#include "client/workflow/result_digest.h"
#include "client/workflow/result_limits.h"
#include "client/workflow/result_model.h"
#include "client/workflow/result_values.h"
#include "client/workflow/workflow.h"
#include "crypto/hash.h"
#include "formats/event/fact_kinds.h"
#include "formats/event/feature.h"
#include "formats/event/json/event_describe.h"
#include "formats/event/json/event_json.h"

/* ---- the file ---------------------------------------------------------------------------- */

struct report {
    struct workflow_run *run;
    struct result_values file;
    enum tally_err (*take_file)(struct report *report);
};

static enum tally_err read_report(struct report *report)
{
    struct results *results = &report->file.results;

    if (out_is(report->run->payload, "report_digest", report->file.path)) {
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
        !workflow_allows(report->run, "report_digest", results->file_digest.bytes))
        return context_failf(report->file.context, TALLY_E_INVALID,
                             "%s changed while it was read; wait until the tool has finished",
                             report->file.path);
    return TALLY_OK;
}

/* Take the samples of the selected task. It refuses a --samples that the file contradicts. */
static enum tally_err take_samples(struct workflow_run *run, const struct result_values *file)
{
    const uint64_t samples = file->task->samples;
    const uint64_t typed = context_number(run->context, "samples", samples);

    if (samples == 0 || samples > METRIC_SAMPLES_MAX ||
        !level_has(file->level, FEATURE_SAMPLE_COUNTS))
        return TALLY_OK;
    if (typed != samples)
        return context_failf(run->context, TALLY_E_INVALID,
                             "--samples=%" PRIu64 " contradicts %s, which has %" PRIu64
                             " samples; leave the option out",
                             typed, file->path, samples);
    return workflow_set(run, "samples", out_json_number(samples));
}

/* Sets the metrics and the tool. After an error the payload is unchanged. */
static enum tally_err take_metrics(struct report *report)
{
    struct workflow_run *run = report->run;
    char tool[LIMIT_METRIC_NAME_SIZE + 1];
    json_t *list = NULL;
    enum tally_err err = result_values_metrics(&report->file, &list);

    if (err == TALLY_OK) err = take_samples(run, &report->file);
    if (err == TALLY_OK && json_array_size(list) > 0)
        err = workflow_set(run, "metrics", json_incref(list));
    json_decref(list);
    if (err == TALLY_OK && level_has(report->file.level, FEATURE_RESULT_TOOL_AND_REPORT) &&
        !workflow_has(run, "tool") && result_name_encode(report->file.results.tool, tool) &&
        !result_omits_name(&report->file, "tool", report->file.results.tool))
        err = workflow_set(run, "tool", json_string(tool));
    return err;
}

/* ---- a report beside typed values -------------------------------------------------------- */

static void compare_typed(const struct report *report, const struct results_metric *metric)
{
    JSON_EACH (json_object_get(report->run->payload, "metrics"), typed) {
        const char *name = out_text_or_null(typed, "name");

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
    const struct command_context quiet = {.say = NULL};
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
    const char *reading = report->file.select != NULL   ? "select"
                          : report->file.derive != NULL ? "derive"
                                                        : NULL;

    if (report->file.path == NULL && (attached || reading != NULL))
        return context_failf(run->context, TALLY_E_INVALID, "--%s needs --report",
                             attached ? "attach" : reading);
    if (reading != NULL && (attached || workflow_has(run, "metrics")))
        return context_failf(
            run->context, TALLY_E_INVALID,
            "--%s reads the metrics from the report, so it cannot be combined with --%s",
            reading, attached ? "attach" : "metrics");
    return TALLY_OK;
}

/* ---- the commands ------------------------------------------------------------------------ */

/* `failures` are the typed verdicts, separated by spaces, that never count as a pass. */
static struct report report_of(struct workflow_run *run, const char *field,
                               const char *failures, const char *remedy)
{
    return (struct report){
        .run = run,
        .file = {.context = run->context,
                 .path = run->report,
                 .suite = context_text(run->context, "suite"),
                 .select = context_text(run->context, "select"),
                 .derive = context_text(run->context, "derive"),
                 .is_monitoring = run->row->type == EVENT_MONITORING_REPORTED,
                 .is_for_remote = remote_is_confined(run->context),
                 .is_failure = workflow_word_in(failures, out_text_in(run->payload, field)),
                 .screens_names = !context_flag(run->context, "record-names"),
                 .remedy = remedy}};
}

/* `options` begins with "--", and `several` says whether it names more than one. */
static enum tally_err fail_missing(const struct report *report, const char *options,
                                   bool several)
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
    return count == 0 ? TALLY_OK : fail_missing(report, options, count > 1);
}

/* Without a typed verdict, the ledger compares the metrics with the policy's thresholds. */
static enum tally_err default_verdict(const struct report *report, const char *field,
                                      const char *measured)
{
    struct workflow_run *run = report->run;
    char action[64];

    if (workflow_has(run, field)) return TALLY_OK;
    (void)snprintf(action, sizeof action, "leaving out --%s", field);
    if (!workflow_has(run, "metrics")) return fail_missing(report, strchr(action, '-'), false);
    const enum tally_err err =
        find_require_level(run, FEATURE_LEVEL(FEATURE_THRESHOLDS), action);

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
    /* Plain JSON can state the digest of a file. */
    run->tests_are_files = !task->digest_weak && report->file.results.format != RESULTS_TOOL;
    if (task->digest_weak)
        context_note(run->context,
                     "%s does not describe its tests, so the test digest covers only the names "
                     "of the metrics; give the tests with --tests",
                     report->file.path);
    return report->file.results.format == RESULTS_TOOL
               ? find_test_digest(run, task)
               : workflow_set_hash(run, "suite_digest", task->digest.bytes);
}

/* ---- a bad result in a file that would be refused ---------------------------------------- */

enum prediction { PREDICTION_NONE, PREDICTION_GOOD, PREDICTION_BAD };

/* Completes the event of a copy of the run, and asks the ledger whether it is a failure or a
 * breach. The dry run of a denied report, as without its second signer, does not say. */
static enum prediction predict(struct report *copy)
{
    struct workflow_run *run = copy->run;
    const bool monitors = copy->file.is_monitoring;
    const struct tally_ask_result *result = NULL;
    struct found_subject version = {.has_root = false};
    enum tally_err err = monitors
                             ? default_verdict(copy, "outcome", "MONITORING_OUTCOME_MEASURED")
                             : default_verdict(copy, "result", "RESULT_MEASURED");

    if (err == TALLY_OK) err = run->row->find(run);
    if (err == TALLY_OK && !monitors) {
        err = find_registered(run, run->subject, &version);
        if (err == TALLY_OK) err = workflow_set_hash(run, "manifest_root", version.root.bytes);
    }
    if (err == TALLY_OK) err = find_forecast(run, &result, &run->diag);
    if (err != TALLY_OK) return PREDICTION_NONE;
    enum prediction prediction = PREDICTION_GOOD;

    if (text_same(result->miss, monitors ? MISS_KIND_BREACH : MISS_KIND_FAILURE))
        prediction = PREDICTION_BAD;
    else if (monitors && !result->outcome.allowed)
        prediction = PREDICTION_NONE;
    run->cluster.calls->free_result(result);
    return prediction;
}

/* Reads the file into the payload of a copy of the run. */
static enum tally_err take_trial(struct report *copy)
{
    struct workflow_run *run = copy->run;

    arena_close(copy->file.arena);
    copy->file.arena = NULL;
    copy->file.list = (struct group_values){0};
    (void)json_object_del(run->payload, "metrics");
    const enum tally_err err = copy->take_file(copy);

    if (!workflow_has(run, "metrics")) return err == TALLY_OK ? TALLY_E_INVALID : err;
    if (err != TALLY_E_INVALID || copy->file.is_monitoring || workflow_has(run, "suite"))
        return err;
    /* If the task's name gives no suite, try the one that the failure would get. */
    copy->file.screens_names = copy->file.is_failure = true;
    return take_test(copy);
}

/* The ledger decides if it can. Otherwise the values are compared with the policy here. */
static bool misses_threshold(struct report *copy)
{
    struct result_values *file = &copy->file;
    enum tally_err err = take_trial(copy);

    if (err == TALLY_E_INVALID) {
        file->omits_faults = true;
        err = take_trial(copy);
    }
    if (file->list.count == 0 || (err != TALLY_OK && err != TALLY_E_TOO_LARGE)) return false;
    const enum prediction prediction = err == TALLY_OK ? predict(copy) : PREDICTION_NONE;

    if (prediction == PREDICTION_GOOD) return false;
    /* To the ledger, a report that lacks a value is a breach, whatever its other values are.
     * Its max_gap also compares groups whose attributes are in doubt. */
    if (prediction == PREDICTION_BAD && !(file->is_monitoring && file->omits_faults) &&
        !file->results.is_ambiguous)
        return true;
    const struct group_limits limits = result_limits_find(copy->run, file);

    return group_limits_missed(&limits, &file->list,
                               context_number(file->context, "samples", file->task->samples));
}

/* A fault of the file, such as free text, must not hold up a stop that its values prove. The
 * names therefore go into a dry run, but never into the command's own event. */
static bool turns_out_failed(void *owner)
{
    struct report *report = owner, copy = *report;
    struct workflow_run *run = report->run, trial = *run;
    struct command_context quiet = *run->context;
    const bool evaluates = !report->file.is_monitoring;

    quiet.say = NULL;
    trial.context = copy.file.context = &quiet;
    trial.event = json_deep_copy(run->event);
    trial.payload = json_object_get(trial.event, event_payload_name(run->row->type));
    copy.run = &trial;
    copy.file.screens_names = false;
    copy.file.turns_out_failed = NULL;
    copy.file.owner = &copy;
    copy.file.arena = NULL;
    const bool misses = trial.payload != NULL && misses_threshold(&copy);

    arena_close(copy.file.arena);
    json_decref(trial.event);
    run->approvals = trial.approvals; /* the run owns what the copy has cached */
    run->serving = trial.serving;
    run->copies = trial.copies;
    if (!misses ||
        workflow_set(run, evaluates ? "result" : "outcome",
                     json_string(evaluates ? "RESULT_FAILED" : "MONITORING_OUTCOME_BREACH")) !=
            TALLY_OK)
        return false;
    context_note(run->context,
                 "%s misses a threshold, so it is recorded as %s despite its other faults",
                 report->file.path, evaluates ? "failed" : "a breach");
    report->file.is_failure = true;
    return true;
}

/* ---- the names of the payload's metrics -------------------------------------------------- */

static enum tally_err list_metrics(const struct workflow_run *run, struct group_values *list)
{
    enum tally_err err = TALLY_OK;

    JSON_EACH (json_object_get(run->payload, "metrics"), item) {
        const json_t *value = json_object_get(item, "value");
        const struct metric metric = {
            arena_strdup(run->arena, out_text_in(item, "name")),
            arena_strdup(run->arena, out_text_in(item, "group")),
            {out_number_in(value, "value"), (int32_t)out_number_in(value, "exponent")}};

        if (err == TALLY_OK)
            err = group_values_append(list, (struct group_value){.metric = metric});
    }
    return err;
}

/* Returns the first metric whose name in the payload is not the one in `list`, or zeros. */
static struct near_name first_respelled(const struct workflow_run *run,
                                        const struct group_values *list)
{
    const json_t *given = json_object_get(run->payload, "metrics");

    for (uint32_t i = 0; i < list->count; i++) {
        const char *name = out_text_in(json_array_get(given, i), "name");
        const char *wanted = list->items[i].metric.name;

        if (!text_same(name, wanted)) return (struct near_name){wanted, name};
    }
    return (struct near_name){};
}

static enum tally_err rename_metrics(struct workflow_run *run, const struct group_values *list)
{
    const json_t *given = json_object_get(run->payload, "metrics");

    for (uint32_t i = 0; i < list->count; i++)
        TRY(workflow_put(run, json_array_get(given, i), "name",
                         json_string(list->items[i].metric.name)));
    return TALLY_OK;
}

/* Gives the metrics the policy's spelling, and refuses a name that is only near to it. */
static enum tally_err respell(const struct report *report, const char *source)
{
    struct workflow_run *run = report->run;
    /* A remote caller compares the event of a report with its request, so no name may change,
     * and none is said to. */
    const bool keeps_names =
        report->file.is_for_remote && run->row->type == EVENT_MONITORING_REPORTED;
    const struct command_context quiet = {};
    struct group_values list = {.context = run->context, .path = source, .arena = run->arena};
    const struct result_values file = {.suite = out_text_in(run->payload, "suite")};
    const uint64_t samples = keeps_names ? context_number(run->context, "samples", 0)
                                         : (uint64_t)out_number_in(run->payload, "samples");

    if (report->file.is_failure) return TALLY_OK; /* a stop does not wait for the policy */
    TRY(list_metrics(run, &list));
    if (list.count == 0) return TALLY_OK;
    const struct group_limits limits = result_limits_find(run, &file);

    if (keeps_names) list.context = &quiet;
    struct near_name near = group_limits_respell(&limits, &list);

    list.context = run->context;
    /* The ledger would count a healthy report with a misspelled name as a breach. */
    if (keeps_names && near.found == nullptr && limits.policy != nullptr)
        near = first_respelled(run, &list);
    /* A result that misses a limit is a stop, which a name must not prevent. */
    if (near.found != nullptr && !group_limits_missed(&limits, &list, samples))
        return metric_names_refuse(&list, near);
    return keeps_names ? TALLY_OK : rename_metrics(run, &list);
}

/* ---- reading the file of a command ------------------------------------------------------- */

static struct group_limits find_limits(void *owner, const struct result_values *file)
{
    const struct report *report = owner;

    return result_limits_find(report->run, file);
}

/* The values of an attached file are not recorded, so they decide nothing. */
static enum tally_err take_screened(struct report *report,
                                    enum tally_err (*take_file)(struct report *report))
{
    report->take_file = take_file;
    report->file.owner = report;
    if (!context_flag(report->run->context, "attach")) {
        if (!workflow_has(report->run, "metrics"))
            report->file.turns_out_failed = turns_out_failed;
        if (!report->file.is_for_remote) report->file.find_limits = find_limits;
    }
    return take_file(report);
}

static bool attaches_same_file(void *context, const struct history_event *item)
{
    const struct report *report = context;

    return item->event.metrics.count == 0 &&
           hash_equal(&item->event.judged.report_digest, &report->file.results.file_digest);
}

/* Release 0.6.0 could not read some tables with attributes, and attached them to a typed
 * result. Such a command must still succeed, and --once must find its record. Returns why the
 * table stays attached, or NULL. */
static const char *why_attached(struct report *report)
{
    struct workflow_run *run = report->run;
    const struct command_context quiet = {.say = NULL};
    struct result_values trial = report->file;
    const struct history_search earlier = {
        .subject = run->subject,
        .types = SEARCH_TYPES(EVENT_EVALUATION_RECORDED),
        .terms = SEARCH_TERM(term_of_text(out_text_in(run->payload, "suite"))),
        .accept = attaches_same_file,
        .context = report};
    const struct history_event *found = NULL;
    json_t *list = NULL;

    if (!(trial.results.needs_attributes || trial.results.was_unreadable) ||
        !trial.may_attach || trial.select != NULL || trial.derive != NULL ||
        !workflow_has(run, "suite") || !workflow_has(run, "suite_digest"))
        return NULL;
    if (workflow_has(run, "metrics")) return "the metrics are typed";
    trial.context = &quiet;
    trial.turns_out_failed = NULL;
    trial.find_limits = NULL;
    const enum tally_err err = result_values_metrics(&trial, &list);

    json_decref(list);
    if (err != TALLY_OK && !trial.is_failure && report->file.turns_out_failed != NULL &&
        turns_out_failed(report))
        return NULL;
    if (err != TALLY_OK) return "its values cannot be recorded; leave out --result to see why";
    if (context_flag(run->context, "once") &&
        search_first(run->cluster, &earlier, run->arena, &found, &run->diag) == TALLY_OK &&
        found != NULL)
        return "it is already recorded without them";
    return NULL;
}

static enum tally_err take_evaluation_file(struct report *report)
{
    struct workflow_run *run = report->run;
    const char *result = out_text_or_null(run->payload, "result");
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
    const char *why = why_attached(report);

    if (why != NULL) {
        report->file.results.format = RESULTS_OTHER;
        (void)snprintf(report->file.results.why, sizeof report->file.results.why, "%s", why);
    }
    if (report->file.results.format == RESULTS_OTHER) {
        if (!attached && !workflow_has(run, "metrics") && workflow_has(run, "result"))
            context_note(run->context, "no metrics were read from %s: %s", report->file.path,
                         report->file.results.why);
        return find_require_level(run, FEATURE_LEVEL(FEATURE_RESULT_TOOL_AND_REPORT),
                                  "--report without a result file");
    }
    if (workflow_has(run, "metrics"))
        return context_failf(
            run->context, TALLY_E_INVALID,
            "--metrics cannot be combined with the metrics in %s; leave it out, or add "
            "--attach to record the typed values in place of the file's",
            report->file.path);
    err = take_metrics(report);
    if (err == TALLY_OK) err = take_test(report);
    if (err == TALLY_OK && report->file.is_for_remote) err = respell(report, report->file.path);
    if (err == TALLY_OK) err = take_measured_model(run, &report->file);
    if (!level_has(report->file.level, FEATURE_RESULT_TOOL_AND_REPORT))
        (void)json_object_del(run->payload, "report_digest");
    return err;
}

/* The ledger would refuse such an event too, but would not name the option. */
static enum tally_err check_typed_level(struct workflow_run *run, const char *field)
{
    if (workflow_has(run, "samples"))
        return find_require_level(run, FEATURE_LEVEL(FEATURE_SAMPLE_COUNTS), "--samples");
    if (workflow_has(run, "measured_model"))
        return find_require_level(run, FEATURE_LEVEL(FEATURE_MEASURED_MODEL),
                                  "--measured-model");
    if (workflow_has(run, "tool"))
        return find_require_level(run, FEATURE_LEVEL(FEATURE_RESULT_TOOL_AND_REPORT), "--tool");
    if (!text_ends(out_text_in(run->payload, field), "_MEASURED")) return TALLY_OK;
    return find_require_level(run, FEATURE_LEVEL(FEATURE_THRESHOLDS), "the verdict 'measured'");
}

enum tally_err take_evaluation(struct workflow_run *run)
{
    struct report report = report_of(run, "result", "RESULT_FAILED RESULT_INCONCLUSIVE",
                                     "--result=failed or --result=inconclusive");
    const bool has_typed = workflow_has(run, "metrics");
    enum tally_err err = check_typed_level(run, "result");

    if (err == TALLY_OK) err = check_options(&report);
    if (err == TALLY_OK && report.file.path != NULL)
        err = take_screened(&report, take_evaluation_file);
    if (err == TALLY_OK) err = check_complete(&report);
    if (err == TALLY_OK) err = default_verdict(&report, "result", "RESULT_MEASURED");
    if (err == TALLY_OK && has_typed)
        err = respell(&report, OPTION_WORDS(run->context, "--metrics"));
    arena_close(report.file.arena);
    return err;
}

static bool is_meant_as_results(const struct report *report)
{
    return report->file.results.certain || report->file.results.incomplete != NULL;
}

/* Reports the faults of a file that is certainly meant as results, and ignores all others. */
static void say_as_note(void *context, enum tally_err err, const char *text)
{
    const struct report *report = context;

    if (is_meant_as_results(report))
        context_note(report->run->context, "%s%s",
                     err == TALLY_OK ? "" : "no metrics are recorded: ", text);
}

static void say_as_routine(void *context, const char *text)
{
    const struct report *report = context;

    if (is_meant_as_results(report)) context_routine(report->run->context, "%s", text);
}

/* With a typed outcome the report may be any file. It must then neither cause an error, nor
 * have its content copied into the ledger because it happens to be a table. */
static enum tally_err take_monitoring_file(struct report *report)
{
    struct workflow_run *run = report->run;
    const char *outcome = out_text_or_null(run->payload, "outcome");
    const bool reads = report->file.select != NULL ||
                       (report->file.derive != NULL && !report->file.is_failure);
    const bool typed =
        !reads && outcome != NULL && strcmp(outcome, "MONITORING_OUTCOME_MEASURED") != 0;
    const struct command_context notes = {
        .say = say_as_note, .say_routine = say_as_routine, .context = report};
    enum tally_err err = find_level(run, &report->file.level);

    if (err != TALLY_OK ||
        (typed && !level_has(report->file.level, FEATURE_MONITORING_THRESHOLDS)))
        return err;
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
    if (typed && report->file.has_near_name)
        return context_failf(run->context, err,
                             "%s misspells a metric of the policy; rename it",
                             report->file.path);
    return typed ? TALLY_OK : err;
}

enum tally_err take_monitoring(struct workflow_run *run)
{
    struct report report =
        report_of(run, "outcome", "MONITORING_OUTCOME_BREACH", "--outcome=breach");
    enum tally_err err = check_typed_level(run, "outcome");

    if (err == TALLY_OK) err = take_version(run);
    if (err == TALLY_OK) err = check_options(&report);
    if (err == TALLY_OK && workflow_has(run, "metrics") && !report.file.is_for_remote)
        err = respell(&report, OPTION_WORDS(run->context, "--metrics"));
    if (err == TALLY_OK &&
        (workflow_has(run, "metrics") || context_flag(run->context, "attach")))
        attach(&report);
    else if (err == TALLY_OK)
        err = take_screened(&report, take_monitoring_file);
    if (err == TALLY_OK && report.file.is_for_remote) err = respell(&report, "the report");
    if (err == TALLY_OK)
        err = default_verdict(&report, "outcome", "MONITORING_OUTCOME_MEASURED");
    arena_close(report.file.arena);
    return err;
}
