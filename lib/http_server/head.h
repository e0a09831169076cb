/* head - Converts the URL and the headers of a parsed request, and checks their limits. */
#ifndef HTTP_SERVER_HEAD_H
#define HTTP_SERVER_HEAD_H

#include "http_server/reader.h"

/* Set the request's path, query, headers and host. The `size` bytes of `texts` are the URL and
 * then names and values in turn, each with a NUL. The request borrows `texts` and `arena`. */
struct http_refusal http_head_convert(char *texts, size_t size, struct arena *arena,
                                      struct http_request *request);

#endif
