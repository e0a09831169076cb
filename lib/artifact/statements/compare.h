/* compare - Compares a statement with the files of a directory.
 *
 * A model signature identifies files by path and must list all files of the model. Other
 * statements identify their subjects by digest (in-toto, statement.md), because the names may
 * be those of build outputs and some subjects may be stored elsewhere. Thread-safe: no shared
 * state. */
#ifndef ARTIFACT_COMPARE_H
#define ARTIFACT_COMPARE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <tally/err.h>
#include <tally/manifest.h>

#include "artifact/statements/attest.h"
#include "base/arena.h"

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

#endif
