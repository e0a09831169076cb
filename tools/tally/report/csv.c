#include "report/csv.h"

#include <string.h>

#include "base/text/inert.h"

/* Spreadsheets evaluate a cell as a formula if it starts with one of these characters, even
 * after spaces. */
#define FORMULA_STARTS "=+-@"

static bool begins_with(const char *text, const char *skipped, const char *characters)
{
    const char first = text[strspn(text, skipped)];

    return first != '\0' && strchr(characters, first) != NULL;
}

void csv_put_field(FILE *out, size_t column, char *text)
{
    (void)inert_copy(text_bytes(text), true, text);
    (void)fputs(column == 0 ? "\"" : ",\"", out);
    if (begins_with(text, " ", FORMULA_STARTS "\n")) (void)fputc('\'', out);
    for (const char *c = text; *c != '\0'; c++) {
        if (*c == '"') (void)fputc('"', out);
        (void)fputc(*c, out);
        /* In many locales, a spreadsheet splits lines at semicolons. It then disregards the
         * quotation marks around a field, so that a cell can begin here. */
        if ((*c == ';' || *c == '\n') && begins_with(c + 1, " \"", FORMULA_STARTS))
            (void)fputc('\'', out);
    }
    (void)fputc('"', out);
}
