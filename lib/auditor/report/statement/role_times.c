/* A repeated grant begins a new span, so adjoining times are joined after they are sorted. */
#include "auditor/report/statement/role_times.h"

#include <stdlib.h>
#include <string.h>

#include "base/text/text.h"

const char *const role_change_words[] = {
    [ROLE_WAS_GRANTED] = "granted",          [ROLE_WAS_REVOKED] = "revoked",
    [ROLE_HAS_EXPIRED] = "expired",          [ROLE_HOLDER_SUSPENDED] = "suspended",
    [ROLE_HOLDER_REINSTATED] = "reinstated",
};

static const struct row_column time_columns[] = {
    {"role", TEXT_AT(struct role_time, role)},
    {"principal", TEXT_AT(struct role_time, principal)},
    {"kind", TEXT_AT(struct role_time, kind)},
    {"scope", TEXT_AT(struct role_time, scope)},
    {"from", TIME_AT(struct role_time, from_ms)},
    {"until", TIME_AT(struct role_time, until_ms)},
};
const struct row_layout role_time_layout = {ROW_LAYOUT(struct role_time, time_columns)};

static const struct row_column change_columns[] = {
    {"time", TIME_AT(struct role_change, time_ms)},
    {"change", WORD_AT(struct role_change, kind, role_change_words)},
    {"principal", TEXT_AT(struct role_change, principal)},
    {"role", TEXT_AT(struct role_change, role)},
    {"scope", TEXT_AT(struct role_change, scope)},
    {"expires", TIME_AT(struct role_change, expires_ms)},
    {"by", TEXT_AT(struct role_change, actor)},
    {"index", OPTIONAL_NUMBER_AT(struct role_change, index)},
};
const struct row_layout role_change_layout = {ROW_LAYOUT(struct role_change, change_columns)};

struct holder {
    const char *kind;
    size_t suspensions_count;
    const struct span **suspensions; /* in the order of time */
};

struct work {
    struct region *region;
    uint64_t from_ms, until_ms;
    MAP_OF(struct holder) holders;
    struct role_times list;
};

static const char *scope_of(const struct span *span)
{
    return text_same(span->holding.scope, "everything") ? NULL : span->holding.scope;
}

/* ---- the holders ---- */

static void add_time(struct work *work, const struct span *span, const char *kind,
                     uint64_t from_ms, uint64_t until_ms)
{
    from_ms = max_u64(from_ms, work->from_ms);
    until_ms = min_u64(until_ms, work->until_ms);
    if (from_ms >= until_ms) return;
    REGION_APPEND(work->region, work->list.times, work->list.times_count,
                  (struct role_time){span->holding.name, span->holding.principal, kind,
                                     scope_of(span), from_ms, until_ms});
}

static void add_times(struct work *work, const struct span *span)
{
    const struct holder *holder =
        REGION_MAP_PUT(work->region, &work->holders, span->holding.principal);
    uint64_t from_ms = span->from.time_ms;

    for (size_t i = 0; i < holder->suspensions_count; i++) {
        const struct span *suspension = holder->suspensions[i];

        add_time(work, span, holder->kind, from_ms,
                 min_u64(suspension->from.time_ms, span_end_ms(span)));
        from_ms = max_u64(from_ms, span_end_ms(suspension));
    }
    add_time(work, span, holder->kind, from_ms, span_end_ms(span));
}

static int compare_texts(const char *a, const char *b)
{
    return strcmp(a == NULL ? "" : a, b == NULL ? "" : b);
}

static int compare_numbers(uint64_t a, uint64_t b)
{
    return (a > b) - (a < b);
}

static int compare_holdings(const struct role_time *a, const struct role_time *b)
{
    int order = compare_texts(a->role, b->role);

    if (order == 0) order = compare_texts(a->principal, b->principal);
    return order == 0 ? compare_texts(a->scope, b->scope) : order;
}

static int compare_times(const void *one, const void *other)
{
    const struct role_time *a = one, *b = other;
    const int order = compare_holdings(a, b);

    return order == 0 ? compare_numbers(a->from_ms, b->from_ms) : order;
}

static void join_times(struct work *work)
{
    struct role_time *times = work->list.times;
    size_t count = 0;

    if (work->list.times_count > 1)
        qsort(times, work->list.times_count, sizeof *times, compare_times);
    for (size_t i = 0; i < work->list.times_count; i++) {
        if (count > 0 && compare_holdings(&times[count - 1], &times[i]) == 0 &&
            times[count - 1].until_ms == times[i].from_ms)
            times[count - 1].until_ms = times[i].until_ms;
        else
            times[count++] = times[i];
    }
    work->list.times_count = count;
    for (size_t i = 0; i < count; i++) {
        if (times[i].from_ms == work->from_ms) times[i].from_ms = 0;
        if (times[i].until_ms == work->until_ms) times[i].until_ms = 0;
    }
}

/* ---- the changes ---- */

static void add_change(struct work *work, const struct span *span, enum role_change_kind kind,
                       struct bound bound)
{
    const bool of_role = span->holding.what == HELD_ROLE;

    if (bound.time_ms < work->from_ms || bound.time_ms >= work->until_ms) return;
    REGION_APPEND(work->region, work->list.changes, work->list.changes_count,
                  (struct role_change){
                      .time_ms = bound.time_ms,
                      .kind = kind,
                      .principal = span->holding.principal,
                      .role = of_role ? span->holding.name : NULL,
                      .scope = scope_of(span),
                      .expires_ms = kind == ROLE_WAS_GRANTED ? span->holding.expires_ms : 0,
                      .actor = bound.actor,
                      .index = bound.index});
}

static void add_changes(struct work *work, const struct span *span)
{
    const bool of_role = span->holding.what == HELD_ROLE;

    add_change(work, span, of_role ? ROLE_WAS_GRANTED : ROLE_HOLDER_SUSPENDED, span->from);
    if (span_end_ms(span) == span->holding.expires_ms)
        add_change(work, span, ROLE_HAS_EXPIRED, (struct bound){.time_ms = span_end_ms(span)});
    if (span->until.index.present && !span->is_renewed)
        add_change(work, span, of_role ? ROLE_WAS_REVOKED : ROLE_HOLDER_REINSTATED,
                   span->until);
}

/* The order is total, because qsort() differs between C libraries. */
static int compare_changes(const void *one, const void *other)
{
    const struct role_change *a = one, *b = other;
    int order = compare_numbers(a->time_ms, b->time_ms);

    if (order == 0) order = compare_numbers(a->index.value, b->index.value);
    if (order == 0) order = compare_texts(a->principal, b->principal);
    if (order == 0) order = compare_texts(a->role, b->role);
    if (order == 0) order = compare_texts(a->scope, b->scope);
    return order == 0 ? compare_numbers(a->kind, b->kind) : order;
}

struct role_times role_times_list(const struct access *access, const text_set *roles,
                                  uint64_t from_ms, uint64_t until_ms)
{
    struct work work = {.region = access->region, .from_ms = from_ms, .until_ms = until_ms};

    for (const struct span *span = access->first; span != NULL; span = span->next) {
        const enum held what = span->holding.what;

        if (what == HELD_ROLE || what == HELD_SUSPENSION) add_changes(&work, span);
        if (what != HELD_PRINCIPAL && what != HELD_SUSPENSION) continue;
        struct holder *holder =
            REGION_MAP_PUT(work.region, &work.holders, span->holding.principal);

        if (what == HELD_PRINCIPAL)
            holder->kind = span->holding.name;
        else
            REGION_APPEND(work.region, holder->suspensions, holder->suspensions_count, span);
    }
    for (const struct span *span = access->first; span != NULL; span = span->next)
        if (span->holding.what == HELD_ROLE && MAP_GET(roles, span->holding.name) != NULL)
            add_times(&work, span);
    join_times(&work);
    if (work.list.changes_count > 1)
        qsort(work.list.changes, work.list.changes_count, sizeof *work.list.changes,
              compare_changes);
    return work.list;
}
