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

enum { EXPIRED_LISTED_MS = 14 * 24 * 60 * 60 * 1000 };

struct approval {
    const char *version;
    uint64_t due_ms;
    bool is_near, serves;
    bool is_leading; /* no version that was registered later has a valid approval */
};

/* The approvals of one model for one environment. */
struct line {
    const char *model, *environment;
    MAP_OF(struct approval) approvals; /* by version */
    uint64_t now_ms;
};

struct survey {
    struct cluster cluster;
    const char *environment; /* or NULL */
    struct region *region;
    struct tally_diag *diag;
    uint64_t now_ms;
    MAP_OF(bool) serving; /* by version and environment */
    MAP_OF(bool) expired; /* the versions that serve after the expiry of an approval */
    size_t must_stop;
    MAP_OF(struct line) lines; /* by model and environment */
};

static const char *key_of(const struct survey *survey, const char *subject,
                          const char *environment)
{
    return region_printf(survey->region, "%s %s", subject, environment);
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
                *REGION_MAP_PUT(survey->region, &survey->expired, version) = true;
            survey->must_stop += item->answer->check.answer != TALLY_OK;
            survey->now_ms = max_u64(survey->now_ms, item->answer->as_of_ms);
        }
    }
    return pages.err;
}

/* An approval keeps the lifetime that its own policy gave it, so every policy counts. */
static enum tally_err find_longest_lifetime(const struct survey *survey, uint64_t *ret_ms)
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
                    *ret_ms = max_u64(*ret_ms, policy.rules[r].clauses[c].valid_for_ms);
    }
    return TALLY_OK;
}

static void take_approval(void *context, const struct validity_item *item)
{
    struct survey *survey = context;
    struct region *region = survey->region;
    const char *version = item->record.event.subject;
    const char *environment = item->record.event.environment;
    const uint64_t due_ms = item->deadline.due_ms;

    if (item->deadline.kind != DEADLINE_APPROVAL) return;
    if (survey->environment != nullptr && !text_same(survey->environment, environment)) return;
    const bool serves =
        MAP_GET(&survey->serving, key_of(survey, version, environment)) != nullptr;

    if (!serves && survey->now_ms - EXPIRED_LISTED_MS >= due_ms) return;
    const char *model = SUBJECT_TOP(version);
    struct line *line =
        REGION_MAP_PUT(region, &survey->lines, key_of(survey, model, environment));

    if (line->model == nullptr)
        *line = (struct line){region_strdup(region, model), region_strdup(region, environment),
                              .now_ms = survey->now_ms};
    *REGION_MAP_PUT(region, &line->approvals, version) = (struct approval){
        .version = region_strdup(region, version),
        .due_ms = due_ms,
        .is_near =
            survey->now_ms >= nearness_begins_ms(item->record.time_ms, due_ms, NEARNESS_MS_MAX),
        .serves = serves};
}

static enum tally_err read_expired(struct survey *survey, const char *version)
{
    struct validity_list list;

    TRY(validity_read(survey->cluster, EVENT_STAGE_TRANSITIONED, version,
                      region_arena(survey->region), &list, survey->diag));
    for (uint32_t i = 0; i < list.count; i++) take_approval(survey, &list.items[i]);
    return TALLY_OK;
}

static enum tally_err read_approvals(struct survey *survey)
{
    const struct cluster cluster = survey->cluster;
    struct observation_reader clock = {};
    uint64_t lifetime_ms = 0;

    TRY(cluster_tolerate(cluster, observations_open(cluster, &clock, survey->diag)));
    survey->now_ms = clock.now_ms;
    TRY(cluster_tolerate(cluster, read_serving(survey)));
    TRY(find_longest_lifetime(survey, &lifetime_ms));
    if (lifetime_ms == 0 || survey->now_ms == 0) return TALLY_OK;
    MAP_EACH (&survey->expired, version)
        TRY(cluster_tolerate(cluster, read_expired(survey, map_key(version))));
    const uint64_t listed_ms = survey->now_ms - EXPIRED_LISTED_MS;

    return validity_each_since(cluster, EVENT_STAGE_TRANSITIONED,
                               listed_ms - min_u64(listed_ms, lifetime_ms), take_approval,
                               survey, survey->diag);
}

/* ---- selecting ---- */

static enum tally_err take_registration(void *context, const struct history_event *item,
                                        bool *ret_stop)
{
    const struct line *line = context;
    struct approval *approval = MAP_GET(&line->approvals, item->event.subject);

    if (approval == nullptr) return TALLY_OK;
    approval->is_leading = true;
    *ret_stop = approval->due_ms > line->now_ms;
    return TALLY_OK;
}

/* A renewal is the newest promotion of an old version, so only the registrations give the
 * order. */
static enum tally_err find_leading(const struct survey *survey, struct line *line)
{
    const struct history_search newest_first = {
        line->model, SEARCH_TYPES(EVENT_VERSION_REGISTERED), .context = line};
    bool has_valid = false, has_doubt = false;

    MAP_EACH (&line->approvals, approval) {
        has_valid |= approval->due_ms > line->now_ms;
        has_doubt |= approval->is_near && !approval->serves;
    }
    if (has_valid && has_doubt && line->approvals.map.count > 1)
        return search_each(survey->cluster, &newest_first, take_registration, survey->diag);
    MAP_EACH (&line->approvals, approval) approval->is_leading = true;
    return TALLY_OK;
}

static void list_line(const struct line *line, struct region *region,
                      struct expiring_approvals *list)
{
    MAP_EACH (&line->approvals, approval) {
        const bool has_expired = approval->due_ms <= line->now_ms;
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
        TRY(cluster_tolerate(cluster, find_leading(&survey, line)));
        list_line(line, region, &list);
    }
    if (list.count > 1) qsort(list.items, list.count, sizeof *list.items, earliest_first);
    *ret_list = list;
    return TALLY_OK;
}
