/* Damaged blocks are put right with others' copies: those that the blocks after them name. */
#include <check.h>
#include <fcntl.h>
#include <glob.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "crypto/hash.h"
#include "formats/record/block.h"
#include "run/jobs/jobs.h"
#include "support/check_main.h"
#include "support/folder.h"
#include "support/store_mem.h"
#include "support/store_texts.h"

enum { BLOCKS = 20, NOBODY = 0 };

/* A log of blocks without bodies; with another `time_ms` they are others. */
static struct store *make_log(uint64_t time_ms)
{
    struct tally_hash previous = {0};
    struct store *store = NULL;

    ck_assert_int_eq(store_mem_open(&store), TALLY_OK);
    for (uint64_t index = 1; index <= BLOCKS; index++) {
        struct block_header header = {.kind = BLOCK_TICK,
                                      .index = index,
                                      .term = 1,
                                      .time_ms = time_ms,
                                      .previous = previous};
        uint8_t bytes[BLOCK_HEADER_SIZE];
        const struct store_block block = {index, bytes_of(bytes, sizeof bytes)};
        const struct store_append append = {.blocks = &block, .blocks_count = 1};

        hash_sha256(NULL, 0, &header.body_hash);
        block_header_encode(&header, bytes);
        block_hash(&header, &previous);
        ck_assert_int_eq(store_append(store, &append, NULL), TALLY_OK);
    }
    return store;
}

/* Another member with the store `context`; NULL: there is none. */
static struct buffer *ask(void *context, uint64_t index, const struct tally_hash *hash)
{
    struct store_block *block = NULL;
    struct buffer *copy = NULL;
    size_t count = 0;

    (void)hash;
    if (context != NULL && store_read(context, index, 1, 1, &block, &count, NULL) == TALLY_OK)
        copy = buffer_copy(block[0].data);
    free(block);
    return copy;
}

static const struct {
    const char *name;
    uint64_t first, last; /* damaged */
    uint64_t time_ms;     /* of the other member's blocks; ours have 1 */
    enum tally_err want;
} cases[] = {
    {"one", 7, 7, 1, TALLY_OK},
    {"the first", 1, 1, 1, TALLY_OK},
    {"three in a row", 7, 9, 1, TALLY_OK},
    {"the last: nothing names it yet", BLOCKS, BLOCKS, 1, TALLY_E_NOT_FOUND},
    {"another ledger's", 7, 7, 2, TALLY_E_NOT_FOUND},
    {"nobody has it", 7, 7, NOBODY, TALLY_E_NOT_FOUND},
};

START_TEST(repaired_or_left)
{
    struct store *store = make_log(1);
    struct store *other = cases[_i].time_ms == NOBODY ? NULL : make_log(cases[_i].time_ms);
    struct store_block *blocks = NULL;
    struct tally_diag diag = {""};
    uint64_t last = 0;
    size_t count = 0;

    for (uint64_t index = cases[_i].first; index <= cases[_i].last; index++)
        ck_assert(store_mem_flip(store, index, 100));
    ck_assert_int_eq(store_read(store, 1, BLOCKS, SIZE_MAX, &blocks, &count, NULL),
                     TALLY_E_CORRUPT);
    const enum tally_err err = job_repair(store, cases[_i].first, ask, other, &last, &diag);
    ck_assert_msg(err == cases[_i].want, "%s: %s (%s)", cases[_i].name, tally_err_text(err),
                  diag.text);
    ck_assert_uint_eq(last, cases[_i].last);
    const enum tally_err now = store_read(store, 1, BLOCKS, SIZE_MAX, &blocks, &count, NULL);
    ck_assert_int_eq(now, err == TALLY_OK ? TALLY_OK : TALLY_E_CORRUPT);
    ck_assert_uint_eq(store_last(store), BLOCKS);
    free(blocks);
    store_close(store);
    store_close(other);
}
END_TEST

/* Flip a bit in the middle of the largest table file. */
static void spoil_table(const char *path)
{
    char pattern[128];
    glob_t found;
    const char *largest = NULL;
    struct stat status = {.st_size = 0};
    uint8_t byte = 0;

    (void)snprintf(pattern, sizeof pattern, "%s/*.sst", path);
    ck_assert_int_eq(glob(pattern, 0, NULL, &found), 0);
    for (size_t i = 0; i < found.gl_pathc; i++) {
        struct stat other;

        ck_assert_int_eq(stat(found.gl_pathv[i], &other), 0);
        if (other.st_size <= status.st_size) continue;
        status = other;
        largest = found.gl_pathv[i];
    }
    ck_assert_ptr_nonnull(largest);
    const int fd = open(largest, O_RDWR | O_CLOEXEC);
    ck_assert_int_eq(pread(fd, &byte, 1, status.st_size / 2), 1);
    byte ^= 1;
    ck_assert_int_eq(pwrite(fd, &byte, 1, status.st_size / 2), 1);
    ck_assert_int_eq(close(fd), 0);
    globfree(&found);
}

static struct store *open_disk(const char *path)
{
    struct store *store = NULL;
    struct tally_diag diag = {""};

    ck_assert_msg(store_rocksdb_open(path, &store, &diag) == TALLY_OK, "%s", diag.text);
    return store;
}

/* On the disk: a flipped bit hides some blocks. Written again they are there, and stay so when
 * the store is opened anew: from memory, from the write-ahead log, from a table beside the old
 * one. */
START_TEST(repaired_on_disk)
{
    enum { TEXTS = 200 };
    char folder[64], path[96];
    struct store_block *whole = NULL;
    size_t count = 0, repaired = 0;

    folder_make(folder, sizeof folder);
    (void)snprintf(path, sizeof path, "%s/db", folder);
    ck_assert_int_eq(store_rocksdb_create(path, NULL), TALLY_OK);
    struct store *store = open_disk(path);
    ck_assert_int_eq(store_texts_append(store, 0, 1, TEXTS, "x", 1000), TALLY_OK);
    ck_assert_int_eq(store_read(store, 1, TEXTS, SIZE_MAX, &whole, &count, NULL), TALLY_OK);
    ck_assert_uint_eq(count, TEXTS);
    store_close(store);
    store_close(open_disk(path)); /* recovery writes tables */
    spoil_table(path);
    store = open_disk(path);
    for (size_t i = 0; i < TEXTS; i++) {
        struct store_block *block = NULL;

        if (store_read(store, i + 1, 1, 1, &block, &count, NULL) == TALLY_E_CORRUPT) {
            ck_assert_int_eq(store_repair(store, &whole[i], NULL), TALLY_OK);
            repaired++;
        }
        free(block);
    }
    ck_assert_uint_gt(repaired, 0);
    ck_assert_uint_lt(repaired, TEXTS);
    for (int round = 0; round < 3; round++) {
        ck_assert_uint_eq(store_last(store), TEXTS);
        store_texts_check_all(store, "x");
        store_close(store);
        store = open_disk(path);
    }
    store_close(store);
    free(whole);
    folder_remove(folder);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("mend");
    TCase *tc = tcase_create("mend");

    tcase_add_loop_test(tc, repaired_or_left, 0, sizeof cases / sizeof cases[0]);
    tcase_add_test(tc, repaired_on_disk);
    suite_add_tcase(suite, tc);
    return check_main(suite);
}
