/* The steps and the table of remedies.h.
 *
 * A step never states a verdict, a test digest or a resolution for the user. An override comes
 * after the steps that deal with the cause itself. */
#include "auditor/status/remedies.h"

#include <string.h>

#include "base/count.h"

/* ---- approving ---- */

static const struct remedy_step request = {
    NULL, "tally request {version} --environment={environment}",
    "an author or owner requests a new approval"};
static const struct remedy_step vote = {
    NULL, "tally approve {version} --environment={environment}",
    "an approver reviews the open request and votes for it"};
static const struct remedy_step review = {NULL,
                                          "tally pending {version} --environment={environment}",
                                          "see what the open request is waiting for"};
static const struct remedy_step promote = {
    NULL, "tally promote {version} --environment={environment}", "complete the open request"};
static const struct remedy_step promote_by_recipe = {
    "recipe", "tally promote {version} --environment={environment} --recipe={recipe}",
    "the recipe's service renews the approval, if the recipe is still valid"};
static const struct remedy_step read_help = {NULL, "tally help {command} {subcommand}",
                                             "a new approval needs this command first"};
static const struct remedy_step renew_weights = {
    "runs_on", "tally show {runs_on} --environment={environment}",
    "if the version that this one runs on is approved here, renew that approval instead"};

/* ---- recording results ---- */

static const struct remedy_step evaluate = {
    "evaluation.recorded",
    "tally evaluate {version} --category={category} --suite={suite} --tests={tests} "
    "--tested-on={tested_on} --report={report} --metrics={metrics} --samples={samples} "
    "--result={result}",
    "an evaluator who is not an author runs the whole test and records its result; a repeated "
    "test takes the same --tests as before, or none if it had none"};
static const struct remedy_step evaluate_on_other_data = {
    "evaluation.recorded",
    "tally evaluate {version} --category={category} --suite={suite} --tests={tests} "
    "--tested-on=DATASET --report={report} --metrics={metrics} --samples={samples} "
    "--result={result}",
    "an evaluator repeats the test on data that are neither stopped nor training data"};
static const struct remedy_step assess = {
    "risk.assessed",
    "tally assess {version} --tier=TIER --substantial-modification=ANSWER --report=FILE",
    "record a new risk assessment"};
static const struct remedy_step attest = {
    "attestation.attached",
    "tally attest {version} --kind={document} --public-key={public_key} --dir={dir} FILE",
    "record a new document or signed statement"};
#define NEW_RESULT &evaluate, &assess, &attest

static const struct remedy_step monitor = {
    "monitoring.reported",
    "tally monitor --endpoint={name} --root={root} --kind={kind} --from=TIME --report=FILE "
    "--metrics={metrics} --samples={samples} --outcome=OUTCOME",
    "report a later period that is within the limits"};
static const struct remedy_step monitor_elsewhere = {
    "monitoring.reported",
    "tally monitor --endpoint=ENDPOINT --version={version} --kind={kind} --from=TIME "
    "--report=FILE --metrics={metrics} --samples={samples} --outcome=OUTCOME",
    "if that endpoint no longer serves the weights, report from one that does"};

/* ---- ending findings and warnings ---- */

static const struct remedy_step release = {
    "version.quarantined",
    "tally release {subject_version} --quarantine={hash} --report=FILE --with=KEY",
    "once the cause is resolved, people whose roles cover this version end the quarantine"};
static const struct remedy_step release_data = {
    "dataset.quarantined",
    "tally dataset release --dataset={name} --quarantine={hash} --report=FILE --with=KEY",
    "once the cause is resolved, end the quarantine"};
static const struct remedy_step release_base = {
    "base_quarantine",
    "tally base status --base={name} --status=released --quarantine={hash} --with=KEY",
    "once the cause is resolved, two people end the quarantine"};
static const struct remedy_step override = {
    "record", "tally override --subject={subject} --event={record} --file=FILE --with=KEY",
    "if the record is wrong or no longer matters, two people override it for all versions"};
static const struct remedy_step exempt = {
    "record",
    "tally override --subject={subject} --event={record} --for={version} --file=FILE "
    "--with=KEY",
    "if the finding should not apply to this version, two people exempt the version"};
static const struct remedy_step close_incident = {
    "record", "tally incident close --incident={name} --resolution=RESOLUTION --report=FILE",
    "once the incident is resolved, close it"};
static const struct remedy_step acknowledge = {
    "record", "tally cluster acknowledge --ledger={name}",
    "an administrator first records the lost stops again, and then confirms that"};
static const struct remedy_step release_help = {
    "no_record", "tally help release", "once the cause is resolved, end the quarantine"};
static const struct remedy_step evaluate_help = {"no_record", "tally help evaluate",
                                                 "repeat the test, and record its result"};
static const struct remedy_step read_log = {NULL, "tally log --subject={version_subject}",
                                            "look for the cause in the version's records"};

/* ---- using another version ---- */

static const struct remedy_step choose_version = {NULL, "tally list {model}",
                                                  "choose another version"};
static const struct remedy_step choose_model = {
    NULL, "tally list", "choose another model, because archiving is permanent"};
static const struct remedy_step register_again = {
    "active", "tally register --model={model} --version=VERSION --base=BASE DIR",
    "to use the files again, register them with their inputs as a new version"};
static const struct remedy_step replace = {
    "active",
    "tally register --model={model} --version=VERSION --base=BASE --trained-on=DATASET DIR",
    "train a replacement from other inputs, and register it"};
static const struct remedy_step name_sources = {
    "active", "tally register --model={model} --version=VERSION --merges=SOURCES DIR",
    "register a new version that names its sources; a quantised copy takes --quantises"};

/* ---- taking a version out of service ---- */

static const struct remedy_step retire_deployment = {
    NULL, "tally deploy retire {version} --endpoint={place}",
    "stop serving the version, and record that"};
static const struct remedy_step cancel_rollout = {
    NULL, "tally deploy fail --endpoint={place} --cause=cancelled",
    "stop the rollout, and record that"};
static const struct remedy_step stop_replica = {
    NULL, "tally observe --endpoint={place} --root={root} --stopped --replica=REPLICA",
    "if 'tally status' names a replica, stop that replica, and record that"};
static const struct remedy_step remove_alias = {
    NULL, "tally alias remove --model={model} --alias={place} --environment={environment}",
    "remove the alias, unless you point it to another version"};

/* ---- the table ---- */

/* The reader may be a gate, whose key cannot run a report. */
#define WHERE_IT_RUNS "with full read access, 'tally report live' lists where it is running"

static const char do_not_serve[] = "do not serve the artifact; " WHERE_IT_RUNS;
static const char roll_back[] =
    "do not serve the artifact, and roll back if it is live; " WHERE_IT_RUNS;

static const struct remedy_row rows[] = {
    /* The reasons for a no. The first row with a code also advises on the answers of older
     * nodes, which have no reason. */
    {"revoked", TALLY_E_REVOKED, do_not_serve, .steps = {&choose_version, &override}},
    {"quarantined", TALLY_E_BLOCKED, roll_back,
     .steps = {&release, &release_data, &release_base, &release_help}},
    {"input_revoked", TALLY_E_BLOCKED, roll_back, .steps = {&replace, &exempt}},
    {"input_quarantined", TALLY_E_BLOCKED, roll_back,
     .steps = {&release, &release_data, &release_base, &exempt}},
    {"data_withdrawn", TALLY_E_WITHDRAWN, do_not_serve, .steps = {&replace, &exempt}},
    {"data_quarantined", TALLY_E_WITHDRAWN,
     "do not serve the artifact until the data set is released from quarantine; " WHERE_IT_RUNS,
     .steps = {&release_data, &release, &exempt}},
    {"evaluation_failed", TALLY_E_FAILED,
     "to clear the failure, record a newer passing result of the same suite on the same tests "
     "with 'tally evaluate'; from feature level 5 on, an author cannot clear what someone else "
     "found",
     .steps = {&evaluate, &attest, &override, &evaluate_help}},
    {"evidence_retracted", TALLY_E_FAILED,
     "record a newer passing result of the same suite with 'tally evaluate'; from feature "
     "level 5 on, an author cannot replace what someone else retracted",
     .steps = {NEW_RESULT, &evaluate_help}},
    {"not_approved", TALLY_E_NOT_APPROVED,
     "an approval needs 'tally request', 'tally approve' and then 'tally promote'; 'tally "
     "pending' shows open requests",
     .by_approval = true},
    {"retired", TALLY_E_NOT_APPROVED,
     "use another version, or register the artifact as a new version with 'tally register'",
     .steps = {&choose_version, &register_again}},
    {"rolled_back", TALLY_E_BLOCKED, /* also a warning */
     "do not serve the artifact there; to return it to service, run 'tally request', 'tally "
     "approve' and 'tally promote' again",
     .by_approval = true, .steps = {&renew_weights, &override}},
    {"approval_expired", TALLY_E_NOT_APPROVED,
     "to renew the approval, run 'tally request', 'tally approve' and 'tally promote' again",
     .by_approval = true, .steps = {&promote_by_recipe}},
    {"key_compromised", TALLY_E_IN_DOUBT, roll_back, .by_approval = true},
    {"model_archived", TALLY_E_NOT_APPROVED, /* also a warning */
     "an archived model cannot be newly deployed; use a version of another model",
     .steps = {&choose_model}},

    /* The warnings. */
    {"unacknowledged_recovery", .steps = {&acknowledge}},
    {"outside_finding",
     .steps = {&release, &release_data, &release_base, &evaluate, &attest, &exempt}},
    {"data_withdrawal", .steps = {&replace, &exempt}},
    {"incident", .steps = {&close_incident}},
    {"monitoring_breach", .steps = {&monitor, &monitor_elsewhere}},
    {"tested_on_training_data", .steps = {&evaluate_on_other_data}},
    {"tested_on_stopped_data", .steps = {&evaluate_on_other_data}},
    {"reused_report", .steps = {&evaluate}},
    {"missed_other_tests", .steps = {&evaluate}},
    {"missed_small_run", .steps = {&evaluate}},
    {"stale_evaluation", .steps = {NEW_RESULT}},
    {"approval_withdrawn", .by_approval = true},
    {"stricter_tier", .by_approval = true},
    {"stricter_policy", .by_approval = true},
    {"recipe_withdrawn", .by_approval = true},
    {"rejected", .steps = {&override}},
    {"weights_retired", .steps = {&choose_version, &override}},
    {"deprecated", .steps = {&choose_version, &override}},
    {"untraced", .steps = {&name_sources}},
    {"next_level", .steps = {&choose_version}},

    /* These are about the files or the options of a check, so 'tally show' never has them. */
    {"unknown", TALLY_E_ABSENT,
     .advice = "check that this is the right directory; to register it as a version, run "
               "'tally register'"},
    {"wrong_behaviour", TALLY_E_NOT_APPROVED,
     .advice =
         "register the folder as a new version with 'tally register', and have that approved"},
    {"other_base", TALLY_E_NOT_APPROVED,
     .advice = "load the base model that the answer names; a different base requires a new "
               "version and a new approval"},
    {"warning", TALLY_E_WARNING,
     .advice = "resolve the warnings; without --strict the answer is yes; 'tally show' gives "
               "the commands"},

    /* What 'tally show' finds beside the answer. */
    {"expiring", .by_approval = true, .steps = {&promote_by_recipe}},
    {"requested", .by_approval = true},
    {"long_lineage", .steps = {&replace}},
    {"live", .steps = {&retire_deployment}},
    {"rollout", .steps = {&cancel_rollout}},
    {"observed", .steps = {&retire_deployment, &stop_replica}},
    {"alias", .steps = {&remove_alias}},

    /* The stages of a new approval. */
    {"needs_result", .steps = {NEW_RESULT}},
    {"needs_command", .steps = {&read_help}},
    {"needs_request", .steps = {&request}},
    {"needs_vote", .steps = {&vote}},
    {"needs_more", .steps = {&review}},
    {"needs_promotion", .steps = {&promote}},

    /* A cause to which no other step applies. */
    {"unspecified", .steps = {&read_log}},
};

const struct remedy_row *remedies_at(size_t position)
{
    return position < COUNT(rows) ? &rows[position] : NULL;
}

const struct remedy_row *remedies_find(const char *cause)
{
    for (size_t i = 0; i < COUNT(rows); i++)
        if (strcmp(rows[i].cause, cause) == 0) return &rows[i];
    return NULL;
}

const char *remedies_advice(const struct tally_answer *answer)
{
    const struct remedy_row *row = remedies_find(answer->reason);

    if (row != NULL && row->code == answer->check.answer) return row->advice;
    for (size_t i = 0; i < COUNT(rows); i++)
        if (rows[i].code == answer->check.answer) return rows[i].advice;
    return NULL;
}
