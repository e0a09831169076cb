/* history - Fetches the allowed events of a subject from a node, and searches them.
 *
 * The results are unverified responses: they come without proofs. Commands use them to fill in
 * fields that the user did not give, and to show an approver the facts of a request. For
 * events that accumulate over the years, use search.h instead. One thread. */
#ifndef READ_HISTORY_H
#define READ_HISTORY_H

#include <stdbool.h>
#include <stdint.h>
#include <tally/err.h>

#include "base/arena.h"
#include "client/read/cluster.h"
#include "formats/event/event.h"
#include "governance/policy/policy.h"

struct json_t;

struct history_event {
    uint64_t index, time_ms; /* the index and time of its record */
    struct event event;
};

struct history {
    uint32_t count;
    struct history_event *events; /* sorted by index */
};

/* Copy a record into the arena and decode it. Errors: TALLY_E_NOT_FOUND (it is not an allowed
 * event), TALLY_E_MALFORMED, TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err history_decode(const struct tally_bytes *leaf,
                                              struct arena *arena,
                                              struct history_event *ret_event,
                                              struct tally_diag *diag);
/* Read the events of `subject` and of all subjects below it (NULL: of the whole ledger) that
 * have this type (0: any type). They are allocated in the arena. Errors: those of the client,
 * TALLY_E_MALFORMED, TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err history_read(struct cluster cluster, const char *subject,
                                            uint32_t type, struct arena *arena,
                                            struct history *ret_history,
                                            struct tally_diag *diag);
/* Like history_read() for several types; `types` ends with 0. */
TALLY_NODISCARD enum tally_err history_read_types(struct cluster cluster, const char *subject,
                                                  const enum event_type *types,
                                                  struct arena *arena,
                                                  struct history *ret_history,
                                                  struct tally_diag *diag);
/* Like history_read() for a query. The query's limit is ignored. */
TALLY_NODISCARD enum tally_err history_query(struct cluster cluster,
                                             const struct tally_log_query *query,
                                             struct arena *arena, struct history *ret_history,
                                             struct tally_diag *diag);
typedef enum tally_err history_visit(void *context, const struct history_event *event);
/* Pass the allowed events that match a query to `visit`, in order and in constant memory. The
 * query's limit is ignored. An event is valid only during the call. Errors: as history_read,
 * and the first error of `visit`. */
TALLY_NODISCARD enum tally_err history_scan_query(struct cluster cluster,
                                                  const struct tally_log_query *query,
                                                  history_visit *visit, void *context,
                                                  struct tally_diag *diag);
/* Like history_scan_query() for the events of one type. */
TALLY_NODISCARD enum tally_err history_scan_type(struct cluster cluster, uint32_t type,
                                                 history_visit *visit, void *context,
                                                 struct tally_diag *diag);
/* Read the allowed event with this hash. A denied event also gives TALLY_E_NOT_FOUND. */
TALLY_NODISCARD enum tally_err history_event(struct cluster cluster,
                                             const struct tally_hash *event_hash,
                                             struct arena *arena,
                                             struct history_event *ret_event,
                                             struct tally_diag *diag);
/* Find the first record of any kind at or after this time. TALLY_E_NOT_FOUND: the node that
 * responded has none, and *ret_index is the index of its next record. */
TALLY_NODISCARD enum tally_err history_since(struct cluster cluster, uint64_t time_ms,
                                             struct arena *arena, uint64_t *ret_index,
                                             struct tally_diag *diag);
/* Sort the events by index, and remove duplicates. */
void history_sort(struct history *history);
/* The event with this hash, or NULL. */
const struct history_event *history_find(const struct history *history,
                                         const struct tally_hash *event_hash);
/* The newest event of a type, or NULL. */
const struct history_event *history_newest(const struct history *history, enum event_type type);
/* Return the hash of the earlier event that this one resolves, such as the quarantine of a
 * release or the request of a rejection. NULL if its type resolves nothing. */
const struct tally_hash *history_answered(const struct event *event);
/* Return whether an event of this type resolves the event with this hash. */
bool history_is_answered(const struct history *history, const struct tally_hash *event_hash,
                         enum event_type type);
/* Return whether the evaluation or attestation with this hash was retracted. */
bool history_is_retracted(const struct history *history, const struct tally_hash *event_hash);

/* A version of the policy. */
struct history_policy {
    bool is_any; /* false: version 0, and roles alone decide */
    uint64_t version;
    struct tally_hash digest;
    struct policy policy;
};
/* Read all policy.published events. The genesis policy comes first, presented as such an event.
 * Errors: as history_read. */
TALLY_NODISCARD enum tally_err history_policies(struct cluster cluster, struct arena *arena,
                                                struct history *ret_history,
                                                struct tally_diag *diag);
/* Read this version of the policy. Errors: as history_read, TALLY_E_NOT_FOUND. */
TALLY_NODISCARD enum tally_err history_policy(struct cluster cluster, uint64_t version,
                                              struct arena *arena,
                                              struct history_policy *ret_policy,
                                              struct tally_diag *diag);
/* Ask the nodes which policy is in force. The effective times alone do not determine it,
 * because a policy that depends on a compromised key is replaced by its predecessor. */
TALLY_NODISCARD enum tally_err history_policy_now(struct cluster cluster, struct arena *arena,
                                                  struct history_policy *ret_policy,
                                                  struct tally_diag *diag);

/* ---- following the log across recoveries ---- */

/* Reads the log from a position that survives disaster recoveries.
 *
 * A recovered log reuses the indexes of the lost records, so a position also names the history
 * that it belongs to. The recoveries are unverified responses. One thread for each client. */

/* Works like tally_client_follow(), on any cluster. */
TALLY_NODISCARD enum tally_err cursor_read(struct cluster cluster,
                                           const struct tally_log_query *query,
                                           struct tally_log_cursor *cursor,
                                           const struct tally_log_result **ret_result,
                                           struct tally_diag *diag);

#endif
