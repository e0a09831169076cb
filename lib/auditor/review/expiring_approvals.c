/* A node judges an approval by reading its version's whole lineage. The times of the promotions
 * therefore select the few versions about which it is asked, and those reads share a round
 * trip. */
#include "auditor/review/expiring_approvals.h"

#include <stdlib.h>
#include <string.h>

#include "auditor/status/nearness.h"
#include "auditor/status/serving_list.h"
#include "base/count.h"
#include "base/scoped.h"
#include "base/text/text.h"
#include "client/read/observations.h"
#include "client/read/search.h"
#include "client/read/validity.h"
#include "governance/state/subject.h"

enum {
    EXPIRED_LISTED_MS = 14 * 24 * 60 * 60 * 1000,
    NEWEST_MAX = 8, /* the versions of a model among which a successor is sought */
};

struct approval {
    const char *version;
    uint64_t due_ms;
    bool is_near, serves;
    bool is_leading; /* no version that was registered later is known to be valid */
};

/* The approvals of one model for one environment. */
struct line {
    const char *model, *environment;
    MAP_OF(struct approval) approvals; /* by version */
    MAP_OF(bool) promoted;             /* the versions whose approval may still be valid */
    const char *newest[NEWEST_MAX];    /* of those, by their registration */
    size_t newest_count;
};

struct survey {
    struct cluster cluster;
    const char *environment; /* or NULL */
    struct region *region;
    struct tally_diag *diag;
    uint64_t now_ms;
    MAP_OF(bool) serving; /* by version and environment */
    MAP_OF(bool) asked;   /* versions; true once the node has judged their approvals */
    uint64_t *lifetimes_ms, longest_ms;
    size_t lifetimes_count;
    size_t must_stop;
    MAP_OF(struct line) lines; /* by model and environment */
};

static const char *key_of(const struct survey *survey, const char *subject,
                          const char *environment)
{
    return region_printf(survey->region, "%s %s", subject, environment);
}

static struct line *line_of(struct survey *survey, const char *version, const char *environment)
{
    const char *model = SUBJECT_TOP(version);
    struct line *line =
        REGION_MAP_PUT(survey->region, &survey->lines, key_of(survey, model, environment));

    if (line->model != nullptr) return line;
    line->model = region_strdup(survey->region, model);
    line->environment = region_strdup(survey->region, environment);
    return line;
}

static bool is_near(const struct survey *survey, uint64_t start_ms, uint64_t due_ms)
{
    return survey->now_ms >= nearness_begins_ms(start_ms, due_ms, NEARNESS_MS_MAX);
}

static bool is_long_past(const struct survey *survey, uint64_t due_ms)
{
    return due_ms + EXPIRED_LISTED_MS <= survey->now_ms;
}

static bool is_wanted(const struct survey *survey, const char *environment)
{
    return survey->environment == nullptr || text_same(survey->environment, environment);
}

/* ---- reading ---- */

static enum tally_err read_serving(struct survey *survey)
{
    const struct tally_serving_query query = {.environment = survey->environment};
    struct pages pages = {survey->cluster, .diag = survey->diag};

    while (pages_serving(&pages, query)) {
        for (size_t i = 0; i < pages.serving->items_count; i++) {
            const struct tally_serving *item = &pages.serving->items[i];
            const char *version = serving_version(item);

            *REGION_MAP_PUT(survey->region, &survey->serving,
                            key_of(survey, version, item->environment)) = true;
            if (text_same(item->answer->reason, "approval_expired"))
                *REGION_MAP_PUT(survey->region, &survey->asked, version) = false;
            survey->must_stop += item->answer->check.answer != TALLY_OK;
            survey->now_ms = max_u64(survey->now_ms, item->answer->as_of_ms);
        }
    }
    return pages.err;
}

static void add_lifetime(struct survey *survey, uint64_t lifetime_ms)
{
    lifetime_ms = min_u64(lifetime_ms, INT64_MAX); /* so that no sum overflows */
    for (size_t i = 0; i < survey->lifetimes_count; i++)
        if (survey->lifetimes_ms[i] == lifetime_ms) return;
    REGION_APPEND(survey->region, survey->lifetimes_ms, survey->lifetimes_count, lifetime_ms);
    survey->longest_ms = max_u64(survey->longest_ms, lifetime_ms);
}

/* An approval keeps the lifetime that its own policy gave it, so every policy counts. */
static enum tally_err read_lifetimes(struct survey *survey)
{
    struct arena *arena = region_arena(survey->region);
    struct history published;

    TRY(history_policies(survey->cluster, arena, &published, survey->diag));
    for (uint32_t i = 0; i < published.count; i++) {
        struct policy policy;

        TRY(policy_decode(published.events[i].event.policy_published.policy, arena, &policy,
                          survey->diag));
        for (uint32_t r = 0; r < policy.rules_count; r++)
            for (uint32_t c = 0; c < policy.rules[r].clauses_count; c++)
                if (policy.rules[r].clauses[c].type == POLICY_CLAUSE_VALID_FOR)
                    add_lifetime(survey, policy.rules[r].clauses[c].valid_for_ms);
    }
    return TALLY_OK;
}

static enum tally_err take_promotion(void *context, const struct history_event *item,
                                     bool *ret_stop)
{
    struct survey *survey = context;
    const struct event *event = &item->event;

    *ret_stop = is_long_past(survey, item->time_ms + survey->longest_ms);
    if (*ret_stop || !is_wanted(survey, event->environment)) return TALLY_OK;
    struct line *line = line_of(survey, event->subject, event->environment);

    *REGION_MAP_PUT(survey->region, &line->promoted, event->subject) = true;
    for (size_t i = 0; i < survey->lifetimes_count; i++) {
        const uint64_t due_ms = item->time_ms + survey->lifetimes_ms[i];

        if (is_near(survey, item->time_ms, due_ms) && !is_long_past(survey, due_ms))
            *REGION_MAP_PUT(survey->region, &survey->asked, event->subject) = false;
    }
    return TALLY_OK;
}

static void take_approval(struct survey *survey, const struct validity_item *item)
{
    const char *version = item->record.event.subject;
    const char *environment = item->record.event.environment;
    const uint64_t due_ms = item->deadline.due_ms;

    if (item->deadline.kind != DEADLINE_APPROVAL || !is_wanted(survey, environment)) return;
    const bool serves =
        MAP_GET(&survey->serving, key_of(survey, version, environment)) != nullptr;

    if (!serves && is_long_past(survey, due_ms)) return;
    struct line *line = line_of(survey, version, environment);

    *REGION_MAP_PUT(survey->region, &line->approvals, version) =
        (struct approval){.version = region_strdup(survey->region, version),
                          .due_ms = due_ms,
                          .is_near = is_near(survey, item->record.time_ms, due_ms),
                          .serves = serves};
}

/* Asks the node about each version in `asked` that it has not judged yet. */
static enum tally_err judge_versions(struct survey *survey)
{
    SCOPED_ARENA(arena, survey->diag);

    MAP_EACH (&survey->asked, is_judged) {
        struct validity_list list;

        if (*is_judged) continue;
        *is_judged = true;
        arena_reset(arena);
        TRY(cluster_tolerate(survey->cluster,
                             validity_read(survey->cluster, EVENT_STAGE_TRANSITIONED,
                                           map_key(is_judged), arena, &list, survey->diag)));
        for (uint32_t i = 0; i < list.count; i++) take_approval(survey, &list.items[i]);
    }
    return TALLY_OK;
}

static enum tally_err take_registration(void *context, const struct history_event *item,
                                        bool *ret_stop)
{
    struct line *line = context;
    const bool *promoted = MAP_GET(&line->promoted, item->event.subject);

    if (promoted != nullptr) line->newest[line->newest_count++] = map_key(promoted);
    *ret_stop = line->newest_count == min_u64(NEWEST_MAX, line->promoted.map.count);
    return TALLY_OK;
}

/* A renewal is the newest promotion of an old version, so only the registrations give the
 * order. It matters only if an approval may be superseded. */
static enum tally_err find_newest(struct survey *survey, struct line *line)
{
    const struct history_search newest_first = {
        line->model, SEARCH_TYPES(EVENT_VERSION_REGISTERED), .context = line};
    bool has_doubt = false;

    MAP_EACH (&line->approvals, approval) has_doubt |= approval->is_near && !approval->serves;
    if (!has_doubt || line->promoted.map.count < 2) return TALLY_OK;
    TRY(search_each(survey->cluster, &newest_first, take_registration, survey->diag));
    for (size_t i = 0; i < line->newest_count; i++)
        if (MAP_GET(&survey->asked, line->newest[i]) == nullptr)
            *REGION_MAP_PUT(survey->region, &survey->asked, line->newest[i]) = false;
    return TALLY_OK;
}

static enum tally_err read_approvals(struct survey *survey)
{
    const struct cluster cluster = survey->cluster;
    const struct history_search promotions = {
        .types = SEARCH_TYPES(EVENT_STAGE_TRANSITIONED), .context = survey, .is_long = true};
    struct observation_reader clock;

    TRY(observations_open(cluster, &clock, survey->diag));
    survey->now_ms = clock.now_ms;
    TRY(cluster_tolerate(cluster, read_serving(survey)));
    TRY(read_lifetimes(survey));
    if (survey->lifetimes_count == 0) return TALLY_OK;
    TRY(search_each(cluster, &promotions, take_promotion, survey->diag));
    TRY(judge_versions(survey));
    MAP_EACH (&survey->lines, line) TRY(cluster_tolerate(cluster, find_newest(survey, line)));
    return judge_versions(survey);
}

/* ---- selecting ---- */

static void mark_leading(struct line *line, uint64_t now_ms)
{
    for (size_t i = 0; i < line->newest_count; i++) {
        struct approval *approval = MAP_GET(&line->approvals, line->newest[i]);

        if (approval == nullptr) continue;
        approval->is_leading = true;
        if (approval->due_ms > now_ms) return;
    }
    MAP_EACH (&line->approvals, approval) approval->is_leading = true;
}

static void list_line(const struct line *line, uint64_t now_ms, struct region *region,
                      struct expiring_approvals *list)
{
    MAP_EACH (&line->approvals, approval) {
        const bool has_expired = approval->due_ms <= now_ms;
        const bool is_superseded = !approval->serves && !approval->is_leading;

        if (!approval->is_near || (has_expired && is_superseded)) continue;
        REGION_APPEND(
            region, list->items, list->count,
            (struct expiring_approval){.version = region_strdup(region, approval->version),
                                       .environment = region_strdup(region, line->environment),
                                       .expires_ms = approval->due_ms,
                                       .has_expired = has_expired,
                                       .is_superseded = is_superseded});
    }
}

static int earliest_first(const void *a, const void *b)
{
    const struct expiring_approval *one = a, *other = b;

    if (one->expires_ms != other->expires_ms)
        return one->expires_ms < other->expires_ms ? -1 : 1;
    return strcmp(one->version, other->version);
}

static void close_region(struct region **region)
{
    region_close(*region);
}

enum tally_err expiring_approvals_read(struct cluster cluster, const char *environment,
                                       struct region *region,
                                       struct expiring_approvals *ret_list,
                                       struct tally_diag *diag)
{
    SCOPED(close_region) struct region *scratch = region_open();
    struct survey survey = {cluster, environment, scratch, .diag = diag};

    TRY(read_approvals(&survey));
    struct expiring_approvals list = {.must_stop = survey.must_stop};

    MAP_EACH (&survey.lines, line) {
        mark_leading(line, survey.now_ms);
        list_line(line, survey.now_ms, region, &list);
    }
    if (list.count > 1) qsort(list.items, list.count, sizeof *list.items, earliest_first);
    *ret_list = list;
    return TALLY_OK;
}
