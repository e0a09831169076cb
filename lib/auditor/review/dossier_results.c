/* Adds the results of a version to its dossier.
 *
 * Which results count or block is decided by the node (ledger/views/judged_results.h), and is
 * only copied here. If the node has judged none, the version's own records are listed instead.
 *
 * Invariant: the dossier calls a failure ended only if its lists have every open failure up to
 * that record. `judged_size` is 0 unless that is certain. */
#include <stdio.h>

#include "auditor/review/dossier_work.h"
#include "auditor/review/unjudged_results.h"
#include "base/fail.h"
#include "base/scoped.h"
#include "base/text/text.h"
#include "crypto/hash.h"
#include "formats/event/signed_phrases.h"

/* ---- one result -------------------------------------------------------------------------- */

const char *dossier_decimal(struct decimal number, char to[DOSSIER_DECIMAL_SIZE])
{
    constexpr int DECIMALS_MAX = 18;
    constexpr int LEADING_ZEROS_MAX = 3;
    const unsigned long long bits = (unsigned long long)number.value;
    /* The negation is unsigned, because that of the lowest value would overflow. */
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
    return nullptr;
}

static void add_overall_metrics(struct dossier_result *result, const struct metrics *metrics,
                                struct region *region)
{
    for (uint32_t i = 0; i < metrics->count; i++) {
        const struct metric *metric = &metrics->items[i];

        if (metric->group[0] != '\0') continue;
        /* If an event repeats a name, the last value is kept. */
        struct dossier_metric *copy = dossier_metric_find(result, metric->name);

        if (copy == nullptr) copy = REGION_PUSH(region, result->metrics, result->metrics_count);
        copy->name = region_strdup(region, metric->name);
        copy->value = metric->value;
    }
}

static void describe_risk(const struct dossier_work *work, const struct event *event,
                          struct dossier_result *result)
{
    result->kind = "risk";
    result->recorded = dossier_word(work, event, "tier");
}

static void describe_attestation(const struct dossier_work *work, const struct event *event,
                                 struct dossier_result *result)
{
    result->kind = dossier_word(work, event, "kind");
    result->recorded =
        event_is_compared(event) ? dossier_word(work, event, "verdict") : "not-compared";
}

static void describe_evaluation(const struct dossier_work *work, const struct event *event,
                                struct dossier_result *result)
{
    result->kind = dossier_word(work, event, "category");
    result->recorded = dossier_word(work, event, "result");
    result->suite = dossier_text(work, event->judged.suite);
    result->suite_digest = event->judged.suite_digest;
    result->samples = event->metrics.samples;
    result->measured_model = dossier_text(work, event->measured_model);
    result->may_be_other_model = signed_phrase_doubts_model(event->measured_model);
    add_overall_metrics(result, &event->metrics, work->region);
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
        describe_risk(work, event, &result);
    } else if (event->type == EVENT_ATTESTATION_ATTACHED) {
        describe_attestation(work, event, &result);
    } else {
        describe_evaluation(work, event, &result);
        if (judged != nullptr) result.outcome = dossier_text(work, judged->outcome);
    }
    if (judged == nullptr) return result;
    result.artifact = dossier_text(work, judged->artifact);
    result.note = dossier_text(work, judged->note);
    result.counts = judged->counts;
    result.blocks = judged->blocks;
    return result;
}

/* ---- questions to the finished lists ----------------------------------------------------- */

const struct dossier_result *dossier_result_find(const struct dossier *dossier,
                                                 const char *kind, const char *suite)
{
    for (size_t i = 0; i < dossier->results.count; i++) {
        const struct dossier_result *result = &dossier->results.items[i];

        if (text_same(result->kind, kind) && text_same(result->suite, suite)) return result;
    }
    return nullptr;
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
    return nullptr;
}

/* `listed` is the event's result in the dossier, or null. */
static bool is_failure(const struct event *event, const struct dossier_result *listed)
{
    struct event without_metrics = *event;

    if (listed != nullptr && text_same(listed->outcome, "failed")) return true;
    /* Only the node knows whether metrics miss a limit, so only a stated failure remains. */
    without_metrics.metrics.count = 0;
    return event_is_stop(&without_metrics);
}

const char *dossier_ended_failure_note(const struct dossier *dossier,
                                       const struct history_event *item)
{
    const struct event *event = &item->event;

    if (!has_result(event)) return nullptr;
    /* From this record on, a failure may be open although the lists lack it. */
    if (item->index >= dossier->judged_size) return nullptr;
    const struct dossier_result *listed = result_in(&dossier->results, event);

    if (listed == nullptr) listed = result_in(&dossier->other_results, event);
    if (listed != nullptr && listed->blocks) return nullptr;
    if (!is_failure(event, listed)) return nullptr;
    return text_same(event->subject, dossier->version)
               ? "this failure is no longer open"
               : "this failure does not block the reviewed version";
}

/* ---- filling the lists ------------------------------------------------------------------- */

/* The results from which a dossier lists some. */
struct candidates {
    const struct tally_version_result *items; /* the newest first */
    size_t count;
    struct history records; /* those of their records that were already read */
};

/* How many more results the dossier takes. Superseded results have a quota of their own, so
 * that they cannot displace one that matters. */
struct quota {
    size_t important; /* those that represent a suite, count, or block an approval */
    size_t others;
};

static constexpr struct quota FULL_QUOTA = {.important = 64, .others = 16};

/* Returns whether the quota had space for the result. */
static bool quota_take(struct quota *quota, const struct tally_version_result *result)
{
    const bool is_important = result->deciding || result->counts || result->blocks;
    size_t *left = is_important ? &quota->important : &quota->others;

    if (*left == 0) return false;
    *left -= 1;
    return true;
}

static const struct history_event *record_at(const struct history *history, uint64_t index)
{
    for (uint32_t i = 0; i < history->count; i++)
        if (history->events[i].index == index) return &history->events[i];
    return nullptr;
}

/* Finds the record of a result, and asks the node only if `known` lacks it. */
static enum tally_err find_record(struct records records, const struct history *known,
                                  uint64_t index, const struct history_event **ret_item)
{
    const struct history_event *item = record_at(known, index);

    if (item == nullptr) {
        const struct tally_log_query query = {.from = index, .to = index + 1};
        struct history found = {};

        TRY(history_query(records.cluster, &query, records.arena, &found, records.diag));
        if (found.count == 1) item = &found.events[0];
    }
    /* The node that answers now may be behind the one that judged the result. */
    /* cppcheck-suppress invalidLifetime ; the events are in the arena */
    if (item == nullptr || !has_result(&item->event))
        return fail(records.diag, TALLY_E_BUSY,
                    "the node has no result in record %llu; try again",
                    (unsigned long long)index);
    *ret_item = item;
    return TALLY_OK;
}

static enum tally_err add_result(struct dossier_work *work, const struct history *known,
                                 const struct tally_version_result *judged)
{
    struct dossier_results *list =
        judged->deciding ? &work->dossier->results : &work->dossier->other_results;
    const struct history_event *item = nullptr;

    TRY(find_record(work->records, known, judged->index, &item));
    REGION_APPEND(work->region, list->items, list->count,
                  dossier_result_of(work, item, judged));
    return TALLY_OK;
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

static enum tally_err fill_lists(struct dossier_work *work, const struct candidates *candidates,
                                 struct quota *quota)
{
    struct dossier *dossier = work->dossier;

    /* The newest come first, so the quota leaves out the oldest. */
    for (size_t i = 0; i < candidates->count; i++) {
        const struct tally_version_result *result = &candidates->items[i];

        if (!quota_take(quota, result)) {
            dossier->results_omitted++;
            continue;
        }
        /* A rehearsal goes on after an error, so that it finds the reads of all results. */
        TRY(cluster_tolerate(work->records.cluster,
                             add_result(work, &candidates->records, result)));
    }
    reverse(&dossier->results);
    reverse(&dossier->other_results);
    return TALLY_OK;
}

/* ---- the two sources of results ---------------------------------------------------------- */

static enum tally_err add_judged_results(struct dossier_work *work)
{
    const struct tally_approvals_result *known = work->known;
    const struct candidates judged = {.items = known->judged, .count = known->judged_count};
    struct quota quota = FULL_QUOTA;

    TRY(fill_lists(work, &judged, &quota));
    /* If the quota is used up, an open failure may be among the omitted results. */
    if (quota.important > 0) work->dossier->judged_size = known->size;
    return TALLY_OK;
}

/* Reads the version's newest results, and all its other events. */
static enum tally_err read_own_records(struct dossier_work *work, struct history *history)
{
    constexpr int SEARCHED_MAX = 256;
    const struct records records = work->records;
    const char *version = work->dossier->version;
    const struct history_search results = {version, .types = SEARCH_RESULTS};
    bool has_older = false;

    TRY(search_without_results(records.cluster, version, records.arena, history, records.diag));
    TRY(records_add(records, &results, SEARCHED_MAX, history, &has_older));
    if (history_newest(history, EVENT_VERSION_REGISTERED) == nullptr)
        return fail(records.diag, TALLY_E_BUSY, "the node has no registration of %s; try again",
                    version);
    if (!has_older) return TALLY_OK;

    /* The results that a request would name must be listed, however old they are. */
    for (size_t i = 0; i < work->known->results_count; i++) {
        const struct tally_hash *hash = (const struct tally_hash *)work->known->results[i].data;

        TRY(search_add_event(records.cluster, hash, records.arena, history, records.diag));
    }
    dossier_limit(work,
                  "superseded results before the newest %d were not counted; see 'tally log'",
                  SEARCHED_MAX);
    return TALLY_OK;
}

/* Nobody has said which of these failures are open, so `judged_size` stays 0. */
static enum tally_err add_unjudged_results(struct dossier_work *work)
{
    struct history history = {};
    struct tally_approvals_result own = {};
    struct quota quota = FULL_QUOTA;

    TRY(read_own_records(work, &history));
    TRY(unjudged_results_list(&history, work->records.arena, &own));
    const struct candidates unjudged = {own.judged, own.judged_count, history};

    return fill_lists(work, &unjudged, &quota);
}

static void tell_uncompared(struct dossier_work *work, const struct dossier_results *results)
{
    for (size_t i = 0; i < results->count; i++) {
        const struct dossier_result *result = &results->items[i];

        if (signed_phrase_waives_tests(result->measured_model))
            dossier_limit(work,
                          "a result of %s may be on training data, because the "
                          "comparison of its tests was waived or impossible",
                          result->suite);
    }
}

enum tally_err dossier_results_add(struct dossier_work *work)
{
    /* Below feature level 5, a node judges no result. */
    if (work->known->judged_count == 0) return add_unjudged_results(work);
    TRY(add_judged_results(work));
    tell_uncompared(work, &work->dossier->results);
    tell_uncompared(work, &work->dossier->other_results);
    return TALLY_OK;
}
