/* Goal: what was added to an outbox is in it after any end of the process, in order, and
 * nothing else is. Method: files that were cut, damaged, filled and left are opened again. */
#include <check.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "client/recorder/outbox.h"
#include "support/check_main.h"
#include "support/folder.h"

enum { SIZE_MAX_SMALL = 2048, HEAD = 512, FRAME = 21 };

static const struct tally_hash ledger = {{1, 2, 3}}, other = {{4}};
static char folder[256], path[300], found[1024];

static void begin(void)
{
    folder_make(folder, sizeof folder);
    (void)snprintf(path, sizeof path, "%s/outbox", folder);
}

static void end(void)
{
    folder_remove(folder);
}

static struct outbox *opened(uint64_t size_max)
{
    struct outbox *outbox = NULL;
    struct tally_diag diag = {""};

    ck_assert_msg(outbox_open(path, &ledger, size_max, &outbox, &diag) == TALLY_OK, "%s",
                  diag.text);
    return outbox;
}

static enum tally_err add(struct outbox *outbox, const char *batch)
{
    return outbox_add(
        outbox, &(struct outbox_batch){bytes_of(batch, strlen(batch)), 7, true, {0}}, NULL);
}

static enum tally_err note(void *context, const struct outbox_batch *batch)
{
    (void)context;
    ck_assert_uint_eq(batch->time_ms, 7);
    ck_assert(batch->loose);
    (void)strncat(found, (const char *)batch->bytes.data, batch->bytes.size);
    (void)strcat(found, " ");
    return TALLY_OK;
}

/* The batches in the file, each with a space behind it. */
static const char *content(void)
{
    struct tally_diag diag = {""};

    found[0] = '\0';
    ck_assert_msg(outbox_read(path, NULL, NULL, note, NULL, &diag) == TALLY_OK, "%s",
                  diag.text);
    return found;
}

static long file_size(void)
{
    struct stat status;

    ck_assert_int_eq(stat(path, &status), 0);
    return (long)status.st_size;
}

START_TEST(in_order)
{
    const struct outbox_seen seen = {9, {{5}}};
    struct outbox *outbox = opened(SIZE_MAX_SMALL);
    struct outbox_seen again;

    ck_assert_int_eq(add(outbox, "a"), TALLY_OK);
    ck_assert_int_eq(add(outbox, "bb"), TALLY_OK);
    ck_assert_int_eq(add(outbox, "ccc"), TALLY_OK);
    ck_assert_str_eq(content(), "a bb ccc ");
    outbox_done(outbox, 1, &seen);
    ck_assert_str_eq(content(), "bb ccc ");
    outbox_close(outbox);
    outbox = opened(SIZE_MAX_SMALL);
    ck_assert_uint_eq(outbox_waiting(outbox), 2 * FRAME + 5);
    outbox_done(outbox, 2, &seen);
    ck_assert_str_eq(content(), "");
    ck_assert_int_eq(file_size(), HEAD);
    ck_assert_int_eq(outbox_read(path, NULL, &again, NULL, NULL, NULL), TALLY_OK);
    ck_assert_uint_eq(again.size, 9);
    ck_assert_mem_eq(again.root.bytes, seen.root.bytes, TALLY_HASH_BYTES);
    outbox_close(outbox);
}
END_TEST

/* Whatever a crash leaves of the last batch, those before it are there, and so is the next. */
START_TEST(cut_off)
{
    for (long size = HEAD + FRAME + 3; size < HEAD + 2 * FRAME + 7; size++) {
        struct outbox *outbox = opened(SIZE_MAX_SMALL);

        ck_assert_int_eq(add(outbox, "one"), TALLY_OK);
        ck_assert_int_eq(add(outbox, "last"), TALLY_OK);
        outbox_close(outbox);
        ck_assert_int_eq(truncate(path, size), 0);
        outbox = opened(SIZE_MAX_SMALL);
        ck_assert_str_eq(content(), "one ");
        ck_assert_int_eq(add(outbox, "next"), TALLY_OK);
        ck_assert_str_eq(content(), "one next ");
        outbox_close(outbox);
        ck_assert_int_eq(unlink(path), 0);
    }
}
END_TEST

/* A batch that was safe on the disk does not vanish in silence. */
START_TEST(damaged)
{
    struct outbox *outbox = opened(SIZE_MAX_SMALL);
    struct tally_diag diag = {""};

    ck_assert_int_eq(add(outbox, "one"), TALLY_OK);
    ck_assert_int_eq(add(outbox, "two"), TALLY_OK);
    outbox_close(outbox);
    const int fd = open(path, O_RDWR);
    ck_assert_int_eq(pwrite(fd, "x", 1, HEAD + 14), 1);
    (void)close(fd);
    const long size = file_size();
    ck_assert_int_eq(outbox_open(path, &ledger, SIZE_MAX_SMALL, &outbox, &diag),
                     TALLY_E_CORRUPT);
    ck_assert_ptr_nonnull(strstr(diag.text, "byte 512"));
    ck_assert_int_eq(file_size(), size);
}
END_TEST

START_TEST(full)
{
    const struct outbox_seen seen = {0};
    struct outbox *outbox = opened(SIZE_MAX_SMALL);
    struct tally_diag diag = {""};
    char batch[101];
    unsigned count = 0;

    memset(batch, 'a', sizeof batch - 1);
    batch[sizeof batch - 1] = '\0';
    while (add(outbox, batch) == TALLY_OK) count++;
    ck_assert_uint_eq(count, (SIZE_MAX_SMALL - HEAD) / (FRAME + 100));
    const struct outbox_batch more = {.bytes = bytes_of(batch, 100)};
    ck_assert_int_eq(outbox_add(outbox, &more, &diag), TALLY_E_BUSY);
    ck_assert_ptr_nonnull(strstr(diag.text, "full"));
    /* Never empty, and never full again: what is done makes room. */
    for (unsigned i = 0; i < count / 2 + 1; i++) outbox_done(outbox, 1, &seen);
    for (unsigned i = 0; i < 100; i++) {
        ck_assert_int_eq(add(outbox, batch), TALLY_OK);
        outbox_done(outbox, 1, &seen);
        ck_assert_int_le(file_size(), SIZE_MAX_SMALL);
    }
    outbox_close(outbox);
    outbox = opened(SIZE_MAX_SMALL);
    ck_assert_uint_eq(outbox_waiting(outbox), (count - count / 2 - 1) * (FRAME + 100));
    outbox_close(outbox);
}
END_TEST

START_TEST(refused)
{
    struct outbox *outbox = opened(SIZE_MAX_SMALL), *second = NULL;
    char beside[320];

    ck_assert_int_eq(outbox_open(path, &ledger, 1, &second, NULL), TALLY_E_BUSY);
    const struct outbox_batch no = {bytes_of("no", 2), 7, true, {0}},
                              never = {bytes_of("never", 5), 7, true, {0}};
    ck_assert_int_eq(outbox_refuse(outbox, &no, NULL), TALLY_OK);
    ck_assert_int_eq(outbox_refuse(outbox, &never, NULL), TALLY_OK);
    outbox_close(outbox);
    ck_assert_int_eq(outbox_open(path, &other, 1, &second, NULL), TALLY_E_WRONG_LEDGER);
    (void)snprintf(beside, sizeof beside, "%s.refused", path);
    (void)strcpy(path, beside);
    ck_assert_str_eq(content(), "no never ");
    ck_assert_int_eq(truncate(path, 100), 0);
    ck_assert_int_eq(outbox_open(path, &ledger, 1, &second, NULL), TALLY_E_MALFORMED);
    ck_assert_int_eq(outbox_read("/nowhere", NULL, NULL, NULL, NULL, NULL), TALLY_E_NOT_FOUND);
}
END_TEST

/* What was refused again is not carried from file to file. */
START_TEST(refused_again)
{
    const struct outbox_batch no = {bytes_of("no", 2), 7, true, {0}};
    const struct outbox_seen seen = {0};
    char beside[320];

    (void)strcat(path, ".refused");
    struct outbox *outbox = opened(SIZE_MAX_SMALL);
    ck_assert_int_eq(add(outbox, "no"), TALLY_OK);
    ck_assert_int_eq(add(outbox, "yes"), TALLY_OK);
    ck_assert_int_eq(outbox_refuse(outbox, &no, NULL), TALLY_OK);
    outbox_done(outbox, 2, &seen);
    ck_assert_str_eq(content(), "no ");
    outbox_close(outbox);
    (void)snprintf(beside, sizeof beside, "%s.refused", path);
    ck_assert_int_ne(access(beside, F_OK), 0);
}
END_TEST

static enum tally_err empty_it(void *context, const struct outbox_batch *batch)
{
    const struct outbox_seen seen = {0};
    struct outbox **outbox = context;

    (void)batch;
    if (*outbox != NULL) outbox_done(*outbox, 3, &seen);
    *outbox = NULL;
    return TALLY_OK;
}

/* A file that goes on while somebody reads it is not damaged. */
START_TEST(read_in_use)
{
    struct outbox *outbox = opened(SIZE_MAX_SMALL), *used = outbox;
    struct tally_diag diag = {""};

    for (unsigned i = 0; i < 3; i++) ck_assert_int_eq(add(outbox, "batch"), TALLY_OK);
    ck_assert_msg(outbox_read(path, NULL, NULL, empty_it, &used, &diag) == TALLY_OK, "%s",
                  diag.text);
    ck_assert_str_eq(content(), "");
    outbox_close(outbox);
}
END_TEST

/* A file that is written anew stays where it was, behind a link. */
START_TEST(link_stays)
{
    const struct outbox_seen seen = {0};
    struct stat status;
    char batch[500];

    memset(batch, 'a', sizeof batch - 1);
    batch[sizeof batch - 1] = '\0';
    ck_assert_int_eq(symlink("file", path), 0);
    struct outbox *outbox = opened(SIZE_MAX_SMALL);
    ck_assert_int_eq(add(outbox, batch), TALLY_OK);
    for (unsigned i = 0; i < 9; i++) {
        ck_assert_int_eq(add(outbox, batch), TALLY_OK);
        outbox_done(outbox, 1, &seen);
    }
    ck_assert_int_eq(lstat(path, &status), 0);
    ck_assert(S_ISLNK(status.st_mode));
    ck_assert_int_eq(strlen(content()), sizeof batch);
    outbox_close(outbox);
}
END_TEST

/* Have the outbox and fork a child; true when the child holds `end`, until the other end is
 * closed. */
static bool use_and_fork(int end, int other_end)
{
    struct outbox *outbox = opened(SIZE_MAX_SMALL), *second = NULL;
    char byte = 0;

    if (fork() == 0) {
        (void)close(other_end);
        _exit(write(end, &byte, 1) == 1 && read(end, &byte, 1) == 0 ? 0 : 1);
    }
    return read(other_end, &byte, 1) == 1 && outbox != NULL &&
           outbox_open(path, &ledger, 1, &second, NULL) == TALLY_E_BUSY;
}

/* The lock is of the process that opened the file: a child that it forked takes nothing away,
 * and keeps nothing when the process is dead. */
START_TEST(forked)
{
    struct outbox *outbox = NULL;
    struct tally_diag diag = {""};
    int ends[2], status = 0;

    ck_assert_int_eq(socketpair(AF_UNIX, SOCK_STREAM, 0, ends), 0);
    const pid_t user = fork();
    if (user == 0) _exit(use_and_fork(ends[0], ends[1]) ? 0 : 1);
    ck_assert_int_eq(waitpid(user, &status, 0), user);
    ck_assert(WIFEXITED(status) && WEXITSTATUS(status) == 0);
    ck_assert_msg(outbox_open(path, &ledger, SIZE_MAX_SMALL, &outbox, &diag) == TALLY_OK, "%s",
                  diag.text);
    outbox_close(outbox);
    (void)close(ends[0]);
    (void)close(ends[1]);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("outbox");
    TCase *all = tcase_create("all");

    tcase_add_checked_fixture(all, begin, end);
    tcase_add_test(all, in_order);
    tcase_add_test(all, cut_off);
    tcase_add_test(all, damaged);
    tcase_add_test(all, full);
    tcase_add_test(all, refused);
    tcase_add_test(all, refused_again);
    tcase_add_test(all, read_in_use);
    tcase_add_test(all, link_stays);
    tcase_add_test(all, forked);
    suite_add_tcase(suite, all);
    return check_main(suite);
}
