/* tally/client.h - A blocking client for a running ledger.
 *
 * The client reads from a near node among those that it is given, and finds the leader for
 * appends. It retries when a node is busy, is unreachable or has lost leadership, and it gives
 * up at a deadline. TLS is provided by OpenSSL.
 *
 * Appending is idempotent. The ledger records an event id once, however often the event
 * arrives, and returns the first outcome again. TALLY_E_TIMEOUT from an append means that the
 * outcome is unknown, not that the append failed: repeat the call with the same batch.
 *
 * Responses are unverified. The client authenticates only the connection, and only with
 * tls+tcp. Verify proofs with tally/receipt.h, tally/status.h or tally/verify.h.
 *
 * The queries and results are defined in tally/client_types.h. The caller owns each result, and
 * everything that it points to, until it calls tally_client_result_free().
 *
 * Only one thread may use a client at a time; different clients are independent. In a process
 * that was forked after its parent first opened a client, every call fails with
 * TALLY_E_INVALID. A process that is started with exec or posix_spawn is not affected.
 *
 * Besides its own errors, each function that sends a request can return the error that a node
 * reported, with the node's message in `diag`, or one of these:
 *   TALLY_E_TIMEOUT    No final response arrived before the deadline.
 *   TALLY_E_BUSY       The nodes refused the request because of a limit until the deadline
 *                      passed. Nothing was recorded.
 *   TALLY_E_ACCESS     The node restricts access, and the client's certificate is missing or
 *                      does not permit the request. Nothing was read or recorded.
 *   TALLY_E_NO_MEMORY  An allocation failed. */
#ifndef TALLY_CLIENT_H
#define TALLY_CLIENT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <tally/client_types.h>
#include <tally/err.h>
#include <tally/event.h>
#include <tally/node_status.h>
#include <tally/verify.h>

#ifdef __cplusplus
extern "C" {
#endif

/* An opaque handle, created by tally_client_open(). */
struct tally_client;

/* The options of tally_client_open(). */
struct tally_client_options {
    /* The client URLs of 1 to 32 nodes, separated by commas. Either all have the form
     * "tls+tcp://host:port" or all "tcp://host:port". Any subset of the nodes is enough.
     *
     * Or the address of one Tally server: "https://host[:port][/path]", or "http://" for this
     * machine. The client then honours HTTPS_PROXY, and TALLY_LOG_CA names a private authority.
     * Its credential is the token in TALLY_TOKEN or TALLY_TOKEN_FILE, or else the reader
     * certificate, or else the token of the job's platform, or else the enrolled key. Put
     * "trust+" before an address that the user did not give, so that it gets only a token that
     * is bound to it. Checks with tally/gate.h then require a trust file, and a yes always
     * needs a proof. The calls in this header verify nothing, as with nodes. A server that
     * refuses the caller, is not trusted or is too old gives TALLY_E_ACCESS, and
     * tally_client_transfer() is refused.
     *
     * Or NULL, for the address and the credentials of the user's context (tally/settings.h). A
     * client that gets URLs or `ca_file` never uses the current context. */
    const char *urls;
    /* A PEM file with the certificates of the nodes or of their issuer, or a trust file that
     * lists the nodes' keys. A node's certificate must have the name "tally". The file is
     * required with tls+tcp, refused with tcp, and does not apply to a server. With a trust
     * file, the client follows signed membership changes to nodes that joined later. While a
     * trust file is missing or invalid, the last valid content that the library has read from
     * that path applies. */
    const char *ca_file;
    /* The time limit of each call, from 1 to 3600000 ms. 0 selects the default, 30000. */
    uint32_t timeout_ms;
    /* If true, reads are linearizable: a read sees every event that was acknowledged to any
     * client before the call. If false, a node responds from its own state, which may lag. */
    bool fresh;
};

/* The certificate that a client presents to nodes that restrict access. Other nodes do not ask
 * for it, and tcp:// URLs do not use it. Changed files apply to the next connection. */
struct tally_certificate {
    /* A PEM file with the certificate and any intermediate ones; NULL presents none. */
    const char *cert_file;
    /* A PEM file with the private key; NULL if the key is in `cert_file`. Without `cert_file`,
     * it is the file of an enrolled key, with which the client reads through a server. */
    const char *key_file;
};

/* Selects when tally_client_append() returns. */
enum tally_ack {
    /* The events are on the disks of a majority, and each has been allowed or denied. */
    TALLY_ACK_COMMITTED = 1,
    /* A published checkpoint also covers the events. The result includes their receipts. */
    TALLY_ACK_PROOF = 2,
};

/* Creates a client. No request is sent, and no node needs to be running. The client presents
 * the certificate that the environment variables TALLY_CERT and TALLY_CERT_KEY name, if any.
 * Otherwise it reads through a server with the key in TALLY_KEY. `options` may be NULL.
 *
 * Errors:
 *   TALLY_E_INVALID    An option is invalid; `diag` names it.
 *   TALLY_E_IO         `ca_file` or the certificate cannot be used.
 *   TALLY_E_NO_MEMORY  An allocation failed. */
TALLY_API TALLY_NODISCARD enum tally_err
tally_client_open(const struct tally_client_options *options, struct tally_client **ret_client,
                  struct tally_diag *diag);

/* Works like tally_client_open(), but presents `certificate` and ignores those
 * variables. If `certificate` is NULL, the variables apply. */
TALLY_API TALLY_NODISCARD enum tally_err tally_client_open_as(
    const struct tally_client_options *options, const struct tally_certificate *certificate,
    struct tally_client **ret_client, struct tally_diag *diag);

/* Returns true if the reader certificate or the trust file expires soon or has expired, and
 * then writes a warning with the remedy. "Soon" is within 30 days, or less for a short-lived
 * certificate. The library prints nothing, so a service should call this daily and log the
 * warning.
 *
 * If `certificate` is NULL, TALLY_CERT applies. `trust` is the text of the trust file, or
 * NULL. Whatever cannot be read gives no warning. Thread-safe. */
TALLY_API bool tally_expiry_warning(const struct tally_certificate *certificate,
                                    const void *trust, size_t trust_size,
                                    struct tally_diag *ret_warning);

/* Reads a trust file. If the file is unusable now, the result is the last valid content that
 * the library has read from this path in this process, so that a service can still record a
 * stop; `diag` then names the fault. Free the string with tally_trust_free(). Thread-safe.
 *
 * Errors, if the path never had a valid content: TALLY_E_NOT_FOUND, TALLY_E_IO,
 * TALLY_E_TOO_LARGE, and those of a trust file in tally_receipt_verify(). */
TALLY_API TALLY_NODISCARD enum tally_err tally_trust_read(const char *path, char **ret_text,
                                                          struct tally_diag *diag);

/* Frees a result of tally_trust_read(). NULL is accepted. */
TALLY_API void tally_trust_free(char *text);

/* Closes a client. Its results stay valid. NULL is accepted. */
TALLY_API void tally_client_close(struct tally_client *client);

/* Frees a result that a request function returned. NULL is accepted. */
TALLY_API void tally_client_result_free(const void *result);

/* Records the events of a signed batch. `batch` is an encoded Batch message of at most 1 MiB,
 * as tally_batch_sign() creates it. A denial is not an error: check `allowed` in each outcome.
 *
 * Nothing is recorded after these errors:
 *   TALLY_E_TOO_LARGE     The batch exceeds a size limit.
 *   TALLY_E_CONFLICT      An event id is already recorded with different content or occurs
 *                         twice, or the batch mixes new and recorded events.
 *   TALLY_E_UNKNOWN_KEY   A signing key is not enrolled.
 *   TALLY_E_SIGNERS       The signers are not the ones that the events require; or a key is
 *                         revoked or a principal suspended, and the ledger has recorded as many
 *                         of their denials as it allows.
 *   TALLY_E_BUSY          The actor's rate limit or an overload lasted until the deadline.
 *   TALLY_E_FAULT         The rules failed on the named event. Sign and resend each stop alone.
 *   TALLY_E_SIGNATURE     A signature does not verify.
 *   TALLY_E_WRONG_LEDGER  The events are for a different ledger. */
TALLY_API TALLY_NODISCARD enum tally_err tally_client_append(
    struct tally_client *client, const uint8_t *batch, size_t batch_size, enum tally_ack ack,
    const struct tally_append_result **ret_result, struct tally_diag *diag);

/* Fetches the record with this index. Returns TALLY_E_NOT_FOUND if the responding node does not
 * have it, or does not have it yet. */
TALLY_API TALLY_NODISCARD enum tally_err
tally_client_get(struct tally_client *client, uint64_t index,
                 const struct tally_get_result **ret_result, struct tally_diag *diag);

/* Fetches the record of the event with this hash. Returns TALLY_E_NOT_FOUND if the responding
 * node does not have it, or does not have it yet. */
TALLY_API TALLY_NODISCARD enum tally_err
tally_client_get_event(struct tally_client *client, const uint8_t event_hash[32],
                       const struct tally_get_result **ret_result, struct tally_diag *diag);

/* Fetches records in index order. An empty result is not an error. Returns TALLY_E_INVALID if
 * `query` is out of range. To keep a position in the log, use tally_client_follow(). */
TALLY_API TALLY_NODISCARD enum tally_err
tally_client_log(struct tally_client *client, const struct tally_log_query *query,
                 const struct tally_log_result **ret_result, struct tally_diag *diag);

/* A position in the log. A disaster recovery reuses the indexes of lost records, so the cursor
 * also identifies the history that was read. Store all of its members. A zeroed cursor is the
 * beginning of the log. */
struct tally_log_cursor {
    /* The first index to consider. */
    uint64_t next;
    /* The time of the history's newest recovery, or 0. Set it to UINT64_MAX if you have only an
     * index; the first call then detects a recovery only if `next` is beyond the log. */
    uint64_t recovered_ms;
    /* The index of the history's first recovery, or 0. */
    uint64_t first_recovery;
};

/* Works like tally_client_log(), but starts at `cursor` instead of `query->from`, and advances
 * it. If the call has waited and returns no records, a quorum has confirmed the history.
 *
 * Errors:
 *   TALLY_E_LOST   A recovery has replaced the log, and the cursor was moved back. Discard what
 *                  you have read from `cursor->next` on, and call the function again.
 *   TALLY_E_STALE  The node is a former member, which lacks a recovery that the cursor has. */
TALLY_API TALLY_NODISCARD enum tally_err
tally_client_follow(struct tally_client *client, const struct tally_log_query *query,
                    struct tally_log_cursor *cursor, const struct tally_log_result **ret_result,
                    struct tally_diag *diag);

/* Fetches the receipt of one record, under the newest checkpoint that at least
 * `cosignatures_min` members have cosigned. The node waits up to `wait_ms` for such a
 * checkpoint.
 *
 * Errors:
 *   TALLY_E_NOT_FOUND  The record does not exist.
 *   TALLY_E_QUORUM     No such checkpoint was published in time. */
TALLY_API TALLY_NODISCARD enum tally_err tally_client_prove(
    struct tally_client *client, uint64_t index, uint32_t cosignatures_min, uint32_t wait_ms,
    const struct tally_prove_result **ret_result, struct tally_diag *diag);

/* Works like tally_client_prove() for several consecutive records. If the client is `fresh` and
 * the query sets `count` or `since`, the read is linearizable. */
TALLY_API TALLY_NODISCARD enum tally_err
tally_client_prove_many(struct tally_client *client, const struct tally_prove_query *query,
                        const struct tally_prove_result **ret_result, struct tally_diag *diag);

/* Fetches the state of whichever node responds. To query a particular node, open a client with
 * only that node's URL. */
TALLY_API TALLY_NODISCARD enum tally_err
tally_client_status(struct tally_client *client, const struct tally_status_result **ret_result,
                    struct tally_diag *diag);

/* Asks the leader to transfer leadership. The request is signed with an enrolled key of a
 * principal that has the role admin.
 *
 * Parameters:
 *   member  The id of the new leader, or 0 for the most up-to-date member.
 *   seed    The 32-byte seed of the signing key. The client does not keep it.
 *
 * TALLY_OK only means that the leader received the request; tally_client_status() shows which
 * node leads. Nothing changes if `member` is not a voter or is unreachable. The function
 * returns TALLY_E_SIGNERS or TALLY_E_SIGNATURE if the key is not authorised. */
TALLY_API TALLY_NODISCARD enum tally_err tally_client_transfer(struct tally_client *client,
                                                               uint32_t member,
                                                               const uint8_t seed[32],
                                                               struct tally_diag *diag);

/* Works like tally_client_transfer() with an Ed25519 signer (tally/event.h) instead of a seed.
 * It can also return the errors of the signer's callback. */
TALLY_API TALLY_NODISCARD enum tally_err
tally_client_transfer_by(struct tally_client *client, uint32_t member,
                         const struct tally_signer *signer, struct tally_diag *diag);

/* Looks up a key by its id. Returns TALLY_E_UNKNOWN_KEY if the key is not enrolled. */
TALLY_API TALLY_NODISCARD enum tally_err
tally_client_key(struct tally_client *client, const uint8_t key_id[32],
                 const struct tally_key_result **ret_result, struct tally_diag *diag);

/* Fetches the current state of a subject, such as model/scorer. Returns TALLY_E_NOT_FOUND if
 * the subject is not registered. */
TALLY_API TALLY_NODISCARD enum tally_err
tally_client_subject(struct tally_client *client, const char *subject,
                     const struct tally_subject_result **ret_result, struct tally_diag *diag);

/* Works like tally_client_subject(), and adds a proof of how many records, and which ones, are
 * about exactly this subject. The read is linearizable, as it is for every status proof. */
TALLY_API TALLY_NODISCARD enum tally_err tally_client_subject_proof(
    struct tally_client *client, const char *subject,
    const struct tally_subject_result **ret_result, struct tally_diag *diag);

/* Asks whether an artifact may run in an environment now. A no is a result, not an error. The
 * answer is unverified. Use a `fresh` client to be sure that it reflects the latest events.
 *
 * Errors:
 *   TALLY_E_NOT_FOUND  The environment, endpoint or version is not registered.
 *   TALLY_E_INVALID    `query` is invalid. */
TALLY_API TALLY_NODISCARD enum tally_err
tally_client_check(struct tally_client *client, const struct tally_check_query *query,
                   const struct tally_check_result **ret_result, struct tally_diag *diag);

/* Lists one page of the versions that are live at endpoints, and whether each may run. */
TALLY_API TALLY_NODISCARD enum tally_err
tally_client_live(struct tally_client *client, const struct tally_live_query *query,
                  const struct tally_live_result **ret_result, struct tally_diag *diag);

/* Lists one page of open approval requests, or the approval state of one version. Returns
 * TALLY_E_NOT_FOUND if the version is not registered. */
TALLY_API TALLY_NODISCARD enum tally_err tally_client_approvals(
    struct tally_client *client, const struct tally_approvals_query *query,
    const struct tally_approvals_result **ret_result, struct tally_diag *diag);

/* Performs a dry run: reports whether an event would be allowed now if all of its required
 * signers signed it. Nothing is recorded. The result is not a promise, because a later append
 * is decided again. Use a `fresh` client.
 *
 * `event` is an encoded Event message of at most 48 KiB that names its signers, such as the
 * `data` of a struct tally_batch_event. The errors are those of tally_client_append(). */
TALLY_API TALLY_NODISCARD enum tally_err
tally_client_ask(struct tally_client *client, const uint8_t *event, size_t event_size,
                 const struct tally_ask_result **ret_result, struct tally_diag *diag);

#ifdef __cplusplus
}
#endif
#endif
