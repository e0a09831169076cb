/* documents_server - The requests behind the functions of documents.h for a store that is a
 * server. Only this folder includes it. One thread at a time.
 *
 * Every function can fail with TALLY_E_IO (the server is unreachable, or failed),
 * TALLY_E_ACCESS, TALLY_E_INVALID (the token or the key is unusable) and the errors of the
 * key's signer. */
#ifndef DOCUMENTS_DOCUMENTS_SERVER_H
#define DOCUMENTS_DOCUMENTS_SERVER_H

#include <tally/event.h>

#include "client/documents/documents_client.h"
#include "crypto/pubkey.h"
#include "wire/http/client.h"
#include "wire/http/token_file.h"
#include "wire/http/url.h"

/* ---- credential ------------------------------------------------------------------------ */

/* A short-lived bearer credential for a server's documents, signed by a person's
 * or a service's key.
 *
 * It is valid for one ledger and one web origin, and it is not an event
 * (docs/reference/formats.md, "Credentials for documents"). Thread-safe. */

#define CREDENTIAL_PREFIX "tally_key."

enum {
    CREDENTIAL_LIFE_S = 10 * 60, /* a server allows its clock to differ by as much again */
    CREDENTIAL_ORIGIN_SIZE = HTTP_AUTHORITY_SIZE + 8,
    CREDENTIAL_TEXT_SIZE = 640,
};

struct credential {
    struct tally_hash ledger_id;
    uint64_t until_s;                    /* the expiry, in seconds since 1970 */
    char origin[CREDENTIAL_ORIGIN_SIZE]; /* "https://tally.example" */
    struct pubkey key;                   /* set by credential_verify() */
};

/* Errors: those of signer_sign(), and TALLY_E_INVALID for a passkey. */
TALLY_NODISCARD enum tally_err credential_sign(const struct credential *credential,
                                               const struct tally_signer *signer,
                                               char ret_text[CREDENTIAL_TEXT_SIZE],
                                               struct tally_diag *diag);
/* Returns whether the key in the text has signed it. Anybody can make such a text, so the
 * caller checks the key, the ledger, the origin and the expiry. It does not block. */
bool credential_verify(const char *text, struct credential *ret_credential);

/* ---- documents server ------------------------------------------------------------------ */

enum { DOCUMENTS_URL_SIZE = 256 };

struct documents_server {
    struct documents_client *client;
    char base[DOCUMENTS_URL_SIZE + 1]; /* ends with a slash */
    struct http_url url;
    bool from_trust; /* the user did not name the URL */
    bool has_ledger_id;
    struct tally_hash ledger_id;

    char authorization[sizeof "Bearer " + HTTP_TOKEN_MAX]; /* or "" */
    uint64_t renew_ms; /* the clock_boot_ms() at which `authorization` is made again */
    struct http_client_connection *connection;
    bool given_up; /* every further request repeats the client's failure */
};

/* Sets server->authorization, unless it is current. It stays empty without a token or a key. */
TALLY_NODISCARD enum tally_err server_authorise(struct documents_server *server,
                                                struct tally_diag *diag);

/* Downloads and verifies the document with this hash, whether or not it is salted. */
TALLY_NODISCARD enum tally_err server_get(struct documents_server *server,
                                          const struct tally_hash *hash,
                                          struct document *ret_document,
                                          struct tally_diag *diag);
TALLY_NODISCARD enum tally_err server_probe(struct documents_server *server,
                                            const struct tally_hash *hash, bool *ret_erased,
                                            struct tally_diag *diag);
TALLY_NODISCARD enum tally_err server_put(struct documents_server *server,
                                          const struct document *document,
                                          struct tally_diag *diag);
TALLY_NODISCARD enum tally_err server_purge(struct documents_server *server,
                                            const struct tally_hash *hash, bool *ret_deleted,
                                            struct tally_diag *diag);

#endif
