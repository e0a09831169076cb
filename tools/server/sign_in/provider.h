/* provider - The requests to an identity provider: discovery, its keys, the exchange of a
 * code, and UserInfo.
 *
 * Each request blocks for up to five seconds, and follows no redirect. A function that fails
 * returns NULL or false, and sets `diag`. Thread-safe. */
#ifndef SIGN_IN_PROVIDER_H
#define SIGN_IN_PROVIDER_H

#include "program/region.h"
#include "server/sign_in/settings.h"

struct json_t;

/* Returns a new key set, with the discovery document in its member "discovery". */
struct json_t *provider_fetch(const struct issuer_settings *issuer, struct tally_diag *diag);
/* Does the discovery document offer the code flow with PKCE, at protected endpoints? */
bool provider_offers_sign_in(const struct issuer_settings *issuer,
                             const struct json_t *discovery, struct tally_diag *diag);
/* Returns the client's secret as its file is now, or "" for a public client. */
const char *provider_client_secret(struct region *region, const struct issuer_settings *issuer,
                                   struct tally_diag *diag);

/* One run of the code flow. `discovery` has passed provider_offers_sign_in(). */
struct code_request {
    const struct issuer_settings *issuer;
    const struct json_t *discovery;
    const char *redirect_uri, *state, *nonce, *verifier;
};

/* Returns the URL at which the browser signs in. */
const char *provider_sign_in_url(struct region *region, const struct code_request *request);

struct provider_tokens {
    const char *id;     /* it has not been checked; NULL after a failure */
    const char *access; /* or NULL */
};

struct provider_tokens provider_redeem(struct region *region,
                                       const struct code_request *request, const char *code,
                                       struct tally_diag *diag);
/* Does the provider have a UserInfo endpoint that the settings let the server use? */
bool provider_offers_user_info(const struct code_request *request);
/* Returns a new object with the claims of `subject`. `access_token` may be NULL, and fails. */
struct json_t *provider_user_info(struct region *region, const struct code_request *request,
                                  const char *access_token, const char *subject,
                                  struct tally_diag *diag);

#endif
