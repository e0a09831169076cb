/* Goal: a search finds exactly the events that a scan of the whole log finds, in either
 * direction, while the log grows, and with a cache of any size.
 * Method: random searches of a ledger in memory whose lists have several spans. */
#include <string.h>

#include "auditor/log/cluster.h"
#include "base/count.h"
#include "base/text/text.h"
#include "client/read/search.h"
#include "formats/event/level.h"
#include "ledger/read/search.h"
#include "program/allocated.h"
#include "support/check_main.h"
#include "support/command/cli_evidence.h"
#include "support/command/cli_people.h"
#include "support/command/cli_team.h"
#include "support/command/ledger_cluster.h"

static const char *const suites[] = {"a", "b", "rare"};

static uint32_t below(uint64_t bound)
{
    static uint64_t state = 1;

    state = state * 6364136223846793005U + 1442695040888963407U;
    return (uint32_t)((state >> 33) % bound);
}

static void grow(unsigned count)
{
    for (unsigned i = 0; i < count; i++) {
        const int version = below(4) == 0 ? 4 : 1;

        if (below(20) == 0)
            team_do("everyone", "alias set --model=m --alias=a%u --version=m/%d",
                    ledger_cluster.appends, version);
        else
            team_do("eve",
                    "evaluate m/%d --category=safety --suite=%s --tests=report --result=passed",
                    version, suites[below(40) == 0 ? 2 : below(2)]);
        ledger_cluster_free_results();
    }
}

static bool is_expected(const struct history_search *search, const char *suite,
                        const struct history_event *item)
{
    return item->index >= search->from && (search->to == 0 || item->index < search->to) &&
           (search->subject == NULL || text_is_below(item->event.subject, search->subject)) &&
           (item->event.type == EVENT_EVALUATION_RECORDED) != search->other_types &&
           (search->terms == NULL || strcmp(item->event.judged.suite, suite) == 0);
}

static void check_random_search(const struct history *all, struct arena *arena)
{
    static const char *const subjects[] = {
        NULL, "model", "model/m", "model/m/version/1", "model/m/version/4", "model/none"};
    const char *suite = suites[below(COUNT(suites))];
    const struct event_terms *terms = SEARCH_TERM(term_of_text(suite));
    const uint32_t most = below(2) == 0 ? SEARCH_ALL : below(40);
    struct history_search search = {.subject = subjects[below(COUNT(subjects))],
                                    .types = SEARCH_TYPES(EVENT_EVALUATION_RECORDED)};
    struct history found = {0};
    uint32_t count = 0;
    bool cut = false;

    search.from = below(2) == 0 ? 0 : below(all->count);
    search.to = below(2) == 0 ? 0 : below(all->count + 20);
    search.other_types = search.subject != NULL && below(4) == 0;
    search.oldest_first = !search.other_types && below(2) == 0;
    if (!search.other_types && below(4) > 0) search.terms = terms;
    ck_assert_int_eq(search_add(cluster_of(NULL), &search, most, arena, &found, &cut, NULL),
                     TALLY_OK);
    for (uint32_t i = 0; i < all->count; i++) {
        const struct history_event *item =
            &all->events[search.oldest_first ? i : all->count - 1 - i];

        if (is_expected(&search, suite, item) && count++ < most &&
            history_find(&found, &item->event.hash) == NULL)
            ck_abort_msg("record %llu was not found", (unsigned long long)item->index);
    }
    ck_assert_uint_eq(found.count, min_u64(count, most));
    ck_assert(cut == (count > most));
    ledger_cluster_free_results();
}

/* Searches twice for a rare suite, and returns how many entries the second search indexed. */
static uint64_t indexed_again(size_t cache_size)
{
    enum { LIMIT = 100 };
    struct search_cache *cache = allocated(search_cache_open(cache_size));
    const struct tally_log_query query = {
        .subject = "model/m", .type = EVENT_EVALUATION_RECORDED, .limit = LIMIT};
    uint8_t term[sizeof(uint32_t)];
    struct bytes_writer writer = bytes_writer(term, sizeof term);
    uint64_t indexes[2][LIMIT] = {{0}};
    struct ledger_found found;

    bytes_put_u32(&writer, term_of_text("rare"));
    const struct log_filter filter = {.terms = bytes_of(term, sizeof term)};

    for (int i = 0; i < 2; i++) {
        found.indexes = indexes[i];
        ck_assert_int_eq(
            ledger_search(ledger_cluster.run.store, cache, &query, &filter, &found, NULL),
            TALLY_OK);
    }
    ck_assert(found.count > 0 && memcmp(indexes[0], indexes[1], sizeof indexes[0]) == 0);
    search_cache_close(cache);
    return found.indexed;
}

START_TEST(a_search_agrees_with_a_scan)
{
    struct arena *arena = arena_or_stop();

    evidence_open_at(LEVEL_NEWEST);
    for (int round = 0; round < 4; round++) {
        struct history all;

        grow(140);
        arena_reset(arena);
        ck_assert_int_eq(history_read(cluster_of(NULL), NULL, 0, arena, &all, NULL), TALLY_OK);
        for (int i = 0; i < 60; i++) check_random_search(&all, arena);
    }
    ck_assert_uint_eq(indexed_again(SEARCH_CACHE_SIZE), 0);
    ck_assert_uint_gt(indexed_again(4096), 0);
    ck_assert_uint_gt(indexed_again(0), 0);
    arena_close(arena);
    cli_people_close();
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("search");
    TCase *all = tcase_create("all");

    tcase_set_timeout(all, 300);
    tcase_add_test(all, a_search_agrees_with_a_scan);
    suite_add_tcase(suite, all);
    return check_main(suite);
}
