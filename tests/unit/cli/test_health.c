/* Goal: of a cluster in trouble the right thing is said first, with what to do. Method: answers
 * of nodes made by hand, each row with other faults of a cluster of three. */
#include <check.h>
#include <stdio.h>
#include <string.h>

#include "cluster/cluster_view.h"
#include "support/check_main.h"

enum { COUNT = 3 };

/* What each node is: L leads, F follows, C knows no leader, x does not answer; f has no space,
 * t is late by its clock, m gets back what it lost, o is of an older version and in trouble,
 * u is not heard by the leader; r still reads its ledger; w has little space, l has and leads,
 * O leads and is like o. */
static const struct {
    const char *nodes;
    enum tally_err err;
    const char *why, *todo;
} rows[] = {
    {"LFF", TALLY_OK, "accepted: n1 is the leader, 3 of 3 voters are available, so 1 may fail",
     ""},
    {"FLx", TALLY_OK,
     "accepted: n2 is the leader, 2 of 3 voters are available, so no further failure can be "
     "tolerated",
     "start n3"},
    {"LFu", TALLY_OK,
     "accepted: n1 is the leader, 2 of 3 voters are available, so no further failure can be "
     "tolerated",
     "the leader has no contact with n3 (check the address and firewall, or wait if the node "
     "has just started)"},
    {"LFf", TALLY_OK,
     "accepted: n1 is the leader, 2 of 3 voters are available, so no further failure can be "
     "tolerated",
     "free disk space on n3"},
    {"LFw", TALLY_OK, "accepted: n1 is the leader, 3 of 3 voters are available, so 1 may fail",
     "free disk space on n3"},
    {"LFr", TALLY_OK, "accepted: n1 is the leader, 3 of 3 voters are available, so 1 may fail",
     "wait for the ledger to be loaded on n3"},
    {"Lfx", TALLY_E_QUORUM, "not accepted: 1 of 3 voters is available, but a quorum needs 2",
     "start n3; free disk space on n2"},
    {"Ftx", TALLY_E_QUORUM, "not accepted: 1 of 3 voters is available, but a quorum needs 2",
     "start n3; check the clock on n2"},
    {"Fmx", TALLY_E_QUORUM, "not accepted: 1 of 3 voters is available, but a quorum needs 2",
     "start n3; wait for n2 to recover the lost part of the log"},
    {"LFo", TALLY_OK,
     "accepted: n1 is the leader, 2 of 3 voters are available, so no further failure can be "
     "tolerated",
     "check the problem reported by n3"},
    {"lFF", TALLY_E_BUSY, "not accepted: the leader n1 has a problem: it has trouble",
     "free disk space on n1"},
    {"lfx", TALLY_E_BUSY, "not accepted: the leader n1 has a problem: it has trouble",
     "start n3; free disk space on n1, n2"},
    {"OFF", TALLY_E_BUSY, "not accepted: the leader n1 has a problem: it has trouble",
     "check the problem reported by n1"},
    {"Cxx", TALLY_E_QUORUM, "not accepted: 1 of 3 voters is available, but a quorum needs 2",
     "start n2, n3"},
    {"CCx", TALLY_E_QUORUM, "not accepted: 2 of 3 voters are available, but there is no leader",
     "start n3; too few other voters are reachable from n1, n2 (check the addresses and "
     "firewalls)"},
    {"xxx", TALLY_E_TIMEOUT, "probably not accepted: no node responds",
     "start the nodes; if they are running, check --cluster and any firewall in between"},
};

static struct tally_status_result answers[COUNT];
static struct tally_member_status members[COUNT][COUNT];

/* What node `i` says, as one of `nodes`. */
static void answer(const char *nodes, uint32_t i, struct node *node)
{
    static const char *const names[COUNT] = {"n1", "n2", "n3"};
    const char *leader = strpbrk(nodes, "LlO");

    *node = (struct node){.err = nodes[i] == 'x' ? TALLY_E_TIMEOUT : TALLY_OK};
    if (nodes[i] == 'x') return;
    for (uint32_t k = 0; k < COUNT; k++)
        members[i][k] = (struct tally_member_status){
            .id = k + 1,
            .name = names[k],
            .voter = true,
            .reachable = strchr("xuC", nodes[k]) == NULL || k == i,
        };
    answers[i] = (struct tally_status_result){
        .ledger = "acme",
        .node_id = i + 1,
        .node_name = names[i],
        .role = strchr("LlO", nodes[i]) != NULL ? "leader" : "follower",
        .term = 2,
        .leader_id = leader == NULL ? 0 : (uint32_t)(leader - nodes) + 1,
        .members = members[i],
        .members_count = COUNT,
        .trouble = strchr("ftmorwOl", nodes[i]) != NULL ? "it has trouble" : "",
        .trouble_kind = nodes[i] == 'f'                  ? TALLY_TROUBLE_DISK_FULL
                        : nodes[i] == 't'                ? TALLY_TROUBLE_CLOCK_LATE
                        : nodes[i] == 'm'                ? TALLY_TROUBLE_LOG_LOST
                        : nodes[i] == 'r'                ? TALLY_TROUBLE_READS
                        : strchr("lw", nodes[i]) != NULL ? TALLY_TROUBLE_DISK_LOW
                                                         : TALLY_TROUBLE_NONE,
    };
    node->status = &answers[i];
}

START_TEST(said)
{
    struct nodes nodes = {.count = COUNT};
    struct health health;

    for (uint32_t i = 0; i < COUNT; i++) answer(rows[_i].nodes, i, &nodes.list[i]);
    health_of(&nodes, &health);
    ck_assert_str_eq(health.why, rows[_i].why);
    ck_assert_str_eq(health.todo, rows[_i].todo);
    ck_assert_int_eq(health.err, rows[_i].err);
}
END_TEST

/* Somebody who asks one follower alone hears that a leader is there. */
START_TEST(one_follower_asked)
{
    struct nodes nodes = {.count = 1};
    struct health health;

    answer("FLF", 0, &nodes.list[0]);
    members[0][2].reachable = false;
    health_of(&nodes, &health);
    ck_assert_int_eq(health.err, TALLY_OK);
    ck_assert_ptr_nonnull(strstr(health.why, "accepted: n2 is the leader, "));
}
END_TEST

static Suite *make_suite(void)
{
    Suite *suite = suite_create("health");
    TCase *all = tcase_create("all");

    tcase_add_loop_test(all, said, 0, (int)(sizeof rows / sizeof rows[0]));
    tcase_add_test(all, one_follower_asked);
    suite_add_tcase(suite, all);
    return suite;
}

int main(void)
{
    return check_main(make_suite());
}
