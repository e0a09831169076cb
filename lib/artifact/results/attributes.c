/* Reads a table that names the attribute of each group in a column of its own, such as
 * "attribute,group,recall", so that the row "sex,F" gets the group sex=F.
 *
 * The table is rewritten to have one column "group", and table.c reads both forms. If it can
 * read the table as it is written, then only the names of groups may change: the metrics, their
 * values and the test digest stay those that release 0.6.0 recorded, and each metric keeps the
 * name that its group had there. */
#include <string.h>

#include "artifact/results/free_text.h"
#include "artifact/results/reader.h"
#include "base/limits.h"
#include "base/text/text.h"

enum { NO_COLUMN = -1 };

static const char attribute_titles[] =
    "attribute attribute_name attr sensitive_attribute sensitive_attr sensitive_feature "
    "protected_attribute protected_attr protected_class protected_feature characteristic "
    "sensitive_column sensitive_col sensitive_variable protected_column protected_variable "
    "demographic group_type group_by group_column group_col group_feature group_attribute "
    "group_variable grouping subgroup_type slice_type slice_column slice_feature slice_by "
    "segment_type merkmal";
/* Such a column names attributes only if one of its cells occurs with several groups. */
static const char possible_titles[] =
    FEATURE_TITLES " dimension axis factor field category group slice";
static const char group_titles[] = "group slice subgroup gruppe";
static const char other_group_titles[] =
    "attribute_value attr_value group_value group_name feature_value slice_value "
    "sensitive_value sensitive_group protected_group subgroup_value segment_value level "
    "segment category";

struct columns {
    int attribute, group; /* without `group`, each row is about a whole attribute or feature */
};

/* Returns the first column but `other` with one of the titles. A space counts as "_". */
static int column_of(const struct table *table, const char *titles, int other)
{
    for (int column = 0; column < (int)table->rows[0].count; column++) {
        char title[32];

        if (column == other || strlen(table->rows[0].cells[column]) >= sizeof title) continue;
        memcpy(title, table->rows[0].cells[column], strlen(table->rows[0].cells[column]) + 1);
        for (char *c = title; *c != '\0'; c++)
            if (*c == ' ' || *c == '-') *c = '_';
        if (reader_word_in(titles, title)) return column;
    }
    return NO_COLUMN;
}

static bool has_fractions(const struct table *table, int column)
{
    for (uint32_t row = 1; row < table->count; row++) {
        const char *cell = table->rows[row].cells[column];
        uint64_t whole = 0;

        if (cell[strspn(cell, "0123456789.,%eE+-")] == '\0' && strpbrk(cell, ".,%") != NULL &&
            !plain_whole_number(cell, &whole))
            return true;
    }
    return false;
}

/* In "feature,category,psi", the category only describes the feature. */
static bool has_several_groups(const struct table *table, struct columns columns)
{
    for (uint32_t row = 2; row < table->count; row++) {
        const char **above = table->rows[row - 1].cells, **cells = table->rows[row].cells;

        if (strcmp(above[columns.attribute], cells[columns.attribute]) == 0 &&
            strcmp(above[columns.group], cells[columns.group]) != 0)
            return true;
    }
    return false;
}

static int find_group(const struct table *table, int attribute)
{
    int column = column_of(table, group_titles, attribute);

    if (column != NO_COLUMN) return column;
    column = column_of(table, other_group_titles, attribute);
    if (column == NO_COLUMN &&
        column_of(table, METRIC_TITLES " name key", NO_COLUMN) == NO_COLUMN)
        column = column_of(table, "value", attribute);
    return column != NO_COLUMN && has_fractions(table, column) ? NO_COLUMN : column;
}

static struct columns find_columns(const struct table *table)
{
    const int certain = column_of(table, attribute_titles, NO_COLUMN);
    struct columns columns = {
        certain != NO_COLUMN ? certain : column_of(table, possible_titles, NO_COLUMN),
        NO_COLUMN};

    if (columns.attribute == NO_COLUMN) return columns;
    columns.group = find_group(table, columns.attribute);
    if (columns.group != NO_COLUMN &&
        (certain != NO_COLUMN || has_several_groups(table, columns)))
        return columns;
    if (column_of(table, group_titles, NO_COLUMN) != NO_COLUMN)
        return (struct columns){NO_COLUMN, NO_COLUMN};
    return (struct columns){certain != NO_COLUMN ? certain
                                                 : column_of(table, FEATURE_TITLES, NO_COLUMN),
                            NO_COLUMN};
}

/* Other bytes than printable ASCII are recorded as three characters. */
static bool fits_event(const char *group)
{
    size_t size = 0;

    for (const char *c = group; *c != '\0'; c++) size += *c >= ' ' && *c <= '~' ? 1 : 3;
    return size <= LIMIT_METRIC_NAME_SIZE;
}

/* Returns ATTRIBUTE=LABEL, or NULL if the attribute is unknown or cannot be recorded. The label
 * of all samples and a spreadsheet's error stay as they are, for table.c to recognise. */
static const char *join(struct reader *reader, const char *attribute, const char *label)
{
    const bool is_overall =
        reader_word_in("overall all", attribute) || table_is_total(attribute);

    if (reader_word_in("overall all", label) || (label[0] == '#' && strpbrk(label, "!?")))
        return label;
    if (label[0] == '\0') return is_overall || attribute[0] == '\0' ? label : NULL;
    if (attribute[0] == '\0' && table_is_total(label)) return label;
    if (table_is_total(attribute) && !table_is_total(label)) return NULL;
    if (is_overall || (text_begins(label, attribute) && label[strlen(attribute)] == '='))
        return label;
    const char *group = reader_text(reader, "%s=%s", attribute, label);

    return attribute[0] != '\0' && fits_event(group) && !free_text_in_name(attribute) ? group
                                                                                      : NULL;
}

/* Returns a copy of a row's cells with `group` in place of its two columns. */
static const char **merge(struct reader *reader, const char **cells, uint32_t count,
                          struct columns columns, const char *group)
{
    const char **merged = reader_zalloc(reader, count, sizeof *merged);
    uint32_t to = 0;

    for (int column = 0; merged != NULL && column < (int)count; column++)
        if (column != columns.group)
            merged[to++] = column == columns.attribute ? group : cells[column];
    return merged;
}

struct rewritten {
    struct table table;      /* it has no rows if some group cannot be named */
    uint32_t unnamed_line;   /* of that group */
    const char *text_column; /* as in struct results_task */
};

static struct rewritten rewrite(struct reader *reader, const struct table *table,
                                struct columns columns)
{
    const bool is_pair = columns.group != NO_COLUMN;
    const int labels = is_pair ? columns.group : columns.attribute;
    const char *title = table->rows[0].cells[labels];
    struct rewritten to = {.table = *table};

    to.table.rows = reader_zalloc(reader, table->count, sizeof *to.table.rows);
    for (uint32_t row = 0; reader->err == TALLY_OK && row < table->count; row++) {
        struct table_row copy = table->rows[row];
        const char *attribute = is_pair ? copy.cells[columns.attribute] : title;
        const char *label = copy.cells[labels];
        const char *group = row == 0 ? "group" : join(reader, attribute, label);

        if (group == NULL) return (struct rewritten){.unnamed_line = copy.line};
        if (row > 0 && !reader_word_in(group_titles, title) &&
            free_text_in_guessed_label(title, label) &&
            free_text_in_guessed_label(attribute, label))
            to.text_column = title;
        copy.cells = merge(reader, copy.cells, copy.count, columns, group);
        if (copy.written != NULL)
            copy.written = merge(reader, copy.written, copy.count, columns, group);
        copy.count -= is_pair ? 1 : 0;
        to.table.rows[row] = copy;
    }
    return to;
}

/* Returns whether two readings, which are still in the order of the rows, differ only in the
 * names of groups. */
static bool differ_only_in_groups(const struct results *a, const struct results *b)
{
    if (a->tasks_count != b->tasks_count) return false;
    for (uint32_t i = 0; i < a->tasks_count; i++) {
        if (a->tasks[i].metrics_count != b->tasks[i].metrics_count) return false;
        for (uint32_t k = 0; k < a->tasks[i].metrics_count; k++) {
            const struct results_metric *x = &a->tasks[i].metrics[k],
                                        *y = &b->tasks[i].metrics[k];

            if (strcmp(x->name, y->name) != 0 || strcmp(x->number, y->number) != 0 ||
                (x->group[0] == '\0') != (y->group[0] == '\0'))
                return false;
        }
    }
    return true;
}

static void keep_former(struct results *results, const struct results *former)
{
    for (uint32_t i = 0; i < results->tasks_count; i++) {
        struct results_task *task = &results->tasks[i];

        task->text_column = former->tasks[i].text_column;
        task->incomplete = former->tasks[i].incomplete;
        for (uint32_t k = 0; k < task->metrics_count; k++)
            if (strcmp(task->metrics[k].group, former->tasks[i].metrics[k].group) != 0)
                task->metrics[k].former_group = former->tasks[i].metrics[k].group;
    }
}

/* Returns whether the table as it is written cannot be read. It sorts the metrics. */
static bool is_unreadable(struct reader *as_written)
{
    reader_finish(as_written);
    return as_written->err != TALLY_OK;
}

void attributes_read(struct reader *reader, const struct table *written, const char *suite)
{
    const struct table plain = thousands_remove(reader, written), *table = &plain;
    const struct columns columns = find_columns(table);
    const bool applies = !reader->omits_attributes && columns.attribute != NO_COLUMN;
    const struct rewritten merged =
        applies ? rewrite(reader, table, columns) : (struct rewritten){0};

    if (reader->err != TALLY_OK) return;
    if (merged.table.count == 0) {
        if (merged.unnamed_line != 0 && columns.group != NO_COLUMN)
            reader_note(reader,
                        "the groups are not named after their attributes, because row %u "
                        "lacks a label or has too long a one; fill merged cells",
                        merged.unnamed_line);
        table_read(reader, table, suite);
        return;
    }
    struct results former = *reader->results, joined = former;
    struct reader as_written = *reader, as_merged = *reader;

    as_written.results = &former;
    as_merged.results = &joined;
    as_merged.lists_features = columns.group == NO_COLUMN;
    table_read(&as_written, table, suite);
    table_read(&as_merged, &merged.table, suite);
    const bool renames = columns.group != NO_COLUMN && as_written.err == TALLY_OK &&
                         as_merged.err == TALLY_OK && differ_only_in_groups(&former, &joined);

    for (uint32_t i = 0; i < joined.tasks_count; i++)
        joined.tasks[i].text_column = merged.text_column;
    if (renames) keep_former(&joined, &former);
    joined.needs_attributes = is_unreadable(&as_written);
    if (!renames && (!joined.needs_attributes ||
                     (as_merged.err != TALLY_OK && columns.group == NO_COLUMN))) {
        table_read(reader, table, suite);
        return;
    }
    *reader->results = joined;
    reader->err = as_merged.err;
    reader->values = as_merged.values;
}
