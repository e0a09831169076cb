/* Writes the evaluations of the pack's version, with each metric beside its thresholds. The
 * thresholds come from the policy or the recipe of the newest request or approval in each
 * environment. */
#include <string.h>

#include "crypto/hash.h"
#include "evidence/page/html.h"
#include "evidence/page/page.h"
#include "formats/event/level.h"
#include "formats/event/threshold.h"
#include "governance/policy/policy_decide.h"
#include "governance/state/registration.h"

/* The thresholds that one clause or one recipe sets for a kind of evaluation. */
struct gate {
    struct gate *next;
    const char *rule;               /* the name of the policy's rule; NULL for a recipe */
    const struct page_event *event; /* the request or the approval */
    uint32_t category;
    const char *suite; /* "": any */
    struct thresholds thresholds;
    struct tally_hash tests; /* the only ones that it judges; zeros: any */
};

struct results {
    struct page *page;
    struct gate *first, **end;
    uint32_t model_tier, assessed_tier, kind; /* as of the record that is being read */
};

/* The records have been read, so page->level is the newest level that they show. */
static bool is_level_5(const struct page *page)
{
    return page->pack->edition >= 3 && page->level >= LEVEL_EVIDENCE;
}

/* ---- the thresholds ---------------------------------------------------------------------- */

static enum tally_err add_gate(struct results *results, struct gate gate)
{
    if (gate.thresholds.count == 0) return TALLY_OK;
    struct gate *copy = arena_alloc(results->page->arena, sizeof *copy);

    if (copy == NULL) return TALLY_E_NO_MEMORY;
    *copy = gate;
    *results->end = copy;
    results->end = &copy->next;
    return TALLY_OK;
}

static const struct page_event *registration_of(const struct page *page, enum event_type type,
                                                const char *name)
{
    for (uint32_t i = 0; i < page->pack->count; i++) {
        const struct page_event *event = &page->events[i];

        if (event->type == type && event->allowed &&
            strcmp(strchr(event->subject, '/') + 1, name) == 0)
            return event;
    }
    return NULL;
}

/* The kind that the environment of an event had at that record; NULL if the pack lacks it. */
static const char *kind_at(const struct page *page, const struct page_event *event)
{
    const struct page_event *stated =
        registration_of(page, EVENT_ENVIRONMENT_REGISTERED, event->environment);

    for (const struct page_event *other = page->events; other < event; other++)
        if (other->type == EVENT_CORRECTION_RECORDED && other->kind != 0 &&
            strcmp(strchr(other->subject, '/') + 1, event->environment) == 0)
            stated = other;
    return stated == NULL ? NULL : environment_kind_word((uint8_t)stated->kind);
}

/* A status proof tells what the version inherits, which its own records do not. */
static void inherit(const struct pack *pack, const struct page_event *event,
                    struct policy_view *view)
{
    for (uint32_t i = 0; i < pack->verdicts_count; i++) {
        const struct pack_verdict *verdict = &pack->verdicts[i];

        if (strcmp(verdict->environment, event->environment) != 0) continue;
        view->ancestors = verdict->ancestors;
        view->ancestors_count = verdict->ancestors_count;
        view->ancestor_kinds = verdict->ancestor_kinds;
        if (verdict->tier > (uint8_t)view->tier ||
            (verdict->tier != 0 && verdict->index == event->index))
            view->tier = (enum policy_tier)verdict->tier;
    }
}

static enum tally_err add_policy(struct results *results, const struct page_event *event)
{
    const struct policy_person somebody = {.kind = event->recipe != NULL ? POLICY_ACTOR_SERVICE
                                                                         : POLICY_ACTOR_HUMAN};
    const struct page_event *published =
        page_policy(results->page, event->item.record.event.decision.policy_version);
    const struct policy *policy = published == NULL ? NULL : published->policy;
    const uint32_t tier = results->model_tier > results->assessed_tier ? results->model_tier
                                                                       : results->assessed_tier;
    const bool known_kind = results->kind <= POLICY_KIND_QUANTISED;
    struct policy_view view = {.event = policy_event_of(EVENT_STAGE_TRANSITIONED),
                               .subject = event->subject,
                               .environment = event->environment,
                               .environment_kind = kind_at(results->page, event),
                               .tier = (enum policy_tier)tier,
                               .kind = (enum policy_kind)(known_kind ? results->kind : 0),
                               .unknown = known_kind ? 0 : FACT_KIND,
                               .persons = &somebody,
                               .persons_count = 1};
    enum tally_err err = TALLY_OK;

    inherit(results->page->pack, event, &view);
    for (uint32_t i = 0; policy != NULL && i < policy->rules_count; i++) {
        const struct policy_rule *rule = &policy->rules[i];

        if (!policy_matches(policy, rule, &view)) continue;
        for (uint32_t k = 0; k < rule->clauses_count && err == TALLY_OK; k++) {
            const struct policy_evidence_need *need = &rule->clauses[k].evidence;

            if (rule->clauses[k].type != POLICY_CLAUSE_EVIDENCE) continue;
            err = add_gate(results, (struct gate){.rule = rule->name,
                                                  .event = event,
                                                  .category = need->kind,
                                                  .suite = need->suite,
                                                  .thresholds = need->thresholds});
        }
    }
    return err;
}

static enum tally_err add_recipe(struct results *results, const struct page_event *event)
{
    struct page *page = results->page;
    const struct page_event *proposed =
        registration_of(page, EVENT_RECIPE_PROPOSED, event->recipe + strlen(RECIPE_PREFIX));
    enum tally_err err = TALLY_OK;

    if (proposed == NULL) return TALLY_OK;
    const struct recipe *recipe = &proposed->item.event.recipe;

    for (uint32_t i = 0; err == TALLY_OK && i < recipe->suites_count; i++)
        err = add_gate(results,
                       (struct gate){.event = event,
                                     .category = recipe->suites[i].category,
                                     .suite = recipe->suites[i].suite,
                                     .thresholds = recipe->suites[i].thresholds,
                                     .tests = is_level_5(page) ? recipe->suites[i].digest
                                                               : (struct tally_hash){{0}}});
    return err;
}

static bool is_step(const struct page *page, const struct page_event *event)
{
    return event->environment != NULL && event->allowed &&
           strcmp(event->subject, page->pack->question.subject) == 0;
}

static bool is_newest_step(const struct page *page, const struct page_event *event)
{
    if (!is_step(page, event)) return false;
    for (const struct page_event *later = event + 1; later < page->events + page->pack->count;
         later++)
        if (is_step(page, later) && strcmp(later->environment, event->environment) == 0)
            return false;
    return true;
}

static enum tally_err find_gates(struct results *results)
{
    struct page *page = results->page;
    const char *version = page->pack->question.subject;
    char model[LIMIT_SUBJECT_SIZE + 1];
    enum tally_err err = TALLY_OK;

    (void)pack_model_of(version, model);
    for (uint32_t i = 0; i < page->pack->count && err == TALLY_OK; i++) {
        const struct page_event *known = &page->events[i];
        const struct event *event = &known->item.event;

        if (!known->allowed ||
            (strcmp(known->subject, version) != 0 && strcmp(known->subject, model) != 0))
            continue;
        if ((event->type == EVENT_MODEL_CREATED || event->type == EVENT_MODEL_UPDATED) &&
            event->model.tier != 0)
            results->model_tier = event->model.tier;
        if (event->type == EVENT_RISK_ASSESSED && event->judged.tier > results->assessed_tier)
            results->assessed_tier = event->judged.tier;
        if (event->type == EVENT_VERSION_REGISTERED)
            results->kind = event->version_registered.kind;
        if (!is_newest_step(page, known)) continue;
        err = add_policy(results, known);
        if (err == TALLY_OK && known->recipe != NULL) err = add_recipe(results, known);
    }
    return err;
}

/* ---- the tables -------------------------------------------------------------------------- */

static bool applies(const struct gate *gate, const struct event *event)
{
    return gate->category == event->judged.kind &&
           (hash_is_zero(&gate->tests) ||
            hash_equal(&gate->tests, &event->judged.suite_digest)) &&
           (gate->suite[0] == '\0' || strcmp(gate->suite, event->judged.suite) == 0);
}

static struct metrics metrics_of(const struct page *page, const struct event *event)
{
    struct metrics metrics = event->metrics;

    metrics.exact_names = !is_level_5(page);
    return metrics;
}

static bool limits(const struct page *page, const struct event *event,
                   const struct threshold *threshold, const struct metric *metric)
{
    const struct metrics metrics = metrics_of(page, event);

    return threshold->kind != THRESHOLD_MIN_SAMPLES &&
           strcmp(metrics_name(&metrics, threshold->name), metric->name) == 0 &&
           (threshold->kind == THRESHOLD_MAX_GAP
                ? metric->group[0] != '\0'
                : strcmp(threshold->group, metric->group) == 0);
}

/* The pack cannot prove which version was in use, so the page does not judge a relative
 * limit. */
static void put_threshold(struct page *page, const struct gate *gate,
                          const struct threshold *threshold, const struct event *event)
{
    enum { RESULT_INCONCLUSIVE = 3 }; /* proto/event.proto */
    static const char *const words[][2] = {
        [THRESHOLD_AT_LEAST] = {"at least", ""},
        [THRESHOLD_AT_MOST] = {"at most", ""},
        [THRESHOLD_MAX_GAP] = {"at most", " between groups"},
        [THRESHOLD_MAX_DROP] = {"at most", " below the version in use"},
        [THRESHOLD_MAX_RISE] = {"at most", " above the version in use"},
        [THRESHOLD_MIN_SAMPLES] = {"at least", ""},
    };
    const struct metrics metrics = metrics_of(page, event);
    const enum threshold_outcome outcome =
        thresholds_judge(&(struct thresholds){1, threshold}, &metrics, NULL, NULL);

    (void)fprintf(page->to, "<div>%s ", words[threshold->kind][0]);
    page_decimal(page->to, threshold->limit.value, threshold->limit.exponent);
    (void)fputs(words[threshold->kind][1], page->to);
    if (is_level_5(page) && event->judged.verdict == RESULT_INCONCLUSIVE)
        (void)fputs(": not judged, because the run is incomplete", page->to);
    else if (outcome != THRESHOLD_MET)
        (void)fprintf(page->to, ": <b class=denied>%s</b>",
                      outcome == THRESHOLD_MISSED    ? "missed"
                      : outcome == THRESHOLD_TOO_FEW ? "too few"
                                                     : "not measured");
    else if (!threshold_is_relative(threshold->kind))
        (void)fputs(": met", page->to);
    (void)fprintf(page->to, " <span class=details>(%s", gate->rule == NULL ? "" : "rule ");
    html_word(page->to, gate->rule == NULL ? gate->event->recipe : gate->rule);
    (void)fputs(", for ", page->to);
    html_word(page->to, gate->event->environment);
    (void)fputs(")</span></div>", page->to);
}

static void begin_row(FILE *to, const char *name, const char *group)
{
    (void)fputs("<tr><td>", to);
    html_word(to, name);
    if (group[0] != '\0') (void)fputs(" for ", to);
    if (group[0] != '\0') html_word(to, group);
    (void)fputs("</td><td>", to);
}

static void put_metric(struct results *results, const struct event *event,
                       const struct metric *metric)
{
    struct page *page = results->page;
    bool limited = false;

    begin_row(page->to, metric->name, metric->group);
    page_decimal(page->to, metric->value.value, metric->value.exponent);
    (void)fputs("</td><td>", page->to);
    for (const struct gate *gate = results->first; gate != NULL; gate = gate->next) {
        for (uint32_t i = 0; applies(gate, event) && i < gate->thresholds.count; i++) {
            if (!limits(page, event, &gate->thresholds.items[i], metric)) continue;
            limited = true;
            put_threshold(page, gate, &gate->thresholds.items[i], event);
        }
    }
    (void)fputs(limited ? "</td></tr>\n" : "<span class=details>none</span></td></tr>\n",
                page->to);
}

/* Adds a row for each threshold that is about none of the result's metrics. */
static void put_lacking(struct results *results, const struct event *event,
                        const struct gate *gate)
{
    struct page *page = results->page;

    for (uint32_t i = 0; i < gate->thresholds.count; i++) {
        const struct threshold *threshold = &gate->thresholds.items[i];
        bool found = false;

        for (uint32_t k = 0; k < event->metrics.count; k++)
            found |= limits(page, event, threshold, &event->metrics.items[k]);
        if (found) continue;
        begin_row(page->to, threshold->name, threshold->group);
        if (threshold->kind == THRESHOLD_MIN_SAMPLES && event->metrics.samples != 0)
            page_decimal(page->to, (int64_t)event->metrics.samples, 0);
        else
            (void)fputs("none", page->to);
        (void)fputs("</td><td>", page->to);
        put_threshold(page, gate, threshold, event);
        (void)fputs("</td></tr>\n", page->to);
    }
}

static const char *const uses[] = {
    [PACK_UNUSED] = "",
    [PACK_RELIED_ON] = " An approval of this version was based on this result.",
    [PACK_ENDED_FAILURE] = " The ledger counted this result as a failure, which has ended.",
    [PACK_FAILURE] = " <b class=denied>The ledger counts this result as a failure.</b>"};

static void put_run(FILE *to, const struct event *event)
{
    if (event->metrics.samples != 0)
        (void)fprintf(to, " Samples: %llu.", (unsigned long long)event->metrics.samples);
    if (event->measured_model == NULL || event->measured_model[0] == '\0') return;
    (void)fputs(" Measured model: ", to);
    html_word(to, event->measured_model);
    (void)fputs(".", to);
}

static void put_result(struct results *results, uint32_t position)
{
    struct page *page = results->page;
    const struct event *event = &page->events[position].item.event;
    bool has_rows = event->metrics.count > 0;

    (void)fputs("<p>", page->to);
    page_sentence(page, &page->events[position].item);
    page_mark(page, page->events[position].index);
    put_run(page->to, event);
    if (page->events[position].retracted)
        (void)fputs(" <b class=denied>This result was retracted.</b>", page->to);
    if (strcmp(event->subject, page->pack->question.subject) != 0)
        (void)fputs(" It was recorded for another version.", page->to);
    (void)fputs(uses[pack_use_of(page->pack, page->events[position].index)], page->to);
    (void)fputs("</p>\n", page->to);
    page_quotes(page, position);
    for (const struct gate *gate = results->first; gate != NULL; gate = gate->next)
        has_rows |= applies(gate, event);
    if (!has_rows) return;
    (void)fputs("<table class=results>\n<thead><tr><th>Metric</th><th>Value</th>"
                "<th>Threshold</th></tr></thead>\n<tbody>\n",
                page->to);
    for (uint32_t i = 0; i < event->metrics.count; i++)
        put_metric(results, event, &event->metrics.items[i]);
    for (const struct gate *gate = results->first; gate != NULL; gate = gate->next)
        if (applies(gate, event)) put_lacking(results, event, gate);
    (void)fputs("</tbody>\n</table>\n", page->to);
}

enum tally_err page_results(struct page *page)
{
    const char *version = page->pack->question.subject;
    struct results results = {.page = page, .end = &results.first};
    uint32_t count = 0;

    if (event_subject_kind(version, NULL) != SUBJECT_VERSION) return TALLY_OK;
    const enum tally_err err = find_gates(&results);

    (void)fputs("<section id=results>\n<h2>Evaluations</h2>\n", page->to);
    for (uint32_t i = 0; i < page->pack->count && err == TALLY_OK; i++) {
        const struct page_event *event = &page->events[i];

        if (event->type != EVENT_EVALUATION_RECORDED || !event->allowed ||
            (strcmp(event->subject, version) != 0 &&
             pack_use_of(page->pack, event->index) == PACK_UNUSED))
            continue;
        count++;
        put_result(&results, i);
    }
    if (count == 0)
        (void)fputs("<p>This pack has no evaluation of this version.</p>\n", page->to);
    if (count > 0 && results.first != NULL)
        (void)fputs(
            "<p class=hint>The thresholds are those at the newest request or approval in "
            "each environment, for the risk tier that these records give. A rule can "
            "have further conditions, such as who ran the test. A result that misses a "
            "threshold fails that rule, even if it was recorded as passed.</p>\n",
            page->to);
    (void)fputs("</section>\n", page->to);
    return err;
}
