/* fail - Sets the message of an error and yields its code, in one expression:
 *
 *     if (size > max) return fail(diag, TALLY_E_TOO_LARGE, "%s is too large", path);
 *
 * `diag` may be NULL. It is a macro so that analysers see which code results. Include it only
 * in .c files, because Check has a macro of the same name. Thread-safe. */
#ifndef BASE_FAIL_H
#define BASE_FAIL_H

#include <tally/err.h>

#define fail(diag, err, ...) (tally_diag_set(diag, __VA_ARGS__), (enum tally_err)(err))

#endif
