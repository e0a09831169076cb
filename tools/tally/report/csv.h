/* csv - Writes the fields of every CSV file, so that their text acts as nothing but text in a
 * spreadsheet or a terminal. Write errors stay in the stream. Thread-safe. */
#ifndef REPORT_CSV_H
#define REPORT_CSV_H

#include <stddef.h>
#include <stdio.h>

/* Writes the quoted field of a column, counted from 0, after its comma. It first applies
 * inert_copy() to `text` in place, keeping the line breaks, and it escapes whatever could begin
 * a formula. */
void csv_put_field(FILE *out, size_t column, char *text);

#endif
