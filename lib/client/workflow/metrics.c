#include "client/workflow/metrics.h"

#include <jansson.h>
#include <stdio.h>
#include <string.h>

#include "base/text/out_values.h"
#include "base/text/text.h"
#include "formats/event/feature.h"
#include "formats/event/metric.h"

enum { NUMBER_SIZE = 128 };

json_t *metrics_decimal(const char *text)
{
    struct decimal number;

    if (!metric_number_parse(text, &number)) return NULL;
    return json_pack("{s:I, s:I}", "value", (json_int_t)number.value, "exponent",
                     (json_int_t)number.exponent);
}

bool metrics_equal(const json_t *decimal, const char *text)
{
    const struct decimal first = metric_number_normal(
        (struct decimal){.value = out_number_in(decimal, "value"),
                         .exponent = (int32_t)out_number_in(decimal, "exponent")});
    struct decimal second;

    if (!metric_number_parse(text, &second)) return false;
    second = metric_number_normal(second);
    return first.value == second.value && first.exponent == second.exponent;
}

/* As in a result file, 41% is 0.41. Returns NULL if the text is not a number. */
static json_t *metric_value(const char *text)
{
    char digits[NUMBER_SIZE];

    if (!text_ends(text, "%")) return metrics_decimal(text);
    (void)snprintf(digits, sizeof digits, "%.*s", (int)strlen(text) - 1, text);
    json_t *value = metrics_decimal(digits);

    if (value != NULL)
        (void)json_integer_set(json_object_get(value, "exponent"),
                               out_number_in(value, "exponent") - 2);
    return value;
}

/* Copy `size` characters without the spaces around them. False: they do not fit. */
static bool copy_trimmed(const char *text, size_t size, char *to, size_t capacity)
{
    for (; size > 0 && text[0] == ' '; size--) text++;
    while (size > 0 && text[size - 1] == ' ') size--;
    (void)snprintf(to, capacity, "%.*s", (int)size, text);
    return size < capacity;
}

/* Early feature levels allow only names that are path segments. If the nodes do not
 * respond, the check is left to them when the event is sent. */
static enum tally_err check_level(struct workflow_run *run, const char *option,
                                  const json_t *list)
{
    const char *name = NULL;
    uint32_t level = 0;

    JSON_EACH (list, metric)
        if (name == NULL && !event_segment_valid(out_text_in(metric, "name")))
            name = out_text_in(metric, "name");
    if (name == NULL || cluster_level(run->cluster, &level, NULL) != TALLY_OK ||
        level_has(level, FEATURE_FREE_METRIC_NAMES))
        return TALLY_OK;
    return context_failf(
        run->context, TALLY_E_INVALID,
        "--%s: the name '%s' needs feature level %d, and this ledger has level %u; use "
        "only a-z 0-9 . _ - (at most %d characters), or run 'tally cluster upgrade'",
        option, name, FEATURE_LEVEL(FEATURE_FREE_METRIC_NAMES), (unsigned)level,
        LIMIT_NAME_SIZE);
}

/* Appends the metric that starts at *at, and advances *at past it. */
static enum tally_err add_metric(const struct command_context *context, const char *option,
                                 const char **at, json_t *list)
{
    const char *text = *at, *equals = strchr(text, '=');
    const size_t leading = strspn(text, "0123456789");
    char name[LIMIT_METRIC_NAME_SIZE + 1], number[NUMBER_SIZE];

    /* In acc=0,93,f1=1 the second name would be "93,f1". */
    if (equals == NULL || equals == text || text[leading] == ',')
        return context_failf(
            context, TALLY_E_INVALID,
            "--%s=%.200s: the value must be NAME=VALUE[,...] with decimal points, such as "
            "accuracy=0.93",
            option, context_text(context, option));
    if (!copy_trimmed(text, (size_t)(equals - text), name, sizeof name) ||
        !event_text_printable(name))
        return context_failf(
            context, TALLY_E_INVALID,
            "--%s: the name of metric %zu must have 1 to %d printable ASCII characters", option,
            json_array_size(list) + 1, LIMIT_METRIC_NAME_SIZE);
    const size_t size = strcspn(equals + 1, ",");
    json_t *value =
        copy_trimmed(equals + 1, size, number, sizeof number) ? metric_value(number) : NULL;
    const char *word = number + strspn(number, "+-");

    if (text_word_in("nan inf infinity", word, strlen(word)))
        return context_failf(
            context, TALLY_E_INVALID,
            "--%s: %s is %s, and only finite numbers can be recorded; leave this metric out",
            option, name, number);
    if (value == NULL)
        return context_failf(
            context, TALLY_E_INVALID,
            "--%s: %s=%s: the value must be a number of at most %d significant "
            "digits, such as accuracy=0.93 or loss=1.5e-05",
            option, name, number, METRIC_DIGITS_MAX);
    *at = equals + 1 + size + (equals[1 + size] == ',' ? 1 : 0);
    return workflow_append(context, list,
                           json_pack("{s:s, s:o}", "name", name, "value", value));
}

enum tally_err metrics_parse(struct workflow_run *run, const char *option, const char *text,
                             struct json_t **ret_list)
{
    json_t *list = json_array();
    enum tally_err err = TALLY_OK;

    while (err == TALLY_OK && *text != '\0')
        err = add_metric(run->context, option, &text, list);
    if (err == TALLY_OK) err = check_level(run, option, list);
    if (err == TALLY_OK)
        *ret_list = list;
    else
        json_decref(list);
    return err;
}
