#include "formats/event/metric.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/text/decimal.h"

/* ---- text ---- */

/* Parses the exponent of e21, e+21 or e-03; `text` starts after the "e". */
static bool parse_power(const char *text, int64_t *ret_power)
{
    const bool down = *text == '-';
    uint64_t power = 0;

    if (down || *text == '+') text++;
    while (text[0] == '0' && text[1] != '\0') text++;
    if (!decimal_parse(text, strlen(text), METRIC_EXPONENT_MAX, &power)) return false;
    *ret_power = down ? -(int64_t)power : (int64_t)power;
    return true;
}

bool metric_number_parse(const char *text, struct decimal *ret_number)
{
    const bool minus = *text == '-';
    const char *first = text + (minus ? 1 : 0), *at = first;
    int64_t value = 0, exponent = 0, power = 0;
    size_t digits = 0;
    bool fraction = false;

    for (; *at != '\0' && *at != 'e' && *at != 'E'; at++) {
        if (*at == '.' && !fraction && at > first) {
            fraction = true;
            continue;
        }
        if (*at < '0' || *at > '9' || (digits == METRIC_DIGITS_MAX && *at != '0')) return false;
        exponent -= fraction ? 1 : 0;
        if (digits == METRIC_DIGITS_MAX) { /* further zeros move into the exponent */
            exponent++;
            continue;
        }
        value = value * 10 + (*at - '0');
        digits += value > 0 ? 1 : 0;
    }
    if (at == first || at[-1] == '.' || (*at != '\0' && !parse_power(at + 1, &power)))
        return false;
    exponent += power;
    if (exponent < INT32_MIN || exponent > INT32_MAX) return false;
    *ret_number = (struct decimal){minus ? -value : value, (int32_t)exponent};
    return true;
}

const char *metric_number_print(struct decimal number, char ret_text[METRIC_NUMBER_SIZE])
{
    static const char zeros[] = "000000";
    const int zeros_max = (int)sizeof zeros - 1;
    const char *sign = number.value < 0 ? "-" : "";
    char digits[DECIMAL_TEXT_MAX + 1] = "";
    const int count = (int)decimal_format(
        number.value < 0 ? 0 - (uint64_t)number.value : (uint64_t)number.value, digits);
    const int64_t point = (int64_t)count + number.exponent; /* digits before the point */
    int size;

    if (number.exponent >= 0 && number.exponent <= zeros_max)
        size = snprintf(ret_text, METRIC_NUMBER_SIZE, "%s%s%.*s", sign, digits,
                        number.value == 0 ? 0 : (int)number.exponent, zeros);
    else if (number.exponent < 0 && point > 0)
        size = snprintf(ret_text, METRIC_NUMBER_SIZE, "%s%.*s.%s", sign, (int)point, digits,
                        digits + point);
    else if (number.exponent < 0 && -point <= zeros_max)
        size = snprintf(ret_text, METRIC_NUMBER_SIZE, "%s0.%.*s%s", sign, (int)-point, zeros,
                        digits);
    else
        size = snprintf(ret_text, METRIC_NUMBER_SIZE, "%s%c%s%se%" PRId64, sign, digits[0],
                        count > 1 ? "." : "", digits + 1, point - 1);
    return size < METRIC_NUMBER_SIZE ? ret_text : "?";
}

/* ---- arithmetic ---- */

struct decimal metric_number_normal(struct decimal number)
{
    if (number.value == 0) return (struct decimal){0, 0};
    for (; number.value % 10 == 0 && number.exponent < INT32_MAX; number.exponent++)
        number.value /= 10;
    return number;
}

__extension__ typedef __int128 wide;

struct term {
    wide value;
    int64_t exponent;
};

static void order(struct term *high, struct term *low)
{
    const struct term first = *high;

    if (first.exponent >= low->exponent) return;
    *high = *low;
    *low = first;
}

/* Compute a - b - c, beginning with the term of the largest exponent. A partial sum above 2^64
 * outweighs the other terms, which are at most 2^63 each. The function then returns false, and
 * only the sign of *ret_sum is right. */
static bool subtract(struct decimal a, struct decimal b, struct decimal c, struct term *ret_sum)
{
    const wide decisive = (wide)1 << 64;
    struct term terms[] = {
        {a.value, a.exponent}, {-(wide)b.value, b.exponent}, {-(wide)c.value, c.exponent}};

    order(&terms[0], &terms[1]);
    order(&terms[1], &terms[2]);
    order(&terms[0], &terms[1]);
    *ret_sum = terms[0];
    for (size_t i = 1; i < 3; i++) {
        if (terms[i].value == 0) continue;
        for (; ret_sum->value != 0 && ret_sum->exponent > terms[i].exponent;
             ret_sum->exponent--) {
            if (ret_sum->value > decisive || ret_sum->value < -decisive) return false;
            ret_sum->value *= 10;
        }
        *ret_sum = (struct term){ret_sum->value + terms[i].value, terms[i].exponent};
    }
    return true;
}

int metric_difference_compare(struct decimal a, struct decimal b, struct decimal limit)
{
    struct term sum;

    (void)subtract(a, b, limit, &sum);
    return (sum.value > 0) - (sum.value < 0);
}

int metric_number_compare(struct decimal a, struct decimal b)
{
    return metric_difference_compare(a, b, (struct decimal){0, 0});
}

bool metric_difference(struct decimal a, struct decimal b, struct decimal *ret_difference)
{
    struct term sum;

    if (!subtract(a, b, (struct decimal){0, 0}, &sum) || sum.value > INT64_MAX ||
        sum.value < INT64_MIN)
        return false;
    *ret_difference =
        (struct decimal){(int64_t)sum.value, sum.value == 0 ? 0 : (int32_t)sum.exponent};
    return true;
}

const char *metrics_name(const struct metrics *metrics, const char *name)
{
    const size_t size = strlen(name);
    const char *found = name;

    for (uint32_t i = 0; i < metrics->count && !metrics->exact_names; i++) {
        const char *other = metrics->items[i].name;

        if (strncmp(other, name, size) != 0 || (other[size] != '\0' && other[size] != ','))
            continue;
        if (strcmp(other + size, ",none") != 0) return name;
        found = other;
    }
    return found;
}

const struct metric *metrics_find(const struct metrics *metrics, const char *name,
                                  const char *group)
{
    const char *recorded = metrics_name(metrics, name);

    for (uint32_t i = 0; i < metrics->count; i++)
        if (strcmp(metrics->items[i].name, recorded) == 0 &&
            strcmp(metrics->items[i].group, group) == 0)
            return &metrics->items[i];
    return NULL;
}
