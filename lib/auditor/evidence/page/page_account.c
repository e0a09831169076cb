/* Writes the section with which a pack for an interval begins, from edition 6 on: whether
 * anything ran while a stop applied, the stops by cause and then by version, and what ran
 * (pack_account.h). It also writes the periods of aliases and observations.
 *
 * Long lists are folded, but nothing is left out, and the line of a folded list counts it. */
#include "auditor/evidence/pack/pack_account.h"
#include "auditor/evidence/page/html.h"
#include "auditor/evidence/page/page.h"
#include "base/text/text.h"
#include "governance/state/subject.h"

enum {
    CASES_SHOWN = 3, /* of one stop; a longer list is folded */
    STOPS_SHOWN = 10,
    ROWS_SHOWN = 10,
    PLACES_NAMED = 3,
    MODELS_NAMED = 3, /* for one cause */
};

static const struct {
    const char *heading;
    const char *what; /* a template for page_phrase() */
} kinds[STOP_KINDS] = {
    [STOP_REVOCATION] = {"Revocations", "{subject} was revoked"},
    [STOP_QUARANTINE] = {"Quarantines", "{subject} was quarantined[ (cause: {cause})]"},
    [STOP_DATA_WITHDRAWAL] = {"Withdrawals of data", "Consent for {subject} was withdrawn"},
    [STOP_FAILURE] = {"Failed tests", "{subject} failed a test[ of the suite {suite}]"},
    [STOP_COMPROMISE] = {"Compromised keys", "A key of {subject} was reported as compromised"},
    [STOP_LOST_RESULT] = {"Retracted results", "A result of {subject} was retracted"},
    [STOP_ROLLBACK] = {"Rollbacks", "{subject} was rolled back (cause: {cause})"},
    [STOP_APPROVAL_WITHDRAWAL] = {"Withdrawn approvals",
                                  "The approval of {subject} was withdrawn"},
    [STOP_EXPIRY] = {"Expired approvals", "The approval of {subject} expired"},
    [STOP_NO_APPROVAL] = {"No approval",
                          "{subject} was observed with an artifact for which this pack shows "
                          "no earlier approval"},
    [STOP_RETIREMENT] = {"Retirements", "{subject} was retired or retracted"},
};

static const char *const effects[EFFECTS] = {
    [EFFECT_RAN_STOPPED] = "ran while stopped",
    [EFFECT_POSSIBLE] = "ran while possibly stopped",
    [EFFECT_IN_GRACE] = "ran in the grace period",
    [EFFECT_WHILE_IDLE] = "had no service then",
};

/* From edition 7 on, these follow pack_ways_text(). */
static const char *const effect_times[EFFECTS] = {
    [EFFECT_RAN_STOPPED] = "while stopped",
    [EFFECT_POSSIBLE] = "while possibly stopped",
    [EFFECT_IN_GRACE] = "in the grace period",
};

/* ---- pieces ------------------------------------------------------------------------------ */

static void put_time(struct page *page, uint64_t time_ms)
{
    page_put(page, "<time>%s</time>", PAGE_TIME(time_ms));
}

/* The account's range ends just after the checkpoint, so that it includes the last record. */
static void put_end(struct page *page, uint64_t time_ms)
{
    put_time(page, min_u64(time_ms, page->pack->time_ms));
}

static void put_runner(struct page *page, const struct pack_runner *runner)
{
    if (runner->version != NULL)
        html_word(page->to, runner->version);
    else
        page_put(page, "the unidentified artifact <code>%.12s</code>",
                 OUT_HEX(runner->root->bytes));
    if (event_subject_kind(page->pack->question.subject, NULL) == SUBJECT_VERSION)
        html_between(page->to, " in ", runner->environment, "");
}

static void put_place(struct page *page, const struct pack_run *run)
{
    static const char *const marks[PACK_WAYS] = {"", " (alias", " (observed"};

    html_between(page->to, "", run->place, marks[run->way]);
    if (run->replicas > 1) page_put(page, " on up to %u replicas", run->replicas);
    if (run->way != PACK_DEPLOYED) page_put(page, ")");
}

/* Names the places at which a case ran in a range, and returns from when until when. */
static struct pack_range put_places(struct page *page, const struct pack_case *found,
                                    struct pack_range range)
{
    const struct pack_runner *runner = found->runner;
    struct region *region = region_open();
    struct pack_range hull = {PACK_NEVER, 0};
    MAP_OF(struct pack_run) places = {0};
    size_t count = 0;

    for (const struct pack_run *run = runner->runs; run < runner->runs + runner->runs_count;
         run++) {
        const struct pack_range common = pack_range_common(run->range, range);

        if (common.from_ms >= common.until_ms || !pack_case_covers(found, run)) continue;
        struct pack_run *place = REGION_MAP_PUT(
            region, &places, region_printf(region, "%d %s", (int)run->way, run->place));

        if (run->replicas >= place->replicas) *place = *run;
        hull.from_ms = min_u64(hull.from_ms, common.from_ms);
        hull.until_ms = max_u64(hull.until_ms, common.until_ms);
    }
    const size_t named = places.map.count > PLACES_NAMED ? PLACES_NAMED - 1 : places.map.count;

    MAP_EACH (&places, place) {
        if (count == named) break;
        page_separator(page, count++, places.map.count);
        put_place(page, place);
    }
    if (count < places.map.count)
        page_put(page, " and %zu more places", places.map.count - count);
    region_close(region);
    return hull;
}

/* Writes what `count` versions did in these ways. */
static void put_effect(struct page *page, enum pack_effect effect, uint8_t ways, uint32_t count)
{
    if (effect == EFFECT_WHILE_IDLE || !page_has(page, EDITION_OBSERVED_RUNS))
        page_put(page, " %s", effects[effect]);
    else
        page_put(page, " %s %s %s", count == 1 ? "was" : "were", pack_ways_text(ways),
                 effect_times[effect]);
}

static uint8_t ways_of(struct pack_stop *const *stops, uint32_t count, enum pack_effect effect)
{
    uint8_t ways = 0;

    for (uint32_t i = 0; i < count; i++)
        for (uint32_t k = 0; k < stops[i]->cases_count; k++)
            if (stops[i]->cases[k].effect == effect) ways |= stops[i]->cases[k].observed.ways;
    return ways;
}

/* Writes "2 versions of 2 models ran while stopped; 1 version had no service then". */
static void put_effects(struct page *page, struct pack_stop *const *stops, uint32_t count)
{
    struct region *region = region_open();
    char text[PACK_TEXT_SIZE];
    const char *separator = "";

    for (int effect = EFFECTS - 1; effect >= 0; effect--) {
        const struct pack_headcount found =
            pack_account_count(region, stops, count, (enum pack_effect)effect);
        const bool is_grave = effect == EFFECT_RAN_STOPPED;

        if (pack_headcount_total(found) == 0) continue;
        page_put(page, "%s%s%s", separator, is_grave ? "<b class=incident>" : "",
                 pack_headcount_text(found, text));
        put_effect(page, (enum pack_effect)effect,
                   ways_of(stops, count, (enum pack_effect)effect),
                   pack_headcount_total(found));
        if (is_grave) page_put(page, "</b>");
        separator = "; ";
    }
    region_close(region);
}

/* ---- the stops --------------------------------------------------------------------------- */

static void put_case_end(struct page *page, const struct pack_case *found)
{
    if (found->grace_until_ms > found->range.from_ms) {
        page_put(page, " The grace period for artifacts that had served %s due to end on ",
                 found->grace_until_ms <= page->pack->time_ms ? "was" : "is");
        put_time(page, found->grace_until_ms);
        page_put(page, "%s.",
                 found->certain.from_ms > found->grace_until_ms ? " at the earliest" : "");
    }
    if (found->ended_by == 0) {
        page_put(page, " This pack shows no end of the stop.");
        return;
    }
    page_put(page, " The stop %s on ",
             found->certain.until_ms == found->range.until_ms ? "ended" : "had ended");
    put_time(page, found->range.until_ms);
    page_put(page, ".");
    page_mark(page, found->ended_by);
}

static void put_case_observed(struct page *page, const struct pack_case *found)
{
    char text[PACK_ACCOUNT_TEXT_SIZE];

    if (found->effect == EFFECT_WHILE_IDLE || !pack_tells_observed(page->pack->account)) return;
    page_put(page, " %s", pack_observed_sentence(found->observed, 1, text));
    if (found->observed.time.stopped_ms > 0) page_mark(page, found->observed.time.stop.index);
}

static void put_case(struct page *page, const struct pack_stop *stop,
                     const struct pack_case *found)
{
    const struct pack_runner *runner = found->runner;
    const char *subject = stop->record->item->event.subject;
    const struct pack_range range = pack_case_range(page->pack->account, found);

    page_put(page, "<li>");
    put_runner(page, runner);
    if (stop->kind <= STOP_FAILURE && !text_same(found->through, subject)) {
        if (text_same(found->through, runner->version))
            page_put(page, ", which shares content with it,");
        else
            html_between(page->to, ", whose input ", found->through,
                         " shares content with it,");
    } else if (stop->kind <= STOP_FAILURE && !text_same(subject, runner->version)) {
        page_put(page, ", which is built from it,");
    } else if (found->only_at != NULL) {
        page_put(page, ", which this stops only at that endpoint,");
    }
    put_effect(page, found->effect, found->observed.ways, 1);
    if (found->effect != EFFECT_WHILE_IDLE) {
        page_put(page, " at ");
        const struct pack_range hull = put_places(page, found, range);

        page_put(page, ", between ");
        put_time(page, hull.from_ms);
        page_put(page, " and ");
        put_end(page, hull.until_ms);
    }
    page_put(page, ".");
    put_case_observed(page, found);
    put_case_end(page, found);
    page_put(page, "</li>\n");
}

static void put_stop(struct page *page, struct pack_stop *stop)
{
    const struct pack_record *record = stop->record;
    const bool is_folded = stop->cases_count > CASES_SHOWN;
    const bool is_unconfirmed = record->misses_limit && record->use < PACK_ENDED_FAILURE;

    arena_reset(page->scratch);
    page_put(page, "<li%s><p><b>", stop->effect == EFFECT_RAN_STOPPED ? " class=stopped" : "");
    page_phrase(page, record->item,
                is_unconfirmed ? "{subject} missed a limit[ in the suite {suite}]"
                               : kinds[stop->kind].what);
    page_put(page, "</b>%s on ", stop->kind == STOP_DATA_WITHDRAWAL ? ", with effect" : "");
    put_time(page, stop->from_ms);
    page_put(page, "%s.",
             stop->from_ms < page->pack->account->range.from_ms ? ", before the interval" : "");
    page_mark(page, record->index);
    page_put(page, "</p>\n");
    if (is_folded) {
        page_put(page, "<details><summary>");
        put_effects(page, &stop, 1);
        page_put(page, "</summary>\n");
    }
    page_put(page, "<ul>\n");
    for (uint32_t i = 0; i < stop->cases_count; i++) put_case(page, stop, &stop->cases[i]);
    page_put(page, "</ul>%s</li>\n", is_folded ? "</details>" : "");
}

/* Returns the number of stops from this position on that have its kind. */
static uint32_t count_of_kind(const struct pack_account *account, uint32_t first)
{
    uint32_t end = first;

    while (end < account->stops_count &&
           account->stops[end]->kind == account->stops[first]->kind)
        end++;
    return end - first;
}

/* Names the models that ran under these stops, the gravest cases first. */
static void put_models(struct page *page, struct pack_stop *const *stops, uint32_t count)
{
    MAP_OF(bool) models = {0};
    size_t named = 0;

    for (uint32_t i = 0; i < count; i++) {
        for (uint32_t k = 0; k < stops[i]->cases_count; k++) {
            const struct pack_case *found = &stops[i]->cases[k];

            if (found->effect != EFFECT_WHILE_IDLE && found->runner->version != NULL)
                *REGION_MAP_PUT(page->region, &models, SUBJECT_TOP(found->runner->version)) =
                    true;
        }
    }
    MAP_EACH (&models, model) {
        if (named == MODELS_NAMED) break;
        page_separator(page, named++, models.map.count);
        html_word(page->to, text_last_segment(map_key(model)));
    }
    if (named < models.map.count) page_put(page, " and %zu more", models.map.count - named);
}

static void put_causes(struct page *page)
{
    const struct pack_account *account = page->pack->account;

    if (account->stops_count < 2) return;
    page_put(page,
             "<table class=causes>\n<thead><tr><th>Cause</th><th>Stops</th>"
             "<th>In the interval</th><th>Models %s</th></tr></thead>\n<tbody>\n",
             page_has(page, EDITION_OBSERVED_RUNS) ? "in service" : "that ran");
    for (uint32_t i = 0; i < account->stops_count; i += count_of_kind(account, i)) {
        const enum pack_stop_kind kind = account->stops[i]->kind;

        page_put(page, "<tr><th scope=row><a href=\"#%s\">%s</a></th><td>%u</td><td>",
                 pack_stop_names[kind], kinds[kind].heading, count_of_kind(account, i));
        put_effects(page, account->stops + i, count_of_kind(account, i));
        page_put(page, "</td><td>");
        put_models(page, account->stops + i, count_of_kind(account, i));
        page_put(page, "</td></tr>\n");
    }
    page_put(page, "</tbody>\n</table>\n");
}

static void put_stops(struct page *page, struct pack_stop *const *stops, uint32_t count)
{
    page_put(page, "<ul class=stops>\n");
    for (uint32_t i = 0; i < count; i++) put_stop(page, stops[i]);
    page_put(page, "</ul>\n");
}

static void put_kind(struct page *page, struct pack_stop *const *stops, uint32_t count)
{
    const uint32_t shown = count > STOPS_SHOWN ? STOPS_SHOWN / 2 : count;

    page_put(page, "<h3 id=%s>%s</h3>\n", pack_stop_names[stops[0]->kind],
             kinds[stops[0]->kind].heading);
    put_stops(page, stops, shown);
    if (shown == count) return;
    page_put(page, "<details><summary>The other %u of these %u stops: ", count - shown, count);
    put_effects(page, stops + shown, count - shown);
    page_put(page, "</summary>\n");
    put_stops(page, stops + shown, count - shown);
    page_put(page, "</details>\n");
}

/* ---- what ran ---------------------------------------------------------------------------- */

static void put_service_totals(struct page *page)
{
    static const char *const ways[PACK_WAYS] = {"deployed", "behind an alias", "observed"};
    const struct pack_account *account = page->pack->account;
    char text[PACK_TEXT_SIZE];
    size_t count = 0, position = 0;

    for (int way = 0; way < PACK_WAYS; way++) count += account->runs_counts[way] > 0;
    if (count == 0) {
        page_put(page, "<p>This pack shows nothing in service in the interval.</p>\n");
        return;
    }
    page_put(page, "<p>This pack shows <a href=\"#ran\">%s in service</a>, with ",
             pack_headcount_text(account->ran, text));
    for (int way = 0; way < PACK_WAYS; way++) {
        if (account->runs_counts[way] == 0) continue;
        page_separator(page, position++, count);
        page_amount(page->to, account->runs_counts[way], "period");
        page_put(page, " %s", ways[way]);
    }
    page_put(page, ".</p>\n");
}

/* Opens a table of four columns, which is folded if it is long. */
static void open_table(struct page *page, uint32_t rows, const char *unit, const char *columns)
{
    if (rows > ROWS_SHOWN) {
        page_put(page, "<details><summary>All ");
        page_amount(page->to, rows, unit);
        page_put(page, "</summary>\n");
    }
    page_put(page,
             "<table class=runs>\n<thead><tr><th>Version</th><th>Where</th>%s</tr></thead>\n"
             "<tbody>\n",
             columns);
}

static void close_table(struct page *page, uint32_t rows)
{
    page_put(page, "</tbody>\n</table>\n%s", rows > ROWS_SHOWN ? "</details>\n" : "");
}

static void put_runners(struct page *page)
{
    const struct pack_account *account = page->pack->account;
    uint32_t rows = 0;

    for (uint32_t i = 0; i < account->runners_count; i++)
        rows += account->runners[i].runs_count > 0;
    if (rows == 0) return;
    page_put(page, "<h3 id=ran>In service in the interval, by model</h3>\n");
    open_table(page, rows, "row", "<th>First</th><th>Last</th>");
    for (uint32_t i = 0; i < account->runners_count; i++) {
        const struct pack_runner *runner = &account->runners[i];

        if (runner->runs_count == 0) continue;
        page_put(page, "<tr><th scope=row>");
        put_runner(page, runner);
        page_put(page, "</th><td>");
        const struct pack_range hull =
            put_places(page, &(struct pack_case){.runner = runner}, account->range);

        page_put(page, "</td><td data-label=First>");
        put_time(page, hull.from_ms);
        page_put(page, "</td><td data-label=Last>");
        put_end(page, hull.until_ms);
        page_put(page, "</td></tr>\n");
    }
    close_table(page, rows);
}

static void put_heading(struct page *page)
{
    const struct pack_account *account = page->pack->account;

    page_put(page, "<section id=interval>\n<h2>What %s",
             page_has(page, EDITION_OBSERVED_RUNS) ? "was in service" : "ran");
    if (page->pack->question.has_from) {
        page_put(page, " from ");
        put_time(page, account->range.from_ms);
    }
    page_put(page, " until ");
    put_end(page, account->range.until_ms);
    page_put(page, " UTC</h2>\n");
}

void page_account(struct page *page)
{
    const struct pack_account *account = page->pack->account;
    char text[PACK_ACCOUNT_TEXT_SIZE];

    if (!pack_has_account(page->pack)) return;
    put_heading(page);
    page_put(page, "<p class=\"answer%s\">%s</p>\n",
             pack_headcount_total(account->affected[EFFECT_RAN_STOPPED]) > 0 &&
                     !account->control_worked
                 ? " stopped"
                 : "",
             pack_account_text(account, text));
    put_service_totals(page);
    put_causes(page);
    page_put(page,
             "<p class=hint>This account is inferred from the pack's records. A sender can "
             "omit records, so it does not prove that anything was allowed to run "
             "(<a href=\"#inferred\">limits</a>).</p>\n");
    for (uint32_t i = 0; i < account->stops_count; i += count_of_kind(account, i))
        put_kind(page, account->stops + i, count_of_kind(account, i));
    put_runners(page);
    if (page_has(page, EDITION_OBSERVED_RUNS) && account->stops_count > 0)
        page_put(page,
                 "<p class=hint>A deployment or an alias is a record, and does not show that a "
                 "version ran. An observation is the claim of one gate or observer. A stop of "
                 "a replica therefore removes no case from this account.</p>\n");
    page_put(
        page,
        "<p class=hint id=inferred>A stop is a recorded cause for which a version may not "
        "run. The account has those of the versions and of their inputs that applied in "
        "the interval, even if they began earlier. A version is only possibly stopped if "
        "the pack does not show that the stop was binding for it or when the stop ended, "
        "or if its service is uncertain. The end of a stop is the first record that "
        "appears to end it, such as the next pass of a test, which may not have sufficed. "
        "The account omits archived models. It can also miss these stops if they had ended "
        "when the pack was written: a missed limit that the newest approval does not have, "
        "the expiry of an approval whose renewal has no end, and a compromised key that "
        "signed neither the approval nor a vote. For the exact answers of the ledger's "
        "rules, run <code>tally report live --periods</code> on the whole log."
        "</p>\n</section>\n");
}

/* ---- aliases and observations ------------------------------------------------------------ */

static void put_run(struct page *page, const struct pack_runner *runner,
                    const struct pack_run *run)
{
    page_put(page, "<tr><th scope=row>");
    put_runner(page, runner);
    page_put(page, "</th><td>");
    put_place(page, run);
    page_put(page, "</td><td data-label=From>");
    put_time(page, run->range.from_ms);
    page_mark(page, run->from_index);
    page_put(page, "</td><td data-label=Until>");
    if (run->until_index != 0) {
        put_time(page, run->range.until_ms);
        page_mark(page, run->until_index);
    } else {
        page_put(page, "no end in this pack");
    }
    page_put(page, "</td></tr>\n");
}

void page_other_periods(struct page *page)
{
    const struct pack_account *account = page->pack->account;
    const uint32_t rows =
        account->runs_counts[PACK_ALIASED] + account->runs_counts[PACK_OBSERVED];

    if (rows == 0) return;
    page_put(page,
             "<h3>Aliases and observations</h3>\n<p class=denied>Unproven: periods may be "
             "missing, or may have begun or ended earlier.%s</p>\n",
             account->selects_observations ? " The observations may be a selection." : "");
    page_put(page, "<p class=details>An observed period is listed where the artifact was not "
                   "recorded as live.</p>\n");
    open_table(page, rows, "period", "<th>From</th><th>Until</th>");
    for (uint32_t i = 0; i < account->runners_count; i++)
        for (uint32_t k = 0; k < account->runners[i].runs_count; k++)
            if (account->runners[i].runs[k].way != PACK_DEPLOYED)
                put_run(page, &account->runners[i], &account->runners[i].runs[k]);
    close_table(page, rows);
}
