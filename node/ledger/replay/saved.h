/* saved - A replay that keeps its state in a folder, so that it can resume after a restart.
 *
 * The entries are in an SQLite file (store/store_sqlite.h) and the state tree is in a file
 * beside it (ledger/state_tree/keeper.h). Memory holds only caches of a fixed size. The state
 * is derived from the log, so deleting the folder costs only a replay from genesis.
 *
 * Every function of replay.h can then also fail with TALLY_E_IO, TALLY_E_CORRUPT or
 * TALLY_E_BUSY. These errors concern the folder and say nothing about the log. Close the replay
 * and open it again: what was damaged has been deleted. */
#ifndef REPLAY_SAVED_H
#define REPLAY_SAVED_H

#include "ledger/replay/replay.h"

/* Open the replay that was last saved in `folder`, which is created if its parent exists.
 * replay_size() is 0 if none was saved. The caller must compare replay_root() and
 * replay_state_leaf() with its log before it continues. Errors:
 * - TALLY_E_CORRUPT: the state was damaged or of another version, and has been deleted;
 * - TALLY_E_CONFLICT: another replay has the folder open;
 * - TALLY_E_IO, TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err replay_open_saved(const struct replay_sink *sink,
                                                 const char *folder,
                                                 struct ledger_replay **ret_replay,
                                                 struct tally_diag *diag);
/* Compute the hash that the last leaf has if it is a StateRoot of the present state tree. */
TALLY_NODISCARD enum tally_err replay_state_leaf(struct ledger_replay *replay,
                                                 struct tally_hash *ret_hash);
/* Save the state atomically. The last leaf must be a StateRoot, no call may have failed, and
 * the caller must have verified all signatures. The cost depends on the changes since the last
 * save. After a power failure an earlier save may be the one that is found. */
TALLY_NODISCARD enum tally_err replay_save(struct ledger_replay *replay,
                                           struct tally_diag *diag);
/* Close the replay and delete its saved state. */
void replay_discard(struct ledger_replay *replay);

#endif
