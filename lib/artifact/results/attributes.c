/* Reads a table that names the attribute of each group in a column of its own, such as
 * "attribute,group,recall", so that the row "sex,F" gets the group sex=F.
 *
 * The table is rewritten to have one column "group", and table.c reads both forms. If it can
 * read the table as it is written, then only the names of groups may change: the metrics, their
 * values and the test digest stay those that release 0.6.0 recorded, and each metric keeps the
 * name that its group had there. */
#include <string.h>

#include "artifact/results/attribute_columns.h"
#include "artifact/results/free_text.h"
#include "artifact/results/reader.h"
#include "base/limits.h"
#include "base/text/text.h"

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
                          struct attribute_columns columns, const char *group)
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
                                struct attribute_columns columns)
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
        /* The record of a failure must not call either label an attribute. */
        if (columns.is_ambiguous && row > 0 && group != label)
            group = reader_text(reader, "%s/%s", attribute, label);
        if (row > 0 && !attribute_columns_declares_groups(title) &&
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

/* Reads a table in which a row lacks a label or has too long a one, so that no group gets its
 * attribute. That is right only if there is one attribute. */
static void read_unnamed(struct reader *reader, const struct table *table, const char *suite,
                         int attribute, uint32_t line)
{
    struct results *results = reader->results;
    const char *cause =
        reader_text(reader,
                    "the groups cannot be named after their attributes, because "
                    "row %u lacks a label or has too long a one; fill merged "
                    "cells, and write each label as text",
                    line);

    if (attribute_columns_distinct(reader, table, attribute) < 2) {
        reader_note(reader, "%s", cause);
    } else if (!results->is_ambiguous) {
        results->doubt = cause;
        results->is_ambiguous = true;
    }
    table_read(reader, table, suite);
}

void attributes_read(struct reader *reader, const struct table *written, const char *suite)
{
    const struct table plain = thousands_remove(reader, written), *table = &plain;
    const struct attribute_columns columns = attribute_columns_find(reader, table);
    const bool applies = columns.group != NO_COLUMN ||
                         (columns.attribute != NO_COLUMN && !reader->omits_attributes);
    const struct rewritten merged =
        applies ? rewrite(reader, table, columns) : (struct rewritten){0};

    if (reader->err != TALLY_OK) return;
    reader->results->doubt = columns.doubt;
    reader->results->is_ambiguous = columns.is_ambiguous;
    if (merged.table.count == 0) {
        if (columns.group != NO_COLUMN)
            read_unnamed(reader, table, suite, columns.attribute, merged.unnamed_line);
        else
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
    const bool renames = columns.group != NO_COLUMN && !reader->omits_attributes &&
                         as_written.err == TALLY_OK && as_merged.err == TALLY_OK &&
                         differ_only_in_groups(&former, &joined);

    for (uint32_t i = 0; i < joined.tasks_count; i++)
        joined.tasks[i].text_column = merged.text_column;
    if (renames) keep_former(&joined, &former);
    joined.needs_attributes = is_unreadable(&as_written);
    if (!renames && (!joined.needs_attributes ||
                     (as_merged.err != TALLY_OK && columns.group == NO_COLUMN))) {
        if (columns.group != NO_COLUMN && columns.doubt == NULL &&
            attribute_columns_distinct(reader, table, columns.attribute) > 1)
            reader->results->doubt =
                "the groups are not named after their attributes; " TABLE_ATTRIBUTES_ADVICE;
        table_read(reader, table, suite);
        return;
    }
    *reader->results = joined;
    reader->err = as_merged.err;
    reader->values = as_merged.values;
}
