/* A summary never contains "record N", because scripts search the output for those words. It
 * therefore words the reason of a no itself, and does not quote the answer's text. */
#include "submit/summary.h"

#include <ctype.h>
#include <string.h>

#include "base/count.h"
#include "base/os/clock.h"
#include "base/text/text.h"
#include "client/read/catalog.h"
#include "client/read/history.h"
#include "client/workflow/defaults/open_stops.h"
#include "formats/event/outcome.h"
#include "submit/event_phrase.h"

enum { WAIT_MS = 2000, SUMMARY_SIZE = 2048 };

/* This cause takes the place of its reason, which is "retired". */
#define RETRACTED "registration_retracted"

/* Which answers about its version an event reports. Each kind includes the earlier ones. */
enum reported {
    REPORTS_STOPS,      /* a no, unless the version only lacks an approval */
    REPORTS_UNAPPROVED, /* any no */
    REPORTS_ALL,
};

static const struct state_row {
    enum event_type type;
    enum reported reported;
    const char *own_reason; /* of the no that the event causes, which needs no explanation */
    bool precedes_approval;
} state_rows[] = {
    {EVENT_VERSION_REGISTERED, .reported = REPORTS_ALL, .precedes_approval = true},
    {EVENT_EVALUATION_RECORDED, .reported = REPORTS_STOPS, .precedes_approval = true},
    {EVENT_ATTESTATION_ATTACHED, .reported = REPORTS_STOPS, .precedes_approval = true},
    {EVENT_RISK_ASSESSED, .reported = REPORTS_STOPS, .precedes_approval = true},
    {EVENT_APPROVAL_REQUESTED, .reported = REPORTS_ALL, .precedes_approval = true},
    {EVENT_APPROVAL_GRANTED, .reported = REPORTS_ALL, .precedes_approval = true},
    {EVENT_STAGE_TRANSITIONED, .reported = REPORTS_UNAPPROVED},
    {EVENT_APPROVAL_REJECTED, .reported = REPORTS_ALL},
    {EVENT_APPROVAL_WITHDRAWN, .reported = REPORTS_ALL},
    {EVENT_EVALUATION_RETRACTED, .reported = REPORTS_ALL},
    {EVENT_ATTESTATION_RETRACTED, .reported = REPORTS_ALL},
    {EVENT_CORRECTION_RECORDED, .reported = REPORTS_ALL},
    {EVENT_VERSION_DEPRECATED, .reported = REPORTS_ALL},
    {EVENT_VERSION_RELEASED, .reported = REPORTS_ALL},
    {EVENT_VERSION_QUARANTINED, .reported = REPORTS_ALL, .own_reason = "quarantined"},
    {EVENT_VERSION_REVOKED, .reported = REPORTS_ALL, .own_reason = "revoked"},
    {EVENT_VERSION_RETIRED, .reported = REPORTS_ALL, .own_reason = "retired"},
};

static const struct cause_row {
    const char *reason, *text;
    bool ends_by_approval;
} cause_rows[] = {
    {"revoked", .text = "a revocation applies to it"},
    {"quarantined", .text = "a quarantine applies to it"},
    {"input_revoked", .text = "one of its inputs is revoked"},
    {"input_quarantined", .text = "one of its inputs is in quarantine"},
    {"data_quarantined", .text = "it depends on data that are in quarantine"},
    {"data_withdrawn", .text = "it depends on withdrawn data"},
    {"evaluation_failed", .text = "a failed result applies to it"},
    {"retired", .text = "it is retired"},
    {RETRACTED, .text = "its registration is retracted"},
    {"rolled_back", "it was rolled back for safety or fairness", true},
    {"model_archived", .text = "its model is archived"},
    {"approval_expired", "its approval has expired", true},
    {"key_compromised", "its approval depends on a compromised key", true},
    {"evidence_retracted", "its approval depends on a result that no longer counts", true},
};

/* The environments in which the version has the same answer. */
struct answer_group {
    const char *reason;       /* "" for a yes */
    const char *environments; /* their names, separated by commas */
};

struct inquiry {
    struct cluster cluster;
    struct client_terms terms; /* the client's own, which inquiry_end() restores */
    uint64_t deadline_ms;
    struct region *region;
    const struct event *event;
    struct event_referents referents;
    const char *environment;   /* the only one that the event is about, or NULL */
    const char **environments; /* those that were asked about */
    size_t environments_count;
    struct answer_group *groups;
    size_t groups_count;
};

/* ---- asking a node ---- */

/* Gives the next call the remaining time. Returns false if there is none. */
static bool has_time(const struct inquiry *inquiry)
{
    const uint64_t now_ms = clock_monotonic_ms();

    if (now_ms >= inquiry->deadline_ms) return false;
    cluster_set_terms(
        inquiry->cluster,
        (struct client_terms){.timeout_ms = (uint32_t)(inquiry->deadline_ms - now_ms),
                              .fresh = true});
    return true;
}

static void read_answered(struct inquiry *inquiry)
{
    const struct event *event = inquiry->event;
    struct tally_diag diag = {""};

    if (event->type != EVENT_APPROVAL_WITHDRAWN && event->type != EVENT_APPROVAL_REJECTED)
        return;
    struct history_event *found = region_zalloc(inquiry->region, 1, sizeof *found);

    if (!has_time(inquiry) ||
        history_event(inquiry->cluster, &event->transition.request,
                      region_arena(inquiry->region), found, &diag) != TALLY_OK)
        return;
    inquiry->referents.answered = &found->event;
    inquiry->environment = text_or_null(found->event.environment);
}

static struct inquiry inquiry_begin(struct cluster cluster, const struct event *event,
                                    struct region *region)
{
    struct inquiry inquiry = {
        .cluster = cluster,
        .terms = cluster_terms(cluster),
        .deadline_ms = clock_monotonic_ms() + WAIT_MS,
        .region = region,
        .event = event,
        .environment = text_or_null(event->environment),
    };

    read_answered(&inquiry);
    return inquiry;
}

static void inquiry_end(const struct inquiry *inquiry)
{
    cluster_set_terms(inquiry->cluster, inquiry->terms);
}

/* An activation and a rollback name only an artifact. The rules choose its version. */
static void read_live(struct inquiry *inquiry, uint64_t index)
{
    const struct event *event = inquiry->event;
    const struct tally_serving_query query = {.endpoint = event->subject,
                                              .without_answers = true};
    struct pages pages = {.cluster = inquiry->cluster};

    if (event->type != EVENT_DEPLOYMENT_ACTIVATED &&
        event->type != EVENT_DEPLOYMENT_ROLLED_BACK)
        return;
    if (!has_time(inquiry)) return;
    while (pages_serving(&pages, query)) {
        for (size_t i = 0; i < pages.serving->items_count; i++) {
            const struct tally_serving *item = &pages.serving->items[i];

            if (item->index == index)
                inquiry->referents.live = region_strdup(inquiry->region, item->version);
        }
        if (!has_time(inquiry)) pages.err = TALLY_E_TIMEOUT;
    }
}

static enum tally_err add_environment(void *context, const struct history_event *item)
{
    struct inquiry *inquiry = context;

    REGION_APPEND(inquiry->region, inquiry->environments, inquiry->environments_count,
                  region_strdup(inquiry->region, text_last_segment(item->event.subject)));
    return has_time(inquiry) ? TALLY_OK : TALLY_E_TIMEOUT;
}

static struct answer_group *group_of(const struct inquiry *inquiry, const char *reason)
{
    for (size_t i = 0; i < inquiry->groups_count; i++)
        if (text_same(inquiry->groups[i].reason, reason)) return &inquiry->groups[i];
    return NULL;
}

static bool read_answer(struct inquiry *inquiry, const char *environment)
{
    const struct cluster cluster = inquiry->cluster;
    const struct tally_question question = {
        .check = {.version = inquiry->event->subject, .environment = environment}};
    const struct tally_answer *answer = NULL;
    struct tally_diag diag = {""};

    if (!has_time(inquiry) ||
        cluster.calls->answer(cluster.client, &question, &answer, &diag) != TALLY_OK)
        return false;
    const char *reason = text_same(answer->cause.kind, RETRACTED) ? RETRACTED : answer->reason;
    struct answer_group *group = group_of(inquiry, reason);

    if (group == NULL) {
        group = REGION_PUSH(inquiry->region, inquiry->groups, inquiry->groups_count);
        group->reason = region_strdup(inquiry->region, reason);
        group->environments = environment;
    } else {
        group->environments =
            region_printf(inquiry->region, "%s, %s", group->environments, environment);
    }
    cluster.calls->free_result(answer);
    return true;
}

/* Returns false unless every answer is known. */
static bool read_answers(struct inquiry *inquiry)
{
    struct tally_diag diag = {""};

    if (inquiry->environment != NULL) return read_answer(inquiry, inquiry->environment);
    if (!has_time(inquiry) || history_scan_type(inquiry->cluster, EVENT_ENVIRONMENT_REGISTERED,
                                                add_environment, inquiry, &diag) != TALLY_OK)
        return false;
    for (size_t i = 0; i < inquiry->environments_count; i++)
        if (!read_answer(inquiry, inquiry->environments[i])) return false;
    return true;
}

/* ---- the state of a version ---- */

static const struct state_row *state_row_of(const struct event *event)
{
    if (event_subject_kind(event->subject, NULL) != SUBJECT_VERSION) return NULL;
    for (size_t i = 0; i < COUNT(state_rows); i++)
        if (state_rows[i].type == event->type) return &state_rows[i];
    return NULL;
}

static const struct cause_row *cause_row_of(const char *reason)
{
    for (size_t i = 0; i < COUNT(cause_rows); i++)
        if (text_same(cause_rows[i].reason, reason)) return &cause_rows[i];
    return NULL;
}

static bool only_lacks_approval(const struct inquiry *inquiry)
{
    return inquiry->groups_count == 0 ||
           (inquiry->groups_count == 1 && group_of(inquiry, "not_approved") != NULL);
}

/* Says why the version may not run. Returns true if that rules out the usual next step. */
static bool put_refusal(struct text *text, const struct inquiry *inquiry,
                        const struct state_row *row, const struct answer_group *group)
{
    const struct cause_row *cause = cause_row_of(group->reason);
    const bool is_own = text_same(row->own_reason, group->reason);

    if (inquiry->environment != NULL)
        text_put(text, " It may not run there");
    else
        text_put(text, " It may not run in %s",
                 inquiry->groups_count == 1 ? "any environment" : group->environments);
    if (cause != NULL && !is_own) text_put(text, ", because %s", cause->text);
    text_put(text, ".");
    const bool renews = row->precedes_approval && inquiry->environment != NULL &&
                        cause != NULL && cause->ends_by_approval;

    return !is_own && !renews;
}

/* Returns true if the state rules out the usual next step. */
static bool put_state(struct text *text, const struct inquiry *inquiry,
                      const struct state_row *row)
{
    const struct answer_group *yes = group_of(inquiry, "");
    bool is_stopped = false;

    if (only_lacks_approval(inquiry)) {
        if (row->reported >= REPORTS_UNAPPROVED)
            text_put(text, " It is not approved%s%s.",
                     inquiry->environment != NULL ? " there" : "",
                     row->precedes_approval ? " yet" : "");
        return inquiry->event->type == EVENT_STAGE_TRANSITIONED;
    }
    for (size_t i = 0; i < inquiry->groups_count; i++) {
        const struct answer_group *group = &inquiry->groups[i];

        if (group == yes || text_same(group->reason, "not_approved")) continue;
        if (put_refusal(text, inquiry, row, group)) is_stopped = true;
    }
    if (yes == NULL || row->reported != REPORTS_ALL) return is_stopped;
    if (inquiry->environment != NULL)
        text_put(text, " It may run there under an existing approval (unverified).");
    else
        text_put(text, " It may run in %s (unverified).", yes->environments);
    return is_stopped;
}

/* Adds the version's state to the text. Returns `next`, or a step that suits the state. */
static const char *add_state(struct text *text, struct inquiry *inquiry, const char *next)
{
    const struct state_row *row = state_row_of(inquiry->event);
    struct region *region = inquiry->region;

    if (row == NULL) return next;
    const char *version =
        region_printf(region, "%.*s%s", CATALOG_SHORT(inquiry->event->subject));

    if (!read_answers(inquiry)) {
        text_put(text, " Its current state could not be read; see 'tally show %s'.", version);
        return next;
    }
    if (put_state(text, inquiry, row))
        return region_printf(region, "see the cause and what to do: tally show %s", version);
    if (next != NULL || !row->precedes_approval || !only_lacks_approval(inquiry)) return next;
    return region_printf(region, "see what an approval needs: tally show %s", version);
}

/* The search follows the record, so that it cannot delay the stop. */
static void add_repetition(struct text *text, const struct inquiry *inquiry, uint64_t index)
{
    if (!event_quarantines(inquiry->event) || !has_time(inquiry)) return;
    const char *earlier = open_stops_repeated(inquiry->cluster, inquiry->event, index,
                                              region_arena(inquiry->region));

    if (earlier != NULL) text_put(text, " This repeats %s.", earlier);
}

/* ---- summaries ---- */

struct summary summary_of_record(struct cluster cluster, const struct event *event,
                                 const struct tally_outcome *outcome, const char *next,
                                 struct region *region)
{
    struct inquiry inquiry = inquiry_begin(cluster, event, region);
    char *line = region_alloc(region, SUMMARY_SIZE);
    struct text text = text_begin(line, SUMMARY_SIZE);
    struct summary summary = {.line = line};

    read_live(&inquiry, outcome->index);
    const struct event_phrase phrase = event_phrase_of(event, &inquiry.referents, region);

    if (outcome->repeated)
        text_put(&text, "An earlier attempt already %s.", phrase.past);
    else
        text_put(&text, "%c%s.", toupper((unsigned char)phrase.past[0]), phrase.past + 1);
    summary.next = add_state(&text, &inquiry, next != NULL ? next : phrase.next);
    add_repetition(&text, &inquiry, outcome->index);
    if (event->type == EVENT_DEPLOYMENT_ROLLED_BACK) summary.restored = inquiry.referents.live;
    inquiry_end(&inquiry);
    return summary;
}

const char *summary_of_dry_run(struct cluster cluster, const struct event *event,
                               const struct tally_outcome *outcome, struct region *region)
{
    const struct inquiry inquiry = inquiry_begin(cluster, event, region);
    const struct event_phrase phrase = event_phrase_of(event, &inquiry.referents, region);

    inquiry_end(&inquiry);
    if (outcome->repeated)
        return region_printf(region,
                             "This dry run changed nothing. An earlier attempt already %s.",
                             phrase.past);
    return region_printf(region, "This dry run changed nothing. The command would have %s.",
                         phrase.perfect);
}
