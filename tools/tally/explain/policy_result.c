#include "explain/policy_result.h"

#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>
#include <string.h>

#include "base/text/text.h"
#include "client/build/result_file.h"
#include "client/build/result_values.h"
#include "formats/event/level.h"
#include "output/out.h"

enum { PATHS_SIZE_MAX = 16 * 1024 * 1024, HINT_SIZE = 3 * LIMIT_METRIC_NAME_SIZE };

struct measured {
    struct result_values file;
    json_t *list; /* owns the texts of `items` */
    struct metric items[LIMIT_REPEATED];
    struct metrics metrics;
};

struct judge {
    const struct command_context *context;
    const struct policy_result_options *options;
    char model[LIMIT_SUBJECT_SIZE + 1]; /* the subject of --model, or "" */
    struct arena *arena;
    struct measured result, baseline;
    json_t *rows, *others;
    bool failed, out_of_memory;
};

/* ---- the files ----------------------------------------------------------------------- */

static enum tally_err read_file(struct judge *judge, const char *path, struct measured *to)
{
    to->file = (struct result_values){.context = judge->context,
                                      .suite = judge->options->suite,
                                      .select = judge->options->select,
                                      .remedy = "'tally evaluate --result=inconclusive'",
                                      .level = LEVEL_NEWEST};
    enum tally_err err =
        report_path_resolve(judge->context, path, judge->arena, &to->file.path);

    if (err == TALLY_OK) err = result_values_read(&to->file);
    if (err == TALLY_OK && to->file.results.format == RESULTS_OTHER)
        return context_failf(judge->context, TALLY_E_INVALID, "%s is not a result file: %s",
                             to->file.path, to->file.results.why);
    if (err == TALLY_OK) err = result_values_metrics(&to->file, &to->list);
    if (err != TALLY_OK) return err;
    to->metrics = (struct metrics){.count = (uint32_t)json_array_size(to->list),
                                   .items = to->items,
                                   .samples = to->file.task->samples};
    for (uint32_t i = 0; i < to->metrics.count; i++) {
        const json_t *item = json_array_get(to->list, i),
                     *value = json_object_get(item, "value");

        to->items[i] = (struct metric){
            out_text_in(item, "name"),
            out_text_in(item, "group"),
            {out_number_in(value, "value"), (int32_t)out_number_in(value, "exponent")}};
    }
    return TALLY_OK;
}

static enum tally_err take_samples(struct judge *judge)
{
    const uint64_t typed = judge->options->samples, stated = judge->result.metrics.samples;

    if (typed != 0 && stated != 0 && typed != stated)
        return context_failf(judge->context, TALLY_E_INVALID,
                             "--samples=%" PRIu64 " contradicts %s, which has %" PRIu64
                             " samples; leave the option out",
                             typed, judge->result.file.path, stated);
    if (typed != 0) judge->result.metrics.samples = typed;
    return TALLY_OK;
}

/* The ledger compares only results of the same tests. The digests of two files that do not
 * describe their tests may differ, because --tests replaces them. */
static enum tally_err take_baseline(struct judge *judge)
{
    const enum tally_err err = read_file(judge, judge->options->baseline, &judge->baseline);

    if (err != TALLY_OK) return err;
    const struct results_task *own = judge->result.file.task,
                              *other = judge->baseline.file.task;
    const bool same_suite =
        judge->options->suite != NULL || strcmp(own->name, other->name) == 0;

    if (same_suite && hash_equal(&own->digest, &other->digest)) return TALLY_OK;
    if (same_suite && own->digest_weak && other->digest_weak) {
        context_note(judge->context,
                     "%s has another test digest, so the ledger accepts it as a baseline only "
                     "if you record both results with the same --tests",
                     judge->baseline.file.path);
        return TALLY_OK;
    }
    context_note(judge->context,
                 "%s is no baseline, because it is of another suite or other tests",
                 judge->baseline.file.path);
    judge->baseline.metrics.count = 0;
    return TALLY_OK;
}

/* ---- one threshold ------------------------------------------------------------------- */

/* A filter of lm-evaluation-harness, as in "acc,none", does not make a name less similar. */
static size_t distance(const char *wanted, const char *name)
{
    char bare[LIMIT_METRIC_NAME_SIZE + 1];

    (void)snprintf(bare, sizeof bare, "%.*s", (int)strcspn(name, ","), name);
    return text_distance(wanted, strchr(wanted, ',') == NULL ? bare : name,
                         TEXT_DISTANCE_SIZE_MAX);
}

/* Returns the metric whose name, and then whose group, is most like the threshold's. */
static const struct metric *nearest(const struct metrics *metrics,
                                    const struct threshold *threshold)
{
    const char *name = metrics_name(metrics, threshold->name);
    const struct metric *found = &metrics->items[0];
    size_t least = SIZE_MAX;

    for (uint32_t i = 0; i < metrics->count; i++) {
        const struct metric *metric = &metrics->items[i];
        const size_t of_name =
            strcmp(name, metric->name) == 0 ? 0 : 1 + distance(name, metric->name);
        const size_t total =
            of_name * (TEXT_DISTANCE_SIZE_MAX + 1) +
            text_distance(threshold->group, metric->group, TEXT_DISTANCE_SIZE_MAX);

        if (total < least) found = metric;
        if (total < least) least = total;
    }
    return found;
}

/* Returns "" if the result has no such value. */
static const char *value_of(const struct metrics *metrics, const struct threshold *threshold,
                            char to[METRIC_NUMBER_SIZE])
{
    /* Every gap misses a negative limit, and the miss names the extreme groups. */
    const struct threshold any_gap = {threshold->name, "", THRESHOLD_MAX_GAP, {-1, 0}};
    const struct metric *metric = metrics_find(metrics, threshold->name, threshold->group);
    struct threshold_miss miss;
    struct decimal gap;

    if (threshold->kind == THRESHOLD_MIN_SAMPLES)
        return metrics->samples == 0
                   ? ""
                   : metric_number_print((struct decimal){(int64_t)metrics->samples, 0}, to);
    if (threshold->kind != THRESHOLD_MAX_GAP)
        return metric == NULL ? "" : metric_number_print(metric->value, to);
    return thresholds_judge(&(struct thresholds){1, &any_gap}, metrics, NULL, &miss) ==
                       THRESHOLD_MISSED &&
                   metric_difference(miss.metric->value, miss.other->value, &gap)
               ? metric_number_print(gap, to)
               : "";
}

static json_t *nearest_json(const struct metrics *metrics, const struct threshold *threshold)
{
    const struct metric *metric = nearest(metrics, threshold);

    if (threshold->kind == THRESHOLD_MAX_GAP &&
        strcmp(metric->name, metrics_name(metrics, threshold->name)) == 0)
        return NULL; /* the name is right, but there are too few groups */
    return json_pack("{s:s, s:s}", "name", metric->name, "group", metric->group);
}

static void add_threshold(struct judge *judge, const struct policy_rule *rule,
                          const struct policy_evidence_need *need, const char *suite,
                          const struct threshold *threshold)
{
    const struct metrics *metrics = &judge->result.metrics;
    const struct metrics *baseline =
        judge->options->baseline == NULL ? NULL : &judge->baseline.metrics;
    const bool relative = threshold_is_relative(threshold->kind);
    char value[METRIC_NUMBER_SIZE], before[METRIC_NUMBER_SIZE], limit[METRIC_NUMBER_SIZE];
    char text[THRESHOLD_TEXT_SIZE], why[THRESHOLD_TEXT_SIZE];
    struct threshold_miss miss;
    const enum threshold_outcome outcome =
        thresholds_judge(&(struct thresholds){1, threshold}, metrics, baseline, &miss);
    const bool met = outcome == THRESHOLD_MET;
    json_t *row = json_pack(
        "{s:s, s:s, s:s, s:s, s:s, s:s, s:s, s:s, s:s?, s:s?, s:s, s:s*, s:o*}", "rule",
        rule->name, "category", policy_word_text(POLICY_WORD_EVIDENCE, need->kind), "suite",
        suite, "name", threshold->name, "group", threshold->group, "threshold",
        threshold_kind_name(threshold->kind), "limit",
        metric_number_print(threshold->limit, limit), "text", threshold_text(threshold, text),
        "value", text_or_null(value_of(metrics, threshold, value)), "baseline",
        relative && baseline != NULL ? text_or_null(value_of(baseline, threshold, before))
                                     : NULL,
        "outcome",
        met && relative && baseline == NULL ? "not_judged" : threshold_outcome_name(outcome),
        "why", met ? NULL : threshold_miss_text(&miss, why), "nearest",
        outcome == THRESHOLD_LACKING ? nearest_json(metrics, threshold) : NULL);

    judge->failed = judge->failed || !met;
    if (json_array_append_new(judge->rows, row) != 0) judge->out_of_memory = true;
}

/* ---- the policy ---------------------------------------------------------------------- */

static bool is_for_model(const struct policy_match *match, const char *model)
{
    for (uint32_t i = 0; i < match->subjects_count; i++)
        if (text_is_below(model, match->subjects[i]) ||
            text_is_below(match->subjects[i], model))
            return true;
    return model[0] == '\0' || match->subjects_count == 0;
}

/* Returns the suite of the file's task that is most like `wanted`. `own` is selected. */
static const char *nearest_suite(const struct judge *judge, const char *wanted, const char *own,
                                 char to[LIMIT_NAME_SIZE + 1])
{
    const struct command_context quiet = {.say = NULL};
    struct result_values file = judge->result.file;

    file.context = &quiet; /* the name of another task need not be usable */
    (void)snprintf(to, LIMIT_NAME_SIZE + 1, "%s", own);
    for (uint32_t i = 0; i < file.results.tasks_count && file.results.tasks_count > 1; i++) {
        char suite[LIMIT_NAME_SIZE + 1];

        file.task = &file.results.tasks[i];
        if (result_values_suite(&file, own, suite) == TALLY_OK &&
            distance(wanted, suite) < distance(wanted, to))
            memcpy(to, suite, sizeof suite);
    }
    return to;
}

static enum tally_err add_clause(struct judge *judge, const struct policy_rule *rule,
                                 const struct policy_evidence_need *need)
{
    const struct policy_result_options *options = judge->options;
    const char *category = policy_word_text(POLICY_WORD_EVIDENCE, need->kind);
    char suite[LIMIT_NAME_SIZE + 1], near[LIMIT_NAME_SIZE + 1];
    enum tally_err err = TALLY_OK;

    if (need->thresholds.count == 0 ||
        (options->category != NULL && strcmp(options->category, category) != 0))
        return TALLY_OK;
    if (options->suite != NULL)
        (void)snprintf(suite, sizeof suite, "%s", options->suite);
    else
        err = result_values_suite(&judge->result.file, category, suite);
    if (err != TALLY_OK) return err;
    if (need->suite[0] == '\0' || strcmp(need->suite, suite) == 0)
        for (uint32_t i = 0; i < need->thresholds.count; i++)
            add_threshold(judge, rule, need, suite, &need->thresholds.items[i]);
    else if (json_array_append_new(
                 judge->others, json_pack("{s:s, s:s, s:s, s:s}", "rule", rule->name,
                                          "category", category, "suite", need->suite, "nearest",
                                          nearest_suite(judge, need->suite, suite, near))) != 0)
        judge->out_of_memory = true;
    return TALLY_OK;
}

static enum tally_err add_rules(struct judge *judge, const struct policy *policy)
{
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; i < policy->rules_count; i++) {
        const struct policy_rule *rule = &policy->rules[i];

        if (!is_for_model(&rule->match, judge->model)) continue;
        for (uint32_t k = 0; k < rule->clauses_count && err == TALLY_OK; k++)
            if (rule->clauses[k].type == POLICY_CLAUSE_EVIDENCE)
                err = add_clause(judge, rule, &rule->clauses[k].evidence);
    }
    return err;
}

static enum tally_err take_options(struct judge *judge)
{
    const struct policy_result_options *options = judge->options;
    const uint32_t kind = options->category == NULL
                              ? POLICY_EVIDENCE_QUALITY
                              : policy_word_value(POLICY_WORD_EVIDENCE, options->category);

    if (kind == 0 || kind > POLICY_EVIDENCE_ROBUSTNESS)
        return context_failf(judge->context, TALLY_E_INVALID,
                             "--category=%.64s: the value must be quality, fairness, safety, "
                             "security, privacy or robustness",
                             options->category);
    if (options->suite != NULL && !event_segment_valid(options->suite))
        return context_failf(
            judge->context, TALLY_E_INVALID,
            "--suite=%.64s: a suite has at most %d of the characters a-z, 0-9, "
            "'.', '_' and '-'",
            options->suite, LIMIT_NAME_SIZE);
    return options->model == NULL ? TALLY_OK
                                  : workflow_subject(judge->context, "model", SUBJECT_MODEL,
                                                     options->model, judge->model);
}

enum tally_err policy_result_judge(const struct command_context *context,
                                   const struct policy *policy,
                                   const struct policy_result_options *options,
                                   json_t **ret_judgement)
{
    struct judge judge = {
        .context = context, .options = options, .rows = json_array(), .others = json_array()};
    enum tally_err err = arena_open(PATHS_SIZE_MAX, &judge.arena) == TALLY_OK
                             ? take_options(&judge)
                             : context_fail(context, TALLY_E_NO_MEMORY, NULL);

    *ret_judgement = NULL;
    if (err == TALLY_OK) err = read_file(&judge, options->report, &judge.result);
    if (err == TALLY_OK) err = take_samples(&judge);
    if (err == TALLY_OK && options->baseline != NULL) err = take_baseline(&judge);
    if (err == TALLY_OK) err = add_rules(&judge, policy);
    if (err == TALLY_OK && !judge.out_of_memory)
        *ret_judgement = json_pack("{s:b, s:O, s:O}", "passes",
                                   !judge.failed && json_array_size(judge.rows) > 0,
                                   "thresholds", judge.rows, "other_suites", judge.others);
    if (err == TALLY_OK && *ret_judgement == NULL)
        err = context_fail(context, TALLY_E_NO_MEMORY, NULL);
    json_decref(judge.rows);
    json_decref(judge.others);
    json_decref(judge.result.list);
    json_decref(judge.baseline.list);
    result_values_close(&judge.result.file);
    result_values_close(&judge.baseline.file);
    arena_close(judge.arena);
    return err;
}

/* ---- printing ------------------------------------------------------------------------ */

static void print_threshold(struct output *output, const json_t *row)
{
    const json_t *near = json_object_get(row, "nearest");
    const char *outcome = out_text_in(row, "outcome"), *before = out_text_in(row, "baseline");
    const char *group = out_text_in(near, "group");
    char hint[HINT_SIZE] = "", label[16];

    (void)snprintf(label, sizeof label, "%s", outcome);
    for (char *c = strchr(label, '_'); c != NULL; c = strchr(c, '_')) *c = ' ';
    if (near != NULL)
        (void)snprintf(hint, sizeof hint, "; the nearest in the file is '%s'%s%s",
                       out_text_in(near, "name"), group[0] == '\0' ? "" : " for ", group);
    else if (strcmp(outcome, "not_judged") == 0)
        (void)snprintf(hint, sizeof hint,
                       "; give the result of the version in use as --baseline");
    else if (before[0] != '\0')
        (void)snprintf(hint, sizeof hint, ", and the baseline is %s", before);
    if (json_object_get(row, "why") != NULL)
        out_line(output, NULL, "  %-12s %s%s", label, out_text_in(row, "why"),
                 near != NULL ? hint : "");
    else
        out_line(output, NULL, "  %-12s %s: the value is %s%s", label, out_text_in(row, "text"),
                 out_text_in(row, "value"), hint);
}

void policy_result_print(struct output *output, const json_t *judgement)
{
    const json_t *rows = json_object_get(judgement, "thresholds"), *last = NULL;
    const json_t *others = json_object_get(judgement, "other_suites");

    JSON_EACH (rows, row) {
        if (!out_same(row, last, "rule") || !out_same(row, last, "category"))
            out_line(output, NULL,
                     "rule '%s', for the %s suite '%s':", out_text_in(row, "rule"),
                     out_text_in(row, "category"), out_text_in(row, "suite"));
        print_threshold(output, row);
        last = row;
    }
    JSON_EACH (others, other) {
        const char *suite = out_text_in(other, "suite"), *near = out_text_in(other, "nearest");
        const bool in_file = strcmp(suite, near) == 0;

        out_line(output, NULL, "rule '%s' needs a result of another %s suite, '%s'; %s%s%s",
                 out_text_in(other, "rule"), out_text_in(other, "category"), suite,
                 in_file ? "select it with --suite=" : "the nearest in the file is '", near,
                 in_file ? "" : "'");
    }
    if (out_true_in(judgement, "passes"))
        out_line(output, NULL, "the result meets the thresholds that were judged");
}
