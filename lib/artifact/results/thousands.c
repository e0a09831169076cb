/* Removes the thousands separators from the counts of a table, so that "1,187" becomes 1187.
 *
 * A cell stays as it is if its comma may be a decimal mark: if another number of the table has
 * a decimal comma, or if semicolons separate the cells and no number has a decimal point. */
#include <string.h>
#include <strings.h>

#include "artifact/results/reader.h"

static const char digits[] = "0123456789";

/* Returns whether the cell has the form 1,187 or 12,345,678. */
static bool is_grouped(const char *cell)
{
    const size_t first = strspn(cell, digits);
    const char *at = cell + first;

    if (first < 1 || first > 3 || cell[0] == '0' || *at != ',') return false;
    while (*at == ',' && strspn(at + 1, digits) == 3) at += 4;
    return *at == '\0';
}

static bool has_decimal_comma(const char *cell)
{
    return strchr(cell, ',') != NULL && strpbrk(cell, digits) != NULL && !is_grouped(cell) &&
           cell[strspn(cell, "0123456789,.%eE+- ")] == '\0';
}

/* The point of 1.187 could separate thousands. */
static bool has_decimal_point(const char *cell)
{
    const char *point = strchr(cell, '.');

    return point != NULL && number_parse(cell).valid &&
           (cell[0] == '0' || strspn(point + 1, digits) != 3);
}

static bool has_cell(const struct table *table, bool (*test)(const char *cell))
{
    for (uint32_t row = 1; row < table->count; row++)
        for (uint32_t column = 0; column < table->rows[row].count; column++)
            if (test(table->rows[row].cells[column])) return true;
    return false;
}

static bool names_count(const char *name)
{
    const char *last = name + strlen(name);

    while (last > name && strchr(" _", last[-1]) == NULL) last--;
    return plain_is_count(name) || reader_word_in("count size total", last) ||
           strncasecmp(name, "n_", 2) == 0 || strncasecmp(name, "num_", 4) == 0 ||
           strncasecmp(name, "number of ", 10) == 0;
}

/* Beside decimal points, a column of whole numbers holds counts whatever its title is. */
static bool holds_counts(const struct table *table, uint32_t column, bool has_points)
{
    const char *title = table->rows[0].cells[column];
    bool is_count = names_count(title) || has_points;

    for (uint32_t row = 1; is_count && row < table->count; row++) {
        const char *cell = table->rows[row].cells[column];

        is_count = strchr(cell, '.') == NULL || !number_parse(cell).valid;
    }
    return is_count && title[0] != '\0' && !table_may_label_rows(title);
}

/* In a long table, the name of the metric decides. */
static bool is_row_of_count(const struct table *table, uint32_t row, uint32_t column)
{
    const struct table_row *header = table->rows;

    if (!reader_word_in("value metric_value wert score result", header->cells[column]))
        return false;
    for (uint32_t i = 0; i < header->count; i++)
        if (reader_word_in(METRIC_TITLES " name key", header->cells[i]) &&
            names_count(table->rows[row].cells[i]))
            return true;
    return false;
}

static const char *without_commas(struct reader *reader, const char *cell)
{
    char *plain = reader_zalloc(reader, strlen(cell) + 1, 1), *to = plain;

    if (plain == NULL) return cell;
    for (; *cell != '\0'; cell++)
        if (*cell != ',') *to++ = *cell;
    return plain;
}

static struct table copy_of(struct reader *reader, const struct table *table)
{
    struct table copy = *table;

    copy.rows = reader_zalloc(reader, table->count, sizeof *copy.rows);
    for (uint32_t row = 0; reader->err == TALLY_OK && row < table->count; row++) {
        const struct table_row *from = &table->rows[row];

        copy.rows[row] = *from;
        copy.rows[row].cells = reader_zalloc(reader, from->count, sizeof *from->cells);
        for (uint32_t i = 0; reader->err == TALLY_OK && i < from->count; i++)
            copy.rows[row].cells[i] = from->cells[i];
    }
    return reader->err == TALLY_OK ? copy : *table;
}

struct table thousands_remove(struct reader *reader, const struct table *table)
{
    if (!has_cell(table, is_grouped) || has_cell(table, has_decimal_comma)) return *table;
    const bool has_points = has_cell(table, has_decimal_point);

    if (table->separator == ';' && !has_points) return *table;
    const struct table copy = copy_of(reader, table);

    for (uint32_t column = 0; reader->err == TALLY_OK && column < table->rows[0].count;
         column++) {
        const bool is_count = holds_counts(table, column, has_points);

        for (uint32_t row = 1; row < table->count; row++) {
            const char *cell = table->rows[row].cells[column];

            if (!is_grouped(cell) || !(is_count || is_row_of_count(table, row, column)))
                continue;
            copy.rows[row].cells[column] = without_commas(reader, cell);
            reader->results->was_unreadable = true;
        }
    }
    return copy;
}
