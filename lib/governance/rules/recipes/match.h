/* match - Compares a version with a recipe. Internal to lib/governance/rules/recipes.
 *
 * A mismatch is not an error. It is stored as a sentence for the rule that it fails. Everything
 * lives in the entries' arena, and errors are those of the entries. */
#ifndef GOVERN_RECIPES_MATCH_H
#define GOVERN_RECIPES_MATCH_H

#include "governance/eligibility/concerns.h"
#include "governance/rules/govern.h"
#include "governance/state/recipe.h"
#include "governance/state/terms.h"

/* The recipe of one event, and what was found out about it. */
struct recipe_facts {
    const char *path; /* recipe/<name> */
    struct recipe_entry entry;
    struct event proposal; /* decoded from the entry */
    struct principal service;
    uint32_t position; /* recipe.approved: where the approval is stored */

    /* stage.transitioned: */
    struct policy_recipe_approval approvals[RECIPE_APPROVALS_MAX]; /* as in the entry */
    uint32_t counted; /* bit n: approval n counts for a clause that holds */
    struct approval_pass passes[RECIPE_SUITES_MAX]; /* the result that met each suite */
};

struct match {
    const struct govern *govern;
    const struct entries *entries;
    const struct event *event;
    struct facts *facts;
    const struct recipe *recipe;
    struct inquiry inquiry;          /* holds the sentences */
    char model[LIMIT_NAME_SIZE + 1]; /* the name of the version's model */
};

/* Fail a rule with a sentence, unless it has failed already. */
#define MATCH_FAULT(match, rule, ...)                                                          \
    match_fault(match, rule, inquiry_text(&(match)->inquiry, __VA_ARGS__))
static inline void match_fault(struct match *match, enum rule rule, const char *text)
{
    const char **fault = &match->facts->facts.recipe.faults[rule - RULE_RECIPE_ABSENT];

    if (*fault == NULL) *fault = text;
}

/* Check how the version was made: RULE_RECIPE_ORIGIN. `version` is the first item of its
 * provenance. */
TALLY_NODISCARD enum tally_err match_origin(struct match *match,
                                            const struct provenance_item *version);
/* Store the origin of the subject of an allowed event, if a recipe can constrain it. */
TALLY_NODISCARD enum tally_err match_store_origin(const struct govern *govern,
                                                  const struct event *event,
                                                  const struct facts *facts);
/* Check the version's results, RULE_RECIPE_RESULTS, and set the passes. */
TALLY_NODISCARD enum tally_err match_results(struct match *match);
/* Add a requirement for each suite of the recipe. Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err match_requirements(const struct govern *govern,
                                                  const struct recipe *recipe,
                                                  struct requirements *requirements);

#endif
