/* This file follows the changes that the rules make to aliases
 * (governance/rules/release/endpoints.c). After each event of an endpoint, an artifact has an
 * open period exactly if it has an observation (observed_periods.h) and is not live. */
#include "ledger/views/undeployed_periods.h"

#include <stdio.h>

#include "base/limits.h"
#include "base/text/text.h"
#include "crypto/hash.h"

const enum event_type undeployed_alias_types[] = {EVENT_ALIAS_SET, EVENT_ALIAS_REMOVED, 0};
const enum event_type undeployed_endpoint_types[] = {
    EVENT_DEPLOYMENT_OBSERVED,    EVENT_DEPLOYMENT_STARTED, EVENT_DEPLOYMENT_ACTIVATED,
    EVENT_DEPLOYMENT_ROLLED_BACK, EVENT_DEPLOYMENT_RETIRED, 0};

static bool is_listed(const enum event_type *types, enum event_type type)
{
    while (*types != 0 && *types != type) types++;
    return *types != 0;
}

bool undeployed_reads(enum event_type type)
{
    return is_listed(undeployed_alias_types, type) ||
           is_listed(undeployed_endpoint_types, type);
}

static enum tally_err begin_period(struct undeployed_periods *periods,
                                   struct undeployed_period value,
                                   struct undeployed_period **ret_period)
{
    struct undeployed_period *period = arena_alloc(periods->arena, sizeof *period);

    if (period == NULL) return TALLY_E_NO_MEMORY;
    *period = value;
    *ret_period = period;
    /* NOLINTNEXTLINE(bugprone-sizeof-expression): the items are pointers */
    return ARENA_APPEND(periods->arena, periods->items, periods->count, period);
}

/* ---- aliases ---- */

static enum tally_err add_alias(struct undeployed_periods *periods,
                                struct service_record record, const struct event *event)
{
    struct arena *arena = periods->arena;
    const bool sets = event->type == EVENT_ALIAS_SET;
    char key[3 * (LIMIT_SUBJECT_SIZE + 1)];

    if (text_or_null(event->environment) == NULL) return TALLY_OK;
    (void)snprintf(key, sizeof key, "%s %s %s", event->subject, event->environment,
                   event->alias.alias);
    struct undeployed_period **open = MAP_PUT(arena, &periods->aliases, key);

    if (open == NULL) return TALLY_E_NO_MEMORY;
    struct undeployed_period *old = *open;

    if (old != NULL && sets && text_same(old->version, event->alias.version)) return TALLY_OK;
    if (old != NULL) {
        old->until = record;
        old->end = sets ? UNDEPLOYED_MOVED : UNDEPLOYED_REMOVED;
    }
    *open = NULL;
    if (!sets) return TALLY_OK;
    const struct undeployed_period next = {
        .kind = UNDEPLOYED_ALIAS,
        .subject = arena_strdup(arena, event->subject),
        .alias = arena_strdup(arena, event->alias.alias),
        .environment = arena_strdup(arena, event->environment),
        .version = arena_strdup(arena, event->alias.version),
        .manifest_root = event->alias.new_root,
        .from = record,
    };

    if (next.subject == NULL || next.alias == NULL || next.environment == NULL ||
        next.version == NULL)
        return TALLY_E_NO_MEMORY;
    if (old != NULL) old->successor = next.version;
    return begin_period(periods, next, open);
}

/* ---- the periods of an endpoint ---- */

static bool is_live(struct service_list live, const struct tally_hash *root)
{
    for (uint32_t i = 0; i < live.count; i++)
        if (hash_equal(&live.items[i]->manifest_root, root)) return true;
    return false;
}

static enum undeployed_end end_of(const struct event *event, bool went_live)
{
    if (went_live) return UNDEPLOYED_DEPLOYED;
    if (event->type != EVENT_DEPLOYMENT_OBSERVED) return UNDEPLOYED_DISCARDED;
    return event->deployment.stopped ? UNDEPLOYED_STOPPED : UNDEPLOYED_REPLACED;
}

/* Restores the invariant after an event. */
static enum tally_err update_periods(struct undeployed_periods *periods,
                                     struct service_record record, const struct event *event)
{
    const struct observed_periods *observed = &periods->observed;
    const struct service_list live =
        service_periods_live(&observed->deployments, event->subject);
    enum tally_err err = TALLY_OK;

    for (struct observed_artifact *artifact = observed->present;
         artifact != NULL && err == TALLY_OK; artifact = artifact->next) {
        const bool deployed = is_live(live, &artifact->root);
        const bool serves = artifact->observations_count > 0 && !deployed;
        const struct undeployed_period next = {.kind = UNDEPLOYED_OBSERVED,
                                               .subject = observed->endpoint,
                                               .manifest_root = artifact->root,
                                               .from = record};

        if (serves && artifact->undeployed == NULL)
            err = begin_period(periods, next, &artifact->undeployed);
        struct undeployed_period *open = artifact->undeployed;

        if (open == NULL) continue;
        if (serves) {
            if (open->replicas < artifact->observations_count)
                open->replicas = artifact->observations_count;
            continue;
        }
        open->until = record;
        open->end = end_of(event, deployed);
        artifact->undeployed = NULL;
    }
    return err;
}

enum tally_err undeployed_periods_add(struct undeployed_periods *periods,
                                      struct service_record record, const struct event *event)
{
    if (is_listed(undeployed_alias_types, event->type))
        return add_alias(periods, record, event);
    if (!is_listed(undeployed_endpoint_types, event->type)) return TALLY_OK;
    periods->observed.arena = periods->arena;
    const enum tally_err err = observed_periods_add(&periods->observed, record, event);

    return err == TALLY_OK ? update_periods(periods, record, event) : err;
}
