/* Any bytes as a block, a batch, a record and a passkey's client data: no crash, and what
 * decodes encodes to itself. */
#include <jansson.h>
#include <stdint.h>
#include <string.h>

#include "base/assert.h"
#include "base/text/json_scan.h"
#include "crypto/webauthn.h"
#include "formats/record/batch.h"
#include "formats/record/block.h"
#include "formats/record/record.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void try_block(struct bytes bytes, struct arena *arena)
{
    uint8_t encoded[BLOCK_HEADER_SIZE];
    const struct bytes *batches = NULL;
    struct block_header header;
    uint32_t count = 0;

    if (block_header_decode(bytes, &header, NULL) != TALLY_OK) return;
    block_header_encode(&header, encoded);
    ASSERT(memcmp(encoded, bytes.data, sizeof encoded) == 0);
    if (block_body_split(block_body(bytes), arena, &batches, &count, NULL) != TALLY_OK) return;
    for (uint32_t i = 0; i < count; i++) {
        struct batch batch;

        if (batch_check(batches[i], &header.previous, arena, &batch, NULL) != TALLY_OK)
            continue;
        ASSERT(batch.events_count > 0);
    }
}

/* Signatures are verified against a fixed message, which the seeds with passkeys have
 * signed. */
static void try_batch(struct bytes bytes, struct arena *arena)
{
    static const struct tally_hash zeros;
    const struct batch_signer *signers;
    const struct bytes *events;
    uint32_t events_count, signers_count;
    uint8_t message[BATCH_MESSAGE_BYTES];

    if (batch_split(bytes, arena, &events, &events_count, &signers, &signers_count, NULL) !=
        TALLY_OK)
        return;
    batch_message(&zeros, MEANING_APPROVE, events_count, &zeros, message);
    for (uint32_t i = 0; i < signers_count; i++) {
        ASSERT((signers[i].assertion != NULL) == pubkey_is_passkey(signers[i].public_key));
        if (batch_signer_verify(&signers[i], message, NULL) == TALLY_OK &&
            signers[i].assertion != NULL)
            ASSERT(webauthn_has_flag(signers[i].assertion, WEBAUTHN_USER_VERIFIED));
    }
}

static void try_record(struct bytes bytes, struct arena *arena)
{
    struct record record;
    struct event event;
    struct bytes again;

    if (record_decode(bytes, arena, &record, NULL) != TALLY_OK) return;
    again = record_encode(&record, arena);
    /* A denied record over its limit is cut when it is encoded; any other is the same. */
    ASSERT(bytes_equal(bytes, again) || again.size < bytes.size || again.data == NULL);
    if (record_event(&record, arena, &event, NULL) == TALLY_OK) ASSERT(event.subject != NULL);
}

/* Jansson must find the same members in accepted JSON, and so must the parser of the prefix. */
static void try_client_data(struct bytes bytes)
{
    struct client_data members, prefix;
    const bool has_prefix = client_data_parse_prefix(bytes, &prefix);
    json_error_t error;

    if (client_data_parse_json(bytes, &members) != NULL) return;
    ASSERT(!has_prefix || (bytes_equal(prefix.challenge, members.challenge) &&
                           bytes_equal(prefix.origin, members.origin)));
    const size_t mark = bytes.data[0] == 0xef ? 3 : 0;
    json_t *object = json_loadb((const char *)bytes.data + mark, bytes.size - mark,
                                JSON_REJECT_DUPLICATES, &error);
    if (object == NULL) {
        ASSERT(json_error_code(&error) == json_error_numeric_overflow);
        return;
    }
    ASSERT(json_string_is(members.challenge,
                          json_string_value(json_object_get(object, "challenge"))));
    ASSERT(
        json_string_is(members.origin, json_string_value(json_object_get(object, "origin"))));
    ASSERT(json_object_get(object, "topOrigin") == NULL &&
           !json_is_true(json_object_get(object, "crossOrigin")));
    json_decref(object);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct arena *arena = NULL;

    if (sign_init() != TALLY_OK || arena_open(0, &arena) != TALLY_OK) return 0;
    try_block(bytes_of(data, size), arena);
    try_batch(bytes_of(data, size), arena);
    try_record(bytes_of(data, size), arena);
    try_client_data(bytes_of(data, size));
    arena_close(arena);
    return 0;
}
