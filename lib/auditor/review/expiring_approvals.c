#include "auditor/review/expiring_approvals.h"

#include <stdlib.h>
#include <string.h>

#include "auditor/status/nearness.h"
#include "auditor/status/serving_list.h"
#include "base/count.h"
#include "base/os/clock.h"
#include "base/scoped.h"
#include "base/text/text.h"
#include "client/read/validity.h"

enum { EXPIRED_LISTED_MS = 14 * 24 * 60 * 60 * 1000 };

struct usage {
    struct region *region;
    MAP_OF(bool) serving;    /* by version and environment */
    MAP_OF(uint64_t) newest; /* the record of the newest approval, by model and environment */
    uint64_t now_ms;         /* by this machine's clock or the node's, whichever is later */
};

static const char *version_key(const struct usage *usage, const char *version,
                               const char *environment)
{
    return region_printf(usage->region, "%s %s", version, environment);
}

static const char *model_key(const struct usage *usage, const struct event *approval)
{
    const char *version = approval->subject;

    return region_printf(usage->region, "%.*s %s", (int)(text_last_segment(version) - version),
                         version, approval->environment);
}

static enum tally_err read_serving(struct cluster cluster, const char *environment,
                                   struct usage *usage, struct tally_diag *diag)
{
    struct pages pages = {cluster, .diag = diag};

    while (pages_serving(&pages, (struct tally_serving_query){.environment = environment})) {
        for (size_t i = 0; i < pages.serving->items_count; i++) {
            const struct tally_serving *item = &pages.serving->items[i];
            const char *key = version_key(usage, serving_version(item), item->environment);

            *REGION_MAP_PUT(usage->region, &usage->serving, key) = true;
            usage->now_ms = max_u64(usage->now_ms, item->answer->as_of_ms);
        }
    }
    return pages.err;
}

static bool is_listed(const struct usage *usage, const struct validity_item *item)
{
    const struct event *event = &item->record.event;
    const uint64_t due_ms = item->deadline.due_ms;

    if (usage->now_ms < nearness_begins_ms(item->record.time_ms, due_ms, NEARNESS_MS_MAX))
        return false;
    if (MAP_GET(&usage->serving, version_key(usage, event->subject, event->environment)) !=
        nullptr)
        return true;
    return *MAP_GET(&usage->newest, model_key(usage, event)) == item->record.index &&
           usage->now_ms < due_ms + EXPIRED_LISTED_MS;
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
    struct usage usage = {.region = scratch, .now_ms = clock_wall_ms()};
    struct validity_list approvals;
    struct expiring_approvals list = {};
    bool can_expire = false;

    TRY(validity_read(cluster, EVENT_STAGE_TRANSITIONED, nullptr, region_arena(scratch),
                      &approvals, diag));
    for (uint32_t i = 0; i < approvals.count; i++) {
        const struct history_event *record = &approvals.items[i].record;

        *REGION_MAP_PUT(scratch, &usage.newest, model_key(&usage, &record->event)) =
            record->index;
        can_expire |= approvals.items[i].deadline.kind == DEADLINE_APPROVAL;
    }
    if (can_expire) TRY(read_serving(cluster, environment, &usage, diag));
    for (uint32_t i = 0; i < approvals.count; i++) {
        const struct validity_item *item = &approvals.items[i];
        const struct event *event = &item->record.event;

        if (item->deadline.kind != DEADLINE_APPROVAL || !is_listed(&usage, item)) continue;
        if (environment != nullptr && !text_same(environment, event->environment)) continue;
        REGION_APPEND(
            region, list.items, list.count,
            (struct expiring_approval){.version = region_strdup(region, event->subject),
                                       .environment = region_strdup(region, event->environment),
                                       .expires_ms = item->deadline.due_ms,
                                       .has_expired = item->deadline.due_ms <= usage.now_ms});
    }
    if (list.count > 1) qsort(list.items, list.count, sizeof *list.items, earliest_first);
    *ret_list = list;
    return TALLY_OK;
}
