/* Goal: a prediction never promises more than Raft delivers, and is no vaguer than necessary.
 * Method: random clusters are compared with an oracle that tries every state of what is unknown
 * and every order of the voters' logs. */
#include <check.h>
#include <string.h>

#include "formats/receipt/topology.h"
#include "support/check_main.h"

enum { ROUNDS = 4000, MEMBERS = LIMIT_VOTERS + 1, DOUBTS_MAX = 4 };

static uint32_t draw(uint32_t below)
{
    static uint64_t state = 125;

    state = state * 6364136223846793005U + 1442695040888963407U;
    return (uint32_t)(state >> 33) % below;
}

/* ---- the oracle ---- */

/* A cluster about which everything is known. Member i has the id i + 1. */
struct world {
    uint32_t count, voters, leader; /* `leader` is `count` if there is none */
    bool votes[MEMBERS], runs[MEMBERS], fit[MEMBERS], linked[MEMBERS][MEMBERS];
    uint32_t cosigners; /* that a proof needs */
};

/* A member (a == b) or a link whose state the reports do not show. */
struct doubt {
    uint32_t a, b;
};

/* Counts the voters that follow member i, among those whose logs are no newer than its own. */
static uint32_t followers(const struct world *world, uint32_t i, const uint32_t *age)
{
    uint32_t count = 0;

    if (!world->votes[i] || !world->runs[i] || !world->fit[i]) return 0;
    for (uint32_t k = 0; k < world->count; k++)
        count += world->votes[k] && world->runs[k] && (k == i || world->linked[i][k]) &&
                 (age == NULL || age[k] >= age[i]);
    return count;
}

static bool next_order(uint32_t *age, uint32_t count)
{
    uint32_t i = count - 1, k = count - 1;

    while (i > 0 && age[i - 1] > age[i]) i--;
    if (i == 0) return false;
    while (age[k] < age[i - 1]) k--;
    uint32_t kept = age[k];

    age[k] = age[i - 1];
    age[i - 1] = kept;
    for (k = count - 1; i < k; i++, k--) {
        kept = age[i];
        age[i] = age[k];
        age[k] = kept;
    }
    return true;
}

/* Notes whether the ledger can work, and whether it can stop. A leader that publishes nothing
 * hands over, so any voter that can win an election may come to lead. */
static void play(const struct world *world, bool *works, bool *stops)
{
    uint32_t age[MEMBERS] = {0, 1, 2, 3, 4, 5, 6, 7};
    const bool stays = world->leader < world->count &&
                       2 * followers(world, world->leader, NULL) > world->voters;

    *stops |= stays && followers(world, world->leader, NULL) < world->cosigners;
    do { /* the voters come first, and only their logs matter */
        bool elected = false;

        for (uint32_t i = 0; i < world->voters; i++) {
            if (2 * followers(world, i, age) <= world->voters) continue;
            const bool proves = followers(world, i, NULL) >= world->cosigners;

            elected = true;
            *works |= proves;
            *stops |= !stays && !proves;
        }
        *stops |= !stays && !elected;
    } while (!(*works && (*stops || stays)) && next_order(age, world->voters));
}

static enum site_outcome oracle(struct world world, uint32_t lost, const struct doubt *doubts,
                                uint32_t doubts_count)
{
    bool works = false, stops = false;

    for (uint32_t choice = 0; choice < 1U << doubts_count; choice++) {
        for (uint32_t i = 0; i < doubts_count; i++) {
            const uint32_t a = doubts[i].a, b = doubts[i].b;
            const bool is_up = (choice >> i & 1) != 0;

            if (a == b) world.runs[a] = is_up;
            world.linked[a][b] = world.linked[b][a] = is_up;
        }
        for (uint32_t i = 0; i < world.count; i++) world.runs[i] &= (lost >> i & 1) == 0;
        play(&world, &works, &stops);
    }
    return !works ? SITE_STOP : stops ? SITE_UNKNOWN : SITE_CONTINUE;
}

/* ---- random clusters ---- */

struct sample {
    struct world world;
    struct doubt doubts[MEMBERS * MEMBERS];
    uint32_t doubts_count;
    struct topology topology;
};

/* A link fails in one direction or in both, and only newer members measure round trips. */
static void draw_link(struct sample *sample, struct links_report *reports, uint32_t a,
                      uint32_t b, uint32_t broken_in_16)
{
    const uint32_t ends[] = {a, b}, deaf = draw(16) < broken_in_16 ? 1 + draw(3) : 0;
    const bool measured = deaf == 0 && draw(4) > 0;
    bool down = false;
    uint32_t reporting = 0;

    for (uint32_t i = 0; i < 2; i++) {
        struct links_report *report = &reports[ends[i]];
        const bool heard = (deaf >> i & 1) == 0;

        if (report->member == 0) continue;
        report->links[report->count++] =
            (struct tally_link_status){ends[1 - i] + 1, heard, true, measured ? 900 : 0};
        reporting++;
        down |= !heard;
    }
    sample->world.linked[a][b] = sample->world.linked[b][a] = !down;
    if (!down && (reporting == 0 || (reporting == 1 && !measured)))
        sample->doubts[sample->doubts_count++] = (struct doubt){a, b};
}

static void draw_sample(struct sample *sample)
{
    static const uint32_t sizes[] = {1, 2, 3, 3, 3, 4, 5, 5, 5, 5, 6, 7};
    const uint32_t voters = sizes[draw(sizeof sizes / sizeof sizes[0])], broken = draw(7);
    struct links_report reports[MEMBERS] = {0};
    struct world *world = &sample->world;
    struct link_set links = {.count = 0};

    *sample = (struct sample){.world = {.count = voters + draw(2), .voters = voters}};
    world->leader = draw(4) == 0 ? world->count : draw(voters);
    for (uint32_t i = 0; i < world->count; i++) {
        const uint32_t kind = draw(20);

        world->votes[i] = i < voters;
        world->runs[i] = kind != 0;
        world->fit[i] = kind != 1;
        reports[i].member = kind == 2 || kind == 3 ? 0 : i + 1;
        reports[i].trouble_kind = kind == 0   ? TALLY_TROUBLE_DISK_FULL
                                  : kind == 1 ? TALLY_TROUBLE_DISK_LOW
                                              : TALLY_TROUBLE_NONE;
        if (reports[i].member == 0)
            sample->doubts[sample->doubts_count++] = (struct doubt){i, i};
        topology_add(&sample->topology, i + 1, world->votes[i]);
        for (uint32_t k = 0; k < i; k++) draw_link(sample, reports, k, i, broken);
    }
    for (uint32_t i = 0; i < world->count; i++)
        if (reports[i].member != 0) links_add(&links, &reports[i]);
    sample->topology.leader = topology_member(&sample->topology, world->leader + 1);
    topology_observe(&sample->topology, &links);
}

static bool has_cosigners(const void *context, uint32_t voters)
{
    return (uint32_t)__builtin_popcount(voters) >= *(const uint32_t *)context;
}

START_TEST(outcomes_match_the_oracle)
{
    static struct sample sample;
    uint32_t seen[2][3] = {{0}};

    for (int round = 0; round < ROUNDS; round++) {
        do draw_sample(&sample);
        while (sample.doubts_count > DOUBTS_MAX);
        const uint32_t half = draw(1U << MEMBERS), lost = half & draw(1U << MEMBERS);
        const struct topology_need need = {has_cosigners, &sample.world.cosigners};

        for (int proofs = 0; proofs < 2; proofs++) {
            sample.world.cosigners = proofs ? sample.world.voters / 2 + 1 + draw(2) : 0;
            const enum site_outcome said =
                topology_outcome(&sample.topology, lost, 0, proofs ? &need : NULL);
            const enum site_outcome right =
                oracle(sample.world, lost, sample.doubts, sample.doubts_count);
            /* With doubts, proofs are judged as if any electable voter could come to lead. */
            const bool may_be_vague = proofs && sample.doubts_count > 0;

            ck_assert_msg(said == right ||
                              (may_be_vague && said == SITE_UNKNOWN && right == SITE_CONTINUE),
                          "round %d, proofs %d: %d instead of %d", round, proofs, said, right);
            seen[proofs][said]++;
        }
    }
    for (int i = 0; i < 6; i++) ck_assert_uint_gt(seen[i / 3][i % 3], ROUNDS / 50);
}
END_TEST

START_TEST(tolerated_failures_match_the_oracle)
{
    static struct sample sample;
    uint32_t seen[LIMIT_VOTERS] = {0};

    for (int round = 0; round < ROUNDS / 8; round++) {
        do draw_sample(&sample);
        while (sample.doubts_count > 1);
        const uint32_t said = topology_failures(&sample.topology);
        bool all_continue = true, one_more_stops = false;

        for (uint32_t lost = 0; lost < 1U << sample.world.voters; lost++) {
            const uint32_t size = (uint32_t)__builtin_popcount(lost);

            if (size > said + 1 || (size == said + 1 && one_more_stops)) continue;
            const bool continues =
                oracle(sample.world, lost, sample.doubts, sample.doubts_count) == SITE_CONTINUE;

            all_continue &= continues || size > said;
            one_more_stops |= !continues;
        }
        ck_assert_msg((all_continue || said == 0) && one_more_stops, "round %d", round);
        seen[said]++;
    }
    ck_assert(seen[0] > 0 && seen[1] > 0 && seen[2] > 0);
}
END_TEST

/* The leader keeps its followers over a slow link, but no successor could win over it. */
START_TEST(a_slow_link_carries_no_election)
{
    struct topology topology = {.leader = 1};
    struct link_set links = {.count = 0};

    for (uint32_t id = 1; id <= 3; id++) {
        topology_add(&topology, id, true);
        links_add(&links,
                  &(struct links_report){.member = id,
                                         .election_ms = _i == 0 ? 150 : 1000,
                                         .count = 2,
                                         .links = {{id % 3 + 1, true, true, 150000},
                                                   {(id + 1) % 3 + 1, true, true, 150000}}});
    }
    topology_observe(&topology, &links);
    ck_assert_int_eq(topology_outcome(&topology, 2, 0, NULL), SITE_CONTINUE);
    ck_assert_int_eq(topology_outcome(&topology, 1, 0, NULL),
                     _i == 0 ? SITE_UNKNOWN : SITE_CONTINUE);
}
END_TEST

static Suite *make_suite(void)
{
    Suite *suite = suite_create("topology");
    TCase *all = tcase_create("all");

    tcase_set_timeout(all, 120);
    tcase_add_test(all, outcomes_match_the_oracle);
    tcase_add_test(all, tolerated_failures_match_the_oracle);
    tcase_add_loop_test(all, a_slow_link_carries_no_election, 0, 2);
    suite_add_tcase(suite, all);
    return suite;
}

int main(void)
{
    return check_main(make_suite());
}
