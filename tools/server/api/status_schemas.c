/* The schemas of the JSON that lib/auditor/status builds: answers, the overview, the effects of
 * an event, and the rules that denied one. */
#include "server/api/schemas.h"

/* ---- answers ---- */

SCHEMA(input, "Input", "A base model or a data set.",
       TEXT("subject", "The subject of the input."),
       HASH("manifest_root", "Its manifest root."));

SHARED_SCHEMA(
    check_warning_schema, "Warning", "A fact that does not prevent a yes.",
    TEXT("type", "The kind of warning, such as incident, reused_report or missed_other_tests. "
                 "Later releases may add kinds."),
    TEXT("text", "The warning, for people."),
    NUMBER("index", "The record that caused it, or 0.", MAYBE), WARNING_FACT_FIELDS);

SHARED_SCHEMA(cause_schema, "Cause", "What causes a no.",
              TEXT("kind",
                   "The reason, or a kind that says more, such as approval_withdrawn or "
                   "never_approved. Later releases may add kinds."),
              NUMBER("record", "The index of the record that causes it.", .nullable = true),
              TEXT("subject", "The subject of that record, or else the version.",
                   .nullable = true),
              TIME("deadline", "When the approval ended, if time ended it.", .nullable = true),
              NUMBER("deadline_ms", "The same in milliseconds since 1970.", .nullable = true),
              TEXT("suite", "The suite of the result that causes it.", MAYBE));

/* The members of answer_add_json(), and those that name the artifact and the environment. */
#define ANSWER_FIELDS RESULT_FIELDS, ARTIFACT_FIELDS
#define RESULT_FIELDS                                                                          \
    NUMBER("status", "The exit status of `tally check`: 0 for yes."),                          \
        TEXT("reason", "The name of the reason, such as not_approved."),                       \
        PART("cause", &cause_schema, "The cause of a no.", .nullable = true),                  \
        TEXT("why", "The answer, for people."), TEXT("warning", "All warnings as one text."),  \
        LIST("warnings", &check_warning_schema, "The warnings."),                              \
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

SHARED_SCHEMA(answer_schema, "Answer", "The output of `tally check --json`.",
              FLAG("approved", "The artifact may run."),
              FLAG("verified", "A status proof shows this answer."),
              TEXT("unverified", "Why the answer is not verified, or an empty string."),
              ANSWER_FIELDS,
              TEXT("approvers", "The principals that approved the version.", .list = true),
              FLAG("any_prompt", "The prompts of the hosted model were not compared.", MAYBE),
              TEXT("same_weights",
                   "This is empty, because the gateway does not see the files."),
              NUMBER("index", "The record that approved the version.", MAYBE),
              TIME("time", "The time of that record.", MAYBE),
              NUMBER("policy_version", "The policy that decided that record.", MAYBE),
              TIME("as_of", "The time of the status proof that the gateway verified.", MAYBE),
              NUMBER("as_of_ms", "The same in milliseconds since 1970.", MAYBE),
              NUMBER("config_version", "The version of the configuration at that time.", MAYBE),
              NUMBER("policy_in_force", "The version of the policy at that time.", MAYBE),
              HASH("policy_digest", "The digest of that policy.", MAYBE));

SHARED_SCHEMA(brief_answer_schema, "BriefAnswer",
              "The answer of `tally check`, without a proof.",
              FLAG("may_run", "The artifact may run."), RESULT_FIELDS,
              TEXT("approvers", "The principals that approved the version.", .list = true));

/* ---- status ---- */

#define PLACE_FIELDS                                                                           \
    TEXT("how", "The entry is live, a rollout, observed or an alias."),                        \
        TEXT("endpoint", "The subject of the endpoint, or an empty string for an alias."),     \
        TEXT("deployment", "The name of the deployment, or an empty string."),                 \
        TEXT("replica", "The name of the observed replica, or an empty string."),              \
        TEXT("alias", "The name of the alias, or an empty string.")

SCHEMA(serving, "Serving", "An artifact that is serving.", PLACE_FIELDS,
       FLAG("may_run", "The artifact may run there."),
       FLAG("differs", "The artifact was observed there, but is not deployed there."),
       TIME("last_confirmed", "When an observation was last recorded or renewed.",
            .nullable = true),
       NUMBER("last_confirmed_index", "That record.", .nullable = true),
       TIME("observation_overdue_since",
            "Since when the observation is overdue. Its replica may have stopped, or may still "
            "be running. It is absent if the node did not return the observation.",
            MAYBE, .nullable = true),
       ANSWER_FIELDS);

#define LIVE_FIELDS                                                                            \
    LIST("live", &serving, "The live versions, and every other entry that may not run."),      \
        LIST("serving", &serving, "All entries. Those that may not run come first.")

SHARED_SCHEMA(live_schema, "Live", "The artifacts that are serving.", LIVE_FIELDS);

SHARED_SCHEMA(
    task_schema, "Task", "An emergency to review, an erasure or a recipe to approve.",
    TEXT("event", "The type of the event that created the task."),
    TEXT("subject", "The subject of that event."), TIME("due", "When the task is due."),
    FLAG("late", "That time has passed. Only the status has this member.", MAYBE),
    TEXT("by", "The actor of that event. Only the pending list has this member.", MAYBE),
    TEXT("answer", "The command for the task. Only the pending list has this member.", MAYBE));

SCHEMA(newer_rule, "NewerRule", "A rule that differs in the newer variant.",
       NUMBER("id", "Its number."), TEXT("rule", "Its name."),
       TEXT("change", "This is new, changed or gone."),
       TEXT("asks", "Its clauses, for people.", .list = true));

SCHEMA(newer, "NewerPolicy", "A newer variant of the policy.",
       TEXT("policy", "The name of the built-in policy."),
       NUMBER("version", "The version that is in force."),
       LIST("rules", &newer_rule, "The rules that differ."));

SCHEMA(impossible_stop, "ImpossibleStop", "A kind of stop that nobody can record.",
       TEXT("command", "The command that records such a stop."),
       TEXT("text", "The cause and the remedy, for people."));

SCHEMA(pending_policy, "PendingPolicy", "A policy that is published, but not in force yet.",
       TEXT("policy", "Its name."), NUMBER("version", "Its version."),
       TIME("effective", "When it takes effect."),
       TEXT("cancel", "The command that cancels it, without its signers.", MAYBE),
       LIST("impossible_stops", &impossible_stop, "The stops that nobody can record under it.",
            MAYBE));

SCHEMA(recovery, "Recovery", "A disaster recovery.",
       NUMBER("size", "The number of records that were recovered."),
       TIME("time", "The time of the recovery."), TEXT("subject", "The subject of its event."),
       HASH("event_hash", "The hash of its event."));

SCHEMA(delegation, "Delegation", "A delegation to a service.",
       TEXT("principal", "The service."), TEXT("giver", "The person who delegated."),
       TEXT("status", "Whether the delegation is active, or why it is not."),
       TIME("since", "When it got this status, if that is known.", MAYBE),
       TEXT("scopes", "The subjects that it covers.", .list = true),
       TEXT("events", "The event types that it covers.", .list = true),
       TIME("granted", "When it was granted."), TIME("expires", "When it expires."),
       NUMBER("index", "The record of the grant."),
       HASH("event_hash", "The hash of the grant."));

SCHEMA(gate_counts, "GateCounts", "The number of known replicas in each state.",
       NUMBER("enforcing", "Their gates enforce."),
       NUMBER("fail_open", "Their gates allow a model during an outage."),
       NUMBER("reporting", "Their gates only report a no."),
       NUMBER("overdue", "Their gates have not renewed within two intervals."),
       NUMBER("no_gate_known", "Their observations state no mode."));

SCHEMA(gates, "EndpointGates", "What the gates of an endpoint claim.",
       TEXT("endpoint", "The subject of the endpoint."),
       TEXT("environment", "The name of its environment."),
       TEXT("state", "The weakest state among its known replicas, as a key of `replicas`. It "
                     "is no_gate_known unless `without_gate` is empty."),
       TEXT("without_gate",
            "The versions that serve there and that no gate reports. An unregistered artifact "
            "appears as its manifest root.",
            .list = true),
       PART("replicas", &gate_counts, "The known replicas."),
       TIME("last_renewal", "When a gate last stated its mode.", .nullable = true),
       TEXT("weakest_replica", "The replica in that state whose renewal is the oldest.",
            .nullable = true),
       TIME("weakest_last_renewal", "When that replica last stated its mode.",
            .nullable = true));

SCHEMA(replaced_approval, "ReplacedApproval",
       "An approval whose version was replaced, and has no recorded service in 14 days.",
       TEXT("version", "The subject of the version."),
       TEXT("environment", "The name of the environment."),
       TIME("approved", "When it was approved there."),
       TEXT("successor", "The subject of a newer version that serves there."),
       TEXT("withdraw", "The command that withdraws the approval, without its signer."));

SHARED_SCHEMA(
    status_schema, "Status", "The output of `tally status --json`.", LIVE_FIELDS,
    LIST("gates", &gates, "Each endpoint, the weakest first; absent if it cannot be read.",
         MAYBE),
    TEXT("gates_caveat", "What `gates` does not show, for people.", MAYBE),
    LIST("replaced_approvals", &replaced_approval,
         "The approvals that are probably not needed; absent if they cannot be read.", MAYBE),
    NUMBER("replaced_approvals_unexamined", "How many older approvals were not examined.",
           MAYBE),
    TEXT("replaced_approvals_caveat", "What a withdrawal can stop, for people.", MAYBE),
    PART("newer_policy", &newer, "A newer variant is installed with the gateway.", MAYBE),
    LIST("impossible_stops", &impossible_stop, "The stops that nobody can record.", MAYBE),
    PART("pending_policy", &pending_policy, "A policy is pending.", MAYBE),
    NUMBER("open_requests", "The number of open approval requests.", MAYBE),
    LIST("due", &task_schema, "The tasks that are due."),
    PART("unacknowledged_recovery", &recovery,
         "No administrator has acknowledged this recovery.", MAYBE),
    LIST("delegations_at_risk", &delegation, "The delegations that need attention.", MAYBE));

/* ---- effects ---- */

SHARED_SCHEMA(environment_answer_schema, "EnvironmentAnswer", "The answer in one environment.",
              TEXT("environment", "The name of the environment."),
              FLAG("may_run", "The version may run there."), RESULT_FIELDS);

SCHEMA(effect_answer, "EffectAnswer", "The answer without or with an event.",
       FLAG("may_run", "The artifact may run there."), RESULT_FIELDS);

SCHEMA(effect, "Effect", "What an event does to one artifact that is serving.",
       TEXT("effect",
            "This is changes (the answer or its warnings), stops or starts (serving)."),
       PLACE_FIELDS, ARTIFACT_FIELDS,
       TIME("last_confirmed", "When an observation was last recorded or renewed.", MAYBE),
       TIME("from", "When a delayed policy causes the effect.", .nullable = true),
       NUMBER("from_ms", "The same in milliseconds since 1970.", .nullable = true),
       PART("before", &effect_answer,
            "The answer without the event; null if it starts serving.", .nullable = true),
       PART("after", &effect_answer, "The answer with the event; null if it stops serving.",
            .nullable = true));

SCHEMA(unseen_stop, "UnseenStop",
       "A stop of something that may be running, although no record shows that.",
       TEXT("subject",
            "A version whose yes ends, or the principal of a gate that loses its key."),
       TEXT("environment", "The name of the version's environment.", .nullable = true),
       TEXT("endpoint", "The endpoint of the gate.", .nullable = true),
       TIME("from", "When the yes ends, unless the stop is immediate.", .nullable = true),
       TEXT("text", "The same facts in sentences, for people."));

SHARED_SCHEMA(
    effects_schema, "Effects",
    "The unverified result of a dry run. An event has no "
    "effects only if `complete` is true, "
    "`total` is 0, and `unseen_unknown` is absent.",
    FLAG("known", "A dry run has reported the effects. Otherwise the event may have any."),
    FLAG("complete", "The effects are known, and there are no more than `total`."),
    NUMBER("total",
           "The number of effects, including `unseen_total` and those that `items` omits.",
           .nullable = true),
    NUMBER("refused",
           "How many of those on serving artifacts turn a yes into a no, or start with a no.",
           .nullable = true),
    LIST("items", &effect, "At most 256 effects. Those with a new no come first.",
         .nullable = true),
    LIST("unseen", &unseen_stop, "At most 256 stops of what may be running unseen.", MAYBE),
    NUMBER("unseen_total", "The number of all such stops.", MAYBE),
    FLAG("unseen_unknown", "The node is too old to search for such stops.", MAYBE));

/* ---- denials ---- */

SCHEMA(rule_clause, "RuleClause", "A clause of a rule of the policy.",
       TEXT("kind", "Its key in the policy language, such as actor_role or approvals."),
       TEXT("roles", "For actor_role, the roles, of which one suffices.", .list = true, MAYBE),
       FLAG("unmet", "The node reports that a permit lacks this clause.", MAYBE));

SHARED_SCHEMA(rule_schema, "FailedRule", "A rule that denied an event.",
              NUMBER("id", "The number of the rule."), TEXT("name", "The name of the rule."),
              TEXT("text", "Why the rule failed."),
              TEXT("remedy", "What to do about it.", MAYBE),
              TEXT("details", "Why no delegation covers the event, or why votes have lapsed.",
                   .list = true, MAYBE),
              TEXT("effect",
                   "In a dry run, for a rule of the policy: permit, require or forbid.", MAYBE),
              LIST("clauses", &rule_clause, "With `effect`, the clauses of the rule.", MAYBE));
