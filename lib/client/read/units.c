#include "client/read/units.h"

#include <jansson.h>
#include <stdio.h>
#include <string.h>

#include "base/text/out_values.h"
#include "base/text/text.h"
#include "client/read/history.h"
#include "client/read/minutes.h"
#include "client/read/scales.h"
#include "client/read/search.h"
#include "crypto/hash.h"

enum { ARENA_SIZE_MAX = 64 * 1024 * 1024, TIMEOUT_MS = 2000 };

static void add(json_t *warnings, const char *text)
{
    JSON_EACH (warnings, known)
        if (text_same(json_string_value(known), text)) return;
    (void)json_array_append_new(warnings, json_string(text));
}

/* ---- a policy ---- */

static void add_duration(void *warnings, uint32_t rule, uint32_t clause, const char *text)
{
    (void)rule;
    (void)clause;
    add(warnings, text);
}

static void add_durations(const struct event *event, struct arena *arena, json_t *warnings)
{
    struct policy policy;

    if (policy_decode(event->policy_published.policy, arena, &policy, NULL) == TALLY_OK)
        minutes_in_policy(&policy, add_duration, warnings);
}

/* ---- metrics ---- */

struct measurement {
    struct cluster cluster;
    const struct event *event;
    struct arena *arena;
    json_t *warnings;
    char model[LIMIT_SUBJECT_SIZE + 1];   /* of an evaluation: model/<name> */
    bool has_searched;                    /* for `baseline` */
    const struct history_event *baseline; /* or NULL */
};

static bool is_baseline(void *context, const struct history_event *item)
{
    const struct event *own = ((const struct measurement *)context)->event;

    return strcmp(item->event.subject, own->subject) != 0 &&
           item->event.judged.kind == own->judged.kind &&
           text_same(item->event.judged.suite, own->judged.suite);
}

/* An evaluation names no environment, so the suite's newest result for another version of the
 * model stands for that of the version in use. */
static const struct event *baseline_of(struct measurement *measurement)
{
    const struct history_search search = {
        .subject = measurement->model,
        .types = SEARCH_TYPES(EVENT_EVALUATION_RECORDED),
        .terms = SEARCH_TERM(term_of_text(measurement->event->judged.suite)),
        .accept = is_baseline,
        .context = measurement};

    if (!measurement->has_searched &&
        search_first(measurement->cluster, &search, measurement->arena, &measurement->baseline,
                     NULL) != TALLY_OK)
        measurement->baseline = NULL;
    measurement->has_searched = true;
    return measurement->baseline == NULL ? NULL : &measurement->baseline->event;
}

static void add_thresholds(struct measurement *measurement, const struct thresholds *thresholds)
{
    const struct event *event = measurement->event;

    for (uint32_t i = 0; i < thresholds->count; i++) {
        const struct threshold *threshold = &thresholds->items[i];
        const struct event *before =
            threshold_is_relative(threshold->kind) ? baseline_of(measurement) : NULL;
        char text[SCALES_TEXT_SIZE];

        if (scales_doubt(threshold, &event->metrics, before == NULL ? NULL : &before->metrics,
                         before == NULL ? NULL : before->subject, text))
            add(measurement->warnings, text);
    }
}

/* The rule's other conditions, such as the environment, are not known yet. */
static bool is_for_subject(const struct policy_match *match, const char *subject)
{
    for (uint32_t i = 0; i < match->subjects_count; i++)
        if (text_is_below(subject, match->subjects[i])) return true;
    return match->subjects_count == 0;
}

static void add_clause(struct measurement *measurement, const struct policy_clause *clause)
{
    const struct event *event = measurement->event;

    if (event->type == EVENT_MONITORING_REPORTED) {
        if (clause->type == POLICY_CLAUSE_MONITOR &&
            (uint32_t)clause->monitor.kind == event->monitoring.kind)
            add_thresholds(measurement, &clause->monitor.thresholds);
    } else if (clause->type == POLICY_CLAUSE_EVIDENCE) {
        const struct policy_evidence_need *need = &clause->evidence;

        if ((uint32_t)need->kind == event->judged.kind &&
            (need->suite[0] == '\0' || text_same(need->suite, event->judged.suite)))
            add_thresholds(measurement, &need->thresholds);
    }
}

/* Returns the recipe's thresholds for the evaluation, or NULL. */
static const struct thresholds *thresholds_in(const struct measurement *measurement,
                                              const struct recipe *recipe)
{
    const struct event *event = measurement->event;
    const char *name = measurement->model + strlen("model/");

    if (!recipe_patterns_match(&recipe->models, name, name)) return NULL;
    for (uint32_t i = 0; i < recipe->suites_count; i++)
        if (recipe->suites[i].category == event->judged.kind &&
            text_same(recipe->suites[i].suite, event->judged.suite) &&
            hash_equal(&recipe->suites[i].digest, &event->judged.suite_digest))
            return &recipe->suites[i].thresholds;
    return NULL;
}

static bool has_thresholds(void *measurement, const struct history_event *item)
{
    return thresholds_in(measurement, &item->event.recipe) != NULL;
}

/* No person reviews a version that a recipe approves, so only this warning covers it. */
static void add_newest_recipe(struct measurement *measurement)
{
    const struct history_search search = {.types = SEARCH_TYPES(EVENT_RECIPE_PROPOSED),
                                          .accept = has_thresholds,
                                          .context = measurement};
    const struct history_event *item = NULL;
    const enum tally_err err =
        search_first(measurement->cluster, &search, measurement->arena, &item, NULL);
    const struct thresholds *thresholds = err == TALLY_OK && item != NULL
                                              ? thresholds_in(measurement, &item->event.recipe)
                                              : NULL;

    if (thresholds != NULL) add_thresholds(measurement, thresholds);
}

static void add_scales(struct measurement *measurement)
{
    const struct cluster cluster = measurement->cluster;
    const struct client_terms terms = cluster_terms(cluster);
    const char *subject = measurement->event->subject;
    const bool is_evaluation = measurement->event->type == EVENT_EVALUATION_RECORDED;
    struct history_policy now;

    if (is_evaluation)
        (void)snprintf(measurement->model, sizeof measurement->model, "model/%.*s",
                       (int)strcspn(subject + strlen("model/"), "/"),
                       subject + strlen("model/"));
    if (terms.timeout_ms > TIMEOUT_MS)
        cluster_set_terms(cluster, (struct client_terms){TIMEOUT_MS, terms.fresh});
    const bool is_known =
        history_policy_now(cluster, measurement->arena, &now, NULL) == TALLY_OK;

    for (uint32_t i = 0; is_known && i < now.policy.rules_count; i++) {
        const struct policy_rule *rule = &now.policy.rules[i];

        if (!is_for_subject(&rule->match, subject)) continue;
        for (uint32_t k = 0; k < rule->clauses_count; k++)
            add_clause(measurement, &rule->clauses[k]);
    }
    if (is_known && is_evaluation) add_newest_recipe(measurement);
    cluster_set_terms(cluster, terms);
}

bool units_stops_nothing(const struct event *event, const struct tally_ask_result *foreseen)
{
    struct event typed = *event;

    typed.metrics.count = 0;
    return foreseen != NULL && foreseen->outcome.allowed &&
           text_or_null(foreseen->why) == NULL && !event_is_stop(&typed);
}

struct json_t *units_warnings(struct cluster cluster, const struct event *event,
                              const struct tally_ask_result *foreseen)
{
    const bool has_metrics = (event->type == EVENT_EVALUATION_RECORDED ||
                              event->type == EVENT_MONITORING_REPORTED) &&
                             units_stops_nothing(event, foreseen) &&
                             scales_may_matter(&event->metrics);
    struct measurement measurement = {.cluster = cluster, .event = event};

    if (!has_metrics && event->type != EVENT_POLICY_PUBLISHED) return NULL;
    if (arena_open(ARENA_SIZE_MAX, &measurement.arena) != TALLY_OK) return NULL;
    measurement.warnings = json_array();
    if (has_metrics)
        add_scales(&measurement);
    else
        add_durations(event, measurement.arena, measurement.warnings);
    arena_close(measurement.arena);
    if (json_array_size(measurement.warnings) > 0) return measurement.warnings;
    json_decref(measurement.warnings);
    return NULL;
}
