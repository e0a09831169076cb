#include "support/command/cli_shared.h"

#include <limits.h>
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/assert.h"
#include "support/command/cli_run.h"
#include "support/folder.h"

static char saved[PATH_MAX];

static void copy(const char *from, const char *to)
{
    const char *const words[] = {"cp", "-a", from, to, NULL};
    pid_t child;
    int status;

    ASSERT(posix_spawnp(&child, "cp", NULL, NULL, (char *const *)words, environ) == 0);
    ASSERT(waitpid(child, &status, 0) == child && status == 0);
}

static void save(void)
{
    (void)snprintf(saved, sizeof saved, "%s.saved", cli_run_folder());
    copy(cli_run_folder(), saved);
}

/* The path stays the same, because the fixture may have recorded it. */
static void restore(void)
{
    ASSERT(chdir("/") == 0);
    if (access(cli_run_folder(), F_OK) == 0) folder_remove(cli_run_folder());
    copy(saved, cli_run_folder());
    ASSERT(chdir(cli_run_folder()) == 0);
}

static void restore_finally(void)
{
    restore();
    folder_remove(saved);
}

void cli_shared_fixture(TCase *tests, SFun setup, SFun teardown)
{
    const char *forks = getenv("CK_FORK");

    if (forks != NULL && strcmp(forks, "no") == 0) {
        tcase_add_checked_fixture(tests, setup, teardown);
        return;
    }
    (void)setenv("CK_FORK", "yes", 1);
    if (getenv("CK_DEFAULT_TIMEOUT") == NULL) tcase_set_timeout(tests, 0); /* instead of 4 s */
    /* Check runs set-ups in the order of their addition, and teardowns in the reverse order. */
    tcase_add_unchecked_fixture(tests, setup, teardown);
    tcase_add_unchecked_fixture(tests, save, restore_finally);
    tcase_add_checked_fixture(tests, restore, teardown);
}
