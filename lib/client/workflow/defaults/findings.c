/* Completes the events that withdraw data, correct or retract a registration, or override a
 * finding.
 *
 * Without --event, an override is offered the findings that the subject's own records leave
 * open. That is only a default: --event can name any finding, and the ledger decides. */
#include <jansson.h>
#include <string.h>

#include "base/scoped.h"
#include "base/text/out_values.h"
#include "client/read/history.h"
#include "client/read/releases.h"
#include "client/workflow/defaults/defaults.h"
#include "client/workflow/workflow.h"
#include "crypto/hash.h"
#include "formats/event/feature.h"
#include "formats/event/outcome.h"
#include "governance/policy/licence.h"

enum tally_err find_now(struct workflow_run *run)
{
    return workflow_default(run, "effective_ms", out_json_number(run->now_ms));
}

/* ---- corrections ------------------------------------------------------------------------- */

static enum tally_err take_class(struct workflow_run *run)
{
    if (event_subject_kind(run->subject, NULL) != SUBJECT_DATASET)
        return context_failf(run->context, TALLY_E_INVALID,
                             "--subject=%s: only dataset/NAME takes --data-class; a version "
                             "has the highest class of its data sets",
                             run->subject);
    if (workflow_has(run, "licence") || workflow_has(run, "kind"))
        return context_failf(run->context, TALLY_E_INVALID,
                             "a correction changes one fact; give --data-class without "
                             "--licence and --kind");
    return workflow_set(run, "field", json_string("data_class"));
}

enum tally_err take_correction(struct workflow_run *run)
{
    const enum event_subject_kind subject = event_subject_kind(run->subject, NULL);
    const bool is_environment = subject == SUBJECT_ENVIRONMENT;
    const char *field = is_environment ? "kind" : "licence";

    if (workflow_has(run, "data_class")) return take_class(run);
    if (!is_environment && subject != SUBJECT_BASE && subject != SUBJECT_DATASET)
        return context_failf(run->context, TALLY_E_INVALID,
                             "--subject=%s: only base/NAME, dataset/NAME and environment/NAME "
                             "can be corrected",
                             run->subject);
    if (workflow_has(run, is_environment ? "licence" : "kind"))
        return context_failf(run->context, TALLY_E_INVALID,
                             "a correction of %s takes --%s, and not --%s", run->subject, field,
                             is_environment ? "licence" : "kind");
    if (!workflow_has(run, field))
        return context_failf(
            run->context, TALLY_E_INVALID, "a correction of %s takes --%s%s, which is missing",
            run->subject, field,
            subject == SUBJECT_DATASET ? OPTION_WORDS(run->context, " or --data-class") : "");
    return workflow_set(run, "field", json_string(field));
}

enum tally_err find_corrected(struct workflow_run *run)
{
    const char *licence = context_text(run->context, "licence");
    enum tally_err err =
        workflow_has(run, "data_class")
            ? find_require_level(run, FEATURE_LEVEL(FEATURE_DATA_CLASSES), "--data-class")
            : find_require_level(run, FEATURE_LEVEL(FEATURE_CORRECTIONS), "'tally correct'");

    if (err == TALLY_OK) err = find_refer(run, "REL_CORRECTS", run->subject);
    if (err != TALLY_OK || licence == NULL) return err;
    if (!licence_valid(licence))
        context_note(run->context,
                     "warning: '%s' is not an SPDX expression, so a policy accepts it only "
                     "if it lists exactly this text",
                     licence);
    context_note(run->context,
                 "a corrected licence applies to new runs and approvals; existing approvals "
                 "stay, unless you quarantine or revoke what they were built from");
    return TALLY_OK;
}

enum tally_err take_mistake(struct workflow_run *run)
{
    const enum event_subject_kind kind = event_subject_kind(run->subject, NULL);

    if (kind != SUBJECT_VERSION && kind != SUBJECT_BASE && kind != SUBJECT_DATASET)
        return context_failf(run->context, TALLY_E_INVALID,
                             "--subject=%s: only model/NAME/version/VERSION, base/NAME and "
                             "dataset/NAME can be retracted",
                             run->subject);
    const enum tally_err err = workflow_set(run, "field", json_string(EVENT_RETRACTION));

    return err == TALLY_OK ? workflow_set(run, "retracts", json_true()) : err;
}

enum tally_err find_mistake(struct workflow_run *run)
{
    const enum tally_err err = find_require_level(
        run, FEATURE_LEVEL(FEATURE_REGISTRATION_RETRACTION), "'tally retract'");

    return err == TALLY_OK ? find_refer(run, "REL_CORRECTS", run->subject) : err;
}

/* ---- overrides --------------------------------------------------------------------------- */

static bool is_finding(const struct event *event)
{
    switch (event->type) {
    case EVENT_DATASET_QUARANTINED:
    case EVENT_DATASET_CONSENT_WITHDRAWN:
    case EVENT_VERSION_QUARANTINED:
    case EVENT_VERSION_REVOKED:
        return true;
    case EVENT_BASE_MODEL_STATUS:
        return !event_releases(event);
    case EVENT_EVALUATION_RECORDED:
        return event->judged.verdict == RESULT_FAILED;
    case EVENT_ATTESTATION_ATTACHED:
        return event_attestation_failed(event);
    default:
        return false;
    }
}

/* From feature level 4 on, these can be overridden although they are not findings. */
static bool is_warning(const struct event *event)
{
    return event->type == EVENT_APPROVAL_REJECTED || event->type == EVENT_RISK_ASSESSED ||
           event->type == EVENT_VERSION_DEPRECATED;
}

/* Only the ledger knows whether an evaluation missed a threshold, so --event must name it. */
static bool may_miss(const struct event *event)
{
    return event->type == EVENT_EVALUATION_RECORDED && event->metrics.count > 0;
}

static bool is_override(const struct event *event, const char *kind)
{
    return event->type == EVENT_CORRECTION_RECORDED &&
           strcmp(event->correction_recorded.field, kind) == 0;
}

/* How much of a finding is still in effect, in ascending order. */
enum remainder { NOTHING_LEFT, PARTLY_LEFT, ALL_LEFT };

static enum remainder left_by(const struct event *later, const struct event *finding,
                              uint32_t level)
{
    const struct event_ref *corrects = event_ref(later, REL_CORRECTS);

    if (event_releases(later))
        return hash_equal(&later->bytes_changed.quarantine, &finding->hash) ? NOTHING_LEFT
                                                                            : ALL_LEFT;
    if (corrects == NULL || !hash_equal(&corrects->event_hash, &finding->hash)) return ALL_LEFT;
    if (!level_has(level, FEATURE_OVERRIDE_EXTENTS) ||
        is_override(later, EVENT_OVERRIDE_ENTIRELY))
        return NOTHING_LEFT;
    if (is_override(later, EVENT_OVERRIDE))
        return finding->type == EVENT_DATASET_CONSENT_WITHDRAWN ? PARTLY_LEFT : NOTHING_LEFT;
    /* A retraction counts only if it comes from the principal that recorded the failure. */
    return later->type != EVENT_CORRECTION_RECORDED && strcmp(later->actor, finding->actor) == 0
               ? NOTHING_LEFT
               : ALL_LEFT;
}

static enum remainder left_of(const struct history *history, const struct event *finding,
                              uint32_t level)
{
    enum remainder left = ALL_LEFT;

    for (uint32_t i = 0; i < history->count; i++) {
        const enum remainder one = left_by(&history->events[i].event, finding, level);

        if (one < left) left = one;
    }
    return left;
}

bool find_has_ended(const struct history *history, const struct event *finding)
{
    return left_of(history, finding, FEATURE_LEVEL(FEATURE_OVERRIDE_EXTENTS)) == NOTHING_LEFT;
}

const struct history_event *find_open_data_finding(const struct history *history)
{
    for (uint32_t i = 0; i < history->count; i++) {
        const struct event *event = &history->events[i].event;

        if ((event->type == EVENT_DATASET_QUARANTINED ||
             event->type == EVENT_DATASET_CONSENT_WITHDRAWN) &&
            !find_has_ended(history, event))
            return &history->events[i];
    }
    return NULL;
}

/* Does a promotion after the record `since` name a later vote of the rejecter? */
static bool ends_rejection(const struct history *history, const struct history_event *promotion,
                           const struct history_event *rejection, uint64_t since)
{
    const struct event_transition *transition = &promotion->event.transition;

    if (promotion->event.type != EVENT_STAGE_TRANSITIONED || promotion->index < since)
        return false;
    const struct history_event *request =
        history_find(history, &rejection->event.transition.request);

    if (request == NULL ||
        strcmp(request->event.environment, promotion->event.environment) != 0)
        return false;
    for (uint32_t i = 0; i < transition->named_count; i++) {
        const struct history_event *vote = history_find(history, &transition->named[i]);

        if (vote != NULL && vote->index > rejection->index &&
            strcmp(vote->event.actor, rejection->event.actor) == 0)
            return true;
    }
    return false;
}

enum tally_err find_level_start(struct workflow_run *run, uint32_t level, uint64_t *ret_index)
{
    static const enum event_type types[] = {EVENT_LEDGER_GENESIS, EVENT_LEDGER_UPGRADED,
                                            EVENT_LEDGER_RECOVERED, 0};
    struct history levels;

    *ret_index = UINT64_MAX;
    const enum tally_err err =
        history_read_types(run->cluster, NULL, types, run->arena, &levels, &run->diag);

    for (uint32_t i = 0; i < levels.count && err == TALLY_OK && *ret_index == UINT64_MAX; i++) {
        const struct event *event = &levels.events[i].event;
        const uint32_t reached =
            event->type == EVENT_LEDGER_GENESIS    ? event->genesis.feature_level
            : event->type == EVENT_LEDGER_UPGRADED ? event->upgraded.level
                                                   : event->recovered.level;

        if (reached >= level) *ret_index = levels.events[i].index;
    }
    return find_checked(run, err);
}

/* The records from which on a promotion can end a rejection, and a rollback can be a stop. Each
 * is UINT64_MAX if the history has no such event. */
struct since {
    uint64_t votes, rollbacks;
};

static enum tally_err find_since(struct workflow_run *run, const struct history *history,
                                 struct since *ret_since)
{
    *ret_since = (struct since){UINT64_MAX, UINT64_MAX};
    if (history_newest(history, EVENT_APPROVAL_REJECTED) != NULL)
        TRY(find_level_start(run, FEATURE_LEVEL(FEATURE_REJECTIONS_END_BY_VOTE),
                             &ret_since->votes));
    if (history_newest(history, EVENT_DEPLOYMENT_ROLLED_BACK) == NULL) return TALLY_OK;
    return find_level_start(run, FEATURE_LEVEL(FEATURE_STOPPING_ROLLBACKS),
                            &ret_since->rollbacks);
}

/* Lists the events that match the options. Findings take precedence over other events. */
static void list_candidates(const struct workflow_run *run, const struct history *history,
                            uint32_t level, struct since since, struct find_choice *ret_choice)
{
    const char *wanted = context_text(run->context, "event");
    const bool plain =
        !context_flag(run->context, "entirely") && context_text(run->context, "for") == NULL;
    struct find_choice others = {0};

    for (uint32_t i = 0; i < history->count; i++) {
        const struct history_event *item = &history->events[i];
        const struct event *event = &item->event;

        if (strcmp(event->subject, run->subject) != 0 ||
            !(is_finding(event) ||
              (event_rolls_back_for_harm(event) && item->index > since.rollbacks) ||
              (level_has(level, FEATURE_RETIREMENT_FINDINGS) && event_retires(event)) ||
              (level_has(level, FEATURE_WARNINGS_OVERRIDDEN) &&
               (is_warning(event) || (wanted != NULL && may_miss(event))))))
            continue;
        if (wanted != NULL) { /* also one that was ended with a compromised key */
            if (find_is_named(item, wanted)) find_add(ret_choice, item);
            continue;
        }
        enum remainder left = left_of(history, event, level);

        for (uint32_t k = i; event->type == EVENT_APPROVAL_REJECTED && k < history->count; k++)
            if (ends_rejection(history, &history->events[k], item, since.votes))
                left = NOTHING_LEFT;
        if (left == NOTHING_LEFT) continue;
        find_add(is_warning(event) || event_retires(event) || (plain && left == PARTLY_LEFT)
                     ? &others
                     : ret_choice,
                 item);
    }
    if (ret_choice->count == 0) *ret_choice = others;
}

/* Append the reference to the registration of the subject of --for, if that is given. */
static enum tally_err refer_to_version(struct workflow_run *run, uint32_t level)
{
    const char *text = context_text(run->context, "for");
    char subject[LIMIT_SUBJECT_SIZE + 1];

    if (text == NULL) return TALLY_OK;
    /* Below feature level 6, only a finding about data reaches through a data set. */
    const bool data = event_subject_kind(text, NULL) == SUBJECT_DATASET &&
                      (event_subject_kind(run->subject, NULL) == SUBJECT_DATASET ||
                       level_has(level, FEATURE_GENERATED_DATA));
    enum tally_err err = workflow_subject(
        run->context, "for", data ? SUBJECT_DATASET : SUBJECT_VERSION, text, subject);

    if (err == TALLY_OK && data)
        err = find_require_level(run, FEATURE_LEVEL(FEATURE_DATA_SET_OVERRIDES),
                                 "--for with a data set");
    return err == TALLY_OK ? find_refer(run, "REL_APPROVES", subject) : err;
}

enum tally_err take_override(struct workflow_run *run)
{
    const bool entirely = context_flag(run->context, "entirely");
    const bool for_version = context_text(run->context, "for") != NULL;
    enum tally_err err = TALLY_OK;

    if (entirely && for_version)
        return context_failf(
            run->context, TALLY_E_INVALID,
            "--for limits the override to one version, and --entirely applies it "
            "to everything: give only one of them");
    if (entirely || for_version)
        err = find_require_level(run, FEATURE_LEVEL(FEATURE_OVERRIDE_EXTENTS),
                                 entirely ? "--entirely" : "--for");
    if (err != TALLY_OK) return err;
    return workflow_set(run, "field",
                        json_string(entirely      ? EVENT_OVERRIDE_ENTIRELY
                                    : for_version ? EVENT_OVERRIDE_FOR_VERSION
                                                  : EVENT_OVERRIDE));
}

/* Adds the event of --event, or else the newest failures. */
static enum tally_err add_results(struct workflow_run *run, struct history *history,
                                  bool *ret_cut)
{
    enum { FAILURES_MAX = 256 };
    const char *wanted = context_text(run->context, "event");
    const struct history_search failures = {.subject = run->subject,
                                            .types = SEARCH_RESULTS,
                                            .terms = SEARCH_TERM(term_of_text(TERM_FAILED))};

    return wanted != NULL ? find_named(run, wanted, history)
                          : find_more(run, &failures, FAILURES_MAX, history, ret_cut);
}

/* An endpoint has observations without end, and no findings other than rollbacks. */
static enum tally_err read_candidates(struct workflow_run *run, struct history *ret_history,
                                      bool *ret_cut)
{
    const struct history_search rollbacks = {
        run->subject,
        .types = SEARCH_TYPES(EVENT_DEPLOYMENT_ROLLED_BACK, EVENT_CORRECTION_RECORDED)};

    *ret_history = (struct history){0};
    if (event_subject_kind(run->subject, NULL) == SUBJECT_ENDPOINT)
        return find_more(run, &rollbacks, SEARCH_ALL, ret_history, NULL);
    TRY(find_without_results(run, run->subject, ret_history));
    return add_results(run, ret_history, ret_cut);
}

enum tally_err find_objection(struct workflow_run *run)
{
    struct find_choice choice = {0};
    struct history history;
    struct since since;
    bool cut = false;
    uint32_t level = 0;
    enum tally_err err = find_level(run, &level);

    if (err == TALLY_OK) err = read_candidates(run, &history, &cut);
    if (err == TALLY_OK)
        err = find_checked(
            run, releases_remove_undone(run->cluster, run->arena, &history, &run->diag));
    if (err == TALLY_OK) err = find_since(run, &history, &since);
    if (err != TALLY_OK) return err;
    list_candidates(run, &history, level, since, &choice);
    choice.incomplete = cut;
    err = find_choose(run, &choice, "event",
                      "no finding is open here, or it is a missed threshold, which needs "
                      "--event=RECORD; 'tally check' names a finding's record and subject");
    if (err == TALLY_OK) err = find_set_ref(run, "REL_CORRECTS", choice.items[0]);
    return err == TALLY_OK ? refer_to_version(run, level) : err;
}
