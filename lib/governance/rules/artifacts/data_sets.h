/* data_sets - Implements the rules that connect a data set with its sources, and with the data
 * sets that it overlaps, from feature level 5 on.
 *
 * A file gets a place in registrations only when a second data set lists it. It then becomes a
 * shared key of both, so that questions about unrelated data sets read no further entry.
 * Overlaps are not inputs, so a long series of exports does not grow into a chain.
 *
 * A data set can also name one that it overlaps. It then reads the findings on the own keys of
 * that one, which in turn reads a key that is derived from the new subject. Only findings
 * against that subject and its later copies attach there, so nobody can connect the findings
 * against existing data sets with those of others. Errors are those of the entries. */
#ifndef GOVERNANCE_RULES_DATA_SETS_H
#define GOVERNANCE_RULES_DATA_SETS_H

#include "governance/rules/govern.h"

/* The later data sets that may name one data set, from feature level 7 on. Others can add them,
 * and each makes the status proofs of its users larger. */
#define DATA_SETS_NAMED_MAX 2048

/* Complete facts->registration, which has its keys, and check the names in the event. */
govern_step data_sets_gather;
/* Call it after the registration and its licence are stored, and before its contents are. */
govern_const_step data_sets_change;
/* From feature level 7 on, let the shared keys of the event's data set refer to its findings and
 * to those of other data sets, so that a status proof holds each finding once. Call it for any
 * event, after findings were added and ended. */
govern_const_step data_sets_store_apart;
/* From feature level 6 on, a listed file also becomes a shared key when an evaluation has its
 * SHA-256 as the test digest. Any other digest changes nothing. */
TALLY_NODISCARD enum tally_err data_sets_share_file(const struct entries *entries,
                                                    const struct tally_hash *digest);

#endif
