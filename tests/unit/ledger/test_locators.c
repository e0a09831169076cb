/* Goal: records are found and proven in pages of both forms, wherever in a page the ledger
 * starts again or its level rises. */
#include "ledger/read/scrub.h"
#include "ledger/storage/locators.h"
#include "support/check_main.h"
#include "support/ledger/legacy_run.h"

static struct stage_run stage;
static struct ledger_run *const run = &stage.run;

static void setup(void)
{
    stage_run_open(&stage);
}

static void teardown(void)
{
    ledger_run_close(run);
}

static struct bytes annotation(void)
{
    const struct fixture_spec spec = {.type = EVENT_ANNOTATION_ADDED,
                                      .who = FIXTURE_AUTHOR,
                                      .id = 100000 + ledger_size(run->ledger)};
    const struct bytes event = fixture_event(&run->fixture, &spec);

    return fixture_batch(&run->fixture, FIXTURE_AUTHOR, &event, 1);
}

/* Each event comes twice in its block: the second one asks where the first is. */
static void grow_to(uint64_t size)
{
    for (uint64_t index = ledger_size(run->ledger); index < size; index++) {
        const struct bytes batch = annotation(), twice[] = {batch, batch};

        ledger_run_batches(run, twice, 2, false);
        ck_assert_int_eq(run->result.events[1].outcome, LEDGER_REPEATED);
        ck_assert_uint_eq(run->result.events[1].index, index);
        ck_assert_int_eq(ledger_flush(run->ledger, NULL), TALLY_OK);
        if (index % 3 != 0) ledger_run_restart(run);
    }
}

static bool has(enum store_family family, const struct entry_key *key)
{
    struct store_value value = {0};
    const enum tally_err err = store_get(run->store, family, codec_bytes(key), &value, NULL);

    store_value_free(&value);
    return err == TALLY_OK;
}

static void prove(uint64_t index, uint64_t size, struct ledger_nodes *nodes)
{
    struct tally_hash path[LIMIT_PROOF_HASHES], root;
    struct ledger_leaf leaf;
    uint32_t count;

    ck_assert_int_eq(ledger_read_root(run->store, size, &root, NULL), TALLY_OK);
    ck_assert_int_eq(ledger_read_leaf(run->store, index, run->fixture.arena, &leaf, NULL),
                     TALLY_OK);
    ck_assert_int_eq(ledger_read_inclusion(run->store, index, size, nodes, path, &count, NULL),
                     TALLY_OK);
    ck_assert_int_eq(tally_verify_inclusion(&leaf.hash, index, size, path, count, &root),
                     TALLY_OK);
}

START_TEST(across_the_upgrade)
{
    static const uint64_t upgrades[] = {32, 45, 63};
    struct ledger_nodes nodes = {.size = 0};
    struct entry_key key;

    grow_to(upgrades[_i]);
    legacy_run_upgrade(&stage);
    for (uint64_t size = 65; size <= 170; size++) {
        grow_to(size);
        prove(size - 1, size, &nodes); /* they have the page as it was before */
    }
    for (uint64_t index = 0; index < 170; index++) prove(index, 170, &nodes);
    for (uint64_t index = 0; index < 168; index++) { /* what older programs look for */
        codec_key_record(index, &key);
        ck_assert(has(STORE_RECORDS, &key) == (index < 64));
        codec_key_node(CODEC_NODE_LEVEL, index >> CODEC_NODE_LEVEL, &key);
        ck_assert(has(STORE_NODES, &key) == (index < 64));
    }
    ledger_run_audit(run);
}
END_TEST

/* A page that is gone or cut short: an old one, or the newest. */
START_TEST(damage_is_found)
{
    const bool newest = _i >= 2, gone = _i % 2 == 0;
    const uint64_t first = newest ? 96 : 64, last = newest ? 99 : 95;
    struct ledger_scrub scrub = {0};
    struct ledger *again = NULL;
    struct arena *arena = NULL;
    struct store_value value;
    struct entry_key key;
    enum tally_err err = arena_open(0, &arena);

    legacy_run_upgrade(&stage);
    grow_to(100);
    codec_key_page(first, &key);
    ck_assert_int_eq(store_get(run->store, STORE_RECORDS, codec_bytes(&key), &value, NULL),
                     TALLY_OK);
    const struct store_put put = {STORE_RECORDS, codec_bytes(&key),
                                  bytes_of(value.data, value.size - 1), gone};
    ck_assert_int_eq(store_put(run->store, &put, 1, NULL), TALLY_OK);
    store_value_free(&value);

    while (err == TALLY_OK) err = ledger_scrub_next(run->store, &scrub, arena, NULL);
    ck_assert_int_eq(err, TALLY_E_CORRUPT);
    ck_assert_uint_eq(scrub.frontier.size, gone ? first : last);
    ck_assert_int_eq(ledger_open(run->store, &again, NULL),
                     newest ? TALLY_E_CORRUPT : TALLY_OK);
    ledger_close(again);
    arena_close(arena);
}
END_TEST

static uint64_t keys_scrubbed(void)
{
    uint64_t keys = 0;

    ck_assert_int_eq(ledger_scrub_rest(run->store, NULL, NULL, &keys, NULL), TALLY_OK);
    return keys;
}

/* Only older programs ask for the tree nodes within a page. */
START_TEST(nodes_within_a_page_are_scrubbed)
{
    struct entry_key key;

    grow_to(20);
    const uint64_t keys = keys_scrubbed();
    codec_key_node(CODEC_NODE_LEVEL, 0, &key);
    const struct store_put put = {STORE_NODES, codec_bytes(&key), .erase = true};
    ck_assert_int_eq(store_put(run->store, &put, 1, NULL), TALLY_OK);
    ck_assert_uint_eq(keys_scrubbed(), keys - 1);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("locators");
    TCase *tcase = tcase_create("all");

    tcase_add_checked_fixture(tcase, setup, teardown);
    tcase_add_loop_test(tcase, across_the_upgrade, 0, 3);
    tcase_add_loop_test(tcase, damage_is_found, 0, 4);
    tcase_add_test(tcase, nodes_within_a_page_are_scrubbed);
    suite_add_tcase(suite, tcase);
    return check_main(suite);
}
