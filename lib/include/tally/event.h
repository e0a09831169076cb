/* tally/event.h - Builds events from JSON and signs them for tally_client_append().
 *
 * An event is written in the JSON form that `tally append` accepts; `tally schema TYPE` prints
 * the fields of an event type. The library fills in the common fields that the JSON omits.
 *
 * The ledger records each event id once, so it is safe to send a signed batch again when its
 * outcome is unknown. To neither lose nor duplicate an event, write the batch to disk before
 * you first send it. Building the event a second time gives it a different id, unless its JSON
 * sets `event_id` and `claimed_time_ms`; with both set, the encoded event is identical.
 *
 * Arguments are borrowed for the duration of the call. The caller owns signers and batches. The
 * functions are thread-safe, and callbacks run in the calling thread. */
#ifndef TALLY_EVENT_H
#define TALLY_EVENT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <tally/err.h>

#ifdef __cplusplus
extern "C" {
#endif

/* A callback that signs `message`; `size` is less than 256. An Ed25519 key signs the message
 * itself (RFC 8032). A P-256 key signs its SHA-256 hash with ECDSA and returns r || s, with a
 * high or a low s; tally_signature_from_der() converts a DER signature. The callback may block.
 * If it returns an error, the calling function stops and returns that error. `diag` may be
 * NULL, which tally_diag_set() accepts. */
typedef enum tally_err tally_sign(void *context, const uint8_t *message, size_t size,
                                  uint8_t ret_signature[64], struct tally_diag *diag);

/* A signing key. tally_signer_open() creates one from a key file. For a key in a key service or
 * in hardware, the caller fills in the structure. */
struct tally_signer {
    /* The key signs for principal/<name>. */
    const char *name;
    /* An Ed25519 public key (32 bytes), or the `bytes` of a struct tally_public_key. */
    const uint8_t *public_key;
    /* The meaning of the signature: "author", "review", "approve", "responsibility", "witness"
     * or "execute". NULL selects the default that tally_batch_sign() describes. */
    const char *meaning;
    /* The function that signs. */
    tally_sign *sign;
    /* The first argument of `sign`. */
    void *context;
};

/* A public key of any type, in the form that `tally_signer.public_key` can point to. It needs
 * no freeing, may be copied, and must outlive the signer. */
struct tally_public_key {
    /* The key in a private format. Do not store or send it. */
    uint8_t bytes[256];
};

/* Prepares a public key for a signer. P-256 keys need a ledger at feature level 4.
 *
 * Parameters:
 *   data  An Ed25519 key (32 bytes), an uncompressed P-256 point (65 bytes), a key as the
 *         ledger encodes it, or a SubjectPublicKeyInfo in DER or PEM.
 *
 * Errors:
 *   TALLY_E_MALFORMED  The data has none of these forms.
 *   TALLY_E_INVALID    The key is of another type, or the point is not on the curve.
 *   TALLY_E_NO_MEMORY  An allocation failed. */
TALLY_API TALLY_NODISCARD enum tally_err tally_public_key_parse(
    const void *data, size_t size, struct tally_public_key *ret_key, struct tally_diag *diag);

/* Returns a signer's public key as the ledger encodes it, for example for `key.enrolled`: 32
 * bytes for Ed25519, and the byte 1 followed by the point for P-256. The result borrows from
 * `signer->public_key`. */
TALLY_API const uint8_t *tally_signer_public_key(const struct tally_signer *signer,
                                                 size_t *ret_size);

/* Converts a DER-encoded ECDSA P-256 signature to the 64 bytes that a tally_sign callback
 * returns.
 *
 * Errors:
 *   TALLY_E_MALFORMED  The data is not such a signature. */
TALLY_API TALLY_NODISCARD enum tally_err tally_signature_from_der(const void *der, size_t size,
                                                                  uint8_t ret_signature[64]);

/* Creates a signer from a secret key file that `tally keygen` wrote.
 *
 * If the file is encrypted, the passphrase is the first line of the file that the environment
 * variable TALLY_PASSPHRASE_FILE names; the library never prompts. If the file refers to
 * ssh-agent or to an external signer, each signature contacts it and takes at most 60 seconds.
 * The callback returns TALLY_E_IO if that fails. A later signature tries again, unless a PIN
 * was rejected.
 *
 * If `key_file` is an https:// URL, it names a `tally signer`, which is contacted at once with
 * the token of the CI job. As the first signer of a batch, it makes each event name the job,
 * and each registration of a version and start of a run also name the job's starter. It signs
 * nothing else. Opening it and signing with it can fail with TALLY_E_ACCESS (there is no token,
 * or the signer refuses), and with TALLY_E_TIMEOUT or TALLY_E_BUSY (try again).
 *
 * Errors:
 *   TALLY_E_NOT_FOUND  The file does not exist.
 *   TALLY_E_INVALID    It is not a regular file, users other than its owner can read it, or
 *                      the passphrase is missing or wrong.
 *   TALLY_E_MALFORMED  It does not contain such a key.
 *   TALLY_E_IO         It cannot be read.
 *   TALLY_E_NO_MEMORY  An allocation failed. */
TALLY_API TALLY_NODISCARD enum tally_err tally_signer_open(const char *key_file,
                                                           struct tally_signer *ret_signer,
                                                           struct tally_diag *diag);

/* Works like tally_signer_open(), but decrypts an encrypted key with the given passphrase,
 * which it does not keep. If `passphrase` is NULL, it uses TALLY_PASSPHRASE_FILE. */
TALLY_API TALLY_NODISCARD enum tally_err tally_signer_open_passphrase(
    const char *key_file, const void *passphrase, size_t passphrase_size,
    struct tally_signer *ret_signer, struct tally_diag *diag);

/* Names the document store to which a signer for jobs uploads the job document. It does nothing
 * for another signer. tally_workflow_make() and tally_service_open() pass on what they know by
 * themselves. The first parameter that names a store counts. NULL keeps the earlier value, at
 * first $TALLY_DOCUMENTS, $TALLY_CLUSTER and $TALLY_TRUST.
 *
 * Parameters:
 *   documents   A folder, or the URL of a server.
 *   urls        As in struct tally_client_options. A server's address names that server.
 *   trust_file  The path of a trust file, which may name a server. */
TALLY_API void tally_signer_use_documents(const struct tally_signer *signer,
                                          const char *documents, const char *urls,
                                          const char *trust_file);

/* Completes the upload of a job document, which a stop and a service with an outbox do not wait
 * for. It takes a few seconds at most, and does nothing for another signer.
 *
 * Errors:
 *   TALLY_E_IO  The store lacks the document. The signed events remain valid. */
TALLY_API TALLY_NODISCARD enum tally_err tally_signer_flush(const struct tally_signer *signer,
                                                            struct tally_diag *diag);

/* Wipes and frees the key of a signer from tally_signer_open(), after tally_signer_flush(). A
 * zeroed signer, or one that the caller filled in, is left unchanged. */
TALLY_API void tally_signer_close(struct tally_signer *signer);

/* One event of a signed batch. */
struct tally_batch_event {
    /* The event hash, which identifies the event in other events, in receipts and in
     * tally_client_get_event(). */
    uint8_t hash[32];
    /* The encoded event, for tally_client_ask(). */
    const uint8_t *data;
    size_t size;
};

/* Events that were signed together. The ledger records either all of them or none. */
struct tally_batch {
    /* The encoded batch, for tally_client_append(). */
    const uint8_t *data;
    size_t size;
    /* The events, in the order in which they were given. */
    const struct tally_batch_event *events;
    size_t events_count;
};

/* Builds events from JSON and has every signer sign them as one batch. Free the result with
 * tally_batch_free().
 *
 * The function fills in `schema`, `ledger_id`, `event_id`, `claimed_time_ms`, `actor` and
 * `required_signers` if they are absent. It checks the form of the events, as a node would,
 * before it calls any signer.
 *
 * Parameters:
 *   trust    The contents of the ledger's trust file, which supplies the ledger id. If it is
 *            NULL, each event must set `ledger_id`.
 *   events   1 to 4096 JSON texts.
 *   signers  1 to 8 signers. The first is the actor, and by default signs with the meaning that
 *            the event type requires; the others sign with the meaning "approve". An event
 *            whose `actor` is "" is an event of the root keys, which all sign with the meaning
 *            of the event type.
 *
 * A signer's callback can return any error. The other errors are:
 *   TALLY_E_INVALID       There is no event, no signer or no ledger id; there are too many
 *                         signers; or a signer lacks a valid name, a key or `sign`, or has an
 *                         unknown meaning; or a text of an event appears to contain a
 *                         credential. A stop is signed with a marker in its place, and `diag`
 *                         then has a warning.
 *   TALLY_E_MALFORMED     An event or the trust file is malformed; `diag` gives the position.
 *   TALLY_E_TOO_LARGE     An event exceeds 48 KiB, or the events do not fit into a block of 1
 *                         MiB.
 *   TALLY_E_WRONG_LEDGER  An event names a different ledger than the trust file or the first
 *                         event.
 *   TALLY_E_SIGNERS       An event requires different signers, or different meanings than the
 *                         first event.
 *   TALLY_E_SIGNATURE     A callback returned a signature that does not verify with its key.
 *   TALLY_E_IO            The operating system did not provide random bytes.
 *   TALLY_E_NO_MEMORY     An allocation failed. */
TALLY_API TALLY_NODISCARD enum tally_err
tally_batch_sign(const void *trust, size_t trust_size, const char *const *events,
                 size_t events_count, const struct tally_signer *signers, size_t signers_count,
                 struct tally_batch **ret_batch, struct tally_diag *diag);

/* Builds the events as tally_batch_sign() does, but calls no signer. Use it for a dry run. The
 * `data` of the batch is NULL, and only the node checks the ledger id and the required signers
 * that an event sets itself. */
TALLY_API TALLY_NODISCARD enum tally_err tally_batch_prepare(
    const void *trust, size_t trust_size, const char *const *events, size_t events_count,
    const struct tally_signer *signers, size_t signers_count, struct tally_batch **ret_batch,
    struct tally_diag *diag);

/* Frees a batch. NULL is accepted. */
TALLY_API void tally_batch_free(struct tally_batch *batch);

/* Returns whether an encoded event is a stop: it takes a permission away, as a revocation does
 * (docs/reference/effects.md). Send a stop even if its dry run has failed. The result is false
 * if the event cannot be decoded. The function is thread-safe. */
TALLY_API bool tally_event_is_stop(const uint8_t *event, size_t event_size);

#ifdef __cplusplus
}
#endif
#endif
