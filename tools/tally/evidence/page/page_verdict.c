/* Writes the verdict that opens the page: the answers of the pack's status proofs. It uses only
 * their stable identifiers, because the wording of `tally check` can change between
 * releases. */
#include <stdlib.h>
#include <string.h>

#include "evidence/page/html.h"
#include "evidence/page/page.h"

static const char *const reasons[][2] = {
    {"revoked", "Its weights are revoked"},
    {"quarantined", "Its weights are in quarantine"},
    {"input_revoked", "An input that it was built from is revoked"},
    {"input_quarantined", "A model that it was built from is in quarantine"},
    {"data_quarantined", "Its training data are in quarantine"},
    {"data_withdrawn", "Consent for its training data was withdrawn"},
    {"evaluation_failed", "An evaluation of its weights, or of a source, failed"},
    {"retired", "The version is retired or was revoked"},
    {"not_approved", "It has no approval there, or the approval was withdrawn"},
    {"approval_expired", "Its approval has expired"},
    {"key_compromised", "Its approval depends on a signature by a compromised key"},
    {"evidence_retracted", "A result that its approval relied on no longer counts"},
    {"model_archived", "The model is archived"},
    {"unspecified", "The ledger's feature level does not identify the reason"},
    {NULL, NULL},
};

static const char *const warnings[][2] = {
    {"unacknowledged_recovery", "The ledger was recovered, and later records may be lost"},
    {"outside_finding", "A finding concerns the version but is not binding"},
    {"data_withdrawal", "Consent for its training data is being withdrawn"},
    {"incident", "An incident is open"},
    {"monitoring_breach", "Monitoring reported a breach"},
    {"rolled_back", "An endpoint was rolled back from these weights"},
    {"rejected", "A request to approve these weights was rejected"},
    {"stale_evaluation", "An evaluation is older than the policy permits"},
    {"stricter_tier", "Its risk tier is now higher than it was at the approval"},
    {"stricter_policy", "The policy is now stricter than it was at the approval"},
    {"deprecated", "The version or its base is deprecated, or the base has an advisory"},
    {"model_archived", "The model is archived"},
    {"untraced", "The version names none of the versions that it was made from"},
    {"tested_on_training_data", "An evaluation used the version's own training data"},
    {"reused_report", "An evaluation names a report that was recorded for another model"},
    {"missed_other_tests", "An evaluation on other tests missed a threshold of its approval"},
    {"recipe_withdrawn", "The recipe by which it was approved has since been withdrawn"},
    {"next_level", "The answer would be no after an upgrade of the ledger"},
    {"unspecified", "The ledger's feature level does not identify the warning"},
    {NULL, NULL},
};

static void put_identifier(FILE *to, const char *const (*table)[2], const char *identifier)
{
    while ((*table)[0] != NULL && strcmp((*table)[0], identifier) != 0) table++;
    if ((*table)[0] != NULL)
        (void)fputs((*table)[1], to);
    else
        page_word(to, identifier);
    (void)fputc('.', to);
}

static void put_headline(struct page *page, const char *class, const char *version,
                         const char *verdict, const char *environment, uint64_t until_ms)
{
    char time[OUT_TIME_SIZE];

    (void)fprintf(page->to, "<li class=%s><p><b>", class);
    if (strcmp(version, page->pack->question.subject) == 0)
        (void)fputs("This version", page->to);
    else
        html_word(page->to, version);
    (void)fprintf(page->to, " %s in ", verdict);
    html_word(page->to, environment);
    if (until_ms != 0) (void)fprintf(page->to, " until %s UTC", page_time(until_ms, time));
    (void)fputs(".</b></p>\n", page->to);
}

static void put_approval(struct page *page, const struct pack_verdict *verdict)
{
    const uint32_t position = page_position(page, verdict->index);
    const char *recipe = verdict->recipe[0] == '\0' ? NULL : verdict->recipe;
    char time[OUT_TIME_SIZE];

    (void)fprintf(page->to, "<p>It was approved %son %s UTC", recipe ? "automatically " : "",
                  page_time(verdict->time_ms, time));
    if (recipe != NULL) {
        (void)fputs(", because it matches ", page->to);
        html_word(page->to, recipe);
        (void)fputs(". That needed no vote on this version; the recipe was approved", page->to);
    }
    if (verdict->approvers_count == 0) (void)fputs(" without a vote", page->to);
    for (uint32_t i = 0; i < verdict->approvers_count; i++) {
        const bool last = i + 1 == verdict->approvers_count;

        (void)fputs(i == 0 ? " by " : last ? " and " : ", ", page->to);
        page_actor(page, verdict->approvers[i]);
    }
    (void)fputc('.', page->to);
    if (position != UINT32_MAX) page_mark(page, verdict->index);
    if (page->pack->edition >= 3)
        (void)fprintf(
            page->to, " This verdict is as of %s UTC%s.", page_time(page->pack->time_ms, time),
            verdict->valid_until_ms != 0 ? ", and gives no permission after its end" : "");
    else if (verdict->valid_until_ms != 0)
        (void)fprintf(page->to, " This permission ends on %s UTC.",
                      page_time(verdict->valid_until_ms, time));
}

static void put_verdict(struct page *page, const struct pack_verdict *verdict)
{
    const bool yes = verdict->reason[0] == '\0';
    const char *no = strcmp(verdict->reason, "not_approved") == 0 ? "open" : "stopped";

    put_headline(page, yes ? "yes" : no, verdict->version, yes ? "may run" : "may not run",
                 verdict->environment, page->pack->edition >= 3 ? verdict->valid_until_ms : 0);
    if (yes) {
        put_approval(page, verdict);
    } else {
        (void)fputs("<p>", page->to);
        put_identifier(page->to, reasons, verdict->reason);
    }
    (void)fprintf(page->to, "\xc2\xa0<a class=mark href=\"%s\">proof</a></p>\n", verdict->file);
    for (uint32_t i = 0; i < verdict->warnings_count; i++) {
        const struct tally_warning *warning = &verdict->warnings[i];

        (void)fputs("<p class=denied>Warning: ", page->to);
        put_identifier(page->to, warnings, warning->type);
        if (warning->index != 0 && page_position(page, warning->index) != UINT32_MAX)
            page_mark(page, warning->index);
        (void)fputs("</p>\n", page->to);
    }
    (void)fputs("</li>\n", page->to);
}

/* Is it the first approval of a version in an environment for which the pack has no proof? */
static bool lacks_proof(const struct page *page, const struct page_event *event)
{
    const struct pack *pack = page->pack;

    if (event->type != EVENT_STAGE_TRANSITIONED || !event->allowed ||
        !pack_asks(pack, event->subject, event->environment))
        return false;
    for (uint32_t i = 0; i < pack->verdicts_count; i++)
        if (strcmp(pack->verdicts[i].version, event->subject) == 0 &&
            strcmp(pack->verdicts[i].environment, event->environment) == 0)
            return false;
    for (const struct page_event *other = page->events; other < event; other++)
        if (other->type == EVENT_STAGE_TRANSITIONED && other->allowed &&
            strcmp(other->subject, event->subject) == 0 &&
            strcmp(other->environment, event->environment) == 0)
            return false;
    return true;
}

/* Findings come first, then permissions, then the versions that are merely not approved. */
static uint32_t rank_of(const struct pack_verdict *verdict)
{
    if (verdict->reason[0] == '\0') return verdict->warnings_count > 0 ? 1 : 2;
    return strcmp(verdict->reason, "not_approved") == 0 ? 3 : 0;
}

static void put_totals(struct page *page)
{
    const struct pack *pack = page->pack;
    char time[OUT_TIME_SIZE];
    uint64_t first_ms = 0;
    uint32_t yes = 0;

    for (uint32_t i = 0; i < pack->verdicts_count; i++) {
        const uint64_t until_ms = pack->verdicts[i].valid_until_ms;

        yes += pack->verdicts[i].reason[0] == '\0';
        if (until_ms != 0 && (first_ms == 0 || until_ms < first_ms)) first_ms = until_ms;
    }
    (void)fprintf(page->to, "<p class=lead>This pack has a proof for ");
    page_amount(page->to, pack->verdicts_count, "version");
    (void)fprintf(page->to, ": %u may run, and %u may not.", yes, pack->verdicts_count - yes);
    if (pack->edition >= 3 && first_ms != 0)
        (void)fprintf(page->to, " The first permission ends on %s UTC.",
                      page_time(first_ms, time));
    (void)fputs("</p>\n", page->to);
}

void page_verdict(struct page *page)
{
    enum { RANKS = 4 };
    const struct pack *pack = page->pack;
    char time[OUT_TIME_SIZE];

    (void)fputs("<section id=verdict>\n<h2>Verdict</h2>\n", page->to);
    if (pack->verdicts_count == 0)
        (void)fputs("<p class=lead>This pack does not prove whether any version may run.</p>\n",
                    page->to);
    else if (event_subject_kind(pack->question.subject, NULL) != SUBJECT_VERSION)
        put_totals(page);
    (void)fputs("<ul class=verdicts>\n", page->to);
    for (uint32_t i = 0; i < pack->count; i++) {
        const struct page_event *event = &page->events[i];

        if (!lacks_proof(page, event)) continue;
        put_headline(page, "open", event->subject, "has no proven status", event->environment,
                     0);
        (void)fputs("<p>The pack has an approval, but no proof that it still applies.",
                    page->to);
        page_mark(page, event->index);
        (void)fputs("</p></li>\n", page->to);
    }
    for (uint32_t rank = 0; rank < RANKS; rank++)
        for (uint32_t i = 0; i < pack->verdicts_count; i++)
            if (rank_of(&pack->verdicts[i]) == rank) put_verdict(page, &pack->verdicts[i]);
    (void)fputs("</ul>\n", page->to);
    if (pack->verdicts_count > 0)
        (void)fprintf(page->to,
                      "<p class=hint>This is the answer of <code>tally check</code> at %s UTC. "
                      "A later record can change it. It states what the ledger's rules permit, "
                      "and not whether a model is good or lawful. <a href=\"#about\">Verify "
                      "this page</a> before you rely on it.</p>\n",
                      page_time(pack->time_ms, time));
    (void)fputs("</section>\n", page->to);
}
