/* Goal: times as programs and people write them have one reading. Method: known answers, and
 * texts that are none. */
#include <check.h>

#include "base/text/moment.h"
#include "support/check_main.h"

#define NOON UINT64_C(1801396800000)

START_TEST(known)
{
    static const struct {
        const char *text;
        uint64_t ms;
    } rows[] = {
        {"2027-01-31", NOON - 12 * 3600000},
        {"2027-01-31 12:00", NOON},
        {"2027-01-31T12:00:00Z", NOON},
        {"2027-01-31T12:00:00.000Z", NOON},               /* JavaScript */
        {"2027-01-31T12:00:00.250113+00:00", NOON + 250}, /* Python */
        {"2027-01-31T12:00:00.123456789Z", NOON + 123},   /* Go */
        {"2027-01-31T12:00:00.5", NOON + 500},
        {"2027-01-31 13:00:00 +0100", NOON}, /* git */
        {"2027-01-31 12:00:00 UTC", NOON},
        {"2027-01-31T06:30-05:30", NOON},
    };

    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        uint64_t ms = 0;

        ck_assert_msg(moment_parse(rows[i].text, &ms), "%s", rows[i].text);
        ck_assert_msg(ms == rows[i].ms, "%s: %llu", rows[i].text, (unsigned long long)ms);
    }
}
END_TEST

START_TEST(none)
{
    static const char *const texts[] = {
        "",
        "2027",
        "31.01.2027",
        "01/02/2027",
        "2027-02-30",
        "2027-13-01",
        "2027-01-31T",
        "2027-01-31T12:00:00.Z",
        "2027-01-31T12:00 CET",
        "2027-01-31T12:00Zx",
        "2027-01-31T12:00 ",
        "2027-01-31T24:01",
    };

    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++) {
        uint64_t ms = 7;

        ck_assert_msg(!moment_parse(texts[i], &ms), "'%s'", texts[i]);
        ck_assert_uint_eq(ms, 7);
    }
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("moment");
    TCase *all = tcase_create("all");

    tcase_add_test(all, known);
    tcase_add_test(all, none);
    suite_add_tcase(suite, all);
    return check_main(suite);
}
