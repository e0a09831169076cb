/* workflow: the rows of what becomes of a version: approval, use, emergencies, records. */
#include <stddef.h>

#include "workflow/workflow.h"
#include "workflow/workflow_find.h"

static const struct workflow_option environment[] = {
    {.name = "environment",
     .argument = "NAME",
     .text = "the environment of the request, when several are open"},
    {.name = ""},
};

static const struct workflow_option withdrawn[] = {
    {.name = "environment",
     .argument = "NAME",
     .text = "the environment of the approval; or of the request, when several are open"},
    {.name = "approval",
     .flag = true,
     .text = "end the approval that is in force for the version in that environment"},
    {.name = ""},
};

#define EMERGENCY                                                                              \
    {                                                                                          \
        .name = "emergency", .argument = "INCIDENT",                                           \
        .text =                                                                                \
            "act under the emergency that you opened for it, without what the policy asks for" \
    }
#define LIVE_VERSION                                                                           \
    {                                                                                          \
        .name = "version", .argument = "MODEL/VERSION",                                        \
        .text = "the version, when several are live at the endpoint"                           \
    }

static const struct workflow_option emergency[] = {EMERGENCY, {.name = ""}};
static const struct workflow_option retired[] = {LIVE_VERSION, EMERGENCY, {.name = ""}};
static const struct workflow_option monitored[] = {LIVE_VERSION, {.name = ""}};

static const struct workflow_option exported[] = {
    {.name = "log", .required = true, .argument = "DIR", .text = "directory of 'tally export'"},
    {.name = ""},
};

static const struct workflow_option objection[] = {
    {.name = "event",
     .argument = "HASH",
     .text = "the event that recorded the finding, when several could be meant"},
    {.name = "for",
     .argument = "MODEL/VERSION",
     .text = "override the finding for this version only"},
    {.name = "entirely",
     .flag = true,
     .text = "end the finding completely, even a withdrawal of data"},
    {.name = ""},
};

/* The members that `override` and its alias share. */
#define OVERRIDE                                                                               \
    .type = EVENT_CORRECTION_RECORDED, .found = "field", .more = objection,                    \
    .take = take_override, .find = find_objection,                                             \
    .example = "--subject=base/tiny-llama-1.1b --file=reasons.pdf --with=bob"

const struct workflow workflow_rows_using[] = {
    /* ---- approval ---- */
    {.name = "request",
     .type = EVENT_APPROVAL_REQUESTED,
     .found = "manifest_root from_stage to_stage evidence policy_digest",
     .find = find_request,
     .summary = "ask for approvals of a version in an environment",
     .text =
         "The request binds the version's artifact, its newest results and the policy in "
         "force. If one of them changes, its approvals no longer count: request again.\n\nTo "
         "renew an approval, before or after it expires, run request, approve and promote "
         "again (from feature level 4 on). The old approval stands until the new one replaces "
         "it. A request that is older than the last promotion or withdrawal cannot be used.",
     .example = "--version=credit-scorer/7 --environment=production --expires=14d"},
    {.name = "approve",
     .type = EVENT_APPROVAL_GRANTED,
     .found = "manifest_root from_stage to_stage policy_digest",
     .filled = "environment request",
     .find = find_approved,
     .summary = "approve what a request asks for",
     .text = "'tally pending' shows the open requests with the facts to judge them by. A "
             "request to renew an approval is approved in the same way.",
     .example = "--version=credit-scorer/7 --environment=production"},
    {.name = "reject",
     .type = EVENT_APPROVAL_REJECTED,
     .found = "manifest_root",
     .filled = "request",
     .more = environment,
     .find = find_rejected,
     .next = "it can be asked for again when the cause is gone: tally request "
             "--version={version}",
     .summary = "reject a request; that ends it",
     .text = "",
     .example = "--version=credit-scorer/7 --cause=fairness"},
    {.name = "withdraw",
     .type = EVENT_APPROVAL_WITHDRAWN,
     .filled = "withdrawn",
     .more = withdrawn,
     .find = find_withdrawn,
     .summary = "withdraw your vote or request, or a version's approval",
     .text = "Without --approval, it withdraws your vote on the open request, or the request "
             "itself if you made it.\n\nWith --approval, it ends the version's approval in one "
             "environment (from feature level 4 on). This is not a finding: other environments "
             "are not affected, and the version can be approved again with a new request. You "
             "need a role that the policy asks of approvers or promoters of this version.",
     .example = "--version=credit-scorer/7"},
    {.name = "promote",
     .type = EVENT_STAGE_TRANSITIONED,
     .found = "manifest_root from_stage to_stage approvals policy_digest",
     .filled = "request",
     .find = find_promoted,
     .next = "tally deploy start --endpoint=ENDPOINT --version={version}",
     .summary = "carry out an approved request: the version is approved in the environment",
     .text = "The policy in force decides whether the approvals, results and waiting time are "
             "enough; a denial names what is missing.\n\nFor a version that is already "
             "approved there, it renews the approval (from feature level 4 on). The request "
             "must be newer than the last promotion or withdrawal.",
     .example = "--version=credit-scorer/7 --environment=production"},
    {.name = "alias set",
     .type = EVENT_ALIAS_SET,
     .found = "new_root old_root",
     .find = find_alias,
     .summary = "let a name of a model point to a version",
     .text = "",
     .example = "--model=credit-scorer --alias=champion --version=credit-scorer/7"},
    {.name = "alias remove",
     .type = EVENT_ALIAS_REMOVED,
     .found = "old_root",
     .find = find_alias,
     .summary = "let a name of a model point to nothing",
     .text = "",
     .example = "--model=credit-scorer --alias=champion"},
    /* ---- in use ---- */
    {.name = "deploy start",
     .type = EVENT_DEPLOYMENT_STARTED,
     .found = "manifest_root transition",
     .filled = "deployment",
     .find = find_started,
     .next = "tally deploy activate --endpoint={endpoint} --root=DIR with the bytes that are "
             "served there, or tally deploy fail",
     .summary = "begin to bring a version to an endpoint",
     .text = "",
     .example = "--endpoint=scoring-eu --version=credit-scorer/7"},
    {.name = "deploy activate",
     .type = EVENT_DEPLOYMENT_ACTIVATED,
     .filled = "deployment",
     .find = find_under_way,
     .summary = "record that the version is live",
     .text = "--root takes the directory that the endpoint serves, or a root that was computed "
             "there with 'tally adapter root'. Any artifact other than the approved one is "
             "denied.\n\nThe version replaces everything that is live at the endpoint. With "
             "--add it is served beside the others, up to 1,024 (from feature level 4 on).",
     .example = "--endpoint=scoring-eu --root=/srv/model"},
    {.name = "deploy fail",
     .type = EVENT_DEPLOYMENT_FAILED,
     .found = "manifest_root",
     .filled = "deployment",
     .find = find_under_way,
     .summary = "record that a deployment came to nothing",
     .text = "",
     .example = "--endpoint=scoring-eu --cause=health"},
    {.name = "deploy rollback",
     .type = EVENT_DEPLOYMENT_ROLLED_BACK,
     .filled = "deployment from_root to_root",
     .find = find_rolled_back,
     .more = emergency,
     .summary = "record that an earlier version is live again",
     .text = "A rollback replaces one live version. If several are live, --from names "
             "it.\n\nThe target is what was live before, unless --to names another version. At "
             "an endpoint that has served several versions at once, it is the previous version "
             "of the same model that was not itself rolled back. The target must have been "
             "approved for the environment, and must not be revoked or in quarantine.",
     .example = "--endpoint=scoring-eu --cause=safety"},
    {.name = "deploy retire",
     .type = EVENT_DEPLOYMENT_RETIRED,
     .filled = "deployment manifest_root",
     .more = retired,
     .take = take_version,
     .find = find_retired,
     .summary = "record that a version is no longer live",
     .text = "If several versions are live, --version or --root names the one to remove. They "
             "can also name an artifact that was only observed at the endpoint (from feature "
             "level 4 on).",
     .example = "--endpoint=scoring-eu"},
    {.name = "observe",
     .type = EVENT_DEPLOYMENT_OBSERVED,
     .filled = "observed_ms",
     .find = find_now,
     .summary = "record which artifact an endpoint serves",
     .text =
         "--root takes the directory that is served, or a root that was computed there with "
         "'tally adapter root'.\n\nThe observation replaces the earlier ones of the endpoint. "
         "With --add it is kept beside them, up to 1,024 (from feature level 4 on).",
     .example = "--endpoint=scoring-eu --method=files --root=/srv/model"},
    {.name = "monitor",
     .type = EVENT_MONITORING_REPORTED,
     .filled = "manifest_root to_ms",
     .more = monitored,
     .take = take_version,
     .find = find_monitored,
     .summary = "record what monitoring found in a span of time",
     .text = "The report is about the live version. If several are live, --version or --root "
             "names one. The span ends now, unless --to gives its end.",
     .example = "--endpoint=scoring-eu --kind=drift --outcome=within --from=-1d "
                "--report=drift.json --metrics=psi=0.04"},
    {.name = "anchor",
     .type = EVENT_OPLOG_ANCHORED,
     .filled = "to_ms previous_root",
     .find = find_previous_segment,
     .summary = "pin a segment of an operational log to its bytes",
     .text = "The log stays where it is. Segments of one kind form a chain: the one before is "
             "found.",
     .example = "--endpoint=scoring-eu --kind=inference --root=./log-2026-03 --from=-30d "
                "--entries-count=9120"},
    {.name = "quarantine",
     .type = EVENT_VERSION_QUARANTINED,
     .found = "manifest_root",
     .next = "tally release --version={version} --report=FILE ends it, tally revoke makes it "
             "final",
     .more = emergency,
     .summary = "forbid the use of a version's weights until they are released",
     .text = "The quarantine follows the weights to every version that contains them or is "
             "built from them. It blocks new approvals of all of these, and ends the approvals "
             "of those that you could have quarantined yourself.",
     .example = "--version=credit-scorer/7 --cause=safety --incident=2026-17"},
    {.name = "release",
     .type = EVENT_VERSION_RELEASED,
     .found = "manifest_root",
     .filled = "quarantine",
     .answers_field = "quarantine",
     .answers = EVENT_VERSION_QUARANTINED,
     .summary = "end the quarantine of a version's weights",
     .text = "",
     .example = "--version=credit-scorer/7 --report=review.pdf"},
    {.name = "revoke",
     .type = EVENT_VERSION_REVOKED,
     .found = "manifest_root",
     .summary = "forbid the use of a version's weights",
     .text = "Two people must sign: --with=FILE.pub. The version stays retired for good. "
             "Only an override ('tally override') lets its weights be used again.",
     .example = "--version=credit-scorer/7 --cause=safety --with=bob.pub"},
    {.name = "deprecate",
     .type = EVENT_VERSION_DEPRECATED,
     .found = "manifest_root",
     .summary = "advise against a version for anything new",
     .text = "",
     .example = "--version=credit-scorer/6 --cause=replaced --successor=credit-scorer/7"},
    {.name = "retire",
     .type = EVENT_VERSION_RETIRED,
     .found = "manifest_root",
     .summary = "end the use of a version",
     .text = "There is no way back.",
     .example = "--version=credit-scorer/6 --cause=age"},
    {.name = "incident open",
     .type = EVENT_INCIDENT_OPENED,
     .next = "tally incident update --incident={incident}, and in the end tally incident close",
     .summary = "record that something went wrong",
     .text = "",
     .example = "--incident=2026-17 --severity=high --kind=discrimination "
                "--about=endpoint/scoring-eu"},
    {.name = "incident update",
     .type = EVENT_INCIDENT_UPDATED,
     .summary = "record what is known or done about an incident",
     .text = "",
     .example = "--incident=2026-17 --severity=serious --status=contained"},
    {.name = "incident close",
     .type = EVENT_INCIDENT_CLOSED,
     .summary = "record how an incident ended",
     .text = "",
     .example = "--incident=2026-17 --resolution=fixed --report=closing.pdf"},
    /* ---- emergencies and records ---- */
    {.name = "breakglass open",
     .type = EVENT_BREAKGLASS_OPENED,
     .next =
         "tally quarantine, tally deploy rollback or retire with --emergency={incident}; then "
         "tally breakglass close, and others review it in time",
     .summary = "set some rules aside in an emergency, for a while",
     .text = "It opens one environment, for the actions that it names and no others.",
     .example = "--incident=2026-17 --environment=production --actions=roll-back,quarantine "
                "--expires=4h --uses-max=2 --review-due=3d"},
    {.name = "breakglass close",
     .type = EVENT_BREAKGLASS_CLOSED,
     .filled = "opening uses",
     .answers_field = "opening",
     .answers = EVENT_BREAKGLASS_OPENED,
     .find = find_uses,
     .summary = "end an emergency",
     .text = "How often it was used is counted, unless --uses says it.",
     .example = "--incident=2026-17"},
    {.name = "breakglass review",
     .type = EVENT_BREAKGLASS_REVIEWED,
     .filled = "opening",
     .answers_field = "opening",
     .answers = EVENT_BREAKGLASS_OPENED,
     .summary = "judge what others did in an emergency",
     .text = "",
     .example = "--incident=2026-17 --finding=justified --report=review.pdf"},
    {.name = "erase request",
     .type = EVENT_ERASURE_REQUESTED,
     .filled = "target commitments",
     .find = find_committed,
     .next = "destroy the files with their FILE.salt, then: tally erase execute "
             "--subject={subject} "
             "--method=destroyed",
     .summary = "ask that something kept off the ledger be destroyed",
     .text = "It is about what an event of the subject committed to with --commit: all of it, "
             "unless --commitments names some of the files, or their hashes.",
     .example = "--subject=dataset/loans-2025 --ground=consent-withdrawn --due=30d"},
    {.name = "erase execute",
     .type = EVENT_ERASURE_EXECUTED,
     .filled = "request commitments",
     .answers_field = "request",
     .answers = EVENT_ERASURE_REQUESTED,
     .find = find_requested,
     .summary = "record that it is destroyed",
     .text = "",
     .example = "--subject=dataset/loans-2025 --method=destroyed --protocol=protocol.pdf"},
    {.name = "hold place",
     .type = EVENT_HOLD_PLACED,
     .next = "tally hold release --hold={hold} --order=FILE ends it",
     .summary = "forbid that anything in a scope be destroyed",
     .text = "",
     .example =
         "--hold=2026-1 --scope=model/credit-scorer --authority=court --order=order.pdf"},
    {.name = "hold release",
     .type = EVENT_HOLD_RELEASED,
     .summary = "end a hold",
     .text = "",
     .example = "--hold=2026-1 --order=order.pdf"},
    {.name = "override",
     OVERRIDE,
     .summary = "override a finding, so that it no longer applies",
     .text = "A finding is a revocation, a quarantine, a failed evaluation or a withdrawal of "
             "data. --subject is the subject under which it was recorded. Two people must "
             "sign, and both must be allowed to revoke versions of every model. Overrides need "
             "feature level 3, and the variants below need level 4.\n\nA plain override of a "
             "withdrawal only lets the artifacts that had already served keep running: nothing "
             "new is trained, approved or deployed on the data. --entirely ends a withdrawal "
             "that was a mistake. --for exempts one version from a finding, which still "
             "applies to everything else.\n\nA rejection, a risk assessment or a deprecation "
             "can be overridden as well. If a finding is open under the same subject, select "
             "the event to override with --event."},
    {.name = "set aside",
     .alias_of = "override",
     OVERRIDE,
     .summary = "run 'tally override' under another name",
     .text = "This command is an alias of 'tally override' and has the same options; see "
             "'tally help override'."},
    {.name = "annotate",
     .type = EVENT_ANNOTATION_ADDED,
     .summary = "commit to a note about a subject",
     .text = "The SHA-256 of the note is recorded. For one that somebody could guess, --commit "
             "records a salted hash as well.",
     .example = "--subject=model/credit-scorer --kind=minutes --file=minutes.pdf"},
    {.name = "retention set",
     .type = EVENT_RETENTION_SET,
     .summary = "say how long what is committed to under a subject is kept",
     .text = "",
     .example = "--subject=model/credit-scorer --retention=ten-years"},
    {.name = "export record",
     .type = EVENT_AUDIT_EXPORTED,
     .found = "to_size root",
     .more = exported,
     .find = find_exported,
     .summary = "record that the log was taken out, and for whom",
     .text = "",
     .example = "--ledger=acme --log=acme-log --purpose=external-audit --recipient=acme"},
    {0},
};
