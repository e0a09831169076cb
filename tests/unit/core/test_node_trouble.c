/* Goal: a wrong clock and a slow disk are named, whoever has them. Method: one member; the test
 * plays its peers and its disk. */
#include <check.h>

#include "support/check_main.h"
#include "support/net/lone_node.h"

static struct lone_node lone;

static void hear_clock(uint32_t from, uint64_t ahead_ms)
{
    lone_node_hear(&lone, from,
                   (struct raft_message){.type = RAFT_APPEND_REPLY,
                                         .term = raft_term(node_raft(lone.node)),
                                         .match = 1,
                                         .received = 1,
                                         .wall_ms = lone.wall_ms + ahead_ms},
                   NULL);
}

/* Ids are never used again: those who came and went must not take the place of the voters of
 * now, or a leader with a wrong clock never learns of it. */
START_TEST(clocks_of_past_members)
{
    bool hands_over = false;

    lone_node_open(&lone, 0);
    lone_node_remembered(&lone);
    lone_node_elect(&lone);
    for (uint32_t id = 50; id < 50 + LIMIT_MEMBERS; id++) hear_clock(id, 0);
    hear_clock(2, 60000);
    hear_clock(3, 60000);
    lone_node_forget(&lone);
    lone_node_tick(&lone, 20); /* the clock is looked at, the transfer begins */
    lone_node_tick(&lone, 20);
    for (size_t i = 0; i < lone.kept_count; i++) {
        const struct node_action *action = &lone.kept[i];

        if (action->type != NODE_SEND || action->send.message->kind != PEER_MESSAGE_RAFT)
            continue;
        if (action->send.message->raft.type != RAFT_HEARTBEAT) continue;
        if (action->send.message->raft.successor != RAFT_NOBODY) hands_over = true;
    }
    ck_assert(hands_over);
    lone_node_close(&lone);
}
END_TEST

/* 8 s, in which voters 2 and 3 tell their clocks. */
static void hear_clocks(uint64_t ahead_ms)
{
    for (int i = 0; i < 400; i++) {
        hear_clock(2, ahead_ms);
        hear_clock(3, 0);
        lone_node_settle(&lone);
        lone_node_tick(&lone, 20);
        lone_node_forget(&lone);
    }
}

/* A leader names the voter whose clock is another one than those of the rest: once, until it is
 * right again. */
START_TEST(clock_of_another)
{
    lone_node_open(&lone, 0);
    lone_node_remembered(&lone);
    lone_node_elect(&lone);
    lone.watched = "peer_clock_wrong";
    hear_clocks(7200000);
    hear_clocks(7200000);
    ck_assert_uint_eq(lone.watched_count, 1);
    ck_assert_uint_eq(lone.watched_a, 2);
    ck_assert_uint_eq(lone.watched_b, 7200000);
    hear_clocks(0);
    ck_assert_uint_eq(lone.watched_count, 1);
    lone_node_close(&lone);
}
END_TEST

/* Who writes slowly says so without leading, too. */
START_TEST(disk_of_a_follower)
{
    lone_node_open(&lone, 0);
    lone.watched = "disk_slow";
    lone_node_remembered(&lone);
    lone_node_ask_vote(&lone, 2, 7);
    ck_assert(lone_node_asked(&lone, NODE_WRITE)); /* does not come back */
    for (int i = 0; i < 100; i++) lone_node_tick(&lone, 20);
    ck_assert_uint_eq(lone.watched_count, 1);
    ck_assert_int_ne(raft_role(node_raft(lone.node)), RAFT_LEADER);
    lone_node_close(&lone);
}
END_TEST

/* Who could not apply an event yet leaves it to others to lead, and says why. */
START_TEST(ledger_that_is_read)
{
    struct node_status status;

    lone_node_open(&lone, 0);
    lone.reading = true;
    lone_node_remembered(&lone);
    lone_node_tick(&lone, 5000);
    node_status(lone.node, lone.now_ms, &status);
    ck_assert_int_eq(status.trouble, TALLY_TROUBLE_READS);
    ck_assert_int_eq(status.role, RAFT_FOLLOWER);
    lone.reading = false;
    lone_node_tick(&lone, 5000);
    node_status(lone.node, lone.now_ms, &status);
    ck_assert_int_eq(status.trouble, TALLY_TROUBLE_NONE);
    ck_assert_int_ne(status.role, RAFT_FOLLOWER);
    lone_node_close(&lone);
}
END_TEST

/* For 700 ms, member 3 asks for pre-votes with a log that ends at `last_index`. */
static void hear_prevotes(uint64_t last_index)
{
    for (int i = 0; i < 7; i++) {
        lone_node_tick(&lone, 100);
        lone_node_hear(
            &lone, 3,
            (struct raft_message){.type = RAFT_PREVOTE, .term = 1, .last_index = last_index},
            NULL);
    }
}

START_TEST(stuck_node_votes_but_does_not_campaign)
{
    struct node_status status;

    lone_node_open_stuck(&lone);
    lone_node_remembered(&lone);
    hear_prevotes(1);
    lone_node_tick(&lone, 1000);
    ck_assert(!lone_node_sent(&lone, RAFT_PREVOTE, 0));
    lone_node_ask_vote(&lone, 3, 1);
    lone_node_settle(&lone);
    ck_assert_uint_eq(raft_vote(node_raft(lone.node)), 3);
    node_status(lone.node, lone.now_ms, &status);
    ck_assert_int_eq(status.trouble, TALLY_TROUBLE_APPLY_FAILED);
    lone_node_close(&lone);
}
END_TEST

START_TEST(stuck_node_passes_on_a_log_that_blocks_the_election)
{
    lone_node_open_stuck(&lone);
    lone_node_remembered(&lone);
    hear_prevotes(0);
    ck_assert(!lone_node_sent(&lone, RAFT_PREVOTE, 0));
    lone_node_elect(&lone);
    lone_node_acknowledge(&lone, 3, 2);
    ck_assert_uint_eq(raft_commit(node_raft(lone.node)), 2);
    lone_node_tick(&lone, 40);
    ck_assert(!lone_node_asked(&lone, NODE_APPLY));
    ck_assert(lone_node_sent(&lone, RAFT_TIMEOUT_NOW, 3));
    lone_node_close(&lone);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("node trouble");
    TCase *tcase = tcase_create("all");

    tcase_add_test(tcase, clocks_of_past_members);
    tcase_add_test(tcase, clock_of_another);
    tcase_add_test(tcase, disk_of_a_follower);
    tcase_add_test(tcase, ledger_that_is_read);
    tcase_add_test(tcase, stuck_node_votes_but_does_not_campaign);
    tcase_add_test(tcase, stuck_node_passes_on_a_log_that_blocks_the_election);
    suite_add_tcase(suite, tcase);
    return check_main(suite);
}
