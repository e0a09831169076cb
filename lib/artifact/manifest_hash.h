/* manifest_hash - Computes the SHA-256 of many files in parallel, largest first.
 *
 * Thread-safe: no shared state. */
#ifndef ARTIFACT_MANIFEST_HASH_H
#define ARTIFACT_MANIFEST_HASH_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <tally/err.h>
#include <tally/manifest.h>

#include "base/bytes.h"
#include "crypto/digest.h"

enum { MANIFEST_THREADS_MAX = 32 };

/* A third-party file digest, which is verified while a manifest is being hashed.
 *
 * Each file is read once, whatever the digest algorithm, so a claim is compared with exactly
 * the data that the manifest entry covers. */
struct claim {
    const char *path; /* relative, as in the manifest */
    const struct digest_kind *kind;
    uint64_t piece_size;  /* bytes; 0: one digest of the whole file */
    struct bytes digests; /* the digests of its pieces, concatenated */
    bool holds;           /* set after reading: the digests match */
};

/* Claims sorted by path in raw byte order, without duplicates. */
struct claims {
    struct claim *items;
    size_t count;
};

struct file_pass;
struct manifest_hash;

/* A second reader of every file. `read` takes what it needs from the pass that hashes the file
 * (file_pass.h), so it sees exactly the bytes that the file's digest covers. It is called from
 * several threads at once, and returns TALLY_OK, TALLY_E_IO or TALLY_E_NO_MEMORY. Every field
 * may be NULL. */
struct manifest_reader {
    enum tally_err (*read)(void *context, const char *path, struct file_pass *pass);
    void *context;
    /* Called once, with the paths and sizes, before any file is read. It returns the reader
     * whose `read` is then used instead of this one's, or NULL for none. */
    const struct manifest_reader *(*begin)(void *context, const struct manifest_hash *how,
                                           const struct tally_manifest_file *files,
                                           size_t count);
    struct tally_stage *stage;   /* receives the bytes that are hashed */
    const struct claims *claims; /* are compared with those bytes */
};

struct manifest_hash {
    int root;                             /* from location_open_root() */
    const char *directory;                /* the location that it is the root of */
    const struct manifest_reader *reader; /* may be NULL */
    unsigned threads;                     /* 0: choose automatically */
    uint64_t size;                        /* estimated total bytes, for `progress` */
    tally_manifest_progress *progress;    /* may be NULL; called by the calling thread only */
    void *context;
};

/* Hash `count` > 0 files. On entry each has a path and a size, which sets the order of work. On
 * return each has the size and digest of the data read. If several files fail, the error is
 * that of the first in `files`, regardless of thread timing. Errors: TALLY_E_INVALID (not a
 * regular file), TALLY_E_IO, TALLY_E_MISMATCH (a file changed while it was being read),
 * TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err manifest_hash(const struct manifest_hash *how,
                                             struct tally_manifest_file *files, size_t count,
                                             struct tally_diag *diag);

#endif
