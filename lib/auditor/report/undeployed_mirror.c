#include "auditor/report/undeployed_mirror.h"

#include "program/region.h"

void undeployed_select(struct needs *needs, const char *subject)
{
    if (subject == NULL) {
        needs_types(needs, undeployed_alias_types, needs->size);
        needs_types(needs, undeployed_endpoint_types, needs->size);
        return;
    }
    struct region *scratch = region_open();
    const struct mirror_query query = {MIRROR_SUBJECT, .text = subject, .allowed = true};
    const struct mirror_matches matches = needs_find(needs, query, region_arena(scratch));

    for (size_t i = 0; i < matches.count; i++)
        if (undeployed_reads(matches.items[i].type))
            needs_record(needs, matches.items[i].index, NULL, NULL);
    region_close(scratch);
}

void undeployed_select_observed(struct needs *needs, const char *endpoint)
{
    struct region *scratch = region_open();
    const struct mirror_query query = {MIRROR_SUBJECT, .text = endpoint,
                                       .type = EVENT_DEPLOYMENT_OBSERVED, .allowed = true};
    const struct mirror_matches matches = needs_find(needs, query, region_arena(scratch));

    if (matches.count > 0 && !needs_has(needs, matches.items[0].index))
        undeployed_select(needs, endpoint);
    region_close(scratch);
}

/* An observation that is selected already belongs to an endpoint that is. */
void undeployed_select_artifact(struct needs *needs, const struct tally_hash *root)
{
    struct region *scratch = region_open();
    struct arena *arena = region_arena(scratch);
    const struct mirror_query query = {MIRROR_INPUT_HASH, .hash = root,
                                       .type = EVENT_DEPLOYMENT_OBSERVED, .allowed = true};
    const struct mirror_matches matches = needs_find(needs, query, arena);

    for (size_t i = 0; i < matches.count; i++) {
        const uint64_t index = matches.items[i].index;
        struct replay_item item;

        if (needs_has(needs, index)) continue;
        if (!needs_ok(needs, mirror_record(needs->reader, index, arena, &item, needs->diag)))
            break;
        undeployed_select(needs, item.event.subject);
    }
    region_close(scratch);
}

struct reading {
    struct needs *needs;
    struct undeployed_periods *periods;
};

static void add_record(void *context, const struct replay_item *item)
{
    const struct reading *reading = context;
    const struct service_record record = {item->record.index, item->record.time_ms};

    (void)needs_ok(reading->needs,
                   undeployed_periods_add(reading->periods, record, &item->event));
}

void undeployed_read(struct needs *needs, struct undeployed_periods *periods)
{
    needs_walk(needs, 0, needs->size, add_record, &(struct reading){needs, periods});
}
