/* The command 'tally policy check', which finds ineffective rules, rules that nobody can
 * satisfy, and lock-outs. */
#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>
#include <string.h>

#include "auditor/explain/policy_findings.h"
#include "auditor/explain/policy_idle.h"
#include "auditor/explain/policy_load.h"
#include "base/text/spelling.h"
#include "base/text/text.h"
#include "cli/cli.h"
#include "client/command_context.h"
#include "client/read/minutes.h"
#include "client/read/scales.h"
#include "client/workflow/group_limits.h"
#include "client/workflow/result_file.h"
#include "client/workflow/result_values.h"
#include "formats/event/level.h"
#include "governance/policy/policy.h"
#include "governance/policy/policy_gate.h"

/* --report judges a result file by the thresholds of a policy, without a ledger.
 *
 * It reads the file as 'tally evaluate' does (result_values.h), and compares as the ledger does
 * (threshold.h). It knows neither the recorder nor the version, so it ignores all other
 * conditions of a clause. One thread. */

enum { ARENA_SIZE_MAX = 16 * 1024 * 1024, HINT_SIZE = 3 * LIMIT_METRIC_NAME_SIZE };

struct measured {
    struct result_values file;
    json_t *list; /* owns the texts of `items` */
    struct metric items[LIMIT_REPEATED];
    struct metrics metrics;
};

struct judge {
    struct cli *cli;
    const struct policy *policy;
    const char *suite, *category; /* the options, or NULL */
    const char *model;            /* the subject of --model, or NULL */
    struct measured result, baseline;
    json_t *rows, *others;
    bool failed, out_of_memory;
};

/* ---- the files ----------------------------------------------------------------------- */

static struct group_limits limits_of(void *owner, const struct result_values *file)
{
    const struct judge *judge = owner;
    struct group_limits limits = {.suite = judge->suite, .subject = judge->model};

    if (judge->category != NULL)
        limits.kind = policy_word_value(POLICY_WORD_EVIDENCE, judge->category);
    /* The baseline needs the same names of groups, but no second warning. */
    if (file == &judge->baseline.file)
        limits.pending = judge->policy;
    else
        limits.policy = judge->policy;
    return limits;
}

static enum tally_err read_file(struct judge *judge, const char *path, struct measured *to)
{
    to->file = (struct result_values){.context = &judge->cli->context,
                                      .suite = judge->suite,
                                      .select = cli_text(judge->cli, "select"),
                                      .derive = cli_text(judge->cli, "derive"),
                                      .find_limits = limits_of,
                                      .owner = judge,
                                      .remedy = "'tally evaluate --result=inconclusive'",
                                      .level = LEVEL_NEWEST};
    enum tally_err err = report_path_resolve(&judge->cli->context, path, false,
                                             judge->cli->arena, &to->file.path);

    if (err == TALLY_OK) err = result_values_read(&to->file);
    if (err == TALLY_OK && to->file.results.format == RESULTS_OTHER)
        return cli_invalid(judge->cli, "%s is not a result file: %s", to->file.path,
                           to->file.results.why);
    if (err == TALLY_OK) err = result_values_metrics(&to->file, &to->list);
    (void)cli_keep(judge->cli, to->list);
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
    const uint64_t typed = cli_number(judge->cli, "samples", 0),
                   stated = judge->result.metrics.samples;

    if (typed != 0 && stated != 0 && typed != stated)
        return cli_invalid(judge->cli,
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
    const enum tally_err err =
        read_file(judge, cli_text(judge->cli, "baseline"), &judge->baseline);

    if (err != TALLY_OK) return err;
    const struct results_task *own = judge->result.file.task,
                              *other = judge->baseline.file.task;
    const bool same_suite = judge->suite != NULL || strcmp(own->name, other->name) == 0;

    if (same_suite && hash_equal(&own->digest, &other->digest)) return TALLY_OK;
    if (same_suite && own->digest_weak && other->digest_weak) {
        cli_note(judge->cli,
                 "%s has another test digest, so the ledger accepts it as a baseline only "
                 "if you record both results with the same --tests",
                 judge->baseline.file.path);
        return TALLY_OK;
    }
    cli_note(judge->cli, "%s is no baseline, because it is of another suite or other tests",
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
    struct metrics usable = judge->baseline.metrics;

    /* The ledger skips a baseline that states too few samples, but not one that states none. */
    if (usable.samples != 0 && usable.samples < thresholds_min_samples(&need->thresholds))
        usable.count = 0;
    const struct metrics *baseline = !cli_flag(judge->cli, "baseline") ? NULL : &usable;
    const bool relative = threshold_is_relative(threshold->kind);
    char value[METRIC_NUMBER_SIZE], before[METRIC_NUMBER_SIZE], limit[METRIC_NUMBER_SIZE];
    char text[THRESHOLD_TEXT_SIZE], why[THRESHOLD_TEXT_SIZE], doubt[SCALES_TEXT_SIZE];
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

    if (scales_doubt(threshold, metrics, baseline, "the baseline", doubt))
        cli_note(judge->cli, "warning: in rule '%s', %s", rule->name, doubt);
    judge->failed = judge->failed || !met;
    if (json_array_append_new(judge->rows, row) != 0) judge->out_of_memory = true;
}

/* ---- the policy ---------------------------------------------------------------------- */

static bool is_for_model(const struct policy_match *match, const char *model)
{
    for (uint32_t i = 0; model != NULL && i < match->subjects_count; i++)
        if (text_is_below(model, match->subjects[i]) ||
            text_is_below(match->subjects[i], model))
            return true;
    return model == NULL || match->subjects_count == 0;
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
    const char *category = policy_word_text(POLICY_WORD_EVIDENCE, need->kind);
    char suite[LIMIT_NAME_SIZE + 1], near[LIMIT_NAME_SIZE + 1];
    enum tally_err err = TALLY_OK;

    if (need->thresholds.count == 0 ||
        (judge->category != NULL && strcmp(judge->category, category) != 0))
        return TALLY_OK;
    if (judge->suite != NULL)
        (void)snprintf(suite, sizeof suite, "%s", judge->suite);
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

static enum tally_err take_options(struct judge *judge)
{
    const uint32_t kind = judge->category == NULL
                              ? POLICY_EVIDENCE_QUALITY
                              : policy_word_value(POLICY_WORD_EVIDENCE, judge->category);

    if (kind == 0 || kind > POLICY_EVIDENCE_ROBUSTNESS)
        return cli_invalid(judge->cli,
                           "--category=%.64s: the value must be quality, fairness, safety, "
                           "security, privacy or robustness",
                           judge->category);
    if (judge->suite != NULL && !event_segment_valid(judge->suite))
        return cli_invalid(judge->cli,
                           "--suite=%.64s: a suite has at most %d of the characters a-z, 0-9, "
                           "'.', '_' and '-'%s",
                           judge->suite, LIMIT_NAME_SIZE, NAME_REMEDY(judge->suite));
    return cli_subject(judge->cli, SUBJECT_MODEL, &judge->model);
}

/* Return the judgement as a JSON object, which the caller releases. Its key "passes" is true if
 * a threshold applies and all that apply are met. Errors, reported: TALLY_E_INVALID,
 * TALLY_E_NO_MEMORY, and those of result_values.h. */
static enum tally_err policy_result_judge(struct cli *cli, const struct policy *policy,
                                          json_t **ret_judgement)
{
    struct judge judge = {.cli = cli,
                          .policy = policy,
                          .suite = cli_text(cli, "suite"),
                          .category = cli_text(cli, "category"),
                          .rows = cli_keep(cli, json_array()),
                          .others = cli_keep(cli, json_array())};
    enum tally_err err = take_options(&judge);

    *ret_judgement = NULL;
    if (err == TALLY_OK) err = read_file(&judge, cli_text(cli, "report"), &judge.result);
    if (err == TALLY_OK) err = take_samples(&judge);
    if (err == TALLY_OK && cli_flag(cli, "baseline")) err = take_baseline(&judge);
    for (uint32_t i = 0; i < policy->rules_count; i++) {
        const struct policy_rule *rule = &policy->rules[i];

        for (uint32_t k = 0; k < rule->clauses_count && err == TALLY_OK; k++)
            if (rule->clauses[k].type == POLICY_CLAUSE_EVIDENCE &&
                is_for_model(&rule->match, judge.model))
                err = add_clause(&judge, rule, &rule->clauses[k].evidence);
    }
    if (err == TALLY_OK && !judge.out_of_memory)
        *ret_judgement = json_pack("{s:b, s:O, s:O}", "passes",
                                   !judge.failed && json_array_size(judge.rows) > 0,
                                   "thresholds", judge.rows, "other_suites", judge.others);
    if (err == TALLY_OK && *ret_judgement == NULL) err = cli_fail(cli, TALLY_E_NO_MEMORY, NULL);
    arena_close(judge.result.file.arena);
    arena_close(judge.baseline.file.arena);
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

static void policy_result_print(struct output *output, const json_t *judgement)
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

/* ---- the findings ------------------------------------------------------------------------ */

/* Returns the source position of a problem: that of its clause, or else of its rule. */
static struct config_location location_of(const struct policy_load *load,
                                          const struct policy_finding *finding)
{
    if (finding->rule == POLICY_NO_RULE) return (struct config_location){1, 1};
    const struct policy_rule_location *location = &load->file.locations[finding->rule];
    const bool is_clause = finding->type == POLICY_FINDING_CONTRADICTION ||
                           finding->type == POLICY_FINDING_NO_APPROVAL ||
                           finding->type == POLICY_FINDING_NO_REPORT ||
                           finding->type == POLICY_FINDING_NO_INPUTS ||
                           finding->type == POLICY_FINDING_GATE_ROLE ||
                           finding->type == POLICY_FINDING_GATE_APPROVALS ||
                           finding->type == POLICY_FINDING_GATE_EVIDENCE ||
                           finding->type == POLICY_FINDING_LOCK_OUT ||
                           finding->type == POLICY_FINDING_NARROW;

    return is_clause && finding->clause < POLICY_CLAUSES_MAX
               ? location->clauses[finding->clause]
               : location->rule;
}

static void sort_by_location(const struct policy_load *load, struct policy_findings *findings)
{
    for (uint32_t i = 1; i < findings->count; i++) {
        const struct policy_finding one = findings->items[i];
        uint32_t at = i;

        for (; at > 0 &&
               location_of(load, &findings->items[at - 1]).line > location_of(load, &one).line;
             at--)
            findings->items[at] = findings->items[at - 1];
        findings->items[at] = one;
    }
}

/* The problems and notes reported so far. */
struct report {
    struct cli *cli;
    const struct policy_load *load;
    json_t *list;
    json_t *result; /* the judgement of --report, or NULL */
    uint32_t wrong, notes;
};

/* Prints the problems and notes. `away` is the absent person, or NULL. */
static void tell(struct report *report, const struct policy_findings *findings,
                 const char *away)
{
    const struct policy_load *load = report->load;
    char text[POLICY_FINDING_TEXT_SIZE];

    report->wrong += findings->lost;
    for (uint32_t i = 0; i < findings->count; i++) {
        const struct policy_finding *finding = &findings->items[i];
        const struct config_location location = location_of(load, finding);
        const bool note = policy_finding_is_note(finding->type);

        (void)policy_finding_text(&load->file.policy, load->cases.persons, finding, text);
        *(note ? &report->notes : &report->wrong) += 1;
        if (cli_flag(report->cli, "json"))
            out_push_pack(report->list, "{s:i, s:i, s:s?, s:b, s:s*, s:s}", "line",
                          (int)location.line, "column", (int)location.column, "rule",
                          finding->rule == POLICY_NO_RULE
                              ? NULL
                              : load->file.policy.rules[finding->rule].name,
                          "note", note, "away", away, "text", text);
        else
            cli_line(report->cli, NULL, "%s:%u:%u: %s%s%s%s", report->cli->arguments[0],
                     location.line, location.column, away == NULL ? "" : "while ",
                     away == NULL ? "" : away, away == NULL ? "" : " is absent: ", text);
    }
}

/* Warnings count as notes, so that a policy that passed an earlier release still passes. `rule`
 * may be NULL. */
static void warn(struct report *report, struct config_location location, const char *rule,
                 const char *text)
{
    report->notes++;
    if (cli_flag(report->cli, "json"))
        out_push_pack(report->list, "{s:i, s:i, s:s?, s:b, s:s+}", "line", (int)location.line,
                      "column", (int)location.column, "rule", rule, "note", true, "text",
                      "warning: ", text);
    else
        cli_line(report->cli, NULL, "%s:%u:%u: warning: %s", report->cli->arguments[0],
                 location.line, location.column, text);
}

static void warn_of_idle_rules(struct report *report)
{
    const struct policy_file *file = &report->load->file;

    for (uint32_t i = 0; i < file->policy.rules_count; i++) {
        const struct policy_rule *rule = &file->policy.rules[i];
        json_t *warnings = policy_idle_warnings(rule);

        JSON_EACH (warnings, warning)
            warn(report, file->locations[i].rule, rule->name, json_string_value(warning));
        json_decref(warnings);
    }
}

static void warn_of_minutes(void *context, uint32_t rule, uint32_t clause, const char *text)
{
    struct report *report = context;
    const struct policy_file *file = &report->load->file;

    if (rule == MINUTES_NO_RULE)
        warn(report, (struct config_location){1, 1}, NULL, text);
    else
        warn(report, file->locations[rule].clauses[clause], file->policy.rules[rule].name,
             text);
}

static enum tally_err sum_up(struct report *report)
{
    const struct policy *policy = &report->load->file.policy;
    const uint32_t persons = report->load->cases.persons_count;
    enum tally_err err = TALLY_OK;

    if (cli_flag(report->cli, "json"))
        err = cli_json(report->cli, "{s:s, s:i, s:i, s:i, s:O, s:O*}", "name", policy->name,
                       "rules", (int)policy->rules_count, "persons", (int)persons, "wrong",
                       (int)report->wrong, "findings", report->list, "result", report->result);
    else
        cli_line(report->cli, NULL, "%s: %u rules%s, %u problems, %u notes", policy->name,
                 policy->rules_count, persons == 0 ? ", checked without --persons" : "",
                 report->wrong, report->notes);
    if (report->result != NULL && !cli_flag(report->cli, "json"))
        policy_result_print(report->cli->output, report->result);
    if (err == TALLY_OK && report->wrong > 0)
        err = cli_invalid(report->cli, "found %u problems in %s", report->wrong,
                          report->cli->arguments[0]);
    if (err != TALLY_OK || !json_is_false(json_object_get(report->result, "passes")))
        return err;
    /* The status is that of a denial, but its text would say that something was recorded. */
    if (json_array_size(json_object_get(report->result, "thresholds")) == 0)
        cli_note(report->cli,
                 "no threshold of the policy applies to %s, so a measured result would not "
                 "pass; check the suite, or give the one that you will record with --suite",
                 cli_text(report->cli, "report"));
    else
        cli_note(report->cli, "%s would not pass every threshold",
                 cli_text(report->cli, "report"));
    return TALLY_E_DENIED;
}

/* Removes from `findings` the entries that also occur when nobody is absent. */
static void drop_known(struct policy_findings *findings, const struct policy_findings *known)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < findings->count; i++) {
        const struct policy_finding *one = &findings->items[i];
        bool is_known = false;

        for (uint32_t k = 0; k < known->count; k++)
            is_known |= known->items[k].type == one->type &&
                        known->items[k].rule == one->rule &&
                        known->items[k].clause == one->clause;
        if (!is_known) findings->items[count++] = *one;
    }
    findings->count = count;
}

/* Checks the policy with everyone present and, with --one-away, once without each person.
 * `findings` is scratch space for two results. */
static void survey(struct report *report, struct policy_findings findings[2])
{
    const struct policy_load *load = report->load;
    const uint32_t count = load->cases.persons_count;
    struct policy_person persons[POLICY_PERSONS_MAX];

    policy_survey(&load->file.policy, load->cases.persons, count, &findings[0]);
    sort_by_location(load, &findings[0]);
    tell(report, &findings[0], NULL);
    warn_of_idle_rules(report);
    minutes_in_policy(&load->file.policy, warn_of_minutes, report);
    for (uint32_t i = 0; i < count && cli_flag(report->cli, "one-away"); i++) {
        if (!load->cases.persons[i].active) continue;
        memcpy(persons, load->cases.persons, count * sizeof *persons);
        persons[i].active = false;
        policy_survey(&load->file.policy, persons, count, &findings[1]);
        drop_known(&findings[1], &findings[0]);
        sort_by_location(load, &findings[1]);
        tell(report, &findings[1], persons[i].id);
    }
}

static enum tally_err run(struct cli *cli)
{
    struct policy_findings *findings = arena_zalloc(cli->arena, 2, sizeof *findings);
    const char *persons = cli_text(cli, "persons");
    const char *dependent = cli_first_given(cli, "baseline", "suite", "select", "derive",
                                            "samples", "category", "model");
    struct policy_load load;

    if (findings == NULL) return cli_fail(cli, TALLY_E_NO_MEMORY, NULL);
    struct report report = {.cli = cli, .load = &load, .list = cli_keep(cli, json_array())};
    enum tally_err err = policy_load_open(cli->output, cli->arguments[0], &load);
    if (err == TALLY_OK && persons != NULL)
        err = policy_load_cases(cli->output, persons, true, &load);
    if (err == TALLY_OK && persons == NULL && cli_flag(cli, "one-away"))
        err = cli_invalid(cli, "--one-away requires --persons=FILE, which lists the people");
    if (err == TALLY_OK && cli_flag(cli, "report"))
        err = policy_result_judge(cli, &load.file.policy, &report.result);
    else if (err == TALLY_OK && dependent != NULL)
        err = cli_invalid(cli, "--%s requires --report=FILE, the result to judge", dependent);
    if (err == TALLY_OK) survey(&report, findings);
    if (err == TALLY_OK) err = sum_up(&report);
    json_decref(report.result);
    policy_load_close(&load);
    return err;
}

static const struct cli_option options[] = {
    OPTION_TEXT(
        "persons", "FILE",
        "YAML file that lists the active people with their units, sites and roles; also "
        "find rules that these people cannot satisfy"),
    OPTION_FLAG(
        "one-away",
        "also find rules that cannot be satisfied while any one of these people is absent"),
    OPTION_TEXT("report", "FILE",
                "result file or output folder of an evaluation; also show how the thresholds "
                "would judge it"),
    OPTION_TEXT("baseline", "FILE", "result of the version in use, for the relative limits"),
    OPTION_TEXT("suite", "NAME", "the suite, as for 'tally evaluate'"),
    OPTION_TEXT("select", "SELECTOR[,...]",
                "the metrics in other JSON, as for 'tally evaluate'"),
    OPTION_TEXT("derive", "METRIC/STATISTIC[,...]",
                "statistics over groups, as for 'tally evaluate'"),
    OPTION_NUMBER("samples", "N", 1, METRIC_SAMPLES_MAX,
                  "the number of samples, if the file does not state it"),
    OPTION_TEXT("category", "WORD",
                "judge the result only by the thresholds of this category, such as quality"),
    OPTION_TEXT("model", "NAME", "leave out the rules that name only other models"),
    CLI_JSON,
};
static const struct cli_exit exits[] = {
    {TALLY_E_INVALID, "the policy has problems, which are printed as file:line:column, or "
                      "--report cannot be recorded as a measured result"},
    {TALLY_E_MALFORMED, "a YAML file is invalid; errors are listed as file:line:column"},
    {TALLY_E_NOT_FOUND, "a file does not exist"},
    {TALLY_E_DENIED, "the result of --report would not pass, or no threshold applies to it"},
};
const struct cli_command command_policy_check = {
    .name = "policy check",
    .arguments = "POLICY",
    CLI_OPTIONS(options),
    .summary = "find ineffective rules, unsatisfiable rules and lock-outs in a policy",
    .description =
        "Examines every combination of event type, subject, environment, tier, kind, data "
        "class and kind of actor that the rules distinguish. With --persons, it also checks "
        "for each combination whether these people could give all required approvals together. "
        "Each person counts once, and people whom a rule excludes do not count.\n\n"
        "A note is not a problem and does not affect the exit status. For example, a note "
        "names the people whose own involvement in a change would leave too few others to "
        "approve it. A warning is a note about a rule that tests for a value which its events "
        "never have, such as a data class outside approval events, or about a duration such as "
        "12m, which means minutes and not months.\n\n"
        "With --report, the command also reads a result as 'tally evaluate' does, and prints "
        "each threshold that applies to its suite, with the value and the outcome. If the file "
        "lacks a metric, a group or a suite, it prints the nearest name. It needs no ledger, "
        "so use it before you publish the policy.",
    .examples = "tally policy check --persons=persons.yaml default.yaml\n"
                "tally policy check --report=results.json acme.yaml",
    CLI_EXITS(exits),
    .arena_size_max = ARENA_SIZE_MAX,
    .run = run,
};
