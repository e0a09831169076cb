/* passphrase - Reads a passphrase or a PIN from a file or from the terminal.
 *
 * No message contains the secret. Reading a file is thread-safe. passphrase_ask() replaces
 * signal handlers while it waits, so only one thread of a program, and no library, may call
 * it. */
#ifndef KEYS_PASSPHRASE_H
#define KEYS_PASSPHRASE_H

#include <stddef.h>
#include <tally/err.h>

#include "base/bytes.h"

enum { PASSPHRASE_SIZE_MAX = 1024 };

/* 1 to PASSPHRASE_SIZE_MAX bytes. Wipe it after use. */
struct passphrase {
    uint8_t data[PASSPHRASE_SIZE_MAX];
    size_t size;
};

static inline struct bytes passphrase_bytes(const struct passphrase *passphrase)
{
    return bytes_of(passphrase->data, passphrase->size);
}

/* Reads the first line of a private file or a pipe, without its line ending. Errors: those of
 * file_read_private(); TALLY_E_INVALID (the line is empty or too long). */
TALLY_NODISCARD enum tally_err passphrase_read(const char *path, struct passphrase *ret_secret,
                                               struct tally_diag *diag);

/* The same for a service, which must not hang: a pipe's writer has five seconds to finish.
 * Errors: TALLY_E_INVALID. */
TALLY_NODISCARD enum tally_err passphrase_read_unattended(const char *path,
                                                          struct passphrase *ret_secret,
                                                          struct tally_diag *diag);

/* Shows `prompt` on the controlling terminal and reads a line without echo. Errors:
 * TALLY_E_NOT_FOUND (there is no terminal; `diag` is not set), TALLY_E_INVALID. */
TALLY_NODISCARD enum tally_err passphrase_ask(const char *prompt, struct passphrase *ret_secret,
                                              struct tally_diag *diag);

#endif
