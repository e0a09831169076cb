/* Goal: the form for Excel keeps each value in every locale, and no text becomes a formula.
 * Method: a table of fields, and random texts that are read back as Excel reads a cell. */
#include <check.h>
#include <stdlib.h>
#include <string.h>

#include "auditor/report/csv.h"
#include "base/count.h"
#include "support/check_main.h"

enum { CELL_UNITS_MAX = 32767 };

/* Returns the content of the cell, with '?' for each code unit beyond ASCII. */
static const char *cell_of(enum csv_type type, const char *text)
{
    static char cell[2 * CELL_UNITS_MAX];
    char *file = NULL, *copy = strdup(text);
    size_t size = 0, length = 0;
    struct csv csv = {.out = open_memstream(&file, &size), .form = CSV_EXCEL};

    csv_put_field(&csv, type, copy);
    ck_assert_int_eq(fclose(csv.out), 0);
    ck_assert(size % 2 == 0 && file[0] == '"' && file[size - 2] == '"');
    for (size_t at = 2; at < size - 2 && length < sizeof cell - 1; at += 2) {
        cell[length++] = file[at + 1] == 0 && (file[at] & 0x80) == 0 ? file[at] : (char)'?';
        if (cell[length - 1] != '"') continue;
        at += 2;
        ck_assert(at < size - 2 && file[at] == '"');
    }
    cell[length] = '\0';
    free(copy);
    free(file);
    return cell;
}

static const struct {
    enum csv_type type;
    const char *text, *cell;
} cases[] = {
    {CSV_TEXT, "", ""},
    {CSV_TEXT, "production", "production"},
    {CSV_TEXT, "\uff1dx", "'?x"},
    {CSV_TEXT, " \uff0bx", "' ?x"},
    {CSV_TEXT, "\uff0d1", "'?1"},
    {CSV_TEXT, "x;\uff20y,\uff1dz", "x;'?y,'?z"},
    {CSV_TEXT, "\uff21x", "?x"},
    {CSV_TEXT, "model/m/version/1", "model/m/version/1"},
    {CSV_TEXT, "1.10", "=\"1.10\""},
    {CSV_TEXT, "3/4", "=\"3/4\""},
    {CSV_TEXT, "march/6", "=\"march/6\""},
    {CSV_TEXT, "3 März 5 pm", "=\"3 M?rz 5 pm\""},
    {CSV_TEXT, "007", "=\"007\""},
    {CSV_TEXT, "12e45", "=\"12e45\""},
    {CSV_TEXT, "True", "=\"True\""},
    {CSV_TEXT, "#N/A", "=\"#N/A\""},
    {CSV_TEXT, "=1+1", "'=1+1"},
    {CSV_TEXT, "1\"&A1&\"", "1\"&A1&\""},
    {CSV_TEXT, "a,=b;@c\n+d", "a,'=b;'@c\n'+d"},
    {CSV_TEXT, "a\tb", "a b"},
    {CSV_NUMBER, "", ""},
    {CSV_NUMBER, "120", "120"},
    {CSV_NUMBER, "1.234", "1234E-3"},
    {CSV_NUMBER, "2.5e+15", "25E+14"},
    {CSV_NUMBER, "1e-07", "1E-7"},
    {CSV_NUMBER, "1234567890123456", "=\"1234567890123456\""},
    {CSV_TIME, "", ""},
    {CSV_TIME, "2026-03-01T12:00:30.999Z", "2026-03-01 12:00:30"},
};

START_TEST(a_field_keeps_its_value)
{
    ck_assert_str_eq(cell_of(cases[_i].type, cases[_i].text), cases[_i].cell);
}
END_TEST

START_TEST(a_file_is_utf_16_with_tabs)
{
    static const char expected[] = "\xff\xfeh\0\t\0i\0\r\0\n\0\"\0\xe4\0\x3d\xd8\x00\xde\"\0";
    char *file = NULL, text[] = "ä\xf0\x9f\x98\x80";
    size_t size = 0;
    struct csv csv = {.out = open_memstream(&file, &size), .form = CSV_EXCEL};

    csv_put_mark(&csv);
    csv_put_heading(&csv, "h");
    csv_put_heading(&csv, "i");
    csv_end_line(&csv);
    csv_put_field(&csv, CSV_TEXT, text);
    ck_assert_int_eq(fclose(csv.out), 0);
    ck_assert_uint_eq(size, sizeof expected - 1);
    ck_assert_mem_eq(file, expected, size);
    free(file);
}
END_TEST

START_TEST(a_long_text_fits_its_cell_and_says_so)
{
    static const char *const parts[] = {"abcd", "1234", ",=,=", "\"\"\"\"", "\xf0\x9f\x98\x80"};
    static char text[4 * CELL_UNITS_MAX + 1];

    for (size_t i = 0; i < COUNT(parts); i++) {
        for (size_t at = 0; at < sizeof text - 1; at++) text[at] = parts[i][at % 4];
        const char *cell = cell_of(CSV_TEXT, text);

        ck_assert_uint_le(strlen(cell), CELL_UNITS_MAX);
        ck_assert_str_eq(cell + strlen(cell) - strlen(" [truncated]"), " [truncated]");
    }
}
END_TEST

START_TEST(the_only_formula_is_a_constant)
{
    static const char alphabet[] = "=+-@\" ,;\n\t1a&(";
    unsigned seed = 1;

    for (int round = 0; round < 5000; round++) {
        char text[8] = "";

        for (int i = rand_r(&seed) % 7; i >= 0; i--)
            text[i] = alphabet[(size_t)rand_r(&seed) % (sizeof alphabet - 1)];
        const char *cell = cell_of(CSV_TEXT, text);
        const char first = cell[strspn(cell, " ")];

        if (first == '\0' || strchr("=+-@", first) == NULL) continue;
        ck_assert_msg(strncmp(cell, "=\"", 2) == 0 &&
                          strchr(cell + 2, '"') == cell + strlen(cell) - 1,
                      "%s", cell);
    }
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("report_csv");
    TCase *all = tcase_create("all");

    tcase_add_loop_test(all, a_field_keeps_its_value, 0, COUNT(cases));
    tcase_add_test(all, a_file_is_utf_16_with_tabs);
    tcase_add_test(all, a_long_text_fits_its_cell_and_says_so);
    tcase_add_test(all, the_only_formula_is_a_constant);
    suite_add_tcase(suite, all);
    return check_main(suite);
}
