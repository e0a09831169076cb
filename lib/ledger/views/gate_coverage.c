/* A period is kept as spans of time, each with one state, which may overlap. The state of an
 * endpoint at a time is the weakest of the spans that contain it. observed_periods.c says when
 * an observation ends, and a renewal only extends the span of its predecessor. */
#include "ledger/views/gate_coverage.h"

#include <stdlib.h>
#include <string.h>

#include "base/count.h"
#include "base/scoped.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "crypto/hash.h"

/* ---- the classification ---- */

const struct gate_state_words gate_state_words[GATE_STATES] = {
    [GATE_STATE_ENFORCING] = {"enforcing", "enforcing"},
    [GATE_STATE_FAIL_OPEN] = {"fail_open", "fail-open"},
    [GATE_STATE_REPORTING] = {"reporting", "reporting"},
    [GATE_STATE_OVERDUE] = {"overdue", "overdue"},
    [GATE_STATE_NONE] = {"no_gate_known", "no gate known"},
};

static enum gate_state state_of_mode(uint32_t mode)
{
    if (mode == CLAIMED_ENFORCE) return GATE_STATE_ENFORCING;
    if (mode == CLAIMED_FAIL_OPEN) return GATE_STATE_FAIL_OPEN;
    return mode == CLAIMED_REPORT ? GATE_STATE_REPORTING : GATE_STATE_NONE;
}

/* An observation without a mode has the weakest state already. */
static uint64_t overdue_from_ms(const struct observed_claim *claim)
{
    return state_of_mode(claim->gate_mode) == GATE_STATE_NONE ? UINT64_MAX
                                                              : observed_overdue_from_ms(claim);
}

enum gate_state gate_state_at(const struct observed_claim *claim, uint64_t time_ms)
{
    return time_ms >= overdue_from_ms(claim) ? GATE_STATE_OVERDUE
                                             : state_of_mode(claim->gate_mode);
}

/* ---- summaries ---- */

struct gate_summary gate_summary_begin(const char *endpoint)
{
    return (struct gate_summary){.endpoint = endpoint, .state = GATE_STATE_NONE};
}

void gate_summary_add(struct gate_summary *summary, const char *replica, enum gate_state state,
                      uint64_t renewed_ms)
{
    if (summary->replicas_count == 0 || state > summary->state ||
        (state == summary->state && renewed_ms < summary->weakest_renewed_ms)) {
        summary->state = state;
        summary->weakest_replica = replica;
        summary->weakest_renewed_ms = renewed_ms;
    }
    summary->replicas_count++;
    summary->replicas[state]++;
    summary->renewed_ms = max_u64(summary->renewed_ms, renewed_ms);
}

static int compare_summaries(const void *one, const void *other)
{
    const struct gate_summary *a = one, *b = other;

    if (a->state != b->state) return a->state > b->state ? -1 : 1;
    return strcmp(a->endpoint, b->endpoint);
}

void gate_summaries_sort(struct gate_summary *summaries, size_t count)
{
    if (count > 1) qsort(summaries, count, sizeof *summaries, compare_summaries);
}

const char *gate_counts_text(const uint32_t counts[GATE_STATES], char to[GATE_COUNTS_TEXT_SIZE])
{
    struct text text = text_begin(to, GATE_COUNTS_TEXT_SIZE);
    const char *between = "";

    for (size_t state = GATE_STATES; state-- > 0;) {
        if (counts[state] == 0) continue;
        text_put(&text, "%s%u %s%s", between, (unsigned)counts[state],
                 state == GATE_STATE_NONE ? "with " : "", gate_state_words[state].text);
        between = ", ";
    }
    return to;
}

/* ---- the spans of a period ---- */

struct span {
    enum gate_state state;
    uint64_t from_ms, until_ms;
};

/* A replica, or the gaps of an endpoint. */
struct track {
    uint32_t newest[GATE_STATES]; /* 1 + the position of its newest span of each state, or 0 */
    uint64_t renewed_ms;          /* before the end of the period */
    uint64_t ended_ms;            /* at which an observation of it last ended */
    struct span claimed;          /* of its newest claim, which its batch can still shorten */
    uint64_t claimed_record_ms;
};

/* A time in which a live artifact has no observation. */
struct gap {
    const struct service_period *live; /* with which it began */
    uint64_t from_ms;
    bool follows_observation; /* it began with the end of one */
    struct gap *next;
};

struct covered_endpoint {
    MAP_OF(struct track) replicas; /* by name */
    struct track bare;
    struct gap *gaps;     /* a list of the open ones */
    MAP_OF(bool) ungated; /* the versions whose gaps decide the state of the period */
    uint32_t spans_count;
    struct span *spans; /* inside the period */
};

static void add_span(struct gate_coverage *coverage, struct track *track, struct span span)
{
    struct covered_endpoint *endpoint = coverage->current;
    const uint32_t newest = track->newest[span.state];

    span.from_ms = max_u64(span.from_ms, coverage->from_ms);
    span.until_ms = min_u64(span.until_ms, coverage->until_ms);
    if (span.from_ms >= span.until_ms) return;
    struct span *last = newest == 0 ? NULL : &endpoint->spans[newest - 1];

    if (last != NULL && span.from_ms <= last->until_ms && last->from_ms <= span.until_ms) {
        last->from_ms = min_u64(last->from_ms, span.from_ms);
        last->until_ms = max_u64(last->until_ms, span.until_ms);
        return;
    }
    if (ARENA_APPEND(coverage->arena, endpoint->spans, endpoint->spans_count, span) == TALLY_OK)
        track->newest[span.state] = endpoint->spans_count;
    else
        coverage->no_memory = true;
}

static struct track *track_of(struct gate_coverage *coverage, const char *replica)
{
    struct track *track = MAP_PUT(coverage->arena, &coverage->current->replicas, replica);

    coverage->no_memory |= track == NULL;
    return track;
}

static void end_observation(void *context, const char *replica,
                            const struct observed_claim *claim, uint64_t until_ms)
{
    struct gate_coverage *coverage = context;
    struct track *track = track_of(coverage, replica);
    const uint64_t overdue_ms = min_u64(overdue_from_ms(claim), until_ms);

    if (track == NULL) return;
    track->ended_ms = until_ms;
    add_span(coverage, track,
             (struct span){gate_state_at(claim, claim->time_ms), claim->time_ms, overdue_ms});
    add_span(coverage, track, (struct span){GATE_STATE_OVERDUE, overdue_ms, until_ms});
}

struct replica_search {
    const char *replica;
    bool found;
};

static void find_replica(void *context, const char *replica, const struct observed_claim *claim,
                         uint64_t until_ms)
{
    struct replica_search *search = context;

    (void)claim;
    (void)until_ms;
    search->found |= text_same(replica, search->replica);
}

/* A claim in a stop lasts until the recorded stop of its replica, if that followed it. */
static uint64_t claim_end_ms(const struct gate_coverage *coverage, const struct track *track,
                             const struct event *event, uint64_t from_ms, uint64_t record_ms)
{
    struct replica_search search = {event->deployment.replica, false};

    if (!event->deployment.stopped || track->ended_ms <= from_ms) return record_ms;
    observed_periods_each(&coverage->observed, event->subject, find_replica, &search, 0);
    return search.found ? record_ms : track->ended_ms;
}

/* A claim lasts at least a millisecond, so that a gate's fast clock cannot hide it. */
static void add_claim(struct gate_coverage *coverage, uint64_t record_ms,
                      const struct event *event)
{
    struct track *track = track_of(coverage, event->deployment.replica);
    const enum gate_state state = state_of_mode(event->deployment.gate_mode);
    const uint64_t from_ms =
        event->claimed_time_ms == 0 ? record_ms : min_u64(event->claimed_time_ms, record_ms);

    if (track == NULL) return;
    struct span *previous = &track->claimed;

    if (track->claimed_record_ms == record_ms && from_ms >= previous->from_ms)
        previous->until_ms =
            min_u64(previous->until_ms, max_u64(from_ms, previous->from_ms + 1));
    add_span(coverage, track, *previous);
    *previous = (struct span){.until_ms = 0};
    if (observed_is_renewal(&event->deployment) && record_ms < coverage->until_ms)
        track->renewed_ms = record_ms;
    if (state == GATE_STATE_ENFORCING) return;
    const uint64_t until_ms = claim_end_ms(coverage, track, event, from_ms, record_ms);

    track->claimed = (struct span){state, from_ms, max_u64(until_ms, from_ms + 1)};
    track->claimed_record_ms = record_ms;
}

/* ---- gaps ---- */

static bool is_bare(const struct gate_coverage *coverage, const char *endpoint,
                    const struct tally_hash *root)
{
    const struct service_list live =
        service_periods_live(&coverage->observed.deployments, endpoint);

    if (observed_periods_last(&coverage->observed, endpoint, root).overdue_from_ms != 0)
        return false;
    for (uint32_t i = 0; i < live.count; i++)
        if (hash_equal(&live.items[i]->manifest_root, root)) return true;
    return false;
}

static void end_gap(struct gate_coverage *coverage, const struct gap *gap, uint64_t time_ms,
                    bool by_observation)
{
    struct covered_endpoint *endpoint = coverage->current;
    const struct service_period *live = gap->live;

    if (max_u64(gap->from_ms, coverage->from_ms) >= min_u64(time_ms, coverage->until_ms))
        return;
    add_span(coverage, &endpoint->bare, (struct span){GATE_STATE_NONE, gap->from_ms, time_ms});
    if (time_ms - gap->from_ms <= GATE_GAP_MAX_MS &&
        (by_observation || gap->follows_observation))
        return;
    const bool is_named = live->version != NULL && !live->is_inferred;

    coverage->no_memory |=
        MAP_PUT(coverage->arena, &endpoint->ungated,
                is_named ? live->version : OUT_HEX(live->manifest_root.bytes)) == NULL;
}

/* Returns the link to the open gap of an artifact, which is the end of the list without one. */
static struct gap **find_gap(struct covered_endpoint *endpoint, const struct tally_hash *root)
{
    struct gap **at = &endpoint->gaps;

    while (*at != NULL && !hash_equal(&(*at)->live->manifest_root, root)) at = &(*at)->next;
    return at;
}

/* Afterwards, an artifact has an open gap exactly if it is live and has no observation. */
static void update_gaps(struct gate_coverage *coverage, const char *subject, uint64_t time_ms,
                        bool by_observation)
{
    const struct service_list live =
        service_periods_live(&coverage->observed.deployments, subject);

    for (struct gap **at = &coverage->current->gaps; *at != NULL;) {
        if (is_bare(coverage, subject, &(*at)->live->manifest_root)) {
            at = &(*at)->next;
            continue;
        }
        end_gap(coverage, *at, time_ms, by_observation);
        *at = (*at)->next;
    }
    for (uint32_t i = 0; i < live.count; i++) {
        const struct tally_hash *root = &live.items[i]->manifest_root;
        struct gap **at = find_gap(coverage->current, root);

        if (*at != NULL || !is_bare(coverage, subject, root)) continue;
        *at = arena_alloc(coverage->arena, sizeof **at);
        if (*at == NULL)
            coverage->no_memory = true;
        else
            **at = (struct gap){live.items[i], time_ms, by_observation, NULL};
    }
}

enum tally_err gate_coverage_add(struct gate_coverage *coverage, struct service_record record,
                                 const struct event *event)
{
    struct observed_periods *observed = &coverage->observed;
    const bool is_observation = event->type == EVENT_DEPLOYMENT_OBSERVED;

    if (!is_observation && !service_is_deployment(event->type)) return TALLY_OK;
    struct covered_endpoint **slot =
        MAP_PUT(coverage->arena, &coverage->endpoints, event->subject);

    if (slot != NULL && *slot == NULL) *slot = arena_zalloc(coverage->arena, 1, sizeof **slot);
    if (slot == NULL || *slot == NULL) return TALLY_E_NO_MEMORY;
    coverage->current = *slot;
    observed->arena = coverage->arena;
    observed->on_end = end_observation;
    observed->context = coverage;
    const enum tally_err err = observed_periods_add(observed, record, event);

    if (err != TALLY_OK) return err;
    update_gaps(coverage, event->subject, record.time_ms, is_observation);
    if (is_observation && event->deployment.gate_mode != 0)
        add_claim(coverage, record.time_ms, event);
    return coverage->no_memory ? TALLY_E_NO_MEMORY : TALLY_OK;
}

/* ---- the result of a period ---- */

struct edge {
    uint64_t time_ms;
    enum gate_state state;
    bool begins;
};

static int compare_edges(const void *one, const void *other)
{
    const struct edge *a = one, *b = other;

    return (a->time_ms > b->time_ms) - (a->time_ms < b->time_ms);
}

static enum tally_err measure(struct arena *arena, const struct covered_endpoint *endpoint,
                              uint64_t durations_ms[GATE_STATES])
{
    const size_t count = (size_t)2 * endpoint->spans_count;
    struct edge *edges = arena_zalloc(arena, count, sizeof *edges);
    int64_t open[GATE_STATES] = {0};

    if (edges == NULL) return TALLY_E_NO_MEMORY;
    for (size_t i = 0; i < endpoint->spans_count; i++) {
        const struct span *span = &endpoint->spans[i];

        edges[2 * i] = (struct edge){span->from_ms, span->state, true};
        edges[2 * i + 1] = (struct edge){span->until_ms, span->state, false};
    }
    qsort(edges, count, sizeof *edges, compare_edges);
    for (size_t i = 0; i + 1 < count; i++) {
        open[edges[i].state] += edges[i].begins ? 1 : -1;
        for (size_t state = GATE_STATES; state-- > 0;) {
            if (open[state] <= 0) continue;
            durations_ms[state] += edges[i + 1].time_ms - edges[i].time_ms;
            break;
        }
    }
    return TALLY_OK;
}

static void add_replicas(struct gate_coverage *coverage, struct gate_summary *summary)
{
    MAP_EACH (&coverage->current->replicas, track) {
        add_span(coverage, track, track->claimed);
        for (enum gate_state state = GATE_STATES; state-- > 0;) {
            if (track->newest[state] == 0) continue;
            gate_summary_add(summary, map_key(track), state, track->renewed_ms);
            break;
        }
    }
}

enum tally_err gate_coverage_finish(struct gate_coverage *coverage, uint64_t newest_ms,
                                    struct gate_summaries *ret_summaries)
{
    struct gate_summaries list = {.count = 0};
    enum tally_err err = TALLY_OK;

    MAP_EACH (&coverage->endpoints, slot) {
        struct gate_summary summary = gate_summary_begin(map_key(slot));

        coverage->current = *slot;
        observed_periods_each(&coverage->observed, summary.endpoint, end_observation, coverage,
                              newest_ms + 1);
        for (const struct gap *gap = (*slot)->gaps; gap != NULL; gap = gap->next)
            end_gap(coverage, gap, newest_ms + 1, false);
        add_replicas(coverage, &summary);
        if ((*slot)->spans_count == 0) continue;
        MAP_EACH (&(*slot)->ungated, version)
            TRY(ARENA_APPEND(coverage->arena, summary.ungated, summary.ungated_count,
                             map_key(version)));
        if (summary.ungated_count > 0) summary.state = GATE_STATE_NONE;
        err = measure(coverage->arena, *slot, summary.durations_ms);
        if (err == TALLY_OK)
            err = ARENA_APPEND(coverage->arena, list.items, list.count, summary);
        if (err != TALLY_OK) return err;
    }
    if (coverage->no_memory) return TALLY_E_NO_MEMORY;
    gate_summaries_sort(list.items, list.count);
    *ret_summaries = list;
    return TALLY_OK;
}
