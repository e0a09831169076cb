/* job_key - The interface of a key that a signer for jobs holds (client/job/signer_client.h).
 *
 * Such a key signs only whole events that name the job, and never a bare message. It is still
 * a struct tally_signer, so it passes through every function that takes a key. The code that
 * drafts or signs events recognises it with job_key_of(). Thread-safe. */
#ifndef KEYS_JOB_KEY_H
#define KEYS_JOB_KEY_H

#include <stdatomic.h>
#include <tally/event.h>
#include <tally/verify.h>

#include "base/bytes.h"
#include "crypto/sign.h"

/* Only `queues` changes after the key is opened. */
struct job_key {
    struct tally_hash commitment; /* to the job document, which every event must name */
    const char *const *authors;   /* the principals that a registration or a run must name */
    size_t authors_count;
    const char *authors_problem; /* why no registration or run can be signed, or NULL */
    /* An outbox keeps the key's events while the ledger is down, so none of them waits for the
     * job document to be stored. */
    atomic_bool queues;
    /* Returns the signature of the batch of these encoded events, not yet verified. */
    enum tally_err (*sign_events)(struct job_key *key, const struct bytes *events,
                                  uint32_t events_count,
                                  uint8_t ret_signature[SIGN_SIGNATURE_BYTES],
                                  struct tally_diag *diag);
    void (*close)(struct job_key *key);
};

/* Returns whether the value of --key is the URL of a signer, and therefore no path. */
bool job_key_is_url(const char *location);

/* Returns a signer that borrows its arguments. Its callback fails with TALLY_E_INVALID. */
struct tally_signer job_key_signer(struct job_key *key, const char *name,
                                   const uint8_t *public_key);
/* Returns the key of such a signer or of its copy. It is NULL for any other, and for NULL. */
struct job_key *job_key_of(const struct tally_signer *signer);

/* The events of one batch, and the key that is to sign them. */
struct job_key_batch {
    const struct tally_signer *signer;
    const struct bytes *events;
    uint32_t events_count;
};
/* Returns a signer for the message of that batch, which it borrows. For an ordinary key, it is
 * a copy of batch->signer. Otherwise it sends the events, and fails with TALLY_E_SIGNATURE
 * unless the signature that it gets is one of the message. */
struct tally_signer job_key_for_batch(struct job_key_batch *batch);

#endif
