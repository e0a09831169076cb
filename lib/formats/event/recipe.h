/* recipe - Defines a recipe, the terms on which versions are approved automatically, as
 * decoded from a recipe.proposed event. docs/reference/policy-language.md describes recipes.
 *
 * A recipe borrows from the arena of its event. Thread-safe: no shared state. */
#ifndef EVENT_RECIPE_H
#define EVENT_RECIPE_H

#include <stdbool.h>
#include <stdint.h>
#include <tally/verify.h>

#include "formats/event/threshold.h"

#define RECIPE_PREFIX "recipe/"
#define RECIPE_MODEL  "{model}" /* begins a pattern for data sets: the name of the model */

enum { RECIPE_SUITES_MAX = 16, RECIPE_DAYS_MAX = 366 };

struct recipe_texts {
    uint32_t count;
    const char *const *items;
};

/* A test that every version must have met. */
struct recipe_suite {
    uint32_t category; /* Category, which equals its enum policy_evidence_kind */
    const char *suite;
    struct tally_hash digest;
    const char *evaluator; /* principal/<id> whose results count; by default the service */
    struct thresholds thresholds;
};

struct recipe {
    const char *service; /* principal/<id> */
    uint64_t expires_ms;
    uint32_t tier; /* the highest RiskTier that it covers */
    uint32_t base_roots_count, code_roots_count, data_roots_count, suites_count;
    const struct tally_hash *base_roots, *code_roots, *data_roots;
    struct recipe_texts models, datasets; /* patterns */
    struct recipe_texts registrars;       /* principal/<id> that may register those data sets */
    const struct recipe_suite *suites;
};

/* Is this a pattern: a name, or a non-empty prefix followed by '*'? A pattern for data sets may
 * also begin with RECIPE_MODEL. */
bool recipe_pattern_valid(const char *pattern, bool of_data);
/* Does one of the patterns match this name? `model` is the name that RECIPE_MODEL stands for.
 */
bool recipe_patterns_match(const struct recipe_texts *patterns, const char *model,
                           const char *name);
/* Does a pattern without RECIPE_MODEL match the name? */
bool recipe_patterns_match_any_model(const struct recipe_texts *patterns, const char *name);

#endif
