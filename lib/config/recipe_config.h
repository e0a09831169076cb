/* recipe_config - Parses the YAML file of a recipe (config.h).
 * docs/reference/policy-language.md describes its keys.
 *
 * Names stay as they were written, because only a ledger can resolve them. The result borrows
 * from the config and the arena. One thread per config. */
#ifndef CONFIG_RECIPE_CONFIG_H
#define CONFIG_RECIPE_CONFIG_H

#include "config/config.h"
#include "config/metrics_yaml.h"
#include "formats/event/recipe.h"

struct recipe_config_suite {
    struct config_location location;
    struct config_text category, suite, tests, evaluator;
    struct metrics_yaml_limits limits;
};

struct recipe_config {
    struct config_location location;
    struct config_text environment, risk_tier, service, expires;
    struct config_texts models, bases, code, data;
    struct recipe_config_named {
        struct config_location location;
        struct config_texts names, registered_by;
    } named_data;
    struct config_maps suites;                       /* of struct recipe_config_suite */
    struct thresholds thresholds[RECIPE_SUITES_MAX]; /* of each suite */
};

/* Errors: TALLY_E_MALFORMED (the config has faults), TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err recipe_config_read(struct config *config, struct arena *arena,
                                                  struct recipe_config *ret_recipe);

#endif
