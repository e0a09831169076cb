/* serving - reads and prints what is serving, for 'tally status' and 'tally cluster
 * upgrade'. */
#ifndef COMMAND_SERVING_H
#define COMMAND_SERVING_H

#include <tally/eligibility.h>

#include "cli/cli.h"

struct json_t;

/* False: there is no memory. */
typedef bool serving_visit(void *context, const struct tally_serving *item);
/* Visit the items of all pages. A note says if the node is too old to list everything. Errors,
 * reported through cli_fail: those of tally_client_serving(). */
TALLY_NODISCARD enum tally_err serving_each(struct cli *cli, struct tally_client *client,
                                            struct tally_serving_query query,
                                            serving_visit *visit, void *context);

/* An answer as a JSON object that begins with "may_run"; NULL without memory. */
struct json_t *serving_answer_json(const struct tally_answer *answer);
/* An item and its answer as one JSON object; NULL without memory. */
struct json_t *serving_json(const struct tally_serving *item);
/* Print the line that says where and how such an object is serving. */
void serving_print(struct cli *cli, const char *label, const struct json_t *item);

#endif
