#include "crypto/verified.h"

#include <stdatomic.h>

enum { SLOTS = 1 << 14 };

static atomic_flag in_use = ATOMIC_FLAG_INIT; /* guards the slots */
static struct tally_hash slots[SLOTS];

static struct tally_hash *slot_of(const struct tally_hash *key)
{
    return &slots[(key->bytes[0] << 8 | key->bytes[1]) % SLOTS];
}

bool verified_has(const struct tally_hash *key)
{
    if (atomic_flag_test_and_set(&in_use)) return false;
    const bool found = hash_equal(slot_of(key), key);

    atomic_flag_clear(&in_use);
    return found;
}

void verified_add(const struct tally_hash *key)
{
    if (atomic_flag_test_and_set(&in_use)) return;
    *slot_of(key) = *key;
    atomic_flag_clear(&in_use);
}

enum tally_err verified_signature(const uint8_t public_key[SIGN_PUBLIC_BYTES],
                                  struct bytes message,
                                  const uint8_t signature[SIGN_SIGNATURE_BYTES])
{
    struct hash_state state;
    struct tally_hash key;

    hash_begin(&state);
    hash_update(&state, "signature", sizeof "signature");
    hash_update(&state, public_key, SIGN_PUBLIC_BYTES);
    hash_update(&state, signature, SIGN_SIGNATURE_BYTES);
    hash_update(&state, message.data, message.size);
    hash_finish(&state, &key);
    if (verified_has(&key)) return TALLY_OK;
    const enum tally_err err =
        sign_verify(public_key, message.data, message.size, signature, SIGN_SIGNATURE_BYTES);

    if (err == TALLY_OK) verified_add(&key);
    return err;
}
