/* An audit and a mirror both begin with the state and then push the same records, so they
 * cannot differ. Only the observations need earlier records, because the state does not say
 * whether a replica reported its stop. */
#include "auditor/report/approvals/timeline.h"

#include <stdlib.h>

#include "auditor/report/undeployed_mirror.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "formats/event/feature.h"
#include "governance/eligibility/verdict.h"
#include "ledger/answers/check.h"
#include "ledger/views/service_words.h"

const char *timeline_only_environment(const struct report *report)
{
    return text_or_null(text_last_segment(report->scopes[REPORT_ENVIRONMENT].subject));
}

bool timeline_in_scope(const struct report *report, const char *subject,
                       const char *environment)
{
    const char *model = text_or_null(report->scopes[REPORT_MODEL].subject);
    const char *only = timeline_only_environment(report);

    if (only != NULL && !text_same(only, environment)) return false;
    return model == NULL || (subject != NULL && text_is_below(subject, model));
}

/* ---- the replay ---- */

/* Only its answer says which model an observed artifact belongs to. */
static bool is_followed(void *context, const struct answer_item *item)
{
    const struct report *report = ((const struct timeline *)context)->report;
    const char *model =
        item->model[0] != '\0' ? item->model : report->scopes[REPORT_MODEL].subject;

    return timeline_in_scope(report, model, item->environment);
}

#define UNAPPROVED_REASONS (REASON(UNKNOWN) | REASON(NOT_APPROVED) | REASON(APPROVAL_EXPIRED))

static enum timeline_no kind_of(const struct tally_answer *no)
{
    for (enum reason reason = 0; reason < REASON_NONE; reason++)
        if ((UNAPPROVED_REASONS >> reason & 1) != 0 &&
            text_same(no->reason, reason_word(reason)))
            return TIMELINE_UNAPPROVED;
    return TIMELINE_STOPPED;
}

/* Turns *answer, a yes, into a no if a reason of this kind lies behind the one that was
 * given. */
static enum tally_err find_hidden(const struct answer_change *change, enum timeline_no kind,
                                  struct tally_answer *answer)
{
    const char *version = text_or_null(change->answer->check.version);
    struct inquiry inquiry;
    struct verdict verdict;

    if (version == NULL) {
        if (kind != TIMELINE_UNAPPROVED) return TALLY_OK;
        *answer = (struct tally_answer){.check = {.answer = TALLY_E_NOT_APPROVED,
                                                  .why = "not approved for this environment"},
                                        .reason = reason_word(REASON_NOT_APPROVED)};
        return cause_copy(change->entries->arena, cause_of_kind(answer->reason),
                          &answer->cause);
    }
    enum tally_err err = inquiry_open(change->entries, change->answer->as_of_ms, &inquiry);

    inquiry.endpoint = text_or_null(change->item->endpoint);
    if (err == TALLY_OK)
        err = verdict_find(&inquiry, version, text_bytes(change->item->environment), &verdict);
    if (err != TALLY_OK) return err;
    uint32_t reasons = verdict.reasons &
                       (kind == TIMELINE_UNAPPROVED ? UNAPPROVED_REASONS : ~UNAPPROVED_REASONS);

    /* The older levels judge findings by other rules, and give them before a missing
     * approval. */
    if (!inquiry_has(&inquiry, FEATURE_FINDING_AUTHORITY))
        reasons &= UNAPPROVED_REASONS | REASON(KEY_COMPROMISED);
    if (reasons == 0) return TALLY_OK;
    const enum reason reason = reason_first(reasons);

    *answer = (struct tally_answer){.check = {.answer = TALLY_E_NOT_APPROVED,
                                              .why = verdict_text(&inquiry, &verdict, reason)},
                                    .reason = reason_word(reason)};
    err = cause_copy(change->entries->arena, verdict_cause(&verdict, reason), &answer->cause);
    return inquiry.out_of_memory ? TALLY_E_NO_MEMORY : err;
}

static enum tally_err on_answer(void *context, const struct answer_change *change)
{
    struct timeline *timeline = context;
    const bool is_no = change->answer->check.answer != TALLY_OK;

    for (enum timeline_no kind = 0; kind < TIMELINE_NOS; kind++) {
        struct tally_answer hidden = {.check.answer = TALLY_OK};
        struct answer_change of_kind = *change;

        if (is_no && kind != TIMELINE_ANY_NO && kind != kind_of(change->answer)) {
            const enum tally_err err = find_hidden(change, kind, &hidden);

            if (err != TALLY_OK) return err;
            of_kind.answer = &hidden;
        }
        refusals_note(&timeline->refusals[kind], &of_kind);
    }
    return TALLY_OK;
}

static enum tally_err on_before(void *context, const struct replay_item *item)
{
    struct timeline *timeline = context;
    struct report *report = timeline->report;
    const enum tally_err err = timeline->before(timeline->context, item);

    if (err != TALLY_OK) return err;
    return service_replay_before(&timeline->service, report->replay, item, &report->refusal);
}

static enum tally_err add_event(struct undeployed_periods *periods, struct arena *arena,
                                const struct replay_item *item)
{
    const struct service_record record = {item->record.index, item->record.time_ms};

    periods->arena = arena;
    return report_allowed(item) ? undeployed_periods_add(periods, record, &item->event)
                                : TALLY_OK;
}

enum tally_err timeline_learn(struct timeline *timeline, const struct replay_item *item)
{
    return add_event(&timeline->history, timeline->report->arena, item);
}

static enum tally_err resume_place(struct timeline *timeline, const struct place *place)
{
    enum tally_err err = TALLY_OK;

    if (place->alias != NULL) {
        answers_add_alias(timeline->answers, place->subject, place->environment, place->alias);
    } else {
        answers_add_endpoint(timeline->answers, place->subject);
        err = service_resume(&timeline->service.periods, report_entries(timeline->report),
                             place->subject);
    }
    return err == TALLY_OK ? undeployed_resume(&timeline->undeployed, place) : err;
}

enum tally_err timeline_begin(struct timeline *timeline)
{
    struct report *report = timeline->report;
    const struct answers_options options = {.visit = on_answer,
                                            .before = on_before,
                                            .context = timeline,
                                            .diag = &report->refusal,
                                            .follows = is_followed,
                                            .visits_all = true};
    struct places places;
    enum tally_err err = places_read(report->replay, report->arena, &places, &report->refusal);

    timeline->answers = answers_open(report->replay, &options);
    timeline->service.periods.arena = timeline->undeployed.arena = report->arena;
    for (size_t i = 0; i < TIMELINE_NOS; i++) timeline->refusals[i].region = report->region;
    for (uint32_t i = 0; err == TALLY_OK && i < places.count; i++)
        err = resume_place(timeline, &places.items[i]);
    if (err == TALLY_OK) err = answers_advance(timeline->answers, report->from_ms);
    return err == TALLY_OK ? answers_follow(timeline->answers, NULL) : err;
}

enum tally_err timeline_follow(struct timeline *timeline, const struct replay_item *item)
{
    struct report *report = timeline->report;
    enum tally_err err = add_event(&timeline->undeployed, report->arena, item);

    if (err != TALLY_OK || replay_waits(report->replay)) return err;
    err = service_replay_after(&timeline->service, report->replay, &report->refusal);
    return err == TALLY_OK ? answers_follow(timeline->answers, item) : err;
}

void timeline_close(struct timeline *timeline)
{
    answers_close(timeline->answers);
    timeline->answers = NULL;
}

/* ---- the list ---- */

/* `endpoint` is NULL for an alias, which has its environment already. */
static enum tally_err add_period(struct timeline *timeline, const char *endpoint,
                                 struct timeline_period period)
{
    struct report *report = timeline->report;
    struct region *region = report->region;
    const enum tally_err err =
        endpoint == NULL
            ? TALLY_OK
            : check_environment_of(report_entries(report), endpoint, &period.environment);

    if (err != TALLY_OK || !timeline_in_scope(report, period.version, period.environment))
        return err;
    period.place = region_strdup(region, period.place);
    period.environment = region_strdup(region, period.environment);
    if (period.why != NULL) period.why = region_strdup(region, period.why);
    REGION_APPEND(region, timeline->periods, timeline->count, period);
    return TALLY_OK;
}

static enum tally_err add_deployed(struct timeline *timeline, const struct service_period *from)
{
    static const enum timeline_end ends[] = {[SERVICE_REPLACED] = TIMELINE_REPLACED,
                                             [SERVICE_ROLLED_BACK] = TIMELINE_ROLLED_BACK,
                                             [SERVICE_RETIRED] = TIMELINE_TAKEN_DOWN};
    char why[SERVICE_TEXT_SIZE];

    return add_period(
        timeline, from->endpoint,
        (struct timeline_period){.place = from->endpoint,
                                 .version = from->is_inferred ? NULL : from->version,
                                 .root = from->manifest_root,
                                 .from = from->from,
                                 .until = from->until,
                                 .end = ends[from->end],
                                 .why = service_end_text(from, why),
                                 .deployed = from});
}

static enum tally_err add_undeployed(struct timeline *timeline,
                                     const struct undeployed_period *from)
{
    char why[SERVICE_TEXT_SIZE], place[SERVICE_TEXT_SIZE];
    struct timeline_period period = {
        .place = undeployed_place_text(from, place),
        .environment = from->environment,
        .version = refusals_version(&timeline->refusals[TIMELINE_ANY_NO], from),
        .root = from->manifest_root,
        .from = from->from,
        .until = from->until,
        .why = undeployed_end_text(from, why),
        .undeployed = from};

    if (from->end == UNDEPLOYED_MOVED) period.end = TIMELINE_REPLACED;
    if (from->end == UNDEPLOYED_REMOVED) period.end = TIMELINE_TAKEN_DOWN;
    return add_period(timeline, from->kind == UNDEPLOYED_ALIAS ? NULL : from->subject, period);
}

static int compare_periods(const void *a, const void *b)
{
    const struct timeline_period *one = a, *other = b;

    if (one->from.index != other->from.index)
        return one->from.index < other->from.index ? -1 : 1;
    if ((one->deployed == NULL) != (other->deployed == NULL)) return one->deployed ? -1 : 1;
    return memcmp(&one->root, &other->root, sizeof one->root);
}

static bool awaits_word(const struct timeline_period *period)
{
    return timeline_is_only_observed(period) && period->until.index == 0;
}

/* Reads the history of each endpoint at which something was refused, or is only observed. */
static enum tally_err read_history(struct timeline *timeline)
{
    struct report *report = timeline->report;
    struct region *scratch = region_open();
    text_set endpoints = {0};
    struct needs needs;

    needs_open(report->reader, report->needs->size, &report->refusal, &needs);
    for (size_t i = 0; i < timeline->count; i++) {
        const struct timeline_period *period = &timeline->periods[i];

        if (text_begins(period->place, "endpoint/") &&
            (awaits_word(period) ||
             timeline_refusals(timeline, period, TIMELINE_ANY_NO, 0, UINT64_MAX, scratch)
                     .count > 0) &&
            text_set_add(scratch, &endpoints, period->place))
            undeployed_select(&needs, period->place);
    }
    timeline->history.arena = report->arena;
    undeployed_read(&needs, &timeline->history);
    needs_close(&needs);
    region_close(scratch);
    return needs.err;
}

enum tally_err timeline_finish(struct timeline *timeline)
{
    const struct service_list deployed = timeline->service.periods.all;
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; i < deployed.count && err == TALLY_OK; i++)
        err = add_deployed(timeline, deployed.items[i]);
    for (uint32_t i = 0; i < timeline->undeployed.count && err == TALLY_OK; i++)
        err = add_undeployed(timeline, timeline->undeployed.items[i]);
    if (timeline->count > 1)
        qsort(timeline->periods, timeline->count, sizeof *timeline->periods, compare_periods);
    return err == TALLY_OK && timeline->report->reader != NULL ? read_history(timeline) : err;
}

/* ---- questions ---- */

struct row_refusals timeline_refusals(const struct timeline *timeline,
                                      const struct timeline_period *period,
                                      enum timeline_no kind, uint64_t from_ms,
                                      uint64_t until_ms, struct region *region)
{
    from_ms = max_u64(from_ms, period->from.time_ms);
    if (period->until.index != 0) until_ms = min_u64(until_ms, period->until.time_ms);
    if (period->undeployed != NULL)
        return refusals_within_undeployed(&timeline->refusals[kind], period->undeployed,
                                          from_ms, until_ms, region);
    if (period->version == NULL) return (struct row_refusals){.count = 0};
    return refusals_within(&timeline->refusals[kind], period->deployed, from_ms, until_ms,
                           region);
}

struct observed_last timeline_last_word(const struct timeline *timeline,
                                        const struct timeline_period *period)
{
    if (!awaits_word(period)) return (struct observed_last){.confirmed_ms = 0};
    return observed_periods_last(&timeline->history.observed, period->place, &period->root);
}

struct timeline_observed timeline_observed(const struct timeline *timeline,
                                           const struct timeline_period *period,
                                           const struct row_refusal *refusal,
                                           struct region *region)
{
    const struct observed_periods *view = &timeline->history.observed;
    const char *endpoint = text_begins(period->place, "endpoint/") ? period->place : NULL;
    const uint64_t last_ms = timeline->report->last_ms;
    const uint64_t until_ms = min_u64(refusal->until_ms, last_ms);
    const struct observed_time time =
        observed_periods_time(view, endpoint, &period->root, refusal->from_ms, until_ms);
    /* The millisecond of the newest record, if the refusal includes it. */
    const struct observed_time end = observed_periods_time(
        view, endpoint, &period->root, last_ms, min_u64(refusal->until_ms, last_ms + 1));
    struct timeline_observed found = {
        .time = time,
        .was_running = time.running_ms + end.running_ms > 0,
        .was_stopped = time.stopped_ms + end.stopped_ms > 0,
        .was_overdue = time.overdue_ms + end.overdue_ms > 0,
        .confirmed_ms = max_u64(time.silence.confirmed_ms, end.silence.confirmed_ms)};
    const char *state = NULL;
    char text[SERVICE_TEXT_SIZE];

    if (endpoint == NULL) return found;
    if (end.running_ms > 0)
        found.confirmed_ms = observed_periods_last(view, endpoint, &period->root).confirmed_ms;
    found.text = region_strdup(region, observed_time_text(time, text));
    if (found.was_running && time.running_ms == 0) state = "observed running";
    if (found.was_stopped && time.stopped_ms == 0) state = "observed stopped";
    if (found.was_overdue && time.overdue_ms == 0)
        state = region_printf(region,
                              "unconfirmed (the observation was overdue, and last "
                              "confirmed at %s)",
                              OUT_TIME_MS(end.silence.confirmed_ms));
    if (state == NULL) return found;
    const char *before =
        refusal->from_ms < until_ms ? region_printf(region, "%s, and then ", found.text) : "";

    found.text = region_printf(region, "%s%s at the end of the log", before, state);
    return found;
}
