/* site - Decides which requests are meant for this server, directly or through a proxy.
 *
 * Against DNS rebinding, the Host header must name the public URL's host, or else a host in the
 * certificate or, without a certificate, a loopback host. The port may differ, as it does
 * behind `ssh -L`. An Origin header must match the Host header or the public URL. A proxy may
 * remove the public URL's path from a request or leave it. With a proxy secret, each request
 * must have that secret in the header X-Tally-Proxy-Secret.
 *
 * Only the server's thread uses a site. */
#ifndef HTTP_SERVER_SITE_H
#define HTTP_SERVER_SITE_H

#include "http_server/bearer.h"
#include "http_server/server.h"
#include "http_server/tls.h"
#include "wire/http/url.h"

struct http_site {
    struct http_tls *tls;                 /* NULL: HTTP */
    struct http_url public;               /* without a public URL: no host, and the path "/" */
    char origin[HTTP_AUTHORITY_SIZE + 8]; /* of the public URL, or "" */
    struct http_secrets *secrets;         /* of the proxy, or NULL */
    bool any;                             /* Host and Origin are not checked */
    char url[HTTP_AUTHORITY_SIZE + 8 + HTTP_URL_SIZE]; /* see http_server_url() */
};

/* Fill a zeroed site. Close it even after an error. Errors: as http_server_open(). */
TALLY_NODISCARD enum tally_err http_site_open(const struct http_server_options *options,
                                              struct http_site *site, struct tally_diag *diag);
void http_site_close(struct http_site *site);
/* Set the request's `base` and remove it from the path, which leaves "" if the last slash is
 * missing. */
void http_site_locate(const struct http_site *site, struct http_request *request);
/* Then set its `proxied`, `user` and `cross_site`. Returns NULL, or the reason to refuse. */
const char *http_site_admit(const struct http_site *site, struct http_request *request);

#endif
