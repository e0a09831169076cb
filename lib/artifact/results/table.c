/* Takes metrics from a long table, which has a row for each value, or from a wide table, which
 * has a column for each metric.
 *
 * Each column first gets a role from its title and its content, and the rows are then read
 * under that layout. People write these tables in spreadsheets, so whatever could change the
 * meaning of a value is refused or remarked on: totals and averages, empty or merged labels,
 * and a separator that could mark thousands. Every row has the width of the header. */
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#include "artifact/results/free_text.h"
#include "artifact/results/reader.h"
#include "base/assert.h"
#include "base/text/text.h"
#include "crypto/hash.h"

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

/* ---- cells ----------------------------------------------------------------------------- */

static const char *cell_at(const struct layout *layout, uint32_t row, int column)
{
    return column == NO_COLUMN ? "" : layout->table->rows[row].cells[column];
}

/* Return "line 4" or "record 3". */
static const char *row_name(const struct layout *layout, uint32_t row)
{
    return reader_text(layout->reader, "%s %u", layout->table->separator ? "line" : "record",
                       layout->table->rows[row].line);
}

/* ---- numbers --------------------------------------------------------------------------- */

/* Parse a cell with either decimal separator. The text is the cell with a point. */
static struct number parse_cell(const char *cell)
{
    char text[NUMBER_TEXT_SIZE];

    if (strlen(cell) >= sizeof text) return number_parse(cell);
    char *comma = strchr(memcpy(text, cell, strlen(cell) + 1), ',');

    if (comma != NULL) *comma = '.';
    struct number number = number_parse(text);

    memcpy(number.text, text, strlen(text) + 1);
    return number;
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

        if (!parse_cell(cell).valid || may_be_thousands(cell)) continue;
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

/* ---- labels ---------------------------------------------------------------------------- */

enum { WORD_SIZE = 32 };

static bool is_label(const struct layout *layout, int column)
{
    return column == layout->group || layout->roles[column] == ROLE_LABEL;
}

/* ---- totals and averages --------------------------------------------------------------- */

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

bool table_is_total(const char *label)
{
    const char *remark = strchr(label, '(');
    char word[WORD_SIZE];

    /* "Total (n=9)" covers all samples, but "Total (women)" does not. */
    if (remark != NULL && strncasecmp(remark, "(n=", 3) != 0 &&
        strncasecmp(remark, "(n =", 4) != 0 && strcasecmp(remark, "(all)") != 0)
        return false;
    return reader_word_in("total totals grand_total overall_total gesamt gesamtergebnis "
                          "insgesamt totale totaal \xe5\x90\x88\xe8\xae\xa1 "
                          "\xe5\x90\x88\xe8\xa8\x88",
                          word_of(label, word));
}

/* A feature can have the name "total". As the overall value, it would hide the others. */
static bool is_total(const struct layout *layout, int column, const char *label)
{
    return table_is_total(label) && !layout->reader->lists_features &&
           !reader_word_in(FEATURE_TITLES, cell_at(layout, 0, column));
}

static bool means_overall(const struct layout *layout, int column, const char *label)
{
    return reader_word_in("overall all", label) || is_total(layout, column, label);
}

/* Returns whether a label of the row is a total, and none names a group. */
static bool is_total_row(const struct layout *layout, uint32_t row)
{
    bool found = false;

    for (int column = 0; column < layout->width; column++) {
        const char *cell = cell_at(layout, row, column);

        if (!is_label(layout, column) || cell[0] == '\0') continue;
        if (!means_overall(layout, column, cell)) return false;
        found |= is_total(layout, column, cell);
    }
    return found;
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
    const char *cell = cell_at(layout, row, column);
    char word[WORD_SIZE];
    const char *last = strrchr(word_of(cell, word), '_');

    if (is_total(layout, column, cell))
        layout->reader->results->was_unreadable = true;
    else if (layout->reader->allows_gaps && table_is_total(cell))
        return; /* as a feature, it can prove a breach, and hides none */
    else if (is_sum(word) || is_mean(word) ||
             (!layout->reader->lists_features && last != NULL && is_sum(last + 1)))
        reader_fail(layout->reader, TALLY_E_INVALID,
                    "%s is labelled '%s', which may be a %s of the other rows; remove it, or "
                    "label it 'overall' if it has the values for all samples",
                    row_name(layout, row), cell, is_mean(word) ? "statistic" : "sum");
    else if (is_failed_measurement(layout, column, cell))
        reader_fail(layout->reader, TALLY_E_INVALID,
                    "%s has '%s', which is a failed measurement and not a group; correct it, "
                    "or remove its column",
                    row_name(layout, row), cell);
    else if (may_be_statistic(word) && !means_overall(layout, column, cell))
        reader_note(layout->reader,
                    "%s is read as the group '%s'; if it summarises the other rows, remove it "
                    "or label it 'overall'",
                    row_name(layout, row), cell);
    else if (cell[0] != '\0' && number_parse(cell).valid &&
             number_parse(cell).kind != RESULTS_FINITE)
        reader_note(layout->reader,
                    "the label '%s' is read as a group; write 'overall' for the values of all "
                    "samples",
                    cell);
}

/* Refuse or remark on a row that summarises the others, such as a spreadsheet's total. */
static void check_summary(const struct layout *layout, uint32_t row)
{
    struct reader *reader = layout->reader;

    for (int column = 0; column < layout->width; column++) {
        const char *cell = cell_at(layout, row, column);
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
                        row_name(layout, row), cell,
                        is_name ? reader_text(reader,
                                              ", or name the metrics with %s ('.' is all rows)",
                                              reader->results->select_name)
                                : "");
        else if (is_name && (is_mean(word) || reader_word_in("average durchschnitt", word)))
            reader_note(reader,
                        "%s is read as the metric '%s'; remove it if it summarises the other "
                        "rows",
                        row_name(layout, row), cell);
    }
}

/* ---- groups ---------------------------------------------------------------------------- */

/* In a table of one attribute after another, each row fills at most one of several columns. */
static bool lists_attributes_apart(const struct layout *layout)
{
    for (uint32_t row = layout->first; row < layout->table->count; row++) {
        int count = 0, filled = 0;

        for (int column = 0; column < layout->width; column++) {
            if (layout->roles[column] != ROLE_LABEL) continue;
            count++;
            filled += cell_at(layout, row, column)[0] != '\0' ? 1 : 0;
        }
        if (count < 2 || filled > 1) return false;
    }
    return true;
}

/* Return the group of a row; "" for the overall values. */
static const char *group_of(const struct layout *layout, uint32_t row)
{
    const char *group = cell_at(layout, row, layout->group);

    if (means_overall(layout, layout->group, group) || is_total_row(layout, row)) return "";
    for (int column = 0; column < layout->width; column++) {
        const char *title = cell_at(layout, 0, column);
        const char *cell = cell_at(layout, row, column);

        if (layout->roles[column] != ROLE_LABEL || means_overall(layout, column, cell))
            continue;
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
                row_name(layout, row),
                title[0] == '\0' ? "the index"
                                 : reader_text(layout->reader, "the column '%.60s'", title));
    }
    return group;
}

/* ---- overall values -------------------------------------------------------------------- */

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

static bool title_has(const char *title, const char *words)
{
    for (const char *at = title; *at != '\0'; at++) {
        const size_t size = strcspn(at, " _-()");

        if (size > 0 && text_word_in(words, at, size)) return true;
        at += size > 0 ? size - 1 : 0;
    }
    return false;
}

/* A spreadsheet adds up rates as readily as counts. Returns the overall value of a metric if it
 * is large enough to be such a sum, which is right only for counts and shares. */
static struct results_metric *find_summed(const struct results_task *task, const char *name)
{
    struct results_metric *overall = NULL;
    double low = 0, high = 0;
    uint32_t groups = 0;
    bool all_whole = true;

    for (uint32_t i = 0; i < task->metrics_count; i++) {
        struct results_metric *metric = &task->metrics[i];
        uint64_t whole = 0;

        if (metric->kind != RESULTS_FINITE || strcmp(metric->name, name) != 0) continue;
        const double value = fabs(strtod(metric->number, NULL));

        all_whole &= plain_whole_number(metric->number, &whole);
        if (metric->group[0] == '\0') {
            overall = metric;
            continue;
        }
        if (groups++ == 0 || value < low) low = value;
        if (value > high) high = value;
    }
    const bool is_rate =
        title_has(name, "rate ratio acc accuracy recall precision f1 auc score "
                        "tpr fpr tnr fnr pct percent %");

    if (overall == NULL || groups < 2 || high <= 0 || plain_is_count(name) ||
        (all_whole && high > 1 && !is_rate) || title_has(name, "share proportion anteil"))
        return NULL;
    return fabs(strtod(overall->number, NULL)) >= high + low / 2 ? overall : NULL;
}

static void check_total(const struct layout *layout, uint32_t row, int column,
                        const struct results_task *task, const char *name)
{
    struct results_metric *summed = find_summed(task, name);
    const char *label = "";

    if (summed == NULL) return;
    for (int other = layout->width - 1; other >= 0; other--)
        if (is_label(layout, other) && table_is_total(cell_at(layout, row, other)))
            label = cell_at(layout, row, other);
    if (layout->reader->allows_gaps)
        *summed = (struct results_metric){
            .name = summed->name, .group = "", .kind = RESULTS_MISSING, .number = ""};
    else
        reader_fail(layout->reader, TALLY_E_INVALID,
                    "%s is labelled '%s', and its %.128s of %s may be a sum of the other rows; "
                    "remove it, or label it 'overall' if it has the values for all samples",
                    row_name(layout, row), label, name, cell_at(layout, row, column));
}

/* Returns the label that made a row overall, unless that is the word "overall". */
static const char *doubtful_label(const struct layout *layout, uint32_t row)
{
    const char *found = NULL;

    for (int column = 0; column < layout->width; column++) {
        const char *cell = cell_at(layout, row, column);

        if (!is_label(layout, column)) continue;
        if (strcasecmp(cell, "overall") == 0) return NULL;
        if (found == NULL || found[0] == '\0') found = cell;
    }
    return found;
}

/* After all values were added: refuse or remark on a row that was read as overall if its value
 * of the metric `name` suggests a group. Returns true if it has said something. */
static bool doubt_overall(const struct layout *layout, uint32_t row,
                          const struct results_task *task, const char *name)
{
    const char *label = doubtful_label(layout, row);

    if (label == NULL || !is_outside_groups(task, name)) return false;
    const char *doubt = reader_text(
        layout->reader,
        "%s has %s%s%s, which means all samples, but its %.128s is outside the range of the "
        "groups; write 'overall' if that is right, or another label if the row is a group",
        row_name(layout, row), label[0] == '\0' ? "an empty label" : "the label '", label,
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

/* ---- the content of a column ----------------------------------------------------------- */

enum { LABELS_CHECKED_MAX = 8 };

/* Such a column names a group even if it has only one label. */
static const char attribute_titles[] =
    "sex gender geschlecht race ethnicity age alter age_group age_band religion disability "
    "nationality sensitive_feature sensitive_feature_0 sensitive_feature_1";
/* Whole numbers in such a column are labels. */
static const char category_titles[] =
    "year jahr month quarter class label category cohort segment cluster region site zip "
    "decile fold";
static const char group_titles[] = "group slice subgroup gruppe";
static const char suite_titles[] = "suite task";

bool table_may_label_rows(const char *title)
{
    return reader_word_in(attribute_titles, title) || reader_word_in(category_titles, title) ||
           reader_word_in(group_titles, title) || reader_word_in(suite_titles, title) ||
           reader_word_in(METRIC_TITLES " name key", title);
}

/* What the cells of one column have in common. */
struct content {
    bool numbers;    /* some cell is a finite number, or seems to be meant as one */
    bool fractions;  /* some cell is a finite number, but not a whole one */
    bool not_finite; /* some cell is NaN or an infinity */
    bool text;       /* some cell is no number, and is neither missing nor "overall" */
    bool overall;    /* some cell is "overall" or "all" */
    bool varies;
};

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
        const char *cell = cell_at(layout, row, column);
        const struct number number = parse_cell(cell);
        uint64_t whole = 0;

        content.varies |= strcmp(cell, cell_at(layout, layout->first, column)) != 0;
        if (means_overall(layout, column, cell)) {
            content.overall = true;
        } else if (!number.valid) {
            content.text = true;
            content.numbers |= resembles_number(cell);
        } else if (number.kind == RESULTS_FINITE) {
            content.numbers = true;
            content.fractions |=
                strchr(cell, '%') != NULL ||
                !plain_whole_number(number.text + (number.text[0] == '-'), &whole);
        } else {
            content.not_finite |= number.kind == RESULTS_NOT_FINITE;
        }
    }
    return content;
}

/* ---- columns with a fixed title -------------------------------------------------------- */

static int find_column(const struct layout *layout, const char *names)
{
    const struct table_row *header = &layout->table->rows[0];
    int found = NO_COLUMN;

    for (uint32_t i = 0; i < header->count; i++) {
        if (!reader_word_in(names, header->cells[i])) continue;
        if (found != NO_COLUMN)
            reader_fail(layout->reader, TALLY_E_INVALID,
                        "the columns '%s' and '%s' have the same meaning; %s",
                        header->cells[found], header->cells[i],
                        names == group_titles ? TABLE_ATTRIBUTES_ADVICE
                            "; otherwise name each column after its attribute"
                                              : "remove one");
        found = (int)i;
    }
    return found;
}

/* Names and values without a header, or a pandas Series with the header ",0". */
static bool find_pairs(struct layout *layout)
{
    const char *left = cell_at(layout, 0, 0), *right = cell_at(layout, 0, 1);

    if (layout->name != 0 && !parse_cell(right).valid) return false;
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
    layout->name = find_column(layout, METRIC_TITLES);
    if (layout->name == NO_COLUMN) layout->name = find_column(layout, "name key");
    layout->value = find_column(layout, "value metric_value wert");
    if (layout->value == NO_COLUMN) layout->value = find_column(layout, "score result");
    if (layout->name != NO_COLUMN && layout->value != NO_COLUMN) {
        layout->reader->results->certain |=
            reader_word_in(METRIC_TITLES, cell_at(layout, 0, layout->name));
        return true;
    }
    if (layout->width == 2 && layout->table->separator != 0 && find_pairs(layout)) return true;
    layout->name = layout->value = NO_COLUMN;
    return false;
}

/* ---- the other columns ----------------------------------------------------------------- */

static bool is_attribute(const struct layout *layout, int column, struct content content)
{
    return layout->group == NO_COLUMN && !content.fractions &&
           (content.numbers || content.text) &&
           reader_word_in(attribute_titles, cell_at(layout, 0, column));
}

static enum column_role long_role(const struct layout *layout, int column)
{
    const struct content content = content_of(layout, column);

    if (is_attribute(layout, column, content)) return ROLE_LABEL;
    return plain_is_count(cell_at(layout, 0, column)) && content.numbers &&
                   !content.fractions && !content.text
               ? ROLE_COUNT
               : ROLE_IGNORED;
}

static enum column_role wide_role(const struct layout *layout, int column, bool after_metric)
{
    const char *title = cell_at(layout, 0, column);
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
    if (parse_cell(title).kind != RESULTS_MISSING)
        reader_fail(layout->reader, TALLY_E_INVALID,
                    "%s must name the columns, but it has the number '%s'; add a header such "
                    "as metric,group,value",
                    row_name(layout, 0), title);
    if (reader_word_in(METRIC_TITLES, title) || reader_word_in("value", title))
        reader_fail(layout->reader, TALLY_E_INVALID,
                    "it has the column '%s', but not both 'metric' and 'value'; use these two, "
                    "or one column for each metric",
                    title);
}

/* Returns whether the suite, the group and the labels before `end` tell all rows apart. */
static bool rows_differ(const struct layout *layout, int end)
{
    const uint32_t count = layout->table->count - 1;
    struct tally_hash *keys = reader_zalloc(layout->reader, count + 1, sizeof *keys);

    if (keys == NULL) return false;
    for (uint32_t row = 1; row <= count; row++) {
        struct hash_state state = element_hash_begin(NULL);

        for (int column = 0; column < layout->width; column++)
            if ((column < end && layout->roles[column] == ROLE_LABEL) ||
                layout->roles[column] == ROLE_NAMED)
                element_hash_text(&state, cell_at(layout, row, column));
        hash_finish(&state, &keys[row - 1]);
    }
    return element_hash_distinct(keys, count) == count;
}

/* Whole numbers before the first fractions could be labels whose title is not known. */
static const char *possible_labels(const struct layout *layout)
{
    for (int column = 0; column < layout->width; column++) {
        const char *title = cell_at(layout, 0, column);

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
        const char *title = cell_at(layout, 0, column);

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
        const char *title = cell_at(layout, 0, column);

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
                !reader_word_in(attribute_titles, cell_at(layout, 0, column)))
                layout->roles[column] = ROLE_IGNORED;
    const char *numbers = possible_labels(layout);

    if (!rows_differ(layout, layout->width))
        reader_fail(layout->reader, TALLY_E_INVALID,
                    "several rows have the same label, or none; " TABLE_ATTRIBUTES_ADVICE
                    ". Otherwise keep one row for each group, "
                    "and fill merged cells. If the numbers in %s%.60s%s are labels, name that "
                    "column 'group'",
                    numbers == NULL ? "a column" : "'", numbers == NULL ? "" : numbers,
                    numbers == NULL ? "" : "'");
    if (numbers != NULL && layout->group == NO_COLUMN)
        reader_note(layout->reader,
                    "the whole numbers in the column '%.60s' are read as a metric; if they are "
                    "labels of groups, write them as text",
                    numbers);
    /* Without a column of attributes, their groups would be compared. */
    if (layout->reader->results->doubt == NULL) note_spare_labels(layout);
}

static void explain_ignored(struct layout *layout, int column)
{
    struct reader *reader = layout->reader;
    const char *title = cell_at(layout, 0, column);
    const char *cell = cell_at(layout, layout->first, column);
    const struct content content = content_of(layout, column);

    if (title[0] == '\0' && !content.text && !content.fractions) return; /* an index */
    if (content.varies || cell[0] == '\0')
        reader_ignore(reader, title[0] == '\0' ? "a column without a title" : title);
    else if (reader_word_in("model", title))
        plain_model(reader, cell);
    else
        reader_ignore(reader, reader_text(reader, "%.40s (always '%.40s')", title, cell));
}

/* Fill in the columns and their roles, and remark on those that are ignored. */
static void find_columns(struct layout *layout)
{
    struct reader *reader = layout->reader;

    layout->group = find_column(layout, group_titles);
    layout->suite = find_column(layout, suite_titles);
    const bool is_long = find_long_columns(layout);

    layout->roles = reader_zalloc(reader, (size_t)layout->width + 1, sizeof *layout->roles);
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

/* ---- rows ------------------------------------------------------------------------------ */

/* A table can repeat the same total below each attribute. */
static bool has_overall(const struct results_task *task, const char *name, const char *written)
{
    const struct number number = number_parse(written);

    for (uint32_t i = 0; i < task->metrics_count; i++)
        if (task->metrics[i].group[0] == '\0' && strcmp(task->metrics[i].name, name) == 0)
            return strcmp(task->metrics[i].number, number.text) == 0;
    return false;
}

static void add_cell(const struct layout *layout, uint32_t row, int column, const char *name,
                     const char *group, struct results_task *task)
{
    struct reader *reader = layout->reader;
    const char *cell = cell_at(layout, row, column);
    const struct number number = parse_cell(cell);

    if (reader->allows_gaps && name[0] != '\0' && (!number.valid || is_ambiguous(layout, cell)))
        reader_add(reader, task, name, group, "");
    else if (!number.valid)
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
    else if (!reader->results->certain && name[strspn(name, "0123456789.,")] == '\0')
        reader_fail(reader, TALLY_E_INVALID,
                    "%s has the number '%s' in place of a metric name; if it is the label of a "
                    "group, add a header such as group,auc",
                    row_name(layout, row), name);
    else if (group[0] != '\0' || !is_total_row(layout, row) ||
             !has_overall(task, name, number.text))
        reader_add(reader, task, name, group, number.text);
}

static bool holds_values(const struct layout *layout, int column)
{
    return column == layout->value || layout->roles[column] == ROLE_METRIC;
}

static const char *metric_name(const struct layout *layout, uint32_t row, int column)
{
    return column == layout->value ? cell_at(layout, row, layout->name)
                                   : cell_at(layout, 0, column);
}

static struct results_task *task_of(const struct layout *layout, uint32_t row,
                                    const char *suite)
{
    const char *own = cell_at(layout, row, layout->suite);

    return reader_task(layout->reader, own[0] == '\0' ? suite : own);
}

/* Marks the file and the task of a row if its cell in this column shows an incomplete run. */
static void apply_signs(const struct layout *layout, int column, const char *suite)
{
    const struct table *table = layout->table;
    struct reader *reader = layout->reader;
    struct plain_states states = {0};

    if (layout->roles[column] == ROLE_LABEL)
        for (uint32_t row = layout->first; row < table->count; row++)
            plain_add_state(&states, cell_at(layout, row, column));
    for (uint32_t row = layout->first; row < table->count; row++) {
        const struct table_row *at = &table->rows[row];
        const char *cell = (at->written != NULL ? at->written : at->cells)[column];
        const char *name = metric_name(layout, row, column);
        const char *sign = column == layout->value ? plain_sign(reader, name, cell)
                                                   : plain_row_sign(reader, name, cell, states);
        struct results_task *task = sign == NULL ? NULL : task_of(layout, row, suite);

        if (task != NULL && task->incomplete == NULL) task->incomplete = sign;
        if (reader->results->incomplete == NULL) reader->results->incomplete = sign;
    }
}

/* Tells the caller what was guessed. That is no error, because a failure is recorded anyway. */
static void mark_guesses(const struct layout *layout, uint32_t row, struct results_task *task)
{
    task->name_guessed = reader_word_in("task", cell_at(layout, 0, layout->suite));
    for (int column = 0; task->text_column == NULL && column < layout->width; column++) {
        const char *title = cell_at(layout, 0, column);

        if (layout->roles[column] == ROLE_LABEL &&
            free_text_in_guessed_label(title, cell_at(layout, row, column)))
            task->text_column = title;
    }
}

static void add_row(const struct layout *layout, uint32_t row, const char *suite)
{
    check_summary(layout, row);
    const char *group = group_of(layout, row);
    struct results_task *task = task_of(layout, row, suite);

    if (task != NULL) mark_guesses(layout, row, task);
    for (int column = 0; task != NULL && column < layout->width; column++) {
        uint64_t count = 0;

        if (holds_values(layout, column))
            add_cell(layout, row, column, metric_name(layout, row, column), group, task);
        else if (layout->roles[column] == ROLE_COUNT && group[0] == '\0' &&
                 plain_whole_number(cell_at(layout, row, column), &count))
            plain_count(task, count);
    }
}

/* A merged cell leaves the rows below it empty. They would go to another task, or be read as
 * overall values. */
static void check_merged(const struct layout *layout, uint32_t row, const char *suite)
{
    const bool no_suite = cell_at(layout, row, layout->suite)[0] == '\0';

    if (suite[0] == '\0' && no_suite && cell_at(layout, row - 1, layout->suite)[0] != '\0')
        reader_fail(layout->reader, TALLY_E_INVALID,
                    "%s has an empty cell in the column '%s'; name the suite in every row",
                    row_name(layout, row), cell_at(layout, 0, layout->suite));
    if (layout->table->separator != 0 && layout->group < layout->name &&
        cell_at(layout, row, layout->group)[0] == '\0' &&
        cell_at(layout, row - 1, layout->group)[0] != '\0' &&
        strcmp(cell_at(layout, row, layout->name), cell_at(layout, row - 1, layout->name)) != 0)
        reader_note(layout->reader, "an empty group below a label is read as the overall "
                                    "value; if it is a merged cell, repeat the label");
}

static void check_totals(const struct layout *layout, const char *suite)
{
    for (uint32_t row = layout->first;
         layout->reader->err == TALLY_OK && row < layout->table->count; row++) {
        const struct results_task *task =
            is_total_row(layout, row) ? task_of(layout, row, suite) : NULL;

        for (int column = 0; task != NULL && column < layout->width; column++)
            if (holds_values(layout, column))
                check_total(layout, row, column, task, metric_name(layout, row, column));
    }
}

static void check_overall_rows(const struct layout *layout, const char *suite)
{
    for (uint32_t row = layout->first;
         layout->reader->err == TALLY_OK && row < layout->table->count; row++) {
        if (group_of(layout, row)[0] != '\0') continue;
        const struct results_task *task = task_of(layout, row, suite);

        for (int column = 0; task != NULL && column < layout->width; column++)
            if (holds_values(layout, column) &&
                doubt_overall(layout, row, task, metric_name(layout, row, column)))
                return;
        if (layout->name == NO_COLUMN && layout->group != NO_COLUMN &&
            layout->table->count > 2 && cell_at(layout, row, layout->group)[0] == '\0')
            reader_note(layout->reader,
                        "%s has an empty group, and is read as the overall values; write "
                        "'overall', or a label if the row is a group",
                        row_name(layout, row));
    }
}

void table_read(struct reader *reader, const struct table *table, const char *suite)
{
    ASSERT(table->count > 0);
    struct layout layout = {
        .reader = reader, .table = table, .first = 1, .width = (int)table->rows[0].count};

    find_columns(&layout);
    if (reader->err != TALLY_OK) return;
    layout.labels_apart = lists_attributes_apart(&layout);
    for (int column = 0; column < layout.width; column++)
        if (holds_values(&layout, column)) learn_separators(&layout, column);
    for (uint32_t row = layout.first; reader->err == TALLY_OK && row < table->count; row++) {
        if (row > layout.first) check_merged(&layout, row, suite);
        add_row(&layout, row, suite);
    }
    for (int column = 0; column < layout.width; column++) /* also after an error in a row */
        if (layout.roles[column] != ROLE_NAMED || column == layout.value)
            apply_signs(&layout, column, suite);
    check_totals(&layout, suite);
    check_overall_rows(&layout, suite);
}
