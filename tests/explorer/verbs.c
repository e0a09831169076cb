#include "explorer/verbs.h"

#include <string.h>

#include "base/count.h"
#include "support/ledger/ledger_fixture.h"

#define ROOT "'manifest_root': '$root', "
#define TEST "'category': 'CATEGORY_QUALITY', 'suite': '$test', 'suite_digest': '$document', "
#define STAGE                                                                                  \
    ROOT "'environment': '$environment', 'policy_digest': '$digest', "                         \
         "'from_stage': 'registered', 'to_stage': 'approved', "
#define CORRECTS   "'refs': [{'rel': 'REL_CORRECTS', 'event_hash': '$target'}]"
#define CAUSED_BY  "'refs': [{'rel': 'REL_CAUSED_BY', 'event_hash': '$target'}]"
#define QUARANTINE ROOT "'cause': 'QUARANTINE_CAUSE_$cause'"
#define DEPLOYMENT ROOT "'deployment': 'd'"
#define ROLLBACK                                                                               \
    "'deployment': 'd', 'from_root': '$root', 'to_root': '$restored', "                        \
    "'cause': 'DEPLOYMENT_FAULT_$cause'"
#define ALIAS "'alias': 'champion', 'environment': '$environment', "
#define FILES(role, aliases)                                                                   \
    "'artifacts': [{" ROOT "'role': '" role "', 'size': 1, 'file_count': 1, "                  \
    "'aliases': [{'kind': 'weights-primary', 'digest': '$weights'}" aliases "]}]"
#define VERSION                                                                                \
    "'refs': [$inputs], " FILES("adapter", ", {'kind': 'behaviour', 'digest': '$behaviour'}")

const struct verb verbs[] = {
    {"wait", STEP_OTHER, .type = NULL},

    /* Administration. */
    {"upgrade", STEP_UPGRADE, "ledger.upgraded", .path = "ledger/" FIXTURE_LEDGER_NAME,
     .payload = "'feature_level': $number, 'support': [{'member': 1, "
                "'signature': '$support'}]"},
    {"publish", STEP_PUBLISH, "policy.published", .path = "policy/explorer",
     .payload = "'version': $number, 'previous_digest': '$digest', 'policy': '$policy'"},
    {"grant", STEP_GRANT, "role.granted", .path = "principal/",
     .payload = "'role': '$role', 'scope': '$scope', 'expires_ms': $until"},
    {"revoke-role", STEP_REVOKE_ROLE, "role.revoked", .path = "principal/",
     .payload = "'role': '$role', 'scope': '$scope'"},
    {"suspend", STEP_SUSPEND, "principal.suspended", .path = "principal/",
     .payload = "'cause': 'SUSPENSION_CAUSE_INVESTIGATION'"},
    {"reinstate", STEP_REINSTATE, "principal.reinstated", .path = "principal/",
     .target = "suspend", .payload = "'suspension': '$target'"},
    {"rotate", STEP_OTHER, "key.rotated", .path = "principal/", .rotates = true,
     .payload = "'old_key_id': '$key', 'public_key': '$successor'"},
    {"compromise", STEP_COMPROMISE, "key.revoked", .path = "principal/",
     .payload = "'key_id': '$key', 'compromised_since': {'index': $number}"},

    /* Registrations. */
    {"add-environment", STEP_OTHER, "environment.registered", .path = "environment/",
     .payload = "'kind': 'ENVIRONMENT_KIND_$kind'"},
    {"add-endpoint", STEP_OTHER, "endpoint.registered",
     .payload = "'environment': '$environment', 'kind': 'ENDPOINT_KIND_ONLINE'"},
    {"add-model", STEP_OTHER, "model.created", .path = "model/",
     .payload = "'name': '$scope', 'owner': 'principal/$person', "
                "'risk_tier': 'RISK_TIER_LOW'"},
    {"add-code", STEP_OTHER, "code.registered", .path = "code/trainer",
     .payload = "'name': 'trainer', 'licence': 'mit'",
     .envelope = "'artifacts': [{'role': 'code', 'size': 1, 'file_count': 1, "
                 "'manifest_root': '$document'}]"},
    {"register-base", STEP_REGISTER, "base_model.registered",
     .payload = "'name': '$subject', 'licence': 'mit'", .envelope = FILES("weights", "")},
    {"register-data", STEP_REGISTER, "dataset.registered",
     .payload = "'name': '$subject', 'licence': 'mit'", .envelope = FILES("data", "")},
    {"register", STEP_REGISTER, "version.registered", .lists_inputs = true,
     .payload = "'kind': 'VERSION_KIND_ADAPTER', 'base_model': '$base'", .envelope = VERSION},
    {"register-merge", STEP_REGISTER, "version.registered", .lists_inputs = true,
     .payload = "'kind': 'VERSION_KIND_MERGE', 'base_model': '$base'", .envelope = VERSION},
    {"register-output", STEP_REGISTER, "version.registered", .lists_inputs = true,
     .payload = "'kind': 'VERSION_KIND_ADAPTER', 'base_model': '$base', 'run': 'nightly'",
     .envelope = VERSION},
    {"retract-registration", STEP_RETRACT_REGISTRATION, "correction.recorded",
     .target = "register",
     .payload = "'field': 'registration', 'retracts': true, 'digest': '$document'",
     .envelope = CORRECTS},
    {"retire", STEP_RETIRE, "version.retired", .payload = ROOT "'cause': 'END_CAUSE_REPLACED'"},

    /* The recipe, which permits the inputs of the subject with which it is proposed. */
    {"propose-recipe", STEP_OTHER, "recipe.proposed", .path = "recipe/nightly",
     .payload = "'models': ['scorer'], 'environment': '$environment', "
                "'risk_tier': 'RISK_TIER_LOW', 'service': 'principal/job', "
                "'expires_ms': $until, 'base_roots': ['$base_root'], "
                "'code_roots': ['$document'], 'data_roots': ['$data_root'], 'suites': [{" TEST
                "'evaluator': 'principal/$person', 'thresholds': [{'name': 'score', "
                "'kind': 'THRESHOLD_KIND_AT_LEAST', 'limit': {'value': 5}}]}]"},
    {"approve-recipe", STEP_APPROVE_RECIPE, "recipe.approved", .path = "recipe/nightly",
     .target = "propose-recipe", .payload = "'proposal': '$target'"},
    {"withdraw-recipe", STEP_WITHDRAW_RECIPE, "recipe.withdrawn", .path = "recipe/nightly",
     .target = "propose-recipe", .payload = "'proposal': '$target'"},
    {"start-run", STEP_OTHER, "run.started", .path = "model/scorer/run/nightly",
     .target = "add-code", .lists_inputs = true,
     .payload = "'method': 'METHOD_LORA', 'hyper_parameters_digest': '$document'",
     .envelope = "'refs': [$inputs, {'rel': 'REL_PRODUCED_BY', 'event_hash': '$target'}]"},
    {"complete-run", STEP_OTHER, "run.completed", .path = "model/scorer/run/nightly",
     .payload = "'output_root': '$root', 'effort': {'compute_flop': {'value': 1}}"},
    {"promote-by-recipe", STEP_PROMOTE, "stage.transitioned", .by_recipe = true,
     .payload = STAGE "'recipe': 'nightly'"},

    /* Results and approvals. */
    {"pass", STEP_PASS, "evaluation.recorded",
     .payload = ROOT TEST "'result': 'RESULT_PASSED', 'metrics': [{'name': 'score', "
                          "'value': {'value': 9}}]"},
    {"fail", STEP_FAIL, "evaluation.recorded",
     .payload = ROOT TEST "'result': 'RESULT_FAILED'"},
    {"retract", STEP_RETRACT_RESULT, "evaluation.retracted", .target = "pass",
     .payload = "'cause': 'RETRACTION_CAUSE_MISTAKE'", .envelope = CORRECTS},
    {"request", STEP_REQUEST, "approval.requested", .payload = STAGE "'evidence': []"},
    {"request-with-pass", STEP_REQUEST, "approval.requested", .target = "pass",
     .payload = STAGE "'evidence': ['$target']"},
    {"vote", STEP_VOTE, "approval.granted", .target = "request",
     .payload = STAGE "'request': '$target'"},
    {"reject", STEP_REJECT, "approval.rejected", .target = "request",
     .payload = ROOT "'request': '$target', 'cause': 'REJECTION_CAUSE_SAFETY'"},
    {"promote", STEP_PROMOTE, "stage.transitioned", .target = "request",
     .payload = STAGE "'request': '$target', 'approvals': [$listed]"},
    {"promote-without-request", STEP_PROMOTE, "stage.transitioned",
     .payload = STAGE "'approvals': []"},
    {"withdraw-approval", STEP_WITHDRAW_APPROVAL, "approval.withdrawn", .target = "promote",
     .payload = "'withdrawn': '$target'"},

    /* Deployments and aliases. */
    {"deploy", STEP_DEPLOY, "deployment.started", .target = "promote",
     .payload = DEPLOYMENT ", 'version': '$subject', 'transition': '$target'"},
    {"activate", STEP_ACTIVATE, "deployment.activated", .payload = DEPLOYMENT},
    {"fail-deployment", STEP_FAIL_DEPLOYMENT, "deployment.failed",
     .payload = DEPLOYMENT ", 'cause': 'DEPLOYMENT_FAULT_HEALTH'"},
    {"end-deployment", STEP_END_DEPLOYMENT, "deployment.retired", .payload = DEPLOYMENT},
    {"roll-back", STEP_ROLL_BACK, "deployment.rolled_back", .payload = ROLLBACK},
    {"set-alias", STEP_SET_ALIAS, "alias.set", .path = "model/",
     .payload = ALIAS "'version': '$subject', 'new_root': '$root'"},
    {"remove-alias", STEP_REMOVE_ALIAS, "alias.removed", .path = "model/",
     .payload = ALIAS "'old_root': '$root'"},

    /* Findings, and their ends. */
    {"quarantine", STEP_QUARANTINE, "version.quarantined", .payload = QUARANTINE},
    {"quarantine-data", STEP_QUARANTINE_DATA, "dataset.quarantined", .payload = QUARANTINE},
    {"quarantine-base", STEP_QUARANTINE_BASE, "base_model.status",
     .payload = QUARANTINE ", 'status': 'BASE_STATUS_QUARANTINED'"},
    {"advise", STEP_OTHER, "base_model.status",
     .payload = ROOT "'status': 'BASE_STATUS_ADVISORY'"},
    {"deprecate", STEP_OTHER, "base_model.status",
     .payload = ROOT "'status': 'BASE_STATUS_DEPRECATED'"},
    {"revoke", STEP_REVOKE, "version.revoked", .payload = ROOT "'cause': 'END_CAUSE_SAFETY'"},
    {"revoke-base", STEP_REVOKE_BASE, "base_model.status",
     .payload = ROOT "'status': 'BASE_STATUS_REVOKED'"},
    {"withdraw-data", STEP_WITHDRAW_DATA, "dataset.consent_withdrawn",
     .payload = ROOT "'scope': 'CONSENT_SCOPE_ALL', 'effective_ms': $until"},
    {"release", STEP_RELEASE, "version.released", .target = "quarantine",
     .payload = ROOT "'report_digest': '$document', 'quarantine': '$target'"},
    {"release-data", STEP_RELEASE_DATA, "dataset.released", .target = "quarantine-data",
     .payload = ROOT "'report_digest': '$document', 'quarantine': '$target'"},
    {"release-base", STEP_RELEASE_BASE, "base_model.status", .target = "quarantine-base",
     .payload = ROOT "'status': 'BASE_STATUS_RELEASED', 'quarantine': '$target'"},
    {"override", STEP_OVERRIDE, "correction.recorded", .target = "quarantine",
     .payload = "'field': 'set_aside', 'digest': '$document'", .envelope = CORRECTS},
    {"override-entirely", STEP_OVERRIDE, "correction.recorded", .target = "withdraw-data",
     .entirely = true, .payload = "'field': 'set_aside_entirely', 'digest': '$document'",
     .envelope = CORRECTS},
    {"exempt", STEP_OVERRIDE, "correction.recorded", .target = "quarantine",
     .payload = "'field': 'set_aside_for_version', 'digest': '$document'",
     .envelope = "'refs': [{'rel': 'REL_CORRECTS', 'event_hash': '$target'}, "
                 "{'rel': 'REL_APPROVES', 'event_hash': $listed}]"},
    {"open-incident", STEP_OTHER, "incident.opened", .path = "incident/outage",
     .payload = "'about': 'environment/$environment', 'severity': 'SEVERITY_HIGH', "
                "'kind': 'INCIDENT_KIND_HARM'"},
    {"open-emergency", STEP_OTHER, "breakglass.opened", .path = "incident/outage",
     .payload = "'environment': '$environment', 'expires_ms': $until, "
                "'review_due_ms': $until, 'uses_max': 16, "
                "'actions': ['BREAKGLASS_ACTION_ROLL_BACK', 'BREAKGLASS_ACTION_QUARANTINE']"},
    {"emergency-quarantine", STEP_QUARANTINE, "version.quarantined", .target = "open-emergency",
     .in_emergency = true, .payload = QUARANTINE, .envelope = CAUSED_BY},
    {"emergency-roll-back", STEP_ROLL_BACK, "deployment.rolled_back",
     .target = "open-emergency", .in_emergency = true, .payload = ROLLBACK,
     .envelope = CAUSED_BY},
};
const size_t verbs_count = COUNT(verbs);

const struct verb *verb_named(const char *name)
{
    for (size_t i = 0; i < verbs_count; i++)
        if (strcmp(verbs[i].name, name) == 0) return &verbs[i];
    return NULL;
}
