/* Goal: a zip file, which can have a gibibyte, is written where large data belong. */
#include "auditor/evidence/pack/zip_writer.h"

#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/os/scratch.h"
#include "support/check_main.h"

static enum tally_err write_empty(int *ret_fd, struct tally_diag *diag)
{
    struct zip_writer zip;
    size_t size = 0;

    zip_writer_begin(&zip, 1024, diag);
    return zip_writer_end(&zip, TALLY_OK, ret_fd, &size);
}

/* The temporary directories differ only if /tmp is a tmpfs, but their errors always do. */
START_TEST(it_uses_the_directory_for_large_data)
{
    struct tally_diag diag = {""}, expected = {""};
    char link[64], path[DISK_PATH_MAX] = "";
    int fd = -1;

    ck_assert_int_eq(unsetenv("TMPDIR"), 0);
    ck_assert_int_eq(write_empty(&fd, &diag), TALLY_OK);
    (void)snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
    ck_assert_int_gt(readlink(link, path, sizeof path - 1), 0);
    ck_assert_ptr_eq(strstr(path, scratch_disk_directory()), path);
    ck_assert_int_eq(close(fd), 0);

    ck_assert_int_eq(setenv("TMPDIR", "/nonexistent", 1), 0);
    ck_assert_int_eq(write_empty(&fd, &diag),
                     scratch_failed("No such file or directory", &expected));
    ck_assert_str_eq(diag.text, expected.text);
}
END_TEST

static Suite *make_suite(void)
{
    Suite *suite = suite_create("zip_writer");
    TCase *all = tcase_create("all");

    tcase_add_test(all, it_uses_the_directory_for_large_data);
    suite_add_tcase(suite, all);
    return suite;
}

int main(void)
{
    return check_main(make_suite());
}
