/* row_table - Prints rows as a table with one line for each.
 *
 * The widths of the columns are known only after the last row, so the cells wait in a spool. No
 * cell is cut. Zero the structure, and set `form`. One thread. */
#ifndef ROWS_ROW_TABLE_H
#define ROWS_ROW_TABLE_H

#include "auditor/report/rows/row.h"
#include "auditor/report/spool.h"

enum { ROW_CELLS_MAX = 9 };

struct report;

struct row_table_form {
    const char *headings[ROW_CELLS_MAX]; /* the unused ones are NULL */
    /* Sets an untrusted text for each heading. NULL and "" stand for an empty cell. */
    void (*fill)(const struct report *report, const struct row *row,
                 const char *cells[ROW_CELLS_MAX]);
};

struct row_table {
    const struct row_table_form *form;
    struct spool lines;           /* the cells of one row, each with a NUL */
    size_t widths[ROW_CELLS_MAX]; /* in columns of a terminal */
};

/* Errors, here and below: those of the spool. */
TALLY_NODISCARD enum tally_err row_table_add(struct row_table *table,
                                             const struct report *report, const struct row *row,
                                             struct tally_diag *diag);
/* Prints nothing if there is no row. */
TALLY_NODISCARD enum tally_err row_table_print(struct row_table *table, FILE *out,
                                               struct tally_diag *diag);
void row_table_close(struct row_table *table);

/* ---- for `fill`; the results are in the row's region ---- */

/* Returns a time such as "2026-03-01T12:00Z". */
const char *row_minute(const struct row *row, uint64_t time_ms);
/* Returns MODEL/VERSION for a version, and any other subject, or NULL, as it is. */
const char *row_short_subject(const struct row *row, const char *subject);
/* Returns the first digits of a manifest root. */
const char *row_short_root(const struct row *row, const struct tally_hash *root);
/* Returns "Ada Example (p7f3)" for a principal with a name, and otherwise "p7f3". */
const char *row_short_person(const struct row *row, const char *principal);
/* Returns `list`, which may be NULL, with a comma and the further item. */
const char *row_list_add(const struct row *row, const char *list, const char *item);

#endif
