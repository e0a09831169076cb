/* Goal: whenever enough witnesses work, checkpoints are published, however slow those witnesses
 * and however fast the log. Published checkpoints have a quorum and never go back, and requests
 * stay bounded. Method: a simulation on an injected clock, which runs the scheduler only at the
 * times that it asks for; fixed cases, and seeded random ones. */
#include "server/tiles/cosigning_policy.h"
#include "support/check_main.h"
#include <check.h>
#include <stdlib.h>

enum { SECOND = 1000, MINUTE = 60 * SECOND, START = 1 };

struct witness {
    uint64_t latency_ms;
    unsigned status; /* if not 0, its answer to everything */
    uint64_t lag;    /* it answers 503 unless the log has grown by this much since */
    bool fed;        /* someone else sends it each newest checkpoint */

    uint64_t size, requests;
    uint64_t reply_ms, round; /* of the request in flight; 0: none */
    struct cosigning_answer answer;
};

struct world {
    uint32_t count, needed;
    uint64_t interval_ms; /* at which the log grows by one; 0: never */
    struct witness witnesses[TRUST_SUBMITTED_MAX];

    struct cosigning_rounds rounds;
    uint64_t now_ms, size, grow_ms;
    uint64_t publications, published_size, published_ms, longest_gap_ms;
    uint32_t published_set;
    unsigned seed; /* for the jitter of a racing server */
};

static uint64_t least(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

static void grow(struct world *world)
{
    struct cosigning_round round = {.size = ++world->size, .note = buffer_new(1)};

    for (uint32_t set = 0; set < 1u << world->count; set++)
        if ((uint32_t)__builtin_popcount(set) >= world->needed)
            round.quorums |= UINT64_C(1) << set;
    for (uint32_t i = 0; i < world->count; i++)
        if (world->witnesses[i].fed) world->witnesses[i].size = world->size;
    cosigning_rounds_offer(&world->rounds, &round, world->now_ms);
    buffer_release(round.note);
    world->grow_ms =
        world->interval_ms == 0 ? COSIGNING_NEVER : world->now_ms + world->interval_ms;
}

static void reply(struct world *world, uint32_t index)
{
    struct witness *witness = &world->witnesses[index];
    struct cosigning_answer *answer = &witness->answer;
    uint8_t cosignature[COSIGNATURE_BYTES] = {0};

    if (witness->status != 0) {
        answer->status = witness->status;
    } else if (answer->size + witness->lag > world->size) {
        answer->status = 503;
    } else if (answer->old_size != witness->size) {
        answer->status = 409;
        answer->has_size = true;
        answer->witness_size = witness->size;
    } else {
        answer->status = 200;
        answer->verified = true;
        witness->size = answer->size;
    }
    memcpy(cosignature, &answer->size, sizeof answer->size);
    if (cosigning_peer_answered(&world->rounds.peers[index], answer, &world->rounds.timing,
                                world->now_ms, world->now_ms * 7919) == COSIGNING_COSIGNED)
        cosigning_rounds_cosigned(&world->rounds, index, witness->round, cosignature);
    witness->reply_ms = 0;
}

static void publish(struct world *world, const struct cosigning_round *round)
{
    if (round->size < world->published_size ||
        (uint32_t)__builtin_popcount(round->cosigned) < world->needed)
        ck_abort_msg("size %lu goes back or has no quorum", (unsigned long)round->size);
    for (uint32_t i = 0; i < world->count; i++)
        if ((round->cosigned >> i & 1) != 0 &&
            memcmp(round->cosignatures[i], &round->size, sizeof round->size) != 0)
            ck_abort_msg("a cosignature is of another size");
    if (world->now_ms - world->published_ms > world->longest_gap_ms)
        world->longest_gap_ms = world->now_ms - world->published_ms;
    world->publications++;
    world->published_size = round->size;
    world->published_set = round->cosigned;
    world->published_ms = world->now_ms;
}

/* Does all that is due now, and returns the next time at which something is. */
static uint64_t step(struct world *world)
{
    const struct cosigning_round *round;
    uint64_t next_ms = 0, wake_ms = 0;

    if (world->now_ms >= world->grow_ms) grow(world);
    for (uint32_t i = 0; i < world->count; i++)
        if (world->witnesses[i].reply_ms == world->now_ms) reply(world, i);
    while ((round = cosigning_rounds_step(&world->rounds, world->now_ms, &next_ms)) != NULL)
        publish(world, round);
    for (uint32_t i = 0; i < world->count; i++) {
        struct witness *witness = &world->witnesses[i];

        if (witness->reply_ms == 0 &&
            (round = cosigning_rounds_pick(&world->rounds, i, world->now_ms, &wake_ms)) !=
                NULL) {
            witness->answer = (struct cosigning_answer){
                .old_size = cosigning_peer_old_size(&world->rounds.peers[i], round->size),
                .size = round->size,
                .took_ms = witness->latency_ms};
            witness->round = round->number;
            witness->reply_ms = world->now_ms + witness->latency_ms;
            witness->requests++;
        }
        next_ms = least(next_ms, witness->reply_ms != 0 ? witness->reply_ms : wake_ms);
    }
    return least(next_ms, world->grow_ms);
}

static void run_until(struct world *world, uint64_t end_ms)
{
    if (world->now_ms == 0) {
        world->now_ms = START;
        world->rounds.count = world->count;
        world->rounds.timing = (struct cosigning_timing){
            COSIGNING_BACKOFF_FIRST_MS, COSIGNING_RESUBMIT_MS, COSIGNING_GRACE_MS};
    }
    while (world->now_ms <= end_ms) {
        const uint64_t next_ms = step(world);

        if (next_ms <= world->now_ms) ck_abort_msg("the scheduler does not wait");
        world->now_ms = next_ms;
    }
}

START_TEST(the_grace_period_is_one_second)
{
    static const struct {
        uint64_t latency_ms, published_ms;
        unsigned status;
        uint32_t set;
    } rows[] = {{600, 600, 0, 3}, {5000, 1100, 0, 1}, {50, 100, 500, 1}};
    struct world world = {
        .count = 2,
        .needed = 1,
        .interval_ms = 0,
        .witnesses = {{.latency_ms = 100},
                      {.latency_ms = rows[_i].latency_ms, .status = rows[_i].status}}};

    run_until(&world, 2 * SECOND);
    ck_assert_uint_eq(world.publications, 1);
    ck_assert_uint_eq(world.published_ms, START + rows[_i].published_ms);
    ck_assert_uint_eq(world.published_set, rows[_i].set);
    run_until(&world, MINUTE);
    ck_assert_uint_eq(world.published_set, rows[_i].status == 0 ? 3 : 1); /* with a late line */
    cosigning_rounds_free(&world.rounds);
}
END_TEST

START_TEST(an_idle_log_is_resubmitted)
{
    struct world world = {
        .count = 1, .needed = 1, .interval_ms = 0, .witnesses = {{.latency_ms = 100}}};

    run_until(&world, 59 * MINUTE);
    ck_assert_uint_eq(world.witnesses[0].requests, 6);
    ck_assert_uint_eq(world.publications, 6);
    ck_assert_uint_eq(world.longest_gap_ms, 10 * MINUTE);
    cosigning_rounds_free(&world.rounds);
}
END_TEST

START_TEST(an_outage_delays_no_other_witness)
{
    static const struct {
        unsigned status;
        uint64_t requests; /* at most, in 59 minutes */
    } rows[] = {{503, 33}, {403, 6}, {422, 1}};
    struct world world = {
        .count = 2,
        .needed = 2,
        .interval_ms = 10 * SECOND,
        .witnesses = {{.latency_ms = 100}, {.latency_ms = 5000, .status = rows[_i].status}}};

    run_until(&world, 59 * MINUTE);
    ck_assert_uint_eq(world.publications, 0);
    ck_assert_uint_eq(world.witnesses[0].size, world.size);
    ck_assert_uint_eq(world.witnesses[0].requests, world.size);
    ck_assert_uint_le(world.witnesses[1].requests, rows[_i].requests);
    world.witnesses[1].status = 0;
    run_until(&world, 70 * MINUTE);
    ck_assert_uint_eq(world.published_size, world.size);
    cosigning_rounds_free(&world.rounds);
}
END_TEST

/* The target can get no quorum, because one witness is beyond it and another is down. */
START_TEST(a_witness_beyond_the_target_keeps_a_later_round)
{
    struct world world = {.count = 3,
                          .needed = 2,
                          .interval_ms = SECOND,
                          .witnesses = {{.latency_ms = 1700},
                                        {.latency_ms = 2300, .size = 2},
                                        {.latency_ms = 10, .status = 500}}};

    run_until(&world, 10 * SECOND);
    ck_assert_uint_gt(world.publications, 0);
    cosigning_rounds_free(&world.rounds);
}
END_TEST

START_TEST(no_starvation)
{
    static const unsigned faults[] = {403, 409, 422, 429, 500};
    unsigned seed = (unsigned)_i;
    struct world world = {.count = 1 + (uint32_t)rand_r(&seed) % TRUST_SUBMITTED_MAX,
                          .interval_ms = 100 + (uint64_t)rand_r(&seed) % 2000};

    world.needed = 1 + (uint32_t)rand_r(&seed) % world.count;
    for (uint32_t i = 0; i < world.count; i++) {
        struct witness *witness = &world.witnesses[i];
        const int kind = rand_r(&seed) % 3;

        witness->latency_ms = 1 + (uint64_t)rand_r(&seed) % COSIGNING_TIMEOUT_MS;
        witness->size = (uint64_t)rand_r(&seed) % 4;
        if (kind == 0) witness->lag = (uint64_t)rand_r(&seed) % 5;
        if (kind == 1 && i >= world.needed) witness->status = faults[rand_r(&seed) % 5];
        witness->fed = kind == 2 && i >= world.needed;
    }
    run_until(&world, 15 * MINUTE);
    ck_assert_uint_le(world.longest_gap_ms, MINUTE);
    ck_assert_uint_ge(world.published_ms, 14 * MINUTE);
    ck_assert_uint_le((world.size - world.published_size) * world.interval_ms, 2 * MINUTE);
    for (uint32_t i = 0; i < world.count; i++)
        if (world.witnesses[i].lag == 0 && !world.witnesses[i].fed)
            ck_assert_uint_le(world.witnesses[i].requests, world.size + 1);
    cosigning_rounds_free(&world.rounds);
}
END_TEST

/* ---- two servers ---- */

/* Runs servers that have their own latencies, but share the witnesses and a log
 * that grows every millisecond. */
static void race_until(struct world *servers, size_t count, uint64_t end_ms)
{
    for (;;) {
        struct world *next = &servers[count > 1 && servers[1].now_ms < servers[0].now_ms];

        if (next->now_ms > end_ms) return;
        next->size = next->now_ms;
        next->interval_ms = SECOND - (uint64_t)rand_r(&next->seed) % (SECOND / 4);
        run_until(next, next->now_ms);
        for (size_t k = 0; k < count; k++)
            for (uint32_t i = 0; i < next->count; i++)
                servers[k].witnesses[i].size = next->witnesses[i].size;
    }
}

static uint64_t longest_wait_ms(const struct world *server)
{
    const uint64_t last_ms = server->now_ms - server->published_ms;

    return last_ms > server->longest_gap_ms ? last_ms : server->longest_gap_ms;
}

/* Two or three of three witnesses are needed, and a spare one may be down. */
static void place_servers(struct world servers[2], unsigned seed, uint64_t latency_ms_max)
{
    const unsigned kind = seed % 3;

    for (size_t k = 0; k < 2; k++) {
        servers[k] = (struct world){.count = 3,
                                    .needed = kind == 0 ? 3 : 2,
                                    .seed = seed + (unsigned)k,
                                    .grow_ms = (uint64_t)rand_r(&seed) % SECOND};
        for (uint32_t i = 0; i < 3; i++)
            servers[k].witnesses[i].latency_ms = 1 + (uint64_t)rand_r(&seed) % latency_ms_max;
        if (kind == 1) servers[k].witnesses[2].status = 503;
    }
}

START_TEST(two_servers_both_publish)
{
    struct world servers[2];

    place_servers(servers, (unsigned)_i, 400);
    race_until(servers, 2, 15 * MINUTE);
    for (size_t k = 0; k < 2; k++) {
        ck_assert_uint_le(longest_wait_ms(&servers[k]), 90 * SECOND);
        cosigning_rounds_free(&servers[k].rounds);
    }
}
END_TEST

/* A server cannot win a race if its requests take longer than the other's interval. */
START_TEST(with_slow_witnesses_one_server_publishes_and_the_other_takes_over)
{
    struct world servers[2];

    place_servers(servers, (unsigned)_i, 3 * SECOND);
    for (uint64_t end_ms = 2 * MINUTE; end_ms <= 14 * MINUTE; end_ms += MINUTE) {
        race_until(servers, 2, end_ms);
        ck_assert_uint_lt(
            least(end_ms - servers[0].published_ms, end_ms - servers[1].published_ms),
            2 * MINUTE);
    }
    race_until(servers, 1, 14 * MINUTE + 40 * SECOND);
    ck_assert_uint_gt(servers[0].published_size, servers[1].published_size);
    for (size_t k = 0; k < 2; k++) cosigning_rounds_free(&servers[k].rounds);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("submit_rounds");
    TCase *tc = tcase_create("submit_rounds");

    tcase_add_loop_test(tc, the_grace_period_is_one_second, 0, 3);
    tcase_add_test(tc, an_idle_log_is_resubmitted);
    tcase_add_loop_test(tc, an_outage_delays_no_other_witness, 0, 3);
    tcase_add_test(tc, a_witness_beyond_the_target_keeps_a_later_round);
    tcase_add_loop_test(tc, no_starvation, 0, 600);
    tcase_add_loop_test(tc, two_servers_both_publish, 0, 60);
    tcase_add_loop_test(tc, with_slow_witnesses_one_server_publishes_and_the_other_takes_over,
                        0, 150);
    suite_add_tcase(suite, tc);
    return check_main(suite);
}
