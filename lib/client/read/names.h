/* names - The form of people's names. ledger/views/naming.h decides which name counts.
 *
 * A name is always shown with the id, as in "Ada Example (p7f3)", and must not imitate one.
 * Thread-safe. */
#ifndef READ_NAMES_H
#define READ_NAMES_H

#include "base/bytes.h"
#include "base/limits.h"

#define NAMES_KIND "name" /* the kind of the commitment */
enum {
    NAMES_SIZE_MAX = 200, /* bytes of a name */
    NAMES_SHOWN_SIZE = NAMES_SIZE_MAX + LIMIT_SUBJECT_SIZE + 4,
};

/* Returns NULL if the principal (principal/<id>) may have this name, and otherwise a static
 * reason. A valid name is one line of inert UTF-8 that does not look like an id. */
const char *names_fault(const char *principal, struct bytes name);

/* Writes "Ada Example (p7f3)", or `principal` itself if `name` is NULL. Returns `to`. */
const char *names_show(const char *principal, const char *name, char to[NAMES_SHOWN_SIZE]);

#endif
