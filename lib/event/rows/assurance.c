/* Types of events: what is known of a version, and its approval. */
#include <string.h>

#include "event.pb-c.h"
#include "event/rows/rows.h"

static const struct event_field evaluation_retracted[] = {
    FIELD_ENUM("cause", "why"),
};
EVENT_TYPE(evaluation_retracted, "evaluation.retracted", "an evaluation counts no longer",
           .subject = SUBJECT_VERSION, .roles = EVALUATOR, .effect = EFFECT_RETRACTS,
           .policy = 38, .facts = FACT_TIER | FACT_KIND,
           .refs = {REF(REL_CORRECTS, REF_REQUIRED | REF_ONCE | REF_SAME_SUBJECT,
                        "the evaluation", EVENT_EVALUATION_RECORDED)});

static const struct event_field evaluation_recorded[] = {
    FIELD_ENUM("category", "what was tested", INTO(judged.kind)),
    FIELD_SEGMENT("suite", "fairness-de-1", "the name of the tests", INTO(judged.suite)),
    FIELD_HASH("suite_digest", "of the tests", INTO(judged.suite_digest)),
    FIELD_ENUM("result", "what came out", INTO(judged.verdict)),
    FIELD_PART("metrics", &event_part_metric, "what was measured", MAYBE, SHOWN),
    FIELD_HASH("manifest_root", "of the bytes that were tested: those of the version",
               INTO(judged.manifest_root)),
};
EVENT_TYPE(evaluation_recorded, "evaluation.recorded", "a version was evaluated",
           .subject = SUBJECT_VERSION, .roles = EVALUATOR, .policy = 39,
           .facts = FACT_TIER | FACT_KIND,
           .refs = {REF(REL_TESTED_ON, 0, "a data set that it was tested on",
                        EVENT_DATASET_REGISTERED),
                    REF(REL_EVALUATES, REF_PINNED, "the registration of the version",
                        EVENT_VERSION_REGISTERED)});

static const struct event_field risk_assessed[] = {
    FIELD_ENUM("tier", "how much can go wrong", INTO(judged.tier)),
    FIELD_ENUM("substantial_modification", "whether it is one of the base"),
    FIELD_HASH("manifest_root", "of the bytes that were assessed: those of the version",
               INTO(judged.manifest_root)),
    FIELD_HASH("report_digest", "of the report"),
    FIELD_NUMBER("compute_ratio_ppm", 0, 0, "1500",
                 "compute of the run to that of the base's training, in millionths"),
    FIELD_NUMBER("cumulative_ratio_ppm", 0, 0, "4200", "of all runs since the base"),
};
EVENT_TYPE(risk_assessed, "risk.assessed",
           "the risk of a version, and whether it is a substantial modification",
           .subject = SUBJECT_VERSION, .roles = EVALUATOR, .policy = 40,
           .facts = FACT_TIER | FACT_KIND,
           .refs = {REF(REL_EVALUATES, REF_PINNED, "the registration of the version",
                        EVENT_VERSION_REGISTERED)});

static const struct event_field approval_requested[] = {
    FIELD_SEGMENT("environment", "production", "where it shall go", INTO(environment)),
    FIELD_HASH("manifest_root", "of the bytes that are asked for",
               INTO(transition.manifest_root)),
    FIELD_SEGMENT("from_stage", "registered", "the stage it has", INTO(transition.from_stage)),
    FIELD_SEGMENT("to_stage", "approved", "the stage it shall have", INTO(transition.to_stage)),
    FIELD_HASH("evidence", "the events that approvers judge by, ascending", MAYBE, SORTED,
               SHOWN, INTO_LIST(transition.named)),
    FIELD_HASH("policy_digest", "the policy it was made under", MAYBE,
               INTO(transition.policy_digest)),
    FIELD_TIME("expires_ms", "1800000000000", "ledger time; 0: never", MAYBE,
               INTO(transition.expires_ms)),
};
static const char *check_requested(const Tally__Event *event)
{
    const Tally__ApprovalRequested *requested = event->approval_requested;

    if (strcmp(requested->from_stage, requested->to_stage) != 0) return NULL;
    return "approval_requested.to_stage must be another stage than from_stage";
}
EVENT_TYPE(approval_requested, "approval.requested",
           "somebody asks for approvals of a version in an environment",
           .subject = SUBJECT_VERSION, .roles = AUTHOR | DEPLOYER, .need = NEED_LIVE,
           .policy = 41, .facts = FACT_ENVIRONMENT | FACT_TIER | FACT_KIND,
           .check = check_requested);

static const struct event_field approval_granted[] = {
    FIELD_SEGMENT("environment", "production", "where it may go", INTO(environment)),
    FIELD_HASH("manifest_root", "of the bytes that are approved: those of the version",
               INTO(transition.manifest_root)),
    FIELD_SEGMENT("from_stage", "registered", "the stage it has", INTO(transition.from_stage)),
    FIELD_SEGMENT("to_stage", "approved", "the stage it may have", INTO(transition.to_stage)),
    FIELD_HASH("policy_digest", "the policy that was seen", MAYBE,
               INTO(transition.policy_digest)),
    FIELD_HASH("request", "the approval.requested", MAYBE, INTO(transition.request)),
};
EVENT_TYPE(approval_granted, "approval.granted", "a version is approved for an environment",
           .subject = SUBJECT_VERSION, .roles = APPROVER, .meaning = MEANING_APPROVE,
           .policy = 42, .facts = FACT_ENVIRONMENT | FACT_TIER | FACT_KIND,
           .refs = {REF(REL_APPROVES, REF_PINNED, "the registration of the version",
                        EVENT_VERSION_REGISTERED)});

static const struct event_field approval_rejected[] = {
    FIELD_HASH("request", "the approval.requested", INTO(transition.request)),
    FIELD_HASH("manifest_root", "of the bytes that are rejected",
               INTO(transition.manifest_root)),
    FIELD_ENUM("cause", "why", INTO(transition.cause)),
};
EVENT_TYPE(approval_rejected, "approval.rejected", "a request is rejected; that ends it",
           .subject = SUBJECT_VERSION, .roles = APPROVER, .meaning = MEANING_APPROVE,
           .policy = 43, .facts = FACT_ENVIRONMENT | FACT_TIER | FACT_KIND);

static const struct event_field approval_withdrawn[] = {
    FIELD_HASH("withdrawn", "the approval or the request", INTO(transition.request)),
};
EVENT_TYPE(approval_withdrawn, "approval.withdrawn", "a request or an approval is taken back",
           .subject = SUBJECT_VERSION, .roles = AUTHOR | APPROVER | DEPLOYER, .policy = 44,
           .facts = FACT_ENVIRONMENT | FACT_TIER | FACT_KIND);

static const struct event_field stage_transitioned[] = {
    FIELD_SEGMENT("environment", "production", "where", INTO(environment)),
    FIELD_HASH("manifest_root", "of the bytes", INTO(transition.manifest_root)),
    FIELD_SEGMENT("from_stage", "registered", "the stage it had", INTO(transition.from_stage)),
    FIELD_SEGMENT("to_stage", "approved", "the stage it has from now on",
                  INTO(transition.to_stage)),
    FIELD_HASH("request", "the approval.requested", MAYBE, INTO(transition.request)),
    FIELD_HASH("approvals", "the approvals it relies on, ascending", MAYBE, SORTED, SHOWN,
               INTO_LIST(transition.named)),
    FIELD_HASH("policy_digest", "the policy that allows it", INTO(transition.policy_digest)),
};
static const char *check_transition(const Tally__Event *event)
{
    const Tally__StageTransitioned *moved = event->stage_transitioned;

    if (strcmp(moved->from_stage, moved->to_stage) != 0) return NULL;
    return "stage_transitioned.to_stage must be another stage than from_stage";
}
EVENT_TYPE(stage_transitioned, "stage.transitioned",
           "a version is in another stage in an environment", .subject = SUBJECT_VERSION,
           .roles = APPROVER | DEPLOYER, .meaning = MEANING_EXECUTE, .need = NEED_LIVE,
           .head = HEAD_CLAIMED, .policy = 45,
           .facts = FACT_ENVIRONMENT | FACT_TIER | FACT_KIND, .check = check_transition);

static const struct event_field alias_set[] = {
    FIELD_SEGMENT("alias", "champion", "the name", INTO(alias.alias)),
    FIELD_SEGMENT("environment", "production", "where it is used", MAYBE, INTO(environment)),
    FIELD_SUBJECT("version", SUBJECT_VERSION, "model/credit-scorer/version/7",
                  "where it points from now on", INTO(alias.version)),
    FIELD_HASH("new_root", "of that version", INTO(alias.new_root)),
    FIELD_HASH("old_root", "of the version it pointed to; absent when it is new", MAYBE,
               INTO(alias.old_root)),
};
static const char *check_alias(const Tally__Event *event)
{
    const Tally__AliasSet *set = event->alias_set;
    const size_t size = strlen(event->subject);

    if (strncmp(set->version, event->subject, size) != 0 || set->version[size] != '/') {
        return "alias_set.version must be a version of the model that is the subject";
    }
    if (set->old_root.len > 0 && memcmp(set->old_root.data, set->new_root.data, 32) == 0) {
        return "alias_set.new_root must not be the old_root: it would change nothing";
    }
    return NULL;
}
EVENT_TYPE(alias_set, "alias.set", "a name points to another version", .subject = SUBJECT_MODEL,
           .roles = AUTHOR | DEPLOYER, .meaning = MEANING_EXECUTE, .need = NEED_LIVE,
           .head = HEAD_CLAIMED, .policy = 46,
           .facts = FACT_ENVIRONMENT | FACT_TIER | FACT_KIND, .check = check_alias);

static const struct event_field alias_removed[] = {
    FIELD_SEGMENT("alias", "champion", "the name", INTO(alias.alias)),
    FIELD_SEGMENT("environment", "production", "where it is used", MAYBE, INTO(environment)),
    FIELD_HASH("old_root", "of the version it pointed to", INTO(alias.old_root)),
};
EVENT_TYPE(alias_removed, "alias.removed", "a name points to nothing any more",
           .subject = SUBJECT_MODEL, .roles = AUTHOR | DEPLOYER, .meaning = MEANING_EXECUTE,
           .head = HEAD_CLAIMED, .policy = 47,
           .facts = FACT_ENVIRONMENT | FACT_TIER | FACT_KIND);
