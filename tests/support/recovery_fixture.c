#include "support/recovery_fixture.h"

#include <string.h>

#include "base/assert.h"
#include "crypto/hash.h"
#include "formats/receipt/receipt.h"
#include "formats/record/batch.h"
#include "formats/record/record.h"
#include "formats/record/recovery_event.h"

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

struct bytes recovery_fixture_extra(struct bytes event, const struct sign_key *keys,
                                    uint32_t keys_count, struct arena *arena)
{
    const struct proof_extra extra = sign(event, 1, keys, keys_count, arena);

    return proof_extra_encode(&extra, arena);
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
