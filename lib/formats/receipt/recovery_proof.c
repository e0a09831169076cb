#include "formats/receipt/recovery_proof.h"
#include "base/fail.h"
#include "formats/merkle/merkle.h"

#include <string.h>

#include "base/assert.h"
#include "crypto/hash.h"
#include "formats/note/tlogproof.h"
#include "formats/receipt/receipt.h"
#include "formats/record/batch.h"
#include "formats/record/record.h"

/* A set of root keys. */
struct roots {
    uint32_t threshold, count;
    struct tally_hash ids[LIMIT_GENESIS_SIGNERS];
};

/* An event with the data that verifies its signatures. */
struct signed_event {
    struct proof_extra extra;
    struct record record;
    struct event event; /* its type is 0 if the record has no event */
};

static enum tally_err decode(struct bytes extra, struct arena *arena,
                             struct signed_event *ret_signed, struct tally_diag *diag)
{
    enum tally_err err = proof_extra_decode(extra, arena, &ret_signed->extra, diag);

    ret_signed->event = (struct event){.subject = ""};
    if (err == TALLY_OK)
        err = record_decode(ret_signed->extra.record, arena, &ret_signed->record, diag);
    if (err != TALLY_OK || ret_signed->record.kind != RECORD_EVENT) return err;
    return record_event(&ret_signed->record, arena, &ret_signed->event, diag);
}

static struct roots roots_of(uint32_t threshold, uint32_t count,
                             const uint8_t (*keys)[SIGN_PUBLIC_BYTES])
{
    struct roots roots = {.threshold = threshold, .count = count};

    ASSERT(count <= LIMIT_GENESIS_SIGNERS);
    for (uint32_t i = 0; i < count; i++) sign_key_id(keys[i], &roots.ids[i]);
    return roots;
}

static bool same_roots(const struct roots *a, const struct roots *b)
{
    if (a->threshold != b->threshold || a->count != b->count) return false;
    for (uint32_t i = 0; i < a->count; i++)
        if (!hash_among(&a->ids[i], b->ids, b->count) ||
            !hash_among(&b->ids[i], a->ids, a->count))
            return false;
    return true;
}

static bool signature_valid(const struct signed_event *item, uint32_t number)
{
    const struct record_signer *signer = &item->record.event.signers[number];
    const struct proof_extra *extra = &item->extra;
    const struct batch_signer whole = batch_signer_of(signer, extra->public_keys[number]);
    uint8_t message[BATCH_MESSAGE_BYTES];
    struct tally_hash key_id, root;

    if (pubkey_type(whole.public_key) != PUBKEY_ED25519) return false; /* as root keys are */
    pubkey_id(whole.public_key, &key_id);
    if (!hash_equal(&key_id, &item->event.signers[number].key_id) ||
        merkle_path_root(&item->event.hash, signer->batch_index, signer->batch_size,
                         extra->batch_path, extra->batch_path_count, &root) != TALLY_OK)
        return false;
    batch_message(&item->event.ledger_id, MEANING_AUTHOR, signer->batch_size, &root, message);
    return batch_signer_verify(&whole, message, NULL) == TALLY_OK;
}

/* Check that the threshold of `roots` signed the event for this ledger. The required signers of
 * a decoded event are distinct, so no key counts twice. */
static enum tally_err check_signed(const struct signed_event *item, const struct roots *roots,
                                   const struct tally_hash *ledger_id, struct tally_diag *diag)
{
    const struct event *event = &item->event;
    const char *type = event_type_name(event->type);
    const bool complete = item->record.event.signers_count == event->signers_count &&
                          item->extra.public_keys_count == event->signers_count;
    uint32_t count = 0;

    if (!hash_equal(&event->ledger_id, ledger_id))
        return fail(diag, TALLY_E_WRONG_LEDGER, "the %s event was made for another ledger",
                    type);
    for (uint32_t i = 0; i < event->signers_count; i++) {
        if (!complete || !signature_valid(item, i))
            return fail(diag, TALLY_E_SIGNATURE, "signature %u of the %s event does not verify",
                        i + 1, type);
        if (hash_among(&event->signers[i].key_id, roots->ids, roots->count)) count++;
    }
    if (count >= roots->threshold && event->actor[0] == '\0') return TALLY_OK;
    return fail(diag, TALLY_E_SIGNERS,
                "the %s event must have no actor and be signed by %u of the trusted root "
                "keys, but %u signed it",
                type, roots->threshold, count);
}

/* Replace `roots` with the keys that they were rotated to. Following starts at the event that
 * set exactly these keys. A valid signature alone would not do: keys that were kept through two
 * rotations also signed the first one, and replaying it would bring back removed keys. */
static enum tally_err follow_rotations(const struct proof_extra *extra,
                                       const struct tally_hash *ledger_id, struct arena *arena,
                                       struct roots *roots, struct tally_diag *diag)
{
    struct signed_event *item = arena_alloc(arena, sizeof *item);
    struct tally_hash set_by = {{0}};
    bool following = false;

    if (item == NULL) return TALLY_E_NO_MEMORY;
    for (uint32_t i = 0; i < extra->root_history_count; i++) {
        const struct event *event = &item->event;
        enum tally_err err = decode(extra->root_history[i], arena, item, diag);

        if (err != TALLY_OK) return err;
        const bool genesis = i == 0 && event->type == EVENT_LEDGER_GENESIS;
        if (!genesis && (event->type != EVENT_ROOT_ROTATED ||
                         (i > 0 && !hash_equal(&event->root_rotated.previous, &set_by))))
            return fail(diag, TALLY_E_MALFORMED,
                        "the recovery proof has a broken chain of root keys");
        if (following) err = check_signed(item, roots, ledger_id, diag);
        if (err != TALLY_OK) return err;
        const struct roots next =
            genesis ? roots_of(event->genesis.root_threshold, event->genesis.root_keys_count,
                               event->genesis.root_keys)
                    : roots_of(event->root_rotated.threshold, event->root_rotated.keys_count,
                               event->root_rotated.keys);
        following = following || same_roots(roots, &next);
        if (following) *roots = next;
        set_by = event->hash;
    }
    return TALLY_OK;
}

static enum tally_err parse(struct bytes proof, struct arena *arena,
                            struct signed_event *ret_signed, struct tally_diag *diag)
{
    struct tlogproof parsed;

    if (proof.size > LIMIT_PROOF_FILE_SIZE)
        return fail(diag, TALLY_E_TOO_LARGE, "the proof of a recovery is larger than %d bytes",
                    LIMIT_PROOF_FILE_SIZE);
    const enum tally_err err = tlogproof_parse(proof.data, proof.size, &parsed, diag);

    if (err != TALLY_OK) return err;
    const size_t size = tlogproof_extra_size(&parsed);
    uint8_t *extra = arena_alloc(arena, size + 1);
    if (extra == NULL) return TALLY_E_NO_MEMORY;
    tlogproof_extra(&parsed, extra);
    return decode(bytes_of(extra, size), arena, ret_signed, diag);
}

enum tally_err recovery_proof_check(const struct trust *known, struct bytes proof,
                                    struct arena *arena, struct recovery *ret_recovery,
                                    struct tally_diag *diag)
{
    struct signed_event *item = arena_alloc(arena, sizeof *item);
    struct roots roots = {.threshold = known->roots_threshold, .count = known->roots_count};
    enum tally_err err = item == NULL ? TALLY_E_NO_MEMORY : parse(proof, arena, item, diag);

    if (err != TALLY_OK) return err;
    if (item->event.type != EVENT_LEDGER_RECOVERED)
        return fail(diag, TALLY_E_NOT_FOUND, "the proof's record is not a recovery");
    if (!known->has_ledger || roots.threshold == 0)
        return fail(diag, TALLY_E_SIGNERS,
                    "the ledger was recovered, but the trust file names no root keys "
                    "to verify that; ask the ledger's operator for a new copy");
    memcpy(roots.ids, known->roots, sizeof roots.ids);
    err = follow_rotations(&item->extra, &known->ledger_id, arena, &roots, diag);
    if (err == TALLY_OK) err = check_signed(item, &roots, &known->ledger_id, diag);
    const struct event_recovery *recovered = &item->event.recovered;
    if (err == TALLY_OK)
        err = ledger_config_decode(recovered->config, arena, &ret_recovery->config, diag);
    if (err != TALLY_OK) return err;
    roots = roots_of(recovered->threshold, recovered->keys_count, recovered->keys);
    ret_recovery->size = recovered->size;
    ret_recovery->root = recovered->root;
    ret_recovery->time_ms = recovered->time_ms;
    ret_recovery->roots_threshold = roots.threshold;
    ret_recovery->roots_count = roots.count;
    memcpy(ret_recovery->roots, roots.ids, sizeof roots.ids);
    return TALLY_OK;
}

bool recovery_proof_time(struct bytes proof, struct arena *arena, uint64_t *ret_time_ms)
{
    struct signed_event *item = arena_alloc(arena, sizeof *item);

    if (item == NULL || parse(proof, arena, item, NULL) != TALLY_OK ||
        item->event.type != EVENT_LEDGER_RECOVERED)
        return false;
    *ret_time_ms = item->event.recovered.time_ms;
    return true;
}
