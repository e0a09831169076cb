/* server_credential - Chooses the bearer credential for a Tally server's address.
 *
 * The first of these counts: a token that the user has configured; a credential that the key of
 * the reader certificate signs; a token that the platform offers (wire/http/job_token.h). An
 * address from a trust file gets only a token that is bound to it. Thread-safe. */
#ifndef HTTP_SERVER_CREDENTIAL_H
#define HTTP_SERVER_CREDENTIAL_H

#include <tally/client.h>

#include "wire/http/server_address.h"
#include "wire/http/token_file.h"

/* Writes a current token, or "". With `has_certificate`, it looks for no platform's token. The
 * caller wipes the token. Errors: those of job_token_get(). */
TALLY_NODISCARD enum tally_err server_token(const struct server_address *address,
                                            bool has_certificate,
                                            char ret_token[HTTP_TOKEN_MAX + 1],
                                            struct tally_diag *diag);
/* Works like server_token(), but falls back to `certificate`, unless its `cert_file` is NULL.
 * Further errors: TALLY_E_IO, TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err server_credential(const struct server_address *address,
                                                 struct tally_certificate certificate,
                                                 char ret_text[HTTP_TOKEN_MAX + 1],
                                                 struct tally_diag *diag);

#endif
