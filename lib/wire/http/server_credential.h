/* server_credential - Chooses the bearer credential for a Tally server's address.
 *
 * The first of these counts: a token that the user has configured; a credential that the key of
 * the reader certificate signs; a token that the platform offers (wire/http/job_token.h). An
 * address from a trust file gets only a token that is bound to it. Without any of these, the
 * caller turns to an enrolled key (key_login.h). Thread-safe. */
#ifndef HTTP_SERVER_CREDENTIAL_H
#define HTTP_SERVER_CREDENTIAL_H

#include <tally/client.h>

#include "wire/http/server_address.h"
#include "wire/http/token_file.h"

struct saved_context;

/* Returns the reader certificate of the settings (base/os/setting.h), or else only the enrolled
 * key, or neither. `context` is NULL unless the caller has selected its own. */
struct tally_certificate server_reader(const struct saved_context *context);
/* Returns the file of a reader's enrolled key, or NULL. */
const char *server_reader_key(struct tally_certificate reader);
/* Returns the PEM file that replaces the system's authorities for a URL, or NULL. That is
 * $TALLY_LOG_CA, or else the file of a context in use, which applies only to its own server. */
const char *server_authority(const struct http_url *url);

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
