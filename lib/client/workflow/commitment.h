/* commitment - Computes the salted hash of a file that stays off the ledger
 * (docs/reference/formats.md).
 *
 * The salt is stored beside the file, in FILE.salt, and is as secret as the file. Anybody who
 * has both can prove what was committed to; once both are destroyed, nobody can. */
#ifndef WORKFLOW_COMMITMENT_H
#define WORKFLOW_COMMITMENT_H

#include <stdbool.h>
#include <tally/err.h>
#include <tally/verify.h>

/* Compute the commitment to a file. If FILE.salt does not exist and `make` is true, create it
 * (mode 0600, durable on return); if `make` is false, return TALLY_E_NOT_FOUND. Other errors:
 * TALLY_E_MALFORMED (the salt), TALLY_E_IO. The diag names the file. */
TALLY_NODISCARD enum tally_err commitment_of(const char *path, bool make,
                                             struct tally_hash *ret_hash,
                                             struct tally_diag *diag);

#endif
