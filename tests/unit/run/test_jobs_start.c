/* What a start finds in the log. */
#include <stdlib.h>
#include <string.h>

#include "run/jobs/jobs.h"
#include "support/check_main.h"
#include "support/ledger/ledger_run.h"
#include "support/ledger/member_run.h"
#include "support/store_mem.h"

/* Goal: a node whose database was rebuilt starts, however often the members changed: none of
 * their Configs is applied again yet. Method: hundreds of Configs above the genesis block. */
START_TEST(every_config_that_is_not_applied)
{
    enum { CONFIGS = 300 };
    const struct safety_file_data safety_file = {0};
    struct tally_diag diag = {""};
    struct arena *arena = NULL;
    struct node_start start;
    struct ledger_run run;

    ledger_run_open(&run);
    ck_assert_int_eq(arena_open(0, &arena), TALLY_OK);
    for (uint8_t i = 0; run.chain.index <= CONFIGS; i++) {
        const struct bytes block = fixture_block(&run.fixture, &run.chain, BLOCK_CONFIG, true,
                                                 arena_copy(arena, bytes_of(&i, 1)));

        fixture_store_block(run.store, &run.chain, block);
    }
    const enum tally_err err =
        job_start(run.store, run.ledger, &safety_file, arena, &start, &diag);
    ck_assert_msg(err == TALLY_OK, "%s: %s", tally_err_text(err), diag.text);
    ck_assert_uint_eq(start.configs_count, CONFIGS);
    for (uint32_t i = 0; i < CONFIGS; i++) {
        const uint8_t body = (uint8_t)i;

        ck_assert_uint_eq(start.configs[i].index, i + 2);
        ck_assert(bytes_equal(start.configs[i].config, bytes_of(&body, 1)));
    }
    free(start.blocks);
    arena_close(arena);
    ledger_run_close(&run);
}
END_TEST

/* Node 1, which leads, adds node 2 and is removed itself; all of it is applied. */
static void change_the_leader_away(struct ledger_run *run)
{
    struct ledger_member member = member_run_newcomer(2);
    struct member_change change =
        member_run_change_of(MEMBER_ADD, &member, "quorum node-1\n", 2);

    member_run_expect_in_force(member_run_authorise(&change));
    member.voter = true;
    change = member_run_change_of(MEMBER_PROMOTE, &member,
                                  "group both all node-1 new-2\nquorum both\n", 3);
    member_run_expect_in_force(member_run_authorise(&change));
    member = member_run_decoded(member_run_config_in_force()).members[0];
    change = member_run_change_of(MEMBER_REMOVE, &member, "quorum new-2\n", 4);
    member_run_expect_in_force(member_run_authorise(&change));
    ck_assert_int_eq(ledger_flush(run->ledger, NULL), TALLY_OK);
}

/* Goal: what a leader signed after its own removal, and a majority has, is not thrown away by a
 * node that starts again. Method: such a block above all that is applied; the node must know
 * whose signature it has to have. */
START_TEST(a_removed_leaders_last_block)
{
    const struct node_event tick = {
        .type = NODE_TICK, .now_ms = 10, .wall_ms = FIXTURE_TIME_MS};
    static struct publish_config publish; /* large */
    const struct node_setup setup = {.publish = &publish,
                                     .election_ms = 100,
                                     .heartbeat_ms = 20,
                                     .future_ms = 5000,
                                     .cache_size = NODE_CACHE_SIZE,
                                     .backlog_size = NODE_BACKLOG_SIZE};
    const struct safety_file_data safety_file = {0};
    struct node_actions actions = {0};
    struct ledger_identity identity;
    struct node *node = NULL;
    struct node_start start;
    struct ledger_run run;
    uint32_t known = 0;

    member_run_open(&run);
    change_the_leader_away(&run);
    const struct bytes data =
        fixture_block(&run.fixture, &run.chain, BLOCK_TERM_START, true, (struct bytes){0});
    const struct store_block last = {run.chain.index, data};
    const struct store_hard_state state = {.term = run.chain.term, .commit = last.index - 1};
    const struct store_append append = {
        .hard_state = &state, .blocks = &last, .blocks_count = 1};
    ck_assert_int_eq(store_append(run.store, &append, NULL), TALLY_OK);
    ledger_run_restart(&run);
    ck_assert_int_eq(ledger_read_identity(run.store, run.fixture.arena, &identity, NULL),
                     TALLY_OK);
    ck_assert_int_eq(publish_config_load(&identity, &run.fixture.members[0], 9, &publish, NULL),
                     TALLY_OK);
    ck_assert_int_eq(
        job_start(run.store, run.ledger, &safety_file, run.fixture.arena, &start, NULL),
        TALLY_OK);
    ck_assert_int_eq(node_open(&setup, &start, 0, 1, &node, NULL), TALLY_OK);
    node_step(node, &tick, &actions);
    for (size_t i = 0; i < actions.count; i++) {
        const struct node_action *action = &actions.items[i];

        if (action->type == NODE_VERIFY && action->verify.index == run.chain.index)
            known += action->verify.leader_known;
    }
    ck_assert_uint_eq(known, 1);
    node_actions_free(&actions);
    node_close(node);
    free(start.blocks);
    ledger_run_close(&run);
}
END_TEST

/* Blocks 2 to 5 are a to d; A to D are others at their places. x has the header of c and
 * another body. In a log, - was lost. */
static const struct {
    const char *name, *log, *carried;
    char said;
    const char *want;
} restores[] = {
    {"nothing is lost", "abcd", "cd", 'd', "abcd"},
    {"the end", "a", "bbcd", 'd', "abcd"},
    {"a piece before the end", "a--d", "bcd", 'd', "abcd"},
    {"that, and the log went on", "a--d", "bc", 'c', "abcd"},
    {"given up since", "a", "bcd", 'b', "ab"},
    {"replaced since", "", "ABCab", 'b', "ab"},
    {"the last one is still to be refused", "a", "bx", 'x', "abx"},
    {"one was refused, and came again", "a", "bxc", 'c', "abc"},
    {"more is lost than is carried", "a", "cd", 'd', "a"},
    {"one between is not carried", "a", "bd", 'd', "a"},
    {"another log", "A", "bcd", 'd', "A"},
    {"another log, with a hole", "-B", "abcd", 'd', "-B"},
};

START_TEST(carried_blocks_come_back)
{
    struct bytes blocks[128] = {{0}}, items[8];
    struct safety_file_blocks carried = {.items = items};
    struct safety_file_log said = {0};
    struct block_header header;
    struct ledger_run run;
    size_t count = 0;

    ledger_run_open(&run);
    for (const char *first = "aA"; *first != '\0'; first++) {
        struct fixture_chain chain = run.chain;

        for (uint8_t name = *first; name < *first + 4; name++)
            blocks[name] =
                fixture_block(&run.fixture, &chain, BLOCK_EVENTS, false, bytes_of(&name, 1));
    }
    blocks['x'] = arena_copy(run.fixture.arena, blocks['c']);
    ((uint8_t *)blocks['x'].data)[BLOCK_HEADER_SIZE] = 'x';
    for (const char *name = restores[_i].log; *name != '\0'; name++) {
        const struct store_block block = {store_last(run.store) + 1, blocks[(uint8_t)*name]};
        const struct store_append append = {.blocks = &block, .blocks_count = 1};

        ck_assert_int_eq(store_append(run.store, &append, NULL), TALLY_OK);
        if (*name == '-') ck_assert(store_mem_lose(run.store, block.index));
    }
    for (const char *name = restores[_i].carried; *name != '\0'; name++)
        items[carried.count++] = blocks[(uint8_t)*name];
    ck_assert_int_eq(block_header_decode(blocks[(uint8_t)restores[_i].said], &header, NULL),
                     TALLY_OK);
    block_hash(&header, &said.last_hash);

    ck_assert_int_eq(job_restore(run.store, &said, carried, &count, NULL), TALLY_OK);
    ck_assert((count == 0) == (strcmp(restores[_i].log, restores[_i].want) == 0));
    char found[8] = "";
    for (uint64_t index = 2; index <= store_last(run.store); index++) {
        struct buffer *block = NULL;
        const bool there = store_hold(run.store, index, &block, NULL) == TALLY_OK;

        found[index - 2] = (char)(there ? block->data[BLOCK_HEADER_SIZE] : '-');
        buffer_release(block);
    }
    ck_assert_msg(strcmp(found, restores[_i].want) == 0, "%s: %s", restores[_i].name, found);
    ledger_run_close(&run);
}
END_TEST

/* The journal has no commit index. Two voters of which one had restored a Config from it, and
 * the other lacked that Config, could never commit again. */
START_TEST(a_config_is_not_carried)
{
    const struct safety_file_log old = {.last_index = 1};
    struct buffer *blocks[2];
    const struct node_action write = {
        .type = NODE_WRITE, .write = {.first = 2, .blocks = blocks, .blocks_count = 2}};
    struct ledger_run run;

    ledger_run_open(&run);
    for (int i = 0; i < 2; i++)
        blocks[i] = buffer_copy(fixture_block(&run.fixture, &run.chain,
                                              i == _i ? BLOCK_CONFIG : BLOCK_EVENTS, true,
                                              text_bytes("body")));
    ck_assert(job_safety_file_may_carry(&old, &write) == (_i == 2));
    for (int i = 0; i < 2; i++) buffer_release(blocks[i]);
    ledger_run_close(&run);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("jobs_start");
    TCase *tc = tcase_create("start");

    tcase_add_test(tc, every_config_that_is_not_applied);
    tcase_add_test(tc, a_removed_leaders_last_block);
    tcase_add_loop_test(tc, carried_blocks_come_back, 0, sizeof restores / sizeof restores[0]);
    tcase_add_loop_test(tc, a_config_is_not_carried, 0, 3);
    suite_add_tcase(suite, tc);
    return check_main(suite);
}
