/* The workflow commands of the help group "Write policies". */
#include "client/build/defaults/find.h"
#include "client/build/rows/rows.h"

static const struct workflow_option policy_file[] = {
    {.name = "file",
     .argument = "POLICY",
     .text = "the policy file (YAML); default: the built-in policy with this name"},
    {.name = ""},
};

const struct workflow workflow_rows_policy[] = {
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
    {0},
};
