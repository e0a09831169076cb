#include "auditor/status/undeployed_reader.h"

#include <stdlib.h>

#include "base/text/text.h"
#include "client/read/search.h"
#include "crypto/hash.h"
#include "governance/state/subject.h"

enum {
    OBSERVATIONS_SEARCHED = 256, /* the ledger's newest, for the endpoints of an artifact */
    ENDPOINT_EVENTS_MAX = 2048,
    ALIAS_EVENTS_MAX = 64, /* of one model */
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
    struct undeployed_item item = {period, period->environment, period->version};
    enum tally_err err = TALLY_OK;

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

    for (uint32_t i = periods->count; i > 0 && err == TALLY_OK && page->next == 0; i--)
        if (may_match(query, periods->items[i - 1]))
            err = add_if_matching(reader, query, periods->items[i - 1], page);
    return err;
}

/* ---- events ---- */

struct reading {
    struct service_reader *reader;
    struct history events;
    MAP_OF(bool) endpoints; /* whose events are wanted */
    bool is_partial;
};

static enum tally_err read_newest(struct reading *reading, const struct history_search *search,
                                  uint32_t most, struct history *found, bool *ret_cut)
{
    const struct service_reader *reader = reading->reader;
    const enum tally_err err =
        search_add(reader->cluster, search, most, region_arena(reader->region), found, ret_cut,
                   reader->diag);

    reading->is_partial |= *ret_cut;
    return err;
}

static enum tally_err find_endpoints(struct reading *reading, const struct tally_hash *root)
{
    const struct history_search search = {.types = SEARCH_TYPES(EVENT_DEPLOYMENT_OBSERVED)};
    struct history found = {.count = 0};
    bool cut = false;
    const enum tally_err err =
        read_newest(reading, &search, OBSERVATIONS_SEARCHED, &found, &cut);

    for (uint32_t i = 0; i < found.count; i++) {
        const struct event *event = &found.events[i].event;

        if (hash_equal(&event->deployment.manifest_root, root))
            (void)REGION_MAP_PUT(reading->reader->region, &reading->endpoints, event->subject);
    }
    return err;
}

/* An endpoint without observations has no periods, and its deployments are not read. */
static enum tally_err add_if_observed(struct reading *reading, const char *endpoint)
{
    const struct service_reader *reader = reading->reader;
    const struct history_search search = {.subject = endpoint,
                                          .types = SEARCH_TYPES(EVENT_DEPLOYMENT_OBSERVED)};
    const struct history_event *found = NULL;
    const enum tally_err err = search_first(reader->cluster, &search,
                                            region_arena(reader->region), &found, reader->diag);

    if (found != NULL) (void)REGION_MAP_PUT(reader->region, &reading->endpoints, endpoint);
    return err;
}

/* A part of an endpoint's history would give wrong periods, but that of an alias does not. */
static enum tally_err read_subject(struct reading *reading, const char *subject,
                                   const enum event_type *types)
{
    const struct history_search search = {.subject = subject, .types = types};
    struct history found = {.count = 0};
    bool cut = false;
    const bool is_endpoint = types == undeployed_endpoint_types;
    const uint32_t most = is_endpoint ? ENDPOINT_EVENTS_MAX : ALIAS_EVENTS_MAX;
    const enum tally_err err = read_newest(reading, &search, most, &found, &cut);

    if (cut && is_endpoint) return err;
    for (uint32_t i = 0; i < found.count; i++)
        REGION_APPEND(reading->reader->region, reading->events.events, reading->events.count,
                      found.events[i]);
    return err;
}

static int compare_events(const void *a, const void *b)
{
    const struct history_event *x = a, *y = b;

    return (x->index > y->index) - (x->index < y->index);
}

/* Adds the events of the wanted endpoints to those that were read, and builds their view. */
static enum tally_err read_periods(struct reading *reading,
                                   const struct undeployed_periods **ret_periods)
{
    struct region *region = reading->reader->region;
    struct undeployed_periods *periods = region_zalloc(region, 1, sizeof *periods);
    struct history *events = &reading->events;
    enum tally_err err = TALLY_OK;

    periods->arena = region_arena(region);
    MAP_EACH (&reading->endpoints, each)
        if (err == TALLY_OK)
            err = read_subject(reading, map_key(each), undeployed_endpoint_types);
    if (events->count > 1)
        qsort(events->events, events->count, sizeof *events->events, compare_events);
    for (uint32_t i = 0; i < events->count && err == TALLY_OK; i++) {
        const struct history_event *item = &events->events[i];
        const struct service_record record = {item->index, item->time_ms};

        err = undeployed_periods_add(periods, record, &item->event);
    }
    *ret_periods = periods;
    return err;
}

enum tally_err undeployed_page_read(struct service_reader *reader,
                                    const struct service_query *query,
                                    const struct tally_hash *root, struct undeployed_page *page)
{
    const struct undeployed_periods *periods = NULL;
    struct reading reading = {.reader = reader};
    enum tally_err err = query->endpoint != NULL ? add_if_observed(&reading, query->endpoint)
                                                 : find_endpoints(&reading, root);

    if (err == TALLY_OK && query->endpoint == NULL)
        err = read_subject(&reading, SUBJECT_TOP(query->subject), undeployed_alias_types);
    if (err == TALLY_OK) err = read_periods(&reading, &periods);
    page->is_partial = reading.is_partial;
    if (err != TALLY_OK) return err;
    page->observed = &periods->observed;
    return undeployed_page_fill(reader, query, periods, page);
}

/* ---- observed stops ---- */

enum tally_err undeployed_read_observed(struct service_reader *reader, const char *endpoint,
                                        const struct observed_periods **ret_observed)
{
    const struct undeployed_periods *periods = NULL;
    struct reading reading = {.reader = reader};
    enum tally_err err = add_if_observed(&reading, endpoint);

    if (err == TALLY_OK) err = read_periods(&reading, &periods);
    if (err == TALLY_OK) *ret_observed = &periods->observed;
    return err;
}

uint64_t undeployed_stopped_since(const struct observed_periods *observed, const char *endpoint,
                                  const struct tally_hash *root)
{
    /* The last state of the view has no end. */
    return observed_periods_time(observed, endpoint, root, UINT64_MAX - 1, UINT64_MAX)
        .stop.time_ms;
}
