#include "wire/http/proxy.h"

#include <curl/curl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/count.h"
#include "base/fail.h"
#include "base/scoped.h"

/* These are libcurl's variables, in its order. HTTP_PROXY is missing because a CGI program gets
 * it from the header of a request. */
static struct http_proxy from_environment(bool tls)
{
    const char *const names[] = {tls ? "https_proxy" : "http_proxy",
                                 tls ? "HTTPS_PROXY" : nullptr, "all_proxy", "ALL_PROXY"};

    for (size_t i = 0; i < COUNT(names); i++) {
        const char *url = names[i] == nullptr ? nullptr : secure_getenv(names[i]);

        if (url != nullptr && url[0] != '\0')
            return (struct http_proxy){.url = url, .variable = names[i]};
    }
    return (struct http_proxy){};
}

static void release_url(CURLU **url)
{
    curl_url_cleanup(*url);
}

static void release_part(char **part)
{
    curl_free(*part);
}

static bool is_proxy_scheme(const char *scheme)
{
    static const char *const schemes[] = {"http",    "https",  "socks",  "socks4",
                                          "socks4a", "socks5", "socks5h"};

    for (size_t i = 0; i < COUNT(schemes); i++)
        if (strcmp(scheme, schemes[i]) == 0) return true;
    return false;
}

/* Sets `authority`, and returns whether libcurl accepts the URL. libcurl would ignore a
 * path, but one shows a typing error, or a password with punctuation that became the host. */
static bool parse(CURLU *url, struct http_proxy *proxy)
{
    SCOPED(release_part) char *scheme = nullptr, *host = nullptr, *port = nullptr;
    const char *slashes = strstr(proxy->url, "://");
    const char *after_host = strpbrk(slashes == nullptr ? proxy->url : slashes + 3, "/?#");

    if (curl_url_set(url, CURLUPART_URL, proxy->url,
                     CURLU_NON_SUPPORT_SCHEME | CURLU_GUESS_SCHEME) != CURLUE_OK ||
        curl_url_get(url, CURLUPART_SCHEME, &scheme, 0) != CURLUE_OK ||
        curl_url_get(url, CURLUPART_HOST, &host, 0) != CURLUE_OK || !is_proxy_scheme(scheme) ||
        (after_host != nullptr && strcmp(after_host, "/") != 0))
        return false;
    const bool has_port = curl_url_get(url, CURLUPART_PORT, &port, 0) == CURLUE_OK;

    (void)snprintf(proxy->authority, sizeof proxy->authority, "%s%s%s", host,
                   has_port ? ":" : "", has_port ? port : "");
    return true;
}

enum tally_err http_proxy_check(const char *setting, const struct http_url *url,
                                struct http_proxy *ret_proxy, struct tally_diag *diag)
{
    if (setting == nullptr) {
        *ret_proxy = from_environment(url->tls);
        if (http_host_is_loopback(url->host)) ret_proxy->url = nullptr;
    } else {
        *ret_proxy =
            (struct http_proxy){.url = strcmp(setting, "none") == 0 ? nullptr : setting};
    }
    if (ret_proxy->url == nullptr) return TALLY_OK;
    SCOPED(release_url) CURLU *parsed = curl_url();

    if (parsed == nullptr) return TALLY_E_NO_MEMORY;
    if (parse(parsed, ret_proxy)) return TALLY_OK;
    return fail(diag, TALLY_E_INVALID,
                "the proxy%s%s is not valid; use the form http://[USER:PASSWORD@]HOST:PORT, "
                "and percent-encode punctuation in the password",
                setting == nullptr ? " in " : "",
                setting == nullptr ? ret_proxy->variable : "");
}
