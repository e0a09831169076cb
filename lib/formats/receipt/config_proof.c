#include "formats/receipt/config_proof.h"

#include "base/fail.h"
#include "crypto/hash.h"
#include "formats/note/note.h"
#include "formats/note/tlogproof.h"
#include "formats/receipt/receipt.h"
#include "formats/record/record.h"

/* Extract the record from a proof file, and verify its inclusion under this checkpoint. */
static enum tally_err take_record(const struct tlogproof *proof,
                                  const struct checkpoint *checkpoint, struct arena *arena,
                                  struct record *ret_record, struct tally_diag *diag)
{
    struct proof_extra extra;
    struct tally_hash leaf;
    enum tally_err err = receipt_read_extra(proof, arena, &extra, diag);

    if (err != TALLY_OK) return err;
    hash_leaf(extra.record.data, extra.record.size, &leaf);
    err = tally_verify_inclusion(&leaf, proof->index, checkpoint->size, proof->hashes,
                                 proof->hashes_count, &checkpoint->root);
    return err == TALLY_OK ? record_decode(extra.record, arena, ret_record, diag) : err;
}

enum tally_err config_proof_read(struct bytes proof, struct arena *arena,
                                 struct config_proof *ret_content, struct tally_diag *diag)
{
    struct tlogproof *parsed = arena_alloc(arena, sizeof *parsed);
    struct checkpoint checkpoint;
    struct record record;
    struct note note;
    enum tally_err err;

    if (parsed == NULL) return TALLY_E_NO_MEMORY;
    err = tlogproof_parse(proof.data, proof.size, parsed, diag);
    if (err == TALLY_OK)
        err = note_parse(parsed->checkpoint.data, parsed->checkpoint.size, &note, diag);
    if (err == TALLY_OK) err = checkpoint_parse(note.text, &checkpoint, diag);
    if (err == TALLY_OK) err = take_record(parsed, &checkpoint, arena, &record, diag);
    if (err != TALLY_OK) return err;
    if (record.kind != RECORD_CONFIG)
        return fail(diag, TALLY_E_MALFORMED,
                    "the proof's record is not a membership configuration");
    ret_content->index = parsed->index;
    ret_content->time_ms = record.time_ms;
    ret_content->encoded = record.config;
    ret_content->note = parsed->checkpoint;
    return ledger_config_decode(record.config, arena, &ret_content->config, diag);
}

enum tally_err config_proof_check(const struct trust *known, struct bytes proof,
                                  struct arena *arena, struct bytes *ret_encoded,
                                  struct ledger_config *ret_config, struct tally_diag *diag)
{
    struct config_proof *content = arena_alloc(arena, sizeof *content);
    struct trust_checkpoint found;
    enum tally_err err =
        content == NULL ? TALLY_E_NO_MEMORY : config_proof_read(proof, arena, content, diag);

    if (err == TALLY_OK)
        err = trust_check_later(known, content->note.data, content->note.size, &found, diag);
    if (err != TALLY_OK) return err;
    *ret_encoded = content->encoded;
    *ret_config = content->config;
    return TALLY_OK;
}
