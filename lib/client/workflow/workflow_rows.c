/* The commands for principals, environments, inputs and the making of a version, in the order
 * in which the docs list them. */
#include <stddef.h>
#include <stdint.h>

#include "client/workflow/find/find.h"
#include "client/workflow/notes.h"
#include "client/workflow/result_file.h"
#include "client/workflow/workflow.h"

static const struct workflow_option tested_on[] = {
    {.name = "tested-on",
     .argument = "DATASET[,...]",
     .text = "registered data sets that the version was tested on"},
    {.name = ""},
};

static const struct workflow_option retracted[] = {
    {.name = "suite",
     .argument = "NAME",
     .text = "the suite of the evaluation to retract, if the version has several"},
    {.name = "event",
     .argument = "HASH",
     .text = "the hash of the event that recorded the evaluation"},
    {.name = ""},
};

static const struct workflow_option person_name[] = {
    {.name = "name",
     .required = true,
     .argument = "TEXT",
     .text = "the name, as people write it"},
    {.name = ""},
};

static const struct workflow_option policy_file[] = {
    {.name = "file",
     .argument = "POLICY",
     .text = "the policy file (YAML); default: the built-in policy with this name"},
    {.name = ""},
};

static const struct workflow_option run_inputs[] = {
    {.name = "base",
     .required = true,
     .argument = "NAME",
     .text = "the registered base model that the run starts from, or a version as "
             "model/M/version/V"},
    {.name = "trained-on",
     .argument = "DATASET[,...]",
     .text = "registered data sets that the run trains on"},
    {.name = "code", .argument = "NAME", .text = "the registered code that the run executes"},
    {.name = ""},
};

static const struct workflow_option effort[] = {
    {.name = "flop",
     .required = true,
     .argument = "NUMBER",
     .text = "floating-point operations that the run used, such as 1.2e21"},
    {.name = "energy",
     .max = INT64_MAX,
     .argument = "WH",
     .text = "energy in watt-hours, if it was measured"},
    {.name = "duration", .argument = "SPAN", .text = "how long the run took, such as 3h20m"},
    {.name = ""},
};

static const struct workflow_option delegated[] = {
    {.name = "scope",
     .required = true,
     .argument = "SCOPE[,...]",
     .text = "the subjects that it covers, such as dataset, model/credit-scorer or "
             "model/support-*"},
    {.name = "events",
     .required = true,
     .argument = "TYPE[,...]",
     .text = "event types, or the tasks train, evaluate, release, deploy, monitor and retire"},
    {.name = ""},
};

const struct workflow workflow_rows_making[] = {
    /* ---- organisations, principals, keys and policies ---- */
    {.name = "organisation register",
     .type = EVENT_ORGANISATION_REGISTERED,
     .found = "kind",
     .find = find_organisation_kind,
     .summary = "register an organisation, or one of its units or sites",
     .text = "Write a unit as acme/unit/credit and a site as acme/site/oslo.",
     .example = "--organisation=acme/unit/credit"},
    {.name = "principal register",
     .type = EVENT_PRINCIPAL_REGISTERED,
     .next = "tally key enrol --principal={principal} --public-key=FILE.pub, and tally role "
             "grant --principal={principal} --role=ROLE",
     .summary = "register a principal: a person, service or robot",
     .text = "The id can never be removed from the ledger, so use a random id instead of a "
             "person's name, and record the name with 'tally principal name'.",
     .example = "--principal=p7f3 --kind=human"},
    {.name = "principal update",
     .type = EVENT_PRINCIPAL_UPDATED,
     .filled = "unit site responsible",
     .find = find_principal_facts,
     .summary = "change a principal's unit, site or responsible person",
     .text = "An omitted option keeps its current value. --unit=none, --site=none and "
             "--responsible=none clear the value.",
     .example = "--principal=p7f3 --unit=acme/unit/credit"},
    {.name = "principal name",
     .type = EVENT_PRINCIPAL_NAMED,
     .found = "commitment",
     .more = person_name,
     .take = notes_take_name,
     .summary = "record the name of the person or service behind a principal",
     .text = "The name goes into the document store, and the ledger records only a salted hash "
             "of it. 'tally pending' and the reports then show the name beside the id. The "
             "newest name counts, and 'tally erase request' can erase it. The role admin is "
             "enough, whatever the policy is. The command needs feature level 4.",
     .example = "--principal=p7f3 --name='Ada Example'"},
    {.name = "principal suspend",
     .type = EVENT_PRINCIPAL_SUSPENDED,
     .next = "tally principal reinstate --principal={principal} ends the suspension",
     .summary = "suspend a principal until it is reinstated",
     .text = "",
     .example = "--principal=p7f3 --cause=investigation"},
    {.name = "principal reinstate",
     .type = EVENT_PRINCIPAL_REINSTATED,
     .filled = "suspension",
     .answers_field = "suspension",
     .answers = EVENT_PRINCIPAL_SUSPENDED,
     .summary = "end the suspension of a principal",
     .text = "",
     .example = "--principal=p7f3"},
    {.name = "key enrol",
     .type = EVENT_KEY_ENROLLED,
     .found = "credential_id",
     .take = take_passkey,
     .summary = "enrol a key that signs for a principal",
     .text = "'tally keygen' creates the secret key FILE and the public key FILE.pub. Only the "
             "public key is needed here; the secret key stays with its owner. For a passkey, "
             "FILE.pub comes from the page of 'tally key invite'. A person who has had a key "
             "must consent to another one: name one of their keys in --with.",
     .example = "--principal=p7f3 --public-key=p7f3.pub"},
    {.name = "key rotate",
     .type = EVENT_KEY_ROTATED,
     .found = "credential_id",
     .filled = "old_key_id",
     .take = take_passkey,
     .find = find_own_key,
     .summary = "replace a principal's key with a new one",
     .text = "The key that is replaced is the one of --key, unless --old-key-id names another.",
     .example = "--principal=p7f3 --public-key=new.pub"},
    {.name = "key revoke",
     .type = EVENT_KEY_REVOKED,
     .summary = "revoke a key, so that it cannot sign further events",
     .text = "If the key was compromised, --compromised-since names the first record that an "
             "attacker may have signed. The key's signatures on that record and on later ones "
             "stop counting.",
     .example = "--principal=p7f3 --public-key=p7f3.pub"},
    {.name = "role grant",
     .type = EVENT_ROLE_GRANTED,
     .summary = "grant a role to a principal",
     .text = "",
     .example = "--principal=p7f3 --role=approver --scope=model/credit-scorer --expires=365d"},
    {.name = "role revoke",
     .type = EVENT_ROLE_REVOKED,
     .summary = "revoke a role of a principal",
     .text = "Give the role and the scope exactly as they were granted.",
     .example = "--principal=p7f3 --role=approver --scope=model/credit-scorer"},
    {.name = "delegation grant",
     .type = EVENT_DELEGATION_GRANTED,
     .found = "scopes types",
     .more = delegated,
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
     .example = "--principal=ci --scope=model/credit-scorer,dataset --events=train,evaluate "
                "--expires=90d"},
    {.name = "delegation revoke",
     .type = EVENT_DELEGATION_REVOKED,
     .filled = "delegation",
     .find = find_delegation,
     .summary = "end a delegation before it expires",
     .text = "The person who granted it or an admin can revoke it, whatever the policy is. By "
             "default the service's only current delegation is revoked. Events that the "
             "delegation has already covered stay valid.",
     .example = "--principal=ci"},
    {.name = "root rotate",
     .type = EVENT_ROOT_ROTATED,
     .filled = "previous",
     .find = find_root_keys,
     .summary = "replace the ledger's root keys",
     .text = "The root keys are the last resort: with --as-root they can do whatever an admin "
             "may do, and the policy is not consulted. A rotation must be signed by the "
             "current threshold of the current keys, and by --threshold of the new keys. "
             "--keys lists the complete new set.",
     .example = "--ledger=acme --keys=r1.pub,r2.pub,r3.pub --threshold=2 --with=r1,r2"},
    {.name = "cluster acknowledge",
     .type = EVENT_RECOVERY_ACKNOWLEDGED,
     .filled = "recovery",
     .find = find_recovery,
     .summary = "confirm that the records which a recovery may have lost were dealt with",
     .text = "After 'tally cluster recover', 'tally status' and 'tally cluster status' warn "
             "until an administrator runs this command. First record again every revocation, "
             "quarantine and suspension that was made after the snapshot. The role admin is "
             "enough, whatever the policy is. By default the newest recovery is acknowledged.",
     .example = "--ledger=acme"},
    {.name = "policy publish",
     .type = EVENT_POLICY_PUBLISHED,
     .found = "version previous_digest policy",
     .more = policy_file,
     .find = find_policy,
     .summary = "publish a policy, which takes effect after a delay",
     .text = "--policy must be the name in the policy file. Validate the file first with "
             "'tally policy check' and 'tally policy test'. The first policy must be signed by "
             "two admins, or by the only admin; the policy in force decides who must sign "
             "later ones. Publishing the policy that is already in force records nothing. "
             "Without --file, the command publishes the built-in policy of that name, in the "
             "edition for the ledger's feature level.",
     .example = "--policy=default --file=default.yaml --delay=1d --with=bob.pub"},
    /* ---- environments and endpoints ---- */
    {.name = "environment register",
     .type = EVENT_ENVIRONMENT_REGISTERED,
     .summary = "register an environment, for which versions can be approved",
     .text = "",
     .example = "--environment=production --kind=production"},
    {.name = "endpoint register",
     .type = EVENT_ENDPOINT_REGISTERED,
     .summary = "register an endpoint that serves models",
     .text = "",
     .example = "--endpoint=scoring-eu --environment=production --kind=online"},
    /* ---- inputs ---- */
    {.name = "base register",
     .type = EVENT_BASE_MODEL_REGISTERED,
     .filled = "name",
     .find = find_name,
     .next = "tally register --model=MODEL --version=VERSION --base={subject} ADAPTER_DIR",
     .summary = "register a base model by its manifest root",
     .text = "DIR may also be a hub id, ORG/NAME[@REVISION], of a model in the local Hugging "
             "Face cache. The command downloads nothing, and refuses an unfinished download.",
     .example = "--base=tiny-llama-1.1b --name=TinyLlama/TinyLlama-1.1B --licence=apache-2.0 "
                "./tiny-llama"},
    {.name = "base status",
     .type = EVENT_BASE_MODEL_STATUS,
     .found = "manifest_root",
     .summary = "change the status of a base model, for example to revoke it",
     .text = "",
     .example = "--base=tiny-llama-1.1b --status=advisory --advisory=advisory.pdf"},
    {.name = "dataset register",
     .type = EVENT_DATASET_REGISTERED,
     .filled = "name",
     .find = find_name,
     .summary = "register a data set by its manifest root",
     .text = "DIR may also be one file, which counts as a directory with only that file.",
     .example = "--dataset=loans-2025 --licence=cc-by-4.0 ./loans"},
    {.name = "dataset quarantine",
     .type = EVENT_DATASET_QUARANTINED,
     .found = "manifest_root",
     .next = "tally dataset release --dataset={dataset} --report=FILE ends the quarantine",
     .summary = "quarantine a data set until it is released",
     .text = "",
     .example = "--dataset=loans-2025 --cause=privacy"},
    {.name = "dataset release",
     .type = EVENT_DATASET_RELEASED,
     .found = "manifest_root",
     .filled = "quarantine",
     .answers_field = "quarantine",
     .answers = EVENT_DATASET_QUARANTINED,
     .summary = "end the quarantine of a data set",
     .text = "",
     .example = "--dataset=loans-2025 --report=review.pdf"},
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
     .example = "--dataset=loans-2025 --scope=part --records-count=3 --commit=who.txt"},
    {.name = "code register",
     .type = EVENT_CODE_REGISTERED,
     .filled = "name",
     .find = find_name,
     .summary = "register training or evaluation code by its manifest root",
     .text = "",
     .example = "--code=trainer-1.2 --revision=8b1f2c ./trainer"},
    /* ---- models and versions ---- */
    {.name = "model create",
     .type = EVENT_MODEL_CREATED,
     .filled = "name",
     .find = find_name,
     .next = "tally register --model={model} --version=1 --base=NAME ADAPTER_DIR",
     .summary = "create a model, with an owner and a risk tier",
     .text = "",
     .example = "--model=credit-scorer --owner=p7f3 --risk-tier=high"},
    {.name = "model update",
     .type = EVENT_MODEL_UPDATED,
     .summary = "change the owner or the risk tier of a model",
     .text = "An omitted option keeps its current value.",
     .example = "--model=credit-scorer --owner=p9a1"},
    {.name = "model archive",
     .type = EVENT_MODEL_ARCHIVED,
     .summary = "archive a model, so that nothing new can be registered under it",
     .text = "This cannot be undone.",
     .example = "--model=credit-scorer --cause=replaced --successor=credit-scorer-2"},
    {.name = "change request",
     .type = EVENT_CHANGE_REQUESTED,
     .summary = "request a change to a model",
     .text = "The rationale stays off the ledger; its SHA-256 is recorded.",
     .example = "--request=2026-4 --model=credit-scorer --kind=new-data --rationale=why.md"},
    {.name = "run start",
     .type = EVENT_RUN_STARTED,
     .more = run_inputs,
     .find = find_run_inputs,
     .next = "tally run complete --run={run}, or tally run fail",
     .summary = "record the start of a training run, with its base and data sets",
     .text = "",
     .example = "--run=credit-scorer/r12 --base=tiny-llama-1.1b --trained-on=loans-2025 "
                "--method=lora --hyper-parameters=config.yaml --seed=42"},
    {.name = "run complete",
     .type = EVENT_RUN_COMPLETED,
     .found = "effort",
     .more = effort,
     .find = find_effort,
     .next = "tally register --run={run} registers the output as a version",
     .summary = "record the output of a training run and the compute that it used",
     .text = "",
     .example =
         "--run=credit-scorer/r12 --output-root=./adapter --flop=1.2e18 --duration=3h20m"},
    {.name = "run fail",
     .type = EVENT_RUN_FAILED,
     .found = "effort",
     .more = effort,
     .find = find_effort,
     .summary = "record that a training run ended without a result",
     .text = "The compute that the run used is still counted.",
     .example = "--run=credit-scorer/r12 --cause=diverged --flop=3e17"},
    {.name = "evaluate",
     .type = EVENT_EVALUATION_RECORDED,
     .found = "manifest_root",
     .filled = "suite suite_digest result",
     .more = tested_on,
     .take = take_evaluation,
     .find = find_tested_on,
     .summary = "record the result of an evaluation of a version",
     .text =
         "--report reads the metrics, the suite, the test digest and the tool from a result "
         "file of lm-evaluation-harness or Inspect, or from a JSON or CSV table. Other options "
         "have priority over the file. If the file has several tasks, --suite selects one. "
         "Without --result, the result is 'measured', and the policy's thresholds decide.\n\n"
         "--tests is the file or directory of tests that were run. Its hash distinguishes "
         "this suite from another one with the same name. Without a result file, --suite and "
         "--tests are required.",
     .example = "--version=credit-scorer/7 --category=quality --report=results.json"},
    {.name = "evaluate retract",
     .type = EVENT_EVALUATION_RETRACTED,
     .more = retracted,
     .find = find_retracted,
     .summary = "retract the result of an evaluation, so that it stops counting",
     .text = "",
     .example = "--version=credit-scorer/7 --suite=bias-1 --cause=contamination"},
    {.name = "assess",
     .type = EVENT_RISK_ASSESSED,
     .found = "manifest_root",
     .summary = "record a risk assessment of a version",
     .text = "",
     .example = "--version=credit-scorer/7 --tier=high --substantial-modification=no "
                "--report=risk.pdf"},
    {0},
};
