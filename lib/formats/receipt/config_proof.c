#include "formats/receipt/config_proof.h"

#include "base/fail.h"
#include "crypto/hash.h"
#include "formats/note/note.h"
#include "formats/note/tlogproof.h"
#include "formats/receipt/receipt.h"
#include "formats/record/record.h"

enum tally_err config_proof_read(struct bytes proof, struct arena *arena,
                                 struct config_proof *ret_content, struct tally_diag *diag)
{
    struct tlogproof parsed;
    struct checkpoint checkpoint;
    struct proof_extra extra;
    struct tally_hash leaf;
    struct record record;
    struct note note;

    if (proof.size > LIMIT_PROOF_FILE_SIZE)
        return fail(diag, TALLY_E_TOO_LARGE,
                    "the proof of a configuration is larger than %d bytes",
                    LIMIT_PROOF_FILE_SIZE);
    enum tally_err err = tlogproof_parse(proof.data, proof.size, &parsed, diag);

    if (err == TALLY_OK)
        err = note_parse(parsed.checkpoint.data, parsed.checkpoint.size, &note, diag);
    if (err == TALLY_OK) err = checkpoint_parse(note.text, &checkpoint, diag);
    if (err == TALLY_OK) err = receipt_read_extra(&parsed, arena, &extra, diag);
    if (err != TALLY_OK) return err;
    hash_leaf(extra.record.data, extra.record.size, &leaf);
    err = tally_verify_inclusion(&leaf, parsed.index, checkpoint.size, parsed.hashes,
                                 parsed.hashes_count, &checkpoint.root);
    if (err == TALLY_OK) err = record_decode(extra.record, arena, &record, diag);
    if (err != TALLY_OK) return err;
    if (record.kind != RECORD_CONFIG)
        return fail(diag, TALLY_E_MALFORMED,
                    "the proof's record is not a membership configuration");
    ret_content->index = parsed.index;
    ret_content->time_ms = record.time_ms;
    ret_content->encoded = record.config;
    ret_content->note = parsed.checkpoint;
    return ledger_config_decode(record.config, arena, &ret_content->config, diag);
}

enum tally_err config_proof_check(const struct trust *known, struct bytes proof,
                                  struct arena *arena, struct config_proof *content,
                                  struct tally_diag *diag)
{
    struct trust_checkpoint found;
    enum tally_err err = config_proof_read(proof, arena, content, diag);

    if (err == TALLY_OK)
        err = trust_check_later(known, content->note.data, content->note.size, &found, diag);
    return err;
}
