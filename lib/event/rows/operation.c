/* Types of events: use, incidents, the end of versions, and records. */
#include <string.h>

#include "event.pb-c.h"
#include "event/rows/rows.h"

#define DEPLOYMENT                                                                             \
    FIELD_SEGMENT("deployment", "d-2026-17", "its name in all its events",                     \
                  INTO(deployment.deployment))
#define SERVING_MODE                                                                           \
    FIELD_ENUM("mode", "absent: it replaces the others; from feature level 4 on", MAYBE,       \
               INTO(deployment.mode))
#define VERSION_BYTES                                                                          \
    FIELD_HASH("manifest_root", "of the version's bytes", INTO(bytes_changed.manifest_root))
#define INCIDENT                                                                               \
    FIELD_SUBJECT("incident", SUBJECT_INCIDENT, "incident/2026-17", "what led to it", MAYBE,   \
                  INTO(bytes_changed.named))

static const struct event_field deployment_started[] = {
    DEPLOYMENT,
    FIELD_SUBJECT("version", SUBJECT_VERSION, "model/credit-scorer/version/7", "what",
                  INTO(deployment.version)),
    FIELD_HASH("manifest_root", "of its bytes", INTO(deployment.manifest_root)),
    FIELD_HASH("transition", "the stage.transitioned that allows it",
               INTO(deployment.transition)),
};
EVENT_TYPE(deployment_started, "deployment.started",
           "a version is being brought to an endpoint", .subject = SUBJECT_ENDPOINT,
           .roles = DEPLOYER, .meaning = MEANING_EXECUTE, .head = HEAD_CLAIMED, .policy = 48,
           .facts = FACT_ENVIRONMENT | FACT_TIER | FACT_KIND);

static const struct event_field deployment_activated[] = {
    DEPLOYMENT,
    FIELD_HASH("manifest_root", "as read from the endpoint", INTO(deployment.manifest_root)),
    SERVING_MODE,
};
EVENT_TYPE(deployment_activated, "deployment.activated", "a version is live at an endpoint",
           .subject = SUBJECT_ENDPOINT, .roles = DEPLOYER, .meaning = MEANING_EXECUTE,
           .head = HEAD_CLAIMED, .policy = 49,
           .facts = FACT_ENVIRONMENT | FACT_TIER | FACT_KIND);

static const struct event_field deployment_failed[] = {
    DEPLOYMENT,
    FIELD_HASH("manifest_root", "of what should have become live",
               INTO(deployment.manifest_root)),
    FIELD_ENUM("cause", "why"),
};
EVENT_TYPE(deployment_failed, "deployment.failed", "a deployment came to nothing",
           .subject = SUBJECT_ENDPOINT, .roles = DEPLOYER, .meaning = MEANING_EXECUTE,
           .head = HEAD_CLAIMED, .policy = 50,
           .facts = FACT_ENVIRONMENT | FACT_TIER | FACT_KIND);

static const struct event_field deployment_rolled_back[] = {
    DEPLOYMENT,
    FIELD_HASH("from_root", "of what was live", INTO(deployment.manifest_root)),
    FIELD_HASH("to_root", "of what is live again", INTO(deployment.to_root)),
    FIELD_ENUM("cause", "why", INTO(deployment.cause)),
};
static const char *check_rolled_back(const Tally__Event *event)
{
    const Tally__DeploymentRolledBack *back = event->deployment_rolled_back;

    if (memcmp(back->from_root.data, back->to_root.data, 32) != 0) return NULL;
    return "deployment_rolled_back.to_root must be other bytes than from_root";
}
EVENT_TYPE(deployment_rolled_back, "deployment.rolled_back", "an earlier version is live again",
           .subject = SUBJECT_ENDPOINT, .roles = DEPLOYER, .meaning = MEANING_EXECUTE,
           .head = HEAD_CLAIMED, .policy = 51,
           .facts = FACT_ENVIRONMENT | FACT_TIER | FACT_KIND, .check = check_rolled_back);

static const struct event_field deployment_retired[] = {
    DEPLOYMENT,
    FIELD_HASH("manifest_root", "of what was live", INTO(deployment.manifest_root)),
};
EVENT_TYPE(deployment_retired, "deployment.retired", "a version is live no longer",
           .subject = SUBJECT_ENDPOINT, .roles = DEPLOYER, .meaning = MEANING_EXECUTE,
           .head = HEAD_CLAIMED, .policy = 52,
           .facts = FACT_ENVIRONMENT | FACT_TIER | FACT_KIND);

static const struct event_field deployment_observed[] = {
    FIELD_HASH("manifest_root", "of what is live, whether it was deployed or not",
               INTO(deployment.manifest_root)),
    FIELD_SUBJECT("claimed_version", SUBJECT_VERSION, "model/credit-scorer/version/7",
                  "what the endpoint says it is", MAYBE),
    FIELD_ENUM("method", "how it was found out"),
    FIELD_TIME("observed_ms", "1790000000000", "when"),
    SERVING_MODE,
};
EVENT_TYPE(deployment_observed, "deployment.observed", "what somebody saw to be live",
           .subject = SUBJECT_ENDPOINT, .roles = DEPLOYER | AUDITOR, .meaning = MEANING_WITNESS,
           .policy = 53, .facts = FACT_ENVIRONMENT | FACT_TIER | FACT_KIND);

static const struct event_field monitoring_reported[] = {
    FIELD_ENUM("kind", "what was watched", INTO(monitoring.kind)),
    FIELD_ENUM("outcome", "what was found", INTO(monitoring.outcome)),
    FIELD_HASH("manifest_root", "of what was live", INTO(monitoring.manifest_root)),
    FIELD_TIME("from_ms", "1790000000000", "the beginning of the time it is about"),
    FIELD_TIME("to_ms", "1790086400000", "its end; after from_ms"),
    FIELD_HASH("report_digest", "of the report"),
    FIELD_PART("metrics", &event_part_metric, "what was measured", MAYBE, SHOWN),
};
static const char *check_monitoring(const Tally__Event *event)
{
    if (event->monitoring_reported->from_ms < event->monitoring_reported->to_ms) return NULL;
    return "monitoring_reported.to_ms must be after from_ms";
}
EVENT_TYPE(monitoring_reported, "monitoring.reported",
           "what monitoring found in a span of time", .subject = SUBJECT_ENDPOINT,
           .roles = DEPLOYER | EVALUATOR, .policy = 54,
           .facts = FACT_ENVIRONMENT | FACT_TIER | FACT_KIND, .check = check_monitoring);

static const struct event_field incident_opened[] = {
    FIELD_ENUM("severity", "how bad it is", INTO(incident.severity)),
    FIELD_ENUM("kind", "what went wrong"),
    FIELD_SUBJECT("about", SUBJECT_ANY, "endpoint/scoring-eu", "what it concerns", MAYBE,
                  INTO(incident.about)),
    FIELD_TIME("occurred_ms", "1790000000000", "when it happened; 0: not known", MAYBE),
    FIELD_HASH("report_digest", "of the report", MAYBE),
};
EVENT_TYPE(incident_opened, "incident.opened", "something went wrong",
           .subject = SUBJECT_INCIDENT,
           .roles = AUTHOR | EVALUATOR | APPROVER | DEPLOYER | AUDITOR, .need = NEED_NEW,
           .head = HEAD_MOVES, .effect = EFFECT_REGISTERS, .policy = 55,
           .facts = FACT_ENVIRONMENT | FACT_TIER);

static const struct event_field incident_updated[] = {
    FIELD_ENUM("severity", "how bad it is, as known now", INTO(incident.severity)),
    FIELD_ENUM("status", "what is done"),
    FIELD_HASH("report_digest", "of the report", MAYBE),
};
EVENT_TYPE(incident_updated, "incident.updated", "what is known or done about an incident",
           .subject = SUBJECT_INCIDENT,
           .roles = AUTHOR | EVALUATOR | APPROVER | DEPLOYER | AUDITOR, .need = NEED_LIVE,
           .head = HEAD_MOVES, .policy = 56, .facts = FACT_ENVIRONMENT | FACT_TIER);

static const struct event_field incident_closed[] = {
    FIELD_ENUM("resolution", "how it ended"),
    FIELD_HASH("report_digest", "of the report"),
};
EVENT_TYPE(incident_closed, "incident.closed", "how an incident ended",
           .subject = SUBJECT_INCIDENT, .roles = APPROVER | AUDITOR, .need = NEED_LIVE,
           .head = HEAD_MOVES, .effect = EFFECT_ENDS, .policy = 57,
           .facts = FACT_ENVIRONMENT | FACT_TIER);

static const struct event_field oplog_anchored[] = {
    FIELD_SEGMENT("kind", "inference", "which log"),
    FIELD_HASH("root", "of the segment"),
    FIELD_TIME("from_ms", "1790000000000", "the time of its first entry"),
    FIELD_TIME("to_ms", "1790003600000", "its end; after from_ms"),
    FIELD_NUMBER("entries_count", 1, 0, "9120", "how many entries"),
    FIELD_HASH("previous_root", "of the segment before; absent in the first", MAYBE),
};
static const char *check_oplog(const Tally__Event *event)
{
    if (event->oplog_anchored->from_ms < event->oplog_anchored->to_ms) return NULL;
    return "oplog_anchored.to_ms must be after from_ms";
}
EVENT_TYPE(oplog_anchored, "oplog.anchored",
           "a segment of an operational log is pinned to its bytes",
           .subject = SUBJECT_ENDPOINT, .roles = DEPLOYER, .meaning = MEANING_WITNESS,
           .policy = 58, .facts = FACT_ENVIRONMENT, .check = check_oplog);

static const struct event_field version_deprecated[] = {
    VERSION_BYTES,
    FIELD_ENUM("cause", "why"),
    FIELD_SUBJECT("successor", SUBJECT_VERSION, "model/credit-scorer/version/8",
                  "what takes its place", MAYBE, INTO(bytes_changed.named)),
};
static const char *check_deprecated(const Tally__Event *event)
{
    if (strcmp(event->version_deprecated->successor, event->subject) != 0) return NULL;
    return "version_deprecated.successor must be another version";
}
EVENT_TYPE(version_deprecated, "version.deprecated",
           "a version should not be used for anything new", .subject = SUBJECT_VERSION,
           .roles = AUTHOR, .need = NEED_LIVE, .head = HEAD_MOVES, .policy = 59,
           .facts = FACT_ENVIRONMENT | FACT_TIER | FACT_KIND, .check = check_deprecated);

static const struct event_field version_quarantined[] = {
    FIELD_HASH("manifest_root", "of the bytes, whatever name they have",
               INTO(bytes_changed.manifest_root)),
    FIELD_ENUM("cause", "why"),
    INCIDENT,
};
EVENT_TYPE(version_quarantined, "version.quarantined",
           "the bytes of a version may not be used until they are released",
           .subject = SUBJECT_VERSION, .roles = EVALUATOR | APPROVER | AUDITOR,
           .head = HEAD_MOVES, .policy = 60, .facts = FACT_ENVIRONMENT | FACT_TIER | FACT_KIND);

static const struct event_field version_released[] = {
    VERSION_BYTES,
    FIELD_HASH("quarantine", "the event that it ends", INTO(bytes_changed.quarantine)),
    FIELD_HASH("report_digest", "of the report: why they may be used again"),
};
EVENT_TYPE(version_released, "version.released", "the end of a quarantine",
           .subject = SUBJECT_VERSION, .roles = APPROVER, .head = HEAD_MOVES, .policy = 61,
           .facts = FACT_ENVIRONMENT | FACT_TIER | FACT_KIND);

static const struct event_field version_revoked[] = {
    FIELD_HASH("manifest_root", "of the bytes, whatever name they have",
               INTO(bytes_changed.manifest_root)),
    FIELD_ENUM("cause", "why"),
    INCIDENT,
};
EVENT_TYPE(version_revoked, "version.revoked", "the bytes of a version may never be used again",
           .subject = SUBJECT_VERSION, .roles = APPROVER, .head = HEAD_CLAIMED,
           .effect = EFFECT_ENDS, .policy = 62,
           .facts = FACT_ENVIRONMENT | FACT_TIER | FACT_KIND);

static const struct event_field version_retired[] = {
    VERSION_BYTES,
    FIELD_ENUM("cause", "why"),
};
EVENT_TYPE(version_retired, "version.retired", "a version is used no more",
           .subject = SUBJECT_VERSION, .roles = AUTHOR, .need = NEED_LIVE, .head = HEAD_CLAIMED,
           .effect = EFFECT_ENDS, .policy = 63,
           .facts = FACT_ENVIRONMENT | FACT_TIER | FACT_KIND);

static const struct event_field correction_recorded[] = {
    FIELD_TEXT("field", "evaluation_recorded.metrics",
               "what was wrong; 'set_aside': what it says against bytes, by two persons",
               INTO(correction_recorded.field)),
    FIELD_HASH("digest", "of the correct statement"),
};
EVENT_TYPE(correction_recorded, "correction.recorded",
           "an event of the subject said what is not so", .subject = SUBJECT_ANY,
           .roles = ADMIN | AUTHOR | EVALUATOR | APPROVER | DEPLOYER | AUDITOR, .policy = 64,
           .refs = {REF(REL_CORRECTS, REF_REQUIRED | REF_ONCE | REF_SAME_SUBJECT,
                        "the event that said it", 0)});

static const struct event_field annotation_added[] = {
    FIELD_SEGMENT("kind", "note", "what the note is"),
    FIELD_HASH("digest", "of the note"),
};
EVENT_TYPE(annotation_added, "annotation.added",
           "a note about a subject, kept off the ledger, is committed to",
           .subject = SUBJECT_ANY, .roles = AUTHOR | EVALUATOR | APPROVER | DEPLOYER | AUDITOR,
           .need = NEED_NOTHING, .policy = 65);

static const struct event_field erasure_requested[] = {
    FIELD_HASH("target", "the event that committed to it", INTO(erasure.event)),
    FIELD_HASH("commitments", "what shall be destroyed, ascending", SORTED,
               INTO_LIST(erasure.commitments)),
    FIELD_ENUM("ground", "why it must be"),
    FIELD_TIME("due_ms", "1800000000000", "until when; ledger time", INTO(erasure.due_ms)),
};
EVENT_TYPE(erasure_requested, "erasure.requested",
           "something that is kept off the ledger has to be destroyed", .subject = SUBJECT_ANY,
           .roles = AUTHOR | AUDITOR | ADMIN, .policy = 66);

static const struct event_field erasure_executed[] = {
    FIELD_HASH("request", "the erasure.requested", INTO(erasure.event)),
    FIELD_HASH("commitments", "what is destroyed, ascending", SORTED,
               INTO_LIST(erasure.commitments)),
    FIELD_ENUM("method", "how"),
    FIELD_HASH("protocol_digest", "of the protocol", MAYBE),
};
EVENT_TYPE(erasure_executed, "erasure.executed",
           "something that was kept off the ledger is destroyed", .subject = SUBJECT_ANY,
           .roles = AUTHOR | ADMIN, .meaning = MEANING_EXECUTE, .policy = 67);

static const struct event_field hold_placed[] = {
    FIELD_SCOPE("scope", "model/credit-scorer", "the first segments of the subjects it is for",
                INTO(hold_placed.scope)),
    FIELD_ENUM("authority", "who asked for it"),
    FIELD_HASH("order_digest", "of the order"),
    FIELD_TIME("until_ms", "1924992000000", "ledger time; 0: until it is released", MAYBE,
               INTO(hold_placed.until_ms)),
};
EVENT_TYPE(hold_placed, "hold.placed", "nothing in a scope may be destroyed",
           .subject = SUBJECT_HOLD, .roles = AUDITOR | ADMIN, .need = NEED_NEW,
           .head = HEAD_MOVES, .effect = EFFECT_REGISTERS, .policy = 68);

static const struct event_field hold_released[] = {
    FIELD_HASH("order_digest", "of what ends it"),
};
EVENT_TYPE(hold_released, "hold.released", "the end of a hold", .subject = SUBJECT_HOLD,
           .roles = AUDITOR | ADMIN, .need = NEED_LIVE, .head = HEAD_MOVES,
           .effect = EFFECT_ENDS, .policy = 69);

static const struct event_field retention_set[] = {
    FIELD_ENUM("retention", "the class", INTO(retention_set.retention)),
    FIELD_ENUM("data_class", "what the data are", MAYBE, INTO(retention_set.data_class)),
    FIELD_TIME("keep_until_ms", "1924992000000", "0: as the class says", MAYBE,
               INTO(retention_set.keep_until_ms)),
};
EVENT_TYPE(retention_set, "retention.set",
           "how long what is committed to under a subject is kept", .subject = SUBJECT_ANY,
           .roles = ADMIN, .policy = 70);
