/* Blocks that the store keeps in memory: whoever asks gets what the log has now. */
#include <check.h>

#include "base/buffer.h"
#include "store/store.h"
#include "support/check_main.h"
#include "support/store_mem.h"
#include "support/store_texts.h"

static struct store *store;

static void setup(void)
{
    ck_assert_int_eq(store_mem_open(&store), TALLY_OK);
    ck_assert_int_eq(store_texts_append(store, 0, 1, 40, "old", 0), TALLY_OK);
}

static void teardown(void)
{
    store_close(store);
}

static struct buffer *hold(uint64_t index)
{
    struct buffer *block = NULL;

    ck_assert_int_eq(store_hold(store, index, &block, NULL), TALLY_OK);
    return block;
}

START_TEST(what_was_kept_is_not_read)
{
    struct buffer *kept = buffer_copy(bytes_of("kept", 4));
    struct buffer *again;

    store_keep(store, 40, kept);
    again = hold(40);
    ck_assert_ptr_eq(again, kept);
    buffer_release(again);
    buffer_release(kept);
}
END_TEST

/* More than there are places for. */
START_TEST(the_oldest_is_given_up)
{
    struct buffer *kept = buffer_copy(bytes_of("kept", 4));
    struct buffer *again;

    store_keep(store, 1, kept);
    for (uint64_t index = 2; index <= 40; index++) buffer_release(hold(index));
    again = hold(1);
    ck_assert_ptr_ne(again, kept);
    ck_assert(store_texts_is(&(struct store_block){1, buffer_bytes(again)}, "old"));
    buffer_release(again);
    buffer_release(kept);
}
END_TEST

START_TEST(none_comes_back_after_a_truncation)
{
    struct buffer *before = hold(40), *block = NULL, *after;

    ck_assert_int_eq(store_texts_append(store, 40, 40, 40, "new", 0), TALLY_OK);
    after = hold(40);
    ck_assert_ptr_ne(after, before);
    ck_assert_int_eq(store_texts_append(store, 40, 1, 0, "", 0), TALLY_OK);
    ck_assert_int_eq(store_hold(store, 40, &block, NULL), TALLY_E_NOT_FOUND);
    buffer_release(before);
    buffer_release(after);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("blocks in memory");
    TCase *tcase = tcase_create("all");

    tcase_add_checked_fixture(tcase, setup, teardown);
    tcase_add_test(tcase, what_was_kept_is_not_read);
    tcase_add_test(tcase, the_oldest_is_given_up);
    tcase_add_test(tcase, none_comes_back_after_a_truncation);
    suite_add_tcase(suite, tcase);
    return check_main(suite);
}
