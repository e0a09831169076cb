/* Prints a row as text or CSV. Text from the log is untrusted, so it reaches the stream only
 * through inert_copy() or csv_put_field(). */
#include <string.h>

#include "auditor/report/csv.h"
#include "auditor/report/rows/row.h"
#include "base/text/inert.h"
#include "client/workflow/register/contents.h"

enum { LABEL_WIDTH = 13, DOCUMENT_LINES_MAX = 10, HEADING_SIZE = 64 };

/* ---- text ---- */

static const char *terminal_text(const struct row *row, const char *untrusted)
{
    char *text = region_strdup(row->region, untrusted);

    (void)inert_copy(text_bytes(text), false, text);
    return text;
}

static const char *label_of(const struct row *row, const char *name)
{
    return region_printf(row->region, "    %-*s ", LABEL_WIDTH, name);
}

static void print_line(FILE *out, const struct row *row, const char *name,
                       const char *untrusted)
{
    const char *text = terminal_text(row, untrusted);

    if (text[0] != '\0') (void)fprintf(out, "%s%s\n", label_of(row, name), text);
}

static void print_column(FILE *out, const struct row *row, const struct row_column *column)
{
    if (column->is_repeat) return;
    if (column->has_lines) {
        const struct row_texts *lines = column_value(column, row->members);

        for (size_t i = 0; i < lines->count; i++)
            print_line(out, row, column->name,
                       people_rename(&row->people, lines->items[i], row->region));
        return;
    }
    if (column->type != COLUMN_REFUSALS) {
        print_line(out, row, column->name, row_readable_text(row, column));
        return;
    }
    const struct row_refusals *refusals = column_value(column, row->members);

    for (size_t i = 0; i < refusals->count; i++) {
        const char *text = row_refusal_text(&refusals->items[i], row->region);

        print_line(out, row, column->name, people_rename(&row->people, text, row->region));
        if (refusals->items[i].observed.text != NULL)
            print_line(out, row, "  meanwhile", refusals->items[i].observed.text);
    }
}

void row_print(FILE *out, const struct row *row)
{
    const struct row_layout *layout = row->layout;

    for (size_t i = 0; i < layout->head_count; i++) {
        const char *text = terminal_text(row, row_readable_text(row, &layout->columns[i]));

        if (text[0] != '\0') (void)fprintf(out, "%s%s", i == 0 ? "" : "  ", text);
    }
    (void)fputc('\n', out);
    for (size_t i = layout->head_count; i < layout->count; i++)
        print_column(out, row, &layout->columns[i]);
    for (size_t i = 0; i < row->documents.count; i++) {
        const struct document_view *view = &row->documents.items[i];
        const char *name = view->text != NULL ? view->role : "document";

        document_view_show(out, label_of(row, name), view, DOCUMENT_LINES_MAX);
    }
}

/* ---- CSV ---- */

static enum csv_type csv_type_of(const struct row_column *column)
{
    if (column->type == COLUMN_NUMBER || column->type == COLUMN_OPTIONAL_NUMBER ||
        column->type == COLUMN_ESTIMATE)
        return CSV_NUMBER;
    return column->type == COLUMN_TIME ? CSV_TIME : CSV_TEXT;
}

/* A time in Excel has no zone, so its heading states it. */
static void put_headings(struct csv *csv, const struct row_layout *layout, enum csv_group group)
{
    for (size_t i = 0; i < layout->count; i++) {
        const struct row_column *column = &layout->columns[i];
        const bool lacks_zone = csv->form == CSV_EXCEL && column->type == COLUMN_TIME;
        char heading[HEADING_SIZE];

        (void)snprintf(heading, sizeof heading, "%s%s", column->name, lacks_zone ? "_utc" : "");
        if (column->csv_group == group) csv_put_heading(csv, heading);
    }
}

void row_print_csv_header(struct csv *csv, const struct row_layout *layout, bool with_store)
{
    if (csv->form == CSV_EXCEL) csv_put_mark(csv);
    put_headings(csv, layout, CSV_FIRST);
    put_headings(csv, layout, CSV_BEFORE_NAMES);
    if (with_store) {
        csv_put_heading(csv, "names");
        csv_put_heading(csv, "documents");
    }
    put_headings(csv, layout, CSV_AFTER_DOCUMENTS);
    csv_end_line(csv);
}

/* Returns "principal/p7f3=Ada Example" for each person with a name. */
static const char *names_text(const struct row *row)
{
    struct row_texts pairs = {.count = 0};

    MAP_EACH (&row->people.names, name) {
        if (*name == NULL) continue;
        REGION_APPEND(row->region, pairs.items, pairs.count,
                      region_printf(row->region, "%s=%s", map_key(name), *name));
    }
    return row_texts_join(&pairs, row->region);
}

/* A model card is too long for a field. */
static const char *text_or_state(const struct document_view *view)
{
    if (view->text != NULL && strcmp(view->role, MODEL_CARD_KIND) != 0) return view->text;
    return document_view_state_word(view->state);
}

/* Returns "reason.0=TEXT file.0=present file.1=erased". */
static const char *documents_text(const struct row *row)
{
    struct region *region = row->region;
    MAP_OF(struct row_texts) by_role = {0};
    struct row_texts pairs = {.count = 0};

    for (size_t i = 0; i < row->documents.count; i++) {
        const struct document_view *view = &row->documents.items[i];
        struct row_texts *texts = REGION_MAP_PUT(region, &by_role, view->role);

        REGION_APPEND(region, texts->items, texts->count, text_or_state(view));
    }
    MAP_EACH (&by_role, texts) {
        for (size_t i = 0; i < texts->count; i++)
            REGION_APPEND(
                region, pairs.items, pairs.count,
                region_printf(region, "%s.%zu=%s", map_key(texts), i, texts->items[i]));
    }
    return row_texts_join(&pairs, region);
}

static void put_fields(struct csv *csv, const struct row *row, enum csv_group group)
{
    for (size_t i = 0; i < row->layout->count; i++) {
        const struct row_column *column = &row->layout->columns[i];

        if (column->csv_group != group) continue;
        csv_put_field(csv, csv_type_of(column),
                      region_strdup(row->region, row_text(row, column)));
    }
}

void row_print_csv(struct csv *csv, const struct row *row, bool with_store)
{
    put_fields(csv, row, CSV_FIRST);
    put_fields(csv, row, CSV_BEFORE_NAMES);
    if (with_store) {
        csv_put_field(csv, CSV_TEXT, region_strdup(row->region, names_text(row)));
        csv_put_field(csv, CSV_TEXT, region_strdup(row->region, documents_text(row)));
    }
    put_fields(csv, row, CSV_AFTER_DOCUMENTS);
    csv_end_line(csv);
}
