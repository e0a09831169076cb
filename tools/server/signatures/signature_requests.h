/* signature_requests - A bounded store of events that wait for a further signature.
 *
 * An entry is a SignatureRequest object of the HTTP API, whose routes verify it before they
 * store it. It is kept in memory, or as the file EVENT_HASH.json in a folder. Files are
 * replaced atomically, so replicas can share the folder; they may then exceed a limit by one
 * entry each.
 *
 * An event that ceases to wait without being recorded leaves a notice, which is a
 * DroppedSignatureRequest object in the file EVENT_HASH.dropped. While an event has a notice,
 * it has no entry, even if a race or a restore brings the file back. Thread-safe. */
#ifndef SIGNATURES_SIGNATURE_REQUESTS_H
#define SIGNATURES_SIGNATURE_REQUESTS_H

#include <tally/err.h>

struct json_t;
struct signature_requests;

/* `folder` is borrowed, and is created for the first entry. NULL selects memory. The process
 * stops if memory runs out. */
struct signature_requests *signature_requests_open(const char *folder);
void signature_requests_close(struct signature_requests *store); /* NULL is accepted */

/* Returns a new array of the entries, the first to expire first. It includes the expired ones,
 * which the caller drops. Damaged files are ignored. Errors: TALLY_E_IO. */
TALLY_NODISCARD enum tally_err signature_requests_list(struct signature_requests *store,
                                                       struct json_t **ret_entries,
                                                       struct tally_diag *diag);
/* Likewise, but leaves out the expired entries, and deletes nothing. */
TALLY_NODISCARD enum tally_err signature_requests_peek(struct signature_requests *store,
                                                       struct json_t **ret_entries,
                                                       struct tally_diag *diag);
/* Stores the entries of another store, whatever the limits are. Errors: TALLY_E_IO. */
TALLY_NODISCARD enum tally_err signature_requests_fill(struct signature_requests *store,
                                                       const struct json_t *entries,
                                                       struct tally_diag *diag);
/* Adds the signatures of `stored` to `entry`. It runs under the store's lock. */
typedef enum tally_err signature_merge_fn(void *context, struct json_t *entry,
                                          const struct json_t *stored, struct tally_diag *diag);
/* Stores a copy of `entry`. If the store has the event already, `entry` first receives the
 * stored comment and signatures. If it then waits for nobody, the store keeps its own entry, so
 * that the last signer stays responsible until the event is recorded. Errors: TALLY_E_BUSY (a
 * limit is reached), TALLY_E_IO, and those of `merge`. */
TALLY_NODISCARD enum tally_err signature_requests_put(struct signature_requests *store,
                                                      struct json_t *entry,
                                                      signature_merge_fn *merge, void *context,
                                                      struct tally_diag *diag);
/* Deletes the entry of the same event, if that is possible. */
void signature_requests_remove(struct signature_requests *store, const struct json_t *entry);

/* Returns a new array of the notices, oldest first, and deletes the expired ones. Errors:
 * TALLY_E_IO. */
TALLY_NODISCARD enum tally_err signature_requests_notices(struct signature_requests *store,
                                                          struct json_t **ret_notices,
                                                          struct tally_diag *diag);
/* Replaces the entry of the same event with a copy of `notice`. An earlier notice stays, unless
 * `replaces` is set. Beyond the limits, the oldest notices are deleted. Errors: TALLY_E_IO. */
TALLY_NODISCARD enum tally_err signature_requests_drop(struct signature_requests *store,
                                                       const struct json_t *notice,
                                                       bool replaces, struct tally_diag *diag);
/* Deletes the notice, if that is possible. */
void signature_requests_forget(struct signature_requests *store, const struct json_t *notice);

#endif
