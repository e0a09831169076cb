/* substitute - Recognises the reply that a proxy sends in place of a Tally server that is away.
 *
 * The status does not tell: proxies answer 404, 502, 503 or a maintenance page, and Tally's
 * servers use the same statuses. They therefore mark every response with a header. */
#ifndef HTTP_SUBSTITUTE_H
#define HTTP_SUBSTITUTE_H

#define HTTP_OWN_HEADER "Tally-Server"

struct http_reply;

/* Returns true for an error or a web page without Tally's marks. A refusal of the caller or
 * of its request is no substitute, nor is a redirect, which may lead to a sign-in page. */
bool http_reply_is_substitute(const struct http_reply *reply);

#endif
