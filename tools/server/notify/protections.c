#include "server/notify/protections.h"

#include "base/count.h"
#include "base/scoped.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "crypto/hash.h"
#include "formats/event/outcome.h"
#include "governance/eligibility/concerns.h"
#include "governance/rules/artifacts/breaches.h"
#include "governance/rules/artifacts/evidence.h"
#include "governance/rules/artifacts/rollbacks.h"
#include "governance/state/content.h"
#include "governance/state/stage.h"

enum { KEY_SIZE = 16 + LIMIT_SUBJECT_SIZE + OUT_HEX_SIZE };

enum condition {
    ALWAYS,
    IF_OVERRIDE,
    IF_CORRECTS_REGISTRATION,
    IF_RETRACTS_REGISTRATION,
    IF_UNRESTRICTED,
    IF_FOR_A_CAUSE,
    IF_QUARANTINES,
    IF_RELEASES,
    IF_WEAKER,   /* level_of() is lower than before the event */
    IF_REVERSES, /* an earlier event had this one's type as its `reversed_by` */
};

/* These messages had the type `record` in earlier releases, so that type still selects them. */
#define GOVERNANCE(words)   {NOTIFY_GOVERNANCE, words, NOTIFY_BIT(RECORD)}
#define REVERSAL(of, words) {NOTIFY_REVERSAL, words, NOTIFY_BIT(of) | NOTIFY_BIT(RECORD)}
#define FINDING(words)      {NOTIFY_FINDING, words, 0}

/* Each protection is followed by its reversals. The first row that matches is used. */
static const struct row {
    enum event_type event;
    struct announcement announcement;
    enum condition condition;
    enum event_type reversed_by; /* an event that is no news without this one; or 0 */
} rows[] = {
    {EVENT_VERSION_REVOKED, FINDING(" was revoked"), ALWAYS, 0},
    {EVENT_VERSION_DEPRECATED, FINDING(" was deprecated"), ALWAYS, 0},
    {EVENT_VERSION_RETIRED,
     {NOTIFY_FINDING, " was retired for a cause", NOTIFY_BIT(RECORD)},
     IF_FOR_A_CAUSE,
     0},
    {EVENT_BASE_MODEL_STATUS, FINDING(" was quarantined"), IF_QUARANTINES, 0},
    {EVENT_BASE_MODEL_STATUS, REVERSAL(FINDING, " was released from a quarantine"), IF_RELEASES,
     0},
    {EVENT_BASE_MODEL_STATUS, FINDING(" was given a new status"), ALWAYS, 0},
    {EVENT_DATASET_CONSENT_WITHDRAWN, FINDING(" had consent withdrawn"), ALWAYS, 0},
    {EVENT_CORRECTION_RECORDED,
     {NOTIFY_REVERSAL, " had a finding or a failure overridden",
      NOTIFY_BIT(FINDING) | NOTIFY_BIT(FAILURE) | NOTIFY_BIT(RECORD)},
     IF_OVERRIDE,
     0},
    {EVENT_CORRECTION_RECORDED,
     {NOTIFY_REVERSAL, " had its registration retracted",
      NOTIFY_BIT(FINDING) | NOTIFY_BIT(FAILURE) | NOTIFY_BIT(RECORD)},
     IF_RETRACTS_REGISTRATION,
     0},

    {EVENT_VERSION_QUARANTINED, FINDING(" was quarantined"), ALWAYS, 0},
    {EVENT_VERSION_RELEASED, REVERSAL(FINDING, " was released from a quarantine"), ALWAYS, 0},
    {EVENT_DATASET_QUARANTINED, FINDING(" was quarantined"), ALWAYS, 0},
    {EVENT_DATASET_RELEASED, REVERSAL(FINDING, " was released from a quarantine"), ALWAYS, 0},

    /* message.c recognises failures and breaches. */
    {EVENT_EVALUATION_RETRACTED, REVERSAL(FAILURE, " had a result retracted"), ALWAYS, 0},
    {EVENT_ATTESTATION_RETRACTED, REVERSAL(FAILURE, " had an attestation retracted"), ALWAYS,
     0},
    {EVENT_EVALUATION_RECORDED, REVERSAL(FAILURE, " had a failure cleared"), IF_WEAKER, 0},
    {EVENT_ATTESTATION_ATTACHED, REVERSAL(FAILURE, " had a failure cleared"), IF_WEAKER, 0},
    {EVENT_MONITORING_REPORTED, REVERSAL(BREACH, " had a breach ended"), IF_WEAKER, 0},

    {EVENT_APPROVAL_REJECTED, FINDING(" was rejected"), ALWAYS, EVENT_STAGE_TRANSITIONED},
    {EVENT_APPROVAL_WITHDRAWN, FINDING(" had a request, vote or approval withdrawn"), ALWAYS,
     EVENT_STAGE_TRANSITIONED},
    {EVENT_STAGE_TRANSITIONED,
     REVERSAL(FINDING, " was approved after a rejection or a withdrawal"), IF_REVERSES, 0},
    {EVENT_RECIPE_WITHDRAWN, FINDING(" was withdrawn"), ALWAYS, EVENT_RECIPE_APPROVED},
    {EVENT_RECIPE_APPROVED, REVERSAL(FINDING, " got a vote after a withdrawal"), IF_REVERSES,
     0},
    {EVENT_DEPLOYMENT_ROLLED_BACK, FINDING(" was rolled back"), ALWAYS,
     EVENT_DEPLOYMENT_ACTIVATED},
    {EVENT_DEPLOYMENT_ACTIVATED, REVERSAL(FINDING, " serves an artifact that was rolled back"),
     IF_REVERSES, 0},
    {EVENT_STAGE_TRANSITIONED, REVERSAL(FINDING, " was approved after a rollback"), IF_WEAKER,
     0},

    {EVENT_INCIDENT_OPENED, FINDING(" was opened"), ALWAYS, 0},
    {EVENT_INCIDENT_UPDATED, REVERSAL(FINDING, " had its severity lowered"), IF_WEAKER, 0},
    {EVENT_INCIDENT_CLOSED, REVERSAL(FINDING, " was closed"), ALWAYS, 0},
    {EVENT_BREAKGLASS_OPENED, FINDING(" had an emergency opened"), ALWAYS, 0},
    {EVENT_BREAKGLASS_CLOSED, REVERSAL(FINDING, " had an emergency closed"), ALWAYS, 0},
    {EVENT_BREAKGLASS_REVIEWED, REVERSAL(FINDING, " had an emergency reviewed"), ALWAYS, 0},

    {EVENT_KEY_REVOKED, FINDING(" had a key revoked"), ALWAYS, EVENT_KEY_ENROLLED},
    {EVENT_KEY_ENROLLED, REVERSAL(FINDING, " got a key after one was revoked"), IF_REVERSES, 0},
    {EVENT_DELEGATION_REVOKED, FINDING(" had a delegation revoked"), ALWAYS,
     EVENT_DELEGATION_GRANTED},
    {EVENT_DELEGATION_GRANTED, REVERSAL(FINDING, " got a delegation after one was revoked"),
     IF_REVERSES, 0},
    {EVENT_PRINCIPAL_SUSPENDED, FINDING(" was suspended"), ALWAYS, 0},
    {EVENT_PRINCIPAL_REINSTATED, REVERSAL(FINDING, " was reinstated"), ALWAYS, 0},

    {EVENT_HOLD_PLACED, GOVERNANCE(" was placed"), ALWAYS, 0},
    {EVENT_HOLD_RELEASED, REVERSAL(GOVERNANCE, " was released"), ALWAYS, 0},
    {EVENT_READING_CHANGED, REVERSAL(GOVERNANCE, " may be read by anyone"), IF_UNRESTRICTED, 0},
    /* Each of these events may strengthen or weaken what an earlier one set. */
    {EVENT_READING_CHANGED, GOVERNANCE(" had its authorities for readers set"), ALWAYS, 0},
    {EVENT_READER_REVOKED, GOVERNANCE(" had a reader revoked"), ALWAYS, 0},
    {EVENT_POLICY_PUBLISHED, GOVERNANCE(" was published"), ALWAYS, 0},
    {EVENT_RETENTION_SET, GOVERNANCE(" had its retention set"), ALWAYS, 0},
    {EVENT_CORRECTION_RECORDED, GOVERNANCE(" had its licence, data class or kind corrected"),
     IF_CORRECTS_REGISTRATION, 0},

    {EVENT_RECOVERY_ACKNOWLEDGED, REVERSAL(RECOVERY, " had its recovery acknowledged"), ALWAYS,
     0},
};

/* ---- reversals that only the state shows ---- */

static bool is_result(const struct event *event)
{
    return event->type == EVENT_EVALUATION_RECORDED ||
           event->type == EVENT_ATTESTATION_ATTACHED;
}

static enum tally_err find_failure(const struct entries *entries,
                                   const struct replay_item *item, uint8_t *ret_level)
{
    const char *subject = item->event.subject;
    const struct test test = evidence_test(&item->event);
    struct concerns concerns = {.count = 0};
    struct registration registration = {.index = 0};
    struct inquiry inquiry;
    bool failed = false;
    enum tally_err err = test_has_failed(entries, &test, &failed);

    if (err == TALLY_OK && failed) err = registration_get(entries, subject, &registration);
    if (err != TALLY_OK || registration.index == 0) return err;
    err = inquiry_open(entries, item->record.time_ms, &inquiry);
    if (err == TALLY_OK) err = concerns_find(&inquiry, subject, &registration, &concerns);
    for (uint32_t i = 0; i < concerns.count && err == TALLY_OK; i++) {
        const struct finding *finding = concerns.items[i].finding;

        if (finding->kind == FINDING_FAILURE && finding->detail == test.kind &&
            strcmp(finding->label, test.suite) == 0 &&
            hash_equal(&finding->test_digest, &test.digest))
            *ret_level = 1;
    }
    return err;
}

static enum tally_err find_breach(const struct entries *entries, const struct event *event,
                                  uint8_t *ret_level)
{
    struct findings breaches = {.count = 0};
    struct governance governance;
    enum tally_err err = governance_get(entries, &governance);

    if (err == TALLY_OK) err = breaches_of_report(entries, governance.level, event, &breaches);
    *ret_level = breaches.count < UINT8_MAX ? (uint8_t)breaches.count : UINT8_MAX;
    return err;
}

static enum tally_err find_rollback(const struct entries *entries, const struct event *event,
                                    uint8_t *ret_level)
{
    const struct bytes environment = text_bytes(event->environment);
    struct indexes rollbacks;
    struct stage stage;

    TRY(stage_get(entries, event->subject, environment, &stage));
    TRY(rollbacks_against(entries, event->subject, environment, &rollbacks));
    *ret_level = rollbacks.count > 0 && rollbacks.items[rollbacks.count - 1] > stage.index;
    return TALLY_OK;
}

/* The protection that the event could weaken: the severity of its incident, the number of
 * breaches that it could end, or 1 while a failure of its test or a rollback stops it. */
static enum tally_err level_of(struct ledger_replay *replay, const struct replay_item *item,
                               uint8_t *ret_level, struct tally_diag *diag)
{
    const struct event *event = &item->event;
    struct about incident = {.severity = 0};

    *ret_level = 0;
    if (is_result(event)) return find_failure(replay_entries(replay, diag), item, ret_level);
    if (event->type == EVENT_MONITORING_REPORTED)
        return find_breach(replay_entries(replay, diag), event, ret_level);
    if (event->type == EVENT_STAGE_TRANSITIONED)
        return find_rollback(replay_entries(replay, diag), event, ret_level);
    if (event->type != EVENT_INCIDENT_UPDATED) return TALLY_OK;
    const enum tally_err err = about_get(replay_entries(replay, diag), event->subject,
                                         strlen(event->subject), &incident);

    *ret_level = incident.severity;
    return err;
}

bool protections_is_adverse(const struct event *event)
{
    if (event->type == EVENT_EVALUATION_RECORDED) return event->judged.verdict == RESULT_FAILED;
    if (event->type == EVENT_ATTESTATION_ATTACHED) return event_attestation_failed(event);
    return event->type == EVENT_MONITORING_REPORTED &&
           event->monitoring.outcome == OUTCOME_BREACH;
}

static bool same_series(const struct event *a, const struct event *b)
{
    if (a->type != b->type || strcmp(a->subject, b->subject) != 0) return false;
    if (event_checks_data(a))
        return false; /* its failure is no finding that could be cleared */
    if (!is_result(a))
        return a->monitoring.kind == b->monitoring.kind &&
               hash_equal(&a->monitoring.manifest_root, &b->monitoring.manifest_root);
    return a->judged.kind == b->judged.kind && text_same(a->judged.suite, b->judged.suite) &&
           hash_equal(&a->judged.suite_digest, &b->judged.suite_digest);
}

/* The state shows nothing of a failure or a breach that begins and ends within one batch. */
enum tally_err protections_prepare(struct protections *protections,
                                   struct ledger_replay *replay, const struct replay_item *item,
                                   struct tally_diag *diag)
{
    uint8_t *level = &protections->levels[item->record.index % LIMIT_BLOCK_EVENTS];

    if (!replay_waits(replay)) protections->adverse_count = 0;
    if (item->record.kind != RECORD_EVENT || !item->record.event.decision.allowed)
        return TALLY_OK;
    const enum tally_err err = level_of(replay, item, level, diag);

    for (uint32_t i = 0; i < protections->adverse_count && *level == 0; i++)
        *level = same_series(protections->adverse[i], &item->event);
    if (protections_is_adverse(&item->event) && protections->adverse_count < LIMIT_BLOCK_EVENTS)
        protections->adverse[protections->adverse_count++] = &item->event;
    return err;
}

/* ---- reversals of earlier events ---- */

/* Names an event of this type about the subject of `event` and, for a deployment, its
 * artifact. */
static const char *key_of(enum event_type type, const struct event *event, char to[KEY_SIZE])
{
    char root[OUT_HEX_SIZE] = "";

    if (type == EVENT_DEPLOYMENT_ACTIVATED)
        (void)out_hex(event->deployment.manifest_root.bytes, root);
    (void)snprintf(to, KEY_SIZE, "%d %s %s", (int)type, event->subject, root);
    return to;
}

enum tally_err protections_learn(struct protections *protections, struct arena *arena,
                                 const struct event *event)
{
    char key[KEY_SIZE];

    for (const struct row *row = rows; row < rows + COUNT(rows); row++) {
        if (row->event != event->type || row->reversed_by == 0) continue;
        if (MAP_PUT(arena, &protections->reversible, key_of(row->reversed_by, event, key)) ==
            NULL)
            return TALLY_E_NO_MEMORY;
    }
    return TALLY_OK;
}

/* ---- classifying ---- */

static bool holds(enum condition condition, const struct protections *protections,
                  const struct event *event, bool weaker)
{
    char key[KEY_SIZE];

    switch (condition) {
    case IF_OVERRIDE:
        return text_begins(event->correction_recorded.field, EVENT_OVERRIDE);
    case IF_CORRECTS_REGISTRATION:
        return event_corrects_registration(event);
    case IF_RETRACTS_REGISTRATION:
        return event_retracts_registration(event);
    case IF_UNRESTRICTED:
        return event->reading.authorities.size == 0;
    case IF_FOR_A_CAUSE:
        return event_retires(event);
    case IF_QUARANTINES:
        return event_quarantines(event);
    case IF_RELEASES:
        return event_releases(event);
    case IF_WEAKER:
        return weaker;
    case IF_REVERSES:
        return MAP_GET(&protections->reversible, key_of(event->type, event, key)) != NULL;
    case ALWAYS:
        break;
    }
    return true;
}

enum tally_err protections_classify(const struct protections *protections,
                                    struct ledger_replay *replay,
                                    const struct replay_item *item,
                                    struct announcement *ret_announcement,
                                    struct tally_diag *diag)
{
    const uint8_t before = protections->levels[item->record.index % LIMIT_BLOCK_EVENTS];
    uint8_t after = 0;
    const enum tally_err err = before == 0 ? TALLY_OK : level_of(replay, item, &after, diag);

    *ret_announcement = (struct announcement){.type = NOTIFY_RECORD};
    for (const struct row *row = rows; row < rows + COUNT(rows) && err == TALLY_OK; row++) {
        if (row->event != item->event.type ||
            !holds(row->condition, protections, &item->event, after < before))
            continue;
        *ret_announcement = row->announcement;
        break;
    }
    return err;
}
