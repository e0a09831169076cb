/* diff_words - A diff by word, which reduces changes that are too long for a review to the
 * words around them.
 *
 * The amount and the kind of space between words are ignored, so an excerpt is not exact. One
 * thread. */
#ifndef DIFF_DIFF_WORDS_H
#define DIFF_DIFF_WORDS_H

#include "auditor/diff/diff_typed.h"

/* What the excerpts of one file amount to. It begins zeroed, and each call adds to it. */
struct diff_excerpts {
    size_t changes_count; /* the values, and the removed and added runs, that they have */
    bool inexact;         /* it is false only if they are all hunks that stayed as they were */
};

/* Return a list with excerpts in the place of its hunks and long values. The result belongs to
 * the region, and borrows from the original. */
struct diff_hunks diff_words_of_hunks(struct diff_hunks hunks, struct region *region,
                                      struct diff_excerpts *excerpts);
struct diff_keys diff_words_of_keys(struct diff_keys keys, struct region *region,
                                    struct diff_excerpts *excerpts);

#endif
