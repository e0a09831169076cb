/* Writes the tables that relate the records to requirements of laws and standards. */
#include "report/evidence/page.h"

enum { NUMBERS_MAX = 8 };

static bool is_of(const struct page_requirement *row, const struct page_event *event)
{
    for (uint32_t i = 0; i < PAGE_TYPES_MAX && row->types[i] != 0; i++)
        if (event->type == row->types[i] && event->allowed) return true;
    return false;
}

/* List the first records that are evidence for a requirement, and count the rest. */
static void put_numbers(struct page *page, const struct page_requirement *row)
{
    uint32_t count = 0;

    if (row->types[0] == 0) return;
    for (uint32_t i = 0; i < page->pack->count; i++) {
        if (!is_of(row, &page->events[i])) continue;
        if (count++ >= NUMBERS_MAX) continue;
        (void)fputs(count == 1 ? ": record " : ", ", page->to);
        page_number(page, page->events[i].index);
    }
    if (count > NUMBERS_MAX) (void)fprintf(page->to, " and %u more", count - NUMBERS_MAX);
    if (count == 0)
        (void)fprintf(page->to, ": <em>%s</em>", page->edition->texts.no_such_record);
}

static void put_table(struct page *page, const struct page_table *table)
{
    const struct page_requirement *rows = table->rows;

    (void)fprintf(page->to,
                  "<table>\n<caption>%s</caption>\n<thead><tr>%s</tr></thead>\n<tbody>\n",
                  table->title, page->edition->texts.table_head);
    for (size_t i = 0; i < table->count; i++) {
        (void)fprintf(page->to, "<tr><td><b>%s</b> %s</td><td>%s", rows[i].where, rows[i].asks,
                      rows[i].here);
        put_numbers(page, &rows[i]);
        (void)fprintf(page->to, "</td><td>%s</td></tr>\n", rows[i].lacks);
    }
    (void)fputs("</tbody>\n</table>\n", page->to);
}

void page_requirements(struct page *page)
{
    (void)fprintf(page->to, "<section>\n<h2>%s</h2>\n<p>%s</p>\n",
                  page->edition->texts.requirements, page->edition->texts.requirements_note);
    for (size_t i = 0; i < PAGE_TABLES; i++) put_table(page, &page->edition->tables[i]);
    (void)fputs("</section>\n", page->to);
}
