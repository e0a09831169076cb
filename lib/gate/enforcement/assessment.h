/* assessment - Makes the assessments of tally/enforcement.h, dated now.
 *
 * The strings are copied, and an empty `why` becomes the text of the code. Thread-safe. */
#ifndef ENFORCEMENT_ASSESSMENT_H
#define ENFORCEMENT_ASSESSMENT_H

#include <tally/enforcement.h>

struct tally_assessment assessment_of_result(const struct tally_gate_result *result);
/* `size` is the number of records that the no reflects, or 0. */
struct tally_assessment assessment_of_no(enum tally_err code, const char *reason,
                                         const char *why, uint64_t size);
/* The no for a yes that ended at this time, in milliseconds since 1970. */
struct tally_assessment assessment_of_expiry(uint64_t valid_until_ms);
struct tally_assessment assessment_of_outage(const char *why, bool may_fail_open);
/* The outage that is presumed if a yes lapses before any confirmation has failed. The nodes may
 * only be busy, so it is dated back, and any failure that follows replaces it. */
struct tally_assessment assessment_of_lapse(const char *why, bool may_fail_open);
/* A failure that is not an outage. */
struct tally_assessment assessment_of_error(enum tally_err err, const char *why);

#endif
