/* sign_in - OpenID Connect for a server: bearer JWTs for the API, and sessions for the console.
 *
 * docs/reference/sign-in.md describes the behaviour. Every function takes NULL for a server
 * without sign-in. Thread-safe, and no function waits for a provider. */
#ifndef SIGN_IN_SIGN_IN_H
#define SIGN_IN_SIGN_IN_H

#include <stdio.h>

#include "http_server/server.h"
#include "server/api/caller.h"

#define SIGN_IN_PATH        "/sign-in"            /* other sites may lead to it and below it */
#define SIGN_IN_TOKEN_PATH  SIGN_IN_PATH "/token" /* begins a sign-in for `tally login` */
#define SIGN_IN_STATUS_PATH "/session"

struct output;
struct sign_in;
struct sign_in_settings;

/* Reads the files, but contacts no provider. The settings must stay valid. Close the result
 * even after an error. Errors: TALLY_E_INVALID, and those of file_read(). */
TALLY_NODISCARD enum tally_err sign_in_open(const struct sign_in_settings *settings,
                                            struct sign_in **ret_sign_in,
                                            struct tally_diag *diag);
/* A server starts although its accounts file is unusable, so that it can take stops. This
 * checks the file. Errors: those of accounts_read(), except TALLY_E_NOT_FOUND. */
TALLY_NODISCARD enum tally_err sign_in_check_accounts(struct output *output,
                                                      const struct sign_in_settings *settings,
                                                      struct tally_diag *diag);
/* Only before sign_in_start(). */
void sign_in_close(struct sign_in *sign_in);
/* Begins to fetch keys. The runtime must be open. */
void sign_in_start(struct sign_in *sign_in, struct http_server *listener);
/* Reads the accounts file if it has changed, so that the server remembers a version even if no
 * request arrives. The runtime must be open. */
void sign_in_read_accounts(const struct sign_in *sign_in);
void sign_in_metrics(const struct sign_in *sign_in, FILE *out);
/* Can people sign in to the console? */
bool sign_in_has_console(const struct sign_in *sign_in);
bool sign_in_has_unscoped_rule(const struct sign_in *sign_in);

/* Both return false if the request has no such credential. Otherwise they set the caller, who
 * has either access or a refusal. */
bool sign_in_by_token(const struct sign_in *sign_in, const struct http_request *request,
                      struct caller *ret_caller);
bool sign_in_by_session(const struct sign_in *sign_in, const struct http_request *request,
                        struct caller *ret_caller);
/* For the server's `screen`. Returns true with http_park() if a fetch that is running may
 * change what those two decide. */
bool sign_in_hold(const struct sign_in *sign_in, const struct http_request *request,
                  struct http_response *ret_response);

/* Is it a route for signing in or out? They need no credentials. */
bool sign_in_owns(const struct sign_in *sign_in, const char *path);
/* Answers such a route, from the server's `handle`. */
struct http_response sign_in_handle(const struct sign_in *sign_in,
                                    const struct http_request *request);
/* Answers SIGN_IN_STATUS_PATH, which tells the console's script and `tally login` about the
 * caller. */
struct http_response sign_in_status(const struct sign_in *sign_in,
                                    const struct http_request *request,
                                    const struct caller *caller);

#endif
