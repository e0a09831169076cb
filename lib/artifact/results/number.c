/* Parses numbers as tools and spreadsheets write them. Nothing here depends on the locale. */
#include <stdio.h>
#include <stdlib.h>

#include "artifact/results/reader.h"

enum { DIGITS_EXACT = 18, DIGITS_MAX = 60, EXPONENT_DIGITS_MAX = 4 };

static const char decimal_digits[] = "0123456789";

/* The number is digits * 10^exponent. */
struct scientific {
    char digits[DIGITS_MAX + 1];
    int count, exponent;
};

static double double_of(const struct scientific *number)
{
    char text[NUMBER_TEXT_SIZE];

    (void)snprintf(text, sizeof text, "%se%d", number->digits, number->exponent);
    return strtod(text, NULL);
}

/* Rounds a double to `count` significant digits. Infinity has no digits. */
static struct scientific round_double(double value, int count)
{
    struct scientific number = {0};
    char text[NUMBER_TEXT_SIZE];
    const char *at = text;

    (void)snprintf(text, sizeof text, "%.*e", count - 1, value);
    for (; *at != 'e' && *at != '\0'; at++)
        if (*at >= '0' && *at <= '9') number.digits[number.count++] = *at;
    if (*at == 'e') number.exponent = (int)strtol(at + 1, NULL, 10) - (count - 1);
    return number;
}

/* numpy.savetxt() writes 0.93 as 9.300000000000000488e-01, which has more digits than a metric.
 * If the digits are those of a double, use the shortest text of the same double. */
static void shorten(struct scientific *number)
{
    const double value = double_of(number);
    const struct scientific again = round_double(value, number->count);

    if (strcmp(again.digits, number->digits) != 0 || again.exponent != number->exponent) return;
    for (int count = 1; count < DIGITS_EXACT; count++) {
        *number = round_double(value, count);
        const double parsed = double_of(number);

        if (parsed <= value && parsed >= value) return;
    }
}

/* Parses an unsigned number and returns the text after it, or NULL. */
static const char *scan(const char *at, struct scientific *number)
{
    bool fraction = false, any = false;

    for (; (*at >= '0' && *at <= '9') || (*at == '.' && !fraction); at++) {
        if (*at == '.') {
            fraction = true;
            continue;
        }
        any = true;
        number->exponent -= fraction ? 1 : 0;
        if (number->count == DIGITS_MAX) return NULL;
        if (number->count > 0 || *at != '0') number->digits[number->count++] = *at;
    }
    if (!any) return NULL;
    if (*at != 'e' && *at != 'E') return at;
    const char *power = at + (at[1] == '-' || at[1] == '+' ? 2 : 1);
    const size_t size = strspn(power, decimal_digits);

    if (size == 0 || size > EXPONENT_DIGITS_MAX) return NULL;
    number->exponent += (int)strtol(at + 1, NULL, 10);
    return power + size;
}

bool number_parse(const char *written, enum results_number *ret_kind,
                  char ret_number[NUMBER_TEXT_SIZE])
{
    const char *at = written + strspn(written, " ");
    const bool minus_sign = strncmp(at, "\xe2\x88\x92", 3) == 0; /* U+2212 */
    const bool minus = minus_sign || *at == '-';
    struct scientific number = {0};

    if (strlen(written) >= NUMBER_TEXT_SIZE) return false;
    memcpy(ret_number, written, strlen(written) + 1);
    *ret_kind = RESULTS_MISSING;
    if (*at == '\0' || reader_word_in("n/a na #n/a <na> null none -", at)) return true;
    at += minus_sign ? 3 : minus || *at == '+' ? 1 : 0;
    *ret_kind = RESULTS_NOT_FINITE;
    if (reader_word_in("nan inf infinity #div/0! #num! \xe2\x88\x9e", at)) return true;
    at = scan(at, &number);
    if (at == NULL) return false;
    at += strspn(at, " ");
    const bool percent = *at == '%';

    if (at[percent ? 1 : 0] != '\0') return false;
    if (number.count > DIGITS_EXACT) shorten(&number);
    *ret_kind = RESULTS_FINITE;
    /* Trailing zeros depend on how the file was saved, and do not change the value. */
    for (; number.count > 0 && number.digits[number.count - 1] == '0'; number.exponent++)
        number.digits[--number.count] = '\0';
    number.exponent -= percent ? 2 : 0;
    for (; number.exponent > 0 && number.count + number.exponent <= DIGITS_EXACT;
         number.exponent--)
        number.digits[number.count++] = '0';
    if (number.digits[0] == '\0' || number.digits[0] == '0')
        (void)snprintf(ret_number, NUMBER_TEXT_SIZE, "0");
    else
        (void)snprintf(ret_number, NUMBER_TEXT_SIZE, "%s%se%d", minus ? "-" : "", number.digits,
                       number.exponent);
    return true;
}
