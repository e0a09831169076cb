#include "formats/state_tree/state_tree_proof.h"

#include <string.h>

#include "crypto/hash.h"

int state_tree_compare(const void *a, const void *b)
{
    const struct state_tree_leaf *x = a, *y = b;

    return memcmp(&x->key_path, &y->key_path, sizeof x->key_path);
}

size_t state_tree_part(const struct state_tree_leaf *leaves, size_t count, uint32_t depth)
{
    size_t low = 0, high = count;

    while (low < high) {
        const size_t middle = low + (high - low) / 2;

        if (state_tree_bit(&leaves[middle].key_path, depth))
            high = middle;
        else
            low = middle + 1;
    }
    return low;
}

static void hash_two(uint8_t tag, const struct tally_hash *first,
                     const struct tally_hash *second, struct tally_hash *ret_hash)
{
    uint8_t input[1 + 2 * TALLY_HASH_BYTES] = {tag};

    memcpy(input + 1, first->bytes, TALLY_HASH_BYTES);
    memcpy(input + 1 + TALLY_HASH_BYTES, second->bytes, TALLY_HASH_BYTES);
    hash_sha256(input, sizeof input, ret_hash);
}

void state_tree_hash_leaf(const struct state_tree_leaf *leaf, struct tally_hash *ret_hash)
{
    hash_two(0x02, &leaf->key_path, &leaf->value, ret_hash);
}

void state_tree_hash_sides(const struct tally_hash *left, const struct tally_hash *right,
                           struct tally_hash *ret_hash)
{
    hash_two(0x03, left, right, ret_hash);
}

/* Return true if both key paths lead to the same node at this depth. */
static bool same_way(const struct tally_hash *a, const struct tally_hash *b, uint32_t depth)
{
    const uint32_t whole = depth / 8, rest = depth % 8;

    return memcmp(a->bytes, b->bytes, whole) == 0 &&
           (rest == 0 || (a->bytes[whole] ^ b->bytes[whole]) >> (8 - rest) == 0);
}

static bool check(struct bytes_reader *proof, const struct state_tree_leaf *leaves,
                  size_t count, uint32_t depth, uint8_t before, struct tally_hash *ret_hash);

static bool check_run(struct bytes_reader *proof, const struct state_tree_leaf *leaves,
                      size_t count, uint32_t depth, uint8_t step, struct tally_hash *ret_hash)
{
    const struct tally_hash *key_path = &leaves[0].key_path;
    const bool lone = (step & ~STATE_TREE_RUN_MAX) == STATE_TREE_LONE;
    const uint32_t levels = step & STATE_TREE_RUN_MAX;
    const uint8_t *others = NULL;

    if (step >= STATE_TREE_LONE + STATE_TREE_RUN || levels == 0 ||
        depth + levels > STATE_TREE_DEPTH ||
        !same_way(key_path, &leaves[count - 1].key_path, depth + levels))
        return false;
    if (!lone) others = bytes_get(proof, (size_t)levels * TALLY_HASH_BYTES);
    if (!check(proof, leaves, count, depth + levels, step, ret_hash)) return false;
    for (uint32_t i = levels; i-- > 0;) {
        struct tally_hash other = {{0}};

        if (!lone) memcpy(other.bytes, others + (size_t)i * sizeof other, sizeof other);
        if (!lone && hash_is_zero(&other)) return false;
        if (state_tree_bit(key_path, depth + i))
            state_tree_hash_sides(&other, ret_hash, ret_hash);
        else
            state_tree_hash_sides(ret_hash, &other, ret_hash);
    }
    return true;
}

static bool check_sides(struct bytes_reader *proof, const struct state_tree_leaf *leaves,
                        size_t count, uint32_t depth, struct tally_hash *ret_hash)
{
    const size_t left = depth < STATE_TREE_DEPTH ? state_tree_part(leaves, count, depth) : 0;
    struct tally_hash right;

    if (left == 0 || left == count) return false;
    if (!check(proof, leaves, left, depth + 1, STATE_TREE_PART, ret_hash) ||
        !check(proof, leaves + left, count - left, depth + 1, STATE_TREE_PART, &right))
        return false;
    state_tree_hash_sides(ret_hash, &right, ret_hash);
    return true;
}

/* Check a subtree whose only leaf was not queried. */
static bool check_other(struct bytes_reader *proof, const struct state_tree_leaf *leaves,
                        size_t count, uint32_t depth, struct tally_hash *ret_hash)
{
    struct state_tree_leaf other = {.value = {{0}}};

    bytes_get_copy(proof, other.key_path.bytes, sizeof other.key_path.bytes);
    bytes_get_copy(proof, other.value.bytes, sizeof other.value.bytes);
    if (proof->bad || !same_way(&other.key_path, &leaves[0].key_path, depth)) return false;
    for (size_t i = 0; i < count; i++) {
        if (hash_equal(&other.key_path, &leaves[i].key_path)) return false;
    }
    state_tree_hash_leaf(&other, ret_hash);
    return true;
}

/* Compute the hash of the subtree that all these key paths lead to. `before` is the previous
 * step. */
static bool check(struct bytes_reader *proof, const struct state_tree_leaf *leaves,
                  size_t count, uint32_t depth, uint8_t before, struct tally_hash *ret_hash)
{
    const uint8_t step = bytes_get_u8(proof);
    const struct state_tree_leaf *there = NULL;

    if (proof->bad) return false;
    if (step >= STATE_TREE_RUN) {
        const bool goes_on =
            before >= STATE_TREE_RUN && ((before ^ step) & ~STATE_TREE_RUN_MAX) == 0;

        if (goes_on && (before & STATE_TREE_RUN_MAX) < STATE_TREE_RUN_MAX) return false;
        return check_run(proof, leaves, count, depth, step, ret_hash);
    }
    if (step == STATE_TREE_PART) return check_sides(proof, leaves, count, depth, ret_hash);
    for (size_t i = 0; i < count; i++) {
        if (hash_is_zero(&leaves[i].value)) continue;
        if (there != NULL) return false;
        there = &leaves[i];
    }
    if ((step == STATE_TREE_ASKED) != (there != NULL)) return false;
    if (step == STATE_TREE_OTHER) return check_other(proof, leaves, count, depth, ret_hash);
    *ret_hash = (struct tally_hash){{0}};
    if (step == STATE_TREE_ASKED) state_tree_hash_leaf(there, ret_hash);
    return step == STATE_TREE_ASKED || step == STATE_TREE_EMPTY;
}

bool state_tree_verify(const struct tally_hash *root, const struct state_tree_leaf *leaves,
                       size_t count, struct bytes proof)
{
    struct bytes_reader reader = bytes_reader(proof.data, proof.size);
    struct tally_hash hash;

    for (size_t i = 1; i < count; i++) {
        if (state_tree_compare(&leaves[i - 1], &leaves[i]) >= 0) return false;
    }
    return count > 0 && check(&reader, leaves, count, 0, 0, &hash) &&
           bytes_reader_done(&reader) && hash_equal(&hash, root);
}
