/* Takes metrics from a long table, which has a row for each value, or from a wide table, which
 * has a column for each metric. */
#include "artifact/results/table.h"

const char *table_cell(const struct layout *layout, uint32_t row, int column)
{
    return column == NO_COLUMN ? "" : layout->table->rows[row].cells[column];
}

const char *table_row_name(const struct layout *layout, uint32_t row)
{
    return reader_text(layout->reader, "%s %u", layout->table->separator ? "line" : "record",
                       layout->table->rows[row].line);
}

/* ---- numbers ------------------------------------------------------------------------- */

bool table_parse(const char *cell, enum results_number *ret_kind, char to[NUMBER_TEXT_SIZE])
{
    char number[NUMBER_TEXT_SIZE];

    if (strlen(cell) >= NUMBER_TEXT_SIZE) return false;
    char *comma = strchr(memcpy(to, cell, strlen(cell) + 1), ',');

    if (comma != NULL) *comma = '.';
    return number_parse(to, ret_kind, number);
}

/* Returns whether the separator in a number such as 1,234 could be one of thousands. */
static bool may_be_thousands(const char *cell)
{
    const char *at = cell + strcspn(cell, "0123456789.,");
    const size_t before = strspn(at, "0123456789");

    return before >= 1 && before <= 3 && *at != '0' && at[before] != '\0' &&
           strchr(".,", at[before]) != NULL && strspn(at + before + 1, "0123456789") == 3 &&
           strpbrk(at, "eE") == NULL;
}

static void learn_separators(struct layout *layout, int column)
{
    for (uint32_t row = layout->first; row < layout->table->count; row++) {
        const char *cell = table_cell(layout, row, column);
        enum results_number kind;
        char number[NUMBER_TEXT_SIZE];

        if (!table_parse(cell, &kind, number) || may_be_thousands(cell)) continue;
        layout->has_point |= strchr(cell, '.') != NULL;
        layout->has_comma |= strchr(cell, ',') != NULL;
    }
}

static bool is_ambiguous(const struct layout *layout, const char *cell)
{
    if (!may_be_thousands(cell)) return false;
    if (strchr(cell, ',') != NULL) return !layout->has_comma || layout->has_point;
    return layout->has_comma || (layout->table->separator == ';' && !layout->has_point);
}

/* ---- rows ---------------------------------------------------------------------------- */

static void add_cell(const struct layout *layout, uint32_t row, int column, const char *name,
                     const char *group, struct results_task *task)
{
    struct reader *reader = layout->reader;
    const char *cell = table_cell(layout, row, column);
    enum results_number kind;
    char number[NUMBER_TEXT_SIZE];

    if (!table_parse(cell, &kind, number))
        reader_fail(
            reader, TALLY_E_INVALID,
            "%s: the value of %.128s is '%.60s', which is not a number; write it "
            "without units and thousands separators, or name a column of groups 'group'",
            table_row_name(layout, row), name, cell);
    else if (is_ambiguous(layout, cell))
        reader_fail(reader, TALLY_E_INVALID,
                    "%s: the value of %.128s is '%s', where the separator could mark decimals "
                    "or thousands; add a zero after decimals, or remove a thousands separator",
                    table_row_name(layout, row), name, cell);
    else if (name[0] == '\0')
        reader_fail(reader, TALLY_E_INVALID, "%s: the value '%s' has no metric name",
                    table_row_name(layout, row), cell);
    else if (!reader->results->certain && name[strspn(name, "0123456789.,")] == '\0')
        reader_fail(reader, TALLY_E_INVALID,
                    "%s has the number '%s' in place of a metric name; if it is the label of a "
                    "group, add a header such as group,auc",
                    table_row_name(layout, row), name);
    else
        reader_add(reader, task, name, group, number);
}

static bool holds_values(const struct layout *layout, int column)
{
    return column == layout->value || layout->roles[column] == ROLE_METRIC;
}

static const char *metric_name(const struct layout *layout, uint32_t row, int column)
{
    return column == layout->value ? table_cell(layout, row, layout->name)
                                   : table_cell(layout, 0, column);
}

static struct results_task *task_of(const struct layout *layout, uint32_t row,
                                    const char *suite)
{
    const char *own = table_cell(layout, row, layout->suite);

    return reader_task(layout->reader, own[0] == '\0' ? suite : own);
}

static void add_row(const struct layout *layout, uint32_t row, const char *suite)
{
    table_check_summary(layout, row);
    const char *group = table_group(layout, row);
    struct results_task *task = task_of(layout, row, suite);

    for (int column = 0; task != NULL && column < layout->width; column++) {
        const char *title = table_cell(layout, 0, column),
                   *cell = table_cell(layout, row, column);
        uint64_t count = 0;

        if (holds_values(layout, column))
            add_cell(layout, row, column, metric_name(layout, row, column), group, task);
        else if (layout->roles[column] == ROLE_COUNT && group[0] == '\0' &&
                 plain_whole_number(cell, &count))
            plain_count(task, count);
        /* Beside a metric's value, a column "limit" is its threshold. */
        else if (layout->roles[column] == ROLE_IGNORED && task->incomplete == NULL &&
                 !reader_word_in("limit", title))
            task->incomplete = plain_sign(layout->reader, title, cell);
    }
}

/* A merged cell leaves the rows below it empty. They would go to another task, or be read as
 * overall values. */
static void check_merged(const struct layout *layout, uint32_t row, const char *suite)
{
    const bool no_suite = table_cell(layout, row, layout->suite)[0] == '\0';

    if (suite[0] == '\0' && no_suite && table_cell(layout, row - 1, layout->suite)[0] != '\0')
        reader_fail(layout->reader, TALLY_E_INVALID,
                    "%s has an empty cell in the column '%s'; name the suite in every row",
                    table_row_name(layout, row), table_cell(layout, 0, layout->suite));
    if (layout->table->separator != 0 && layout->group < layout->name &&
        table_cell(layout, row, layout->group)[0] == '\0' &&
        table_cell(layout, row - 1, layout->group)[0] != '\0' &&
        strcmp(table_cell(layout, row, layout->name),
               table_cell(layout, row - 1, layout->name)) != 0)
        reader_note(layout->reader, "an empty group below a label is read as the overall "
                                    "value; if it is a merged cell, repeat the label");
}

static void check_overall_rows(const struct layout *layout, const char *suite)
{
    for (uint32_t row = layout->first;
         layout->reader->err == TALLY_OK && row < layout->table->count; row++) {
        if (table_group(layout, row)[0] != '\0') continue;
        const struct results_task *task = task_of(layout, row, suite);

        for (int column = 0; task != NULL && column < layout->width; column++)
            if (holds_values(layout, column) &&
                table_doubt_overall(layout, row, task, metric_name(layout, row, column)))
                return;
        if (layout->name == NO_COLUMN && layout->group != NO_COLUMN &&
            layout->table->count > 2 && table_cell(layout, row, layout->group)[0] == '\0')
            reader_note(layout->reader,
                        "%s has an empty group, and is read as the overall values; write "
                        "'overall', or a label if the row is a group",
                        table_row_name(layout, row));
    }
}

void table_read(struct reader *reader, const struct table *table, const char *suite)
{
    struct layout layout = {
        .reader = reader, .table = table, .first = 1, .width = (int)table->rows[0].count};

    table_find_columns(&layout);
    if (reader->err != TALLY_OK) return;
    table_find_labels(&layout);
    for (int column = 0; column < layout.width; column++)
        if (holds_values(&layout, column)) learn_separators(&layout, column);
    for (uint32_t row = layout.first; reader->err == TALLY_OK && row < table->count; row++) {
        if (row > layout.first) check_merged(&layout, row, suite);
        add_row(&layout, row, suite);
    }
    check_overall_rows(&layout, suite);
}
