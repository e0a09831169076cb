/* crypto/known_keys - signatures by keys that come again and again.
 *
 * A ledger hears the same few keys all day: its members', its services'. For the 128 that
 * came last, a table of each key's multiples makes a check four times as fast. It says yes
 * to nothing that libsodium refuses (crypto/sign.h), and never says no: libsodium does.
 * Takes up to 36 MB. Thread-safe. */
#ifndef CRYPTO_KNOWN_KEYS_H
#define CRYPTO_KNOWN_KEYS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "crypto/sign.h"

enum { KNOWN_KEYS_MAX = 128, KNOWN_KEYS_ENOUGH = 16 };

/* Of up to EDWARDS_TOGETHER signatures, which are valid? False: nothing is known of it, ask
 * libsodium. */
void known_keys_check(const struct sign_check *checks, size_t count, bool *ret_valid);

/* libsodium has accepted a signature by this key. The sixteenth time makes its table. */
void known_keys_met(const uint8_t public_key[32]);

#endif
