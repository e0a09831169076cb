/* writer - Writes a response, with the headers that every response has, to a buffer. */
#ifndef HTTP_SERVER_WRITER_H
#define HTTP_SERVER_WRITER_H

#include "http_server/message.h"

#define HTTP_RESPONSE_START "HTTP/1.1 "

struct evbuffer;

struct http_framing {
    bool head_only; /* omit the body */
    bool last;      /* the connection closes afterwards */
    size_t started; /* the bytes of HTTP_RESPONSE_START that were sent already */
};

/* Append the response to `to`, and take ownership of its body or file. Afterwards its `status`
 * and `size` describe what was written. */
void http_write_response(struct evbuffer *to, struct http_response *response,
                         struct http_framing framing);

#endif
