/* Takes metrics from a long table, which has a row for each value, or from a wide table, which
 * has a column for each metric. */
#include "artifact/results/reader.h"

enum { NO_COLUMN = -1 };

static const char metric_titles[] = "metric metrics metric_name metrik";

enum role { ROLE_IGNORED, ROLE_METRIC, ROLE_GROUP };

struct layout {
    struct reader *reader;
    const struct table *table;
    uint32_t first; /* the first row with values */
    int name, value, group, suite;
    bool has_point, has_comma; /* some number certainly has this decimal separator */
};

static const char *cell_at(const struct layout *layout, uint32_t row, int column)
{
    return column == NO_COLUMN ? "" : layout->table->rows[row].cells[column];
}

static const char *row_name(const struct layout *layout, uint32_t row)
{
    return reader_text(layout->reader, "%s %u", layout->table->separator ? "line" : "record",
                       layout->table->rows[row].line);
}

/* ---- numbers ------------------------------------------------------------------------- */

/* Parses a cell with either decimal separator. `to` receives it with a point. */
static bool parse_cell(const char *cell, enum results_number *ret_kind,
                       char to[NUMBER_TEXT_SIZE])
{
    char number[NUMBER_TEXT_SIZE];

    if (strlen(cell) >= NUMBER_TEXT_SIZE) return false;
    char *comma = strchr(memcpy(to, cell, strlen(cell) + 1), ',');

    if (comma != NULL) *comma = '.';
    return number_parse(to, ret_kind, number);
}

static bool is_number(const char *cell)
{
    enum results_number kind;
    char text[NUMBER_TEXT_SIZE];

    return parse_cell(cell, &kind, text) && kind != RESULTS_MISSING;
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
        const char *cell = cell_at(layout, row, column);

        if (!is_number(cell) || may_be_thousands(cell)) continue;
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

static void add_cell(const struct layout *layout, uint32_t row, int column, const char *name,
                     const char *group, const char *suite)
{
    struct reader *reader = layout->reader;
    const char *cell = cell_at(layout, row, column);
    const char *own_suite = cell_at(layout, row, layout->suite);
    enum results_number kind;
    char number[NUMBER_TEXT_SIZE];

    if (!parse_cell(cell, &kind, number))
        reader_fail(
            reader, TALLY_E_INVALID,
            "%s: the value of %.128s is '%.60s', which is not a number; write it "
            "without units and thousands separators, or name a column of groups 'group'",
            row_name(layout, row), name, cell);
    else if (is_ambiguous(layout, cell))
        reader_fail(reader, TALLY_E_INVALID,
                    "%s: the value of %.128s is '%s', where the separator could mark decimals "
                    "or thousands; add a zero after decimals, or remove a thousands separator",
                    row_name(layout, row), name, cell);
    else if (name[0] == '\0')
        reader_fail(reader, TALLY_E_INVALID, "%s: the value '%s' has no metric name",
                    row_name(layout, row), cell);
    else
        reader_add(reader, reader_task(reader, own_suite[0] == '\0' ? suite : own_suite), name,
                   group, number);
}

/* A spreadsheet's row of totals holds sums, which would pass a lower limit too easily. */
static void refuse_total(const struct layout *layout, uint32_t row, int column)
{
    const char *cell = cell_at(layout, row, column);

    if (reader_word_in("total totals sum summe gesamt", cell))
        reader_fail(layout->reader, TALLY_E_INVALID,
                    "%s is labelled '%s', which may be a sum of the other rows; remove it, or "
                    "label it 'overall' if it has the values for all samples",
                    row_name(layout, row), cell);
}

/* ---- columns ------------------------------------------------------------------------- */

static int find_column(const struct layout *layout, const char *names)
{
    const struct table_row *header = &layout->table->rows[0];
    int found = NO_COLUMN;

    for (uint32_t i = 0; i < header->count; i++) {
        if (!reader_word_in(names, header->cells[i])) continue;
        if (found != NO_COLUMN)
            reader_fail(layout->reader, TALLY_E_INVALID,
                        "the columns '%s' and '%s' have the same meaning; remove one",
                        header->cells[found], header->cells[i]);
        found = (int)i;
    }
    return found;
}

/* Finds the columns of a long table, and returns false for a wide one. */
static bool find_long_columns(struct layout *layout)
{
    const struct table_row *header = &layout->table->rows[0];

    layout->name = find_column(layout, metric_titles);
    if (layout->name == NO_COLUMN) layout->name = find_column(layout, "name key");
    layout->value = find_column(layout, "value metric_value wert");
    if (layout->value == NO_COLUMN) layout->value = find_column(layout, "score result");
    if (layout->name != NO_COLUMN && layout->value != NO_COLUMN) {
        layout->reader->results->certain |=
            reader_word_in(metric_titles, header->cells[layout->name]);
        return true;
    }
    /* Names and values without a header, or a pandas Series with the header ",0". */
    if (header->count != 2 || layout->table->separator == 0) return false;
    if (layout->name != 0 && !is_number(header->cells[1])) return false;
    layout->first = layout->name == 0 || header->cells[0][0] == '\0' ? 1 : 0;
    layout->name = 0;
    layout->value = 1;
    layout->group = layout->suite = NO_COLUMN;
    return true;
}

/* In a wide table, a column with any number is a metric. A column of text that differs between
 * rows is part of the group, unless a column is named "group". */
static enum role role_of(const struct layout *layout, int column)
{
    const char *title = cell_at(layout, 0, column);
    bool numbers = false, varies = false;

    if (column == layout->group || column == layout->suite) return ROLE_IGNORED;
    for (uint32_t row = 1; row < layout->table->count; row++) {
        const char *cell = cell_at(layout, row, column);

        /* A number with a unit or thousands separators must cause an error. */
        numbers |= is_number(cell) || (cell[0] >= '0' && cell[0] <= '9' && strchr(cell, '.') &&
                                       strpbrk(cell, "-:/") == NULL);
        varies |= strcmp(cell, cell_at(layout, 1, column)) != 0;
    }
    if (numbers) return title[0] == '\0' ? ROLE_IGNORED : ROLE_METRIC; /* a pandas index */
    return varies && layout->group == NO_COLUMN ? ROLE_GROUP : ROLE_IGNORED;
}

static const char *group_of(const struct layout *layout, uint32_t row, const enum role *roles)
{
    const char *group = cell_at(layout, row, layout->group);

    for (int column = 0; column < (int)layout->table->rows[0].count; column++) {
        const char *title = cell_at(layout, 0, column), *cell = cell_at(layout, row, column);

        if (roles[column] != ROLE_GROUP || cell[0] == '\0' ||
            reader_word_in("overall all", cell))
            continue;
        refuse_total(layout, row, column);
        group = reader_text(layout->reader, "%s%s%s%s%s", group, group[0] == '\0' ? "" : ",",
                            title, title[0] == '\0' ? "" : "=", cell);
    }
    return group;
}

static void read_wide(struct layout *layout, const char *suite)
{
    struct reader *reader = layout->reader;
    const int width = (int)layout->table->rows[0].count;
    enum role *roles =
        reader_allocated(reader, arena_zalloc(reader->arena, (size_t)width, sizeof *roles));

    for (int column = 0; reader->err == TALLY_OK && column < width; column++) {
        const char *title = cell_at(layout, 0, column);

        roles[column] = role_of(layout, column);
        if (roles[column] == ROLE_METRIC) learn_separators(layout, column);
        if (is_number(title))
            reader_fail(reader, TALLY_E_INVALID,
                        "%s must name the columns, but it has the number '%s'; add a header "
                        "such as metric,group,value",
                        row_name(layout, 0), title);
        if (reader_word_in(metric_titles, title) || reader_word_in("value", title))
            reader_fail(reader, TALLY_E_INVALID,
                        "it has the column '%s', but not both 'metric' and 'value'; use these "
                        "two, or one column for each metric",
                        title);
    }
    for (uint32_t row = 1; reader->err == TALLY_OK && row < layout->table->count; row++) {
        const char *group = group_of(layout, row, roles);

        for (int column = 0; column < width; column++)
            if (roles[column] == ROLE_METRIC)
                add_cell(layout, row, column, cell_at(layout, 0, column), group, suite);
    }
}

void table_read(struct reader *reader, const struct table *table, const char *suite)
{
    struct layout layout = {.reader = reader, .table = table, .first = 1};

    layout.group = find_column(&layout, "group slice subgroup gruppe");
    layout.suite = find_column(&layout, "suite task");
    for (uint32_t row = 1; row < table->count; row++) refuse_total(&layout, row, layout.group);
    if (!find_long_columns(&layout)) {
        read_wide(&layout, suite);
        return;
    }
    learn_separators(&layout, layout.value);
    for (uint32_t row = layout.first; reader->err == TALLY_OK && row < table->count; row++)
        add_cell(&layout, row, layout.value, cell_at(&layout, row, layout.name),
                 cell_at(&layout, row, layout.group), suite);
}
