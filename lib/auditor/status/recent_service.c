/* An artifact that has served since the time either serves now, or a record since then has
 * ended its service. Most such records name the artifact. The others end everything of an
 * endpoint or a replica, and only for those is the earlier history read. The present is read
 * first, so that a service which ends meanwhile is found in the records. */
#include "auditor/status/recent_service.h"

#include "auditor/status/live_reader.h"
#include "base/scoped.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "governance/state/subject.h"

void recent_service_ask(struct recent_service *recent, const char *version,
                        const struct tally_hash *root)
{
    struct asked_model *model =
        REGION_MAP_PUT(recent->region, &recent->models, SUBJECT_TOP(version));

    (void)REGION_MAP_PUT(recent->region, &model->versions, version);
    (void)REGION_MAP_PUT(recent->region, &recent->artifacts, OUT_HEX(root->bytes));
    event_terms_add(&recent->roots, region_arena(recent->region), term_of_digest(root));
}

bool recent_service_has(const struct recent_service *recent, const struct tally_hash *root)
{
    return *MAP_GET(&recent->artifacts, OUT_HEX(root->bytes));
}

static void mark(struct recent_service *recent, const uint8_t root[TALLY_HASH_BYTES])
{
    bool *has_served = MAP_GET(&recent->artifacts, OUT_HEX(root));

    if (has_served != nullptr) *has_served = true;
}

static enum tally_err read_present(struct recent_service *recent)
{
    struct pages pages = {recent->reader->cluster, .diag = recent->reader->diag};

    while (pages_serving(&pages, (struct tally_serving_query){.without_answers = true}))
        for (size_t i = 0; i < pages.serving->items_count; i++)
            mark(recent, pages.serving->items[i].manifest_root);
    return pages.err;
}

/* ---- aliases ---- */

struct model_aliases {
    struct recent_service *recent;
    const struct asked_model *model;
    size_t registered_count; /* of its versions, whose registrations were visited */
    MAP_OF(bool) seen;       /* the names of the aliases without an environment */
};

/* The list of what serves omits an alias without an environment, but programs can follow it.
 * The search therefore goes back to the oldest registration of the wanted versions. */
static enum tally_err take_alias(void *context, const struct history_event *item,
                                 bool *ret_stop)
{
    struct model_aliases *aliases = context;
    struct recent_service *recent = aliases->recent;
    const struct event *event = &item->event;

    if (event->type == EVENT_VERSION_REGISTERED) {
        aliases->registered_count +=
            MAP_GET(&aliases->model->versions, event->subject) != nullptr;
        *ret_stop = aliases->registered_count == aliases->model->versions.map.count;
        return TALLY_OK;
    }
    if (item->time_ms >= recent->since_ms) mark(recent, event->alias.old_root.bytes);
    if (text_or_null(event->environment) != nullptr) return TALLY_OK;
    bool *is_outdated = REGION_MAP_PUT(recent->region, &aliases->seen, event->alias.alias);

    if (!*is_outdated) mark(recent, event->alias.new_root.bytes);
    *is_outdated = true;
    return TALLY_OK;
}

static enum tally_err read_aliases(struct recent_service *recent,
                                   const struct asked_model *model)
{
    const struct history_search search = {
        map_key(model),
        SEARCH_TYPES(EVENT_ALIAS_SET, EVENT_ALIAS_REMOVED, EVENT_VERSION_REGISTERED),
        .context = &(struct model_aliases){.recent = recent, .model = model}};

    return search_each(recent->reader->cluster, &search, take_alias, recent->reader->diag);
}

/* ---- the records of endpoints since the time ---- */

/* The progress of the search for what a replica served at the time. */
struct replica_past {
    bool is_complete;  /* the search has reached a record that ended all before it */
    MAP_OF(bool) seen; /* the artifacts whose last record before the time was visited */
};

/* What those records have ended at one endpoint without naming it. */
struct unnamed_ends {
    bool has_deployments;
    MAP_OF(struct replica_past) replicas; /* "" stands for the observations that name none */
};

struct changes {
    struct recent_service *recent;
    MAP_OF(struct unnamed_ends) endpoints;
};

static enum tally_err take_change(void *context, const struct history_event *item,
                                  bool *ret_stop)
{
    struct changes *changes = context;
    struct recent_service *recent = changes->recent;
    const struct event *event = &item->event;
    const bool is_observation = event->type == EVENT_DEPLOYMENT_OBSERVED;

    *ret_stop = item->time_ms < recent->since_ms;
    if (*ret_stop) return TALLY_OK;
    mark(recent, event->deployment.manifest_root.bytes);
    if (is_observation && !event_ends_all(&event->deployment)) return TALLY_OK;
    struct unnamed_ends *ends =
        REGION_MAP_PUT(recent->region, &changes->endpoints, event->subject);

    ends->has_deployments |= service_replaces_all(event);
    /* A deployer's record can discard the observations that name no replica. */
    (void)REGION_MAP_PUT(recent->region, &ends->replicas,
                         is_observation ? event->deployment.replica : "");
    return TALLY_OK;
}

static enum tally_err read_changes(struct changes *changes)
{
    static const enum event_type ends[] = {EVENT_DEPLOYMENT_ACTIVATED, EVENT_DEPLOYMENT_FAILED,
                                           EVENT_DEPLOYMENT_ROLLED_BACK,
                                           EVENT_DEPLOYMENT_RETIRED, 0};
    struct recent_service *recent = changes->recent;
    const struct observation_reader *reader = recent->reader;

    event_terms_add(&recent->roots, region_arena(recent->region), term_of_text(TERM_ENDS_ALL));
    struct history_search search = observations_search(reader, nullptr, &recent->roots);

    search.from = recent->from;
    search.is_long = true;
    search.context = changes;
    TRY(cluster_tolerate(reader->cluster,
                         search_each(reader->cluster, &search, take_change, reader->diag)));
    search.terms = nullptr;
    for (const enum event_type *type = ends; *type != 0; type++) {
        search.types = SEARCH_TYPES(*type);
        TRY(cluster_tolerate(reader->cluster,
                             search_each(reader->cluster, &search, take_change, reader->diag)));
    }
    return TALLY_OK;
}

/* ---- what served at the time ---- */

static enum tally_err read_live(struct recent_service *recent, const char *endpoint)
{
    struct live_reader reader = {.cluster = recent->reader->cluster,
                                 .endpoint = endpoint,
                                 .region = recent->region,
                                 .diag = recent->reader->diag};
    struct service_list live;

    TRY(live_reader_at(&reader, (struct live_moment){.time_ms = recent->since_ms - 1}, &live));
    for (uint32_t i = 0; i < live.count; i++) mark(recent, live.items[i]->manifest_root.bytes);
    return TALLY_OK;
}

struct endpoint_past {
    struct recent_service *recent;
    struct unnamed_ends *ends;
    size_t complete_count; /* of its replicas */
};

static bool replaced_all_before(void *since_ms, const struct history_event *item)
{
    return item->time_ms < *(const uint64_t *)since_ms && service_replaces_all(&item->event);
}

/* A retirement or a rollback can have discarded it too. That only delays a no. */
static enum tally_err mark_unless_discarded(struct recent_service *recent,
                                            const struct history_event *observation)
{
    const struct event *event = &observation->event;
    const struct history_search search = {
        event->subject, SEARCH_TYPES(EVENT_DEPLOYMENT_ACTIVATED), .from = observation->index,
        .accept = replaced_all_before, .context = &recent->since_ms};
    const struct history_event *activation = nullptr;

    if (event->deployment.replica[0] == '\0')
        TRY(search_first(recent->reader->cluster, &search, region_arena(recent->region),
                         &activation, recent->reader->diag));
    if (activation == nullptr) mark(recent, event->deployment.manifest_root.bytes);
    return TALLY_OK;
}

static enum tally_err take_observation(void *context, const struct history_event *item,
                                       bool *ret_stop)
{
    struct endpoint_past *endpoint = context;
    struct recent_service *recent = endpoint->recent;
    const struct event_deployment *payload = &item->event.deployment;
    const char *root = OUT_HEX(payload->manifest_root.bytes);
    struct replica_past *past = MAP_GET(&endpoint->ends->replicas, payload->replica);

    if (item->time_ms >= recent->since_ms) return TALLY_OK;
    if (past == nullptr || past->is_complete) return TALLY_OK;
    past->is_complete = event_ends_all(payload);
    endpoint->complete_count += past->is_complete;
    *ret_stop = endpoint->complete_count == endpoint->ends->replicas.map.count;
    if (MAP_GET(&recent->artifacts, root) == nullptr) return TALLY_OK;
    if (MAP_GET(&past->seen, root) != nullptr) return TALLY_OK;
    (void)REGION_MAP_PUT(recent->region, &past->seen, root);
    return payload->stopped ? TALLY_OK : mark_unless_discarded(recent, item);
}

/* One search serves all replicas, because a new name takes it to the start of the history. */
static enum tally_err read_replicas(struct recent_service *recent, struct unnamed_ends *ends)
{
    const struct observation_reader *reader = recent->reader;
    struct event_terms names = {};

    MAP_EACH (&ends->replicas, replica)
        event_terms_add(&names, region_arena(recent->region), term_of_text(map_key(replica)));
    struct history_search search = observations_search(reader, map_key(ends), &names);

    search.context = &(struct endpoint_past){.recent = recent, .ends = ends};
    return search_each(reader->cluster, &search, take_observation, reader->diag);
}

enum tally_err recent_service_read(struct recent_service *recent)
{
    const struct cluster cluster = recent->reader->cluster;
    struct changes changes = {.recent = recent};

    if (recent->artifacts.map.count == 0) return TALLY_OK;
    TRY(cluster_tolerate(cluster, read_present(recent)));
    MAP_EACH (&recent->models, model)
        TRY(cluster_tolerate(cluster, read_aliases(recent, model)));
    TRY(read_changes(&changes));
    MAP_EACH (&changes.endpoints, ends) {
        if (ends->has_deployments)
            TRY(cluster_tolerate(cluster, read_live(recent, map_key(ends))));
        TRY(cluster_tolerate(cluster, read_replicas(recent, ends)));
    }
    return TALLY_OK;
}
