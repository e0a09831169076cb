/* json_scan - A streaming JSON (RFC 8259) scanner that builds no tree.
 *
 * It is for third-party file headers, which may be large or hostile, and for numbers whose
 * exact text matters. Nothing here allocates, and nesting is limited. An error is permanent for
 * the scan. Duplicate keys are not detected; the caller must check for them. Thread-safe: no
 * shared state. */
#ifndef TEXT_JSON_SCAN_H
#define TEXT_JSON_SCAN_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/bytes.h"

enum { JSON_SCAN_DEPTH = 64 };

enum json_kind {
    JSON_KIND_BAD,    /* not JSON, or nested too deep */
    JSON_KIND_DONE,   /* the one value is complete, and only white space follows */
    JSON_KIND_OBJECT, /* begins; its members follow, then JSON_KIND_END */
    JSON_KIND_ARRAY,
    JSON_KIND_END,
    JSON_KIND_STRING,
    JSON_KIND_NUMBER,
    JSON_KIND_TRUE,
    JSON_KIND_FALSE,
    JSON_KIND_NULL,
};

struct json_item {
    enum json_kind kind;
    uint32_t depth;    /* nesting depth; an END has that of its opening item */
    struct bytes key;  /* a member's undecoded key; otherwise empty */
    struct bytes text; /* an undecoded string without its quotes, or a number */
};

struct json_scan {
    const uint8_t *data;
    size_t size, at;
    uint32_t depth;
    bool first, complete, bad;
    bool spaced; /* white space has occurred before or within the value */
    /* Set this before the first item to accept Python's extensions to RFC 8259. NaN, Infinity
     * and -Infinity are then numbers, and "\\u0000" and unpaired surrogates decode as
     * U+FFFD. */
    bool python;
    bool objects[JSON_SCAN_DEPTH];
};

struct json_scan json_scan(struct bytes json);
/* The next item, in the order of the text. Strings are valid UTF-8 without NUL. */
enum json_kind json_scan_next(struct json_scan *scan, struct json_item *ret_item);
/* Skip the content and END of the OBJECT or ARRAY that json_scan_next() just returned. Does
 * nothing for other items. Returns false on a syntax error. */
bool json_scan_skip(struct json_scan *scan, const struct json_item *item);

/* Does this undecoded string decode to exactly `want`? */
bool json_string_is(struct bytes written, const char *want);
/* Decode a string without adding a NUL, and return its size. `to` must hold written.size bytes,
 * and may be the input itself. */
size_t json_string_decode(struct bytes written, uint8_t *to);

#endif
