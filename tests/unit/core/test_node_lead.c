/* Goal: a leader fills blocks and begins checkpoints when it should. Method:
 * support/lone_node.h. */
#include "support/check_main.h"
#include "support/net/lone_node.h"

static struct lone_node lone;

/* Until a block is committed and applied, what comes gathers for the next one; not for ever,
 * since the majority may be far away. */
START_TEST(appends_gather)
{
    uint64_t last;

    lone_node_lead(&lone);
    last = raft_last_index(node_raft(lone.node));
    for (uint64_t handle = 1; handle <= 3; handle++)
        lone_node_append(&lone, handle, lone_node_batch(&lone, "model/a"), lone.now_ms + 1000);
    lone_node_settle(&lone);
    ck_assert_uint_eq(raft_last_index(node_raft(lone.node)), last + 1);
    if (_i == 0)
        lone_node_acknowledge(&lone, 2, last + 1);
    else
        lone_node_tick(&lone, 20);
    ck_assert_uint_eq(raft_last_index(node_raft(lone.node)), last + (_i == 0 ? 1 : 2));
    lone_node_settle(&lone);
    ck_assert_uint_eq(raft_last_index(node_raft(lone.node)), last + 2);
    lone_node_acknowledge(&lone, 2, last + 2);
    lone_node_settle(&lone);
    for (uint64_t handle = 1; handle <= 3; handle++)
        ck_assert_ptr_nonnull(lone_node_answer(&lone, handle));
    lone_node_close(&lone);
}
END_TEST

/* One that covers record `index`, and is so young. */
static const struct node_action *ask_checkpoint(uint64_t index, uint64_t since_ms)
{
    struct node_event wait = {.type = NODE_WAIT};

    lone_node_forget(&lone);
    wait.wait.handle = 1;
    wait.wait.kind = NODE_WAIT_PROOF;
    wait.wait.index = index;
    wait.wait.since_ms = since_ms;
    wait.wait.deadline_ms = lone.now_ms + 1000;
    lone_node_step(&lone, &wait);
    return lone_node_find(&lone, NODE_ANSWER_WAIT, 0, 0);
}

/* A checkpoint follows the one before after a while, or as soon as somebody waits for it.
 * Members cosign it when they know that it is committed: they hear it at once. */
START_TEST(checkpoint_is_due)
{
    enum { SOON, LATER, WANTED, FAR };
    const struct node_action *told;

    lone_node_lead(&lone);
    /* The next may begin when the first is published; or committed, where that takes long. */
    if (_i != FAR) lone_node_cosign(&lone, 2);
    if (_i == LATER || _i == FAR) lone_node_rest(&lone);
    if (_i == WANTED) ck_assert_ptr_null(ask_checkpoint(1000, 0));
    lone_node_append(&lone, 1, lone_node_batch(&lone, "model/a"), lone.now_ms + 1000);
    lone_node_settle(&lone);
    lone_node_forget(&lone);
    lone_node_acknowledge(&lone, 2, 3);
    told = lone_node_find(&lone, NODE_SEND, RAFT_HEARTBEAT, 2);
    if (_i == SOON) {
        ck_assert_ptr_null(told);
    } else {
        ck_assert_ptr_nonnull(told);
        ck_assert_uint_eq(told->send.message->raft.commit, 3);
        ck_assert_uint_eq(told->send.message->raft.round, RAFT_ROUND_NONE);
    }
    ck_assert(!lone_node_sent(&lone, RAFT_HEARTBEAT, 3)); /* it may not have the block */
    lone_node_forget(&lone);
    lone_node_acknowledge(&lone, 3, 3);
    ck_assert(!lone_node_sent(&lone, RAFT_HEARTBEAT, 0)); /* once */
    lone_node_close(&lone);
}
END_TEST

/* Who got the block late hears of its commit when the first cosignatures do not suffice. */
START_TEST(late_member_is_told_when_needed)
{
    const bool suffices = _i == 0;

    lone_node_lead(&lone);
    lone_node_rest(&lone);
    lone_node_append(&lone, 1, lone_node_batch(&lone, "model/a"), lone.now_ms + 1000);
    lone_node_settle(&lone);
    lone_node_acknowledge(&lone, 2, 3);
    lone_node_acknowledge(&lone, 3, 3);
    lone_node_finish(&lone, NODE_APPLY, true);
    if (suffices) lone_node_finish(&lone, NODE_SIGN, true);
    lone_node_forget(&lone);
    lone_node_cosign(&lone, 2);
    ck_assert(lone_node_sent(&lone, RAFT_HEARTBEAT, 3) == !suffices);
    lone_node_close(&lone);
}
END_TEST

/* While each checkpoint is published after the next one began, nobody else has to lead. */
START_TEST(checkpoints_overlap)
{
    lone_node_lead(&lone);
    lone.watched = "unpublished";
    for (uint64_t round = 1; round <= 300; round++) {
        const uint64_t last = raft_last_index(node_raft(lone.node));

        lone_node_rest(&lone);
        lone_node_append(&lone, round, lone_node_batch(&lone, "model/a"), lone.now_ms + 1000);
        lone_node_cosign(&lone, 2);
        lone_node_settle(&lone);
        lone_node_acknowledge(&lone, 2, last + 1);
        lone_node_settle(&lone);
        lone_node_forget(&lone);
    }
    ck_assert_int_eq(raft_role(node_raft(lone.node)), RAFT_LEADER);
    ck_assert_uint_eq(lone.watched_count, 0);
    lone_node_close(&lone);
}
END_TEST

/* An idle ledger cosigns again when somebody wants a young checkpoint, and only then. */
START_TEST(idle_ledger_begins_a_checkpoint)
{
    uint64_t last;

    lone_node_lead(&lone);
    lone_node_cosign(&lone, 2);
    lone_node_settle(&lone);
    last = raft_last_index(node_raft(lone.node));
    ck_assert_ptr_nonnull(ask_checkpoint(0, lone.wall_ms - 1000));
    ck_assert_uint_eq(raft_last_index(node_raft(lone.node)), last);
    lone_node_tick(&lone, 10);
    ck_assert_ptr_null(ask_checkpoint(0, lone.wall_ms));
    ck_assert_uint_eq(raft_last_index(node_raft(lone.node)), last + 1);
    lone_node_settle(&lone);
    lone_node_acknowledge(&lone, 2, last + 1);
    lone_node_settle(&lone);
    ck_assert(!lone_node_asked(&lone, NODE_ANSWER_WAIT));
    lone_node_cosign(&lone, 2);
    ck_assert_int_eq(lone_node_find(&lone, NODE_ANSWER_WAIT, 0, 0)->answer_wait.code, TALLY_OK);
    lone_node_tick(&lone, 10);
    ck_assert_uint_eq(raft_last_index(node_raft(lone.node)), last + 1);
    lone_node_close(&lone);
}
END_TEST

/* Events behind a boundary are covered by the next event's block, which may come soon; by an
 * empty one when none does, or when somebody waits for a proof. */
START_TEST(checkpoint_waits_for_the_next_event)
{
    uint64_t last;

    lone_node_lead(&lone);
    lone_node_append(&lone, 1, lone_node_batch(&lone, "model/a"), lone.now_ms + 1000);
    lone_node_settle(&lone);
    last = raft_last_index(node_raft(lone.node));
    lone_node_acknowledge(&lone, 2, last);
    lone_node_settle(&lone);
    lone_node_cosign(&lone, 2); /* the first block's checkpoint: it does not cover the event */
    lone_node_settle(&lone);
    ck_assert_uint_eq(raft_last_index(node_raft(lone.node)), last);
    if (_i == 0)
        ck_assert_ptr_null(ask_checkpoint(last, 0));
    else
        lone_node_rest(&lone);
    ck_assert_uint_eq(raft_last_index(node_raft(lone.node)), last + 1);
    lone_node_close(&lone);
}
END_TEST

/* A read waits for every committed block, so a flood of large batches must stay in the queue
 * while apply is behind. With _i == 0 no block commits, and the higher limit applies. */
START_TEST(appends_wait_for_apply)
{
    static const uint8_t batch[NODE_BACKLOG_SIZE];
    const uint64_t blocks = _i == 0 ? NODE_UNAPPLIED_SIZE / NODE_BACKLOG_SIZE : 1;

    lone_node_lead(&lone);
    const struct raft *raft = node_raft(lone.node);
    const uint64_t last = raft_last_index(raft);

    for (uint64_t handle = 1; handle <= blocks + 1; handle++) {
        lone_node_append(&lone, handle, bytes_of(batch, sizeof batch), lone.now_ms + 1000);
        if (lone_node_asked(&lone, NODE_WRITE)) lone_node_finish(&lone, NODE_WRITE, true);
        if (_i == 1) lone_node_acknowledge(&lone, 2, last + 1);
    }
    ck_assert_uint_eq(raft_last_index(raft), last + blocks);
    lone_node_acknowledge(&lone, 2, last + blocks);
    lone_node_settle(&lone);
    ck_assert_uint_eq(raft_last_index(raft), last + blocks + 1);
    lone_node_close(&lone);
}
END_TEST

/* No other member may have an uncommitted block, so a damaged copy on the leader's disk could
 * not be repaired, and nothing after it would ever commit. This node's cache has the size 0. */
START_TEST(uncommitted_blocks_are_never_read_from_disk)
{
    struct node_event session = {.type = NODE_SESSION, .session_from = 2};

    lone_node_lead(&lone);
    const struct raft *raft = node_raft(lone.node);

    for (uint64_t handle = 1; handle <= 2; handle++) {
        lone_node_append(&lone, handle, lone_node_batch(&lone, "model/a"), lone.now_ms + 1000);
        lone_node_tick(&lone, 20);
        lone_node_settle(&lone);
    }
    ck_assert_uint_eq(raft_last_index(raft), raft_commit(raft) + 2);
    lone_node_forget(&lone);
    lone_node_step(&lone, &session);
    ck_assert(lone_node_sent(&lone, RAFT_APPEND, 2));
    ck_assert(!lone_node_asked(&lone, NODE_READ));
    session.session_from = 3; /* it also lacks a committed block */
    lone_node_step(&lone, &session);
    ck_assert_uint_eq(lone_node_find(&lone, NODE_READ, 0, 0)->read.to, raft_commit(raft));
    lone_node_close(&lone);
}
END_TEST

/* Clients that wait for new records cannot make a check with a status proof fail. */
START_TEST(long_waits_leave_capacity_for_status_proofs)
{
    struct node_event wait = {.type = NODE_WAIT};

    lone_node_lead(&lone);
    lone_node_forget(&lone);
    wait.wait.handle = 2;
    wait.wait.kind = NODE_WAIT_RECORDS;
    wait.wait.index = 1000;
    wait.wait.deadline_ms = lone.now_ms + 1000;
    for (int i = 0; i <= NODE_WAITS_LONG_MAX; i++) lone_node_step(&lone, &wait);
    ck_assert_int_eq(lone_node_find(&lone, NODE_ANSWER_WAIT, 0, 0)->answer_wait.code,
                     TALLY_E_BUSY);
    ck_assert_ptr_null(ask_checkpoint(1000, 1));
    lone_node_close(&lone);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("node lead");
    TCase *tcase = tcase_create("blocks");

    tcase_add_loop_test(tcase, appends_gather, 0, 2);
    tcase_add_loop_test(tcase, checkpoint_is_due, 0, 4);
    tcase_add_loop_test(tcase, late_member_is_told_when_needed, 0, 2);
    tcase_add_test(tcase, checkpoints_overlap);
    tcase_add_test(tcase, idle_ledger_begins_a_checkpoint);
    tcase_add_loop_test(tcase, checkpoint_waits_for_the_next_event, 0, 2);
    tcase_add_loop_test(tcase, appends_wait_for_apply, 0, 2);
    tcase_add_test(tcase, uncommitted_blocks_are_never_read_from_disk);
    tcase_add_test(tcase, long_waits_leave_capacity_for_status_proofs);
    suite_add_tcase(suite, tcase);
    return check_main(suite);
}
