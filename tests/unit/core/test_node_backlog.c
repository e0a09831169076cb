/* Goal: a flood of large batches delays neither checks nor small appends, and a check still
 * sees every block that another member may have applied. Method: support/net/lone_node.h. */
#include "program/region.h"
#include "support/check_main.h"
#include "support/net/lone_node.h"

static struct lone_node lone;
static uint64_t large; /* the index of the first large block */

static uint64_t last(void)
{
    return raft_last_index(node_raft(lone.node));
}

static void append(uint64_t handle, size_t size)
{
    static const uint8_t batch[NODE_BACKLOG_SIZE];

    lone_node_append(&lone, handle, bytes_of(batch, size), lone.now_ms + 1000);
    if (lone_node_asked(&lone, NODE_WRITE)) lone_node_finish(&lone, NODE_WRITE, true);
}

/* The leader has committed a large block, and is applying it. */
static void open_with_backlog(void)
{
    lone_node_lead(&lone);
    lone_node_cosign(&lone, 2);
    append(1, NODE_BACKLOG_SIZE);
    large = last();
    lone_node_acknowledge(&lone, 2, large);
    lone_node_forget(&lone);
}

static void close_node(void)
{
    lone_node_close(&lone);
}

/* Member 2 answers the heartbeat of a read. Returns the commit index that it has learnt. */
static uint64_t confirm(void)
{
    const struct node_action *sent = lone_node_find(&lone, NODE_SEND, RAFT_HEARTBEAT, 2);

    ck_assert_ptr_nonnull(sent);
    const struct raft_message heartbeat = sent->send.message->raft;

    lone_node_hear(&lone, 2,
                   (struct raft_message){.type = RAFT_APPEND_REPLY,
                                         .term = heartbeat.term,
                                         .round = heartbeat.round,
                                         .match = last(),
                                         .received = last()},
                   NULL);
    return heartbeat.commit;
}

static void begin_read(bool store_only)
{
    struct node_event event = {.type = NODE_WAIT};

    lone_node_forget(&lone);
    event.wait.handle = 100;
    event.wait.kind = NODE_WAIT_READ;
    event.wait.store_only = store_only;
    event.wait.deadline_ms = lone.now_ms + 1000;
    lone_node_step(&lone, &event);
}

/* Completes the round of a read, and returns what confirm() does. */
static uint64_t read_round(bool store_only)
{
    begin_read(store_only);
    return confirm();
}

static bool answered(void)
{
    const struct node_action *action = lone_node_find(&lone, NODE_ANSWER_WAIT, 0, 0);

    return action != NULL && action->answer_wait.code == TALLY_OK;
}

static void must_wait_for_apply(bool store_only)
{
    (void)read_round(store_only);
    ck_assert(!answered());
    lone_node_settle(&lone);
    ck_assert(answered());
}

START_TEST(a_check_passes_a_block_that_is_not_announced)
{
    ck_assert_uint_eq(read_round(true), large - 1);
    ck_assert(answered());
    lone_node_settle(&lone);
    ck_assert_uint_eq(read_round(true), large);
}
END_TEST

START_TEST(a_proof_does_not_use_a_checkpoint_that_the_store_has_passed)
{
    struct job_applied applied;

    (void)read_round(true);
    const struct node_action *read = lone_node_find(&lone, NODE_ANSWER_WAIT, 0, 0);

    ck_assert(job_checkpoint_is_current(lone.store, read));
    ck_assert_int_eq(job_apply(lone.store, lone.ledger, large, large, true, &applied, NULL),
                     TALLY_OK);
    region_close(applied.region);
    ck_assert(!job_checkpoint_is_current(lone.store, read));
}
END_TEST

/* No job finishes for 400 ms, but member 2 keeps replying. */
static void stall(uint64_t match)
{
    for (int i = 0; i < 8; i++) {
        lone_node_tick(&lone, 50);
        lone_node_acknowledge(&lone, 2, match);
    }
}

START_TEST(a_stalled_apply_does_not_hide_a_commit)
{
    (void)read_round(true);
    stall(large);
    ck_assert_uint_eq(read_round(true), large);
    ck_assert(!answered());
}
END_TEST

/* It sends no message that would end the delay, and a queued append prevents a boundary. */
START_TEST(a_sole_voter_does_not_hide_a_commit)
{
    lone_node_close(&lone);
    lone_node_open_of(&lone, 1);
    lone_node_tick(&lone, 300);
    lone_node_settle(&lone);
    append(1, NODE_BACKLOG_SIZE);
    append(2, 100);
    ck_assert_uint_eq(raft_commit(node_raft(lone.node)), last());
    begin_read(true);
    lone_node_tick(&lone, 400);
    begin_read(true);
    ck_assert(!answered());
    lone_node_settle(&lone);
    ck_assert(answered());
}
END_TEST

START_TEST(nothing_is_withheld_without_reads)
{
    lone_node_tick(&lone, 50);
    ck_assert_uint_eq(confirm(), large);
    must_wait_for_apply(true);
}
END_TEST

START_TEST(other_reads_wait_for_the_commit_index)
{
    must_wait_for_apply(false);
}
END_TEST

START_TEST(a_small_block_is_announced_at_once)
{
    lone_node_settle(&lone);
    append(2, 100);
    lone_node_acknowledge(&lone, 2, large + 1);
    ck_assert_uint_eq(read_round(true), large + 1);
    must_wait_for_apply(true);
}
END_TEST

START_TEST(a_read_index_announces_the_block)
{
    struct node_message message = {.kind = PEER_MESSAGE_FORWARD,
                                   .forward = {.kind = PEER_FORWARD_READ, .id = 1}};
    struct node_event event = {.type = NODE_MESSAGE};

    event.message.from = 2;
    event.message.message = &message;
    lone_node_step(&lone, &event);
    (void)confirm();
    must_wait_for_apply(true);
}
END_TEST

START_TEST(a_forwarded_response_announces_the_block)
{
    struct node_event event = {.type = NODE_RELAY};

    event.relay.to = 2;
    event.relay.response = buffer_new(1);
    lone_node_step(&lone, &event);
    buffer_release(event.relay.response);
    must_wait_for_apply(true);
}
END_TEST

/* Another member may have led in between, and applied the block. */
START_TEST(a_new_leader_applies_the_earlier_terms_first)
{
    const struct raft_message heartbeat = {.type = RAFT_HEARTBEAT,
                                           .term = raft_term(node_raft(lone.node)) + 1};
    const uint64_t term = heartbeat.term + 1;

    (void)read_round(true);
    lone_node_hear(&lone, 3, heartbeat, NULL);
    lone_node_tick(&lone, 400);
    lone_node_hear(
        &lone, 2,
        (struct raft_message){.type = RAFT_PREVOTE_REPLY, .term = term, .granted = true}, NULL);
    lone_node_hear(
        &lone, 2, (struct raft_message){.type = RAFT_VOTE_REPLY, .term = term, .granted = true},
        NULL);
    while (lone_node_asked(&lone, NODE_WRITE)) lone_node_finish(&lone, NODE_WRITE, true);
    lone_node_acknowledge(&lone, 2, large + 1);
    must_wait_for_apply(true);
}
END_TEST

/* With _i == 1 no cosignature arrives, which delays only one block. */
START_TEST(each_large_block_is_published_while_there_are_reads)
{
    (void)read_round(true);
    lone_node_settle(&lone);
    for (uint64_t handle = 2; handle <= 4; handle++) append(handle, NODE_BACKLOG_SIZE);
    lone_node_acknowledge(&lone, 2, large + 1);
    lone_node_settle(&lone);
    ck_assert_uint_eq(last(), large + 1);
    if (_i == 0)
        lone_node_cosign(&lone, 2);
    else
        stall(large + 1);
    lone_node_settle(&lone);
    ck_assert_uint_eq(last(), large + 2);
    lone_node_acknowledge(&lone, 2, large + 2);
    lone_node_settle(&lone);
    ck_assert_uint_eq(last(), large + (_i == 0 ? 2 : 3));
}
END_TEST

START_TEST(a_late_checkpoint_does_not_extend_the_wait_for_the_next)
{
    struct ledger_boundary boundaries[2];

    (void)read_round(true);
    lone_node_settle(&lone);
    for (uint64_t i = 0; i < 2; i++) {
        append(2 + i, NODE_BACKLOG_SIZE);
        lone_node_acknowledge(&lone, 2, last());
        lone_node_settle(&lone);
        boundaries[i] = ledger_boundary(lone.ledger);
        stall(last());
    }
    ck_assert_uint_lt(boundaries[0].size, boundaries[1].size);
    lone_node_cosign_boundary(&lone, 2, boundaries[0]);
    lone_node_settle(&lone);
    append(4, NODE_BACKLOG_SIZE);
    ck_assert_uint_eq(last(), large + 3);
}
END_TEST

START_TEST(a_small_append_passes_large_ones)
{
    for (uint64_t handle = 2; handle <= 4; handle++) append(handle, NODE_BACKLOG_SIZE);
    append(5, 100);
    lone_node_settle(&lone);
    lone_node_acknowledge(&lone, 2, large + 1);
    lone_node_settle(&lone);
    ck_assert_ptr_nonnull(lone_node_answer(&lone, 2));
    ck_assert_ptr_null(lone_node_answer(&lone, 3));
    ck_assert_ptr_nonnull(lone_node_answer(&lone, 5));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("node backlog");
    TCase *tcase = tcase_create("backlog");

    tcase_add_checked_fixture(tcase, open_with_backlog, close_node);
    tcase_add_test(tcase, a_check_passes_a_block_that_is_not_announced);
    tcase_add_test(tcase, a_proof_does_not_use_a_checkpoint_that_the_store_has_passed);
    tcase_add_test(tcase, a_stalled_apply_does_not_hide_a_commit);
    tcase_add_test(tcase, a_sole_voter_does_not_hide_a_commit);
    tcase_add_test(tcase, nothing_is_withheld_without_reads);
    tcase_add_test(tcase, other_reads_wait_for_the_commit_index);
    tcase_add_test(tcase, a_small_block_is_announced_at_once);
    tcase_add_test(tcase, a_read_index_announces_the_block);
    tcase_add_test(tcase, a_forwarded_response_announces_the_block);
    tcase_add_test(tcase, a_new_leader_applies_the_earlier_terms_first);
    tcase_add_loop_test(tcase, each_large_block_is_published_while_there_are_reads, 0, 2);
    tcase_add_test(tcase, a_late_checkpoint_does_not_extend_the_wait_for_the_next);
    tcase_add_test(tcase, a_small_append_passes_large_ones);
    suite_add_tcase(suite, tcase);
    return check_main(suite);
}
