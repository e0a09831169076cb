#include "http_server/site.h"

#include <stdio.h>
#include <string.h>

#include "base/fail.h"
#include "base/text/text.h"

static const char *scheme_of(bool tls)
{
    return tls ? "https://" : "http://";
}

static enum tally_err set_public_url(struct http_site *site, const char *text,
                                     struct tally_diag *diag)
{
    if (!http_url_parse_base(text, &site->public))
        return fail(diag, TALLY_E_INVALID,
                    "--public-url is not valid; use the form https://HOST[:PORT]/PATH/, "
                    "with only letters, digits and - . _ ~ in the path");
    (void)snprintf(site->origin, sizeof site->origin, "%s%s", scheme_of(site->public.tls),
                   site->public.authority);
    return TALLY_OK;
}

static void set_url(struct http_site *site, const char *address)
{
    char name[HTTP_HOST_SIZE] = "";

    if (site->tls != NULL) http_tls_first_name(site->tls, name, sizeof name);
    if (site->origin[0] != '\0')
        (void)snprintf(site->url, sizeof site->url, "%s%s", site->origin, site->public.target);
    else
        (void)snprintf(site->url, sizeof site->url, "%s%s%s/", scheme_of(site->tls != NULL),
                       name, name[0] == '\0' ? address : strrchr(address, ':'));
}

enum tally_err http_site_open(const struct http_server_options *options, struct http_site *site,
                              struct tally_diag *diag)
{
    enum tally_err err = TALLY_OK;

    if ((options->certificate == NULL) != (options->key == NULL))
        return fail(diag, TALLY_E_INVALID, "a certificate and its key must be given together");
    if (options->certificate == NULL && options->client_ca != NULL)
        return fail(diag, TALLY_E_INVALID,
                    "client certificates require HTTPS; add a certificate and its key");
    if (options->certificate == NULL && !options->plain_anywhere &&
        !http_address_is_loopback(options->address))
        return fail(diag, TALLY_E_INVALID,
                    "%.80s is reachable from other machines, whose browsers require HTTPS; "
                    "add --tls-cert=FILE --tls-key=FILE",
                    options->address);
    site->public.target[0] = '/';
    site->any = options->any_site && !http_address_is_loopback(options->address);
    if (options->public_url != NULL) err = set_public_url(site, options->public_url, diag);
    if (err == TALLY_OK && options->proxy_secret_file != NULL)
        err = http_secrets_open(options->proxy_secret_file, "proxy secret", options->log,
                                options->context, &site->secrets, diag);
    if (err == TALLY_OK && options->certificate != NULL)
        err = http_tls_open(options->certificate, options->key, options->client_ca, &site->tls,
                            diag);
    if (err == TALLY_OK) set_url(site, options->address);
    return err;
}

void http_site_close(struct http_site *site)
{
    http_tls_close(site->tls);
    http_secrets_close(site->secrets);
}

static bool is_our_host(const struct http_site *site, const char *host)
{
    /* OpenSSL would match a name with a leading dot against every name below it. */
    if (host[0] == '\0' || host[0] == '.') return false;
    if (strcmp(host, site->public.host) == 0) return true;
    return site->tls == NULL ? http_host_is_loopback(host) : http_tls_has_name(site->tls, host);
}

static bool is_our_origin(const struct http_site *site, const struct http_request *request)
{
    const char *origin = http_header(request, "Origin"), *scheme = scheme_of(site->tls != NULL);

    if (origin == NULL) return true;
    /* The Host header does not tell which scheme the browser used to reach a proxy. */
    if (site->origin[0] != '\0' && strcmp(origin, site->origin) == 0) return true;
    if (site->public.tls && site->tls == NULL && !http_host_is_loopback(request->host))
        return false;
    return text_begins(origin, scheme) &&
           strcmp(origin + strlen(scheme), http_header(request, "Host")) == 0;
}

void http_site_locate(const struct http_site *site, struct http_request *request)
{
    const size_t prefix = strlen(site->public.target) - 1;

    request->base = site->public.target;
    if (strncmp(request->path, request->base, prefix) == 0 &&
        (request->path[prefix] == '/' || request->path[prefix] == '\0'))
        request->path += prefix;
}

const char *http_site_admit(const struct http_site *site, struct http_request *request)
{
    const char *from = http_header(request, "Sec-Fetch-Site");

    if (site->secrets != NULL) {
        if (!http_secrets_have(site->secrets, http_header(request, "X-Tally-Proxy-Secret")))
            return "this server accepts requests only through its proxy; use its public URL";
        request->proxied = true;
        request->user = http_header(request, "X-Forwarded-User");
    }
    if (!site->any && !is_our_host(site, request->host))
        return "the Host header does not name this server; behind a proxy, start the server "
               "with --public-url";
    request->cross_site =
        from != NULL && strcmp(from, "same-origin") != 0 && strcmp(from, "none") != 0;
    if (site->any) return NULL;
    if (!is_our_origin(site, request) || (request->cross_site && strlen(request->path) > 1))
        return "the request comes from a page of another site; behind a proxy, start the "
               "server with --public-url";
    return NULL;
}
