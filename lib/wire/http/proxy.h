/* proxy - Checks the proxy that is configured for a request.
 *
 * libcurl talks to the proxy, and applies no_proxy. This module adds three rules for which
 * libcurl has no option; docs/internals/decisions/http-client-libcurl.md gives the reasons.
 *
 * - The proxy variables never apply to a loopback address.
 * - A malformed proxy is an invalid setting, and not an unreachable host.
 * - The caller learns the proxy, so that it can keep the proxy's credential out of messages.
 *
 * Thread-safe while nothing changes the environment. */
#ifndef HTTP_PROXY_H
#define HTTP_PROXY_H

#include <tally/err.h>

#include "wire/http/url.h"

struct http_proxy {
    const char *url; /* may contain a password; NULL: connect directly */
    /* The variable that names a proxy, even one that loopback excludes, or NULL. If it is set,
     * no_proxy may still make libcurl connect directly. */
    const char *variable;
    char authority[HTTP_AUTHORITY_SIZE]; /* of `url`, for messages */
};

/* `setting` is a proxy's URL, "none", or NULL to read the environment. Errors: TALLY_E_INVALID
 * (the proxy's URL, which the diag does not repeat), TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err http_proxy_check(const char *setting, const struct http_url *url,
                                                struct http_proxy *ret_proxy,
                                                struct tally_diag *diag);

#endif
