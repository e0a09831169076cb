#include "crypto/keys/job_key.h"

#include "base/fail.h"
#include "base/text/text.h"
#include "crypto/pubkey.h"

bool job_key_is_url(const char *location)
{
    return text_begins(location, "https://") || text_begins(location, "http://");
}

static enum tally_err refuse_message(void *context, const uint8_t *message, size_t size,
                                     uint8_t ret_signature[64], struct tally_diag *diag)
{
    (void)context;
    (void)message;
    (void)size;
    memset(ret_signature, 0, SIGN_SIGNATURE_BYTES);
    return fail(diag, TALLY_E_INVALID,
                "a signer for jobs signs only the events of its service; use a key file");
}

struct tally_signer job_key_signer(struct job_key *key, const char *name,
                                   const uint8_t *public_key)
{
    return (struct tally_signer){
        .name = name, .public_key = public_key, .sign = refuse_message, .context = key};
}

struct job_key *job_key_of(const struct tally_signer *signer)
{
    return signer != NULL && signer->sign == refuse_message ? signer->context : NULL;
}

static enum tally_err sign_batch_message(void *context, const uint8_t *message, size_t size,
                                         uint8_t ret_signature[64], struct tally_diag *diag)
{
    const struct job_key_batch *batch = context;
    const struct bytes public_key = pubkey_unwrap(batch->signer->public_key);
    struct job_key *key = job_key_of(batch->signer);
    enum tally_err err =
        key->sign_events(key, batch->events, batch->events_count, ret_signature, diag);

    if (err != TALLY_OK) return err;
    if (pubkey_type(public_key) == PUBKEY_P256) p256_normalise(ret_signature);
    err = pubkey_verify(public_key, bytes_of(message, size), ret_signature);
    if (err != TALLY_E_SIGNATURE) return err;
    return fail(diag, err,
                "the signer's signature does not verify with the key that it announced; if its "
                "key was just replaced, run the job again");
}

struct tally_signer job_key_for_batch(struct job_key_batch *batch)
{
    struct tally_signer signer = *batch->signer;

    if (job_key_of(batch->signer) == NULL) return signer;
    signer.sign = sign_batch_message;
    signer.context = batch;
    return signer;
}
