/* Writes the section about what was in service, from edition 5 on: a table of periods for
 * each endpoint (pack_service.h), with the approval of each period and the cause of its end.
 *
 * The word "proven" stands only for the periods. What the section adds to a period comes from
 * the other records of the pack, which are a selection. */
#include <string.h>

#include "auditor/evidence/pack/pack_account.h"
#include "auditor/evidence/page/html.h"
#include "auditor/evidence/page/page.h"
#include "crypto/hash.h"
#include "governance/state/subject.h"

enum {
    OTHERS_MAX = 10,  /* periods of other versions at an endpoint; with more, none is listed */
    RENEWALS_MAX = 4, /* of one period; the newest ones are listed */
    FINDINGS_MAX = 4, /* likewise, for the version and for the endpoint */
};

/* Positions in page->events, in ascending order. */
struct positions {
    uint32_t *items;
    uint32_t count;
};

struct section {
    struct page *page;
    MAP_OF(struct positions) approvals; /* by approval_key() */
    MAP_OF(struct positions) findings;  /* and incidents, by the subject that they are about */
};

/* ---- the records that concern a period --------------------------------------------------- */

static const char *approval_key(struct page *page, const char *version, const char *environment)
{
    return region_printf(page->region, "%s@%s", version, environment);
}

/* Returns the list to which an allowed record belongs, or NULL. */
static struct positions *list_of(struct section *section, const struct page_event *entry)
{
    struct page *page = section->page;

    if (entry->type == EVENT_STAGE_TRANSITIONED)
        return REGION_MAP_PUT(page->region, &section->approvals,
                              approval_key(page, entry->subject, entry->environment));
    if (entry->type == EVENT_INCIDENT_OPENED)
        return REGION_MAP_PUT(page->region, &section->findings,
                              entry->item->event.incident.about);
    if (!page_is_decision(entry)) return NULL;
    return REGION_MAP_PUT(page->region, &section->findings, entry->subject);
}

static void index_records(struct section *section)
{
    struct page *page = section->page;

    PAGE_EACH (page, entry) {
        struct positions *list = entry->allowed ? list_of(section, entry) : NULL;

        if (list == NULL) continue;
        REGION_APPEND(page->region, list->items, list->count, (uint32_t)(entry - page->events));
    }
}

/* Returns the part of a list with from <= index < to. `list` may be NULL. */
static struct positions between(const struct page *page, const struct positions *list,
                                uint64_t from, uint64_t to)
{
    struct positions part = list == NULL ? (struct positions){.count = 0} : *list;

    while (part.count > 0 && page->events[part.items[part.count - 1]].index >= to) part.count--;
    while (part.count > 0 && page->events[part.items[0]].index < from) {
        part.items++;
        part.count--;
    }
    return part;
}

static struct positions during(const struct page *page, const struct positions *list,
                               const struct service_period *period)
{
    struct positions part =
        between(page, list, period->from.index,
                period->end == SERVICE_NOT_ENDED ? UINT64_MAX : period->until.index);

    /* Later records must not displace those of the interval. */
    while (pack_has_account(page->pack) && part.count > 0 &&
           page->events[part.items[part.count - 1]].time_ms >=
               page->pack->account->range.until_ms)
        part.count--;
    return part;
}

/* Says how many records exceed the limit, and returns that number. */
static uint32_t put_skipped(struct page *page, uint32_t count, uint32_t limit, const char *unit)
{
    if (count <= limit) return 0;
    page_put(page, "<dd class=hint>The list of records has ");
    page_amount(page->to, count - limit, unit);
    page_put(page, " from this period.</dd>\n");
    return count - limit;
}

/* Returns the newest approval before a period, or NULL if the pack visibly lacks it. */
static const struct page_event *first_approval(const struct page *page,
                                               const struct positions *approvals,
                                               const struct pack_period *period)
{
    const struct positions earlier = between(page, approvals, 0, period->recorded->from.index);

    if (earlier.count == 0) return NULL;
    if (period->rollout != NULL && !hash_is_zero(&period->rollout->deployment.transition) &&
        page_entry(page, &period->rollout->deployment.transition) == NULL)
        return NULL;
    return &page->events[earlier.items[earlier.count - 1]];
}

/* `approvals` may be NULL. */
static void put_approvals(struct page *page, const struct positions *approvals,
                          const struct pack_period *period)
{
    const struct page_event *first = first_approval(page, approvals, period);
    const struct positions renewals = during(page, approvals, period->recorded);

    if (first == NULL)
        page_put(page, "<dt>Approval</dt><dd>This pack does not show it.</dd>\n");
    else
        page_approval(page, "Approval", first);
    for (uint32_t i = put_skipped(page, renewals.count, RENEWALS_MAX, "further approval");
         i < renewals.count; i++)
        page_approval(page, "Later approval", &page->events[renewals.items[i]]);
}

static void put_dated(struct page *page, const struct page_event *entry)
{
    const struct event *event = &entry->item->event;

    arena_reset(page->scratch);
    page_put(page, "<dd>On %s, ", PAGE_TIME(entry->time_ms));
    page_sentence(page, entry->item);
    if (event->type == EVENT_INCIDENT_OPENED && event->incident.occurred_ms != 0)
        page_put(page, " It occurred on %s.", PAGE_TIME(event->incident.occurred_ms));
    if (pack_use_of(page->pack, entry->index) >= PACK_ENDED_FAILURE)
        page_put(page, " The ledger counted this result as a failure.");
    page_mark(page, entry->index);
    page_put(page, "</dd>\n");
}

/* Only failed results are folded, because automation can record any number of them. */
static void put_all_findings(struct page *page, struct positions found)
{
    uint32_t results = 0;

    for (uint32_t i = 0; i < found.count; i++)
        results += page->events[found.items[i]].type == EVENT_EVALUATION_RECORDED;
    (void)put_skipped(page, results, FINDINGS_MAX, "earlier failure");
    for (uint32_t i = 0; i < found.count; i++) {
        const struct page_event *entry = &page->events[found.items[i]];

        if (entry->type != EVENT_EVALUATION_RECORDED || results-- <= FINDINGS_MAX)
            put_dated(page, entry);
    }
}

static void put_findings(struct section *section, const char *label, const char *subject,
                         const struct service_period *period)
{
    struct page *page = section->page;
    const struct positions found = during(page, MAP_GET(&section->findings, subject), period);

    if (found.count > 0) page_put(page, "<dt>%s</dt>\n", label);
    if (page->pack->account != NULL) {
        put_all_findings(page, found);
        return;
    }
    for (uint32_t i = put_skipped(page, found.count, FINDINGS_MAX, "earlier record");
         i < found.count; i++)
        put_dated(page, &page->events[found.items[i]]);
}

/* ---- one period -------------------------------------------------------------------------- */

/* Returns the record that ended a period, or NULL. After a gap, an activation shows only that
 * the period had ended by then, whereas a rollback or a retirement names what it ends. */
static const struct page_event *ending_of(const struct page *page,
                                          const struct pack_period *period)
{
    const enum service_end end = period->recorded->end;

    if (end == SERVICE_NOT_ENDED) return NULL;
    if (period->has_gap && (end == SERVICE_REPLACED || end == SERVICE_REDEPLOYED)) return NULL;
    return page_record(page, period->recorded->until.index);
}

/* As page_artifact(), but a narrow column can break the name before "version/". */
static void put_name(struct page *page, const struct pack_artifact *artifact)
{
    const char *version = page_version_of(page, artifact);

    if (version == NULL || event_subject_kind(version, NULL) != SUBJECT_VERSION) {
        page_artifact(page, artifact);
        return;
    }
    const char *model = SUBJECT_TOP(version);

    html_between(page->to, artifact->is_stated ? "" : "the files of ", model, "/<wbr>");
    html_word(page->to, version + strlen(model) + 1);
}

static void put_moment(struct page *page, struct service_record record)
{
    page_put(page, "<time>%s</time>", PAGE_TIME(record.time_ms));
    page_mark(page, record.index);
}

static void put_until(struct page *page, const struct pack_period *period)
{
    if (period->recorded->end != SERVICE_NOT_ENDED) {
        if (ending_of(page, period) == NULL) page_put(page, "at the latest ");
        put_moment(page, period->recorded->until);
    } else if (period->is_proven) {
        page_put(page, "still live on <time>%s</time>", PAGE_TIME(page->pack->time_ms));
    } else {
        page_put(page, "unknown");
    }
    if (period->is_proven) return;
    page_put(page, " <p class=denied>Unproven");
    if (period->span != NULL && period->span->until_ms > period->recorded->from.time_ms)
        page_put(page, " after <time>%s</time>", PAGE_TIME(period->span->until_ms));
    page_put(page, "</p>");
}

static void put_cause(struct page *page, const struct pack_period *period)
{
    static const char *const causes[] = {
        [SERVICE_REPLACED] = "replaced by ",
        [SERVICE_REDEPLOYED] = "continued as a new period",
        [SERVICE_ROLLED_BACK] = "rolled back (cause: {cause})",
        [SERVICE_RETIRED] = "taken out of service",
    };
    const struct page_event *ending = ending_of(page, period);

    arena_reset(page->scratch);
    if (ending != NULL)
        page_phrase(page, ending->item, causes[period->recorded->end]);
    else
        page_put(page, "%s", period->is_proven ? "not ended" : "not shown by this pack");
    if (ending != NULL && period->recorded->end == SERVICE_REPLACED)
        put_name(page, &page->pack->service->changes[ending - page->events].named);
}

static void put_ending(struct page *page, const struct page_event *ending)
{
    const struct event_ref *ref = event_ref(&ending->item->event, REL_CAUSED_BY);
    const struct page_event *cause = ref == NULL ? NULL : page_entry(page, &ref->event_hash);

    page_put(page, "<dt>End</dt><dd>");
    page_sentence(page, ending->item);
    page_mark(page, ending->index);
    if (cause != NULL) {
        html_between(page->to, " That record cites ", cause->subject, ".");
        page_mark(page, cause->index);
    }
    page_quotes(page, ending);
    page_put(page, "</dd>\n");
}

static void put_observed(struct page *page, const struct pack_period *period)
{
    const struct pack_account *account = page->pack->account;
    char text[PACK_ACCOUNT_TEXT_SIZE];

    if (!pack_tells_observed(account)) return;
    const struct observed_time time = pack_observed_period(account, period->recorded);
    const char *when = pack_has_account(page->pack) ? " in the interval" : "";

    page_put(page, "<dt>Observations</dt><dd>");
    if (time.running_ms + time.stopped_ms == 0)
        page_put(page, "This pack shows none%s, only the record of its deployment.", when);
    else
        page_put(page, "While it was deployed%s, it was %s.", when,
                 pack_observed_text(time, text));
    if (time.stopped_ms > 0) {
        page_put(page, " It was first observed stopped on ");
        put_moment(page, time.stop);
        page_put(page, ".");
    }
    page_put(page, "</dd>\n");
}

static void put_details(struct section *section, const struct pack_endpoint *endpoint,
                        const struct pack_period *period)
{
    struct page *page = section->page;
    const char *version = page_version_of(page, &period->artifact);
    const struct page_event *ending = ending_of(page, period);
    const struct positions *approvals = NULL;

    if (version != NULL && endpoint->environment != NULL)
        approvals =
            MAP_GET(&section->approvals, approval_key(page, version, endpoint->environment));
    page_put(page, "<tr><td colspan=4><dl class=facts>\n");
    put_approvals(page, approvals, period);
    if (version != NULL) put_findings(section, "Meanwhile", version, period->recorded);
    put_findings(section, "At the endpoint", endpoint->name, period->recorded);
    put_observed(page, period);
    if (ending != NULL) put_ending(page, ending);
    page_put(page, "</dl></td></tr>\n");
}

static void put_period(struct section *section, const struct pack_endpoint *endpoint,
                       const struct pack_period *period)
{
    struct page *page = section->page;

    page_put(page, "<tbody%s>\n<tr><th scope=row>", period->is_asked ? "" : " class=other");
    put_name(page, &period->artifact);
    if (period->recorded->start == SERVICE_RESTORED)
        page_put(page, " <p class=details>restored by a rollback</p>");
    page_put(page, "</th>\n<td data-label=From>");
    put_moment(page, period->recorded->from);
    page_put(page, "</td>\n<td data-label=Until>");
    put_until(page, period);
    page_put(page, "</td>\n<td data-label=Why>");
    put_cause(page, period);
    page_put(page, "</td></tr>\n");
    if (period->is_asked) put_details(section, endpoint, period);
    page_put(page, "</tbody>\n");
}

/* ---- the section ------------------------------------------------------------------------- */

static void put_spans(struct page *page, const struct pack_endpoint *endpoint)
{
    if (endpoint->spans_count == 0) {
        page_put(page, "<p class=denied>Unproven: periods may be missing, or may have ended "
                       "earlier.</p>\n");
        return;
    }
    page_put(page, "<p class=details>Proven complete ");
    for (uint32_t i = 0; i < endpoint->spans_count; i++) {
        const struct pack_span *span = &endpoint->spans[i];

        page_separator(page, i, endpoint->spans_count);
        page_put(page, "from %s%s until %s",
                 span->begins_at_registration ? "the endpoint's registration on " : "",
                 PAGE_TIME(span->from_ms), PAGE_TIME(span->until_ms));
    }
    page_put(page, ".%s</p>\n",
             endpoint->is_complete
                 ? ""
                 : " <b class=denied>Unproven at other times: periods may be missing.</b>");
}

static void put_endpoint(struct section *section, const struct pack_endpoint *endpoint)
{
    struct page *page = section->page;
    const uint32_t others = endpoint->periods_count - endpoint->asked_count;

    html_between(page->to, "<h3>", endpoint->name, "");
    if (endpoint->environment != NULL)
        html_between(page->to, " in ", endpoint->environment, "");
    page_put(page, "</h3>\n");
    put_spans(page, endpoint);
    if (endpoint->periods_count == 0) {
        page_put(page, "<p>%s</p>\n",
                 endpoint->is_complete ? "No version was live." : "This pack shows no period.");
        return;
    }
    if (others > OTHERS_MAX)
        page_put(page, "<p class=details>The table omits other versions, whose deployments are "
                       "in the list of records.</p>\n");
    page_put(page, "<table class=periods>\n<thead><tr><th>Version</th><th>From</th>"
                   "<th>Until</th><th>Why it ended</th></tr></thead>\n");
    for (uint32_t i = 0; i < endpoint->periods_count; i++)
        if (endpoint->periods[i].is_asked || others <= OTHERS_MAX)
            put_period(section, endpoint, &endpoint->periods[i]);
    page_put(page, "</table>\n");
}

static bool has_others(const struct pack *pack)
{
    return pack->account != NULL && (pack->account->runs_counts[PACK_ALIASED] > 0 ||
                                     pack->account->runs_counts[PACK_OBSERVED] > 0);
}

void page_service(struct page *page)
{
    const struct pack_service *service = page->pack->service;
    const struct pack_question *question = &page->pack->question;
    struct section section = {.page = page};

    if (!page_has(page, EDITION_SERVICE_PERIODS)) return;
    index_records(&section);
    page_put(page, "<section id=service>\n<h2>What %s, and when</h2>\n",
             page_has(page, EDITION_OBSERVED_RUNS) ? "was in service" : "ran");
    if (page_has(page, EDITION_OBSERVED_RUNS) && !pack_tells_observed(page->pack->account))
        page_put(page,
                 "<p class=details>The pack may have only a selection of the observations, "
                 "so it does not tell what was running and what had stopped.</p>\n");
    if (service->endpoints_count == 0)
        page_put(page, "<p>This pack shows no %s%s.</p>\n",
                 has_others(page->pack) ? "deployment" : "service period",
                 question->has_from || question->has_to ? " in its interval" : "");
    for (uint32_t i = 0; i < service->endpoints_count; i++)
        put_endpoint(&section, &service->endpoints[i]);
    if (has_others(page->pack)) page_other_periods(page);
    page_put(page,
             "<p class=hint>Service periods are as deployers recorded them, in UTC. They do "
             "not show whether a version was allowed to run throughout%s. Service at an "
             "endpoint that is not listed is unproven: a pack cannot rule it out.</p>\n"
             "</section>\n",
             page->pack->account != NULL ? "" : ", and do not include aliases or observations");
}
