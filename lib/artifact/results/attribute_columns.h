/* attribute_columns - Finds the column of a table that names attributes, and that of their
 * groups. Internal to lib/artifact/results. One thread. */
#ifndef RESULTS_ATTRIBUTE_COLUMNS_H
#define RESULTS_ATTRIBUTE_COLUMNS_H

#include "artifact/results/reader.h"

enum { NO_COLUMN = -1 };

struct attribute_columns {
    int attribute, group; /* without `group`, each row is about a whole attribute or feature */
    const char *doubt;    /* as in struct results */
    bool is_ambiguous;    /* likewise */
};

struct attribute_columns attribute_columns_find(struct reader *reader,
                                                const struct table *table);
/* Return the number of different labels in a column, without empty cells and totals. */
uint32_t attribute_columns_distinct(struct reader *reader, const struct table *table,
                                    int column);
/* Return whether a title such as "group" declares that its column holds groups. */
bool attribute_columns_declares_groups(const char *title);

#endif
