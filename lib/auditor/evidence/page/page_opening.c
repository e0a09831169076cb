/* Writes the top of the page: its head, its title and the facts about the pack. From edition 2
 * on, the verdict, the summary and the results come before those facts. From edition 6 on,
 * the account of an interval comes first. From edition 7 on, the past of a version precedes it.
 *
 * The verdict comes only from the status proofs, never from the records, which are a selection.
 * The summary sorts the records into rows by how they relate to the pack's version. */
#include <string.h>

#include "auditor/evidence/pack/pack_outcome.h"
#include "auditor/evidence/page/html.h"
#include "auditor/evidence/page/page.h"
#include "base/count.h"
#include "crypto/hash.h"
#include "governance/state/subject.h"

/* ---- the verdict ------------------------------------------------------------------------- */

/* Writes the verdict that opens the page: the answers of the pack's status proofs. It uses only
 * their stable identifiers, because the wording of `tally check` can change between
 * releases. */

static const char *const reasons[][2] = {
    {"revoked", "Its weights are revoked"},
    {"quarantined", "Its weights are in quarantine"},
    {"input_revoked", "An input that it was built from is revoked"},
    {"input_quarantined", "A model that it was built from is in quarantine"},
    {"data_quarantined", "Its training data are in quarantine"},
    {"data_withdrawn", "Consent for its training data was withdrawn"},
    {"evaluation_failed", "An evaluation of its weights, or of a source, failed"},
    {"retired", "The version is retired or was revoked"},
    {"rolled_back", "It was rolled back there for safety or fairness"},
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
    {"stopped_application", "Another application on the hosted model is stopped"},
    {"outside_finding", "A finding concerns the version but is not binding"},
    {"data_withdrawal", "Consent for its training data is being withdrawn"},
    {"incident", "An incident is open"},
    {"monitoring_breach", "Monitoring reported a breach"},
    {"rolled_back", "An endpoint was rolled back from these weights"},
    {"rejected", "A request to approve these weights was rejected"},
    {"weights_retired", "A version with these weights was retired for a cause"},
    {"approval_withdrawn", "The approval of the weights that it runs on was withdrawn"},
    {"stale_evaluation", "An evaluation is older than the policy permits"},
    {"stricter_tier", "Its risk tier is now higher than it was at the approval"},
    {"stricter_policy", "The policy is now stricter than it was at the approval"},
    {"deprecated", "The version or its base is deprecated, or the base has an advisory"},
    {"model_archived", "The model is archived"},
    {"untraced", "The version names none of the versions that it was made from"},
    {"tested_on_training_data", "An evaluation used the version's own training data"},
    {"tested_on_stopped_data", "An evaluation used data that are in quarantine or withdrawn"},
    {"reused_report", "An evaluation names a report that was recorded for another model"},
    {"missed_other_tests", "An evaluation on other tests missed a threshold of its approval"},
    {"missed_small_run", "A newer evaluation missed a threshold, on too few samples to fail"},
    {"recipe_withdrawn", "The recipe by which it was approved has since been withdrawn"},
    {"next_level", "The answer would be no after an upgrade of the ledger"},
    {"unspecified", "The ledger's feature level does not identify the warning"},
    {NULL, NULL},
};

/* Feature level 6 gave these warnings more causes, so edition 4 words them more widely. */
static const char *const wider_warnings[][2] = {
    {"stricter_policy", "The policy is stricter, or a premise of the approval no longer holds"},
    {"deprecated", "Its weights or its base are deprecated, or have an advisory"},
    {"model_archived", "Its model, or that of the weights that it runs on, is archived"},
    {NULL, NULL},
};

/* NULL if the table lacks the identifier. */
static const char *sentence_in(const char *const (*table)[2], const char *identifier)
{
    while ((*table)[0] != NULL && strcmp((*table)[0], identifier) != 0) table++;
    return (*table)[1];
}

static void put_identifier(FILE *to, const char *const (*table)[2], const char *identifier)
{
    const char *sentence = sentence_in(table, identifier);

    if (sentence != NULL)
        (void)fputs(sentence, to);
    else
        page_word(to, identifier);
    (void)fputc('.', to);
}

/* The caller ends the paragraph. */
static void put_headline(struct page *page, const char *class, const char *version,
                         const char *verdict, const char *environment, uint64_t until_ms)
{
    page_put(page, "<li class=%s><p><b>", class);
    if (strcmp(version, page->pack->question.subject) == 0)
        page_put(page, "This version");
    else
        html_word(page->to, version);
    page_put(page, " %s in ", verdict);
    html_word(page->to, environment);
    if (until_ms != 0) page_put(page, " until %s UTC", PAGE_TIME(until_ms));
    page_put(page, ".</b>");
}

static bool has_incident(const struct pack_verdict *verdict)
{
    for (size_t i = 0; i < verdict->answer->warnings_count; i++)
        if (strcmp(verdict->answer->warnings[i].type, "incident") == 0) return true;
    return false;
}

/* An approval from below feature level 7 also lists the votes that had lapsed. */
static const char *words_before_voters(const struct page *page,
                                       const struct pack_verdict *verdict)
{
    const bool counted = verdict->terms != NULL && verdict->terms->votes_counted;

    if (verdict->answer->check.approvers_count == 0)
        return counted ? " without a vote that counted" : " without a vote";
    if (!page_has(page, EDITION_APPROVAL_TERMS) || counted ||
        verdict->answer->recipe[0] != '\0')
        return " by ";
    return ", after voting by ";
}

/* A version that may run need not be in service, and one that may not run can be. */
static void put_live(struct page *page, const struct pack_verdict *verdict)
{
    if (verdict->terms == NULL) return;
    if (verdict->terms->live_count > 0) {
        page_put(page, "It is <a href=\"#service\">recorded as live</a> at ");
        page_amount(page->to, verdict->terms->live_count, "endpoint");
        page_put(page, " there. ");
    } else if (verdict->terms->index != 0) {
        page_put(page, "It is <b>not recorded as live</b> at any endpoint there. ");
    }
}

/* `until_ms` is 0 for a permission without an end. */
static void put_validity(struct page *page, uint64_t until_ms)
{
    if (!page_has(page, EDITION_END_IN_HEADLINE)) {
        if (until_ms != 0)
            page_put(page, " This permission ends on %s UTC.", PAGE_TIME(until_ms));
        return;
    }
    page_put(page, " This verdict is as of %s UTC", PAGE_TIME(page->pack->time_ms));
    if (until_ms != 0) page_put(page, ", and gives no permission after its end");
    page_put(page, ".");
}

static void put_approval(struct page *page, const struct pack_verdict *verdict)
{
    const struct tally_answer *answer = verdict->answer;
    const char *recipe = answer->recipe[0] == '\0' ? NULL : answer->recipe;

    page_put(page, "<p>It was approved %son %s UTC", recipe ? "automatically " : "",
             PAGE_TIME(answer->check.time_ms));
    if (recipe != NULL) {
        html_between(page->to, ", because it matches ", recipe,
                     ". That needed no vote on this version; the recipe was approved");
    }
    (void)fputs(words_before_voters(page, verdict), page->to);
    for (size_t i = 0; i < answer->check.approvers_count; i++) {
        page_separator(page, i, answer->check.approvers_count);
        page_actor(page, answer->check.approvers[i]);
    }
    (void)fputc('.', page->to);
    if (page_record(page, answer->check.index) != NULL) page_mark(page, answer->check.index);
    put_validity(page, answer->valid_until_ms);
}

/* A version's pack also answers for environments in which nobody wanted to run it. */
static bool is_merely_unapproved(const struct pack_verdict *verdict)
{
    return strcmp(verdict->reason, "not_approved") == 0 && !pack_must_stop(verdict);
}

/* Does a no need no attention? */
static bool is_routine(const struct pack_verdict *verdict)
{
    if (verdict->outcome == NULL) return is_merely_unapproved(verdict);
    if (pack_must_stop(verdict)) return false;
    if (verdict->outcome->exceptions.count > 0)
        return pack_only_expiries(&verdict->outcome->exceptions);
    return verdict->outcome->is_ordinary || is_merely_unapproved(verdict);
}

/* The caller ends the paragraph. */
static void put_reasons(struct page *page, const struct pack_verdict *verdict)
{
    const struct pack_outcome *outcome = verdict->outcome;
    const char *space = " ";

    page_put(page, "<p>");
    if (outcome != NULL && strcmp(verdict->reason, "retired") == 0)
        space = "";
    else
        put_identifier(page->to, reasons, verdict->reason);
    if (outcome == NULL) return;
    if (outcome->retirement.is_ordinary) {
        page_put(page, "%s", space);
        page_clause(page, outcome->retirement.text);
        page_mark(page, outcome->retirement.record->index);
        space = " ";
    }
    for (uint32_t i = 0; i < outcome->exceptions.count; i++) {
        if (pack_answer_tells(verdict, &outcome->exceptions.items[i])) continue;
        page_put(page, "%s<b%s>", space, is_routine(verdict) ? "" : " class=incident");
        page_clause(page, outcome->exceptions.items[i].text);
        page_put(page, "</b>");
        space = " ";
    }
}

static void put_verdict(struct page *page, const struct pack_verdict *verdict)
{
    const bool yes = verdict->reason[0] == '\0';
    const char *no = is_routine(verdict) ? "open" : "stopped";
    uint64_t until_ms = verdict->answer->valid_until_ms;

    if (!page_has(page, EDITION_END_IN_HEADLINE)) until_ms = 0;
    put_headline(page, yes ? "yes" : no, verdict->version, yes ? "may run" : "may not run",
                 verdict->environment, until_ms);
    if (pack_must_stop(verdict))
        page_put(page, " <b class=incident>It is still live there.</b>");
    if (page_has(page, EDITION_OPEN_INCIDENTS) && has_incident(verdict))
        page_put(page, " <b class=incident>An incident is open.</b>");
    page_put(page, "</p>\n");
    if (yes)
        put_approval(page, verdict);
    else
        put_reasons(page, verdict);
    page_put(page, "\xc2\xa0<a class=mark href=\"%s\">proof</a></p>\n", verdict->file);
    if (page_has(page, EDITION_DATA_CLASSES)) {
        page_put(page, "<p>");
        put_live(page, verdict);
        page_put(page, "The class of its training data is %s.</p>\n",
                 verdict->data_class != NULL ? verdict->data_class : "not proven");
    }
    for (size_t i = 0; i < verdict->answer->warnings_count; i++) {
        const struct tally_warning *warning = &verdict->answer->warnings[i];
        const bool wider = page_has(page, EDITION_WIDER_WARNINGS) &&
                           sentence_in(wider_warnings, warning->type) != NULL;

        page_put(page, "<p class=denied>Warning: ");
        put_identifier(page->to, wider ? wider_warnings : warnings, warning->type);
        if (warning->index != 0 && page_record(page, warning->index) != NULL)
            page_mark(page, warning->index);
        page_put(page, "</p>\n");
    }
    page_put(page, "</li>\n");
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

/* Findings come first, then permissions, then the noes that need no attention. */
static uint32_t rank_of(const struct pack_verdict *verdict)
{
    if (verdict->reason[0] == '\0') return verdict->answer->warnings_count > 0 ? 1 : 2;
    return is_routine(verdict) ? 3 : 0;
}

static void put_totals(struct page *page)
{
    const struct pack *pack = page->pack;
    uint64_t first_ms = 0;
    uint32_t yes = 0, incidents = 0, must_stop = 0;

    for (uint32_t i = 0; i < pack->verdicts_count; i++) {
        const uint64_t until_ms = pack->verdicts[i].answer->valid_until_ms;

        yes += pack->verdicts[i].reason[0] == '\0';
        must_stop += pack_must_stop(&pack->verdicts[i]);
        incidents += has_incident(&pack->verdicts[i]);
        if (until_ms != 0 && (first_ms == 0 || until_ms < first_ms)) first_ms = until_ms;
    }
    page_put(page, "<p class=lead>This pack has a proof for ");
    page_amount(page->to, pack->verdicts_count, "version");
    page_put(page, ": %u may run, and %u may not.", yes, pack->verdicts_count - yes);
    if (must_stop > 0) {
        page_put(page, " <b class=incident>");
        page_amount(page->to, must_stop, "version");
        page_put(page, " that may not run %s still live.</b>", must_stop == 1 ? "is" : "are");
    }
    if (pack_has(pack, EDITION_END_IN_HEADLINE) && first_ms != 0)
        page_put(page, " The first permission ends on %s UTC.", PAGE_TIME(first_ms));
    if (pack_has(pack, EDITION_OPEN_INCIDENTS) && incidents > 0)
        page_put(page, " <b class=incident>An incident is open for at least %u of them.</b>",
                 incidents);
    page_put(page, "</p>\n");
}

static void page_verdict(struct page *page)
{
    enum { RANKS = 4 };
    const struct pack *pack = page->pack;

    page_put(page, "<section id=verdict>\n<h2>%s</h2>\n",
             pack->history != NULL ? "Verdict: may it run?" : "Verdict");
    if (pack->verdicts_count == 0)
        page_put(page,
                 "<p class=lead>This pack does not prove whether any version may run.</p>\n");
    else if (event_subject_kind(pack->question.subject, NULL) != SUBJECT_VERSION)
        put_totals(page);
    if (page_has(page, EDITION_PAST_APPROVAL) && pack->history == NULL &&
        pack->verdicts_count > 0)
        page_put(page, "<p class=hint>A verdict shows only what applies at the checkpoint. For "
                       "stops that have ended, and for service after a retirement, read the "
                       "version's own pack.</p>\n");
    page_put(page, "<ul class=verdicts>\n");
    PAGE_EACH (page, event) {
        if (!lacks_proof(page, event)) continue;
        put_headline(page, "open", event->subject, "has no proven status", event->environment,
                     0);
        page_put(page,
                 "</p>\n<p>The pack has an approval, but no proof that it still applies.");
        page_mark(page, event->index);
        page_put(page, "</p></li>\n");
    }
    for (uint32_t rank = 0; rank < RANKS; rank++)
        for (uint32_t i = 0; i < pack->verdicts_count; i++)
            if (rank_of(&pack->verdicts[i]) == rank) put_verdict(page, &pack->verdicts[i]);
    page_put(page, "</ul>\n");
    if (pack->verdicts_count > 0)
        page_put(page,
                 "<p class=hint>This is the answer of <code>tally check</code> at %s UTC. "
                 "A later record can change it. It states what the ledger's rules permit, "
                 "and not whether a model is good or lawful. <a href=\"#about\">Verify "
                 "this page</a> before you rely on it.</p>\n",
                 PAGE_TIME(pack->time_ms));
    page_put(page, "</section>\n");
}

/* ---- the summary ------------------------------------------------------------------------- */

/* Writes the summary below the verdict: what changed, why, and what happened afterwards. */

enum { ENTRIES_MAX = 8 }; /* of a row that lists only its newest entries */

static void mark_references(struct page *page, const struct event *event)
{
    for (uint32_t i = 0; i < event->refs_count; i++) {
        struct page_event *other = page_entry(page, &event->refs[i].event_hash);
        const enum event_rel rel = event->refs[i].rel;

        if (other == NULL || other->part == PART_INPUT) continue;
        const bool makes =
            event->type == EVENT_VERSION_REGISTERED || event->type == EVENT_RUN_STARTED;

        if (other->type == EVENT_CHANGE_REQUESTED)
            other->part = PART_CHANGE;
        else if (makes && (rel == REL_BASE || rel == REL_TRAINED_ON || rel == REL_MERGES ||
                           other->type == EVENT_CODE_REGISTERED))
            other->part = PART_INPUT;
        else if (rel == REL_TESTED_ON && other->part == PART_NONE)
            other->part = PART_TEST_DATA;
    }
}

static bool is_proven_input(const struct pack *pack, const char *subject)
{
    for (uint32_t i = 0; i < pack->verdicts_count; i++)
        for (size_t k = 0; k < pack->verdicts[i].answer->inputs_count; k++)
            if (strcmp(pack->verdicts[i].answer->inputs[k].subject, subject) == 0) return true;
    return false;
}

/* From edition 3 on, the inputs include the inherited ones, which the verdict names. */
static void mark_proven_inputs(struct page *page)
{
    PAGE_EACH (page, event) {
        const bool registers = event->type == EVENT_BASE_MODEL_REGISTERED ||
                               event->type == EVENT_DATASET_REGISTERED ||
                               event->type == EVENT_VERSION_REGISTERED;

        if (event->allowed && registers && is_proven_input(page->pack, event->subject))
            event->part = PART_INPUT;
    }
}

/* Is it an activation that took this artifact out of service? */
static bool replaces(const struct page *page, const struct page_event *entry,
                     const struct tally_hash *root)
{
    if (!page_has(page, EDITION_SERVICE_PERIODS)) return false;
    const struct pack_change *change = &page->pack->service->changes[entry - page->events];

    for (uint32_t i = 0; i < change->replaced_count; i++)
        if (hash_equal(change->replaced[i].root, root)) return true;
    return false;
}

/* A pack can also have deployments of other artifacts. */
static void find_deployments(struct page *page, const struct tally_hash *root)
{
    PAGE_EACH (page, entry) {
        const struct event *event = &entry->item->event;

        if (event->type != EVENT_DEPLOYMENT_ACTIVATED &&
            event->type != EVENT_DEPLOYMENT_ROLLED_BACK &&
            event->type != EVENT_DEPLOYMENT_RETIRED)
            continue;
        if (hash_equal(&event->deployment.manifest_root, root) ||
            hash_equal(&event->deployment.to_root, root) || replaces(page, entry, root))
            entry->part = PART_DEPLOYS;
    }
}

/* Reads backwards, because the version's registration names the run, which is older. */
static void find_parts(struct page *page)
{
    const struct event_artifact *artifact = NULL;
    char run[LIMIT_SUBJECT_SIZE + LIMIT_NAME_SIZE + 8] = "";

    for (uint32_t i = page->pack->count; i-- > 0;) {
        const struct event *event = &page->events[i].item->event;
        const bool own = strcmp(event->subject, page->pack->question.subject) == 0;

        if (!page->events[i].allowed || (!own && strcmp(event->subject, run) != 0)) continue;
        page->events[i].part = own ? PART_OWN : PART_RUN;
        mark_references(page, event);
        if (event->type != EVENT_VERSION_REGISTERED) continue;
        artifact = page->events[i].artifact;
        (void)snprintf(run, sizeof run, "%s/run/%s", SUBJECT_TOP(event->subject),
                       event->version_registered.run);
    }
    if (page_has(page, EDITION_INHERITED_INPUTS)) mark_proven_inputs(page);
    if (artifact != NULL) find_deployments(page, &artifact->manifest_root);
}

/* ---- the rows of a version --------------------------------------------------------------- */

enum row {
    ROW_NONE,
    ROW_MODEL,
    ROW_CHANGE,
    ROW_OTHER_CHANGE,
    ROW_VERSION,
    ROW_INPUT,
    ROW_TEST_DATA,
    ROW_RISK,
    ROW_RECIPE,
    ROW_REVIEW,
    ROW_DEPLOYMENT,
    ROW_INCIDENT,
    ROW_DENIED,
    ROWS,
};

static const struct {
    const char *label;
    const char *none; /* NULL: an empty row is left out */
    bool newest;      /* it lists at most ENTRIES_MAX records */
} rows[ROWS] = {
    [ROW_MODEL] = {"Model", NULL, true},
    [ROW_CHANGE] = {"Change request", "This pack links none to this version.", false},
    [ROW_OTHER_CHANGE] = {"Other requests for the model", NULL, true},
    [ROW_VERSION] = {"Version", NULL, false},
    [ROW_INPUT] = {"Built from", NULL, false},
    [ROW_TEST_DATA] = {"Tested on", NULL, false},
    [ROW_RISK] = {"Risk", NULL, true},
    [ROW_RECIPE] = {"Recipe", NULL, false},
    [ROW_REVIEW] = {"Review", "This pack has no request and no vote.", true},
    [ROW_DEPLOYMENT] = {"Deployment", "This pack has no deployment.", true},
    [ROW_INCIDENT] = {"Incidents", NULL, true},
    [ROW_DENIED] = {"Denied attempts", NULL, true},
};

static bool uses_recipe(const struct page *page, const char *recipe)
{
    PAGE_EACH (page, event)
        if (event->part == PART_OWN && event->recipe != NULL &&
            strcmp(event->recipe, recipe) == 0)
            return true;
    return false;
}

static enum row row_of(const struct page *page, const struct page_event *event)
{
    const char *model = SUBJECT_TOP(page->pack->question.subject);
    const enum page_part part = event->part;

    if (!event->allowed)
        return strcmp(event->subject, page->pack->question.subject) == 0 ? ROW_DENIED
                                                                         : ROW_NONE;
    if (part == PART_INPUT) return ROW_INPUT;
    if (part == PART_TEST_DATA) return ROW_TEST_DATA;
    switch (event->type) {
    case EVENT_MODEL_CREATED:
    case EVENT_MODEL_UPDATED:
    case EVENT_MODEL_ARCHIVED:
        return strcmp(event->subject, model) == 0 ? ROW_MODEL : ROW_NONE;
    case EVENT_CHANGE_REQUESTED:
        if (part == PART_CHANGE) return ROW_CHANGE;
        return strcmp(event->item->event.change_requested.model, model) == 0 ? ROW_OTHER_CHANGE
                                                                             : ROW_NONE;
    case EVENT_VERSION_REGISTERED:
    case EVENT_RUN_STARTED:
        return part == PART_NONE ? ROW_NONE : ROW_VERSION;
    case EVENT_RECIPE_PROPOSED:
    case EVENT_RECIPE_APPROVED:
    case EVENT_RECIPE_WITHDRAWN:
        return uses_recipe(page, event->subject) ? ROW_RECIPE : ROW_NONE;
    case EVENT_RISK_ASSESSED:
        return part == PART_OWN ? ROW_RISK : ROW_NONE;
    case EVENT_APPROVAL_REQUESTED:
    case EVENT_APPROVAL_GRANTED:
    case EVENT_APPROVAL_REJECTED:
    case EVENT_APPROVAL_WITHDRAWN:
    case EVENT_STAGE_TRANSITIONED:
        return part == PART_OWN ? ROW_REVIEW : ROW_NONE;
    case EVENT_DEPLOYMENT_ACTIVATED:
    case EVENT_DEPLOYMENT_ROLLED_BACK:
    case EVENT_DEPLOYMENT_RETIRED:
        return part == PART_DEPLOYS ? ROW_DEPLOYMENT : ROW_NONE;
    case EVENT_INCIDENT_OPENED:
    case EVENT_INCIDENT_CLOSED:
        return ROW_INCIDENT;
    default:
        return ROW_NONE;
    }
}

static void put_corrections(struct page *page, const struct page_event *registration)
{
    for (const struct page_event *event = registration + 1; event < page->end; event++) {
        if (!(event->corrects_licence || event->corrects_class) ||
            strcmp(event->subject, registration->subject) != 0)
            continue;
        page_phrase(page, event->item,
                    event->corrects_class ? "; the data class was corrected to {data_class}"
                                          : "; the licence was corrected to {licence}");
        page_mark(page, event->index);
    }
}

static void put_entry(struct page *page, enum row row, const struct page_event *event)
{
    const struct replay_item *item = event->item;

    page_put(page, "<dd>");
    if (row != ROW_INPUT && row != ROW_TEST_DATA) {
        page_sentence(page, item);
    } else if (item->event.type == EVENT_VERSION_REGISTERED) {
        page_phrase(page, item, "{subject}");
    } else {
        page_phrase(page, item, "{subject}[, with the declared licence {licence}]");
        if (!page_has_field(page, item, "licence"))
            page_put(page, ", with no declared licence");
        if (page_has(page, EDITION_DATA_CLASSES))
            page_phrase(page, item, "[, registered as {data_class} data]");
    }
    page_mark(page, event->index);
    if (row == ROW_INPUT || row == ROW_TEST_DATA) put_corrections(page, event);
    page_quotes(page, event);
    page_put(page, "</dd>\n");
}

/* Was the pack's own version retracted? */
static bool is_retracted(const struct page *page)
{
    PAGE_EACH (page, event)
        if (event->part == PART_OWN && event->retraction != NULL) return true;
    return false;
}

static void put_row(struct page *page, enum row row)
{
    uint32_t left = 0;

    PAGE_EACH (page, event) left += row_of(page, event) == row;
    if (left == 0 && rows[row].none == NULL) return;
    page_put(page, "<dt>%s</dt>\n",
             row == ROW_INPUT && is_retracted(page) ? "Claimed inputs" : rows[row].label);
    if (left == 0) page_put(page, "<dd class=hint>%s</dd>\n", rows[row].none);
    if (rows[row].newest && left > ENTRIES_MAX)
        page_put(page, "<dd class=hint>The newest %d of %u records:</dd>\n", ENTRIES_MAX, left);
    PAGE_EACH (page, event)
        if (row_of(page, event) == row && (left-- <= ENTRIES_MAX || !rows[row].newest))
            put_entry(page, row, event);
}

/* The records do not show every way in which a retraction can depend on a compromised key, so
 * the row does not say that a retraction is in effect. */
static void put_retractions(struct page *page)
{
    uint32_t count = 0;

    PAGE_EACH (page, event) {
        if (event->retraction == NULL) continue;
        page_put(page, "%s<dd>", count++ == 0 ? "<dt>Retracted</dt>\n" : "");
        page_sentence(page, event->retraction->item);
        page_mark(page, event->retraction->index);
        if (page_shares_weights(page, event->subject))
            page_put(page, " It has weights of this version.");
        page_claims(page, event);
        page_mark(page, event->index);
        page_quotes(page, event->retraction);
        page_signers(page, event->retraction);
        page_put(page, "</dd>\n");
    }
    if (count > 0)
        page_put(page, "<dd class=hint>The ledger cannot verify that a retracted claim was a "
                       "mistake. A verdict ignores such a claim about the same content, unless "
                       "the retraction depends on a compromised key.</dd>\n");
}

/* ---- the rows of an environment ---------------------------------------------------------- */

static void put_environment(struct page *page)
{
    static const struct {
        const char *label;
        enum event_type type;
    } totals[] = {
        {"Requests", EVENT_APPROVAL_REQUESTED},
        {"Rejections", EVENT_APPROVAL_REJECTED},
        {"Approvals", EVENT_STAGE_TRANSITIONED},
        {"Deployments", EVENT_DEPLOYMENT_ACTIVATED},
        {"Rollbacks", EVENT_DEPLOYMENT_ROLLED_BACK},
        {"Incidents", EVENT_INCIDENT_OPENED},
        {"Emergency access", EVENT_BREAKGLASS_OPENED},
    };

    for (size_t k = 0; k < COUNT(totals); k++) {
        uint32_t count = 0, automatic = 0;

        PAGE_EACH (page, event) {
            if (event->type != totals[k].type || !event->allowed) continue;
            count++;
            automatic += event->recipe != NULL;
        }
        page_put(page, "<dt>%s</dt><dd>", totals[k].label);
        page_amount(page->to, count, "record");
        page_put(page, " in this pack");
        if (automatic > 0) page_put(page, ", %u of them automatic", automatic);
        page_put(page, "</dd>\n");
    }
}

static void page_summary(struct page *page)
{
    page_put(page, "<section id=summary>\n<h2>Summary</h2>\n<dl class=facts>\n");
    if (event_subject_kind(page->pack->question.subject, NULL) == SUBJECT_VERSION) {
        find_parts(page);
        for (enum row row = ROW_MODEL; row < ROWS; row++) put_row(page, row);
    } else {
        put_environment(page);
    }
    put_retractions(page);
    page_put(page, "</dl>\n</section>\n");
}

/* ---- the head and the facts about the pack ----------------------------------------------- */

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

    page_put(page, "<!doctype html>\n<!-- tally-pack v%u %s", page->pack->edition,
             question->subject);
    put_limit(page->to, question->has_from, question->from_ms);
    put_limit(page->to, question->has_to, question->to_ms);
    page_put(page, " -->\n<html lang=en>\n<head>\n<meta charset=utf-8>\n"
                   "<meta http-equiv=Content-Security-Policy "
                   "content=\"default-src 'none'; style-src 'unsafe-inline'\">\n"
                   "<meta name=viewport content=\"width=device-width, initial-scale=1\">\n"
                   "<meta name=color-scheme content=\"light dark\">\n<title>Evidence: ");
    html_text(page->to, question->subject);
    page_put(page, "</title>\n");
    page_styles(page);
    page_put(page, "</head>\n<body>\n");
}

static void put_interval(const struct page *page)
{
    const struct pack_question *question = &page->pack->question;
    FILE *to = page->to;

    if (!question->has_from && !question->has_to) return;
    (void)fprintf(to, "<dt>%s</dt><dd>records", page->edition->texts.period);
    if (question->has_from) (void)fprintf(to, " from %s", PAGE_TIME(question->from_ms));
    if (question->has_to) (void)fprintf(to, " to before %s", PAGE_TIME(question->to_ms));
    if (page_has(page, EDITION_OMISSIONS))
        (void)fputs(" UTC, and the records that they and the verdicts depend on "
                    "(<a href=\"#omitted\">what is left out</a>)</dd>\n",
                    to);
    else
        (void)fprintf(to, " UTC; %s</dd>\n", page->edition->texts.period_note);
}

/* The facts about the pack itself. The caller has opened their list. */
static void put_about(struct page *page)
{
    const struct pack *pack = page->pack;
    const char *origin = (const char *)pack->checkpoint.data;
    char complete[PACK_TEXT_SIZE];
    uint32_t denied = 0;

    PAGE_EACH (page, event) denied += !event->allowed;
    page_put(page, "<dt>Ledger</dt><dd><code>%.*s</code></dd>\n", (int)strcspn(origin, "\n"),
             origin);
    page_put(page, "<dt>As of</dt><dd>%s UTC, %s %llu records</dd>\n", PAGE_TIME(pack->time_ms),
             page->edition->texts.size, (unsigned long long)pack->size);
    put_interval(page);
    page_put(page, "<dt>%s</dt><dd>%u record%s, %s %u denied attempt%s</dd>\n",
             page->edition->texts.contents, pack->count, pack->count == 1 ? "" : "s",
             page->edition->texts.including, denied, denied == 1 ? "" : "s");
    page_put(page, "<dt>%s</dt><dd>%s (<a href=\"#complete\">%s</a>)</dd>\n",
             page->edition->texts.completeness, pack_tell_complete(pack, complete),
             page->edition->texts.completeness_link);
    page_put(page, "</dl>\n<p class=check>%s</p>\n", page->edition->texts.verify_hint);
}

void page_recoveries(struct page *page)
{
    if (!page_has(page, EDITION_RECOVERIES)) return;
    for (uint32_t i = 0; i < page->pack->count; i++) {
        const struct event *event = &page->events[i].item->event;

        if (event->type != EVENT_LEDGER_RECOVERED || !page->events[i].allowed) continue;
        page_put(page,
                 "<p class=denied>Records may have been lost: the ledger was recovered "
                 "from a snapshot on %s UTC, in record ",
                 PAGE_TIME(event->recovered.time_ms));
        page_number(page, "", event->recovered.size, "");
        page_put(page, ". Records that were made between the snapshot and that time are in "
                       "neither the ledger nor this pack, and no proof covers them.</p>\n");
    }
}

static void put_service_first(struct page *page)
{
    if (!page_has(page, EDITION_SERVICE_PERIODS)) return;
    if (pack_has_account(page->pack))
        page_put(page, "<h2>Status on %s UTC</h2>\n", PAGE_TIME(page->pack->time_ms));
    if (page->pack->verdicts_count > 0) put_totals(page);
    page_put(page,
             "<p class=hint>The <a href=\"#verdict\">verdicts and their warnings</a> follow "
             "the service periods.</p>\n");
    page_service(page);
}

void page_opening(struct page *page)
{
    put_head(page);
    html_between(page->to, "<header>\n<p class=kind>Evidence</p>\n<h1>",
                 page->pack->question.subject, "</h1>\n");
    if (!page_has(page, EDITION_VERDICT)) {
        page_put(page, "<p class=lead>%s</p>\n<dl>\n", page->edition->texts.lead);
        put_about(page);
        page_put(page, "</header>\n");
        return;
    }
    page_recoveries(page);
    page_put(page, "</header>\n");
    page_history(page);
    page_account(page);
    /* An environment can have so many verdicts that they would fill the first page. */
    if (event_subject_kind(page->pack->question.subject, NULL) == SUBJECT_VERSION) {
        page_verdict(page);
        page_service(page);
    } else {
        put_service_first(page);
        page_verdict(page);
    }
    page_summary(page);
    page_changes(page);
    page_results(page);
    page_put(page, "<section id=about>\n<h2>About this pack</h2>\n");
    page_put(page, "<p>%s</p>\n<dl class=facts>\n", page->edition->texts.lead);
    put_about(page);
    page_put(page, "</section>\n");
}
