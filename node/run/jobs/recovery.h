/* recovery - Builds and verifies the proofs of a ledger's disaster recoveries from its store
 * (formats/receipt/recovery_proof.h). Thread-safe. */
#ifndef JOBS_RECOVERY_H
#define JOBS_RECOVERY_H

#include "formats/receipt/recovery_proof.h"
#include "ledger/ledger.h"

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

#endif
