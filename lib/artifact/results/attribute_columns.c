/* The titles propose a pair of columns, and the cells must agree. A column of attributes has
 * words such as "sex", each with several groups. A column of groups has words such as "yes".
 * If the cells leave a doubt, the advice describes the columns by their content, so that it is
 * right whichever of them holds the attributes. */
#include "artifact/results/attribute_columns.h"

#include <stdlib.h>
#include <string.h>

#include "artifact/results/labels.h"
#include "crypto/hash.h"

enum { CHECKED_MAX = 8, BLOCK_ROWS_MAX = 64 };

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

/* Fairlearn's titles for attributes without a name. */
static const char fairlearn_titles[] =
    "sensitive_feature_0 sensitive_feature_1 sensitive_feature_2 control_feature_0";
/* Words that repeat in such a column describe the measurement, and not the group. */
static const char remark_titles[] =
    "model status state result verdict outcome rating flag note notes "
    "comment comments remark remarks description unit";

/* ---- titles ---------------------------------------------------------------------------- */

static const char *title_of(const struct table *table, int column)
{
    return table->rows[0].cells[column];
}

static const char *column_name(struct reader *reader, const struct table *table, int column)
{
    return title_of(table, column)[0] == '\0'
               ? reader_text(reader, "column %d", column + 1)
               : reader_text(reader, "the column '%.40s'", title_of(table, column));
}

/* A space counts as "_". */
static bool has_title(const struct table *table, int column, const char *titles)
{
    char title[32];

    if (strlen(title_of(table, column)) >= sizeof title) return false;
    memcpy(title, title_of(table, column), strlen(title_of(table, column)) + 1);
    for (char *c = title; *c != '\0'; c++)
        if (*c == ' ' || *c == '-') *c = '_';
    return reader_word_in(titles, title);
}

/* Returns the first column but `other` with one of the titles. */
static int column_of(const struct table *table, const char *titles, int other)
{
    for (int column = 0; column < (int)table->rows[0].count; column++)
        if (column != other && has_title(table, column, titles)) return column;
    return NO_COLUMN;
}

bool attribute_columns_declares_groups(const char *title)
{
    return reader_word_in(group_titles, title);
}

/* ---- cells ----------------------------------------------------------------------------- */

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

static bool is_label(const char *cell)
{
    return cell[0] != '\0' && !reader_word_in("overall all", cell) && !table_is_total(cell);
}

/* Counts the different pairs of labels in two columns, which may be the same. */
static uint32_t count_pairs(struct reader *reader, const struct table *table, int first,
                            int second)
{
    struct tally_hash *keys = calloc(table->count, sizeof *keys);
    uint32_t count = 0;

    if (reader_allocated(reader, keys) == nullptr) return 0;
    for (uint32_t row = 1; row < table->count; row++) {
        const char **cells = table->rows[row].cells;
        struct hash_state state = element_hash_begin(nullptr);

        if (!is_label(cells[first]) || !is_label(cells[second])) continue;
        element_hash_text(&state, cells[first]);
        element_hash_text(&state, cells[second]);
        hash_finish(&state, &keys[count++]);
    }
    count = element_hash_distinct(keys, count);
    free(keys);
    return count;
}

uint32_t attribute_columns_distinct(struct reader *reader, const struct table *table,
                                    int column)
{
    return count_pairs(reader, table, column, column);
}

/* Returns whether a label of `column` occurs with several labels of `other`. */
static bool repeats(struct reader *reader, const struct table *table, int column, int other)
{
    return count_pairs(reader, table, column, other) >
           attribute_columns_distinct(reader, table, column);
}

/* Returns what most labels of a column are. Few attributes are known, so one is enough. A group
 * beside an answer in the column `answers`, as in "female,yes", can be an attribute. */
static enum label_kind kind_of(const struct table *table, int column, int answers)
{
    uint32_t counts[LABEL_ANSWER + 1] = {}, all = 0;

    for (uint32_t row = 1; row < table->count; row++) {
        const char **cells = table->rows[row].cells;
        const enum label_kind kind = label_kind(cells[column]);

        if (!is_label(cells[column]) || (kind == LABEL_GROUP && answers != NO_COLUMN &&
                                         label_kind(cells[answers]) == LABEL_ANSWER))
            continue;
        counts[kind]++;
        all++;
    }
    const uint32_t groups = counts[LABEL_GROUP] + counts[LABEL_ANSWER];

    if (counts[LABEL_ATTRIBUTE] > groups) return LABEL_ATTRIBUTE;
    if (groups == 0 || 2 * groups < all) return LABEL_UNKNOWN;
    return counts[LABEL_GROUP] > 0 ? LABEL_GROUP : LABEL_ANSWER;
}

/* Does the column have several groups of one attribute, such as "young" and "old"? */
static bool has_sibling_groups(const struct table *table, int column)
{
    const char *first[LABELS_TOPIC_SETS] = {};

    for (uint32_t row = 1; row < table->count; row++) {
        const char *label = table->rows[row].cells[column];
        const unsigned topics = label_topics(label);

        if (first[topics] == nullptr) first[topics] = label;
        if (topics != 0 && strcmp(first[topics], label) != 0) return true;
    }
    return false;
}

/* ---- the order of a pair --------------------------------------------------------------- */

static struct attribute_columns pair_of(int attribute, int group)
{
    return (struct attribute_columns){.attribute = attribute, .group = group};
}

enum fit { FIT_NO, FIT_UNKNOWN, FIT_YES };

/* Does the first column hold the attributes of the second? */
static enum fit fit_of(struct reader *reader, const struct table *table, int first, int second)
{
    const enum label_kind own = kind_of(table, first, second);
    const enum label_kind other = kind_of(table, second, NO_COLUMN);
    const bool has_several = repeats(reader, table, first, second);
    const bool is_shared = repeats(reader, table, second, first);

    if (own == LABEL_ANSWER) return FIT_NO;
    if (other == LABEL_ANSWER)
        return kind_of(table, first, NO_COLUMN) == LABEL_GROUP ? FIT_UNKNOWN : FIT_YES;
    /* "hispanic" can name the attribute of the groups "Hispanic" and "Not Hispanic". */
    if (own == LABEL_GROUP)
        return has_several && !is_shared && !has_sibling_groups(table, first) ? FIT_UNKNOWN
                                                                              : FIT_NO;
    if (own == LABEL_ATTRIBUTE && other != LABEL_ATTRIBUTE && (has_several || !is_shared))
        return FIT_YES;
    if (own != LABEL_ATTRIBUTE && other == LABEL_ATTRIBUTE && is_shared) return FIT_NO;
    if (other == LABEL_GROUP) return FIT_YES;
    return has_several == is_shared ? FIT_UNKNOWN : has_several ? FIT_YES : FIT_NO;
}

static struct attribute_columns doubt_pair(struct reader *reader, const struct table *table,
                                           int first, int second, bool is_ambiguous)
{
    const char *doubt = reader_remark(
        reader,
        reader_text(
            reader,
            "it is unclear whether %s or %s names attributes; give "
            "the title 'attribute' to a column with names such as sex or disabled, and "
            "'group' to a later one with labels such as female or yes. If neither has such "
            "names, "
            "use one column 'group' with labels such as sex=female or sex=female,age=old",
            column_name(reader, table, first), column_name(reader, table, second)));

    return (struct attribute_columns){first, second, doubt, is_ambiguous};
}

/* Checks the order that the titles suggest. The cells can reverse two titles of groups. */
static struct attribute_columns order_pair(struct reader *reader, const struct table *table,
                                           int first, int second)
{
    const enum fit fit = fit_of(reader, table, first, second);
    const bool is_certain = has_title(table, first, attribute_titles);
    const bool is_group = has_title(table, first, group_titles);
    /* If the labels of both columns recur, the columns' usual order must confirm the titles. */
    const bool is_unconfirmed = first > second && repeats(reader, table, second, first);

    if (fit == FIT_YES || (fit == FIT_UNKNOWN && !is_group && !is_unconfirmed &&
                           !has_title(table, first, "category")))
        return pair_of(first, second);
    if (is_group && fit_of(reader, table, second, first) == FIT_YES)
        return pair_of(second, first);
    return doubt_pair(reader, table, first, second, is_certain || is_group);
}

/* ---- attributes under other titles ----------------------------------------------------- */

static bool has_text(const struct table *table, int column)
{
    for (uint32_t row = 1; row < table->count; row++)
        if (is_label(table->rows[row].cells[column]) &&
            !number_parse(table->rows[row].cells[column]).valid)
            return !has_fractions(table, column);
    return false;
}

static bool may_hold_groups(const struct table *table, int column)
{
    const bool is_long =
        column_of(table, "value metric_value wert score result", NO_COLUMN) != NO_COLUMN;

    return !has_title(table, column, METRIC_TITLES " suite task") &&
           !(is_long && has_title(table, column, "name key")) &&
           (has_title(table, column, group_titles) || has_text(table, column) ||
            (has_title(table, column, other_group_titles) && !has_fractions(table, column)));
}

/* Two columns can also be two attributes whose groups intersect, as in "region,channel". Their
 * titles then name them, and their labels occur in several combinations. */
static bool may_name_attributes(struct reader *reader, const struct table *table, int column,
                                int groups)
{
    const enum label_kind kind = kind_of(table, column, NO_COLUMN);
    const char *title = title_of(table, groups);
    const uint32_t distinct = attribute_columns_distinct(reader, table, column);
    const uint32_t labels = attribute_columns_distinct(reader, table, groups);
    const uint32_t pairs = count_pairs(reader, table, column, groups);
    const bool is_merged = pairs == distinct && labels >= 2 * distinct;

    if (distinct < 2 || (pairs <= distinct && !is_merged) ||
        label_kind(title_of(table, column)) == LABEL_ATTRIBUTE ||
        has_title(table, column, fairlearn_titles))
        return false;
    if (label_kind(title) == LABEL_ATTRIBUTE && pairs == distinct * labels) return false;
    if (kind != LABEL_UNKNOWN) return kind == LABEL_ATTRIBUTE;
    return (is_merged || pairs >= 2 * distinct) && !has_title(table, column, remark_titles) &&
           label_kind(title) != LABEL_ATTRIBUTE &&
           (label_is_vague_title(title) || pairs == labels);
}

/* Returns whether the rows form blocks of several groups whose counts have the same sum, as if
 * each block divided all samples. Groups of a planned size, which repeats, prove nothing. */
static bool has_equal_blocks(struct reader *reader, const struct table *table, int counts)
{
    uint64_t total = 0;

    if (attribute_columns_distinct(reader, table, counts) * 2 < table->count) return false;
    for (uint32_t end = 1; end + 2 < table->count && end <= BLOCK_ROWS_MAX; end++) {
        uint64_t count = 0, sum = 0;
        uint32_t rows = 0;

        if (!plain_whole_number(table->rows[end].cells[counts], &count)) return false;
        total += count;
        for (uint32_t row = end + 1; end > 1 && row < table->count; row++) {
            if (!plain_whole_number(table->rows[row].cells[counts], &count)) return false;
            sum += count;
            if (++rows > 1 && sum == total) sum = rows = 0;
        }
        if (end > 1 && rows == 0) return true;
    }
    return false;
}

/* pandas writes such a table if those of several attributes are concatenated. */
static bool joins_attributes(struct reader *reader, const struct table *table, int groups)
{
    if (!label_is_vague_title(title_of(table, groups)) ||
        attribute_columns_distinct(reader, table, groups) != table->count - 1 ||
        strchr(table->rows[1].cells[groups], '=') != nullptr)
        return false;
    for (int column = 0; column < (int)table->rows[0].count; column++)
        if (plain_is_count(title_of(table, column)))
            return has_equal_blocks(reader, table, column);
    return false;
}

/* Looks for attributes that would be ignored, or be read as the groups of one attribute. */
static struct attribute_columns find_untitled(struct reader *reader, const struct table *table)
{
    int columns[CHECKED_MAX], count = 0;

    for (int column = 0; column < (int)table->rows[0].count && count < CHECKED_MAX; column++)
        if (may_hold_groups(table, column)) columns[count++] = column;
    if (count == 1 && joins_attributes(reader, table, columns[0]))
        return (struct attribute_columns){
            NO_COLUMN, NO_COLUMN,
            .doubt =
                "its counts suggest that it has the groups of several attributes; name each "
                "group after its own, as in sex=female and age=old, in a column 'group'"};
    for (int i = 0; i < count; i++)
        for (int k = 0; k < count; k++) {
            if (i == k || !may_name_attributes(reader, table, columns[i], columns[k])) continue;
            if (count == 2 && kind_of(table, columns[i], NO_COLUMN) == LABEL_ATTRIBUTE &&
                has_title(table, columns[i], group_titles) &&
                has_title(table, columns[k], other_group_titles) &&
                fit_of(reader, table, columns[i], columns[k]) == FIT_YES)
                return pair_of(columns[i], columns[k]);
            return (struct attribute_columns){
                NO_COLUMN, NO_COLUMN,
                .doubt = doubt_pair(reader, table, columns[i], columns[k], false).doubt};
        }
    return pair_of(NO_COLUMN, NO_COLUMN);
}

/* ---- the pair -------------------------------------------------------------------------- */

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

struct attribute_columns attribute_columns_find(struct reader *reader,
                                                const struct table *table)
{
    const int certain = column_of(table, attribute_titles, NO_COLUMN);
    const int attribute =
        certain != NO_COLUMN ? certain : column_of(table, possible_titles, NO_COLUMN);
    const int group = attribute == NO_COLUMN ? NO_COLUMN : find_group(table, attribute);

    /* In "feature,category,psi", the category only describes the feature. */
    if (group != NO_COLUMN &&
        (certain != NO_COLUMN || repeats(reader, table, attribute, group)))
        return order_pair(reader, table, attribute, group);
    struct attribute_columns columns = find_untitled(reader, table);

    if (columns.attribute == NO_COLUMN &&
        column_of(table, group_titles, NO_COLUMN) == NO_COLUMN)
        columns.attribute =
            certain != NO_COLUMN ? certain : column_of(table, FEATURE_TITLES, NO_COLUMN);
    return columns;
}
