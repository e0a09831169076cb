#include "client/sign_batch.h"

#include "base/fail.h"
#include "base/limits.h"
#include "crypto/hash.h"
#include "crypto/keys/job_key.h"
#include "crypto/keys/keyfile.h"
#include "crypto/pubkey.h"

enum tally_err sign_batch_check(const struct tally_signer *signers, size_t count,
                                struct tally_diag *diag)
{
    if (count == 0 || count > LIMIT_EVENT_SIGNERS)
        return fail(diag, TALLY_E_INVALID, "an event must have 1 to %d signers, not %zu",
                    LIMIT_EVENT_SIGNERS, count);
    for (size_t i = 0; i < count; i++) {
        const struct tally_signer *signer = &signers[i];

        if (signer->name == NULL || !keyfile_name_valid(signer->name) ||
            signer->public_key == NULL || signer->sign == NULL)
            return fail(diag, TALLY_E_INVALID,
                        "signer %zu needs a valid name, a public key and a signing function",
                        i);
        if (pubkey_is_passkey(pubkey_unwrap(signer->public_key)))
            return fail(diag, TALLY_E_INVALID,
                        "signer %zu is a passkey, which can sign only in a browser; write "
                        "a .pending file and co-sign it in the console",
                        i);
        if (signer->meaning != NULL && event_meaning_named(signer->meaning) == 0)
            return fail(diag, TALLY_E_INVALID,
                        "signer %zu has the unknown signature meaning '%s'", i,
                        signer->meaning);
    }
    return TALLY_OK;
}

static const struct tally_signer *signer_with(const struct tally_signer *signers,
                                              uint32_t count, const struct tally_hash *key_id)
{
    for (uint32_t i = 0; i < count; i++) {
        struct tally_hash own;

        pubkey_id(pubkey_unwrap(signers[i].public_key), &own);
        if (hash_equal(&own, key_id)) return &signers[i];
    }
    return NULL;
}

enum tally_err sign_batch_fits(const struct event *event, const struct tally_signer *signers,
                               uint32_t signers_count, struct tally_diag *diag)
{
    bool fits = event->signers_count == signers_count;

    for (uint32_t i = 0; fits && i < signers_count; i++)
        fits = signer_with(signers, signers_count, &event->signers[i].key_id) != NULL;
    if (fits) return TALLY_OK;
    return fail(diag, TALLY_E_SIGNERS,
                "the signing keys do not match the required_signers of the first "
                "event; sign with exactly the keys that it lists");
}

enum tally_err sign_batch(const struct bytes *events, uint32_t events_count,
                          const struct tally_signer *signers, uint32_t signers_count,
                          const struct tally_hash *ledger_id, struct arena *arena,
                          struct batch *ret_batch, struct tally_diag *diag)
{
    const struct tally_signer *asked[LIMIT_EVENT_SIGNERS] = {NULL};
    struct batch_signer ordered[LIMIT_EVENT_SIGNERS] = {0};
    struct tally_hash root;
    struct batch batch;
    struct event first;
    enum tally_err err = event_decode(events[0], arena, &first, diag);

    if (err == TALLY_OK) err = sign_batch_fits(&first, signers, signers_count, diag);
    if (err != TALLY_OK) return err;
    for (uint32_t i = 0; i < signers_count; i++) { /* in the order of the first event */
        asked[i] = signer_with(signers, signers_count, &first.signers[i].key_id);
        ordered[i].key_id = first.signers[i].key_id;
        ordered[i].meaning = first.signers[i].meaning;
        ordered[i].public_key = pubkey_unwrap(asked[i]->public_key);
    }
    if (ledger_id == NULL) ledger_id = &first.ledger_id;
    /* Validate the batch without signatures first, so that no signer is asked to sign an
     * invalid batch. */
    const struct bytes bare = batch_encode(events, events_count, ordered, signers_count, arena);
    if (bare.data == NULL) return TALLY_E_NO_MEMORY;
    err = batch_decode(bare, ledger_id, arena, &batch, diag);
    if (err != TALLY_OK) return err;
    batch_root(&batch, &root);
    for (uint32_t i = 0; i < signers_count && err == TALLY_OK; i++) {
        struct job_key_batch whole = {asked[i], events, events_count};
        const struct tally_signer signer = job_key_for_batch(&whole);
        uint8_t message[BATCH_MESSAGE_BYTES];

        batch_message(ledger_id, ordered[i].meaning, events_count, &root, message);
        err = batch_sign_message(message, ordered[i].meaning, &signer, &ordered[i], diag);
    }
    if (err != TALLY_OK) return err;
    batch.signers = ordered;
    err = batch_verify(&batch, ledger_id, diag);
    if (err != TALLY_OK) return err;
    batch.signers = NULL; /* they are in the encoded batch */
    batch.bytes = batch_encode(events, events_count, ordered, signers_count, arena);
    *ret_batch = batch;
    return batch.bytes.data == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;
}
