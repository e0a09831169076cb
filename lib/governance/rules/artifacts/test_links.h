/* test_links - Notices the events that may connect test data to an older stop, from feature
 * level 7 on.
 *
 * A pass on such data no longer clears a failure, although nothing about its version changes.
 * These events are rare, so each one voids all summaries (eligibility/current_findings.h) by
 * raising `test_links` in the stored struct governance. A needless raise changes no verdict.
 * Errors are those of the entries. */
#ifndef ARTIFACTS_TEST_LINKS_H
#define ARTIFACTS_TEST_LINKS_H

#include "governance/state/content.h"

/* A summary relies on a search of this test set. Watch the keys of its provenance, which
 * test_set_stops.h does not do for every set. */
TALLY_NODISCARD enum tally_err test_links_watch(const struct entries *entries, uint32_t level,
                                                const char *set);
/* The weights with this key have a new claim about their inputs. */
TALLY_NODISCARD enum tally_err test_links_claimed(const struct entries *entries,
                                                  const struct tally_hash *key);
/* The file has become a shared key of the data set that first listed it, and has the findings
 * against that set. */
TALLY_NODISCARD enum tally_err test_links_shared(const struct entries *entries, const char *set,
                                                 const struct tally_hash *file);
/* Void all summaries. It does nothing below feature level 7. */
TALLY_NODISCARD enum tally_err test_links_raise(const struct entries *entries);

#endif
