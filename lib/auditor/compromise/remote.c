#include "auditor/compromise/remote.h"

#include "auditor/compromise/fates.h"
#include "base/fail.h"
#include "base/os/clock.h"
#include "base/text/text.h"
#include "client/read/releases.h"
#include "formats/event/outcome.h"

struct misses {
    uint64_t *indexes;
    size_t count;
};

struct reading {
    struct survivors_source source;
    struct survivors_scan *scan;
    uint64_t deadline_ms;
    MAP_OF(struct misses) misses; /* by version */
    enum tally_err err;           /* the first of the judge */
};

/* ---- the authorities ---- */

static enum tally_err note_declaration(void *context, const struct history_event *item)
{
    bool *found = context;

    if (event_declares_compromise(&item->event)) *found = true;
    return TALLY_OK;
}

enum tally_err authorities_read(struct survivors_source source, const struct event *declaration,
                                const struct authorities **ret_authorities)
{
    struct history history = {0};
    bool found = declaration != NULL;
    enum tally_err err = TALLY_OK;

    *ret_authorities = NULL;
    if (!found)
        err = history_scan_type(source.cluster, EVENT_KEY_REVOKED, note_declaration, &found,
                                source.diag);
    if (err != TALLY_OK || !found) return err;
    err = history_read_types(source.cluster, NULL, authorities_types,
                             region_arena(source.region), &history, source.diag);
    if (err != TALLY_OK) return err;
    if (declaration != NULL && history_find(&history, &declaration->hash) == NULL)
        REGION_APPEND(source.region, history.events, history.count,
                      (struct history_event){.index = UINT64_MAX, .event = *declaration});
    return authorities_build(&history, source.region, ret_authorities, source.diag);
}

/* ---- what only the ledger knows ---- */

static const struct misses *misses_of(struct reading *reading, const char *version)
{
    const struct survivors_source source = reading->source;
    const struct tally_approvals_query query = {.version = version};
    const struct tally_approvals_result *result = NULL;
    struct misses *misses = MAP_GET(&reading->misses, version);

    if (misses != NULL) return misses;
    misses = REGION_MAP_PUT(source.region, &reading->misses, version);
    reading->err =
        source.cluster.calls->approvals(source.cluster.client, &query, &result, source.diag);
    if (reading->err != TALLY_OK) return misses;
    for (size_t i = 0; i < result->judged_count; i++)
        if (text_same(result->judged[i].outcome, "failed"))
            REGION_APPEND(source.region, misses->indexes, misses->count,
                          result->judged[i].index);
    source.cluster.calls->free_result(result);
    return misses;
}

static bool is_failure(void *context, const struct history_event *item)
{
    struct reading *reading = context;
    const struct survivors_source source = reading->source;
    struct arena *arena = region_arena(source.region);
    struct history_event result = *item;

    if (event_type_info(item->event.type)->effect == EFFECT_RETRACTS) {
        reading->err =
            history_event(source.cluster, &event_ref(&item->event, REL_CORRECTS)->event_hash,
                          arena, &result, source.diag);
        if (reading->err != TALLY_OK || event_states_failure(&result.event, arena)) return true;
    }
    if (result.event.metrics.count == 0) return false;
    const struct misses *misses = misses_of(reading, result.event.subject);

    for (size_t i = 0; i < misses->count; i++)
        if (misses->indexes[i] == result.index) return true;
    return false;
}

/* A node answers this only for a release. */
static bool stands(void *context, const struct history_event *item)
{
    struct reading *reading = context;
    const struct survivors_source source = reading->source;
    struct history_event release = *item;
    struct history history = {1, &release};

    if (!event_releases(&item->event)) return false;
    reading->err = releases_remove_undone(source.cluster, region_arena(source.region), &history,
                                          source.diag);
    return history.count == 1;
}

/* ---- the lists ---- */

enum tally_err survivors_among(struct survivors_source source,
                               const struct authorities *authorities,
                               const struct history *history, uint64_t now_ms,
                               struct survivors *ret_list)
{
    struct reading reading = {.source = source};
    struct survivors_scan *scan = survivors_begin(
        authorities, (struct survivors_judge){is_failure, stands, &reading}, source.region);

    for (uint32_t i = 0; i < history->count && reading.err == TALLY_OK; i++)
        survivors_add(scan, &history->events[i]);
    *ret_list = survivors_end(scan, now_ms);
    return reading.err;
}

static enum tally_err take_event(void *context, const struct history_event *item)
{
    struct reading *reading = context;

    if (clock_monotonic_ms() >= reading->deadline_ms)
        return fail(reading->source.diag, TALLY_E_TIMEOUT, "reading the log took too long");
    survivors_add(reading->scan, item);
    return reading->err;
}

enum tally_err survivors_read(struct survivors_source source,
                              const struct authorities *authorities, uint64_t deadline_ms,
                              struct survivors *ret_list)
{
    const struct tally_log_query window = {.from = authorities_since(authorities)};
    struct reading reading = {.source = source, .deadline_ms = deadline_ms};
    enum tally_err err = TALLY_OK;

    reading.scan = survivors_begin(
        authorities, (struct survivors_judge){is_failure, stands, &reading}, source.region);
    for (const enum event_type *type = fates_earlier_types; *type != 0 && err == TALLY_OK;
         type++) {
        const struct tally_log_query earlier = {.to = window.from, .type = *type};

        err = history_scan_query(source.cluster, &earlier, take_event, &reading, source.diag);
    }
    if (err == TALLY_OK)
        err = history_scan_query(source.cluster, &window, take_event, &reading, source.diag);
    *ret_list = survivors_end(reading.scan, clock_wall_ms());
    return err;
}
