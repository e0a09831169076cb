/* The route that lists service periods.
 *
 * A node searches for the periods that began inside the interval. The mirror supplies what only
 * a state can: the artifacts of a model, the periods that were live when the interval began,
 * and the version that a rollback restored. A cursor's position is a service_page's `next`.
 *
 * The periods of aliases and observations are a second list, which the mirror supplies. It has
 * its own paging, so that the pages of the first list keep their size. The same view tells what
 * was observed in the periods of the first list. */
#include <jansson.h>

#include "auditor/log/cluster.h"
#include "auditor/report/observations.h"
#include "auditor/report/report.h"
#include "auditor/report/service_mirror.h"
#include "auditor/report/undeployed_mirror.h"
#include "auditor/status/service_output.h"
#include "base/text/text.h"
#include "governance/state/registration.h"
#include "governance/state/subject.h"
#include "ledger/views/keys.h"
#include "ledger/views/place.h"
#include "ledger/views/service_words.h"
#include "output/out.h"
#include "server/api/list_cursor.h"
#include "server/api/schemas.h"

SCHEMA(
    period_schema, "ServicePeriod",
    "A time in which a version was live at an endpoint, as deployers recorded it.",
    TEXT("version", "The subject of the version.", OR_NULL),
    FLAG("version_inferred",
         "A rollback restored the artifact, possibly as another version that has it."),
    TEXT("endpoint", "The subject of the endpoint."),
    TEXT("environment", "The name of its environment."),
    TEXT("deployment", "The name of the deployment."),
    HASH("manifest_root", "The manifest root of the artifact."),
    TIME("from", "When the period began."), NUMBER("from_index", "The record that began it."),
    TEXT("began", "How it began. A rollback restores a version.", .words = service_start_words),
    TIME("until", "When it ended, or null if the version is still live.", OR_NULL),
    NUMBER("until_index", "The record that ended it.", OR_NULL),
    TEXT("ended", "This is replaced, redeployed, rolled_back or retired.", OR_NULL),
    TEXT("cause", "The cause of the rollback that ended it.", OR_NULL),
    TEXT("successor", "The version that went live when it ended.", OR_NULL),
    TEXT("why", "Why it ended, for people.", OR_NULL),
    TEXT("observations",
         "What gates and other observers reported about the whole period, for people.", MAYBE),
    NUMBER("observed_running_ms",
           "For how long a replica had reported its start and no stop, and was not overdue. A "
           "period without an end is measured up to the newest record.",
           MAYBE),
    NUMBER("observed_stopped_ms",
           "For how long every known replica had been reported as stopped.", MAYBE),
    NUMBER("not_observed_ms", "For how long neither of those was observed.", MAYBE),
    NUMBER("observation_overdue_ms",
           "The part of `not_observed_ms` in which it had only overdue observations.", MAYBE),
    TIME("observation_overdue_since",
         "Since when its observation was overdue, if it was at the end of the period.", MAYBE,
         OR_NULL),
    TIME("last_confirmed",
         "When a replica last confirmed it, if it still runs or an observation was overdue.",
         MAYBE, OR_NULL),
    TIME("observed_stopped_since",
         "Since when it was observed stopped, if it was at the end of the period.", MAYBE,
         OR_NULL));
SCHEMA(undeployed_schema, "UndeployedPeriod",
       "A time in which an artifact served behind an alias, or was observed at an endpoint "
       "where it was not live.",
       TEXT("undeployed", "How it served.", .words = undeployed_kind_words),
       TEXT("version",
            "The target of the alias, or the newest version that has the observed artifact.",
            OR_NULL),
       TEXT("endpoint", "The subject of the endpoint, or null for an alias.", OR_NULL),
       TEXT("alias", "The alias as model/NAME@ALIAS, or null for an observation.", OR_NULL),
       TEXT("environment", "The name of the environment."),
       HASH("manifest_root", "The manifest root of the artifact."),
       NUMBER("replicas", "The most replicas that were observed at one time.", OR_NULL),
       TIME("from", "When the period began."),
       NUMBER("from_index", "The record that began it."),
       TIME("until", "When it ended, or null if no record has ended it.", OR_NULL),
       NUMBER("until_index", "The record that ended it.", OR_NULL),
       TEXT("ended", "This is moved, removed, stopped, replaced, discarded or deployed.",
            OR_NULL),
       TEXT("successor", "The version to which the alias was moved.", OR_NULL),
       TEXT("why", "Why it ended, for people.", OR_NULL),
       TIME("last_confirmed",
            "Its newest observation, if it has not ended or was overdue at its end.", OR_NULL),
       TIME("observation_overdue_since",
            "Since when all its observations are overdue. The artifact may have stopped, or "
            "may still be running.",
            OR_NULL));
SCHEMA(page_schema, "ServicePeriodPage", "One page of service periods.",
       LIST_FIELDS(&period_schema), TIME("time", "The time of the first page."),
       LIST("undeployed_periods", &undeployed_schema,
            "The periods of aliases and observations, newest first. A response has them unless "
            "the request has a `cursor`.",
            MAYBE),
       NUMBER("undeployed_next",
              "The `undeployed_before` of their next page, or null if they end here.", MAYBE,
              OR_NULL));

/* ---- the query ---- */

/* An empty list for a mistyped name would look as if nothing had served. */
static enum tally_err read_subject(struct call *call, enum event_subject_kind kind,
                                   const char **ret_subject)
{
    const char *name = event_subject_word(kind);
    struct subject_state state;
    enum tally_err err = call_subject(call, name, kind, ret_subject);

    if (err != TALLY_OK || *ret_subject == NULL) return err;
    err = subject_state_of(replay_entries(call->replay, &call->diag), *ret_subject, &state);
    if (err != TALLY_OK || state.registered) return err;
    return call_fail(call, TALLY_E_NOT_FOUND, "'%s' names %s, which is not registered", name,
                     *ret_subject);
}

/* The artifacts of the versions that a filter selects. */
struct artifacts {
    struct event_terms *terms; /* of the query */
    struct hashes roots;
};

static enum tally_err add_root(struct call *call, const char *version,
                               struct artifacts *artifacts)
{
    struct registration registration;
    const enum tally_err err =
        registration_get(replay_entries(call->replay, &call->diag), version, &registration);

    if (err != TALLY_OK) return err;
    event_terms_add(artifacts->terms, region_arena(call->region),
                    term_of_digest(&registration.root));
    REGION_APPEND(call->region, artifacts->roots.items, artifacts->roots.count,
                  registration.root);
    return TALLY_OK;
}

static enum tally_err add_roots_of_model(struct call *call, const char *model,
                                         struct artifacts *artifacts)
{
    enum { TAG_REGISTRATION = 'O' };
    const char *prefix = region_printf(call->region, "%s/version/", model);
    struct state_keys keys;
    enum tally_err err = state_keys_read(call->replay, TAG_REGISTRATION, text_bytes(prefix),
                                         region_arena(call->region), &keys, &call->diag);

    for (uint32_t i = 0; i < keys.count && err == TALLY_OK; i++)
        err = add_root(call, (const char *)keys.items[i].data, artifacts);
    return err;
}

static enum tally_err read_filters(struct call *call, struct service_query *query,
                                   struct artifacts *artifacts)
{
    const char *model = NULL, *version = NULL, *environment = NULL;
    enum tally_err err = read_subject(call, SUBJECT_MODEL, &model);

    if (err == TALLY_OK) err = read_subject(call, SUBJECT_VERSION, &version);
    if (err == TALLY_OK) err = read_subject(call, SUBJECT_ENDPOINT, &query->endpoint);
    if (err == TALLY_OK) err = read_subject(call, SUBJECT_ENVIRONMENT, &environment);
    if (err != TALLY_OK) return err;
    if (model != NULL && version != NULL && !text_is_below(version, model))
        return call_fail(call, TALLY_E_INVALID, "%s is not a version of %s; omit 'model'",
                         version, model);
    if (environment != NULL) query->environment = text_last_segment(environment);
    query->subject = version != NULL ? version : model;
    if (version != NULL) return add_root(call, version, artifacts);
    return model == NULL ? TALLY_OK : add_roots_of_model(call, model, artifacts);
}

/* Converts the interval and the cursor to record indexes. */
static enum tally_err read_bounds(struct call *call, const struct list_cursor *cursor,
                                  struct service_query *query)
{
    uint64_t from_ms = 0, to_ms = 0, from = 0, to = cursor->size;
    bool has_from = false, has_to = false;
    enum tally_err err = routes_read_time(call, "from", &has_from, &from_ms);

    if (err == TALLY_OK) err = routes_read_time(call, "to", &has_to, &to_ms);
    if (err != TALLY_OK) return err;
    if (has_from && has_to && from_ms >= to_ms)
        return call_fail(call, TALLY_E_INVALID,
                         "'to' must be later than 'from'; the interval excludes 'to'");
    /* A period excludes its `until`, so the records at `from` precede the interval. */
    if (has_from) err = mirror_count_before(call->reader, from_ms + 1, &from, &call->diag);
    if (has_to && err == TALLY_OK)
        err = mirror_count_before(call->reader, to_ms, &to, &call->diag);
    if (cursor->position != 0) to = min_u64(to, cursor->position);
    query->from = min_u64(from, cursor->size);
    query->to = max_u64(min_u64(to, cursor->size), 1); /* 0 would be no bound */
    return err;
}

/* ---- the mirror ---- */

static enum tally_err find_restored(void *context, const char *endpoint, uint64_t index,
                                    const char **ret_version)
{
    struct call *call = context;

    return service_mirror_restored(call->reader, endpoint, index, call->region, ret_version,
                                   &call->diag);
}

static void add_live(const struct place *place, const struct service_query *query,
                     struct region *region, struct indexes *found)
{
    if (query->endpoint != NULL && !text_same(place->subject, query->endpoint)) return;
    for (uint32_t i = 0; i < place->served.count; i++) {
        const struct served *item = &place->served.items[i];

        if (item->how != SERVED_LIVE || item->index >= query->to) continue;
        if (query->subject != NULL && !text_is_below(item->version, query->subject)) continue;
        ALLOCATED(indexes_add(region_arena(region), found, item->index) == TALLY_OK);
    }
}

/* Lists, in order, the records that began what was live at the start of the interval. */
static enum tally_err find_earlier(struct call *call, const struct service_query *query,
                                   struct indexes *found)
{
    struct ledger_replay *replay = NULL;
    struct places places = {.count = 0};
    enum tally_err err =
        mirror_replay_at(call->reader, query->from, NULL, &replay, &call->diag);

    if (err == TALLY_OK)
        err = places_read(replay, region_arena(call->region), &places, &call->diag);
    for (uint32_t i = 0; i < places.count; i++)
        add_live(&places.items[i], query, call->region, found);
    replay_close(replay);
    return err;
}

static enum tally_err add_earlier(struct call *call, struct service_reader *reader,
                                  const struct service_query *query, struct service_page *page)
{
    struct indexes found = {.count = 0};
    enum tally_err err = find_earlier(call, query, &found);

    for (uint32_t i = found.count; i > 0 && err == TALLY_OK && page->next == 0; i--) {
        struct replay_item item;

        err = mirror_record(call->reader, found.items[i - 1], region_arena(call->region), &item,
                            &call->diag);
        if (err != TALLY_OK) break;
        const struct history_event beginning = {item.record.index, item.record.time_ms,
                                                item.event};

        err = service_reader_add(reader, query, &beginning, page);
    }
    return err;
}

static void select_undeployed(struct needs *needs, const struct service_query *query,
                              struct hashes roots)
{
    if (query->endpoint != NULL || query->subject == NULL) {
        undeployed_select(needs, query->endpoint);
        return;
    }
    undeployed_select(needs, SUBJECT_TOP(query->subject));
    for (uint32_t i = 0; i < roots.count; i++)
        undeployed_select_artifact(needs, &roots.items[i]);
}

/* `query` is that of the second list, or NULL if the response has none. */
static enum tally_err read_undeployed(struct call *call, uint64_t size,
                                      const struct service_page *page,
                                      const struct service_query *query, struct hashes roots,
                                      struct undeployed_periods *periods)
{
    text_set endpoints = {0};
    struct needs needs;

    needs_open(call->reader, size, &call->diag, &needs);
    if (query != NULL) select_undeployed(&needs, query, roots);
    for (uint32_t i = 0; i < page->count; i++)
        if (text_set_add(call->region, &endpoints, page->items[i].period->endpoint))
            undeployed_select_observed(&needs, page->items[i].period->endpoint);
    undeployed_read(&needs, periods);
    needs_close(&needs);
    return needs.err;
}

/* ---- the route ---- */

static void put_observed(json_t *item, const struct row_observed *observed)
{
    if (observed->text == NULL) return; /* the period began and ended at the same time */
    out_put(item, "observations", json_string(observed->text));
    out_put(item, "observed_running_ms", out_json_number(observed->running_ms.value));
    out_put(item, "observed_stopped_ms", out_json_number(observed->stopped_ms.value));
    out_put(item, "not_observed_ms", out_json_number(observed->unobserved_ms.value));
    out_put(item, "observed_stopped_since", out_json_time_or_null(observed->stopped_since_ms));
    out_put(item, "observation_overdue_ms", out_json_number(observed->overdue_ms.value));
    out_put(item, "observation_overdue_since",
            out_json_time_or_null(observed->overdue_since_ms));
    out_put(item, "last_confirmed", out_json_time_or_null(observed->confirmed_ms));
}

static enum tally_err observe_items(struct call *call, const struct list_cursor *cursor,
                                    const struct service_page *page,
                                    const struct observed_periods *view, json_t *items)
{
    struct replay_item newest;
    const enum tally_err err = mirror_record(call->reader, cursor->size - 1,
                                             region_arena(call->region), &newest, &call->diag);

    if (err != TALLY_OK) return err;
    const struct observations observations = {view, newest.record.time_ms, cursor->time_ms,
                                              call->region};

    for (uint32_t i = 0; i < page->count; i++) {
        const struct service_period *period = page->items[i].period;
        const struct row_observed observed = observations_describe(
            &observations, period->endpoint, &period->manifest_root, period->from.time_ms,
            period->end == SERVICE_NOT_ENDED ? UINT64_MAX : period->until.time_ms);

        put_observed(json_array_get(items, i), &observed);
    }
    return TALLY_OK;
}

static enum tally_err put_undeployed(struct call *call, struct service_reader *reader,
                                     struct service_query query, uint64_t now_ms,
                                     const struct undeployed_periods *periods, json_t *response)
{
    struct undeployed_page page = {.now_ms = now_ms};

    query.to = min_u64(query.to, call_number(call, "undeployed_before", UINT64_MAX));
    const enum tally_err err = undeployed_page_fill(reader, &query, periods, &page);

    out_put(response, "undeployed_periods", undeployed_page_json(&page));
    out_put(response, "undeployed_next",
            page.next == 0 ? json_null() : out_json_number(page.next));
    return err;
}

static enum tally_err respond(struct call *call, const struct list_cursor *cursor,
                              const struct service_query *query, struct hashes roots)
{
    struct service_reader reader = {.cluster = cluster_of(call->client),
                                    .region = call->region,
                                    .diag = &call->diag,
                                    .size = cursor->size,
                                    .restored = find_restored,
                                    .context = call};
    const bool is_first = call_text(call, "cursor") == NULL;
    struct undeployed_periods periods = {.arena = region_arena(call->region)};
    struct service_page page = {.count = 0};
    enum tally_err err = service_reader_list(&reader, query, &page);

    if (err == TALLY_OK && page.next == 0 && query->from > 0)
        err = add_earlier(call, &reader, query, &page);
    if (err == TALLY_OK)
        err = read_undeployed(call, cursor->size, &page, is_first ? query : NULL, roots,
                              &periods);
    if (err != TALLY_OK) return err;
    json_t *response = json_pack("{s:o, s:o}", "time", out_json_time(cursor->time_ms), "items",
                                 service_page_json(&page));

    err = observe_items(call, cursor, &page, &periods.observed,
                        json_object_get(response, "items"));
    if (err == TALLY_OK && is_first)
        err = put_undeployed(call, &reader, *query, cursor->time_ms, &periods, response);
    if (err == TALLY_OK) return list_respond(call, cursor, page.next, response);
    json_decref(response);
    return err;
}

static enum tally_err list_periods(struct call *call)
{
    struct list_cursor cursor;
    enum tally_err err = list_open(call, &cursor);

    if (err != TALLY_OK) return err;
    struct service_query query = {.limit = cursor.limit};
    struct artifacts artifacts = {.terms = &query.roots};

    err = read_filters(call, &query, &artifacts);
    if (err == TALLY_OK) err = read_bounds(call, &cursor, &query);
    return err == TALLY_OK ? respond(call, &cursor, &query, artifacts.roots) : err;
}

static const struct api_field parameters[] = {
    TEXT("model", "List only the periods of this model's versions.", MAYBE),
    TEXT("version", "List only the periods of this version, given as MODEL/VERSION.", MAYBE),
    TEXT("endpoint", "List only the periods at this endpoint.", MAYBE),
    TEXT("environment", "List only the periods in this environment.", MAYBE),
    TEXT("from", "Omit the periods that had ended by this date or time.", MAYBE),
    TEXT("to", "List only the periods that began before this date or time.", MAYBE),
    NUMBER("undeployed_before", "The `undeployed_next` of an earlier response.", MAYBE,
           .min = 1),
    LIST_PARAMETERS,
};
READ_ROUTE(
    route_service_periods, list_periods, "/v1/service-periods", "listServicePeriods",
    "List what was live at each endpoint, newest first",
    "The items are the periods that deployers recorded, and `undeployed_periods` has those of "
    "aliases and observations. They do not say whether a version "
    "was allowed to run; `tally report live --periods` does.",
    .asks_nodes = true, ROUTE_PARAMETERS(parameters), .response = &page_schema,
    ROUTE_ERRORS({404, .text = "A filter names a subject that is not registered."},
                 LIST_ERROR));
