/* Nothing is buffered: the widths of a table's columns are given, so plain text wraps each cell
 * as it comes, and the memory does not grow with the number of rows. */
#include "auditor/report/statement/sheet.h"

#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "auditor/evidence/page/html.h"
#include "base/text/inert.h"

enum { TEXT_WIDTH = 100, GAP = 2 }; /* in characters */

/* ---- plain text ---- */

static bool continues_character(char c)
{
    return ((unsigned char)c & 0xc0) == 0x80;
}

static const char *terminal_text(struct sheet *sheet, const char *untrusted)
{
    char *text = region_strdup(sheet->region, untrusted == NULL ? "" : untrusted);

    (void)inert_copy(text_bytes(text), true, text);
    return text;
}

struct line {
    const char *text;
    int size, width; /* in bytes, and in characters */
};

/* Cuts the next line from *rest. A word is never split, so that it can be copied. */
static struct line take_line(const char **rest, int width_max)
{
    const char *text = *rest;
    struct line line = {.text = text};

    for (int size = 0, width = 0;; width += continues_character(text[size++]) ? 0 : 1) {
        if (text[size] != ' ' && text[size] != '\n' && text[size] != '\0') continue;
        if (width > width_max && line.size > 0) break;
        line.size = size;
        line.width = width;
        if (text[size] != ' ') break;
    }
    *rest = text + line.size + (text[line.size] == '\0' ? 0 : 1);
    return line;
}

static void put_wrapped(struct sheet *sheet, const char *first, const char *untrusted)
{
    const int indent = (int)strlen(first);

    for (const char *rest = terminal_text(sheet, untrusted); *rest != '\0'; first = "") {
        const struct line line = take_line(&rest, TEXT_WIDTH - indent);

        (void)fprintf(sheet->out, "%-*s%.*s\n", indent, first, line.size, line.text);
    }
}

static void put_text_row(struct sheet *sheet, const char *const cells[SHEET_COLUMNS_MAX])
{
    const char *rests[SHEET_COLUMNS_MAX];

    for (size_t i = 0; i < SHEET_COLUMNS_MAX; i++) rests[i] = terminal_text(sheet, cells[i]);
    for (bool has_more = true; has_more; (void)fputc('\n', sheet->out)) {
        int at = 0, start = GAP;

        has_more = false;
        for (size_t i = 0; sheet->columns[i].width > 0; i++) {
            const int width = (int)sheet->columns[i].width * TEXT_WIDTH / 100 - GAP;
            const struct line line = take_line(&rests[i], width);
            const int from = sheet->columns[i].is_number ? start + width - line.width : start;
            const int spaces = from > at ? from - at : GAP;

            if (line.size > 0) {
                (void)fprintf(sheet->out, "%*s%.*s", spaces, "", line.size, line.text);
                at += spaces + line.width;
            }
            has_more |= *rests[i] != '\0';
            start += width + GAP;
        }
    }
}

/* ---- HTML ---- */

static const char style[] =
    "*{box-sizing:border-box}\n"
    "html{background:#fff;color:#1a1d21;color-scheme:light;"
    "font:10.5pt/1.38 'Helvetica Neue',Helvetica,Arial,'Liberation Sans',sans-serif}\n"
    "body{margin:0;overflow-wrap:break-word}\n"
    "main,.appendix{margin:0 auto;padding:2em 1.5em;max-width:54em}\n"
    ".appendix{max-width:84em;page:appendix}\n"
    "h1{font-size:2em;line-height:1.15;margin:0 0 .25em}\n"
    "h2{font-size:1.2em;margin:1.5em 0 .5em;padding-bottom:.2em;border-bottom:1.2pt solid}\n"
    "h3{font-size:1em;margin:1.1em 0 .3em}\n"
    "h2,h3,thead{break-after:avoid}\n"
    "p{margin:.45em 0}\n"
    ".subtitle{font-size:1.25em;margin:0 0 .15em}\n"
    ".alert{font-size:1.1em;font-weight:bold;color:#8c1a11;border:1.5pt solid;"
    "padding:.45em .7em;margin:.7em 0}\n"
    ".note,small,.muted{color:#50565e}\n"
    ".note{font-size:.9em}\n"
    ".item{display:list-item;margin:.3em 0 .3em 1.2em;break-inside:avoid}\n"
    "table{width:100%;table-layout:fixed;border-collapse:collapse;margin:.7em 0 .4em}\n"
    ".appendix table{font-size:.84em}\n"
    "tr,main table{break-inside:avoid}\n"
    "th,td{text-align:left;vertical-align:top;padding:.26em .8em .26em 0;"
    "border-bottom:.5pt solid #c9cdd2}\n"
    "thead th{font-size:.88em;vertical-align:bottom;border-bottom:.8pt solid #1a1d21}\n"
    "small{display:block;font-size:.88em;font-weight:normal}\n"
    ".number{text-align:right;padding-right:1.4em;font-variant-numeric:tabular-nums}\n"
    ".marked>:first-child,.marked .number{color:#8c1a11;font-weight:bold}\n"
    ".sum{font-weight:bold}\n"
    ".signature{break-inside:avoid}\n"
    ".lines{display:grid;grid-template-columns:1fr 1fr;gap:0 2.5em}\n"
    ".lines div{margin-top:3.2em;padding-top:.2em;border-top:.6pt solid;font-size:.88em}\n"
    "@media print{html{font-size:9pt}main,.appendix{padding:0;max-width:none}}\n"
    "@page appendix{size:A4 landscape;margin:14mm 14mm 16mm}\n";

#define MARGIN_FONT "font:7.5pt Helvetica,Arial,sans-serif;color:#50565e"

static void put_cell(struct sheet *sheet, const char *tag, bool is_number, const char *text)
{
    char *line = region_strdup(sheet->region, text == NULL ? "" : text);

    (void)fprintf(sheet->out, "<%s%s>", tag, is_number ? " class=\"number\"" : "");
    for (bool is_first = true; line != NULL; is_first = false) {
        char *end = strchr(line, '\n');

        if (end != NULL) *end++ = '\0';
        if (is_first)
            html_text(sheet->out, line);
        else if (line[0] != '\0')
            html_between(sheet->out, "<small>", line, "</small>");
        line = end;
    }
    (void)fprintf(sheet->out, "</%s>", tag);
}

/* ---- both forms ---- */

void sheet_begin(struct sheet *sheet, const char *title, const char *footer)
{
    if (!sheet->is_html) return;
    (void)fputs("<!DOCTYPE html>\n<html lang=\"en\">\n<head>\n<meta charset=\"utf-8\">\n"
                "<meta http-equiv=\"Content-Security-Policy\" "
                "content=\"default-src 'none'; style-src 'unsafe-inline'\">\n"
                "<meta name=\"viewport\" content=\"width=device-width, initial-scale=1\">\n"
                "<title>",
                sheet->out);
    html_text(sheet->out, title);
    (void)fprintf(sheet->out,
                  "</title>\n<style>\n@page{size:A4;margin:17mm 18mm 18mm;"
                  "@bottom-left{content:'%s';" MARGIN_FONT "}"
                  "@bottom-right{content:'Page ' counter(page) ' of ' counter(pages);"
                  "white-space:nowrap;" MARGIN_FONT "}}\n%s</style>\n</head>\n<body>\n<main>\n",
                  footer, style);
}

void sheet_end(struct sheet *sheet)
{
    if (!sheet->is_html) return;
    (void)fprintf(sheet->out, "</%s>\n</body>\n</html>\n", sheet->in_appendix ? "div" : "main");
}

void sheet_put(struct sheet *sheet, enum sheet_style style_of_text, const char *format, ...)
{
    static const struct {
        const char *open, *close; /* HTML */
        const char *above, *indent;
    } forms[] = {
        [SHEET_TITLE] = {"<h1>", "</h1>", "", ""},
        [SHEET_SUBTITLE] = {"<p class=\"subtitle\">", "</p>", "", ""},
        [SHEET_ALERT] = {"<p class=\"alert\">", "</p>", "", "! "},
        [SHEET_SECTION] = {"<h2>", "</h2>", "\n", ""},
        [SHEET_APPENDIX] = {"<h2>", "</h2>", "\n", ""},
        [SHEET_CAPTION] = {"<h3>", "</h3>", "\n", "  "},
        [SHEET_TEXT] = {"<p>", "</p>", "", "  "},
        [SHEET_NOTE] = {"<p class=\"note\">", "</p>", "", "  "},
        [SHEET_ITEM] = {"<p class=\"item\">", "</p>", "", "  - "},
    };
    va_list arguments;
    char *text = NULL;

    va_start(arguments, format);
    ALLOCATED(vasprintf(&text, format, arguments) >= 0);
    va_end(arguments);
    if (sheet->is_html) {
        if (style_of_text == SHEET_APPENDIX && !sheet->in_appendix)
            (void)fputs("</main>\n<div class=\"appendix\">\n", sheet->out);
        (void)fputs(forms[style_of_text].open, sheet->out);
        html_text(sheet->out, text);
        (void)fprintf(sheet->out, "%s\n", forms[style_of_text].close);
    } else {
        (void)fputs(forms[style_of_text].above, sheet->out);
        put_wrapped(sheet, forms[style_of_text].indent, text);
    }
    sheet->in_appendix |= style_of_text == SHEET_APPENDIX;
    free(text);
    region_reset(sheet->region);
}

void sheet_table(struct sheet *sheet, const struct sheet_column *columns)
{
    const char *headings[SHEET_COLUMNS_MAX] = {NULL};

    sheet->columns = columns;
    for (size_t i = 0; columns[i].width > 0; i++) headings[i] = columns[i].heading;
    if (!sheet->is_html) {
        if (headings[0] != NULL) put_text_row(sheet, headings);
        return;
    }
    (void)fputs("<table>\n<colgroup>", sheet->out);
    for (size_t i = 0; columns[i].width > 0; i++)
        (void)fprintf(sheet->out, "<col style=\"width:%u%%\">", columns[i].width);
    (void)fputs(headings[0] == NULL ? "</colgroup>\n" : "</colgroup>\n<thead><tr>", sheet->out);
    for (size_t i = 0; headings[0] != NULL && columns[i].width > 0; i++)
        put_cell(sheet, "th", columns[i].is_number, headings[i]);
    (void)fputs(headings[0] == NULL ? "<tbody>\n" : "</tr></thead>\n<tbody>\n", sheet->out);
}

void sheet_row(struct sheet *sheet, enum sheet_emphasis emphasis,
               const char *const cells[SHEET_COLUMNS_MAX])
{
    static const char *const tags[] = {[SHEET_PLAIN] = "<tr>",
                                       [SHEET_MUTED] = "<tr class=\"muted\">",
                                       [SHEET_MARKED] = "<tr class=\"marked\">",
                                       [SHEET_SUM] = "<tr class=\"sum\">"};
    const struct sheet_column *columns = sheet->columns;

    if (sheet->is_html) {
        (void)fputs(tags[emphasis], sheet->out);
        for (size_t i = 0; columns[i].width > 0; i++)
            put_cell(sheet, i == 0 && columns[0].heading == NULL ? "th" : "td",
                     columns[i].is_number, cells[i]);
        (void)fputs("</tr>\n", sheet->out);
    } else {
        put_text_row(sheet, cells);
    }
    region_reset(sheet->region);
}

void sheet_table_end(struct sheet *sheet)
{
    if (sheet->is_html) (void)fputs("</tbody>\n</table>\n", sheet->out);
    sheet->columns = NULL;
}

void sheet_signature(struct sheet *sheet, const char *heading, const char *declaration)
{
    if (!sheet->is_html) return;
    (void)fputs("<section class=\"signature\">\n", sheet->out);
    sheet_put(sheet, SHEET_SECTION, "%s", heading);
    sheet_put(sheet, SHEET_TEXT, "%s", declaration);
    (void)fputs("<div class=\"lines\"><div>Name</div><div>Organisation</div>"
                "<div>Place and date</div><div>Signature</div></div>\n</section>\n",
                sheet->out);
}
