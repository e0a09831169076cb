/* public_files - Finds the optional test inputs that other projects publish.
 *
 * They are below the folder that TALLY_SHARED names. See "Public files" in
 * docs/internals/testing.md. */
#ifndef SUPPORT_PUBLIC_FILES_H
#define SUPPORT_PUBLIC_FILES_H

#include <check.h>
#include <stdbool.h>
#include <stddef.h>

/* Add the test case for the tests that read public files. The suite owns it. ctest runs it
 * apart from the suite's other tests, if tests/CMakeLists.txt lists the suite for that. */
TCase *public_files_case(Suite *suite);

/* Write the path of a folder such as "vectors/rfc6962" to the `size` bytes of `ret_path`. If
 * the folder is missing, report the test as skipped and return false. */
bool public_files_find(const char *folder, char *ret_path, size_t size);

#endif
