/* delegations - Describes a delegation as JSON, and explains a denial by rule 46.
 *
 * The facts are unverified responses from a node. One thread. */
#ifndef READ_DELEGATIONS_H
#define READ_DELEGATIONS_H

#include "client/read/validity.h"

struct json_t;

enum { DELEGATIONS_TEXT_SIZE = DELEGATION_SCOPES_MAX * (LIMIT_SUBJECT_SIZE + 1) };

/* Join texts with commas, as far as they fit. Returns `to`. */
const char *delegations_join(const char *const *texts, uint32_t count,
                             char to[DELEGATIONS_TEXT_SIZE]);
/* Return a new JSON object for a delegation. NULL: out of memory. */
struct json_t *delegations_json(const struct validity_item *item);
/* Return a new JSON list of sentences that say why no delegation covers the event.
 * The last one is the remedy. NULL if the ledger has no delegations at its feature level, or if
 * the node does not respond. */
struct json_t *delegations_why_not(struct cluster cluster, const struct event *event);

#endif
