/* This file follows the changes that the rules make to aliases and to the observations of an
 * endpoint (governance/rules/release/endpoints.c). After each event of an endpoint, an artifact
 * has an open period exactly if it has an observation and is not live. */
#include "ledger/views/undeployed_periods.h"

#include <stdio.h>

#include "base/limits.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "crypto/hash.h"
#include "governance/state/serving.h"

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

/* ---- the observations of an endpoint ---- */

struct observed_artifact {
    struct tally_hash root;
    uint32_t observations_count;
    struct undeployed_period *open; /* or NULL */
    bool is_present;                /* it is in the endpoint's list `present` */
    struct observed_artifact *next; /* in that list */
};

struct observation {
    struct observed_artifact *artifact;
    char replica[LIMIT_SUBJECT_SIZE + 1]; /* "": it names none */
    struct observation *next;
};

struct observed_endpoint {
    const char *subject;
    struct observation *oldest;
    struct observed_artifact *present;          /* with an observation or an open period */
    MAP_OF(struct observed_artifact) artifacts; /* by manifest root in hexadecimal */
};

/* Removes the observations of a replica that have this root; NULL matches any. */
static void remove_observations(struct undeployed_periods *periods,
                                struct observed_endpoint *endpoint,
                                const struct tally_hash *root, const char *replica)
{
    for (struct observation **at = &endpoint->oldest; *at != NULL;) {
        struct observation *each = *at;

        if (!text_same(each->replica, replica) ||
            (root != NULL && !hash_equal(root, &each->artifact->root))) {
            at = &each->next;
            continue;
        }
        each->artifact->observations_count--;
        *at = each->next;
        each->next = periods->unused;
        periods->unused = each;
    }
}

static enum tally_err append_observation(struct undeployed_periods *periods,
                                         struct observed_endpoint *endpoint,
                                         const struct event_deployment *payload)
{
    struct observed_artifact *artifact =
        MAP_PUT(periods->arena, &endpoint->artifacts, OUT_HEX(payload->manifest_root.bytes));
    struct observation *added = periods->unused, **last = &endpoint->oldest;

    if (added == NULL) added = arena_zalloc(periods->arena, 1, sizeof *added);
    if (artifact == NULL || added == NULL) return TALLY_E_NO_MEMORY;
    periods->unused = added->next;
    *added = (struct observation){.artifact = artifact};
    (void)snprintf(added->replica, sizeof added->replica, "%s", payload->replica);
    while (*last != NULL) last = &(*last)->next;
    *last = added;

    artifact->root = payload->manifest_root;
    artifact->observations_count++;
    if (artifact->is_present) return TALLY_OK;
    artifact->is_present = true;
    artifact->next = endpoint->present;
    endpoint->present = artifact;
    return TALLY_OK;
}

/* Returns the oldest displaced observation, or the oldest other one, if there are too many of
 * them. Below feature level 7, the rules deny an observation that would be one too many. */
static struct observation *find_excess(const struct observed_endpoint *endpoint, bool displaced)
{
    struct observation *oldest = NULL;
    uint32_t count = 0;

    for (struct observation *each = endpoint->oldest; each != NULL; each = each->next) {
        if (text_same(each->replica, REPLICA_DISPLACED) != displaced) continue;
        if (count++ == 0) oldest = each;
    }
    return count > OBSERVATIONS_MAX ? oldest : NULL;
}

static void displace_excess(struct undeployed_periods *periods,
                            struct observed_endpoint *endpoint)
{
    struct observation *excess = find_excess(endpoint, false);

    if (excess != NULL) {
        remove_observations(periods, endpoint, &excess->artifact->root, REPLICA_DISPLACED);
        (void)snprintf(excess->replica, sizeof excess->replica, "%s", REPLICA_DISPLACED);
    }
    excess = find_excess(endpoint, true);
    if (excess != NULL)
        remove_observations(periods, endpoint, &excess->artifact->root, REPLICA_DISPLACED);
}

static enum tally_err observe(struct undeployed_periods *periods,
                              struct observed_endpoint *endpoint,
                              const struct event_deployment *payload)
{
    const struct tally_hash *root = &payload->manifest_root;
    const bool ends_all = payload->stopped ? hash_is_zero(root) : payload->mode == 0;

    remove_observations(periods, endpoint, ends_all ? NULL : root, payload->replica);
    if (payload->stopped) return TALLY_OK;
    const enum tally_err err = append_observation(periods, endpoint, payload);

    displace_excess(periods, endpoint);
    return err;
}

/* A deployment event discards only observations that name no replica. */
static enum tally_err deploy(struct undeployed_periods *periods,
                             struct observed_endpoint *endpoint, struct service_record record,
                             const struct event *event)
{
    struct service_periods *deployments = &periods->deployments;
    const bool had_one = service_periods_live(deployments, event->subject).count == 1;
    const enum tally_err err = service_periods_add(deployments, record, event);

    if (service_replaces_all(event)) {
        remove_observations(periods, endpoint, NULL, "");
    } else if (event->type == EVENT_DEPLOYMENT_ROLLED_BACK ||
               event->type == EVENT_DEPLOYMENT_RETIRED) {
        const bool ends_all = had_one && deployments->last.ended.count > 0;

        remove_observations(periods, endpoint,
                            ends_all ? NULL : &event->deployment.manifest_root, "");
    }
    return err;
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
                                     struct observed_endpoint *endpoint,
                                     struct service_record record, const struct event *event)
{
    const struct service_list live =
        service_periods_live(&periods->deployments, event->subject);
    enum tally_err err = TALLY_OK;

    for (struct observed_artifact **at = &endpoint->present; *at != NULL && err == TALLY_OK;) {
        struct observed_artifact *artifact = *at;
        const bool deployed = is_live(live, &artifact->root);
        const bool serves = artifact->observations_count > 0 && !deployed;
        const struct undeployed_period next = {.kind = UNDEPLOYED_OBSERVED,
                                               .subject = endpoint->subject,
                                               .manifest_root = artifact->root,
                                               .from = record};

        if (serves && artifact->open == NULL)
            err = begin_period(periods, next, &artifact->open);
        if (!serves && artifact->open != NULL) {
            artifact->open->until = record;
            artifact->open->end = end_of(event, deployed);
            artifact->open = NULL;
        }
        if (artifact->open != NULL && artifact->open->replicas < artifact->observations_count)
            artifact->open->replicas = artifact->observations_count;
        artifact->is_present = artifact->observations_count > 0;
        if (artifact->is_present)
            at = &artifact->next;
        else
            *at = artifact->next;
    }
    return err;
}

enum tally_err undeployed_periods_add(struct undeployed_periods *periods,
                                      struct service_record record, const struct event *event)
{
    if (is_listed(undeployed_alias_types, event->type))
        return add_alias(periods, record, event);
    if (!is_listed(undeployed_endpoint_types, event->type)) return TALLY_OK;
    struct observed_endpoint **slot =
        MAP_PUT(periods->arena, &periods->endpoints, event->subject);

    if (slot != NULL && *slot == NULL) *slot = arena_zalloc(periods->arena, 1, sizeof **slot);
    if (slot == NULL || *slot == NULL) return TALLY_E_NO_MEMORY;
    (*slot)->subject = map_key(slot);
    periods->deployments.arena = periods->arena;
    const enum tally_err err = event->type == EVENT_DEPLOYMENT_OBSERVED
                                   ? observe(periods, *slot, &event->deployment)
                                   : deploy(periods, *slot, record, event);

    return err == TALLY_OK ? update_periods(periods, *slot, record, event) : err;
}
