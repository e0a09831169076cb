/* jobs - Performs the storage and verification work for the actions of node/core/node.h.
 *
 * The threads of a real node and the simulator share these functions, so they use no threads,
 * sockets or clock. All except job_apply() are thread-safe. Running out of memory aborts the
 * process. */
#ifndef JOBS_JOBS_H
#define JOBS_JOBS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <tally/eligibility.h>
#include <tally/err.h>

#include "base/arena.h"
#include "core/node.h"
#include "core/publish.h"
#include "formats/receipt/recovery_proof.h"
#include "formats/record/block.h"
#include "ledger/apply/trial.h"
#include "ledger/ledger.h"
#include "program/region.h"
#include "run/jobs/proof_cache.h"
#include "store/store.h"

/* ---- verify.c -------------------------------------------------------------------------- */

/* VERIFY: check the leader's signature, the body hash and all signatures in the block. If they
 * are valid, add its batches to the decoded-batch cache. */
bool job_verify(const struct tally_hash *ledger_id, const struct node_action *verify,
                struct batch_cache *batch_cache, struct tally_diag *diag);

/* The result of the ingress checks on an append. */
struct job_ingress {
    uint32_t events_count;
    bool known;                       /* already recorded; `events` has the original results */
    struct node_answer_event *events; /* in the arena; NULL unless known */
    uint64_t index_max;
    enum tally_err refused;     /* for the leader to confirm; see the diag */
    struct admission admission; /* the diag has the message for a refusal by a limit */
    /* The event because of which `refused` is TALLY_E_FAULT. */
    struct job_fault {
        uint32_t position; /* from 0 */
        struct tally_hash event_hash;
        const char *actor; /* in the arena */
    } fault;
};
/* The parts of a node that ingress uses. */
struct job_ingress_setup {
    struct store *store;
    const struct tally_hash *ledger_id;
    const struct rate_limits *limits;
    struct batch_cache *batch_cache;
    struct trials *trials;
    uint64_t wall_ms;
};
/* Check an append against the limits, its signatures and the applied state. A new batch is then
 * tried, and added to the decoded-batch cache. Errors: as batch_check, and those of reading. An
 * error of ledger_ingress or trial_run that newer state could resolve is returned in `refused`
 * instead. */
TALLY_NODISCARD enum tally_err job_ingress(const struct job_ingress_setup *setup,
                                           struct buffer *batch, struct arena *arena,
                                           struct job_ingress *ret_ingress,
                                           struct tally_diag *diag);

/* ---- blocks.c -------------------------------------------------------------------------- */

/* WRITE: store the blocks and hard state in one batch. The batch is synced unless `carried` is
 * set, which means that the safety file's journal will hold the blocks. The caller updates the
 * safety file before and after. Errors: as store_append. */
TALLY_NODISCARD enum tally_err job_write(struct store *store, const struct node_action *write,
                                         bool carried, struct tally_diag *diag);

/* Compute what the safety file must record before a WRITE starts (a truncation may remove the
 * block that it names) and after the write is durable. While the log is rolled back, the file
 * keeps the more up-to-date of the old and new ends, by Raft's voting order. */
struct safety_file_log job_safety_file_before(const struct safety_file_log *old,
                                              const struct node_action *write);
struct safety_file_log job_safety_file_after(const struct safety_file_log *old,
                                             const struct node_action *write);
bool job_safety_file_same(const struct safety_file_log *a, const struct safety_file_log *b);
/* Return true if the WRITE only extends the recorded log and has no Config, so that the journal
 * may hold its blocks. */
bool job_safety_file_may_carry(const struct safety_file_log *old,
                               const struct node_action *write);

/* The header of a stored block. Errors: as store_read; TALLY_E_MALFORMED. */
TALLY_NODISCARD enum tally_err job_header(struct store *store, uint64_t index,
                                          struct block_header *ret_header,
                                          struct tally_diag *diag);
/* The hash of a stored block. Errors: as job_header. */
TALLY_NODISCARD enum tally_err job_block_hash(struct store *store, uint64_t index,
                                              struct tally_hash *ret_hash,
                                              struct tally_diag *diag);
/* Check that a stored block has its own index and at least `term_min`, and follows the hash
 * *previous unless that is zeros. *previous becomes its hash. Errors: TALLY_E_CORRUPT. */
TALLY_NODISCARD enum tally_err job_chain_next(const struct store_block *block,
                                              uint64_t term_min, struct tally_hash *previous,
                                              struct block_header *ret_header,
                                              struct tally_diag *diag);
/* READ: complete the AppendEntries of a READ action with blocks from the disk, which may be
 * fewer than were asked for. After a success, the caller releases *ret_message. *ret_done is
 * always the READ_DONE event. Errors: TALLY_E_NOT_FOUND, TALLY_E_CORRUPT, TALLY_E_IO. */
TALLY_NODISCARD enum tally_err job_read(struct store *store, const struct node_action *action,
                                        struct node_message *ret_message,
                                        struct node_event *ret_done, struct tally_diag *diag);

/* Results of one APPLY, copied out of the ledger's arena. */
struct job_applied {
    struct ledger_block_result *results;
    size_t count;
    struct region *region; /* holds the results; the caller closes it */
    uint32_t level;        /* feature level of the next record */
};
/* APPLY blocks from..to of the store and flush. Errors: as ledger_apply; see run/stuck.h. */
TALLY_NODISCARD enum tally_err job_apply(struct store *store, struct ledger *ledger,
                                         uint64_t from, uint64_t to, bool verified,
                                         struct job_applied *ret_applied,
                                         struct tally_diag *diag);

/* ---- proofs.c -------------------------------------------------------------------------- */

/* Keep the newest published checkpoint in the store. Errors: as store_put. */
TALLY_NODISCARD enum tally_err job_keep_checkpoint(struct store *store, struct bytes checkpoint,
                                                   struct tally_diag *diag);
/* Read the checkpoint that was kept last into the arena. Errors: as store_get. */
TALLY_NODISCARD enum tally_err job_checkpoint(struct store *store, struct arena *arena,
                                              struct bytes *ret_checkpoint);
/* Parse the tree size from one of our signed checkpoints, whose text has no empty line. */
TALLY_NODISCARD enum tally_err job_checkpoint_size(struct bytes note, uint64_t *ret_size,
                                                   struct tally_diag *diag);
/* Return true if the ANSWER_WAIT of a read has a checkpoint of every record in the store. A
 * running APPLY job may have stored a revocation that another client has already seen. */
bool job_checkpoint_is_current(struct store *store, const struct node_action *read);

/* The proof file of a record under a published checkpoint that covers it.
 *   leaf  of the record before, or zeros: see ledger_read_next_leaf()
 * Errors: TALLY_E_NOT_FOUND, TALLY_E_CORRUPT, TALLY_E_IO, TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err job_receipt(struct store *store, uint64_t index,
                                           struct bytes checkpoint, struct arena *arena,
                                           struct ledger_leaf *leaf, struct bytes *ret_proof,
                                           struct tally_diag *diag);
/* The answer to a check as of a published checkpoint, with its proof file. Unless
 * `yes_size_min` is 0, a no or a checkpoint with fewer records gives TALLY_E_STALE. Other
 * errors: as ledger_note_check() and ledger_prove_notes(). */
TALLY_NODISCARD enum tally_err
job_prove_check(struct store *store, struct state_tree *state_tree, struct proof_cache *cache,
                const struct tally_question *question, struct bytes checkpoint,
                uint64_t yes_size_min, uint64_t now_ms, enum proof_limit limit,
                struct arena *arena, struct tally_answer *ret_answer, struct tally_diag *diag);
/* How many records are about a subject, as of a published checkpoint: the proof file. Errors:
 * as ledger_prove_subject(). */
TALLY_NODISCARD enum tally_err job_prove_subject(struct store *store,
                                                 struct state_tree *state_tree,
                                                 const char *subject, struct bytes checkpoint,
                                                 struct arena *arena, struct bytes *ret_proof,
                                                 struct tally_diag *diag);

enum { RECOVERY_RECORDS = 3 }; /* a recovery adds its event, its Config and a StateRoot */

/* Find the first recovery at record *index or later, and set *index to its record. The proof is
 * verified, starting from the oldest root keys that it carries, and lives in the arena. Errors:
 * TALLY_E_NOT_FOUND (there is none), those of recovery_proof_check() and those of the store. */
TALLY_NODISCARD enum tally_err job_recovery_next(struct store *store, uint64_t *index,
                                                 struct arena *arena,
                                                 struct recovery *ret_recovery,
                                                 struct bytes *ret_proof,
                                                 struct tally_diag *diag);

/* Fill in what recovery_proof_check() needs: the ledger id and the current root keys. */
TALLY_NODISCARD enum tally_err job_recovery_trust(struct store *store, struct arena *arena,
                                                  struct trust *ret_trust,
                                                  struct tally_diag *diag);

/* ---- restore.c ------------------------------------------------------------------------- */

/* Return the newer of the hard states in the database and the safety file. The database may
 * have been rolled back. */
struct store_hard_state job_hard_state(struct store *store,
                                       const struct safety_file_log *recorded);
/* Read the input of node_open() from the store and the safety file. After a success the
 * caller frees its `blocks`; the rest lives in `arena`. Errors: TALLY_E_CORRUPT, TALLY_E_IO,
 * TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err job_start(struct store *store, const struct ledger *ledger,
                                         const struct safety_file_data *safety_file,
                                         struct arena *arena, struct node_start *ret_start,
                                         struct tally_diag *diag);
/* Check that the last cosigned tree is a prefix of the stored one, which must have at least as
 * many records. This runs before a process first cosigns, because the database may have been
 * replaced. Errors: TALLY_E_SPLIT_VIEW (it is not a prefix), TALLY_E_CORRUPT, TALLY_E_IO. */
TALLY_NODISCARD enum tally_err job_signed_before(struct store *store,
                                                 const struct safety_file_data *safety_file,
                                                 struct tally_diag *diag);

/* Return true if the log has the block that the safety file names, or if job_restore() can
 * extend it to that block. */
bool job_restorable(struct store *store, const struct safety_file_log *recorded,
                    struct safety_file_blocks carried);
/* At startup, restore blocks from the journal that a power failure removed from the log. Only
 * blocks on the hash chain to the one in the safety file are used. If they do not extend the
 * log, it is left unchanged. Errors: as store_append. */
TALLY_NODISCARD enum tally_err job_restore(struct store *store,
                                           const struct safety_file_log *recorded,
                                           struct safety_file_blocks carried,
                                           size_t *ret_restored, struct tally_diag *diag);

/* Request block `index` with this hash from other members. Returns an untrusted copy, or NULL
 * if no member has it. */
typedef struct buffer *job_ask(void *context, uint64_t index, const struct tally_hash *hash);
/* Return true if the block has this hash and its body matches its header. */
bool job_block_is(struct bytes block, const struct tally_hash *want);
/* Repair a block that store_read() reports as damaged, and any consecutive damaged blocks after
 * it, up to *ret_last. Copies are verified against the hash chain from the next intact block.
 * Errors: TALLY_E_NOT_FOUND (no member has the block, or no intact block follows yet), and
 * those of store_read and store_repair. */
TALLY_NODISCARD enum tally_err job_repair(struct store *store, uint64_t index, job_ask *ask,
                                          void *context, uint64_t *ret_last,
                                          struct tally_diag *diag);

/* Copy the readable, correctly chained prefix of a damaged store's log, and its hard state,
 * into a store that has only the genesis block. Nothing is copied if the log does not follow
 * that block. Errors: TALLY_E_CORRUPT (in the new store), TALLY_E_IO, TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err job_salvage(struct store *from, struct store *to,
                                           struct tally_diag *diag);

#endif
