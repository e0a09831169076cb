#include "client/workflow/once.h"

#include <jansson.h>
#include <stdio.h>
#include <string.h>

#include "base/count.h"
#include "base/text/out_values.h"
#include "client/read/mistakes.h"
#include "client/stops.h"
#include "client/workflow/defaults/defaults.h"
#include "crypto/hash.h"
#include "formats/event/event_leaks.h"
#include "formats/event/json/event_describe.h"
#include "formats/event/json/event_json.h"
#include "formats/event/level.h"

bool once_is_offered(enum event_type type)
{
    static const enum event_type types[] = {
        EVENT_BASE_MODEL_REGISTERED, EVENT_DATASET_REGISTERED,  EVENT_CODE_REGISTERED,
        EVENT_MODEL_CREATED,         EVENT_RUN_STARTED,         EVENT_RUN_COMPLETED,
        EVENT_VERSION_REGISTERED,    EVENT_EVALUATION_RECORDED, EVENT_STAGE_TRANSITIONED,
    };

    for (size_t i = 0; i < COUNT(types); i++)
        if (types[i] == type) return true;
    return false;
}

static bool agree(const json_t *a, const json_t *b, const char *key)
{
    const json_t *in_a = json_object_get(a, key), *in_b = json_object_get(b, key);

    return in_a == in_b || json_equal(in_a, in_b) != 0;
}

/* Does the list `all` have every item of the list `some`? An absent list is empty. */
static bool includes(const json_t *all, const json_t *some)
{
    JSON_EACH (some, item)
        if (!out_has(all, item)) return false;
    return true;
}

/* Compares what the user stated, and not what the command looked up at the time. */
static bool is_same_payload(enum event_type type, json_t *earlier, const json_t *wanted)
{
    static const char shares[] = "shares_files_with";

    if (type == EVENT_STAGE_TRANSITIONED)
        return agree(earlier, wanted, "environment") && agree(earlier, wanted, "recipe") &&
               (json_object_get(wanted, "request") == NULL ||
                agree(earlier, wanted, "request"));
    if (type == EVENT_DATASET_REGISTERED &&
        includes(json_object_get(earlier, shares), json_object_get(wanted, shares))) {
        json_t *given = json_object_get(wanted, shares);

        (void)(given == NULL ? json_object_del(earlier, shares)
                             : json_object_set(earlier, shares, given));
    }
    json_t *before = json_object_get(earlier, "metrics"),
           *now = json_object_get(wanted, "metrics");

    /* A job that runs its tests in parallel can list the same metrics in another order. */
    if (now != NULL && includes(before, now) && includes(now, before))
        (void)json_object_set(earlier, "metrics", now);
    return json_equal(earlier, wanted) != 0;
}

/* Commitments are not compared, because each attempt has other salts. The manifest root covers
 * a model card and a list of files. */
static bool is_same(enum event_type type, const json_t *earlier, const json_t *wanted)
{
    const char *name = event_payload_name(type);
    return agree(earlier, wanted, "subject") && agree(earlier, wanted, "actor") &&
           agree(earlier, wanted, "refs") &&
           agree(json_array_get(json_object_get(earlier, "artifacts"), 0),
                 json_array_get(json_object_get(wanted, "artifacts"), 0), "manifest_root") &&
           is_same_payload(type, json_object_get(earlier, name), json_object_get(wanted, name));
}

/* A promotion must not appear to succeed if its approval no longer lets the version run. */
static enum tally_err check_approval(struct workflow_run *run)
{
    const struct tally_check_query query = {.version = run->subject,
                                            .environment = run->repeated->event.environment};
    bool may_run = false;
    const enum tally_err err = find_may_run(run, &query, &may_run);

    if (err == TALLY_OK && !may_run) run->repeated = NULL;
    return err;
}

/* Ask for a dry run of the command's event. The caller frees the result. */
static enum tally_err try_repeated(struct workflow_run *run,
                                   const struct tally_ask_result **ret_result)
{
    struct bytes event = {0};
    enum tally_err err =
        workflow_encode(run, 1, &run->repeated->event.ledger_id, &event, &run->diag);

    *ret_result = NULL;
    if (err == TALLY_OK) err = event_screen(&event, run->arena, &run->diag);
    if (err != TALLY_OK) return err;
    return run->cluster.calls->ask(run->cluster.client, event.data, event.size, ret_result,
                                   &run->diag);
}

/* Metrics that were no failure before an approval can miss its relative limits now. */
static enum tally_err check_approved_limits(struct workflow_run *run)
{
    const struct tally_ask_result *result = NULL;

    if (run->repeated == NULL || run->repeated->event.metrics.count == 0) return TALLY_OK;
    const enum tally_err err = try_repeated(run, &result);

    if (err != TALLY_OK) return find_checked(run, err);
    if (result->outcome.allowed &&
        strstr(result->why, "misses a threshold of a current approval") != NULL)
        run->repeated = NULL;
    run->cluster.calls->free_result(result);
    return TALLY_OK;
}

/* A retracted failure is recorded again, but a retracted pass must not be restored. Only a dry
 * run tells whether metrics are a failure. */
static enum tally_err check_retracted(struct workflow_run *run)
{
    const struct event *same = &run->repeated->event;
    const struct tally_ask_result *result = NULL;

    if (!event_is_stop(same)) return TALLY_OK;
    if (stop_is_stated(same)) {
        run->repeated = NULL;
        return TALLY_OK;
    }
    enum tally_err err = try_repeated(run, &result);

    if (err != TALLY_OK) return find_checked(run, err);
    if (!result->outcome.allowed)
        err = context_failf(run->context, TALLY_E_INVALID,
                            "record %llu has the same result, but it no longer counts; if you "
                            "ran the test again, omit --once",
                            (unsigned long long)run->repeated->index);
    else if (strstr(result->why, "as a failed evaluation") != NULL) /* not a mere warning */
        run->repeated = NULL;
    run->cluster.calls->free_result(result);
    return err;
}

/* A test can fail in the same way again after its failure was cleared or overridden. The node
 * does not list a retracted result. */
static enum tally_err check_failure(struct workflow_run *run)
{
    const struct tally_approvals_query query = {.version = run->subject};
    const uint64_t index = run->repeated->index;
    const struct tally_approvals_result *version = NULL;
    bool listed = false, blocks = false;
    const enum tally_err err =
        run->cluster.calls->approvals(run->cluster.client, &query, &version, &run->diag);

    if (err != TALLY_OK) return find_checked(run, err);
    for (size_t i = 0; i < version->judged_count; i++) {
        const struct tally_version_result *result = &version->judged[i];

        listed |= result->index == index;
        blocks |= result->index == index && result->blocks;
        if (result->index == index && strcmp(result->outcome, "failed") == 0 && !result->blocks)
            run->repeated = NULL;
    }
    run->cluster.calls->free_result(version);
    if (blocks) return TALLY_OK;
    return listed ? check_approved_limits(run) : check_retracted(run);
}

static bool is_of_repeated_suite(void *context, const struct history_event *item)
{
    const struct workflow_run *run = context;
    const struct event *same = &run->repeated->event;

    return item->event.judged.kind == same->judged.kind &&
           strcmp(item->event.judged.suite, same->judged.suite) == 0;
}

/* Below feature level 5, a node does not tell which results are failures. */
static enum tally_err check_newest(struct workflow_run *run)
{
    const struct history_event *same = run->repeated, *newer = NULL;
    const struct history_search later = {
        .subject = run->subject,
        .types = SEARCH_TYPES(EVENT_EVALUATION_RECORDED),
        .terms = SEARCH_TERM(term_of_text(same->event.judged.suite)),
        .from = same->index + 1,
        .oldest_first = true,
        .accept = is_of_repeated_suite,
        .context = run};
    struct history retractions;
    enum tally_err err = find_first(run, &later, &newer);

    if (err != TALLY_OK) return err;
    if (newer != NULL)
        return context_failf(run->context, TALLY_E_INVALID,
                             "record %llu has the same result, but record %llu has a newer "
                             "result of the suite; if you ran the test again, omit --once",
                             (unsigned long long)same->index, (unsigned long long)newer->index);
    err = find_history(run, run->subject, EVENT_EVALUATION_RETRACTED, &retractions);
    return err == TALLY_OK && history_is_retracted(&retractions, &same->event.hash)
               ? check_retracted(run)
               : err;
}

/* A registration must not appear to succeed after it was retracted. */
static enum tally_err check_registration(struct workflow_run *run)
{
    struct history mistakes;
    const enum tally_err err =
        mistakes_read(run->cluster, run->subject, run->arena, &mistakes, &run->diag);

    if (err == TALLY_OK && mistakes.count > 0) run->repeated = NULL;
    return find_checked(run, err);
}

/* Clears run->repeated if the ledger must decide about the event again. */
static enum tally_err check_repeated(struct workflow_run *run)
{
    uint32_t level = 0;

    if (run->row->type == EVENT_STAGE_TRANSITIONED) return check_approval(run);
    if (event_type_info(run->row->type)->artifact != NULL) return check_registration(run);
    if (run->row->type != EVENT_EVALUATION_RECORDED) return TALLY_OK;
    const enum tally_err err = find_level(run, &level);

    if (err != TALLY_OK) return err;
    return level < LEVEL_EVIDENCE ? check_newest(run) : check_failure(run);
}

struct comparison {
    json_t *wanted;
    struct arena *scratch;
    bool out_of_memory;
};

static bool is_repeated(void *context, const struct history_event *item)
{
    struct comparison *comparison = context;

    arena_reset(comparison->scratch);
    json_t *earlier = event_json_tree(item->event.bytes, comparison->scratch);
    const bool same = earlier != NULL && is_same(item->event.type, earlier, comparison->wanted);

    comparison->out_of_memory |= earlier == NULL;
    json_decref(earlier);
    return same;
}

/* The search covers all earlier events, because a pass that was recorded twice could clear a
 * later failure. */
static enum tally_err find_same(struct workflow_run *run, struct bytes event)
{
    struct comparison comparison = {.wanted = event_json_tree(event, run->arena)};
    struct history_search search = {.subject = run->subject,
                                    .types = SEARCH_TYPES(run->row->type),
                                    .accept = is_repeated,
                                    .context = &comparison};
    struct event_terms terms = {0};
    struct event decoded;
    enum tally_err err = TALLY_OK;

    if (run->row->type == EVENT_EVALUATION_RECORDED &&
        event_decode(event, run->arena, &decoded, NULL) == TALLY_OK) {
        event_terms_add(&terms, run->arena, term_of_evaluation(&decoded));
        search.terms = &terms;
    }
    if (comparison.wanted != NULL && arena_open(0, &comparison.scratch) == TALLY_OK)
        err = find_first(run, &search, &run->repeated);
    else
        comparison.out_of_memory = true;
    arena_close(comparison.scratch);
    json_decref(comparison.wanted);
    if (comparison.out_of_memory) return context_fail(run->context, TALLY_E_NO_MEMORY, NULL);
    return err != TALLY_OK || run->repeated == NULL ? err : check_repeated(run);
}

enum tally_err once_find(struct workflow_run *run)
{
    struct bytes event = {0};

    if (!once_is_offered(run->row->type) || !context_flag(run->context, "once"))
        return TALLY_OK;
    if (context_text(run->context, "commit") != NULL)
        return context_failf(run->context, TALLY_E_INVALID,
                             "--once cannot compare the files of --commit; omit one of them");
    /* Encoding gives the event the canonical form that recorded events have. */
    enum tally_err err = workflow_encode(run, 1, NULL, &event, &run->diag);

    if (err != TALLY_OK) return context_fail(run->context, err, &run->diag);
    /* A stop is recorded without its credentials. Another event is refused only if new. */
    (void)!event_screen(&event, run->arena, NULL);
    err = find_same(run, event);
    /* An interrupted attempt is completed, so that it gets its receipt. */
    if (run->repeated != NULL && run->before != NULL &&
        hash_equal(&run->before->hash, &run->repeated->event.hash))
        run->repeated = NULL;
    if (run->repeated != NULL)
        (void)snprintf(
            run->unchanged, sizeof run->unchanged, "record %llu has the same %s event",
            (unsigned long long)run->repeated->index, event_type_name(run->row->type));
    return err;
}
