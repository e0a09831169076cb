#include "auditor/status/undeployed_reader.h"

#include <stdlib.h>
#include <string.h>

#include "base/count.h"
#include "base/scoped.h"
#include "base/text/text.h"
#include "crypto/hash.h"
#include "governance/state/subject.h"

enum {
    ALIAS_EVENTS_MAX = 64,            /* of one model */
    REHEARSED_OBSERVATIONS_MAX = 128, /* each rehearsal reads the earlier pages again */
};

/* ---- pages ---- */

struct wanted_version {
    const struct tally_hash *root;
    const char *subject; /* a model, a version or NULL */
};

static bool is_wanted_version(void *context, const struct history_event *item)
{
    const struct wanted_version *wanted = context;

    if (!hash_equal(&event_own_artifact(&item->event)->manifest_root, wanted->root))
        return false;
    return wanted->subject == NULL || text_is_below(item->event.subject, wanted->subject);
}

static enum tally_err name_version(struct service_reader *reader, const char *subject,
                                   struct undeployed_item *item)
{
    struct wanted_version wanted = {&item->period->manifest_root, subject};
    const struct history_search search = {.types = SEARCH_TYPES(EVENT_VERSION_REGISTERED),
                                          .terms = SEARCH_TERM(term_of_digest(wanted.root)),
                                          .to = reader->size,
                                          .accept = is_wanted_version,
                                          .context = &wanted};
    const struct history_event *found = NULL;
    const enum tally_err err = search_first(reader->cluster, &search,
                                            region_arena(reader->region), &found, reader->diag);

    if (found != NULL) item->version = found->event.subject;
    return err;
}

static bool has_term(const struct event_terms *terms, uint32_t term)
{
    for (uint32_t i = 0; i < terms->count; i++)
        if (terms->items[i] == term) return true;
    return false;
}

struct confirmation undeployed_page_confirmation(const struct undeployed_page *page,
                                                 const char *endpoint,
                                                 const struct tally_hash *root)
{
    return confirmation_at(observed_periods_last(page->observed, endpoint, root), page->now_ms);
}

/* A stop can be recorded long after a replica has died, so an end does not confirm a period. */
static struct confirmation confirmation_of(const struct undeployed_page *page,
                                           const struct undeployed_period *period)
{
    const struct tally_hash *root = &period->manifest_root;
    const uint64_t end_ms = period->until.time_ms;

    if (period->end == UNDEPLOYED_NOT_ENDED)
        return undeployed_page_confirmation(page, period->subject, root);
    const struct observed_time last =
        observed_periods_time(page->observed, period->subject, root, end_ms - 1, end_ms);

    return confirmation_at(last.silence, end_ms);
}

/* Applies the filters that need no request. */
static bool may_match(const struct service_query *query, const struct undeployed_period *period)
{
    if (query->to != 0 && period->from.index >= query->to) return false;
    if (period->end != UNDEPLOYED_NOT_ENDED && period->until.index < query->from) return false;
    if (query->endpoint != NULL && !text_same(period->subject, query->endpoint)) return false;
    if (query->subject == NULL) return true;
    if (period->version != NULL) return text_is_below(period->version, query->subject);
    return has_term(&query->roots, term_of_digest(&period->manifest_root));
}

static enum tally_err add_if_matching(struct service_reader *reader,
                                      const struct service_query *query,
                                      const struct undeployed_period *period,
                                      struct undeployed_page *page)
{
    struct undeployed_item item = {
        .period = period, .environment = period->environment, .version = period->version};
    enum tally_err err = TALLY_OK;

    if (period->kind == UNDEPLOYED_OBSERVED) item.confirmation = confirmation_of(page, period);
    if (item.environment == NULL)
        err = service_reader_environment(reader, period->subject, &item.environment);
    if (err != TALLY_OK) return err;
    if (query->environment != NULL && !text_same(query->environment, item.environment))
        return TALLY_OK;
    if (item.version == NULL) err = name_version(reader, query->subject, &item);
    if (err != TALLY_OK || (query->subject != NULL && item.version == NULL)) return err;

    if (page->count >= query->limit &&
        page->items[page->count - 1].period->from.index != period->from.index)
        page->next = period->from.index + 1;
    else
        REGION_APPEND(reader->region, page->items, page->count, item);
    return TALLY_OK;
}

enum tally_err undeployed_page_fill(struct service_reader *reader,
                                    const struct service_query *query,
                                    const struct undeployed_periods *periods,
                                    struct undeployed_page *page)
{
    enum tally_err err = TALLY_OK;

    page->observed = &periods->observed;
    for (uint32_t i = periods->count; i > 0 && err == TALLY_OK && page->next == 0; i--)
        if (may_match(query, periods->items[i - 1]))
            err = add_if_matching(reader, query, periods->items[i - 1], page);
    return err;
}

/* ---- events ----
 *
 * The observations are read oldest first and are not kept, so renewals need no memory. The
 * deployments of an endpoint are read when its first observation is met, and are merged in. */

struct observed_place {
    struct history deployments;
    uint32_t added_count; /* of those, which the view has */
};

struct reading {
    const struct observation_reader *reader;
    struct region *region;
    const struct tally_hash *root; /* of the wanted artifact; NULL: all */
    uint64_t last;                 /* the index of its newest observation */
    struct undeployed_periods *periods;
    MAP_OF(struct observed_place) endpoints;
    uint32_t visited_count;
};

static enum tally_err add_event(const struct reading *reading, const struct history_event *item)
{
    const struct service_record record = {item->index, item->time_ms};

    return undeployed_periods_add(reading->periods, record, &item->event);
}

static enum tally_err add_deployments(const struct reading *reading,
                                      struct observed_place *place, uint64_t before)
{
    const struct history *all = &place->deployments;

    while (place->added_count < all->count && all->events[place->added_count].index < before)
        TRY(add_event(reading, &all->events[place->added_count++]));
    return TALLY_OK;
}

static enum tally_err add_endpoint(struct reading *reading, const char *endpoint,
                                   struct observed_place **ret_place)
{
    const struct history_search search = {endpoint, .types = service_types};

    *ret_place = REGION_MAP_PUT(reading->region, &reading->endpoints, endpoint);
    return search_add(reading->reader->cluster, &search, SEARCH_ALL,
                      region_arena(reading->region), &(*ret_place)->deployments, NULL,
                      reading->reader->diag);
}

static bool is_of_artifact(void *context, const struct history_event *item)
{
    const struct reading *reading = context;

    return reading->root == NULL ||
           hash_equal(&item->event.deployment.manifest_root, reading->root);
}

static bool affects_artifact(void *context, const struct history_event *item)
{
    return is_of_artifact(context, item) || event_ends_all(&item->event.deployment);
}

static bool is_observed_anywhere(const struct reading *reading)
{
    MAP_EACH (&reading->endpoints, place)
        if (observed_periods_last(&reading->periods->observed, map_key(place), reading->root)
                .confirmed_ms != 0)
            return true;
    return false;
}

static enum tally_err take_observation(void *context, const struct history_event *item,
                                       bool *ret_stop)
{
    struct reading *reading = context;
    struct observed_place *place = MAP_GET(&reading->endpoints, item->event.subject);

    if (place == NULL && !is_of_artifact(reading, item)) return TALLY_OK;
    if (place == NULL) TRY(add_endpoint(reading, item->event.subject, &place));
    TRY(add_deployments(reading, place, item->index));
    TRY(add_event(reading, item));
    const bool has_ended =
        reading->root != NULL && item->index >= reading->last && !is_observed_anywhere(reading);

    *ret_stop = has_ended || (++reading->visited_count >= REHEARSED_OBSERVATIONS_MAX &&
                              cluster_rehearses(reading->reader->cluster));
    return TALLY_OK;
}

/* Finds the oldest or the newest observation of the wanted artifact, or else gives NULL. */
static enum tally_err find_observation(struct reading *reading, const char *endpoint,
                                       bool is_oldest, const struct history_event **ret_item)
{
    const struct observation_reader *reader = reading->reader;
    struct history_search search =
        observations_search(reader, endpoint, SEARCH_TERM(term_of_digest(reading->root)));

    search.oldest_first = is_oldest;
    search.accept = is_of_artifact;
    search.context = reading;
    return search_first(reader->cluster, &search, region_arena(reading->region), ret_item,
                        reader->diag);
}

/* Adds the events of one endpoint, or with NULL of each that has observed the artifact. */
static enum tally_err read_endpoints(struct reading *reading, const char *endpoint)
{
    const struct observation_reader *reader = reading->reader;
    uint32_t terms[] = {term_of_text(TERM_ENDS_ALL),
                        reading->root == NULL ? 0 : term_of_digest(reading->root)};
    const struct event_terms affecting = {.count = COUNT(terms), .items = terms};
    struct history_search search =
        observations_search(reader, endpoint, reading->root == NULL ? NULL : &affecting);

    if (reading->root != NULL) {
        const struct history_event *newest = NULL, *oldest = NULL;

        TRY(cluster_tolerate(reader->cluster,
                             find_observation(reading, endpoint, false, &newest)));
        TRY(find_observation(reading, endpoint, true, &oldest));
        if (newest == NULL) return TALLY_OK;
        reading->last = newest->index;
        search.from = oldest == NULL ? 0 : oldest->index;
    }
    search.oldest_first = search.is_long = true;
    search.accept = affects_artifact;
    search.context = reading;
    TRY(search_each(reader->cluster, &search, take_observation, reader->diag));
    MAP_EACH (&reading->endpoints, place) TRY(add_deployments(reading, place, UINT64_MAX));
    return TALLY_OK;
}

static enum tally_err read_aliases(const struct reading *reading, const char *model,
                                   bool *ret_cut)
{
    const struct history_search search = {model, .types = undeployed_alias_types};
    struct history found = {.count = 0};

    TRY(search_add(reading->reader->cluster, &search, ALIAS_EVENTS_MAX,
                   region_arena(reading->region), &found, ret_cut, reading->reader->diag));
    for (uint32_t i = 0; i < found.count; i++) TRY(add_event(reading, &found.events[i]));
    return TALLY_OK;
}

static struct reading reading_begin(const struct observation_reader *reader,
                                    const struct tally_hash *root, struct region *region)
{
    struct undeployed_periods *periods = region_zalloc(region, 1, sizeof *periods);

    periods->arena = region_arena(region);
    return (struct reading){reader, region, root, .periods = periods};
}

static int compare_beginnings(const void *one, const void *other)
{
    const struct undeployed_period *a = *(const struct undeployed_period *const *)one;
    const struct undeployed_period *b = *(const struct undeployed_period *const *)other;

    if (a->from.index != b->from.index) return a->from.index < b->from.index ? -1 : 1;
    return memcmp(&a->manifest_root, &b->manifest_root, sizeof a->manifest_root);
}

enum tally_err undeployed_page_read(struct service_reader *reader,
                                    const struct service_query *query,
                                    const struct tally_hash *root, struct undeployed_page *page)
{
    struct observation_reader observations;

    TRY(observations_open(reader->cluster, &observations, reader->diag));
    struct reading reading = reading_begin(&observations, root, reader->region);
    struct undeployed_periods *periods = reading.periods;

    TRY(cluster_tolerate(reader->cluster, read_endpoints(&reading, query->endpoint)));
    if (query->endpoint == NULL)
        TRY(read_aliases(&reading, SUBJECT_TOP(query->subject), &page->is_partial));
    /* Only the events of each subject were added in the order of the log. */
    if (periods->count > 1)
        /* NOLINTNEXTLINE(bugprone-sizeof-expression): the items are pointers */
        qsort((void *)periods->items, periods->count, sizeof *periods->items,
              compare_beginnings);
    page->now_ms = observations.now_ms;
    return undeployed_page_fill(reader, query, periods, page);
}

/* ---- observed stops ---- */

enum tally_err undeployed_read_observed(const struct observation_reader *reader,
                                        const char *endpoint, const struct tally_hash *root,
                                        struct region *region,
                                        const struct observed_periods **ret_observed)
{
    struct reading reading = reading_begin(reader, root, region);

    TRY(read_endpoints(&reading, endpoint));
    *ret_observed = &reading.periods->observed;
    return TALLY_OK;
}

uint64_t undeployed_stopped_since(const struct observed_periods *observed, const char *endpoint,
                                  const struct tally_hash *root)
{
    /* The last state of the view has no end. */
    return observed_periods_time(observed, endpoint, root, UINT64_MAX - 1, UINT64_MAX)
        .stop.time_ms;
}
