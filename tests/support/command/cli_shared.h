/* cli_shared - A fixture that is set up once for all tests of a case.
 *
 * Each test runs in a child process, with a copy of the memory and the files that the set-up
 * left. Tests therefore stay independent, although the ledger is made only once. Not
 * thread-safe. */
#ifndef SUPPORT_CLI_SHARED_H
#define SUPPORT_CLI_SHARED_H

#include <check.h>

/* Use this in place of tcase_add_checked_fixture(). `setup` must call cli_run_open() and leave
 * no thread running. `teardown` runs after each test, and must call cli_run_close(). With
 * CK_FORK=no, as for a debugger, `setup` runs before each test instead. */
void cli_shared_fixture(TCase *tests, SFun setup, SFun teardown);

#endif
