/* key_source - The tally_signer of a user's key, for every place that can hold its
 * secret: a plain file, an encrypted file, ssh-agent or an external program.
 *
 * The signer is thread-safe. It verifies every signature that another process made, and its
 * errors are those of key_source_unlock(), TALLY_E_IO (the agent or program failed or was too
 * slow) and TALLY_E_SIGNATURE. A later call tries again, except after a rejected passphrase or
 * PIN: the signer then repeats that error until it is closed. */
#ifndef KEYS_KEY_SOURCE_H
#define KEYS_KEY_SOURCE_H

#include <tally/event.h>

#include "crypto/keys/key_spec.h"

/* Creates a signer with a copy of `spec`. `path` names the key in messages. Nothing is
 * decrypted, contacted or started before the first signature. Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err key_source_open(const struct key_spec *spec, const char *path,
                                               struct tally_signer *ret_signer);
/* Wipes, frees and zeroes a signer from key_source_open() or job_key_signer(). Any other is
 * left unchanged. */
void key_source_close(struct tally_signer *signer);

/* Decrypts an encrypted key now; for other keys it does nothing. Errors: those of
 * key_source_decrypt(). */
TALLY_NODISCARD enum tally_err key_source_unlock(const struct tally_signer *signer,
                                                 struct bytes passphrase,
                                                 struct tally_diag *diag);

/* Decrypts a KEY_ENCRYPTED `spec`. If `passphrase.data` is NULL, the passphrase comes from the
 * file $TALLY_PASSPHRASE_FILE, or else from the terminal if that is allowed. Errors:
 * TALLY_E_INVALID (no passphrase, or a wrong one), those of passphrase_read(). */
TALLY_NODISCARD enum tally_err key_source_decrypt(struct key_spec *spec, const char *path,
                                                  struct bytes passphrase,
                                                  struct tally_diag *diag);

/* Makes `spec` KEY_PLAIN if an open signer of this process has decrypted the same key. */
void key_source_borrow_secret(struct key_spec *spec);

/* Allows prompts on the terminal, and keeps decrypted keys until the process ends, so that each
 * key causes one prompt. Only the main function of a program calls this. */
void key_source_allow_prompts(void);

/* Returns the clock_monotonic_ms() time by which a signer that starts now must finish: after 60
 * seconds, or after $TALLY_SIGNER_TIMEOUT seconds if that is a smaller positive number. */
uint64_t key_source_deadline_ms(void);

#endif
