/* Event types for deployments, incidents, the end of a version's life, and record keeping. */
#include <string.h>

#include "event.pb-c.h"
#include "formats/event/observations.h"
#include "formats/event/rows/rows.h"

#define DEPLOYMENT                                                                             \
    FIELD_SEGMENT("deployment", "d-2026-17",                                                   \
                  "the name of the deployment, which is the same in all of its events",        \
                  INTO(deployment.deployment))
#define SERVING_MODE                                                                           \
    FIELD_ENUM("mode",                                                                         \
               "the serving mode (requires feature level 4); if absent, the version replaces " \
               "the others at the endpoint",                                                   \
               MAYBE, INTO(deployment.mode))
#define VERSION_BYTES                                                                          \
    FIELD_HASH("manifest_root", "the version's artifact, identified by its manifest root",     \
               INTO(bytes_changed.manifest_root))

static const struct event_field deployment_started[] = {
    DEPLOYMENT,
    FIELD_SUBJECT("version", SUBJECT_VERSION, "model/credit-scorer/version/7",
                  "the version to deploy", INTO(deployment.version)),
    FIELD_HASH("manifest_root", "the version's artifact, identified by its manifest root",
               INTO(deployment.manifest_root)),
    FIELD_HASH("transition",
               "the hash of the stage.transitioned event that allows the deployment",
               INTO(deployment.transition)),
};
EVENT_TYPE(deployment_started, "deployment.started",
           "the rollout of a version to an endpoint started", .subject = SUBJECT_ENDPOINT,
           .roles = DEPLOYER, .meaning = MEANING_EXECUTE, .head = HEAD_CLAIMED, .policy = 48,
           .facts = FACT_ENVIRONMENT | FACT_TIER | FACT_KIND);

static const struct event_field deployment_activated[] = {
    DEPLOYMENT,
    FIELD_HASH("manifest_root",
               "the artifact read from the endpoint, identified by its manifest root",
               INTO(deployment.manifest_root)),
    SERVING_MODE,
};
EVENT_TYPE(deployment_activated, "deployment.activated", "a version went live at an endpoint",
           .subject = SUBJECT_ENDPOINT, .roles = DEPLOYER, .meaning = MEANING_EXECUTE,
           .head = HEAD_CLAIMED, .policy = 49,
           .facts = FACT_ENVIRONMENT | FACT_TIER | FACT_KIND);

static const struct event_field deployment_failed[] = {
    DEPLOYMENT,
    FIELD_HASH("manifest_root",
               "the artifact that was being deployed, identified by its manifest root",
               INTO(deployment.manifest_root)),
    FIELD_ENUM("cause", "the cause", INTO(deployment.cause)),
};
EVENT_TYPE(deployment_failed, "deployment.failed", "a deployment failed",
           .subject = SUBJECT_ENDPOINT, .roles = DEPLOYER, .meaning = MEANING_EXECUTE,
           .head = HEAD_CLAIMED, .policy = 50,
           .facts = FACT_ENVIRONMENT | FACT_TIER | FACT_KIND);

static const struct event_field deployment_rolled_back[] = {
    DEPLOYMENT,
    FIELD_HASH("from_root", "the artifact that was live, identified by its manifest root",
               INTO(deployment.manifest_root)),
    FIELD_HASH("to_root", "the artifact that is live again, identified by its manifest root",
               INTO(deployment.to_root)),
    FIELD_ENUM("cause", "the cause", INTO(deployment.cause)),
};
static const char *check_rolled_back(const Tally__Event *event)
{
    const Tally__DeploymentRolledBack *back = event->deployment_rolled_back;

    if (memcmp(back->from_root.data, back->to_root.data, 32) != 0) return NULL;
    return "deployment_rolled_back.to_root must differ from from_root";
}
EVENT_TYPE(deployment_rolled_back, "deployment.rolled_back",
           "an endpoint was rolled back to an earlier version", .subject = SUBJECT_ENDPOINT,
           .roles = DEPLOYER, .meaning = MEANING_EXECUTE, .head = HEAD_CLAIMED, .policy = 51,
           .facts = FACT_ENVIRONMENT | FACT_TIER | FACT_KIND, .check = check_rolled_back);

static const struct event_field deployment_retired[] = {
    DEPLOYMENT,
    FIELD_HASH("manifest_root", "the artifact that was live, identified by its manifest root",
               INTO(deployment.manifest_root)),
};
EVENT_TYPE(deployment_retired, "deployment.retired",
           "a version was taken out of service at an endpoint", .subject = SUBJECT_ENDPOINT,
           .roles = DEPLOYER, .meaning = MEANING_EXECUTE, .head = HEAD_CLAIMED, .policy = 52,
           .facts = FACT_ENVIRONMENT | FACT_TIER | FACT_KIND);

static const struct event_field deployment_observed[] = {
    FIELD_HASH("manifest_root",
               "the live artifact, identified by its manifest root, whether or not its "
               "deployment was recorded; required unless a replica stopped",
               MAYBE, SHOWN, INTO(deployment.manifest_root)),
    FIELD_SUBJECT("claimed_version", SUBJECT_VERSION, "model/credit-scorer/version/7",
                  "the version that the endpoint reports", MAYBE),
    FIELD_ENUM("method", "the method of observation; required unless it is a stop", MAYBE,
               SHOWN),
    FIELD_TIME("observed_ms", "1790000000000", "the time of the observation",
               INTO(deployment.observed_ms)),
    SERVING_MODE,
    FIELD_SEGMENT("replica", NULL,
                  "the server process that serves it; the observations of other replicas are "
                  "kept (requires feature level 5)",
                  MAYBE, INTO(deployment.replica)),
    FIELD_FLAG("stopped",
               "the artifact is no longer served; without a manifest root, the replica serves "
               "nothing (requires feature level 5)",
               INTO(deployment.stopped)),
    FIELD_ENUM("gate_mode", "the mode of the gate that serves it (requires feature level 8)",
               MAYBE, .no_policy = true, INTO(deployment.gate_mode)),
    FIELD_NUMBER("renew_within_ms", 0, RENEWAL_MAX_MS, NULL,
                 "the interval within which the observation will be renewed, up to 366 days "
                 "(requires feature level 8)",
                 .duration = true, .no_policy = true, INTO(deployment.renew_within_ms)),
};
static const char *check_observed(const Tally__Event *event)
{
    const Tally__DeploymentObserved *seen = event->deployment_observed;

    if (seen->manifest_root.len == 0 && !(seen->stopped && seen->replica[0] != '\0'))
        return "deployment_observed.manifest_root is required, unless a replica has stopped";
    if (seen->method == 0 && !seen->stopped) return "deployment_observed.method is required";
    if (seen->stopped && (seen->mode != 0 || seen->claimed_version[0] != '\0'))
        return "deployment_observed.stopped excludes mode and claimed_version";
    if (seen->stopped && seen->renew_within_ms != 0)
        return "deployment_observed.stopped excludes renew_within_ms";
    return NULL;
}
EVENT_TYPE(deployment_observed, "deployment.observed",
           "an artifact was observed to be live at an endpoint, or to have stopped there",
           .subject = SUBJECT_ENDPOINT, .roles = DEPLOYER | AUDITOR, .meaning = MEANING_WITNESS,
           .policy = 53, .facts = FACT_ENVIRONMENT | FACT_TIER | FACT_KIND,
           .check = check_observed);

static const struct event_field monitoring_reported[] = {
    FIELD_ENUM("kind", "the kind of monitoring", INTO(monitoring.kind)),
    FIELD_ENUM("outcome", "the outcome of the monitoring", INTO(monitoring.outcome)),
    FIELD_HASH("manifest_root", "the artifact that was live, identified by its manifest root",
               INTO(monitoring.manifest_root)),
    FIELD_TIME("from_ms", "1790000000000", "the start of the monitored period",
               INTO(monitoring.from_ms)),
    FIELD_TIME("to_ms", "1790086400000", "the end of the monitored period, after from_ms",
               INTO(monitoring.to_ms)),
    FIELD_HASH("report_digest", "the report, identified by its digest", DOCUMENT),
    FIELD_PART("metrics", &event_part_metric, "the measured metrics", MAYBE, SHOWN),
    FIELD_TOOL,
    FIELD_SAMPLES,
};
static const char *check_monitoring(const Tally__Event *event)
{
    if (event->monitoring_reported->from_ms < event->monitoring_reported->to_ms) return NULL;
    return "monitoring_reported.to_ms must be after from_ms";
}
EVENT_TYPE(monitoring_reported, "monitoring.reported",
           "monitoring results for a period were reported", .subject = SUBJECT_ENDPOINT,
           .roles = DEPLOYER | EVALUATOR, .policy = 54,
           .facts = FACT_ENVIRONMENT | FACT_TIER | FACT_KIND, .check = check_monitoring);

static const struct event_field incident_opened[] = {
    FIELD_ENUM("severity", "the severity of the incident", INTO(incident.severity)),
    FIELD_ENUM("kind", "the kind of incident"),
    FIELD_SUBJECT("about", SUBJECT_ANY, "endpoint/scoring-eu", "the affected subject", MAYBE,
                  INTO(incident.about)),
    FIELD_TIME("occurred_ms", "1790000000000", "when the incident occurred; 0 means unknown",
               MAYBE, INTO(incident.occurred_ms)),
    FIELD_HASH("report_digest", "the report, identified by its digest", DOCUMENT, MAYBE),
};
EVENT_TYPE(incident_opened, "incident.opened", "an incident was opened",
           .subject = SUBJECT_INCIDENT,
           .roles = AUTHOR | EVALUATOR | APPROVER | DEPLOYER | AUDITOR, .need = NEED_NEW,
           .head = HEAD_MOVES, .effect = EFFECT_REGISTERS, .policy = 55,
           .facts = FACT_ENVIRONMENT | FACT_TIER);

static const struct event_field incident_updated[] = {
    FIELD_ENUM("severity", "the current severity of the incident", INTO(incident.severity)),
    FIELD_ENUM("status", "the status of the incident"),
    FIELD_HASH("report_digest", "the report, identified by its digest", DOCUMENT, MAYBE),
};
EVENT_TYPE(incident_updated, "incident.updated",
           "the severity or status of an incident was updated", .subject = SUBJECT_INCIDENT,
           .roles = AUTHOR | EVALUATOR | APPROVER | DEPLOYER | AUDITOR, .need = NEED_LIVE,
           .head = HEAD_MOVES, .policy = 56, .facts = FACT_ENVIRONMENT | FACT_TIER);

static const struct event_field incident_closed[] = {
    FIELD_ENUM("resolution", "the resolution of the incident"),
    FIELD_HASH("report_digest", "the report, identified by its digest", DOCUMENT),
};
EVENT_TYPE(incident_closed, "incident.closed", "an incident was closed",
           .subject = SUBJECT_INCIDENT, .roles = APPROVER | AUDITOR, .need = NEED_LIVE,
           .head = HEAD_MOVES, .effect = EFFECT_ENDS, .policy = 57,
           .facts = FACT_ENVIRONMENT | FACT_TIER);

static const struct event_field oplog_anchored[] = {
    FIELD_SEGMENT("kind", "inference", "the kind of operational log"),
    FIELD_HASH("root", "the log segment, identified by its root hash"),
    FIELD_TIME("from_ms", "1790000000000", "the time of the segment's first entry"),
    FIELD_TIME("to_ms", "1790003600000", "the end of the segment, after from_ms"),
    FIELD_NUMBER("entries_count", 1, 0, "9120", "the number of entries in the segment"),
    FIELD_HASH(
        "previous_root",
        "the previous segment, identified by its root hash; absent for the first segment",
        MAYBE),
};
static const char *check_oplog(const Tally__Event *event)
{
    if (event->oplog_anchored->from_ms < event->oplog_anchored->to_ms) return NULL;
    return "oplog_anchored.to_ms must be after from_ms";
}
EVENT_TYPE(oplog_anchored, "oplog.anchored",
           "the root hash of a segment of an operational log was recorded",
           .subject = SUBJECT_ENDPOINT, .roles = DEPLOYER, .meaning = MEANING_WITNESS,
           .policy = 58, .facts = FACT_ENVIRONMENT, .check = check_oplog);

static const struct event_field version_deprecated[] = {
    VERSION_BYTES,
    FIELD_ENUM("cause", "the cause", INTO(bytes_changed.cause)),
    FIELD_SUBJECT("successor", SUBJECT_VERSION, "model/credit-scorer/version/8",
                  "the version that replaces it", MAYBE, INTO(bytes_changed.named)),
};
static const char *check_deprecated(const Tally__Event *event)
{
    if (strcmp(event->version_deprecated->successor, event->subject) != 0) return NULL;
    return "version_deprecated.successor must be a different version";
}
EVENT_TYPE(version_deprecated, "version.deprecated",
           "a version was deprecated and should not be used for anything new",
           .subject = SUBJECT_VERSION, .roles = AUTHOR, .need = NEED_LIVE, .head = HEAD_MOVES,
           .policy = 59, .facts = FACT_ENVIRONMENT | FACT_TIER | FACT_KIND,
           .check = check_deprecated);

#define FINDING                                                                                \
    FIELD_HASH(                                                                                \
        "manifest_root",                                                                       \
        "the artifact, identified by its manifest root, under whatever name it is registered", \
        INTO(bytes_changed.manifest_root)),                                                    \
        FIELD_ENUM("cause", "the cause", INTO(bytes_changed.cause)),                           \
        FIELD_SUBJECT("incident", SUBJECT_INCIDENT, "incident/2026-17",                        \
                      "the related incident", MAYBE, INTO(bytes_changed.named))

static const struct event_field version_quarantined[] = {FINDING};
EVENT_TYPE(version_quarantined, "version.quarantined",
           "a version's artifact was quarantined and may not be used until it is released",
           .subject = SUBJECT_VERSION, .roles = EVALUATOR | APPROVER | AUDITOR,
           .head = HEAD_MOVES, .policy = 60, .facts = FACT_ENVIRONMENT | FACT_TIER | FACT_KIND);

static const struct event_field version_released[] = {
    VERSION_BYTES,
    FIELD_HASH("quarantine", "the hash of the quarantine event to end",
               INTO(bytes_changed.quarantine)),
    FIELD_HASH("report_digest",
               "the report that justifies the release, identified by its digest", DOCUMENT),
};
EVENT_TYPE(version_released, "version.released", "a version was released from quarantine",
           .subject = SUBJECT_VERSION, .roles = APPROVER, .head = HEAD_MOVES, .policy = 61,
           .facts = FACT_ENVIRONMENT | FACT_TIER | FACT_KIND);

static const struct event_field version_revoked[] = {FINDING};
EVENT_TYPE(version_revoked, "version.revoked",
           "a version's artifact was revoked and may not be used again",
           .subject = SUBJECT_VERSION, .roles = APPROVER, .head = HEAD_CLAIMED,
           .effect = EFFECT_ENDS, .policy = 62,
           .facts = FACT_ENVIRONMENT | FACT_TIER | FACT_KIND);

static const struct event_field version_retired[] = {
    VERSION_BYTES,
    FIELD_ENUM("cause", "the cause", INTO(bytes_changed.cause)),
};
EVENT_TYPE(version_retired, "version.retired", "a version was retired from use",
           .subject = SUBJECT_VERSION, .roles = AUTHOR, .need = NEED_LIVE, .head = HEAD_CLAIMED,
           .effect = EFFECT_ENDS, .policy = 63,
           .facts = FACT_ENVIRONMENT | FACT_TIER | FACT_KIND);

static const struct event_field correction_recorded[] = {
    FIELD_TEXT("field", "evaluation_recorded.metrics",
               "the field that was wrong; 'set_aside' overrides the event's finding and needs "
               "the signatures of two people",
               INTO(correction_recorded.field)),
    FIELD_HASH("digest", "the corrected statement, identified by its digest", DOCUMENT),
    FIELD_TEXT("licence", NULL,
               "the correct licence of a base or a data set; needs feature level 5", MAYBE,
               INTO(correction_recorded.licence)),
    FIELD_ENUM("kind", "the correct kind of an environment; needs feature level 5", MAYBE,
               INTO(correction_recorded.kind)),
    FIELD_FLAG("retracts",
               "the registration of a version, a base or a data set was entered in error; "
               "needs feature level 7",
               INTO(correction_recorded.retracts)),
    FIELD_ENUM("data_class", "the correct class of a data set; needs feature level 7", MAYBE,
               INTO(correction_recorded.data_class)),
};
static const char *check_correction(const Tally__Event *event)
{
    const Tally__CorrectionRecorded *correction = event->correction_recorded;
    const enum event_subject_kind subject = event_subject_kind(event->subject, NULL);

    if (correction->licence[0] != '\0' &&
        (strcmp(correction->field, "licence") != 0 ||
         (subject != SUBJECT_BASE && subject != SUBJECT_DATASET)))
        return "correction_recorded.licence needs the field 'licence', and a base or a data "
               "set as the subject";
    if (correction->retracts &&
        (strcmp(correction->field, EVENT_RETRACTION) != 0 ||
         (subject != SUBJECT_VERSION && subject != SUBJECT_BASE && subject != SUBJECT_DATASET)))
        return "correction_recorded.retracts needs the field 'registration', and a version, a "
               "base or a data set as the subject";
    if (correction->data_class != 0 &&
        (strcmp(correction->field, "data_class") != 0 || subject != SUBJECT_DATASET))
        return "correction_recorded.data_class needs the field 'data_class', and a data set as "
               "the subject";
    if (correction->kind != 0 &&
        (strcmp(correction->field, "kind") != 0 || subject != SUBJECT_ENVIRONMENT))
        return "correction_recorded.kind needs the field 'kind', and an environment as the "
               "subject";
    return NULL;
}
EVENT_TYPE(correction_recorded, "correction.recorded",
           "an earlier event about the subject was corrected", .subject = SUBJECT_ANY,
           .roles = ADMIN | AUTHOR | EVALUATOR | APPROVER | DEPLOYER | AUDITOR, .policy = 64,
           .check = check_correction,
           .refs = {REF(REL_CORRECTS, REF_REQUIRED | REF_ONCE | REF_SAME_SUBJECT,
                        "the event to correct", 0)});

static const struct event_field annotation_added[] = {
    FIELD_SEGMENT("kind", "note", "the kind of note"),
    FIELD_HASH("digest", "the note, identified by its digest", DOCUMENT),
};
EVENT_TYPE(
    annotation_added, "annotation.added",
    "the digest of a note about a subject was recorded; the note stays outside the ledger",
    .subject = SUBJECT_ANY, .roles = AUTHOR | EVALUATOR | APPROVER | DEPLOYER | AUDITOR,
    .need = NEED_NOTHING, .policy = 65);

static const struct event_field erasure_requested[] = {
    FIELD_HASH("target", "the hash of the event that contains the commitments",
               INTO(erasure.event)),
    FIELD_HASH("commitments", "the sorted commitments whose data must be erased", SORTED,
               INTO_LIST(erasure.commitments)),
    FIELD_ENUM("ground", "the ground for the erasure"),
    FIELD_TIME("due_ms", "1800000000000", "the deadline, in ledger time", INTO(erasure.due_ms)),
};
EVENT_TYPE(erasure_requested, "erasure.requested",
           "the erasure of data kept outside the ledger was requested", .subject = SUBJECT_ANY,
           .roles = AUTHOR | AUDITOR | ADMIN, .policy = 66);

static const struct event_field erasure_executed[] = {
    FIELD_HASH("request", "the hash of the erasure.requested event", INTO(erasure.event)),
    FIELD_HASH("commitments", "the sorted commitments whose data was erased", SORTED,
               INTO_LIST(erasure.commitments)),
    FIELD_ENUM("method", "the method of erasure"),
    FIELD_HASH("protocol_digest", "the written record of the erasure, identified by its digest",
               DOCUMENT, MAYBE),
};
EVENT_TYPE(erasure_executed, "erasure.executed", "data kept outside the ledger was erased",
           .subject = SUBJECT_ANY, .roles = AUTHOR | ADMIN, .meaning = MEANING_EXECUTE,
           .policy = 67);

static const struct event_field hold_placed[] = {
    FIELD_SCOPE("scope", "model/credit-scorer",
                "the leading segments of the subjects that the hold covers",
                INTO(hold_placed.scope)),
    FIELD_ENUM("authority", "the authority that ordered the hold"),
    FIELD_HASH("order_digest", "the order, identified by its digest", DOCUMENT),
    FIELD_TIME("until_ms", "1924992000000",
               "when the hold ends, in ledger time; 0 means when it is released", MAYBE,
               INTO(hold_placed.until_ms)),
};
EVENT_TYPE(hold_placed, "hold.placed",
           "a legal hold was placed, which forbids erasure within its scope",
           .subject = SUBJECT_HOLD, .roles = AUDITOR | ADMIN, .need = NEED_NEW,
           .head = HEAD_MOVES, .effect = EFFECT_REGISTERS, .policy = 68);

static const struct event_field hold_released[] = {
    FIELD_HASH("order_digest", "the order that lifts the hold, identified by its digest",
               DOCUMENT),
};
EVENT_TYPE(hold_released, "hold.released", "a legal hold was released", .subject = SUBJECT_HOLD,
           .roles = AUDITOR | ADMIN, .need = NEED_LIVE, .head = HEAD_MOVES,
           .effect = EFFECT_ENDS, .policy = 69);

static const struct event_field retention_set[] = {
    FIELD_ENUM("retention", "the retention class", INTO(retention_set.retention)),
    FIELD_ENUM("data_class", "the data classification", MAYBE, INTO(retention_set.data_class)),
    FIELD_TIME("keep_until_ms", "1924992000000",
               "the end of the retention period; 0 means that the retention class decides",
               MAYBE, INTO(retention_set.keep_until_ms)),
};
EVENT_TYPE(retention_set, "retention.set",
           "the retention period was set for a subject's data outside the ledger",
           .subject = SUBJECT_ANY, .roles = ADMIN, .policy = 70);
