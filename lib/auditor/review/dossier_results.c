/* Adds the results of a version to its dossier.
 *
 * Which results count or block is decided by the node (ledger/views/judged_results.h), and is
 * only copied here. */
#include <stdio.h>

#include "auditor/review/dossier_work.h"
#include "auditor/review/unjudged_results.h"
#include "base/fail.h"
#include "base/text/text.h"
#include "crypto/hash.h"
#include "formats/event/signed_phrases.h"

enum {
    RESULTS_MAX = 64, /* that represent a suite, or block an approval */
    OTHERS_MAX = 16,
};

/* ---- one result -------------------------------------------------------------------------- */

const char *dossier_decimal(struct decimal number, char to[DOSSIER_DECIMAL_SIZE])
{
    enum { DECIMALS_MAX = 18, LEADING_ZEROS_MAX = 3 };
    const unsigned long long bits = (unsigned long long)number.value;
    const unsigned long long magnitude = number.value < 0 ? 0 - bits : bits;
    const long long decimals = -(long long)number.exponent;
    char digits[DOSSIER_DECIMAL_SIZE];
    const int count = snprintf(digits, sizeof digits, "%llu", magnitude);
    const bool is_tiny = decimals > DECIMALS_MAX && decimals - count > LEADING_ZEROS_MAX;
    struct text text = text_begin(to, DOSSIER_DECIMAL_SIZE);

    if (number.value < 0) text_put(&text, "-");
    if (number.exponent == 0) {
        text_put(&text, "%s", digits);
    } else if (number.exponent > 0 || is_tiny) {
        text_put(&text, "%se%d", digits, (int)number.exponent);
    } else if (count <= decimals) {
        text_put(&text, "0.%0*llu", (int)decimals, magnitude);
    } else {
        const int whole = count - (int)decimals;

        text_put(&text, "%.*s.%s", whole, digits, digits + whole);
    }
    return to;
}

struct dossier_metric *dossier_metric_find(const struct dossier_result *result,
                                           const char *name)
{
    for (size_t i = 0; i < result->metrics_count; i++)
        if (text_same(result->metrics[i].name, name)) return &result->metrics[i];
    return NULL;
}

/* Copies the overall values. If an event repeats a name, the last value is kept. */
static void add_metrics(struct dossier_result *result, const struct metrics *metrics,
                        struct region *region)
{
    for (uint32_t i = 0; i < metrics->count; i++) {
        const struct metric *metric = &metrics->items[i];

        if (metric->group[0] != '\0') continue;
        struct dossier_metric *copy = dossier_metric_find(result, metric->name);

        if (copy == NULL) copy = REGION_PUSH(region, result->metrics, result->metrics_count);
        copy->name = region_strdup(region, metric->name);
        copy->value = metric->value;
    }
}

struct dossier_result dossier_result_of(const struct dossier_work *work,
                                        const struct history_event *item,
                                        const struct tally_version_result *judged)
{
    const struct event *event = &item->event;
    struct dossier_result result = {
        .act = dossier_act_of(item, work->region),
        .version = dossier_other_name(work, event),
    };

    if (event->type == EVENT_RISK_ASSESSED) {
        result.kind = "risk";
        result.recorded = dossier_word(work, event, "tier");
    } else if (event->type == EVENT_ATTESTATION_ATTACHED) {
        result.kind = dossier_word(work, event, "kind");
        result.recorded =
            event_is_compared(event) ? dossier_word(work, event, "verdict") : "not-compared";
    } else {
        result.kind = dossier_word(work, event, "category");
        result.recorded = dossier_word(work, event, "result");
        result.suite = dossier_text(work, event->judged.suite);
        result.suite_digest = event->judged.suite_digest;
        result.samples = event->metrics.samples;
        result.measured_model = dossier_text(work, event->measured_model);
        result.may_be_other_model = signed_phrase_doubts_model(event->measured_model);
        add_metrics(&result, &event->metrics, work->region);
        if (judged != NULL) result.outcome = dossier_text(work, judged->outcome);
    }
    if (judged != NULL) {
        result.artifact = dossier_text(work, judged->artifact);
        result.note = dossier_text(work, judged->note);
        result.counts = judged->counts;
        result.blocks = judged->blocks;
    }
    return result;
}

/* ---- the lists --------------------------------------------------------------------------- */

const struct dossier_result *dossier_result_find(const struct dossier *dossier,
                                                 const char *kind, const char *suite)
{
    for (size_t i = 0; i < dossier->results.count; i++) {
        const struct dossier_result *result = &dossier->results.items[i];

        if (text_same(result->kind, kind) && text_same(result->suite, suite)) return result;
    }
    return NULL;
}

static bool has_result(const struct event *event)
{
    return event->type == EVENT_EVALUATION_RECORDED || event->type == EVENT_RISK_ASSESSED ||
           event->type == EVENT_ATTESTATION_ATTACHED;
}

static const struct dossier_result *result_in(const struct dossier_results *list,
                                              const struct event *event)
{
    for (size_t i = 0; i < list->count; i++)
        if (hash_equal(&list->items[i].act.event, &event->hash)) return &list->items[i];
    return NULL;
}

const char *dossier_ended_failure_note(const struct dossier *dossier,
                                       const struct history_event *item)
{
    const struct event *event = &item->event;

    if (item->index >= dossier->judged_size || !has_result(event)) return NULL;
    const struct dossier_result *listed = result_in(&dossier->results, event);
    struct event stated = *event;

    if (listed == NULL) listed = result_in(&dossier->other_results, event);
    if (listed != NULL && listed->blocks) return NULL;
    stated.metrics.count = 0; /* only the node knows whether they miss a limit */
    if (!event_is_stop(&stated) && (listed == NULL || !text_same(listed->outcome, "failed")))
        return NULL;
    return text_same(event->subject, dossier->version)
               ? "this failure is no longer open"
               : "this failure does not block the reviewed version";
}

/* Appends a result to the list. Its record is read from the node unless `history` has it. */
static enum tally_err add_result(struct dossier_work *work, const struct history *history,
                                 const struct tally_version_result *judged,
                                 struct dossier_results *list)
{
    const struct tally_log_query query = {.from = judged->index, .to = judged->index + 1};
    const struct history_event *item = NULL;
    struct history found = {.count = 0};
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; i < history->count && item == NULL; i++)
        if (history->events[i].index == judged->index) item = &history->events[i];
    if (item == NULL)
        err = history_query(work->records.cluster, &query, work->records.arena, &found,
                            work->records.diag);
    if (err != TALLY_OK) return err;
    if (found.count == 1) item = found.events; /* the node may not have the record yet */
    if (item == NULL || !has_result(&item->event))
        return fail(work->records.diag, TALLY_E_BUSY,
                    "the node has no result in record %llu; try again",
                    (unsigned long long)judged->index);
    REGION_APPEND(work->region, list->items, list->count,
                  dossier_result_of(work, item, judged));
    return TALLY_OK;
}

/* Reads the version's newest results and those that a request would name, for a node that has
 * judged none. The history also gets the version's other events. */
static enum tally_err read_unjudged(struct dossier_work *work,
                                    const struct tally_approvals_result *known,
                                    struct history *ret_history)
{
    enum { SEARCHED_MAX = 256 };
    const struct records records = work->records;
    const struct history_search results = {work->dossier->version, .types = SEARCH_RESULTS};
    bool cut = false;
    enum tally_err err = search_without_results(records.cluster, results.subject, records.arena,
                                                ret_history, records.diag);

    if (err == TALLY_OK) err = records_add(records, &results, SEARCHED_MAX, ret_history, &cut);
    if (err == TALLY_OK && history_newest(ret_history, EVENT_VERSION_REGISTERED) == NULL)
        return fail(records.diag, TALLY_E_BUSY, "the node has no registration of %s; try again",
                    results.subject);
    if (!cut) return err;
    for (size_t i = 0; i < known->results_count && err == TALLY_OK; i++)
        err =
            search_add_event(records.cluster, (const struct tally_hash *)known->results[i].data,
                             records.arena, ret_history, records.diag);
    dossier_limit(work,
                  "superseded results before the newest %d were not counted; see 'tally log'",
                  SEARCHED_MAX);
    return err;
}

static void reverse(struct dossier_results *results)
{
    for (size_t i = 0; i < results->count / 2; i++) {
        struct dossier_result *opposite = &results->items[results->count - 1 - i];
        const struct dossier_result kept = results->items[i];

        results->items[i] = *opposite;
        *opposite = kept;
    }
}

enum tally_err dossier_results_add(struct dossier_work *work)
{
    struct dossier *dossier = work->dossier;
    const struct tally_approvals_result *known = work->known;
    struct tally_approvals_result own = {.judged_count = 0};
    struct history history = {0};
    size_t important_left = RESULTS_MAX, others_left = OTHERS_MAX;
    enum tally_err err = TALLY_OK;

    if (known->judged_count == 0) {
        err = read_unjudged(work, known, &history);
        if (err == TALLY_OK) err = unjudged_results_list(&history, work->records.arena, &own);
        known = &own;
    }
    /* The node lists the newest first, so the limits leave out the oldest. */
    for (size_t i = 0; i < known->judged_count && err == TALLY_OK; i++) {
        const struct tally_version_result *judged = &known->judged[i];
        const bool is_important = judged->deciding || judged->blocks || judged->counts;
        size_t *left = is_important ? &important_left : &others_left;

        if (*left == 0) {
            dossier->results_omitted++;
            continue;
        }
        --*left;
        err = add_result(work, &history, judged,
                         judged->deciding ? &dossier->results : &dossier->other_results);
        err = cluster_tolerate(work->records.cluster, err);
    }
    if (known != &own && important_left > 0) dossier->judged_size = known->size;
    reverse(&dossier->results);
    reverse(&dossier->other_results);
    return err;
}
