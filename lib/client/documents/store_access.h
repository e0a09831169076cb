/* store_access - Finds the credential with which a client calls a server's document store.
 *
 * documents_client.h lists the credentials in their order. Thread-safe. */
#ifndef DOCUMENTS_STORE_ACCESS_H
#define DOCUMENTS_STORE_ACCESS_H

#include "client/documents/documents_client.h"
#include "wire/http/token_file.h"

/* Everything is borrowed. */
struct store_access {
    const struct documents_client *client;
    const struct http_url *url;
    bool from_trust;                    /* the user did not name the URL */
    const struct tally_hash *ledger_id; /* NULL if it is unknown */
};

/* Writes a token, or "". The caller wipes it. Errors: those of job_token_get(). */
TALLY_NODISCARD enum tally_err store_access_token(const struct store_access *access,
                                                  char ret_token[HTTP_TOKEN_MAX + 1],
                                                  struct tally_diag *diag);
/* Writes a credential that only reads, if that saves a passphrase (wire/http/key_login.h), or
 * "". Errors: those of key_login_renew(). */
TALLY_NODISCARD enum tally_err store_access_login(const struct store_access *access,
                                                  char ret_text[CREDENTIAL_TEXT_SIZE],
                                                  struct tally_diag *diag);
/* Writes a short-lived credential that a key or the reader certificate signs, or "". Errors:
 * those of loading a key and of signer_sign(), and TALLY_E_INVALID for a passkey or an unknown
 * ledger. */
TALLY_NODISCARD enum tally_err store_access_sign(const struct store_access *access,
                                                 char ret_text[HTTP_TOKEN_MAX + 1],
                                                 struct tally_diag *diag);

#endif
