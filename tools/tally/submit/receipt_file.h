/* receipt_file - Writes output files without replacing another record's receipt, a key or
 * a trust file.
 *
 * Errors: TALLY_E_CONFLICT if the file must be kept, and TALLY_E_IO. Thread-safe. */
#ifndef SUBMIT_RECEIPT_FILE_H
#define SUBMIT_RECEIPT_FILE_H

#include <stdbool.h>
#include <tally/err.h>

#include "base/bytes.h"

/* Creates the file, or replaces one that is not a receipt, such as the result of an interrupted
 * write. An existing receipt is kept, and is an error unless it is for the same record. */
TALLY_NODISCARD enum tally_err receipt_file_create(const char *path, struct bytes receipt,
                                                   struct tally_diag *diag);
/* Creates or replaces the file. It replaces any status proof, but a receipt only if `proof` is
 * for the same record. */
TALLY_NODISCARD enum tally_err receipt_file_refresh(const char *path, struct bytes proof,
                                                    struct tally_diag *diag);
/* Does the file exist, and may it be a key, a trust file or a receipt? */
bool receipt_file_must_stay(const char *path);
/* Does the file hold a receipt for the same record as `proof`? */
bool receipt_file_holds(const char *path, struct bytes proof);

#endif
