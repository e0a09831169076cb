/* report - Prints what the searches have covered and found, on the standard output.
 *
 * In a list of explorations, those of one search are adjacent. */
#ifndef EXPLORER_REPORT_H
#define EXPLORER_REPORT_H

#include "explorer/search.h"

/* Print a line about the last complete pass, on the standard error. Thread-safe. */
void report_progress(const struct exploration *exploration);
/* Print a table with a row for each search. Only complete passes count. */
void report_counts(const struct exploration *explorations, int count);
/* Name each search that had no yes, and each required action that was never allowed. Returns
 * whether there is any. A search that has not reached its own depth is not examined. */
bool report_gaps(const struct exploration *explorations, int count);

/* Print the command that replays a history. */
void report_command(const struct scenario *scenario, const struct search_options *options,
                    const struct trail *trail);
/* Play and cross-check a history, and print its steps with the answers that they change.
 * Returns whether it violates a guarantee. */
bool report_history(const struct exploration *exploration, const struct trail *trail);

#endif
