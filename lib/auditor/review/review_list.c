/* Lists the requests and the tasks of a review.
 *
 * The node decides everything that is stated here about a request: whom it waits for, what the
 * policy still lacks, which tier applies, and how each metric is judged. This file selects
 * those responses, copies them into the review, and adds each request's discussion. */
#include <string.h>

#include "auditor/review/review_work.h"
#include "base/count.h"
#include "base/text/text.h"
#include "client/read/cluster.h"
#include "client/workflow/discussion.h"
#include "crypto/hash.h"
#include "formats/event/fact_kinds.h"
#include "formats/event/feature.h"
#include "governance/eligibility/cause.h"

static struct tally_hash hash_from(const uint8_t bytes[TALLY_HASH_BYTES])
{
    struct tally_hash hash;

    memcpy(hash.bytes, bytes, sizeof hash.bytes);
    return hash;
}

/* A response has zeros in place of the hash of an absent event. */
static bool names_event(const uint8_t bytes[TALLY_HASH_BYTES])
{
    const struct tally_hash hash = hash_from(bytes);

    return !hash_is_zero(&hash);
}

/* ---- questions and answers ---- */

static bool is_by(const struct history_event *item, const char *person)
{
    if (item == NULL || person[0] == '\0') return false;
    return strcmp(item->event.actor, person) == 0 ||
           strcmp(item->event.on_behalf_of, person) == 0;
}

static struct review_message message_of(const struct review_work *work,
                                        const struct history *history,
                                        const struct history_event *request,
                                        const struct history_event *item)
{
    const struct event_ref *question = event_ref(&item->event, REL_CAUSED_BY);
    struct review_message message = {
        .kind = REVIEW_OPEN_QUESTION,
        .act = dossier_act_of(item, work->region),
        .index = item->index,
        .file = review_optional_text(work, item->event.transition.file),
    };

    if (question != NULL) {
        message.kind = REVIEW_ANSWER;
        message.question = question->event_hash;
    } else if (discussion_is_answered(history, request, &item->event)) {
        message.kind = REVIEW_ANSWERED_QUESTION;
    }
    return message;
}

static struct review_discussion discussion_in(const struct review_work *work,
                                              const struct history *history,
                                              const struct review_heading *heading)
{
    const struct history_event *request = history_find(history, &heading->act.event);
    const struct history_event *registration =
        history_newest(history, EVENT_VERSION_REGISTERED);
    const bool is_author = is_by(request, work->me) || is_by(registration, work->me);
    const struct history_event next_request = {
        .index = UINT64_MAX,
        .event = {.type = EVENT_APPROVAL_REQUESTED, .environment = heading->environment},
    };
    struct review_discussion discussion = {0};

    /* A promotion without a request has the open questions that a request would inherit. */
    if (request == NULL) request = &next_request;
    for (uint32_t i = 0; i < history->count; i++) {
        const struct history_event *item = &history->events[i];

        if (!discussion_has(history, request, &item->event)) continue;
        const struct review_message message = message_of(work, history, request, item);

        REGION_APPEND(work->region, discussion.items, discussion.count, message);
        if (message.kind != REVIEW_OPEN_QUESTION) continue;
        discussion.unanswered++;
        if (is_author && !is_by(item, work->me)) discussion.to_answer = true;
    }
    return discussion;
}

static enum tally_err add_discussion(struct review_work *work, struct review_request *request)
{
    const struct records records = work->records;
    const char *version = request->heading.version;
    struct history history;
    enum tally_err err = TALLY_OK;

    if (work->level == 0) err = cluster_level(records.cluster, &work->level, records.diag);
    if (err != TALLY_OK || !level_has(work->level, FEATURE_REQUEST_COMMENTS)) return err;

    /* Most versions have no comments, and then their other events are not needed. */
    arena_reset(records.arena);
    err = history_read(records.cluster, version, EVENT_APPROVAL_COMMENTED, records.arena,
                       &history, records.diag);
    if (err != TALLY_OK || history.count == 0) return err;
    err =
        search_without_results(records.cluster, version, records.arena, &history, records.diag);
    if (err == TALLY_OK) request->discussion = discussion_in(work, &history, &request->heading);
    return err;
}

/* ---- the parts of a request ---- */

static struct review_heading heading_of(const struct review_work *work,
                                        const struct tally_approval *approval)
{
    struct region *region = work->region;
    struct review_heading heading = {
        .act.by = region_strdup(region, approval->by),
        .act.time_ms = approval->time_ms,
        .act.event = hash_from(approval->request),
        .version = region_strdup(region, approval->version),
        .environment = region_strdup(region, approval->environment),
        .arguments = review_arguments(approval->version, approval->environment, region),
        .expires_ms = approval->expires_ms,
    };

    for (size_t i = 0; i < approval->votes_count; i++) {
        const struct tally_vote *sent = &approval->votes[i];
        const struct review_vote vote = {
            .act.by = region_strdup(region, sent->by),
            .act.time_ms = sent->time_ms,
            .act.event = hash_from(sent->event),
            .lost = review_optional_text(work, sent->lost),
        };

        REGION_APPEND(region, heading.votes, heading.votes_count, vote);
    }
    return heading;
}

static enum tally_err add_warning(const struct review_work *work,
                                  struct review_request *request,
                                  const struct tally_demand_facts *facts)
{
    struct tally_cause *cause = region_alloc(work->region, sizeof *cause);
    const enum tally_err err = cause_copy(region_arena(work->region), *facts->warning, cause);

    if (err != TALLY_OK) return err;
    const struct review_warning warning = {
        .type = cause->kind,
        .cause = cause,
        .text = region_strdup(work->region, facts->warning_text),
    };

    review_warn(work, request, warning);
    return TALLY_OK;
}

static void add_demand(const struct review_work *work, struct review_request *request,
                       const struct tally_demand *sent, const struct tally_demand_facts *facts)
{
    struct review_demand demand = {
        .text = region_strdup(work->region, sent->text),
        .lacks = review_optional_text(work, sent->lacks),
        .facts = *facts,
    };

    demand.facts.kind = region_strdup(work->region, facts->kind);
    demand.facts.lack = region_strdup(work->region, facts->lack);
    demand.facts.subject = region_strdup(work->region, facts->subject);
    demand.facts.tier = demand.facts.warning_text = "";
    REGION_APPEND(work->region, request->demands, request->demands_count, demand);
}

/* A node sends its notices among the requirements. */
static enum tally_err add_demands(const struct review_work *work,
                                  struct review_request *request,
                                  const struct tally_approval *approval,
                                  const struct tally_demand_facts *facts)
{
    enum tally_err err = TALLY_OK;

    for (size_t i = 0; i < approval->demands_count && err == TALLY_OK; i++) {
        if (text_same(facts[i].kind, DEMAND_TIER))
            request->tier = region_strdup(work->region, facts[i].tier);
        else if (text_same(facts[i].kind, DEMAND_WARNING))
            err = add_warning(work, request, &facts[i]);
        else
            add_demand(work, request, &approval->demands[i], &facts[i]);
    }
    return err;
}

/* A node calls every limit "met" that does not prevent the approval. */
static const char *outcome_of(const struct tally_metric *metric)
{
    const bool is_relative =
        text_same(metric->threshold, "max_drop") || text_same(metric->threshold, "max_rise");
    const bool lacks_comparison = is_relative && metric->value_in_use[0] == '\0';

    if (lacks_comparison && text_same(metric->outcome, "met")) return REVIEW_NOT_JUDGED;
    return metric->outcome;
}

static struct review_metrics metrics_of(const struct review_work *work,
                                        const struct tally_approval_metrics *sent)
{
    struct region *region = work->region;
    struct review_metrics metrics = {
        .omitted = sent->omitted,
        .version_in_use = review_optional_text(work, sent->version_in_use),
    };

    for (size_t i = 0; i < sent->count; i++) {
        const struct tally_metric *metric = &sent->items[i];
        const struct tally_metric copy = {
            .category = region_strdup(region, metric->category),
            .suite = region_strdup(region, metric->suite),
            .name = region_strdup(region, metric->name),
            .group = region_strdup(region, metric->group),
            .value = region_strdup(region, metric->value),
            .value_in_use = region_strdup(region, metric->value_in_use),
            .threshold = region_strdup(region, metric->threshold),
            .limit = region_strdup(region, metric->limit),
            .outcome = region_strdup(region, outcome_of(metric)),
        };

        REGION_APPEND(region, metrics.items, metrics.count, copy);
    }
    return metrics;
}

/* ---- which requests are listed ---- */

static bool matches_query(const struct review_query *query, const struct review *review,
                          const struct tally_approval *approval)
{
    if (query->environment != NULL && strcmp(query->environment, approval->environment) != 0)
        return false;
    if (names_event(approval->request)) return true;
    /* This entry is only the version's status, which the node sends after the requests. */
    return query->unrequested && review->requests_count == 0;
}

static enum review_turn turn_of(const struct tally_approval *approval, const char *me)
{
    if (approval->waits || me[0] == '\0') return REVIEW_WAITS;
    for (size_t i = 0; i < approval->votes_count; i++)
        if (strcmp(approval->votes[i].by, me) == 0) return REVIEW_ALREADY_APPROVED;
    if (strcmp(approval->by, me) == 0) return REVIEW_OWN_REQUEST;
    return REVIEW_WOULD_NOT_COUNT;
}

static bool is_stuck(const struct tally_approval *approval)
{
    return approval->stuck[0] != '\0';
}

/* Has the person asked to see this request, or is the next step theirs? */
static bool is_relevant(const struct review_work *work, const struct tally_approval *approval)
{
    if (work->query->all || work->query->version != NULL) return true;
    if (turn_of(approval, work->me) == REVIEW_WAITS) return true;
    if (strcmp(approval->by, work->me) != 0) return false;
    /* The requester must replace a stuck request, and promote after the last vote. */
    return is_stuck(approval) || approval->votes_missing == 0;
}

/* ---- the lists ---- */

/* A node returns requests in no particular order, so both lists are sorted by insertion.
 * Requests of the same time keep the node's order. */
static void insert_request(struct review *review, const struct review_request *request)
{
    const uint64_t time_ms = request->heading.act.time_ms;
    size_t at = review->requests_count;

    (void)REGION_PUSH(review->region, review->requests, review->requests_count);
    for (; at > 0 && time_ms < review->requests[at - 1].heading.act.time_ms; at--)
        review->requests[at] = review->requests[at - 1];
    review->requests[at] = *request;
}

static void insert_stuck(struct review *review, const struct review_stuck *stuck)
{
    const uint64_t time_ms = stuck->heading.act.time_ms;
    size_t at = review->stuck_count;

    (void)REGION_PUSH(review->region, review->stuck, review->stuck_count);
    for (; at > 0 && time_ms < review->stuck[at - 1].heading.act.time_ms; at--)
        review->stuck[at] = review->stuck[at - 1];
    review->stuck[at] = *stuck;
}

/* A request can be decided after it got stuck. The node judges nothing for such a request, so
 * the version's status, which follows it, is shown under its heading. */
static void adopt_heading(const struct review_work *work, const struct review *review,
                          struct review_heading *heading)
{
    if (review->stuck_count > 0)
        *heading = review->stuck[0].heading;
    else
        heading->act = *work->asked;
}

/* `metrics` may be NULL. */
static enum tally_err add_request(struct review_work *work, struct review *review,
                                  const struct tally_approval *approval,
                                  const struct tally_demand_facts *demand_facts,
                                  const struct tally_approval_metrics *metrics)
{
    struct review_request request = {
        .heading = heading_of(work, approval),
        .turn = turn_of(approval, work->me),
        .is_past = work->asked != NULL,
        .is_renewal = names_event(approval->transition),
        .votes_missing = approval->votes_missing,
        .has_metrics = metrics != NULL,
    };

    if (work->asked != NULL && !names_event(approval->request))
        adopt_heading(work, review, &request.heading);
    enum tally_err err = add_discussion(work, &request);

    if (err == TALLY_OK) err = add_demands(work, &request, approval, demand_facts);
    if (err != TALLY_OK) return err;
    if (!is_relevant(work, approval) && !request.discussion.to_answer) {
        REGION_APPEND(review->region, review->unlisted, review->unlisted_count, request);
        review->hidden++;
        return TALLY_OK;
    }
    if (metrics != NULL) request.metrics = metrics_of(work, metrics);
    review_warn_of_units(work, &request);
    insert_request(review, &request);
    return TALLY_OK;
}

static void add_stuck(const struct review_work *work, struct review *review,
                      const struct tally_approval *approval)
{
    if (!is_relevant(work, approval)) {
        review->hidden++;
        return;
    }
    const struct review_stuck stuck = {
        .heading = heading_of(work, approval),
        .why = region_strdup(work->region, approval->stuck),
        .may_ask_again = approval->again,
    };

    insert_stuck(review, &stuck);
}

const struct review_duty_form *review_duty_form(enum event_type type)
{
    static const struct review_duty_form forms[] = {
        {EVENT_BREAKGLASS_OPENED, EVENT_BREAKGLASS_REVIEWED, "breakglass review", "incident",
         " --finding=FINDING --report=FILE"},
        {EVENT_ERASURE_REQUESTED, EVENT_ERASURE_EXECUTED, "erase execute", "subject",
         " --method=METHOD"},
        {EVENT_RECIPE_PROPOSED, EVENT_RECIPE_APPROVED, "recipe approve", "recipe", ""},
    };

    for (size_t i = 0; i < COUNT(forms); i++)
        if (forms[i].type == type) return &forms[i];
    return NULL;
}

static void add_duty(struct review *review, const struct tally_duty *sent)
{
    const struct review_duty_form *form = review_duty_form((enum event_type)sent->type);

    if (form == NULL) return;
    const struct review_duty duty = {
        .type = (enum event_type)sent->type,
        .subject = region_strdup(review->region, sent->subject),
        .by = region_strdup(review->region, sent->by),
        .due_ms = sent->due_ms,
        .command = region_printf(review->region, "tally %s --%s=%s", form->command,
                                 form->subject_option, sent->subject),
    };

    REGION_APPEND(review->region, review->duties, review->duties_count, duty);
}

static enum tally_err add_page(struct review_work *work, struct review *review,
                               const struct tally_approvals_result *page)
{
    enum tally_err err = TALLY_OK;

    for (size_t i = 0; i < page->approvals_count && err == TALLY_OK; i++) {
        const struct tally_approval *approval = &page->approvals[i];
        const struct tally_approval_metrics *metrics =
            page->metrics == NULL ? NULL : &page->metrics[i];

        if (!matches_query(work->query, review, approval)) continue;
        if (is_stuck(approval))
            add_stuck(work, review, approval);
        else
            err = add_request(work, review, approval, page->demand_facts[i], metrics);
    }
    for (size_t i = 0; i < page->duties_count; i++) add_duty(review, &page->duties[i]);
    return err;
}

enum tally_err review_list(struct review_work *work, struct review *review)
{
    struct pages pages = {work->records.cluster, .diag = work->records.diag};
    struct tally_approvals_query query = {.version = work->query->version, .person = work->me};

    /* An environment makes the node add the version's status there. */
    if (work->query->unrequested) query.environment = work->query->environment;
    if (text_or_null(query.version) != NULL && text_or_null(query.environment) != NULL &&
        work->me[0] == '\0') {
        const struct tally_approvals_result *page = NULL; /* one version has only one */

        query.after = "";
        const enum tally_err err =
            pages.cluster.calls->approvals(pages.cluster.client, &query, &page, pages.diag);

        if (err != TALLY_OK) return err;
        work->known = page;
        return add_page(work, review, page);
    }
    while (pages_approvals(&pages, query)) pages.err = add_page(work, review, pages.approvals);
    return pages.err;
}
