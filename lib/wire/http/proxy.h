/* proxy - Chooses the proxy for a request.
 *
 * The variables are curl's: https_proxy or HTTPS_PROXY, http_proxy, all_proxy or ALL_PROXY, and
 * no_proxy or NO_PROXY. They never apply to a loopback address, which would be another machine
 * for the proxy. Thread-safe while nothing changes the environment. */
#ifndef HTTP_PROXY_H
#define HTTP_PROXY_H

#include <tally/err.h>

#include "wire/http/url.h"

struct http_proxy {
    const char *url;      /* may contain a password; NULL: connect directly */
    const char *variable; /* that names a proxy, even one that loopback excludes, or NULL */
    char authority[HTTP_AUTHORITY_SIZE]; /* of `url`, for messages */
    bool is_http;                        /* its scheme is neither https nor one of SOCKS */
};

/* `setting` is a proxy's URL, "none", or NULL to read the environment. Errors: TALLY_E_INVALID
 * (the proxy's URL, which the diag does not repeat). */
TALLY_NODISCARD enum tally_err http_proxy_choose(const char *setting,
                                                 const struct http_url *url,
                                                 struct http_proxy *ret_proxy,
                                                 struct tally_diag *diag);

/* These two need a proxy whose `url` is set. The first returns its host and port. */
void http_proxy_address(const struct http_proxy *proxy, struct http_url *ret_address);
/* Sets *ret_value to the value of the header Proxy-Authorization, which the caller frees, or to
 * NULL if the URL has no credentials. Returns false if memory runs out. */
TALLY_NODISCARD bool http_proxy_authorization(const struct http_proxy *proxy, char **ret_value);

#endif
