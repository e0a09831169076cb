/* suites - Tells, for the overdue report, how each evaluation suite of a serving version
 * stands. Results are valid until the replay is used again. One thread. */
#ifndef REPORT_SUITES_H
#define REPORT_SUITES_H

#include "client/read/history.h"
#include "report/report.h"

struct suite {
    const char *name;
    /* Its failure, or the newest result that counts, or else its newest result. */
    struct tally_hash event;
    uint64_t time_ms;
    const char *fault; /* why that result is no pass; NULL: it is one */
    bool fails;        /* that result is a failure */
};
struct suites {
    uint32_t count;
    struct suite *items;
};

/* From feature level 5 on: judge the results of a version by the clauses of its approval.
 * Errors: those of the entries. */
TALLY_NODISCARD enum tally_err suites_of_version(struct report *report, const char *version,
                                                 const char *environment,
                                                 struct suites *ret_suites);
/* Otherwise: take the evaluations of an artifact from the newest records of each suite.
 * Errors: as judgement_of(). */
TALLY_NODISCARD enum tally_err suites_of_records(struct report *report,
                                                 const struct history *newest,
                                                 const struct tally_hash *root,
                                                 struct suites *ret_suites);

#endif
