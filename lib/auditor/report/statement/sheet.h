/* sheet - Writes a document of headings, paragraphs and tables, as HTML or as plain text.
 *
 * Every text is untrusted, and stays text in both forms. The HTML is self-contained, has no
 * script, and is laid out for printing. Write errors stay in the stream. One thread. */
#ifndef STATEMENT_SHEET_H
#define STATEMENT_SHEET_H

#include <stdbool.h>
#include <stdio.h>

#include "program/region.h"

enum { SHEET_COLUMNS_MAX = 8 };

enum sheet_style {
    SHEET_TITLE,
    SHEET_SUBTITLE,
    SHEET_ALERT,    /* a part of the title that limits the whole document */
    SHEET_SECTION,  /* a heading */
    SHEET_APPENDIX, /* a heading; the first one begins a new page */
    SHEET_CAPTION,  /* a heading inside a section */
    SHEET_TEXT,
    SHEET_NOTE,
    SHEET_ITEM, /* of a list */
};

enum sheet_emphasis { SHEET_PLAIN, SHEET_MUTED, SHEET_MARKED, SHEET_SUM };

/* A list of columns ends with a width of 0. */
struct sheet_column {
    const char *heading; /* NULL in all columns: the first cell of each row is its label */
    unsigned width;      /* in per cent */
    bool is_number;
};

/* Set the first three members, and zero the rest. */
struct sheet {
    FILE *out;
    bool is_html;
    struct region *region; /* for the caller's texts too; each paragraph and row resets it */
    const struct sheet_column *columns; /* of the open table */
    bool in_appendix;
};

/* `footer` appears on every printed page. It must need no escaping in CSS or HTML. */
void sheet_begin(struct sheet *sheet, const char *title, const char *footer);
void sheet_end(struct sheet *sheet);
void sheet_put(struct sheet *sheet, enum sheet_style style, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

void sheet_table(struct sheet *sheet, const struct sheet_column *columns);
/* A cell may be NULL. The lines after its first are details, which HTML prints smaller. */
void sheet_row(struct sheet *sheet, enum sheet_emphasis emphasis,
               const char *const cells[SHEET_COLUMNS_MAX]);
#define SHEET_ROW(sheet, emphasis, ...)                                                        \
    sheet_row(sheet, emphasis, (const char *const[SHEET_COLUMNS_MAX]){__VA_ARGS__})
void sheet_table_end(struct sheet *sheet);

/* Write a section that stays on one page, with a declaration and the lines for signing it. */
void sheet_signature(struct sheet *sheet, const char *heading, const char *declaration);

#endif
