/* releases - Asks a node which stops, releases or attestations of inputs no longer count.
 *
 * The records do not show that a release depends on a compromised key, directly or through a
 * forged policy, so that its quarantine applies again. Nor do they show that a further
 * quarantine or revocation has replaced an earlier one. The results are unverified responses.
 * Errors are those of history_read(). One thread. */
#ifndef READ_RELEASES_H
#define READ_RELEASES_H

#include "client/read/history.h"
#include "formats/record/validity.h"

/* Read the records of a query that no longer count into the arena. Its type is one of
 * those below, or attestation.attached. */
TALLY_NODISCARD enum tally_err releases_query_undone(struct cluster cluster,
                                                     struct validity_query query,
                                                     struct arena *arena,
                                                     struct history *ret_undone,
                                                     struct tally_diag *diag);

/* Read the undone releases or the replaced stops of `subject` (NULL: of all) into the arena.
 * `type` is that of a release, a quarantine or a revocation; base_model.status gives all. */
TALLY_NODISCARD enum tally_err releases_read_undone(struct cluster cluster,
                                                    enum event_type type, const char *subject,
                                                    struct arena *arena,
                                                    struct history *ret_undone,
                                                    struct tally_diag *diag);
/* Remove the undone releases and the replaced stops from the history of one subject, so that a
 * stop in it has ended only if an event names it. The node is asked only if the history has a
 * release, or several stops of one kind. */
TALLY_NODISCARD enum tally_err releases_remove_undone(struct cluster cluster,
                                                      struct arena *arena,
                                                      struct history *history,
                                                      struct tally_diag *diag);

#endif
