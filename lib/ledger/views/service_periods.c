/* This file follows the changes that the rules make to the live items of an endpoint
 * (governance/rules/release/endpoints.c). An event first ends periods, and then begins at most
 * one. It looks only at the live periods of its endpoint, however long the history is. */
#include "ledger/views/service_periods.h"

#include "base/assert.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "crypto/hash.h"

/* ---- single events ---- */

const enum event_type service_types[] = {EVENT_DEPLOYMENT_STARTED, EVENT_DEPLOYMENT_ACTIVATED,
                                         EVENT_DEPLOYMENT_ROLLED_BACK, EVENT_DEPLOYMENT_RETIRED,
                                         0};
const enum event_type service_start_types[] = {EVENT_DEPLOYMENT_ACTIVATED,
                                               EVENT_DEPLOYMENT_ROLLED_BACK, 0};

bool service_is_deployment(enum event_type type)
{
    for (const enum event_type *listed = service_types; *listed != 0; listed++)
        if (*listed == type) return true;
    return type == EVENT_DEPLOYMENT_FAILED;
}

const struct tally_hash *service_made_live(const struct event *event)
{
    if (event->type == EVENT_DEPLOYMENT_ACTIVATED) return &event->deployment.manifest_root;
    if (event->type == EVENT_DEPLOYMENT_ROLLED_BACK) return &event->deployment.to_root;
    return NULL;
}

bool service_replaces_all(const struct event *event)
{
    return event->type == EVENT_DEPLOYMENT_ACTIVATED && event->deployment.mode == 0;
}

/* ---- adding an event ---- */

/* One event, and where it applies. */
struct change {
    struct service_periods *periods;
    struct service_endpoint *endpoint;
    struct service_record record;
    const struct event *event;
    const char *version; /* that it made live, if the caller knows that; in the arena */
};

/* Ends the newest period with the event's artifact and deployment name. There is none if the
 * event retires an artifact that was only observed. */
static void end_named(const struct change *change, enum service_end end)
{
    const struct event_deployment *named = &change->event->deployment;
    const struct service_list *live = &change->endpoint->live;

    for (uint32_t i = live->count; i-- > 0;) {
        if (!hash_equal(&live->items[i]->manifest_root, &named->manifest_root)) continue;
        if (!text_same(live->items[i]->deployment, named->deployment)) continue;
        live->items[i]->end = end;
        return;
    }
}

static bool is_version_stated(const struct service_period *period)
{
    return !period->is_inferred && period->version != NULL;
}

static bool is_same_version(const struct service_periods *periods,
                            const struct service_period *a, const struct service_period *b)
{
    if (!hash_equal(&a->manifest_root, &b->manifest_root)) return false;
    const bool is_certain = is_version_stated(a) && is_version_stated(b);

    if (!is_certain && periods->keeps_ambiguous) return false;
    if (a->version == NULL || b->version == NULL) return true; /* the artifact must decide */
    return text_same(a->version, b->version);
}

/* Ends the periods whose place `next` takes. A version is live at most once at an endpoint. */
static void end_superseded(const struct change *change, const struct service_period *next)
{
    const struct service_list *live = &change->endpoint->live;

    for (uint32_t i = 0; i < live->count; i++) {
        if (live->items[i]->end != SERVICE_NOT_ENDED) continue;
        if (is_same_version(change->periods, live->items[i], next))
            live->items[i]->end = SERVICE_REDEPLOYED;
        else if (service_replaces_all(change->event))
            live->items[i]->end = SERVICE_REPLACED;
    }
}

static enum tally_err append(struct arena *arena, struct service_list *list,
                             struct service_period *period)
{
    /* NOLINTNEXTLINE(bugprone-sizeof-expression): the items are pointers */
    return ARENA_APPEND(arena, list->items, list->count, period);
}

static enum tally_err begin_period(const struct change *change, const struct tally_hash *root,
                                   enum service_start start)
{
    struct service_periods *periods = change->periods;
    const char *endpoint = map_key(change->endpoint);
    const char *name = arena_strdup(periods->arena, change->event->deployment.deployment);
    struct service_period *period = arena_alloc(periods->arena, sizeof *period);

    if (name == NULL || period == NULL) return TALLY_E_NO_MEMORY;
    *period = (struct service_period){
        .endpoint = endpoint,
        .deployment = name,
        .manifest_root = *root,
        .version = change->version,
        .start = start,
        .from = change->record,
    };
    if (period->version == NULL) {
        period->version = service_periods_version(periods, endpoint, root);
        period->is_inferred = start == SERVICE_RESTORED;
    }
    periods->last.began = period;
    end_superseded(change, period);
    const enum tally_err err = append(periods->arena, &periods->all, period);

    if (err != TALLY_OK) return err;
    return append(periods->arena, &change->endpoint->live, period);
}

/* Only the start of a rollout names a version. An endpoint has one rollout at a time, so an
 * activation belongs to the newest start. */
static enum tally_err note_rollout(const struct change *change)
{
    const struct event_deployment *rollout = &change->event->deployment;
    struct arena *arena = change->periods->arena;
    const char **version =
        MAP_PUT(arena, &change->endpoint->versions, OUT_HEX(rollout->manifest_root.bytes));

    if (version == NULL) return TALLY_E_NO_MEMORY;
    if (text_same(*version, rollout->version)) return TALLY_OK;
    *version = arena_strdup(arena, rollout->version);
    return *version == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;
}

static enum tally_err apply_event(const struct change *change)
{
    const struct event *event = change->event;

    switch (event->type) {
    case EVENT_DEPLOYMENT_STARTED:
        return note_rollout(change);
    case EVENT_DEPLOYMENT_ACTIVATED:
        return begin_period(change, &event->deployment.manifest_root, SERVICE_ACTIVATED);
    case EVENT_DEPLOYMENT_ROLLED_BACK:
        end_named(change, SERVICE_ROLLED_BACK);
        return begin_period(change, &event->deployment.to_root, SERVICE_RESTORED);
    case EVENT_DEPLOYMENT_RETIRED:
        end_named(change, SERVICE_RETIRED);
        return TALLY_OK;
    default:
        ASSERT(event->type == EVENT_DEPLOYMENT_FAILED);
        return TALLY_OK;
    }
}

/* Completes the periods that the event has ended, and removes them from the live list. */
static enum tally_err collect_ended(const struct change *change)
{
    struct service_change *last = &change->periods->last;
    struct service_list *live = &change->endpoint->live;
    enum tally_err err = TALLY_OK;
    uint32_t kept = 0;

    for (uint32_t i = 0; i < live->count && err == TALLY_OK; i++) {
        struct service_period *period = live->items[i];

        if (period->end == SERVICE_NOT_ENDED) {
            live->items[kept++] = period;
            continue;
        }
        period->until = change->record;
        period->successor = last->began;
        if (period->end == SERVICE_ROLLED_BACK) period->cause = last->cause;
        err = append(change->periods->arena, &last->ended, period);
    }
    live->count = kept;
    return err;
}

enum tally_err service_periods_add_as(struct service_periods *periods,
                                      struct service_record record, const struct event *event,
                                      const char *version)
{
    if (!service_is_deployment(event->type)) return TALLY_OK;
    const struct tally_hash *root = &event->deployment.manifest_root;
    const struct change change = {
        .periods = periods,
        .endpoint = MAP_PUT(periods->arena, &periods->endpoints, event->subject),
        .record = record,
        .event = event,
        .version = version == NULL ? NULL : arena_strdup(periods->arena, version),
    };

    if (change.endpoint == NULL) return TALLY_E_NO_MEMORY;
    if (version != NULL && change.version == NULL) return TALLY_E_NO_MEMORY;
    periods->last = (struct service_change){.type = event->type,
                                            .record = record,
                                            .manifest_root = *root,
                                            .cause = event->deployment.cause};
    const enum tally_err err = apply_event(&change);

    if (err != TALLY_OK) return err;
    periods->last.rolled_out = service_periods_version(periods, event->subject, root);
    return collect_ended(&change);
}

enum tally_err service_periods_add(struct service_periods *periods,
                                   struct service_record record, const struct event *event)
{
    return service_periods_add_as(periods, record, event, NULL);
}

/* ---- questions ---- */

struct service_list service_periods_live(const struct service_periods *periods,
                                         const char *endpoint)
{
    const struct service_endpoint *found = MAP_GET(&periods->endpoints, endpoint);

    return found == NULL ? (struct service_list){.count = 0} : found->live;
}

const char *service_periods_version(const struct service_periods *periods, const char *endpoint,
                                    const struct tally_hash *root)
{
    const struct service_endpoint *found = MAP_GET(&periods->endpoints, endpoint);

    if (found == NULL) return NULL;
    const char **version = MAP_GET(&found->versions, OUT_HEX(root->bytes));

    return version == NULL ? NULL : *version;
}
