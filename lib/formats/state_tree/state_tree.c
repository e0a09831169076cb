#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/assert.h"
#include "formats/state_tree/state_tree_internal.h"

struct map *map_open(void)
{
    struct map *map = calloc(1, sizeof *map);

    ASSERT(map != NULL);
    (void)pthread_mutex_init(&map->lock, NULL);
    map->file.fd = -1;
    return map;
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

void map_close(struct map *map)
{
    if (map == NULL) return;
    free_tree(&map->root);
    for (uint32_t i = 0; i < map->versions_count; i++) free_old(&map->versions[i].old);
    free(map->merge);
    if (map->file.fd >= 0) (void)close(map->file.fd);
    (void)pthread_mutex_destroy(&map->lock);
    free(map);
}

/* The tree has it no more. Who can still read it are those that were kept. */
static void replaced(struct map *map, struct node *node)
{
    struct nodes *old;

    if (map->versions_count == 0) {
        free(node);
        return;
    }
    old = &map->versions[map->versions_count - 1].old;
    if (old->count == old->room) {
        old->room = old->room == 0 ? 64 : 2 * old->room;
        old->items = realloc(old->items, old->room * sizeof *old->items);
        ASSERT(old->items != NULL);
    }
    old->items[old->count++] = node;
}

/* ---- making trees ---- */

void map_hash_leaves(const struct map_leaf *leaves, size_t count, uint32_t depth,
                     struct tally_hash *ret_hash)
{
    const size_t left = count > 1 ? map_part(leaves, count, depth) : 0;
    struct tally_hash right;

    if (count == 0) {
        *ret_hash = (struct tally_hash){{0}};
    } else if (count == 1) {
        map_hash_leaf(leaves, ret_hash);
    } else {
        map_hash_leaves(leaves, left, depth + 1, ret_hash);
        map_hash_leaves(leaves + left, count - left, depth + 1, &right);
        map_hash_sides(ret_hash, &right, ret_hash);
    }
}

static struct side make_fork(const struct side *left, const struct side *right)
{
    struct fork *fork = malloc(sizeof *fork);
    struct side side = {.node = NULL};

    ASSERT(fork != NULL);
    fork->node.leaves_count = 0;
    fork->sides[0] = *left;
    fork->sides[1] = *right;
    side.node = &fork->node;
    map_hash_sides(&left->hash, &right->hash, &side.hash);
    return side;
}

static struct side make_tree(const struct map_leaf *leaves, size_t count, uint32_t depth)
{
    struct side side = {.node = NULL};

    if (count > BUCKET_MAX) {
        const size_t middle = map_part(leaves, count, depth);
        const struct side left = make_tree(leaves, middle, depth + 1);
        const struct side right = make_tree(leaves + middle, count - middle, depth + 1);

        return make_fork(&left, &right);
    }
    if (count > 0) {
        struct bucket *bucket = malloc(sizeof *bucket + count * sizeof *leaves);

        ASSERT(bucket != NULL);
        bucket->node.leaves_count = (uint32_t)count;
        memcpy(bucket->leaves, leaves, count * sizeof *leaves);
        map_hash_leaves(leaves, count, depth, &side.hash);
        side.node = &bucket->node;
    }
    return side;
}

/* The same on several processors, for a ledger that starts. */
struct half {
    const struct map_leaf *leaves;
    size_t count;
    uint32_t depth;
    struct side side;
};

static struct side make_wide(const struct map_leaf *leaves, size_t count, uint32_t depth);

static void *make_half(void *context)
{
    struct half *half = context;

    half->side = make_wide(half->leaves, half->count, half->depth);
    return NULL;
}

static struct side make_wide(const struct map_leaf *leaves, size_t count, uint32_t depth)
{
    enum { WIDE = 1 << 16, DEPTH = 2 }; /* at most four threads */
    struct half left = {.leaves = leaves, .depth = depth + 1}, right = left;
    pthread_t thread;

    if (count < WIDE || depth == DEPTH) return make_tree(leaves, count, depth);
    left.count = map_part(leaves, count, depth);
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

/* The leaves of a bucket with changes to them; both are ascending. */
static size_t merge(struct map *map, const struct bucket *bucket,
                    const struct map_leaf *changes, size_t changes_count)
{
    size_t leaf = 0, change = 0, count = 0;

    while (leaf < bucket->node.leaves_count || change < changes_count) {
        const int order = leaf == bucket->node.leaves_count ? 1
                          : change == changes_count
                              ? -1
                              : map_compare(&bucket->leaves[leaf], &changes[change]);

        if (order == 0) leaf++; /* it has another value now */
        map->merge[count++] = order < 0 ? bucket->leaves[leaf++] : changes[change++];
    }
    return count;
}

static struct side change_tree(struct map *map, const struct side *side,
                               const struct map_leaf *changes, size_t count, uint32_t depth)
{
    const struct fork *fork = (const struct fork *)side->node;
    struct side left, right, changed;

    if (count == 0) return *side;
    if (side->node == NULL) return make_wide(changes, count, depth);
    if (side->node->leaves_count > 0) {
        const size_t merged = merge(map, (const struct bucket *)side->node, changes, count);

        changed = make_tree(map->merge, merged, depth);
    } else {
        const size_t middle = map_part(changes, count, depth);

        left = change_tree(map, &fork->sides[0], changes, middle, depth + 1);
        right = change_tree(map, &fork->sides[1], changes + middle, count - middle, depth + 1);
        changed = make_fork(&left, &right);
    }
    replaced(map, side->node);
    return changed;
}

bool map_put(struct map *map, struct map_leaf *leaves, size_t count)
{
    size_t kept = 0;

    if (count == 0) return map_fetch(map, leaves, 0);
    qsort(leaves, count, sizeof *leaves, map_compare);
    for (size_t i = 1; i < count; i++) {
        if (map_compare(&leaves[kept], &leaves[i]) != 0) leaves[++kept] = leaves[i];
    }
    count = kept + 1;
    if (!map_fetch(map, leaves, count)) return false;
    if (map->merge_room < count + BUCKET_MAX) {
        map->merge_room = count + BUCKET_MAX;
        free(map->merge);
        map->merge = malloc(map->merge_room * sizeof *map->merge);
        ASSERT(map->merge != NULL);
    }
    map->root = change_tree(map, &map->root, leaves, count, 0);
    return true;
}

void map_root(const struct map *map, struct tally_hash *ret_root)
{
    *ret_root = map->root.hash;
}

void map_keep(struct map *map, uint64_t number)
{
    (void)pthread_mutex_lock(&map->lock);
    ASSERT(map->versions_count == 0 || number > map->versions[map->versions_count - 1].number);
    if (map->versions_count == MAP_KEPT) {
        free_old(&map->versions[0].old);
        memmove(&map->versions[0], &map->versions[1],
                --map->versions_count * sizeof map->versions[0]);
    }
    map->versions[map->versions_count++] =
        (struct version){.number = number, .root = map->root};
    (void)pthread_mutex_unlock(&map->lock);
}
