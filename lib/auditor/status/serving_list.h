/* serving_list - Fetches and prints the list of serving artifacts, for 'tally status' and
 * 'tally cluster upgrade'. */
#ifndef STATUS_SERVING_LIST_H
#define STATUS_SERVING_LIST_H

#include <tally/eligibility.h>

#include "output/output.h"

struct json_t;

/* Called for each item. Returns false if memory runs out. */
typedef bool serving_visit(void *context, const struct tally_serving *item);
/* Calls `visit` for the items of all pages from `query.after` on.
 * Errors, reported through output_fail: those of
 * tally_client_serving(). */
TALLY_NODISCARD enum tally_err serving_each(struct output *output, struct tally_client *client,
                                            struct tally_serving_query query,
                                            serving_visit *visit, void *context);

/* Returns the version of an item with at least one answer. For an observation, it is the
 * version that the answer is about, or "". */
const char *serving_version(const struct tally_serving *item);

/* Can a grace period for withdrawn data end this yes before its approval expires? */
bool serving_has_grace_period(const struct tally_answer *answer);
/* Returns the first moment at which the end of a yes is near (nearness.h). */
uint64_t serving_end_nears_ms(const struct tally_answer *answer);

/* Returns an answer as a JSON object whose first key is "may_run"; NULL if memory runs out. */
struct json_t *serving_answer_json(const struct tally_answer *answer);
/* Returns where and how an item with at least one answer is serving; NULL if memory runs
 * out. */
struct json_t *serving_place_json(const struct tally_serving *item);
/* Returns an item and its answer as one JSON object; NULL if memory runs out. */
struct json_t *serving_json(const struct tally_serving *item);

/* Prints one line with where and how an item is serving. */
void serving_print(struct output *output, const char *label, const struct tally_serving *item);
/* Prints the same line from an object of serving_place_json(). */
void serving_print_json(struct output *output, const char *label, const struct json_t *place);

#endif
