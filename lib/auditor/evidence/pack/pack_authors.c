#include "auditor/evidence/pack/pack_authors.h"

#include "base/text/text.h"
#include "formats/event/feature.h"

bool pack_authors_begin_with(const struct event *event)
{
    switch (event->type) {
    case EVENT_LEDGER_GENESIS:
        return level_has(event->genesis.feature_level, FEATURE_NAMED_AUTHORS);
    case EVENT_LEDGER_UPGRADED:
        return level_has(event->upgraded.level, FEATURE_NAMED_AUTHORS);
    case EVENT_LEDGER_RECOVERED:
        return level_has(event->recovered.level, FEATURE_NAMED_AUTHORS);
    default:
        return false;
    }
}

void pack_authors_add(struct region *region, const struct event *event, struct pack_authors *to)
{
    *REGION_MAP_PUT(region, &to->principals, event->actor) = true;
    for (uint32_t i = 0; i < event->authors.count; i++)
        (void)REGION_MAP_PUT(region, &to->principals, event->authors.items[i]);
}

void pack_authors_add_run(struct region *region, const struct event *event, uint64_t index,
                          uint64_t since, struct pack_authors *to)
{
    if (event->type == EVENT_RUN_STARTED && since != UINT64_MAX)
        pack_authors_add(region, event, to);
    if (event->type == EVENT_RUN_COMPLETED && index > since)
        (void)REGION_MAP_PUT(region, &to->principals, event->actor);
}

bool pack_pass_clears(const struct pack_authors *authors, const char *passed_by,
                      const char *failed_by)
{
    const bool *is_party = MAP_GET(&authors->principals, failed_by);

    return MAP_GET(&authors->principals, passed_by) == NULL ||
           text_same(passed_by, failed_by) || (is_party != NULL && *is_party);
}
