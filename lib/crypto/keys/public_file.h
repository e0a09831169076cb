/* public_file - Formats and parses a user's public key file, NAME.pub, for any key type.
 *
 * The file of an Ed25519 key is one vkey line. The file of a typed key has the lines
 * "tally-public v2", "name NAME" and "key HEX". The console's enrolment page appends a trial
 * assertion to the file of a new passkey (docs/spec/formats.md). Thread-safe. */
#ifndef KEYS_PUBLIC_FILE_H
#define KEYS_PUBLIC_FILE_H

#include <stddef.h>
#include <tally/err.h>

#include "base/bytes.h"
#include "base/limits.h"
#include "crypto/pubkey.h"

enum {
    PUBLIC_FILE_TEXT_MAX = 1024, /* without a trial assertion */
    PUBLIC_FILE_SIZE_MAX = 8192,
    PUBLIC_FILE_CODE_SIZE = 6 * 5, /* six groups of four digits, with spaces and a NUL */
};

struct public_file {
    char name[LIMIT_KEY_NAME_SIZE + 1];
    struct pubkey key;

    /* These are set only if the file has a trial assertion, which covers all members. */
    size_t credential_size;
    uint8_t credential_id[LIMIT_CREDENTIAL_ID_SIZE];
    struct tally_hash ledger_id;
    bool synced; /* the flag BE */
    /* webauthn_form_fault() of the trial assertion, below feature level 5 and from it on. */
    const char *prefix_fault, *json_fault;
};

/* These write the start of a hash, or of the key's id, in groups, for people to compare aloud.
 * They return `to`. */
const char *public_code_of(const struct tally_hash *hash, char to[PUBLIC_FILE_CODE_SIZE]);
const char *public_file_code(const struct public_file *file, char to[PUBLIC_FILE_CODE_SIZE]);

/* Writes the whole text with a NUL, and returns its length. `name` must pass
 * keyfile_name_valid(), and the key must have a known type (both are asserted). */
size_t public_file_format(const char *name, struct bytes key,
                          char ret_text[PUBLIC_FILE_TEXT_MAX]);

/* Parses a whole text, and verifies its trial assertion, if any. Errors: TALLY_E_MALFORMED,
 * TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err public_file_parse(struct bytes text,
                                                 struct public_file *ret_file,
                                                 struct tally_diag *diag);

/* Reads and parses a file; the diag names it. Unless such a file exists, `path` may also be the
 * file's text. Errors: as above, and those of file_read_input(). */
TALLY_NODISCARD enum tally_err public_file_load(const char *path, struct public_file *ret_file,
                                                struct tally_diag *diag);

#endif
