/* diff_text - Compares two texts by line, and two JSON values by key.
 *
 * diff.h describes the results, which the caller releases with json_decref(). Each text is
 * valid UTF-8 without a NUL. A function returns NULL without memory. Thread-safe. */
#ifndef DIFF_DIFF_TEXT_H
#define DIFF_DIFF_TEXT_H

#include <stdbool.h>

#include "base/bytes.h"

struct json_t;

/* Returns [HUNK], which is empty if the texts are equal. */
struct json_t *diff_lines(struct bytes from, struct bytes to);
/* The same without a library, so that every system gives the same hunks. An evidence page needs
 * that. It is coarse beyond about a thousand lines of each text. */
struct json_t *diff_lines_portable(struct bytes from, struct bytes to);
typedef struct json_t *diff_line_method(struct bytes from, struct bytes to);
/* Compares two JSON files that differ. Returns the members `json` and `keys` of a CONTENT. */
struct json_t *diff_json(struct bytes from, struct bytes to, diff_line_method *lines);
/* Returns [KEY] for the metadata of two tensor files, each an object or NULL. It also returns
 * NULL if the result would be too large. */
struct json_t *diff_metadata(const struct json_t *from, const struct json_t *to,
                             diff_line_method *lines);

/* "added", "removed" or "changed", for something that exists on these sides. */
static inline const char *diff_change(bool in_from, bool in_to)
{
    return !in_from ? "added" : !in_to ? "removed" : "changed";
}

#endif
