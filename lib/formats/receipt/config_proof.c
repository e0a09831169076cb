#include "formats/receipt/config_proof.h"

#include "crypto/hash.h"
#include "formats/note/tlogproof.h"
#include "formats/record/proof_extra.h"
#include "formats/record/record.h"

/* Extract the record from a proof file, and verify its inclusion under this checkpoint. */
static enum tally_err take_record(const struct tlogproof *proof,
                                  const struct checkpoint *checkpoint, struct arena *arena,
                                  struct record *ret_record, struct tally_diag *diag)
{
    const size_t size = tlogproof_extra_size(proof);
    uint8_t *bytes = size > PROOF_EXTRA_SIZE_MAX ? NULL : arena_alloc(arena, size + 1);
    struct proof_extra extra;
    struct tally_hash leaf;

    if (bytes == NULL)
        return size > PROOF_EXTRA_SIZE_MAX ? TALLY_E_MALFORMED : TALLY_E_NO_MEMORY;
    tlogproof_extra(proof, bytes);
    enum tally_err err = proof_extra_decode(bytes_of(bytes, size), arena, &extra, diag);
    if (err != TALLY_OK) return err;
    hash_leaf(extra.record.data, extra.record.size, &leaf);
    err = tally_verify_inclusion(&leaf, proof->index, checkpoint->size, proof->hashes,
                                 proof->hashes_count, &checkpoint->root);
    return err == TALLY_OK ? record_decode(extra.record, arena, ret_record, diag) : err;
}

enum tally_err config_proof_check(const struct trust *known, struct bytes proof,
                                  struct arena *arena, struct bytes *ret_encoded,
                                  struct ledger_config *ret_config, struct tally_diag *diag)
{
    struct tlogproof *parsed = arena_alloc(arena, sizeof *parsed);
    struct trust_checkpoint found;
    struct record record;
    enum tally_err err;

    if (parsed == NULL) return TALLY_E_NO_MEMORY;
    err = tlogproof_parse(proof.data, proof.size, parsed, diag);
    if (err == TALLY_OK)
        err = trust_check_later(known, parsed->checkpoint.data, parsed->checkpoint.size, &found,
                                diag);
    if (err == TALLY_OK) err = take_record(parsed, &found.checkpoint, arena, &record, diag);
    if (err != TALLY_OK) return err;
    if (record.kind != RECORD_CONFIG) {
        tally_diag_set(diag, "the proof's record is not a membership configuration");
        return TALLY_E_MALFORMED;
    }
    *ret_encoded = record.config;
    return ledger_config_decode(record.config, arena, ret_config, diag);
}
