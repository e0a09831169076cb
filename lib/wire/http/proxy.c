#include "wire/http/proxy.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/count.h"
#include "base/fail.h"
#include "base/text/base64.h"
#include "base/text/decimal.h"

#define SEPARATORS ", \t"

/* Returns the first of the names whose variable is not empty, or NULL. */
static const char *first_set(const char *const *names, const char **ret_value)
{
    for (; *names != NULL; names++) {
        *ret_value = secure_getenv(*names);
        if (*ret_value != NULL && (*ret_value)[0] != '\0') return *names;
    }
    *ret_value = NULL;
    return NULL;
}

/* `bits` is the length of the network's prefix, or NULL for a single address. */
static bool in_network(int family, const char *host, const char *network, const char *bits)
{
    uint8_t one[sizeof(struct in6_addr)], other[sizeof one];
    uint64_t count = family == AF_INET ? 32 : 128;

    if (inet_pton(family, host, one) != 1 || inet_pton(family, network, other) != 1 ||
        (bits != NULL && !decimal_parse(bits, strlen(bits), count, &count)))
        return false;
    return memcmp(one, other, count / 8) == 0 &&
           (count % 8 == 0 || (one[count / 8] ^ other[count / 8]) >> (8 - count % 8) == 0);
}

static bool in_domain(const char *host, const char *domain)
{
    domain += strspn(domain, "*.");
    size_t host_size = strlen(host), size = strlen(domain);

    if (host[host_size - 1] == '.') host_size--;
    if (size > 0 && domain[size - 1] == '.') size--;
    return size > 0 && size <= host_size &&
           strncasecmp(host + host_size - size, domain, size) == 0 &&
           (size == host_size || host[host_size - size - 1] == '.');
}

/* An entry is "*", a network, or a domain or an address with an optional port. */
static bool matches(char *entry, const struct http_url *url)
{
    char *slash = strchr(entry, '/'), *colon = strrchr(entry, ':');
    const char *bits = slash == NULL ? NULL : slash + 1;
    struct in_addr address;
    uint64_t port = 0;

    if (strcmp(entry, "*") == 0) return true;
    if (slash != NULL) *slash = '\0';
    if (colon != NULL && colon > entry && (colon == strchr(entry, ':') || colon[-1] == ']')) {
        if (!decimal_parse(colon + 1, strlen(colon + 1), UINT16_MAX, &port) ||
            port != url->port)
            return false;
        *colon = '\0';
    }
    if (entry[0] == '[') entry++;
    entry[strcspn(entry, "]")] = '\0';
    if (strchr(url->host, ':') != NULL) return in_network(AF_INET6, url->host, entry, bits);
    if (inet_pton(AF_INET, url->host, &address) == 1)
        return in_network(AF_INET, url->host, entry, bits);
    return bits == NULL && in_domain(url->host, entry);
}

static bool is_excluded(const struct http_url *url)
{
    static const char *const names[] = {"no_proxy", "NO_PROXY", NULL};
    char entry[HTTP_AUTHORITY_SIZE];
    const char *at = NULL;

    if (first_set(names, &at) == NULL) return false;
    for (at += strspn(at, SEPARATORS); *at != '\0'; at += strspn(at, SEPARATORS)) {
        const size_t size = strcspn(at, SEPARATORS);

        (void)snprintf(entry, sizeof entry, "%.*s", (int)size, at);
        if (size < sizeof entry && matches(entry, url)) return true;
        at += size;
    }
    return false;
}

/* Accepts [SCHEME://][USER:PASSWORD@]HOST[:PORT][/]. */
static bool parse(struct http_proxy *proxy)
{
    static const char *const schemes[] = {"http://",    "https://",  "socks4://",
                                          "socks4a://", "socks5://", "socks5h://"};
    char plain[sizeof "http://" + HTTP_AUTHORITY_SIZE];
    const char *text = proxy->url;
    struct http_url url;
    size_t skipped = 0;

    for (size_t i = 0; i < COUNT(schemes); i++)
        if (strncasecmp(text, schemes[i], strlen(schemes[i])) == 0)
            skipped = strlen(schemes[i]);
    proxy->is_http = skipped == 0 || skipped == strlen(schemes[0]);
    text += skipped;
    const size_t user = strcspn(text, "@/?# ");
    if (text[user] == '@') text += user + 1;
    if (strchr(text, '@') != NULL ||
        (size_t)snprintf(plain, sizeof plain, "http://%s", text) >= sizeof plain ||
        !http_url_parse(plain, &url) || strcmp(url.target, "/") != 0)
        return false;
    (void)snprintf(proxy->authority, HTTP_AUTHORITY_SIZE, "%.*s", (int)strcspn(text, "/"),
                   text);
    return true;
}

enum tally_err http_proxy_choose(const char *setting, const struct http_url *url,
                                 struct http_proxy *ret_proxy, struct tally_diag *diag)
{
    static const char *const tls[] = {"https_proxy", "HTTPS_PROXY", "all_proxy", "ALL_PROXY",
                                      NULL};
    /* HTTP_PROXY is missing because a CGI program gets it from the header of a request. */
    static const char *const plain[] = {"http_proxy", "all_proxy", "ALL_PROXY", NULL};
    struct http_proxy *proxy = ret_proxy;

    *proxy = (struct http_proxy){0};
    if (setting != NULL && strcmp(setting, "none") != 0) proxy->url = setting;
    if (setting == NULL && !is_excluded(url)) {
        proxy->variable = first_set(url->tls ? tls : plain, &proxy->url);
        if (http_host_is_loopback(url->host)) proxy->url = NULL;
    }
    if (proxy->url == NULL || parse(proxy)) return TALLY_OK;
    return fail(diag, TALLY_E_INVALID,
                "the proxy%s%s is not valid; use the form http://[USER:PASSWORD@]HOST:PORT, "
                "and percent-encode punctuation in the password",
                setting == NULL ? " in " : "", setting == NULL ? proxy->variable : "");
}

void http_proxy_address(const struct http_proxy *proxy, struct http_url *ret_address)
{
    enum { DEFAULT_PORT = 1080 }; /* as in curl */
    char plain[sizeof "http://" + HTTP_AUTHORITY_SIZE];
    const char *colon = strrchr(proxy->authority, ':');

    (void)snprintf(plain, sizeof plain, "http://%s", proxy->authority);
    (void)http_url_parse(plain, ret_address); /* parse() has accepted it */
    if (colon == NULL || strchr(colon, ']') != NULL) ret_address->port = DEFAULT_PORT;
}

static char *basic_authorization(const char *credentials)
{
    static const char scheme[] = "Basic ";
    const size_t size = strlen(credentials);
    char *value = calloc(1, sizeof scheme + BASE64_TEXT_SIZE(size));

    if (value != NULL) base64_encode((const uint8_t *)credentials, size, stpcpy(value, scheme));
    return value;
}

bool http_proxy_authorization(const struct http_proxy *proxy, char **ret_value)
{
    const char *scheme_end = strstr(proxy->url, "://");
    const size_t size = sizeof "http://" + strlen(proxy->url);

    *ret_value = NULL;
    if (strchr(proxy->url, '@') == NULL) return true;
    char *url = malloc(size), *credentials = malloc(size);

    if (url != NULL && credentials != NULL) {
        (void)snprintf(url, size, "http%s%s", scheme_end == NULL ? "://" : "",
                       scheme_end == NULL ? proxy->url : scheme_end);
        if (http_url_cut_credentials(url, credentials))
            *ret_value = basic_authorization(credentials);
    }
    free(url);
    free(credentials);
    return *ret_value != NULL;
}
