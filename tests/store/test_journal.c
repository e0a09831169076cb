/* A witness with a journal: a promise and its blocks are there together or not at all, whatever
 * single thing happens to the files. */
#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#include "base/os/file.h"
#include "store/journal.h"
#include "store/safety_file.h"
#include "support/check_main.h"
#include "support/folder.h"

enum { PAGE = 4096, BLOCK_SIZE = 6000, PAGES = 4 }; /* that both copies of such a block take */

static const struct safety_file_data fresh = {
    .ledger_id = {{1}}, .node_id = 2, .incarnation = 3};
static char folder[64], path[96], journal[96];
static struct safety_file *safety_file;
static struct buffer *block;

static void open_again(void)
{
    safety_file_close(safety_file);
    ck_assert_int_eq(safety_file_open(path, &safety_file, NULL), TALLY_OK);
}

static void synced(uint64_t last)
{
    const struct safety_file_log log = {.term = 1, .last_index = last};

    ck_assert_int_eq(safety_file_log(safety_file, &log, NULL), TALLY_OK);
}

/* Each byte of the block is its index. */
static void carry(uint8_t index)
{
    const struct safety_file_log log = {.term = 1, .last_index = index};

    memset(block->data, index, block->size);
    ck_assert_int_eq(safety_file_carry(safety_file, &log, &block, 1, NULL), TALLY_OK);
}

static bool is_carried(uint8_t index)
{
    const struct safety_file_blocks carried = safety_file_carried(safety_file);

    memset(block->data, index, block->size);
    for (size_t i = 0; i < carried.count; i++)
        if (bytes_equal(carried.items[i], buffer_bytes(block))) return true;
    return false;
}

static uint8_t *read_journal(void)
{
    uint8_t *file = NULL;
    size_t size = 0;

    ck_assert_int_eq(file_read(journal, JOURNAL_FILE_SIZE, &file, &size, NULL), TALLY_OK);
    ck_assert_uint_eq(size, JOURNAL_FILE_SIZE);
    return file;
}

static void write_journal(const uint8_t *file, size_t size)
{
    ck_assert_int_eq(file_write_unsynced(journal, bytes_of(file, size), 0600, NULL), TALLY_OK);
}

static void begin(void)
{
    folder_make(folder, sizeof folder);
    snprintf(path, sizeof path, "%s/witness", folder);
    snprintf(journal, sizeof journal, "%s/journal", folder);
    block = buffer_new(BLOCK_SIZE);
    ck_assert_int_eq(safety_file_create(path, &fresh, NULL), TALLY_OK);
    ck_assert_int_eq(safety_file_open(path, &safety_file, NULL), TALLY_OK);
    synced(1);
    ck_assert(!safety_file_can_carry(safety_file, &block, 1));
    ck_assert_int_eq(safety_file_use_journal(safety_file, path, NULL), TALLY_OK);
}

static void end(void)
{
    safety_file_close(safety_file);
    buffer_release(block);
    folder_remove(folder);
}

/* Reason: a place that is written again before the log is synced takes the only copy away. */
START_TEST(no_block_is_written_over)
{
    struct buffer *const three[] = {block, block, block};
    const struct tally_hash root = {{7}};

    ck_assert(safety_file_can_carry(safety_file, three, 2) &&
              !safety_file_can_carry(safety_file, three, 3));
    for (unsigned i = 2; i < 2 + JOURNAL_SLOTS; i++) carry((uint8_t)i);
    ck_assert_int_eq(safety_file_sign(safety_file, 5, &root, NULL), TALLY_OK);
    ck_assert(!safety_file_can_carry(safety_file, &block, 1));
    open_again();
    ck_assert_int_eq(safety_file_use_journal(safety_file, path, NULL), TALLY_OK);
    ck_assert(!safety_file_can_carry(safety_file, &block, 1));
    open_again();
    for (unsigned i = 2; i < 2 + JOURNAL_SLOTS; i++) ck_assert(is_carried((uint8_t)i));
}
END_TEST

START_TEST(the_newest_of_both_files_counts)
{
    const struct tally_hash root = {{7}};
    struct safety_file_data data;
    unsigned damaged = 0;

    carry(2);
    ck_assert_int_eq(safety_file_sign(safety_file, 5, &root, NULL), TALLY_OK);
    carry(3);
    ck_assert_int_eq(safety_file_read(path, &data, &damaged, NULL), TALLY_OK);
    ck_assert(data.log.last_index == 3 && data.signed_size == 5 && damaged == 0);
    synced(1); /* a truncation */
    open_again();
    ck_assert_uint_eq(safety_file_data(safety_file).log.last_index, 1);
}
END_TEST

/* Method: any of the pages of a write reach the disk. */
START_TEST(torn_write)
{
    const bool whole = (_i & 5) == 5 || (_i & 10) == 10; /* is one of the copies */
    uint8_t *file = read_journal();

    carry(2);
    uint8_t *after = read_journal();
    for (size_t page = 0; page < PAGES; page++)
        if ((_i >> page & 1) != 0) memcpy(file + page * PAGE, after + page * PAGE, PAGE);
    write_journal(file, JOURNAL_FILE_SIZE);
    open_again();
    ck_assert_uint_eq(safety_file_data(safety_file).log.last_index, whole ? 2 : 1);
    ck_assert(is_carried(2) == whole);
    free(file);
    free(after);
}
END_TEST

START_TEST(one_damaged_byte)
{
    carry(2);
    uint8_t *file = read_journal();
    for (size_t at = 0; at < (size_t)PAGES * PAGE; at += at < 8 ? 1 : 397) {
        file[at] ^= 0x10;
        write_journal(file, JOURNAL_FILE_SIZE);
        file[at] ^= 0x10;
        open_again();
        ck_assert_uint_eq(safety_file_data(safety_file).log.last_index, 2);
        ck_assert(is_carried(2));
    }
    free(file);
}
END_TEST

/* Reason: without it an older promise would be believed. */
START_TEST(a_lost_journal_is_missed)
{
    const struct safety_file_data other = {.incarnation = 4};
    struct safety_file *again = NULL;
    uint8_t *file = read_journal();

    write_journal(file, JOURNAL_FILE_SIZE - 1);
    ck_assert_int_eq(safety_file_open(path, &again, NULL), TALLY_E_CORRUPT);
    memset(file, 0, JOURNAL_FILE_SIZE);
    write_journal(file, JOURNAL_FILE_SIZE);
    ck_assert_int_eq(safety_file_open(path, &again, NULL), TALLY_E_CORRUPT);
    safety_file_encode(&other, 1, file);
    ck_assert_int_eq(journal_create(journal, bytes_of(file, PAGE), NULL), TALLY_OK);
    ck_assert_int_eq(safety_file_open(path, &again, NULL), TALLY_E_CORRUPT);
    ck_assert_int_eq(unlink(journal), 0);
    ck_assert_int_eq(safety_file_open(path, &again, NULL), TALLY_E_CORRUPT);
    free(file);
}
END_TEST

/* Reason: `tallyd recover` makes a witness whose sequence begins anew. */
START_TEST(a_new_safety_file_has_a_new_journal)
{
    carry(2);
    ck_assert_int_eq(unlink(path), 0);
    ck_assert_int_eq(safety_file_create(path, &fresh, NULL), TALLY_OK);
    open_again();
    ck_assert_int_eq(safety_file_use_journal(safety_file, path, NULL), TALLY_OK);
    open_again();
    ck_assert_uint_eq(safety_file_data(safety_file).log.last_index, 0);
}
END_TEST

/* The kernel counts a write in the units of its cache, which can be as large as the file. */
START_TEST(an_entry_does_not_dirty_the_whole_file)
{
    struct rusage before, after;

    ck_assert_int_eq(getrusage(RUSAGE_SELF, &before), 0);
    carry(2);
    ck_assert_int_eq(getrusage(RUSAGE_SELF, &after), 0);
    ck_assert_int_lt((after.ru_oublock - before.ru_oublock) * 512, JOURNAL_FILE_SIZE / 2);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("journal");
    TCase *cases = tcase_create("file");

    tcase_add_checked_fixture(cases, begin, end);
    tcase_add_test(cases, no_block_is_written_over);
    tcase_add_test(cases, the_newest_of_both_files_counts);
    tcase_add_loop_test(cases, torn_write, 0, 1 << PAGES);
    tcase_add_test(cases, one_damaged_byte);
    tcase_add_test(cases, a_lost_journal_is_missed);
    tcase_add_test(cases, a_new_safety_file_has_a_new_journal);
    tcase_add_test(cases, an_entry_does_not_dirty_the_whole_file);
    suite_add_tcase(suite, cases);
    return check_main(suite);
}
