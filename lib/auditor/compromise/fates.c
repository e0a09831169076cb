/* The rows follow "Compromised keys" in docs/spec/rules.md, and docs/reference/undo.md. */
#include "auditor/compromise/fates.h"

#include "base/count.h"
#include "base/text/text.h"
#include "formats/event/feature.h"

#define OVERRIDE "tally override --subject={subject} --event={index} --file=FILE"
#define RETRACT  "tally retract --subject={subject} --file=FILE"
#define SUSPEND  "tally principal suspend --principal={name} --cause=compromise"
#define PUBLISH  "tally policy publish --policy={name} --file=POLICY"
#define WITHDRAW "tally withdraw --version={name} --approval --environment={environment}"
#define UNDEPLOY "tally deploy retire --endpoint={name} --root={root}"
#define REDEPLOY "tally deploy start {old.version} --endpoint={name}"
#define OBSERVE                                                                                \
    "tally observe --endpoint={name} --root={root} "                                           \
    "--stopped[ --replica={replica}]"
#define SET_TIER  "tally model update --model={name} --risk-tier={old.risk_tier}"
#define SET_OWNER "tally model update --model={name} --owner={old.owner}"
#define ALIAS     "alias {alias} {environment}"
#define ROLE      "role {role} {scope}"

const enum event_type fates_earlier_types[] = {EVENT_MODEL_CREATED,      EVENT_MODEL_UPDATED,
                                               EVENT_INCIDENT_OPENED,    EVENT_INCIDENT_UPDATED,
                                               EVENT_PRINCIPAL_UPDATED,  EVENT_ROLE_GRANTED,
                                               EVENT_ALIAS_SET,          EVENT_HOLD_PLACED,
                                               EVENT_DEPLOYMENT_STARTED, 0};

const struct fate fates[] = {
    /* ---- the ledger and its policy ---- */
    {.type = EVENT_LEDGER_GENESIS, FATE_INERT},
    {.type = EVENT_LEDGER_RECOVERED, FATE_INERT},
    {.type = EVENT_ROOT_ROTATED, FATE_INERT},
    {.type = EVENT_AUDIT_EXPORTED, FATE_INERT},
    {EVENT_LEDGER_MEMBER_CHANGED, .when = CASE_NEW_MEMBER,
     .effect = "the node {member} is a member", .repair = "tally cluster remove {member}",
     .slot = "member {member}"},
    {EVENT_LEDGER_MEMBER_CHANGED, .effect = "the node {member} is moved or removed",
     .slot = "member {member}"},
    {EVENT_LEDGER_UPGRADED, .effect = "the feature level is raised"},
    {EVENT_RECOVERY_ACKNOWLEDGED, .effect = "the losses of a recovery count as acknowledged"},
    {EVENT_READING_CHANGED, .effect = "it decides who can read the ledger",
     .repair = "tally reader restrict --authority=DIR", .slot = "reading"},
    {EVENT_READER_REVOKED, .effect = "a reader certificate is revoked"},
    {EVENT_POLICY_PUBLISHED, .when = CASE_FIRST,
     .effect = "{subject} is the first policy, so no other takes its place", .repair = PUBLISH,
     .slot = "policy"},
    {EVENT_POLICY_PUBLISHED, FATE_CANCELLED, .effect = "{subject} is published",
     .repair = PUBLISH, .slot = "policy"},

    /* ---- people, keys and emergencies ---- */
    {EVENT_ORGANISATION_REGISTERED, .effect = "{subject} is registered"},
    {EVENT_PRINCIPAL_REGISTERED, FATE_CANCELLED, .effect = "{subject} is registered",
     .repair = SUSPEND, .slot = "active"},
    {EVENT_PRINCIPAL_UPDATED, .when = CASE_RESPONSIBLE,
     .effect = "{responsible} is responsible for {subject}",
     .repair = "tally principal update --principal={name} --responsible={old.responsible}",
     .slot = "details", .topic = "details"},
    {EVENT_PRINCIPAL_UPDATED, FATE_CANCELLED,
     .effect = "it sets the unit and the site of {subject}", .slot = "details"},
    {EVENT_PRINCIPAL_NAMED, FATE_INERT, .when = CASE_OWN_KEY},
    {EVENT_PRINCIPAL_NAMED, .effect = "it sets the name of {subject}",
     .repair = "tally principal name --principal={name} --name=NAME", .slot = "name"},
    {EVENT_PRINCIPAL_SUSPENDED, FATE_INERT, .when = CASE_ENDS_FORGERY},
    {EVENT_PRINCIPAL_SUSPENDED, .effect = "{subject} is suspended",
     .repair = "tally principal reinstate --principal={name}", .slot = "suspension",
     .ends = {"active"}},
    {EVENT_PRINCIPAL_REINSTATED, FATE_CANCELLED, .effect = "{subject} is reinstated",
     .repair = SUSPEND, .slot = "suspension"},
    {EVENT_KEY_ENROLLED, FATE_CANCELLED, .effect = "{subject} has the key",
     .repair = "tally key revoke --principal={name} --public-key={key}", .slot = "key {key}",
     .ends = {"revoked *"}},
    {EVENT_KEY_ROTATED, FATE_CANCELLED, .effect = "{subject} has the key",
     .repair = "tally key revoke --principal={name} --public-key={key}", .slot = "key {key}"},
    {EVENT_KEY_REVOKED, .effect = "a key of {subject} is revoked",
     .repair = "tally key enrol --principal={name} --public-key=FILE.pub",
     .slot = "revoked {key}", .ends = {"key {key}"}},
    {EVENT_ROLE_GRANTED, FATE_CANCELLED,
     .effect = "{subject} has the role {role}[ for {scope}]",
     .repair = "tally role revoke --principal={name} --role={role}[ --scope={scope}]",
     .slot = ROLE, .topic = ROLE},
    {EVENT_ROLE_REVOKED, FATE_INERT, .when = CASE_ENDS_FORGERY},
    {EVENT_ROLE_REVOKED, .effect = "{subject} has lost the role {role}[ for {scope}]",
     .repair = "tally role grant --principal={name} --role={role}[ --scope={scope}]"
               "[ --expires={old.expires}]",
     .slot = ROLE, .topic = ROLE},
    {EVENT_DELEGATION_GRANTED, FATE_CANCELLED, .effect = "{subject} has a delegation",
     .repair = "tally delegation revoke --principal={name} --delegation={hash}",
     .ends = {"undelegated *"}},
    {EVENT_DELEGATION_REVOKED, .effect = "a delegation to {subject} is revoked",
     .repair = "tally delegation grant --principal={name} --scope=SCOPE --events=TYPES "
               "--expires=TIME",
     .slot = "undelegated {index}"},
    {EVENT_BREAKGLASS_OPENED, .effect = "an emergency in {environment} is not closed",
     .repair = "tally breakglass close --incident={name} --opening={hash}"},
    {EVENT_BREAKGLASS_CLOSED, .effect = "an emergency of {subject} is closed"},
    {EVENT_BREAKGLASS_REVIEWED, .effect = "an emergency of {subject} counts as reviewed"},

    /* ---- models and their inputs ---- */
    {EVENT_BASE_MODEL_REGISTERED,
     .effect = "{subject} is registered, with its files and its licence", .repair = RETRACT,
     .late_repair = "tally base status --base={name} --status=revoked",
     .slot = "registration revoked"},
    {EVENT_DATASET_REGISTERED,
     .effect = "{subject} is registered, with its files, licence and class", .repair = RETRACT,
     .late_repair = "tally dataset withdraw --dataset={name} --scope=all",
     .slot = "registration all"},
    {EVENT_VERSION_REGISTERED,
     .effect = "{subject} is registered, with its files and its inputs", .repair = RETRACT,
     .late_repair = "tally retire --version={name} --cause=integrity", .slot = "registration"},
    {EVENT_CODE_REGISTERED, .effect = "{subject} is registered, with its files"},
    {EVENT_MODEL_CREATED, .when = CASE_TIER,
     .effect = "{subject} has the risk tier {risk_tier}", .repair = SET_TIER,
     .slot = "risk_tier", .topic = "tier"},
    {EVENT_MODEL_CREATED, .when = CASE_OWNER, .effect = "{subject} has the owner {owner}",
     .repair = SET_OWNER, .slot = "owner", .topic = "owner"},
    {EVENT_MODEL_UPDATED, .when = CASE_TIER,
     .effect = "{subject} has the risk tier {risk_tier}[ (before: {old.risk_tier})]",
     .repair = SET_TIER, .slot = "risk_tier", .topic = "tier"},
    {EVENT_MODEL_UPDATED, .when = CASE_OWNER,
     .effect = "{subject} has the owner {owner}[ (before: {old.owner})]", .repair = SET_OWNER,
     .slot = "owner", .topic = "owner"},
    {EVENT_MODEL_ARCHIVED, .effect = "{subject} is archived", .ends = {"risk_tier", "owner"}},
    {.type = EVENT_CHANGE_REQUESTED, FATE_INERT},
    {EVENT_RUN_STARTED, .effect = "it states the inputs of {subject}", .slot = "run"},
    {EVENT_RUN_COMPLETED, .effect = "it states the output of {subject}"},
    {EVENT_RUN_FAILED, .effect = "{subject} has failed", .ends = {"run"}},

    /* ---- results and approvals ---- */
    {EVENT_EVALUATION_RECORDED, .when = CASE_FAILURE,
     .effect = "{subject} has failed the suite {suite}", .repair = OVERRIDE},
    {EVENT_EVALUATION_RECORDED, FATE_CANCELLED,
     .effect = "{subject} has a result of the suite {suite}",
     .repair = "tally evaluate retract --version={name} --event={index} --cause=integrity"},
    {EVENT_ATTESTATION_ATTACHED, .when = CASE_FAILURE,
     .effect = "{subject} has a failed attestation", .repair = OVERRIDE},
    {EVENT_ATTESTATION_ATTACHED, FATE_CANCELLED, .effect = "{subject} has an attestation"},
    {EVENT_EVALUATION_RETRACTED, FATE_CANCELLED, CASE_FAILURE,
     FEATURE_LEVEL(FEATURE_COMPROMISE_REACHES_DECISIONS),
     .effect = "a failure of {subject} is retracted"},
    {EVENT_EVALUATION_RETRACTED, .effect = "a result of {subject} is retracted"},
    {EVENT_ATTESTATION_RETRACTED, FATE_CANCELLED, CASE_FAILURE,
     FEATURE_LEVEL(FEATURE_COMPROMISE_REACHES_DECISIONS),
     .effect = "a failed attestation of {subject} is retracted"},
    {EVENT_ATTESTATION_RETRACTED, .effect = "an attestation of {subject} is retracted"},
    {EVENT_RISK_ASSESSED, .effect = "{subject} is assessed with the risk tier {tier}",
     .repair = OVERRIDE},
    {EVENT_APPROVAL_REQUESTED, .effect = "{subject} is requested for {environment}",
     .repair = "tally withdraw --version={name} --event={hash}",
     .slot = "pending {environment} {index}", .ends = {"withdrawal *"}},
    {EVENT_APPROVAL_GRANTED, FATE_CANCELLED, .effect = "{subject} has a vote",
     .slot = "pending {environment} {index}"},
    {EVENT_APPROVAL_REJECTED, .effect = "a request for {subject} is rejected",
     .repair = OVERRIDE},
    {EVENT_APPROVAL_WITHDRAWN,
     .effect = "a vote, a request or an approval of {subject} is withdrawn",
     .repair = "tally request --version={name} --environment={environment}",
     .slot = "withdrawal {index}"},
    {.type = EVENT_APPROVAL_COMMENTED, FATE_INERT},
    {EVENT_STAGE_TRANSITIONED, .when = CASE_LOWERED_TIER,
     .effect = "{subject} was approved for {environment} under a lowered risk tier",
     .repair = WITHDRAW, .slot = "approval {environment}", .ends = {"pending {environment} *"}},
    {EVENT_STAGE_TRANSITIONED, FATE_CANCELLED,
     .level = FEATURE_LEVEL(FEATURE_COMPROMISE_REACHES_DECISIONS),
     .effect = "{subject} is approved for {environment}", .repair = WITHDRAW,
     .slot = "approval {environment}", .ends = {"pending {environment} *"}},
    {EVENT_RECIPE_PROPOSED, .effect = "it states the terms of {subject}",
     .repair = "tally recipe withdraw --recipe={name}"},
    {EVENT_RECIPE_APPROVED, FATE_CANCELLED, .effect = "{subject} has an approval",
     .repair = "tally recipe withdraw --recipe={name}"},
    {EVENT_RECIPE_WITHDRAWN, .effect = "{subject} is withdrawn", .ends = {"*"}},

    /* ---- deployments and incidents ---- */
    {EVENT_ENVIRONMENT_REGISTERED, .effect = "{subject} has the kind {kind}",
     .repair = "tally correct --subject={subject} --kind=KIND --file=FILE",
     .slot = "corrected --kind=KIND"},
    {EVENT_ENDPOINT_REGISTERED, .effect = "{subject} belongs to {environment}"},
    {EVENT_ALIAS_SET, .effect = "the alias {alias} points to {version}",
     .repair = "tally alias remove --model={name} --alias={alias}"
               "[ --environment={environment}]",
     .slot = ALIAS, .topic = ALIAS},
    {EVENT_ALIAS_REMOVED, .effect = "the alias {alias} of {subject} is removed",
     .repair = "tally alias set {old.version} --model={name} --alias={alias}"
               "[ --environment={environment}]",
     .slot = ALIAS, .topic = ALIAS},
    {EVENT_DEPLOYMENT_STARTED, .effect = "{version} is being rolled out at {subject}",
     .repair = "tally deploy fail --endpoint={name} --deployment={deployment} "
               "--cause=cancelled",
     .slot = "rollout {deployment}", .ends = {"removed {root}"}, .topic = "{root}"},
    {EVENT_DEPLOYMENT_ACTIVATED, .when = CASE_BESIDE,
     .effect = "{old.version} is live at {subject}", .repair = UNDEPLOY, .slot = "live {root}",
     .ends = {"rollout {deployment}"}, .topic = "{root}"},
    {EVENT_DEPLOYMENT_ACTIVATED, .effect = "{old.version} is live at {subject}",
     .repair = UNDEPLOY, .slot = "live {root}",
     .ends = {"rollout {deployment}", "live *", "removed *", "seen/ *"}, .topic = "{root}"},
    {EVENT_DEPLOYMENT_FAILED, .effect = "a rollout at {subject} has failed",
     .slot = "removed {deployment}", .ends = {"rollout {deployment}"}},
    {EVENT_DEPLOYMENT_ROLLED_BACK, .when = CASE_ROLLBACK_STOP,
     .effect = "{subject} is rolled back[ from {old.version}], which stops earlier approvals",
     .repair = OVERRIDE, .ends = {"live {root}"}, .topic = "{root}"},
    {EVENT_DEPLOYMENT_ROLLED_BACK, .effect = "{subject} is rolled back[ from {old.version}]",
     .repair = REDEPLOY, .slot = "removed {root}", .ends = {"live {root}"}, .topic = "{root}"},
    {EVENT_DEPLOYMENT_RETIRED,
     .effect = "a deployment[ of {old.version}] at {subject} is retired", .repair = REDEPLOY,
     .slot = "removed {root}", .ends = {"live {root}", "seen/ {root}"}, .topic = "{root}"},
    {EVENT_DEPLOYMENT_OBSERVED, .when = CASE_STOPPED,
     .effect = "it states that an artifact has stopped at {subject}",
     .slot = "seen/[{replica}] {root}", .ends = {"seen/[{replica}] [{root}]*"}},
    {EVENT_DEPLOYMENT_OBSERVED, .when = CASE_BESIDE,
     .effect = "it states what {subject} serves", .repair = OBSERVE,
     .slot = "seen/[{replica}] {root}"},
    {EVENT_DEPLOYMENT_OBSERVED, .effect = "it states what {subject} serves", .repair = OBSERVE,
     .slot = "seen/[{replica}] {root}", .ends = {"seen/[{replica}] *"}},
    {EVENT_MONITORING_REPORTED, .when = CASE_FAILURE,
     .effect = "a breach is reported for {subject}"},
    {EVENT_MONITORING_REPORTED, .effect = "it is the newest report on {kind} at {subject}",
     .repair = "tally monitor --endpoint={name} --root={root} --kind={kind} "
               "--outcome=OUTCOME --from=START --report=FILE",
     .slot = "report {kind} {root}"},
    {.type = EVENT_OPLOG_ANCHORED, FATE_INERT},
    {EVENT_INCIDENT_OPENED, .effect = "{subject}[ about {about}] is open",
     .repair = "tally incident close --incident={name} --resolution=unfounded "
               "--report=FILE",
     .slot = "open", .topic = "incident"},
    {EVENT_INCIDENT_UPDATED,
     .effect = "{subject} has the status {status}[ and the severity {severity}]",
     .repair = "tally incident update --incident={name} --severity={old.severity} "
               "--status=investigated",
     .slot = "status", .topic = "incident"},
    {EVENT_INCIDENT_CLOSED, .effect = "{subject}[ about {old.about}] is closed",
     .repair = "tally incident open --incident={successor} --severity={old.severity} "
               "--kind={old.kind}[ --about={old.about}]",
     .ends = {"open", "status"}, .topic = "incident", .has_successor = true},

    /* ---- findings and corrections ---- */
    {EVENT_VERSION_QUARANTINED, .effect = "{subject} is in quarantine",
     .repair = "tally release --version={name} --quarantine={hash} --report=FILE",
     .ends = {"release *"}},
    {EVENT_DATASET_QUARANTINED, .effect = "{subject} is in quarantine",
     .repair = "tally dataset release --dataset={name} --quarantine={hash} --report=FILE",
     .ends = {"release *"}},
    {EVENT_VERSION_RELEASED, FATE_CANCELLED,
     .level = FEATURE_LEVEL(FEATURE_COMPROMISE_UNDOES_RELEASES),
     .effect = "{subject} is released from quarantine",
     .repair = "tally quarantine --version={name} --cause=integrity",
     .slot = "release {index}"},
    {EVENT_DATASET_RELEASED, FATE_CANCELLED,
     .level = FEATURE_LEVEL(FEATURE_COMPROMISE_UNDOES_RELEASES),
     .effect = "{subject} is released from quarantine",
     .repair = "tally dataset quarantine --dataset={name} --cause=integrity",
     .slot = "release {index}"},
    {EVENT_DATASET_CONSENT_WITHDRAWN, .effect = "{subject} is withdrawn",
     .repair = OVERRIDE " --entirely", .ends = {"registration {scope}"}},
    {EVENT_BASE_MODEL_STATUS, .when = CASE_QUARANTINE, .effect = "{subject} is in quarantine",
     .repair = "tally base status --base={name} --status=released --quarantine={hash}",
     .ends = {"release *"}},
    {EVENT_BASE_MODEL_STATUS, FATE_CANCELLED, CASE_RELEASE,
     .effect = "{subject} is released from quarantine",
     .repair = "tally base status --base={name} --status=quarantined --cause=integrity",
     .slot = "release {index}"},
    {EVENT_BASE_MODEL_STATUS, .effect = "{subject} has the status {status}", .repair = OVERRIDE,
     .ends = {"registration {status}"}},
    {EVENT_VERSION_DEPRECATED, .effect = "{subject} is deprecated", .repair = OVERRIDE},
    {EVENT_VERSION_REVOKED, .effect = "{subject} is revoked", .repair = OVERRIDE,
     .ends = {"registration", "approval *"}},
    {EVENT_VERSION_RETIRED, .effect = "{subject} is retired",
     .ends = {"registration", "approval *"}},
    {EVENT_CORRECTION_RECORDED, .when = CASE_VALUE,
     .effect = "the correction of {subject} applies where it is stricter",
     .repair = "tally correct --subject={subject} {corrected} --file=FILE",
     .slot = "corrected {corrected}"},
    {EVENT_CORRECTION_RECORDED, .when = CASE_RETRACTION, .effect = "{subject} cannot be used",
     .slot = "retraction"},
    {EVENT_CORRECTION_RECORDED, FATE_CANCELLED,
     .level = FEATURE_LEVEL(FEATURE_COMPROMISE_REACHES_DECISIONS),
     .effect = "a record of {subject} is overridden or corrected"},
    {.type = EVENT_ANNOTATION_ADDED, FATE_INERT},

    /* ---- erasure and retention ---- */
    {EVENT_ERASURE_REQUESTED, .effect = "an erasure of documents of {subject} is due"},
    {EVENT_ERASURE_EXECUTED, .effect = "documents of {subject} are erased"},
    {EVENT_HOLD_PLACED, .effect = "{subject} prevents erasures[ in {scope}]",
     .repair = "tally hold release --hold={name} --order=FILE", .slot = "hold",
     .topic = "hold"},
    {EVENT_HOLD_RELEASED, .effect = "{subject} no longer prevents erasures",
     .repair = "tally hold place --hold={successor} --scope={old.scope} "
               "--authority={old.authority} --order=FILE",
     .slot = "hold", .topic = "hold", .has_successor = true},
    {EVENT_RETENTION_SET, .effect = "it sets the retention period of {subject}",
     .repair = "tally retention set --subject={subject} --retention=RETENTION",
     .slot = "retention"},
};
const size_t fates_count = COUNT(fates);

const char *fate_repair(const struct fate *fate, uint32_t level)
{
    static const struct {
        const char *command;
        uint32_t level;
    } needs[] = {
        {RETRACT, FEATURE_LEVEL(FEATURE_REGISTRATION_RETRACTION)},
        {OBSERVE, FEATURE_LEVEL(FEATURE_REPLICA_OBSERVATIONS)},
        {"tally correct", FEATURE_LEVEL(FEATURE_CORRECTIONS)},
        {OVERRIDE, FEATURE_LEVEL(FEATURE_OVERRIDE_EXTENTS)},
        {WITHDRAW, FEATURE_LEVEL(FEATURE_APPROVAL_WITHDRAWAL)},
    };

    for (size_t i = 0; fate->repair != NULL && i < COUNT(needs); i++)
        if (level < needs[i].level && text_begins(fate->repair, needs[i].command))
            return fate->late_repair;
    return fate->repair;
}
