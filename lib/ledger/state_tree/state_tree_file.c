/* Saves and loads the state tree. A file has a 16-byte magic string, nodes and a trailer.
 * Numbers are big-endian.
 *   fork     for each of the two sides, a 32-byte hash and an 8-byte position
 *   bucket   1 to 7 leaves, each a key path and a value hash
 *   trailer  the magic string again, the root as a side, and the file's size when it was last
 *            rewritten in full, or 0 during a rewrite
 * A node's position is its offset * 8 + its number of leaves (0 for a fork). Nodes follow their
 * children, so neighbours in the tree are close in the file.
 *
 * A rewrite proceeds in steps, from left to right. Between steps, PATH.new holds a tree of its
 * own, in which some subtrees are outdated or empty. Each step replaces the leftmost subtrees
 * whose hashes differ from the current ones, and the rewrite ends when the roots are equal. */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/os/file.h"
#include "base/os/scratch.h"
#include "crypto/hash.h"
#include "ledger/state_tree/state_tree_internal.h"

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
        bucket->node.leaves_count = (uint8_t)count;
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

bool state_tree_read_sides(int fd, const struct side *side, struct side ret_sides[2])
{
    struct state_tree_node_buffer buffer = {{0}};

    if (hash_is_zero(&side->hash) || side->filed % 8 > 0) return true;
    const struct fork *fork = (const struct fork *)read_node(fd, side, 0, &buffer);

    if (fork != NULL) memcpy(ret_sides, fork->sides, sizeof fork->sides);
    return fork != NULL;
}

static bool fetch(struct state_tree *state_tree, struct side *side,
                  const struct state_tree_leaf *leaves, size_t count, uint32_t depth)
{
    struct fork *fork;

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
    const size_t middle = state_tree_part(leaves, count, depth);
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

/* A save copies this many times the tree's bytes in memory, which bound those that it appends.
 * The rewrite therefore gains on the changes. */
enum { REWRITE_PACE = 3, REWRITE_STEP_MIN = 1 << 20 };

struct saver {
    struct state_tree *state_tree;
    bool (*goes_on)(void *context);
    void *context;
    enum tally_err err;
    const char *path; /* NULL for an unlinked file */
    int fd;
    bool copies;     /* the file is not the one that the tree reads */
    uint64_t at;     /* file offset of the next write */
    uint64_t end;    /* no subtree is begun from this offset on */
    uint64_t copied; /* the size of PATH.new after its last complete step, or 0 */
    size_t used;     /* of the buffer */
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
    if (saver->err == TALLY_OK && saver->path != NULL && fdatasync(saver->fd) != 0)
        saver->err = TALLY_E_IO;
    saver->used = 0;
}

static void put(struct saver *saver, struct bytes bytes)
{
    if (saver->used + bytes.size > sizeof saver->buffer) flush(saver);
    memcpy(saver->buffer + saver->used, bytes.data, bytes.size);
    saver->used += bytes.size;
    saver->at += bytes.size;
}

static void put_side(struct bytes_writer *writer, const struct side *side)
{
    bytes_put(writer, side->hash.bytes, sizeof side->hash);
    bytes_put_u64(writer, side->filed);
}

static struct side save(struct saver *saver, const struct side *side, const struct side *copy,
                        uint32_t depth);

/* A bucket is copied from the file without checking its hash, which would take most of a
 * rewrite's time. Damage is found when the bucket is needed, as in the previous file. */
static struct side save_bucket(struct saver *saver, const struct side *side)
{
    const struct bucket *bucket = (const struct bucket *)side->node;
    const uint32_t count = bucket == NULL ? side->filed % 8 : bucket->node.leaves_count;
    const size_t size = count * sizeof(struct state_tree_leaf);
    const struct side saved = {.hash = side->hash, .filed = saver->at * 8 + count};
    uint8_t stored[NODE_MAX];

    if (bucket != NULL)
        put(saver, bytes_of(bucket->leaves, size));
    else if (file_read_at(saver->state_tree->file.fd, stored, size, side->filed / 8))
        put(saver, bytes_of(stored, size));
    else
        saver->err = TALLY_E_CORRUPT;
    return saved;
}

/* A part of the copy that cannot be read is written again. */
static struct side save_fork(struct saver *saver, const struct side *side,
                             const struct fork *fork, const struct side *copy, uint32_t depth)
{
    struct side copied[2] = {0};

    (void)state_tree_read_sides(saver->fd, copy, copied);
    const struct side left = save(saver, &fork->sides[0], &copied[0], depth + 1);
    const struct side right = save(saver, &fork->sides[1], &copied[1], depth + 1);
    struct side saved = {.hash = side->hash, .filed = saver->at * 8};
    uint8_t bytes[2 * SIDE];
    struct bytes_writer writer = bytes_writer(bytes, sizeof bytes);

    if (!hash_equal(&left.hash, &fork->sides[0].hash) ||
        !hash_equal(&right.hash, &fork->sides[1].hash))
        state_tree_hash_sides(&left.hash, &right.hash, &saved.hash);
    put_side(&writer, &left);
    put_side(&writer, &right);
    put(saver, bytes_of(bytes, sizeof bytes));
    return saved;
}

/* Save the subtree `side`. `copy` is what the file already has at that place in the tree.
 * Returns what it has afterwards, which differs from `side` if saver->end was reached. */
static struct side save(struct saver *saver, const struct side *side, const struct side *copy,
                        uint32_t depth)
{
    struct state_tree_node_buffer buffer = {{0}};

    if (hash_is_zero(&side->hash) || (side->filed != 0 && !saver->copies)) return *side;
    if (hash_equal(&side->hash, &copy->hash) || saver->at >= saver->end ||
        saver->err != TALLY_OK)
        return *copy;
    if (side->node == NULL ? side->filed % 8 > 0 : side->node->leaves_count > 0)
        return save_bucket(saver, side);
    (void)pthread_mutex_lock(&saver->state_tree->lock);
    const struct node *node =
        state_tree_look(saver->state_tree, saver->state_tree->file.fd, side, depth, &buffer);
    (void)pthread_mutex_unlock(&saver->state_tree->lock);
    if (node != NULL) return save_fork(saver, side, (const struct fork *)node, copy, depth);
    saver->err = TALLY_E_CORRUPT;
    return *copy;
}

/* Append the nodes that the file lacks, up to about `size_max` bytes, and a trailer. Returns
 * true if the file then has the whole tree. */
static bool append(struct saver *saver, const struct side *copy, uint64_t size_max)
{
    const struct state_tree *state_tree = saver->state_tree;
    uint8_t end[END];
    struct bytes_writer writer = bytes_writer(end, sizeof end);

    saver->at = (uint64_t)lseek(saver->fd, 0, SEEK_END);
    if (saver->at == 0) put(saver, bytes_of(head, HEAD));
    saver->end = size_max == UINT64_MAX ? size_max : saver->at + size_max;
    const struct side root = save(saver, &state_tree->root, copy, 0);
    const bool complete = hash_equal(&root.hash, &state_tree->root.hash);

    /* The next step relies on these nodes without reading them, even after a power failure. */
    if (!complete) flush(saver);
    bytes_put(&writer, head, HEAD);
    put_side(&writer, &root);
    bytes_put_u64(&writer, !saver->copies ? state_tree->file.whole : complete ? saver->at : 0);
    put(saver, bytes_of(end, sizeof end));
    flush(saver);
    if (close(saver->fd) != 0) saver->err = TALLY_E_IO;
    return complete && saver->err == TALLY_OK;
}

static bool open_file(struct saver *saver, const char *path, bool copies, int flags)
{
    saver->path = path;
    saver->copies = copies;
    saver->fd = open(path, O_RDWR | O_CLOEXEC | flags, 0600);
    if (saver->fd < 0) saver->err = TALLY_E_IO;
    return saver->fd >= 0;
}

/* Copy the tree to `new_path`: all of it, or else one step. Returns true if it is complete. */
static bool rewrite(struct saver *saver, const char *new_path, bool in_steps)
{
    const uint64_t paced = (uint64_t)REWRITE_PACE * saver->state_tree->current_size;
    const uint64_t step = paced > REWRITE_STEP_MIN ? paced : REWRITE_STEP_MIN;
    struct state_tree *earlier = state_tree_open();
    uint64_t size = STATE_TREE_FILE_END;
    const bool resumes =
        in_steps && state_tree_load(earlier, new_path, &size) && earlier->file.whole == 0;
    const struct side copy = resumes ? earlier->root : (struct side){.node = NULL};

    state_tree_close(earlier);
    saver->copied = resumes ? size : 0;
    const bool complete = open_file(saver, new_path, true, resumes ? 0 : O_CREAT | O_TRUNC) &&
                          append(saver, &copy, in_steps ? step : UINT64_MAX);

    if (saver->err == TALLY_OK) saver->copied = saver->at;
    return complete;
}

static bool is_open(const struct state_tree_file *file, const char *path)
{
    struct stat open, named;

    return file->fd >= 0 && fstat(file->fd, &open) == 0 && stat(path, &named) == 0 &&
           open.st_dev == named.st_dev && open.st_ino == named.st_ino;
}

static bool name_new_file(const char *path, char ret_path[PATH_MAX])
{
    return snprintf(ret_path, PATH_MAX, "%s.new", path) < PATH_MAX;
}

enum tally_err state_tree_save(struct state_tree *state_tree, const char *path,
                               bool (*goes_on)(void *context), void *context,
                               uint64_t *ret_size, struct tally_diag *diag)
{
    const struct state_tree_file *file = &state_tree->file;
    const bool may_append = is_open(file, path);
    char new_path[PATH_MAX];

    if (!name_new_file(path, new_path)) return TALLY_E_IO;
    struct saver *saver = calloc(1, sizeof *saver);
    if (saver == NULL) return TALLY_E_NO_MEMORY;
    saver->state_tree = state_tree;
    saver->goes_on = goes_on;
    saver->context = context;
    /* If rewrites keep failing, the file must not grow without a limit. */
    const bool in_steps = may_append && file->size / 3 <= file->whole;
    const bool rewritten =
        (!may_append || file->size / 2 > file->whole) && rewrite(saver, new_path, in_steps);

    if (rewritten && rename(new_path, path) != 0) saver->err = TALLY_E_IO;
    if (!rewritten && saver->err == TALLY_OK && open_file(saver, path, false, 0))
        (void)append(saver, &(struct side){.node = NULL}, UINT64_MAX);
    const enum tally_err err = saver->err;

    *ret_size = saver->at;
    if (err != TALLY_OK) {
        tally_diag_set(diag, "cannot save the state tree to %s: %s", saver->path,
                       err == TALLY_E_IO ? strerror(errno)
                       : err == TALLY_E_BUSY
                           ? "interrupted because disk space is low or the node is stopping"
                           : "the file is damaged");
        if (err != TALLY_E_BUSY || saver->copied == 0 ||
            truncate(new_path, (off_t)saver->copied) != 0)
            (void)unlink(new_path);
    }
    free(saver);
    return err == TALLY_OK && rewritten ? file_sync_directory(path, diag) : err;
}

/* The file needs no trailer. Once it has tripled, the tree is copied to a new one. */
enum tally_err state_tree_spill(struct state_tree *state_tree, struct tally_diag *diag)
{
    const struct state_tree_file *file = &state_tree->file;
    struct saver *saver = calloc(1, sizeof *saver);

    if (saver == NULL) return TALLY_E_NO_MEMORY;
    struct state_tree *spilled = state_tree_open();

    saver->state_tree = state_tree;
    saver->end = UINT64_MAX;
    saver->copies = file->fd < 0 || file->size / 3 > file->whole;
    saver->fd = saver->copies ? scratch_file(scratch_disk_directory())
                              : fcntl(file->fd, F_DUPFD_CLOEXEC, 0);
    if (saver->fd >= 0) {
        saver->at = (uint64_t)lseek(saver->fd, 0, SEEK_END);
        put(saver, bytes_of(head, HEAD)); /* no node may have position 0 */
        spilled->root = save(saver, &state_tree->root, &(struct side){.node = NULL}, 0);
        spilled->root.node = NULL;
        flush(saver);
    }
    spilled->file = (struct state_tree_file){
        .fd = saver->fd, .size = saver->at, .whole = saver->copies ? saver->at : file->whole};
    const enum tally_err err =
        saver->fd >= 0 && saver->err == TALLY_OK
            ? TALLY_OK
            : scratch_failed(saver->err == TALLY_E_CORRUPT ? "it is damaged" : strerror(errno),
                             diag);

    if (err == TALLY_OK)
        state_tree_replace(state_tree, spilled);
    else
        state_tree_close(spilled);
    free(saver);
    return err;
}

void state_tree_cancel_rewrite(const char *path)
{
    char new_path[PATH_MAX];

    if (name_new_file(path, new_path)) (void)unlink(new_path);
}

void state_tree_remove(const char *path)
{
    (void)unlink(path);
    state_tree_cancel_rewrite(path);
}
