/* The workflow commands of the help group "Approve versions automatically". */
#include "client/build/defaults/find.h"
#include "client/build/rows/rows.h"

static const struct workflow_option recipe_file[] = {
    {.name = "file",
     .required = true,
     .argument = "RECIPE",
     .text = "the recipe's file (YAML)"},
    {.name = ""},
};

const struct workflow workflow_rows_recipes[] = {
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
    {0},
};
