/* Goal: a checkpoint is believed by those who trust the members that the ledger names. Method:
 * support/lone_node.h; the node leads three members and removes one of them. */
#include <stdlib.h>

#include "support/check_main.h"
#include "support/net/lone_node.h"

static struct lone_node lone;

static struct node_status status(void)
{
    struct node_status now;

    node_status(lone.node, lone.now_ms, &now);
    return now;
}

/* All blocks so far are on a majority of the disks, and applied. */
static void commit(void)
{
    lone_node_acknowledge(&lone, 2, raft_last_index(node_raft(lone.node)));
    lone_node_settle(&lone);
}

/* The batch that removes a member. */
static struct bytes removal(uint32_t id, const char *policy)
{
    const struct member_change change = {.action = MEMBER_REMOVE,
                                         .member = lone.fixture.config.members[id - 1],
                                         .publication = policy,
                                         .config_version = 2};
    const struct fixture_spec spec = {
        .type = EVENT_LEDGER_MEMBER_CHANGED, .who = FIXTURE_ADMIN, .change = &change};
    const struct bytes event = fixture_event(&lone.fixture, &spec);

    return fixture_batch(&lone.fixture, FIXTURE_ADMIN, &event, 1);
}

static void remove_member(uint32_t id, const char *policy)
{
    lone_node_rest(&lone); /* the next checkpoint may begin */
    lone_node_append(&lone, 1, removal(id, policy), lone.now_ms + 1000);
    lone_node_settle(&lone);
    commit();
    lone_node_cosign(&lone, 2); /* it is published: now the leader carries it out */
}

static void lead(uint32_t members_count)
{
    lone_node_open_of(&lone, members_count);
    lone_node_remembered(&lone);
    lone_node_elect(&lone);
    commit();
    lone_node_cosign(&lone, 2);
}

/* The Config needs members 1 and 2; the one before it any two. 1 and 3 are not enough. */
START_TEST(checkpoint_of_a_config_satisfies_it)
{
    lead(3);
    remove_member(3, "group members 2 node-1 node-2\nquorum members\n");
    lone_node_settle(&lone);
    ck_assert_uint_eq(status().members_count, 2);
    commit();
    ck_assert_uint_lt(status().published, status().size);
    lone_node_cosign(&lone, 3);
    ck_assert_uint_lt(status().published, status().size);
    lone_node_cosign(&lone, 2);
    ck_assert_uint_eq(status().published, status().size);
    lone_node_close(&lone);
}
END_TEST

/* A leader that removed itself: nobody who trusts the members now believes its log key. */
START_TEST(who_left_publishes_nothing)
{
    uint64_t before;

    lead(3);
    remove_member(1, "group members 2 node-2 node-3\nquorum members\n");
    lone_node_settle(&lone);
    before = status().published;
    lone_node_acknowledge(&lone, 3, raft_last_index(node_raft(lone.node)));
    commit();
    ck_assert_uint_lt(before, status().size);
    lone_node_cosign(&lone, 2);
    lone_node_cosign(&lone, 3);
    ck_assert_uint_eq(status().published, before);
    lone_node_close(&lone);
}
END_TEST

/* The two members before would both have to cosign, but one of them is gone. */
START_TEST(who_left_is_not_waited_for)
{
    lead(2);
    remove_member(2, "quorum node-1\n");
    lone_node_settle(&lone);
    ck_assert_uint_eq(status().members_count, 1);
    lone_node_tick(&lone, 1000);
    ck_assert_uint_lt(status().published, status().size);
    for (int i = 0; i < 10; i++) {
        lone_node_forget(&lone);
        lone_node_tick(&lone, 1000);
    }
    ck_assert_uint_eq(status().published, status().size);
    lone_node_close(&lone);
}
END_TEST

static void change_member(enum member_action action, const struct ledger_member *member,
                          uint64_t version)
{
    const struct member_change change = {.action = action,
                                         .member = *member,
                                         .publication = "quorum node-1\n",
                                         .config_version = version};
    const struct fixture_spec spec = {
        .type = EVENT_LEDGER_MEMBER_CHANGED, .who = FIXTURE_ADMIN, .change = &change};
    const struct bytes event = fixture_event(&lone.fixture, &spec);

    lone_node_append(&lone, version, fixture_batch(&lone.fixture, FIXTURE_ADMIN, &event, 1),
                     lone.now_ms + 1000);
    for (int i = 0; i < 3; i++) { /* applied, published, carried out */
        lone_node_settle(&lone);
        lone_node_tick(&lone, 50);
    }
}

/* Goal: who votes knows who else does: when it starts again it asks them what they remember.
 * Method: a learner that has nothing so far is to be promoted. */
START_TEST(learner_hears_of_the_members_first)
{
    struct ledger_member learner;
    struct node_keys keys;

    lone_node_open_of(&lone, 1);
    lone_node_tick(&lone, 300);
    lone_node_settle(&lone);
    ck_assert_int_eq(status().role, RAFT_LEADER);
    fixture_member(2, &learner, &keys);
    learner.voter = false;
    change_member(MEMBER_ADD, &learner, 2);
    ck_assert_uint_eq(status().members_count, 2);
    learner.voter = true;
    change_member(MEMBER_PROMOTE, &learner, 3);
    ck_assert(!raft_is_voter(node_raft(lone.node), 2));
    lone_node_acknowledge(&lone, 2, raft_last_index(node_raft(lone.node)));
    lone_node_tick(&lone, 50);
    ck_assert(raft_is_voter(node_raft(lone.node), 2));
    lone_node_close(&lone);
}
END_TEST

/* The next block of leader 2, committed. */
static void hear(enum block_kind kind, struct bytes body)
{
    const struct fixture_chain before = lone.chain;
    const struct bytes block = fixture_block(&lone.fixture, &lone.chain, kind, true, body);

    lone_node_hear(&lone, 2,
                   (struct raft_message){.type = RAFT_APPEND,
                                         .term = lone.chain.term,
                                         .prev_index = before.index,
                                         .prev_term = before.index == 1 ? 0 : before.term,
                                         .prev_hash = before.hash,
                                         .commit = lone.chain.index},
                   &block);
    lone_node_settle(&lone);
}

/* Leader 2 removes a member. */
static void hear_removal(uint32_t id, const char *policy)
{
    const struct bytes batch = removal(id, policy);
    const size_t size = block_batch_size(batch.size);
    struct bytes config;
    uint8_t body[4096];
    uint64_t index;

    hear(BLOCK_TERM_START, (struct bytes){0});
    ck_assert_uint_le(size, sizeof body);
    block_body_put(&batch, 1, body, size);
    hear(BLOCK_EVENTS, bytes_of(body, size));
    ck_assert_int_eq(ledger_read_pending(lone.store, lone.fixture.arena, &config, &index, NULL),
                     TALLY_OK);
    hear(BLOCK_CONFIG, config);
}

/* A node that started asks its peers what they remember of it. The only one leaves before it
 * answered: nobody is left to ask, and nobody else could lead. */
START_TEST(last_voter_asks_nobody)
{
    lone_node_open_of(&lone, 2);
    hear_removal(2, "quorum node-1\n");
    ck_assert_int_eq(status().trouble, TALLY_TROUBLE_ASKS);
    ck_assert_uint_eq(status().members_count, 1);
    lone_node_tick(&lone, 1000);
    lone_node_tick(&lone, 1000);
    lone_node_settle(&lone);
    ck_assert_int_eq(status().role, RAFT_LEADER);
    lone_node_close(&lone);
}
END_TEST

/* A starting node waits for replies from the other voters. The removal moves member 4 to the
 * position that member 3 had, and the reply of member 3 must not count for it. */
START_TEST(word_of_one_counts_once)
{
    const struct peer_memory nothing = {.answer = true};

    lone_node_open_of(&lone, 5);
    lone_node_hear_memory(&lone, 3, &nothing);
    hear_removal(2, "group members 3 node-1 node-3 node-4 node-5\nquorum members\n");
    lone_node_hear_memory(&lone, 3, &nothing);
    ck_assert_int_eq(status().trouble, TALLY_TROUBLE_ASKS);
    lone_node_hear_memory(&lone, 5, &nothing);
    ck_assert_int_eq(status().trouble, TALLY_TROUBLE_ASKS);
    lone_node_hear_memory(&lone, 4, &nothing);
    ck_assert_int_eq(status().trouble, TALLY_TROUBLE_NONE);
    lone_node_close(&lone);
}
END_TEST

static Suite *make_suite(void)
{
    Suite *suite = suite_create("node_config");
    TCase *tc = tcase_create("all");

    tcase_add_test(tc, checkpoint_of_a_config_satisfies_it);
    tcase_add_test(tc, who_left_publishes_nothing);
    tcase_add_test(tc, who_left_is_not_waited_for);
    tcase_add_test(tc, learner_hears_of_the_members_first);
    tcase_add_test(tc, last_voter_asks_nobody);
    tcase_add_test(tc, word_of_one_counts_once);
    suite_add_tcase(suite, tc);
    return suite;
}

int main(void)
{
    return check_main(make_suite());
}
