#include "support/recovery_fixture.h"

#include <stdio.h>
#include <string.h>

#include "base/assert.h"
#include "crypto/hash.h"
#include "formats/event/draft.h"
#include "formats/receipt/receipt.h"
#include "formats/record/batch.h"
#include "formats/record/genesis.h"
#include "formats/record/record.h"
#include "formats/record/recovered_genesis.h"
#include "support/pair_signer.h"

static struct proof_extra sign(struct bytes encoded, uint64_t index,
                               const struct sign_key *keys, uint32_t keys_count,
                               struct arena *arena)
{
    struct bytes *public_keys = arena_zalloc(arena, LIMIT_GENESIS_SIGNERS, sizeof *public_keys);
    struct record record = {.index = index, .time_ms = 1, .kind = RECORD_EVENT};
    struct event event;
    const enum tally_err err = event_decode(encoded, arena, &event, NULL);

    ASSERT(err == TALLY_OK && public_keys != NULL);
    record.event.event = encoded;
    record.event.decision.allowed = true;
    record.event.signers_count = event.signers_count;
    for (uint32_t k = 0; k < keys_count; k++) {
        struct batch_signer signer;

        batch_sign(&encoded, 1, &event.ledger_id, MEANING_AUTHOR, &keys[k], &signer);
        for (uint32_t i = 0; i < event.signers_count; i++) {
            if (!hash_equal(&signer.key_id, &event.signers[i].key_id)) continue;
            record.event.signers[i] = (struct record_signer){
                .key_id = signer.key_id, .meaning = MEANING_AUTHOR, .batch_size = 1};
            memcpy(record.event.signers[i].signature, signer.signature, SIGN_SIGNATURE_BYTES);
            public_keys[i] = signer.public_key;
        }
    }
    return (struct proof_extra){.record = record_encode(&record, arena),
                                .public_keys_count = event.signers_count,
                                .public_keys = public_keys};
}

static struct bytes history_entry(struct bytes event, const struct sign_key *keys,
                                  uint32_t keys_count, struct arena *arena)
{
    const struct proof_extra extra = sign(event, 1, keys, keys_count, arena);

    return proof_extra_encode(&extra, arena);
}

struct bytes recovery_fixture_genesis(struct fixture *fixture, struct tally_hash *ret_hash)
{
    struct genesis decoded;
    const enum tally_err err =
        genesis_decode(fixture->genesis_file, fixture->arena, &decoded, NULL);

    ASSERT(err == TALLY_OK);
    *ret_hash = decoded.event.hash;
    return history_entry(decoded.event_bytes, &fixture->root, 1, fixture->arena);
}

struct bytes recovery_fixture_rotation(struct fixture *fixture, const struct sign_key *by,
                                       const struct sign_key *to, struct tally_hash *previous)
{
    const struct sign_key both[] = {*by, *to};
    struct tally_signer signers[2] = {0};
    const struct draft_fill fill = {.ledger_id = &fixture->ledger_id,
                                    .signers = signers,
                                    .signers_count = 2,
                                    .time_ms = FIXTURE_TIME_MS};
    char text[512], key[65], hash[65];
    struct bytes event;

    for (size_t i = 0; i < 2; i++) signers[i].public_key = both[i].public_key;
    bytes_hex(to->public_key, 32, key);
    bytes_hex(previous->bytes, 32, hash);
    (void)snprintf(text, sizeof text,
                   "{\"subject\": \"ledger/test\", \"actor\": \"\", \"root_rotated\": "
                   "{\"root_keys\": [\"%s\"], \"root_threshold\": 1, \"previous\": \"%s\"}}",
                   key, hash);
    const enum tally_err err =
        draft_text_encode(bytes_of(text, strlen(text)), &fill, fixture->arena, &event, NULL);

    ASSERT(err == TALLY_OK);
    event_hash(event, previous);
    return history_entry(event, both, 2, fixture->arena);
}

struct bytes recovery_fixture_proof(const struct recovery_fixture *fixture, struct arena *arena)
{
    static const char checkpoint[] = "placeholder\n\n";
    uint8_t roots[LIMIT_GENESIS_SIGNERS][SIGN_PUBLIC_BYTES];
    struct tally_hash ids[LIMIT_GENESIS_SIGNERS];
    const struct recovery_spec spec = {.ledger_id = fixture->ledger_id,
                                       .name = "test",
                                       .size = fixture->size,
                                       .time_ms = fixture->time_ms,
                                       .root = fixture->root,
                                       .config = fixture->config,
                                       .roots_threshold = fixture->threshold,
                                       .roots_count = fixture->roots_count,
                                       .roots = (const uint8_t(*)[SIGN_PUBLIC_BYTES])roots,
                                       .signers_count = fixture->threshold,
                                       .signers = ids};
    struct receipt_parts parts = {.index = fixture->size,
                                  .checkpoint = bytes_of(checkpoint, sizeof checkpoint - 1)};
    struct bytes file = {0};

    for (uint32_t i = 0; i < fixture->roots_count; i++) {
        memcpy(roots[i], fixture->roots[i].public_key, SIGN_PUBLIC_BYTES);
        sign_key_id(roots[i], &ids[i]);
    }
    parts.extra = sign(recovery_event_encode(&spec, arena), fixture->size, fixture->roots,
                       fixture->roots_count, arena);
    parts.extra.root_history = fixture->history;
    parts.extra.root_history_count = fixture->history_count;
    const enum tally_err err = receipt_format(&parts, arena, &file);
    ASSERT(err == TALLY_OK);
    return file;
}
