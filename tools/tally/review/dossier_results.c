/* Adds the results of a version to its dossier, and the history of its weights.
 *
 * Which results count or block is decided by the node (ledger/views/judged_results.h), and is
 * only copied here. The node judges only the results that can count, and only by the policy.
 * The history of runs also marks the misses of a retracted run, of a run under another name,
 * and of a recipe's thresholds, so that repeating a test until it passes is visible. Those
 * marks use the node's limits and thresholds_judge(), and never make a result count. */
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/fail.h"
#include "base/map.h"
#include "base/text/out_values.h"
#include "client/older/results.h"
#include "crypto/hash.h"
#include "formats/event/event_values.h"
#include "formats/event/hosted.h"
#include "formats/event/json/event_json.h"
#include "governance/state/subject.h"
#include "output/out.h"
#include "review/dossier_work.h"

#define RECORDED_AS_FAILED "the result was recorded as failed"

/* ---- the results that the node has judged ------------------------------------------------ */

enum {
    RESULTS_MAX = 64, /* that represent a suite, or block an approval */
    OTHERS_MAX = 16,
};

void dossier_decimal(const json_t *decimal, char to[DOSSIER_DECIMAL_SIZE])
{
    const json_int_t value = out_number_in(decimal, "value");
    const json_int_t exponent = out_number_in(decimal, "exponent");
    char digits[64];
    const int count =
        snprintf(digits, sizeof digits, "%lld", (long long)value) - (value < 0 ? 1 : 0);

    if (exponent >= 0 || (exponent < -18 && count + exponent < -3)) {
        (void)snprintf(to, DOSSIER_DECIMAL_SIZE, exponent == 0 ? "%lld" : "%llde%lld",
                       (long long)value, (long long)exponent);
        return;
    }
    const int decimals = (int)-exponent;
    const int size = snprintf(digits, sizeof digits, "%0*lld", decimals + 1,
                              value < 0 ? -(long long)value : (long long)value);
    (void)snprintf(to, DOSSIER_DECIMAL_SIZE, "%s%.*s.%s", value < 0 ? "-" : "", size - decimals,
                   digits, digits + size - decimals);
}

static json_t *metrics_of(const json_t *payload)
{
    json_t *metrics = json_object();
    char text[DOSSIER_DECIMAL_SIZE];

    JSON_EACH (json_object_get(payload, "metrics"), metric) {
        if (json_object_get(metric, "group") != NULL) continue; /* only the overall values */
        dossier_decimal(json_object_get(metric, "value"), text);
        out_set_text(metrics, out_text_or_null(metric, "name"), text);
    }
    return metrics;
}

/* A field that the event leaves out is not in its JSON, and so is not copied. */
#define COPY_DETAIL(type, key, ...)                                                            \
    (void)json_object_set(result, key, json_object_get(payload, key))

/* Return a RESULT. `judged` is NULL unless the node has judged it. */
static json_t *result_of(struct dossier_work *work, const struct history_event *item,
                         const struct tally_version_result *judged)
{
    const struct event *event = &item->event;
    const bool assesses = event->type == EVENT_RISK_ASSESSED;
    const bool attests = event->type == EVENT_ATTESTATION_ATTACHED;
    json_t *payload = event_json_payload(event, work->records.arena);
    json_t *result = dossier_act(item);

    out_set_text(result, "kind",
                 assesses ? "risk"
                          : event_value_text(event->bytes, attests ? "kind" : "category",
                                             work->records.arena));
    out_set_text(result, "suite", event->judged.suite);
    DOSSIER_RESULT_DETAILS(COPY_DETAIL);
    if (event->type == EVENT_EVALUATION_RECORDED)
        out_put(result, "suite_digest", out_json_hash(event->judged.suite_digest.bytes));
    out_set_text(result, "result",
                 event_value_text(event->bytes,
                                  assesses  ? "tier"
                                  : attests ? "verdict"
                                            : "result",
                                  work->records.arena));
    if (attests && !event_is_compared(event)) out_set_text(result, "result", "not-compared");
    out_put(result, "metrics", metrics_of(payload));
    json_decref(payload);
    if (strcmp(item->event.subject, out_text_in(work->dossier, "version")) != 0)
        out_set_text(result, "version", item->event.subject);
    if (judged == NULL) return result;
    out_set_text(result, "artifact", judged->artifact);
    out_set_text(result, "note", judged->note);
    if (item->event.type == EVENT_EVALUATION_RECORDED)
        out_set_text(result, "outcome", judged->outcome);
    if (judged->counts) out_put(result, "counts", json_true());
    if (judged->blocks) out_put(result, "blocks", json_true());
    return result;
}

static bool has_result(const struct event *event)
{
    return event->type == EVENT_EVALUATION_RECORDED || event->type == EVENT_RISK_ASSESSED ||
           event->type == EVENT_ATTESTATION_ATTACHED;
}

static enum tally_err add_result(struct dossier_work *work, const struct history *history,
                                 const struct tally_version_result *judged, json_t *list)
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
    (void)json_array_insert_new(list, 0, result_of(work, item, judged));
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
    const struct history_search results = {out_text_in(work->dossier, "version"),
                                           .types = SEARCH_RESULTS};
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
    dossier_limit(work->dossier,
                  "superseded results before the newest %d were not counted; see 'tally log'",
                  SEARCHED_MAX);
    return err;
}

enum tally_err dossier_results_add(struct dossier_work *work,
                                   const struct tally_approvals_result *known)
{
    struct tally_approvals_result own = {.judged_count = 0};
    struct history history = {0};
    json_t *results = json_array(), *others = json_array();
    uint32_t important = 0, further = 0, omitted = 0;
    enum tally_err err = TALLY_OK;

    if (known->judged_count == 0) {
        err = read_unjudged(work, known, &history);
        if (err == TALLY_OK) err = older_results_list(&history, work->records.arena, &own);
        known = &own;
    }
    for (size_t i = 0; i < known->judged_count && err == TALLY_OK; i++) {
        const struct tally_version_result *judged = &known->judged[i];
        const bool fits = judged->deciding || judged->blocks || judged->counts
                              ? important++ < RESULTS_MAX
                              : further++ < OTHERS_MAX;

        if (fits) err = add_result(work, &history, judged, judged->deciding ? results : others);
        omitted += !fits;
    }
    out_put(work->dossier, "results", results);
    out_put(work->dossier, "other_results", others);
    if (omitted > 0) out_put(work->dossier, "results_omitted", json_integer(omitted));
    return err;
}

/* ---- runs -------------------------------------------------------------------------------- */

enum { SUITES_MAX = 64, RUNS_MAX = 32, RECIPES_MAX = 16 };

/* A run or a setback, and the name under which it was recorded. */
struct recorded {
    const struct history_event *item;
    const struct dossier_name *name;
};

struct runs {
    struct dossier_work *work;
    const struct dossier_name *own;
    const struct tally_approvals_result *known;
    char model[LIMIT_SUBJECT_SIZE + 1]; /* its name */
    MAP_OF(bool) proposed;              /* the subjects of the recipes that cover the model */
    const struct event *recipes[RECIPES_MAX];
    size_t recipes_count;
    const struct recent_runs *recent; /* of each name */
    size_t names_count;
    /* Of the suite that is being listed: */
    const char *kind;
    struct tally_hash compared; /* the tests in which the node has compared the values */
};

static enum tally_err take_recipe(void *context, const struct history_event *item)
{
    struct runs *runs = context;

    if (recipe_patterns_match(&item->event.recipe.models, runs->model, runs->model) &&
        MAP_PUT(runs->work->records.arena, &runs->proposed, item->event.subject) == NULL)
        return TALLY_E_NO_MEMORY;
    return TALLY_OK;
}

/* Takes each proposal under this name that somebody has approved. One that was withdrawn later
 * still explains why an earlier run was a miss. */
static enum tally_err read_recipe(struct runs *runs, const char *subject, bool *cut)
{
    const struct dossier_work *work = runs->work;
    const struct event *last = NULL;
    struct history history;
    const enum tally_err err = history_read(work->records.cluster, subject, 0,
                                            work->records.arena, &history, work->records.diag);

    for (uint32_t i = history.count; err == TALLY_OK && i > 0; i--) {
        const struct event *event = &history.events[i - 1].event;
        const struct history_event *proposal =
            event->type == EVENT_RECIPE_APPROVED
                ? history_find(&history, &event->recipe_answer.proposal)
                : NULL;

        if (proposal == NULL || &proposal->event == last ||
            proposal->event.type != EVENT_RECIPE_PROPOSED ||
            !recipe_patterns_match(&proposal->event.recipe.models, runs->model, runs->model))
            continue;
        last = &proposal->event;
        if (runs->recipes_count == RECIPES_MAX)
            *cut = true;
        else
            runs->recipes[runs->recipes_count++] = last;
    }
    return err;
}

static enum tally_err read_recipes(struct runs *runs)
{
    const char *model = runs->own->registered->subject + strlen("model/");
    const struct history_search proposals = {.types = SEARCH_TYPES(EVENT_RECIPE_PROPOSED)};
    bool cut = false;

    (void)snprintf(runs->model, sizeof runs->model, "%.*s", (int)strcspn(model, "/"), model);
    enum tally_err err = records_scan(runs->work->records, proposals, take_recipe, runs, &cut);

    MAP_EACH (&runs->proposed, recipe)
        if (err == TALLY_OK) err = read_recipe(runs, map_key(recipe), &cut);
    if (cut) dossier_limit(runs->work->dossier, "the runs were not compared with every recipe");
    return err;
}

/* ---- runs: misses ------------------------------------------------------------------------ */

/* Returns the node's row number `at` of all its tables of metrics, or NULL after the last. */
static const struct tally_metric *row_at(const struct tally_approvals_result *known, size_t at)
{
    for (size_t i = 0; known->metrics != NULL && i < known->approvals_count; i++) {
        if (at < known->metrics[i].count) return &known->metrics[i].items[at];
        at -= known->metrics[i].count;
    }
    return NULL;
}

static bool is_about(const struct runs *runs, const struct tally_metric *row,
                     const struct event *event)
{
    return strcmp(row->category, runs->kind) == 0 &&
           strcmp(row->suite, event->judged.suite) == 0;
}

/* A relative limit is judged only if the node has the value in use for the same tests. */
static json_t *miss_of(const struct runs *runs, const struct event *event,
                       const struct threshold *threshold, const char *whose)
{
    struct metric in_use = {.name = metrics_name(&event->metrics, threshold->name),
                            .group = threshold->group};
    struct metrics baseline = {.items = &in_use};
    const struct tally_metric *row = NULL;
    struct threshold_miss miss;
    char text[THRESHOLD_TEXT_SIZE];

    for (size_t i = 0; baseline.count == 0 && (row = row_at(runs->known, i)) != NULL; i++)
        baseline.count = is_about(runs, row, event) && strcmp(row->threshold, "max_gap") != 0 &&
                         hash_equal(&event->judged.suite_digest, &runs->compared) &&
                         strcmp(metrics_name(&event->metrics, row->name), in_use.name) == 0 &&
                         strcmp(row->group, in_use.group) == 0 &&
                         metric_number_parse(row->value_in_use, &in_use.value);
    if (thresholds_judge(&(struct thresholds){1, threshold}, &event->metrics, &baseline,
                         &miss) != THRESHOLD_MISSED)
        return NULL;
    return json_sprintf("%s (%s)", threshold_miss_text(&miss, text), whose);
}

static json_t *miss_of_policy(const struct runs *runs, const struct event *event)
{
    const struct tally_metric *row = NULL;
    json_t *miss = NULL;

    for (size_t i = 0; miss == NULL && (row = row_at(runs->known, i)) != NULL; i++) {
        struct threshold threshold = {.name = row->name, .group = row->group};

        if (!is_about(runs, row, event) || !metric_number_parse(row->limit, &threshold.limit))
            continue;
        for (int kind = THRESHOLD_AT_LEAST; kind <= THRESHOLD_MAX_RISE && miss == NULL;
             kind++) {
            threshold.kind = (enum threshold_kind)kind;
            if (strcmp(threshold_kind_name(threshold.kind), row->threshold) == 0)
                miss = miss_of(runs, event, &threshold, "the policy");
        }
    }
    return miss;
}

static json_t *miss_of_recipe(const struct runs *runs, const struct event *event,
                              const struct event *recipe)
{
    json_t *miss = NULL;

    for (uint32_t i = 0; i < recipe->recipe.suites_count; i++) {
        const struct recipe_suite *suite = &recipe->recipe.suites[i];

        if (suite->category != event->judged.kind ||
            strcmp(suite->suite, event->judged.suite) != 0 ||
            !hash_equal(&suite->digest, &event->judged.suite_digest))
            continue;
        for (uint32_t k = 0; k < suite->thresholds.count && miss == NULL; k++)
            miss = miss_of(runs, event, &suite->thresholds.items[k], recipe->subject);
    }
    return miss;
}

static bool is_too_small(const struct tally_version_result *judged, const char *recorded)
{
    return judged != NULL && strcmp(judged->outcome, "inconclusive") == 0 &&
           strcmp(recorded, "inconclusive") != 0;
}

/* Returns why a run is a miss, or NULL. */
static json_t *why_missed(const struct runs *runs, const struct event *event,
                          const struct tally_version_result *judged, const char *recorded)
{
    json_t *miss = miss_of_policy(runs, event);

    for (size_t i = 0; i < runs->recipes_count && miss == NULL; i++)
        miss = miss_of_recipe(runs, event, runs->recipes[i]);
    if (miss != NULL && is_too_small(judged, recorded)) {
        json_t *whole = json_sprintf("%s, on too few samples to fail", json_string_value(miss));

        json_decref(miss);
        return whole;
    }
    if (miss != NULL) return miss;
    if (strcmp(recorded, "failed") == 0) return json_string(RECORDED_AS_FAILED);
    return judged != NULL && strcmp(judged->outcome, "failed") == 0
               ? json_string("the ledger counts the result as failed")
               : NULL;
}

/* ---- runs: the list ---------------------------------------------------------------------- */

static const struct tally_version_result *judged_at(const struct runs *runs, uint64_t index)
{
    for (size_t i = 0; i < runs->known->judged_count; i++)
        if (runs->known->judged[i].index == index) return &runs->known->judged[i];
    return NULL;
}

static const struct history_event *retraction_of(const struct recorded *run)
{
    for (uint32_t i = 0; i < run->name->history.count; i++) {
        const struct history_event *item = &run->name->history.events[i];
        const struct event_ref *ref = item->event.type == EVENT_EVALUATION_RETRACTED
                                          ? event_ref(&item->event, REL_CORRECTS)
                                          : NULL;

        if (ref != NULL && hash_equal(&ref->event_hash, &run->item->event.hash)) return item;
    }
    return NULL;
}

static const struct tally_hash *root_of(const struct dossier_name *name)
{
    return &event_artifact(name->registered, "adapter")->manifest_root;
}

static json_t *run_of(const struct runs *runs, const struct recorded *run, json_t *miss)
{
    const struct tally_version_result *judged = judged_at(runs, run->item->index);
    const struct history_event *retraction = retraction_of(run);
    json_t *row = result_of(runs->work, run->item, judged);

    if (judged == NULL && !hash_equal(root_of(run->name), root_of(runs->own)))
        out_set_text(row, "artifact", "relative");
    if (miss != NULL) (void)json_object_set(row, "missed", miss);
    if (retraction != NULL)
        out_put(row, "retracted", dossier_decision(retraction, runs->work->records.arena));
    return row;
}

/* Is it a run that can stand for this version, and that somebody may take for a pass? */
static bool may_pass(const struct runs *runs, const struct recorded *run, const char *recorded)
{
    return (strcmp(recorded, "passed") == 0 || strcmp(recorded, "measured") == 0) &&
           (hash_equal(root_of(run->name), root_of(runs->own)) ||
            run->name->registered == runs->work->source ||
            judged_at(runs, run->item->index) != NULL) &&
           retraction_of(run) == NULL &&
           !is_too_small(judged_at(runs, run->item->index), recorded);
}

/* May the suite have older runs that were not read? */
static bool is_partial(const struct runs *runs, const char *suite)
{
    for (size_t i = 0; i < runs->names_count; i++)
        if (runs->recent[i].cut && json_object_get(runs->recent[i].complete, suite) == NULL)
            return true;
    return false;
}

static json_t *suite_of(struct runs *runs, const struct recorded *list, uint32_t count)
{
    const struct event *first = &list[0].item->event;
    const char *kind = event_value_text(first->bytes, "category", runs->work->records.arena);
    const uint32_t omitted = count > RUNS_MAX ? count - RUNS_MAX : 0;
    json_t *rows = json_array(), *last_miss = NULL;
    int misses = 0;
    bool passed_after = false;

    runs->kind = kind == NULL ? "" : kind;
    /* The node's table of metrics is about the result that represents the suite. */
    runs->compared = (struct tally_hash){{0}};
    JSON_EACH (json_object_get(runs->work->dossier, "results"), result)
        if (out_is(result, "kind", runs->kind) && out_is(result, "suite", first->judged.suite))
            (void)out_hash_in(result, "suite_digest", &runs->compared);
    for (uint32_t i = 0; i < count; i++) {
        const struct event *event = &list[i].item->event;
        const char *word = event_value_text(event->bytes, "result", runs->work->records.arena);
        const char *recorded = word == NULL ? "" : word;
        json_t *miss = why_missed(runs, event, judged_at(runs, list[i].item->index), recorded);

        if (i >= omitted) out_push(rows, run_of(runs, &list[i], miss));
        if (miss == NULL) {
            passed_after |= misses > 0 && may_pass(runs, &list[i], recorded);
            continue;
        }
        misses++;
        json_decref(last_miss);
        last_miss = miss;
    }
    return json_pack("{s:s, s:s, s:i, s:o*, s:b, s:i, s:o*, s:o}", "kind", runs->kind, "suite",
                     first->judged.suite, "misses", misses, "last_miss", last_miss,
                     "passed_after_misses", passed_after, "omitted", (int)omitted, "partial",
                     is_partial(runs, first->judged.suite) ? json_true() : NULL, "runs", rows);
}

static int suite_order(const struct recorded *a, const struct recorded *b)
{
    const struct event *one = &a->item->event, *other = &b->item->event;

    if (one->judged.kind != other->judged.kind)
        return one->judged.kind < other->judged.kind ? -1 : 1;
    return strcmp(one->judged.suite, other->judged.suite);
}

static int oldest_first(const void *a, const void *b)
{
    const struct recorded *one = a, *other = b;

    return one->item->index < other->item->index ? -1 : one->item->index > other->item->index;
}

static int run_order(const void *a, const void *b)
{
    const int order = suite_order(a, b);

    return order != 0 ? order : oldest_first(a, b);
}

/* Beyond the limit, a suite is still listed if it has a miss. */
static void add_suites(struct runs *runs, const struct recorded *list, uint32_t count)
{
    json_t *dossier = runs->work->dossier;
    uint32_t omitted = 0;

    for (uint32_t start = 0, end = 0; start < count; start = end) {
        while (end < count && suite_order(&list[start], &list[end]) == 0) end++;
        json_t *suite = suite_of(runs, &list[start], end - start);
        const size_t most =
            json_object_get(suite, "last_miss") == NULL ? SUITES_MAX : 2 * SUITES_MAX;

        if (json_array_size(json_object_get(dossier, "runs")) < most)
            out_append(dossier, "runs", json_incref(suite));
        else
            omitted++;
        json_decref(suite);
    }
    if (omitted > 0)
        dossier_limit(dossier, "the history omits %u suite%s; see 'tally log'", omitted,
                      omitted == 1 ? "" : "s");
}

void dossier_warn(const json_t *dossier, json_t *warnings)
{
    JSON_EACH (json_object_get(dossier, "runs"), suite) {
        const long long misses = out_number_in(suite, "misses");
        const bool has_cause = !out_is(suite, "last_miss", RECORDED_AS_FAILED);

        if (!out_true_in(suite, "passed_after_misses")) continue;
        out_push_pack(warnings, "{s:s, s:o}", "type", "passed_after_misses", "text",
                      json_sprintf("the %s suite %s was run again after a miss; these weights "
                                   "did not pass it in %s%lld run%s%s%s",
                                   out_text_in(suite, "kind"), out_text_in(suite, "suite"),
                                   out_true_in(suite, "partial") ? "at least " : "", misses,
                                   misses == 1 ? "" : "s",
                                   !has_cause    ? ""
                                   : misses == 1 ? ", in which "
                                                 : "; in the latest of them, ",
                                   has_cause ? out_text_in(suite, "last_miss") : ""));
    }
}

enum { NAMES_MAX = 32, SETBACKS_MAX = 32 };

/* ---- other names of the same weights ----------------------------------------------------- */

struct search {
    const struct event *own;
    json_t *found; /* version -> the index of its registration */
};

/* Applications on one hosted model share its identifier, but no findings or results. */
static bool is_application(const struct event *own)
{
    struct hosted hosted;

    return event_is_hosted(own) && hosted_parse(own->hosted, &hosted, NULL) == TALLY_OK &&
           !hosted.is_tuned;
}

static bool is_same(const struct event *other, const struct event *own)
{
    if (own == NULL || !compare_same_weights(other, own)) return false;
    if (!is_application(own) || hash_equal(&other->files_root, &own->files_root)) return true;
    const struct tally_hash *contents = &event_own_artifact(own)->contents;

    return !hash_is_zero(contents) &&
           hash_equal(contents, &event_own_artifact(other)->contents);
}

static enum tally_err take_same(void *context, const struct history_event *item)
{
    const struct search *search = context;

    if (strcmp(item->event.subject, search->own->subject) != 0 &&
        is_same(&item->event, search->own))
        out_put(search->found, item->event.subject, json_integer((json_int_t)item->index));
    return TALLY_OK;
}

/* Every version for which is_same() holds has one of these terms. */
static struct event_terms terms_of_same(const struct event *own, struct arena *arena)
{
    const struct event_artifact *artifact = event_own_artifact(own);
    const bool by_files = is_application(own);
    const struct tally_hash *digest = by_files ? &artifact->contents : &artifact->weights;
    struct event_terms terms = {0};

    event_terms_add(&terms, arena, term_of_digest(&artifact->manifest_root));
    if (!hash_is_zero(digest)) event_terms_add(&terms, arena, term_of_digest(digest));
    if (by_files)
        event_terms_add(&terms, arena, term_of_digest(&own->files_root));
    else if (artifact->primary_count > 0)
        event_terms_add(&terms, arena, term_of_digest(&artifact->digests[0]));
    return terms;
}

static enum tally_err find_names(struct dossier_work *work, struct search *search)
{
    if (search->own == NULL) return TALLY_OK;
    const struct event_terms terms = terms_of_same(search->own, work->records.arena);
    const struct history_search versions = {.types = SEARCH_TYPES(EVENT_VERSION_REGISTERED),
                                            .terms = &terms};
    bool cut = false;
    const enum tally_err err = records_scan(work->records, versions, take_same, search, &cut);

    if (cut)
        dossier_limit(work->dossier,
                      "only the newest %d versions with some of these weights were searched, "
                      "so the history may be incomplete",
                      RECORDS_SCAN_MAX);
    return err;
}

static const char *newest_of(json_t *found)
{
    const char *version = NULL, *newest = NULL;
    json_t *index = NULL;

    json_object_foreach(found, version, index)
    {
        if (newest == NULL || json_integer_value(index) > out_number_in(found, newest))
            newest = version;
    }
    return newest;
}

static void add_name(struct dossier_work *work, const struct dossier_name *name)
{
    out_append(work->dossier, "same_weights",
               json_pack("{s:s, s:o}", "version", name->registered->subject, "manifest_root",
                         out_json_hash(root_of(name)->bytes)));
}

/* Appends the other names of the last element of `names`. */
static enum tally_err read_names(struct dossier_work *work, struct dossier_name *names,
                                 size_t *count)
{
    struct search search = {names[*count - 1].registered, json_object()};
    enum tally_err err = find_names(work, &search);

    while (err == TALLY_OK && json_object_size(search.found) > 0 && *count <= NAMES_MAX) {
        const char *version = newest_of(search.found);
        struct dossier_name *name = &names[*count];

        err = records_of_subject(work->records, version, &name->history, &name->registered);
        (void)json_object_del(search.found, version);
        if (err != TALLY_OK || name->registered == NULL ||
            !is_same(name->registered, search.own))
            continue;
        add_name(work, name);
        ++*count;
    }
    if (json_object_size(search.found) > 0)
        dossier_limit(
            work->dossier, "the history omits %zu older version%s with the same weights",
            json_object_size(search.found), json_object_size(search.found) == 1 ? "" : "s");
    json_decref(search.found);
    return err;
}

/* ---- setbacks ---------------------------------------------------------------------------- */

static bool is_setback(const struct event *event)
{
    return event->type == EVENT_APPROVAL_REJECTED || event->type == EVENT_APPROVAL_WITHDRAWN ||
           event->type == EVENT_VERSION_QUARANTINED || event->type == EVENT_VERSION_REVOKED;
}

static json_t *setback_of(struct dossier_work *work, const struct recorded *setback)
{
    const struct history *history = &setback->name->history;
    const struct event *event = &setback->item->event;
    const struct tally_hash *hash = history_answered(event);
    const struct history_event *ended = hash == NULL ? NULL : history_find(history, hash);
    const bool of_request = ended != NULL && ended->event.type == EVENT_APPROVAL_REQUESTED;
    json_t *row = dossier_act(setback->item);

    out_set_text(row, "type",
                 event->type == EVENT_APPROVAL_REJECTED     ? "rejected"
                 : event->type == EVENT_VERSION_QUARANTINED ? "quarantined"
                 : event->type == EVENT_VERSION_REVOKED     ? "revoked"
                 : of_request                               ? "request_withdrawn"
                                                            : "approval_withdrawn");
    out_set_text(row, "cause", event_value_text(event->bytes, "cause", work->records.arena));
    if (ended != NULL) out_set_text(row, "environment", ended->event.environment);
    if (strcmp(event->subject, out_text_in(work->dossier, "version")) != 0)
        out_set_text(row, "version", event->subject);
    for (uint32_t i = 0; i < history->count; i++) {
        const struct history_event *item = &history->events[i];

        if (item->event.type == EVENT_VERSION_RELEASED &&
            hash_equal(history_answered(&item->event), &event->hash))
            out_put(row, "released", dossier_act(item));
    }
    return row;
}

static enum tally_err add_setbacks(struct dossier_work *work, const struct dossier_name *names,
                                   size_t names_count)
{
    struct recorded *list = NULL;
    uint32_t count = 0;

    for (const struct dossier_name *name = names; name < names + names_count; name++) {
        for (uint32_t i = 0; i < name->history.count; i++) {
            const struct recorded found = {&name->history.events[i], name};

            if (is_setback(&found.item->event) &&
                ARENA_APPEND(work->records.arena, list, count, found) != TALLY_OK)
                return TALLY_E_NO_MEMORY;
        }
    }
    const uint32_t omitted = count > SETBACKS_MAX ? count - SETBACKS_MAX : 0;

    if (count > 1) qsort(list, count, sizeof *list, oldest_first);
    out_put(work->dossier, "setbacks", json_array());
    for (uint32_t i = omitted; i < count; i++)
        out_append(work->dossier, "setbacks", setback_of(work, &list[i]));
    if (omitted > 0)
        dossier_limit(work->dossier,
                      "only the newest %d of %u rejections, withdrawals and "
                      "quarantines are listed",
                      SETBACKS_MAX, count);
    return TALLY_OK;
}

/* Adds `runs`. The first name is the version's own. */
static enum tally_err add_runs(struct dossier_work *work, const struct dossier_name *names,
                               size_t names_count, const struct tally_approvals_result *known)
{
    enum { OWN_RUNS_MAX = 256, OTHER_RUNS_MAX = 64 };
    struct recent_runs recent[2 + NAMES_MAX] = {0};
    struct runs runs = {.work = work,
                        .own = names,
                        .known = known,
                        .recent = recent,
                        .names_count = names_count};
    struct recorded *list = NULL;
    uint32_t count = 0;
    bool cut = false;
    enum tally_err err = TALLY_OK;

    for (size_t k = 0; k < names_count && err == TALLY_OK; k++) {
        err = recent_runs_read(work, &names[k], known, k == 0 ? OWN_RUNS_MAX : OTHER_RUNS_MAX,
                               &recent[k]);
        cut |= recent[k].cut;
        for (uint32_t i = 0; i < recent[k].history.count && err == TALLY_OK; i++) {
            const struct recorded found = {&recent[k].history.events[i], &names[k]};

            if (found.item->event.type == EVENT_EVALUATION_RECORDED &&
                hash_equal(&found.item->event.judged.manifest_root, root_of(found.name)))
                err = ARENA_APPEND(work->records.arena, list, count, found);
        }
    }
    out_put(work->dossier, "runs", json_array());
    if (cut)
        dossier_limit(work->dossier,
                      "the history covers recent runs, and the newest failed or retracted "
                      "ones; other old runs were not searched for misses; see 'tally log'");
    if (err == TALLY_OK && count > 0) {
        err = read_recipes(&runs);
        qsort(list, count, sizeof *list, run_order);
        if (err == TALLY_OK) add_suites(&runs, list, count);
    }
    for (size_t k = 0; k < names_count; k++) json_decref(recent[k].complete);
    return err;
}

enum tally_err dossier_history_add(struct dossier_work *work, const struct dossier_name *own,
                                   const struct tally_approvals_result *known)
{
    struct dossier_name names[2 + NAMES_MAX] = {*own};
    size_t count = 1;

    out_put(work->dossier, "same_weights", json_array());
    enum tally_err err = read_names(work, names, &count);

    if (err == TALLY_OK && work->source != NULL) {
        struct dossier_name *source = &names[count++];

        source->registered = work->source;
        add_name(work, source);
        err = search_without_results(work->records.cluster, work->source->subject,
                                     work->records.arena, &source->history, work->records.diag);
        if (err == TALLY_OK) err = read_names(work, names, &count);
    }
    if (err == TALLY_OK) err = add_setbacks(work, names, count);
    return err == TALLY_OK ? add_runs(work, names, count, known) : err;
}
