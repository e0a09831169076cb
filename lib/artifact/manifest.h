/* manifest - Computes manifests, with options that the public API does not offer.
 *
 * The result does not depend on the number of threads. Each thread uses one read buffer.
 * Thread-safe: no shared state. */
#ifndef ARTIFACT_MANIFEST_H
#define ARTIFACT_MANIFEST_H

#include <stdbool.h>
#include <tally/manifest.h>

#include "artifact/manifest_hash.h"
#include "base/os/disk.h"

enum { MANIFEST_PATH_MAX = 4096 }; /* bytes */
enum { MANIFEST_DEPTH_MAX = 64 };  /* slashes in the path of a folder */

struct manifest_options {
    struct manifest_hash how;           /* without `root` and `size` */
    bool whole;                         /* include leftovers, as tally_manifest_read() does */
    const struct tally_manifest *copy;  /* for manifest_copy_ignores(), or NULL */
    const struct tally_manifest *known; /* digests that were just read there, or NULL */
    const char *only;                   /* the one file of the folder that is read, or NULL */
    /* Unless it is 0, a file of more bytes gets no digest, and the root has no meaning. */
    uint64_t hashed_size_max;
    bool only_lists; /* no file gets a digest, and the root is zero */
};

/* As tally_manifest_read_model(), for options->how.directory. */
TALLY_NODISCARD enum tally_err manifest_read(const struct manifest_options *options,
                                             struct tally_manifest *ret_manifest,
                                             struct tally_diag *diag);

/* As tally_manifest_read_model(), with a second reader of every file; it may be NULL. */
TALLY_NODISCARD enum tally_err manifest_read_with(const char *directory,
                                                  const struct manifest_reader *reader,
                                                  tally_manifest_progress *progress,
                                                  void *context,
                                                  struct tally_manifest *ret_manifest,
                                                  struct tally_diag *diag);

/* What differs after a write to a file, or its replacement. */
struct file_stamp {
    uint64_t inode, size;
    int64_t changed_ns, modified_ns;
};
/* Returns the stamps of the files from before they were hashed, in their order. NULL: the
 * manifest does not come from manifest_read(). */
const struct file_stamp *manifest_stamps(const struct tally_manifest *manifest);
/* Did manifest_read() read this manifest from another location? */
bool manifest_is_from_elsewhere(const struct tally_manifest *manifest, const char *location);
/* Copies a manifest into the arena, without its stamps and attached bytes. The copy is never
 * passed to tally_manifest_free(). Errors: TALLY_E_NO_MEMORY. */
struct arena;
TALLY_NODISCARD enum tally_err manifest_keep(const struct tally_manifest *manifest,
                                             struct arena *arena,
                                             struct tally_manifest *ret_copy);

/* Gives a manifest from manifest_read() `size` zeroed bytes, which are freed with it. Only
 * gate/check/kept.c does so, before other threads see the manifest. NULL: no memory. */
void *manifest_attach(struct tally_manifest *manifest, size_t size);
/* Those bytes, or NULL if the manifest has none. */
void *manifest_attachment(const struct tally_manifest *manifest);
/* Copies those bytes, which no other thread may be using, to a copy of the manifest that lives
 * in `arena` and is never passed to tally_manifest_free(). Without memory, it gets none. */
void manifest_copy_attachment(const struct tally_manifest *from, struct arena *arena,
                              struct tally_manifest *to);

/* The file with this path, or NULL. */
const struct tally_manifest_file *manifest_find(const struct tally_manifest *manifest,
                                                const char *path);

/* The beginning of the name of a file that marks a copy as unfinished. */
#define MANIFEST_MARKER ".tally-unfinished-copy"
/* Is this top-level entry a marker or lost+found, and not a part of `original`? */
bool manifest_copy_ignores(const struct tally_manifest *original, const char *name);

/* Creates the folders that lead to a file below the open directory `to`. False: see errno. */
bool manifest_make_parents(int to, const char *path);
/* Creates the empty folders of `directory` in its copy `to`, as tally_manifest_copy() does.
 * Errors: TALLY_E_IO, TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err manifest_copy_empty_folders(const char *directory,
                                                           const char *to,
                                                           struct tally_diag *diag);

/* Build the manifest of a model from a list of its files, as tally_manifest_read_model() would
 * from the folder. The function sorts `files` and removes the leftovers; the manifest borrows
 * the list. No file is read. Errors: TALLY_E_INVALID (no folder can have these paths and sizes,
 * or it would be empty). */
TALLY_NODISCARD enum tally_err manifest_of_list(struct tally_manifest_file *files, size_t count,
                                                struct tally_manifest *ret_manifest,
                                                struct tally_diag *diag);

/* The root of the tree over `count` files in the order of their paths. */
void manifest_root(const struct tally_manifest_file *files, size_t count,
                   struct tally_hash *ret_root);

/* Is `path` a regular file, or a link to one? If so, write the path of its directory. */
bool manifest_is_file(const char *path, char ret_directory[DISK_PATH_MAX]);

#endif
