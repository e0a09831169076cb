/* state_tree - The state tree: a versioned sparse Merkle tree over key-value entries.
 *
 * Each leaf (struct state_tree_leaf) holds a key path and the hash of a value.
 * state_tree_proof.h defines the root hash and the proof format. Values can change, but leaves
 * are never removed.
 *
 * Updates copy the nodes on their paths, so the newest STATE_TREE_KEPT retained versions can
 * still be proven. A node is freed when no retained version uses it.
 *
 * A tree can be saved to a file. A loaded tree reads nodes on demand and checks each against
 * its parent's hash. Without the file, the caller must insert all leaves again. To
 * evict nodes from memory, pass an attached copy of the changes to state_tree_replace().
 *
 * Each leaf in memory takes about 90 bytes. Running out of memory ends the process. One
 * thread may modify the tree while any number of threads call state_tree_prove(). */
#ifndef STATE_TREE_STATE_TREE_H
#define STATE_TREE_STATE_TREE_H

#include <stddef.h>
#include <stdint.h>
#include <tally/err.h>

#include "formats/state_tree/state_tree_proof.h"

enum { STATE_TREE_KEPT = 32, STATE_TREE_KEPT_MIN = 4 };

struct state_tree;

struct state_tree *state_tree_open(void);
void state_tree_close(struct state_tree *state_tree); /* NULL is accepted */

/* Insert or update `leaves`, which are sorted in place. Duplicates must have the same value.
 * Returns false if the backing file is damaged; the tree is then unchanged, and later calls
 * fail too. */
TALLY_NODISCARD bool state_tree_put(struct state_tree *state_tree,
                                    struct state_tree_leaf *leaves, size_t count);
void state_tree_root(const struct state_tree *state_tree, struct tally_hash *ret_root);
/* Retain the current tree as version `number`. Numbers must increase. */
void state_tree_keep(struct state_tree *state_tree, uint64_t number);

/* Bytes of nodes in memory. */
struct state_tree_memory {
    size_t current;  /* of the current tree */
    size_t retained; /* used only by retained versions */
};
struct state_tree_memory
state_tree_memory(const struct state_tree *state_tree); /* thread-safe */
/* Drop the oldest versions until `retained` is at most `retained_max`, but keep the newest
 * STATE_TREE_KEPT_MIN. */
void state_tree_trim(struct state_tree *state_tree, size_t retained_max);
/* Continue with the nodes and the file of `other`, which must have the same root and no
 * retained versions, and close `other`. Retained versions keep the previous nodes and file. */
void state_tree_replace(struct state_tree *state_tree, struct state_tree *other);

/* Write to `writer` a proof that version `number` contains `leaves`, which must be sorted and
 * distinct and have the expected values. Errors:
 *   TALLY_E_NOT_FOUND  the version is not retained, or the file is damaged (state_tree_put()
 *                      then fails too)
 *   TALLY_E_MISMATCH   the version has a different value for one of the leaves
 *   TALLY_E_TOO_LARGE  the proof does not fit in the writer */
TALLY_NODISCARD enum tally_err state_tree_prove(struct state_tree *state_tree, uint64_t number,
                                                const struct state_tree_leaf *leaves,
                                                size_t count, struct bytes_writer *writer);

/* Save the current tree durably. If `path` is the file that state_tree_load() opened, only new
 * nodes are appended. Once the file has doubled in size, each save also copies a part of the
 * tree to PATH.new, which replaces the file when it is complete. The time of such a save
 * depends on the nodes in memory, not on the file's size. A file that has tripled is rewritten
 * at once. Other trees that have the file open are not affected.
 *   goes_on   called every few MiB; false cancels the save; may be NULL
 *   ret_size  the new file size, for state_tree_load()
 * Errors: TALLY_E_IO, TALLY_E_CORRUPT, TALLY_E_BUSY (cancelled), TALLY_E_NO_MEMORY. After an
 * error the file contains the trees that were saved before, or else the current tree. */
TALLY_NODISCARD enum tally_err state_tree_save(struct state_tree *state_tree, const char *path,
                                               bool (*goes_on)(void *context), void *context,
                                               uint64_t *ret_size, struct tally_diag *diag);
/* Move all nodes of the current tree from memory to an unlinked file in
 * scratch_disk_directory(), without syncing it. The tree must have no other kind of file.
 * Errors, which leave the tree unchanged: TALLY_E_IO, TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err state_tree_spill(struct state_tree *state_tree,
                                                struct tally_diag *diag);
/* Delete PATH.new, or both files, if they exist. No save may be in progress. */
void state_tree_cancel_rewrite(const char *path);
void state_tree_remove(const char *path);
/* Load into an empty `state_tree` the tree that was saved when the file had `*size` bytes. The
 * caller must check the root. Returns false if there is no such tree. */
enum { STATE_TREE_FILE_END = 0 }; /* replaced by the file's current size */
TALLY_NODISCARD bool state_tree_load(struct state_tree *state_tree, const char *path,
                                     uint64_t *size);

/* Start a generation, to which the next changes belong, and return it. The first one is 0. */
uint32_t state_tree_begin_generation(struct state_tree *state_tree);
/* Copy the nodes in memory that have changed since generation `since` began. Only the thread
 * that modifies the tree may call this. The caller owns the copy, and may pass it to another
 * thread. The copy can only be attached or closed. */
struct state_tree *state_tree_copy_changes(const struct state_tree *state_tree, uint32_t since);
/* Make `copy` a complete tree, which reads its other nodes from the tree that was saved in
 * `path` at `size`. Returns false if the saved tree cannot be read or lacks one of them; the
 * call may then be repeated. The saved tree must be a state that the original had between the
 * start of `since` and the copy, and not older than the one that the original reads from. */
TALLY_NODISCARD bool state_tree_attach(struct state_tree *copy, const char *path,
                                       uint64_t size);

#endif
