#include "server/api/read_schemas.h"

#include "server/api/dossier_schemas.h"
#include "server/api/schema_rows.h"

/* ---- answers ---- */

static const struct api_field input_fields[] = {
    TEXT("subject", "The subject of the input."),
    HASH("manifest_root", "Its manifest root."),
};
static const struct api_schema input = {"Input", "A base model or a data set.",
                                        API_FIELDS(input_fields)};

static const struct api_field warning_fields[] = {
    TEXT("type", "The kind of warning, such as incident, reused_report or missed_other_tests. "
                 "Later releases may add kinds."),
    TEXT("text", "The warning, for people."),
    NUMBER("index", "The record that caused it, or 0.", MAYBE),
};
static const struct api_schema warning = {"Warning", "A fact that does not prevent a yes.",
                                          API_FIELDS(warning_fields)};

/* The members of answer_add_json(), and those that name the artifact and the environment. */
#define ANSWER_FIELDS RESULT_FIELDS, ARTIFACT_FIELDS
#define RESULT_FIELDS                                                                          \
    NUMBER("status", "The exit status of `tally check`: 0 for yes."),                          \
        TEXT("reason", "The name of the reason, such as not_approved."),                       \
        TEXT("why", "The answer, for people."), TEXT("warning", "All warnings as one text."),  \
        LIST("warnings", &warning, "The warnings."),                                           \
        TEXT("model", "The subject of the model, or an empty string."),                        \
        PART("base", &input, "The approved base model.", .nullable = true),                    \
        LIST("inputs", &input, "The inputs of the version."),                                  \
        TIME("valid_until", "When a yes expires.", .nullable = true),                          \
        NUMBER("valid_until_ms", "The same in milliseconds since 1970.", .nullable = true),    \
        TEXT("hosted", "The hosted model, whose identity rests on the provider's word.",       \
             MAYBE),                                                                           \
        FLAG("automatic", "The version was approved through a recipe."),                       \
        TEXT("recipe", "That recipe, or an empty string.")
#define ARTIFACT_FIELDS                                                                        \
    TEXT("environment", "The name of the environment."),                                       \
        HASH("manifest_root", "The manifest root of the artifact."),                           \
        TEXT("version", "The subject of the version, or an empty string.")

static const struct api_field answer_fields[] = {
    FLAG("approved", "The artifact may run."),
    FLAG("verified", "A status proof shows this answer."),
    TEXT("unverified", "Why the answer is not verified, or an empty string."),
    ANSWER_FIELDS,
    TEXT("approvers", "The principals that approved the version.", .list = true),
    FLAG("any_prompt", "The prompts of the hosted model were not compared.", MAYBE),
    TEXT("same_weights", "This is empty, because the gateway does not see the files."),
    NUMBER("index", "The record that approved the version.", MAYBE),
    TIME("time", "The time of that record.", MAYBE),
    NUMBER("policy_version", "The policy that decided that record.", MAYBE),
    TIME("as_of", "The time of the status proof that the gateway verified.", MAYBE),
    NUMBER("as_of_ms", "The same in milliseconds since 1970.", MAYBE),
    NUMBER("config_version", "The version of the configuration at that time.", MAYBE),
    NUMBER("policy_in_force", "The version of the policy at that time.", MAYBE),
    HASH("policy_digest", "The digest of that policy.", MAYBE),
};
const struct api_schema answer_schema = {"Answer", "The output of `tally check --json`.",
                                         API_FIELDS(answer_fields)};

static const struct api_field brief_answer_fields[] = {
    FLAG("may_run", "The artifact may run."),
    RESULT_FIELDS,
    TEXT("approvers", "The principals that approved the version.", .list = true),
};
const struct api_schema brief_answer_schema = {"BriefAnswer",
                                               "The answer of `tally check`, without a proof.",
                                               API_FIELDS(brief_answer_fields)};

/* ---- status ---- */

#define PLACE_FIELDS                                                                           \
    TEXT("how", "The entry is live, a rollout, observed or an alias."),                        \
        TEXT("endpoint", "The subject of the endpoint, or an empty string for an alias."),     \
        TEXT("deployment", "The name of the deployment, or an empty string."),                 \
        TEXT("replica", "The name of the observed replica, or an empty string."),              \
        TEXT("alias", "The name of the alias, or an empty string.")

static const struct api_field serving_fields[] = {
    PLACE_FIELDS,
    FLAG("may_run", "The artifact may run there."),
    FLAG("differs", "The artifact was observed there, but is not deployed there."),
    ANSWER_FIELDS,
};
static const struct api_schema serving = {"Serving", "An artifact that is serving.",
                                          API_FIELDS(serving_fields)};

#define LIVE_FIELDS                                                                            \
    LIST("live", &serving, "The live versions, and every other entry that may not run."),      \
        LIST("serving", &serving, "All entries. Those that may not run come first.")

static const struct api_field live_fields[] = {LIVE_FIELDS};
const struct api_schema live_schema = {"Live", "The artifacts that are serving.",
                                       API_FIELDS(live_fields)};

static const struct api_field due_fields[] = {
    TEXT("event", "The type of the event that created the task."),
    TEXT("subject", "The subject of that event."),
    TIME("due", "When the task is due."),
    FLAG("late", "That time has passed. Only the status has this member.", MAYBE),
    TEXT("by", "The actor of that event. Only the pending list has this member.", MAYBE),
    TEXT("answer", "The command for the task. Only the pending list has this member.", MAYBE),
};
static const struct api_schema due = {
    "Task", "An emergency to review, an erasure or a recipe to approve.",
    API_FIELDS(due_fields)};

SCHEMA(newer_rule, "NewerRule", "A rule that differs in the newer edition.",
       NUMBER("id", "Its number."), TEXT("rule", "Its name."),
       TEXT("change", "This is new, changed or gone."),
       TEXT("asks", "Its clauses, for people.", .list = true));

static const struct api_field newer_fields[] = {
    TEXT("policy", "The name of the built-in policy."),
    NUMBER("version", "The version that is in force."),
    LIST("rules", &newer_rule, "The rules that differ."),
};
static const struct api_schema newer = {"NewerPolicy", "A newer edition of the policy.",
                                        API_FIELDS(newer_fields)};

static const struct api_field recovery_fields[] = {
    NUMBER("size", "The number of records that were recovered."),
    TIME("time", "The time of the recovery."),
    TEXT("subject", "The subject of its event."),
    HASH("event_hash", "The hash of its event."),
};
static const struct api_schema recovery = {"Recovery", "A disaster recovery.",
                                           API_FIELDS(recovery_fields)};

static const struct api_field delegation_fields[] = {
    TEXT("principal", "The service."),
    TEXT("giver", "The person who delegated."),
    TEXT("status", "Whether the delegation is active, or why it is not."),
    TIME("since", "When it got this status, if that is known.", MAYBE),
    TEXT("scopes", "The subjects that it covers.", .list = true),
    TEXT("events", "The event types that it covers.", .list = true),
    TIME("granted", "When it was granted."),
    TIME("expires", "When it expires."),
    NUMBER("index", "The record of the grant."),
    HASH("event_hash", "The hash of the grant."),
};
static const struct api_schema delegation = {"Delegation", "A delegation to a service.",
                                             API_FIELDS(delegation_fields)};

static const struct api_field status_fields[] = {
    LIVE_FIELDS,
    PART("newer_policy", &newer, "A newer edition is installed with the gateway.", MAYBE),
    NUMBER("open_requests", "The number of open approval requests.", MAYBE),
    LIST("due", &due, "The tasks that are due."),
    PART("unacknowledged_recovery", &recovery,
         "No administrator has acknowledged this recovery.", MAYBE),
    LIST("delegations_at_risk", &delegation, "The delegations that need attention.", MAYBE),
};
const struct api_schema status_schema = {"Status", "The output of `tally status --json`.",
                                         API_FIELDS(status_fields)};

/* ---- effects ---- */

static const struct api_field environment_answer_fields[] = {
    TEXT("environment", "The name of the environment."),
    FLAG("may_run", "The version may run there."),
    RESULT_FIELDS,
};
const struct api_schema environment_answer_schema = {"EnvironmentAnswer",
                                                     "The answer in one environment.",
                                                     API_FIELDS(environment_answer_fields)};

static const struct api_field effect_answer_fields[] = {
    FLAG("may_run", "The artifact may run there."),
    RESULT_FIELDS,
};
static const struct api_schema effect_answer = {
    "EffectAnswer", "The answer without or with an event.", API_FIELDS(effect_answer_fields)};

static const struct api_field effect_fields[] = {
    TEXT("effect", "This is changes (the answer or its warnings), stops or starts (serving)."),
    PLACE_FIELDS,
    ARTIFACT_FIELDS,
    TIME("from", "When a delayed policy causes the effect.", .nullable = true),
    NUMBER("from_ms", "The same in milliseconds since 1970.", .nullable = true),
    PART("before", &effect_answer, "The answer without the event; null if it starts serving.",
         .nullable = true),
    PART("after", &effect_answer, "The answer with the event; null if it stops serving.",
         .nullable = true),
};
static const struct api_schema effect = {
    "Effect", "What an event does to one artifact that is serving.", API_FIELDS(effect_fields)};

static const struct api_field effects_fields[] = {
    FLAG("known", "A dry run has reported the effects. Otherwise the event may have any."),
    FLAG("complete", "The effects are known, and there are no more than `total`."),
    NUMBER("total", "The number of effects, including those that `items` omits.",
           .nullable = true),
    NUMBER("refused", "How many of them turn a yes into a no, or start with a no.",
           .nullable = true),
    LIST("items", &effect, "At most 256 effects. Those with a new no come first.",
         .nullable = true),
};
const struct api_schema effects_schema = {"Effects",
                                          "The unverified result of a dry run. An event has no "
                                          "effects only if `complete` is true and "
                                          "`total` is 0.",
                                          API_FIELDS(effects_fields)};

/* ---- pending ---- */

static const struct api_field vote_fields[] = {
    TEXT("by", "The approver."),
    TIME("time", "The time of the approval."),
    HASH("event", "The hash of its event."),
    TEXT("lost", "Why it no longer counts.", MAYBE),
};
static const struct api_schema vote = {"Approval", "One person's approval.",
                                       API_FIELDS(vote_fields)};

static const struct api_field comment_fields[] = {
    HASH("event", "The hash of its event."),
    NUMBER("index", "The number of its record."),
    TEXT("by", "The writer."),
    TIME("time", "The time of its record."),
    TEXT("file", "The path of the file that it is about.", MAYBE),
    HASH("answers", "For an answer, the hash of its question.", MAYBE),
    FLAG("answered", "For a question, whether another person has answered it.", MAYBE),
    PART("comment", &document_view_schema, "The text, if the server has a document store.",
         MAYBE),
};
static const struct api_schema comment = {"Comment", "A question or an answer about a request.",
                                          API_FIELDS(comment_fields)};

SCHEMA(other_comment, "OtherComment", "A comment on the version, outside the discussion.",
       HASH("event", "The hash of its event."), TEXT("type", "The type of that event."),
       TEXT("by", "The writer."), TIME("time", "The time of its record."),
       PART("comment", &document_view_schema, "The text."));
SCHEMA(change, "RequestChange", "The change request that an approval request names.",
       TEXT("subject", "Its subject."), TEXT("model", "The model that it is about.", MAYBE),
       TEXT("kind", "The kind of change.", MAYBE), TEXT("by", "The requester."),
       TIME("time", "The time of its record."),
       PART("rationale", &document_view_schema, "Its rationale.", MAYBE));
SCHEMA(metric, "RequestMetric", "A metric, with the policy's threshold for it.",
       TEXT("category", "The category of the evaluation."),
       TEXT("suite", "The name of the suite."), TEXT("name", "The name of the metric."),
       TEXT("group", "The measured group.", MAYBE),
       TEXT("value", "The value, as a decimal number.", MAYBE),
       TEXT("value_in_use", "The value of the version in use.", MAYBE),
       TEXT("threshold", "The threshold, for people.", MAYBE),
       TEXT("limit", "The number that the value is compared with.", MAYBE),
       TEXT("outcome", "The result of that comparison.", MAYBE));

static const struct api_field request_fields[] = {
    HASH("request", "The hash of the request's event."),
    TEXT("version", "The subject of the version."),
    TEXT("environment", "The name of the environment."),
    TEXT("by", "The requester."),
    TIME("time", "The time of the request."),
    TIME("expires", "When the request expires.", MAYBE),
    LIST("approvals", &vote, "The approvals so far."),
    TEXT("options", "The options that name this request in `tally approve`."),
    NUMBER("approvals_missing", "The number of approvals that the policy still requires.",
           MAYBE),
    TEXT("policy_asks", "The requirements of the policy.", .list = true, MAYBE),
    TEXT("policy_lacks", "For each requirement, the unmet part or an empty string.",
         .list = true, MAYBE),
    LIST("warnings", &warning, "The warnings for approvers.", MAYBE),
    TEXT("tier", "The risk tier that selects the policy's requirements.", MAYBE),
    FLAG("ready", "No approval is missing.", MAYBE),
    FLAG("renewal", "The version was approved there before.", MAYBE),
    TEXT("not_for_you", "Why the request does not wait for the principal.", MAYBE),
    LIST("discussion", &comment, "The questions and answers, oldest first.", MAYBE),
    NUMBER("unanswered", "The number of questions without an answer.", MAYBE),
    FLAG("to_answer", "A question waits for the principal's answer.", MAYBE),
    PART("facts", &facts_schema, "The artifact, its inputs and its results.", MAYBE),
    PART("active", &version_in_use_schema, "The version in use, and the differences from it.",
         MAYBE),
    PART("diff", &diff_schema, "How the version differs from the one in use.", MAYBE),
    LIST("metrics", &metric, "The metrics and their thresholds.", MAYBE),
    NUMBER("metrics_omitted", "The number of metrics that are not listed.", MAYBE),
    TEXT("version_in_use", "The version that relative thresholds compare with.", MAYBE),
    PART("reason", &document_view_schema, "The requester's reason.", MAYBE),
    LIST("documents", &document_view_schema, "The request's other documents.", MAYBE),
    PART("model_card", &document_view_schema, "The version's model card.", MAYBE),
    LIST("comments", &other_comment, "The other comments on the version.", MAYBE),
    PART("change", &change, "The change request that caused it.", MAYBE),
    TEXT("why", "Why a stuck request cannot be completed.", MAYBE),
    FLAG("again", "A new request could replace the stuck one.", MAYBE),
};
static const struct api_schema request = {"ApprovalRequest", "A request for approval.",
                                          API_FIELDS(request_fields)};

static const struct api_field pending_fields[] = {
    LIST("requests", &request, "The open requests, oldest first."),
    LIST("stuck", &request, "The requests that can no longer be completed."),
    LIST("others", &due, "The other tasks."),
    NUMBER("hidden", "The number of requests that do not wait for the principal."),
    {"names", API_TEXTS,
     .text = "People's names by principal, if the server has a document store.", MAYBE},
};
const struct api_schema pending_schema = {"Pending", "The output of `tally pending --json`.",
                                          API_FIELDS(pending_fields)};

/* ---- subjects and rules ---- */

static const struct api_field subject_fields[] = {
    TEXT("subject", "The subject."),
    HASH("event_hash", "The event that registered it."),
    HASH("head", "The last event that changed its state."),
    NUMBER("index", "The record of that event."),
    NUMBER("events", "The number of events about it."),
    HASH("manifest_root", "The manifest root of its artifact.", MAYBE),
};
const struct api_schema subject_schema = {
    "Subject", "The output of `tally get --subject --json`.", API_FIELDS(subject_fields)};

static const struct api_field rule_fields[] = {
    NUMBER("id", "The number of the rule."),
    TEXT("name", "The name of the rule."),
    TEXT("text", "Why the rule failed."),
    TEXT("remedy", "What to do about it.", MAYBE),
    TEXT("details", "Why no delegation covers the event.", .list = true, MAYBE),
};
const struct api_schema rule_schema = {"FailedRule", "A rule that denied an event.",
                                       API_FIELDS(rule_fields)};
