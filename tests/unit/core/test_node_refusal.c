/* Goal: a batch that failed its trial is refused only by a leader, and only when no earlier
 * attempt of it can still be recorded. */
#include <check.h>

#include "support/check_main.h"
#include "support/net/lone_node.h"

enum { FIRST = 1, RETRY, LATER, WAIT_MS = 100 };

static struct lone_node lone;

static void append(uint64_t handle, enum tally_err refused, uint64_t tried_size)
{
    struct node_event event = {.type = NODE_APPEND};

    event.append.handle = handle;
    event.append.batch = buffer_copy(lone_node_batch(&lone, "model/a"));
    event.append.request = buffer_bytes(event.append.batch);
    event.append.events_count = 1;
    event.append.refused = refused;
    event.append.admission.trial = (struct admission_trial){.batch_id = 7, .size = tried_size};
    event.append.deadline_ms = lone.now_ms + WAIT_MS;
    lone_node_step(&lone, &event);
    buffer_release(event.append.batch);
}

static void confirm_leadership(void)
{
    const struct raft *raft = node_raft(lone.node);
    const struct raft_message reply = {.type = RAFT_APPEND_REPLY,
                                       .term = raft_term(raft),
                                       .match = raft_commit(raft),
                                       .received = raft_commit(raft),
                                       .round = 1};

    lone_node_hear(&lone, 2, reply, NULL);
}

static enum tally_err code_of(uint64_t handle)
{
    const struct node_action *answer = lone_node_answer(&lone, handle);

    ck_assert_ptr_nonnull(answer);
    return answer->answer_append.code;
}

static void teardown(void)
{
    lone_node_close(&lone);
}

START_TEST(a_confirmed_leader_refuses_without_a_block)
{
    lone_node_lead(&lone);
    const uint64_t last = raft_last_index(node_raft(lone.node));

    append(RETRY, TALLY_E_FAULT, 10);
    ck_assert_ptr_null(lone_node_answer(&lone, RETRY));
    confirm_leadership();
    ck_assert_int_eq(code_of(RETRY), TALLY_E_FAULT);

    append(FIRST, TALLY_OK, 9); /* its slow trial has passed on an older state */
    ck_assert_int_eq(code_of(FIRST), TALLY_E_BUSY);
    ck_assert_uint_eq(raft_last_index(node_raft(lone.node)), last);
    append(LATER, TALLY_OK, 11);
    ck_assert_uint_eq(raft_last_index(node_raft(lone.node)), last + 1);
}
END_TEST

enum { COMMITS, TIMES_OUT, LEADER_CHANGES, ENDINGS };

START_TEST(a_retry_waits_for_its_first_attempt)
{
    lone_node_lead(&lone);
    const struct raft *raft = node_raft(lone.node);

    append(FIRST, TALLY_OK, 9);
    lone_node_settle(&lone);
    append(RETRY, TALLY_E_FAULT, 10);
    confirm_leadership();
    ck_assert_ptr_null(lone_node_answer(&lone, RETRY));
    if (_i == COMMITS) {
        lone_node_acknowledge(&lone, 2, raft_last_index(raft));
        ck_assert_ptr_null(lone_node_answer(&lone, RETRY));
        lone_node_settle(&lone);
        ck_assert_int_eq(code_of(FIRST), TALLY_OK);
    } else if (_i == TIMES_OUT) {
        lone_node_tick(&lone, WAIT_MS);
    } else {
        lone_node_hear(
            &lone, 2,
            (struct raft_message){.type = RAFT_HEARTBEAT, .term = raft_term(raft) + 1}, NULL);
    }
    ck_assert_int_eq(code_of(RETRY), _i == COMMITS ? TALLY_E_FAULT : TALLY_E_TIMEOUT);
}
END_TEST

START_TEST(a_follower_forwards_what_failed_its_own_trial)
{
    struct node_status status;

    lone_node_open_newest(&lone, 0);
    lone_node_remembered(&lone);
    lone_node_hear(&lone, 2, (struct raft_message){.type = RAFT_HEARTBEAT, .term = 1}, NULL);
    append(FIRST, TALLY_E_FAULT, 1);
    ck_assert_ptr_null(lone_node_answer(&lone, FIRST));
    node_status(lone.node, lone.now_ms, &status);
    ck_assert_uint_eq(status.forwarded_appends, 1);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("node refusal");
    TCase *tc = tcase_create("refusal");

    tcase_add_checked_fixture(tc, NULL, teardown);
    tcase_add_test(tc, a_confirmed_leader_refuses_without_a_block);
    tcase_add_loop_test(tc, a_retry_waits_for_its_first_attempt, 0, ENDINGS);
    tcase_add_test(tc, a_follower_forwards_what_failed_its_own_trial);
    suite_add_tcase(suite, tc);
    return check_main(suite);
}
