#include "server/sign_in/provider.h"

#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "base/count.h"
#include "base/fail.h"
#include "base/os/file.h"
#include "base/text/base64.h"
#include "base/text/text.h"
#include "crypto/hash.h"
#include "crypto/secret.h"
#include "server/sign_in/jose.h"
#include "wire/http/client.h"
#include "wire/http/url.h"

enum { TIMEOUT_MS = 5000, REPLY_MAX = 256 * 1024, SECRET_MAX = 1024 };

/* The registered codes of OAuth have only these characters, unlike a token. */
static bool is_error_code(const char *text)
{
    return text != NULL && text[strspn(text, "abcdefghijklmnopqrstuvwxyz_")] == '\0';
}

/* Only the error code of a refusal is quoted, because the rest may repeat a secret. */
static json_t *ask(const struct issuer_settings *issuer, struct http_call call,
                   struct tally_diag *diag)
{
    struct http_reply reply = {0};

    call.ca_file = issuer->ca.text;
    call.timeout_ms = TIMEOUT_MS;
    call.body_max = REPLY_MAX;
    if (http_call(&call, &reply, diag) != TALLY_OK) return NULL;
    json_t *object = jose_parse_object(bytes_of(reply.body, reply.size));
    const char *error = jose_text(object, "error");

    free(reply.body);
    if (reply.status == 200 && object != NULL) return object;
    if (!is_error_code(error))
        error = object == NULL ? "no valid JSON object" : "no error code";
    tally_diag_set(diag, "%.150s answered with status %u (%.40s)", call.url, reply.status,
                   error);
    json_decref(object);
    return NULL;
}

/* ---- discovery ------------------------------------------------------------------------- */

/* Only an issuer on loopback that has no TLS itself may name an endpoint without it. */
static bool has_endpoint(const struct issuer_settings *issuer, const json_t *discovery,
                         const char *name, struct tally_diag *diag)
{
    const char *text = jose_text(discovery, name);
    struct http_url url;

    if (text != NULL && http_url_parse(text, &url) &&
        (url.tls ||
         (text_begins(issuer->issuer.text, "http://") && http_host_is_loopback(url.host))))
        return true;
    tally_diag_set(diag, "the discovery document has no https URL in '%s'", name);
    return false;
}

json_t *provider_fetch(const struct issuer_settings *issuer, struct tally_diag *diag)
{
    const char *name = issuer->issuer.text;
    char url[HTTP_URL_SIZE];
    json_t *set = NULL;

    (void)snprintf(url, sizeof url, "%s%s.well-known/openid-configuration", name,
                   text_ends(name, "/") ? "" : "/");
    json_t *discovery = ask(issuer, (struct http_call){.method = "GET", .url = url}, diag);
    const char *stated = jose_text(discovery, "issuer");

    if (discovery == NULL) return NULL;
    if (!text_same(stated, name))
        tally_diag_set(
            diag,
            "the discovery document names the issuer '%.120s'; 'issuer' must match it exactly",
            stated == NULL ? "" : stated);
    else if (has_endpoint(issuer, discovery, "jwks_uri", diag))
        set = ask(issuer,
                  (struct http_call){.method = "GET", .url = jose_text(discovery, "jwks_uri")},
                  diag);
    if (set != NULL) (void)json_object_set(set, "discovery", discovery);
    json_decref(discovery);
    return set;
}

/* Some providers omit a list although they support the feature. */
static bool supports(const json_t *discovery, const char *list, const char *feature,
                     struct tally_diag *diag)
{
    if (json_object_get(discovery, list) == NULL || jose_lists(discovery, list, feature))
        return true;
    tally_diag_set(diag, "the discovery document lacks %s in '%s'", feature, list);
    return false;
}

bool provider_offers_sign_in(const struct issuer_settings *issuer, const json_t *discovery,
                             struct tally_diag *diag)
{
    return has_endpoint(issuer, discovery, "authorization_endpoint", diag) &&
           has_endpoint(issuer, discovery, "token_endpoint", diag) &&
           supports(discovery, "response_types_supported", "code", diag) &&
           supports(discovery, "code_challenge_methods_supported", "S256", diag);
}

/* ---- the code flow --------------------------------------------------------------------- */

static const char *escaped(struct region *region, const char *value)
{
    const size_t size = 3 * strlen(value) + 1;
    struct text text = text_begin(region_alloc(region, size), size);

    text_put_percent(&text, value, strlen(value), "-._~");
    return text.to;
}

const char *provider_sign_in_url(struct region *region, const struct code_request *request)
{
    const struct config_texts *listed = &request->issuer->scopes;
    const char *endpoint = jose_text(request->discovery, "authorization_endpoint");
    const char *scopes = listed->count == 0 ? "openid profile email" : listed->items[0].text;
    struct tally_hash challenge;

    for (uint32_t i = 1; i < listed->count; i++)
        scopes = region_printf(region, "%s %s", scopes, listed->items[i].text);
    hash_sha256(request->verifier, strlen(request->verifier), &challenge);
    return region_printf(
        region,
        "%s%sresponse_type=code&client_id=%s&redirect_uri=%s&scope=%s&state=%s"
        "&nonce=%s&code_challenge=%s&code_challenge_method=S256",
        endpoint, strchr(endpoint, '?') == NULL ? "?" : "&",
        escaped(region, request->issuer->client_id.text),
        escaped(region, request->redirect_uri), escaped(region, scopes), request->state,
        request->nonce, jose_encode(region, bytes_of(challenge.bytes, sizeof challenge.bytes)));
}

const char *provider_client_secret(struct region *region, const struct issuer_settings *issuer,
                                   struct tally_diag *diag)
{
    const char *path = issuer->client_secret.text;
    uint8_t *data = NULL;
    size_t size = 0;

    if (path == NULL) return "";
    if (file_read_private(path, SECRET_MAX, &data, &size, diag) != TALLY_OK) return NULL;
    char *secret = region_strdup(region, (const char *)data);

    secret_wipe(data, size);
    free(data);
    text_cut_end(secret);
    if (secret[0] != '\0' && strchr(secret, '\n') == NULL) return secret;
    tally_diag_set(diag, "%.120s must have one line with the client's secret", path);
    return NULL;
}

/* RFC 6749 2.3.1 */
static const char *basic_credentials(struct region *region, const char *id, const char *secret)
{
    const char *pair =
        region_printf(region, "%s:%s", escaped(region, id), escaped(region, secret));
    char *encoded = region_zalloc(region, BASE64_TEXT_SIZE(strlen(pair)) + 1, 1);

    base64_encode(pair, strlen(pair), encoded);
    return region_printf(region, "Basic %s", encoded);
}

struct provider_tokens provider_redeem(struct region *region,
                                       const struct code_request *request, const char *code,
                                       struct tally_diag *diag)
{
    const char *id = request->issuer->client_id.text;
    const char *secret = provider_client_secret(region, request->issuer, diag);
    struct http_field headers[3] = {{"Content-Type", "application/x-www-form-urlencoded"},
                                    {"Accept", "application/json"}};
    struct http_call call = {.method = "POST",
                             .url = jose_text(request->discovery, "token_endpoint"),
                             .headers = {headers, 2}};
    const char *form = region_printf(
        region, "grant_type=authorization_code&code=%s&redirect_uri=%s&code_verifier=%s",
        escaped(region, code), escaped(region, request->redirect_uri), request->verifier);
    struct provider_tokens tokens = {0};

    if (secret == NULL) return tokens;
    if (secret[0] == '\0')
        form = region_printf(region, "%s&client_id=%s", form, escaped(region, id));
    else if (supports(request->discovery, "token_endpoint_auth_methods_supported",
                      "client_secret_basic", NULL))
        headers[call.headers.count++] =
            (struct http_field){"Authorization", basic_credentials(region, id, secret)};
    else
        form = region_printf(region, "%s&client_id=%s&client_secret=%s", form,
                             escaped(region, id), escaped(region, secret));
    call.body = text_bytes(form);
    json_t *reply = ask(request->issuer, call, diag);
    const char *id_token = jose_text(reply, "id_token");
    const char *access_token = text_or_null(jose_text(reply, "access_token"));

    if (id_token != NULL)
        tokens.id = region_strdup(region, id_token);
    else if (reply != NULL)
        tally_diag_set(diag, "the token endpoint returned no ID token");
    if (access_token != NULL) tokens.access = region_strdup(region, access_token);
    json_decref(reply);
    return tokens;
}

/* ---- UserInfo -------------------------------------------------------------------------- */

bool provider_offers_user_info(const struct code_request *request)
{
    const struct config_number *wanted = &request->issuer->user_info;

    return (wanted->location.line == 0 || wanted->value != 0) &&
           text_or_null(jose_text(request->discovery, "userinfo_endpoint")) != NULL;
}

json_t *provider_user_info(struct region *region, const struct code_request *request,
                           const char *access_token, const char *subject,
                           struct tally_diag *diag)
{
    if (!has_endpoint(request->issuer, request->discovery, "userinfo_endpoint", diag))
        return NULL;
    if (access_token == NULL) {
        tally_diag_set(diag, "the token endpoint returned no access token");
        return NULL;
    }
    struct http_field headers[] = {
        {"Authorization", region_printf(region, "Bearer %s", access_token)},
        {"Accept", "application/json"}};
    json_t *info =
        ask(request->issuer,
            (struct http_call){.method = "GET",
                               .url = jose_text(request->discovery, "userinfo_endpoint"),
                               .headers = {headers, COUNT(headers)}},
            diag);

    /* OpenID Connect Core 5.3.2: the access token may belong to another account. */
    if (info == NULL || text_same(jose_text(info, "sub"), subject)) return info;
    tally_diag_set(diag, "its claim 'sub' is missing or differs from the ID token's");
    json_decref(info);
    return NULL;
}
