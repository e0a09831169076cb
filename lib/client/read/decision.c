#include "client/read/decision.h"

#include <jansson.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>

#include "base/count.h"
#include "base/fail.h"
#include "base/os/clock.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "client/read/search.h"
#include "crypto/hash.h"
#include "formats/event/fact_kinds.h"

/* ---- the present state ---- */

/* What the ledger says about the request's version and environment. */
struct findings {
    const struct history_event *request;
    const struct tally_approvals_result *approvals;
    const struct tally_check_result *check;
    /* The newest of their kinds after the request, or NULL. A promotion cancels a refusal. */
    const struct history_event *promotion, *refusal;
};

/* Is it the rejection or withdrawal of a request or an approval for the environment? */
static bool is_refusal(const struct history *history, const struct event *event,
                       const char *environment)
{
    if (event->type != EVENT_APPROVAL_REJECTED && event->type != EVENT_APPROVAL_WITHDRAWN)
        return false;
    /* The history has no votes, so the withdrawal of a vote names none of its events. */
    const struct history_event *ended = history_find(history, &event->transition.request);

    return ended != NULL && text_same(ended->event.environment, environment);
}

/* Reads the events up to the same record as findings->approvals, so that both agree. */
static enum tally_err read_events(struct cluster cluster, struct arena *arena,
                                  struct findings *findings, struct tally_diag *diag)
{
    const struct history_event *request = findings->request;
    const struct history_search search = {
        .subject = request->event.subject,
        .types = SEARCH_TYPES(EVENT_APPROVAL_REQUESTED, EVENT_APPROVAL_REJECTED,
                              EVENT_APPROVAL_WITHDRAWN, EVENT_STAGE_TRANSITIONED),
        .to = findings->approvals->size};
    struct history history = {0};

    if (findings->approvals->size <= request->index)
        return fail(diag, TALLY_E_BUSY, "the node does not have record %llu yet; try again",
                    (unsigned long long)request->index);
    const enum tally_err err =
        search_add(cluster, &search, SEARCH_ALL, arena, &history, NULL, diag);

    if (err != TALLY_OK) return err;
    if (history_find(&history, &request->event.hash) == NULL)
        return fail(diag, TALLY_E_LOST, "the request of record %llu is no longer in the log",
                    (unsigned long long)request->index);
    for (uint32_t i = 0; i < history.count; i++) {
        const struct history_event *item = &history.events[i];

        if (item->index < request->index) continue;
        if (is_refusal(&history, &item->event, request->event.environment)) {
            findings->refusal = item;
        } else if (item->event.type == EVENT_STAGE_TRANSITIONED &&
                   text_same(item->event.environment, request->event.environment)) {
            findings->promotion = item;
            findings->refusal = NULL;
        }
    }
    return TALLY_OK;
}

/* Sets the state, and returns the text to which the caller adds its sentence. */
static struct text conclude(struct decision *decision, enum decision_state state)
{
    static const struct {
        const char *word;
        enum tally_err status;
    } states[] = {
        [DECISION_OPEN] = {"open", TALLY_E_TIMEOUT},
        [DECISION_READY] = {"ready", TALLY_OK},
        [DECISION_APPROVED] = {"approved", TALLY_OK},
        [DECISION_REJECTED] = {"rejected", TALLY_E_NOT_APPROVED},
        [DECISION_WITHDRAWN] = {"withdrawn", TALLY_E_STALE},
        [DECISION_EXPIRED] = {"expired", TALLY_E_STALE},
        [DECISION_SUSPENDED] = {"stopped", TALLY_E_BLOCKED},
        [DECISION_ENDED] = {"stopped", TALLY_E_BLOCKED},
    };

    decision->state = state;
    decision->told.state = states[state].word;
    decision->told.status = states[state].status;
    return text_begin(decision->told.why, sizeof decision->told.why);
}

static bool is_stopped(const struct tally_check_result *check)
{
    return check->answer != TALLY_OK && check->answer != TALLY_E_NOT_APPROVED;
}

static void conclude_stopped(const struct findings *findings, enum decision_state state,
                             const char *why, struct decision *decision)
{
    struct text text = conclude(decision, state);

    text_put(&text, "the version is stopped: %s", why);
    if (is_stopped(findings->check)) decision->told.status = findings->check->answer;
}

/* The node counts only the votes that a promotion would count. */
static void conclude_open(const struct findings *findings, size_t n, struct decision *decision)
{
    const struct tally_approval *row = &findings->approvals->approvals[n];
    struct text text = conclude(decision, DECISION_OPEN);
    uint32_t missing = 0;

    for (size_t i = 0; i < row->demands_count; i++) {
        const struct tally_demand *demand = &row->demands[i];

        if (demand->lacks[0] == '\0') continue;
        if (text_same(findings->approvals->demand_facts[n][i].kind, DEMAND_FINDING)) {
            conclude_stopped(findings, DECISION_SUSPENDED, demand->lacks, decision);
            return;
        }
        text_put(&text, "%s %s (%s)", missing++ == 0 ? "the request needs" : ";", demand->text,
                 demand->lacks);
    }
    if (missing > 0) return;
    text = conclude(decision, DECISION_READY);
    text_put(&text, "the request meets the policy, so the version can be promoted");
}

static void conclude_refused(const struct history_event *refusal, struct decision *decision)
{
    const bool rejected = refusal->event.type == EVENT_APPROVAL_REJECTED;
    struct text text = conclude(decision, rejected ? DECISION_REJECTED : DECISION_WITHDRAWN);

    decision->told.index = refusal->index;
    text_put(&text, "%s %s in record %llu", refusal->event.actor,
             rejected ? "rejected the request" : "withdrew the request or its approval",
             (unsigned long long)refusal->index);
}

/* No request is open, and no approval that followed the request is in force. `stuck` is the
 * request that the node still lists, or NULL. */
static void conclude_over(const struct findings *findings, const struct tally_approval *stuck,
                          bool has_approval, struct decision *decision)
{
    struct text text;

    if (findings->refusal != NULL) {
        conclude_refused(findings->refusal, decision);
    } else if (findings->promotion != NULL && !has_approval) {
        text = conclude(decision, DECISION_WITHDRAWN);
        text_put(&text, "the approval was withdrawn for a version with the same behaviour");
    } else if (stuck != NULL && !stuck->again) {
        conclude_stopped(findings, DECISION_ENDED, stuck->stuck, decision);
    } else if (stuck == NULL && is_stopped(findings->check)) {
        conclude_stopped(findings, DECISION_ENDED, findings->check->why, decision);
    } else {
        text = conclude(decision, DECISION_EXPIRED);
        text_put(&text, "a new request is needed: %s",
                 stuck != NULL                 ? stuck->stuck
                 : findings->promotion != NULL ? findings->check->why
                                               : "the request is no longer open");
    }
}

static void judge(const struct findings *findings, struct decision *decision)
{
    /* The last row describes the version without a request. */
    const struct tally_approval *rows = findings->approvals->approvals;
    const size_t requests = findings->approvals->approvals_count - 1;
    const bool has_approval = !hash_is_zero((const void *)rows[requests].transition);

    *decision = (struct decision){.told.size = findings->approvals->size};
    if (findings->promotion != NULL && has_approval && is_stopped(findings->check)) {
        conclude_stopped(findings, DECISION_SUSPENDED, findings->check->why, decision);
        return;
    }
    if (findings->promotion != NULL && has_approval && findings->check->answer == TALLY_OK) {
        struct text text = conclude(decision, DECISION_APPROVED);

        decision->told.index = findings->promotion->index;
        text_put(&text, "the version was promoted in record %llu",
                 (unsigned long long)decision->told.index);
        return;
    }
    for (size_t i = 0; i < requests; i++) {
        if (rows[i].stuck[0] != '\0') continue;
        conclude_open(findings, i, decision);
        return;
    }
    conclude_over(findings, requests > 0 ? rows : NULL, has_approval, decision);
}

enum tally_err decision_read(struct cluster cluster, const struct history_event *request,
                             struct decision *ret_decision, struct tally_diag *diag)
{
    const char *version = request->event.subject, *environment = request->event.environment;
    const struct tally_approvals_query query = {.version = version, .environment = environment};
    const struct tally_check_query question = {.version = version, .environment = environment};
    struct findings findings = {.request = request};
    struct arena *arena = NULL;
    enum tally_err err = arena_open(0, &arena);

    cluster_scope_begin(cluster);
    if (err == TALLY_OK)
        err = cluster.calls->approvals(cluster.client, &query, &findings.approvals, diag);
    if (err == TALLY_OK && findings.approvals->approvals_count == 0)
        err =
            fail(diag, TALLY_E_MALFORMED,
                 "the node did not return the approval state of %s; try another node", version);
    if (err == TALLY_OK) err = read_events(cluster, arena, &findings, diag);
    /* The check comes last, so it knows of every promotion that was read. */
    if (err == TALLY_OK)
        err = cluster.calls->check(cluster.client, &question, &findings.check, diag);
    cluster_scope_end(cluster);
    if (err == TALLY_OK) judge(&findings, ret_decision);
    if (findings.check != NULL) cluster.calls->free_result(findings.check);
    if (findings.approvals != NULL) cluster.calls->free_result(findings.approvals);
    arena_close(arena);
    return err;
}

/* ---- waiting ---- */

enum {
    /* A record about the version ends a pause at once. This is how late the wait can notice
     * anything else, such as the end of a delay or the stop of a base. */
    PAUSE_MS = 10 * 1000,
    ROUND_MS_MIN = 250, /* also if records arrive all the time, or the node does not wait */
    RETRY_MS = 1000,
};

struct waiting {
    struct cluster cluster;
    const struct decision_wait *wait;
    struct arena *arena;
    struct history request; /* its only event, once it has been read */
    uint64_t deadline_ms;   /* monotonic */
    char reported[sizeof(struct tally_decision)];
};

static enum tally_err read_request(struct waiting *waiting, struct tally_diag *diag)
{
    struct history *request = &waiting->request;

    if (request->count > 0) return TALLY_OK;
    const enum tally_err err = search_add_record(waiting->cluster, waiting->wait->request,
                                                 waiting->arena, request, diag);

    if (err != TALLY_OK ||
        (request->count > 0 && request->events[0].event.type == EVENT_APPROVAL_REQUESTED))
        return err;
    return fail(diag, TALLY_E_NOT_FOUND, "record %llu is not an allowed request for approval",
                (unsigned long long)waiting->wait->request);
}

static void report(struct waiting *waiting, const char *text)
{
    if (waiting->wait->progress == NULL || strcmp(waiting->reported, text) == 0) return;
    (void)snprintf(waiting->reported, sizeof waiting->reported, "%s", text);
    waiting->wait->progress(waiting->wait->context, text);
}

/* Returns the time that is left until `until_ms` or the deadline, whichever is earlier. */
static uint32_t time_left_ms(const struct waiting *waiting, uint64_t until_ms)
{
    const uint64_t now_ms = clock_monotonic_ms();

    return (uint32_t)(max_u64(min_u64(until_ms, waiting->deadline_ms), now_ms) - now_ms);
}

/* Lets the node hold a query until the version has a record from index `from` on. If the query
 * fails, the next reading of the state reports the cause. */
static void await_record(struct waiting *waiting, uint64_t from)
{
    const struct cluster cluster = waiting->cluster;
    const struct tally_log_query query = {
        .from = from,
        .subject = waiting->request.events[0].event.subject,
        .limit = 1,
        .wait_ms = time_left_ms(waiting, clock_monotonic_ms() + PAUSE_MS)};
    const struct tally_log_result *result = NULL;

    if (cluster.calls->log(cluster.client, &query, &result, NULL) == TALLY_OK)
        cluster.calls->free_result(result);
}

static bool is_outage(enum tally_err err)
{
    return err == TALLY_E_TIMEOUT || err == TALLY_E_BUSY || err == TALLY_E_NOT_LEADER ||
           err == TALLY_E_IO || err == TALLY_E_STALE;
}

static enum tally_err await(struct waiting *waiting, struct decision *decision,
                            struct tally_diag *diag)
{
    for (;;) {
        const uint64_t began_ms = clock_monotonic_ms();
        enum tally_err err = read_request(waiting, diag);

        if (err == TALLY_OK)
            err = decision_read(waiting->cluster, waiting->request.events, decision, diag);
        if (err == TALLY_OK ? decision->state != DECISION_OPEN : !is_outage(err)) return err;
        if (clock_monotonic_ms() >= waiting->deadline_ms)
            return err == TALLY_OK ? TALLY_OK : TALLY_E_TIMEOUT;
        report(waiting, err == TALLY_OK ? decision->told.why : diag->text);
        if (err == TALLY_OK) await_record(waiting, decision->told.size);
        const uint64_t next_ms = began_ms + (err == TALLY_OK ? ROUND_MS_MIN : RETRY_MS);

        (void)poll(NULL, 0, (int)time_left_ms(waiting, next_ms));
    }
}

enum tally_err decision_await(struct cluster cluster, const struct decision_wait *wait,
                              struct tally_decision *ret_decision, struct tally_diag *diag)
{
    struct waiting waiting = {.cluster = cluster,
                              .wait = wait,
                              .deadline_ms = clock_monotonic_ms() +
                                             min_u64(wait->wait_ms, UINT64_MAX / 2)};
    const struct client_terms terms = cluster_terms(cluster);
    struct tally_diag cause = {""};
    struct decision decision;
    enum tally_err err = arena_open(0, &waiting.arena);

    /* A node that lags could report a state that has ended. */
    cluster_set_terms(cluster,
                      (struct client_terms){.timeout_ms = terms.timeout_ms, .fresh = true});
    if (err == TALLY_OK) err = await(&waiting, &decision, &cause);
    cluster_set_terms(cluster, terms);
    arena_close(waiting.arena);
    if (err != TALLY_OK) return fail(diag, err, "%s", cause.text);
    *ret_decision = decision.told;
    return TALLY_OK;
}

enum tally_err tally_client_decision(struct tally_client *client, uint64_t request,
                                     uint64_t wait_ms, struct tally_decision *ret_decision,
                                     struct tally_diag *diag)
{
    const struct decision_wait wait = {.request = request, .wait_ms = wait_ms};

    return decision_await((struct cluster){&cluster_client_calls, client}, &wait, ret_decision,
                          diag);
}

json_t *decision_json(const struct tally_decision *decision)
{
    return json_pack("{s:s, s:s, s:o, s:o}", "state", decision->state, "why", decision->why,
                     "index", out_json_number(decision->index), "size",
                     out_json_number(decision->size));
}
