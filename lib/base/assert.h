/* base/assert - Assertions for programming errors, enabled in every build.
 *
 * ASSERT aborts the process, so use it only for conditions that no input can cause. A failure
 * that a file, a peer or a user can cause must be an error value instead (tally/err.h).
 * A node runs its rules in a trap (trap.h), where a failed assertion fails only the request. */
#ifndef BASE_ASSERT_H
#define BASE_ASSERT_H

#include <stdbool.h>

#define ASSERT(condition)                                                                      \
    ((condition) ? (void)0 : base_assert_fail(#condition, __FILE__, __LINE__))
#define UNREACHABLE(text) base_assert_fail(text, __FILE__, __LINE__)
#define IMPLIES(a, b)     (!(a) || (b))

/* Leave the thread's trap, or else print `text` and its source location on stderr and abort. */
_Noreturn void base_assert_fail(const char *text, const char *file, int line);

/* ---- the part of traps that needs no setjmp(), which WebAssembly lacks ---- */

struct trap {
    void (*leave)(struct trap *trap, const char *why); /* does not return */
};

/* Choose whether traps catch failed assertions. By default they do not, so that no test can
 * overlook one. Call it before the first thread starts. */
void trap_assertions(bool catches);
/* Make the thread's innermost trap_run() fail with this message. Returns if there is none. */
void trap_leave(const char *why);
/* Bracket code that must not be left halfway, for example because it holds a lock. Pass the
 * result of the first, which is NULL outside a trap, to the second. */
struct trap *trap_suspend(void);
void trap_resume(struct trap *trap);

#endif
