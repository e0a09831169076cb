#include "config/recipe_config.h"

#include "config/metrics_yaml.h"
#include "config/policy_yaml.h"

static const char *const categories[] = {"quality", "fairness",   "safety", "security",
                                         "privacy", "robustness", NULL};

#define LIST(name, structure, member, needed)                                                  \
    CONFIG_KEY(name, structure, member, TEXTS, .required = (needed), .min = 1,                 \
               .max = LIMIT_REPEATED)

static const struct config_field suite_fields[] = {
    CONFIG_KEY("category", struct recipe_config_suite, category, CHOICE, .required = true,
               .choices = categories),
    POLICY_YAML_TEXT("suite", struct recipe_config_suite, suite, true),
    CONFIG_KEY("tests", struct recipe_config_suite, tests, PATH, .required = true, .min = 1,
               .max = 1024),
    POLICY_YAML_TEXT("evaluator", struct recipe_config_suite, evaluator, false),
    METRICS_YAML_LIMITS(struct recipe_config_suite, limits, true),
};
static const struct config_table suite_table =
    CONFIG_TABLE(suite_fields, struct recipe_config_suite);

static const struct config_field named_fields[] = {
    LIST("names", struct recipe_config_named, names, true),
    LIST("registered_by", struct recipe_config_named, registered_by, true),
};
static const struct config_table named_table =
    CONFIG_TABLE(named_fields, struct recipe_config_named);

static const struct config_field recipe_fields[] = {
    LIST("models", struct recipe_config, models, true),
    POLICY_YAML_TEXT("environment", struct recipe_config, environment, true),
    POLICY_YAML_WORD("risk_tier", struct recipe_config, risk_tier, TIER, false),
    POLICY_YAML_TEXT("service", struct recipe_config, service, true),
    POLICY_YAML_TEXT("expires", struct recipe_config, expires, true),
    LIST("bases", struct recipe_config, bases, true),
    LIST("code", struct recipe_config, code, true),
    LIST("data", struct recipe_config, data, false),
    POLICY_YAML_MAP("named_data", struct recipe_config, named_data, named_table),
    CONFIG_KEY("suites", struct recipe_config, suites, MAPS, .required = true, .min = 1,
               .max = RECIPE_SUITES_MAX, .table = &suite_table),
};
static const struct config_table recipe_table =
    CONFIG_TABLE(recipe_fields, struct recipe_config);

static void check_patterns(struct config *config, const struct config_texts *patterns,
                           bool of_data)
{
    for (uint32_t i = 0; i < patterns->count; i++) {
        const struct config_text *pattern = &patterns->items[i];

        if (policy_yaml_given(pattern) && !recipe_pattern_valid(pattern->text, of_data))
            config_fault(config, pattern->location,
                         "'%.80s' must be a name of a-z 0-9 . _ -, or the beginning of one "
                         "followed by *%s",
                         pattern->text, of_data ? "; it may begin with " RECIPE_MODEL : "");
    }
}

enum tally_err recipe_config_read(struct config *config, struct arena *arena,
                                  struct recipe_config *ret_recipe)
{
    struct recipe_config *recipe = ret_recipe;
    enum tally_err err = config_read(config, &recipe_table, recipe);

    if (err == TALLY_E_NO_MEMORY) return err;
    check_patterns(config, &recipe->models, false);
    check_patterns(config, &recipe->named_data.names, true);
    if (err == TALLY_OK && recipe->data.count == 0 && recipe->named_data.names.count == 0)
        config_fault(config, recipe->location, "the recipe needs 'data' or 'named_data'");
    for (uint32_t i = 0; i < recipe->suites.count && i < RECIPE_SUITES_MAX; i++) {
        const struct recipe_config_suite *suite =
            (const struct recipe_config_suite *)recipe->suites.items + i;

        err = metrics_yaml_thresholds(config, &suite->limits, true, arena,
                                      &recipe->thresholds[i]);
        if (err != TALLY_OK) return err;
    }
    return config_result(config);
}
