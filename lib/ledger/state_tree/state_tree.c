/* Inner nodes are forks, and a small subtree is one bucket of sorted leaves. A parent holds
 * the hashes of its children, so a subtree that is only in the file can be hashed and proven
 * without being in memory.
 *
 * An update builds new nodes along its paths, and changes no hash that a retained version
 * can see. A replaced node is freed at once if it is `fresh`, and otherwise with the newest
 * version that has it. No node is older than its children, and the parent of a fresh node is
 * fresh. `lock` guards the list of versions against provers. */
#include "ledger/state_tree/state_tree.h"

#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "crypto/hash.h"
#include "ledger/state_tree/state_tree_internal.h"
#include "program/allocated.h"

/* ---- nodes ----------------------------------------------------------------------------- */

struct state_tree *state_tree_open(void)
{
    struct state_tree *state_tree = calloc(1, sizeof *state_tree);

    ALLOCATED(state_tree != NULL);
    (void)pthread_mutex_init(&state_tree->lock, NULL);
    state_tree->file.fd = -1;
    return state_tree;
}

size_t state_tree_node_size(uint32_t leaves_count)
{
    return leaves_count == 0
               ? sizeof(struct fork)
               : sizeof(struct bucket) + leaves_count * sizeof(struct state_tree_leaf);
}

/* Return the bytes that a node occupies, including the allocator's header. */
static size_t node_cost(const struct node *node)
{
    return state_tree_node_size(node->leaves_count) + 2 * sizeof(size_t);
}

struct node *state_tree_node_new(struct state_tree *state_tree, uint32_t leaves_count)
{
    struct node *node = alloc_or_stop(state_tree_node_size(leaves_count));

    *node = (struct node){.generation = state_tree->generation,
                          .leaves_count = (uint8_t)leaves_count,
                          .fresh = true};
    atomic_fetch_add_explicit(&state_tree->current_size, node_cost(node), memory_order_relaxed);
    return node;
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

static void free_version(const struct version *version)
{
    for (size_t i = 0; i < version->old.count; i++) free(version->old.items[i]);
    free(version->old.items);
    if (!version->owns_rest) return;
    free_tree(&version->rest);
    if (version->fd >= 0) (void)close(version->fd);
}

void state_tree_close(struct state_tree *state_tree)
{
    if (state_tree == NULL) return;
    free_tree(&state_tree->root);
    for (uint32_t i = 0; i < state_tree->versions_count; i++)
        free_version(&state_tree->versions[i]);
    free(state_tree->merge);
    if (state_tree->file.fd >= 0) (void)close(state_tree->file.fd);
    (void)pthread_mutex_destroy(&state_tree->lock);
    free(state_tree);
}

/* Retire a node that left the current tree. Only retained versions can still read it. */
static void retire_node(struct state_tree *state_tree, struct node *node)
{
    const size_t cost = node_cost(node);

    atomic_fetch_sub_explicit(&state_tree->current_size, cost, memory_order_relaxed);
    if (node->fresh || !state_tree->shared) {
        free(node);
        return;
    }
    struct version *newest = &state_tree->versions[state_tree->versions_count - 1];
    struct nodes *old = &newest->old;

    newest->size += cost;
    atomic_fetch_add_explicit(&state_tree->retained_size, cost, memory_order_relaxed);
    ALLOCATED(ARRAY_RESERVE(old->items, old->capacity, old->count + 1));
    old->items[old->count++] = node;
}

/* ---- making trees ---------------------------------------------------------------------- */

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

static struct side make_fork(struct state_tree *state_tree, const struct side *left,
                             const struct side *right)
{
    struct fork *fork = (struct fork *)state_tree_node_new(state_tree, 0);
    struct side side = {.node = &fork->node};

    fork->sides[0] = *left;
    fork->sides[1] = *right;
    state_tree_hash_sides(&left->hash, &right->hash, &side.hash);
    return side;
}

static struct side make_tree(struct state_tree *state_tree,
                             const struct state_tree_leaf *leaves, size_t count, uint32_t depth)
{
    struct side side = {.node = NULL};

    if (count > BUCKET_MAX) {
        const size_t middle = state_tree_part(leaves, count, depth);
        const struct side left = make_tree(state_tree, leaves, middle, depth + 1);
        const struct side right =
            make_tree(state_tree, leaves + middle, count - middle, depth + 1);

        return make_fork(state_tree, &left, &right);
    }
    if (count > 0) {
        struct bucket *bucket =
            (struct bucket *)state_tree_node_new(state_tree, (uint32_t)count);

        memcpy(bucket->leaves, leaves, count * sizeof *leaves);
        state_tree_hash_leaves(leaves, count, depth, &side.hash);
        side.node = &bucket->node;
    }
    return side;
}

/* Builds a large tree on several threads, which speeds up startup. */
struct subtree {
    struct state_tree *state_tree;
    const struct state_tree_leaf *leaves;
    size_t count;
    uint32_t depth;
    struct side side;
};

static void *make_wide(void *context)
{
    enum { WIDE = 1 << 16, DEPTH = 2 }; /* at most four threads */
    struct subtree *whole = context;
    pthread_t thread;

    if (whole->count < WIDE || whole->depth == DEPTH) {
        whole->side = make_tree(whole->state_tree, whole->leaves, whole->count, whole->depth);
        return NULL;
    }
    struct subtree left = *whole, right = *whole;

    left.depth = right.depth = whole->depth + 1;
    left.count = state_tree_part(whole->leaves, whole->count, whole->depth);
    right.leaves += left.count;
    right.count -= left.count;
    const bool beside = pthread_create(&thread, NULL, make_wide, &right) == 0;

    (void)make_wide(&left);
    if (beside)
        (void)pthread_join(thread, NULL);
    else
        (void)make_wide(&right);
    whole->side = make_fork(whole->state_tree, &left.side, &right.side);
    return NULL;
}

/* Merge a bucket's leaves with `changes` into state_tree->merge. Both must be sorted. */
static size_t merge_leaves(struct state_tree *state_tree, const struct bucket *bucket,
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
    ASSERT(side->node != NULL || hash_is_zero(&side->hash)); /* it was fetched */
    if (side->node == NULL) {
        struct subtree made = {state_tree, changes, count, .depth = depth};

        (void)make_wide(&made);
        return made.side;
    }
    if (side->node->leaves_count > 0) {
        const size_t merged =
            merge_leaves(state_tree, (const struct bucket *)side->node, changes, count);

        changed = make_tree(state_tree, state_tree->merge, merged, depth);
    } else {
        const size_t middle = state_tree_part(changes, count, depth);

        left = change_tree(state_tree, &fork->sides[0], changes, middle, depth + 1);
        right = change_tree(state_tree, &fork->sides[1], changes + middle, count - middle,
                            depth + 1);
        changed = make_fork(state_tree, &left, &right);
    }
    retire_node(state_tree, side->node);
    return changed;
}

static bool put_leaves(struct state_tree *state_tree, struct state_tree_leaf *leaves,
                       size_t count)
{
    size_t kept = 0;

    if (count == 0) return state_tree_fetch(state_tree, leaves, 0);
    qsort(leaves, count, sizeof *leaves, state_tree_compare);
    for (size_t i = 1; i < count; i++)
        if (state_tree_compare(&leaves[kept], &leaves[i]) != 0) leaves[++kept] = leaves[i];
    count = kept + 1;
    if (!state_tree_fetch(state_tree, leaves, count)) return false;
    ALLOCATED(ARRAY_RESERVE(state_tree->merge, state_tree->merge_capacity, count + BUCKET_MAX));
    state_tree->root = change_tree(state_tree, &state_tree->root, leaves, count, 0);
    return true;
}

/* An update holds the lock, starts threads and frees nodes that the old root still reaches. A
 * tree that a trap has left halfway could therefore not even be closed. */
bool state_tree_put(struct state_tree *state_tree, struct state_tree_leaf *leaves, size_t count)
{
    struct trap *trap = trap_suspend();
    const bool done = put_leaves(state_tree, leaves, count);

    trap_resume(trap);
    return done;
}

void state_tree_root(const struct state_tree *state_tree, struct tally_hash *ret_root)
{
    *ret_root = state_tree->root.hash;
}

/* ---- versions -------------------------------------------------------------------------- */

/* The parent of a fresh node is fresh too, so this visits no others. */
static void mark_shared(struct node *node)
{
    if (node == NULL || !node->fresh) return;
    node->fresh = false;
    if (node->leaves_count > 0) return;
    mark_shared(((struct fork *)node)->sides[0].node);
    mark_shared(((struct fork *)node)->sides[1].node);
}

static void drop_oldest(struct state_tree *state_tree)
{
    const struct version oldest = state_tree->versions[0];

    (void)pthread_mutex_lock(&state_tree->lock);
    memmove(&state_tree->versions[0], &state_tree->versions[1],
            --state_tree->versions_count * sizeof state_tree->versions[0]);
    (void)pthread_mutex_unlock(&state_tree->lock);
    free_version(&oldest);
    state_tree->retained_size -= oldest.size;
}

void state_tree_keep(struct state_tree *state_tree, uint64_t number)
{
    ASSERT(state_tree->versions_count == 0 ||
           number > state_tree->versions[state_tree->versions_count - 1].number);
    if (state_tree->versions_count == STATE_TREE_KEPT) drop_oldest(state_tree);
    mark_shared(state_tree->root.node);
    state_tree->shared = true;
    (void)pthread_mutex_lock(&state_tree->lock);
    state_tree->versions[state_tree->versions_count++] =
        (struct version){.number = number, .root = state_tree->root, .fd = state_tree->file.fd};
    (void)pthread_mutex_unlock(&state_tree->lock);
}

/* ---- memory ---------------------------------------------------------------------------- */

struct state_tree_memory state_tree_memory(const struct state_tree *state_tree)
{
    return (struct state_tree_memory){state_tree->current_size, state_tree->retained_size};
}

void state_tree_trim(struct state_tree *state_tree, size_t retained_max)
{
    while (state_tree->retained_size > retained_max &&
           state_tree->versions_count > STATE_TREE_KEPT_MIN)
        drop_oldest(state_tree);
}

void state_tree_replace(struct state_tree *state_tree, struct state_tree *other)
{
    const struct side root = state_tree->root;
    const struct state_tree_file file = other->file;
    const size_t size = atomic_exchange(&state_tree->current_size, other->current_size);

    ASSERT(hash_equal(&root.hash, &other->root.hash) && other->versions_count == 0);
    state_tree->root = other->root;
    (void)pthread_mutex_lock(&state_tree->lock);
    other->root = root;
    other->file = state_tree->file;
    state_tree->file = file;
    state_tree->file.damaged = other->file.damaged; /* it may be the same file */
    if (state_tree->shared) {
        struct version *newest = &state_tree->versions[state_tree->versions_count - 1];

        newest->owns_rest = true;
        newest->rest = root;
        newest->size += size;
        state_tree->retained_size += size;
        other->root.node = NULL;
        other->file.fd = -1;
    }
    (void)pthread_mutex_unlock(&state_tree->lock);
    state_tree->shared = false;
    state_tree_close(other);
}

/* ---- copying changes ------------------------------------------------------------------- */

/* Copies the nodes that a saved tree lacks, together with their hashes, so that the changed
 * leaves need not be inserted and hashed again. */

uint32_t state_tree_begin_generation(struct state_tree *state_tree)
{
    return ++state_tree->generation;
}

/* No node is older than its children, so this visits only the nodes that it copies. */
static struct side copy_changes(struct state_tree *owner, const struct side *side,
                                uint32_t since)
{
    const struct node *node = side->node;
    struct side copy = {.hash = side->hash};

    if (node == NULL || side->filed != 0 || node->generation < since) return copy;
    copy.node = state_tree_node_new(owner, node->leaves_count);
    memcpy(copy.node, node, state_tree_node_size(node->leaves_count));
    copy.node->fresh = true;
    if (node->leaves_count > 0) return copy;
    struct side *sides = ((struct fork *)copy.node)->sides;

    sides[0] = copy_changes(owner, &sides[0], since);
    sides[1] = copy_changes(owner, &sides[1], since);
    return copy;
}

struct state_tree *state_tree_copy_changes(const struct state_tree *state_tree, uint32_t since)
{
    struct state_tree *copy = state_tree_open();

    copy->root = copy_changes(copy, &state_tree->root, since);
    return copy;
}

/* Give the subtrees below `side` that are not in memory their positions in the file. `saved` is
 * what the file has for the same key paths. */
static bool attach(int fd, struct side *side, const struct side *saved)
{
    struct side below[2] = {0};

    if (side->node == NULL) {
        side->filed = saved->filed;
        return hash_equal(&side->hash, &saved->hash);
    }
    if (side->node->leaves_count > 0) return true;
    struct side *sides = ((struct fork *)side->node)->sides;

    return state_tree_read_sides(fd, saved, below) && attach(fd, &sides[0], &below[0]) &&
           attach(fd, &sides[1], &below[1]);
}

bool state_tree_attach(struct state_tree *copy, const char *path, uint64_t size)
{
    ASSERT(copy->file.fd < 0);
    struct state_tree *saved = state_tree_open();
    const bool attached = state_tree_load(saved, path, &size) &&
                          attach(saved->file.fd, &copy->root, &saved->root);

    if (attached) {
        copy->file = saved->file;
        saved->file.fd = -1;
    }
    state_tree_close(saved);
    return attached;
}

/* ---- proofs ---------------------------------------------------------------------------- */

enum { TURN_LEAVES = 256 }; /* a prover releases the lock after about this many leaves */

struct prover {
    struct state_tree *state_tree;
    uint64_t number;    /* of the version */
    int fd;             /* of the version */
    size_t turn_leaves; /* proven since it took the lock */
    struct bytes_writer *writer;
    size_t run; /* offset of the last step if it is an extensible run, else SIZE_MAX */
};

/* A subtree: either a node that has not been read yet, or some leaves of a bucket. */
struct spot {
    const struct side *side; /* NULL: some leaves */
    const struct state_tree_leaf *leaves;
    size_t count;
};

/* Return the retained version, or NULL. It is valid while the caller holds the lock. */
static const struct version *find_version(const struct state_tree *state_tree, uint64_t number)
{
    for (uint32_t i = 0; i < state_tree->versions_count; i++)
        if (state_tree->versions[i].number == number) return &state_tree->versions[i];
    return NULL;
}

/* Let the writer and other provers run during a large proof. A mutex is not fair, so they need
 * a pause to take it. Returns false if the version was dropped, which frees its nodes. */
static bool share_lock(struct prover *prover)
{
    const struct timespec pause = {.tv_nsec = 20000};

    if (prover->turn_leaves < TURN_LEAVES) return true;
    prover->turn_leaves = 0;
    (void)pthread_mutex_unlock(&prover->state_tree->lock);
    (void)nanosleep(&pause, NULL);
    (void)pthread_mutex_lock(&prover->state_tree->lock);
    return find_version(prover->state_tree, prover->number) != NULL;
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
    const bool empty =
        other->side == NULL ? other->count == 0 : hash_is_zero(&other->side->hash);
    const uint8_t kind = empty ? STATE_TREE_LONE : STATE_TREE_RUN;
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
    prover->turn_leaves += count;
    return true;
}

static bool prove_subtree(struct prover *prover, struct spot spot,
                          const struct state_tree_leaf *leaves, size_t count, uint32_t depth)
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
        return prove_subtree(prover, sides[0], leaves, left, depth + 1) && share_lock(prover) &&
               prove_subtree(prover, sides[1], leaves + left, count - left, depth + 1);
    }
    put_run(prover, &sides[left > 0], depth + 1);
    return prove_subtree(prover, sides[left == 0], leaves, count, depth + 1);
}

enum tally_err state_tree_prove(struct state_tree *state_tree, uint64_t number,
                                const struct state_tree_leaf *leaves, size_t count,
                                struct bytes_writer *writer)
{
    struct prover prover = {
        .state_tree = state_tree, .number = number, .writer = writer, .run = SIZE_MAX};
    enum tally_err err = TALLY_E_NOT_FOUND;

    ASSERT(count > 0);
    (void)pthread_mutex_lock(&state_tree->lock);
    const struct version *version = find_version(state_tree, number);

    if (version != NULL) {
        const struct side side = version->root;
        const struct spot root = {.side = &side};

        prover.fd = version->fd;
        err = prove_subtree(&prover, root, leaves, count, 0) ? TALLY_OK : TALLY_E_MISMATCH;
    }
    if (state_tree->file.damaged || find_version(state_tree, number) == NULL)
        err = TALLY_E_NOT_FOUND;
    (void)pthread_mutex_unlock(&state_tree->lock);
    return err == TALLY_OK && writer->bad ? TALLY_E_TOO_LARGE : err;
}
