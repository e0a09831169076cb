/* Goal: a period has the weakest state of an endpoint's gates at any time in it, and renewals
 * use no memory. Method: directed histories, and seeded random ones in which a plain scan of
 * the events decides each millisecond. */
#include "base/count.h"
#include "ledger/views/gate_coverage.h"
#include "support/check_main.h"

enum { ARTIFACTS = 2, REPLICAS = 3, STEPS = 24, SEEDS = 2000, ABSENT = -1 };
enum action { OBSERVE, STOP, ACTIVATE };

static const char *const replicas[REPLICAS] = {"r0", "r1", "r2"};
static const struct tally_hash roots[ARTIFACTS] = {{{1}}, {{2}}};

/* Times are in milliseconds. */
struct entry {
    enum action action;
    uint64_t time, claimed;
    uint32_t mode;
    uint64_t interval, replica, artifact;
};

static struct arena *arena;
static struct gate_coverage coverage;

static void setup(void)
{
    ck_assert_int_eq(arena_open(0, &arena), TALLY_OK);
}

static void teardown(void)
{
    arena_close(arena);
}

static void add(struct entry entry)
{
    const struct event event = {.type = entry.action == ACTIVATE ? EVENT_DEPLOYMENT_ACTIVATED
                                                                 : EVENT_DEPLOYMENT_OBSERVED,
                                .subject = "endpoint/e",
                                .claimed_time_ms = entry.claimed,
                                .deployment = {.deployment = "d",
                                               .manifest_root = roots[entry.artifact],
                                               .replica = replicas[entry.replica],
                                               .mode = entry.action == OBSERVE,
                                               .stopped = entry.action == STOP,
                                               .gate_mode = entry.mode,
                                               .renew_within_ms = entry.interval}};

    if (gate_coverage_add(&coverage, (struct service_record){1, entry.time}, &event) !=
        TALLY_OK)
        ck_abort();
}

/* The endpoint is NULL if nothing is known in the period. */
static struct gate_summary summary_of(const struct entry *log, size_t count, uint64_t from,
                                      uint64_t until, uint64_t newest)
{
    struct gate_summaries all;

    arena_reset(arena);
    coverage = (struct gate_coverage){.arena = arena, .from_ms = from, .until_ms = until};
    for (size_t i = 0; i < count; i++) add(log[i]);
    ck_assert_int_eq(gate_coverage_finish(&coverage, newest, &all), TALLY_OK);
    return all.count == 0 ? (struct gate_summary){.endpoint = NULL} : all.items[0];
}
#define STATE(log, from, until) summary_of(log, COUNT(log), from, until, 1000).state

/* ---- directed histories ---- */

START_TEST(a_gate_is_overdue_after_two_intervals)
{
    const struct entry log[] = {{OBSERVE, 10, .mode = CLAIMED_ENFORCE, .interval = 20}};
    const struct observed_claim daily = {.gate_mode = CLAIMED_ENFORCE};

    ck_assert_int_eq(STATE(log, 0, 51), GATE_STATE_ENFORCING);
    ck_assert_int_eq(STATE(log, 0, 52), GATE_STATE_OVERDUE);
    ck_assert_int_eq(gate_state_at(&daily, 172800000), GATE_STATE_ENFORCING);
    ck_assert_int_eq(gate_state_at(&daily, 172800001), GATE_STATE_OVERDUE);
}
END_TEST

START_TEST(changes_in_an_outage_count_at_their_times)
{
    const struct entry log[] = {{OBSERVE, 10, .mode = CLAIMED_ENFORCE},
                                {OBSERVE, 90, 30, .mode = CLAIMED_FAIL_OPEN},
                                {OBSERVE, 90, 50, .mode = CLAIMED_ENFORCE}};

    ck_assert_int_eq(STATE(log, 0, 30), GATE_STATE_ENFORCING);
    ck_assert_int_eq(STATE(log, 49, 50), GATE_STATE_FAIL_OPEN);
    ck_assert_int_eq(STATE(log, 50, 200), GATE_STATE_ENFORCING);
}
END_TEST

START_TEST(a_change_after_the_stop_counts_until_the_stop)
{
    const struct entry log[] = {{OBSERVE, 10, .mode = CLAIMED_ENFORCE},
                                {STOP, 60, .mode = 0},
                                {STOP, 90, 30, .mode = CLAIMED_REPORT}};

    ck_assert_uint_eq(summary_of(log, 3, 0, 200, 200).durations_ms[GATE_STATE_REPORTING], 30);
    ck_assert_ptr_null(summary_of(log, 3, 60, 200, 200).endpoint);
}
END_TEST

START_TEST(a_rollout_and_a_restart_keep_the_state_of_the_replicas)
{
    const uint64_t gap = GATE_GAP_MAX_MS, end = 4 * gap;
    struct entry log[] = {{ACTIVATE, 10, .mode = 0},
                          {OBSERVE, 10 + gap, .mode = CLAIMED_ENFORCE},
                          {STOP, 2 * gap, .mode = 0},
                          {OBSERVE, 3 * gap, .mode = CLAIMED_ENFORCE, .replica = 1}};
    const struct gate_summary found = summary_of(log, 4, 0, end, end);

    ck_assert_int_eq(found.state, GATE_STATE_ENFORCING);
    ck_assert_uint_eq(found.durations_ms[GATE_STATE_NONE], 2 * gap);
    /* No replica is known in this period. */
    ck_assert_int_eq(summary_of(log, 4, 0, gap, end).state, GATE_STATE_NONE);
    /* A longer gap decides, even if the period has only its end, or an event divides it. */
    log[3].time++;
    ck_assert_int_eq(summary_of(log, 4, 3 * gap, end, end).state, GATE_STATE_NONE);
    log[2] = (struct entry){OBSERVE, 11 + gap, .mode = CLAIMED_ENFORCE};
    log[1] = (struct entry){ACTIVATE, gap, .mode = 0};
    ck_assert_int_eq(summary_of(log, 4, 0, end, end).state, GATE_STATE_NONE);
}
END_TEST

START_TEST(renewals_use_no_memory)
{
    size_t used = 0;

    coverage = (struct gate_coverage){.arena = arena, .until_ms = UINT64_MAX};
    for (uint64_t time = 10; time < 100000; time += 10) {
        if (time == 100) used = arena_used(arena);
        add((struct entry){OBSERVE, time, time - 1, .mode = CLAIMED_REPORT, .interval = 10});
    }
    ck_assert_uint_eq(arena_used(arena), used);
}
END_TEST

/* ---- a plain scan ---- */

static int state_of_mode(uint32_t mode)
{
    return mode == 0 ? GATE_STATE_NONE : (int)mode - 1;
}

static int weaker(int a, int b)
{
    return a > b ? a : b;
}

/* The state of a replica by the first `count` records that are not later than `time`. */
static int recorded(const struct entry *log, size_t count, uint64_t replica, uint64_t time)
{
    const struct entry *open[ARTIFACTS] = {NULL};
    int state = ABSENT;

    for (size_t i = 0; i < count && log[i].time <= time; i++)
        if (log[i].action != ACTIVATE && log[i].replica == replica)
            open[log[i].artifact] = log[i].action == OBSERVE ? &log[i] : NULL;
    for (size_t i = 0; i < ARTIFACTS; i++) {
        if (open[i] == NULL) continue;
        state = weaker(state, state_of_mode(open[i]->mode));
        if (time > open[i]->time + 2 * open[i]->interval)
            state = weaker(state, GATE_STATE_OVERDUE);
    }
    return state;
}

static uint64_t claimed_time(const struct entry *entry)
{
    return entry->claimed == 0 ? entry->time : min_u64(entry->claimed, entry->time);
}

static uint64_t claim_end(const struct entry *log, size_t at)
{
    const struct entry *claim = &log[at];
    const uint64_t from = claimed_time(claim);
    uint64_t end = claim->time;

    if (claim->action == STOP && recorded(log, at + 1, claim->replica, end) == ABSENT) {
        size_t stop = at;

        while (stop > 0 && recorded(log, stop, claim->replica, end) == ABSENT) stop--;
        if (stop > 0 && log[stop].time > from) end = log[stop].time;
    }
    for (size_t i = at + 1; i < STEPS && log[i].time == claim->time; i++) {
        if (log[i].mode == 0 || log[i].replica != claim->replica) continue;
        if (claimed_time(&log[i]) >= from) end = min_u64(end, claimed_time(&log[i]));
        break;
    }
    return max_u64(end, from + 1);
}

static int scanned(const struct entry *log, uint64_t replica, uint64_t time)
{
    int state = recorded(log, STEPS, replica, time);

    for (size_t i = 0; i < STEPS; i++)
        if (log[i].replica == replica && log[i].mode > CLAIMED_ENFORCE &&
            claimed_time(&log[i]) <= time && time < claim_end(log, i))
            state = weaker(state, state_of_mode(log[i].mode));
    return state;
}

/* Returns the artifact that is live and has no observation after `count` records, or ABSENT. */
static int bare_artifact(const struct entry *log, size_t count)
{
    bool is_observed[ARTIFACTS][REPLICAS] = {{false}};
    int live = ABSENT;

    for (size_t i = 0; i < count; i++) {
        if (log[i].action == ACTIVATE)
            live = (int)log[i].artifact;
        else
            is_observed[log[i].artifact][log[i].replica] = log[i].action == OBSERVE;
    }
    for (size_t replica = 0; live != ABSENT && replica < REPLICAS; replica++)
        if (is_observed[live][replica]) return ABSENT;
    return live;
}

static bool is_in_gap(const struct entry *log, uint64_t time)
{
    size_t count = 0;

    while (count < STEPS && log[count].time <= time) count++;
    return bare_artifact(log, count) != ABSENT;
}

/* Does the period overlap a gap that no observation begins or ends? */
static bool has_deciding_gap(const struct entry *log, uint64_t from, uint64_t until)
{
    for (size_t first = 0, end; first < STEPS; first = end) {
        const int bare = bare_artifact(log, first + 1);

        for (end = first + 1; end < STEPS && bare_artifact(log, end + 1) == bare;) end++;
        if (bare == ABSENT || log[first].action != ACTIVATE) continue;
        if (end < STEPS && log[end].action != ACTIVATE) continue;
        if (max_u64(log[first].time, from) <
            min_u64(end < STEPS ? log[end].time : until, until))
            return true;
    }
    return false;
}

static uint64_t seed;

static uint64_t below(uint64_t count)
{
    seed = seed * UINT64_C(6364136223846793005) + UINT64_C(1442695040888963407);
    return (seed >> 33) % count;
}

static void make_log(struct entry log[STEPS])
{
    uint64_t time = 1;

    for (size_t i = 0; i < STEPS; i++) {
        const uint64_t kind = below(20);

        time += below(3) * below(6);
        log[i] = (struct entry){.action = kind == 0   ? ACTIVATE
                                          : kind < 10 ? STOP
                                                      : OBSERVE,
                                .time = time};
        log[i].artifact = below(4) == 0;
        if (kind == 0) continue;
        log[i].replica = below(REPLICAS);
        log[i].interval = 1 + below(15);
        log[i].mode = (uint32_t)(below(2) == 0 ? below(4) : log[i].action == OBSERVE);
        log[i].claimed = below(2) * below(time + 5);
    }
}

START_TEST(a_period_equals_a_plain_scan)
{
    for (uint64_t run = 0; run < SEEDS; run++) {
        struct entry log[STEPS];
        struct gate_summary expected = {.endpoint = NULL};
        int weakest = ABSENT, of_replica[REPLICAS] = {ABSENT, ABSENT, ABSENT};

        seed = run;
        make_log(log);
        const uint64_t newest = log[STEPS - 1].time + below(20);
        const uint64_t from = below(newest), until = from + 1 + below(40);

        for (uint64_t time = from; time < until && time <= newest; time++) {
            int state = is_in_gap(log, time) ? GATE_STATE_NONE : ABSENT;

            for (uint64_t replica = 0; replica < REPLICAS; replica++) {
                const int own = scanned(log, replica, time);

                of_replica[replica] = weaker(of_replica[replica], own);
                state = weaker(state, own);
            }
            if (state != ABSENT) expected.durations_ms[state]++;
        }
        for (size_t i = 0; i < REPLICAS; i++) {
            if (of_replica[i] != ABSENT) expected.replicas[of_replica[i]]++;
            weakest = weaker(weakest, of_replica[i]);
        }
        /* No gap of these short histories is too long. */
        if ((weakest == ABSENT && expected.durations_ms[GATE_STATE_NONE] > 0) ||
            has_deciding_gap(log, from, min_u64(until, newest + 1)))
            weakest = GATE_STATE_NONE;
        for (size_t i = 0; i < STEPS && log[i].time < until; i++)
            if (log[i].action == OBSERVE && log[i].mode != 0 &&
                of_replica[log[i].replica] != ABSENT)
                expected.renewed_ms = log[i].time;
        const struct gate_summary found = summary_of(log, STEPS, from, until, newest);
        bool same = (found.endpoint == NULL ? ABSENT : (int)found.state) == weakest &&
                    found.renewed_ms == expected.renewed_ms;

        for (size_t state = 0; state < GATE_STATES; state++)
            same &= found.replicas[state] == expected.replicas[state] &&
                    found.durations_ms[state] == expected.durations_ms[state];
        ck_assert_msg(same, "seed %llu", (unsigned long long)run);
    }
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("gate coverage");
    TCase *all = tcase_create("all");

    tcase_add_checked_fixture(all, setup, teardown);
    tcase_add_test(all, a_gate_is_overdue_after_two_intervals);
    tcase_add_test(all, changes_in_an_outage_count_at_their_times);
    tcase_add_test(all, a_change_after_the_stop_counts_until_the_stop);
    tcase_add_test(all, a_rollout_and_a_restart_keep_the_state_of_the_replicas);
    tcase_add_test(all, renewals_use_no_memory);
    tcase_add_test(all, a_period_equals_a_plain_scan);
    suite_add_tcase(suite, all);
    return check_main(suite);
}
