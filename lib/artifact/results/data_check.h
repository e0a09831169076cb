/* data_check - Parses the result of a data quality check: dbt's run_results.json, or a
 * validation result of Great Expectations. docs/reference/data-checks.md describes the formats.
 *
 * Invariant: a check has passed only if the file shows that a test examined the data, and that
 * no other step failed. One failed test makes it a failure, whatever else the file shows.
 * Everything else is inconclusive. Thread-safe: no shared state. */
#ifndef RESULTS_DATA_CHECK_H
#define RESULTS_DATA_CHECK_H

#include <stdint.h>
#include <tally/err.h>

#include "base/arena.h"
#include "base/bytes.h"
#include "base/limits.h"

enum { DATA_TEST_ID_SIZE = 8 }; /* hexadecimal digits */

enum data_check_result { DATA_CHECK_INCONCLUSIVE, DATA_CHECK_PASSED, DATA_CHECK_FAILED };

/* A test that was executed. */
struct data_test {
    /* A digest of the test's definition, and of what the file says about where its data are.
     * The content of the data is left out, because a repair changes it. */
    char id[DATA_TEST_ID_SIZE + 1];
    enum data_test_status { DATA_TEST_PASSED, DATA_TEST_WARNED, DATA_TEST_FAILED } status;
    uint64_t bad_rows; /* 0 if the file does not count them */
    const char *name;  /* only if it failed */
};

/* Its texts are printable ASCII, and live in the caller's arena. */
struct data_check {
    enum data_check_result result;
    const char *why;                /* it is inconclusive; otherwise NULL */
    char tool[LIMIT_NAME_SIZE + 1]; /* with its version, as a path segment: "dbt-1.11.17" */
    /* A path segment for dbt's selection or for the suite. It does not show which tests ran on
     * which data, so check_repeat.h names a failure. */
    char name[LIMIT_NAME_SIZE + 1];
    /* The numbers of tests. One that has only `warned` does not fail the check. */
    uint32_t passed, warned, failed, not_run;
    struct data_test *tests; /* sorted by id */
    uint32_t tests_count;
    /* The size of a data frame, which has no path or table to identify it. It is 0 for other
     * data, and if a test of that size failed. */
    uint64_t frame_rows;
};

/* Parse a file in UTF-8. Errors, with the reason in the diag: TALLY_E_MALFORMED (it is invalid
 * JSON, or of another format), TALLY_E_TOO_LARGE, TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err data_check_parse(struct bytes file, struct arena *arena,
                                                struct data_check *ret_check,
                                                struct tally_diag *diag);
/* Returns the test whose id is at the beginning of `id`, or NULL. */
const struct data_test *data_check_find(const struct data_check *check, const char *id);

#endif
