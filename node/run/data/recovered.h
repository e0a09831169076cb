/* recovered - The data directory of a node whose ledger was recovered from a snapshot.
 *
 * The log of such a node begins with the blocks of the recovered genesis file
 * (formats/record/recovered_genesis.h). No leader signed them, so members never replicate them.
 * The node keeps a copy of the file instead, as `recovered`. One thread at a time. */
#ifndef DATA_RECOVERED_H
#define DATA_RECOVERED_H

#include "ledger/ledger.h"

struct run;

/* Check the hash chain of the whole file, and read its ledger and the Config that it recovers
 * to. Errors: as recovered_read(). */
TALLY_NODISCARD enum tally_err run_recovered_identity(const char *path, struct arena *arena,
                                                      struct ledger_identity *ret_identity,
                                                      struct tally_diag *diag);
/* Copy the file and its proofs into `data`, and store and apply its blocks in an empty store.
 * Errors: as recovered_read() and ledger_apply(); TALLY_E_MISMATCH, TALLY_E_SIGNERS or
 * TALLY_E_SIGNATURE if the records or the recovery are invalid. */
TALLY_NODISCARD enum tally_err run_recovered_create(const char *data, const char *path,
                                                    const struct tally_hash *ledger_id,
                                                    struct store *store,
                                                    struct tally_diag *diag);
/* For a rebuild: append the blocks of the kept file that `store` lacks, as far as the file is
 * intact. Does nothing if there is no such file. Errors: those of the store. */
TALLY_NODISCARD enum tally_err run_recovered_restore(const char *data, struct store *store,
                                                     struct tally_diag *diag);
/* Check the kept file, if the ledger was recovered, and verify every recovery. *ret_size is the
 * size from which the newest one continued, or 0. Errors: TALLY_E_CORRUPT, TALLY_E_IO,
 * TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err run_recovered_check(const char *data, struct store *store,
                                                   uint64_t *ret_size, struct tally_diag *diag);

/* At startup: store the proof of each recovery with those of the Configs, and note the newest
 * in run->follow. Errors: as job_recovery_next(). */
TALLY_NODISCARD enum tally_err run_recovered_open(struct run *run, struct tally_diag *diag);
/* Request the proofs that the node at this client URL has, and halt the process if they show
 * that the root keys have recovered the ledger without this node. Any thread. */
void run_recovered_ask(struct run *run, const char *url, uint32_t timeout_ms);

#endif
