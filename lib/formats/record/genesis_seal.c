/* genesis_seal: turn a fully signed genesis file into record 0 and block 1. */
#include <string.h>

#include "crypto/hash.h"
#include "crypto/vkey.h"
#include "formats/record/block.h"
#include "formats/record/genesis.h"

/* All log keys have the origin as their name, and a verifier finds a key by name and a
 * four-byte id: two members with one id could not be told apart. (Cosignature keys have their
 * members' names.) */
static enum tally_err check_log_ids(const struct genesis *genesis,
                                    const struct tally_hash *ledger_id, struct tally_diag *diag)
{
    struct vkey keys[LIMIT_MEMBERS];
    char origin[GENESIS_ORIGIN_SIZE];

    genesis_origin(genesis->event.genesis.name, ledger_id, origin);
    for (uint32_t i = 0; i < genesis->config.members_count; i++) {
        const struct ledger_member *member = &genesis->config.members[i];
        const enum tally_err err = vkey_make(origin, VKEY_ED25519, member->log_key, &keys[i]);

        if (err != TALLY_OK) return err;
        for (uint32_t k = 0; k < i; k++) {
            if (keys[k].id != keys[i].id) continue;
            tally_diag_set(diag,
                           "the log keys of %s and %s have the same key id; generate a new key "
                           "for one of them",
                           genesis->config.members[k].name, member->name);
            return TALLY_E_CONFLICT;
        }
    }
    return TALLY_OK;
}

static struct bytes genesis_block(const struct genesis *genesis, struct bytes record,
                                  struct arena *arena)
{
    struct block_header header = {
        .kind = BLOCK_GENESIS,
        .index = 1,
        .time_ms = genesis->time_ms,
        .body_size = (uint32_t)record.size,
    };
    uint8_t *block = arena_alloc(arena, BLOCK_HEADER_SIZE + record.size);

    if (block == NULL) return (struct bytes){0};
    hash_sha256(record.data, record.size, &header.body_hash);
    block_header_encode(&header, block);
    memcpy(block + BLOCK_HEADER_SIZE, record.data, record.size);
    return bytes_of(block, BLOCK_HEADER_SIZE + record.size);
}

enum tally_err genesis_seal(const struct genesis *genesis, struct arena *arena,
                            struct bytes *ret_record, struct tally_hash *ret_ledger_id,
                            struct bytes *ret_block, struct tally_diag *diag)
{
    struct record record = {.time_ms = genesis->time_ms, .kind = RECORD_EVENT};
    uint32_t missing[LIMIT_GENESIS_SIGNERS];
    const uint32_t missing_count = genesis_missing(genesis, missing);
    struct tally_hash ledger_id;
    struct bytes bytes, block;
    enum tally_err err;

    if (missing_count > 0) {
        tally_diag_set(diag, "%u of %u root signatures are missing", (unsigned)missing_count,
                       (unsigned)genesis->event.genesis.root_keys_count);
        return TALLY_E_SIGNERS;
    }
    record.event.event = genesis->event_bytes;
    record.event.decision.allowed = true;
    record.event.signers_count = genesis->signers_count;
    for (uint32_t i = 0; i < genesis->signers_count; i++)
        record.event.signers[i] = batch_signer_record(&genesis->signers[i], 1, 0);
    bytes = record_encode(&record, arena);
    block = bytes.data == NULL ? bytes : genesis_block(genesis, bytes, arena);
    if (block.data == NULL) return TALLY_E_NO_MEMORY;
    hash_leaf(bytes.data, bytes.size, &ledger_id);
    err = check_log_ids(genesis, &ledger_id, diag);
    if (err != TALLY_OK) return err;
    *ret_record = bytes;
    *ret_block = block;
    *ret_ledger_id = ledger_id;
    return TALLY_OK;
}
