/* Saves and loads the state tree. A file has a 16-byte magic string, nodes and a trailer.
 * Numbers are big-endian.
 *   fork     for each of the two sides, a 32-byte hash and an 8-byte position
 *   bucket   1 to 7 leaves, each a key path and a value hash
 *   trailer  the magic string again, the root as a side, and the file's size when it was last
 *            rewritten in full
 * A node's position is its offset * 8 + its number of leaves (0 for a fork). Nodes follow their
 * children, so neighbours in the tree are close in the file. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/os/file.h"
#include "crypto/hash.h"
#include "formats/state_tree/state_tree_internal.h"

enum { HEAD = 16, SIDE = TALLY_HASH_BYTES + 8, END = HEAD + SIDE + 8, BUFFER = 4 << 20 };
enum { NODE_MAX = BUCKET_MAX * sizeof(struct state_tree_leaf) };
_Static_assert((int)NODE_MAX >= 2 * SIDE, "leaves take more than sides");

static const char head[HEAD + 1] = "tally map 1\n\0\0\0\0";

/* ---- reading ---- */

static struct side get_side(struct bytes_reader *reader)
{
    struct side side = {.node = NULL};

    bytes_get_copy(reader, side.hash.bytes, sizeof side.hash);
    side.filed = bytes_get_u64(reader);
    return side;
}

/* Check that the leaves are sorted, distinct and share their path above `depth`. Otherwise they
 * do not form a subtree. */
static bool are_bucket(const struct state_tree_leaf *leaves, uint32_t count, uint32_t depth)
{
    const struct tally_hash *first = &leaves[0].key_path, *last = &leaves[count - 1].key_path;

    for (uint32_t i = 1; i < count; i++)
        if (state_tree_compare(&leaves[i - 1], &leaves[i]) >= 0) return false;
    for (uint32_t above = 0; above < depth; above++)
        if (state_tree_bit(first, above) != state_tree_bit(last, above)) return false;
    return true;
}

static const struct node *read_node(int fd, const struct side *side, uint32_t depth,
                                    struct state_tree_node_buffer *buffer)
{
    const uint32_t count = side->filed % 8;
    const size_t size = count == 0 ? 2 * SIDE : count * sizeof(struct state_tree_leaf);
    struct bucket *const bucket = (struct bucket *)buffer->bytes;
    struct fork *const fork = (struct fork *)buffer->bytes;
    uint8_t bytes[NODE_MAX] = {0};
    struct bytes_reader reader = bytes_reader(bytes, size);
    struct tally_hash hash;

    if (!file_read_at(fd, bytes, size, side->filed / 8)) return NULL;
    if (count == 0) {
        fork->node.leaves_count = 0;
        fork->sides[0] = get_side(&reader);
        fork->sides[1] = get_side(&reader);
        state_tree_hash_sides(&fork->sides[0].hash, &fork->sides[1].hash, &hash);
    } else {
        bucket->node.leaves_count = count;
        memcpy(bucket->leaves, bytes, size);
        if (!are_bucket(bucket->leaves, count, depth)) return NULL;
        state_tree_hash_leaves(bucket->leaves, count, depth, &hash);
    }
    return hash_equal(&hash, &side->hash) ? &bucket->node : NULL;
}

const struct node *state_tree_look(struct state_tree *state_tree, int fd,
                                   const struct side *side, uint32_t depth,
                                   struct state_tree_node_buffer *buffer)
{
    const struct node *node = side->node;

    if (node == NULL && !hash_is_zero(&side->hash)) {
        node = read_node(fd, side, depth, buffer);
        if (node == NULL) state_tree->file.damaged = true;
    }
    return node;
}

static bool fetch(struct state_tree *state_tree, struct side *side,
                  const struct state_tree_leaf *leaves, size_t count, uint32_t depth)
{
    struct fork *fork;
    size_t middle;

    if (count == 0 || hash_is_zero(&side->hash)) return true;
    if (side->node == NULL) {
        struct state_tree_node_buffer buffer = {{0}};
        const struct node *node =
            state_tree_look(state_tree, state_tree->file.fd, side, depth, &buffer);

        if (node == NULL) return false;
        side->node = state_tree_node_new(state_tree, node->leaves_count);
        memcpy(side->node, node, state_tree_node_size(node->leaves_count));
        side->node->fresh = false; /* a retained version may share its parent */
    }
    if (side->node->leaves_count > 0) return true;
    fork = (struct fork *)side->node;
    middle = state_tree_part(leaves, count, depth);
    return fetch(state_tree, &fork->sides[0], leaves, middle, depth + 1) &&
           fetch(state_tree, &fork->sides[1], leaves + middle, count - middle, depth + 1);
}

bool state_tree_fetch(struct state_tree *state_tree, const struct state_tree_leaf *leaves,
                      size_t count)
{
    bool whole;

    if (state_tree->file.fd < 0) return true;
    (void)pthread_mutex_lock(&state_tree->lock);
    whole = !state_tree->file.damaged && fetch(state_tree, &state_tree->root, leaves, count, 0);
    (void)pthread_mutex_unlock(&state_tree->lock);
    return whole;
}

bool state_tree_load(struct state_tree *state_tree, const char *path, uint64_t *size)
{
    struct state_tree_file file = {.fd = open(path, O_RDONLY | O_CLOEXEC)};
    uint8_t end[END];
    struct bytes_reader reader = bytes_reader(end, sizeof end);
    struct state_tree_node_buffer buffer = {{0}};
    struct stat status;
    struct side side;

    ASSERT(state_tree->root.node == NULL && state_tree->file.fd < 0);
    if (file.fd < 0) return false;
    if (fstat(file.fd, &status) != 0) goto other;
    file.size = (uint64_t)status.st_size;
    if (*size == STATE_TREE_FILE_END) *size = file.size;
    if (*size < END || !file_read_at(file.fd, end, sizeof end, *size - END) ||
        memcmp(bytes_get(&reader, HEAD), head, HEAD) != 0)
        goto other;
    side = get_side(&reader);
    file.whole = bytes_get_u64(&reader);
    if (read_node(file.fd, &side, 0, &buffer) == NULL) goto other;
    state_tree->root = side;
    state_tree->file = file;
    return true;

other:
    (void)close(file.fd);
    return false;
}

/* ---- writing ---- */

struct saver {
    struct state_tree *state_tree;
    int fd;
    bool whole; /* write all nodes, not only new ones */
    bool (*goes_on)(void *context);
    void *context;
    enum tally_err err;
    uint64_t at; /* file offset of the next write */
    size_t used; /* of the buffer */
    uint8_t buffer[BUFFER];
};

static void flush(struct saver *saver)
{
    if (saver->err == TALLY_OK && saver->goes_on != NULL && !saver->goes_on(saver->context))
        saver->err = TALLY_E_BUSY;
    if (saver->err == TALLY_OK &&
        !file_write_on(saver->fd, bytes_of(saver->buffer, saver->used)))
        saver->err = TALLY_E_IO;
    /* Sync each chunk, because one large sync would delay syncs of other files. */
    if (saver->err == TALLY_OK && fdatasync(saver->fd) != 0) saver->err = TALLY_E_IO;
    saver->used = 0;
}

static void put(struct saver *saver, struct bytes bytes)
{
    if (saver->used + bytes.size > sizeof saver->buffer) flush(saver);
    memcpy(saver->buffer + saver->used, bytes.data, bytes.size);
    saver->used += bytes.size;
    saver->at += bytes.size;
}

static void put_side(struct bytes_writer *writer, const struct side *side, uint64_t filed)
{
    bytes_put(writer, side->hash.bytes, sizeof side->hash);
    bytes_put_u64(writer, filed);
}

/* Save a subtree and return the position of its root in the file. */
static uint64_t save(struct saver *saver, const struct side *side, uint32_t depth)
{
    const struct fork *fork;
    const struct node *node;
    struct state_tree_node_buffer buffer = {{0}};
    uint8_t bytes[2 * SIDE];
    struct bytes_writer writer = bytes_writer(bytes, sizeof bytes);
    uint64_t left, right, position;

    if (side->filed != 0 && !saver->whole) return side->filed;
    if (saver->err != TALLY_OK || hash_is_zero(&side->hash)) return 0;
    (void)pthread_mutex_lock(&saver->state_tree->lock);
    node = state_tree_look(saver->state_tree, saver->state_tree->file.fd, side, depth, &buffer);
    (void)pthread_mutex_unlock(&saver->state_tree->lock);
    if (node == NULL) {
        saver->err = TALLY_E_CORRUPT;
        return 0;
    }
    if (node->leaves_count > 0) {
        position = saver->at * 8 + node->leaves_count;
        put(saver, bytes_of(((const struct bucket *)node)->leaves,
                            node->leaves_count * sizeof(struct state_tree_leaf)));
        return position;
    }
    fork = (const struct fork *)node;
    left = save(saver, &fork->sides[0], depth + 1);
    right = save(saver, &fork->sides[1], depth + 1);
    put_side(&writer, &fork->sides[0], left);
    put_side(&writer, &fork->sides[1], right);
    position = saver->at * 8;
    put(saver, bytes_of(bytes, sizeof bytes));
    return position;
}

static void save_all(struct saver *saver)
{
    uint8_t end[END];
    struct bytes_writer writer = bytes_writer(end, sizeof end);
    uint64_t root;

    if (saver->whole) put(saver, bytes_of(head, HEAD));
    root = save(saver, &saver->state_tree->root, 0);
    bytes_put(&writer, head, HEAD);
    put_side(&writer, &saver->state_tree->root, root);
    bytes_put_u64(&writer, saver->whole ? saver->at : saver->state_tree->file.whole);
    put(saver, bytes_of(end, sizeof end));
    flush(saver);
}

/* Return true if `path` is the file that the tree has open, and it has not doubled in size. */
static bool may_add(const struct state_tree_file *file, const char *path)
{
    struct stat open, named;

    return file->fd >= 0 && file->size / 2 <= file->whole && fstat(file->fd, &open) == 0 &&
           stat(path, &named) == 0 && open.st_dev == named.st_dev &&
           open.st_ino == named.st_ino;
}

static void save_to(struct saver *saver, const char *path)
{
    saver->fd = open(path, O_WRONLY | O_CLOEXEC | (saver->whole ? O_CREAT | O_TRUNC : 0), 0600);
    if (saver->fd < 0) {
        saver->err = TALLY_E_IO;
        return;
    }
    saver->at = (uint64_t)lseek(saver->fd, 0, SEEK_END);
    save_all(saver);
    if (close(saver->fd) != 0) saver->err = TALLY_E_IO;
}

enum tally_err state_tree_save(struct state_tree *state_tree, const char *path,
                               bool (*goes_on)(void *context), void *context,
                               uint64_t *ret_size, struct tally_diag *diag)
{
    const bool whole = !may_add(&state_tree->file, path);
    struct saver *saver;
    enum tally_err err;
    char new_path[4096];

    if (snprintf(new_path, sizeof new_path, "%s.new", path) >= (int)sizeof new_path)
        return TALLY_E_IO;
    saver = calloc(1, sizeof *saver);
    if (saver == NULL) return TALLY_E_NO_MEMORY;
    saver->state_tree = state_tree;
    saver->whole = whole;
    saver->goes_on = goes_on;
    saver->context = context;
    save_to(saver, whole ? new_path : path);
    err = saver->err;
    *ret_size = saver->at;
    free(saver);
    if (err == TALLY_OK && whole && rename(new_path, path) != 0) err = TALLY_E_IO;
    if (err == TALLY_OK) return whole ? file_sync_directory(path, diag) : TALLY_OK;
    tally_diag_set(diag, "cannot save the state tree to %s: %s", whole ? new_path : path,
                   err == TALLY_E_IO ? strerror(errno)
                   : err == TALLY_E_BUSY
                       ? "interrupted because disk space is low or the node is stopping"
                       : "the file is damaged");
    (void)unlink(new_path);
    return err;
}
