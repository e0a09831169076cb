/* Excel splits a UTF-8 file at the list separator of the reader's locale, and a line "sep=,"
 * makes it ignore the byte order mark. It splits UTF-16LE at tabs in every locale, so the form
 * for Excel uses those. Quotation marks do not stop Excel from converting a value, so each type
 * of field has a spelling that no locale misreads. */
#include "auditor/report/csv.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/count.h"
#include "base/text/inert.h"
#include "base/text/text.h"

#define DIGITS    "0123456789"
#define TRUNCATED " [truncated]"

/* The limits of Excel. Texts are measured in UTF-16 code units. */
enum { CELL_UNITS_MAX = 32767, CONSTANT_UNITS_MAX = 255, NUMBER_DIGITS_MAX = 15 };

/* ---- encoding ---- */

static void put_unit(struct csv *csv, uint32_t unit)
{
    (void)fputc((int)(unit & 0xff), csv->out);
    (void)fputc((int)(unit >> 8), csv->out);
}

/* Writes valid UTF-8 in the encoding of the form. */
static void put_bytes(struct csv *csv, struct bytes text)
{
    if (csv->form == CSV_RFC_4180) {
        (void)fwrite(text.data, 1, text.size, csv->out);
        return;
    }
    while (text.size > 0) {
        const uint32_t character = inert_take(&text);

        if (character < 0x10000) {
            put_unit(csv, character);
        } else {
            put_unit(csv, 0xd800 + ((character - 0x10000) >> 10));
            put_unit(csv, 0xdc00 + (character & 0x3ff));
        }
    }
}

static void put(struct csv *csv, const char *text)
{
    put_bytes(csv, text_bytes(text));
}

/* ---- text ---- */

/* Spreadsheets evaluate a cell as a formula if it starts with one of these signs, even after
 * spaces. In East Asian locales, the full-width forms count too. */
static bool begins_formula(const char *text, const char *skipped)
{
    static const char *const signs[] = {
        "=", "+", "-", "@", "\xef\xbc\x9d", "\xef\xbc\x8b", "\xef\xbc\x8d", "\xef\xbc\xa0"};

    text += strspn(text, skipped);
    for (size_t i = 0; i < COUNT(signs); i++)
        if (text_begins(text, signs[i])) return true;
    return false;
}

/* A spreadsheet that expects another separator than the file has disregards the quotation marks
 * around a field. Could a formula then begin after this character? */
static bool precedes_formula(const struct csv *csv, const char *at)
{
    const char *separators = csv->form == CSV_EXCEL ? ",;\n" : ";\n";

    return strchr(separators, *at) != NULL && begins_formula(at + 1, " \"");
}

/* Writes the text for the inside of a quoted field. For Excel, it truncates a text that might
 * not fit into a cell together with an apostrophe and the mark of the truncation. */
static void put_escaped(struct csv *csv, const char *text)
{
    size_t units = 0;

    for (struct bytes rest = text_bytes(text); rest.size > 0;) {
        const char *at = (const char *)rest.data;
        const bool is_guarded = precedes_formula(csv, at);

        units += (inert_take(&rest) < 0x10000 ? 1U : 2U) + (is_guarded ? 1U : 0U);
        if (csv->form == CSV_EXCEL && units >= CELL_UNITS_MAX - strlen(TRUNCATED)) {
            put(csv, TRUNCATED);
            return;
        }
        if (*at == '"') put(csv, "\"");
        put_bytes(csv, bytes_of(at, (size_t)((const char *)rest.data - at)));
        if (is_guarded) put(csv, "'");
    }
}

/* Counts the words that have an ASCII letter. */
static size_t count_words(const char *text)
{
    size_t count = 0;
    bool in_word = false;

    for (const char *c = text; *c != '\0'; c++) {
        const bool is_letter = (*c >= 'a' && *c <= 'z') || (*c >= 'A' && *c <= 'Z');

        if (is_letter && !in_word) count++;
        if ((unsigned char)*c < 0x80) in_word = is_letter;
    }
    return count;
}

/* Might Excel read the text as a number, a date, a truth value or an error? Any word can be a
 * month or a currency in some locale, and a second word can be "pm". */
static bool may_be_converted(const char *text)
{
    static const char *const truth_values[] = {"true",      "false", "wahr",  "falsch",
                                               "vrai",      "faux",  "vero",  "falso",
                                               "verdadero", "waar",  "onwaar"};

    if (strpbrk(text, "\";\n") != NULL) return false;
    for (size_t i = 0; i < COUNT(truth_values); i++)
        if (strcasecmp(text, truth_values[i]) == 0) return true;
    return (text[0] == '#' || strpbrk(text, DIGITS) != NULL) && count_words(text) <= 2;
}

/* A text that Excel might convert becomes the constant ="TEXT", whose value is exactly that
 * text. It has no quotation mark, so it cannot end the constant. Its length may double, because
 * an apostrophe can follow each comma. */
static void put_text(struct csv *csv, const char *text)
{
    const bool is_formula = begins_formula(text, " ") || text[strspn(text, " ")] == '\n';
    const bool is_converted = csv->form == CSV_EXCEL && may_be_converted(text);

    if (is_converted && !is_formula && strlen(text) <= CONSTANT_UNITS_MAX / 2) {
        put(csv, "=\"\"");
        put_escaped(csv, text);
        put(csv, "\"\"");
        return;
    }
    if (is_formula || is_converted) put(csv, "'");
    put_escaped(csv, text);
}

/* ---- numbers and times for Excel ---- */

/* A point separates thousands in many locales, so 1.25 is written as 125E-2. Returns false,
 * without writing, if Excel cannot hold the number. */
static bool put_number(struct csv *csv, const char *text)
{
    const size_t whole = strspn(text, DIGITS);
    const char *fraction = text + whole + (text[whole] == '.' ? 1 : 0);
    const size_t decimals = strspn(fraction, DIGITS);
    const char *rest = fraction + decimals;
    char suffix[32];

    if (whole == 0 || whole + decimals > NUMBER_DIGITS_MAX) return false;
    const long exponent = (*rest == 'e' ? strtol(rest + 1, NULL, 10) : 0) - (long)decimals;

    put_bytes(csv, bytes_of(text, whole));
    put_bytes(csv, bytes_of(fraction, decimals));
    (void)snprintf(suffix, sizeof suffix, "E%+ld", exponent);
    if (exponent != 0) put(csv, suffix);
    return true;
}

/* Every locale reads "2026-03-01 12:00:00" as a time, but not with a fraction or a zone.
 * Returns false, without writing, if the text has another form. */
static bool put_time(struct csv *csv, const char *text)
{
    char time[sizeof "2026-03-01 12:00:00"];

    if (strlen(text) < sizeof time - 1 || text[strlen("2026")] != '-') return false;
    (void)snprintf(time, sizeof time, "%.10s %.8s", text, text + strlen("2026-03-01T"));
    put(csv, time);
    return true;
}

/* ---- lines ---- */

static void begin_field(struct csv *csv)
{
    if (csv->fields_count++ > 0) put(csv, csv->form == CSV_EXCEL ? "\t" : ",");
}

void csv_put_mark(struct csv *csv)
{
    put(csv, "\xef\xbb\xbf");
}

void csv_put_heading(struct csv *csv, const char *name)
{
    begin_field(csv);
    put(csv, name);
}

void csv_put_field(struct csv *csv, enum csv_type type, char *text)
{
    bool is_written = false;

    (void)inert_copy(text_bytes(text), true, text);
    begin_field(csv);
    put(csv, "\"");
    if (csv->form == CSV_EXCEL && type == CSV_NUMBER) is_written = put_number(csv, text);
    if (csv->form == CSV_EXCEL && type == CSV_TIME) is_written = put_time(csv, text);
    if (!is_written) put_text(csv, text);
    put(csv, "\"");
}

void csv_end_line(struct csv *csv)
{
    put(csv, "\r\n");
    csv->fields_count = 0;
}
