/* base/assert - Assertions for programming errors, enabled in every build.
 *
 * ASSERT aborts the process, so use it only for conditions that no input can cause. A failure
 * that a file, a peer or a user can cause must be an error value instead (tally/err.h). */
#ifndef BASE_ASSERT_H
#define BASE_ASSERT_H

#define ASSERT(condition)                                                                      \
    ((condition) ? (void)0 : base_assert_fail(#condition, __FILE__, __LINE__))
#define UNREACHABLE(text) base_assert_fail(text, __FILE__, __LINE__)
#define IMPLIES(a, b)     (!(a) || (b))

/* Print `text` and its source location on stderr, and abort. */
_Noreturn void base_assert_fail(const char *text, const char *file, int line);

#endif
