/* export_dir - Reads and writes an export directory: `checkpoint` and the files of tiles.h.
 *
 * The files are untrusted input, so their sizes are checked before anything is allocated.
 * Errors name the file. The functions are thread-safe and share no state. */
#ifndef LOG_EXPORT_DIR_H
#define LOG_EXPORT_DIR_H

#include <stdint.h>
#include <tally/err.h>
#include <tally/verify.h>

#include "auditor/log/tiles.h"
#include "base/arena.h"
#include "base/bytes.h"
#include "client/members.h"
#include "formats/note/export_checkpoint.h"

/* Reads the first `width` hashes of a tile, from a wider file if that of this width is missing.
 * Errors: TALLY_E_NOT_FOUND, TALLY_E_MALFORMED (the file
 * has the wrong size), TALLY_E_IO, TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err export_tile_read(const char *directory, uint32_t level,
                                                uint64_t index, uint32_t width,
                                                struct tally_hash *ret_hashes,
                                                struct tally_diag *diag);
/* Reads the `width` leaves of a bundle. The caller must free() *ret_data, into which the leaves
 * point. Errors: as for export_tile_read(). */
TALLY_NODISCARD enum tally_err export_bundle_read(const char *directory, uint64_t index,
                                                  uint32_t width, uint8_t **ret_data,
                                                  struct bytes *ret_leaves,
                                                  struct tally_diag *diag);

/* Writes the path of the proof at this position of the chain, which begins with 0. */
void export_link_name(uint32_t position, char ret_name[TILES_PATH_SIZE]);
/* Reads the proofs of the membership changes into the arena, up to the first that is
 * missing. */
struct links export_chain_read(const char *directory, struct arena *arena);
/* Writes those that are new or have changed, as export_file_write_synced() does. */
TALLY_NODISCARD enum tally_err export_chain_write(const char *directory, struct links links,
                                                  struct tally_diag *diag);

/* Creates the directory if it does not exist. Its parent must exist. Errors: TALLY_E_IO. */
TALLY_NODISCARD enum tally_err export_dir_make(const char *directory, struct tally_diag *diag);
/* Checks that every entry belongs to an export. Errors: TALLY_E_INVALID, TALLY_E_IO. */
TALLY_NODISCARD enum tally_err export_dir_check(const char *directory, struct tally_diag *diag);
/* Durably creates the parents of `path`, which begins with `directory`. Errors: TALLY_E_IO. */
TALLY_NODISCARD enum tally_err export_make_above(const char *directory, char *path,
                                                 struct tally_diag *diag);
/* Writes a file and creates its parent directories. Until export_dir_sync(), a power
 * failure may lose both this file and the one it replaced. Errors: TALLY_E_IO. */
TALLY_NODISCARD enum tally_err export_file_write(const char *directory, const char *path,
                                                 struct bytes data, struct tally_diag *diag);
/* Likewise, but replaces the file atomically and durably. */
TALLY_NODISCARD enum tally_err export_file_write_synced(const char *directory, const char *path,
                                                        struct bytes data,
                                                        struct tally_diag *diag);
/* Returns whether a file can be read and has exactly this content. */
bool export_file_equals(const char *directory, const char *name, struct bytes data);
/* Makes all written files durable. Errors: TALLY_E_IO, which a later call may not repeat. */
TALLY_NODISCARD enum tally_err export_dir_sync(const char *directory, struct tally_diag *diag);
/* Loads the last tiles of a tree of `size` leaves into a builder that can extend the tree.
 * It reads them at their width in a tree of `stored` leaves. Errors: as for
 * export_tile_read(). */
TALLY_NODISCARD enum tally_err export_resume(const char *directory, uint64_t size,
                                             uint64_t stored, struct tiles_builder *ret_builder,
                                             struct tally_diag *diag);

#endif
