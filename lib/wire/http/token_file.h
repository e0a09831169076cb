/* token_file - Reads the bearer token for a URL from a private file.
 *
 * Each line is "TOKEN" or "URL TOKEN", and the first one that applies counts. A line with a URL
 * applies only to that origin. Thread-safe. */
#ifndef HTTP_TOKEN_FILE_H
#define HTTP_TOKEN_FILE_H

#include <tally/err.h>

#include "wire/http/url.h"

enum { HTTP_TOKEN_MAX = 12 * 1024 }; /* a JWT can list many groups */

/* Reads the file that the environment variable names. A line without a URL applies only with
 * `unbound`. The token is "" if there is none. Errors: TALLY_E_INVALID. */
TALLY_NODISCARD enum tally_err http_token_read(const char *variable, const struct http_url *url,
                                               bool unbound, char ret_token[HTTP_TOKEN_MAX + 1],
                                               struct tally_diag *diag);

#endif
