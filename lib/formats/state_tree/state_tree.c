#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "formats/state_tree/state_tree_internal.h"

struct state_tree *state_tree_open(void)
{
    struct state_tree *state_tree = calloc(1, sizeof *state_tree);

    ALLOCATED(state_tree != NULL);
    (void)pthread_mutex_init(&state_tree->lock, NULL);
    state_tree->file.fd = -1;
    return state_tree;
}

static void free_old(struct nodes *old)
{
    for (size_t i = 0; i < old->count; i++) free(old->items[i]);
    free(old->items);
}

static void free_tree(const struct side *side)
{
    const struct fork *fork = (const struct fork *)side->node;

    if (side->node != NULL && side->node->leaves_count == 0) {
        free_tree(&fork->sides[0]);
        free_tree(&fork->sides[1]);
    }
    free(side->node);
}

void state_tree_close(struct state_tree *state_tree)
{
    if (state_tree == NULL) return;
    free_tree(&state_tree->root);
    for (uint32_t i = 0; i < state_tree->versions_count; i++)
        free_old(&state_tree->versions[i].old);
    free(state_tree->merge);
    if (state_tree->file.fd >= 0) (void)close(state_tree->file.fd);
    (void)pthread_mutex_destroy(&state_tree->lock);
    free(state_tree);
}

/* Retire a node that left the current tree. Only retained versions can still read it. */
static void replaced(struct state_tree *state_tree, struct node *node)
{
    struct nodes *old;

    if (state_tree->versions_count == 0) {
        free(node);
        return;
    }
    old = &state_tree->versions[state_tree->versions_count - 1].old;
    if (old->count == old->capacity) {
        old->capacity = old->capacity == 0 ? 64 : 2 * old->capacity;
        old->items = realloc(old->items, old->capacity * sizeof *old->items);
        ALLOCATED(old->items != NULL);
    }
    old->items[old->count++] = node;
}

/* ---- making trees ---- */

void state_tree_hash_leaves(const struct state_tree_leaf *leaves, size_t count, uint32_t depth,
                            struct tally_hash *ret_hash)
{
    const size_t left = count > 1 ? state_tree_part(leaves, count, depth) : 0;
    struct tally_hash right;

    if (count == 0) {
        *ret_hash = (struct tally_hash){{0}};
    } else if (count == 1) {
        state_tree_hash_leaf(leaves, ret_hash);
    } else {
        state_tree_hash_leaves(leaves, left, depth + 1, ret_hash);
        state_tree_hash_leaves(leaves + left, count - left, depth + 1, &right);
        state_tree_hash_sides(ret_hash, &right, ret_hash);
    }
}

static struct side make_fork(const struct side *left, const struct side *right)
{
    struct fork *fork = malloc(sizeof *fork);
    struct side side = {.node = NULL};

    ALLOCATED(fork != NULL);
    fork->node.leaves_count = 0;
    fork->sides[0] = *left;
    fork->sides[1] = *right;
    side.node = &fork->node;
    state_tree_hash_sides(&left->hash, &right->hash, &side.hash);
    return side;
}

static struct side make_tree(const struct state_tree_leaf *leaves, size_t count, uint32_t depth)
{
    struct side side = {.node = NULL};

    if (count > BUCKET_MAX) {
        const size_t middle = state_tree_part(leaves, count, depth);
        const struct side left = make_tree(leaves, middle, depth + 1);
        const struct side right = make_tree(leaves + middle, count - middle, depth + 1);

        return make_fork(&left, &right);
    }
    if (count > 0) {
        struct bucket *bucket = malloc(sizeof *bucket + count * sizeof *leaves);

        ALLOCATED(bucket != NULL);
        bucket->node.leaves_count = (uint32_t)count;
        memcpy(bucket->leaves, leaves, count * sizeof *leaves);
        state_tree_hash_leaves(leaves, count, depth, &side.hash);
        side.node = &bucket->node;
    }
    return side;
}

/* Builds a large tree on several threads, which speeds up startup. */
struct half {
    const struct state_tree_leaf *leaves;
    size_t count;
    uint32_t depth;
    struct side side;
};

static struct side make_wide(const struct state_tree_leaf *leaves, size_t count,
                             uint32_t depth);

static void *make_half(void *context)
{
    struct half *half = context;

    half->side = make_wide(half->leaves, half->count, half->depth);
    return NULL;
}

static struct side make_wide(const struct state_tree_leaf *leaves, size_t count, uint32_t depth)
{
    enum { WIDE = 1 << 16, DEPTH = 2 }; /* at most four threads */
    struct half left = {.leaves = leaves, .depth = depth + 1}, right = left;
    pthread_t thread;

    if (count < WIDE || depth == DEPTH) return make_tree(leaves, count, depth);
    left.count = state_tree_part(leaves, count, depth);
    right.leaves += left.count;
    right.count = count - left.count;
    const bool beside = pthread_create(&thread, NULL, make_half, &right) == 0;

    (void)make_half(&left);
    if (beside)
        (void)pthread_join(thread, NULL);
    else
        (void)make_half(&right);
    return make_fork(&left.side, &right.side);
}

/* Merge a bucket's leaves with `changes` into state_tree->merge. Both must be sorted. */
static size_t merge(struct state_tree *state_tree, const struct bucket *bucket,
                    const struct state_tree_leaf *changes, size_t changes_count)
{
    size_t leaf = 0, change = 0, count = 0;

    while (leaf < bucket->node.leaves_count || change < changes_count) {
        const int order = leaf == bucket->node.leaves_count ? 1
                          : change == changes_count
                              ? -1
                              : state_tree_compare(&bucket->leaves[leaf], &changes[change]);

        if (order == 0) leaf++; /* the change replaces this leaf */
        state_tree->merge[count++] = order < 0 ? bucket->leaves[leaf++] : changes[change++];
    }
    return count;
}

static struct side change_tree(struct state_tree *state_tree, const struct side *side,
                               const struct state_tree_leaf *changes, size_t count,
                               uint32_t depth)
{
    const struct fork *fork = (const struct fork *)side->node;
    struct side left, right, changed;

    if (count == 0) return *side;
    if (side->node == NULL) return make_wide(changes, count, depth);
    if (side->node->leaves_count > 0) {
        const size_t merged =
            merge(state_tree, (const struct bucket *)side->node, changes, count);

        changed = make_tree(state_tree->merge, merged, depth);
    } else {
        const size_t middle = state_tree_part(changes, count, depth);

        left = change_tree(state_tree, &fork->sides[0], changes, middle, depth + 1);
        right = change_tree(state_tree, &fork->sides[1], changes + middle, count - middle,
                            depth + 1);
        changed = make_fork(&left, &right);
    }
    replaced(state_tree, side->node);
    return changed;
}

bool state_tree_put(struct state_tree *state_tree, struct state_tree_leaf *leaves, size_t count)
{
    size_t kept = 0;

    if (count == 0) return state_tree_fetch(state_tree, leaves, 0);
    qsort(leaves, count, sizeof *leaves, state_tree_compare);
    for (size_t i = 1; i < count; i++) {
        if (state_tree_compare(&leaves[kept], &leaves[i]) != 0) leaves[++kept] = leaves[i];
    }
    count = kept + 1;
    if (!state_tree_fetch(state_tree, leaves, count)) return false;
    if (state_tree->merge_capacity < count + BUCKET_MAX) {
        state_tree->merge_capacity = count + BUCKET_MAX;
        free(state_tree->merge);
        state_tree->merge = malloc(state_tree->merge_capacity * sizeof *state_tree->merge);
        ALLOCATED(state_tree->merge != NULL);
    }
    state_tree->root = change_tree(state_tree, &state_tree->root, leaves, count, 0);
    return true;
}

void state_tree_root(const struct state_tree *state_tree, struct tally_hash *ret_root)
{
    *ret_root = state_tree->root.hash;
}

void state_tree_keep(struct state_tree *state_tree, uint64_t number)
{
    (void)pthread_mutex_lock(&state_tree->lock);
    ASSERT(state_tree->versions_count == 0 ||
           number > state_tree->versions[state_tree->versions_count - 1].number);
    if (state_tree->versions_count == STATE_TREE_KEPT) {
        free_old(&state_tree->versions[0].old);
        memmove(&state_tree->versions[0], &state_tree->versions[1],
                --state_tree->versions_count * sizeof state_tree->versions[0]);
    }
    state_tree->versions[state_tree->versions_count++] =
        (struct version){.number = number, .root = state_tree->root};
    (void)pthread_mutex_unlock(&state_tree->lock);
}
