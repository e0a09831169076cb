/* attest - Parses an attestation: its kind, its signed content and the files that it names.
 *
 * OpenSSF Model Signing, in-toto and SLSA statements (bare or in a DSSE envelope), CycloneDX
 * and SPDX are recognised by content. Documents of other kinds are only hashed. Thread-safe: no
 * shared state. */
#ifndef ARTIFACT_ATTEST_H
#define ARTIFACT_ATTEST_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <tally/err.h>
#include <tally/verify.h>

#include "artifact/statements/dsse.h"
#include "artifact/statements/statement.h"
#include "base/arena.h"
#include "base/bytes.h"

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

#endif
