#include "client/read/observations.h"

#include <stdlib.h>

#include "base/count.h"
#include "base/fail.h"
#include "base/os/clock.h"
#include "base/scoped.h"
#include "formats/event/feature.h"

enum { GAP_MAX = 32 }; /* between two wanted records that share a query */

enum tally_err observations_open(struct cluster cluster, struct observation_reader *ret_reader,
                                 struct tally_diag *diag)
{
    const struct tally_status_result *status = nullptr;

    TRY(cluster.calls->status(cluster.client, &status, diag));
    *ret_reader = (struct observation_reader){cluster, diag, status->feature_level,
                                              max_u64(clock_wall_ms(), status->time_ms)};
    cluster.calls->free_result(status);
    return TALLY_OK;
}

struct history_search observations_search(const struct observation_reader *reader,
                                          const char *endpoint, const struct event_terms *terms)
{
    static const enum event_type types[] = {EVENT_DEPLOYMENT_OBSERVED, 0};
    /* An older node would reply that no observation has the terms. */
    const bool has_terms = level_has(reader->level, FEATURE_OBSERVATION_TERMS);

    return (struct history_search){endpoint, types, .terms = has_terms ? terms : nullptr};
}

/* ---- claims ---- */

struct claims {
    struct wanted_claim *items; /* by index */
    size_t count, read_count;
};

static int compare_indexes(const void *one, const void *other)
{
    const struct wanted_claim *a = one, *b = other;

    return (a->index > b->index) - (a->index < b->index);
}

/* A list of pages can repeat an item, so several claims can have one record. */
static enum tally_err take_claim(void *context, const struct history_event *record)
{
    struct claims *claims = context;

    while (claims->read_count < claims->count &&
           claims->items[claims->read_count].index == record->index)
        *claims->items[claims->read_count++].claim =
            observed_claim_of(&record->event, record->time_ms);
    return TALLY_OK;
}

enum tally_err observations_read_claims(const struct observation_reader *reader,
                                        struct wanted_claim *wanted, size_t count)
{
    struct claims claims = {wanted, count, .read_count = 0};

    if (count == 0 || !level_has(reader->level, FEATURE_OBSERVED_GATE_MODE)) return TALLY_OK;
    qsort(wanted, count, sizeof *wanted, compare_indexes);
    for (size_t next = 0; next < count;) {
        struct tally_log_query query = {.from = wanted[next].index, .to = wanted[next].index};

        while (next < count && wanted[next].index < query.to + GAP_MAX)
            query.to = wanted[next++].index + 1;
        TRY(history_scan_query(reader->cluster, &query, take_claim, &claims, reader->diag));
    }
    if (claims.read_count == count) return TALLY_OK;
    return fail(reader->diag, TALLY_E_NOT_FOUND,
                "the node did not return record %llu, which it lists as an observation; run "
                "the command again",
                (unsigned long long)wanted[claims.read_count].index);
}
