/* Copies the nodes that a saved tree lacks, together with their hashes, so that the changed
 * leaves need not be inserted and hashed again. */
#include <string.h>

#include "base/assert.h"
#include "crypto/hash.h"
#include "ledger/state_tree/state_tree_internal.h"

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
