/* Decides what each column of a table means. */
#include <stdlib.h>

#include "artifact/results/table.h"

enum { LABELS_CHECKED_MAX = 8 };

static const char metric_titles[] = "metric metrics metric_name metrik";
/* Such a column names a group even if it has only one label. */
static const char attribute_titles[] =
    "sex gender geschlecht race ethnicity age alter age_group age_band religion disability "
    "nationality sensitive_feature sensitive_feature_0 sensitive_feature_1";
/* Whole numbers in such a column are labels. */
static const char category_titles[] =
    "year jahr month quarter class label category cohort segment cluster region site zip "
    "decile fold";

/* What the cells of one column have in common. */
struct content {
    bool numbers;    /* some cell is a finite number, or seems to be meant as one */
    bool fractions;  /* some cell is a finite number, but not a whole one */
    bool not_finite; /* some cell is NaN or an infinity */
    bool text;       /* some cell is no number, and is neither missing nor "overall" */
    bool overall;    /* some cell is "overall" or "all" */
    bool varies;
};

static bool is_number(const char *cell)
{
    enum results_number kind;
    char text[NUMBER_TEXT_SIZE];

    return table_parse(cell, &kind, text) && kind != RESULTS_MISSING;
}

/* A number with a unit or thousands separators must cause an error, and not become a label. */
static bool resembles_number(const char *cell)
{
    const size_t digits = strspn(cell, "0123456789");

    if (digits == 0 || cell[digits] == '\0' || strpbrk(cell, "-:/") != NULL) return false;
    return strchr(cell, '.') != NULL ||
           (digits <= 3 && cell[strspn(cell, "0123456789 ',")] == '\0' &&
            strspn(cell + digits + 1, "0123456789") == 3);
}

static struct content content_of(const struct layout *layout, int column)
{
    struct content content = {0};

    for (uint32_t row = layout->first; row < layout->table->count; row++) {
        const char *cell = table_cell(layout, row, column);
        enum results_number kind;
        char number[NUMBER_TEXT_SIZE];
        uint64_t whole = 0;

        content.varies |= strcmp(cell, table_cell(layout, layout->first, column)) != 0;
        if (table_means_overall(cell)) {
            content.overall = true;
        } else if (!table_parse(cell, &kind, number)) {
            content.text = true;
            content.numbers |= resembles_number(cell);
        } else if (kind == RESULTS_FINITE) {
            content.numbers = true;
            content.fractions |= strchr(cell, '%') != NULL ||
                                 !plain_whole_number(number + (number[0] == '-'), &whole);
        } else {
            content.not_finite |= kind == RESULTS_NOT_FINITE;
        }
    }
    return content;
}

/* ---- columns with a fixed title ------------------------------------------------------ */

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

/* Names and values without a header, or a pandas Series with the header ",0". */
static bool find_pairs(struct layout *layout)
{
    const char *left = table_cell(layout, 0, 0), *right = table_cell(layout, 0, 1);
    enum results_number kind;
    char number[NUMBER_TEXT_SIZE];

    if (layout->name != 0 && !table_parse(right, &kind, number)) return false;
    layout->first = layout->name == 0 || left[0] == '\0' ? 1 : 0;
    if (layout->first == 0 && strcmp(right, "0") == 0) {
        if (layout->group == 0 || reader_word_in(attribute_titles, left))
            reader_fail(layout->reader, TALLY_E_INVALID,
                        "the column beside '%s' has the title '0'; name it after its metric",
                        left);
        reader_note(layout->reader,
                    "its first line is read as the metric '%.60s' with the value 0; if that "
                    "line is the header, replace 0 by the name of the metric",
                    left);
    }
    layout->name = 0;
    layout->value = 1;
    layout->group = layout->suite = NO_COLUMN;
    return true;
}

/* Finds the columns of a long table, and returns false for a wide one. */
static bool find_long_columns(struct layout *layout)
{
    layout->name = find_column(layout, metric_titles);
    if (layout->name == NO_COLUMN) layout->name = find_column(layout, "name key");
    layout->value = find_column(layout, "value metric_value wert");
    if (layout->value == NO_COLUMN) layout->value = find_column(layout, "score result");
    if (layout->name != NO_COLUMN && layout->value != NO_COLUMN) {
        layout->reader->results->certain |=
            reader_word_in(metric_titles, table_cell(layout, 0, layout->name));
        return true;
    }
    if (layout->width == 2 && layout->table->separator != 0 && find_pairs(layout)) return true;
    layout->name = layout->value = NO_COLUMN;
    return false;
}

/* ---- the other columns --------------------------------------------------------------- */

static bool is_attribute(const struct layout *layout, int column, struct content content)
{
    return layout->group == NO_COLUMN && !content.fractions &&
           (content.numbers || content.text) &&
           reader_word_in(attribute_titles, table_cell(layout, 0, column));
}

static enum column_role long_role(const struct layout *layout, int column)
{
    const struct content content = content_of(layout, column);

    if (is_attribute(layout, column, content)) return ROLE_LABEL;
    return plain_is_count(table_cell(layout, 0, column)) && content.numbers &&
                   !content.fractions && !content.text
               ? ROLE_COUNT
               : ROLE_IGNORED;
}

static enum column_role wide_role(const struct layout *layout, int column, bool after_metric)
{
    const char *title = table_cell(layout, 0, column);
    const struct content content = content_of(layout, column);
    const bool may_label = layout->group == NO_COLUMN && content.varies;

    if (is_attribute(layout, column, content)) return ROLE_LABEL;
    if (!content.numbers) {
        const bool words = content.text || content.overall;

        if (content.not_finite && title[0] != '\0' &&
            (!words || (after_metric && layout->table->separator != 0)))
            return ROLE_METRIC;
        return may_label && words ? ROLE_LABEL : ROLE_IGNORED;
    }
    if (may_label && !content.fractions &&
        (content.overall || reader_word_in(category_titles, title) ||
         (title[0] == '\0' && content.text)))
        return ROLE_LABEL;
    return title[0] == '\0' ? ROLE_IGNORED : ROLE_METRIC; /* a pandas index has no title */
}

static void check_title(const struct layout *layout, const char *title)
{
    if (is_number(title))
        reader_fail(layout->reader, TALLY_E_INVALID,
                    "%s must name the columns, but it has the number '%s'; add a header such "
                    "as metric,group,value",
                    table_row_name(layout, 0), title);
    if (reader_word_in(metric_titles, title) || reader_word_in("value", title))
        reader_fail(layout->reader, TALLY_E_INVALID,
                    "it has the column '%s', but not both 'metric' and 'value'; use these two, "
                    "or one column for each metric",
                    title);
}

static int compare_hashes(const void *a, const void *b)
{
    return memcmp(a, b, sizeof(struct tally_hash));
}

/* Returns whether the suite, the group and the labels before `end` tell all rows apart. */
static bool rows_differ(const struct layout *layout, int end)
{
    const uint32_t count = layout->table->count - 1;
    struct tally_hash *keys = reader_allocated(
        layout->reader, arena_zalloc(layout->reader->arena, count + 1, sizeof *keys));

    if (keys == NULL) return false;
    for (uint32_t row = 1; row <= count; row++) {
        struct hash_state state;

        hash_begin(&state);
        for (int column = 0; column < layout->width; column++)
            if ((column < end && layout->roles[column] == ROLE_LABEL) ||
                layout->roles[column] == ROLE_NAMED)
                element_hash_text(&state, table_cell(layout, row, column));
        hash_finish(&state, &keys[row - 1]);
    }
    qsort(keys, count, sizeof *keys, compare_hashes);
    for (uint32_t i = 1; i < count; i++)
        if (hash_equal(&keys[i - 1], &keys[i])) return false;
    return true;
}

/* Whole numbers before the first fractions could be labels whose title is not known. */
static const char *possible_labels(const struct layout *layout)
{
    for (int column = 0; column < layout->width; column++) {
        const char *title = table_cell(layout, 0, column);

        if (layout->roles[column] != ROLE_METRIC || plain_is_count(title) ||
            plain_is_setting(title))
            continue;
        const struct content content = content_of(layout, column);

        if (content.fractions && layout->table->separator != 0) break;
        if (!content.fractions && !content.text && content.numbers && content.varies &&
            column + 1 < layout->width)
            return title;
    }
    return NULL;
}

/* Text that the rows do not need to differ may be a comment, or a value with a unit. */
static void note_spare_labels(const struct layout *layout)
{
    int labels = 0;

    for (int column = 0; column < layout->width; column++)
        labels += layout->roles[column] == ROLE_LABEL ? 1 : 0;
    for (int column = 0; labels > 1 && labels <= LABELS_CHECKED_MAX && column < layout->width;
         column++) {
        const char *title = table_cell(layout, 0, column);

        if (layout->roles[column] != ROLE_LABEL || reader_word_in(attribute_titles, title) ||
            reader_word_in(category_titles, title))
            continue;
        layout->roles[column] = ROLE_IGNORED;
        if (rows_differ(layout, layout->width))
            reader_note(layout->reader,
                        "the text in the column '%.60s' is read as a part of the group; remove "
                        "the column if it holds comments or values",
                        title);
        layout->roles[column] = ROLE_LABEL;
    }
}

static void find_wide_roles(struct layout *layout)
{
    int first_metric = layout->width;

    for (int column = 0; column < layout->width; column++) {
        const char *title = table_cell(layout, 0, column);

        check_title(layout, title);
        if (layout->roles[column] == ROLE_NAMED) continue;
        layout->roles[column] = wide_role(layout, column, first_metric < column);
        if (column < first_metric && layout->roles[column] == ROLE_METRIC &&
            !plain_is_count(title) && !plain_is_setting(title))
            first_metric = column;
    }
    /* Text after the metrics is a comment or a failed measurement, unless the rows need it. The
     * keys of JSON records have no order. */
    if (layout->table->separator != 0 && rows_differ(layout, first_metric))
        for (int column = first_metric; column < layout->width; column++)
            if (layout->roles[column] == ROLE_LABEL &&
                !reader_word_in(attribute_titles, table_cell(layout, 0, column)))
                layout->roles[column] = ROLE_IGNORED;
    const char *numbers = possible_labels(layout);

    if (!rows_differ(layout, layout->width))
        reader_fail(layout->reader, TALLY_E_INVALID,
                    "several rows have the same label, or none; keep one row for each group, "
                    "and fill merged cells. If the numbers in %s%.60s%s are labels, name that "
                    "column 'group'",
                    numbers == NULL ? "a column" : "'", numbers == NULL ? "" : numbers,
                    numbers == NULL ? "" : "'");
    if (numbers != NULL && layout->group == NO_COLUMN)
        reader_note(layout->reader,
                    "the whole numbers in the column '%.60s' are read as a metric; if they are "
                    "labels of groups, write them as text",
                    numbers);
    note_spare_labels(layout);
}

static void explain_ignored(struct layout *layout, int column)
{
    struct reader *reader = layout->reader;
    const char *title = table_cell(layout, 0, column);
    const char *cell = table_cell(layout, layout->first, column);
    const struct content content = content_of(layout, column);

    if (title[0] == '\0' && !content.text && !content.fractions) return; /* an index */
    if (content.varies || cell[0] == '\0')
        reader_ignore(reader, title[0] == '\0' ? "a column without a title" : title);
    else if (reader_word_in("model", title))
        plain_model(reader, cell);
    else
        reader_ignore(reader, reader_text(reader, "%.40s (always '%.40s')", title, cell));
}

void table_find_columns(struct layout *layout)
{
    struct reader *reader = layout->reader;

    layout->group = find_column(layout, "group slice subgroup gruppe");
    layout->suite = find_column(layout, "suite task");
    const bool is_long = find_long_columns(layout);

    layout->roles = reader_allocated(
        reader, arena_zalloc(reader->arena, (size_t)layout->width + 1, sizeof *layout->roles));
    if (reader->err != TALLY_OK || layout->first >= layout->table->count) return;
    for (int column = 0; column < layout->width; column++) {
        if (column == layout->name || column == layout->value || column == layout->group ||
            column == layout->suite)
            layout->roles[column] = ROLE_NAMED;
        else if (is_long)
            layout->roles[column] = long_role(layout, column);
    }
    if (!is_long) find_wide_roles(layout);
    for (int column = 0; column < layout->width; column++)
        if (layout->roles[column] == ROLE_IGNORED) explain_ignored(layout, column);
}
