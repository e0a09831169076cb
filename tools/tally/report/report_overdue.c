/* report overdue: evaluations, monitoring, approvals, reviews and erasures that are late. */
#include <jansson.h>
#include <string.h>

#include "base/limits.h"
#include "base/text/duration.h"
#include "cli/out.h"
#include "crypto/hash.h"
#include "governance/state/terms.h"
#include "report/serving.h"

enum { RESULT_PASSED = 1, OUTCOME_BREACH = 3, MINUTE_MS = 60 * 1000 }; /* proto/event.proto */
enum { NOTE_SIZE = LIMIT_SUBJECT_SIZE + 64 };

/* A task with a due time. */
struct duty {
    const char *what, *subject, *note;
    const char *suite; /* of an evaluation; or NULL */
    uint64_t due_ms;
    const struct report_target *target; /* the endpoint or alias concerned, or NULL */
    const struct tally_hash *root;      /* of the artifact there */
    const struct tally_hash *event; /* the event that requires it, or the last of its kind */
};

static enum tally_err overdue_record(struct report *report, const struct replay_item *item)
{
    if (!report_inside(report, item->record.time_ms) || !report_allowed(item)) return TALLY_OK;
    switch (item->event.type) {
    case EVENT_EVALUATION_RECORDED:
    case EVENT_EVALUATION_RETRACTED:
    case EVENT_MONITORING_REPORTED:
    case EVENT_STAGE_TRANSITIONED:
    case EVENT_BREAKGLASS_OPENED:
    case EVENT_BREAKGLASS_REVIEWED:
    case EVENT_ERASURE_REQUESTED:
    case EVENT_ERASURE_EXECUTED:
        return report_keep(report, item);
    default:
        return report_serving_learn(report, item);
    }
}

static enum tally_err add_duty(struct report *report, const struct duty *duty)
{
    static const struct report_target nowhere = {
        .endpoint = "", .alias = "", .environment = ""};
    const struct report_target *target = duty->target == NULL ? &nowhere : duty->target;
    uint64_t late_ms = report_moment(report) - duty->due_ms;
    char late[DURATION_TEXT_SIZE], root[OUT_HEX_SIZE] = "", event[OUT_HEX_SIZE] = "";

    if (late_ms > MINUTE_MS) late_ms -= late_ms % MINUTE_MS;
    if (duty->root != NULL) (void)out_hex(duty->root->bytes, root);
    if (duty->event != NULL) (void)out_hex(duty->event->bytes, event);
    return report_add(
        report,
        json_pack("{s:s, s:s, s:o, s:s, s:s, s:s, s:s, s:s, s:s, s:s, s:s}", "what", duty->what,
                  "subject", duty->subject, "due", out_json_time(duty->due_ms), "late_by",
                  duration_format(late_ms, late), "note", duty->note, "endpoint",
                  target->endpoint, "environment", target->environment, "manifest_root", root,
                  "event_hash", event, "alias", target->alias, "suite",
                  duty->suite == NULL ? "" : duty->suite));
}

/* ---- serving artifacts ---- */

/* Is it an evaluation of this artifact that was not retracted? */
static bool is_of(const struct history *all, const struct history_event *item,
                  const struct tally_hash *root)
{
    return item->event.type == EVENT_EVALUATION_RECORDED &&
           hash_equal(&item->event.judged.manifest_root, root) &&
           !history_is_retracted(all, &item->event.hash);
}

/* Did the same suite evaluate the same artifact again? */
static bool is_repeated(const struct history *all, uint32_t at)
{
    const struct event *event = &all->events[at].event;

    for (uint32_t i = at + 1; i < all->count; i++) {
        const struct event *later = &all->events[i].event;

        if (is_of(all, &all->events[i], &event->judged.manifest_root) &&
            later->judged.kind == event->judged.kind &&
            strcmp(later->judged.suite, event->judged.suite) == 0)
            return true;
    }
    return false;
}

/* Each suite whose newest result did not pass or is too old. A failure that the artifact's own
 * results do not show, such as one of its source, comes from the answer. */
static enum tally_err check_evaluations(struct report *report,
                                        const struct report_target *target,
                                        const struct served *served,
                                        const struct tally_answer *answer)
{
    const struct history *all = report->state;
    const char *version = served->version[0] != '\0' ? served->version : answer->check.version;
    char note[NOTE_SIZE];
    struct duty duty = {.what = "evaluation",
                        .subject = version[0] != '\0' ? version : target->endpoint,
                        .target = target,
                        .root = &served->manifest_root};
    bool all_passed = true;
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; i < all->count && err == TALLY_OK; i++) {
        const struct history_event *item = &all->events[i];

        if (!is_of(all, item, duty.root) || is_repeated(all, i)) continue;
        const bool passed = item->event.judged.verdict == RESULT_PASSED;
        all_passed = all_passed && passed;
        duty.event = &item->event.hash;
        duty.due_ms = item->time_ms + (passed ? report->max_age_ms : 0);
        duty.suite = item->event.judged.suite;
        (void)snprintf(note, sizeof note,
                       "the newest evaluation of the suite '%s' did not pass", duty.suite);
        duty.note = passed ? "the newest evaluation is too old" : note;
        if (!passed || report_moment(report) > duty.due_ms) err = add_duty(report, &duty);
    }
    const bool failed_elsewhere =
        all_passed && strcmp(answer->reason, "evaluation_failed") == 0;
    if (err != TALLY_OK || (duty.event != NULL && !failed_elsewhere)) return err;
    duty.note = failed_elsewhere ? answer->check.why : "this artifact has no evaluation";
    duty.due_ms = served->time_ms;
    duty.event = NULL;
    duty.suite = NULL;
    return add_duty(report, &duty);
}

static enum tally_err add_breach(struct report *report, struct duty duty,
                                 const struct history_event *item)
{
    json_t *payload = history_payload(&item->event, report->arena);
    const char *kind = json_string_value(json_object_get(payload, "kind"));
    char note[NOTE_SIZE];

    if (kind != NULL)
        (void)snprintf(note, sizeof note, "the newest report found a breach (%s)",
                       strrchr(kind, '_') + 1);
    json_decref(payload);
    if (kind == NULL) return TALLY_E_NO_MEMORY;
    duty.note = note;
    duty.due_ms = item->time_ms;
    duty.event = &item->event.hash;
    return add_duty(report, &duty);
}

/* A breach counts until a newer report of the same kind is better. */
static enum tally_err check_monitoring(struct report *report,
                                       const struct report_target *target,
                                       const struct served *served)
{
    const struct history *all = report->state;
    struct duty duty = {.what = "monitoring",
                        .subject = target->endpoint,
                        .note = "this artifact has no monitoring report",
                        .due_ms = served->time_ms + report->max_age_ms,
                        .target = target,
                        .root = &served->manifest_root};
    uint64_t kinds = 0; /* the kinds for which a newer report was seen */
    enum tally_err err = TALLY_OK;

    for (uint32_t i = all->count; i > 0 && err == TALLY_OK; i--) {
        const struct history_event *item = &all->events[i - 1];
        const struct event *event = &item->event;

        if (event->type != EVENT_MONITORING_REPORTED ||
            !hash_equal(&event->monitoring.manifest_root, duty.root) ||
            strcmp(event->subject, target->endpoint) != 0)
            continue;
        if (kinds == 0) {
            duty.note = "the newest report is too old";
            duty.due_ms = item->time_ms + report->max_age_ms;
            duty.event = &event->hash;
        }
        const uint64_t kind = UINT64_C(1) << event->monitoring.kind % 64;
        if ((kinds & kind) == 0 && event->monitoring.outcome == OUTCOME_BREACH)
            err = add_breach(report, duty, item);
        kinds |= kind;
    }
    return err == TALLY_OK && report_moment(report) > duty.due_ms ? add_duty(report, &duty)
                                                                  : err;
}

/* An artifact that is serving at a target in several ways is checked once: as the first of
 * live, rollout and observed. */
static bool is_checked_otherwise(const struct endpoint *served, const struct served *item)
{
    const struct tally_hash *root = &item->manifest_root;

    return (item->how != SERVED_LIVE && endpoint_find(served, SERVED_LIVE, root) != NULL) ||
           (item->how == SERVED_OBSERVED &&
            endpoint_find(served, SERVED_ROLLOUT, root) != NULL);
}

static enum tally_err check_target(struct report *report, struct ledger_replay *replay,
                                   const struct report_target *target)
{
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; i < target->served.count && err == TALLY_OK; i++) {
        const struct served *item = &target->served.items[i];
        struct eligibility eligibility;

        if (is_checked_otherwise(&target->served, item)) continue;
        err = report_serving_answer(report, replay, target, item, &eligibility);
        if (err == TALLY_OK) err = check_evaluations(report, target, item, &eligibility.answer);
        if (err == TALLY_OK && item->how != SERVED_ALIAS)
            err = check_monitoring(report, target, item);
    }
    return err;
}

/* ---- approvals ---- */

/* An expired approval is listed until it is renewed or withdrawn, or the version has ended. */
static enum tally_err check_approval(struct report *report, struct ledger_replay *replay,
                                     const struct history_event *item)
{
    const struct event *event = &item->event;
    const struct eligibility_question question = {.root = event->transition.manifest_root,
                                                  .environment = text_bytes(event->environment),
                                                  .version = event->subject,
                                                  .time_ms = report_moment(report)};
    const struct report_target target = {
        .endpoint = "", .alias = "", .environment = event->environment};
    struct eligibility eligibility;
    struct terms terms;
    enum tally_err err = terms_get(replay_entries(replay, &report->refusal), event->subject,
                                   question.environment, &terms);

    if (err != TALLY_OK || terms.changed_index != item->index || terms.expires_ms == 0)
        return err;
    const struct duty duty = {.what = "approval",
                              .subject = event->subject,
                              .note = "the approval expired: renew or withdraw it",
                              .due_ms = terms.expires_ms,
                              .target = &target,
                              .root = &question.root,
                              .event = &event->hash};
    err = replay_eligibility(replay, &question, &eligibility, &report->refusal);
    if (err != TALLY_OK || strcmp(eligibility.answer.reason, "approval_expired") != 0)
        return err;
    return add_duty(report, &duty);
}

/* ---- erasures and reviews ---- */

/* Was this destroyed, whichever request asked for it? */
static bool is_erased(const struct history *all, const struct tally_hash *commitment)
{
    for (uint32_t i = 0; i < all->count; i++) {
        const struct event *event = &all->events[i].event;

        for (uint32_t k = 0;
             event->type == EVENT_ERASURE_EXECUTED && k < event->erasure.commitments_count; k++)
            if (hash_equal(&event->erasure.commitments[k], commitment)) return true;
    }
    return false;
}

static enum tally_err check_erasure(struct report *report, const struct history *all,
                                    const struct event *request)
{
    const uint32_t count = request->erasure.commitments_count;
    struct duty duty = {.what = "erasure",
                        .subject = request->subject,
                        .due_ms = request->erasure.due_ms,
                        .event = &request->hash};
    char note[64];
    uint32_t left = 0;

    for (uint32_t i = 0; i < count; i++)
        left += is_erased(all, &request->erasure.commitments[i]) ? 0 : 1;
    if (left == 0 || report_moment(report) < duty.due_ms) return TALLY_OK;
    (void)snprintf(note, sizeof note, "%u of %u files have not been destroyed", left, count);
    duty.note = note;
    return add_duty(report, &duty);
}

static enum tally_err check_review(struct report *report, const struct history *all,
                                   const struct event *opening)
{
    const struct duty duty = {.what = "review",
                              .subject = opening->subject,
                              .note = "nobody reviewed the emergency",
                              .due_ms = opening->breakglass.review_due_ms,
                              .event = &opening->hash};

    if (report_moment(report) < duty.due_ms ||
        history_is_answered(all, &opening->hash, EVENT_BREAKGLASS_REVIEWED))
        return TALLY_OK;
    return add_duty(report, &duty);
}

static enum tally_err overdue_state(struct report *report, struct ledger_replay *replay)
{
    struct history *all = arena_alloc(report->arena, sizeof *all);
    enum tally_err err = all == NULL ? TALLY_E_NO_MEMORY : report_history(report, all);

    report->state = all;
    if (err == TALLY_OK) err = report_serving_visit(report, replay, check_target);
    for (uint32_t i = 0; err == TALLY_OK && i < all->count; i++) {
        const struct event *event = &all->events[i].event;

        if (event->type == EVENT_STAGE_TRANSITIONED)
            err = check_approval(report, replay, &all->events[i]);
        if (event->type == EVENT_BREAKGLASS_OPENED) err = check_review(report, all, event);
        if (event->type == EVENT_ERASURE_REQUESTED) err = check_erasure(report, all, event);
    }
    return err;
}

static const char *const overdue_columns[] = {
    "what",        "subject",       "due",        "late_by", "note",  "endpoint",
    "environment", "manifest_root", "event_hash", "alias",   "suite", NULL};
const struct report_kind report_overdue = {.command = "report overdue",
                                           .columns = overdue_columns,
                                           .head = 5,
                                           .record = overdue_record,
                                           .state = overdue_state,
                                           .state_of_moment = true};
