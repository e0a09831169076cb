/* log_key_file - The file `log.key` of a data directory, which holds the ledger's log keys.
 *
 * While `node.key` beside it is encrypted, each seed is sealed to the node's own log key,
 * `own`, as in a genesis. Otherwise the file has the plain form that every release reads.
 * Writers lock the directory, so that a key can be converted while its node runs.
 * Thread-safe. */
#ifndef KEYS_LOG_KEY_FILE_H
#define KEYS_LOG_KEY_FILE_H

#include <stdbool.h>
#include <stdint.h>
#include <tally/err.h>

#include "crypto/sign.h"

enum { LOG_KEY_FILE_KEYS_MAX = 8 };

/* Reads either form, and returns the number of keys. A missing or unreadable file has none. */
uint32_t log_key_file_load(const char *data, const struct sign_key *own,
                           struct sign_key ret_keys[LOG_KEY_FILE_KEYS_MAX]);

/* Replaces the file. Returns false if that failed, or if another writer has the lock. */
TALLY_NODISCARD bool log_key_file_save(const char *data, const struct sign_key *own,
                                       const struct sign_key *keys, uint32_t count);

/* Locks the directory without waiting. close(*ret_lock) unlocks it. Errors: TALLY_E_IO. */
TALLY_NODISCARD enum tally_err log_key_file_lock(const char *data, int *ret_lock,
                                                 struct tally_diag *diag);

/* Rewrites the file, if it exists and has the other form. The caller holds the lock. Errors:
 * those of file_read_private() and file_replace(). */
TALLY_NODISCARD enum tally_err log_key_file_convert(const char *data,
                                                    const struct sign_key *own, bool sealed,
                                                    struct tally_diag *diag);

/* Seals a plain file beside an encrypted `node.key`, as an interrupted conversion leaves it.
 * Returns false if the file may still be plain. */
TALLY_NODISCARD bool log_key_file_protect(const char *data, const struct sign_key *own);

#endif
