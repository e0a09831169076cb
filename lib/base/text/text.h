/* text - A fixed-size string builder, and helpers that compare, split and clean up strings.
 *
 * Nothing here allocates. Thread-safe: no shared state. */
#ifndef TEXT_TEXT_H
#define TEXT_TEXT_H

#include <stdbool.h>
#include <stddef.h>

struct text {
    char *to;
    size_t size, at; /* capacity; characters written */
};

/* Start an empty string in `to`, which holds `size` characters including the NUL. */
struct text text_begin(char *to, size_t size);
/* Append printf-formatted text, truncating it if it does not fit. */
void text_put(struct text *text, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* Append `size` bytes, percent-encoding those that are neither ASCII letters or digits nor in
 * `kept`. */
void text_put_percent(struct text *text, const char *data, size_t size, const char *kept);

bool text_begins(const char *text, const char *prefix);
bool text_ends(const char *text, const char *suffix);
/* Is `subject` equal to `top`, or does it continue `top` with a "/"? */
bool text_is_below(const char *subject, const char *top);
/* Are both equal, or both NULL? */
bool text_same(const char *a, const char *b);
/* Is `text` one of `count` strings? */
bool text_among(const char *text, const char *const *texts, size_t count);
/* Is the word of `size` characters one of the space-separated `words`, ignoring case? */
bool text_word_in(const char *words, const char *word, size_t size);
/* Return `text`, or NULL if it is NULL or empty. */
const char *text_or_null(const char *text);
/* Return what follows the last "/", or the whole path if it has none. */
const char *text_last_segment(const char *path);
/* Compare two elements of an array of strings, for qsort() and bsearch(). */
int text_compare(const void *a, const void *b);

/* Copy the next element of a comma-separated list and advance *at. Returns false at the end, or
 * if *at is NULL. */
bool text_part(const char **at, char *to, size_t size);
/* Remove the trailing line ending that `echo` or a secret file adds to a value. */
void text_cut_end(char *text);
/* Remove the quotes that container tools leave around a variable's value, as in A="b". */
void text_unquote(char *text);
/* Copy an environment variable, cleaned in both ways. Returns NULL if it is unset or empty. */
const char *text_variable(const char *name, char *ret_value, size_t size);
/* Normalise a list of addresses to "a,b". The input may have white space or semicolons as
 * separators, quotes, and surplus commas. */
void text_tidy_list(char *text);

enum { TEXT_DISTANCE_SIZE_MAX = 256 };
/* The edit distance of two strings, or `limit` if that is smaller or `b` is longer than
 * TEXT_DISTANCE_SIZE_MAX. */
size_t text_distance(const char *a, const char *b, size_t limit);

#endif
