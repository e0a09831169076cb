/* trouble - The explorer's exit statuses, and its reaction to an error. Thread-safe. */
#ifndef EXPLORER_TROUBLE_H
#define EXPLORER_TROUBLE_H

#include <tally/err.h>

enum { STATUS_VIOLATION = 1, STATUS_TROUBLE = 2, STATUS_USAGE = 64 };

/* Print a message about a mistake in the world, and end the process with STATUS_TROUBLE. */
void trouble(const char *format, ...) __attribute__((noreturn, format(printf, 1, 2)));
/* Print an error of the product, if `err` is one, and abort. `diag` may be NULL. */
void must(enum tally_err err, const struct tally_diag *diag);

#endif
