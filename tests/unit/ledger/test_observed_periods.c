/* Goal: the view divides any range into observed running, observed stopped and not observed.
 * Method: directed histories, and seeded random ones in which a plain scan of the events
 * decides each tick. test_service_periods.c compares the observations with the rules. */
#include <stdio.h>

#include "formats/event/observations.h"
#include "ledger/views/observed_periods.h"
#include "ledger/views/service_words.h"
#include "support/check_main.h"
#include "support/ledger/policy_random.h"

enum { TICK_MS = 1000, ARTIFACTS = 2, REPLICAS = 3, STEPS = 30, TICKS = 100, SEEDS = 500 };
enum action { ADD, REPLACE, STOP, STOP_ALL, ROLL_OUT, ACTIVATE, ACTIONS };

static const char endpoint[] = "endpoint/e";
static const char *const replicas[REPLICAS] = {"", "r1", "r2"};
static const struct tally_hash roots[ARTIFACTS] = {{{1}}, {{2}}};

struct entry {
    enum action action;
    uint64_t artifact, replica;
    uint64_t tick, stated; /* of the record, and in the event; 0: the same */
    uint64_t interval;     /* of renewals; 0: it promises none */
};

static struct observed_periods periods;
static uint64_t next_index;

static void setup(void)
{
    periods = (struct observed_periods){.arena = NULL};
    next_index = 1;
    ck_assert_int_eq(arena_open(0, &periods.arena), TALLY_OK);
}

static void teardown(void)
{
    arena_close(periods.arena);
}

static void add_as(struct entry entry, const char *replica)
{
    struct event event = {.type = EVENT_DEPLOYMENT_OBSERVED,
                          .subject = endpoint,
                          .deployment = {.deployment = "d",
                                         .version = "model/m/version/1",
                                         .replica = replica,
                                         .mode = entry.action == ADD,
                                         .renew_within_ms = entry.interval * TICK_MS,
                                         .observed_ms = entry.stated * TICK_MS}};
    const struct service_record record = {next_index++, entry.tick * TICK_MS};

    if (entry.action != STOP_ALL) event.deployment.manifest_root = roots[entry.artifact];
    event.deployment.stopped = entry.action == STOP || entry.action == STOP_ALL;
    if (entry.action == ROLL_OUT) event.type = EVENT_DEPLOYMENT_STARTED;
    if (entry.action == ACTIVATE) event.type = EVENT_DEPLOYMENT_ACTIVATED;
    ck_assert(observed_periods_add(&periods, record, &event) == TALLY_OK);
}

static void add(enum action action, uint64_t replica, uint64_t tick, uint64_t stated)
{
    add_as((struct entry){action, 0, replica, tick, stated, 0}, replicas[replica]);
}

static struct observed_time time_of(uint64_t artifact, uint64_t from, uint64_t until)
{
    return observed_periods_time(&periods, endpoint, &roots[artifact], from * TICK_MS,
                                 until * TICK_MS);
}

#define REPORTED " (every known replica had been reported as stopped)"
#define ASSERT_TEXT(from, until, expected)                                                     \
    ck_assert_str_eq(                                                                          \
        observed_time_text(time_of(0, from, until), (char[SERVICE_TEXT_SIZE]){""}), expected)

/* ---- directed histories ---- */

START_TEST(it_is_stopped_only_when_the_last_replica_is)
{
    add(ADD, 1, 10, 0);
    add(ADD, 2, 11, 0);
    add(STOP, 1, 20, 0);
    ASSERT_TEXT(0, 10, "not observed");
    ASSERT_TEXT(20, 30, "observed running for 10 seconds");
    add(STOP, 2, 30, 0);
    ASSERT_TEXT(29, 30 + 90000,
                "observed running for 1 second and observed stopped for 1 day 1 hour" REPORTED);
    ck_assert_uint_eq(time_of(0, 40, 50).stop.index, 4);
    add(ADD, 1, 150, 0);
    ASSERT_TEXT(0, 160,
                "observed running for 30 seconds, observed stopped for 2 minutes" REPORTED
                " and not observed for 10 seconds");
    ck_assert_uint_eq(observed_periods_time(&periods, NULL, roots, 0, 99000).unobserved_ms,
                      99000);
}
END_TEST

START_TEST(a_late_record_never_lengthens_a_stop)
{
    add(ADD, 1, 10, 0);
    add(STOP, 1, 50, 20);
    ASSERT_TEXT(10, 50,
                "observed running for 40 seconds (a stop that was recorded late disputes 30 "
                "seconds of that)");
    ASSERT_TEXT(50, 70, "observed stopped for 20 seconds" REPORTED);
    add(ADD, 2, 90, 45);
    ASSERT_TEXT(50, 70, "observed running for 20 seconds");
}
END_TEST

START_TEST(a_stop_says_nothing_about_a_later_deployment)
{
    add(ADD, 1, 10, 0);
    add(STOP, 1, 20, 0);
    add(ACTIVATE, 0, 30, 0);
    ASSERT_TEXT(30, 60, "not observed");
}
END_TEST

START_TEST(it_is_unconfirmed_while_every_observation_is_overdue)
{
    add_as((struct entry){ADD, .tick = 10, .interval = 5}, "r1");
    add_as((struct entry){ADD, .tick = 12, .interval = 20}, "r2");
    ASSERT_TEXT(10, 50, "observed running for 40 seconds");
    add(STOP, 2, 30, 0);
    ASSERT_TEXT(
        10, 50,
        "observed running for 20 seconds and unconfirmed for 20 seconds (the observation "
        "was overdue, and last confirmed at 1970-01-01T00:00:10.000Z)");
    ck_assert_uint_eq(time_of(0, 10, 50).unobserved_ms, 20 * TICK_MS);
    add_as((struct entry){ADD, .tick = 60, .interval = 5}, "r1");
    ck_assert_uint_eq(time_of(0, 10, 70).overdue_ms, 30 * TICK_MS);
    /* An operator's late stop does not turn the second silence into running time. */
    add(STOP, 1, 200, 65);
    ck_assert_uint_eq(time_of(0, 60, 200).running_ms, 10 * TICK_MS + 1);
    ASSERT_TEXT(200, 210, "observed stopped for 10 seconds" REPORTED);
}
END_TEST

START_TEST(a_displaced_replica_becomes_overdue)
{
    char name[16];

    for (int i = 0; i <= ENDPOINT_SERVED_MAX; i++) {
        (void)snprintf(name, sizeof name, "r%d", i);
        add_as((struct entry){ADD, .tick = 10, .interval = 1}, name);
    }
    ck_assert_uint_eq(time_of(0, 20, 30).overdue_ms, 10 * TICK_MS);
}
END_TEST

START_TEST(a_displaced_replica_keeps_running)
{
    char name[16];

    for (int i = 0; i <= ENDPOINT_SERVED_MAX; i++) {
        (void)snprintf(name, sizeof name, "r%d", i);
        add_as((struct entry){.action = ADD, .tick = 10}, name);
    }
    for (int i = 0; i <= ENDPOINT_SERVED_MAX; i++) {
        (void)snprintf(name, sizeof name, "r%d", i);
        add_as((struct entry){.action = STOP, .tick = 20}, name);
    }
    ASSERT_TEXT(20, 30, "observed running for 10 seconds");
}
END_TEST

START_TEST(repeated_observations_take_no_memory)
{
    add(REPLACE, 1, 10, 5);
    add(REPLACE, 1, 11, 5);
    const size_t used = arena_used(periods.arena);

    for (uint64_t tick = 12; tick < 5000; tick++) add(REPLACE, 1, tick, tick % 2 == 0 ? 5 : 0);
    ck_assert_uint_eq(arena_used(periods.arena), used);
}
END_TEST

/* ---- a plain scan ---- */

static uint64_t stated_of(const struct entry *entry)
{
    const bool counts = entry->action < ROLL_OUT && entry->stated != 0;

    return counts && entry->stated < entry->tick ? entry->stated : entry->tick;
}

/* Returns the position of the entry that ends an observation, or STEPS. */
static int end_of(const struct entry *log, int start)
{
    for (int i = start + 1; i < STEPS; i++) {
        const enum action action = log[i].action;

        if (action == ACTIVATE && log[start].replica == 0) return i;
        if (action >= ROLL_OUT || log[i].replica != log[start].replica) continue;
        if (action == REPLACE || action == STOP_ALL || log[i].artifact == log[start].artifact)
            return i;
    }
    return STEPS;
}

static bool is_start(const struct entry *entry, uint64_t artifact)
{
    return entry->action <= REPLACE && entry->artifact == artifact;
}

static bool scan_running(const struct entry *log, uint64_t artifact, uint64_t tick)
{
    for (int i = 0; i < STEPS; i++) {
        if (!is_start(&log[i], artifact) || stated_of(&log[i]) > tick) continue;
        if (end_of(log, i) == STEPS || tick < log[end_of(log, i)].tick) return true;
    }
    return false;
}

/* For a tick at which it is not running: were the newest observations, which overlap each other
 * in the log, all ended by reports, and has it not been deployed since? */
static bool scan_stopped(const struct entry *log, uint64_t artifact, uint64_t tick)
{
    bool was_reported = false;
    int last_end = -1;

    for (int i = 0; i < STEPS && log[i].tick <= tick; i++) {
        const int end = end_of(log, i);

        if (log[i].action >= ROLL_OUT && log[i].artifact == artifact && i >= last_end)
            was_reported = false;
        if (!is_start(&log[i], artifact)) continue;
        if (i > last_end) was_reported = true;
        if (log[end].action == ACTIVATE) was_reported = false;
        if (end > last_end) last_end = end;
    }
    return was_reported;
}

static void generate(uint64_t *seed, struct entry *log)
{
    uint64_t tick = 1;

    for (int i = 0; i < STEPS; i++) {
        log[i].action = (enum action)policy_random_draw(seed, ACTIONS);
        log[i].artifact = policy_random_draw(seed, ARTIFACTS);
        log[i].replica = policy_random_draw(seed, REPLICAS);
        log[i].tick = tick += policy_random_draw(seed, 4);
        log[i].stated =
            policy_random_draw(seed, 6) > 0 ? 0 : policy_random_draw(seed, tick + 3);
        add_as(log[i], replicas[log[i].replica]);
    }
}

static void compare(const struct entry *log, uint64_t artifact, uint64_t from, uint64_t until,
                    struct observed_time *total)
{
    struct observed_time scanned = {.running_ms = 0}, sum = scanned;
    const struct observed_time found = time_of(artifact, from, until);

    for (uint64_t tick = from; tick < until; tick++) {
        if (scan_running(log, artifact, tick))
            scanned.running_ms += TICK_MS;
        else if (scan_stopped(log, artifact, tick))
            scanned.stopped_ms += TICK_MS;
        else
            scanned.unobserved_ms += TICK_MS;
        observed_time_add(&sum, time_of(artifact, tick, tick + 1));
    }
    ck_assert_uint_eq(found.running_ms, scanned.running_ms);
    ck_assert_uint_eq(found.stopped_ms, scanned.stopped_ms);
    ck_assert_uint_eq(found.unobserved_ms, scanned.unobserved_ms);
    ck_assert_uint_le(found.late_ms, found.running_ms);
    ck_assert_mem_eq(&found, &sum, sizeof sum);
    observed_time_add(total, found);
}

START_TEST(the_view_agrees_with_a_plain_scan)
{
    struct observed_time total = {.running_ms = 0};

    for (uint64_t first = 1; first <= SEEDS; first++) {
        struct entry log[STEPS];
        uint64_t seed = first;

        teardown();
        setup();
        generate(&seed, log);
        for (uint64_t artifact = 0; artifact < ARTIFACTS; artifact++) {
            const uint64_t from = policy_random_draw(&seed, TICKS / 2);

            compare(log, artifact, 0, TICKS, &total);
            compare(log, artifact, from, from + policy_random_draw(&seed, TICKS / 2), &total);
        }
    }
    ck_assert_uint_gt(total.stopped_ms, total.running_ms / 20);
    ck_assert_uint_gt(total.late_ms, 0);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("observed_periods");
    TCase *tcase = tcase_create("all");

    tcase_add_checked_fixture(tcase, setup, teardown);
    tcase_add_test(tcase, it_is_stopped_only_when_the_last_replica_is);
    tcase_add_test(tcase, a_late_record_never_lengthens_a_stop);
    tcase_add_test(tcase, a_stop_says_nothing_about_a_later_deployment);
    tcase_add_test(tcase, it_is_unconfirmed_while_every_observation_is_overdue);
    tcase_add_test(tcase, a_displaced_replica_becomes_overdue);
    tcase_add_test(tcase, a_displaced_replica_keeps_running);
    tcase_add_test(tcase, repeated_observations_take_no_memory);
    tcase_add_test(tcase, the_view_agrees_with_a_plain_scan);
    suite_add_tcase(suite, tcase);
    return check_main(suite);
}
