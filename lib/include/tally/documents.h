/* tally/documents.h - Reads, stores and erases the documents that events name.
 *
 * A document is a file that stays off the ledger, such as a report. An event names it by its
 * SHA-256 or by a salted commitment, and the document store holds it. The store is a folder or
 * a server. A server is used with the token in $TALLY_TOKEN or $TALLY_TOKEN_FILE, or else with
 * an enrolled key. Each function can then also return TALLY_E_TIMEOUT (the server is
 * unreachable or unavailable, so try again later), TALLY_E_IO (it refuses the document),
 * TALLY_E_ACCESS and the errors of the key's signer.
 *
 * The functions are thread-safe, but only one thread may use a client at a time. */
#ifndef TALLY_DOCUMENTS_H
#define TALLY_DOCUMENTS_H

#include <stddef.h>
#include <stdint.h>
#include <tally/client.h>
#include <tally/err.h>
#include <tally/workflow.h>

#ifdef __cplusplus
extern "C" {
#endif

/* Selects a document store. */
struct tally_documents {
    /* The store's folder, or the server's URL. NULL selects $TALLY_DOCUMENTS, then the server
     * that the trust file names, and then the ledger's default store. */
    const char *folder;
    /* The 32 bytes of the ledger's id, which select the default store. If this is NULL and the
     * id is needed, `client` asks a node for it. */
    const uint8_t *ledger_id;
    /* A client that was opened with the option `fresh`; may be NULL except for erasing. */
    struct tally_client *client;
    /* Receives warnings; may be NULL. */
    tally_note *note;
    /* The first argument of `note`. */
    void *context;
};

/* What the functions that end in `_as` use instead of the environment. */
struct tally_documents_user {
    /* The path of the ledger's trust file, which may name the server. NULL: $TALLY_TRUST. */
    const char *trust_file;
    /* An enrolled key, which signs one credential for the server. NULL: $TALLY_KEY. */
    const struct tally_signer *signer;
};

/* Reads the document with this SHA-256 or commitment, and verifies it. Free *ret_data with
 * tally_document_free(). The errors are those of tally/client.h, and these:
 *   TALLY_E_NOT_FOUND  The store does not have the document.
 *   TALLY_E_CORRUPT    The stored document does not match the hash.
 *   TALLY_E_IO         The store cannot be read.
 *   TALLY_E_INVALID    No store is configured, and there is no default store. */
TALLY_API TALLY_NODISCARD enum tally_err
tally_document_read(const struct tally_documents *store, const uint8_t hash[32],
                    uint8_t **ret_data, size_t *ret_size, struct tally_diag *diag);

/* Works like tally_document_read() with a trust file and a key. `user` may be NULL. */
TALLY_API TALLY_NODISCARD enum tally_err tally_document_read_as(
    const struct tally_documents *store, const struct tally_documents_user *user,
    const uint8_t hash[32], uint8_t **ret_data, size_t *ret_size, struct tally_diag *diag);

/* Frees a result of tally_document_read(). NULL is accepted. */
TALLY_API void tally_document_free(uint8_t *data);

/* Deletes documents and their salts after an erasure.executed event was recorded. `hashes`
 * holds `count` hashes of 32 bytes. A document is deleted only if the log shows that it was
 * erased for every event that names it; otherwise `note` receives a warning. Copies that no
 * event names, such as uploads, are deleted too. The function reads the whole log, and is
 * idempotent. The errors are those of tally/client.h, and TALLY_E_IO. */
TALLY_API TALLY_NODISCARD enum tally_err
tally_documents_erase(const struct tally_documents *store, const uint8_t *hashes, size_t count,
                      struct tally_diag *diag);

/* Works like tally_documents_erase() with a trust file and a key. `user` may be NULL. */
TALLY_API TALLY_NODISCARD enum tally_err tally_documents_erase_as(
    const struct tally_documents *store, const struct tally_documents_user *user,
    const uint8_t *hashes, size_t count, struct tally_diag *diag);

/* Lists the versions that a stop has reached by any path, such as their base, their data or a
 * copy of their weights. They need not be approved or deployed. `model` is "model/<name>", or
 * NULL for all models. The result is a JSON object with the `size` and all `items` of the
 * route /v1/stops (docs/reference/http-api.md). It is an unverified response. Free it with
 * tally_event_free().
 *
 * The function asks the store's server. If the store is a folder, it asks the server that its
 * `client` uses, or else the one that the trust file names. It needs full access there. `user`
 * may be NULL. The errors are these:
 *   TALLY_E_NOT_FOUND  The model is not registered, or no server is known.
 *   TALLY_E_TIMEOUT    The server is unreachable, or is not ready.
 *   TALLY_E_ACCESS     The server refuses the caller.
 *   TALLY_E_IO         The server gave no complete and current list.
 *   TALLY_E_MALFORMED  Its response is no such list.
 *   TALLY_E_INVALID    A name or the store's URL is not valid. */
TALLY_API TALLY_NODISCARD enum tally_err
tally_stopped_list(const struct tally_documents *store, const struct tally_documents_user *user,
                   const char *model, char **ret_json, struct tally_diag *diag);

/* The documents of an event, in memory. */
struct tally_staged;

/* Builds an event as tally_workflow_make() does, but returns its documents instead of storing
 * them, so that an event that is never sent leaves nothing behind. *ret_staged is NULL if there
 * are none. Free it with tally_staged_free(). */
TALLY_API TALLY_NODISCARD enum tally_err tally_workflow_stage(
    struct tally_client *client, const struct tally_workflow *workflow, char **ret_event,
    struct tally_staged **ret_staged, struct tally_diag *diag);

/* Works like tally_workflow_stage(), but passes the routine notes to `routine`, with the
 * workflow's `context`. They only confirm what was done, such as which base was chosen. The
 * workflow's `note` then receives only the notes that need attention. `routine` may be NULL. */
TALLY_API TALLY_NODISCARD enum tally_err tally_workflow_stage_with(
    struct tally_client *client, const struct tally_workflow *workflow, tally_note *routine,
    char **ret_event, struct tally_staged **ret_staged, struct tally_diag *diag);

/* Puts staged documents into a store; call it before the event is sent. A file that is too
 * large, a default store that cannot be written, and any failure for the documents of a stop
 * cause only a warning. So do the contents of a registration, if the default store can keep
 * them for `tally documents upload`. The errors are TALLY_E_IO and TALLY_E_INVALID. */
TALLY_API TALLY_NODISCARD enum tally_err tally_staged_store(const struct tally_documents *store,
                                                            const struct tally_staged *staged,
                                                            struct tally_diag *diag);

/* Works like tally_staged_store() with a trust file and a key. `user` may be NULL. */
TALLY_API TALLY_NODISCARD enum tally_err tally_staged_store_as(
    const struct tally_documents *store, const struct tally_documents_user *user,
    const struct tally_staged *staged, struct tally_diag *diag);

/* Frees a result of tally_workflow_stage(). NULL is accepted. */
TALLY_API void tally_staged_free(struct tally_staged *staged);

#ifdef __cplusplus
}
#endif
#endif
