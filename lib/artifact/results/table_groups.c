/* Derives the group of a table's row from its labels, and finds the labels that would change
 * the meaning of the table: empty ones, totals and averages. */
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#include "artifact/results/table.h"

enum { WORD_SIZE = 32 };

bool table_means_overall(const char *label)
{
    return reader_word_in("overall all", label);
}

static bool is_label(const struct layout *layout, int column)
{
    return column == layout->group || layout->roles[column] == ROLE_LABEL;
}

/* ---- totals and averages ------------------------------------------------------------- */

/* Reduces "sex=Grand Total (n=9):" to "Grand_Total". A longer label becomes "". */
static const char *word_of(const char *label, char to[WORD_SIZE])
{
    const size_t title = strcspn(label, "=(");
    const char *at = label[title] == '=' ? label + title + 1 : label;

    at += strspn(at, "* ");
    size_t size = strcspn(at, "(");

    while (size > 0 && strchr(" :.*", at[size - 1]) != NULL) size--;
    (void)snprintf(to, WORD_SIZE, "%.*s", size < WORD_SIZE ? (int)size : 0, at);
    for (char *c = to; *c != '\0'; c++)
        if (*c == ' ' || *c == '-') *c = '_';
    return to;
}

static bool is_sum(const char *word)
{
    return reader_word_in("total totals grand_total subtotal sub_total sum summe gesamt "
                          "gesamtsumme gesamtergebnis zwischensumme insgesamt totale totaal "
                          "\xce\xa3 \xe5\x90\x88\xe8\xae\xa1 \xe5\x90\x88\xe8\xa8\x88",
                          word);
}

static bool is_mean(const char *word)
{
    return reader_word_in("mean avg macro_avg micro_avg weighted_avg macro_average "
                          "micro_average weighted_average mittelwert std stdev",
                          word);
}

/* These words are also ordinary categories, as in "poor, average, good". */
static bool may_be_statistic(const char *word)
{
    return reader_word_in(
        "average durchschnitt median min max difference ratio gap overall all alle", word);
}

/* A word such as "error" can be a category, but hardly in a column after the metrics. */
static bool is_failed_measurement(const struct layout *layout, int column, const char *cell)
{
    bool after_metric = layout->table->separator == 0 && layout->name == NO_COLUMN;

    for (int before = 0; before < column; before++)
        after_metric |= layout->roles[before] == ROLE_METRIC;
    if (cell[0] == '#') return strpbrk(cell, "!?") != NULL;
    return after_metric && column != layout->group && reader_word_in("error timeout", cell);
}

static void check_label(const struct layout *layout, uint32_t row, int column)
{
    const char *cell = table_cell(layout, row, column);
    char word[WORD_SIZE];
    const char *last = strrchr(word_of(cell, word), '_');
    enum results_number kind;
    char number[NUMBER_TEXT_SIZE];

    if (is_sum(word) || is_mean(word) || (last != NULL && is_sum(last + 1)))
        reader_fail(layout->reader, TALLY_E_INVALID,
                    "%s is labelled '%s', which may be a %s of the other rows; remove it, or "
                    "label it 'overall' if it has the values for all samples",
                    table_row_name(layout, row), cell, is_mean(word) ? "statistic" : "sum");
    else if (is_failed_measurement(layout, column, cell))
        reader_fail(layout->reader, TALLY_E_INVALID,
                    "%s has '%s', which is a failed measurement and not a group; correct it, "
                    "or remove its column",
                    table_row_name(layout, row), cell);
    else if (may_be_statistic(word) && !table_means_overall(cell))
        reader_note(layout->reader,
                    "%s is read as the group '%s'; if it summarises the other rows, remove it "
                    "or label it 'overall'",
                    table_row_name(layout, row), cell);
    else if (cell[0] != '\0' && number_parse(cell, &kind, number) && kind != RESULTS_FINITE)
        reader_note(layout->reader,
                    "the label '%s' is read as a group; write 'overall' for the values of all "
                    "samples",
                    cell);
}

void table_check_summary(const struct layout *layout, uint32_t row)
{
    struct reader *reader = layout->reader;

    for (int column = 0; column < layout->width; column++) {
        const char *cell = table_cell(layout, row, column);
        const bool is_name = column == layout->name && reader->select == NULL;
        char word[WORD_SIZE];

        (void)word_of(cell, word);
        if (is_label(layout, column))
            check_label(layout, row, column);
        else if ((is_name || layout->roles[column] == ROLE_IGNORED) && is_sum(word) &&
                 (is_name || column == 0) && layout->table->count > layout->first + 1)
            reader_fail(reader, TALLY_E_INVALID,
                        "%s is labelled '%s', which may be a sum of the other rows; remove "
                        "it%s",
                        table_row_name(layout, row), cell,
                        is_name ? reader_text(reader,
                                              ", or name the metrics with %s ('.' is all rows)",
                                              reader->results->select_name)
                                : "");
        else if (is_name && (is_mean(word) || reader_word_in("average durchschnitt", word)))
            reader_note(reader,
                        "%s is read as the metric '%s'; remove it if it summarises the other "
                        "rows",
                        table_row_name(layout, row), cell);
    }
}

/* ---- groups -------------------------------------------------------------------------- */

/* Counts the columns of labels, and those of them that are empty in a row. */
static int count_labels(const struct layout *layout, uint32_t row, int *ret_empty)
{
    int count = 0;

    *ret_empty = 0;
    for (int column = 0; column < layout->width; column++) {
        if (layout->roles[column] != ROLE_LABEL) continue;
        count++;
        *ret_empty += table_cell(layout, row, column)[0] == '\0' ? 1 : 0;
    }
    return count;
}

/* In a table of one attribute after another, each row fills at most one of several columns. */
static bool lists_attributes_apart(const struct layout *layout)
{
    for (uint32_t row = layout->first; row < layout->table->count; row++) {
        int empty = 0;
        const int count = count_labels(layout, row, &empty);

        if (count < 2 || count - empty > 1) return false;
    }
    return true;
}

const char *table_group(const struct layout *layout, uint32_t row)
{
    const char *group = table_cell(layout, row, layout->group);

    if (table_means_overall(group)) return "";
    for (int column = 0; column < layout->width; column++) {
        const char *title = table_cell(layout, 0, column);
        const char *cell = table_cell(layout, row, column);

        if (layout->roles[column] != ROLE_LABEL || table_means_overall(cell)) continue;
        if (cell[0] != '\0')
            group =
                reader_text(layout->reader, "%s%s%s%s%s", group, group[0] == '\0' ? "" : ",",
                            title, title[0] == '\0' ? "" : "=", cell);
        else if (!layout->labels_apart)
            reader_fail(
                layout->reader, TALLY_E_INVALID,
                "%s has an empty label in %s; write 'overall' for the values of all samples, a "
                "label such as 'unknown' for a group, or the label of a merged cell; a header "
                "must have only one row",
                table_row_name(layout, row),
                title[0] == '\0' ? "the index"
                                 : reader_text(layout->reader, "the column '%.60s'", title));
    }
    return group;
}

void table_find_labels(struct layout *layout)
{
    layout->labels_apart = lists_attributes_apart(layout);
}

/* ---- overall values ------------------------------------------------------------------ */

/* An average over all samples lies between the values of the groups, and a count is their sum
 * for each attribute. If the value is one of a group, then only one outside that range can hide
 * a gap. */
static bool is_outside_groups(const struct results_task *task, const char *name)
{
    double overall = 0, low = 0, high = 0;
    uint64_t total = 0, sum = 0;
    bool has_overall = false, has_groups = false, all_whole = true;

    for (uint32_t i = 0; i < task->metrics_count; i++) {
        const struct results_metric *metric = &task->metrics[i];
        uint64_t whole = 0;

        if (metric->kind != RESULTS_FINITE || strcmp(metric->name, name) != 0) continue;
        const double value = strtod(metric->number, NULL); /* it has no decimal point */

        all_whole &= plain_whole_number(metric->number, &whole);
        if (metric->group[0] == '\0') {
            overall = value;
            total = whole;
            has_overall = true;
            continue;
        }
        if (!has_groups || value < low) low = value;
        if (!has_groups || value > high) high = value;
        has_groups = true;
        sum += whole;
    }
    const bool is_count =
        all_whole && total > 0 && (plain_is_count(name) || (sum > 0 && sum % total == 0));

    return has_overall && has_groups && (overall < low || (overall > high && !is_count));
}

/* Returns the label that made a row overall, unless that is the word "overall". */
static const char *doubtful_label(const struct layout *layout, uint32_t row)
{
    const char *found = NULL;

    for (int column = 0; column < layout->width; column++) {
        const char *cell = table_cell(layout, row, column);

        if (!is_label(layout, column)) continue;
        if (strcasecmp(cell, "overall") == 0) return NULL;
        if (found == NULL || found[0] == '\0') found = cell;
    }
    return found;
}

bool table_doubt_overall(const struct layout *layout, uint32_t row,
                         const struct results_task *task, const char *name)
{
    const char *label = doubtful_label(layout, row);

    if (label == NULL || !is_outside_groups(task, name)) return false;
    const char *doubt = reader_text(
        layout->reader,
        "%s has %s%s%s, which means all samples, but its %.128s is outside the range of the "
        "groups; write 'overall' if that is right, or another label if the row is a group",
        table_row_name(layout, row), label[0] == '\0' ? "an empty label" : "the label '", label,
        label[0] == '\0' ? "" : "'", name);

    /* Some metrics, such as the AUC, can be outside that range, so the documented forms only
     * cause a remark. In capitals the word is more likely an abbreviation. */
    if (strcmp(label, "ALL") == 0 ||
        (label[0] == '\0' && (layout->name == NO_COLUMN || layout->group == NO_COLUMN)))
        reader_fail(layout->reader, TALLY_E_INVALID, "%s", doubt);
    else
        reader_note(layout->reader, "%s", doubt);
    return true;
}
