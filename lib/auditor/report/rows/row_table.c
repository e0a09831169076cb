#include "auditor/report/rows/row_table.h"

#include <string.h>

#include "base/count.h"
#include "base/text/inert.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "base/text/visible.h"
#include "client/read/catalog.h"
#include "formats/event/event_types.h"

enum { WIDTH_MAX = 48 }; /* a longer cell shifts the rest of its own line only */

/* ---- the table ---- */

static enum tally_err add_line(struct row_table *table, const char *const cells[ROW_CELLS_MAX],
                               struct region *region, struct tally_diag *diag)
{
    size_t size = 0, at = 0;

    for (size_t i = 0; i < ROW_CELLS_MAX; i++)
        size += (cells[i] == nullptr ? 0 : strlen(cells[i])) + 1;
    char *line = region_zalloc(region, size, 1);

    for (size_t i = 0; i < ROW_CELLS_MAX; i++) {
        char *cell = line + at;

        if (cells[i] != nullptr) (void)inert_copy(text_bytes(cells[i]), false, cell);
        table->widths[i] = (size_t)max_u64(
            table->widths[i], min_u64(visible_columns(text_bytes(cell)), WIDTH_MAX));
        at += strlen(cell) + 1;
    }
    return spool_add(&table->lines, 0, bytes_of(line, at), diag);
}

enum tally_err row_table_add(struct row_table *table, const struct report *report,
                             const struct row *row, struct tally_diag *diag)
{
    const char *cells[ROW_CELLS_MAX] = {};
    const enum tally_err err = table->lines.count > 0
                                   ? TALLY_OK
                                   : add_line(table, table->form->headings, row->region, diag);

    if (err != TALLY_OK) return err;
    table->form->fill(report, row, cells);
    return add_line(table, cells, row->region, diag);
}

struct printing {
    const struct row_table *table;
    FILE *out;
};

/* An empty cell is a dash, unless only empty ones follow it. */
static enum tally_err print_line(void *context, uint64_t number, struct bytes line)
{
    const struct printing *printing = context;
    const char *cell = (const char *)line.data, *end = cell + line.size;
    size_t padding = 0;

    (void)number;
    while (end > cell && end[-1] == '\0') end--;
    for (size_t i = 0; cell < end; i++, cell += strlen(cell) + 1) {
        const char *shown = cell[0] == '\0' ? "-" : cell;
        const size_t width = printing->table->widths[i];

        (void)fprintf(printing->out, "%*s%s", (int)padding, "", shown);
        padding = width - (size_t)min_u64(width, visible_columns(text_bytes(shown))) + 2;
    }
    (void)fputc('\n', printing->out);
    return TALLY_OK;
}

enum tally_err row_table_print(struct row_table *table, FILE *out, struct tally_diag *diag)
{
    return spool_each(&table->lines, print_line, &(struct printing){table, out}, diag);
}

void row_table_close(struct row_table *table)
{
    spool_close(&table->lines);
}

/* ---- cells ---- */

const char *row_minute(const struct row *row, uint64_t time_ms)
{
    enum { MINUTE_LENGTH = sizeof "2026-03-01T12:00" - 1 };

    return region_printf(row->region, "%.*sZ", (int)MINUTE_LENGTH, OUT_TIME_MS(time_ms));
}

const char *row_short_subject(const struct row *row, const char *subject)
{
    if (subject == nullptr || event_subject_kind(subject, nullptr) != SUBJECT_VERSION)
        return subject;
    return region_printf(row->region, "%.*s%s", CATALOG_SHORT(subject));
}

const char *row_short_root(const struct row *row, const struct tally_hash *root)
{
    return region_printf(row->region, "%.12s", OUT_HEX(root->bytes));
}

const char *row_short_person(const struct row *row, const char *principal)
{
    const char *named = people_rename(&row->people, principal, row->region);

    return text_same(named, principal) ? text_last_segment(principal) : named;
}

const char *row_list_add(const struct row *row, const char *list, const char *item)
{
    return list == nullptr ? item : region_printf(row->region, "%s, %s", list, item);
}
