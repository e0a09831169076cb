/* serving_list - Fetches and prints the list of serving artifacts, for 'tally status' and
 * 'tally cluster upgrade', and the changes that an event makes to it. */
#ifndef STATUS_SERVING_LIST_H
#define STATUS_SERVING_LIST_H

#include <tally/effects.h>
#include <tally/eligibility.h>

#include "output/output.h"

struct json_t;

/* Called for each item. Returns false if memory runs out. */
typedef bool serving_visit(void *context, const struct tally_serving *item);
/* Calls `visit` for the items of all pages from `query.after` on, and prints a note if the node
 * is too old to list everything. Errors, reported through output_fail: those of
 * tally_client_serving(). */
TALLY_NODISCARD enum tally_err serving_each(struct output *output, struct tally_client *client,
                                            struct tally_serving_query query,
                                            serving_visit *visit, void *context);

/* Returns an answer as a JSON object whose first key is "may_run"; NULL if memory runs out. */
struct json_t *serving_answer_json(const struct tally_answer *answer);
/* Returns an item and its answer as one JSON object; NULL if memory runs out. */
struct json_t *serving_json(const struct tally_serving *item);
/* Prints one line with where and how an item from serving_json() is serving. */
void serving_print(struct output *output, const char *label, const struct json_t *item);

/* Presents the effects of an event (tally/effects.h) as JSON and as text. */

/* Returns the object that docs/reference/effects.md describes; NULL if memory runs out.
 * `effects` is NULL if they are unknown. */
struct json_t *effects_json(const struct tally_effects *effects);
/* Is it certain that such an object has no effects? */
bool effects_none(const struct json_t *effects);
/* Prints such an object, with a line that says so if there are no effects. */
void effects_print(struct output *output, const struct json_t *effects);
/* Prints an object of serving_answer_json(), and its warnings, below an item. */
void effects_print_answer(struct output *output, const char *when, const struct json_t *answer);

#endif
