#include "ledger/views/judged_results.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "crypto/hash.h"
#include "governance/eligibility/concerns.h"
#include "governance/policy/policy_clauses.h"
#include "governance/policy/policy_text.h"
#include "governance/policy/policy_thresholds.h"

/* ---- judged results -------------------------------------------------------------------- */

enum { RELATIVES_MAX = 64, NOTE_SIZE_MAX = 400 };

/* Among the results of a suite, the newest one of the highest rank represents it. */
enum rank { RANK_NONE, RANK_OTHER_MODEL, RANK_COPY, RANK_OWN, RANK_COUNTS, RANK_BLOCKS };

struct row {
    struct tally_version_result told;
    const struct result *stored; /* NULL: it is not among the version's results */
    enum rank rank;
};

struct work {
    struct inquiry inquiry;
    const struct policy_view *view; /* NULL: no clause is asked */
    struct terms terms;
    struct concerns concerns;
    struct evidence evidence;
    struct row *rows;
    uint32_t count;
};

/* ---- failures ---- */

static const struct concern *open_failure(const struct work *work, uint64_t index)
{
    for (uint32_t i = 0; i < work->concerns.count; i++) {
        const struct concern *concern = &work->concerns.items[i];

        if (concern->reason == REASON_EVALUATION_FAILED && concern->finding->index == index)
            return concern;
    }
    return NULL;
}

static const char *failure_note(struct work *work, const struct concern *concern)
{
    const char *miss = concern->finding->miss;

    return inquiry_text(&work->inquiry, "it blocks an approval%s%.*s%s",
                        miss[0] == '\0' ? "" : ": ", NOTE_SIZE_MAX, miss,
                        remedy_text(&work->inquiry, &concern->remedy));
}

/* Add the failures of the same weights with other files, and those of source versions. */
static void add_relatives(struct work *work)
{
    const uint32_t most = work->count + RELATIVES_MAX;

    for (uint32_t i = 0; i < work->concerns.count && work->count < most; i++) {
        const struct concern *concern = &work->concerns.items[i];
        bool listed = concern->reason != REASON_EVALUATION_FAILED;

        for (uint32_t k = 0; k < work->count && !listed; k++)
            listed = work->rows[k].told.index == concern->finding->index;
        if (listed) continue;
        const bool own = hash_equal(&concern->finding->root,
                                    &work->concerns.provenance.items[0].registration.root);

        work->rows[work->count++] = (struct row){.told = {.index = concern->finding->index,
                                                          .outcome = "failed",
                                                          .artifact = own ? "" : "relative",
                                                          .note = failure_note(work, concern),
                                                          .blocks = true}};
    }
}

/* Find the newest open failure of the same suite. */
static const struct concern *failure_in_suite(const struct work *work,
                                              const struct result *result)
{
    const struct concern *newest = NULL;

    for (uint32_t i = 0; i < work->concerns.count; i++) {
        const struct concern *concern = &work->concerns.items[i];
        const struct finding *failure = concern->finding;

        if (concern->reason == REASON_EVALUATION_FAILED && failure->detail == result->kind &&
            bytes_equal(text_bytes(failure->label), result->suite) &&
            (newest == NULL || failure->index > newest->finding->index))
            newest = concern;
    }
    return newest;
}

static const char *pass_note(struct work *work, const struct concern *failure, uint64_t index)
{
    const bool by_author = failure->remedy.refused_index == index && failure->remedy.by_author;

    return inquiry_text(&work->inquiry, "it %s the failure in record %" PRIu64 "%s",
                        index < failure->finding->index ? "is older than" : "does not clear",
                        failure->finding->index,
                        by_author ? ", because an author is a party to it" : "");
}

/* ---- clauses ---- */

static const struct policy_result *in_view(const struct work *work, uint64_t index)
{
    for (uint32_t i = 0; work->view != NULL && i < work->view->results_count; i++)
        if (work->view->results[i].index == index) return &work->view->results[i];
    return NULL;
}

static bool is_depended_on(const struct terms *terms, uint64_t index)
{
    for (uint32_t i = 0; i < terms->passes_count; i++)
        if (terms->passes[i].index == index) return true;
    return false;
}

static void ask_clause(struct work *work, const struct policy_evidence_need *need,
                       const struct policy_result *result, struct row *row)
{
    char text[POLICY_TEXT_SIZE];
    const bool fails = policy_evidence_failure(need, work->view, result->suite) == result;

    if (result->measured && result->limits != POLICY_LIMITS_MISSED &&
        policy_evidence_read(need, work->view, result) == READING_PASS)
        row->told.outcome = "passed";
    if (policy_text_refusal(need, work->view, result, text)[0] == '\0') return;
    if (row->told.note[0] == '\0' || (fails && !row->told.blocks))
        row->told.note = inquiry_text(&work->inquiry, "%s, because %.*s",
                                      fails              ? "it blocks an approval"
                                      : row->told.counts ? "not every requirement counts it"
                                                         : "it does not count",
                                      NOTE_SIZE_MAX, text);
    row->told.blocks |= fails;
}

/* Ask every clause that is about the result, or else one that accepts any pass. */
static void ask_clauses(struct work *work, const struct policy_result *result, struct row *row)
{
    const struct requirements *clauses = &work->terms.requirements;
    const struct policy_evidence_need any_pass = {
        .kind = result->kind, .suite = "", .at_least = POLICY_VERDICT_PASSED};
    char text[POLICY_TEXT_SIZE];
    bool asked = false;

    row->told.counts = is_depended_on(&work->terms, result->index);
    if (result->limits == POLICY_LIMITS_MISSED) row->told.outcome = "failed";
    if (result->limits == POLICY_LIMITS_MET && result->measured) row->told.outcome = "passed";
    for (uint32_t i = 0; i < clauses->count; i++) {
        const struct policy_evidence_need *need = clauses->items[i].need;

        if (need == NULL || !policy_evidence_about(need, result)) continue;
        asked = true;
        ask_clause(work, need, result, row);
    }
    if (!asked && !row->told.counts && result->verdict != POLICY_VERDICT_FAILED &&
        policy_evidence_read(&any_pass, work->view, result) != READING_PASS)
        row->told.note = inquiry_text(&work->inquiry, "it does not count, because %s",
                                      policy_text_refusal(&any_pass, work->view, result, text));
}

/* ---- the version's results ---- */

static const char *outcome_of(const struct result *result)
{
    return result->measured ? "measured"
                            : policy_word_text(POLICY_WORD_VERDICT, result->verdict);
}

static enum rank rank_of(const struct work *work, const struct row *row)
{
    if (row->told.blocks) return RANK_BLOCKS;
    if (row->told.counts) return RANK_COUNTS;
    if (row->stored->owning_subject != work->evidence.model) return RANK_OTHER_MODEL;
    return row->told.artifact[0] == '\0' ? RANK_OWN : RANK_COPY;
}

static enum tally_err add_result(struct work *work, const struct result *stored)
{
    const struct tally_hash *root = &work->concerns.provenance.items[0].registration.root;
    const struct concern *failure = open_failure(work, stored->index),
                         *other = failure_in_suite(work, stored);
    const struct policy_result *result = in_view(work, stored->index);
    struct row row = {.told = {.index = stored->index,
                               .outcome = outcome_of(stored),
                               .artifact = hash_equal(&stored->root, root) ? "" : "copy",
                               .note = ""},
                      .stored = stored};
    bool valid = false;
    const enum tally_err err =
        inquiry_pass_counts(&work->inquiry, &stored->event, stored->index, &valid);

    if (result != NULL) ask_clauses(work, result, &row);
    row.told.blocks |= failure != NULL;
    row.rank = rank_of(work, &row);
    if (failure != NULL) {
        row.told.note = failure_note(work, failure);
    } else if (stored->verdict == POLICY_VERDICT_FAILED && !row.told.blocks) {
        row.told.note = "this failure is no longer open";
    } else if (other != NULL && !row.told.blocks &&
               (row.told.counts || other->remedy.refused_index == stored->index)) {
        row.told.counts = false;
        row.told.note = pass_note(work, other, stored->index);
    }
    if (valid || row.told.blocks) work->rows[work->count++] = row;
    return err;
}

static bool same_suite(const struct row *a, const struct row *b)
{
    return a->stored != NULL && b->stored != NULL && a->stored->kind == b->stored->kind &&
           bytes_equal(a->stored->suite, b->stored->suite);
}

/* The rows are sorted. A pass does not count while another result of its suite blocks. */
static void choose(struct work *work, uint32_t at)
{
    struct row *row = &work->rows[at];

    row->told.deciding = row->rank != RANK_NONE;
    for (uint32_t i = 0; i < work->count; i++) {
        const struct row *other = &work->rows[i];

        if (!same_suite(row, other)) continue;
        if (other->rank > row->rank || (other->rank == row->rank && i < at))
            row->told.deciding = false;
        if (!other->told.blocks || !row->told.counts) continue;
        row->told.counts = false;
        if (i != at)
            row->told.note = "it does not count, because another result of its suite fails";
    }
}

static int newest_first(const void *a, const void *b)
{
    const uint64_t one = ((const struct row *)a)->told.index,
                   other = ((const struct row *)b)->told.index;

    return one > other ? -1 : one < other;
}

static enum tally_err read_version(const struct approval_check *checker, const char *version,
                                   struct work *work)
{
    const struct entries *entries = &checker->govern.entries;
    struct registration registration;
    enum tally_err err = registration_get(entries, version, &registration);

    if (err == TALLY_OK && work->view != NULL)
        err = approval_check_terms(checker, &work->terms);
    if (err == TALLY_OK)
        err = concerns_find_for(&work->inquiry, version, &registration, &work->terms,
                                &work->concerns);
    if (err != TALLY_OK) return err;
    return evidence_open(&work->inquiry, &work->concerns.provenance, &work->terms,
                         &work->evidence);
}

enum tally_err judged_results_find(const struct approval_check *checker, const char *version,
                                   bool tried, struct judged_results *ret_results)
{
    struct arena *arena = checker->govern.entries.arena;
    struct work work = {.inquiry = inquiry_of(&checker->govern.entries, &checker->governance,
                                              checker->govern.time_ms),
                        .view = tried ? &checker->facts->view.view : NULL};
    enum tally_err err = read_version(checker, version, &work);

    if (err != TALLY_OK) return err;
    work.rows =
        arena_zalloc(arena, work.evidence.results.count + RELATIVES_MAX, sizeof *work.rows);
    if (work.rows == NULL) return TALLY_E_NO_MEMORY;
    for (uint32_t i = 0; i < work.evidence.results.count && err == TALLY_OK; i++)
        err = add_result(&work, &work.evidence.results.items[i]);
    add_relatives(&work);
    qsort(work.rows, work.count, sizeof *work.rows, newest_first);
    *ret_results = (struct judged_results){
        work.count, arena_zalloc(arena, work.count, sizeof *ret_results->items)};
    if (ret_results->items == NULL) return TALLY_E_NO_MEMORY;
    for (uint32_t i = 0; i < work.count; i++) {
        choose(&work, i);
        ret_results->items[i] = work.rows[i].told;
    }
    return work.inquiry.out_of_memory ? TALLY_E_NO_MEMORY : err;
}

/* Does the result in this record represent its kind and suite? */
static bool judged_results_decides(const struct judged_results *results, uint64_t index)
{
    for (uint32_t i = 0; i < results->count; i++)
        if (results->items[i].index == index) return results->items[i].deciding;
    return false;
}

/* ---- metric rows ----------------------------------------------------------------------- */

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
