/* Implements tally/event.h: converts public keys and signatures, and builds events from JSON as
 * one batch. client/job/signer_open.c opens signers.
 *
 * Nothing here contacts a node. A batch owns one arena with everything that it points to. */
#include <string.h>
#include <tally/event.h>

#include "base/arena.h"
#include "base/fail.h"
#include "base/limits.h"
#include "base/os/clock.h"
#include "client/sign_batch.h"
#include "crypto/pubkey.h"
#include "crypto/sign.h"
#include "formats/event/draft.h"
#include "formats/receipt/receipt.h"

/* ---- public keys and signatures ---- */

enum tally_err tally_public_key_parse(const void *data, size_t size,
                                      struct tally_public_key *ret_key, struct tally_diag *diag)
{
    const struct bytes given = bytes_of(data, size);
    struct pubkey key = {0};
    struct pubkey_wrapped wrapped;
    enum tally_err err = TALLY_OK;

    if (pubkey_type(given) == PUBKEY_PASSKEY_RS256)
        return fail(diag, TALLY_E_INVALID,
                    "an RS256 passkey can sign only in a browser; list its key id "
                    "in the event's required_signers");
    if (pubkey_type(given) != PUBKEY_UNKNOWN)
        key = pubkey_of(given);
    else if (size == P256_POINT_BYTES && given.data[0] == 0x04)
        key = pubkey_of_p256(given.data);
    else
        err = pubkey_from_spki(given, &key, diag);
    if (err != TALLY_OK) return err;
    err = pubkey_check(pubkey_bytes(&key));
    if (err == TALLY_E_INVALID)
        tally_diag_set(diag, "the public key is not a point on the curve P-256");
    if (err != TALLY_OK) return err;
    pubkey_wrap(pubkey_bytes(&key), &wrapped);
    memcpy(ret_key->bytes, wrapped.bytes, sizeof ret_key->bytes);
    return TALLY_OK;
}

const uint8_t *tally_signer_public_key(const struct tally_signer *signer, size_t *ret_size)
{
    const struct bytes key = pubkey_unwrap(signer->public_key);

    *ret_size = key.size;
    return key.data;
}

enum tally_err tally_signature_from_der(const void *der, size_t size, uint8_t ret_signature[64])
{
    return p256_signature_from_der(bytes_of(der, size), ret_signature);
}

/* ---- batches ---- */

/* The result and its memory. The batch is the first member, so a pointer to it is also a
 * pointer to this struct. */
struct made {
    struct tally_batch batch;
    struct arena *arena;
};

/* Encode the events, and decode them, which checks them. The batch gets only its events. */
static enum tally_err make_events(const char *const *json, size_t count,
                                  const struct draft_fill *fill, struct arena *arena,
                                  struct bytes **ret_events, struct batch *ret_batch,
                                  struct tally_diag *diag)
{
    if (count == 0 || count > LIMIT_BLOCK_EVENTS)
        return fail(diag, count == 0 ? TALLY_E_INVALID : TALLY_E_TOO_LARGE,
                    "a batch must have 1 to %d events, not %zu", LIMIT_BLOCK_EVENTS, count);
    struct bytes *events = arena_zalloc(arena, count, sizeof *events);
    struct event *decoded = arena_zalloc(arena, count, sizeof *decoded);
    if (events == NULL || decoded == NULL) return TALLY_E_NO_MEMORY;
    for (size_t i = 0; i < count; i++) {
        struct tally_diag detail = {""};
        enum tally_err err =
            draft_text_encode(text_bytes(json[i]), fill, arena, &events[i], &detail);

        if (err == TALLY_OK) err = event_decode(events[i], arena, &decoded[i], &detail);
        if (err != TALLY_OK) return fail(diag, err, "event %zu: %s", i, detail.text);
        if (detail.text[0] != '\0') tally_diag_set(diag, "%s", detail.text);
    }
    *ret_events = events;
    *ret_batch = (struct batch){.events = decoded, .events_count = (uint32_t)count};
    return TALLY_OK;
}

static enum tally_err describe_batch(const struct batch *batch, struct arena *arena,
                                     struct tally_batch **ret_batch)
{
    struct made *made = arena_zalloc(arena, 1, sizeof *made);
    struct tally_batch_event *events = arena_zalloc(arena, batch->events_count, sizeof *events);

    if (made == NULL || events == NULL) return TALLY_E_NO_MEMORY;
    for (uint32_t i = 0; i < batch->events_count; i++) {
        memcpy(events[i].hash, batch->events[i].hash.bytes, sizeof events[i].hash);
        events[i].data = batch->events[i].bytes.data;
        events[i].size = batch->events[i].bytes.size;
    }
    made->batch = (struct tally_batch){.data = batch->bytes.data,
                                       .size = batch->bytes.size,
                                       .events = events,
                                       .events_count = batch->events_count};
    made->arena = arena;
    *ret_batch = &made->batch;
    return TALLY_OK;
}

static enum tally_err make_batch(const void *trust, size_t trust_size, const char *const *json,
                                 size_t count, const struct tally_signer *signers,
                                 size_t signers_count, bool sign,
                                 struct tally_batch **ret_batch, struct tally_diag *diag)
{
    struct draft_fill fill = {.signers = signers, .time_ms = clock_wall_ms()};
    struct receipt_judge *judge = NULL;
    struct arena *arena = NULL;
    struct bytes *events = NULL;
    struct batch batch;
    enum tally_err err = sign_batch_check(signers, signers_count, diag);

    fill.signers_count = (uint32_t)signers_count;
    if (err == TALLY_OK) err = sign_init();
    if (err == TALLY_OK) err = arena_open(0, &arena);
    if (err == TALLY_OK && trust != NULL)
        err = receipt_judge_open(bytes_of(trust, trust_size), &judge, diag);
    if (judge != NULL) fill.ledger_id = &receipt_judge_trust(judge)->ledger_id;
    if (err == TALLY_OK) err = make_events(json, count, &fill, arena, &events, &batch, diag);
    if (err == TALLY_OK && sign)
        err = sign_batch(events, (uint32_t)count, signers, fill.signers_count, fill.ledger_id,
                         arena, &batch, diag);
    if (err == TALLY_OK) err = describe_batch(&batch, arena, ret_batch);
    receipt_judge_close(judge);
    if (err != TALLY_OK) arena_close(arena);
    return err;
}

enum tally_err tally_batch_sign(const void *trust, size_t trust_size, const char *const *json,
                                size_t count, const struct tally_signer *signers,
                                size_t signers_count, struct tally_batch **ret_batch,
                                struct tally_diag *diag)
{
    return make_batch(trust, trust_size, json, count, signers, signers_count, true, ret_batch,
                      diag);
}

enum tally_err tally_batch_prepare(const void *trust, size_t trust_size,
                                   const char *const *json, size_t count,
                                   const struct tally_signer *signers, size_t signers_count,
                                   struct tally_batch **ret_batch, struct tally_diag *diag)
{
    return make_batch(trust, trust_size, json, count, signers, signers_count, false, ret_batch,
                      diag);
}

void tally_batch_free(struct tally_batch *batch)
{
    if (batch != NULL) arena_close(((struct made *)batch)->arena);
}
