/* The workflow commands of the help group "Everyday commands". */
#include "client/build/defaults/find.h"
#include "client/build/rows/rows.h"

static const struct workflow_option change[] = {
    {.name = "change",
     .argument = "ID",
     .text = "the change request ('tally change request') that this version implements"},
    {.name = ""},
};

const struct workflow workflow_rows_everyday[] = {
    {.name = "request",
     .type = EVENT_APPROVAL_REQUESTED,
     .found = "manifest_root from_stage to_stage evidence policy_digest",
     .more = change,
     .find = find_request,
     .summary = "request approval of a version for an environment",
     .text =
         "The request is bound to the version's artifact, its newest results and the "
         "policy in force. If one of them changes, the request's approvals stop counting "
         "and you must make a new request. From feature level 5 on, repeating a request that "
         "is open changes nothing.\n\nTo renew an approval, before or after it "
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
    {.name = "revoke",
     .type = EVENT_VERSION_REVOKED,
     .found = "manifest_root",
     .summary = "revoke a version, which forbids the use of its weights",
     .text = "Two people must sign; name the second with --with=FILE.pub. The version stays "
             "retired permanently. Only an override ('tally override') allows its weights to "
             "be used again.",
     .example = "--version=credit-scorer/7 --cause=safety --with=bob.pub"},
    {0},
};
