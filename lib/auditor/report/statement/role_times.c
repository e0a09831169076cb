/* Each grant, key and version of the policy gives its own times, which are sorted and
 * joined. */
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
    size_t suspensions_count, keys_count;
    const struct span **suspensions, **keys; /* in the order of time */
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

/* Adds the parts of a time in which the holder had a key. */
static void add_time(struct work *work, const struct span *span, const struct holder *holder,
                     uint64_t from_ms, uint64_t until_ms)
{
    for (size_t i = 0; i < holder->keys_count; i++) {
        const struct span *key = holder->keys[i];
        const struct role_time time = {
            span->holding.name,
            span->holding.principal,
            holder->kind,
            scope_of(span),
            max_u64(max_u64(from_ms, work->from_ms), key->from.time_ms),
            min_u64(min_u64(until_ms, work->until_ms), span_end_ms(key))};

        if (time.from_ms < time.until_ms)
            REGION_APPEND(work->region, work->list.times, work->list.times_count, time);
    }
}

/* A vote counts only if the scope covers its version, which that of an environment never
 * does. */
static void add_times(struct work *work, const struct span *span,
                      const struct counted_role *counted)
{
    const struct holder *holder =
        REGION_MAP_PUT(work->region, &work->holders, span->holding.principal);
    const uint64_t until_ms = min_u64(span_end_ms(span), counted->until_ms);
    uint64_t from_ms = max_u64(span->from.time_ms, counted->from_ms);
    const char *scope = scope_of(span);

    if (!text_same(span->holding.name, counted->role)) return;
    if (counted->is_for_people && !text_same(holder->kind, "human")) return;
    if (scope != NULL && !text_same(scope, "model") && !text_begins(scope, "model/")) return;
    for (size_t i = 0; i < holder->suspensions_count; i++) {
        const struct span *suspension = holder->suspensions[i];

        add_time(work, span, holder, from_ms, min_u64(suspension->from.time_ms, until_ms));
        from_ms = max_u64(from_ms, span_end_ms(suspension));
    }
    add_time(work, span, holder, from_ms, until_ms);
}

/* A shorter number comes first, so that approver-71 precedes approver-101. */
static int compare_texts(const char *a, const char *b)
{
    a = a == NULL ? "" : a;
    b = b == NULL ? "" : b;
    for (; *a != '\0' && *a == *b; a++) b++;
    const size_t a_digits = strspn(a, "0123456789"), b_digits = strspn(b, "0123456789");

    if (a_digits != b_digits) return a_digits < b_digits ? -1 : 1;
    return strcmp(a, b);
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
            times[count - 1].until_ms >= times[i].from_ms)
            times[count - 1].until_ms = max_u64(times[count - 1].until_ms, times[i].until_ms);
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

struct role_times role_times_list(const struct access *access,
                                  const struct policy_times *policies, uint64_t from_ms,
                                  uint64_t until_ms)
{
    struct work work = {.region = access->region, .from_ms = from_ms, .until_ms = until_ms};

    for (const struct span *span = access->first; span != NULL; span = span->next) {
        const enum held what = span->holding.what;

        if (what == HELD_ROLE || what == HELD_SUSPENSION) add_changes(&work, span);
        if (what != HELD_PRINCIPAL && what != HELD_SUSPENSION && what != HELD_KEY) continue;
        struct holder *holder =
            REGION_MAP_PUT(work.region, &work.holders, span->holding.principal);

        if (what == HELD_PRINCIPAL)
            holder->kind = span->holding.name;
        else if (what == HELD_KEY)
            REGION_APPEND(work.region, holder->keys, holder->keys_count, span);
        else
            REGION_APPEND(work.region, holder->suspensions, holder->suspensions_count, span);
    }
    for (const struct span *span = access->first; span != NULL; span = span->next)
        for (size_t i = 0; span->holding.what == HELD_ROLE && i < policies->counted_count; i++)
            add_times(&work, span, &policies->counted[i]);
    join_times(&work);
    if (work.list.changes_count > 1)
        qsort(work.list.changes, work.list.changes_count, sizeof *work.list.changes,
              compare_changes);
    return work.list;
}
