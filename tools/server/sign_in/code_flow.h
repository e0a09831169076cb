/* code_flow - The routes with which a browser signs in and out: the code flow with PKCE.
 *
 * A cookie for each attempt has its state, nonce, verifier and page, so any replica can
 * complete it. Thread-safe, and no function blocks. */
#ifndef SIGN_IN_CODE_FLOW_H
#define SIGN_IN_CODE_FLOW_H

#include "server/sign_in/browser_session.h"

/* Sends the browser to the provider, or returns http_park() until discovery has ended. With
 * `for_token`, the callback shows a token for `tally login` and begins no session. Only the
 * provider's answer yields a token, so no credential can be exchanged for a later one. */
struct http_response code_flow_begin(const struct relying_party *party,
                                     const struct http_request *request, bool for_token);
/* Handles the callback. Call it from the server's `handle`, because it uses http_defer(). */
struct http_response code_flow_finish(const struct relying_party *party,
                                      const struct http_request *request);
/* A POST removes the session's cookie, and a GET shows the page that follows. */
struct http_response code_flow_sign_out(const struct relying_party *party,
                                        const struct http_request *request);

#endif
