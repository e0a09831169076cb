/* The commands for approval, deployment, emergencies and record keeping. */
#include <stddef.h>

#include "client/workflow/find/find.h"
#include "client/workflow/result_file.h"
#include "client/workflow/workflow.h"

static const struct workflow_option environment[] = {
    {.name = "environment",
     .argument = "NAME",
     .text = "the environment of the request, if several are open"},
    {.name = ""},
};

static const struct workflow_option change[] = {
    {.name = "change",
     .argument = "ID",
     .text = "the change request ('tally change request') that this version implements"},
    {.name = ""},
};

static const struct workflow_option withdrawn[] = {
    {.name = "environment",
     .argument = "NAME",
     .text = "the environment of the approval, or of the request if several are open"},
    {.name = "approval",
     .flag = true,
     .text = "end the approval that is in force for the version in that environment"},
    {.name = ""},
};

#define EMERGENCY                                                                              \
    {.name = "emergency",                                                                      \
     .argument = "INCIDENT",                                                                   \
     .text = "act under the emergency that you opened for this incident, which bypasses "      \
             "the policy"}
#define LIVE_VERSION                                                                           \
    {.name = "version",                                                                        \
     .argument = "MODEL/VERSION",                                                              \
     .text = "the version, if several are live at the endpoint"}

static const struct workflow_option emergency[] = {EMERGENCY, {.name = ""}};
static const struct workflow_option retired[] = {LIVE_VERSION, EMERGENCY, {.name = ""}};
static const struct workflow_option monitored[] = {
    LIVE_VERSION,
    {.name = "suite",
     .argument = "NAME",
     .text = "the task to read, if the report has several"},
    {.name = ""},
};

static const struct workflow_option exported[] = {
    {.name = "log",
     .required = true,
     .argument = "DIR",
     .text = "the directory that 'tally export' wrote"},
    {.name = ""},
};

static const struct workflow_option objection[] = {
    {.name = "event",
     .argument = "HASH",
     .text = "the hash of the event that recorded the finding, if there are several"},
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

static const struct workflow_option recipe_file[] = {
    {.name = "file",
     .required = true,
     .argument = "RECIPE",
     .text = "the recipe's file (YAML)"},
    {.name = ""},
};

const struct workflow workflow_rows_using[] = {
    /* ---- approval ---- */
    {.name = "request",
     .type = EVENT_APPROVAL_REQUESTED,
     .found = "manifest_root from_stage to_stage evidence policy_digest",
     .more = change,
     .find = find_request,
     .summary = "request approval of a version for an environment",
     .text = "The request is bound to the version's artifact, its newest results and the "
             "policy in force. If one of them changes, the request's approvals stop counting "
             "and you must make a new request.\n\nTo renew an approval, before or after it "
             "expires, run request, approve and promote again (from feature level 4 on). The "
             "old approval stays in force until the new one replaces it. A request that is "
             "older than the last promotion or withdrawal cannot be used.",
     .example = "--version=credit-scorer/7 --environment=production --expires=14d"},
    {.name = "approve",
     .type = EVENT_APPROVAL_GRANTED,
     .found = "manifest_root from_stage to_stage policy_digest",
     .filled = "environment request",
     .find = find_approved,
     .summary = "approve an open request",
     .text = "'tally pending' shows the open requests with the facts needed to review them. A "
             "request to renew an approval is approved in the same way.",
     .example = "--version=credit-scorer/7 --environment=production"},
    {.name = "reject",
     .type = EVENT_APPROVAL_REJECTED,
     .found = "manifest_root",
     .filled = "request",
     .more = environment,
     .find = find_rejected,
     .next = "once the cause is fixed, make a new request: tally request --version={version}",
     .summary = "reject an open request, which closes it",
     .text = "",
     .example = "--version=credit-scorer/7 --cause=fairness"},
    {.name = "withdraw",
     .type = EVENT_APPROVAL_WITHDRAWN,
     .filled = "withdrawn",
     .more = withdrawn,
     .find = find_withdrawn,
     .summary = "withdraw your vote or request, or a version's approval",
     .text =
         "Without --approval, the command withdraws your vote on the open request, or the "
         "request itself if you made it.\n\nWith --approval, it ends the version's approval in "
         "one environment (from feature level 4 on). This is not a finding: other environments "
         "are not affected, and the version can be approved again with a new request. You need "
         "a role that the policy requires of approvers or promoters of this version.",
     .example = "--version=credit-scorer/7"},
    {.name = "promote",
     .type = EVENT_STAGE_TRANSITIONED,
     .found = "manifest_root from_stage to_stage approvals policy_digest",
     .filled = "request",
     .find = find_promoted,
     .next = "tally deploy start --endpoint=ENDPOINT --version={version}",
     .summary = "complete a request, so that the version is approved for the environment",
     .text =
         "The policy in force decides whether the approvals, results and waiting time are "
         "sufficient; a denial lists the unmet requirements.\n\nIf the version is already "
         "approved for the environment, the command renews the approval (from feature "
         "level 4 on). The request must be newer than the last promotion or withdrawal."
         "\n\nWith --recipe, the recipe's service gets a version approved without a request, "
         "if the version matches the recipe and the policy accepts the recipe's approvals.",
     .example = "--version=credit-scorer/7 --environment=production"},
    {.name = "recipe propose",
     .type = EVENT_RECIPE_PROPOSED,
     .found = "models environment risk_tier service expires_ms base_roots code_roots "
              "data_roots datasets registrars suites",
     .more = recipe_file,
     .find = find_recipe,
     .next =
         "approvers read it with 'tally recipe show --recipe={recipe}', and then run: tally "
         "recipe approve --recipe={recipe}",
     .summary = "propose a recipe, by which a service gets matching versions approved",
     .text =
         "The file names the service, the models, the environment, the permitted bases, "
         "training code and data, and the test suites with their thresholds. A recipe cannot "
         "be changed; propose a new one under another name.",
     .example = "--recipe=customer-lora --file=recipe.yaml"},
    {.name = "recipe approve",
     .type = EVENT_RECIPE_APPROVED,
     .filled = "proposal",
     .find = find_proposal,
     .summary = "approve a recipe, and with it every version that will match it",
     .text =
         "Read the recipe first with 'tally recipe show'. The person who is responsible for "
         "the recipe's service cannot approve it.",
     .example = "--recipe=customer-lora"},
    {.name = "recipe withdraw",
     .type = EVENT_RECIPE_WITHDRAWN,
     .filled = "proposal",
     .find = find_proposal,
     .summary = "withdraw a recipe, so that it approves no further versions",
     .text = "This cannot be undone. Versions that the recipe has approved keep running, with "
             "the warning recipe_withdrawn.",
     .example = "--recipe=customer-lora"},
    {.name = "alias set",
     .type = EVENT_ALIAS_SET,
     .found = "new_root old_root",
     .find = find_alias,
     .summary = "point an alias of a model to a version",
     .text = "",
     .example = "--model=credit-scorer --alias=champion --version=credit-scorer/7"},
    {.name = "alias remove",
     .type = EVENT_ALIAS_REMOVED,
     .found = "old_root",
     .find = find_alias,
     .summary = "remove an alias of a model",
     .text = "",
     .example = "--model=credit-scorer --alias=champion"},
    /* ---- in use ---- */
    {.name = "deploy start",
     .type = EVENT_DEPLOYMENT_STARTED,
     .found = "manifest_root transition",
     .filled = "deployment",
     .find = find_started,
     .next = "tally deploy activate --endpoint={endpoint} --root=DIR with the artifact that "
             "the endpoint serves, or tally deploy fail",
     .summary = "record the start of a version's deployment to an endpoint",
     .text = "",
     .example = "--endpoint=scoring-eu --version=credit-scorer/7"},
    {.name = "deploy activate",
     .type = EVENT_DEPLOYMENT_ACTIVATED,
     .filled = "deployment",
     .find = find_under_way,
     .summary = "record that the version being deployed is live",
     .text =
         "--root is the directory that the endpoint serves, or its manifest root as computed "
         "there with 'tally adapter root'. Any artifact other than the approved one is "
         "denied.\n\nThe version replaces everything that is live at the endpoint. With --add "
         "it is served beside the other versions, up to 1,024 (from feature level 4 on).",
     .example = "--endpoint=scoring-eu --root=/srv/model"},
    {.name = "deploy fail",
     .type = EVENT_DEPLOYMENT_FAILED,
     .found = "manifest_root",
     .filled = "deployment",
     .find = find_under_way,
     .summary = "record that a deployment failed",
     .text = "",
     .example = "--endpoint=scoring-eu --cause=health"},
    {.name = "deploy rollback",
     .type = EVENT_DEPLOYMENT_ROLLED_BACK,
     .filled = "deployment from_root to_root",
     .find = find_rolled_back,
     .more = emergency,
     .summary = "record that an earlier version is live again",
     .text =
         "A rollback replaces one live version. If several are live, --from selects the one to "
         "replace.\n\nThe target is the version that was live before, unless --to names "
         "another. At an endpoint that has served several versions at once, it is the previous "
         "version of the same model that was not itself rolled back. The target must have been "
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
     .text = "--root is the directory that is served, or its manifest root as computed there "
             "with 'tally adapter root'.\n\nThe observation replaces the endpoint's earlier "
             "observations. With --add it is kept beside them, up to 1,024 (from feature level "
             "4 on).",
     .example = "--endpoint=scoring-eu --method=files --root=/srv/model"},
    {.name = "monitor",
     .type = EVENT_MONITORING_REPORTED,
     .filled = "manifest_root to_ms outcome",
     .more = monitored,
     .take = take_monitoring,
     .find = find_monitored,
     .summary = "record the result of monitoring an endpoint over a period",
     .text = "The report is about the live version. If several are live, --version or --root "
             "selects one. The period ends at the current time, unless --to gives its end.\n\n"
             "Without --metrics, the metrics are read from the report if it is a result file, "
             "as in 'tally evaluate'. Without --outcome, the outcome is 'measured', and the "
             "policy's thresholds decide.",
     .example = "--endpoint=scoring-eu --kind=drift --outcome=within --from=-1d "
                "--report=drift.json --metrics=psi=0.04"},
    {.name = "anchor",
     .type = EVENT_OPLOG_ANCHORED,
     .filled = "to_ms previous_root",
     .find = find_previous_segment,
     .summary = "record the hash of a segment of an operational log",
     .text = "The log itself stays off the ledger. Segments of the same kind form a chain, and "
             "the command finds the previous segment automatically.",
     .example = "--endpoint=scoring-eu --kind=inference --root=./log-2026-03 --from=-30d "
                "--entries-count=9120"},
    {.name = "quarantine",
     .type = EVENT_VERSION_QUARANTINED,
     .found = "manifest_root",
     .next = "tally release --version={version} --report=FILE ends the quarantine; tally "
             "revoke makes it permanent",
     .more = emergency,
     .summary = "quarantine a version's weights until they are released",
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
     .summary = "revoke a version, which forbids the use of its weights",
     .text = "Two people must sign; name the second with --with=FILE.pub. The version stays "
             "retired permanently. Only an override ('tally override') allows its weights to "
             "be used again.",
     .example = "--version=credit-scorer/7 --cause=safety --with=bob.pub"},
    {.name = "deprecate",
     .type = EVENT_VERSION_DEPRECATED,
     .found = "manifest_root",
     .summary = "deprecate a version, to advise against new uses of it",
     .text = "",
     .example = "--version=credit-scorer/6 --cause=replaced --successor=credit-scorer/7"},
    {.name = "retire",
     .type = EVENT_VERSION_RETIRED,
     .found = "manifest_root",
     .summary = "retire a version, which ends its use",
     .text = "This cannot be undone.",
     .example = "--version=credit-scorer/6 --cause=age"},
    {.name = "incident open",
     .type = EVENT_INCIDENT_OPENED,
     .next = "tally incident update --incident={incident}, and finally tally incident close",
     .summary = "open an incident",
     .text = "",
     .example = "--incident=2026-17 --severity=high --kind=discrimination "
                "--about=endpoint/scoring-eu"},
    {.name = "incident update",
     .type = EVENT_INCIDENT_UPDATED,
     .summary = "update the severity or status of an incident",
     .text = "",
     .example = "--incident=2026-17 --severity=serious --status=contained"},
    {.name = "incident close",
     .type = EVENT_INCIDENT_CLOSED,
     .summary = "close an incident and record its resolution",
     .text = "",
     .example = "--incident=2026-17 --resolution=fixed --report=closing.pdf"},
    /* ---- emergencies and records ---- */
    {.name = "breakglass open",
     .type = EVENT_BREAKGLASS_OPENED,
     .next = "run tally quarantine, tally deploy rollback or tally deploy retire with "
             "--emergency={incident}, then tally breakglass close; somebody else must review "
             "the emergency before the review is due",
     .summary = "open an emergency, which bypasses the policy for a limited time",
     .text = "The emergency applies to one environment, and only to the actions that --actions "
             "lists.",
     .example = "--incident=2026-17 --environment=production --actions=roll-back,quarantine "
                "--expires=4h --uses-max=2 --review-due=3d"},
    {.name = "breakglass close",
     .type = EVENT_BREAKGLASS_CLOSED,
     .filled = "opening uses",
     .answers_field = "opening",
     .answers = EVENT_BREAKGLASS_OPENED,
     .find = find_uses,
     .summary = "close an emergency",
     .text =
         "The command counts how often the emergency was used, unless --uses gives the number.",
     .example = "--incident=2026-17"},
    {.name = "breakglass review",
     .type = EVENT_BREAKGLASS_REVIEWED,
     .filled = "opening",
     .answers_field = "opening",
     .answers = EVENT_BREAKGLASS_OPENED,
     .summary = "review the actions that others took in an emergency",
     .text = "",
     .example = "--incident=2026-17 --finding=justified --report=review.pdf"},
    {.name = "erase request",
     .type = EVENT_ERASURE_REQUESTED,
     .filled = "target commitments",
     .find = find_committed,
     .next = "destroy each file and its FILE.salt outside the document store, then run: tally "
             "erase execute "
             "--subject={subject} --method=destroyed",
     .summary = "request the destruction of data that is kept off the ledger",
     .text = "The request covers the commitments of one event of the subject, such as the "
             "files of --commit. From feature level 4 on, it can also cover a document that "
             "the event names by its digest, and does so if the event has no commitments. To "
             "choose the documents, list the files or their hashes with --commitments.",
     .example = "--subject=dataset/loans-2025 --ground=consent-withdrawn --due=30d"},
    {.name = "erase execute",
     .type = EVENT_ERASURE_EXECUTED,
     .filled = "request commitments",
     .answers_field = "request",
     .answers = EVENT_ERASURE_REQUESTED,
     .find = find_requested,
     .summary = "record that the data of an erasure request was destroyed",
     .text =
         "Once the ledger has allowed the event, the command deletes the documents and their "
         "salts from the document store. A document that another event also names is kept, "
         "with a warning. Run 'tally documents purge' on every other copy of the store.",
     .example = "--subject=dataset/loans-2025 --method=destroyed --protocol=protocol.pdf"},
    {.name = "hold place",
     .type = EVENT_HOLD_PLACED,
     .next = "tally hold release --hold={hold} --order=FILE ends the hold",
     .summary = "place a legal hold, which forbids erasure within a scope",
     .text = "",
     .example =
         "--hold=2026-1 --scope=model/credit-scorer --authority=court --order=order.pdf"},
    {.name = "hold release",
     .type = EVENT_HOLD_RELEASED,
     .summary = "release a legal hold",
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
     .summary = "record the hash of a note about a subject",
     .text = "The SHA-256 of the note is recorded. If the note's content could be guessed, use "
             "--commit, which records a salted hash as well.",
     .example = "--subject=model/credit-scorer --kind=minutes --file=minutes.pdf"},
    {.name = "retention set",
     .type = EVENT_RETENTION_SET,
     .summary = "set the retention period of a subject's off-ledger data",
     .text = "",
     .example = "--subject=model/credit-scorer --retention=ten-years"},
    {.name = "export record",
     .type = EVENT_AUDIT_EXPORTED,
     .found = "to_size root",
     .more = exported,
     .find = find_exported,
     .summary = "record that the log was exported, and for whom",
     .text = "",
     .example = "--ledger=acme --log=acme-log --purpose=external-audit --recipient=acme"},
    {0},
};
