/* claim - Verifies third-party file digests while a manifest is being hashed.
 *
 * Each file is read once, whatever the digest algorithm, so a claim is compared with exactly
 * the data that the manifest entry covers. */
#ifndef ARTIFACT_CLAIM_H
#define ARTIFACT_CLAIM_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/bytes.h"
#include "crypto/digest.h"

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

/* The state of checking one file. It belongs to the thread that reads the file. */
struct claim_check {
    struct claim *claim; /* NULL if there is no claim, or it has already failed */
    struct digest *digest;
    uint64_t left; /* bytes remaining in the current piece */
    size_t at;     /* bytes of the claimed digests matched so far */
};

/* Start checking the file at `path`. Returns false if out of memory. `claims` may be NULL. */
bool claim_begin(const struct claims *claims, const char *path, struct claim_check *ret_check);
void claim_update(struct claim_check *check, const uint8_t *data, size_t size);
/* Finish a check; call it after every claim_begin(). If `complete`, the whole file was read,
 * and the claim's `holds` is set. */
void claim_end(struct claim_check *check, bool complete);

#endif
