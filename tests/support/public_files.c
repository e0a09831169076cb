#include "support/public_files.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

TCase *public_files_case(Suite *suite)
{
    TCase *tcase = tcase_create("public");

    tcase_set_tags(tcase, "public");
    suite_add_tcase(suite, tcase);
    return tcase;
}

bool public_files_find(const char *folder, char *ret_path, size_t size)
{
    const char *top = getenv("TALLY_SHARED");

    if (top == NULL || top[0] == '\0') {
        printf("skipped: TALLY_SHARED is not set, so the public files are missing\n");
        return false;
    }
    ck_assert_uint_lt((size_t)snprintf(ret_path, size, "%s/%s", top, folder), size);
    if (access(ret_path, F_OK) == 0) return true;
    printf("skipped: the public files %s are missing\n", ret_path);
    return false;
}
