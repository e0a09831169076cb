/* Says what a pack leaves out, from edition 5 on.
 *
 * The rules are those of write/pack_choice.c, and no receipt proves that the writer kept them.
 * The numbers come from entries of the state tree, and are proven. */
#include <string.h>

#include "auditor/evidence/page/html.h"
#include "auditor/evidence/page/page.h"

static void put_share(struct page *page, const struct pack_subject *subject)
{
    page_count(page->to, pack_count_omitted(subject));
    page_put(page, " of ");
    page_amount(page->to, subject->ledger_records, "record");
}

void page_omissions_hint(struct page *page)
{
    const struct pack *pack = page->pack;

    if (!page_has(page, EDITION_OMISSIONS)) return;
    for (uint32_t i = 0; i < pack->subjects_count; i++) {
        const struct pack_subject *subject = &pack->subjects[i];

        if (subject->complete || strcmp(subject->name, pack->question.subject) != 0) continue;
        if (pack_count_omitted(subject) > 0) {
            page_put(page, "<p>This pack omits ");
            put_share(page, subject);
        } else {
            page_put(page, "<p>This pack may omit records");
        }
        page_put(page, " about this version (<a href=\"#omitted\">details</a>).</p>\n");
    }
}

static void put_counts(struct page *page)
{
    const struct pack *pack = page->pack;
    uint32_t count = 0;

    for (uint32_t i = 0; i < pack->subjects_count; i++) {
        if (pack_count_omitted(&pack->subjects[i]) == 0) continue;
        if (count++ == 0)
            page_put(page, "<p>For these subjects, the proofs show how many records the pack "
                           "omits. It may omit records about others too.</p>\n<ul>\n");
        page_put(page, "<li>");
        put_share(page, &pack->subjects[i]);
        html_between(page->to, " about ", pack->subjects[i].name, "</li>\n");
    }
    if (count > 0) page_put(page, "</ul>\n");
}

void page_omissions(struct page *page)
{
    const struct pack_question *question = &page->pack->question;

    if (!page_has(page, EDITION_OMISSIONS)) return;
    page_put(page,
             "<section id=omitted>\n<h2>What this pack leaves out</h2>\n"
             "<p>Where routine records are too many, <code>tally report pack</code> omits the "
             "older ones. These are notes, observations, anchors of log segments, evaluations "
             "that did not fail, and monitoring reports without a breach. It omits no failure, "
             "breach or stop of the period that the pack covers, so the share of failures on "
             "this page can be higher than in the ledger.</p>\n");
    if (question->has_from || question->has_to)
        page_put(
            page,
            "<p>From outside that period, it takes the records that the verdicts and the "
            "other records depend on, and the stops of the versions. It omits the rest, "
            "such as most earlier deployments, closed incidents and ended breaches. If there "
            "are too many, it also omits older failures that no verdict counts any more, "
            "and the passes that cleared them.</p>\n");
    if (page->pack->account != NULL)
        page_put(page,
                 "<p>It keeps the records of the periods of aliases, and up to %d observations "
                 "that show %s.%s</p>\n",
                 PACK_CLASS_MAX,
                 page_has(page, EDITION_OBSERVED_RUNS)
                     ? "when replicas started and stopped"
                     : "where an artifact ran without being live",
                 pack_has_account(page->pack)
                     ? " It also keeps the first and the newest failure of each test that was "
                       "failing when the interval began, and the pass that ended them."
                     : "");
    page_put(page, "<p>A deployment that is in the pack only to prove service periods comes "
                   "without the records of its version.</p>\n");
    page_put(page,
             "<p>The receipts cannot prove that the writer of this pack kept these rules. An "
             "old result or report that missed a threshold is shown as it was recorded, and "
             "may not be marked as a failure or a breach. Each verdict has its own proof, "
             "which covers every failure and stop that still counts.</p>\n");
    put_counts(page);
    page_put(page, "</section>\n");
}
