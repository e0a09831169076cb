/* Copies the nodes that a saved tree lacks, together with their hashes. That is several times
 * cheaper than inserting the changed leaves again. */
#include <string.h>

#include "crypto/hash.h"
#include "formats/state_tree/state_tree_internal.h"

/* Make `to` a copy of `from`, whose node is in memory. For a fork, returns the two sides of the
 * copy, which are empty. Returns NULL for a bucket. */
static struct side *copy_node(struct state_tree *owner, const struct side *from,
                              struct side *to)
{
    const uint32_t count = from->node->leaves_count;

    *to = (struct side){.hash = from->hash, .node = state_tree_node_new(owner, count)};
    if (count == 0) return memset(((struct fork *)to->node)->sides, 0, 2 * sizeof *to);
    memcpy(((struct bucket *)to->node)->leaves, ((const struct bucket *)from->node)->leaves,
           count * sizeof(struct state_tree_leaf));
    return NULL;
}

static void copy_changes(struct state_tree *owner, const struct side *from, struct side *to)
{
    to->hash = from->hash;
    if (from->node == NULL || from->filed != 0) return;
    struct side *sides = copy_node(owner, from, to);

    for (int i = 0; sides != NULL && i < 2; i++)
        copy_changes(owner, &((const struct fork *)from->node)->sides[i], &sides[i]);
}

struct state_tree *state_tree_copy_changes(const struct state_tree *state_tree)
{
    struct state_tree *copy = state_tree_open();

    copy_changes(copy, &state_tree->root, &copy->root);
    return copy;
}

/* Make `to`, which is empty or in the file of `owner`, equal to `from`. */
static bool rebase(struct state_tree *owner, const struct side *from, struct side *to)
{
    const struct side saved = *to;

    if (hash_equal(&from->hash, &saved.hash)) return true;
    if (from->node == NULL) return false;
    struct side *sides = copy_node(owner, from, to);

    if (sides == NULL) return true;
    if (!state_tree_read_sides(owner->file.fd, &saved, sides)) return false;
    const struct fork *fork = (const struct fork *)from->node;

    return rebase(owner, &fork->sides[0], &sides[0]) &&
           rebase(owner, &fork->sides[1], &sides[1]);
}

struct state_tree *state_tree_rebase(const struct state_tree *state_tree, const char *path,
                                     uint64_t size)
{
    struct state_tree *loaded = state_tree_open();

    if (state_tree_load(loaded, path, &size) &&
        rebase(loaded, &state_tree->root, &loaded->root))
        return loaded;
    state_tree_close(loaded);
    return NULL;
}
