/* transcript - A text log of a test ledger's records, state roots and answers, which
 * tests/decisions/run compares with that of the last release.
 *
 * The functions append lines to the file that TALLY_TRANSCRIPT names, and do nothing if that
 * variable is unset. The format and the order of the calls must match those of that
 * release. Any error ends the process. Not thread-safe. */
#ifndef SUPPORT_TRANSCRIPT_H
#define SUPPORT_TRANSCRIPT_H

#include "support/ledger/ledger_run.h"

/* Write one line. Its first word names the kind of value. */
void transcript_line(const char *format, ...) __attribute__((format(printf, 1, 2)));
/* Write the records from index `first` on, and the state root. The ledger must be flushed. */
void transcript_records(const struct ledger_run *run, uint64_t first);
/* Write a digest of all state entries, including those that the state root does not cover. */
void transcript_entries(const struct ledger_run *run);
void transcript_answer(const struct tally_answer *answer);
/* Write the size and the digest of a status proof. */
void transcript_proof(struct bytes proof);

#endif
