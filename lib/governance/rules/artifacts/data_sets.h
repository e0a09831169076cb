/* data_sets - Implements the rules that connect a data set with its sources, and with the data
 * sets that it overlaps, from feature level 5 on.
 *
 * A file gets a place in registrations only when a second data set lists it. It then becomes a
 * shared key of both, so that questions about unrelated data sets read no further entry.
 * Overlaps are not inputs, so a long series of exports does not grow into a chain.
 *
 * A data set can also name one that it overlaps. It then reads the findings on the own keys of
 * that one, which in turn reads one key to which the findings against all such data sets and
 * their later copies attach. Nobody can thus connect the findings against existing data sets
 * with those of others. Below feature level 7, it reads a key for each data set that names it.
 * Errors are those of the entries. */
#ifndef GOVERNANCE_RULES_DATA_SETS_H
#define GOVERNANCE_RULES_DATA_SETS_H

#include "governance/rules/govern.h"

/* Complete facts->registration, which has its keys, and check the names in the event. */
govern_step data_sets_gather;
/* Call it after the registration and its licence are stored, and before its contents are. */
govern_const_step data_sets_change;
/* From feature level 7 on, let the shared keys of the event's data set refer to its findings
 * and to those of other data sets, so that a status proof holds each finding once, and tell the
 * test sets of a new stop. Call it for any event, after findings were added and ended. */
govern_const_step data_sets_follow_findings;
/* From feature level 6 on, a listed file also becomes a shared key when an evaluation has its
 * SHA-256 as the test digest. Any other digest changes nothing. */
TALLY_NODISCARD enum tally_err data_sets_share_file(const struct entries *entries,
                                                    const struct tally_hash *digest);

#endif
