/* Generates proofs for key paths in a retained version of the state tree. */
#include "base/assert.h"
#include "crypto/hash.h"
#include "ledger/state_tree/state_tree_internal.h"

struct prover {
    struct state_tree *state_tree;
    int fd; /* of the version */
    struct bytes_writer *writer;
    size_t run; /* offset of the last step if it is an extensible run, else SIZE_MAX */
};

/* A subtree: either a node that has not been read yet, or some leaves of a bucket. */
struct spot {
    const struct side *side; /* NULL: some leaves */
    const struct state_tree_leaf *leaves;
    size_t count;
};

static bool spot_empty(const struct spot *spot)
{
    return spot->side == NULL ? spot->count == 0 : hash_is_zero(&spot->side->hash);
}

static void put_step(struct prover *prover, uint8_t step)
{
    bytes_put_u8(prover->writer, step);
    prover->run = SIZE_MAX;
}

/* Add one level on which all key paths take the same side. */
static void put_run(struct prover *prover, const struct spot *other, uint32_t depth)
{
    struct bytes_writer *writer = prover->writer;
    const uint8_t kind = spot_empty(other) ? STATE_TREE_LONE : STATE_TREE_RUN;
    struct tally_hash hash;

    if (prover->run != SIZE_MAX && !writer->bad &&
        (writer->data[prover->run] & ~STATE_TREE_RUN_MAX) == kind &&
        (writer->data[prover->run] & STATE_TREE_RUN_MAX) < STATE_TREE_RUN_MAX) {
        writer->data[prover->run]++;
    } else {
        prover->run = writer->at;
        bytes_put_u8(writer, kind + 1);
    }
    if (kind == STATE_TREE_LONE) return;
    if (other->side != NULL)
        hash = other->side->hash;
    else
        state_tree_hash_leaves(other->leaves, other->count, depth, &hash);
    bytes_put(writer, hash.bytes, sizeof hash.bytes);
}

/* Prove a subtree with at most one leaf. Returns false if a queried value differs. */
static bool prove_end(struct prover *prover, const struct spot *spot,
                      const struct state_tree_leaf *leaves, size_t count)
{
    const struct state_tree_leaf *here = spot->count == 1 ? spot->leaves : NULL;
    bool asked = false;

    for (size_t i = 0; i < count; i++) {
        const bool is_here = here != NULL && hash_equal(&here->key_path, &leaves[i].key_path);

        if (is_here ? !hash_equal(&here->value, &leaves[i].value)
                    : !hash_is_zero(&leaves[i].value))
            return false;
        asked |= is_here;
    }
    put_step(prover, here == NULL ? STATE_TREE_EMPTY
                     : asked      ? STATE_TREE_ASKED
                                  : STATE_TREE_OTHER);
    if (here != NULL && !asked) bytes_put(prover->writer, here, sizeof *here);
    return true;
}

static bool prove(struct prover *prover, struct spot spot, const struct state_tree_leaf *leaves,
                  size_t count, uint32_t depth)
{
    struct state_tree_node_buffer buffer = {{0}};
    const struct node *node =
        spot.side == NULL
            ? NULL
            : state_tree_look(prover->state_tree, prover->fd, spot.side, depth, &buffer);
    const size_t left = state_tree_part(leaves, count, depth);
    struct spot sides[2] = {{.side = NULL}};

    if (node != NULL && node->leaves_count == 0) {
        sides[0].side = &((const struct fork *)node)->sides[0];
        sides[1].side = &((const struct fork *)node)->sides[1];
    } else {
        if (node != NULL) {
            spot.leaves = ((const struct bucket *)node)->leaves;
            spot.count = node->leaves_count;
        }
        if (spot.count <= 1) return prove_end(prover, &spot, leaves, count);
        sides[0].leaves = spot.leaves;
        sides[0].count = state_tree_part(spot.leaves, spot.count, depth);
        sides[1].leaves = spot.leaves + sides[0].count;
        sides[1].count = spot.count - sides[0].count;
    }
    if (left > 0 && left < count) {
        put_step(prover, STATE_TREE_PART);
        return prove(prover, sides[0], leaves, left, depth + 1) &&
               prove(prover, sides[1], leaves + left, count - left, depth + 1);
    }
    put_run(prover, &sides[left > 0], depth + 1);
    return prove(prover, sides[left == 0], leaves, count, depth + 1);
}

enum tally_err state_tree_prove(struct state_tree *state_tree, uint64_t number,
                                const struct state_tree_leaf *leaves, size_t count,
                                struct bytes_writer *writer)
{
    struct prover prover = {.state_tree = state_tree, .writer = writer, .run = SIZE_MAX};
    enum tally_err err = TALLY_E_NOT_FOUND;

    ASSERT(count > 0);
    (void)pthread_mutex_lock(&state_tree->lock);
    for (uint32_t i = 0; i < state_tree->versions_count; i++) {
        if (state_tree->versions[i].number != number) continue;
        const struct spot root = {.side = &state_tree->versions[i].root};

        prover.fd = state_tree->versions[i].fd;
        err = prove(&prover, root, leaves, count, 0) ? TALLY_OK : TALLY_E_MISMATCH;
    }
    if (state_tree->file.damaged) err = TALLY_E_NOT_FOUND;
    (void)pthread_mutex_unlock(&state_tree->lock);
    return err == TALLY_OK && writer->bad ? TALLY_E_TOO_LARGE : err;
}
