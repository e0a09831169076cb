/* safety_file - The safety file: a node's durable vote, log end and last cosigned tree, kept in
 * a small file named `witness` beside the database. It is unrelated to C2SP witnesses.
 *
 * The database can be rolled back silently, because RocksDB opens with a lost or truncated
 * write-ahead log. The safety file records how far the log must reach (`log`) and what was
 * cosigned, so that a node never cosigns two trees of the same size, whatever happens to its
 * database. Each update is synced (fdatasync) before it returns, and so before the node sends
 * the vote, acknowledgement or cosignature.
 *
 * Updates alternate between two areas. Each holds two identical copies of one file
 * system block each, which are written together. After a torn write the other area is still
 * valid, and the node had not yet acted on the update. The second copy distinguishes damage
 * from a torn write: without it, one flipped bit in the newer area would make the node trust
 * the older state.
 *
 * A journal (journal.h) may exist in the same directory. An update for small blocks is written
 * there together with the blocks, so that the database need not be synced first. The newest
 * state in either file is the valid one.
 *
 * The writer thread owns the struct safety_file. The functions on struct safety_file_data are
 * pure. */
#ifndef STORE_SAFETY_FILE_H
#define STORE_SAFETY_FILE_H

#include <stdbool.h>
#include <stdint.h>
#include <tally/err.h>
#include <tally/verify.h>

#include "base/arena.h"
#include "base/buffer.h"

enum {
    SAFETY_FILE_SLOT_SIZE = 4096, /* one copy */
    SAFETY_FILE_PAIR_SIZE = 2 * SAFETY_FILE_SLOT_SIZE,
    SAFETY_FILE_SIZE = 2 * SAFETY_FILE_PAIR_SIZE,
};

/* The vote and the last durable end of the log. Zeros if nothing was recorded yet. */
struct safety_file_log {
    uint64_t term; /* Raft's hard state: see struct store_hard_state */
    uint32_t vote;
    uint64_t last_index, last_term;
    struct tally_hash last_hash; /* the last block's hash, which covers all before it */
};

struct safety_file_data {
    struct tally_hash ledger_id;
    uint32_t node_id;
    uint64_t incarnation;
    struct safety_file_log log;
    uint64_t signed_size; /* of the newest tree that we cosigned; 0: none */
    struct tally_hash signed_root;
};

/* Encode one complete copy. */
void safety_file_encode(const struct safety_file_data *data, uint64_t sequence,
                        uint8_t ret_slot[SAFETY_FILE_SLOT_SIZE]);
/* Decode one copy. Returns false, without writing the results, if it is damaged. */
bool safety_file_decode(const uint8_t slot[SAFETY_FILE_SLOT_SIZE],
                        struct safety_file_data *ret_data, uint64_t *ret_sequence);
/* Check that a tree of this size and root may be cosigned. Returns TALLY_E_SPLIT_VIEW if a
 * larger tree, or a different root for this size, was already cosigned. */
TALLY_NODISCARD enum tally_err safety_file_check(const struct safety_file_data *data,
                                                 uint64_t size, const struct tally_hash *root,
                                                 struct tally_diag *diag);

struct safety_file;

/* Make a new file. Errors: TALLY_E_CONFLICT (it exists), TALLY_E_IO. */
TALLY_NODISCARD enum tally_err safety_file_create(const char *path,
                                                  const struct safety_file_data *data,
                                                  struct tally_diag *diag);
/* Read the file without changing it. *ret_damaged counts the damaged copies whose duplicate is
 * intact. Errors: TALLY_E_NOT_FOUND, TALLY_E_CORRUPT (the file or its journal has no intact
 * copy or the wrong size, or the journal is missing), TALLY_E_IO, TALLY_E_NO_MEMORY.
 * Thread-safe. */
TALLY_NODISCARD enum tally_err safety_file_read(const char *path,
                                                struct safety_file_data *ret_data,
                                                unsigned *ret_damaged, struct tally_diag *diag);
/* Open the file and read the newest intact copy. A copy that differs from its duplicate is
 * durably repaired. Errors: as safety_file_read. */
TALLY_NODISCARD enum tally_err safety_file_open(const char *path,
                                                struct safety_file **ret_safety_file,
                                                struct tally_diag *diag);
/* Return how many copies safety_file_open() repaired after a torn write or damage. */
unsigned safety_file_repaired(const struct safety_file *safety_file);
void safety_file_close(struct safety_file *safety_file); /* NULL is accepted */
struct safety_file_data safety_file_data(const struct safety_file *safety_file);

/* Record that this tree will be cosigned, durably. Errors: as safety_file_check; TALLY_E_IO:
 * outcome unknown, stop. */
TALLY_NODISCARD enum tally_err safety_file_sign(struct safety_file *safety_file, uint64_t size,
                                                const struct tally_hash *root,
                                                struct tally_diag *diag);
/* Durably record the vote and the end of the log. Call this after the log's own fdatasync, and
 * also before a truncation, with the end that will remain. The term must not decrease, and the
 * vote must not change within a term. After TALLY_E_IO the outcome is unknown and the node must
 * stop. */
TALLY_NODISCARD enum tally_err safety_file_log(struct safety_file *safety_file,
                                               const struct safety_file_log *log,
                                               struct tally_diag *diag);

/* ---- the journal ---- */

/* Start using the journal, and create it if necessary. Call this once after safety_file_open(),
 * when the log is synced. Programs that support only feature levels below 3 do not read the
 * journal. Errors: TALLY_E_IO, TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err safety_file_use_journal(struct safety_file *safety_file,
                                                       const char *safety_file_path,
                                                       struct tally_diag *diag);
/* Return true if the journal has capacity for these blocks. Each safety_file_log() frees all
 * slots, because the log is synced before more blocks arrive. There is no capacity before the
 * first such call. */
bool safety_file_can_carry(const struct safety_file *safety_file, struct buffer *const *blocks,
                           size_t count);
/* Like safety_file_log(), for a log that was extended by these blocks and not synced. Requires
 * safety_file_can_carry(). */
TALLY_NODISCARD enum tally_err safety_file_carry(struct safety_file *safety_file,
                                                 const struct safety_file_log *log,
                                                 struct buffer *const *blocks, size_t count,
                                                 struct tally_diag *diag);

/* The blocks in a journal, in write order. They may include duplicates and blocks that were
 * later truncated. */
struct safety_file_blocks {
    struct bytes *items;
    size_t count;
};
/* Return the blocks that the journal held when it was opened. Borrowed until it is closed. */
struct safety_file_blocks safety_file_carried(const struct safety_file *safety_file);
/* Salvage a safety file that cannot be opened. Returns the newest state of this incarnation in
 * the file or its journal, or zeros if there is none, and the journal's blocks, which live in
 * `arena`. The node may have recorded newer state that is lost. */
struct safety_file_data safety_file_remains(const char *path, uint64_t incarnation,
                                            struct arena *arena,
                                            struct safety_file_blocks *ret_carried);

#endif
