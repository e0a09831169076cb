/* link_view - Describes the links between the members, as text and as JSON.
 *
 * `members` is the status response whose list of members is described. Thread-safe: no shared
 * state. */
#ifndef CLUSTER_LINK_VIEW_H
#define CLUSTER_LINK_VIEW_H

#include <tally/client.h>

#include "formats/receipt/links.h"
#include "output/output.h"

struct json_t;

/* Adds the report of the node that sent `status`. */
void link_view_add_own(struct link_set *links, const struct tally_status_result *status);
/* Adds the reports that the node relays, for the members that have none yet. */
void link_view_add_relayed(struct link_set *links, const struct tally_status_result *status);

/* Prints one line for each link that is down, except for the links of a member that has no
 * report and that nobody reaches. */
void link_view_print_missing(struct output *output, const struct link_set *links,
                             const struct tally_status_result *members);
/* Prints a table with the round-trip time or the state of every link, if there is any link. */
void link_view_print_table(struct output *output, const struct link_set *links,
                           const struct tally_status_result *members);
/* Returns a new array with an object for each pair of members, or NULL if memory runs out. */
struct json_t *link_view_json(const struct link_set *links,
                              const struct tally_status_result *members);

#endif
