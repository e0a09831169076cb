/* policy_change - Tells a signer what a policy.published event changes:
 *
 *     Compared with version 2, which is in force:
 *     Rule accurate: acc at least 0.92 -> 0.52
 *     When it takes effect, it ends the open request of scorer/3 for production (unverified).
 *
 * The new rules come from the event's bytes, and the old ones from policy_current.h. The first
 * line says if those are unverified. If they cannot be read, or if no policy is in force, it
 * says so, and the whole policy follows. One thread for each client. */
#ifndef EXPLAIN_POLICY_CHANGE_H
#define EXPLAIN_POLICY_CHANGE_H

#include "client/read/cluster.h"
#include "formats/event/event.h"

struct json_t;

struct policy_change_query {
    struct cluster cluster; /* of the event's ledger; its client is NULL without a connection */
    const char *why_unconnected; /* a clause, or NULL */
    const char *trust_file;      /* or NULL */
    /* Also list the open requests that the event ends. They come from its dry run, so leave
     * this unset if the command prints the remarks of a dry run, which name them too. */
    bool with_requests;
    /* Do not list a first policy, because the reader has just supplied its file. */
    bool knows_file;
};

/* Returns a new JSON array with at least one string, each for one out_line(). The lines cover
 * the event's fields `policy` and `previous_digest`, and no others. */
struct json_t *policy_change_lines(const struct policy_change_query *query,
                                   const struct event *event);

#endif
