#include "ledger/answers/metric_rows.h"

#include <string.h>

#include "governance/policy/policy_clauses.h"
#include "governance/policy/policy_thresholds.h"

/* A page of approvals must fit into one response. */
enum { ROWS_SIZE_MAX = 32 * 1024, ROW_OVERHEAD = 64 };

struct table {
    const struct policy_view *view;
    const struct judged_results *judged;
    struct arena *arena;
    struct tally_metric *rows;
    uint32_t count, omitted;
    size_t size;
    bool out_of_memory;
};

static const char *copy_text(struct table *table, const char *text)
{
    const struct bytes copy = arena_copy(table->arena, bytes_of(text, strlen(text)));

    table->out_of_memory |= copy.data == NULL;
    return copy.data == NULL ? "" : (const char *)copy.data;
}

static const char *number_text(struct table *table, const struct decimal *number)
{
    char text[METRIC_NUMBER_SIZE];

    return copy_text(table, metric_number_print(*number, text));
}

static bool same_metric(const struct tally_metric *a, const struct tally_metric *b)
{
    return strcmp(a->name, b->name) == 0 && strcmp(a->group, b->group) == 0 &&
           strcmp(a->suite, b->suite) == 0 && strcmp(a->category, b->category) == 0 &&
           strcmp(a->value, b->value) == 0;
}

/* A row adds nothing if an earlier one shows its value with the same threshold, or with any
 * threshold if it has none. */
static void add_row(struct table *table, const struct policy_result *result,
                    struct tally_metric row)
{
    row.category = policy_word_text(POLICY_WORD_EVIDENCE, result->kind);
    row.suite = result->suite;
    for (uint32_t i = 0; i < table->count; i++) {
        const struct tally_metric *other = &table->rows[i];

        if (same_metric(other, &row) &&
            (row.threshold[0] == '\0' || (strcmp(other->threshold, row.threshold) == 0 &&
                                          strcmp(other->limit, row.limit) == 0 &&
                                          strcmp(other->outcome, row.outcome) == 0)))
            return;
    }
    table->size += ROW_OVERHEAD + strlen(row.suite) + strlen(row.name) + strlen(row.group) +
                   strlen(row.value) + strlen(row.value_in_use) + strlen(row.limit);
    if (table->size > ROWS_SIZE_MAX) {
        table->omitted++;
        return;
    }
    struct tally_metric *rows = arena_grow(table->arena, table->rows, table->count, sizeof row);

    table->out_of_memory |= rows == NULL;
    if (rows == NULL) return;
    rows[table->count++] = row;
    table->rows = rows;
}

static const char *value_text(struct table *table, const struct metric *metric)
{
    return metric == NULL ? "" : number_text(table, &metric->value);
}

static const char *in_use_text(struct table *table, const struct policy_evidence_need *need,
                               const struct policy_result *result, const char *name,
                               const char *group)
{
    const struct policy_result *other = policy_baseline(need, table->view, result, name, group);

    return value_text(table, other == NULL ? NULL : metrics_find(&other->metrics, name, group));
}

/* Every gap misses a negative limit, and the miss names the highest and the lowest group. */
static const char *gap_text(struct table *table, const char *name,
                            const struct metrics *metrics)
{
    const struct threshold negative = {name, "", THRESHOLD_MAX_GAP, {-1, 0}};
    struct threshold_miss miss;
    struct decimal gap;

    if (thresholds_judge(&(struct thresholds){1, &negative}, metrics, NULL, &miss) !=
            THRESHOLD_MISSED ||
        !metric_difference(miss.metric->value, miss.other->value, &gap))
        return "";
    return number_text(table, &gap);
}

static void add_threshold(struct table *table, const struct policy_evidence_need *need,
                          const struct policy_result *result, const struct threshold *threshold)
{
    struct policy_evidence_need one = *need;
    struct threshold_miss miss;
    struct tally_metric row = {
        .name = copy_text(table, metrics_name(&result->metrics, threshold->name)),
        .group = copy_text(table, threshold->group),
        .value_in_use = "",
        .threshold = threshold_kind_name(threshold->kind),
        .limit = number_text(table, &threshold->limit)};

    one.thresholds = (struct thresholds){1, threshold};
    enum threshold_outcome outcome = policy_thresholds_judge(&one, table->view, result, &miss);

    /* An incomplete run neither meets nor misses a threshold. */
    if (table->judged != NULL && policy_result_incomplete(result) &&
        result->verdict < need->at_least)
        outcome = THRESHOLD_LACKING;
    row.outcome = threshold_outcome_name(outcome);
    if (threshold->kind == THRESHOLD_MIN_SAMPLES) {
        const struct decimal samples = {(int64_t)result->metrics.samples, 0};

        row.name = THRESHOLD_SAMPLES;
        row.value = samples.value == 0 ? "" : number_text(table, &samples);
    } else if (threshold->kind == THRESHOLD_MAX_GAP) {
        row.value = gap_text(table, row.name, &result->metrics);
    } else {
        row.value = value_text(
            table, miss.metric != NULL ? miss.metric
                                       : metrics_find(&result->metrics, row.name, row.group));
        row.value_in_use = in_use_text(table, need, result, threshold->name, row.group);
    }
    add_row(table, result, row);
}

/* Does the evaluation represent its kind and suite? Below feature level 5 that is the newest
 * one that is not retracted. */
static bool is_shown(const struct table *table, const struct policy_result *result)
{
    const struct policy_view *view = table->view;

    if (result->kind > POLICY_EVIDENCE_ROBUSTNESS) return false;
    if (table->judged != NULL) return judged_results_decides(table->judged, result->index);
    for (uint32_t i = 0; i < view->results_count; i++) {
        const struct policy_result *other = &view->results[i];

        if (!other->retracted && other->kind == result->kind &&
            strcmp(other->suite, result->suite) == 0 && policy_result_newer(other, result))
            return false;
    }
    return !result->retracted;
}

/* A clause for any suite is shown beside the suites that have its metrics. If none has them, it
 * is shown beside all. */
static void add_clause(struct table *table, const struct policy_evidence_need *need)
{
    const struct policy_view *view = table->view;
    bool shown = false;

    for (int lacking = 0; lacking <= 1 && !shown; lacking++) {
        for (uint32_t i = 0; i < view->results_count; i++) {
            const struct policy_result *result = &view->results[i];

            if (result->kind != need->kind || !is_shown(table, result) ||
                (need->suite[0] != '\0' && strcmp(need->suite, result->suite) != 0) ||
                (!lacking &&
                 policy_thresholds_judge(need, view, result, NULL) == THRESHOLD_LACKING))
                continue;
            shown = true;
            for (uint32_t k = 0; k < need->thresholds.count; k++)
                add_threshold(table, need, result, &need->thresholds.items[k]);
        }
    }
}

static void add_metrics(struct table *table, const struct policy_result *result)
{
    const struct policy_evidence_need anybody = {.suite = ""};

    for (uint32_t i = 0; i < result->metrics.count; i++) {
        const struct metric *metric = &result->metrics.items[i];

        if (table->omitted > 0) { /* spare the search for a row that cannot be shown */
            table->omitted++;
            continue;
        }
        add_row(table, result,
                (struct tally_metric){.name = metric->name,
                                      .group = metric->group,
                                      .value = value_text(table, metric),
                                      .value_in_use = in_use_text(table, &anybody, result,
                                                                  metric->name, metric->group),
                                      .threshold = "",
                                      .limit = "",
                                      .outcome = ""});
    }
}

static void prefer_deciding(const struct table *table, const struct policy_evidence_need *need,
                            struct policy_view *view, enum threshold_outcome *worst)
{
    for (uint32_t i = 0; i < view->results_count; i++) {
        const struct policy_result *result = &view->results[i];

        if (result->kind != need->kind || !is_shown(table, result) ||
            (need->suite[0] != '\0' && strcmp(need->suite, result->suite) != 0))
            continue;
        for (uint32_t k = 0; k < need->thresholds.count; k++) {
            struct policy_evidence_need one = *need;

            one.thresholds = (struct thresholds){1, &need->thresholds.items[k]};
            const enum threshold_outcome outcome =
                policy_thresholds_judge(&one, view, result, NULL);

            if (!threshold_is_relative(one.thresholds.items->kind) ||
                outcome == THRESHOLD_LACKING || outcome < *worst)
                continue;
            *worst = outcome;
            *view = policy_deciding_view(&one, view, result);
        }
    }
}

/* The table has one column for the versions in use. It shows the one that decides the worst
 * outcome of a relative limit. */
static struct policy_view view_to_show(const struct table *table, const struct policy *policy)
{
    const struct policy_view *view = table->view;
    struct policy_view shown = *view;
    enum threshold_outcome worst = THRESHOLD_MET;

    for (uint32_t i = 0; i < policy->rules_count && view->versions_in_use_count > 1; i++) {
        const struct policy_rule *rule = &policy->rules[i];

        for (uint32_t k = 0; k < rule->clauses_count; k++)
            if (rule->clauses[k].type == POLICY_CLAUSE_EVIDENCE &&
                policy_matches(policy, rule, view))
                prefer_deciding(table, &rule->clauses[k].evidence, &shown, &worst);
    }
    return shown;
}

enum tally_err metric_rows_of(const struct policy *policy, const struct policy_view *facts,
                              const struct judged_results *judged, struct arena *arena,
                              struct tally_approval_metrics *ret_metrics)
{
    struct table table = {.view = facts, .judged = judged, .arena = arena};
    const struct policy_view shown = view_to_show(&table, policy), *view = &shown;

    table.view = view;
    for (uint32_t i = 0; i < policy->rules_count; i++) {
        const struct policy_rule *rule = &policy->rules[i];

        for (uint32_t k = 0; k < rule->clauses_count; k++)
            if (rule->clauses[k].type == POLICY_CLAUSE_EVIDENCE &&
                rule->clauses[k].evidence.thresholds.count > 0 &&
                policy_matches(policy, rule, view))
                add_clause(&table, &rule->clauses[k].evidence);
    }
    for (uint32_t i = 0; i < view->results_count; i++)
        if (is_shown(&table, &view->results[i])) add_metrics(&table, &view->results[i]);
    *ret_metrics = (struct tally_approval_metrics){
        .version_in_use = view->version_in_use == NULL ? "" : view->version_in_use,
        .items = table.rows,
        .count = table.count,
        .omitted = table.omitted};
    return table.out_of_memory ? TALLY_E_NO_MEMORY : TALLY_OK;
}
