/* The report `overdue`: evaluations and monitoring that are late, and deadlines that have
 * passed.
 *
 * The pass over the log only keeps candidate records. Each row is decided afterwards, from the
 * state at the report's moment: deadlines by ledger/views/deadlines.h, and results, their age
 * limits and breaches by the ledger's own judgement. Whatever the replay returns is valid only
 * until it is used again, so the texts of a row are copied first. */
#include <stdio.h>
#include <string.h>

#include "auditor/report/monitoring.h"
#include "auditor/report/needs.h"
#include "auditor/report/report.h"
#include "auditor/report/serving.h"
#include "auditor/status/nearness.h"
#include "base/limits.h"
#include "base/text/out_values.h"
#include "client/read/search.h"
#include "crypto/hash.h"
#include "formats/event/event_extras.h"
#include "formats/event/feature.h"
#include "formats/event/outcome.h"
#include "governance/eligibility/requirements.h"
#include "governance/eligibility/warnings.h"
#include "governance/state/governance.h"
#include "ledger/views/deadlines.h"
#include "ledger/views/judged_results.h"
#include "program/region.h"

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
    const char *limit;       /* that its age exceeds: "policy" or "max-age" */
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
    {"limit", TEXT_AT(struct duty, limit)},
};
static const struct row_layout layout = {ROW_LAYOUT(struct duty, columns), .head_count = 5};

enum mark { RETRACTED, SERVING, BREACH, MARKS };

/* The newest record of a series, and the time that it is about. */
struct series_end {
    uint64_t index, time_ms;
};

/* A monitoring report whose breach has not ended. */
struct open_breach {
    uint64_t index, time_ms;
    struct tally_hash event, root;
    const char *endpoint;
};

struct overdue {
    text_set marks[MARKS]; /* by a hash in hexadecimal */
    /* For each series of evaluations or monitoring reports of a serving artifact: */
    MAP_OF(struct series_end) ends;
    struct history newest; /* the records in `ends` */
    bool has_evaluations;  /* they are among those */
    struct monitoring_starts starts;
    uint32_t level; /* of the ledger */
    struct open_breach *breaches;
    uint32_t breaches_count;
    struct age_limits limits; /* of the version that is being checked */
    struct region *of_limits;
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
    if (event->type == EVENT_DEPLOYMENT_OBSERVED) {
        struct monitoring_starts *starts = &((struct overdue *)report->state)->starts;

        starts->arena = report->arena;
        return monitoring_starts_add(starts, item);
    }
    const struct event_ref *corrected = event_ref(event, REL_CORRECTS);

    if (event->type == EVENT_EVALUATION_RETRACTED && corrected != NULL)
        set_mark(report, RETRACTED, &corrected->event_hash);
    return (event->type == EVENT_EVALUATION_RECORDED && report->reader == NULL) ||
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

/* ---- the policy's age limits ---- */

static const char too_old[] = "the newest evaluation is too old";

/* Sets overdue->limits to those of a version, which may be "". There are none without an
 * approval, or if its verdict has one of the reasons in the set `exempt`. */
static enum tally_err read_limits(struct report *report, const char *version,
                                  const char *environment, uint32_t exempt)
{
    struct overdue *overdue = report->state;
    struct inquiry inquiry;
    struct verdict verdict;

    overdue->limits = (struct age_limits){.count = 0};
    if (!level_has(overdue->level, FEATURE_APPROVAL_EXPIRY) || version[0] == '\0')
        return TALLY_OK;
    region_reset(overdue->of_limits);
    const char *name = region_strdup(overdue->of_limits, version);
    struct entries entries = *report_entries(report);

    entries.arena = region_arena(overdue->of_limits);
    enum tally_err err = inquiry_open(&entries, report_moment(report), &inquiry);

    if (err == TALLY_OK) err = verdict_find(&inquiry, name, text_bytes(environment), &verdict);
    if (err != TALLY_OK || !verdict.stage.approved) return err;
    if ((verdict.reasons & exempt) != 0) return TALLY_OK;
    return warnings_age_limits(&inquiry, &verdict, &overdue->limits);
}

/* Returns the limit that a result exceeded first, or NULL if it is not stale. */
static const struct age_limit *exceeded_limit(const struct report *report,
                                              const struct tally_hash *result)
{
    const struct age_limits *limits = &((const struct overdue *)report->state)->limits;
    const struct age_limit *first = NULL;

    for (uint32_t i = 0; i < limits->count; i++) {
        const struct age_limit *limit = &limits->items[i];

        if (!hash_equal(&limit->pass.event, result)) continue;
        if (limit->stale_ms > report_moment(report)) continue;
        if (first == NULL || limit->stale_ms < first->stale_ms) first = limit;
    }
    return first;
}

static bool policy_limits_age(const struct report *report, uint8_t kind, const char *suite)
{
    const struct age_limits *limits = &((const struct overdue *)report->state)->limits;

    for (uint32_t i = 0; i < limits->count; i++)
        if (requirement_about(limits->items[i].clause, kind, text_bytes(suite))) return true;
    return false;
}

/* Adds a row for each result that gives a check the warning stale_evaluation. */
static enum tally_err add_stale_results(struct report *report, struct duty duty)
{
    const struct age_limits *limits = &((const struct overdue *)report->state)->limits;
    enum tally_err err = TALLY_OK;

    duty.limit = "policy";
    for (uint32_t i = 0; i < limits->count && err == TALLY_OK; i++) {
        const struct age_limit *limit = &limits->items[i];
        const struct result *pass = &limit->pass;
        const bool is_evaluation = pass->kind <= POLICY_EVIDENCE_ROBUSTNESS;

        if (limit != exceeded_limit(report, &pass->event)) continue;
        duty.event = pass->event;
        duty.suite = (const char *)region_copy(report->of_row, pass->suite).data;
        duty.due_ms = limit->stale_ms - 1;
        duty.note =
            is_evaluation
                ? too_old
                : region_printf(report->of_row, "the newest result of the kind %s is too old",
                                policy_word_text(POLICY_WORD_EVIDENCE, pass->kind));
        err = add_duty(report, duty);
    }
    return err;
}

/* A batch job runs a version without a deployment. A version that has served and was replaced
 * needs no further tests, and neither does one that may not run. */
static enum tally_err check_undeployed(struct report *report, const struct replay_item *item)
{
    const struct event *event = &item->event;
    struct service service;
    struct stage stage;

    if (event->type != EVENT_STAGE_TRANSITIONED) return TALLY_OK;
    const struct entries *entries = report_entries(report);
    const struct duty duty = {.what = "evaluation",
                              .subject = event->subject,
                              .environment = event->environment,
                              .root = event->transition.manifest_root};
    enum tally_err err = stage_get(entries, duty.subject, text_bytes(duty.environment), &stage);

    if (err != TALLY_OK || stage.index != item->record.index) return err;
    err = service_get(entries, &duty.root, text_bytes(duty.environment), &service);
    if (err != TALLY_OK || service.index != 0) return err;
    err = read_limits(report, duty.subject, duty.environment, UINT32_MAX);
    return err == TALLY_OK ? add_stale_results(report, duty) : err;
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

static void note_breach(struct report *report, const struct replay_item *item)
{
    struct overdue *overdue = report->state;
    const struct open_breach breach = {
        .index = item->record.index,
        .time_ms = item->record.time_ms,
        .event = item->event.hash,
        .root = item->event.monitoring.manifest_root,
        .endpoint = region_strdup(report->region, item->event.subject),
    };

    set_mark(report, BREACH, &breach.event);
    REGION_APPEND(report->region, overdue->breaches, overdue->breaches_count, breach);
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
    if (err == TALLY_OK && judgement.adverse) note_breach(report, item);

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

struct evaluation_pass {
    struct report *report;
    report_item_fn *visit;
};

static void visit_evaluation(void *context, const struct replay_item *item)
{
    const struct evaluation_pass *pass = context;

    if (report_inside(pass->report, item->record.time_ms))
        (void)needs_ok(pass->report->needs, pass->visit(pass->report, item));
}

static enum tally_err each_evaluation(struct report *report, report_item_fn *visit)
{
    if (report->reader == NULL)
        return report_each_kept_of(report, SEARCH_TYPES(EVENT_EVALUATION_RECORDED), visit);
    const struct mirror_query query = {MIRROR_TYPE, .type = EVENT_EVALUATION_RECORDED,
                                       .allowed = true, .to = report->needs->to};

    needs_each(report->needs, query, visit_evaluation,
               &(struct evaluation_pass){report, visit});
    return report->needs->err;
}

/* Most records are evaluations, and only suites_of_records() needs them. */
static enum tally_err load_evaluations(struct report *report)
{
    struct overdue *overdue = report->state;

    if (overdue->has_evaluations) return TALLY_OK;
    overdue->has_evaluations = true;
    const enum tally_err err = each_evaluation(report, note_newest);

    return err == TALLY_OK ? each_evaluation(report, load_newest) : err;
}

/* Adds a row unless the result on which a suite depends is a recent pass. `fault` tells why it
 * is no pass, or is NULL. */
static enum tally_err check_suite(struct report *report, struct duty duty, const char *suite,
                                  const struct result *basis, const char *fault)
{
    duty.event = basis->event;
    duty.suite = suite;
    if (fault != NULL) {
        duty.due_ms = basis->time_ms;
        duty.note = fault;
        return add_duty(report, duty);
    }
    if (exceeded_limit(report, &basis->event) != NULL) return TALLY_OK; /* it has its row */
    if (!report->has_max_age && policy_limits_age(report, basis->kind, suite)) return TALLY_OK;
    duty.due_ms = basis->time_ms + report->max_age_ms;
    duty.note = too_old;
    duty.limit = "max-age";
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
    enum tally_err err = load_evaluations(report);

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
        const struct result basis = {.event = event->hash,
                                     .kind = (uint8_t)event->judged.kind,
                                     .time_ms = item->time_ms};

        (void)snprintf(
            fault, sizeof fault, "the newest evaluation of the suite '%s' did not pass%s%s",
            event->judged.suite, judgement.miss[0] == '\0' ? "" : ": ", judgement.miss);
        suites->any = true;
        suites->any_failed |= !passed;
        err = check_suite(report, duty, event->judged.suite, &basis, passed ? NULL : fault);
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
        err = check_suite(report, duty, suite->name, suite->basis, suite->fault);
    }
    return err;
}

/* Each suite that has no pass, or one that is too old. A failure that the version's own results
 * do not show, such as one of its source, comes from the answer, and so does a lost pass. */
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
    const bool lost_pass = strcmp(answer->reason, "evidence_retracted") == 0;
    struct suites suites = {0};

    /* The answer lasts only until the replay is used again. */
    (void)snprintf(name, sizeof name, "%s", version);
    (void)snprintf(why, sizeof why, "%s", answer->check.why);
    if (name[0] != '\0') duty.subject = name;
    enum tally_err err = read_limits(report, answer->check.version, duty.environment, 0);

    if (err == TALLY_OK) err = add_stale_results(report, duty);
    if (err != TALLY_OK) return err;
    err = level_has(overdue->level, FEATURE_EVIDENCE_BY_CLAUSES) && name[0] != '\0'
              ? suites_of_version(report, duty, &suites)
              : suites_of_records(report, duty, &suites);
    if (err != TALLY_OK) return err;
    failed_elsewhere &= !suites.any_failed;
    if (failed_elsewhere || lost_pass)
        duty.note = why;
    else if (!suites.any)
        duty.note = "this artifact has no evaluation";
    else
        return TALLY_OK;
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
    const struct overdue *overdue = report->state;
    const struct history *all = &overdue->newest;
    struct monitoring monitoring =
        monitoring_begin(&overdue->starts, target->endpoint, &target->served, served);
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

/* Returns the breach that a warning is about, or NULL. */
static const struct open_breach *breach_of(const struct overdue *overdue,
                                           const struct tally_warning *warning)
{
    if (strcmp(warning->type, "monitoring_breach") != 0) return NULL;
    for (uint32_t i = 0; i < overdue->breaches_count; i++)
        if (overdue->breaches[i].index == warning->index) return &overdue->breaches[i];
    return NULL;
}

/* A check also warns of a breach of the same weights in another artifact or at another
 * endpoint, which check_monitoring() does not see. */
static enum tally_err check_other_breaches(struct report *report,
                                           const struct report_target *target,
                                           const struct served *served,
                                           const struct tally_answer *answer)
{
    struct duty duty = duty_at("monitoring", target, served);
    enum tally_err err = TALLY_OK;

    if (served->how == SERVED_ALIAS) duty.subject = served->version;
    for (size_t i = 0; i < answer->warnings_count && err == TALLY_OK; i++) {
        const struct open_breach *breach = breach_of(report->state, &answer->warnings[i]);

        if (breach == NULL) continue;
        const bool is_here = strcmp(breach->endpoint, target->endpoint) == 0;

        if (is_here && hash_equal(&breach->root, &duty.root)) continue;
        duty.note = answer->warnings[i].text;
        duty.due_ms = breach->time_ms;
        duty.event = breach->event;
        err = add_duty(report, duty);
    }
    return err;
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
        if (err == TALLY_OK && !repeated)
            err = check_other_breaches(report, target, item, &eligibility.answer);
        if (err == TALLY_OK) err = check_evaluations(report, target, item, &eligibility.answer);
        if (err == TALLY_OK && item->how != SERVED_ALIAS && !repeated)
            err = check_monitoring(report, target, item);
    }
    return err;
}

/* ---- deadlines ---- */

/* A renewal is due when the expiry is near, or at once after a lapse. */
static void describe_delegation(const struct replay_item *item, const struct deadline *deadline,
                                uint64_t moment_ms, struct duty *duty, char note[NOTE_SIZE])
{
    const uint64_t expires_ms = deadline->latest_ms;

    duty->due_ms = nearness_begins_ms(item->record.time_ms, expires_ms, DELEGATIONS_NOTICE_MS);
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
    bool later = false;
    enum tally_err err =
        deadline_expires_later(report_entries(report), event, moment_ms, &later);

    if (err != TALLY_OK || later) return err;
    err = deadline_of_record(report_entries(report), event, item->record.index, moment_ms,
                             &deadline);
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
    const enum event_type *reports = SEARCH_TYPES(EVENT_MONITORING_REPORTED);
    struct governance governance = {.level = 0};
    enum tally_err err = governance_get(report_entries(report), &governance);

    overdue->level = governance.level;
    if (err == TALLY_OK) err = report_serving_visit(report, mark_serving);
    if (err == TALLY_OK) err = report_each_kept_of(report, reports, note_newest);
    if (err == TALLY_OK) err = report_each_kept_of(report, reports, load_newest);
    overdue->of_limits = region_open();
    if (err == TALLY_OK) err = report_serving_visit(report, check_target);
    if (err == TALLY_OK)
        err = report_each_kept_of(report, deadline_event_types, check_undeployed);
    region_close(overdue->of_limits);
    return err == TALLY_OK ? report_each_kept_of(report, deadline_event_types, check_deadline)
                           : err;
}

static void overdue_needs(struct report *report, struct needs *needs)
{
    static const enum event_type types[] = {
        EVENT_EVALUATION_RETRACTED, EVENT_MONITORING_REPORTED, EVENT_DEPLOYMENT_OBSERVED, 0};

    (void)report;
    needs_types(needs, types, needs->to);
    needs_types(needs, deadline_event_types, needs->to);
}

const struct report_kind report_overdue = {
    .command = "report overdue",
    .layout = &layout,
    .omits = "stale results of versions that have served and no longer do",
    .state_size = sizeof(struct overdue),
    .needs = overdue_needs,
    .record = overdue_record,
    .state = overdue_state,
    .state_of_moment = true};
