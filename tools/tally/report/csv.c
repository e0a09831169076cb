#include "report/csv.h"

#include <string.h>

/* U+0080 to U+009F are two bytes in UTF-8. */
bool report_is_control(const char *text)
{
    const unsigned char first = (unsigned char)text[0], second = (unsigned char)text[1];

    return first < 0x20 || first == 0x7f || (first == 0xc2 && second >= 0x80 && second < 0xa0);
}

/* Spreadsheets evaluate a field as a formula if it starts with one of these characters, even
 * after spaces. */
static bool is_formula(const char *text)
{
    const char *first = text + strspn(text, " ");

    return *first != '\0' && (report_is_control(first) || strchr("=+-@", *first) != NULL);
}

/* In many locales, a spreadsheet splits lines at semicolons. It then disregards the quotation
 * marks around a field, so that a cell can begin after this character. */
static bool precedes_formula(const char *c)
{
    if (strchr(";\t\r\n", *c) == NULL) return false;
    const char *first = c + 1 + strspn(c + 1, " \"");

    return *first != '\0' && strchr("=+-@", *first) != NULL;
}

void report_csv_field(FILE *out, const char *text)
{
    (void)fputc('"', out);
    if (is_formula(text)) (void)fputc('\'', out);
    for (const char *c = text; *c != '\0'; c++) {
        if (*c == '"') (void)fputc('"', out);
        (void)fputc(*c, out);
        if (precedes_formula(c)) (void)fputc('\'', out);
    }
    (void)fputc('"', out);
}
