/* data_check - Parses the result of a data quality check: dbt's run_results.json, or a
 * validation result of Great Expectations. docs/reference/data-checks.md describes the formats.
 *
 * Invariant: a check has passed only if the file shows that a test examined the data, and that
 * every other step succeeded too. One failed test makes it a failure, whatever else the file
 * shows. Everything else is inconclusive. Thread-safe: no shared state. */
#ifndef RESULTS_DATA_CHECK_H
#define RESULTS_DATA_CHECK_H

#include <stdint.h>
#include <tally/err.h>

#include "base/arena.h"
#include "base/bytes.h"
#include "base/limits.h"

enum { DATA_CHECK_FAILURES_MAX = 10 };

enum data_check_result { DATA_CHECK_INCONCLUSIVE, DATA_CHECK_PASSED, DATA_CHECK_FAILED };

/* Its texts are printable ASCII, and live in the caller's arena. */
struct data_check {
    enum data_check_result result;
    const char *why;                /* it is inconclusive; otherwise NULL */
    char tool[LIMIT_NAME_SIZE + 1]; /* with its version, as a path segment: "dbt-1.11.17" */
    /* A path segment that repetitions of the check share. Another selection of dbt's tests, or
     * another suite, has another name, so that its pass does not end this check's failure. */
    char name[LIMIT_NAME_SIZE + 1];
    /* The numbers of tests. One that has only `warned` does not fail the check. */
    uint32_t passed, warned, failed, not_run;
    const char *failures[DATA_CHECK_FAILURES_MAX]; /* the names of the first failed tests */
};

/* Parse a file in UTF-8. Errors, with the reason in the diag: TALLY_E_MALFORMED (it is invalid
 * JSON, or of another format), TALLY_E_TOO_LARGE, TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err data_check_parse(struct bytes file, struct arena *arena,
                                                struct data_check *ret_check,
                                                struct tally_diag *diag);

#endif
