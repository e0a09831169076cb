/* history - the allowed events of a subject, as a node tells them: its word, no proof.
 *
 * For commands that find out what people need not type, and for who judges a request. One
 * thread. */
#ifndef WORKFLOW_HISTORY_H
#define WORKFLOW_HISTORY_H

#include <stdbool.h>
#include <stdint.h>
#include <tally/err.h>

#include "base/arena.h"
#include "event/event.h"
#include "governance/policy/policy.h"
#include "workflow/cluster.h"

struct json_t;

struct history_event {
    uint64_t index, time_ms; /* of its record */
    struct event event;
};

struct history {
    uint32_t count;
    struct history_event *events; /* by index */
};

/* Those of `subject` and everything below it (NULL: of the whole ledger), of one type (0: of
 * all). They live in the arena. Errors: of the client, TALLY_E_MALFORMED, TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err history_read(struct cluster cluster, const char *subject,
                                            uint32_t type, struct arena *arena,
                                            struct history *ret_history,
                                            struct tally_diag *diag);
/* The same for several types; `types` ends with 0. */
TALLY_NODISCARD enum tally_err history_read_types(struct cluster cluster, const char *subject,
                                                  const enum event_type *types,
                                                  struct arena *arena,
                                                  struct history *ret_history,
                                                  struct tally_diag *diag);
/* The same of a query, whose limit does not matter. */
TALLY_NODISCARD enum tally_err history_query(struct cluster cluster,
                                             const struct tally_log_query *query,
                                             struct arena *arena, struct history *ret_history,
                                             struct tally_diag *diag);
/* The allowed event with this hash; TALLY_E_NOT_FOUND also when it was denied. */
TALLY_NODISCARD enum tally_err history_event(struct cluster cluster,
                                             const struct tally_hash *event_hash,
                                             struct arena *arena,
                                             struct history_event *ret_event,
                                             struct tally_diag *diag);
/* The first record, of whatever kind, whose time is this or later. TALLY_E_NOT_FOUND: there is
 * none at the node that answered. */
TALLY_NODISCARD enum tally_err history_since(struct cluster cluster, uint64_t time_ms,
                                             struct arena *arena, uint64_t *ret_index,
                                             struct tally_diag *diag);
/* Add the events of another history behind those of this one. Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err history_join(struct history *history, const struct history *more,
                                            struct arena *arena);
/* The event with this hash, or NULL. */
const struct history_event *history_find(const struct history *history,
                                         const struct tally_hash *event_hash);
/* The newest event of a type, or NULL. */
const struct history_event *history_newest(const struct history *history, enum event_type type);
/* The event that this one answers or takes back: what a release releases, a review reviews, a
 * rejection rejects; NULL when its type answers nothing. */
const struct tally_hash *history_answered(const struct event *event);
/* Does an event of this type answer the one with this hash? */
bool history_is_answered(const struct history *history, const struct tally_hash *event_hash,
                         enum event_type type);
/* Is there a retraction of the evaluation or attestation with this hash? */
bool history_is_retracted(const struct history *history, const struct tally_hash *event_hash);
/* What an event's payload says, as JSON; json_decref() it. NULL without memory. */
struct json_t *history_payload(const struct event *event, struct arena *arena);

/* A version of the policy. */
struct history_policy {
    bool is_any; /* false: version 0, and roles alone decide */
    uint64_t version;
    struct tally_hash digest;
    struct policy policy;
};
/* Every policy.published, and before them the policy of genesis as if it had been one. Errors:
 * as history_read. */
TALLY_NODISCARD enum tally_err history_policies(struct cluster cluster, struct arena *arena,
                                                struct history *ret_history,
                                                struct tally_diag *diag);
/* Errors: as history_read, TALLY_E_NOT_FOUND. */
TALLY_NODISCARD enum tally_err history_policy(struct cluster cluster, uint64_t version,
                                              struct arena *arena,
                                              struct history_policy *ret_policy,
                                              struct tally_diag *diag);
/* The one in force now, as the nodes know: its time alone does not say, since one that rests on
 * a stolen key gives way to the one before. */
TALLY_NODISCARD enum tally_err history_policy_now(struct cluster cluster, struct arena *arena,
                                                  struct history_policy *ret_policy,
                                                  struct tally_diag *diag);

#endif
