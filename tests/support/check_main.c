#include "support/check_main.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>

#include "support/folder.h"

int check_main(Suite *suite)
{
    SRunner *runner = srunner_create(suite);
    const char *memory = getenv("TALLY_MEMORY_DIR");
    char data[PATH_MAX];

    if (memory != NULL && memory[0] != '\0') (void)setenv("TMPDIR", memory, 1);
    /* The default document store must not be in the home folder. */
    folder_make(data, sizeof data);
    (void)setenv("XDG_DATA_HOME", data, 1);
    (void)setenv("XDG_CONFIG_HOME", data, 1);
    (void)setenv("TALLY_CONTEXT", "none", 1);
    (void)unsetenv("TALLY_DIGESTS");
    (void)unsetenv("TALLY_DOCUMENTS");
    (void)unsetenv("TALLY_KEY");
    (void)unsetenv("TALLY_VERBOSE");
    (void)unsetenv("TALLY_RECEIPTS");
    if (getenv("CK_FORK") == NULL) srunner_set_fork_status(runner, CK_NOFORK);
    srunner_run_all(runner, CK_ENV);
    const int failed = srunner_ntests_failed(runner);

    if (srunner_ntests_run(runner) == 0) printf("skipped: the CK_ variables select no test\n");
    srunner_free(runner);
    folder_remove(data);
    return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
