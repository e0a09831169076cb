/* member_keys - The set of TLS keys of all present and former members of the ledger.
 *
 * A member that was away asks the others' client ports for the membership changes that it
 * missed. A former member does so too, to learn that a recovery has replaced its cluster. The
 * set is read from the log when it is needed. Thread-safe. */
#ifndef SERVE_MEMBER_KEYS_H
#define SERVE_MEMBER_KEYS_H

#include <pthread.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "crypto/sign.h"

struct store;

struct member_keys {
    pthread_mutex_t lock; /* guards the fields below */
    uint8_t (*keys)[SIGN_PUBLIC_BYTES];
    size_t count;
    uint64_t next; /* the first record that was not read yet */
};

void member_keys_init(struct member_keys *keys);
void member_keys_free(struct member_keys *keys);
/* Return false if the key is not in the set, or if the log cannot be read. */
bool member_keys_has(struct member_keys *keys, struct store *store,
                     const uint8_t key[SIGN_PUBLIC_BYTES]);

#endif
