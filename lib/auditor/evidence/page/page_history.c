/* Writes the section with which a version's page begins, from edition 7 on: whether the version
 * was recorded and approved, and where it served (pack_history.h).
 *
 * The section is about the past, so nothing in it has the colour of a yes. */
#include "auditor/evidence/pack/pack_history.h"
#include "auditor/evidence/page/html.h"
#include "auditor/evidence/page/page.h"

static void put_mark(struct page *page, uint64_t index)
{
    if (index != 0 && page_record(page, index) != NULL) page_mark(page, index);
}

/* The first letter of a clause is never text from the ledger. */
void page_clause(struct page *page, const char *clause)
{
    page_put(page, "%c", clause[0] - 'a' + 'A');
    html_text(page->to, clause + 1);
    page_put(page, ".");
}

static void put_exception(struct page *page, const struct pack_exception *exception)
{
    page_clause(page, exception->text);
    if (exception->count > 1) page_put(page, " There are %u such records.", exception->count);
    if (exception->time_ms != 0) page_put(page, " (%s UTC)", PAGE_TIME(exception->time_ms));
    put_mark(page, exception->index);
}

static void put_people(struct page *page, const char *before, struct pack_people people,
                       const char *after)
{
    if (people.count == 0) return;
    page_put(page, "%s", before);
    for (uint32_t i = 0; i < people.count; i++) {
        page_separator(page, i, people.count);
        page_put(page, "<b>");
        page_actor(page, people.items[i]);
        page_put(page, "</b>");
    }
    page_put(page, "%s", after);
}

static void put_deciders(struct page *page, const struct pack_approval *approval)
{
    if (approval->recipe != NULL) {
        html_between(page->to, ", automatically by ", approval->recipe, "");
        put_people(page, ", which ", approval->voters, " approved");
    } else if (approval->votes_counted) {
        put_people(page, ", by ", approval->voters, "");
    } else {
        put_people(page, ", after ", approval->voters, " voted for it");
    }
    if (approval->missing_count > 0) {
        page_put(page, "; this pack lacks ");
        page_amount(page->to, approval->missing_count, "vote");
    } else if (approval->voters.count == 0 && approval->recipe == NULL &&
               approval->promoter != NULL) {
        page_put(page, ", without a vote%s", approval->votes_counted ? " that counted" : "");
    }
    put_people(page, "; ", approval->cosigners, " also signed the promotion");
}

static void put_approval(struct page *page, const struct pack_approval *approval)
{
    html_between(page->to, "<dd>For ", approval->environment, "");
    page_put(page, " on %s UTC", PAGE_TIME(approval->time_ms));
    put_deciders(page, approval);
    page_put(page, ".");
    put_mark(page, approval->index);
    if (approval->rule != NULL) {
        page_put(page, "<br>The rule, in version %llu of the policy: <b>",
                 (unsigned long long)approval->policy_version);
        html_text(page->to, approval->rule);
        page_put(page, "</b>.");
    } else if (approval->promoter != NULL && approval->policy_version == 0) {
        page_put(page, "<br>No policy was in force.");
    } else {
        page_put(page, "<br>This pack does not prove which rule applied.");
    }
    page_put(page, "</dd>\n");
}

static void put_approvals(struct page *page, const struct pack_history *history)
{
    uint32_t unlisted = 0;

    page_put(page, "<dt>Approved</dt>\n");
    for (uint32_t i = 0; i < history->approvals_count; i++) {
        if (history->approvals[i].is_listed) put_approval(page, &history->approvals[i]);
        unlisted += !history->approvals[i].is_listed;
    }
    if (history->approvals_count == 0)
        page_put(page, "<dd>%s</dd>\n",
                 history->is_complete ? "Never." : "This pack shows none.");
    if (unlisted == 0) return;
    page_put(page, "<dd class=hint>The list of records has ");
    page_amount(page->to, unlisted, "further approval");
    page_put(page, ".</dd>\n");
}

static void put_placement(struct page *page, const struct pack_placement *placement)
{
    page_put(page, "<dd>%s %s ", placement->is_inferred ? "Its files were" : "It was",
             pack_placement_words(placement));
    html_word(page->to, placement->place);
    if (placement->environment != NULL)
        html_between(page->to, " in ", placement->environment, "");
    page_put(page, " from %s", PAGE_TIME(placement->from_ms));
    if (placement->until_ms == 0)
        page_put(page, " UTC, %s",
                 placement->is_proven ? "and is still live" : "and this pack shows no end");
    else
        page_put(page, " until %s UTC%s", PAGE_TIME(placement->until_ms),
                 placement->is_proven ? "" : " at the latest");
    if (placement->end != NULL) {
        page_put(page, ", and then ");
        html_text(page->to, placement->end);
    }
    page_put(page, ".");
    put_mark(page, placement->index);
    page_put(page, "</dd>\n");
}

static void put_placements(struct page *page, const struct pack_history *history)
{
    const uint32_t count = history->placements_count;

    page_put(page, "<dt>Served%s</dt>\n",
             pack_has_account(page->pack) ? " in the interval" : "");
    if (count == 0) page_put(page, "<dd>This pack shows no service.</dd>\n");
    if (count > PACK_PLACEMENTS_LISTED)
        page_put(page,
                 "<dd class=hint>The newest %d of <a href=\"#service\">%u periods</a>:</dd>\n",
                 PACK_PLACEMENTS_LISTED, count);
    for (uint32_t i = 0; i < count; i++)
        if (count - i <= PACK_PLACEMENTS_LISTED) put_placement(page, &history->placements[i]);
}

static void put_act(struct page *page, const char *label, const struct pack_record *record)
{
    page_put(page, "<dt>%s</dt><dd>On %s UTC, by ", label,
             PAGE_TIME(record->item->record.time_ms));
    page_actor(page, record->item->event.actor);
    page_put(page, ".");
    page_mark(page, record->index);
}

/* Returns what follows the class of the headline. */
static const char *tone_of(const struct pack_history *history)
{
    for (uint32_t i = 0; i < history->exceptions.count; i++)
        if (pack_is_grave(&history->exceptions.items[i])) return " stopped";
    return history->exceptions.count == 0 || history->only_expired ? "" : " warned";
}

static void put_exceptions(struct page *page, const struct pack_history *history)
{
    if (history->exceptions.count > 0) page_put(page, "<dt>Exceptions</dt>\n");
    for (uint32_t i = 0; i < history->exceptions.count; i++) {
        const struct pack_exception *exception = &history->exceptions.items[i];

        page_put(page, "<dd%s>",
                 pack_is_grave(exception) ? " class=incident"
                 : history->only_expired  ? ""
                                          : " class=warned");
        put_exception(page, exception);
        page_put(page, "</dd>\n");
    }
    if (history->notes.count > 0) page_put(page, "<dt>Also</dt>\n");
    for (uint32_t i = 0; i < history->notes.count; i++) {
        page_put(page, "<dd>");
        put_exception(page, &history->notes.items[i]);
        page_put(page, "</dd>\n");
    }
    page_put(page, "<dt>Not shown</dt>\n");
    for (uint32_t i = 0; i < history->limits_count; i++)
        page_put(page, "<dd class=hint>%s</dd>\n", history->limits[i]);
}

void page_history(struct page *page)
{
    const struct pack_history *history = page->pack->history;

    if (history == NULL) return;
    page_put(page, "<section id=history>\n<h2>Was it recorded and approved?</h2>\n");
    page_put(page, "<p class=\"answer%s\">", tone_of(history));
    html_text(page->to, history->summary);
    page_put(page, "</p>\n<dl class=facts>\n");
    if (history->registration != NULL) {
        put_act(page, "Recorded", history->registration);
        page_put(page, "</dd>\n");
    }
    put_approvals(page, history);
    put_placements(page, history);
    if (history->retirement.is_ordinary) {
        put_act(page, "Ended", history->retirement.record);
        page_put(page, " ");
        page_clause(page, history->retirement.text);
        page_put(page, "</dd>\n");
    }
    put_exceptions(page, history);
    page_put(page, "</dl>\n<p class=hint>A past approval is no permission to run; only "
                   "<a href=\"#verdict\">the verdict</a> answers that.</p>\n</section>\n");
}
