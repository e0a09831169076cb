/* report live --periods: one row for each service period that overlaps the interval, with the
 * parts of it in which the version was not allowed to run.
 *
 * The report begins with the state at the start of the interval, and follows the replay through
 * it. answers.h repeats a check only when an entry that it read changes or its time is up.
 * After the interval, only the ends of the listed periods matter, which a mirror finds by its
 * index. */
#include <stdlib.h>

#include "base/text/text.h"
#include "ledger/answers/check.h"
#include "ledger/views/place.h"
#include "ledger/views/service_words.h"
#include "report/refusals.h"
#include "report/report.h"
#include "report/service_mirror.h"

enum may_run { MAY_RUN_UNASKED, MAY_RUN_YES, MAY_RUN_PARTLY, MAY_RUN_NO };
static const char *const may_run_words[] = {
    [MAY_RUN_UNASKED] = "",
    [MAY_RUN_YES] = "yes",
    [MAY_RUN_PARTLY] = "partly",
    [MAY_RUN_NO] = "no",
};

struct period_row {
    struct service_period period;
    const char *environment; /* its name */
    const char *version;     /* NULL if it is only inferred */
    const char *cause;       /* of the rollback that ended the period */
    const char *successor;   /* likewise a version */
    const char *why;         /* it ended */
    struct optional_number until_index;
    enum may_run may_run; /* inside the interval */
    struct row_refusals not_allowed;
};

static const struct row_column columns[] = {
    {"endpoint", TEXT_AT(struct period_row, period.endpoint)},
    {"environment", TEXT_AT(struct period_row, environment)},
    {"version", TEXT_AT(struct period_row, version)},
    {"from", TIME_AT(struct period_row, period.from.time_ms)},
    {"until", TIME_AT(struct period_row, period.until.time_ms)},
    {"why", TEXT_AT(struct period_row, why)},
    {"may_run", WORD_AT(struct period_row, may_run, may_run_words)},
    {"not_allowed", REFUSALS_AT(struct period_row, not_allowed)},
    {"ended", WORD_AT(struct period_row, period.end, service_end_words)},
    {"cause", TEXT_AT(struct period_row, cause)},
    {"successor", TEXT_AT(struct period_row, successor)},
    {"deployment", TEXT_AT(struct period_row, period.deployment)},
    {"manifest_root", HASH_AT(struct period_row, period.manifest_root)},
    {"from_index", NUMBER_AT(struct period_row, period.from.index)},
    {"until_index", OPTIONAL_NUMBER_AT(struct period_row, until_index)},
};
static const struct row_layout layout = {ROW_LAYOUT(struct period_row, columns),
                                         .head_count = 3};

struct periods {
    struct answers *answers; /* NULL before the interval */
    struct service_replay service;
    struct refusals refusals;
    MAP_OF(const char *) environments; /* by endpoint, once the replay has ended */
};

/* ---- filters ---- */

/* `subject` is a model, a version, or NULL. */
static bool is_in_scope(const struct report *report, const char *subject,
                        const char *environment)
{
    const char *model = text_or_null(report->scopes[REPORT_MODEL].subject);
    const char *only = text_or_null(report->scopes[REPORT_ENVIRONMENT].subject);

    if (only != NULL && !text_same(text_last_segment(only), environment)) return false;
    if (model == NULL) return true;
    return subject != NULL && text_is_below(subject, model);
}

/* Aliases and artifacts that are only observed have no periods. */
static bool is_followed(void *report, const struct answer_item *item)
{
    if (item->endpoint[0] == '\0' || item->model[0] == '\0') return false;
    return is_in_scope(report, item->model, item->environment);
}

static const char *environment_of(const struct periods *periods,
                                  const struct service_period *period)
{
    const char **environment = MAP_GET(&periods->environments, period->endpoint);

    return environment == NULL ? NULL : *environment;
}

static uint64_t end_ms(const struct service_period *period)
{
    return period->end == SERVICE_NOT_ENDED ? UINT64_MAX : period->until.time_ms;
}

static bool is_listed(void *context, const struct service_period *period)
{
    const struct report *report = context;

    if (report->has_to && period->from.time_ms >= report->to_ms) return false;
    if (end_ms(period) <= report->from_ms) return false;
    return is_in_scope(report, period->version, environment_of(report->state, period));
}

/* ---- the replay ---- */

static enum tally_err on_answer(void *context, const struct answer_change *change)
{
    const struct report *report = context;
    struct periods *periods = report->state;

    refusals_note(&periods->refusals, change);
    return TALLY_OK;
}

static enum tally_err before_record(void *context, const struct replay_item *item)
{
    struct report *report = context;
    struct periods *periods = report->state;

    return service_replay_before(&periods->service, report->replay, item, &report->refusal);
}

static enum tally_err after_record(void *context, const struct replay_item *item)
{
    struct report *report = context;
    struct periods *periods = report->state;

    if (replay_waits(report->replay)) return TALLY_OK;
    const enum tally_err err =
        service_replay_after(&periods->service, report->replay, &report->refusal);

    if (err != TALLY_OK || !report_inside(report, item->record.time_ms)) return err;
    return answers_follow(periods->answers, item);
}

static enum tally_err resume_endpoint(struct report *report, const char *endpoint)
{
    struct periods *periods = report->state;

    answers_add_endpoint(periods->answers, endpoint);
    return service_resume(&periods->service.periods, report_entries(report), endpoint);
}

static enum tally_err begin_following(struct report *report)
{
    struct periods *periods = report->state;
    const struct answers_options options = {.visit = on_answer,
                                            .before = before_record,
                                            .context = report,
                                            .diag = &report->refusal,
                                            .follows = is_followed,
                                            .visits_all = true};
    struct places places;
    enum tally_err err = places_read(report->replay, report->arena, &places, &report->refusal);

    periods->answers = answers_open(report->replay, &options);
    periods->service.periods.arena = report->arena;
    periods->refusals.region = report->region;
    for (uint32_t i = 0; i < places.count && err == TALLY_OK; i++)
        if (places.items[i].alias == NULL)
            err = resume_endpoint(report, places.items[i].subject);
    if (err == TALLY_OK) err = answers_advance(periods->answers, report->from_ms);
    return err == TALLY_OK ? answers_follow(periods->answers, NULL) : err;
}

/* Lets the rest of the interval pass, in which only time can change an answer. */
static enum tally_err end_following(struct report *report)
{
    struct periods *periods = report->state;

    MAP_EACH (&periods->service.periods.endpoints, each) {
        const char *endpoint = map_key(each), *name = NULL;
        const enum tally_err err =
            check_environment_of(report_entries(report), endpoint, &name);

        if (err != TALLY_OK) return err;
        name = region_strdup(report->region, name);
        *REGION_MAP_PUT(report->region, &periods->environments, endpoint) = name;
    }
    return answers_advance(periods->answers, report_moment(report));
}

static bool is_replay_complete(const struct report *report)
{
    return replay_size(report->replay) == report->checkpoint->checkpoint.size;
}

/* ---- from a mirror ---- */

static enum tally_err read_later_ends(struct report *report)
{
    struct periods *periods = report->state;
    struct needs *needs = report->needs;
    struct service_reading reading = {.periods = &periods->service.periods,
                                      .from = replay_size(report->replay),
                                      .awaits = is_listed,
                                      .context = report};
    const enum tally_err err =
        mirror_replay_at(report->reader, needs->size, NULL, &reading.newest, &report->refusal);

    if (err != TALLY_OK) return err;
    MAP_EACH (&periods->environments, each) {
        reading.endpoint = map_key(each);
        service_mirror_read(needs, &reading);
    }
    replay_close(reading.newest);
    return needs->err;
}

static enum tally_err follow_mirror(struct report *report)
{
    enum tally_err err = mirror_replay_to(report->reader, report->replay, report->needs->to,
                                          after_record, report, &report->refusal);

    if (err == TALLY_OK) err = end_following(report);
    if (err != TALLY_OK || is_replay_complete(report)) return err;
    return read_later_ends(report);
}

/* ---- the pass ---- */

/* follow_mirror() reads the records itself. */
static void periods_needs(struct report *report, struct needs *needs)
{
    (void)report;
    (void)needs;
}

static enum tally_err periods_state(struct report *report)
{
    const enum tally_err err = begin_following(report);

    if (err != TALLY_OK) return err;
    if (report->reader != NULL) return follow_mirror(report);
    return is_replay_complete(report) ? end_following(report) : TALLY_OK;
}

static enum tally_err periods_record(struct report *report, const struct replay_item *item)
{
    const struct periods *periods = report->state;

    if (report->reader != NULL || periods->answers == NULL) return TALLY_OK;
    const enum tally_err err = after_record(report, item);

    if (err != TALLY_OK) return err;
    return is_replay_complete(report) ? end_following(report) : TALLY_OK;
}

/* ---- rows ---- */

static const char *certain_version(const struct service_period *period)
{
    return period == NULL || period->is_inferred ? NULL : period->version;
}

/* No check could be made during a period that began and ended at the same time. */
static void judge_row(const struct report *report, struct period_row *row)
{
    const struct periods *periods = report->state;
    const uint64_t from_ms = max_u64(row->period.from.time_ms, report->from_ms);
    const uint64_t until_ms =
        min_u64(end_ms(&row->period), report->has_to ? report->to_ms : UINT64_MAX);
    uint64_t refused_ms = 0;

    if (from_ms >= until_ms || row->version == NULL) return;
    row->not_allowed =
        refusals_within(&periods->refusals, &row->period, from_ms, until_ms, report->of_row);
    for (size_t i = 0; i < row->not_allowed.count; i++)
        refused_ms += row->not_allowed.items[i].until_ms - row->not_allowed.items[i].from_ms;
    if (refused_ms == 0)
        row->may_run = MAY_RUN_YES;
    else
        row->may_run = refused_ms < until_ms - from_ms ? MAY_RUN_PARTLY : MAY_RUN_NO;
}

/* Nothing has been allowed in the future, and no refusal ends because the interval does. */
static void leave_future_open(const struct report *report, struct period_row *row)
{
    const uint64_t now_ms = report_now(report);

    if (report->from_ms > now_ms) row->may_run = MAY_RUN_UNASKED;
    if (!report->has_to || report->to_ms <= now_ms || row->not_allowed.count == 0) return;
    struct row_refusal *last = &row->not_allowed.items[row->not_allowed.count - 1];

    if (last->until_ms == report->to_ms) last->until_ms = UINT64_MAX;
}

static enum tally_err add_row(struct report *report, const struct service_period *period)
{
    const bool has_ended = period->end != SERVICE_NOT_ENDED;
    char why[SERVICE_TEXT_SIZE];
    struct period_row row = {.period = *period,
                             .environment = environment_of(report->state, period),
                             .version = certain_version(period),
                             .cause = service_cause_word(period->cause),
                             .successor = certain_version(period->successor),
                             .why = service_end_text(period, why),
                             .until_index = {has_ended, period->until.index}};

    judge_row(report, &row);
    leave_future_open(report, &row);
    return report_add(report, &row);
}

static int compare_beginnings(const void *a, const void *b)
{
    const struct service_period *const *one = a, *const *other = b;
    const uint64_t first = (*one)->from.index, second = (*other)->from.index;

    return (first > second) - (first < second);
}

static enum tally_err periods_end(struct report *report)
{
    const struct periods *periods = report->state;
    const struct service_list all = periods->service.periods.all;
    enum tally_err err = TALLY_OK;

    /* The periods that were live at the start are in the order of their endpoints. */
    if (all.count > 1)
        qsort((void *)all.items, all.count, sizeof(struct service_period *),
              compare_beginnings);
    for (uint32_t i = 0; i < all.count && err == TALLY_OK; i++)
        if (is_listed(report, all.items[i])) err = add_row(report, all.items[i]);
    return err;
}

static void periods_close(struct report *report)
{
    const struct periods *periods = report->state;

    if (periods != NULL) answers_close(periods->answers);
}

const struct report_kind report_periods = {.command = "report live",
                                           .layout = &layout,
                                           .uncut = true,
                                           .applies_scopes = true,
                                           .state_size = sizeof(struct periods),
                                           .needs = periods_needs,
                                           .record = periods_record,
                                           .state = periods_state,
                                           .state_of_start = true,
                                           .end = periods_end,
                                           .close = periods_close};
