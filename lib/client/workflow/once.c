#include "client/workflow/once.h"

#include <jansson.h>
#include <stdio.h>
#include <string.h>

#include "base/count.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "client/read/decision.h"
#include "client/read/late.h"
#include "client/read/mistakes.h"
#include "client/read/rivals.h"
#include "client/stops.h"
#include "client/workflow/defaults/defaults.h"
#include "crypto/hash.h"
#include "formats/event/event_leaks.h"
#include "formats/event/event_same.h"
#include "formats/event/fact_kinds.h"
#include "formats/event/feature.h"

bool once_is_offered(enum event_type type)
{
    static const enum event_type types[] = {
        EVENT_BASE_MODEL_REGISTERED,
        EVENT_DATASET_REGISTERED,
        EVENT_CODE_REGISTERED,
        EVENT_MODEL_CREATED,
        EVENT_RUN_STARTED,
        EVENT_RUN_COMPLETED,
        EVENT_VERSION_REGISTERED,
        EVENT_EVALUATION_RECORDED,
        EVENT_STAGE_TRANSITIONED,
        EVENT_APPROVAL_REQUESTED,
        EVENT_DEPLOYMENT_ROLLED_BACK,
    };

    for (size_t i = 0; i < COUNT(types); i++)
        if (types[i] == type) return true;
    return false;
}

/* Can a subject have only one event of this type, which find_same() searches for? */
static bool is_unique(enum event_type type)
{
    return type != EVENT_EVALUATION_RECORDED && type != EVENT_STAGE_TRANSITIONED;
}

static enum tally_err report_conflict(struct workflow_run *run, const char *difference)
{
    const struct command_context *context = run->context;
    const bool fails = context->remote != NULL || context_flag(context, "detect-races");
    const uint64_t index = run->repeated->index;

    run->repeated = NULL;
    return context_failf(context, fails ? TALLY_E_CONFLICT : TALLY_OK,
                         "%s conflicts with record %llu, which has %s; use a new name",
                         run->subject, (unsigned long long)index, difference);
}

/* ---- whether the same event is still in force ---- */

/* Ask for a dry run of the command's event. The caller frees the result. */
static enum tally_err try_event(struct workflow_run *run, const struct tally_hash *ledger_id,
                                const struct tally_ask_result **ret_result)
{
    struct bytes event = {0};
    enum tally_err err = workflow_encode(run, 1, ledger_id, &event, &run->diag);

    *ret_result = NULL;
    if (err == TALLY_OK) err = event_screen(&event, run->arena, &run->diag);
    if (err != TALLY_OK) return err;
    return run->cluster.calls->ask(run->cluster.client, event.data, event.size, ret_result,
                                   &run->diag);
}

static enum tally_err try_repeated(struct workflow_run *run,
                                   const struct tally_ask_result **ret_result)
{
    return try_event(run, &run->repeated->event.ledger_id, ret_result);
}

/* A policy without votes would allow the promotion, and so undo the withdrawal. */
static enum tally_err check_withdrawn(struct workflow_run *run)
{
    const struct tally_approvals_query query = {
        .version = run->subject, .environment = run->repeated->event.environment};
    const struct tally_approvals_result *version = NULL;
    const struct tally_ask_result *result = NULL;
    enum tally_err err =
        run->cluster.calls->approvals(run->cluster.client, &query, &version, &run->diag);

    if (err != TALLY_OK) return find_checked(run, err);
    const bool withdrawn = version->approvals_count > 0 &&
                           hash_is_zero((const void *)version->approvals[0].transition);

    run->cluster.calls->free_result(version);
    if (!withdrawn) return TALLY_OK;
    err = try_repeated(run, &result);
    if (err != TALLY_OK) return find_checked(run, err);
    const bool may_pass = result->outcome.allowed || context_text(run->context, "with") != NULL;

    run->cluster.calls->free_result(result);
    if (!may_pass) return TALLY_OK; /* the ledger explains its denial */
    return context_failf(run->context, TALLY_E_INVALID,
                         "record %llu has the same promotion, but that approval was withdrawn; "
                         "to approve the version again, omit --once",
                         (unsigned long long)run->repeated->index);
}

/* Sets run->stop if the version is stopped, and the ledger would deny its promotion. A dry run
 * lacks the signatures of --with, so it tells nothing about such a promotion. */
static enum tally_err check_stopped(struct workflow_run *run,
                                    const struct tally_check_query *query)
{
    const struct tally_check_result *check = NULL;
    const struct tally_ask_result *result = NULL;

    if (context_text(run->context, "with") != NULL) return TALLY_OK;
    enum tally_err err =
        run->cluster.calls->check(run->cluster.client, query, &check, &run->diag);

    if (err != TALLY_OK) return find_checked(run, err);
    if (check->answer == TALLY_E_REVOKED || check->answer == TALLY_E_BLOCKED ||
        check->answer == TALLY_E_WITHDRAWN || check->answer == TALLY_E_FAILED)
        err = try_repeated(run, &result);
    if (result != NULL && !result->outcome.allowed)
        run->stop = arena_strdup(run->arena, check->why);
    run->cluster.calls->free_result(result);
    run->cluster.calls->free_result(check);
    return find_checked(run, err);
}

/* A promotion must not appear to succeed if its approval no longer lets the version run. */
static enum tally_err check_approval(struct workflow_run *run)
{
    const struct tally_check_query query = {.version = run->subject,
                                            .environment = run->repeated->event.environment};
    bool may_run = false;
    enum tally_err err = find_may_run(run, &query, &may_run);

    if (err != TALLY_OK || may_run) return err;
    if (!workflow_has(run, "request")) {
        err = check_withdrawn(run);
        if (err == TALLY_OK) err = check_stopped(run, &query);
    }
    run->repeated = NULL;
    return err;
}

/* Metrics that were no failure before an approval can miss its relative limits now. */
static enum tally_err check_approved_limits(struct workflow_run *run)
{
    const struct tally_ask_result *result = NULL;

    if (run->repeated == NULL || run->repeated->event.metrics.count == 0) return TALLY_OK;
    const enum tally_err err = try_repeated(run, &result);

    if (err != TALLY_OK) return find_checked(run, err);
    if (result->miss_of_approval) run->repeated = NULL;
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
    else if (text_same(result->miss, MISS_KIND_FAILURE)) /* not a mere warning */
        run->repeated = NULL;
    run->cluster.calls->free_result(result);
    return err;
}

/* A miss that is no failure is recorded again if a better result has replaced it. It may be a
 * pass, however, which must not be restored or replace a worse result. The user must decide. */
static enum tally_err check_rivals(struct workflow_run *run,
                                   const struct tally_approvals_result *version, bool listed)
{
    const struct history_event *same = run->repeated;
    struct history retractions = {0};
    struct rivals rivals;
    enum tally_err err = TALLY_OK;

    if (!listed)
        err = find_history(run, run->subject, EVENT_EVALUATION_RETRACTED, &retractions);
    if (err != TALLY_OK) return err;
    const bool retracted = history_is_retracted(&retractions, &same->event.hash);

    err = rivals_find(run->cluster, &same->event, version, retracted ? 0 : same->index,
                      run->arena, &rivals, &run->diag);
    if (err != TALLY_OK || rivals.better == 0) return find_checked(run, err);
    if (retracted || rivals.worse != 0)
        return context_failf(run->context, TALLY_E_INVALID,
                             "record %llu has the same result, which may miss a limit that "
                             "record %llu meets; if you ran the test again, omit --once",
                             (unsigned long long)same->index,
                             (unsigned long long)rivals.better);
    run->repeated = NULL;
    return TALLY_OK;
}

/* A test can fail in the same way again after its failure was cleared or overridden. The node
 * does not list a retracted result. */
static enum tally_err check_failure(struct workflow_run *run)
{
    const struct tally_approvals_query query = {.version = run->subject};
    const uint64_t index = run->repeated->index;
    const struct tally_approvals_result *version = NULL;
    bool listed = false, blocks = false;
    enum tally_err err =
        run->cluster.calls->approvals(run->cluster.client, &query, &version, &run->diag);

    if (err != TALLY_OK) return find_checked(run, err);
    for (size_t i = 0; i < version->judged_count; i++) {
        const struct tally_version_result *result = &version->judged[i];

        listed |= result->index == index;
        blocks |= result->index == index && result->blocks;
        if (result->index == index && strcmp(result->outcome, "failed") == 0 && !result->blocks)
            run->repeated = NULL;
    }
    if (!blocks) err = listed ? check_approved_limits(run) : check_retracted(run);
    if (!blocks && err == TALLY_OK && run->repeated != NULL)
        err = check_rivals(run, version, listed);
    run->cluster.calls->free_result(version);
    return err;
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
    const char *difference = NULL;
    struct history retractions;
    enum tally_err err = find_first(run, &later, &newer);

    if (err != TALLY_OK) return err;
    /* A concurrent attempt has recorded the result since the search. */
    if (newer != NULL &&
        event_compare(newer->event.bytes, same->event.bytes, run->arena, &difference) ==
            TALLY_OK &&
        difference == NULL) {
        run->repeated = newer;
        return TALLY_OK;
    }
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

    if (err == TALLY_OK && mistakes.count > 0) return report_conflict(run, "been retracted");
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
    return !level_has(level, FEATURE_JUDGED_RESULTS_SHOWN) ? check_newest(run)
                                                           : check_failure(run);
}

/* ---- the search ---- */

struct comparison {
    const struct event *wanted;
    struct arena *scratch;
    const char *difference; /* of the last event; it may live in `scratch` */
    enum tally_err err;
};

/* Accepts the same event, or another that excludes the wanted one. */
static bool ends_search(void *context, const struct history_event *item)
{
    struct comparison *comparison = context;
    const struct event *wanted = comparison->wanted;

    if (strcmp(item->event.subject, wanted->subject) != 0) return false;
    comparison->difference = NULL;
    arena_reset(comparison->scratch);
    comparison->err = event_compare(item->event.bytes, wanted->bytes, comparison->scratch,
                                    &comparison->difference);
    return comparison->err != TALLY_OK || comparison->difference == NULL ||
           is_unique(wanted->type);
}

/* The search covers all earlier events, because a pass that was recorded twice could clear a
 * later failure. */
static enum tally_err find_same(struct workflow_run *run, const struct event *wanted)
{
    struct comparison comparison = {.wanted = wanted};
    struct history_search search = {.subject = run->subject,
                                    .types = SEARCH_TYPES(run->row->type),
                                    .accept = ends_search,
                                    .context = &comparison};
    struct event_terms terms = {0};
    enum tally_err err = TALLY_OK;

    if (wanted->type == EVENT_EVALUATION_RECORDED) {
        event_terms_add(&terms, run->arena, term_of_evaluation(wanted));
        search.terms = &terms;
    }
    comparison.err = arena_open(0, &comparison.scratch);
    if (comparison.err == TALLY_OK) err = find_first(run, &search, &run->repeated);
    if (comparison.difference != NULL) {
        comparison.difference = arena_strdup(run->arena, comparison.difference);
        if (comparison.difference == NULL) comparison.err = TALLY_E_NO_MEMORY;
    }
    arena_close(comparison.scratch);
    if (comparison.err != TALLY_OK) return context_fail(run->context, comparison.err, NULL);
    if (err != TALLY_OK || run->repeated == NULL) return err;
    return comparison.difference == NULL ? check_repeated(run)
                                         : report_conflict(run, comparison.difference);
}

/* An event that was denied as late would now have a newer time, and lift the restriction. A
 * failure is recorded in any case, and metrics can have become one since the denial. */
static enum tally_err check_late(struct workflow_run *run, const struct event *wanted)
{
    const bool is_result = wanted->type == EVENT_EVALUATION_RECORDED;
    const struct tally_ask_result *result = NULL;
    struct late_attempt late = {0};
    uint32_t level = 0;

    if (is_unique(wanted->type) || workflow_has(run, "request") ||
        (event_is_stop(wanted) && stop_is_stated(wanted)))
        return TALLY_OK;
    enum tally_err err = find_level(run, &level);

    if (err != TALLY_OK || !level_has(level, FEATURE_LATE_EVENTS)) return err;
    err = late_find_attempt(run->cluster, wanted, &late, &run->diag);
    if (err != TALLY_OK || late.index == 0) return find_checked(run, err);
    if (event_is_stop(wanted)) {
        err = try_event(run, &late.ledger_id, &result);
        if (err != TALLY_OK) return find_checked(run, err);
        const bool fails = text_same(result->miss, MISS_KIND_FAILURE);

        run->cluster.calls->free_result(result);
        if (fails) return TALLY_OK;
    }
    return context_failf(
        run->context, TALLY_E_INVALID,
        "record %llu has the same %s, which was denied as late; %s, omit --once",
        (unsigned long long)late.index, is_result ? "result" : "promotion",
        is_result ? "if you ran the test again" : "to approve the version");
}

/* ---- requests ---- */

static bool is_same_request(void *context, const struct history_event *item)
{
    const struct event *wanted = context;

    return strcmp(item->event.subject, wanted->subject) == 0 &&
           strcmp(item->event.actor, wanted->actor) == 0 &&
           text_same(item->event.environment, wanted->environment);
}

/* Evidence is not compared, because a further result must not reopen a decided request. */
static enum tally_err find_same_request(struct workflow_run *run, struct event *wanted)
{
    const struct history_search search = {.subject = run->subject,
                                          .types = SEARCH_TYPES(EVENT_APPROVAL_REQUESTED),
                                          .accept = is_same_request,
                                          .context = wanted};
    struct decision decision;
    enum tally_err err = find_first(run, &search, &run->repeated);

    if (err != TALLY_OK || run->repeated == NULL) return err;
    err = decision_read(run->cluster, run->repeated, &decision, &run->diag);
    if (err != TALLY_OK || decision.state == DECISION_EXPIRED) {
        run->repeated = NULL;
        return find_checked(run, err);
    }
    if (decision.state != DECISION_REJECTED && decision.state != DECISION_WITHDRAWN &&
        decision.state != DECISION_ENDED)
        return TALLY_OK;
    /* The HTTP status of a conflict tells the caller not to try again. */
    return context_failf(
        run->context, run->context->remote == NULL ? decision.told.status : TALLY_E_CONFLICT,
        "record %llu has the same request, but %s%s", (unsigned long long)run->repeated->index,
        decision.told.why,
        decision.state == DECISION_ENDED
            ? ""
            : OPTION_WORDS(run->context, "; to ask the approvers again, omit --once"));
}

/* ---- the shared id ---- */

/* Returns the n-th id of the attempts that exclude each other. Its time field is zero. Clients
 * share ids only while lib/go and all releases derive them alike. */
static json_t *shared_id(const struct event *wanted, uint32_t n)
{
    char line[2 * LIMIT_SUBJECT_SIZE + 128];
    struct text text = text_begin(line, sizeof line);
    uint8_t id[EVENT_ID_BYTES];
    struct tally_hash hash;

    text_put(&text, "tally once %u %s %s", n, event_type_name(wanted->type), wanted->subject);
    if (wanted->type == EVENT_STAGE_TRANSITIONED || wanted->type == EVENT_APPROVAL_REQUESTED)
        text_put(&text, " %s", wanted->environment);
    if (wanted->type == EVENT_EVALUATION_RECORDED)
        text_put(&text, " %u %u %u", wanted->judged.kind, wanted->judged.verdict,
                 term_of_evaluation(wanted));
    hash_leaf((const uint8_t *)line, strlen(line), &hash);
    event_id_make(0, hash.bytes, id);
    return out_json_hex(id, sizeof id);
}

/* Returns TALLY_E_CONFLICT if the actor has used the n-th id. Errors are not reported. */
static enum tally_err probe_id(struct workflow_run *run, const struct event *wanted,
                               const struct tally_hash *ledger_id, uint32_t n)
{
    const struct tally_ask_result *result = NULL;
    struct tally_diag diag = {""};
    struct bytes event = {0};

    if (json_object_set_new(run->event, "event_id", shared_id(wanted, n)) != 0)
        return TALLY_E_NO_MEMORY;
    enum tally_err err = workflow_encode(run, 1, ledger_id, &event, &diag);

    (void)json_object_del(run->event, "event_id");
    if (err == TALLY_OK) err = event_screen(&event, run->arena, &diag);
    if (err == TALLY_OK)
        err = run->cluster.calls->ask(run->cluster.client, event.data, event.size, &result,
                                      &diag);
    if (err != TALLY_OK) return err;
    err = result->outcome.repeated ? TALLY_E_CONFLICT : TALLY_OK;
    run->cluster.calls->free_result(result);
    return err;
}

/* Finds the first unused id. Denials, and events that are no longer in force, have
 * used the ids in order, so an exponential search finds it. Returns false if a dry run fails.
 * The event then gets a random id, because it may be a stop. */
static bool find_unused_id(struct workflow_run *run, const struct event *wanted,
                           uint32_t *ret_number)
{
    enum { IDS_MAX = 1 << 24 };
    struct tally_hash ledger_id;
    uint32_t low = 0, high = IDS_MAX;

    if (run->ledger_id != NULL)
        ledger_id = *run->ledger_id;
    else if (cluster_ledger_id(run->cluster, &ledger_id, NULL) != TALLY_OK)
        return false;
    while (low < high) {
        const uint32_t n = (uint32_t)min_u64(low + low, (low + high) / 2);
        const enum tally_err err = probe_id(run, wanted, &ledger_id, n);

        if (err == TALLY_OK)
            high = n;
        else if (err == TALLY_E_CONFLICT)
            low = n + 1;
        else
            return false;
    }
    *ret_number = low;
    return low < IDS_MAX;
}

static enum tally_err find_recorded(struct workflow_run *run, struct event *wanted)
{
    if (wanted->type == EVENT_APPROVAL_REQUESTED) return find_same_request(run, wanted);
    if (wanted->type == EVENT_DEPLOYMENT_ROLLED_BACK) {
        find_concurrent_rollback(run);
        return TALLY_OK;
    }
    const enum tally_err err = find_same(run, wanted);

    return err == TALLY_OK && run->repeated == NULL ? check_late(run, wanted) : err;
}

enum tally_err once_find(struct workflow_run *run)
{
    struct bytes event = {0};
    struct event wanted;
    uint32_t number = 0;

    if (!once_is_offered(run->row->type) || !context_flag(run->context, "once"))
        return TALLY_OK;
    if (context_text(run->context, "commit") != NULL &&
        run->row->type != EVENT_DEPLOYMENT_ROLLED_BACK)
        return context_failf(run->context, TALLY_E_INVALID,
                             "--once cannot compare the files of --commit; omit one of them");
    /* Encoding gives the event the canonical form that recorded events have. */
    enum tally_err err = workflow_encode(run, 1, NULL, &event, &run->diag);

    if (err != TALLY_OK) return context_fail(run->context, err, &run->diag);
    /* A stop is recorded without its credentials. Another event is refused only if new. */
    (void)!event_screen(&event, run->arena, NULL);
    err = event_decode(event, run->arena, &wanted, &run->diag);
    if (err != TALLY_OK) return context_fail(run->context, err, &run->diag);
    /* The id is chosen first, so an attempt that the search misses has taken that id. */
    const bool shares_id = run->before == NULL && run->repeated == NULL &&
                           !context_flag(run->context, "draft") &&
                           find_unused_id(run, &wanted, &number);

    if (run->repeated == NULL) err = find_recorded(run, &wanted);
    if (err != TALLY_OK) return err;
    if (shares_id && run->repeated == NULL)
        return workflow_put(run, run->event, "event_id", shared_id(&wanted, number));
    /* An interrupted attempt is completed, so that it gets its receipt. */
    if (run->repeated != NULL && run->before != NULL &&
        hash_equal(&run->before->hash, &run->repeated->event.hash))
        run->repeated = NULL;
    if (run->repeated != NULL)
        (void)snprintf(
            run->unchanged, sizeof run->unchanged, "record %llu has the same %s event",
            (unsigned long long)run->repeated->index, event_type_name(run->row->type));
    return TALLY_OK;
}
