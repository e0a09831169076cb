/* metric - Measured values and their exact decimal arithmetic.
 *
 * A number is an integer times a power of ten, like Decimal in proto/event.proto. Comparisons
 * are exact for every such number and use no floating point. threshold.h compares metrics with
 * limits. Pure and thread-safe. */
#ifndef EVENT_METRIC_H
#define EVENT_METRIC_H

#include <stdbool.h>
#include <stdint.h>

/* value * 10^exponent */
struct decimal {
    int64_t value;
    int32_t exponent;
};

enum {
    METRIC_DIGITS_MAX = 18,    /* significant digits in a text; a double needs 17 */
    METRIC_EXPONENT_MAX = 400, /* after the "e" in a text; doubles reach 5e-324 */
    METRIC_NUMBER_SIZE = 48,   /* of a printed number, with its NUL */
};

/* Parse "0.93", "-12" or "1.5e-05", and keep the digits as they were written. Returns false if
 * the text is not such a number or exceeds the limits above. */
bool metric_number_parse(const char *text, struct decimal *ret_number);
/* Print all digits of a number: "0.930", "1200", "1.2e21". Returns `ret_text`. */
const char *metric_number_print(struct decimal number, char ret_text[METRIC_NUMBER_SIZE]);
/* The same number without trailing zeros, so that equal numbers have equal members. */
struct decimal metric_number_normal(struct decimal number);
/* The sign of a - b: -1, 0 or 1. */
int metric_number_compare(struct decimal a, struct decimal b);
/* The sign of (a - b) - limit. */
int metric_difference_compare(struct decimal a, struct decimal b, struct decimal limit);
/* Compute a - b. Returns false if the exact result does not fit a struct decimal. */
bool metric_difference(struct decimal a, struct decimal b, struct decimal *ret_difference);

/* The texts are borrowed, and are never NULL. */
struct metric {
    const char *name;
    const char *group; /* such as "sex=female"; "": the overall value */
    struct decimal value;
};
/* In the order of their event. A name and group may occur more than once. */
struct metrics {
    uint32_t count;
    const struct metric *items;
    uint64_t samples; /* that the values were measured on; 0 if unknown */
    bool exact_names; /* they are judged below feature level 5; see metrics_name() */
};
#define METRIC_SAMPLES_MAX UINT64_C(1000000000000000)

/* The name of the metric that a threshold means by `name`. That is `name` itself, except that
 * "acc" means "acc,none" of lm-evaluation-harness if the list has no other "acc", with or
 * without a filter. The result borrows from an argument. */
const char *metrics_name(const struct metrics *metrics, const char *name);
/* The first metric with this group and the name of metrics_name(), or NULL. */
const struct metric *metrics_find(const struct metrics *metrics, const char *name,
                                  const char *group);

/* Result and MonitoringOutcome of proto/event.proto: nobody typed a verdict. */
enum { METRIC_MEASURED = 4 };

#endif
