/* api_mirror - The mirror (log/mirror/mirror.h) that requests read. Thread-safe.
 *
 * A server without a mirror of its own starts one in a private folder once a request needs
 * it. There is one for each process. */
#ifndef API_API_MIRROR_H
#define API_API_MIRROR_H

#include "auditor/log/mirror/follow.h"
#include "server/api/call.h"

/* Makes requests read this mirror. Call it before they are served. */
void api_mirror_share(struct mirror *mirror, struct follower *follower);
/* Opens a reader at the nodes' newest checkpoint, within a few seconds. Errors: those
 * of mirror_open(), follower_catch_up() and mirror_reader_open(), such as TALLY_E_BUSY, with
 * the progress in `diag`. TALLY_E_IO replaces any error that has a 4xx status. */
TALLY_NODISCARD enum tally_err api_mirror(struct api *api, struct mirror_reader **ret_reader,
                                          struct tally_diag *diag);
/* Like api_mirror(), but waits a few seconds more for a checkpoint of so many records. It
 * does not ask the nodes if call->ledger shows that the mirror has their newest checkpoint. */
TALLY_NODISCARD enum tally_err api_mirror_covering(struct call *call, uint64_t records,
                                                   struct mirror_reader **ret_reader);
/* Opens a reader with every record that was committed before the call. Use it to describe the
 * present, because the newest checkpoint can lack a revocation. Errors: those of both. */
TALLY_NODISCARD enum tally_err api_mirror_current(struct call *call,
                                                  struct mirror_reader **ret_reader);
/* Returns the progress of the mirror, or zeros if there is none yet. It does not wait. */
struct mirror_progress api_mirror_progress(void);
/* Returns the number of its records, or 0. It does not wait. */
uint64_t api_mirror_size(void);
/* Stops the follower, and deletes a private folder. Call it just before the process exits. */
void api_mirror_end(void);

#endif
