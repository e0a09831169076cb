/* fastpath/known_keys - A faster signature verifier for keys that sign often. Only a running
 * node uses it; clients and auditors verify with libsodium alone.
 *
 * It caches a table of multiples for each of the 128 most recently used keys, which takes up to
 * 36 MB and makes a verification about three times as fast. Only libsodium rejects a signature,
 * and tests/fuzz/fuzz_edwards.c checks that the tables accept nothing that libsodium rejects.
 * Thread-safe. */
#ifndef FASTPATH_KNOWN_KEYS_H
#define FASTPATH_KNOWN_KEYS_H

#include <stdbool.h>

#include "crypto/sign.h"
#include "fastpath/edwards.h"

enum {
    KNOWN_KEYS_MAX = 128,
    KNOWN_KEYS_ENOUGH = 16, /* signatures that libsodium accepts before a key gets a table */
};

/* The verifier, for sign_use_verifier(): the key's table if it has one, then libsodium. */
sign_verifier known_keys_verify;

/* The fast path alone, with the table of the check's key. False means that libsodium must
 * decide. */
bool known_keys_table_accepts(const struct edwards_table *table,
                              const struct sign_check *check);

#endif
