/* Goal: a follower serves reads and appends with its leader's help, and never from stale state.
 * Method: one follower, whose leader (member 2) the test plays. */
#include <check.h>
#include <string.h>

#include "support/check_main.h"
#include "support/net/lone_node.h"

static struct lone_node lone;

static void heartbeat(uint32_t from, uint64_t term)
{
    lone_node_hear(&lone, from, (struct raft_message){.type = RAFT_HEARTBEAT, .term = term},
                   NULL);
}

/* The follower gets the next block, but does not learn that it is committed. */
static void hear_block(enum block_kind kind, bool boundary)
{
    const struct fixture_chain before = lone.chain;
    const struct bytes block =
        fixture_block(&lone.fixture, &lone.chain, kind, boundary, (struct bytes){0});

    lone_node_hear(&lone, 2,
                   (struct raft_message){.type = RAFT_APPEND,
                                         .term = lone.chain.term,
                                         .prev_index = before.index,
                                         .prev_term = before.index > 1 ? before.term : 0,
                                         .prev_hash = before.hash},
                   &block);
    lone_node_settle(&lone);
}

static void follow(void)
{
    lone_node_open_newest(&lone, 0);
    lone_node_remembered(&lone);
    hear_block(BLOCK_TERM_START, true);
    lone_node_forget(&lone);
}

static void close_node(void)
{
    lone_node_close(&lone);
}

static void wait_for(uint64_t handle, enum node_wait_kind kind)
{
    struct node_event event = {.type = NODE_WAIT};

    event.wait.handle = handle;
    event.wait.kind = kind;
    event.wait.needs_leader = kind == NODE_WAIT_PROOF;
    event.wait.since_ms = kind == NODE_WAIT_PROOF ? UINT64_MAX : 0;
    event.wait.deadline_ms = lone.now_ms + 5000;
    lone_node_step(&lone, &event);
}

static void append(uint64_t handle)
{
    struct node_event event = {.type = NODE_APPEND};

    event.append.handle = handle;
    event.append.batch = buffer_new(1);
    event.append.events_count = 1;
    event.append.request = bytes_of("request", 7);
    event.append.deadline_ms = lone.now_ms + 5000;
    lone_node_step(&lone, &event);
    buffer_release(event.append.batch);
}

/* Returns the number of kept messages of this kind, and stores the newest in *ret_last. */
static size_t sent(enum peer_forward_kind kind, struct peer_forward *ret_last)
{
    size_t count = 0;

    *ret_last = (struct peer_forward){0};
    for (size_t i = 0; i < lone.kept_count; i++) {
        if (lone.kept[i].type != NODE_SEND) continue;
        const struct node_message *message = lone.kept[i].send.message;

        if (message->kind != PEER_MESSAGE_FORWARD || message->forward.kind != kind) continue;
        *ret_last = message->forward;
        count++;
    }
    return count;
}

static uint64_t last_id(enum peer_forward_kind kind)
{
    struct peer_forward last;

    ck_assert_uint_gt(sent(kind, &last), 0);
    return last.id;
}

static void hear(uint32_t from, struct peer_forward forward)
{
    struct node_message message = {.kind = PEER_MESSAGE_FORWARD, .forward = forward};
    struct node_event event = {.type = NODE_MESSAGE, .message = {from, &message}};

    if (forward.kind == PEER_FORWARD_RESPONSE) message.payload = buffer_new(1);
    lone_node_step(&lone, &event);
    node_message_release(&message);
}

static void reply(enum peer_forward_kind kind, uint32_t from, uint64_t id, uint64_t index)
{
    hear(from, (struct peer_forward){kind, id, lone.chain.term, index, lone.wall_ms});
}

static const struct node_action *answered(uint64_t handle)
{
    for (size_t i = 0; i < lone.kept_count; i++)
        if (lone.kept[i].type == NODE_ANSWER_WAIT && lone.kept[i].answer_wait.handle == handle)
            return &lone.kept[i];
    return NULL;
}

static void must_answer(uint64_t handle, const char *why)
{
    const struct node_action *action = answered(handle);

    ck_assert_ptr_nonnull(action);
    ck_assert_int_eq(action->answer_wait.code, why == NULL ? TALLY_OK : TALLY_E_NOT_LEADER);
    if (why != NULL) ck_assert_ptr_nonnull(strstr(action->answer_wait.why, why));
}

static enum tally_err append_code(uint64_t handle)
{
    const struct node_action *action = lone_node_answer(&lone, handle);

    ck_assert_ptr_nonnull(action);
    return action->answer_append.code;
}

/* Block 3 is no boundary, so the follower would otherwise defer applying it. */
START_TEST(read_waits_until_applied)
{
    hear_block(BLOCK_EVENTS, false);
    wait_for(1, NODE_WAIT_READ);
    reply(PEER_FORWARD_READ_REPLY, 2, last_id(PEER_FORWARD_READ), 2);
    ck_assert_ptr_null(answered(1));
    lone_node_settle(&lone);
    must_answer(1, NULL);
    wait_for(2, NODE_WAIT_READ);
    reply(PEER_FORWARD_READ_REPLY, 2, last_id(PEER_FORWARD_READ), 3);
    ck_assert_ptr_null(answered(2));
    lone_node_settle(&lone);
    must_answer(2, NULL);
}
END_TEST

START_TEST(read_needs_a_later_request)
{
    struct peer_forward request;

    for (uint64_t handle = 1; handle <= 3; handle++) wait_for(handle, NODE_WAIT_READ);
    ck_assert_uint_eq(sent(PEER_FORWARD_READ, &request), 1);
    reply(PEER_FORWARD_READ_REPLY, 2, request.id + 7, 1); /* to a request before a restart */
    reply(PEER_FORWARD_READ_REPLY, 3, request.id, 1);     /* not from the leader */
    ck_assert_ptr_null(answered(1));
    for (int i = 0; i < 2; i++) reply(PEER_FORWARD_READ_REPLY, 2, request.id, 1);
    must_answer(1, NULL);
    ck_assert(answered(2) == NULL && answered(3) == NULL);
    ck_assert_uint_eq(sent(PEER_FORWARD_READ, &request), 2);
    reply(PEER_FORWARD_READ_REPLY, 2, request.id, 1);
    must_answer(2, NULL);
    must_answer(3, NULL);
}
END_TEST

START_TEST(read_fails_with_a_cause)
{
    wait_for(1, NODE_WAIT_READ);
    reply(PEER_FORWARD_READ_REPLY, 2, last_id(PEER_FORWARD_READ), 5000);
    must_answer(1, "behind");
    wait_for(2, NODE_WAIT_READ);
    hear(2, (struct peer_forward){PEER_FORWARD_READ_REPLY, last_id(PEER_FORWARD_READ),
                                  lone.chain.term, 1, lone.wall_ms + 60000});
    must_answer(2, "clock");
    wait_for(3, NODE_WAIT_READ);
    reply(PEER_FORWARD_READ_REPLY, 2, last_id(PEER_FORWARD_READ), 3);
    wait_for(4, NODE_WAIT_READ);
    for (int i = 0; i < 10; i++) {
        lone_node_tick(&lone, 50);
        heartbeat(2, lone.chain.term);
    }
    must_answer(3, "behind");
    must_answer(4, "no read index");
    wait_for(5, NODE_WAIT_READ);
    lone_node_tick(&lone, 220);
    must_answer(5, "no leader");
    wait_for(6, NODE_WAIT_READ);
    must_answer(6, "no leader");
}
END_TEST

START_TEST(old_checkpoint_is_renewed)
{
    struct peer_forward request;

    wait_for(1, NODE_WAIT_READ);
    reply(PEER_FORWARD_READ_REPLY, 2, last_id(PEER_FORWARD_READ), 2);
    lone_node_settle(&lone);
    lone_node_cosign(&lone, 2);
    ck_assert(lone_node_asked(&lone, NODE_PUBLISH));
    wait_for(2, NODE_WAIT_PROOF);
    ck_assert_ptr_null(answered(2));
    ck_assert_uint_eq(sent(PEER_FORWARD_BOUNDARY, &request), 1);
    ck_assert_uint_eq(request.index, 2);
    hear_block(BLOCK_EVENTS, true);
    lone_node_hear(
        &lone, 2,
        (struct raft_message){.type = RAFT_HEARTBEAT, .term = lone.chain.term, .commit = 3},
        NULL);
    lone_node_settle(&lone);
    lone_node_cosign(&lone, 2);
    must_answer(2, NULL);
}
END_TEST

START_TEST(append_is_answered_once_applied)
{
    append(1);
    const uint64_t id = last_id(PEER_FORWARD_REQUEST);

    reply(PEER_FORWARD_RESPONSE, 3, id, 1);
    reply(PEER_FORWARD_RESPONSE, 2, id + 1, 1);
    reply(PEER_FORWARD_RESPONSE, 2, id, 2);
    ck_assert_ptr_null(lone_node_answer(&lone, 1));
    lone_node_settle(&lone);
    ck_assert_int_eq(append_code(1), TALLY_OK);
}
END_TEST

START_TEST(append_is_retried_when_the_response_is_lost)
{
    struct node_event session = {.type = NODE_SESSION, .session_from = 2};

    append(1);
    lone_node_step(&lone, &session);
    ck_assert_int_eq(append_code(1), TALLY_E_TIMEOUT);
    append(2);
    heartbeat(3, lone.chain.term + 1);
    lone_node_tick(&lone, 1);
    ck_assert_int_eq(append_code(2), TALLY_E_TIMEOUT);
}
END_TEST

START_TEST(appends_are_bounded)
{
    for (uint64_t handle = 1; handle <= 256; handle++) append(handle);
    ck_assert(!lone_node_asked(&lone, NODE_ANSWER_APPEND));
    append(257);
    ck_assert_int_eq(append_code(257), TALLY_E_BUSY);
}
END_TEST

START_TEST(rolled_back_node_redirects)
{
    lone_node_open_newest(&lone, 5);
    heartbeat(2, 3);
    wait_for(1, NODE_WAIT_READ);
    must_answer(1, "rolled back");
    append(2);
    ck_assert_int_eq(append_code(2), TALLY_E_NOT_LEADER);
    lone_node_close(&lone);
}
END_TEST

/* The leader may be a version that does not know the messages. */
START_TEST(lower_level_redirects)
{
    lone_node_open(&lone, 0);
    heartbeat(2, 1);
    wait_for(1, NODE_WAIT_READ);
    must_answer(1, "not the leader");
    append(2);
    ck_assert_int_eq(append_code(2), TALLY_E_NOT_LEADER);
    lone_node_close(&lone);
}
END_TEST

/* A leader confirms its leadership first, and serves only members. */
START_TEST(leader_serves_followers)
{
    struct peer_forward last;

    lone_node_lead(&lone);
    lone_node_cosign(&lone, 2);
    lone_node_forget(&lone);
    hear(9, (struct peer_forward){.kind = PEER_FORWARD_READ, .id = 6});
    hear(3, (struct peer_forward){.kind = PEER_FORWARD_READ, .id = 7});
    ck_assert_uint_eq(sent(PEER_FORWARD_READ_REPLY, &last), 0);
    lone_node_hear(&lone, 2,
                   (struct raft_message){.type = RAFT_APPEND_REPLY,
                                         .term = raft_term(node_raft(lone.node)),
                                         .match = 2,
                                         .received = 2,
                                         .round = 1},
                   NULL);
    ck_assert_uint_eq(sent(PEER_FORWARD_READ_REPLY, &last), 1);
    ck_assert(last.id == 7 && last.index == 2);
    hear(3, (struct peer_forward){.kind = PEER_FORWARD_BOUNDARY, .index = 1});
    ck_assert_uint_eq(raft_last_index(node_raft(lone.node)), 2);
    hear(3, (struct peer_forward){.kind = PEER_FORWARD_BOUNDARY, .index = 2});
    ck_assert_uint_eq(raft_last_index(node_raft(lone.node)), 3);
    lone_node_close(&lone);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("node follower");
    TCase *following = tcase_create("following"), *others = tcase_create("others");

    tcase_add_checked_fixture(following, follow, close_node);
    tcase_add_test(following, read_waits_until_applied);
    tcase_add_test(following, read_needs_a_later_request);
    tcase_add_test(following, read_fails_with_a_cause);
    tcase_add_test(following, old_checkpoint_is_renewed);
    tcase_add_test(following, append_is_answered_once_applied);
    tcase_add_test(following, append_is_retried_when_the_response_is_lost);
    tcase_add_test(following, appends_are_bounded);
    tcase_add_test(others, rolled_back_node_redirects);
    tcase_add_test(others, lower_level_redirects);
    tcase_add_test(others, leader_serves_followers);
    suite_add_tcase(suite, following);
    suite_add_tcase(suite, others);
    return check_main(suite);
}
