/* map - a tree of hashes over places with values, so that one hash stands for all of them.
 *
 * What it is    Of each value it has the hash (struct map_leaf); map_proof.h says how the root
 *               comes from them, and what a proof is.
 * In a file     A later map can read a tree from a file: each part when it needs it, checked by
 *               the hash that it knows. Without the file, put all leaves again.
 * Versions      A change makes new nodes along its paths and leaves the others as they are, so
 *               that proofs about the newest MAP_KEPT trees that were kept can still be made.
 *               Nodes that no such tree has any more are freed.
 * Never does    take a leaf away: values change, and never cease.
 * Memory        some 90 bytes for each leaf that is not in the file alone. Running out of it
 *               stops the process.
 * Threads       One changes it; map_prove may be called beside that, by any. */
#ifndef MAP_MAP_H
#define MAP_MAP_H

#include <stddef.h>
#include <stdint.h>
#include <tally/err.h>

#include "map/map_proof.h"

enum { MAP_KEPT = 32 };

struct map;

struct map *map_open(void);
void map_close(struct map *map); /* NULL is accepted */

/* These leaves have these values from now on. They are sorted in place; one that is there
 * several times has the same value each time. False: the file is damaged; nothing changed, and
 * nothing will. */
TALLY_NODISCARD bool map_put(struct map *map, struct map_leaf *leaves, size_t count);
void map_root(const struct map *map, struct tally_hash *ret_root);
/* Keep the tree as it is now, by a number that grows. */
void map_keep(struct map *map, uint64_t number);

/* Prove what the tree of that number has in the places of `leaves`, which are ascending and
 * each once, with the values that it should have.
 *   writer              gets the proof
 *   TALLY_E_NOT_FOUND   the tree of that number is not kept (any more), or the file is damaged:
 *                       map_put() will say so, too
 *   TALLY_E_MISMATCH    it has another value somewhere: what to prove changed meanwhile
 *   TALLY_E_TOO_LARGE   the writer has no room */
TALLY_NODISCARD enum tally_err map_prove(struct map *map, uint64_t number,
                                         const struct map_leaf *leaves, size_t count,
                                         struct bytes_writer *writer);

/* Keep the tree as it is now in a file, durably. The one that map_load() opened gets what is
 * new, and is written anew when most of it is old. A map that has the file open is not
 * disturbed.
 *   goes_on   is asked every few MiB; may be NULL
 *   ret_size  of the file, for map_load()
 * Errors: TALLY_E_IO, TALLY_E_CORRUPT, TALLY_E_BUSY (it was not to go on), TALLY_E_NO_MEMORY;
 * the file then has the trees that it had. */
TALLY_NODISCARD enum tally_err map_save(struct map *map, const char *path,
                                        bool (*goes_on)(void *context), void *context,
                                        uint64_t *ret_size, struct tally_diag *diag);
/* An empty map gets the tree with which the file had this size. Whether that is the right one
 * its root says. False: there is none. */
enum { MAP_FILE_END = 0 }; /* becomes the size that it has now */
TALLY_NODISCARD bool map_load(struct map *map, const char *path, uint64_t *size);

#endif
