/* Goal: a gate keeps a lost stop although another stop gets its index after a recovery.
 * Method: each case keeps two stops of one subject and question, which differ in one fact. */
#include <check.h>

#include "base/count.h"
#include "gate/check/lost_stops.h"
#include "gate/check/stop_store.h"
#include "support/check_main.h"

static const struct seen_stop pairs[][2] = {
    {{.reason = "evaluation_failed", .label = "toxicity"},
     {.reason = "evaluation_failed", .label = "latency"}},
    {{.reason = "quarantined", .cause = 1}, {.reason = "quarantined", .cause = 4}},
    {{.reason = "quarantined"}, {.reason = "quarantined", .label = "staging"}},
    {{.reason = "rolled_back"}, {.reason = "rolled_back", .only_at_endpoint = true}},
};

static bool accepts_any(const void *, const struct seen_stop *)
{
    return true;
}

START_TEST(two_stops_with_one_index_are_both_kept)
{
    const struct tally_hash root = {{(uint8_t)(_i + 1)}};
    const struct stop_filter filter = {&root, 1, accepts_any, NULL};
    struct arena *arena = NULL;
    struct seen_stops kept;

    for (size_t recoveries = 0; recoveries < 2; recoveries++) {
        struct seen_stop stop = pairs[_i][recoveries];

        stop.root = root;
        stop.record = 120;
        stop.proven = true;
        stop.since_ms = recoveries;
        lost_stops_keep(NULL, &stop);
    }
    ck_assert_int_eq(arena_open(0, &arena), TALLY_OK);
    ck_assert_int_eq(stop_store_find(NULL, filter, arena, &kept), TALLY_OK);
    ck_assert_uint_eq(kept.count, 2);
    arena_close(arena);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("seen_stops");
    TCase *all = tcase_create("all");

    tcase_add_loop_test(all, two_stops_with_one_index_are_both_kept, 0, COUNT(pairs));
    suite_add_tcase(suite, all);
    return check_main(suite);
}
