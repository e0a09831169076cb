#include "wire/http/substitute.h"

#include <string.h>
#include <strings.h>

#include "wire/http/client.h"

#define WEB_PAGE "text/html"

/* Release 0.8.0 lacks HTTP_OWN_HEADER, and its tile server refuses in plain text, as proxies
 * do. But each of its responses has exactly this policy. */
static bool is_from_older_server(const struct http_reply *reply)
{
    static const char released[] =
        "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; "
        "img-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'";
    const char *policy = http_reply_header(reply, "Content-Security-Policy");

    return policy != nullptr && strcmp(policy, released) == 0;
}

bool http_reply_is_substitute(const struct http_reply *reply)
{
    const unsigned status = reply->status;

    if (http_reply_header(reply, HTTP_OWN_HEADER) != nullptr || is_from_older_server(reply))
        return false;
    if (status / 100 == 2) return strncasecmp(reply->type, WEB_PAGE, strlen(WEB_PAGE)) == 0;
    if (status / 100 == 5) return status != 511; /* the network demands a sign-in */
    /* The proxy has no route to the server, or its maintenance page takes no POST. */
    return status == 404 || status == 405 || status == 410 || status == 421;
}
