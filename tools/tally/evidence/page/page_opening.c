/* Writes the top of the page: its head, its title and the facts about the pack. From edition 2
 * on, the verdict, the summary and the results come before those facts. */
#include <jansson.h>
#include <string.h>

#include "evidence/page/html.h"
#include "evidence/page/page.h"
#include "output/out.h"

static void put_limit(FILE *to, bool has, uint64_t time_ms)
{
    if (has)
        (void)fprintf(to, " %llu", (unsigned long long)time_ms);
    else
        (void)fputs(" -", to);
}

/* pack_verify() parses the second line. */
static void put_head(struct page *page)
{
    const struct pack_question *question = &page->pack->question;

    (void)fprintf(page->to, "<!doctype html>\n<!-- tally-pack v%u %s", page->pack->edition,
                  question->subject);
    put_limit(page->to, question->has_from, question->from_ms);
    put_limit(page->to, question->has_to, question->to_ms);
    (void)fputs(" -->\n<html lang=en>\n<head>\n<meta charset=utf-8>\n"
                "<meta http-equiv=Content-Security-Policy "
                "content=\"default-src 'none'; style-src 'unsafe-inline'\">\n"
                "<meta name=viewport content=\"width=device-width, initial-scale=1\">\n"
                "<meta name=color-scheme content=\"light dark\">\n<title>Evidence: ",
                page->to);
    html_text(page->to, question->subject);
    (void)fputs("</title>\n", page->to);
    page_style(page);
    (void)fputs("</head>\n<body>\n", page->to);
}

static void put_fact(FILE *to, const char *name)
{
    (void)fprintf(to, "<dt>%s</dt><dd>", name);
}

static void put_interval(const struct page *page)
{
    const struct pack_question *question = &page->pack->question;
    FILE *to = page->to;
    char time[OUT_TIME_SIZE];

    if (!question->has_from && !question->has_to) return;
    put_fact(to, page->edition->texts.period);
    (void)fputs("records", to);
    if (question->has_from) (void)fprintf(to, " from %s", page_time(question->from_ms, time));
    if (question->has_to) (void)fprintf(to, " to before %s", page_time(question->to_ms, time));
    (void)fprintf(to, " UTC; %s</dd>\n", page->edition->texts.period_note);
}

static uint32_t count_denied(const struct page *page)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < page->pack->count; i++) count += !page->events[i].allowed;
    return count;
}

static void put_title(struct page *page)
{
    (void)fputs("<header>\n<p class=kind>Evidence</p>\n<h1>", page->to);
    html_word(page->to, page->pack->question.subject);
    (void)fputs("</h1>\n", page->to);
}

/* The facts about the pack itself. */
static void put_about(struct page *page)
{
    const struct pack *pack = page->pack;
    const char *origin = (const char *)pack->checkpoint.data;
    const uint32_t denied = count_denied(page);
    char time[OUT_TIME_SIZE], complete[PACK_TEXT_SIZE];

    (void)fprintf(page->to,
                  pack->edition == 1 ? "<p class=lead>%s</p>\n<dl>\n"
                                     : "<p>%s</p>\n<dl class=facts>\n",
                  page->edition->texts.lead);
    put_fact(page->to, "Ledger");
    (void)fprintf(page->to, "<code>%.*s</code></dd>\n", (int)strcspn(origin, "\n"), origin);
    put_fact(page->to, "As of");
    (void)fprintf(page->to, "%s UTC, %s %llu records</dd>\n", page_time(pack->time_ms, time),
                  page->edition->texts.size, (unsigned long long)pack->size);
    put_interval(page);
    put_fact(page->to, page->edition->texts.contents);
    (void)fprintf(page->to, "%u record%s, %s %u denied attempt%s</dd>\n", pack->count,
                  pack->count == 1 ? "" : "s", page->edition->texts.including, denied,
                  denied == 1 ? "" : "s");
    put_fact(page->to, page->edition->texts.completeness);
    (void)fprintf(page->to, "%s (<a href=\"#complete\">%s</a>)</dd>\n",
                  pack_tell_complete(pack, complete), page->edition->texts.completeness_link);
    (void)fprintf(page->to, "</dl>\n<p class=check>%s</p>\n", page->edition->texts.verify_hint);
}

void page_recoveries(struct page *page)
{
    const json_t *recoveries = page->names.recoveries;

    for (size_t i = 0; page->pack->edition >= 3 && i < json_array_size(recoveries); i++) {
        const json_t *recovery = json_array_get(recoveries, i);
        const char *time = out_text_in(recovery, "time"); /* 2026-12-19T22:44:16.000Z */

        (void)fprintf(page->to,
                      "<p class=denied>Records may have been lost: the ledger was recovered "
                      "from a snapshot on %.10s %.8s UTC, in record ",
                      time, time + strlen("2026-12-19T"));
        page_number(page, (uint64_t)json_integer_value(json_object_get(recovery, "record")));
        (void)fputs(". Records that were made between the snapshot and that time are in "
                    "neither the ledger nor this pack, and no proof covers them.</p>\n",
                    page->to);
    }
}

enum tally_err page_opening(struct page *page)
{
    put_head(page);
    put_title(page);
    if (page->pack->edition == 1) {
        put_about(page);
        (void)fputs("</header>\n", page->to);
        return TALLY_OK;
    }
    page_recoveries(page);
    (void)fputs("</header>\n", page->to);
    page_verdict(page);
    enum tally_err err = page_summary(page);
    if (err == TALLY_OK) err = page_changes(page);
    if (err == TALLY_OK) err = page_results(page);
    (void)fputs("<section id=about>\n<h2>About this pack</h2>\n", page->to);
    put_about(page);
    (void)fputs("</section>\n", page->to);
    return err;
}
