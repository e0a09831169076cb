/* fields - The types and limits that the HTTP client and the HTTP server share. */
#ifndef HTTP_FIELDS_H
#define HTTP_FIELDS_H

#include <stddef.h>

enum {
    HTTP_HEAD_SIZE = 16 * 1024, /* a message's first line and headers */
    HTTP_URL_SIZE = 2048,       /* a request's path and query, with a NUL */
};

struct http_field {
    const char *name, *value;
};
struct http_fields {
    const struct http_field *items;
    size_t count;
};

#endif
