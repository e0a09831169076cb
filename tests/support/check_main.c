#include "support/check_main.h"

#include <limits.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

#include "support/folder.h"

/* Check selects only suites and test cases, so the linker passes its tcase_add_test() macros
 * through this filter. */
void add_any_test(TCase *tcase, const TTest *test, int signal_number, int exit_status,
                  int start, int end) __asm__("__real__tcase_add_test");
void add_selected_test(TCase *tcase, const TTest *test, int signal_number, int exit_status,
                       int start, int end) __asm__("__wrap__tcase_add_test");

void add_selected_test(TCase *tcase, const TTest *test, int signal_number, int exit_status,
                       int start, int end)
{
    const char *names = getenv("TALLY_TEST_FUNCTIONS");
    bool selected = names == NULL;

    while (!selected && *names != '\0') {
        const size_t size = strcspn(names, ",");

        selected = size == strlen(test->name) && strncmp(names, test->name, size) == 0;
        names += names[size] == ',' ? size + 1 : size;
    }
    if (selected) add_any_test(tcase, test, signal_number, exit_status, start, end);
}

int check_main(Suite *suite)
{
    SRunner *runner = srunner_create(suite);
    char data[PATH_MAX];

    /* The default document store must not be in the home folder. */
    folder_make(data, sizeof data);
    (void)setenv("XDG_DATA_HOME", data, 1);
    (void)unsetenv("TALLY_DOCUMENTS");
    if (getenv("CK_FORK") == NULL) srunner_set_fork_status(runner, CK_NOFORK);
    srunner_run_all(runner, CK_ENV);
    const int failed = srunner_ntests_failed(runner);

    srunner_free(runner);
    folder_remove(data);
    return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
