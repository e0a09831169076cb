/* impact_view - Describes the users of an impact, and draws its graph, as the JSON of
 * GET /v1/impact. The errors are those of impact.h; the caller releases the results even after
 * one. */
#ifndef REPORT_IMPACT_VIEW_H
#define REPORT_IMPACT_VIEW_H

#include "report/impact.h"

/* Of the subject and its inputs, and of the whole graph. */
enum { IMPACT_INPUT_NODES_MAX = 100, IMPACT_NODES_MAX = 250 };

/* Tells how a user uses the subject, where it serves, and its answers at this time. */
TALLY_NODISCARD enum tally_err impact_view_item(struct impact *impact,
                                                const struct impact_user *user,
                                                uint64_t time_ms, struct json_t **ret_item);
/* Draws the subject's inputs, and the paths of the items in this array. The graph is `cut` if
 * it lacks an input or a user. */
TALLY_NODISCARD enum tally_err impact_view_graph(struct impact *impact,
                                                 const struct json_t *items,
                                                 struct json_t **ret_graph);

#endif
