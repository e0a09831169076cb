/* jobs - what the actions of node/core/node.h come down to, one call each.
 *
 * Shared by the threads of run.c and by the simulator: no threads, no sockets, no clock here.
 * All but job_apply are thread-safe. Running out of memory stops the process. */
#ifndef RUN_JOBS_H
#define RUN_JOBS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <tally/eligibility.h>
#include <tally/err.h>

#include "base/arena.h"
#include "core/node.h"
#include "core/publish.h"
#include "ledger/ledger.h"
#include "record/block.h"
#include "store/store.h"

/* VERIFY: is the block its leader's, its body the one it names, and every signature in it good?
 * Then its batches go to the shelf. */
bool job_verify(const struct tally_hash *ledger_id, const struct node_action *verify,
                struct shelf *shelf, struct tally_diag *diag);

/* The blocks and the hard state of a WRITE, in one batch: durable afterwards, unless they are
 * to be `carried` by the witness. What that says before and after is the caller's. Errors: as
 * store_append. */
TALLY_NODISCARD enum tally_err job_write(struct store *store, const struct node_action *write,
                                         bool carried, struct tally_diag *diag);

/* Results of one APPLY, copied out of the ledger's arena. */
struct job_applied {
    struct ledger_block_result *results;
    size_t count;
    struct ledger_event_result *events; /* the results point into these two */
    uint16_t *rules;
    uint8_t *configs;
    uint32_t level; /* feature level of the next record */
};
/* APPLY blocks from..to of the store and flush. Errors: as ledger_apply; the node must stop. */
TALLY_NODISCARD enum tally_err job_apply(struct store *store, struct ledger *ledger,
                                         uint64_t from, uint64_t to, bool verified,
                                         struct job_applied *ret_applied,
                                         struct tally_diag *diag);
void job_applied_free(struct job_applied *applied);

/* The header of a stored block. Errors: as store_read; TALLY_E_MALFORMED. */
TALLY_NODISCARD enum tally_err job_header(struct store *store, uint64_t index,
                                          struct block_header *ret_header,
                                          struct tally_diag *diag);
/* Its hash. Errors: the same. */
TALLY_NODISCARD enum tally_err job_block_hash(struct store *store, uint64_t index,
                                              struct tally_hash *ret_hash,
                                              struct tally_diag *diag);
/* READ: complete the AppendEntries of a READ action with blocks from the disk. *ret_message is
 * malloc'd, holds the blocks, and may hold fewer than were asked for.
 * Errors: TALLY_E_NOT_FOUND, TALLY_E_CORRUPT, TALLY_E_IO. */
TALLY_NODISCARD enum tally_err job_read(struct store *store, const struct node_action *action,
                                        struct node_message **ret_message, uint64_t *ret_size,
                                        struct tally_diag *diag);

/* What ingress found out about an append. */
struct job_ingress {
    uint32_t events_count;
    bool known; /* all of it was recorded before: `events` has the first results */
    struct node_answer_event *events; /* in the arena; NULL unless known */
    uint64_t index_max;
    enum tally_err
        refused; /* what ledger_ingress said: for the leader to confirm; the diag has why */
};
/* Check an append against limits, signatures and applied state; a new one goes to the shelf.
 * Errors: as batch_check, and those of reading; an error of ledger_ingress that newer state may
 * take back is `refused`. */
TALLY_NODISCARD enum tally_err job_ingress(struct store *store,
                                           const struct tally_hash *ledger_id,
                                           struct buffer *batch, struct shelf *shelf,
                                           struct arena *arena, struct job_ingress *ret_ingress,
                                           struct tally_diag *diag);

/* The proof file of a record under a published checkpoint that covers it.
 *   leaf  of the record before, or zeros: see ledger_read_next_leaf()
 * Errors: TALLY_E_NOT_FOUND, TALLY_E_CORRUPT, TALLY_E_IO, TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err job_receipt(struct store *store, uint64_t index,
                                           struct bytes checkpoint, struct arena *arena,
                                           struct ledger_leaf *leaf, struct bytes *ret_proof,
                                           struct tally_diag *diag);
/* The answer to a check as of a published checkpoint, with its proof file. Errors: as
 * ledger_prove_check(). */
TALLY_NODISCARD enum tally_err job_prove_check(struct store *store, struct map *map,
                                               const struct tally_question *question,
                                               struct bytes checkpoint, uint64_t now_ms,
                                               struct arena *arena,
                                               struct tally_answer *ret_answer,
                                               struct tally_diag *diag);
/* How many records are about a subject, as of a published checkpoint: the proof file. Errors:
 * as ledger_prove_subject(). */
TALLY_NODISCARD enum tally_err job_prove_subject(struct store *store, struct map *map,
                                                 const char *subject, struct bytes checkpoint,
                                                 struct arena *arena, struct bytes *ret_proof,
                                                 struct tally_diag *diag);
/* How the tree of its first `since` records grew into that of a published checkpoint, which is
 * no smaller. `ret_path` and errors as ledger_read_consistency. */
TALLY_NODISCARD enum tally_err job_growth(struct store *store, uint64_t since,
                                          struct bytes checkpoint, struct tally_hash *ret_path,
                                          uint32_t *ret_count, struct tally_diag *diag);

/* What the witness has to say before a WRITE begins (a truncation takes blocks away that it may
 * name), and once it is durable. A log that came back shorter than it was keeps the further of
 * the two ends, as votes compare them, until it is whole again. */
struct witness_log job_witness_before(const struct witness_log *old,
                                      const struct node_action *write);
struct witness_log job_witness_after(const struct witness_log *old,
                                     const struct node_action *write);
bool job_witness_same(const struct witness_log *a, const struct witness_log *b);
/* May the witness carry the blocks of a WRITE? It does nothing but add them to those
 * promised. */
bool job_witness_may_carry(const struct witness_log *old, const struct node_action *write);

/* Ask others for block `index`, whose hash is `hash`: its bytes, or NULL when nobody has it.
 * The answer may be anything. */
typedef struct buffer *job_ask(void *context, uint64_t index, const struct tally_hash *hash);
/* Is this the block of that hash, with its body? */
bool job_block_is(struct bytes block, const struct tally_hash *hash);
/* Put a block right that store_read calls damaged, and those that follow it as long as they are
 * damaged, too: *ret_last is the last of them. Which bytes are the right ones the block after
 * them says. Errors: TALLY_E_NOT_FOUND (nobody has it, or no good block follows yet), those of
 * store_read and store_mend. */
TALLY_NODISCARD enum tally_err job_mend(struct store *store, uint64_t index, job_ask *ask,
                                        void *context, uint64_t *ret_last,
                                        struct tally_diag *diag);

/* At a start: give the log back what a power cut took of the blocks that the witness carried.
 * Those count that lead to the block which it names, by their hashes. A log that they do not
 * continue stays as it is. Errors: as store_append. */
TALLY_NODISCARD enum tally_err job_restore(struct store *store, const struct witness_log *said,
                                           struct witness_blocks carried, size_t *ret_restored,
                                           struct tally_diag *diag);

/* The newer of two hard states: the database may have come back older than the witness. */
struct store_hard_state job_hard_state(struct store *store, const struct witness_log *said);
/* What node_open needs, from a store and the witness; Configs live in `arena`. *ret_blocks and
 * *ret_checkpoint are the caller's to free. Errors: TALLY_E_CORRUPT, TALLY_E_IO,
 * TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err job_start(struct store *store, const struct ledger *ledger,
                                         const struct witness_data *witness,
                                         struct arena *arena, struct node_start *ret_start,
                                         struct store_block **ret_blocks,
                                         struct store_value *ret_checkpoint,
                                         struct tally_diag *diag);
/* Keep the newest published checkpoint in the store. Errors: as store_put. */
TALLY_NODISCARD enum tally_err job_keep_checkpoint(struct store *store, struct bytes checkpoint,
                                                   struct tally_diag *diag);
/* The checkpoint that was kept last. Errors: as store_get. */
TALLY_NODISCARD enum tally_err job_checkpoint(struct store *store,
                                              struct store_value *ret_checkpoint);

/* Is the tree that was signed last a beginning of this one? Asked before the first signature of
 * a process: the database may be another one than the signature was given over. At least that
 * many records are applied. Errors: TALLY_E_SPLIT_VIEW (it is not), TALLY_E_CORRUPT,
 * TALLY_E_IO. */
TALLY_NODISCARD enum tally_err job_signed_before(struct store *store,
                                                 const struct witness_data *witness,
                                                 struct tally_diag *diag);
/* Take over what can be read of a damaged store's log, as far as it chains, into a store that
 * has its genesis block; with its hard state. Nothing of a log that does not follow that block.
 * Errors: TALLY_E_CORRUPT (the new store), TALLY_E_IO, TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err job_salvage(struct store *from, struct store *to,
                                           struct tally_diag *diag);

#endif
