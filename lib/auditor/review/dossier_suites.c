/* Adds to a dossier the runs of each suite, and marks those that are misses.
 *
 * The node judges only the results that can count, and only by the policy. This list also marks
 * the misses of a retracted run, of a run under another name, and of a recipe's thresholds, so
 * that repeating a test until it passes is visible. Those marks use the node's limits and
 * thresholds_judge(), and never make a result count. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "auditor/review/dossier_work.h"
#include "base/text/text.h"
#include "crypto/hash.h"

enum {
    OWN_RUNS_MAX = 256,      /* that are examined under the version's name */
    COUNTED_RUNS_MAX = 3000, /* the same, with `counts_runs` */
    OTHER_RUNS_MAX = 64,     /* that are examined under each other name */
    RUNS_MAX = 32,           /* that are listed for one suite */
    SUITES_MAX = 64,         /* twice as many are listed if the further ones have misses */
    RECIPES_MAX = 16,
};

struct runs {
    struct dossier_work *work;
    struct recent_runs *recent; /* of each name */
    size_t names_count;
    struct dossier_record *list; /* those of them that evaluate their name's artifact */
    size_t count;

    char model[LIMIT_SUBJECT_SIZE + 1]; /* the name of the version's model */
    MAP_OF(bool) proposed;              /* the subjects of the recipes that cover the model */
    const struct event *recipes[RECIPES_MAX];
    size_t recipes_count;

    /* Of the suite that is being listed: */
    const char *kind;
    struct tally_hash compared; /* the tests in which the node has compared the values */
};

/* ---- recipes ----------------------------------------------------------------------------- */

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

        if (event->type != EVENT_RECIPE_APPROVED) continue;
        const struct history_event *proposal =
            history_find(&history, &event->recipe_answer.proposal);

        if (proposal == NULL || proposal->event.type != EVENT_RECIPE_PROPOSED) continue;
        if (&proposal->event == last) continue; /* a further approval of the same proposal */
        if (!recipe_patterns_match(&proposal->event.recipe.models, runs->model, runs->model))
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
    const char *model = runs->work->dossier->version + strlen("model/");
    const struct history_search proposals = {.types = SEARCH_TYPES(EVENT_RECIPE_PROPOSED)};
    bool cut = false;

    (void)snprintf(runs->model, sizeof runs->model, "%.*s", (int)strcspn(model, "/"), model);
    enum tally_err err = records_scan(runs->work->records, proposals, take_recipe, runs, &cut);

    MAP_EACH (&runs->proposed, recipe)
        if (err == TALLY_OK) err = read_recipe(runs, map_key(recipe), &cut);
    if (cut) dossier_limit(runs->work, "the runs were not compared with every recipe");
    return err;
}

/* ---- misses ------------------------------------------------------------------------------ */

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

/* Finds the value of a metric for the version in use. The node has it only for the tests that
 * it has compared. */
static bool find_value_in_use(const struct runs *runs, const struct event *event,
                              struct metric *metric)
{
    const struct tally_metric *row = NULL;

    if (!hash_equal(&event->judged.suite_digest, &runs->compared)) return false;
    for (size_t i = 0; (row = row_at(runs->work->known, i)) != NULL; i++) {
        if (!is_about(runs, row, event)) continue;
        if (text_same(row->threshold, "max_gap")) continue; /* its value is a difference */
        if (!text_same(metrics_name(&event->metrics, row->name), metric->name)) continue;
        if (!text_same(row->group, metric->group)) continue;
        if (metric_number_parse(row->value_in_use, &metric->value)) return true;
    }
    return false;
}

/* Returns how a run misses a threshold, or NULL. A relative limit needs the value in use. */
static const char *miss_of(const struct runs *runs, const struct event *event,
                           const struct threshold *threshold, const char *whose)
{
    const struct thresholds thresholds = {.count = 1, .items = threshold};
    struct metric in_use = {.name = metrics_name(&event->metrics, threshold->name),
                            .group = threshold->group};
    struct metrics baseline = {.items = &in_use};
    struct threshold_miss miss;
    char text[THRESHOLD_TEXT_SIZE];

    if (find_value_in_use(runs, event, &in_use)) baseline.count = 1;
    if (thresholds_judge(&thresholds, &event->metrics, &baseline, &miss) != THRESHOLD_MISSED)
        return NULL;
    return region_printf(runs->work->region, "%s (%s)", threshold_miss_text(&miss, text),
                         whose);
}

static const char *miss_of_policy(const struct runs *runs, const struct event *event)
{
    const struct tally_metric *row = NULL;
    const char *miss = NULL;

    for (size_t i = 0; miss == NULL && (row = row_at(runs->work->known, i)) != NULL; i++) {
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

static const char *miss_of_recipe(const struct runs *runs, const struct event *event,
                                  const struct event *recipe)
{
    const char *miss = NULL;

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

/* Does the node find the result inconclusive because it has too few samples? */
static bool is_too_small(const struct tally_version_result *judged, const char *recorded)
{
    return judged != NULL && strcmp(judged->outcome, "inconclusive") == 0 &&
           strcmp(recorded, "inconclusive") != 0;
}

/* Returns why a run is a miss, or NULL. *ret_is_stated: only its recorded verdict says so. */
static const char *why_missed(const struct runs *runs, const struct event *event,
                              const struct tally_version_result *judged, const char *recorded,
                              bool *ret_is_stated)
{
    const char *miss = miss_of_policy(runs, event);

    *ret_is_stated = false;
    for (size_t i = 0; i < runs->recipes_count && miss == NULL; i++)
        miss = miss_of_recipe(runs, event, runs->recipes[i]);
    if (miss != NULL && is_too_small(judged, recorded))
        return region_printf(runs->work->region, "%s, on too few samples to fail", miss);
    if (miss != NULL) return miss;
    *ret_is_stated = text_same(recorded, "failed");
    if (*ret_is_stated) return "the result was recorded as failed";
    if (judged != NULL && text_same(judged->outcome, "failed"))
        return "the ledger counts the result as failed";
    return NULL;
}

/* ---- one suite --------------------------------------------------------------------------- */

static const struct tally_version_result *judged_at(const struct runs *runs, uint64_t index)
{
    for (size_t i = 0; i < runs->work->known->judged_count; i++)
        if (runs->work->known->judged[i].index == index) return &runs->work->known->judged[i];
    return NULL;
}

static const struct history_event *retraction_of(const struct dossier_record *run)
{
    for (uint32_t i = 0; i < run->name->history.count; i++) {
        const struct history_event *item = &run->name->history.events[i];

        if (item->event.type != EVENT_EVALUATION_RETRACTED) continue;
        const struct event_ref *ref = event_ref(&item->event, REL_CORRECTS);

        if (ref != NULL && hash_equal(&ref->event_hash, &run->item->event.hash)) return item;
    }
    return NULL;
}

static bool is_of_own_artifact(const struct runs *runs, const struct dossier_record *run)
{
    return hash_equal(dossier_name_root(run->name), &runs->work->dossier->manifest_root);
}

static struct dossier_run run_of(const struct runs *runs, const struct dossier_record *record,
                                 const char *miss)
{
    const struct tally_version_result *judged = judged_at(runs, record->item->index);
    const struct history_event *retraction = retraction_of(record);
    struct dossier_run run = {
        .result = dossier_result_of(runs->work, record->item, judged),
        .missed = miss,
    };

    if (judged == NULL && !is_of_own_artifact(runs, record)) run.result.artifact = "relative";
    if (run.result.note == NULL && run.result.version == NULL && retraction == NULL)
        run.result.note = dossier_ended_failure_note(runs->work->dossier, record->item);
    if (retraction != NULL) {
        run.is_retracted = true;
        run.retraction = dossier_decision_of(runs->work, retraction);
    }
    return run;
}

/* Is it a run that somebody may take for a pass, and that can stand for this version? */
static bool may_pass(const struct runs *runs, const struct dossier_record *run,
                     const char *recorded)
{
    const struct tally_version_result *judged = judged_at(runs, run->item->index);

    if (!text_same(recorded, "passed") && !text_same(recorded, "measured")) return false;
    if (retraction_of(run) != NULL || is_too_small(judged, recorded)) return false;
    if (judged != NULL) return true; /* the node says that it concerns this version */
    return is_of_own_artifact(runs, run) || run->name->registered == runs->work->source;
}

/* May the suite have older runs that were not read? */
static bool is_partial(const struct runs *runs, const char *suite)
{
    for (size_t i = 0; i < runs->names_count; i++)
        if (runs->recent[i].cut && MAP_GET(&runs->recent[i].complete, suite) == NULL)
            return true;
    return false;
}

/* `list` has the runs of one suite, the oldest first. */
static struct dossier_suite suite_of(struct runs *runs, const struct dossier_record *list,
                                     size_t count)
{
    const struct dossier_work *work = runs->work;
    const struct event *first = &list[0].item->event;
    struct dossier_suite suite = {
        .kind = dossier_word(work, first, "category"),
        .name = region_strdup(work->region, first->judged.suite),
        .omitted = count > RUNS_MAX ? count - RUNS_MAX : 0,
        .is_partial = is_partial(runs, first->judged.suite),
    };
    /* The node's table of metrics is about the result that represents the suite. */
    const struct dossier_result *deciding =
        dossier_result_find(work->dossier, suite.kind, suite.name);

    runs->kind = suite.kind;
    runs->compared = deciding == NULL ? (struct tally_hash){{0}} : deciding->suite_digest;
    for (size_t i = 0; i < count; i++) {
        const struct history_event *item = list[i].item;
        const char *recorded = dossier_word(work, &item->event, "result");
        bool is_stated;
        const char *miss =
            why_missed(runs, &item->event, judged_at(runs, item->index), recorded, &is_stated);

        if (i >= suite.omitted)
            REGION_APPEND(work->region, suite.runs, suite.runs_count,
                          run_of(runs, &list[i], miss));
        if (miss != NULL) {
            suite.misses++;
            suite.last_miss = miss;
            suite.last_miss_is_stated = is_stated;
        } else if (suite.misses > 0 && may_pass(runs, &list[i], recorded)) {
            suite.passed_after_misses = true;
        }
    }
    return suite;
}

const char *dossier_suite_counts(const struct dossier_suite *suite, struct region *region)
{
    const size_t total = suite->runs_count + suite->omitted;

    return region_printf(
        region, "%s %s: %s%zu %s, %zu %s%s", suite->kind, suite->name,
        suite->is_partial ? "at least " : "", total, total == 1 ? "run" : "runs", suite->misses,
        suite->misses == 1 ? "miss" : "misses",
        suite->is_partial ? ", apart from older runs that were not searched" : "");
}

const char *dossier_suite_warning(const struct dossier_suite *suite, struct region *region)
{
    const char *warning = region_printf(
        region,
        "the %s suite %s was run again after a miss; these weights did not pass it in %s%zu %s",
        suite->kind, suite->name, suite->is_partial ? "at least " : "", suite->misses,
        suite->misses == 1 ? "run" : "runs");

    if (suite->last_miss_is_stated) return warning; /* no cause is known */
    if (suite->misses == 1)
        return region_printf(region, "%s, in which %s", warning, suite->last_miss);
    return region_printf(region, "%s; in the latest of them, %s", warning, suite->last_miss);
}

/* ---- all suites -------------------------------------------------------------------------- */

static int suite_order(const struct dossier_record *a, const struct dossier_record *b)
{
    const struct event *one = &a->item->event, *other = &b->item->event;

    if (one->judged.kind != other->judged.kind)
        return one->judged.kind < other->judged.kind ? -1 : 1;
    return strcmp(one->judged.suite, other->judged.suite);
}

static int run_order(const void *a, const void *b)
{
    const int order = suite_order(a, b);

    return order != 0 ? order : dossier_record_order(a, b);
}

static void add_suites(struct runs *runs)
{
    struct dossier_work *work = runs->work;
    struct dossier_history *history = &work->dossier->history;
    struct dossier_record *list = runs->list;
    size_t omitted = 0;

    qsort(list, runs->count, sizeof *list, run_order);
    for (size_t start = 0, end = 0; start < runs->count; start = end) {
        while (end < runs->count && suite_order(&list[start], &list[end]) == 0) end++;
        const struct dossier_suite suite = suite_of(runs, &list[start], end - start);
        const size_t most = suite.misses == 0 ? SUITES_MAX : 2 * SUITES_MAX;

        if (history->suites_count < most)
            REGION_APPEND(work->region, history->suites, history->suites_count, suite);
        else
            omitted++;
    }
    if (omitted > 0)
        dossier_limit(work, "the history omits %zu suite%s; see 'tally log'", omitted,
                      omitted == 1 ? "" : "s");
}

/* Reads the recent runs of a name, and lists those that evaluate its artifact. */
static enum tally_err read_runs(struct runs *runs, const struct dossier_name *name,
                                uint32_t most, struct recent_runs *ret_recent)
{
    enum tally_err err = recent_runs_read(runs->work, name, most, ret_recent);

    for (uint32_t i = 0; i < ret_recent->history.count && err == TALLY_OK; i++) {
        const struct dossier_record run = {&ret_recent->history.events[i], name};
        const struct event *event = &run.item->event;

        if (event->type != EVENT_EVALUATION_RECORDED) continue;
        if (!hash_equal(&event->judged.manifest_root, dossier_name_root(name))) continue;
        err = ARENA_APPEND(runs->work->records.arena, runs->list, runs->count, run);
    }
    return err;
}

enum tally_err dossier_suites_add(struct dossier_work *work, const struct dossier_name *names,
                                  size_t names_count)
{
    struct runs runs = {.work = work, .names_count = names_count};
    const uint32_t own_max = work->counts_runs ? COUNTED_RUNS_MAX : OWN_RUNS_MAX;
    enum tally_err err = TALLY_OK;
    bool cut = false;

    runs.recent = arena_zalloc(work->records.arena, names_count, sizeof *runs.recent);
    if (runs.recent == NULL) return TALLY_E_NO_MEMORY;
    for (size_t i = 0; i < names_count; i++) {
        err = read_runs(&runs, &names[i], i == 0 ? own_max : OTHER_RUNS_MAX, &runs.recent[i]);
        if (err != TALLY_OK) return err;
        cut |= runs.recent[i].cut;
    }
    if (cut) {
        work->dossier->limit_of_runs = "the history covers recent runs, and the newest failed "
                                       "or retracted ones; other old "
                                       "runs were not searched for misses; see 'tally log'";
        dossier_limit(work, "%s", work->dossier->limit_of_runs);
    }
    if (runs.count == 0) return TALLY_OK;
    err = read_recipes(&runs);
    if (err == TALLY_OK) add_suites(&runs);
    return err;
}
