/* The witness file: what was signed stays signed, whatever single thing happens to the file. */
#include <check.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/os/file.h"
#include "store/safety_file.h"
#include "support/check_main.h"
#include "support/folder.h"

enum {
    FILE_SIZE = SAFETY_FILE_SIZE,
    SLOT_SIZE = SAFETY_FILE_SLOT_SIZE,
    PAIR_SIZE = SAFETY_FILE_PAIR_SIZE,
    SLOT_USED = 1 + 8 + 32 + 4 + 8 + (8 + 4 + 8 + 8 + 32) + 8 + 32 + 32,
};

static char folder[64], path[96];

static struct tally_hash root_of(uint8_t number)
{
    struct tally_hash root;

    memset(root.bytes, number, sizeof root.bytes);
    return root;
}

static const struct safety_file_data fresh = {
    .ledger_id = {{1, 2, 3}}, .node_id = 2, .incarnation = UINT64_C(0x1122334455667788)};

static void begin(void)
{
    folder_make(folder, sizeof folder);
    snprintf(path, sizeof path, "%s/witness", folder);
    ck_assert_int_eq(safety_file_create(path, &fresh, NULL), TALLY_OK);
}

static struct safety_file *open_file(void)
{
    struct safety_file *safety_file = NULL;
    struct tally_diag diag = {{0}};

    ck_assert_msg(safety_file_open(path, &safety_file, &diag) == TALLY_OK, "%s", diag.text);
    return safety_file;
}

static void sign(uint64_t size, uint8_t root, enum tally_err want)
{
    struct safety_file *safety_file = open_file();
    const struct tally_hash hash = root_of(root);

    ck_assert_int_eq(safety_file_sign(safety_file, size, &hash, NULL), want);
    safety_file_close(safety_file);
}

static uint64_t signed_size(void)
{
    struct safety_file *safety_file = open_file();
    const struct safety_file_data data = safety_file_data(safety_file);

    ck_assert_uint_eq(data.node_id, fresh.node_id);
    ck_assert_uint_eq(data.incarnation, fresh.incarnation);
    ck_assert_mem_eq(&data.ledger_id, &fresh.ledger_id, 32);
    safety_file_close(safety_file);
    return data.signed_size;
}

START_TEST(signed_once)
{
    static const struct {
        const char *name;
        uint64_t size;
        uint8_t root;
        enum tally_err want;
    } cases[] = {
        {"first", 3, 1, TALLY_OK},
        {"the same again", 3, 1, TALLY_OK},
        {"another root for it", 3, 2, TALLY_E_SPLIT_VIEW},
        {"a larger tree", 9, 3, TALLY_OK},
        {"a smaller one", 8, 1, TALLY_E_SPLIT_VIEW},
        {"the first one again", 3, 1, TALLY_E_SPLIT_VIEW},
        {"still the same", 9, 3, TALLY_OK},
    };

    begin();
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        sign(cases[i].size, cases[i].root, cases[i].want);
    }
    ck_assert_uint_eq(signed_size(), 9);
    ck_assert_int_eq(safety_file_create(path, &fresh, NULL), TALLY_E_CONFLICT);
    folder_remove(folder);
}
END_TEST

static uint8_t *read_file(void)
{
    uint8_t *file = NULL;
    size_t size = 0;

    ck_assert_int_eq(file_read(path, FILE_SIZE, &file, &size, NULL), TALLY_OK);
    ck_assert_uint_eq(size, FILE_SIZE);
    return file;
}

static void write_file(const uint8_t *file, size_t size)
{
    ck_assert_int_eq(file_write(path, bytes_of(file, size), 0600, NULL), TALLY_OK);
}

START_TEST(every_field_comes_back)
{
    static const struct safety_file_log log = {.term = UINT64_C(0x0102030405060708),
                                               .vote = 0x11121314,
                                               .last_index = UINT64_C(0x2122232425262728),
                                               .last_term = UINT64_C(0x3132333435363738),
                                               .last_hash = {{9, 8, 7}}};
    struct safety_file_log lower = log;
    struct safety_file *safety_file;
    struct safety_file_data data;

    begin();
    safety_file = open_file();
    ck_assert_uint_eq(safety_file_data(safety_file).log.last_index, 0);
    ck_assert_int_eq(safety_file_log(safety_file, &log, NULL), TALLY_OK);
    safety_file_close(safety_file);
    sign(5, 1, TALLY_OK); /* signing leaves the log's part alone */
    safety_file = open_file();
    data = safety_file_data(safety_file);
    ck_assert_mem_eq(&data.ledger_id, &fresh.ledger_id, 32);
    ck_assert_uint_eq(data.node_id, fresh.node_id);
    ck_assert_uint_eq(data.incarnation, fresh.incarnation);
    ck_assert_uint_eq(data.log.term, log.term);
    ck_assert_uint_eq(data.log.vote, log.vote);
    ck_assert_uint_eq(data.log.last_index, log.last_index);
    ck_assert_uint_eq(data.log.last_term, log.last_term);
    ck_assert_mem_eq(&data.log.last_hash, &log.last_hash, 32);
    ck_assert_uint_eq(data.signed_size, 5);
    lower.last_index = 3; /* before a truncation */
    ck_assert_int_eq(safety_file_log(safety_file, &lower, NULL), TALLY_OK);
    safety_file_close(safety_file);
    safety_file = open_file();
    ck_assert_uint_eq(safety_file_data(safety_file).log.last_index, 3);
    ck_assert_uint_eq(safety_file_data(safety_file).signed_size, 5);
    safety_file_close(safety_file);
    folder_remove(folder);
}
END_TEST

/* Every bit of a slot counts, also of the part that is not used. */
START_TEST(every_bit_is_checked)
{
    struct safety_file_data data = fresh, decoded = {.node_id = 77};
    uint8_t slot[SLOT_SIZE];
    uint64_t sequence = 0;

    data.signed_size = 10;
    safety_file_encode(&data, 12, slot);
    ck_assert(safety_file_decode(slot, &decoded, &sequence));
    ck_assert_uint_eq(sequence, 12);
    ck_assert_uint_eq(decoded.signed_size, 10);
    decoded.node_id = 77;
    for (size_t bit = 0; bit < (size_t)SLOT_SIZE * 8; bit++) {
        slot[bit / 8] ^= (uint8_t)(1 << bit % 8);
        ck_assert_msg(!safety_file_decode(slot, &decoded, &sequence), "bit %zu", bit);
        slot[bit / 8] ^= (uint8_t)(1 << bit % 8);
    }
    ck_assert_uint_eq(decoded.node_id, 77); /* nothing was given */
    ck_assert(safety_file_decode(slot, &decoded, &sequence));
}
END_TEST

/* Change bytes in place, without a sync: thousands of cases. */
static void overwrite(size_t at, const uint8_t *data, size_t size)
{
    const int fd = open(path, O_WRONLY);

    ck_assert_int_eq(pwrite(fd, data, size, (off_t)at), (ssize_t)size);
    close(fd);
}

/* What a reader finds, and how many damaged copies. */
static uint64_t read_signed(unsigned *ret_damaged)
{
    struct safety_file_data data;

    ck_assert_int_eq(safety_file_read(path, &data, ret_damaged, NULL), TALLY_OK);
    return data.signed_size;
}

/* Every byte of the file, flipped alone: the newest promise is believed, and the damage is
 * reported and mended. */
START_TEST(one_damaged_byte)
{
    uint8_t *file, *repaired;

    begin();
    sign(5, 1, TALLY_OK);
    sign(6, 2, TALLY_OK);
    file = read_file();
    for (size_t at = 0; at < FILE_SIZE; at++) {
        const uint8_t flipped = file[at] ^ (uint8_t)(1 << at % 8);
        struct safety_file *safety_file;
        unsigned damaged = 0;

        overwrite(at, &flipped, 1);
        ck_assert_uint_eq(read_signed(&damaged), 6);
        ck_assert_uint_eq(damaged, 1);
        if (at % 509 != 0) {
            overwrite(at, &file[at], 1);
            continue;
        }
        safety_file = open_file();
        ck_assert_uint_eq(safety_file_data(safety_file).signed_size, 6);
        ck_assert_uint_eq(safety_file_repaired(safety_file), 1);
        safety_file_close(safety_file);
        repaired = read_file();
        ck_assert_mem_eq(repaired, file, FILE_SIZE);
        free(repaired);
    }
    free(file);
    folder_remove(folder);
}
END_TEST

/* The power fails when `torn` bytes of a place are written, and what lies behind is what was
 * there before, or garbage. Only a whole copy of the new promise makes it believed; else the
 * one before it stands, and the next one goes where the torn one is. */
START_TEST(torn_write)
{
    uint8_t *before, *after;
    unsigned damaged = 0;

    begin();
    sign(5, 1, TALLY_OK);
    before = read_file();
    sign(6, 2, TALLY_OK); /* to the second place */
    after = read_file();
    for (size_t torn = 0; torn <= PAIR_SIZE; torn += torn % SLOT_SIZE < SLOT_USED ? 1 : 64) {
        uint8_t file[FILE_SIZE];

        memcpy(file, before, sizeof file);
        memcpy(file + PAIR_SIZE, after + PAIR_SIZE, torn);
        overwrite(0, file, FILE_SIZE);
        ck_assert_uint_eq(read_signed(&damaged), torn < SLOT_USED ? 5 : 6);
        if (torn < PAIR_SIZE) file[PAIR_SIZE + torn] ^= 0xff;
        overwrite(0, file, FILE_SIZE);
        ck_assert_uint_eq(read_signed(&damaged), torn < SLOT_SIZE ? 5 : 6);
    }
    memset(before + PAIR_SIZE, 0xee, PAIR_SIZE);
    write_file(before, FILE_SIZE);
    sign(5, 2, TALLY_E_SPLIT_VIEW);
    sign(7, 3, TALLY_OK);
    free(after);
    after = read_file();
    ck_assert_mem_eq(before, after, PAIR_SIZE);
    ck_assert_uint_eq(signed_size(), 7);
    free(before);
    free(after);
    folder_remove(folder);
}
END_TEST

/* The first promise after a torn write, while its other place has a damaged copy as well. */
START_TEST(torn_and_damaged)
{
    uint8_t *file;

    begin();
    sign(5, 1, TALLY_OK);
    sign(6, 2, TALLY_OK);
    file = read_file();
    memset(file + PAIR_SIZE, 0xee, PAIR_SIZE);
    file[SLOT_SIZE + 20] ^= 1;
    write_file(file, FILE_SIZE);
    ck_assert_uint_eq(signed_size(), 5);
    free(file);
    folder_remove(folder);
}
END_TEST

START_TEST(damaged_beyond_use)
{
    static const size_t sizes[] = {
        0, 1, SLOT_USED, SLOT_SIZE, PAIR_SIZE, FILE_SIZE - 1, FILE_SIZE, FILE_SIZE + 1};
    static uint8_t zeros[FILE_SIZE + 1];
    struct safety_file *safety_file = NULL;
    struct tally_diag diag = {{0}};

    begin();
    for (size_t i = 0; i < sizeof sizes / sizeof sizes[0]; i++) {
        write_file(zeros, sizes[i]);
        ck_assert_int_eq(safety_file_open(path, &safety_file, &diag), TALLY_E_CORRUPT);
    }
    unlink(path);
    ck_assert_int_eq(safety_file_open(path, &safety_file, NULL), TALLY_E_NOT_FOUND);
    folder_remove(folder);
}
END_TEST

/* Whole copies in a file of another size, or each in the other's place. */
START_TEST(wrong_size_or_slot)
{
    uint8_t *file, swapped[FILE_SIZE];
    struct safety_file *safety_file = NULL;

    begin();
    sign(5, 1, TALLY_OK);
    file = read_file();
    write_file(file, PAIR_SIZE);
    ck_assert_int_eq(safety_file_open(path, &safety_file, NULL), TALLY_E_CORRUPT);
    write_file(file, FILE_SIZE - 1);
    ck_assert_int_eq(safety_file_open(path, &safety_file, NULL), TALLY_E_CORRUPT);
    memcpy(swapped, file + PAIR_SIZE, PAIR_SIZE);
    memcpy(swapped + PAIR_SIZE, file, PAIR_SIZE);
    write_file(swapped, FILE_SIZE);
    ck_assert_int_eq(safety_file_open(path, &safety_file, NULL), TALLY_E_CORRUPT);
    write_file(file, FILE_SIZE);
    ck_assert_uint_eq(signed_size(), 5);
    free(file);
    folder_remove(folder);
}
END_TEST

static Suite *make_suite(void)
{
    Suite *suite = suite_create("witness");
    TCase *cases = tcase_create("file");

    tcase_add_test(cases, signed_once);
    tcase_add_test(cases, one_damaged_byte);
    tcase_add_test(cases, torn_write);
    tcase_add_test(cases, torn_and_damaged);
    tcase_add_test(cases, every_field_comes_back);
    tcase_add_test(cases, every_bit_is_checked);
    tcase_add_test(cases, damaged_beyond_use);
    tcase_add_test(cases, wrong_size_or_slot);
    suite_add_tcase(suite, cases);
    return suite;
}

int main(void)
{
    return check_main(make_suite());
}
