/* A trial refuses to write what cannot be read back, but apply stores the bytes that released
 * programs stored. An index of hashes behaves like the list that it covers. */
#include "base/work.h"
#include "crypto/hash.h"
#include "governance/state/hash_index.h"
#include "ledger/storage/entries.h"
#include "support/check_main.h"
#include "support/ledger/ledger_fixture.h"
#include "support/store_mem.h"

struct sample {
    const char *name;
    struct bytes data;
    uint32_t count, kind;
};

static void code_sample(struct codec *codec, void *value)
{
    struct sample *sample = value;

    value_string(codec, &sample->name);
    value_sized(codec, &sample->data, 1);
    VALUE_NUMBER(codec, sample->count, 2);
    VALUE_NUMBER(codec, sample->kind, 1);
    value_check(codec, sample->kind <= 3);
}

/* Turn 0 has every member at its limit, and each other turn has one member above it. */
START_TEST(only_a_trial_checks_what_it_writes)
{
    char text[LIMIT_SUBJECT_SIZE + 2] = "";
    const struct sample sample = {.name = _i == 1 ? text : text + 1,
                                  .data = bytes_of(text, _i == 2 ? 256 : 255),
                                  .count = _i == 3 ? 65536 : 65535,
                                  .kind = _i == 4 ? 4 : 3};
    const struct entry_key *key = KEY_OF_TEXT('K', "sample");
    struct ledger_state *state = NULL;
    struct store *store = NULL;
    struct arena *arena = NULL;
    struct bytes stored;

    memset(text, 'x', sizeof text - 1);
    ck_assert_int_eq(store_mem_open(&store), TALLY_OK);
    ck_assert_int_eq(state_open_sized(store, STATE_CACHE_SMALL, &state), TALLY_OK);
    ck_assert_int_eq(arena_open(0, &arena), TALLY_OK);
    struct entries entries = entries_pending(state, arena);

    ck_assert_int_eq(value_put(&entries, key, code_sample, &sample), TALLY_OK);
    ck_assert_int_eq(entry_get(&entries, key, &stored), TALLY_OK);
    ck_assert_uint_eq(stored.size, strlen(sample.name) + sample.data.size + 5);
    entries.checks_writes = true;
    ck_assert_int_eq(value_put(&entries, key, code_sample, &sample),
                     _i == 0 ? TALLY_OK : TALLY_E_CORRUPT);
    arena_close(arena);
    state_close(state);
    store_close(store);
}
END_TEST

/* In turn 1, the hashes differ only at their ends, which makes the trie deepest. */
START_TEST(an_index_keeps_the_order_and_saves_work)
{
    enum { DISTINCT = 2000 };
    struct hashes plain = {.count = 0}, indexed = {.count = 0};
    struct arena *arena = NULL;
    uint64_t indexed_work = 0;
    const uint64_t start = work_done();

    ck_assert_int_eq(arena_open(0, &arena), TALLY_OK);
    struct hash_index index = hash_index_of(arena, &indexed);

    for (uint64_t i = 0; i < DISTINCT + DISTINCT / 2; i++) {
        struct tally_hash hash = fixture_hash(i % DISTINCT);
        const uint64_t before = work_done();

        if (_i == 1) memset(hash.bytes, 0, sizeof hash.bytes - 2);
        ck_assert_int_eq(hash_index_add(&index, &hash), TALLY_OK);
        indexed_work += work_done() - before;
        ck_assert_int_eq(hashes_add(arena, &plain, &hash), TALLY_OK);
    }
    ck_assert_uint_eq(indexed.count, plain.count);
    ck_assert_mem_eq(indexed.items, plain.items, plain.count * sizeof *plain.items);
    ck_assert_uint_lt(4 * indexed_work, work_done() - start);
    arena_close(arena);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("values");
    TCase *all = tcase_create("all");

    tcase_add_loop_test(all, only_a_trial_checks_what_it_writes, 0, 5);
    tcase_add_loop_test(all, an_index_keeps_the_order_and_saves_work, 0, 2);
    suite_add_tcase(suite, all);
    return check_main(suite);
}
