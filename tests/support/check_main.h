/* check_main - Runs one Check suite as a test program. */
#ifndef SUPPORT_CHECK_MAIN_H
#define SUPPORT_CHECK_MAIN_H

#include <check.h>

/* Run `suite` in this process, print failures, free it; the exit status of main().
 * With CK_FORK=yes each test has a process of its own: a crash ends that test alone, and Check
 * names it. */
int check_main(Suite *suite);

#endif
