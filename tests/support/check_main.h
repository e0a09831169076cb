/* check_main - Runs one Check suite as a test program. */
#ifndef SUPPORT_CHECK_MAIN_H
#define SUPPORT_CHECK_MAIN_H

#include <check.h>

/* Run `suite` in this process, print failures, free it; the exit status of main().
 * With CK_FORK=yes each test has a process of its own: a crash ends that test alone, and Check
 * names it. If TALLY_MEMORY_DIR names a folder, that folder becomes TMPDIR. */
int check_main(Suite *suite);

/* The build renames main() where several suites share a program (tests/programs.cmake). */
#ifdef main
int main(void);
#endif

#endif
