/* releases - Asks a node which releases of quarantines, or which attestations of inputs, no
 * longer count.
 *
 * The records do not show that a release depends on a compromised key, directly or through a
 * forged policy, so that its quarantine applies again. The results are unverified responses. 
 * Errors are those of history_read(). One thread. */
#ifndef READ_RELEASES_H
#define READ_RELEASES_H

#include "client/read/history.h"
#include "formats/record/validity.h"

/* Read the records of a query that no longer count into the arena. Its type is a release or
 * attestation.attached. */
TALLY_NODISCARD enum tally_err releases_query_undone(struct cluster cluster,
                                                     struct validity_query query,
                                                     struct arena *arena,
                                                     struct history *ret_undone,
                                                     struct tally_diag *diag);

/* Read the undone releases of `subject` (NULL: of all subjects) into the arena. `type` is
 * version.released or dataset.released. */
TALLY_NODISCARD enum tally_err releases_read_undone(struct cluster cluster,
                                                    enum event_type type, const char *subject,
                                                    struct arena *arena,
                                                    struct history *ret_undone,
                                                    struct tally_diag *diag);
/* Remove the undone releases from the history of one version or data set, so that every release
 * in it counts. The node is asked only if the history has a release. */
TALLY_NODISCARD enum tally_err releases_remove_undone(struct cluster cluster,
                                                      struct arena *arena,
                                                      struct history *history,
                                                      struct tally_diag *diag);

#endif
