/* pages - The files that tools/console.cmake builds, embedded in the program. Thread-safe. */
#ifndef CONSOLE_PAGES_H
#define CONSOLE_PAGES_H

#include <stdbool.h>
#include <tally/err.h>

#include "base/bytes.h"
#include "http_server/message.h"

struct page {
    const char *name; /* style/style.css */
    const char *type; /* text/css */
    const char *etag; /* a hash of the text, in quotes */
    bool immutable;   /* the name contains a hash of the text */
    struct bytes text;
};

/* Return NULL if no file has this name. */
const struct page *page_named(const char *name);
/* Return the response to a request for a page. A browser may use an immutable page for a
 * year. It may keep any other, but asks before each use whether it has changed. */
struct http_response page_response(const struct page *page, const struct http_request *request);

/* Write the receipt verifier as one self-contained HTML file that works offline.
 * Errors: as file_write(). */
TALLY_NODISCARD enum tally_err page_save_verifier(const char *path, struct tally_diag *diag);

#endif
