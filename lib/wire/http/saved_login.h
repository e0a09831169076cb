/* saved_login - The tokens that `tally login` has saved, one for each origin, and the
 * credentials that keys have signed for reading, one for each origin and `key_file`.
 *
 * `key_file` is NULL for a token. Each is a private file in $XDG_DATA_HOME/tally/logins, or
 * ~/.local/share/tally/logins. Only the server knows whether a token is still valid. No message
 * contains a token. Thread-safe while nothing changes the environment. */
#ifndef HTTP_SAVED_LOGIN_H
#define HTTP_SAVED_LOGIN_H

#include <tally/err.h>

#include "wire/http/token_file.h"

#define LOGIN_TOKEN_PREFIX "tally_login."

/* Has the text the form of such a token? */
bool saved_login_is_token(const char *text);

/* Writes the token for the origin of `url`, or "" if there is none. The caller wipes it.
 * Errors: TALLY_E_INVALID (the file is not private, or is damaged). */
TALLY_NODISCARD enum tally_err saved_login_read(const struct http_url *url,
                                                const char *key_file,
                                                char ret_token[HTTP_TOKEN_MAX + 1],
                                                struct tally_diag *diag);
/* Replaces that token. Errors: TALLY_E_INVALID (there is no home folder), TALLY_E_IO. */
TALLY_NODISCARD enum tally_err saved_login_write(const struct http_url *url,
                                                 const char *key_file, const char *token,
                                                 struct tally_diag *diag);
/* Errors: TALLY_E_NOT_FOUND (without a message), TALLY_E_IO. */
TALLY_NODISCARD enum tally_err saved_login_remove(const struct http_url *url,
                                                  const char *key_file,
                                                  struct tally_diag *diag);

#endif
