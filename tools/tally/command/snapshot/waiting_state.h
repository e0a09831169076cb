/* waiting_state - Copies the events that wait on a server for a signature into a snapshot's
 * copy of the server's state, and back.
 *
 * The events are in `signature-requests`. No record names their documents yet, so these are in
 * `documents` beside them, and are deleted with that copy.
 *
 * A restored event is only a request. The server asks the ledger before it lists one, and
 * forgets it if it is recorded, would be denied or has expired. One thread. */
#ifndef SNAPSHOT_WAITING_STATE_H
#define SNAPSHOT_WAITING_STATE_H

#include "client/documents/inventory.h"
#include "server/serve/settings.h"

struct json_t;

/* Works while the server is running. A document store that fails causes only a warning. Errors,
 * not reported: TALLY_E_IO. */
TALLY_NODISCARD enum tally_err waiting_state_save(struct output *output,
                                                  const struct server_settings *server,
                                                  const char *copy, struct tally_diag *diag);
/* If the server's folder has events, it has survived and is newer, so nothing is restored. A
 * document that `inventory` has is left to the caller, because it may be erased. Errors,
 * reported: TALLY_E_IO, and those of the stores. */
TALLY_NODISCARD enum tally_err waiting_state_restore(struct output *output, const char *copy,
                                                     const struct server_settings *server,
                                                     const struct inventory *inventory,
                                                     size_t *ret_count);

/* Returns a new array of the copy's entries that have not expired, without their files and
 * comments, or NULL if it cannot be read. */
struct json_t *waiting_state_json(const char *copy);
/* Prints one line for each of their events. NULL is accepted. */
void waiting_state_print(struct output *output, const struct json_t *entries);

#endif
