/* row - A row of a report as its printers receive it.
 *
 * row.c reads the values, row_print.c writes text and CSV, and row_json.c makes the JSON. Write
 * errors stay in the stream. One thread. */
#ifndef ROWS_ROW_H
#define ROWS_ROW_H

#include <stdio.h>

#include "auditor/report/rows/layout.h"
#include "auditor/review/document_view.h"
#include "auditor/review/people.h"
#include "program/region.h"

struct csv;
struct json_t;

struct row {
    const struct row_layout *layout;
    const void *members;             /* the structure that the layout describes */
    struct document_views documents; /* that the row's event names */
    struct people people;            /* whom the row mentions */
    struct region *region;           /* receives the texts that are made from the row */
};

/* Return the record that the row describes, or NULL if it is no row of an event. */
const struct replay_item *row_record(const struct row *row);
/* Return a column's whole value as untrusted text; "" if it is absent. */
const char *row_text(const struct row *row, const struct row_column *column);
/* Likewise for a person: principals have their names, and long details are shortened. */
const char *row_readable_text(const struct row *row, const struct row_column *column);
/* Return the column at this position of the JSON object. */
const struct row_column *row_json_column(const struct row_layout *layout, size_t position);
/* Fill row->documents and row->people from a document store. */
void row_read_store(struct row *row, struct naming_index *naming,
                    const struct documents *store);
/* Likewise, but only row->people. */
void row_read_people(struct row *row, struct naming_index *naming,
                     const struct documents *store);

/* Print a row for a terminal. */
void row_print(FILE *out, const struct row *row);
/* Print a line of CSV. `with_store` adds the fields `names` and `documents`. */
void row_print_csv_header(struct csv *csv, const struct row_layout *layout, bool with_store);
void row_print_csv(struct csv *csv, const struct row *row, bool with_store);
/* Return a row as a new JSON object; NULL without memory. */
struct json_t *row_json(const struct row *row);

/* Return the texts in the region, separated by spaces. */
const char *row_texts_join(const struct row_texts *texts, struct region *region);
/* Return a refusal as untrusted text in the region. */
const char *row_refusal_text(const struct row_refusal *refusal, struct region *region);
/* Return a value, or only its beginning if it is too long to be read. */
const char *row_shorten(const char *value, struct region *region);

#endif
