#include "wire/http/substitute.h"

#include <string.h>
#include <strings.h>

#include "wire/http/client.h"

#define WEB_PAGE "text/html"

bool http_reply_is_substitute(const struct http_reply *reply)
{
    const unsigned status = reply->status;

    if (http_reply_header(reply, HTTP_OWN_HEADER) != nullptr) return false;
    if (status / 100 == 2) return strncasecmp(reply->type, WEB_PAGE, strlen(WEB_PAGE)) == 0;
    if (status / 100 == 5) return status != 511; /* the network demands a sign-in */
    /* The proxy has no route to the server, or its maintenance page takes no POST. */
    return status == 404 || status == 405 || status == 410 || status == 421;
}
