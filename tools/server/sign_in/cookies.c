#include "server/sign_in/cookies.h"

#include <jansson.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/text/out_values.h"
#include "base/text/text.h"
#include "crypto/hash.h"
#include "crypto/secret.h"
#include "http_server/bearer.h"
#include "server/runtime/runtime.h"
#include "server/sign_in/jose.h"

enum {
    ID_DIGITS = 8,
    KIND_SIZE_MAX = 3000,
    PRUNED_MAX = 4, /* so many of the shortest cookies outweigh the longest */
};

struct cookies {
    struct http_secrets *secrets;
    const char *url;
    const struct issuer_settings *issuer;
    bool secure;
};

enum tally_err cookies_open(const char *secret_file, const char *url,
                            const struct issuer_settings *issuer, struct cookies **ret_cookies,
                            struct tally_diag *diag)
{
    struct cookies *cookies = *ret_cookies = alloc_or_stop(sizeof *cookies);

    *cookies =
        (struct cookies){.url = url, .issuer = issuer, .secure = text_begins(url, "https://")};
    return http_secrets_open_keys(secret_file, "session secret", runtime_log, &cookies->secrets,
                                  diag);
}

void cookies_close(struct cookies *cookies)
{
    if (cookies != NULL) http_secrets_close(cookies->secrets);
    free(cookies);
}

/* Browsers accept a name with __Host- only over HTTPS, and only from this host. */
static const char *prefix_of(struct region *region, const struct cookies *cookies,
                             const char *kind)
{
    return region_printf(region, "%stally-%s-", cookies->secure ? "__Host-" : "", kind);
}

/* Returns "NAME=". Servers that share a host get different names. */
static const char *start_of(struct region *region, const struct cookies *cookies,
                            struct cookie_name name)
{
    const char *text = region_printf(region, "%s %s", cookies->url, name.id);
    struct tally_hash hash;

    hash_sha256(text, strlen(text), &hash);
    return region_printf(region, "%s%.*s=", prefix_of(region, cookies, name.kind), ID_DIGITS,
                         OUT_HEX(hash.bytes));
}

/* Returns `pair`, which is NAME=CONTENT, with its HMAC; or NULL if there is no such secret. */
static const char *with_hmac(struct region *region, const struct cookies *cookies,
                             size_t secret_index, const char *pair)
{
    const char *message =
        region_printf(region, "tally/cookie/v1\n%s\n%s\n%s\n%s", cookies->url,
                      cookies->issuer->issuer.text, cookies->issuer->client_id.text, pair);
    uint8_t code[32];

    if (!http_secrets_hmac(cookies->secrets, secret_index, text_bytes(message), code))
        return NULL;
    return region_printf(region, "%s.%s", pair,
                         jose_encode(region, bytes_of(code, sizeof code)));
}

/* A strict cookie would be absent when the browser returns from the provider. */
static void put_cookie(struct region *region, const struct cookies *cookies, const char *pair,
                       uint64_t max_age_s, struct http_response *response)
{
    http_response_header(
        response, "Set-Cookie",
        region_printf(region, "%s; Path=/; Max-Age=%llu; %sHttpOnly; SameSite=Lax", pair,
                      (unsigned long long)max_age_s, cookies->secure ? "Secure; " : ""));
}

/* Of the pairs NAME=VALUE that begin with `start`, returns the one at `index` or NULL, and the
 * size of all from that one on. A proxy for HTTP/2 may send several headers. */
static const char *find_pair(struct region *region, const struct http_request *request,
                             const char *start, size_t index, size_t *ret_total)
{
    const char *first = NULL;
    size_t seen = 0;

    *ret_total = 0;
    for (size_t i = 0; i < request->headers.count; i++) {
        if (strcasecmp(request->headers.items[i].name, "Cookie") != 0) continue;
        for (char *rest = region_strdup(region, request->headers.items[i].value);
             rest != NULL;) {
            const char *pair = strsep(&rest, ";");

            pair += strspn(pair, " ");
            if (!text_begins(pair, start) || seen++ < index) continue;
            if (first == NULL) first = pair;
            *ret_total += strlen(pair);
        }
    }
    return first;
}

const char *cookies_make_token(struct region *region, const struct cookies *cookies,
                               const char *prefix, json_t *content)
{
    char *json = allocated(json_dumps(content, JSON_COMPACT));
    const char *token =
        with_hmac(region, cookies, 0,
                  region_printf(region, "%s%s", prefix, jose_encode(region, text_bytes(json))));

    free(json);
    json_decref(content);
    return token;
}

json_t *cookies_read_token(const struct cookies *cookies, const char *prefix, const char *token)
{
    if (!text_begins(token, prefix)) return NULL;
    struct region *region = region_open();
    const char *encoded = token + strlen(prefix);
    const size_t size = strcspn(encoded, ".");
    const char *pair = region_printf(region, "%s%.*s", prefix, (int)size, encoded);
    json_t *content = NULL;

    for (size_t i = 0; content == NULL; i++) {
        const char *expected = with_hmac(region, cookies, i, pair);

        if (expected == NULL) break;
        if (strlen(expected) == strlen(token) && secret_equal(expected, token, strlen(token)))
            content = jose_decode_object(encoded, size);
    }
    region_close(region);
    return content;
}

void cookies_set(const struct cookies *cookies, struct cookie_name name, json_t *content,
                 uint64_t max_age_s, struct http_response *response)
{
    struct region *region = region_open();
    const char *pair =
        cookies_make_token(region, cookies, start_of(region, cookies, name), content);

    if (pair == NULL)
        http_response_free(response);
    else
        put_cookie(region, cookies, pair, max_age_s, response);
    region_close(region);
}

json_t *cookies_get(const struct cookies *cookies, struct cookie_name name,
                    const struct http_request *request)
{
    if (http_header(request, "Cookie") == NULL) return NULL;
    struct region *region = region_open();
    size_t total = 0;
    const char *start = start_of(region, cookies, name);
    const char *given = find_pair(region, request, start, 0, &total);
    json_t *content = given == NULL ? NULL : cookies_read_token(cookies, start, given);

    region_close(region);
    return content;
}

void cookies_remove(const struct cookies *cookies, struct cookie_name name,
                    struct http_response *response)
{
    struct region *region = region_open();

    put_cookie(region, cookies, start_of(region, cookies, name), 0, response);
    region_close(region);
}

/* Browsers send the oldest cookie first (RFC 6265 5.4). */
void cookies_prune(const struct cookies *cookies, const char *kind,
                   const struct http_request *request, struct http_response *response)
{
    struct region *region = region_open();
    size_t total = 0;
    const char *prefix = prefix_of(region, cookies, kind);

    for (size_t i = 0; i < PRUNED_MAX; i++) {
        const char *oldest = find_pair(region, request, prefix, i, &total);

        if (oldest == NULL || total <= KIND_SIZE_MAX) break;
        put_cookie(region, cookies,
                   region_printf(region, "%.*s=", (int)strlen(prefix) + ID_DIGITS, oldest), 0,
                   response);
    }
    region_close(region);
}
