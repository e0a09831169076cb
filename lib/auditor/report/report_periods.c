/* report live --periods: one row for each service period that overlaps the interval, with the
 * parts of it in which the version was not allowed to run.
 *
 * The report begins with the state at the start of the interval, and follows the replay through
 * it. answers.h repeats a check only when an entry that it read changes or its time is up.
 * After the interval, only the ends of the listed periods matter, which a mirror finds by its
 * index.
 *
 * The periods of aliases and observations are further rows. An audit gives their view every
 * event. With a mirror, a first view begins with the state and only finds the subjects that had
 * such a period in the interval; the second then gets the whole history of those, and of the
 * endpoints of the other rows, for what was observed there. */
#include <stdlib.h>

#include "auditor/report/observations.h"
#include "auditor/report/refusals.h"
#include "auditor/report/report.h"
#include "auditor/report/service_mirror.h"
#include "auditor/report/undeployed_mirror.h"
#include "base/text/text.h"
#include "ledger/answers/check.h"
#include "ledger/views/place.h"
#include "ledger/views/service_words.h"

enum may_run { MAY_RUN_UNASKED, MAY_RUN_YES, MAY_RUN_PARTLY, MAY_RUN_NO };
static const char *const may_run_words[] = {
    [MAY_RUN_UNASKED] = "",
    [MAY_RUN_YES] = "yes",
    [MAY_RUN_PARTLY] = "partly",
    [MAY_RUN_NO] = "no",
};

struct period_row {
    const char *endpoint;    /* NULL for an alias */
    const char *environment; /* its name */
    const char *version;     /* NULL if it is only inferred, or not registered */
    const char *deployment;
    struct tally_hash manifest_root;
    struct service_record from, until;
    const char *ended;     /* a word */
    const char *cause;     /* of the rollback that ended the period */
    const char *successor; /* likewise a version */
    const char *why;       /* it ended */
    struct optional_number until_index;
    enum may_run may_run; /* inside the interval */
    struct row_refusals not_allowed;
    const char *undeployed; /* "alias" or "observed"; NULL for a deployment */
    const char *alias;      /* model/<name>@<alias> */
    struct optional_number replicas;
    struct row_observed observed;             /* inside the interval */
    struct row_observed not_allowed_observed; /* only the sums over `not_allowed` */
};

static const struct row_column columns[] = {
    {"endpoint", TEXT_AT(struct period_row, endpoint)},
    {"environment", TEXT_AT(struct period_row, environment)},
    {"version", TEXT_AT(struct period_row, version)},
    {"from", TIME_AT(struct period_row, from.time_ms)},
    {"until", TIME_AT(struct period_row, until.time_ms)},
    {"why", TEXT_AT(struct period_row, why)},
    {"may_run", WORD_AT(struct period_row, may_run, may_run_words)},
    {"not_allowed", REFUSALS_AT(struct period_row, not_allowed)},
    {"ended", TEXT_AT(struct period_row, ended)},
    {"cause", TEXT_AT(struct period_row, cause)},
    {"successor", TEXT_AT(struct period_row, successor)},
    {"deployment", TEXT_AT(struct period_row, deployment)},
    {"manifest_root", HASH_AT(struct period_row, manifest_root)},
    {"from_index", NUMBER_AT(struct period_row, from.index)},
    {"until_index", OPTIONAL_NUMBER_AT(struct period_row, until_index)},
    {"undeployed", TEXT_AT(struct period_row, undeployed), .csv_group = CSV_AFTER_DOCUMENTS},
    {"alias", TEXT_AT(struct period_row, alias), .csv_group = CSV_AFTER_DOCUMENTS},
    {"replicas", OPTIONAL_NUMBER_AT(struct period_row, replicas),
     .csv_group = CSV_AFTER_DOCUMENTS},
    OBSERVED_COLUMNS(struct period_row, observed),
    OBSERVED_COLUMN("not_allowed_running_ms",
                    OPTIONAL_NUMBER_AT(struct period_row, not_allowed_observed.running_ms)),
    OBSERVED_COLUMN("not_allowed_stopped_ms",
                    OPTIONAL_NUMBER_AT(struct period_row, not_allowed_observed.stopped_ms)),
    OBSERVED_COLUMN("not_allowed_not_observed_ms",
                    OPTIONAL_NUMBER_AT(struct period_row, not_allowed_observed.unobserved_ms)),
    OVERDUE_COLUMNS(struct period_row, observed),
};
static const struct row_layout layout = {ROW_LAYOUT(struct period_row, columns),
                                         .head_count = 3};

struct periods {
    struct answers *answers; /* NULL before the interval */
    struct service_replay service;
    struct undeployed_periods undeployed;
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

/* Only its answer says which model an observed artifact belongs to. */
static bool is_followed(void *context, const struct answer_item *item)
{
    const struct report *report = context;
    const char *model = text_or_null(item->model);

    return is_in_scope(report, model == NULL ? report->scopes[REPORT_MODEL].subject : model,
                       item->environment);
}

static const char *environment_of(const struct periods *periods, const char *endpoint)
{
    const char **environment = MAP_GET(&periods->environments, endpoint);

    return environment == NULL ? NULL : *environment;
}

static uint64_t end_ms(struct service_record until)
{
    return until.index == 0 ? UINT64_MAX : until.time_ms;
}

static bool overlaps(const struct report *report, struct service_record from,
                     struct service_record until)
{
    if (report->has_to && from.time_ms >= report->to_ms) return false;
    return end_ms(until) > report->from_ms;
}

static bool is_listed(void *context, const struct service_period *period)
{
    const struct report *report = context;

    return overlaps(report, period->from, period->until) &&
           is_in_scope(report, period->version,
                       environment_of(report->state, period->endpoint));
}

static const char *undeployed_environment(const struct periods *periods,
                                          const struct undeployed_period *period)
{
    return period->environment != NULL ? period->environment
                                       : environment_of(periods, period->subject);
}

static bool is_undeployed_listed(const struct report *report,
                                 const struct undeployed_period *period)
{
    const struct periods *periods = report->state;

    return overlaps(report, period->from, period->until) &&
           is_in_scope(report, refusals_version(&periods->refusals, period),
                       undeployed_environment(periods, period));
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
    const struct service_record record = {item->record.index, item->record.time_ms};
    enum tally_err err = report_continues(report);

    periods->undeployed.arena = report->arena;
    if (err == TALLY_OK && report_allowed(item))
        err = undeployed_periods_add(&periods->undeployed, record, &item->event);
    if (err != TALLY_OK || periods->answers == NULL || replay_waits(report->replay)) return err;
    err = service_replay_after(&periods->service, report->replay, &report->refusal);
    if (err != TALLY_OK || !report_inside(report, item->record.time_ms)) return err;
    return answers_follow(periods->answers, item);
}

static enum tally_err resume_place(struct report *report, const struct place *place)
{
    struct periods *periods = report->state;
    enum tally_err err = TALLY_OK;

    if (place->alias != NULL) {
        answers_add_alias(periods->answers, place->subject, place->environment, place->alias);
    } else {
        answers_add_endpoint(periods->answers, place->subject);
        err = service_resume(&periods->service.periods, report_entries(report), place->subject);
    }
    if (err != TALLY_OK || report->reader == NULL) return err;
    return undeployed_resume(&periods->undeployed, place);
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
    periods->undeployed.arena = report->arena;
    periods->refusals.region = report->region;
    for (uint32_t i = 0; i < places.count && err == TALLY_OK; i++)
        err = resume_place(report, &places.items[i]);
    if (err == TALLY_OK) err = answers_advance(periods->answers, report->from_ms);
    return err == TALLY_OK ? answers_follow(periods->answers, NULL) : err;
}

static enum tally_err note_environment(struct report *report, const char *endpoint)
{
    struct periods *periods = report->state;
    const char **known = REGION_MAP_PUT(report->region, &periods->environments, endpoint);
    const char *name = NULL;

    if (*known != NULL) return TALLY_OK;
    const enum tally_err err = check_environment_of(report_entries(report), endpoint, &name);

    if (err == TALLY_OK) *known = region_strdup(report->region, name);
    return err;
}

/* Lets the rest of the interval pass, in which only time can change an answer. */
static enum tally_err end_following(struct report *report)
{
    struct periods *periods = report->state;
    const struct undeployed_periods *undeployed = &periods->undeployed;
    enum tally_err err = TALLY_OK;

    MAP_EACH (&periods->service.periods.endpoints, each)
        if (err == TALLY_OK) err = note_environment(report, map_key(each));
    for (uint32_t i = 0; i < undeployed->count && err == TALLY_OK; i++)
        if (undeployed->items[i]->kind == UNDEPLOYED_OBSERVED)
            err = note_environment(report, undeployed->items[i]->subject);
    return err == TALLY_OK ? answers_advance(periods->answers, report_moment(report)) : err;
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

/* Replaces the view that began with the state. */
static enum tally_err read_undeployed(struct report *report)
{
    struct periods *periods = report->state;
    const struct undeployed_periods found = periods->undeployed;
    const struct service_list deployed = periods->service.periods.all;
    text_set subjects = {0};
    struct needs needs;

    needs_open(report->reader, report->needs->size, &report->refusal, &needs);
    for (uint32_t i = 0; i < found.count; i++)
        if (is_undeployed_listed(report, found.items[i]) &&
            text_set_add(report->region, &subjects, found.items[i]->subject))
            undeployed_select(&needs, found.items[i]->subject);
    for (uint32_t i = 0; i < deployed.count; i++)
        if (is_listed(report, deployed.items[i]) &&
            text_set_add(report->region, &subjects, deployed.items[i]->endpoint))
            undeployed_select_observed(&needs, deployed.items[i]->endpoint);
    periods->undeployed = (struct undeployed_periods){.arena = report->arena};
    undeployed_read(&needs, &periods->undeployed);
    needs_close(&needs);
    return needs.err;
}

static enum tally_err follow_mirror(struct report *report)
{
    enum tally_err err = mirror_replay_to(report->reader, report->replay, report->needs->to,
                                          after_record, report, &report->refusal);

    if (err == TALLY_OK) err = end_following(report);
    if (err == TALLY_OK) err = read_undeployed(report);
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

    if (report->reader != NULL) return TALLY_OK;
    const enum tally_err err = after_record(report, item);

    if (err != TALLY_OK || periods->answers == NULL) return err;
    return is_replay_complete(report) ? end_following(report) : TALLY_OK;
}

/* ---- rows ---- */

static const char *certain_version(const struct service_period *period)
{
    return period == NULL || period->is_inferred ? NULL : period->version;
}

/* The part of a period that lies inside the interval. */
struct span {
    uint64_t from_ms, until_ms;
};

static struct span span_of(const struct report *report, const struct period_row *row)
{
    return (struct span){
        max_u64(row->from.time_ms, report->from_ms),
        min_u64(end_ms(row->until), report->has_to ? report->to_ms : UINT64_MAX)};
}

/* No check could be made during a period that began and ended at the same time. */
static void judge_row(struct period_row *row, struct span span)
{
    uint64_t refused_ms = 0;

    if (span.from_ms >= span.until_ms) return;
    for (size_t i = 0; i < row->not_allowed.count; i++)
        refused_ms += row->not_allowed.items[i].until_ms - row->not_allowed.items[i].from_ms;
    if (refused_ms == 0)
        row->may_run = MAY_RUN_YES;
    else
        row->may_run = refused_ms < span.until_ms - span.from_ms ? MAY_RUN_PARTLY : MAY_RUN_NO;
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

static void add_to(struct optional_number *sum, struct optional_number part)
{
    *sum = (struct optional_number){true, sum->value + part.value};
}

/* An observed stop annotates a refusal, and changes neither it nor `may_run`. */
static void observe_row(const struct report *report, struct period_row *row, struct span span)
{
    const struct periods *periods = report->state;
    const struct observations observations = {&periods->undeployed.observed, report->last_ms,
                                              report_now(report), report->of_row};
    struct row_observed *sum = &row->not_allowed_observed;

    if (span.from_ms > report_now(report)) return;
    row->observed =
        observations_describe(&observations, row->endpoint, &row->manifest_root, span.from_ms,
                              span.until_ms > report_now(report) ? UINT64_MAX : span.until_ms);
    for (size_t i = 0; i < row->not_allowed.count; i++) {
        struct row_refusal *part = &row->not_allowed.items[i];

        if (part->from_ms > report_now(report)) break;
        part->observed = observations_describe(
            &observations, row->endpoint, &row->manifest_root, part->from_ms,
            part->until_ms > report_now(report) ? UINT64_MAX : part->until_ms);
        add_to(&sum->running_ms, part->observed.running_ms);
        add_to(&sum->stopped_ms, part->observed.stopped_ms);
        add_to(&sum->unobserved_ms, part->observed.unobserved_ms);
    }
}

static enum tally_err add_row(struct report *report, const struct service_period *period)
{
    const struct periods *periods = report->state;
    const bool has_ended = period->end != SERVICE_NOT_ENDED;
    char why[SERVICE_TEXT_SIZE];
    struct period_row row = {.endpoint = period->endpoint,
                             .environment = environment_of(periods, period->endpoint),
                             .deployment = period->deployment,
                             .manifest_root = period->manifest_root,
                             .from = period->from,
                             .until = period->until,
                             .ended = service_end_words[period->end],
                             .version = certain_version(period),
                             .cause = service_cause_word(period->cause),
                             .successor = certain_version(period->successor),
                             .why = service_end_text(period, why),
                             .until_index = {has_ended, period->until.index}};
    const struct span span = span_of(report, &row);

    if (row.version != NULL) {
        row.not_allowed = refusals_within(&periods->refusals, period, span.from_ms,
                                          span.until_ms, report->of_row);
        judge_row(&row, span);
    }
    leave_future_open(report, &row);
    observe_row(report, &row, span);
    return report_add(report, &row);
}

static enum tally_err add_undeployed_row(struct report *report,
                                         const struct undeployed_period *period)
{
    const struct periods *periods = report->state;
    const bool is_alias = period->kind == UNDEPLOYED_ALIAS;
    char why[SERVICE_TEXT_SIZE], place[SERVICE_TEXT_SIZE];
    struct period_row row = {
        .endpoint = is_alias ? NULL : period->subject,
        .environment = undeployed_environment(periods, period),
        .version = refusals_version(&periods->refusals, period),
        .manifest_root = period->manifest_root,
        .from = period->from,
        .until = period->until,
        .ended = undeployed_end_words[period->end],
        .successor = period->successor,
        .why = undeployed_end_text(period, why),
        .until_index = {period->end != UNDEPLOYED_NOT_ENDED, period->until.index},
        .undeployed = undeployed_kind_words[period->kind],
        .alias = is_alias ? undeployed_place_text(period, place) : NULL,
        .replicas = {!is_alias, period->replicas},
    };
    const struct span span = span_of(report, &row);

    row.not_allowed = refusals_within_undeployed(&periods->refusals, period, span.from_ms,
                                                 span.until_ms, report->of_row);
    judge_row(&row, span);
    leave_future_open(report, &row);
    observe_row(report, &row, span);
    return report_add_further(report, &row);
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
    for (uint32_t i = 0; i < periods->undeployed.count && err == TALLY_OK; i++)
        if (is_undeployed_listed(report, periods->undeployed.items[i]))
            err = add_undeployed_row(report, periods->undeployed.items[i]);
    return err;
}

static void periods_close(struct report *report)
{
    const struct periods *periods = report->state;

    if (periods != NULL) answers_close(periods->answers);
}

const struct report_kind report_periods = {
    .command = "report live",
    .layout = &layout,
    .further_key = "undeployed_periods",
    .omits = "rollouts that were not observed, and aliases without an environment",
    .uncut = true,
    .applies_scopes = true,
    .state_size = sizeof(struct periods),
    .needs = periods_needs,
    .record = periods_record,
    .state = periods_state,
    .state_of_start = true,
    .end = periods_end,
    .close = periods_close,
};
