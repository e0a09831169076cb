/* The table of the commands that record one event, such as `tally approve`. workflow.h explains
 * a row, and tools/tally/command/workflow_command.c turns it into a command.
 * docs/internals/architecture.md follows one approval from its row to its receipt.
 *
 * The rows are in the order of the manual, under the groups of `tally help`. A row names only
 * what its event type does not imply: every payload field that is not `found` becomes an
 * option. Callbacks named take_* run on every attempt, and those named find_* only on the
 * first. Command and option names are released, and must not change. */
#include "base/count.h"
#include "client/workflow/authors.h"
#include "client/workflow/base_quarantine.h"
#include "client/workflow/defaults/defaults.h"
#include "client/workflow/defaults/open_stops.h"
#include "client/workflow/notes.h"
#include "client/workflow/ran_again.h"
#include "client/workflow/register/contents.h"
#include "client/workflow/register/data_files.h"
#include "client/workflow/result_file.h"
#include "client/workflow/workflow.h"

/* The rows of a table of options. The last argument is `text`; other members may follow. */
#define FLAG_OPTION(name_, ...) {.name = name_, .flag = true, .text = __VA_ARGS__}
#define TEXT_OPTION(name_, argument_, ...)                                                     \
    {.name = name_, .argument = (argument_), .text = __VA_ARGS__}
#define OPTIONS(...) ((const struct workflow_option[]){__VA_ARGS__, {.name = ""}})

/* The option of the commands that an emergency allows. */
#define WORKFLOW_EMERGENCY                                                                     \
    TEXT_OPTION("emergency", "INCIDENT",                                                       \
                "act under the emergency that you opened for this incident, which bypasses "   \
                "the policy")

/* The option of the stops whose payload has no field for an incident. */
#define ALLOW_UNCOMPARED                                                                       \
    FLAG_OPTION(DATA_WAIVER_OPTION,                                                            \
                "go on if the file list of a large data set is out of reach; reviews show it")
#define RELATED_INCIDENT TEXT_OPTION("incident", "INCIDENT", "the related incident")

#define RELEASE_TEXT                                                                           \
    "A release ends one quarantine. The command line shows its actor and its cause, and the "  \
    "quarantines that remain. If several are open, the command lists them and records "        \
    "nothing; give the hash of one as --quarantine. On the command line, a comma-separated "   \
    "list of hashes records a release for each."

#define LIVE_VERSION                                                                           \
    TEXT_OPTION("version", "MODEL/VERSION", "the version, if several are live at the endpoint")

#define SERVED_HOSTED                                                                          \
    TEXT_OPTION("hosted", "PROVIDER:ID",                                                       \
                "the hosted model that is served; --root is then its prompts and settings, "   \
                "if it has any")

/* The options of `evaluate` and `monitor` that decide what is read from the report. */
#define RESULT_FILE_OPTIONS                                                                    \
    TEXT_OPTION("select", "SELECTOR[,...]",                                                    \
                "the metrics to read from the report: names, or paths in JSON such as "        \
                "results/acc; NAME=PATH renames one, and '.' selects all"),                    \
        TEXT_OPTION("derive", "METRIC/STATISTIC[,...]",                                        \
                    "also record statistics over a metric's groups: min, max, or the worst "   \
                    "gap or ratio within an attribute, as in selection_rate/ratio"),           \
        FLAG_OPTION("attach", "record the report as it is, and read no values from it"),       \
        FLAG_OPTION("record-names",                                                            \
                    "record the report's names of metrics and groups for ever, even if they "  \
                    "look like free text")

static const struct workflow_option objection[] = {
    TEXT_OPTION(
        "event", "HASH|N",
        "the hash of the event that recorded the finding, or the number of its record, if "
        "there are several"),
    TEXT_OPTION("for", "MODEL/VERSION",
                "override the finding only for this version, or for dataset/NAME"),
    FLAG_OPTION("entirely", "end the finding completely, even a withdrawal of data"),
    {.name = ""},
};

static const struct workflow_option environment[] = {
    TEXT_OPTION("environment", "NAME", "the environment of the request, if several are open"),
    {.name = ""},
};

static const struct workflow_option effort[] = {
    TEXT_OPTION("flop", "NUMBER", "floating-point operations that the run used, such as 1.2e21",
                .required = true),
    TEXT_OPTION("energy", "WH", "energy in watt-hours, if it was measured", .max = INT64_MAX),
    TEXT_OPTION("duration", "DURATION", "how long the run took, such as 3h20m"),
    {.name = ""},
};

static const struct workflow rows[] = {
    /* ---- Manage people, keys and roles ---- */
    {.name = "organisation register",
     .type = EVENT_ORGANISATION_REGISTERED,
     .found = "kind",
     .find = find_organisation_kind,
     .summary = "register an organisation, or one of its units or sites",
     .text = "Write a unit as acme/unit/credit and a site as acme/site/oslo.",
     .example = "acme/unit/credit"},
    {.name = "principal register",
     .type = EVENT_PRINCIPAL_REGISTERED,
     .summary = "register a principal: a person, service or robot",
     .text = "The id can never be removed from the ledger, so use a random id instead of a "
             "person's name, and record the name with 'tally principal name'.",
     .example = "p7f3 --kind=human"},
    {.name = "principal update",
     .type = EVENT_PRINCIPAL_UPDATED,
     .filled = "unit site responsible",
     .find = find_principal_facts,
     .summary = "change a principal's unit, site or responsible person",
     .text = "An omitted option keeps its current value. --unit=none, --site=none and "
             "--responsible=none clear the value.",
     .example = "p7f3 --unit=acme/unit/credit"},
    {.name = "principal name",
     .type = EVENT_PRINCIPAL_NAMED,
     .found = "commitment",
     .more =
         OPTIONS(TEXT_OPTION("name", "TEXT", "the name, as people write it", .required = true)),
     .take = notes_take_name,
     .summary = "record the name of the person or service behind a principal",
     .text = "The name goes into the document store, and the ledger records only a salted hash "
             "of it. 'tally pending' and the reports then show the name beside the id. The "
             "newest name counts, and 'tally erase request' can erase it. The role admin is "
             "enough, whatever the policy is. The command needs feature level 4.",
     .example = "p7f3 --name='Ada Example'"},
    {.name = "principal suspend",
     .type = EVENT_PRINCIPAL_SUSPENDED,
     .summary = "suspend a principal until it is reinstated",
     .text = "For a leaver, use 'tally principal offboard', which also revokes certificates, "
             "tokens, keys and roles.",
     .example = "p7f3 --cause=investigation"},
    {.name = "principal reinstate",
     .type = EVENT_PRINCIPAL_REINSTATED,
     .filled = "suspension",
     .find = find_reinstated,
     .summary = "end the suspension of a principal",
     .text = "The event names the newest suspension, and ends all of them. Each signer is "
             "shown their causes.\n\n"
             "The principal's certificates, tokens, links and sessions become valid again, "
             "except those that are older than a suspension for a compromise.",
     .example = "p7f3"},
    {.name = "key enrol",
     .type = EVENT_KEY_ENROLLED,
     .found = "credential_id",
     .take = take_passkey,
     .summary = "enrol a key that signs for a principal",
     .text = "'tally keygen' creates the secret key FILE and the public key FILE.pub. Only the "
             "public key is needed here; the secret key stays with its owner. For a passkey, "
             "FILE.pub comes from the page of 'tally key invite'. A person who has had a key "
             "must consent to another one: name one of their keys in --with.",
     .example = "p7f3 --public-key=p7f3.pub"},
    {.name = "key rotate",
     .type = EVENT_KEY_ROTATED,
     .found = "credential_id",
     .filled = "old_key_id",
     .take = take_passkey,
     .find = find_own_key,
     .summary = "replace a principal's key with a new one",
     .text = "The key that is replaced is the one of --key, unless --old-key-id names another.",
     .example = "p7f3 --public-key=new.pub"},
    {.name = "key revoke",
     .type = EVENT_KEY_REVOKED,
     .summary = "revoke a key, so that it cannot sign further events",
     .text = "If the key was compromised, --compromised-since names the first record that an "
             "attacker may have signed. The key's signatures on that record and on later ones "
             "stop counting.",
     .example = "p7f3 --public-key=p7f3.pub"},
    {.name = "role grant",
     .type = EVENT_ROLE_GRANTED,
     .summary = "grant a role to a principal",
     .example = "p7f3 --role=approver --scope=model/credit-scorer --expires=365d"},
    {.name = "role revoke",
     .type = EVENT_ROLE_REVOKED,
     .summary = "revoke a role of a principal",
     .text = "Give the role and the scope exactly as they were granted.",
     .example = "p7f3 --role=approver --scope=model/credit-scorer"},
    {.name = "delegation grant",
     .type = EVENT_DELEGATION_GRANTED,
     .found = "scopes types",
     .more = OPTIONS(
         TEXT_OPTION("scope", "SCOPE[,...]",
                     "the subjects that it covers, such as dataset, model/credit-scorer or "
                     "model/support-*",
                     .required = true),
         TEXT_OPTION(
             "events", "TYPE[,...]",
             "event types, or the tasks train, evaluate, release, deploy, monitor and retire",
             .required = true)),
     .take = take_delegation,
     .summary = "let a service record events without a person's signature",
     .text = "Only the person responsible for the service can grant a delegation. That person "
             "counts as an author of what the service trains. The service still needs its own "
             "roles. The task train covers registering inputs, models, runs, versions and "
             "attestations; evaluate covers evaluations; release covers requests, promotions "
             "and aliases; deploy covers deployments; monitor covers observations, monitoring "
             "reports, log anchors and opening incidents; and retire covers deprecating, "
             "retiring and archiving. The other types that can be delegated are "
             "endpoint.registered, dataset.quarantined, version.quarantined and "
             "annotation.added.",
     .example = "ci --scope=model/credit-scorer,dataset --events=train,evaluate "
                "--expires=90d"},
    {.name = "delegation revoke",
     .type = EVENT_DELEGATION_REVOKED,
     .filled = "delegation",
     .find = find_delegation,
     .summary = "end a delegation before it expires",
     .text = "The person who granted it or an admin can revoke it, whatever the policy is. By "
             "default the service's only current delegation is revoked. Events that the "
             "delegation has already covered stay valid.",
     .example = "ci"},
    {.name = "root rotate",
     .type = EVENT_ROOT_ROTATED,
     .filled = "previous",
     .find = find_root_keys,
     .summary = "replace the ledger's root keys",
     .text = "The root keys are the last resort: with --as-root they can do whatever an admin "
             "may do, and the policy is not consulted. A rotation must be signed by the "
             "current threshold of the current keys, and by --threshold of the new keys. "
             "--keys lists the complete new set.",
     .example = "acme --keys=r1.pub,r2.pub,r3.pub --threshold=2 --with=r1,r2"},

    /* ---- Write policies ---- */
    {.name = "policy publish",
     .type = EVENT_POLICY_PUBLISHED,
     .found = "version previous_digest policy",
     .more = OPTIONS(
         TEXT_OPTION("file", "POLICY",
                     "the policy file (YAML); default: the built-in policy with this name"),
         FLAG_OPTION("cancel", "cancel the pending policy; --policy names the one in force")),
     .find = find_policy,
     .summary = "publish a policy, which takes effect after a delay",
     .text =
         "To change the policy, edit the output of 'tally policy export'. --policy defaults to "
         "the name in the file, which the document store keeps for the next export. Every "
         "signer sees the difference from the policy in force.\n\n"
         "The command warns of the problems that "
         "'tally policy check' finds with the ledger's people, and of stops that nobody could "
         "record. The first policy must be signed by "
         "two admins, or by the only admin; the policy in force decides who must sign "
         "later ones. Without --file, the command publishes the built-in policy of that "
         "name, in the variant for the ledger's feature level.\n\n"
         "From feature level 7 on, the policy replaces one that is not in force yet, and "
         "only its own --delay counts. To cancel such a pending policy, publish the policy "
         "in force again, which --cancel does without its file.",
     .example = "--file=policy.yaml --with=bob"},

    /* ---- Operate a cluster ---- */
    {.name = "cluster acknowledge",
     .type = EVENT_RECOVERY_ACKNOWLEDGED,
     .filled = "recovery",
     .find = find_recovery,
     .summary = "confirm that the records which a recovery may have lost were dealt with",
     .text = "After 'tally cluster recover', 'tally status' and 'tally cluster status' warn "
             "until an administrator runs this command. First record again every revocation, "
             "quarantine and suspension that was made after the snapshot. The role admin is "
             "enough, whatever the policy is. By default the newest recovery is acknowledged.",
     .example = "acme"},

    /* ---- Register models and their inputs ---- */
    {.name = "base register",
     .type = EVENT_BASE_MODEL_REGISTERED,
     .found = "files_root",
     .filled = "name",
     .more = OPTIONS(
         TEXT_OPTION("withhold", CONTENTS_WITHHOLD_ARGUMENT, CONTENTS_WITHHOLD_TEXT),
         TEXT_OPTION(CONTENTS_EXEMPT, CONTENTS_WITHHOLD_ARGUMENT, CONTENTS_EXEMPT_TEXT)),
     .find = find_name,
     .summary = "register a base model by its manifest root",
     .text = "DIR may also be a hub id, ORG/NAME[@REVISION], of a model in the local Hugging "
             "Face cache. The command downloads nothing, and refuses an unfinished download. "
             "With --hosted, the base is a model at a provider, and needs no DIR.",
     .example = "tiny-llama-1.1b --name=TinyLlama/TinyLlama-1.1B --licence=apache-2.0 "
                "./tiny-llama"},
    {.name = "dataset register",
     .type = EVENT_DATASET_REGISTERED,
     .filled = "name",
     .more = OPTIONS(ALLOW_UNCOMPARED),
     .find = find_name,
     .summary = "register a data set by its manifest root",
     .text = "DIR may also be one file, which counts as a directory with only that "
             "file.\n\nFrom feature level 5 on, a data set inherits the withdrawals and "
             "quarantines of every data set that has one of its data files. The command finds "
             "these itself, and prints them. Use --derived-from for data that were filtered, "
             "converted or otherwise changed, and for synthetic data. It takes the NAME of a "
             "data set, base/NAME or MODEL/VERSION. Separate several names with commas.\n\n"
             "--data-class needs feature level 7. Data keep the highest class of their sources "
             "and of the same content under other names; only 'tally correct' lowers a class.",
     .example = "loans-2025 --licence=cc-by-4.0 ./loans"},
    {.name = "code register",
     .type = EVENT_CODE_REGISTERED,
     .filled = "name",
     .find = find_name,
     .summary = "register training or evaluation code by its manifest root",
     .example = "trainer-1.2 --revision=8b1f2c ./trainer"},
    {.name = "model create",
     .type = EVENT_MODEL_CREATED,
     .filled = "name",
     .find = find_name,
     .summary = "create a model, with an owner and a risk tier",
     .example = "credit-scorer --owner=p7f3 --risk-tier=high"},
    {.name = "model update",
     .type = EVENT_MODEL_UPDATED,
     .summary = "change the owner or the risk tier of a model",
     .text = "An omitted option keeps its current value. The built-in policies need a second "
             "signer to change a tier, and below feature level 7 also to change the owner of a "
             "model of medium or high risk.",
     .example = "credit-scorer --owner=p9a1"},
    {.name = "model archive",
     .type = EVENT_MODEL_ARCHIVED,
     .summary = "archive a model, so that nothing new can be registered under it",
     .text = "This cannot be undone. An approved version still gets a yes where it has served. "
             "The command lists these versions, and 'tally withdraw --approval' stops each.",
     .example = "credit-scorer --cause=replaced --successor=credit-scorer-2"},
    {.name = "change request",
     .type = EVENT_CHANGE_REQUESTED,
     .summary = "request a change to a model",
     .text = "The rationale stays off the ledger; its SHA-256 is recorded.",
     .example = "2026-4 --model=credit-scorer --kind=new-data --rationale=why.md"},
    {.name = "run start",
     .type = EVENT_RUN_STARTED,
     .more = OPTIONS(
         TEXT_OPTION("base", "NAME",
                     "the registered base model that the run starts from, or a version as "
                     "model/M/version/V",
                     .required = true),
         TEXT_OPTION("trained-on", "DATASET[,...]",
                     "registered data sets that the run trains on"),
         TEXT_OPTION("code", "NAME", "the registered code that the run executes")),
     .take = authors_take,
     .find = find_run_inputs,
     .summary = "record the start of a training run, with its base and data sets",
     .example = "credit-scorer/r12 --base=tiny-llama-1.1b --trained-on=loans-2025 "
                "--method=lora --hyper-parameters=config.yaml --seed=42"},
    {.name = "run complete",
     .type = EVENT_RUN_COMPLETED,
     .found = "effort",
     .more = effort,
     .find = find_effort,
     .summary = "record the output of a training run and the compute that it used",
     .example = "credit-scorer/r12 --output-root=./adapter --flop=1.2e18 --duration=3h20m"},
    {.name = "run fail",
     .type = EVENT_RUN_FAILED,
     .found = "effort",
     .more = effort,
     .find = find_effort,
     .summary = "record that a training run ended without a result",
     .text = "The compute that the run used is still counted.",
     .example = "credit-scorer/r12 --cause=diverged --flop=3e17"},

    /* ---- Evaluate and review ---- */
    {.name = "evaluate",
     .type = EVENT_EVALUATION_RECORDED,
     .found = "manifest_root",
     .filled = "suite suite_digest result",
     .more = OPTIONS(
         TEXT_OPTION("tested-on", "DATASET[,...]",
                     "registered data sets that the version was tested on; by default, "
                     "those that hold the tests"),
         FLAG_OPTION(RAN_AGAIN_OPTION, RAN_AGAIN_TEXT), ALLOW_UNCOMPARED, RESULT_FILE_OPTIONS),
     .take = take_evaluation,
     .find = find_tested_on,
     .summary = "record the result of an evaluation of a version",
     .text =
         "--report reads the metrics, the suite, the test digest and the tool from the result "
         "file of a known tool, such as lm-evaluation-harness or Inspect, or from a JSON or "
         "CSV table. It may name the tool's output folder. In other JSON, --select names the "
         "metrics. Other options have priority "
         "over the file. If the file has several tasks, --suite selects one. Without --result, "
         "the result is 'measured', and the policy's thresholds decide.\n\n"
         "With --metrics or --result, a file that cannot be read is recorded as it is. "
         "--attach does that for any file.\n\n"
         "--tests is the file or directory of tests that were run. Its hash distinguishes "
         "this suite from another one with the same name. Without a result file, --suite and "
         "--tests are required.",
     .example = "credit-scorer/7 --category=quality --report=results.json"},
    {.name = "evaluate retract",
     .type = EVENT_EVALUATION_RETRACTED,
     .more = OPTIONS(
         TEXT_OPTION("suite", "NAME",
                     "the suite of the evaluation to retract, if the version has several"),
         TEXT_OPTION("event", "HASH|N",
                     "the hash of the event that recorded the evaluation, or the number of its "
                     "record")),
     .find = find_retracted,
     .summary = "retract the result of an evaluation, so that it stops counting",
     .example = "credit-scorer/7 --suite=bias-1 --cause=contamination"},
    {.name = "assess",
     .type = EVENT_RISK_ASSESSED,
     .found = "manifest_root",
     .summary = "record a risk assessment of a version",
     .example = "credit-scorer/7 --tier=high --substantial-modification=no "
                "--report=risk.pdf"},
    {.name = "ask",
     .type = EVENT_APPROVAL_COMMENTED,
     .filled = "request",
     .more = environment,
     .find = find_asked,
     .summary = "ask a question about an open request, without a vote",
     .text = "A question neither delays nor changes the request. The text can be erased, but "
             "the path of --file stays in the ledger. It needs feature level 5.",
     .example = "credit-scorer/7 --comment='Why did recall fall?'"},
    {.name = "answer",
     .type = EVENT_APPROVAL_COMMENTED,
     .filled = "request",
     .more =
         OPTIONS(TEXT_OPTION("environment", "NAME",
                             "the environment of the request, if several are open"),
                 TEXT_OPTION("question", "HASH|N",
                             "the hash of the question's event, or the number of its record")),
     .find = find_question,
     .summary = "answer a question about an open request",
     .text = "Without --question, it answers the only unanswered question of another person. "
             "'tally pending' shows the questions with their numbers.",
     .example = "credit-scorer/7 --comment='The test set is harder.'"},
    {.name = "reject",
     .type = EVENT_APPROVAL_REJECTED,
     .found = "manifest_root",
     .filled = "request",
     .more = environment,
     .find = find_rejected,
     .summary = "reject an open request, which closes it",
     .example = "credit-scorer/7 --cause=fairness"},
    {.name = "withdraw",
     .type = EVENT_APPROVAL_WITHDRAWN,
     .filled = "withdrawn",
     .more = OPTIONS(
         TEXT_OPTION("environment", "NAME",
                     "the environment of the approval, or of the request if several are open"),
         FLAG_OPTION("approval",
                     "end the approval that is in force for the version in that environment")),
     .find = find_withdrawn,
     .summary = "withdraw your vote, a request or a version's approval",
     .text =
         "Without --approval, the command withdraws your vote on the open request, or the "
         "request itself if you made it. Otherwise it closes the request without rejecting it "
         "(from feature level 6 on), which needs the same role as --approval.\n\n"
         "With --approval, it ends the version's approval in "
         "one environment (from feature level 4 on). This is not a finding: other environments "
         "are not affected, and the version can be approved again with a new request. You need "
         "a role that the policy requires of approvers or promoters of this version.",
     .example = "credit-scorer/7"},
    {.name = "annotate",
     .type = EVENT_ANNOTATION_ADDED,
     .summary = "record the hash of a note about a subject",
     .text = "The SHA-256 of the note is recorded. If the note's content could be guessed, use "
             "--commit, which records a salted hash as well.",
     .example = "--subject=model/credit-scorer --kind=minutes --file=minutes.pdf"},

    /* ---- Everyday commands ---- */
    {.name = "request",
     .type = EVENT_APPROVAL_REQUESTED,
     .found = "manifest_root from_stage to_stage evidence policy_digest",
     .more = OPTIONS(TEXT_OPTION(
         "change", "ID",
         "the change request ('tally change request') that this version implements")),
     .find = find_request,
     .summary = "request approval of a version for an environment",
     .text =
         "The request is bound to the version's artifact, its newest results and the "
         "policy in force. If one of them changes, the request's approvals stop counting "
         "and you must make a new request. From feature level 5 on, repeating a request that "
         "is open changes nothing.\n\nTo renew an approval, before or after it "
         "expires, run request, approve and promote again (from feature level 4 on). The "
         "old approval stays in force until the new one replaces it. A request that is "
         "older than the last promotion or withdrawal cannot be used.\n\nWith --once, a "
         "repeated job asks nobody again: the command records nothing if your earlier request "
         "for the version and environment is open or approved, and fails if it was rejected or "
         "withdrawn. With --wait, it succeeds once the version can be promoted or has been. If "
         "the time ends first, the status is 10 and the request stays open.",
     .example = "credit-scorer/7 --environment=production --expires=14d"},
    {.name = "approve",
     .type = EVENT_APPROVAL_GRANTED,
     .found = "manifest_root from_stage to_stage policy_digest",
     .filled = "environment request",
     .find = find_approved,
     .summary = "vote for an open request",
     .text =
         "A vote does not let the version run; 'tally promote' does, once the policy is "
         "satisfied. 'tally pending' shows the open requests with the facts needed to review "
         "them.\n\nWith --list, the command shows a table of the requests and signs once, "
         "after you type yes or give --confirm. It leaves out rows with a warning, an open "
         "question or changed prompts, unless --include names them.",
     .example = "credit-scorer/7 --environment=production"},
    {.name = "promote",
     .type = EVENT_STAGE_TRANSITIONED,
     .found = "manifest_root from_stage to_stage approvals policy_digest",
     .filled = "environment request",
     .find = find_promoted,
     .summary = "complete a request, so that the version is approved for the environment",
     .text =
         "The policy in force decides whether the approvals, results and waiting time are "
         "sufficient; a denial lists the unmet requirements. --environment may be left out "
         "if the version has only one open request.\n\nIf the version is already "
         "approved for the environment, the command renews the approval (from feature "
         "level 4 on). The request must be newer than the last promotion or withdrawal."
         "\n\nWith --recipe, the recipe's service gets a version approved without a request, "
         "if the version matches the recipe and the policy accepts the recipe's approvals.",
     .example = "credit-scorer/7"},
    {.name = "revoke",
     .type = EVENT_VERSION_REVOKED,
     .found = "manifest_root",
     .summary = "revoke a version, which forbids the use of its weights",
     .text = "Two people must sign; name the second with --with=NAME. The version stays "
             "retired permanently. Only an override ('tally override') allows its weights to "
             "be used again.\n\nWhile the second signature is missing, the command records a "
             "quarantine if you may, which stops the version at once. If you abandon the "
             "revocation, end that quarantine with 'tally release'.",
     .example = "credit-scorer/7 --cause=safety --with=bob"},

    /* ---- Approve versions automatically ---- */
    {.name = "recipe propose",
     .type = EVENT_RECIPE_PROPOSED,
     .found = "models environment risk_tier service expires_ms base_roots code_roots "
              "data_roots datasets registrars suites",
     .more =
         OPTIONS(TEXT_OPTION("file", "RECIPE", "the recipe's file (YAML)", .required = true)),
     .find = find_recipe,
     .summary = "propose a recipe, by which a service gets matching versions approved",
     .text =
         "The file names the service, the models, the environment, the permitted bases, "
         "training code and data, and the test suites with their thresholds. A recipe cannot "
         "be changed; propose a new one under another name.",
     .example = "customer-lora --file=recipe.yaml"},
    {.name = "recipe approve",
     .type = EVENT_RECIPE_APPROVED,
     .filled = "proposal",
     .find = find_proposal,
     .summary = "approve a recipe, and with it every version that will match it",
     .text =
         "Read the recipe first with 'tally recipe show'. The person who is responsible for "
         "the recipe's service cannot approve it.",
     .example = "customer-lora"},
    {.name = "recipe withdraw",
     .type = EVENT_RECIPE_WITHDRAWN,
     .filled = "proposal",
     .find = find_proposal,
     .summary = "withdraw a recipe, so that it approves no further versions",
     .text = "This cannot be undone. Versions that the recipe has approved keep running, with "
             "the warning recipe_withdrawn.",
     .example = "customer-lora"},

    /* ---- Deploy and monitor ---- */
    {.name = "environment register",
     .type = EVENT_ENVIRONMENT_REGISTERED,
     .summary = "register an environment, for which versions can be approved",
     .example = "production --kind=production"},
    {.name = "endpoint register",
     .type = EVENT_ENDPOINT_REGISTERED,
     .summary = "register an endpoint that serves models",
     .example = "scoring-eu --environment=production --kind=online"},
    {.name = "alias set",
     .type = EVENT_ALIAS_SET,
     .found = "new_root old_root",
     .find = find_alias,
     .summary = "point an alias of a model to a version",
     .text = "On the command line, --model is by default the model of the version.",
     .example = "credit-scorer/7 --alias=champion"},
    {.name = "alias remove",
     .type = EVENT_ALIAS_REMOVED,
     .found = "old_root",
     .find = find_alias,
     .summary = "remove an alias of a model",
     .example = "credit-scorer --alias=champion"},
    {.name = "deploy start",
     .type = EVENT_DEPLOYMENT_STARTED,
     .found = "manifest_root transition",
     .filled = "deployment",
     .find = find_started,
     .summary = "record the start of a version's deployment to an endpoint",
     .example = "credit-scorer/7 --endpoint=scoring-eu"},
    {.name = "deploy activate",
     .type = EVENT_DEPLOYMENT_ACTIVATED,
     .filled = "deployment manifest_root",
     .more = OPTIONS(SERVED_HOSTED),
     .take = take_served,
     .find = find_under_way,
     .summary = "record that the version being deployed is live",
     .text =
         "--root is the directory that the endpoint serves, or its manifest root as computed "
         "there with 'tally adapter root'. Any artifact other than the approved one is "
         "denied.\n\nThe version replaces everything that is live at the endpoint. With --add "
         "it is served beside the other versions, up to 1,024 (from feature level 4 on).",
     .example = "scoring-eu --root=/srv/model"},
    {.name = "deploy fail",
     .type = EVENT_DEPLOYMENT_FAILED,
     .found = "manifest_root",
     .filled = "deployment",
     .find = find_under_way,
     .summary = "record that a deployment failed",
     .example = "scoring-eu --cause=health"},
    {.name = "deploy rollback",
     .type = EVENT_DEPLOYMENT_ROLLED_BACK,
     .filled = "deployment from_root to_root",
     .find = find_rolled_back,
     .more = OPTIONS(WORKFLOW_EMERGENCY, RELATED_INCIDENT),
     .summary = "record that an earlier version is live again",
     .text =
         "A rollback replaces one live version. If several are live, --from selects the one to "
         "replace.\n\nThe target is the version that was live before, unless --to names "
         "another. A version that was rolled back there is skipped, and so "
         "are other models at an endpoint that has served several versions at once. If the "
         "version may not "
         "run, the newest earlier one of the same model that may run is preferred. The target "
         "must have been approved for the environment, and must not be revoked, in "
         "quarantine or stopped by a rollback.\n\nFrom feature level 9 on, the causes safety "
         "and fairness stop the replaced version until it is approved again. The stop reaches "
         "the whole environment if you could roll back every endpoint there.\n\nA job should "
         "give --from. Like --to, it implies --once: if that "
         "rollback is recorded, the command succeeds without a record. Without both, the "
         "command fails if your own rollback with the same cause made the version live.",
     .example = "scoring-eu --cause=safety"},
    {.name = "deploy retire",
     .type = EVENT_DEPLOYMENT_RETIRED,
     .filled = "deployment manifest_root",
     .more = OPTIONS(LIVE_VERSION, SERVED_HOSTED, WORKFLOW_EMERGENCY),
     .take = take_version,
     .find = find_retired,
     .summary = "record that a version is no longer live",
     .text = "If several versions are live, --version or --root names the one to remove. They "
             "can also name an artifact that was only observed at the endpoint (from feature "
             "level 4 on).",
     .example = "scoring-eu"},
    {.name = "observe",
     .type = EVENT_DEPLOYMENT_OBSERVED,
     .filled = "observed_ms",
     .more = OPTIONS(SERVED_HOSTED),
     .take = take_observed,
     .find = find_observed,
     .summary = "record which artifact an endpoint serves",
     .text =
         "--root is the directory that is served, or its manifest root as computed there "
         "with 'tally adapter root'.\n\nThe observation replaces the endpoint's earlier "
         "observations. With --add it is kept beside them, up to 1,024 (from feature level "
         "4 on).\n\nFrom feature level 5 on, --replica names one server process. The "
         "command then changes only that replica's observations, and records nothing if they "
         "would stay the same. --stopped ends the observation of --root, or without --root "
         "all observations of the replica, such as one that is gone for good. No deployment "
         "changes.\n\nAn observation with --gate-mode or --renew-within is always recorded.",
     .example = "scoring-eu --method=files --root=/srv/model"},
    {.name = "monitor",
     .type = EVENT_MONITORING_REPORTED,
     .filled = "manifest_root to_ms outcome",
     .more =
         OPTIONS(LIVE_VERSION, SERVED_HOSTED,
                 TEXT_OPTION("suite", "NAME", "the task to read, if the report has several"),
                 RESULT_FILE_OPTIONS),
     .take = take_monitoring,
     .find = find_monitored,
     .summary = "record the result of monitoring an endpoint over a period",
     .text = "The report is about the live version. If several are live, --version or --root "
             "selects one. The period ends at the current time, unless --to gives its end.\n\n"
             "Without --metrics, the metrics are read from the report if it is a result file, "
             "as in 'tally evaluate'. Without --outcome, the outcome is 'measured', and the "
             "policy's thresholds decide. With any other outcome and no --select, metrics are "
             "read only from a known tool's file, or one with the field 'metrics', or 'metric' "
             "and 'value'. Otherwise the report is recorded without metrics.",
     .example = "scoring-eu --kind=drift --outcome=within --from=-1d "
                "--report=drift.json --metrics=psi=0.04"},
    {.name = "anchor",
     .type = EVENT_OPLOG_ANCHORED,
     .filled = "to_ms previous_root",
     .find = find_previous_segment,
     .summary = "record the hash of a segment of an operational log",
     .text = "The log itself stays off the ledger. Segments of the same kind form a chain, and "
             "the command finds the previous segment automatically.",
     .example = "scoring-eu --kind=inference --root=./log-2026-03 --from=-30d "
                "--entries-count=9120"},

    /* ---- Block or retire models and data ---- */
    {.name = "base status",
     .type = EVENT_BASE_MODEL_STATUS,
     .found = "manifest_root",
     .filled = "quarantine",
     .more = OPTIONS(RELATED_INCIDENT),
     .find = find_base_status,
     .summary = "change the status of a base model, for example to revoke it",
     .text = "The statuses quarantined and released need feature level 9. 'tally quarantine "
             "base/NAME' and 'tally release base/NAME' record them too.",
     .example = "tiny-llama-1.1b --status=revoked --advisory=advisory.pdf --with=bob"},
    {.name = "dataset quarantine",
     .type = EVENT_DATASET_QUARANTINED,
     .found = "manifest_root",
     .more = OPTIONS(RELATED_INCIDENT),
     .summary = "quarantine a data set until it is released",
     .example = "loans-2025 --cause=privacy"},
    {.name = "dataset release",
     .type = EVENT_DATASET_RELEASED,
     .found = "manifest_root",
     .filled = "quarantine",
     .find = find_released,
     .summary = "end the quarantine of a data set",
     .text = RELEASE_TEXT,
     .example = "loans-2025 --report=review.pdf --with=bob"},
    {.name = "dataset withdraw",
     .type = EVENT_DATASET_CONSENT_WITHDRAWN,
     .found = "manifest_root",
     .filled = "effective_ms",
     .find = find_now,
     .summary = "record that people withdrew consent to the use of their data",
     .text = "The withdrawal takes effect immediately, or at the past or future time of "
             "--effective. From then on, no run can start on the data, and no version that was "
             "trained on the data can be approved. Artifacts that had already served may run "
             "until the policy's grace period ends.\n\nThe names of the people stay off the "
             "ledger: --commit records a salted hash of the file that lists them.",
     .example = "loans-2025 --scope=part --records-count=3 --commit=who.txt"},
    {.name = "quarantine",
     .type = EVENT_VERSION_QUARANTINED,
     .found = "manifest_root",
     .more = OPTIONS(WORKFLOW_EMERGENCY),
     .summary = "quarantine a version's weights, or a base, until a release",
     .text = "The quarantine follows the weights to every version that contains them or is "
             "built from them. It blocks new approvals of all of these, and until its release "
             "stops those that you could have quarantined yourself.\n\nFor a base, give "
             "base/NAME in "
             "place of the version. That records base_model.status, and needs feature level 9.",
     .example = "credit-scorer/7 --cause=safety --incident=2026-17"},
    {.name = "release",
     .type = EVENT_VERSION_RELEASED,
     .found = "manifest_root",
     .filled = "quarantine",
     .find = find_released,
     .summary = "end the quarantine of a version's weights, or of a base",
     .text = RELEASE_TEXT "\n\nFor a base, give base/NAME in place of the version. Two people "
                          "must sign its release, whatever the policy allows.",
     .example = "credit-scorer/7 --comment='The alarm was false.' --with=bob"},
    {.name = "deprecate",
     .type = EVENT_VERSION_DEPRECATED,
     .found = "manifest_root",
     .summary = "deprecate a version, to advise against new uses of it",
     .example = "credit-scorer/6 --cause=replaced --successor=credit-scorer/7"},
    {.name = "retire",
     .type = EVENT_VERSION_RETIRED,
     .found = "manifest_root",
     .summary = "retire a version, which ends its use",
     .text = "This cannot be undone. For any cause but 'replaced' and 'age', the command also "
             "retires the version's declared conversions; --dry-run lists them.",
     .example = "credit-scorer/6 --cause=age"},
    {.name = "override",
     .type = EVENT_CORRECTION_RECORDED,
     .found = "field licence kind retracts data_class",
     .more = objection,
     .take = take_override,
     .find = find_objection,
     .summary = "override a finding, so that it no longer applies",
     .text =
         "A finding is a revocation, a quarantine, a failed evaluation, a withdrawal of "
         "data, or a rollback for safety or fairness. --subject is the subject under which it "
         "was recorded, so for a rollback it is the endpoint. Two people must "
         "sign, and both must be allowed to revoke versions of every model. Overrides need "
         "feature level 3, and the variants below need level 4.\n\nA plain override of a "
         "withdrawal only lets the artifacts that had already served keep running: nothing "
         "new is trained, approved or deployed on the data. --entirely ends a withdrawal "
         "that was a mistake. --for exempts one version or data set from a finding, which "
         "still applies to everything else.\n\nA rejection, a risk assessment, a deprecation "
         "or the warning about a retirement can be overridden as well. If a finding is open "
         "under the same subject, select "
         "the event to override with --event.",
     .example = "base/tiny-llama-1.1b --file=reasons.pdf --with=bob"},
    {.name = "correct",
     .type = EVENT_CORRECTION_RECORDED,
     .found = "field retracts",
     .take = take_correction,
     .find = find_corrected,
     .summary = "correct a licence, a data class, or the kind of an environment",
     .text = "Give --licence for a base or a data set, --data-class for a data set, or --kind "
             "for an environment. --file is the document with the reasons. Two people must "
             "sign, and both must be allowed to revoke versions of every model. The command "
             "needs feature level 5, and --data-class needs level 7.\n\n--data-class sets, "
             "raises or lowers the class. A new licence replaces the old one wherever that "
             "applied, also for the same content under other names. Existing approvals stay. "
             "Those that the policy would now deny get the warning stricter_policy, and open "
             "votes on the old facts stop counting.",
     .example = "dataset/loans-2025 --licence=cc-by-4.0 --file=reasons.pdf --with=bob"},
    {.name = "retract",
     .type = EVENT_CORRECTION_RECORDED,
     .found = "field licence kind retracts data_class",
     .take = take_mistake,
     .find = find_mistake,
     .summary = "take back a registration that was a mistake",
     .text =
         "--subject is a version, a base or a data set, and --comment or --file gives "
         "the reason. The inputs, the licence, the data class and the model that the "
         "registration claimed no longer apply to other subjects with the same content. "
         "The command first names the versions that change. Tally cannot verify that the "
         "claim was a mistake.\n\nTwo people must sign, as for 'tally override', and at "
         "least one of them must not be an author of the subject. The subject must not be "
         "approved, serving, or an input of another subject. A retraction cannot be undone, "
         "and the name cannot be used again. Recorded findings stay, but the same files "
         "can be registered again without a stopped input. The command needs "
         "feature level 7. To retract a result, use 'tally evaluate retract'.",
     .example = "credit-scorer/8 --comment='It has the wrong base.' --with=bob"},

    /* ---- Handle incidents and emergencies ---- */
    {.name = "incident open",
     .type = EVENT_INCIDENT_OPENED,
     .summary = "open an incident",
     .example = "2026-17 --severity=high --kind=discrimination "
                "--about=endpoint/scoring-eu"},
    {.name = "incident update",
     .type = EVENT_INCIDENT_UPDATED,
     .summary = "update the severity or status of an incident",
     .example = "2026-17 --severity=serious --status=contained"},
    {.name = "incident close",
     .type = EVENT_INCIDENT_CLOSED,
     .summary = "close an incident and record its resolution",
     .example = "2026-17 --resolution=fixed --report=closing.pdf"},
    {.name = "breakglass open",
     .type = EVENT_BREAKGLASS_OPENED,
     .summary = "open an emergency, which bypasses the policy for a limited time",
     .text = "The emergency applies to one environment, and only to the actions that --actions "
             "lists. From feature level 6 on, it covers only versions that are approved or "
             "in use there, and only while you keep the role with which you opened it.",
     .example = "2026-17 --environment=production --actions=roll-back,quarantine "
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
     .example = "2026-17"},
    {.name = "breakglass review",
     .type = EVENT_BREAKGLASS_REVIEWED,
     .filled = "opening",
     .answers_field = "opening",
     .answers = EVENT_BREAKGLASS_OPENED,
     .summary = "review the actions that others took in an emergency",
     .example = "2026-17 --finding=justified --report=review.pdf"},

    /* ---- Retain and erase data ---- */
    {.name = "erase request",
     .type = EVENT_ERASURE_REQUESTED,
     .filled = "target commitments",
     .find = find_committed,
     .summary = "request the destruction of data that is kept off the ledger",
     .text = "A request covers documents of one event of the subject. If several events have "
             "documents, the command lists them and records nothing. Select the event with "
             "--target, or list the files or their hashes with --commitments. A document that "
             "the event names by its digest can be erased from feature level 4 on.",
     .example = "--subject=dataset/loans-2025 --ground=consent-withdrawn --due=30d"},
    {.name = "erase execute",
     .type = EVENT_ERASURE_EXECUTED,
     .filled = "request commitments",
     .find = find_requested,
     .summary = "record that the data of an erasure request was destroyed",
     .text =
         "Once the ledger has allowed the event, the command deletes the documents and their "
         "salts from the document store. A document that another event also names is kept, "
         "with a warning. Run 'tally documents purge' on every other copy of the store.",
     .example = "--subject=dataset/loans-2025 --method=destroyed --protocol=protocol.pdf"},
    {.name = "hold place",
     .type = EVENT_HOLD_PLACED,
     .summary = "place a legal hold, which forbids erasure within a scope",
     .example = "2026-1 --scope=model/credit-scorer --authority=court --order=order.pdf"},
    {.name = "hold release",
     .type = EVENT_HOLD_RELEASED,
     .summary = "release a legal hold",
     .example = "2026-1 --order=order.pdf"},
    {.name = "retention set",
     .type = EVENT_RETENTION_SET,
     .summary = "set the retention period of a subject's off-ledger data",
     .example = "--subject=model/credit-scorer --retention=ten-years"},

    /* ---- Audit the log ---- */
    {.name = "export record",
     .type = EVENT_AUDIT_EXPORTED,
     .found = "to_size root",
     .more = OPTIONS(TEXT_OPTION("log", "DIR", "the directory that 'tally export' wrote",
                                 .required = true)),
     .find = find_exported,
     .summary = "record that the log was exported, and for whom",
     .example = "acme --log=acme-log --purpose=external-audit --recipient=acme"},
};

const struct workflow *workflow_row(size_t n)
{
    return n < COUNT(rows) ? &rows[n] : NULL;
}

size_t workflow_rows_count(void)
{
    return COUNT(rows);
}
