/* bearer - Shared secrets that requests carry in a header.
 *
 * A file has one secret on each line, so that an old and a new one can overlap during a
 * rotation. It is read again when it changes. Thread-safe. */
#ifndef HTTP_SERVER_BEARER_H
#define HTTP_SERVER_BEARER_H

#include <tally/err.h>

#include "http_server/message.h"

enum { HTTP_SECRET_MIN = 16, HTTP_SECRET_MAX = 256, HTTP_SECRETS_MAX = 16 };

struct http_secrets;

/* Read the file. `what` names a secret in messages. `log` may be NULL; it is told when a later
 * version of the file cannot be used. The strings must stay valid. Errors: TALLY_E_INVALID (the
 * number of secrets, or the length or characters of one), and those of file_read().
 * Close the result even after an error. */
TALLY_NODISCARD enum tally_err http_secrets_open(const char *path, const char *what,
                                                 void (*log)(void *context, const char *text),
                                                 void *context,
                                                 struct http_secrets **ret_secrets,
                                                 struct tally_diag *diag);
/* The same for the keys of http_secrets_hmac(). The file must be private (file_read_private()),
 * and a key needs twice the length, because it can be guessed offline. */
TALLY_NODISCARD enum tally_err http_secrets_open_keys(
    const char *path, const char *what, void (*log)(void *context, const char *text),
    struct http_secrets **ret_secrets, struct tally_diag *diag);
void http_secrets_close(struct http_secrets *secrets); /* NULL is accepted */
/* Compare in constant time. `given` may be NULL. A file that cannot be used has no secrets. */
bool http_secrets_have(struct http_secrets *secrets, const char *given);
/* Compute HMAC-SHA-256 with the secret at `index`. Returns false if there is none. */
bool http_secrets_hmac(struct http_secrets *secrets, size_t index, struct bytes message,
                       uint8_t ret_code[32]);

/* Return the token of the header "Authorization: Bearer TOKEN", or NULL. */
const char *http_bearer(const struct http_request *request);

#endif
