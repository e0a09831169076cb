/* attest - Parses an attestation: its kind, its signed content and the files that it names. It
 * also compares those files with a directory.
 *
 * OpenSSF Model Signing, in-toto and SLSA statements (bare or in a DSSE envelope), CycloneDX
 * and SPDX are recognised by content. Documents of other kinds are only hashed. Thread-safe: no
 * shared state. */
#ifndef STATEMENTS_ATTEST_H
#define STATEMENTS_ATTEST_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <tally/err.h>
#include <tally/manifest.h>
#include <tally/verify.h>

#include "artifact/manifest_hash.h"
#include "artifact/statements/dsse.h"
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

enum { ATTEST_SIZE_MAX = 128 * 1024 * 1024 }; /* the same limit as cosign's */

/* The values of AttestationKind in event.proto. */
enum attest_kind {
    ATTEST_UNKNOWN,
    ATTEST_OMS,
    ATTEST_IN_TOTO,
    ATTEST_SLSA,
    ATTEST_CYCLONEDX,
    ATTEST_SPDX,
    ATTEST_MODEL_CARD,
    ATTEST_DATA_SHEET,
    ATTEST_ANNEX_IV,
    ATTEST_DPIA,
    ATTEST_FRIA,
    ATTEST_CONFORMITY,
    ATTEST_DATA_QUALITY,
    ATTEST_KINDS,
};

/* Texts live in the arena. */
struct attest_view {
    enum attest_kind kind;    /* ATTEST_UNKNOWN if the content is not recognised */
    struct tally_hash digest; /* of the whole document */
    bool has_envelope;        /* if false, nothing is signed */
    struct dsse_envelope envelope;
    struct statement statement; /* predicate "" and no files if it is not a statement */
};

/* Parse a document of at most ATTEST_SIZE_MAX bytes. Unrecognised content is accepted as
 * ATTEST_UNKNOWN. Errors, with the reason in the diag: TALLY_E_MALFORMED (an invalid bundle,
 * envelope or statement, several of them in one document, or an inconsistent statement),
 * TALLY_E_TOO_LARGE, TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err attest_read(struct bytes document, struct arena *arena,
                                           struct attest_view *ret_view,
                                           struct tally_diag *diag);

/* Return the short name ("model-card") or the name in event.proto
 * ("ATTESTATION_KIND_MODEL_CARD"). Both are static. */
const char *attest_kind_word(enum attest_kind kind);
const char *attest_kind_name(enum attest_kind kind);
/* Returns ATTEST_UNKNOWN for an unknown word. */
enum attest_kind attest_kind_of(const char *word);
/* The kinds whose documents are statements, which can be signed. */
bool attest_kind_signs(enum attest_kind kind);

/* ---- compare --------------------------------------------------------------------------- */

/* Compares a statement with the files of a directory.
 *
 * A model signature identifies files by path and must list all files of the model. Other
 * statements identify their subjects by digest (in-toto, statement.md), because the names may
 * be those of build outputs and some subjects may be stored elsewhere. Thread-safe: no shared
 * state. */

enum compare_match {
    COMPARE_MATCHES,
    COMPARE_DIFFERS,
    COMPARE_MISSING,
    COMPARE_NOT_COMPARED, /* Tally does not support the digest algorithm */
    COMPARE_NO_PART,      /* a leftover (leftovers.h), which manifests ignore */
    COMPARE_KINDS
};

/* Does the statement describe the directory? */
enum compare_answer {
    COMPARE_SAME,   /* all named files, or all files present, match */
    COMPARE_OTHER,  /* a file differs, is missing, or is left out of a model signature */
    COMPARE_UNSURE, /* Tally does not support the digest algorithm */
};

struct compared {
    enum compare_answer answer;
    const enum compare_match *matches; /* indexed like statement.files */
    uint32_t counts[COMPARE_KINDS];    /* by enum compare_match */
    const bool *named;                 /* indexed like manifest->files */
    size_t unnamed;                    /* files that the statement does not name */
    size_t unsigned_count;             /* those of them that a model signature should cover */
};

/* Compare. `manifest` must have been read with the statement's claims. Errors:
 * TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err compare_directory(const struct attest_view *view,
                                                 const struct tally_manifest *manifest,
                                                 struct arena *arena,
                                                 struct compared *ret_compared);

/* Part of a record's field `verifier` if a public key was trusted, so that the certificate of
 * the document's first signature was not verified. */
#define ATTEST_BY_KEY "-by-key"

/* Does a list of files with their SHA-256, such as a registration's, show that the statement
 * is about other files? Digests that need the files' content are ignored. Errors:
 * TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err compare_list(const struct attest_view *view,
                                            const struct tally_manifest *list,
                                            struct arena *arena, bool *ret_is_other);
/* Compute the alias "weights" (artifact/weights.h) of the model that a model signature covers.
 * Returns false if the signature does not determine it, or without memory. */
bool compare_weights_name(const struct attest_view *view, struct arena *arena,
                          struct tally_hash *ret_name);

#endif
