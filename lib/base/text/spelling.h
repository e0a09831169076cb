/* spelling - Proposes a valid spelling for a name that was refused.
 *
 * A proposal is valid both as a segment of a subject and as the name of a key. Nothing here
 * allocates. Thread-safe: no shared state. */
#ifndef TEXT_SPELLING_H
#define TEXT_SPELLING_H

#include <stdbool.h>

#include "base/limits.h"

enum { SPELLING_REMEDY_SIZE = LIMIT_SUBJECT_SIZE + 32 };

/* Write `text` in lower case, without the accents of Latin-1, and with a dash for each run of
 * other characters. Returns false if nothing remains, or if `text` may be a secret key, which
 * redact.h would not recognise in another spelling. */
bool spelling_of_name(const char *text, char ret_name[LIMIT_NAME_SIZE + 1]);
/* The same for each segment of a path, such as MODEL/VERSION. A valid segment stays as it is.
 * The caller checks that the result has the form that it needs. */
bool spelling_of_path(const char *text, char ret_path[LIMIT_SUBJECT_SIZE + 1]);

/* Format "; write 'SPELLING' instead", with which a refusal ends. Returns `to`. */
const char *spelling_remedy(const char *spelling, char to[SPELLING_REMEDY_SIZE]);
/* Return that remedy for a name, or "" if it has no other spelling. `text` may be NULL. */
const char *spelling_name_remedy(const char *text, char to[SPELLING_REMEDY_SIZE]);
/* The result lives until the end of the enclosing block. */
#define NAME_REMEDY(text) spelling_name_remedy((text), (char[SPELLING_REMEDY_SIZE]){0})

#endif
