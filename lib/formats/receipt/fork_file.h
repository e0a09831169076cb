/* fork_file - Parses and writes the `tally-fork v1` file (docs/reference/formats.md, "Fork
 * proofs").
 *
 * Nothing is verified here; fork_proof.h does that. Thread-safe. */
#ifndef RECEIPT_FORK_FILE_H
#define RECEIPT_FORK_FILE_H

#include <stdbool.h>
#include <stdint.h>
#include <tally/err.h>
#include <tally/verify.h>

#include "base/arena.h"
#include "base/bytes.h"
#include "formats/merkle/merkle.h"

enum { FORK_FIRST, FORK_SECOND, FORK_SIDES };

/* What the file says about one of the two histories. */
struct fork_side {
    struct bytes note;
    const struct bytes *links; /* proofs of membership changes (trust_chain.h), oldest first */
    uint32_t links_count;      /* at most PROOF_EXTRA_CHAIN_MAX */
    struct tally_hash leaf;    /* with a divergence: the leaf hash at that index */
    struct merkle_proof path;  /* and its inclusion path under the note */
};

struct fork_file {
    struct fork_side sides[FORK_SIDES]; /* the first note's tree is not the larger one */
    struct tally_hash prefix;           /* root of the second tree at the size of the first */
    struct merkle_proof consistency;    /* from `prefix` to the second note's root */
    /* Only for histories that a recovery separates. `record.size` is 0 otherwise. */
    uint64_t divergence; /* index of the first record that differs */
    struct bytes record; /* the record at that index in the more recently recovered history */
};

/* Does the data begin as a fork proof of any version does? */
bool fork_file_is(struct bytes data);
/* Parse a file into the arena. Errors: TALLY_E_MALFORMED (also above LIMIT_PROOF_FILE_SIZE),
 * TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err fork_file_parse(struct bytes data, struct arena *arena,
                                               struct fork_file *ret_file,
                                               struct tally_diag *diag);
/* Write a file into the arena. Errors: TALLY_E_TOO_LARGE, TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err fork_file_format(const struct fork_file *file,
                                                struct arena *arena, struct bytes *ret_data);

#endif
