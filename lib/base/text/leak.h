/* leak - Finds credentials in a text by their content, so that none is stored or signed.
 *
 * It recognises the formats of well-known tokens, private keys, passwords in URLs, and the
 * values of settings such as api_key (docs/reference/documents.md). It guards against
 * accidents, not against an author who hides a credential. The time is linear in the size of
 * the text. Thread-safe: no shared state. */
#ifndef TEXT_LEAK_H
#define TEXT_LEAK_H

#include <stdbool.h>

#include "base/bytes.h"

/* The option with which an author stores a document despite a credential. */
#define LEAK_OPTION      "store-credentials"
#define LEAK_OPTION_TEXT "store documents even if they appear to contain a credential"
#define LEAK_MARKER      "redacted" /* also valid as a segment of a subject */

struct leak {
    const char *kind; /* for messages: "a Hugging Face token"; static */
    size_t line;      /* from 1 */
};

/* Finds the first credential in UTF-8, UTF-16 or binary data, which a NUL must follow. */
bool leak_find(struct bytes text, struct leak *ret_leak);
/* Replaces each credential in a string with LEAK_MARKER, or with asterisks if it is shorter, so
 * the string never grows. Returns the kind of the first one, or NULL if there is none. */
const char *leak_mask(char *text);

#endif
