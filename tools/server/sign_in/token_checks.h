/* token_checks - The checks of a token's header and claims: OpenID Connect Core 3.1.3.7 and RFC
 * 8725.
 *
 * A check returns NULL, or a static sentence with the cause of the refusal. The caller verifies
 * the signature. Thread-safe. */
#ifndef SIGN_IN_TOKEN_CHECKS_H
#define SIGN_IN_TOKEN_CHECKS_H

#include "server/sign_in/jose.h"
#include "server/sign_in/settings.h"

#define TOKEN_OTHER_AUDIENCE "the token is for another audience ('aud'); request one for "
/* The refusal of a token that lacks the audience. A caller can compare its address. */
extern const char token_other_audience[];

/* Checks everything about a bearer token except whether it has expired. */
const char *token_check_bearer(const struct issuer_settings *issuer, const struct jwt *jwt);
const char *token_check_expiry(const struct jwt *jwt);
/* Checks the ID token of the sign-in that began with `nonce` at `began_ms`, by the wall
 * clock. */
const char *token_check_id(const struct issuer_settings *issuer, const struct jwt *jwt,
                           const char *nonce, uint64_t began_ms);
const char *token_check_signature(enum jose_verdict verdict);

#endif
