/* crypto/public_file - Formats and parses a user's public key file, NAME.pub, for any key type.
 *
 * The file of an Ed25519 key is one vkey line. The file of a typed key has the lines
 * "tally-public v2", "name NAME" and "key HEX". Thread-safe. */
#ifndef CRYPTO_PUBLIC_FILE_H
#define CRYPTO_PUBLIC_FILE_H

#include <stddef.h>
#include <tally/err.h>

#include "base/bytes.h"
#include "base/limits.h"
#include "crypto/pubkey.h"

enum { PUBLIC_FILE_TEXT_MAX = 1024 };

struct public_file {
    char name[LIMIT_KEY_NAME_SIZE + 1];
    struct pubkey key;
};

/* Writes the whole text with a NUL, and returns its length. `name` must pass
 * keyfile_name_valid(), and the key must have a known type (both are asserted). */
size_t public_file_format(const char *name, struct bytes key,
                          char ret_text[PUBLIC_FILE_TEXT_MAX]);

/* Parses a whole text. Errors: TALLY_E_MALFORMED, TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err public_file_parse(struct bytes text,
                                                 struct public_file *ret_file,
                                                 struct tally_diag *diag);

/* Reads and parses a file; the diag names it. Errors: as above, and those of
 * file_read_input(). */
TALLY_NODISCARD enum tally_err public_file_load(const char *path, struct public_file *ret_file,
                                                struct tally_diag *diag);

#endif
