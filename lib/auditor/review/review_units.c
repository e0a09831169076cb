/* Warns an approver of numbers that may mean something else than their author thinks. The
 * node's table of metrics and its demands have all the facts, so no request is made. */
#include <string.h>

#include "auditor/review/review_work.h"
#include "base/text/duration.h"
#include "base/text/text.h"
#include "client/read/minutes.h"
#include "client/read/scales.h"
#include "client/workflow/group_values.h"

static void warn(const struct review_work *work, struct review_request *request,
                 const char *type, const char *text)
{
    for (size_t i = 0; i < request->warnings_count; i++)
        if (strcmp(request->warnings[i].text, text) == 0) return;
    review_warn(work, request, (struct review_warning){.type = type, .text = text});
}

/* Returns 0 for a row without a threshold. */
static enum threshold_kind kind_of(const struct tally_metric *row)
{
    for (enum threshold_kind kind = THRESHOLD_AT_LEAST; kind <= THRESHOLD_KIND_LAST; kind++)
        if (text_same(row->threshold, threshold_kind_name(kind))) return kind;
    return 0;
}

static bool is_same_metric(const struct tally_metric *a, const struct tally_metric *b)
{
    return text_same(a->name, b->name) && text_same(a->suite, b->suite) &&
           text_same(a->category, b->category);
}

/* Collects the values that the table has for the metric of `row`, in all groups. */
static struct metrics values_of(const struct review_metrics *table,
                                const struct tally_metric *row, struct metric *space)
{
    struct metrics values = {.items = space};

    for (size_t i = 0; i < table->count; i++) {
        const struct tally_metric *other = &table->items[i];
        struct metric metric = {.name = other->name, .group = other->group};

        if (is_same_metric(other, row) && kind_of(other) != THRESHOLD_MAX_GAP &&
            metric_number_parse(other->value, &metric.value))
            space[values.count++] = metric;
    }
    return values;
}

static void warn_of_scales(const struct review_work *work, struct review_request *request)
{
    const struct review_metrics *table = &request->metrics;
    const char *in_use = table->version_in_use;

    if (table->count == 0) return;
    struct metric *space = region_zalloc(work->region, table->count, sizeof *space);

    for (size_t i = 0; i < table->count; i++) {
        const struct tally_metric *row = &table->items[i];
        struct threshold threshold = {row->name, row->group, kind_of(row), {0, 0}};
        struct metric before = {.name = row->name, .group = row->group};
        const struct metrics baseline = {.count = 1, .items = &before};
        char text[SCALES_TEXT_SIZE];

        if (threshold.kind == 0 || !text_same(row->outcome, "met") ||
            !metric_number_parse(row->limit, &threshold.limit))
            continue;
        const struct metrics values = values_of(table, row, space);
        const bool has_baseline = metric_number_parse(row->value_in_use, &before.value);

        if (scales_doubt(&threshold, &values, has_baseline ? &baseline : NULL,
                         in_use == NULL ? "the version in use" : in_use, text))
            warn(work, request, "other_scale",
                 region_printf(work->region, "in the suite %s, %s", row->suite, text));
    }
}

static void warn_of_gaps(const struct review_work *work, struct review_request *request)
{
    const struct review_metrics *table = &request->metrics;

    for (size_t i = 0; i < table->count; i++) {
        const struct tally_metric *row = &table->items[i];
        struct group_attributes seen = {0};

        if (kind_of(row) != THRESHOLD_MAX_GAP) continue;
        for (size_t k = 0; k < table->count; k++)
            if (is_same_metric(&table->items[k], row))
                group_attributes_add(&seen, table->items[k].group);
        if (seen.other[0] != '\0')
            warn(work, request, "gap_across_attributes",
                 region_printf(work->region,
                               "in the suite %s, max_gap compares the %s of groups of "
                               "different attributes, such as '%s' and '%s'",
                               row->suite, row->name, seen.first, seen.other));
    }
}

static void warn_of_lifetime(const struct review_work *work, struct review_request *request)
{
    char doubt[MINUTES_TEXT_SIZE];

    for (size_t i = 0; i < request->demands_count; i++) {
        const uint64_t lifetime_ms = request->demands[i].facts.valid_for_ms;

        if (lifetime_ms != 0 &&
            minutes_doubt(DURATION_TEXT(lifetime_ms), MINUTES_LIFETIME, doubt))
            warn(work, request, "short_approval",
                 region_printf(work->region,
                               "the approval will expire soon, because the policy's "
                               "valid_for: %s",
                               doubt));
    }
}

void review_warn_of_units(const struct review_work *work, struct review_request *request)
{
    warn_of_scales(work, request);
    warn_of_gaps(work, request);
    warn_of_lifetime(work, request);
}
