/* ledger_run - A ledger over an in-memory store, for tests that append one event at a time.
 *
 * Every step asserts that it succeeds, so tests only need to inspect the results. Not
 * thread-safe. */
#ifndef SUPPORT_LEDGER_RUN_H
#define SUPPORT_LEDGER_RUN_H

#include "ledger/ledger.h"
#include "ledger/replay/replay.h"
#include "support/ledger/ledger_fixture.h"

struct ledger_run {
    struct fixture fixture;
    struct fixture_chain chain;
    struct store *store;
    struct ledger *ledger;
    struct ledger_block_result result; /* of the last block; lives until the next one */
};

/* A ledger of one member right after genesis. */
void ledger_run_open(struct ledger_run *ret_run);
/* The same at an older feature level. */
void ledger_run_open_level(struct ledger_run *ret_run, uint32_t feature_level);
void ledger_run_open_members(struct ledger_run *ret_run, uint32_t members_count,
                             uint32_t feature_level);
void ledger_run_close(struct ledger_run *run);

/* Store the block, apply it (signatures are checked) and flush. */
void ledger_run_block(struct ledger_run *run, struct bytes block);
/* The same without the flush, so that event results can be read. */
void ledger_run_block_keep(struct ledger_run *run, struct bytes block);
/* One block with these encoded batches. */
void ledger_run_batches(struct ledger_run *run, const struct bytes *batches, size_t count,
                        bool boundary);
/* Flush, and assert that a new, encoded batch passes the trial of a leader. */
void ledger_run_try(struct ledger_run *run, struct bytes batch);
/* One event in a batch of its own, signed by spec->who, in a block of its own. Returns its
 * result, valid until the next call; *ret_hash (NULL is accepted) gets its hash. */
const struct ledger_event_result *ledger_run_event(struct ledger_run *run,
                                                   const struct fixture_spec *spec,
                                                   struct tally_hash *ret_hash);
/* Register base/b, create model/m and register model/m/version/1, all by "author"; asserts that
 * each is allowed. Hashes of the first and the last event; NULL is accepted. */
void ledger_run_version(struct ledger_run *run, struct tally_hash *ret_base,
                        struct tally_hash *ret_version);
/* Close the ledger (what is not flushed is lost) and open it again. */
void ledger_run_restart(struct ledger_run *run);
/* A replay of all leaves so far, each of which must be made again; replay_close() it. */
struct ledger_replay *ledger_run_replay(struct ledger_run *run);
/* End a checkpoint, and replay the ledger from its leaves, as an auditor does: each one must be
 * made again. */
void ledger_run_audit(struct ledger_run *run);
/* Hash over every key and value of one family, and of all derived ones. */
struct tally_hash ledger_run_family(struct store *store, enum store_family family);
struct tally_hash ledger_run_contents(struct store *store);

/* ledger_note_check(), and then ledger_prove_notes(). */
enum tally_err ledger_run_prove(struct ledger_run *run, struct arena *arena,
                                const struct tally_question *question, uint64_t size,
                                uint64_t now_ms, struct tally_answer *ret_answer,
                                struct proof_extra *ret_extra, struct tally_diag *diag);

#endif
