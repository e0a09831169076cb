/* Goal: who watches a node is told what is so, in a text that Prometheus reads. Method: figures
 * in, texts out; for readiness a node's status over time. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "run/monitor/monitor.h"
#include "support/check_main.h"

enum { START_MS = 1000000, LOOK_MS = 100 };

static struct watch watch;
static struct node_status status;
static uint64_t now_ms;
static char room[64 * 1024];

static void setup(void)
{
    watch = (struct watch){.looked_ms = 0};
    status = (struct node_status){.role = RAFT_FOLLOWER, .term = 3, .leader = 2};
    now_ms = START_MS;
}

static void look(void)
{
    now_ms += LOOK_MS;
    monitor_look(&watch, &status, now_ms, now_ms);
}

static void look_for(uint64_t ms)
{
    for (const uint64_t end_ms = now_ms + ms; now_ms < end_ms;) look();
}

/* "" when it is ready; otherwise why not. */
static const char *why(void)
{
    struct text text = text_begin(room, sizeof room);

    return monitor_ready(&watch, now_ms, &text) ? "" : room;
}

static const char *metrics(const struct monitor_values *values)
{
    struct text text = text_begin(room, sizeof room);

    monitor_metrics(&watch, values, &text);
    ck_assert_uint_lt(text.at, sizeof room - 1);
    return room;
}

/* The value behind a series, which has to be there once. */
static double value(const char *text, const char *series)
{
    char line[256];

    snprintf(line, sizeof line, "\n%s ", series);
    const char *at = strstr(text, line);
    ck_assert_msg(at != NULL && strstr(at + 1, line) == NULL, "%s: not once", series);
    return strtod(at + strlen(line), NULL);
}

START_TEST(every_name_is_explained_before_its_values)
{
    const struct monitor_values values = {.certificate_end_s = 5};
    char name[128] = "", *rest = NULL;
    unsigned names = 0;

    status.members_count = 1;
    look();
    (void)metrics(&values);
    for (char *line = strtok_r(room, "\n", &rest); line != NULL;
         line = strtok_r(NULL, "\n", &rest)) {
        if (strncmp(line, "# HELP ", 7) == 0) {
            snprintf(name, sizeof name, "%.*s", (int)strcspn(line + 7, " "), line + 7);
            ck_assert(strncmp(name, "tally_", 6) == 0 || strncmp(name, "process_", 8) == 0);
            ck_assert_uint_gt(strlen(line), 7 + strlen(name) + 5);
            names++;
        } else if (strncmp(line, "# TYPE ", 7) == 0) {
            ck_assert_msg(strncmp(line + 7, name, strlen(name)) == 0, "%s", line);
        } else {
            ck_assert_msg(strncmp(line, name, strlen(name)) == 0, "%s", line);
        }
    }
    ck_assert_uint_eq(names, 33);
}
END_TEST

START_TEST(names_of_members_are_escaped)
{
    const struct monitor_values values = {.reachable = {true, false}};

    status.members_count = 2;
    strcpy(status.members[0].name, "a\"b\\c\nd");
    strcpy(status.members[1].name, "n2");
    look();
    const char *text = metrics(&values);
    ck_assert_double_eq(
        value(text, "tally_network_member_reachable{member=\"a\\\"b\\\\c\\nd\"}"), 1);
    ck_assert_double_eq(value(text, "tally_network_member_reachable{member=\"n2\"}"), 0);
    ck_assert_ptr_null(strstr(text, "certificate_expiry")); /* none ends */
}
END_TEST

/* Member 2 leads. The followers have a link, have none, or send no reports. */
START_TEST(tolerance_rests_on_the_reports_of_the_followers)
{
    static const char *const expected[] = {"1", "0", "NaN"};
    struct monitor_values values = {.links.count = _i == 2 ? 1 : 3};
    char line[64];

    status.role = RAFT_LEADER;
    status.members_count = 3;
    for (uint32_t i = 0; i < 3; i++) {
        status.members[i].id = i + 1;
        status.members[i].voter = true;
        (void)snprintf(status.members[i].name, sizeof status.members[i].name, "n%u", i + 1);
    }
    values.links.reports[0] = (struct links_report){
        .member = 2, .count = 2, .links = {{1, true, true, 80500}, {3, true, true, 0}}};
    values.links.reports[1] = (struct links_report){
        .member = 1, .count = 2, .links = {{2, true, true, 0}, {3, _i == 0, true, 0}}};
    values.links.reports[2] = (struct links_report){
        .member = 3, .count = 2, .links = {{1, true, true, 0}, {2, true, true, 0}}};
    look();
    const char *text = metrics(&values);

    (void)snprintf(line, sizeof line, "\ntally_node_failure_tolerated %s\n", expected[_i]);
    ck_assert_ptr_nonnull(strstr(text, line));
    ck_assert_double_eq(value(text, "tally_node_voters_available"), 3);
    ck_assert_double_eq_tol(
        value(text, "tally_network_member_round_trip_seconds{member=\"n1\"}"), 0.0805, 1e-9);
    ck_assert_ptr_null(strstr(text, "round_trip_seconds{member=\"n3\"}"));
}
END_TEST

START_TEST(a_histogram_adds_up)
{
    static const uint64_t took_us[] = {0, 1000, 1001, 2000, 5000, 8192000, 8192001, 90000000};
    struct monitor_values values = {.syncs_us = 106396002};

    for (size_t i = 0; i < sizeof took_us / sizeof took_us[0]; i++)
        values.syncs[monitor_sync_bucket(took_us[i])]++;
    look();
    const char *text = metrics(&values);
#define SYNC "tally_disk_wal_fsync_duration_seconds"
    ck_assert_double_eq(value(text, SYNC "_bucket{le=\"0.001\"}"), 2);
    ck_assert_double_eq(value(text, SYNC "_bucket{le=\"0.002\"}"), 4);
    ck_assert_double_eq(value(text, SYNC "_bucket{le=\"0.004\"}"), 4);
    ck_assert_double_eq(value(text, SYNC "_bucket{le=\"0.008\"}"), 5);
    ck_assert_double_eq(value(text, SYNC "_bucket{le=\"8.192\"}"), 6);
    ck_assert_double_eq(value(text, SYNC "_bucket{le=\"+Inf\"}"), 8);
    ck_assert_double_eq(value(text, SYNC "_count"), 8);
    ck_assert_double_eq_tol(value(text, SYNC "_sum"), 106.396002, 1e-9);
}
END_TEST

START_TEST(the_largest_page_fits)
{
    struct monitor_values values = {.syncs_us = UINT64_MAX, .certificate_end_s = UINT64_MAX};

    memset(values.syncs, 0x7f, sizeof values.syncs);
    status.members_count = LIMIT_MEMBERS;
    for (size_t i = 0; i < LIMIT_MEMBERS; i++)
        memset(status.members[i].name, '"', LIMIT_NAME_SIZE);
    look();
    ck_assert_ptr_nonnull(strstr(metrics(&values), "\nprocess_resident_memory_bytes 0\n"));
}
END_TEST

START_TEST(who_starts_is_not_ready_before_it_has_what_the_leader_has)
{
    status.size = 10;
    look();
    ck_assert_ptr_nonnull(strstr(why(), "just started"));
    status.trouble = TALLY_TROUBLE_READS;
    look();
    ck_assert_str_eq(why(), "the node is still loading the ledger's state\n");
    status.trouble = TALLY_TROUBLE_NONE;
    status.leader_size = 500;
    look_for(MONITOR_SETTLE_MS + LOOK_MS);
    ck_assert_ptr_nonnull(strstr(why(), "it has 10 records and the leader has at least 500"));
    status.size = 499;
    look_for(MONITOR_BEHIND_MS);
    ck_assert_str_ne(why(), "");
    status.size = 500;
    look();
    ck_assert_str_eq(why(), "");
}
END_TEST

START_TEST(who_follows_a_busy_leader_is_ready)
{
    for (int i = 0; i < 200; i++) {
        status.size = 100 * (uint64_t)i;
        status.leader_size = status.size + 100; /* never the same */
        look();
        if (i * LOOK_MS > MONITOR_SETTLE_MS + LOOK_MS) ck_assert_str_eq(why(), "");
    }
    status.leader_size += 100; /* and now it hangs */
    look_for(MONITOR_BEHIND_MS + LOOK_MS);
    ck_assert_ptr_nonnull(strstr(why(), "behind"));
}
END_TEST

START_TEST(a_leader_is_ready_at_once_and_nobody_without_one)
{
    status.role = RAFT_LEADER;
    look();
    ck_assert_str_eq(why(), "");
    status.role = RAFT_CANDIDATE;
    status.leader = RAFT_NOBODY;
    look();
    ck_assert_str_eq(why(), "the node has no leader\n");
    status.leader = 2;
    status.term++;
    look();
    ck_assert_uint_eq(watch.leader_changes, 2);
}
END_TEST

START_TEST(a_loop_that_hangs_is_seen)
{
    struct text text = text_begin(room, sizeof room);

    status.role = RAFT_LEADER;
    look();
    ck_assert(monitor_lives(&watch, now_ms + MONITOR_DEAD_MS - 1, &text));
    text = text_begin(room, sizeof room);
    ck_assert(!monitor_lives(&watch, now_ms + MONITOR_DEAD_MS, &text));
    ck_assert_str_eq(room, "the node's event loop has not responded for 5 s\n");
    now_ms += MONITOR_DEAD_MS;
    ck_assert_str_eq(why(), "the node's event loop has not responded for 5 s\n");
}
END_TEST

static Suite *make_suite(void)
{
    Suite *suite = suite_create("watch");
    TCase *tc = tcase_create("all");

    tcase_add_checked_fixture(tc, setup, NULL);
    tcase_add_test(tc, every_name_is_explained_before_its_values);
    tcase_add_test(tc, names_of_members_are_escaped);
    tcase_add_loop_test(tc, tolerance_rests_on_the_reports_of_the_followers, 0, 3);
    tcase_add_test(tc, a_histogram_adds_up);
    tcase_add_test(tc, the_largest_page_fits);
    tcase_add_test(tc, who_starts_is_not_ready_before_it_has_what_the_leader_has);
    tcase_add_test(tc, who_follows_a_busy_leader_is_ready);
    tcase_add_test(tc, a_leader_is_ready_at_once_and_nobody_without_one);
    tcase_add_test(tc, a_loop_that_hangs_is_seen);
    suite_add_tcase(suite, tc);
    return suite;
}

int main(void)
{
    return check_main(make_suite());
}
