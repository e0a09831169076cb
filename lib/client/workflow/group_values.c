#include "client/workflow/group_values.h"

#include <ctype.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "artifact/results/labels.h"
#include "artifact/results/results.h"
#include "base/assert.h"
#include "base/count.h"
#include "base/text/text.h"

enum { NAME_SIZE = LIMIT_METRIC_NAME_SIZE + 1 };

/* ---- the list ---------------------------------------------------------------------------- */

enum tally_err group_values_append(struct group_values *values, struct group_value value)
{
    if (value.metric.name == NULL || value.metric.group == NULL ||
        ARENA_APPEND(values->arena, values->items, values->count, value) != TALLY_OK)
        return context_fail(values->context, TALLY_E_NO_MEMORY, NULL);
    return TALLY_OK;
}

bool group_values_means(const char *wanted, const char *name)
{
    return text_begins(name, wanted) &&
           (name[strlen(wanted)] == '\0' || strcmp(name + strlen(wanted), ",none") == 0);
}

static bool is_measured(const struct group_value *value, const char *name)
{
    return !value->is_left_out && !value->is_derived && strcmp(value->metric.name, name) == 0;
}

struct group_range group_values_range(const struct group_values *values, const char *name)
{
    const struct group_value *items = values->items;
    struct group_range range = {0};

    for (uint32_t i = 0; i < values->count; i++) {
        const struct decimal value = items[i].metric.value;

        if (!is_measured(&items[i], name)) continue;
        if (items[i].metric.group[0] == '\0') {
            range.has_overall = true;
            continue;
        }
        if (range.count++ == 0) range.low = range.high = i;
        if (metric_number_compare(value, items[range.low].metric.value) < 0) range.low = i;
        if (metric_number_compare(value, items[range.high].metric.value) >= 0) range.high = i;
    }
    return range;
}

enum tally_err group_values_lacking(const struct group_values *values, const char *name,
                                    const char **ret_group)
{
    *ret_group = NULL;
    if (values->is_partial) return TALLY_OK;
    json_t *groups = json_object();
    bool stored = groups != NULL;

    for (uint32_t i = 0; stored && i < values->count; i++)
        if (is_measured(&values->items[i], name))
            stored =
                json_object_set_new(groups, values->items[i].metric.group, json_true()) == 0;
    for (uint32_t i = 0; stored && *ret_group == NULL && i < values->count; i++) {
        const char *group = values->items[i].metric.group;

        if (values->is_selected && strcmp(values->items[i].metric.name, name) != 0) continue;
        if (group[0] != '\0' && !values->items[i].is_derived &&
            json_object_get(groups, group) == NULL)
            *ret_group = group;
    }
    json_decref(groups);
    return stored ? TALLY_OK : context_fail(values->context, TALLY_E_NO_MEMORY, NULL);
}

/* ---- attributes -------------------------------------------------------------------------- */

/* The "=" of a comparison, as in ">=65", follows no title. */
static bool is_title(const char *from, const char *equals)
{
    bool has_letter = false;

    for (const char *c = from; c < equals; c++)
        has_letter |= isalpha((unsigned char)*c) || *c == '%';
    return has_letter && strchr("<>!=", equals[-1]) == NULL && equals[1] != '=';
}

/* Writes the attribute of a group: "sex" for sex=F, "sex,age" for sex=F,age=old, and "" for a
 * bare label such as F or >=65. */
static void group_attribute(const char *group, char to[NAME_SIZE])
{
    struct text text = text_begin(to, NAME_SIZE);
    const char *equals = strchr(group, '=');

    to[0] = '\0';
    while (equals != NULL && !is_title(group, equals)) equals = strchr(equals + 1, '=');
    if (equals == NULL) return;
    text_put(&text, "%.*s", (int)(equals - group), group);
    for (const char *next; (next = strchr(equals + 1, '=')) != NULL; equals = next) {
        const char *comma = memrchr(equals, ',', (size_t)(next - equals));

        if (comma != NULL && is_title(comma, next))
            text_put(&text, "%.*s", (int)(next - comma), comma);
    }
}

void group_attributes_add(struct group_attributes *seen, const char *group)
{
    if (seen->other[0] != '\0') return;
    group_attribute(group, seen->first[0] == '\0' ? seen->first : seen->other);
    if (strcmp(seen->first, seen->other) == 0) seen->other[0] = '\0';
}

/* ---- arithmetic -------------------------------------------------------------------------- */

/* Drops the last digit, and rounds in the direction 1 or -1. */
static void drop_digit(struct decimal *number, int direction)
{
    const int64_t rest = number->value % 10;

    number->value = number->value / 10 + (rest * direction > 0 ? direction : 0);
    number->exponent++;
}

/* Returns high - low, which is rounded up if it has too many digits. */
static struct decimal gap_of(struct decimal low, struct decimal high)
{
    const int64_t too_large = INT64_C(1000000000000000000);
    struct decimal gap;

    while (!metric_difference(high, low, &gap) || gap.value >= too_large) {
        if (low.exponent < high.exponent)
            drop_digit(&low, -1);
        else
            drop_digit(&high, 1);
    }
    return gap;
}

/* Returns low / high for 0 <= low <= high and 0 < high, rounded down to six significant digits,
 * by long division. A value has at most 18 digits, so ten times a remainder fits. */
static struct decimal ratio_of(struct decimal low, struct decimal high)
{
    const uint64_t divisor = (uint64_t)high.value;
    struct decimal ratio = {low.value / high.value, low.exponent - high.exponent};
    uint64_t rest = (uint64_t)low.value % divisor;

    for (; rest != 0 && ratio.value < 100000; ratio.exponent--) {
        ratio.value = ratio.value * 10 + (int64_t)(rest * 10 / divisor);
        rest = rest * 10 % divisor;
    }
    while (ratio.value >= 1000000) drop_digit(&ratio, -1);
    return ratio;
}

/* ---- statistics -------------------------------------------------------------------------- */

enum statistic { STATISTIC_MIN, STATISTIC_MAX, STATISTIC_GAP, STATISTIC_RATIO };
static const char *const suffixes[] = {"/min", "/max", "/gap", "/ratio"};

struct request {
    const char *name;   /* METRIC/STATISTIC */
    const char *metric; /* as the list has it; NULL if it has no groups of that name */
    enum statistic statistic;
    bool is_valid; /* the name has that form */
    bool exists;   /* the list has a metric of that name */
};

/* Returns the only metric with groups whose name differs from `wanted` in case, or NULL. */
static const char *find_in_other_case(const struct group_values *values, const char *wanted)
{
    const char *found = NULL;

    for (uint32_t i = 0; i < values->count; i++) {
        const struct group_value *value = &values->items[i];

        if (value->is_derived || strcasecmp(value->metric.name, wanted) != 0) continue;
        if (strcmp(value->metric.name, wanted) == 0 ||
            (found != NULL && strcmp(found, value->metric.name) != 0))
            return NULL;
        if (!value->is_left_out && value->metric.group[0] != '\0') found = value->metric.name;
    }
    return found;
}

static struct request request_of(const struct group_values *values, const char *name)
{
    struct request request = {.name = name};
    char metric[NAME_SIZE] = "";

    for (size_t i = 0; i < COUNT(suffixes); i++) {
        if (!text_ends(name, suffixes[i]) || strlen(name) >= NAME_SIZE) continue;
        (void)snprintf(metric, sizeof metric, "%.*s", (int)(strlen(name) - strlen(suffixes[i])),
                       name);
        request.statistic = (enum statistic)i;
        request.is_valid = metric[0] != '\0';
    }
    for (uint32_t i = 0; request.is_valid && i < values->count; i++) {
        const struct group_value *value = &values->items[i];

        request.exists |= strcmp(value->metric.name, name) == 0;
        if (request.metric == NULL && !value->is_left_out && !value->is_derived &&
            value->metric.group[0] != '\0' && group_values_means(metric, value->metric.name))
            request.metric = value->metric.name;
    }
    if (request.is_valid && request.metric == NULL)
        request.metric = find_in_other_case(values, metric);
    return request;
}

size_t group_values_metric_size(const char *name)
{
    for (size_t i = 0; i < COUNT(suffixes); i++)
        if (text_ends(name, suffixes[i])) return strlen(name) - strlen(suffixes[i]);
    return strlen(name);
}

bool group_values_can_derive(const struct group_values *values, const char *name)
{
    const struct request request = request_of(values, name);

    return request.metric != NULL && !request.exists;
}

static enum tally_err add(struct group_values *values, const struct request *request,
                          const char *group, struct decimal value)
{
    const struct metric metric = {arena_strdup(values->arena, request->name),
                                  arena_strdup(values->arena, group),
                                  metric_number_normal(value)};

    return group_values_append(values, (struct group_value){metric, .is_derived = true});
}

/* The error is a note for a failure, which nothing may hold up. */
static enum tally_err refuse(const struct group_values *values, const struct request *request,
                             const char *subject, const char *cause)
{
    return context_failf(values->context, values->is_failure ? TALLY_OK : TALLY_E_INVALID,
                         "%s: cannot derive %s, because '%s' %s", values->path, request->name,
                         subject, cause);
}

struct member {
    char attribute[NAME_SIZE];
    const char *group;
    struct decimal value;
};

static int compare_members(const void *first, const void *second)
{
    const struct member *a = first, *b = second;
    const int order = strcasecmp(a->attribute, b->attribute);

    return order != 0 ? order : metric_number_compare(a->value, b->value);
}

/* Returns the number of samples of a group, or 0 if it is unknown. */
static uint64_t samples_of(const struct group_values *values, const char *group)
{
    char number[METRIC_NUMBER_SIZE];

    for (uint32_t i = 0; i < values->count; i++) {
        const struct metric *metric = &values->items[i].metric;

        if (strcmp(metric->group, group) == 0 && plain_is_count(metric->name))
            return strtoull(metric_number_print(metric->value, number), NULL, 10);
    }
    return 0;
}

/* The groups of each further attribute count all samples once more. */
static bool counts_samples_again(const struct group_values *values,
                                 const struct member *members, uint32_t count)
{
    const uint64_t total = samples_of(values, "");
    uint64_t sum = 0;

    for (uint32_t i = 0; total > 0 && i < count; i++)
        sum += samples_of(values, members[i].group);
    return count >= 4 && sum > total && sum % total == 0;
}

/* Returns why the groups under one attribute's name cannot be compared, or NULL. */
static const char *why_incomparable(const struct group_values *values,
                                    const struct member *members, uint32_t count)
{
    const char *attribute = members[0].attribute;
    const size_t skipped = attribute[0] == '\0' ? 0 : strlen(attribute) + 1;
    const bool is_intersection = strchr(attribute, ',') != NULL;
    struct labels labels = {};

    if (count == 1)
        return "has a group with no other to compare it with; add the other groups of its "
               "attribute, and spell the attribute the same in each row";
    for (uint32_t i = 0; !is_intersection && i < count; i++)
        labels_add(&labels, members[i].group + skipped);
    if (!is_intersection && labels_are_misnamed(&labels, attribute))
        return "is a group, and not an attribute; name each group after its own attribute, as "
               "in disabled=yes or sex=female,age=old";
    if (labels_are_mixed(&labels, attribute) || counts_samples_again(values, members, count))
        return "seems to have the groups of several attributes; name each group after its own, "
               "as in sex=female and age=old, in a column 'group'";
    return NULL;
}

/* Adds the gap or the ratio of each attribute, and the worst of them as the overall value.
 * `members` is sorted by attribute and value. */
static enum tally_err add_comparisons(struct group_values *values,
                                      const struct request *request,
                                      const struct member *members, uint32_t count)
{
    const bool is_gap = request->statistic == STATISTIC_GAP;
    const uint32_t before = values->count;
    struct decimal worst = {is_gap ? 0 : 1, 0};
    enum tally_err err = TALLY_OK;

    for (uint32_t first = 0, end = 0; err == TALLY_OK && first < count; first = end) {
        const char *attribute = members[first].attribute;

        while (end < count && strcasecmp(members[end].attribute, attribute) == 0) end++;
        const struct decimal low = members[first].value, high = members[end - 1].value;
        const char *cause = why_incomparable(values, members + first, end - first);

        if (cause == NULL && !is_gap && (low.value < 0 || high.value == 0))
            cause = "has a negative value or only zeros; derive the gap instead";
        if (cause != NULL) {
            if (values->is_partial) continue;
            values->count = before;
            return refuse(values, request, attribute[0] == '\0' ? request->metric : attribute,
                          cause);
        }
        const struct decimal value = is_gap ? gap_of(low, high) : ratio_of(low, high);

        if (metric_number_compare(value, worst) == (is_gap ? 1 : -1)) worst = value;
        if (attribute[0] != '\0') err = add(values, request, attribute, value);
    }
    return err == TALLY_OK ? add(values, request, "", worst) : err;
}

static enum tally_err compare_groups(struct group_values *values, const struct request *request,
                                     uint32_t count)
{
    ASSERT(count > 0);
    struct member *members = calloc(count, sizeof *members);
    uint32_t filled = 0;

    if (members == NULL) return context_fail(values->context, TALLY_E_NO_MEMORY, NULL);
    for (uint32_t i = 0; i < values->count; i++) {
        const struct metric *metric = &values->items[i].metric;

        if (!is_measured(&values->items[i], request->metric) || metric->group[0] == '\0')
            continue;
        group_attribute(metric->group, members[filled].attribute);
        members[filled].group = metric->group;
        members[filled++].value = metric->value;
    }
    qsort(members, count, sizeof *members, compare_members);
    const enum tally_err err = add_comparisons(values, request, members, count);

    free(members);
    return err;
}

static enum tally_err derive(struct group_values *values, const char *name)
{
    const struct request request = request_of(values, name);
    const char *lacking = NULL;

    if (!request.is_valid)
        return refuse(values, &request, name,
                      "is not a metric's name followed by /min, /max, /gap or /ratio, as in "
                      "recall/gap");
    if (request.exists)
        return refuse(values, &request, name, "is already a metric; name it only once");
    if (request.metric == NULL)
        return refuse(values, &request, name,
                      "names no metric with values for groups; --draft shows what is read");
    const enum tally_err err = group_values_lacking(values, request.metric, &lacking);
    const struct group_range range = group_values_range(values, request.metric);

    if (err != TALLY_OK) return err;
    if (lacking != NULL)
        return refuse(values, &request, lacking,
                      "lacks the metric, and could be the worst group; add its value, or name "
                      "the metrics with --select if this one does not apply there");
    if (request.statistic >= STATISTIC_GAP && values->doubt != NULL)
        return context_failf(values->context, values->is_failure ? TALLY_OK : TALLY_E_INVALID,
                             "%s: cannot derive %s, because %s", values->path, name,
                             values->doubt);
    if (request.statistic >= STATISTIC_GAP)
        return compare_groups(values, &request, range.count);
    const uint32_t extreme = request.statistic == STATISTIC_MIN ? range.low : range.high;

    return add(values, &request, "", values->items[extreme].metric.value);
}

/* A further group can only raise a maximum or a gap, and only lower a minimum or a ratio. */
static enum tally_err derive_bound(struct group_values *values, const char *name)
{
    const struct command_context quiet = {.say = NULL};
    const enum statistic statistic = request_of(values, name).statistic;
    const uint32_t before = values->count;
    struct group_values exact = *values;

    exact.context = &quiet;
    exact.is_partial = exact.is_failure = false;
    if (derive(&exact, name) == TALLY_OK) return derive(values, name);
    const enum tally_err err = derive(values, name);

    for (uint32_t i = before; i < values->count; i++)
        values->items[i].open_side =
            statistic == STATISTIC_MAX || statistic == STATISTIC_GAP ? 1 : -1;
    return err;
}

/* A metric's name can contain commas, so only a comma after a statistic separates two names. */
static size_t name_size(const char *names)
{
    for (const char *comma = strchr(names, ','); comma != NULL;
         comma = strchr(comma + 1, ',')) {
        const size_t size = (size_t)(comma - names);

        for (size_t i = 0; i < COUNT(suffixes); i++)
            if (size >= strlen(suffixes[i]) &&
                text_begins(comma - strlen(suffixes[i]), suffixes[i]))
                return size;
    }
    return strlen(names);
}

enum tally_err group_values_derive(struct group_values *values, const char *names)
{
    for (const char *at = names;; at++) {
        const size_t size = name_size(at);
        char name[NAME_SIZE + 1];

        (void)snprintf(name, sizeof name, "%.*s", (int)size, at);
        const enum tally_err err = (values->is_partial ? derive_bound : derive)(values, name);

        at += size;
        if (err != TALLY_OK || *at == '\0') return err;
    }
}
