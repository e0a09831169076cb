/* proof_extra - Encodes and decodes the `extra` data of a proof file.
 *
 * It holds the leaf and the data needed to verify the leaf's signatures (ProofExtra in
 * proto/ledger.proto). Thread-safe. */
#ifndef RECORD_PROOF_EXTRA_H
#define RECORD_PROOF_EXTRA_H

#include <stdint.h>
#include <tally/err.h>
#include <tally/verify.h>

#include "base/arena.h"
#include "base/bytes.h"
#include "base/limits.h"
#include "crypto/pubkey.h"

enum {
    /* Enough for the largest record, all keys, the longest path, and their framing. */
    PROOF_EXTRA_SIZE_MAX = LIMIT_RECORD_SIZE + 8 * 1024,
    PROOF_EXTRA_PATH_MAX = 12, /* a batch has at most 4096 events */
    /* With state entries. In base64, and with an answer and a chain, this fills a response. */
    PROOF_EXTRA_STATUS_SIZE_MAX = 2816 * 1024,
    PROOF_EXTRA_SHOWN_MAX = 32768,
    /* The chain may add this much, with its framing, to either size. */
    PROOF_EXTRA_CHAIN_SIZE_MAX = 256 * 1024,
    PROOF_EXTRA_CHAIN_MAX = 128, /* links */
};
_Static_assert(1 << PROOF_EXTRA_PATH_MAX >= LIMIT_BLOCK_EVENTS, "the longest batch path");

/* A state entry in a status proof (see governance/state/shown.h). */
struct shown_entry {
    struct bytes key, part; /* part.data is NULL if the entry does not exist */
};

struct proof_extra {
    struct bytes record; /* the leaf */
    uint32_t public_keys_count, batch_path_count;
    const struct bytes *public_keys;     /* in the order of the leaf's signers */
    const struct tally_hash *batch_path; /* from the event to the batch root */
    /* For a StateRoot record: state entries as of that record, and their state tree proof. */
    const struct shown_entry *shown;
    uint32_t shown_count;
    struct bytes map_proof; /* formats/state_tree/state_tree_proof.h */
    /* For a recovery: the encoded extra data of each record that set the root keys. */
    const struct bytes *root_history;
    uint32_t root_history_count;
    /* The links that lead an older trust file to the checkpoint's signers, oldest first (see
     * formats/receipt/trust_chain.h). */
    const struct bytes *chain;
    uint32_t chain_count;
};

/* The status proofs that a verifier accepts. */
enum proof_limit {
    PROOF_LIMIT_FULL,  /* PROOF_EXTRA_STATUS_SIZE_MAX and PROOF_EXTRA_SHOWN_MAX */
    PROOF_LIMIT_SMALL, /* PROOF_EXTRA_SIZE_MAX and 2,048 entries, which most proofs keep */
};
/* Return the most bytes that an entry takes in the extra data, with its framing. */
size_t proof_extra_entry_size(const struct shown_entry *entry);
/* Check a status proof with `count` entries, which take `size` bytes together with their state
 * tree proof. Errors: TALLY_E_TOO_LARGE, with a message for the user of that verifier. */
TALLY_NODISCARD enum tally_err proof_extra_check_limit(enum proof_limit limit, uint32_t count,
                                                       size_t size, struct tally_diag *diag);

/* Return how many links at the end of a list fit into a chain. */
uint32_t proof_extra_chain_fits(const struct bytes *links, size_t count);
/* Encode into the arena; counts are within LIMIT_GENESIS_SIGNERS, PROOF_EXTRA_PATH_MAX and
 * PROOF_EXTRA_SHOWN_MAX (asserted). The data is NULL without memory. */
struct bytes proof_extra_encode(const struct proof_extra *extra, struct arena *arena);
/* Decode canonical bytes; the form only, nothing is verified.
 * Errors: TALLY_E_TOO_LARGE (over the limits above), TALLY_E_MALFORMED,
 * TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err proof_extra_decode(struct bytes bytes, struct arena *arena,
                                                  struct proof_extra *ret_extra,
                                                  struct tally_diag *diag);

#endif
