/* Whatever happened on a ledger, another one with the same blocks holds the same, an auditor
 * with the leaves alone gets the same leaves, and to have less never helps. */
#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "crypto/hash.h"
#include "formats/record/batch.h"
#include "formats/record/block.h"
#include "ledger/ledger.h"
#include "support/check_main.h"
#include "support/ledger/random_history.h"
#include "support/store_mem.h"

enum { SEEDS = 20, BLOCKS = 160, KINDS_MIN = 15 /* types of allowed events */ };

static struct random_history history;

/* Apply the blocks of `from` to an empty store, some of them between two flushes. */
static struct store *apply_again(struct store *from, uint32_t group)
{
    struct store *store = NULL;
    struct store_block *blocks = NULL;
    struct ledger *ledger = NULL;
    struct ledger_block_result result;
    size_t count = 0;

    ck_assert_int_eq(store_mem_open(&store), TALLY_OK);
    ck_assert_int_eq(ledger_create(store, history.run.run.fixture.genesis_file, NULL),
                     TALLY_OK);
    ck_assert_int_eq(ledger_open(store, &ledger, NULL), TALLY_OK);
    ck_assert_int_eq(store_read(from, 2, SIZE_MAX, SIZE_MAX, &blocks, &count, NULL), TALLY_OK);
    for (size_t i = 0; i < count; i++) {
        const struct fixture_chain chain = {.index = blocks[i].index, .term = 1};

        fixture_store_block(store, &chain, blocks[i].data);
        ck_assert_int_eq(ledger_apply(ledger, blocks[i].data, false, &result, NULL), TALLY_OK);
        if (i % group == 0) ck_assert_int_eq(ledger_flush(ledger, NULL), TALLY_OK);
    }
    ck_assert_int_eq(ledger_flush(ledger, NULL), TALLY_OK);
    ledger_close(ledger);
    free(blocks);
    return store;
}

/* Goal: blocks alone make the state, leaves alone make the leaves. Method: the same blocks with
 * other flushes, over all keys and values; and a replay, which compares every leaf. */
START_TEST(any_history)
{
    struct tally_hash want, got;
    struct store *other;
    uint32_t kinds = 0;

    random_history_open(&history, (uint64_t)_i, BLOCKS);
    for (int i = 0; i < RANDOM_HISTORY_TYPES; i++) kinds += history.allowed[i] > 0 ? 1 : 0;
    ck_assert_uint_ge(kinds, KINDS_MIN);
    other = apply_again(history.run.run.store, 7);
    want = ledger_run_contents(history.run.run.store);
    got = ledger_run_contents(other);
    ck_assert(hash_equal(&want, &got));
    ledger_run_audit(&history.run.run);
    store_close(other);
    random_history_close(&history);
}
END_TEST

/* The event that is alone in the first batch of the block; empty: there is none. */
static struct bytes lonely_event(struct bytes block)
{
    struct arena *arena = history.run.run.fixture.arena;
    const struct bytes *batches = NULL, *events = NULL;
    const struct batch_signer *signers = NULL;
    uint32_t count = 0, signers_count = 0;
    struct block_header header;

    ck_assert_int_eq(block_header_decode(block, &header, NULL), TALLY_OK);
    if (header.kind != BLOCK_EVENTS) return (struct bytes){0};
    ck_assert_int_eq(block_body_split(block_body(block), arena, &batches, &count, NULL),
                     TALLY_OK);
    ck_assert_int_eq(
        batch_split(batches[0], arena, &events, &count, &signers, &signers_count, NULL),
        TALLY_OK);
    return count == 1 ? events[0] : (struct bytes){0};
}

/* What the block's first event is said to become, and what becomes of it. */
static void ask_and_apply(struct store *store, struct ledger *ledger, struct bytes block,
                          uint32_t denied[2])
{
    const struct bytes event = lonely_event(block);
    struct ledger_block_result result;
    struct ledger_event_result said = {0};
    struct block_header header;
    bool slip = false;

    ck_assert_int_eq(block_header_decode(block, &header, NULL), TALLY_OK);
    const enum tally_err err =
        event.size == 0 ? TALLY_OK
                        : ledger_ask(store, event, header.time_ms, NULL,
                                     history.run.run.fixture.arena, &said, &slip, NULL);
    ck_assert_int_eq(ledger_apply(ledger, block, false, &result, NULL), TALLY_OK);
    if (event.size == 0) return;
    const struct ledger_event_result *became = &result.events[0];

    ck_assert_int_eq(err != TALLY_OK, became->outcome == LEDGER_VOID);
    if (err != TALLY_OK) return;
    ck_assert_int_eq(said.outcome, became->outcome);
    ck_assert_int_eq(said.allowed, became->allowed);
    ck_assert_uint_eq(said.time_ms, became->time_ms);
    ck_assert_uint_eq(said.policy_version, became->policy_version);
    ck_assert_uint_eq(said.failed_rules_count, became->failed_rules_count);
    for (uint16_t i = 0; i < said.failed_rules_count; i++)
        ck_assert_uint_eq(said.failed_rules[i], became->failed_rules[i]);
    ck_assert(!slip || !said.allowed);
    if (!said.allowed) denied[slip]++;
}

/* Goal: a node says what an append then gives, and changes nothing by saying it. Method: the
 * blocks once more, with a question before each. */
START_TEST(answers_are_decisions)
{
    struct store *store = NULL;
    struct store_block *blocks = NULL;
    struct ledger *ledger = NULL;
    struct tally_hash want, got;
    uint32_t denied[2] = {0};
    size_t count = 0;

    random_history_open(&history, (uint64_t)_i, BLOCKS);
    ck_assert_int_eq(store_mem_open(&store), TALLY_OK);
    ck_assert_int_eq(ledger_create(store, history.run.run.fixture.genesis_file, NULL),
                     TALLY_OK);
    ck_assert_int_eq(ledger_open(store, &ledger, NULL), TALLY_OK);
    ck_assert_int_eq(
        store_read(history.run.run.store, 2, SIZE_MAX, SIZE_MAX, &blocks, &count, NULL),
        TALLY_OK);
    for (size_t i = 0; i < count; i++) {
        const struct fixture_chain chain = {.index = blocks[i].index, .term = 1};

        fixture_store_block(store, &chain, blocks[i].data);
        ask_and_apply(store, ledger, blocks[i].data, denied);
        ck_assert_int_eq(ledger_flush(ledger, NULL), TALLY_OK);
    }
    ck_assert(denied[false] > 0 && denied[true] > 0);
    want = ledger_run_contents(history.run.run.store);
    got = ledger_run_contents(store);
    ck_assert(hash_equal(&want, &got));
    ledger_close(ledger);
    store_close(store);
    free(blocks);
    random_history_close(&history);
}
END_TEST

/* The type of a denied event that was cut is on no leaf; nothing may depend on it. */
START_TEST(reference_to_a_cut_denial)
{
    struct fixture_spec spec = {
        .type = EVENT_DATASET_REGISTERED, .who = FIXTURE_NOBODY, .padding = 6000};
    struct event_ref refs[2] = {{REL_TRAINED_ON, {{0}}}, {REL_BASE, {{0}}}};
    struct ledger_run *run = &history.run.run;

    ledger_run_open(run);
    ck_assert(!ledger_run_event(run, &spec, &refs[0].event_hash)->allowed);
    spec = (struct fixture_spec){.type = EVENT_BASE_MODEL_REGISTERED, .who = FIXTURE_AUTHOR};
    ck_assert(ledger_run_event(run, &spec, &refs[1].event_hash)->allowed);
    spec = (struct fixture_spec){
        .type = EVENT_RUN_STARTED, .who = FIXTURE_AUTHOR, .refs = refs, .refs_count = 2};
    ck_assert(!ledger_run_event(run, &spec, NULL)->allowed);
    ledger_run_audit(run);
    ledger_run_close(run);
}
END_TEST

/* ---- to have less never helps ---- */

static const char *const gates[] = {
    "approvals: {role: [approver], count: 1, exclude: [author, evaluator]}",
    "approvals: {role: [approver, evaluator], count: 2, exclude: [evaluator]}",
    "approvals: {role: [approver, author], count: 2}",
};

/* A policy with one of the gates, which wants a passed evaluation, too. */
static void govern(struct stage_run *run, const char *gate)
{
    const struct bytes first = run->policy;
    char yaml[1024];

    snprintf(yaml, sizeof yaml,
             "name: test\nroles: [admin, approver, author, evaluator]\nenvironments: []\n"
             "rules:\n  - id: 1200\n    permit: anybody\n  - id: 1300\n    require: approved\n"
             "    events: [stage.transitioned]\n    clauses:\n      - %s\n"
             "      - evidence: {kind: safety, exclude_author: true}\n",
             gate);
    run->policy = policy_run_compile(&run->run, yaml);
    policy_run_publish(&run->run, 2, run->policy, &first);
}

static void evaluate(struct stage_run *run, enum fixture_who who, struct tally_hash *ret_hash)
{
    const struct fixture_spec spec = {.type = EVENT_EVALUATION_RECORDED, .who = who};

    ck_assert(ledger_run_event(&run->run, &spec, ret_hash)->allowed);
}

static void retract(struct stage_run *run, const struct tally_hash *evaluation)
{
    const struct event_ref ref = {REL_CORRECTS, *evaluation};
    const struct fixture_spec spec = {.type = EVENT_EVALUATION_RETRACTED,
                                      .who = FIXTURE_EVALUATOR,
                                      .refs = &ref,
                                      .refs_count = 1};

    ck_assert(ledger_run_event(&run->run, &spec, NULL)->allowed);
}

/* Is a new version of the same bytes let through when these people (bits) approve it? */
static bool passes(struct stage_run *run, uint32_t number, uint32_t approvers)
{
    const enum fixture_who who[] = {FIXTURE_APPROVER, FIXTURE_EVERYONE};
    char version[32];
    const struct fixture_spec spec = {.type = EVENT_VERSION_REGISTERED,
                                      .who = FIXTURE_AUTHOR,
                                      .subject = version,
                                      .base = &run->base};
    struct stage_step step = {.who = FIXTURE_AUTHOR, .version = version};
    struct tally_hash request, approvals[2];
    uint32_t given = 0;

    snprintf(version, sizeof version, "model/m/version/%u", (unsigned)number);
    ck_assert(ledger_run_event(&run->run, &spec, NULL)->allowed);
    ck_assert_uint_eq(stage_run_request(run, step, &request), 0);
    step.request = &request;
    for (uint32_t i = 0; i < 2; i++) {
        if ((approvers >> i & 1) == 0) continue;
        step.who = who[i];
        ck_assert_uint_eq(stage_run_approve(run, step, &approvals[given]), 0);
        given++;
    }
    if (given == 2 && memcmp(&approvals[0], &approvals[1], sizeof approvals[0]) > 0) {
        const struct tally_hash first = approvals[0];

        approvals[0] = approvals[1];
        approvals[1] = first;
    }
    for (uint32_t i = 0; i < given; i++) step.approvals[i] = &approvals[i];
    step.who = FIXTURE_ADMIN;
    return stage_run_promote(run, step, NULL) == 0;
}

/* Under each gate, with two passed evaluations by either of two people: what gets through with
 * some of the approvals, or after a retraction, gets through with more, or before it. */
START_TEST(less_never_helps)
{
    const enum fixture_who who[] = {FIXTURE_EVALUATOR, FIXTURE_EVERYONE};
    struct stage_run *run = &history.run;
    struct tally_hash evaluations[2];
    bool allowed[3][4]; /* retracted, approvers */

    stage_run_open(run);
    govern(run, gates[_i / 4]);
    evaluate(run, who[_i % 2], &evaluations[0]);
    evaluate(run, who[_i / 2 % 2], &evaluations[1]);
    for (uint32_t gone = 0; gone < 3; gone++) {
        if (gone > 0) retract(run, &evaluations[gone - 1]);
        for (uint32_t set = 0; set < 4; set++) {
            allowed[gone][set] = passes(run, 2 + gone * 4 + set, set);
            for (uint32_t before = 0; allowed[gone][set] && before <= gone; before++) {
                for (uint32_t more = set; more < 4; more++)
                    ck_assert((more & set) != set || before == gone || allowed[before][more]);
            }
            for (uint32_t fewer = 0; fewer < set; fewer++)
                ck_assert((fewer & set) != fewer || !allowed[gone][fewer] ||
                          allowed[gone][set]);
        }
    }
    ck_assert(!allowed[0][0] && !allowed[2][3]);
    ck_assert(allowed[0][3] || _i % 4 != 0); /* the evaluator is no approver: it works */
    stage_run_close(run);
}
END_TEST

static Suite *make_suite(void)
{
    Suite *suite = suite_create("ledger_random");
    TCase *tc = tcase_create("all");

    tcase_add_loop_test(tc, any_history, 0, SEEDS);
    tcase_add_loop_test(tc, answers_are_decisions, 0, SEEDS);
    tcase_add_test(tc, reference_to_a_cut_denial);
    tcase_add_loop_test(tc, less_never_helps, 0, 4 * (int)(sizeof gates / sizeof gates[0]));
    suite_add_tcase(suite, tc);
    return suite;
}

int main(void)
{
    return check_main(make_suite());
}
