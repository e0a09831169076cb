/* visible - Writes a line of untrusted text so that a reader can see each of its characters.
 *
 * Unlike inert.h, it loses nothing. A character that is active, invisible or like a space
 * becomes a marker: <TAB>, <CR>, <ESC>, or its code point, as in <U+202E>. A space at the end
 * of the line becomes <SPACE>, and a "<" that would begin a marker becomes <U+003C>.
 * One joiner, selector or wide space is kept where its script or an emoji needs it.
 * Thread-safe. */
#ifndef TEXT_VISIBLE_H
#define TEXT_VISIBLE_H

#include "base/bytes.h"

#define VISIBLE_ROW_SIZE(columns) (4 * (columns) + 1)

struct visible {
    struct bytes rest;
    size_t trailing; /* the number of spaces that end the line */
    uint32_t before; /* the last character, or 0 if it was a marker */
};

/* Does `character` need a marker between `before`, as above, and the text `rest`? Packs depend
 * on the result from edition 5 on, so it must not change. */
bool visible_is_hidden(uint32_t before, uint32_t character, struct bytes rest);
/* Estimates the columns that UTF-8 text fills in a terminal, whatever the locale is. */
size_t visible_columns(struct bytes text);

struct visible visible_begin(struct bytes line);
/* Cuts what fits into `columns` (at least 16) from line->rest, before a space if possible, and
 * writes it to `row`, which has VISIBLE_ROW_SIZE(columns) bytes. */
void visible_take(struct visible *line, size_t columns, char *row);

#endif
