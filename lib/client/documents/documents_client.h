/* documents_client - Chooses the document store of one command or library call, and is its
 * connection if that store is a server.
 *
 * The functions of documents.h then send their requests through the client. It authenticates
 * with the first of these that it has:
 *
 *   a token        from TALLY_TOKEN or TALLY_TOKEN_FILE; for a server's address, also from the
 *                  job's platform (wire/http/server_credential.h)
 *   a key          which signs one credential for all requests
 *   a certificate  the reader certificate, only for a server's address
 *
 * A trust file can come from another organisation, so a URL that only the trust file names gets
 * no token except that of a line "URL TOKEN". TALLY_LOG_CA names a PEM file that replaces the
 * system's certificate authorities.
 *
 * Transient failures are retried for a few seconds, and a silent server is found out as quickly
 * (struct http_liveness). Once the server has proved unreachable or has refused the caller,
 * later requests fail at once. All requests share one connection. One thread at a time. */
#ifndef DOCUMENTS_DOCUMENTS_CLIENT_H
#define DOCUMENTS_DOCUMENTS_CLIENT_H

#include <tally/client.h>
#include <tally/event.h>

#include "client/documents/documents.h"
#include "wire/http/key_credential.h"

/* Zero it and set the public members, which are borrowed and optional. */
struct documents_client {
    /* The first of these files that is a trust file of the ledger may name the server.
     * $TALLY_TRUST replaces a missing `trust_file`. */
    const char *trust_file, *ca_file;
    /* The URLs with which the caller reaches the ledger. If they are a server's address
     * (wire/http/server_address.h), that server takes the place of the trust file's. */
    const char *address;
    struct tally_certificate certificate; /* without `key_file`, the settings apply */
    const struct tally_signer *signer;
    const char *key_file; /* is loaded if there is no `signer`; NULL: $TALLY_KEY; "": none */
    uint32_t timeout_ms;  /* of a request with its retries, plus time for its bytes; 0: 30 s */
    bool urgent;          /* a stop is waiting, so a silent server is found out sooner */
    bool warned;          /* for the caller, which has told the user about the failure */
    /* Only for documents_open_named(): a last file that may be a trust file, and the URL of the
     * calling server. `told` is for the caller, which has warned that it uses another store. */
    const char *nodes_ca_file, *own_url;
    bool told;

    /* Private. */
    struct documents_server *server;
    struct documents_client *named; /* of documents_open_named() */
    struct documents_client *owner; /* whose session this client uses; NULL: its own */
    struct http_session *session;
    bool rehearsing;
    enum tally_err failure;
    struct tally_diag why;
};
void documents_client_close(struct documents_client *client);

/* Opens the first of these stores: documents_configured(location), which is a folder or a URL;
 * the server of `address`; the server that the trust file names; the ledger's default folder.
 * `ledger_id` may be NULL if the trust file has it. Without a client, this is documents_open().
 * Nothing is sent, and the store is valid until the client is closed. Errors: TALLY_E_INVALID,
 * TALLY_E_MALFORMED (a trust file that names a server), TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err documents_choose(struct documents_client *client,
                                                const char *location,
                                                const struct tally_hash *ledger_id,
                                                struct documents *ret_store,
                                                struct tally_diag *diag);

/* If documents_choose() would choose a server, this starts to connect to it in the background.
 * Call it early in a command that will probably need the server. It reports no errors, and
 * `client` may be NULL. */
void documents_client_prepare(struct documents_client *client, const char *location);
/* Returns the client's session (wire/http/session.h) for the command's other requests. It is
 * NULL if `client` is, or if memory runs out. */
struct http_session *documents_client_session(struct documents_client *client);

/* Opens the server that the trust file names, which is the store that approvers read. Returns
 * false if there is none, or if its URL is that of `used`. It may still be the same store under
 * another name. Nothing is sent. Its requests give up within two seconds, and their failures
 * are not those of `client`, which may be NULL. */
bool documents_open_named(struct documents_client *client, const struct documents *used,
                          const struct tally_hash *ledger_id, struct documents *ret_store);

/* Returns the first error that kept the client from using the server, or TALLY_OK. A missing,
 * erased or damaged document is no such error. `client` may be NULL. */
TALLY_NODISCARD enum tally_err documents_client_failure(const struct documents_client *client,
                                                        struct tally_diag *diag);
/* Returns whether the client has given up because the server is unreachable or unavailable. */
bool documents_client_is_down(const struct documents_client *client);

/* ---- rehearsals ------------------------------------------------------------------------ */

/* Code that reads many documents can run several times, so that they are downloaded together.
 * These functions accept a NULL client, and do nothing for a store that is no server. */

/* While `on`, a call of the store that would need the network is only noted. It fails at once
 * with TALLY_E_IO, which is no failure of the client. A client that has given up on the server
 * needs no network, so its reads fail as usual. documents_ask_server() and the store of
 * documents_open_named() are not affected. */
void documents_client_rehearse(struct documents_client *client, bool on);
/* Returns how many documents were noted since the last documents_client_fetch_missed(). */
size_t documents_client_missed(const struct documents_client *client);
/* Downloads the noted documents, also during a rehearsal, and keeps each result or error until
 * the client is closed or changes that document. Later reads get these without the network.
 * What exceeds the limits of download_cache.h is neither noted nor kept. */
void documents_client_fetch_missed(struct documents_client *client);

/* ---- other routes ---------------------------------------------------------------------- */

struct json_t;

/* Calls /v1/ROUTE of the store's server, or of the trust file's if the store is a folder. It
 * posts `body`, or gets the route if that is NULL, and returns a new JSON value. It uses the
 * credentials and the session of `client`, but its failures are not those of `client`, and its
 * default timeout is 5 seconds. The request must be idempotent. Errors: TALLY_E_NOT_FOUND (no
 * server is named), TALLY_E_IO, TALLY_E_ACCESS, and those of documents_choose() and of a
 * signer. */
TALLY_NODISCARD enum tally_err documents_ask_server(
    struct documents_client *client, const char *location, const struct tally_hash *ledger_id,
    const char *route, const struct json_t *body, struct json_t **ret_reply,
    struct tally_diag *diag);

struct documents_outcome {
    unsigned status; /* of the last reply, or 0 */
    bool is_down;    /* the failure is temporary */
};
/* Works like documents_ask_server(), and always sets `ret_outcome`, which explains
 * TALLY_E_IO. */
TALLY_NODISCARD enum tally_err documents_ask_server_noting(
    struct documents_client *client, const char *location, const struct tally_hash *ledger_id,
    const char *route, const struct json_t *body, struct json_t **ret_reply,
    struct documents_outcome *ret_outcome, struct tally_diag *diag);

/* Call it after documents_remove(). If the store is a server that has warned that its bucket
 * keeps deleted documents, it returns a new array of the unverified texts, and otherwise NULL.
 */
struct json_t *documents_purge_warnings(const struct documents *store);

/* Errors: TALLY_E_INVALID, unless the URL is that of a site with HTTPS or on this machine. */
TALLY_NODISCARD enum tally_err documents_url_check(const char *url, struct tally_diag *diag);

#endif
