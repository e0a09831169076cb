/* Writes receipts, and verifies them offline against a trust file (receipt.h,
 * tally/receipt.h).
 *
 * The checks run in this order: the checkpoint's signatures, after following the membership
 * changes in the file; the record's inclusion; the ledger id; and each signature of the event.
 * A receipt is returned only if all of them pass, and the caller's manifest root is compared
 * last. A judge remembers the links and signatures that it has verified, so the receipts of
 * one batch repeat neither. */
#include "formats/receipt/receipt.h"

#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/fail.h"
#include "base/text/lines.h"
#include "base/text/out_values.h"
#include "crypto/hash.h"
#include "formats/event/event.h"
#include "formats/event/event_types.h"
#include "formats/merkle/merkle.h"
#include "formats/note/tlogproof.h"
#include "formats/receipt/trust_chain.h"
#include "formats/record/batch.h"
#include "formats/record/record.h"
#include "formats/stops/stop_keys.h"

/* ---- the file -------------------------------------------------------------------------- */

enum tally_err receipt_format(const struct receipt_parts *parts, struct arena *arena,
                              struct bytes *ret_file)
{
    const struct bytes extra = proof_extra_encode(&parts->extra, arena);

    if (extra.data == NULL) return TALLY_E_NO_MEMORY;
    const size_t size_max =
        tlogproof_size_max(extra.size, parts->path_count, parts->checkpoint.size);
    uint8_t *data = arena_alloc(arena, size_max);
    if (data == NULL) return TALLY_E_NO_MEMORY;
    struct bytes_writer writer = bytes_writer(data, size_max);

    tlogproof_put(&writer, extra, parts->index, parts->path, parts->path_count,
                  parts->checkpoint);
    ASSERT(!writer.bad);
    *ret_file = bytes_of(data, writer.at);
    return TALLY_OK;
}

enum tally_err receipt_read_extra(const struct tlogproof *proof, struct arena *arena,
                                  struct proof_extra *ret_extra, struct tally_diag *diag)
{
    const size_t size = tlogproof_extra_size(proof);

    if (size == 0 || size > PROOF_EXTRA_STATUS_SIZE_MAX + PROOF_EXTRA_CHAIN_SIZE_MAX)
        return fail(diag, TALLY_E_MALFORMED,
                    size == 0 ? "proof file: the record (`extra`) is missing"
                              : "proof file: its extra data is too large");
    uint8_t *extra = arena_alloc(arena, size);
    if (extra == NULL) return TALLY_E_NO_MEMORY;
    tlogproof_extra(proof, extra);
    return proof_extra_decode(bytes_of(extra, size), arena, ret_extra, diag);
}

enum tally_err receipt_add_chain(struct bytes file, const struct bytes *links,
                                 size_t links_count, struct arena *arena,
                                 struct bytes *ret_file)
{
    struct tlogproof proof;
    struct receipt_parts parts;
    enum tally_err err = tlogproof_parse(file.data, file.size, &proof, NULL);

    if (err == TALLY_OK) err = receipt_read_extra(&proof, arena, &parts.extra, NULL);
    if (err != TALLY_OK) return err;
    parts.index = proof.index;
    parts.path = proof.hashes;
    parts.path_count = proof.hashes_count;
    parts.checkpoint = proof.checkpoint;
    parts.extra.chain_count = proof_extra_chain_fits(links, links_count);
    parts.extra.chain = links + (links_count - parts.extra.chain_count);
    return receipt_format(&parts, arena, ret_file);
}

/* ---- the judge ------------------------------------------------------------------------- */

/* Decoding the extra data and the record, each with its canonical form, stays far below. */
enum { ARENA_SIZE_MAX = 64 * 1024 * 1024 };
_Static_assert((PROOF_EXTRA_STATUS_SIZE_MAX + PROOF_EXTRA_CHAIN_SIZE_MAX) / 3 * 4 +
                       2 * LIMIT_NOTE_SIZE <=
                   TLOGPROOF_SIZE_MAX,
               "the largest extra data fits a file");

struct receipt_judge {
    struct trust_chain *chain;
    struct trust_memo *memo; /* if not NULL, `chain` is shared, and there is only one receipt */
    struct tally_hash links; /* of the last proof's chain, which need not be followed again */
    /* For each signer of an event, the hash of the last verified key, message and signature. */
    struct tally_hash signatures[LIMIT_GENESIS_SIGNERS];
};

/* A receipt and the data that it borrows. The receipt is the first member, so a pointer to it
 * is also a pointer to this struct. */
struct checked {
    struct tally_receipt receipt;
    struct arena *arena;
    struct receipt_judge *judge;
    struct receipt_judge *own_judge; /* closed with the receipt; may be NULL */
    struct trust_signed by;
    struct tlogproof proof;
    struct proof_extra extra;
    struct tally_hash leaf;
    struct record record;
    struct event event;
    struct tally_receipt_cosigner cosigners[TRUST_WITNESSES_MAX];
    struct tally_receipt_signer signers[LIMIT_GENESIS_SIGNERS];
    struct tally_receipt_key keys[LIMIT_GENESIS_SIGNERS];
};

/* ---- checking -------------------------------------------------------------------------- */

/* Report a file that exceeds a limit as malformed. */
static enum tally_err unreadable(enum tally_err err)
{
    return err == TALLY_E_TOO_LARGE || err == TALLY_E_INVALID ? TALLY_E_MALFORMED : err;
}

static enum tally_err read_proof(struct checked *checked, struct bytes proof,
                                 struct tally_diag *diag)
{
    struct tally_diag detail = {""};

    /* Its lines have a known length or are signed, so truncation is always detected. */
    if (proof.size <= TLOGPROOF_SIZE_MAX) {
        proof = arena_copy(checked->arena, proof);
        if (proof.data == NULL) return TALLY_E_NO_MEMORY;
        if (lines_tidy((uint8_t *)proof.data, &proof.size, true, &detail) != TALLY_OK)
            return fail(diag, TALLY_E_MALFORMED, "proof file: %s", detail.text);
    }
    return unreadable(tlogproof_parse(proof.data, proof.size, &checked->proof, diag));
}

static void follow_links(struct receipt_judge *judge, const struct proof_extra *extra)
{
    struct tally_hash all = {{0}}, one;

    for (uint32_t i = 0; i < extra->chain_count; i++) {
        hash_leaf(extra->chain[i].data, extra->chain[i].size, &one);
        hash_node(&all, &one, &all);
    }
    if (hash_equal(&all, &judge->links)) return;
    judge->links = all;
    for (uint32_t i = 0; i < extra->chain_count; i++)
        (void)trust_chain_follow(judge->chain, extra->chain[i]);
}

static enum tally_err check_note(struct checked *checked, const struct proof_extra *extra,
                                 struct tally_diag *diag)
{
    struct receipt_judge *judge = checked->judge;
    const struct bytes note = checked->proof.checkpoint;

    if (judge->memo != NULL) {
        trust_chain_close(judge->chain);
        judge->chain = NULL;
        return trust_memo_check(judge->memo, extra == NULL ? NULL : extra->chain,
                                extra == NULL ? 0 : extra->chain_count, note, &judge->chain,
                                &checked->by, diag);
    }
    if (extra != NULL) follow_links(judge, extra);
    return trust_chain_check(judge->chain, note, &checked->by, diag);
}

/* The extra data is needed first, for its chain, but its faults are reported second. */
static enum tally_err check_checkpoint(struct checked *checked, struct tally_diag *diag)
{
    struct tally_diag fault = {""};
    const enum tally_err extra_err =
        receipt_read_extra(&checked->proof, checked->arena, &checked->extra, &fault);
    const enum tally_err err =
        check_note(checked, extra_err == TALLY_OK ? &checked->extra : NULL, diag);

    if (err == TALLY_OK && extra_err != TALLY_OK) tally_diag_set(diag, "%s", fault.text);
    return unreadable(err == TALLY_OK ? extra_err : err);
}

static enum tally_err check_inclusion(struct checked *checked, struct tally_diag *diag)
{
    const struct checkpoint *checkpoint = &checked->by.found->checkpoint;
    const struct tlogproof *proof = &checked->proof;
    enum tally_err err;

    hash_leaf(checked->extra.record.data, checked->extra.record.size, &checked->leaf);
    err = tally_verify_inclusion(&checked->leaf, proof->index, checkpoint->size, proof->hashes,
                                 proof->hashes_count, &checkpoint->root);
    if (err != TALLY_OK)
        return fail(diag, TALLY_E_PROOF, "the inclusion proof fails for record %llu of %llu",
                    (unsigned long long)proof->index, (unsigned long long)checkpoint->size);
    err = record_decode(checked->extra.record, checked->arena, &checked->record, diag);
    if (err != TALLY_OK) return unreadable(err);
    if (checked->record.index != proof->index)
        return fail(diag, TALLY_E_PROOF, "the record has index %llu, but the proof has %llu",
                    (unsigned long long)checked->record.index,
                    (unsigned long long)proof->index);
    return trust_chain_covers(checked->judge->chain, proof->index, checked->record.time_ms,
                              diag);
}

static enum tally_err bad_signature(struct tally_diag *diag, uint32_t number, const char *text)
{
    return fail(diag, TALLY_E_SIGNATURE, "signature %u of the event: %s", number + 1, text);
}

/* Verify a signature unless it is the `last` one that was valid: the events of one batch have
 * the same signatures. The key id must be that of the key. An assertion covers only one event,
 * and is always verified. */
static enum tally_err verify_once(struct tally_hash *last, const struct batch_signer *signer,
                                  const uint8_t message[BATCH_MESSAGE_BYTES],
                                  struct tally_diag *diag)
{
    struct hash_state state;
    struct tally_hash hash;

    if (signer->assertion != NULL) return batch_signer_verify(signer, message, diag);
    hash_begin(&state);
    hash_update(&state, signer->key_id.bytes, sizeof signer->key_id.bytes);
    hash_update(&state, message, BATCH_MESSAGE_BYTES);
    hash_update(&state, signer->signature, sizeof signer->signature);
    hash_finish(&state, &hash);
    if (hash_equal(&hash, last)) return TALLY_OK;
    const enum tally_err err = batch_signer_verify(signer, message, diag);
    if (err == TALLY_OK) *last = hash;
    return err;
}

static enum tally_err fill_key(const struct batch_signer *signer, struct arena *arena,
                               struct tally_receipt_key *to)
{
    const struct bytes key = signer->public_key;

    *to = (struct tally_receipt_key){
        .type = pubkey_type_name(pubkey_type(key)), .data = key.data, .size = key.size};
    if (signer->assertion == NULL) return TALLY_OK;
    to->user_verified = webauthn_has_flag(signer->assertion, WEBAUTHN_USER_VERIFIED);
    to->backup_eligible = webauthn_has_flag(signer->assertion, WEBAUTHN_BACKUP_ELIGIBLE);
    to->origin = (const char *)arena_copy(arena, pubkey_origin(key)).data;
    return to->origin == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;
}

/* Verify one of the event's signatures, which covers the event's batch. */
static enum tally_err check_signer(struct checked *checked, uint32_t number,
                                   struct tally_diag *diag)
{
    const struct event *event = &checked->event;
    const struct record_signer *signer = &checked->record.event.signers[number];
    const struct bytes public_key = checked->extra.public_keys[number];
    const struct batch_signer whole = batch_signer_of(signer, public_key);
    uint8_t message[BATCH_MESSAGE_BYTES];
    struct tally_diag reason = {"verification failed"};
    struct tally_hash key_id, root;

    pubkey_id(public_key, &key_id);
    if (!hash_equal(&key_id, &signer->key_id))
        return bad_signature(diag, number, "the public key does not match its key id");
    if (!hash_equal(&event->signers[number].key_id, &key_id) ||
        event->signers[number].meaning != signer->meaning)
        return bad_signature(diag, number, "the event does not require this signer");
    if (signer->batch_size > LIMIT_BLOCK_EVENTS ||
        merkle_path_root(&event->hash, signer->batch_index, signer->batch_size,
                         checked->extra.batch_path, checked->extra.batch_path_count,
                         &root) != TALLY_OK)
        return bad_signature(diag, number, "the batch's inclusion path is invalid");
    batch_message(&event->ledger_id, signer->meaning, signer->batch_size, &root, message);
    const enum tally_err err =
        verify_once(&checked->judge->signatures[number], &whole, message, &reason);
    if (err == TALLY_E_SIGNATURE) return bad_signature(diag, number, reason.text);
    if (err != TALLY_OK) return err;

    struct tally_receipt_signer *to = &checked->signers[number];
    memcpy(to->key_id, key_id.bytes, sizeof to->key_id);
    if (pubkey_type(public_key) == PUBKEY_ED25519)
        memcpy(to->public_key, public_key.data, sizeof to->public_key);
    to->meaning = event_meaning_name(signer->meaning);
    return fill_key(&whole, checked->arena, &checked->keys[number]);
}

static enum tally_err check_event(struct checked *checked, struct tally_diag *diag)
{
    const uint32_t count = checked->record.event.signers_count;
    enum tally_err err = record_event(&checked->record, checked->arena, &checked->event, diag);

    if (err != TALLY_OK) return unreadable(err);
    /* The genesis event cannot name its ledger, because its leaf gives the ledger id. */
    const struct tally_hash *found = checked->event.type == EVENT_LEDGER_GENESIS
                                         ? &checked->leaf
                                         : &checked->event.ledger_id;

    if (!hash_equal(found, &receipt_judge_trust(checked->judge)->ledger_id))
        return fail(diag, TALLY_E_WRONG_LEDGER, "the event was made for the ledger %s",
                    OUT_HEX(found->bytes));
    if (count == 0 || count != checked->extra.public_keys_count ||
        count != checked->event.signers_count)
        return fail(diag, TALLY_E_SIGNATURE,
                    "the event has %u signatures, %u public keys, and requires %u", count,
                    checked->extra.public_keys_count, checked->event.signers_count);
    for (uint32_t i = 0; i < count && err == TALLY_OK; i++)
        err = check_signer(checked, i, diag);
    return err;
}

/* ---- filling in the result ------------------------------------------------------------- */

/* The names are copied, because a later receipt can change the judge's members. */
static enum tally_err fill_receipt(struct checked *checked)
{
    struct tally_receipt *receipt = &checked->receipt;
    const struct trust *now = receipt_judge_trust(checked->judge), *trust = checked->by.trust;
    const struct trust_checkpoint *found = checked->by.found;
    const struct record *record = &checked->record;

    receipt->record = checked->extra.record.data;
    receipt->record_size = checked->extra.record.size;
    receipt->kind = record_kind_name(record->kind);
    receipt->index = record->index;
    receipt->time_ms = record->time_ms;
    receipt->type = receipt->subject = receipt->actor = receipt->on_behalf_of = "";
    receipt->verdict = record->kind == RECORD_VOID ? TALLY_VERDICT_VOID : TALLY_VERDICT_NONE;
    memcpy(receipt->ledger_id, now->ledger_id.bytes, TALLY_HASH_BYTES);
    receipt->origin = trust_origin(now);
    receipt->size = found->checkpoint.size;
    memcpy(receipt->root, found->checkpoint.root.bytes, TALLY_HASH_BYTES);
    receipt->tolerated = trust_tolerates(trust);
    receipt->outsiders_count =
        (uint32_t)__builtin_popcount(found->witnesses & trust_outsiders(trust));
    receipt->unwitnessed = found->unwitnessed;
    receipt->expires_s = now->expires_s;
    receipt->cosigners = checked->cosigners;
    for (uint32_t i = 0; i < trust->witnesses_count; i++) {
        if ((found->witnesses >> i & 1) == 0) continue;
        const char *name = arena_strdup(checked->arena, trust->witnesses[i].name);

        if (name == NULL) return TALLY_E_NO_MEMORY;
        checked->cosigners[receipt->cosigners_count++] =
            (struct tally_receipt_cosigner){.name = name, .time_s = found->times_s[i]};
    }
    return TALLY_OK;
}

static void fill_event(struct checked *checked)
{
    struct tally_receipt *receipt = &checked->receipt;
    const struct event *event = &checked->event;
    const struct record_decision *decision = &checked->record.event.decision;
    const struct event_type_info *info = event_type_info(event->type);
    const struct event_artifact *adapter = event_artifact(event, "adapter");

    receipt->verdict = decision->allowed ? TALLY_VERDICT_ALLOWED : TALLY_VERDICT_DENIED;
    receipt->type = info == NULL ? "" : info->name;
    receipt->subject = event->subject;
    receipt->actor = event->actor;
    receipt->on_behalf_of = event->on_behalf_of;
    memcpy(receipt->event_hash, event->hash.bytes, TALLY_HASH_BYTES);
    receipt->claimed_time_ms = event->claimed_time_ms;
    receipt->signers = checked->signers;
    receipt->signer_keys = checked->keys;
    receipt->signers_count = checked->record.event.signers_count;
    receipt->failed_rules = decision->failed_rules;
    receipt->failed_rules_count = decision->failed_rules_count;
    receipt->policy_version = decision->policy_version;
    receipt->has_manifest_root = adapter != NULL;
    if (adapter != NULL)
        memcpy(receipt->manifest_root, adapter->manifest_root.bytes, TALLY_HASH_BYTES);
}

static enum tally_err compare_root(const struct tally_receipt *receipt,
                                   const uint8_t *manifest_root, struct tally_diag *diag)
{
    if (manifest_root == NULL) return TALLY_OK;
    if (!receipt->has_manifest_root)
        return fail(diag, TALLY_E_MISMATCH, "the record does not refer to an artifact");
    if (memcmp(receipt->manifest_root, manifest_root, TALLY_HASH_BYTES) == 0) return TALLY_OK;
    return fail(diag, TALLY_E_MISMATCH,
                "the recorded manifest root is %s, but the files have %s",
                OUT_HEX(receipt->manifest_root), OUT_HEX(manifest_root));
}

/* ---- opening and judging --------------------------------------------------------------- */

static enum tally_err open_judge(struct trust_memo *memo, struct bytes trust,
                                 struct receipt_judge **ret_judge, struct tally_diag *diag)
{
    struct receipt_judge *judge = calloc(1, sizeof *judge);
    const enum tally_err err =
        judge == NULL ? TALLY_E_NO_MEMORY : trust_memo_parse(memo, trust, &judge->chain, diag);

    if (err != TALLY_OK) {
        free(judge);
        return err;
    }
    judge->memo = memo;
    *ret_judge = judge;
    return TALLY_OK;
}

enum tally_err receipt_judge_open(struct bytes trust, struct receipt_judge **ret_judge,
                                  struct tally_diag *diag)
{
    return open_judge(NULL, trust, ret_judge, diag);
}

void receipt_judge_close(struct receipt_judge *judge)
{
    if (judge == NULL) return;
    trust_chain_close(judge->chain);
    free(judge);
}

void receipt_judge_assume_outsiders(struct receipt_judge *judge, bool assume)
{
    trust_chain_assume_outsiders(judge->chain, assume);
}

uint32_t receipt_judge_cosigners(const struct receipt_judge *judge)
{
    return trust_chain_cosigners(judge->chain);
}

const struct proof_extra *receipt_extra(const struct tally_receipt *receipt)
{
    return &((const struct checked *)receipt)->extra; /* its first member */
}

struct trust_signed receipt_signed(const struct tally_receipt *receipt)
{
    return ((const struct checked *)receipt)->by;
}

uint64_t receipt_judge_recovered_ms(const struct receipt_judge *judge)
{
    return trust_chain_recovered_ms(judge->chain);
}

const struct trust *receipt_judge_trust(const struct receipt_judge *judge)
{
    return trust_chain_now(judge->chain);
}

const struct trust *receipt_trust(const struct tally_receipt *receipt)
{
    return receipt_judge_trust(((const struct checked *)receipt)->judge);
}

const struct trust_chain *receipt_chain(const struct tally_receipt *receipt)
{
    return ((const struct checked *)receipt)->judge->chain;
}

uint64_t receipt_recovered_ms(const struct tally_receipt *receipt)
{
    return trust_chain_recovered_ms(receipt_chain(receipt));
}

struct stop_position receipt_judge_history(const struct receipt_judge *judge)
{
    return (struct stop_position){receipt_judge_trust(judge)->ledger_id,
                                  .recovered_ms = receipt_judge_recovered_ms(judge)};
}

static enum tally_err remember_stop(const struct checked *checked)
{
    struct stop_position after = receipt_judge_history(checked->judge);

    if (!checked->record.event.decision.allowed) return TALLY_OK;
    after.size = checked->record.index + 1;
    return stop_remember_event(&after, &checked->event);
}

enum tally_err receipt_judge(struct receipt_judge *judge, struct bytes proof,
                             const uint8_t *manifest_root, enum tally_verdict *ret_verdict,
                             struct tally_receipt **ret_receipt, struct tally_diag *diag)
{
    struct checked *checked = calloc(1, sizeof *checked);

    *ret_verdict = TALLY_VERDICT_NONE;
    if (checked == NULL) return TALLY_E_NO_MEMORY;
    checked->judge = judge;
    enum tally_err err = arena_open(ARENA_SIZE_MAX, &checked->arena);
    if (err == TALLY_OK) err = read_proof(checked, proof, diag);
    if (err == TALLY_OK) err = check_checkpoint(checked, diag);
    if (err == TALLY_OK) err = check_inclusion(checked, diag);
    const bool event = err == TALLY_OK && checked->record.kind == RECORD_EVENT;
    if (event) err = check_event(checked, diag);
    if (err == TALLY_OK && event) err = remember_stop(checked);
    if (err == TALLY_OK) err = fill_receipt(checked);
    if (err != TALLY_OK) {
        tally_receipt_free(&checked->receipt);
        return err;
    }

    if (event) fill_event(checked);
    *ret_verdict = checked->receipt.verdict;
    *ret_receipt = &checked->receipt;
    return compare_root(&checked->receipt, manifest_root, diag);
}

enum tally_err receipt_verify(struct receipt_verifier by, struct bytes proof,
                              const uint8_t *manifest_root, enum tally_verdict *ret_verdict,
                              struct tally_receipt **ret_receipt, struct tally_diag *diag)
{
    struct tally_receipt *receipt = NULL;
    struct receipt_judge *judge = NULL;

    *ret_verdict = TALLY_VERDICT_NONE;
    ASSERT(by.assume_outsiders || by.memo == NULL);
    enum tally_err err = open_judge(by.memo, by.trust, &judge, diag);
    if (err == TALLY_OK && by.memo == NULL)
        receipt_judge_assume_outsiders(judge, by.assume_outsiders);
    if (err == TALLY_OK)
        err = receipt_judge(judge, proof, manifest_root, ret_verdict, &receipt, diag);
    if (receipt == NULL) {
        receipt_judge_close(judge);
        return err;
    }
    ((struct checked *)receipt)->own_judge = judge;
    if (ret_receipt != NULL)
        *ret_receipt = receipt;
    else
        tally_receipt_free(receipt);
    return err;
}

void tally_receipt_free(struct tally_receipt *receipt)
{
    struct checked *checked = (struct checked *)receipt; /* its first member */

    if (checked == NULL) return;
    receipt_judge_close(checked->own_judge);
    arena_close(checked->arena);
    free(checked);
}

/* ---- the public interface -------------------------------------------------------------- */

enum tally_err tally_receipt_verify(const void *trust, size_t trust_size, const void *proof,
                                    size_t proof_size, const uint8_t *manifest_root,
                                    enum tally_verdict *ret_verdict,
                                    struct tally_receipt **ret_receipt, struct tally_diag *diag)
{
    const struct receipt_verifier by = {bytes_of(trust, trust_size), false, NULL};

    return receipt_verify(by, bytes_of(proof, proof_size), manifest_root, ret_verdict,
                          ret_receipt, diag);
}

enum tally_err tally_receipt_verify_members(const void *trust, size_t trust_size,
                                            const void *proof, size_t proof_size,
                                            enum tally_verdict *ret_verdict,
                                            struct tally_receipt **ret_receipt,
                                            struct tally_diag *diag)
{
    const struct receipt_verifier by = {bytes_of(trust, trust_size), true, NULL};

    return receipt_verify(by, bytes_of(proof, proof_size), NULL, ret_verdict, ret_receipt,
                          diag);
}
