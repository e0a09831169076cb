/* cell - Keeps the text of a report's cell from acting as anything but text. Texts are UTF-8.
 * Write errors stay in the stream. Thread-safe. */
#ifndef REPORT_CSV_H
#define REPORT_CSV_H

#include <stdbool.h>
#include <stdio.h>

/* Does a control character begin here? `text` is not empty. */
bool report_is_control(const char *text);
/* Writes a quoted CSV field, escaped so that a spreadsheet finds no formula in it. */
void report_csv_field(FILE *out, const char *text);

#endif
