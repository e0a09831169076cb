/* diff_words - A diff by word, which reduces changes that are too long for a review to the
 * words around them.
 *
 * The amount and the kind of space between words are ignored, so an excerpt is not exact. One
 * thread. */
#ifndef DIFF_DIFF_WORDS_H
#define DIFF_DIFF_WORDS_H

#include <stddef.h>

struct json_t;

/* Replaces the hunks and long values of a CONTENT, a METADATA or a KEY with the words around
 * their changes. Returns the number of values and of changed runs that it then has. */
size_t diff_excerpt(struct json_t *part);

#endif
