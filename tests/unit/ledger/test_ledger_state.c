/* An event id that was used is found, however long ago that was. */
#include "ledger/storage/state.h"
#include "support/check_main.h"
#include "support/store_mem.h"

enum { IDS = 3 * RECENT_IDS + 100, KEY_SIZE = 17 };

/* Their times grow, but not from each to the next. */
static struct bytes key_of(uint64_t number, uint8_t room[KEY_SIZE])
{
    struct bytes_writer writer = bytes_writer(room, KEY_SIZE);

    bytes_put_u8(&writer, 'i');
    bytes_put_u64(&writer, number / 3 + number * 7919 % 500);
    bytes_put_u64(&writer, number);
    return bytes_of(room, KEY_SIZE);
}

static size_t count_found(struct ledger_state *state, uint64_t from, uint64_t to)
{
    struct arena *arena = NULL;
    uint8_t room[KEY_SIZE];
    struct bytes value;
    size_t count = 0;

    ck_assert_int_eq(arena_open(0, &arena), TALLY_OK);
    for (uint64_t i = from; i < to; i++)
        count +=
            state_get(state, STORE_STATE, key_of(i, room), arena, &value, NULL) == TALLY_OK;
    arena_close(arena);
    return count;
}

START_TEST(used_ids_are_found)
{
    struct ledger_state *state = NULL;
    struct store *store = NULL;
    uint8_t room[KEY_SIZE];
    enum tally_err err = store_mem_open(&store);

    if (err == TALLY_OK) err = state_open(store, &state);
    for (uint64_t i = 0; i < IDS && err == TALLY_OK; i++) {
        err = state_set(state, STORE_STATE, key_of(i, room), bytes_of("x", 1));
        if (err == TALLY_OK && i % 1000 == 0) err = state_flush(state, NULL);
    }
    ck_assert_int_eq(err, TALLY_OK);
    ck_assert_uint_eq(count_found(state, 0, IDS), IDS);
    ck_assert_uint_eq(count_found(state, IDS, IDS + 1000), 0);

    ck_assert_int_eq(state_flush(state, NULL), TALLY_OK);
    state_close(state);
    ck_assert_int_eq(state_open(store, &state), TALLY_OK);
    ck_assert_uint_eq(count_found(state, 0, IDS), IDS);
    state_close(state);
    store_close(store);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("ledger_state");
    TCase *cases = tcase_create("event ids");

    tcase_add_test(cases, used_ids_are_found);
    suite_add_tcase(suite, cases);
    return check_main(suite);
}
