#include "client/read/newest.h"

#include <stdlib.h>

#include "base/arena.h"
#include "base/fail.h"
#include "formats/record/record.h"

enum { PAGE = 256, GROWTH = 8 };

struct found {
    uint64_t index;
    struct bytes record;
};

/* The matching records of the range [from, to). */
struct range {
    struct cluster cluster;
    struct arena *arena;
    struct tally_diag *diag;
    uint64_t from, to;
    bool overflows; /* more than PAGE records match, so `found` is incomplete */
    uint32_t count;
    struct found found[PAGE];
};

static enum tally_err copy_records(struct range *range, const struct tally_log_result *result)
{
    range->overflows = range->count + result->records_count > PAGE;
    for (size_t i = 0; i < result->records_count && !range->overflows; i++) {
        const struct bytes copy = arena_copy(
            range->arena, bytes_of(result->records[i].data, result->records[i].size));
        struct record record;

        if (copy.data == NULL) return TALLY_E_NO_MEMORY;
        const enum tally_err err = record_decode(copy, range->arena, &record, range->diag);
        if (err != TALLY_OK) return err;
        range->found[range->count++] = (struct found){record.index, copy};
    }
    return TALLY_OK;
}

static enum tally_err read_filter(struct range *range, struct newest_filter filter)
{
    struct tally_log_query query = {
        .from = range->from, .to = range->to, .subject = filter.subject, .type = filter.type};
    enum tally_err err = TALLY_OK;

    while (err == TALLY_OK && !range->overflows && query.from < query.to) {
        const struct tally_log_result *result = NULL;

        query.limit = PAGE - range->count + 1;
        err = range->cluster.calls->log(range->cluster.client, &query, &result, range->diag);
        if (err != TALLY_OK) break;
        err = copy_records(range, result);
        query.from = result->next > query.from ? result->next : query.to;
        range->cluster.calls->free_result(result);
    }
    return err;
}

static int newest_first(const void *a, const void *b)
{
    const uint64_t x = ((const struct found *)a)->index, y = ((const struct found *)b)->index;

    return x > y ? -1 : x < y;
}

/* Moves range->to down to the last record that was visited, or else to range->from. */
static enum tally_err visit_range(struct range *range, const struct newest_query *query,
                                  bool *ret_stop)
{
    enum tally_err err = TALLY_OK;

    qsort(range->found, range->count, sizeof *range->found, newest_first);
    for (uint32_t i = 0; i < range->count && err == TALLY_OK && !*ret_stop; i++) {
        if (range->found[i].index >= range->to) continue; /* it matches two filters */
        range->to = range->found[i].index;
        err = query->visit(query->context, range->found[i].record, ret_stop);
    }
    if (!*ret_stop) range->to = range->from;
    return err;
}

static enum tally_err find_end(struct range *range, uint64_t to)
{
    const struct tally_log_query query = {.to = 1, .limit = 1};
    const struct tally_log_result *result = NULL;
    const enum tally_err err =
        range->cluster.calls->log(range->cluster.client, &query, &result, range->diag);

    if (err != TALLY_OK) return err;
    range->to = to == 0 || to > result->size ? result->size : to;
    range->cluster.calls->free_result(result);
    return TALLY_OK;
}

/* The first range is the whole log, because most filters match less than a page. If it
 * overflows, ranges start short and grow while they are sparse. `crowded` is the start of the
 * last range that overflowed, and a later range covers at most half of the distance to it. */
enum tally_err newest_read(struct cluster cluster, const struct newest_query *query,
                           uint64_t *ret_next, struct tally_diag *diag)
{
    struct range range = {.cluster = cluster, .diag = diag};
    enum tally_err err = arena_open(0, &range.arena);
    uint64_t crowded = UINT64_MAX;
    bool stop = false;

    if (err == TALLY_OK) err = find_end(&range, query->to);
    for (uint64_t length = range.to; err == TALLY_OK && range.to > 0 && !stop;) {
        range.from = range.to > length ? range.to - length : 0;
        arena_reset(range.arena, 0);
        range.count = 0;
        range.overflows = false;
        for (uint32_t i = 0; i < query->filters_count && err == TALLY_OK; i++)
            err = read_filter(&range, query->filters[i]);
        if (err == TALLY_OK && range.overflows && range.to - range.from == 1) {
            err = fail(diag, TALLY_E_MALFORMED,
                       "the node listed more records than the range has");
        } else if (err == TALLY_OK && range.overflows) {
            length = crowded == UINT64_MAX ? PAGE : (range.to - range.from) / 2;
            crowded = range.from;
        } else if (err == TALLY_OK) {
            err = visit_range(&range, query, &stop);
            if (range.count < PAGE / 2) length *= range.count < PAGE / GROWTH ? GROWTH : 2;
            if (range.count == 0 && range.to > crowded + PAGE &&
                length > (range.to - crowded) / 2)
                length = (range.to - crowded) / 2;
            if (length > range.to) length = range.to;
        }
    }
    arena_close(range.arena);
    *ret_next = range.to;
    return err;
}
