/* delegations - Describes delegations: as JSON, as the cause of a denial by rule 46, and as
 * warnings before they expire.
 *
 * The facts are unverified responses from a node. It is not thread-safe. */
#ifndef EXPLAIN_DELEGATIONS_H
#define EXPLAIN_DELEGATIONS_H

#include "cli/cli.h"
#include "client/workflow/delegations.h"
#include "formats/event/delegation.h"

struct json_t;

enum { DELEGATIONS_TEXT_SIZE = DELEGATION_SCOPES_MAX * (LIMIT_SUBJECT_SIZE + 1) };
/* A delegation should be renewed this long before it expires. */
#define DELEGATIONS_NOTICE_MS (UINT64_C(14) * 24 * 60 * 60 * 1000)

/* Join texts with commas, as far as they fit. Returns `to`. */
const char *delegations_join(const char *const *texts, uint32_t count,
                             char to[DELEGATIONS_TEXT_SIZE]);
/* Return a new JSON object for a delegation. NULL: out of memory. */
struct json_t *delegations_json(const struct delegation_item *item);
/* Return a new JSON list of sentences that say why no delegation covers the event at `time_ms`.
 * The last one is the remedy. NULL if the ledger has no delegations at its feature level, or if
 * the node does not respond. */
struct json_t *delegations_why_not(struct cluster cluster, const struct event *event,
                                   uint64_t time_ms);
/* Does `next` cover everything that `old` covers, and for longer? */
bool delegations_renews(const struct event_delegation *next,
                        const struct event_delegation *old);
/* Return a new JSON list of the delegations that expire within DELEGATIONS_NOTICE_MS, or whose
 * giver is suspended, and that no other one renews. NULL if there is none, or if the node does
 * not respond. */
struct json_t *delegations_notices(struct cluster cluster, uint64_t now_ms);
/* Print that list as warnings on standard error. NULL is accepted. */
void delegations_print_notices(struct cli *cli, const struct json_t *notices);

#endif
