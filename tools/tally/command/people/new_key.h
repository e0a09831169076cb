/* new_key - Protects a new key with a passphrase that the user chooses. One thread. */
#ifndef PEOPLE_NEW_KEY_H
#define PEOPLE_NEW_KEY_H

#include "crypto/keys/key_spec.h"

/* Encrypts a plain key with the passphrase in `file`, or with one that is typed twice. `remedy`
 * says how to name a file. Errors: TALLY_E_INVALID, and those of passphrase_read(). */
TALLY_NODISCARD enum tally_err new_key_encrypt(struct key_spec *spec, const char *file,
                                               const char *remedy, struct tally_diag *diag);

#endif
