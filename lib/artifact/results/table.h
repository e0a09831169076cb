/* table - The layout of a table of results: what each column means. Internal to
 * lib/artifact/results. One thread. */
#ifndef RESULTS_TABLE_H
#define RESULTS_TABLE_H

#include "artifact/results/plain.h"

enum { NO_COLUMN = -1 };

enum column_role {
    ROLE_IGNORED,
    ROLE_NAMED,  /* one of the layout's `name`, `value`, `group` and `suite` */
    ROLE_METRIC, /* of a wide table */
    ROLE_LABEL,  /* a part of the group, which is recorded as TITLE=CELL */
    ROLE_COUNT,  /* of samples, in a long table */
};

struct layout {
    struct reader *reader;
    const struct table *table;
    uint32_t first; /* the first row with values */
    int width;
    int name, value; /* NO_COLUMN in a wide table */
    int group, suite;
    enum column_role *roles;
    bool labels_apart; /* an empty label means that its column does not apply to the row */
    bool has_point, has_comma; /* some number certainly has this decimal separator */
};

/* ---- table.c ---- */

const char *table_cell(const struct layout *layout, uint32_t row, int column);
/* Return "line 4" or "record 3". */
const char *table_row_name(const struct layout *layout, uint32_t row);
/* Parse a cell with either decimal separator. `to` receives it with a point. */
bool table_parse(const char *cell, enum results_number *ret_kind, char to[NUMBER_TEXT_SIZE]);

/* ---- table_columns.c ---- */

/* Fill in the columns and their roles, and remark on those that are ignored. */
void table_find_columns(struct layout *layout);

/* ---- table_groups.c ---- */

bool table_means_overall(const char *label);
/* Set `labels_apart`, once the columns have their roles. */
void table_find_labels(struct layout *layout);
/* Refuse or remark on a row that summarises the others, such as a spreadsheet's total. */
void table_check_summary(const struct layout *layout, uint32_t row);
/* Return the group of a row; "" for the overall values. */
const char *table_group(const struct layout *layout, uint32_t row);
/* After all values were added: refuse or remark on a row that was read as overall if its value
 * of the metric `name` suggests a group. Returns true if it has said something. */
bool table_doubt_overall(const struct layout *layout, uint32_t row,
                         const struct results_task *task, const char *name);

#endif
