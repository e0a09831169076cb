#include "ledger/views/service_replay.h"

#include "governance/state/serving.h"

/* ---- the state ---- */

enum { MODE_ADD = 1 }; /* a ServingMode of event.proto */

/* Returns an event that has this item of an endpoint as its only effect. */
static struct event event_of(const char *endpoint, const struct served *item)
{
    static const enum event_type types[] = {[SERVED_LIVE] = EVENT_DEPLOYMENT_ACTIVATED,
                                            [SERVED_ROLLOUT] = EVENT_DEPLOYMENT_STARTED,
                                            [SERVED_OBSERVED] = EVENT_DEPLOYMENT_OBSERVED};

    return (struct event){.type = types[item->how],
                          .subject = endpoint,
                          .deployment = {.deployment = item->name,
                                         .replica = item->name,
                                         .version = item->version,
                                         .manifest_root = item->manifest_root,
                                         .mode = MODE_ADD}};
}

static enum tally_err resume_item(struct service_periods *periods, const char *endpoint,
                                  const struct served *item)
{
    const struct service_record record = {item->index, item->time_ms};
    const struct event event = event_of(endpoint, item);

    return service_periods_add_as(periods, record, &event, item->version);
}

enum tally_err service_resume(struct service_periods *periods, const struct entries *entries,
                              const char *endpoint)
{
    struct endpoint stored;

    if (MAP_GET(&periods->endpoints, endpoint) != NULL) return TALLY_OK;
    enum tally_err err = endpoint_get(entries, endpoint, &stored);

    for (uint32_t i = 0; err == TALLY_OK && i < stored.count; i++)
        if (stored.items[i].how != SERVED_OBSERVED)
            err = resume_item(periods, endpoint, &stored.items[i]);
    return err;
}

static enum tally_err resume_undeployed(struct undeployed_periods *periods,
                                        const struct place *place, const struct served *item)
{
    const struct service_record record = {item->index, item->time_ms};
    struct event event = {.type = EVENT_ALIAS_SET,
                          .subject = place->subject,
                          .environment = place->environment,
                          .alias = {.alias = place->alias,
                                    .version = item->version,
                                    .new_root = item->manifest_root}};

    if (item->how != SERVED_ALIAS) event = event_of(place->subject, item);
    if (item->how == SERVED_LIVE) { /* only the start of its rollout names the version */
        struct event start = event;

        start.type = EVENT_DEPLOYMENT_STARTED;
        const enum tally_err err = undeployed_periods_add(periods, record, &start);

        if (err != TALLY_OK) return err;
    }
    return undeployed_periods_add(periods, record, &event);
}

/* The live versions come first, so that their observations begin no period. */
enum tally_err undeployed_resume(struct undeployed_periods *periods, const struct place *place)
{
    const struct endpoint *served = &place->served;
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; i < served->count && err == TALLY_OK; i++)
        if (served->items[i].how == SERVED_LIVE)
            err = resume_undeployed(periods, place, &served->items[i]);
    for (uint32_t i = 0; i < served->count && err == TALLY_OK; i++)
        if (served->items[i].how != SERVED_LIVE)
            err = resume_undeployed(periods, place, &served->items[i]);
    return err;
}

enum tally_err service_live_since(const struct entries *entries, const char *endpoint,
                                  uint64_t index, const char **ret_version)
{
    struct endpoint stored;
    const enum tally_err err = endpoint_get(entries, endpoint, &stored);

    *ret_version = NULL;
    for (uint32_t i = 0; err == TALLY_OK && i < stored.count; i++)
        if (stored.items[i].how == SERVED_LIVE && stored.items[i].index == index)
            *ret_version = stored.items[i].version;
    return err;
}

/* ---- batches ---- */

static void begin_batch(struct service_replay *service)
{
    struct arena *arena = service->periods.arena;

    if (service->forgets && service->count > 0) {
        arena_reset(arena);
        service->periods = (struct service_periods){.arena = arena};
    }
    service->count = 0;
    service->steps = NULL;
}

enum tally_err service_replay_before(struct service_replay *service,
                                     struct ledger_replay *replay,
                                     const struct replay_item *item, struct tally_diag *diag)
{
    if (!replay_waits(replay)) begin_batch(service);
    if (item->record.kind != RECORD_EVENT || !item->record.event.decision.allowed)
        return TALLY_OK;
    if (!service_is_deployment(item->event.type)) return TALLY_OK;
    const enum tally_err err =
        service_resume(&service->periods, replay_entries(replay, diag), item->event.subject);

    if (err != TALLY_OK) return err;
    return ARENA_APPEND(service->periods.arena, service->steps, service->count,
                        (struct service_step){.item = item});
}

/* If the same batch has already ended the period that a rollback began, the view infers its
 * version. */
static enum tally_err take_step(struct service_periods *periods, const struct entries *after,
                                struct service_step *step)
{
    const struct event *event = &step->item->event;
    const struct service_record record = {step->item->record.index, step->item->record.time_ms};
    const char *restored = NULL;
    enum tally_err err = TALLY_OK;

    if (event->type == EVENT_DEPLOYMENT_ROLLED_BACK)
        err = service_live_since(after, event->subject, record.index, &restored);
    if (err == TALLY_OK) err = service_periods_add_as(periods, record, event, restored);
    step->change = periods->last;
    return err;
}

enum tally_err service_replay_after(struct service_replay *service,
                                    struct ledger_replay *replay, struct tally_diag *diag)
{
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; i < service->count && err == TALLY_OK; i++)
        err = take_step(&service->periods, replay_entries(replay, diag), &service->steps[i]);
    return err;
}

const struct service_change *service_replay_change(const struct service_replay *service,
                                                   uint64_t index)
{
    for (uint32_t i = 0; i < service->count; i++)
        if (service->steps[i].change.record.index == index) return &service->steps[i].change;
    return NULL;
}
