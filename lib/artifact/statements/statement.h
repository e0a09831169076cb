/* statement - Parses the files and digests that an in-toto statement lists.
 *
 * A model signature (OpenSSF Model Signing, all versions) lists the files of one model. Any
 * other statement has subjects, which need not be files. Thread-safe: no shared state. */
#ifndef ARTIFACT_STATEMENT_H
#define ARTIFACT_STATEMENT_H

#include <stdbool.h>
#include <stdint.h>
#include <tally/err.h>
#include <tally/verify.h>

#include "artifact/claim.h"
#include "base/arena.h"
#include "base/bytes.h"

enum { STATEMENT_FILES_MAX = 1024 * 1024 };

struct statement_file {
    const char *name;      /* as written, without a leading "./"; may be "" */
    const char *algorithm; /* the digest algorithm, as written */
    bool is_sha256;        /* `sha256` holds the digest of the whole file */
    struct tally_hash sha256;
    const struct claim *claim; /* any other digest; NULL if none can be compared */
    uint64_t size;             /* in bytes, of a file in pieces */
};

/* Texts live in the arena. */
struct statement {
    const char *predicate; /* its type */
    bool is_model;         /* a model signature: no file may be missing or left out */
    bool in_pieces;        /* its digests are of pieces of files: an empty file has none */
    uint32_t files_count;  /* at least 1 */
    const struct statement_file *files; /* sorted by name */
    struct claims claims;               /* for manifest_read(), before they are compared */
    uint32_t ignored_count;
    const char *const *ignored; /* paths and subtrees that the signer excluded */
};

/* Is this the _type of a statement? */
bool statement_is(const char *type);
/* Parse a statement. Errors, with the reason in the diag: TALLY_E_MALFORMED (not a statement,
 * or inconsistent), TALLY_E_TOO_LARGE, TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err statement_read(struct bytes json, struct arena *arena,
                                              struct statement *ret_statement,
                                              struct tally_diag *diag);

#endif
