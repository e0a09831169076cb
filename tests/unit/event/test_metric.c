/* Goal: decimals are compared exactly, and thresholds are judged as documented. Method: seeded
 * random numbers against arithmetic on arrays of digits, and tables. */
#include <string.h>

#include "formats/event/threshold.h"
#include "support/check_main.h"

enum { SPREAD = 24, BAND = 64, DIGITS = 3 * BAND, ROUNDS = 20000 };

static uint64_t draw(uint64_t *seed)
{
    *seed = *seed * UINT64_C(6364136223846793005) + 1;
    return *seed ^ *seed >> 32;
}

/* A number whose exponent lies in the lowest, the middle or the highest band of an int32_t. No
 * carry crosses from one band to the next, so the oracle can put the bands side by side. */
struct sample {
    struct decimal number;
    uint32_t position; /* of its last digit in the oracle */
};

static struct sample sample_of(int64_t value, uint32_t band, uint32_t offset)
{
    static const int32_t starts[] = {INT32_MIN, -SPREAD / 2, INT32_MAX - SPREAD + 1};

    return (struct sample){{value, starts[band] + (int32_t)offset}, band * BAND + offset};
}

static struct sample draw_sample(uint64_t *seed, uint32_t usual_band)
{
    static const int64_t edges[] = {0,
                                    1,
                                    -1,
                                    10,
                                    -10,
                                    100,
                                    INT64_MAX,
                                    INT64_MIN,
                                    INT64_MAX - 1,
                                    INT64_C(1000000000000000000),
                                    INT64_C(999999999999999999)};
    const uint32_t band = draw(seed) % 4 == 0 ? (uint32_t)(draw(seed) % 3) : usual_band;
    const uint32_t spread = draw(seed) % 2 == 0 ? 3 : SPREAD;
    const uint32_t offset = (uint32_t)(draw(seed) % spread);
    const int64_t any = (int64_t)draw(seed);

    if (draw(seed) % 2 == 0)
        return sample_of(edges[draw(seed) % (sizeof edges / sizeof edges[0])], band, offset);
    return sample_of(any / (INT64_C(1) << draw(seed) % 63), band, offset);
}

/* The sign of a - b - c, by written subtraction. */
static int oracle(struct sample a, struct sample b, struct sample c)
{
    const struct sample terms[] = {a, b, c};
    int digits[DIGITS] = {0}, carry = 0;
    bool zero = true;

    for (size_t i = 0; i < 3; i++) {
        uint32_t at = terms[i].position;

        for (int64_t rest = terms[i].number.value; rest != 0; rest /= 10)
            digits[at++] += (int)(rest % 10) * (i == 0 ? 1 : -1);
    }
    for (size_t i = 0; i < DIGITS; i++) {
        const int sum = digits[i] + carry, digit = (sum % 10 + 10) % 10;

        carry = (sum - digit) / 10;
        zero = zero && digit == 0;
    }
    return carry < 0 ? -1 : !zero;
}

START_TEST(comparisons_are_exact)
{
    const struct sample zero = sample_of(0, 1, 0);
    uint32_t equal = 0;
    uint64_t seed = 34;

    for (uint32_t round = 0; round < ROUNDS; round++) {
        const struct sample a = draw_sample(&seed, round % 3),
                            b = draw_sample(&seed, round % 3);
        struct sample c = draw_sample(&seed, round % 3);
        const struct sample *low = a.position < b.position ? &a : &b;
        struct decimal exact;

        /* Put every other limit on the difference, or one unit beside it. */
        if (round % 2 == 0 && metric_difference(a.number, b.number, &exact) &&
            exact.exponent == low->number.exponent) {
            c = (struct sample){exact, low->position};
            if (oracle(a, b, c) != 0) ck_abort_msg("difference in round %u", round);
            c.number.value ^= (int64_t)(draw(&seed) % 2);
        }
        equal += oracle(a, b, c) == 0;
        if (metric_difference_compare(a.number, b.number, c.number) != oracle(a, b, c) ||
            metric_number_compare(a.number, b.number) != oracle(a, b, zero) ||
            metric_number_compare(a.number, metric_number_normal(a.number)) != 0)
            ck_abort_msg("comparison in round %u", round);
    }
    ck_assert_uint_gt(equal, ROUNDS / 20);
}
END_TEST

static struct decimal number(const char *text)
{
    struct decimal parsed;

    ck_assert_msg(metric_number_parse(text, &parsed), "%s", text);
    return parsed;
}

START_TEST(numbers_are_printed_as_written)
{
    static const char *const texts[] = {
        "0",     "0.00", "-12",    "1.0",     "1.00",
        "0.930", "1200", "1.2e21", "-1.5e-9", "0.016243636028391094",
        "5e-324"};
    char text[METRIC_NUMBER_SIZE];
    uint64_t seed = 1;

    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++)
        ck_assert_str_eq(metric_number_print(number(texts[i]), text), texts[i]);
    ck_assert_str_eq(metric_number_print((struct decimal){INT64_MIN, INT32_MAX}, text),
                     "-9.223372036854775808e2147483665");
    ck_assert_int_eq(metric_number_compare(number("1.0"), number("1.00")), 0);
    for (uint32_t round = 0; round < 2000; round++) {
        struct decimal any = draw_sample(&seed, 1).number;

        any = (struct decimal){any.value / 10, any.exponent % 300};
        ck_assert_int_eq(metric_number_compare(any, number(metric_number_print(any, text))), 0);
    }
}
END_TEST

static const struct metric measured[] = {{"auc", "", {80, -2}},  {"auc", "sex=f", {1, -1}},
                                         {"twice", "", {9, -1}}, {"twice", "", {1, -1}},
                                         {"tpr", "a", {3, -1}},  {"tpr", "b", {1, -1}},
                                         {"tpr", "", {9, 0}},    {"one", "a", {1, 0}},
                                         {"one", "a", {2, 0}},   {"loss", "", {-3, -1}}};
static const struct metric in_use[] = {
    {"auc", "", {7, -1}}, {"auc", "", {81, -2}}, {"loss", "", {-4, -1}}};

static const struct {
    const char *name, *group;
    enum threshold_kind kind;
    const char *limit, *miss; /* NULL: it is met */
} rows[] = {
    {"auc", "", THRESHOLD_AT_LEAST, "0.8", NULL},
    {"auc", "", THRESHOLD_AT_LEAST, "0.800000000000000001",
     "auc is 0.80, but must be at least 0.800000000000000001"},
    {"auc", "sex=f", THRESHOLD_AT_LEAST, "0.8",
     "auc for sex=f is 0.1, but must be at least 0.8"},
    {"AUC", "", THRESHOLD_AT_MOST, "1", "the result lacks the metric AUC"},
    {"one", "", THRESHOLD_AT_MOST, "9", "the result lacks the metric one"},
    {"twice", "", THRESHOLD_AT_LEAST, "0.5", "twice is 0.1, but must be at least 0.5"},
    {"twice", "", THRESHOLD_AT_MOST, "0.5", "twice is 0.9, but must be at most 0.5"},
    {"tpr", "", THRESHOLD_MAX_GAP, "0.2", NULL},
    {"tpr", "", THRESHOLD_MAX_GAP, "0.19",
     "tpr is 0.3 for a and 0.1 for b, but the gap may be at most 0.19"},
    {"one", "", THRESHOLD_MAX_GAP, "5",
     "the result lacks the metric one for two or more groups"},
    {"auc", "", THRESHOLD_MAX_DROP, "0.01", NULL}, /* with doubles, 0.81 - 0.80 > 0.01 */
    {"auc", "", THRESHOLD_MAX_DROP, "0",
     "auc is 0.80 against 0.81 for the version in use, but may drop by at most 0"},
    {"loss", "", THRESHOLD_MAX_RISE, "0.1", NULL},
    {"loss", "", THRESHOLD_MAX_RISE, "0.09",
     "loss is -0.3 against -0.4 for the version in use, but may rise by at most 0.09"},
    {"tpr", "", THRESHOLD_MAX_RISE, "99",
     "tpr is 9, but the version in use has no value to compare it with"},
};

START_TEST(thresholds_are_judged)
{
    const struct threshold threshold = {rows[_i].name, rows[_i].group, rows[_i].kind,
                                        number(rows[_i].limit)};
    const struct thresholds list = {1, &threshold};
    const struct metrics metrics = {.count = sizeof measured / sizeof measured[0],
                                    .items = measured};
    const struct metrics baseline = {.count = sizeof in_use / sizeof in_use[0],
                                     .items = in_use};
    struct threshold_miss miss;
    char text[THRESHOLD_TEXT_SIZE];

    ck_assert_ptr_null(thresholds_fault(&list));
    ck_assert_int_eq(thresholds_judge(&list, &metrics, &baseline, &miss) == THRESHOLD_MET,
                     rows[_i].miss == NULL);
    if (rows[_i].miss != NULL)
        ck_assert_str_eq(threshold_miss_text(&miss, text), rows[_i].miss);
    if (threshold_is_relative(threshold.kind))
        ck_assert_int_eq(thresholds_judge(&list, &metrics, NULL, NULL), THRESHOLD_MET);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("metric");
    TCase *all = tcase_create("all");

    tcase_add_test(all, comparisons_are_exact);
    tcase_add_test(all, numbers_are_printed_as_written);
    tcase_add_loop_test(all, thresholds_are_judged, 0, sizeof rows / sizeof rows[0]);
    suite_add_tcase(suite, all);
    return check_main(suite);
}
