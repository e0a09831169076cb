/* Goal: the summary of many results misses a limit exactly if one of them does. Method: seeded
 * random results, each judged alone, against their summary. */
#include "governance/state/metric_ranges.h"
#include "support/check_main.h"

enum { METRICS = 4, RESULTS = 6, VALUES = 20 };

static struct arena *arena;

static void setup(void)
{
    ck_assert_int_eq(arena_open(0, &arena), TALLY_OK);
}

static void teardown(void)
{
    arena_close(arena);
}

static struct metrics draw(uint64_t *seed, struct metric items[METRICS])
{
    static const char *const groups[METRICS] = {"", "a", "b", "c"};

    for (uint32_t i = 0; i < METRICS; i++) {
        *seed = *seed * UINT64_C(6364136223846793005) + 1;
        items[i] = (struct metric){"rate", groups[i], {(int64_t)(*seed >> 40) % VALUES, 0}};
    }
    return (struct metrics){.count = METRICS, .items = items};
}

static bool misses(const struct threshold *limit, const struct metrics *metrics,
                   const struct metrics *baseline)
{
    return thresholds_judge(&(struct thresholds){1, limit}, metrics, baseline, NULL) ==
           THRESHOLD_MISSED;
}

/* Returns whether the summary has changed. */
static bool add(struct metric_ranges *ranges, const struct metrics *metrics)
{
    bool changed = false;

    ck_assert_int_eq(metric_ranges_add(arena, ranges, metrics, &changed), TALLY_OK);
    return changed;
}

START_TEST(a_summary_misses_what_its_results_miss)
{
    uint64_t seed = (uint64_t)_i;

    for (int64_t round = 0; round < 400; round++) {
        const struct threshold limit = {
            "rate", "", (enum threshold_kind)_i, {round % VALUES, 0}};
        struct metric in_use[METRICS], items[METRICS];
        const struct metrics baseline = draw(&seed, in_use);
        struct metric_ranges ranges = {.count = 0};
        bool missed = false;

        for (int i = 0; i < RESULTS; i++) {
            const struct metrics result = draw(&seed, items);
            const bool is_first_miss = !missed && misses(&limit, &result, &baseline);

            missed |= is_first_miss;
            ck_assert(add(&ranges, &result) || !is_first_miss);
            ck_assert(!add(&ranges, &result) && ranges.count == 1);
            ck_assert(misses(&limit, metric_range_worst(ranges.items, limit.kind), &baseline) ==
                      missed);
        }
    }
}
END_TEST

START_TEST(gaps_that_cannot_be_subtracted_are_kept)
{
    const struct metric first[] = {{"rate", "a", {1, 0}}, {"rate", "b", {1, -30}}},
                        wider[] = {{"rate", "a", {-1, 0}}, {"rate", "b", {2, 0}}};
    const struct threshold limit = {"rate", "", THRESHOLD_MAX_GAP, {29, -1}};
    struct metric_ranges ranges = {.count = 0};

    ck_assert(add(&ranges, &(struct metrics){.count = 2, .items = first}));
    ck_assert(add(&ranges, &(struct metrics){.count = 2, .items = wider}));
    ck_assert(misses(&limit, metric_range_worst(ranges.items, limit.kind), NULL));
}
END_TEST

START_TEST(a_full_summary_says_so)
{
    const struct metric value = {"auc", "", {9, -1}};
    struct metric_ranges ranges = {.count = 0};

    for (uint32_t i = 0; i <= METRIC_RANGES_MAX; i++) {
        ck_assert(!ranges.is_incomplete);
        ck_assert(add(&ranges, &(struct metrics){
                                   .count = 1, .items = &value, .samples = UINT64_C(1) << i}));
    }
    ck_assert(ranges.is_incomplete);
    ck_assert_uint_eq(ranges.count, METRIC_RANGES_MAX);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("metric ranges");
    TCase *all = tcase_create("all");

    tcase_add_checked_fixture(all, setup, teardown);
    tcase_add_loop_test(all, a_summary_misses_what_its_results_miss, THRESHOLD_AT_LEAST,
                        THRESHOLD_MAX_RISE + 1);
    tcase_add_test(all, gaps_that_cannot_be_subtracted_are_kept);
    tcase_add_test(all, a_full_summary_says_so);
    suite_add_tcase(suite, all);
    return check_main(suite);
}
