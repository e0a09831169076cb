#include "server/api/read_schemas.h"

#include <jansson.h>

#include "base/alloc.h"
#include "formats/event/json/event_describe.h"

#define TEXT(name, ...)     {name, API_TEXT, .text = __VA_ARGS__}
#define HASH(name, ...)     {name, API_HASH, .text = __VA_ARGS__}
#define TIME(name, ...)     {name, API_TIME, .text = __VA_ARGS__}
#define FLAG(name, ...)     {name, API_FLAG, .text = __VA_ARGS__}
#define NUMBER(name, ...)   {name, API_NUMBER, .text = __VA_ARGS__}
#define PART(name, of, ...) {name, API_OBJECT, .schema = (of), .text = __VA_ARGS__}
#define LIST(name, of, ...)                                                                    \
    {name, API_OBJECT, .list = true, .schema = (of), .text = __VA_ARGS__}
#define MAYBE .optional = true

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

static const struct api_field newer_fields[] = {
    TEXT("policy", "The name of the built-in policy."),
    NUMBER("version", "The version that is in force."),
    LIST("rules", NULL, "The rules that differ."),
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
    PART("comment", NULL, "The text, if the server has a document store.", MAYBE),
};
static const struct api_schema comment = {"Comment", "A question or an answer about a request.",
                                          API_FIELDS(comment_fields)};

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
    PART("facts", NULL, "The artifact, its inputs and its results.", MAYBE),
    PART("active", NULL, "The version in use, and the differences from it.", MAYBE),
    PART("diff", &diff_schema, "How the version differs from the one in use.", MAYBE),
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
    PART("names", NULL, "People's names by principal, if the server has a document store.",
         MAYBE),
};
const struct api_schema pending_schema = {"Pending", "The output of `tally pending --json`.",
                                          API_FIELDS(pending_fields)};

/* ---- subjects and records ---- */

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

/* Merges the schemas of `tally schema`. Each payload becomes a component. */
static json_t *build_event(json_t *components)
{
    json_t *properties = json_object();
    struct arena *arena = NULL;

    ALLOCATED(arena_open(0, &arena) == TALLY_OK);
    for (size_t i = 0; i < EVENT_TYPES_COUNT; i++) {
        char name[EVENT_PAYLOAD_NAME_SIZE];
        struct bytes text;

        ALLOCATED(event_schema(event_types[i]->type, arena, &text) == TALLY_OK);
        json_t *schema = json_loadb((const char *)text.data, text.size, 0, NULL);
        json_t *own = json_object_get(schema, "properties");
        json_t *payload = json_object_get(own, event_payload_name(event_types[i]->type, name));

        (void)json_object_set(payload, "description", json_object_get(schema, "description"));
        (void)json_object_set(components, name, payload);
        (void)json_object_set_new(own, name, schema_reference(name));
        (void)json_object_del(json_object_get(own, "artifacts"), "contains");
        (void)json_object_del(json_object_get(own, "refs"), "contains");
        (void)json_object_update_missing(properties, own);
        json_decref(schema);
    }
    arena_close(arena);
    (void)json_object_set_new(properties, "subject", json_pack("{s:s}", "type", "string"));
    return json_pack("{s:s, s:o}", "type", "object", "properties", properties);
}
static const struct api_schema event = {
    "Event", "An event. It has one payload, unless it was denied and truncated.",
    .build = build_event};

static const struct api_field decision_fields[] = {
    TEXT("verdict", "Whether the event was allowed."),
    NUMBER("failed_rules", "The numbers of the rules that denied it.", .list = true, MAYBE),
    NUMBER("policy_version", "The version of the policy that decided.", MAYBE),
    HASH("policy_digest", "The digest of that policy.", MAYBE),
};
static const struct api_schema decision = {"Decision", "The ledger's decision about an event.",
                                           API_FIELDS(decision_fields)};

static const struct api_field recorded_fields[] = {
    PART("event", &event, "The event."),
    HASH("event_hash", "The hash of the event."),
    TEXT("type", "The type of the event, such as version.registered.", MAYBE),
    LIST("signers", NULL, "The keys that signed it, with their meanings.", MAYBE),
    PART("decision", &decision, "The decision."),
    TEXT("failed_rule_names", "The names of the rules that denied it.", .list = true, MAYBE),
};
static const struct api_schema recorded = {"RecordedEvent", "An event with its decision.",
                                           API_FIELDS(recorded_fields)};

static const struct api_field record_fields[] = {
    NUMBER("index", "The position in the log."),
    NUMBER("time_ms", "The ledger time, in milliseconds since 1970."),
    HASH("leaf_hash", "The hash of the record in the Merkle tree."),
    PART("event", &recorded, "The body of an event record.", MAYBE),
    PART("state", NULL, "The body of the record that ends a checkpoint.", MAYBE),
    PART("config", NULL, "The body of a change of configuration.", MAYBE),
    PART("term", NULL, "The body of the record that begins a leader's term.", MAYBE),
    PART("tick", NULL, "The body of a record that only advances the time.", MAYBE),
    PART("void", NULL, "The body of a record that replaces an invalid block.", MAYBE),
};
const struct api_schema record_schema = {
    "Record", "The output of `tally get --index --json`. It has exactly one body.",
    API_FIELDS(record_fields)};

static const struct api_field rule_fields[] = {
    NUMBER("id", "The number of the rule."),
    TEXT("name", "The name of the rule."),
    TEXT("text", "Why the rule failed."),
    TEXT("remedy", "What to do about it.", MAYBE),
};
const struct api_schema rule_schema = {"FailedRule", "A rule that denied an event.",
                                       API_FIELDS(rule_fields)};
