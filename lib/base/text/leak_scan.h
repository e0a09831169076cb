/* leak_scan - The scanner for credentials in plain text, which leak.c applies to a text and to
 * its decoded forms. Nothing here allocates. Thread-safe: no shared state. */
#ifndef TEXT_LEAK_SCAN_H
#define TEXT_LEAK_SCAN_H

#include "base/bytes.h"

/* Finds the first credential that begins at the offset `from` or later. A NUL must follow the
 * text. Returns its kind (static) and its secret part, which is not empty; or NULL. */
const char *leak_scan(struct bytes text, size_t from, struct bytes *ret_secret);

#endif
