#include "auditor/evidence/pack/pack_authors.h"

#include "base/text/text.h"

uint32_t pack_level_set_by(const struct event *event)
{
    switch (event->type) {
    case EVENT_LEDGER_GENESIS:
        return event->genesis.feature_level;
    case EVENT_LEDGER_UPGRADED:
        return event->upgraded.level;
    case EVENT_LEDGER_RECOVERED:
        return event->recovered.level;
    default:
        return 0;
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
