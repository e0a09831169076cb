/* The report `overdue`: evaluations and monitoring that are late, and deadlines that have
 * passed.
 *
 * The pass over the log only keeps candidate records. Each row is decided afterwards, from the
 * state at the report's moment: deadlines by ledger/views/deadlines.h, and results and breaches
 * by the ledger's own judgement. Whatever the replay returns is valid only until it is used
 * again, so the texts of a row are copied first. */
#include <stdio.h>
#include <string.h>

#include "base/limits.h"
#include "base/text/out_values.h"
#include "client/read/history.h"
#include "crypto/hash.h"
#include "formats/event/event_extras.h"
#include "formats/event/level.h"
#include "formats/event/outcome.h"
#include "governance/eligibility/verdict.h"
#include "governance/state/governance.h"
#include "ledger/views/deadlines.h"
#include "ledger/views/judged_results.h"
#include "program/region.h"
#include "report/monitoring.h"
#include "report/needs.h"
#include "report/report.h"
#include "report/serving.h"

enum { MINUTE_MS = 60 * 1000 };
enum { NOTE_SIZE = LIMIT_SUBJECT_SIZE + 1024, SERIES_SIZE = 2 * LIMIT_SUBJECT_SIZE + 128 };

/* A row: a task whose time has passed. A member that does not apply is zeros. */
struct duty {
    const char *what;    /* "evaluation", "monitoring" or a deadline_name() */
    const char *subject; /* of the task */
    uint64_t due_ms;
    uint64_t late_ms;                           /* at the report's moment; add_duty() sets it */
    const char *note;                           /* a sentence that says what is wrong */
    const char *endpoint, *alias, *environment; /* as in struct report_target */
    struct tally_hash root;                     /* of the artifact there */
    struct tally_hash event; /* the event that requires the task, or the last of its kind */
    const char *suite;       /* of an evaluation */
};

static const struct row_column columns[] = {
    {"what", TEXT_AT(struct duty, what)},
    {"subject", TEXT_AT(struct duty, subject)},
    {"due", TIME_AT(struct duty, due_ms)},
    {"late_by", DURATION_AT(struct duty, late_ms)},
    {"note", TEXT_AT(struct duty, note)},
    {"endpoint", TEXT_AT(struct duty, endpoint)},
    {"environment", TEXT_AT(struct duty, environment), .is_environment = true},
    {"manifest_root", HASH_AT(struct duty, root)},
    {"event_hash", HASH_AT(struct duty, event)},
    {"alias", TEXT_AT(struct duty, alias)},
    {"suite", TEXT_AT(struct duty, suite)},
};
static const struct row_layout layout = {ROW_LAYOUT(struct duty, columns), .head_count = 5};

enum mark { RETRACTED, SERVING, BREACH, MARKS };

/* The newest record of a series, and the time that it is about. */
struct series_end {
    uint64_t index, time_ms;
};

struct overdue {
    text_set marks[MARKS]; /* by a hash in hexadecimal */
    /* For each series of evaluations or monitoring reports of a serving artifact: */
    MAP_OF(struct series_end) ends;
    struct history newest; /* the records in `ends` */
    uint32_t level;        /* of the ledger */
};

static void set_mark(struct report *report, enum mark mark, const struct tally_hash *hash)
{
    struct overdue *overdue = report->state;

    (void)text_set_add(report->region, &overdue->marks[mark], OUT_HEX(hash->bytes));
}

static bool has_mark(const struct report *report, enum mark mark, const struct tally_hash *hash)
{
    const struct overdue *overdue = report->state;

    return MAP_GET(&overdue->marks[mark], OUT_HEX(hash->bytes)) != NULL;
}

static enum tally_err overdue_record(struct report *report, const struct replay_item *item)
{
    const struct event *event = &item->event;

    if (!report_inside(report, item->record.time_ms) || !report_allowed(item)) return TALLY_OK;
    const struct event_ref *corrected = event_ref(event, REL_CORRECTS);

    if (event->type == EVENT_EVALUATION_RETRACTED && corrected != NULL)
        set_mark(report, RETRACTED, &corrected->event_hash);
    return event->type == EVENT_EVALUATION_RECORDED ||
                   event->type == EVENT_MONITORING_REPORTED || deadline_is_set_by(event->type)
               ? report_keep(report, item)
               : TALLY_OK;
}

static enum tally_err add_duty(struct report *report, struct duty duty)
{
    duty.late_ms = report_moment(report) - duty.due_ms;
    if (duty.late_ms > MINUTE_MS) duty.late_ms -= duty.late_ms % MINUTE_MS;
    return report_add(report, &duty);
}

/* ---- serving artifacts ---- */

/* Begins a duty about an artifact that a target serves. */
static struct duty duty_at(const char *what, const struct report_target *target,
                           const struct served *served)
{
    return (struct duty){.what = what,
                         .subject = target->endpoint,
                         .endpoint = target->endpoint,
                         .alias = target->alias,
                         .environment = target->environment,
                         .root = served->manifest_root};
}

static enum tally_err mark_serving(struct report *report, const struct report_target *target)
{
    for (uint32_t i = 0; i < target->served.count; i++)
        set_mark(report, SERVING, &target->served.items[i].manifest_root);
    return TALLY_OK;
}

/* Names the series in which a newer event replaces this one. Returns false unless the event is
 * a monitoring report or an unretracted evaluation of a serving artifact. */
static bool series_of(const struct report *report, const struct event *event,
                      char to[SERIES_SIZE])
{
    const bool evaluates = event->type == EVENT_EVALUATION_RECORDED;
    const struct tally_hash *root =
        evaluates ? &event->judged.manifest_root : &event->monitoring.manifest_root;

    if ((!evaluates && event->type != EVENT_MONITORING_REPORTED) ||
        !has_mark(report, SERVING, root) ||
        (evaluates && has_mark(report, RETRACTED, &event->hash)))
        return false;
    (void)snprintf(to, SERIES_SIZE, "%d %d %s %u %s", evaluates,
                   has_mark(report, BREACH, &event->hash), OUT_HEX(root->bytes),
                   evaluates ? (unsigned)event->judged.kind : (unsigned)event->monitoring.kind,
                   evaluates ? event->judged.suite : event->subject);
    return true;
}

static uint64_t time_about(const struct report *report, const struct event *event,
                           uint64_t recorded_ms)
{
    const struct overdue *overdue = report->state;

    return event->type == EVENT_MONITORING_REPORTED
               ? monitoring_report_ms(overdue->level, event, recorded_ms)
               : recorded_ms;
}

static enum tally_err note_newest(struct report *report, const struct replay_item *item)
{
    char series[SERIES_SIZE];
    struct judgement judgement = {.adverse = false};
    enum tally_err err = TALLY_OK;

    /* Mark a monitoring report that is a breach which has not ended. */
    if (item->event.type == EVENT_MONITORING_REPORTED)
        err =
            judgement_of(report_entries(report), &item->event, item->record.index, &judgement);
    if (err == TALLY_OK && judgement.adverse) set_mark(report, BREACH, &item->event.hash);

    if (err != TALLY_OK || !series_of(report, &item->event, series)) return err;
    const uint64_t time_ms = time_about(report, &item->event, item->record.time_ms);
    struct overdue *overdue = report->state;
    struct series_end *end = REGION_MAP_PUT(report->region, &overdue->ends, series);

    if (time_ms >= end->time_ms) *end = (struct series_end){item->record.index, time_ms};
    return TALLY_OK;
}

static enum tally_err load_newest(struct report *report, const struct replay_item *item)
{
    struct overdue *overdue = report->state;
    char series[SERIES_SIZE];
    const struct series_end *end =
        series_of(report, &item->event, series) ? MAP_GET(&overdue->ends, series) : NULL;

    if (end == NULL || end->index != item->record.index) return TALLY_OK;
    return report_history_add(&overdue->newest, report->arena, item);
}

/* Adds a row unless the result on which a suite depends is a recent pass. `fault` tells why it
 * is no pass, or is NULL. */
static enum tally_err check_suite(struct report *report, struct duty duty, const char *suite,
                                  const struct tally_hash *event, uint64_t time_ms,
                                  const char *fault)
{
    duty.event = *event;
    duty.suite = suite;
    if (fault != NULL) {
        duty.due_ms = time_ms;
        duty.note = fault;
        return add_duty(report, duty);
    }
    duty.due_ms = time_ms + report->max_age_ms;
    duty.note = "the newest evaluation is too old";
    return report_moment(report) > duty.due_ms ? add_duty(report, duty) : TALLY_OK;
}

struct suites {
    bool any, any_failed;
};

/* Below feature level 5, or without a version: check the newest record of each suite of the
 * artifact. A measured result counts unless the ledger made it a failure. */
static enum tally_err suites_of_records(struct report *report, struct duty duty,
                                        struct suites *suites)
{
    const struct history *newest = &((const struct overdue *)report->state)->newest;
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; i < newest->count && err == TALLY_OK; i++) {
        const struct history_event *item = &newest->events[i];
        const struct event *event = &item->event;
        struct judgement judgement;
        char fault[NOTE_SIZE];

        if (event->type != EVENT_EVALUATION_RECORDED ||
            !hash_equal(&event->judged.manifest_root, &duty.root))
            continue;
        err = judgement_of(report_entries(report), event, item->index, &judgement);
        if (err != TALLY_OK) return err;
        const bool passed = !judgement.adverse && (event->judged.verdict == RESULT_PASSED ||
                                                   event->judged.verdict == METRIC_MEASURED);

        (void)snprintf(
            fault, sizeof fault, "the newest evaluation of the suite '%s' did not pass%s%s",
            event->judged.suite, judgement.miss[0] == '\0' ? "" : ": ", judgement.miss);
        suites->any = true;
        suites->any_failed |= !passed;
        err = check_suite(report, duty, event->judged.suite, &event->hash, item->time_ms,
                          passed ? NULL : fault);
    }
    return err;
}

/* From feature level 5 on: judge the results of a version by the clauses of its approval. */
static enum tally_err suites_of_version(struct report *report, struct duty duty,
                                        struct suites *suites)
{
    struct judged_suites judged = {.count = 0};
    struct inquiry inquiry;
    struct verdict verdict;
    enum tally_err err = inquiry_open(report_entries(report), report_moment(report), &inquiry);

    if (err == TALLY_OK)
        err = verdict_find(&inquiry, duty.subject, text_bytes(duty.environment), &verdict);
    if (err == TALLY_OK) err = judged_suites_find(&inquiry, &verdict, &judged);
    for (uint32_t i = 0; err == TALLY_OK && i < judged.count; i++) {
        const struct judged_suite *suite = &judged.items[i];

        if (suite->basis == NULL) continue;
        suites->any = true;
        suites->any_failed |= suite->fails;
        err = check_suite(report, duty, suite->name, &suite->basis->event,
                          suite->basis->time_ms, suite->fault);
    }
    return err;
}

/* Each suite that has no pass, or one that is too old. A failure that the version's own results
 * do not show, such as one of its source, comes from the answer. */
static enum tally_err check_evaluations(struct report *report,
                                        const struct report_target *target,
                                        const struct served *served,
                                        const struct tally_answer *answer)
{
    const struct overdue *overdue = report->state;
    const char *version = served->version[0] != '\0' ? served->version : answer->check.version;
    char name[LIMIT_SUBJECT_SIZE + 1], why[NOTE_SIZE];
    struct duty duty = duty_at("evaluation", target, served);
    bool failed_elsewhere = strcmp(answer->reason, "evaluation_failed") == 0;
    struct suites suites = {0};

    /* The answer lasts only until the replay is used again. */
    (void)snprintf(name, sizeof name, "%s", version);
    (void)snprintf(why, sizeof why, "%s", answer->check.why);
    if (name[0] != '\0') duty.subject = name;
    const enum tally_err err = overdue->level >= LEVEL_EVIDENCE && name[0] != '\0'
                                   ? suites_of_version(report, duty, &suites)
                                   : suites_of_records(report, duty, &suites);

    failed_elsewhere &= !suites.any_failed;
    if (err != TALLY_OK || (suites.any && !failed_elsewhere)) return err;
    duty.note = failed_elsewhere ? why : "this artifact has no evaluation";
    duty.due_ms = served->time_ms;
    return add_duty(report, duty);
}

static enum tally_err add_breach(struct report *report, struct duty duty,
                                 const struct history_event *item)
{
    const char *kind = event_monitoring_kind_name(item->event.monitoring.kind);
    char note[NOTE_SIZE];

    (void)snprintf(note, sizeof note, "a report found a breach (%s)", strrchr(kind, '_') + 1);
    duty.note = note;
    duty.due_ms = item->time_ms;
    duty.event = item->event.hash;
    return add_duty(report, duty);
}

/* A breach counts until the ledger has ended it. */
static enum tally_err check_monitoring(struct report *report,
                                       const struct report_target *target,
                                       const struct served *served)
{
    const struct history *all = &((const struct overdue *)report->state)->newest;
    struct monitoring monitoring = monitoring_begin(served);
    struct duty duty = duty_at("monitoring", target, served);
    enum tally_err err = TALLY_OK;

    duty.note = "this artifact has no monitoring report";
    for (uint32_t i = all->count; i > 0 && err == TALLY_OK; i--) {
        const struct history_event *item = &all->events[i - 1];
        const struct event *event = &item->event;

        if (event->type != EVENT_MONITORING_REPORTED ||
            !hash_equal(&event->monitoring.manifest_root, &duty.root) ||
            strcmp(event->subject, target->endpoint) != 0)
            continue;
        if (monitoring_add(&monitoring, item->index,
                           time_about(report, event, item->time_ms))) {
            duty.note = "the newest report is too old";
            duty.event = event->hash;
        }
        if (has_mark(report, BREACH, &event->hash)) err = add_breach(report, duty, item);
    }
    duty.due_ms = monitoring_due_ms(&monitoring, report->max_age_ms);
    return err == TALLY_OK && report_moment(report) > duty.due_ms ? add_duty(report, duty)
                                                                  : err;
}

/* The rollout of a live artifact as another version has its own evaluations. */
static bool is_other_version(const struct endpoint *served, const struct served *item)
{
    const struct served *live = endpoint_find(served, SERVED_LIVE, &item->manifest_root);

    return item->how == SERVED_ROLLOUT && live != NULL &&
           strcmp(live->version, item->version) != 0;
}

static enum tally_err check_target(struct report *report, const struct report_target *target)
{
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; i < target->served.count && err == TALLY_OK; i++) {
        const struct served *item = &target->served.items[i];
        const bool repeated =
            item->how != SERVED_ALIAS && item != monitoring_item(&target->served, item);
        struct eligibility eligibility;

        if (repeated && !is_other_version(&target->served, item)) continue;
        err = report_serving_answer(report, target, item, &eligibility);
        if (err == TALLY_OK) err = check_evaluations(report, target, item, &eligibility.answer);
        if (err == TALLY_OK && item->how != SERVED_ALIAS && !repeated)
            err = check_monitoring(report, target, item);
    }
    return err;
}

/* ---- deadlines ---- */

/* A renewal is due DELEGATIONS_NOTICE_MS before the expiry, or at once after a lapse. */
static void describe_delegation(const struct replay_item *item, const struct deadline *deadline,
                                uint64_t moment_ms, struct duty *duty, char note[NOTE_SIZE])
{
    const uint64_t expires_ms = deadline->latest_ms,
                   due_ms = expires_ms - DELEGATIONS_NOTICE_MS;

    duty->due_ms = due_ms > item->record.time_ms ? due_ms : item->record.time_ms;
    if (deadline->kind == DEADLINE_LAPSE) {
        (void)snprintf(note, NOTE_SIZE, "the delegation has lapsed, because %s %s",
                       item->event.actor, deadline->lapse);
        if (duty->due_ms > moment_ms) duty->due_ms = moment_ms;
    } else {
        (void)snprintf(note, NOTE_SIZE, "the delegation %s on %s and has not been renewed",
                       moment_ms < expires_ms ? "expires" : "expired", OUT_TIME_MS(expires_ms));
    }
}

static enum tally_err check_deadline(struct report *report, const struct replay_item *item)
{
    const struct event *event = &item->event;
    const uint64_t moment_ms = report_moment(report);
    char note[NOTE_SIZE];
    struct deadline deadline;
    const enum tally_err err = deadline_of_record(report_entries(report), event,
                                                  item->record.index, moment_ms, &deadline);

    if (err != TALLY_OK || !deadline_is_listed(&deadline, moment_ms)) return err;
    struct duty duty = {.what = deadline_name(deadline.kind),
                        .subject = event->subject,
                        .note = note,
                        .due_ms = deadline.due_ms,
                        .event = event->hash};

    switch (deadline.kind) {
    case DEADLINE_APPROVAL:
        duty.note = "the approval expired: renew or withdraw it";
        duty.environment = event->environment;
        duty.root = event->transition.manifest_root;
        break;
    case DEADLINE_RECIPE:
        duty.note = "the recipe expired, so it approves no further versions";
        duty.environment = event->environment;
        break;
    case DEADLINE_DELEGATION:
    case DEADLINE_LAPSE:
        describe_delegation(item, &deadline, moment_ms, &duty, note);
        break;
    case DEADLINE_REVIEW:
        duty.note = "nobody reviewed the emergency";
        break;
    case DEADLINE_ERASURE:
        (void)snprintf(note, sizeof note, "%u of %u files have not been destroyed",
                       deadline.files_left, event->erasure.commitments_count);
        break;
    default: /* the end of a grace period is a no, which `report live` shows */
        return TALLY_OK;
    }
    return moment_ms < duty.due_ms ? TALLY_OK : add_duty(report, duty);
}

static enum tally_err overdue_state(struct report *report)
{
    struct overdue *overdue = report->state;
    struct governance governance = {.level = 0};
    enum tally_err err = governance_get(report_entries(report), &governance);

    overdue->level = governance.level;
    if (err == TALLY_OK) err = report_serving_visit(report, mark_serving);
    if (err == TALLY_OK) err = report_each_kept(report, note_newest);
    if (err == TALLY_OK) err = report_each_kept(report, load_newest);
    if (err == TALLY_OK) err = report_serving_visit(report, check_target);
    return err == TALLY_OK ? report_each_kept(report, check_deadline) : err;
}

static void overdue_needs(struct report *report, struct needs *needs)
{
    static const enum event_type types[] = {
        EVENT_EVALUATION_RECORDED, EVENT_EVALUATION_RETRACTED, EVENT_MONITORING_REPORTED, 0};

    (void)report;
    needs_types(needs, types, needs->to);
    needs_types(needs, deadline_event_types, needs->to);
}

const struct report_kind report_overdue = {.command = "report overdue",
                                           .layout = &layout,
                                           .state_size = sizeof(struct overdue),
                                           .needs = overdue_needs,
                                           .record = overdue_record,
                                           .state = overdue_state,
                                           .state_of_moment = true};
