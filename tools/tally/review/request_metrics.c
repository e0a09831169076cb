#include "review/request_metrics.h"

#include <jansson.h>
#include <stdio.h>
#include <string.h>

#include "base/text/text.h"
#include "output/out.h"

static const char *given(const char *text)
{
    return text[0] == '\0' ? NULL : text;
}

void request_metrics_add(const struct tally_approval_metrics *metrics, json_t *row)
{
    json_t *list = json_array();

    for (size_t i = 0; i < metrics->count; i++) {
        const struct tally_metric *metric = &metrics->items[i];

        (void)json_array_append_new(
            list,
            json_pack("{s:s, s:s, s:s, s:s*, s:s*, s:s*, s:s*, s:s*, s:s*}", "category",
                      metric->category, "suite", metric->suite, "name", metric->name, "group",
                      given(metric->group), "value", given(metric->value), "value_in_use",
                      given(metric->value_in_use), "threshold", given(metric->threshold),
                      "limit", given(metric->limit), "outcome", given(metric->outcome)));
    }
    (void)json_object_set_new(row, "metrics", list);
    if (metrics->version_in_use[0] != '\0')
        (void)json_object_set_new(row, "version_in_use", json_string(metrics->version_in_use));
    if (metrics->omitted > 0)
        (void)json_object_set_new(row, "metrics_omitted", json_integer(metrics->omitted));
}

/* ---- text ---- */

enum { COLUMNS = 5, CELL_SIZE = 320 };

struct cells {
    char texts[COLUMNS][CELL_SIZE];
};

static const char *text_or(const json_t *metric, const char *key, const char *absent)
{
    return out_text_in(metric, key)[0] == '\0' ? absent : out_text_in(metric, key);
}

static const char *outcome_text(const char *outcome)
{
    if (strcmp(outcome, "met") == 0) return "met";
    if (strcmp(outcome, "too_few") == 0) return "TOO FEW";
    if (strcmp(outcome, "lacking") == 0) return "NOT MEASURED";
    return strcmp(outcome, "no_baseline") == 0 ? "NOTHING TO COMPARE WITH" : "MISSED";
}

static void fill_cells(const json_t *metric, struct cells *cells)
{
    const char *threshold = out_text_in(metric, "threshold");
    const char *group =
        strcmp(threshold, "max_gap") == 0 ? "gap" : out_text_in(metric, "group");
    char *underscore;

    (void)snprintf(cells->texts[0], CELL_SIZE, "%s %s", out_text_in(metric, "category"),
                   out_text_in(metric, "suite"));
    (void)snprintf(cells->texts[1], CELL_SIZE, "%s%s%s%s", out_text_in(metric, "name"),
                   group[0] == '\0' ? "" : " (", group, group[0] == '\0' ? "" : ")");
    (void)snprintf(cells->texts[2], CELL_SIZE, "%s", text_or(metric, "value", "-"));
    (void)snprintf(cells->texts[3], CELL_SIZE, "%s", text_or(metric, "value_in_use", "-"));
    (void)snprintf(cells->texts[4], CELL_SIZE, "-");
    if (threshold[0] == '\0') return;
    (void)snprintf(cells->texts[4], CELL_SIZE, "%s %s: %s", threshold,
                   out_text_in(metric, "limit"), outcome_text(out_text_in(metric, "outcome")));
    underscore = strchr(cells->texts[4], '_');
    if (underscore != NULL) *underscore = ' ';
}

static void print_cells(struct output *output, const char *label, const struct cells *cells,
                        const size_t widths[COLUMNS])
{
    char line[COLUMNS * (CELL_SIZE + 2)];
    struct text text = text_begin(line, sizeof line);

    for (size_t i = 0; i + 1 < COLUMNS; i++)
        text_put(&text, "%-*s  ", (int)widths[i], cells->texts[i]);
    out_line(output, label, "%s%s", line, cells->texts[COLUMNS - 1]);
}

void request_metrics_print(struct output *output, const json_t *row)
{
    static const struct cells heading = {{"TEST", "METRIC", "VALUE", "IN USE", "THRESHOLD"}};
    const json_t *metrics = json_object_get(row, "metrics"), *metric = NULL;
    const json_int_t omitted = json_integer_value(json_object_get(row, "metrics_omitted"));
    struct cells cells = {{""}};
    size_t widths[COLUMNS], i = 0;

    if (json_array_size(metrics) == 0) return;
    for (size_t k = 0; k < COLUMNS; k++) widths[k] = strlen(heading.texts[k]);
    json_array_foreach(metrics, i, metric)
    {
        fill_cells(metric, &cells);
        for (size_t k = 0; k < COLUMNS; k++)
            if (strlen(cells.texts[k]) > widths[k]) widths[k] = strlen(cells.texts[k]);
    }
    print_cells(output, "  metrics", &heading, widths);
    json_array_foreach(metrics, i, metric)
    {
        fill_cells(metric, &cells);
        print_cells(output, "", &cells, widths);
    }
    if (omitted > 0)
        out_line(output, "",
                 "up to %lld more metrics are not shown; see the evaluation's report",
                 (long long)omitted);
    if (out_text_in(row, "version_in_use")[0] != '\0')
        out_line(output, "", "the values in use are those of %s",
                 out_text_in(row, "version_in_use"));
}
