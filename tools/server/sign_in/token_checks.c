#include "server/sign_in/token_checks.h"

#include <jansson.h>
#include <string.h>
#include <strings.h>

#include "base/count.h"
#include "base/os/clock.h"
#include "base/text/text.h"

constexpr int SKEW_S = 60;
constexpr int SUBJECT_MAX = 255;

static bool has(const json_t *object, const char *name)
{
    return json_object_get(object, name) != NULL;
}

static bool is_allowed(const struct config_texts *allowed, const char *algorithm)
{
    for (uint32_t i = 0; i < allowed->count; i++)
        if (text_same(algorithm, allowed->items[i].text)) return true;
    return allowed->count == 0 &&
           (text_same(algorithm, "RS256") || text_same(algorithm, "ES256"));
}

/* RFC 7515 4.1.9 */
static bool has_type(const json_t *header, const char *wanted)
{
    static const char prefix[] = "application/";
    const char *type = jose_text(header, "typ");

    if (type == NULL) return false;
    if (strncasecmp(type, prefix, strlen(prefix)) == 0) type += strlen(prefix);
    return strcasecmp(type, wanted) == 0;
}

static const char *check_header(const struct issuer_settings *issuer, const json_t *header)
{
    static const char *const extensions[] = {"crit", "b64", "cty", "enc", "zip"};

    if (!is_allowed(&issuer->algorithms, jose_text(header, "alg")))
        return "the token's algorithm ('alg') is not among this server's 'algorithms' for its "
               "issuer";
    for (size_t i = 0; i < COUNT(extensions); i++)
        if (has(header, extensions[i]))
            return "the token's header has 'crit', 'b64', 'cty', 'enc' or 'zip'; use a plain "
                   "signed JWT";
    if (has(header, "kid") && jose_text(header, "kid") == NULL)
        return "the token's key id ('kid') is not a string";
    if (has(header, "typ") && !has_type(header, "jwt") && !has_type(header, "at+jwt"))
        return "the token's type ('typ') shows that it has another purpose";
    return NULL;
}

/* Returns the seconds by which a time claim is later than `ms`. An absent claim counts as
 * 1970. */
static double seconds_after(const json_t *claims, const char *name, uint64_t ms)
{
    return json_number_value(json_object_get(claims, name)) - (double)ms / 1000;
}

static const char *check_times(const json_t *claims)
{
    static const char *const starts[] = {"nbf", "iat"};

    if (!json_is_number(json_object_get(claims, "exp")))
        return "the token has no numeric expiry ('exp')";
    for (size_t i = 0; i < COUNT(starts); i++) {
        if (has(claims, starts[i]) && !json_is_number(json_object_get(claims, starts[i])))
            return "the token's 'nbf' or 'iat' is not a number";
        if (seconds_after(claims, starts[i], clock_wall_ms()) > SKEW_S)
            return "the token is not valid yet ('nbf' or 'iat'); check the clocks of this "
                   "server and of the issuer";
    }
    return NULL;
}

const char token_other_audience[] = TOKEN_OTHER_AUDIENCE "this server";

static const char *check_common(const struct issuer_settings *issuer, const struct jwt *jwt,
                                const char *audience)
{
    const json_t *claims = jwt->claims, *audiences = json_object_get(claims, "aud");
    const char *refusal = check_header(issuer, jwt->header);

    if (refusal != NULL) return refusal;
    if (!text_same(jose_text(claims, "iss"), issuer->issuer.text))
        return "the token comes from another issuer ('iss')";
    for (size_t i = 0; i < json_array_size(audiences); i++)
        if (!json_is_string(json_array_get(audiences, i)))
            return "one of the token's audiences ('aud') is not a string";
    if (!jose_lists(claims, "aud", audience)) return token_other_audience;
    if (text_or_null(jose_text(claims, "sub")) == NULL)
        return "the token has no subject ('sub')";
    if (has(claims, "events"))
        return "the token reports an event ('events'), and is not a credential";
    if (has(claims, "cnf"))
        return "the token is bound to a key ('cnf'), which this server cannot check; request a "
               "bearer token";
    return check_times(claims);
}

const char *token_check_bearer(const struct issuer_settings *issuer, const struct jwt *jwt)
{
    if (jose_lists(jwt->claims, "aud", issuer->client_id.text))
        return "the token's audience ('aud') includes the console, as an ID token's does; "
               "request a token for the API alone";
    return check_common(issuer, jwt, issuer->audience.text);
}

const char *token_check_expiry(const struct jwt *jwt)
{
    if (seconds_after(jwt->claims, "exp", clock_wall_ms()) > -SKEW_S) return NULL;
    return "the token has expired ('exp'); request a new one from its issuer";
}

/* The only further audience that the console trusts is this server's API. */
static const char *check_parties(const struct issuer_settings *issuer, const json_t *claims)
{
    const json_t *audiences = json_object_get(claims, "aud");

    for (size_t i = 0; i < json_array_size(audiences); i++) {
        const char *audience = json_string_value(json_array_get(audiences, i));

        if (!text_same(audience, issuer->client_id.text) &&
            !text_same(audience, issuer->audience.text))
            return "the token is also for an audience ('aud') that this server does not trust";
    }
    if ((has(claims, "azp") || json_array_size(audiences) > 1) &&
        !text_same(jose_text(claims, "azp"), issuer->client_id.text))
        return "the token does not name this console as its authorised party ('azp')";
    return NULL;
}

const char *token_check_id(const struct issuer_settings *issuer, const struct jwt *jwt,
                           const char *nonce, uint64_t began_ms)
{
    const char *refusal = check_common(issuer, jwt, issuer->client_id.text);

    if (refusal == NULL) refusal = check_parties(issuer, jwt->claims);
    if (refusal == NULL) refusal = token_check_expiry(jwt);
    if (refusal != NULL) return refusal;
    if (has_type(jwt->header, "at+jwt"))
        return "the token's type ('typ') is that of an access token, not of an ID token";
    if (json_string_length(json_object_get(jwt->claims, "sub")) > SUBJECT_MAX)
        return "the token's subject ('sub') is longer than 255 bytes";
    if (!text_same(jose_text(jwt->claims, "nonce"), nonce))
        return "the token belongs to another sign-in ('nonce')";
    if (seconds_after(jwt->claims, "iat", began_ms) < -SKEW_S)
        return "the token's time of issue ('iat') is missing or precedes this sign-in; check "
               "the clocks of this server and of the issuer";
    return NULL;
}

const char *token_check_signature(enum jose_verdict verdict)
{
    if (verdict == JOSE_VERIFIED) return NULL;
    return verdict == JOSE_UNKNOWN_KEY ? "the token's signature is not by a current, usable "
                                         "key of its issuer; request a new token"
                                       : "the token's signature is not valid for the key and "
                                         "the algorithm that it names";
}
