#include "client/workflow/result_limits.h"

#include <string.h>

#include "base/text/out_values.h"
#include "client/read/history.h"
#include "client/workflow/defaults/defaults.h"
#include "formats/event/outcome.h"

/* For each lookup about a result that may be a stop. */
enum { STOP_TIMEOUT_MS = 2000 };

/* Returns the suite that the evaluation will have, or NULL if that is not known yet. */
static const char *suite_of(struct workflow_run *run, const struct result_values *file)
{
    const struct command_context quiet = {.say = NULL};
    struct result_values copy = *file;
    char suite[LIMIT_NAME_SIZE + 1];

    if (file->suite != NULL) return file->suite;
    copy.context = &quiet;
    copy.screens_names = false;
    return result_values_suite(&copy, context_text(run->context, "category"), suite) == TALLY_OK
               ? arena_strdup(run->arena, suite)
               : NULL;
}

static enum tally_err read_policies(struct workflow_run *run, struct group_limits *limits)
{
    const struct history_search published = {.types = SEARCH_TYPES(EVENT_POLICY_PUBLISHED)};
    struct history_policy *now = arena_zalloc(run->arena, 1, sizeof *now);
    struct policy *pending = arena_zalloc(run->arena, 1, sizeof *pending);
    const struct history_event *newest = NULL;

    if (now == NULL || pending == NULL) return TALLY_E_NO_MEMORY;
    enum tally_err err = history_policy_now(run->cluster, run->arena, now, &run->diag);

    if (err != TALLY_OK) return err;
    if (now->is_any) limits->policy = &now->policy;
    err = search_first(run->cluster, &published, run->arena, &newest, &run->diag);
    if (err != TALLY_OK || newest == NULL ||
        newest->event.policy_published.version == now->version)
        return err;
    err = policy_decode(newest->event.policy_published.policy, run->arena, pending, &run->diag);
    if (err == TALLY_OK) limits->pending = pending;
    return err;
}

static bool has_former_groups(const struct results_task *task)
{
    for (uint32_t i = 0; i < task->metrics_count; i++)
        if (task->metrics[i].former_group != NULL) return true;
    return false;
}

/* The newest result of the suite is enough, because each result passes the names on. A retry
 * takes them from its earlier attempt. */
static enum tally_err read_baseline(struct workflow_run *run, struct group_limits *limits)
{
    char model[LIMIT_SUBJECT_SIZE + 1];
    const struct history_search results = {.subject = find_model(run->subject, model),
                                           .types = SEARCH_TYPES(EVENT_EVALUATION_RECORDED),
                                           .terms = SEARCH_TERM(term_of_text(limits->suite))};
    const struct history_event *newest = NULL;

    if (run->earlier != NULL) {
        limits->baseline = run->before->metrics;
        return TALLY_OK;
    }
    const enum tally_err err =
        search_first(run->cluster, &results, run->arena, &newest, &run->diag);

    if (err == TALLY_OK && newest != NULL) limits->baseline = newest->event.metrics;
    return err;
}

struct group_limits result_limits_find(struct workflow_run *run,
                                       const struct result_values *file)
{
    const bool monitors = run->row->type == EVENT_MONITORING_REPORTED;
    const char *kind = context_text(run->context, monitors ? "kind" : "category");
    struct group_limits limits = {
        .is_monitoring = monitors,
        .kind =
            policy_word_value(monitors ? POLICY_WORD_MONITORING : POLICY_WORD_EVIDENCE, kind),
        .suite = monitors ? NULL : suite_of(run, file),
        .subject = run->subject};
    const struct client_terms terms = cluster_terms(run->cluster);

    if ((monitors || file->is_failure) && terms.timeout_ms > STOP_TIMEOUT_MS)
        cluster_set_terms(run->cluster, (struct client_terms){STOP_TIMEOUT_MS, terms.fresh});
    enum tally_err err = read_policies(run, &limits);

    if (err == TALLY_OK && limits.suite != NULL && file->task != NULL &&
        has_former_groups(file->task))
        err = read_baseline(run, &limits);
    cluster_set_terms(run->cluster, terms);
    limits.is_unknown = err != TALLY_OK || (monitors && limits.kind == 0);
    run->diag.text[0] = '\0';
    return limits;
}

enum tally_err result_limits_spelling(struct workflow_run *run, const struct event *evaluation,
                                      struct result_spelling *ret_spelling)
{
    static const struct command_context quiet = {.say = NULL};
    const struct metrics *given = &evaluation->metrics;
    struct group_values *list = &ret_spelling->respelled;
    struct group_limits limits = {.kind = evaluation->judged.kind,
                                  .suite = evaluation->judged.suite,
                                  .subject = evaluation->subject};

    *ret_spelling = (struct result_spelling){
        .respelled = {.context = &quiet, .path = "", .arena = run->arena}};
    if (given->count == 0 || evaluation->judged.verdict == RESULT_FAILED ||
        evaluation->judged.verdict == RESULT_INCONCLUSIVE)
        return TALLY_OK;
    enum tally_err err = read_policies(run, &limits);

    for (uint32_t i = 0; i < given->count && err == TALLY_OK; i++)
        err = group_values_append(list, (struct group_value){.metric = given->items[i]});
    if (err != TALLY_OK || limits.policy == NULL) return err;
    struct near_name near = group_limits_respell(&limits, list);

    for (uint32_t i = 0; near.found == NULL && i < list->count; i++)
        if (strcmp(given->items[i].name, list->items[i].metric.name) != 0)
            near = (struct near_name){list->items[i].metric.name, given->items[i].name};
    ret_spelling->near = near;
    ret_spelling->is_missed =
        near.found != NULL && group_limits_missed(&limits, list, given->samples);
    return TALLY_OK;
}
