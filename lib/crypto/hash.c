#include "crypto/hash.h"

#include <sodium.h>
#include <string.h>

void hash_sha256(const void *data, size_t size, struct tally_hash *ret_hash)
{
    struct hash_state state;

    hash_begin(&state);
    hash_update(&state, data, size);
    hash_finish(&state, ret_hash);
}

void hash_leaf(const void *data, size_t size, struct tally_hash *ret_hash)
{
    static const uint8_t prefix = 0x00;
    struct hash_state state;

    hash_begin(&state);
    hash_update(&state, &prefix, 1);
    hash_update(&state, data, size);
    hash_finish(&state, ret_hash);
}

static hash_leaves_hasher *leaves_hasher;

void hash_use_leaves_hasher(hash_leaves_hasher *hasher)
{
    leaves_hasher = hasher;
}

bool hash_leaves_faster(size_t count)
{
    return leaves_hasher != NULL && count >= 4;
}

void hash_leaves(const struct bytes *data, size_t count, struct tally_hash *ret_hashes)
{
    if (hash_leaves_faster(count)) {
        leaves_hasher(data, count, ret_hashes);
        return;
    }
    for (size_t i = 0; i < count; i++) hash_leaf(data[i].data, data[i].size, &ret_hashes[i]);
}

void hash_node(const struct tally_hash *left, const struct tally_hash *right,
               struct tally_hash *ret_hash)
{
    uint8_t input[1 + 2 * TALLY_HASH_BYTES] = {0x01};

    memcpy(input + 1, left->bytes, TALLY_HASH_BYTES);
    memcpy(input + 1 + TALLY_HASH_BYTES, right->bytes, TALLY_HASH_BYTES);
    hash_sha256(input, sizeof input, ret_hash);
}

void hash_tagged(const char *tag, const void *data, size_t size, struct tally_hash *ret_hash)
{
    struct hash_state state;

    hash_begin(&state);
    hash_update(&state, tag, strlen(tag) + 1); /* its NUL is the 0x00 */
    hash_update(&state, data, size);
    hash_finish(&state, ret_hash);
}

void hash_short(uint64_t number, const void *data, size_t size, uint8_t ret_hash[8])
{
    uint8_t key[crypto_shorthash_KEYBYTES] = {0};
    struct bytes_writer writer = bytes_writer(key, sizeof key);

    _Static_assert(crypto_shorthash_BYTES == 8, "64 bits");
    bytes_put_u64(&writer, number);
    (void)crypto_shorthash(ret_hash, data, size, key);
}

bool hash_equal(const struct tally_hash *a, const struct tally_hash *b)
{
    return memcmp(a->bytes, b->bytes, TALLY_HASH_BYTES) == 0;
}

bool hash_among(const struct tally_hash *hash, const struct tally_hash *hashes, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (hash_equal(hash, &hashes[i])) return true;
    return false;
}

bool hash_is_zero(const struct tally_hash *hash)
{
    static const struct tally_hash zeros;

    return hash_equal(hash, &zeros);
}

int hash_compare(const void *a, const void *b)
{
    return memcmp(a, b, sizeof(struct tally_hash));
}
