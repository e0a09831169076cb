/* moment - Reads the times that select what a report covers, for commands and routes. An error
 * is TALLY_E_INVALID, whose text puts `prefix` before the name of the value. Thread-safe. */
#ifndef REPORT_MOMENT_H
#define REPORT_MOMENT_H

#include <stdbool.h>
#include <stdint.h>
#include <tally/err.h>

/* Reads a month, a date, a time, or an offset from now with its sign. `text` may be NULL. */
TALLY_NODISCARD enum tally_err report_time_read(const char *prefix, const char *name,
                                                const char *text, bool *ret_has,
                                                uint64_t *ret_time_ms, struct tally_diag *diag);
/* `at` is such a time, and `on` means the end of a day. At most one may differ from NULL. */
TALLY_NODISCARD enum tally_err report_moment_read(const char *prefix, const char *at,
                                                  const char *on, bool *ret_has,
                                                  uint64_t *ret_time_ms,
                                                  struct tally_diag *diag);

struct report;

/* Sets the period of a report from two such times, of which each may be null. */
TALLY_NODISCARD enum tally_err report_period_read(struct report *report, const char *from,
                                                  const char *to, struct tally_diag *diag);
/* Returns whether the period contains no time. The caller words the error, because a command
 * names its options and a page has none. */
bool report_period_is_empty(const struct report *report);

#endif
