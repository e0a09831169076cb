/* The ledger's rule about late events knows which restrictions a result could lift. One dry run
 * with the earliest possible time therefore settles the usual case, in which there is none.
 * That rule also counts restrictions that have ended, so the further steps find an open one
 * before they search for the report. */
#include "client/read/old_report.h"

#include <jansson.h>
#include <string.h>

#include "base/scoped.h"
#include "base/text/text.h"
#include "client/read/late.h"
#include "client/read/search.h"
#include "client/stops.h"
#include "crypto/hash.h"
#include "formats/event/draft.h"
#include "formats/event/event_documents.h"
#include "formats/event/fact_kinds.h"
#include "formats/event/feature.h"
#include "formats/event/json/event_json.h"
#include "formats/event/outcome.h"

/* For each subject. A node cannot search by the digest of a report. */
enum { RESULTS_MAX = 1024, RETRACTIONS_MAX = 32 };

struct inquiry {
    struct cluster cluster;
    const struct event *result;
    struct tally_hash report;
    const struct history_event *latest; /* the newest restriction; NULL if it is unknown */
    struct history endings;             /* the retractions and overrides */
    struct arena *arena;
    struct tally_diag *diag;
    const char *objection;
};

static bool is_evaluation(const struct event *event)
{
    return event->type == EVENT_EVALUATION_RECORDED;
}

static bool is_of_version(const struct event *event)
{
    return event_subject_kind(event->subject, nullptr) == SUBJECT_VERSION;
}

static bool is_same_suite(const struct event *a, const struct event *b)
{
    return a->type == b->type && a->judged.kind == b->judged.kind &&
           (is_evaluation(a) ? text_same(a->judged.suite, b->judged.suite)
                             : text_same(a->judged.check, b->judged.check));
}

static bool is_same_test(const struct event *a, const struct event *b)
{
    return is_same_suite(a, b) && hash_equal(&a->judged.suite_digest, &b->judged.suite_digest);
}

/* The digest is zero if the result has no report. */
static enum tally_err report_of(const struct event *result, struct tally_hash *ret_digest)
{
    struct event_documents documents;

    *ret_digest = result->judged.report_digest;
    if (is_evaluation(result)) return TALLY_OK;
    SCOPED_ARENA(arena, nullptr);
    TRY(event_documents(result, arena, &documents));
    const struct event_document *document = event_document(&documents, "digest");

    if (document != nullptr) *ret_digest = document->id.hash;
    return TALLY_OK;
}

/* ---- other records of the report ---- */

struct scan {
    const struct inquiry *inquiry;
    bool of_same_test; /* a file can have the results of several suites */
    uint32_t left;
    uint64_t found;
};

static enum tally_err compare_report(void *context, const struct history_event *item,
                                     bool *ret_stop)
{
    struct scan *scan = context;
    struct tally_hash digest;

    TRY(report_of(&item->event, &digest));
    if (hash_equal(&digest, &scan->inquiry->report) &&
        (!scan->of_same_test || is_same_test(&item->event, scan->inquiry->result)))
        scan->found = item->index;
    *ret_stop = scan->found != 0 || --scan->left == 0;
    return TALLY_OK;
}

/* Find a record of the report before or after a restriction; 0 if there is none. An exact
 * repetition by the same recorder has a term, so an earlier one is found at any age and under
 * any subject. */
static enum tally_err find_report(const struct inquiry *inquiry,
                                  const struct history_event *restriction, bool after,
                                  uint64_t *ret_index)
{
    const struct event *result = inquiry->result;
    struct scan scan = {.inquiry = inquiry, .of_same_test = after, .left = RESULTS_MAX};
    struct history_search search = {.subject = result->subject,
                                    .types = SEARCH_TYPES(result->type),
                                    .from = after ? restriction->index : 0,
                                    .to = after ? 0 : restriction->index,
                                    .context = &scan};

    TRY(search_each(inquiry->cluster, &search, compare_report, inquiry->diag));
    if (scan.found == 0 && !text_same(restriction->event.subject, result->subject)) {
        scan.left = RESULTS_MAX;
        search.subject = restriction->event.subject;
        TRY(search_each(inquiry->cluster, &search, compare_report, inquiry->diag));
    }
    if (scan.found == 0 && !after && is_evaluation(result)) {
        scan.left = RESULTS_MAX;
        search.subject = nullptr;
        search.terms = SEARCH_TERM(term_of_evaluation(result));
        TRY(search_each(inquiry->cluster, &search, compare_report, inquiry->diag));
    }
    *ret_index = scan.found;
    return TALLY_OK;
}

static enum tally_err object_if_older(struct inquiry *inquiry,
                                      const struct history_event *restriction, const char *noun)
{
    struct late_attempt late = {};
    uint64_t index = 0;

    TRY(find_report(inquiry, restriction, false, &index));
    if (index == 0) { /* an attempt that was denied as late is older than its record */
        TRY(late_find_attempt(inquiry->cluster, inquiry->result, &late, inquiry->diag));
        index = late.index;
    }
    if (index == 0) return TALLY_OK;
    inquiry->objection = arena_printf(
        inquiry->arena,
        "record %llu has the same report, which is too old to end the %s in record %llu",
        (unsigned long long)index, noun, (unsigned long long)restriction->index);
    return inquiry->objection == nullptr ? TALLY_E_NO_MEMORY : TALLY_OK;
}

/* A report that was recorded again since the restriction has nothing more to end. */
static enum tally_err object_unless_renewed(struct inquiry *inquiry,
                                            const struct history_event *restriction,
                                            const char *noun)
{
    uint64_t index = 0;

    TRY(find_report(inquiry, restriction, true, &index));
    return index == 0 ? object_if_older(inquiry, restriction, noun) : TALLY_OK;
}

/* ---- failures ---- */

static enum tally_err check_version_failures(struct inquiry *inquiry)
{
    const struct cluster cluster = inquiry->cluster;
    const struct tally_approvals_query query = {.version = inquiry->result->subject};
    const struct tally_approvals_result *version = nullptr;
    struct history open = {};
    enum tally_err err =
        cluster.calls->approvals(cluster.client, &query, &version, inquiry->diag);

    if (err != TALLY_OK) return err;
    for (size_t i = 0; i < version->judged_count && err == TALLY_OK; i++)
        if (version->judged[i].blocks)
            err = search_add_record(cluster, version->judged[i].index, inquiry->arena, &open,
                                    inquiry->diag);
    cluster.calls->free_result(version);
    for (uint32_t i = open.count; i > 0 && err == TALLY_OK; i--)
        if (is_same_test(&open.events[i - 1].event, inquiry->result))
            return object_if_older(inquiry, &open.events[i - 1], "failure");
    return err;
}

struct input_search {
    const struct inquiry *inquiry;
    const struct history_event *failure;
};

static bool still_counts(const struct inquiry *inquiry, const struct event *attestation)
{
    for (uint32_t i = 0; i < inquiry->endings.count; i++) {
        const struct event *ending = &inquiry->endings.events[i].event;
        const struct event_ref *ended = event_ref(ending, REL_CORRECTS);

        if (ended != nullptr && hash_equal(&ended->event_hash, &attestation->hash) &&
            (ending->type == EVENT_ATTESTATION_RETRACTED ||
             text_same(ending->correction_recorded.field, EVENT_OVERRIDE) ||
             text_same(ending->correction_recorded.field, EVENT_OVERRIDE_ENTIRELY)))
            return false;
    }
    return is_same_suite(attestation, inquiry->result);
}

static bool is_input_failure(void *context, const struct history_event *item)
{
    const struct input_search *search = context;

    return event_attestation_failed(&item->event) &&
           still_counts(search->inquiry, &item->event);
}

/* Anybody else's pass may lack the role that the policy requires. */
static bool ends_input_failure(void *context, const struct history_event *item)
{
    const struct input_search *search = context;
    const struct event *event = &item->event;

    return (event->judged.verdict == ATTESTATION_VERIFIED ||
            event->judged.result == RESULT_PASSED) &&
           still_counts(search->inquiry, event) &&
           (text_same(event->actor, search->failure->event.actor) ||
            text_same(event->actor, search->inquiry->result->actor));
}

/* A node does not tell which failures of a base or a data set are open. */
static enum tally_err check_input_failures(struct inquiry *inquiry)
{
    struct input_search found = {.inquiry = inquiry};
    struct history_search search = {.subject = inquiry->result->subject,
                                    .types = SEARCH_TYPES(EVENT_ATTESTATION_ATTACHED),
                                    .terms = SEARCH_TERM(term_of_text(TERM_FAILED)),
                                    .accept = is_input_failure,
                                    .context = &found};
    const struct history_event *pass = nullptr;

    TRY(search_first(inquiry->cluster, &search, inquiry->arena, &found.failure, inquiry->diag));
    if (found.failure == nullptr) return TALLY_OK;
    search.terms = nullptr;
    search.from = found.failure->index;
    search.accept = ends_input_failure;
    TRY(search_first(inquiry->cluster, &search, inquiry->arena, &pass, inquiry->diag));
    return pass == nullptr ? object_if_older(inquiry, found.failure, "failure") : TALLY_OK;
}

/* ---- what a restriction does to a version ---- */

typedef enum tally_err environment_test(const struct inquiry *inquiry, const char *version,
                                        const char *environment, bool *ret_holds);

/* Another stop can hide the reason `evidence_retracted`. */
static enum tally_err is_stopped(const struct inquiry *inquiry, const char *version,
                                 const char *environment, bool *ret_holds)
{
    const struct cluster cluster = inquiry->cluster;
    const struct tally_check_query query = {.version = version, .environment = environment};
    const struct tally_check_result *check = nullptr;

    TRY(cluster.calls->check(cluster.client, &query, &check, inquiry->diag));
    *ret_holds = check->answer == TALLY_E_FAILED || check->answer == TALLY_E_BLOCKED ||
                 check->answer == TALLY_E_WITHDRAWN;
    cluster.calls->free_result(check);
    return TALLY_OK;
}

static enum tally_err misses_limit(const struct inquiry *inquiry, const char *version,
                                   const char *environment, bool *ret_holds)
{
    const struct cluster cluster = inquiry->cluster;
    const struct tally_approvals_query query = {.version = version, .environment = environment};
    const struct tally_approvals_result *known = nullptr;

    TRY(cluster.calls->approvals(cluster.client, &query, &known, inquiry->diag));
    for (size_t i = 0; known->metrics != nullptr && i < known->approvals_count; i++)
        for (size_t k = 0; k < known->metrics[i].count; k++)
            *ret_holds |=
                text_same(known->metrics[i].items[k].outcome, "missed") &&
                text_same(known->metrics[i].items[k].suite, inquiry->result->judged.suite);
    cluster.calls->free_result(known);
    return TALLY_OK;
}

/* Does the test hold in any environment, for the result's version or the restriction's? */
static enum tally_err holds_anywhere(const struct inquiry *inquiry,
                                     const struct history_event *restriction,
                                     environment_test *test, bool *ret_holds)
{
    const char *own = inquiry->result->subject, *other = restriction->event.subject;
    struct history environments;

    *ret_holds = false;
    TRY(history_read(inquiry->cluster, nullptr, EVENT_ENVIRONMENT_REGISTERED, inquiry->arena,
                     &environments, inquiry->diag));
    for (uint32_t i = 0; i < environments.count && !*ret_holds; i++) {
        const char *name = text_last_segment(environments.events[i].event.subject);

        TRY(test(inquiry, own, name, ret_holds));
        if (!*ret_holds && !text_same(other, own) && is_of_version(&restriction->event))
            TRY(test(inquiry, other, name, ret_holds));
    }
    return TALLY_OK;
}

/* ---- retractions and misses ---- */

static enum tally_err read_endings(struct inquiry *inquiry, const char *subject)
{
    const struct history_search search = {
        .subject = subject,
        .types = is_evaluation(inquiry->result)
                     ? SEARCH_TYPES(EVENT_EVALUATION_RETRACTED)
                     : SEARCH_TYPES(EVENT_ATTESTATION_RETRACTED, EVENT_CORRECTION_RECORDED)};

    return search_add(inquiry->cluster, &search, RETRACTIONS_MAX, inquiry->arena,
                      &inquiry->endings, nullptr, inquiry->diag);
}

/* The retraction of another report matters only while it stops a version. */
static enum tally_err check_retractions(struct inquiry *inquiry)
{
    bool is_newest = true;

    for (uint32_t i = inquiry->endings.count; i > 0 && inquiry->objection == nullptr; i--) {
        const struct history_event *retraction = &inquiry->endings.events[i - 1];
        const struct event_ref *ref = event_ref(&retraction->event, REL_CORRECTS);
        struct history_event retracted;
        struct tally_hash report;

        if (retraction->event.type == EVENT_CORRECTION_RECORDED || ref == nullptr) continue;
        TRY(history_event(inquiry->cluster, &ref->event_hash, inquiry->arena, &retracted,
                          inquiry->diag));
        if (stop_is_stated(&retracted.event)) continue;
        TRY(report_of(&retracted.event, &report));
        bool matters = hash_equal(&report, &inquiry->report);

        /* A report can have several suites, but a data check only changes its name. */
        if (!is_same_suite(&retracted.event, inquiry->result) &&
            (!matters || is_evaluation(inquiry->result)))
            continue;
        if (!matters && is_newest && is_of_version(inquiry->result))
            TRY(holds_anywhere(inquiry, retraction, is_stopped, &matters));
        if (matters) return object_unless_renewed(inquiry, retraction, "retraction");
        is_newest = false;
    }
    return TALLY_OK;
}

/* A score that is enough only for staging is no failure, but it prevents a promotion. */
static enum tally_err check_miss(struct inquiry *inquiry)
{
    const struct history_event *latest = inquiry->latest;
    bool is_open = false;

    if (latest == nullptr || !is_same_test(&latest->event, inquiry->result) ||
        latest->event.metrics.count == 0)
        return TALLY_OK;
    TRY(holds_anywhere(inquiry, latest, misses_limit, &is_open));
    return is_open ? object_unless_renewed(inquiry, latest, "missed limit") : TALLY_OK;
}

/* ---- the dry run ---- */

struct forecast {
    bool may_lift;
    uint64_t restriction; /* the record of the newest one; 0 if it is unknown */
};

static enum tally_err foresee(const struct inquiry *inquiry, struct forecast *ret_forecast)
{
    const struct cluster cluster = inquiry->cluster;
    const struct tally_status_result *status = nullptr;
    const struct tally_ask_result *asked = nullptr;
    struct tally_hash ledger_id;
    struct bytes probe = {};

    TRY(cluster.calls->status(cluster.client, &status, inquiry->diag));
    const bool knows_late = level_has(status->feature_level, FEATURE_LATE_EVENTS);

    memcpy(ledger_id.bytes, status->ledger_id, sizeof ledger_id.bytes);
    cluster.calls->free_result(status);
    json_auto_t *draft = event_json_tree(inquiry->result->bytes, inquiry->arena);

    if (draft == nullptr) return TALLY_E_NO_MEMORY;
    (void)json_object_del(draft, "event_id");
    (void)json_object_del(draft, "ledger_id");
    (void)json_object_del(draft, "claimed_time_ms");
    TRY(draft_encode(draft, &(struct draft_fill){.ledger_id = &ledger_id, .time_ms = 1},
                     inquiry->arena, &probe, inquiry->diag));
    TRY(cluster_foresee(cluster, probe, false, &asked, inquiry->diag));
    *ret_forecast = (struct forecast){.may_lift = !text_same(asked->miss, MISS_KIND_FAILURE) &&
                                                  (!asked->outcome.allowed || !knows_late),
                                      .restriction = asked->late_restriction_index};
    cluster.calls->free_result(asked);
    return TALLY_OK;
}

static enum tally_err check_restrictions(struct inquiry *inquiry, uint64_t latest_index)
{
    const char *subject = inquiry->result->subject;
    struct history latest = {};

    if (latest_index != 0)
        TRY(search_add_record(inquiry->cluster, latest_index, inquiry->arena, &latest,
                              inquiry->diag));
    TRY(read_endings(inquiry, subject));
    if (latest.count > 0) inquiry->latest = latest.events;
    if (latest.count > 0 && is_of_version(&latest.events->event) &&
        !text_same(latest.events->event.subject, subject))
        TRY(read_endings(inquiry, latest.events->event.subject));
    TRY(is_of_version(inquiry->result) ? check_version_failures(inquiry)
                                       : check_input_failures(inquiry));
    if (inquiry->objection == nullptr) TRY(check_retractions(inquiry));
    return inquiry->objection == nullptr ? check_miss(inquiry) : TALLY_OK;
}

enum tally_err old_report_find(struct cluster cluster, const struct event *result,
                               struct arena *arena, const char **ret_objection,
                               struct tally_diag *diag)
{
    struct inquiry inquiry = {
        .cluster = cluster, .result = result, .arena = arena, .diag = diag};
    struct forecast forecast = {};

    *ret_objection = nullptr;
    TRY(report_of(result, &inquiry.report));
    if (hash_is_zero(&inquiry.report) || stop_is_stated(result) ||
        (is_evaluation(result) ? result->judged.verdict : result->judged.result) ==
            RESULT_INCONCLUSIVE)
        return TALLY_OK;
    const enum tally_err err = foresee(&inquiry, &forecast);

    /* The ledger reports a permanent error again when it gets the event. */
    if (err == TALLY_E_NO_MEMORY || (tally_err_retry(err) && !event_is_stop(result)))
        return err;
    if (err != TALLY_OK) tally_diag_set(diag, "%s", "");
    if (forecast.may_lift) TRY(check_restrictions(&inquiry, forecast.restriction));
    *ret_objection = inquiry.objection;
    return TALLY_OK;
}
