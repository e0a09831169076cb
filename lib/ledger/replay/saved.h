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
#include "store/store_sqlite.h"

/* Open the replay that was last saved in `folder`, which is created if its parent exists.
 * replay_size() is 0 if none was saved. The caller must compare replay_root() and
 * replay_state_leaf() with its log before it continues. Errors:
 * - TALLY_E_CORRUPT: the state was damaged or of another version, and has been deleted;
 * - TALLY_E_CONFLICT: another replay has the folder open;
 * - TALLY_E_IO, TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err replay_open_saved(const struct replay_sink *sink,
                                                 const char *folder, bool history,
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

/* ---- history ---- */

/* A replay with `history` has files of other names. About every 1,000 records it marks its
 * state, and other threads can open a private replay at any mark that has been saved. With
 * the changes since that mark, they can also open one at a save. A save sets a mark only if
 * those changes are not known (store_sqlite_changes()). */

/* Change that interval for the process, before any replay is open. It is for tests. */
void replay_set_mark_interval(uint64_t records);
/* Return its store. The family STORE_INDEX belongs to the caller, and is saved with the
 * rest. */
struct store *replay_store(const struct ledger_replay *replay);
/* Get the store of a private replay, for the functions of ledger.h that read only the state. It
 * is current until the next record. Call it between batches. Errors: those of the store. */
TALLY_NODISCARD enum tally_err replay_flushed_store(struct ledger_replay *replay,
                                                    struct store **ret_store,
                                                    struct tally_diag *diag);
/* Retain the present state tree for the proofs of private replays. Call it after a save. */
void replay_keep_tree(struct ledger_replay *replay);

/* The replay with history that a private replay derives from. */
struct replay_origin {
    const char *folder;
    struct store_alarm alarm;
    /* A copy of store_sqlite_changes() after the save of `saved` records, or NULL. */
    struct store_changes *changes;
    uint64_t saved;
    /* For a proof, `hold` returns that replay and keeps it open until `release`, which is
     * always called. It gets alarm.value, and may return NULL. */
    const struct ledger_replay *(*hold)(void *context, uint64_t value);
    void (*release)(void *context);
    void *context;
};
/* Open a reader of its store (store/store_sqlite.h). */
TALLY_NODISCARD enum tally_err replay_open_reader(const struct replay_origin *origin,
                                                  struct store **ret_store,
                                                  struct tally_diag *diag);
/* Open a private replay at the last mark of at most `size` records, which must have been saved.
 * If `size` is that of the origin's changes, it opens at `size` itself.
 * It writes to memory, has no state tree, and passes no signatures to the sink. Push only the
 * records that the origin has saved. Errors: TALLY_E_CORRUPT, TALLY_E_IO, TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err replay_open_private(const struct replay_origin *origin,
                                                   uint64_t size,
                                                   struct ledger_replay **ret_replay,
                                                   struct tally_diag *diag);
/* Give a private replay its sink. */
void replay_set_sink(struct ledger_replay *replay, const struct replay_sink *sink);

#endif
